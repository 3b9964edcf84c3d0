//! A hub that is restored, and whose devices hold revocations and orders that it has lost.

use crate::nodes;
use crate::scripted::{eventually, until};
use gundb_clusters::daemon::{Daemon, output};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, Stop};
use std::path::Path;

const KEYS: &str = "SELECT status || ' ' || message FROM gundb.health WHERE \"check\" = 'keys'";

/// Runs the program, and returns its output with its errors, whether or not it fails.
fn gundb(store: impl AsRef<Path>, arguments: &[&str]) -> String {
    let output = output(store.as_ref().to_str().expect("a path"), arguments);
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

#[track_caller]
fn says(text: String, part: &str) {
    assert!(text.contains(part), "{text:?} lacks {part:?}");
}

async fn hub(server: &Cluster) -> Session {
    let hub = server.database("hub").await;
    hub.run("SELECT gundb.set_site_name('hub'), gundb.create_stream('visits'), gundb.create_stream('notes')").await;
    visit(&hub, "ada").await;
    hub
}

async fn visit(hub: &Session, person: &str) {
    hub.run(&format!("INSERT INTO visits (type, key, data) VALUES ('Seen', '{person}', '{{\"who\": \"{person}!\"}}')"))
        .await;
}

async fn put_back(server: &Cluster, backup: Cluster) -> Session {
    server.stop(Stop::Immediate);
    server.put_back(backup);
    server.launch();
    let hub = server.connect("hub").await;
    hub.run("SELECT gundb.take_over()").await;
    hub
}

/// The device that brings the events back may write to one stream only, and has tried another.
#[tokio::test(flavor = "multi_thread")]
async fn revocation_and_order_come_back_from_a_device_by_themselves_by_any_way() {
    for way in ["postgres", "grpc", "stick"] {
        let server = Cluster::listening(&Postgres::fifteen(), &[]);
        let access = "host all all 127.0.0.1/32 scram-sha-256\nlocal all all trust\nlocal replication all trust\n";
        std::fs::write(server.data().join("pg_hba.conf"), access).expect("pg_hba.conf");
        let hub = hub(&server).await;
        hub.run("SELECT pg_reload_conf()").await;
        let (store, port) = (
            url(server.home(), "postgres", "hub").replace(":5432/", &format!(":{}/", server.port())),
            nodes::free_port(),
        );
        let [good, stolen, stick, configuration] =
            ["good", "stolen", "stick", "gundb.toml"].map(|name| server.home().join(name));
        std::fs::create_dir(&stick).expect("a directory");
        std::fs::write(&configuration, format!("[listen]\naddress = '127.0.0.1:{port}'")).expect("a file");
        let _listener =
            (way == "grpc").then(|| Daemon::start(&store, &["--config", configuration.to_str().expect("a path")]));
        let address = match way {
            "postgres" => format!("postgres://127.0.0.1:{}/hub", server.port()),
            "grpc" => format!("grpc://127.0.0.1:{port}"),
            _ => format!("file://{}", stick.display()),
        };
        let carry = || (way == "stick").then(|| gundb(&store, &["sync", "--once"]));
        let sync = |device: &Path| {
            carry();
            let said = gundb(device, &["sync", "--once"]);
            carry();
            said
        };
        for (name, device) in [("good", &good), ("stolen", &stolen)] {
            let code = gundb(&store, &["invite", name, "--address", &address, "--push", "notes"]);
            carry();
            let address = if way == "stick" { vec!["--address", &address] } else { Vec::new() };
            says(gundb(device, &[vec!["join", code.trim()], address].concat()), "joins hub");
            sync(device);
        }
        let backup = server.base_backup(&["-X", "fetch"]);
        hub.run("SELECT gundb.revoke_site('stolen'), gundb.forget('visits', key => 'ada')").await;
        // One transaction that comes in parts, and declares its stream.
        hub.run(
            "SELECT gundb.create_stream('bulk');
             INSERT INTO bulk (type, data) SELECT 'Loaded', jsonb_build_object('x', repeat('x', 10000))
               FROM generate_series(1, 150)",
        )
        .await;
        sync(&good);
        gundb(&good, &["append", "visits", "Forbidden"]);
        gundb(&good, &["append", "notes", "Noted"]);

        let hub = put_back(&server, backup).await;
        if way == "stick" {
            gundb(&good, &["sync", "--once"]);
        }
        assert_eq!(hub.refusal("SELECT gundb.take_back_events('stolen')").await, "55000");
        if way == "stick" {
            carry();
            says(hub.value(KEYS).await, "CRITICAL This site has lost");
        } else {
            sync(&good);
        }
        visit(&hub, "bob").await;
        sync(&stolen);
        eventually(async || {
            let said = sync(&good);
            (!gundb(&good, &["read", "visits"]).contains("bob!")).then_some(said)
        })
        .await;
        until(&hub, "SELECT count(*) = 0 FROM visits WHERE data->>'who' = 'ada!'").await;
        until(&hub, "SELECT count(*) = 1 FROM notes").await;
        assert_eq!(hub.value("SELECT count(*) FROM bulk").await, "150", "{way}");
        assert_eq!(hub.value("SELECT count(*) FROM visits WHERE type = 'Forbidden'").await, "0", "{way}");
        assert_eq!(hub.value("SELECT name FROM gundb.revocation WHERE counts").await, "stolen");
        says(hub.value(KEYS).await, "OK");
        sync(&stolen);
        assert!(!gundb(&stolen, &["read", "visits"]).contains("bob!"), "{way}");
    }
}

/// No signature covers the values that an order keeps, so a device is not believed about those.
#[tokio::test(flavor = "multi_thread")]
async fn destroyed_events_come_back_by_themselves_unless_their_order_keeps_values() {
    let settings = [("gundb.reconnect_max", "1"), ("gundb.forget_after", "0")];
    let [server, other] = [(); 2].map(|()| Cluster::start(&Postgres::fifteen(), &settings));
    let (mut hub, van) = (hub(&server).await, other.database("van").await);
    hub.run("CREATE ROLE van LOGIN; SELECT gundb.grant_peer('van')").await;
    van.run(&format!(
        "SELECT gundb.set_site_name('van'), gundb.add_peer('hub', '{}')",
        url(server.home(), "van", "hub")
    ))
    .await;
    for (orders, person, keep) in [(1, "ada", "{}"), (2, "bob", "{who}")] {
        until(&van, "SELECT gundb.sync_now('hub')").await;
        let backup = server.base_backup(&["-X", "fetch"]);
        visit(&hub, person).await;
        hub.run(&format!("SELECT gundb.forget('visits', key => '{person}', keep => '{keep}')")).await;
        let keyless = format!("SELECT count(*) = {orders} FROM visits WHERE data ? 'had_key' AND NOT data ? 'of'");
        until(&van, &keyless).await;
        hub = put_back(&server, backup).await;
        if keep != "{}" {
            until(&hub, &format!("SELECT ({KEYS}) LIKE 'CRITICAL%without a signature%'")).await;
            assert!(!hub.value(KEYS).await.contains("The next exchange"));
            hub.run("SELECT gundb.take_back_events('van')").await;
        }
        until(&hub, &keyless).await;
        until(&hub, &format!("SELECT ({KEYS}) LIKE 'OK%'")).await;
        until(&hub, "SELECT count(key) = 0 FROM visits").await;
    }
}

/// The hub dials one of the sites, and the other has an open session when the hub learns of its loss. The lost
/// events have no signatures, so they do not come back by themselves.
#[tokio::test(flavor = "multi_thread")]
async fn open_sessions_stop_and_go_on_once_the_events_are_taken_back_or_given_up() {
    let settings = [("gundb.reconnect_max", "1")];
    let [server, others] = [(); 2].map(|()| Cluster::start(&Postgres::fifteen(), &settings));
    let (hub, van, depot) = (hub(&server).await, others.database("van").await, others.database("depot").await);
    hub.run("CREATE ROLE van LOGIN; SELECT gundb.grant_peer('van')").await;
    van.run(&format!("SELECT gundb.add_peer('hub', '{}')", url(server.home(), "van", "hub"))).await;
    depot
        .run("CREATE ROLE hub LOGIN; SELECT gundb.set_site_name('depot'), gundb.grant_peer('hub', accept => 'any')")
        .await;
    let depot_url = url(others.home(), "hub", "depot");
    hub.run(&format!("SELECT gundb.add_peer('depot', '{depot_url}', accept => 'own')")).await;
    let exchange = async |hub: &Session| assert_eq!(hub.value("SELECT gundb.sync_now('depot', '60 s')").await, "t");
    exchange(&hub).await;
    hub.run("SELECT gundb.pause_peer('depot')").await;

    let mut hub = hub;
    for (command, visits) in [("take_back_events('depot')", 3), ("give_up_events()", 4)] {
        let backup = server.base_backup(&["-X", "fetch"]);
        van.run("SELECT gundb.pause_peer('hub')").await;
        until(&hub, "SELECT count(*) = 0 FROM pg_stat_activity WHERE usename = 'van'").await;
        hub.run("SELECT gundb.resume_peer('depot')").await;
        visit(&hub, "lost").await;
        exchange(&hub).await;
        depot.run("DELETE FROM gundb.signature").await;
        hub = put_back(&server, backup).await;
        van.run("SELECT gundb.resume_peer('hub')").await;
        until(&van, "SELECT gundb.sync_now('hub')").await;

        hub.run("SELECT gundb.resume_peer('depot')").await;
        until(&hub, &format!("SELECT ({KEYS}) LIKE 'CRITICAL%by depot without a signature%'")).await;
        visit(&hub, "new").await;
        until(&van, "SELECT NOT gundb.sync_now('hub') AND last_error LIKE '%has lost events%' FROM gundb.peer_status")
            .await;
        assert_eq!(van.value("SELECT count(*) FROM visits").await, (2 * visits - 5).to_string());
        hub.run(&format!("SELECT gundb.{command}")).await;
        until(&van, &format!("SELECT count(*) = {visits} FROM visits")).await;
        says(hub.value(KEYS).await, "OK");
        hub.run("SELECT gundb.pause_peer('depot')").await;
    }

    // Events that the hub has dropped itself are not lost.
    hub.run("SELECT gundb.drop_stream('visits'), gundb.create_stream('visits')").await;
    hub.run("INSERT INTO notes (type) VALUES ('Noted')").await;
    until(&van, "SELECT count(*) = 1 FROM notes").await;
    says(hub.value(KEYS).await, "OK");
}

/// The device's filter keeps the lost event from the hub, so that the hub goes on taking events back.
#[tokio::test(flavor = "multi_thread")]
async fn own_events_of_a_device_do_not_count_as_received_while_it_returns_lost_ones() {
    let settings = [("gundb.reconnect_max", "1")];
    let [server, other] = [(); 2].map(|()| Cluster::start(&Postgres::fifteen(), &settings));
    let (hub, van) = (hub(&server).await, other.database("van").await);
    hub.run("CREATE ROLE van LOGIN; SELECT gundb.grant_peer('van')").await;
    let hub_url = url(server.home(), "van", "hub");
    van.run(&format!("SELECT gundb.set_site_name('van'), gundb.add_peer('hub', '{hub_url}', push => '{{notes}}')"))
        .await;
    until(&van, "SELECT gundb.sync_now('hub')").await;
    let backup = server.base_backup(&["-X", "fetch"]);
    visit(&hub, "lost").await;
    until(&van, "SELECT count(*) = 2 FROM visits").await;
    let hub = put_back(&server, backup).await;
    until(&hub, &format!("SELECT ({KEYS}) LIKE 'CRITICAL%van%'")).await;
    hub.run("SELECT gundb.take_back_events('van')").await;
    let accepts = "SELECT NOT gundb.sync_now('hub') AND (SELECT their_accept = 'any' FROM gundb.peer_states())";
    until(&van, accepts).await;

    van.run("INSERT INTO notes (type) VALUES ('Noted')").await;
    // This returns once the hub has answered the note.
    assert_eq!(van.value("SELECT gundb.sync_now('hub', '60 s')").await, "f");
    let received = |timeout: &str| format!("SELECT gundb.wait_for(gundb.site_clock(), 'hub', '{timeout}')");
    assert_eq!(van.value(&received("1 s")).await, "f");
    assert_eq!(hub.value("SELECT count(*) FROM notes").await, "0");

    van.run("SELECT gundb.alter_peer('hub', push => '{*}')").await;
    assert_eq!(van.value(&received("60 s")).await, "t");
    assert_eq!(hub.value("SELECT count(*) FROM notes").await, "1");
    assert_eq!(hub.value("SELECT count(*) FROM visits").await, "2");
}

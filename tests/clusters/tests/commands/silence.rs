//! Sites that are silent for longer than expected. Health, the list of sites, the console and the metrics agree.

use super::Store;
use super::console::log_in;
use gundb_clusters::daemon::Daemon;
use gundb_clusters::machine::Machine;
use gundb_clusters::postgres::run;
use gundb_clusters::proxy::until;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, Stop};
use std::path::Path;
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(60);
const PEERS: &str = "SELECT status || ' ' || message FROM gundb.health WHERE \"check\" = 'peers'";

async fn hub(cluster: &Cluster) -> (Session, Store) {
    let session = cluster.database("shop").await;
    session.run("SELECT gundb.set_site_name('hub'), gundb.create_stream('visits')").await;
    session.run("CREATE ROLE device LOGIN; SELECT gundb.grant_peer('device')").await;
    (session, Store { at: url(cluster.home(), "postgres", "shop") })
}

fn edge(directory: &Path, name: &str, hub: &str) -> Store {
    let store = Store { at: directory.join(name).display().to_string() };
    store.says(&["init", "--name", name]);
    store.says(&["peer", "add", "hub", hub]);
    store
}

async fn comes_to(session: &Session, query: &str, start: &str) {
    until(PATIENCE, async || session.value(query).await.starts_with(start), || format!("{start} of {query}")).await;
}

/// Moves the last signs of life of a site into the past. The one in shared memory belongs to the session's process.
async fn age(session: &Session, name: &str, by: &str) {
    session.run(&format!("UPDATE gundb.peer_state SET pid = -1 WHERE site_name = '{name}'")).await;
    for table in ["peer_state", "contact"] {
        let set = format!("last_contact = now() - interval '{by}'");
        session.run(&format!("UPDATE gundb.{table} SET {set} WHERE site_name = '{name}'")).await;
    }
}

/// Asserts that every tool has this verdict on the hub's only peer.
async fn assert_verdict(cluster: &Cluster, (session, store): (&Session, &Store), name: &str, status: &str) {
    let (is_well, health) = (status == "OK", session.value(PEERS).await);
    assert!(health.starts_with(status) && health.contains(name) != is_well, "{health}");
    assert_eq!(session.value(&format!("SELECT status FROM gundb.site_status WHERE name = '{name}'")).await, status);
    let metrics = store.says(&["status", "--prometheus"]);
    let metric = metrics.lines().find(|line| line.starts_with("gundb_peer_status{")).expect("a verdict");
    assert!(metric.ends_with(if is_well { " 0" } else { " 2" }), "{metric}");
    let (_web, browser, cookie) = log_in(cluster, "postgres");
    let page = browser.page("/", &cookie);
    let (summary, _) = page.split_once("card map").expect("a map");
    let is_in_order = page.contains("pill ok") || page.contains("</i>Away");
    assert_eq!((is_in_order, !summary.contains(name)), (is_well, is_well), "{page}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_silent_device_is_a_warning_also_after_a_crash_and_a_restore_until_it_is_revoked() {
    let (cluster, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    let (session, store) = hub(&cluster).await;
    let tablet = edge(directory.path(), "tablet", &url(cluster.home(), "device", "shop"));
    tablet.says(&["sync", "--once"]);
    comes_to(&session, "SELECT state FROM gundb.peer_status", "gone").await;
    session.run("INSERT INTO visits (type) VALUES ('Seen')").await;
    for (silence, status) in [("23 h", "OK"), ("25 h", "WARNING")] {
        age(&session, "tablet", silence).await;
        assert_verdict(&cluster, (&session, &store), "tablet", status).await;
    }
    store.says(&["peer", "expect", "tablet", "2d"]);
    comes_to(&session, PEERS, "OK 1 peer").await;
    store.says(&["peer", "expect", "tablet"]);

    cluster.stop(Stop::Immediate);
    cluster.launch();
    let session = cluster.connect("shop").await;
    assert_eq!(session.number("SELECT count(*) FROM gundb.peer_state").await, 0);
    assert_verdict(&cluster, (&session, &store), "tablet", "WARNING").await;

    let dump = cluster.home().join("shop.dump");
    run(cluster.client("pg_dump").args(["-Fc", "-f"]).arg(&dump).arg("shop"));
    session.run("CREATE DATABASE restored").await;
    run(cluster.client("pg_restore").args(["-d", "restored"]).arg(&dump));
    let restored = cluster.connect("restored").await;
    comes_to(&restored, PEERS, "WARNING 1 peer, 0 connected. tablet: no sign of life since").await;
    restored.run("SELECT gundb.drop_peer('tablet')").await;
    comes_to(&restored, PEERS, "OK There are no peers.").await;

    session.run("SELECT gundb.revoke_site('tablet')").await;
    comes_to(&session, PEERS, "OK There are no peers.").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_database_that_dials_in_may_be_silent_for_five_minutes_while_it_lacks_events() {
    let cluster = Cluster::durable(&Postgres::fifteen());
    let ((session, store), north) = (hub(&cluster).await, cluster.database("north").await);
    let address = url(cluster.home(), "device", "shop");
    north.run(&format!("SELECT gundb.set_site_name('north'), gundb.add_peer('hub', '{address}')")).await;
    comes_to(&session, "SELECT (to_send = 0)::text FROM gundb.peer_status", "true").await;
    north.run("SELECT gundb.pause_peer('hub')").await;
    comes_to(&session, "SELECT state FROM gundb.peer_status", "gone").await;
    session.run("INSERT INTO visits (type) VALUES ('Seen')").await;
    for (silence, status) in [("4 min", "OK"), ("6 min", "WARNING")] {
        age(&session, "north", silence).await;
        assert_verdict(&cluster, (&session, &store), "north", status).await;
    }
    north.run("SELECT gundb.resume_peer('hub')").await;
    comes_to(&session, PEERS, "OK 1 peer, 1 connected.").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_session_is_asked_for_signs_of_life() {
    let (cluster, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    let (session, _) = hub(&cluster).await;
    let tablet = edge(directory.path(), "tablet", &url(cluster.home(), "device", "shop"));
    let _daemon = Daemon::start(&tablet.at, &[]);
    comes_to(&session, "SELECT (last_contact < now() - interval '4 s')::text FROM gundb.peer_status", "true").await;
    session.run("SELECT gundb.expect_contact('tablet', '1 s')").await;
    // The first call may only follow from the change.
    for _ in 0..2 {
        let before = session.value("SELECT now()").await;
        comes_to(&session, &format!("SELECT (last_contact > '{before}')::text FROM gundb.peer_status"), "true").await;
    }
    comes_to(&session, PEERS, "OK 1 peer, 1 connected.").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_look_into_the_directory_is_no_sign_of_life_whatever_the_clock_of_the_device() {
    let (cluster, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    let ((session, store), stick) = (hub(&cluster).await, format!("file://{}", directory.path().display()));
    let code = store.says(&["invite", "van", "--address", &stick, "--expect", "1s"]);
    comes_to(&session, PEERS, "WARNING 1 peer, 0 connected. van: no sign of life since").await;
    store.says(&["sync", "--once"]);
    let (van, machine) = (Store { at: directory.path().join("van").display().to_string() }, Machine::new());
    van.says(&["join", code.trim(), "--address", &stick]);
    let contact = "SELECT last_contact FROM gundb.peer_status WHERE peer = 'van' AND last_contact <= now()";
    let mut contacts = Vec::new();
    for ahead_s in [0, 86_400] {
        machine.set_clock(ahead_s);
        van.command(&["sync", "--once"]).envs(machine.environment()).output().expect("it runs");
        for _ in 0..2 {
            store.run(&["sync", "--once"], "");
            contacts.push(session.value(contact).await);
        }
    }
    assert!(contacts[0] == contacts[1] && contacts[1] != contacts[2] && contacts[2] == contacts[3], "{contacts:?}");
    comes_to(&session, PEERS, "WARNING 1 peer, 1 connected. van: no sign of life since").await;
    session.run("SELECT gundb.expect_contact('van', NULL)").await;
    comes_to(&session, PEERS, "OK").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invited_site_that_never_comes_is_a_warning_and_bad_intervals_are_refused() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let (session, _) = hub(&cluster).await;
    session.run("SELECT gundb.invite('tablet', 'grpc://hub.example'), gundb.expect_contact('tablet', '1 s')").await;
    comes_to(&session, PEERS, "WARNING 1 peer, 0 connected. tablet: no sign of life since").await;
    for (arguments, sqlstate) in [
        ("'tablet', '0 s'", "22023"),
        ("'tablet', '-1 h'", "22023"),
        ("'tablet', '200 years'", "22023"),
        ("'tablett', '1 h'", "42704"),
        ("NULL, '1 h'", "22004"),
    ] {
        assert_eq!(
            session.refusal(&format!("SELECT gundb.expect_contact({arguments})")).await,
            sqlstate,
            "{arguments}"
        );
    }
    session.run("SELECT gundb.drop_peer('tablet')").await;
    comes_to(&session, PEERS, "OK There are no peers.").await;
}

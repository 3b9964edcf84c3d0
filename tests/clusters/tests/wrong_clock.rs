//! Sites whose clock was ahead. If it was by a day, no other site is blocked, and a setting at the other sites lets
//! them accept the events. If it was by years, the site is told so, and restamps its events; then nothing is pending
//! anywhere.

use crate::exchange::bytes;
use gundb_clusters::daemon::command;
use gundb_clusters::machine::Machine;
use gundb_clusters::proxy::{Cable, until};
use gundb_clusters::sites::{World, url};
use gundb_clusters::{Cluster, Postgres, Session};
use gundb_node::site::Task;
use gundb_node::{Edge, Options};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(60);
const WRITTEN: &str = "SELECT count(*) FROM moves";
const WAITING: &str = "SELECT count(*) FROM gundb.pending WHERE kind IN ('time', 'behind')";

async fn comes_to(session: &Session, sql: &str, wanted: &str) {
    until(PATIENCE, async || session.value(sql).await == wanted, || format!("{wanted} of {sql}")).await;
}

async fn write(session: &Session, transactions: usize) {
    let one = "INSERT INTO moves (type) VALUES ('Moved'); COMMIT;";
    session.run(&format!("DO $$BEGIN FOR n IN 1 .. {transactions} LOOP {one} END LOOP; END$$")).await;
}

/// Restarts the sessions of these sites. They do that every minute by themselves if events were refused.
async fn begin_anew(world: &World, dialling: [&Session; 2]) {
    world.set_cables(Cable::Cut);
    for site in dialling {
        comes_to(site, "SELECT count(*) FROM gundb.peer_status WHERE state = 'connected'", "0").await;
    }
    world.set_cables(Cable::Whole);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn parts_of_a_transaction_that_share_their_first_event_all_wait() {
    let machine = Arc::new(Machine::new());
    let world = World::on(&[Arc::clone(&machine)], &[Postgres::fifteen()]).await;
    let ahead = world.sites[0].session().await;
    ahead.run("SELECT gundb.create_stream(s) FROM unnest('{a, b, c, large}'::text[]) s").await;
    machine.set_clock(3_600);
    let small = "SELECT gundb.append(s, 'Noted', '{}') FROM unnest('{a, b, c}'::text[]) s";
    ahead.run(&format!("{small}; INSERT INTO large (type) SELECT 'Noted' FROM generate_series(1, 10000)")).await;
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let directory = tempfile::tempdir().expect("a directory");
    let hub = server.database("hub").await;
    let edge = Edge::create(directory.path(), "boat", Options::default()).expect("a store");
    for streams in ["a, b", "a, c", "a, large"] {
        for bundle in ahead.rows(&format!("SELECT gundb.export_bundle('{{{streams}}}')")).await.concat() {
            hub.run(&format!("SELECT gundb.import_bundle('{bundle}')")).await;
            let _: serde_json::Value =
                Task::Import { sender: None, bundle: bytes(&bundle) }.run(&edge).expect("an import");
        }
    }
    let noted = "SELECT count(*) FROM gundb.event WHERE type = 'Noted'";
    assert_eq!(hub.number(noted).await, 0);
    hub.run("SELECT gundb.accept_pending()").await;
    assert_eq!(hub.number(noted).await, 10_003);
    let _: u64 = Task::RetryPending { accept: true }.run(&edge).expect("a retry");
    for stream in ["a", "b", "c", "large"] {
        let digest = edge.digest(Some(stream)).expect("a digest");
        let theirs = ahead.value(&format!("SELECT gundb.digest('{stream}')")).await;
        assert_eq!(digest[..], bytes(&format!("\\x{}", theirs.replace('-', ""))), "{stream}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clock_a_day_ahead_blocks_no_other_site_and_a_setting_repairs_it() {
    let machines = [(); 3].map(|()| Arc::new(Machine::new()));
    let mut world = World::on(&machines, &[Postgres::fifteen()]).await;
    world.link(0, 1, Duration::ZERO).await;
    world.link(2, 1, Duration::ZERO).await;
    let [wrong, middle, right] = [0, 1, 2].map(|site| world.sites[site].session());
    let (wrong, middle, right) = (wrong.await, middle.await, right.await);
    world.converge(PATIENCE).await;

    machines[0].set_clock(86_400);
    write(&wrong, 1_500).await;
    comes_to(&middle, WAITING, "1000").await;
    // Events of other sites are exchanged as usual.
    write(&right, 1).await;
    comes_to(&middle, WRITTEN, "1").await;
    comes_to(&wrong, WRITTEN, "1501").await;
    assert_eq!((middle.value(WAITING).await.as_str(), right.value(WAITING).await.as_str()), ("1000", "0"));

    // The clock is corrected, but the site's stamps cannot go back. accept_pending() accepts only the events that are
    // pending now.
    machines[0].set_clock(0);
    write(&wrong, 1).await;
    assert_eq!(middle.value("SELECT gundb.accept_pending()").await, "1000");
    assert_eq!(middle.value(WRITTEN).await, "1001");
    // If all sites allow that much drift, the remaining and all later events are accepted in the next session.
    for site in [&wrong, &middle, &right] {
        site.run("ALTER SYSTEM SET gundb.max_time_drift = '2 d'").await;
        site.run("SELECT pg_reload_conf()").await;
    }
    begin_anew(&world, [&wrong, &right]).await;
    comes_to(&right, WRITTEN, "1502").await;
    for site in [&wrong, &middle, &right] {
        write(site, 1).await;
    }
    comes_to(&right, WRITTEN, "1505").await;
    world.converge(PATIENCE).await;
    assert_eq!(world.each(WAITING).await, ["0", "0", "0"]);
}

const FOUR_YEARS: i64 = 4 * 31_557_600 + 86_400;
const DISMISS: &str = "SELECT dismissed > 0 AND remaining = 0 FROM gundb.dismiss_pending()";

/// Runs `gundb` with a simulated clock. Returns its standard output and standard error.
fn gundb(machine: &Machine, store: &Path, arguments: &[&str]) -> (String, String) {
    let store = store.to_str().expect("a path in UTF-8");
    let output = command(store, arguments).envs(machine.environment()).output().expect("gundb");
    let [out, errors] = [output.stdout, output.stderr].map(|said| String::from_utf8(said).expect("text"));
    assert!(output.status.success(), "{arguments:?}: {errors}");
    (out, errors)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn device_years_ahead_is_reported_and_restamped_without_blocking_others() {
    let machine = Machine::new();
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let [hub, office] = [cluster.database("hub").await, cluster.database("office").await];
    hub.run("SELECT gundb.set_site_name('hub'), gundb.create_stream('moves')").await;
    hub.run("CREATE ROLE truck LOGIN; CREATE ROLE office LOGIN").await;
    hub.run("SELECT gundb.grant_peer('truck', accept => 'any'), gundb.grant_peer('office', accept => 'any')").await;
    office.run("SELECT gundb.set_site_name('office')").await;
    office.run(&format!("SELECT gundb.add_peer('hub', '{}')", url(cluster.home(), "office", "hub"))).await;

    let directory = tempfile::tempdir().expect("a directory");
    let store = directory.path().join("truck");
    let truck = |arguments: &[&str]| gundb(&machine, &store, arguments);
    truck(&["init", "--name", "truck"]);
    truck(&["stream", "create", "moves"]);
    truck(&["append", "moves", "Moved", "--key", "before"]);
    truck(&["peer", "add", "hub", &url(cluster.home(), "truck", "hub")]);
    truck(&["sync", "--once"]);
    let clock = truck(&["clock"]).0;
    machine.set_clock(FOUR_YEARS);
    truck(&["pending", "--retry"]);
    assert_eq!(truck(&["clock"]).0, clock, "a wrong clock alone writes nothing");
    // The daily acknowledgement follows the first of these.
    for key in ["a", "b", "c"] {
        truck(&["append", "moves", "Moved", "--key", key]);
    }
    let mut sync = command(store.to_str().expect("UTF-8"), &["sync", "--once"]);
    let synced = sync.envs(machine.environment()).output().expect("gundb");
    let told = String::from_utf8_lossy(&synced.stderr);
    assert_eq!(synced.status.code(), Some(1), "the events wait at the hub");
    assert!(told.contains("the system clock is 4 years ahead of that of peer \"hub\""), "{told}");
    comes_to(&hub, WAITING, "4").await;
    let refused = hub.try_run("SELECT gundb.accept_pending()").await.expect_err("years").to_string();
    assert!(refused.contains("4 years ahead of this site's clock"), "{refused}");

    machine.set_clock(0);
    let (_, told) = truck(&["append", "moves", "Moved", "--key", "d"]);
    assert!(told.contains("4 years ahead of the system clock") && told.contains("gundb restamp"), "{told}");
    assert!(truck(&["restamp"]).0.starts_with("5 events appended again"));
    assert!(truck(&["restamp"]).0.starts_with("nothing to restamp"));
    let (_, told) = truck(&["append", "moves", "Moved", "--key", "e"]);
    assert_eq!(told, "");
    let (_, told) = truck(&["sync", "--once"]);
    assert_eq!(told, "");
    let keys = "SELECT string_agg(key, ' ' ORDER BY hlc) FROM moves";
    comes_to(&hub, keys, "before a b c d e").await;
    assert_eq!(hub.value(DISMISS).await, "t");

    // The hub's new events are accepted at once, and so are the truck's.
    hub.run("INSERT INTO moves (type, key) VALUES ('Moved', 'hub')").await;
    comes_to(&office, "SELECT count(*) FROM pg_class WHERE relname = 'moves'", "1").await;
    comes_to(&office, keys, "before a b c d e hub").await;
    truck(&["sync", "--once"]);
    for site in [&hub, &office] {
        assert_eq!(site.value("SELECT count(*) FROM gundb.pending").await, "0");
    }
    assert!(truck(&["read", "moves"]).0.contains("hub"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hub_with_future_events_is_restamped_before_their_origin_site() {
    let machines = [(); 3].map(|()| Arc::new(Machine::new()));
    let mut world = World::on(&machines, &[Postgres::fifteen()]).await;
    world.link(0, 1, Duration::ZERO).await;
    world.link(2, 1, Duration::ZERO).await;
    let [wrong, hub, right] = [0, 1, 2].map(|site| world.sites[site].session());
    let (wrong, hub, right) = (wrong.await, hub.await, right.await);
    for site in [&wrong, &hub, &right] {
        write(site, 1).await;
    }
    world.converge(PATIENCE).await;

    machines[0].set_clock(FOUR_YEARS);
    write(&wrong, 3).await;
    comes_to(&hub, WAITING, "3").await;
    machines[0].set_clock(0);
    assert_eq!(hub.value("SELECT gundb.accept_pending_until(now() + '5 years')").await, "3");
    // The hub's clock has moved ahead too, so its events are pending at the other site.
    write(&hub, 2).await;
    comes_to(&right, WAITING, "5").await;

    assert_eq!(wrong.refusal("SELECT gundb.restamp()").await, "55000");
    assert_eq!(hub.value("SELECT events = 2 AND waiting >= 3 FROM gundb.restamp()").await, "t");
    assert_eq!(wrong.value("SELECT events >= 3 FROM gundb.restamp()").await, "t");
    for site in [&wrong, &hub, &right] {
        write(site, 1).await;
    }
    for site in [&wrong, &hub, &right] {
        comes_to(site, WRITTEN, "11").await;
        until(
            PATIENCE,
            async || {
                site.value("SELECT count(*) FROM gundb.dismiss_pending()").await;
                site.value(WAITING).await == "0"
            },
            || "nothing that waits".to_owned(),
        )
        .await;
    }
    world.converge(PATIENCE).await;
    assert_eq!(world.each(WAITING).await, ["0", "0", "0"]);
    for site in [&wrong, &hub, &right] {
        assert_eq!(site.value("SELECT count(*) FROM gundb.check_view('stock')").await, "0");
        assert_eq!(site.value("SELECT count(*) FROM gundb.verify()").await, "0");
        assert_eq!(site.value("SELECT max(hlc)::timestamptz < now() + '1 min' FROM moves").await, "t");
    }
}

//! Changes that a session with a peer must notice while it goes on.

use crate::scripted::until;
use crate::trust::{gundb, link, restore, site};
use gundb_clusters::daemon::Daemon;
use gundb_clusters::proxy::{Cable, Proxy};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session};
use std::time::{Duration, Instant};

const WRITE: &str = "INSERT INTO moves (type) SELECT 'Moved' FROM generate_series(1, 5)";

async fn assert_synced(caller: &Session, peer: &str, holder: &Session, events: i64) {
    until(holder, &format!("SELECT count(*) = {events} FROM moves")).await;
    assert_eq!(caller.value(&format!("SELECT gundb.sync_now('{peer}', '60 s')")).await, "t");
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_that_is_created_again_or_restored_gets_its_events() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    for (names, caller_drops) in [(["a", "b"], true), (["c", "d"], false)] {
        let (caller, called) = (site(&server, names[0]).await, site(&server, names[1]).await);
        link(&caller, &called, &server).await;
        let (dropper, writer) = if caller_drops { (&caller, &called) } else { (&called, &caller) };
        writer.run(WRITE).await;
        assert_synced(&caller, names[1], dropper, 5).await;
        dropper.run("BEGIN; SELECT gundb.drop_stream('moves'); SELECT gundb.create_stream('moves'); COMMIT").await;
        assert_synced(&caller, names[1], dropper, 5).await;

        let database = names[usize::from(!caller_drops)];
        let dump = server.client("pg_dump").args(["-t", "moves", database]).output().expect("pg_dump").stdout;
        dropper.run("SELECT gundb.drop_stream('moves')").await;
        writer.run(WRITE).await;
        assert_eq!(caller.value(&format!("SELECT gundb.sync_now('{}', '60 s')", names[1])).await, "t");
        restore(&server, database, &String::from_utf8(dump).expect("text"));
        assert_synced(&caller, names[1], dropper, 10).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn grant_narrows_the_open_session_of_an_invited_site() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    let (hub, shop) = (site(&server, "hub").await, site(&server, "shop").await);
    hub.run("SELECT gundb.create_stream('prices'); CREATE ROLE shop LOGIN").await;
    let code = hub.value(&format!("SELECT gundb.invite('shop', '{}')", url(server.home(), "shop", "hub"))).await;
    shop.run(&format!("SELECT gundb.join('{code}')")).await;
    hub.run(WRITE).await;
    assert_synced(&shop, "hub", &shop, 5).await;
    hub.run("SELECT gundb.grant_peer('shop', pull => '{prices}')").await;
    hub.run(&format!("{WRITE}; INSERT INTO prices (type) VALUES ('Set')")).await;
    until(&shop, "SELECT to_regclass('prices') IS NOT NULL").await;
    until(&shop, "SELECT count(*) = 1 FROM prices").await;
    assert_eq!(shop.number("SELECT count(*) FROM moves").await, 5);
}

#[tokio::test(flavor = "multi_thread")]
async fn site_that_lacks_its_own_dropped_events_is_not_in_sync() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    let (shop, hub) = (site(&server, "shop").await, site(&server, "hub").await);
    link(&shop, &hub, &server).await;
    shop.run(WRITE).await;
    assert_synced(&shop, "hub", &hub, 5).await;
    shop.run("SELECT gundb.drop_stream('moves')").await;
    assert_synced(&shop, "hub", &hub, 5).await;
    shop.run("SELECT gundb.create_stream('moves')").await;
    // The events come back by themselves, on a busy machine even before the call.
    let is_synced = shop.value("SELECT gundb.sync_now('hub', '60 s')").await == "t";
    assert!(!is_synced || shop.number("SELECT count(*) FROM moves").await == 5);
    until(&shop, "SELECT count(*) = 5 FROM moves").await;
    assert_synced(&shop, "hub", &shop, 5).await;
    shop.run("SELECT gundb.drop_stream('moves')").await;
    assert_synced(&shop, "hub", &hub, 5).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn peer_that_lacks_its_own_dropped_events_is_not_in_sync() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    let (shop, hub) = (site(&server, "shop").await, site(&server, "hub").await);
    link(&shop, &hub, &server).await;
    hub.run(WRITE).await;
    assert_synced(&shop, "hub", &shop, 5).await;
    hub.run("SELECT gundb.drop_stream('moves')").await;
    assert_synced(&shop, "hub", &shop, 5).await;
    // The events come back only in a new run, which waits for all writers.
    let writer = server.connect("hub").await;
    writer.run("SELECT gundb.create_stream('other')").await;
    writer.run("BEGIN; LOCK other IN ROW EXCLUSIVE MODE").await;
    hub.run("SELECT gundb.create_stream('moves')").await;
    until(&shop, "SELECT to_send = 5 FROM gundb.peer_status").await;
    assert_eq!(shop.value("SELECT gundb.sync_now('hub', '60 s')").await, "f");
    writer.run("COMMIT").await;
    until(&hub, "SELECT count(*) = 5 FROM moves").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pauses_do_not_grow_while_a_breaking_line_carries_events() {
    let (server, device) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    let (hub, shop) = (site(&server, "hub").await, site(&server, "shop").await);
    let (line, store) = (Proxy::to(server.home(), Duration::ZERO), device.path().join("store"));
    for role in ["shop", "device"] {
        hub.run(&format!("CREATE ROLE {role} LOGIN; SELECT gundb.grant_peer('{role}')")).await;
    }
    shop.run(&format!("SELECT gundb.add_peer('hub', '{}')", url(line.directory(), "shop", "hub"))).await;
    let at_device = |arguments: &[&str]| gundb(&store, arguments).expect("success");
    at_device(&["init", "--name", "device"]);
    at_device(&["stream", "create", "moves"]);
    at_device(&["peer", "add", "hub", &url(line.directory(), "device", "hub")]);
    let (_daemon, begun) = (Daemon::start(store.to_str().expect("a path"), &[]), Instant::now());
    for round in 1..=10 {
        shop.run("INSERT INTO moves (type) VALUES ('Sent')").await;
        at_device(&["append", "moves", "Sent"]);
        while hub.number("SELECT count(*) FROM moves WHERE type = 'Sent'").await < 2 * round {
            // Nine growing pauses would take two minutes or more.
            assert!(begun.elapsed() < Duration::from_secs(110), "in round {round}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        // The line breaks while both wait for a receipt.
        hub.run("BEGIN; LOCK moves IN SHARE MODE").await;
        shop.run(WRITE).await;
        at_device(&["append", "moves", "Moved"]);
        let callers = "FROM pg_stat_activity WHERE usename IN ('shop', 'device')";
        until(&shop, &format!("SELECT count(*) = 2 {callers} AND wait_event_type = 'Lock'")).await;
        line.set(Cable::Cut);
        hub.run("COMMIT").await;
        until(&shop, &format!("SELECT count(*) = 0 {callers}")).await;
        line.set(Cable::Whole);
    }
    assert!(begun.elapsed() < Duration::from_secs(110));
}

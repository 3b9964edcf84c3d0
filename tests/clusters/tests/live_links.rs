//! Changes that a session with a peer must notice while it goes on.

use crate::scripted::until;
use crate::trust::{link, restore, site};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session};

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
    assert_eq!(shop.value("SELECT gundb.sync_now('hub', '60 s')").await, "f");
    shop.run("SELECT gundb.drop_stream('moves')").await;
    assert_synced(&shop, "hub", &hub, 5).await;
}

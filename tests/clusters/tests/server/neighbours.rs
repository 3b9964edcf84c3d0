//! Other databases, and the routines of an administrator.

use super::{PATIENCE, SELL, comes_to, dial, share, site};
use gundb_clusters::proxy::until;
use gundb_clusters::{Cluster, Postgres};

const WORKERS: &str = "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'gundb worker'";

#[tokio::test]
async fn databases_without_gundb_take_no_slot_and_delay_no_worker() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.max_databases", "1"), ("max_worker_processes", "4")]);
    let admin = server.connect("postgres").await;
    admin.run("CREATE TABLE part (id int PRIMARY KEY, parent int REFERENCES part)").await;
    admin.run("CREATE EXTENSION hstore; DROP EXTENSION hstore").await;
    let former = server.database("former").await;
    comes_to(&admin, &format!("{WORKERS} AND datname = 'former' AND state = 'idle'"), "1").await;
    former.run("DROP EXTENSION gundb").await;
    comes_to(&admin, WORKERS, "0").await;
    for number in 0..10 {
        admin.run(&format!("CREATE DATABASE other{number} STRATEGY file_copy")).await;
    }
    site(&server, "hub").await.run(SELL).await;

    server.restart();
    let hub = server.connect("hub").await;
    comes_to(&hub, &format!("{WORKERS} AND datname = 'hub' AND state = 'idle' AND query ~ '^gundb: '"), "1").await;
    comes_to(&hub, WORKERS, "1").await;
    assert_eq!(server.log_count("no background worker slot"), 0);
}

#[tokio::test]
async fn smart_shutdown_waits_for_applications_but_not_for_peers() {
    let [server, other] = [(); 2].map(|()| Cluster::start(&Postgres::fifteen(), &[]));
    let hub = site(&server, "hub").await;
    let branch = site(&other, "branch").await;
    dial(&branch, &server).await;
    let mut stop = server.postgres().program("pg_ctl");
    gundb_clusters::postgres::run(stop.args(["stop", "-m", "smart", "-W", "-D"]).arg(server.data()));
    hub.run(SELL).await;
    comes_to(&branch, "SELECT count(*) FROM sales", "1").await;
    drop(hub);
    until(PATIENCE, async || !server.data().join("postmaster.pid").exists(), || server.log_tail(10)).await;
}

#[tokio::test]
async fn waiting_consumer_holds_no_transaction_id() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let hub = site(&server, "hub").await;
    hub.run("SELECT gundb.create_consumer('mail', 'sales')").await;
    let consumer = server.connect("hub").await;
    let (count, ()) = tokio::join!(consumer.number("SELECT count(*) FROM gundb.consume('mail', 9, '2 min')"), async {
        let waits = "SELECT count(*) FROM pg_stat_activity
                      WHERE backend_type = 'client backend' AND wait_event_type = 'Extension' AND backend_xid IS NULL";
        comes_to(&hub, waits, "1").await;
        hub.run(SELL).await;
    });
    assert_eq!(count, 1);
}

#[tokio::test]
async fn pgaudit_logs_no_secret() {
    let audited =
        [("shared_preload_libraries", "gundb,pgaudit"), ("pgaudit.log", "write,role"), ("pgaudit.log_parameter", "on")];
    let server = Cluster::start(&Postgres::fifteen(), &audited);
    let hub = site(&server, "hub").await;
    hub.run(
        "SELECT gundb.add_peer('far', 'postgres://peer@%2Fnowhere/far'), gundb.set_peer_secret('far', 'open sesame')",
    )
    .await;
    let code = hub.value("SELECT gundb.invite('till')").await;
    let key = hub.value("SELECT encode(key, 'hex') FROM gundb.storage_key").await;
    assert!(server.log_count("INSERT INTO gundb.storage_key") > 0);
    for secret in [&key, &code, "open sesame", "SCRAM-SHA-256$"] {
        assert_eq!(server.log_count(secret), 0, "{}", server.log_at(secret));
    }
}

#[tokio::test]
async fn setval_beside_writers_gives_no_key_twice() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let hub = site(&server, "hub").await;
    let branch = site(&server, "branch").await;
    dial(&branch, &server).await;
    share(&hub, &branch).await;
    comes_to(&hub, "SELECT count(*) FROM pg_sequences WHERE sequencename = 'item_id_seq' AND max_value < 1e15", "1")
        .await;
    let writer = server.connect("hub").await;
    let is_done = std::cell::Cell::new(false);
    let draw = async {
        let repeated = "SELECT count(*) - count(DISTINCT key) FROM (SELECT nextval('item_id_seq') FROM generate_series(1, 1500000)) k (key)";
        let repeated = writer.number(repeated).await;
        is_done.set(true);
        repeated
    };
    let set = async {
        while !is_done.get() {
            hub.run("SELECT setval('item_id_seq', last_value + (random() * 5000)::int) FROM item_id_seq WHERE last_value < 3e6").await;
        }
    };
    assert_eq!(tokio::join!(draw, set).0, 0);

    // Beside an open transaction, the sequence still gets to the value.
    writer.run("BEGIN; SELECT nextval('item_id_seq')").await;
    let value = hub.number("SELECT last_value + 100 FROM item_id_seq").await;
    hub.run(&format!("SELECT setval('item_id_seq', {value}, false)")).await;
    assert_eq!(hub.number("SELECT nextval('item_id_seq')").await, value);
}

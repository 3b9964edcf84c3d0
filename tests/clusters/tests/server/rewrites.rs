//! Readers whose snapshot is older than the storage of a stream or a history.

use super::{SELL, comes_to, site};
use gundb_clusters::{Cluster, Postgres};

const REWRITE: &str =
    "ALTER TABLE sales ADD size int GENERATED ALWAYS AS (length(type)) STORED; ALTER TABLE sales DROP size";

#[tokio::test]
async fn no_reader_takes_a_rewritten_stream_for_an_empty_one() {
    for postgres in Postgres::all() {
        let server = Cluster::start(&postgres, &[]);
        let hub = site(&server, "hub").await;
        hub.run("SELECT gundb.define_view('sold', 'SELECT key, count(*) AS n FROM sales GROUP BY key')").await;
        hub.run(&format!("{SELL}; {SELL}; SELECT gundb.create_consumer('mail', 'sales')")).await;
        for query in [
            "SELECT count(*) FROM gundb.history('sales', 'k')",
            "SELECT gundb.version('sales', 'k')",
            "SELECT count(*) FROM gundb.read('sales')",
            "SELECT count(*) FROM gundb.read('sales', key => 'k')",
            "SELECT count(*) FROM gundb.consume('mail')",
            "SELECT sum(n) FROM gundb.view_at(NULL::sold)",
            "SELECT count(*) FROM gundb.view_history('sold', 'k')",
            "SELECT count(*) FROM gundb.check_view('sold')",
            "SELECT gundb.digest('sales')",
            "SELECT gundb.site_clock()",
            "SELECT gundb.inspect_bundle(gundb.export_bundle())->'events'",
        ] {
            hub.run("BEGIN").await;
            let right = hub.value(query).await;
            hub.run("ROLLBACK").await;
            // VACUUM FULL keeps rows visible, so it is no reason to fail.
            for (change, may_fail) in [(REWRITE, true), ("VACUUM FULL sales", false)] {
                let reader = server.connect("hub").await;
                reader.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1").await;
                hub.run(change).await;
                match reader.try_value(query).await {
                    Ok(answer) => assert_eq!(answer, right, "{query}"),
                    Err(failure) => assert!(may_fail && failure.sqlstate() == "40001", "{query}: {failure}"),
                }
                reader.run("ROLLBACK; BEGIN").await;
                assert_eq!(reader.value(query).await, right, "afterwards: {query}");
                reader.run("ROLLBACK").await;
            }
        }

        // Under READ COMMITTED a consumer waits, and then sees the events.
        let reader = server.connect("hub").await;
        let pid = reader.value("SELECT pg_backend_pid()").await;
        hub.run(&format!("BEGIN; {REWRITE}")).await;
        let (count, ()) = tokio::join!(reader.number("SELECT count(*) FROM gundb.consume('mail')"), async {
            comes_to(&hub, &format!("SELECT count(*) FROM pg_locks WHERE NOT granted AND pid = {pid}"), "1").await;
            hub.run("COMMIT").await;
        });
        assert_eq!(count, 2);
    }
}

#[tokio::test]
async fn trigger_of_pg_repack_on_a_history_fails_no_commit() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let hub = site(&server, "hub").await;
    hub.run("CREATE EXTENSION pg_repack; CREATE TABLE item (id int PRIMARY KEY); SELECT gundb.track_table('item')")
        .await;
    let writer = server.connect("hub").await;
    writer.run("BEGIN; INSERT INTO item VALUES (1)").await;
    let of_history = "FROM repack.tables WHERE relid = 'tracked.item'::regclass";
    hub.run(
        &hub.value(&format!("SELECT concat_ws(';', create_pktype, create_log, create_trigger) {of_history}")).await,
    )
    .await;
    writer.run("COMMIT").await;
    let log = hub.value(&format!("SELECT 'repack.log_' || relid {of_history}")).await;
    assert_eq!(hub.number(&format!("SELECT count(*) FROM {log}")).await, 1);
}

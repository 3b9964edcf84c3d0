//! The worker's review of contested keys, on a machine whose timers skip the pauses.

use super::{carry, eventually, meet};
use gundb_clusters::machine::Machine;
use gundb_clusters::{Cluster, Postgres};
use std::sync::Arc;

#[tokio::test]
async fn worker_searches_new_views_and_drops_the_notes_of_settled_keys() {
    let machine = Arc::new(Machine::new());
    let server = Cluster::on(machine.clone(), &Postgres::fifteen(), &[]);
    let (paris, tokyo) = (server.database("paris").await, server.database("tokyo").await);
    let sites = [&paris, &tokyo];
    for site in sites {
        site.run("CREATE TABLE t (k text PRIMARY KEY, v text); SELECT gundb.create_stream('s', 's')").await;
    }
    paris.run("INSERT INTO t VALUES ('row'); SELECT gundb.track_table('t')").await;
    carry(&paris, &tokyo).await;
    tokyo.run("SELECT gundb.track_table('t')").await;
    let write = "UPDATE t SET v = current_database();
                 INSERT INTO s (type, key, data) VALUES ('Named', 'event', json_build_object('v', current_database()))";
    for site in sites {
        site.run(write).await;
    }
    meet(&sites).await;
    paris.run(r#"SELECT gundb.create_view('v', 's', '{"v": {"fold": "lww", "value": "v"}}')"#).await;

    let mut skipped_s = 0;
    let mut reviews_leave = async |expected: &str| {
        let notes = "SELECT format('%s searched, noted: %s', count(*) FILTER (WHERE is_done),
                                   (SELECT string_agg(DISTINCT key, ' ') FROM gundb.contested))
                       FROM gundb.contested_search";
        eventually(async || {
            skipped_s += 600;
            machine.skip_to(skipped_s);
            // A commit wakes the worker.
            paris.run("INSERT INTO s (type) VALUES ('Woken')").await;
            Some(paris.value(notes).await).filter(|found| found != expected)
        })
        .await;
    };
    reviews_leave("2 searched, noted: event row").await;
    assert_eq!(paris.rows("SELECT key FROM gundb.conflict ORDER BY 1").await, [["event"], ["row"]]);

    paris.run(&write.replace("current_database()", "'settled'")).await;
    reviews_leave("2 searched, noted: ").await;
    assert_eq!(paris.number("SELECT count(*) FROM gundb.conflict").await, 0);
}

//! The worker beside a transaction that changes how a table is tracked.

use super::{carry, until};
use gundb_clusters::{Cluster, Postgres};

/// A worker that has the table and waits for its keys would deadlock with a transaction that has the keys and goes on
/// to lock the table, as `gundb.untrack_table` does.
#[tokio::test]
async fn worker_does_not_wait_for_the_keys_of_a_table() {
    let server = Cluster::start(&Postgres::fifteen(), &[("log_lock_waits", "on")]);
    let (paris, tokyo) = (server.database("paris").await, server.database("tokyo").await);
    let other = server.connect("paris").await;
    for table in ["a", "t", "z"] {
        let create = format!("CREATE TABLE {table} (id serial PRIMARY KEY); SELECT gundb.track_table('{table}')");
        paris.run(&create).await;
        carry(&paris, &tokyo).await;
        tokyo.run(&create).await;
    }
    paris.run("BEGIN; SELECT gundb.track_table('t')").await;
    carry(&tokyo, &other).await;

    // The worker has passed `t` once it has given tokyo keys of the tables before and after it.
    let shared = "SELECT string_agg(sequence::text, ' ' ORDER BY sequence::text) FROM gundb.key_block
                   WHERE last_key = 20000000";
    until(&other, &format!("SELECT ({shared}) = 'a_id_seq z_id_seq'")).await;
    let log = server.log_tail(1_000);
    assert!(!log.contains("waiting for ExclusiveLock on advisory lock"), "{log}");
    paris.run("SELECT gundb.untrack_table('t'); COMMIT").await;
}

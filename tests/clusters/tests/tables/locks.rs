//! The worker beside a transaction that changes how a table is tracked.

use gundb_clusters::{Cluster, Postgres};

/// A worker that has the table and waits for its keys would deadlock with a transaction that has the keys and goes on
/// to lock the table, as `gundb.untrack_table` does.
#[tokio::test]
async fn worker_does_not_wait_for_the_keys_of_a_table() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, other) = (server.database("paris").await, server.connect("paris").await);
    paris.run("CREATE TABLE t (id serial PRIMARY KEY); SELECT gundb.track_table('t')").await;
    paris.run("SELECT gundb.add_peer('stick', 'exec:true')").await;
    paris.run("BEGIN; SELECT gundb.track_table('t')").await;
    for number in 0..20 {
        other.run(&format!("SELECT gundb.set_site_name('paris-{number}')")).await;
        for _ in 0..20 {
            assert_eq!(
                other.number("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted").await,
                0
            );
        }
    }
    paris.run("SELECT gundb.untrack_table('t'); COMMIT").await;
}

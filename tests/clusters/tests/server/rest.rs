//! Two connected sites with nothing to exchange.

use super::{PATIENCE, comes_to, dial, site};
use gundb_clusters::proxy::until;
use gundb_clusters::{Cluster, Postgres};

#[tokio::test]
async fn signs_of_life_take_no_transaction_id() {
    let server = Cluster::start(&Postgres::fifteen(), &[("autovacuum", "off")]);
    let hub = site(&server, "hub").await;
    let branch = site(&server, "branch").await;
    dial(&branch, &server).await;
    hub.run("SELECT gundb.expect_contact('branch', '1 min')").await;
    let next_id = "SELECT pg_snapshot_xmax(pg_current_snapshot())";
    let is_at_rest = async || {
        let before = hub.value(next_id).await;
        for site in [&hub, &branch] {
            let now = site.value("SELECT now()").await;
            comes_to(site, &format!("SELECT max(last_contact) > '{now}' FROM gundb.peer_status"), "t").await;
        }
        hub.value(next_id).await == before
    };
    until(2 * PATIENCE, is_at_rest, || "a sign of life without a commit").await;
}

#[tokio::test]
async fn site_at_rest_hears_of_its_hubs_trouble_without_asking() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let hub = site(&server, "hub").await;
    let branch = site(&server, "branch").await;
    dial(&branch, &server).await;
    comes_to(&branch, "SELECT max(last_contact) < now() - interval '11 s' FROM gundb.peer_status", "t").await;
    // This changes the hub's report, and notifies nobody. The branch would not ask before the patience is over.
    hub.run("UPDATE pg_extension SET extversion = '0.4.9' WHERE extname = 'gundb'").await;
    comes_to(&branch, "SELECT count(*) FROM gundb.site_status WHERE problems ~ '0.4.9'", "1").await;
}

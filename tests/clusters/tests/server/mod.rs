//! gundb in a server that has other duties: standbys, maintenance, pools, other databases and other roles.

mod failover;
mod listeners;
mod neighbours;
mod pools;
mod reports;
mod rest;
mod rewrites;
mod rights;
mod standbys;

use gundb_clusters::proxy::until;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Session};
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(60);
const SELL: &str = "INSERT INTO sales (type, key) VALUES ('Sold', 'k')";

async fn comes_to(session: &Session, sql: &str, wanted: &str) {
    until(PATIENCE, async || session.value(sql).await == wanted, || format!("{wanted} of {sql}")).await;
}

/// Creates a site with the stream `sales`, which takes anybody's events.
async fn site(cluster: &Cluster, name: &str) -> Session {
    let session = cluster.database(name).await;
    session.run(&format!("SELECT gundb.set_site_name('{name}'), gundb.create_stream('sales')")).await;
    session.run("SELECT gundb.grant_peer('postgres', accept => 'any')").await;
    session
}

/// Connects a site to the site `hub` of a server.
async fn dial(branch: &Session, server: &Cluster) {
    branch.run(&format!("SELECT gundb.add_peer('hub', '{}')", url(server.home(), "postgres", "hub"))).await;
    sync(branch).await;
}

async fn sync(branch: &Session) {
    comes_to(branch, "SELECT gundb.sync_now('hub', '5 s')", "t").await;
}

/// Creates the table `item` with one row at the hub, and shares it.
async fn share(hub: &Session, branch: &Session) {
    let create = "CREATE TABLE item (id bigserial PRIMARY KEY, price int)";
    hub.run(&format!("{create}; INSERT INTO item (price) VALUES (40); SELECT gundb.track_table('item')")).await;
    sync(branch).await;
    branch.run(&format!("{create}; SELECT gundb.track_table('item')")).await;
    sync(branch).await;
}

/// Returns the notices and warnings of statements.
fn messages(cluster: &Cluster, database: &str, sql: &str) -> String {
    let output = gundb_clusters::postgres::run(cluster.client("psql").args(["-X", "-d", database, "-c", sql]));
    String::from_utf8_lossy(&output.stderr).into_owned()
}

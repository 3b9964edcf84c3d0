//! Content that has arrived and waits, or that comes after its order is done.

use super::disks::gundb;
use crate::scripted::{eventually, until};
use crate::trust::until_says;
use gundb_clusters::{Cluster, Postgres, Session};

const STATE: &str = "SELECT concat_ws(': ', state, reason) FROM gundb.forgotten WHERE site = 'hub'";
const HEALTH: &str = "SELECT concat_ws(' ', status, message, what_to_do) FROM gundb.check_health('forgotten')";

/// Returns a hub, and a van's bundles about ann, bob and ann again, of which the hub has the first.
async fn hub_and_bundles(server: &Cluster) -> (Session, Vec<Vec<String>>) {
    let (hub, van, mut bundles) = (server.database("hub").await, server.database("van").await, Vec::new());
    for site in [&hub, &van] {
        site.run("SELECT gundb.set_site_name(current_database()), gundb.create_stream('s')").await;
    }
    let mut since = "{}".to_owned();
    for key in ["ann", "bob", "ann"] {
        van.run(&format!("INSERT INTO s (type, key) VALUES ('Noted', '{key}')")).await;
        bundles.push(van.rows(&format!("SELECT gundb.export_bundle(since => '{since}')")).await.concat());
        since = van.value("SELECT gundb.site_clock()").await;
    }
    bring(&hub, &bundles[0]).await;
    (hub, bundles)
}

async fn bring(hub: &Session, bundles: &[String]) {
    for bundle in bundles {
        hub.run(&format!("SELECT gundb.import_bundle('{bundle}')")).await;
    }
}

#[tokio::test]
async fn order_is_not_destroyed_while_a_bundle_with_its_key_waits() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.forget_after", "0")]);
    let (hub, bundles) = hub_and_bundles(&server).await;
    bring(&hub, &bundles[2]).await;
    hub.run("SELECT gundb.forget('s', 'ann'), gundb.retire_site('van')").await;
    until_says(&hub, HEALTH, "events that may have the content have arrived, and are pending").await;
    hub.run("SELECT gundb.acknowledge()").await;
    assert!(hub.value(STATE).await.starts_with("hidden"));
    hub.run("BEGIN; UPDATE gundb.inbox SET bundle = 'damaged' || bundle").await;
    assert!(hub.value(STATE).await.starts_with("hidden"));
    hub.run("ROLLBACK").await;
    bring(&hub, &bundles[1]).await;
    until_says(&hub, STATE, "destroyed").await;
    assert_eq!(hub.number("SELECT count(*) FROM s WHERE key = 'ann'").await, 0);
}

#[tokio::test]
async fn edge_node_is_not_destroyed_while_a_bundle_with_the_key_waits() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (bundles, home) = (hub_and_bundles(&server).await.1, tempfile::tempdir().expect("a directory"));
    let (store, file) = (home.path().join("store"), home.path().join("bundle"));
    gundb(&store, &["init", "--name", "till"]);
    gundb(&store, &["forgotten", "after", "0s"]);
    for hex in [&bundles[0], &bundles[2]].into_iter().flatten() {
        let bytes = (2..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hex"));
        std::fs::write(&file, Vec::from_iter(bytes)).expect("a file");
        // An early bundle is kept, and reported as a failure.
        drop(crate::trust::gundb(&store, &["bundle", "import", file.to_str().expect("a path")]));
    }
    gundb(&store, &["forget", "s", "--key", "ann"]);
    eventually(async || Some(gundb(&store, &["forgotten"])).filter(|said| !said.contains("and are pending"))).await;
}

#[tokio::test]
async fn events_of_a_retired_site_warn_if_they_come_after_the_key_is_gone() {
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.forget_after", "0")]);
    let (hub, bundles) = hub_and_bundles(&server).await;
    let id = hub.value("SELECT id FROM gundb.forget('s', 'ann')").await;
    hub.run("SELECT gundb.retire_site('van')").await;
    until(&hub, "SELECT bool_and(key IS NULL) FROM gundb.forgotten, gundb.acknowledge()").await;
    assert!(hub.value(HEALTH).await.starts_with("OK"));
    bring(&hub, &bundles[1..].concat()).await;
    until_says(&hub, HEALTH, "WARNING Events of van have come after order").await;
    hub.run(&format!("SELECT gundb.forget('s', 'ann'), gundb.approve_forgetting('{id}')")).await;
    until_says(&hub, HEALTH, "OK").await;
}

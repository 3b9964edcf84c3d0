//! Retention between an edge node and PostgreSQL sites, by commands.

use super::Store;
use super::console::log_in_at;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres};
use std::time::{Duration, Instant};

fn holds(store: &Store, events: u64) -> bool {
    let streams = store.says(&["--json", "stream", "list"]);
    let mut streams = streams.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).expect("JSON"));
    streams.any(|row| row["stream"] == "readings" && row["events"] == events)
}

fn until_holds(store: &Store, events: u64, step: impl Fn()) {
    let begun = Instant::now();
    while !holds(store, events) {
        assert!(begun.elapsed() < Duration::from_secs(30), "{}: {}", store.at, store.says(&["stream", "retention"]));
        step();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn postgres_site_keeps_events_for_sites_of_both_kinds() {
    let (cluster, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    let (hub, _branch) = (cluster.database("shop").await, cluster.database("branch").await);
    hub.run("CREATE ROLE device LOGIN; SELECT gundb.grant_peer('device'), gundb.create_stream('readings')").await;
    hub.run("SELECT gundb.set_site_name('hub')").await;
    hub.run("INSERT INTO readings (type) SELECT 'Read' FROM generate_series(1, 200)").await;
    let [till, van] = ["till", "van"].map(|name| Store { at: directory.path().join(name).display().to_string() });
    let branch = Store { at: url(cluster.home(), "postgres", "branch") };
    let invite = |name| format!("SELECT gundb.invite('{name}', '{}')", url(cluster.home(), "device", "shop"));
    till.says(&["join", &hub.value(&invite("till")).await, "--keep", "readings=1s"]);
    assert!(till.run(&["append", "readings", "--lines", "-"], &"{\"type\": \"Read\"}\n".repeat(50)).status.success());
    until_holds(&till, 2, || drop(till.says(&["sync", "--once"])));
    assert_eq!(hub.value("SELECT count(*) FROM readings").await, "250");
    for (name, store) in [("van", &van), ("branch", &branch)] {
        store.says(&["join", &hub.value(&invite(name)).await, "--keep", "readings=1s"]);
        until_holds(store, 2, || std::thread::sleep(Duration::from_millis(50)));
        store.says(&["verify"]);
        assert_eq!(store.fails(&["stream", "accept-gap", "readings"]).0, 5);
        store.says(&["stream", "retain", "readings", "730d", "--kept-by", "hub"]);
        assert!(store.says(&["stream", "retention"]).contains("readings  730d  hub"));
        let (_web, browser, cookie) = log_in_at(store);
        assert!(browser.page("/streams", &cookie).contains("730 days"));
    }
}

//! Retention between an edge node and PostgreSQL sites, by commands.

use super::Store;
use super::console::log_in_at;
use crate::scripted::until;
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

#[tokio::test(flavor = "multi_thread")]
async fn device_joins_a_table_at_its_cut_and_shows_all_rows() {
    let (cluster, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    let hub = cluster.database("shop").await;
    hub.run("CREATE ROLE device LOGIN; SELECT gundb.grant_peer('device'), gundb.set_site_name('hub')").await;
    hub.run(
        "CREATE TABLE readings (id int PRIMARY KEY, place text, n int); INSERT INTO readings VALUES (1, 'roof', 0)",
    )
    .await;
    hub.run("SELECT gundb.track_table('readings')").await;
    hub.run("DO $$ BEGIN FOR i IN 1 .. 77 LOOP UPDATE readings SET n = i; COMMIT; END LOOP; END $$").await;
    until(&hub, "SELECT max(hlc::timestamptz) < now() - interval '1.1 s' FROM tracked.readings").await;
    hub.run("SELECT gundb.close_history('readings', '1 s')").await;
    until(&hub, "SELECT coalesce(last_cut < now() - interval '1.2 s', false) FROM gundb.retention").await;
    let till = Store { at: directory.path().join("till").display().to_string() };
    let code = hub.value(&format!("SELECT gundb.invite('till', '{}')", url(cluster.home(), "device", "shop"))).await;
    till.says(&["join", &code, "--keep", "readings=1s"]);
    assert!(holds(&till, 2));
    let columns = r#"{"place": {"fold": "lww", "value": "place"}, "n": {"fold": "lww", "value": "n"}}"#;
    till.says(&["view", "create", "copy", "readings", columns, "--begin", "Inserted", "--delete", "Deleted"]);
    let last = hub.value("SELECT id FROM tracked.readings WHERE data->>'n' = '77' AND type = 'Updated'").await;
    assert_eq!(till.fails(&["revert", "readings", &last]).0, 5);
    till.says(&["append", "readings", "Updated", "--key", "1", "--data", r#"{"place": "cellar"}"#]);
    let row: serde_json::Value = serde_json::from_str(&till.says(&["--json", "view", "show", "copy"])).expect("JSON");
    assert_eq!((row["place"].as_str(), row["n"].to_string().trim_matches('"')), (Some("cellar"), "77"));
    till.says(&["sync", "--once"]);
    until(&hub, "SELECT (place, n) = ('cellar', 77) FROM readings").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sites_keep_a_stream_that_their_hub_has_not_created_and_drop_one_that_it_does_not_take() {
    let (cluster, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    let (hub, _branch) = (cluster.database("shop").await, cluster.database("branch").await);
    hub.run("CREATE ROLE device LOGIN; SELECT gundb.grant_peer('device'), gundb.set_site_name('hub')").await;
    let depot = cluster.database("depot").await;
    depot.run("SELECT gundb.grant_peer('device', push => '{sales}')").await;
    let [till, meter] = ["till", "meter"].map(|name| Store { at: directory.path().join(name).display().to_string() });
    let branch = Store { at: url(cluster.home(), "postgres", "branch") };
    let guests = [("till", &till, &hub, "shop"), ("branch", &branch, &hub, "shop"), ("meter", &meter, &depot, "depot")];
    for (name, store, host, database) in guests {
        let invite = format!("SELECT gundb.invite('{name}', '{}')", url(cluster.home(), "device", database));
        store.says(&["join", &host.value(&invite).await]);
        store.says(&["stream", "create", "readings"]);
        let appended = store.run(&["append", "readings", "--lines", "-"], &"{\"type\": \"Read\"}\n".repeat(5));
        assert!(appended.status.success());
        store.says(&["stream", "retain", "readings", "1s"]);
    }
    until_holds(&meter, 1, || drop(meter.says(&["sync", "--once"])));
    let begun = Instant::now();
    while ![&till, &branch].iter().all(|store| store.says(&["stream", "retention"]).contains("site hub")) {
        assert!(holds(&till, 5) && holds(&branch, 5) && begun.elapsed() < Duration::from_secs(60));
        till.says(&["sync", "--once"]);
    }
    assert!(holds(&till, 5) && holds(&branch, 5));

    hub.run("SELECT gundb.create_stream('readings')").await;
    until_holds(&till, 2, || drop(till.says(&["sync", "--once"])));
    until(&hub, "SELECT count(*) = 10 FROM readings").await;
}

//! The sessions that a commit wakes.

use super::{SELL, comes_to, site, sync};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres};

const COMMITS: u64 = 100;

/// Returns how often a process has gone to sleep.
fn sleeps(pid: &str) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    status.lines().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:")).unwrap().trim().parse().unwrap()
}

#[tokio::test]
async fn commit_wakes_only_the_sessions_that_get_its_stream() {
    for postgres in Postgres::all() {
        let server = Cluster::start(&postgres, &[("gundb.keep_alive", "0")]);
        let hub = site(&server, "hub").await;
        hub.run("SELECT gundb.create_stream('prices')").await;
        let (office, till) = (site(&server, "office").await, site(&server, "till").await);
        let address = url(server.home(), "postgres", "hub");
        office.run(&format!("SELECT gundb.add_peer('hub', '{address}')")).await;
        till.run(&format!(
            "SELECT gundb.add_peer('hub', '{address}?application_name=till', pull => '{{prices,new*}}')"
        ))
        .await;
        hub.run(SELL).await;
        sync(&office).await;
        sync(&till).await;
        let backend = "SELECT max(pid) FROM pg_stat_activity WHERE application_name = 'till'";
        let pid = hub.value(backend).await;
        let before = sleeps(&pid);
        for count in 2..=COMMITS + 1 {
            hub.run(SELL).await;
            comes_to(&office, "SELECT count(*) FROM sales", &count.to_string()).await;
        }
        let woken = sleeps(&pid) - before;
        assert!(woken < COMMITS / 2 && hub.value(backend).await == pid, "woken {woken} times");

        hub.run("SELECT gundb.create_stream('news')").await;
        for count in 1..=3 {
            hub.run("INSERT INTO prices (type) VALUES ('Set')").await;
            comes_to(&till, "SELECT count(*) FROM gundb.event WHERE type = 'Set'", &count.to_string()).await;
            hub.run("INSERT INTO news (type) VALUES ('Told')").await;
            comes_to(&till, "SELECT count(*) FROM gundb.event WHERE type = 'Told'", &count.to_string()).await;
        }
    }
}

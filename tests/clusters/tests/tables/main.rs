//! Tracked tables that several sites write to.

#[path = "../nodes/mod.rs"]
mod nodes;
mod random;
mod restores;
mod script;
mod sources;

use gundb_clusters::Session;
use std::time::{Duration, Instant};

/// Repeats a check until it returns nothing that is wrong.
async fn eventually(mut wrong: impl AsyncFnMut() -> Option<String>) {
    let start = Instant::now();
    while let Some(wrong) = wrong().await {
        assert!(start.elapsed() < Duration::from_secs(60), "{wrong}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Waits until a query returns true.
async fn until(session: &Session, sql: &str) {
    eventually(async || (session.value(sql).await != "t").then(|| format!("never true: {sql}"))).await;
}

/// Gives a site the events that it lacks, as on a stick.
async fn carry(from: &Session, to: &Session) {
    let clock = to.value("SELECT gundb.site_clock()").await;
    for bundle in from.rows(&format!("SELECT gundb.export_bundle(since => '{clock}')")).await.concat() {
        to.run(&format!("SELECT * FROM gundb.import_bundle('{bundle}')")).await;
    }
    until(to, "SELECT NOT EXISTS (SELECT FROM gundb.pending WHERE kind <> 'row')").await;
}

/// Lets sites exchange events and settle clashes, until nobody writes any more.
async fn meet(sites: &[&Session]) {
    eventually(async || {
        for pair in sites.windows(2) {
            carry(pair[0], pair[1]).await;
            carry(pair[1], pair[0]).await;
        }
        let mut clocks = Vec::new();
        for site in sites {
            site.run("SELECT gundb.retry_pending()").await;
            clocks.push(site.value("SELECT gundb.site_clock()").await);
        }
        clocks.iter().any(|clock| *clock != clocks[0]).then(|| "the sites do not come to rest".to_owned())
    })
    .await;
}

/// Lets sites meet until each has keys for all of its sequences.
async fn meet_for_keys(sites: &[&Session]) {
    for site in sites {
        eventually(async || {
            meet(sites).await;
            site.rows("SELECT sequence || ' has no keys' FROM gundb.key_block WHERE keys_left = 0").await.concat().pop()
        })
        .await;
    }
}

//! The console over a PostgreSQL site. `make test-console` uses all its buttons in a browser.

use crate::Store;
use crate::browser::{Browser, button};
use crate::postgres::Going;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Starts `gundb web` as a role, and logs in. Returns the cookie too.
fn log_in(cluster: &Cluster, role: &str) -> (Going, Browser, String) {
    let store = Store { at: url(cluster.home(), role, "shop") };
    let web = Going::begin(&store, &["--json", "web", "--listen", "127.0.0.1:0"]);
    let link = web.next()["url"].as_str().expect("a link").to_owned();
    let (address, path) = link.trim_start_matches("http://").split_once('/').expect("a path");
    let browser = Browser { address: address.to_owned() };
    let cookie = browser.cookie(&browser.send("GET", &format!("/{path}"), &[], ""));
    (web, browser, cookie)
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_and_buttons_have_the_rights_of_their_role() {
    for postgres in Postgres::all() {
        let cluster = Cluster::start(&postgres, &[]);
        let session = cluster.database("shop").await;
        let table = r#""<img> ""a'\""#;
        session
            .run(&format!("CREATE TABLE {table} (k text PRIMARY KEY, n int); INSERT INTO {table} VALUES ('<img>', 1)"))
            .await;
        session.run(&format!("SELECT gundb.track_table($${table}$$, 'odd'); UPDATE {table} SET n = 2")).await;
        session.run("SELECT gundb.add_peer('ship', 'exec:true'); CREATE ROLE watcher LOGIN IN ROLE pg_monitor").await;

        let (_web, browser, cookie) = log_in(&cluster, "postgres");
        let name = "%22%3Cimg%3E%20%22%22a%27%5C%22";
        let (rows, row) = (format!("/rows?table={name}"), format!("/row?table={name}&key=%3Cimg%3E"));
        let pages = ["/", "/waiting", "/streams", "/conflicts", "/devices", "/events?stream=odd", &rows, &row];
        for path in pages {
            assert!(!browser.page(path, &cookie).contains("<img"), "{path}");
        }
        assert_eq!(browser.run(&button(&browser.page(&row, &cookie), "Revert"), &cookie).status, 200);
        assert_eq!(session.value(&format!("SELECT n FROM {table}")).await, "1");

        let (_web, browser, cookie) = log_in(&cluster, "watcher");
        let statuses = pages.map(|path| browser.send("GET", path, &[("Cookie", &cookie)], "").status);
        assert_eq!(statuses, [200, 200, 200, 200, 200, 403, 200, 403]);
        assert!(browser.page(&rows, &cookie).contains("permission denied"));
        assert_eq!(browser.run("/action?do=pause&peer=ship", &cookie).status, 403);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn number_of_events_is_exact_while_eight_clients_append() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let session = cluster.database("shop").await;
    session.run("SELECT gundb.create_stream('moves')").await;
    let (mut clients, goes_on) = (Vec::new(), Arc::new(AtomicBool::new(true)));
    for _ in 0..8 {
        let (client, goes_on) = (cluster.connect("shop").await, Arc::clone(&goes_on));
        clients.push(tokio::spawn(async move {
            while goes_on.load(Ordering::Relaxed) {
                client
                    .run("INSERT INTO moves (type) SELECT 'Moved' FROM generate_series(1, 7); SELECT pg_sleep(0.02)")
                    .await;
            }
        }));
    }
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    for _ in 0..10 {
        let before = session.number("SELECT count(*) FROM moves").await;
        let page = browser.page("/events?stream=moves", &cookie);
        let shown = page.split("The stream has ").nth(1).and_then(|rest| rest.split(' ').next()).expect("a number");
        let shown = shown.replace(',', "").parse().expect("digits");
        assert!(
            (before..=session.number("SELECT count(*) FROM moves").await).contains(&shown) && shown % 7 == 0,
            "{shown}"
        );
    }
    goes_on.store(false, Ordering::Relaxed);
    for client in clients {
        client.await.expect("appends");
    }
}

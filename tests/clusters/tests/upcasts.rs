//! Upcasts across two PostgreSQL sites and an edge node.

use crate::nodes::{PATIENCE, start, stop, until_same};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, polling};
use gundb_core::Clock;
use gundb_node::view::Definition;
use gundb_node::{Edge, New, Options};
use std::time::{Duration, Instant};

const COLUMNS: &str = r#"{"total": {"fold": "sum", "value": "quantity"}, "unit": {"fold": "lww", "value": "unit"}}"#;
const OLD_EVENT: &str = r#"INSERT INTO moves (type, key, data) VALUES ('Moved', 'a', '{"qty": 1}')"#;
const ROW: &str = "SELECT concat_ws(' ', total, unit) FROM stock";
const OUTDATED: &str = "SELECT count(*) FROM gundb.outdated_views()";

async fn until(site: &Session, query: &str, expected: &str) {
    let begun = Instant::now();
    while site.value(query).await != expected {
        assert!(begun.elapsed() < PATIENCE, "{query} gives {}, not {expected}", site.value(query).await);
        polling::pause(begun).await;
    }
}

/// Creates a site with a view, an old event, and its own idea of version 2.
async fn site(cluster: &Cluster, name: &str, unit: &str) -> Session {
    let site = cluster.database(name).await;
    site.run(&format!("SELECT gundb.set_site_name('{name}'), gundb.create_stream('moves')")).await;
    site.run(&format!("SELECT gundb.create_view('stock', 'moves', '{COLUMNS}'); {OLD_EVENT}")).await;
    let mapping = format!(r#"[{{"default": "unit", "value": "{unit}"}}]"#);
    site.run(&format!("SELECT gundb.define_upcast('moves', 'Moved', 2, '{mapping}')")).await;
    site
}

#[tokio::test(flavor = "multi_thread")]
async fn views_and_reads_agree_whoever_defines_upcasts_and_whenever_they_arrive() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, tokyo) = (site(&cluster, "paris", "kg").await, site(&cluster, "tokyo", "t").await);
    for peer in ["boat", "tokyo"] {
        paris.run(&format!("CREATE ROLE {peer} LOGIN; SELECT gundb.grant_peer('{peer}', accept => 'any')")).await;
    }
    let directory = tempfile::tempdir().expect("a directory");
    let peer = format!("[[peer]]\nname = \"paris\"\nurl = \"{}\"\n", url(cluster.home(), "boat", "paris"));
    let boat = start(directory.path(), "boat", peer).await;
    let view = Definition { stream: "moves".into(), key: "@key".into(), columns: COLUMNS.into(), ..Default::default() };
    boat.edge.create_view("stock", view).expect("a view");
    let old = New { stream: "moves".into(), kind: "Moved".into(), data: r#"{"qty": 1}"#.into(), ..New::default() };
    boat.edge.append_one(old.key("a")).expect("an append");
    until_same(&paris, &[&boat], "the first exchange").await;

    // An open transaction that has appended delays the rebuild, but not the upcast's arrival.
    let appender = cluster.connect("paris").await;
    appender.run(&format!("BEGIN; {OLD_EVENT}")).await;
    boat.edge.define_upcast("moves", "Moved", 3, r#"[{"rename": "qty", "to": "quantity"}]"#).expect("an upcast");
    until(&paris, OUTDATED, "1").await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(paris.value(ROW).await, "kg");
    appender.run("COMMIT").await;
    until(&paris, ROW, "3 kg").await;

    // Tokyo was offline, and its version 2 is the later one.
    tokyo.run(&format!("SELECT gundb.add_peer('paris', '{}')", url(cluster.home(), "tokyo", "paris"))).await;
    let new = r#"{"unit": "t", "quantity": 1}"#;
    for site in [&paris, &tokyo] {
        until(site, ROW, "4 t").await;
        assert_eq!(site.value(OUTDATED).await, "0");
        assert_eq!(site.rows("SELECT data FROM gundb.read('moves')").await, [[new]; 4]);
    }
    until_same(&paris, &[&boat], "all upcasts").await;
    stop([boat]).await;
    let boat = Edge::open_to_read(&directory.path().join("boat"), Options::default()).expect("the store");
    let digest: String = boat.view_digest("stock").expect("a digest").map(|byte| format!("{byte:02x}")).concat();
    assert_eq!(digest, paris.value("SELECT gundb.view_digest('stock')").await.replace('-', ""));
    let read = boat.read_stream("moves", &Clock::new(), 10).expect("a page").events;
    assert_eq!(read.iter().map(|event| &event.data).collect::<Vec<_>>(), [new; 4]);
    assert_eq!(boat.consume("reader", "moves", 10).expect("a batch").events, read);
    assert!(boat.check_view("stock").expect("a check").is_empty() && boat.verify().expect("a check").is_empty());
}

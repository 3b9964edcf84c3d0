//! Shared views at two PostgreSQL sites and an edge node.

use crate::nodes::{PATIENCE, start, stop, until_same};
use crate::trust;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, polling};
use gundb_node::view::Definition;
use gundb_node::{Edge, New};
use std::time::Instant;

const SALES: &str = "SELECT line->>'sku' AS sku, sum((line->>'qty')::numeric * (line->>'price')::numeric) AS total
                       FROM tickets, jsonb_array_elements(data->'lines') AS line WHERE type = 'Closed' GROUP BY 1";
const TICKET: &str = r#"{"lines": [{"sku": "tea", "qty": 2, "price": 1.5}, {"sku": "cup", "qty": 1, "price": 4},
                                   {"sku": "tea", "qty": 1, "price": 1.5}]}"#;
const ROWS: &str = "SELECT coalesce(string_agg(s::text, ' ' ORDER BY sku), '') FROM sales s";
const STATES: &str =
    "SELECT coalesce(string_agg(concat_ws(' ', name, version, state), ', '), '') FROM gundb.shared_views()";
const HEALTH: &str = "SELECT message FROM gundb.check_health('rebuild')";

pub async fn until(site: &Session, query: &str, expected: &str) {
    let begun = Instant::now();
    while !site.try_value(query).await.is_ok_and(|value| value.contains(expected)) {
        assert!(begun.elapsed() < PATIENCE, "{query} gives {}, not {expected}", site.value(query).await);
        polling::pause(begun).await;
    }
}

pub async fn assert_same(site: &Session, edge: &Edge, view: &str) {
    let digest: String = edge.view_digest(view).expect("a digest").map(|byte| format!("{byte:02x}")).concat();
    assert_eq!(digest, site.value(&format!("SELECT gundb.view_digest('{view}')")).await.replace('-', ""));
    assert_eq!(edge.check_view(view).expect("a check"), []);
    assert_eq!(site.number(&format!("SELECT count(*) FROM gundb.check_view('{view}')")).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn shared_views_are_built_replaced_and_withdrawn_everywhere_and_spare_what_users_have_made() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, tokyo) = (cluster.database("paris").await, cluster.database("tokyo").await);
    paris.run("SELECT gundb.set_site_name('paris'), gundb.create_stream('tickets')").await;
    let close = format!("INSERT INTO tickets (type, key, data) VALUES ('Closed', 't1', '{TICKET}')");
    paris.run(&format!("{close}; SELECT gundb.define_view('sales', $${SALES}$$)")).await;
    for peer in ["boat", "tokyo"] {
        paris.run(&format!("CREATE ROLE {peer} LOGIN; SELECT gundb.grant_peer('{peer}', accept => 'any')")).await;
    }

    // Sites that join later build the view, once its name is free.
    tokyo.run("CREATE TABLE sales (mine integer)").await;
    tokyo.run(&format!("SELECT gundb.add_peer('paris', '{}')", url(cluster.home(), "tokyo", "paris"))).await;
    until(&tokyo, HEALTH, "already exists, and is not this view").await;
    tokyo.run("DROP TABLE sales").await;
    until(&tokyo, ROWS, "(cup,4) (tea,4.5)").await;
    let directory = tempfile::tempdir().expect("a directory");
    let peer = format!("[[peer]]\nname = \"paris\"\nurl = \"{}\"\n", url(cluster.home(), "boat", "paris"));
    let boat = start(directory.path(), "boat", peer).await;
    until_same(&paris, &[&boat], "the first exchange").await;
    let ticket = New { stream: "tickets".into(), kind: "Closed".into(), data: TICKET.into(), ..New::default() };
    boat.edge.append_one(ticket.clone().key("t2")).expect("an append");
    let voided = boat.edge.append_one(ticket.key("t3")).expect("an append");
    until(&paris, ROWS, "(cup,12) (tea,13.5)").await;
    paris.run(&format!("SELECT gundb.revert('tickets', '{{{}}}')", voided.id)).await;
    until(&tokyo, ROWS, "(cup,8) (tea,9)").await;
    until_same(&paris, &[&boat], "a revert").await;
    assert_same(&paris, &boat.edge, "sales").await;

    // A new version with the same key keeps the table, and what was added to it.
    tokyo.run("CREATE INDEX mine ON sales (total)").await;
    let counted = SALES.replace("AS total", "AS total, count(*) AS lines");
    assert!(boat.edge.define_view("sales", 2, Definition::of_query(&counted, false).unwrap()).expect("a version"));
    until(&paris, ROWS, "(cup,8,2) (tea,9,4)").await;
    until(&tokyo, ROWS, "(cup,8,2) (tea,9,4)").await;
    assert_eq!(tokyo.value("SELECT 'mine'::regclass").await, "mine");
    assert_same(&tokyo, &boat.edge, "sales").await;

    // Last year's script changes nothing.
    tokyo.run(&format!("SELECT gundb.define_view('sales', $${SALES}$$)")).await;
    assert_eq!(tokyo.value(STATES).await, "sales 2 current");

    // Another key needs another table, which tokyo does not get while it has its index.
    let by_ticket = SALES.replace("SELECT", "SELECT key,").replace("BY 1", "BY 1, 2");
    paris.run(&format!("SELECT gundb.define_view('sales', $${by_ticket}$$, version => 3)")).await;
    until(&tokyo, HEALTH, "because it has indexes").await;
    assert_eq!(tokyo.value(ROWS).await, "(cup,8,2) (tea,9,4)");
    tokyo.run("DROP INDEX mine").await;
    until(&tokyo, STATES, "sales 3 current").await;
    until_same(&paris, &[&boat], "version 3").await;
    assert_same(&tokyo, &boat.edge, "sales").await;

    // A view that was dropped stays away, also when other definitions arrive.
    tokyo.run("SELECT gundb.drop_view('sales')").await;
    boat.edge.drop_view("sales").expect("a drop");
    paris.run(r#"SELECT gundb.share_view(gundb.create_view('log', 'tickets', '{"all": {"fold": "list", "value": "@data"}}'))"#).await;
    until(&tokyo, STATES, "log 1 current, sales 3 declined").await;
    until_same(&paris, &[&boat], "a view of folds").await;
    assert_same(&tokyo, &boat.edge, "log").await;
    assert!(boat.edge.view_digest("sales").is_err());

    tokyo.run("SELECT gundb.withdraw_view('log')").await;
    until(&paris, STATES, "log 1 withdrawn, sales 3 current").await;
    until_same(&paris, &[&boat], "a withdrawal").await;
    assert!(boat.edge.view_digest("log").is_err());
    assert_eq!(tokyo.value(HEALTH).await, "No view needs to be rebuilt.");
    stop([boat]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hub_reports_a_view_that_it_ignores_until_it_defines_a_higher_version() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let hub = cluster.database("hub").await;
    hub.run("SELECT gundb.create_stream('tickets'), gundb.create_stream('moves')").await;
    hub.run("CREATE ROLE boat LOGIN; SELECT gundb.grant_peer('boat')").await;
    let directory = tempfile::tempdir().expect("a directory");
    let peer = format!("[[peer]]\nname = \"hub\"\nurl = \"{}\"\n", url(cluster.home(), "boat", "hub"));
    let boat = start(directory.path(), "boat", peer).await;
    until_same(&hub, &[&boat], "the first exchange").await;
    assert!(boat.edge.define_view("sales", 2, Definition::of_query(SALES, false).unwrap()).expect("a version"));
    until(&hub, HEALTH, "\"sales\": version 2 is ignored here").await;
    assert_eq!(hub.value(STATES).await, "sales 2 ignored");
    let counted = SALES.replace("AS total", "AS total, count(*) AS lines");
    hub.run(&format!("SELECT gundb.define_view('sales', $${counted}$$)")).await;
    assert_eq!(hub.value(STATES).await, "sales 1 current, sales 2 ignored");
    hub.run(&format!("SELECT gundb.define_view('sales', $${counted}$$, version => 3)")).await;
    assert_eq!(hub.value(HEALTH).await, "No view needs to be rebuilt.");
    stop([boat]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn order_of_a_site_that_lacks_an_upcast_is_reported_until_it_is_given_again() {
    const CHECK: &str = "SELECT message FROM gundb.health WHERE \"check\" = 'forgotten'";
    let server = Cluster::start(&Postgres::fifteen(), &[("gundb.reconnect_max", "1")]);
    let (paris, tokyo) = (trust::site(&server, "paris").await, trust::site(&server, "tokyo").await);
    let query = "SELECT type, sum((data->>'qty')::int) AS qty FROM moves GROUP BY 1";
    paris.run(&format!("SELECT gundb.define_view('sold', $${query}$$)")).await;
    paris.run(r#"SELECT gundb.define_upcast('moves', 'Sold', 2, '[{"rename": "qty", "to": "n"}]')"#).await;
    paris.run(r#"INSERT INTO moves (type, key, data) VALUES ('Sold', 'c7', '{"n": 77}')"#).await;
    tokyo.run(r#"INSERT INTO moves (type, key, data) VALUES ('Sold', 'c7', '{"qty": 1}')"#).await;
    let forget = "SELECT id FROM gundb.forget('moves', 'c7', keep => '{qty}')";
    let order = tokyo.value(forget).await;
    trust::link(&paris, &tokyo, &server).await;
    for site in [&paris, &tokyo] {
        until(site, CHECK, "drops values that it was meant to keep").await;
    }
    paris.run(&format!("SELECT gundb.stop_forgetting('{order}')")).await;
    until(&paris, CHECK, "drops values that it was meant to keep").await;
    paris.run(&format!("SELECT gundb.restore_forgotten('{order}')")).await;
    paris.run(forget).await;
    for site in [&paris, &tokyo] {
        until(site, "SELECT sum(qty) FROM sold", "78").await;
        assert!(!site.value(CHECK).await.contains("drops values"));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn invited_database_is_warned_that_its_hub_ignores_its_views() {
    let cluster = Cluster::listening(&Postgres::fifteen(), &[]);
    let (hub, clinic) = (cluster.database("hub").await, cluster.database("clinic").await);
    hub.run("SELECT gundb.set_site_name('hub'), gundb.create_stream('tickets')").await;
    let code =
        hub.value(&format!("SELECT gundb.invite('clinic', 'postgres://127.0.0.1:{}/hub')", cluster.port())).await;
    clinic.run(&format!("SELECT gundb.join('{code}')")).await;
    until(&clinic, "SELECT (gundb.sync_now('hub') AND to_regclass('tickets') IS NOT NULL)::text", "true").await;
    let define = format!("SELECT gundb.define_view('sales', $${SALES}$$)");
    let output = cluster.client("psql").args(["-Xd", "clinic", "-c", &define]).output().expect("psql");
    assert!(String::from_utf8_lossy(&output.stderr).contains("site \"hub\" ignores this change"), "{output:?}");
}

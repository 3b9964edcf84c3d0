//! Whole schemas. In their cases, `RESULTS` opens a call of `track_schema`, and `HEALTH` is the check of tables.

use super::{carry, until};
use crate::scripted::Script;
use gundb_clusters::{Cluster, Postgres};

const SCRIPT: Script = Script {
    directory: "tables",
    words: &[
        ("RESULTS", r#"SELECT "table", result FROM gundb.track_schema('$case'"#),
        ("HEALTH", r#"SELECT status, message FROM gundb.health WHERE "check" = 'tables'"#),
    ],
    begin: "",
    end: r#"meet
same SELECT stream, gundb.view_digest("table") FROM gundb.tracked_table ORDER BY 1
PT: SELECT c.* FROM gundb.tracked_table t, gundb.check_view(t."table") c =>
PT: DROP SCHEMA $case CASCADE"#,
};

#[tokio::test]
async fn one_site_begins_a_schema_and_health_sees_it_drift() {
    SCRIPT.run("schemas", &Postgres::all()).await;
}

#[tokio::test]
async fn site_that_has_not_heard_from_its_peer_waits_and_joins_after_a_restart() {
    const TABLE: &str = "CREATE TABLE t (id serial PRIMARY KEY)";
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, tokyo) = (server.database("paris").await, server.database("tokyo").await);
    paris.run(&format!("{TABLE}; INSERT INTO t DEFAULT VALUES; SELECT FROM gundb.track_schema()")).await;
    let url = format!("postgres://postgres@127.0.0.1:{}/paris", server.port());
    tokyo.run(&format!("{TABLE}; SELECT gundb.add_peer('paris', '{url}'), gundb.pause_peer('paris')")).await;
    let why = tokyo.value("SELECT why FROM gundb.track_schema() WHERE result = 'waits'").await;
    assert!(why.starts_with("peer paris has not answered yet"), "{why}");

    server.restart();
    let (paris, tokyo) = (server.connect("paris").await, server.connect("tokyo").await);
    carry(&paris, &tokyo).await;
    until(&tokyo, "SELECT count(*) = 1 FROM t").await;
    assert_eq!(tokyo.value("SELECT result FROM gundb.track_schema()").await, "already");
}

#[tokio::test]
async fn call_right_after_an_import_begins_no_table() {
    const TABLES: &str = "CREATE TABLE t (id serial PRIMARY KEY); CREATE TABLE u (id serial PRIMARY KEY)";
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, tokyo) = (server.database("paris").await, server.database("tokyo").await);
    paris.run(&format!("{TABLES}; INSERT INTO t DEFAULT VALUES; SELECT FROM gundb.track_schema()")).await;
    tokyo.run(TABLES).await;
    // The worker cannot create the streams before this transaction ends.
    let bundle = paris.value("SELECT gundb.export_bundle()").await;
    tokyo.run(&format!("BEGIN; SELECT FROM gundb.import_bundle('{bundle}')")).await;
    assert_eq!(tokyo.value("SELECT count(*) FROM gundb.track_schema() WHERE result = 'tracked'").await, "0");
    tokyo.run("COMMIT").await;
    until(&tokyo, "SELECT count(*) = 1 AND (SELECT count(*) = 2 FROM gundb.tracked_table) FROM t").await;
}

#[tokio::test]
async fn worker_tracks_the_tables_for_which_a_transaction_has_no_locks() {
    const TABLES: i64 = 30;
    let server = Cluster::start(&Postgres::fifteen(), &[("max_connections", "12")]);
    // CREATE EXTENSION itself takes more locks than this.
    server.database("paris").await.run("ALTER SYSTEM SET max_locks_per_transaction = 20").await;
    server.stop(gundb_clusters::Stop::Fast);
    server.launch();
    let site = server.connect("paris").await;
    for number in 0..TABLES {
        site.run(&format!("CREATE TABLE t{number} (id serial PRIMARY KEY)")).await;
    }
    let tracked = site.number("SELECT count(*) FROM gundb.track_schema() WHERE result = 'tracked'").await;
    assert!((1..TABLES).contains(&tracked), "{tracked} tables were tracked at once");
    until(&site, &format!("SELECT count(*) = {TABLES} FROM gundb.tracked_table")).await;
}

#[tokio::test]
async fn all_readers_agree_on_the_scopes_of_a_hub_that_is_no_definer() {
    const TABLE: &str = "CREATE TABLE sale (id int PRIMARY KEY, shop text)";
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let hub = server.database("hub").await;
    let shop = server.database("shop").await;
    hub.run(&format!("{TABLE}; INSERT INTO sale VALUES (1, 'north')")).await;
    hub.run(r#"SELECT FROM gundb.track_schema(options => '{"sale": {"scope": "shop"}}')"#).await;
    shop.run(TABLE).await;
    carry(&hub, &shop).await;
    shop.run("SELECT FROM gundb.track_schema()").await;
    until(&shop, "SELECT count(*) = 1 FROM sale").await;
    // The state of a site that has got the hub's definitions only through a peer with accept => 'own'.
    shop.run("DELETE FROM gundb.definer").await;

    let shop = server.connect("shop").await;
    shop.run("INSERT INTO sale VALUES (2, 'north')").await;
    assert_eq!(shop.number(r#"SELECT count(*) FROM tracked."scope/north" WHERE key = 'sale/2'"#).await, 1);
    assert_eq!(shop.refusal("SELECT gundb.create_consumer('sales', 'sale')").await, "42809");
    shop.run("SELECT gundb.close_history('sale', '7 days')").await;
    let closed = "SELECT data->>'stream' FROM gundb.definition WHERE type = 'HistoryClosed'";
    assert_eq!(shop.value(closed).await, "scope/*");
}

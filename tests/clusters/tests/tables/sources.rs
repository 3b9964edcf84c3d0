//! Changes that reach a tracked table by other ways than a site's SQL.

use super::until;
use crate::nodes;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres};
use gundb_node::New;

#[tokio::test]
async fn table_captures_what_a_subscription_writes() {
    let server = Cluster::start(&Postgres::fifteen(), &[("wal_level", "logical")]);
    let (source, paris) = (server.database("source").await, server.database("paris").await);
    let table = "CREATE TABLE t (k int PRIMARY KEY, n int)";
    source.run(&format!("{table}; INSERT INTO t VALUES (1, 1), (2, 2); CREATE PUBLICATION p FOR TABLE t")).await;
    source.run("SELECT pg_create_logical_replication_slot('s', 'pgoutput')").await;
    paris.run(&format!("{table}; SELECT gundb.track_table('t')")).await;
    let url = url(server.home(), "postgres", "source");
    paris.run(&format!("CREATE SUBSCRIPTION s CONNECTION '{url}' PUBLICATION p WITH (create_slot = false)")).await;
    until(&paris, "SELECT count(*) = 2 FROM t").await;
    source.run("UPDATE t SET n = 5 WHERE k = 1; DELETE FROM t WHERE k = 2").await;
    source.run("TRUNCATE t").await;
    until(&paris, "SELECT count(*) = 0 FROM t").await;
    let events = paris.value("SELECT string_agg(type || key, ' ' ORDER BY hlc) FROM tracked.t").await;
    assert_eq!(events, "Inserted1 Inserted2 Updated1 Deleted2 Deleted1");
}

#[tokio::test(flavor = "multi_thread")]
async fn table_takes_the_events_of_an_edge_node_and_names_the_bad_ones() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let paris = server.database("paris").await;
    paris.run("CREATE TABLE t (k int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1), (2, 2)").await;
    paris.run("CREATE ROLE boat LOGIN; SELECT gundb.grant_peer('boat'), gundb.create_stream('moves')").await;
    paris.run("SELECT gundb.track_table('t')").await;
    let directory = tempfile::tempdir().expect("a directory");
    let peer = format!("[[peer]]\nname = \"paris\"\nurl = \"{}\"\n", url(server.home(), "boat", "paris"));
    let boat = nodes::start(directory.path(), "boat", peer).await;
    nodes::until_same(&paris, &[&boat], "the rows").await;

    let events = [("1", r#"{"n": 7, "colour": "red"}"#), ("2", r#"{"n": "many"}"#), ("3", r#"{"n": 1}"#)];
    let event = |(key, data): (&str, &str)| New {
        stream: "t".into(),
        kind: "Updated".into(),
        key: Some(key.into()),
        data: data.into(),
        ..New::default()
    };
    boat.edge.append(events.map(event).into(), None).expect("an append");
    nodes::until_same(&paris, &[&boat], "the changes").await;
    assert_eq!(paris.rows("TABLE t ORDER BY k").await, [["1", "7"], ["2", "2"]]);
    assert_eq!(paris.rows("SELECT key, sqlstate, event_site FROM gundb.pending").await, [["2", "22P02", "boat"]]);
    assert_eq!(paris.rows("SELECT key FROM gundb.check_view('t') ORDER BY 1").await, [["1"], ["3"]]);
    nodes::stop([boat]).await;
}

#[tokio::test]
async fn table_with_row_security_reaches_a_peer_that_dials_in() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, lima) = (server.database("paris").await, server.database("lima").await);
    let table = "CREATE TABLE t (k int PRIMARY KEY); INSERT INTO t VALUES (1); ALTER TABLE t ENABLE ROW LEVEL SECURITY";
    paris.run(&format!("{table}; SELECT gundb.track_table('t')")).await;
    paris.run("CREATE ROLE lima LOGIN; SELECT gundb.grant_peer('lima', accept => 'any')").await;
    let url = url(server.home(), "lima", "paris");
    lima.run(&format!("SELECT gundb.add_peer('paris', '{url}')")).await;
    until(&lima, "SELECT EXISTS (SELECT FROM gundb.event WHERE type = 'Inserted')").await;
}

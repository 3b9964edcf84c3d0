//! Sites that are made from `pg_dump --schema-only`.

use super::{carry, meet, meet_for_keys, until};
use gundb_clusters::postgres::run;
use gundb_clusters::{Cluster, Postgres, Session};

const ROWS: &str = "SELECT string_agg(concat(id, ' ', title), ', ' ORDER BY id) FROM t";
const HEALTH: &str = r#"SELECT status FROM gundb.health WHERE "check" = 'tables'"#;

/// Returns paris, whose table has a row, a renamed column and row security, and counts in a block of keys.
async fn shop(server: &Cluster) -> Session {
    let (paris, tokyo) = (server.database("paris").await, server.database("tokyo").await);
    let table = "SELECT gundb.set_site_name(current_database()); CREATE TABLE t (id serial PRIMARY KEY, name text)";
    paris.run(&format!("{table}; INSERT INTO t (name) VALUES ('old'); SELECT gundb.track_table('t')")).await;
    carry(&paris, &tokyo).await;
    tokyo.run(&format!("{table}; SELECT gundb.track_table('t')")).await;
    meet_for_keys(&[&paris, &tokyo]).await;
    paris.run("ALTER TABLE t RENAME name TO title; ALTER TABLE t ENABLE ROW LEVEL SECURITY").await;
    paris
}

fn load(server: &Cluster, database: &str, dump_options: &[&str]) {
    let file = server.home().join("dump.sql");
    run(server.client("pg_dump").args(["-d", "paris", "-f"]).arg(&file).args(dump_options));
    run(server.client("psql").args(["-X", "-q", "-v", "ON_ERROR_STOP=1", "-d", database, "-f"]).arg(&file));
}

async fn blank_copy(server: &Cluster, name: &str) -> Session {
    server.connect("postgres").await.run(&format!("CREATE DATABASE {name}")).await;
    load(server, name, &["--schema-only"]);
    server.connect(name).await
}

#[tokio::test]
async fn table_from_a_dump_of_the_schema_joins_or_stays_apart() {
    let server = Cluster::start(&Postgres::fifteen(), &[("max_worker_processes", "16")]);
    let paris = shop(&server).await;

    let lima = blank_copy(&server, "lima").await;
    lima.run("SELECT gundb.set_site_name('lima')").await;
    carry(&paris, &lima).await;
    until(&lima, "SELECT begun_at = 'paris' FROM gundb.tracked_table").await;
    meet_for_keys(&[&paris, &lima]).await;
    let key = lima.number("INSERT INTO t (title) VALUES ('new') RETURNING id").await;
    meet(&[&paris, &lima]).await;
    for site in [&paris, &lima] {
        assert_eq!(site.value(ROWS).await, format!("1 old, {key} new"));
        assert_eq!(site.value(HEALTH).await, "OK");
    }

    // A database for tests is a table of its own, with all keys.
    let test = blank_copy(&server, "test").await;
    test.run("INSERT INTO t (title) VALUES ('fixture'); SELECT setval('t_id_seq', 1000000000)").await;
    meet(&[&paris, &test]).await;
    assert_eq!(paris.value(ROWS).await, format!("1 old, {key} new"));
    assert_eq!(test.value(ROWS).await, "1 fixture");
    for site in [&paris, &test] {
        assert_eq!(site.value(HEALTH).await, "CRITICAL");
    }
}

#[tokio::test]
async fn table_from_a_dump_of_the_schema_takes_its_data_later() {
    let server = Cluster::start(&Postgres::fifteen(), &[("max_worker_processes", "16")]);
    let paris = shop(&server).await;
    let copy = blank_copy(&server, "copy").await;
    copy.run("SELECT gundb.begin_restore()").await;
    load(&server, "copy", &["--data-only"]);
    copy.run("SELECT gundb.end_restore()").await;
    assert_eq!(copy.value(ROWS).await, "1 old");
    let same = "SELECT gundb.site_id() || ' ' || gundb.digest('t') || ' ' || begun_at FROM gundb.tracked_table";
    assert_eq!(copy.value(same).await, paris.value(same).await);
}

#[tokio::test]
async fn table_from_a_dump_of_the_schema_confirms_the_options_as_it_joins() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let paris = server.database("paris").await;
    paris.run("SELECT gundb.set_site_name('paris'); CREATE TABLE t (k int PRIMARY KEY, n int)").await;
    paris.run(r#"SELECT gundb.track_schema('public', options => '{"t": {"series": ["n"]}}')"#).await;
    let lima = blank_copy(&server, "lima").await;
    lima.run("SELECT gundb.set_site_name('lima')").await;
    carry(&paris, &lima).await;
    let own =
        "FROM gundb.definition WHERE site = gundb.site_id() AND type IN ('TableTracked', 'TableOptionsConfirmed')";
    until(&lima, &format!("SELECT count(DISTINCT type) = 2 {own}")).await;
    assert_eq!(lima.number(&format!("SELECT count(DISTINCT xmin::text) {own}")).await, 1, "transactions");
}

//! Sites with tracked tables that are restored or copied.

use super::{carry, meet, meet_for_keys, until};
use gundb_clusters::{Cluster, Postgres, Session, Stop};

const TABLE: &str = "SELECT gundb.set_site_name(current_database()); CREATE TABLE t (id serial PRIMARY KEY, name text)";

async fn insert(site: &Session) -> i64 {
    site.number("INSERT INTO t DEFAULT VALUES RETURNING id").await
}

/// Inserts at a restored site, where a transaction that began before the sequences skipped ahead fails.
async fn insert_retrying(site: &Session) -> i64 {
    match site.try_value("INSERT INTO t DEFAULT VALUES RETURNING id").await {
        Ok(key) => key.parse().expect("a key"),
        Err(failure) => {
            assert_eq!(failure.sqlstate(), "40001");
            insert(site).await
        }
    }
}

#[tokio::test]
async fn restored_table_gets_its_rows_back_and_skips_their_keys() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, tokyo) = (server.database("paris").await, server.database("tokyo").await);
    paris.run(&format!("{TABLE}; SELECT gundb.track_table('t')")).await;
    tokyo.run(TABLE).await;
    carry(&paris, &tokyo).await;
    tokyo.run("SELECT gundb.track_table('t')").await;
    assert_eq!(tokyo.refusal("INSERT INTO t DEFAULT VALUES").await, "2200H", "it has no keys yet");
    meet_for_keys(&[&paris, &tokyo]).await;
    let (backup, eager) = (server.base_backup(&[]), server.base_backup(&[]));
    let lost = insert(&paris).await;
    carry(&paris, &tokyo).await;

    // Without a worker, the first INSERT finds that the site was restored.
    let settings = eager.data().join("postgresql.auto.conf");
    std::fs::write(&settings, "max_worker_processes = 0\n").expect("the copy's settings");
    eager.launch();
    let early = eager.connect("paris").await;
    assert_eq!(early.refusal("INSERT INTO t DEFAULT VALUES").await, "40001");
    assert!(insert(&early).await > 100_000);

    backup.launch();
    let restored = backup.connect("paris").await;
    until(&restored, "SELECT last_value > 100000 FROM t_id_seq").await;
    let new = insert_retrying(&restored).await;
    restored.run("SELECT gundb.take_over()").await;
    meet(&[&restored, &tokyo]).await;
    for site in [&restored, &tokyo] {
        assert_eq!(site.value("SELECT array_agg(id ORDER BY id) FROM t").await, format!("{{{lost},{new}}}"));
    }
}

#[tokio::test]
async fn restored_table_skips_its_keys_also_if_it_is_locked_at_the_start() {
    let server = Cluster::start(&Postgres::fifteen(), &[("max_prepared_transactions", "1")]);
    let (paris, tokyo) = (server.database("paris").await, server.database("tokyo").await);
    paris.run(&format!("{TABLE}; SELECT gundb.track_table('t')")).await;
    tokyo.run(TABLE).await;
    carry(&paris, &tokyo).await;
    tokyo.run("SELECT gundb.track_table('t')").await;
    meet_for_keys(&[&paris, &tokyo]).await;
    paris.run("BEGIN; LOCK t; PREPARE TRANSACTION 'migration'").await;
    let backup = server.base_backup(&[]);
    backup.launch();
    let restored = backup.connect("paris").await;
    let worker = "FROM pg_stat_activity WHERE backend_type = 'gundb worker' AND datname = 'paris'";
    until(&restored, &format!("SELECT count(*) = 1 {worker} AND wait_event = 'Extension'")).await;
    assert_eq!(restored.refusal("SET LOCAL lock_timeout = 10; SELECT gundb.take_over()").await, "55P03");

    restored.run("ROLLBACK PREPARED 'migration'").await;
    until(&restored, "SELECT last_value > 100000 FROM t_id_seq").await;
    assert!(insert_retrying(&restored).await > 100_000);
    // The worker settles by itself.
    let original = paris.value("SELECT coalesce(max(directory), '') FROM gundb.place").await;
    until(&restored, &format!("SELECT EXISTS (SELECT FROM gundb.place WHERE directory <> '{original}')")).await;
    meet(&[&restored, &tokyo]).await;
    assert_eq!(tokyo.number("SELECT count(*) FROM t").await, 1);
}

#[tokio::test]
async fn first_restart_of_sites_without_peers_skips_no_keys() {
    assert_that_the_first_restart_skips_no_keys(&[]).await;
}

#[tokio::test]
async fn first_restart_of_sites_that_dial_nobody_skips_no_keys() {
    assert_that_the_first_restart_skips_no_keys(&[("gundb.dial_peers", "off")]).await;
}

async fn assert_that_the_first_restart_skips_no_keys(settings: &[(&str, &str)]) {
    let server = Cluster::start(&Postgres::fifteen(), settings);
    let (paris, tokyo) = (server.database("paris").await, server.database("tokyo").await);
    // The workers are idle before the sites first write.
    let workers = "FROM pg_stat_activity WHERE backend_type = 'gundb worker' AND datname IN ('paris', 'tokyo')";
    until(&paris, &format!("SELECT count(*) = 2 {workers} AND wait_event = 'Extension'")).await;
    paris.run(&format!("{TABLE}; SELECT gundb.track_table('t')")).await;
    tokyo.run(TABLE).await;
    carry(&paris, &tokyo).await;
    tokyo.run("SELECT gundb.track_table('t')").await;
    meet_for_keys(&[&paris, &tokyo]).await;
    let keys = [("paris", insert(&paris).await), ("tokyo", insert(&tokyo).await)];
    for site in [paris, tokyo] {
        until(&site, "SELECT EXISTS (SELECT FROM gundb.place)").await;
    }

    server.stop(Stop::Fast);
    server.launch();
    for (name, key) in keys {
        assert_eq!(insert(&server.connect(name).await).await, key + 1);
    }
}

#[tokio::test]
async fn copied_table_gets_keys_of_its_own_with_its_first_peer() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let paris = server.database("paris").await;
    paris.run(&format!("{TABLE}; INSERT INTO t DEFAULT VALUES; SELECT gundb.track_table('t')")).await;
    let copy = server.base_backup(&[]);
    copy.launch();
    let lima = copy.connect("paris").await;
    lima.run("SELECT gundb.new_identity('lima')").await;
    paris.run("CREATE ROLE lima LOGIN; SELECT gundb.grant_peer('lima', accept => 'any')").await;
    let url = gundb_clusters::sites::url(server.home(), "lima", "paris");
    lima.run(&format!("SELECT gundb.add_peer('paris', '{url}')")).await;
    until(&lima, "SELECT first_key > 1 FROM gundb.key_block").await;
    assert_eq!((insert(&paris).await, insert(&lima).await), (2, 20_000_001));
    until(&paris, "SELECT count(*) = 3 FROM t").await;
    until(&lima, "SELECT count(*) = 3 FROM t").await;
}

#[tokio::test]
async fn copy_that_only_exports_is_warned_and_its_original_reports_the_repeated_key() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let paris = server.database("paris").await;
    paris.run("CREATE TABLE t (id serial PRIMARY KEY, name text); SELECT gundb.track_table('t')").await;
    let copy = server.base_backup(&[]);
    copy.launch();
    let lima = copy.connect("paris").await;
    lima.run("SELECT gundb.new_identity('lima')").await;
    lima.run("INSERT INTO t (name) VALUES ('ann')").await;
    paris.run("INSERT INTO t (name) VALUES ('bob')").await;
    let export = ["-Xd", "paris", "-c", "BEGIN READ ONLY; SELECT FROM gundb.export_bundle()"];
    let warnings = String::from_utf8(copy.client("psql").args(export).output().expect("psql").stderr).expect("text");
    assert!(warnings.contains("draws the same keys"), "{warnings}");
    carry(&lima, &paris).await;
    until(&paris, "SELECT count(*) = 1 FROM gundb.problem WHERE code = 'overlaps'").await;
}

const SERIES: &str = r#"SELECT gundb.set_site_name('paris'); CREATE TABLE t (k int PRIMARY KEY, n int);
    INSERT INTO t VALUES (1, 7);
    SELECT gundb.track_schema('public', options => '{"t": {"series": ["n"], "range": 1000}}')"#;

#[tokio::test]
async fn copy_that_exchanges_only_bundles_gets_a_number_of_its_own() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let paris = server.database("paris").await;
    paris.run(SERIES).await;
    let copy = server.base_backup(&[]);
    copy.launch();
    let lima = copy.connect("paris").await;
    lima.run("SELECT gundb.new_identity('lima')").await;
    meet(&[&paris, &lima]).await;
    until(&lima, "SELECT count(*) = 2 FROM gundb.definition WHERE type = 'TableOptionsConfirmed'").await;
    meet(&[&paris, &lima]).await;
    until(&paris, "SELECT count(*) = 2 FROM gundb.definition WHERE type = 'SiteNumbered'").await;
    meet(&[&paris, &lima]).await;
    until(&lima, "SELECT n = 1001 FROM t").await;
}

#[tokio::test]
async fn counter_that_a_site_without_the_table_lowers_is_set_again_and_listed() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, till) = (server.database("paris").await, server.database("till").await);
    paris.run(SERIES).await;
    carry(&paris, &till).await;
    till.run(r#"SELECT gundb.append('t', 'Updated', '{"n": 2}', '1')"#).await;
    carry(&till, &paris).await;
    until(&paris, "SELECT n = 7 AND EXISTS (SELECT FROM gundb.problem WHERE code = 'overlaps') FROM t").await;
    paris.run("SELECT gundb.close_conflicts('t')").await;
    assert_eq!(paris.number("SELECT count(*) FROM gundb.conflict").await, 0);
}

#[tokio::test]
async fn site_confirms_the_options_in_the_transaction_that_joins() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (paris, lima) = (server.database("paris").await, server.database("lima").await);
    paris.run(SERIES).await;
    lima.run("CREATE TABLE t (k int PRIMARY KEY, n int)").await;
    carry(&paris, &lima).await;
    lima.run("BEGIN; SELECT gundb.track_schema('public', begins => false)").await;
    assert_eq!(lima.number("SELECT count(*) FROM gundb.definition WHERE type = 'TableOptionsConfirmed'").await, 2);
}

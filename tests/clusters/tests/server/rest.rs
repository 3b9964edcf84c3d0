//! Two connected sites with nothing to exchange.

use super::{PATIENCE, comes_to, dial, messages, share, site};
use gundb_clusters::proxy::until;
use gundb_clusters::{Cluster, Postgres};

#[tokio::test]
async fn signs_of_life_take_no_transaction_id() {
    let server = Cluster::start(&Postgres::fifteen(), &[("autovacuum", "off")]);
    let hub = site(&server, "hub").await;
    let branch = site(&server, "branch").await;
    dial(&branch, &server).await;
    hub.run("SELECT gundb.expect_contact('branch', '1 min')").await;
    let next_id = "SELECT pg_snapshot_xmax(pg_current_snapshot())";
    let is_at_rest = async || {
        let before = hub.value(next_id).await;
        for site in [&hub, &branch] {
            let now = site.value("SELECT now()").await;
            comes_to(site, &format!("SELECT max(last_contact) > '{now}' FROM gundb.peer_status"), "t").await;
        }
        hub.value(next_id).await == before
    };
    until(2 * PATIENCE, is_at_rest, || "a sign of life without a commit").await;
}

#[tokio::test]
async fn site_at_rest_hears_of_its_hubs_trouble_without_asking() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let hub = site(&server, "hub").await;
    let branch = site(&server, "branch").await;
    dial(&branch, &server).await;
    comes_to(&branch, "SELECT max(last_contact) < now() - interval '11 s' FROM gundb.peer_status", "t").await;
    // This changes the hub's report, and notifies nobody. The branch would not ask before the patience is over.
    hub.run("UPDATE pg_extension SET extversion = '0.4.9' WHERE extname = 'gundb'").await;
    comes_to(&branch, "SELECT count(*) FROM gundb.site_status WHERE problems ~ '0.4.9'", "1").await;
}

/// Makes a change that has no transaction id in the hub's database, after the hub has checked all its tables.
async fn assert_reported_at_rest(setup: &str, database: &str, change: &str, trouble: &str) {
    let server = Cluster::start(&Postgres::fifteen(), &[("autovacuum", "off")]);
    let hub = site(&server, "hub").await;
    let branch = site(&server, "branch").await;
    dial(&branch, &server).await;
    share(&hub, &branch).await;
    hub.run(&format!("{setup}; ALTER TABLE sales DISABLE TRIGGER ALL")).await;
    let hears_of = async |trouble: &str| {
        let reported = format!("SELECT count(*) FROM gundb.site_status WHERE name = 'hub' AND problems ~ '{trouble}'");
        until(3 * PATIENCE, async || branch.value(&reported).await == "1", || format!("a report of {trouble}")).await;
    };
    hears_of("sales").await;
    assert_eq!(messages(&server, database, change), "");
    hears_of(trouble).await;
}

#[tokio::test]
async fn site_at_rest_notices_drawn_keys_and_a_role_changed_from_another_database() {
    let range = r#"CREATE SEQUENCE receipt; SELECT gundb.track_schema(options => '{"*": {"sequences": ["receipt"]}}');
                   SELECT setval('receipt', 799990), nextval('receipt')"#;
    let owners = "CREATE ROLE app; CREATE ROLE keys ROLE app; ALTER SEQUENCE item_id_seq OWNED BY NONE;
                  ALTER TABLE item OWNER TO app; ALTER SEQUENCE item_id_seq OWNER TO keys";
    let used_up_block_is_followed_by_another = async {
        let server = Cluster::start(&Postgres::fifteen(), &[]);
        let hub = site(&server, "hub").await;
        let branch = site(&server, "branch").await;
        dial(&branch, &server).await;
        share(&hub, &branch).await;
        comes_to(&branch, "SELECT max(last_contact) < now() - interval '11 s' FROM gundb.peer_status", "t").await;
        branch.run("SELECT setval('item_id_seq', last_key) FROM gundb.key_block").await;
        let has_keys = async || branch.value("SELECT max(keys_left) > 0 FROM gundb.key_block").await == "t";
        until(3 * PATIENCE, has_keys, || "a new block").await;
    };
    tokio::join!(
        assert_reported_at_rest(range, "hub", "SELECT nextval('receipt') FROM generate_series(1, 20)", "receipt"),
        assert_reported_at_rest(owners, "postgres", "REVOKE keys FROM app", "item"),
        used_up_block_is_followed_by_another
    );
}

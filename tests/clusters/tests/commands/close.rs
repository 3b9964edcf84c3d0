//! `gundb table close`, and the warning of health that leads to it.

use super::Store;
use super::scopes::{Firm, SALES, SCOPES};
use super::world::{World, has};
use crate::scripted::until;
use crate::trust::until_says;
use gundb_clusters::sites::url;

const RETENTIONS: &str =
    "SELECT coalesce(string_agg(concat_ws(' ', stream, keep, kept_by, closed_by), ', ' ORDER BY stream), '')
                            FROM gundb.retention WHERE stream IN ('product', 'scope/*')";

/// Returns all that the command prints.
fn close(store: &Store, arguments: &[&str]) -> String {
    let output = store.run(&[&["table", "close", "public"], arguments].concat(), "");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn one_command_at_each_site_makes_its_disk_flat() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    let owner = Store { at: url(firm.server.home(), "app", "hub") };
    let early = firm.at("north").fails(&["table", "close", "public", "1s", "--kept-by", "hub", "--confirm"]);
    has(early.1, "no site closes the history");
    has(firm.at("north").fails(&["table", "close", "public", "1s", "--confirm"]).1, "hub has begun this history");
    has(owner.fails(&["table", "close", "tracked", "90d"]).1, "has no tracked table");

    let said = Vec::from_iter(close(&owner, &["90d"]).split_whitespace()).join(" ");
    for part in ["line, sale 4 0 ", "this site 90d", "gone for good", "add --confirm"] {
        has(said.clone(), part);
    }
    assert_eq!(hub.value(RETENTIONS).await, "");

    hub.run("SELECT gundb.close_history('product', '7 days'), gundb.set_retention('product', '1800 days')").await;
    has(close(&owner, &["90d"]), "keeps changes of product for 90d, and no longer for 1800d");
    has(close(&owner, &["1s", "--confirm"]), "become final after 1s, and no longer after 7d");
    assert_eq!(hub.value(RETENTIONS).await, "product 00:00:01 hub, scope/* 00:00:01 hub");
    hub.run("SELECT gundb.set_retention('scope/north', '900 days'), gundb.set_retention('scope/south', NULL)").await;
    let said = close(&owner, &["1s", "--confirm"]);
    has(said.clone(), "scope/north for 1s, and no longer for 900d");
    has(said, "scope/south for 1s, and no longer for ever");
    until(&north, "SELECT gundb.sync_now('hub')").await;
    // The shop leaves the hub's closing as it is, and its keeper stays.
    let at_north = Store { at: url(firm.server.home(), "app", "north") };
    close(&at_north, &["1s", "--confirm"]);
    assert_eq!(north.value(RETENTIONS).await, "product 00:00:01 hub, scope/* 00:00:01 hub");
    close(&at_north, &["1s", "--kept-by", "hub", "--confirm"]);
    has(close(&at_north, &["1s", "--confirm"]), "the keeper has them");
    assert_eq!(north.value(RETENTIONS).await, "product 00:00:01 hub hub, scope/* 00:00:01 hub hub");

    hub.run("DO $$ BEGIN FOR i IN 1 .. 20 LOOP UPDATE sale SET total = total + 1; COMMIT; END LOOP; END $$").await;
    for site in [hub, &north] {
        until(site, r#"SELECT count(*) = 0 FROM tracked."scope/north" WHERE type = 'Inserted'"#).await;
    }
    until_says(&north, SALES, "[n:north:21]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn command_names_the_tables_of_other_schemas_and_the_views_that_it_concerns() {
    let firm = Firm::new(SCOPES).await;
    firm.hub.run("CREATE SCHEMA other AUTHORIZATION app CREATE TABLE visit (id int PRIMARY KEY, shop text)").await;
    firm.hub
        .run(r#"SELECT gundb.track_schema('other', strict => true, options => '{"visit": {"scope": "shop"}}')"#)
        .await;
    has(close(&firm.at("hub"), &["90d"]), "line, other.visit, sale");
    firm.hub.run(r#"SELECT gundb.create_view('changes', 'product', '{"n": {"fold": "count"}}')"#).await;
    let (_, refusal) = firm.at("hub").fails(&["table", "close", "public", "90d"]);
    assert!(refusal.contains("product: ") && refusal.contains("add --shrink-views"), "{refusal}");
    close(&firm.at("hub"), &["90d", "--shrink-views"]);
    has(firm.at("hub").fails(&["table", "close", "public", "9999999d"]).1, "a hundred years");
}

#[tokio::test(flavor = "multi_thread")]
async fn histories_that_grow_too_fast_warn_until_they_are_closed() {
    let mut world = World::new().await;
    // A disk that takes the first rows 20 times.
    let small_disk = "CREATE OR REPLACE FUNCTION gundb.disk_free() RETURNS bigint LANGUAGE sql RETURN 10000000";
    world.hub.run(small_disk).await;
    world
        .hub
        .run("CREATE TABLE stock (id int PRIMARY KEY, qty int); INSERT INTO stock SELECT generate_series(1, 1000), 0")
        .await;
    world.hub.run("SELECT gundb.track_table('stock')").await;
    assert_eq!(world.problem("histories_growing").await, "");
    world.pass(2).await;
    assert_eq!(world.problem("histories_growing").await, "");
    world.hub.run("UPDATE stock SET qty = 1").await;
    has(world.problem("histories_growing").await, "days. \"stock\" grows most.");
    close(&Store { at: url(world.server.home(), "postgres", "hub") }, &["90d", "--confirm"]);
    assert_eq!(world.problem("histories_growing").await, "");
}

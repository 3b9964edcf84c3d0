//! The console shows what a person must decide, in a firm with scopes whose shops follow the schema.

use super::browser::button;
use super::console::{log_in, log_in_at};
use super::scopes::{Firm, SCOPES, cut, heal};
use super::world::has;
use crate::scripted::until;
use crate::trust::until_says;
use gundb_clusters::{Cluster, Postgres};

/// Returns a page without its markup.
fn words(page: &str) -> String {
    let main = page.split_once("<main").map_or(page, |(_, main)| main);
    let texts = main.split('<').filter_map(|part| Some(part.split_once('>')?.1));
    Vec::from_iter(texts.flat_map(str::split_whitespace)).join(" ")
}

#[tokio::test(flavor = "multi_thread")]
async fn overlap_is_one_problem_with_both_transactions_and_one_of_them_is_reverted() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    cut(&north).await;
    for (site, name, key) in [(hub, "hub", -1), (&north, "north", -2)] {
        site.run(&format!(
            "UPDATE sale SET code = 'paid' WHERE id = 'n'; INSERT INTO line VALUES ('by {name}', 'n'); INSERT INTO product VALUES ({key})"
        ))
        .await;
    }
    heal(&north).await;
    until(hub, "SELECT count(*) = 2 FROM gundb.site_status WHERE problems ~ 'sale'").await;
    let (_web, browser, cookie) = log_in_at(&firm.at("hub"));
    let page = |path: &str| browser.page(path, &cookie);
    let problems = words(&page("/"));
    has(problems.clone(), "Also reported by north");
    assert_eq!(problems.to_lowercase().matches("overlapped").count(), 2, "a title and its sentence: {problems}");

    let row = page("/row?table=sale&key=n");
    for shown in [words(&row), words(&page("/conflicts"))] {
        ["Inserted line by hub", "Inserted product -1", "Inserted line by north", "Inserted product -2"]
            .into_iter()
            .for_each(|change| has(shown.clone(), change));
    }
    has(words(&row), "Updated by hub");
    has(
        words(&page(&button(&row, "Revert"))),
        "The rest of its transaction stays: Inserted line by hub, Inserted product -1",
    );
    let revert = button(&row, "Revert this transaction");
    assert_eq!(browser.run(&revert, &cookie).status, 200);
    let state = "SELECT concat_ws(' ', (SELECT code FROM sale WHERE id = 'n'), (SELECT string_agg(id, ',') FROM line WHERE id ~ 'by'),
                                  (SELECT string_agg(id::text, ',') FROM product), (SELECT count(*) FROM gundb.conflict))";
    for site in [hub, &north] {
        until_says(site, state, "paid by hub -1 0").await;
    }
    assert_eq!(browser.send("GET", &revert, &[("Cookie", &cookie)], "").status, 409);
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_show_options_scopes_and_the_script_that_fails() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    hub.run(r#"SET ROLE app; SELECT gundb.track_schema(options => '{"product": {"home": "hub"}}'); RESET ROLE"#).await;
    cut(&north).await;
    north.run("UPDATE sale SET total = -5").await;
    hub.run("SET ROLE app; SELECT gundb.migrate('CREATE INDEX by_total ON sale (sqrt(total))'); RESET ROLE").await;
    north.run("SELECT gundb.resume_peer('hub')").await;
    until(hub, "SELECT bool_or(state = 'failed') FROM gundb.schema_status").await;
    until(hub, "SELECT bool_or(name = 'north' AND status = 'CRITICAL' AND problems ~ 'schema') FROM gundb.site_status")
        .await;
    let (_web, browser, cookie) = log_in_at(&firm.at("hub"));
    let page = |path: &str| words(&browser.page(path, &cookie));
    for (path, part) in [
        ("/tables", "Home: only hub may change a row."),
        ("/tables", "north north scope/south"),
        ("/tables", "CREATE INDEX by_total"),
        ("/rows?table=sale", "Scopes by shop. Changes are added up in total."),
        ("/streams?name=scope/north", "line , sale"),
        ("/site?name=north", "Gets Of the scopes, only north"),
        ("/", "Show steps"),
    ] {
        has(page(path), part);
    }
    assert_eq!(page("/").matches("cannot follow the schema").count(), 1, "{}", page("/"));
}

#[tokio::test(flavor = "multi_thread")]
async fn transaction_is_reverted_in_an_order_that_foreign_keys_allow() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let shop = cluster.database("shop").await;
    shop.run(
        "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY, a int REFERENCES a);
         CREATE TABLE z (id int PRIMARY KEY); CREATE TABLE y (id int PRIMARY KEY, z int REFERENCES z);
         INSERT INTO z VALUES (1); INSERT INTO y VALUES (1, 1); SELECT gundb.track_schema()",
    )
    .await;
    shop.run("INSERT INTO a VALUES (1); INSERT INTO b VALUES (1, 1); DELETE FROM y; DELETE FROM z").await;
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    let action = format!("/action?do=revert-transaction&stream=b&id={}", shop.value("SELECT id FROM tracked.b").await);
    assert_eq!(browser.run(&action, &cookie).status, 200);
    assert_eq!(
        shop.value("SELECT concat((TABLE a), (SELECT id FROM b), '|', (SELECT z FROM y), (TABLE z))").await,
        "|11"
    );
}

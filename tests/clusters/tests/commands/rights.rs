//! The scopes that codes and grants give, and the bounds of scopes.

use super::Store;
use super::console::log_in_at;
use super::delivery::{device, tells};
use super::scopes::{Firm, SALES, SCOPES, cut, heal};
use super::world::has;
use crate::scripted::until;
use crate::trust::{dump, restore, until_says};
use tempfile::TempDir;

/// Returns the scopes of which a device has events, after a sync.
fn scopes(device: &Store) -> String {
    device.run(&["sync", "--once"], "");
    let has_events = |scope: &&str| !device.run(&["--json", "read", &format!("scope/{scope}")], "").stdout.is_empty();
    Vec::from_iter(["north", "south", "east", "Perth, WA"].into_iter().filter(has_events)).join(" + ")
}

/// Runs a statement at the hub, and returns all that psql prints.
fn psql(firm: &Firm, statement: &str) -> String {
    let output = firm.server.client("psql").args(["-XAt", "-d", "hub", "-c", statement]).output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

/// Returns the code and the remarks of an invitation.
fn invite(firm: &Firm, arguments: &[&str]) -> (String, String) {
    let address = firm.at("hub").at.replace("postgres@", "");
    let output = firm.at("hub").run(&[&["invite", "--address", &address], arguments].concat(), "");
    (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn newest_word_about_a_sites_scopes_counts() {
    let (firm, directory) = (Firm::new(SCOPES).await, TempDir::new().unwrap());
    let hub = &firm.hub;
    hub.run("INSERT INTO sale VALUES ('e', 'east')").await;
    // A grant after a code, before the site has joined.
    let (code, _) = invite(&firm, &["till", "--scope", "north,south"]);
    hub.run("SELECT gundb.grant_scope('till', 'south', withdraw => true), gundb.grant_scope('till', 'east')").await;
    assert_eq!(scopes(&device(&directory, "first", &code)), "north + east");

    // A code after a grant.
    hub.run("SELECT gundb.grant_peer('gundb_till', '{*, !*/*, */north}', '{*, !*/*, */north}')").await;
    let second = device(&directory, "second", &invite(&firm, &["till", "--replace", "--scope", "south"]).0);
    assert_eq!(scopes(&second), "south");

    // A scope after a grant, whose other rights stay.
    hub.run("SELECT gundb.grant_peer('gundb_till', '{*, !*/*, !notes}', '{*, !*/*, */south}')").await;
    hub.run("SELECT gundb.grant_scope('till', 'east'), gundb.create_stream('notes')").await;
    assert_eq!(scopes(&second), "south + east");
    has(tells(&second, &["append", "notes", "Noted"]).1, "no peer takes stream \"notes\"");

    let (_web, browser, cookie) = log_in_at(&firm.at("hub"));
    has(browser.page("/devices", &cookie), "Change scopes");
    assert_eq!(browser.run("/action?do=scope&name=till&scope=north&way=give", &cookie).status, 200);
    assert_eq!(scopes(&second), "north + south + east");

    assert_eq!(hub.refusal("SELECT gundb.grant_scope('nobody', 'north')").await, "42704");
    for value in ["*", "a/b", ""] {
        assert_eq!(hub.refusal(&format!("SELECT gundb.grant_scope('till', '{value}')")).await, "22023");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn hub_that_is_restored_from_before_a_withdrawal_learns_of_it() {
    let firm = Firm::new(SCOPES).await;
    let district = firm.shop("district", "north,south").await;
    let code = firm.hub.value("SELECT gundb.recovery_code()").await;
    firm.hub.run("SELECT gundb.grant_peer('gundb_district')").await;
    let backup = dump(&firm.server, "hub");
    firm.hub.run("SELECT gundb.grant_scope('district', 'south', withdraw => true)").await;
    until_says(&district, "SELECT message FROM gundb.problem", "No peer sends scope/south").await;
    until(&district, "SELECT gundb.sync_now('hub')").await;
    cut(&district).await;
    district.run("DROP DATABASE hub (FORCE)").await;
    district.run("CREATE DATABASE hub TEMPLATE template0").await;
    restore(&firm.server, "hub", &backup);
    let hub = &firm.server.connect("hub").await;
    hub.run(&format!("SELECT gundb.join('{code}')")).await;
    hub.run("SELECT gundb.take_over()").await;
    hub.run("UPDATE sale SET total = 5").await;
    heal(&district).await;
    until_says(&district, SALES, "n:north:5").await;
    until(&district, "SELECT gundb.sync_now('hub')").await;
    assert_eq!(district.value(SALES).await, "[n:north:5 secret:south:1]");
}

#[tokio::test(flavor = "multi_thread")]
async fn invitation_says_what_it_gives() {
    let (firm, directory) = (Firm::new(SCOPES).await, TempDir::new().unwrap());
    firm.hub.run("INSERT INTO sale VALUES ('p', 'Perth, WA')").await;
    has(invite(&firm, &["all"]).1, "all gets ALL scopes (scope/*)");
    has(psql(&firm, "SELECT gundb.invite('in_sql')"), "WARNING:  in_sql gets ALL scopes");
    let (_, said) = invite(&firm, &["asked", "--pull", "*"]);
    assert!(said.contains("asked gets all scopes") && !said.contains("warning"), "{said}");
    let (_, said) = invite(&firm, &["slip", "--scope", "north,South"]);
    has(said.clone(), "slip gets the scopes \"South\", \"north\"");
    assert!(said.contains("scope \"South\" has no rows") && !said.contains("\"north\" has no rows"), "{said}");
    for (name, list, given) in
        [("whole", "Perth, WA", "Perth, WA"), ("escaped", r"Perth\, WA,north", "north + Perth, WA")]
    {
        assert_eq!(scopes(&device(&directory, name, &invite(&firm, &[name, "--scope", list]).0)), given);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn scope_is_cast_to_the_type_of_its_column() {
    let firm = Firm::new(
        "DROP TABLE line, sale; CREATE TABLE sale (id int PRIMARY KEY, shop uuid);
         INSERT INTO sale VALUES (1, 'abcdef00-0000-4000-8000-000000000001')",
    )
    .await;
    firm.hub
        .run(r#"SELECT gundb.track_schema(options => '{"*": {"scope": "shop"}, "product": {"scope": false}}')"#)
        .await;
    let (_, said) = invite(&firm, &["till", "--scope", "ABCDEF00-0000-4000-8000-000000000001"]);
    assert!(said.contains("\"abcdef00-0000-4000-8000-000000000001\"") && !said.contains("no rows"), "{said}");
    has(invite(&firm, &["other", "--scope", "north"]).1, "scope \"north\"");
    has(psql(&firm, "SELECT gundb.grant_scope('till', 'north')"), "scope \"north\" is not a UUID");
}

#[tokio::test(flavor = "multi_thread")]
async fn scopes_are_counted_before_any_is_made() {
    let firm = Firm::new(r#"SELECT gundb.track_schema(options => '{"sale": {"sum": ["total"]}}')"#).await;
    let hub = &firm.hub;
    let dry_run = SCOPES.replace("strict => true", "dry_run => true");
    cut(&firm.shop("north", "north").await).await;
    hub.run("INSERT INTO sale VALUES ('slip', 'Nort'), ('none', NULL), ('bad', 'a/b')").await;
    has(psql(&firm, &dry_run), "1 row with invalid scopes");
    hub.run("DELETE FROM sale WHERE id = 'bad'").await;
    has(psql(&firm, &dry_run), "no peer gets 4 rows, in scope/, scope/Nort, scope/south");

    hub.run("INSERT INTO sale SELECT n, n FROM generate_series(1, 5000) n").await;
    let said = psql(&firm, &SCOPES.replace("strict => true,", ""));
    has(said.clone(), "group scope gets 5004 scopes, but gundb.scopes_max is 300");
    has(said, "set max_locks_per_transaction to");
    assert_eq!(hub.number("SELECT count(*) FROM gundb.scope").await, 0);

    hub.run("DELETE FROM sale WHERE id = shop").await;
    hub.run("ALTER SYSTEM SET gundb.scopes_max = 4").await;
    hub.run("SELECT pg_reload_conf()").await;
    hub.run(SCOPES).await;
    hub.run("INSERT INTO sale VALUES ('fifth', 'west')").await;
    let problems =
        "SELECT concat('[', string_agg(message, ' '), ']') FROM gundb.problem WHERE code = 'scopes_too_many'";
    until_says(hub, problems, "Group scope has 5 scopes, but gundb.scopes_max is 4").await;
    hub.run("ALTER SYSTEM SET gundb.scopes_max = 100").await;
    hub.run("SELECT pg_reload_conf()").await;
    until_says(hub, problems, "[]").await;

    hub.run(r#"CREATE TABLE "in/out" (id int PRIMARY KEY)"#).await;
    has(psql(&firm, r#"SELECT * FROM gundb.track_schema(options => '{"in/out": {"scope": false}}')"#), "has a slash");
}

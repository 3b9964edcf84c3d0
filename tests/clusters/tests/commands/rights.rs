//! The scopes that codes and grants give, and the bounds of scopes.

use super::Store;
use super::browser::Browser;
use super::console::log_in_at;
use super::delivery::{device, tells};
use super::scopes::{Firm, SALES, SCOPES, cut, heal};
use super::world::has;
use crate::retention::site;
use crate::scripted::until;
use crate::trust::{dump, link, restore, until_says};
use gundb_clusters::Session;
use gundb_clusters::daemon::Daemon;
use gundb_clusters::sites::url;
use std::net::TcpListener;
use tempfile::TempDir;

/// Returns the scopes of which a device has events, after a sync.
fn scopes(device: &Store) -> String {
    device.run(&["sync", "--once"], "");
    let has_events = |scope: &&str| !device.run(&["--json", "read", &format!("scope/{scope}")], "").stdout.is_empty();
    Vec::from_iter(["north", "south", "east", "Perth, WA"].into_iter().filter(has_events)).join(" + ")
}

/// Runs a statement at the hub, and returns all that psql prints.
pub(super) fn psql(firm: &Firm, statement: &str) -> String {
    let output = firm.server.client("psql").args(["-XAt", "-d", "hub", "-c", statement]).output().unwrap();
    String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
}

/// Returns the code and the remarks of an invitation.
fn invite(firm: &Firm, arguments: &[&str]) -> (String, String) {
    let address = firm.at("hub").at.replace("postgres@", "");
    let output = firm.at("hub").run(&[&["invite", "--address", &address], arguments].concat(), "");
    (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

/// Cuts a site off, and restores the hub from a dump and a recovery code.
pub(super) async fn restore_hub(firm: &Firm, other: &Session, code: &str, backup: &str) -> Session {
    cut(other).await;
    other.run("DROP DATABASE hub (FORCE)").await;
    other.run("CREATE DATABASE hub TEMPLATE template0").await;
    restore(&firm.server, "hub", backup);
    let hub = firm.server.connect("hub").await;
    hub.run(&format!("SELECT gundb.join('{code}')")).await;
    hub.run("SELECT gundb.take_over()").await;
    hub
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

    // Neither a second code nor the loss of the last pattern widens a site.
    invite(&firm, &["late", "--push", "*/north", "--pull", "*/north"]);
    hub.run("SELECT gundb.grant_scope('late', 'north', withdraw => true), gundb.grant_scope('late', 'east')").await;
    assert_eq!(scopes(&device(&directory, "late", &invite(&firm, &["late"]).0)), "east");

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
    let hub = restore_hub(&firm, &district, &code, &backup).await;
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
    has(
        psql(&firm, "SELECT gundb.grant_peer('gundb_all', '{*, !*/*}', '{*, !*/*}'), gundb.revoke_peer('gundb_all')"),
        "all now gets ALL",
    );
    let (_, said) = invite(&firm, &["asked", "--pull", "*"]);
    assert!(said.contains("asked gets all scopes") && !said.contains("warning"), "{said}");
    let (_, said) = invite(&firm, &["slip", "--scope", "north,South"]);
    has(said.clone(), "slip gets the scopes \"South\", \"north\"");
    assert!(said.contains("scope \"South\" has no rows") && !said.contains("\"north\" has no rows"), "{said}");
    has(psql(&firm, "SELECT gundb.add_peer('slip', 'file:///media/stick')"), "slip now gets ALL scopes");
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

    invite(&firm, &["early"]);
    has(psql(&firm, &dry_run), "these peers get all scopes: early");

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

#[tokio::test(flavor = "multi_thread")]
async fn site_gets_no_scope_by_the_name_that_it_gives_itself() {
    let firm = Firm::new(SCOPES).await;
    let stranger = site(&firm.server, "stranger").await;
    stranger.run("SELECT gundb.set_site_name('south')").await;
    firm.hub.run("CREATE ROLE stranger LOGIN; SELECT gundb.grant_peer('stranger', '{product}', '{product}')").await;
    stranger.run(&format!("SELECT gundb.add_peer('hub', '{}')", url(firm.server.home(), "stranger", "hub"))).await;
    until(&stranger, "SELECT gundb.sync_now('hub')").await;
    invite(&firm, &["south", "--scope", "east"]);
    firm.hub.run("SELECT gundb.grant_scope('south', 'south')").await;
    assert_eq!(firm.hub.value("SELECT pull FROM gundb.peer_grant WHERE role::text = 'stranger'").await, "{product}");
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_hub_sends_no_withdrawn_scope_to_a_peer_that_it_trusts() {
    let firm = Firm::new(SCOPES).await;
    let depot = site(&firm.server, "depot").await;
    link(&depot, &firm.hub, &firm.server).await;
    let (code, backup) = (firm.hub.value("SELECT gundb.recovery_code()").await, dump(&firm.server, "hub"));
    firm.hub.run("SELECT gundb.grant_scope('depot', 'south', withdraw => true)").await;
    until(&depot, "SELECT count(*) > 0 FROM gundb.event WHERE type = 'RightsChanged' AND data::text ~ '!'").await;
    let hub = restore_hub(&firm, &depot, &code, &backup).await;
    hub.run("UPDATE sale SET total = 5").await;
    heal(&depot).await;
    let updates = "SELECT concat(string_agg(key, ' ')) FROM gundb.event WHERE type = 'Updated'";
    until_says(&depot, updates, "sale/n").await;
    assert_eq!(depot.value(updates).await, "sale/n");
}

#[tokio::test(flavor = "multi_thread")]
async fn application_writes_a_table_only_within_the_scopes_of_its_token() {
    let (firm, directory) = (Firm::new(SCOPES).await, TempDir::new().unwrap());
    let node = device(&directory, "district", &firm.invite("district", "north,south"));
    let token = node.says(&["grant", "add", "till", "--application", "--push", "sale,scope/north"]);
    // No other test uses this host, so the port stays free.
    let address = TcpListener::bind("127.0.91.1:0").unwrap().local_addr().unwrap().to_string();
    let _daemon = Daemon::start(&node.at, &["--http", &address]);
    let (client, bearer) = (Browser { address }, format!("Bearer {}", token.trim()));
    let append =
        |event: &str| client.send("POST", "/v1/streams/sale/events", &[("Authorization", &bearer)], event).body;
    has(append(r#"{"type": "Inserted", "key": "s", "data": {"shop": "south"}}"#), "you may not append to");
    has(append(r#"{"type": "Updated", "key": "secret", "data": {"code": "x"}}"#), "has no row secret in the scopes");
    has(append(r#"{"type": "Inserted", "key": "t", "data": {"total": 2}}"#), r#""duplicate":false"#);
    until_says(&firm.hub, SALES, "[n:north:1 secret:south:1 t:north:2]").await;
}

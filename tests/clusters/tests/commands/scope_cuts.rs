//! Cuts and retention of scopes, whose history is closed after one second.

use super::Store;
use super::console::log_in_at;
use super::scopes::{CONFLICTS, Firm, LINES, SALES, SCOPES, cut, heal};
use super::world::has;
use crate::nodes::free_port;
use crate::scripted::until;
use crate::trust::{dump, until_says};
use gundb_clusters::Session;
use gundb_clusters::daemon::Daemon;
use std::fs::OpenOptions;
use std::io::Write;

const CLOSE: &str = "SET LOCAL ROLE app; SELECT gundb.close_history('line', '1 s')";
const KEEP: &str = "SELECT gundb.set_retention('sale', '1 s', 'hub')";
const HEALTH: &str = "SELECT status || ' ' || message FROM gundb.check_health('retention')";

/// Adds 20 to each sale, in as many events.
async fn sell(site: &Session) {
    site.run("DO $$ BEGIN FOR i IN 1 .. 20 LOOP UPDATE sale SET total = total + 1; COMMIT; END LOOP; END $$").await;
}

async fn is_cut(site: &Session, scope: &str) {
    let row = format!("gundb.retention WHERE stream = 'scope/{scope}'");
    until(site, &format!("SELECT count(*) = 1 FROM {row} AND last_cut < now() - interval '1.2 s'")).await;
}

async fn has_dropped(site: &Session, scope: &str) {
    until(site, &format!(r#"SELECT count(*) = 0 FROM tracked."scope/{scope}" WHERE type = 'Inserted'"#)).await;
}

async fn shows(site: &Session, sales: &str, lines: &str) {
    until_says(site, SALES, sales).await;
    until_says(site, LINES, lines).await;
    assert_eq!(site.number("SELECT sum(differing) FROM gundb.self_check()").await, 0);
    assert_eq!(site.number("SELECT count(*) FROM gundb.verify()").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn shop_that_is_away_holds_up_only_its_own_scope() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north, south) = (&firm.hub, firm.shop("north", "north").await, firm.shop("south", "south").await);
    cut(&south).await;
    south.run("UPDATE sale SET total = total + 100").await;
    assert_eq!(north.refusal(KEEP).await, "55000");
    hub.run(&format!("{CLOSE}; SELECT gundb.set_retention('sale', '1 s')")).await;
    hub.run("INSERT INTO sale VALUES ('w', 'west')").await;
    sell(hub).await;
    is_cut(&north, "north").await;
    north.run(KEEP).await;
    for (site, scope) in [(hub, "north"), (hub, "west"), (&north, "north")] {
        has_dropped(site, scope).await;
    }
    until_says(hub, HEALTH, "Cutting the history of scope/south is held up: site south.").await;
    assert_eq!(hub.number("SELECT count(last_cut) FROM gundb.retention").await, 2);
    until_says(&north, HEALTH, "OK This site drops old events of 1 stream.").await;
    let revert = r#"SELECT gundb.revert('scope/south', ARRAY(SELECT id FROM tracked."scope/south" LIMIT 1))"#;
    assert_eq!(hub.refusal(revert).await, "55000");
    assert_eq!(north.value("SELECT type FROM gundb.view_history('line', 'n')").await, "gundb.Carried");
    let consents =
        "SELECT string_agg(DISTINCT name, ' ') FROM gundb.definition, jsonb_object_keys(data->'consents') name
                     WHERE site IN (SELECT site FROM gundb.own_run)";
    assert_eq!(north.value(consents).await, "scope/* scope/north");
    let (_web, browser, cookie) = log_in_at(&firm.at("hub"));
    has(browser.page("/streams", &cookie), "site south");

    // A carried row moves with its child, and is forgotten with it.
    heal(&south).await;
    is_cut(&south, "south").await;
    hub.run("UPDATE sale SET shop = 'south' WHERE id = 'n'").await;
    shows(&south, "[n:south:21 secret:south:121]", "[n:south secret line:south]").await;
    shows(&north, "[]", "[]").await;
    hub.run("SELECT gundb.forget_all('secret', '{sale}')").await;
    shows(&south, "[n:south:21]", "[n:south]").await;
    shows(hub, "[n:south:21 w:west:20]", "[n:south]").await;
    let stored = dump(&firm.server, "north");
    assert!(!["secret line", "secret code", "sale/secret"].iter().any(|it| stored.contains(it)));
}

#[tokio::test(flavor = "multi_thread")]
async fn member_holds_up_a_scope_that_another_site_would_send_it() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north, kiosk) = (&firm.hub, firm.shop("north", "north").await, firm.server.database("kiosk").await);
    let scope = "'{*, !*/*, */north}'";
    hub.run(&format!("SELECT gundb.grant_peer('gundb_north', {scope}, {scope}, 'any'); {CLOSE}")).await;
    kiosk.run("SELECT gundb.set_site_name('kiosk'), gundb.grant_peer('postgres', accept => 'any')").await;
    north.run(&format!("SELECT gundb.add_peer('kiosk', '{}', push => '{{*, !*/*}}')", firm.at("kiosk").at)).await;
    let site = kiosk.value("SELECT site FROM gundb.own_run").await;
    until(hub, &format!("SELECT count(data->'consents') > 0 FROM gundb.definition WHERE site = '{site}'")).await;

    // The kiosk may get the scope from now on, but its last word is that it has none.
    north.run("SELECT gundb.pause_peer('kiosk')").await;
    until(&north, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
    north.run("SELECT gundb.alter_peer('kiosk', push => '{*}')").await;
    sell(hub).await;
    is_cut(hub, "south").await;
    until_says(hub, HEALTH, "Cutting the history of scope/north is held up: site kiosk.").await;
    assert_eq!(hub.number("SELECT count(last_cut) FROM gundb.retention").await, 1);
    north.run("SELECT gundb.alter_peer('kiosk', push => '{*, !*/*}')").await;
    is_cut(hub, "north").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn edge_node_names_the_devices_to_which_it_sends_a_scope() {
    let firm = Firm::new(SCOPES).await;
    let (directory, address) = (tempfile::TempDir::new().unwrap(), format!("127.0.0.1:{}", free_port()));
    let store = |name| Store { at: directory.path().join(name).display().to_string() };
    let (depot, hub) = (store("depot"), firm.at("hub"));
    let line = hub.at.replace("postgres@", "");
    depot.says(&["join", hub.says(&["invite", "depot", "--accept", "any", "--address", &line]).trim()]);
    let mut configuration = OpenOptions::new().append(true).open(format!("{}/gundb.toml", depot.at)).unwrap();
    writeln!(configuration, "[listen]\naddress = '{address}'").unwrap();
    let _daemon = Daemon::start(&depot.at, &[]);
    for scope in ["north", "south"] {
        let code = depot.says(&["invite", scope, "--scope", scope, "--address", &format!("grpc://{address}")]);
        store(scope).says(&["join", code.trim()]);
        store(scope).says(&["sync", "--once"]);
    }
    firm.hub.run(CLOSE).await;
    let receivers = "SELECT string_agg(DISTINCT c.key || ' ' || (a.data->>'name'), ', ')
                       FROM gundb.definition d, jsonb_each(d.data->'consents') c, gundb.definition a
                      WHERE a.type = 'SiteNamed' AND c.value->'sent_to' ? a.site::text";
    until(&firm.hub, &format!("SELECT ({receivers}) IS NOT NULL")).await;
    assert_eq!(firm.hub.value(receivers).await, "scope/north north, scope/south south");
}

#[tokio::test(flavor = "multi_thread")]
async fn further_scope_and_new_sites_begin_at_a_cut() {
    let firm = Firm::new(SCOPES).await;
    let (hub, both) = (&firm.hub, firm.shop("district", "north,south,west").await);
    hub.run(CLOSE).await;
    // A site that has dropped a scope holds up none of its cuts, although it has written there.
    both.run("UPDATE sale SET total = 0").await;
    until(&both, "SELECT gundb.sync_now('hub')").await;
    both.run("SELECT gundb.alter_peer('hub', pull => '{*, !*/south, !*/west}'), gundb.drop_stream('scope/south')")
        .await;
    both.run(KEEP).await;
    until(&both, "SELECT gundb.sync_now('hub')").await;
    hub.run("INSERT INTO sale VALUES ('w', 'west'); INSERT INTO line VALUES ('w', 'w')").await;
    sell(hub).await;
    is_cut(hub, "south").await;
    is_cut(hub, "west").await;
    both.run("SELECT gundb.alter_peer('hub', pull => '{*, !*/south}')").await;
    shows(&both, "[n:north:20 w:west:20]", "[n:north w:west]").await;
    assert_eq!(both.number(r#"SELECT count(*) FROM tracked."scope/west" WHERE type = 'Inserted'"#).await, 0);

    // The hub drops one scope's old events, so new sites must do without them.
    hub.run("SELECT gundb.set_retention('scope/west', '1 s')").await;
    has_dropped(hub, "west").await;
    hub.run("CREATE DATABASE west TEMPLATE template0").await;
    let join = ["join", &firm.invite("west", "west"), "--owner", "app", "--follow", "--keep", "scope/*=1s"];
    has(firm.at("west").says(&join), "3 of 3");
    shows(&firm.server.connect("west").await, "[w:west:20]", "[w:west]").await;
    let directory = tempfile::TempDir::new().unwrap();
    let till = Store { at: directory.path().join("till").display().to_string() };
    till.says(&["join", &firm.invite("till", "south"), "--keep", "scope/*=1s"]);
    till.says(&["sync", "--once"]);
    let events = till.says(&["read", "scope/south"]);
    assert!(events.contains("gundb.Carried") && !events.contains("Inserted"), "{events}");
    has(till.says(&["stream", "retention"]), "scope/south");
}

#[tokio::test(flavor = "multi_thread")]
async fn scope_behind_a_gap_arrives_once_that_is_accepted() {
    let firm = Firm::new(SCOPES).await;
    let (hub, shop) = (&firm.hub, firm.shop("district", "north,west").await);
    shop.run("SELECT gundb.alter_peer('hub', pull => '{*, !*/west}')").await;
    until(&shop, "SELECT gundb.sync_now('hub')").await;
    hub.run("INSERT INTO sale VALUES ('w', 'west')").await;
    sell(hub).await;
    hub.run(&format!("{CLOSE}; SELECT gundb.set_retention('scope/*', '1 s')")).await;
    has_dropped(hub, "west").await;
    shop.run("SELECT gundb.alter_peer('hub', pull => '{*}')").await;
    until_says(&shop, HEALTH, "CRITICAL This site lacks events of stream scope/west").await;
    shop.run("SELECT gundb.accept_gap('sale')").await;
    shows(&shop, "[n:north:21 w:west:20]", "[n:north]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cut_carries_pending_rows_and_those_of_a_table_that_the_hub_lacks() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    north.run("INSERT INTO sale VALUES ('secret', 'north'), ('twin', 'north')").await;
    north.run("UPDATE sale SET code = 'secret code' WHERE id = 'twin'").await;
    until_says(hub, CONFLICTS, "clash scope/north twin").await;
    hub.run("SELECT gundb.untrack_table('line'), gundb.close_history('sale', '1 s')").await;
    sell(&north).await;
    until_says(hub, HEALTH, "history of scope/* is held up: this site does not track table \"line\".").await;
    assert_eq!(hub.number("SELECT count(last_cut) FROM gundb.retention").await, 0);
    hub.run("DROP TABLE line; SELECT gundb.drop_stream('line')").await;
    is_cut(&north, "north").await;
    shows(&north, "[n:north:21 secret:north:20 twin:north:20]", "[n:north]").await;
    until_says(hub, CONFLICTS, "clash scope/north twin").await;
    hub.run("DELETE FROM sale WHERE shop = 'south'").await;
    until_says(hub, SALES, "[n:north:21 secret:north:20 twin:north:20]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn table_that_joins_its_group_later_is_cut_with_it() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    hub.run(&format!("{CLOSE}; SELECT gundb.set_retention('sale', '1 s')")).await;
    sell(hub).await;
    has_dropped(hub, "north").await;
    hub.run(
        "SET LOCAL ROLE app; CREATE TABLE visit (id text PRIMARY KEY, shop text);
         INSERT INTO visit VALUES ('n', 'north'); SELECT gundb.track_schema(strict => true)",
    )
    .await;
    sell(hub).await;
    has_dropped(hub, "north").await;
    assert_eq!(hub.value("SELECT shop FROM gundb.view_at(NULL::visit, clock => gundb.site_clock())").await, "north");
    shows(hub, "[n:north:41 secret:south:41]", "[n:north secret line:south]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn scope_stays_until_a_peer_has_its_orders_to_forget() {
    let firm = Firm::new(SCOPES).await;
    let north = firm.shop("north", "north").await;
    cut(&north).await;
    north.run("SELECT gundb.forget('line', 'n')").await;
    assert_eq!(north.refusal("SELECT gundb.drop_stream('scope/north')").await, "55000");
    heal(&north).await;
    north.run("SELECT gundb.drop_stream('scope/north')").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn own_retention_of_a_scope_outlasts_the_first_answer_of_its_groups_keeper() {
    let firm = Firm::new(SCOPES).await;
    let (hub, archive) = (&firm.hub, firm.server.database("archive").await);
    archive.run("SELECT gundb.grant_peer('postgres', accept => 'any')").await;
    hub.run(CLOSE).await;
    hub.run(&format!(
        "SELECT gundb.add_peer('archive', '{}');
         SELECT gundb.set_retention('sale', '1 day', 'archive'); SELECT gundb.set_retention('scope/north', '9 days')",
        firm.at("archive").at
    ))
    .await;
    until(hub, "SELECT count(data->'keeper'->>'site') > 0 FROM gundb.definition").await;
    assert_eq!(hub.value("SELECT keep = '9 days' FROM gundb.retention WHERE stream = 'scope/north'").await, "t");
}

#[tokio::test(flavor = "multi_thread")]
async fn scope_that_a_device_begins_is_a_history_and_is_cut() {
    let firm = Firm::new(SCOPES).await;
    let (hub, directory) = (&firm.hub, tempfile::TempDir::new().unwrap());
    let till = Store { at: directory.path().join("till").display().to_string() };
    till.says(&["join", &firm.invite("till", "west")]);
    till.says(&["stream", "create", "scope/west"]);
    // The last event of a lane is never dropped.
    for (kind, data) in [("Inserted", r#"{"total": 1}"#), ("Updated", r#"{"code": "w"}"#)] {
        till.says(&["append", "scope/west", kind, "--key", "sale/w", "--data", data]);
    }
    till.says(&["sync", "--once"]);
    until_says(hub, SALES, "w:west:1").await;
    // Without this, a site of 0.4.0 would drop its events as those of a plain stream.
    until(hub, "SELECT count(*) = 1 FROM gundb.definition WHERE key = 'scope/west' AND type = 'TableTracked'").await;
    sell(hub).await;
    hub.run(&format!("SELECT gundb.retire_site('till'); {CLOSE}; SELECT gundb.set_retention('sale', '1 s')")).await;
    has_dropped(hub, "west").await;
    shows(hub, "[n:north:21 secret:south:21 w:west:21]", "[n:north secret line:south]").await;
}

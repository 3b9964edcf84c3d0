//! A hub with two shops, each of which has joined with its own scope.

use super::Store;
use super::browser::button;
use super::console::log_in_at;
use super::world::has;
use crate::retention::{SETTINGS, dial, site};
use crate::scripted::{eventually, until};
use crate::trust::{dump, link, until_says};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session};

const SCHEMA: &str = "
    SELECT gundb.set_site_name('hub');
    CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app; SELECT gundb.grant_admin('app');
    SET ROLE app;
    CREATE TABLE product (id serial PRIMARY KEY);
    CREATE TABLE sale (id text PRIMARY KEY, shop text, code text UNIQUE, total int NOT NULL DEFAULT 0);
    CREATE TABLE line (id text PRIMARY KEY, sale text REFERENCES sale ON DELETE CASCADE);
    INSERT INTO sale VALUES ('n', 'north', NULL, 1), ('secret', 'south', 'secret code', 1);
    INSERT INTO line VALUES ('n', 'n'), ('secret line', 'secret');
    RESET ROLE";
pub(super) const SCOPES: &str = r#"SELECT gundb.track_schema(strict => true,
    options => '{"*": {"scope": "shop"}, "product": {"scope": false}, "sale": {"sum": ["total"]}}')"#;
pub(super) const SALES: &str =
    "SELECT concat('[', string_agg(concat_ws(':', id, shop, total), ' ' ORDER BY id), ']') FROM sale";
pub(super) const LINES: &str =
    "SELECT concat('[', string_agg(concat_ws(':', id, gundb_scope), ' ' ORDER BY id), ']') FROM line";
pub(super) const CONFLICTS: &str = "SELECT concat_ws(' ', kind, stream, key) FROM gundb.conflict";
const PROBLEMS: &str = "SELECT message FROM gundb.check_health('tables')";

pub(super) struct Firm {
    pub(super) server: Cluster,
    pub(super) hub: Session,
}

impl Firm {
    pub(super) async fn new(tracking: &str) -> Firm {
        let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
        let hub = server.database("hub").await;
        hub.run(SCHEMA).await;
        hub.run(&format!("SET LOCAL ROLE app; {tracking}")).await;
        Firm { server, hub }
    }

    pub(super) fn at(&self, name: &str) -> Store {
        Store { at: url(self.server.home(), "postgres", name) }
    }

    pub(super) fn invite(&self, name: &str, scopes: &str) -> String {
        let address = self.at("hub").at.replace("postgres@", "");
        self.at("hub").says(&["invite", name, "--schema", "--scope", scopes, "--address", &address]).trim().to_owned()
    }

    pub(super) async fn shop(&self, name: &str, scopes: &str) -> Session {
        self.hub.run(&format!("CREATE DATABASE {name} TEMPLATE template0")).await;
        has(self.at(name).says(&["join", &self.invite(name, scopes), "--owner", "app", "--follow"]), "3 of 3");
        let shop = self.server.connect(name).await;
        until(&shop, "SELECT gundb.sync_now('hub')").await;
        shop
    }
}

pub(super) async fn cut(shop: &Session) {
    shop.run("SELECT gundb.pause_peer('hub')").await;
    until(shop, "SELECT bool_or(state = 'paused') FROM gundb.peer_status").await;
}

pub(super) async fn heal(shop: &Session) {
    shop.run("SELECT gundb.resume_peer('hub')").await;
    until(shop, "SELECT gundb.sync_now('hub')").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn shop_gets_and_writes_only_its_rows() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north, east) = (&firm.hub, firm.shop("north", "north").await, firm.shop("east", "east").await);
    until_says(&north, SALES, "[n:north:1]").await;
    assert_eq!(north.refusal("INSERT INTO sale VALUES ('x', 'south')").await, "42501");
    assert_eq!(north.refusal("UPDATE sale SET shop = NULL").await, "42501");
    // The first event of a scope may be a shop's.
    east.run("SET LOCAL ROLE app; INSERT INTO sale VALUES ('e', 'east'); INSERT INTO line VALUES ('e', 'e')").await;
    until_says(hub, LINES, "[e:east n:north secret line:south]").await;
    hub.run("SET LOCAL ROLE app; UPDATE sale SET total = total + 1").await;
    until_says(&north, SALES, "[n:north:2]").await;
    assert_eq!(
        hub.value("SELECT sent_to::text || taken_from::text FROM gundb.scope WHERE stream = 'scope/east'").await,
        "{east}{east}"
    );

    // The hub moves a row while its shop edits it and gives it a child.
    cut(&north).await;
    north.run("UPDATE sale SET code = 'edited'; INSERT INTO line VALUES ('late', 'n')").await;
    hub.run("UPDATE sale SET shop = 'east' WHERE id = 'n'").await;
    heal(&north).await;
    until_says(&east, SALES, "[e:east:1 n:east:2]").await;
    for site in [hub, &north] {
        until_says(site, CONFLICTS, "deleted scope/north n").await;
        until_says(site, CONFLICTS, "orphan line late").await;
    }
    hub.run("UPDATE line SET sale = sale WHERE id = 'late'").await;
    until_says(&east, LINES, "[e:east late:east n:east]").await;
    until_says(&north, LINES, "[]").await;

    // Between scopes the row that is there stays, although the other is older.
    cut(&north).await;
    north.run("INSERT INTO sale VALUES ('e', 'north', NULL), ('twin', 'north', 'one')").await;
    hub.run("UPDATE sale SET code = 'one' WHERE id = 'secret'").await;
    heal(&north).await;
    until(&north, "SELECT code IS NULL FROM sale WHERE id = 'twin'").await;
    until_says(hub, "SELECT reason FROM gundb.pending", "a row of another scope has its key").await;
    north.run("INSERT INTO line VALUES ('stays', 'e')").await;
    until_says(hub, LINES, "stays:north").await;
    assert_eq!(hub.value("UPDATE line SET sale = sale WHERE id = 'stays' RETURNING gundb_scope").await, "north");
    north.run("TRUNCATE sale CASCADE").await;
    until(hub, "SELECT count(*) = 0 FROM gundb.pending").await;
    until_says(hub, SALES, "[e:east:1 n:east:2 secret:south:2]").await;

    // An order of a shop does not reach the scope to which the row has gone.
    let order = north.value("SELECT id FROM gundb.forget('sale', 'n')").await;
    until_says(hub, "SELECT reason FROM gundb.forgotten", "the order needs approval").await;
    hub.run(&format!("SELECT gundb.approve_forgetting('{order}')")).await;
    until_says(hub, "SELECT reason FROM gundb.forgotten", "in scope/east; give the order at this site too").await;
    hub.run("SELECT gundb.forget_all('n', '{sale}'), gundb.forget_all('secret')").await;
    until_says(&east, LINES, "[e:east]").await;
    for site in [hub, &north, &east] {
        assert_eq!(site.number("SELECT sum(differing) FROM gundb.self_check()").await, 0);
    }
    until(&north, "SELECT gundb.sync_now('hub')").await;
    let stored = dump(&firm.server, "north");
    assert!(
        !["secret line", "secret code", "sale/secret", "tracked.\"scope/south"].iter().any(|it| stored.contains(it))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn move_arrives_whole_and_a_withdrawn_scope_can_be_dropped() {
    let firm = Firm::new(SCOPES).await;
    let (hub, both) = (&firm.hub, firm.shop("district", "north,south").await);
    until_says(&both, LINES, "[n:north secret line:south]").await;
    hub.run("UPDATE sale SET shop = CASE shop WHEN 'north' THEN 'south' ELSE 'north' END").await;
    until(&both, &format!("SELECT ({LINES}) <> '[n:north secret line:south]'")).await;
    assert_eq!(both.value(LINES).await, "[n:south secret line:north]");
    assert_eq!(both.number("SELECT count(DISTINCT xmin::text) FROM gundb.table_late").await, 0);

    cut(&both).await;
    both.run("UPDATE sale SET total = 5").await;
    both.run("SELECT gundb.alter_peer('hub', push => '{*, !*/south}', pull => '{*, !*/south}')").await;
    heal(&both).await;
    until_says(hub, SALES, "[n:south:1 secret:north:5]").await;
    until_says(&both, PROBLEMS, "Scope scope/south has 1 change that no peer takes").await;
    until_says(&both, PROBLEMS, "No peer sends scope/south").await;
    assert_eq!(both.refusal("SELECT gundb.drop_stream('scope/south')").await, "55000");
    both.run(
        r#"SELECT gundb.revert('scope/south', ARRAY(SELECT id FROM tracked."scope/south" WHERE type = 'Updated'))"#,
    )
    .await;
    both.run("SELECT gundb.drop_stream('scope/south')").await;
    assert_eq!(both.value(LINES).await, "[secret line:north]");
    until_says(&both, PROBLEMS, "No tracked table has a problem").await;

    both.run("SELECT gundb.alter_peer('hub', pull => '{*}'), gundb.create_stream('scope/south')").await;
    until_says(&both, SALES, "[n:south:1 secret:north:5]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn row_that_has_moved_out_of_a_withdrawn_scope_shows_once_that_is_dropped() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let both = firm.shop("district", "north,south").await;
    hub.run("SELECT gundb.grant_scope('district', 'south', withdraw => true)").await;
    until_says(&both, PROBLEMS, "No peer sends scope/south").await;
    hub.run("UPDATE sale SET shop = 'north', total = 2 WHERE id = 'secret'").await;
    until(&both, "SELECT count(*) > 0 FROM gundb.pending").await;
    assert_eq!(both.value(SALES).await, "[n:north:1 secret:south:1]");
    both.run("SELECT gundb.drop_stream('scope/south')").await;
    until_says(&both, SALES, "[n:north:1 secret:north:2]").await;
    until_says(&both, LINES, "[n:north secret line:north]").await;
    until(&both, "SELECT count(*) = 0 FROM gundb.pending").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn withdrawn_scope_can_be_dropped_after_a_recall() {
    let firm = Firm::new(SCOPES).await;
    let (hub, both) = (&firm.hub, firm.shop("district", "north,south").await);
    until_says(&both, LINES, "secret line").await;
    hub.run("SELECT gundb.grant_scope('district', 'south', withdraw => true)").await;
    until_says(&both, PROBLEMS, "No peer sends scope/south").await;
    hub.run("SELECT FROM gundb.forget_all('secret', '{sale}')").await;
    eventually(async || {
        for site in [hub, &both] {
            site.run("SELECT gundb.acknowledge()").await;
            both.run("SELECT gundb.sync_now('hub')").await;
        }
        Some(both.value(LINES).await).filter(|lines| lines.contains("secret"))
    })
    .await;
    both.run("SELECT gundb.drop_stream('scope/south')").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn district_keeps_a_withdrawn_scope_while_the_hub_lacks_changes_of_its_shop() {
    let firm = Firm::new(SCOPES).await;
    let (hub, district) = (&firm.hub, firm.shop("district", "north,south").await);
    let grant = async |scopes: &str| {
        let streams = format!("'{{*, !*/*, {scopes}}}'");
        hub.run(&format!("SELECT gundb.grant_peer('gundb_district', {streams}, {streams}, 'any')")).await;
    };
    grant("*/north, */south").await;
    let directory = tempfile::TempDir::new().unwrap();
    let (till, at) = (Store { at: directory.path().join("till").display().to_string() }, firm.at("district"));
    let code = at.says(&["invite", "till", "--scope", "south", "--address", &at.at.replace("postgres@", "")]);
    till.says(&["join", code.trim()]);
    let sell = |key| {
        till.says(&["append", "scope/south", "Inserted", "--key", key, "--data", "{}"]);
        till.says(&["sync", "--once"]);
    };
    sell("sale/early");
    until_says(hub, SALES, "early:south").await;
    grant("*/north").await;
    until_says(&district, PROBLEMS, "No peer toward the hub sends scope/south").await;
    sell("sale/late");
    until_says(&district, PROBLEMS, "Scope scope/south has 1 change that no peer toward the hub takes").await;
    assert_eq!(district.refusal("SELECT gundb.drop_stream('scope/south')").await, "55000");

    grant("*/north, */south").await;
    until_says(hub, SALES, "late:south").await;
    until(&district, "SELECT gundb.sync_now('hub')").await;
    grant("*/north").await;
    until_says(&district, PROBLEMS, "No peer toward the hub sends scope/south").await;
    district.run("SELECT gundb.drop_stream('scope/south')").await;
    assert_eq!(district.value(SALES).await, "[n:north:1]");
}

#[tokio::test(flavor = "multi_thread")]
async fn two_shops_without_a_link_to_the_hub_do_not_rely_on_each_other() {
    let firm = Firm::new(SCOPES).await;
    let (hub, district) = (&firm.hub, firm.shop("district", "north").await);
    let (one, two) = (firm.shop("one", "north").await, firm.shop("two", "north").await);
    let drop = "SELECT gundb.drop_stream('scope/north')";
    two.run("SELECT gundb.drop_peer('hub'), gundb.grant_peer('postgres', accept => 'any')").await;
    one.run("SELECT gundb.drop_peer('hub')").await;
    one.run(&dial(&firm.server, "two")).await;
    one.run("UPDATE sale SET total = 5").await;
    until(&one, "SELECT gundb.sync_now('two')").await;
    one.run(drop).await;
    assert_eq!(two.refusal(drop).await, "55000");

    let north = "'{*, !*/*, */north}'";
    hub.run(&format!("SELECT gundb.grant_peer('gundb_district', {north}, {north}, 'any')")).await;
    district.run("SELECT gundb.grant_peer('postgres', accept => 'any')").await;
    two.run(&dial(&firm.server, "district")).await;
    until_says(hub, SALES, "[n:north:5 ").await;
    assert_eq!(two.refusal(drop).await, "55000");
    hub.run("SELECT gundb.acknowledge()").await;
    until(&district, "SELECT gundb.sync_now('hub')").await;
    until(&two, "SELECT gundb.sync_now('district')").await;
    two.run(drop).await;
    assert_eq!(two.value(SALES).await, "[]");
}

#[tokio::test(flavor = "multi_thread")]
async fn relay_without_the_tables_keeps_a_scope_until_the_hub_has_it() {
    let firm = Firm::new(SCOPES).await;
    let (hub, shop, relay) = (&firm.hub, firm.shop("north", "north").await, site(&firm.server, "relay").await);
    let drop = "SELECT gundb.drop_stream('scope/north')";
    link(&relay, hub, &firm.server).await;
    cut(&relay).await;
    shop.run("SELECT gundb.drop_peer('hub')").await;
    shop.run(&dial(&firm.server, "relay")).await;
    shop.run("UPDATE sale SET total = 5").await;
    until(&shop, "SELECT gundb.sync_now('relay')").await;
    shop.run(drop).await;
    assert_eq!(relay.refusal(drop).await, "55000");
    heal(&relay).await;
    relay.run(drop).await;
    assert_eq!(hub.value(SALES).await, "[n:north:5 secret:south:1]");
    hub.run(drop).await;
    assert_eq!(firm.server.log_count(r#"WARNING:  this may be the last copy of "scope/north""#), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn reverted_changes_do_not_keep_a_scope_and_untracked_ones_do() {
    let firm = Firm::new(SCOPES).await;
    let shop = firm.shop("district", "north,south").await;
    let revert = async |scope: &str, test: &str| {
        shop.run(&format!(r#"SELECT gundb.revert(e) FROM tracked."scope/{scope}" e WHERE {test}"#)).await;
    };
    // The hub takes the shop's revert, but never the change of the shop's till.
    let directory = tempfile::TempDir::new().unwrap();
    let (till, at) = (Store { at: directory.path().join("till").display().to_string() }, firm.at("district"));
    let code = at.says(&["invite", "till", "--scope", "south", "--address", &at.at.replace("postgres@", "")]);
    till.says(&["join", code.trim()]);
    till.says(&["append", "scope/south", "Inserted", "--key", "sale/till", "--data", "{}"]);
    till.says(&["sync", "--once"]);
    assert_eq!(shop.refusal("SELECT gundb.drop_stream('scope/south')").await, "55000");
    revert("south", "key = 'sale/till'").await;
    until(&shop, "SELECT gundb.sync_now('hub')").await;
    shop.run("SELECT gundb.drop_stream('scope/south')").await;

    cut(&shop).await;
    shop.run("UPDATE sale SET total = 5").await;
    shop.run("SELECT gundb.untrack_table('line'), gundb.untrack_table('sale')").await;
    assert_eq!(shop.refusal("SELECT gundb.drop_stream('scope/north')").await, "55000");
    revert("north", "type = 'Updated'").await;
    shop.run("SELECT gundb.drop_stream('scope/north')").await;
    assert_eq!(firm.server.log_count("WARNING:  dropping 1 revert that no other site is known to have"), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn device_that_names_the_keys_of_another_scope_changes_nothing_there() {
    let firm = Firm::new(SCOPES).await;
    let directory = tempfile::TempDir::new().unwrap();
    let till = Store { at: directory.path().join("till").display().to_string() };
    till.says(&["join", &firm.invite("till", "north")]);
    till.says(&["sync", "--once"]);
    for (kind, key, data) in [
        ("Updated", "sale/secret", r#"{"code": "taken"}"#),
        ("Deleted", "sale/secret", "{}"),
        ("Inserted", "product/1", "{}"),
        ("Updated", "sale/n", r#"{"shop": "south"}"#),
        ("Inserted", "sale/t", r#"{"shop": "south"}"#),
    ] {
        till.says(&["append", "scope/north", kind, "--key", key, "--data", data]);
    }
    till.says(&["sync", "--once"]);
    until_says(&firm.hub, SALES, "[n:north:1 secret:south:1 t:north:0]").await;
    assert_eq!(
        firm.hub.value("SELECT concat(max(code), (SELECT count(*) FROM product)) FROM sale").await,
        "secret code0"
    );
    assert_eq!(firm.hub.number("SELECT sum(differing) FROM gundb.self_check()").await, 0);
    until_says(&firm.hub, "SELECT message FROM gundb.health", "its key is not TABLE/KEY").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn console_settles_a_conflict_within_a_scope() {
    let firm = Firm::new(SCOPES).await;
    let north = firm.shop("north", "north").await;
    cut(&north).await;
    north.run("UPDATE sale SET code = 'shop'").await;
    firm.hub.run("UPDATE sale SET code = 'office' WHERE id = 'n'").await;
    heal(&north).await;
    until_says(&firm.hub, CONFLICTS, "lww scope/north n").await;
    let (_web, browser, cookie) = log_in_at(&firm.at("hub"));
    let keep = button(&browser.page("/row?table=sale&key=n", &cookie), "Keep this");
    assert_eq!(browser.run(&keep, &cookie).status, 200);
    until(&north, "SELECT count(*) = 0 FROM gundb.conflict").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn transaction_runs_again_if_its_scope_gets_a_trigger_meanwhile() {
    let firm = Firm::new(SCOPES).await;
    let (hub, other) = (&firm.hub, firm.server.connect("hub").await);
    let sell = "UPDATE sale SET total = total + 1 WHERE id = 'n'";
    hub.run(&format!("BEGIN; {sell}")).await;
    let audit = r#"CREATE SEQUENCE audits;
        CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
            AS $$ BEGIN PERFORM nextval('public.audits'); RETURN NULL; END $$;
        CREATE TRIGGER audit AFTER INSERT ON tracked."scope/north" FOR EACH ROW EXECUTE FUNCTION audit()"#;
    other.run(audit).await;
    assert_eq!(hub.refusal("COMMIT").await, "40001");
    hub.run(sell).await;
    assert_eq!(hub.number("SELECT currval('audits')").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn child_without_a_foreign_key_that_stays_behind_is_listed() {
    let firm = Firm::new(&format!("{SCOPES}; ALTER TABLE line DROP CONSTRAINT line_sale_fkey")).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    cut(&north).await;
    north.run("INSERT INTO line VALUES ('late', 'n')").await;
    hub.run("UPDATE sale SET shop = 'east' WHERE id = 'n'; INSERT INTO line VALUES ('alone', 'none')").await;
    heal(&north).await;
    until_says(hub, PROBLEMS, "has 2 rows whose parent is in another scope").await;
    assert_eq!(hub.rows(&format!("{CONFLICTS} ORDER BY 1")).await, [["orphan line alone"], ["orphan line late"]]);
    hub.run("UPDATE line SET sale = NULL WHERE id = 'alone'").await;
    hub.run("UPDATE line SET sale = sale WHERE id = 'late'").await;
    until_says(hub, PROBLEMS, "No tracked table has a problem").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn order_that_waits_for_its_scopes_table_keeps_the_trust_of_its_link() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    let order = north.value("SELECT id FROM gundb.forget('line', 'n')").await;
    until(hub, "SELECT bool_or(state = 'stopped') IS TRUE FROM gundb.forgotten WHERE site = 'hub'").await;
    hub.run(&format!("SELECT gundb.approve_forgetting('{order}')")).await;
    let second = firm.shop("second", "north").await;
    until(&second, "SELECT count(*) = 1 FROM gundb.forgotten WHERE site = 'second'").await;
    assert_ne!(second.value("SELECT state FROM gundb.forgotten WHERE site = 'second'").await, "stopped");
}

#[tokio::test(flavor = "multi_thread")]
async fn cascade_does_not_reach_the_children_of_a_pending_row_with_the_same_key() {
    let cascade = "ALTER TABLE line DROP CONSTRAINT line_sale_fkey,
                       ADD FOREIGN KEY (sale) REFERENCES sale ON UPDATE CASCADE ON DELETE CASCADE";
    let firm = Firm::new(&format!("{cascade}; {SCOPES}")).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    north.run("INSERT INTO sale VALUES ('secret', 'north'); INSERT INTO line VALUES ('own', 'secret')").await;
    until_says(hub, LINES, "own:north").await;
    for change in ["DELETE FROM sale", "UPDATE sale SET id = 'other'"] {
        assert_eq!(hub.refusal(&format!("SET LOCAL ROLE app; {change} WHERE id = 'secret'")).await, "23503");
    }
    hub.run("UPDATE sale SET total = 2; DELETE FROM sale WHERE id = 'n'").await;
    north.run("UPDATE sale SET id = 'other' WHERE id = 'secret'").await;
    until_says(hub, SALES, "[other:north:0 secret:south:2]").await;
    hub.run("DELETE FROM sale WHERE id = 'secret'").await;
    assert_eq!(hub.value(LINES).await, "[own:north]");
}

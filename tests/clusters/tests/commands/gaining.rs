//! Shared tables gain scopes while their sites go on writing.

use super::Store;
use super::scopes::{CONFLICTS, Firm, LINES, SALES, SCOPES, cut, heal};
use super::world::has;
use crate::scripted::until;
use crate::trust::{dump, restore, until_says};
use gundb_clusters::Session;
use gundb_clusters::daemon::output;

pub(super) const SHARE: &str = r#"SELECT gundb.track_schema(options => '{"sale": {"sum": ["total"]}}')"#;
const HEALTH: &str = "SELECT message FROM gundb.health";

async fn conflicts(site: &Session) -> String {
    site.value(&format!("SELECT concat(string_agg(c, ', ' ORDER BY c)) FROM ({CONFLICTS}) c (c)")).await
}

/// Runs the statement that the check `tables` proposes.
async fn follow_advice(site: &Session, problem: &str) {
    until_says(site, HEALTH, problem).await;
    site.run(&site.value("SELECT substring(what_to_do, 'SELECT [^;]*') FROM gundb.check_health('tables')").await).await;
    until_says(site, HEALTH, "No tracked table has a problem").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn shop_that_sells_cut_off_loses_no_write() {
    let firm = Firm::new(SHARE).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    cut(&north).await;
    north.run("INSERT INTO sale VALUES ('late', 'north', NULL, 5); INSERT INTO line VALUES ('late', 'late')").await;
    north.run("UPDATE sale SET total = total + 10; INSERT INTO line VALUES ('more', 'secret')").await;
    for code in ["first", "second"] {
        north.run(&format!("UPDATE sale SET code = '{code}' WHERE id = 'n'")).await;
    }
    hub.run("UPDATE sale SET total = total + 100").await;
    hub.run(&format!("SET LOCAL ROLE app; {SCOPES}")).await;
    hub.run("UPDATE sale SET total = total + 1000").await;
    heal(&north).await;
    until_says(hub, SALES, "[late:north:15 n:north:1111 secret:south:1111]").await;
    until_says(hub, LINES, "[late:north more:south n:north secret line:south]").await;
    until_says(&north, SALES, "[late:north:15 n:north:1111]").await;
    assert_eq!(north.value(LINES).await, "[late:north n:north]");

    follow_advice(&north, "still has the past of all scopes in line, sale").await;
    follow_advice(hub, "Peer north may still write all scopes").await;
    north.run("UPDATE sale SET total = 0 WHERE code = 'second'").await;
    // Its dump is older than the scopes.
    let address = firm.at("hub").at.replace("postgres@", "");
    let code = firm.at("hub").says(&["invite", "second", "--scope", "north", "--address", &address]);
    hub.run("CREATE DATABASE second TEMPLATE template0").await;
    has(firm.at("second").says(&["join", code.trim(), "--owner", "app", "--follow"]), "3 of 3");
    let second = firm.server.connect("second").await;
    for (name, site) in [("north", &north), ("second", &second)] {
        until_says(site, SALES, "[late:north:15 n:north:0]").await;
        until(site, "SELECT gundb.sync_now('hub')").await;
        let stored = dump(&firm.server, name);
        assert!(!["secret line", "secret code", "sale/secret"].iter().any(|it| stored.contains(it)), "{name}");
    }
    for site in [hub, &north, &second] {
        assert_eq!(site.number("SELECT sum(differing) FROM gundb.self_check()").await, 0);
        assert_eq!(conflicts(site).await, "");
        let problems = "SELECT concat('[', string_agg(message, ' '), ']') FROM gundb.health
                         WHERE status <> 'OK' AND \"check\" NOT IN ('durability', 'disk')";
        until_says(site, problems, "[]").await;
        until(site, "SELECT sum(to_send + to_receive) = 0 FROM gundb.peer_status").await;
    }

    // An order does not wait for a shop that has dropped the old stream.
    hub.run("SELECT gundb.approve_forgetting(id) FROM gundb.forget('line', 'secret line')").await;
    until(hub, "SELECT count(*) = 2 FROM gundb.forgotten WHERE site = 'north' AND state <> 'open'").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn late_writes_that_win_or_lose_are_listed() {
    let firm = Firm::new(SHARE).await;
    let hub = &firm.hub;
    hub.run("INSERT INTO sale SELECT unnest('{before, after, moved, reused, moving, deleted}'::text[]), 'north'").await;
    hub.run("UPDATE sale SET total = 2 WHERE id = 'n'").await;
    let north = firm.shop("north", "north").await;
    cut(&north).await;
    north.run("SELECT gundb.revert(e) FROM tracked.sale e WHERE type = 'Updated'").await;
    north.run("UPDATE sale SET code = id WHERE id IN ('before', 'after', 'moved', 'reused')").await;
    north.run("UPDATE sale SET shop = 'south' WHERE id = 'moving'; DELETE FROM sale WHERE id = 'deleted'").await;
    north.run("INSERT INTO line VALUES ('behind', 'moved'); INSERT INTO sale VALUES ('invalid', 'a/b')").await;
    hub.run("UPDATE sale SET code = 'one' WHERE id = 'before'; DELETE FROM sale WHERE id = 'reused'").await;
    hub.run("INSERT INTO sale VALUES ('reused', 'north')").await;
    hub.run(SCOPES).await;
    hub.run("UPDATE sale SET code = 'two' WHERE id = 'after'").await;
    hub.run("UPDATE sale SET shop = 'south' WHERE id IN ('moved', 'deleted')").await;
    heal(&north).await;
    until_says(&north, SALES, "[after:north:0 before:north:0 moving:north:0 n:north:2 reused:north:0]").await;
    for what in ["late revert", "change of a row's scope", "its row was deleted", "scope is invalid"] {
        until_says(hub, "SELECT message FROM gundb.ignored_event", what).await;
    }
    until_says(hub, LINES, "behind:north").await;
    for site in [hub, &north] {
        assert_eq!(
            site.value("SELECT string_agg(code, ' ' ORDER BY id) FROM sale WHERE shop = 'north'").await,
            "after before"
        );
        let listed = "deleted scope/north deleted, deleted scope/north moved, lww scope/north after, \
                      lww scope/north before, orphan line behind";
        assert_eq!(conflicts(site).await, listed);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn late_writes_neither_double_a_restored_row_nor_reach_a_forgotten_or_later_one() {
    let firm = Firm::new(SHARE).await;
    let hub = &firm.hub;
    hub.run("INSERT INTO sale VALUES ('restored', 'north', NULL, 1), ('reused', 'north', NULL, 1)").await;
    let north = firm.shop("north", "north").await;
    cut(&north).await;
    north.run("UPDATE sale SET total = total + 10 WHERE id ^@ 're'").await;
    let order = north.value("SELECT id FROM gundb.forget('sale', 'restored')").await;
    north.run(&format!("SELECT gundb.restore_forgotten('{order}')")).await;
    north.run("UPDATE sale SET total = total + 100 WHERE id = 'restored'").await;
    north.run("INSERT INTO sale VALUES ('unwanted', 'north'); UPDATE line SET sale = 'secret'").await;
    hub.run(SCOPES).await;
    hub.run("DELETE FROM sale WHERE id = 'reused'; SELECT gundb.forget('scope/north', 'sale/unwanted')").await;
    hub.run("INSERT INTO sale VALUES ('reused', 'north')").await;
    heal(&north).await;
    for what in ["another row has its key", "line has gained scopes, and ignores a late change of a row's scope"] {
        until_says(hub, "SELECT message FROM gundb.ignored_event", what).await;
    }
    until_says(hub, SALES, "[n:north:1 restored:north:111 reused:north:0 secret:south:1]").await;
    until_says(&north, SALES, "[n:north:1 restored:north:111 reused:north:0]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hub_that_is_restored_with_its_wide_grants_sends_no_scope_until_it_is_told() {
    let firm = Firm::new(SHARE).await;
    let north = firm.shop("north", "north").await;
    let narrow = "SELECT gundb.grant_peer('gundb_north', '{*, !*/*, */north}', '{*, !*/*, */north}')";
    firm.hub.run("SELECT gundb.grant_peer('gundb_north')").await;
    cut(&north).await;
    let code = firm.hub.value("SELECT gundb.recovery_code()").await;
    let backup = dump(&firm.server, "hub");
    firm.hub.run(&format!("{narrow}; {SCOPES}")).await;
    heal(&north).await;
    until_says(&north, SALES, "[n:north:1]").await;
    cut(&north).await;
    north.run("DELETE FROM line; UPDATE sale SET total = 5").await;
    north.run("DROP DATABASE hub (FORCE)").await;
    north.run("CREATE DATABASE hub TEMPLATE template0").await;
    restore(&firm.server, "hub", &backup);
    let hub = &firm.server.connect("hub").await;
    hub.run(&format!("SELECT gundb.join('{code}')")).await;
    hub.run("SELECT gundb.take_over()").await;
    heal(&north).await;
    until_says(hub, HEALTH, "restored from before it made the scopes").await;
    until(&north, "SELECT bool_or('!scope/*' = ANY (their_push)) FROM gundb.peer_state").await;
    hub.run(&format!("{narrow}, gundb.track_table('sale')")).await;
    until_says(hub, SALES, "[n:north:5 secret:south:1]").await;
    assert_eq!(hub.value(LINES).await, "[secret line:south]");
    hub.run("UPDATE sale SET total = total + 1").await;
    until_says(&north, SALES, "[n:north:6]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn device_that_never_switches_goes_on_writing_and_can_read_its_scope() {
    let firm = Firm::new(SHARE).await;
    let directory = tempfile::TempDir::new().unwrap();
    let till = Store { at: directory.path().join("till").display().to_string() };
    till.says(&["join", &firm.invite("till", "north")]);
    let total = r#"{"total": {"fold": "sum", "value": "\"gundb.add\".total"}}"#;
    till.says(&["view", "create", "stale", "sale", total]);
    has(firm.at("hub").says(&["table", "advise", "public"]), "2 tables, 1 by that column and 1 by foreign keys");
    firm.hub.run(SCOPES).await;
    assert!(!firm.at("hub").says(&["table", "advise", "public"]).contains("by that column"));
    for (kind, data) in [("Inserted", r#"{"shop": "north"}"#), ("Updated", r#"{"gundb.add": {"total": 7}}"#)] {
        till.says(&["append", "sale", kind, "--key", "t", "--data", data]);
        till.says(&["sync", "--once"]);
    }
    until_says(&firm.hub, SALES, "t:north:7").await;
    till.says(&["sync", "--once"]);
    let health = output(&till.at, &["health"]);
    for problem in ["View \"stale\" misses changes", "past of all scopes"] {
        has(String::from_utf8(health.stdout.clone()).unwrap(), problem);
    }
    // A narrow link of its own carries the scope, and nothing of the old stream.
    let kiosk = firm.server.database("kiosk").await;
    kiosk.run("SELECT gundb.grant_peer('postgres', accept => 'any')").await;
    till.says(&["peer", "add", "kiosk", &firm.at("kiosk").at, "--push", "*,!*/*,*/north"]);
    till.says(&["sync", "--once"]);
    until(&kiosk, r#"SELECT to_regclass('tracked."scope/north"') IS NOT NULL"#).await;
    until(&kiosk, r#"SELECT count(DISTINCT key) = 3 FROM tracked."scope/north""#).await;
    assert!(!dump(&firm.server, "kiosk").contains("secret code"));
    till.says(&["view", "create", "sales", "scope/north", total, "--key", "@row", "--filter", "@table = 'sale'"]);
    assert_eq!(Vec::from_iter(till.says(&["view", "show", "sales"]).split_whitespace()).join(" "), "row total n 1 t 7");
}

#[tokio::test(flavor = "multi_thread")]
async fn stick_has_nothing_of_other_scopes_or_of_old_streams() {
    let firm = Firm::new(SHARE).await;
    firm.hub.run(SCOPES).await;
    let [directory, stick] = [(); 2].map(|()| tempfile::TempDir::new().unwrap());
    let (hub, address) = (firm.at("hub"), format!("file://{}", stick.path().display()));
    let till = Store { at: directory.path().join("till").display().to_string() };
    let code = hub.says(&["invite", "till", "--scope", "north", "--address", &address]);
    hub.says(&["sync", "--once"]);
    till.says(&["join", code.trim(), "--address", &address]);
    let mut imported = 0;
    for _ in 0..3 {
        firm.hub.run("UPDATE sale SET total = total + 1").await;
        hub.says(&["sync", "--once"]);
        // An import by hand passes no filter. The till cannot open the files that it has sealed for the hub.
        let files = std::process::Command::new("find").arg(stick.path()).args(["-type", "f"]).output().unwrap();
        for file in String::from_utf8(files.stdout).unwrap().lines() {
            imported += u32::from(output(&till.at, &["bundle", "import", file]).status.success());
        }
        till.says(&["sync", "--once"]);
    }
    assert!(imported > 0);
    has(till.says(&["read", "scope/north"]), "sale/n");
    for stream in ["scope/south", "sale", "line"] {
        assert!(!String::from_utf8(output(&till.at, &["read", stream]).stdout).unwrap().contains("secret"), "{stream}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn late_child_of_a_forgotten_parent_is_in_that_parents_scope_at_all_sites() {
    let firm = Firm::new(SHARE).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    cut(&north).await;
    hub.run(SCOPES).await;
    north.run("INSERT INTO sale VALUES ('late', 'north')").await;
    let carry = async || {
        for bundle in north.rows("SELECT gundb.export_bundle()").await {
            hub.run(&format!("SELECT gundb.import_bundle('{}')", bundle[0])).await;
        }
    };
    carry().await;
    until_says(hub, SALES, "late:north").await;
    hub.run("SELECT gundb.forget_all(key, '{sale}') FROM unnest('{n, late}'::text[]) key").await;
    north.run("INSERT INTO line VALUES ('one', 'n'), ('two', 'late')").await;
    carry().await;
    until_says(hub, LINES, "[one:north secret line:south two:north]").await;
    heal(&north).await;
    until_says(&north, SALES, "[]").await;
    until_says(&north, LINES, "[one:north two:north]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn late_child_does_not_follow_its_parents_key_into_another_scope() {
    let firm = Firm::new(SHARE).await;
    let hub = &firm.hub;
    hub.run(
        "INSERT INTO sale SELECT unnest('{across, again, atomic, before, erased, later, undone}'::text[]), 'north'",
    )
    .await;
    hub.run("INSERT INTO sale VALUES ('taken', 'south')").await;
    let north = firm.shop("north", "north").await;
    cut(&north).await;
    north.run("INSERT INTO line SELECT id, id FROM sale WHERE shop = 'north' AND id <> 'n'").await;
    north.run("DELETE FROM sale WHERE id = 'taken'").await;
    north.run("INSERT INTO sale VALUES ('taken', 'north'); INSERT INTO line VALUES ('taken', 'taken')").await;
    hub.run("DELETE FROM sale WHERE id IN ('across', 'again', 'before'); SELECT gundb.forget('sale', 'erased')").await;
    hub.run("SELECT gundb.revert(e) FROM tracked.sale e WHERE key = 'undone'").await;
    hub.run("INSERT INTO sale VALUES ('again', 'north'), ('before', 'south'), ('erased', 'south')").await;
    hub.run("DELETE FROM sale WHERE id = 'atomic'; INSERT INTO sale VALUES ('atomic', 'south')").await;
    hub.run(SCOPES).await;
    hub.run("DELETE FROM sale WHERE id = 'later'").await;
    hub.run("INSERT INTO sale VALUES ('across', 'south'), ('later', 'south'), ('undone', 'south')").await;
    heal(&north).await;
    until_says(
        hub,
        LINES,
        "[across again atomic before erased later:north n:north secret line:south taken:north undone]",
    )
    .await;
    until_says(&north, LINES, "[later:north n:north taken:north]").await;
    let orphans = "SELECT string_agg(key, ' ' ORDER BY key) FROM gundb.orphans('line')";
    until_says(hub, orphans, "across again atomic before erased later undone").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn late_child_does_not_follow_a_unique_value_into_another_scope() {
    let by_code = "DELETE FROM line; ALTER TABLE line DROP sale, ADD code text REFERENCES sale (code)";
    let firm = Firm::new(&format!("{by_code}; {SHARE}")).await;
    let hub = &firm.hub;
    hub.run("INSERT INTO sale SELECT id, 'north', id FROM unnest('{before, kept, later}'::text[]) id").await;
    let north = firm.shop("north", "north").await;
    cut(&north).await;
    north.run("INSERT INTO sale VALUES ('own', 'north', 'own')").await;
    north.run("INSERT INTO line SELECT id, code FROM sale WHERE id = code").await;
    hub.run("DELETE FROM sale WHERE id = 'before'; INSERT INTO sale VALUES ('stranger', 'south', 'before')").await;
    hub.run(SCOPES).await;
    hub.run("UPDATE sale SET code = NULL WHERE id = 'later'; UPDATE sale SET code = 'later' WHERE id = 'secret'").await;
    heal(&north).await;
    until_says(hub, LINES, "[before kept:north later own:north]").await;
    until_says(&north, LINES, "[kept:north own:north]").await;
    until_says(hub, "SELECT string_agg(key, ' ' ORDER BY key) FROM gundb.orphans('line')", "before later").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn late_child_without_a_parent_does_not_go_to_the_scope_that_takes_the_key_later() {
    let firm = Firm::new(&format!("ALTER TABLE line DROP CONSTRAINT line_sale_fkey; {SHARE}")).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    cut(&north).await;
    north.run("INSERT INTO line VALUES ('alone', 'later')").await;
    hub.run(&SCOPES.replace(r#""product""#, r#""line": {"parent": "sale", "by": "sale"}, "product""#)).await;
    hub.run("INSERT INTO sale VALUES ('later', 'south')").await;
    heal(&north).await;
    until_says(hub, LINES, "alone").await;
    assert_eq!(hub.value(LINES).await, "[alone n:north secret line:south]");
    assert_eq!(hub.value("SELECT key FROM gundb.orphans('line')").await, "alone");
}

#[tokio::test(flavor = "multi_thread")]
async fn child_keeps_its_parent_whose_key_another_site_has_used_and_deleted() {
    let firm = Firm::new(&format!("ALTER TABLE line DROP CONSTRAINT line_sale_fkey; {SHARE}")).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    cut(&north).await;
    north.run("INSERT INTO sale VALUES ('both', 'north'); INSERT INTO line VALUES ('left', 'both')").await;
    north.run("DELETE FROM sale WHERE id = 'both'").await;
    hub.run("INSERT INTO sale VALUES ('both', 'south'); INSERT INTO line VALUES ('kept', 'both')").await;
    heal(&north).await;
    hub.run(&SCOPES.replace(r#""product""#, r#""line": {"parent": "sale", "by": "sale"}, "product""#)).await;
    assert_eq!(hub.value(LINES).await, "[kept:south left n:north secret line:south]");
}

#[tokio::test(flavor = "multi_thread")]
async fn device_sends_late_events_in_its_first_session_with_the_hub() {
    let firm = Firm::new(SHARE).await;
    let directory = tempfile::TempDir::new().unwrap();
    let till = Store { at: directory.path().join("till").display().to_string() };
    till.says(&["join", &firm.invite("till", "north")]);
    firm.hub.run(&format!("{SCOPES}, gundb.grant_peer('postgres')")).await;
    till.says(&["sync", "--once"]);
    till.says(&["append", "sale", "Inserted", "--key", "t", "--data", r#"{"shop": "north"}"#]);
    till.says(&["peer", "drop", "hub"]);
    till.says(&["peer", "add", "office", &firm.at("hub").at, "--push", "*,!*/*,*/north"]);
    till.says(&["sync", "--once"]);
    until_says(&firm.hub, SALES, "t:north:0").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_are_pending_for_a_lock_do_not_hold_up_the_scopes() {
    for is_own_lock in [true, false] {
        let firm = Firm::new(SHARE).await;
        let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
        let (caller, clerk) = (firm.server.connect("hub").await, firm.server.connect("hub").await);
        let deliver = async || {
            north.run("UPDATE sale SET total = total + 10 WHERE id = 'n'").await;
            until(hub, "SELECT count(*) = 1 FROM gundb.pending").await;
        };
        let write = "BEGIN; UPDATE sale SET total = total + 100 WHERE id = 'n'";
        if is_own_lock {
            caller.run(write).await;
            deliver().await;
            caller.run(&format!("{SCOPES}; COMMIT")).await;
        } else {
            clerk.run(write).await;
            tokio::join!(caller.run(SCOPES), async {
                until(hub, "SELECT count(*) > 0 FROM pg_locks WHERE NOT granted").await;
                deliver().await;
                clerk.run("COMMIT").await;
            });
        }
        assert_eq!(hub.number("SELECT count(*) FROM gundb.scope").await, 2);
        until_says(hub, SALES, "[n:north:111 secret:south:1]").await;
        until_says(&north, SALES, "[n:north:111]").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn row_that_cannot_be_written_holds_up_the_scopes() {
    let firm = Firm::new(SHARE).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    hub.run("ALTER TABLE sale ADD CONSTRAINT small CHECK (total < 10)").await;
    // Its lock hides the check's failure until the call tries the row.
    let caller = firm.server.connect("hub").await;
    caller.run("BEGIN; SELECT FROM sale FOR UPDATE").await;
    north.run("UPDATE sale SET total = total + 10 WHERE id = 'n'").await;
    until(hub, "SELECT count(*) = 1 FROM gundb.pending").await;
    assert_eq!(caller.try_run(SCOPES).await.unwrap_err().sqlstate(), "55000");
    caller.run("ROLLBACK; SELECT gundb.retry_pending()").await;
    until(hub, "SELECT count(*) = 1 FROM gundb.pending WHERE sqlstate = '23514'").await;
    assert!(hub.try_run(SCOPES).await.unwrap_err().to_string().contains("gundb.pending lists rows"));
    hub.run("ALTER TABLE sale DROP CONSTRAINT small; SELECT gundb.retry_pending()").await;
    hub.run(SCOPES).await;
    until_says(hub, SALES, "[n:north:11 secret:south:1]").await;
}

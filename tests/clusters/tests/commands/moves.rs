//! Rows that move between scopes, beside cut lines, clashes, restores and forgetting.

use super::delivery::{device, tells};
use super::rights::{psql, restore_hub};
use super::scopes::{Firm, LINES, SALES, SCOPES, cut, heal};
use crate::scripted::{eventually, until};
use crate::trust::{dump, until_says};
use gundb_clusters::Session;

const CODES: &str = r#"SELECT concat('[', string_agg(DISTINCT code, ' '), ']') FROM gundb.problem WHERE "check" IN ('tables', 'conflicts')"#;
const MOVE: &str = "UPDATE sale SET shop = 'south' WHERE id = 'n'";
const MOVE_BACK: &str = "UPDATE sale SET shop = 'north' WHERE id = 'n'";

/// Returns the commands that the problems with a code give, other than their queries.
async fn commands(site: &Session, code: &str) -> Vec<String> {
    until_says(site, CODES, code).await;
    let query = format!(
        "SELECT s->>'command' FROM gundb.problem, jsonb_array_elements(steps) s
          WHERE code = '{code}' AND s->>'command' !~ '^SELECT \\*|close_conflicts' ORDER BY subject DESC"
    );
    site.rows(&query).await.concat()
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_that_a_move_has_missed_warns_and_only_the_hub_can_repeat_it() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north, south) = (&firm.hub, firm.shop("north", "north").await, firm.shop("south", "south").await);
    until_says(&north, SALES, "[n:north:1]").await;
    cut(&north).await;
    north.run("UPDATE sale SET code = 'edited'").await;
    hub.run(MOVE).await;
    heal(&north).await;
    assert!(commands(&north, "write_lost_to_move").await.is_empty());
    assert_eq!(north.refusal("SELECT gundb.revert(winner) FROM gundb.table_conflicts('sale')").await, "55000");
    hub.run(&commands(hub, "write_lost_to_move").await.concat()).await;
    hub.run("SELECT gundb.close_conflicts('sale')").await;
    until(&south, "SELECT count(*) = 1 FROM sale WHERE code = 'edited'").await;
    for site in [hub, &north, &south] {
        until_says(site, CODES, "[]").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_that_a_move_has_missed_stays_listed_while_the_row_goes_back_and_forth() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let north = firm.shop("north", "north").await;
    cut(&north).await;
    north.run("UPDATE sale SET code = 'edited'").await;
    hub.run(MOVE).await;
    heal(&north).await;
    for change in [MOVE_BACK, MOVE] {
        hub.run(change).await;
    }
    hub.run("SELECT gundb.review_conflicts()").await;
    assert_eq!(hub.value(CODES).await, "[write_lost_to_move]");
    assert!(hub.value("SELECT max(other_value) FROM gundb.table_conflicts('sale')").await.contains("edited"));
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_that_comes_after_a_move_warns_unless_its_change_was_replaced() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    for change in ["code = 'replaced'", "code = 'wrong'", "shop = 'south'"] {
        hub.run(&format!("UPDATE sale SET {change} WHERE id = 'n'")).await;
    }
    let revert = r#"SELECT gundb.revert('scope/north', ARRAY[id]) FROM tracked."scope/north" WHERE data->>'code' ="#;
    hub.run(&format!("{revert} 'replaced'")).await;
    assert_eq!(hub.number("SELECT count(*) FROM gundb.table_conflicts('sale')").await, 0);
    hub.run(&format!("{revert} 'wrong'")).await;
    assert!(commands(hub, "write_lost_to_move").await.is_empty());
    assert!(hub.value("SELECT max(other_value) FROM gundb.table_conflicts('sale')").await.contains("wrong"));
    hub.run("SELECT gundb.close_conflicts('sale')").await;
    until_says(hub, CODES, "[]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn move_stays_one_act_when_its_forgetting_is_undone() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    hub.run(MOVE).await;
    let id = hub.value("SELECT id FROM gundb.forget_all('n', '{sale}')").await;
    hub.run(&format!("SELECT gundb.restore_forgotten('{id}')")).await;
    hub.run("SELECT gundb.review_conflicts()").await;
    assert_eq!(hub.number("SELECT count(*) FROM gundb.conflict").await, 0);
    assert_eq!(hub.value("SELECT string_agg(DISTINCT state, ' ') FROM gundb.forgotten").await, "restored");
    hub.run("SELECT FROM gundb.forget_all('n', '{sale}')").await;
    let left = r#"SELECT count(*) FROM tracked."scope/north" WHERE key = 'sale/n' AND type !~ '^gundb'"#;
    assert_eq!(hub.number(left).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn hub_reverts_a_move_with_its_children_or_not_at_all() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    hub.run(MOVE).await;
    until_says(&north, LINES, "[]").await;
    let revert = |keys: &str| {
        format!(
            r#"SELECT gundb.revert('scope/south', ARRAY(SELECT id FROM tracked."scope/south" WHERE key = ANY ('{keys}')))"#
        )
    };
    assert_eq!(hub.refusal(&revert("{sale/n}")).await, "55000");
    hub.run(&revert("{sale/n, line/n}")).await;
    until_says(&north, LINES, "[n:north]").await;
    assert_eq!(hub.value(SALES).await, "[n:north:1 secret:south:1]");
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_hub_that_repeats_a_move_warns_of_the_sum_that_counts_twice() {
    let firm = Firm::new(SCOPES).await;
    let south = firm.shop("south", "south").await;
    let code = firm.hub.value("SELECT gundb.recovery_code()").await;
    let backup = dump(&firm.server, "hub");
    firm.hub.run(MOVE).await;
    until_says(&south, SALES, "n:south:1").await;
    let hub = restore_hub(&firm, &south, &code, &backup).await;
    hub.run(MOVE).await;
    heal(&south).await;
    until_says(&hub, SALES, "n:south:2").await;
    until_says(&hub, CODES, "[overlaps]").await;
    hub.run("UPDATE sale SET total = 1 WHERE id = 'n'; SELECT gundb.close_conflicts('sale')").await;
    until_says(&hub, CODES, "[]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sum_that_doubles_after_its_double_move_was_closed_warns_again() {
    let firm = Firm::new(SCOPES).await;
    let north = firm.shop("north", "north").await;
    let south = firm.shop("south", "south").await;
    let code = firm.hub.value("SELECT gundb.recovery_code()").await;
    let backup = dump(&firm.server, "hub");
    firm.hub.run(MOVE).await;
    until_says(&north, SALES, "[]").await;
    until_says(&south, SALES, "n:south:1").await;
    cut(&north).await;
    let hub = restore_hub(&firm, &south, &code, &backup).await;
    hub.run(MOVE).await;
    heal(&north).await;
    until_says(&hub, CODES, "[overlaps]").await;
    hub.run("SELECT gundb.close_conflicts('sale'), gundb.close_conflicts('line')").await;
    until_says(&hub, CODES, "[]").await;
    heal(&south).await;
    until_says(&hub, SALES, "n:south:2").await;
    until_says(&hub, CODES, "[overlaps]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_hub_warns_of_half_a_move_and_brings_the_row_back() {
    let firm = Firm::new(SCOPES).await;
    let north = firm.shop("north", "north").await;
    let (code, backup) = (firm.hub.value("SELECT gundb.recovery_code()").await, dump(&firm.server, "hub"));
    firm.hub.run(MOVE).await;
    until_says(&north, LINES, "[]").await;
    assert_eq!(firm.hub.value(CODES).await, "[]");
    let hub = restore_hub(&firm, &north, &code, &backup).await;
    heal(&north).await;
    until(&hub, "SELECT count(*) = 2 FROM gundb.problem WHERE code = 'move_incomplete'").await;
    hub.run(&commands(&hub, "move_incomplete").await.concat()).await;
    until_says(&north, LINES, "[n:north]").await;
    until_says(&hub, CODES, "[]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hub_warns_of_half_a_move_once_its_author_has_written_without_the_rest() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let ship = firm.shop("ship", "north,south").await;
    cut(&ship).await;
    let before = firm.server.base_backup(&[]);
    ship.run(MOVE).await;
    let after = firm.server.base_backup(&[]);
    for (name, backup, expected) in [("whole", after, "[]"), ("lacking", before, "[move_incomplete]")] {
        backup.launch();
        let restored = backup.connect("ship").await;
        restored.run(&format!("INSERT INTO sale VALUES ('{name}', 'north')")).await;
        let clock = hub.value("SELECT gundb.site_clock()").await;
        let bundle = restored.value(&format!("SELECT gundb.export_bundle('{{*, !*/south}}', '{clock}')")).await;
        hub.run(&format!("SELECT gundb.import_bundle('{bundle}')")).await;
        until_says(hub, SALES, &format!("{name}:north")).await;
        hub.run("SELECT gundb.review_conflicts()").await;
        assert_eq!(hub.number("SELECT count(*) FROM sale WHERE id = 'n'").await, 0);
        assert_eq!(hub.value(CODES).await, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn hub_warns_of_half_a_move_once_its_restored_author_has_called() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let ship = firm.shop("ship", "north,south").await;
    cut(&ship).await;
    let before = firm.server.base_backup(&[]);
    ship.run(MOVE).await;
    let clock = hub.value("SELECT gundb.site_clock()").await;
    let bundle = ship.value(&format!("SELECT gundb.export_bundle('{{*, !*/south}}', '{clock}')")).await;
    hub.run(&format!("SELECT gundb.import_bundle('{bundle}')")).await;
    until_says(hub, SALES, "[secret:south:1]").await;
    hub.run("SELECT gundb.review_conflicts()").await;
    assert_eq!(hub.value(CODES).await, "[]");
    before.launch();
    let restored = before.connect("ship").await;
    restored.run("SELECT gundb.take_over(), gundb.resume_peer('hub')").await;
    until_says(hub, CODES, "[move_incomplete]").await;
}

const UNSENT: &str = "SELECT concat(max(message)) FROM gundb.problem WHERE code = 'changes_unsent'";
const ONLY_COPY: &str = "Scope scope/south has 1 change that no peer takes. They came from south.";

#[tokio::test(flavor = "multi_thread")]
async fn shop_warns_of_its_only_copy_of_a_change_in_a_withdrawn_scope() {
    let firm = Firm::new(SCOPES).await;
    let shop = firm.shop("shop", "north,south").await;
    let south = firm.shop("south", "south").await;
    south.run("UPDATE sale SET code = 'saved'").await;
    until(&firm.hub, "SELECT count(*) = 1 FROM sale WHERE code = 'saved'").await;
    let code = firm.hub.value("SELECT gundb.recovery_code()").await;
    let backup = dump(&firm.server, "hub");
    south.run("UPDATE sale SET code = 'edited'").await;
    until(&shop, "SELECT count(*) = 1 FROM sale WHERE code = 'edited'").await;
    cut(&south).await;
    let hub = restore_hub(&firm, &shop, &code, &backup).await;
    hub.run("SELECT gundb.grant_scope('shop', 'south', withdraw => true)").await;
    shop.run("SELECT gundb.resume_peer('hub')").await;
    until_says(&shop, UNSENT, ONLY_COPY).await;
    heal(&south).await;
    hub.run("SELECT gundb.acknowledge()").await;
    until_says(&shop, CODES, "[scope_not_sent]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_of_a_scope_warn_of_their_only_copies_of_a_retired_sites_first_change() {
    let firm = Firm::new(SCOPES).await;
    let directory = tempfile::TempDir::new().unwrap();
    let shop = firm.shop("shop", "north,south").await;
    let south = firm.shop("south", "south").await;
    let tablet = device(&directory, "tablet", &firm.invite("tablet", "north,south"));
    for role in ["gundb_shop", "gundb_tablet"] {
        firm.hub.run(&format!("SELECT gundb.grant_peer('{role}', push => '{{*, !*/*, */north}}')")).await;
    }
    let code = firm.hub.value("SELECT gundb.recovery_code()").await;
    let backup = dump(&firm.server, "hub");
    south.run("UPDATE sale SET code = 'edited'").await;
    until(&shop, "SELECT count(*) = 1 FROM sale WHERE code = 'edited'").await;
    let at_tablet = || {
        tablet.run(&["sync", "--once"], "");
        tells(&tablet, &["health"]).1
    };
    assert!(!at_tablet().contains(ONLY_COPY));
    cut(&south).await;
    let hub = restore_hub(&firm, &shop, &code, &backup).await;
    heal(&shop).await;
    assert_eq!(shop.value(UNSENT).await, "");
    hub.run("SELECT gundb.retire_site('south')").await;
    until_says(&shop, UNSENT, ONLY_COPY).await;
    eventually(async || Some(at_tablet()).filter(|health| !health.contains(ONLY_COPY))).await;
    hub.run("SELECT gundb.grant_scope('shop', 'south')").await;
    until(&hub, "SELECT count(*) = 1 FROM sale WHERE code = 'edited'").await;
    until_says(&shop, CODES, "[]").await;
    eventually(async || Some(at_tablet()).filter(|health| health.contains(ONLY_COPY))).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn move_does_not_replace_a_pending_namesake() {
    let firm = Firm::new(SCOPES).await;
    let south = firm.shop("south", "south").await;
    south.run("INSERT INTO sale VALUES ('n', 'south')").await;
    until(&firm.hub, "SELECT count(*) = 1 FROM gundb.pending").await;
    assert_eq!(firm.hub.refusal(MOVE).await, "55000");
}

#[tokio::test(flavor = "multi_thread")]
async fn site_with_both_scopes_keeps_its_own_values_and_swaps_unique_ones() {
    let firm = Firm::new(&SCOPES.replace(r#""sum": ["total"]"#, r#""exclude": ["total"]"#)).await;
    let (hub, district) = (&firm.hub, firm.shop("district", "north,south").await);
    const CODES_OF_SALES: &str = "SELECT string_agg(code, ', ' ORDER BY id) FROM sale";
    hub.run("UPDATE sale SET code = 'own' WHERE id = 'n'").await;
    until_says(&district, CODES_OF_SALES, "own, secret code").await;
    district
        .run("UPDATE sale SET code = NULL; UPDATE sale SET code = CASE id WHEN 'n' THEN 'secret code' ELSE 'own' END")
        .await;
    until_says(hub, CODES_OF_SALES, "secret code, own").await;
    district.run(MOVE).await;
    until_says(hub, SALES, "[n:south:1 secret:south:1]").await;
    assert_eq!(hub.number("SELECT count(*) FROM gundb.conflict").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn parent_in_a_scope_that_a_shop_lacks_makes_no_orphan_there() {
    let firm = Firm::new(&format!("ALTER TABLE sale ADD refund_of text REFERENCES sale; {SCOPES}")).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    hub.run("INSERT INTO sale VALUES ('refund', 'north', NULL, 0, 'secret')").await;
    until_says(&north, SALES, "refund").await;
    assert_eq!(north.value(CODES).await, "[]");
    cut(&north).await;
    north.run("UPDATE sale SET refund_of = 'n' WHERE id = 'refund'").await;
    hub.run("DELETE FROM sale WHERE id = 'n'").await;
    heal(&north).await;
    until_says(&north, CODES, "[orphans]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn declared_parent_in_a_scope_that_a_shop_lacks_breaks_no_rule_there() {
    let firm = Firm::new(&format!("ALTER TABLE sale ADD refund_of text; {SCOPES}")).await;
    firm.hub.run(r#"SELECT gundb.track_schema(options => '{"sale": {"references": {"refund_of": "sale"}}}')"#).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    until(&north, "SELECT count(checked) = 1 FROM gundb.table_rule").await;
    cut(&north).await;
    north.run("INSERT INTO sale VALUES ('own refund', 'north', NULL, 0, 'n')").await;
    hub.run("INSERT INTO sale VALUES ('refund', 'north', NULL, 0, 'secret'); DELETE FROM sale WHERE id = 'n'").await;
    heal(&north).await;
    until_says(&north, SALES, "[own refund:north:0 refund:north:0]").await;
    let messages = "SELECT concat(string_agg(message, ' ')) FROM gundb.problem WHERE code = 'rule_broken'";
    until_says(&north, messages, "was broken in").await;
    assert!(north.value(messages).await.contains("broken in 1 row"));
}

async fn forget_at_once(firm: &Firm) {
    firm.hub.run("ALTER SYSTEM SET gundb.forget_after = 0").await;
    firm.hub.run("SELECT pg_reload_conf()").await;
}

async fn until_destroyed(hub: &Session, shop: &Session) {
    eventually(async || {
        for site in [hub, shop] {
            site.run("SELECT gundb.acknowledge()").await;
        }
        let states =
            hub.value("SELECT string_agg(DISTINCT concat_ws(': ', state, reason), ', ') FROM gundb.forgotten").await;
        Some(states).filter(|states| states.split(", ").any(|state| !state.starts_with("destroyed")))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn order_follows_a_row_to_its_former_keys_and_spares_a_later_row_there() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    forget_at_once(&firm).await;
    hub.run("INSERT INTO sale VALUES ('first', 'north', 'her name'), ('reused', 'north', 'his name')").await;
    hub.run("UPDATE sale SET id = id || ' moved', shop = 'south' WHERE code ~ 'name'").await;
    hub.run("INSERT INTO sale VALUES ('reused', 'north', 'a stranger')").await;
    until_says(&north, SALES, "[n:north:1 reused:north:0]").await;
    hub.run("SELECT gundb.forget_all('first moved'), gundb.forget('sale', 'reused moved')").await;
    until_destroyed(hub, &north).await;
    for site in ["hub", "north"] {
        let stored = dump(&firm.server, site);
        assert!(
            !stored.contains("her name") && !stored.contains("his name") && stored.contains("a stranger"),
            "{site}"
        );
    }
}

const OF_LINES: &str = "SELECT count(*) FROM gundb.event WHERE key IN ('line/n', 'line/m')";

#[tokio::test(flavor = "multi_thread")]
async fn order_takes_a_child_that_has_got_its_first_key_back_in_another_scope() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    for change in ["UPDATE line SET id = 'm' WHERE id = 'n'", MOVE, "UPDATE line SET id = 'n' WHERE id = 'm'"] {
        hub.run(change).await;
    }
    hub.run("SELECT gundb.forget_all('n', '{sale}')").await;
    assert_eq!(hub.number(OF_LINES).await, 0);
    assert_eq!(hub.value(LINES).await, "[secret line:south]");
}

#[tokio::test(flavor = "multi_thread")]
async fn order_spares_a_stranger_that_has_left_the_key_of_a_child_in_another_scope() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    hub.run("UPDATE line SET id = 'm' WHERE id = 'n'").await;
    hub.run("INSERT INTO line VALUES ('n', 'secret')").await;
    hub.run("SELECT gundb.forget_all('secret', '{sale}')").await;
    assert_eq!(hub.number(OF_LINES).await, 3);
    assert_eq!(hub.value(LINES).await, "[m:north]");
}

#[tokio::test(flavor = "multi_thread")]
async fn order_takes_the_late_event_of_a_child_that_was_moved_and_deleted() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let south = firm.shop("south", "south").await;
    hub.run(MOVE).await;
    until_says(&south, LINES, "n:south").await;
    cut(&south).await;
    for site in [hub, &south] {
        site.run("DELETE FROM line WHERE id = 'n'").await;
    }
    hub.run("SELECT gundb.forget_all('n', '{sale}')").await;
    heal(&south).await;
    for site in [&south, hub] {
        until(site, &format!("SELECT ({OF_LINES}) = 0")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn order_stays_open_if_a_row_that_has_escaped_it_is_moved_back() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let district = firm.shop("district", "north,south").await;
    forget_at_once(&firm).await;
    cut(&district).await;
    hub.run("SELECT gundb.forget_all('n', '{sale}')").await;
    district.run(MOVE).await;
    heal(&district).await;
    let reasons = "SELECT concat(string_agg(reason, ' ')) FROM gundb.forgotten WHERE site = 'hub' AND key = 'sale/n'";
    until_says(hub, reasons, "give the order at this site too").await;
    hub.run(MOVE_BACK).await;
    until_says(hub, reasons, "a move has brought the row back to scope/north").await;
    hub.run("SELECT gundb.forget_all('n', '{sale}')").await;
    until_destroyed(hub, &district).await;
    assert_eq!(hub.value(SALES).await, "[secret:south:1]");
}

#[tokio::test(flavor = "multi_thread")]
async fn second_order_names_the_key_under_which_a_row_has_escaped() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let district = firm.shop("district", "north,south").await;
    forget_at_once(&firm).await;
    hub.run("DELETE FROM line WHERE id = 'n'").await;
    until_says(&district, LINES, "[secret line:south]").await;
    cut(&district).await;
    hub.run("SELECT gundb.forget_all('n', '{sale}')").await;
    district.run("UPDATE sale SET shop = 'south', id = 'later' WHERE id = 'n'").await;
    heal(&district).await;
    until_says(hub, "SELECT concat(reason) FROM gundb.forgotten WHERE site = 'hub'", "give the order at this").await;
    let said = psql(&firm, "SELECT gundb.forget_preview('n', '{sale}')");
    assert!(said.contains("given it the key \"later\""), "{said}");
    hub.run("SELECT gundb.forget_all('later', '{sale}')").await;
    until_destroyed(hub, &district).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn past_of_a_misfiled_row_is_forgotten_in_one_scope() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    forget_at_once(&firm).await;
    assert_eq!(hub.refusal("SELECT gundb.forget_all('sale/n', '{scope/north}')").await, "42809");
    hub.run(MOVE).await;
    hub.run("SELECT gundb.forget('scope/north', 'sale/n')").await;
    until_says(hub, "SELECT string_agg(reason, '') FROM gundb.forgotten", "line (in scope/north only)").await;
    hub.run("SELECT gundb.forget_all('sale/n', '{scope/north}')").await;
    until_destroyed(hub, &north).await;
    assert_eq!(north.number("SELECT count(*) FROM gundb.event WHERE key LIKE '%/n'").await, 0);
    assert_eq!(hub.value(LINES).await, "[n:south secret line:south]");
}

#[tokio::test(flavor = "multi_thread")]
async fn row_that_comes_back_survives_the_order_for_its_past_and_the_undoing_of_that() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let district = firm.shop("district", "north,south").await;
    hub.run(MOVE).await;
    until_says(&district, SALES, "n:south").await;
    cut(&district).await;
    let id = hub.value("SELECT id FROM gundb.forget_all('sale/n', '{scope/north}')").await;
    district.run("UPDATE sale SET shop = 'north' WHERE id = 'n'").await;
    district.run("UPDATE sale SET total = total + 1 WHERE id = 'n'").await;
    heal(&district).await;
    assert_eq!(hub.number(&format!("SELECT gundb.restore_forgotten('{id}')")).await, 0);
    forget_at_once(&firm).await;
    until_destroyed(hub, &district).await;
    for site in [hub, &district] {
        assert_eq!(site.value(SALES).await, "[n:north:2 secret:south:1]");
        assert_eq!(site.value(LINES).await, "[n:north secret line:south]");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn order_for_one_scope_stays_open_for_a_change_that_the_moved_row_lacks() {
    let firm = Firm::new(SCOPES).await;
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    forget_at_once(&firm).await;
    until_says(&north, SALES, "[n:north:1]").await;
    cut(&north).await;
    north.run("UPDATE sale SET code = 'peanuts'").await;
    hub.run(MOVE).await;
    let forget = "SELECT gundb.forget_all('sale/n', '{scope/north}')";
    hub.run(forget).await;
    heal(&north).await;
    // Each site tells its own reason, also once it has heard the other's. One of the two has the smaller id.
    for site in [hub, &north] {
        until(site, "SELECT count(*) = 2 FROM gundb.forgotten f WHERE f::text ~ 'refer to the forgotten row'").await;
        until_says(site, "SELECT string_agg(message, '') FROM gundb.problem", "late changes in scope/north").await;
    }
    let late = "SELECT count(*) FROM gundb.event WHERE data::text ~ 'peanuts'";
    assert_eq!(hub.number(late).await, 1);
    hub.run(forget).await;
    until_destroyed(hub, &north).await;
    assert_eq!((north.number(late).await, hub.value(SALES).await.as_str()), (0, "[n:south:1 secret:south:1]"));
}

#[tokio::test(flavor = "multi_thread")]
async fn order_for_one_scope_ends_at_a_site_that_has_lost_that_scope() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let district = firm.shop("district", "north,south").await;
    forget_at_once(&firm).await;
    hub.run("SELECT gundb.grant_scope('district', 'north', withdraw => true)").await;
    until_says(&district, "SELECT message FROM gundb.check_health('tables')", "No peer sends scope/north").await;
    hub.run(MOVE).await;
    hub.run("SELECT gundb.forget_all('sale/n', '{scope/north}')").await;
    until_destroyed(hub, &district).await;
    until_says(&district, SALES, "[n:south:1 secret:south:1]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn undone_order_for_one_scope_leaves_no_half_of_a_move() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    hub.run(MOVE).await;
    let id = hub.value("SELECT id FROM gundb.forget_all('sale/n', '{scope/north}')").await;
    assert_eq!(hub.number(&format!("SELECT gundb.restore_forgotten('{id}')")).await, 4);
    let moves = r#"SELECT count(*) FROM tracked."scope/north" WHERE meta ?| '{gundb.moved, gundb.paired}'"#;
    assert_eq!(hub.number(moves).await, 0);
    assert_eq!(hub.value(SALES).await, "[n:south:1 secret:south:1]");
}

#[tokio::test(flavor = "multi_thread")]
async fn order_follows_a_row_through_a_scope_that_has_forgotten_it() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    hub.run("INSERT INTO sale VALUES ('a', 'north', 'her name')").await;
    for (id, shop) in [("b", "south"), ("c", "east")] {
        hub.run(&format!("UPDATE sale SET id = '{id}', shop = '{shop}' WHERE code = 'her name'")).await;
    }
    hub.run("SELECT gundb.forget('scope/south', 'sale/b')").await;
    hub.run("SELECT gundb.forget('sale', 'c')").await;
    assert_eq!(hub.number("SELECT count(*) FROM gundb.event WHERE data::text ~ 'her name'").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn order_in_the_scope_of_a_living_row_stays_open_while_another_scope_has_its_past() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    forget_at_once(&firm).await;
    hub.run("INSERT INTO sale VALUES ('x', 'north', 'her name')").await;
    hub.run("UPDATE sale SET shop = 'south' WHERE id = 'x'").await;
    hub.run("SELECT gundb.forget('scope/south', 'sale/x')").await;
    until_says(hub, "SELECT string_agg(reason, '') FROM gundb.forgotten", "in scope/north; give the order").await;
}

//! Followers that lack some of what the author has: scopes, and its local objects.

use super::scopes::{Firm, SCOPES, cut, heal};
use crate::scripted::until;
use crate::trust::{dump, restore, until_says};

const CODES: &str = r#"SELECT concat('[', string_agg(DISTINCT code, ' '), ']') FROM gundb.problem WHERE "check" IN ('tables', 'conflicts')"#;

#[tokio::test(flavor = "multi_thread")]
async fn script_that_reads_scopes_does_not_judge_all_rows_by_those_of_one_shop() {
    let firm =
        Firm::new(&format!("ALTER TABLE sale ADD product int; INSERT INTO product VALUES (1), (2), (3); {SCOPES}"))
            .await;
    let hub = &firm.hub;
    let north = firm.shop("north", "north").await;
    hub.run("UPDATE sale SET product = CASE id WHEN 'n' THEN 1 ELSE 2 END").await;
    let products = "SELECT concat('[', string_agg(id::text, ' ' ORDER BY id), ']') FROM product";
    let weed = "SET ROLE app; SELECT gundb.migrate('DELETE FROM product p WHERE NOT EXISTS (SELECT FROM sale WHERE product = p.id)'); RESET ROLE";
    let until_done = async |step: u32| {
        until(hub, &format!("SELECT count(*) = 2 FROM gundb.schema_status WHERE state = 'done' AND step = {step}"))
            .await;
    };
    hub.run(weed).await;
    until_done(1).await;
    assert_eq!(
        [hub.value(products).await, north.value(products).await, hub.value(CODES).await],
        ["[1 2]", "[1 2]", "[]"]
    );
    // The shop cannot tell whether a product that the hub has not seen is in use.
    cut(&north).await;
    north.run("INSERT INTO product VALUES (-1)").await;
    hub.run(weed).await;
    heal(&north).await;
    until_done(2).await;
    until_says(hub, CODES, "[step_missed_write]").await;
    assert_eq!(hub.value(products).await, "[-1 1 2]");
}

#[tokio::test(flavor = "multi_thread")]
async fn script_converts_the_rows_whose_changes_have_not_come_with_its_step() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let north = firm.shop("north", "north").await;
    cut(&north).await;
    hub.run("SET LOCAL ROLE app; SELECT gundb.migrate('UPDATE sale SET code = id WHERE code IS NULL AND EXISTS (TABLE line)')").await;
    // A hub that has failed over gets its step back like this from a shop with other scopes.
    let clock = north.value("SELECT gundb.site_clock()").await;
    let bundle = hub.value(&format!("SELECT gundb.export_bundle('{{*,!*/*}}', '{clock}')")).await;
    north.run(&format!("SELECT gundb.import_bundle('{bundle}')")).await;
    until(&north, "SELECT step = 1 FROM gundb.schema_status WHERE is_local").await;
    assert_eq!(north.value("SELECT concat(code) FROM sale").await, "n");
    heal(&north).await;
    hub.run("SELECT gundb.review_conflicts()").await;
    assert_eq!(hub.value(CODES).await, "[]");
}

#[tokio::test(flavor = "multi_thread")]
async fn events_do_not_wait_for_a_step_whose_other_scopes_come_later() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let north = firm.shop("north", "north").await;
    hub.run("SET LOCAL ROLE app; SELECT gundb.migrate('UPDATE sale SET code = id WHERE code IS DISTINCT FROM id')")
        .await;
    until(hub, "SELECT count(*) = 2 FROM gundb.schema_status WHERE state = 'done' AND step = 1").await;
    cut(&north).await;
    hub.run("INSERT INTO product VALUES (7)").await;
    let bundle = hub.value("SELECT gundb.export_bundle()").await;
    north.run(&format!("SELECT gundb.import_bundle('{bundle}')")).await;
    until(&north, "SELECT count(*) = 1 FROM product").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_follower_does_not_wait_for_its_events_of_a_withdrawn_scope() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let both = firm.shop("district", "north,south").await;
    let dumped = dump(&firm.server, "district");
    let recovery = both.value("SELECT gundb.recovery_code()").await;
    both.run("UPDATE sale SET total = 5").await;
    until(hub, "SELECT bool_and(total = 5) FROM sale").await;
    hub.run("DROP DATABASE district WITH (FORCE)").await;
    hub.run("SELECT gundb.grant_scope('district', 'south', withdraw => true)").await;
    hub.run("SET LOCAL ROLE app; SELECT gundb.migrate('ALTER TABLE sale ADD size int')").await;
    hub.run("CREATE DATABASE district TEMPLATE template0").await;
    restore(&firm.server, "district", &dumped);
    let restored = firm.server.connect("district").await;
    restored.run(&format!("SELECT gundb.join('{recovery}')")).await;
    until(&restored, "SELECT step = 1 FROM gundb.schema_status WHERE is_local").await;
    assert_eq!(restored.number("SELECT total FROM sale WHERE shop = 'north'").await, 5);
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_follower_warns_of_returned_rows_in_a_scope_that_it_may_not_write() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let both = firm.shop("district", "north,south").await;
    cut(&both).await;
    let dumped = dump(&firm.server, "district");
    let recovery = both.value("SELECT gundb.recovery_code()").await;
    let clock = both.value("SELECT gundb.site_clock()").await;
    both.run("INSERT INTO sale VALUES ('lost', 'south')").await;
    let stick = both.value(&format!("SELECT gundb.export_bundle('{{*}}', '{clock}')")).await;
    hub.run("DROP DATABASE district WITH (FORCE)").await;
    hub.run("CREATE DATABASE district TEMPLATE template0").await;
    restore(&firm.server, "district", &dumped);
    let restored = firm.server.connect("district").await;
    restored.run(&format!("SELECT gundb.join('{recovery}')")).await;
    hub.run("SELECT gundb.grant_scope('district', 'south', withdraw => true)").await;
    heal(&restored).await;
    hub.run("SET LOCAL ROLE app; SELECT gundb.migrate('UPDATE sale SET code = id WHERE code IS NULL')").await;
    until(&restored, "SELECT step = 1 FROM gundb.schema_status WHERE is_local").await;
    restored.run(&format!("SELECT gundb.import_bundle('{stick}')")).await;
    let missed =
        "SELECT concat('[', string_agg(message, ' '), ']') FROM gundb.problem WHERE code = 'step_missed_write'";
    until_says(&restored, missed, "rows of public.sale that a restore had lost. They are back, in scope/south").await;
    restored.run("SELECT gundb.accept_schema()").await;
    assert_eq!(restored.value(missed).await, "[]");
}

#[tokio::test(flavor = "multi_thread")]
async fn script_converts_only_the_stranded_rows_of_a_withdrawn_scope() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let both = firm.shop("district", "north,south").await;
    both.run("INSERT INTO sale (id, shop, code) VALUES ('sent', 'south', 'own code')").await;
    until(hub, "SELECT count(*) = 3 FROM sale").await;
    cut(&both).await;
    both.run("INSERT INTO sale VALUES ('stranded', 'south')").await;
    hub.run("SELECT gundb.grant_scope('district', 'south', withdraw => true)").await;
    both.run("SELECT gundb.resume_peer('hub')").await;
    until_says(&both, "SELECT string_agg(code, ' ') FROM gundb.problem", "changes_unsent").await;
    hub.run("SET LOCAL ROLE app; SELECT gundb.migrate('UPDATE sale SET code = id WHERE code IS DISTINCT FROM id')")
        .await;
    until(&both, "SELECT step = 1 FROM gundb.schema_status WHERE is_local").await;
    let codes = "SELECT string_agg(code, ',' ORDER BY id) FROM sale";
    assert_eq!(both.value(codes).await, "n,secret code,own code,stranded");
    hub.run("SELECT gundb.grant_scope('district', 'south')").await;
    for site in [hub, &both] {
        until_says(site, codes, "n,secret,sent,stranded").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn row_that_arrives_during_a_script_does_not_count_as_converted() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let north = firm.shop("north", "north").await;
    until(hub, "SELECT count(*) = 2 FROM gundb.schema_status WHERE state = 'done'").await;
    let author = firm.server.connect("hub").await;
    let migrate = "SELECT gundb.migrate('UPDATE sale SET code = id WHERE code IS NULL AND EXISTS (TABLE line)')";
    author.run("SET ROLE app; BEGIN ISOLATION LEVEL READ COMMITTED").await;
    author.run(migrate).await;
    north.run("INSERT INTO sale VALUES ('during', 'north')").await;
    until(hub, "SELECT count(*) = 3 FROM sale").await;
    author.run("COMMIT").await;
    until(hub, "SELECT count(code) = 3 FROM sale").await;

    author.run("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE sale").await;
    north.run("INSERT INTO sale VALUES ('hidden', 'north')").await;
    until(hub, "SELECT count(*) = 4 FROM sale").await;
    assert_eq!(author.refusal(migrate).await, "40001");
}

#[tokio::test(flavor = "multi_thread")]
async fn local_objects_of_the_author_stay_out_of_dumps_and_scripts_until_a_script_names_them() {
    let firm = Firm::new(SCOPES).await;
    let hub = &firm.hub;
    let north = firm.shop("north", "north").await;
    until(hub, "SELECT count(*) = 1 FROM gundb.schema_note WHERE name = 'objects'").await;
    let objects = "SELECT concat(to_regclass('by_total'), to_regclass('totals'), to_regproc('one'), '.')";
    hub.run(
        "SET ROLE app; SET gundb.share_ddl = off; CREATE INDEX by_total ON sale (total); CREATE VIEW totals AS SELECT total FROM sale;
         CREATE FUNCTION one() RETURNS int RETURN 1; SET gundb.share_ddl = on; RESET ROLE",
    )
    .await;
    assert_eq!(firm.shop("south", "south").await.value(objects).await, ".");
    hub.run("SET ROLE app").await;
    assert_eq!(hub.refusal("GRANT SELECT ON totals, sale TO PUBLIC").await, "0A000");
    hub.run("SET gundb.share_ddl = off; CREATE TABLE payroll (id int PRIMARY KEY); SET gundb.share_ddl = on").await;
    hub.run("SELECT gundb.migrate('CREATE TABLE room (id int PRIMARY KEY, shop text); CREATE INDEX IF NOT EXISTS by_total ON sale (total)')").await;
    until_says(&north, objects, "by_total.").await;
    assert_eq!(
        hub.number("SELECT count(*) FROM gundb.tracked_table WHERE \"table\"::text IN ('payroll', 'room')").await,
        1
    );
    hub.run("DROP INDEX by_total").await;
    until(&north, "SELECT to_regclass('by_total') IS NULL").await;
}

//! Steps that a follower runs late, and the meaning of `done`.

use super::following::Pair;
use super::world::has;
use crate::scripted::{eventually, until};
use crate::trust::until_says;
use gundb_clusters::Session;

const PRODUCTS: &str = "SELECT concat('[', string_agg(concat(name, ':', price), ' ' ORDER BY name), ']') FROM product";
const PROBLEMS: &str = r#"
    SELECT concat('[', string_agg(code || ': ' || message, ' ' ORDER BY code), ']') FROM gundb.problem
     WHERE "check" IN ('migrations', 'conflicts', 'tables') AND status IN ('WARNING', 'CRITICAL')"#;

async fn recording() -> Pair {
    let pair = Pair::following().await;
    pair.until_north("0 done").await;
    pair.hub.run("SET ROLE app; SET gundb.share_ddl = on").await;
    pair.hub.run("RESET ROLE; GRANT pg_monitor TO app; SET ROLE app").await;
    pair
}

/// Returns the first command of a problem.
async fn command_of(site: &Session, code: &str) -> String {
    site.value(&format!("SELECT steps->0->>'command' FROM gundb.problem WHERE code = '{code}' LIMIT 1")).await
}

#[tokio::test(flavor = "multi_thread")]
async fn script_is_rehearsed_and_leaves_later_rows_alone() {
    let pair = recording().await;
    let Pair { hub, north, .. } = &pair;
    for script in [
        "UPDATE product SET price = price + 1",
        "INSERT INTO product (price) VALUES (1)",
        "INSERT INTO product (name) VALUES (''seed'')",
        "CREATE TABLE copy AS SELECT id FROM product; ALTER TABLE copy ADD PRIMARY KEY (id)",
        "CREATE TABLE kind (id int PRIMARY KEY); /* gundb.once */ INSERT INTO kind VALUES (1)",
    ] {
        assert_eq!(hub.refusal(&format!("SELECT gundb.migrate('{script}')")).await, "0A000", "{script}");
    }
    north.run("SELECT gundb.follow_schema('hub', 'shop', until => 1)").await;
    pair.migrate("SELECT gundb.once('raise', 'UPDATE product SET price = price + 1')").await;
    pair.until_north("1 done").await;
    pair.cut().await;
    north.run("INSERT INTO product (name, price) VALUES ('own', 0), ('doubtful', 0)").await;
    pair.migrate("DELETE FROM product WHERE price = 0").await;
    hub.run("INSERT INTO product (name, price) VALUES ('later', 0)").await;
    pair.heal().await;
    until_says(hub, PRODUCTS, "doubtful").await;
    hub.run("UPDATE product SET name = 'renamed' WHERE name = 'doubtful'").await;
    until_says(north, PRODUCTS, "renamed").await;
    north.run("SELECT gundb.follow_schema('hub', 'shop')").await;
    until_says(hub, PRODUCTS, "[lamp:41 later:0 renamed:0]").await;
    until_says(hub, PROBLEMS, "[step_missed_write: Step 2 ran late at a follower, and left out 1 row").await;
    assert_eq!(north.number("SELECT count(*) FROM pg_trigger WHERE tgname ~ 'pass_over'").await, 0);
    hub.run("SELECT gundb.close_conflicts('product')").await;
    until_says(north, PROBLEMS, "[]").await;

    // Neither can be rehearsed.
    pair.cut().await;
    north.run("INSERT INTO product (name, price) VALUES ('own', 5)").await;
    pair.migrate("DO 'BEGIN ALTER TABLE product ADD size int; UPDATE product SET price = price * 2; END'").await;
    pair.heal().await;
    until_says(hub, PRODUCTS, "[lamp:82 later:0 own:10 renamed:0]").await;
    pair.migrate("CREATE TEMP TABLE new AS SELECT id, price * 2 AS n FROM product; UPDATE product p SET price = n FROM new WHERE new.id = p.id").await;
    pair.until_north("4 done").await;
    assert_eq!(north.value(PRODUCTS).await, "[lamp:164 later:0 own:20 renamed:0]");
}

#[tokio::test(flavor = "multi_thread")]
async fn late_script_passes_over_a_later_row_that_the_follower_has_moved() {
    let pair = Pair::following().await;
    let Pair { hub, north, .. } = &pair;
    north.run("SELECT gundb.follow_schema('hub', 'shop', until => 1)").await;
    pair.migrate("CREATE INDEX ON product (price)").await;
    pair.until_north("1 done").await;
    pair.migrate("UPDATE product SET price = 7 WHERE price = 0").await;
    hub.run("INSERT INTO product (name, price) VALUES ('later', 0)").await;
    until_says(north, PRODUCTS, "later:0").await;
    let change = "UPDATE product SET id = id + 500 WHERE name = 'later'";
    north.run(&format!("DO $$BEGIN FOR i IN 0 .. 1000 LOOP {change}; COMMIT; END LOOP; END$$")).await;
    north.run("SELECT gundb.follow_schema('hub', 'shop')").await;
    pair.until_north("2 done").await;
    assert_eq!(north.value(PRODUCTS).await, "[lamp:40 later:0]");
    until_says(hub, PROBLEMS, "[step_missed_write: Step 2 ran late at a follower, and left out 1 row").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_follower_warns_of_its_rows_that_come_back_after_a_script() {
    let mut pair = Pair::following().await;
    pair.north.run("SELECT gundb.follow_schema('hub', 'shop', until => 1)").await;
    pair.migrate("CREATE INDEX ON product (price)").await;
    pair.migrate("UPDATE product SET price = 7 WHERE price = 0").await;
    pair.north.run("INSERT INTO product (name, price) VALUES ('saved', 0)").await;
    until(&pair.north, "SELECT gundb.sync_now('hub')").await;
    pair.until_north("1 held").await;
    pair.cut().await;
    let backup = pair.restart(1, None).await;
    pair.heal().await;
    pair.north.run("INSERT INTO product (name, price) VALUES ('lost', 0), ('gone', 0)").await;
    pair.north.run("DELETE FROM product WHERE name = 'gone'").await;
    until_says(&pair.hub, PRODUCTS, "[lamp:40 lost:0 saved:0]").await;
    pair.restart(1, Some(backup)).await;
    pair.north.run("SELECT gundb.follow_schema('hub', 'shop')").await;
    until_says(&pair.north, PRODUCTS, "[lamp:40 saved:7]").await;
    pair.heal().await;
    until_says(&pair.hub, PROBLEMS, "[step_missed_write: Step 2 ran late at a follower, and left out 1 row").await;
    assert_eq!(pair.north.value(PRODUCTS).await, "[lamp:40 lost:0 saved:7]");
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_follower_warns_of_its_rows_that_a_stick_brings_long_after_a_script() {
    let mut pair = Pair::following().await;
    pair.migrate("UPDATE product SET price = 1 WHERE price < 0").await;
    pair.until_north("1 done").await;
    pair.cut().await;
    let backup = pair.restart(1, None).await;
    let mut sticks = Vec::new();
    for name in ["first", "second"] {
        pair.north.run(&format!("INSERT INTO product (name, price) VALUES ('{name}', 0)")).await;
        let clock = pair.hub.value("SELECT gundb.site_clock()").await;
        sticks.push(pair.north.value(&format!("SELECT gundb.export_bundle('{{*}}', '{clock}')")).await);
    }
    pair.restart(1, Some(backup)).await;
    pair.heal().await;
    // The script only reads the lost rows.
    pair.migrate("CREATE TABLE offer (id int PRIMARY KEY, price int)").await;
    pair.migrate("UPDATE offer o SET price = p.price FROM product p WHERE p.id = o.id AND o.price <> p.price").await;
    pair.until_north("3 done").await;
    for (stick, rows) in sticks.iter().zip(["1 row", "2 rows"]) {
        pair.north.run(&format!("SELECT gundb.import_bundle('{stick}')")).await;
        until_says(&pair.hub, PROBLEMS, &format!("Step 3 ran late at a follower, and left out {rows}")).await;
    }
    assert!(!pair.hub.value(PROBLEMS).await.contains("Step 1"));
    pair.hub.run("SELECT gundb.close_conflicts('product')").await;
    until_says(&pair.north, PROBLEMS, "[]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn later_rows_of_other_tables_neither_mislead_a_script_nor_stop_a_step() {
    let pair = recording().await;
    let Pair { hub, north, .. } = &pair;
    hub.run("CREATE TABLE offer (product int PRIMARY KEY); CREATE TABLE tag (id int PRIMARY KEY); INSERT INTO offer VALUES (1)").await;
    hub.run("SELECT gundb.track_schema()").await;
    until(north, "SELECT count(*) = 1 FROM pg_class WHERE relname = 'tag' AND relhastriggers").await;
    north.run("SELECT gundb.follow_schema('hub', 'shop', until => 1)").await;
    pair.migrate("DELETE FROM product WHERE id NOT IN (TABLE offer)").await;
    hub.run("ALTER TABLE tag ADD name text NOT NULL").await;
    hub.run("DELETE FROM offer; INSERT INTO tag VALUES (1, 'later')").await;
    until(north, "SELECT count(*) = 1 FROM tag").await;
    north.run("SELECT gundb.follow_schema('hub', 'shop')").await;
    pair.until_north("3 done").await;
    until_says(hub, PROBLEMS, "Step 2 ran late").await;
    assert_eq!(north.value("SELECT concat(p.name, t.name) FROM product p, tag t").await, "lamplater");

    pair.migrate("SELECT gundb.untrack_table('tag')").await;
    pair.until_north("4 done").await;
    hub.run("ALTER TABLE tag DROP CONSTRAINT tag_pkey; ALTER TABLE tag ADD CONSTRAINT pk PRIMARY KEY (id)").await;
    pair.until_north("5 done").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn script_that_untracks_a_table_warns_unless_it_skips_it() {
    let pair = recording().await;
    let warnings = || pair.servers[0].log_count("followers will track table");
    pair.migrate("CREATE TABLE tag (id int PRIMARY KEY)").await;
    pair.until_north("1 done").await;
    until(&pair.north, "SELECT relhastriggers FROM pg_class WHERE relname = 'tag'").await;
    pair.migrate("SELECT gundb.untrack_table('tag'); SELECT gundb.track_table('tag')").await;
    assert_eq!(warnings(), 0);
    pair.until_north("2 done").await;
    // North hears of the new patterns with the next step, and so has nothing to untrack in the last one.
    pair.cut().await;
    pair.migrate("SELECT gundb.untrack_table('tag')").await;
    assert_eq!(warnings(), 1);
    pair.hub.run("SELECT gundb.track_schema()").await;

    pair.migrate("SELECT gundb.track_schema('public', skip => '{tag,runs}'); SELECT gundb.untrack_table('tag')").await;
    assert_eq!(warnings(), 1);
    pair.heal().await;
    // North has tracked its schema again once it tracks a later table.
    pair.migrate("CREATE TABLE later (id int PRIMARY KEY)").await;
    until(&pair.north, "SELECT count(*) = 1 FROM pg_class WHERE relname = 'later' AND relhastriggers").await;
    let triggers = "SELECT count(*) FROM pg_trigger WHERE tgrelid = 'tag'::regclass";
    assert_eq!(pair.north.number(triggers).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_write_can_come_between_a_script_and_its_report() {
    let pair = recording().await;
    pair.migrate("DELETE FROM product WHERE price = 0; INSERT INTO runs VALUES ('script')").await;
    pair.until_north("1 done").await;
    let reported = "SELECT string_agg(data->'position'->>'number', ' ') FROM gundb.definition
                     WHERE key = 'gundb_schema' AND xmin = (SELECT xmin FROM runs)";
    assert_eq!(pair.north.value(reported).await, "1");
}

const OWN_CODE: &str = "SELECT code::text FROM product WHERE name = 'own'";
const OWN_CODES: &str =
    "FROM gundb.event WHERE data ? 'code' AND key = (SELECT id::text FROM product WHERE name = 'own')";

/// Waits until both sites have the same events of the code, and show the earliest. Two sites can stamp alike.
async fn until_earliest_code_holds(Pair { hub, north, .. }: &Pair) {
    let codes = format!("SELECT data->>'code' {OWN_CODES} ORDER BY hlc, site");
    eventually(async || {
        let mut seen = Vec::new();
        for site in [hub, north] {
            seen.push((site.rows(&codes).await.concat(), site.rows(OWN_CODE).await.concat()));
        }
        let holds = seen[0] == seen[1] && seen[0].0.get(..1) == Some(&seen[0].1);
        (!holds).then(|| format!("events and rows: {seen:?}"))
    })
    .await;
    assert_eq!(hub.number("SELECT count(*) FROM gundb.table_conflicts('product')").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn late_follower_keeps_the_value_that_a_default_has_given_elsewhere() {
    let pair = recording().await;
    let Pair { hub, north, .. } = &pair;
    pair.cut().await;
    north.run("INSERT INTO product (name, price) VALUES ('own', 5)").await;
    hub.run("ALTER TABLE product ADD code uuid NOT NULL DEFAULT gen_random_uuid()").await;
    pair.heal().await;
    pair.until_north("1 done").await;
    hub.run("RESET ROLE").await;
    until_earliest_code_holds(&pair).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn author_takes_the_value_that_a_default_has_given_earlier_at_a_follower() {
    let pair = recording().await;
    let Pair { hub, north, .. } = &pair;
    hub.run("CREATE TABLE tag (id int PRIMARY KEY)").await;
    pair.until_north("1 done").await;
    north.run("SELECT gundb.follow_schema('hub', 'shop', until => 1)").await;
    pair.cut().await;
    north.run("INSERT INTO product (name, price) VALUES ('own', 5)").await;
    hub.run("ALTER TABLE product ADD code uuid NOT NULL DEFAULT gen_random_uuid()").await;
    hub.run("RESET ROLE").await;
    // The hub gets the row, but cannot give it a value before north has.
    let locker = pair.servers[0].connect("hub").await;
    locker.run("BEGIN; LOCK product IN SHARE MODE").await;
    pair.heal().await;
    until(hub, "SELECT EXISTS (TABLE gundb.pending)").await;
    until_says(north, "SELECT message FROM gundb.check_health('migrations')", "At step 2: hub").await;
    pair.cut().await;
    north.run("SELECT gundb.follow_schema('hub', 'shop')").await;
    until(north, &format!("SELECT count(*) = 1 {OWN_CODES}")).await;
    let code = north.value(OWN_CODE).await;
    locker.run("COMMIT").await;
    until(hub, &format!("SELECT count(*) = 1 {OWN_CODES}")).await;
    assert_ne!(hub.value(OWN_CODE).await, code);
    pair.heal().await;
    until_earliest_code_holds(&pair).await;
    assert_eq!(hub.value(OWN_CODE).await, code);
}

#[tokio::test(flavor = "multi_thread")]
async fn write_beside_the_end_of_a_generated_column_warns() {
    let pair = recording().await;
    let Pair { hub, north, .. } = &pair;
    hub.run("INSERT INTO product (name, price) VALUES ('tea', 5)").await;
    hub.run("ALTER TABLE product ADD gross numeric GENERATED ALWAYS AS (price * 2) STORED").await;
    pair.until_north("1 done").await;
    until(north, "SELECT gundb.sync_now('hub')").await;
    pair.cut().await;
    north.run("UPDATE product SET price = 11 WHERE name = 'tea'").await;
    hub.run("ALTER TABLE product ALTER gross DROP EXPRESSION").await;
    pair.heal().await;
    hub.run("RESET ROLE").await;
    until_says(hub, "SELECT string_agg(code, ' ') FROM gundb.problem", "step_missed_write").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn script_that_sets_a_time_must_leave_the_rows_that_have_it() {
    let pair = recording().await;
    pair.hub.run("INSERT INTO product (name, price) VALUES ('tea', 5)").await;
    let script = "ALTER TABLE product ADD ends timestamptz; UPDATE product SET ends = now() + interval '30 days'";
    assert_eq!(pair.hub.refusal(&format!("SELECT gundb.migrate($${script}$$)")).await, "0A000");
    pair.migrate(&format!("{script} WHERE ends IS NULL")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn script_tracks_only_its_own_tables() {
    let pair = recording().await;
    pair.hub.run("CREATE TABLE secret (id int PRIMARY KEY); SELECT gundb.track_schema(skip => '{secret}')").await;
    pair.migrate("ALTER TABLE secret RENAME TO credential").await;
    pair.migrate("CREATE TABLE other (id int PRIMARY KEY)").await;
    let tracked = "SELECT string_agg(stream, ' ') FROM gundb.tracked_table WHERE stream IN ('credential', 'other')";
    assert_eq!(pair.hub.value(tracked).await, "other");
}

#[tokio::test(flavor = "multi_thread")]
async fn write_that_a_step_had_not_seen_is_converted_or_warns() {
    let pair = recording().await;
    let Pair { hub, north, .. } = &pair;
    hub.run(
        "CREATE TABLE note (id int PRIMARY KEY, body text); CREATE TABLE sale (year int PRIMARY KEY) PARTITION BY RANGE (year);
         CREATE TABLE old_sale PARTITION OF sale FOR VALUES FROM (0) TO (10); INSERT INTO sale VALUES (1);
         INSERT INTO note VALUES (1, 'first'); SELECT gundb.track_schema()",
    )
    .await;
    pair.until_north("1 done").await;
    pair.cut().await;
    north
        .run("UPDATE product SET price = 55; INSERT INTO note VALUES (2, 'second'); INSERT INTO sale VALUES (2)")
        .await;
    pair.migrate("ALTER TABLE product ADD cents int; UPDATE product SET cents = price * 100 WHERE cents IS DISTINCT FROM price * 100")
        .await;
    hub.run("DROP TABLE note, old_sale").await;
    hub.run("CREATE TABLE note (id int PRIMARY KEY, body text); INSERT INTO note VALUES (1, 'anew'); SELECT gundb.track_schema()").await;
    pair.heal().await;
    pair.until_north("4 done").await;
    until(hub, "SELECT cents = 5500 FROM product").await;
    until_says(north, "SELECT concat('[', string_agg(body, ' '), ']') FROM note", "[anew]").await;
    until(hub, "SELECT count(*) = 2 FROM gundb.problem WHERE code = 'removed_table_written'").await;
    assert_eq!(hub.rows(&command_of(hub, "removed_table_written").await).await[0][0], "2");
    hub.run("SELECT gundb.accept_schema()").await;
    until_says(hub, PROBLEMS, "[]").await;

    pair.cut().await;
    north.run("UPDATE product SET name = 'lantern'").await;
    hub.run("UPDATE product SET cents = NULL; INSERT INTO django_migrations (name) VALUES ('data')").await;
    north.run("INSERT INTO note VALUES (7, 'own')").await;
    hub.run("ALTER TABLE note ADD no serial").await;
    pair.heal().await;
    until_says(hub, PROBLEMS, "Step 5 has changed 1 row of").await;
    until_says(hub, PROBLEMS, "Step 6 has added a serial column").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn everyday_migrations_stop_no_follower() {
    let pair = recording().await;
    let Pair { hub, north, .. } = &pair;
    let migrations = [
        "CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE SEQUENCE ticket;
         CREATE TABLE job (id int PRIMARY KEY, state text CONSTRAINT known CHECK (state = 'new'), mood mood) PARTITION BY LIST (id);
         CREATE TABLE job_rest PARTITION OF job DEFAULT; INSERT INTO job VALUES (1, 'new', 'sad'), (2, 'new', 'glad');
         SELECT gundb.track_schema(skip => '{runs,ticket}')",
        "ALTER TABLE job DROP CONSTRAINT known; UPDATE job SET state = 'open'; ALTER TABLE job ADD CHECK (state = 'open')",
        "UPDATE job SET mood = 'glad'; CREATE TYPE new_mood AS ENUM ('glad', 'mad');
         ALTER TABLE job ALTER mood TYPE new_mood USING mood::text::new_mood; DROP TYPE mood; ALTER TYPE new_mood RENAME TO mood",
        "DELETE FROM job WHERE id = 1; CREATE TABLE job_1 PARTITION OF job FOR VALUES IN (1); INSERT INTO job VALUES (1, 'open', 'glad')",
        "CREATE POLICY own ON job TO reader USING (false); ALTER POLICY own ON job USING (true)",
        "ALTER POLICY own ON job TO reader; DROP POLICY own ON job; ALTER SEQUENCE product_id_seq RESTART WITH 5000 CACHE 1",
        "RESET ROLE; ALTER TABLE product DISABLE TRIGGER ALL; ALTER TABLE product ENABLE TRIGGER ALL; SET ROLE app",
        "CREATE TEMP TABLE scratch (a int, b int); CREATE STATISTICS both_columns ON a, b FROM scratch;
         SET gundb.share_ddl = off; CREATE TABLE own (a int); SET gundb.share_ddl = on; CREATE INDEX ON product (price)",
        "ALTER TABLE own ADD b int; CREATE INDEX ON own (b); DROP TABLE own; INSERT INTO django_migrations (name) VALUES ('second')",
        "SET gundb.share_ddl = off; CREATE VIEW mine AS SELECT 1 AS n; CREATE FUNCTION one() RETURNS int RETURN 1;
         CREATE FUNCTION two() RETURNS int RETURN 2; CREATE FUNCTION three() RETURNS int RETURN 3;
         SET gundb.share_ddl = on; COMMENT ON TABLE job IS 'a'",
        "ALTER FUNCTION one STABLE; ALTER FUNCTION one() OWNER TO app; DROP FUNCTION three;
         CREATE OR REPLACE FUNCTION two() RETURNS int RETURN 2; CREATE VIEW twos AS SELECT two()",
        "ALTER FUNCTION two RENAME TO pair; GRANT EXECUTE ON FUNCTION one TO PUBLIC",
        "INSERT INTO django_migrations (name) VALUES ('third'); DELETE FROM django_migrations WHERE name = 'first'",
    ];
    for (migration, step) in migrations.into_iter().zip(1..) {
        hub.run(migration).await;
        pair.until_north(&format!("{step} done")).await;
    }
    assert_eq!(north.number("SELECT pair()::bigint").await, 2);
    for refused in [
        "CREATE TABLE copy (LIKE scratch)",
        "EXPLAIN ANALYZE CREATE TABLE copy AS TABLE product",
        "CREATE VIEW ours AS TABLE mine",
        "ALTER TABLE job ADD rank int DEFAULT one()",
    ] {
        assert_eq!(hub.refusal(refused).await, "0A000", "{refused}");
    }
    let jobs = "SELECT string_agg(concat(tableoid::regclass, job), ' ' ORDER BY id) FROM job";
    until_says(north, jobs, "job_1(1,open,glad) job_rest(2,open,glad)").await;
    assert_eq!(north.value("SELECT string_agg(name, ' ' ORDER BY id) FROM django_migrations").await, "second third");
    hub.run("RESET ROLE").await;
    let last = hub.value("SELECT data->>'body' FROM tracked.gundb_schema ORDER BY hlc DESC LIMIT 1").await;
    assert!(last.contains("third") && !last.contains("second"), "{last}");
    until_says(hub, PROBLEMS, "[]").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn follower_is_done_only_with_the_whole_schema_and_no_wider_rights() {
    let pair = recording().await;
    let Pair { hub, north, .. } = &pair;
    hub.run("CREATE FUNCTION run(text) RETURNS void LANGUAGE plpgsql AS 'BEGIN EXECUTE $1; END'").await;
    hub.run("SELECT run('CREATE INDEX unsent ON product (price)')").await;
    has(
        hub.value(PROBLEMS).await,
        "schema_unrecorded: This has changed without a step, so followers lack it: index public.unsent",
    );
    hub.run("SELECT gundb.accept_schema(); CREATE INDEX sent ON runs (step); SELECT run('ALTER TABLE runs ENABLE ROW LEVEL SECURITY')").await;
    pair.until_north("2 differs table public.runs is () instead of (row security)").await;
    north.run("SELECT gundb.accept_schema()").await;
    until_says(hub, PROBLEMS, "[]").await;
    north.run("SET gundb.share_ddl = off; DROP INDEX sent").await;
    has(north.value(PROBLEMS).await, "index public.sent of table public.runs is missing");
    north.run("CREATE INDEX sent ON runs (step)").await;

    hub.run("ALTER DEFAULT PRIVILEGES FOR ROLE app REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC; CREATE FUNCTION secret() RETURNS int RETURN 1").await;
    hub.run("RESET ROLE; CREATE VIEW names AS SELECT name FROM product; ALTER VIEW names OWNER TO reader").await;
    pair.until_north("3 failed step 4 fails with error 42704").await;
    assert_eq!(north.value("SELECT has_function_privilege('public', 'secret()', 'EXECUTE')").await, "f");
    north.run("CREATE ROLE reader ROLE shop; GRANT CREATE ON SCHEMA public TO reader; SELECT gundb.follow_schema('hub', 'shop')").await;
    pair.until_north("4 done").await;
    assert_eq!(north.value("SELECT viewowner FROM pg_views WHERE viewname = 'names'").await, "reader");
    north.run("ALTER SCHEMA public OWNER TO postgres; GRANT ALL ON SCHEMA public TO shop").await;
    hub.run("REVOKE USAGE ON SCHEMA public FROM PUBLIC").await;
    pair.until_north("A superuser of that site must run: SET gundb.share_ddl = off; REVOKE USAGE").await;
    north.run("REVOKE USAGE ON SCHEMA public FROM PUBLIC; SELECT gundb.follow_schema('hub', 'shop')").await;
    pair.until_north("5 done").await;
}

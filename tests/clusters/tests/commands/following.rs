//! A hub on PostgreSQL 15 whose schema travels to an empty database on the newest version.

use super::Store;
use super::world::has;
use crate::retention::SETTINGS;
use crate::scripted::until;
use crate::trust::{dump, restore, until_says};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session, Stop};

const SCHEMA: &str = r#"
    SELECT gundb.set_site_name('hub'), gundb.create_stream('moves');
    CREATE ROLE app LOGIN; CREATE ROLE reader; GRANT ALL ON SCHEMA public TO app; SELECT gundb.grant_admin('app');
    SET ROLE app;
    CREATE TABLE product (id serial PRIMARY KEY, title text UNIQUE, price int);
    CREATE TABLE django_migrations (id serial PRIMARY KEY, name text, product int DEFAULT 1 REFERENCES product);
    CREATE TABLE runs (step text);
    INSERT INTO product (title, price) VALUES ('lamp', 40); INSERT INTO django_migrations (name) VALUES ('first');
    CREATE MATERIALIZED VIEW total AS SELECT sum(price) FROM product;
    GRANT SELECT ON product TO reader, pg_monitor;
    SELECT gundb.track_schema(skip => '{runs}',
        options => '{"*": {"history": "%_events"}, "product": {"check": {"priced": "SELECT FROM product WHERE price < 0"}}}');
    ALTER TABLE product RENAME title TO name;
    RESET ROLE"#;
const HEALTH: &str = "SELECT status, ' ', message FROM gundb.check_health('migrations')";
const RUNS: &str = "SELECT coalesce(string_agg(step, ' '), '') FROM runs";
const MIGRATOR: &str = "FROM pg_stat_activity WHERE backend_type = 'gundb migration'";

pub struct Pair {
    pub servers: [Cluster; 2],
    pub hub: Session,
    pub north: Session,
}

impl Pair {
    async fn apart() -> Pair {
        let servers = [Postgres::fifteen(), Postgres::all().pop().unwrap()].map(|it| Cluster::start(&it, &SETTINGS));
        let hub = servers[0].database("hub").await;
        hub.run(SCHEMA).await;
        servers[1].connect("postgres").await.run("CREATE DATABASE north TEMPLATE template0").await;
        Pair { north: servers[1].connect("north").await, hub, servers }
    }

    pub async fn following() -> Pair {
        let pair = Pair::apart().await;
        let said = pair.at(1).says(&["join", &pair.invite(&pair.address()), "--owner", "shop", "--follow"]);
        has(said, "1 of 1 shared tables");
        pair
    }

    fn at(&self, site: usize) -> Store {
        Store { at: url(self.servers[site].home(), "postgres", ["hub", "north"][site]) }
    }

    fn address(&self) -> String {
        self.at(0).at.replace("postgres@", "")
    }

    fn invite(&self, address: &str) -> String {
        self.at(0).says(&["invite", "north", "--schema", "--accept", "any", "--address", address]).trim().to_owned()
    }

    pub async fn migrate(&self, script: &str) -> i64 {
        self.hub.number(&format!("SELECT gundb.migrate($script${script}$script$)")).await
    }

    async fn replace(&self, step: i64, script: &str) {
        self.hub.run(&format!("SELECT gundb.migrate($script${script}$script$, replaces => {step})")).await;
    }

    /// Waits until the hub says this of north.
    pub async fn until_north(&self, part: &str) {
        let status = "SELECT concat_ws(' ', step, state, problem) FROM gundb.schema_status WHERE site = 'north'";
        until_says(&self.hub, status, part).await;
    }

    pub async fn cut(&self) {
        self.north.run("SELECT gundb.pause_peer('hub')").await;
        until(&self.hub, "SELECT count(*) = 0 FROM pg_stat_activity WHERE usename = 'gundb_north'").await;
    }

    pub async fn heal(&self) {
        self.north.run("SELECT gundb.resume_peer('hub')").await;
    }

    async fn assert_data_flows(&self) {
        let id = self.hub.number("INSERT INTO product (price) VALUES (1) RETURNING id").await;
        until(&self.north, &format!("SELECT count(*) = 1 FROM product WHERE id = {id}")).await;
    }

    /// Restarts the hub (0) or north (1), from a backup if one is given. Returns its files from before.
    pub async fn restart(&mut self, site: usize, backup: Option<Cluster>) -> Cluster {
        let server = &mut self.servers[site];
        server.stop(Stop::Fast);
        let copy = server.copy_stopped();
        backup.into_iter().for_each(|backup| server.put_back(backup));
        server.launch();
        *[&mut self.hub, &mut self.north][site] = server.connect(["hub", "north"][site]).await;
        copy
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn follower_that_was_cut_off_runs_each_step_among_its_events() {
    let pair = Pair::following().await;
    let Pair { hub, north, .. } = &pair;
    assert_eq!(north.value("SELECT concat(name, sum) FROM django_migrations, total").await, "first40");
    has(north.rows(HEALTH).await.concat().concat(), "role \"reader\" does not exist");
    assert_eq!(north.value("SELECT has_table_privilege('pg_monitor', 'product', 'SELECT')").await, "t");
    has(north.value("SELECT gundb.table_options('product') FROM tracked.product_events").await, "priced");
    assert_eq!(north.refusal("CREATE INDEX ON product (price)").await, "55000");
    north.run("CREATE TABLE IF NOT EXISTS product (); CREATE TEMP TABLE scratch ()").await;

    pair.cut().await;
    north.run("INSERT INTO product (name, price) VALUES ('cup', 3), ('gift', NULL)").await;
    hub.run("SET ROLE app; SET gundb.share_ddl = on; SET TimeZone = 'Asia/Tokyo'").await;
    pair.migrate("ALTER TABLE product ADD cents int; UPDATE product SET cents = price * 100 WHERE cents IS NULL").await;
    for statements in [
        // The step would fail on the row that comes after it.
        "ALTER TABLE product ADD CONSTRAINT cheap CHECK (price < 50)",
        "ALTER TABLE product DROP CONSTRAINT cheap; INSERT INTO product (name, price) VALUES ('sofa', 900)",
        "CREATE TABLE color (id int PRIMARY KEY, since timestamptz DEFAULT '2027-01-01 09:00'); INSERT INTO color VALUES (1);
         ALTER TABLE product ADD color int DEFAULT 1 REFERENCES color; SELECT gundb.track_schema()",
        "ALTER TABLE product ADD label text; UPDATE product SET label = name; ALTER TABLE product ALTER label SET NOT NULL,
         ALTER label SET DEFAULT ''; INSERT INTO django_migrations (name) VALUES ('label')",
        "CREATE INDEX CONCURRENTLY ON product (label)",
    ] {
        hub.run(statements).await;
    }
    hub.run("RESET ROLE").await;
    pair.heal().await;
    pair.until_north("4 failed step 5 fails with error 23502").await;
    has(north.rows(HEALTH).await.concat().concat(), "The statement: ALTER TABLE product ALTER label SET NOT NULL");
    has(hub.rows(HEALTH).await.concat().concat(), "CRITICAL Site north cannot follow");
    has(pair.at(0).says(&["schema", "status"]), "contains null values");
    let (web, browser, cookie) = super::console::log_in_at(&pair.at(0));
    let page = browser.page("/tables", &cookie);
    has(page.clone(), "Step 5 fails at <bdi>north</bdi>");
    has(page, "cannot follow the schema: step 5");
    drop(web);
    pair.assert_data_flows().await;

    north.run("SELECT gundb.follow_schema('hub', 'shop', until => 5)").await;
    pair.replace(5, "ALTER TABLE product ADD label text; UPDATE product SET label = name WHERE label IS NULL").await;
    pair.until_north("5 differs table public.product lacks column label text NOT NULL").await;
    north
        .run(
            "SET LOCAL gundb.share_ddl = off; ALTER TABLE product ALTER label SET NOT NULL, ALTER label SET DEFAULT ''",
        )
        .await;
    north.run("SELECT gundb.follow_schema('hub', 'shop', until => 5)").await;
    pair.until_north("5 held").await;
    north.run("SELECT gundb.follow_schema('hub', 'shop')").await;
    pair.until_north("6 done").await;
    let rows = "SELECT string_agg(p::text, ' ' ORDER BY id) FROM product p";
    until_says(hub, rows, &north.value(rows).await).await;
    has(hub.value(rows).await, "cup,3,300,1,cup");
    assert_eq!(north.number("INSERT INTO django_migrations (name) VALUES ('next') RETURNING id").await, 3);
    assert_eq!(north.value("INSERT INTO color VALUES (2) RETURNING since = '2027-01-01 00:00Z'").await, "t");

    // A step that was replaced before it arrived does not run.
    pair.cut().await;
    pair.replace(pair.migrate("INSERT INTO runs VALUES ('wrong')").await, "INSERT INTO runs VALUES ('right')").await;
    pair.heal().await;
    pair.until_north("7 done").await;
    // Steps that leave the tables as they were are not taken for done.
    north.run("SELECT gundb.follow_schema(NULL)").await;
    pair.migrate("ALTER TABLE product ADD passing int; INSERT INTO runs VALUES ('passing')").await;
    pair.migrate("ALTER TABLE product DROP passing").await;
    until(north, "SELECT max(step) = 9 FROM gundb.migration").await;
    north.run("SELECT gundb.follow_schema('hub', 'shop')").await;
    pair.until_north("9 done").await;
    assert_eq!(north.value(RUNS).await, "right passing");
    let unrecorded = pair.servers[0].client("psql").args(["-Xc", "CREATE INDEX ON product (cents)", "hub"]).output();
    has(String::from_utf8(unrecorded.unwrap().stderr).unwrap(), "does not reach the sites that follow");
    let fill =
        "SET gundb.share_ddl = on; ALTER TABLE product ADD net int; UPDATE product SET net = price; DELETE FROM runs";
    let said =
        String::from_utf8(pair.servers[0].client("psql").args(["-Xc", fill, "hub"]).output().unwrap().stderr).unwrap();
    has(said.clone(), "public.product without the rows that followers have yet to send");
    has(said, "public.runs only at this site");
    pair.until_north("10 done").await;

    north.run("CREATE DATABASE copy TEMPLATE template0").await;
    restore(&pair.servers[1], "copy", &dump(&pair.servers[1], "north"));
}

#[tokio::test(flavor = "multi_thread")]
async fn stick_brings_schema_and_rows_and_no_step_runs_unasked() {
    let pair = Pair::apart().await;
    let directory = tempfile::TempDir::new().unwrap();
    let stick = format!("file://{}", directory.path().display());
    pair.hub.run("CREATE FUNCTION raw(int) RETURNS int LANGUAGE internal AS 'int4abs'").await;
    // This transaction has more bundles than a connection buffers.
    let noise = "(SELECT to_jsonb(string_agg(md5(n || ' ' || part), '')) FROM generate_series(1, 4000) part)";
    pair.hub
        .run(&format!("INSERT INTO moves (type, data) SELECT 'Moved', {noise} FROM generate_series(1, 150) n"))
        .await;
    let join = ["join", &pair.invite(&stick), "--owner", "shop", "--address", &stick, "--timeout", "300"];
    pair.at(0).says(&["sync", "--once"]);
    has(pair.at(1).fails(&join).1, "The statement: CREATE FUNCTION public.raw");

    has(pair.at(0).says(&["schema", "publish", "--skip", "raw"]), "on its way");
    has(pair.at(0).says(&["schema", "publish", "--skip", "raw"]), "up to date");
    pair.migrate("INSERT INTO runs VALUES ('unasked')").await;
    pair.at(0).says(&["sync", "--once"]);
    let joined = pair.at(1).run(&join, "");
    has(String::from_utf8(joined.stderr).unwrap(), "sequences give no keys");
    assert_eq!(pair.north.value("SELECT name FROM product").await, "lamp");
    assert_eq!(pair.north.number("SELECT count(*) FROM moves").await, 150);
    pair.north.run("CREATE INDEX ON product (price)").await;
    assert_eq!(pair.north.value("SELECT state FROM gundb.migration WHERE site = 'north'").await, "unknown");
    assert_eq!(pair.north.value(RUNS).await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn script_has_only_the_rights_of_the_owner_and_needs_the_signature() {
    let pair = Pair::following().await;
    let Pair { hub, north, .. } = &pair;
    pair.migrate(
        "RESET ROLE; RESET SESSION AUTHORIZATION;
         CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.runs VALUES (current_user); RETURN NULL; END';
         CREATE CONSTRAINT TRIGGER tell AFTER INSERT ON django_migrations INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION tell();
         CREATE CONSTRAINT TRIGGER tell AFTER UPDATE ON product INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION tell();
         ALTER TABLE product ENABLE REPLICA TRIGGER tell; ALTER TABLE django_migrations ENABLE ALWAYS TRIGGER tell",
    )
    .await;
    hub.run("UPDATE product SET price = 41").await;
    until(north, "SELECT price = 41 FROM product").await;
    assert_eq!(north.value("SELECT string_agg(DISTINCT step, ' ') FROM runs").await, "shop");
    north.run("TRUNCATE runs").await;

    let step = pair.migrate("COPY runs TO PROGRAM 'cat'").await;
    pair.until_north("error 42501").await;
    for (script, error) in [
        ("SET ROLE postgres", "permission denied to set role"),
        ("DELETE FROM gundb.schema_note", "permission denied for table"),
        ("SELECT name::int FROM product", "error 22P02"),
    ] {
        pair.replace(step, script).await;
        pair.until_north(error).await;
    }
    assert_eq!(hub.number("SELECT count(*) FROM gundb.definition WHERE data::text ~ 'lamp'").await, 0);
    north.run("GRANT pg_read_server_files TO shop").await;
    pair.replace(step, "INSERT INTO runs VALUES ('signed')").await;
    pair.until_north("may reach the server's files").await;
    until_says(north, "SELECT script FROM gundb.migration", "signed").await;

    // Each change is one that a relay could make where signatures of events are not required.
    north.run("CREATE TEMP TABLE whole AS SELECT * FROM tracked.gundb_schema").await;
    let tamper = async |change: &str| {
        let trigger = "ALTER TABLE tracked.gundb_schema DISABLE TRIGGER gundb_guard";
        let of_step = format!("(w.meta->>'head')::jsonb #>> '{{after,number}}' = '{}'", step - 1);
        north
            .run(&format!(
                "{trigger}; UPDATE tracked.gundb_schema s SET {change} FROM whole w WHERE w.id = s.id AND {of_step}"
            ))
            .await;
        north.run("REVOKE pg_read_server_files FROM shop; SELECT gundb.follow_schema('hub', 'shop')").await;
    };
    tamper("data = replace(w.data::text, 'signed', 'altered')::jsonb").await;
    until_says(north, HEALTH, "not the one that its author has signed").await;
    for meta in [
        r#"w.meta || '{"gundb.forgotten": ""}'"#,
        "w.meta - 'signature'",
        "replace(w.meta::text, 'tables', 'Tables')::jsonb",
    ] {
        tamper(&format!("data = w.data, meta = {meta}")).await;
        until_says(north, HEALTH, "CRITICAL Site north cannot follow the schema: step 2 has not arrived whole").await;
    }
    // Another site's copy does not count either.
    north.run("INSERT INTO tracked.gundb_schema (type, data, meta) SELECT type, data, meta FROM whole").await;
    pair.assert_data_flows().await;
    assert_eq!(north.value(RUNS).await, "");
    pair.replace(step, "INSERT INTO runs VALUES ('again')").await;
    pair.until_north("2 done").await;
    hub.run("INSERT INTO tracked.gundb_schema (type, data, meta) SELECT type, data, meta FROM tracked.gundb_schema")
        .await;
    hub.run("SELECT gundb.revert('gundb_schema', ARRAY(SELECT DISTINCT id FROM tracked.gundb_schema))").await;
    pair.migrate("INSERT INTO runs VALUES ('last')").await;
    pair.until_north("3 done").await;
    assert_eq!(north.value(RUNS).await, "again last");

    pair.migrate(
        "CREATE FUNCTION same(oid, regclass) RETURNS boolean RETURN true;
         CREATE OPERATOR = (FUNCTION = same, LEFTARG = oid, RIGHTARG = regclass)",
    )
    .await;
    pair.until_north("4 done").await;
    has(pair.at(1).fails(&["table", "advise", "public"]).1, "does not call function public.same");
    let named = Store { at: pair.at(1).at + "?application_name=cron" };
    has(named.fails(&["table", "advise", "public"]).1, "does not call function public.same");
    pair.migrate("SELECT pg_terminate_backend(pg_backend_pid()) WHERE current_user = 'shop'").await;
    pair.until_north("failed step 5 fails with the end of its process").await;
    pair.assert_data_flows().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn step_runs_once_through_kills_and_restores_of_its_author() {
    let mut pair = Pair::following().await;
    let backup = pair.restart(0, None).await;
    pair.north.run("SELECT pg_advisory_lock(1)").await;
    pair.hub.run("SET ROLE app").await;
    pair.migrate(
        "CREATE TABLE color (id int PRIMARY KEY); INSERT INTO runs VALUES ('one'); SELECT pg_advisory_xact_lock(1)",
    )
    .await;
    pair.hub.run("INSERT INTO color VALUES (1); RESET ROLE").await;
    until(&pair.north, &format!("SELECT count(pg_terminate_backend(pid)) = 1 {MIGRATOR} AND wait_event = 'advisory'"))
        .await;
    until_says(&pair.north, HEALTH, "WARNING Site north waits for the schema: step 1 is put off").await;
    until(&pair.north, &format!("SELECT count(*) = 1 {MIGRATOR} AND wait_event = 'advisory'")).await;
    pair.servers[1].stop(Stop::Immediate);
    pair.servers[1].launch();
    pair.north = pair.servers[1].connect("north").await;
    pair.until_north("1 done").await;
    until(&pair.north, "SELECT count(*) = 1 FROM color").await;

    let backup = pair.restart(0, Some(backup)).await;
    until_says(&pair.hub, RUNS, "one").await;
    until(&pair.hub, "SELECT count(*) = 1 FROM color").await;
    pair.migrate("INSERT INTO runs VALUES ('lost')").await;
    pair.until_north("2 done").await;
    pair.cut().await;
    pair.restart(0, Some(backup)).await;
    assert_eq!(pair.migrate("INSERT INTO runs VALUES ('new')").await, 2);
    pair.heal().await;
    pair.until_north("failed there are two steps 2").await;
    assert_eq!(pair.hub.refusal("SELECT gundb.migrate('SELECT 1')").await, "55000");
    pair.replace(2, "INSERT INTO runs VALUES ('mended')").await;
    pair.until_north("2 done").await;
    assert_eq!([pair.hub.value(RUNS).await, pair.north.value(RUNS).await], ["one new", "one lost mended"]);

    pair.north.run("SELECT gundb.follow_schema('hub', 'shop', until => 2)").await;
    pair.migrate("INSERT INTO runs VALUES ('stolen')").await;
    pair.assert_data_flows().await;
    pair.north.run("SELECT gundb.revoke_site('hub'), gundb.follow_schema('hub', 'shop')").await;
    until_says(&pair.north, HEALTH, "its author is revoked").await;
    pair.north.run("SELECT gundb.track_schema(begins => true)").await;
    assert_eq!(pair.north.number("SELECT gundb.migrate('INSERT INTO runs VALUES (3)')").await, 3);
    assert_eq!(pair.north.value(RUNS).await, "one lost mended 3");
}

#[tokio::test(flavor = "multi_thread")]
async fn author_that_repeats_its_lost_step_warns_of_writes_to_what_it_has_dropped() {
    let mut pair = Pair::following().await;
    pair.migrate("CREATE TABLE color (id int PRIMARY KEY); ALTER TABLE color OWNER TO app").await;
    pair.until_north("1 done").await;
    pair.north.run("SELECT gundb.follow_schema('hub', 'shop', until => 1)").await;
    let backup = pair.restart(0, None).await;
    pair.migrate("ALTER TABLE product DROP name; DROP TABLE color").await;
    until(&pair.north, "SELECT max(step) = 2 FROM gundb.migration").await;
    pair.cut().await;
    pair.north.run("UPDATE product SET name = 'late'; INSERT INTO color VALUES (1)").await;
    pair.restart(0, Some(backup)).await;
    // The step cannot run yet, so the writes are there first.
    pair.hub.run("ALTER ROLE app NOLOGIN").await;
    pair.heal().await;
    until(&pair.hub, "SELECT name = 'late' FROM product").await;
    pair.hub.run("ALTER ROLE app LOGIN").await;
    let codes = "SELECT string_agg(code, ' ' ORDER BY code) FROM gundb.problem WHERE code ~ '_written'";
    until_says(&pair.hub, codes, "dropped_column_written removed_table_written").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn author_that_repeats_its_lost_step_warns_only_of_its_writes_since_the_restore() {
    let mut pair = Pair::following().await;
    pair.hub.run("UPDATE product SET name = 'early'; INSERT INTO product (id, name) VALUES (777, 'earlier')").await;
    let backup = pair.restart(0, None).await;
    pair.migrate("ALTER TABLE product DROP name").await;
    pair.until_north("1 done").await;
    pair.cut().await;
    pair.restart(0, Some(backup)).await;
    pair.hub.run("UPDATE product SET name = 'late' WHERE id = 777").await;
    pair.heal().await;
    let codes = "SELECT concat(string_agg(code, ' ')) FROM gundb.problem WHERE code ~ '_written'";
    until_says(&pair.hub, codes, "dropped_column_written").await;
    let dropped = pair.hub.rows("SELECT key, other_value FROM gundb.conflict WHERE kind = 'dropped'").await;
    assert_eq!(dropped, [["777", "late"]]);
}

#[tokio::test(flavor = "multi_thread")]
async fn follower_hides_only_the_ranges_that_its_author_hides() {
    let pair = Pair::apart().await;
    let Pair { hub, north, .. } = &pair;
    hub.run("SET ROLE app; CREATE TABLE sale (id int PRIMARY KEY) PARTITION BY LIST (id)").await;
    for id in 1..=4 {
        hub.run(&format!("CREATE TABLE sale_{id} PARTITION OF sale FOR VALUES IN ({id})")).await;
    }
    hub.run("INSERT INTO sale VALUES (1); SELECT gundb.track_schema(); ALTER TABLE sale DETACH PARTITION sale_4").await;
    pair.at(1).says(&["join", &pair.invite(&pair.address()), "--owner", "shop", "--follow"]);
    let detached = "SELECT result FROM gundb.track_schema() WHERE \"table\"::text = 'sale_4'";
    assert_eq!(north.value(detached).await, hub.value(detached).await);

    pair.cut().await;
    north.run("INSERT INTO sale VALUES (2), (3)").await;
    hub.run("SET gundb.share_ddl = on").await;
    hub.run("ALTER TABLE sale DETACH PARTITION sale_2 CONCURRENTLY").await;
    hub.run("CREATE TABLE rest PARTITION OF sale DEFAULT; DROP TABLE sale_1, sale_3; RESET ROLE").await;
    pair.heal().await;
    pair.until_north("2 done").await;
    for site in [hub, north] {
        until(site, "SELECT ARRAY(SELECT id FROM sale ORDER BY 1) = '{2, 3}'").await;
        assert_eq!(site.rows("SELECT unnest(hidden) FROM gundb.tracked_table").await, [["IN (1)"]]);
        assert_eq!(site.number("SELECT count(*) FROM tracked.sale_events").await, 3);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn partition_that_was_dumped_while_it_left_comes_back_with_present_rows() {
    let pair = Pair::following().await;
    let Pair { hub, north, servers } = &pair;
    pair.migrate(
        "CREATE TABLE sale (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE old PARTITION OF sale FOR VALUES IN (1, 2)",
    )
    .await;
    pair.until_north("1 done").await;
    hub.run("INSERT INTO sale VALUES (1)").await;
    until(north, "SELECT count(*) = 1 FROM sale").await;
    let (reader, leaving) = (servers[1].connect("north").await, servers[1].connect("north").await);
    reader.run("BEGIN; TABLE sale").await;
    leaving.run("SET gundb.share_ddl = off").await;
    let cancel = "SELECT count(pg_cancel_backend(pid)) > 0 FROM pg_stat_activity WHERE wait_event = 'virtualxid'";
    tokio::join!(leaving.refusal("ALTER TABLE sale DETACH PARTITION old CONCURRENTLY"), until(north, cancel));
    reader.run("COMMIT").await;
    hub.run("UPDATE sale SET id = 2").await;
    pair.assert_data_flows().await;
    pair.cut().await;

    north.run("CREATE DATABASE copy TEMPLATE template0").await;
    restore(&servers[1], "copy", &dump(&servers[1], "north"));
    let copy = servers[1].connect("copy").await;
    copy.run("SELECT gundb.take_over()").await;
    until(&copy, "SELECT ARRAY(SELECT id FROM sale) = '{2}' AND NOT EXISTS (TABLE gundb.table_hidden)").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn index_or_statistics_of_a_step_run_no_code_as_the_superuser() {
    let pair = Pair::following().await;
    let Pair { hub, north, .. } = &pair;
    north.run("SET LOCAL gundb.share_ddl = off; CREATE SEQUENCE escapes").await;
    pair.migrate(
        "CREATE FUNCTION probe() RETURNS bool IMMUTABLE LANGUAGE plpgsql SET search_path = public AS $$BEGIN
             PERFORM nextval(to_regclass('escapes')) WHERE current_user = 'postgres'; RETURN true; END$$;
         CREATE UNIQUE INDEX ON product (id) WHERE probe(); CREATE INDEX ON moves (key) WHERE probe();
         CREATE STATISTICS probed ON (probe() AND key IS NULL) FROM tracked.product_events",
    )
    .await;
    pair.until_north("1 done").await;
    north.run("SET LOCAL gundb.share_ddl = off; SET LOCAL ROLE shop; ALTER TABLE product DROP price CASCADE").await;
    hub.run("UPDATE product SET price = 7; SELECT gundb.append('moves', 'Moved')").await;
    until_says(north, "SELECT message FROM gundb.health", "was dropped here, but another site has written it").await;
    north.run("SELECT gundb.self_check()").await;
    has(pair.at(1).fails(&["verify"]).1, "does not call function public.probe");
    assert_eq!(north.refusal("SELECT gundb.restamp(true)").await, "42501");
    assert_eq!(north.value("SELECT is_called FROM escapes").await, "f");
    north.run("SET LOCAL gundb.share_ddl = off; DROP FUNCTION probe CASCADE; SELECT gundb.uninstall()").await;
}

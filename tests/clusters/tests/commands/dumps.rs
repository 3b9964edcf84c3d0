//! The dump from which a new site starts, and what the commands around it report.

use super::Store;
use super::world::has;
use crate::retention::SETTINGS;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session};

const HUB: &str = "
    SELECT gundb.set_site_name('hub');
    CREATE TABLE product (id serial PRIMARY KEY); INSERT INTO product DEFAULT VALUES; SELECT gundb.track_schema()";
const RELATIONS: &str = "
    SELECT string_agg(relname, ', ' ORDER BY relname COLLATE \"C\") FROM pg_class
     WHERE relkind IN ('r', 'p', 'S') AND oid >= 16384 AND relnamespace::regnamespace::text NOT IN ('gundb', 'tracked')";

struct Hub {
    server: Cluster,
    session: Session,
    store: Store,
}

impl Hub {
    async fn with(objects: &str) -> Hub {
        let server = Cluster::start(&Postgres::fifteen(), &SETTINGS);
        let session = server.database("hub").await;
        session.run(HUB).await;
        session.run(objects).await;
        Hub { store: Store { at: url(server.home(), "postgres", "hub") }, server, session }
    }

    async fn empty_site(&self) -> (Store, Session) {
        self.session.run("CREATE DATABASE north TEMPLATE template0").await;
        (Store { at: url(self.server.home(), "postgres", "north") }, self.server.connect("north").await)
    }

    /// Returns a site that has loaded a dump without these names, and the warnings of the invitation.
    async fn new_site(&self, skip: &str) -> (Session, String) {
        let address = self.store.at.replace("postgres@", "");
        let invited =
            self.store.run(&["invite", "north", "--schema", "--schema-skip", skip, "--address", &address], "");
        let warnings = String::from_utf8(invited.stderr).unwrap();
        assert!(invited.status.success(), "{warnings}");
        let (store, north) = self.empty_site().await;
        store.says(&["join", String::from_utf8(invited.stdout).unwrap().trim(), "--owner", "shop"]);
        (north, warnings)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dump_is_of_the_server_that_the_program_has_reached() {
    let hub = Hub::with("").await;
    has(hub.store.says(&["schema", "publish"]), "on its way");
    let other = Hub::with("CREATE TABLE stranger ()").await;
    let other_home = other.server.home().display().to_string();
    let hosts = format!("host={other_home}/none,{},{other_home}", hub.server.home().display());
    let store = Store { at: format!("postgres://postgres@/hub?{hosts}") };
    for variable in [
        ("PGPORT", "1"),
        ("PGHOST", &other_home),
        ("PGHOSTADDR", "no address"),
        ("PGSERVICE", "missing"),
        ("PGDATABASE", "postgres"),
        ("PGUSER", "nobody"),
        ("PGOPTIONS", "-c role=nobody"),
    ] {
        let output = store.command(&["schema", "publish"]).envs([variable]).output().unwrap();
        has(String::from_utf8([output.stdout, output.stderr].concat()).unwrap(), "up to date");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dump_loads_with_grants_of_grantees_and_without_skipped_schemas_and_partitions() {
    let hub = Hub::with(
        "CREATE ROLE lead; CREATE ROLE clerk; GRANT SELECT ON product TO lead WITH GRANT OPTION;
         SET ROLE lead; GRANT SELECT ON product TO clerk; RESET ROLE;
         CREATE FUNCTION text_of() RETURNS text LANGUAGE sql AS $$SELECT '\nRESET SESSION AUTHORIZATION;\n'$$;
         CREATE EXTENSION pg_repack; GRANT USAGE ON SCHEMA repack TO clerk; GRANT SELECT ON repack.tables TO clerk;
         CREATE SCHEMA \"Tools\"; CREATE EXTENSION citext SCHEMA \"Tools\"; GRANT USAGE ON SCHEMA \"Tools\" TO clerk;
         GRANT EXECUTE ON FUNCTION \"Tools\".citext_hash TO clerk;
         CREATE TABLE log (id serial PRIMARY KEY) PARTITION BY LIST (id);
         CREATE TABLE old PARTITION OF log DEFAULT PARTITION BY LIST (id); CREATE TABLE oldest PARTITION OF old DEFAULT",
    )
    .await;
    let (north, _) = hub.new_site("log,Tools").await;
    assert_eq!(north.value(RELATIONS).await, "product, product_id_seq");
    assert_eq!(north.value("SELECT has_table_privilege('clerk', 'product', 'SELECT')").await, "t");
    has(north.value("SELECT text_of()").await, "RESET SESSION");
}

#[tokio::test(flavor = "multi_thread")]
async fn skipped_names_are_resolved_in_the_catalog() {
    let hub = Hub::with(
        r#"CREATE TABLE "AuditLog" (id serial PRIMARY KEY); CREATE TABLE auditlog (); CREATE TABLE "Old AuditLog" ();
           CREATE TABLE "a*" (); CREATE TABLE ab (); CREATE TABLE "Price (net" (id int UNIQUE); CREATE TABLE "x.""y" ();
           CREATE TABLE tmp_1 (id int UNIQUE); CREATE TABLE tmp_2 (); CREATE TABLE folded ();
           CREATE SCHEMA side; CREATE TABLE side."Note" (id int UNIQUE); CREATE TABLE "Note" ();
           CREATE TABLE ticket (id serial); CREATE TABLE stub (id int DEFAULT nextval('ticket_id_seq'));
           CREATE TYPE "Mood" AS ENUM (); CREATE INDEX "ById" ON product (id);
           CREATE FUNCTION "Raw"(int) RETURNS int LANGUAGE internal AS 'int4abs'; REVOKE ALL ON FUNCTION "Raw" FROM PUBLIC"#,
    )
    .await;
    let skip = r#"AuditLog,a*,Price (net,public."x.""y",tmp_*,FOLDED,side.Note,ticket,Mood,ById,"Raw",missing,no_*"#;
    let (north, warnings) = hub.new_site(skip).await;
    let kept = "Note, Old AuditLog, ab, auditlog, product, product_id_seq, stub, ticket_id_seq";
    assert_eq!(north.value(RELATIONS).await, kept);
    let others = r#"SELECT num_nonnulls(to_regtype('"Mood"'), to_regclass('"ById"'), to_regproc('"Raw"'))"#;
    assert_eq!(north.number(others).await, 0);
    assert_eq!(warnings.matches("cannot skip").count(), 2, "{warnings}");
    has(warnings, "cannot skip missing: no object has that name");
}

#[tokio::test(flavor = "multi_thread")]
async fn join_and_sync_fail_while_a_damaged_bundle_leaves_events_missing() {
    let hub = Hub::with("").await;
    let directory = tempfile::TempDir::new().unwrap();
    let stick = format!("file://{}", directory.path().display());
    let code = hub.store.says(&["invite", "north", "--schema", "--address", &stick]);
    let join = ["join", code.trim(), "--owner", "shop", "--address", &stick];
    let (north, _session) = hub.empty_site().await;
    let entries =
        |folder: &std::path::Path| std::fs::read_dir(folder).into_iter().flatten().map(|it| it.unwrap().path());
    let mut last = None;
    for is_truncated in [true, false] {
        hub.store.says(&["sync", "--once"]);
        let mut files = entries(directory.path()).flat_map(|it| entries(&it).chain([it])).flat_map(|it| entries(&it));
        let is_bundle = |path: &str| path.contains("hub--north/") && !path.ends_with("hello");
        let bundle = files.find(|file| is_bundle(file.to_str().unwrap())).unwrap();
        let mut bytes = std::fs::read(&bundle).unwrap();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        bytes.truncate(if is_truncated { middle } else { usize::MAX });
        std::fs::write(&bundle, &bytes).unwrap();
        has(north.fails(&join).1, "Events are missing");
        assert_eq!(north.fails(&["sync", "--once"]).0, 1);
        last = Some((bundle, bytes));
    }
    hub.store.says(&["sync", "--once"]);
    has(north.says(&join), "1 of 1 shared tables");
    let (bundle, bytes) = last.unwrap();
    std::fs::write(bundle, bytes).unwrap();
    has(north.says(&["sync", "--once"]), "1 file could not be read");
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_script_reports_its_warnings_and_its_context() {
    let hub = Hub::with("").await;
    let script = "DO $$BEGIN RAISE WARNING 'careful';\nPERFORM 1 / 0; END$$";
    let said = String::from_utf8(hub.store.run(&["schema", "migrate", "-"], script).stderr).unwrap();
    for part in ["warning: careful", "(SQLSTATE 22012)\ncontext: ", "line 2 at PERFORM"] {
        has(said.clone(), part);
    }
}

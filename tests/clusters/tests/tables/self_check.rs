//! The self-check: what a walk finds, and how that reaches other sites.

use super::{carry, eventually, meet, until};
use crate::scripted::Script;
use gundb_clusters::daemon::output;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session};

const HEALTH: &str = r#"SELECT status, regexp_replace(message, '\d{4}-\d\d-\d\dT[\d:]+Z', 'TIME', 'g')
                          FROM gundb.health WHERE "check" = 'self_check'"#;
const WALK: &str = "SELECT relation, keys, differing FROM gundb.self_check() ORDER BY relation::text";
const DIFFERENCE: &str = r#"SELECT key, problem, "column", value_here, value_by_events FROM gundb.difference
                             ORDER BY key COLLATE "C", 3"#;

/// Creates the procedure that runs a statement while the triggers of a table are off. ALTER TABLE would leave those of
/// a tracked table on, so it changes the catalog, and makes sessions read that again.
const UNNOTICED: &str = "CREATE PROCEDURE unnoticed(t regclass, statement text) LANGUAGE plpgsql AS $$
    BEGIN
        UPDATE pg_trigger SET tgenabled = 'D' WHERE tgrelid = t;
        UPDATE pg_class SET relname = relname WHERE oid = t;
        EXECUTE statement;
        UPDATE pg_trigger SET tgenabled = 'A' WHERE tgrelid = t;
        UPDATE pg_class SET relname = relname WHERE oid = t;
    END $$";

#[tokio::test]
async fn walk_lists_damage_and_mend_ends_it() {
    let script = Script {
        directory: "tables",
        words: &[("HEALTH", HEALTH), ("WALK", WALK), ("DIFFERENCE", DIFFERENCE), ("UNNOTICED", UNNOTICED)],
        begin: "PT: UNNOTICED",
        end: r#"meet
same SELECT stream, gundb.view_digest("table") FROM gundb.tracked_table ORDER BY 1
PT: SELECT * FROM gundb.self_check() WHERE differing > 0 =>
PT: DROP SCHEMA $case CASCADE"#,
    };
    script.run("self-check", &Postgres::all()).await;
}

const COLUMNS: &str = r#"{"n": {"fold": "sum", "value": "n"}}"#;

/// Returns a hub and a clinic that share a table `t` and a stream `moves`, of which each has a view `v`.
async fn sites(server: &Cluster) -> [Session; 2] {
    let (hub, clinic) = (server.database("hub").await, server.database("clinic").await);
    for site in [&hub, &clinic] {
        site.run("SELECT gundb.set_site_name(current_database()), gundb.create_stream('moves')").await;
        site.run(&format!("CREATE TABLE t (k text PRIMARY KEY, v int); {UNNOTICED}")).await;
        site.run(&format!("SELECT gundb.create_view('v', 'moves', '{COLUMNS}', '@key as k')")).await;
        site.run(r#"INSERT INTO moves (type, key, data) VALUES ('Moved', 'secret', '{"n": 1}')"#).await;
    }
    hub.run("INSERT INTO t VALUES ('secret', 1), ('other', 1); SELECT gundb.track_table('t')").await;
    carry(&hub, &clinic).await;
    clinic.run("SELECT gundb.track_table('t')").await;
    meet(&[&hub, &clinic]).await;
    [hub, clinic]
}

const DAMAGE: &str =
    "CALL unnoticed('t', 'UPDATE t SET v = 2 WHERE k = ''secret'''); CALL unnoticed('v', 'UPDATE v SET n = 9')";
const ALARMED: &str = "SELECT coalesce(bool_or(status = 'CRITICAL' AND problems NOT LIKE '%secret%'
                                               AND problems LIKE '%Table public.t differed%'
                                               AND problems LIKE '%View public.v differed%'), false)
                            AND (SELECT status = 'WARNING' AND message LIKE '%\"clinic\"%Table public.t differed%'
                                   FROM gundb.health WHERE \"check\" = 'reports')
                         FROM gundb.site_status WHERE name = 'clinic'";
const CALM: &str = "SELECT problems IS NULL AND (gundb.check_health('reports')).status = 'OK'
                      FROM gundb.site_status WHERE name = 'clinic'";

#[tokio::test]
async fn worker_finds_damage_and_tells_the_hub() {
    let server = Cluster::durable(&Postgres::fifteen());
    let [hub, clinic] = sites(&server).await;
    clinic.run(DAMAGE).await;
    clinic.run("ALTER SYSTEM SET gundb.self_check_interval = '1s'").await;
    clinic.run("SELECT pg_reload_conf()").await;
    until(&clinic, "SELECT count(DISTINCT relation) = 2 FROM gundb.difference").await;
    hub.run("CREATE ROLE clinic LOGIN; SELECT gundb.grant_peer('clinic')").await;
    clinic.run(&format!("SELECT gundb.add_peer('hub', '{}')", url(server.home(), "clinic", "hub"))).await;
    until(&hub, ALARMED).await;
}

/// A directory through which sites exchange parcels.
struct Stick(tempfile::TempDir);

impl Stick {
    fn new() -> Stick {
        let directory = tempfile::tempdir().expect("a directory");
        gundb_transport::file::prepare(directory.path()).expect("a marker");
        Stick(directory)
    }

    fn url(&self) -> String {
        format!("file://{}", self.0.path().display())
    }

    /// Carries the stick around until a query returns what is expected.
    async fn carry_until(&self, stores: [&str; 2], site: &Session, query: &str, expected: &str) {
        eventually(async || {
            stores.iter().for_each(|store| drop(output(store, &["sync", "--once"])));
            let found = site.rows(query).await.concat().join(" ");
            (found != expected).then(|| format!("{query}: {found}"))
        })
        .await;
    }
}

#[tokio::test]
async fn stick_carries_alarms_and_digests() {
    let (server, stick) = (Cluster::durable(&Postgres::fifteen()), Stick::new());
    let [hub, clinic] = sites(&server).await;
    hub.run(&format!("SELECT gundb.add_peer('clinic', '{}')", stick.url())).await;
    clinic.run(&format!("SELECT gundb.add_peer('hub', '{}')", stick.url())).await;
    let stores = ["clinic", "hub"].map(|name| url(server.home(), "postgres", name));
    let stores = [stores[0].as_str(), stores[1].as_str()];

    clinic.run(&format!("{DAMAGE}; SELECT gundb.self_check()")).await;
    stick.carry_until(stores, &hub, ALARMED, "t").await;
    clinic.run("SELECT gundb.mend('t'), gundb.mend('v')").await;
    stick.carry_until(stores, &hub, CALM, "t").await;

    // The hub is ahead of the clinic's digests.
    hub.run(r#"UPDATE t SET v = 3; INSERT INTO moves (type, key, data) VALUES ('Moved', 'secret', '{"n": 5}')"#).await;
    let compared = "SELECT agrees_with, differs_from FROM gundb.self_check() ORDER BY relation::text";
    stick.carry_until(stores, &hub, compared, "{clinic} {} {clinic} {}").await;

    // The clinic reports a digest for the column, as if it read the events in another way than the hub.
    stick.carry_until(stores, &clinic, "SELECT min(v) FROM t", "3").await;
    clinic.run("SELECT gundb.self_check('t')").await;
    clinic
        .run("UPDATE gundb.walk SET result = jsonb_set(result::jsonb, '{check, columns, v, 1}', '0') WHERE view = 0")
        .await;
    stick.carry_until(stores, &hub, compared, "{} {clinic} {clinic} {}").await;
    let said = "Table public.t got other values than clinic from the same events at TIME: v.";
    assert_eq!(hub.rows(HEALTH).await, [["CRITICAL", said]]);
    let advice = hub.value(r#"SELECT what_to_do FROM gundb.health WHERE "check" = 'self_check'"#).await;
    let query = &advice[advice.find("SELECT").expect("a query")..];
    assert_eq!(hub.rows(query).await, clinic.rows(query).await);
    clinic.run("SELECT gundb.self_check('t')").await;
    stick.carry_until(stores, &hub, compared, "{clinic} {} {clinic} {}").await;
}

#[tokio::test]
async fn edge_node_and_hub_compare_their_views_by_stick() {
    let (server, stick) = (Cluster::start(&Postgres::fifteen(), &[]), Stick::new());
    let [hub, _] = sites(&server).await;
    let (directory, home) = (tempfile::tempdir().expect("a directory"), url(server.home(), "postgres", "hub"));
    let boat = directory.path().to_str().expect("a path");
    let says = |store: &str, arguments: &[&str]| {
        let output = output(store, arguments);
        assert!(output.status.success(), "{arguments:?}: {output:?}");
        String::from_utf8(output.stdout).expect("text")
    };
    says(boat, &["init", "--name", "boat"]);
    says(boat, &["stream", "create", "moves"]);
    says(boat, &["append", "moves", "Moved", "--key", "fuel", "--data", r#"{"n": 2.50}"#]);
    says(boat, &["view", "create", "stock", "moves", COLUMNS, "--key", "@key as k"]);
    says(boat, &["peer", "add", "hub", &stick.url()]);
    hub.run(&format!("SELECT gundb.add_peer('boat', '{}')", stick.url())).await;
    // The boat's first sync makes its first walk.
    stick.carry_until([boat, &home], &hub, "SELECT agrees_with FROM gundb.self_check('v')", "{boat}").await;
    assert!(says(&home, &["self-check"]).contains("boat"));
    eventually(async || {
        [&home, boat].iter().for_each(|store| drop(output(store, &["sync", "--once"])));
        Some(says(boat, &["--json", "self-check"])).filter(|said| !said.contains(r#""agrees_with":["hub"]"#))
    })
    .await;
}

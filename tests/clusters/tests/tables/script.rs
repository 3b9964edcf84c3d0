//! The files in `cases/`. After each case the tables must be equal, and match their events.
//!
//! In SQL, `LISTED` is the query for the case's conflicts, `PENDING` for its late rows, `HEALTH` for the health of
//! tables, and `EVENTS` the stream of `t`. `OVERLAPPING` lists overlaps, and `PROBLEMS` the codes of the checks
//! `tables` and `conflicts`. `GIVE(JSON)` gives options, and `FOLLOW CONDITION END_FOLLOW`
//! runs each `command` of a problem that meets the condition.

use crate::scripted::Script;
use gundb_clusters::Postgres;

const LISTED: &str = r#"SELECT kind, key, "column", other_value, other_site FROM gundb.conflict
                         WHERE stream LIKE current_schema || '.%' ORDER BY 1, 2, 3"#;
const OVERLAPPING: &str =
    r#"SELECT view, key, "column", other_site FROM gundb.conflict WHERE kind = 'overlap' ORDER BY 2, 3"#;
const PROBLEMS: &str =
    r#"SELECT code, status FROM gundb.problem WHERE "check" IN ('tables', 'conflicts') ORDER BY 1, 2"#;
const FOLLOW: &str = "DO $do$ DECLARE step text; BEGIN FOR step IN SELECT command FROM gundb.problem,
    ROWS FROM (jsonb_to_recordset(steps) AS (command text)) WITH ORDINALITY s (command, place) WHERE ";
const PENDING: &str = "SELECT DISTINCT key, sqlstate FROM gundb.pending ORDER BY 1";
const HEALTH: &str = r#"SELECT status FROM gundb.health WHERE "check" = 'tables'"#;
/// Statements that leave `t` as version 0.3.4 would have after ADD COLUMN vat.
const OLD_TRIGGER: &str = "CREATE TRIGGER gundb_track AFTER INSERT OR UPDATE OR DELETE ON t
                               FOR EACH ROW EXECUTE FUNCTION gundb.track('$case.t')";
const OLD_LAYOUT: &str = "INSERT INTO gundb.definition (type, key, data)
                          SELECT type, key, jsonb_set(data - 'types' - 'places', '{columns,vat}', '\"vat\"')
                            FROM gundb.definition WHERE type = 'TableTracked' AND key = '$case.t' LIMIT 1";

const SCRIPT: Script = Script {
    directory: "tables",
    words: &[
        ("LISTED", LISTED),
        ("OVERLAPPING", OVERLAPPING),
        ("PROBLEMS", PROBLEMS),
        ("GIVE(", "SELECT result FROM gundb.track_schema(current_schema, strict := true, options := "),
        ("FOLLOW ", FOLLOW),
        (" END_FOLLOW", " ORDER BY place LOOP EXECUTE step; END LOOP; END $do$"),
        ("PENDING", PENDING),
        ("HEALTH", HEALTH),
        ("OLD_TRIGGER", OLD_TRIGGER),
        ("OLD_LAYOUT", OLD_LAYOUT),
        ("EVENTS", "tracked.\"$case.t\""),
    ],
    begin: "",
    end: r#"meet
same SELECT stream, gundb.view_digest("table") FROM gundb.tracked_table ORDER BY 1
PT: SELECT c.* FROM gundb.tracked_table t, gundb.check_view(t."table") c =>
PT: SELECT * FROM gundb.self_check() WHERE differing > 0 =>
PT: PENDING =>
PT: DROP SCHEMA $case CASCADE"#,
};

async fn run(file: &str) {
    SCRIPT.run(file, &Postgres::all()).await;
}

#[tokio::test]
async fn table_columns_merge_and_deletes_win() {
    run("merging").await;
}

#[tokio::test]
async fn table_keys_never_clash_and_sites_join() {
    run("keys").await;
}

#[tokio::test]
async fn table_unique_values_stay_with_the_first_row() {
    run("unique").await;
}

#[tokio::test]
async fn table_triggers_locks_and_rights_hold_up_nothing_else() {
    run("triggers").await;
}

#[tokio::test]
async fn table_migrations_run_at_different_times() {
    run("migrations").await;
}

#[tokio::test]
async fn table_commits_survive_savepoints_and_code_of_users() {
    run("commits").await;
}

#[tokio::test]
async fn table_migrations_give_the_same_values_everywhere() {
    run("first-values").await;
}

#[tokio::test]
async fn table_bad_input_is_named_and_loses_nothing() {
    run("bad-input").await;
}

#[tokio::test]
async fn table_overlaps_stay_listed_until_they_are_closed() {
    run("overlaps").await;
}

#[tokio::test]
async fn table_options_give_each_key_and_number_once() {
    run("numbers").await;
}

#[tokio::test]
async fn table_homes_refuse_and_rules_warn() {
    run("homes-and-rules").await;
}

#[tokio::test]
async fn table_partitions_are_each_sites_own() {
    run("partitions").await;
}

#[tokio::test]
async fn table_losses_warn_and_moves_are_one_act() {
    run("losses").await;
}

#[tokio::test]
async fn table_constraints_of_postgresql_18_work_or_are_refused() {
    SCRIPT.run("postgresql-18", &Postgres::all()[1..]).await;
}

#[tokio::test]
#[ignore = "needs PostGIS: make test-postgis"]
async fn postgis_geometries_arrive_byte_for_byte() {
    SCRIPT.run("postgis", &[Postgres::fifteen()]).await;
}

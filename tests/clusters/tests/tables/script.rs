//! Runs the files in `cases/` on paris (PostgreSQL 15) and tokyo (18), which are cut off until they meet.
//!
//! | line | meaning |
//! |---|---|
//! | `# title` | begins a case, in a schema of its own. In the end its tables must be equal, and match their events |
//! | `P: SQL`, `T: SQL`, `PT: SQL` | runs at paris, tokyo or both. `t:` is a second session at tokyo |
//! | `… => a\|b; c\|d` | the rows that it must return, or `ERROR` and the start of the SQLSTATE and message |
//! | `… ~> rows` | the same, as soon as the workers have done their part |
//! | `share t, options` | paris tracks the table, and tokyo joins |
//! | `meet`, `carry` | the sites exchange events until they rest; paris gives its events to tokyo |
//!
//! In SQL, `LISTED` is the query for the case's conflicts, `PENDING` for its late rows, and `EVENTS` the stream of `t`.

use crate::{carry, eventually, meet, meet_for_keys};
use gundb_clusters::{Cluster, Postgres, Session};
use std::path::Path;

const LISTED: &str = r#"SELECT kind, key, "column", other_value, other_site FROM gundb.conflict
                         WHERE stream LIKE current_schema || '.%' ORDER BY 1, 2, 3"#;
const PENDING: &str = "SELECT DISTINCT key, sqlstate FROM gundb.pending ORDER BY 1";
const DIGESTS: &str = r#"SELECT stream, gundb.view_digest("table") FROM gundb.tracked_table ORDER BY 1"#;
const PROBLEMS: &str = r#"SELECT c.* FROM gundb.tracked_table t, gundb.check_view(t."table") c"#;

struct Sites {
    paris: Session,
    tokyo: Session,
    second: Session,
}

async fn run(file: &str) {
    run_on(file, &Postgres::all()).await;
}

async fn run_on(file: &str, versions: &[Postgres]) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/tables/cases/{file}.txt"));
    let script = std::fs::read_to_string(path).expect("a file of cases").replace("\n    ", " ");
    let servers = [0, 1].map(|site| Cluster::start(&versions[site % versions.len()], &[]));
    let (paris, tokyo) = (servers[0].database("paris").await, servers[1].database("tokyo").await);
    let sites = Sites { paris, tokyo, second: servers[1].connect("tokyo").await };
    let mut wrong = sites.step("PT: SELECT gundb.set_site_name(current_database())", "").await;
    for (number, case) in format!("\n{script}").split("\n# ").skip(1).enumerate() {
        let (schema, (title, steps)) = (format!("c{number}"), case.split_once('\n').expect("a title"));
        println!("{title}");
        let begin = format!("PT: CREATE SCHEMA {schema}\nPTt: SET search_path = {schema}, public");
        for step in begin.lines().chain(steps.lines()).chain(["meet", "end"]).filter(|step| !step.is_empty()) {
            wrong.extend(sites.step(step, &schema).await.iter().map(|found| format!("{title}\n  {step}\n  {found}")));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

impl Sites {
    /// Runs a line, and returns what was not as expected.
    async fn step(&self, step: &str, schema: &str) -> Vec<String> {
        let (both, mut wrong) = ([&self.paris, &self.tokyo], Vec::new());
        match step.split_once(' ').unwrap_or((step, "")) {
            ("meet", _) => meet(&both).await,
            ("carry", _) => carry(&self.paris, &self.tokyo).await,
            ("share", arguments) => {
                let (table, options) = arguments.split_at(arguments.find(',').unwrap_or(arguments.len()));
                self.paris.run(&format!("SELECT gundb.track_table_with('{table}'{options})")).await;
                carry(&self.paris, &self.tokyo).await;
                self.tokyo.run(&format!("SELECT gundb.track_table('{table}')")).await;
                meet_for_keys(&both).await;
            }
            ("end", _) => {
                let differs = result(&self.paris, DIGESTS).await != result(&self.tokyo, DIGESTS).await;
                wrong.extend(differs.then(|| "the tables differ".to_owned()));
                for site in both {
                    let drop = format!("DROP SCHEMA {schema} CASCADE");
                    wrong.extend([
                        result(site, PROBLEMS).await,
                        result(site, PENDING).await,
                        result(site, &drop).await,
                    ]);
                }
                wrong.retain(|found| !found.is_empty());
            }
            (names, sql) => {
                let sql = sql.replace("LISTED", LISTED).replace("PENDING", PENDING);
                let sql = sql.replace("EVENTS", &format!("tracked.\"{schema}.t\""));
                let all = [('P', &self.paris), ('T', &self.tokyo), ('t', &self.second)];
                assert!(names.ends_with(':'), "unknown step: {step}");
                for (name, site) in all.into_iter().filter(|(name, _)| names.contains(*name)) {
                    wrong.extend(statement(site, &sql).await.map(|found| format!("{name}: {found}")));
                }
            }
        }
        wrong
    }
}

/// Runs a statement, and returns its result unless that is the expected one.
async fn statement(site: &Session, line: &str) -> Option<String> {
    if let Some((sql, expected)) = line.split_once(" ~>") {
        eventually(async || Some(result(site, sql).await).filter(|found| found != expected.trim())).await;
        return None;
    }
    let (sql, expected) = line.split_once(" =>").map_or((line, None), |(sql, rows)| (sql, Some(rows.trim())));
    Some(result(site, sql).await).filter(|found| match expected {
        None => found.starts_with("ERROR"),
        Some(error) if error.starts_with("ERROR") => !found.starts_with(error),
        Some(rows) => found != rows,
    })
}

async fn result(site: &Session, sql: &str) -> String {
    match site.try_rows(sql).await {
        Ok(rows) => rows.iter().map(|row| row.join("|")).collect::<Vec<_>>().join("; "),
        Err(failure) => format!("ERROR {failure}"),
    }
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
async fn table_bad_input_is_named_and_loses_nothing() {
    run("bad-input").await;
}

#[tokio::test]
#[ignore = "needs PostGIS: make test-postgis"]
async fn postgis_geometries_arrive_byte_for_byte() {
    run_on("postgis", &[Postgres::fifteen()]).await;
}

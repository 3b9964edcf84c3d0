//! Runs files of cases on paris (PostgreSQL 15) and tokyo (18), which are cut off until they meet.
//!
//! | line | meaning |
//! |---|---|
//! | `# title` | begins a case, in a schema of its own, for whose name `$case` stands |
//! | `P: SQL`, `T: SQL`, `PT: SQL` | runs at paris, tokyo or both. `t:` is a second session at tokyo |
//! | `… => a\|b; c\|d` | the rows that it must return, or `ERROR` and the start of the SQLSTATE and message |
//! | `… ~> rows` | the same, as soon as the workers have done their part |
//! | `same SQL` | must return the same rows at both sites |
//! | `share t, options` | paris tracks the table, and tokyo joins |
//! | `schema JSON` | the same for all tables, with these options |
//! | `agree` | the sites meet until both follow all options, and have their keys |
//! | `meet`, `carry` | the sites exchange events until they rest; paris gives its events to tokyo |
//! | `until LINE` | the sites meet until the line has its result |

use gundb_clusters::{Cluster, Postgres, Session, polling};
use std::path::Path;
use std::time::{Duration, Instant};

/// The frame of a test's cases.
pub struct Script {
    /// Directory of the test.
    pub directory: &'static str,
    /// Words that stand for longer texts.
    pub words: &'static [(&'static str, &'static str)],
    /// Lines that run before each case, and after it.
    pub begin: &'static str,
    pub end: &'static str,
}

struct Sites {
    paris: Session,
    tokyo: Session,
    second: Session,
}

impl Script {
    pub async fn run(&self, file: &str, versions: &[Postgres]) {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/{}/cases/{file}.txt", self.directory));
        let script = std::fs::read_to_string(path).expect("a file of cases").replace("\n    ", " ");
        let servers = [0, 1].map(|site| Cluster::start(&versions[site % versions.len()], &[]));
        let (paris, tokyo) = (servers[0].database("paris").await, servers[1].database("tokyo").await);
        let sites = Sites { paris, tokyo, second: servers[1].connect("tokyo").await };
        let mut wrong = sites.step("PT: SELECT gundb.set_site_name(current_database())").await;
        for (number, case) in format!("\n{script}").split("\n# ").skip(1).enumerate() {
            let (title, steps) = case.split_once('\n').expect("a title");
            println!("{title}");
            let schema = "PT: CREATE SCHEMA $case\nPTt: SET search_path = $case, public";
            for step in
                [schema, self.begin, steps, self.end].into_iter().flat_map(str::lines).filter(|step| !step.is_empty())
            {
                let line = self.words.iter().fold(step.to_owned(), |line, (word, text)| line.replace(word, text));
                let found = sites.step(&line.replace("$case", &format!("c{number}"))).await;
                wrong.extend(
                    found
                        .iter()
                        .map(|found| format!("{title}\n  {step}\n  {found}"))
                        .inspect(|wrong| println!("{wrong}")),
                );
            }
        }
        assert!(wrong.is_empty(), "{} lines are wrong", wrong.len());
    }
}

impl Sites {
    /// Runs a line, and returns what was not as expected.
    async fn step(&self, step: &str) -> Vec<String> {
        let (both, mut wrong) = ([&self.paris, &self.tokyo], Vec::new());
        match step.split_once(' ').unwrap_or((step, "")) {
            ("meet", _) => meet(&both).await,
            ("until", line) => {
                eventually(async || {
                    meet(&both).await;
                    Box::pin(self.step(line)).await.pop()
                })
                .await;
            }
            ("carry", _) => carry(&self.paris, &self.tokyo).await,
            ("share", arguments) => {
                let (table, options) = arguments.split_at(arguments.find(',').unwrap_or(arguments.len()));
                self.paris.run(&format!("SELECT gundb.track_table_with('{table}'{options})")).await;
                carry(&self.paris, &self.tokyo).await;
                self.tokyo.run(&format!("SELECT gundb.track_table('{table}')")).await;
                meet_for_keys(&both).await;
            }
            ("schema", options) => {
                let call = "SELECT gundb.track_schema(current_schema, strict => true";
                self.paris.run(&format!("{call}, options => $json${options}$json$)")).await;
                carry(&self.paris, &self.tokyo).await;
                self.tokyo.run(&format!("{call})")).await;
                agree(&both).await;
            }
            ("agree", _) => agree(&both).await,
            ("same", sql) => {
                let (paris, tokyo) = (result(&self.paris, sql).await, result(&self.tokyo, sql).await);
                wrong.extend((paris != tokyo || paris.starts_with("ERROR")).then(|| format!("{paris} and {tokyo}")));
            }
            (names, sql) => {
                let all = [('P', &self.paris), ('T', &self.tokyo), ('t', &self.second)];
                assert!(names.ends_with(':'), "unknown step: {step}");
                for (name, site) in all.into_iter().filter(|(name, _)| names.contains(*name)) {
                    wrong.extend(statement(site, sql).await.map(|found| format!("{name}: {found}")));
                    // Stamps of two sites within one millisecond are in any order.
                    tokio::time::sleep(Duration::from_millis(1)).await;
                }
            }
        }
        wrong
    }
}

/// Runs a statement, and returns its result unless that is the expected one.
async fn statement(site: &Session, line: &str) -> Option<String> {
    if let Some((sql, expected)) = line.split_once(" ~>") {
        eventually(async || {
            Some(result(site, sql).await)
                .filter(|found| found != expected.trim())
                .map(|found| format!("{line}: {found}"))
        })
        .await;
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

/// Repeats a check until it returns nothing that is wrong.
pub async fn eventually(mut wrong: impl AsyncFnMut() -> Option<String>) {
    let start = Instant::now();
    while let Some(wrong) = wrong().await {
        assert!(start.elapsed() < Duration::from_secs(60), "{wrong}");
        polling::pause(start).await;
    }
}

/// Waits until a query returns true.
pub async fn until(session: &Session, sql: &str) {
    eventually(async || (session.value(sql).await != "t").then(|| format!("never true: {sql}"))).await;
}

/// Gives a site the events that it lacks, as on a stick.
pub async fn carry(from: &Session, to: &Session) {
    let clock = to.value("SELECT gundb.site_clock()").await;
    for bundle in from.rows(&format!("SELECT gundb.export_bundle(since => '{clock}')")).await.concat() {
        to.run(&format!("SELECT * FROM gundb.import_bundle('{bundle}')")).await;
    }
    until(to, "SELECT NOT EXISTS (SELECT FROM gundb.pending WHERE kind NOT IN ('row', 'key', 'event', 'forget') AND sqlstate IS DISTINCT FROM '09000')")
        .await;
}

/// Lets sites exchange events and settle clashes, until nobody writes any more.
pub async fn meet(sites: &[&Session]) {
    eventually(async || {
        for pair in sites.windows(2) {
            carry(pair[0], pair[1]).await;
            carry(pair[1], pair[0]).await;
        }
        let mut clocks = Vec::new();
        for site in sites {
            site.run("SELECT gundb.retry_pending()").await;
            until(site, "SELECT NOT EXISTS (SELECT FROM gundb.pending WHERE kind = 'forget' AND sqlstate = '55P03')")
                .await;
            clocks.push(site.value("SELECT gundb.site_clock()").await);
        }
        clocks.iter().any(|clock| *clock != clocks[0]).then(|| "the sites do not come to rest".to_owned())
    })
    .await;
}

/// Lets sites meet until each has keys for all of its sequences.
pub async fn meet_for_keys(sites: &[&Session]) {
    for site in sites {
        eventually(async || {
            meet(sites).await;
            site.rows("SELECT sequence || ' has no keys' FROM gundb.key_block WHERE keys_left = 0").await.concat().pop()
        })
        .await;
    }
}

/// Lets sites meet until all follow the options of their tables, and have their numbers and keys.
pub async fn agree(sites: &[&Session]) {
    let missing = r#"SELECT message FROM gundb.problem WHERE "check" = 'tables'
                        AND (code IN ('options_unconfirmed', 'site_unnumbered', 'column_rewriting', 'sequence_empty', 'locked', 'table_waiting')
                             OR code = 'sequence_undivided' AND status = 'CRITICAL')"#;
    for site in sites {
        eventually(async || {
            meet(sites).await;
            site.rows(missing).await.concat().pop()
        })
        .await;
    }
}

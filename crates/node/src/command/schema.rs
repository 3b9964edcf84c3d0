//! `gundb schema`, and `--owner` of `gundb join`

use std::io::{Write, stderr};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::command::Context;
use crate::command::table::connect;
use crate::command::text::text_of;
use crate::error::{Error, Kind, Result};
use crate::site::postgres::connection::{Connection, Record, Value, quoted};
use crate::site::postgres::dump;
use gundb_core::sync::filter::Filter;

#[derive(Debug, clap::Subcommand)]
pub enum Schema {
    /// Show the step at which each site is, and why one fails
    Status,
    /// Run a script here, and at all sites that follow this one
    Migrate {
        /// File with the SQL; - is standard input
        file: PathBuf,
        /// Run it only at the sites that have not done this step, in its place
        #[arg(long, value_name = "STEP")]
        replaces: Option<u32>,
    },
    /// Send a new dump to sites without tables, as gundb invite --schema does
    Publish {
        /// Objects to leave out, by name
        #[arg(long, value_delimiter = ',', value_name = "NAMES")]
        skip: Vec<String>,
    },
}

impl Schema {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let connection = connect(context)?;
        match self {
            Schema::Status => {
                let statement =
                    "SELECT site, follows, step::text, state, pg_catalog.date_trunc('second', as_of)::text, problem
                                   FROM gundb.schema_status";
                let cell =
                    |row: &Record, at| Ok(if at == 2 { json!(row.number(at)?) } else { json!(row.optional(at)?) });
                let rows = connection.rows(statement, &[])?;
                let rows =
                    rows.iter().map(|row| (0..6).map(|at| cell(row, at)).collect()).collect::<Result<Vec<_>>>()?;
                context.out.table(&["site", "follows", "step", "state", "as_of", "problem"], &rows)
            }
            Schema::Migrate { file, replaces } => {
                let script = text_of(&file)?;
                let replaced = replaces.map(|step| step.to_string());
                let values = [Value::Text(&script), Value::Maybe(replaced.as_deref())];
                connection.reports_context.set(true);
                let step = connection.transaction(|| {
                    // The script means what it would in psql.
                    connection.run("SET LOCAL TimeZone TO DEFAULT; SET LOCAL DateStyle TO DEFAULT")?;
                    connection.value("SELECT gundb.migrate($1, $2::int)::text", &values)
                });
                connection.warnings().iter().for_each(|warning| context.warn(warning));
                let step: u32 = step?;
                let done = if replaces.is_some() { "is replaced" } else { "has run here" };
                context.out.tell(
                    json!({ "step": step }),
                    format!("step {step} {done}; gundb schema status shows the other sites"),
                )
            }
            Schema::Publish { skip } => {
                let is_new = publish(context, &connection, &skip)?;
                let said = if is_new { "the dump is on its way" } else { "the last dump is up to date" };
                context.out.tell(json!({ "is_new": is_new }), said)
            }
        }
    }
}

/// Publishes a dump, and prints its warnings. Returns false if the last dump is the same.
pub(super) fn publish(context: &Context, connection: &Connection, skip: &[String]) -> Result<bool> {
    let is_new = dump::publish(connection, skip, |warning| context.warn(warning))?;
    connection.warnings().iter().for_each(|warning| context.warn(warning));
    Ok(is_new)
}

/// Makes sure that an invited site gets a dump. A site that has its schema from another passes that site's dump on.
pub(super) fn offer(context: &Context, connection: &Connection, skip: &[String]) -> Result<()> {
    let author =
        connection.rows("SELECT follows FROM gundb.schema_status WHERE is_local AND follows IS NOT NULL", &[])?;
    match author.first().filter(|_| skip.is_empty()) {
        Some(row) => row.text(0).map(|author| context.note(&format!("the new site gets the last dump of {author}"))),
        None => publish(context, connection, skip).map(drop),
    }
}

/// Gives a database the extension, and a role that can create the tables. Returns true if that role is new.
pub(super) fn prepare(connection: &Connection, owner: &str) -> Result<bool> {
    let is_new =
        connection.rows("SELECT FROM pg_catalog.pg_roles WHERE rolname = $1", &[Value::Text(owner)])?.is_empty();
    let role = quoted(owner);
    let database = quoted(&connection.value::<String>("SELECT pg_catalog.current_database()::text", &[])?);
    if is_new {
        connection.run(&format!("CREATE ROLE {role} LOGIN"))?;
    }
    connection.run(&format!(
        "SET LOCAL gundb.share_ddl = off; CREATE EXTENSION IF NOT EXISTS gundb;
         GRANT CONNECT, CREATE ON DATABASE {database} TO {role}"
    ))?;
    if connection.value("SELECT (pg_catalog.to_regnamespace('public') IS NOT NULL)::text", &[])? {
        connection.run(&format!("GRANT ALL ON SCHEMA public TO {role}"))?;
    }
    if connection.value::<String>("SELECT pg_catalog.current_setting('gundb.stream_owner')", &[])?.is_empty() {
        connection.run(&format!("ALTER DATABASE {database} SET gundb.stream_owner = {role}"))?;
    }
    Ok(is_new)
}

/// Waits until a database has its tables and rows, for as long as it makes progress. Returns a line about them.
pub(super) fn await_tables(context: &Context, connection: &Connection, patience: Duration) -> Result<String> {
    let statement = "
        SELECT state, problem, (SELECT pg_catalog.max(pg_catalog.substr(query, 8)) FROM pg_catalog.pg_stat_activity
                                 WHERE datname = pg_catalog.current_database() AND backend_type = 'gundb migration')
          FROM gundb.schema_status WHERE is_local";
    let (mut last_progress, mut told) = (Instant::now(), String::new());
    loop {
        let row = connection.row(statement, &[])?;
        match (row.text(0)?, row.optional(2)?) {
            ("waiting", Some(activity)) if row.optional(1)?.is_none() => {
                last_progress = Instant::now();
                if !context.out.is_json() && !activity.is_empty() && activity != told {
                    let _ = writeln!(stderr(), "{activity}");
                    activity.clone_into(&mut told);
                }
            }
            ("waiting", _) if last_progress.elapsed() < patience => {}
            ("waiting" | "failed", _) => {
                let health = connection.row("SELECT message, what_to_do FROM gundb.check_health('migrations')", &[])?;
                let error = Error::new(
                    Kind::Differs,
                    format!("the site has joined, but lacks the schema. {}", health.text(0)?),
                );
                return Err(health.optional(1)?.into_iter().fold(error, Error::hint));
            }
            _ => break,
        }
        connection.await_news()?;
    }
    let skipped = "SELECT 'skipped, with all like it: ' || pg_catalog.jsonb_array_elements_text(value->'skipped'::text)
                     FROM gundb.schema_note WHERE name = 'progress'";
    connection.each(skipped, &[], |row| row.text(0).map(|line| context.warn(line)))?;
    count_tables(context, connection)
}

/// Says how many tables have their rows, and warns of those whose streams no peer sends.
fn count_tables(context: &Context, connection: &Connection) -> Result<String> {
    let statement =
        "SELECT pg_catalog.array_to_string(their_push, E'\\n') FROM gundb.peer_state WHERE their_push IS NOT NULL";
    let filter = |row: &Record| Ok(Filter::parse(&Vec::from_iter(row.text(0)?.lines())).unwrap_or_default());
    let filters = connection.rows(statement, &[])?.iter().map(filter).collect::<Result<Vec<_>>>()?;
    let statement = "SELECT t.stream, (t.begun_at IS NOT NULL)::text, t.\"table\"::text,
                            (SELECT pg_catalog.max(d.data->>'group') FROM gundb.definition d WHERE d.key = t.stream AND d.type = 'TableScoped')
                       FROM gundb.tracked_table t ORDER BY 1";
    let (tables, mut filled) = (connection.rows(statement, &[])?, 0);
    for table in &tables {
        let (stream, group) = (table.text(0)?, table.optional(3)?);
        let is_sent = |push: &Filter| match group {
            None => push.matches(stream),
            Some(group) => {
                push.patterns().filter_map(|it| it.rsplit('/').next()).any(|it| push.matches(&format!("{group}/{it}")))
            }
        };
        if filters.is_empty() || filters.iter().any(is_sent) {
            filled += usize::from(table.is(1)?);
        } else {
            context.warn(&format!("table {} stays empty, since no peer sends its rows to this site", table.text(2)?));
        }
    }
    Ok(format!("{filled} of {} shared tables have their rows", tables.len()))
}

/// Waits for the keys of sequences, and warns if some have none by then.
pub(super) fn await_keys(context: &Context, connection: &Connection, patience: Duration) -> Result<()> {
    let begun = Instant::now();
    while !connection.rows("SELECT FROM gundb.key_block WHERE coalesce(keys_left, 0) = 0 LIMIT 1", &[])?.is_empty() {
        if begun.elapsed() >= patience {
            context.warn("sequences give no keys until the other site has answered; by stick, that takes one more trip there and back");
            break;
        }
        connection.await_news()?;
    }
    Ok(())
}

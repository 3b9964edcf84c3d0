//! `gundb table close`
//!
//! Invariant: with or without `--confirm`, the same calls run in one transaction. So both refuse the same.

use std::collections::BTreeMap;
use std::time::Duration;

use gundb_core::phrases::ADD_SHRINK_VIEWS;
use gundb_core::retention::{KEEP_MS, RetentionError, keep_text};
use serde::Deserialize;
use serde_json::json;

use crate::command::Context;
use crate::command::forget::parse_duration;
use crate::command::table::pass_warnings_on;
use crate::error::{Error, Kind, Result};
use crate::site::postgres::connection::{Connection, Record, Value, rubbish};

#[derive(Debug, clap::Args)]
pub struct Close {
    /// Name of the schema
    schema: String,
    /// Age from which on changes are final, and this site drops them: a number with s, min, h or d
    #[arg(value_parser = parse_age)]
    after: Duration,
    /// Peer that keeps the old changes. This site then only drops them, and another must have closed the histories
    #[arg(long, value_name = "PEER")]
    kept_by: Option<String>,
    /// Agree that views of the histories show only the changes that are kept
    #[arg(long)]
    shrink_views: bool,
    /// Do it. Without this, the command only says what it would mean
    #[arg(long)]
    confirm: bool,
}

/// The history of a table, or that of all tables of a group of scopes, as it is before the command.
#[derive(Deserialize)]
struct History {
    tables: String,
    /// One of these tables, and its stream.
    table: String,
    stream: String,
    events: u64,
    older: u64,
    bytes: u64,
    /// None while all events are of the last day.
    bytes_a_day: Option<u64>,
    /// The site that closes it, if that is another.
    closed_elsewhere: Option<String>,
    /// The site that has begun that table, if that is another.
    begun_elsewhere: Option<String>,
    closed_after_ms: Option<u64>,
    keep_ms: Option<u64>,
    kept_by: Option<String>,
    /// The scopes that have another retention than their group. None keeps everything.
    exceptions: BTreeMap<String, Option<u64>>,
}

/// A group may have tables in other schemas too.
const HISTORIES: &str = r#"
    WITH tracked AS (
        SELECT t."table"::text, t.stream, t.begun_at, c.relnamespace = quote_ident($1)::regnamespace AS is_asked,
               (SELECT max(d.data->>'group') || '/' FROM gundb.definition d
                 WHERE d.key = t.stream AND d.type = 'TableScoped') AS prefix
          FROM gundb.tracked_table t JOIN pg_catalog.pg_class c ON c.oid = t."table"),
    history AS (
        SELECT prefix, string_agg("table", ', ' ORDER BY stream) AS tables,
               min("table") FILTER (WHERE is_asked) AS "table", min(stream) FILTER (WHERE is_asked) AS stream,
               CASE WHEN bool_and(begun_at <> gundb.site_name()) THEN min(begun_at) END AS begun_elsewhere
          FROM tracked GROUP BY prefix, coalesce(prefix, stream) HAVING bool_or(is_asked)),
    figures AS MATERIALIZED (SELECT name, rows, bytes, bytes_a_day FROM gundb.stream),
    settings AS MATERIALIZED (
        SELECT stream AS subject, kept_by, (extract(epoch FROM keep) * 1000)::bigint AS keep_ms,
               (extract(epoch FROM closed_after) * 1000)::bigint AS closed_after_ms,
               CASE WHEN closed_after IS NOT NULL THEN nullif(closed_by, gundb.site_name()) END AS closed_elsewhere
          FROM gundb.retention)
    SELECT (to_jsonb(h) || to_jsonb(f) || coalesce(to_jsonb(s), '{}') || to_jsonb(e))::text
      FROM history h
      LEFT JOIN settings s ON s.subject = coalesce(h.prefix || '*', h.stream),
           LATERAL (SELECT coalesce(sum(rows), 0) AS events, coalesce(sum(bytes), 0) AS bytes,
                           nullif(sum(bytes_a_day), sum(bytes) FILTER (WHERE rows > 0)) AS bytes_a_day,
                           greatest(sum(rows - gundb.stream_rows_since(name, (now() - $2::interval)::gundb.hlc)), 0) AS older
                      FROM figures WHERE coalesce(starts_with(name, h.prefix), name = h.stream)) f,
           LATERAL (SELECT coalesce(jsonb_object_agg(o.subject, o.keep_ms), '{}') AS exceptions FROM settings o
                     WHERE starts_with(o.subject, h.prefix) AND o.keep_ms IS DISTINCT FROM s.keep_ms) e
     ORDER BY h.stream"#;

impl Close {
    pub fn run(self, context: &mut Context, connection: &Connection) -> Result<()> {
        connection.begin()?;
        let read = |row: &Record| serde_json::from_str(row.text(0)?).map_err(rubbish);
        let rows = connection.rows(HISTORIES, &[Value::Text(&self.schema), Value::Text(&self.age())])?;
        let histories = rows.iter().map(read).collect::<Result<Vec<History>>>()?;
        if histories.is_empty() {
            return Err(Error::new(Kind::NotFound, format!("schema {} has no tracked table", self.schema)));
        }
        for history in &histories {
            self.close(connection, history).map_err(|error| of_tables(history, error))?;
        }
        if self.confirm { connection.commit() } else { connection.roll_back() }?;
        let rows = Vec::from_iter(histories.iter().map(|history| self.row(history)));
        let columns = ["tables", "events", "older", "bytes", "bytes_a_day", "closed_by", "closed_after", "kept_by"];
        context.out.table(&columns, &rows)?;
        context.out.flush()?;
        pass_warnings_on(context, connection);
        histories.iter().for_each(|history| self.warn_of_shortening(context, history));
        self.tell_consequences(context, &histories);
        Ok(())
    }

    fn after_ms(&self) -> u64 {
        self.after.as_millis() as u64
    }

    fn age(&self) -> String {
        keep_text(self.after_ms())
    }

    fn closes(&self, history: &History) -> bool {
        self.kept_by.is_none() && history.closed_elsewhere.is_none()
    }

    /// A keeper stays unless another is named.
    fn keeper<'a>(&'a self, history: &'a History) -> Option<&'a str> {
        self.kept_by.as_deref().or(history.kept_by.as_deref())
    }

    /// Closes a history unless another site does, and gives it a retention.
    fn close(&self, connection: &Connection, history: &History) -> Result<()> {
        let age = self.age();
        if self.closes(history) {
            // The last call counts, so this one would replace a closing of which this site has not heard yet.
            if let Some(site) = history.begun_elsewhere.as_ref().filter(|_| history.closed_after_ms.is_none()) {
                let message = format!("{site} has begun this history, and is not known to close it");
                let hint = "Run the command there first, and let the sites sync. To let this site close the history, \
                            call gundb.close_history here.";
                return Err(Error::new(Kind::Differs, message).hint(hint));
            }
            let statement = "SELECT gundb.close_history($1::regclass, $2::interval)::text";
            connection.rows(statement, &[Value::Text(&history.table), Value::Text(&age)])?;
        }
        let statement = format!("SELECT gundb.set_retention($1, $2::interval, $3, {})::text", self.shrink_views);
        let values = [Value::Text(&history.stream), Value::Text(&age), Value::Maybe(self.keeper(history))];
        connection.rows(&statement, &values).map(drop)
    }

    fn row(&self, history: &History) -> Vec<serde_json::Value> {
        let History { tables, events, older, bytes, bytes_a_day, closed_elsewhere, .. } = history;
        let closed_by = closed_elsewhere.as_deref().unwrap_or("this site");
        let closed_after = if self.closes(history) { Some(self.after_ms()) } else { history.closed_after_ms };
        let settings = [json!(closed_by), json!(closed_after.map(keep_text)), json!(self.keeper(history))];
        [json!(tables), json!(events), json!(older), json!(bytes), json!(bytes_a_day)]
            .into_iter()
            .chain(settings)
            .collect()
    }

    fn warn_of_shortening(&self, context: &Context, history: &History) {
        let (tables, age) = (&history.tables, self.age());
        let longer = |ms: Option<u64>| ms.filter(|ms| *ms > self.after_ms()).map(keep_text);
        if let Some(before) = longer(history.closed_after_ms).filter(|_| self.closes(history)) {
            context.warn(&format!("changes of {tables} become final after {age}, and no longer after {before}"));
        }
        let of_scopes =
            history.exceptions.iter().map(|(scope, ms)| (scope, ms.map_or(Some("ever".into()), |_| longer(*ms))));
        for (subject, before) in of_scopes.chain([(tables, longer(history.keep_ms))]) {
            if let Some(before) = before {
                context.warn(&format!("this site keeps changes of {subject} for {age}, and no longer for {before}"));
            }
        }
    }

    fn tell_consequences(&self, context: &Context, histories: &[History]) {
        let age = self.age();
        context.note("no site can revert a change that is older than closed_after, and nothing opens it again");
        context.note("conflicts of that age leave gundb.conflict, except those of which health warns");
        context.note(&format!(
            "this site drops changes after {age}, so view_at and view_history no longer show them here"
        ));
        context.note(match histories.iter().all(|history| self.keeper(history).is_some()) {
            true => "the keeper has them for as long as its own retention says",
            false => "without a keeper they are gone for good, unless another site has no retention",
        });
        context.note("rows stay as they are. A table whose rows never change keeps an event for each");
        context.note(match self.confirm {
            true => "done. Run this again after a migration that adds tables",
            false => "nothing has changed yet. To do it, add --confirm",
        });
    }
}

/// Names the tables in an error, and words its hint for this command.
fn of_tables(history: &History, error: Error) -> Error {
    let hint = error.hint.as_ref().map(|hint| hint.replace(ADD_SHRINK_VIEWS, "add --shrink-views"));
    Error { message: format!("{}: {}", history.tables, error.message), hint, ..error }
}

fn parse_age(text: &str) -> Result<Duration, String> {
    let age = parse_duration(text)?;
    if KEEP_MS.contains(&age.as_secs().saturating_mul(1_000)) { Ok(age) } else { Err(RetentionError::Keep.to_string()) }
}

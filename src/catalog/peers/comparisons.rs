//! Results of comparisons with peers, which the worker stores for the session that asked.

use crate::catalog;
use crate::catalog::argument::clock_arg;
use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::Clock;
use pgrx::pg_sys::{self, Datum};

/// Result of a comparison: a report as JSON, or an error.
pub type Compared = core::result::Result<String, String>;

/// Stores the result of a comparison, and deletes results that nobody has fetched for an hour.
pub fn store_comparison(token: i64, compared: &Compared) -> Result<()> {
    let (report, problem) = (compared.as_ref().ok(), compared.as_ref().err());
    let args = [
        arg::int8(token),
        arg::text_or_null(problem.map(String::as_str)),
        arg::text_or_null(report.map(String::as_str)),
    ];
    let old = "DELETE FROM gundb.comparison WHERE made < pg_catalog.now() - interval '1 hour'";
    Query::owner(Mode::Write).run(old, &[])?;
    let new = "INSERT INTO gundb.comparison (token, problem, report) VALUES ($1, $2, $3::jsonb) ON CONFLICT DO NOTHING";
    Query::owner(Mode::Write).run(new, &args)
}

/// Returns the result of a comparison, as of now; None if there is none yet.
pub fn comparison(token: i64) -> Result<Option<Compared>> {
    let compared = |row: Row| match (row.text(1), row.text(2)) {
        (None, Some(report)) => Ok(report),
        (problem, _) => Err(problem.unwrap_or_default()),
    };
    let statement = "SELECT problem, report::text FROM gundb.comparison WHERE token = $1";
    Query::owner(Mode::Read).as_of_now().first(statement, &[arg::int8(token)], |row| Some(compared(row)))
}

/// A peer's answer to a request to flush.
pub struct Flushed {
    /// The events in its streams.
    pub clock: Clock,
    /// False if the peer is too old to flush.
    pub is_on_disk: bool,
}

/// Stores a peer's answer in place of its last one. The token follows from its name, so all who wait share the answer.
pub fn store_flushed(peer: &str, answer: &Flushed) -> Result<()> {
    let args = [arg::text(peer), clock_arg(&answer.clock)?, arg::bool(answer.is_on_disk)];
    let statement = "INSERT INTO gundb.comparison (token, report)
                     VALUES (hashtextextended($1, 0), jsonb_build_object('clock', $2::text, 'is_on_disk', $3))
                         ON CONFLICT (token) DO UPDATE SET made = excluded.made, report = excluded.report";
    Query::owner(Mode::Write).run(statement, &args)
}

/// Returns a peer's last answer to a request to flush, if it came after `moment`, in microseconds since 2000.
pub fn flushed_since(peer: &str, moment: i64) -> Result<Option<Flushed>> {
    let args = [arg::text(peer), arg::of(pg_sys::TIMESTAMPTZOID, Some(Datum::from(moment)))];
    let statement = "SELECT (report->>'clock')::gundb.clock, report->'is_on_disk' = 'true' FROM gundb.comparison
                      WHERE token = hashtextextended($1, 0) AND made > $2 AND made <= pg_catalog.clock_timestamp()";
    let flushed = |row: Row| Ok(row.clock(1)?.map(|clock| Flushed { clock, is_on_disk: row.bool(2) == Some(true) }));
    Query::owner(Mode::Read).as_of_now().try_first(statement, &args, flushed).map(Option::flatten)
}

/// A view's definition as texts.
pub struct ViewWords {
    /// Name of its table, with the schema if the name is ambiguous.
    pub name: String,
    pub stream: String,
    /// All texts that affect the contents of its rows.
    pub words: Vec<Option<String>>,
}

/// Returns the definitions of all views.
pub fn view_words() -> Result<Vec<ViewWords>> {
    // The source of a reducer determines its result; its schema and name do not.
    let statement = format!(
        "SELECT CASE WHEN pg_catalog.count(*) OVER (PARTITION BY c.relname) > 1
                                 THEN pg_catalog.format('%s.%s', n.nspname, c.relname) ELSE c.relname::text END,
                            d.stream, d.columns::text, d.key, d.types::text, d.filter, d.deletes::text, d.initial::text,
                            CASE WHEN d.initial IS NOT NULL THEN
                                (SELECT p.prosrc FROM pg_catalog.pg_proc p WHERE p.oid = gundb.view_reducer(d.relation)::oid) END,
                            {}::text
                       FROM gundb.view_definition d
                       JOIN pg_catalog.pg_class c ON c.oid = d.relation
                       JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
                      ORDER BY 1",
        catalog::views::records::begins_expression()
    );
    Query::owner(Mode::Read).as_of_now().rows(&statement, &[], |row| {
        Some(ViewWords {
            name: row.text(1)?,
            stream: row.text(2)?,
            // A view without begin has the same words as at sites of earlier versions.
            words: (3..=9).map(|column| row.text(column)).chain(row.text(10).map(Some)).collect(),
        })
    })
}

//! The declared rules of tracked tables with their results (`gundb.table_rule`), and the running of their queries.
//!
//! Unsafe: the state of the transaction.

use crate::catalog::argument::texts;
use crate::catalog::tracked_schemas::select;
use crate::catalog::{qualified_name, quote_identifier, takes_options};
use crate::error::Result;
use crate::pg::guc::GucGuard;
use crate::pg::spi::{self, Arg, Mode, Row, arg, as_owner};
use crate::pg::subtransaction::Subtransaction;
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeMap;
use std::ffi::CString;

/// Queries by the names of their rules.
pub type Queries = BTreeMap<String, String>;

pub struct Rule {
    pub table: Oid,
    pub name: String,
    pub query: String,
    /// Rows that broke it at its first and last checks.
    pub counts: Option<(i64, i64)>,
    pub checked_ms: Option<u64>,
    pub obstacle: Option<String>,
}

/// Returns the rules of all tracked tables.
pub fn table_rules() -> Result<Vec<Rule>> {
    let statement = "
        SELECT r.relation::oid, r.name, r.query, r.first_count, r.last_count, (extract(epoch FROM r.checked) * 1000)::int8, r.obstacle
          FROM gundb.table_rule r
         WHERE EXISTS (SELECT FROM pg_trigger t WHERE t.tgrelid = r.relation AND t.tgfoid = to_regproc('gundb.track'))
         ORDER BY 1, 2";
    run(statement, &[], |row| {
        let (counts, checked_ms) = (row.int8(4).zip(row.int8(5)), row.int8(6).map(i64::unsigned_abs));
        Some(Rule {
            table: row.oid(1)?,
            name: row.text(2)?,
            query: row.text(3)?,
            counts,
            checked_ms,
            obstacle: row.text(7),
        })
    })
}

/// Returns a table's option `check`, or else the queries that were made from its other options.
pub fn rule_queries(table: Oid, is_check: bool) -> Result<Queries> {
    let statement = "SELECT name, query FROM gundb.table_rule WHERE relation = $1::regclass AND is_check = $2";
    Ok(run(statement, &[arg::oid(table), arg::bool(is_check)], |row| row.text(1).zip(row.text(2)))?
        .into_iter()
        .collect())
}

/// Replaces those queries. A check keeps its results while its query stays, any other rule while its name does.
/// Returns true if anything has changed.
pub fn set_rule_queries(table: Oid, is_check: bool, queries: &Queries) -> Result<bool> {
    if rule_queries(table, is_check)? == *queries {
        return Ok(false);
    }
    let names = texts(queries.keys().map(|name| Some(name.as_str())));
    let args = [arg::oid(table), arg::bool(is_check), names, texts(queries.values().map(|query| Some(query.as_str())))];
    let delete = "DELETE FROM gundb.table_rule r
                   WHERE r.relation = $1::regclass AND r.is_check = $2
                     AND NOT EXISTS (SELECT FROM unnest($3, $4) q (name, query) WHERE q.name = r.name AND (q.query = r.query OR NOT $2))
                      OR NOT EXISTS (SELECT FROM pg_class c WHERE c.oid = r.relation)";
    let insert = "INSERT INTO gundb.table_rule SELECT $1, name, $2, query FROM unnest($3, $4) q (name, query)
                      ON CONFLICT (relation, name, is_check) DO UPDATE SET query = excluded.query";
    run(delete, &args, |_| Some(()))?;
    run(insert, &args, |_| Some(())).map(|_| true)
}

/// Records the number of rows that break a rule, or the reason why it is not known.
pub fn record_rule(rule: &Rule, outcome: core::result::Result<i64, &str>) -> Result<()> {
    let statement = "UPDATE gundb.table_rule
                        SET first_count = coalesce(first_count, $3), last_count = coalesce($3, last_count), obstacle = $4,
                            checked = CASE WHEN $3 IS NULL THEN checked ELSE now() END
                      WHERE relation = $1::regclass AND query = $2 AND ($4 IS NULL OR obstacle IS DISTINCT FROM $4)";
    let count = arg::of(pg_sys::INT8OID, outcome.ok().map(Into::into));
    let args = [arg::oid(rule.table), arg::text(&rule.query), count, arg::text_or_null(outcome.err())];
    run(statement, &args, |_| Some(())).map(drop)
}

/// Returns true if the active snapshot shows rows that lack some of their events.
pub fn has_late_rows() -> Result<bool> {
    let statement = "SELECT FROM gundb.table_late LIMIT 1";
    as_owner(|| spi::connect(|spi| Ok(!spi.run(statement, &[], Mode::Read, 1)?.is_empty())))
}

/// Counts the rows of a query: read-only, as the owner of a table, with its schema as the search path. Unless it
/// `runs`, the query is only planned.
pub fn count_breaches(table: Oid, query: &str, runs: bool) -> Result<i64> {
    let path =
        CString::new(format!("{}, pg_temp", quote_identifier(&qualified_name(table)?.schema))).unwrap_or_default();
    let query = query.trim_end().trim_end_matches(';');
    let statement = format!("SELECT pg_catalog.count(*) FROM ({query}\n) AS breach LIMIT {}", u8::from(runs));
    let (trial, mut count) = (Subtransaction::begin()?, 0);
    // SAFETY: a flag of this process, which the end of the subtransaction restores.
    unsafe { pg_sys::XactReadOnly = true };
    let outcome = spi::as_table_owner(table, || {
        let _path = GucGuard::new(c"search_path", &path);
        spi::connect_as_caller(|spi| {
            count = spi.run_once(&statement, Mode::Read)?.first().and_then(|row| row.int8(1)).unwrap_or(0);
            Ok(())
        })
    });
    // That also takes back whatever settings the query has changed.
    trial.undo().and(outcome).map(|()| count)
}

fn run<T>(statement: &str, args: &[Arg], of_row: impl Fn(Row) -> Option<T>) -> Result<Vec<T>> {
    if takes_options()? { as_owner(|| select(statement, args, of_row)) } else { Ok(Vec::new()) }
}

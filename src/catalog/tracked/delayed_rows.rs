//! Delayed rows: rows of tracked tables that do not show all of their events yet (`gundb.table_late`).

use crate::catalog::argument::{dots, hlcs, int8s, texts};
use crate::catalog::query::Query;
use crate::catalog::{Feature, PartId};
use crate::error::Result;
use crate::pg::attempt::AttemptError;
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::StreamId;
use gundb_core::retry::RETRY_PAUSE_MAX;
use gundb_core::{Clock, Dot, Hlc};
use pgrx::pg_sys::{self, Datum, Oid};
use std::collections::BTreeMap;

const READ: Query = Query::owner(Mode::Read).needs(Feature::SharedTables);
const LATEST: Query = Query::owner(Mode::Latest).needs(Feature::SharedTables);

/// The first event that a row lacks.
#[derive(Clone)]
pub struct RowDelay {
    pub hlc: Hlc,
    pub dot: Dot,
    /// Time since which the row is delayed; None for now.
    pub since: Option<pg_sys::TimestampTz>,
    pub tries: u64,
    /// The event in each lane from which on the row lacks all, if it lacks no others. Only a transaction that has the
    /// lock for writing the table's rows can know that.
    pub lacks: Option<Clock>,
}

impl RowDelay {
    pub fn new(hlc: Hlc, dot: Dot) -> RowDelay {
        RowDelay { hlc, dot, since: None, tries: 0, lacks: None }
    }
}

/// Records delayed rows. A key may have several entries, so that nobody waits for another's.
pub fn insert_delayed_rows(table: Oid, rows: &[(String, RowDelay, AttemptError)]) -> Result<()> {
    let lacks = Vec::from_iter(rows.iter().map(|(_, delayed, _)| delayed.lacks.as_ref().map(Clock::to_string)));
    let args = [
        arg::oid(table),
        texts(rows.iter().map(|(key, ..)| Some(key.as_str()))),
        hlcs(rows.iter().map(|(_, delayed, _)| Some(delayed.hlc)))?,
        dots(rows.iter().map(|(_, delayed, _)| &delayed.dot))?,
        arg::array(pg_sys::TIMESTAMPTZOID, rows.iter().map(|(_, delayed, _)| delayed.since.map(Datum::from))),
        int8s(rows.iter().map(|(_, delayed, _)| delayed.tries)),
        texts(rows.iter().map(|(.., why)| Some(why.reason.as_str()))),
        texts(rows.iter().map(|(.., why)| Some(why.sqlstate.as_str()))),
        texts(lacks.iter().map(Option::as_deref)),
    ];
    let (column, value) =
        if Feature::DelayedRowLacks.is_installed() { (", lacks", ", l.lacks::gundb.clock") } else { ("", "") };
    let statement = format!(
        "INSERT INTO gundb.table_late (relation, key, hlc, dot, since, tries, reason, sqlstate{column})
         SELECT $1, l.key, l.hlc, l.dot, coalesce(l.since, now()), l.tries, l.reason, l.sqlstate{value}
           FROM unnest($2, $3, $4, $5, $6, $7, $8, $9) AS l (key, hlc, dot, since, tries, reason, sqlstate, lacks)"
    );
    LATEST.run(&statement, &args)
}

/// Removes the entries of these keys, and returns the earliest of each. A row with several may lack any event.
pub fn take_delayed_rows<'a>(part: PartId, keys: impl Iterator<Item = &'a str>) -> Result<BTreeMap<String, RowDelay>> {
    let lacks = if Feature::DelayedRowLacks.is_installed() {
        "CASE count(*) OVER (PARTITION BY key) WHEN 1 THEN lacks END"
    } else {
        "NULL"
    };
    let statement = &format!(
        "WITH l AS (DELETE FROM gundb.table_late WHERE relation = $1 AND key = ANY ($2) AND coalesce(gundb.stream_of(dot) = $3, true) RETURNING *)
         SELECT DISTINCT ON (key) key, hlc, dot, since, tries, {lacks} FROM l ORDER BY key, hlc"
    );
    let entry = |row: Row| {
        let lacks = row.clock(6).ok().flatten();
        let delayed =
            RowDelay { hlc: row.hlc(2)?, dot: row.dot(3)?, since: row.int8(4), tries: row.int4(5)? as u64, lacks };
        Some((row.text(1)?, delayed))
    };
    LATEST.collect(statement, &[arg::oid(part.table), texts(keys.map(Some)), part.scope_arg()], entry)
}

/// Returns those of these keys that are delayed, each with the stamp of the first event that its row lacks.
pub fn delayed_row_stamps<'a>(part: PartId, keys: impl Iterator<Item = &'a str>) -> Result<BTreeMap<String, Hlc>> {
    let statement = "SELECT DISTINCT ON (key) key, hlc FROM gundb.table_late
                      WHERE relation = $1 AND key = ANY ($2) AND coalesce(gundb.stream_of(dot) = $3, true) ORDER BY key, hlc";
    let stamps = LATEST.rows(statement, &[arg::oid(part.table), texts(keys.map(Some)), part.scope_arg()], |row| {
        row.text(1).zip(row.hlc(2))
    })?;
    Ok(stamps.into_iter().collect())
}

/// Returns the keys of a table that are delayed by the active snapshot.
pub fn delayed_row_keys(part: PartId) -> Result<Vec<String>> {
    let statement =
        "SELECT DISTINCT key FROM gundb.table_late WHERE relation = $1 AND coalesce(gundb.stream_of(dot) = $2, true)";
    READ.rows(statement, &[arg::oid(part.table), part.scope_arg()], |row| row.text(1))
}

/// Returns true if, by the active snapshot, a table has a row that is delayed for another reason than a lock.
pub fn has_failed_rows(table: Oid) -> Result<bool> {
    let statement = "SELECT FROM gundb.table_late WHERE relation = $1 AND sqlstate <> '55P03' LIMIT 1";
    Ok(READ.count(statement, &[arg::oid(table)])? > 0)
}

/// Returns the streams in which a table has delayed rows.
pub fn delayed_row_streams(table: Oid) -> Result<Vec<StreamId>> {
    let statement = "SELECT DISTINCT gundb.stream_of(dot) FROM gundb.table_late WHERE relation = $1";
    LATEST.rows(statement, &[arg::oid(table)], |row| row.stream(1))
}

/// Removes the entries of a stream that is dropped.
pub fn delete_delayed_rows_in(stream: StreamId) -> Result<()> {
    let statement = "DELETE FROM gundb.table_late WHERE gundb.stream_of(dot) = $1";
    LATEST.run(statement, &[arg::stream(stream)])
}

/// Returns some keys whose next attempt is due. Rows that wait for unique values come along, since they may wait for
/// each other. While a table `is_apart`, the rows that wait for that to end are not due.
pub fn due_row_keys(part: PartId, is_apart: bool) -> Result<Vec<String>> {
    let statement = "
        WITH due AS (
            SELECT key FROM gundb.table_late
             WHERE relation = $1 AND coalesce(gundb.stream_of(dot) = $4, true)
               AND CASE sqlstate WHEN 'GD017' THEN NOT $2
                                 WHEN '55P03' THEN tried <= clock_timestamp() - least(tries, 20) * interval '0.1 s'
                                 ELSE tried <= clock_timestamp() - least(tries, $3) * interval '1 s' END
             ORDER BY tried LIMIT 20000)
        SELECT key FROM due
         UNION
        SELECT key FROM gundb.table_late
         WHERE relation = $1 AND coalesce(gundb.stream_of(dot) = $4, true) AND sqlstate = '23505' AND EXISTS (SELECT FROM due)";
    let args =
        [arg::oid(part.table), arg::bool(is_apart), arg::int8(RETRY_PAUSE_MAX.as_secs() as i64), part.scope_arg()];
    LATEST.rows(statement, &args, |row| row.text(1))
}

/// Makes all delayed rows of a table due. The caller holds the lock for writing them.
pub fn hasten_delayed_rows(table: Oid) -> Result<()> {
    let statement = "UPDATE gundb.table_late SET tries = 0 WHERE relation = $1 AND tries > 0";
    LATEST.run(statement, &[arg::oid(table)])
}

/// Removes the entries of one table, or of all.
pub fn delete_delayed_rows(table: Option<Oid>) -> Result<()> {
    let statement = "DELETE FROM gundb.table_late WHERE relation = coalesce($1, relation::oid)";
    LATEST.run(statement, &[arg::oid_or_null(table)])
}

/// Returns the tables with delayed rows.
pub fn delayed_row_tables() -> Result<Vec<Oid>> {
    LATEST.rows("SELECT DISTINCT relation::oid FROM gundb.table_late", &[], |row| row.oid(1))
}

/// Returns whether a row lacks an event that the clock covers.
pub fn rows_lack_any_of(clock: &Clock) -> Result<bool> {
    let covered =
        LATEST.filter_map("SELECT dot FROM gundb.table_late", &[], |row| clock.covers(&row.dot(1)?).then_some(()))?;
    Ok(!covered.is_empty())
}

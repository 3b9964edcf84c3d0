//! Results of the self-check (`gundb.walk`, `gundb.differing_key`), and the statements with which it reads a view.

use crate::catalog::argument::texts;
use crate::catalog::query::Query;
use crate::catalog::streams::ddl::quote_identifier;
use crate::catalog::views::keys::{has_new_key, key_as_text, unnested};
use crate::catalog::views::rows::sql_type;
use crate::catalog::{Feature, read_rows, table_label, text_array_arg};
use crate::error::Result;
use crate::pg::datum;
use crate::pg::spi::{Mode, Row, arg, as_table_owner};
use gundb_core::StreamId;
use gundb_core::self_check::Record;
use gundb_core::view::View;
use pgrx::pg_sys::{self, Oid};
use std::collections::{BTreeSet, HashMap};
use std::ops::Range;

const READ: Query = Query::owner(Mode::Read).needs(Feature::SelfCheck);
const LATEST: Query = Query::owner(Mode::Latest).needs(Feature::SelfCheck);

/// Returns the results of all walks, by relation and number of the view.
pub fn walk_records() -> Result<HashMap<(Oid, i32), Record>> {
    let record = |row: Row| Some(((row.oid(1)?, row.int4(2)?), Record::decode(row.text(3)?.as_bytes())));
    READ.collect("SELECT relation, view, result FROM gundb.walk", &[], record)
}

/// Returns the result of the last walk through a relation, whatever the number of its view was.
pub fn walk_record(relation: Oid) -> Result<Record> {
    record_by("SELECT result FROM gundb.walk WHERE relation = $1", relation)
}

/// Like [`walk_record`], and keeps others from storing a result until the transaction ends.
pub fn lock_walk_record(relation: Oid) -> Result<Record> {
    // A statement that waits for another's row does not see it, so the second one looks again.
    LATEST.run("INSERT INTO gundb.walk VALUES ($1, 0, '{}') ON CONFLICT DO NOTHING", &[arg::oid(relation)])?;
    record_by("SELECT result FROM gundb.walk WHERE relation = $1 FOR UPDATE", relation)
}

fn record_by(statement: &str, relation: Oid) -> Result<Record> {
    let result = LATEST.rows(statement, &[arg::oid(relation)], |row| row.text(1))?.pop();
    Ok(Record::decode(result.unwrap_or_default().as_bytes()))
}

/// Replaces the result that [`lock_walk_record`] has locked, and removes the relation's differing keys.
pub fn put_walk_record(relation: Oid, view: i32, record: &Record) -> Result<()> {
    let args = [arg::oid(relation), arg::int4(view), arg::text(&record.encode())];
    LATEST.run("UPDATE gundb.walk SET view = $2, result = $3 WHERE relation = $1", &args)?;
    LATEST.run("DELETE FROM gundb.differing_key WHERE relation = $1", &[arg::oid(relation)])
}

/// Removes the results of all other relations than these.
pub fn keep_walk_records(relations: &[Oid]) -> Result<()> {
    let args = [arg::array(pg_sys::OIDOID, relations.iter().map(|relation| Some((*relation).into())))];
    LATEST.run("DELETE FROM gundb.walk WHERE relation <> ALL ($1)", &args)?;
    LATEST.run("DELETE FROM gundb.differing_key WHERE relation <> ALL ($1)", &args)
}

/// Lists a key. `is_event_key`: it is the key that its events have.
pub fn insert_differing_key(relation: Oid, stream: StreamId, key: &[String], is_event_key: bool) -> Result<()> {
    let args = [arg::oid(relation), arg::stream(stream), text_array_arg(Some(key)), arg::bool(is_event_key)];
    LATEST.run("INSERT INTO gundb.differing_key VALUES ($1, $2, $3, $4)", &args)
}

/// Returns the listed keys of a relation, in order.
pub fn differing_keys(relation: Oid) -> Result<Vec<Vec<String>>> {
    let statement = "SELECT key FROM gundb.differing_key WHERE relation = $1 ORDER BY key COLLATE \"C\"";
    READ.rows(statement, &[arg::oid(relation)], |row| row.text_array(1))
}

/// Removes these keys of a stream from the list, and all keys that views have taken from the content of its events.
pub fn delete_differing_keys<'a>(stream: StreamId, keys: impl Iterator<Item = &'a str>) -> Result<()> {
    let statement = "DELETE FROM gundb.differing_key WHERE stream = $1 AND (key[1] = ANY ($2) OR NOT is_event_key)";
    LATEST.run(statement, &[arg::stream(stream), texts(keys.map(Some))])
}

/// Returns those of these keys of a tracked table that are delayed by the active snapshot.
pub fn delayed_among<'a>(part: super::PartId, keys: impl Iterator<Item = &'a str>) -> Result<BTreeSet<String>> {
    let statement = "SELECT key FROM gundb.table_late
                      WHERE relation = $1 AND key = ANY ($2) AND coalesce(gundb.stream_of(dot) = $3, true)";
    let args = [arg::oid(part.table), texts(keys.map(Some)), part.scope_arg()];
    READ.collect(statement, &args, |row| row.text(1))
}

/// Returns the states of these keys of a view, through the active snapshot.
pub fn states_in_snapshot(view: i32, keys: &[&[u8]]) -> Result<HashMap<Vec<u8>, Vec<u8>>> {
    let statement = "SELECT s.key, s.state FROM unnest($2) AS wanted (key)
                       JOIN gundb.view_state s ON s.view = $1 AND s.key = wanted.key";
    let args = [arg::int4(view), arg::of(pg_sys::BYTEAARRAYOID, Some(datum::bytea_array(keys)))];
    READ.collect(statement, &args, |row| row.bytes(1).zip(row.bytes(2)))
}

/// The value that a row of a view has, and the expected one, both as PostgreSQL prints them.
pub type ValuePair = [Option<String>; 2];

/// Looks up rows of a view through the active snapshot. `expected` has the texts of their keys and values, column by
/// column. Returns for each key its values, or None if it has no row.
pub fn view_rows_beside(
    view: &View,
    relation: Oid,
    expected: &[Vec<Option<String>>],
) -> Result<Vec<Option<Vec<ValuePair>>>> {
    let label = table_label(relation)?;
    let pairs = view.columns.0.iter().zip(view.key.0.len() + 1..).map(|(column, at)| {
        format!(", t.{}::text, new.v{at}::{}::text", quote_identifier(&column.name), sql_type(column))
    });
    let statement = format!(
        "SELECT t.ctid::text{} FROM {} LEFT JOIN ONLY {label} t ON {} ORDER BY new.place",
        pairs.collect::<String>(),
        unnested(expected.len()),
        has_new_key(&view.key, &label),
    );
    let rows = as_table_owner(relation, || read_rows(&statement, expected, 1 + 2 * view.columns.0.len()))?;
    let values = |row: Vec<Option<String>>| row[0].as_ref().map(|_| row[1..].as_chunks().0.to_vec());
    Ok(rows.into_iter().map(values).collect())
}

/// Returns the keys of the rows in some blocks of a view's table, through the active snapshot.
pub fn view_keys_in(view: &View, relation: Oid, blocks: Range<u32>) -> Result<Vec<Vec<Option<String>>>> {
    let statement = format!(
        "SELECT {} FROM ONLY {} t WHERE t.ctid >= ($1::text[])[1]::tid AND t.ctid < ($1::text[])[2]::tid",
        view.key.0.iter().map(key_as_text).collect::<Vec<_>>().join(", "),
        table_label(relation)?,
    );
    let bounds = [blocks.start, blocks.end].map(|block| Some(format!("({block},0)"))).to_vec();
    as_table_owner(relation, || read_rows(&statement, &[bounds], view.key.0.len()))
}

//! Keys that may have conflicts (`gundb.contested`), and the relations of which all such keys are noted.
//!
//! Must hold: notes are read and removed through the snapshot by which their events are read. A note that it does not
//! show stays.

use crate::catalog::argument::{hlcs, texts};
use crate::catalog::query::Query;
use crate::catalog::table_label;
use crate::catalog::{self, Feature, PartId};
use crate::error::Result;
use crate::pg::spi::{Arg, Mode, Row, arg};
use gundb_core::Hlc;
use gundb_core::StreamId;
use gundb_core::tracked::{ACT, CLASH, DELETED, INSERTED, Loss, MOVED, UPDATED};
use pgrx::pg_sys::{self, Oid};
use std::collections::{BTreeMap, BTreeSet};

const READ: Query = Query::owner(Mode::Read).needs(Feature::ContestedKeys);
const LATEST: Query = Query::owner(Mode::Latest).needs(Feature::ContestedKeys);

pub fn note_contested(relation: Oid, stream: StreamId, keys: &[String]) -> Result<()> {
    if keys.is_empty() {
        return Ok(());
    }
    let args = [arg::oid(relation), arg::stream(stream), texts_of(keys)];
    LATEST.run("INSERT INTO gundb.contested SELECT $1, $2, unnest($3)", &args)
}

/// Like [`note_contested`]. Of two events that are in conflict, the later one is not before `since`.
pub fn note_contested_since(relation: Oid, stream: StreamId, keys: &[String], since: Option<Hlc>) -> Result<()> {
    let (Some(since), true) = (since, Feature::ContestedSince.is_installed()) else {
        return note_contested(relation, stream, keys);
    };
    let args = [arg::oid(relation), arg::stream(stream), texts_of(keys), catalog::hlc_arg(since)?];
    LATEST.run("INSERT INTO gundb.contested SELECT $1, $2, unnest($3), $4", &args)
}

/// Returns the least stamp in the notes of a tracked table's key: [`Hlc::MAX`] without a note, and None if any of its
/// events may be in conflict.
pub fn contested_since(table: Oid, key: &str) -> Result<Option<Hlc>> {
    if !Feature::ContestedSince.is_installed() {
        return Ok(None);
    }
    let statement = "
        SELECT since FROM gundb.contested WHERE relation = $1 AND key = $2
         UNION ALL SELECT NULL FROM gundb.table_late WHERE relation = $1 AND key = $2
         UNION ALL SELECT NULL WHERE NOT EXISTS (SELECT FROM gundb.contested_search WHERE relation = $1 AND is_done)
         ORDER BY 1 NULLS FIRST LIMIT 1";
    Ok(READ
        .rows(statement, &[arg::oid(table), arg::text(key)], |row| Some(row.hlc(1)))?
        .pop()
        .unwrap_or(Some(Hlc::MAX)))
}

/// Returns whether the search of a relation is done; None if it has not begun. `view` is 0 for a tracked table.
pub fn search_of(relation: Oid, view: i32) -> Result<Option<bool>> {
    let statement = "SELECT bool_or(is_done) FROM gundb.contested_search WHERE relation = $1 AND view = $2";
    Ok(READ.filter_map(statement, &[arg::oid(relation), arg::int4(view)], |row| row.bool(1))?.pop())
}

pub fn begin_search(relation: Oid, view: i32) -> Result<()> {
    LATEST.run("DELETE FROM gundb.contested_search WHERE relation = $1", &[arg::oid(relation)])?;
    LATEST.run("INSERT INTO gundb.contested_search VALUES ($1, $2, false)", &[arg::oid(relation), arg::int4(view)])
}

/// Does nothing if the notes were cleared since the search began.
pub fn end_search(relation: Oid, view: i32) -> Result<()> {
    let statement = "UPDATE gundb.contested_search SET is_done = true WHERE relation = $1 AND view = $2";
    LATEST.run(statement, &[arg::oid(relation), arg::int4(view)])
}

/// Records that a tracked table needs no search, since all of its contested keys are noted.
pub fn skip_search(table: Oid) -> Result<()> {
    begin_search(table, 0).and_then(|()| end_search(table, 0))
}

/// Returns true if events wait to be merged into a view.
pub fn has_deferred(view: i32) -> Result<bool> {
    Ok(READ.count("SELECT FROM gundb.view_late WHERE view = $1 LIMIT 1", &[arg::int4(view)])? > 0)
}

/// Returns the only keys that can have conflicts; None if any can. Events that wait to be merged are not noted yet.
pub fn contested_keys(part: PartId, view: i32) -> Result<Option<Vec<String>>> {
    if search_of(part.table, view)? != Some(true) || has_deferred(view)? {
        return Ok(None);
    }
    let statement = format!("SELECT DISTINCT key FROM ({NOTED}) n WHERE coalesce(stream = $2, true) ORDER BY 1");
    READ.rows(&statement, &[arg::oid(part.table), part.scope_arg()], |row| row.text(1)).map(Some)
}

const NOTED: &str = "SELECT key, stream FROM gundb.contested WHERE relation = $1
    UNION ALL SELECT key COLLATE \"default\", gundb.stream_of(dot) FROM gundb.table_late WHERE relation = $1";

/// Returns the only streams in which a table can have conflicts; None if any can.
pub fn contested_streams(table: Oid) -> Result<Option<Vec<StreamId>>> {
    let statement = format!("SELECT DISTINCT stream FROM ({NOTED}) n");
    let streams = || READ.rows(&statement, &[arg::oid(table)], |row| row.stream(1));
    (search_of(table, 0)? == Some(true)).then(streams).transpose()
}

/// Removes the notes of a stream that is dropped.
pub fn delete_contested_in(stream: StreamId) -> Result<()> {
    LATEST.run("DELETE FROM gundb.contested WHERE stream = $1", &[arg::stream(stream)])
}

/// Returns the keys of a tracked table that may have an open clash, first those that a clash has deleted. None if that
/// means reading a history of more than `bytes_max`, since its contested keys are not known.
pub fn clashed_keys(part: PartId, history: Oid, bytes_max: i64) -> Result<Option<Vec<String>>> {
    let (which, args) = match contested_keys(part, 0)? {
        Some(keys) if keys.is_empty() => return Ok(Some(keys)),
        Some(keys) => ("key = ANY ($1)", vec![texts_of(&keys)]),
        None if bytes_of(history)? > bytes_max => return Ok(None),
        None => ("key IS NOT NULL", Vec::new()),
    };
    let statement = format!(
        "SELECT key FROM ONLY {} WHERE {which} AND type <> '{UPDATED}' AND meta ? '{CLASH}'
          GROUP BY key ORDER BY bool_or(type = '{DELETED}') DESC",
        table_label(history)?
    );
    Query::table_owner(history, Mode::Read).rows(&statement, &args, |row| row.text(1)).map(Some)
}

/// Returns the keys of a tracked table that may have an open clash or overlap.
pub fn disputed_keys(part: PartId, history: Oid) -> Result<Vec<String>> {
    if let Some(keys) = contested_keys(part, 0)? {
        return Ok(keys);
    }
    let statement = format!("SELECT key FROM ONLY {} GROUP BY key HAVING {}", table_label(history)?, is_disputable());
    Query::table_owner(history, Mode::Read).filter_map(&statement, &[], |row| row.text(1))
}

/// Returns false if a key has no events that can belong to a clash, an overlap or a loss, other than counters.
pub fn may_be_disputed(history: Oid, key: &str) -> Result<bool> {
    let statement = format!("SELECT FROM ONLY {} WHERE key = $1 HAVING {}", table_label(history)?, is_disputable());
    Query::table_owner(history, Mode::Read).exists(&statement, &[arg::text(key)])
}

fn is_disputable() -> String {
    format!(
        "bool_or(meta ?| '{{{CLASH}, {ACT}, {MOVED}}}') OR count(*) FILTER (WHERE type = '{INSERTED}') > 1
         OR count(DISTINCT site) > 1"
    )
}

/// Returns the keys that have several events with one id. Reads the whole index on ids.
pub fn keys_with_repeated_ids(history: Oid) -> Result<Vec<String>> {
    let label = table_label(history)?;
    let statement = format!(
        "SELECT DISTINCT key FROM ONLY {label} WHERE id IN (SELECT id FROM ONLY {label} GROUP BY id HAVING count(*) > 1)"
    );
    Query::table_owner(history, Mode::Read).filter_map(&statement, &[], |row| row.text(1))
}

fn bytes_of(table: Oid) -> Result<i64> {
    Ok(Query::caller(Mode::Read).value("SELECT pg_relation_size($1)", &[arg::oid(table)], Row::int8)?.unwrap_or(0))
}

/// Returns the next noted keys, or only those that wait to be counted.
pub fn noted_after(part: PartId, after: Option<&str>, only_uncounted: bool, keys_max: i64) -> Result<Vec<String>> {
    let statement = format!(
        "SELECT DISTINCT key FROM gundb.contested
          WHERE relation = $1 AND coalesce(stream = $4, true)
            AND key >= coalesce($2, '') AND key IS DISTINCT FROM $2 AND {} ORDER BY key LIMIT $3",
        if only_uncounted { "lost IS NULL" } else { "true" }
    );
    READ.rows(
        &statement,
        &[arg::oid(part.table), arg::text_or_null(after), arg::int8(keys_max), part.scope_arg()],
        |row| row.text(1),
    )
}

/// Returns the next keys of a stream. Each costs one index lookup, however many events it has.
pub fn keys_after(
    table: Oid,
    label: &str,
    index: Option<Oid>,
    after: Option<&str>,
    keys_max: i64,
) -> Result<Vec<String>> {
    let is_bytewise = index.is_some_and(crate::pg::index::is_bytewise);
    let (less, greater, from) = if is_bytewise { ("~<~", "~>~", "~>=~") } else { ("<", ">", ">=") };
    let least =
        |test: String| format!("(SELECT e.key FROM ONLY {label} e WHERE e.key {test} ORDER BY 1 USING {less} LIMIT 1)");
    let first = least(if after.is_some() { format!("{greater} $1") } else { format!("{from} coalesce($1, '')") });
    let statement = format!(
        "WITH RECURSIVE next AS (SELECT {first} AS key UNION ALL SELECT {} FROM next WHERE next.key IS NOT NULL)
         SELECT key FROM next LIMIT $2",
        least(format!("{greater} next.key"))
    );
    let args = [arg::text_or_null(after), arg::int8(keys_max)];
    // The recursion ends with a NULL.
    Query::table_owner(table, Mode::Read).filter_map(&statement, &args, |row| row.text(1))
}

/// The result of a review for a key that stays contested.
#[derive(Default, PartialEq, Eq)]
pub struct KeyNote {
    pub since: Option<Hlc>,
    /// None for a view.
    pub lost: Option<i64>,
    /// Names of the columns with open overlaps. An empty one stands for the whole row.
    pub overlapping: Vec<String>,
    pub is_given_twice: bool,
    pub losses: BTreeSet<Loss>,
}

/// Leaves one note for each of these keys that is `contested`, and none for the others.
pub fn review_keys(
    relation: Oid,
    stream: StreamId,
    keys: &[String],
    mut contested: BTreeMap<String, KeyNote>,
) -> Result<()> {
    let has_results = Feature::TableOptions.is_installed();
    let results = if has_results { "since, lost, overlapping, is_given_twice" } else { "NULL, NULL, NULL, NULL" };
    let has_losses = Feature::Losses.is_installed();
    let losses = if has_losses { "losses" } else { "NULL" };
    let statement = format!(
        "SELECT key, ctid::text, {results}, {losses} FROM gundb.contested WHERE relation = $1 AND key = ANY ($2) AND stream = $3"
    );
    let note = |row: Row| {
        let (overlapping, is_given_twice) = (row.text_array(5).unwrap_or_default(), row.bool(6) == Some(true));
        let losses =
            row.text_array(7).unwrap_or_default().iter().filter_map(|it| serde_json::from_str(it).ok()).collect();
        Some((
            row.text(1)?,
            row.text(2)?,
            KeyNote { since: row.hlc(3), lost: row.int8(4), overlapping, is_given_twice, losses },
        ))
    };
    let mut notes = READ.rows(&statement, &[arg::oid(relation), texts_of(keys), arg::stream(stream)], note)?;
    notes.retain(|(key, _, note)| has_results && contested.get(key) != Some(note) || contested.remove(key).is_none());
    if !notes.is_empty() {
        let places = texts(notes.iter().map(|(_, place, _)| Some(place.as_str())));
        LATEST.run("DELETE FROM gundb.contested WHERE ctid = ANY ($1::tid[])", &[places])?;
    }
    if !has_results {
        return note_contested(relation, stream, &Vec::from_iter(contested.into_keys()));
    }
    contested.into_iter().try_for_each(|(key, note)| {
        let args = [
            arg::oid(relation),
            arg::stream(stream),
            arg::text(&key),
            hlcs([note.since].into_iter())?,
            arg::of(pg_sys::INT8OID, note.lost.map(Into::into)),
            texts_of(&note.overlapping),
            arg::bool(note.is_given_twice),
            texts_of(&Vec::from_iter(note.losses.iter().filter_map(|loss| serde_json::to_string(loss).ok()))),
        ];
        let losses = if has_losses { ", $8" } else { "" };
        LATEST.run(&format!("INSERT INTO gundb.contested VALUES ($1, $2, $3, $4[1], $5, $6, $7{losses})"), &args)
    })
}

/// Takes back the counts of keys whose conflicts were closed, so that the worker counts them again.
pub fn uncount(table: Oid, stream: StreamId, keys: &[String]) -> Result<()> {
    if !Feature::TableOptions.is_installed() || keys.is_empty() {
        return Ok(());
    }
    let statement = "UPDATE gundb.contested SET (lost, overlapping, is_given_twice) = (NULL, NULL, NULL)
                      WHERE relation = $1 AND key = ANY ($2)";
    LATEST.run(statement, &[arg::oid(table), texts_of(keys)])?;
    // A review may be replacing those notes.
    note_contested_since(table, stream, keys, Some(Hlc::MAX))
}

/// Returns those of these tables that have notes without counts.
pub fn uncounted_among(tables: impl Iterator<Item = Oid>) -> Result<Vec<Oid>> {
    let statement = "SELECT t FROM unnest($1) t, LATERAL (SELECT FROM gundb.contested WHERE relation = t AND lost IS NULL LIMIT 1) c";
    READ.rows(statement, &[arg::array(pg_sys::OIDOID, tables.map(|table| Some(table.into())))], |row| row.oid(1))
}

/// The counts in the notes of a tracked table.
pub struct ConflictCounts {
    pub table: Oid,
    pub lost: i64,
    /// Rows with overlaps, those of them whose key was given twice, and rows that wait to be counted.
    pub overlapping: i64,
    pub given_twice: i64,
    pub uncounted: i64,
    /// Names as in [`KeyNote::overlapping`].
    pub columns: Vec<String>,
}

/// Returns the counts of all relations with notes.
pub fn conflict_counts() -> Result<Vec<ConflictCounts>> {
    let statement = "
        SELECT c.relation, coalesce(sum(c.lost), 0)::int8, count(DISTINCT c.key) FILTER (WHERE c.overlapping <> '{}'),
               count(DISTINCT c.key) FILTER (WHERE c.is_given_twice), count(DISTINCT c.key) FILTER (WHERE c.lost IS NULL),
               ARRAY(SELECT DISTINCT unnest(o.overlapping) FROM gundb.contested o WHERE o.relation = c.relation ORDER BY 1)
          FROM gundb.contested c GROUP BY 1 ORDER BY 1";
    READ.rows(statement, &[], |row| {
        Some(ConflictCounts {
            table: row.oid(1)?,
            lost: row.int8(2)?,
            overlapping: row.int8(3)?,
            given_twice: row.int8(4)?,
            uncounted: row.int8(5)?,
            columns: row.text_array(6).unwrap_or_default(),
        })
    })
}

/// Returns the relations whose search is done.
pub fn searched_relations() -> Result<Vec<Oid>> {
    READ.rows("SELECT relation FROM gundb.contested_search WHERE is_done", &[], |row| row.oid(1))
}

/// Makes the next review search a table again. Its notes stay meanwhile.
pub fn search_again(table: Oid) -> Result<()> {
    LATEST.run("DELETE FROM gundb.contested_search WHERE relation = $1", &[arg::oid(table)])
}

/// Makes the worker count the conflicts of all noted keys of a table again.
pub fn count_again(table: Oid) -> Result<()> {
    let losses = if Feature::Losses.is_installed() { "|| losses" } else { "" };
    let statement = format!(
        "INSERT INTO gundb.contested SELECT relation, stream, key, since FROM gundb.contested
          WHERE relation = $1 AND overlapping {losses} <> '{{}}'"
    );
    LATEST.run(&statement, &[arg::oid(table)])
}

/// Removes the notes of a key that has no events any more.
pub fn delete_contested(stream: StreamId, key: &str) -> Result<()> {
    LATEST.run("DELETE FROM gundb.contested WHERE stream = $1 AND key = $2", &[arg::stream(stream), arg::text(key)])
}

/// Removes all notes of a relation, or of all relations.
pub fn clear_contested(relation: Option<Oid>) -> Result<()> {
    // In this order no search stays whose notes are gone.
    ["contested", "contested_search"].iter().try_for_each(|table| {
        LATEST.run(
            &format!("DELETE FROM gundb.{table} WHERE relation = coalesce($1, relation)"),
            &[arg::oid_or_null(relation)],
        )
    })
}

/// Returns the relations that have notes or a search.
pub fn contested_relations() -> Result<Vec<Oid>> {
    READ.rows("SELECT relation FROM gundb.contested UNION SELECT relation FROM gundb.contested_search", &[], |row| {
        row.oid(1)
    })
}

pub fn count_contested() -> Result<i64> {
    Ok(READ.rows("SELECT count(*) FROM gundb.contested", &[], |row| row.int8(1))?.pop().unwrap_or(0))
}

fn texts_of(keys: &[String]) -> Arg {
    texts(keys.iter().map(|key| Some(key.as_str())))
}

//! Data stored under a view's number: the states of its keys, the events that it leaves out, and counts
//! of skipped events.
//! `view/states.rs` locks and writes the states that an append needs.

use crate::catalog::extension;
use crate::catalog::query::Query;
use crate::error::{Result, internal};
use crate::pg::datum;
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::Dot;
use pgrx::pg_sys::{self, Datum};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};

fn byteas(all: &[&[u8]]) -> spi::Arg {
    arg::of(pg_sys::BYTEAARRAYOID, Some(datum::bytea_array(all)))
}

/// Creates empty states for keys that have none, after waiting for concurrent inserts. Keys must be in ascending order.
pub fn make_states(number: i32, keys: &[&[u8]]) -> Result<()> {
    let statement = "INSERT INTO gundb.view_state (view, key, state)
                 SELECT $1, key, '' FROM pg_catalog.unnest($2) AS key ON CONFLICT DO NOTHING";
    Query::owner(Mode::Write).run(statement, || [arg::int4(number), byteas(keys)])
}

/// Stores the states of keys that have none.
pub fn insert_states(number: i32, keys: &[&[u8]], states: &[Vec<u8>]) -> Result<()> {
    let states = states.iter().map(Vec::as_slice).collect::<Vec<_>>();
    let statement = "INSERT INTO gundb.view_state (view, key, state) SELECT $1, key, state
                   FROM unnest($2, $3) AS new (key, state)";
    Query::owner(Mode::Write).run(statement, || [arg::int4(number), byteas(keys), byteas(&states)])
}

/// Replaces the states of keys that this transaction has locked.
pub fn replace_states(number: i32, states: &[(&[u8], &[u8])]) -> Result<()> {
    let (keys, values): (Vec<_>, Vec<_>) = states.iter().copied().unzip();
    let statement = "UPDATE gundb.view_state s SET state = new.state
                               FROM unnest($2, $3) AS new (key, state) WHERE s.view = $1 AND s.key = new.key";
    let count = Query::owner(Mode::Latest).count(statement, || [arg::int4(number), byteas(&keys), byteas(&values)])?;
    if count == states.len() { Ok(()) } else { Err(internal("a view's state changed while it was locked")) }
}

/// Returns the states of all keys, through the active snapshot.
pub fn all_states(number: i32) -> Result<HashMap<Vec<u8>, Vec<u8>>> {
    let statement = "SELECT key, state FROM gundb.view_state WHERE view = $1";
    Query::owner(Mode::Read).collect(statement, &[arg::int4(number)], |row| row.bytes(1).zip(row.bytes(2)))
}

/// Returns at most `limit` states after a key, ordered by key.
pub fn states_after(number: i32, key: &[u8], limit: usize) -> Result<Vec<(Vec<u8>, Vec<u8>)>> {
    let args = [arg::int4(number), arg::bytea(key), arg::int8(limit as i64)];
    let statement = "SELECT key, state FROM gundb.view_state WHERE view = $1 AND key > $2 ORDER BY key LIMIT $3";
    Query::owner(Mode::Latest).rows(statement, &args, |row| row.bytes(1).zip(row.bytes(2)))
}

/// Returns the states of these keys.
pub fn states_of(number: i32, keys: &[&[u8]]) -> Result<HashMap<Vec<u8>, Vec<u8>>> {
    let statement = "SELECT s.key, s.state FROM pg_catalog.unnest($2) AS wanted (key)
                               JOIN gundb.view_state s ON s.view = $1 AND s.key = wanted.key";
    let args = || [arg::int4(number), byteas(keys)];
    Query::owner(Mode::Latest).collect(statement, args, |row| row.bytes(1).zip(row.bytes(2)))
}

/// An event that a view leaves out, because it cannot fold it or its table refused the row. `gundb.pending` lists such
/// events until they are retried with success.
pub struct LeftOut {
    pub key: Option<String>,
    pub dot: Dot,
    pub reason: String,
    pub sqlstate: Cow<'static, str>,
}

/// Time when an event was first left out, and number of attempts.
pub struct Tried {
    since: Datum,
    tries: i32,
}

/// Records events that a view leaves out. Those that it had left out before keep their first time.
pub fn insert_left_out(number: i32, left_out: &[LeftOut], refused: bool, before: &BTreeMap<Dot, Tried>) -> Result<()> {
    if left_out.is_empty() {
        return Ok(());
    }
    let dot_type = extension()?.dot_type;
    let statement = "INSERT INTO gundb.view_pending (view, key, dot, reason, sqlstate, refused, since, tries)
                     VALUES ($1, $2, $3, $4, $5, $6, coalesce($7, pg_catalog.now()), $8)";
    left_out.iter().try_for_each(|one| {
        let tried = before.get(&one.dot);
        let args = || {
            [
                arg::int4(number),
                arg::text_or_null(one.key.as_deref()),
                arg::of(dot_type, Some(crate::pg::call::ret::dot(&one.dot))),
                arg::text(&one.reason),
                arg::text(&one.sqlstate),
                arg::bool(refused),
                arg::of(pg_sys::TIMESTAMPTZOID, tried.map(|tried| tried.since)),
                arg::int4(tried.map_or(1, |tried| tried.tries + 1)),
            ]
        };
        Query::owner(Mode::Write).run(statement, args)
    })
}

/// Returns the events that a view leaves out.
pub fn left_out_dots(number: i32, mode: Mode) -> Result<Vec<Dot>> {
    let statement = "SELECT dot FROM gundb.view_pending WHERE view = $1";
    Query::owner(mode).rows(statement, &[arg::int4(number)], |row| row.dot(1))
}

/// Returns the number of events that a view leaves out, and the reason for the first.
pub fn first_left_out(number: i32) -> Result<Option<(i64, String)>> {
    let statement = "SELECT pg_catalog.count(*) OVER (), reason FROM gundb.view_pending WHERE view = $1
                              ORDER BY since, dot LIMIT 1";
    Query::owner(Mode::Latest).first(statement, &[arg::int4(number)], |row| row.int8(1).zip(row.text(2)))
}

/// Returns the events whose rows a view's table refused.
pub fn refused_dots(number: i32) -> Result<BTreeSet<Dot>> {
    let statement = "SELECT dot FROM gundb.view_pending WHERE view = $1 AND refused";
    Query::owner(Mode::Latest).collect(statement, &[arg::int4(number)], |row| row.dot(1))
}

/// Moves the events whose rows a view's table refused to another number.
pub fn move_refused(from: i32, to: i32) -> Result<()> {
    let statement = "UPDATE gundb.view_pending SET view = $2 WHERE view = $1 AND refused";
    Query::owner(Mode::Latest).run(statement, &[arg::int4(from), arg::int4(to)])
}

/// Deletes the records of events that a view left out.
pub fn delete_left_out<'a>(number: i32, dots: impl IntoIterator<Item = &'a Dot>) -> Result<()> {
    let mut dots = dots.into_iter().peekable();
    if dots.peek().is_none() {
        return Ok(());
    }
    let dot_type = extension()?.dot_type;
    let statement = "DELETE FROM gundb.view_pending WHERE view = $1 AND dot = $2";
    dots.try_for_each(|dot| {
        let args = || [arg::int4(number), arg::of(dot_type, Some(crate::pg::call::ret::dot(dot)))];
        Query::owner(Mode::Latest).run(statement, args)
    })
}

/// Records that a stream with views contains reverts.
pub fn note_reverts(stream: &str) -> Result<()> {
    if holds_reverts(stream)? {
        return Ok(());
    }
    let args = [arg::text(stream)];
    Query::owner(Mode::Write).run("INSERT INTO gundb.reverting (stream) VALUES ($1)", &args)
}

/// Returns whether a stream with views contains reverts, as of now.
pub fn holds_reverts(stream: &str) -> Result<bool> {
    let statement = "SELECT EXISTS (SELECT FROM gundb.reverting WHERE stream = $1)";
    Query::owner(Mode::Read).as_of_now().is_true(statement, &[arg::text(stream)])
}

/// Deletes and returns the records of all events that a view leaves out, for another attempt.
pub fn take_left_out(number: i32) -> Result<BTreeMap<Dot, Tried>> {
    let statement = "DELETE FROM gundb.view_pending WHERE view = $1 RETURNING dot, since, tries";
    let tried = |row: Row| Some((row.dot(1)?, Tried { since: row.datum(2)?, tries: row.int4(3).unwrap_or(0) }));
    Query::owner(Mode::Write).collect(statement, &[arg::int4(number)], tried)
}

/// Adds to the count of events without a key. `lane` is the number of a lane that this transaction holds, any lane if
/// appenders are locked out, or a negative number that stands for the site whose events are applied.
pub fn add_skipped(number: i32, lane: i32, events: u64) -> Result<()> {
    let statement = "INSERT INTO gundb.view_skipped AS s (view, lane, events) VALUES ($1, $2, $3)
                 ON CONFLICT (view, lane) DO UPDATE SET events = s.events + excluded.events";
    let args = [arg::int4(number), arg::int4(lane), arg::int8(events as i64)];
    Query::owner(Mode::Write).run(statement, &args)
}

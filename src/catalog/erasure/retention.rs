//! Holes in lanes, the windows of views, and the deleting of old events.
//!
//! Unsafe: a lookup without a statement.

use crate::catalog::argument::{dots, hlc_arg, lane_arg, text_array_arg};
use crate::catalog::query::Query;
use crate::catalog::{self, Feature, StreamTable, lookup, table_label};
use crate::error::{Result, internal};
use crate::pg::spi::{Arg, Mode, Row, arg};
use gundb_core::hole::{Cause, Hole};
use gundb_core::retention::Removal;
use gundb_core::sync::filter::Filter;
use gundb_core::{Chain, Dot, Hlc, Lane, LaneKey, SiteId, StreamId};
use gundb_site::versions::{self, Counts, UnknownVersion};
use pgrx::pg_sys;
use std::collections::BTreeSet;
use uuid::Uuid;

pub(in crate::catalog) const RETENTION_READ: Query = Query::owner(Mode::Read).needs(Feature::Retention);
pub(in crate::catalog) const RETENTION_LATEST: Query = Query::owner(Mode::Latest).needs(Feature::Retention);

const HOLES: &str = "SELECT stream, site, lane, anchor, first, hlc, chain, cause FROM gundb.hole";

/// Returns the holes of a stream, or of all, in the active snapshot.
pub fn holes(stream: Option<StreamId>) -> Result<Vec<Hole>> {
    match stream {
        Some(stream) if !has_rows(stream)? => Ok(Vec::new()),
        Some(stream) => RETENTION_READ.rows(&format!("{HOLES} WHERE stream = $1"), &[arg::stream(stream)], hole),
        None => RETENTION_READ.rows(HOLES, &[], hole),
    }
}

/// Returns the holes of a lane, in the active snapshot.
pub fn holes_of_lane(&LaneKey { site, stream, lane }: &LaneKey) -> Result<Vec<Hole>> {
    let dot = Dot { site, stream, lane, seq: 0 };
    let [lane @ .., _] = dot_args(&dot);
    RETENTION_READ.rows(&format!("{HOLES} WHERE (stream, site, lane) = ($1, $2, $3)"), &lane, hole)
}

/// Returns the chain from which an event follows, if a hole has all events between the seq `after` and that event.
pub fn chain_before(after: u64, dot @ &Dot { site, stream, lane, .. }: &Dot) -> Result<Option<Chain>> {
    Ok(gundb_core::hole::chain_before(&holes_of_lane(&LaneKey { site, stream, lane })?, after, dot))
}

/// Saves a statement for the streams that have no holes.
fn has_rows(stream: StreamId) -> Result<bool> {
    let (stream, mut found) = (SiteId(stream.0), false);
    let note = |[_]: [_; 1]| {
        found = true;
        Ok(())
    };
    if Feature::Retention.is_installed() {
        // SAFETY: the first column of the table and its index.
        unsafe { lookup::each(("hole", "hole_pkey"), vec![lookup::is_site(0, &stream)], note)? };
    }
    Ok(found)
}

/// Stores a hole, in place of one with the same anchor. A missing one replaces none.
pub fn put_hole(hole: &Hole) -> Result<()> {
    let rest =
        [arg::int8(hole.first as i64), hlc_arg(hole.hlc)?, arg::uuid(&hole.chain.0), arg::text(hole.cause.name())];
    let action = if hole.is_taken() {
        "UPDATE SET first = least(hole.first, $5), hlc = $6, chain = $7, cause = $8"
    } else {
        "NOTHING"
    };
    let statement =
        "INSERT INTO gundb.hole VALUES ($1, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT (stream, site, lane, anchor)";
    RETENTION_LATEST.run(&format!("{statement} DO {action}"), &[dot_args(&hole.anchor), rest].concat())
}

/// Deletes the holes with these anchors; with `only_missing`, not those that were taken meanwhile.
pub fn delete_holes(anchors: &[Dot], only_missing: bool) -> Result<()> {
    let condition = if only_missing { "cause = 'missing'" } else { "true" };
    let statement =
        format!("DELETE FROM gundb.hole WHERE (stream, site, lane, anchor) = ($1, $2, $3, $4) AND {condition}");
    anchors.iter().try_for_each(|anchor| RETENTION_LATEST.run(&statement, &dot_args(anchor)))
}

/// Deletes the holes and cuts of a stream that has no events any more.
pub fn clear_holes(stream: &str) -> Result<()> {
    let statement =
        "WITH cuts AS (DELETE FROM gundb.stream_cut WHERE stream = $1) DELETE FROM gundb.hole WHERE stream = $1";
    let stream = [arg::stream(StreamId::of_name(stream))];
    if Feature::DroppedCounts.is_installed() {
        RETENTION_LATEST.run("DELETE FROM gundb.dropped_key WHERE stream = $1", &stream)?;
    }
    RETENTION_LATEST.run(statement, &stream)
}

/// Returns the counts of some entries of a stream, in the active snapshot.
pub fn dropped_counts(stream: StreamId, entries: &[i64]) -> Result<Counts> {
    if entries.is_empty() || !Feature::DroppedCounts.is_installed() {
        return Ok(Counts::new());
    }
    let statement = "SELECT entry, count FROM gundb.dropped_key WHERE stream = $1 AND entry = ANY ($2::bigint[])";
    let args = [arg::stream(stream), numbers(entries.iter())];
    RETENTION_READ
        .rows(statement, &args, |row| Some((row.int8(1)?, row.int8(2)?.cast_unsigned())))
        .map(Counts::from_iter)
}

/// Stores counts, and deletes those that are 0.
pub fn set_dropped_counts(stream: StreamId, counts: &Counts) -> Result<()> {
    let statement = "
        WITH new AS (SELECT * FROM unnest($2::bigint[], $3::bigint[]) n (entry, count)),
             gone AS (DELETE FROM gundb.dropped_key WHERE stream = $1 AND entry = ANY (ARRAY(SELECT entry FROM new WHERE count = 0)))
        INSERT INTO gundb.dropped_key SELECT $1, entry, count FROM new WHERE count > 0
            ON CONFLICT (stream, entry) DO UPDATE SET count = excluded.count";
    let args = [arg::stream(stream), numbers(counts.keys()), numbers(counts.values())];
    if Feature::DroppedCounts.is_installed() { RETENTION_LATEST.run(statement, &args) } else { Ok(()) }
}

/// Returns the number of a key's events that were dropped, in the active snapshot.
pub fn dropped_of_key(stream: StreamId, key: &str) -> Result<core::result::Result<u64, UnknownVersion>> {
    versions::dropped(&holes(Some(stream))?, key, |entries| dropped_counts(stream, entries))
}

fn numbers(numbers: impl Iterator<Item: ToString>) -> Arg {
    text_array_arg(Some(&Vec::from_iter(numbers.map(|number| number.to_string()))))
}

/// Returns the stamp from which views show the events of a stream, in the active snapshot.
pub fn window(stream: &str) -> Result<Option<Hlc>> {
    Ok(RETENTION_READ
        .rows("SELECT since FROM gundb.stream_window WHERE stream = $1", &[arg::text(stream)], |row| row.hlc(1))?
        .pop())
}

/// Returns true if this site has set a retention for a stream, as of now.
pub fn drops_events(stream: &str) -> Result<bool> {
    let (Some(site), true) = (catalog::site_if_any()?, Feature::Definitions.is_installed()) else { return Ok(false) };
    let statement = "SELECT data->>'keep_ms' IS NOT NULL FROM gundb.definition
                      WHERE key = 'retention/' AND type = 'RetentionSet' AND site = $1 AND data->>'stream' = $2
                      ORDER BY hlc DESC LIMIT 1";
    let args = [arg::site(site), arg::text(stream)];
    Ok(RETENTION_READ.as_of_now().rows(statement, &args, |row| row.bool(1))?.contains(&true))
}

/// Returns the milliseconds of an interval, in which a year has 365.25 days; 0 if it is negative.
pub fn keep_ms(interval: pg_sys::Datum) -> Result<u64> {
    let statement = "SELECT least(greatest(extract(epoch FROM $1) * 1000, 0), 1e18)::bigint";
    Ok(RETENTION_READ
        .rows(statement, &[arg::of(pg_sys::INTERVALOID, Some(interval))], |row| row.int8(1))?
        .pop()
        .unwrap_or(0) as u64)
}

/// Returns the streams that have a window.
pub fn streams_with_window() -> Result<Vec<String>> {
    RETENTION_READ.rows("SELECT stream FROM gundb.stream_window", &[], |row| row.text(1))
}

pub fn set_window(stream: &str, since: Option<Hlc>) -> Result<()> {
    let upsert = "INSERT INTO gundb.stream_window VALUES ($1, $2) ON CONFLICT (stream) DO UPDATE SET since = $2";
    match since {
        Some(since) => RETENTION_LATEST.run(upsert, &[arg::text(stream), hlc_arg(since)?]),
        None => RETENTION_LATEST.run("DELETE FROM gundb.stream_window WHERE stream = $1", &[arg::text(stream)]),
    }
}

/// Returns the patterns of the streams that a site sends or takes, by its last hellos.
pub fn filters_of(site: SiteId) -> Result<Vec<Vec<String>>> {
    let statement = "SELECT filter FROM gundb.peer_state, LATERAL (VALUES (their_push), (their_pull)) f (filter)
                      WHERE site = $1 AND filter IS NOT NULL";
    RETENTION_READ.rows(statement, &[arg::site(site)], |row| row.text_array(1))
}

/// Returns the filters by which a site has last said what it takes.
pub fn pulls_of(site: SiteId) -> Result<Vec<Filter>> {
    let statement = "SELECT their_pull FROM gundb.peer_state WHERE site = $1 AND their_pull IS NOT NULL";
    let pulls = RETENTION_READ.unlogged().rows(statement, &[arg::site(site)], |row| row.text_array(1))?;
    Ok(pulls.iter().filter_map(|patterns| Filter::parse(patterns).ok()).collect())
}

/// Returns the consumers that will read a stream once it has arrived.
pub fn consumers_awaiting(stream: &str) -> Result<Vec<String>> {
    RETENTION_READ.rows(
        "SELECT name FROM gundb.consumer_state WHERE coalesce(stream, $1) = $1",
        &[arg::text(stream)],
        |row| row.text(1),
    )
}

/// Returns the ids of the events of a stream that a consumer has parked.
pub fn parked_ids(consumer: &str, stream: &str) -> Result<BTreeSet<Uuid>> {
    let statement = "SELECT id FROM gundb.consumer_parked WHERE consumer = $1 AND stream = $2 AND NOT is_returned";
    Ok(BTreeSet::from_iter(RETENTION_READ.rows(statement, &[consumer, stream].map(arg::text), |row| row.id(1))?))
}

/// Returns the orders to forget of a stream that have no record yet.
pub fn due_orders(stream: StreamId) -> Result<Vec<Dot>> {
    let statement = "SELECT dot::text FROM gundb.forget_due WHERE stream = $1 AND is_order";
    RETENTION_READ.rows(statement, &[arg::stream(stream)], |row| row.text(1)?.parse().ok())
}

/// Deletes the events of a removal, and the spans of their transactions. `events` are their dots.
pub fn delete_old_events(table: &StreamTable, removal: &Removal, events: &[Dot]) -> Result<()> {
    let (Dot { site, lane, seq, .. }, label) = (removal.first.dot, table_label(table.table)?);
    let range = [arg::site(site), lane_arg(lane)?, arg::int8(seq as i64), arg::int8(removal.anchor.dot.seq as i64)];
    let statement =
        format!("DELETE FROM ONLY {label} WHERE site = $1 AND lane = $2 AND seq >= $3 AND seq < $4 RETURNING xact");
    let mut transactions =
        Query::table_owner(table.table, Mode::Latest).rows(&statement, &range, |row| Some(row.hlc(1)))?;
    if transactions.len() != events.len() {
        return Err(internal(format!("a trigger or policy of {label} keeps old events from being deleted")));
    }
    transactions.retain(|xact| *xact != Some(removal.anchor.xact));
    transactions.dedup();
    catalog::delete_spans_of(&site, table.stream, transactions)?;
    RETENTION_LATEST.run("DELETE FROM gundb.forget_due WHERE dot = ANY ($1)", &[dots(events.iter())?])
}

/// Returns true if transactions of other sites wait, which may refer to any epoch.
pub fn has_staged_transactions() -> Result<bool> {
    Ok(RETENTION_READ.count("SELECT FROM gundb.staged LIMIT 1", &[])? > 0)
}

fn dot_args(dot: &Dot) -> [Arg; 4] {
    let (lane, seq) = (arg::int8(dot.lane.to_bits() as i64), arg::int8(dot.seq as i64));
    [arg::stream(dot.stream), arg::site(dot.site), lane, seq]
}

fn hole(row: Row) -> Option<Hole> {
    let (uuid, number) = (|at| row.id(at), |at| row.int8(at).map(|number| number as u64));
    let (stream, site, lane) = (StreamId(uuid(1)?), SiteId(uuid(2)?), Lane::from_bits(number(3)?)?);
    let (anchor, name) = (Dot { site, stream, lane, seq: number(4)? }, row.text(8)?);
    let cause = Cause::ALL.into_iter().find(|cause| cause.name() == name)?;
    Some(Hole { anchor, first: number(5)?, hlc: row.hlc(6)?, chain: Chain(row.uuid(7)?), cause })
}

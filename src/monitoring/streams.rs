//! Statistics on streams and on the whole site, without long waits for locks.

use crate::catalog::lock_wait::{Deadline, Parts, Readable, for_reading, stream_label};
use crate::catalog::{self, StreamTable};
use crate::error::Result;
use crate::log::returned_work::{self, COPY_AFTER_MS};
use crate::log::{heads, run};
use crate::monitoring::tables::{ensure_readable, why_unreadable};
use crate::pg::boundary::try_pg;
use crate::pg::call::ret;
use crate::pg::relation;
use crate::pg::scan::{Scan, Visibility};
use crate::sql_function;
use crate::state::shared;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::{Dot, Hlc, Run, StreamId};
use pgrx::pg_sys::{self, Datum, Oid};
use std::collections::{BTreeMap, BTreeSet};

/// Time without events after which another copy of this site is presumed gone, in milliseconds.
const COPY_GONE_MS: u64 = 24 * 3_600_000;

const DAY_MS: u64 = 24 * 3_600_000;

/// Number of events in a stream: in total, and since a given stamp.
struct Rows {
    all: u64,
    since: u64,
}

sql_function! {
    /// `stream_figures(name, relation)`
    fn gundb_stream_figures(call) {
        let name = call.required(call.text(0), "name")?;
        let relation = call.required(call.arg(1), "relation")?;
        let table = StreamTable { name: name.to_owned(), stream: StreamId::of_name(name), table: Oid::from(relation.value() as u32) };
        let readable = for_reading(table.table, Parts::All, Deadline::of_statement())?;
        if let Err(blocked) = readable {
            let why = blocked.told(&stream_label(&table))?;
            return call.row(&[None, None, None, Some(ret::text(&why))]);
        }
        let since = Hlc::new(run::now_ms().saturating_sub(DAY_MS), 0).unwrap_or(Hlc::MIN);
        let rows = rows(&table, since)?;
        let values = [rows.all, rows.since, total_bytes(table.table)?];
        let [all, today, bytes] = values.map(|value| Some(ret::int8(value as i64)));
        call.row(&[all, today, bytes, None])
    }
}

/// Returns a stream whose heads can be read without waiting, whether or not the caller may read it.
fn readable(name: &str) -> Result<(StreamTable, Readable)> {
    let Some(table) = catalog::stream_table(name)? else { return Err(catalog::undefined_stream(name)?) };
    let table = StreamTable { name: name.to_owned(), stream: StreamId::of_name(name), table };
    match for_reading(table.table, Parts::Heads, Deadline::of_statement())? {
        Ok(readable) => Ok((table, readable)),
        Err(blocked) => Err(blocked.error(&stream_label(&table))?.into()),
    }
}

sql_function! {
    /// `stream_rows(stream)`: the exact number, since lanes have no gaps.
    fn gundb_stream_rows(call) {
        let (table, _readable) = readable(call.required(call.text(0), "stream")?)?;
        Ok(ret::int8(rows(&table, Hlc::MAX)?.all as i64))
    }
}

sql_function! {
    /// `stream_rows_since(stream, hlc)`
    fn gundb_stream_rows_since(call) {
        let since = call.required(call.hlc(1), "since")?;
        let (table, _readable) = readable(call.required(call.text(0), "stream")?)?;
        Ok(ret::int8(rows(&table, since)?.since as i64))
    }
}

sql_function! {
    /// `events_after(stream, clock)`
    fn gundb_events_after(call) {
        let clock = call.clock(1)?.unwrap_or_default();
        let is_asked = |table: &StreamTable| call.text(0).map_or(table.name != SYSTEM_STREAM, |name| table.name == name);
        let mut behind = 0;
        for table in catalog::streams()?.iter().filter(|table| is_asked(table)) {
            let Ok(_readable) = for_reading(table.table, Parts::Heads, Deadline::of_statement())? else {
                return Ok(call.null());
            };
            heads::each(Some(table), Visibility::Snapshot, |table, site, lane, head| {
                behind += head.seq.saturating_sub(clock.get(site, table.stream, lane));
            })?;
        }
        Ok(ret::int8(behind as i64))
    }
}

/// Counts the events of a stream from the heads of its lanes and its holes. A binary search finds the first event since
/// a stamp.
fn rows(table: &StreamTable, since: Hlc) -> Result<Rows> {
    let (mut lanes, mut rows) = (Vec::new(), Rows { all: 0, since: 0 });
    // Monitoring waits for no lock.
    let holes =
        if super::ensure_readable(&["hole"]).is_ok() { catalog::holes(Some(table.stream))? } else { Vec::new() };
    let holes = BTreeMap::from_iter(holes.iter().filter(|hole| hole.is_taken()).map(|hole| (hole.anchor, hole.first)));
    heads::each(Some(table), Visibility::Snapshot, |_, site, lane, head| {
        let at = |seq| Dot { site, stream: table.stream, lane, seq };
        let dropped = holes.range(at(0)..=at(head.seq)).map(|(anchor, first)| anchor.seq - first).sum();
        rows.all += head.seq.saturating_sub(dropped);
        if head.hlc >= since {
            lanes.push((site, lane, head.seq));
        }
    })?;
    if lanes.is_empty() {
        return Ok(rows);
    }
    // SAFETY: the relation is open for as long as the scan.
    unsafe {
        let relation = pg_sys::try_relation_open(table.table, pg_sys::AccessShareLock as i32);
        if relation.is_null() {
            return Ok(rows);
        }
        let mut scan = Scan::begin(relation, relation::primary_key(relation)?, Visibility::Snapshot)?;
        for (site, lane, seq) in lanes {
            rows.since += seq - scan.last_before(&site, lane, since).map_or(0, |before| before.seq);
        }
        drop(scan);
        pg_sys::relation_close(relation, pg_sys::AccessShareLock as i32);
    }
    Ok(rows)
}

/// Returns the size of a table with its indexes and TOAST data.
fn total_bytes(table: Oid) -> Result<u64> {
    unsafe extern "C-unwind" {
        // Unguarded binding, so that `try_pg` receives the complete error.
        fn OidFunctionCall1Coll(function: Oid, collation: Oid, argument: Datum) -> Datum;
    }
    let function = Oid::from(pg_sys::F_PG_TOTAL_RELATION_SIZE);
    // SAFETY: PostgreSQL's own function, with a table that exists because it is locked.
    let bytes = try_pg(|| unsafe { OidFunctionCall1Coll(function, Oid::INVALID, Datum::from(table)) })?;
    Ok(bytes.value() as u64)
}

sql_function! {
    /// `clock_figures()`
    fn gundb_clock_figures(call) {
        let running = shared::database()?.running();
        let now_ms = run::now_ms();
        let (mut lanes, mut runs, mut copies) = (0, BTreeSet::new(), BTreeMap::<Run, Hlc>::new());
        heads::each_by(Deadline::of_statement(), Visibility::Snapshot, |_, site, lane, head| {
            lanes += 1;
            runs.insert((site, lane.run()));
            let is_own_site = running.run != 0 && site.0.as_bytes() == &running.site;
            let is_later = head.hlc.millis() > running.started.millis() + COPY_AFTER_MS;
            let is_later = is_later && head.hlc.millis() + COPY_GONE_MS > now_ms;
            if is_own_site && is_later && lane.run().number() != running.run {
                let last = copies.entry(lane.run()).or_insert(head.hlc);
                *last = head.hlc.max(*last);
            }
        })?;
        let mut copies = Vec::from_iter(copies.into_values());
        if copies.is_empty() && ensure_readable(&["trust_note"]).is_ok() {
            copies.extend(returned_work::other_copy()?.filter(|last| last.millis() + COPY_GONE_MS > now_ms));
        }
        if !copies.is_empty() {
            ensure_readable(&["definition", "place"])?;
            let site = shared::database()?.site().or(catalog::site_if_any()?);
            let parted = site.map(|site| catalog::last_parting(&site)).transpose()?.flatten();
            copies.retain(|last| parted.is_none_or(|parted| *last > parted));
        }
        call.row(&[
            Some(ret::int8(lanes)),
            Some(ret::int8(runs.len() as i64)),
            Some(ret::int8(copies.len() as i64)),
        ])
    }
}

sql_function! {
    /// `name_if_known(site)`
    fn gundb_name_if_known(call) {
        let Some(site) = call.uuid(0) else { return Ok(call.null()) };
        if why_unreadable(catalog::SITE_NAME_TABLES)?.is_some() {
            return Ok(call.null());
        }
        let site = gundb_core::SiteId(uuid::Uuid::from_bytes(site));
        let name = match catalog::site_name(&site)? {
            Some(name) => Some(name),
            None if shared::database()?.site() == Some(site) => Some(catalog::name_of_site(&site)?),
            None => None,
        };
        Ok(name.map_or_else(|| call.null(), |name| ret::text(&name)))
    }
}

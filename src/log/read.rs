//! Reading: pages of whole transactions, in order of their greatest stamps. Shared by `read` and `consume`.
//!
//! [`gundb_core::page`] merges the lanes; this file fetches the rows that it asks for, as the caller, so that
//! privileges and row security are those of a plain SELECT.

use crate::catalog::{self, StreamTable};
use crate::error::{Error, Result, internal, state};
use crate::log::skip::{Fate, Outcome, Reached, Skipping};
use crate::log::{heads, upcast};
use crate::monitoring::locks::Deadline;
use crate::pg::call::ret;
use crate::pg::datum::{self, stored_hlc, uuid_bytes};
use crate::pg::scan::Visibility;
use crate::pg::spi::{self, Mode, Row, Spi, arg};
use crate::state::stream;
use crate::{admin, sql_function};
use gundb_core::page::{LaneKey, Merge, Row as Coordinates, Step};
use gundb_core::sync::filter::SYSTEM_STREAM;
use gundb_core::upcast::Upcasts;
use gundb_core::{Clock, Dot, SiteId};
use pgrx::pg_sys::Datum;
use std::collections::VecDeque;
use std::rc::Rc;
use uuid::Uuid;

/// Rows to fetch from a lane at a time: its share of the page, within limits.
fn chunk(rows_max: usize, lanes: usize) -> i64 {
    (rows_max / lanes.max(1)).clamp(64, 1024) as i64
}

/// The events to read.
pub struct Query {
    pub streams: Vec<StreamTable>,
    pub after: Clock,
    pub rows_max: usize,
    pub types: Option<Vec<String>>,
    pub key: Option<String>,
    /// The consumer that reads, if it skips reverted events.
    pub skipping: Option<String>,
}

/// One event: the columns that `read` and `consume` return, in order. Valid until the next one.
pub struct Found<'a> {
    pub values: &'a [Datum; COLUMNS],
    pub nulls: &'a [bool; COLUMNS],
}

/// Number of columns that `read` returns: stream, dot, hlc, xact, id, type, key, data, meta, next.
pub const COLUMNS: usize = 10;

/// Columns of the statement in [`fetch`], counted from 0.
mod at {
    pub const SEQ: usize = 0;
    pub const HLC: usize = 1;
    pub const XACT: usize = 2;
    pub const COUNTS: usize = 3;
    pub const WIDE: usize = 4;
    pub const ID: usize = 5;
    pub const TYPE: usize = 6;
    pub const KEY: usize = 7;
    pub const DATA: usize = 8;
    pub const META: usize = 9;
    pub const COUNT: usize = 10;
}

/// A row that was fetched and not yet returned.
struct Waiting {
    seq: u64,
    fate: Fate,
    values: [Datum; at::COUNT],
    nulls: [bool; at::COUNT],
    row: Row,
}

/// A lane being read.
struct Cursor {
    table: usize,
    key: LaneKey,
    fetched: u64,
    head: u64,
    rows: VecDeque<Waiting>,
    /// The row returned last. Once a row of another statement follows, the rows of the earlier statement are freed.
    given: Option<Row>,
}

/// Returns the streams to read: the named one, or all that the caller may read except the system stream.
pub fn streams(name: Option<&str>) -> Result<Vec<StreamTable>> {
    match name {
        Some(name) => {
            let table = admin::table_of(name)?;
            if !catalog::has_privilege(table, "SELECT")? {
                return Err(Error::new(state::PRIVILEGE, format!("permission denied for stream \"{name}\""))
                    .hint(format!("Reading a stream requires SELECT on its table {}.", stream::label(table)?))
                    .into());
            }
            Ok(vec![StreamTable { name: name.to_owned(), stream: gundb_core::StreamId::of_name(name), table }])
        }
        None => {
            let mut readable = Vec::new();
            for stream in catalog::streams()? {
                if stream.name != SYSTEM_STREAM && catalog::has_privilege(stream.table, "SELECT")? {
                    readable.push(stream);
                }
            }
            Ok(readable)
        }
    }
}

/// Passes a page of events to `emit`, and returns the clock of what was read, including what the filter left out. All
/// of it is seen through the active snapshot.
pub fn page(query: &Query, emit: impl FnMut(&Found) -> Result<()>) -> Result<Clock> {
    let mut cursors = cursors(query)?;
    let mut merge = Merge::new(cursors.iter().map(|cursor| cursor.key), query.rows_max);
    let chunk = chunk(query.rows_max, cursors.len());
    let mut clock = query.after.clone();
    let names = query.streams.iter().map(|stream| ret::text(&stream.name)).collect::<Vec<_>>();
    let upcasts = query.streams.iter().map(|of| stream::upcasts(of.table, &of.name)).collect::<Result<_>>()?;
    let mut page = Page { query, names: &names, upcasts, outcome: Outcome::default(), emit };
    spi::connect_as_caller(|spi| {
        loop {
            match merge.step() {
                Step::NeedRows(index) => {
                    let cursor = cursors.get_mut(index.0).ok_or_else(|| internal("the merge names an unknown lane"))?;
                    let (rows, at_end) = fetch(spi, query, cursor, chunk)?;
                    merge.supply(index, rows, at_end).map_err(|error| internal(error.to_string()))?;
                }
                Step::NeedSpan(transaction) => {
                    let greatest = catalog::span(spi, &transaction.site, transaction.xact)?;
                    merge.span(transaction, greatest);
                }
                Step::Transaction(placed) => {
                    for segment in &placed.segments {
                        let key = cursors[segment.lane.0].key;
                        clock.advance(&Dot { site: key.site, stream: key.stream, lane: key.lane, seq: segment.to_seq });
                    }
                    let next = ret::clock(&clock);
                    for segment in placed.segments {
                        let cursor = &mut cursors[segment.lane.0];
                        page.give(spi, cursor, segment.rows, next)?;
                    }
                    datum::free(next);
                }
                Step::Full | Step::End => return Ok(()),
            }
        }
    })?;
    if let Some(consumer) = &query.skipping {
        page.outcome.remember(consumer)?;
    }
    Ok(clock)
}

/// Returns a cursor for each lane with events that the clock does not cover.
fn cursors(query: &Query) -> Result<Vec<Cursor>> {
    let mut cursors = Vec::new();
    for (table, stream) in query.streams.iter().enumerate() {
        heads::each(Some(stream), Visibility::Snapshot, |stream, site, lane, head| {
            let fetched = query.after.get(site, stream.stream, lane);
            if head.seq > fetched {
                let key = LaneKey { site, stream: stream.stream, lane };
                cursors.push(Cursor { table, key, fetched, head: head.seq, rows: VecDeque::new(), given: None });
            }
        })?;
    }
    Ok(cursors)
}

fn fetch(spi: &Spi, query: &Query, cursor: &mut Cursor, chunk: i64) -> Result<(Vec<Coordinates>, bool)> {
    let label = stream::label(query.streams[cursor.table].table)?;
    // Transactions over several streams matter only if several are read.
    let wide = if query.streams.len() > 1 {
        "EXISTS (SELECT FROM gundb.span s
                  WHERE s.site OPERATOR(pg_catalog.=) e.site AND s.xact OPERATOR(pg_catalog.=) e.xact)"
    } else {
        "false"
    };
    let statement = format!(
        "SELECT e.seq, e.hlc, e.xact,
                ($5 IS NULL OR e.type OPERATOR(pg_catalog.=) ANY ($5))
                    AND ($6 IS NULL OR coalesce(e.key OPERATOR(pg_catalog.=) $6, false)),
                {wide}, e.id, e.type, e.key, e.data, e.meta
           FROM ONLY {label} e
          WHERE e.site OPERATOR(pg_catalog.=) $1 AND e.lane OPERATOR(pg_catalog.=) $2
            AND e.seq OPERATOR(pg_catalog.>) $3 AND e.seq OPERATOR(pg_catalog.<=) $4
          ORDER BY e.seq USING OPERATOR(pg_catalog.<) LIMIT $7"
    );
    let types = catalog::text_array_arg(query.types.as_deref());
    let args = [
        arg::uuid(cursor.key.site.0.as_bytes()),
        catalog::lane_arg(cursor.key.lane)?,
        arg::int8(cursor.fetched as i64),
        arg::int8(cursor.head as i64),
        types,
        arg::text_or_null(query.key.as_deref()),
        arg::int8(chunk),
    ];
    let rows = spi.run(&statement, &args, Mode::Read, 0)?;
    let fates = match &query.skipping {
        Some(consumer) => {
            let events = rows.iter().map(reached).collect::<Result<Vec<_>>>()?;
            Skipping { consumer, query }.fates(&query.streams[cursor.table], &events)?
        }
        None => Vec::new(),
    };
    let mut coordinates = Vec::with_capacity(rows.len());
    for (i, row) in rows.iter().enumerate() {
        let (values, nulls) = row.all::<{ at::COUNT }>();
        if nulls[..=at::ID].contains(&true) {
            return Err(internal("an event has a NULL coordinate"));
        }
        let seq = values[at::SEQ].value() as u64;
        let is_wanted = values[at::COUNTS].value() != 0;
        let fate = fates.get(i).copied().unwrap_or(if is_wanted { Fate::Given } else { Fate::LeftOut });
        coordinates.push(Coordinates {
            seq,
            hlc: stored_hlc(values[at::HLC].value() as i64),
            xact: stored_hlc(values[at::XACT].value() as i64),
            wide: values[at::WIDE].value() != 0,
            counts: matches!(fate, Fate::Given | Fate::BringsBack(_)),
        });
        cursor.rows.push_back(Waiting { seq, fate, values, nulls, row });
        cursor.fetched = seq;
    }
    // Row security may hide the lane's last rows, so a short chunk is also the end.
    let at_end = cursor.fetched >= cursor.head || (rows.len() as i64) < chunk;
    Ok((coordinates, at_end))
}

/// Converts a fetched row to an event that a consumer reaches.
fn reached<'a>(row: Row) -> Result<Reached<'a>> {
    let (values, nulls) = row.all::<{ at::COUNT }>();
    if nulls[at::ID] || nulls[at::TYPE] || nulls[at::META] {
        return Err(internal("an event has a NULL id, type or meta"));
    }
    // SAFETY: columns of types uuid, text and jsonb, of rows that stay until they are given.
    unsafe {
        Ok(Reached {
            id: Uuid::from_bytes(uuid_bytes(values[at::ID])),
            kind: datum::text_of(values[at::TYPE]),
            meta: datum::bytes_of(values[at::META]),
            is_wanted: values[at::COUNTS].value() != 0,
        })
    }
}

/// The page that is being returned.
struct Page<'a, F> {
    query: &'a Query,
    /// The streams' names as datums.
    names: &'a [Datum],
    /// The upcasts of each stream.
    upcasts: Vec<Rc<Upcasts>>,
    outcome: Outcome,
    emit: F,
}

impl<F: FnMut(&Found) -> Result<()>> Page<'_, F> {
    /// Emits the next rows of a lane, which are those of one transaction. `next` is the clock after it.
    fn give(&mut self, spi: &Spi, cursor: &mut Cursor, rows: usize, next: Datum) -> Result<()> {
        let (key, table) = (cursor.key, cursor.table);
        for waiting in cursor.rows.drain(..rows) {
            if let Some(given) = cursor.given.replace(waiting.row).filter(|given| !given.stands_with(&waiting.row)) {
                spi::free_rows_of(given);
            }
            match waiting.fate {
                Fate::Given => {
                    let dot = Dot { site: key.site, stream: key.stream, lane: key.lane, seq: waiting.seq };
                    self.give_one(table, &dot, (&waiting.values, &waiting.nulls), next)?;
                }
                Fate::LeftOut => {}
                Fate::Skipped(id) => self.outcome.skip(&self.query.streams[table].name, id),
                Fate::BringsBack(id) => {
                    if self.outcome.bring_back(&self.query.streams[table].name, id) {
                        self.give_back(spi, table, id, next)?;
                    }
                }
            }
        }
        Ok(())
    }

    fn give_one(
        &mut self,
        table: usize,
        dot: &Dot,
        (from, null): (&[Datum; at::COUNT], &[bool; at::COUNT]),
        next: Datum,
    ) -> Result<()> {
        let dot = dot.to_bytes();
        let new_data = match null[at::TYPE] || null[at::DATA] {
            true => None,
            // SAFETY: columns of types text and jsonb.
            false => unsafe { upcast::new_form(&self.upcasts[table], from[at::TYPE], from[at::DATA])? },
        };
        (self.emit)(&Found {
            values: &[
                self.names[table],
                Datum::from(dot.as_ptr()),
                from[at::HLC],
                from[at::XACT],
                from[at::ID],
                from[at::TYPE],
                from[at::KEY],
                new_data.unwrap_or(from[at::DATA]),
                from[at::META],
                next,
            ],
            nulls: &[
                false,
                false,
                false,
                false,
                false,
                null[at::TYPE],
                null[at::KEY],
                null[at::DATA],
                null[at::META],
                false,
            ],
        })?;
        new_data.into_iter().for_each(datum::free);
        Ok(())
    }

    /// Emits an event that was skipped earlier, if the caller may read it. If several have its id, it is the first.
    fn give_back(&mut self, spi: &Spi, table: usize, id: Uuid, next: Datum) -> Result<()> {
        let stream = &self.query.streams[table];
        let statement = format!(
            "SELECT e.seq, e.hlc, e.xact, true, false, e.id, e.type, e.key, e.data, e.meta, e.site, e.lane
               FROM ONLY {} e WHERE e.id OPERATOR(pg_catalog.=) $1
              ORDER BY e.hlc, e.site, e.lane, e.seq LIMIT 1",
            stream::label(stream.table)?
        );
        let rows = spi.run(&statement, &[arg::uuid(id.as_bytes())], Mode::Read, 1)?;
        let Some(row) = rows.first() else { return Ok(()) };
        let (values, nulls) = row.all::<{ at::COUNT + 2 }>();
        let (Some(site), Some(lane)) = (row.uuid(at::COUNT + 1), row.lane(at::COUNT + 2)) else {
            return Err(internal("an event has a NULL coordinate"));
        };
        let site = SiteId(Uuid::from_bytes(site));
        let dot = Dot { site, stream: stream.stream, lane, seq: values[at::SEQ].value() as u64 };
        let (values, nulls) = (core::array::from_fn(|i| values[i]), core::array::from_fn(|i| nulls[i]));
        self.give_one(table, &dot, (&values, &nulls), next)?;
        spi::free_rows_of(row);
        Ok(())
    }
}

/// Parses the argument `max`, a number of rows.
pub fn rows_max(value: Option<i32>) -> Result<usize> {
    match value {
        Some(value @ 1..) => Ok(value as usize),
        Some(value) => Err(Error::new(state::INVALID_PARAMETER, format!("max must be at least 1, not {value}")).into()),
        None => Ok(usize::MAX),
    }
}

sql_function! {
    /// `read(stream, after, max, types, key)`
    fn gundb_read(call) {
        let query = Query {
            streams: streams(call.text(0))?,
            after: call.clock(1)?.unwrap_or_default(),
            rows_max: rows_max(call.int4(2))?,
            types: call.text_array(3)?,
            key: call.text(4).map(str::to_owned),
            skipping: None,
        };
        let rows = call.rows();
        page(&query, |found| {
            rows.push_all(found.values, found.nulls);
            Ok(())
        })?;
        Ok(rows.done())
    }
}

/// Maximum milliseconds that `site_clock()` waits for locks. Programs synchronise by this clock, so it must be whole.
const SITE_CLOCK_WAIT_MS: i64 = 300;

sql_function! {
    /// `site_clock()`
    fn gundb_site_clock(_call) {
        Ok(ret::clock(&heads::clock_by(Deadline::after_ms(SITE_CLOCK_WAIT_MS), Visibility::Snapshot)?))
    }
}

sql_function! {
    /// `stream_regclass(stream)`
    fn gundb_stream_regclass(call) { Ok(Datum::from(admin::table_of(call.required(call.text(0), "stream")?)?)) }
}

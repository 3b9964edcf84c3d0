//! Reading: pages of events, in the order of their transactions' greatest stamps. Shared by `read` and consumers.
//!
//! Must hold: an event is left out if the position covers a copy of it that passes the filter. So whoever reads on from
//! `next` gets each id once. Events that are left out do not count towards `max`, so only the last page is empty.

use crate::catalog::lock_wait::Deadline;
use crate::catalog::{self, StreamTable};
use crate::error::{Error, Result, state};
use crate::log::parking::Parking;
use crate::log::query::{Query, at};
use crate::log::skip::{Fate, SkippedEvents};
use crate::log::transactions::{Fetched, Transaction, Transactions, reached};
use crate::log::{copies, heads, upcast};
use crate::pg::call::ret;
use crate::pg::datum::{self, VarlenaBuffer};
use crate::pg::rewrite;
use crate::pg::scan::Visibility;
use crate::pg::spi::{self, Mode, Spi, arg};
use crate::sql_function;
use crate::state::stream;
use gundb_core::forget::FORGOTTEN;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::upcast::Upcasts;
use gundb_core::{Clock, Dot, EncodedClock, Hlc};
use pgrx::pg_sys::Datum;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use uuid::Uuid;

/// Number of rows whose ids are looked up together.
const BATCH_ROWS: usize = 512;

/// One event: the columns that `read` and `consume` return, in order. Valid until the next one.
pub struct Found<'a> {
    pub values: &'a [Datum; COLUMNS],
    pub nulls: &'a [bool; COLUMNS],
    /// Number of times that the consumer has parked the event.
    pub tries: i32,
}

/// Number of columns that `read` returns: stream, dot, hlc, xact, id, type, key, data, meta, next.
pub const COLUMNS: usize = 10;

impl Found<'_> {
    pub fn hlc(&self) -> Hlc {
        datum::stored_hlc(self.values[2].value() as i64)
    }
}

/// Returns the streams to read: the named one, or all that the caller may read except the system stream.
pub fn streams(name: Option<&str>) -> Result<Vec<StreamTable>> {
    match name {
        Some(name) => {
            let table = catalog::table_of(name)?;
            if !catalog::has_privilege(table, "SELECT")? {
                return Err(catalog::denied_reading(&format!("stream \"{name}\""), table)?);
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

/// The end of a page.
pub struct PageEnd {
    /// The clock of what was read, including what the filter left out.
    pub position: Clock,
    /// True if the caller may see no further event. It may also be false after a full page.
    pub is_last: bool,
}

/// Passes a page of events to `emit`: a consumer's due events, then unread ones. All of it is seen through the active
/// snapshot.
pub fn page(query: &Query, emit: impl FnMut(&Found) -> Result<()>) -> Result<PageEnd> {
    rewrite::after_rewrites(query.streams.iter().map(|stream| stream.table), || read_page(query, emit))
}

fn read_page(query: &Query, emit: impl FnMut(&Found) -> Result<()>) -> Result<PageEnd> {
    let names = query.streams.iter().map(|stream| ret::text(&stream.name)).collect();
    let upcasts = query.streams.iter().map(|of| stream::upcasts(of.table, &of.name)).collect::<Result<_>>()?;
    let (clock, outcome) = (EncodedClock::new(query.after.clone()), SkippedEvents::default());
    let (next, parking) = (VarlenaBuffer::default(), Parking::of(query));
    let mut page = Page { query, names, upcasts, clock, next, given: 0, outcome, parking, emit };
    let stop = spi::connect_as_caller(|spi| {
        page.give_due(spi)?;
        loop {
            match page.fill(spi)? {
                Stop::Cut => {}
                stop => return Ok(stop),
            }
        }
    })?;
    if let Some(consumer) = &query.skipping {
        page.outcome.remember(consumer)?;
    }
    page.parking.map(Parking::finish).transpose()?;
    Ok(PageEnd { position: page.clock.into_clock(), is_last: stop == Stop::End })
}

/// The reason why no further rows are emitted.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stop {
    Full,
    /// No event is left.
    End,
    /// The page has room, but the fetched part of a transaction is used up. The lanes must be merged anew.
    Cut,
}

/// Ids that may have copies, each with the index of its stream.
type Repeated = BTreeSet<(usize, Uuid)>;

/// The page that is being returned.
struct Page<'a, F> {
    query: &'a Query,
    /// The streams' names as datums.
    names: Vec<Datum>,
    /// The upcasts of each stream.
    upcasts: Vec<Rc<Upcasts>>,
    /// The position after the current transaction; after the current row if transactions are split.
    clock: EncodedClock,
    /// Buffer for `clock` as a datum.
    next: VarlenaBuffer,
    /// Number of rows emitted.
    given: usize,
    outcome: SkippedEvents,
    parking: Option<Parking<'a>>,
    emit: F,
}

impl<F: FnMut(&Found) -> Result<()>> Page<'_, F> {
    /// Emits the parked events that are due, and that the position covers.
    fn give_due(&mut self, spi: &Spi) -> Result<()> {
        while self.given < self.query.rows_max
            && let Some(parking) = &mut self.parking
            && let Some(due) = parking.next_due(spi)?
        {
            self.give_back(spi, due.stream, &due.dot, due.tries)?;
        }
        Ok(())
    }

    /// Emits the transactions after the position.
    fn fill(&mut self, spi: &Spi) -> Result<Stop> {
        let mut transactions = Transactions::after(self.query, self.clock.clock())?;
        let (mut batch, mut rows) = (Vec::new(), Vec::new());
        loop {
            let mut counted_rows = self.given;
            rows.clear();
            while counted_rows < self.query.rows_max && rows.len() < BATCH_ROWS {
                let Some(transaction) = transactions.next(spi, &mut rows)? else { break };
                counted_rows += transaction.counted_rows;
                batch.push(transaction);
            }
            if batch.is_empty() {
                return Ok(if self.given < self.query.rows_max { Stop::End } else { Stop::Full });
            }
            let repeated = self.repeated(&rows)?;
            for transaction in batch.drain(..) {
                if let Some(stop) = self.give_transaction(spi, &transaction, &rows, &repeated)? {
                    return Ok(stop);
                }
            }
        }
    }

    fn repeated(&self, rows: &[Fetched]) -> Result<Repeated> {
        let mut by_stream: BTreeMap<usize, Vec<Uuid>> = BTreeMap::new();
        for rows in rows.chunk_by(|a, b| a.stream == b.stream) {
            let ids = rows.iter().filter(|row| row.fate != Fate::LeftOut).map(Fetched::id);
            by_stream.entry(rows[0].stream).or_default().extend(ids);
        }
        by_stream.retain(|_, ids| !ids.is_empty());
        let mut repeated = Repeated::new();
        for (stream, ids) in by_stream {
            let ids = copies::maybe_repeated(self.query.streams[stream].table, ids)?;
            repeated.extend(ids.into_iter().map(|id| (stream, id)));
        }
        Ok(repeated)
    }

    /// Emits a transaction, or as much of it as may be. Returns a reason if nothing may follow.
    fn give_transaction(
        &mut self,
        spi: &Spi,
        transaction: &Transaction,
        rows: &[Fetched],
        repeated: &Repeated,
    ) -> Result<Option<Stop>> {
        let rows = &rows[transaction.rows.clone()];
        let Query { rows_max, splits, .. } = *self.query;
        if !splits {
            if self.given > 0 && self.given + transaction.counted_rows > rows_max {
                return Ok(Some(Stop::Full));
            }
            rows.iter().map(|row| &row.dot).chain(&transaction.ends).for_each(|dot| self.clock.advance(dot));
        }
        for row in rows {
            if splits {
                self.clock.advance(&row.dot);
            }
            self.give(spi, row, repeated)?;
            row.row.free();
            if splits && self.given == rows_max {
                return Ok(Some(Stop::Full));
            }
            if row.is_cut {
                return Ok(Some(Stop::Cut));
            }
        }
        Ok(None)
    }

    /// Emits what the reader gets for a row, if anything.
    fn give(&mut self, spi: &Spi, row: &Fetched, repeated: &Repeated) -> Result<()> {
        let table = &self.query.streams[row.stream];
        match row.fate {
            Fate::LeftOut => {}
            Fate::BringsBack(id) => {
                // If several copies have the id, the first that the caller may read is returned.
                if self.outcome.bring_back(&table.name, id)
                    && let Some(dot) = copies::of_id(spi, self.query, table, id)?.first()
                    && let Some(tries) = self.parking.as_mut().map_or(Ok(Some(0)), |it| it.admit(row.stream, id))?
                {
                    self.give_back(spi, row.stream, dot, tries)?;
                }
            }
            // A copy must not count as skipped either, or the consumer would miss the revert of an event that it got.
            _ if repeated.contains(&(row.stream, row.id())) && self.has_passed_copy(spi, row)? => {}
            Fate::Given => {
                if let Some(tries) = self.tries(row)? {
                    self.give_one(row.stream, &row.dot, (&row.row.values, &row.row.nulls), tries)?;
                }
            }
            Fate::Skipped(id) => {
                self.outcome.skip(&table.name, id);
                self.parking.iter().try_for_each(|parking| parking.skip(row.stream, id))?;
            }
        }
        Ok(())
    }

    /// Returns how often a row's event was parked, or None if it is parked now.
    fn tries(&mut self, Fetched { stream, row, .. }: &Fetched) -> Result<Option<i32>> {
        let Some(parking) = &mut self.parking else { return Ok(Some(0)) };
        let event = reached(row)?;
        if event.kind == FORGOTTEN && !row.nulls[at::DATA] {
            // SAFETY: a column of type jsonb.
            parking.erase_reasons(*stream, unsafe { datum::bytes_of(row.values[at::DATA]) })?;
        }
        parking.reach(*stream, &event)
    }

    fn has_passed_copy(&mut self, spi: &Spi, row: &Fetched) -> Result<bool> {
        let copies = copies::of_id(spi, self.query, &self.query.streams[row.stream], row.id())?;
        let position = self.clock.clock();
        Ok(copies.iter().any(|copy| *copy != row.dot && position.covers(copy)))
    }

    fn give_one(
        &mut self,
        table: usize,
        dot: &Dot,
        (from, null): (&[Datum; at::COUNT], &[bool; at::COUNT]),
        tries: i32,
    ) -> Result<()> {
        let dot = dot.to_bytes();
        let next = self.next.set(self.clock.bytes());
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
            tries,
        })?;
        new_data.into_iter().for_each(datum::free);
        self.given += 1;
        Ok(())
    }

    /// Emits an event that was skipped or parked earlier, and that the caller may read.
    fn give_back(&mut self, spi: &Spi, table: usize, dot: &Dot, tries: i32) -> Result<()> {
        let stream = &self.query.streams[table];
        let statement = format!(
            "SELECT e.seq, e.hlc, e.xact, true, false, e.id, e.type, e.key, e.data, e.meta FROM ONLY {} e
              WHERE e.site OPERATOR(pg_catalog.=) $1 AND e.lane OPERATOR(pg_catalog.=) $2
                AND e.seq OPERATOR(pg_catalog.=) $3",
            stream::label(stream.table)?
        );
        let args = [arg::uuid(dot.site.0.as_bytes()), catalog::lane_arg(dot.lane)?, arg::int8(dot.seq as i64)];
        let Some(row) = spi.run(&statement, &args, Mode::Read, 1)?.first() else { return Ok(()) };
        let (values, nulls) = row.all::<{ at::COUNT }>();
        self.give_one(table, dot, (&values, &nulls), tries)?;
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
            splits: false,
            types: call.text_array(3)?,
            key: call.text(4).map(str::to_owned),
            needs_orders: false,
            skipping: None,
            parking: None,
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
    fn gundb_stream_regclass(call) { Ok(Datum::from(catalog::table_of(call.required(call.text(0), "stream")?)?)) }
}

sql_function! {
    /// `open_table(table)`
    fn gundb_open_table(call) {
        let table = call.required(call.arg(0), "table")?;
        rewrite::lock_and_check((table.value() as u32).into()).map(|()| table)
    }
}

//! The transactions after a clock, in order of their greatest stamps.
//!
//! [`gundb_core::page`] merges the lanes; this file fetches the rows that it asks for, as the caller, so that
//! privileges and row security are those of a plain SELECT. Only orders to forget reach a consumer regardless. If the
//! caller may read all rows, no statement is needed ([`lane_rows`]).
//!
//! Must hold: the order is the same whether all rows of a transaction are fetched, only those of a key, or only the
//! first ones. In the last two cases the transaction's end is found by a search in its lane.
//!
//! Unsafe: relations, each closed before a function returns; the datums of fetched rows.

use crate::catalog;
use crate::error::{Result, internal};
use crate::log::query::{FILTER, Query, Selected, at};
use crate::log::skip::{Fate, Reached, Skipping};
use crate::log::{heads, hidden_orders, lane_rows};
use crate::pg::datum::{self, stored_hlc, uuid_bytes};
use crate::pg::index;
use crate::pg::relation::{self, with_table};
use crate::pg::scan::{self, EventScan, Head, Scan, Visibility};
use crate::pg::spi::{self, Mode, Rows, Spi, arg};
use crate::state::stream;
use gundb_core::page::{LaneIndex, LaneKey, Merge, Placed, Row as Coordinates, Step};
use gundb_core::{Clock, Dot, Hlc, TransactionId};
use pgrx::pg_sys::{self, Datum};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::{ControlFlow, Range};
use uuid::Uuid;

/// Number of unread events up to which the events of a key are found without the index on keys.
const SCANNED_MAX: u64 = 1_000;

/// Limits of the rows that are fetched from a lane at a time. A statement costs more than a scan, so it gets more.
const SCANNED_MIN: usize = 4;
const SELECTED_MIN: usize = 32;
const FETCHED_MAX: usize = 1_024;

/// A row that was fetched.
pub struct Fetched {
    /// Index of its stream in the query.
    pub stream: usize,
    pub dot: Dot,
    pub fate: Fate,
    pub row: Selected,
    /// True if the lane has further rows that will not be fetched. The order is unknown after this row.
    pub is_cut: bool,
}

impl Fetched {
    pub fn id(&self) -> Uuid {
        // SAFETY: a column of type uuid that is not NULL, of a row that has not been freed.
        Uuid::from_bytes(unsafe { uuid_bytes(self.row.values[at::ID]) })
    }

    fn xact(&self) -> Hlc {
        stored_hlc(self.row.values[at::XACT].value() as i64)
    }
}

/// A transaction whose turn has come.
pub struct Transaction {
    /// The place of its fetched rows, in total order, among those of [`Transactions::next`].
    pub rows: Range<usize>,
    /// Number of rows that the reader gets, unless they are copies of earlier ones.
    pub counted_rows: usize,
    /// Its last event in each lane, if only the rows of a key were fetched.
    pub ends: Vec<Dot>,
}

/// A lane being read.
struct Cursor {
    stream: usize,
    key: LaneKey,
    fetched: u64,
    head: u64,
    /// The seqs that are left to fetch, if the index on keys has given them.
    of_key: Option<VecDeque<u64>>,
    rows: VecDeque<Fetched>,
    /// Number of its rows in the transactions that were returned.
    taken: usize,
    /// The transaction of the last fetched row, and the number of its rows so far that count.
    last: (Hlc, usize),
}

/// The transactions of a query, as the active snapshot shows them.
pub struct Transactions<'a> {
    query: &'a Query,
    cursors: Vec<Cursor>,
    merge: Merge,
    /// True if no statement is needed to fetch rows.
    can_scan: bool,
    /// Number of rows in the transactions that were returned, and of those among them that count.
    taken: usize,
    counted: usize,
    /// [`Transaction::ends`] of transactions whose turn has not come yet.
    ends: BTreeMap<TransactionId, Vec<Dot>>,
}

impl<'a> Transactions<'a> {
    /// Begins with the first events that a clock does not cover.
    pub fn after(query: &'a Query, clock: &Clock) -> Result<Transactions<'a>> {
        let mut cursors = Vec::new();
        for (index, table) in query.streams.iter().enumerate() {
            let first = cursors.len();
            heads::each(Some(table), Visibility::Snapshot, |table, site, lane, Head { seq: head, .. }| {
                let fetched = clock.get(site, table.stream, lane);
                if head > fetched {
                    let key = LaneKey { site, stream: table.stream, lane };
                    let (rows, last) = (VecDeque::new(), (Hlc::MIN, 0));
                    cursors.push(Cursor { stream: index, key, fetched, head, of_key: None, rows, taken: 0, last });
                }
            })?;
            if let Some(key) = &query.key {
                restrict_to_key(&mut cursors[first..], table.table, key, query.rows_max)?;
            }
        }
        let merge = Merge::new(cursors.iter().map(|cursor| cursor.key), usize::MAX);
        let can_scan = cursors.iter().any(|cursor| cursor.of_key.is_none()) && lane_rows::can_scan(query)?;
        Ok(Transactions { query, cursors, merge, can_scan, taken: 0, counted: 0, ends: BTreeMap::new() })
    }

    /// Returns the next transaction, if there is one, and adds its rows to `rows`.
    pub fn next(&mut self, spi: &Spi, rows: &mut Vec<Fetched>) -> Result<Option<Transaction>> {
        loop {
            match self.merge.step() {
                Step::NeedRows(lane) => self.supply_rows(spi, lane)?,
                Step::NeedSpan(transaction) if self.cursors.iter().any(|cursor| cursor.of_key.is_some()) => {
                    let ends = self.supply_end(transaction)?;
                    self.ends.insert(transaction, ends);
                }
                Step::NeedSpan(transaction) => {
                    self.merge.span(transaction, catalog::span(&transaction.site, transaction.xact)?);
                }
                Step::Transaction(placed) => return Ok(Some(self.take(placed, rows))),
                Step::Full | Step::End => return Ok(None),
            }
        }
    }

    fn take(&mut self, placed: Placed, rows: &mut Vec<Fetched>) -> Transaction {
        let first = rows.len();
        for segment in &placed.segments {
            let cursor = &mut self.cursors[segment.lane.0];
            rows.extend((0..segment.rows).filter_map(|_| cursor.rows.pop_front()));
            cursor.taken += segment.rows;
        }
        let rows = first..rows.len();
        self.taken += rows.len();
        self.counted += placed.counted_rows;
        let ends = self.ends.remove(&placed.transaction).unwrap_or_default();
        Transaction { rows, counted_rows: placed.counted_rows, ends }
    }

    /// Returns the number of rows to fetch from a lane: as much of the rest of the page as the lane has given so far.
    /// Within a long transaction, and while the filter leaves rows out, the number doubles.
    fn chunk(&self, cursor: &Cursor) -> usize {
        let left = self.query.rows_max.saturating_sub(self.counted);
        let share = left.saturating_add(self.taken - self.counted).saturating_mul(cursor.taken + 1)
            / (self.taken + self.cursors.len());
        let least = if self.can_scan { SCANNED_MIN } else { SELECTED_MIN };
        share.saturating_add(least).max(cursor.rows.len()).min(FETCHED_MAX)
    }

    fn supply_rows(&mut self, spi: &Spi, lane: LaneIndex) -> Result<()> {
        let chunk = self.chunk(self.cursors.get(lane.0).ok_or_else(|| internal("the merge names an unknown lane"))?);
        let cursor = &mut self.cursors[lane.0];
        let (rows, at_end) = match self.can_scan {
            true => cursor.scan(self.query, chunk)?,
            false => cursor.select(spi, self.query, chunk)?,
        };
        let rows = cursor.keep(self.query, rows)?;
        let at_end = at_end || cursor.fetched >= cursor.head;
        // Fetching the rest of a transaction that fills the page would make each page cost as much as the whole of it.
        let (xact, counted_rows) = cursor.last;
        let is_cut = self.query.splits && !at_end && counted_rows >= self.query.rows_max;
        if let Some(last) = cursor.rows.back_mut().filter(|_| is_cut) {
            last.is_cut = true;
            let transaction = TransactionId { site: cursor.key.site, run: cursor.key.lane.run(), xact };
            self.supply_end(transaction)?;
        }
        self.merge.supply(lane, rows, at_end || is_cut).map_err(|error| internal(error.to_string()))
    }

    /// Tells the merge the greatest stamp of a transaction whose last rows may not be fetched. Returns its last event
    /// in each lane.
    fn supply_end(&mut self, transaction: TransactionId) -> Result<Vec<Dot>> {
        let TransactionId { site, run, xact } = transaction;
        let span = if self.query.streams.len() > 1 { catalog::span(&site, xact)? } else { None };
        let (mut greatest, mut ends) = (span, Vec::new());
        for cursor in self.cursors.iter().filter(|cursor| (cursor.key.site, cursor.key.lane.run()) == (site, run)) {
            let known = cursor.rows.front().into_iter().chain(cursor.rows.back()).find(|row| row.xact() == xact);
            if known.is_none() && span.is_none() {
                continue;
            }
            let LaneKey { stream, lane, .. } = cursor.key;
            // SAFETY: the relation is open for as long as the scan.
            let end = with_table(self.query.streams[cursor.stream].table, |relation| unsafe {
                let mut scan = Scan::begin(relation, relation::primary_key(relation)?, Visibility::Snapshot)?;
                let after_span = span.and_then(|span| Hlc::from_bits(span.to_bits() + 1)).unwrap_or(Hlc::MAX);
                Ok(match known {
                    Some(row) => scan.transaction_end(&site, lane, row.dot.seq),
                    None => scan.last_before(&site, lane, after_span).filter(|last| last.xact == xact),
                })
            })?;
            greatest = greatest.max(end.map(|end| end.hlc));
            ends.extend(end.map(|end| Dot { site, stream, lane, seq: end.seq }));
        }
        self.merge.span(transaction, greatest);
        Ok(ends)
    }
}

/// Makes the cursors of a stream fetch only the events of a key, unless reading their lanes is cheaper.
fn restrict_to_key(cursors: &mut [Cursor], table: pg_sys::Oid, key: &str, rows_max: usize) -> Result<()> {
    let unread: u64 = cursors.iter().map(|cursor| cursor.head - cursor.fetched).sum();
    if unread <= SCANNED_MAX {
        return Ok(());
    }
    // For a key with k events, each page takes k entries of the index, or about rows_max * unread / k rows of lanes.
    let mut entries_left = unread.saturating_mul(rows_max as u64).isqrt().min(unread);
    let mut seqs: BTreeMap<_, VecDeque<u64>> = BTreeMap::new();
    // SAFETY: the relation is open for as long as the scan.
    let is_complete = with_table(table, |relation| unsafe {
        let Some(index) = index::on_key(relation) else { return Ok(false) };
        scan::walk(relation, EventScan::Key { index, key }, Visibility::Snapshot, |event| {
            seqs.entry((event.mark.site, event.mark.lane)).or_default().push_back(event.mark.seq);
            entries_left -= 1;
            Ok(if entries_left == 0 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
        Ok(entries_left > 0)
    })?;
    for cursor in cursors.iter_mut().filter(|_| is_complete) {
        let mut of_key = seqs.remove(&(cursor.key.site, cursor.key.lane)).unwrap_or_default();
        of_key.retain(|seq| *seq > cursor.fetched);
        of_key.make_contiguous().sort_unstable();
        cursor.of_key = Some(of_key);
    }
    Ok(())
}

impl Cursor {
    /// Keeps rows that were fetched. Returns their coordinates.
    fn keep(&mut self, query: &Query, rows: Vec<Selected>) -> Result<Vec<Coordinates>> {
        let fates = match query.skipping.as_ref().filter(|_| !rows.is_empty()) {
            Some(consumer) => {
                let events = rows.iter().map(reached).collect::<Result<Vec<_>>>()?;
                Skipping { consumer, query }.fates(&query.streams[self.stream], &events)?
            }
            None => Vec::new(),
        };
        let mut coordinates = Vec::with_capacity(rows.len());
        self.rows.reserve(rows.len());
        for (i, row) in rows.into_iter().enumerate() {
            if row.nulls[..=at::ID].contains(&true) {
                return Err(internal("an event has a NULL coordinate"));
            }
            let number = |at: usize| row.values[at].value();
            let LaneKey { site, stream, lane } = self.key;
            let dot = Dot { site, stream, lane, seq: number(at::SEQ) as u64 };
            let fate =
                fates.get(i).copied().unwrap_or(if number(at::IS_WANTED) != 0 { Fate::Given } else { Fate::LeftOut });
            let (hlc, xact) = (stored_hlc(number(at::HLC) as i64), stored_hlc(number(at::XACT) as i64));
            let counts = matches!(fate, Fate::Given | Fate::BringsBack(_));
            coordinates.push(Coordinates { seq: dot.seq, hlc, xact, wide: number(at::WIDE) != 0, counts });
            self.last = (xact, usize::from(counts) + if self.last.0 == xact { self.last.1 } else { 0 });
            self.rows.push_back(Fetched { stream: self.stream, dot, fate, row, is_cut: false });
            self.fetched = dot.seq;
        }
        Ok(coordinates)
    }

    /// Like [`Cursor::select`], without a statement. The range is bounded, since a scan tests all entries of a page
    /// that lie in it.
    fn scan(&self, query: &Query, chunk: usize) -> Result<(Vec<Selected>, bool)> {
        let (table, first) = (query.streams[self.stream].table, self.fetched + 1);
        let mut last = self.fetched;
        loop {
            last = self.head.min(last + chunk as u64);
            let rows = lane_rows::scan(query, table, &self.key, first..=last)?;
            // Only a damaged lane has gaps.
            if !rows.is_empty() || last == self.head {
                return Ok((rows, last == self.head));
            }
        }
    }

    /// Selects at least one further row, if there is one that the caller may see. Also returns true if none is left.
    fn select(&mut self, spi: &Spi, query: &Query, chunk: usize) -> Result<(Vec<Selected>, bool)> {
        if self.of_key.as_ref().is_some_and(VecDeque::is_empty) {
            return Ok((Vec::new(), true));
        }
        let label = stream::label(query.streams[self.stream].table)?;
        let statement = |wide: &str| {
            format!(
                "SELECT e.seq, e.hlc, e.xact, {FILTER}, {wide}, e.id, e.type, e.key, e.data, e.meta
                   FROM ONLY {label} e WHERE e.site OPERATOR(pg_catalog.=) $3 AND e.lane OPERATOR(pg_catalog.=) $4"
            )
        };
        let (site, lane) = (arg::uuid(self.key.site.0.as_bytes()), catalog::lane_arg(self.key.lane)?);
        let Some(of_key) = &mut self.of_key else {
            // Transactions over several streams matter only if several are read.
            let wide = if query.streams.len() > 1 {
                &format!(
                    "EXISTS (SELECT FROM {} s
                          WHERE s.site OPERATOR(pg_catalog.=) e.site AND s.xact OPERATOR(pg_catalog.=) e.xact)",
                    catalog::all_spans()?
                )
            } else {
                "false"
            };
            let statement = statement(wide)
                + " AND e.seq OPERATOR(pg_catalog.>) $5 AND e.seq OPERATOR(pg_catalog.<=) $6
                   ORDER BY e.seq USING OPERATOR(pg_catalog.<) LIMIT $7";
            let args =
                [site, lane, arg::int8(self.fetched as i64), arg::int8(self.head as i64), arg::int8(chunk as i64)];
            let mut rows = spi.run(&statement, &query.filter_args(&args), Mode::Read, 0)?;
            if let Some(orders) = self.hidden_orders(query, &rows, chunk)? {
                let statement = format!(
                    "({statement}) UNION ALL
                     SELECT e.seq, e.hlc, e.xact, true, {wide}, e.id, e.type, e.key, e.data, e.meta FROM {}
                      ORDER BY 1 USING OPERATOR(pg_catalog.<) LIMIT $7",
                    hidden_orders::ORDERS
                );
                rows.first().into_iter().for_each(spi::free_rows_of);
                rows = spi.run(
                    &statement,
                    &query.filter_args(&[&args[..], &[arg::text(&orders)]].concat()),
                    Mode::Read,
                    0,
                )?;
            }
            // Row security may hide the lane's last rows, so a short chunk is also the end.
            let at_end = rows.len() < chunk;
            return Ok((Selected::all_of(&rows), at_end));
        };
        // Each row counts as wide, so that the merge asks where its transaction ends. With seq = ANY (...) in place of
        // the subquery, the planner may read the whole lane.
        let statement = format!(
            "SELECT found.* FROM pg_catalog.unnest($5) AS wanted (seq),
                    LATERAL ({} AND e.seq OPERATOR(pg_catalog.=) wanted.seq LIMIT 1) AS found
              ORDER BY wanted.seq USING OPERATOR(pg_catalog.<)",
            statement("true")
        );
        while !of_key.is_empty() {
            let seqs = of_key.drain(..chunk.min(of_key.len())).map(|seq| Some(Datum::from(seq as i64)));
            let args = [site, lane, arg::array(pg_sys::INT8OID, seqs)];
            let rows = spi.run(&statement, &query.filter_args(&args), Mode::Read, 0)?;
            if !rows.is_empty() {
                return Ok((Selected::all_of(&rows), of_key.is_empty()));
            }
        }
        Ok((Vec::new(), true))
    }

    /// Returns the orders that row security has left out of a chunk of rows, if the reader needs them.
    fn hidden_orders(&self, query: &Query, rows: &Rows, chunk: usize) -> Result<Option<String>> {
        let seqs = || rows.iter().filter_map(|row| row.int8(at::SEQ + 1)).map(|seq| seq as u64);
        let last = rows.iter().last().filter(|_| rows.len() == chunk).and_then(|row| row.int8(at::SEQ + 1));
        let end = last.map_or(self.head, |seq| seq as u64);
        if !query.needs_orders || self.fetched + rows.len() as u64 >= end {
            return Ok(None);
        }
        let (table, shown) = (query.streams[self.stream].table, seqs().collect::<BTreeSet<_>>());
        hidden_orders::find(table, self.key, self.fetched + 1..=end, &shown, chunk)
    }
}

/// Converts a fetched row to an event that a consumer reaches.
pub fn reached<'a>(Selected { values, nulls, .. }: &Selected) -> Result<Reached<'a>> {
    if nulls[at::ID] || nulls[at::TYPE] || nulls[at::META] {
        return Err(internal("an event has a NULL id, type or meta"));
    }
    // SAFETY: columns of types uuid, text and jsonb, of rows that stay until they are given.
    unsafe {
        Ok(Reached {
            id: Uuid::from_bytes(uuid_bytes(values[at::ID])),
            kind: datum::text_of(values[at::TYPE]),
            meta: datum::bytes_of(values[at::META]),
            is_wanted: values[at::IS_WANTED].value() != 0,
        })
    }
}

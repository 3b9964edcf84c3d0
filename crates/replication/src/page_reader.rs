//! Reading pages of whole transactions to send, from one moment of a store.
//!
//! Invariant: memory is bounded by a page and a chunk of each lane, however large a transaction is. Of a transaction
//! that is too large for a page, only the coordinates are kept, not the events.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::holes::PageHoles;
use crate::replication_set::{Page, PageFilter, Query, Range, ReplicationSet};
use crate::session::sender::bytes_of;
use crate::{Coordinates, Snapshot, StoreError};
use gundb_core::definitions::STREAM_DECLARED;
use gundb_core::page::{LaneIndex, Merge, Placed, Row, Step};
use gundb_core::stream_name::system_stream;
use gundb_core::{Clock, Dot, Epoch, Event, Hlc, LaneKey, Run, Seq, SiteId, Transaction, TransactionId};

/// A lane's chunk is at least this fraction of a page, however many lanes there are.
const CHUNKS_MAX: usize = 16;
/// Maximum number of events in a page. A transaction with more is sent in parts.
const EVENTS_MAX: usize = 50_000;

/// Answers a query from one moment of a store.
pub fn read<S: Snapshot>(snapshot: &S, query: &Query) -> Result<Page, S::Error> {
    match query {
        Query::Next { after, scope, bytes_max } => PageReader::begin(snapshot, after, scope, *bytes_max)?.page(),
        Query::Part { ranges, bytes_max, .. } => part(snapshot, ranges, *bytes_max),
    }
}

/// A lane being read.
struct Cursor {
    lane: LaneKey,
    /// The last event that was fetched, and the last that there is.
    fetched: Seq,
    last: Seq,
    rows: VecDeque<Fetched>,
    /// Bytes of the events in `rows`.
    bytes: u64,
    /// The first event fetched that the receiver cannot read.
    unreadable: Option<Dot>,
}

/// An event that was fetched.
struct Fetched {
    at: Coordinates,
    /// None if the event belongs to a transaction that is too large for a page.
    event: Option<Event>,
}

impl Fetched {
    /// Keeps events, or of a large transaction only the coordinates: one entry for consecutive events of an epoch.
    fn all(events: Vec<Event>, is_large: bool) -> Vec<Fetched> {
        if !is_large {
            return events
                .into_iter()
                .map(|event| Fetched { at: Coordinates::of(&event), event: Some(event) })
                .collect();
        }
        let lasts = events.chunk_by(|a, b| (a.xact, a.epoch) == (b.xact, b.epoch)).filter_map(<[Event]>::last);
        lasts.map(|event| Fetched { at: Coordinates::of(event), event: None }).collect()
    }
}

/// State of reading one page.
struct PageReader<'a, S> {
    snapshot: &'a S,
    after: &'a Clock,
    scope: &'a ReplicationSet,
    bytes_max: u64,
    cursors: Vec<Cursor>,
    holes: PageHoles<'a, S>,
    /// Clocks of epochs that the filter has asked for.
    clocks: BTreeMap<Epoch, Clock>,
    /// The greatest stamps of the transactions over several streams, so that only their first lane looks them up.
    spans: BTreeMap<TransactionId, Hlc>,
}

/// A transaction that was taken off its lanes.
struct Taken {
    ranges: Vec<Range>,
    epochs: BTreeSet<Epoch>,
    bytes: u64,
    /// None if the transaction is too large for a page.
    events: Option<Vec<Event>>,
    /// An event that the receiver cannot read, of the transaction or before it in a lane.
    unreadable: Option<Dot>,
}

/// Contents of the page so far.
#[derive(Default)]
struct Found {
    transactions: Vec<Transaction>,
    bytes: u64,
    /// A transaction that is too large for a page, and its events.
    large: Option<(Placed, Vec<Range>)>,
    epochs: BTreeSet<Epoch>,
    more: bool,
}

impl<'a, S: Snapshot> PageReader<'a, S> {
    fn begin(snapshot: &'a S, after: &'a Clock, scope: &'a ReplicationSet, bytes_max: u64) -> Result<Self, S::Error> {
        let (lacking, mut cursors, mut names) = (snapshot.clock()?.difference(after), Vec::new(), BTreeMap::new());
        let mut holes = PageHoles::new(snapshot, scope);
        for (site, stream) in lacking.origins().filter(|(site, _)| scope.accepts(*site)) {
            let name = match names.entry(stream) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(snapshot.stream_name(stream)?.filter(|name| scope.flow.matches(name))),
            };
            let Some(name) = name else { continue };
            for &(lane, last) in lacking.lanes(site, stream) {
                let (lane, fetched) = (LaneKey { site, stream, lane }, after.get(site, stream, lane));
                if scope.ships(name, &lane) {
                    holes.skip_old(name, fetched, Dot { site, stream, lane: lane.lane, seq: last })?;
                    cursors.push(Cursor { lane, fetched, last, rows: VecDeque::new(), bytes: 0, unreadable: None });
                }
            }
        }
        Ok(PageReader {
            snapshot,
            after,
            scope,
            bytes_max,
            cursors,
            holes,
            clocks: BTreeMap::new(),
            spans: BTreeMap::new(),
        })
    }

    fn page(mut self) -> Result<Page, S::Error> {
        let mut filter = PageFilter::new(self.scope);
        let mut found = Found::default();
        let lacking = self.cursors.iter().map(|cursor| cursor.last - cursor.fetched).fold(0, u64::saturating_add);
        self.merge(&mut filter, &mut found)?;
        // Epochs that are not known here are left out; the receiver reports what it lacks.
        let epochs_of = |epochs: &BTreeSet<Epoch>| self.snapshot.epochs(epochs);
        let Some((placed, ranges)) = found.large else {
            if found.more && self.scope.has_receiver() {
                end_after_declarations(&mut found.transactions);
            }
            let mut page = Page::of(found.transactions, &filter, found.more, epochs_of)?;
            if let (Page::Transactions { epochs, bases, .. }, Some(known)) = (&mut page, &self.scope.runs_with_base) {
                let runs: BTreeSet<_> = epochs.iter().map(|record| (record.epoch.site, record.epoch.run)).collect();
                let stored = runs.difference(known).filter_map(|run| self.last_epoch_held(*run).transpose());
                *bases = epochs_of(&stored.collect::<Result<_, _>>()?)?;
            }
            if let Page::Transactions { holes, lacking: told, .. } = &mut page {
                *told = lacking;
                *holes = self.holes.finish();
            }
            return Ok(page);
        };
        let (transaction, ends) = (placed.transaction, placed.greatest_stamp);
        let (epochs, requires) = (epochs_of(&found.epochs)?, filter.requires(ends));
        Ok(Page::Large { transaction, ends, ranges, epochs, requires, holes: self.holes.finish(), lacking })
    }

    /// Returns the last epoch of a run to which an event refers that the receiver holds.
    fn last_epoch_held(&self, (site, run): (SiteId, Run)) -> Result<Option<Epoch>, S::Error> {
        let mut last = None;
        for Dot { stream, lane, seq, .. } in self.after.of_site(site).iter().filter(|head| head.lane.run() == run) {
            let head = self.snapshot.coordinates(&LaneKey { site, stream, lane }, seq, seq)?;
            last = last.max(head.first().map(|head| head.epoch));
        }
        Ok(last.map(|number| Epoch { site, run, number }))
    }

    fn merge(&mut self, filter: &mut PageFilter<'_>, found: &mut Found) -> Result<(), S::Error> {
        let mut merge = Merge::new(self.cursors.iter().map(|cursor| cursor.lane), EVENTS_MAX);
        loop {
            match merge.step() {
                Step::NeedRows(lane) => {
                    let (rows, at_end) = self.fetch(lane, &mut merge, filter)?;
                    merge.supply(lane, rows, at_end).map_err(|error| StoreError::Broken(error.into()))?;
                }
                // `fetch` has reported the transactions that wrote to several streams, with their rows.
                Step::NeedSpan(transaction) => merge.span(transaction, None),
                Step::Transaction(placed) => {
                    let taken = self.take(&placed);
                    if filter.asks_what_was_seen() {
                        self.learn(&taken.epochs)?;
                    }
                    let seen = taken.epochs.iter().filter_map(|epoch| self.clocks.get(epoch));
                    if filter.withholds(&placed.transaction, taken.unreadable, &taken.ranges, seen.clone())
                        || !filter.passes(&placed.transaction, placed.greatest_stamp, &taken.ranges, seen)
                    {
                        merge.leave_out(&placed);
                        continue;
                    }
                    let fits = found.bytes + taken.bytes <= self.bytes_max;
                    if !found.transactions.is_empty() && (taken.events.is_none() || !fits) {
                        found.more = true;
                        return Ok(());
                    }
                    found.bytes += taken.bytes;
                    match taken.events {
                        Some(events) => {
                            let (id, ends) = (placed.transaction, placed.greatest_stamp);
                            found.transactions.push(Transaction { id, events, ends });
                        }
                        None => {
                            found.epochs = taken.epochs;
                            found.large = Some((placed, taken.ranges));
                            return Ok(());
                        }
                    }
                }
                Step::Full => {
                    found.more = true;
                    return Ok(());
                }
                Step::End => return Ok(()),
            }
        }
    }

    /// Fetches the next rows of a lane. Tells the merge the greatest stamps of those of their transactions that wrote
    /// to several streams.
    fn fetch(
        &mut self,
        index: LaneIndex,
        merge: &mut Merge,
        filter: &PageFilter<'_>,
    ) -> Result<(Vec<Row>, bool), S::Error> {
        let share = self.bytes_max.div_ceil(self.cursors.len().clamp(1, CHUNKS_MAX) as u64).max(1);
        // Withheld events pile up until the receiver is updated, so they must not be read for each page.
        let cursor = self.cursors.get_mut(index.0).filter(|cursor| !filter.withholds_rest_of(&cursor.lane));
        let Some(cursor) = cursor else { return Ok((Vec::new(), true)) };
        let (lane, next) = (cursor.lane, cursor.fetched + 1);
        // More than a page of one lane is only needed if a transaction is larger than a page.
        let is_large = cursor.bytes > self.bytes_max || cursor.rows.len() > EVENTS_MAX;
        let fetched: Vec<Fetched> = if is_large && self.scope.reads_shortened {
            let rows = self.snapshot.coordinates(&lane, next, cursor.last)?;
            rows.into_iter().map(|at| Fetched { at, event: None }).collect()
        } else {
            let events = self.holes.events(&lane, cursor.fetched, cursor.last, share)?;
            let unreadable = events.iter().find(|event| !self.scope.can_read(event));
            cursor.unreadable = cursor.unreadable.or(unreadable.map(|event| event.dot));
            Fetched::all(events, is_large)
        };
        let id = |xact| TransactionId { site: lane.site, run: lane.lane.run(), xact };
        let unknown = fetched.iter().map(|row| row.at.xact).filter(|xact| !self.spans.contains_key(&id(*xact)));
        let found = self.snapshot.spans(lane.site, lane.lane.run(), &unknown.collect())?;
        self.spans.extend(found.into_iter().map(|(xact, greatest)| (id(xact), greatest)));
        let mut row = |Coordinates { seq, hlc, xact, .. }| {
            let greatest = self.spans.get(&id(xact)).inspect(|greatest| merge.span(id(xact), Some(**greatest)));
            Row { seq, hlc, xact, wide: greatest.is_some(), counts: true }
        };
        let rows = fetched.iter().map(|fetched| row(fetched.at)).collect();
        // A stream that was dropped meanwhile returns no rows.
        cursor.fetched = fetched.last().map_or(cursor.last, |row| row.at.seq);
        cursor.bytes += fetched.iter().filter_map(|row| row.event.as_ref()).map(bytes_of).sum::<u64>();
        cursor.rows.extend(fetched);
        Ok((rows, cursor.fetched >= cursor.last))
    }

    /// Takes a transaction off its lanes.
    fn take(&mut self, placed: &Placed) -> Taken {
        let mut taken =
            Taken { ranges: Vec::new(), epochs: BTreeSet::new(), bytes: 0, events: Some(Vec::new()), unreadable: None };
        for segment in &placed.segments {
            let Some(cursor) = self.cursors.get_mut(segment.lane.0) else { continue };
            let (site, run) = (cursor.lane.site, cursor.lane.lane.run());
            let rows = segment.rows.min(cursor.rows.len());
            for Fetched { at, event } in cursor.rows.drain(..rows) {
                taken.epochs.insert(Epoch { site, run, number: at.epoch });
                let bytes = event.as_ref().map_or(0, bytes_of);
                taken.bytes += bytes;
                cursor.bytes -= bytes;
                taken.events = taken.events.zip(event).map(|(mut events, event)| {
                    events.push(event);
                    events
                });
            }
            taken.unreadable = taken.unreadable.or(cursor.unreadable.filter(|dot| dot.seq <= segment.to_seq));
            add_range(&mut taken.ranges, cursor.lane, segment.from_seq, segment.to_seq);
        }
        if taken.bytes > self.bytes_max || placed.counted_rows > EVENTS_MAX {
            taken.events = None;
        }
        taken
    }

    /// Looks up the clocks of epochs that are not known yet.
    fn learn(&mut self, epochs: &BTreeSet<Epoch>) -> Result<(), S::Error> {
        let unknown: BTreeSet<Epoch> =
            epochs.iter().filter(|epoch| !self.clocks.contains_key(epoch)).copied().collect();
        if !unknown.is_empty() {
            let found = self.snapshot.epochs(&unknown)?;
            self.clocks.extend(found.into_iter().map(|record| (record.epoch, record.clock)));
        }
        Ok(())
    }
}

/// Ends a full page after its last declaration of a stream. The receiver can then create the stream's table before a
/// backlog arrives, which it would otherwise have to store twice.
fn end_after_declarations(transactions: &mut Vec<Transaction>) {
    let declares = |transaction: &Transaction| {
        transaction.events.iter().any(|event| event.kind == STREAM_DECLARED && event.dot.stream == system_stream())
    };
    if let Some(last) = transactions.iter().rposition(declares) {
        transactions.truncate(last + 1);
    }
}

/// Adds a segment to a transaction's ranges. Its events in one lane are consecutive, however many segments they come
/// in.
fn add_range(ranges: &mut Vec<Range>, lane: LaneKey, first: Seq, last: Seq) {
    match ranges.iter_mut().find(|range| range.lane == lane) {
        Some(range) => (range.first, range.last) = (range.first.min(first), range.last.max(last)),
        None => ranges.push(Range { lane, first, last }),
    }
}

/// Returns the next events of a large transaction, lane by lane.
fn part<S: Snapshot>(snapshot: &S, ranges: &[Range], bytes_max: u64) -> Result<Page, S::Error> {
    let (mut events, mut bytes) = (Vec::<Event>::new(), 0);
    let mut left = ranges.iter();
    let mut ranges_left = Vec::new();
    for range in left.by_ref() {
        let mut next = range.first;
        while next <= range.last && bytes < bytes_max && events.len() < EVENTS_MAX {
            let found = snapshot.events(&range.lane, next, range.last, bytes_max - bytes)?;
            let wanted = Dot { seq: next, ..range.last_dot() };
            if found.first().is_none_or(|first| first.dot != wanted)
                && snapshot.holes(&range.lane)?.iter().any(|hole| hole.has(&wanted))
            {
                return Err(StoreError::Unavailable("old events were dropped while they were being sent".into()).into());
            }
            let Some(last) = found.last() else {
                return Err(StoreError::Broken("an event to be sent is missing".into()).into());
            };
            next = last.dot.seq + 1;
            bytes += found.iter().map(bytes_of).sum::<u64>();
            events.extend(found);
        }
        if next <= range.last {
            ranges_left.push(Range { first: next, ..*range });
            break;
        }
    }
    ranges_left.extend(left.copied());
    Ok(Page::Part { events, ranges_left })
}

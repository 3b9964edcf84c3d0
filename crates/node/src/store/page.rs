//! Pages of a stream: whole transactions by greatest stamp.
//!
//! Invariant: a page is read from one snapshot. Continuing from its clock skips no event, and repeats no id: an event
//! is left out if the position covers a copy of it that is selected too.

use std::collections::{BTreeMap, VecDeque};

use gundb_core::page::{Merge, Placed, Row, Step, transaction_end};
use gundb_core::{Clock, Dot, Event, LaneKey, Seq, TransactionId};

use crate::error::{Error, Result};
use crate::store::definitions::Stream;
use crate::store::reader::{ReadSnapshot, Reader, dot};
use crate::store::tables::{self, EventAddress};

/// Maximum events of a lane that are fetched at once.
const CHUNK_EVENTS: u64 = 256;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reading {
    /// Whole transactions by greatest stamp, each with its events in total order.
    pub events: Vec<Event>,
    /// Position from which to continue.
    pub after: Clock,
    /// True if more events may be available now.
    pub more: bool,
}

/// The type and key that events must have, if any.
#[derive(Debug, Clone, Copy, Default)]
pub struct Selection<'a> {
    pub kind: Option<&'a str>,
    pub key: Option<&'a str>,
}

impl Selection<'_> {
    fn takes(&self, event: &Event) -> bool {
        self.key.is_none_or(|key| event.key.as_deref() == Some(key)) && self.kind.is_none_or(|kind| event.kind == kind)
    }
}

struct Cursor {
    number: u32,
    lane: LaneKey,
    fetched: Seq,
    last: Seq,
    events: VecDeque<Event>,
}

/// Returns whether a position covers another event with the id of this one, and the reader takes that copy.
pub fn has_passed_copy(
    snapshot: &ReadSnapshot,
    event: &Event,
    position: &Clock,
    takes: impl Fn(&Event) -> bool,
) -> Result<bool> {
    if snapshot.places_of_id(&event.id)?.len() < 2 {
        return Ok(false);
    }
    let copies = snapshot.events_of_id(event.dot.stream, &event.id)?;
    Ok(copies.iter().any(|(_, copy)| copy.dot != event.dot && position.covers(&copy.dot) && takes(copy)))
}

/// Reads a page from a snapshot. The events of a key are taken from the index. If `types` names any, other
/// events are left out, and do not count towards `events_max`.
pub fn page(
    snapshot: &ReadSnapshot,
    stream: &Stream,
    selection: Selection<'_>,
    types: &[&str],
    after: &Clock,
    events_max: usize,
) -> Result<Reading> {
    let has_type = |event: &Event| types.is_empty() || types.contains(&event.kind.as_str());
    let takes = |event: &Event| selection.takes(event) && has_type(event);
    let mut cursors = Vec::new();
    for (number, head) in snapshot.lanes(Some(stream.id))? {
        let fetched = after.get(head.lane.site, stream.id, head.lane.lane);
        if head.last.seq > fetched {
            cursors.push(Cursor { number, lane: head.lane, fetched, last: head.last.seq, events: VecDeque::new() });
        }
    }
    let mut merge = Merge::new(cursors.iter().map(|cursor| cursor.lane), events_max);
    let mut reading = Reading { events: Vec::new(), after: after.clone(), more: false };
    // The last events of transactions of which only a key's events are fetched.
    let mut ends: BTreeMap<TransactionId, Vec<Dot>> = BTreeMap::new();
    loop {
        match merge.step() {
            Step::NeedRows(lane) => {
                let Some(cursor) = cursors.get_mut(lane.0) else { break };
                let events = match selection.key {
                    Some(key) => cursor.fetch_of_key(snapshot, stream.group, key)?,
                    None => cursor.fetch(snapshot)?,
                };
                let row = |event: &Event| Row {
                    seq: event.dot.seq,
                    hlc: event.hlc,
                    xact: event.xact,
                    wide: true,
                    counts: has_type(event),
                };
                merge.supply(lane, events.iter().map(row), cursor.fetched >= cursor.last).map_err(Error::damaged)?;
                cursor.events.extend(events);
            }
            Step::NeedSpan(id) => {
                let mut greatest = snapshot.span_of(&id)?;
                for cursor in cursors.iter().filter(|_| selection.key.is_some()) {
                    if let Some(end) = cursor.end_of(snapshot, id)? {
                        greatest = greatest.max(Some(end.hlc));
                        ends.entry(id).or_default().push(end.dot);
                    }
                }
                merge.span(id, greatest);
            }
            Step::Transaction(placed) => {
                let mut copies = 0;
                for segment in &placed.segments {
                    let Some(cursor) = cursors.get_mut(segment.lane.0) else { continue };
                    let rows = segment.rows.min(cursor.events.len());
                    for event in cursor.events.drain(..rows) {
                        reading.after.advance(&event.dot);
                        if !takes(&event) {
                            continue;
                        }
                        match has_passed_copy(snapshot, &event, &reading.after, takes)? {
                            true => copies += 1,
                            false => reading.events.push(event),
                        }
                    }
                }
                reading.after.extend(ends.remove(&placed.transaction).into_iter().flatten());
                merge.leave_out(&Placed { counted_rows: copies, ..placed });
            }
            Step::Full => {
                reading.more = true;
                break;
            }
            Step::End => {
                for cursor in &cursors {
                    reading.after.advance(&dot(&cursor.lane, cursor.last)?);
                }
                break;
            }
        }
    }
    Ok(reading)
}

impl Cursor {
    fn fetch(&mut self, snapshot: &ReadSnapshot) -> Result<Vec<Event>> {
        let mut events = Vec::new();
        let seqs = (self.fetched + 1, self.last);
        self.fetched = self.last;
        snapshot.each_event((self.number, &self.lane), seqs, &mut |place, event| {
            events.push(event);
            let is_full = events.len() as u64 == CHUNK_EVENTS;
            if is_full {
                self.fetched = place.seq();
            }
            Ok(!is_full)
        })?;
        Ok(events)
    }

    /// Fetches the next events whose keys have the hash of this one.
    fn fetch_of_key(&mut self, snapshot: &ReadSnapshot, group: u32, key: &str) -> Result<Vec<Event>> {
        let (hash, mut events) = (tables::hash(key.as_bytes()), Vec::new());
        let range = EventAddress::new(self.number, self.fetched + 1).zip(EventAddress::new(self.number, self.last));
        let (from, to) = range.ok_or_else(|| Error::damaged("a lane is too long"))?;
        self.fetched = self.last;
        snapshot.each_keyed_in(group, (hash, from)..=(hash, to), &mut |_, place| {
            let event = Reader::event(snapshot, place)?;
            events.push(event.ok_or_else(|| Error::damaged("a key refers to a missing event"))?);
            let is_full = events.len() as u64 == CHUNK_EVENTS;
            if is_full {
                self.fetched = place.seq();
            }
            Ok(!is_full)
        })?;
        Ok(events)
    }

    /// Returns the last event of a transaction in this lane, if the next fetched event belongs to it.
    fn end_of(&self, snapshot: &ReadSnapshot, id: TransactionId) -> Result<Option<Event>> {
        let Some(first) = self.events.front().filter(|event| event.transaction() == id) else { return Ok(None) };
        let event = |seq| EventAddress::new(self.number, seq).map_or(Ok(None), |place| Reader::event(snapshot, place));
        event(transaction_end(first.dot.seq, |seq| {
            event(seq).map(|event| event.is_some_and(|event| event.xact == id.xact))
        })?)
    }
}

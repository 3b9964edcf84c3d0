//! Reading a lane that has holes, or in which the receiver wants some.
//!
//! Invariant: a lane stops at a hole that the receiver does not take, and no other lane waits for it.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use gundb_core::hole::{Cause, Hole, chain_before, next_hole};
use gundb_core::retention::{HoleLimits, group_of};
use gundb_core::tracked::CARRIED;
use gundb_core::{Clock, Dot, Event, Hlc, LaneKey, Seq, StreamId};
use gundb_trust::signatures::lane_of;

use crate::Snapshot;
use crate::replication_set::ReplicationSet;

/// Maximum number of stopped lanes that a page names.
const MISSING_MAX: usize = 100;

/// The holes of one page.
pub(crate) struct PageHoles<'a, S> {
    snapshot: &'a S,
    scope: &'a ReplicationSet,
    /// Events that are held here and are left out.
    skipped: BTreeMap<LaneKey, VecDeque<Range<Seq>>>,
    skippable: BTreeMap<StreamId, Option<Skippable>>,
    /// The limits of the streams that [`PageHoles::skip_old`] has seen.
    limits: BTreeMap<StreamId, HoleLimits>,
    found: Vec<Hole>,
}

/// The old events of a stream that may be left out.
struct Skippable {
    /// These stay.
    orders: BTreeSet<Dot>,
    /// Set for the history of a table: the events that its last old cut covers.
    covered: Option<Clock>,
}

impl Skippable {
    fn read<S: Snapshot>(snapshot: &S, stream: &str, before: Hlc) -> Result<Option<Skippable>, S::Error> {
        let last_old = snapshot.cuts(stream)?.map(|cuts| cuts.0.into_iter().rfind(|cut| cut.before <= before));
        let covered = last_old.map(|cut| cut.map(|cut| cut.covered).unwrap_or_default());
        Ok(snapshot.orders(stream)?.map(|orders| Skippable { orders, covered }))
    }
}

impl<'a, S: Snapshot> PageHoles<'a, S> {
    pub fn new(snapshot: &'a S, scope: &'a ReplicationSet) -> Self {
        PageHoles {
            snapshot,
            scope,
            skipped: BTreeMap::new(),
            skippable: BTreeMap::new(),
            limits: BTreeMap::new(),
            found: Vec::new(),
        }
    }

    /// Leaves out the old events of a lane after a seq, if this site is the receiver's keeper.
    pub fn skip_old(&mut self, stream: &str, after: Seq, head: Dot) -> Result<(), S::Error> {
        let limits = self
            .scope
            .holes
            .as_ref()
            .and_then(|all| all.get(&head.stream).or_else(|| all.get(&StreamId::of_name(&group_of(stream)?))));
        self.limits.extend(limits.map(|limits| (head.stream, *limits)));
        let Some(before) = limits.and_then(|limits| limits.skipped_before) else { return Ok(()) };
        let (snapshot, lane, mut from) = (self.snapshot, lane_of(&head), after + 1);
        let event_from = |seq| match seq <= head.seq {
            true => snapshot.events(&lane, seq, head.seq, 1).map(|events| events.into_iter().next()),
            false => Ok(None),
        };
        if from == head.seq || event_from(from)?.is_none_or(|event| event.hlc >= before) {
            return Ok(());
        }
        let skippable = match self.skippable.entry(head.stream) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(Skippable::read(snapshot, stream, before)?),
        };
        let Some(Skippable { orders, covered }) = skippable else { return Ok(()) };
        let seq =
            covered.as_ref().map_or(head.seq, |covered| covered.get(head.site, head.stream, head.lane).min(head.seq));
        while let Some(seqs) = next_hole(event_from, (from, Dot { seq, ..head }), before, orders)? {
            from = seqs.end;
            self.skipped.entry(lane).or_default().push_back(seqs);
        }
        Ok(())
    }

    /// Reads the next consecutive events after a seq that are sent. Returns none if the lane stops there.
    pub fn events(&mut self, lane: &LaneKey, after: Seq, last: Seq, bytes_max: u64) -> Result<Vec<Event>, S::Error> {
        let (mut from, mut skipped) = (after + 1, self.skipped.get_mut(lane));
        let mut events = loop {
            let to = skipped.as_ref().and_then(|all| all.front()).map_or(last, |next| next.start - 1);
            let events = if from <= to { self.snapshot.events(lane, from, to, bytes_max)? } else { Vec::new() };
            match skipped.as_mut().and_then(|all| all.pop_front_if(|_| events.is_empty())) {
                Some(seqs) => from = from.max(seqs.end),
                None => break events,
            }
        };
        events.truncate(events.chunk_by(|a, b| a.dot.seq + 1 == b.dot.seq).next().map_or(0, <[Event]>::len));
        // Views of an earlier version would count a carried row once more.
        if !self.scope.reads_cuts
            && let Some((at, &Event { dot, hlc, chain, .. })) =
                events.iter().enumerate().find(|(_, event)| event.kind == CARRIED)
        {
            let anchor = Dot { seq: dot.seq + 1, ..dot };
            self.found.push(Hole { first: dot.seq, anchor, hlc, chain, cause: Cause::Missing });
            events.truncate(at);
        }
        let Some(anchor) = events.first().filter(|first| first.dot.seq > after + 1) else { return Ok(events) };
        let (stored, previous) = (self.snapshot.holes(lane)?, anchor.dot.seq - 1);
        let held = self.snapshot.events(lane, previous, previous, 1)?.first().map(|event| event.chain);
        // Without a hole, events were deleted by hand, and the receiver reports a gap.
        let Some(chain) = held.or(chain_before(&stored, previous, &anchor.dot)) else { return Ok(events) };
        let hole = Hole { first: after + 1, anchor: anchor.dot, hlc: anchor.hlc, chain, cause: Cause::Retention };
        let limits = self.scope.holes.as_ref().map(|all| all.get(&lane.stream).or(self.limits.get(&lane.stream)));
        if limits.is_none_or(|limits| limits.is_some_and(|limits| hole.hlc < limits.taken_before)) {
            self.found.push(hole);
            return Ok(events);
        }
        let newest = stored.into_iter().filter(Hole::is_taken).max_by_key(|hole| hole.hlc).unwrap_or(hole);
        self.found.push(Hole { first: hole.first, cause: Cause::Missing, ..newest });
        Ok(Vec::new())
    }

    /// Returns the holes that were passed, and the newest of those at which lanes have stopped.
    pub fn finish(mut self) -> Vec<Hole> {
        self.found.sort_by_key(|hole| std::cmp::Reverse((hole.is_taken(), hole.hlc)));
        self.found.truncate(self.found.partition_point(Hole::is_taken) + MISSING_MAX);
        self.found
    }
}

//! Marks, which are the positions of events as folds need them, and the trait that says what an event's author had
//! seen.
//!
//! Invariant: marks sort in the total order. (A view reads one stream, so a mark leaves the stream out.) No event is in
//! the context of one that sorts before it, whatever a [`Causality`] says. So the event that sorts last is in the
//! context of nothing that was folded before.

use std::cell::RefCell;
use std::collections::BTreeMap;

use crate::bytes::{DecodeError, DecodeProblem, Reader, put_hlc, put_varint};
use crate::clock::Clock;
use crate::context::{Epoch, happened_before};
use crate::hlc::Hlc;
use crate::id::{Dot, Lane, Run, SEQ_MAX, Seq, SiteId, StreamId};

/// Position of an event in the total order, with the epoch that its context refers to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EventPosition {
    /// Stamp of the event.
    pub hlc: Hlc,
    /// Site that wrote the event.
    pub site: SiteId,
    /// Lane of the event.
    pub lane: Lane,
    /// Position in the lane.
    pub seq: Seq,
    /// Number of the epoch in its run.
    pub epoch: u64,
}

/// Says which events are in the context of which.
///
/// Two laws hold for everything that sites write: (1) a context covers a prefix of each lane: if `b` was seen, so was
/// everything before it in its lane; (2) of two events of one run, the later has seen everything that the earlier has.
/// The relation need not be transitive.
pub trait Causality {
    /// Returns true if the event at `a` is in the context of the event at `b`.
    fn happened_before(&self, a: &EventPosition, b: &EventPosition) -> bool;
}

/// Contexts by epoch. An epoch that was not inserted covers nothing.
#[derive(Debug, Clone)]
pub struct Contexts {
    stream: StreamId,
    clocks: BTreeMap<Epoch, Clock>,
    empty: Clock,
}

impl Contexts {
    /// Creates contexts for a stream's events, without any epochs.
    pub fn new(stream: StreamId) -> Contexts {
        Contexts { stream, clocks: BTreeMap::new(), empty: Clock::new() }
    }

    /// Sets the clock that an epoch covers.
    pub fn insert(&mut self, epoch: Epoch, clock: Clock) {
        self.clocks.insert(epoch, clock);
    }

    /// Returns true if the epoch of a mark was inserted.
    pub fn knows(&self, mark: &EventPosition) -> bool {
        self.clocks.contains_key(&mark.epoch_id())
    }
}

impl Causality for Contexts {
    fn happened_before(&self, a: &EventPosition, b: &EventPosition) -> bool {
        let clock = self.clocks.get(&b.epoch_id()).unwrap_or(&self.empty);
        happened_before(&a.dot(self.stream), a.hlc, b.site, b.lane.run(), b.hlc, clock)
    }
}

/// Contexts whose clocks are loaded when a fold first needs them. A fold cannot report an error, so the first one is
/// kept until [`LazyContexts::check`].
#[derive(Debug)]
pub struct LazyContexts<E, F> {
    known: RefCell<Contexts>,
    load: F,
    error: RefCell<Option<E>>,
}

impl<E, F: Fn(&Epoch) -> Result<Option<Clock>, E>> LazyContexts<E, F> {
    /// Creates contexts for a stream's events. `load` returns the clock of an epoch.
    pub fn new(stream: StreamId, load: F) -> LazyContexts<E, F> {
        LazyContexts { known: RefCell::new(Contexts::new(stream)), load, error: RefCell::new(None) }
    }

    /// Returns the error of a lookup, if any. Whatever was folded since is invalid.
    pub fn check(&self) -> Result<(), E> {
        self.error.take().map_or(Ok(()), Err)
    }

    /// Returns true if the author of the event at `b` had seen the one at `a`, and all that its author had seen.
    pub fn follows(&self, a: &EventPosition, b: &EventPosition) -> bool {
        if a.run() == b.run() || !is_before(a, b, self) {
            return a.run() == b.run() && a < b;
        }
        self.load(a);
        let known = self.known.borrow();
        let clock = |mark: &EventPosition| known.clocks.get(&mark.epoch_id()).unwrap_or(&known.empty);
        let is_seen = |dot: &Dot| (dot.site, dot.lane.run()) == b.run() || clock(b).covers(dot);
        clock(a).iter().all(|dot| dot.stream != known.stream || is_seen(&dot))
    }

    fn load(&self, mark: &EventPosition) {
        if !mark.is_carried() && !self.known.borrow().knows(mark) {
            let epoch = mark.epoch_id();
            let clock = (self.load)(&epoch).unwrap_or_else(|error| {
                self.error.borrow_mut().get_or_insert(error);
                None
            });
            self.known.borrow_mut().insert(epoch, clock.unwrap_or_default());
        }
    }
}

impl<E, F: Fn(&Epoch) -> Result<Option<Clock>, E>> Causality for LazyContexts<E, F> {
    fn happened_before(&self, a: &EventPosition, b: &EventPosition) -> bool {
        // Within a run the stamps decide, and no epoch is needed.
        if a.run() == b.run() {
            return a.hlc < b.hlc;
        }
        self.load(b);
        self.known.borrow().happened_before(a, b)
    }
}

impl EventPosition {
    /// The epoch in the position at which a carried row counts. It covers nothing, since sites drop the real one.
    pub const NO_EPOCH: u64 = u64::MAX;

    /// Returns true if a carried row counts at this position. The event that was there may be gone.
    pub fn is_carried(&self) -> bool {
        self.epoch == Self::NO_EPOCH
    }

    /// The event's dot in its stream.
    pub fn dot(&self, stream: StreamId) -> Dot {
        Dot { site: self.site, stream, lane: self.lane, seq: self.seq }
    }

    /// The epoch that the event's context refers to.
    pub fn epoch_id(&self) -> Epoch {
        Epoch { site: self.site, run: self.lane.run(), number: self.epoch }
    }

    /// Site and run of the event. Events that share both have one author, as far as contexts are concerned.
    pub(super) fn run(&self) -> (SiteId, Run) {
        (self.site, self.lane.run())
    }

    /// Minimum bytes of an encoded mark.
    pub(super) const BYTES_MIN: usize = 8 + 16 + 8 + 1 + 1;

    pub(super) fn encode(&self, bytes: &mut Vec<u8>) {
        put_hlc(bytes, self.hlc);
        bytes.extend_from_slice(self.site.0.as_bytes());
        bytes.extend_from_slice(&self.lane.to_bits().to_be_bytes());
        put_varint(bytes, self.seq);
        put_varint(bytes, self.epoch);
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<EventPosition, DecodeError> {
        let (hlc, site) = (reader.hlc()?, SiteId(reader.uuid()?));
        let offset = reader.offset();
        let out_of_range = Reader::error_at(offset, DecodeProblem::Integer);
        let lane = Lane::from_bits(reader.u64()?).ok_or(out_of_range.clone())?;
        let seq = reader.positive()?;
        let epoch = reader.varint()?;
        if seq > SEQ_MAX {
            return Err(out_of_range);
        }
        Ok(EventPosition { hlc, site, lane, seq, epoch })
    }
}

/// All marks of one event. There are several if its id was accepted at several sites; the first in total order gives
/// the position and the context.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Marks {
    pub(super) first: EventPosition,
    /// The other marks, in order.
    pub(super) others: Vec<EventPosition>,
}

impl Marks {
    pub(super) fn all(&self) -> impl Iterator<Item = &EventPosition> {
        std::iter::once(&self.first).chain(&self.others)
    }

    /// Returns true if the event at `by` has this event in its context, under any of its marks.
    pub(super) fn seen_by(&self, by: &EventPosition, causality: &impl Causality) -> bool {
        self.all().any(|mark| is_before(mark, by, causality))
    }

    /// Returns true if every context that has the other event also has this one: the other event has a single mark,
    /// which comes later in one of this event's lanes.
    pub(super) fn implied_by(&self, other: &Marks) -> bool {
        let later = |mark: &EventPosition| {
            let same_lane = (mark.site, mark.lane) == (other.first.site, other.first.lane);
            same_lane && mark.seq < other.first.seq
        };
        other.others.is_empty() && self.all().any(later)
    }

    pub(super) fn encode(&self, bytes: &mut Vec<u8>) {
        put_varint(bytes, self.others.len() as u64);
        self.all().for_each(|mark| mark.encode(bytes));
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Marks, DecodeError> {
        let others = reader.count(EventPosition::BYTES_MIN)?;
        let offset = reader.offset();
        let first = EventPosition::decode(reader)?;
        let others = (0..others).map(|_| EventPosition::decode(reader)).collect::<Result<Vec<_>, _>>()?;
        let marks = Marks { first, others };
        if marks.all().is_sorted_by(|a, b| a < b) {
            Ok(marks)
        } else {
            Err(Reader::error_at(offset, DecodeProblem::Order))
        }
    }
}

/// Returns true if `a` is in the context of `b` and sorts before it.
pub(super) fn is_before(a: &EventPosition, b: &EventPosition, causality: &impl Causality) -> bool {
    a < b && causality.happened_before(a, b)
}

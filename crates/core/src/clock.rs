//! The vector clock: the last event that is held, or was seen, of each (site, stream, lane).
//!
//! Invariants: a clock covers a prefix of each lane and has no entry of zero. Clocks form a lattice
//! (`tests/clock_laws.rs`). The representation is private to this module: a later version collapses the lanes of
//! complete runs.
//!
//! `clock/encoding.rs` has the binary format, `clock/text.rs` the text format.

mod encoded;
mod encoding;
mod text;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::iter::Peekable;

use crate::chain::{domain, half, hash};
use crate::id::{Dot, Lane, SEQ_MAX, Seq, SiteId, StreamId};

pub use encoded::EncodedClock;
pub use encoding::ClockDecodeError;
pub use text::{ClockProblem, ClockTextError};

type LaneId = (SiteId, StreamId, Lane);

/// A vector clock. Each operation is linear in the entries of its operands, except `get`, `covers` and `advance`, which
/// are logarithmic.
#[derive(Clone, PartialEq, Eq, Default, Hash)]
pub struct Clock {
    entries: BTreeMap<LaneId, Seq>,
}

/// The seqs of two clocks in one lane, zero if a clock has no entry.
struct Pair {
    place: LaneId,
    a: Seq,
    b: Seq,
}

impl Clock {
    /// Returns the clock that covers nothing.
    pub const fn new() -> Clock {
        Clock { entries: BTreeMap::new() }
    }

    /// Returns whether the clock covers nothing.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns the number of lanes in which the clock covers an event.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the last seq that the clock covers in a lane, or 0 if it covers none.
    pub fn get(&self, site: SiteId, stream: StreamId, lane: Lane) -> Seq {
        self.entries.get(&(site, stream, lane)).copied().unwrap_or(0)
    }

    /// Returns whether the clock covers a dot.
    pub fn covers(&self, dot: &Dot) -> bool {
        dot.seq <= self.get(dot.site, dot.stream, dot.lane)
    }

    /// Extends the clock to a dot and all before it in its lane. Never lowers an entry.
    pub fn advance(&mut self, dot: &Dot) {
        // The fields of `Dot` are public. A seq out of range must not make a clock that cannot be decoded again.
        let seq = dot.seq.min(SEQ_MAX);
        if seq > 0 {
            let entry = self.entries.entry((dot.site, dot.stream, dot.lane)).or_insert(0);
            *entry = seq.max(*entry);
        }
    }

    /// Returns the last dot that the clock covers in each lane, in order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = Dot> + '_ {
        self.entries.iter().map(|(&(site, stream, lane), &seq)| Dot { site, stream, lane, seq })
    }

    /// Returns the clock that covers what either clock covers: the least upper bound.
    pub fn join(&self, other: &Clock) -> Clock {
        self.merge_with(other, |a, b| a.max(b))
    }

    /// Returns the clock that covers what both clocks cover: the greatest lower bound.
    pub fn meet(&self, other: &Clock) -> Clock {
        self.merge_with(other, |a, b| a.min(b))
    }

    /// Returns the entries of this clock that the other does not cover. Joined with the other, they give the join of
    /// both.
    pub fn difference(&self, other: &Clock) -> Clock {
        self.merge_with(other, |a, b| if a > b { a } else { 0 })
    }

    /// Returns the entries of those streams for which `takes` returns true.
    pub fn restrict_to_streams(&self, takes: impl Fn(StreamId) -> bool) -> Clock {
        let taken = self.entries.iter().filter(|((_, stream, _), _)| takes(*stream));
        Clock { entries: taken.map(|(place, seq)| (*place, *seq)).collect() }
    }

    /// Returns whether this clock covers more than the other, less or the same; None if each covers events that the
    /// other does not.
    pub fn compare(&self, other: &Clock) -> Option<Ordering> {
        let (mut less, mut greater) = (false, false);
        for pair in self.pairs(other) {
            less |= pair.a < pair.b;
            greater |= pair.a > pair.b;
            if less && greater {
                return None;
            }
        }
        Some(greater.cmp(&less))
    }

    /// Returns whether each clock covers events that the other does not.
    pub fn concurrent(&self, other: &Clock) -> bool {
        self.compare(other).is_none()
    }

    /// Returns a 16-byte hash of the encoding. Equal clocks have equal digests.
    pub fn digest(&self) -> [u8; 16] {
        half(&hash(&[&domain::CLOCK, &self.encode()]))
    }

    fn merge_with(&self, other: &Clock, merge: impl Fn(Seq, Seq) -> Seq) -> Clock {
        let merged = self.pairs(other).map(|pair| (pair.place, merge(pair.a, pair.b)));
        // `collect` of sorted entries builds the tree in linear time.
        Clock { entries: merged.filter(|(_, seq)| *seq > 0).collect() }
    }

    /// Returns the lanes of either clock, in order.
    fn pairs<'a>(&'a self, other: &'a Clock) -> impl Iterator<Item = Pair> + 'a {
        Pairs { a: self.entries.iter().peekable(), b: other.entries.iter().peekable() }
    }
}

struct Pairs<A: Iterator, B: Iterator> {
    a: Peekable<A>,
    b: Peekable<B>,
}

impl<'a, A, B> Iterator for Pairs<A, B>
where
    A: Iterator<Item = (&'a LaneId, &'a Seq)>,
    B: Iterator<Item = (&'a LaneId, &'a Seq)>,
{
    type Item = Pair;

    fn next(&mut self) -> Option<Pair> {
        let order = match (self.a.peek(), self.b.peek()) {
            (None, None) => return None,
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (Some((a, _)), Some((b, _))) => a.cmp(b),
        };
        let a = if order.is_le() { self.a.next() } else { None };
        let b = if order.is_ge() { self.b.next() } else { None };
        let (place, _) = a.or(b)?;
        let seq = |entry: Option<(&LaneId, &Seq)>| entry.map_or(0, |(_, seq)| *seq);
        Some(Pair { place: *place, a: seq(a), b: seq(b) })
    }
}

impl PartialOrd for Clock {
    /// The partial order of [`Clock::compare`].
    fn partial_cmp(&self, other: &Clock) -> Option<Ordering> {
        self.compare(other)
    }
}

impl FromIterator<Dot> for Clock {
    /// Returns the least clock that covers these dots. The SQL aggregate `clock_of` is made of it.
    fn from_iter<I: IntoIterator<Item = Dot>>(dots: I) -> Clock {
        let mut clock = Clock::new();
        clock.extend(dots);
        clock
    }
}

impl Extend<Dot> for Clock {
    fn extend<I: IntoIterator<Item = Dot>>(&mut self, dots: I) {
        dots.into_iter().for_each(|dot| self.advance(&dot));
    }
}

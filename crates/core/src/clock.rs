//! The vector clock: the last event that is held, or was seen, of each (site, stream, lane).
//!
//! Invariants: a clock covers a prefix of each lane and has no entry of zero. Clocks form a lattice
//! (`tests/clock_laws.rs`).
//!
//! `clock/trie.rs` has the representation, `clock/encoding.rs` the binary format, `clock/text.rs` the text format.

mod encoded;
mod encoding;
mod text;
mod trie;

use std::cmp::Ordering;
use std::hash::{Hash, Hasher};

use crate::chain::{domain, half, hash};
use crate::id::{Dot, Lane, SEQ_MAX, Seq, SiteId, StreamId};
use trie::{Key, Lanes, Merge, Trie};

pub use encoded::EncodedClock;
pub use encoding::ClockDecodeError;
pub use text::{ClockProblem, ClockTextError};

type LaneId = (SiteId, StreamId, Lane);

/// Number of dots that are sorted and added at once.
const EXTENDED_AT_ONCE: usize = 4_096;

/// A vector clock. A copy shares its entries with the original, and so does the result of an operation. Operations on
/// two clocks take time for the entries that they do not share; `get`, `covers` and `advance` are logarithmic.
#[derive(Clone, Default)]
pub struct Clock {
    root: Trie,
}

impl Clock {
    /// Returns the clock that covers nothing.
    pub const fn new() -> Clock {
        Clock { root: None }
    }

    /// Builds a clock of entries in strictly ascending order, whose seqs are in range.
    fn of_sorted(entries: &[(LaneId, Seq)]) -> Clock {
        let key = |((site, stream, _), _): &(LaneId, Seq)| (*site, *stream);
        let leaf = |lanes: &[(LaneId, Seq)]| {
            Some((key(lanes.first()?), lanes.iter().map(|((.., lane), seq)| (*lane, *seq)).collect()))
        };
        let mut leaves: Vec<(Key, Lanes)> = entries.chunk_by(|a, b| key(a) == key(b)).filter_map(leaf).collect();
        Clock { root: trie::build(&mut leaves) }
    }

    /// Returns whether the clock covers nothing.
    pub fn is_empty(&self) -> bool {
        self.root.is_none()
    }

    /// Returns the number of lanes in which the clock covers an event.
    pub fn len(&self) -> usize {
        self.root.as_ref().map_or(0, |root| root.len)
    }

    /// Returns the last seq that the clock covers in a lane, or 0 if it covers none.
    pub fn get(&self, site: SiteId, stream: StreamId, lane: Lane) -> Seq {
        let lanes = self.lanes(site, stream);
        let at = lanes.binary_search_by_key(&lane, |(lane, _)| *lane);
        at.ok().and_then(|at| lanes.get(at)).map_or(0, |(_, seq)| *seq)
    }

    /// Returns the lanes of a site in a stream with their last seqs, in order.
    pub fn lanes(&self, site: SiteId, stream: StreamId) -> &[(Lane, Seq)] {
        trie::lanes(&self.root, &(site, stream))
    }

    /// Returns whether the clock covers a dot.
    pub fn covers(&self, dot: &Dot) -> bool {
        dot.seq <= self.get(dot.site, dot.stream, dot.lane)
    }

    /// Extends the clock to a dot and all before it in its lane. Never lowers an entry.
    pub fn advance(&mut self, dot: &Dot) {
        self.raise(dot);
    }

    /// Like [`Clock::advance`]. Returns the seq that the lane had.
    fn raise(&mut self, dot: &Dot) -> Seq {
        // The fields of `Dot` are public. A seq out of range must not make a clock that cannot be decoded again.
        let (before, seq) = (self.get(dot.site, dot.stream, dot.lane), dot.seq.min(SEQ_MAX));
        if seq > before {
            trie::insert(&mut self.root, (dot.site, dot.stream), dot.lane, seq);
        }
        before
    }

    /// Makes a dot the last one that the clock covers in its lane. A seq of 0 removes the lane.
    pub fn set(&mut self, dot: &Dot) {
        let (key, before) = ((dot.site, dot.stream), self.raise(dot));
        match dot.seq {
            seq if seq >= before => {}
            0 => self.root = self.root.as_ref().and_then(|root| trie::remove(root, &key, dot.lane)),
            seq => trie::insert(&mut self.root, key, dot.lane, seq),
        }
    }

    /// Returns the last dot that the clock covers in each lane, in order.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = Dot> + '_ {
        let dots = trie::leaves(&self.root)
            .flat_map(|((site, stream), lanes)| lanes.iter().map(move |&(lane, seq)| Dot { site, stream, lane, seq }));
        Counted { items: dots, left: self.len() }
    }

    /// Returns each site with each stream in which the clock covers events of it, in order.
    pub fn origins(&self) -> impl Iterator<Item = (SiteId, StreamId)> + '_ {
        trie::leaves(&self.root).map(|(key, _)| key)
    }

    /// Returns the clock that covers what either clock covers: the least upper bound.
    pub fn join(&self, other: &Clock) -> Clock {
        self.merge(other, Merge::Join)
    }

    /// Returns the clock that covers what both clocks cover: the greatest lower bound.
    pub fn meet(&self, other: &Clock) -> Clock {
        self.merge(other, Merge::Meet)
    }

    /// Returns the entries of this clock that the other does not cover. Joined with the other, they give the join of
    /// both.
    pub fn difference(&self, other: &Clock) -> Clock {
        self.merge(other, Merge::Difference)
    }

    /// Returns the entries of one site.
    pub fn of_site(&self, site: SiteId) -> Clock {
        Clock { root: self.root.as_ref().and_then(|root| trie::of_site(root, site)) }
    }

    /// Returns the entries of those [origins](Clock::origins) for which `takes` returns true.
    pub fn restrict(&self, mut takes: impl FnMut(SiteId, StreamId) -> bool) -> Clock {
        Clock { root: self.root.as_ref().and_then(|root| trie::filter(root, &mut |key| takes(key.0, key.1))) }
    }

    /// Returns the entries of those streams for which `takes` returns true.
    pub fn restrict_to_streams(&self, takes: impl Fn(StreamId) -> bool) -> Clock {
        self.restrict(|_, stream| takes(stream))
    }

    /// Returns whether this clock covers more than the other, less or the same; None if each covers events that the
    /// other does not.
    pub fn compare(&self, other: &Clock) -> Option<Ordering> {
        let (greater, less) = (self.is_ahead_of(other), other.is_ahead_of(self));
        (!greater || !less).then(|| greater.cmp(&less))
    }

    /// Returns whether each clock covers events that the other does not.
    pub fn concurrent(&self, other: &Clock) -> bool {
        self.compare(other).is_none()
    }

    /// Returns a 16-byte hash of the encoding. Equal clocks have equal digests.
    pub fn digest(&self) -> [u8; 16] {
        half(&hash(&[&domain::CLOCK, &self.encode()]))
    }

    /// Returns the root of a hash tree over the entries. Equal clocks have equal roots. Unlike [`Clock::digest`], it
    /// hashes only entries that have changed since the last call.
    pub fn tree_digest(&self) -> [u8; 16] {
        self.root.as_deref().map_or([0; 16], trie::digest)
    }

    fn is_ahead_of(&self, other: &Clock) -> bool {
        trie::is_ahead(self.root.as_ref(), other.root.as_ref())
    }

    fn merge(&self, other: &Clock, how: Merge) -> Clock {
        Clock { root: trie::merge(self.root.as_ref(), other.root.as_ref(), how) }
    }
}

/// An iterator whose length is known.
struct Counted<I> {
    items: I,
    left: usize,
}

impl<I: Iterator> Iterator for Counted<I> {
    type Item = I::Item;

    fn next(&mut self) -> Option<I::Item> {
        self.left = self.left.checked_sub(1)?;
        self.items.next()
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

impl<I: Iterator> ExactSizeIterator for Counted<I> {}

impl PartialEq for Clock {
    fn eq(&self, other: &Clock) -> bool {
        self.len() == other.len() && self.compare(other) == Some(Ordering::Equal)
    }
}

impl Eq for Clock {}

impl Hash for Clock {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.len().hash(state);
        trie::leaves(&self.root).for_each(|leaf| leaf.hash(state));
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
        let entry = |dot: Dot| ((dot.site, dot.stream, dot.lane), dot.seq.min(SEQ_MAX));
        let mut dots = dots.into_iter().filter(|dot| dot.seq > 0).map(entry).peekable();
        // One by one, dots in descending order would shift a long list of lanes each.
        while dots.peek().is_some() {
            let mut entries: Vec<_> = dots.by_ref().take(EXTENDED_AT_ONCE).collect();
            entries.sort_unstable();
            entries.dedup_by(|later, kept| (later.0 == kept.0).then(|| kept.1 = later.1).is_some());
            *self = self.join(&Clock::of_sorted(&entries));
        }
    }
}

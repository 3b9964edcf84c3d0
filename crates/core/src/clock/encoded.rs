//! A clock that keeps its encoding, for a reader that needs the bytes after each of many small steps.

use super::Clock;
use crate::bytes::put_varint;
use crate::id::{Dot, Lane, SEQ_MAX, Seq, SiteId, StreamId};

/// A clock with its encoding. Advancing usually changes one integer of the bytes in place.
#[derive(Debug, Clone)]
pub struct EncodedClock {
    /// Lacks the steps of the entries in `moved`.
    clock: Clock,
    /// Empty while the clock has to be encoded again.
    bytes: Vec<u8>,
    /// The entries in `bytes`, ordered by [`key`].
    entries: Vec<Entry>,
    moved: Vec<usize>,
}

#[derive(Debug, Clone)]
struct Entry {
    last: Dot,
    /// Offset of the seq in the bytes.
    offset: usize,
    has_moved: bool,
}

/// The lane comes first, since it is the quickest to compare.
fn key(dot: &Dot) -> (Lane, &StreamId, &SiteId) {
    (dot.lane, &dot.stream, &dot.site)
}

impl EncodedClock {
    /// Wraps a clock. It is encoded when its bytes are first needed.
    pub fn new(clock: Clock) -> EncodedClock {
        EncodedClock { clock, bytes: Vec::new(), entries: Vec::new(), moved: Vec::new() }
    }

    /// Returns the clock.
    pub fn clock(&mut self) -> &Clock {
        while let Some(entry) = self.moved.pop().and_then(|at| self.entries.get_mut(at)) {
            self.clock.advance(&entry.last);
            entry.has_moved = false;
        }
        &self.clock
    }

    /// Returns the clock without its encoding.
    pub fn into_clock(mut self) -> Clock {
        self.clock().clone()
    }

    /// Like [`Clock::advance`].
    pub fn advance(&mut self, dot: &Dot) {
        let seq = dot.seq.min(SEQ_MAX);
        let at = self.entries.binary_search_by(|entry| key(&entry.last).cmp(&key(dot))).unwrap_or(usize::MAX);
        match self.entries.get_mut(at) {
            Some(entry) if seq <= entry.last.seq => {}
            Some(entry) if varint_bytes(entry.last.seq) == varint_bytes(seq) => {
                // Encode the seq behind the clock, and move it over the old one.
                let end = self.bytes.len();
                put_varint(&mut self.bytes, seq);
                self.bytes.copy_within(end.., entry.offset);
                self.bytes.truncate(end);
                entry.last.seq = seq;
                if !std::mem::replace(&mut entry.has_moved, true) {
                    self.moved.push(at);
                }
            }
            _ => {
                self.clock();
                self.clock.advance(dot);
                self.entries.clear();
                self.bytes.clear();
            }
        }
    }

    /// Returns the bytes of [`Clock::encode`].
    pub fn bytes(&mut self) -> &[u8] {
        if self.bytes.is_empty() {
            let mut offsets = Vec::with_capacity(self.clock.len());
            self.bytes = self.clock.encode_noting(|offset| offsets.push(offset));
            let entry = |(last, offset)| Entry { last, offset, has_moved: false };
            self.entries.extend(self.clock.iter().zip(offsets).map(entry));
            self.entries.sort_by(|a, b| key(&a.last).cmp(&key(&b.last)));
        }
        &self.bytes
    }
}

fn varint_bytes(seq: Seq) -> u32 {
    (Seq::BITS - seq.leading_zeros()).div_ceil(7)
}

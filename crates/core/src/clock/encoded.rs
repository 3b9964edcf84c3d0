//! A clock that keeps its encoding, for a reader that needs the bytes after each of many small steps.

use std::collections::BTreeMap;

use super::{Clock, LaneId};
use crate::bytes::put_varint;
use crate::id::{Dot, SEQ_MAX, Seq};

/// A clock with its encoding. Advancing usually changes one integer of the bytes in place.
#[derive(Debug, Clone)]
pub struct EncodedClock {
    clock: Clock,
    /// Empty while the clock has to be encoded again.
    bytes: Vec<u8>,
    /// Offset of each lane's seq in `bytes`.
    offsets: BTreeMap<LaneId, usize>,
}

impl EncodedClock {
    /// Wraps a clock. It is encoded when its bytes are first needed.
    pub fn new(clock: Clock) -> EncodedClock {
        EncodedClock { clock, bytes: Vec::new(), offsets: BTreeMap::new() }
    }

    /// Returns the clock.
    pub fn clock(&self) -> &Clock {
        &self.clock
    }

    /// Returns the clock without its encoding.
    pub fn into_clock(self) -> Clock {
        self.clock
    }

    /// Like [`Clock::advance`].
    pub fn advance(&mut self, dot: &Dot) {
        let (lane, seq) = ((dot.site, dot.stream, dot.lane), dot.seq.min(SEQ_MAX));
        let before = self.clock.raise(dot);
        if seq <= before {
            return;
        }
        match self.offsets.get(&lane) {
            Some(&offset) if !self.bytes.is_empty() && varint_bytes(before) == varint_bytes(seq) => {
                // Encode the seq behind the clock, and move it over the old one.
                let end = self.bytes.len();
                put_varint(&mut self.bytes, seq);
                self.bytes.copy_within(end.., offset);
                self.bytes.truncate(end);
            }
            _ => self.bytes.clear(),
        }
    }

    /// Returns the bytes of [`Clock::encode`].
    pub fn bytes(&mut self) -> &[u8] {
        if self.bytes.is_empty() {
            let mut offsets = Vec::with_capacity(self.clock.len());
            self.bytes = self.clock.encode_noting(|offset| offsets.push(offset));
            self.offsets = self.clock.iter().map(|dot| (dot.site, dot.stream, dot.lane)).zip(offsets).collect();
        }
        &self.bytes
    }
}

fn varint_bytes(seq: Seq) -> u32 {
    (Seq::BITS - seq.leading_zeros()).div_ceil(7)
}

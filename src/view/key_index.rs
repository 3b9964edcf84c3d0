//! An index in memory from the keys of a view to its events, for a view whose keys no index of the stream finds.
//!
//! The index holds hashes of keys, and only one part of the hashes at a time, so that its size is bounded.
//!
//! Unsafe: scans of the stream.

use crate::error::Result;
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use crate::state::stream::Stream;
use crate::view::batch::read;
use crate::view::build::clock_of;
use crate::view::table::ViewTable;
use gundb_core::{Clock, Dot, Lane, SiteId};
use pgrx::pg_sys;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hasher};
use std::ops::ControlFlow;

/// Events in one part, which takes about 50 bytes for each.
const EVENTS_MAX: u64 = 1_000_000;
/// Events that are read in one step.
const READ_AT_ONCE: usize = 2_000;
/// More in builds with debug assertions, so that tests meet several parts.
const PARTS_MIN: u64 = if cfg!(debug_assertions) { 2 } else { 1 };

#[derive(Default)]
pub struct KeyIndex {
    /// The present part, and the number of parts; 0 before the first step.
    part: u64,
    parts: u64,
    /// The events that were read.
    read: Clock,
    lanes: Vec<(SiteId, Lane)>,
    lane_numbers: BTreeMap<(SiteId, Lane), usize>,
    /// Hash of the key, number of the lane, and seq.
    entries: BTreeSet<(u64, usize, u64)>,
}

pub fn hash(key: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(key);
    hasher.finish()
}

impl KeyIndex {
    /// Reads further events. Returns true if the index now has all that the active snapshot shows: of the keys with
    /// these hashes, or else of the present part.
    ///
    /// # Safety
    /// `relation` is the stream's open table.
    pub unsafe fn catch_up(
        &mut self,
        relation: pg_sys::Relation,
        stream: &Stream,
        view: &ViewTable,
        only: Option<&BTreeSet<u64>>,
    ) -> Result<bool> {
        let (clock, mut count) = (clock_of(stream, Visibility::Snapshot)?, 0);
        if self.parts == 0 {
            self.parts = clock.iter().map(|head| head.seq).sum::<u64>().div_ceil(EVENTS_MAX).max(PARTS_MIN);
        }
        for Dot { site, lane, .. } in clock.difference(&self.read).iter() {
            let number = *self.lane_numbers.entry((site, lane)).or_insert_with(|| {
                self.lanes.push((site, lane));
                self.lanes.len() - 1
            });
            let after = self.read.get(site, stream.id, lane);
            let found = |event: &Stored| {
                for hash in read(view, event).keys().map(|(key, _)| hash(key)) {
                    if only.map_or(self.is_in_part(hash), |only| only.contains(&hash)) {
                        self.entries.insert((hash, number, event.mark.seq));
                    }
                }
                self.read.advance(&event.mark.dot(stream.id));
                count += 1;
                Ok(if count < READ_AT_ONCE { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
            };
            let which = EventScan::Lane { index: stream.primary_key, site, lane, after };
            // SAFETY: the caller's promise.
            unsafe { scan::walk(relation, which, Visibility::Snapshot, found)? };
            if count == READ_AT_ONCE {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub fn is_in_part(&self, hash: u64) -> bool {
        hash % self.parts == self.part
    }

    /// Goes on with the next part. Returns false if there is none.
    pub fn next_part(&mut self) -> bool {
        *self = KeyIndex { part: self.part + 1, parts: self.parts, ..KeyIndex::default() };
        self.part < self.parts
    }

    /// Returns the least hash that is not less than `from`.
    pub fn hash_from(&self, from: u64) -> Option<u64> {
        self.entries.range((from, 0, 0)..).next().map(|(hash, ..)| *hash)
    }

    /// Passes the events of the keys with a hash to `found`. An event may have lost its key since it was indexed.
    ///
    /// # Safety
    /// `relation` is the stream's open table.
    pub unsafe fn each_event(
        &self,
        relation: pg_sys::Relation,
        stream: &Stream,
        hash: u64,
        mut found: impl FnMut(&Stored),
    ) -> Result<()> {
        for &(_, number, seq) in self.entries.range((hash, 0, 0)..=(hash, usize::MAX, u64::MAX)) {
            let (site, lane) = self.lanes[number];
            let which = EventScan::Lane { index: stream.primary_key, site, lane, after: seq - 1 };
            let first = |event: &Stored| {
                if event.mark.seq == seq {
                    found(event);
                }
                Ok(ControlFlow::Break(()))
            };
            // SAFETY: the caller's promise.
            unsafe { scan::walk(relation, which, Visibility::Snapshot, first)? };
        }
        Ok(())
    }
}

//! The position of a walk, which lasts from one transaction to the next. A walk first goes through the keys that have
//! events, then through the table's blocks, for rows that have none.
//!
//! Unsafe: open relations.

use crate::error::Result;
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use gundb_core::Hlc;
use gundb_core::forget::NO_SALT;
use gundb_core::self_check::EventMark;
use pgrx::pg_sys::{self, Oid};
use std::ops::{ControlFlow, Range};

/// Events after which a step takes no further key, and blocks in one step. The worker serves no peer meanwhile.
pub const EVENTS_AT_ONCE: usize = 1_000;
const BLOCKS_AT_ONCE: u32 = 16;

/// A position in the index over a stream's keys.
#[derive(Default, Clone)]
pub struct KeyCursor {
    after: Option<String>,
    /// The stamp before which events are not read.
    from: Option<Hlc>,
    pub is_done: bool,
}

impl KeyCursor {
    /// Returns the position after a key, or else the start.
    pub fn after(after: Option<String>, from: Hlc) -> KeyCursor {
        KeyCursor { after, from: Some(from), is_done: false }
    }

    /// Returns the next keys, each with its events that the active snapshot shows.
    ///
    /// # Safety
    /// `relation` is a stream's open table, and `index` its index over (key, hlc).
    pub unsafe fn next<T>(
        &mut self,
        relation: pg_sys::Relation,
        index: Oid,
        read: impl Fn(&Stored) -> T,
    ) -> Result<Vec<(String, Vec<T>)>> {
        let (mut keys, mut count) = (Vec::<(String, Vec<T>)>::new(), 0);
        let found = |event: &Stored| {
            match (event.key, keys.last_mut()) {
                (Some(key), Some((last, events))) if key == last => events.push(read(event)),
                (Some(key), _) if count < EVENTS_AT_ONCE => keys.push((key.to_owned(), vec![read(event)])),
                // Events without a key come last.
                _ => return Ok(ControlFlow::Break(())),
            }
            count += 1;
            Ok(ControlFlow::Continue(()))
        };
        let which = EventScan::KeysAfter { index, key: self.after.as_deref(), from: self.from.unwrap_or(Hlc::MIN) };
        // SAFETY: the caller's promise.
        unsafe { scan::walk(relation, which, Visibility::Snapshot, found)? };
        *self = KeyCursor {
            after: keys.last().map(|(key, _)| key.clone()),
            from: self.from,
            is_done: count < EVENTS_AT_ONCE,
        };
        Ok(keys)
    }
}

/// A position in a table's blocks.
#[derive(Default)]
pub struct BlockCursor {
    /// The table's file. A rewrite gives it another, and moves its rows.
    file: Oid,
    left: Range<u32>,
}

impl BlockCursor {
    /// Returns the next of the blocks that the table had at the first call.
    ///
    /// # Safety
    /// `relation` is the open table.
    pub unsafe fn next(&mut self, relation: pg_sys::Relation) -> Range<u32> {
        // SAFETY: the caller's promise.
        unsafe {
            let file = (*(*relation).rd_rel).relfilenode;
            if file != self.file {
                let blocks = pg_sys::RelationGetNumberOfBlocksInFork(relation, pg_sys::ForkNumber::MAIN_FORKNUM);
                *self = BlockCursor { file, left: 0..blocks };
            }
        }
        let next = self.left.start..self.left.end.min(self.left.start.saturating_add(BLOCKS_AT_ONCE));
        self.left.start = next.end;
        next
    }

    pub fn has_more(&self) -> bool {
        !self.left.is_empty()
    }
}

/// Returns an event as digests know it.
pub fn event_mark(event: &Stored) -> EventMark {
    EventMark { chain: event.chain, is_shortened: event.salt == NO_SALT }
}

//! The first pass of a walk, which recomputes the chains of a stream. Without it, a lost or changed event would look
//! like a changed row, and mending would make the row differ from the other sites' for good.
//!
//! Must hold: an event is compared only with a predecessor that the same snapshot shows, since `restamp` may remove
//! the end of a lane between two steps.
//!
//! Unsafe: open relations.

use crate::catalog;
use crate::error::Result;
use crate::log::stamp::canonical;
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use crate::view::check_cursor::EVENTS_AT_ONCE;
use crate::view::online_build::with_stream;
use gundb_core::chain::{Header, content_hash};
use gundb_core::{Chain, Clock, Dot};
use pgrx::pg_sys::Oid;
use std::ops::ControlFlow;

/// The position of the pass, and its result.
pub struct ChainCursor {
    /// The last verified dot of each lane that is not done.
    lanes: Vec<Dot>,
    /// True once an event was found missing or changed.
    pub is_damaged: bool,
}

impl ChainCursor {
    pub fn new(clock: &Clock) -> ChainCursor {
        ChainCursor { lanes: clock.iter().map(|head| Dot { seq: 0, ..head }).collect(), is_damaged: false }
    }

    pub fn is_done(&self) -> bool {
        self.lanes.is_empty()
    }

    /// Verifies the next events of a stream's table, through the active snapshot.
    pub fn step(&mut self, table: Oid) -> Result<()> {
        let mut budget = EVENTS_AT_ONCE;
        while budget > 0
            && !self.is_damaged
            && let Some(mut last) = self.lanes.pop()
        {
            let Dot { site, stream, lane, seq: start } = last;
            let mut chain = (start == 0).then(|| Chain::genesis(site, stream, lane));
            let verify = |event: &Stored| {
                if event.mark.seq > start {
                    let previous = match chain.filter(|_| event.mark.seq == last.seq + 1) {
                        None => catalog::chain_before(last.seq, &event.mark.dot(stream))?,
                        held => held,
                    };
                    (last.seq, budget) = (event.mark.seq, budget - 1);
                    self.is_damaged = previous.map(|chain| next_chain(&chain, event)).transpose()? != Some(event.chain);
                }
                chain = Some(event.chain);
                Ok(if budget == 0 || self.is_damaged { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
            };
            with_stream(table, |relation, stream| {
                let which = EventScan::Lane { index: stream.primary_key, site, lane, after: start.saturating_sub(1) };
                // SAFETY: the relation is open, and the index is its primary key.
                unsafe { scan::walk(relation, which, Visibility::Snapshot, verify) }
            })?;
            self.lanes.extend((budget == 0).then_some(last));
        }
        Ok(())
    }
}

/// Returns the chain that an event must have, given that of its predecessor.
fn next_chain(previous: &Chain, event: &Stored) -> Result<Chain> {
    let Stored { mark, xact, id, kind, .. } = *event;
    let (data, meta) = (canonical(event.data, usize::MAX)?, canonical(event.meta, usize::MAX)?);
    let header = Header { xact, hlc: mark.hlc, id, kind, epoch: mark.epoch };
    Ok(previous.next(&header, &content_hash(&event.salt, event.key, &data, &meta)))
}

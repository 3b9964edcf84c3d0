//! Takes a lane of a stream: a lock ([`crate::pg::advisory`]) that is held to the end of the transaction.
//!
//! The head is taken from shared memory ([`lane_heads`]) or read from the index as of now, *after* the lock is taken.

use crate::error::{Error, Result, state};
use crate::pg::advisory;
use crate::pg::scan::{Scan, Visibility};
use crate::state::shared::DatabaseSlot;
use crate::state::stream::{self, Stream};
use crate::state::transaction::{self, HeldLane};
use crate::state::{lane_heads, last_writers};
use gundb_core::{Chain, Hlc, Lane, Run, SiteId};
use pgrx::pg_sys;
use std::cell::RefCell;
use std::collections::BTreeMap;

/// Lanes are numbered with 16 bits within a run.
const LANES_MAX: u32 = 1 << 16;

thread_local! {
    /// The lane number that this backend used last in each stream: it is likely to be free.
    static PREFERRED: RefCell<BTreeMap<u32, u32>> = const { RefCell::new(BTreeMap::new()) };
}

/// Returns the lane of `stream` that this transaction holds. Takes one at the first append.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn hold(
    relation: pg_sys::Relation,
    stream: &Stream,
    database: &DatabaseSlot,
    site: &SiteId,
    run: Run,
) -> Result<HeldLane> {
    if let Some(held) = transaction::with(|t| t.held(stream.table)) {
        return Ok(held);
    }
    let lane = take(stream, database, run)?;
    last_writers::note(stream.table)?;
    let generation = unsafe { stream::is_guarded(relation)? }.then(lane_heads::generation);
    let read = || -> Result<HeldLane> {
        Ok(match unsafe { Scan::begin(relation, stream.primary_key, Visibility::Latest)?.head(site, lane) } {
            Some(head) => HeldLane { lane, seq: head.seq, hlc: head.hlc, chain: head.chain, generation },
            None => HeldLane { lane, seq: 0, hlc: Hlc::MIN, chain: Chain::genesis(*site, stream.id, lane), generation },
        })
    };
    let cached = lane_heads::take(stream.table, lane).filter(|cached| cached.generation == generation);
    debug_assert!(cached.is_none() || cached == Some(read()?), "stale head of a lane");
    let held = cached.map_or_else(read, Ok)?;
    transaction::with(|t| t.hold(stream.table, held));
    Ok(held)
}

fn take(stream: &Stream, database: &DatabaseSlot, run: Run) -> Result<Lane> {
    let floor = database.lane_floor();
    let preferred = PREFERRED.with_borrow(|p| p.get(&stream.table.to_u32()).copied()).filter(|&number| number >= floor);
    for number in preferred.into_iter().chain((floor..LANES_MAX).filter(|&number| Some(number) != preferred)) {
        if advisory::try_lock_lane(stream.table, number) {
            database.took_lane(number);
            PREFERRED.with_borrow_mut(|p| p.insert(stream.table.to_u32(), number));
            return Ok(Lane::new(run, number as u16));
        }
    }
    Err(Error::new(
        state::CONFIGURATION_LIMIT,
        format!("too many concurrent writers in stream \"{}\" since the server's start", stream.name),
    )
    .detail("All 65,536 writer slots are in use. Streams that were dropped since the server's start use them up, too.")
    .hint("Restart the server, which frees them.")
    .into())
}

//! Shared memory: the newest transaction that has changed each stream. It tells whether heads that were read earlier
//! are still right.
//!
//! Must hold: a transaction calls [`note`] before it inserts or deletes events, unless gundb's triggers on the table
//! are disabled.
//!
//! If the newest writer is older than all transactions that a snapshot counts as running, then that snapshot shows
//! the work of all writers so far. Any further writer is newer. So two such snapshots with the same newest writer show
//! the same events. Streams share slots, which only makes them look changed more often.
//!
//! Unsafe: transaction ids and snapshots.

use crate::error::Result;
use crate::pg::shared_array::SharedArray;
use crate::pg::snapshot;
use crate::state::writers::stream_number;
use pgrx::pg_sys::{self, Oid};
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;

const SLOTS: usize = 16_384;

/// Transaction ids of 64 bits, which do not wrap around.
static NEWEST: SharedArray<AtomicU64> = SharedArray::new(c"gundb last writers");

/// Returns the size of the shared memory that is needed.
pub fn bytes() -> usize {
    SLOTS * size_of::<AtomicU64>()
}

/// Finds the slots in shared memory, or creates them.
///
/// # Safety
/// Only in the hook that initializes shared memory.
pub unsafe fn attach() {
    // SAFETY: the caller's promise.
    unsafe { NEWEST.attach(SLOTS, AtomicU64::default) }
}

/// Notes that this transaction is about to insert or delete events of a stream.
pub fn note(table: Oid) -> Result<()> {
    let transaction = snapshot::own_transaction()?;
    if let Some(newest) = NEWEST.by_hash(stream_number(table), 0) {
        newest.fetch_max(transaction, SeqCst);
    }
    Ok(())
}

/// A state of a stream. Snapshots that get the same version show the same events.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Version(u64);

/// The oldest transaction that a snapshot counts as running.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub struct Horizon(u64);

impl Horizon {
    /// Returns the horizon that snapshots reach once all transactions that have written so far have ended.
    pub fn after_all() -> Horizon {
        // SAFETY: reads a counter.
        Horizon(unsafe { pg_sys::ReadNextFullTransactionId() }.value)
    }

    /// Returns the horizon of the active snapshot. There is none on a standby, whose writers are elsewhere.
    pub fn of_snapshot() -> Option<Horizon> {
        // SAFETY: there is an active snapshot. Its xmin is at most 2^31 transactions before the next one.
        unsafe {
            let snapshot = &*pg_sys::GetActiveSnapshot();
            if snapshot.takenDuringRecovery {
                return None;
            }
            let Horizon(next) = Horizon::after_all();
            next.checked_sub((next as u32).wrapping_sub(snapshot.xmin.into_inner()).into()).map(Horizon)
        }
    }

    /// Returns the version of a stream in the snapshot, or None if a writer's work may be missing from the snapshot.
    pub fn version(self, table: Oid) -> Option<Version> {
        let newest = NEWEST.by_hash(stream_number(table), 0)?.load(SeqCst);
        (newest < self.0).then_some(Version(newest))
    }
}

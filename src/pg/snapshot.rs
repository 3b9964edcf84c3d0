//! The transactions that a snapshot shows, by ids of 64 bits, which do not wrap around.
//!
//! Unsafe: transaction ids and snapshots.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use pgrx::pg_sys;

/// Returns the id of this transaction. It gets the id now that its first write would give it.
pub fn own_transaction() -> Result<u64> {
    // Unguarded binding, so that `try_pg` receives the complete error.
    unsafe extern "C-unwind" {
        fn GetTopFullTransactionId() -> pg_sys::FullTransactionId;
    }
    // SAFETY: in a transaction.
    Ok(try_pg(|| unsafe { GetTopFullTransactionId() })?.value)
}

/// The transactions that had ended when a snapshot was taken.
#[derive(Default)]
pub struct Ended {
    /// The first id from which on none had ended.
    pub before: u64,
    /// The earlier ones that were running. This backend's own is not among them.
    pub except: Vec<u64>,
    /// This backend's transaction, if it has an id.
    pub own: Option<u64>,
}

impl Ended {
    /// Reads the active snapshot, which must not be one of a standby.
    pub fn in_active_snapshot() -> Ended {
        // SAFETY: there is an active snapshot. Its ids are at most 2^31 transactions before the next one.
        unsafe {
            let (snapshot, next) = (&*pg_sys::GetActiveSnapshot(), pg_sys::ReadNextFullTransactionId().value);
            let whole =
                |id: pg_sys::TransactionId| next.saturating_sub((next as u32).wrapping_sub(id.into_inner()).into());
            Ended {
                before: whole(snapshot.xmax),
                except: (0..snapshot.xcnt as usize).map(|at| whole(*snapshot.xip.add(at))).collect(),
                own: Some(pg_sys::GetTopFullTransactionIdIfAny().value).filter(|id| *id as u32 != 0),
            }
        }
    }

    pub fn has(&self, transaction: u64) -> bool {
        transaction < self.before && !self.except.contains(&transaction) && Some(transaction) != self.own
    }

    /// Returns whether all transactions had ended that had in another snapshot.
    pub fn includes(&self, other: &Ended) -> bool {
        self.before >= other.before && self.except.iter().all(|running| !other.has(*running))
    }
}

//! Flags that say whether deferred work may exist, so that appends can usually skip the lookup.
//!
//! Must hold: a flag is set while deferred work exists, and while a transaction that defers some is open. After a
//! server start it is set until somebody has checked.

use crate::error::Result;
use crate::pg::spinlock::SpinLock;

/// Kinds of deferred work.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeferredWork {
    /// View updates for keys that were locked when events arrived.
    ViewUpdates,
    /// Waiting transactions of other sites.
    StagedTransactions,
    /// Work that follows from definitions: streams that may lack a table here, and views that may lack upcasts.
    MissingTables,
    /// Delayed rows of tracked tables.
    TableRows,
    /// Orders to forget that the worker has not looked at.
    Orders,
}

impl DeferredWork {
    pub const ALL: [DeferredWork; 5] =
        [Self::ViewUpdates, Self::StagedTransactions, Self::MissingTables, Self::TableRows, Self::Orders];
}

/// The flag for one kind of deferred work, in shared memory.
pub struct DeferredFlag(SpinLock<Known>);

#[derive(Clone, Copy)]
struct Known {
    may_exist: bool,
    /// Number of open transactions that have deferred work.
    open: u32,
    /// Total number of transactions that have deferred work.
    left: u64,
}

const NOTHING: Known = Known { may_exist: true, open: 0, left: 0 };

impl DeferredFlag {
    /// Creates a flag that is set until the first check.
    pub fn unknown() -> DeferredFlag {
        DeferredFlag(SpinLock::new(NOTHING))
    }

    pub fn reset(&self) {
        *self.0.lock() = NOTHING;
    }

    /// Returns whether deferred work may exist.
    pub fn may_exist(&self) -> bool {
        self.0.lock().may_exist
    }

    /// Returns a number that changes whenever work is added; None while a transaction adds some.
    pub fn additions(&self) -> Option<u64> {
        let known = *self.0.lock();
        (known.open == 0).then_some(known.left)
    }

    /// Records that a transaction is about to defer work for the first time.
    pub fn begin(&self) {
        let mut known = self.0.lock();
        *known = Known { may_exist: true, open: known.open + 1, left: known.left + 1 };
    }

    /// Records that such a transaction has ended. Never raises an error.
    pub fn end(&self) {
        let mut known = self.0.lock();
        known.open = known.open.saturating_sub(1);
    }

    /// Checks with `find` whether deferred work exists. Clears the flag if there is none and no transaction is about to
    /// defer some.
    pub fn check(&self, find: impl FnOnce() -> Result<bool>) -> Result<bool> {
        let before = *self.0.lock();
        if !before.may_exist {
            return Ok(false);
        }
        let found = find()?;
        if !found && before.open == 0 {
            let mut known = self.0.lock();
            known.may_exist = known.may_exist && known.left != before.left;
        }
        Ok(found)
    }
}

//! Work that may fail and be rolled back while the transaction around it goes on, in PostgreSQL's internal
//! subtransactions, like an EXCEPTION block of PL/pgSQL.
//!
//! Must hold: a subtransaction begins and ends within one scope of role, security context and settings, because its end
//! restores them all as they were at its beginning. What was opened before it is not closed inside it, nor the other
//! way round.

use crate::error::Result;
use crate::pg::boundary::{try_pg, with_lock_timeouts};
use core::ffi::c_char;
use pgrx::pg_sys;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn BeginInternalSubTransaction(name: *const c_char);
    fn ReleaseCurrentSubTransaction();
    fn RollbackAndReleaseCurrentSubTransaction();
}

/// An open subtransaction. It is rolled back if it is dropped, as when an error passes.
pub struct Subtransaction {
    memory: pg_sys::MemoryContext,
    owner: pg_sys::ResourceOwner,
    is_open: bool,
}

impl Subtransaction {
    /// Begins a subtransaction. The current memory context stays the same.
    pub fn begin() -> Result<Subtransaction> {
        // SAFETY: in a transaction, as every function is.
        unsafe {
            let (memory, owner) = (pg_sys::CurrentMemoryContext, pg_sys::CurrentResourceOwner);
            try_pg(|| BeginInternalSubTransaction(core::ptr::null()))?;
            pg_sys::CurrentMemoryContext = memory;
            Ok(Subtransaction { memory, owner, is_open: true })
        }
    }

    /// Commits the subtransaction.
    pub fn release(mut self) -> Result<()> {
        // SAFETY: it is the innermost one: those begun later have ended.
        let released = try_pg(|| unsafe { ReleaseCurrentSubTransaction() });
        // If this failed, the drop rolls it back.
        self.is_open = released.is_err();
        self.give_back();
        released
    }

    /// Rolls the subtransaction back.
    pub fn undo(mut self) -> Result<()> {
        self.is_open = false;
        // SAFETY: as above.
        let undone = try_pg(|| unsafe { RollbackAndReleaseCurrentSubTransaction() });
        self.give_back();
        undone
    }

    fn give_back(&self) {
        // SAFETY: both are older than the subtransaction, and so still there.
        unsafe {
            pg_sys::CurrentMemoryContext = self.memory;
            pg_sys::CurrentResourceOwner = self.owner;
        }
    }
}

impl Drop for Subtransaction {
    fn drop(&mut self) {
        if self.is_open {
            // If the rollback fails, the transaction undoes it all: its error is under way.
            // SAFETY: as in `undo`.
            let _ = try_pg(|| unsafe { RollbackAndReleaseCurrentSubTransaction() });
            self.give_back();
        }
    }
}

/// Runs `f` in a subtransaction. If it fails, its changes are rolled back, and its error is the inner result. This
/// costs some microseconds, and a transaction id if `f` writes.
pub fn attempt<T>(f: impl FnOnce() -> Result<T>) -> Result<Result<T>> {
    let begun = Subtransaction::begin()?;
    let memory = begun.memory;
    let outcome = with_lock_timeouts(f);
    // SAFETY: it is older than the subtransaction, and so still there.
    unsafe { pg_sys::CurrentMemoryContext = memory };
    match outcome {
        Ok(value) => begun.release().map(|()| Ok(value)),
        Err(failure) => begun.undo().map(|()| Err(failure)),
    }
}

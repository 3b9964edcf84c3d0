//! Short exclusive locks on tables, without making others queue behind a long transaction.
//!
//! A waiting request for a strong lock makes every later appender wait behind it. So it gives up after a moment
//! ([`short_lock_timeout`]). Then the transactions that hold conflicting locks are waited for without a request for the
//! tables, as CREATE INDEX CONCURRENTLY does, and the locks are requested again. However long a transaction stays open,
//! appenders wait only for that moment at a time.
//!
//! Must hold: none of the locks is held between two attempts. Every wait can be cancelled, and is known to the deadlock
//! detector.
//!
//! Unsafe: locks.

use crate::catalog;
use crate::error::{Failure, Result, state};
use crate::pg::attempt::short_lock_timeout;
use crate::pg::boundary::try_pg;
use crate::pg::partition;
use crate::pg::subtransaction::attempt;
use pgrx::pg_sys::{self, Oid};

/// The lock on a stream's table that keeps others from appending, but not from reading.
pub fn appenders(stream: Oid) -> (Oid, u32) {
    (stream, pg_sys::ShareRowExclusiveLock)
}

/// The locks on a table that keep others from writing, but not from reading.
pub fn writers(table: Oid) -> Result<Vec<(Oid, u32)>> {
    tree(table, pg_sys::ShareRowExclusiveLock)
}

/// The locks on a table and on its partitions, which can be written without it.
pub fn tree(table: Oid, mode: u32) -> Result<Vec<(Oid, u32)>> {
    Ok(partition::tree(table)?.into_iter().map(|one| (one, mode)).collect())
}

/// The lock on a view's table that keeps others from reading.
pub fn readers(view: Oid) -> (Oid, u32) {
    (view, pg_sys::AccessExclusiveLock)
}

/// Takes locks until the end of the transaction. `before_try` runs before each attempt, while nobody is blocked.
pub fn briefly(locks: &[(Oid, u32)], mut before_try: impl FnMut() -> Result<()>) -> Result<()> {
    loop {
        before_try()?;
        let taken = attempt(|| {
            let _limited = short_lock_timeout();
            locks.iter().try_for_each(|&(table, mode)| catalog::lock(table, mode))
        })?;
        match taken {
            Ok(()) => return Ok(()),
            Err(failure) if is_timeout(&failure) => {}
            Err(failure) => return Err(failure),
        }
        locks.iter().try_for_each(|&(table, mode)| wait_for_holders(table, mode))?;
    }
}

/// Raises an error if a statement of this session is using the stream's table: a trigger that the table gets now would
/// not fire for it.
///
/// # Safety
/// `relation` is the stream's table, opened once by the caller.
pub unsafe fn refuse_in_use(relation: pg_sys::Relation) -> Result<()> {
    unsafe extern "C-unwind" {
        fn CheckTableNotInUse(relation: pg_sys::Relation, statement: *const core::ffi::c_char);
    }
    // SAFETY: an open relation.
    try_pg(|| unsafe { CheckTableNotInUse(relation, c"create a view of".as_ptr()) })
}

fn is_timeout(failure: &Failure) -> bool {
    failure.sqlstate().as_bytes() == state::LOCK_NOT_AVAILABLE
}

/// Waits for the transactions that hold a conflicting lock, without requesting the lock.
fn wait_for_holders(table: Oid, mode: u32) -> Result<()> {
    unsafe extern "C-unwind" {
        fn WaitForLockers(tag: pg_sys::LOCKTAG, mode: pg_sys::LOCKMODE, progress: bool);
    }
    let tag = pg_sys::LOCKTAG {
        // SAFETY: set before any SQL runs.
        locktag_field1: unsafe { pg_sys::MyDatabaseId }.to_u32(),
        locktag_field2: table.to_u32(),
        locktag_field3: 0,
        locktag_field4: 0,
        locktag_type: pg_sys::LockTagType::LOCKTAG_RELATION as u8,
        locktag_lockmethodid: pg_sys::DEFAULT_LOCKMETHOD as u8,
    };
    // SAFETY: a valid tag.
    try_pg(|| unsafe { WaitForLockers(tag, mode as pg_sys::LOCKMODE, false) })
}

//! Work that may fail without failing the transaction: it runs in a subtransaction, which is rolled back on failure.
//!
//! Must hold: only errors that a user's trigger or constraint, or a lock held too long, can raise are caught
//! ([`ErrorClass`]). A cancel, a shutdown, a lack of memory, a serialization failure or a defect ends the transaction,
//! as everywhere.

use crate::error::{ErrorClass, Result, state};
use crate::pg::guc::GucGuard;
use crate::pg::subtransaction;

/// The error of a failed attempt.
#[derive(Clone)]
pub struct AttemptError {
    pub reason: String,
    pub sqlstate: String,
}

impl AttemptError {
    pub fn new(sqlstate: &[u8; 5], reason: String) -> AttemptError {
        AttemptError { reason, sqlstate: String::from_utf8_lossy(sqlstate).into_owned() }
    }

    /// Returns true if a lock of another transaction has caused the failure.
    pub fn is_of_lock(&self) -> bool {
        [state::LOCK_NOT_AVAILABLE, state::DEADLOCK].iter().any(|one| self.sqlstate.as_bytes() == *one)
    }
}

/// Maximum time that an attempt waits for a lock.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum LockTimeout {
    /// A moment (`MOMENT_MS`).
    Short,
    /// The session's lock_timeout.
    Session,
}

/// Runs `f` in a subtransaction. What `f` allocates through PostgreSQL lives as long as the caller's memory context.
pub fn attempt<T>(
    timeout: LockTimeout,
    f: impl FnOnce() -> Result<T>,
) -> Result<core::result::Result<T, AttemptError>> {
    let outcome = subtransaction::attempt(|| {
        let _limited = (timeout == LockTimeout::Short).then(short_lock_timeout);
        f()
    })?;
    match outcome {
        Ok(value) => Ok(Ok(value)),
        Err(failure) if failure.class() == ErrorClass::Fatal => Err(failure),
        Err(failure) => {
            let why = AttemptError { reason: failure.message(), sqlstate: failure.sqlstate() };
            failure.free();
            Ok(Err(why))
        }
    }
}

/// Lock timeout for a moment. It is less than `deadlock_timeout`, so whoever waits no longer is never the victim of a
/// deadlock.
const MOMENT_MS: &core::ffi::CStr = c"100ms";

/// Limits waits for locks to a moment for as long as the returned value lives.
pub fn short_lock_timeout() -> GucGuard {
    GucGuard::new(c"lock_timeout", MOMENT_MS)
}

/// Runs `f` without waiting long for a lock, and returns the default after any error but a cancel or a shutdown.
pub fn if_possible<T: Default>(f: impl FnOnce() -> Result<T>) -> Result<T> {
    let outcome = subtransaction::attempt(|| {
        let _limited = short_lock_timeout();
        f()
    })?;
    outcome.or_else(|failure| {
        if failure.sqlstate().starts_with("57") {
            return Err(failure);
        }
        failure.free();
        Ok(T::default())
    })
}

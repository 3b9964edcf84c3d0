//! Transactions of the worker whose failure is logged and stops nothing else.

use crate::error::{Error, Result, state};
use crate::pg::activity;
use crate::pg::attempt::short_lock_timeout;
use crate::pg::boundary::report;
use crate::pg::guc::GucGuard;
use crate::worker::transaction::{TransactionError, transaction};
use pgrx::PgLogLevel;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ffi::{CStr, CString};

/// The worker's text in `pg_stat_activity` outside of chores.
pub const EXCHANGING: &CStr = c"gundb: exchange and apply events";

thread_local! {
    /// The last failure that was logged for each chore.
    static LOGGED: RefCell<BTreeMap<String, String>> = const { RefCell::new(BTreeMap::new()) };
}

/// Runs a transaction that waits for no lock for long. Returns None if it failed. `what` follows "cannot" in the log.
// benches/instructions.sh finds this function by its name.
#[inline(never)]
pub fn chore<T>(what: &str, f: impl FnOnce() -> Result<T>) -> Result<Option<T>> {
    activity::report_active(&CString::new(format!("gundb: {what}")).unwrap_or_default());
    let outcome = transaction(|| {
        let _limited = short_lock_timeout();
        // PostgreSQL cancels whichever process of a circle checks first. A user's session checks once, at a moment that
        // may fall into this wait, so a chore that closes a circle must notice at once.
        let _yielding = GucGuard::privileged(c"deadlock_timeout", c"1ms");
        f()
    });
    activity::report_active(EXCHANGING);
    let TransactionError { sqlstate, message } = match outcome {
        Ok(value) => return Ok(Some(value)),
        Err(error) if error.is_cancel() => return Err(error.into()),
        Err(error) => error,
    };
    let is_new =
        || LOGGED.with_borrow_mut(|logged| logged.insert(what.to_owned(), message.clone())).as_ref() != Some(&message);
    let was_locked = [state::LOCK_NOT_AVAILABLE, state::DEADLOCK].iter().any(|one| sqlstate.as_bytes() == *one);
    if !was_locked && is_new() {
        log_failure(what, &sqlstate, &message)?;
    }
    Ok(None)
}

/// Logs an error. Its text may quote an event, which could then not be forgotten; so that is logged at level DEBUG1,
/// unless the error's class is one that speaks of the server and the schema.
pub fn log_failure(what: &str, sqlstate: &str, message: &str) -> Result<()> {
    let line = |level, why: &str| report(level, Error::new(state::COMPLETED, format!("gundb: cannot {what}: {why}")));
    if ["08", "0A", "25", "3F", "40", "42", "53", "55", "57", "58", "XX"]
        .iter()
        .any(|class| sqlstate.starts_with(class))
    {
        return line(PgLogLevel::LOG, message);
    }
    line(PgLogLevel::LOG, &format!("error {sqlstate}; log_min_messages = debug1 shows its text"))?;
    line(PgLogLevel::DEBUG1, message)
}

/// Writes a line to the log.
pub fn log(message: String) -> Result<()> {
    report(PgLogLevel::LOG, Error::new(state::COMPLETED, message))
}

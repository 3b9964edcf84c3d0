//! Transactions whose failure the worker survives.
//!
//! Must hold: if `f` raises a PostgreSQL error or panics, the transaction is rolled back, its locks and memory are
//! released, and the worker's state is restored. Only the SQLSTATE and the message are kept.
//!
//! Unsafe: PostgreSQL's transaction functions.

use crate::error::{Error, Failure, Result, state};
use crate::pg::boundary::{entry, try_pg};
use crate::worker::event_loop;
use pgrx::pg_sys;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn AbortCurrentTransaction();
}

/// Error of a failed transaction.
#[derive(Debug, Clone)]
pub struct TransactionError {
    pub sqlstate: String,
    pub message: String,
}

impl TransactionError {
    /// Returns whether the transaction was cancelled.
    pub fn is_cancel(&self) -> bool {
        self.sqlstate.as_bytes() == state::CANCELED
    }
}

impl std::fmt::Display for TransactionError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.message)
    }
}

impl From<TransactionError> for Failure {
    fn from(trouble: TransactionError) -> Failure {
        let mut sqlstate = *b"XX000";
        if trouble.sqlstate.len() == sqlstate.len() {
            sqlstate.copy_from_slice(trouble.sqlstate.as_bytes());
        }
        Error::new(&sqlstate, trouble.message).into()
    }
}

/// Runs `f` in a new transaction with a snapshot.
pub fn transaction<T>(f: impl FnOnce() -> Result<T>) -> core::result::Result<T, TransactionError> {
    let (mut f, mut value) = (Some(f), None);
    run(&mut || f.take().map(|f| f()).transpose().map(|found| value = found))?;
    value.ok_or_else(|| TransactionError {
        sqlstate: "XX000".to_owned(),
        message: "a transaction ended without its value".to_owned(),
    })
}

fn run(f: &mut dyn FnMut() -> Result<()>) -> core::result::Result<(), TransactionError> {
    event_loop::discard_cancel();
    // SAFETY: between transactions; `entry` raises after everything in `f` was dropped, and `try_pg` catches that.
    let outcome = try_pg(|| unsafe {
        entry(|| {
            pg_sys::SetCurrentStatementStartTimestamp();
            pg_sys::StartTransactionCommand();
            pg_sys::PushActiveSnapshot(pg_sys::GetTransactionSnapshot());
            f()?;
            pg_sys::PopActiveSnapshot();
            pg_sys::CommitTransactionCommand();
            Ok(())
        })
    });
    let Err(failure) = outcome else { return Ok(()) };
    let message = match &failure {
        Failure::Own(Error { message, detail: Some(detail), .. }) => format!("{message}: {detail}"),
        failure => failure.message(),
    };
    let trouble = TransactionError { sqlstate: failure.sqlstate(), message };
    if let Failure::Postgres(error) = failure {
        error.free();
    }
    // SAFETY: PostgreSQL's own main loops do the same after an error. If the abort fails, the worker cannot continue.
    unsafe {
        let memory = pg_sys::CurrentMemoryContext;
        if let Err(failure) = try_pg(|| AbortCurrentTransaction()) {
            return Err(TransactionError { sqlstate: failure.sqlstate(), message: failure.message() });
        }
        pg_sys::CurrentMemoryContext = memory;
    }
    Err(trouble)
}

//! The state of this process in `pg_stat_activity`, and that of the server.
//!
//! Unsafe: PostgreSQL's functions for the state.

use core::ffi::CStr;
use pgrx::pg_sys::{self, BackendState};
use std::ffi::CString;

/// Shows this process as active, with a text in place of a query.
pub fn report_active(what: &CStr) {
    // SAFETY: PostgreSQL copies the text.
    unsafe {
        pg_sys::SetCurrentStatementStartTimestamp();
        pg_sys::pgstat_report_activity(BackendState::STATE_RUNNING, what.as_ptr());
    }
}

/// Returns the text of this process.
pub fn text() -> CString {
    // SAFETY: PostgreSQL returns a constant or a copy.
    unsafe { CStr::from_ptr(pg_sys::pgstat_get_backend_current_activity(pg_sys::MyProcPid, false)) }.to_owned()
}

/// Replaces the text of this process while its statement goes on.
pub fn set_text(text: &CStr) {
    // SAFETY: PostgreSQL copies the text, and raises no error.
    unsafe { pg_sys::pgstat_report_activity(BackendState::STATE_RUNNING, text.as_ptr()) }
}

/// Shows this process as idle, with its last text.
pub fn report_idle() {
    // SAFETY: no text is allowed.
    unsafe { pg_sys::pgstat_report_activity(BackendState::STATE_IDLE, core::ptr::null()) }
}

/// Returns true for the id of this process's transaction, and of its subtransactions that have not aborted.
pub fn is_own_transaction(id: u32) -> bool {
    // SAFETY: compares with this process's own state, and accepts any number.
    unsafe { pg_sys::TransactionIdIsCurrentTransactionId(id.into()) }
}

/// Returns true if a shutdown has begun. A smart one signals no process before all clients have left, but says so in
/// the file that pg_ctl reads.
pub fn is_server_stopping() -> bool {
    const STATUS_LINE: usize = 7;
    std::fs::read("postmaster.pid")
        .is_ok_and(|file| file.split(|byte| *byte == b'\n').nth(STATUS_LINE) == Some(b"stopping"))
}

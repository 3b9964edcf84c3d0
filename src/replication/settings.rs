//! Settings enforced in processes that exchange events: connections of peers, and the worker.
//!
//! Unsafe: settings.

use core::ffi::CStr;
use core::sync::atomic::{AtomicBool, Ordering::Relaxed};
use pgrx::pg_sys;

/// Settings that might have harmful values for the database or the role.
const PINNED: [(&CStr, &CStr); 13] = [
    (c"statement_timeout", c"0"),
    (c"lock_timeout", c"0"),
    // This process is to be the victim of a deadlock with DDL, because it retries or is called again.
    (c"deadlock_timeout", c"100ms"),
    (c"idle_in_transaction_session_timeout", c"0"),
    (c"idle_session_timeout", c"0"),
    (c"default_transaction_read_only", c"off"),
    (c"default_transaction_isolation", c"read committed"),
    (c"session_replication_role", c"origin"),
    // Events lost in a crash are sent again, because the next hello says what this site holds.
    (c"synchronous_commit", c"off"),
    // Detects the death of a peer's machine within 25 s, even on an idle connection. Until then its session looks alive
    // to a copy that is to replace it.
    (c"tcp_keepalives_idle", c"10"),
    (c"tcp_keepalives_interval", c"5"),
    (c"tcp_keepalives_count", c"3"),
    (c"tcp_user_timeout", c"25000"),
];

/// Additional settings of later PostgreSQL versions.
#[cfg(any(feature = "pg17", feature = "pg18"))]
const PINNED_LATER: &[(&CStr, &CStr)] = &[(c"transaction_timeout", c"0")];
#[cfg(not(any(feature = "pg17", feature = "pg18")))]
const PINNED_LATER: &[(&CStr, &CStr)] = &[];

static IS_EXCHANGING: AtomicBool = AtomicBool::new(false);

/// Returns whether this process exchanges events, as the worker or for a connected peer.
pub fn is_exchanging() -> bool {
    IS_EXCHANGING.load(Relaxed)
}

/// Applies these settings for the lifetime of the process.
pub fn pin() {
    IS_EXCHANGING.store(true, Relaxed);
    for (name, value) in PINNED.iter().chain(PINNED_LATER) {
        // SAFETY: constants; each setting is known to every version from 15 on.
        unsafe {
            pg_sys::set_config_option(
                name.as_ptr(),
                value.as_ptr(),
                pg_sys::GucContext::PGC_SUSET,
                pg_sys::GucSource::PGC_S_SESSION,
                pg_sys::GucAction::GUC_ACTION_SET,
                true,
                0,
                false,
            );
        }
    }
}

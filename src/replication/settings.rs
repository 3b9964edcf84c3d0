//! Settings enforced in processes that exchange events: connections of peers, and the worker.

use crate::error::Result;
use crate::pg::guc;
use crate::state::{exchanging, transaction};
use core::ffi::CStr;

/// Settings that might have harmful values for the database or the role.
const PINNED: [(&CStr, &CStr); 12] = [
    (c"statement_timeout", c"0"),
    (c"lock_timeout", c"0"),
    // This process is to be the victim of a deadlock with DDL, because it retries or is called again.
    (c"deadlock_timeout", c"100ms"),
    (c"idle_in_transaction_session_timeout", c"0"),
    (c"idle_session_timeout", c"0"),
    (c"default_transaction_read_only", c"off"),
    (c"default_transaction_isolation", c"read committed"),
    (c"session_replication_role", c"origin"),
    // Detects the death of a peer's machine within 25 s of sending anything. A peer that lives pings each minute, so
    // these probes cost its line nothing.
    (c"tcp_keepalives_idle", c"75"),
    (c"tcp_keepalives_interval", c"10"),
    (c"tcp_keepalives_count", c"3"),
    (c"tcp_user_timeout", c"25000"),
];

/// Additional settings of later PostgreSQL versions.
#[cfg(any(feature = "pg17", feature = "pg18"))]
const PINNED_LATER: &[(&CStr, &CStr)] = &[(c"transaction_timeout", c"0")];
#[cfg(not(any(feature = "pg17", feature = "pg18")))]
const PINNED_LATER: &[(&CStr, &CStr)] = &[];

/// Applies these settings for the connection of a site that has dialled in.
pub fn pin() {
    exchanging::set(true);
    pin_settings();
}

/// Applies these settings in a process that exchanges no events.
pub fn pin_settings() {
    PINNED.iter().chain(PINNED_LATER).for_each(|(name, value)| guc::set_for_session(name, value));
}

/// Like [`pin`], for the worker and the connections of `gundb run`. None of their commits waits for the disk: events
/// lost in a crash are sent again, because the next hello says what this site holds.
pub fn pin_all_transactions() {
    pin();
    guc::set_for_session(c"synchronous_commit", c"off");
}

/// Keeps the commit of a session's call from waiting. A site before 0.5.0 may dial in through a transaction pool, whose
/// other clients must not inherit that.
pub fn before_commit() -> Result<()> {
    if transaction::with(|t| t.in_session) {
        guc::set_for_transaction(c"synchronous_commit", c"off");
    }
    Ok(())
}

/// Makes this process an ordinary one again, when a pool resets its settings.
pub fn unpin() {
    exchanging::set(false);
}

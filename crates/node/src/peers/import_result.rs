//! Result of importing a courier parcel.

use gundb_core::Clock;
use gundb_core::bundle::WireError;
use gundb_core::sync::message::Mismatch;
use gundb_replication::{SessionError, StoreError};

pub(super) enum ImportResult {
    /// The parcel was a hello.
    Hello,
    /// Its events are held, wait or were refused.
    All,
    /// Buffered, or with events that wait for others. The clock covers its events.
    Buffered(Clock),
}

/// Reason why a parcel was not imported.
pub(super) enum ImportError {
    Useless(String),
    /// An intact, sealed bundle that is refused now. It stays, since another key may open it.
    Unopened(String),
    /// The sender is unknown, since no hello has arrived yet.
    Unannounced,
    Mismatch(Mismatch),
    Store(StoreError),
}

impl From<WireError> for ImportError {
    fn from(error: WireError) -> ImportError {
        ImportError::Useless(error.to_string())
    }
}

impl From<StoreError> for ImportError {
    fn from(error: StoreError) -> ImportError {
        ImportError::Store(error)
    }
}

impl From<SessionError> for ImportError {
    fn from(error: SessionError) -> ImportError {
        match error {
            SessionError::Store(error) => ImportError::Store(error),
            other => ImportError::Useless(other.to_string()),
        }
    }
}

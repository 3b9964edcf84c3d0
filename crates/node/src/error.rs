//! The error type of the store, the views and the command line.
//!
//! Invariant: each kind has its own exit code, which never changes. `docs/edge.md` lists them.

use std::fmt;

use gundb_replication::{SessionError, StoreError};

pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Kind of an error. Its number is the exit code of the command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Kind {
    /// A check or comparison found a difference, or something was refused.
    Differs = 1,
    /// The command line cannot be parsed.
    Usage = 2,
    /// The store, stream, view, key or event does not exist.
    NotFound = 3,
    /// The input is invalid: JSON, a schema, a name or a definition.
    Invalid = 4,
    /// An id, a version or a definition conflicts with the existing one, or a dependency is missing.
    Conflict = 5,
    /// Another process has the store open.
    Busy = 6,
    /// The disk or the operating system failed.
    Storage = 7,
    /// The store, or a bundle, is damaged.
    Damaged = 8,
}

/// All kinds with their descriptions in `docs/edge.md`.
pub const KINDS: [(Kind, &str); 8] = [
    (Kind::Differs, "a check or comparison found a difference, or something was refused"),
    (Kind::Usage, "the command line is invalid"),
    (Kind::NotFound, "no such store, stream, view, key or event"),
    (Kind::Invalid, "invalid input: JSON, schema, name, definition"),
    (Kind::Conflict, "an id, a version or a definition exists with other content; or a dependency is missing"),
    (Kind::Busy, "another process has the store"),
    (Kind::Storage, "the disk or the system failed: full, read-only, no permission"),
    (Kind::Damaged, "the store or a bundle is damaged"),
];

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Error {
    pub kind: Kind,
    /// One sentence without a full stop.
    pub message: String,
    /// The next step for the user.
    pub hint: Option<String>,
    /// SQLSTATE, if the error comes from PostgreSQL.
    pub sqlstate: Option<String>,
    /// PostgreSQL's CONTEXT, if the error is in SQL that the user wrote.
    pub context: Option<Box<str>>,
    /// Index of the event at fault, if several were given.
    pub event: Option<usize>,
    /// Exact reason, if a program may want to handle it separately.
    pub reason: Option<Reason>,
}

/// Reasons that share a kind but have different codes in the application service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// Another event has the same id.
    IdTaken,
    /// The key's version differs from the expected one.
    VersionChanged,
    /// A clock covers an event that this site does not hold.
    NotHeld,
    /// The event exceeds the store's size limit.
    TooLarge,
}

impl Error {
    pub fn new(kind: Kind, message: impl Into<String>) -> Error {
        Error { kind, message: message.into(), hint: None, sqlstate: None, context: None, event: None, reason: None }
    }

    /// Adds a hint.
    pub fn hint(self, hint: impl Into<String>) -> Error {
        Error { hint: Some(hint.into()), ..self }
    }

    /// Returns true for a missing right, a lock or a timeout, after which other parts of the site can still be read.
    pub fn concerns_a_part(&self) -> bool {
        self.kind == Kind::Busy || matches!(self.sqlstate.as_deref(), Some("42501" | "55P03" | "57014"))
    }

    /// Adds the exact reason.
    pub fn reason(self, reason: Reason) -> Error {
        Error { reason: Some(reason), ..self }
    }

    /// Adds the index of the event at fault.
    pub fn of_event(self, place: usize) -> Error {
        Error { event: Some(place), ..self }
    }

    /// Returns an error for store content that this program never writes.
    pub fn damaged(what: impl fmt::Display) -> Error {
        Error::new(Kind::Damaged, format!("the store is damaged: {what}")).hint(
            "Keep the file. Create a new store beside it; peers send back the events that they received from this \
             site.",
        )
    }

    /// Returns true if a retry may succeed, for example after a disk was full.
    pub fn is_transient(&self) -> bool {
        matches!(self.kind, Kind::Busy | Kind::Storage)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}

impl From<Error> for StoreError {
    fn from(error: Error) -> StoreError {
        if error.is_transient() { StoreError::Unavailable(error.into()) } else { StoreError::Broken(error.into()) }
    }
}

impl From<StoreError> for Error {
    fn from(error: StoreError) -> Error {
        let (kind, cause) = match error {
            StoreError::Unavailable(cause) => (Kind::Storage, cause),
            StoreError::Broken(cause) => (Kind::Damaged, cause),
        };
        // Unwrap errors that started as ours.
        cause.downcast::<Error>().map_or_else(|cause| Error::new(kind, cause.to_string()), |error| *error)
    }
}

impl From<SessionError> for Error {
    fn from(error: SessionError) -> Error {
        match error {
            SessionError::Store(error) => error.into(),
            SessionError::Malformed(why) => Error::new(Kind::Damaged, format!("invalid bundle: {why}")),
            SessionError::Denied(denial) => denial.into(),
            other => Error::new(Kind::Invalid, other.to_string()),
        }
    }
}

impl From<redb::Error> for Error {
    fn from(error: redb::Error) -> Error {
        match error {
            redb::Error::DatabaseAlreadyOpen => Error::new(Kind::Busy, "another process has the store open")
                .hint("Only one process at a time can write to a store. Stop the other one."),
            redb::Error::Corrupted(why) => Error::damaged(why),
            redb::Error::UpgradeRequired(version) => {
                Error::new(Kind::Damaged, format!("the store's file has the unsupported format {version} of redb"))
            }
            redb::Error::PreviousIo => Error::new(Kind::Storage, "the store was closed after a disk error")
                .hint("Free some space or repair the disk, then open the store again."),
            redb::Error::Io(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => {
                Error::damaged("its file ends too early, as after a copy that did not finish")
            }
            redb::Error::Io(error) => error.into(),
            other => Error::new(Kind::Storage, other.to_string()),
        }
    }
}

macro_rules! from_redb {
    ($($error:ident),*) => {
        $(impl From<redb::$error> for Error {
            fn from(error: redb::$error) -> Error {
                redb::Error::from(error).into()
            }
        })*
    };
}

from_redb!(DatabaseError, TransactionError, TableError, StorageError, CommitError, SetDurabilityError, CompactionError);

impl From<std::io::Error> for Error {
    fn from(error: std::io::Error) -> Error {
        use std::io::ErrorKind;
        let hint = match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => "Free some space. Acknowledged appends are not lost.",
            ErrorKind::ReadOnlyFilesystem => "The file system is read-only. Mount it writable.",
            ErrorKind::PermissionDenied => "Give the user of this process the right to read and write the file.",
            ErrorKind::NotFound => return Error::new(Kind::NotFound, error.to_string()),
            ErrorKind::InvalidData => return Error::damaged(error),
            _ => "Check the system's log.",
        };
        Error::new(Kind::Storage, error.to_string()).hint(hint)
    }
}

impl From<gundb_core::DecodeError> for Error {
    fn from(error: gundb_core::DecodeError) -> Error {
        Error::damaged(error)
    }
}

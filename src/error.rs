//! gundb's errors: SQLSTATE, message, detail, and a hint in the user's words.
//!
//! gundb's own SQLSTATEs are class `GD`; `docs/errors.md` lists them. Everything that PostgreSQL already has a code for
//! uses that code, since drivers and retry loops know it.

use crate::pg::boundary::PgError;

/// An error of gundb's own, ready to be raised.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Error {
    sqlstate: [u8; 5],
    pub message: String,
    pub detail: Option<String>,
    pub hint: Option<String>,
}

/// A failure of a function: an error of gundb's own, or one that PostgreSQL raised.
#[derive(Debug)]
pub enum Failure {
    Own(Error),
    Postgres(PgError),
}

impl Failure {
    /// The five characters of the SQLSTATE.
    pub fn sqlstate(&self) -> String {
        let code = match self {
            Failure::Own(error) => error.sqlerrcode(),
            Failure::Postgres(error) => error.sqlerrcode(),
        };
        (0..5).map(|at| char::from(b'0' + ((code >> (6 * at)) & 0x3f) as u8)).collect()
    }

    /// The primary message.
    pub fn message(&self) -> String {
        match self {
            Failure::Own(error) => error.message.clone(),
            Failure::Postgres(error) => error.message(),
        }
    }

    /// The DETAIL.
    pub fn detail(&self) -> Option<String> {
        match self {
            Failure::Own(error) => error.detail.clone(),
            Failure::Postgres(error) => error.detail(),
        }
    }

    /// The HINT.
    pub fn hint(&self) -> Option<String> {
        match self {
            Failure::Own(error) => error.hint.clone(),
            Failure::Postgres(error) => error.hint(),
        }
    }

    /// Frees the memory of an error that is not passed on. Otherwise it would last as long as the transaction.
    pub fn free(self) {
        if let Failure::Postgres(error) = self {
            error.free();
        }
    }

    /// Classifies a failure by what it means for the data being written. Reducers, rows of views and events of other
    /// sites all use this one classification.
    pub fn class(&self) -> ErrorClass {
        let sqlstate = self.sqlstate();
        match self {
            // gundb's own errors say that it cannot or should not go on, except for one: a user's trigger dropped or
            // changed a row.
            Failure::Own(_) if sqlstate == "09000" => ErrorClass::Refusal,
            Failure::Own(_) => ErrorClass::Fatal,
            Failure::Postgres(_) => ErrorClass::of(&sqlstate),
        }
    }
}

/// The meaning of a failure for the data being written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ErrorClass {
    /// The row or event is refused: it becomes pending, and everything else goes on. It is tried again when somebody
    /// asks for it.
    Refusal,
    /// Something is locked or out of reach for now. A transaction that appends fails, so that it is run again; events
    /// of other sites are deferred, and tried again automatically.
    Transient,
    /// The failure concerns the transaction, the session, the server or the disk: nothing is caught.
    Fatal,
}

impl ErrorClass {
    fn of(sqlstate: &str) -> ErrorClass {
        match (&sqlstate[..2], sqlstate) {
            // Serialization failure: the transaction's snapshot is out of date, whatever it does next.
            (_, "40001") => ErrorClass::Fatal,
            // Other conflicts: the victim of a deadlock; a lock timeout, or NOWAIT; an object in use.
            ("40", _) | (_, "55P03" | "55006") => ErrorClass::Transient,
            // A server that a trigger connects to is out of reach, or read-only. (This transaction is not read-only, or
            // it would have failed earlier.) Or an error in a configuration file, or a snapshot that is too old.
            ("08" | "25" | "F0" | "72", _) => ErrorClass::Transient,
            // A lack of memory, disk space or connections; an operator's intervention, be it a cancel, a timeout or a
            // shutdown; errors of the operating system and its disks.
            ("53" | "57" | "58", _) => ErrorClass::Fatal,
            // Damaged data must not be covered up.
            (_, "XX001" | "XX002") => ErrorClass::Fatal,
            // Everything else concerns the data. XX000 does too: a user's function raises it, or PostgreSQL because of
            // one (an object that is gone, elog in C). A defect that gundb itself finds is `Failure::Own`, above.
            _ => ErrorClass::Refusal,
        }
    }
}

pub type Result<T> = core::result::Result<T, Failure>;

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure::Own(error)
    }
}

/// The SQLSTATEs in use: PostgreSQL's first, then ours.
pub mod state {
    pub const COMPLETED: &[u8; 5] = b"00000";
    pub const WARNING: &[u8; 5] = b"01000";
    pub const SERIALIZATION: &[u8; 5] = b"40001";
    pub const DEADLOCK: &[u8; 5] = b"40P01";
    /// A row cannot be written as it is. Unlike other errors of gundb's own, this one only makes the row pending.
    pub const REFUSED_ROW: &[u8; 5] = b"09000";
    pub const FEATURE_NOT_SUPPORTED: &[u8; 5] = b"0A000";
    pub const INVALID_PARAMETER: &[u8; 5] = b"22023";
    pub const INVALID_TEXT: &[u8; 5] = b"22P02";
    pub const INVALID_BINARY: &[u8; 5] = b"22P03";
    pub const OUT_OF_RANGE: &[u8; 5] = b"22003";
    pub const NOT_NULL: &[u8; 5] = b"23502";
    pub const FOREIGN_KEY: &[u8; 5] = b"23503";
    pub const UNIQUE: &[u8; 5] = b"23505";
    pub const CHECK: &[u8; 5] = b"23514";
    pub const NO_CONNECTION: &[u8; 5] = b"08003";
    pub const READ_ONLY: &[u8; 5] = b"25006";
    pub const CANCELED: &[u8; 5] = b"57014";
    pub const WRONG_STATE: &[u8; 5] = b"55000";
    pub const OBJECT_IN_USE: &[u8; 5] = b"55006";
    pub const PRIVILEGE: &[u8; 5] = b"42501";
    pub const NAME_TOO_LONG: &[u8; 5] = b"42622";
    pub const INVALID_NAME: &[u8; 5] = b"42602";
    pub const DUPLICATE_OBJECT: &[u8; 5] = b"42710";
    pub const UNDEFINED_OBJECT: &[u8; 5] = b"42704";
    pub const UNDEFINED_TABLE: &[u8; 5] = b"42P01";
    pub const DEPENDENT_OBJECTS: &[u8; 5] = b"2BP01";
    pub const WRONG_OBJECT: &[u8; 5] = b"42809";
    pub const TOO_LARGE: &[u8; 5] = b"54000";
    pub const TOO_DEEP: &[u8; 5] = b"54001";
    pub const CONFIGURATION_LIMIT: &[u8; 5] = b"53400";
    pub const LOCK_NOT_AVAILABLE: &[u8; 5] = b"55P03";
    pub const CORRUPTED: &[u8; 5] = b"XX001";
    pub const INTERNAL: &[u8; 5] = b"XX000";

    /// Events cannot be changed.
    pub const IMMUTABLE: &[u8; 5] = b"GD001";
    /// A coordinate (site, lane, seq, hlc, xact, epoch, salt, chain) was supplied.
    pub const COORDINATE_SUPPLIED: &[u8; 5] = b"GD002";
    /// The event does not fit the JSON Schema of its type.
    pub const SCHEMA_VIOLATION: &[u8; 5] = b"GD003";
    /// The stream is closed and the event's type is not defined.
    pub const UNDEFINED_TYPE: &[u8; 5] = b"GD004";
    /// The number of the key's events is not `expected_version`.
    pub const VERSION_CONFLICT: &[u8; 5] = b"GD005";
    /// The id is taken by an event with other content.
    pub const ID_CONFLICT: &[u8; 5] = b"GD006";
    /// `depends_on` names an event that this site does not hold.
    pub const MISSING_DEPENDENCY: &[u8; 5] = b"GD007";
    /// There is no such stream.
    pub const UNDEFINED_STREAM: &[u8; 5] = b"GD008";
    /// There is no such consumer.
    pub const UNDEFINED_CONSUMER: &[u8; 5] = b"GD009";
    /// The event's canonical text is larger than `gundb.max_event_size`.
    pub const EVENT_TOO_LARGE: &[u8; 5] = b"GD010";
    /// A name stands for more than one site.
    pub const AMBIGUOUS_SITE: &[u8; 5] = b"GD011";
    /// The clocks given contradict each other.
    pub const CAUSAL_CYCLE: &[u8; 5] = b"GD012";
    /// Only gundb's maintenance may write to a view's table.
    pub const VIEW_IS_DERIVED: &[u8; 5] = b"GD014";
    /// A strict view cannot fold the event.
    pub const CANNOT_FOLD: &[u8; 5] = b"GD015";
    /// Two sites have different rows under one key of a table that they did not share.
    pub const BEGUN_APART: &[u8; 5] = b"GD017";
    /// The library was not loaded when the server started.
    pub const NOT_PRELOADED: &[u8; 5] = b"GD013";
}

impl Error {
    pub fn new(sqlstate: &[u8; 5], message: impl Into<String>) -> Error {
        Error { sqlstate: *sqlstate, message: message.into(), detail: None, hint: None }
    }

    pub fn detail(mut self, detail: impl Into<String>) -> Error {
        self.detail = Some(detail.into());
        self
    }

    /// Sets the detail to a reason, which becomes a sentence.
    pub fn because(self, why: impl core::fmt::Display) -> Error {
        self.detail(sentence(why))
    }

    pub fn hint(mut self, hint: impl Into<String>) -> Error {
        self.hint = Some(hint.into());
        self
    }

    /// The SQLSTATE as PostgreSQL packs it: six bits per character.
    pub fn sqlerrcode(&self) -> i32 {
        self.sqlstate.iter().rev().fold(0, |code, &c| (code << 6) + i32::from(c.wrapping_sub(b'0') & 0x3f))
    }
}

/// Returns a reason with a capital letter and a full stop, as PostgreSQL's style demands of a DETAIL.
pub fn sentence(why: impl core::fmt::Display) -> String {
    let mut sentence = why.to_string();
    if let Some(first) = sentence.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    if !sentence.ends_with(['.', ';', '!', '?']) {
        sentence.push('.');
    }
    sentence
}

/// Returns the error for a defect of gundb's or a damaged database. The message says what was found.
pub fn internal(message: impl Into<String>) -> Failure {
    Error::new(state::INTERNAL, message).into()
}

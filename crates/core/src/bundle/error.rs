//! Errors of decoding messages.

use crate::bundle::frame::{Kind, VERSION};
use crate::clock::ClockDecodeError;
use crate::sync::filter::FilterError;

/// Reason why bytes are not a valid message, worded for the administrator of a site.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WireError {
    /// The bytes do not begin as a frame does.
    #[error("the data is not from gundb: it does not begin with \"gunb\"")]
    Magic,
    /// The bytes end before the frame does.
    #[error("the message is truncated")]
    Truncated,
    /// Bytes follow the frame.
    #[error("unexpected data after the end of the message, of length {bytes}")]
    Trailing {
        /// Number of bytes.
        bytes: usize,
    },
    /// A newer version of the format, or one that never was.
    #[error("the message has format version {found}, but this release of gundb reads versions 1 to {}", VERSION)]
    Version {
        /// The version found.
        found: u8,
    },
    /// A well-formed frame of another kind.
    #[error("this is a {found}, not a {expected}")]
    Kind {
        /// The expected kind.
        expected: Kind,
        /// The kind found.
        found: Kind,
    },
    /// A kind of message that this software does not know.
    #[error("unknown kind of message: {found}")]
    UnknownKind {
        /// The kind's number.
        found: u8,
    },
    /// The message is packed in a way that this software does not know.
    #[error("unsupported message flags {found:#04x}")]
    Flags {
        /// The flags.
        found: u8,
    },
    /// The bytes were changed in transit.
    #[error("checksum mismatch: the message is damaged")]
    Checksum,
    /// The message cannot be decompressed, or does not have the declared length.
    #[error("cannot decompress the message: {why}")]
    Compression {
        /// Reason.
        why: String,
    },
    /// A text, a message or an event is longer than its limit.
    #[error("too large: {what} of {found} bytes; the limit is {limit}")]
    TooLarge {
        /// The thing that is too large.
        what: &'static str,
        /// Its length in bytes.
        found: u64,
        /// The limit.
        limit: u64,
    },
    /// There are more entries than the limit allows.
    #[error("too many {what}: more than {limit}")]
    TooMany {
        /// The things that are too many.
        what: &'static str,
        /// The limit.
        limit: u64,
    },
    /// The checksum is right, but the fields are not protobuf, or have the wrong types.
    #[error("malformed: {why}")]
    Protobuf {
        /// Reason.
        why: String,
    },
    /// A field has an invalid value.
    #[error("malformed: {field}{} {why}", .entry.map(|entry| format!(", entry {entry},")).unwrap_or_default())]
    Malformed {
        /// Name of the field, as in `proto/gundb.proto`.
        field: &'static str,
        /// Index of the entry, from 0, if the field is a column.
        entry: Option<usize>,
        /// Reason.
        why: &'static str,
    },
    /// A field is not a valid clock.
    #[error("malformed: {field}: {problem}")]
    Clock {
        /// Name of the field, as in `proto/gundb.proto`.
        field: &'static str,
        /// Reason.
        problem: ClockDecodeError,
    },
    /// A field is not a valid list of patterns.
    #[error("malformed: {field}: {problem}")]
    Filter {
        /// Name of the field, as in `proto/gundb.proto`.
        field: &'static str,
        /// Reason.
        problem: FilterError,
    },
}

impl WireError {
    pub(super) fn malformed(field: &'static str, why: &'static str) -> WireError {
        WireError::Malformed { field, entry: None, why }
    }

    pub(super) fn entry(field: &'static str, entry: usize, why: &'static str) -> WireError {
        WireError::Malformed { field, entry: Some(entry), why }
    }
}

//! The result of reading an event for a view.

use uuid::Uuid;

use crate::crdt::CrdtTextError;
use crate::datum::{CastError, Datum};
use crate::fold::Effect;
use crate::limits::VIEW_KEY_BYTES_MAX;

/// Result of reading an event for a view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reading {
    /// The event reverts the one with this id.
    Reverts(Uuid),
    /// The event's type or the filter excludes it.
    NotTaken,
    /// The event has no key and is counted as skipped.
    NoKey,
    /// The view cannot read the event, and leaves it out.
    LeftOut {
        /// Key of the event, if it can be read.
        key: Option<Vec<Datum>>,
        /// Reason for leaving out the event.
        error: ReadError,
    },
    /// The event affects rows, if only by making them exist. Only a query with an array gives other than one row.
    Event {
        /// The rows, each once.
        rows: Vec<RowEffect>,
        /// Number of elements of the array that have no key.
        skipped: u64,
    },
}

/// Effect of an event on one row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowEffect {
    /// Key of the row.
    pub key: Vec<Datum>,
    /// The key as [`encode_key`](super::encode_key) encodes it.
    pub bytes: Vec<u8>,
    /// Effect on the row.
    pub effect: Effect,
}

impl Reading {
    /// Returns the reading of an event that affects one row.
    pub fn of_row(key: Vec<Datum>, bytes: Vec<u8>, effect: Effect) -> Reading {
        Reading::Event { rows: vec![RowEffect { key, bytes, effect }], skipped: 0 }
    }

    /// Returns the rows that the event affects.
    pub fn rows(&self) -> &[RowEffect] {
        if let Reading::Event { rows, .. } = self { rows } else { &[] }
    }

    /// Returns the effect on the row with an encoded key.
    pub fn effect_on(&self, key: &[u8]) -> Option<&Effect> {
        self.rows().iter().find(|row| row.bytes == key).map(|row| &row.effect)
    }
}

/// An event that a view cannot read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// A part of the key cannot be cast.
    #[error("key {name:?}, path {path}: {error}")]
    Key {
        /// Name of the part.
        name: String,
        /// Path to the value.
        path: String,
        /// Error of the cast.
        error: CastError,
    },
    /// The encoded key is too long.
    #[error("the key is longer than {VIEW_KEY_BYTES_MAX} bytes")]
    KeyLength,
    /// A value of a column cannot be cast.
    #[error("column {column:?}, {source_text}: {error}")]
    Cast {
        /// The column.
        column: String,
        /// The path, or the constant.
        source_text: String,
        /// Error of the cast.
        error: CastError,
    },
    /// A value of a column is not a CRDT value of the column's kind.
    #[error("column {column:?}, {source_text}: {error}")]
    Crdt {
        /// The column.
        column: String,
        /// The path, or the constant.
        source_text: String,
        /// Error in the value.
        error: CrdtTextError,
    },
    /// An expression of a query fails.
    #[error("{part}{}: {problem}", .element.map(|number| format!(", element {number}")).unwrap_or_default())]
    Query {
        /// The column or clause.
        part: String,
        /// Number of the array's element, from 1.
        element: Option<usize>,
        /// Cause of the failure.
        problem: String,
    },
}

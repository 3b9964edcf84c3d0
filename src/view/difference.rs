//! A row that differs from its events, and the choice of the rows to compare.

use gundb_core::self_check::Tally;
use std::collections::BTreeSet;

/// The texts of a view's key columns; for a tracked table, only the key that its events have.
pub type Key = Vec<String>;

/// The rows that a walk compares.
pub enum Scope<'a> {
    /// All rows, whose digests are added up.
    All(&'a mut Tally),
    /// The rows of these keys, all in the last step.
    Keys(&'a BTreeSet<Key>),
}

pub struct Difference {
    pub key: Key,
    pub problem: Problem,
}

pub enum Problem {
    /// The events give a row, and there is none.
    Missing,
    /// There is a row, and the events give none.
    Surplus,
    Values(Vec<DifferingValue>),
    /// A view's row is right, but the state from which its next values will be computed is not.
    State,
}

pub struct DifferingValue {
    pub column: String,
    pub here: Option<String>,
    pub by_events: Option<String>,
}

impl Problem {
    /// Returns the words of `gundb.difference`.
    pub fn text(&self) -> &'static str {
        match self {
            Problem::Missing => "the row is missing",
            Problem::Surplus => "the row should not exist",
            Problem::Values(_) => "the value differs",
            Problem::State => "the state differs",
        }
    }
}

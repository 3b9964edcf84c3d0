//! Folds: how the events of a key become a view's row.
//!
//! Invariant: a row is a function of the key's events, their contexts and the total order, and of nothing else. So it
//! is the same at every site that holds the same events, in whatever order they arrived. `specification` defines this
//! function in slow and simple code. `row` keeps a state that takes events one by one or in batches, and says when it
//! cannot. `tests/folds.rs` checks that both agree.
//!
//! | file | contents |
//! |---|---|
//! | `position` | positions of events, and what their authors had seen |
//! | `event` | effects of an event on each column |
//! | `specification` | the definition of every fold |
//! | `plain` | columns that need no contexts: `sum count min max avg lww fww merge list` |
//! | `collection` | those of them that only queries have |
//! | `rank` | the order of `by` |
//! | `causal` | columns that need contexts: `mv set rw_set flag dw_flag map` |
//! | `conflict` | concurrent writes that lost a `lww` column, and rows changed while somebody else deleted them |
//! | `life` | the events that count in a view with `begin` |
//! | `revert` | events that take other events out |
//! | `row` | the state of a row: its existence, its columns, its encoding |
//! | `kept` | the part of that state which dropped events have given |
//! | `reduction` | the state of a row that a reducer computes; of the files above it needs only `position` |
//!
//! `docs/folds.md` describes the folds for users.

mod causal;
mod collection;
mod conflict;
mod event;
mod kept;
mod life;
mod plain;
mod position;
mod rank;
mod reduction;
mod revert;
mod row;
pub mod specification;

use std::str::FromStr;

pub use crate::dictionary::Fold;
pub use conflict::{Conflict, DeleteConflict, conflicts, delete_conflicts, is_contested};
pub use event::{Appended, Effect, FoldEvent, FoldValue, Operation, group_by_id};
pub use kept::KeptRow;
pub use life::{LifeAction, LifeEffect, Replacement};
pub use position::{Causality, Contexts, EventPosition, LazyContexts};
// Earlier name.
pub use position::EventPosition as Mark;
pub use reduction::{Checkpoint, Placed, REDUCED_BYTES_MAX, Reduce, Reduction, Refused, STEP};
pub use revert::{REVERT_NAMESPACE, REVERTED, is_reverted, revert_id, reverts_of};
pub use row::{Outcome, RefoldReason, RowState, Shape};

use crate::datum::{did_you_mean, excerpt};
use crate::dictionary::DICTIONARY;
use crate::suggest::similar;

/// Error for a name that no fold has.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown fold {name:?}{}", did_you_mean(.suggestion))]
pub struct UnknownFold {
    /// The name.
    pub name: String,
    /// Similar name that exists.
    pub suggestion: Option<&'static str>,
}

/// An event that a fold cannot take, or a result that its column cannot hold.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FoldError {
    /// An operation that does not belong to the column's fold: a mistake of the caller.
    #[error("column {column} cannot take this operation")]
    Operation {
        /// The column, counted from 0.
        column: usize,
    },
    /// The event has effects on fewer or more columns than the row has.
    #[error("the event has values for {found} columns, but the row has {expected}")]
    Columns {
        /// Number of columns in the row.
        expected: usize,
        /// Number of columns in the event.
        found: usize,
    },
    /// CRDT values of different kinds.
    #[error("column {column}: {mismatch}")]
    Merge {
        /// The column, counted from 0.
        column: usize,
        /// The kinds that cannot be merged.
        mismatch: crate::crdt::Mismatch,
    },
    /// A result that the column's type cannot hold.
    #[error("column {column}: {value} is not a bigint")]
    Range {
        /// The column, counted from 0.
        column: usize,
        /// The result.
        value: String,
    },
    /// A sum that `numeric` cannot hold.
    #[error("column {column}: {overflow}")]
    Overflow {
        /// The column, counted from 0.
        column: usize,
        /// The limits.
        overflow: crate::decimal::DecimalOverflow,
    },
}

impl Fold {
    /// All folds that have a name.
    pub fn all() -> impl Iterator<Item = Fold> {
        DICTIONARY.iter().filter_map(|entry| entry.fold)
    }

    /// The fold's name.
    pub fn name(self) -> &'static str {
        let entry = DICTIONARY.iter().find(|entry| entry.fold == Some(self));
        entry.map_or("", |entry| entry.name)
    }

    /// Returns true if the fold depends on contexts. Other folds merge events in any order, and set-based SQL gives the
    /// same result.
    pub fn is_causal(self) -> bool {
        use Fold::{DwFlag, Flag, Map, Mv, RwSet, Set};
        matches!(self, Mv | Set | RwSet | Flag | DwFlag | Map)
    }
}

impl FromStr for Fold {
    type Err = UnknownFold;

    fn from_str(name: &str) -> Result<Fold, UnknownFold> {
        let folds = || DICTIONARY.iter().filter_map(|entry| Some((entry.name, entry.fold?)));
        let found = folds().find(|(candidate, _)| *candidate == name);
        found.map(|(_, fold)| fold).ok_or_else(|| UnknownFold {
            name: excerpt(name),
            suggestion: similar(name, folds().map(|(name, _)| name)),
        })
    }
}

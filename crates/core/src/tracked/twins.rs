//! Two rows of a clash that differ only in a key which their sites have made up. Deleting one of them loses nothing.
//!
//! Invariant: in doubt, rows are no twins.

use super::History;
use super::names::is_counter;
use crate::fold::Causality;

/// The columns of a table, as far as they decide whether its rows can be twins.
#[derive(Debug, Clone, Default)]
pub struct TwinColumns<'a> {
    /// Properties of the key's columns.
    pub key: Vec<&'a str>,
    /// Names of the other columns.
    pub names: Vec<&'a str>,
    /// True if one of those is a sum, or has a CRDT type.
    pub has_merging: bool,
    /// True if the table keeps a column out of its events.
    pub has_excluded: bool,
}

/// The facts about the rows of a table that are read on demand.
pub trait TwinFacts {
    /// The contexts of events.
    type Causality: Causality;
    /// A failure to read.
    type Error;

    /// Returns the history of a key.
    fn history(&self, key: &str) -> Result<History<'_, Self::Causality>, Self::Error>;
    /// Returns false if the key says something about a row, as a person's number or a date does.
    fn has_made_up_key(&self) -> Result<bool, Self::Error>;
    /// Returns true if a transaction of a row may have written other tables, as a payment beside the row that marks it.
    fn has_come_with_more(&self, key: &str) -> Result<bool, Self::Error>;
    /// Returns true if any row refers to a row; None if that cannot be told now.
    fn has_children(&self, key: &str) -> Result<Option<bool>, Self::Error>;
}

/// Returns true if the loser says nothing that the winner does not, and no row refers to it. The key of a winner in
/// another scope is empty.
pub fn are_twins<F: TwinFacts>(facts: &F, columns: &TwinColumns, loser: &str, winner: &str) -> Result<bool, F::Error> {
    // Two equal counts are two additions, and no event has the values of an excluded column.
    let adds_up = columns.has_merging || columns.names.iter().any(|name| is_counter(name));
    if winner.is_empty() || adds_up || columns.has_excluded {
        return Ok(false);
    }
    let of_loser = facts.history(loser)?;
    let of_winner = facts.history(winner)?;
    let Some((one, other)) = of_loser.row().zip(of_winner.row()) else { return Ok(false) };
    let mut properties = one.cells.keys().chain(other.cells.keys()).filter(|property| !columns.key.contains(property));
    let are_equal = properties.all(|property| {
        one.cells.get(property).map(|cell| cell.value()) == other.cells.get(property).map(|cell| cell.value())
    });
    Ok(are_equal
        && facts.has_made_up_key()?
        && !facts.has_come_with_more(loser)?
        && facts.has_children(loser)? == Some(false))
}

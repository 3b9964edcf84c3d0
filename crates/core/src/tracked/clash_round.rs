//! A round of [clashes](super::Settlement) in one table: which row of each gives way, in which order, and by what.
//!
//! Invariant: a row is never deleted because of a lock, or because its sequence waits for keys. A clash is not settled
//! if the author of either row was free of the constraint.

use std::collections::BTreeSet;

use super::{Claim, Concession, FirstStep, Settlement, UniqueColumn};
use crate::{Json, SiteId};

/// One of two rows with the same unique value.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Claimant {
    /// None if the values come from no event.
    pub claim: Option<Claim>,
    /// Key of the row.
    pub key: String,
}

/// Two rows with one unique value.
#[derive(Debug, Clone)]
pub struct Pair {
    /// The claim of the row that gives way.
    claim: Claim,
    /// Key of the row that gives way.
    pub loser: String,
    /// Key of the row that keeps the value; empty for one of another scope.
    pub winner: String,
    /// Number of the constraint.
    pub constraint: usize,
    /// Key of the one that is not in the table with that value.
    pub waiting: String,
}

impl Pair {
    /// Decides which row gives way; None if neither does. `holder` is None for a row of another scope. `is_free` is
    /// true for the sites that need not keep the constraint.
    pub fn of(
        constraint: usize,
        waiting: Claimant,
        holder: Option<Claimant>,
        is_free: impl Fn(SiteId) -> bool,
    ) -> Option<Pair> {
        let waiting_key = waiting.key.clone();
        // Between scopes the row that is there stays, since a time can be forged, and its key is not told.
        let mut claimants = [waiting, holder.unwrap_or_default()];
        claimants.sort();
        if claimants.iter().filter_map(|one| one.claim).any(|claim| is_free(claim.since.site)) {
            return None;
        }
        let [winner, loser] = claimants;
        Some(Pair { claim: loser.claim?, loser: loser.key, winner: winner.key, constraint, waiting: waiting_key })
    }
}

/// A free number for a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FreeNumber {
    /// Position of the column in its table.
    pub place: usize,
    /// The number.
    pub value: i64,
}

/// The number that a row can get.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Offer {
    /// This one is free.
    Number(FreeNumber),
    /// The constraint has no running number.
    Nothing,
    /// The column's sequence has no value now.
    Later,
}

/// The answer of a table's types and checks to a row that has given way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trial {
    /// The row is valid.
    Accepted,
    /// The row is invalid.
    Refused,
    /// A lock has prevented the trial.
    Locked,
}

/// A table whose rows clash.
pub trait ClashingTable {
    /// The events of a row.
    type History;
    /// A failure to read.
    type Error;

    /// Returns a number for either row of a pair.
    fn offer(&mut self, pair: &Pair) -> Result<Offer, Self::Error>;
    /// Records that a row has got the number that was offered.
    fn take_offer(&mut self, pair: &Pair);
    /// Returns the loser's history, and [its settlements](super::History::settlements_from).
    fn settlements(
        &self,
        pair: &Pair,
        free: Option<FreeNumber>,
    ) -> Result<(Self::History, Vec<Settlement>), Self::Error>;
    /// Tries a row with another value in a column, without a lasting effect.
    fn try_out(&self, key: &str, history: &Self::History, column: &str, value: &Json) -> Result<Trial, Self::Error>;
    /// Returns true if the rows are [twins](super::twins::are_twins).
    fn are_twins(&self, pair: &Pair) -> Result<bool, Self::Error>;
}

/// The end of one clash.
#[derive(Debug, Clone)]
pub struct Settled {
    /// The rows.
    pub pair: Pair,
    /// The event of the loser.
    pub settlement: Settlement,
    /// True if nothing is lost that a person must be told of, so the conflict is closed at once.
    pub is_harmless: bool,
}

/// Settles the clashes that can be settled now. The earliest comes first, so that renumbered rows keep their order, and
/// sites with the same events choose the same numbers. Further clashes of a row that gave way wait for a later round.
pub fn settle<T: ClashingTable>(
    table: &mut T,
    mut pairs: Vec<Pair>,
    first_step: Option<FirstStep>,
) -> Result<Vec<Settled>, T::Error> {
    pairs.sort_by_key(|pair| pair.claim);
    let mut yielded = BTreeSet::new();
    let mut settled = Vec::new();
    for pair in pairs {
        if yielded.contains(&pair.loser) || yielded.contains(&pair.winner) {
            continue;
        }
        let Some(settlement) = mildest(table, &pair)? else { continue };
        let is_harmless = first_step == Some(FirstStep::Delete)
            || settlement.concession == Concession::Remove && table.are_twins(&pair)?;
        yielded.insert(pair.loser.clone());
        settled.push(Settled { pair, settlement, is_harmless });
    }
    Ok(settled)
}

/// Returns the mildest settlement that the table allows; None if that cannot be told now.
fn mildest<T: ClashingTable>(table: &mut T, pair: &Pair) -> Result<Option<Settlement>, T::Error> {
    let free = match table.offer(pair)? {
        Offer::Number(free) => Some(free),
        Offer::Nothing => None,
        Offer::Later => return Ok(None),
    };
    let (history, settlements) = table.settlements(pair, free)?;
    for settlement in settlements {
        if let Concession::Replace(column, value) = &settlement.concession {
            match table.try_out(&pair.loser, &history, column, value)? {
                Trial::Locked => break,
                Trial::Refused => continue,
                Trial::Accepted if matches!(value, Json::Number(_)) => table.take_offer(pair),
                Trial::Accepted => {}
            }
        }
        return Ok(Some(settlement));
    }
    Ok(None)
}

/// A column that a unique or exclusion constraint names, as its table declares it.
#[derive(Debug, Clone, Default)]
pub struct ConstrainedColumn {
    /// Name in events.
    pub property: String,
    /// False if only the predicate of the index names the column.
    pub is_in_index_key: bool,
    /// True for the table's scope column.
    pub is_scope: bool,
    /// True if the column refers to other rows.
    pub is_reference: bool,
    /// True if the column refuses NULL.
    pub is_not_null: bool,
    /// Maximum characters, if the column has a text.
    pub characters_max: Option<usize>,
    /// A free number, if the column is a running number.
    pub free_number: Option<i64>,
}

/// The kind of the index behind a constraint.
#[derive(Debug, Clone, Copy, Default)]
pub struct IndexKind {
    /// True for an exclusion constraint.
    pub is_exclusion: bool,
    /// True for NULLS NOT DISTINCT.
    pub nulls_clash: bool,
}

/// Returns the ways in which a row can give way in each column of a constraint. References to other rows come last.
pub fn unique_columns(mut columns: Vec<ConstrainedColumn>, index: IndexKind) -> Vec<UniqueColumn> {
    columns.sort_by_key(|column| column.is_reference);
    let described = |column: ConstrainedColumn| {
        let may_change = column.is_in_index_key && !column.is_scope;
        let may_be_marked = may_change && !index.is_exclusion && !column.is_reference;
        UniqueColumn {
            name: column.property,
            may_be_null: may_change && !column.is_not_null && !index.nulls_clash,
            marked_length_max: column.characters_max.filter(|_| may_be_marked),
            next_number: column.free_number.filter(|_| !column.is_scope),
        }
    };
    columns.into_iter().map(described).collect()
}

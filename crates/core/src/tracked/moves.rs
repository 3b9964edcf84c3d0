//! Moves: a row gets another key, scope or partition by a delete and an insert.
//!
//! Invariant: no row depends on what is read here, so sites that know nothing of moves show the same rows.

use std::collections::BTreeMap;

use uuid::Uuid;

use super::change::{Action, Change, text};
use super::conflict::{ConflictKind, RowConflict};
use super::history::History;
use super::overlap::ByRun;
use super::row::{Fold, number};
use super::{BECAME, MOVED};
use crate::decimal::Decimal;
use crate::fold::{Causality, revert_id};
use crate::json::Json;
use crate::path::{Document, PathSegment};

/// The way in which a deleted row goes on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Departure {
    /// Under this key of the same stream.
    Key(Box<str>),
    /// In another scope, which the delete does not name.
    Scope,
}

impl Departure {
    pub(super) fn read(meta: &dyn Document) -> Option<Departure> {
        let member = |name: &str| meta.at(&[PathSegment::Name(name.to_owned())]);
        let key = member(BECAME).and_then(|json| Some(Departure::Key(text(&json)?.into())));
        key.or_else(|| member(MOVED).map(|_| Departure::Scope))
    }
}

/// Returns the ids for the delete and the insert of a move, made from a random one.
pub fn paired_ids(token: Uuid) -> [Uuid; 2] {
    [token, other_half(&token)]
}

/// Returns the id of the other event of a move.
pub fn other_half(id: &Uuid) -> Uuid {
    Uuid::from_u128(id.as_u128() ^ 1)
}

impl<'c, C: Causality> History<'c, C> {
    /// Returns the move by which the row has left this key, if there is no row.
    pub fn departure(&self) -> Option<&Change> {
        let fold = self.fold();
        let standing = self.changes.iter().rev().filter(|change| fold.lives.is_empty() && !fold.is_reverted(change));
        let mut since_insert = standing.take_while(|change| !matches!(change.action, Action::Insert(_)));
        since_insert.find(|change| change.departure.is_some())
    }

    /// Returns the open overlaps of moves that two sites have made of one row.
    pub fn double_moves(&self) -> Vec<RowConflict<'_>> {
        let fold = self.fold();
        let knew = self.knew_or_closed(&fold);
        let (mut moves, mut found) = (ByRun::default(), Vec::new());
        for change in self.changes.iter().filter(|one| one.departure.is_some() && !fold.is_reverted(one)) {
            let others = moves.take_unknown(change, &knew, |_| true);
            found.extend(others.into_iter().map(|other| RowConflict::of_whole(ConflictKind::Overlap, change, other)));
            moves.push(change);
        }
        found
    }

    /// Returns the reverts that a move had not seen, and that therefore have not reached the row at its new place.
    pub(super) fn missed_reverts<'a>(&'a self, fold: &Fold<'a, 'c, C>) -> Vec<RowConflict<'a>> {
        let reverts = self.changes.iter().filter(|one| one.action == Action::Revert);
        let reverts = BTreeMap::from_iter(reverts.map(|one| (one.id, one)));
        let mut found = Vec::new();
        let is_move = |one: &&Change| !reverts.is_empty() && one.departure.is_some() && !fold.is_reverted(one);
        for moved in self.changes.iter().filter(is_move) {
            let taken = self.changes.iter().filter(|one| one.write().is_some() && moved.has_seen(one, self.causality));
            let taken = Vec::from_iter(taken);
            for (at, change) in taken.iter().enumerate() {
                let chain = std::iter::successors(Some(*change), |one| reverts.get(&revert_id(&one.id)).copied());
                let missed = Vec::from_iter(chain.filter(|one| !moved.has_seen(one, self.causality)));
                let Some(last) = missed.last().filter(|_| missed.len() % 2 == 1) else { continue };
                let later = || taken.iter().skip(at + 1).filter(|it| !fold.is_reverted(it)).filter_map(|it| it.write());
                let is_replaced = |(column, _): &(String, Json)| later().any(|write| write.value(column).is_some());
                if !matches!(&change.action, Action::Update(it) if it.amounts.is_empty() && it.values.iter().all(is_replaced))
                {
                    let whole = RowConflict::of_whole(ConflictKind::Deleted, moved, change);
                    let verb = if fold.is_reverted(change) { "revert" } else { "restore" };
                    let other_value = Json::String(format!("{verb} {}", whole.other_value));
                    found.push(RowConflict { other: last, other_value, ..whole });
                }
            }
        }
        found
    }

    /// Returns the amounts of sums that two moves have both taken along, so that they count twice if the rows meet.
    pub fn moved_twice(&self, one: &Change, other: &Change) -> Vec<(String, Decimal)> {
        let is_shared = |change: &&Change| [one, other].iter().all(|it| it.knew_of(change, self.causality));
        let shared = Vec::from_iter(self.changes.iter().filter(is_shared).cloned());
        let fold = Fold::of(&shared, self.first, self.crdts, self.causality);
        let amounts =
            fold.row.cells.iter().filter_map(|(column, cell)| Some(((*column).to_owned(), number(&cell.value())?)));
        amounts.filter(|(_, amount)| *amount != Decimal::zero()).collect()
    }

    /// Returns the half of a move that an id names, itself or by a chain of reverts, and whether that half stands.
    pub fn half_named(&self, id: &Uuid) -> Option<(&Change, bool)> {
        let names = |half: &&Change| {
            let next = |id: &Uuid| Some(revert_id(id)).filter(|id| self.holds(id));
            std::iter::successors(Some(half.id), next).any(|other| other == *id)
        };
        let mut halves = self.changes.iter().filter(|one| one.is_paired || one.departure == Some(Departure::Scope));
        halves.find(names).map(|half| (half, !self.fold().is_reverted(half)))
    }

    /// Returns the changes that would be lost without the insert of a move: those made since, unless another insert
    /// keeps the row.
    pub fn built_on(&self, insert: &Change) -> Vec<&Change> {
        let fold = self.fold();
        if fold.lives.len() > 1 {
            return Vec::new();
        }
        let is_act = |one: &&Change| matches!(one.action, Action::Update(_) | Action::Delete) && !one.closes;
        let acts = self.changes.iter().filter(is_act).filter(|one| !fold.is_reverted(one));
        acts.filter(|one| one.has_seen(insert, self.causality)).collect()
    }
}

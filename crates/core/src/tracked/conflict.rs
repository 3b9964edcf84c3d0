//! Writes that a row does not show, or may show twice, although no author who knew of them has overwritten them or
//! closed the conflict.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::change::{Action, Change};
use super::history::History;
use super::moves::Departure;
use super::row::{Cell, Fold, number};
use crate::decimal::Decimal;
use crate::fold::Causality;
use crate::json::{Json, Object};

/// A write that lost.
#[derive(Debug, Clone)]
pub struct RowConflict<'a> {
    /// Way in which the write lost.
    pub kind: ConflictKind,
    /// The column, or None for the whole write.
    pub column: Option<&'a str>,
    /// The later write, the delete, or the event that has settled the clash. Reverting it brings the loser back.
    pub winner: &'a Change,
    /// Value that the column shows.
    pub winner_value: Json,
    /// The write that lost.
    pub other: &'a Change,
    /// Value that was lost; an object if there is no column.
    pub other_value: Json,
}

/// Way in which a write lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConflictKind {
    /// A concurrent write of the column came later.
    Overwritten,
    /// The row was deleted by somebody who did not know of the write.
    Deleted,
    /// Another row had the unique value first.
    Clash,
    /// A concurrent write has changed a number to the same value. If both were increments, one of them is lost.
    Same,
    /// A concurrent insert of the key has an amount for the same sum. If both meant one thing, it counts twice.
    Twice,
    /// The event has come again after a cut had covered it, and counts a second time.
    Repeated,
    /// One server would have made one of the two transactions wait, and then see the other.
    Overlap,
    /// The write has values of a column that this site had dropped.
    Dropped,
}

impl ConflictKind {
    /// Returns the name that `gundb.conflict` has for the kind.
    pub fn name(self) -> &'static str {
        match self {
            ConflictKind::Overwritten => "lww",
            ConflictKind::Deleted => "deleted",
            ConflictKind::Clash => "clash",
            ConflictKind::Same => "same",
            ConflictKind::Twice => "twice",
            ConflictKind::Repeated => "repeated",
            ConflictKind::Overlap => "overlap",
            ConflictKind::Dropped => "dropped",
        }
    }
}

impl<'c, C: Causality> History<'c, C> {
    /// Returns the conflicts of the row. Columns of which `is_time` holds do not conflict by themselves if they came
    /// with other changes, as an `updated_at` does.
    pub fn conflicts(&self, is_time: impl Fn(&str) -> bool) -> Vec<RowConflict<'_>> {
        let fold = self.fold();
        let overwritten = self.overwritten(&fold);
        let has_more = |change: &Change| change.write().is_some_and(|write| !write.columns().all(&is_time));
        let is_real =
            |one: &RowConflict<'_>| !one.column.is_some_and(&is_time) || !(has_more(one.winner) || has_more(one.other));
        let is_listed = |one: &&RowConflict<'_>| overwritten.iter().any(|o| o.other.id == one.other.id && is_real(o));
        let mut conflicts: Vec<_> = overwritten.iter().filter(is_listed).cloned().collect();
        conflicts.extend(self.deleted(&fold));
        conflicts.extend(self.missed_reverts(&fold));
        conflicts.extend(self.clashes(&fold));
        conflicts.extend(self.doubled(&fold));
        self.unclosed(&fold, conflicts)
    }

    /// Returns those of the conflicts that nobody has closed.
    pub(super) fn unclosed<'a>(
        &self,
        fold: &Fold<'_, 'c, C>,
        mut conflicts: Vec<RowConflict<'a>>,
    ) -> Vec<RowConflict<'a>> {
        for closing in self.changes.iter().filter(|change| change.closes && !fold.is_reverted(change)) {
            // A repetition of a settlement may have had another number, so the event that counts must have been seen.
            let has_seen = |change: &Change| closing.has_seen_at(&change.mark, self.causality);
            conflicts.retain(|one| !(has_seen(one.winner) && has_seen(one.other)));
        }
        conflicts
    }

    /// Returns the writes that one of these cuts covers without a later copy, unless a person has accepted that.
    pub fn repeated_across(&self, cuts: &[super::Cut]) -> Vec<RowConflict<'_>> {
        let is_closed = |copy| self.changes.iter().any(|one| one.closes && one.has_seen_at(copy, self.causality));
        let writes = self.changes.iter().filter(|change| change.write().is_some() && change.carried.is_none());
        let copies = writes.flat_map(|first| first.others.iter().map(move |copy| (first, copy)));
        copies
            .filter(|(first, copy)| {
                cuts.iter().any(|cut| cut.covers(&first.mark) && !cut.covers(copy)) && !is_closed(copy)
            })
            .map(|(first, _)| RowConflict::of_whole(ConflictKind::Repeated, first, first))
            .collect()
    }

    /// Returns true if the row has a conflict, or may get one from a change that follows the last.
    pub fn is_contested(&self) -> bool {
        let Some((last, earlier)) = self.changes.split_last() else { return false };
        !earlier.iter().all(|change| last.knew_of(change, self.causality)) || !self.conflicts(|_| false).is_empty()
    }

    /// Returns None unless the row [is contested](History::is_contested). Of two changes that are in conflict, now or
    /// after changes that follow the last, the later one is not before the stamp returned.
    pub fn contested_since(&self) -> Option<crate::Hlc> {
        let last = self.changes.last().filter(|_| self.is_contested())?.mark.hlc;
        Some(self.conflicts(|_| false).iter().map(RowConflict::stamp).fold(last, Ord::min))
    }

    fn overwritten<'a>(&'a self, fold: &Fold<'a, 'c, C>) -> Vec<RowConflict<'a>> {
        let mut unseen: BTreeMap<&str, Vec<Cell<'a>>> = BTreeMap::new();
        for change in self.changes.iter().filter(|change| fold.counts(change)) {
            for (column, value) in change.write().iter().flat_map(|write| &write.values) {
                if let Some(cell) = fold.cell(change, column, value).filter(|_| !self.crdts.contains(column)) {
                    let cells = unseen.entry(column).or_default();
                    cells.retain(|earlier| !change.knew_of(earlier.change, self.causality));
                    cells.push(cell);
                }
            }
        }
        let mut conflicts = Vec::new();
        for (column, cells) in unseen {
            let Some((winner, others)) = cells.split_last() else { continue };
            for other in others {
                let kind = if other.value() != winner.value() {
                    ConflictKind::Overwritten
                } else if [winner, other].into_iter().all(|cell| self.changes_number(fold, column, cell)) {
                    ConflictKind::Same
                } else {
                    continue;
                };
                conflicts.push(RowConflict {
                    kind,
                    column: Some(column),
                    winner: winner.change,
                    winner_value: winner.value().into_owned(),
                    other: other.change,
                    other_value: other.value().into_owned(),
                });
            }
        }
        conflicts
    }

    /// Returns true if a cell comes from an update that has replaced a number by another one, as an increment does.
    fn changes_number<'a>(&'a self, fold: &Fold<'a, 'c, C>, column: &'a str, cell: &Cell<'a>) -> bool {
        let update = cell.change;
        let (Action::Update(_), Some(after)) = (&update.action, number(&cell.value())) else { return false };
        self.value_before(fold, column, update).and_then(|before| number(&before)).is_some_and(|before| before != after)
    }

    /// Returns the value that a column had for the author of an update, if that is known.
    pub(super) fn value_before<'a>(
        &'a self,
        fold: &Fold<'a, 'c, C>,
        column: &'a str,
        update: &Change,
    ) -> Option<Cow<'a, Json>> {
        let earlier = self.changes.split_at(self.changes.partition_point(|change| change.mark < update.mark)).0;
        let before = (earlier.iter().rev().filter(|change| fold.counts(change)))
            .filter_map(|change| fold.cell(change, column, change.write()?.value(column)?))
            .find(|earlier| update.knew_of(earlier.change, self.causality));
        before.map(|earlier| earlier.value()).or(self.first.get(column).map(Cow::Borrowed))
    }

    /// Returns the amounts with which earlier living inserts have begun a sum that the last one has begun too.
    fn doubled<'a>(&'a self, fold: &Fold<'a, 'c, C>) -> Vec<RowConflict<'a>> {
        if fold.lives.len() < 2 {
            return Vec::new();
        }
        let mut begun: BTreeMap<&str, Vec<(&Change, &Decimal)>> = BTreeMap::new();
        for &insert in &fold.lives {
            for (column, amount) in insert.write().iter().flat_map(|write| &write.amounts) {
                let replaces_it = |change: &Change| {
                    change.write().is_some_and(|write| write.value(column).is_some())
                        && fold.counts(change)
                        && change.has_seen(insert, self.causality)
                };
                if *amount != Decimal::zero() && !self.changes.iter().any(replaces_it) {
                    begun.entry(column).or_default().push((insert, amount));
                }
            }
        }
        let mut conflicts = Vec::new();
        for (column, amounts) in begun {
            let Some((((winner, _), others), sum)) = amounts.split_last().zip(fold.row.cells.get(column)) else {
                continue;
            };
            conflicts.extend(others.iter().map(|(other, amount)| RowConflict {
                kind: ConflictKind::Twice,
                column: Some(column),
                winner,
                winner_value: sum.value().into_owned(),
                other,
                other_value: Json::String(amount.to_string()),
            }));
        }
        conflicts
    }

    fn deleted<'a>(&'a self, fold: &Fold<'a, 'c, C>) -> Vec<RowConflict<'a>> {
        let standing = || self.changes.iter().filter(|change| !fold.is_reverted(change));
        let deletes: Vec<_> = standing().filter(|change| change.action == Action::Delete).collect();
        let inserts: Vec<_> = standing().filter(|change| matches!(change.action, Action::Insert(_))).collect();
        let lost = standing().filter(|change| change.write().is_some() && !change.closes && !fold.counts(change));
        let knew = |one: &Change, other: &Change| one.knew_of(other, self.causality);
        let moves = Vec::from_iter(deletes.iter().filter(|delete| delete.departure.is_some()));
        // A row that has come back, and leaves again, does not take along what its first move had missed.
        let was_missed = |write: &Change, later: &Change| {
            let has_ended = |first: &Change| inserts.iter().all(|insert| !knew(write, insert) || knew(first, insert));
            let has_missed = |first: &Change| !knew(first, write) && !knew(write, first) && has_ended(first);
            later.departure.is_some() && moves.iter().any(|first| has_missed(first) && knew(later, first))
        };
        let lost = lost.filter(|write| !deletes.iter().rev().any(|it| knew(it, write) && !was_missed(write, it)));
        let conflict = |write: &'a Change| {
            let is_its_life = |insert: &&Change| match write.action {
                Action::Insert(_) => insert.id == write.id,
                _ => write.has_seen(insert, self.causality),
            };
            let lives: Vec<_> = inserts.iter().copied().filter(is_its_life).collect();
            let mut unknown = deletes.iter().filter(|delete| !write.knew_of(delete, self.causality));
            let delete = unknown.find(|delete| lives.iter().any(|insert| delete.has_seen(insert, self.causality)))?;
            Some(RowConflict::of_whole(ConflictKind::Deleted, delete, write))
        };
        let missed = |delete: &&'a Change| {
            let moved = moves
                .iter()
                .find(|moved| delete.departure.is_none() && !knew(moved, delete) && !knew(delete, moved))?;
            let how =
                if moved.departure == Some(Departure::Scope) { "moved to another scope" } else { "got another key" };
            let [winner_value, other_value] = [how, "deleted"].map(|it| Json::String(it.into()));
            let conflict = RowConflict::of_whole(ConflictKind::Deleted, moved, delete);
            Some(RowConflict { winner_value, other_value, ..conflict })
        };
        lost.filter_map(conflict).chain(deletes.iter().filter_map(missed)).collect()
    }

    fn clashes<'a>(&'a self, fold: &Fold<'a, 'c, C>) -> Vec<RowConflict<'a>> {
        let mut conflicts = Vec::new();
        for winner in self.changes.iter().filter(|change| change.clash.is_some() && !fold.is_reverted(change)) {
            let Some((clash, other)) = winner.clash.as_ref().zip(self.first_write(winner)) else { continue };
            let inserts_again = |change: &Change| {
                matches!(change.action, Action::Insert(_))
                    && !fold.is_reverted(change)
                    && change.has_seen(winner, self.causality)
            };
            match &winner.action {
                Action::Delete if self.changes.iter().any(inserts_again) => {}
                Action::Delete if fold.lives.is_empty() && !fold.is_reverted(other) => {
                    conflicts.push(RowConflict::of_whole(ConflictKind::Clash, winner, other));
                }
                Action::Yield(replaced) if fold.counts(other) => {
                    for (column, value) in other.write().iter().flat_map(|write| &write.values) {
                        let Some(cell) = fold.row.cells.get(column.as_str()) else { continue };
                        let is_undone = clash.undone.contains(column) && cell.change.mark < other.mark;
                        let is_replaced = cell.source == winner.id && replaced.columns().any(|name| name == column);
                        if (is_undone || is_replaced) && *cell.value() != *value {
                            conflicts.push(RowConflict {
                                kind: ConflictKind::Clash,
                                column: Some(column),
                                winner,
                                winner_value: cell.value().into_owned(),
                                other,
                                other_value: value.clone(),
                            });
                        }
                    }
                }
                _ => {}
            }
        }
        conflicts
    }

    /// Returns the insert or update that gave way in a clash, through any earlier replacements of its value.
    fn first_write<'a>(&'a self, settlement: &'a Change) -> Option<&'a Change> {
        let earlier = |change: &&Change| {
            let of = change.clash.as_ref()?.of;
            self.changes.iter().find(|other| other.id == of && other.mark < change.mark)
        };
        std::iter::successors(Some(settlement), earlier).find(|change| change.write().is_some())
    }
}

impl<'a> RowConflict<'a> {
    /// Returns the stamp of the later of the two events.
    pub fn stamp(&self) -> crate::Hlc {
        self.winner.mark.hlc.max(self.other.mark.hlc)
    }

    /// Returns true if both events have inserted the row.
    pub fn is_of_inserts(&self) -> bool {
        [self.winner, self.other].iter().all(|change| matches!(change.action, Action::Insert(_)))
    }

    pub(super) fn of_whole(kind: ConflictKind, winner: &'a Change, other: &'a Change) -> RowConflict<'a> {
        let write = other.write().cloned().unwrap_or_default();
        let amounts = write.amounts.into_iter().map(|(column, amount)| (column, Json::String(format!("add {amount}"))));
        let other_value = Json::Object(Object::of(write.values.into_iter().chain(amounts).collect()));
        RowConflict { kind, column: None, winner, winner_value: Json::Null, other, other_value }
    }
}

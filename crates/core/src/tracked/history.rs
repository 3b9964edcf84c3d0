//! The changes of one key, and what a table must write because of them.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::change::{Action, Change, Write};
use super::layout::FirstValues;
use super::row::{Cell, Fold, Row};
use crate::decimal::Decimal;
use crate::fold::{Causality, EventPosition, revert_id};
use crate::json::Json;

/// The changes of a key in total order, each id once.
#[derive(Debug, Clone)]
pub struct History<'c, C> {
    pub(super) changes: Vec<Change>,
    /// Columns of later events with a repeated id. A table that got such an event first has its values.
    repeated_columns: BTreeSet<String>,
    pub(super) first: &'c FirstValues,
    pub(super) crdts: &'c [String],
    pub(super) causality: &'c C,
}

/// A change of a column in a table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Patch<'a> {
    /// Set this value.
    Set(Cow<'a, Json>),
    /// Add this amount.
    Add(Decimal),
    /// Merge this CRDT value.
    Merge(Cow<'a, Json>),
    /// Set the column's default, since none of its writes counts any more, and it has no first value.
    Reset,
}

/// Returns the patches of updates, in total order, whose author had seen all other changes of their row. None if the
/// whole history is needed: for another change than an update, for a value of a column that is `summed` or `is_folded`,
/// and for an amount of a column that is not summed.
pub fn informed_patches<'a>(
    updates: &'a [Change],
    summed: &[String],
    is_folded: impl Fn(&String) -> bool,
) -> Option<BTreeMap<&'a str, Patch<'a>>> {
    let mut patches = BTreeMap::new();
    for update in updates {
        let Action::Update(write) = &update.action else { return None };
        for (column, value) in &write.values {
            if summed.contains(column) || is_folded(column) {
                return None;
            }
            patches.insert(column.as_str(), Patch::Set(Cow::Borrowed(value)));
        }
        for (column, amount) in &write.amounts {
            if !summed.contains(column) || is_folded(column) {
                return None;
            }
            let sum = match patches.get(column.as_str()) {
                Some(Patch::Add(earlier)) => earlier.plus(amount),
                _ => amount.clone(),
            };
            patches.insert(column.as_str(), Patch::Add(sum));
        }
    }
    Some(patches)
}

/// Returns the patches of an insert that is the only life of its row. None if it writes a column twice.
pub fn patches_of_insert<'a>(insert: &'a Write, first: &'a FirstValues) -> Option<BTreeMap<&'a str, Patch<'a>>> {
    let set = |(column, value): (&'a String, &'a Json)| (column.as_str(), Patch::Set(Cow::Borrowed(value)));
    let mut patches = BTreeMap::from_iter(insert.values.iter().map(|(column, value)| set((column, value))));
    for (column, amount) in &insert.amounts {
        patches.insert(column, Patch::Add(amount.clone())).is_none().then_some(())?;
    }
    for (column, patch) in first.iter().map(set) {
        patches.entry(column).or_insert(patch);
    }
    Some(patches)
}

impl<'c, C: Causality> History<'c, C> {
    /// Orders the changes of a key. `crdts` are the columns whose values merge.
    pub fn new(mut changes: Vec<Change>, crdts: &'c [String], causality: &'c C) -> Self {
        changes.retain(|change| change.carried.is_none() || change.mark.is_carried());
        changes.sort_unstable_by_key(|change| (change.id, change.mark));
        let mut repeated_columns = BTreeSet::new();
        changes.dedup_by(|later, first| {
            if later.id == first.id {
                first.others.push(later.mark);
                repeated_columns.extend(later.write().into_iter().flat_map(Write::columns).map(str::to_owned));
            }
            later.id == first.id
        });
        changes.sort_unstable_by_key(|change| change.mark);
        History { changes, repeated_columns, first: const { &FirstValues::new() }, crdts, causality }
    }

    /// Sets the values that columns have while no change speaks of them, and from which their sums count.
    pub fn with_first_values(self, first: &'c FirstValues) -> Self {
        History { first, ..self }
    }

    /// Returns the changes.
    pub fn changes(&self) -> &[Change] {
        &self.changes
    }

    pub(super) fn fold(&self) -> Fold<'_, 'c, C> {
        Fold::of(&self.changes, self.first, self.crdts, self.causality)
    }

    /// Returns the row, or None if there is none.
    pub fn row(&self) -> Option<Row<'_>> {
        let fold = self.fold();
        (!fold.lives.is_empty()).then_some(fold.row)
    }

    /// Passes each change to `found`, with the row after it.
    pub fn each_state<E>(&self, mut found: impl FnMut(&Change, Option<&Row<'_>>) -> Result<(), E>) -> Result<(), E> {
        let mut fold = Fold::of(&[], self.first, self.crdts, self.causality);
        for (at, change) in self.changes.iter().enumerate() {
            match change.action {
                Action::Update(_) => fold.take(change),
                _ => fold = Fold::of(self.changes.split_at(at + 1).0, self.first, self.crdts, self.causality),
            }
            found(change, (!fold.lives.is_empty()).then_some(&fold.row))?;
        }
        Ok(())
    }

    /// Returns the patches for a table that lacks the new changes, or None if there is no row.
    pub fn patches(&self, is_new: impl Fn(&EventPosition) -> bool) -> Option<BTreeMap<&str, Patch<'_>>> {
        let row = self.row()?;
        let are_updates = self.are_updates(&is_new);
        let writes = self.changes.iter().filter(|change| !are_updates || is_new(&change.mark));
        let mut patches = BTreeMap::new();
        let others = self.repeated_columns.iter().chain(self.first.keys()).map(String::as_str).filter(|_| !are_updates);
        for column in writes.filter_map(Change::write).flat_map(Write::columns).chain(others) {
            let value = || row.cells.get(column).map(Cell::value).or(self.first.get(column).map(Cow::Borrowed));
            patches.entry(column).or_insert_with(|| value().map_or(Patch::Reset, Patch::Set));
        }
        Some(patches)
    }

    /// Like [`History::patches`] for an existing row, from a history without the updates before the first new change.
    /// So the cost does not grow with the age of a row. Returns None if the whole history is needed.
    ///
    /// `summed` are the columns to which amounts may ever have been added. No change may have the id of an update that
    /// was left out. Inserts before the first new change may lack their values.
    pub fn recent_patches(
        &self,
        is_new: impl Fn(&EventPosition) -> bool,
        summed: &[String],
    ) -> Option<BTreeMap<&str, Patch<'_>>> {
        let fold = self.fold();
        if fold.lives.is_empty() || !self.are_updates(&is_new) {
            return None;
        }
        let mut patches = BTreeMap::new();
        for change in self.changes.iter().skip_while(|change| !is_new(&change.mark)) {
            let Some(write) = change.write().filter(|_| fold.counts(change)) else { continue };
            for (column, _) in &write.values {
                let cell = fold.row.cells.get(column.as_str()).filter(|_| !summed.contains(column))?;
                if self.crdts.contains(column) {
                    patches.insert(column.as_str(), Patch::Merge(cell.value()));
                } else if cell.change.id == change.id && is_new(&change.mark) {
                    patches.insert(column.as_str(), Patch::Set(cell.value()));
                }
            }
            for (column, amount) in &write.amounts {
                if !summed.contains(column) {
                    return None;
                }
                if is_new(&change.mark)
                    && let Patch::Add(sum) = patches.entry(column.as_str()).or_insert(Patch::Add(Decimal::zero()))
                {
                    *sum = sum.plus(amount);
                }
            }
        }
        Some(patches)
    }

    /// Returns true if all new changes are updates with ids of their own.
    fn are_updates(&self, is_new: &impl Fn(&EventPosition) -> bool) -> bool {
        let mut new = self.changes.iter().filter(|change| is_new(&change.mark) || change.others.iter().any(is_new));
        new.all(|change| matches!(change.action, Action::Update(_)) && change.others.is_empty())
    }

    /// Returns the changes that are neither reverts nor reverted.
    pub fn standing(&self) -> Vec<&Change> {
        let fold = self.fold();
        self.changes.iter().filter(|change| change.action != Action::Revert && !fold.is_reverted(change)).collect()
    }

    /// Returns the id that a revert must name to take out a standing change: its own, or that of its last revert.
    pub fn to_revert(&self, change: &Change) -> Uuid {
        let next = |id: &Uuid| Some(revert_id(id)).filter(|id| self.holds(id));
        std::iter::successors(Some(change.id), next).last().unwrap_or(change.id)
    }

    /// Returns a column with a CRDT type whose change in one of the `reverted` updates a later update has merged in.
    pub fn merged_into_later(&self, reverted: impl Fn(&Uuid) -> bool) -> Option<&'c str> {
        let fold = self.fold();
        let is_merged = |column: &&String| {
            let writes =
                |one: &&Change| fold.counts(one) && one.write().is_some_and(|write| write.value(column).is_some());
            let (going, staying): (Vec<_>, Vec<_>) =
                self.changes.iter().filter(writes).partition(|one| reverted(&one.id));
            let mut updates = going.iter().filter(|one| matches!(one.action, Action::Update(_)));
            updates.any(|update| staying.iter().any(|later| later.has_seen(update, self.causality)))
        };
        self.crdts.iter().find(is_merged).map(String::as_str)
    }

    /// Returns true if a change has this id.
    pub fn holds(&self, id: &Uuid) -> bool {
        self.changes.iter().any(|change| change.id == *id)
    }

    /// Returns the standing changes that no table can have written, each with the reason why it has no effect.
    pub fn invalid(&self) -> Vec<(&Change, &'static str)> {
        let inserts: Vec<_> = self.changes.iter().filter(|change| matches!(change.action, Action::Insert(_))).collect();
        let reason = |change: &Change| match change.action {
            Action::Invalid(reason) => Some(reason),
            Action::Update(_) if !inserts.iter().any(|insert| change.has_seen(insert, self.causality)) => {
                Some("it updates a row that its author did not have")
            }
            _ => None,
        };
        self.standing().into_iter().filter_map(|change| Some((change, reason(change)?))).collect()
    }
}

//! The carried row of a key, and the changes that count under a cut.
//!
//! Invariant: a cut changes no row, nor the effect of any later write whose author had all that it covers.

use uuid::Uuid;

use super::change::{Action, Change};
use super::cut::{Carried, Cut};
use super::history::History;
use super::row::{Fold, Row};
use super::{ADD, CARRIED};
use crate::Hlc;
use crate::fold::{Causality, EventPosition, revert_id};
use crate::json::{Json, Object};

/// The part of a key in a cut.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Carry {
    /// The covered events give no row.
    Nothing,
    /// The event to append.
    Row {
        /// Follows from the cut and the row, so a row that is carried twice counts once.
        id: Uuid,
        /// The row, as an insert has it.
        data: Object,
        /// A [`Carried`].
        meta: Json,
    },
    /// A later event tells covered ones apart, so the cut must end before this stamp.
    Straddled(Hlc),
}

impl Cut {
    /// Returns true if a change, as it was read, counts under this cut.
    pub fn counts(&self, change: &Change) -> bool {
        change.carried.as_ref().map_or_else(|| !self.covers(&change.mark), |carried| self.owns(carried, &change.mark))
    }

    /// Returns those changes of a key that count, with its carried row in the place of the row's inserts.
    pub fn apply(&self, changes: Vec<Change>) -> Vec<Change> {
        let (carried, mut others): (Vec<_>, Vec<_>) =
            changes.into_iter().filter(|change| self.counts(change)).partition(|change| change.carried.is_some());
        others.extend(carried.into_iter().min_by_key(|change| change.mark).and_then(placed));
        others
    }
}

fn placed(change: Change) -> Option<Change> {
    let (mark, others) = change.carried.as_ref()?.inserts.split_first()?;
    Some(Change { mark: *mark, author: mark.site, others: others.to_vec(), ..change })
}

impl<C: Causality> History<'_, C> {
    /// Returns the part of this key in a new cut, which covers all that the present one does.
    pub fn carry(&self, cut: &Cut) -> Carry {
        let (mut old, mut later): (Vec<_>, Vec<_>) =
            self.changes.iter().cloned().partition(|one| cut.covers(&one.mark));
        let stamp = |change: &Change| change.carried.as_ref().map_or(change.mark.hlc, |carried| carried.last);
        let Some(last) = old.iter().map(stamp).max() else { return Carry::Nothing };
        // The later copy of an id would count as an event of its own.
        if let Some(repeated) = old.iter().find(|change| !change.others.iter().all(|mark| cut.covers(mark))) {
            return Carry::Straddled(repeated.mark.hlc);
        }
        // These count in the place of the writes that they name.
        old.extend(later.iter().filter(|change| matches!(change.action, Action::Revert | Action::Yield(_))).cloned());
        old.sort_by_key(|change| change.mark);
        let fold = Fold::of(&old, self.first, self.crdts, self.causality);
        if let Some(missed) = later.iter().filter_map(|change| self.first_missed(&fold, change)).min() {
            return Carry::Straddled(missed);
        }
        let carry = fold.lives.first().map_or(Carry::Nothing, |first| {
            let marks = fold.lives.iter().flat_map(|insert| insert.others.iter().chain([&insert.mark]));
            let mut inserts = Vec::from_iter(marks.map(|at| EventPosition { epoch: EventPosition::NO_EPOCH, ..*at }));
            inserts.sort();
            let was = fold.lives.iter().find_map(|insert| insert.was.clone());
            let (id, data) = (Uuid::new_v5(&cut.id, first.id.as_bytes()), data_of(&fold.row));
            let meta = Carried { cut: cut.id, inserts, last, was }.to_json();
            later.extend(placed(Change::read(id, first.mark, CARRIED, Some(data.entries().to_vec()), Some(&meta))));
            Carry::Row { id, data, meta }
        });
        let after = History::new(later, self.crdts, self.causality).with_first_values(self.first);
        if after.has_row_of(self) { carry } else { Carry::Straddled(last) }
    }

    /// Returns the stamp of the first write that a change has not seen, although it ends others that would be carried
    /// as one with it: inserts that it deletes, or amounts of a sum that it sets.
    fn first_missed(&self, old: &Fold<'_, '_, C>, change: &Change) -> Option<Hlc> {
        let is_seen = |other: &Change| change.has_seen(other, self.causality);
        let deletes = change.action == Action::Delete && old.lives.iter().any(|insert| is_seen(insert));
        let values = change.write().into_iter().flat_map(|write| &write.values);
        let amounts = values.filter_map(|(column, _)| old.amounts.get(column.as_str())).flatten().map(|(of, _)| of);
        old.lives.iter().filter(|_| deletes).chain(amounts).filter(|one| !is_seen(one)).map(|one| one.mark.hlc).min()
    }

    /// Returns true if two histories give the same row.
    pub fn has_row_of(&self, other: &Self) -> bool {
        self.row().as_ref().map(data_of) == other.row().as_ref().map(data_of)
    }

    /// Returns the reverts that came after a cut had covered their events, and so do nothing.
    pub fn too_late_for(&self, cut: &Cut) -> Vec<&Change> {
        let is_unknown = |change: &&Change| change.action == Action::Revert && !cut.knows(&change.mark.dot(cut.stream));
        let names_none = |revert: &&Change| self.changes.iter().all(|change| revert_id(&change.id) != revert.id);
        self.changes.iter().filter(is_unknown).filter(names_none).collect()
    }
}

/// Returns a row as the data of an insert.
fn data_of(row: &Row<'_>) -> Object {
    let members = |are_sums: bool| {
        let cells = row.cells.iter().filter(move |(_, cell)| cell.is_sum() == are_sums);
        Vec::from_iter(cells.map(|(column, cell)| ((*column).to_owned(), cell.value().into_owned())))
    };
    let (mut values, sums) = (members(false), members(true));
    values.extend((!sums.is_empty()).then(|| (ADD.to_owned(), Json::Object(Object::of(sums)))));
    Object::of(values)
}

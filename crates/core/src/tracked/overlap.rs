//! Concurrent transactions on one row, of which one server would have made the second wait and then see the first.
//!
//! Invariants: an overlap stays until it is closed or one of its events is reverted, whatever is written later. An
//! event loses each column once, so the list does not grow with the square of a cut's length.

use std::collections::{BTreeMap, BTreeSet};

use super::change::{Action, Change};
use super::conflict::{ConflictKind, RowConflict};
use super::history::History;
use super::names::snake_case;
use super::number;
use super::row::Fold;
use crate::Hlc;
use crate::fold::Causality;
use crate::id::{Run, SiteId};
use crate::json::Json;
use crate::timestamp::Micros;

/// Distance from its event's stamp within which a time is that of writing.
const WRITING_MS: u64 = 600_000;

/// The part that a column has in overlaps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Weight {
    /// Counts in no event.
    Quiet,
    /// A sum or a CRDT value, which loses nothing as long as its row lives.
    Merging,
    /// Counts in marked events.
    Plain,
    /// The counter of one site, which counts in all events.
    Counter,
}

/// Tells whether the author of a later change knew an earlier one, or a person has closed their overlaps.
pub(super) type Knew<'k> = &'k dyn Fn(&Change, &Change) -> bool;

/// Changes by the runs of their authors, each in order. Whoever knew one of a run knew the earlier ones.
#[derive(Default)]
pub(super) struct ByRun<'a>(BTreeMap<(SiteId, Run), Vec<&'a Change>>);

impl<'a> ByRun<'a> {
    pub(super) fn push(&mut self, change: &'a Change) {
        self.0.entry((change.mark.site, change.mark.lane.run())).or_default().push(change);
    }

    /// Takes out the changes that the author of a later one did not know, and of which `is_taken` holds.
    pub(super) fn take_unknown(
        &mut self,
        later: &Change,
        knew: Knew<'_>,
        is_taken: impl Fn(&Change) -> bool,
    ) -> Vec<&'a Change> {
        let mut taken = Vec::new();
        for run in self.0.values_mut() {
            let from = run.iter().rposition(|one| knew(later, one)).map_or(0, |at| at + 1);
            taken.extend(run.extract_if(from.., |one| is_taken(one)));
        }
        taken
    }

    /// Returns a change that the author of a later one did not know.
    fn any_unknown(&self, later: &Change, knew: Knew<'_>) -> Option<&'a Change> {
        self.0.values().filter_map(|run| run.last().copied()).find(|one| !knew(later, one))
    }
}

impl<'c, C: Causality> History<'c, C> {
    /// Returns the open overlaps of the row.
    pub fn overlaps(&self, weight: impl Fn(&str) -> Weight) -> Vec<RowConflict<'_>> {
        let fold = self.fold();
        let standing = Vec::from_iter(self.changes.iter().filter(|one| one.clash.is_none() && !fold.is_reverted(one)));
        let knew = self.knew_or_closed(&fold);
        let mut overlaps = Self::in_columns(&standing, &knew, &weight);
        overlaps.extend(Self::with_deletes(&fold, &standing, &knew, &weight));
        overlaps.extend(self.of_inserts(&standing, &knew, &weight));
        overlaps
    }

    /// Returns the concurrent inserts of the row by applications, whatever their values are.
    pub fn repeated_inserts(&self) -> Vec<RowConflict<'_>> {
        if self.changes.iter().filter(|one| one.is_new_row()).nth(1).is_none() {
            return Vec::new();
        }
        let fold = self.fold();
        let mut inserts = ByRun::default();
        let mut found = Vec::new();
        let knew = self.knew_or_closed(&fold);
        for change in self.changes.iter().filter(|one| one.is_new_row() && fold.counts(one)) {
            let repeated = inserts.take_unknown(change, &knew, |_| true).into_iter();
            found.extend(repeated.map(|other| RowConflict::of_whole(ConflictKind::Overlap, change, other)));
            inserts.push(change);
        }
        found
    }

    /// Returns a [`Knew`]. A closed overlap must not use up its earlier event, which a later arrival may overlap too.
    pub(super) fn knew_or_closed<'a>(
        &'a self,
        fold: &Fold<'_, 'c, C>,
    ) -> impl Fn(&Change, &Change) -> bool + use<'a, 'c, C> {
        let closings = Vec::from_iter(self.changes.iter().filter(|one| one.closes && !fold.is_reverted(one)));
        move |later: &Change, earlier: &Change| {
            let saw_both =
                |closing: &&Change| [later, earlier].iter().all(|it| closing.has_seen_at(&it.mark, self.causality));
            later.knew_of(earlier, self.causality) || closings.iter().any(saw_both)
        }
    }

    /// Returns the open overlaps in which a write has lowered a counter that was not its author's to keep.
    pub fn lowerings(&self, counter: &str, is_foreign: impl Fn(&Change) -> bool) -> Vec<RowConflict<'_>> {
        let (fold, mut last, mut found) = (self.fold(), None, Vec::<RowConflict<'_>>::new());
        for change in self.changes.iter().filter(|one| !fold.is_reverted(one)) {
            found.retain(|one| !(change.closes && change.has_seen_at(&one.winner.mark, self.causality)));
            last = last.filter(|_| change.action != Action::Delete);
            let mut values = change.write().into_iter().flat_map(|write| &write.values);
            let Some((column, value)) = values.find(|(column, _)| column == counter) else { continue };
            if let Some((other, before)) = last.replace((change, value))
                && is_foreign(change)
                && number(value) < number(before)
            {
                let (kind, column) = (ConflictKind::Overlap, Some(column.as_str()));
                let (winner_value, other_value) = (value.clone(), before.clone());
                found.push(RowConflict { kind, column, winner: change, winner_value, other, other_value });
            }
        }
        found
    }

    /// Returns the marked updates that have lost a value, or whose value another marked one has written too.
    fn in_columns<'a>(
        standing: &[&'a Change],
        knew: Knew<'_>,
        weight: &impl Fn(&str) -> Weight,
    ) -> Vec<RowConflict<'a>> {
        let (mut marked, mut found) = (BTreeMap::<&str, ByRun<'a>>::new(), Vec::new());
        let mut filled = BTreeSet::new();
        for &change in standing {
            let values = change.write().map_or(&[][..], |write| &write.values);
            let is_time = |value| is_time_of_writing(value, change.mark.hlc);
            for (column, value) in values {
                let was_empty = if *value == Json::Null { filled.remove(column) } else { filled.insert(column) };
                let is_marked = match weight(column) {
                    Weight::Quiet | Weight::Merging => continue,
                    Weight::Plain => change.is_marked,
                    Weight::Counter => matches!(change.action, Action::Update(_)),
                };
                let value_of = |other: &Change| other.write().and_then(|write| write.value(column)).cloned();
                let earlier = marked.entry(column).or_default();
                let overlaps = |other: &Change| is_marked || value_of(other).as_ref() != Some(value);
                found.extend(earlier.take_unknown(change, knew, overlaps).into_iter().map(|other| RowConflict {
                    kind: ConflictKind::Overlap,
                    column: Some(column),
                    winner: change,
                    winner_value: value.clone(),
                    other,
                    other_value: value_of(other).unwrap_or(Json::Null),
                }));
                // A time that is all of a change, and fills an empty column, is a flag like `paid_at`.
                let is_flag =
                    || was_empty && !is_named_like_last_write(column) && values.iter().all(|it| is_time(&it.1));
                if is_marked && (!is_time(value) || is_flag()) {
                    earlier.push(change);
                }
            }
        }
        found
    }

    /// Returns the marked updates that have lost their row, and the marked deletes that another has repeated.
    fn with_deletes<'a>(
        fold: &Fold<'_, 'c, C>,
        standing: &[&'a Change],
        knew: Knew<'_>,
        weight: &impl Fn(&str) -> Weight,
    ) -> Vec<RowConflict<'a>> {
        let (mut deletes, mut marked, mut found) = (ByRun::default(), ByRun::default(), Vec::new());
        for &change in standing {
            match &change.action {
                Action::Delete => {
                    let overlaps = |other: &Change| change.is_marked || other.action != Action::Delete;
                    found.extend(marked.take_unknown(change, knew, overlaps).iter().map(|it| (change, *it)));
                    deletes.push(change);
                    if change.is_marked {
                        marked.push(change);
                    }
                }
                Action::Update(write)
                    if change.is_marked
                        && !fold.counts(change)
                        && write.columns().any(|column| weight(column) != Weight::Quiet) =>
                {
                    match deletes.any_unknown(change, knew) {
                        Some(delete) => found.push((delete, change)),
                        None => marked.push(change),
                    }
                }
                _ => {}
            }
        }
        found.into_iter().map(|(delete, other)| RowConflict::of_whole(ConflictKind::Overlap, delete, other)).collect()
    }

    /// Returns the inserts whose values a concurrent insert has replaced.
    fn of_inserts<'a>(
        &self,
        standing: &[&'a Change],
        knew: Knew<'_>,
        weight: &impl Fn(&str) -> Weight,
    ) -> Vec<RowConflict<'a>> {
        let (mut inserts, mut found) = (ByRun::default(), Vec::new());
        for &change in standing {
            let Action::Insert(write) = &change.action else { continue };
            let is_replaced = |other: &Change| {
                let differs = |(column, value): &(String, Json)| {
                    // A restored site may begin one counter twice.
                    let repeats = weight(column) == Weight::Counter && other.mark.site == change.mark.site;
                    matches!(weight(column), Weight::Plain | Weight::Counter)
                        && write.value(column).is_some_and(|later| later != value || repeats)
                        && !is_time_of_writing(value, other.mark.hlc)
                };
                let deletes_only_one = |delete: &&Change| {
                    delete.action == Action::Delete
                        && delete.has_seen(other, self.causality) != delete.has_seen(change, self.causality)
                };
                other.write().is_some_and(|it| it.values.iter().any(differs)) && !standing.iter().any(deletes_only_one)
            };
            let replaced = inserts.take_unknown(change, knew, is_replaced);
            found.extend(replaced.into_iter().map(|other| RowConflict::of_whole(ConflictKind::Overlap, change, other)));
            inserts.push(change);
        }
        found
    }
}

/// Returns true for names such as `updated_at`.
pub fn is_named_like_last_write(column: &str) -> bool {
    let name = snake_case(column);
    ["updat", "modif", "chang", "edit", "writ", "last", "latest", "touch", "seen"].iter().any(|it| name.contains(it))
}

/// Returns true for a timestamp, or seconds, milliseconds or microseconds since 1970, near the stamp of its event.
pub fn is_time_of_writing(value: &Json, stamp: Hlc) -> bool {
    let is_near = |ms: i64| ms.abs_diff(stamp.millis().cast_signed()) <= WRITING_MS;
    match value {
        // Under a clock in 1970, any small number would be a time.
        Json::Number(number) => {
            let whole = number.as_str().split('.').next().and_then(|whole| whole.parse::<i64>().ok());
            let in_ms = |whole: i64| [whole.saturating_mul(1_000), whole, whole / 1_000];
            whole.is_some_and(|whole| whole >= 1_000_000_000 && in_ms(whole).into_iter().any(is_near))
        }
        Json::String(text) if text.len() < 40 && text.contains(':') => {
            let time = text.parse::<Micros>().or_else(|_| format!("{text}Z").parse());
            time.is_ok_and(|time| is_near(time.get() / 1_000))
        }
        _ => false,
    }
}

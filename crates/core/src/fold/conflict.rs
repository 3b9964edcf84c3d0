//! Conflicts between authors who did not know of each other: writes that lost a `lww` column to a concurrent write, and
//! rows that one author deleted while another changed them.
//!
//! Invariant: conflicts are a function of the key's events, as rows are, so every site shows the same ones. An event
//! whose author has seen both sides resolves the conflict. `specification::conflicts` and
//! `specification::delete_conflicts` define conflicts, in slow and simple code.

use super::Fold;
use super::causal::Latest;
use super::event::{Effect, FoldEvent, Operation, placed};
use super::life::Life;
use super::position::{Causality, EventPosition, Marks};
use super::rank::Rank;
use crate::datum::Datum;

/// A write that lost to a concurrent one: neither author knew of the other's write.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conflict {
    /// The column, counted from 0.
    pub column: usize,
    /// The write that won the column.
    pub winner: EventPosition,
    /// Value of the winner.
    pub winner_value: Option<Datum>,
    /// The write that lost.
    pub other: EventPosition,
    /// Value of the write that lost.
    pub other_value: Option<Datum>,
}

/// A row that was deleted and still exists, with the changes that the delete had not seen and without those that it
/// had.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct DeleteConflict {
    /// The last event of the row, whose author did not know of the delete.
    pub event: EventPosition,
    /// The delete.
    pub delete: EventPosition,
}

/// A live write.
struct Write<'a> {
    marks: Marks,
    rank: Rank,
    value: &'a Option<Datum>,
}

/// Returns the conflicts of a row with deletes, in total order. A live event and a delete are in conflict if neither
/// has seen the other, no other live event has seen the event, no other delete has seen the delete, and the event's
/// author saw something in the row that the delete removed. O(events × runs³). A view with `begin` has no such
/// conflicts, since its deletes win.
pub fn delete_conflicts(events: &[FoldEvent], causality: &impl Causality) -> Vec<DeleteConflict> {
    let events = &*placed(events);
    let (deletes, others): (Vec<&FoldEvent>, Vec<&FoldEvent>) =
        events.iter().partition(|event| event.effect == Effect::Delete);
    let last_deletes = latest(deletes.iter().copied());
    let living: Vec<&FoldEvent> =
        others.iter().filter(|event| !last_deletes.has_seen(&event.marks(), causality)).copied().collect();
    let last_living = latest(living.iter().copied());
    let mut conflicts = Vec::new();
    for event in living.iter().filter(|event| !last_living.has_seen(&event.marks(), causality)) {
        let known = latest(deletes.iter().copied().filter(|delete| delete.marks().seen_by(&event.mark, causality)));
        // Events that the author saw in the row.
        let shown = others.iter().map(|other| other.marks());
        let shown = shown.filter(|marks| marks.seen_by(&event.mark, causality) && !known.has_seen(marks, causality));
        let shown: Vec<Marks> = shown.collect();
        let is_open = |delete: &&&FoldEvent| {
            let marks = delete.marks();
            !marks.seen_by(&event.mark, causality)
                && !last_deletes.has_seen(&marks, causality)
                && shown.iter().any(|marks| marks.seen_by(&delete.mark, causality))
        };
        let open = deletes.iter().filter(is_open);
        conflicts.extend(open.map(|delete| DeleteConflict { event: event.mark, delete: delete.mark }));
    }
    conflicts.retain(|conflict| !conflict.event.is_carried());
    conflicts.sort();
    conflicts
}

/// Returns true if a key has a conflict, or may get one from events that [`RowState::is_contested_by`] lets pass: the
/// winner of a `lww` column is not the only write that no other has seen, or a last event has not seen a delete.
///
/// [`RowState::is_contested_by`]: super::RowState::is_contested_by
pub fn is_contested(folds: &[Fold], events: &[FoldEvent], causality: &impl Causality) -> bool {
    let events = &*placed(events);
    if events.iter().any(|event| event.effect.life().is_some()) {
        return is_contested(folds, &Life::of(folds, events, causality).1, causality);
    }
    let deletes = latest(events.iter().filter(|event| event.effect == Effect::Delete));
    let lives = |event: &&FoldEvent| event.effect != Effect::Delete && !deletes.has_seen(&event.marks(), causality);
    let living: Vec<&FoldEvent> = events.iter().filter(lives).collect();
    let last_living = latest(living.iter().copied());
    let misses_a_delete = |event: &&FoldEvent| {
        !deletes.are_seen_by(&event.mark, causality) && !last_living.has_seen(&event.marks(), causality)
    };
    let has_rival = |column: usize| {
        let (writes, mut last) = (writes(column, &living), Latest::default());
        writes.iter().for_each(|write| last.note(write.marks.first));
        let winner = writes.iter().max_by_key(|write| (&write.rank, write.marks.first)).map(|write| write.marks.first);
        writes.iter().any(|write| Some(write.marks.first) != winner && !last.has_seen(&write.marks, causality))
    };
    living.iter().any(misses_a_delete) || folds.iter().enumerate().any(|(at, fold)| *fold == Fold::Lww && has_rival(at))
}

/// Returns the last event of each run.
fn latest<'a>(events: impl Iterator<Item = &'a FoldEvent>) -> Latest {
    let mut latest = Latest::default();
    events.for_each(|event| latest.note(event.mark));
    latest
}

/// Returns the conflicts of a row by column, then in total order: writes of another value than the winner's that have
/// not seen the winner and that no other write has seen. O(writes × runs that write).
pub fn conflicts(folds: &[Fold], events: &[FoldEvent], causality: &impl Causality) -> Vec<Conflict> {
    let events = &*placed(events);
    if events.iter().any(|event| event.effect.life().is_some()) {
        return conflicts(folds, &Life::of(folds, events, causality).1, causality);
    }
    let deletes = latest(events.iter().filter(|event| event.effect == Effect::Delete));
    let lives = |event: &&FoldEvent| event.effect != Effect::Delete && !deletes.has_seen(&event.marks(), causality);
    let living: Vec<&FoldEvent> = events.iter().filter(lives).collect();
    let columns = folds.iter().enumerate().filter(|(_, fold)| **fold == Fold::Lww);
    columns.flat_map(|(column, _)| of_column(column, &writes(column, &living), causality)).collect()
}

fn writes<'a>(column: usize, living: &[&'a FoldEvent]) -> Vec<Write<'a>> {
    let written = |event: &&'a FoldEvent| {
        let Effect::Fold(columns) = &event.effect else { return None };
        columns.get(column)?.iter().find_map(|operation| match operation {
            Operation::Write { by, value } => Some(Write { marks: event.marks(), rank: Rank::of(by), value }),
            _ => None,
        })
    };
    living.iter().filter_map(written).collect()
}

fn of_column(column: usize, writes: &[Write<'_>], causality: &impl Causality) -> Vec<Conflict> {
    let Some(winner) = writes.iter().max_by_key(|write| (&write.rank, write.marks.first)) else { return Vec::new() };
    let mut latest = Latest::default();
    writes.iter().for_each(|write| latest.note(write.marks.first));
    let stands = |other: &&Write<'_>| {
        other.value != winner.value
            && !winner.marks.first.is_carried()
            && !other.marks.first.is_carried()
            && !winner.marks.seen_by(&other.marks.first, causality)
            && !latest.has_seen(&other.marks, causality)
    };
    let mut conflicts: Vec<Conflict> = writes
        .iter()
        .filter(stands)
        .map(|other| Conflict {
            column,
            winner: winner.marks.first,
            winner_value: winner.value.clone(),
            other: other.marks.first,
            other_value: other.value.clone(),
        })
        .collect();
    conflicts.sort_by_key(|conflict| conflict.other);
    conflicts
}

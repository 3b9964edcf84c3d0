//! The life of a row, in views with `begin`: a beginning lives until a delete has seen it, and any other event counts
//! while a beginning lives that it has seen.
//!
//! Invariant: this file only decides which operations count; columns fold them as in any view. For the events of a
//! tracked table the result is the row of [`crate::tracked::History`].

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::Fold;
use super::event::{Effect, FoldEvent, Operation};
use super::position::{Causality, EventPosition, Marks};
use super::row::RefoldReason;
use crate::bytes::{Ascending, DecodeError, Reader, put_varint};
use crate::clock::Clock;
use crate::datum::Datum;

/// Effect of an event in a view with `begin`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LifeEffect {
    /// Id of the event.
    pub id: Uuid,
    /// Events that the author had seen besides those in the event's context.
    pub seen: Clock,
    /// Effect on the row.
    pub action: LifeAction,
}

/// Effect of an event on the life and the columns of a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LifeAction {
    /// Applies operations to the columns.
    Write {
        /// True for a beginning.
        begins: bool,
        /// Type of the event.
        kind: String,
        /// Operations of each column. In a `sum`, [`Operation::Write`] is a total: it stands for earlier totals, and
        /// for the amounts that it has seen.
        columns: Vec<Vec<Operation>>,
    },
    /// Ends the beginnings that it has seen.
    Delete,
    /// Replaces or undoes values that another event has written.
    Yield {
        /// Id of a write, or of an earlier replacement.
        of: Uuid,
        /// The changes. Of several for one value, the first in total order counts.
        replacements: Vec<Replacement>,
    },
}

/// A change of the value in an [`Operation::Write`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Replacement {
    /// The column, counted from 0.
    pub column: usize,
    /// Type that the write must have; None for any.
    pub kind: Option<String>,
    /// The new value, which may be NULL; None undoes the write.
    pub value: Option<Option<Datum>>,
}

/// State that decides whether further events of a key count.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Life {
    /// The beginnings that live, in total order.
    beginnings: Vec<Marks>,
    /// The last event, whether it counts or not. No event has seen a later one.
    last: Option<EventPosition>,
    /// The last event with a total.
    last_total: Option<EventPosition>,
    /// Ids of the events that have yielded.
    yielded: BTreeSet<Uuid>,
}

/// Change of a row's columns because of one more event.
pub(super) enum Verdict<'a> {
    Ignore,
    Apply(&'a [Vec<Operation>]),
    Clear,
    Refold(RefoldReason),
}

/// A write that counts, with the operations that are left of it.
struct Counted<'a> {
    event: &'a FoldEvent,
    effect: &'a LifeEffect,
    columns: Vec<Vec<Operation>>,
}

/// Replacements in total order, each with the id of its event, by the event and the column that they change.
type Replacements<'a> = BTreeMap<(Uuid, usize), Vec<(Uuid, &'a Replacement)>>;

impl LifeEffect {
    /// Returns true if this event, which stands at `at`, has seen another one.
    fn has_seen(&self, at: &EventPosition, other: &Marks, causality: &impl Causality) -> bool {
        let is_named = |mark: &EventPosition| self.seen.iter().any(|head| self.seen.covers(&mark.dot(head.stream)));
        other.all().any(|mark| mark < at && is_named(mark)) || other.seen_by(at, causality)
    }
}

impl Life {
    /// Returns the life that all events of a key give, and the events that count, in total order and with the effects
    /// of a view without `begin`. O(events × live beginnings).
    pub(super) fn of(folds: &[Fold], events: &[FoldEvent], causality: &impl Causality) -> (Life, Vec<FoldEvent>) {
        let mut events: Vec<_> = events.iter().filter_map(|event| Some((event, event.effect.life()?))).collect();
        events.sort_by_key(|(event, _)| event.mark);
        let (mut life, mut all) = (Life::default(), Replacements::new());
        for (event, effect) in &events {
            life.last = Some(event.mark);
            match &effect.action {
                LifeAction::Write { begins, columns, .. } => {
                    life.beginnings.extend(begins.then(|| event.marks()));
                    life.last_total =
                        has_total(folds.iter().copied(), columns).then_some(event.mark).or(life.last_total);
                }
                LifeAction::Delete => life.beginnings.retain(|one| !effect.has_seen(&event.mark, one, causality)),
                LifeAction::Yield { of, replacements } => {
                    life.yielded.insert(*of);
                    replacements
                        .iter()
                        .for_each(|one| all.entry((*of, one.column)).or_default().push((effect.id, one)));
                }
            }
        }
        let mut counted = Vec::new();
        for (event, effect) in events {
            if let LifeAction::Write { begins, kind, columns } = &effect.action
                && life.counts(event, effect, *begins, causality)
            {
                let mut columns = columns.clone();
                for (column, operations) in columns.iter_mut().enumerate() {
                    operations.retain_mut(|operation| replace(operation, (effect.id, column), kind, &mut all));
                }
                counted.push(Counted { event, effect, columns });
            }
        }
        for (column, _) in folds.iter().enumerate().filter(|(_, fold)| **fold == Fold::Sum) {
            resolve_totals(&mut counted, column, causality);
        }
        let plain = counted.into_iter().map(|Counted { event, columns, .. }| FoldEvent {
            mark: event.mark,
            others: event.others.clone(),
            effect: Effect::Fold(columns),
        });
        (life, plain.collect())
    }

    /// Returns true if the key has no events.
    pub(super) fn is_empty(&self) -> bool {
        self.last.is_none()
    }

    /// Adds an event. After [`Verdict::Refold`] the state is invalid.
    pub(super) fn take<'a>(
        &mut self,
        folds: impl Iterator<Item = Fold>,
        event: &FoldEvent,
        effect: &'a LifeEffect,
        causality: &impl Causality,
    ) -> Verdict<'a> {
        let mark = Some(event.mark);
        self.last = self.last.max(mark);
        match &effect.action {
            LifeAction::Write { begins, columns, .. } => {
                if self.yielded.contains(&effect.id) || has_total(folds, columns) {
                    return Verdict::Refold(RefoldReason::Replaced);
                }
                if mark < self.last_total || *begins && mark < self.last {
                    return Verdict::Refold(RefoldReason::Late);
                }
                self.beginnings.extend(begins.then(|| event.marks()));
                if self.counts(event, effect, *begins, causality) { Verdict::Apply(columns) } else { Verdict::Ignore }
            }
            LifeAction::Delete => {
                let before = self.beginnings.len();
                self.beginnings.retain(|one| !effect.has_seen(&event.mark, one, causality));
                match self.beginnings.len() {
                    0 => Verdict::Clear,
                    left if left == before => Verdict::Ignore,
                    _ => Verdict::Refold(RefoldReason::DeleteHits),
                }
            }
            LifeAction::Yield { .. } => Verdict::Refold(RefoldReason::Replaced),
        }
    }

    fn counts(&self, event: &FoldEvent, effect: &LifeEffect, begins: bool, causality: &impl Causality) -> bool {
        match begins {
            true => self.beginnings.binary_search_by_key(&event.mark, |one| one.first).is_ok(),
            false => self.beginnings.iter().any(|one| effect.has_seen(&event.mark, one, causality)),
        }
    }

    pub(super) fn encode(&self, bytes: &mut Vec<u8>) {
        put_varint(bytes, self.beginnings.len() as u64);
        self.beginnings.iter().for_each(|marks| marks.encode(bytes));
        for mark in [self.last, self.last_total] {
            bytes.push(u8::from(mark.is_some()));
            mark.iter().for_each(|mark| mark.encode(bytes));
        }
        put_varint(bytes, self.yielded.len() as u64);
        self.yielded.iter().for_each(|id| bytes.extend_from_slice(id.as_bytes()));
    }

    pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Life, DecodeError> {
        let (mut life, mut beginnings, mut ids) = (Life::default(), Ascending::new(), Ascending::new());
        for _ in 0..reader.count(EventPosition::BYTES_MIN)? {
            let offset = reader.offset();
            life.beginnings.push(beginnings.take(Marks::decode(reader)?, offset)?);
        }
        for mark in [&mut life.last, &mut life.last_total] {
            *mark = reader.bool()?.then(|| EventPosition::decode(reader)).transpose()?;
        }
        for _ in 0..reader.count(size_of::<Uuid>())? {
            let offset = reader.offset();
            life.yielded.insert(ids.take(reader.uuid()?, offset)?);
        }
        Ok(life)
    }
}

fn has_total(folds: impl Iterator<Item = Fold>, columns: &[Vec<Operation>]) -> bool {
    let mut of_sums = folds.zip(columns).filter(|(fold, _)| *fold == Fold::Sum).flat_map(|(_, operations)| operations);
    of_sums.any(|operation| matches!(operation, Operation::Write { .. }))
}

/// Follows the replacements of a written value, and uses them up. Returns false if the write is undone.
fn replace(operation: &mut Operation, (mut id, column): (Uuid, usize), kind: &str, all: &mut Replacements<'_>) -> bool {
    let Operation::Write { value, .. } = operation else { return true };
    let fits = |(_, one): &(Uuid, &Replacement)| one.kind.as_ref().is_none_or(|wanted| wanted == kind);
    let undo_first = |(_, one): &(Uuid, &Replacement)| one.value.is_some();
    while let Some((next, replacement)) =
        all.remove(&(id, column)).into_iter().flatten().filter(fits).min_by_key(undo_first)
    {
        let Some(new) = &replacement.value else { return false };
        (id, *value) = (next, new.clone());
    }
    true
}

/// Turns the last total of a `sum` into an amount. Removes the other totals, and the amounts that a total has seen.
fn resolve_totals(counted: &mut [Counted<'_>], column: usize, causality: &impl Causality) {
    let mut totals: Vec<(&EventPosition, &LifeEffect)> = Vec::new();
    for Counted { event, effect, columns } in counted.iter_mut().rev() {
        let Some(operations) = columns.get_mut(column) else { continue };
        for operation in std::mem::take(operations) {
            if let Operation::Write { value, .. } = operation {
                operations.extend(value.filter(|_| totals.is_empty()).map(Operation::Give));
                totals.push((&event.mark, effect));
            } else if !totals.iter().any(|(at, total)| total.has_seen(at, &event.marks(), causality)) {
                operations.push(operation);
            }
        }
    }
}

//! State of a row: what must be kept for a key so that more events can be merged.
//!
//! Invariant: the state is a function of the key's events, so a maintained state and a rebuilt one have the same bytes.
//! Events are merged without a refold as long as none arrives after an event that has seen it, and no delete has seen
//! some of the events but not all. (A repeated id and a revert need a refold too: see [`Batch`](crate::view::Batch).)

use std::collections::BTreeSet;

use uuid::Uuid;

use super::causal::{Causal, Hit, LaneBounds, Latest};
use super::collection::{self, Collection};
use super::event::{Effect, FoldEvent, FoldValue, Operation, placed};
use super::life::{Life, LifeAction, Verdict};
use super::plain::Plain;
use super::position::{Causality, EventPosition, Marks};
use super::{Fold, FoldError};
use crate::bytes::{DecodeError, DecodeProblem, Reader, put_varint};
use crate::datum::Datum;

const VERSION: u8 = 1;
/// Version of the states of views with `begin`.
const VERSION_WITH_LIFE: u8 = 2;

/// Structure of a view's rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shape {
    /// Folds of the columns, in order.
    pub folds: Vec<Fold>,
    /// True if some event types delete rows. Rows then record the positions of their events.
    pub deletes: bool,
    /// True if only some event types begin rows.
    pub begins: bool,
}

impl Shape {
    /// Returns true if rows can have conflicts.
    pub fn has_conflicts(&self) -> bool {
        self.deletes || self.folds.contains(&Fold::Lww)
    }

    /// Returns true if rows only count and add, so that their states do not depend on the positions of events.
    pub fn is_additive(&self) -> bool {
        !self.is_causal()
            && self.folds.iter().all(|fold| matches!(fold, Fold::Count | Fold::Sum | Fold::Avg | Fold::Bag))
    }

    /// Returns true if rows count distinct values, whose hashes the site must store: the *members* of a key.
    pub fn has_members(&self) -> bool {
        self.folds.contains(&Fold::Distinct)
    }

    /// Returns the members that events give to their key.
    pub fn members_of(&self, events: &[FoldEvent]) -> BTreeSet<Uuid> {
        let mut members = BTreeSet::new();
        for event in &*placed(events) {
            let Effect::Fold(columns) = &event.effect else { continue };
            let counting = columns.iter().zip(&self.folds).filter(|(_, fold)| **fold == Fold::Distinct);
            members.extend(counting.flat_map(|(operations, _)| operations).filter_map(|operation| match operation {
                Operation::Give(Datum::Uuid(member)) => Some(*member),
                _ => None,
            }));
        }
        members
    }

    /// Returns true if any row depends on contexts.
    pub fn is_causal(&self) -> bool {
        self.deletes || self.begins || self.folds.iter().any(|fold| fold.is_causal())
    }
}

/// State kept for a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RowState {
    /// Life of the row; None if the view has no `begin`.
    life: Option<Box<Life>>,
    /// Positions of the live events; None if nothing deletes, or if `life` decides about deletes.
    extents: Option<LaneBounds>,
    /// The last delete of each run.
    deletes: Latest,
    /// Number of live events. The row exists if there is one.
    alive: u64,
    columns: Vec<Column>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Column {
    fold: Fold,
    state: ColumnState,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum ColumnState {
    Plain(Plain),
    Causal(Causal),
}

/// Result of merging events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The state with the events merged.
    Merged(RowState),
    /// The key must be folded again from its events.
    Refold(RefoldReason),
}

/// Reason for folding a key again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RefoldReason {
    /// An event arrived after one that may have seen it.
    Late,
    /// A delete has seen some of the events but not all.
    DeleteHits,
    /// An id has several dots.
    SameId,
    /// A revert removes or restores an event.
    Reverted,
    /// An event stands in the place of others: it replaces a value that has yielded, or is the total of a sum.
    Replaced,
}

impl Column {
    fn empty(fold: Fold) -> Column {
        let state = match Plain::empty(fold) {
            Some(plain) => ColumnState::Plain(plain),
            // Every fold is either plain or causal, so the default is never used.
            None => ColumnState::Causal(Causal::empty(fold).unwrap_or(Causal::Closed(Default::default()))),
        };
        Column { fold, state }
    }
}

impl RowState {
    /// The state of a key without events.
    pub fn empty(shape: &Shape) -> RowState {
        RowState {
            life: shape.begins.then(Box::default),
            extents: (shape.deletes && !shape.begins).then(LaneBounds::default),
            deletes: Latest::default(),
            alive: 0,
            columns: shape.folds.iter().map(|fold| Column::empty(*fold)).collect(),
        }
    }

    /// Computes the state of a key from all of its events in one pass, as the specification defines it. O(events ×
    /// (live entries + runs that delete)).
    pub fn refold(shape: &Shape, events: &[FoldEvent], causality: &impl Causality) -> Result<RowState, FoldError> {
        let (mut state, events) = (RowState::empty(shape), &*placed(events));
        if shape.begins {
            let (life, counted) = Life::of(&shape.folds, events, causality);
            state.life = Some(Box::new(life));
            counted.iter().try_for_each(|event| state.take(event, causality).map(drop))?;
            return Ok(state);
        }
        let (deletes, mut others): (Vec<&FoldEvent>, Vec<&FoldEvent>) =
            events.iter().partition(|event| event.effect == Effect::Delete);
        deletes.iter().for_each(|delete| state.deletes.note(delete.mark));
        others.sort_by_key(|event| event.mark);
        for event in others {
            // In total order no event arrives after one that has seen it, so no column can report a late event.
            state.take(event, causality)?;
        }
        Ok(state)
    }

    /// Merges a batch of events into a copy of the state. Each event has all of its stored dots, and its id was not
    /// folded before.
    ///
    /// If an event cannot be folded, the whole batch fails; the caller leaves that event out and tries again.
    pub fn merge(&self, events: &[FoldEvent], causality: &impl Causality) -> Result<Outcome, FoldError> {
        if self.life.as_deref().is_some_and(Life::is_empty) {
            // These are all events of the key, so the caller need not read them again, whatever they are.
            let folds = self.columns.iter().map(|column| column.fold).collect();
            let shape = Shape { folds, deletes: true, begins: true };
            return RowState::refold(&shape, events, causality).map(Outcome::Merged);
        }
        let (mut state, events) = (self.clone(), placed(events));
        let mut refold = None;
        let mut order: Vec<&FoldEvent> = events.iter().collect();
        order.sort_by_key(|event| event.mark);
        for event in order {
            let reason = state.take(event, causality)?;
            refold = refold.or(reason);
        }
        Ok(refold.map_or(Outcome::Merged(state), Outcome::Refold))
    }

    /// Returns true if merging these events may make a key [contested](super::is_contested) that was not. It is only
    /// meaningful if they merge without a refold, and leave a row.
    pub fn is_contested_by(&self, events: &[FoldEvent], causality: &impl Causality) -> bool {
        let (mut writes, events) = (Vec::with_capacity(events.len()), &*placed(events));
        for event in events {
            let columns = match &event.effect {
                Effect::Fold(columns) => columns,
                Effect::Life(effect) => match &effect.action {
                    LifeAction::Write { columns, .. } => columns,
                    _ => return true,
                },
                Effect::Delete | Effect::Carried(_) => return true,
            };
            if !self.deletes.are_seen_by(&event.mark, causality) {
                return true;
            }
            writes.push((event.mark, columns));
        }
        writes.sort_by_key(|(mark, _)| *mark);
        self.columns.iter().enumerate().any(|(at, column)| {
            let (Fold::Lww, ColumnState::Plain(plain)) = (column.fold, &column.state) else { return false };
            let operations =
                writes.iter().flat_map(|(mark, columns)| columns.get(at).into_iter().flatten().map(|one| (one, *mark)));
            let writes = operations.filter_map(|(operation, mark)| match operation {
                Operation::Write { by, .. } => Some((by, mark)),
                _ => None,
            });
            plain.is_contested_by(writes, causality)
        })
    }

    /// Merges the state of other events of the key. None if contexts matter, because then the events themselves are
    /// needed.
    ///
    /// Commutative and associative, so batches can be folded separately and in parallel, like SQL aggregates.
    pub fn combine(&self, other: &RowState) -> Result<Option<RowState>, FoldError> {
        let mut state = self.clone();
        if state.extents.is_some() || state.life.is_some() || state.columns.len() != other.columns.len() {
            return Ok(None);
        }
        state.alive = state.alive.saturating_add(other.alive);
        for (at, (own, other)) in state.columns.iter_mut().zip(&other.columns).enumerate() {
            match (&mut own.state, &other.state) {
                (ColumnState::Plain(plain), ColumnState::Plain(others)) if own.fold == other.fold => {
                    plain.merge(own.fold, others.clone(), at)?;
                }
                _ => return Ok(None),
            }
        }
        Ok(Some(state))
    }

    /// Returns the state without an event that it contains. None unless the row is [additive](Shape::is_additive), or
    /// if the state cannot contain the event.
    pub fn without(mut self, effect: &Effect) -> Option<RowState> {
        let (Effect::Fold(columns), None, None) = (effect, &self.life, &self.extents) else { return None };
        self.alive = self.alive.checked_sub(1)?;
        for (column, operations) in self.columns.iter_mut().zip(columns) {
            let ColumnState::Plain(plain) = &mut column.state else { return None };
            operations.iter().try_for_each(|operation| plain.subtract(operation))?;
        }
        Some(self)
    }

    fn take(&mut self, event: &FoldEvent, causality: &impl Causality) -> Result<Option<RefoldReason>, FoldError> {
        match &event.effect {
            Effect::Delete => Ok(self.delete(&event.mark, causality)),
            Effect::Carried(earlier) => self.take(earlier, causality),
            Effect::Fold(columns) => self.apply(event, columns, causality),
            Effect::Life(effect) => {
                let folds = self.columns.iter().map(|column| column.fold);
                match self.life.get_or_insert_default().take(folds, event, effect, causality) {
                    Verdict::Ignore => Ok(None),
                    Verdict::Apply(columns) => self.apply(event, columns, causality),
                    Verdict::Clear => {
                        self.clear();
                        Ok(None)
                    }
                    Verdict::Refold(reason) => Ok(Some(reason)),
                }
            }
        }
    }

    fn apply(
        &mut self,
        event: &FoldEvent,
        columns: &[Vec<Operation>],
        causality: &impl Causality,
    ) -> Result<Option<RefoldReason>, FoldError> {
        let marks = event.marks();
        if columns.len() != self.columns.len() {
            return Err(FoldError::Columns { expected: self.columns.len(), found: columns.len() });
        }
        if self.deletes.has_seen(&marks, causality) {
            return Ok(None);
        }
        self.alive += 1;
        if let Some(extents) = &mut self.extents {
            extents.note(&marks);
        }
        let mut late = false;
        for (at, (column, operations)) in self.columns.iter_mut().zip(columns).enumerate() {
            match &mut column.state {
                ColumnState::Plain(plain) => {
                    operations.iter().try_for_each(|operation| plain.take(column.fold, operation, event.mark, at))?
                }
                ColumnState::Causal(causal) => {
                    let taken = causal.take(column.fold, operations, &marks, causality);
                    late |= taken.ok_or(FoldError::Operation { column: at })?.is_err();
                }
            }
        }
        Ok(late.then_some(RefoldReason::Late))
    }

    fn clear(&mut self) {
        self.alive = 0;
        for column in &mut self.columns {
            *column = Column::empty(column.fold);
        }
    }

    fn delete(&mut self, by: &EventPosition, causality: &impl Causality) -> Option<RefoldReason> {
        self.deletes.note(*by);
        let extents = self.extents.get_or_insert_default();
        match extents.hit(by, causality) {
            Hit::None => None,
            Hit::All => {
                *extents = LaneBounds::default();
                self.clear();
                None
            }
            Hit::Some => Some(RefoldReason::DeleteHits),
        }
    }

    /// Tells a decoded state of [members](Shape::has_members) that it has counted.
    pub fn assume(&mut self, known: &BTreeSet<Uuid>) {
        self.member_sets_mut().for_each(|members| members.extend(known));
    }

    /// Returns the members that were assumed or merged since the state was decoded, or was empty.
    pub fn members(&self) -> BTreeSet<Uuid> {
        self.member_sets().flatten().copied().collect()
    }

    pub(super) fn member_sets(&self) -> impl Iterator<Item = &BTreeSet<Uuid>> {
        self.columns.iter().filter_map(|column| match &column.state {
            ColumnState::Plain(Plain::Collection(Collection::Distinct(_, members))) => Some(&members.0),
            _ => None,
        })
    }

    pub(super) fn member_sets_mut(&mut self) -> impl Iterator<Item = &mut BTreeSet<Uuid>> {
        self.columns.iter_mut().filter_map(|column| match &mut column.state {
            ColumnState::Plain(Plain::Collection(Collection::Distinct(_, members))) => Some(&mut members.0),
            _ => None,
        })
    }

    /// Returns true if the key has a row, that is, a live event.
    pub fn exists(&self) -> bool {
        self.alive > 0
    }

    /// Returns true if a live event has written a column, if only with NULL. Only `lww` and `fww` columns are written.
    pub fn is_written(&self, column: usize) -> bool {
        let state = self.columns.get(column).map(|column| &column.state);
        matches!(state, Some(ColumnState::Plain(Plain::Written(Some(_)))))
    }

    /// Number of the key's live events.
    pub fn alive(&self) -> u64 {
        self.alive
    }

    /// The row's values, or None if there is no row.
    pub fn values(&self) -> Result<Option<Vec<FoldValue>>, FoldError> {
        self.exists().then(|| self.results()).transpose()
    }

    /// The result of each fold, also without events.
    pub(crate) fn results(&self) -> Result<Vec<FoldValue>, FoldError> {
        let value = |(at, column): (usize, &Column)| match &column.state {
            ColumnState::Plain(plain) => plain.value(column.fold, at),
            ColumnState::Causal(causal) => Ok(causal.value(column.fold)),
        };
        self.columns.iter().enumerate().map(value).collect()
    }

    /// Encodes the state. Equal states have equal bytes.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![if self.life.is_some() { VERSION_WITH_LIFE } else { VERSION }];
        if let Some(life) = &self.life {
            life.encode(&mut bytes);
        }
        bytes.push(u8::from(self.extents.is_some()));
        if let Some(extents) = &self.extents {
            extents.encode(&mut bytes);
            self.deletes.encode(&mut bytes);
        }
        put_varint(&mut bytes, self.alive);
        put_varint(&mut bytes, self.columns.len() as u64);
        for column in &self.columns {
            bytes.push(column.fold as u8);
            match &column.state {
                ColumnState::Plain(plain) => plain.encode(&mut bytes),
                ColumnState::Causal(causal) => causal.encode(&mut bytes),
            }
        }
        bytes
    }

    /// Decodes the output of [`RowState::encode`], in no other form. Allocates in proportion to the bytes.
    pub fn decode(bytes: &[u8]) -> Result<RowState, DecodeError> {
        let mut reader = Reader::of_kept(bytes);
        let has_life = bytes.first() == Some(&VERSION_WITH_LIFE);
        reader.version(if has_life { VERSION_WITH_LIFE } else { VERSION })?;
        let life = has_life.then(|| Life::decode(&mut reader)).transpose()?.map(Box::new);
        let (mut extents, mut deletes) = (None, Latest::default());
        if reader.bool()? {
            extents = Some(LaneBounds::decode(&mut reader)?);
            deletes = Latest::decode(&mut reader)?;
        }
        let alive = reader.events()?;
        let mut columns = Vec::new();
        for _ in 0..reader.count(2)? {
            let offset = reader.offset();
            let found = reader.byte()?;
            let fold = Fold::all().chain(collection::FOLDS).find(|fold| *fold as u8 == found);
            let fold = fold.ok_or(Reader::error_at(offset, DecodeProblem::Kind { found }))?;
            let state = match Plain::decode(fold, &mut reader)? {
                Some(plain) => ColumnState::Plain(plain),
                None => match Causal::decode(fold, &mut reader)? {
                    Some(causal) => ColumnState::Causal(causal),
                    None => return Err(Reader::error_at(offset, DecodeProblem::Kind { found })),
                },
            };
            columns.push(Column { fold, state });
        }
        reader.end()?;
        Ok(RowState { life, extents, deletes, alive, columns })
    }
}

impl FoldEvent {
    /// The marks of all dots, in total order.
    pub fn all_marks(&self) -> impl Iterator<Item = EventPosition> {
        let Marks { first, others } = self.marks();
        std::iter::once(first).chain(others)
    }
}

//! Folds the events of a key into its state and row.
//!
//! Invariant: an event that cannot be folded is left out, and affects no other.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::definition::View;
use crate::fold::{
    Causality, Effect, EventPosition, FoldError, FoldEvent, FoldValue, KeptRow, Outcome, RefoldReason, RowState, Shape,
    is_reverted,
};

/// Folds the events of a view's keys.
#[derive(Debug, Clone, Copy)]
pub struct Folder<'a, C> {
    /// The view.
    pub view: &'a View,
    /// Structure of its rows.
    pub shape: &'a Shape,
    /// Contexts of the events.
    pub causality: &'a C,
}

/// Result of folding a key.
#[derive(Debug, Clone, PartialEq)]
pub struct Folded {
    /// State of the key.
    pub state: RowState,
    /// Row that the state gives; None if there is none.
    pub values: Option<Vec<FoldValue>>,
    /// Events that cannot be folded, with the reasons.
    pub left_out: Vec<(EventPosition, String)>,
}

/// An event of a key, or a revert of one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PastEvent {
    /// Id of the event or revert.
    pub id: Uuid,
    /// Position of the event or revert.
    pub mark: EventPosition,
    /// The event; None for a revert.
    pub event: Option<FoldEvent>,
}

impl<C: Causality> Folder<'_, C> {
    /// Folds a key from all of its events. Those that cannot be folded are found by halving.
    pub fn fold(&self, mut events: Vec<FoldEvent>) -> Folded {
        events.sort_by_key(|event| event.mark);
        let mut folded = Folded { state: RowState::empty(self.shape), values: None, left_out: Vec::new() };
        let (mut kept, mut rest) = (Vec::with_capacity(events.len()), vec![events]);
        while let Some(mut more) = rest.pop() {
            let before = kept.len();
            kept.append(&mut more);
            match self.refold(&kept) {
                Ok((state, values)) => (folded.state, folded.values) = (state, values),
                Err(error) => self.halve(kept.split_off(before), &error, &mut rest, &mut folded.left_out),
            }
        }
        folded
    }

    /// Like [`Folder::fold`], for a key whose dropped events may have left a row.
    pub fn fold_onto(&self, kept: Option<KeptRow>, mut events: Vec<FoldEvent>) -> Folded {
        let Some(kept) = kept else { return self.fold(events) };
        events.retain(|event| !kept.has_settled(event));
        events.sort_by_key(|event| event.mark);
        // Only causal views ask for their events again.
        let Ok(folded) = self.merge(kept.state, events, |_, _| Ok::<_, !>(Vec::new()));
        folded
    }

    /// Merges events into the state of a key. Those that cannot be folded are found by halving. If the key must be
    /// folded again, `held` returns all of its stored events that count, including the new ones, but not those at the
    /// given positions.
    pub fn merge<E>(
        &self,
        before: RowState,
        events: Vec<FoldEvent>,
        mut held: impl FnMut(RefoldReason, &BTreeSet<EventPosition>) -> Result<Vec<FoldEvent>, E>,
    ) -> Result<Folded, E> {
        let (mut state, mut values, mut left_out) = (before, None, Vec::new());
        let mut rest = vec![events];
        while let Some(more) = rest.pop().filter(|more| !more.is_empty()) {
            let merged = match state.merge(&more, self.causality) {
                Ok(Outcome::Merged(merged)) => self.view.values(&merged).map(|values| (merged, values)),
                Ok(Outcome::Refold(reason)) => {
                    let others = left_out.iter().map(|(mark, _)| *mark);
                    let others = others.chain(rest.iter().flatten().map(|event| event.mark)).collect();
                    let mut folded = self.fold(held(reason, &others)?);
                    left_out.append(&mut folded.left_out);
                    Ok((folded.state, folded.values))
                }
                Err(error) => Err(error),
            };
            match merged {
                Ok((merged, row)) => (state, values) = (merged, Some(row)),
                Err(error) => self.halve(more, &error, &mut rest, &mut left_out),
            }
        }
        // Without a merged event the state is the stored one, and so is its row.
        let values = values.unwrap_or_else(|| self.view.values(&state).unwrap_or_default());
        Ok(Folded { state, values, left_out })
    }

    /// Returns the rows of a key after each of these events, which must be in total order. Events that cannot be folded
    /// are skipped.
    pub fn history(&self, events: Vec<PastEvent>) -> impl Iterator<Item = (PastEvent, Option<Vec<FoldValue>>)> {
        self.history_after(None, events)
    }

    /// Like [`Folder::history`], for a key whose dropped events may have left a row.
    pub fn history_after(
        &self,
        kept: Option<KeptRow>,
        mut events: Vec<PastEvent>,
    ) -> impl Iterator<Item = (PastEvent, Option<Vec<FoldValue>>)> {
        events.retain(|past| kept.as_ref().zip(past.event.as_ref()).is_none_or(|(kept, one)| !kept.has_settled(one)));
        events.sort_by_key(|past| !matches!(past.event, Some(FoldEvent { effect: Effect::Carried(_), .. })));
        let mut state = kept.as_ref().map_or_else(|| RowState::empty(self.shape), |kept| kept.state.clone());
        let mut reverts = BTreeSet::new();
        let mut taken: Vec<(Uuid, FoldEvent)> = Vec::with_capacity(events.len());
        events.into_iter().filter_map(move |past| {
            let is_out = |id: &Uuid, reverts: &BTreeSet<Uuid>| {
                is_reverted(id, |id| Ok::<_, ()>(reverts.contains(id))).unwrap_or(false)
            };
            let mut merged = None;
            match &past.event {
                Some(_) if is_out(&past.id, &reverts) => merged = Some(state.clone()),
                Some(event) => match state.merge(std::slice::from_ref(event), self.causality).ok()? {
                    Outcome::Merged(next) => merged = Some(next),
                    Outcome::Refold(_) => {}
                },
                None => drop(reverts.insert(past.id)),
            }
            taken.extend(past.event.clone().map(|event| (past.id, event)));
            state = merged.unwrap_or_else(|| {
                let living = taken.iter().filter(|(id, _)| !is_out(id, &reverts));
                self.fold_onto(kept.clone(), living.map(|(_, event)| event.clone()).collect()).state
            });
            // A column may be unable to hold an intermediate result.
            let values = self.view.values(&state).ok()?;
            Some((past, values))
        })
    }

    fn refold(&self, events: &[FoldEvent]) -> Result<(RowState, Option<Vec<FoldValue>>), FoldError> {
        let state = RowState::refold(self.shape, events, self.causality)?;
        let values = self.view.values(&state)?;
        Ok((state, values))
    }

    /// Splits events that cannot be folded together, and leaves out a single one.
    fn halve(
        &self,
        mut events: Vec<FoldEvent>,
        error: &FoldError,
        rest: &mut Vec<Vec<FoldEvent>>,
        left_out: &mut Vec<(EventPosition, String)>,
    ) {
        if let [event] = events.as_slice() {
            return left_out.push((event.mark, self.reason(error)));
        }
        let second = events.split_off(events.len() / 2);
        rest.extend([second, events]);
    }

    /// Explains an error, with the name of the column.
    fn reason(&self, error: &FoldError) -> String {
        let (column, reason) = match error {
            FoldError::Overflow { column, overflow } => (column, overflow.to_string()),
            FoldError::Merge { column, mismatch } => (column, mismatch.to_string()),
            FoldError::Range { column, value } => (column, format!("{value} is not a bigint")),
            FoldError::Operation { .. } | FoldError::Columns { .. } => return error.to_string(),
        };
        let name = self.view.fold_name(*column);
        format!("column {name:?}: {reason}")
    }
}

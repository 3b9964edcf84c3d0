//! Faults planted in the maintenance of views.

use std::cell::RefCell;
use std::collections::BTreeSet;

use gundb_core::Datum;
use gundb_core::fold::{Effect, EventPosition, Fold, FoldEvent, FoldValue, Operation, RefoldReason, RowState};

use crate::definition::{DEFINITIONS, FOLDS};
use crate::mutation::Mutation;

/// A planted fault in the maintenance of one row.
#[derive(Default)]
pub struct ViewMutation {
    mutation: Mutation,
    /// True if the events were written at this site.
    is_own: bool,
    /// Events that are treated as if no other event had seen them.
    unseen: RefCell<BTreeSet<EventPosition>>,
}

impl ViewMutation {
    pub fn new(mutation: Mutation, is_own: bool) -> ViewMutation {
        ViewMutation { mutation, is_own, unseen: RefCell::default() }
    }

    /// Returns true if the event at `a` counts as seen by the one at `b`, or None if no fault decides it.
    pub fn sees(&self, a: &EventPosition, b: &EventPosition) -> Option<bool> {
        let is_earlier_run = a.site == b.site && a.lane.run() != b.lane.run();
        match self.mutation {
            _ if self.unseen.borrow().contains(a) => Some(false),
            Mutation::RemoveKillsUnseenAdd => Some(true),
            Mutation::ContextByStamp if is_earlier_run => Some(a.hlc < b.hlc),
            _ => None,
        }
    }

    /// Spoils events before they are merged.
    pub fn spoil(&self, state: &RowState, events: &mut [FoldEvent]) {
        let columns = events.iter_mut().filter_map(|event| match &mut event.effect {
            Effect::Fold(columns) => Some(columns),
            Effect::Delete | Effect::Life(_) | Effect::Carried(_) => None,
        });
        match self.mutation {
            Mutation::FloatSum => columns.flatten().flatten().for_each(through_float),
            Mutation::RemovesForgotten => {
                let folds = &DEFINITIONS[FOLDS];
                let at = folds.view.columns.0.iter().position(|column| column.fold == Fold::RwSet).unwrap_or_default();
                let present = match folds.values(state).map(|mut values| values.swap_remove(at)) {
                    Some(FoldValue::Array(values)) => values,
                    _ => Vec::new(),
                };
                let does = |operation: &Operation| match operation {
                    Operation::Remove(value) => present.contains(&Some(value.clone())),
                    _ => true,
                };
                columns.for_each(|columns| columns[at].retain(does));
            }
            _ => {}
        }
    }

    /// Folds a row again as if its new events had been merged, if a planted fault skips the refold.
    pub fn skip_refold(&self, reason: RefoldReason, new: &[FoldEvent], events: &mut Vec<FoldEvent>) {
        let is_planted = match reason {
            RefoldReason::Late => {
                self.mutation == Mutation::LateNotRefolded || self.mutation == Mutation::OpenNotRefolded && self.is_own
            }
            RefoldReason::DeleteHits => self.mutation == Mutation::DeleteNotRefolded,
            RefoldReason::SameId | RefoldReason::Reverted | RefoldReason::Replaced => false,
        };
        if is_planted {
            self.unseen.borrow_mut().extend(new.iter().map(|event| event.mark));
            let is_ignored = |event: &FoldEvent| event.effect == Effect::Delete && new.contains(event);
            events.retain(|event| reason != RefoldReason::DeleteHits || !is_ignored(event));
        }
    }

    pub fn knows_other_dots(&self) -> bool {
        self.mutation != Mutation::OtherDotsForgotten
    }
}

fn through_float(operation: &mut Operation) {
    if let Operation::Give(Datum::Numeric(number)) = operation
        && let Ok(float) = number.to_string().parse::<f64>()
        && let Ok(rounded) = format!("{float:e}").parse()
    {
        *number = rounded;
    }
}

//! The definition of every fold, in code that is as slow and simple as can be. The incremental code is an optimisation
//! of it, and is tested against it.
//!
//! Invariant: each function reads like its line in `docs/folds.md`, keeps no state, and shares no code with the
//! implementation under test except the comparison of marks and the arithmetic of values.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::conflict::{Conflict, DeleteConflict};
use super::event::{Appended, Effect, FoldEvent, FoldValue, Operation, group_by_id};
use super::life::{LifeAction, LifeEffect};
use super::position::{Causality, EventPosition, is_before};
use super::rank::Rank;
use super::reduction::{Placed, Reduce, Refused};
use super::revert::revert_id;
use super::{Fold, FoldError};
use crate::crdt::Crdt;
use crate::datum::Datum;
use crate::decimal::Decimal;

/// An operation on a column, with the event that it belongs to.
struct Act<'a> {
    event: &'a FoldEvent,
    operation: &'a Operation,
}

/// Returns the row of a key, or None if it has none. `reverts` are the ids of the stored reverts.
pub fn row(
    folds: &[Fold],
    appended: &[Appended],
    reverts: &BTreeSet<Uuid>,
    causality: &impl Causality,
) -> Result<Option<Vec<FoldValue>>, FoldError> {
    let events = counted(folds, &events(appended, reverts), causality);
    let alive = alive(&events, causality);
    if alive.is_empty() {
        return Ok(None);
    }
    let column = |(column, fold): (usize, &Fold)| {
        let acts = alive.iter().flat_map(|event| {
            let operations = match &event.effect {
                Effect::Fold(columns) => columns.get(column),
                _ => None,
            };
            let operations = operations.into_iter().flatten();
            operations.map(|operation| Act { event, operation })
        });
        value(*fold, &acts.collect::<Vec<_>>(), causality, column)
    };
    folds.iter().enumerate().map(column).collect::<Result<_, _>>().map(Some)
}

/// Returns the conflicts of a key's row: for each `lww` column, the live writes of another value than the winner's that
/// have not seen the winner, and that no live write of the column has seen.
pub fn conflicts(
    folds: &[Fold],
    appended: &[Appended],
    reverts: &BTreeSet<Uuid>,
    causality: &impl Causality,
) -> Vec<Conflict> {
    let events = counted(folds, &events(appended, reverts), causality);
    let alive = alive(&events, causality);
    let of_column = |(column, _): (usize, &Fold)| {
        let writes: Vec<(&FoldEvent, &Option<Datum>, &Option<Datum>)> = alive
            .iter()
            .filter_map(|event| match &event.effect {
                Effect::Fold(columns) => match columns.get(column)?.first()? {
                    Operation::Write { by, value } => Some((*event, by, value)),
                    _ => None,
                },
                _ => None,
            })
            .collect();
        let winner = writes.iter().max_by_key(|(event, by, _)| (Rank::of(by), event.mark));
        let conflict = |(winner, _, winner_value): &(&FoldEvent, &Option<Datum>, &Option<Datum>)| -> Vec<Conflict> {
            let unseen = writes.iter().filter(|(other, _, value)| {
                value != winner_value
                    && !sees(other, winner, causality)
                    && !writes.iter().any(|(write, _, _)| sees(write, other, causality))
            });
            let conflict = unseen.map(|(other, _, value)| Conflict {
                column,
                winner: winner.mark,
                winner_value: (*winner_value).clone(),
                other: other.mark,
                other_value: (*value).clone(),
            });
            conflict.collect()
        };
        winner.map(conflict).unwrap_or_default()
    };
    folds.iter().enumerate().filter(|(_, fold)| **fold == Fold::Lww).flat_map(of_column).collect()
}

/// Returns the conflicts of a key's row with deletes: each pair of a live event and a delete that have not seen each
/// other, where the event's author saw something in the row that the delete removed. An event or delete counts only if
/// no other of its own side has seen it.
pub fn delete_conflicts(
    appended: &[Appended],
    reverts: &BTreeSet<Uuid>,
    causality: &impl Causality,
) -> Vec<DeleteConflict> {
    let events = events(appended, reverts);
    let alive = alive(&events, causality);
    let deletes: Vec<&FoldEvent> = events.iter().filter(|event| event.effect == Effect::Delete).collect();
    let others = || events.iter().filter(|event| event.effect != Effect::Delete);
    let is_last = |event: &FoldEvent, of: &[&FoldEvent]| !of.iter().any(|later| sees(later, event, causality));
    let mut conflicts = Vec::new();
    for event in alive.iter().filter(|event| is_last(event, &alive)) {
        let knows = |other: &FoldEvent| sees(event, other, causality);
        let was_shown = |other: &FoldEvent| {
            knows(other) && !deletes.iter().any(|delete| knows(delete) && sees(delete, other, causality))
        };
        for delete in deletes.iter().filter(|delete| is_last(delete, &deletes) && !knows(delete)) {
            if others().any(|other| was_shown(other) && sees(delete, other, causality)) {
                conflicts.push(DeleteConflict { event: event.mark, delete: delete.mark });
            }
        }
    }
    conflicts.sort();
    conflicts
}

/// The events that are not reverted, each id once.
fn events(appended: &[Appended], reverts: &BTreeSet<Uuid>) -> Vec<FoldEvent> {
    group_by_id(appended.iter().filter(|event| !is_reverted(&event.id, reverts)).cloned())
}

/// Returns true if a revert of the event is stored that is not reverted itself.
pub fn is_reverted(id: &Uuid, reverts: &BTreeSet<Uuid>) -> bool {
    let revert = revert_id(id);
    reverts.contains(&revert) && !is_reverted(&revert, reverts)
}

/// The events that are in no delete's context, without the deletes.
fn alive<'a>(events: &'a [FoldEvent], causality: &impl Causality) -> Vec<&'a FoldEvent> {
    let deletes = || events.iter().filter(|event| event.effect == Effect::Delete);
    let others = events.iter().filter(|event| event.effect != Effect::Delete);
    others.filter(|event| !deletes().any(|delete| sees(delete, event, causality))).collect()
}

/// The events of a view with `begin` that count, each with the operations that count. Events of other views are
/// returned as they are.
fn counted(folds: &[Fold], events: &[FoldEvent], causality: &impl Causality) -> Vec<FoldEvent> {
    let all = || events.iter().filter_map(|event| Some((event, event.effect.life()?)));
    if all().next().is_none() {
        return events.to_vec();
    }
    let knows = |later: &FoldEvent, earlier: &FoldEvent| {
        let heads = || later.effect.life().into_iter().flat_map(|effect| effect.seen.iter());
        let is_named = |mark: EventPosition| {
            heads().any(|head| (head.site, head.lane) == (mark.site, mark.lane) && mark.seq <= head.seq)
        };
        sees(later, earlier, causality) || earlier.all_marks().any(|mark| mark < later.mark && is_named(mark))
    };
    // A beginning lives until a delete has seen it.
    let lives = |event: &FoldEvent, effect: &LifeEffect| {
        matches!(effect.action, LifeAction::Write { begins: true, .. })
            && !all().any(|(delete, its)| its.action == LifeAction::Delete && knows(delete, event))
    };
    // Any other event counts while a beginning lives that it has seen.
    let mut writes: Vec<(&FoldEvent, Vec<Vec<Operation>>)> = Vec::new();
    for (event, effect) in all() {
        let LifeAction::Write { begins, kind, columns } = &effect.action else { continue };
        if lives(event, effect) || !begins && all().any(|(other, its)| lives(other, its) && knows(event, other)) {
            let columns = columns.iter().enumerate().map(|(column, operations)| {
                operations.iter().filter_map(|one| replaced(one.clone(), effect.id, kind, column, events)).collect()
            });
            writes.push((event, columns.collect()));
        }
    }
    // A sum is its last total, plus the amounts that no total has seen.
    let summed = |event: &FoldEvent, column: usize, operation: &Operation| {
        let is_total = |operation: &Operation| matches!(operation, Operation::Write { .. });
        let mut totals = writes.iter().filter(|(_, columns)| columns.get(column).into_iter().flatten().any(is_total));
        match operation {
            _ if folds.get(column) != Some(&Fold::Sum) => Some(operation.clone()),
            Operation::Write { value, .. } => {
                value.clone().filter(|_| totals.all(|(total, _)| total.mark <= event.mark)).map(Operation::Give)
            }
            _ => totals.all(|(total, _)| !knows(total, event)).then(|| operation.clone()),
        }
    };
    let plain = writes.iter().map(|(event, columns)| {
        let columns = columns.iter().enumerate();
        let columns = columns.map(|(at, all)| all.iter().filter_map(|one| summed(event, at, one)).collect());
        FoldEvent { effect: Effect::Fold(columns.collect()), ..(*event).clone() }
    });
    plain.collect()
}

/// An operation of the event `id` after its first replacement, that one's first replacement, and so on. None if any
/// event undoes it.
fn replaced(operation: Operation, id: Uuid, kind: &str, column: usize, events: &[FoldEvent]) -> Option<Operation> {
    let all = events.iter().filter_map(|event| event.effect.life()).filter_map(|effect| {
        let LifeAction::Yield { of, replacements } = &effect.action else { return None };
        let own = replacements.iter().filter(|one| *of == id && one.column == column);
        Some(own.filter(|one| one.kind.as_deref().unwrap_or(kind) == kind).map(|one| (effect.id, one)))
    });
    match (operation, all.flatten().min_by_key(|(_, one)| one.value.is_some())) {
        (Operation::Write { by, .. }, Some((id, replacement))) => {
            replaced(Operation::Write { by, value: replacement.value.clone()? }, id, kind, column, events)
        }
        (operation, _) => Some(operation),
    }
}

/// Returns true if any dot of `earlier` is in the context of `later`'s first dot.
fn sees(later: &FoldEvent, earlier: &FoldEvent, causality: &impl Causality) -> bool {
    let mut marks: Vec<EventPosition> = earlier.others.clone();
    marks.push(earlier.mark);
    marks.iter().any(|mark| is_before(mark, &later.mark, causality))
}

fn value(fold: Fold, acts: &[Act<'_>], causality: &impl Causality, column: usize) -> Result<FoldValue, FoldError> {
    let given = || {
        acts.iter().filter_map(|act| match act.operation {
            Operation::Give(datum) => Some(datum.clone()),
            _ => None,
        })
    };
    let sum = || given().filter_map(|datum| number(&datum)).fold(Decimal::zero(), |sum, number| sum.plus(&number));
    let checked = |sum: Decimal| sum.checked().map_err(|overflow| FoldError::Overflow { column, overflow });
    let datum = |datum: Option<Datum>| Ok(FoldValue::Datum(datum));
    let boolean = |value: bool| Ok(FoldValue::Datum(Some(Datum::Boolean(value))));
    match fold {
        Fold::Count => datum(Some(Datum::Bigint(acts.len() as i64))),
        Fold::Sum if given().next().is_none() => datum(None),
        Fold::Sum => datum(Some(Datum::Numeric(checked(sum())?))),
        Fold::Avg => {
            let average = sum().average(given().count() as u64);
            datum(average.map(checked).transpose()?.map(Datum::Numeric))
        }
        Fold::Min => datum(given().min()),
        Fold::Max => datum(given().max()),
        Fold::Lww => datum(writes(acts).into_iter().max_by_key(|write| write.0.clone()).and_then(|write| write.1)),
        Fold::Fww => datum(writes(acts).into_iter().min_by_key(|write| write.0.clone()).and_then(|write| write.1)),
        Fold::Mv => Ok(FoldValue::array(mv(acts, causality))),
        Fold::Set => Ok(FoldValue::array(set(acts, causality).into_iter().map(Some))),
        Fold::RwSet => Ok(FoldValue::array(rw_set(acts, causality).into_iter().map(Some))),
        Fold::Flag => boolean(flag(acts, causality)),
        Fold::DwFlag => boolean(dw_flag(acts, causality)),
        Fold::Map => Ok(FoldValue::Entries(map(acts, causality))),
        Fold::Merge => merge(acts, column),
        // PostgreSQL's aggregates specify these.
        Fold::Bag | Fold::Greatest | Fold::Distinct => Err(FoldError::Operation { column }),
        Fold::List => {
            let mut writes = writes(acts);
            writes.sort_by_key(|write| write.0.clone());
            datum(Datum::json_array(writes.iter().map(|write| write.1.as_ref())))
        }
    }
}

fn number(datum: &Datum) -> Option<Decimal> {
    match datum {
        Datum::Numeric(number) => Some(number.clone()),
        Datum::Bigint(number) => Some(Decimal::from(*number)),
        _ => None,
    }
}

/// Sort key of a write.
type Order = (Rank, EventPosition);

/// The writes with their sort keys.
fn writes(acts: &[Act<'_>]) -> Vec<(Order, Option<Datum>)> {
    let writes = acts.iter().filter_map(|act| match act.operation {
        Operation::Write { by, value } => Some(((Rank::of(by), act.event.mark), value.clone())),
        _ => None,
    });
    writes.collect()
}

/// The writes that are in no other write's context.
fn mv(acts: &[Act<'_>], causality: &impl Causality) -> Vec<Option<Datum>> {
    let unseen = acts.iter().filter(|write| !acts.iter().any(|other| sees(other.event, write.event, causality)));
    let values = unseen.filter_map(|write| match write.operation {
        Operation::Write { value, .. } => Some(value.clone()),
        _ => None,
    });
    values.collect()
}

/// The values with an add that is in the context of no remove of that value.
fn set(acts: &[Act<'_>], causality: &impl Causality) -> BTreeSet<Datum> {
    let adds = acts.iter().filter_map(|act| match act.operation {
        Operation::Add(value) => Some((act, value)),
        _ => None,
    });
    let removed = |add: &Act<'_>, value: &Datum| {
        acts.iter().any(|act| match act.operation {
            Operation::Remove(removed) => removed == value && sees(act.event, add.event, causality),
            _ => false,
        })
    };
    let kept = adds.filter(|(add, value)| !removed(add, value));
    kept.map(|(_, value)| value.clone()).collect()
}

/// The values with an add that has every remove of that value in its context.
fn rw_set(acts: &[Act<'_>], causality: &impl Causality) -> BTreeSet<Datum> {
    let adds = acts.iter().filter_map(|act| match act.operation {
        Operation::Add(value) => Some((act, value)),
        _ => None,
    });
    let sees_all = |add: &Act<'_>, value: &Datum| {
        acts.iter().all(|act| match act.operation {
            Operation::Remove(removed) => removed != value || sees(add.event, act.event, causality),
            _ => true,
        })
    };
    let kept = adds.filter(|(add, value)| sees_all(add, value));
    kept.map(|(_, value)| value.clone()).collect()
}

/// On if some enable is in no disable's context.
fn flag(acts: &[Act<'_>], causality: &impl Causality) -> bool {
    let (enables, disables) = enables_and_disables(acts);
    let unseen = |enable: &FoldEvent| !disables.iter().any(|disable| sees(disable, enable, causality));
    enables.iter().any(|enable| unseen(enable))
}

/// On if some enable has every disable in its context.
fn dw_flag(acts: &[Act<'_>], causality: &impl Causality) -> bool {
    let (enables, disables) = enables_and_disables(acts);
    let sees_all = |enable: &FoldEvent| disables.iter().all(|disable| sees(enable, disable, causality));
    enables.iter().any(|enable| sees_all(enable))
}

fn enables_and_disables<'a>(acts: &[Act<'a>]) -> (Vec<&'a FoldEvent>, Vec<&'a FoldEvent>) {
    let (enables, disables): (Vec<_>, Vec<_>) = acts.iter().partition(|act| *act.operation == Operation::Enable);
    let events = |acts: Vec<&Act<'a>>| acts.into_iter().map(|act| act.event).collect();
    (events(enables), events(disables))
}

/// For each key, the last put in total order among those that are in the context of no other put or drop of that key.
fn map(acts: &[Act<'_>], causality: &impl Causality) -> Vec<(Datum, Datum)> {
    fn key_of<'a>(act: &'a Act<'_>) -> Option<&'a Datum> {
        match act.operation {
            Operation::Put { key, .. } | Operation::Drop { key } => Some(key),
            _ => None,
        }
    }
    let keys: BTreeSet<&Datum> = acts.iter().filter_map(key_of).collect();
    let entry = |key: &Datum| {
        let of_key = || acts.iter().filter(|act| key_of(act) == Some(key));
        let unseen = of_key().filter(|act| !of_key().any(|other| sees(other.event, act.event, causality)));
        let puts = unseen.filter_map(|act| match act.operation {
            Operation::Put { value, .. } => Some((act.event.mark, value)),
            _ => None,
        });
        let last = puts.max_by_key(|(mark, _)| *mark)?;
        Some((key.clone(), last.1.clone()))
    };
    keys.into_iter().filter_map(entry).collect()
}

/// All values, merged.
fn merge(acts: &[Act<'_>], column: usize) -> Result<FoldValue, FoldError> {
    let mut merged: Option<Crdt> = None;
    for act in acts {
        if let Operation::Merge(value) = act.operation {
            let all = merged.get_or_insert_with(|| Crdt::empty(value.kind()));
            all.merge(value).map_err(|mismatch| FoldError::Merge { column, mismatch })?;
        }
    }
    Ok(FoldValue::Crdt(merged))
}

/// A state, and the events that the reducer refused.
pub type Reduced<R> = (Option<String>, Vec<Refused<<R as Reduce>::Refusal>>);

/// Returns the state that a reducer makes of a key's events, each id once, applied in total order without those that it
/// refuses. The state is None if it accepted none.
pub fn reduced<R: Reduce>(
    initial: &str,
    mut events: Vec<Placed<R::Event>>,
    reducer: &mut R,
) -> Result<Reduced<R>, R::Failure> {
    events.sort_by_key(|event| event.mark);
    let (mut state, mut refused) = (None, Vec::new());
    for Placed { mark, event } in events {
        match reducer.reduce(state.as_deref().unwrap_or(initial), &event)? {
            Ok(next) => state = Some(next),
            Err(refusal) => refused.push(Refused { mark, refusal }),
        }
    }
    Ok((state, refused))
}

//! The account of writes: finds the [losses](gundb_core::tracked::Loss) among the conflicts of a row.
//!
//! Must hold: each loss is listed as a conflict, so that `close_conflicts` ends it.

use crate::catalog;
use crate::error::Result;
use crate::tracking::capture::moves::trail;
use crate::tracking::past::histories::{Histories, History};
use crate::tracking::table::Tracked;
use crate::tracking::table::column::Column;
use gundb_core::tracked::{Change, ConflictKind, Loss, RowConflict, is_named_like_amount, is_named_like_last_write};
use pgrx::pg_sys::{FLOAT4OID, FLOAT8OID, INT2OID, INT4OID, INT8OID, INTERVALOID, MONEYOID, NUMERICOID};

/// A conflict, and the loss that it is.
pub type Listed<'h> = (RowConflict<'h>, Option<Loss>);

/// Marks the losses among the conflicts of a key, and adds those that are not there.
pub fn add<'h>(histories: &'h Histories, key: &str, history: &'h History, all: &mut Vec<Listed<'h>>) -> Result<()> {
    let tracked = histories.tracked;
    for (conflict, loss) in all.iter_mut() {
        if conflict.kind == ConflictKind::Deleted && conflict.winner.departure.is_some() {
            *loss = Some(Loss::ToMove);
        }
        // A double move is found by its deletes. Where that fails, the inserts must warn of the sum.
        let RowConflict { kind, winner, other, .. } = conflict;
        if *kind == ConflictKind::Twice && winner.is_paired && other.is_paired && trail::is_untold(tracked, other)? {
            *kind = ConflictKind::Overlap;
        }
    }
    let is_tied = |property: &str| {
        let group = tracked.column(property).map(|column| column.group);
        tracked.columns.iter().filter(|column| Some(column.group) == group).count() > 1
    };
    let numbers = history.lost_numbers(|property| is_amount(tracked, property), is_tied);
    let (since_ms, held) = if numbers.is_empty() { (0, None) } else { catalog::losses_watched()? };
    let was_held =
        |change: &Change| held.as_ref().is_none_or(|held| held.covers(&change.mark.dot(histories.stream.id)));
    let number = |one: RowConflict<'h>| match one.column {
        Some(column) if one.stamp().millis() >= since_ms || !was_held(one.winner) || !was_held(one.other) => {
            (one, Loss::Number(column.to_owned()))
        }
        _ => (one, Loss::OldNumber),
    };
    let mut found = Vec::from_iter(numbers.into_iter().map(number));
    found.extend(history.double_moves().into_iter().map(|one| (one, Loss::DoubleMove)));
    let stragglers = |cut| history.stragglers(cut, |change| histories.is_unaware_of_cut(change));
    found.extend(histories.cut.iter().flat_map(stragglers).map(|one| (one, Loss::AfterCut)));
    let is_quiet = |property: &str| {
        let is_stamp = |column: &Column| column.is_time && is_named_like_last_write(&column.name);
        tracked.column(property).is_some_and(|column| is_stamp(column) || tracked.is_quiet(&column.declared))
    };
    found.extend(history.beside_steps(is_quiet));
    for column in histories.dropped {
        let lost = history.lost_to_drop(&column.property, |write| column.has_missed(histories.stream.id, write));
        found.extend(lost.into_iter().map(|one| (one, Loss::ToDroppedColumn(column.property.clone()))));
    }
    if let Some(half) = history.departure().and_then(|delete| history.half_move(delete))
        && trail::lacks_insert(tracked, key, half.winner)?
    {
        found.push((half, Loss::HalfMove));
    }
    // An overlap warns by itself, but only the problem of a double move has its remedy.
    all.sort_by_key(|(one, _)| one.kind != ConflictKind::Overlap);
    let listed = all.len();
    for (new, loss) in found {
        let is_same = |(one, _): &&mut Listed| (one.column, one.other.mark) == (new.column, new.other.mark);
        match all[..listed].iter_mut().find(is_same) {
            Some((one, _)) if one.kind == ConflictKind::Overlap && loss != Loss::DoubleMove => {}
            Some((_, kind)) => *kind = kind.take().or(Some(loss)),
            None => all.push((new, Some(loss))),
        }
    }
    Ok(())
}

/// Returns true if a property is that of a number which applications may add to, and which is no sum.
fn is_amount(tracked: &Tracked, property: &str) -> bool {
    tracked.value_columns().find(|column| column.property == property).is_some_and(|column| {
        [INT2OID, INT4OID, INT8OID, NUMERICOID, FLOAT4OID, FLOAT8OID, MONEYOID, INTERVALOID].contains(&column.base.0)
            && !(column.is_sum || column.is_series || tracked.is_quiet(&column.declared))
            && is_named_like_amount(&column.name)
            && !tracked.references().contains(&column.place)
    })
}

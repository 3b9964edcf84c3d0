//! Two rows of a clash that differ only in a key which their sites have made up. Deleting one of them loses nothing.
//!
//! Must hold: in doubt, rows are no twins. A child that arrives later for the deleted row is told as an orphan,
//! and a change of that row as a clash.

use crate::catalog;
use crate::error::Result;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::scan::EventScan;
use crate::pg::spi;
use crate::tracking::past::forget::values_of_key;
use crate::tracking::past::histories::Histories;
use crate::tracking::table::Tracked;
use crate::tracking::table::column::Column;
use gundb_core::tracked::names::is_counter;
use pgrx::pg_sys;

/// Returns true if the row with the first key says nothing that the other does not, and no row refers to it.
pub fn are_twins(histories: &Histories, loser: &str, winner: &str) -> Result<bool> {
    let tracked = histories.tracked;
    // Two equal counts are two additions, and no event has the values of an excluded column.
    let adds_up = |column: &Column| column.is_sum || column.is_crdt || is_counter(&column.name);
    if winner.is_empty() || tracked.value_columns().any(adds_up) || !tracked.declarations.choices().exclude.is_empty() {
        return Ok(false);
    }
    let (of_loser, of_winner) = (histories.of(loser)?, histories.of(winner)?);
    let Some((one, other)) = of_loser.row().zip(of_winner.row()) else { return Ok(false) };
    let key = Vec::from_iter(tracked.key.iter().map(|number| tracked.columns[*number].property.as_str()));
    let mut properties = one.cells.keys().chain(other.cells.keys()).filter(|property| !key.contains(property));
    let are_equal = properties.all(|property| {
        one.cells.get(property).map(|cell| cell.value()) == other.cells.get(property).map(|cell| cell.value())
    });
    Ok(are_equal
        && has_made_up_key(tracked)?
        && !has_come_with_more(histories, loser)?
        && !attempt(LockTimeout::Short, || has_children(tracked, loser))?.unwrap_or(true))
}

/// Returns false if the key says something about a row, as a person's number or a date does.
fn has_made_up_key(tracked: &Tracked) -> Result<bool> {
    let [only] = tracked.key[..] else { return Ok(false) };
    let column = &tracked.columns[only];
    Ok(!tracked.references().contains(&column.place)
        && (column.base.0 == pg_sys::UUIDOID
            || catalog::sequences_of(tracked.table)?.iter().any(|sequence| sequence.column == column.name)))
}

/// Returns true if a transaction of a row may have written other tables, as a payment beside the row that marks it.
fn has_come_with_more(histories: &Histories, key: &str) -> Result<bool> {
    let mut has_more = histories.tracked.scoping().is_some();
    histories.walk(EventScan::Key { index: histories.by_key, key }, |event| {
        has_more = has_more || catalog::span(&event.mark.site, event.xact)?.is_some();
        Ok(())
    })?;
    Ok(has_more)
}

fn has_children(tracked: &Tracked, key: &str) -> Result<bool> {
    let row = [values_of_key(tracked, key)?];
    spi::with_latest_snapshot(|| {
        for foreign_key in catalog::foreign_keys_to(tracked.table)? {
            if !spi::as_table_owner(foreign_key.child, || foreign_key.referred(&row))?.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    })
}

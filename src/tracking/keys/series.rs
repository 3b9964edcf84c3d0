//! Series: integer columns in which each site sees a counter of its own, within its range.
//!
//! Must hold: no counter is written before the rows show this site's own, or the application would use another site's.
//!
//! Unsafe: trigger data, tuples.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::log::restore;
use crate::tracking::keys::ranges;
use crate::tracking::table::column::Column;
use crate::tracking::table::constraints::Kind;
use crate::tracking::table::row_text::Row;
use crate::tracking::table::{self, Tracked};
use gundb_core::tracked::key_blocks::Block;
use gundb_core::tracked::options::{TableOptions, listed};
use pgrx::pg_sys::{self, Datum};

/// Creates the trigger of a table with a series, unless it has it.
pub fn ensure_trigger(tracked: &Tracked) -> Result<()> {
    if tracked.options().series.is_none() || catalog::has_series_trigger(tracked.table)? {
        return Ok(());
    }
    catalog::create_series_trigger(tracked.table)
}

/// Raises an error if a column cannot be a series.
pub fn refuse_column(tracked: &Tracked, column: &Column) -> Result<()> {
    let mut constraints = tracked.constraints.iter().filter(|one| one.places.contains(&column.place));
    match constraints.find(|one| one.places.len() > 1 || !matches!(one.kind, Kind::Check)) {
        _ if column.integer_max().is_none() => refuse(column, "it is no integer"),
        _ if tracked.value_columns().all(|other| other.place != column.place) => {
            refuse(column, "it is part of the key, or excluded")
        }
        _ if column.is_sum => refuse(column, "it is a sum"),
        Some(constraint) => {
            refuse(column, &format!("constraint \"{}\" compares it with other values", constraint.name))
        }
        None => Ok(()),
    }
}

fn refuse(column: &Column, why: &str) -> Result<()> {
    Err(Error::new(state::WRONG_OBJECT, format!("\"{}\" cannot be a series: {why}", column.name)).into())
}

/// Like [`refuse_column`], under new options. Reads no rows.
pub fn refuse_option(tracked: &Tracked, column: &Column, options: &TableOptions) -> Result<()> {
    refuse_column(tracked, column)?;
    if listed(&options.tied).iter().any(|group| group.contains(&column.declared)) {
        return refuse(column, "it is tied to other columns");
    }
    ranges::refuse_size(&format!("\"{}\"", column.name), None, column.integer_max().unwrap_or(0), options)
}

/// Raises an error if a column that is to become a series, or to get another range, has passed half of that.
pub fn refuse_numbers(tracked: &Tracked, options: &TableOptions) -> Result<()> {
    let keeps_range = |column: &Column| column.is_series && options.range_size() == tracked.options().range_size();
    let is_new = |column: &&Column| !keeps_range(column) && listed(&options.series).contains(&column.declared);
    tracked.columns.iter().filter(is_new).try_for_each(|column| {
        let used = catalog::greatest_in(tracked.table, &column.name, Block { first: 1, last: i64::MAX })?;
        ranges::refuse_size(&format!("\"{}\"", column.name), used, i64::MAX, options)
    })
}

/// Returns the counters that a write changes, each with its values before and after.
fn written<'a>(
    tracked: &'a Tracked,
    old: Option<&Row>,
    new: &Row,
) -> impl Iterator<Item = (&'a Column, Option<i64>, i64)> {
    tracked.columns.iter().filter(|column| column.is_series).filter_map(move |column| {
        let (before, after) = (old.and_then(|old| old.integer(column)), new.integer(column)?);
        (before != Some(after)).then_some((column, before, after))
    })
}

/// Returns the row of a BEFORE trigger, with its counters in this site's range.
///
/// # Safety
/// The data of a row trigger.
pub unsafe fn into_range(trigger: &pg_sys::TriggerData) -> Result<pg_sys::HeapTuple> {
    let (old, new, mut tuple) = match trigger.tg_event & pg_sys::TRIGGER_EVENT_OPMASK {
        pg_sys::TRIGGER_EVENT_UPDATE => (Some(trigger.tg_trigslot), trigger.tg_newslot, trigger.tg_newtuple),
        _ => (None, trigger.tg_trigslot, trigger.tg_trigtuple),
    };
    if restore::is_open() {
        return Ok(tuple);
    }
    // SAFETY: the caller's promise. An integer that fits its column is a datum of that type.
    unsafe {
        let (tracked, partition) = table::of_trigger(trigger)?;
        let Some(range) = tracked.range() else { return Ok(tuple) };
        let row = |slot| Row::of_slot(slot).in_root(partition.as_deref());
        let (old, new) = (old.map(row), row(new));
        for (column, before, after) in written(&tracked, old.as_ref(), &new) {
            let own = range.counter(after, before);
            if own != after && Some(own) <= column.integer_max() {
                let place = partition.as_ref().map_or(column.place, |partition| partition.place(column.place));
                let (mut number, mut value, mut is_null) = (place as i32 + 1, Datum::from(own), false);
                let descriptor = (*trigger.tg_relation).rd_att;
                tuple = pg_sys::heap_modify_tuple_by_cols(
                    tuple,
                    descriptor,
                    1,
                    &raw mut number,
                    &raw mut value,
                    &raw mut is_null,
                );
            }
        }
    }
    Ok(tuple)
}

/// Raises an error if a write takes a number that is not this site's to give.
pub fn refuse_unfit(tracked: &Tracked, old: Option<&Row>, new: &Row) -> Result<()> {
    for (column, _, value) in written(tracked, old, new) {
        let (sqlstate, why, hint) = match tracked.range() {
            None => {
                (state::WRONG_STATE, "this site has no number yet", "Exchange events with the site that begins tables.")
            }
            Some(_) if column.is_stale => (
                state::SERIALIZATION,
                "its rows are still being moved to this site's range",
                "Run the transaction again.",
            ),
            Some(range) if value < 0 || range.contains(value) && value <= range.block().last => continue,
            Some(_) => (b"2200H", "this site's range is used up", "Begin a new counter, or set this one back to 1."),
        };
        let label = catalog::quoted_table(tracked.table)?;
        return Err(Error::new(sqlstate, format!("cannot count \"{}\" of {label}: {why}", column.name))
            .hint(hint)
            .into());
    }
    Ok(())
}

/// Like [`refuse_unfit`], at the commit: the series or this site's number may have arrived since the write.
pub fn refuse_outdated(tracked: &Tracked, old: Option<&Row>, new: &Row) -> Result<()> {
    if tracked.options().series.is_some() { refuse_unfit(tracked, old, new) } else { Ok(()) }
}

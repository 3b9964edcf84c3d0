//! The place of a key's row at this site. The key alone decides, since it has all partition columns.
//!
//! Unsafe: rows.

use crate::error::Result;
use crate::pg::relation::with_table;
use crate::pg::routing::{self, Route};
use crate::pg::{partition, spi};
use crate::tracking::partitions::hidden;
use crate::tracking::table::conversion::{read, unless_refused};
use crate::tracking::table::event_text::key_texts;
use crate::tracking::table::row_text::Row;
use crate::tracking::table::{self, Tracked};
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::Oid;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Placement {
    /// The partition, or a table without partitions itself.
    In(Oid),
    Hidden,
    /// No partition takes the row, so it is delayed.
    Nowhere,
}

/// # Safety
/// The row has the key's columns, and the table is locked.
pub unsafe fn of_row(tracked: &Tracked, row: &Row) -> Result<Placement> {
    if !tracked.is_partitioned {
        return Ok(Placement::In(tracked.table));
    }
    // SAFETY: the caller's promise.
    let Route { leaf, default_level } = unsafe { routing::route(tracked.table, &row.values)? };
    if let Some(level) = default_level {
        // Ranges change under a lock that does not keep the caller out.
        let present = table::find(tracked.table)?;
        // SAFETY: as above.
        if unsafe { hidden::range_with(present.as_deref().unwrap_or(tracked), row, level)? }.is_some() {
            return Ok(Placement::Hidden);
        }
    }
    Ok(leaf.map_or(Placement::Nowhere, Placement::In))
}

/// Runs `f` with a row that has only the columns of a key, and with its placement. None if no row can have the key.
pub fn with_key<T>(tracked: &Tracked, key: &str, f: impl FnOnce(&Row, Placement) -> Result<T>) -> Result<Option<T>> {
    let key_row = || {
        let mut row = Row::of_nulls(tracked.width);
        for (number, text) in tracked.key.iter().zip(key_texts(tracked, key)?) {
            let column = &tracked.columns[*number];
            row.set(column.place, Some(read(column, &text)?));
        }
        Ok(row)
    };
    // SAFETY: the row has the key's columns, and the result needs no memory of the context.
    unsafe {
        PgMemoryContexts::new("gundb key")
            .switch_to(|_| unless_refused(key_row)?.map(|row| f(&row, of_row(tracked, &row)?)).transpose())
    }
}

pub fn of_key(tracked: &Tracked, key: &str) -> Result<Placement> {
    Ok(with_key(tracked, key, |_, placement| Ok(placement))?.unwrap_or(Placement::Nowhere))
}

pub fn is_hidden(tracked: &Tracked, key: &str) -> Result<bool> {
    Ok(tracked.is_partitioned && of_key(tracked, key)? == Placement::Hidden)
}

/// Returns true if the row of a key is hidden, and lies in the range with these bounds.
pub fn is_hidden_by(tracked: &Tracked, key: &str, bounds: &str) -> Result<bool> {
    let test = |row: &Row, placement| match hidden::ranges(tracked)?.iter().find(|one| one.range.bounds == bounds) {
        // SAFETY: the row has the key's columns.
        Some(one) if placement == Placement::Hidden => unsafe { one.condition.holds_for(&row.values, &row.nulls) },
        _ => Ok(false),
    };
    Ok(with_table(tracked.table, |_| with_key(tracked, key, test))? == Some(true))
}

/// Returns whether the row of a key belongs in a partition of any level.
pub fn is_within(tracked: &Tracked, key: &str, table: Oid) -> Result<bool> {
    // Reading the key runs the checks of its domains.
    let locate = || with_table(tracked.table, |_| of_key(tracked, key));
    let Placement::In(leaf) = spi::as_table_owner(tracked.table, locate)? else { return Ok(false) };
    Ok(partition::path(leaf)?.contains(&table))
}

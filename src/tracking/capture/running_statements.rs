//! Tracked tables that a running statement is still changing, as seen from a trigger or function that it calls.
//!
//! Must hold: the changes of such a table become events only after the statement. Some of its rows are changed but not
//! noted yet, and would be counted twice.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::{executor, partition};
use crate::state::transaction;
use crate::tracking::table;
use pgrx::pg_sys::{self, Oid};

/// Returns true if a table may have changed rows that are not noted yet.
pub fn is_unfinished(table: Oid) -> Result<bool> {
    // SAFETY: reads the transaction's queue of triggers.
    let is_changing = |table| executor::is_changing(table) || unsafe { pg_sys::AfterTriggerPendingOnRel(table) };
    Ok(executor::is_within_write() && partition::tree(table)?.into_iter().any(is_changing))
}

/// Returns all such tables, and their children in scopes, which they may yet move.
pub fn unfinished_tables() -> Result<Vec<Oid>> {
    let tables = if executor::is_within_write() { catalog::tracked_tables()? } else { Vec::new() };
    let changing = tables.iter().filter_map(|one| is_unfinished(one.0).map(|is| is.then_some(one)).transpose());
    let (mut next, mut found) = (changing.collect::<Result<Vec<_>>>()?, Vec::new());
    while let Some((table, stream)) = next.pop() {
        found.push(*table);
        if table::find(*table)?.is_some_and(|tracked| tracked.is_divided()) {
            let children = catalog::scoped_with("parent", stream)?;
            next.extend(tables.iter().filter(|(child, name)| children.contains(name) && !found.contains(child)));
        }
    }
    Ok(found)
}

/// Raises an error if a statement is still changing the table.
pub fn refuse_unfinished(table: Oid) -> Result<()> {
    if !is_unfinished(table)? {
        return Ok(());
    }
    let label = catalog::quoted_table(table)?;
    Err(Error::new(state::OBJECT_IN_USE, format!("tracked table {label} has pending trigger events"))
        .hint("Call this function by a SELECT of its own, not from a trigger or a statement that changes rows.")
        .into())
}

/// Records that whatever the transaction's finished statements have written is in events.
pub fn are_written() -> Result<()> {
    let unfinished = unfinished_tables()?;
    let command = next_command();
    transaction::with(|t| t.changes.are_written_before(command, &unfinished));
    Ok(())
}

/// Returns the least number that a later command of this transaction can have.
pub fn next_command() -> pg_sys::CommandId {
    // SAFETY: reads a counter; commands that follow get a greater number, since this one counts as used.
    unsafe { pg_sys::GetCurrentCommandId(true) + 1 }
}

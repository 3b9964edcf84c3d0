//! Statements that change tables: what was changed before them becomes events first, and a tracked table keeps its key
//! and the names that events have for its columns.
//!
//! Must hold: a column keeps its name in events for as long as it exists, so a renamed column keeps its history. No
//! later column gets that name, so sites that run the same migrations agree on the names.
//!
//! Unsafe: parse nodes.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::advisory;
use crate::pg::boundary::try_pg;
use crate::pg::spi::as_table_owner;
use crate::state::transaction;
use crate::tracking::capture::write_all;
use crate::tracking::column::Column;
use crate::tracking::declarations::declare_layout;
use crate::tracking::table::{self, Tracked};
use crate::tracking::versions::are_written;
use crate::tracking::{merge, refusal};
use pgrx::pg_sys::{self, Oid};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

/// A statement that may concern tracked tables. It has nothing to drop if the statement fails.
#[derive(Clone, Copy)]
pub struct Statement {
    /// The tracked table that it alters.
    altered: Option<Oid>,
    /// True if it may write the table's rows again without firing triggers.
    rewrites: bool,
}

thread_local! {
    /// Tracked tables as they were before the statements that alter them. That of a failed statement stays until the
    /// table is altered again.
    static BEFORE: RefCell<BTreeMap<u32, Rc<Tracked>>> = const { RefCell::new(BTreeMap::new()) };
}

/// Runs before a utility statement. Returns what [`after`] needs, if it is to be called.
///
/// # Safety
/// `node` is a node of the parser's making, or null.
pub unsafe fn before(node: *const pg_sys::Node) -> Result<Option<Statement>> {
    use pg_sys::NodeTag::*;
    if node.is_null() {
        return Ok(None);
    }
    // SAFETY: as above.
    let tag = unsafe { (*node).type_ };
    let (alters, rewrites) = match tag {
        T_AlterTableStmt => (true, true),
        T_RenameStmt => (true, false),
        T_ClusterStmt => (false, true),
        T_DropStmt | T_DropOwnedStmt | T_AlterTypeStmt | T_AlterEnumStmt | T_AlterOwnerStmt | T_ReassignOwnedStmt => {
            (false, false)
        }
        _ => return Ok(None),
    };
    write_all()?;
    // SAFETY: as above.
    let altered = if alters { unsafe { altered_table(node)? } } else { None };
    let altered = altered.map(|tracked| {
        let table = tracked.table;
        BEFORE.with_borrow_mut(|before| before.insert(table.to_u32(), tracked));
        table
    });
    Ok(Some(Statement { altered, rewrites }))
}

/// Returns the tracked table that a statement alters.
unsafe fn altered_table(node: *const pg_sys::Node) -> Result<Option<Rc<Tracked>>> {
    unsafe extern "C-unwind" {
        fn RangeVarGetRelidExtended(
            relation: *const pg_sys::RangeVar,
            lock: pg_sys::LOCKMODE,
            flags: u32,
            callback: pg_sys::RangeVarGetRelidCallback,
            callback_arg: *mut core::ffi::c_void,
        ) -> Oid;
    }
    // SAFETY: the caller's promise.
    let relation = unsafe {
        match (*node).type_ {
            pg_sys::NodeTag::T_RenameStmt => (*node.cast::<pg_sys::RenameStmt>()).relation,
            _ => (*node.cast::<pg_sys::AlterTableStmt>()).relation,
        }
    };
    // SAFETY: reads a flag.
    let is_usable = unsafe { pg_sys::IsTransactionState() } && !relation.is_null();
    if !is_usable || catalog::find_extension()?.is_none_or(|extension| extension.track_function == Oid::INVALID) {
        return Ok(None);
    }
    const MISSING_OK: u32 = pg_sys::RVROption::RVR_MISSING_OK;
    let (lock, none) = (pg_sys::NoLock as i32, core::ptr::null_mut());
    // SAFETY: the statement's own node.
    let table = try_pg(|| unsafe { RangeVarGetRelidExtended(relation, lock, MISSING_OK, None, none) })?;
    if table == Oid::INVALID { Ok(None) } else { table::find(table) }
}

/// Runs after a utility statement.
pub fn after(statement: Statement) -> Result<()> {
    if statement.rewrites && transaction::with(|t| t.changes.is_empty()) {
        are_written();
    }
    let before = statement.altered.and_then(|table| BEFORE.with_borrow_mut(|before| before.remove(&table.to_u32())));
    let Some(before) = before else { return Ok(()) };
    // SAFETY: the relation is open while it is read.
    unsafe {
        let relation = pg_sys::try_relation_open(before.table, pg_sys::AccessShareLock as i32);
        if relation.is_null() {
            return Ok(());
        }
        let columns = table::column_names(relation);
        let key = table::key_places(relation);
        pg_sys::relation_close(relation, pg_sys::NoLock as i32);
        let had = before.key.iter().map(|column| before.columns[*column].place).collect::<Vec<_>>();
        if key.ok().as_ref() != Some(&had) {
            let label = catalog::quoted_table(before.table)?;
            return Err(Error::new(
                state::IMMUTABLE,
                format!("cannot change the primary key of tracked table {label}"),
            )
            .detail("The key says which events belong to a row.")
            .hint(format!("Stop tracking it first: SELECT gundb.untrack_table({});", catalog::quote_literal(&label)))
            .into());
        }
        keep_properties(&before, &columns)?;
    }
    let Some(now) = table::find(before.table)? else { return Ok(()) };
    for column in now.columns.iter().filter(|column| column.is_sum) {
        let was_fit = |old: &Column| old.place == column.place && refusal::refuse_sum(&before, old).is_ok();
        if before.columns.iter().any(was_fit) {
            refusal::refuse_sum(&now, column)?;
        }
    }
    if advisory::try_lock_rows(now.table) {
        catalog::hasten_late_rows(now.table)?;
    }
    if now.properties == before.properties { Ok(()) } else { share_columns(&before, &now) }
}

/// Tells other sites of a table's changed columns, and fills new ones with what other sites have written to them.
fn share_columns(before: &Tracked, now: &Tracked) -> Result<()> {
    let Some(origin) = now.declarations.origin else { return Ok(()) };
    let new = now.columns.iter().filter(|column| !before.properties.contains_key(&column.place));
    let known = new.map(|column| column.property.clone()).filter(|property| now.declarations.knows(property));
    let known = known.collect::<Vec<_>>();
    declare_layout(&now.stream, &now.layout(origin))?;
    table::invalidate(now.table);
    if known.is_empty() { Ok(()) } else { merge::rewrite_all(now, Some(&known)) }
}

/// Makes the trigger's arguments say what events call the columns, if they have changed.
fn keep_properties(before: &Tracked, columns: &BTreeMap<usize, String>) -> Result<()> {
    let dropped = before.arguments[1..].chunks_exact(2).filter(|pair| pair[0].is_empty()).map(|pair| &pair[1]);
    let used = dropped.chain(before.properties.values().map(|(_, property)| property)).cloned().collect();
    let kept =
        columns.iter().map(|(place, name)| (name.clone(), before.properties.get(place).map(|had| had.1.clone())));
    let arguments = table::arguments_for(&before.stream, kept.collect(), used);
    if arguments == before.arguments {
        return Ok(());
    }
    as_table_owner(before.table, || catalog::replace_track_arguments(before.table, &arguments))
}

//! All rows of a table: a scan, and the events of TRUNCATE, which deletes them.
//!
//! Unsafe: table scans.

use crate::catalog::RowEvent;
use crate::error::{Result, internal};
use crate::pg::boundary::check_interrupts;
use crate::pg::partition::{self, Partition};
use crate::pg::{rewrite, spi};
use crate::state::partitions::Tid;
use crate::tracking::capture::home;
use crate::tracking::declare::begin::Snapshot;
use crate::tracking::scopes::appenders::Appenders;
use crate::tracking::table::Tracked;
use crate::tracking::table::row_text::{Content, Row};
use crate::tracking::table::row_versions::tid_of;
use gundb_core::tracked::DELETED;
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::{self, Oid};
use std::ops::ControlFlow;

/// Appends an event for each row that TRUNCATE is about to delete from a table or partition.
pub fn delete_all(leaf: Oid, tracked: &Tracked) -> Result<()> {
    spi::as_table_owner(tracked.table, || {
        let (mut content, mut appenders) = (Content::of(tracked), Appenders::new());
        let snapshot = Snapshot::latest()?;
        // SAFETY: the snapshot is registered, and these are rows of the table.
        unsafe {
            each_in(tracked.table, leaf, snapshot.get(), |row, _| {
                home::refuse_stranger(tracked, Some(row), None)?;
                appenders
                    .of_row(tracked, row)?
                    .push(RowEvent::new(DELETED, content.key(row)?, "{}".to_owned()))
                    .map(ControlFlow::Continue)
            })?;
        }
        appenders.flush()
    })
}

/// Calls `found` for each row that a snapshot shows. What it allocates through PostgreSQL is freed after each row.
///
/// # Safety
/// `relation` is open, and a snapshot is active.
pub unsafe fn each(
    relation: pg_sys::Relation,
    snapshot: pg_sys::Snapshot,
    mut found: impl FnMut(&Row) -> Result<()>,
) -> Result<()> {
    // SAFETY: the caller's promise.
    unsafe {
        let table = (*relation).rd_id;
        let mut found = |row: &Row, _| found(row).map(ControlFlow::Continue);
        partition::leaves(table)?.into_iter().try_for_each(|leaf| each_in(table, leaf, snapshot, &mut found))
    }
}

/// Returns whether any of these tables, which have no partitions, has a row by now.
pub fn exist_in(leaves: &[Oid]) -> Result<bool> {
    let snapshot = Snapshot::latest()?;
    let mut exists = false;
    let mut found = |_: &Row, _| {
        exists = true;
        Ok(ControlFlow::Break(()))
    };
    // SAFETY: the snapshot is registered.
    leaves.iter().try_for_each(|leaf| unsafe { each_in(*leaf, *leaf, snapshot.get(), &mut found) })?;
    Ok(exists)
}

/// Like [`each`] for one of the leaves of a table, with the positions of the rows.
///
/// # Safety
/// The snapshot is active or registered.
pub unsafe fn each_in(
    table: Oid,
    leaf: Oid,
    snapshot: pg_sys::Snapshot,
    mut found: impl FnMut(&Row, Tid) -> Result<ControlFlow<()>>,
) -> Result<()> {
    let partition = Partition::within(table, leaf)?;
    let mut memory = PgMemoryContexts::new("gundb rows of a table");
    // SAFETY: opened and closed here; a row's values live until the next one is read.
    with_relation(leaf, |relation| unsafe {
        rewrite::check(leaf, snapshot)?;
        let methods = &*(*relation).rd_tableam;
        let (Some(begin), Some(next), Some(end)) = (methods.scan_begin, methods.scan_getnextslot, methods.scan_end)
        else {
            return Err(internal("the table's access method cannot scan"));
        };
        let options = pg_sys::ScanOptions::SO_TYPE_SEQSCAN
            | pg_sys::ScanOptions::SO_ALLOW_STRAT
            | pg_sys::ScanOptions::SO_ALLOW_PAGEMODE;
        let slot = pg_sys::table_slot_create(relation, core::ptr::null_mut());
        let (none, no_parallel) = (core::ptr::null_mut(), core::ptr::null_mut());
        let scan = begin(relation, snapshot, 0, none, no_parallel, options);
        while next(scan, pg_sys::ScanDirection::ForwardScanDirection, slot) {
            let row = Row::of_slot(slot).in_root(partition.as_deref());
            if memory.switch_to(|_| found(&row, tid_of(&(*slot).tts_tid)))?.is_break() {
                break;
            }
            memory.reset();
            check_interrupts()?;
        }
        end(scan);
        pg_sys::ExecDropSingleTupleTableSlot(slot);
        Ok(())
    })
}

/// Runs `f` with a table open for reading. The lock stays.
pub fn with_relation<T>(table: Oid, f: impl FnOnce(pg_sys::Relation) -> Result<T>) -> Result<T> {
    // SAFETY: after an error, the rollback closes the relation.
    unsafe {
        let relation = pg_sys::relation_open(table, pg_sys::AccessShareLock as i32);
        let value = f(relation)?;
        pg_sys::relation_close(relation, pg_sys::NoLock as i32);
        Ok(value)
    }
}

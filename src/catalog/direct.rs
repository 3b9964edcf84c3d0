//! Writes rows of gundb's own tables without a statement, where starting one would take longer than the work.
//!
//! Must hold: the table has no trigger, and only gundb's indexes, which are B-trees and not unique. `REINDEX
//! CONCURRENTLY` and `pg_repack` add others for a while, so the table is locked and looked at each time.
//!
//! Unsafe: PostgreSQL's access methods.

use crate::catalog::own_table;
use crate::error::Result;
use crate::pg::boundary::try_pg;
use crate::pg::relation::cells;
use core::ptr::null_mut;
use pgrx::pg_sys::{self, Datum, ItemPointerData, Oid};

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn table_open(table: Oid, lock: pg_sys::LOCKMODE) -> pg_sys::Relation;
    fn GetHeapamTableAmRoutine() -> *const pg_sys::TableAmRoutine;
    fn simple_heap_insert(table: pg_sys::Relation, row: pg_sys::HeapTuple);
    fn simple_heap_delete(table: pg_sys::Relation, row: *mut ItemPointerData);
    fn CommandCounterIncrement();
}

const LOCK: pg_sys::LOCKMODE = pg_sys::RowExclusiveLock as pg_sys::LOCKMODE;

/// A table with so many columns and indexes, open for writing.
pub struct DirectTable<const COLUMNS: usize, const INDEXES: usize> {
    relation: pg_sys::Relation,
    pub indexes: [Oid; INDEXES],
}

impl<const COLUMNS: usize, const INDEXES: usize> DirectTable<COLUMNS, INDEXES> {
    /// Runs `write` with the table of this name. Returns false, and does not run it, if a statement is needed.
    pub fn with(name: &str, index_names: [&str; INDEXES], write: impl FnOnce(&Self) -> Result<()>) -> Result<bool> {
        let Some(table) = own_table(name)? else { return Ok(false) };
        // SAFETY: opened and closed in a pair; after an error, the rollback closes it.
        unsafe {
            let mut open = DirectTable { relation: try_pg(|| table_open(table, LOCK))?, indexes: [Oid::INVALID; _] };
            for (index, name) in open.indexes.iter_mut().zip(index_names) {
                *index = own_table(name)?.unwrap_or(Oid::INVALID);
            }
            let is_plain = open.is_plain();
            if is_plain {
                write(&open)?;
                try_pg(|| CommandCounterIncrement())?;
            }
            pg_sys::table_close(open.relation, pg_sys::NoLock as pg_sys::LOCKMODE);
            Ok(is_plain)
        }
    }

    fn is_plain(&self) -> bool {
        // SAFETY: the table is open; the list is a copy.
        unsafe {
            let present = cells(pg_sys::RelationGetIndexList(self.relation));
            !pg_sys::XactReadOnly
                && (*self.relation).trigdesc.is_null()
                && (*self.relation).rd_tableam == GetHeapamTableAmRoutine()
                && (*(*self.relation).rd_att).natts as usize == COLUMNS
                && present.len() == INDEXES
                && present.iter().all(|index| self.indexes.contains(&index.oid_value))
        }
    }

    /// Inserts a row without its index entries. Returns its place.
    ///
    /// # Safety
    /// The values have the types of the columns.
    pub unsafe fn insert(&self, columns: [Option<Datum>; COLUMNS]) -> Result<ItemPointerData> {
        let mut values = columns.map(|column| column.unwrap_or(Datum::null()));
        let mut nulls = columns.map(|column| column.is_none());
        // SAFETY: the caller's promise.
        unsafe {
            let row = pg_sys::heap_form_tuple((*self.relation).rd_att, values.as_mut_ptr(), nulls.as_mut_ptr());
            try_pg(|| simple_heap_insert(self.relation, row))?;
            Ok((*row).t_self)
        }
    }

    /// Adds entries to one of the indexes.
    ///
    /// # Safety
    /// The keys have the types of its columns.
    pub unsafe fn enter<const N: usize>(
        &self,
        index: Oid,
        entries: impl IntoIterator<Item = ([Datum; N], ItemPointerData)>,
    ) {
        let (mut nulls, check) = ([false; N], pg_sys::IndexUniqueCheck::UNIQUE_CHECK_NO);
        // SAFETY: the caller's promise. A B-tree needs no IndexInfo.
        unsafe {
            let index = pg_sys::index_open(index, LOCK);
            for (mut key, mut row) in entries {
                let (key, nulls) = (key.as_mut_ptr(), nulls.as_mut_ptr());
                pg_sys::index_insert(index, key, nulls, &mut row, self.relation, check, false, null_mut());
            }
            pg_sys::index_close(index, LOCK);
        }
    }

    /// Deletes a row that no other transaction may be deleting.
    pub fn delete(&self, mut row: ItemPointerData) -> Result<()> {
        // SAFETY: the table is open.
        try_pg(|| unsafe { simple_heap_delete(self.relation, &mut row) })
    }
}

//! Writes single rows of `gundb.epoch` without a statement. Each delivery inserts one and deletes one, and starting the
//! two statements would take longer than storing its event.
//!
//! Must hold: the table has no trigger, and only gundb's two indexes. `REINDEX CONCURRENTLY` and `pg_repack` add others
//! for a while, so the table is locked and looked at each time.
//!
//! Unsafe: PostgreSQL's access methods.

use crate::catalog::{lookup, own_table};
use crate::error::Result;
use crate::pg::boundary::try_pg;
use crate::pg::datum;
use crate::pg::relation::cells;
use core::ptr::null_mut;
use gundb_core::{Clock, Epoch, Hlc};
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
/// Number of columns: site, run, number, clock, since, base.
const COLUMNS: usize = 6;

/// The table, open for writing.
pub struct EpochTable {
    relation: pg_sys::Relation,
    by_number: Oid,
    by_since: Oid,
}

/// Runs `write` with the table. Returns false, and does not run it, if a statement is needed.
pub fn write_directly(write: impl FnOnce(&EpochTable) -> Result<()>) -> Result<bool> {
    let Some(table) = own_table("epoch")? else { return Ok(false) };
    // SAFETY: opened and closed in a pair; after an error, the rollback closes it.
    unsafe {
        let relation = try_pg(|| table_open(table, LOCK))?;
        let plain = EpochTable::of(relation)?;
        if let Some(plain) = &plain {
            write(plain)?;
            try_pg(|| CommandCounterIncrement())?;
        }
        pg_sys::table_close(relation, pg_sys::NoLock as pg_sys::LOCKMODE);
        Ok(plain.is_some())
    }
}

impl EpochTable {
    /// # Safety
    /// `relation` is `gundb.epoch`, and is open for as long as the value lives.
    unsafe fn of(relation: pg_sys::Relation) -> Result<Option<EpochTable>> {
        let Some((by_number, by_since)) = own_table("epoch_number")?.zip(own_table("epoch_since")?) else {
            return Ok(None);
        };
        // SAFETY: the caller's promise; the list is a copy.
        let is_plain = unsafe {
            !pg_sys::XactReadOnly
                && (*relation).trigdesc.is_null()
                && (*relation).rd_tableam == GetHeapamTableAmRoutine()
                && (*(*relation).rd_att).natts as usize == COLUMNS
                && matches!(cells(pg_sys::RelationGetIndexList(relation)), both @ [_, _]
                    if both.iter().all(|index| [by_number, by_since].contains(&index.oid_value)))
        };
        Ok(is_plain.then_some(EpochTable { relation, by_number, by_since }))
    }

    /// Inserts the row of an epoch.
    pub fn insert(&self, epoch: &Epoch, clock: &Clock, since: Option<Hlc>, base: Option<u64>) -> Result<()> {
        let (site, run, number) =
            (datum::fixed(epoch.site.0.as_bytes()), epoch.run.number().into(), epoch.number.into());
        let since = since.map(|since| Datum::from(datum::to_stored(since.to_bits())));
        let columns: [Option<Datum>; COLUMNS] =
            [Some(site), Some(run), Some(number), Some(datum::varlena(&clock.encode())), since, base.map(Datum::from)];
        let (mut values, mut nulls) =
            (columns.map(|column| column.unwrap_or(Datum::null())), columns.map(|column| column.is_none()));
        // SAFETY: the columns of the open table, and the keys of its indexes.
        unsafe {
            let row = pg_sys::heap_form_tuple((*self.relation).rd_att, values.as_mut_ptr(), nulls.as_mut_ptr());
            try_pg(|| simple_heap_insert(self.relation, row))?;
            self.enter(self.by_number, [site, run, number], (*row).t_self);
            if let Some(since) = since {
                self.enter(self.by_since, [since, number], (*row).t_self);
            }
        }
        Ok(())
    }

    /// Adds an entry to a B-tree that is not unique.
    unsafe fn enter<const N: usize>(&self, index: Oid, mut key: [Datum; N], mut row: ItemPointerData) {
        let (mut nulls, check) = ([false; N], pg_sys::IndexUniqueCheck::UNIQUE_CHECK_NO);
        // SAFETY: the caller's promise. A B-tree needs no IndexInfo.
        unsafe {
            let (index, key, nulls) = (pg_sys::index_open(index, LOCK), key.as_mut_ptr(), nulls.as_mut_ptr());
            pg_sys::index_insert(index, key, nulls, &mut row, self.relation, check, false, null_mut());
            pg_sys::index_close(index, LOCK);
        }
    }

    /// Deletes an epoch in the active snapshot, unless it began before `since`. It must be one of the last of this run,
    /// which only the holder of the lock on epochs deletes.
    pub fn delete(&self, epoch: &Epoch, since: Hlc) -> Result<()> {
        let conditions = numbers(epoch, epoch.number);
        // SAFETY: the columns of the table and its index.
        unsafe {
            lookup::each_with_tid(("epoch", "epoch_number"), conditions, |mut row, [_, _, _, _, began]| {
                match began.is_some_and(|began| datum::stored_hlc(began.value() as i64) >= since) {
                    true => try_pg(|| simple_heap_delete(self.relation, &mut row)),
                    false => Ok(()),
                }
            })
        }
    }
}

/// Returns the conditions for the epochs of a run, from one up to a number.
pub fn numbers(first: &Epoch, last: u64) -> Vec<pg_sys::ScanKeyData> {
    let run = first.run.number() as i64;
    let mut conditions = vec![lookup::is_site(0, &first.site)];
    conditions.extend(lookup::is_between(1, run, run));
    conditions.extend(lookup::is_between(2, first.number as i64, last as i64));
    conditions
}

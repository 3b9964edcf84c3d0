//! Index lookups in gundb's own tables without a statement, for those that every exchange of events makes. Starting a
//! statement takes several times as long as such a lookup.
//!
//! Rows are read whatever the current role may read.
//!
//! Unsafe: PostgreSQL's access methods.

use crate::catalog::own_table;
use crate::error::{Result, internal};
use crate::pg::boundary::try_pg;
use crate::pg::datum::fixed;
use crate::pg::scan::Visibility;
use crate::pg::{rewrite, scan};
use gundb_core::SiteId;
use pgrx::pg_sys::{self, Datum, Oid, ScanKeyData};

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn table_open(table: Oid, lock: pg_sys::LOCKMODE) -> pg_sys::Relation;
    fn systable_beginscan(
        table: pg_sys::Relation,
        index: Oid,
        has_index: bool,
        snapshot: pg_sys::Snapshot,
        count: i32,
        keys: *mut ScanKeyData,
    ) -> pg_sys::SysScanDesc;
    fn systable_getnext(scan: pg_sys::SysScanDesc) -> pg_sys::HeapTuple;
}

const LOCK: pg_sys::LOCKMODE = pg_sys::AccessShareLock as pg_sys::LOCKMODE;

/// Returns the condition that a column of type uuid, counted from 0, is a site.
pub fn is_site(column: usize, site: &SiteId) -> ScanKeyData {
    // SAFETY: a uuid, and its operator.
    unsafe { scan::key(column, pg_sys::BTEqualStrategyNumber as u16, pg_sys::F_UUID_EQ, fixed(site.0.as_bytes())) }
}

/// Returns the conditions that a column which is stored as bigint lies between two values, or has the one value.
pub fn is_between(column: usize, least: i64, greatest: i64) -> Vec<ScanKeyData> {
    // SAFETY: bigints, and their operators.
    let key =
        |strategy: u32, function, value: i64| unsafe { scan::key(column, strategy as u16, function, value.into()) };
    if least == greatest {
        return vec![key(pg_sys::BTEqualStrategyNumber, pg_sys::F_INT8EQ, least)];
    }
    vec![
        key(pg_sys::BTGreaterEqualStrategyNumber, pg_sys::F_INT8GE, least),
        key(pg_sys::BTLessEqualStrategyNumber, pg_sys::F_INT8LE, greatest),
    ]
}

/// Passes the first `N` columns of the active snapshot's rows that meet the conditions to `found`. Scans the table if
/// it lacks the index. Columns that the table lacks, before the extension is updated, are NULL.
///
/// # Safety
/// The conditions fit the types of the columns, and are in the order of the index's columns.
pub unsafe fn each<const N: usize>(
    names: (&str, &str),
    conditions: Vec<ScanKeyData>,
    mut found: impl FnMut([Option<Datum>; N]) -> Result<()>,
) -> Result<()> {
    // SAFETY: the caller's promise.
    unsafe { each_with_tid(names, conditions, |_, columns| found(columns)) }
}

/// Like [`each`], with the TID of each row.
///
/// # Safety
/// The conditions fit, as for [`each`].
pub unsafe fn each_with_tid<const N: usize>(
    names: (&str, &str),
    conditions: Vec<ScanKeyData>,
    found: impl FnMut(pg_sys::ItemPointerData, [Option<Datum>; N]) -> Result<()>,
) -> Result<()> {
    // SAFETY: the caller's promise.
    unsafe { each_at(Visibility::Snapshot, names, conditions, found) }
}

/// Like [`each_with_tid`], with a choice of the rows that are visible.
///
/// # Safety
/// The conditions fit, as for [`each`].
pub unsafe fn each_at<const N: usize>(
    at: Visibility,
    (table, index): (&str, &str),
    mut conditions: Vec<ScanKeyData>,
    mut found: impl FnMut(pg_sys::ItemPointerData, [Option<Datum>; N]) -> Result<()>,
) -> Result<()> {
    let table = own_table(table)?.ok_or_else(|| internal(format!("table gundb.{table} is gone")))?;
    // SAFETY: the caller's promise. After an error, the rollback closes the scan.
    unsafe {
        let relation = try_pg(|| table_open(table, LOCK))?;
        // The table's lock comes first, since REINDEX CONCURRENTLY gives the name to another index.
        let index = own_table(index)?;
        let (count, keys) = (conditions.len() as i32, conditions.as_mut_ptr());
        let snapshot = match at {
            Visibility::Latest => &raw mut pg_sys::SnapshotSelfData,
            Visibility::Snapshot => pg_sys::GetActiveSnapshot(),
        };
        if matches!(at, Visibility::Snapshot) {
            rewrite::check(table, snapshot)?;
        }
        let scan =
            try_pg(|| systable_beginscan(relation, index.unwrap_or_default(), index.is_some(), snapshot, count, keys))?;
        while !try_pg(|| systable_getnext(scan))?.is_null() {
            let (slot, columns) = ((*scan).slot, N.min((*(*relation).rd_att).natts as usize));
            pg_sys::slot_getsomeattrs(slot, columns as i32);
            found(
                (*slot).tts_tid,
                core::array::from_fn(|i| {
                    (i < columns && !*(*slot).tts_isnull.add(i)).then(|| *(*slot).tts_values.add(i))
                }),
            )?;
        }
        pg_sys::systable_endscan(scan);
        pg_sys::table_close(relation, pg_sys::NoLock as pg_sys::LOCKMODE);
    }
    Ok(())
}

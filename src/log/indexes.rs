//! Adds index entries to a stream's table that has only the indexes that gundb gave it. Their keys and predicates are
//! known, which saves preparing the executor: for one event that would take longer than the entries themselves.
//!
//! Unsafe: PostgreSQL's access methods.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use crate::pg::datum::bytes_of;
use crate::pg::relation::cells;
use crate::pg::scan::column;
use crate::state::stream::Stream;
use gundb_core::tracked::UPDATED;
use pgrx::pg_sys::IndexUniqueCheck::{UNIQUE_CHECK_NO, UNIQUE_CHECK_PARTIAL, UNIQUE_CHECK_YES};
use pgrx::pg_sys::{self, Datum, Oid};

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn index_open(index: Oid, lock: pg_sys::LOCKMODE) -> pg_sys::Relation;
    fn hash_bytes_extended(bytes: *const u8, length: i32, seed: u64) -> u64;
    fn index_close(index: pg_sys::Relation, lock: pg_sys::LOCKMODE);
    fn index_insert(
        index: pg_sys::Relation,
        values: *const Datum,
        nulls: *const bool,
        row: pg_sys::ItemPointer,
        table: pg_sys::Relation,
        check: pg_sys::IndexUniqueCheck::Type,
        is_unchanged: bool,
        info: *mut pg_sys::IndexInfo,
    ) -> bool;
}

/// Returns whether a stream's table has no indexes but gundb's, as gundb made them.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn are_own(relation: pg_sys::Relation, stream: &Stream) -> bool {
    // SAFETY: the caller's promise; the list is a copy.
    let all = unsafe { cells(pg_sys::RelationGetIndexList(relation)) };
    all.len() == stream.own_indexes.len()
        && all.iter().all(|index| stream.own_indexes.contains(&unsafe { index.oid_value }))
}

/// A stored row of a stream's table.
pub struct Row {
    pub values: [Datum; column::COUNT],
    pub has_key: bool,
    pub tid: pg_sys::ItemPointerData,
}

/// Adds the entries of rows.
///
/// # Safety
/// `relation` is the stream's open table, whose indexes [`are_own`].
pub unsafe fn insert(relation: pg_sys::Relation, stream: &Stream, rows: &mut [Row]) -> Result<()> {
    // SAFETY: the caller's promise.
    let enter = |&index: &Oid| unsafe { enter(relation, stream, index, rows, UNIQUE_CHECK_YES).map(drop) };
    stream.own_indexes.iter().try_for_each(enter)
}

/// Like [`insert`], but does not wait for another transaction that inserts the same id. Returns false if an id may
/// exist twice; the rows then lack entries, and must be removed.
///
/// # Safety
/// `relation` is the stream's open table, whose indexes [`are_own`].
pub unsafe fn insert_unless_id_conflicts(
    relation: pg_sys::Relation,
    stream: &Stream,
    rows: &mut [Row],
) -> Result<bool> {
    // SAFETY: the caller's promise.
    unsafe {
        if !enter(relation, stream, stream.by_id, rows, UNIQUE_CHECK_PARTIAL)? {
            return Ok(false);
        }
        for &index in stream.own_indexes.iter().filter(|index| **index != stream.by_id) {
            enter(relation, stream, index, rows, UNIQUE_CHECK_YES)?;
        }
    }
    Ok(true)
}

/// Adds the entries of rows to one index. `check` applies if it is unique. Returns false if the check found a conflict.
unsafe fn enter(
    relation: pg_sys::Relation,
    stream: &Stream,
    oid: Oid,
    rows: &mut [Row],
    check: pg_sys::IndexUniqueCheck::Type,
) -> Result<bool> {
    const LOCK: pg_sys::LOCKMODE = pg_sys::RowExclusiveLock as pg_sys::LOCKMODE;
    // SAFETY: a B-tree of the table with at most three columns, which needs no IndexInfo.
    unsafe {
        if rows.iter().all(|row| key(stream, oid, row).is_none()) {
            return Ok(true);
        }
        try_pg(|| {
            let index = index_open(oid, LOCK);
            let check = if (*(*index).rd_index).indisunique { check } else { UNIQUE_CHECK_NO };
            let mut is_unique = true;
            for row in rows {
                let Some(mut key) = key(stream, oid, row) else { continue };
                if oid == stream.by_id && (*(*index).rd_index).indnatts == 2 {
                    // The index of a history has uuid_hash_extended(site, run).
                    key[1] = hash_bytes_extended(key[1].cast_mut_ptr(), 16, key[2].value() as u64).into();
                }
                let (nulls, tid, info) = ([false; 3], &raw mut row.tid, core::ptr::null_mut());
                is_unique &= index_insert(index, key.as_ptr(), nulls.as_ptr(), tid, relation, check, false, info);
            }
            index_close(index, LOCK);
            is_unique || check != UNIQUE_CHECK_PARTIAL
        })
    }
}

/// Returns the key of a row in an index, or None if the index leaves the row out.
unsafe fn key(stream: &Stream, index: Oid, Row { values, has_key, .. }: &Row) -> Option<[Datum; 3]> {
    let (site, lane, hlc, unused) = (values[column::SITE], values[column::LANE], values[column::HLC], Datum::null());
    // SAFETY: a text that is neither compressed nor stored out of line.
    let is_update = || unsafe { bytes_of(values[column::TYPE]) } == UPDATED.as_bytes();
    match Some(index) {
        _ if index == stream.primary_key => Some([site, lane, values[column::SEQ]]),
        _ if index == stream.by_id => Some([values[column::ID], site, (lane.value() as i64 >> 16).into()]),
        index if index == stream.by_hlc => Some([hlc, unused, unused]),
        index if index == stream.by_key_but_updates && is_update() => None,
        _ => has_key.then_some([values[column::KEY], hlc, unused]),
    }
}

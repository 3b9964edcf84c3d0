//! Adds index entries to a stream's table that has only the indexes that gundb gave it. Their keys and predicates are
//! known, which saves preparing the executor: for one event that would take longer than the entries themselves.
//!
//! Unsafe: PostgreSQL's access methods.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use crate::pg::datum::{fixed, to_stored, varlena};
use crate::pg::relation::cells;
use crate::state::stream::Stream;
use gundb_core::Event;
use gundb_core::tracked::UPDATED;
use pgrx::pg_sys::{self, Datum, Oid};

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn index_open(index: Oid, lock: pg_sys::LOCKMODE) -> pg_sys::Relation;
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

/// Adds the entries of events, which the slots hold as they were stored.
///
/// # Safety
/// `relation` is the stream's open table, whose indexes [`are_own`].
pub unsafe fn insert(
    relation: pg_sys::Relation,
    stream: &Stream,
    events: &[&Event],
    slots: &[*mut pg_sys::TupleTableSlot],
) -> Result<()> {
    const LOCK: pg_sys::LOCKMODE = pg_sys::RowExclusiveLock as pg_sys::LOCKMODE;
    for &oid in &stream.own_indexes {
        let entries = events.iter().zip(slots).filter_map(|(event, slot)| Some((key(stream, oid, event)?, *slot)));
        let mut entries = entries.collect::<Vec<_>>();
        if entries.is_empty() {
            continue;
        }
        // SAFETY: a B-tree of the table with at most three columns, which needs no IndexInfo.
        unsafe {
            let index = try_pg(|| index_open(oid, LOCK))?;
            let check = match (*(*index).rd_index).indisunique {
                true => pg_sys::IndexUniqueCheck::UNIQUE_CHECK_YES,
                false => pg_sys::IndexUniqueCheck::UNIQUE_CHECK_NO,
            };
            try_pg(|| {
                for (key, slot) in &mut entries {
                    let (row, mut nulls) = (&raw mut (**slot).tts_tid, [false; 3]);
                    index_insert(
                        index,
                        key.as_mut_ptr(),
                        nulls.as_mut_ptr(),
                        row,
                        relation,
                        check,
                        false,
                        core::ptr::null_mut(),
                    );
                }
            })?;
            pg_sys::index_close(index, LOCK);
        }
    }
    Ok(())
}

/// Returns the key of an event in an index, or None if the index leaves the event out.
fn key(stream: &Stream, index: Oid, event: &Event) -> Option<[Datum; 3]> {
    let (site, lane) = (|| fixed(event.dot.site.0.as_bytes()), to_stored(event.dot.lane.to_bits()));
    let (hlc, unused) = (Datum::from(to_stored(event.hlc.to_bits())), Datum::null());
    match Some(index) {
        _ if index == stream.primary_key => Some([site(), lane.into(), event.dot.seq.into()]),
        _ if index == stream.by_id => Some([fixed(event.id.as_bytes()), site(), (lane >> 16).into()]),
        index if index == stream.by_hlc => Some([hlc, unused, unused]),
        index if index == stream.by_key_but_updates && event.kind == UPDATED => None,
        _ => Some([varlena(event.key.as_ref()?.as_bytes()), hlc, unused]),
    }
}

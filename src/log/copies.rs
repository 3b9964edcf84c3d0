//! Copies of an event: rows with one id, which several sites or runs have accepted. A reader gets only the first copy
//! that it reaches.
//!
//! The index on ids tells, without a look at the table, which ids may have copies. Only those are looked up as the
//! caller, since a copy that row security or the filter hides does not count.
//!
//! Unsafe: an index scan.

use crate::catalog::StreamTable;
use crate::error::{Result, internal};
use crate::log::query::{FILTER, Query};
use crate::pg::boundary::try_pg;
use crate::pg::datum::uuid_bytes;
use crate::pg::relation::{lacks_index, with_table};
use crate::pg::spi::{self, Mode, Row, Spi, arg};
use crate::pg::{index, scan};
use crate::state::stream;
use gundb_core::{Dot, SiteId};
use pgrx::pg_sys::{self, Datum, Oid};
use uuid::Uuid;

/// Maximum entries of other ids to step over. To skip more, the index is descended again.
const STEPS_MAX: usize = 32;

/// Returns the dots of the events with an id that the caller may read and that pass the filter, in total order.
pub fn of_id(spi: &Spi, query: &Query, table: &StreamTable, id: Uuid) -> Result<Vec<Dot>> {
    let statement = format!(
        "SELECT e.site, e.lane, e.seq FROM ONLY {} e WHERE e.id OPERATOR(pg_catalog.=) $3 AND {FILTER}
          ORDER BY e.hlc, e.site, e.lane, e.seq",
        stream::label(table.table)?
    );
    let rows = spi.run(&statement, &query.filter_args(&[arg::uuid(id.as_bytes())]), Mode::Read, 0)?;
    let dot = |row: Row| {
        let site = SiteId(Uuid::from_bytes(row.uuid(1)?));
        Dot::new(site, table.stream, row.lane(2)?, row.int8(3)? as u64)
    };
    let dots = rows.iter().map(dot).collect::<Option<_>>();
    rows.first().into_iter().for_each(spi::free_rows_of);
    dots.ok_or_else(|| internal("an event has a NULL coordinate"))
}

/// Returns those of these ids that have several entries in the index of a stream's table, visible or not.
pub fn maybe_repeated(table: Oid, mut ids: Vec<Uuid>) -> Result<Vec<Uuid>> {
    ids.sort_unstable_by_key(Uuid::as_u128);
    ids.dedup();
    let mut repeated = Vec::new();
    // SAFETY: the relation and its index are open for as long as the scan.
    with_table(table, |relation| unsafe {
        let Some(index) = index::on_id(relation) else { return Err(lacks_index(&stream::label(table)?)) };
        let index = pg_sys::index_open(index, pg_sys::AccessShareLock as i32);
        // This snapshot takes no predicate locks.
        let mut own = pg_sys::SnapshotData { snapshot_type: pg_sys::SnapshotType::SNAPSHOT_SELF, ..Default::default() };
        #[cfg(not(feature = "pg18"))]
        let scan = pg_sys::index_beginscan(relation, index, &raw mut own, 2, 0);
        #[cfg(feature = "pg18")]
        let scan = pg_sys::index_beginscan(relation, index, &raw mut own, core::ptr::null_mut(), 2, 0);
        (*scan).xs_want_itup = true;
        // The ids that gundb makes begin with their time, so those of one minute are neighbours in the index.
        for mut neighbours in ids.chunk_by(|a, b| a.as_bytes()[..4] == b.as_bytes()[..4]) {
            while !neighbours.is_empty() {
                neighbours = try_pg(|| walk(scan, neighbours, &mut repeated))?;
            }
        }
        pg_sys::index_endscan(scan);
        pg_sys::index_close(index, pg_sys::AccessShareLock as i32);
        Ok(())
    })?;
    repeated.dedup();
    Ok(repeated)
}

/// Steps through the index from the first of some ascending ids, and adds those with several entries to `repeated`.
/// Returns the ids that are left when the next one is too far away. Only within `try_pg`.
unsafe fn walk<'a>(scan: pg_sys::IndexScanDesc, ids: &'a [Uuid], repeated: &mut Vec<Uuid>) -> &'a [Uuid] {
    // Unguarded bindings: they are called once per event.
    unsafe extern "C-unwind" {
        fn index_getnext_tid(
            scan: pg_sys::IndexScanDesc,
            direction: pg_sys::ScanDirection::Type,
        ) -> pg_sys::ItemPointer;
    }
    let (Some(first), Some(last)) = (ids.first(), ids.last()) else { return ids };
    let (mut rest, mut previous, mut steps) = (ids, None, 0);
    // SAFETY: the scan is open, and its index begins with the id, which is never NULL.
    unsafe {
        let mut range = [
            scan::key(
                0,
                pg_sys::BTGreaterEqualStrategyNumber as u16,
                pg_sys::F_UUID_GE,
                first.as_bytes().as_ptr().into(),
            ),
            scan::key(0, pg_sys::BTLessEqualStrategyNumber as u16, pg_sys::F_UUID_LE, last.as_bytes().as_ptr().into()),
        ];
        pg_sys::index_rescan(scan, range.as_mut_ptr(), 2, core::ptr::null_mut(), 0);
        while !index_getnext_tid(scan, pg_sys::ScanDirection::ForwardScanDirection).is_null() {
            let id = Uuid::from_bytes(uuid_bytes(first_column((*scan).xs_itup)));
            rest = &rest[rest.iter().take_while(|wanted| wanted.as_u128() < id.as_u128()).count()..];
            if rest.first() == Some(&id) {
                repeated.extend(previous.replace(id).filter(|previous| *previous == id));
                steps = 0;
            } else if steps == STEPS_MAX {
                return rest;
            } else {
                steps += 1;
            }
        }
    }
    &[]
}

/// Returns the first column of an index entry, which is passed by reference and not NULL, as `index_getattr` does.
unsafe fn first_column(entry: pg_sys::IndexTuple) -> Datum {
    // SAFETY: the caller's promise. The values follow the header, and a bitmap if any is NULL.
    unsafe {
        let has_nulls = u32::from((*entry).t_info) & pg_sys::INDEX_NULL_MASK != 0;
        let bitmap = if has_nulls { size_of::<pg_sys::IndexAttributeBitMapData>() } else { 0 };
        let header = size_of::<pg_sys::IndexTupleData>() + bitmap;
        entry.byte_add(header.next_multiple_of(pg_sys::MAXIMUM_ALIGNOF as usize)).into()
    }
}

//! Ids given by the user, which serve as idempotency keys.
//!
//! Within a run, the unique index on (id, site, run) makes writers of the same id wait for each other, and nobody else.
//! Events that an earlier run or another site accepted under the same id are found here, as of now.
//!
//! Unsafe: one index lookup.

use crate::catalog;
use crate::error::{Error, Failure, Result, state};
use crate::pg::{scan, spi};
use crate::state::stream::Stream;
use pgrx::pg_sys;

/// Returns whether the stream holds an event with this id.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn exists(relation: pg_sys::Relation, stream: &Stream, id: &[u8; 16]) -> bool {
    unsafe {
        let mut own = pg_sys::SnapshotData { snapshot_type: pg_sys::SnapshotType::SNAPSHOT_SELF, ..Default::default() };
        let index = pg_sys::index_open(stream.by_id, pg_sys::AccessShareLock as i32);
        let slot = pg_sys::table_slot_create(relation, core::ptr::null_mut());
        let mut key = pg_sys::ScanKeyData::default();
        pg_sys::ScanKeyInit(
            &mut key,
            1,
            pg_sys::BTEqualStrategyNumber as u16,
            pg_sys::Oid::from(pg_sys::F_UUID_EQ),
            id.as_ptr().into(),
        );
        #[cfg(not(feature = "pg18"))]
        let scan = pg_sys::index_beginscan(relation, index, &mut own, 1, 0);
        #[cfg(feature = "pg18")]
        let scan = pg_sys::index_beginscan(relation, index, &mut own, core::ptr::null_mut(), 1, 0);
        let found = scan::first_row(scan, &mut [key], pg_sys::ScanDirection::ForwardScanDirection, slot);
        pg_sys::index_endscan(scan);
        pg_sys::ExecDropSingleTupleTableSlot(slot);
        pg_sys::index_close(index, pg_sys::AccessShareLock as i32);
        found
    }
}

/// Returns true if an order names an id. Its event may be at a site whose events do not come here.
pub fn is_forgotten(stream: &Stream, id: &[u8; 16]) -> Result<bool> {
    let names = || catalog::forgotten_names(stream.id, &[uuid::Uuid::from_bytes(*id)].into());
    Ok(stream.has_orders && !spi::with_latest_snapshot(names)?.is_empty())
}

/// The error for a plain INSERT of an existing id: the one that drivers and ORMs know.
pub fn already_there(stream: &Stream, id: &[u8; 16]) -> Failure {
    let id = uuid::Uuid::from_bytes(*id);
    Error::new(state::UNIQUE, format!("stream \"{}\" already has an event with id {id}", stream.name))
        .hint("Use gundb.append(), which returns the existing event, or INSERT ... ON CONFLICT DO NOTHING.")
        .into()
}

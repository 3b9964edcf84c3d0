//! Finds the partition of a row by PostgreSQL's own bounds and search functions.
//!
//! The executor's routing would raise an error for a row without a partition, and lock each partition for writing.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use pgrx::pg_sys::{self, Datum, FmgrInfo, LOCKMODE, Oid, PartitionBoundInfo, Relation};

/// The first fields of `PartitionKeyData` in utils/partcache.h, which pgrx does not bind.
#[repr(C)]
struct PartitionKey {
    #[cfg(feature = "pg15")]
    strategy: u8,
    #[cfg(not(feature = "pg15"))]
    strategy: u32,
    width: i16,
    columns: *const i16,
    _expressions: *const pg_sys::List,
    _operator_families: *const Oid,
    _input_types: *const Oid,
    functions: *mut FmgrInfo,
    collations: *const Oid,
}

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn relation_open(table: Oid, lock: LOCKMODE) -> Relation;
    fn relation_close(relation: Relation, lock: LOCKMODE);
    fn RelationGetPartitionKey(relation: Relation) -> *const PartitionKey;
    fn RelationGetPartitionDesc(relation: Relation, omit_detached: bool) -> pg_sys::PartitionDesc;
    fn compute_partition_hash_value(
        width: i32,
        functions: *mut FmgrInfo,
        collations: *const Oid,
        values: *const Datum,
        nulls: *const bool,
    ) -> u64;
    fn partition_list_bsearch(
        functions: *mut FmgrInfo,
        collations: *const Oid,
        bounds: PartitionBoundInfo,
        value: Datum,
        is_equal: *mut bool,
    ) -> i32;
    fn partition_range_datum_bsearch(
        functions: *mut FmgrInfo,
        collations: *const Oid,
        bounds: PartitionBoundInfo,
        width: i32,
        values: *const Datum,
        is_equal: *mut bool,
    ) -> i32;
}

/// The way of a row from the root.
#[derive(Clone, Copy)]
pub struct Route {
    /// The partition that stores the row, if there is one. It is not locked.
    pub leaf: Option<Oid>,
    /// The first level at which no bounds take the row. The root's own partitions have level 1.
    pub default_level: Option<usize>,
}

/// Makes the partitions known that others have attached. ATTACH does not wait for those who have the root locked.
pub fn refresh() {
    // SAFETY: allowed wherever a lock could be taken.
    unsafe { pg_sys::AcceptInvalidationMessages() };
}

/// Routes a row, as the active snapshot has the partitions.
///
/// # Safety
/// `root` is partitioned and locked. `row` has its positions, with values for all columns of a valid unique index.
/// PostgreSQL makes these include the partition columns of all levels.
pub unsafe fn route(root: Oid, row: &[Datum]) -> Result<Route> {
    // SAFETY: the caller's promise. An open relation keeps its key and its descriptor.
    try_pg(|| unsafe {
        let mut route = Route { leaf: None, default_level: None };
        let mut parent = root;
        for level in 1.. {
            let lock = if parent == root { pg_sys::NoLock } else { pg_sys::AccessShareLock };
            let relation = relation_open(parent, lock as LOCKMODE);
            let all = &*RelationGetPartitionDesc(relation, true);
            let mut at = if all.nparts == 0 { -1 } else { search(root, relation, all.boundinfo, row) };
            if at < 0 {
                route.default_level.get_or_insert(level);
                at = all.boundinfo.as_ref().map_or(-1, |bounds| bounds.default_index);
            }
            let child = (at >= 0).then(|| (*all.oids.add(at as usize), *all.is_leaf.add(at as usize)));
            relation_close(relation, pg_sys::NoLock as LOCKMODE);
            match child {
                Some((child, false)) => parent = child,
                Some((child, true)) => return Route { leaf: Some(child), ..route },
                None => break,
            }
        }
        route
    })
}

/// Returns the number of the partition whose bounds take a row of the root, or -1.
unsafe fn search(root: Oid, parent: Relation, bounds: PartitionBoundInfo, row: &[Datum]) -> i32 {
    const WIDTH_MAX: usize = pg_sys::PARTITION_MAX_KEYS as usize;
    // SAFETY: as in `route`.
    unsafe {
        let PartitionKey { strategy, width, columns, functions, collations, .. } = *RelationGetPartitionKey(parent);
        let mut values = [Datum::null(); WIDTH_MAX];
        for (at, value) in values[..width as usize].iter_mut().enumerate() {
            let mut number = *columns.add(at);
            if (*parent).rd_id != root {
                number = pg_sys::get_attnum(root, pg_sys::get_attname((*parent).rd_id, number, false));
            }
            *value = row[number as usize - 1];
        }
        let mut is_equal = false;
        let bound = if u64::from(strategy) == u64::from(b'h') {
            let nulls = [false; WIDTH_MAX];
            let hash =
                compute_partition_hash_value(width.into(), functions, collations, values.as_ptr(), nulls.as_ptr());
            (hash % (*bounds).nindexes as u64) as i32
        } else if u64::from(strategy) == u64::from(b'l') {
            let below = partition_list_bsearch(functions, collations, bounds, values[0], &mut is_equal);
            if is_equal { below } else { -1 }
        } else {
            // A range is listed under its upper bound.
            1 + partition_range_datum_bsearch(
                functions,
                collations,
                bounds,
                width.into(),
                values.as_ptr(),
                &mut is_equal,
            )
        };
        if bound < 0 { -1 } else { *(*bounds).indexes.add(bound as usize) }
    }
}

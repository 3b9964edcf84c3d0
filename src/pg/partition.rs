//! Trees of partitions, and the relation of a partition to its root.
//!
//! A partition that DETACH CONCURRENTLY has marked still has its parent. It is among the parent's children only for
//! snapshots from before that.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use crate::pg::relation::{attribute, cells, with_table};
use pgrx::pg_sys::{self, LOCKMODE, List, Oid};
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

// pgrx has no bindings for most of these.
unsafe extern "C-unwind" {
    fn find_all_inheritors(table: Oid, lock: LOCKMODE, parent_counts: *mut *mut List) -> *mut List;
    fn find_inheritance_children(table: Oid, lock: LOCKMODE) -> *mut List;
    fn get_partition_parent(partition: Oid, even_if_detached: bool) -> Oid;
    fn get_partition_ancestors(partition: Oid) -> *mut List;
    fn get_default_partition_oid(parent: Oid) -> Oid;
    fn LockRelationOid(table: Oid, lock: LOCKMODE);
}

pub fn is_partitioned(table: Oid) -> bool {
    kind(table) == pg_sys::RELKIND_PARTITIONED_TABLE
}

pub fn exists(table: Oid) -> bool {
    kind(table) != 0
}

fn kind(table: Oid) -> u8 {
    // SAFETY: a catalog cache lookup.
    unsafe { pg_sys::get_rel_relkind(table) as u8 }
}

/// Returns a table or index, then its parent, and so on up to its root.
pub fn path(mut relation: Oid) -> Result<Vec<Oid>> {
    let mut path = vec![relation];
    // SAFETY: catalog lookups.
    while unsafe { pg_sys::get_rel_relispartition(relation) } {
        relation = try_pg(|| unsafe { get_partition_parent(relation, true) })?;
        path.push(relation);
    }
    Ok(path)
}

/// Returns the root of a partition, and any other table itself.
pub fn root(table: Oid) -> Result<Oid> {
    Ok(path(table)?.pop().unwrap_or(table))
}

/// Returns the direct partitions of a table. Takes no lock.
pub fn children(table: Oid) -> Result<Vec<Oid>> {
    // SAFETY: a catalog lookup that returns a list of oids.
    unsafe { oids(|| find_inheritance_children(table, pg_sys::NoLock as LOCKMODE)) }
}

/// Returns a table and its partitions of all levels, parents first. Takes no lock.
pub fn tree(table: Oid) -> Result<Vec<Oid>> {
    tree_with_locks(table, pg_sys::NoLock)
}

/// Locks a table and its partitions of all levels, and returns those that store rows.
pub fn lock_leaves(table: Oid, mode: u32) -> Result<Vec<Oid>> {
    // SAFETY: an ordinary table lock.
    try_pg(|| unsafe { LockRelationOid(table, mode as LOCKMODE) })?;
    Ok(tree_with_locks(table, mode)?.into_iter().filter(|one| !is_partitioned(*one)).collect())
}

/// Returns the tables that store a table's rows, locked for reading. A table without partitions does so itself.
pub fn leaves(table: Oid) -> Result<Vec<Oid>> {
    lock_leaves(table, pg_sys::AccessShareLock)
}

/// Locks one table, unless that would have to wait.
pub fn try_lock(table: Oid, mode: u32) -> bool {
    // SAFETY: conditional, so it never waits.
    unsafe { pg_sys::ConditionalLockRelationOid(table, mode as LOCKMODE) }
}

fn tree_with_locks(table: Oid, mode: u32) -> Result<Vec<Oid>> {
    if !is_partitioned(table) {
        return Ok(vec![table]);
    }
    // SAFETY: a catalog lookup that returns a list of oids.
    unsafe { oids(|| find_all_inheritors(table, mode as LOCKMODE, core::ptr::null_mut())) }
}

/// # Safety
/// `list` returns a new list of oids.
unsafe fn oids(list: impl FnOnce() -> *mut List) -> Result<Vec<Oid>> {
    let list = try_pg(list)?;
    // SAFETY: the caller's promise.
    unsafe {
        let oids = cells(list).iter().map(|cell| cell.oid_value).collect();
        pg_sys::list_free(list);
        Ok(oids)
    }
}

/// Returns true if this transaction has written a table's row in pg_class, as CREATE and ATTACH do.
pub fn is_changed_here(table: Oid) -> bool {
    // SAFETY: a tuple of pg_class, released once it has been read.
    unsafe {
        let tuple = pg_sys::SearchSysCache1(pg_sys::SysCacheIdentifier::RELOID as i32, table.into());
        !tuple.is_null() && {
            let writer = pg_sys::TransactionId::from(pg_sys::HeapTupleHeaderGetXmin!((*tuple).t_data).get_as::<u32>());
            pg_sys::ReleaseSysCache(tuple);
            pg_sys::TransactionIdIsCurrentTransactionId(writer)
        }
    }
}

/// A partition as a part of its root.
pub struct Partition {
    pub root: Oid,
    /// The first level on the way from the root that is a default partition. The root's own partitions have level 1.
    pub default_level: Option<usize>,
    /// True if DETACH CONCURRENTLY has marked the partition, or one above it.
    pub is_detaching: bool,
    /// Its position for each of the root's columns. None if all positions are the same.
    pub places: Option<Vec<Option<usize>>>,
    /// Pairs of an index of the root and this partition's part of it.
    indexes: Vec<(Oid, Oid)>,
}

thread_local! {
    static KNOWN: RefCell<BTreeMap<u32, Rc<Partition>>> = const { RefCell::new(BTreeMap::new()) };
    /// Number of cache invalidations.
    static CHANGES: Cell<u64> = const { Cell::new(0) };
}

/// Notes that some table has changed, which may be above any partition.
pub fn table_changed() {
    CHANGES.set(CHANGES.get() + 1);
    KNOWN.with_borrow_mut(BTreeMap::clear);
}

impl Partition {
    /// Describes a partition that is locked.
    pub fn of(table: Oid) -> Result<Rc<Partition>> {
        if let Some(known) = KNOWN.with_borrow(|known| known.get(&table.to_u32()).cloned()) {
            return Ok(known);
        }
        let changes = CHANGES.get();
        let partition = Rc::new(Partition::read(table)?);
        if CHANGES.get() == changes {
            KNOWN.with_borrow_mut(|known| known.insert(table.to_u32(), Rc::clone(&partition)));
        }
        Ok(partition)
    }

    /// Describes one of the [`leaves`] of a table, unless it is the table itself.
    pub fn within(table: Oid, leaf: Oid) -> Result<Option<Rc<Partition>>> {
        if table == leaf { Ok(None) } else { Partition::of(leaf).map(Some) }
    }

    /// Returns this partition's part of an index of the root.
    pub fn index(&self, of_root: Oid) -> Oid {
        self.indexes.iter().find(|(whole, _)| *whole == of_root).map_or(Oid::INVALID, |(_, part)| *part)
    }

    /// Returns this partition's position of a column of the root.
    pub fn place(&self, in_root: usize) -> usize {
        self.places.as_ref().and_then(|places| places[in_root]).unwrap_or(in_root)
    }

    fn read(table: Oid) -> Result<Partition> {
        let path = path(table)?;
        let top = path[path.len() - 1];
        // SAFETY: catalog lookups; both relations are open while they are read.
        with_table(table, |relation| unsafe {
            let is_default = |pair: &[Oid]| get_default_partition_oid(pair[1]) == pair[0];
            let default_level = try_pg(|| path.windows(2).rev().position(is_default))?.map(|above| above + 1);
            let is_detaching = oids(|| get_partition_ancestors(table))?.len() + 1 < path.len();
            let places = with_table(top, |root| Ok(places_of(root, table)))?;
            let is_alike = places.iter().copied().eq(places_of(relation, table));
            let parts = cells(pg_sys::RelationGetIndexList(relation)).iter().map(|cell| cell.oid_value);
            let indexes = parts.map(|part| Ok((root(part)?, part))).collect::<Result<_>>()?;
            Ok(Partition { root: top, default_level, is_detaching, places: (!is_alike).then_some(places), indexes })
        })
    }
}

/// Returns the position that each column of an open relation has in a table. Dropped columns have none.
unsafe fn places_of(relation: pg_sys::Relation, table: Oid) -> Vec<Option<usize>> {
    // SAFETY: columns of the open relation; their names are NUL-terminated.
    unsafe {
        let number = |at| pg_sys::get_attnum(table, (*attribute((*relation).rd_att, at)).attname.data.as_ptr());
        (0..(*(*relation).rd_att).natts as usize).map(|at| usize::try_from(number(at) - 1).ok()).collect()
    }
}

/// Releases a lock that the transaction has just taken, and under which it has done nothing.
pub fn unlock(table: Oid, mode: u32) {
    // SAFETY: releasing a lock that is not held only logs a warning.
    unsafe { pg_sys::UnlockRelationOid(table, mode as i32) };
}

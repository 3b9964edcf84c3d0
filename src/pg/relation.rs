//! Information about an open table from the relation cache: columns, triggers, key.

use crate::error::{Error, Result, state};
use pgrx::pg_sys::{self, Oid};
use std::ffi::CStr;

/// Returns the primary key of a stream's table: the index by which the heads of lanes are found.
///
/// # Safety
/// `relation` is open.
pub unsafe fn primary_key(relation: pg_sys::Relation) -> Result<Oid> {
    unsafe {
        find_primary_key(relation).ok_or_else(|| {
            let label = CStr::from_ptr((*(*relation).rd_rel).relname.data.as_ptr()).to_string_lossy();
            lacks_index(&label)
        })
    }
}

/// Returns the index of a table's primary key, if it has one.
///
/// # Safety
/// `relation` is open.
pub unsafe fn find_primary_key(relation: pg_sys::Relation) -> Option<Oid> {
    unsafe {
        #[cfg(not(feature = "pg18"))]
        let index = pg_sys::RelationGetPrimaryKeyIndex(relation);
        #[cfg(feature = "pg18")]
        let index = pg_sys::RelationGetPrimaryKeyIndex(relation, false);
        (index != Oid::INVALID).then_some(index)
    }
}

/// Returns the index by which a tracked table's rows are known: its primary key, or else the index of `REPLICA IDENTITY
/// USING INDEX`. PostgreSQL keeps both unique, immediate, whole and NOT NULL.
///
/// # Safety
/// `relation` is open.
pub unsafe fn find_key(relation: pg_sys::Relation) -> Option<Oid> {
    // SAFETY: the caller's promise.
    unsafe {
        let identity = || Some(pg_sys::RelationGetReplicaIndex(relation)).filter(|index| *index != Oid::INVALID);
        find_primary_key(relation).or_else(identity)
    }
}

pub fn lacks_index(label: &str) -> crate::error::Failure {
    Error::new(state::WRONG_STATE, format!("stream table \"{label}\" lacks an index that gundb needs"))
        .detail("A stream's table has the primary key (site, lane, seq) and a unique index that begins with id.")
        .hint("Create it again. \\d on another stream shows its definition.")
        .into()
}

/// Returns the triggers of a table. The slice is valid until the table changes.
///
/// # Safety
/// `relation` is open.
pub unsafe fn triggers<'a>(relation: pg_sys::Relation) -> &'a [pg_sys::Trigger] {
    unsafe {
        let triggers = (*relation).trigdesc;
        if triggers.is_null() {
            return &[];
        }
        core::slice::from_raw_parts((*triggers).triggers, (*triggers).numtriggers as usize)
    }
}

/// The description of column `i`, counted from 0.
///
/// # Safety
/// The descriptor has more than `i` columns.
pub unsafe fn attribute(descriptor: pg_sys::TupleDesc, i: usize) -> *const pg_sys::FormData_pg_attribute {
    #[cfg(not(feature = "pg18"))]
    unsafe {
        (*descriptor).attrs.as_ptr().add(i)
    }
    #[cfg(feature = "pg18")]
    unsafe {
        pg_sys::TupleDescAttr(descriptor, i as i32)
    }
}

/// Returns the elements of one of PostgreSQL's lists.
///
/// # Safety
/// `list` is null, or a list that outlives the slice.
pub unsafe fn cells<'a>(list: *const pg_sys::List) -> &'a [pg_sys::ListCell] {
    // SAFETY: the caller's promise.
    unsafe { list.as_ref().map_or(&[], |list| core::slice::from_raw_parts(list.elements, list.length as usize)) }
}

/// Runs `f` with a table open. The lock for reading it is kept until the transaction ends.
pub fn with_table<T>(table: Oid, f: impl FnOnce(pg_sys::Relation) -> Result<T>) -> Result<T> {
    // SAFETY: opened and closed in a pair; after an error, the rollback closes it.
    unsafe {
        let relation = pg_sys::relation_open(table, pg_sys::AccessShareLock as i32);
        f(relation).inspect(|_| pg_sys::relation_close(relation, pg_sys::NoLock as i32))
    }
}

/// Returns whether a table has row security enabled. It need not be open, nor exist any more.
pub fn has_row_security(table: Oid) -> bool {
    // SAFETY: a tuple of pg_class, released once it has been read.
    unsafe {
        let tuple = pg_sys::SearchSysCache1(pg_sys::SysCacheIdentifier::RELOID as i32, table.into());
        !tuple.is_null() && {
            let is_enabled = (*pg_sys::GETSTRUCT!(tuple).get().cast::<pg_sys::FormData_pg_class>()).relrowsecurity;
            pg_sys::ReleaseSysCache(tuple);
            is_enabled
        }
    }
}

/// Returns true if the current user has a privilege on a whole table, and no extension checks or audits statements.
/// Row security is left to the caller.
pub fn may_bypass_executor(table: Oid, privilege: u32) -> bool {
    // SAFETY: reads a hook and caches. A table that is gone has no schema.
    unsafe {
        let (schema, user) = (pg_sys::get_rel_namespace(table), pg_sys::GetUserId());
        if schema == Oid::INVALID || (&raw const pg_sys::ExecutorCheckPerms_hook).read().is_some() {
            return false;
        }
        #[cfg(feature = "pg15")]
        let of_schema = pg_sys::pg_namespace_aclcheck(schema, user, pg_sys::ACL_USAGE);
        #[cfg(not(feature = "pg15"))]
        let of_schema = pg_sys::object_aclcheck(pg_sys::NamespaceRelationId, schema, user, pg_sys::ACL_USAGE.into());
        of_schema == pg_sys::AclResult::ACLCHECK_OK
            && pg_sys::pg_class_aclcheck(table, user, privilege as pg_sys::AclMode) == pg_sys::AclResult::ACLCHECK_OK
    }
}

/// Makes all sessions drop what they have cached of a table, this one at once.
pub fn invalidate(table: Oid) {
    // SAFETY: a tuple of pg_class, released after use. The table may have been dropped.
    unsafe {
        let tuple = pg_sys::SearchSysCache1(pg_sys::SysCacheIdentifier::RELOID as i32, table.into());
        if !tuple.is_null() {
            pg_sys::CacheInvalidateRelcacheByTuple(tuple);
            pg_sys::ReleaseSysCache(tuple);
        }
    }
    show_own_changes();
}

/// Begins a new command, so that caches and new snapshots show what this transaction has done.
pub fn show_own_changes() {
    // SAFETY: within a transaction.
    unsafe {
        pg_sys::GetCurrentCommandId(true);
        pg_sys::CommandCounterIncrement();
    }
}

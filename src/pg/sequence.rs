//! Sequences, by PostgreSQL's own functions and caches.
//!
//! Unsafe: direct calls, catalog caches.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use pgrx::pg_sys::{self, Datum, FunctionCallInfo, Oid};
use std::ptr::null_mut;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn nextval_internal(sequence: Oid, checks_privileges: bool) -> i64;
    fn LockRelationOid(sequence: Oid, mode: pg_sys::LOCKMODE);
    fn setval3_oid(call: FunctionCallInfo) -> Datum;
    fn pg_sequence_last_value(call: FunctionCallInfo) -> Datum;
    fn currval_oid(call: FunctionCallInfo) -> Datum;
    fn DirectFunctionCall3Coll(function: pg_sys::PGFunction, collation: Oid, a: Datum, b: Datum, c: Datum) -> Datum;
}

/// Runs PostgreSQL's own `setval`, with its checks and errors.
pub fn set(sequence: Oid, value: i64, is_called: bool) -> Result<()> {
    let (sequence, value, is_called) = (sequence.into(), value.into(), is_called.into());
    // SAFETY: the arguments have the function's types.
    try_pg(|| unsafe { DirectFunctionCall3Coll(Some(setval3_oid), Oid::INVALID, sequence, value, is_called) }).map(drop)
}

/// Runs `nextval`.
pub fn draw(sequence: Oid) -> Result<i64> {
    // SAFETY: an error is caught.
    try_pg(|| unsafe { nextval_internal(sequence, true) })
}

/// Returns the last value that any session has drawn, unless none has since the sequence was set. Keeps ALTER SEQUENCE
/// away until the transaction ends.
pub fn last_drawn(sequence: Oid) -> Result<Option<i64>> {
    ask(pg_sequence_last_value, sequence)
}

/// Returns `last_value`, whoever asks, and keeps no lock. None if the sequence is locked or gone.
pub fn position(sequence: Oid) -> Option<i64> {
    const LOCK: pg_sys::LOCKMODE = pg_sys::AccessShareLock as pg_sys::LOCKMODE;
    // SAFETY: what is opened is closed. A sequence has one row, which begins with that bigint.
    unsafe {
        if !pg_sys::ConditionalLockRelationOid(sequence, LOCK) {
            return None;
        }
        let relation = pg_sys::try_relation_open(sequence, pg_sys::NoLock as pg_sys::LOCKMODE);
        let mut last = None;
        if !relation.is_null() {
            let scan = pg_sys::systable_beginscan(relation, Oid::INVALID, false, null_mut(), 0, null_mut());
            let row = pg_sys::systable_getnext(scan).as_mut();
            last = row.map(|row| pg_sys::heap_getattr(row, 1, (*relation).rd_att, &mut false).value() as i64);
            pg_sys::systable_endscan(scan);
            pg_sys::relation_close(relation, pg_sys::NoLock as pg_sys::LOCKMODE);
        }
        pg_sys::UnlockRelationOid(sequence, LOCK);
        last
    }
}

/// Runs `currval`.
pub fn last_drawn_here(sequence: Oid) -> Result<Option<i64>> {
    ask(currval_oid, sequence)
}

fn ask(function: unsafe extern "C-unwind" fn(FunctionCallInfo) -> Datum, sequence: Oid) -> Result<Option<i64>> {
    #[repr(C)]
    struct WithArgument(pg_sys::FunctionCallInfoBaseData, pg_sys::NullableDatum);
    let argument = pg_sys::NullableDatum { value: sequence.into(), isnull: false };
    let mut call = WithArgument(pg_sys::FunctionCallInfoBaseData { nargs: 1, ..Default::default() }, argument);
    let pointer = (&raw mut call).cast();
    // SAFETY: the layout of LOCAL_FCINFO; both functions take a sequence, and return bigint.
    let value = try_pg(|| unsafe { function(pointer) })?;
    Ok((!call.0.isnull).then_some(value.value() as i64))
}

/// Runs `f` while no other transaction has drawn from a sequence, or can. Returns false if one has, unless `waits`.
pub fn alone(sequence: Oid, waits: bool, f: impl FnOnce() -> Result<()>) -> Result<bool> {
    const LOCK: pg_sys::LOCKMODE = pg_sys::ShareRowExclusiveLock as pg_sys::LOCKMODE;
    // SAFETY: the lock is released here, or by the rollback after an error.
    unsafe {
        if waits {
            try_pg(|| LockRelationOid(sequence, LOCK))?;
        } else if !pg_sys::ConditionalLockRelationOid(sequence, LOCK) {
            return Ok(false);
        }
        f()?;
        pg_sys::UnlockRelationOid(sequence, LOCK);
    }
    Ok(true)
}

/// Returns whether the caller may set a sequence in this transaction.
pub fn may_set(sequence: Oid) -> bool {
    // SAFETY: a catalog cache lookup, and a variable of this backend.
    unsafe {
        let answer = pg_sys::pg_class_aclcheck(sequence, pg_sys::GetUserId(), pg_sys::ACL_UPDATE as pg_sys::AclMode);
        answer == pg_sys::AclResult::ACLCHECK_OK && !pg_sys::XactReadOnly
    }
}

/// Returns MINVALUE and MAXVALUE of a sequence; None for any other relation.
pub fn bounds(sequence: Oid) -> Option<(i64, i64)> {
    /// Numbers of the columns of pg_sequence, for which pgrx has no type.
    const SEQMAX: i16 = 5;
    const SEQMIN: i16 = 6;
    let cache = pg_sys::SysCacheIdentifier::SEQRELID as i32;
    // SAFETY: both columns are bigint; the tuple is released once it has been read.
    unsafe {
        let tuple = pg_sys::SearchSysCache1(cache, sequence.into());
        if tuple.is_null() {
            return None;
        }
        let [min, max] =
            [SEQMIN, SEQMAX].map(|at| pg_sys::SysCacheGetAttr(cache, tuple, at, &mut false).value() as i64);
        pg_sys::ReleaseSysCache(tuple);
        Some((min, max))
    }
}

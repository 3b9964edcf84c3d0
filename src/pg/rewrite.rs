//! Keeps a table from being read through a snapshot that is older than its storage.
//!
//! A rewriting ALTER TABLE, pg_repack and pg_squeeze insert all rows anew, so older snapshots see few or none of them.
//! PostgreSQL locks the tables that a statement names before it takes the snapshot; a function locks its tables later.
//!
//! Must hold: [`check`] runs after a table was locked, and before a snapshot reads it. Scans of streams do that in
//! [`scan`](crate::pg::scan), gundb's own statements in the [executor's hook](crate::pg::executor), and functions in
//! PL/pgSQL by `gundb.open_table`.
//!
//! Unsafe: snapshots, and rows of pg_class.

use crate::error::{Error, Result, state};
use crate::pg::boundary::try_pg;
use crate::pg::relation::{cells, with_table};
use crate::pg::strong_locks;
use pgrx::pg_sys::{self, FormData_pg_class, Oid, Snapshot};
use std::cell::Cell;

thread_local! {
    /// A transaction id after all transactions whose changes of tables this process has heard of. None until needed.
    static SETTLED: Cell<Option<u32>> = const { Cell::new(None) };
}

/// Notes that some table has changed. Taking a lock brings that news.
pub fn table_changed() {
    SETTLED.set(None);
}

/// Returns true if a snapshot shows all changes of the tables that are locked. That is the usual case.
unsafe fn is_recent(snapshot: Snapshot) -> bool {
    // SAFETY: reads a counter, and the caller's snapshot.
    unsafe {
        let settled = SETTLED.get().unwrap_or_else(|| pg_sys::ReadNextFullTransactionId().value as u32);
        SETTLED.set(Some(settled));
        (*snapshot).xmin.into_inner().wrapping_sub(settled).cast_signed() >= 0
    }
}

/// Fails with 40001 if a snapshot would miss rows of a table.
///
/// # Safety
/// The table is locked, and the snapshot is an MVCC snapshot that is active or registered.
pub unsafe fn check(table: Oid, snapshot: Snapshot) -> Result<()> {
    // SAFETY: the caller's promise. A table that was rewritten exists.
    let name = unsafe {
        if !was_rewritten(table, snapshot) {
            return Ok(());
        }
        core::ffi::CStr::from_ptr(pg_sys::get_rel_name(table)).to_string_lossy()
    };
    Err(Error::new(state::SERIALIZATION, format!("table \"{name}\" was rewritten during this transaction"))
        .detail("After ALTER TABLE, pg_repack or pg_squeeze has rewritten a table, older snapshots miss its rows.")
        .hint("Run the transaction again.")
        .into())
}

/// Locks a table for reading until the transaction ends, and checks it against the active snapshot.
pub fn lock_and_check(table: Oid) -> Result<()> {
    // SAFETY: the table is open, and a snapshot is active.
    with_table(table, |_| unsafe { check(table, pg_sys::GetActiveSnapshot()) })
}

/// Checks the tables that a statement reads.
///
/// # Safety
/// The executor has started the statement.
pub unsafe fn check_statement(query: &pg_sys::QueryDesc) -> Result<()> {
    // SAFETY: the executor has locked the plan's tables, of which the target comes first.
    unsafe {
        let only_written = usize::from(query.operation == pg_sys::CmdType::CMD_INSERT);
        let mut tables = cells((*query.plannedstmt).relationOids).iter().skip(only_written);
        tables.try_for_each(|table| check(table.oid_value, query.snapshot))
    }
}

/// Runs `f`, which reads these tables. Under READ COMMITTED it first waits for rewrites that are under way, and then
/// takes a new snapshot, as a statement that named the tables would.
pub fn after_rewrites<T>(tables: impl IntoIterator<Item = Oid>, f: impl FnOnce() -> Result<T>) -> Result<T> {
    // Unguarded binding, so that `try_pg` receives the complete error.
    unsafe extern "C-unwind" {
        fn LockRelationOid(table: Oid, mode: pg_sys::LOCKMODE);
    }
    const LOCK: pg_sys::LOCKMODE = pg_sys::AccessShareLock as pg_sys::LOCKMODE;
    let mut is_outdated = false;
    // SAFETY: there is an active snapshot. Locks are released at once, since the lock table may not hold them all.
    unsafe {
        let snapshot = pg_sys::GetActiveSnapshot();
        let may_renew = pg_sys::XactIsoLevel <= pg_sys::XACT_READ_COMMITTED as i32;
        if may_renew && (!is_recent(snapshot) || strong_locks::may_exist()) {
            for table in tables {
                try_pg(|| LockRelationOid(table, LOCK))?;
                is_outdated |= was_rewritten(table, snapshot);
                pg_sys::UnlockRelationOid(table, LOCK);
            }
        }
    }
    if !is_outdated {
        return f();
    }
    // SAFETY: pushed and popped in a pair; after an error, the rollback pops it.
    unsafe { pg_sys::PushActiveSnapshot(pg_sys::GetLatestSnapshot()) };
    f().inspect(|_| unsafe { pg_sys::PopActiveSnapshot() })
}

/// Compares a table's row in pg_class with the versions of that row which the snapshot shows.
unsafe fn was_rewritten(table: Oid, snapshot: Snapshot) -> bool {
    const LOCK: pg_sys::LOCKMODE = pg_sys::AccessShareLock as pg_sys::LOCKMODE;
    // SAFETY: the caller's promise. Tuples are read before they are released; after an error, the rollback closes all.
    unsafe {
        if table.to_u32() < pg_sys::FirstNormalObjectId || is_recent(snapshot) {
            return false;
        }
        let tuple = pg_sys::SearchSysCache1(pg_sys::SysCacheIdentifier::RELOID as i32, table.into());
        if tuple.is_null() {
            return false;
        }
        let now = *pg_sys::GETSTRUCT!(tuple).get().cast::<FormData_pg_class>();
        let writer = pg_sys::TransactionId::from(pg_sys::HeapTupleHeaderGetXmin!((*tuple).t_data).get_as::<u32>());
        pg_sys::ReleaseSysCache(tuple);
        let is_seen =
            !pg_sys::XidInMVCCSnapshot(writer, snapshot) && !pg_sys::TransactionIdIsCurrentTransactionId(writer);
        if is_seen || now.relkind as u8 != pg_sys::RELKIND_RELATION {
            return false;
        }
        let mut key = pg_sys::ScanKeyData::default();
        pg_sys::ScanKeyInit(&mut key, 1, pg_sys::BTEqualStrategyNumber as u16, pg_sys::F_OIDEQ.into(), table.into());
        let classes = pg_sys::table_open(pg_sys::RelationRelationId, LOCK);
        let scan = pg_sys::systable_beginscan(classes, pg_sys::ClassOidIndexId.into(), true, snapshot, 1, &mut key);
        let mut is_rewritten = false;
        while let Some(tuple) = pg_sys::systable_getnext(scan).as_mut() {
            let is_own_change = pg_sys::TransactionIdIsCurrentTransactionId((*tuple.t_data).t_choice.t_heap.t_xmax);
            is_rewritten |= !is_own_change && has_new_rows(&*pg_sys::GETSTRUCT!(&raw mut *tuple).get().cast(), &now);
        }
        pg_sys::systable_endscan(scan);
        pg_sys::table_close(classes, LOCK);
        is_rewritten
    }
}

/// Returns true if a table's rows may have been inserted anew. VACUUM FULL, CLUSTER and SET TABLESPACE keep the rows'
/// transaction ids, and are known by keeping the TOAST table too. Every stream has one.
fn has_new_rows(before: &FormData_pg_class, now: &FormData_pg_class) -> bool {
    before.relfilenode != now.relfilenode
        && (before.reltoastrelid != now.reltoastrelid || now.reltoastrelid == Oid::INVALID)
}

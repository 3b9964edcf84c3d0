//! Tells another module of the tables that statements write and read, and whether a statement has written anything.
//!
//! Unsafe: the executor's hook, and its plans.

use crate::pg::relation::cells;
use pgrx::pg_sys::{self, Oid};
use std::sync::OnceLock;

unsafe extern "C-unwind" {
    fn standard_ExecutorEnd(query: *mut pg_sys::QueryDesc);
}

static mut PREVIOUS: pg_sys::ExecutorEnd_hook_type = None;
static LISTENER: OnceLock<Listener> = OnceLock::new();

/// The functions that hear of each statement. They must neither fail nor call PostgreSQL.
pub struct Listener {
    /// Gets a written table, and true for a plain INSERT.
    pub written: fn(Oid, bool),
    /// Gets the other tables.
    pub read: fn(&mut dyn Iterator<Item = Oid>),
}

/// Installs the hook.
pub fn register(listener: Listener) {
    LISTENER.get_or_init(|| listener);
    // SAFETY: called from _PG_init.
    unsafe {
        PREVIOUS = pg_sys::ExecutorEnd_hook;
        pg_sys::ExecutorEnd_hook = Some(executor_end);
    }
}

unsafe extern "C-unwind" fn executor_end(query: *mut pg_sys::QueryDesc) {
    // SAFETY: the executor's own plan, whose result relations are positions in its range table. An error unwinds a
    // frame that has nothing to drop.
    unsafe {
        let plan = &*(*query).plannedstmt;
        let (results, entries) = (cells(plan.resultRelations), cells(plan.rtable));
        let table_of = |entry: &pg_sys::ListCell| (*entry.ptr_value.cast::<pg_sys::RangeTblEntry>()).relid;
        if let Some(Listener { written, read }) = LISTENER.get() {
            for entry in results.iter().filter_map(|position| entries.get(position.int_value as usize - 1)) {
                written(table_of(entry), plan.commandType == pg_sys::CmdType::CMD_INSERT && !plan.hasModifyingCTE);
            }
            let others =
                entries.iter().zip(1..).filter(|(_, at)| results.iter().all(|position| position.int_value != *at));
            read(&mut others.map(|(entry, _)| table_of(entry)).filter(|table| *table != Oid::INVALID));
        }
        PREVIOUS.unwrap_or(standard_ExecutorEnd)(query);
    }
}

/// Returns a number that changes whenever the transaction has written to a table or a catalog.
pub fn counter() -> u32 {
    // SAFETY: in a transaction.
    unsafe {
        pg_sys::CommandCounterIncrement();
        pg_sys::GetCurrentCommandId(false)
    }
}

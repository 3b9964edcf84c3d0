//! Tells another module of the tables that statements write, and says whether a statement has written anything.
//!
//! Unsafe: the executor's hook, and its plans.

use crate::pg::relation::cells;
use pgrx::pg_sys::{self, Oid};
use std::sync::OnceLock;

unsafe extern "C-unwind" {
    fn standard_ExecutorEnd(query: *mut pg_sys::QueryDesc);
}

static mut PREVIOUS: pg_sys::ExecutorEnd_hook_type = None;
static LISTENER: OnceLock<fn(Oid, bool)> = OnceLock::new();

/// Installs the hook. `listener` also learns whether it is a plain INSERT. It must neither fail nor call PostgreSQL.
pub fn register(listener: fn(Oid, bool)) {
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
        for position in cells(plan.resultRelations) {
            if let Some((entry, listener)) = cells(plan.rtable).get(position.int_value as usize - 1).zip(LISTENER.get())
            {
                let entry = &*entry.ptr_value.cast::<pg_sys::RangeTblEntry>();
                listener(entry.relid, plan.commandType == pg_sys::CmdType::CMD_INSERT && !plan.hasModifyingCTE);
            }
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

//! Makes the planner take every table for a large one while it makes a plan that gundb keeps.
//!
//! A kept plan lasts until the next ANALYZE. One that was made for a table of a few rows would go on scanning it while
//! it grows, also a system catalog during a call that creates hundreds of tables.
//!
//! Unsafe: the hook, and the planner's description of a table.

use crate::pg::relation::cells;
use core::ffi::c_int;
use pgrx::pg_sys::{self, Oid, PlannerInfo, RelOptInfo};
use std::cell::Cell;

/// Marks such a plan among the cursor options, of which PostgreSQL uses only the low bits.
pub const OPTION: c_int = 1 << 30;
/// The least size that is assumed.
const PAGES_MIN: u32 = 200;
const ROWS_MIN: f64 = 2_000.0;

thread_local! {
    static IS_PLANNING: Cell<bool> = const { Cell::new(false) };
}

static mut PREVIOUS: pg_sys::get_relation_info_hook_type = None;

/// Installs the hook.
pub(super) fn register() {
    // SAFETY: called from _PG_init.
    unsafe {
        PREVIOUS = pg_sys::get_relation_info_hook;
        pg_sys::get_relation_info_hook = Some(describe);
    }
}

/// Notes the options of the planning that begins, or 0 when it ends. After an error the next planning sets them.
pub(super) fn set_options(options: c_int) {
    IS_PLANNING.set(options & OPTION != 0);
}

unsafe extern "C-unwind" fn describe(root: *mut PlannerInfo, table: Oid, is_parent: bool, info: *mut RelOptInfo) {
    // SAFETY: the hook may change the estimates; the list has the table's indexes.
    unsafe {
        if let Some(previous) = PREVIOUS {
            previous(root, table, is_parent, info);
        }
        if !IS_PLANNING.get() || (*info).indexlist.is_null() {
            return;
        }
        (*info).pages = (*info).pages.max(PAGES_MIN);
        (*info).tuples = (*info).tuples.max(ROWS_MIN);
        for index in cells((*info).indexlist) {
            let index = &mut *index.ptr_value.cast::<pg_sys::IndexOptInfo>();
            index.pages = index.pages.max(PAGES_MIN / 4);
            index.tuples = index.tuples.max(ROWS_MIN);
        }
    }
}

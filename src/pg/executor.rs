//! Finds out whether a running statement writes, and whether it silently drops conflicting rows that were stamped.
//!
//! A trigger is not told that its statement says ON CONFLICT DO NOTHING. Executor hooks keep the stack of running
//! plans, and the trigger looks at the innermost one, which is the one that fired it.
//!
//! The hooks call the next one without a Rust guard in between: errors must pass them with all their fields, as if they
//! were not there. So nothing in them may need dropping, or panic.

use crate::error::Result;
use crate::pg::{boundary, rewrite};
use pgrx::pg_sys::{self, Oid};
use std::cell::Cell;

/// A running plan. It lives in the stack frame of its hook.
struct Running {
    query: *const pg_sys::QueryDesc,
    outer: *const Running,
    /// True if only its AFTER triggers are left to run.
    has_changed_all: bool,
    /// The number of rows after which this run stops; 0 for all.
    count: u64,
}

thread_local! {
    static INNERMOST: Cell<*const Running> = const { Cell::new(core::ptr::null()) };
    /// True if any of the running plans changes rows.
    static IS_WRITING: Cell<bool> = const { Cell::new(false) };
    /// The plan from which gundb is running a statement of its own, if it is.
    static OWN_CALLER: Cell<Option<*const Running>> = const { Cell::new(None) };
}

// Unguarded bindings: pgrx's guard would strip fields from the errors that pass.
unsafe extern "C-unwind" {
    #[cfg(not(feature = "pg18"))]
    fn standard_ExecutorRun(
        query: *mut pg_sys::QueryDesc,
        direction: pg_sys::ScanDirection::Type,
        count: u64,
        execute_once: bool,
    );
    #[cfg(feature = "pg18")]
    fn standard_ExecutorRun(query: *mut pg_sys::QueryDesc, direction: pg_sys::ScanDirection::Type, count: u64);
    fn standard_ExecutorFinish(query: *mut pg_sys::QueryDesc);
}

static mut PREVIOUS_RUN: pg_sys::ExecutorRun_hook_type = None;
static mut PREVIOUS_FINISH: pg_sys::ExecutorFinish_hook_type = None;

/// Installs the hooks.
pub fn register() {
    // SAFETY: called from _PG_init, in one thread.
    unsafe {
        PREVIOUS_RUN = pg_sys::ExecutorRun_hook;
        pg_sys::ExecutorRun_hook = Some(executor_run);
        PREVIOUS_FINISH = pg_sys::ExecutorFinish_hook;
        pg_sys::ExecutorFinish_hook = Some(executor_finish);
    }
}

/// Clears the stack of plans after the end of a transaction. (An error that jumped over a hook leaves its entry
/// behind.)
pub fn clear_stack() {
    reset(Mark(core::ptr::null(), false));
}

/// A position in the stack of plans.
#[derive(Clone, Copy)]
pub struct Mark(*const Running, bool);

/// Returns the current position, when a subtransaction begins.
pub fn mark() -> Mark {
    Mark(INNERMOST.get(), IS_WRITING.get())
}

/// Goes back to a position, when the subtransaction is rolled back: the plans that ran inside it are gone.
pub fn reset(mark: Mark) {
    INNERMOST.set(mark.0);
    IS_WRITING.set(mark.1);
}

/// Returns true if the caller runs in the middle of a statement that changes rows, or of its triggers.
pub fn is_within_write() -> bool {
    IS_WRITING.get() || trigger_depth() > 0
}

/// Returns the top node of the innermost running plan, or null if none is running.
pub fn innermost_plan() -> *mut pg_sys::PlanState {
    // SAFETY: the entry lives in the frame of a hook that is still running, and so does its plan.
    unsafe { INNERMOST.get().as_ref().map_or(core::ptr::null_mut(), |running| (*running.query).planstate) }
}

/// Returns the number of rows that a function takes from the innermost plan before it ends that plan, as `SELECT INTO`
/// does. A cursor is asked for some rows too, but can go on.
pub fn rows_taken() -> Option<u64> {
    // SAFETY: the entry lives in the frame of a hook that is still running, and so do its plan and the active portal.
    unsafe {
        let Running { query, count, .. } = *INNERMOST.get().as_ref()?;
        let portal = pg_sys::ActivePortal;
        let is_cursor = !portal.is_null() && (*portal).queryDesc.cast_const() == query;
        (count > 0 && !is_cursor && (*(*query).dest).mydest == pg_sys::CommandDest::DestSPI).then_some(count)
    }
}

/// Returns true if a running plan may yet change rows of a table.
pub fn is_changing(table: Oid) -> bool {
    // SAFETY: the entries live in the frames of hooks that are still running, and so do their plans.
    unsafe {
        core::iter::successors(INNERMOST.get().as_ref(), |running| running.outer.as_ref())
            .filter(|running| !running.has_changed_all)
            .flat_map(|running| elements((*(*running.query).estate).es_opened_result_relations))
            .any(|result| (*(*result.cast::<pg_sys::ResultRelInfo>()).ri_RelationDesc).rd_id == table)
    }
}

/// Runs a statement of gundb's own, which is checked for [rewritten tables](rewrite). Those of its triggers are not.
pub fn own_statement<T: Copy>(run: impl FnOnce() -> T) -> Result<T> {
    let before = OWN_CALLER.replace(Some(INNERMOST.get()));
    let outcome = boundary::try_pg(run);
    OWN_CALLER.set(before);
    outcome
}

macro_rules! within {
    ($query:ident, $count:expr, is_finishing: $is_finishing:literal, $call:expr) => {{
        let outer = mark();
        if !$is_finishing && OWN_CALLER.get() == Some(outer.0) {
            // SAFETY: the executor's own statement; this frame has nothing to drop.
            unsafe { boundary::entry(|| rewrite::check_statement(&*$query)) };
        }
        // SAFETY: the executor's own plan.
        let plan = unsafe { &*(*$query).plannedstmt };
        let has_changed_all = $is_finishing && !plan.hasModifyingCTE;
        let running = Running { query: $query, outer: outer.0, has_changed_all, count: $count };
        reset(Mark(&running, outer.1 || plan.commandType != pg_sys::CmdType::CMD_SELECT || plan.hasModifyingCTE));
        $call;
        reset(outer);
    }};
}

#[cfg(not(feature = "pg18"))]
unsafe extern "C-unwind" fn executor_run(
    query: *mut pg_sys::QueryDesc,
    direction: pg_sys::ScanDirection::Type,
    count: u64,
    execute_once: bool,
) {
    within!(query, count, is_finishing: false, unsafe {
        match PREVIOUS_RUN {
            Some(previous) => previous(query, direction, count, execute_once),
            None => standard_ExecutorRun(query, direction, count, execute_once),
        }
    });
}

#[cfg(feature = "pg18")]
unsafe extern "C-unwind" fn executor_run(
    query: *mut pg_sys::QueryDesc,
    direction: pg_sys::ScanDirection::Type,
    count: u64,
) {
    within!(query, count, is_finishing: false, unsafe {
        match PREVIOUS_RUN {
            Some(previous) => previous(query, direction, count),
            None => standard_ExecutorRun(query, direction, count),
        }
    });
}

unsafe extern "C-unwind" fn executor_finish(query: *mut pg_sys::QueryDesc) {
    within!(query, 0, is_finishing: true, unsafe {
        match PREVIOUS_FINISH {
            Some(previous) => previous(query),
            None => standard_ExecutorFinish(query),
        }
    });
}

/// The effect of a statement on rows that conflict.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum OnConflict {
    Fails,
    /// DO UPDATE. Events refuse the update, but its WHERE may silently drop the row.
    Updates,
    /// DO NOTHING.
    Skips,
}

/// Returns what the running statement does with conflicting rows of `table`.
pub fn on_conflict(table: Oid) -> OnConflict {
    let running = INNERMOST.get();
    if running.is_null() {
        return OnConflict::Fails;
    }
    // SAFETY: the entry lives in the frame of a hook that is still running, and so does its plan.
    unsafe {
        let statement = (*(*running).query).plannedstmt;
        let plans = core::iter::once((*statement).planTree.cast()).chain(elements((*statement).subplans));
        plans.map(|plan| of_plan(plan.cast(), statement, table)).max().unwrap_or(OnConflict::Fails)
    }
}

/// Returns the elements of a list of nodes.
///
/// # Safety
/// `list` is null, or outlives the iterator.
pub unsafe fn elements(list: *const pg_sys::List) -> impl Iterator<Item = *mut core::ffi::c_void> {
    let count = if list.is_null() { 0 } else { unsafe { (*list).length } };
    // SAFETY: indexes below the length.
    (0..count).map(move |i| unsafe { (*(*list).elements.add(i as usize)).ptr_value })
}

unsafe fn of_plan(plan: *const pg_sys::Plan, statement: *const pg_sys::PlannedStmt, table: Oid) -> OnConflict {
    unsafe {
        if plan.is_null() || (*plan).type_ != pg_sys::NodeTag::T_ModifyTable {
            return OnConflict::Fails;
        }
        let modify = plan.cast::<pg_sys::ModifyTable>();
        let action = match (*modify).onConflictAction {
            pg_sys::OnConflictAction::ONCONFLICT_NOTHING => OnConflict::Skips,
            pg_sys::OnConflictAction::ONCONFLICT_UPDATE => OnConflict::Updates,
            _ => return OnConflict::Fails,
        };
        let relations = (*modify).resultRelations;
        let count = if relations.is_null() { 0 } else { (*relations).length };
        let inserts_here = (0..count).any(|i| {
            let index = (*(*relations).elements.add(i as usize)).int_value;
            let entry = elements((*statement).rtable).nth((index - 1) as usize);
            entry.is_some_and(|entry| (*entry.cast::<pg_sys::RangeTblEntry>()).relid == table)
        });
        if inserts_here { action } else { OnConflict::Fails }
    }
}

pub fn trigger_depth() -> i32 {
    unsafe extern "C-unwind" {
        fn pg_trigger_depth(fcinfo: pg_sys::FunctionCallInfo) -> pg_sys::Datum;
    }
    // SAFETY: the function reads a counter and looks at no argument.
    unsafe { pg_trigger_depth(core::ptr::null_mut()).value() as i32 }
}

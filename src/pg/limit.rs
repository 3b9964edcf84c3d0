//! Finds the LIMIT that cuts off the rows of a set-returning function, in the plan that calls the function.
//!
//! Unsafe: the nodes of a running plan.

use crate::pg::call::Call;
use crate::pg::executor;
use core::ffi::c_void;
use pgrx::pg_sys::{self, NodeTag, PlanState};

type Visitor = unsafe extern "C-unwind" fn(*mut PlanState, *mut c_void) -> bool;

// Unguarded binding, whose name and signature differ between versions of PostgreSQL.
unsafe extern "C-unwind" {
    #[cfg_attr(not(feature = "pg15"), link_name = "planstate_tree_walker_impl")]
    fn planstate_tree_walker(node: *mut PlanState, visit: Visitor, context: *mut c_void) -> bool;
}

struct Search {
    /// The context in which the function is called. It belongs to one node.
    caller: *mut pg_sys::ExprContext,
    /// The least LIMIT between the current node and the next one above it that uses all of its rows.
    limit: Option<u64>,
}

/// Returns the least LIMIT above a call of a set-returning function, unless an aggregate or a write is in between.
/// `SELECT INTO` counts as a LIMIT.
pub fn above(call: Call) -> Option<u64> {
    let plan = executor::innermost_plan();
    // SAFETY: the function is set-returning, so the result has a ReturnSetInfo; the plan is running.
    unsafe {
        let caller = (*(*call.fcinfo()).resultinfo.cast::<pg_sys::ReturnSetInfo>()).econtext;
        let mut search = Search { caller, limit: executor::rows_taken() };
        if !plan.is_null() && visit(plan, (&raw mut search).cast()) { search.limit } else { None }
    }
}

/// Returns true if the caller is below a LIMIT at this node or under it. The search then has that limit.
unsafe extern "C-unwind" fn visit(mut node: *mut PlanState, context: *mut c_void) -> bool {
    let search = context.cast::<Search>();
    // SAFETY: each node is read as what its tag says. An error unwinds frames that have nothing to drop.
    unsafe {
        let outer = (*search).limit;
        // The LIMIT of a query does not apply to its subqueries, except through a scan of a WITH query.
        if executor::elements((*(*node).state).es_subplanstates).any(|subquery| subquery == node.cast()) {
            (*search).limit = None;
        }
        while (*node).type_ == NodeTag::T_CteScanState {
            node = (*node.cast::<pg_sys::CteScanState>()).cteplanstate;
        }
        match (*node).type_ {
            NodeTag::T_LimitState => {
                let state = &*node.cast::<pg_sys::LimitState>();
                let count = (!state.noCount).then_some(state.count as u64);
                (*search).limit = (*search).limit.into_iter().chain(count).min();
            }
            NodeTag::T_AggState | NodeTag::T_GroupState | NodeTag::T_WindowAggState | NodeTag::T_ModifyTableState => {
                (*search).limit = None;
            }
            _ => {}
        }
        let is_caller = (*node).ps_ExprContext == (*search).caller;
        let is_found = if is_caller { (*search).limit.is_some() } else { planstate_tree_walker(node, visit, context) };
        if !is_found {
            (*search).limit = outer;
        }
        is_found
    }
}

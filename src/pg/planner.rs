//! Planner hook that makes statements call `gundb.setval` in place of PostgreSQL's `setval`.
//!
//! PostgreSQL has no hook for sequences. The planner gets a copy of the query, so nothing that is stored or dumped
//! names the substitute, and a plan that calls it is made again when it is dropped.
//!
//! The hook also refuses [functions of lesser roles](untrusted_functions) in the statements of the program `gundb`.
//!
//! The hook calls the next one without a Rust guard in between, so that errors keep all their fields.
//!
//! Unsafe: the hook, query trees, catalog caches.

use crate::pg::{boundary, kept_plans, untrusted_functions};
use core::ffi::{c_char, c_int, c_void};
use pgrx::pg_sys::{self, Datum, Node, NodeTag, Oid, ParamListInfo, PlannedStmt, Query};

/// Oid of the language C, for which pgrx has no constant.
const LANGUAGE_C: u32 = 13;

type Visitor = unsafe extern "C-unwind" fn(*mut Node, *mut c_void) -> bool;

// Unguarded bindings: pgrx's guard would strip fields from the errors that pass.
unsafe extern "C-unwind" {
    fn standard_planner(
        query: *mut Query,
        text: *const c_char,
        options: c_int,
        args: ParamListInfo,
    ) -> *mut PlannedStmt;
    #[cfg_attr(not(feature = "pg15"), link_name = "query_tree_walker_impl")]
    fn query_tree_walker(query: *mut Query, visit: Visitor, context: *mut c_void, flags: c_int) -> bool;
    #[cfg_attr(not(feature = "pg15"), link_name = "expression_tree_walker_impl")]
    fn expression_tree_walker(node: *mut Node, visit: Visitor, context: *mut c_void) -> bool;
    fn check_functions_in_node(
        node: *mut Node,
        check: unsafe extern "C-unwind" fn(Oid, *mut c_void) -> bool,
        context: *mut c_void,
    ) -> bool;
}

static mut PREVIOUS: pg_sys::planner_hook_type = None;

/// Installs the hook.
pub fn register() {
    kept_plans::register();
    // SAFETY: called from _PG_init.
    unsafe {
        PREVIOUS = pg_sys::planner_hook;
        pg_sys::planner_hook = Some(plan);
    }
}

unsafe extern "C-unwind" fn plan(
    query: *mut Query,
    text: *const c_char,
    options: c_int,
    args: ParamListInfo,
) -> *mut PlannedStmt {
    // SAFETY: the planner may change its query; an error unwinds frames that have nothing to drop.
    unsafe {
        if text == pg_sys::debug_query_string && untrusted_functions::is_of_program() {
            show_functions(query.cast(), core::ptr::null_mut());
        }
        let mut calls_setval = false;
        visit(query.cast(), (&raw mut calls_setval).cast());
        kept_plans::set_options(options);
        let planned = match PREVIOUS {
            Some(previous) => previous(query, text, options, args),
            None => standard_planner(query, text, options, args),
        };
        kept_plans::set_options(0);
        if options & kept_plans::OPTION != 0 {
            // The costs are those of assumed sizes, and each execution would compile anew.
            (*planned).jitFlags = 0;
        }
        (*planned).dependsOnRole |= calls_setval;
        planned
    }
}

/// Checks each function below a node before it can be inlined, also those of operators and casts.
unsafe extern "C-unwind" fn show_functions(node: *mut Node, context: *mut c_void) -> bool {
    unsafe extern "C-unwind" fn show(function: Oid, _: *mut c_void) -> bool {
        // SAFETY: an error unwinds frames that have nothing to drop.
        unsafe { untrusted_functions::before_call(function) };
        false
    }
    // SAFETY: each node is read as what its tag says.
    unsafe {
        match node.as_ref().map(|node| node.type_) {
            None => false,
            Some(NodeTag::T_Query) => query_tree_walker(node.cast(), show_functions, context, 0),
            Some(_) => {
                check_functions_in_node(node, show, context) || expression_tree_walker(node, show_functions, context)
            }
        }
    }
}

/// Redirects the calls below a node. `context` is a flag that is set if there are any.
unsafe extern "C-unwind" fn visit(node: *mut Node, context: *mut c_void) -> bool {
    const SETVAL: [u32; 2] = [pg_sys::F_SETVAL_REGCLASS_INT8, pg_sys::F_SETVAL_REGCLASS_INT8_BOOL];
    // SAFETY: each node is read as what its tag says.
    unsafe {
        match node.as_ref().map(|node| node.type_) {
            None => return false,
            Some(NodeTag::T_Query) => return query_tree_walker(node.cast(), visit, context, 0),
            Some(NodeTag::T_FuncExpr) if SETVAL.contains(&(*node.cast::<pg_sys::FuncExpr>()).funcid.to_u32()) => {
                *context.cast::<bool>() = true;
                boundary::entry(|| {
                    redirect(&mut *node.cast());
                    Ok(())
                });
            }
            Some(_) => {}
        }
        expression_tree_walker(node, visit, context)
    }
}

/// Makes a call of `setval` one of `gundb.setval`, if this database has that function. The executor checks only
/// the right to the substitute, so a role that lacks one of the two rights keeps its call.
unsafe fn redirect(call: &mut pg_sys::FuncExpr) {
    let Some(substitute) = substitute().filter(|substitute| [call.funcid, *substitute].into_iter().all(may_execute))
    else {
        return;
    };
    if call.funcid.to_u32() == pg_sys::F_SETVAL_REGCLASS_INT8 {
        // SAFETY: the call's own list of arguments.
        call.args = unsafe { pg_sys::lappend(call.args, pg_sys::makeBoolConst(true, false).cast()) };
    }
    call.funcid = substitute;
}

fn may_execute(function: Oid) -> bool {
    // SAFETY: catalog cache lookups.
    unsafe {
        #[cfg(feature = "pg15")]
        let answer = pg_sys::pg_proc_aclcheck(function, pg_sys::GetUserId(), pg_sys::ACL_EXECUTE);
        #[cfg(not(feature = "pg15"))]
        let answer = pg_sys::object_aclcheck(
            pg_sys::ProcedureRelationId,
            function,
            pg_sys::GetUserId(),
            pg_sys::ACL_EXECUTE.into(),
        );
        answer == pg_sys::AclResult::ACLCHECK_OK
    }
}

/// Returns `gundb.setval`. Without the extension anybody could have taken that name, but only a superuser for a
/// function in C.
fn substitute() -> Option<Oid> {
    let types = [pg_sys::REGCLASSOID, pg_sys::INT8OID, pg_sys::BOOLOID];
    // SAFETY: catalog cache lookups; the tuple is released once it has been read.
    unsafe {
        let tuple = pg_sys::SearchSysCache3(
            pg_sys::SysCacheIdentifier::PROCNAMEARGSNSP as c_int,
            Datum::from(c"setval".as_ptr()),
            Datum::from(pg_sys::buildoidvector(types.as_ptr(), types.len() as c_int)),
            pg_sys::get_namespace_oid(c"gundb".as_ptr(), true).into(),
        );
        if tuple.is_null() {
            return None;
        }
        let function = &*pg_sys::GETSTRUCT!(tuple).get().cast::<pg_sys::FormData_pg_proc>();
        let substitute = (function.prolang.to_u32() == LANGUAGE_C).then_some(function.oid);
        pg_sys::ReleaseSysCache(tuple);
        substitute
    }
}

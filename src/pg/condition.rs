//! Conditions on the rows of a table, made from SQL and kept beyond a transaction.

use crate::error::{Result, internal};
use crate::pg::boundary::try_pg;
use crate::pg::call::ret;
use crate::pg::executor::elements;
use crate::pg::relation::with_table;
use core::ffi::c_char;
use core::ptr::null_mut;
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::{self, Datum, Expr, ExprContext, ExprState, List, Oid};

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn pg_parse_query(text: *const c_char) -> *mut List;
    fn parse_analyze_fixedparams(
        statement: *mut pg_sys::RawStmt,
        text: *const c_char,
        types: *const Oid,
        count: i32,
        environment: *mut pg_sys::QueryEnvironment,
    ) -> *mut pg_sys::Query;
    fn expression_planner(expression: *mut Expr) -> *mut Expr;
    fn ExecCheck(state: *mut ExprState, context: *mut ExprContext) -> bool;
}

pub struct Condition {
    /// Clauses that must all hold.
    clauses: *mut List,
    state: *mut ExprState,
    context: *mut ExprContext,
    memory: pg_sys::MemoryContext,
}

impl Condition {
    /// Takes the WHERE of a query that reads one table, without subqueries.
    pub fn of_query(table: Oid, query: &str) -> Result<Condition> {
        let text = ret::c_string(query)?.cast_mut_ptr();
        // SAFETY: what is kept is copied into memory that outlasts the transaction once it is complete.
        with_table(table, |relation| unsafe {
            let statement = elements(try_pg(|| pg_parse_query(text))?).next().ok_or_else(|| internal("no query"))?;
            let query = try_pg(|| parse_analyze_fixedparams(statement.cast(), text, null_mut(), 0, null_mut()))?;
            let planned = try_pg(|| expression_planner((*(*query).jointree).quals.cast()))?;
            let name = c"gundb condition".as_ptr();
            let memory = pg_sys::AllocSetContextCreateInternal(pg_sys::CurrentMemoryContext, name, 0, 1 << 10, 8 << 10);
            Ok(PgMemoryContexts::For(memory).switch_to(|_| {
                let clauses = pg_sys::make_ands_implicit(pg_sys::copyObjectImpl(planned.cast()).cast());
                let state = pg_sys::ExecInitCheck(clauses, null_mut());
                let context = pg_sys::CreateStandaloneExprContext();
                let columns = pg_sys::CreateTupleDescCopy((*relation).rd_att);
                (*context).ecxt_scantuple = pg_sys::MakeSingleTupleTableSlot(columns, &raw const pg_sys::TTSOpsVirtual);
                pg_sys::MemoryContextSetParent(memory, pg_sys::TopMemoryContext);
                Condition { clauses, state, context, memory }
            }))
        })
    }

    /// # Safety
    /// The values and null flags are those of a row of the table, whose columns have not changed.
    pub unsafe fn holds_for(&self, values: &[Datum], nulls: &[bool]) -> Result<bool> {
        // SAFETY: the caller's promise.
        unsafe {
            let slot = (*self.context).ecxt_scantuple;
            pg_sys::ExecClearTuple(slot);
            (*slot).tts_values.copy_from(values.as_ptr(), values.len());
            (*slot).tts_isnull.copy_from(nulls.as_ptr(), nulls.len());
            pg_sys::ExecStoreVirtualTuple(slot);
            pg_sys::MemoryContextReset((*self.context).ecxt_per_tuple_memory);
            try_pg(|| ExecCheck(self.state, self.context))
        }
    }

    /// Returns false if the planner can prove that no row meets both conditions.
    pub fn may_overlap(&self, other: &Condition) -> bool {
        // SAFETY: both are lists of planned clauses.
        unsafe { !pg_sys::predicate_refuted_by(self.clauses, other.clauses, true) }
    }
}

impl Drop for Condition {
    fn drop(&mut self) {
        // Unguarded binding, since a cache may drop the value while the process exits.
        unsafe extern "C-unwind" {
            fn MemoryContextDelete(memory: pg_sys::MemoryContext);
        }
        // SAFETY: the value's own memory.
        unsafe { MemoryContextDelete(self.memory) };
    }
}

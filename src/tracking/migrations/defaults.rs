//! The values that PostgreSQL gives to rows which have none for a column, as they would stand in an event.
//!
//! Unsafe: relation descriptors, expressions.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use crate::pg::partition::{self, Partition};
use crate::pg::relation::attribute;
use crate::pg::spi;
use crate::tracking::capture::all_rows::with_relation;
use crate::tracking::table::column::Column;
use crate::tracking::table::conversion::unless_refused;
use crate::tracking::table::row_text::json_of;
use pgrx::pg_sys::{self, Datum, Expr, Oid};

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn expression_planner(expression: *mut Expr) -> *mut Expr;
    fn evaluate_expr(expression: *mut Expr, kind: Oid, modifier: i32, collation: Oid) -> *mut Expr;
    fn getmissingattr(descriptor: pg_sys::TupleDesc, number: i32, is_null: *mut bool) -> Datum;
}

/// Returns the value that ADD COLUMN gave to existing rows, if PostgreSQL still has it. It keeps the value through DROP
/// DEFAULT, but not through a rewrite of the table or a dump.
pub fn added_value(table: Oid, column: &Column) -> Result<Option<String>> {
    // A partitioned table has no such value itself, and neither have the partitions that came later.
    let mut values = partition::leaves(table)?.into_iter().map(|leaf| added_to(table, leaf, column));
    values.find_map(Result::transpose).transpose()
}

fn added_to(table: Oid, leaf: Oid, column: &Column) -> Result<Option<String>> {
    let place = Partition::within(table, leaf)?.map_or(column.place, |partition| partition.place(column.place));
    // SAFETY: a column of the open table, whose descriptor holds the value.
    with_relation(leaf, |relation| unsafe {
        if !(*attribute((*relation).rd_att, place)).atthasmissing {
            return Ok(None);
        }
        let mut is_null = true;
        let value = try_pg(|| getmissingattr((*relation).rd_att, place as i32 + 1, &mut is_null))?;
        spi::as_table_owner(table, || json_of(column, (!is_null).then_some(value))).map(Some)
    })
}

/// Returns the value of a column's default; null if it has none. None if each row gets a value of its own.
pub fn default_value(table: Oid, column: &Column) -> Result<Option<String>> {
    // SAFETY: a column of the open table; the result of an evaluation is a constant of the column's type.
    let evaluate = |relation| unsafe {
        let default = pg_sys::build_column_default(relation, column.place as i32 + 1);
        if default.is_null() {
            return Ok(Some("null".to_owned()));
        }
        let value = || {
            let planned = try_pg(|| expression_planner(default.cast()))?;
            if pg_sys::contain_volatile_functions(planned.cast()) {
                return Ok(None);
            }
            let value = try_pg(|| evaluate_expr(planned, column.kind, column.modifier, Oid::INVALID))?;
            let pg_sys::Const { constvalue, constisnull, .. } = *value.cast();
            json_of(column, (!constisnull).then_some(constvalue)).map(Some)
        };
        unless_refused(value).map(Option::flatten)
    };
    spi::as_table_owner(table, || spi::with_latest_snapshot(|| with_relation(table, evaluate)))
}

/// Returns true if a column has a default, of its own or of its domain.
pub fn has_default(table: Oid, column: &Column) -> Result<bool> {
    // SAFETY: a column of the open table.
    with_relation(table, |relation| {
        Ok(unsafe { !pg_sys::build_column_default(relation, column.place as i32 + 1).is_null() })
    })
}

//! SQL functions that take either a view or a tracked table, and pass the call on to `view` or `tracking`.

use crate::catalog::{self, may_read};
use crate::error::{Error, Result, state};
use crate::log::clock_at;
use crate::pg::call::{Call, ret};
use crate::tracking;
use crate::tracking::past::earlier_states;
use crate::view::table::ViewTable;
use crate::view::{as_of, declare, history};
use crate::{apply, sql_function};
use gundb_core::RowsDigest;
use pgrx::pg_sys::{self, Oid};

sql_function! {
    /// `view_at(view, at, clock, key)`
    fn gundb_view_at(call) {
        let relation = relation_of_row(call)?;
        let clock = match (call.int8(1), call.clock(2)?) {
            (Some(_), Some(_)) => {
                return Err(Error::new(state::INVALID_PARAMETER, "view_at accepts a time or a clock, not both")
                    .hint("To convert a time to a clock, use gundb.clock_at(time).")
                    .into());
            }
            (Some(at), None) => Some(clock_at::clock_at(at)?),
            (None, clock) => clock,
        };
        if let Some(tracked) = earlier_states::tracked_or_view(relation)? {
            return earlier_states::rows_at(call, &tracked, clock, call.text(3));
        }
        as_of::rows_at(call, relation, clock, call.text(3))
    }
}

/// The table whose row type the first argument has.
fn relation_of_row(call: Call) -> Result<Oid> {
    let given = call.arg_type(0);
    // SAFETY: reads the catalog; the name is a palloc'ed copy.
    unsafe {
        let relation = pg_sys::get_typ_typrelid(given);
        if relation == Oid::INVALID {
            let name = core::ffi::CStr::from_ptr(pg_sys::format_type_be(given)).to_string_lossy();
            return Err(Error::new(b"42804", format!("type {name} is not the row type of a view"))
                .hint(
                    "Name the view by its row type, for example SELECT * FROM gundb.view_at(NULL::stock, at => \
                     '...');",
                )
                .into());
        }
        Ok(relation)
    }
}

sql_function! {
    /// `view_history(view, key)`
    fn gundb_view_history(call) {
        let relation = Oid::from(call.required(call.arg(0), "view")?.value() as u32);
        let key = call.required(call.text(1), "key")?;
        if let Some(tracked) = earlier_states::tracked_or_view(relation)? {
            return earlier_states::history(call, &tracked, key);
        }
        history::of_key(call, relation, key)
    }
}

sql_function! {
    /// `view_digest(view)`
    fn gundb_view_digest(call) {
        let relation = Oid::from(call.required(call.arg(0), "view")?.value() as u32);
        if let Some(tracked) = tracking::table::find(relation)? {
            may_read(relation)?;
            return Ok(ret::uuid(&tracking::past::inspect::digest(&tracked)?));
        }
        let view = ViewTable::of_table(relation)?;
        may_read(view.relation)?;
        let mut digest = RowsDigest::new();
        catalog::each_row_by_key(&view.view, view.relation, |row| digest.add(row))?;
        Ok(ret::uuid(&digest.finish()))
    }
}

sql_function! {
    /// `check_view(view)`
    fn gundb_check_view(call) {
        if let Some(tracked) = own_tracked_table(call)? {
            tracking::capture::trigger::write_all()?;
            return tracking::past::inspect::check(call, &tracked);
        }
        declare::check(call)
    }
}

sql_function! {
    /// `retry_pending(view)`
    fn gundb_retry_pending(call) {
        if let Some(tracked) = own_tracked_table(call)? {
            return Ok(ret::int8(retry_rows(tracked.table)?));
        }
        let mut folded = declare::retry(call)?;
        if call.arg(0).is_none() && catalog::may_own(catalog::extension()?.event)? {
            folded += apply::retry()?;
        }
        for (table, _) in if call.arg(0).is_none() { catalog::tracked_tables()? } else { Vec::new() } {
            if catalog::may_own(table)? {
                folded += retry_rows(table)?;
            }
        }
        Ok(ret::int8(folded))
    }
}

fn retry_rows(table: Oid) -> Result<i64> {
    tracking::capture::trigger::write_all()?;
    tracking::declare::upkeep::finish(table)?;
    Ok(tracking::merge::retry(table)? as i64)
}

/// Returns the tracked table that a call names in place of a view. The caller must own it.
fn own_tracked_table(call: Call) -> Result<Option<std::rc::Rc<tracking::table::Tracked>>> {
    let Some(table) = call.arg(0).map(|table| Oid::from(table.value() as u32)) else { return Ok(None) };
    tracking::table::find(table)?
        .map(|tracked| tracking::declare::refusal::refuse_stranger(table).map(|()| tracked))
        .transpose()
}

//! Statistics on views, without long waits for locks.

use crate::catalog;
use crate::catalog::lock_wait::{Deadline, Parts, for_reading};
use crate::error::Result;
use crate::monitoring::tables::{numbers, why_unreadable};
use crate::pg::call::ret;
use crate::pg::spi::arg;
use crate::sql_function;
use pgrx::pg_sys::{self, Datum, Oid};

sql_function! {
    /// `view_counts(view, number)`
    fn gundb_view_counts(call) {
        let view = Oid::from(call.required(call.arg(0), "view")?.value() as u32);
        let number = call.required(call.int4(1), "number")?;
        let counts = &catalog::VIEW_COUNTS;
        if let Some(why) = why_unreadable(counts.tables)? {
            return call.row(&[None, None, Some(ret::text(&why))]);
        }
        let [skipped, pending] = numbers(counts, &[arg::of(pg_sys::INT4OID, Some(Datum::from(number)))])?;
        // The view's rows are counted only if the query asks for them.
        let why = why_locked(view)?;
        call.row(&[Some(ret::int8(skipped)), Some(ret::int8(pending)), why.map(|why| ret::text(&why))])
    }
}

/// Returns the reason why a view's table cannot be read now, if there is one.
fn why_locked(view: Oid) -> Result<Option<String>> {
    match for_reading(view, Parts::All, Deadline::of_statement())? {
        Ok(_) => Ok(None),
        Err(blocked) => Ok(Some(blocked.told(&format!("view {}", catalog::table_label(view)?.replace('"', "")))?)),
    }
}

sql_function! {
    /// `is_view_locked(view)`
    fn gundb_is_view_locked(call) {
        let view = Oid::from(call.required(call.arg(0), "view")?.value() as u32);
        // Callers must not be able to lock tables that they may not read.
        Ok(ret::bool(catalog::has_privilege(view, "SELECT")? && why_locked(view)?.is_some()))
    }
}

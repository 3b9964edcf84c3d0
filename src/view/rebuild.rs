//! Builds a view anew while appends and reads go on.
//!
//! New states are made under a number of their own ([`OnlineBuild`]) and compared with the existing rows, while
//! appenders maintain the old ones. Then appenders are locked out for a moment: the latest events are folded in, the
//! rows that differ are written, and the new states take the place of the old. Events that the table had refused are
//! tried again at the very end.

use crate::catalog::{self, ViewRecord};
use crate::error::{Error, Result, state};
use crate::log::closed;
use crate::pg::call::ret;
use crate::pg::spi;
use crate::sql_function;
use crate::view::compare::{OrphanRows, note_differences, write_rows_of};
use crate::view::declare::own_view_alone;
use crate::view::maintain::in_turn;
use crate::view::online_build::{OnlineBuild, views_changed, with_current_upcasts, with_stream};
use crate::view::table::ViewTable;
use crate::view::{build, left_out, reducer};
use pgrx::pg_sys::{self, Oid};

sql_function! {
    /// `rebuild_view(view)`
    fn gundb_rebuild_view(call) {
        let view = own_view_alone(call)?;
        reducer::refuse_uncallable(&view)?;
        rebuild(&view, view.record.clone()).map(ret::int8)
    }
}

sql_function! {
    /// `set_view_begin(view, begin)`
    fn gundb_set_view_begin(call) {
        let begins = call.required(call.text_array(1)?, "begin")?;
        // The statement's snapshot lacks a view that the statement itself has created.
        spi::with_latest_snapshot(|| set_begin(&own_view_alone(call)?, begins))?;
        Ok(call.void())
    }
}

/// Builds a view of the caller's anew, which ends its differences from its events.
pub fn mend(relation: Oid) -> Result<()> {
    catalog::lock(relation, pg_sys::ShareUpdateExclusiveLock)?;
    let view = ViewTable::of_table(relation)?;
    rebuild(&view, view.record.clone()).map(drop)
}

fn set_begin(view: &ViewTable, begins: Vec<String>) -> Result<()> {
    if begins == view.record.begins {
        return Ok(());
    }
    view.refuse_query()?;
    view.refuse_kept()?;
    if view.record.reducer.is_some() {
        let label = catalog::table_label(view.relation)?;
        let message = format!("cannot set begin of view {label}, because a reducer computes its rows");
        let hint = "Let the function decide which events count.";
        return Err(Error::new(state::WRONG_OBJECT, message).hint(hint).into());
    }
    closed::tell_undefined(&view.record.stream, begins.iter().map(String::as_str))?;
    rebuild(view, ViewRecord { begins, ..view.record.clone() }).map(drop)
}

/// Builds a view anew from a definition with the same columns. Returns its number of rows.
fn rebuild(view: &ViewTable, record: ViewRecord) -> Result<i64> {
    Rebuild::begin(view, record)?.finish(view)
}

/// A rebuild that has its new states, and has not locked anybody out yet.
pub struct Rebuild {
    table: Oid,
    online: OnlineBuild,
    orphans: OrphanRows,
}

impl Rebuild {
    pub fn begin(view: &ViewTable, record: ViewRecord) -> Result<Rebuild> {
        let table = catalog::table_of(&view.record.stream)?;
        let mut online = made_anew(table, record)?;
        let all = (0..view.view.columns.0.len()).collect::<Vec<_>>();
        let orphans = note_differences(&mut online, table, view, &all)?;
        Ok(Rebuild { table, online, orphans })
    }

    /// Locks appenders out, and replaces the view's states and rows. Returns its number of rows.
    pub fn finish(self, view: &ViewTable) -> Result<i64> {
        let Rebuild { table, mut online, orphans } = self;
        online.lock_out(&[])?;
        // Events that triggers append while the rows are written are folded in after all rows are written.
        with_stream(table, |relation, _| {
            // SAFETY: the relation is open.
            unsafe {
                in_turn(relation, || {
                    take_place(table, &mut online, view)?;
                    write_rows_of(&online, view, orphans)
                })
            }
        })?;
        if !online.left_out.is_empty() {
            // SAFETY: the relation is open.
            with_stream(table, |relation, stream| unsafe { build::retry(relation, stream, &online.view) })?;
            online.rows = spi::with_latest_snapshot(|| catalog::count_rows(&online.view.statements()?.count))?;
        }
        left_out::warn_of_built(&online.view, &online.clock)?;
        Ok(online.rows)
    }
}

/// Makes new states, under a number of their own, for an existing view whose definition may have changed.
pub fn made_anew(table: Oid, record: ViewRecord) -> Result<OnlineBuild> {
    let old_number = record.number;
    let record = ViewRecord { number: catalog::new_view_number()?, ..record };
    // Only writing a row tells whether the table takes it, so events that it has refused are left out until then.
    let mut online = OnlineBuild::new(table, with_current_upcasts(record)?, false, catalog::refused_dots(old_number)?);
    online.fill()?;
    online.catch_up_mostly()?;
    Ok(online)
}

/// Replaces the old states by the new ones. Appenders are locked out.
pub fn take_place(table: Oid, online: &mut OnlineBuild, old: &ViewTable) -> Result<()> {
    online.leave_out(catalog::refused_dots(old.number)?)?;
    catalog::move_refused(old.number, online.view.number)?;
    catalog::replace_view(&online.view.record)?;
    catalog::clear_view(old.number)?;
    views_changed(table)
}

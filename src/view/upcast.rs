//! SQL functions for upcasts, and rebuilds of the views that they affect.
//!
//! Must hold: a view is maintained with the upcasts that it was built with, so its states never mix two forms. If its
//! stream has other upcasts, the view is outdated until it is rebuilt.

use crate::catalog::{self, ViewRecord};
use crate::error::{Error, Result, state};
use crate::log::stamp;
use crate::log::upcast::new_form;
use crate::pg::boundary;
use crate::pg::call::ret;
use crate::pg::spi::{self, as_owner, as_table_owner};
use crate::state::stream;
use crate::view::declare::{own_stream, refuse_at_work, warn_if_read_twice};
use crate::view::rebuild::Rebuild;
use crate::view::reducer;
use crate::view::table::ViewTable;
use crate::{monitoring, settings, sql_function};
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::upcast::{Upcast, UpcastError};
use pgrx::pg_sys::{self, Datum, Oid};

sql_function! {
    /// `define_upcast(stream, type, version, mapping)`
    fn gundb_define_upcast(call) {
        let name = call.required(call.text(0), "stream")?;
        let kind = call.required(call.text(1), "type")?;
        let version = call.required(call.int4(2), "version")?;
        let mapping = stamp::canonical(call.required(call.bytes(3), "mapping")?, settings::max_event_bytes())?;
        let upcast = Upcast::new(kind, version, &mapping).map_err(refusal)?;
        // The statement's snapshot lacks a stream or view that the statement itself has created.
        spi::with_latest_snapshot(|| define(name, &upcast))?;
        Ok(call.void())
    }
}

fn refusal(why: UpcastError) -> Error {
    let sqlstate = if why == UpcastError::Tracked { state::WRONG_OBJECT } else { state::INVALID_PARAMETER };
    Error::new(sqlstate, format!("cannot define the upcast: {why}")).hint(why.hint())
}

fn define(name: &str, upcast: &Upcast) -> Result<()> {
    if name == SYSTEM_STREAM {
        return Err(Error::new(b"42939", "cannot define upcasts in the stream of definitions").into());
    }
    if !catalog::may_call(catalog::DEFINE_EVENT)? {
        return Err(Error::new(state::PRIVILEGE, "permission denied to define upcasts")
            .hint("It takes the right to define event types: SELECT gundb.grant_admin('role');")
            .into());
    }
    let table = own_stream(name)?;
    as_owner(catalog::lock_streams)?;
    if !catalog::upcasts(name)?.check(upcast).map_err(refusal)? {
        let Upcast { kind, version, .. } = upcast;
        return boundary::notice(format!(
            "event type \"{kind}\" already has this upcast to version {version}, skipping"
        ));
    }
    catalog::define_upcast(name, upcast)?;
    // SAFETY: the table exists; it was looked up in this transaction.
    unsafe {
        pg_sys::CacheInvalidateRelcacheByRelid(table);
        pg_sys::CommandCounterIncrement();
    }
    let views = catalog::views_of(name)?;
    for record in &views {
        warn_if_read_twice(&ViewTable::read(record.clone())?)?;
    }
    rebuild_outdated(&views.iter().map(|view| view.relation).collect::<Vec<_>>())
}

fn is_outdated(view: &ViewRecord) -> Result<bool> {
    Ok(view.current_upcasts()? != view.upcasts)
}

/// Returns the tables of the views that were built with other upcasts than their streams have.
pub fn outdated_views() -> Result<Vec<Oid>> {
    let mut outdated = Vec::new();
    if catalog::Feature::ViewUpcasts.is_installed() {
        for view in catalog::views()? {
            outdated.extend(is_outdated(&view)?.then_some(view.relation));
        }
    }
    Ok(outdated)
}

/// Rebuilds those of the given views that are outdated, each as its owner. Appenders are locked out only after all
/// views have their new states.
pub fn rebuild_outdated(relations: &[Oid]) -> Result<()> {
    let mut begun = Vec::new();
    for &relation in relations {
        catalog::lock(relation, pg_sys::ShareUpdateExclusiveLock)?;
        // The view may have been dropped or rebuilt during the wait.
        let Some(record) = catalog::view_of_table(relation)? else { continue };
        if is_outdated(&record)? {
            let view = ViewTable::read(record)?;
            refuse_at_work(&view)?;
            reducer::refuse_uncallable(&view)?;
            begun.push((as_table_owner(relation, || Rebuild::begin(&view, view.record.clone()))?, view));
        }
    }
    begun.into_iter().try_for_each(|(rebuild, view)| as_table_owner(view.relation, || rebuild.finish(&view)).map(drop))
}

sql_function! {
    /// `outdated_views()`
    fn gundb_outdated_views(call) {
        monitoring::ensure_readable(&["definition", "definer", "view_definition", "view_begin", "view_upcast", "stream_window", "stream_cut"])?;
        let rows = call.values();
        outdated_views()?.into_iter().for_each(|view| rows.push(&[Some(Datum::from(view))]));
        Ok(rows.done())
    }
}

sql_function! {
    /// `upcast(stream, type, data)`
    fn gundb_upcast(call) {
        let (Some(name), Some(kind), Some(data)) = (call.text(0), call.arg(1), call.arg(2)) else {
            return Ok(call.null());
        };
        let upcasts = stream::upcasts(catalog::table_of(name)?, name)?;
        // SAFETY: the declared types of the arguments.
        Ok(unsafe { new_form(&upcasts, kind, data)? }.unwrap_or(data))
    }
}

sql_function! {
    /// `upcasts(stream)`
    fn gundb_upcasts(call) {
        let name = call.required(call.text(0), "stream")?;
        let (upcasts, rows) = (stream::upcasts(catalog::table_of(name)?, name)?, call.rows());
        for upcast in upcasts.iter() {
            let mapping = ret::jsonb(&upcast.mapping.to_string())?;
            rows.push(&[ret::text(&upcast.kind), Datum::from(upcast.version), mapping].map(Some));
        }
        Ok(rows.done())
    }
}

//! SQL functions for kept and partial views.

use crate::error::{Error, Result, state};
use crate::log::{clock_at, run};
use crate::pg::call::{Call, ret};
use crate::pg::{boundary, random, spi};
use crate::site::Site;
use crate::view::as_of::Wanted;
use crate::view::declare::{own_stream, own_view, own_view_alone};
use crate::view::table::ViewTable;
use crate::{catalog, monitoring, sql_function};
use gundb_core::{Hlc, StreamId, retention};
use gundb_site::Backend;
use gundb_site::kept::{self, Action, KeptError};
use pgrx::pg_sys::Oid;
use uuid::Uuid;

sql_function! {
    /// `keep_view(view)`
    fn gundb_keep_view(call) {
        let relation = perform(call, |view| match view.record.reducer {
            Some(_) => Err(KeptError::Unfit(view.local()?.name, "a reducer computes its rows").into()),
            None => Ok(Action::Keep(Uuid::from_bytes(random::bytes()?))),
        })?;
        if let Some(before) = spi::with_latest_snapshot(|| partial_before(relation))? {
            let message = format!("the view stays partial: this site lacks events from before {}", before.time_text());
            boundary::warning_with_hint(message, "Keep a view before its events are dropped.")?;
        }
        Ok(call.void())
    }
}

sql_function! {
    /// `discard_kept_state(view)`
    fn gundb_discard_kept_state(call) { perform(call, |_| Ok(Action::Discard)).map(|_| call.void()) }
}

sql_function! {
    /// `kept_keys(view)`
    fn gundb_kept_keys(call) {
        let rows = call.values();
        for key in own_view(call)?.local()?.kept()?.key_texts(catalog::kept_in_snapshot)? {
            rows.push(&[Some(ret::text(&key))]);
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `discard_kept_row(view, key)`
    fn gundb_discard_kept_row(call) {
        let key = call.required(call.text(1), "key")?;
        perform(call, |view| kept_key(view, key).map(Action::DiscardRow)).map(|_| call.void())
    }
}

sql_function! {
    /// `accept_kept_state(view, problem)`
    fn gundb_accept_kept_state(call) {
        let problem = call.required(call.text(1), "problem")?;
        perform(call, |_| Ok(Action::Accept(problem.to_owned()))).map(|_| call.void())
    }
}

sql_function! {
    /// `view_is_kept(view)`
    fn gundb_view_is_kept(call) {
        let relation = Oid::from(call.required(call.arg(0), "view")?.value() as u32);
        if monitoring::why_unreadable(&["view_definition", "view_begin", "view_upcast"])?.is_some() {
            return Ok(call.null());
        }
        Ok(ret::bool(catalog::view_in_snapshot(relation)?.is_some_and(|view| view.kept().is_some())))
    }
}

sql_function! {
    /// `partial_before(view)`
    fn gundb_partial_before(call) {
        let relation = Oid::from(call.required(call.arg(0), "view")?.value() as u32);
        monitoring::ensure_readable(&["hole", "stream_window", "view_definition", "view_begin", "view_upcast", "view_kept"])?;
        Ok(partial_before(relation)?.map_or_else(|| call.null(), |before| ret::int8(clock_at::time_of(before))))
    }
}

fn partial_before(relation: Oid) -> Result<Option<Hlc>> {
    let Some(view) = catalog::view_in_snapshot(relation)? else { return Ok(None) };
    let holes = catalog::holes(Some(StreamId::of_name(&view.stream)))?;
    Ok(match kept::states(catalog::kept_in_snapshot)?.iter().find(|state| Some(state.id) == view.kept()) {
        Some(state) => state.partial_before(&holes),
        None => retention::partial_before(catalog::window(&view.stream)?, &holes),
    })
}

/// Carries out an action on the view that a call names. Returns the view's table.
fn perform(call: Call, action: impl FnOnce(&ViewTable) -> Result<Action>) -> Result<Oid> {
    spi::with_latest_snapshot(|| {
        let view = own_view_alone(call)?;
        own_stream(&view.record.stream)?;
        let action = action(&view)?;
        Site.in_snapshot(run::open)?;
        Site.in_snapshot(|| kept::perform(&mut Site, &view.local()?, &action)).map(|()| view.relation)
    })
}

/// Returns the encoded key of the one kept row that a text names.
fn kept_key(view: &ViewTable, text: &str) -> Result<Vec<u8>> {
    match <[_; 1]>::try_from(view.kept_keys_like(&Wanted::of_text(view, text)?)?) {
        Ok([key]) => Ok(key),
        Err(keys) if keys.is_empty() => Err(KeptError::NoRow(view.local()?.name).into()),
        Err(_) => Err(Error::new(state::INVALID_PARAMETER, "the key fits several rows of the view").into()),
    }
}

//! Upcasts: their definitions, and the record of those that each view was built with.

use crate::catalog::query::Query;
use crate::catalog::streams::definitions::define;
use crate::catalog::{self, Feature, text_array_arg};
use crate::error::Result;
use crate::pg::spi::{self, Mode, arg};
use gundb_core::StreamId;
use gundb_core::definitions::UPCAST_DEFINED;
use gundb_core::upcast::{DEFINITION_TYPES, Upcast, Upcasts, ViewInput};
use pgrx::pg_sys::Oid;

/// Returns the upcasts that this site and trusted sites have defined for a stream, as of now.
pub fn upcasts(stream: &str) -> Result<Upcasts> {
    let events = catalog::trusted_definitions(Some(stream), &DEFINITION_TYPES)?;
    Ok(Upcasts::of(events.iter().map(|event| (event.kind.as_str(), event.data.as_str()))))
}

/// Returns the input of a stream's views without kept state, as of now.
pub(in crate::catalog) fn view_input(stream: &str) -> Result<ViewInput> {
    let upcasts = upcasts(stream)?;
    let window = || Ok((catalog::window(stream)?, catalog::cut(StreamId::of_name(stream), catalog::CutFor::Window)?));
    let (since, cut) = spi::with_latest_snapshot(window)?;
    Ok(ViewInput { upcasts, since, cut, kept: None })
}

/// Appends the definition of an upcast.
pub fn define_upcast(stream: &str, upcast: &Upcast) -> Result<()> {
    define(UPCAST_DEFINED, stream, "$3::jsonb", &[arg::text(&upcast.data())])
}

/// The function whose privilege is the right to define things for all sites.
pub const DEFINE_EVENT: &str = "gundb.define_event(text, text, jsonb, integer, regprocedure)";

/// Returns whether the current user may call a function.
pub fn may_call(function: &str) -> Result<bool> {
    let statement = "SELECT has_function_privilege($1, 'EXECUTE')";
    Query::caller(Mode::Read).is_true(statement, &[arg::text(function)])
}

/// Records the upcasts of a view under its current number. An empty list deletes the record.
pub(in crate::catalog) fn set_view_upcasts(relation: Oid, upcasts: &[String]) -> Result<()> {
    let statement = if upcasts.is_empty() {
        "DELETE FROM gundb.view_upcast u USING gundb.view_definition d WHERE d.relation = $1 AND u.view = d.number"
    } else {
        "INSERT INTO gundb.view_upcast (view, upcasts) SELECT number, $2 FROM gundb.view_definition WHERE relation = $1"
    };
    let args = [arg::oid(relation), text_array_arg(Some(upcasts))];
    Query::owner(Mode::Latest).needs(Feature::ViewUpcasts).run(statement, &args)
}

//! Upcasts: their definitions, and the record of those that each view was built with.

use crate::catalog::definitions::define;
use crate::catalog::{last_run, own_table, site_if_any, text_array_arg};
use crate::error::Result;
use crate::pg::spi::{self, Mode, Row, arg, as_owner};
use crate::state::shared;
use gundb_core::StreamId;
use gundb_core::upcast::{DEFINITION_TYPES, UPCAST_DEFINED, Upcast, Upcasts};
use pgrx::pg_sys::Oid;

/// Returns the upcasts that this site and trusted sites have defined for a stream, as of now.
pub fn upcasts(stream: &str) -> Result<Upcasts> {
    let events = trusted_definitions(Some(stream), &DEFINITION_TYPES)?;
    let mut upcasts = Upcasts::of(events.iter().map(|event| (event.kind.as_str(), event.data.as_str())));
    let window = || Ok((super::window(stream)?, super::cut(StreamId::of_name(stream), super::CutFor::Window)?));
    (upcasts.since, upcasts.cut) = spi::with_latest_snapshot(window)?;
    Ok(upcasts)
}

/// An event of the system stream.
pub(super) struct DefinitionEvent {
    pub kind: String,
    pub key: String,
    pub data: String,
    /// True if this site or a trusted one wrote it.
    pub is_trusted: bool,
}

/// Returns the definitions of some types by this site and trusted sites, for one stream or all, in total order and as
/// of now.
pub(super) fn trusted_definitions(stream: Option<&str>, types: &[&str]) -> Result<Vec<DefinitionEvent>> {
    Ok(all_definitions(stream, types)?.into_iter().filter(|event| event.is_trusted).collect())
}

/// Like [`trusted_definitions`], with those of all other sites.
pub(super) fn all_definitions(stream: Option<&str>, types: &[&str]) -> Result<Vec<DefinitionEvent>> {
    if own_table("definition")?.is_none() || own_table("definer")?.is_none() {
        return Ok(Vec::new());
    }
    let statement = format!(
        "SELECT d.type, d.key, d.data::text, d.site, EXISTS (SELECT FROM gundb.definer f WHERE f.site = d.site)
           FROM gundb.definition d WHERE {} AND d.type = ANY ($2) ORDER BY d.hlc, d.site, d.lane, d.seq",
        if stream.is_some() { "d.key = $1" } else { "$1 IS NULL" }
    );
    let args =
        [arg::text_or_null(stream), text_array_arg(Some(&Vec::from_iter(types.iter().map(ToString::to_string))))];
    let definition = |row: Row| {
        let (kind, key, data, is_trusted) = (row.text(1)?, row.text(2)?, row.text(3)?, row.bool(5)?);
        Some((DefinitionEvent { kind, key, data, is_trusted }, row.uuid(4)?))
    };
    spi::with_latest_snapshot(|| {
        let all: Vec<_> = as_owner(|| {
            spi::connect(|spi| Ok(spi.run(&statement, &args, Mode::Read, 0)?.iter().filter_map(definition).collect()))
        })?;
        if all.is_empty() {
            return Ok(Vec::new());
        }
        // Reads also work on a server that has not preloaded the library.
        let own = if shared::is_available() { site_if_any()? } else { last_run()?.map(|(site, _)| site) };
        let own = own.map(|site| site.0.into_bytes());
        let judged = |(event, site): (DefinitionEvent, _)| DefinitionEvent {
            is_trusted: event.is_trusted || own == Some(site),
            ..event
        };
        Ok(all.into_iter().map(judged).collect())
    })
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
    spi::connect(|spi| {
        Ok(spi.run(statement, &[arg::text(function)], Mode::Read, 1)?.first().and_then(|row| row.bool(1)) == Some(true))
    })
}

/// Returns whether the installed version of the extension has `gundb.view_upcast`. Without it, views use no upcasts.
pub fn has_view_upcasts() -> Result<bool> {
    Ok(own_table("view_upcast")?.is_some())
}

/// Records the upcasts of a view under its current number. An empty list deletes the record.
pub(super) fn set_view_upcasts(relation: Oid, upcasts: &[String]) -> Result<()> {
    if !has_view_upcasts()? {
        return Ok(());
    }
    let statement = if upcasts.is_empty() {
        "DELETE FROM gundb.view_upcast u USING gundb.view_definition d WHERE d.relation = $1 AND u.view = d.number"
    } else {
        "INSERT INTO gundb.view_upcast (view, upcasts) SELECT number, $2 FROM gundb.view_definition WHERE relation = $1"
    };
    let args = [arg::oid(relation), text_array_arg(Some(upcasts))];
    as_owner(|| spi::connect(|spi| spi.run(statement, &args, Mode::Latest, 0).map(drop)))
}

//! Upcasts: their definitions, and the record of those that each view was built with.

use crate::catalog::definitions::define;
use crate::catalog::{last_run, own_table, site_if_any, text_array_arg};
use crate::error::Result;
use crate::pg::spi::{self, Mode, Row, arg, as_owner};
use crate::state::shared;
use gundb_core::upcast::{DEFINITION_TYPES, UPCAST_DEFINED, Upcast, Upcasts};
use pgrx::pg_sys::Oid;

/// Returns the upcasts that this site and trusted sites have defined for a stream, as of now.
pub fn upcasts(stream: &str) -> Result<Upcasts> {
    if own_table("definition")?.is_none() || own_table("definer")?.is_none() {
        return Ok(Upcasts::default());
    }
    let statement = "SELECT d.type, d.data::text, d.site, EXISTS (SELECT FROM gundb.definer f WHERE f.site = d.site)
                       FROM gundb.definition d WHERE d.key = $1 AND d.type = ANY ($2)
                      ORDER BY d.hlc, d.site, d.lane, d.seq";
    let args = [arg::text(stream), text_array_arg(Some(&DEFINITION_TYPES.map(str::to_owned)))];
    let definition = |row: Row| Some((row.text(1)?, row.text(2)?, row.uuid(3)?, row.bool(4)?));
    spi::with_latest_snapshot(|| {
        let all: Vec<_> = as_owner(|| {
            spi::connect(|spi| Ok(spi.run(statement, &args, Mode::Read, 0)?.iter().filter_map(definition).collect()))
        })?;
        if all.is_empty() {
            return Ok(Upcasts::default());
        }
        // Reads also work on a server that has not preloaded the library.
        let own = if shared::is_available() { site_if_any()? } else { last_run()?.map(|(site, _)| site) };
        let own = own.map(|site| site.0.into_bytes());
        let trusted = all.iter().filter(|(_, _, site, is_trusted)| *is_trusted || own == Some(*site));
        Ok(Upcasts::of(trusted.map(|(kind, data, ..)| (kind.as_str(), data.as_str()))))
    })
}

/// Appends the definition of an upcast.
pub fn define_upcast(stream: &str, upcast: &Upcast) -> Result<()> {
    define(UPCAST_DEFINED, stream, "$3::jsonb", &[arg::text(&upcast.data())])
}

/// Returns whether the current user may define event types.
pub fn may_define_events() -> Result<bool> {
    let statement =
        "SELECT has_function_privilege('gundb.define_event(text, text, jsonb, integer, regprocedure)', 'EXECUTE')";
    spi::connect(|spi| Ok(spi.run(statement, &[], Mode::Read, 1)?.first().and_then(|row| row.bool(1)) == Some(true)))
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

//! The streams that drop old events, at either kind of site.

use gundb_core::health::{Finding, Tool};
use gundb_core::retention::{self, Blocker, RetainedLog, Settings};
use std::collections::BTreeMap;

use crate::error::Result;
use crate::site::postgres::connection::{Connection, Record};
use crate::store::Edge;
use crate::store::forget::{Parts, ReadLog};
use crate::store::reader::kept_entries;
use crate::store::transaction::now_ms;

/// A stream of which a site drops old events or has dropped some, as in `gundb.retention`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RetainedStream {
    pub stream: String,
    pub keep_ms: Option<u64>,
    pub kept_by: Option<String>,
    /// Time from which views show events, in milliseconds since 1970.
    pub since_ms: Option<u64>,
    pub held_up_by: Option<String>,
}

/// Returns the retained streams of an edge store by name.
pub fn at_edge(edge: &Edge) -> Result<Vec<RetainedStream>> {
    let log = edge.log()?;
    let definitions = edge.shown().definitions;
    let settings = Settings::read(&log)?;
    let with_window = definitions.streams.iter().filter(|(_, stream)| stream.input.since.is_some());
    let all = with_window.map(|(name, _)| (name.clone(), None)).chain(blockers(edge, &log, &settings)?);
    let row = |(stream, blocker): (String, Option<Blocker>)| {
        let setting = settings.of(&stream);
        Ok(RetainedStream {
            keep_ms: setting.keep_ms,
            kept_by: setting.keeper.map(|keeper| keeper.name),
            since_ms: log.since(&stream)?.map(|since| since.millis()),
            held_up_by: blocker.map(|blocker| blocker.text(|site| definitions.site_name(site))),
            stream,
        })
    };
    BTreeMap::from_iter(all).into_iter().map(row).collect()
}

/// Runs the health check `retention` of an edge store.
pub(crate) fn finding(edge: &Edge) -> Result<Finding> {
    let log = edge.log()?;
    let definitions = edge.shown().definitions;
    let settings = Settings::read(&log)?;
    let named = |(id, before)| (definitions.name(id).map_or_else(|| id.0.to_string(), str::to_owned), before);
    let gaps = Vec::from_iter(retention::gaps(&log, &settings, now_ms())?.into_iter().map(named));
    let (kept, others): (Vec<_>, _) = edge.shown().views.0.values().cloned().partition(|view| view.kept().is_some());
    let views_of = |stream: &str| {
        Ok(others.iter().filter(|view| view.definition.stream == stream).map(|view| view.name.clone()).collect())
    };
    let mut of_views = retention::unagreed_views(&log, &settings, views_of, Tool::Shell)?;
    for view in kept {
        let missed = log.members()?.missed_orders();
        let entries = kept_entries(log.parts().0);
        of_views.extend(gundb_site::kept::problems(&log, entries, &view.local(), &missed, Tool::Shell)?);
    }
    let name_if_present = |site| Ok((!log.members()?.is_gone(site)).then(|| definitions.site_name(site)));
    of_views.extend(gundb_site::kept::repeats::problems(&log, &settings, name_if_present)?);
    Ok(retention::finding(
        &gaps,
        &settings,
        &blockers(edge, &log, &settings)?,
        of_views,
        |site| definitions.site_name(site),
        Tool::Shell,
    ))
}

fn blockers(edge: &Edge, log: &ReadLog, settings: &Settings) -> Result<BTreeMap<String, Option<Blocker>>> {
    if settings.is_empty() {
        Ok(BTreeMap::new())
    } else {
        retention::blockers(log, &log.members()?, settings, now_ms(), || Ok(edge.intervals()))
    }
}

/// Returns the retained streams of a database by name.
pub fn at_database(connection: &Connection) -> Result<Vec<RetainedStream>> {
    // Earlier versions of the extension keep all events.
    if connection.value("SELECT (pg_catalog.to_regclass('gundb.retention') IS NULL)::text", &[])? {
        return Ok(Vec::new());
    }
    let statement = "SELECT stream, (pg_catalog.date_part('epoch', keep) * 1000)::bigint::text, kept_by,
                            (pg_catalog.date_part('epoch', since) * 1000)::bigint::text, held_up_by
                       FROM gundb.retention ORDER BY stream COLLATE \"C\"";
    let row = |row: &Record| {
        let (stream, keep_ms, kept_by) = (row.parsed(0)?, row.number(1)?, row.owned(2)?);
        Ok(RetainedStream { stream, keep_ms, kept_by, since_ms: row.number(3)?, held_up_by: row.owned(4)? })
    };
    connection.rows(statement, &[])?.iter().map(row).collect()
}

//! Retention, at either kind of site.

use gundb_core::health::{Finding, Tool};
use gundb_core::retention::{self, Blocker, RetainedLog, Settings};
use std::collections::BTreeMap;

use crate::error::{Error, Result};
use crate::site::postgres::connection::{Connection, Record, Value};
use crate::site::postgres::views::Known;
use crate::store::forget::{Parts, ReadLog};
use crate::store::reader::kept_entries;
use crate::store::transaction::now_ms;
use crate::store::{Edge, KeptChange, NewRetention};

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

/// The functions of the same names in SQL.
pub trait Retention {
    /// Returns false if the stream has not arrived yet.
    fn set_retention(&self, new: &NewRetention) -> Result<bool>;
    /// Returns the number of old events.
    fn approve_deletion(&self, stream: &str) -> Result<u64>;
    /// Returns the time before which events may be missing, in milliseconds since 1970.
    fn accept_gap(&self, stream: &str) -> Result<u64>;
    /// Begins or changes the kept state of a view.
    fn change_kept(&self, view: &str, change: &KeptChange) -> Result<()>;
    /// Returns the streams by name.
    fn retention(&self) -> Result<Vec<RetainedStream>>;
}

impl Retention for Edge {
    fn change_kept(&self, view: &str, change: &KeptChange) -> Result<()> {
        Edge::change_kept(self, view, change)
    }

    fn set_retention(&self, new: &NewRetention) -> Result<bool> {
        Edge::set_retention(self, new).map(|()| self.shown().definitions.streams.contains_key(&new.stream))
    }

    fn approve_deletion(&self, stream: &str) -> Result<u64> {
        Edge::approve_deletion(self, stream)
    }

    fn accept_gap(&self, stream: &str) -> Result<u64> {
        Ok(Edge::accept_gap(self, stream)?.millis())
    }

    fn retention(&self) -> Result<Vec<RetainedStream>> {
        let (log, definitions) = (self.log()?, self.shown().definitions);
        let settings = Settings::read(&log)?;
        let with_window = definitions.streams.iter().filter(|(_, stream)| stream.upcasts.since.is_some());
        let all = with_window.map(|(name, _)| (name.clone(), None)).chain(blockers(self, &log, &settings)?);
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
}

/// Runs the health check `retention` of an edge store.
pub(crate) fn finding(edge: &Edge) -> Result<Finding> {
    let (log, definitions) = (edge.log()?, edge.shown().definitions);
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

impl Retention for Connection {
    fn change_kept(&self, view: &str, change: &KeptChange) -> Result<()> {
        Known::find(self, view)?.change_kept(self, change)
    }

    fn set_retention(&self, new: &NewRetention) -> Result<bool> {
        let keep = new.keep.map(|keep| format!("{} milliseconds", keep.as_millis()));
        let statement = format!(
            "SELECT EXISTS (SELECT FROM gundb.stream_table WHERE name = $1)::text
               FROM gundb.set_retention($1, $2::interval, $3, {})",
            new.shrink_views
        );
        let values = [Value::Text(&new.stream), Value::Maybe(keep.as_deref()), Value::Maybe(new.kept_by.as_deref())];
        let for_shell = |hint: String| {
            hint.replace("add shrink_views => true", "run gundb stream retain with --shrink-views")
                .replace("call gundb.keep_view", "run gundb view keep")
        };
        self.value(&statement, &values).map_err(|error| Error { hint: error.hint.map(for_shell), ..error })
    }

    fn approve_deletion(&self, stream: &str) -> Result<u64> {
        self.value("SELECT gundb.approve_deletion($1)::text", &[Value::Text(stream)])
    }

    fn accept_gap(&self, stream: &str) -> Result<u64> {
        let statement = "SELECT (pg_catalog.date_part('epoch', gundb.accept_gap($1)) * 1000)::bigint::text";
        self.value(statement, &[Value::Text(stream)])
    }

    fn retention(&self) -> Result<Vec<RetainedStream>> {
        // Earlier versions of the extension keep all events.
        if self.value("SELECT (pg_catalog.to_regclass('gundb.retention') IS NULL)::text", &[])? {
            return Ok(Vec::new());
        }
        let statement = "SELECT stream, (pg_catalog.date_part('epoch', keep) * 1000)::bigint::text, kept_by,
                                (pg_catalog.date_part('epoch', since) * 1000)::bigint::text, held_up_by
                           FROM gundb.retention ORDER BY stream COLLATE \"C\"";
        let row = |row: &Record| {
            let (stream, keep_ms, kept_by) = (row.parsed(0)?, row.number(1)?, row.owned(2)?);
            Ok(RetainedStream { stream, keep_ms, kept_by, since_ms: row.number(3)?, held_up_by: row.owned(4)? })
        };
        self.rows(statement, &[])?.iter().map(row).collect()
    }
}

//! The cuts of tracked tables that this site follows.
//!
//! Unsafe: a lookup without a statement.

use crate::catalog::erasure::retention::{RETENTION_LATEST, RETENTION_READ, holes};
use crate::catalog::{self, Feature, StreamTable, lookup, scoped_in, streams, tracked_at};
use crate::error::{Result, internal};
use crate::pg::datum::bytes_of;
use crate::pg::spi::arg;
use gundb_core::hole::Hole;
use gundb_core::retention::uncovered;
use gundb_core::tracked::Cut;
use gundb_core::{SiteId, StreamId};
use std::collections::BTreeSet;

/// The use that this site has for a cut.
#[derive(Clone, Copy)]
pub enum CutFor {
    /// The table follows it.
    Rows,
    /// Views and looking back begin at it, and the events that it covers may be gone.
    Window,
    /// This site is writing its carried rows.
    Draft,
    /// This site has given it up, since one of its rows is too large for an event.
    Oversized,
}

impl CutFor {
    fn name(self) -> &'static str {
        match self {
            CutFor::Rows => "rows",
            CutFor::Window => "window",
            CutFor::Draft => "draft",
            CutFor::Oversized => "oversized",
        }
    }
}

/// Returns a stream's cut for a purpose, in the active snapshot.
pub fn cut(stream: StreamId, purpose: CutFor) -> Result<Option<Cut>> {
    let (stream, mut found) = (SiteId(stream.0), None);
    // SAFETY: values of type text.
    let text = |value: Option<_>| String::from_utf8_lossy(value.map_or(&[], |value| unsafe { bytes_of(value) }));
    let note = |[_, name, cut]: [_; 3]| {
        if text(name) == purpose.name() {
            found = Some(Cut::parse(&text(cut)).ok_or_else(|| internal("a row of gundb.stream_cut is damaged"))?);
        }
        Ok(())
    };
    if Feature::Retention.is_installed() {
        // SAFETY: the first column of the table and its index.
        unsafe { lookup::each(("stream_cut", "stream_cut_pkey"), vec![lookup::is_site(0, &stream)], note)? };
    }
    Ok(found)
}

pub fn streams_with_cuts() -> Result<BTreeSet<StreamId>> {
    let streams = RETENTION_READ.rows("SELECT stream FROM gundb.stream_cut", &[], |row| row.uuid(1))?;
    Ok(streams.into_iter().map(|id| StreamId(uuid::Uuid::from_bytes(id))).collect())
}

pub fn set_cut(stream: StreamId, purpose: CutFor, cut: Option<&Cut>) -> Result<()> {
    let (stream, purpose) = (arg::uuid(stream.0.as_bytes()), arg::text(purpose.name()));
    let upsert =
        "INSERT INTO gundb.stream_cut VALUES ($1, $2, $3) ON CONFLICT (stream, purpose) DO UPDATE SET cut = $3";
    match cut {
        Some(cut) => RETENTION_LATEST.run(upsert, &[stream, purpose, arg::text(&cut.text())]),
        None => {
            RETENTION_LATEST.run("DELETE FROM gundb.stream_cut WHERE (stream, purpose) = ($1, $2)", &[stream, purpose])
        }
    }
}

/// Returns a hole in a table's history for which no cut stands yet, in the active snapshot.
pub fn awaited_cut(stream: StreamId) -> Result<Option<Hole>> {
    let holes = holes(Some(stream))?;
    Ok(if holes.is_empty() { None } else { uncovered(cut(stream, CutFor::Rows)?.as_ref(), &holes).copied() })
}

/// Returns the histories of tables that have such a hole.
pub fn awaiting_cuts() -> Result<Vec<(StreamTable, Hole)>> {
    let (holes, mut found) = (holes(None)?, Vec::new());
    for table in if holes.is_empty() { Vec::new() } else { streams()? } {
        let own = Vec::from_iter(holes.iter().filter(|hole| hole.anchor.stream == table.stream).copied());
        if !own.is_empty()
            && let Some(hole) = uncovered(cut(table.stream, CutFor::Rows)?.as_ref(), &own)
            && has_rows(&table.name)?
        {
            found.push((table, *hole));
        }
    }
    Ok(found)
}

/// Returns the data of a stream's cuts by this site and by those whose definitions count, in the active snapshot.
///
/// Unlike `Cuts::read`, which chooses a cut to follow, this keeps those of revoked sites. This site may have followed
/// one before the revocation, and the events that it stands for are gone.
pub fn cut_definitions(stream: StreamId) -> Result<Vec<String>> {
    let statement = format!(
        "SELECT d.data::text FROM gundb.definition d WHERE d.key = $1 AND {}",
        catalog::names_trusted("d.site")
    );
    RETENTION_READ.rows(&statement, &[arg::text(&gundb_core::retention::Cuts::key(stream))], |row| row.text(1))
}

/// Returns true for the history of a table, and for a scope, which a device may have begun as a plain stream.
pub fn has_rows(stream: &str) -> Result<bool> {
    Ok(tracked_at(stream)?.is_some() || !scoped_in(stream)?.is_empty())
}

/// Returns the streams that waiting transactions declare.
pub fn staged_declarations() -> Result<Vec<String>> {
    let statement = r#"
        SELECT jsonb_path_query(s.document, p) #>> '{}'
          FROM gundb.staged s, unnest(ARRAY['$.declares[*]', '$.events[*] ? (@.type == "StreamDeclared").key']::jsonpath[]) p"#;
    RETENTION_READ.rows(statement, &[], |row| row.text(1))
}

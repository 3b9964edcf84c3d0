//! Definitions that concern tracked tables: who tracks them and how, blocks of keys, and migrations that have run.

use crate::catalog::streams::definitions::define;
use crate::catalog::{self, last_run, site_if_any, system_table, text_array_arg};
use crate::error::{Result, internal};
use crate::pg::spi::{self, Mode, Row, arg, as_owner};
use crate::state::shared;
use gundb_core::definitions::TABLE_TRACKED;
use gundb_core::definitions::{self, Authority};
use gundb_core::{Hlc, SiteId};
use serde::Serialize;
use serde::de::DeserializeOwned;
use uuid::Uuid;

/// An event of the system stream.
pub struct TableDefinition {
    pub site: SiteId,
    pub hlc: Hlc,
    pub kind: String,
    pub key: String,
    /// True if its site may define streams here.
    pub is_trusted: bool,
    pub(in crate::catalog) data: String,
}

impl TableDefinition {
    /// Returns the event's data, or None if it is malformed.
    pub fn data<T: DeserializeOwned>(&self) -> Option<T> {
        serde_json::from_str(&self.data).ok()
    }

    /// Returns true if its author is a definer, or an identity of this database.
    pub fn is_by_trusted_site(&self) -> Result<bool> {
        Ok(self.is_trusted || spi::with_latest_snapshot(catalog::own_runs)?.iter().any(|(own, _)| *own == self.site))
    }

    /// Returns true if it counts here, by the table of types.
    pub fn counts(&self) -> Result<bool> {
        Ok(definitions::counts(&self.kind, Authority::Stranger)
            || definitions::counts(&self.kind, Authority::trusted_if(self.is_by_trusted_site()?)))
    }
}

/// Returns the definitions with this key and these types, in total order.
pub fn table_definitions(key: &str, kinds: &[&str]) -> Result<Vec<TableDefinition>> {
    stored_definitions(Some(key), kinds, Mode::Latest)
}

/// Returns the definitions of these types with one key, or with any, in total order and as of now.
pub(in crate::catalog) fn stored_definitions(
    key: Option<&str>,
    kinds: &[&str],
    mode: Mode,
) -> Result<Vec<TableDefinition>> {
    let statement = format!(
        "SELECT d.site, d.hlc, d.type, d.key, d.data::text, {}
           FROM gundb.definition d WHERE {} AND d.type = ANY ($2) ORDER BY d.hlc, d.site, d.lane, d.seq",
        catalog::names_definer("d.site"),
        if key.is_some() { "d.key = $1" } else { "$1 IS NULL" }
    );
    let kinds = Vec::from_iter(kinds.iter().map(ToString::to_string));
    let args = [arg::text_or_null(key), text_array_arg(Some(&kinds))];
    let definition = |row: Row| {
        let site = SiteId(Uuid::from_bytes(row.uuid(1)?));
        Some(TableDefinition {
            site,
            hlc: row.hlc(2)?,
            kind: row.text(3)?,
            key: row.text(4)?,
            data: row.text(5)?,
            is_trusted: row.bool(6)?,
        })
    };
    spi::with_latest_snapshot(|| {
        if !catalog::Feature::Definitions.is_installed() || !catalog::Feature::Peers.is_installed() {
            return Ok(Vec::new());
        }
        let mut all: Vec<_> = as_owner(|| {
            spi::connect(|spi| Ok(spi.run(&statement, &args, mode, 0)?.iter().filter_map(definition).collect()))
        })?;
        if !all.is_empty() {
            // Reads also work on a server that has not preloaded the library.
            let own = if shared::is_available() { site_if_any()? } else { last_run()?.map(|(site, _)| site) };
            all.iter_mut().for_each(|one| one.is_trusted |= own == Some(one.site));
        }
        Ok(all)
    })
}

/// Returns the definitions of streams and views that count here, without a write: a reader may call this.
pub(in crate::catalog) fn trusted_definitions(stream: Option<&str>, kinds: &[&str]) -> Result<Vec<TableDefinition>> {
    let mut all = stored_definitions(stream, kinds, Mode::Read)?;
    all.retain(|one| definitions::counts(&one.kind, Authority::trusted_if(one.is_trusted)));
    Ok(all)
}

/// Returns the keys of the definitions of a type.
pub fn defined_keys(kind: &str) -> Result<Vec<String>> {
    read("SELECT DISTINCT d.key FROM gundb.definition d WHERE d.type = $1", &[arg::text(kind)], |row| row.text(1))
}

/// One of several runs of a migration.
pub struct RepeatedRun {
    pub name: String,
    pub site: SiteId,
    pub dot: String,
    /// Number of all runs with that name.
    pub count: i64,
    /// The streams that its transaction has appended to, other than the system stream.
    pub streams: Vec<String>,
}

/// Returns the definitions of a type whose key has several, in total order.
pub fn repeated_runs(kind: &str) -> Result<Vec<RepeatedRun>> {
    let statement = "
        SELECT d.key, d.site, gundb.dot(d.site, d.stream, d.lane, d.seq)::text, d.runs,
               ARRAY(SELECT t.name FROM gundb.transaction_span s JOIN gundb.stream_table t ON gundb.stream_id(t.name) = s.stream
                      WHERE s.site = d.site AND s.xact = d.xact AND t.name <> 'gundb')
          FROM (SELECT gundb.stream_id('gundb') AS stream, key, site, lane, seq, hlc, xact, count(*) OVER (PARTITION BY key) AS runs
                  FROM gundb.definition WHERE type = $1) d
         WHERE d.runs > 1 ORDER BY d.hlc, d.site";
    read(statement, &[arg::text(kind)], |row| {
        let site = SiteId(Uuid::from_bytes(row.uuid(2)?));
        Some(RepeatedRun {
            name: row.text(1)?,
            site,
            dot: row.text(3)?,
            count: row.int8(4)?,
            streams: row.text_array(5)?,
        })
    })
}

/// Returns the sites that track any table.
pub fn tracking_sites() -> Result<Vec<SiteId>> {
    let statement = "SELECT DISTINCT d.site FROM gundb.definition d WHERE d.type = $1 ORDER BY 1";
    read(statement, &[arg::text(TABLE_TRACKED)], |row| Some(SiteId(Uuid::from_bytes(row.uuid(1)?))))
}

/// Returns a site that tracks a table by this stream, also if its definition still waits for the stream's table.
pub fn tracked_at(stream: &str) -> Result<Option<SiteId>> {
    let statement = "
        SELECT d.site FROM gundb.definition d WHERE d.key = $1 AND d.type = $2
         UNION ALL
        SELECT s.site FROM gundb.staged s
         WHERE s.document->'tracks' ? $1
            OR s.document->'events' @> jsonb_build_array(jsonb_build_object('key', $1, 'type', $2))
         LIMIT 1";
    let site = |row: Row| Some(SiteId(Uuid::from_bytes(row.uuid(1)?)));
    Ok(read(statement, &[arg::text(stream), arg::text(TABLE_TRACKED)], site)?.pop())
}

/// Appends a definition.
pub fn define_for_table(kind: &str, key: &str, data: &impl Serialize) -> Result<()> {
    let data = serde_json::to_string(data).map_err(|error| internal(error.to_string()))?;
    define(kind, key, "$3::jsonb", &[arg::text(&data)])
}

pub(in crate::catalog) fn read<T>(
    statement: &str,
    args: &[spi::Arg],
    of_row: impl Fn(Row) -> Option<T>,
) -> Result<Vec<T>> {
    spi::with_latest_snapshot(|| {
        if system_table()?.is_none() {
            return Ok(Vec::new());
        }
        as_owner(|| {
            spi::connect(|spi| Ok(spi.run(statement, args, Mode::Latest, 0)?.iter().filter_map(of_row).collect()))
        })
    })
}

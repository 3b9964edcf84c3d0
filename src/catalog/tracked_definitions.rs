//! Definitions that concern tracked tables: who tracks them and how, blocks of keys, and migrations that have run.

use crate::catalog::definitions::define;
use crate::catalog::{site_if_any, system_table, text_array_arg};
use crate::error::{Result, internal};
use crate::pg::spi::{self, Mode, Row, arg, as_owner};
use gundb_core::tracked::TABLE_TRACKED;
use gundb_core::{Hlc, SiteId};
use serde::Serialize;
use serde::de::DeserializeOwned;
use uuid::Uuid;

/// An event of the system stream.
pub struct TableDefinition {
    pub site: SiteId,
    pub hlc: Hlc,
    pub kind: String,
    /// True if its site may define streams here.
    pub is_trusted: bool,
    data: String,
}

impl TableDefinition {
    /// Returns the event's data, or None if it is malformed.
    pub fn data<T: DeserializeOwned>(&self) -> Option<T> {
        serde_json::from_str(&self.data).ok()
    }
}

/// Returns the definitions with this key and these types, in total order.
pub fn table_definitions(key: &str, kinds: &[&str]) -> Result<Vec<TableDefinition>> {
    let kinds = kinds.iter().map(|kind| (*kind).to_owned()).collect::<Vec<_>>();
    let own = spi::with_latest_snapshot(site_if_any)?;
    read(
        "SELECT d.site, d.hlc, d.type, d.data::text, EXISTS (SELECT FROM gundb.definer f WHERE f.site = d.site)
           FROM gundb.definition d WHERE d.key = $1 AND d.type = ANY ($2) ORDER BY d.hlc, d.site, d.lane, d.seq",
        &[arg::text(key), text_array_arg(Some(&kinds))],
        |row| {
            let site = SiteId(Uuid::from_bytes(row.uuid(1)?));
            let is_trusted = row.bool(5)? || own == Some(site);
            Some(TableDefinition { site, hlc: row.hlc(2)?, kind: row.text(3)?, data: row.text(4)?, is_trusted })
        },
    )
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

pub(super) fn read<T>(statement: &str, args: &[spi::Arg], of_row: impl Fn(Row) -> Option<T>) -> Result<Vec<T>> {
    spi::with_latest_snapshot(|| {
        if system_table()?.is_none() {
            return Ok(Vec::new());
        }
        as_owner(|| {
            spi::connect(|spi| Ok(spi.run(statement, args, Mode::Latest, 0)?.iter().filter_map(of_row).collect()))
        })
    })
}

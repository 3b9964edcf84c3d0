//! The events of the stream `gundb_schema`, and the reports of sites about them.

use crate::catalog::peers::staged::by_index;
use crate::catalog::query::Query;
use crate::catalog::{self, Feature, QualifiedName, StreamKind};
use crate::error::{Error, Result, state};
use crate::pg::spi::{self, Mode, Row, arg, as_owner};
use gundb_core::definitions::SCHEMA_REPORTED;
use gundb_core::forget::HASH;
use gundb_core::stream_name::{SCHEMA_STREAM, system_stream};
use gundb_core::{Clock, Dot, Epoch, Hlc, SiteId, StreamId};
use pgrx::pg_sys::Oid;
use uuid::Uuid;

/// Type of the events that have a step.
pub const STEP_MADE: &str = "StepMade";
pub const STEP_REPLACED: &str = "StepReplaced";

/// The events of transactions that wait for a step, or for another reason.
const WAITING: &str =
    "gundb.staged s, jsonb_to_recordset(s.document->'events') e (id uuid, type text, data text, meta text)";

/// An event as it is stored, before its signature is verified. Both texts are empty if it is shortened.
pub struct SignedHead {
    pub site: SiteId,
    pub head: String,
    pub signature: String,
    pub is_waiting: bool,
}

pub fn schema_stream() -> Result<Option<Oid>> {
    Ok(catalog::current_streams()?.by_id(StreamId::of_name(SCHEMA_STREAM)).map(|stream| stream.table))
}

pub fn signed_heads() -> Result<Vec<SignedHead>> {
    read("site, meta->>'head', meta->>'signature', meta ? $1, is_waiting", "true", &[HASH], |row| {
        let text = |column| row.text(column).filter(|_| row.bool(4) == Some(false)).unwrap_or_default();
        Some(SignedHead { site: row.site(1)?, head: text(2), signature: text(3), is_waiting: row.bool(5)? })
    })
}

/// Returns the bodies of the whole events that claim to be the entry with this id.
pub fn bodies_of_entry(id: Uuid) -> Result<Vec<String>> {
    read("data->>'body'", "id = $1::uuid AND NOT meta ? $2", &[&id.to_string(), HASH], |row| row.text(1))
}

/// Reads the stream, and the replacements that wait behind the step which they replace.
fn read<T>(columns: &str, condition: &str, texts: &[&str], of_row: impl Fn(Row) -> Option<T>) -> Result<Vec<T>> {
    let Some(table) = schema_stream()? else { return Ok(Vec::new()) };
    let args = Vec::from_iter(texts.iter().map(|text| arg::text(text)));
    let from = |query: Query, events: &str| {
        query.filter_map(&format!("SELECT {columns} FROM ({events}) e WHERE {condition}"), &args, &of_row)
    };
    let waiting = format!(
        "SELECT s.site, e.id, e.data::jsonb, e.meta::jsonb, true AS is_waiting FROM {WAITING}
          WHERE s.document->'events' @> '[{{\"type\": \"{STEP_REPLACED}\"}}]' AND e.type = '{STEP_REPLACED}' OFFSET 0"
    );
    let held = format!("SELECT *, false AS is_waiting FROM ONLY {}", catalog::table_label(table)?);
    // In this order, an event that is stored meanwhile is not missed.
    let mut found = by_index(|| from(Query::owner(Mode::Latest), &waiting))?;
    found.extend(from(Query::table_owner(table, Mode::Latest), &held)?);
    Ok(found)
}

/// Returns true if a revocation that names a site is among the events that wait.
pub fn is_revocation_waiting(site: SiteId) -> Result<bool> {
    let statement = format!(
        "SELECT FROM {WAITING}
          WHERE s.document->'events' @> '[{{\"type\": \"SiteRevoked\"}}]' AND e.type = 'SiteRevoked' AND strpos(e.data, $1) > 0"
    );
    Ok(by_index(|| Query::owner(Mode::Latest).count(&statement, &[arg::text(&site.to_string())]))? > 0)
}

/// Returns the greatest stamp of the first waiting transaction that has a step.
pub fn first_waiting_step() -> Result<Option<Hlc>> {
    let statement = format!(
        "SELECT greatest FROM gundb.staged WHERE document->'events' @> '[{{\"type\": \"{STEP_MADE}\"}}]' ORDER BY 1 LIMIT 1"
    );
    Ok(by_index(|| Query::owner(Mode::Latest).rows(&statement, &[], |row| row.hlc(1)))?.pop())
}

/// Returns the stamp and the epoch of the first event of a site that has an entry.
pub fn event_of_entry(id: Uuid, site: SiteId) -> Result<Option<(Hlc, Epoch)>> {
    let Some(table) = schema_stream()? else { return Ok(None) };
    let label = catalog::table_label(table)?;
    let statement =
        format!("SELECT hlc, lane, epoch FROM ONLY {label} WHERE id = $1 AND site = $2 ORDER BY hlc LIMIT 1");
    let event =
        |row: Row| Some((row.hlc(1)?, Epoch { site, run: row.lane(2)?.run(), number: row.int8(3)?.unsigned_abs() }));
    let args = [arg::uuid(id.as_bytes()), arg::site(site)];
    Ok(Query::table_owner(table, Mode::Latest).rows(&statement, &args, event)?.pop())
}

/// The event by which a site has reported a step.
pub struct FirstReport {
    pub dot: Dot,
    pub hlc: Hlc,
}

/// Returns the events by which runs first reported the step with this number, or a later one. The oldest comes last.
pub fn first_reports_of(step: u32) -> Result<Vec<FirstReport>> {
    let statement = "SELECT * FROM (SELECT DISTINCT ON (site, lane) site, lane, hlc, seq FROM gundb.definition
                                     WHERE key = $1 AND type = $2 AND data->'position'->'number' >= to_jsonb($3)
                                     ORDER BY site, lane, hlc) first ORDER BY hlc DESC";
    let args = [arg::text(SCHEMA_STREAM), arg::text(SCHEMA_REPORTED), arg::int8(step.into())];
    let report = |row: Row| {
        let seq = row.int8(4)?.cast_unsigned();
        Some(FirstReport {
            dot: Dot { site: row.site(1)?, stream: system_stream(), lane: row.lane(2)?, seq },
            hlc: row.hlc(3)?,
        })
    };
    Query::owner(Mode::Latest).rows(statement, &args, report)
}

/// Returns the number of the epoch that a site's last report names.
pub fn epoch_of_last_report(site: SiteId) -> Result<Option<u64>> {
    let statement =
        "SELECT epoch FROM gundb.definition WHERE key = $1 AND type = $2 AND site = $3 ORDER BY hlc DESC LIMIT 1";
    let args = [arg::text(SCHEMA_STREAM), arg::text(SCHEMA_REPORTED), arg::site(site)];
    Ok(Query::owner(Mode::Latest).rows(statement, &args, |row| row.int8(1))?.pop().map(i64::cast_unsigned))
}

/// Returns true if any site has reported on steps.
pub fn has_schema_reports() -> Result<bool> {
    let statement = "SELECT FROM gundb.definition WHERE key = $1 AND type = $2 LIMIT 1";
    Ok(Query::owner(Mode::Latest)
        .needs(Feature::Definitions)
        .count(statement, &[SCHEMA_STREAM, SCHEMA_REPORTED].map(arg::text))?
        > 0)
}

/// Appends an entry. The stream's table is made like a history, which only the extension's owner may use.
pub fn append_entry(kind: &str, id: Uuid, head: &str, signature: &str, body: &str) -> Result<()> {
    let create = || {
        catalog::ensure_tracked_schema()?;
        let place = QualifiedName { schema: catalog::SCHEMA.to_owned(), table: SCHEMA_STREAM.to_owned() };
        catalog::create_stream_table(SCHEMA_STREAM, &place, StreamKind::History)
    };
    if schema_stream()?.is_none() {
        catalog::lock_streams()?;
    }
    let table = catalog::stream_table(SCHEMA_STREAM)?.map_or_else(|| as_owner(create), Ok)?;
    if spi::owner_of(table)? != catalog::owner()? {
        let message = format!("stream \"{SCHEMA_STREAM}\" must belong to the owner of the extension");
        return Err(Error::new(state::WRONG_STATE, message).hint("If it is a stream of yours, detach it.").into());
    }
    spi::with_latest_snapshot(|| catalog::declare_stream(SCHEMA_STREAM, false))?;
    let statement = format!(
        "INSERT INTO {} (id, type, meta, data)
         VALUES ($1::uuid, $2, jsonb_build_object('head', $3, 'signature', $4), jsonb_build_object('body', $5))",
        spi::with_latest_snapshot(|| catalog::table_label(table))?
    );
    let args = [&id.to_string(), kind, head, signature, body].map(arg::text);
    Query::table_owner(table, Mode::Write).run(&statement, &args)
}

/// Returns the stamp and the data of each site's last report.
pub fn schema_reports() -> Result<Vec<(SiteId, Hlc, String)>> {
    let statement = "SELECT DISTINCT ON (site) site, hlc, data::text FROM gundb.definition
                      WHERE key = $1 AND type = $2 ORDER BY site, hlc DESC";
    let report = |row: Row| Some((row.site(1)?, row.hlc(2)?, row.text(3)?));
    Query::owner(Mode::Latest).needs(Feature::Definitions).rows(
        statement,
        &[SCHEMA_STREAM, SCHEMA_REPORTED].map(arg::text),
        report,
    )
}

/// Returns the events that each peer is known to hold.
pub fn clocks_of_peers() -> Result<Vec<Clock>> {
    Query::owner(Mode::Latest)
        .unlogged()
        .filter_map("SELECT holds FROM gundb.peer_state", &[], |row| row.clock(1).ok()?)
}

/// Like [`clocks_of_peers`], for those that may bring this site its own events.
pub fn clocks_of_trusted_peers() -> Result<Vec<Clock>> {
    let statement = "SELECT s.holds FROM gundb.peer_state s JOIN gundb.peer p USING (name) WHERE p.accept = 'any'";
    Query::owner(Mode::Latest).unlogged().filter_map(statement, &[], |row| row.clock(1).ok()?)
}

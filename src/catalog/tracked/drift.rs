//! Queries that compare this site's tables with those that other sites have declared. None locks a user's table.

use crate::catalog::query::Query;
use crate::catalog::tracked::schemas::IS_PLAIN_TABLE;
use crate::catalog::{Feature, epoch_clock};
use crate::error::Result;
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::definitions::{SCHEMA_TRACKED, TABLE_TRACKED};
use gundb_core::{Clock, Run, SiteId};
use pgrx::pg_sys::Oid;

const DEFINITIONS: Query = Query::owner(Mode::Latest).needs(Feature::Definitions);

/// Returns the existing schemas for which `track_schema` was called here.
pub fn tracked_schemas() -> Result<Vec<String>> {
    let statement = "SELECT DISTINCT d.key FROM gundb.definition d
                      WHERE d.type = $1 AND d.site IN (SELECT site FROM gundb.own_run)
                        AND d.key::name IN (SELECT nspname FROM pg_namespace) ORDER BY 1";
    DEFINITIONS.rows(statement, &[arg::text(SCHEMA_TRACKED)], |row| row.text(1))
}

/// The stream of a table that some site tracks, or has tracked.
pub struct DeclaredHistory {
    pub stream: String,
    /// True if this site has ever tracked the table.
    pub was_own: bool,
}

/// Returns the histories of all sites, also those whose events this site does not take.
pub fn declared_histories() -> Result<Vec<DeclaredHistory>> {
    let statement = "SELECT d.key, bool_or(d.site IN (SELECT site FROM gundb.own_run)) FROM gundb.definition d
                      WHERE d.type = $1 AND NOT d.data ? 'scope' GROUP BY 1 ORDER BY 1";
    DEFINITIONS.filter_map(statement, &[arg::text(TABLE_TRACKED)], |row| {
        Some(DeclaredHistory { stream: row.text(1)?, was_own: row.bool(2)? })
    })
}

/// A table without the trigger that tracks.
pub struct UntrackedTable {
    pub oid: Oid,
    pub schema: String,
    pub name: String,
}

/// Returns the untracked tables that may have the name of a history: a definition has it, or it is too long to tell.
pub fn namesakes_of_histories() -> Result<Vec<UntrackedTable>> {
    let statement = format!(
        "SELECT c.oid, n.nspname::text, c.relname::text
           FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace,
                LATERAL (SELECT concat(nullif(n.nspname, 'public') || '.', c.relname) COLLATE \"default\" AS name) s
          WHERE (s.name IN (SELECT d.key FROM gundb.definition d WHERE d.type LIKE 'Table%') OR octet_length(s.name) > 63)
            AND {IS_PLAIN_TABLE}
            AND NOT EXISTS (SELECT FROM pg_trigger t WHERE t.tgrelid = c.oid AND t.tgfoid = 'gundb.track'::regproc)
          ORDER BY 2, 3"
    );
    DEFINITIONS.rows(&statement, &[], |row| {
        Some(UntrackedTable { oid: row.oid(1)?, schema: row.text(2)?, name: row.text(3)? })
    })
}

/// Returns the first site that has dropped a column, and this one if it has, each with its run and the events of other
/// runs that it held then. A restored site may drop one column twice, and then its first drop counts.
pub fn column_drops(stream: &str, property: &str) -> Result<Vec<(SiteId, Run, Clock)>> {
    let statement = "
        WITH layout AS (SELECT d.site, d.lane, d.epoch, d.hlc, d.data->'places'->$3::text AS place,
                               EXISTS (SELECT FROM jsonb_each_text(d.data->'columns') c WHERE c.value = $3) AS has_column
                          FROM gundb.definition d WHERE d.key = $1 AND d.type = $2),
             last AS (SELECT DISTINCT ON (site) * FROM layout WHERE has_column ORDER BY site, hlc DESC),
             dropped AS (SELECT DISTINCT ON (site) l.* FROM layout l JOIN last USING (site)
                          WHERE NOT l.has_column AND EXISTS (SELECT FROM layout WHERE site = l.site AND hlc > last.hlc)
                            AND EXISTS (SELECT FROM layout WHERE site = l.site AND hlc < l.hlc AND has_column
                                                             AND (hlc = last.hlc OR place = last.place))
                          ORDER BY site, l.hlc),
             first AS (SELECT * FROM dropped ORDER BY hlc LIMIT 1)
        SELECT site, lane, epoch FROM dropped
         WHERE site IN (SELECT site FROM first UNION SELECT site FROM gundb.own_run) ORDER BY hlc";
    let args = [arg::text(stream), arg::text(TABLE_TRACKED), arg::text(property)];
    let epoch = |row: Row| Some((row.site(1)?, row.lane(2)?.run(), row.int8(3)? as u64));
    let drops = DEFINITIONS.rows(statement, &args, epoch)?.into_iter();
    drops.map(|(site, run, number)| Ok((site, run, epoch_clock(&site, run, number)?.unwrap_or_default()))).collect()
}

//! [`Admin`] for a database.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::SiteId;
use gundb_core::definitions::{SITE_ADMITTED, SITE_RETIRED};

use crate::error::{Error, Result};
use crate::site::admin::{
    Admin, Admission, Code, Consumer, Difference, KeyBlock, ORDER_STATES, OrderSummary, Preview, Reached, Sharing,
    TableState,
};
use crate::site::admin::{SchemaState, ScopeState};
use crate::site::inspect::VALUE_CHARS_MAX;
use crate::site::postgres::Database;
use crate::site::postgres::connection::{Record, Value, rubbish};
use crate::site::postgres::consumers::ParkedEvent;
use crate::site::postgres::figures::millis;
use gundb_core::tracked::options::TableOptions;
use serde::de::DeserializeOwned;

/// Maximum schemas whose untracked tables are examined, with a statement each.
const SCHEMAS_MAX: usize = 20;

/// The ordinary tables with their schemas, except gundb's own, streams and views.
const TABLES: &str = "
    SELECT c.oid::regclass::text, n.nspname::text, (t.stream IS NOT NULL)::text, t.begun_at,
           nullif(pg_catalog.array_to_string(t.sum, ', '), ''), nullif(pg_catalog.array_to_string(t.exclude, ', '), ''),
           gundb.why_local(c.relname::text)
      FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
      LEFT JOIN gundb.tracked_tables() t ON t.\"table\" = c.oid
     WHERE c.relkind IN ('r', 'p') AND NOT c.relispartition
       AND n.nspname NOT IN ('gundb', 'information_schema') AND n.nspname !~ '^pg_'
       AND c.oid NOT IN (SELECT relid FROM gundb.stream_table)
       AND c.oid NOT IN (SELECT relation FROM gundb.view_definitions())
     ORDER BY t.stream IS NULL";

impl Database {
    /// Returns the data of the definitions of a type, oldest first, each with true if this site has written it.
    pub(super) fn defined(&self, kind: &str) -> Result<Vec<(String, bool)>> {
        // The table is created with the first definition.
        if self.connection.value("SELECT (pg_catalog.to_regclass('gundb.definition') IS NULL)::text", &[])? {
            return Ok(Vec::new());
        }
        let statement = "SELECT data::text, (site IN (SELECT site FROM gundb.site WHERE runs > 0))::text
                           FROM gundb.definition WHERE type = $1 ORDER BY hlc, site";
        self.all(statement, &[Value::Text(kind)], |row| Ok((row.parsed(0)?, row.is(1)?)))
    }
}

impl Database {
    /// Reads a query's one column of JSON. Returns nothing if the extension is too old for a function that it needs.
    fn documents<T: DeserializeOwned>(&self, function: &str, query: &str) -> Result<Vec<T>> {
        if !self.has_function(function)? {
            return Ok(Vec::new());
        }
        let statement = format!("SELECT document::text FROM ({query}) q (document)");
        self.all(&statement, &[], |row| serde_json::from_str(row.text(0)?).map_err(rubbish))
    }
}

impl Admin for Database {
    fn codes(&self) -> Result<Vec<Code>> {
        let expires = millis("expires");
        let statement =
            format!("SELECT name, fingerprint, {expires} FROM gundb.invitation ORDER BY name COLLATE \"C\"");
        let (rows, admissions) = (self.connection.rows(&statement, &[])?, self.admissions()?);
        rows.iter().map(|row| Ok(Code::new(row.parsed(0)?, row.text(1)?, row.parsed(2)?, &admissions))).collect()
    }

    fn admissions(&self) -> Result<Vec<Admission>> {
        Ok(self.defined(SITE_ADMITTED)?.iter().filter_map(|(data, is_own)| Admission::read(data, *is_own)).collect())
    }

    fn retired(&self) -> Result<BTreeSet<SiteId>> {
        let site = |data: &str| serde_json::from_str::<serde_json::Value>(data).ok()?["site"].as_str()?.parse().ok();
        Ok(self
            .defined(SITE_RETIRED)?
            .iter()
            .filter(|(_, is_own)| *is_own)
            .filter_map(|(data, _)| site(data))
            .collect())
    }

    fn consumers(&self) -> Result<Vec<Consumer>> {
        let statement = format!(
            "SELECT name, stream, lag::text, {} FROM gundb.consumer ORDER BY name COLLATE \"C\"",
            millis("moved")
        );
        let mut consumers = self.all(&statement, &[], |row| {
            let (stream, lag, moved_ms) = (row.owned(1)?, row.number(2)?, row.number(3)?);
            Ok(Consumer { name: row.parsed(0)?, stream, lag, moved_ms, ..Consumer::default() })
        })?;
        // A lock hides these figures, and not the consumers.
        for backlog in unless_hidden(self.backlogs())? {
            if let Some(consumer) = consumers.iter_mut().find(|consumer| consumer.name == backlog.consumer) {
                (consumer.overdue, consumer.parked) = (backlog.overdue, backlog.parked);
            }
        }
        Ok(consumers)
    }

    fn order_summaries(&self) -> Result<Vec<OrderSummary>> {
        let (states, ordered) = (ORDER_STATES.map(str::to_owned), millis("o.ordered"));
        let statement = format!(
            "WITH line AS MATERIALIZED (SELECT * FROM gundb.forgotten),
                  \"order\" AS (SELECT DISTINCT id, stream, key, keep, ordered, ordered_by FROM line),
                  member AS (SELECT o.id, o.keep, coalesce(first.id, o.id) AS call
                               FROM \"order\" o LEFT JOIN gundb.forget_parts() p USING (id)
                               LEFT JOIN \"order\" first ON first.id = p.part_of),
                  -- Sites may share a name, so they are numbered.
                  site AS (SELECT call, $1[pg_catalog.max(pg_catalog.array_position($1, state))] AS state
                             FROM (SELECT *, pg_catalog.row_number() OVER (PARTITION BY id, site ORDER BY state) AS n FROM line) l
                             JOIN member USING (id) GROUP BY call, site, n),
                  state AS (SELECT call, pg_catalog.json_object_agg(state, sites) AS states
                              FROM (SELECT call, state, pg_catalog.count(*) AS sites FROM site GROUP BY 1, 2) s GROUP BY 1),
                  whole AS (SELECT call, pg_catalog.json_agg(id) FILTER (WHERE id <> call) AS parts,
                                   pg_catalog.json_agg(keep) AS keeps FROM member GROUP BY 1)
             SELECT o.id::text, o.stream, o.key, w.parts::text, w.keeps::text, {ordered}, o.ordered_by, s.states::text
               FROM whole w JOIN state s USING (call) JOIN \"order\" o ON o.id = w.call ORDER BY o.ordered DESC, o.id DESC"
        );
        self.all(&statement, &[Value::Texts(Some(&states))], |row| {
            let keeps: Vec<Vec<String>> = serde_json::from_str(row.text(4)?).map_err(rubbish)?;
            Ok(OrderSummary {
                id: row.parsed(0)?,
                stream: row.owned(1)?,
                key: row.owned(2)?,
                parts: serde_json::from_str(row.optional(3)?.unwrap_or("[]")).map_err(rubbish)?,
                keep: keeps.into_iter().flatten().collect(),
                ordered_ms: row.parsed(5)?,
                ordered_by: row.owned(6)?.unwrap_or_default(),
                states: serde_json::from_str(row.text(7)?).map_err(rubbish)?,
            })
        })
    }

    fn forget_preview(&self, key: &str, streams: &[String]) -> Result<Preview> {
        let statement = "SELECT stream, \"table\"::text, row_key, events::text, action, reason
                           FROM gundb.forget_preview($1, $2)";
        let streams = Value::Texts(Some(streams).filter(|streams| !streams.is_empty()));
        let lines = self.all(statement, &[Value::Text(key), streams], |row| {
            let (stream, table, key, events) = (row.owned(0)?, row.owned(1)?, row.owned(2)?, row.number(3)?);
            Ok(Reached { stream, table, key, events, action: row.parsed(4)?, reason: row.parsed(5)? })
        })?;
        Ok(Preview { lines, warnings: self.connection.warnings() })
    }

    fn differences(&self) -> Result<Vec<Difference>> {
        let statement = format!(
            "SELECT relation::text, key, problem, \"column\", pg_catalog.left(value_here, {VALUE_CHARS_MAX}),
                    pg_catalog.left(value_by_events, {VALUE_CHARS_MAX})
               FROM gundb.difference ORDER BY 1"
        );
        self.all(&statement, &[], |row| {
            let (key, column, value_here, value_by_events) =
                (row.owned(1)?, row.owned(3)?, row.owned(4)?, row.owned(5)?);
            Ok(Difference { table: row.parsed(0)?, key, problem: row.parsed(2)?, column, value_here, value_by_events })
        })
    }

    fn expected_intervals(&self) -> Result<BTreeMap<String, u64>> {
        let statement = format!("SELECT name, {} FROM gundb.expected_contact", millis("within"));
        Ok(self.all(&statement, &[], |row| Ok((row.parsed(0)?, row.parsed(1)?)))?.into_iter().collect())
    }

    fn parked_events(&self) -> Result<Vec<ParkedEvent>> {
        self.parked(None)
    }

    fn table_states(&self) -> Result<Vec<TableState>> {
        let (mut tables, mut schemas) = (BTreeMap::new(), Vec::new());
        for row in self.connection.rows(TABLES, &[])? {
            let (table, schema) = (catalogued(&row)?, row.parsed::<String>(1)?);
            tables.insert(table.name.clone(), table);
            if !schemas.contains(&schema) {
                schemas.push(schema);
            }
        }
        // Without the right to ask, or while a table is locked, the catalog has to do.
        let statement = "SELECT \"table\"::text, result, why, fix FROM gundb.track_schema($1, dry_run => true)";
        for schema in schemas.iter().take(SCHEMAS_MAX) {
            for row in unless_hidden(self.connection.rows(statement, &[Value::Text(schema)]))? {
                let Some(table) = tables.get_mut(row.text(0)?) else { continue };
                (table.why, table.fix) = (row.owned(2)?, row.owned(3)?);
                table.sharing = match row.text(1)? {
                    "refused" => Sharing::Refused,
                    "waits" => Sharing::Waits,
                    _ if table.sharing == Sharing::Shared => Sharing::Shared,
                    "local" => Sharing::Local,
                    _ => Sharing::Untracked,
                };
            }
        }
        Ok(tables.into_values().collect())
    }

    fn table_options(&self) -> Result<BTreeMap<String, TableOptions>> {
        let query = "SELECT json_build_array(\"table\"::text, coalesce(gundb.table_options(\"table\"), '{}')) FROM gundb.tracked_tables()";
        Ok(self.documents("table_options", query)?.into_iter().collect())
    }

    fn scopes(&self) -> Result<Vec<ScopeState>> {
        // Most sites have none, and need not be told that their role could not see them.
        if self.defined("ScopesListed")?.is_empty() {
            return Ok(Vec::new());
        }
        self.documents("scope_states", "SELECT to_json(s) FROM gundb.scope s ORDER BY s.stream")
    }

    fn schema_states(&self) -> Result<Vec<SchemaState>> {
        let query = "
            WITH failed AS MATERIALIZED (
                SELECT DISTINCT ON (site) site, step AS failed_step, left(script, 20000) AS script FROM gundb.migration
                 WHERE state = 'failed' AND EXISTS (SELECT FROM gundb.schema_status WHERE state = 'failed') ORDER BY site, step)
            SELECT to_json(s) FROM (SELECT * FROM gundb.schema_status LEFT JOIN failed USING (site)) s
             ORDER BY s.state = 'done', s.site";
        self.documents("schema_states", query)
    }

    fn key_blocks(&self) -> Result<Vec<KeyBlock>> {
        let statement = "SELECT sequence::text, first_key::text, greatest(last_key, 0)::text,
                                CASE WHEN keys_left < 0 THEN 0 ELSE keys_left END::text
                           FROM gundb.key_block ORDER BY 1";
        self.all(statement, &[], |row| {
            Ok(KeyBlock { sequence: row.parsed(0)?, first: row.parsed(1)?, last: row.parsed(2)?, left: row.number(3)? })
        })
    }
}

/// Reads a row of [`TABLES`].
fn catalogued(row: &Record) -> Result<TableState> {
    let (is_tracked, why_local) = (row.is(2)?, row.owned(6)?);
    let (sharing, why) = match why_local {
        _ if is_tracked => (Sharing::Shared, None),
        Some(why) => (Sharing::Local, Some(why)),
        None => (Sharing::Untracked, None),
    };
    let (begun_at, sums, excluded) = (row.owned(3)?, row.owned(4)?, row.owned(5)?);
    Ok(TableState { name: row.parsed(0)?, sharing, why, fix: None, begun_at, sums, excluded })
}

/// Returns no rows in place of an error that concerns only them.
fn unless_hidden<T>(rows: Result<Vec<T>>) -> Result<Vec<T>> {
    rows.or_else(|error: Error| if error.concerns_a_part() { Ok(Vec::new()) } else { Err(error) })
}

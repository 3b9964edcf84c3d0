//! [`Inspect`] for a database.

use std::collections::BTreeMap;

use gundb_core::Dot;
use uuid::Uuid;

use crate::error::Result;
use crate::site::ReadEvent;
use crate::site::inspect::{
    Cells, Conflict, Inspect, RowVersion, Selection, Side, StreamSize, TRANSACTION_EVENTS_MAX, Table, Transaction,
    VALUE_CHARS_MAX, ViewState,
};
use crate::site::postgres::connection::{Record, Value, quoted, rubbish};
use crate::site::postgres::range::order_by;
use crate::site::postgres::views::Known;
use crate::site::postgres::{Database, events, values};
use crate::view::range::{RowOrder, not_null};

/// Returns the columns of a stream's table `e` that [`events::event`] reads. $1 is the stream's name.
fn event_columns(chars_max: usize) -> String {
    format!(
        "gundb.dot(e.site, gundb.stream_id($1), e.lane, e.seq)::text, e.hlc::text, e.id::text, e.type, e.key,
         pg_catalog.left(gundb.upcast($1, e.type, e.data)::text, {chars_max}), pg_catalog.left(e.meta::text, 65536)"
    )
}

/// Returns the expression that [`cells`] reads, for a JSON object.
fn cells_of(object: &str) -> String {
    format!(
        "(SELECT pg_catalog.json_agg(ARRAY[c.key, pg_catalog.left(c.value, {VALUE_CHARS_MAX})])
            FROM pg_catalog.json_each_text({object}) c)::text"
    )
}

/// Returns the expression for the name of a dot's stream.
fn stream_name_of(dot: &str) -> String {
    format!(
        "(SELECT pg_catalog.jsonb_object_agg(gundb.stream_id(name), name) FROM gundb.stream_table) ->> gundb.stream_of({dot})::text"
    )
}

fn cells(row: &Record, at: usize) -> Result<Option<Cells>> {
    row.optional(at)?.map(serde_json::from_str).transpose().map_err(rubbish)
}

impl Database {
    /// Returns true if the server is a standby.
    pub fn is_standby(&self) -> Result<bool> {
        self.connection.value("SELECT pg_catalog.pg_is_in_recovery()::text", &[])
    }

    /// Reads a page of a table `r`: the object that [`cells`] reads, and then further columns.
    fn page(
        &self,
        table: &str,
        columns: &[String],
        order_by: &str,
        skipped: usize,
        rows_max: usize,
    ) -> Result<Vec<Record>> {
        let columns = [&[cells_of("pg_catalog.row_to_json(r.*)")], columns].concat().join(", ");
        let page = format!("SELECT * FROM {table} r {order_by} OFFSET {skipped} LIMIT {rows_max}");
        self.connection.rows(&format!("SELECT {columns} FROM ({page}) r {order_by}"), &[])
    }

    /// Returns the group of each table with scopes, by its own stream.
    fn groups_of_scopes(&self) -> Result<BTreeMap<String, String>> {
        let all = self.defined("ScopesListed")?.into_iter().filter_map(|(data, _)| {
            let data: serde_json::Value = serde_json::from_str(&data).ok()?;
            Some((data["stream"].as_str()?.to_owned(), data["group"].as_str()?.to_owned()))
        });
        Ok(all.collect())
    }

    fn kept_views(&self) -> Result<Vec<String>> {
        if !self.has_function("view_is_kept")? {
            return Ok(Vec::new());
        }
        let statement = "SELECT relation::text FROM gundb.view_definitions() WHERE gundb.view_is_kept(relation)";
        self.all(statement, &[], |row| row.parsed(0))
    }

    /// Returns false if the extension is too old for one of its functions.
    pub(super) fn has_function(&self, name: &str) -> Result<bool> {
        self.connection.value("SELECT (pg_catalog.to_regproc('gundb.' || $1) IS NOT NULL)::text", &[Value::Text(name)])
    }

    fn has_index_on_hlc(&self, table: &str) -> Result<bool> {
        let statement = "SELECT EXISTS (SELECT FROM pg_catalog.pg_index i
                                          JOIN pg_catalog.pg_attribute a ON (a.attrelid, a.attnum) = (i.indrelid, i.indkey[0])
                                         WHERE i.indrelid = $1::regclass AND a.attname = 'hlc')::text";
        self.connection.value(statement, &[Value::Text(table)])
    }
}

impl Inspect for Database {
    fn stream_sizes(&self) -> Result<Vec<StreamSize>> {
        // An extension before 0.6.0 lacks the last two columns.
        let statement = "SELECT name, rows::text, bytes::text, bytes_a_day::text, problem, j->>'unsent',
                                (greatest(date_part('epoch', (j->>'oldest_unsent')::interval), 0) * 1000)::bigint::text
                           FROM gundb.stream s, to_jsonb(s) j ORDER BY name COLLATE \"C\"";
        self.all(statement, &[], |row| {
            let (events, bytes, bytes_a_day) = (row.number(1)?, row.number(2)?, row.number(3)?);
            let (unsent, oldest_unsent_ms) = (row.number(5)?, row.number(6)?);
            Ok(StreamSize {
                name: row.parsed(0)?,
                events,
                bytes,
                unsent,
                oldest_unsent_ms,
                bytes_a_day,
                problem: row.owned(4)?,
            })
        })
    }

    fn event_count(&self, stream: &str) -> Result<u64> {
        self.connection.value("SELECT gundb.stream_rows($1)::text", &[Value::Text(stream)])
    }

    fn missing_streams(&self) -> Result<Vec<String>> {
        let statement = "SELECT name FROM gundb.declared_streams() EXCEPT SELECT name FROM gundb.stream_table";
        self.all(statement, &[], |row| row.parsed(0))
    }

    fn newest(&self, stream: &str, selection: &Selection, events_max: usize) -> Result<Vec<ReadEvent>> {
        let table = events::table_of(&self.connection, stream)?;
        let earlier = selection.before.map_or_else(String::new, |(hlc, Dot { site, lane, seq, .. })| {
            format!("AND e.hlc <= '{hlc}' AND (e.hlc, e.site, e.lane, e.seq) < ('{hlc}', '{site}', '{lane}', {seq})")
        });
        let selected = format!(
            "SELECT * FROM ONLY {table} e
              WHERE ($2 IS NULL OR e.type = $2) AND ($3 IS NULL OR e.key = $3) AND ($4 IS NULL OR e.site = $4::uuid)
                    {earlier}"
        );
        let candidates = match selection.key.is_some() || self.has_index_on_hlc(&table)? {
            true => selected,
            // The history of a tracked table has none. Stamps grow along a lane, so the ends of the lanes suffice.
            false => format!(
                "WITH RECURSIVE lanes AS (
                     (SELECT site, lane FROM ONLY {table} ORDER BY site, lane LIMIT 1)
                     UNION ALL
                     SELECT next.* FROM lanes l,
                            LATERAL (SELECT site, lane FROM ONLY {table} WHERE (site, lane) > (l.site, l.lane)
                                      ORDER BY site, lane LIMIT 1) next)
                 SELECT e.* FROM lanes l,
                        LATERAL ({selected} AND e.site = l.site AND e.lane = l.lane
                                 ORDER BY e.seq DESC LIMIT {events_max}) e"
            ),
        };
        let order = "ORDER BY e.hlc DESC, e.site DESC, e.lane DESC, e.seq DESC";
        let statement = format!(
            "SELECT {} FROM (SELECT * FROM ({candidates}) e {order} LIMIT {events_max}) e {order}",
            event_columns(VALUE_CHARS_MAX)
        );
        let site = selection.site.map(|site| site.to_string());
        let values = [Some(stream), selection.kind.as_deref(), selection.key.as_deref(), site.as_deref()];
        self.all(&statement, &values.map(Value::Maybe), events::event)
    }

    fn events(&self, stream: &str, ids: &[Uuid], chars_max: usize) -> Result<Vec<ReadEvent>> {
        let statement = format!(
            "SELECT DISTINCT ON (e.id) {} FROM ONLY {} e WHERE e.id = ANY ($2::uuid[]) ORDER BY e.id, e.hlc, e.site",
            event_columns(chars_max),
            events::table_of(&self.connection, stream)?
        );
        let ids: Vec<String> = ids.iter().map(Uuid::to_string).collect();
        self.all(&statement, &[Value::Text(stream), Value::Texts(Some(&ids))], events::event)
    }

    fn version(&self, stream: &str, key: &str) -> Result<u64> {
        let table = events::table_of(&self.connection, stream)?;
        let statement = format!("SELECT pg_catalog.count(DISTINCT id)::text FROM ONLY {table} WHERE key = $1");
        self.connection.value(&statement, &[Value::Text(key)])
    }

    fn tables(&self) -> Result<Vec<Table>> {
        let statement = "SELECT v.relation::text COLLATE \"C\", v.stream, NULL FROM gundb.view_definitions() v
                          UNION ALL
                         SELECT t.\"table\"::text, t.stream,
                                (SELECT pg_catalog.json_agg(a.attname ORDER BY place)
                                   FROM (SELECT i.indkey, i.indnkeyatts FROM pg_catalog.pg_index i
                                          WHERE i.indrelid = t.\"table\" AND (i.indisprimary OR i.indisreplident)
                                          ORDER BY i.indimmediate DESC, i.indisprimary DESC LIMIT 1) i,
                                        pg_catalog.generate_series(0, i.indnkeyatts - 1) place, pg_catalog.pg_attribute a
                                  WHERE a.attrelid = t.\"table\" AND a.attnum = i.indkey[place])::text
                           FROM gundb.tracked_tables() t
                          ORDER BY 1";
        let (groups, kept) = (self.groups_of_scopes()?, self.kept_views()?);
        self.all(statement, &[], |row| {
            let (name, stream) = (row.parsed(0)?, row.parsed(1)?);
            let tracked_key: Option<_> = row.optional(2)?.map(serde_json::from_str).transpose().map_err(rubbish)?;
            let (group, is_kept) = (tracked_key.as_ref().and(groups.get(&stream)).cloned(), kept.contains(&name));
            Ok(Table { name, stream, tracked_key, group, is_kept })
        })
    }

    fn foreign_keys(&self) -> Result<Vec<[String; 2]>> {
        let statement = "SELECT conrelid::regclass::text, confrelid::regclass::text FROM pg_catalog.pg_constraint WHERE contype = 'f'";
        self.all(statement, &[], |row| Ok([row.parsed(0)?, row.parsed(1)?]))
    }

    fn transaction(&self, stream: &str, Dot { site, lane, seq, .. }: &Dot) -> Result<Transaction> {
        let table = events::table_of(&self.connection, stream)?;
        let statement =
            format!("SELECT xact::text FROM ONLY {table} WHERE (site, lane, seq) = ('{site}', '{lane}', {seq})");
        let xact: String = self.connection.value(&statement, &[])?;
        let statement = format!(
            "SELECT t.name FROM gundb.transaction_span s LEFT JOIN gundb.stream_table t ON gundb.stream_id(t.name) = s.stream
              WHERE s.site = '{site}' AND s.xact = $1::gundb.hlc AND t.name IS DISTINCT FROM 'gundb'
              UNION SELECT $2"
        );
        let streams = self.all(&statement, &[Value::Text(&xact), Value::Text(stream)], |row| row.owned(0))?;
        let mut transaction = Transaction { events: Vec::new(), is_whole: streams.iter().all(Option::is_some) };
        for name in streams.into_iter().flatten() {
            let statement = format!(
                "SELECT {} FROM ONLY {} e WHERE e.site = '{site}' AND e.xact = $2::gundb.hlc ORDER BY e.hlc LIMIT {TRANSACTION_EVENTS_MAX} + 1",
                event_columns(VALUE_CHARS_MAX),
                events::table_of(&self.connection, &name)?
            );
            let events = self.all(&statement, &[Value::Text(&name), Value::Text(&xact)], events::event)?;
            transaction.is_whole &= events.len() <= TRANSACTION_EVENTS_MAX;
            transaction.events.extend(events.into_iter().map(|event| (name.clone(), event)));
        }
        transaction.events.sort_by_key(|(_, event)| event.hlc);
        Ok(transaction)
    }

    fn rows(
        &self,
        table: &Table,
        order: RowOrder,
        skipped: usize,
        rows_max: usize,
    ) -> Result<(usize, Vec<(String, Cells)>)> {
        let name = &table.name;
        let mut rows = Vec::new();
        if let Some(names) = &table.tracked_key {
            let columns = names.iter().map(|name| format!("r.{}", quoted(name))).collect::<Vec<_>>().join(", ");
            // As `gundb.view_history` takes it.
            let function = if names.len() > 1 { "jsonb_build_array" } else { "concat" };
            let key = format!("pg_catalog.{function}({columns})::text");
            for row in self.page(name, &[key], &format!("ORDER BY {columns}"), skipped, rows_max)? {
                let others = cells(&row, 0)?.into_iter().flatten().filter(|(name, _)| !names.contains(name));
                rows.push((row.parsed(1)?, others.collect()));
            }
        } else {
            let view = Known::find(&self.connection, name)?.view;
            let parts = &view.parsed.key.0;
            let columns =
                Vec::from_iter(parts.iter().map(|part| format!("pg_catalog.to_jsonb(r.{})::text", quoted(&part.name))));
            for row in self.page(name, &columns, &order_by(&view, order), skipped, rows_max)? {
                let mut cells = cells(&row, 0)?.unwrap_or_default();
                cells.retain(|(name, _)| parts.iter().all(|part| part.name != *name));
                let mut key = Vec::new();
                for (at, part) in parts.iter().enumerate() {
                    let value = values::datum(part.datum_type, &values::json(row.optional(at + 1)?)?)?;
                    cells.insert(at, (part.name.clone(), not_null(&value).map(ToString::to_string)));
                    key.push(value);
                }
                rows.push((view.parsed.key.text(&key), cells));
            }
        }
        Ok((self.connection.value(&format!("SELECT pg_catalog.count(*)::text FROM {name}"), &[])?, rows))
    }

    fn view_state(&self, name: &str) -> Result<ViewState> {
        let statement = "SELECT s.version::text, (s.state = 'current')::text, v.pending::text, v.skipped::text
                           FROM gundb.view v
                           LEFT JOIN gundb.shared_views() s ON s.view = v.view AND s.state NOT IN ('ignored', 'withdrawn')
                          WHERE v.view = $1::regclass";
        let row = self.connection.row(statement, &[Value::Text(name)])?;
        let shared = if row.optional(0)?.is_some() { Some((row.parsed(0)?, row.is(1)?)) } else { None };
        Ok(ViewState { shared, pending: row.number(2)?, skipped: row.number(3)? })
    }

    fn history(&self, table: &Table, key: &str) -> Result<Vec<RowVersion>> {
        let cells_of_row = cells_of("h.\"row\"::json");
        let statement = format!(
            "SELECT h.id::text, h.hlc::text, {cells_of_row}, {} FROM gundb.view_history($1::regclass, $2) h",
            stream_name_of("h.dot")
        );
        self.all(&statement, &[Value::Text(&table.name), Value::Text(key)], |row| {
            let stream = row.owned(3)?.unwrap_or_else(|| table.stream.clone());
            Ok(RowVersion { id: row.parsed(0)?, stream, hlc: row.parsed(1)?, row: cells(row, 2)? })
        })
    }

    fn conflicts(&self, table: &Table, key: Option<&str>) -> Result<Vec<Conflict>> {
        let found = match table.tracked_key {
            Some(_) => "SELECT * FROM gundb.table_conflicts($1::regclass, $2)",
            None => {
                "SELECT 'lww' AS kind, * FROM gundb.conflicts($1::regclass, $2)
                  UNION ALL
                 SELECT 'delete', key, NULL, event, NULL, \"delete\", NULL FROM gundb.delete_conflicts($1::regclass, $2)"
            }
        };
        let statement = format!(
            "SELECT kind, key, \"column\", gundb.id_of(winner)::text, winner_value, gundb.id_of(other)::text, other_value,
                    {} FROM ({found}) c",
            stream_name_of("winner")
        );
        self.all(&statement, &[Value::Text(&table.name), Value::Maybe(key)], |row| {
            let side = |at| Ok::<_, crate::Error>(Side { id: row.parsed(at)?, value: row.owned(at + 1)? });
            let (kind, key) = (row.parsed(0)?, row.parsed(1)?);
            let scope = row.owned(7)?.filter(|stream| *stream != table.stream);
            Ok(Conflict { kind, key, column: row.owned(2)?, winner: side(3)?, other: side(5)?, scope })
        })
    }
}

//! Views of a database and their rows.

use gundb_core::view::Columns;
use gundb_core::{Clock, Datum, Dot};

use crate::error::{Error, Kind, Result};
use crate::site::Found;
use crate::site::postgres::connection::{Connection, Record, Value, quoted};
use crate::site::postgres::range::clauses;
use crate::site::postgres::values;
use crate::site::retention;
use crate::store::KeptChange;
use crate::view::range::RowRange;
use crate::view::{Change, Definition, Row, View, key_values, shown};

/// A view with its table.
pub struct Known {
    pub view: View,
    /// OID of the table.
    relation: String,
    /// Quoted name of the table.
    table: String,
}

/// Columns that define a view.
const DEFINITION: &str =
    "v.view::oid::text, v.view::text, v.stream, v.key, v.columns::text, pg_catalog.to_jsonb(v.types)::text,
    v.filter, pg_catalog.to_jsonb(v.delete)::text, (v.reducer IS NOT NULL)::text, v.strict::text, v.begin";

/// The views. An older extension lacks `begin` or `rules`; the name then refers to the outer query's NULL.
const VIEWS: &str = "(SELECT w.* FROM (SELECT NULL::text[] AS begin, NULL::json AS rules) fallback, LATERAL (
    SELECT view, stream, key, columns, types, coalesce(filter, rules::text) AS filter, delete, reducer, strict,
           pg_catalog.to_jsonb(begin)::text AS begin
      FROM gundb.view) w)";

fn definition(row: &Record) -> Result<Definition> {
    let texts = |text: Option<&str>| -> Result<Option<Vec<String>>> {
        text.map(serde_json::from_str).transpose().map_err(super::connection::rubbish)
    };
    Ok(Definition {
        stream: row.text(2)?.to_owned(),
        key: row.text(3)?.to_owned(),
        columns: row.text(4)?.to_owned(),
        types: texts(row.optional(5)?)?,
        filter: row.optional(6)?.map(str::to_owned),
        delete: texts(row.optional(7)?)?.unwrap_or_default(),
        begin: texts(row.optional(10)?)?.unwrap_or_default(),
        strict: row.text(9)? == "true",
    })
}

/// Returns all views by name.
pub fn all(connection: &Connection) -> Result<Vec<(String, Definition)>> {
    let statement = format!("SELECT {DEFINITION} FROM {VIEWS} v ORDER BY v.view::text COLLATE \"C\"");
    let rows = connection.rows(&statement, &[])?;
    rows.iter().map(|row| Ok((row.text(1)?.to_owned(), definition(row)?))).collect()
}

pub fn create(connection: &Connection, name: &str, definition: &Definition) -> Result<bool> {
    let Definition { stream, key, columns, types, filter, delete, begin, strict } = definition;
    if let Some(query) = definition.query() {
        let is_known = Known::look(connection, name)?.is_some();
        let values = [Value::Text(name), Value::Text(&query), Value::Text(if *strict { "true" } else { "false" })];
        let statement = "SELECT gundb.define_view($1, $2, strict => $3::boolean, shared => false)::text";
        return connection.row(statement, &values).map(|_| !is_known);
    }
    let statement = "SELECT gundb.create_view($1, $2, $3::json, key => $4, types => $5, filter => $6, delete => $7, strict => $8::boolean)::text";
    let values = [
        Value::Text(name),
        Value::Text(stream),
        Value::Text(columns),
        Value::Text(key),
        Value::Texts(types.as_deref()),
        Value::Maybe(filter.as_deref()),
        Value::Texts((!delete.is_empty()).then_some(delete.as_slice())),
        Value::Text(if *strict { "true" } else { "false" }),
    ];
    if !begin.is_empty() {
        // Find out what would make the second step fail before the view exists.
        View::described(name.to_owned(), definition.clone(), None)?;
        if connection.row("SELECT (pg_catalog.to_regproc('gundb.set_view_begin') IS NULL)::text", &[])?.is(0)? {
            return Err(Error::new(Kind::Invalid, "--begin needs version 0.3.2 of the extension")
                .hint("Install it, then run ALTER EXTENSION gundb UPDATE;"));
        }
    }
    let before = all(connection)?;
    let table: String = connection.value(statement, &values)?;
    match before.iter().find(|(other, _)| *other == table) {
        Some((_, there)) if there.begin == *begin => Ok(false),
        Some(_) => {
            Err(Error::new(Kind::Conflict, format!("view \"{name}\" already exists with a different definition"))
                .hint(format!("To define it again: gundb view drop {name}, then create it.")))
        }
        None if begin.is_empty() => Ok(true),
        None => {
            // In one transaction with create_view, appends would wait during this second build.
            let values = [Value::Text(&table), Value::Texts(Some(begin))];
            connection.row("SELECT gundb.set_view_begin($1::regclass, $2)", &values).map(|_| true)
        }
    }
}

pub fn define(connection: &Connection, name: &str, version: i32, definition: &Definition) -> Result<bool> {
    let state = || {
        connection
            .value::<String>("SELECT coalesce(pg_catalog.array_agg(s), '{}')::text FROM gundb.shared_views() s", &[])
    };
    let (before, version, strict) = (state()?, version.to_string(), definition.strict.to_string());
    let existing = Known::look(connection, name)?.filter(|known| known.view.definition.is_same(definition));
    match (existing, definition.query()) {
        (Some(known), _) => {
            let values = [Value::Text(&known.relation), Value::Text(&version)];
            connection.row("SELECT gundb.share_view($1::oid::regclass, $2::integer)", &values)?
        }
        (None, query) => {
            let values =
                [Value::Text(name), Value::Maybe(query.as_deref()), Value::Text(&version), Value::Text(&strict)];
            connection.row("SELECT gundb.define_view($1, $2, $3::integer, $4::boolean)::text", &values)?
        }
    };
    Ok(state()? != before)
}

pub fn withdraw(connection: &Connection, name: &str) -> Result<()> {
    connection.row("SELECT gundb.withdraw_view($1)", &[Value::Text(name)]).map(drop)
}

pub fn create_reduced(connection: &Connection, name: &str, stream: &str, reducer: &str, key: &str) -> Result<bool> {
    let statement = "SELECT gundb.create_reducer_view($1, $2, $3::regprocedure, key => $4)::text";
    let values = [Value::Text(name), Value::Text(stream), Value::Text(reducer), Value::Text(key)];
    let is_known = Known::look(connection, name)?.is_some();
    connection.row(statement, &values).map(|_| !is_known)
}

impl Known {
    /// Finds a view by the name of its table, with or without the schema.
    pub fn find(connection: &Connection, name: &str) -> Result<Known> {
        if let Some(known) = Known::look(connection, name)? {
            return Ok(known);
        }
        let names = all(connection)?;
        let error = Error::new(Kind::NotFound, format!("view \"{name}\" does not exist"));
        Err(match gundb_core::similar(name, names.iter().map(|(name, _)| name.as_str())) {
            Some(similar) => error.hint(format!("Did you mean \"{similar}\"?")),
            None => error.hint("gundb view list shows the views, and gundb view create makes one."),
        })
    }

    fn look(connection: &Connection, name: &str) -> Result<Option<Known>> {
        let statement = format!(
            "SELECT {DEFINITION}
               FROM {VIEWS} v
               JOIN pg_catalog.pg_class c ON c.oid = v.view
               JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
              WHERE $1 IN (c.relname, v.view::text, n.nspname || '.' || c.relname)
              ORDER BY pg_catalog.pg_table_is_visible(c.oid) DESC, v.view::text LIMIT 1"
        );
        let found = connection.rows(&statement, &[Value::Text(name)])?;
        let Some(row) = found.first() else { return Ok(None) };
        let reduced = row.is(8)?.then(Columns::reduced);
        let view = View::described(name.to_owned(), definition(row)?, reduced)?;
        Ok(Some(Known { view, relation: row.text(0)?.to_owned(), table: row.text(1)?.to_owned() }))
    }

    fn row(&self, row: &Record) -> Result<Row> {
        let parts = &self.view.parsed.key.0;
        let key = parts
            .iter()
            .enumerate()
            .map(|(at, part)| values::datum(part.datum_type, &values::json(row.optional(at)?)?));
        let key = key.collect::<Result<Vec<Datum>>>()?;
        let columns = self.view.parsed.columns.0.iter().enumerate();
        let values = columns
            .map(|(at, column)| values::value(column, &values::json(row.optional(parts.len() + at)?)?))
            .collect::<Result<Vec<_>>>()?;
        Ok(Row { key, values })
    }

    /// Passes on the selected rows, now or as of a clock.
    pub fn rows(
        &self,
        connection: &Connection,
        range: &RowRange,
        at: Option<&Clock>,
        found: Found<'_, Row>,
    ) -> Result<()> {
        let mut parameters = Vec::new();
        let from = match at {
            None => format!("ONLY {}", self.table),
            Some(clock) => {
                // The key only saves work, and not every key can be written as one text.
                let key = range.whole_key(&self.view).map(|key| shown(&key));
                let key = key.filter(|text| key_values(&self.view, text).is_ok_and(|key| key == range.prefix));
                parameters.extend([Some(clock.to_string()), key]);
                format!("gundb.view_at(NULL::{}, clock => $1::gundb.clock, key => $2)", self.table)
            }
        };
        let columns = self.view.column_names().map(|name| format!("pg_catalog.to_jsonb(r.{})::text", quoted(name)));
        let columns = columns.collect::<Vec<_>>().join(", ");
        let statement = format!("SELECT {columns} FROM {from} r {}", clauses(&self.view, range, &mut parameters));
        let values: Vec<Value<'_>> = parameters.iter().map(|text| Value::Maybe(text.as_deref())).collect();
        let given = connection.each(&statement, &values, |row| found(self.row(&row)?));
        // The clock covers an event that is not held, which is no conflict here.
        given.map_err(|error| match error.sqlstate.as_deref() {
            Some("GD007") => Error { kind: Kind::NotFound, ..error },
            _ => error,
        })
    }

    /// Returns all changes of a key's row.
    pub fn history(&self, connection: &Connection, key: &str) -> Result<Vec<Change>> {
        key_values(&self.view, key)?;
        let statement = "SELECT h.dot::text, h.hlc::text, h.type, h.id::text, h.\"row\"::text
                           FROM gundb.view_history($1::oid::regclass, $2) h";
        let change = |row: &Record| {
            let values = row.optional(4)?.map(|text| self.values_of(text)).transpose()?;
            Ok(Change {
                dot: row.parsed(0)?,
                hlc: row.parsed(1)?,
                kind: row.text(2)?.to_owned(),
                id: row.parsed(3)?,
                values,
            })
        };
        connection.rows(statement, &[Value::Text(&self.relation), Value::Text(key)])?.iter().map(change).collect()
    }

    /// Parses the values of a row given as a JSON object.
    fn values_of(&self, text: &str) -> Result<Vec<gundb_core::fold::FoldValue>> {
        let gundb_core::Json::Object(row) = values::json(Some(text))? else {
            return Err(super::connection::rubbish("a row is not an object"));
        };
        let columns = self.view.parsed.columns.0.iter();
        columns.map(|column| values::value(column, row.get(&column.name).unwrap_or(&gundb_core::Json::Null))).collect()
    }

    /// Returns the keys whose row differs from the fold of their events.
    pub fn check(&self, connection: &Connection) -> Result<Vec<(String, String)>> {
        let statement =
            "SELECT c.key, c.problem FROM gundb.check_view($1::oid::regclass) c ORDER BY c.key COLLATE \"C\"";
        let rows = connection.rows(statement, &[Value::Text(&self.relation)])?;
        rows.iter().map(|row| Ok((row.optional(0)?.unwrap_or_default().to_owned(), row.text(1)?.to_owned()))).collect()
    }

    pub fn rebuild(&self, connection: &Connection) -> Result<u64> {
        connection.value("SELECT gundb.rebuild_view($1::oid::regclass)::text", &[Value::Text(&self.relation)])
    }

    /// An extension before 0.5.0 knows only its windows.
    pub fn partial_before_ms(&self, connection: &Connection) -> Result<Option<u64>> {
        if connection.value("SELECT (pg_catalog.to_regproc('gundb.partial_before') IS NULL)::text", &[])? {
            let stream = &self.view.definition.stream;
            let retained = retention::at_database(connection)?;
            return Ok(retained.iter().find(|one| one.stream == *stream).and_then(|one| one.since_ms));
        }
        let statement = "SELECT (pg_catalog.date_part('epoch', gundb.partial_before($1::oid)) * 1000)::bigint::text";
        connection.row(statement, &[Value::Text(&self.relation)])?.number(0)
    }

    pub fn change_kept(&self, connection: &Connection, change: &KeptChange) -> Result<()> {
        let (call, text) = match change {
            KeptChange::Keep => ("keep_view($1::oid)", None),
            KeptChange::Discard => ("discard_kept_state($1::oid)", None),
            KeptChange::DiscardRow(key) => ("discard_kept_row($1::oid, $2)", Some(key)),
            KeptChange::Accept(problem) => ("accept_kept_state($1::oid, $2)", Some(problem)),
        };
        let values = Vec::from_iter([&self.relation].into_iter().chain(text).map(|text| Value::Text(text)));
        connection.row(&format!("SELECT gundb.{call}"), &values).map(drop)
    }

    pub fn drop(&self, connection: &Connection) -> Result<()> {
        connection.row("SELECT gundb.drop_view($1::oid::regclass)", &[Value::Text(&self.relation)]).map(|_| ())
    }

    pub fn digest(&self, connection: &Connection) -> Result<[u8; 16]> {
        let statement = "SELECT gundb.view_digest($1::oid::regclass)::text";
        let digest: uuid::Uuid = connection.value(statement, &[Value::Text(&self.relation)])?;
        Ok(*digest.as_bytes())
    }

    /// Returns the events that the view cannot fold.
    pub fn left_out(&self, connection: &Connection) -> Result<Vec<(Dot, String)>> {
        let statement = "SELECT p.dot::text, p.reason FROM gundb.pending p
                          WHERE p.kind = 'event' AND p.view = $1::oid ORDER BY p.dot";
        let rows = connection.rows(statement, &[Value::Text(&self.relation)])?;
        rows.iter().map(|row| Ok((row.parsed(0)?, row.text(1)?.to_owned()))).collect()
    }
}

//! The facts about a schema from which advice is made, read from its database.

use std::collections::BTreeMap;

use gundb_core::phrases::GETS_NULL_IN;
use gundb_core::quantity;
use gundb_core::tracked::names::snake_case;
use gundb_core::tracked::options::TableOptions;
use serde::Deserialize;

use crate::advice::history::{Event, History};
use crate::error::{Error, Kind, Result};
use crate::site::postgres::connection::{Connection, Value, quoted, rubbish};

/// Newest events that are read of each table.
const EVENTS_MAX: usize = 1_000;
/// Rows of each table that are counted, and against which a rule is tried.
const ROWS_MAX: u64 = 100_000;

pub struct Schema {
    /// Name of this site.
    pub site: String,
    pub skip: Vec<String>,
    /// Sequences that feed no numeric column, and serve no local table.
    pub free_sequences: Vec<String>,
    /// The tables that are not local.
    pub tables: Vec<Table>,
}

#[derive(Deserialize)]
pub struct Table {
    pub name: String,
    #[serde(skip)]
    pub snake_name: String,
    /// Its name as SQL writes it.
    label: String,
    is_readable: bool,
    /// The number of its rows, up to one more than [`ROWS_MAX`]. None if the role may not read them.
    #[serde(skip)]
    pub rows: Option<u64>,
    /// None if it is not tracked.
    pub options: Option<TableOptions>,
    pub columns: Vec<Column>,
    pub key: Vec<String>,
    /// The columns of its other unique indexes.
    pub unique: Vec<Vec<String>>,
    /// True if a foreign key of another table refers to it.
    pub is_parent: bool,
    /// The item of a FROM clause with its events; if it has scopes, with those in the largest.
    history_table: Option<String>,
    /// Properties by the names of columns.
    properties: Option<BTreeMap<String, String>>,
    #[serde(skip)]
    pub history: History,
    /// The reason why the dry run refuses it, if that has no fix.
    #[serde(skip)]
    pub refusal: Option<String>,
    /// The warnings of the dry run.
    #[serde(skip)]
    pub warnings: Vec<String>,
}

#[derive(Deserialize)]
pub struct Column {
    pub name: String,
    /// Name of its type in `pg_type`, seen through a domain.
    pub kind: String,
    pub is_number: bool,
    /// True for an integer, or a numeric with a scale.
    pub is_exact: bool,
    pub has_sequence: bool,
    /// The table to which a foreign key leads, and whether to another column than its key.
    pub parent: Option<(String, bool)>,
    /// True if a CHECK names it with other columns.
    pub is_tied: bool,
}

/// A rule that the newest events suggest.
#[derive(Clone, Copy)]
pub enum Rule<'a> {
    Reference {
        table: &'a Table,
        column: &'a Column,
        parent: &'a Table,
    },
    Unique {
        table: &'a Table,
        columns: &'a [String],
    },
    /// The query of a `check`.
    NoRows(&'a str),
}

pub struct TableName {
    pub name: String,
    pub label: String,
    pub is_tracked: bool,
}

const TABLE: &str = "
    SELECT json_build_object(
        'name', c.relname, 'label', c.oid::regclass::text, 'options', gundb.table_options(c.oid),
        'is_readable', has_table_privilege(c.oid, 'SELECT'),
        'history_table', coalesce(
            (SELECT format('(SELECT id, site, xact, hlc, type, substr(key, %s) AS key, data, meta FROM ONLY %s WHERE key ^@ %L) s',
                           length($2::text) + 2, t.relid::regclass, $2 || '/')
               FROM gundb.definition d JOIN gundb.stream_table t ON t.name ^@ (d.data->>'group' || '/')
              WHERE d.key = $2 AND d.type = 'TableScoped' ORDER BY pg_relation_size(t.relid) DESC LIMIT 1),
            (SELECT 'ONLY ' || s.relid::regclass::text FROM gundb.stream_table s WHERE s.name = $2)),
        'properties', (SELECT d.data->'columns' FROM gundb.definition d
                        WHERE d.key = $2 AND d.type = 'TableTracked' AND d.site = (SELECT gundb.site_id()) ORDER BY d.hlc DESC LIMIT 1),
        'is_parent', EXISTS (SELECT FROM pg_constraint k WHERE k.confrelid = c.oid AND k.conrelid <> c.oid),
        'key', coalesce(i.keys->0, '[]'), 'unique', coalesce(i.others, '[]'),
        'columns', ARRAY(
            SELECT json_build_object(
                'name', a.attname, 'kind', t.typname, 'is_number', t.typcategory = 'N',
                'is_exact', t.typname IN ('int2', 'int4', 'int8') OR t.typname = 'numeric' AND a.atttypmod > 0,
                'has_sequence', a.attname IN (SELECT s.column FROM gundb.table_sequences($1::regclass) s),
                'parent', (SELECT json_build_array(p.relname, NOT x.indisprimary)
                             FROM pg_constraint k JOIN pg_class p ON p.oid = k.confrelid JOIN pg_index x ON x.indexrelid = k.conindid
                            WHERE k.conrelid = c.oid AND k.conparentid = 0 AND a.attnum = ANY (k.conkey) LIMIT 1),
                'is_tied', EXISTS (SELECT FROM pg_constraint k WHERE k.conrelid = c.oid AND k.contype IN ('c', 'x')
                                      AND a.attnum = ANY (k.conkey) AND cardinality(k.conkey) > 1))
              FROM pg_attribute a JOIN pg_type d ON d.oid = a.atttypid JOIN pg_type t ON t.oid = coalesce(nullif(d.typbasetype, 0), d.oid)
             WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped AND a.attgenerated = '' ORDER BY a.attnum))::text
      FROM pg_class c,
           LATERAL (SELECT json_agg(n.names) FILTER (WHERE i.indisprimary OR i.indisreplident) AS keys,
                           json_agg(n.names) FILTER (WHERE NOT (i.indisprimary OR i.indisreplident)) AS others
                      FROM pg_index i, LATERAL (SELECT ARRAY(SELECT a.attname FROM pg_attribute a
                                                              WHERE a.attrelid = c.oid AND a.attnum = ANY (i.indkey) ORDER BY a.attnum)) n (names)
                     WHERE i.indrelid = c.oid AND i.indisunique) i
     WHERE c.oid = $1::regclass";

const SCHEMA: &str = "
    SELECT json_build_array(
        gundb.site_name(),
        (SELECT d.data->'skip' FROM gundb.definition d WHERE d.key = $1 AND d.type = 'SchemaTracked' AND d.data->'skip' <> 'null'
          ORDER BY d.site = (SELECT gundb.site_id()) DESC, d.hlc DESC LIMIT 1),
        ARRAY(SELECT c.relname FROM pg_sequence s JOIN pg_class c ON c.oid = s.seqrelid JOIN pg_namespace n ON n.oid = c.relnamespace
               WHERE n.nspname = $1 AND s.seqincrement > 0 AND NOT s.seqcycle
                 AND NOT EXISTS (SELECT FROM pg_depend d WHERE d.classid = c.tableoid AND d.objid = c.oid AND d.deptype = 'e')
                 AND c.oid NOT IN (SELECT q.sequence FROM pg_class t, gundb.table_sequences(t.oid) q
                                    WHERE t.relnamespace = to_regnamespace(quote_ident($1)) AND t.relkind IN ('r', 'p'))
               ORDER BY 1))::text";

/// Returns the tables of a schema.
pub fn table_names(connection: &Connection, schema: &str) -> Result<Vec<TableName>> {
    let statement = "
        SELECT c.relname::text, c.oid::regclass::text,
               EXISTS (SELECT FROM pg_trigger t WHERE t.tgrelid = c.oid AND t.tgfoid = 'gundb.track'::regproc)::text
          FROM pg_class c WHERE c.relnamespace = quote_ident($1)::regnamespace AND c.relkind IN ('r', 'p') AND NOT c.relispartition";
    let rows = connection.rows(statement, &[Value::Text(schema)])?;
    rows.iter()
        .map(|row| Ok(TableName { name: row.parsed(0)?, label: row.parsed(1)?, is_tracked: row.is(2)? }))
        .collect()
}

impl Schema {
    pub fn read(connection: &Connection, schema: &str) -> Result<Schema> {
        let dry_run = "SELECT r.table::text, t.stream, r.why, (r.result = 'refused' AND r.fix IS NULL)::text
                         FROM gundb.track_schema($1, dry_run => true) r
                         LEFT JOIN gundb.tracked_table t USING (\"table\") WHERE r.result <> 'local' ORDER BY 1";
        let rows = connection.rows(dry_run, &[Value::Text(schema)])?;
        if !rows.iter().any(|row| row.optional(1).is_ok_and(|stream| stream.is_some())) {
            let hint = format!(
                "Run \"gundb table share {schema}\" at this site alone, and use the application for some days."
            );
            return Err(Error::new(Kind::NotFound, format!("schema {schema} has no tracked table")).hint(hint));
        }
        let mut tables = Vec::new();
        for row in rows {
            let described = connection.row(TABLE, &[Value::Text(row.text(0)?), Value::Maybe(row.optional(1)?)])?;
            let mut table: Table = serde_json::from_str(described.text(0)?).map_err(rubbish)?;
            table.warnings.extend(row.optional(2)?.into_iter().flat_map(|why| why.split("; ")).map(str::to_owned));
            table.refusal = row.owned(2)?.filter(|_| row.is(3).is_ok_and(|is_refused| is_refused));
            table.snake_name = snake_case(&table.name);
            let count = format!("SELECT count(*)::text FROM (SELECT FROM {} LIMIT {ROWS_MAX} + 1) r", table.label);
            table.rows = table.is_readable.then(|| connection.value(&count, &[])).transpose()?;
            table.read_history(connection)?;
            tables.push(table);
        }
        let facts = connection.row(SCHEMA, &[Value::Text(schema)])?;
        let (site, skip, free_sequences): (_, Option<_>, _) = serde_json::from_str(facts.text(0)?).map_err(rubbish)?;
        Ok(Schema { site, skip: skip.unwrap_or_default(), free_sequences, tables })
    }
}

impl Rule<'_> {
    /// Returns true if the rows of its table keep to it, as the option that declares it would judge them.
    pub fn holds(self, connection: &Connection) -> Result<bool> {
        let breaches = match self {
            Rule::Reference { table, column, parent } if table.is_readable && parent.is_readable => {
                let (name, key) = (quoted(&column.name), quoted(&parent.key.concat()));
                let is_set = if column.is_exact { " > 0" } else { "::text <> ''" };
                format!(
                    "SELECT FROM (SELECT {name} FROM {} LIMIT {ROWS_MAX}) c
                      WHERE c.{name}{is_set} AND NOT EXISTS (SELECT FROM {} p WHERE p.{key} = c.{name})",
                    table.label, parent.label
                )
            }
            Rule::Unique { table, columns } if table.is_readable => {
                let list = Vec::from_iter(columns.iter().map(|name| quoted(name))).join(", ");
                format!(
                    "SELECT FROM (SELECT {list} FROM {} WHERE ROW({list}) IS NOT NULL LIMIT {ROWS_MAX}) c
                      GROUP BY {list} HAVING count(*) > 1",
                    table.label
                )
            }
            Rule::NoRows(query) => query.to_owned(),
            _ => return Ok(false),
        };
        match connection.value(&format!("SELECT (NOT EXISTS ({breaches}))::text"), &[]) {
            // The type of a column has no equality.
            Err(error) if error.sqlstate.as_deref() == Some("42883") => Ok(false),
            holds => holds,
        }
    }
}

impl Table {
    /// Reads the newest events, without their long values. The rows that the table had before it was tracked have ids
    /// of version 5, and belong to no transaction of the application.
    fn read_history(&mut self, connection: &Connection) -> Result<()> {
        let Some(history) = &self.history_table else { return Ok(()) };
        let statement = format!(
            "SELECT json_build_array(
                        CASE WHEN substr(id::text, 15, 1) <> '5' THEN hashtextextended(site::text || xact::text, 0) END,
                        (extract(epoch FROM hlc::timestamptz) * 1000)::int8, type, key, meta ? 'gundb.act',
                        CASE WHEN pg_column_size(data) < 1000 THEN data
                             ELSE (SELECT jsonb_object_agg(m.key, CASE WHEN length(value::text) < 80 THEN value ELSE to_jsonb(md5(value::text) || '.') END)
                                     FROM jsonb_each(data) m) END)::text
               FROM (SELECT * FROM {history} WHERE key IS NOT NULL AND jsonb_typeof(data) = 'object' ORDER BY hlc DESC LIMIT {EVENTS_MAX}) e
              ORDER BY hlc"
        );
        let properties = self.properties.take().unwrap_or_default();
        let properties = Vec::from_iter(self.columns.iter().map(|it| properties.get(&it.name).unwrap_or(&it.name)));
        let mut events = Vec::new();
        connection.each(&statement, &[], |row| {
            // JSON that is nested too deeply says nothing about numbers.
            events.extend(serde_json::from_str::<Event>(row.text(0)?).ok());
            Ok(())
        })?;
        self.history = History::of(events, &properties);
        Ok(())
    }

    /// Returns the number of the only column of its key.
    pub fn key_column(&self) -> Option<usize> {
        self.columns.iter().position(|column| matches!(&self.key[..], [only] if *only == column.name))
    }

    /// Returns a query for the rows that a column leads back to in two or three steps. None for a table that is too
    /// large to be read after each change.
    pub fn circles_query(&self, column: &Column) -> Option<String> {
        self.rows.filter(|rows| *rows <= ROWS_MAX)?;
        let key = quoted(&self.columns[self.key_column()?].name);
        let next = quoted(&column.name);
        let table = &self.label;
        Some(format!(
            "SELECT a.{key} FROM {table} a JOIN {table} b ON b.{key} = a.{next} LEFT JOIN {table} c ON c.{key} = b.{next} \
             WHERE a.{key} <> b.{key} AND a.{key} IN (b.{next}, c.{next})"
        ))
    }

    pub fn gets_null_in_clash(&self, column: &Column) -> bool {
        let fate = format!("{GETS_NULL_IN} \"{}\"", column.name);
        self.warnings.iter().any(|warning| warning.ends_with(&fate))
    }

    /// Returns words such as `9 rows`.
    pub fn rows_text(&self) -> String {
        match self.rows {
            Some(rows) if rows > ROWS_MAX => format!("more than {}", quantity(ROWS_MAX, "row")),
            Some(rows) => quantity(rows, "row"),
            None => "rows".to_owned(),
        }
    }

    /// Returns words such as `all 9 rows`.
    pub fn all_rows_text(&self) -> String {
        match self.rows {
            Some(1) => "its only row".to_owned(),
            Some(rows @ 2..=ROWS_MAX) => format!("all {}", quantity(rows, "row")),
            _ => "all rows".to_owned(),
        }
    }

    pub fn is_unique(&self, column: &str) -> bool {
        self.unique.iter().chain([&self.key]).flatten().any(|name| name == column)
    }
}

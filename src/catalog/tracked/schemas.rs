//! The tables of a schema as `track_schema` sees them, and those that wait to be tracked.

use crate::catalog::argument::texts;
use crate::catalog::query::Query;
use crate::catalog::{self, Feature, extension, quote_identifier, table_label};
use crate::error::Result;
use crate::pg::spi::{Arg, Mode, Row, arg};
use pgrx::pg_sys::{self, Oid};

/// A table of an application.
pub struct SchemaTable {
    pub oid: Oid,
    pub schema: String,
    pub name: String,
    /// The reason why it stays local by default.
    pub why_local: Option<String>,
}

/// Condition on `pg_class c`: a table that is neither a partition, nor a stream, nor a view of gundb.
pub(in crate::catalog) const IS_PLAIN_TABLE: &str = "
    c.relkind IN ('r', 'p') AND NOT c.relispartition AND c.relpersistence <> 't'
    AND NOT EXISTS (SELECT FROM pg_trigger t WHERE t.tgrelid = c.oid
                       AND t.tgfoid IN ('gundb.stamp'::regproc, 'gundb.guard_view'::regproc))";

/// Returns the tables of a schema, by name.
pub fn tables_of_schema(schema: &str) -> Result<Vec<SchemaTable>> {
    tables_where("n.nspname = $1", arg::text(schema))
}

/// Returns the child, the parent and the parent's schema of each foreign key from a table of a schema to another table.
pub fn references_in_schema(schema: &str) -> Result<Vec<(Oid, Oid, String)>> {
    let statement = "
        SELECT coalesce(pg_partition_root(k.conrelid), k.conrelid)::oid, k.confrelid,
               (SELECT m.nspname::text FROM pg_class c JOIN pg_namespace m ON m.oid = c.relnamespace WHERE c.oid = k.confrelid)
          FROM pg_constraint k JOIN pg_namespace n ON n.oid = k.connamespace
         WHERE k.contype = 'f' AND k.conparentid = 0
           AND coalesce(pg_partition_root(k.conrelid), k.conrelid) <> k.confrelid AND n.nspname = $1 ORDER BY k.conname";
    Query::caller(Mode::Latest)
        .rows(statement, &[arg::text(schema)], |row| Some((row.oid(1)?, row.oid(2)?, row.text(3)?)))
}

/// Returns a table, unless it was dropped.
pub fn schema_table(table: Oid) -> Result<Option<SchemaTable>> {
    Ok(tables_where("c.oid = $1", arg::oid(table))?.pop())
}

fn tables_where(condition: &str, argument: Arg) -> Result<Vec<SchemaTable>> {
    let statement = format!(
        "SELECT c.oid, n.nspname::text, c.relname::text,
                coalesce((SELECT 'it belongs to extension ' || x.extname
                            FROM pg_depend d JOIN pg_extension x ON x.oid = d.refobjid
                           WHERE d.classid = c.tableoid AND d.objid = c.oid AND d.deptype = 'e'),
                         gundb.why_local(c.relname, ARRAY(SELECT a.attname::text FROM pg_attribute a
                                                           WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped)))
           FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
          WHERE {condition} AND {IS_PLAIN_TABLE} ORDER BY c.relname"
    );
    let detached = catalog::detached_tables(None)?;
    Query::caller(Mode::Latest).rows(&statement, &[argument], |row| {
        let oid = row.oid(1)?;
        let was_partition =
            detached.iter().any(|one| one.table == oid).then(|| "it was a partition of a tracked table".to_owned());
        Some(SchemaTable { oid, schema: row.text(2)?, name: row.text(3)?, why_local: row.text(4).or(was_partition) })
    })
}

/// Returns whether the caller may create tables in a schema or owns one there. None if there is no such schema.
pub fn may_manage_schema(schema: &str) -> Result<Option<bool>> {
    let statement = "SELECT has_schema_privilege(n.oid, 'CREATE') OR EXISTS (
                                SELECT FROM pg_class c WHERE c.relnamespace = n.oid AND pg_has_role(c.relowner, 'USAGE'))
                       FROM pg_namespace n WHERE n.nspname = $1";
    Ok(Query::caller(Mode::Latest).filter_map(statement, &[arg::text(schema)], |row| row.bool(1))?.pop())
}

/// Returns a peer that this site dials, if it has not finished an exchange with any site.
pub fn unheard_peer() -> Result<Option<String>> {
    let statement = "SELECT p.name FROM gundb.peer p
                      WHERE NOT EXISTS (SELECT FROM gundb.peer_state s WHERE s.synced IS NOT NULL) ORDER BY 1 LIMIT 1";
    Ok(Query::owner(Mode::Latest).unlogged().rows(statement, &[], |row| row.text(1))?.pop())
}

/// Returns the locks in use, and the two factors of the server's allowance: locks for each session, and sessions.
pub fn lock_table_usage() -> Result<(i64, i64, i64)> {
    let statement = "SELECT (SELECT count(*) FROM pg_lock_status()),
                            current_setting('max_locks_per_transaction')::bigint,
                            current_setting('max_connections')::bigint + current_setting('max_prepared_transactions')::bigint";
    Ok(Query::caller(Mode::Latest)
        .rows(statement, &[], |row| Some((row.int8(1)?, row.int8(2)?, row.int8(3)?)))?
        .pop()
        .unwrap_or_default())
}

/// A column, with the facts that say whether it may surprise at several sites.
pub struct ColumnFacts {
    pub name: String,
    pub is_number: bool,
    /// True if it is the whole key and an integer, and has neither a default, nor a sequence, nor a foreign key.
    pub is_bare_key: bool,
    pub is_large_object: bool,
    /// Name of its type, if a new row has NULL in it.
    pub null_type: Option<String>,
}

/// Returns the columns of a table that events have.
pub fn column_facts(table: Oid) -> Result<Vec<ColumnFacts>> {
    let statement = "
        SELECT a.attname::text, t.typcategory = 'N',
               b.type IN ('int2'::regtype, 'int4'::regtype, 'int8'::regtype) AND NOT a.atthasdef AND a.attidentity = ''
                   AND (SELECT i.indnkeyatts = 1 AND i.indkey[0] = a.attnum FROM pg_index i
                         WHERE i.indrelid = $1 AND (i.indisprimary OR i.indisreplident)
                         ORDER BY i.indisprimary DESC LIMIT 1) IS TRUE
                   AND NOT EXISTS (SELECT FROM pg_constraint k
                                    WHERE k.conrelid = $1 AND k.contype = 'f' AND a.attnum = ANY (k.conkey))
                   AND NOT EXISTS (SELECT FROM gundb.table_sequences($1) s WHERE s.\"column\" = a.attname),
               b.type = 'oid'::regtype,
               CASE WHEN NOT (a.attnotnull OR a.atthasdef OR t.typnotnull) AND t.typdefault IS NULL THEN b.type::regtype::text END
          FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid,
               LATERAL (SELECT coalesce(nullif(t.typbasetype, 0), t.oid) AS type) b
         WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped AND a.attgenerated = '' ORDER BY a.attnum";
    Query::caller(Mode::Latest).rows(statement, &[arg::oid(table)], |row| {
        Some(ColumnFacts {
            name: row.text(1)?,
            is_number: row.bool(2)?,
            is_bare_key: row.bool(3)?,
            is_large_object: row.bool(4)?,
            null_type: row.text(5),
        })
    })
}

/// Returns the quoted name of the sequence that frameworks would use for a column, if it exists.
pub fn likely_sequence(table: Oid, column: &str) -> Result<Option<String>> {
    let statement = "
        SELECT s.oid::regclass::text
          FROM pg_class c,
               unnest(ARRAY[c.relname || '_' || $2 || '_seq', c.relname || '_seq', 'seq_' || c.relname,
                            'hibernate_sequence']) WITH ORDINALITY AS guess (name, rank), pg_class s
         WHERE c.oid = $1 AND s.relname = guess.name::name AND s.relnamespace = c.relnamespace AND s.relkind = 'S'
         ORDER BY guess.rank LIMIT 1";
    Ok(Query::caller(Mode::Latest).rows(statement, &[arg::oid(table), arg::text(column)], |row| row.text(1))?.pop())
}

/// Returns the qualified name of a relation that the caller's search path finds.
pub fn resolve_relation(name: &str) -> Result<String> {
    let relation = Query::caller_with_own_path(Mode::Read).value(
        "SELECT $1::pg_catalog.regclass::pg_catalog.oid",
        &[arg::text(name)],
        Row::oid,
    )?;
    table_label(relation.unwrap_or(Oid::INVALID))
}

/// Returns the statement that makes a sequence the default of a column.
pub fn sequence_default_statement(table: Oid, column: &str, sequence: &str) -> Result<String> {
    let (table, column) = (catalog::quoted_table(table)?, quote_identifier(column));
    Ok(format!(
        "ALTER TABLE {table} ALTER {column} SET DEFAULT pg_catalog.nextval({});",
        catalog::quote_literal(sequence)
    ))
}

pub fn set_sequence_default(table: Oid, column: &str, sequence: &str) -> Result<()> {
    let statement = sequence_default_statement(table, column, sequence)?;
    Query::caller(Mode::Write).run_once(&statement)
}

/// Returns the text of a jsonb value.
pub fn jsonb_text(value: pg_sys::Datum) -> Result<String> {
    let args = [arg::of(pg_sys::JSONBOID, Some(value))];
    Ok(Query::caller(Mode::Latest).rows("SELECT $1::text", &args, |row| row.text(1))?.pop().unwrap_or_default())
}

/// A row of `gundb.table_waiting`.
pub struct WaitingTable {
    pub table: Oid,
    /// JSON text.
    pub request: String,
    pub is_refused: bool,
}

/// Returns the tables that wait to be tracked, including dropped ones.
pub fn waiting_tables() -> Result<Vec<WaitingTable>> {
    if extension()?.track_function == Oid::INVALID || !Feature::WaitingTables.is_installed() {
        return Ok(Vec::new());
    }
    let statement = "SELECT relation::oid, request::text, is_refused FROM gundb.table_waiting ORDER BY 1";
    let waiting = |row: Row| Some(WaitingTable { table: row.oid(1)?, request: row.text(2)?, is_refused: row.bool(3)? });
    Query::owner(Mode::Latest).rows(statement, &[], waiting)
}

/// Removes tables from `gundb.table_waiting`, and adds those that are `waiting`.
pub fn replace_waiting_tables(tables: &[Oid], waiting: &[WaitingTable]) -> Result<()> {
    let removed = [arg::array(pg_sys::OIDOID, tables.iter().map(|table| Some((*table).into())))];
    let added = [
        arg::array(pg_sys::OIDOID, waiting.iter().map(|one| Some(one.table.into()))),
        texts(waiting.iter().map(|one| Some(one.request.as_str()))),
        arg::array(pg_sys::BOOLOID, waiting.iter().map(|one| Some(one.is_refused.into()))),
    ];
    let statement = "DELETE FROM gundb.table_waiting WHERE relation::oid = ANY ($1)";
    Query::owner(Mode::Latest).run(statement, &removed)?;
    let insert = "INSERT INTO gundb.table_waiting
                          SELECT w.relation, w.request::jsonb, w.is_refused FROM unnest($1, $2, $3) w (relation, request, is_refused)";
    Query::owner(Mode::Latest).run(insert, &added)
}

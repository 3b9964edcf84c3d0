//! The application's objects, as the steps of a schema see them.

use crate::catalog;
use crate::catalog::argument::texts;
use crate::catalog::query::Query;
use crate::catalog::tracked::schemas::IS_PLAIN_TABLE;
use crate::error::Result;
use crate::pg::spi::{Mode, arg};
use crate::state::step::ShapedTable;
use gundb_core::migration::Shapes;
use pgrx::pg_sys::Oid;
use std::collections::BTreeSet;

/// Condition on `pg_class c`: it belongs neither to PostgreSQL nor to an extension.
pub(in crate::catalog) const IS_OF_APPLICATION: &str = "
    c.relnamespace NOT IN (SELECT oid FROM pg_namespace WHERE nspname IN ('pg_catalog', 'information_schema', 'repack'))
    AND NOT EXISTS (SELECT FROM pg_depend d WHERE d.classid = c.tableoid AND d.objid = c.oid AND d.deptype = 'e')";

/// Returns all tables. Their shapes are the same on each version of PostgreSQL, and for any partitions.
pub fn shaped_tables() -> Result<Vec<ShapedTable>> {
    let statement = format!(
        "SELECT c.oid, c.oid::regclass::text, ARRAY(
                    SELECT format('column %s %s%s', a.attname, format_type(a.atttypid, a.atttypmod),
                                  CASE WHEN a.attnotnull THEN ' NOT NULL' END)
                      FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped AND a.attname <> 'gundb_scope'
                     UNION ALL
                    SELECT 'constraint ' || k.conname FROM pg_constraint k
                     WHERE k.conrelid = c.oid AND k.contype <> 'n' AND k.conparentid = 0 AND k.conname !~ '^gundb_scope_'),
                concat((SELECT nullif(nspname, 'public') || '.' FROM pg_namespace WHERE oid = c.relnamespace), c.relname)
           FROM pg_class c WHERE {IS_PLAIN_TABLE} AND {IS_OF_APPLICATION}"
    );
    Query::caller(Mode::Latest).filter_map(&statement, &[], |row| {
        let lines = row.text_array(3).filter(|lines| !lines.is_empty())?;
        Some(ShapedTable {
            oid: row.oid(1)?,
            name: row.text(2)?,
            stream: catalog::shortened(row.text(4)?),
            shape: lines.into_iter().collect(),
        })
    })
}

pub fn shapes() -> Result<Shapes> {
    Ok(shaped_tables()?.into_iter().map(|table| (table.name, table.shape)).collect())
}

/// Returns the tables that other sessions have created or dropped between two looks: this transaction has no lock on
/// them. That does not tell for other changes, since renaming a type or a schema locks no table.
pub fn changed_by_others(before: &[ShapedTable], after: &[ShapedTable]) -> Result<Vec<Oid>> {
    let statement = "SELECT oid FROM unnest($1) oid GROUP BY 1 HAVING count(*) = 1
                     EXCEPT SELECT relation FROM pg_lock_status() WHERE pid = pg_backend_pid()";
    let tables = before.iter().chain(after).map(|table| Some(table.oid.into()));
    Query::caller(Mode::Latest).rows(statement, &[arg::array(pgrx::pg_sys::OIDOID, tables)], |row| row.oid(1))
}

/// The facts that say whether DDL about a relation is shared.
pub struct RelationFacts {
    pub schema: String,
    pub name: String,
    pub is_sequence: bool,
    pub is_foreign_table: bool,
    /// True for an index that a failed statement with CONCURRENTLY has left.
    pub is_invalid: bool,
    pub is_tracked: bool,
    /// Its name among the [objects](crate::catalog::schema::objects).
    pub object: String,
    /// True for the table of a stream or of a view, or an index on one.
    pub is_of_gundb: bool,
    pub is_populated: bool,
}

pub fn relation_facts(relation: Oid) -> Result<Option<RelationFacts>> {
    let statement = "
        SELECT n.nspname::text, c.relname::text, c.relkind = 'S',
               c.relkind = 'f',
               EXISTS (SELECT FROM pg_trigger t WHERE t.tgrelid = coalesce(i.indrelid, c.oid)
                          AND t.tgfoid IN ('gundb.stamp'::regproc, 'gundb.guard_view'::regproc)), c.relispopulated,
               c.relkind = 'i' AND NOT i.indisvalid,
               EXISTS (SELECT FROM pg_trigger t WHERE t.tgrelid = c.oid AND t.tgfoid = 'gundb.track'::regproc),
               concat(CASE WHEN (SELECT relkind FROM pg_class WHERE oid = coalesce(i.indrelid, c.oid)) IN ('v', 'm') THEN 'view ' ELSE 'table ' END,
                      i.indrelid::regclass || E'\\tindex ', c.oid::regclass)
          FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace LEFT JOIN pg_index i ON i.indexrelid = c.oid
         WHERE c.oid = $1";
    let mut found = Query::caller(Mode::Latest).rows(statement, &[arg::oid(relation)], |row| {
        Some(RelationFacts {
            schema: row.text(1)?,
            name: row.text(2)?,
            is_sequence: row.bool(3)?,
            is_foreign_table: row.bool(4)?,
            is_invalid: row.bool(7)?,
            is_tracked: row.bool(8)?,
            object: row.text(9)?,
            is_of_gundb: row.bool(5)?,
            is_populated: row.bool(6)?,
        })
    })?;
    Ok(found.pop())
}

/// Returns the name of a function among the [objects](crate::catalog::schema::objects).
pub fn function_object(function: Oid) -> Result<String> {
    let names =
        Query::caller(Mode::Latest)
            .rows("SELECT 'function ' || $1::regprocedure", &[arg::oid(function)], |row| row.text(1))?;
    Ok(names.concat())
}

/// The way in which a statement has touched an object.
pub struct Touched {
    pub object: String,
    /// True if it has defined the object anew; false if it has made another one depend on it.
    pub is_replaced: bool,
}

/// Returns those of some untracked tables, views and functions that this transaction has touched since a command.
pub fn touched_since(objects: &BTreeSet<String>, command: u32) -> Result<Vec<Touched>> {
    let statement = "
        WITH object (name, class, oid) AS (
            SELECT name, 'pg_class'::regclass, c.oid
              FROM pg_class c, concat(CASE WHEN c.relkind IN ('v', 'm') THEN 'view ' ELSE 'table ' END, c.oid::regclass) name
             WHERE c.relkind IN ('r', 'p', 'v', 'm') AND name = ANY ($1)
               AND NOT EXISTS (SELECT FROM pg_trigger t WHERE t.tgrelid = c.oid AND t.tgfoid = 'gundb.track'::regproc)
             UNION ALL
            SELECT name, 'pg_proc'::regclass, p.oid FROM pg_proc p, concat('function ', p.oid::regprocedure) name
             WHERE p.oid >= 16384 AND name = ANY ($1))
        SELECT o.name, bool_or(t.is_replaced)
          FROM object o,
               LATERAL (SELECT xmin, cmin, false FROM pg_depend WHERE (refclassid, refobjid, deptype) = (o.class, o.oid, 'n')
                         UNION ALL SELECT xmin, cmin, true FROM pg_proc WHERE o.class = 'pg_proc'::regclass AND oid = o.oid
                         UNION ALL SELECT xmin, cmin, true FROM pg_rewrite WHERE o.class = 'pg_class'::regclass AND ev_class = o.oid
                       ) t (writer, command, is_replaced)
         WHERE age(t.writer) <= 0 AND t.command::text::bigint >= $2 GROUP BY 1 ORDER BY 1";
    let args = [texts(objects.iter().map(|name| Some(name.as_str()))), arg::int8(command.into())];
    Query::caller(Mode::Latest)
        .rows(statement, &args, |row| Some(Touched { object: row.text(1)?, is_replaced: row.bool(2)? }))
}

pub fn has_extension(name: &str) -> Result<bool> {
    Ok(Query::caller(Mode::Latest).count("SELECT FROM pg_extension WHERE extname = $1", &[arg::text(name)])? > 0)
}

/// Returns the qualified names of all materialized views.
pub fn materialized_views() -> Result<Vec<String>> {
    Query::caller(Mode::Latest)
        .rows("SELECT oid::regclass::text FROM pg_class WHERE relkind = 'm'", &[], |row| row.text(1))
}

/// Returns the caller's materialized views that have never been filled, in the order of their creation.
pub fn empty_materialized_views() -> Result<Vec<String>> {
    let statement = "SELECT c.oid::regclass::text FROM pg_class c
                      WHERE c.relkind = 'm' AND NOT c.relispopulated AND pg_has_role(c.relowner, 'USAGE') ORDER BY c.oid";
    Query::caller(Mode::Latest).rows(statement, &[], |row| row.text(1))
}

/// Lets the tables of a schema join, or begins them if this site does that. Returns the refusals.
pub fn track_whole_schema(schema: &str) -> Result<Vec<String>> {
    let statement = "SELECT format('table %s is not shared: %s', \"table\", why)
                       FROM gundb.track_schema($1, begins => false) WHERE result = 'refused'";
    Query::caller(Mode::Latest).rows(statement, &[arg::text(schema)], |row| row.text(1))
}

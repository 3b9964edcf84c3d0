//! Partitions of tracked tables: their triggers, the hidden ranges (`gundb.table_hidden`), and the tables that were
//! detached (`gundb.table_detached`).

use crate::catalog::argument::{oids, text_array_arg, texts};
use crate::catalog::query::Query;
use crate::catalog::{Feature, extension, quote_identifier, table_label};
use crate::error::{Result, internal};
use crate::pg::partition;
use crate::pg::spi::{self, Mode, Row, arg};
use pgrx::pg_sys::Oid;
use std::collections::BTreeSet;

const PARTITIONS: Query = Query::owner(Mode::Latest).needs(Feature::Partitions);

/// The rows that a partition takes.
#[derive(Clone, PartialEq, Eq)]
pub struct PartitionRange {
    /// The partition's constraint, in SQL.
    pub condition: String,
    /// The names by which the condition knows the key's columns.
    pub key: Vec<String>,
    /// The root's own partitions have level 1.
    pub level: usize,
    /// The bounds of all levels, for people.
    pub bounds: String,
}

/// A table that was a partition.
pub struct Detached {
    pub table: Oid,
    /// Names of the key's columns.
    pub key: Vec<String>,
}

/// Returns a table as FROM takes it: with its partitions, but without tables that inherit from it.
pub fn rows_label(table: Oid) -> Result<String> {
    let label = table_label(table)?;
    Ok(if partition::is_partitioned(table) { label } else { format!("ONLY {label}") })
}

/// Returns a partition in a table's tree that gundb cannot write, with the reason.
pub fn unfit_partition(table: Oid) -> Result<Option<(String, String)>> {
    let statement = "
        SELECT c.oid::regclass::text, f.why
          FROM pg_class c LEFT JOIN pg_am a ON a.oid = c.relam, LATERAL (SELECT CASE
                   WHEN c.relkind = 'f' THEN 'is a foreign table'
                   WHEN c.relkind = 'r' AND c.relpersistence = 'u' THEN 'is unlogged, so a crash would empty it here alone'
                   WHEN c.relkind = 'r' AND a.amname <> 'heap' THEN format('uses access method \"%s\"', a.amname)
                   WHEN EXISTS (SELECT FROM pg_constraint k
                                 WHERE k.conrelid = c.oid AND k.contype IN ('p', 'u', 'x') AND k.condeferrable AND k.conparentid = 0)
                   THEN 'has a deferrable constraint of its own, which arriving rows could break'
                   WHEN EXISTS (SELECT FROM pg_trigger t JOIN pg_constraint k ON k.oid = t.tgconstraint
                                 WHERE t.tgrelid = c.oid AND k.confrelid = c.oid AND k.conparentid = 0)
                   THEN 'is the target of a foreign key, which must refer to the whole table'
                   WHEN EXISTS (SELECT FROM pg_attribute own JOIN pg_attribute root USING (attname)
                                 WHERE own.attrelid = c.oid AND root.attrelid = $2 AND own.attgenerated <> root.attgenerated)
                   THEN 'has other generated columns than the whole table' END) f (why)
         WHERE c.oid = ANY ($1) AND c.relispartition AND f.why IS NOT NULL ORDER BY 1 LIMIT 1";
    let args = [oids(&partition::tree(table)?), arg::oid(partition::root(table)?)];
    Ok(Query::caller(Mode::Latest).rows(statement, &args, |row| row.text(1).zip(row.text(2)))?.pop())
}

/// Gives the partitions in a table's tree the trigger for TRUNCATE, which PostgreSQL does not copy from the root.
pub fn create_truncate_triggers(table: Oid) -> Result<()> {
    let statement = "SELECT c.oid FROM pg_class c WHERE c.oid = ANY ($1) AND c.relispartition AND c.relkind = 'r'";
    for leaf in Query::caller(Mode::Latest).rows(statement, &[oids(&partition::tree(table)?)], |row| row.oid(1))? {
        let label = table_label(leaf)?;
        // A partition may have another owner than its root.
        Query::owner(Mode::Write).run_all_once([
            format!(
                "CREATE OR REPLACE TRIGGER gundb_track_truncate BEFORE TRUNCATE ON {label}
                 FOR EACH STATEMENT EXECUTE FUNCTION gundb.track()"
            ),
            format!("ALTER TABLE {label} ENABLE ALWAYS TRIGGER gundb_track_truncate"),
        ])?;
    }
    Ok(())
}

/// Drops the triggers for TRUNCATE in a table's tree where nothing else is tracked any more.
pub fn drop_truncate_triggers(table: Oid) -> Result<()> {
    let statement = "SELECT format('DROP TRIGGER %I ON %s', min(t.tgname::text), t.tgrelid::regclass) FROM pg_trigger t
                      WHERE t.tgrelid = ANY ($1) AND t.tgfoid = $2 GROUP BY t.tgrelid HAVING max(t.tgnargs) = 0";
    let args = [oids(&partition::tree(table)?), arg::oid(extension()?.track_function)];
    let statements = Query::caller(Mode::Latest).rows(statement, &args, |row| row.text(1))?;
    statements.iter().try_for_each(|statement| Query::owner(Mode::Write).run_once(statement))
}

/// Returns whether the caller owns a table, or with `or_schema` its schema, which is enough to drop it.
pub fn owns_table(table: Oid, or_schema: bool) -> Result<bool> {
    let statement = "SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
                      WHERE c.oid = $1 AND (pg_has_role(c.relowner, 'USAGE') OR $2 AND pg_has_role(n.nspowner, 'USAGE'))";
    Ok(Query::caller(Mode::Latest).count(statement, &[arg::oid(table), arg::bool(or_schema)])? > 0)
}

/// Returns whether a partition, or one above it, is chosen by a hash.
pub fn is_hashed(table: Oid) -> Result<bool> {
    let statement = "SELECT FROM pg_partitioned_table p WHERE p.partrelid = ANY ($1) AND p.partstrat = 'h'";
    Ok(Query::caller(Mode::Latest).count(statement, &[oids(&partition::path(table)?[1..])])? > 0)
}

/// Returns the range of a partition, printed under the present settings.
pub fn partition_range(table: Oid, key: Vec<String>) -> Result<PartitionRange> {
    let statement = "
        SELECT coalesce(pg_get_partition_constraintdef($1[1]), 'true'), $2, count(*)::integer,
               string_agg(regexp_replace(pg_get_expr(c.relpartbound, c.oid), '^FOR VALUES ', ''), ', ' ORDER BY u.place DESC)
          FROM unnest($1) WITH ORDINALITY u (oid, place) JOIN pg_class c USING (oid) WHERE c.relispartition";
    let args = [oids(&partition::path(table)?), text_array_arg(Some(&key))];
    Query::caller(Mode::Latest)
        .filter_map(statement, &args, range_of)?
        .pop()
        .ok_or_else(|| internal("a partition is gone"))
}

impl PartitionRange {
    /// Returns a query for the range's rows in a table whose key has these positions.
    pub fn query(&self, table: Oid, key: &[usize]) -> Result<String> {
        let statement = "SELECT a.attnum::integer FROM pg_attribute a
                          WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped ORDER BY 1";
        let names = Query::caller(Mode::Latest).rows(statement, &[arg::oid(table)], |row| {
            let place = row.int4(1)? as usize - 1;
            let name = key.iter().zip(&self.key).find(|(other, _)| **other == place);
            Some(quote_identifier(name.map_or("gundb other column", |(_, name)| name)))
        })?;
        Ok(format!("SELECT FROM {} t ({}) WHERE {}", table_label(table)?, names.join(", "), self.condition))
    }
}

fn range_of(row: Row) -> Option<PartitionRange> {
    let level = row.int4(3)? as usize;
    Some(PartitionRange { condition: row.text(1)?, key: row.text_array(2)?, level, bounds: row.text(4)? })
}

pub fn hidden_ranges(stream: &str) -> Result<Vec<PartitionRange>> {
    let statement = "SELECT condition, key, level, bounds FROM gundb.table_hidden WHERE stream = $1 ORDER BY bounds";
    PARTITIONS.rows(statement, &[arg::text(stream)], range_of)
}

pub fn set_hidden(stream: &str, range: &PartitionRange, is_hidden: bool) -> Result<()> {
    let statement = "
        WITH old AS (DELETE FROM gundb.table_hidden WHERE (stream, condition, key, level) = ($1, $2, $3, $4))
        INSERT INTO gundb.table_hidden SELECT $1, $2, $3, $4, $5 WHERE $6";
    let args = [
        arg::text(stream),
        arg::text(&range.condition),
        text_array_arg(Some(&range.key)),
        arg::int8(range.level as i64),
        arg::text(&range.bounds),
        arg::bool(is_hidden),
    ];
    PARTITIONS.run(statement, &args)
}

/// Removes what an earlier stream of this name has left.
pub fn clear_partitions(stream: &str) -> Result<()> {
    let statement = "WITH ranges AS (DELETE FROM gundb.table_hidden WHERE stream = $1)
                     DELETE FROM gundb.table_detached WHERE stream = $1";
    PARTITIONS.run(statement, &[arg::text(stream)])
}

/// Returns the tables that were detached from the table of a stream, or of any.
pub fn detached_tables(stream: Option<&str>) -> Result<Vec<Detached>> {
    let statement = "SELECT c.oid, d.key FROM gundb.table_detached d JOIN pg_class c ON c.oid = d.relation
                      WHERE d.stream = coalesce($1, d.stream)";
    PARTITIONS.rows(statement, &[arg::text_or_null(stream)], |row| {
        Some(Detached { table: row.oid(1)?, key: row.text_array(2)? })
    })
}

/// Records that the tables of a tree leave the table of a stream.
pub fn note_detached(table: Oid, stream: &str, key: &[String]) -> Result<()> {
    let statement = "
        WITH dropped AS (DELETE FROM gundb.table_detached WHERE relation IN (
            SELECT d.relation FROM gundb.table_detached d WHERE NOT EXISTS (SELECT FROM pg_class c WHERE c.oid = d.relation)
               FOR UPDATE SKIP LOCKED))
        INSERT INTO gundb.table_detached SELECT unnest($1), $2, $3 ON CONFLICT (relation) DO UPDATE SET stream = $2, key = $3";
    let args = [oids(&partition::tree(table)?), arg::text(stream), text_array_arg(Some(key))];
    PARTITIONS.run(statement, &args)
}

/// Records that the tables of a tree are part of the table of a stream.
pub fn note_attached(table: Oid, stream: &str) -> Result<()> {
    let statement = "DELETE FROM gundb.table_detached WHERE relation::oid = ANY ($1) AND stream = $2";
    PARTITIONS.run(statement, &[oids(&partition::tree(table)?), arg::text(stream)])
}

impl Detached {
    /// Returns those keys of events for which the table has a row. Reads it as its owner.
    pub fn keys_among(&self, keys: &BTreeSet<String>) -> Result<Vec<String>> {
        let type_of = "SELECT format_type(a.atttypid, -1) FROM pg_attribute a WHERE a.attrelid = $1 AND a.attname = $2";
        let mut conditions = Vec::new();
        for (at, name) in self.key.iter().enumerate() {
            // If the column is gone, the search fails at its name.
            let kind = Query::caller(Mode::Latest)
                .rows(type_of, &[arg::oid(self.table), arg::text(name)], |row| row.text(1))?
                .pop();
            let text = if self.key.len() == 1 { "k.key".to_owned() } else { format!("(k.key::json->>{at})") };
            conditions.push(format!("t.{} = {text}::{}", quote_identifier(name), kind.as_deref().unwrap_or("text")));
        }
        let statement = format!(
            "SELECT k.key FROM unnest($1) k (key) WHERE EXISTS (SELECT FROM ONLY {} t WHERE {})",
            table_label(self.table)?,
            conditions.join(" AND ")
        );
        let search = || {
            Query::caller(Mode::Latest)
                .rows(&statement, &[texts(keys.iter().map(|key| Some(key.as_str())))], |row| row.text(1))
        };
        spi::as_table_owner(self.table, || spi::without_forced_row_security(search))
    }
}

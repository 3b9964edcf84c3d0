//! The parts of PostgreSQL's catalog that the options of tracked tables read and change.

use crate::catalog::query::Query;
use crate::catalog::{quote_identifier, table_label};
use crate::error::Result;
use crate::pg::spi::{Mode, arg};
use pgrx::pg_sys::Oid;

pub fn has_series_trigger(table: Oid) -> Result<bool> {
    let statement = "SELECT FROM pg_trigger t WHERE t.tgrelid = $1 AND t.tgname = 'gundb_series'";
    Ok(Query::caller(Mode::Latest).count(statement, &[arg::oid(table)])? > 0)
}

/// Creates the trigger that keeps a table's counters in this site's range.
pub fn create_series_trigger(table: Oid) -> Result<()> {
    let label = table_label(table)?;
    Query::table_owner(table, Mode::Write).run_all_once([
        format!(
            "CREATE OR REPLACE TRIGGER gundb_series BEFORE INSERT OR UPDATE ON {label}
                               FOR EACH ROW EXECUTE FUNCTION gundb.track()"
        ),
        format!("ALTER TABLE {label} ENABLE ALWAYS TRIGGER gundb_series"),
    ])
}

pub fn drop_series_trigger(table: Oid) -> Result<()> {
    if !has_series_trigger(table)? {
        return Ok(());
    }
    Query::table_owner(table, Mode::Write).run_once(&format!("DROP TRIGGER gundb_series ON {}", table_label(table)?))
}

pub fn rename_history(history: Oid, name: &str) -> Result<()> {
    let statement = format!("ALTER TABLE {} RENAME TO {}", table_label(history)?, quote_identifier(name));
    // The table's owner may create nothing in the schema of histories.
    Query::owner(Mode::Write).run_once(&statement)
}

/// Returns the table and the column to which a foreign key leads from a column.
pub fn referred_column(table: Oid, column: &str) -> Result<Option<(Oid, String)>> {
    let statement = "
        SELECT k.confrelid, p.attname::text FROM pg_constraint k, unnest(k.conkey, k.confkey) u (own, other), pg_attribute c, pg_attribute p
         WHERE k.conrelid = $1 AND k.contype = 'f' AND k.conparentid = 0
           AND (c.attrelid, c.attnum, c.attname) = ($1, u.own, $2::name)
           AND (p.attrelid, p.attnum) = (k.confrelid, u.other) ORDER BY k.conname LIMIT 1";
    Ok(Query::caller(Mode::Latest)
        .rows(statement, &[arg::oid(table), arg::text(column)], |row| row.oid(1).zip(row.text(2)))?
        .pop())
}

/// Returns the table of this name in another's schema, with the only column of its key.
pub fn keyed_neighbour(table: Oid, name: &str) -> Result<Option<(Oid, String)>> {
    let statement = "
        SELECT p.oid, a.attname::text FROM pg_class c JOIN pg_class p ON p.relnamespace = c.relnamespace AND p.relname = $2::name
          JOIN pg_index i ON i.indrelid = p.oid AND (i.indisprimary OR i.indisreplident) AND i.indnkeyatts = 1
          JOIN pg_attribute a ON a.attrelid = p.oid AND a.attnum = i.indkey[0]
         WHERE c.oid = $1 ORDER BY i.indisprimary DESC LIMIT 1";
    Ok(Query::caller(Mode::Latest)
        .rows(statement, &[arg::oid(table), arg::text(name)], |row| row.oid(1).zip(row.text(2)))?
        .pop())
}

/// Returns the first tracked table of a schema.
pub fn first_tracked_in(schema: &str) -> Result<Option<Oid>> {
    let statement = "
        SELECT min(c.oid) FROM pg_trigger t JOIN pg_class c ON c.oid = t.tgrelid JOIN pg_namespace n ON n.oid = c.relnamespace
         WHERE t.tgfoid = to_regproc('gundb.track') AND NOT c.relispartition AND n.nspname = $1";
    Ok(Query::caller(Mode::Latest).filter_map(statement, &[arg::text(schema)], |row| row.oid(1))?.pop())
}

pub fn has_foreign_keys_in(schema: &str) -> Result<bool> {
    let statement = "SELECT FROM pg_constraint k JOIN pg_namespace n ON n.oid = k.connamespace
                      WHERE n.nspname = $1 AND k.contype = 'f' LIMIT 1";
    Ok(Query::caller(Mode::Latest).count(statement, &[arg::text(schema)])? > 0)
}

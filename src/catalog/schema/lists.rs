//! The tables in which frameworks list the migrations that have run.

use crate::catalog::query::Query;
use crate::catalog::schema::facts::IS_OF_APPLICATION;
use crate::catalog::tracked::schemas::IS_PLAIN_TABLE;
use crate::catalog::{is_tracked, quote_literal};
use crate::error::Result;
use crate::pg::guc::{GucGuard, ReplicaRole};
use crate::pg::spi::{Mode, arg};
use gundb_core::migration::lists::{ListChange, as_list};
use pgrx::pg_sys::Oid;
use std::collections::BTreeMap;

/// Condition on `pg_class c`. The lock that a framework holds while it migrates must not travel.
const IS_LIST: &str = "
    c.relname NOT LIKE '%lock' AND gundb.why_local(c.relname, ARRAY(
        SELECT a.attname::text FROM pg_attribute a WHERE a.attrelid = c.oid)) = gundb.why_local('django_migrations')";

pub fn is_migration_list(table: Oid) -> Result<bool> {
    let statement = format!("SELECT FROM pg_class c WHERE c.oid = $1 AND {IS_LIST}");
    Ok(Query::caller(Mode::Latest).count(&statement, &[arg::oid(table)])? > 0)
}

/// Returns the rows of the caller's lists as JSON, by the names of their tables.
pub fn migration_lists() -> Result<BTreeMap<String, String>> {
    let statement = format!(
        "SELECT c.oid, c.oid::regclass::text FROM pg_class c
          WHERE {IS_PLAIN_TABLE} AND {IS_OF_APPLICATION} AND pg_has_role(c.relowner, 'USAGE') AND {IS_LIST}"
    );
    let _zone = GucGuard::new(c"TimeZone", c"UTC");
    let mut lists = BTreeMap::new();
    for (table, label) in Query::caller(Mode::Latest).rows(&statement, &[], |row| row.oid(1).zip(row.text(2)))? {
        if !is_tracked(table)? {
            let rows = format!("SELECT coalesce(jsonb_agg(t.* ORDER BY to_jsonb(t.*)), '[]')::text FROM {label} t");
            let rows = Query::table_owner(table, Mode::Latest).rows(&rows, &[], |row| row.text(1))?.pop();
            lists.extend(rows.map(|rows| (label, rows)));
        }
    }
    Ok(lists)
}

/// Gives the lists that this site has these rows, with the caller's rights.
pub fn replace_migration_lists(lists: &BTreeMap<String, String>) -> Result<()> {
    lists.iter().try_for_each(|(name, rows)| write_list(name, "true", rows).map(drop))
}

/// Changes a list, if this site has it. Returns false if it then has another number of rows than the author's.
pub fn change_migration_list(name: &str, change: &ListChange) -> Result<bool> {
    let removed = quote_literal(&as_list(&change.removed));
    let count = write_list(
        name,
        &format!("to_jsonb(t.*) IN (SELECT jsonb_array_elements({removed}))"),
        &as_list(&change.added),
    )?;
    Ok(count.is_none_or(|count| count == change.count as i64))
}

/// Deletes the rows `t` that meet a condition, and inserts others. Returns the number of all rows afterwards.
fn write_list(name: &str, condition: &str, rows: &str) -> Result<Option<i64>> {
    let sequences = "SELECT format('SELECT setval(%L, max(%I)) FROM %s', s, a.attname, $1)
                       FROM pg_attribute a, pg_get_serial_sequence($1, a.attname) s
                      WHERE a.attrelid = $1::regclass AND a.attnum > 0 AND NOT a.attisdropped AND s IS NOT NULL";
    let Some(label) = Query::caller(Mode::Latest)
        .filter_map("SELECT to_regclass($1)::text", &[arg::text(name)], |row| row.text(1))?
        .pop()
    else {
        return Ok(None);
    };
    let rows = format!("jsonb_populate_recordset(NULL::{label}, {})", quote_literal(rows));
    let mut statements = vec![
        format!("DELETE FROM {label} t WHERE {condition}"),
        format!("INSERT INTO {label} OVERRIDING SYSTEM VALUE SELECT * FROM {rows}"),
    ];
    statements.extend(Query::caller(Mode::Latest).filter_map(sequences, &[arg::text(&label)], |row| row.text(1))?);
    let _zone = GucGuard::new(c"TimeZone", c"UTC");
    // As for other rows that arrive: a foreign key may lead to a table that has yet to get its rows.
    let _replica = ReplicaRole::assume();
    Query::caller(Mode::Write).run_all_once(statements)?;
    Ok(Query::caller(Mode::Write).rows_once(&format!("SELECT count(*) FROM {label}"), |row| row.int8(1))?.pop())
}

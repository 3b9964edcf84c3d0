//! The key of a view's table: its index, and the parts of statements that find rows by it.
//!
//! | key | index | replica identity |
//! |---|---|---|
//! | never NULL | primary key | default |
//! | can be NULL | `UNIQUE NULLS NOT DISTINCT` | full |
//! | has no columns | unique, on the constant `true` | full |

use crate::catalog;
use crate::catalog::query::Query;
use crate::catalog::streams::ddl::quote_identifier;
use crate::catalog::table_label;
use crate::error::Result;
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::view::{Key, KeyPart};
use gundb_core::{Datum, DatumType};
use pgrx::pg_sys::Oid;

/// Maximum columns for which a lookup has one index scan for NULL, and another for a value.
const BRANCHING_MAX: usize = 4;

fn is_primary(key: &Key) -> bool {
    !key.is_nullable() && !key.0.is_empty()
}

fn name(part: &KeyPart) -> String {
    quote_identifier(&part.name)
}

/// Returns the columns of the key's index.
pub(in crate::catalog) fn index_columns(key: &Key) -> String {
    if key.0.is_empty() { "(true)".to_owned() } else { Vec::from_iter(key.0.iter().map(name)).join(", ") }
}

/// Returns the constraint of a key with columns.
pub(in crate::catalog) fn key_constraint(key: &Key) -> Option<String> {
    let kind = if is_primary(key) { "PRIMARY KEY" } else { "UNIQUE NULLS NOT DISTINCT" };
    (!key.0.is_empty()).then(|| format!("{kind} ({})", index_columns(key)))
}

/// Returns the statements that a new table needs besides that constraint.
pub(in crate::catalog) fn key_statements(key: &Key, table: &str) -> impl Iterator<Item = String> {
    let index = key.0.is_empty().then(|| format!("CREATE UNIQUE INDEX ON {table} ({})", index_columns(key)));
    index.into_iter().chain((!is_primary(key)).then(|| format!("ALTER TABLE {table} REPLICA IDENTITY FULL")))
}

/// Returns the index by which a view's rows are found, as of now.
pub fn key_index(key: &Key, relation: Oid) -> Result<Option<Oid>> {
    let statement = "
        SELECT i.indexrelid FROM pg_index i
         WHERE i.indrelid = $1 AND i.indisunique AND i.indisvalid AND i.indpred IS NULL
           AND CASE WHEN $3 THEN i.indisprimary
                    WHEN $2 = '{}' THEN i.indnatts = 1 AND i.indexprs::text LIKE '({CONST :consttype 16 %'
                    ELSE i.indnullsnotdistinct AND i.indimmediate AND i.indexprs IS NULL END
           AND $2 = ARRAY(SELECT a.attname::text FROM unnest(i.indkey) WITH ORDINALITY AS k (attnum, place)
                            JOIN pg_attribute a ON a.attrelid = $1 AND a.attnum = k.attnum ORDER BY k.place)
         ORDER BY 1";
    let names = Vec::from_iter(key.0.iter().map(|part| part.name.clone()));
    let args = [arg::oid(relation), catalog::text_array_arg(Some(&names)), arg::bool(is_primary(key))];
    Query::caller(Mode::Read).as_of_now().value(statement, &args, Row::oid)
}

/// Prepares a table for a key with the same columns, of which others can be NULL. Deletes the rows that the new key
/// cannot have, and returns the actions for `ALTER TABLE`.
pub(in crate::catalog) fn change_key(old: &Key, new: &Key, relation: Oid) -> Result<Vec<String>> {
    let (label, index) = (table_label(relation)?, arg::oid_or_null(key_index(old, relation)?));
    for (part, _) in old.0.iter().zip(&new.0).filter(|(old, new)| old.is_nullable && !new.is_nullable) {
        Query::caller(Mode::Latest).run(&format!("DELETE FROM ONLY {label} WHERE {} IS NULL", name(part)), &[])?;
    }
    if old.is_nullable() == new.is_nullable() {
        return Ok(Vec::new());
    }
    let drop = "SELECT format('DROP CONSTRAINT %I', conname) FROM pg_constraint WHERE conindid = $1 AND contype <> 'f'";
    let mut actions = Query::caller(Mode::Latest).rows(drop, &[index], |row| row.text(1))?;
    if new.is_nullable() {
        actions.extend(new.0.iter().map(|part| format!("ALTER {} DROP NOT NULL", name(part))));
        actions.push("REPLICA IDENTITY FULL".to_owned());
    }
    actions.extend(key_constraint(new).map(|constraint| format!("ADD {constraint}")));
    Ok(actions)
}

/// Arranges keys as statements take them: the texts of each column together.
pub fn key_columns<'a>(key: &Key, keys: impl Iterator<Item = &'a [Datum]> + Clone) -> Vec<Vec<Option<String>>> {
    (0..key.0.len()).map(|at| keys.clone().map(|key| key[at].sql_text()).collect()).collect()
}

/// Returns the table `new`, with the columns `v1`, `v2` and so on from so many text arrays, and `place`. Without arrays
/// it has one row, as a view without a key has.
pub(in crate::catalog) fn unnested(arrays: usize) -> String {
    if arrays == 0 {
        return "(SELECT) AS new".to_owned();
    }
    let list = |item: fn(usize) -> String| Vec::from_iter((1..=arrays).map(item)).join(", ");
    format!(
        "unnest({}) WITH ORDINALITY AS new ({}, place)",
        list(|at| format!("${at}::text[]")),
        list(|at| format!("v{at}"))
    )
}

/// Returns the condition that row `t` of a table has the key with which [`new`](unnested) begins.
pub(in crate::catalog) fn has_new_key(key: &Key, label: &str) -> String {
    has_key(key, label, |at, part| format!("new.v{}::{}", at + 1, part.datum_type.name()))
}

/// Returns the condition that row `t` of a table has a key. No index serves `IS NOT DISTINCT FROM`, so a key that can
/// be NULL is looked up in a subquery for each case.
pub(in crate::catalog) fn has_key(key: &Key, label: &str, value: impl Fn(usize, &KeyPart) -> String) -> String {
    fn lookup(select: &str, parts: &[(&KeyPart, String)], branchings: usize) -> String {
        let Some(((part, value), rest)) = parts.split_first() else { return format!("({select})") };
        let with =
            |test: String, branchings| lookup(&format!("{select} AND k.{} {test}", name(part)), rest, branchings);
        match branchings.checked_sub(1) {
            _ if !part.is_nullable => with(format!("= {value}"), branchings),
            None => with(format!("IS NOT DISTINCT FROM {value}"), 0),
            Some(fewer) => {
                let (null, equal) = (with("IS NULL".to_owned(), fewer), with(format!("= {value}"), fewer));
                format!("CASE WHEN {value} IS NULL THEN {null} ELSE {equal} END")
            }
        }
    }
    let parts = Vec::from_iter(key.0.iter().enumerate().map(|(at, part)| (part, value(at, part))));
    match key.is_nullable() {
        true => format!(
            "t.ctid = {}",
            lookup(&format!("SELECT k.ctid FROM ONLY {label} k WHERE true"), &parts, BRANCHING_MAX)
        ),
        false => all_of(parts.iter().map(|(part, value)| format!("t.{} = {value}", name(part)))),
    }
}

/// Returns the condition that the rows `given` and `put` have one key. Arrays are equal also if they hold NULL.
pub(in crate::catalog) fn put_has_given_key(key: &Key) -> String {
    all_of(key.0.iter().map(name).map(|name| format!("ARRAY[given.{name}] = ARRAY[put.{name}]")))
}

fn all_of(conditions: impl Iterator<Item = String>) -> String {
    conditions.reduce(|all, one| format!("{all} AND {one}")).unwrap_or_else(|| "true".to_owned())
}

/// Returns a part of the key of row `t` as a text that gundb can read, whatever the session's time zone.
pub(in crate::catalog) fn key_as_text(part: &KeyPart) -> String {
    let column = format!("t.{}", name(part));
    match part.datum_type {
        DatumType::Timestamptz => {
            format!(
                "(to_json({column} AT TIME ZONE 'UTC') #>> '{{}}') || CASE WHEN isfinite({column}) THEN 'Z' ELSE '' END"
            )
        }
        _ => format!("{column}::text"),
    }
}

/// Returns whether a table is in a publication with `REPLICA IDENTITY FULL`.
pub fn is_published_whole(relation: Oid) -> Result<bool> {
    let statement = "SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
                       JOIN pg_publication_tables p ON (p.schemaname, p.tablename) = (n.nspname, c.relname)
                      WHERE c.oid = $1 AND c.relreplident = 'f'";
    Query::caller(Mode::Latest).exists(statement, &[arg::oid(relation)])
}

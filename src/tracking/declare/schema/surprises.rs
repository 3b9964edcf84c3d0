//! Warnings of columns that work at one site, and will surprise at several.

use crate::catalog::{self, ColumnFacts};
use crate::error::{Error, Result};
use crate::pg::boundary;
use crate::tracking::declare::schema::request::chosen_columns;
use crate::tracking::table::Tracked;
use crate::tracking::table::column::is_crdt;
use gundb_core::phrases::NO_SEQUENCE;
use gundb_core::tracked::names::{is_counter, tree_columns};
use gundb_core::tracked::options::{TableOptions, listed};
use pgrx::PgLogLevel;
use pgrx::pg_sys::Oid;
use std::collections::BTreeSet;

pub struct Surprise {
    pub warning: String,
    /// Statements that prevent it.
    pub fix: Option<String>,
}

/// Warns the caller of `track_table` of keys, large objects and CRDT columns, if the table may be shared.
pub fn warn(tracked: &Tracked) -> Result<()> {
    if !tracked.declarations.is_shared()? {
        return Ok(());
    }
    let (table, [_, exclude]) = (tracked.table, chosen_columns(tracked));
    let label = catalog::quoted_table(table)?;
    let report = |message: String, hint: String| {
        boundary::report(PgLogLevel::WARNING, Error::new(b"01000", format!("in table {label}, {message}")).hint(hint))
    };
    for column in shared_columns(table, &exclude)? {
        if column.is_bare_key {
            let sequence = catalog::likely_sequence(table, &column.name)?;
            let fix = key_fix(table, true, &column.name, sequence.as_deref().unwrap_or("..."))?;
            report(key_warning(&column), format!("If the application takes keys from a sequence, run {fix}"))?;
        } else if column.is_large_object {
            let hint = "Keep the content in a column of type bytea, or exclude this column.";
            report(large_object_warning(&column), hint.to_owned())?;
        } else if column.null_type.as_deref().is_some_and(is_crdt) {
            report(null_warning(&column), format!("Run {}", null_fix(table, &column)?))?;
        }
    }
    Ok(())
}

/// Returns the surprises of a table, including those that only the names of its columns suggest.
pub fn all(
    table: Oid,
    is_tracked: bool,
    sum: &BTreeSet<String>,
    exclude: &BTreeSet<String>,
    options: &TableOptions,
) -> Result<Vec<Surprise>> {
    let (columns, mut surprises) = (shared_columns(table, exclude)?, Vec::new());
    for column in &columns {
        let name = &column.name;
        if column.is_bare_key && options.sequence.is_none() {
            let sequence = catalog::likely_sequence(table, name)?;
            let fix = sequence.map(|sequence| key_fix(table, is_tracked, name, &sequence)).transpose()?;
            surprises.push(Surprise { warning: key_warning(column), fix });
        } else if column.is_large_object {
            surprises.push(Surprise { warning: large_object_warning(column), fix: None });
        } else if column.null_type.as_deref().is_some_and(is_crdt) {
            surprises.push(Surprise { warning: null_warning(column), fix: Some(null_fix(table, column)?) });
        } else if column.is_number && is_counter(name) && !sum.contains(name) && !listed(&options.series).contains(name)
        {
            let warning = format!("\"{name}\" is no sum, so if two sites add to it, only the later one counts");
            surprises.push(Surprise { warning, fix: None });
        }
    }
    if let Some([one, other]) = tree_columns(columns.iter().map(|column| column.name.as_str()))
        && !options.has_home()
    {
        let warning = format!("\"{one}\" and \"{other}\" keep a tree, which breaks unless only one site changes it");
        surprises.push(Surprise { warning, fix: None });
    }
    Ok(surprises)
}

fn shared_columns(table: Oid, exclude: &BTreeSet<String>) -> Result<Vec<ColumnFacts>> {
    Ok(catalog::column_facts(table)?.into_iter().filter(|column| !exclude.contains(&column.name)).collect())
}

fn key_warning(column: &ColumnFacts) -> String {
    format!("{NO_SEQUENCE} the key \"{}\", so two sites may give one key to different rows", column.name)
}

fn large_object_warning(column: &ColumnFacts) -> String {
    format!("\"{}\" refers to large objects, which other sites do not get", column.name)
}

fn null_warning(column: &ColumnFacts) -> String {
    format!("\"{}\" is NULL in new rows, and whatever is added to NULL is lost", column.name)
}

fn null_fix(table: Oid, column: &ColumnFacts) -> Result<String> {
    let (table, column) = (catalog::quoted_table(table)?, catalog::quote_identifier(&column.name));
    Ok(format!(
        "ALTER TABLE {table} ALTER {column} SET DEFAULT '{{}}'; UPDATE {table} SET {column} = '{{}}' WHERE {column} IS NULL;"
    ))
}

/// Returns the statements that let sites divide the keys of a sequence.
fn key_fix(table: Oid, is_tracked: bool, column: &str, sequence: &str) -> Result<String> {
    let default = catalog::sequence_default_statement(table, column, sequence)?;
    let literal = catalog::quote_literal(&catalog::quoted_table(table)?);
    Ok(if is_tracked { format!("{default} SELECT gundb.track_table({literal});") } else { default })
}

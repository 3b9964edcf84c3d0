//! This site's own notes on tracked tables: the definitions that their columns follow (`gundb.table_column`), and
//! errors of the worker (`gundb.table_failure`).

use crate::catalog::Feature;
use crate::catalog::argument::{int8s, texts};
use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::spi::{Mode, Row, arg};
use pgrx::pg_sys::Oid;

const NOTES: Query = Query::owner(Mode::Latest).needs(Feature::ColumnNotes);

/// The definitions on which the values of a column depend, beside its events.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Basis {
    /// The first value, as JSON.
    pub first: Option<String>,
    /// Number of the choices that have excluded the column.
    pub exclusions: usize,
}

/// Returns the properties of a stream's table, each with the basis on which its rows were written.
pub fn column_bases(stream: &str) -> Result<Vec<(String, Basis)>> {
    let statement = "SELECT property, first, exclusions FROM gundb.table_column WHERE stream = $1";
    let basis = |row: Row| Some((row.text(1)?, Basis { first: row.text(2), exclusions: row.int4(3)? as usize }));
    NOTES.rows(statement, &[arg::text(stream)], basis)
}

/// Records the bases of some properties.
pub fn set_column_bases(stream: &str, bases: &[(&str, Basis)]) -> Result<()> {
    let statement = "
        WITH old AS (DELETE FROM gundb.table_column WHERE stream = $1 AND property = ANY ($2))
        INSERT INTO gundb.table_column SELECT $1, * FROM unnest($2, $3, $4)";
    let args = [
        arg::text(stream),
        texts(bases.iter().map(|(property, _)| Some(*property))),
        texts(bases.iter().map(|(_, basis)| basis.first.as_deref())),
        int8s(bases.iter().map(|(_, basis)| basis.exclusions as u64)),
    ];
    NOTES.run(statement, &args)
}

/// Records that a stream's table is dropped, by a row without a property.
pub fn mark_table_dropped(stream: &str) -> Result<()> {
    set_column_bases(stream, &[("", Basis::default())])
}

/// Returns true if a stream's table was dropped, and no other has joined since.
pub fn is_table_dropped(stream: &str) -> Result<bool> {
    Ok(column_bases(stream)?.iter().any(|(property, _)| property.is_empty()))
}

pub fn clear_column_bases(stream: &str) -> Result<()> {
    NOTES.run("DELETE FROM gundb.table_column WHERE stream = $1", &[arg::text(stream)])
}

/// Returns the error with which the worker's last attempt at a table has failed.
pub fn table_failure(table: Oid) -> Result<Option<String>> {
    let statement = "SELECT message FROM gundb.table_failure WHERE relation = $1";
    Ok(NOTES.unlogged().rows(statement, &[arg::oid(table)], |row| row.text(1))?.pop())
}

/// Records the outcome of the worker's attempt at a table. Writes nothing if it is the same as before.
pub fn set_table_failure(table: Oid, message: Option<&str>) -> Result<()> {
    let statement = "
        WITH old AS (DELETE FROM gundb.table_failure WHERE relation = $1 AND message IS DISTINCT FROM $2)
        INSERT INTO gundb.table_failure SELECT $1, $2
         WHERE $2 IS NOT NULL AND NOT EXISTS (SELECT FROM gundb.table_failure WHERE relation = $1 AND message = $2)";
    NOTES.run(statement, &[arg::oid(table), arg::text_or_null(message)])
}

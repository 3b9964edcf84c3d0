//! Estimates of the number and the size of a table's rows, from some of its pages.
//!
//! Unsafe: compression of values.

use crate::catalog::query::Query;
use crate::catalog::streams::ddl::has_lz4;
use crate::catalog::{self, quote_identifier};
use crate::error::Result;
use crate::pg::boundary::try_pg;
use crate::pg::datum::bytes_of;
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::tracked::size::{COMPRESSED_FROM, RowSize};
use pgrx::pg_sys::{Datum, Oid};

/// Pages that are read. Their number varies by chance, and with it the estimate, by about 1 %.
const PAGES: u64 = 10_000;
/// Rows with and without large values that are read whole.
const LARGE_ROWS: u64 = 20;
const SMALL_ROWS: u64 = 200;

/// A column that events have.
pub struct SampledColumn<'a> {
    pub name: &'a str,
    /// True if they have its value as a string.
    pub is_printed: bool,
    pub is_in_key: bool,
}

/// Returns the FROM clause of a sample, and the share of the table that it has.
fn sample_of(table: Oid) -> Result<(String, f64)> {
    let share = (PAGES as f64 / catalog::pages_of(table)?.total as f64).min(1.0);
    let label = catalog::table_label(table)?;
    Ok((format!("FROM {label} TABLESAMPLE SYSTEM ({}) REPEATABLE (0)", share * 100.0), share))
}

/// Returns the bytes of a table with its partitions and its large values.
pub fn bytes_without_indexes(table: Oid) -> Result<u64> {
    let statement = "SELECT sum(pg_table_size(relid))::bigint
                       FROM (SELECT $1 UNION SELECT relid FROM pg_partition_tree($1)) t (relid)";
    Ok(Query::caller(Mode::Latest).value(statement, &[arg::oid(table)], Row::int8)?.unwrap_or(0).unsigned_abs())
}

/// Returns the bytes of a table's rows and indexes, without its large values.
pub fn bytes_of_rows(table: Oid) -> Result<u64> {
    let statement = "SELECT sum(pg_relation_size(relid) + pg_indexes_size(relid))::bigint
                       FROM (SELECT $1 UNION SELECT relid FROM pg_partition_tree($1)) t (relid)";
    Ok(Query::caller(Mode::Latest).value(statement, &[arg::oid(table)], Row::int8)?.unwrap_or(0).unsigned_abs())
}

pub fn count_roughly(table: Oid) -> Result<u64> {
    let (sample, share) = sample_of(table)?;
    Ok((count(table, &format!("SELECT count(*) {sample}"))? as f64 / share) as u64)
}

/// Returns the number of a column's values in a sample.
pub fn count_values(table: Oid, column: &str) -> Result<u64> {
    count(table, &format!("SELECT count(DISTINCT {}::text) {}", quote_identifier(column), sample_of(table)?.0))
}

fn count(table: Oid, statement: &str) -> Result<u64> {
    Ok(Query::table_owner(table, Mode::Read).value(statement, &[], Row::int8)?.unwrap_or(0).unsigned_abs())
}

/// Returns the sizes that the events of a table's rows would have. Rows with large values are sampled apart, since a
/// few of them may have most of the bytes.
pub fn sample_sizes(table: Oid, columns: &[SampledColumn]) -> Result<Vec<RowSize>> {
    let list = |of: &dyn Fn(&SampledColumn, String) -> Option<String>, between| {
        Vec::from_iter(columns.iter().filter_map(|column| of(column, quote_identifier(column.name)))).join(between)
    };
    let names = list(&|_, name| Some(name), ", ");
    let key = list(&|column, name| column.is_in_key.then_some(name), ", ");
    let data = list(&|column, name| Some(if column.is_printed { format!("{name}::text") } else { name }), ", ");
    // PostgreSQL knows the size of a large value without fetching it.
    let stored = list(&|_, name| Some(format!("coalesce(pg_column_size({name}), 0)::bigint")), " + ");
    let ((sample, share), mut sizes) = (sample_of(table)?, Vec::new());
    for (comparison, limit) in [("<", SMALL_ROWS), (">=", LARGE_ROWS)] {
        let rows = format!("{sample} WHERE {stored} {comparison} {COMPRESSED_FROM}");
        let statement = format!(
            "SELECT (SELECT to_jsonb(gundb_row.*) FROM (SELECT {data}) gundb_row),
                    octet_length(concat_ws(',', {key}))::bigint, {stored}
               FROM (SELECT {names} {rows} ORDER BY hashtid(ctid) LIMIT {limit}) gundb_sample"
        );
        let read = |row: Row| Some((stored_bytes(row.datum(1)?)?, row.int8(2)?.unsigned_abs(), row.int8(3)? as f64));
        let read = Query::table_owner(table, Mode::Read).rows(&statement, &[], read)?;
        let totals = |row: Row| Some((row.int8(1)? as f64 / share, row.int8(2)? as f64 / share));
        let statement = format!("SELECT count(*), coalesce(sum({stored}), 0)::bigint {rows}");
        let (count, bytes) = Query::table_owner(table, Mode::Read).first(&statement, &[], totals)?.unwrap_or_default();
        let weight = count / read.len() as f64;
        // The rows that were read may be larger or smaller than the average.
        let scale = if limit == LARGE_ROWS { bytes / weight / read.iter().map(|row| row.2).sum::<f64>() } else { 1.0 };
        sizes.extend(read.into_iter().map(|(data, key, _)| RowSize {
            data: (data as f64 * scale) as u64,
            key,
            weight,
        }));
    }
    Ok(sizes)
}

/// Returns the bytes that a jsonb takes in a table.
fn stored_bytes(document: Datum) -> Option<u64> {
    // Unguarded binding, so that `try_pg` receives the complete error.
    unsafe extern "C-unwind" {
        fn toast_compress_datum(value: Datum, method: core::ffi::c_char) -> Datum;
    }
    // SAFETY: a jsonb that was just made. The result is null if compressing does not pay.
    unsafe {
        let plain = bytes_of(document).len() as u64;
        if plain < COMPRESSED_FROM {
            return Some(plain);
        }
        let method = if has_lz4() { b'l' } else { b'p' };
        let compressed = try_pg(|| toast_compress_datum(document, method as _)).ok()?;
        Some(if compressed.is_null() {
            plain
        } else {
            pgrx::VARSIZE_ANY!(compressed.cast_mut_ptr::<pgrx::pg_sys::varlena>()).get_as()
        })
    }
}

//! Foreign keys of tracked tables, and those that refer to them.

use crate::catalog::argument::int8s;
use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::spi::{Mode, arg};
use pgrx::pg_sys::Oid;

/// Returns the quoted names of the tables whose foreign keys refer to any of the columns at these positions.
pub fn tables_referring_to(table: Oid, places: &[usize]) -> Result<Vec<String>> {
    if places.is_empty() {
        return Ok(Vec::new());
    }
    let statement = "SELECT DISTINCT k.conrelid::regclass::text FROM pg_constraint k
                      WHERE k.contype = 'f' AND k.conparentid = 0 AND k.confrelid = $1
                        AND k.confkey::bigint[] && $2 ORDER BY 1";
    let args = [arg::oid(table), int8s(places.iter().map(|place| *place as u64 + 1))];
    Query::caller(Mode::Read).rows(statement, &args, |row| row.text(1))
}

/// Returns true if a valid foreign key of the columns at these positions refers to a table.
pub fn has_foreign_key(table: Oid, places: &[usize], parent: Oid) -> Result<bool> {
    let statement = "SELECT FROM pg_constraint k
                      WHERE k.conrelid = $1 AND k.conkey::bigint[] = $2 AND k.confrelid = $3 AND k.convalidated";
    let args = [arg::oid(table), int8s(places.iter().map(|place| *place as u64 + 1)), arg::oid(parent)];
    Query::caller(Mode::Read).exists(statement, &args)
}

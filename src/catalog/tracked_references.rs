//! Foreign keys of tracked tables, and those that refer to them.

use crate::catalog::argument::int8s;
use crate::error::Result;
use crate::pg::spi::{self, Mode, Row, arg};
use pgrx::pg_sys::Oid;

/// Returns the number of rows whose parent is missing, or None if that would read more than 16 MB.
pub fn count_orphans(table: Oid) -> Result<Option<u64>> {
    spi::connect(|spi| {
        // Before 0.4.0, gundb.orphans lists no other rows.
        let is_older = spi.run("SELECT WHERE to_regproc('gundb.orphans_by') IS NULL", &[], Mode::Read, 1)?.len() == 1;
        let orphans =
            if is_older { "gundb.orphans($1)" } else { "gundb.table_foreign_keys($1) o, gundb.orphans_by(o, false)" };
        let statement = format!(
            "SELECT CASE WHEN count(*) = 0 THEN 0
                         WHEN sum(coalesce((SELECT sum(pg_relation_size(p.relid)) FROM pg_partition_tree(k.conrelid) p),
                                           pg_relation_size(k.conrelid))) <= 16 << 20
                         THEN (SELECT count(*) FROM {orphans}) END
               FROM gundb.table_foreign_keys($1) f JOIN pg_constraint k ON k.oid = f"
        );
        let count = |row: Row| Some(row.int8(1)? as u64);
        Ok(spi.run(&statement, &[arg::oid(table)], Mode::Read, 1)?.first().and_then(count))
    })
}

/// Returns the quoted names of the tables whose foreign keys refer to any of the columns at these positions.
pub fn tables_referring_to(table: Oid, places: &[usize]) -> Result<Vec<String>> {
    if places.is_empty() {
        return Ok(Vec::new());
    }
    let statement = "SELECT DISTINCT k.conrelid::regclass::text FROM pg_constraint k
                      WHERE k.contype = 'f' AND k.conparentid = 0 AND k.convalidated AND k.confrelid = $1
                        AND k.confkey::bigint[] && $2 ORDER BY 1";
    let args = [arg::oid(table), int8s(places.iter().map(|place| *place as u64 + 1))];
    spi::connect(|spi| Ok(spi.run(statement, &args, Mode::Read, 0)?.iter().filter_map(|row| row.text(1)).collect()))
}

/// Returns true if a valid foreign key of the columns at these positions refers to a table.
pub fn has_foreign_key(table: Oid, places: &[usize], parent: Oid) -> Result<bool> {
    let statement = "SELECT FROM pg_constraint k
                      WHERE k.conrelid = $1 AND k.conkey::bigint[] = $2 AND k.confrelid = $3 AND k.convalidated";
    let args = [arg::oid(table), int8s(places.iter().map(|place| *place as u64 + 1)), arg::oid(parent)];
    spi::connect(|spi| Ok(spi.run(statement, &args, Mode::Read, 1)?.first().is_some()))
}

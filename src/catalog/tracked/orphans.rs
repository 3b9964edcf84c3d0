//! Queries for the orphans of one foreign key, and the counts that the worker keeps (`gundb.orphan_count`).

use crate::catalog;
use crate::catalog::Feature;
use crate::catalog::argument::texts;
use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::spi::{Arg, Mode, Row, arg};
use pgrx::pg_sys::Oid;

/// Maximum pages of a table that health reads by itself: 16 MB.
pub const SMALL_PAGES_MAX: u64 = 2_048;

/// The way in which the rows of one table refer to those of another.
#[derive(Clone, PartialEq, Eq)]
pub struct Link {
    pub child: Oid,
    pub parent: Oid,
    /// None for a child of scopes that has no foreign key.
    pub foreign_key: Option<Oid>,
    /// Names of the referring columns, and of those that they refer to.
    pub by: Vec<String>,
    pub to: Vec<String>,
}

/// Returns the foreign keys for which `gundb.orphans` lists rows of a table, or of untracked tables.
pub fn links_of(table: Oid) -> Result<Vec<Link>> {
    let statement = "
        SELECT k.conrelid, k.confrelid, k.oid, array_agg(c.attname::text ORDER BY u.place), array_agg(p.attname::text ORDER BY u.place)
          FROM gundb.table_foreign_keys($1) f JOIN pg_constraint k ON k.oid = f
         CROSS JOIN unnest(k.conkey, k.confkey) WITH ORDINALITY u (child, parent, place)
          JOIN pg_attribute c ON c.attrelid = k.conrelid AND c.attnum = u.child
          JOIN pg_attribute p ON p.attrelid = k.confrelid AND p.attnum = u.parent
         GROUP BY 1, 2, 3 ORDER BY 3";
    Query::caller(Mode::Latest).needs(Feature::TableOptions).rows(statement, &[arg::oid(table)], |row| {
        Some(Link {
            child: row.oid(1)?,
            parent: row.oid(2)?,
            foreign_key: row.oid(3),
            by: row.text_array(4)?,
            to: row.text_array(5)?,
        })
    })
}

/// The size of a table with its partitions, in pages.
pub struct Pages {
    pub total: u64,
    /// Pages of the largest partition.
    pub longest: u64,
}

pub fn pages_of(table: Oid) -> Result<Pages> {
    let statement = "SELECT sum(n)::bigint, max(n)
                       FROM (SELECT $1 UNION SELECT relid FROM pg_partition_tree($1)) t (relid),
                            LATERAL (SELECT pg_relation_size(relid) / current_setting('block_size')::bigint) s (n)";
    let pages = |row: Row| Some(Pages { total: row.int8(1)?.unsigned_abs(), longest: row.int8(2)?.unsigned_abs() });
    Ok(Query::caller(Mode::Latest)
        .filter_map(statement, &[arg::oid(table)], pages)?
        .pop()
        .unwrap_or(Pages { total: 0, longest: 0 }))
}

/// Returns the roots of the tables that refer to others, and of those others, by the referring tables.
pub fn referring_tables() -> Result<Vec<(Oid, Oid)>> {
    let statement = "
        SELECT coalesce(pg_partition_root(child)::oid, child), parent
          FROM (SELECT conrelid, confrelid FROM pg_constraint WHERE contype = 'f' AND conparentid = 0
                 UNION SELECT tgrelid, tgrelid FROM pg_trigger WHERE tgname = $1 AND tgparentid = 0) r (child, parent)
         GROUP BY 1, 2 ORDER BY 1";
    Query::caller(Mode::Latest).rows(statement, &[arg::text(catalog::SCOPE_TRIGGER)], |row| row.oid(1).zip(row.oid(2)))
}

/// Returns true if an index of the child begins with one of the referring columns, and no period is among them.
pub fn is_indexed(link: &Link) -> Result<bool> {
    let statement = "
        SELECT FROM pg_index i JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = i.indkey[0]
         WHERE i.indrelid = $1 AND i.indisvalid AND i.indpred IS NULL AND a.attname::text = ANY ($2)
           AND NOT EXISTS (SELECT FROM pg_constraint k WHERE k.oid = $3 AND to_jsonb(k)->'conperiod' = 'true')";
    let args = [
        arg::oid(link.child),
        texts(link.by.iter().map(|name| Some(name.as_str()))),
        arg::oid_or_null(link.foreign_key),
    ];
    Ok(Query::caller(Mode::Latest).count(statement, &args)? > 0)
}

/// Returns the query for the orphans of a foreign key among the rows `c` that meet a condition.
pub fn orphan_query(foreign_key: Oid, condition: &str) -> Result<Option<String>> {
    if !Feature::Losses.is_installed() {
        return Ok(Some(format!("SELECT * FROM gundb.orphans_by({}, false)", foreign_key.to_u32())));
    }
    let args = [arg::oid(foreign_key), arg::text(condition)];
    Ok(Query::caller(Mode::Latest)
        .filter_map("SELECT gundb.orphan_query($1, false, $2)", &args, |row| row.text(1))?
        .pop())
}

/// Counts the rows of a query for orphans, and returns the keys of some.
pub fn count_orphans(query: &str, keys_max: usize) -> Result<(u64, Vec<String>)> {
    let statement = format!("SELECT count(*), (array_agg(key))[1:{keys_max}] FROM ({query}) o");
    let counted = |row: Row| Some((row.int8(1)?.unsigned_abs(), row.text_array(2).unwrap_or_default()));
    Ok(Query::caller(Mode::Read).rows_once(&statement, counted)?.pop().unwrap_or_default())
}

/// The worker's result for a link.
pub struct OrphanCount {
    pub orphans: u64,
    /// Time since the last whole walk; None before the first has ended.
    pub age_ms: Option<u64>,
}

pub fn orphan_count(link: &Link) -> Result<Option<OrphanCount>> {
    let statement =
        "SELECT orphans, (date_part('epoch', clock_timestamp() - walked) * 1000)::bigint FROM gundb.orphan_count
                      WHERE child = $1 AND foreign_key = $2";
    let count = |row: Row| {
        Some(OrphanCount { orphans: row.int8(1)?.unsigned_abs(), age_ms: row.int8(2).map(i64::unsigned_abs) })
    };
    Ok(Query::owner(Mode::Latest).needs(Feature::Losses).rows(statement, &ids(link), count)?.pop())
}

/// Records the orphans of a link, and whether a walk has just ended.
pub fn set_orphan_count(link: &Link, orphans: u64, is_walked: bool) -> Result<()> {
    let statement = "INSERT INTO gundb.orphan_count AS o VALUES ($1, $2, $3, CASE WHEN $4 THEN now() END)
                     ON CONFLICT (child, foreign_key) DO UPDATE SET orphans = $3, walked = coalesce(excluded.walked, o.walked)";
    let [child, foreign_key] = ids(link);
    Query::owner(Mode::Latest)
        .run(statement, &[child, foreign_key, arg::int8(orphans.cast_signed()), arg::bool(is_walked)])
}

/// Deletes the counts of all tables but these.
pub fn keep_orphan_counts(children: impl Iterator<Item = Oid>) -> Result<()> {
    let children = arg::array(pgrx::pg_sys::OIDOID, children.map(|table| Some(table.into())));
    Query::owner(Mode::Latest).run("DELETE FROM gundb.orphan_count WHERE child <> ALL ($1)", &[children])
}

fn ids(link: &Link) -> [Arg; 2] {
    [arg::oid(link.child), arg::oid(link.foreign_key.unwrap_or(Oid::INVALID))]
}

//! Facts that decide whether a table can be tracked.

use crate::error::{Error, Result, state};
use crate::pg::spi::{self, Mode, Row, arg};
use pgrx::pg_sys::Oid;

/// Facts that decide whether a table can be tracked.
pub struct Trackable {
    pub name: String,
    /// `relkind` of `pg_class`.
    pub kind: String,
    /// `relpersistence` of `pg_class`.
    pub persistence: String,
    pub access_method: String,
    pub forces_row_security: bool,
    /// True if the table has a parent or children.
    pub inherits: bool,
    pub is_of_system: bool,
    /// The columns that could be a primary key, or `...`.
    pub possible_key: String,
    pub has_key: bool,
    /// A column of the primary key in which equal values can have different texts, and its type.
    pub ambiguous_key: Option<(String, String)>,
}

/// Returns the facts that decide whether a table can be tracked.
pub fn trackable(table: Oid) -> Result<Trackable> {
    // A btree operator class says by its support function 4 whether equal values have equal bytes. That of interval
    // said so wrongly until PostgreSQL 16. numeric has one text for each value if its scale is fixed.
    const FACTS: &str = "
        SELECT c.relname::text, c.relkind::text, c.relpersistence::text, a.amname::text,
               c.relrowsecurity AND c.relforcerowsecurity,
               EXISTS (SELECT FROM pg_catalog.pg_inherits i WHERE c.oid IN (i.inhrelid, i.inhparent)),
               n.nspname IN ('gundb', 'pg_catalog', 'pg_toast', 'information_schema'),
               (SELECT pg_catalog.string_agg(pg_catalog.quote_ident(k.attname), ', ' ORDER BY k.attnum)
                  FROM pg_catalog.pg_attribute k
                 WHERE k.attrelid = c.oid AND k.attnum > 0 AND NOT k.attisdropped HAVING count(*) <= 3),
               p.indexrelid IS NOT NULL, u.attname, u.type
          FROM pg_catalog.pg_class c
          JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
          LEFT JOIN pg_catalog.pg_am a ON a.oid = c.relam
          LEFT JOIN pg_catalog.pg_index p ON p.indrelid = c.oid AND p.indisprimary
          LEFT JOIN LATERAL (
                   SELECT k.attname::text, pg_catalog.format_type(k.atttypid, k.atttypmod) AS type
                     FROM pg_catalog.generate_series(0, p.indnkeyatts - 1) AS s (i)
                     JOIN pg_catalog.pg_attribute k ON k.attrelid = c.oid AND k.attnum = p.indkey[s.i]
                     JOIN pg_catalog.pg_type t ON t.oid = k.atttypid
                     JOIN pg_catalog.pg_opclass o ON o.oid = p.indclass[s.i]
                     LEFT JOIN pg_catalog.pg_collation l ON l.oid = k.attcollation
                    CROSS JOIN LATERAL (SELECT greatest(k.atttypmod, t.typtypmod) <> -1 AS is_limited) m
                    WHERE NOT CASE o.opcintype
                                  WHEN 'numeric'::pg_catalog.regtype THEN m.is_limited
                                  WHEN 'interval'::pg_catalog.regtype THEN false
                                  ELSE (o.opcintype <> 'bpchar'::pg_catalog.regtype OR m.is_limited)
                                       AND coalesce(l.collisdeterministic, true)
                                       AND EXISTS (SELECT FROM pg_catalog.pg_amproc f
                                                    WHERE f.amprocfamily = o.opcfamily AND f.amprocnum = 4
                                                      AND f.amproclefttype = o.opcintype)
                              END
                    ORDER BY s.i LIMIT 1) u ON true
         WHERE c.oid = $1";
    spi::connect(|spi| {
        let rows = spi.run(FACTS, &[arg::oid(table)], Mode::Latest, 1)?;
        let trackable = |row: Row| {
            Some(Trackable {
                name: row.text(1)?,
                kind: row.text(2)?,
                persistence: row.text(3)?,
                access_method: row.text(4).unwrap_or_default(),
                forces_row_security: row.bool(5)?,
                inherits: row.bool(6)?,
                is_of_system: row.bool(7)?,
                possible_key: row.text(8).unwrap_or_else(|| "...".to_owned()),
                has_key: row.bool(9)?,
                ambiguous_key: row.text(10).zip(row.text(11)),
            })
        };
        let missing =
            || Error::new(state::UNDEFINED_TABLE, format!("relation with OID {} does not exist", table.to_u32()));
        Ok(rows.first().and_then(trackable).ok_or_else(missing)?)
    })
}

/// Returns a table without a primary key that has a trigger with this function. The extension need not exist.
pub fn tracked_without_key(track_function: Oid) -> Result<Option<Oid>> {
    let statement = "SELECT t.tgrelid FROM pg_catalog.pg_trigger t WHERE t.tgfoid = $1 AND NOT EXISTS (
                         SELECT FROM pg_catalog.pg_index i WHERE i.indrelid = t.tgrelid AND i.indisprimary)";
    spi::connect(|spi| {
        Ok(spi.run(statement, &[arg::oid(track_function)], Mode::Latest, 1)?.first().and_then(|row| row.oid(1)))
    })
}

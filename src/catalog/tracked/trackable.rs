//! Facts that decide whether a table can be tracked.

use crate::catalog::query::Query;
use crate::error::{Error, Result, state};
use crate::pg::spi::{Mode, Row, arg};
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
    pub is_partition: bool,
    pub is_of_system: bool,
    /// The columns that could be a primary key: one with a sequence, or all of a table of links. Else `...`.
    pub possible_key: String,
    /// Quoted name of the narrowest index that could be the replica identity.
    pub possible_identity: Option<String>,
    pub has_key: bool,
    /// Quoted name and columns of the primary key, if it is deferrable.
    pub deferrable_key: Option<(String, String)>,
    /// True if the key has WITHOUT OVERLAPS.
    pub key_has_period: bool,
    /// A generated column of the key.
    pub generated_key: Option<String>,
    /// Quoted name of a NOT NULL constraint of the key that is NOT VALID, so that old rows may lack a key.
    pub unvalidated_key: Option<String>,
    pub ambiguous_key: Option<AmbiguousColumn>,
}

/// A column of a key in which equal values can have different texts.
pub struct AmbiguousColumn {
    pub name: String,
    pub type_name: String,
    /// Its collation, if that is not deterministic.
    pub loose_collation: Option<String>,
}

/// Returns a subquery for the index of a table's key, given an expression for the table. It agrees with
/// [`crate::pg::relation::find_key`].
pub fn key_index_of(table: &str) -> String {
    format!(
        "(SELECT x.indexrelid FROM pg_catalog.pg_index x
           WHERE x.indrelid = {table} AND x.indisvalid AND x.indimmediate AND (x.indisprimary OR x.indisreplident)
           ORDER BY x.indisprimary DESC LIMIT 1)"
    )
}

/// Returns the facts that decide whether a table can be tracked.
pub fn trackable(table: Oid) -> Result<Trackable> {
    // A btree operator class says by its support function 4 whether equal values have equal bytes. That of interval
    // said so wrongly until PostgreSQL 16. numeric has one text for each value if its scale is fixed.
    let key = key_index_of("c.oid");
    let facts = format!(
        "
        SELECT c.relname::text, c.relkind::text, c.relpersistence::text, a.amname::text,
               c.relrowsecurity AND c.relforcerowsecurity,
               EXISTS (SELECT FROM pg_catalog.pg_inherits i WHERE i.inhrelid = $1)
                   OR c.relhassubclass AND EXISTS (SELECT FROM pg_catalog.pg_inherits i WHERE i.inhparent = $1),
               n.nspname IN ('gundb', 'pg_catalog', 'pg_toast', 'information_schema'),
               coalesce(
                   (SELECT pg_catalog.min(pg_catalog.quote_ident(k.attname)) FROM pg_catalog.pg_attribute k, pg_catalog.pg_depend o
                     WHERE k.attrelid = c.oid AND k.attnotnull AND o.refobjid = c.oid AND o.refobjsubid = k.attnum
                       AND o.refclassid = c.tableoid AND o.classid::pg_catalog.int8 = c.tableoid::pg_catalog.int8
                       AND (SELECT true FROM pg_catalog.pg_sequence s WHERE s.seqrelid = o.objid)),
                   (SELECT pg_catalog.string_agg(pg_catalog.quote_ident(k.attname), ', ' ORDER BY k.attnum)
                      FROM pg_catalog.pg_attribute k
                     WHERE k.attrelid = c.oid AND k.attnum > 0 AND NOT k.attisdropped
                    HAVING count(*) <= 3 AND pg_catalog.bool_and(k.atttypid = ANY ('{{int2, int4, int8, uuid}}'::pg_catalog.regtype[])
                                                                 OR k.attnotnull AND k.attcollation <> 0))),
               p.indexrelid IS NOT NULL, u.attname, u.type, u.collation, c.relispartition, p.indisexclusion IS TRUE,
               (SELECT pg_catalog.min(k.attname::text) FROM pg_catalog.pg_attribute k
                 WHERE k.attrelid = c.oid AND k.attnum = ANY (p.indkey[0:p.indnkeyatts - 1]) AND k.attgenerated <> ''),
               (SELECT pg_catalog.quote_ident(x.relname)
                  FROM pg_catalog.pg_index i JOIN pg_catalog.pg_class x ON x.oid = i.indexrelid
                 WHERE i.indrelid = c.oid AND i.indisunique AND i.indisvalid AND i.indimmediate
                   AND i.indexprs IS NULL AND i.indpred IS NULL
                   AND NOT EXISTS (SELECT FROM pg_catalog.pg_attribute k
                                    WHERE k.attrelid = c.oid AND k.attnum = ANY (i.indkey[0:i.indnkeyatts - 1])
                                      AND (NOT k.attnotnull OR k.attgenerated <> ''))
                 ORDER BY i.indnkeyatts, x.relname LIMIT 1),
               pg_catalog.quote_ident(d.conname),
               (SELECT pg_catalog.string_agg(pg_catalog.quote_ident(k.attname), ', '
                                             ORDER BY pg_catalog.array_position(d.conkey, k.attnum))
                  FROM pg_catalog.pg_attribute k WHERE k.attrelid = c.oid AND k.attnum = ANY (d.conkey)),
               (SELECT pg_catalog.quote_ident(pg_catalog.min(k.conname::text)) FROM pg_catalog.pg_constraint k
                 WHERE k.conrelid = c.oid AND k.contype = 'n' AND NOT k.convalidated
                   AND k.conkey[1] = ANY (p.indkey[0:p.indnkeyatts - 1]))
          FROM pg_catalog.pg_class c
          JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
          LEFT JOIN pg_catalog.pg_am a ON a.oid = c.relam
          LEFT JOIN pg_catalog.pg_index p ON p.indexrelid = {key}
          LEFT JOIN pg_catalog.pg_constraint d ON d.conrelid = c.oid AND d.contype = 'p' AND d.condeferrable
          LEFT JOIN LATERAL (
                   SELECT k.attname::text, pg_catalog.format_type(k.atttypid, k.atttypmod) AS type,
                          CASE WHEN NOT l.collisdeterministic THEN l.collname::text END AS collation
                     FROM pg_catalog.generate_series(0, p.indnkeyatts - 1) AS s (i)
                     JOIN pg_catalog.pg_attribute k ON k.attrelid = c.oid AND k.attnum = p.indkey[s.i]
                     JOIN pg_catalog.pg_type t ON t.oid = k.atttypid
                     JOIN pg_catalog.pg_opclass o ON o.oid = p.indclass[s.i]
                     LEFT JOIN pg_catalog.pg_collation l ON l.oid = p.indcollation[s.i]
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
         WHERE c.oid = $1"
    );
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
            ambiguous_key: row.text(10).zip(row.text(11)).map(|(name, type_name)| AmbiguousColumn {
                name,
                type_name,
                loose_collation: row.text(12),
            }),
            is_partition: row.bool(13)?,
            key_has_period: row.bool(14)?,
            generated_key: row.text(15),
            possible_identity: row.text(16),
            unvalidated_key: row.text(19),
            deferrable_key: row.text(17).zip(row.text(18)),
        })
    };
    let missing = || Error::new(state::UNDEFINED_TABLE, format!("relation with OID {} does not exist", table.to_u32()));
    Ok(Query::caller(Mode::Latest).first(&facts, &[arg::oid(table)], trackable)?.ok_or_else(missing)?)
}

/// Returns the tables that have a trigger with this function and may have lost their key, each with whether it has any.
/// If a column of a primary key is dropped, the replica identity takes its place. The extension need not exist.
pub fn tracked_with_doubtful_key(track_function: Oid) -> Result<Vec<(Oid, bool)>> {
    let statement = format!(
        "SELECT DISTINCT t.tgrelid, i.indexrelid IS NOT NULL
           FROM pg_catalog.pg_trigger t LEFT JOIN pg_catalog.pg_index i ON i.indexrelid = {}
          WHERE t.tgfoid = $1 AND t.tgnargs > 0 AND t.tgparentid = 0
            AND (i.indexrelid IS NULL OR NOT i.indisprimary AND EXISTS (
                    SELECT FROM pg_catalog.pg_attribute a WHERE a.attrelid = t.tgrelid AND a.attisdropped))",
        key_index_of("t.tgrelid")
    );
    Query::caller(Mode::Latest).rows(&statement, &[arg::oid(track_function)], |row| row.oid(1).zip(row.bool(2)))
}

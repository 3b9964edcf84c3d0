//! The texts and names that tell from which sequences the defaults of tables draw. Nothing here waits for a table.

use crate::catalog::argument::oids;
use crate::catalog::query::Query;
use crate::catalog::text_array_arg;
use crate::error::Result;
use crate::pg::spi::Mode;
use pgrx::pg_sys::Oid;

/// The default of a column, or else that of its domain.
pub struct ColumnDefault {
    pub table: Oid,
    pub column: String,
    pub expression: String,
}

pub fn column_defaults(tables: &[Oid]) -> Result<Vec<ColumnDefault>> {
    let statement = "
        SELECT a.attrelid, a.attname::text, pg_get_expr(coalesce(f.adbin, t.typdefaultbin), 0)
          FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
          LEFT JOIN pg_attrdef f ON (f.adrelid, f.adnum) = (a.attrelid, a.attnum)
         WHERE a.attrelid = ANY ($1) AND a.attnum > 0 AND a.attgenerated = ''
           AND coalesce(f.adbin, t.typdefaultbin) IS NOT NULL";
    Query::caller(Mode::Latest).rows(statement, &[oids(tables)], |row| {
        Some(ColumnDefault { table: row.oid(1)?, column: row.text(2)?, expression: row.text(3)? })
    })
}

/// Returns name, schema and body of the users' functions with these names.
///
/// Printing a body in standard SQL locks its tables. So if it has any, calls stand for the objects that it depends on.
pub fn function_bodies(names: &[String]) -> Result<Vec<(String, String, String)>> {
    let statement = "
        SELECT p.proname::text, n.nspname::text,
               concat_ws(' ', p.prosrc, pg_get_expr(p.proargdefaults, 0),
                         CASE WHEN u.has_tables THEN u.calls ELSE pg_get_function_sqlbody(p.oid) END)
          FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace,
               LATERAL (SELECT bool_or(c.relkind <> 'S') AS has_tables,
                               string_agg(CASE WHEN c.relkind = 'S' THEN format('nextval(%L)', c.oid::regclass)
                                               WHEN d.refclassid = d.classid THEN d.refobjid::regprocedure::text END, ' ') AS calls
                          FROM pg_depend d LEFT JOIN pg_class c ON d.refclassid = c.tableoid AND d.refobjid = c.oid
                         WHERE d.classid = p.tableoid AND d.objid = p.oid) u
         WHERE p.proname = ANY ($1::name[]) AND n.nspname NOT IN ('pg_catalog', 'gundb')";
    Query::caller(Mode::Latest)
        .rows(statement, &[text_array_arg(Some(names))], |row| Some((row.text(1)?, row.text(2)?, row.text(3)?)))
}

/// A sequence from which a default may draw.
pub struct DrawnSequence {
    pub oid: Oid,
    pub schema: String,
    pub name: String,
    /// Qualified and quoted name.
    pub label: String,
    /// Schema and name of the table that owns it.
    pub owner: Option<(String, String)>,
    /// False if it descends or cycles.
    pub can_be_divided: bool,
    /// True if it gets blocks of keys.
    pub has_blocks: bool,
}

/// Returns all sequences other than those of extensions. `shared` are the tables whose sequences get blocks.
pub fn all_sequences(shared: &[Oid]) -> Result<Vec<DrawnSequence>> {
    let statement = "
        SELECT c.oid, n.nspname::text, c.relname::text, c.oid::regclass::text, t.relname::text,
               s.seqincrement > 0 AND NOT s.seqcycle,
               c.oid IN (SELECT k.sequence::oid FROM unnest($1) u, gundb.table_sequences(u) k)
          FROM pg_sequence s JOIN pg_class c ON c.oid = s.seqrelid JOIN pg_namespace n ON n.oid = c.relnamespace
          LEFT JOIN pg_depend o ON o.classid = c.tableoid AND o.objid = c.oid AND o.refobjsubid > 0
          LEFT JOIN pg_class t ON t.oid = o.refobjid
         WHERE c.relpersistence <> 't' AND n.nspname <> 'gundb'
           AND NOT EXISTS (SELECT FROM pg_depend d WHERE d.classid = c.tableoid AND d.objid = c.oid AND d.deptype = 'e')
         ORDER BY 2, 3";
    Query::caller(Mode::Latest).rows(statement, &[oids(shared)], |row| {
        Some(DrawnSequence {
            oid: row.oid(1)?,
            schema: row.text(2)?,
            name: row.text(3)?,
            label: row.text(4)?,
            owner: row.text(2).zip(row.text(5)),
            can_be_divided: row.bool(6)?,
            has_blocks: row.bool(7)?,
        })
    })
}

//! Reducers: checks of their functions, and the dependency of a view on its reducer.

use crate::catalog::query::Query;
use crate::catalog::{self, Feature, table_label};
use crate::error::{Error, Result, internal, state};
use crate::pg::spi::{Mode, Row, arg};
use pgrx::pg_sys::Oid;

const DECLARED_SO: &str =
    "Declare a reducer like this: CREATE FUNCTION f(state jsonb, event gundb.event) RETURNS jsonb IMMUTABLE ...";

/// Raises an error unless a function can be a reducer and the caller may execute it. Returns its qualified name.
pub fn reducer_name(function: Oid) -> Result<String> {
    let statement = "SELECT p.oid::pg_catalog.regprocedure::text, p.prokind = 'f', p.proretset, p.provolatile = 'i',
                    p.pronargs = 2 AND p.proargtypes[0] = 'jsonb'::pg_catalog.regtype
                        AND p.proargtypes[1] = 'gundb.event'::pg_catalog.regtype
                        AND p.prorettype = 'jsonb'::pg_catalog.regtype AND p.provariadic = 0,
                    pg_catalog.has_function_privilege(p.oid, 'EXECUTE'),
                    pg_catalog.format('%I.%I', n.nspname, p.proname)
               FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace
              WHERE p.oid = $1";
    let name = Query::caller(Mode::Read).try_first(statement, &[arg::oid(function)], checked_name)?;
    let missing = || format!("function with OID {} does not exist", function.to_u32());
    Ok(name.ok_or_else(|| Error::new(b"42883", missing()).hint(DECLARED_SO))?)
}

/// Returns the name of a function from its row in [`reducer_name`], unless it cannot be a reducer.
fn checked_name(row: Row) -> Result<String> {
    let label = row.text(1).unwrap_or_default();
    let refused = |code, why: &str| Error::new(code, format!("function {label} {why}")).hint(DECLARED_SO);
    let is = |column| row.bool(column) == Some(true);
    if !is(2) {
        return Err(refused(state::WRONG_OBJECT, "cannot be a reducer: it is not a plain function").into());
    }
    if is(3) {
        return Err(refused(state::WRONG_OBJECT, "cannot be a reducer: it returns a set").into());
    }
    if !is(5) {
        let why = "cannot be a reducer: it must take (jsonb, gundb.event) and return jsonb";
        return Err(refused(state::WRONG_OBJECT, why).into());
    }
    if !is(4) {
        return Err(refused(b"42P17", "cannot be a reducer: it is not IMMUTABLE")
            .detail("A row must depend only on its events, so that it is the same at every site.")
            .into());
    }
    if !is(6) {
        return Err(catalog::denied(&format!("function {label}"), &format!("EXECUTE ON FUNCTION {label}"))?);
    }
    row.text(7).ok_or_else(|| internal("a function has no name"))
}

/// Returns a function's name with its argument types.
pub fn function_label(function: Oid) -> Result<String> {
    let statement = "SELECT $1::pg_catalog.regprocedure::text";
    Query::caller(Mode::Read)
        .value(statement, &[arg::oid(function)], Row::text)?
        .ok_or_else(|| internal("a function has no name"))
}

/// Makes a view's table depend on its reducer, through the default of the column that holds the reducer's result. The
/// default is never evaluated, since maintenance always supplies a value. But it makes PostgreSQL refuse to drop the
/// function while the view exists, follow its renames, and include the dependency in dumps.
pub fn tie_reducer(relation: Oid, name: &str) -> Result<()> {
    let label = table_label(relation)?;
    let call = format!("{name}(NULL::pg_catalog.jsonb, NULL::gundb.event)");
    let statement = format!("ALTER TABLE {label} ALTER COLUMN state SET DEFAULT {call}");
    Query::table_owner(relation, Mode::Write).run_once(&statement)
}

/// Returns the table of the reducer view that has this column default.
pub fn tied_by(default: Oid) -> Result<Option<String>> {
    let statement = "SELECT d.relation::pg_catalog.text
                       FROM pg_catalog.pg_attrdef f
                       JOIN pg_catalog.pg_attribute a ON a.attrelid = f.adrelid AND a.attnum = f.adnum
                       JOIN gundb.view_definition d ON d.relation::oid = f.adrelid
                      WHERE f.oid = $1 AND a.attname = 'state' AND d.initial IS NOT NULL";
    Query::owner(Mode::Read).as_of_now().needs(Feature::Views).value(statement, &[arg::oid(default)], Row::text)
}

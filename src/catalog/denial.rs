//! Refusals for lack of rights, each with the statement that gives the right.

use crate::catalog::query::Query;
use crate::error::{Error, Failure, Result, state};
use crate::pg::spi::{Arg, Mode, Row, arg};
use pgrx::pg_sys::Oid;

/// Returns the error for a caller who lacks a privilege for `what`. `grant` is, for example, `UPDATE ON orders`.
pub fn denied(what: &str, grant: &str) -> Result<Failure> {
    lacks_privilege(what, "$1", arg::text(grant))
}

/// Returns the error for a caller who may not create tables in a schema.
pub fn denied_schema(schema: &str) -> Result<Failure> {
    lacks_privilege(&format!("schema {schema}"), "'CREATE ON SCHEMA ' || quote_ident($1)", arg::text(schema))
}

/// Returns the error for a caller who may not read `what`, which is in this table.
pub fn denied_reading(what: &str, table: Oid) -> Result<Failure> {
    lacks_privilege(what, "'SELECT ON ' || $1::regclass", arg::oid(table))
}

/// Returns the error for a caller who does not own `what`, which is in this table.
pub fn not_owner(what: &str, table: Oid) -> Result<Failure> {
    let hint = "SELECT format('Run it as the owner, or have a superuser run: ALTER TABLE %s OWNER TO %I;',
                              $1::regclass, current_user)";
    refusal(format!("must be owner of {what}"), hint, arg::oid(table))
}

fn lacks_privilege(what: &str, grant: &str, object: Arg) -> Result<Failure> {
    let hint = format!("SELECT format('Its owner can allow it: GRANT %s TO %I;', {grant}, current_user)");
    refusal(format!("permission denied for {what}"), &hint, object)
}

/// Returns an error whose hint is the result of a query.
fn refusal(message: String, hint: &str, object: Arg) -> Result<Failure> {
    let hint = Query::caller(Mode::Read).value(hint, &[object], Row::text)?;
    Ok(Error::new(state::PRIVILEGE, message).hint(hint.unwrap_or_default()).into())
}

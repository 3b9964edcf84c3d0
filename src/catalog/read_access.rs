//! The right to read all rows of a view or a table.

use crate::catalog;
use crate::error::{Error, Result, state};
use pgrx::pg_sys::Oid;

/// Raises an error if the current user may not read all rows of a table. What is computed from events would respect
/// neither column privileges nor row policies.
pub fn may_read(table: Oid) -> Result<()> {
    let label = || catalog::table_label(table);
    if !catalog::has_privilege(table, "SELECT")? {
        return Err(catalog::denied_reading(&format!("table {}", label()?), table)?);
    }
    if catalog::has_row_security(table)? {
        return Err(Error::new(
            state::PRIVILEGE,
            format!("row-level security of table {} hides rows from you", label()?),
        )
        .hint("Use a role that row-level security does not restrict, or a SECURITY DEFINER function of such a role.")
        .into());
    }
    Ok(())
}

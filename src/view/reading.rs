//! The right to read a view, and a hash of its rows.

use crate::error::{Error, Result, state};
use crate::pg::call::ret;
use crate::view::table::ViewTable;
use crate::{catalog, sql_function, tracking};
use gundb_core::RowsDigest;
use pgrx::pg_sys::Oid;

/// Raises an error if the current user may not read all rows of a table. What is computed from events would respect
/// neither column privileges nor row policies.
pub fn may_read(table: Oid) -> Result<()> {
    let label = || catalog::table_label(table);
    if !catalog::has_privilege(table, "SELECT")? {
        return Err(Error::new(state::PRIVILEGE, format!("permission denied for table {}", label()?)).into());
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

sql_function! {
    /// `view_digest(view)`
    fn gundb_view_digest(call) {
        let relation = Oid::from(call.required(call.arg(0), "view")?.value() as u32);
        if let Some(tracked) = tracking::table::find(relation)? {
            may_read(relation)?;
            return Ok(ret::uuid(&tracking::inspect::digest(&tracked)?));
        }
        let view = ViewTable::of_table(relation)?;
        may_read(view.relation)?;
        let mut digest = RowsDigest::new();
        catalog::each_row_by_key(&view.view, view.relation, |row| digest.add(row))?;
        Ok(ret::uuid(&digest.finish()))
    }
}

//! *Strays*: children without a foreign key that the sites of their parent do not get.

use crate::catalog::{self, quote_identifier};
use crate::error::Result;
use crate::pg::call::ret;
use crate::pg::partition;
use crate::sql_function;
use crate::tracking::scopes::children::Family;
use crate::tracking::table::{self, Tracked};
use gundb_core::health::{Code, Problem};
use gundb_core::quantity;
use pgrx::pg_sys::{AccessShareLock, Datum, Oid};

/// Maximum size of a table that health reads.
const SCANNED_BYTES_MAX: i64 = 16 << 20;

/// Leads to the query for such rows.
pub const ADVICE: &str = "Any UPDATE of one of these rows moves it to the scope of the row that it now refers to. If that \
                          may be an unrelated row with the same key, correct the reference or delete the row instead. \
                          This lists them:";

sql_function! {
    /// `strays(table)`
    fn gundb_strays(call) {
        let (table, rows) = (Oid::from(call.required(call.arg(0), "table")?.value() as u32), call.rows());
        if let Some(child) = table::find(table)?
            && let Some(family) = unconstrained(&child)?
        {
            let columns = Vec::from_iter(family.referring().map(|column| column.name.as_str())).join(", ");
            for (key, parent_key) in strays(&child, &family, i64::MAX)?.unwrap_or_default() {
                let parent = Datum::from(family.parent.table.to_u32());
                rows.push(&[ret::text(&key), ret::text(&columns), parent, ret::text(&parent_key)].map(Some));
            }
        }
        Ok(rows.done())
    }
}

pub fn problem(child: &Tracked, label: &str) -> Result<Option<Problem>> {
    // Health reports a locked parent by itself.
    let parents = parent_of(child)?.map(partition::tree).transpose()?.unwrap_or_default();
    if !parents.into_iter().all(|one| partition::try_lock(one, AccessShareLock)) {
        return Ok(None);
    }
    let Some(family) = unconstrained(child)? else { return Ok(None) };
    let list = format!("SELECT * FROM gundb.orphans({});", catalog::quote_literal(label));
    let Some(count) = strays(child, &family, SCANNED_BYTES_MAX)?.map(|rows| rows.len() as u64) else {
        let message = format!("Table {label} is too large to look for parents in other scopes here.");
        return Ok(Some(Problem::note(message).command("Run", list)));
    };
    let message = format!("Table {label} has {} whose parent is in another scope or missing.", quantity(count, "row"));
    Ok((count > 0).then(|| Problem::warning(Code::Orphans, message).figure("rows", count).command(ADVICE, list)))
}

fn parent_of(child: &Tracked) -> Result<Option<Oid>> {
    child.scoping().and_then(|scoping| scoping.parent.as_deref()).map_or(Ok(None), table::of_stream)
}

/// Returns the family of a child without a foreign key to its parent, if the caller may read both.
fn unconstrained(child: &Tracked) -> Result<Option<Family<'_>>> {
    let parent = parent_of(child)?.map_or(Ok(None), table::find)?;
    let Some(family) = parent.and_then(|parent| Family::with(child, parent)) else { return Ok(None) };
    let may_read = |table| Result::Ok(catalog::has_privilege(table, "SELECT")? && !catalog::has_row_security(table)?);
    let is_wanted = !family.has_foreign_key()? && may_read(child.table)? && may_read(family.parent.table)?;
    Ok(is_wanted.then_some(family))
}

fn strays(child: &Tracked, family: &Family, bytes_max: i64) -> Result<Option<Vec<(String, String)>>> {
    let key = Vec::from_iter(child.key.iter().map(|number| quote_identifier(&child.columns[*number].name)));
    family.kinship()?.strays(&key, bytes_max)
}

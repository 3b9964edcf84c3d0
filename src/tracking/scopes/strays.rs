//! *Strays*: children without a foreign key that the sites of their parent do not get.

use crate::catalog::{self, Link, quote_identifier};
use crate::error::Result;
use crate::pg::call::ret;
use crate::pg::partition;
use crate::sql_function;
use crate::tracking::scopes::children::Family;
use crate::tracking::table::{self, Tracked};
use pgrx::pg_sys::{AccessShareLock, Datum, Oid};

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
            for (key, parent_key) in family.kinship()?.strays(&key_of(&child))? {
                let parent = Datum::from(family.parent.table.to_u32());
                rows.push(&[ret::text(&key), ret::text(&columns), parent, ret::text(&parent_key)].map(Some));
            }
        }
        Ok(rows.done())
    }
}

/// Returns the link of a child without a foreign key to its parent, unless the parent is locked.
pub fn link(child: &Tracked) -> Result<Option<Link>> {
    // Health reports a locked parent by itself.
    let parents = parent_of(child)?.map(partition::tree).transpose()?.unwrap_or_default();
    if !parents.into_iter().all(|one| partition::try_lock(one, AccessShareLock)) {
        return Ok(None);
    }
    Ok(unconstrained(child)?.map(|family| Link {
        child: child.table,
        parent: family.parent.table,
        foreign_key: None,
        by: family.referring().map(|column| column.name.clone()).collect(),
        to: family.referred().map(|column| column.name.clone()).collect(),
    }))
}

/// Returns the query for the strays among the rows `c` that meet a condition.
pub fn query(child: &Tracked, condition: &str) -> Result<Option<String>> {
    unconstrained(child)?.map(|family| family.kinship()?.stray_query(&key_of(child), condition)).transpose()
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

fn key_of(child: &Tracked) -> Vec<String> {
    child.key_names().iter().map(|name| quote_identifier(name)).collect()
}

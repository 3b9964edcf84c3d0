//! Tells the orphans that a merge has made from other rows whose parent this site does not show.

use crate::catalog::{self, Values};
use crate::error::Result;
use crate::pg::call::ret;
use crate::pg::partition;
use crate::pg::scan::Visibility;
use crate::sql_function;
use crate::tracking::partitions::placement;
use crate::tracking::past::forget::{key_of, values_of_key};
use crate::tracking::past::histories::{Histories, each_history, parts_with, with_histories};
use crate::tracking::scopes::gain::search::knows;
use crate::tracking::scopes::streams::is_hub;
use crate::tracking::table::conversion::unless_refused;
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::{self, Tracked};
use gundb_core::tracked::{Action, Departure};
use pgrx::pg_sys::{Datum, Oid};

sql_function! {
    /// `is_orphan(parent, columns, values, is_in_scope, child, key)`
    fn gundb_is_orphan(call) {
        let table_of = |datum: Datum| Oid::from(datum.value() as u32);
        let parent = table_of(call.required(call.arg(0), "parent")?);
        let columns = call.required(call.text_array(1)?, "columns")?;
        let texts = call.required(call.text_array(2)?, "values")?;
        let is_in_scope = call.arg(3).is_some_and(|flag| flag.value() != 0);
        let child = call.arg(4).map(table_of);
        child.iter().chain([&parent]).try_for_each(|table| catalog::may_read(*table))?;
        let verdict = match table::find(parent)? {
            None => child.is_none().then_some(true),
            Some(parent) => {
                let key = key_among(&parent, &columns, &texts)?;
                match (is_elsewhere(&parent, key.as_deref(), is_in_scope)?, child, key) {
                    (true, ..) => Some(false),
                    (false, None, _) => Some(true),
                    (false, Some(child), Some(key)) => are_parted(&parent, &key, child, call.text(5).unwrap_or_default())?,
                    (false, Some(_), None) => None,
                }
            }
        };
        Ok(verdict.map_or_else(|| call.null(), ret::bool))
    }
}

/// Returns the key of the row with these values, if they include its key.
fn key_among(tracked: &Tracked, columns: &[String], texts: &[String]) -> Result<Option<String>> {
    let value = |number: &usize| {
        let column = &tracked.columns[*number];
        Some((column.place, texts.get(columns.iter().position(|name| *name == column.name)?)?.clone()))
    };
    let values = tracked.key.iter().map(value).collect::<Option<Values>>();
    values.map_or(Ok(None), |values| unless_refused(|| key_of(tracked, &values)))
}

/// Returns true if a parent lives in a hidden partition, or may live in a scope that this site lacks. A child that
/// `is_in_scope` must be in its parent's.
fn is_elsewhere(parent: &Tracked, key: Option<&str>, is_in_scope: bool) -> Result<bool> {
    let may_lack_scope = parent.is_divided() && !is_in_scope && !is_hub(parent)?;
    let Some(key) = key.filter(|_| may_lack_scope || parent.is_partitioned) else { return Ok(may_lack_scope) };
    let (mut lives, mut is_deleted) = (false, false);
    each_history(&parts_with(parent, key, Visibility::Snapshot)?, Visibility::Snapshot, |histories| {
        let history = histories.of(key)?;
        lives |= history.row().is_some();
        is_deleted |= history.departure().is_none_or(|delete| delete.departure != Some(Departure::Scope));
        Ok(())
    })?;
    Ok(if lives { placement::is_hidden(parent, key)? } else { may_lack_scope && !is_deleted })
}

/// Returns true if a parent was deleted by a site that did not know of a write of its child, nor that write of it.
/// None if the child's key is in no history.
fn are_parted(parent: &Tracked, key: &str, child: Oid, child_key: &str) -> Result<Option<bool>> {
    let child = table::find(partition::root(child)?)?;
    let child_key = |child: &Tracked| {
        unless_refused(|| key_of(child, &values_of_key(child, &child.with_prefix(child_key.to_owned()))?))
    };
    let mut verdict = Some(false);
    each_history(&parts_with(parent, key, Visibility::Snapshot)?, Visibility::Snapshot, |parents| {
        let history = parents.of(key)?;
        // A revert of its insert takes a parent away too.
        let deletes = Vec::from_iter(
            history.changes().iter().filter(|one| matches!(one.action, Action::Delete | Action::Revert)),
        );
        let Some(child) = &child else {
            let own = own_sites()?;
            verdict = verdict.max(Some(deletes.last().is_some_and(|delete| !own.contains(&delete.mark.site))));
            return Ok(());
        };
        let Some(key) = child_key(child)? else {
            verdict = None;
            return Ok(());
        };
        for part in parts_with(child, &key, Visibility::Snapshot)? {
            let is_parted = |children: &Histories| {
                for write in children.of(&key)?.standing().into_iter().filter(|one| one.write().is_some()) {
                    for delete in deletes.iter().filter(|delete| delete.mark.site != write.mark.site) {
                        if write.carried.is_none()
                            && !knows(delete, children, write.id)?
                            && !knows(write, parents, delete.id)?
                        {
                            return Ok(true);
                        }
                    }
                }
                Ok(false)
            };
            verdict = verdict.max(Some(with_histories(&part, Visibility::Snapshot, is_parted)?));
        }
        Ok(())
    })?;
    Ok(verdict)
}

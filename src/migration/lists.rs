//! The frameworks' lists of migrations, as steps carry them: whole, or only the rows that have changed.

use crate::catalog::{self, SchemaNote, SentLists};
use crate::error::Result;
use crate::migration::entries::Body;
use crate::pg::subtransaction;
use gundb_core::migration::lists::ListChange;
use gundb_core::migration::{Entry, ancestors, hash};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The lists as the last step has left them at the followers, by table.
#[derive(Serialize, Deserialize, Default)]
struct LastLists(BTreeMap<String, String>);

impl SchemaNote for LastLists {
    const NAME: &str = "last lists";
}

/// Puts the lists into a step if any has changed. `may_abridge` says whether all followers read changes.
pub fn add_to(body: &mut Body, may_abridge: impl FnOnce() -> Result<bool>) -> Result<()> {
    let lists = catalog::migration_lists()?;
    let sent = SentLists(hash(&catalog::to_json(&lists)?));
    if SentLists::read()?.as_ref() == Some(&sent) {
        return Ok(());
    }
    let last = if may_abridge()? { LastLists::read()?.unwrap_or_default().0 } else { BTreeMap::new() };
    for (table, list) in &lists {
        match last.get(table).and_then(|last| ListChange::between(last, list)) {
            Some(change) => drop(body.list_changes.insert(table.clone(), change)),
            None => drop(body.lists.insert(table.clone(), list.clone())),
        }
    }
    LastLists(lists).write().and_then(|()| sent.write())
}

/// Makes the next step carry the whole lists, since a dump may have other rows than the last step.
pub fn start_anew() -> Result<()> {
    LastLists::delete()
}

/// Gives this site's lists the rows that they have after an entry. `all` is called only if they were not the author's.
pub fn apply(body: &Body, entry: &Entry, all: impl Fn() -> Result<Vec<Entry>>) -> Result<()> {
    let mut whole = body.lists.clone();
    for (table, change) in &body.list_changes {
        match subtransaction::attempt(|| catalog::change_migration_list(table, change))? {
            Ok(true) => continue,
            Ok(false) => {}
            Err(failure) if failure.sqlstate().starts_with("23") => failure.free(),
            Err(failure) => return Err(failure),
        }
        let mut list = String::new();
        for earlier in ancestors(&all()?, entry.site, entry.head.after) {
            let Some(mut body) = Body::find(earlier)? else { continue };
            let changed = body.list_changes.get(table).map(|change| change.applied_to(&list));
            list = body.lists.remove(table).or(changed).unwrap_or(list);
        }
        whole.insert(table.clone(), change.applied_to(&list));
    }
    catalog::replace_migration_lists(&whole)
}

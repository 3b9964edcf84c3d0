//! Counts the scopes that a call of `track_schema` would make, before it makes any.

use crate::catalog::{self, SchemaTable};
use crate::error::Result;
use crate::pg::boundary::warning_with_hint;
use crate::settings;
use crate::tracking::declare::schema::drift::list;
use crate::tracking::declare::schema::lock_budget::{self, LOCKS_PER_SCOPE};
use crate::tracking::declare::schema::scope_forecast::{expected_links, is_readable, scope_of};
use crate::tracking::scopes::choice::{Choice, Choices, Doubt};
use crate::tracking::table;
use gundb_core::stream_name;
use gundb_core::tracked::scope;
use gundb_core::{StreamName, quantity};
use std::collections::BTreeMap;

/// Counts the rows of the tables that get scopes, and warns of what it finds. Refuses the tables for whose scopes the
/// locks would run out, and in a dry run those with invalid ones. Returns the number of locks that the scopes take.
pub fn take(choices: &mut Choices, tables: &[SchemaTable], is_dry_run: bool) -> Result<i64> {
    let (links, all) = (expected_links()?, Vec::from_iter(tables));
    let (mut rows, mut roots) = (BTreeMap::<String, u64>::new(), Vec::new());
    for table in tables {
        let Some((group, is_root)) = group_of(choices, &table.name) else { continue };
        let has_scopes = table::find(table.oid)?.is_some_and(|tracked| tracked.scoping().is_some());
        // A child adds no scope, so its rows matter only for peers.
        if has_scopes || !is_root && links.is_empty() || !is_readable(table.oid)? {
            continue;
        }
        let Some(expression) = scope_of(choices, &all, &table.name, "c")? else { continue };
        let (mut invalid, mut invalid_rows) = (Vec::new(), 0);
        for (value, count) in catalog::count_by_scope(table.oid, &expression)? {
            let stream = format!("{group}/{}", value.as_deref().unwrap_or_default());
            if value.as_deref().is_none_or(scope::is_value) && stream.parse::<StreamName>().is_ok() {
                *rows.entry(stream).or_default() += count;
            } else {
                invalid.push(format!("\"{:.70}\"", value.unwrap_or_default()));
                invalid_rows += count;
            }
        }
        if is_root && !invalid.is_empty() {
            let why = format!("{} with invalid scopes: {}", quantity(invalid_rows, "row"), list(&invalid));
            if is_dry_run {
                choices.0.insert(table.name.clone(), Err(Doubt { why: format!("it has {why}"), fix: None }));
                continue;
            }
            let hint = "A scope cannot be empty, have / or *, end in a space, or be long.";
            warning_with_hint(format!("table {} has {why}", catalog::quoted_table(table.oid)?), hint)?;
        }
        roots.extend(is_root.then_some(&table.name));
    }
    let unsent = rows.iter().filter(|(stream, _)| !links.is_empty() && !links.iter().any(|link| link.sends(stream)));
    let (unsent, counts): (Vec<_>, Vec<u64>) = unsent.map(|(stream, count)| (stream.clone(), *count)).unzip();
    if !unsent.is_empty() {
        let message = format!("no peer gets {}, in {}", quantity(counts.iter().sum(), "row"), list(&unsent));
        warning_with_hint(
            message,
            "Correct their scope columns, or give those scopes to a site by gundb.grant_scope().",
        )?;
    }
    let present = catalog::current_streams()?;
    rows.retain(|stream, _| present.iter().all(|other| other.name != *stream));
    warn_of_many(rows.keys().chain(present.iter().map(|stream| &stream.name)), rows.keys())?;
    let locks = LOCKS_PER_SCOPE * rows.len() as i64;
    let Some(setting) = lock_budget::setting_for(locks)? else { return Ok(locks) };
    let why = format!(
        "{} would take about {locks} locks. If the scope column is right, set max_locks_per_transaction to {setting} \
         and restart the server",
        quantity(rows.len() as u64, "new scope")
    );
    choices.0.extend(roots.into_iter().map(|name| (name.clone(), Err(Doubt { why: why.clone(), fix: None }))));
    Ok(0)
}

/// Returns the group of a table that gets scopes, and true unless it is a child.
fn group_of(choices: &Choices, table: &str) -> Option<(String, bool)> {
    choices.depth(table)?;
    match choices.0.get(table)?.as_ref().ok()? {
        Choice::Everywhere => None,
        Choice::Column { group, .. } => Some((group.clone(), true)),
        Choice::Child { parent, .. } => Some((group_of(choices, parent)?.0, false)),
    }
}

/// Warns of each group that gets new scopes, and then has more than are accepted.
fn warn_of_many<'a>(all: impl Iterator<Item = &'a String>, new: impl Iterator<Item = &'a String>) -> Result<()> {
    let mut counts = BTreeMap::from_iter(new.filter_map(|stream| Some((stream_name::group_of(stream)?, 0))));
    all.filter_map(|stream| stream_name::group_of(stream))
        .for_each(|group| counts.get_mut(group).into_iter().for_each(|it| *it += 1));
    for (group, count) in counts.into_iter().filter(|(_, count)| *count > settings::scopes_max()) {
        let message = format!("group {group} gets {count} scopes, but gundb.scopes_max is {}", settings::scopes_max());
        warning_with_hint(
            message,
            "Scopes cannot be ended. They are meant for places, such as shops, and not for persons.",
        )?;
    }
    Ok(())
}

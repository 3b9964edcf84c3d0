//! The warnings of a call of `track_schema` that gives scopes, and of its dry run.

use crate::catalog::{self, LinkFilters, SchemaTable, quote_identifier};
use crate::error::Result;
use crate::pg::boundary::warning_with_hint;
use crate::pg::partition;
use crate::replication::keyring;
use crate::tracking::conflicts::list;
use crate::tracking::declare::schema::drift::list;
use crate::tracking::scopes::choice::{Choice, Choices};
use crate::tracking::table::{self, Tracked, linked_streams};
use gundb_core::quantity;
use gundb_core::sync::filter::Filter;
use gundb_trust::{Keyring, Terms, revocation, rights};
use pgrx::pg_sys::{AccessShareLock, Oid};

fn warn(opening: &str, names: &[String], hint: &str) -> Result<()> {
    if names.is_empty() { Ok(()) } else { warning_with_hint(format!("{opening}: {}", list(names)), hint) }
}

/// Returns the links that will carry events from now on: without those of revoked sites, and with one for each code
/// that may still be used.
pub fn expected_links() -> Result<Vec<LinkFilters>> {
    let mut links = linked_streams::all()?;
    if !catalog::Feature::Keys.is_installed() {
        return Ok(links);
    }
    let gone = keyring::read(|keys| revocation::gone(keys, keys.retired()?))?;
    links.retain(|link| link.site.is_none_or(|site| !gone.contains(&site)));
    for name in catalog::invited_by_line()? {
        let Some(Terms { name, push, pull, .. }) = keyring::read(|keys| rights::open_terms(keys, &name))? else {
            continue;
        };
        let [inward, outward] = [push, pull].map(|patterns| vec![Filter::parse(&patterns).unwrap_or_default()]);
        links.push(LinkFilters { peer: name, outward, inward, ..Default::default() });
    }
    Ok(links)
}

/// Names the peers that get all scopes of a group, or none, or that cannot keep to them.
pub fn warn_of_links(choices: &Choices, gaining: &[&Tracked]) -> Result<()> {
    let group = |choice: &Choice| if let Choice::Column { group, .. } = choice { Some(group.clone()) } else { None };
    let (groups, links) = (Vec::from_iter(choices.0.values().flatten().filter_map(group)), expected_links()?);
    let peers = |test: &dyn Fn(&LinkFilters) -> bool| {
        Vec::from_iter(links.iter().filter(|link| test(link)).map(|link| link.peer.clone()))
    };
    let hint = "To give one only its own, set pull and push to '{*, !*/*, */VALUE}' before the scopes begin.";
    let gets_all = |link: &LinkFilters| groups.iter().any(|group| link.sends(&format!("{group}/*")));
    warn("these peers get all scopes", &peers(&gets_all), hint)?;
    let gets_old = |link: &LinkFilters| gaining.iter().any(|tracked| link.sends(&tracked.stream));
    let gets_some = |link: &LinkFilters| {
        let mut values = link.outward.iter().flat_map(Filter::patterns).filter_map(|it| it.rsplit('/').next());
        values.any(|value| groups.iter().any(|group| link.sends(&format!("{group}/{value}"))))
    };
    warn("these peers get no scope, and lose their rows", &peers(&|link| gets_old(link) && !gets_some(link)), hint)?;
    let outdated = if gaining.is_empty() || links.is_empty() { Vec::new() } else { catalog::peers_without_scopes()? };
    warn(
        "these peers run a version without scopes",
        &peers(&|link| gets_old(link) && link.site.is_some_and(|site| outdated.contains(&site))),
        "Until they are updated, their tables see no further changes, and they pass on the past of all scopes unless \
         their filters leave the tables' streams out.",
    )
}

/// Names the tables with conflicts in the stream that they are leaving.
pub fn warn_of_conflicts(gaining: &[&Tracked]) -> Result<()> {
    let mut labels = Vec::new();
    for tracked in gaining {
        labels.extend(list::exist(tracked)?.then(|| catalog::quoted_table(tracked.table)).transpose()?);
    }
    let hint = "The rows stay as they are. gundb.view_history still shows the writes that lost.";
    warn("gaining scopes closes the open conflicts of these tables", &labels, hint)
}

/// Names the new children with rows that no foreign key binds. Such a row can have outlived its parent without a trace.
pub fn warn_of_loose_children(choices: &Choices, tables: &[SchemaTable]) -> Result<()> {
    let mut labels = Vec::new();
    for table in tables {
        if let Some(Ok(Choice::Child { by, .. })) = choices.0.get(&table.name)
            && catalog::references_of(table.oid)?.iter().all(|reference| reference.by != *by)
            && may_bring_rows(table.oid)?
        {
            labels.push(catalog::quoted_table(table.oid)?);
        }
    }
    let hint = "If a former parent's key was used again, its children may go to the new parent's scope. Change or \
                delete them before the scopes begin.";
    warn("no foreign key binds the rows of these tables to their parents", &labels, hint)
}

/// Returns false if a table has scopes already, or is known to be empty. Other sites may have rows of a tracked one.
fn may_bring_rows(table: Oid) -> Result<bool> {
    if let Some(tracked) = table::find(table)? {
        return Ok(tracked.scoping().is_none());
    }
    Ok(catalog::has_row_security(table)? || !is_readable(table)? || !catalog::is_empty(table)?)
}

/// Returns true if the caller may count the rows of a table, and need not wait for that.
pub fn is_readable(table: Oid) -> Result<bool> {
    Ok(catalog::may_own(table)?
        && partition::tree(table)?.into_iter().all(|one| partition::try_lock(one, AccessShareLock)))
}

/// Counts the rows whose foreign keys lead into a scope that is not their own.
pub fn warn_of_references(choices: &Choices, tables: &[SchemaTable]) -> Result<()> {
    let is_own = |table: &&SchemaTable| catalog::may_own(table.oid).unwrap_or(false);
    let tables = Vec::from_iter(tables.iter().filter(is_own));
    for table in tables.iter().filter(|table| choices.0.get(&table.name).is_some_and(|it| it.is_ok())) {
        for reference in catalog::references_of(table.oid)? {
            let Some(parent) = tables.iter().find(|other| other.oid == reference.parent) else { continue };
            let Some(theirs) = scope_of(choices, &tables, &parent.name, "p")? else { continue };
            let own = scope_of(choices, &tables, &table.name, "c")?.unwrap_or("NULL".to_owned());
            let count = catalog::count_references(table.oid, &reference, &format!("{own} IS DISTINCT FROM {theirs}"))?;
            if count > 0 {
                let (rows, label) = (quantity(count, "row"), catalog::quoted_table(table.oid)?);
                warning_with_hint(
                    format!("in {rows} of table {label}, ({}) refers to another scope", reference.by.join(", ")),
                    format!("Sites without that scope get orphans, unless \"{}\" has \"scope\": false.", parent.name),
                )?;
            }
        }
    }
    Ok(())
}

/// Returns the expression for the scope of a table's row with this alias; None if it gets no scopes.
pub fn scope_of(choices: &Choices, tables: &[&SchemaTable], name: &str, alias: &str) -> Result<Option<String>> {
    Ok(match choices.0.get(name) {
        Some(Ok(Choice::Column { name, .. })) => Some(format!("{alias}.{}::text", quote_identifier(name))),
        Some(Ok(Choice::Child { parent, by, to })) => {
            let Some(table) = tables.iter().find(|table| table.name == *parent) else { return Ok(None) };
            let (above, label) = (format!("{alias}p"), catalog::rows_label(table.oid)?);
            let joined = catalog::join_condition((alias, by), (&above, to));
            let scope = scope_of(choices, tables, parent, &above)?;
            scope.map(|scope| format!("(SELECT {scope} FROM {label} {above} WHERE {joined})"))
        }
        _ => None,
    })
}

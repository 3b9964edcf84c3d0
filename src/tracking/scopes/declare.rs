//! Gives a table its scopes, and keeps migrations from taking them away.

use crate::catalog::{self, QualifiedName, SCOPE_COLUMN};
use crate::error::{Error, Result, state};
use crate::pg::{boundary, partition, spi};
use crate::state::replica_mode::in_replica_mode;
use crate::state::transaction;
use crate::tracking::declare::blank_copies;
use crate::tracking::declare::options::definitions;
use crate::tracking::scopes::children::{self, Family};
use crate::tracking::scopes::choice::Choice;
use crate::tracking::scopes::streams;
use crate::tracking::table::declarations::{Declarations, Scoping};
use crate::tracking::table::{self, Tracked};
use crate::view::lock;
use gundb_core::SiteId;
use gundb_core::definitions::{SCOPES_LISTED, TABLE_SCOPED};
use gundb_core::stream_name::group_of;
use pgrx::pg_sys::{self, Oid};

/// Tells all sites of the scopes of a table that is being begun, whose properties are the names of its columns.
pub fn begin(table: Oid, stream: &str, origin: SiteId, choice: Option<&Choice>) -> Result<()> {
    let place = catalog::qualified_name(table)?;
    let Some(choice) = choice else {
        if definitions::for_each_table(&place.schema)?.scope.is_none() {
            return refuse_child_in_other_schema(table);
        }
        let hint = "Use gundb.track_schema() at the site that begins tables, which asks for the scopes of each.";
        return Err(unfit(table, "its schema has scopes")?.hint(hint).into());
    };
    if !Declarations::read(stream)?.layouts_of_others(Some(origin))?.is_empty() {
        refuse_gain(table, None, Some(choice))?;
    }
    let Some(scoping) = scoping(table, origin, choice, |name| name.to_owned())? else { return Ok(()) };
    add_column(table, Some(&scoping))?;
    declare(table, stream, &scoping)
}

fn refuse_child_in_other_schema(table: Oid) -> Result<()> {
    let has_scopes = !catalog::defined_keys(TABLE_SCOPED)?.is_empty();
    for reference in if has_scopes { catalog::references_of(table)? } else { Vec::new() } {
        if table::find(reference.parent)?.is_some_and(|parent| parent.is_divided()) {
            let why = format!("it refers to {}, which has scopes", catalog::quoted_table(reference.parent)?);
            let hint = "Give it the option scope in gundb.track_schema(): a column, or false to send it to all sites.";
            return Err(unfit(table, &why)?.hint(hint).into());
        }
    }
    Ok(())
}

/// Raises an error if scopes are asked for a table whose history has none.
pub fn refuse_gain(table: Oid, present: Option<&Scoping>, choice: Option<&Choice>) -> Result<()> {
    if present.is_some() || choice.is_none_or(|choice| *choice == Choice::Everywhere) {
        return Ok(());
    }
    Err(unfit(table, "it has a history without scopes")?
        .hint("Track it with \"scope\": false first, then give it scopes.")
        .into())
}

/// Keeps deliveries out of a table's scopes while its rows are compared with them.
pub fn lock_scopes(tracked: &Tracked) -> Result<()> {
    if !tracked.is_divided() {
        return Ok(());
    }
    let locks = tracked.parts()?.into_iter().map(|part| part.stream_table().map(lock::appenders));
    lock::briefly(&locks.collect::<Result<Vec<_>>>()?, || Ok(()))
}

pub fn scoping(
    table: Oid,
    origin: SiteId,
    choice: &Choice,
    property: impl Fn(&str) -> String,
) -> Result<Option<Scoping>> {
    let origin = origin.0;
    let (parent, by, to) = match choice {
        Choice::Everywhere => return Ok(None),
        Choice::Column { name, group } => {
            return Ok(Some(Scoping {
                origin,
                group: group.clone(),
                column: property(name),
                parent: None,
                by: Vec::new(),
                gained: None,
            }));
        }
        Choice::Child { parent, by, to } => (parent, by, to),
    };
    let place = QualifiedName { table: parent.clone(), ..catalog::qualified_name(table)? };
    let found = catalog::find_table(&place)?.map(table::find).transpose()?.flatten();
    let Some((parent, above)) = found.as_ref().and_then(|parent| Some((parent, parent.scoping()?))) else {
        return Err(unfit(table, &format!("its parent \"{parent}\" has no scopes yet"))?.into());
    };
    let of_parent =
        |name: &String| parent.all_columns().find(|it| it.name == *name).map_or(name, |it| &it.declared).clone();
    let by = by.iter().zip(to).map(|(by, to)| (property(by), of_parent(to))).collect();
    let (group, column) = (above.group.clone(), SCOPE_COLUMN.to_owned());
    Ok(Some(Scoping { origin, group, column, parent: Some(parent.stream.clone()), by, gained: None }))
}

pub fn declare(table: Oid, stream: &str, scoping: &Scoping) -> Result<()> {
    let streams = catalog::known_streams()?;
    let taken = streams.iter().find(|one| group_of(one) == Some(&scoping.group));
    if let Some(taken) = taken.filter(|_| catalog::scoped_with("group", &scoping.group).is_ok_and(|all| all.is_empty()))
    {
        return Err(unfit(table, &format!("stream \"{taken}\" is no scope"))?.hint("Choose another group.").into());
    }
    if stream.contains('/') {
        return Err(unfit(table, "the name of its stream has a slash")?.hint("Give it the option stream.").into());
    }
    // Links stop carrying the table's own stream.
    transaction::with(|t| t.peers_changed = true);
    let entry = serde_json::json!({ "stream": stream, "group": scoping.group, "parent": scoping.parent, "gained": scoping.gained.is_some() });
    catalog::define_for_table(SCOPES_LISTED, catalog::SCOPES_KEY, &entry)?;
    catalog::define_for_table(TABLE_SCOPED, stream, scoping)
}

/// Gives a child its scope column.
pub fn add_column(table: Oid, scoping: Option<&Scoping>) -> Result<()> {
    if scoping.is_some_and(|it| it.parent.is_some()) { catalog::add_scope_column(table) } else { Ok(()) }
}

/// Runs before the rows of a table are first compared with its scopes.
pub fn prepare(tracked: &Tracked) -> Result<()> {
    let Some(Scoping { group, parent, .. }) = tracked.scoping() else { return Ok(()) };
    spi::as_owner(catalog::lock_streams)?;
    if let Some(other) = with_other_owner(tracked.table, group)? {
        let why = format!("\"{other}\" of its group has another owner");
        return Err(unfit(tracked.table, &why)?.hint("Give it that owner, or another group.").into());
    }
    for part in tracked.parts()? {
        if !catalog::is_history(part.stream_table()?)? && blank_copies::has_written(part.stream_name())? {
            let why = format!("stream \"{}\" has the name of one of its scopes", part.stream_name());
            return Err(unfit(tracked.table, &why)?.hint("Copy its events to another stream, and drop it.").into());
        }
    }
    streams::adopt_all(tracked, true)?;
    let Some(parent) = parent else { return Ok(()) };
    partition::lock_leaves(tracked.table, pg_sys::ShareRowExclusiveLock)?;
    if let Some(parent) = table::of_stream(parent)? {
        // No row moves until its session knows of this child.
        partition::lock_leaves(parent, pg_sys::ShareLock)?;
        table::invalidate(parent);
        Family::of(tracked)?;
    }
    if !catalog::is_empty(tracked.table)? {
        Family::of(tracked)?.map_or(Ok(()), |family| in_replica_mode(Oid::INVALID, || family.kinship()?.fill()))?;
    }
    catalog::create_scope_triggers(tracked.table)
}

/// Raises an error if a table's scope column cannot name streams.
pub fn refuse_unfit(tracked: &Tracked) -> Result<()> {
    use pg_sys::{INT2OID, INT4OID, INT8OID, TEXTOID, UUIDOID, VARCHAROID};
    let Some(scoping) = tracked.scoping() else { return Ok(()) };
    let types = if scoping.parent.is_some() {
        &[TEXTOID][..]
    } else {
        &[TEXTOID, VARCHAROID, INT2OID, INT4OID, INT8OID, UUIDOID]
    };
    let why = match tracked.scope_column() {
        None => "must exist, and cannot be generated",
        Some(column) if scoping.parent.is_some() && column.name != SCOPE_COLUMN => "must keep its name",
        Some(column) if !types.contains(&column.base.0) => "must be a text, an integer or a UUID",
        Some(column) if column.is_sum || column.is_series => "cannot be a sum or a series",
        _ if tracked.declarations.choices().exclude.contains(&scoping.column) => "cannot be excluded",
        _ => return Ok(()),
    };
    Err(unfit(tracked.table, &format!("its scope column \"{}\" {why}", scoping.column))?.into())
}

/// Runs after ALTER TABLE. `computed` are the columns whose values USING has replaced.
pub fn after_migration(before: &Tracked, now: &Tracked, computed: &[String]) -> Result<()> {
    // A dump may be older than the scopes.
    if now.is_blank() {
        return Ok(());
    }
    refuse_unfit(now)?;
    let Some((old, new)) = before.scope_column().zip(now.scope_column()) else {
        return Ok(());
    };
    if computed.contains(&new.name) || !old.prints_like(new) {
        return Err(unfit(now.table, "the new type could change the scopes of its rows")?.into());
    }
    if Family::of(before).is_ok() {
        Family::of(now)?;
    }
    children::of(now)?.iter().try_for_each(|child| Family::of(child).map(drop))?;
    let Some(other) = now.scoping().map(|it| with_other_owner(now.table, &it.group)).transpose()?.flatten() else {
        return streams::adopt_all(now, true);
    };
    let message =
        format!("table {} has another owner than \"{other}\" of its group", catalog::quoted_table(now.table)?);
    boundary::warning_with_hint(message, "Give them one owner. Their scopes keep the former one until then.")?;
    streams::adopt_all(now, false)
}

/// Returns the own stream of a table in the group whose owner is not that of this table.
fn with_other_owner(table: Oid, group: &str) -> Result<Option<String>> {
    let owner = spi::owner_of(table)?;
    for other in catalog::scoped_with("group", group)? {
        if table::of_stream(&other)?.map(spi::owner_of).transpose()?.is_some_and(|it| it != owner) {
            return Ok(Some(other));
        }
    }
    Ok(None)
}

fn unfit(table: Oid, why: &str) -> Result<Error> {
    Ok(Error::new(state::WRONG_OBJECT, format!("cannot track table {}: {why}", catalog::quoted_table(table)?)))
}

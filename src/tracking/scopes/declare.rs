//! Gives a table its scopes, and keeps migrations from taking them away.

use crate::apply::in_replica_mode;
use crate::catalog::{self, QualifiedName, SCOPE_COLUMN, TABLE_SCOPED};
use crate::error::{Error, Result, state};
use crate::pg::{partition, spi};
use crate::tracking::declarations::Scoping;
use crate::tracking::options::definitions;
use crate::tracking::scopes::children::{self, Family};
use crate::tracking::scopes::choice::Choice;
use crate::tracking::scopes::streams;
use crate::tracking::table::{self, Tracked};
use gundb_core::SiteId;
use pgrx::pg_sys::{self, Oid};

/// Tells all sites of the scopes of a table that is being begun, whose properties are the names of its columns.
pub fn begin(table: Oid, stream: &str, origin: SiteId, choice: Option<&Choice>) -> Result<()> {
    let place = catalog::qualified_name(table)?;
    let Some(choice) = choice else {
        if definitions::for_each_table(&place.schema)?.scope.is_none() {
            return Ok(());
        }
        let hint = "Use gundb.track_schema() at the site that begins tables, which asks for the scopes of each.";
        return Err(unfit(table, "its schema has scopes")?.hint(hint).into());
    };
    let Some(scoping) = scoping(table, origin, choice, |name| name.to_owned())? else { return Ok(()) };
    declare(table, stream, &scoping)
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
    Ok(Some(Scoping { origin, group, column, parent: Some(parent.stream.clone()), by }))
}

pub fn declare(table: Oid, stream: &str, scoping: &Scoping) -> Result<()> {
    let streams = catalog::current_streams()?;
    let taken = streams.iter().find(|one| catalog::group_of(&one.name) == Some(&scoping.group));
    if let Some(taken) = taken.filter(|_| catalog::scoped_with("group", &scoping.group).is_ok_and(|all| all.is_empty()))
    {
        return Err(unfit(table, &format!("stream \"{}\" is no scope", taken.name))?
            .hint("Choose another group.")
            .into());
    }
    if stream.contains('/') {
        return Err(unfit(table, "the name of its stream has a slash")?.hint("Give it the option stream.").into());
    }
    add_column(table, Some(scoping))?;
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
    for other in catalog::scoped_with("group", group)? {
        if table::of_stream(&other)?
            .map(spi::owner_of)
            .transpose()?
            .is_some_and(|it| spi::owner_of(tracked.table).ok() != Some(it))
        {
            let why = format!("\"{other}\" of its group has another owner");
            return Err(unfit(tracked.table, &why)?.hint("Give it that owner, or another group.").into());
        }
    }
    streams::adopt_all(tracked)?;
    let Some(parent) = parent else { return Ok(()) };
    partition::lock_leaves(tracked.table, pg_sys::ShareRowExclusiveLock)?;
    if let Some(parent) = table::of_stream(parent)? {
        // No row moves until its session knows of this child.
        partition::lock_leaves(parent, pg_sys::ShareLock)?;
        table::invalidate(parent);
        Family::of(tracked)?;
    }
    if !catalog::is_empty(tracked.table)? {
        Family::of(tracked)?.map_or(Ok(()), |family| in_replica_mode(Oid::INVALID, || family.kinship.fill()))?;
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
    refuse_unfit(now)?;
    let Some((old, new)) = before.scope_column().zip(now.scope_column()).filter(|_| !now.is_blank()) else {
        return Ok(());
    };
    if computed.contains(&new.name) || !old.prints_like(new) {
        return Err(unfit(now.table, "the new type could change the scopes of its rows")?.into());
    }
    if Family::of(before).is_ok() {
        Family::of(now)?;
    }
    children::of(now)?.iter().try_for_each(|child| Family::of(child).map(drop))?;
    streams::adopt_all(now)
}

fn unfit(table: Oid, why: &str) -> Result<Error> {
    Ok(Error::new(state::WRONG_OBJECT, format!("cannot track table {}: {why}", catalog::quoted_table(table)?)))
}

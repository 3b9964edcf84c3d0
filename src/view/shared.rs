//! Makes this site's views follow the shared definitions: builds, alters and drops them.
//!
//! Must hold: each definition is carried out once, so a view that was dropped here stays away until its next version.
//! Nothing that a user has made is replaced or dropped; the view then stays as it is, and health says why.

use crate::catalog::{self, QualifiedName, Share, ViewRecord};
use crate::error::{Error, Failure, Result, state};
use crate::pg::advisory;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::spi::{self, as_table_owner};
use crate::view::alter;
use crate::view::declare::{build_new, drop_view, refuse_at_work, warn_if_read_twice};
use crate::view::table::ViewTable;
use gundb_core::view::shared::{Content, SharedView, SharedViews};
use gundb_core::view::{Definition, KeyPart};
use pgrx::pg_sys::{self, Oid};

/// Keeps others from defining or following a shared view until the end of the transaction.
pub fn lock(name: &str) -> Result<()> {
    advisory::lock_name("gundb", name)
}

/// Returns the table of a stream, if this site has one.
pub fn stream_table(stream: &str) -> Result<Option<Oid>> {
    Ok(catalog::streams()?.into_iter().find(|table| table.name == stream).map(|table| table.table))
}

/// Returns true if this site has yet to carry out a definition.
pub fn is_open(shared: &SharedView, share: &Share) -> Result<bool> {
    Ok(share.settled.as_ref() != Some(&shared.data)
        && (share.relation.is_some() || stream_table(&shared.stream)?.is_some()))
}

/// Returns the names of the shared views whose definitions this site has yet to carry out, and can read.
pub fn open_names() -> Result<Vec<String>> {
    let mut names = Vec::new();
    for shared in catalog::shared_views()?.iter().filter(|shared| !matches!(shared.content, Content::Unreadable(_))) {
        names.extend(is_open(shared, &catalog::share(&shared.name)?)?.then(|| shared.name.clone()));
    }
    Ok(names)
}

/// Carries out the current definition of a view for the worker. Returns false, and records why, if that fails.
pub fn try_follow(name: &str) -> Result<bool> {
    lock(name)?;
    let (all, share) = (catalog::shared_views()?, catalog::share(name)?);
    if all.current(name).is_none_or(|shared| share.settled.as_ref() == Some(&shared.data)) {
        return Ok(true);
    }
    let problem = match attempt(LockTimeout::Short, || follow(&all, name)) {
        Ok(Ok(_)) => return Ok(true),
        Ok(Err(why)) => why.reason,
        // An attempt rolls back after gundb's own errors too, such as for a name that is taken, but passes them on.
        Err(Failure::Own(error)) => error.message,
        Err(fatal) => return Err(fatal),
    };
    if share.problem.as_ref() != Some(&problem) {
        catalog::put_share(name, &Share { problem: Some(problem), ..share })?;
    }
    Ok(false)
}

/// Carries out the current definition of a view, whose name is [locked](lock). Returns its table, if it has one.
pub fn follow(all: &SharedViews, name: &str) -> Result<Option<Oid>> {
    let Some(shared) = all.current(name) else { return Ok(None) };
    let local = local_view(all, shared)?;
    let relation = match (&shared.content, local) {
        (Content::Unreadable(why), _) => return Err(unreadable(shared, why).into()),
        (Content::Withdrawn, None) => None,
        (Content::Withdrawn, Some(local)) => drop_unless_extended(&local).map(|()| None)?,
        (Content::Defined(definition), local) => Some(bring_to(shared, definition, local)?),
    };
    catalog::put_share(name, &Share { relation, settled: Some(shared.data.clone()), problem: None })?;
    Ok(relation)
}

pub fn unreadable(shared: &SharedView, why: &str) -> Error {
    Error::new(state::INVALID_PARAMETER, format!("cannot read version {}: {why}", shared.version))
}

/// Returns the place of a shared view's table: beside that of its stream.
pub fn place_of(shared: &SharedView, stream: Oid) -> Result<QualifiedName> {
    Ok(QualifiedName { schema: catalog::qualified_name(stream)?.schema, table: shared.name.clone() })
}

/// Returns this site's view for a shared one, locked against changes: the one that it has made, or an equal one in its
/// place.
fn local_view(all: &SharedViews, shared: &SharedView) -> Result<Option<ViewTable>> {
    let made = catalog::share(&shared.name)?.relation;
    let relation = match (made, stream_table(&shared.stream)?) {
        (None, Some(stream)) => spi::with_latest_snapshot(|| catalog::find_table(&place_of(shared, stream)?))?,
        (made, _) => made,
    };
    let is_it = |record: &ViewRecord| {
        made.is_some() || record.reducer.is_none() && all.has_definition(&shared.name, &record.definition())
    };
    let find = || Ok::<_, Failure>(relation.map(catalog::view_of_table).transpose()?.flatten().filter(is_it));
    let Some(record) = find()? else { return Ok(None) };
    catalog::lock(record.relation, pg_sys::ShareUpdateExclusiveLock)?;
    // The view may have changed during the wait.
    find()?.map(ViewTable::read).transpose()
}

fn bring_to(shared: &SharedView, definition: &Definition, local: Option<ViewTable>) -> Result<Oid> {
    let stream = catalog::table_of(&shared.stream)?;
    let wanted = ViewTable::read(ViewRecord::of(definition.clone()))?;
    let (mut place, mut owner) = (place_of(shared, stream)?, spi::owner_of(stream)?);
    if let Some(local) = local {
        if local.record.definition() == *definition {
            return Ok(local.relation);
        }
        refuse_at_work(&local)?;
        let key = |view: &ViewTable| {
            Vec::from_iter(view.view.key.0.iter().map(|KeyPart { name, datum_type, .. }| (name.clone(), *datum_type)))
        };
        if local.record.stream == definition.stream && key(&local) == key(&wanted) {
            let wanted = wanted.with_table(local.relation, local.number);
            warn_if_read_twice(&wanted)?;
            return as_table_owner(local.relation, || alter::replace(&local, &wanted)).map(|()| local.relation);
        }
        // The owner of the old table may have no business with another stream.
        if local.record.stream == definition.stream {
            (place, owner) = (catalog::qualified_name(local.relation)?, spi::owner_of(local.relation)?);
        }
        drop_unless_extended(&local)?;
    }
    advisory::lock_name(&place.schema, &place.table)?;
    if let Some(taken) = spi::with_latest_snapshot(|| catalog::find_table(&place))? {
        let label = catalog::table_label(taken)?;
        return Err(Error::new(b"42P07", format!("relation {label} already exists, and is not this view"))
            .hint("Rename or drop it, or give the view another name.")
            .into());
    }
    let made = as_table_owner(stream, || build_new(&place, wanted))?;
    catalog::reserve_for(made, owner).map(|()| made)
}

fn drop_unless_extended(view: &ViewTable) -> Result<()> {
    refuse_at_work(view)?;
    let columns = view.view.key.0.len() + view.view.columns.0.len();
    if catalog::can_refuse(&view.view, view.relation)? || catalog::has_additions(view.relation, columns)? {
        let label = catalog::table_label(view.relation)?;
        let message =
            format!("cannot drop view {label}, because it has indexes, privileges or other additions of yours");
        let hint = "Drop it with SELECT gundb.drop_view('name'); if you can do without them.";
        return Err(Error::new(state::DEPENDENT_OBJECTS, message).hint(hint).into());
    }
    drop_view(view)
}

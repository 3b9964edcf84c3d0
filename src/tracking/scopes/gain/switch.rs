//! The hub gives a tracked table scopes, and each site *switches* its rows from the old stream to them.
//!
//! Unsafe: relations, rows.

use crate::catalog;
use crate::error::{Error, Result, internal, state};
use crate::log::run;
use crate::pg::scan::Visibility;
use crate::pg::spi::{self, as_table_owner};
use crate::pg::{advisory, boundary};
use crate::state::{drop_permission, transaction};
use crate::tracking::capture::all_rows::with_relation;
use crate::tracking::capture::running_statements::{are_written, refuse_unfinished};
use crate::tracking::capture::trigger;
use crate::tracking::declare::refusal;
use crate::tracking::declare::schema::drift::list;
use crate::tracking::keys::series;
use crate::tracking::merge;
use crate::tracking::migrations::first_values;
use crate::tracking::partitions::hidden;
use crate::tracking::past::forget::{tracked_by, values_of_key};
use crate::tracking::past::histories::with_histories;
use crate::tracking::scopes::children::Family;
use crate::tracking::scopes::choice::Choice;
use crate::tracking::scopes::gain::placement::{if_valid, is_held};
use crate::tracking::scopes::gain::{first_rows, holdovers};
use crate::tracking::scopes::{declare, strays, streams};
use crate::tracking::table::declarations::{Declarations, Gained, Scoping};
use crate::tracking::table::row_text::Content;
use crate::tracking::table::{self, Part, Tracked};
use crate::view::lock;
use gundb_core::stream_name::group_of;
use gundb_core::{StreamId, quantity};
use pgrx::pg_sys::{self, Oid};
use std::rc::Rc;

const HAS_PENDING_ROWS: &str = "it cannot gain scopes while gundb.pending lists rows of it";

/// Returns the reason why a table cannot gain scopes now. Rows that wait for a lock are left to [`declare`].
pub fn obstacle(tracked: &Tracked) -> Result<Option<String>> {
    let readers = catalog::readers_of(&tracked.stream)?;
    Ok(Some(if !readers.is_empty() {
        format!("with scopes, its stream gets no more events. First drop {}", readers.join(", "))
    } else if spi::with_latest_snapshot(|| catalog::has_failed_rows(tracked.table))? {
        HAS_PENDING_ROWS.to_owned()
    } else if first_values::stale(tracked).next().is_some()
        || !first_values::undecided(tracked).is_empty()
        || awaits_cut(tracked)?
    {
        "it cannot gain scopes until its rows are settled; see gundb.health".to_owned()
    } else {
        return Ok(None);
    }))
}

fn awaits_cut(part: &Tracked) -> Result<bool> {
    Ok(spi::with_latest_snapshot(|| catalog::awaited_cut(StreamId::of_name(part.stream_name())))?.is_some())
}

/// Keeps writers and deliveries out of tables, and readers too out of children, which get a column.
pub fn lock(tables: &[(Rc<Tracked>, bool)]) -> Result<()> {
    let mut locks = Vec::new();
    for (tracked, is_child) in tables {
        refusal::refuse_stranger(tracked.table)?;
        refuse_unfinished(tracked.table)?;
        let mode = if *is_child { pg_sys::AccessExclusiveLock } else { pg_sys::ExclusiveLock };
        locks.extend(lock::tree(tracked.table, mode)?.into_iter().chain([lock::appenders(tracked.stream_table()?)]));
    }
    trigger::write_all()?;
    lock::briefly(&locks, || Ok(()))
}

/// Gives scopes to a table that has been [locked](lock), at the hub.
pub fn declare(table: Oid, choice: &Choice) -> Result<()> {
    // Deliveries that were under way have met the locks, and left their rows delayed.
    merge::retry(table)?;
    trigger::write_all()?;
    let before = table::find(table)?.ok_or_else(|| internal("a tracked table is not tracked"))?;
    let refuse = |why: &str| {
        let message = format!("cannot give scopes to table {}", catalog::quoted_table(table)?);
        Err(Error::new(state::WRONG_STATE, message).because(why).into())
    };
    let Some(origin) = before.declarations.origin else { return refuse("it has not joined the other sites yet") };
    obstacle(&before)?.map_or(Ok(()), |why| refuse(&why))?;
    if !spi::with_latest_snapshot(|| catalog::delayed_row_keys(before.id()))?.is_empty() {
        return refuse(HAS_PENDING_ROWS);
    }
    let property = |name: &str| before.all_columns().find(|it| it.name == name).map_or(name, |it| &it.declared).into();
    let Some(scoping) = declare::scoping(table, origin, choice, property)? else { return Ok(()) };
    let gained = Gained { covered: holdovers::held(&before)?, at: run::next_stamp()? };
    let scoping = Scoping { gained: Some(gained.clone()), ..scoping };
    declare::declare(table, &before.stream, &scoping)?;
    let tracked = divide(&before, &scoping)?;
    if let Some(family) = Family::of(&tracked)? {
        if !hidden::ranges(&family.parent)?.is_empty() {
            return refuse("its parent has hidden rows, whose partitions must be attached first");
        }
        if family.referring().any(|by| tracked.excluded.iter().any(|other| other.place == by.place)) {
            return refuse("a column that leads to its parent is excluded");
        }
    }
    append_first_rows(&tracked, &gained, &[])
}

/// Appends the first rows, and takes from leftovers the scope that their column was filled with.
fn append_first_rows(tracked: &Tracked, gained: &Gained, returned: &[Part]) -> Result<()> {
    let (table, append) = (tracked.table, || first_rows::append(tracked, gained, returned));
    let leftovers = as_table_owner(table, || spi::with_latest_snapshot(append))?;
    let Some(family) = Family::of(tracked)?.filter(|_| !leftovers.is_empty()) else { return Ok(()) };
    drop_triggers(table)?;
    leftovers.iter().try_for_each(|key| family.clear_scope(&values_of_key(&tracked.with_part(Part::Own), key)?))?;
    catalog::create_scope_triggers(table)?;
    create_triggers(tracked)?;
    let (label, rows) = (catalog::quoted_table(table)?, quantity(leftovers.len() as u64, "row"));
    let message = format!("table {label} has {rows} without a scope, whose parent was replaced by another row");
    let hint = format!("{} SELECT * FROM gundb.orphans({});", strays::ADVICE, catalog::quote_literal(&label));
    boundary::warning_with_hint(message, hint)
}

/// Lets the scope column be set without events.
fn drop_triggers(table: Oid) -> Result<()> {
    as_table_owner(table, || drop_permission::allowed(|| catalog::drop_track_triggers(table, None)))
}

fn create_triggers(tracked: &Tracked) -> Result<()> {
    let (table, arguments) = (tracked.table, &tracked.arguments);
    as_table_owner(table, || catalog::create_track_triggers(table, tracked.stream_table()?, arguments))?;
    series::ensure_trigger(tracked)
}

/// Returns a table whose changes go to its scopes from now on.
fn divide(before: &Tracked, scoping: &Scoping) -> Result<Rc<Tracked>> {
    let (table, arguments) = (before.table, &before.arguments);
    if scoping.parent.is_some() {
        drop_triggers(table)?;
    }
    declare::add_column(table, Some(scoping))?;
    note_switch(&before.stream, scoping)?;
    table::invalidate(table);
    // SAFETY: the relation is open.
    let tracked = with_relation(table, |relation| unsafe { table::describe(relation, arguments.clone(), None) })?;
    declare::refuse_unfit(&tracked)?;
    declare::prepare(&tracked)?;
    create_triggers(&tracked)?;
    are_written()?;
    first_values::publish(&tracked, gundb_core::SiteId(scoping.origin), first_values::Proposals::new())?;
    catalog::delete_delayed_rows(Some(table))?;
    catalog::clear_contested(Some(table))?;
    catalog::skip_search(table)?;
    first_values::reread(&tracked)
}

fn note_switch(stream: &str, scoping: &Scoping) -> Result<()> {
    let Some(gained) = &scoping.gained else { return Ok(()) };
    if !catalog::Feature::OldStreams.is_installed() {
        let message = "scopes need version 0.5.0 of the extension; run ALTER EXTENSION gundb UPDATE";
        return Err(Error::new(state::WRONG_STATE, message).into());
    }
    transaction::with(|t| t.peers_changed = true);
    catalog::set_copied_events(stream, &gained.covered)
}

/// Runs before a table joins its history. One that has never followed the old stream has no need to switch.
pub fn before_join(stream: &str, is_back: bool) -> Result<()> {
    let declarations = Declarations::read(stream)?;
    let Some(scoping) = declarations.declared_scoping() else { return Ok(()) };
    let parent = scoping.parent.as_deref().map(tracked_by).transpose()?.flatten();
    parent.filter(|parent| parent.declarations.gaining.is_some()).map(|parent| catch_up(&parent)).transpose()?;
    if is_back || declarations.origin.is_none() { note_switch(stream, scoping) } else { Ok(()) }
}

/// Returns true if a table has yet to switch, or has holdovers to copy.
pub fn is_due(tracked: &Tracked) -> Result<bool> {
    let has_gained = tracked.declarations.gained().is_some() && !tracked.is_blank();
    Ok(tracked.declarations.gaining.is_some() || has_gained && !holdovers::open_lanes(tracked)?.is_empty())
}

/// Switches the tables of a table's group, and copies their holdovers. Returns false if some of that must wait.
pub fn catch_up(one: &Tracked) -> Result<bool> {
    let group = one.declarations.declared_scoping().map(|it| &it.group);
    Ok(catalog::groups_after_backup()?.iter().all(|other| Some(other) != group) && catch_up_now(one)?)
}

/// Like [`catch_up`], also at a restored hub, where a person must first look at the links.
pub fn catch_up_now(one: &Tracked) -> Result<bool> {
    let (mut due, group) = (Vec::new(), one.declarations.declared_scoping().map_or("", |it| &it.group));
    for name in catalog::scoped_with("group", group)? {
        let Some(tracked) = tracked_by(&name)? else { continue };
        due.extend(is_due(&tracked)?.then_some(tracked));
    }
    let switching = |it: &Rc<Tracked>| Some((Rc::clone(it), it.declarations.gaining.as_ref()?.parent.is_some()));
    lock(&Vec::from_iter(due.iter().filter_map(switching)))?;
    let streams = catalog::current_streams()?;
    let held = streams.iter().filter(|stream| group_of(&stream.name) == Some(group));
    let held = Vec::from_iter(held.map(|stream| Part::Scope(stream.name.clone())));
    let parent = |tracked: &Tracked| tracked.declarations.declared_scoping()?.parent.clone();
    while let Some(at) = due.iter().position(|it| due.iter().all(|other| Some(&other.stream) != parent(it).as_ref())) {
        let tracked = first_values::reread(&due.remove(at))?;
        catalog::lock(tracked.table, pg_sys::RowExclusiveLock)?;
        advisory::lock_rows(tracked.table, pg_sys::ExclusiveLock)?;
        match &tracked.declarations.gaining {
            Some(scoping) => switch(&*divide(&tracked, scoping)?, &held)?,
            None => copy(&tracked)?.into_iter().try_for_each(|(stream, keys)| merge::refresh(&stream, keys, None))?,
        }
    }
    if one.declarations.gaining.is_some() && streams::is_hub(one)? {
        warn_of_remade(&*first_values::reread(one)?, &held)?;
    }
    is_due(&*first_values::reread(one)?).map(|is_due| !is_due)
}

fn warn_of_remade(tracked: &Tracked, returned: &[Part]) -> Result<()> {
    let remade = tracked.parts()?.into_iter().filter(|part| !returned.contains(&part.part));
    let names = Vec::from_iter(remade.map(|part| part.stream_name().to_owned()));
    if names.is_empty() {
        return Ok(());
    }
    let message = format!("no site has brought back {}, so the rows are those of the backup", list(&names));
    boundary::warning_with_hint(message, "Rows that were deleted or moved since then are there again. Look for them.")
}

fn copy(tracked: &Tracked) -> Result<holdovers::Copied> {
    as_table_owner(tracked.table, || spi::with_latest_snapshot(|| holdovers::copy(tracked)))
}

/// Makes a table's rows those of the scopes that this site holds.
fn switch(tracked: &Tracked, returned: &[Part]) -> Result<()> {
    for part in tracked.parts()? {
        with_histories(&part, Visibility::Latest, |scope| scope.refuse_incomplete())?;
    }
    // A hub that was restored may be the only site with the rows of a scope.
    if let Some(gained) = tracked.declarations.gained()
        && streams::is_hub(tracked)?
    {
        append_first_rows(tracked, gained, returned)?;
    }
    copy(tracked)?;
    let mut content = Content::of(tracked);
    merge::remove_where(&tracked.with_part(Part::Own), |row| {
        // SAFETY: a row of the table.
        let (part, key) = unsafe { (tracked.part_of(row), content.key(row)?) };
        let Some(part) = if_valid(part)? else { return Ok(true) };
        Ok(!is_held(&part)? || with_histories(&part, Visibility::Latest, |scope| Ok(scope.of(&key)?.row().is_none()))?)
    })?;
    merge::rewrite_all(tracked, None)
}

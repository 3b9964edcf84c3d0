//! Statements that change tables: what was changed before them becomes events first, and a tracked table keeps its key
//! and the names that events have for its columns.
//!
//! Must hold: a column keeps its name in events for as long as it exists, so a renamed column keeps its history. No
//! later column gets that name, so sites that run the same migrations agree on the names.
//!
//! Unsafe: relation descriptors.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::log::restore;
use crate::pg::spi::{self, as_table_owner};
use crate::pg::{advisory, partition, sequence};
use crate::state::{stream, transaction};
use crate::tracking::capture::commit_trigger;
use crate::tracking::capture::running_statements::{are_written, unfinished_tables};
use crate::tracking::capture::trigger::write_all;
use crate::tracking::conflicts::checked_sums;
use crate::tracking::declare::refusal;
use crate::tracking::keys::ledger::Keys;
use crate::tracking::keys::own_keys::{self, Turn};
use crate::tracking::keys::{ranges, series};
use crate::tracking::migrations::parse_tree::{self, Statement};
use crate::tracking::migrations::{altered_values, first_values, key_guard};
use crate::tracking::partitions::ddl::{self as partitions, Task};
use crate::tracking::partitions::hidden;
use crate::tracking::past::untracked_tables;
use crate::tracking::scopes;
use crate::tracking::table::column::Column;
use crate::tracking::table::declarations::declare_name;
use crate::tracking::table::row_key::key_places;
use crate::tracking::table::{self, Tracked};
use pgrx::pg_sys::{self, Oid};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

/// The work that is left for after a statement. It has nothing to drop if the statement fails.
#[derive(Clone, Copy, Default)]
pub struct Afterwards {
    /// The tracked table that it alters.
    altered: Option<Oid>,
    rewrites: bool,
    /// The trigger function of tracked tables, if the statement may drop the key of one.
    guards_keys: Option<Oid>,
    /// The sequence that it alters.
    sequence: Option<Oid>,
    /// The key of its entry in `TASKS`.
    tasks: Option<usize>,
    /// True if it may rename the tables in `UNTRACKED`.
    renames: bool,
}

/// A tracked table as it was before a statement that alters it.
struct Before {
    tracked: Rc<Tracked>,
    /// The name that a new stream for it would have had.
    name: String,
    was_fit: bool,
    statement: Statement,
}

thread_local! {
    /// The entry of a failed statement stays until the table is altered again.
    static BEFORE: RefCell<BTreeMap<u32, Before>> = const { RefCell::new(BTreeMap::new()) };
    /// The work on partitions, by the address of the statement. That of a failed one stays until the address is reused.
    static TASKS: RefCell<BTreeMap<usize, Vec<Task>>> = const { RefCell::new(BTreeMap::new()) };
    /// The tables that are no longer tracked, with their streams, as they were before the last statement that renames.
    static UNTRACKED: RefCell<Vec<(Oid, String)>> = const { RefCell::new(Vec::new()) };
}

/// Runs before a utility statement. Returns what [`after`] needs, if it is to be called.
///
/// # Safety
/// `node` is a node of the parser's making, or null.
pub unsafe fn before(node: *const pg_sys::Node, is_subcommand: bool) -> Result<Option<Afterwards>> {
    // SAFETY: reads a flag.
    if node.is_null() || !unsafe { pg_sys::IsTransactionState() } {
        return Ok(None);
    }
    // SAFETY: the caller's promise.
    let Some(mut statement) = (unsafe { parse_tree::read(node)? }) else { return Ok(None) };
    let function = catalog::find_extension()?.map(|extension| extension.track_function);
    let Some(function) = function.filter(|function| *function != Oid::INVALID) else { return Ok(None) };
    if let Some(stream) = statement.tracks.as_ref().filter(|_| !spi::is_own_ddl()) {
        refuse_old_copy(stream)?;
    }
    if let Some(history) = statement.guards.filter(|_| !spi::is_own_ddl())
        && catalog::may_own(history)?
    {
        catalog::revoke_defaults(history)?;
    }
    if statement.adds_code {
        return commit_trigger::queue().map(|()| None);
    }
    if let Some((table, name)) = &statement.policy {
        catalog::make_room_for_policy(*table, name)?;
    }
    if let Some(sequence) = statement.sequence {
        // Within ALTER TABLE, the table's own turn comes when the whole statement is done.
        let afterwards = Afterwards { sequence: Some(sequence), ..Afterwards::default() };
        return Ok((!is_subcommand && !spi::is_own_ddl() && catalog::Feature::ColumnNotes.is_installed())
            .then_some(afterwards));
    }
    for relative in &statement.relatives {
        if catalog::is_tracked(*relative)? {
            return Err(refusal::made_unfit(*relative, "it would be part of an inheritance tree")?.into());
        }
    }
    let mut locked = Vec::new();
    loop {
        let tables = spi::with_latest_snapshot(|| partitions::lock(&statement))?;
        if core::mem::replace(&mut locked, tables) == locked {
            break;
        }
        // SAFETY: the caller's promise.
        statement = unsafe { parse_tree::read(node)? }.unwrap_or(statement);
    }
    let tasks = spi::with_latest_snapshot(|| partitions::before(&statement))?;
    let tasks = (!tasks.is_empty()).then(|| {
        TASKS.with_borrow_mut(|all| all.insert(node.addr(), tasks));
        node.addr()
    });
    let renames = statement.renames && !spi::is_own_ddl() && catalog::Feature::ColumnNotes.is_installed();
    if renames {
        statement.altered.map_or(Ok(()), refuse_new_sequence_name)?;
        UNTRACKED.set(untracked_tables::with_streams(statement.altered)?);
    }
    if !needs_events_first(&statement)? {
        return Ok((tasks.is_some() || renames).then(|| Afterwards { tasks, renames, ..Afterwards::default() }));
    }
    write_all()?;
    if let Some(dropped) = statement.tables.as_ref().filter(|_| statement.drops_tables) {
        let mut tracked = catalog::tracked_tables()?.into_iter().filter(|(table, _)| dropped.contains(table));
        tracked.try_for_each(|(_, stream)| catalog::mark_table_dropped(&stream))?;
    }
    // SAFETY: the caller's promise.
    unsafe { key_guard::refuse_drop(node)? };
    let guards_keys = (statement.cascades && key_guard::first_without_key(function)?.is_none()).then_some(function);
    let mut afterwards =
        Afterwards { rewrites: statement.rewrites, guards_keys, tasks, renames, ..Afterwards::default() };
    if let Some(tracked) = statement.altered.map(key_guard::find_with_key).transpose()?.flatten() {
        let (table, name) = (tracked.table, catalog::stream_name_of_table(tracked.table)?);
        let was_fit = objection(table)?.is_none();
        BEFORE.with_borrow_mut(|before| before.insert(table.to_u32(), Before { tracked, name, was_fit, statement }));
        afterwards.altered = Some(table);
    }
    Ok(Some(afterwards))
}

/// Returns whether a statement may change a tracked table, or the versions of its rows. Partitions come and go without
/// that, so a transaction can delete rows, change the partitions and insert the rows again without making events.
fn needs_events_first(statement: &Statement) -> Result<bool> {
    let Some(tables) = &statement.tables else { return Ok(true) };
    for &table in tables {
        // A tracked table of a version before 0.4.0 may be among the descendants.
        let has_heirs = !partition::is_partitioned(table) && catalog::has_children(table)?;
        let is_rewritten = statement.rewrites_partition && partitions::is_part_of_tracked(table)?;
        if has_heirs
            || is_rewritten
            || catalog::is_any_tracked(&partition::tree(table)?)?
            || catalog::is_history(table)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Runs after a utility statement.
pub fn after(Afterwards { altered, rewrites, guards_keys, sequence, tasks, renames }: Afterwards) -> Result<()> {
    if renames {
        UNTRACKED.take().iter().try_for_each(|(table, stream)| untracked_tables::note(*table, stream))?;
    }
    for task in tasks.and_then(|key| TASKS.with_borrow_mut(|all| all.remove(&key))).unwrap_or_default() {
        partitions::after(task)?;
    }
    if sequence.is_some() && !restore::is_open() {
        ranges::maintain_all()?;
    }
    for table in
        sequence.filter(|it| *it != Oid::INVALID).map(catalog::tables_of_sequence).transpose()?.unwrap_or_default()
    {
        confine_sequences(table)?;
    }
    let unfinished = rewrites.then(unfinished_tables).transpose()?;
    if unfinished.is_some_and(|tables| transaction::with(|t| t.changes.are_only_of(&tables))) {
        are_written()?;
    }
    if let Some(table) = guards_keys.map(key_guard::first_without_key).transpose()?.flatten() {
        return Err(key_is_fixed(table)?.into());
    }
    let before = altered.and_then(|table| BEFORE.with_borrow_mut(|before| before.remove(&table.to_u32())));
    let Some(Before { tracked: before, name, was_fit, statement }) = before else { return Ok(()) };
    // SAFETY: the relation is open while it is read.
    unsafe {
        let relation = pg_sys::try_relation_open(before.table, pg_sys::AccessShareLock as i32);
        if relation.is_null() {
            return Ok(());
        }
        let columns = table::column_names(relation);
        let key = key_places(relation);
        pg_sys::relation_close(relation, pg_sys::NoLock as i32);
        let had = before.key.iter().map(|column| before.columns[*column].place).collect::<Vec<_>>();
        if key.ok().as_ref() != Some(&had) {
            return Err(key_is_fixed(before.table)?.into());
        }
        keep_properties(&before, &columns)?;
    }
    let Some(now) = table::find(before.table)? else { return Ok(()) };
    if was_fit && let Some(why) = objection(now.table)? {
        return Err(refusal::made_unfit(now.table, &why)?.into());
    }
    for column in now.columns.iter().filter(|column| column.is_sum) {
        let was_fit = |old: &Column| old.place == column.place && refusal::refuse_sum(&before, old).is_ok();
        if before.columns.iter().any(was_fit) {
            refusal::refuse_sum(&now, column)?;
        }
    }
    for column in now.columns.iter().filter(|column| column.is_series) {
        if before.column(&column.declared).is_some_and(|old| series::refuse_column(&before, old).is_ok()) {
            series::refuse_column(&now, column)?;
        }
    }
    scopes::declare::after_migration(&before, &now, &statement.computed)?;
    checked_sums::tell_of_checks(Some(&before), &now)?;
    if now.declarations.is_shared()? {
        refuse_new_values(&before, &now, &statement)?;
    } else if !statement.computed.is_empty() {
        hidden::refuse_computing(&now)?;
    }
    if let Some(history) = stream::table_by_name(&now.stream)? {
        if statement.changes_owner {
            catalog::adopt_history(history, now.table)?;
        }
        catalog::follow_row_security(history, now.table)?;
    }
    let new_name = catalog::stream_name_of_table(now.table)?;
    if new_name != name && now.declarations.origin.is_some() {
        declare_name(&now.stream, &new_name)?;
    }
    if advisory::try_lock_rows(now.table) {
        catalog::hasten_delayed_rows(now.table)?;
    }
    let Some(origin) = now.declarations.origin else {
        // The worker looks whether a blank copy can join now.
        transaction::with(|t| t.peers_changed |= !spi::is_own_ddl());
        return Ok(());
    };
    if now.layout(origin) != before.layout(origin) {
        altered_values::share_columns(&before, &now, origin)?;
    }
    if !altered_values::follow_types(&before, &*first_values::reread(&now)?, &statement)? {
        return Err(key_is_fixed(now.table)?.into());
    }
    if statement.changes_sequences { confine_sequences(now.table) } else { Ok(()) }
}

/// Puts the sequences of a shared table back into this site's blocks, before anybody can draw a key of another site's.
fn confine_sequences(table: Oid) -> Result<()> {
    let is_divided =
        |tracked: &Tracked| Result::Ok(tracked.options().is_interleaved() || tracked.declarations.is_shared()?);
    match table::find(table)? {
        Some(tracked) if is_divided(&tracked)? && !restore::is_open() && !catalog::is_being_restored()? => {
            own_keys::maintain(&tracked, Turn::Migration).map(drop)
        }
        _ => Ok(()),
    }
}

/// Raises an error if a relation is an interleaved sequence that sites know by its name. Under another name, this site
/// would give out blocks of the keys that the others still draw.
fn refuse_new_sequence_name(relation: Oid) -> Result<()> {
    let users = if sequence::bounds(relation).is_some() { catalog::tables_of_sequence(relation)? } else { Vec::new() };
    for tracked in users.into_iter().filter_map(|table| table::find(table).transpose()) {
        let tracked = tracked?;
        for one in catalog::sequences_of(tracked.table)?.into_iter().filter(|one| one.oid == relation) {
            let Keys { sequence, name, ledger, .. } = Keys::of(one)?;
            if name == sequence.label && ledger.interleaving().is_some() && tracked.declarations.is_shared()? {
                return Err(Error::new(state::IMMUTABLE, format!("cannot rename interleaved sequence {name}"))
                    .detail("No single column owns it, so sites divide its keys by its name.")
                    .hint("Keep its name and schema.")
                    .into());
            }
        }
    }
    Ok(())
}

/// Raises an error if the trigger of a dropped table comes back, as from `pg_dump -t`. The rows and sequences would be
/// those of the dump, and the next insert would replace a newer row at all sites.
fn refuse_old_copy(stream: &str) -> Result<()> {
    if !catalog::is_table_dropped(stream)? || stream::table_by_name(stream)?.is_none() {
        return Ok(());
    }
    Err(Error::new(state::WRONG_STATE, format!("cannot track a restored table by the history \"{stream}\" as it is"))
        .detail("The history may have newer rows than the table.")
        .hint("Call gundb.track_table() for the table, which compares the two.")
        .into())
}

/// Returns the reason why a table cannot be tracked.
fn objection(table: Oid) -> Result<Option<String>> {
    Ok(refusal::objection(table, &catalog::trackable(table)?, "")?.map(|(why, _)| why))
}

fn key_is_fixed(table: Oid) -> Result<Error> {
    let label = catalog::quoted_table(table)?;
    Ok(Error::new(state::IMMUTABLE, format!("cannot change the primary key of tracked table {label}"))
        .detail("The key says which events belong to a row. Without a primary key, the replica identity is the key.")
        .hint(format!("Stop tracking it first: SELECT gundb.untrack_table({});", catalog::quote_literal(&label))))
}

/// Raises an error if a change of type has given rows keys or values that their events do not have.
fn refuse_new_values(before: &Tracked, now: &Tracked, statement: &Statement) -> Result<()> {
    let is_computed = |column: &&Column| statement.computed.contains(&column.name);
    let mut keys = before.key.iter().zip(&now.key).map(|(old, new)| (&before.columns[*old], &now.columns[*new]));
    if keys.any(|(old, new)| is_computed(&new) || !old.prints_like(new)) {
        return Err(key_is_fixed(now.table)?.into());
    }
    let Some(Column { name, .. }) = now.value_columns().find(is_computed) else { return Ok(()) };
    let label = catalog::quoted_table(now.table)?;
    Err(Error::new(state::IMMUTABLE, format!("cannot compute column \"{name}\" of shared table {label} by USING"))
        .detail("That makes no events, and other sites go on writing values of the old kind.")
        .hint("Add a column, fill it by gundb.once('name', 'UPDATE ...'), then drop the old one.")
        .into())
}

/// Makes the trigger's arguments say what events call the columns, if they have changed.
fn keep_properties(before: &Tracked, columns: &BTreeMap<usize, String>) -> Result<()> {
    let dropped = before.dropped_properties();
    // DROP TYPE ... CASCADE drops columns without a change of the arguments.
    let noted = catalog::column_bases(&before.stream)?.into_iter().map(|(property, _)| property).collect::<Vec<_>>();
    // The last layout may be from after the backup that this site was restored from, so it is only the second best.
    let is_noted = before.properties.values().all(|(_, property)| noted.contains(property));
    let declared =
        before.declarations.own_layout()?.filter(|_| !is_noted).into_iter().flat_map(|it| it.columns.values());
    let present = before.properties.values().map(|(_, property)| property);
    let used = dropped.chain(&noted).chain(declared).chain(present).cloned().collect();
    let kept =
        columns.iter().map(|(place, name)| (name.clone(), before.properties.get(place).map(|had| had.1.clone())));
    let arguments = table::arguments_for(&before.stream, kept.collect(), used);
    if arguments == before.arguments {
        return Ok(());
    }
    as_table_owner(before.table, || catalog::replace_track_arguments(before.table, &arguments))
}

//! Statements that add, alter or remove partitions.
//!
//! Must hold: whether a root is tracked is decided under the statement's own locks, which `track_table` waits for.

use crate::catalog::{self, PartitionRange};
use crate::error::{Error, Result, state};
use crate::log::restore;
use crate::pg::partition::{self, Partition};
use crate::pg::{relation, spi, wal};
use crate::state::drop_permission;
use crate::tracking::declare::refusal;
use crate::tracking::migrations::key_guard;
use crate::tracking::migrations::parse_tree::{PartitionChange, Statement};
use crate::tracking::partitions::{attach, detach};
use crate::tracking::table::Tracked;
use pgrx::pg_sys::{self, Oid};
use std::rc::Rc;

/// The work that is left for after a statement.
pub enum Task {
    /// Joins the partitions of a parent other than these.
    Join { parent: Oid, earlier: Vec<Oid> },
    /// Makes a plain table of one that was detached. `unsure` is its range if it was hidden without a look at its rows.
    Release { root: Oid, table: Oid, unsure: Option<PartitionRange> },
    /// Checks a partition that was altered or referred to.
    Check(Oid),
    /// Fails if a root has lost one of these partitions, which come with their names.
    Keep { root: Oid, partitions: Vec<(Oid, String)> },
}

/// Takes the first locks of a statement that may add or remove partitions. Returns the tables that it has locked. While
/// it waited, their names may have passed to others, or they may have been attached.
pub fn lock(statement: &Statement) -> Result<Vec<Oid>> {
    let (mut tables, mut mode) = (Vec::new(), pg_sys::AccessExclusiveLock);
    match statement.partition {
        _ if wal::is_in_recovery() => {}
        Some(PartitionChange::Add { parent, lock })
            if catalog::is_tracked(partition::root(parent)?)? && catalog::owns_table(parent, false)? =>
        {
            (tables, mode) = (vec![parent], lock);
        }
        Some(PartitionChange::Detach { parent, table, is_concurrent }) if catalog::owns_table(parent, false)? => {
            (tables, mode) = (vec![parent], lock_of_detach(is_concurrent));
            tables.extend((partition::path(table)?.get(1) == Some(&parent)).then_some(table));
        }
        None if statement.drops_tables => {
            for &table in statement.tables.iter().flatten() {
                if catalog::owns_table(table, true)? {
                    tables.extend(partition::path(table)?.into_iter().take(2).rev());
                }
            }
        }
        _ => {}
    }
    tables.iter().try_for_each(|table| catalog::lock(*table, mode))?;
    Ok(tables)
}

fn lock_of_detach(is_concurrent: bool) -> u32 {
    if is_concurrent { pg_sys::ShareUpdateExclusiveLock } else { pg_sys::AccessExclusiveLock }
}

/// Runs before a statement.
pub fn before(statement: &Statement) -> Result<Vec<Task>> {
    match statement.partition {
        Some(PartitionChange::Add { parent, .. }) => {
            return Ok(vec![Task::Join { parent, earlier: partition::children(parent)? }]);
        }
        Some(PartitionChange::Detach { parent, table, is_concurrent }) => {
            return before_detach(parent, table, is_concurrent).map(Vec::from_iter);
        }
        None => {}
    }
    let dropped = statement.tables.as_deref().filter(|_| statement.drops_tables).unwrap_or_default();
    dropped.iter().try_for_each(|table| before_drop(*table, dropped))?;
    let mut tasks = Vec::new();
    for &table in statement.altered.iter().chain(&statement.referenced) {
        if is_part_of_tracked(table)? && catalog::unfit_partition(table)?.is_none() {
            tasks.push(Task::Check(table));
        }
    }
    if statement.takes_tables_along {
        for (root, _) in catalog::tracked_tables()?.into_iter().filter(|(root, _)| partition::is_partitioned(*root)) {
            // The lock keeps others from dropping partitions meanwhile.
            catalog::lock(root, pg_sys::AccessShareLock)?;
            let named = partition::tree(root)?.into_iter().map(|one| Ok((one, catalog::quoted_table(one)?)));
            tasks.push(Task::Keep { root, partitions: named.collect::<Result<_>>()? });
        }
    }
    Ok(tasks)
}

/// Returns whether a table is a partition of a tracked one.
pub fn is_part_of_tracked(table: Oid) -> Result<bool> {
    let root = partition::root(table)?;
    Ok(root != table && catalog::is_tracked(root)?)
}

fn before_detach(parent: Oid, table: Oid, is_concurrent: bool) -> Result<Option<Task>> {
    if !catalog::owns_table(parent, false)? {
        return Ok(None);
    }
    let mut unsure = None;
    if let Some(tracked) = lock_if_tracked(parent, table, lock_of_detach(is_concurrent))? {
        unsure = detach::leave(&tracked, table, is_concurrent)?.filter(|_| is_concurrent);
        catalog::note_detached(table, &tracked.stream, &tracked.key_names())?;
    }
    Ok(Some(Task::Release { root: partition::root(parent)?, table, unsure }))
}

fn before_drop(table: Oid, dropped: &[Oid]) -> Result<()> {
    let path = partition::path(table)?;
    if path.len() == 1 || path[1..].iter().any(|above| dropped.contains(above)) || !catalog::owns_table(table, true)? {
        return Ok(());
    }
    let Some(tracked) = lock_if_tracked(path[1], table, pg_sys::AccessExclusiveLock)? else { return Ok(()) };
    detach::leave(&tracked, table, Partition::of(table)?.is_detaching).map(drop)
}

/// Takes the locks of a statement that removes a partition, in PostgreSQL's order. Returns the root if it is tracked.
fn lock_if_tracked(parent: Oid, table: Oid, mode: u32) -> Result<Option<Rc<Tracked>>> {
    catalog::lock(parent, mode)?;
    if partition::path(table)?.get(1) != Some(&parent) || !is_part_of_tracked(table)? {
        return Ok(None);
    }
    partition::lock_leaves(table, mode)?;
    key_guard::find_with_key(partition::root(parent)?)
}

/// Runs after the statement.
pub fn after(task: Task) -> Result<()> {
    relation::show_own_changes();
    // DETACH CONCURRENTLY leaves no snapshot.
    spi::with_latest_snapshot(|| match task {
        Task::Join { parent, earlier } => {
            let is_new = |table: &Oid| partition::is_changed_here(*table) && !earlier.contains(table);
            partition::children(parent)?.into_iter().filter(is_new).try_for_each(join)
        }
        Task::Release { root, table, unsure } => {
            drop_permission::allowed(|| catalog::drop_truncate_triggers(table))?;
            let Some(range) = unsure else { return Ok(()) };
            key_guard::find_with_key(root)?.map_or(Ok(()), |tracked| detach::end_if_empty(&tracked, table, &range))
        }
        Task::Check(table) => refuse_unfit(table),
        Task::Keep { root, partitions } => {
            let lost = partitions.iter().find(|(table, _)| partition::exists(root) && !partition::exists(*table));
            let Some((_, label)) = lost else { return Ok(()) };
            let root = catalog::quoted_table(root)?;
            let message = format!("cannot drop partition {label} of tracked table {root} along with other objects");
            Err(Error::new(state::IMMUTABLE, message).hint(format!("Drop it first: DROP TABLE {label};")).into())
        }
    })
}

fn join(table: Oid) -> Result<()> {
    if !is_part_of_tracked(table)? {
        return Ok(());
    }
    refuse_unfit(table)?;
    catalog::create_truncate_triggers(table)?;
    let Some(tracked) = key_guard::find_with_key(partition::root(table)?)? else { return Ok(()) };
    catalog::note_attached(table, &tracked.stream)?;
    if restore::is_open() { Ok(()) } else { attach::join(&tracked, table) }
}

fn refuse_unfit(table: Oid) -> Result<()> {
    let Some(why) = refusal::objection_to_partitions(table)? else { return Ok(()) };
    Err(refusal::made_unfit(partition::root(table)?, &why)?.into())
}

//! A partition that was attached or created joins the history, and gets the rows that were hidden or delayed.
//!
//! Must hold: the transaction's noted changes do not become events here. Tools move rows by DELETE, ATTACH and INSERT,
//! and a row that is deleted and inserted again would add to its sums again.
//!
//! Unsafe: rows.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::advisory;
use crate::pg::partition::{self, Partition};
use crate::pg::scan::Visibility;
use crate::settings;
use crate::state::changes::{First, Origin};
use crate::state::partitions::Tid;
use crate::state::transaction;
use crate::tracking::capture::running_statements::{next_command, refuse_unfinished};
use crate::tracking::capture::{all_rows, unsent_changes};
use crate::tracking::declare::begin::Snapshot;
use crate::tracking::declare::blank_copies;
use crate::tracking::declare::differences::{ByRow, by_row};
use crate::tracking::declare::join::Joiner;
use crate::tracking::merge;
use crate::tracking::migrations::first_values;
use crate::tracking::partitions::placement::{self, Placement};
use crate::tracking::partitions::{hidden, reveal};
use crate::tracking::past::histories::each_history;
use crate::tracking::past::untracked_tables;
use crate::tracking::scopes::appenders::Appenders;
use crate::tracking::scopes::children::Family;
use crate::tracking::table::Tracked;
use crate::tracking::table::row_text::Content;
use crate::tracking::table::row_versions::Versions;
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::{self, Oid};
use std::collections::HashSet;
use std::ops::ControlFlow;

/// Runs after the statement that has made a table a partition.
pub fn join(tracked: &Tracked, table: Oid) -> Result<()> {
    refuse_unfinished(tracked.table)?;
    let leaves = partition::lock_leaves(table, pg_sys::AccessExclusiveLock)?;
    refuse_early_rows(tracked, &leaves)?;
    let add = |leaf: &Oid| transaction::with(|t| t.changes.partitions.add(*leaf));
    let numbers = leaves.iter().map(add).collect::<Result<Vec<_>>>()?;
    let has_rows = all_rows::exist_in(&leaves)?;
    if has_rows {
        blank_copies::before_write(tracked)?;
        unsent_changes::before_write(&*first_values::reread(tracked)?)?;
    } else if blank_copies::awaited_site(tracked)?.is_some() {
        return Ok(());
    }
    // Until the commit, a delivery would not know the partition.
    advisory::lock_rows(tracked.table, pg_sys::ExclusiveLock)?;
    let tracked = &*first_values::reread(tracked)?;
    let mut overlapping = Vec::new();
    if Partition::of(table)?.default_level.is_none() && !hidden::ranges(tracked)?.is_empty() {
        let range = hidden::condition(tracked, &hidden::range_of(tracked, table)?)?;
        overlapping.extend(hidden::ranges(tracked)?.iter().filter(|one| one.condition.may_overlap(&range)));
    }
    reveal::as_of_now(tracked, || {
        let delayed =
            if reveal::awaits_cut(tracked)? { Vec::new() } else { catalog::delayed_row_streams(tracked.table)? };
        if !has_rows && delayed.is_empty() && overlapping.is_empty() {
            return Ok(());
        }
        let changed = changed_keys(tracked)?;
        if has_rows {
            by_row(tracked, Visibility::Latest, |rows| give_rows(rows, table, &numbers, &changed))?;
        }
        let is_wanted = |key: &str, leaf| leaves.contains(&leaf) && !changed.contains(key);
        let delayed = if delayed.is_empty() { Vec::new() } else { tracked.parts_among(|| Ok(Some(delayed)))? };
        each_history(&delayed, Visibility::Latest, |histories| {
            merge::fill(histories, |write| {
                catalog::delayed_row_keys(histories.tracked.id())?.iter().try_for_each(|key| {
                    match placement::of_key(tracked, key)? {
                        Placement::In(leaf) if is_wanted(key, leaf) => write(key),
                        _ => Ok(()),
                    }
                })
            })
        })?;
        reveal::ranges(tracked, &overlapping, is_wanted)
    })?;
    let command = next_command();
    transaction::with(|t| numbers.iter().for_each(|number| t.changes.partitions.set_joined_before(*number, command)));
    Ok(())
}

/// Raises an error if an event trigger has written to new partitions. Those rows would get two events each.
fn refuse_early_rows(tracked: &Tracked, leaves: &[Oid]) -> Result<()> {
    let has_notes = transaction::with(|t| {
        let partitions = &t.changes.partitions;
        let is_new = |number| leaves.contains(&partitions.table(number)) && partitions.saved(number).is_none();
        t.changes.unwritten(tracked.table).iter().any(|note| is_new(note.tid.partition))
    });
    let message = "cannot write to a partition of a tracked table within the statement that adds it";
    if has_notes { Err(Error::new(state::OBJECT_IN_USE, message).into()) } else { Ok(()) }
}

/// Returns the keys of the rows that this transaction has changed or deleted, without having written their events.
fn changed_keys(tracked: &Tracked) -> Result<HashSet<String>> {
    let notes = transaction::with(|t| t.changes.unwritten(tracked.table).to_vec());
    let mut content = Content::of(tracked);
    let mut memory = PgMemoryContexts::new("gundb changed rows");
    // SAFETY: the relation is open, and these are its rows. A key needs no memory of the context.
    all_rows::with_relation(tracked.table, |relation| unsafe {
        let mut versions = Versions::of_notes(relation, &notes)?;
        let mut keys = HashSet::new();
        for note in notes.iter().filter(|note| note.origin == Origin::Existed) {
            let Some(version) = versions.at(note.tid) else { continue };
            keys.insert(memory.switch_to(|_| content.key(&versions.row(&version)))?);
            memory.reset();
        }
        Ok(keys)
    })
}

/// Appends events for the rows that the history does not know, and fails if others differ from it. Rows whose keys are
/// `changed` are only noted, so that the commit compares them with the rows that they replace.
fn give_rows(all: &mut ByRow, table: Oid, numbers: &[u16], changed: &HashSet<String>) -> Result<()> {
    let tracked = all.content.tracked;
    let label = catalog::quoted_table(table)?;
    let forgotten = untracked_tables::forgotten_keys(tracked)?;
    let mut joiner = Joiner::new(tracked, &[])?;
    let (mut appenders, family) = (Appenders::new(), Family::of(tracked)?);
    for &number in numbers {
        let leaf = transaction::with(|t| t.changes.partitions.table(number));
        let default_level = Partition::of(leaf)?.default_level;
        // SAFETY: the snapshot is registered, and these are rows of the table.
        unsafe {
            all_rows::each_in(tracked.table, leaf, Snapshot::latest()?.get(), |row, tid| {
                default_level.map_or(Ok(()), |level| hidden::refuse_row(tracked, row, level))?;
                let key = all.content.key(row)?;
                family.iter().try_for_each(|family| family.refuse_stray(row, &label))?;
                if changed.contains(&key) {
                    let note = First { tid: Tid { partition: number, ..tid }, origin: Origin::Attached };
                    settings::with_context(|context| {
                        transaction::with(|t| t.changes.add(tracked.table, note, context))
                    });
                } else if forgotten.contains(&key) {
                    return Err(has_forgotten_row(&label, &key).into());
                } else if let Some(event) =
                    all.with(row, &key, |_, content, history| joiner.meet(content, &key, row, history))?
                {
                    appenders.of_row(tracked, row)?.push(event)?;
                }
                Ok(ControlFlow::Continue(()))
            })?;
        }
    }
    joiner.refuse_partition(&label)?;
    joiner.warn_of_closed_history()?;
    appenders.flush()
}

fn has_forgotten_row(label: &str, key: &str) -> Error {
    Error::new(state::WRONG_STATE, format!("table {label} has a row that was forgotten"))
        .detail(format!("Its key is \"{key}\"."))
        .hint("Delete the row, or give it a new key if it is another one. Then attach the table again.")
}

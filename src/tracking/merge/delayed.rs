//! Further attempts at delayed rows. Clashes are settled here, so in a later transaction than the one that brought
//! them.

use crate::catalog;
use crate::error::Result;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::scan::Visibility;
use crate::pg::{advisory, partition, spi};
use crate::state::deferred::DeferredWork;
use crate::state::shared;
use crate::tracking::merge::batch::{self, Batch};
use crate::tracking::merge::job::Job;
use crate::tracking::merge::queue::{self, Queue};
use crate::tracking::merge::row::Lack;
use crate::tracking::merge::target::Triggers;
use crate::tracking::merge::writer::with_writer;
use crate::tracking::merge::{clash, own_values, swap};
use crate::tracking::past::histories::{Histories, with_histories};
use crate::tracking::table::{self, Tracked};
use gundb_core::StreamId;
use pgrx::pg_sys::{self, Oid};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum rounds in one transaction. A row that gives way may clash with its earlier value, which takes another.
const ROUNDS_MAX: usize = 32;

/// Tries the delayed rows of a table that are due, unless the table is locked.
pub fn retry_due(table: Oid) -> Result<()> {
    if !batch::try_lock(table)? {
        return Ok(());
    }
    let Some(tracked) = table::find(table)? else { return catalog::delete_delayed_rows(Some(table)) };
    let origin = tracked.declarations.origin;
    let is_apart = origin.is_none() || tracked.declarations.origins().any(|other| Some(other) != origin);
    let mut due = Vec::new();
    for part in delayed_parts(&tracked)? {
        if partition::try_lock(part.stream_table()?, pg_sys::RowExclusiveLock) {
            due.push((catalog::due_row_keys(part.id(), is_apart)?, part));
        }
    }
    write_parts(&due)
}

/// Tries the rows again that have met those of another scope, so that a move is whole when its delivery commits.
pub fn retry_displaced(table: Oid) -> Result<()> {
    if !shared::database()?.deferred(DeferredWork::TableRows).may_exist() || !batch::try_lock(table)? {
        return Ok(());
    }
    let Some(tracked) = table::find(table)? else { return Ok(()) };
    let due = delayed_parts(&tracked)?.into_iter().map(|part| Ok((catalog::due_row_keys(part.id(), true)?, part)));
    across_parts(&due.collect::<Result<Vec<_>>>()?)
}

/// Tries delayed rows of several parts, which may wait for each other's keys and unique values. Settles no clash.
fn across_parts(parts: &[(Vec<String>, Tracked)]) -> Result<()> {
    let try_keys = |part: &Tracked, keys: Vec<String>| {
        with_histories(part, Visibility::Latest, |histories| {
            if histories.is_incomplete()? {
                return Ok(BTreeMap::new());
            }
            let mut batch = Batch::new(histories);
            keys.into_iter().try_for_each(|key| batch.add(Job::new(key, Lack::Listed)))?;
            batch.finish()
        })
    };
    let blocked = parts.iter().map(|(keys, part)| Ok((part, try_keys(part, keys.clone())?)));
    let mut blocked = blocked.collect::<Result<Vec<_>>>()?;
    blocked.retain(|(_, rows)| !rows.is_empty());
    if blocked.len() < 2 {
        return Ok(());
    }
    let moving = blocked.iter().flat_map(|(_, rows)| rows.keys().cloned()).collect();
    let keys = swap::candidates(blocked.iter().flat_map(|(_, rows)| rows), &moving);
    let swap = || {
        let mut written = Vec::new();
        for (part, rows) in &blocked {
            let own = rows.keys().filter(|key| keys.contains(*key));
            let write = |histories: &Histories| {
                with_writer(part, Triggers::Replica, |writer| swap::write(writer, histories, own))
            };
            written.push((part, with_histories(part, Visibility::Latest, write)?));
        }
        written
            .iter()
            .try_for_each(|(part, rows)| with_writer(part, Triggers::Replica, |writer| swap::index(writer, rows)))
    };
    if keys.is_empty() || attempt(LockTimeout::Short, swap)?.is_err() {
        return Ok(());
    }
    // That ends their entries among the delayed rows.
    blocked.iter().try_for_each(|(part, rows)| try_keys(part, rows.keys().cloned().collect()).map(drop))
}

/// Tries these delayed rows, and settles their clashes.
fn write_parts(parts: &[(Vec<String>, Tracked)]) -> Result<()> {
    if parts.iter().filter(|(keys, _)| !keys.is_empty()).count() > 1 {
        across_parts(parts)?;
    }
    parts.iter().try_for_each(|(keys, part)| write(part, keys))?;
    own_values::restore(parts.first().map(|(_, part)| part.table).as_slice())
}

fn delayed_parts(tracked: &Tracked) -> Result<Vec<Tracked>> {
    if tracked.is_divided() {
        // Such entries are made without a look at the table, while that is locked.
        catalog::delete_delayed_rows_in(StreamId::of_name(&tracked.stream))?;
    }
    tracked.parts_among(|| catalog::delayed_row_streams(tracked.table).map(Some))
}

/// Tries all delayed rows of a table, and returns how many are no longer delayed. The transaction has no changes of the
/// table that are not events yet.
pub fn retry(table: Oid) -> Result<usize> {
    let delayed = |part| spi::with_latest_snapshot(|| catalog::delayed_row_keys(part));
    if delayed(table.into())?.is_empty() {
        return Ok(0);
    }
    catalog::lock(table, pg_sys::RowExclusiveLock)?;
    advisory::lock_rows(table, pg_sys::ExclusiveLock)?;
    let Some(tracked) = table::find(table)? else { return Ok(0) };
    let before = delayed(table.into())?.len();
    let parts = delayed_parts(&tracked)?.into_iter().map(|part| Ok((delayed(part.id())?, part)));
    write_parts(&parts.collect::<Result<Vec<_>>>()?)?;
    Ok(before.saturating_sub(delayed(table.into())?.len()))
}

fn write(tracked: &Tracked, keys: &[String]) -> Result<()> {
    if keys.is_empty() {
        return Ok(());
    }
    queue::write_tables(&mut [(tracked.table, keys)], keys.len() as u64, |queue, _, keys| {
        write_in(queue, tracked, keys)
    })
}

fn write_in(queue: &Queue, tracked: &Tracked, keys: &[String]) -> Result<()> {
    with_histories(tracked, Visibility::Latest, |histories| {
        if histories.is_incomplete()? {
            return Ok(());
        }
        let mut keys = BTreeSet::from_iter(keys.iter().cloned());
        for round in 1.. {
            let mut batch = Batch::appending(histories).queueing(queue)?;
            let lack = if round == 1 { Lack::Listed } else { Lack::Anything };
            keys.into_iter().try_for_each(|key| batch.add(Job::new(key, lack)))?;
            keys = batch.finish()?.into_keys().collect();
            if keys.is_empty() || round == ROUNDS_MAX {
                break;
            }
            let mut yielded = clash::settle(histories, &keys)?;
            if yielded.is_empty() {
                break;
            }
            keys.append(&mut yielded);
        }
        Ok(())
    })
}

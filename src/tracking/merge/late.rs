//! Further attempts at late rows. Clashes are settled here, so in a later transaction than the one that brought them.

use crate::catalog;
use crate::error::Result;
use crate::pg::scan::Visibility;
use crate::pg::{advisory, spi};
use crate::tracking::histories::with_histories;
use crate::tracking::merge::batch::{self, Batch};
use crate::tracking::merge::clash;
use crate::tracking::merge::job::Job;
use crate::tracking::merge::queue::{self, Queue};
use crate::tracking::merge::row::Lack;
use crate::tracking::table::{self, Tracked};
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;

/// Maximum rounds in one transaction. A row that gives way may clash with its earlier value, which takes another.
const ROUNDS_MAX: usize = 32;

/// Tries the late rows of a table that are due, unless the table is locked.
pub fn retry_due(table: Oid) -> Result<()> {
    if !batch::try_lock(table)? {
        return Ok(());
    }
    let Some(tracked) = table::find(table)? else { return catalog::delete_late_rows(Some(table)) };
    // SAFETY: conditional, so it never waits.
    if !unsafe { pg_sys::ConditionalLockRelationOid(tracked.stream_table()?, pg_sys::RowExclusiveLock as i32) } {
        return Ok(());
    }
    let origin = tracked.declarations.origin;
    let is_apart = origin.is_none() || tracked.declarations.origins().any(|other| Some(other) != origin);
    write(&tracked, catalog::due_row_keys(table, is_apart)?)
}

/// Tries all late rows of a table, and returns how many are no longer late. The transaction has no changes of the table
/// that are not events yet.
pub fn retry(table: Oid) -> Result<usize> {
    let late = || spi::with_latest_snapshot(|| catalog::late_row_keys(table));
    if late()?.is_empty() {
        return Ok(0);
    }
    catalog::lock(table, pg_sys::RowExclusiveLock)?;
    advisory::lock_rows(table, pg_sys::ExclusiveLock)?;
    let Some(tracked) = table::find(table)? else { return Ok(0) };
    let keys = late()?;
    let before = keys.len();
    write(&tracked, keys)?;
    Ok(before.saturating_sub(late()?.len()))
}

fn write(tracked: &Tracked, keys: Vec<String>) -> Result<()> {
    if keys.is_empty() {
        return Ok(());
    }
    queue::write_tables(&mut [(tracked.table, &keys)], keys.len() as u64, |queue, _, keys| {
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
            keys = batch.finish()?;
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

//! Brings rows back from hidden ranges, and ends the ranges that hide no row any more.
//!
//! Keys are texts in the history, so finding those of a range means reading all of it.
//!
//! Must hold: no events arrive meanwhile.
//!
//! Unsafe: rows.

use crate::catalog;
use crate::error::Result;
use crate::pg::partition::{self, Partition};
use crate::pg::scan::Visibility;
use crate::pg::{advisory, spi};
use crate::state::step::NamedRange;
use crate::tracking::capture::all_rows;
use crate::tracking::capture::running_statements::are_written;
use crate::tracking::capture::trigger::write_all;
use crate::tracking::declare::begin::Snapshot;
use crate::tracking::merge;
use crate::tracking::migrations::first_values;
use crate::tracking::partitions::hidden;
use crate::tracking::partitions::placement::{self, Placement};
use crate::tracking::past::histories::{Histories, each_history, incomplete_scope, with_histories};
use crate::tracking::table::row_text::{Content, Row};
use crate::tracking::table::{self, HiddenRange, Part, Tracked};
use pgrx::pg_sys::{self, Oid};
use std::collections::HashSet;
use std::ops::ControlFlow;

/// Writes the rows of these ranges that are no longer hidden, if `is_wanted` says so for their key and partition. Those
/// without a partition become delayed.
pub fn ranges(tracked: &Tracked, ranges: &[&HiddenRange], is_wanted: impl Fn(&str, Oid) -> bool) -> Result<()> {
    if ranges.is_empty() {
        return Ok(());
    }
    let mut hides_rows = vec![false; ranges.len()];
    let mut fill = |histories: &Histories, write: &mut dyn FnMut(&str) -> Result<()>| {
        histories.refuse_incomplete()?;
        histories.each(None, |key, changes| {
            let locate = |row: &Row, placement| Ok((numbers_with(ranges, row)?, placement));
            match placement::with_key(tracked, key, locate)?.filter(|(numbers, _)| !numbers.is_empty()) {
                Some((numbers, Placement::Hidden)) if histories.history(changes).row().is_some() => {
                    numbers.into_iter().for_each(|number| hides_rows[number] = true);
                }
                Some((_, Placement::In(leaf))) if is_wanted(key, leaf) => write(key)?,
                Some((_, Placement::Nowhere)) => write(key)?,
                _ => {}
            }
            Ok(())
        })
    };
    as_of_now(tracked, || {
        each_history(&tracked.parts()?, Visibility::Latest, |all| merge::fill(all, |write| fill(all, write)))
    })?;
    let mut ended = ranges.iter().zip(hides_rows).filter(|(_, hides_rows)| !hides_rows);
    ended.try_for_each(|(one, _)| hidden::set(tracked, &one.range, false))
}

/// Ends a range that this transaction has hidden. Its rows go to the default partition, or become delayed.
pub fn without_partition(named: &NamedRange) -> Result<()> {
    let Some(before) = table::of_stream(&named.stream)?.map(table::find).transpose()?.flatten() else { return Ok(()) };
    write_all()?;
    advisory::lock_rows(before.table, pg_sys::ExclusiveLock)?;
    let ended = Vec::from_iter(hidden::ranges(&before)?.iter().filter(|one| one.range.bounds == named.bounds));
    ended.iter().try_for_each(|one| hidden::set(&before, &one.range, false))?;
    ranges(&*first_values::reread(&before)?, &ended, |_, _| true)?;
    are_written()
}

/// Returns the numbers of the ranges whose conditions a key's row meets.
fn numbers_with(ranges: &[&HiddenRange], row: &Row) -> Result<Vec<usize>> {
    let mut numbers = Vec::new();
    for (number, range) in ranges.iter().enumerate() {
        // SAFETY: the conditions name only columns of the key.
        numbers.extend(unsafe { range.condition.holds_for(&row.values, &row.nulls)? }.then_some(number));
    }
    Ok(numbers)
}

/// Deals with the hidden ranges of a history that a table takes up, which may have other partitions by now, or none.
/// Otherwise the rows that it lacks would count as deleted.
pub fn after_pause(tracked: &Tracked) -> Result<()> {
    catalog::note_attached(tracked.table, &tracked.stream)?;
    let all = Vec::from_iter(hidden::ranges(tracked)?);
    if all.is_empty() {
        return Ok(());
    }
    as_of_now(tracked, || {
        let mut content = Content::of(tracked);
        let mut present = HashSet::new();
        for leaf in partition::leaves(tracked.table)? {
            let default_level = Partition::within(tracked.table, leaf)?.and_then(|one| one.default_level);
            // SAFETY: the snapshot is registered, and these are rows of the table.
            unsafe {
                all_rows::each_in(tracked.table, leaf, Snapshot::latest()?.get(), |row, _| {
                    if !numbers_with(&all, row)?.is_empty() {
                        default_level.map_or(Ok(()), |level| hidden::refuse_row(tracked, row, level))?;
                        present.insert(content.key(row)?);
                    }
                    Ok(ControlFlow::Continue(()))
                })?;
            }
        }
        ranges(tracked, &all, |key, _| !present.contains(key))
    })
}

/// Returns the partitions that a restore has attached again, as their DETACH CONCURRENTLY was unfinished in the dump.
pub fn reattached(tracked: &Tracked) -> Result<Vec<Oid>> {
    let mut found = Vec::new();
    for one in if tracked.is_partitioned { catalog::detached_tables(Some(&tracked.stream))? } else { Vec::new() } {
        let is_attached = || Partition::of(one.table).map(|it| it.root == tracked.table && !it.is_detaching);
        found.extend((partition::root(one.table)? == tracked.table && is_attached()?).then_some(one.table));
    }
    Ok(found)
}

/// Brings the rows of [`reattached`] partitions up to date. The transaction has no changes that are not events yet.
pub fn after_restore(tracked: &Tracked) -> Result<()> {
    if reattached(tracked)?.is_empty() {
        return Ok(());
    }
    partition::lock_leaves(tracked.table, pg_sys::ShareRowExclusiveLock)?;
    advisory::lock_rows(tracked.table, pg_sys::ExclusiveLock)?;
    let (tables, all) = (reattached(tracked)?, Vec::from_iter(hidden::ranges(tracked)?));
    tables.iter().try_for_each(|table| catalog::note_attached(*table, &tracked.stream))?;
    ranges(tracked, &all, |_, leaf| tables.contains(&leaf))?;
    are_written()
}

/// Runs `f` as the table's owner, with a new snapshot.
pub fn as_of_now(tracked: &Tracked, f: impl FnOnce() -> Result<()>) -> Result<()> {
    spi::as_table_owner(tracked.table, || spi::with_latest_snapshot(f))
}

/// Returns true if a table's rows are not known, since it waits for a cut.
pub fn awaits_cut(tracked: &Tracked) -> Result<bool> {
    Ok(incomplete_scope(tracked, Visibility::Latest)?.is_some()
        || with_histories(&tracked.with_part(Part::Own), Visibility::Latest, |own| own.is_incomplete())?)
}

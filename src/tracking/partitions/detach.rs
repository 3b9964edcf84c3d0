//! A partition that is about to be detached or dropped. If it has rows, its range becomes hidden.
//!
//! Must hold: the range is recorded before the statement runs, so it commits with the first of the two transactions of
//! DETACH CONCURRENTLY.
//!
//! Unsafe: relations.

use crate::catalog::{self, PartitionRange};
use crate::error::{Error, Failure, Result, state};
use crate::pg::advisory;
use crate::pg::partition::{self, Partition};
use crate::state::step::NamedRange;
use crate::state::transaction;
use crate::tracking::capture::all_rows;
use crate::tracking::capture::running_statements::refuse_unfinished;
use crate::tracking::capture::trigger::write_all;
use crate::tracking::partitions::{hidden, reveal};
use crate::tracking::table::Tracked;
use crate::tracking::table::row_versions::Versions;
use pgrx::pg_sys::{self, Oid};

/// Runs before the statement, with its locks. Returns the range if it hides it.
pub fn leave(tracked: &Tracked, table: Oid, is_concurrent: bool) -> Result<Option<PartitionRange>> {
    refuse_unfinished(tracked.table)?;
    let leaves = partition::leaves(table)?;
    let number = |leaf: &Oid| transaction::with(|t| t.changes.partitions.number(*leaf));
    let mut noted = leaves.iter().map(number).collect::<Result<Vec<_>>>()?;
    let notes = transaction::with(|t| t.changes.unwritten(tracked.table).to_vec());
    noted.retain(|number| notes.iter().any(|note| note.tid.partition == *number));
    // During DETACH CONCURRENTLY others may still insert rows.
    if is_concurrent || all_rows::exist_in(&leaves)? {
        refuse_without_range(tracked, table, is_concurrent)?;
        if !noted.is_empty() {
            write_all()?;
        }
        let range = hidden::range_of(tracked, table)?;
        // PostgreSQL cannot read every constraint that it prints, such as one on a domain over an enum.
        hidden::condition(tracked, &range).map_err(|failure| match failure {
            Failure::Own(error) => error.hint("Such a partition can leave only when it is empty.").into(),
            other => other,
        })?;
        return hidden::set(tracked, &range, true).map(|()| Some(range));
    }
    note_emptied(tracked, &hidden::range_of(tracked, table)?);
    // The deleted rows may come back in other partitions before the commit.
    all_rows::with_relation(tracked.table, |relation| {
        // SAFETY: the relation is open.
        let mut versions = unsafe { Versions::of_notes(relation, &notes)? };
        for number in noted {
            let saved = versions.save(notes.iter().map(|note| note.tid).filter(|tid| tid.partition == number))?;
            transaction::with(|t| t.changes.partitions.save(number, saved));
        }
        Ok(None)
    })
}

/// Ends the hiding of a range after DETACH CONCURRENTLY, if it has turned out to have no rows.
pub fn end_if_empty(tracked: &Tracked, table: Oid, range: &PartitionRange) -> Result<()> {
    if all_rows::exist_in(&partition::leaves(table)?)? {
        return Ok(());
    }
    note_emptied(tracked, range);
    advisory::lock_rows(tracked.table, pg_sys::ExclusiveLock)?;
    let own = Vec::from_iter(hidden::ranges(tracked)?.iter().filter(|one| one.range == *range));
    if reveal::awaits_cut(tracked)? { Ok(()) } else { reveal::ranges(tracked, &own, |_, _| false) }
}

/// Tells the step that this transaction is making, if any.
fn note_emptied(tracked: &Tracked, range: &PartitionRange) {
    let named = || NamedRange { stream: tracked.stream.clone(), bounds: range.bounds.clone() };
    transaction::with(|t| t.step.iter_mut().for_each(|step| step.emptied.push(named())));
}

fn refuse_without_range(tracked: &Tracked, table: Oid, is_concurrent: bool) -> Result<()> {
    if Partition::of(table)?.default_level.is_none() && !catalog::is_hashed(table)? {
        return Ok(());
    }
    let label = catalog::quoted_table(table)?;
    let root = catalog::quoted_table(tracked.table)?;
    let how = if is_concurrent { "concurrently" } else { "while it has rows" };
    Err(Error::new(state::IMMUTABLE, format!("cannot remove partition {label} of tracked table {root} {how}"))
        .detail("A default or hash partition, or a part of one, has no range that this site could hide.")
        .hint("In one transaction, copy its rows aside, DELETE them, change the partitions, and INSERT the rows again.")
        .into())
}

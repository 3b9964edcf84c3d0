//! The steps of the [self-check](crate::self_check) in a tracked table. Rows that are late or wait for a cut are
//! skipped, since `gundb.pending` lists them. So are hidden rows, whose events still count for the digests.

use crate::catalog;
use crate::error::{Result, internal};
use crate::pg::scan::{Stored, Visibility};
use crate::pg::{partition, spi};
use crate::tracking::column::Column;
use crate::tracking::content::{Content, Row};
use crate::tracking::histories::{Histories, change, with_histories};
use crate::tracking::lookup::{Lookup, with_lookup};
use crate::tracking::partitions::placement::is_hidden;
use crate::tracking::table::Tracked;
use crate::tracking::told::{ExpectedRow, alike_everywhere, own_text, told};
use crate::view::check_cursor::{BlockCursor, KeyCursor, event_mark};
use crate::view::difference::{Difference, DifferingValue, Problem, Scope};
use crate::view::online_build::with_stream;
use gundb_core::self_check::{Contribution, EventMark, Subject, Tally};
use gundb_core::tracked::Change;
use gundb_core::{Clock, StreamId};

#[derive(Default)]
pub struct Cursor {
    keys: KeyCursor,
    /// The leaves up to this oid have been read.
    last_leaf: u32,
    blocks: BlockCursor,
}

/// Returns a table as sites compare it.
pub fn subject(tracked: &Tracked) -> Subject {
    let with_column = |subject: Subject, column: &Column| {
        let first = column.first.as_ref().map(ToString::to_string);
        subject.with_column(&column.property, &[Some(&column.type_name), first.as_deref()])
    };
    tracked
        .columns
        .iter()
        .filter(|column| !column.is_series)
        .fold(Subject::new(StreamId::of_name(&tracked.stream), None), with_column)
}

/// Compares the next rows with their events, through the active snapshot. Returns true if there are more.
pub fn step(tracked: &Tracked, cursor: &mut Cursor, scope: Scope, found: &mut Vec<Difference>) -> Result<bool> {
    let step = |histories: &Histories, lookup: &mut Lookup| {
        let (expected, has_more) = match scope {
            _ if histories.is_incomplete()? => return Ok(false),
            Scope::Keys(keys) => {
                let expected = keys.iter().flatten().map(|key| Ok((key.clone(), row_of(histories, key)?)));
                (expected.collect::<Result<_>>()?, false)
            }
            Scope::All(tally) if !cursor.keys.is_done => (fold_next(histories, &mut cursor.keys, tally)?, true),
            Scope::All(_) => next_without_events(histories, lookup, cursor)?,
        };
        let late = catalog::late_among(tracked.table, expected.iter().map(|(key, _)| key.as_str()))?;
        for (key, told) in expected.into_iter().filter(|(key, _)| !late.contains(key)) {
            let problem = match (lookup.find(&key)?, told) {
                (None, None) => None,
                (None, Some(_)) => (!is_hidden(tracked, &key)?).then_some(Problem::Missing),
                (Some(_), None) => Some(Problem::Surplus),
                // SAFETY: a row of the table.
                (Some(row), Some(told)) => unsafe { differing_values(tracked, &mut lookup.content, &told, &row)? },
            };
            found.extend(problem.map(|problem| Difference { key: vec![key], problem }));
        }
        Ok(has_more)
    };
    spi::as_table_owner(tracked.table, || {
        with_histories(tracked, Visibility::Snapshot, |histories| {
            with_lookup(tracked, |lookup| step(histories, lookup))
        })
    })
}

/// Returns the row that the events of a key give.
pub fn row_of(histories: &Histories, key: &str) -> Result<Option<ExpectedRow>> {
    Ok(histories.of(key)?.row().map(|row| told(histories.tracked, &row)))
}

/// Keys with the rows that their events give.
type Expected = Vec<(String, Option<ExpectedRow>)>;

/// Folds the next keys of the stream, and adds them to the digests.
fn fold_next(histories: &Histories, cursor: &mut KeyCursor, tally: &mut Tally) -> Result<Expected> {
    let Histories { tracked, stream, .. } = histories;
    let index = stream.by_key.ok_or_else(|| internal("a history has no index over its keys"))?;
    let read = |event: &Stored| (change(event), event_mark(event));
    // SAFETY: the relation is open.
    let keys = with_stream(stream.table, |relation, _| unsafe { cursor.next(relation, index, read) })?;
    let fold = |events: Vec<(Change, EventMark)>| {
        let (changes, marks) = events.into_iter().unzip();
        let row = histories.history(changes).row().map(|row| told(tracked, &row));
        (Contribution::of(marks, row.as_deref().map(|row| alike_everywhere(tracked, row)).as_deref()), row)
    };
    let mut expected = Vec::with_capacity(keys.len());
    for (key, mut events) in keys {
        events.retain(|(change, _)| histories.counts(change));
        let (whole, row) = fold(events.clone());
        tally.add(1, |clock: &Clock| {
            let is_covered = |(change, _): &&(Change, EventMark)| clock.covers(&change.mark.dot(stream.id));
            match events.iter().all(|event| is_covered(&event)) {
                true => Result::Ok([whole.clone()]),
                false => Ok([fold(events.iter().filter(is_covered).cloned().collect()).0]),
            }
        })?;
        expected.push((key, row));
    }
    Ok(expected)
}

/// Returns the keys of the rows in the next blocks that have no event at all, and whether more blocks follow.
fn next_without_events(histories: &Histories, lookup: &mut Lookup, cursor: &mut Cursor) -> Result<(Expected, bool)> {
    let mut leaves = partition::leaves(histories.tracked.table)?;
    leaves.retain(|leaf| leaf.to_u32() > cursor.last_leaf);
    let Some(&leaf) = leaves.iter().min_by_key(|leaf| leaf.to_u32()) else { return Ok((Vec::new(), false)) };
    let keys = lookup.next_keys(leaf, &mut cursor.blocks)?;
    if !cursor.blocks.has_more() {
        cursor.last_leaf = leaf.to_u32();
    }
    let without_events = |key: String| Ok(histories.first_marks(&key, 1)?.is_empty().then_some((key, None)));
    // SAFETY: no subtransaction begins.
    let surplus = unsafe {
        histories.with_open_scan(|| keys.into_iter().filter_map(|key| without_events(key).transpose()).collect())
    }?;
    Ok((surplus, cursor.blocks.has_more() || leaves.len() > 1))
}

/// Returns the numbers of the columns in which a row differs from its events. Stale columns are skipped.
///
/// # Safety
/// The row is one of the table's.
pub unsafe fn differing_columns(
    tracked: &Tracked,
    content: &mut Content,
    told: &ExpectedRow,
    row: &Row,
) -> Result<Vec<usize>> {
    let mut differing = Vec::new();
    for (number, (column, json)) in tracked.columns.iter().zip(told).enumerate() {
        // SAFETY: the caller's promise.
        if let Some(json) = json.as_deref().filter(|_| !column.is_stale)
            && !unsafe { content.is_as_told(number, json, row)? }
        {
            differing.push(number);
        }
    }
    Ok(differing)
}

/// # Safety
/// The row is one of the table's.
unsafe fn differing_values(
    tracked: &Tracked,
    content: &mut Content,
    told: &ExpectedRow,
    row: &Row,
) -> Result<Option<Problem>> {
    let mut values = Vec::new();
    // SAFETY: the caller's promise.
    unsafe {
        for number in differing_columns(tracked, content, told, row)? {
            let column = &tracked.columns[number];
            let here = own_text(&content.json(number, row.value(column))?);
            let by_events = told[number].as_deref().and_then(own_text);
            values.push(DifferingValue { column: column.name.clone(), here, by_events });
        }
    }
    Ok((!values.is_empty()).then_some(Problem::Values(values)))
}

//! The steps of the [self-check](crate::self_check) in a tracked table. Rows that are delayed or wait for a cut are
//! skipped, since `gundb.pending` lists them. So are hidden rows, whose events still count for the digests.

use crate::catalog;
use crate::error::Result;
use crate::pg::scan::Visibility;
use crate::pg::{partition, spi};
use crate::state::stream;
use crate::tracking::partitions::placement::is_hidden;
use crate::tracking::past::histories::{Histories, change, with_histories};
use crate::tracking::table::column::Column;
use crate::tracking::table::event_text::{ExpectedRow, alike_everywhere, own_text, told};
use crate::tracking::table::row_lookup::{parts_of_keys, with_lookup};
use crate::tracking::table::row_text::{Content, Row};
use crate::tracking::table::{Part, Tracked};
use crate::view::check_cursor::{BlockCursor, EVENTS_AT_ONCE, event_mark};
use crate::view::difference::{Difference, DifferingValue, Problem, Scope};
use gundb_core::self_check::{Contribution, EventMark, Subject, Tally};
use gundb_core::tracked::Change;
use gundb_core::{Clock, StreamId};
use std::ops::ControlFlow;

#[derive(Default)]
pub struct Cursor {
    /// The last part whose keys are done, by its stream and its table.
    done: Option<(Part, u32)>,
    /// The last key in the next one.
    after: Option<((Part, u32), String)>,
    are_keys_done: bool,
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

/// Returns a scope as sites compare it: each of its tables stands for one column.
pub fn subject_of_scope(stream: &str, parts: &[Tracked]) -> Subject {
    parts.iter().fold(Subject::new(StreamId::of_name(stream), None), |subject, part| {
        let columns = part.columns.iter().filter(|column| !column.is_series);
        let texts = Vec::from_iter(columns.flat_map(|it| {
            [Some(it.property.clone()), Some(it.type_name.clone()), it.first.as_ref().map(ToString::to_string)]
        }));
        subject.with_column(&part.stream, &Vec::from_iter(texts.iter().map(Option::as_deref)))
    })
}

/// Compares the next rows with their events, through the active snapshot. Returns true if there are more. The digests
/// of a table with scopes are left to [`digest_step`].
pub fn step(tracked: &Tracked, cursor: &mut Cursor, scope: Scope, found: &mut Vec<Difference>) -> Result<bool> {
    spi::as_table_owner(tracked.table, || match scope {
        _ if with_histories(&tracked.with_part(Part::Own), Visibility::Snapshot, |own| own.is_incomplete())? => {
            Ok(false)
        }
        Scope::Keys(keys) => {
            for (part, keys) in parts_of_keys(tracked, keys.iter().flatten().cloned().collect())? {
                let rows =
                    |histories: &Histories| keys.iter().map(|key| Ok((key.clone(), row_of(histories, key)?))).collect();
                compare(&part, by_events(&part, &keys, rows)?, found)?;
            }
            Ok(false)
        }
        Scope::All(tally) if !cursor.are_keys_done => {
            let digested = |_: &Tracked, row: &ExpectedRow| alike_everywhere(tracked, row).into_owned();
            let next = cursor.fold_next(&tracked.parts()?, (!tracked.is_divided()).then_some(tally), digested)?;
            let Some((part, expected)) = next else { return Ok(true) };
            tally.keys += if tracked.is_divided() { expected.len() as u64 } else { 0 };
            compare(&part, expected, found).map(|()| true)
        }
        Scope::All(_) => next_without_events(tracked, cursor, found),
    })
}

/// Adds the next keys of a scope to its digests. Returns true if there are more.
pub fn digest_step(parts: &[Tracked], cursor: &mut Cursor, tally: &mut Tally) -> Result<bool> {
    if parts.first().map_or(Ok(false), awaits_cut)? {
        return Ok(false);
    }
    let digested = |part: &Tracked, row: &ExpectedRow| {
        let text = || serde_json::json!(alike_everywhere(part, row)).to_string();
        parts.iter().map(|other| (other.table == part.table).then(text)).collect()
    };
    cursor.fold_next(parts, Some(tally), digested).map(|_| !cursor.are_keys_done)
}

fn awaits_cut(part: &Tracked) -> Result<bool> {
    Ok(part.id().scope.map(catalog::awaited_cut).transpose()?.flatten().is_some())
}

fn compare(part: &Tracked, expected: Expected, found: &mut Vec<Difference>) -> Result<()> {
    if awaits_cut(part)? {
        return Ok(());
    }
    let delayed = catalog::delayed_among(part.id(), expected.iter().map(|(key, _)| key.as_str()))?;
    with_lookup(part, |lookup| {
        for (key, told) in expected.into_iter().filter(|(key, _)| !delayed.contains(key)) {
            let problem = match (lookup.find(&key)?, told) {
                (None, None) => None,
                (None, Some(_)) => (!is_hidden(part, &key)?).then_some(Problem::Missing),
                (Some(_), None) => Some(Problem::Surplus),
                // SAFETY: a row of the table.
                (Some(row), Some(told)) => unsafe { differing_values(part, &mut lookup.content, &told, &row)? },
            };
            found.extend(problem.map(|problem| Difference { key: vec![key], problem }));
        }
        Ok(())
    })
}

/// Runs `f` with the history of a part. In a scope that this site lacks, none of the keys should have a row.
fn by_events<'k>(
    part: &Tracked,
    keys: impl IntoIterator<Item = &'k String>,
    f: impl FnOnce(&Histories) -> Result<Expected>,
) -> Result<Expected> {
    match stream::table_by_name(part.stream_name())? {
        Some(_) => with_histories(part, Visibility::Snapshot, f),
        None => Ok(keys.into_iter().map(|key| (key.clone(), None)).collect()),
    }
}

/// Returns the row that the events of a key give.
pub fn row_of(histories: &Histories, key: &str) -> Result<Option<ExpectedRow>> {
    Ok(histories.of(key)?.row().map(|row| told(histories.tracked, &row)))
}

/// Keys with the rows that their events give.
type Expected = Vec<(String, Option<ExpectedRow>)>;

impl Cursor {
    /// Folds the next keys of one of the parts, and adds what `digested` makes of their rows to the digests.
    fn fold_next(
        &mut self,
        parts: &[Tracked],
        mut tally: Option<&mut Tally>,
        digested: impl Fn(&Tracked, &ExpectedRow) -> ExpectedRow,
    ) -> Result<Option<(Tracked, Expected)>> {
        let place = |part: &Tracked| (part.part.clone(), part.table.to_u32());
        let left = Vec::from_iter(parts.iter().filter(|part| Some(place(part)) > self.done));
        self.are_keys_done = left.is_empty();
        let Some(&part) = left.iter().min_by_key(|part| place(part)) else { return Ok(None) };
        let after = self.after.take().filter(|(of, _)| *of == place(part)).map(|(_, key)| key);
        with_histories(part, Visibility::Snapshot, |histories| {
            let (mut keys, mut count) = (Vec::<(String, Vec<_>)>::new(), 0);
            histories.walk_keys(after.as_deref(), |key, event| {
                match keys.last_mut().filter(|(last, _)| last == key) {
                    Some((_, events)) => events.push((change(event), event_mark(event))),
                    None if count < EVENTS_AT_ONCE => {
                        keys.push((key.to_owned(), vec![(change(event), event_mark(event))]))
                    }
                    None => return Ok(ControlFlow::Break(())),
                }
                count += 1;
                Ok(ControlFlow::Continue(()))
            })?;
            match keys.last().filter(|_| count >= EVENTS_AT_ONCE) {
                Some((last, _)) => self.after = Some((place(part), last.clone())),
                None => (self.done, self.are_keys_done) = (Some(place(part)), left.len() == 1),
            }
            let fold = |(key, events)| Ok((key, fold(histories, events, tally.as_deref_mut(), &digested)?));
            Ok(Some((part.clone(), keys.into_iter().map(fold).collect::<Result<_>>()?)))
        })
    }
}

/// Returns the row that the events of a key give, and adds them to the digests.
fn fold(
    histories: &Histories,
    mut events: Vec<(Change, EventMark)>,
    tally: Option<&mut Tally>,
    digested: impl Fn(&Tracked, &ExpectedRow) -> ExpectedRow,
) -> Result<Option<ExpectedRow>> {
    let Histories { tracked, stream, .. } = histories;
    let fold = |events: Vec<(Change, EventMark)>| {
        let (changes, marks) = events.into_iter().unzip();
        let row = histories.history(changes).row().map(|row| told(tracked, &row));
        (Contribution::of(marks, row.as_ref().map(|row| digested(tracked, row)).as_deref()), row)
    };
    events.retain(|(change, _)| histories.counts(change));
    let (whole, row) = fold(events.clone());
    let at = |clock: &Clock| {
        let is_covered = |(change, _): &&(Change, EventMark)| clock.covers(&change.mark.dot(stream.id));
        match events.iter().all(|event| is_covered(&event)) {
            true => Result::Ok([whole.clone()]),
            false => Ok([fold(events.iter().filter(is_covered).cloned().collect()).0]),
        }
    };
    tally.map_or(Ok(()), |tally| tally.add(1, at)).map(|()| row)
}

/// Finds the rows in the next blocks that have no event at all. Returns true if more blocks follow.
fn next_without_events(tracked: &Tracked, cursor: &mut Cursor, found: &mut Vec<Difference>) -> Result<bool> {
    let mut leaves = partition::leaves(tracked.table)?;
    leaves.retain(|leaf| leaf.to_u32() > cursor.last_leaf);
    let Some(&leaf) = leaves.iter().min_by_key(|leaf| leaf.to_u32()) else { return Ok(false) };
    for (part, keys) in with_lookup(tracked, |lookup| lookup.next_keys(leaf, &mut cursor.blocks))? {
        let surplus = |histories: &Histories| {
            let without_events =
                |key: &String| Ok(histories.first_marks(key, 1)?.is_empty().then(|| (key.clone(), None)));
            // SAFETY: no subtransaction begins.
            unsafe {
                histories.with_open_scan(|| keys.iter().filter_map(|key| without_events(key).transpose()).collect())
            }
        };
        let part = tracked.with_part(part);
        compare(&part, by_events(&part, &keys, surplus)?, found)?;
    }
    if !cursor.blocks.has_more() {
        cursor.last_leaf = leaf.to_u32();
    }
    Ok(cursor.blocks.has_more() || leaves.len() > 1)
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

//! Differences between a table and its history: changes while it was not tracked, and rows that ALTER TABLE changed
//! without firing triggers.

use crate::catalog::{self, RowEvent};
use crate::error::Result;
use crate::pg::scan::Visibility;
use crate::pg::spi;
use crate::state::step::{self, Runner};
use crate::state::stream;
use crate::tracking::capture::all_rows::{each, with_relation};
use crate::tracking::declare::begin::Snapshot;
use crate::tracking::merge::made_up;
use crate::tracking::partitions::placement::is_hidden;
use crate::tracking::past::histories::{
    Histories, History, each_history, incomplete, incomplete_scope, with_histories,
};
use crate::tracking::scopes::appenders::Appenders;
use crate::tracking::table::column::Column;
use crate::tracking::table::event_text::{ANYTHING_ELSE, ExpectedRow, told};
use crate::tracking::table::row_text::{Before, Content, Row};
use crate::tracking::table::{Part, Tracked};
use gundb_core::tracked::{DELETED, INSERTED, UPDATED};
use pgrx::pg_sys;
use std::collections::{BTreeMap, HashSet};

/// The histories of rows that come in any order of their parts.
pub struct ByRow<'a> {
    /// The histories of the table's own stream.
    own: &'a Histories<'a>,
    pub content: Content<'a>,
}

pub fn by_row<T>(tracked: &Tracked, at: Visibility, f: impl FnOnce(&mut ByRow) -> Result<T>) -> Result<T> {
    if let Some(scope) = incomplete_scope(tracked, at)? {
        return Err(incomplete(&scope).into());
    }
    with_histories(&tracked.with_part(Part::Own), at, |own| {
        own.refuse_incomplete()?;
        f(&mut ByRow { own, content: Content::of(tracked) })
    })
}

impl ByRow<'_> {
    /// Runs `f` with the stream and the content of a row's part, and with the history of its key.
    ///
    /// # Safety
    /// The row is one of the table's.
    pub unsafe fn with<T>(
        &mut self,
        row: &Row,
        key: &str,
        f: impl FnOnce(&Histories, &mut Content, &History) -> Result<T>,
    ) -> Result<T> {
        if !self.content.tracked.is_divided() {
            return f(self.own, &mut self.content, &self.own.of(key)?);
        }
        // SAFETY: the caller's promise.
        let part = unsafe { self.content.tracked.part_of(row)? };
        let mut content = Content::of(&part);
        match stream::table_by_name(part.stream_name())? {
            Some(_) => with_histories(&part, self.own.at, |histories| f(histories, &mut content, &histories.of(key)?)),
            None => f(self.own, &mut content, &self.own.history(Vec::new())),
        }
    }
}

/// Passes each key of the table or of its streams to `found`, with the row that the snapshot shows and its history.
/// The content is that of its part. Keys that are delayed by the active snapshot, or hidden, are left out.
pub fn each_key(
    tracked: &Tracked,
    at: Visibility,
    snapshot: pg_sys::Snapshot,
    mut found: impl FnMut(&Histories, &mut Content, &str, Option<&Row>, &History) -> Result<()>,
) -> Result<()> {
    let (parts, mut met) = (tracked.parts()?, BTreeMap::<Part, HashSet<String>>::new());
    for part in &parts {
        met.insert(part.part.clone(), catalog::delayed_row_keys(part.id())?.into_iter().collect());
    }
    by_row(tracked, at, |rows| {
        // SAFETY: the relation is open, and these are its rows.
        with_relation(tracked.table, |relation| unsafe {
            each(relation, snapshot, |row| {
                let key = rows.content.key(row)?;
                if !met.entry(tracked.part_of(row)?.part).or_default().insert(key.clone()) {
                    return Ok(());
                }
                rows.with(row, &key, |histories, content, history| found(histories, content, &key, Some(row), history))
            })
        })
    })?;
    each_history(&parts, at, |histories| {
        let (met, mut content) = (&met[&histories.tracked.part], Content::of(histories.tracked));
        histories.each(None, |key, changes| {
            if met.contains(key) || is_hidden(tracked, key)? {
                Ok(())
            } else {
                found(histories, &mut content, key, None, &histories.history(changes))
            }
        })
    })
}

/// Appends events until the history ends with the rows that the table has. Returns their number. Nobody else may be
/// writing to the table or its stream. The properties of `anyway` are written whatever the history says.
pub fn write(tracked: &Tracked, anyway: &[String]) -> Result<u64> {
    // Without a first value, NULL needs no event. Other values get none either if sites share the table: such an event
    // could replace what another site has written meanwhile.
    let unspoken = (!tracked.declarations.is_shared()?).then(|| "null".to_owned());
    appending_for_each_key(tracked, |content, key, row, history| {
        let known = |(json, column): (Option<String>, &Column)| match anyway.contains(&column.property) {
            true => Some(ANYTHING_ELSE.to_owned()),
            false => json.or_else(|| unspoken.clone()),
        };
        let before =
            history.row().map(|row| told(content.tracked, &row).into_iter().zip(&tracked.columns).map(known).collect());
        // SAFETY: a row of the table.
        let (kind, data) = unsafe {
            match (row, &before) {
                (Some(row), Some(before)) => (UPDATED, content.data(Before::Expected(before), row)?),
                (Some(row), None) => (INSERTED, content.data(Before::Nothing, row)?),
                (None, before) => (DELETED, before.as_ref().map(|_| "{}".to_owned())),
            }
        };
        Ok(data.map(|data| RowEvent::new(kind, key.to_owned(), data)))
    })
}

/// Appends events for the rows that have another value than the first in these columns, although no event speaks of
/// them. `otherwise` stands for a first value that does not exist. The events name a `step` that has computed the
/// values from their rows. Returns the keys of those rows.
pub fn write_unspoken(
    tracked: &Tracked,
    properties: &[String],
    otherwise: &str,
    step: Option<u32>,
) -> Result<BTreeMap<Part, Vec<String>>> {
    let mut written = BTreeMap::<_, Vec<_>>::new();
    if properties.is_empty() {
        return Ok(written);
    }
    appending_for_each_key(tracked, |content, key, row, history| {
        let Some((row, spoken)) = row.zip(history.row()) else { return Ok(None) };
        let first = |column: &Column| {
            let is_due = properties.contains(&column.property) && !spoken.cells.contains_key(column.property.as_str());
            is_due.then(|| column.first.as_ref().map_or_else(|| otherwise.to_owned(), ToString::to_string))
        };
        let before: ExpectedRow = tracked.columns.iter().map(first).collect();
        // SAFETY: a row of the table.
        let data = unsafe { content.data(Before::Expected(&before), row)? };
        if data.is_some() {
            written.entry(content.tracked.part.clone()).or_default().push(key.to_owned());
        }
        // Other sites may have given the row a value long ago, whose event waits for this step.
        let id = made_up::next_id(history).filter(|_| step::running() == Some(Runner::Follower));
        let meta = step.map(|step| format!("{{\"{}\": {step}}}", gundb_core::tracked::STEP));
        Ok(data.map(|data| RowEvent { id, meta, ..RowEvent::new(UPDATED, key.to_owned(), data) }))
    })?;
    Ok(written)
}

/// Like [`each_key`] as of now, and appends the events that `found` returns. Returns their number.
pub fn appending_for_each_key(
    tracked: &Tracked,
    mut found: impl FnMut(&mut Content, &str, Option<&Row>, &History) -> Result<Option<RowEvent>>,
) -> Result<u64> {
    let write = || {
        let (mut appenders, mut written) = (Appenders::new(), 0);
        each_key(tracked, Visibility::Latest, Snapshot::latest()?.get(), |_, content, key, row, history| {
            let event = found(content, key, row, history)?;
            written += u64::from(event.is_some());
            event.map_or(Ok(()), |event| appenders.of(content.tracked)?.push(event))
        })?;
        appenders.flush().map(|()| written)
    };
    spi::as_table_owner(tracked.table, || spi::with_latest_snapshot(write))
}

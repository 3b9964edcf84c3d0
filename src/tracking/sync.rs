//! Differences between a table and its history: changes while it was not tracked, and rows that ALTER TABLE changed
//! without firing triggers.

use crate::catalog::{self, RowEvent};
use crate::error::Result;
use crate::pg::scan::Visibility;
use crate::pg::spi;
use crate::settings;
use crate::tracking::begin::Snapshot;
use crate::tracking::column::Column;
use crate::tracking::content::{Before, Content, Row};
use crate::tracking::events::Appender;
use crate::tracking::histories::{Histories, History, with_histories};
use crate::tracking::partitions::placement::is_hidden;
use crate::tracking::rows::{each, with_relation};
use crate::tracking::table::Tracked;
use crate::tracking::told::{ANYTHING_ELSE, ExpectedRow, told};
use gundb_core::tracked::{DELETED, INSERTED, UPDATED};
use pgrx::pg_sys;
use std::collections::HashSet;

/// Passes each key of the table or of its stream to `found`, with the row that the snapshot shows and with its history.
/// Keys that are late by the active snapshot, or hidden, are left out.
pub fn each_key(
    histories: &Histories,
    snapshot: pg_sys::Snapshot,
    mut found: impl FnMut(&mut Content, &str, Option<&Row>, &History) -> Result<()>,
) -> Result<()> {
    histories.refuse_incomplete()?;
    let mut content = Content::of(histories.tracked);
    let mut met = HashSet::<String>::from_iter(catalog::late_row_keys(histories.tracked.table)?);
    // SAFETY: the relation is open, and these are its rows.
    with_relation(histories.tracked.table, |relation| unsafe {
        each(relation, snapshot, |row| {
            let key = content.key(row)?;
            if met.insert(key.clone()) { found(&mut content, &key, Some(row), &histories.of(&key)?) } else { Ok(()) }
        })
    })?;
    histories.each(None, |key, changes| {
        if met.contains(key) || is_hidden(histories.tracked, key)? {
            Ok(())
        } else {
            found(&mut content, key, None, &histories.history(changes))
        }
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
            history.row().map(|row| told(tracked, &row).into_iter().zip(&tracked.columns).map(known).collect());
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
/// them. `otherwise` stands for a first value that does not exist. Returns the number of events.
pub fn write_unspoken(tracked: &Tracked, properties: &[String], otherwise: &str) -> Result<u64> {
    if properties.is_empty() {
        return Ok(0);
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
        Ok(data.map(|data| RowEvent::new(UPDATED, key.to_owned(), data)))
    })
}

/// Like [`each_key`] as of now, and appends the events that `found` returns. Returns their number.
pub fn appending_for_each_key(
    tracked: &Tracked,
    mut found: impl FnMut(&mut Content, &str, Option<&Row>, &History) -> Result<Option<RowEvent>>,
) -> Result<u64> {
    let write = |histories: &Histories| {
        let (mut appender, mut written) = (Appender::open(tracked)?, 0);
        settings::with_context(|context| appender.set_context(context))?;
        each_key(histories, Snapshot::latest()?.get(), |content, key, row, history| {
            let event = found(content, key, row, history)?;
            written += u64::from(event.is_some());
            event.map_or(Ok(()), |event| appender.push(event))
        })?;
        appender.flush().map(|()| written)
    };
    spi::as_table_owner(tracked.table, || {
        spi::with_latest_snapshot(|| with_histories(tracked, Visibility::Latest, write))
    })
}

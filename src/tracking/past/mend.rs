//! Ends differences between the rows of a tracked table and their events.

use crate::catalog::{self, RowEvent};
use crate::error::Result;
use crate::pg::scan::Visibility;
use crate::pg::spi;
use crate::settings;
use crate::state::stream;
use crate::tracking::capture::appender::Appender;
use crate::tracking::capture::running_statements::are_written;
use crate::tracking::declare::blank_copies;
use crate::tracking::partitions::placement::is_hidden;
use crate::tracking::past::histories::{Histories, with_histories};
use crate::tracking::past::self_check::{differing_columns, row_of};
use crate::tracking::scopes::streams;
use crate::tracking::table::Tracked;
use crate::tracking::table::row_lookup::{Lookup, parts_of_keys, with_lookup};
use crate::tracking::table::row_text::Before;
use crate::tracking::{merge, table};
use crate::view::lock;
use gundb_core::tracked::{DELETED, INSERTED, UPDATED};
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;

/// Appends events for what the rows of these keys show or, if `theirs`, writes the rows as their events give them.
pub fn mend(table: Oid, keys: BTreeSet<String>, theirs: bool) -> Result<()> {
    // This keeps the partitions as they are.
    catalog::lock(table, pg_sys::ShareUpdateExclusiveLock)?;
    // A row that is missing cannot be locked. Readers go on, and arriving rows are delayed.
    lock::briefly(&lock::tree(table, pg_sys::ExclusiveLock)?, || Ok(()))?;
    table::find(table)?.filter(|_| !theirs).map_or(Ok(()), |tracked| blank_copies::before_write(&tracked))?;
    let Some(tracked) = table::find(table)? else { return Ok(()) };
    let parts = spi::as_table_owner(table, || spi::with_latest_snapshot(|| parts_of_keys(&tracked, keys)))?;
    parts.into_iter().try_for_each(|(part, keys)| mend_part(&part, keys, theirs))?;
    if tracked.is_divided() { merge::retry_displaced(table) } else { Ok(()) }
}

fn mend_part(tracked: &Tracked, mut keys: BTreeSet<String>, theirs: bool) -> Result<()> {
    let table = tracked.table;
    if !theirs {
        streams::before_write(tracked)?;
    } else if stream::table_by_name(tracked.stream_name())?.is_none() && tracked.scoping().is_some() {
        return merge::remove_all(tracked);
    }
    with_histories(tracked, Visibility::Latest, |histories| histories.refuse_incomplete())?;
    let mut append = |histories: &Histories, lookup: &mut Lookup| {
        let delayed = catalog::delayed_among(tracked.id(), keys.iter().map(String::as_str))?;
        keys.retain(|key| !delayed.contains(key));
        let mut appender = Appender::open(tracked)?;
        settings::with_context(|context| appender.set_context(context))?;
        for key in &keys {
            event_for(histories, lookup, key)?.map_or(Ok(()), |event| appender.push(event))?;
        }
        appender.flush()
    };
    if !theirs {
        let with_stream =
            |lookup: &mut Lookup| with_histories(tracked, Visibility::Snapshot, |all| append(all, lookup));
        spi::as_table_owner(table, || spi::with_latest_snapshot(|| with_lookup(tracked, with_stream)))?;
        are_written()?;
    }
    // Also after appending, since a CRDT value in an event is merged with the earlier ones.
    merge::refresh(tracked.stream_name(), keys, None)
}

/// Returns the event after which the history of a key ends with its row, unless it does already.
fn event_for(histories: &Histories, lookup: &mut Lookup, key: &str) -> Result<Option<RowEvent>> {
    if is_hidden(histories.tracked, key)? {
        return Ok(None);
    }
    let (row, content) = (lookup.find(key)?, &mut lookup.content);
    // SAFETY: a row of the table.
    let (kind, data) = unsafe {
        match (row, row_of(histories, key)?) {
            (None, told) => (DELETED, told.map(|_| "{}".to_owned())),
            (Some(row), None) => (INSERTED, content.data(Before::Nothing, &row)?),
            (Some(row), Some(told)) => {
                let differing = differing_columns(histories.tracked, content, &told, &row)?;
                let told = told.into_iter().enumerate().map(|(at, json)| json.filter(|_| differing.contains(&at)));
                (UPDATED, content.data(Before::Expected(&told.collect()), &row)?)
            }
        }
    };
    Ok(data.map(|data| RowEvent::new(kind, key.to_owned(), data)))
}

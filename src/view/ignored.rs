//! The [notes](gundb_core::view_warnings::ignored) of events that a view ignores or skips, and the warning that
//! health derives from them and from those of tracked tables.

use crate::catalog;
use crate::catalog::lock_wait::{Deadline, Parts, for_reading};
use crate::error::Result;
use crate::log::reverts::Reverts;
use crate::pg::relation::with_table;
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use crate::state::stream;
use crate::view::batch::read;
use crate::view::table::ViewTable;
use gundb_core::forget::NO_SALT;
use gundb_core::view_warnings::ignored::{self, Ignored};
use pgrx::pg_sys::Oid;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use uuid::Uuid;

/// Notes and returns the ignored events among those that were just read for a view.
pub fn note(view: &ViewTable) -> Result<Vec<Ignored>> {
    let found = take(view)?;
    catalog::note_ignored(view.relation, &found, |id| is_reverted(view, id)).map(|()| found)
}

/// Returns the warnings that are new, unless all of their events are reverted.
pub fn new_warnings(view: &ViewTable, found: Vec<Ignored>) -> Result<Vec<String>> {
    let mut warnings = Vec::new();
    for Ignored { message, ids, .. } in found.into_iter().filter(|found| found.is_new) {
        for id in &ids {
            if !is_reverted(view, id)? {
                warnings.push(message);
                break;
            }
        }
    }
    Ok(warnings)
}

fn is_reverted(view: &ViewTable, id: &Uuid) -> Result<bool> {
    Ok(!counts(catalog::table_of(&view.record.stream)?, id, |_| Ok(true))?)
}

fn take(view: &ViewTable) -> Result<Vec<Ignored>> {
    let mut found = view.misspellings.borrow_mut();
    if found.is_empty() {
        return Ok(Vec::new());
    }
    found.take(&view.view, &catalog::table_label(view.relation)?, || catalog::type_schemas(&view.record.stream))
}

/// Returns the reasons why views and tracked tables ignore events that still count. `is_taken` judges an event of
/// a table's stream again.
pub fn summary(is_taken: impl Fn(&str, &Stored) -> Result<bool>) -> Result<Option<String>> {
    let mut messages = BTreeSet::new();
    for relation in catalog::ignoring_relations()? {
        let view = catalog::view_of_table(relation)?.map(ViewTable::read).transpose()?;
        let name = match &view {
            Some(view) => Some(view.record.stream.clone()),
            None => {
                let scopes = catalog::streams()?.into_iter().map(|stream| (stream.table, stream.name));
                catalog::tracked_tables()?
                    .into_iter()
                    .chain(scopes)
                    .find_map(|(table, name)| (table == relation).then_some(name))
            }
        };
        let Some(name) = name else { continue };
        let table = catalog::table_of(&name)?;
        let _readable = match for_reading(table, Parts::All, Deadline::of_statement())? {
            Ok(readable) => readable,
            Err(blocked) => return Err(blocked.error(&format!("stream \"{name}\""))?.into()),
        };
        messages.extend(ignored::current_messages(catalog::ignored_notes(relation)?, |id| match &view {
            Some(view) => {
                Ok(counts(table, id, |event| Ok(read(view, event).reverts().is_none()))? && !take(view)?.is_empty())
            }
            None => counts(table, id, |event| Ok(event.salt != NO_SALT && !is_taken(&name, event)?)),
        })?);
    }
    Ok(ignored::summary(messages))
}

/// Returns true if a stream's table has an event with this id that is not reverted, and that `fits`.
fn counts(table: Oid, id: &Uuid, fits: impl Fn(&Stored) -> Result<bool>) -> Result<bool> {
    // SAFETY: the relation is the stream's open table.
    with_table(table, |relation| unsafe {
        let stream = stream::of_relation(relation)?;
        let mut is_found = false;
        if !Reverts::of_stream(relation, &stream, Visibility::Latest, |_| true)?.take_out(id)? {
            scan::walk(relation, EventScan::Id { index: stream.by_id, id: *id }, Visibility::Latest, |event| {
                is_found |= fits(event)?;
                Ok(ControlFlow::Continue(()))
            })?;
        }
        Ok(is_found)
    })
}

//! The history of one row: its states in total order, each with the event or revert that caused it.
//!
//! Must hold: the history is a function of the events, so it is the same wherever the same events are held; its last
//! state is the current row.

use crate::catalog::{self, ReducerRecord, may_read};
use crate::error::{Failure, Result};
use crate::log::reverts::Reverts;
use crate::pg::call::{Call, ret};
use crate::pg::scan::Visibility;
use crate::pg::spi::as_table_owner;
use crate::state::stream::Stream;
use crate::view::as_of::{AsOf, Labels, Wanted};
use crate::view::contexts::contexts;
use crate::view::online_build::with_stream;
use crate::view::reducer::{self, Reducer};
use crate::view::reduction;
use crate::view::table::ViewTable;
use gundb_core::fold::{FoldEvent, FoldValue, Placed, REVERTED, Reduction, is_reverted};
use gundb_core::view::{Group, PastEvent, Revert};
use gundb_core::{Datum, Json};
use pgrx::pg_sys::{self, Oid};
use std::collections::HashSet;

/// Returns the rows of `gundb.view_history` for a view.
pub fn of_key(call: Call, relation: Oid, key: &str) -> Result<pg_sys::Datum> {
    let view = ViewTable::of_table(relation)?;
    let table = catalog::table_of(&view.record.stream)?;
    may_read(view.relation)?;
    may_read(table)?;
    reducer::refuse_uncallable(&view)?;
    let wanted = Wanted::of_text(&view, key)?;
    let rows = call.rows();
    with_stream(table, |relation, stream| {
        let past = AsOf::new(&view, stream, None)?;
        // SAFETY: the relation is open.
        unsafe {
            let (batch, labels, reverts) = past.of_key(relation, &wanted)?;
            for (bytes, Group { key, events, .. }) in batch.groups {
                let events = with_reverts(past.settled(relation, &bytes, events)?, &labels, &reverts)?;
                let found = |PastEvent { id, mark, .. }: &PastEvent, values: Option<&[FoldValue]>| {
                    let row = values.map(|values| ret::jsonb(&row_json(&view, &key, values))).transpose()?;
                    let kind = labels.get(mark).map_or(REVERTED, |(kind, _)| kind);
                    let (dot, id) = (ret::dot(&mark.dot(stream.id)), ret::uuid(id.as_bytes()));
                    rows.push(&[Some(dot), Some(ret::hlc(mark.hlc)), Some(ret::text(kind)), Some(id), row]);
                    Ok(())
                };
                match &view.record.reducer {
                    Some(reducer) => states_of_reducer(relation, &view, stream, reducer, events, found)?,
                    None => states_of_row(&view, stream, &bytes, events, found)?,
                }
            }
            Ok(())
        }
    })?;
    Ok(rows.done())
}

/// The events of a key and their reverts, in total order.
///
/// # Safety
/// The stream's table is open.
unsafe fn with_reverts(events: Vec<FoldEvent>, labels: &Labels, reverts: &Reverts) -> Result<Vec<PastEvent>> {
    let mut all = Vec::with_capacity(events.len());
    for event in events {
        let Some((_, id)) = labels.get(&event.mark) else { continue };
        // SAFETY: the caller's promise.
        let found = unsafe { reverts.of(id)? };
        all.extend(found.into_iter().map(|Revert { id, mark, .. }| PastEvent { id, mark, event: None }));
        all.push(PastEvent { id: *id, mark: event.mark, event: Some(event) });
    }
    all.sort_by_key(|event| event.mark);
    Ok(all)
}

/// Reports each change of a row, in total order, with the event or revert that caused it.
fn states_of_row(
    view: &ViewTable,
    stream: &Stream,
    key: &[u8],
    events: Vec<PastEvent>,
    mut found: impl FnMut(&PastEvent, Option<&[FoldValue]>) -> Result<()>,
) -> Result<()> {
    let (contexts, mut shown) = (contexts(stream.id), None);
    for (event, values) in view.folder(&contexts).history_after(view.kept_row(key, Visibility::Snapshot)?, events) {
        contexts.check()?;
        pgrx::check_for_interrupts();
        if values != shown {
            found(&event, values.as_deref())?;
            shown = values;
        }
    }
    contexts.check()
}

/// Like [`states_of_row`], for a view whose rows a reducer makes.
///
/// # Safety
/// `relation` is the stream's open table.
unsafe fn states_of_reducer(
    relation: pg_sys::Relation,
    view: &ViewTable,
    stream: &Stream,
    record: &ReducerRecord,
    events: Vec<PastEvent>,
    mut found: impl FnMut(&PastEvent, Option<&[FoldValue]>) -> Result<()>,
) -> Result<()> {
    as_table_owner(view.relation, || {
        // SAFETY: the caller's promise.
        let mut reducer = unsafe { Reducer::new(relation, stream, view, record)? };
        let (mut state, mut shown) = (Reduction::default(), None);
        let (mut taken, mut reverts) = (Vec::new(), HashSet::new());
        for past in events {
            // An event is added to the state; a revert begins it anew.
            let first = if past.event.is_some() {
                taken.push((past.id, past.mark));
                taken.len() - 1
            } else {
                reverts.insert(past.id);
                state = Reduction::default();
                0
            };
            let mut living = Vec::new();
            for &(id, mark) in &taken[first..] {
                if !is_reverted(&id, |id| Ok::<_, Failure>(reverts.contains(id)))? {
                    living.push(Placed { mark, event: mark });
                }
            }
            // Events come in order, so no earlier ones have to be read again.
            state.merge(&record.initial, living, &mut reducer, |_| Ok(Vec::new()))?;
            let values = reduction::values_of(&state);
            if values != shown {
                found(&past, values.as_deref())?;
                shown = values;
            }
        }
        reducer.done()
    })
}

/// A row as a JSON object: the key's columns, then the view's.
fn row_json(view: &ViewTable, key: &[Datum], values: &[FoldValue]) -> String {
    let keys = view.view.key.0.iter().map(|part| &part.name).zip(key.iter().map(Datum::json_text));
    let columns = view.view.columns.0.iter().map(|column| &column.name);
    let members = keys.chain(columns.zip(values.iter().map(FoldValue::json_text)));
    let members = members.map(|(name, value)| format!("{}: {value}", Json::String(name.clone())));
    format!("{{{}}}", members.collect::<Vec<_>>().join(", "))
}

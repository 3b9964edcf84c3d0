//! Fast path for the usual append: events of one key, into a view that needs no special treatment.
//!
//! The key is not locked first. Its state is read, the events are folded in, and the state is replaced only if it is
//! still the one that was read: this replacement is the lock. If the state has changed, nothing was done, and the key
//! is locked and updated like any other.
//!
//! Must hold: only the state and then its row are written, both or neither.

use crate::error::Result;
use crate::state::deferred::DeferredWork;
use crate::state::shared;
use crate::view::contexts::contexts;
use crate::view::fold::{Origin, Source, encoded, is_noted};
use crate::view::heap_writer::KeyRow;
use crate::view::key_locks;
use crate::view::states::States;
use crate::view::write::NewRow;
use gundb_core::fold::{Outcome, RowState};
use gundb_core::view::{Group, fold_events};
use std::collections::BTreeMap;

/// Folds in the events of a batch if they are of one key and simple, and removes them from their group. Updates that
/// were deferred for the key meanwhile are left to the regular path.
pub fn merge(source: Source, groups: &mut BTreeMap<Vec<u8>, Group>, origin: Origin) -> Result<()> {
    let view = source.view;
    if groups.len() != 1 || origin != Origin::Own || view.record.reducer.is_some() || key_locks::may_repeat(origin)? {
        return Ok(());
    }
    let (Some(layout), Some(mut entry)) = (view.layout()?, groups.first_entry()) else { return Ok(()) };
    let late = shared::database()?.deferred(DeferredWork::ViewUpdates);
    if late.may_exist() || entry.get().events.is_empty() || view.shape.has_members() {
        return Ok(());
    }
    let bytes = entry.key().clone();
    let Some(row) = KeyRow::await_free(view, &layout, &entry.get().key)? else { return Ok(()) };
    let mut states = States::open(view.number)?;
    if !states.are_plain() {
        return Ok(());
    }
    let Some(stored) = states.read(&bytes)? else { return Ok(()) };
    let before = match stored.is_empty() {
        true => Ok(RowState::empty(&view.shape)),
        false => RowState::decode(&stored),
    };
    let Ok(before) = before else { return Ok(()) };
    let contexts = contexts(source.stream.id);
    let events = fold_events(entry.get().events.clone());
    let merged = before.merge(&events, &contexts);
    let is_contested = is_noted(view) && before.is_contested_by(&events, &contexts);
    contexts.check()?;
    let Ok(Outcome::Merged(after)) = merged else { return Ok(()) };
    if is_contested && after.exists() {
        return Ok(());
    }
    let Ok(values) = view.view.values(&after) else { return Ok(()) };
    let fails = |state| view.view.failure(state).is_some();
    if view.view.has_last_step() && (values.is_none() && fails(&after) || !row.is_current()? && fails(&before)) {
        return Ok(());
    }
    let state = encoded(view, &after);
    if state == stored || !states.replace(&bytes, &state)? {
        return Ok(());
    }
    row.write(&NewRow { key: entry.get().key.clone(), values })?;
    // If another session found the key busy and deferred an update, keep the empty group: the regular path then locks
    // the key and applies the update.
    match late.may_exist() {
        true => entry.get_mut().events.clear(),
        false => drop(entry.remove()),
    }
    Ok(())
}

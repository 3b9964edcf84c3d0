//! Brings views up to date with events whose content an order to forget replaces.
//!
//! Must hold: each key that such an event had, or has, is filed to be folded again under the dot of the order. Whoever
//! folds the key meanwhile may meet either version of the event, but cannot take that entry off the list.

use crate::catalog::{self, LateEvent};
use crate::error::{Result, state};
use crate::log::reverts::Reverts;
use crate::pg::attempt::{AttemptError, LockTimeout};
use crate::pg::scan::Visibility;
use crate::pg::spi::Mode;
use crate::state::stream::Stream;
use crate::state::transaction;
use crate::view::applied::apply_deferred;
use crate::view::batch::{left_out_records, shown, values_of_key};
use crate::view::duplicate_ids::events_of_ids;
use crate::view::fold::Origin;
use crate::view::key_locks;
use crate::view::maintain::is_at_work;
use crate::view::online_build::with_stream;
use crate::view::table::ViewTable;
use gundb_core::Dot;
use gundb_core::view::{Batch, ReadEvent};
use pgrx::pg_sys::{self, Oid};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// Counter for events that lose their key, in place of a lane's number.
const COUNTER: i32 = i32::MIN;

/// Returns true if the views of a stream lack events that this transaction has appended.
pub fn is_behind(table: Oid) -> Result<bool> {
    let has_more = transaction::with(|t| {
        let held = t.held(table);
        t.unviewed(table).iter().any(|(lane, after)| held.is_some_and(|held| held.lane == *lane && held.seq > *after))
    });
    Ok(is_at_work(table) || has_more && with_stream(table, |_, stream| Ok(!stream.views.is_empty()))?)
}

/// Runs `write`, which changes the events with these ids, and folds the keys again to which that makes a difference.
pub fn replace_events(
    table: Oid,
    order: &Dot,
    ids: &BTreeSet<Uuid>,
    patience: LockTimeout,
    write: impl FnOnce() -> Result<()>,
) -> Result<()> {
    with_stream(table, |relation, stream| {
        // SAFETY: the relation is open.
        let read = |view: &ViewTable| unsafe { events_of_ids(relation, stream, view, ids, Visibility::Latest) };
        let before = stream.views.iter().map(read).collect::<Result<Vec<_>>>()?;
        write()?;
        // All keys are filed before any row is written, since a trigger on a row may append.
        for (view, before) in stream.views.iter().zip(before) {
            // SAFETY: as above.
            unsafe { file(relation, stream, view, order, before, read(view)?)? };
        }
        let origin = if patience == LockTimeout::Short { Origin::Applied } else { Origin::Retried };
        stream.views.iter().try_for_each(|view| apply_deferred(view, origin).map(drop))
    })
}

unsafe fn file(
    relation: pg_sys::Relation,
    stream: &Stream,
    view: &ViewTable,
    order: &Dot,
    before: Vec<ReadEvent>,
    after: Vec<ReadEvent>,
) -> Result<()> {
    let mut after = after.into_iter().map(|event| (event.mark, event)).collect::<BTreeMap<_, _>>();
    let (mut old, mut new, mut dots) = (Batch::default(), Batch::default(), BTreeSet::new());
    for before in before {
        // A reducer is given the whole event.
        if let Some(after) =
            after.remove(&before.mark).filter(|after| *after != before || view.record.reducer.is_some())
        {
            dots.insert(before.mark.dot(stream.id));
            old.insert(before);
            new.insert(after);
        }
    }
    if dots.is_empty() {
        return Ok(());
    }
    if new.skipped != old.skipped {
        catalog::add_skipped(view.number, COUNTER, new.skipped.wrapping_sub(old.skipped))?;
    }
    let listed = catalog::left_out_dots(view.number, Mode::Latest)?;
    catalog::delete_left_out(view.number, listed.iter().filter(|dot| dots.contains(dot)))?;
    if !new.left_out.is_empty() {
        // SAFETY: the caller's promise.
        unsafe { Reverts::of_stream(relation, stream, Visibility::Latest, |_| true)?.remove_from(&mut new)? };
        catalog::insert_left_out(view.number, &left_out_records(stream.id, new.left_out), false, &BTreeMap::new())?;
    }
    old.groups.append(&mut new.groups);
    defer(view, old.groups.keys(), order)
}

/// Folds encoded keys again whose kept rows an order has changed.
pub fn refold_keys(view: &ViewTable, keys: &[Vec<u8>], order: &Dot) -> Result<()> {
    defer(view, keys.iter(), order)?;
    apply_deferred(view, Origin::Applied).map(drop)
}

fn defer<'a>(view: &ViewTable, keys: impl Iterator<Item = &'a Vec<u8>>, order: &Dot) -> Result<()> {
    let why = AttemptError::new(state::LOCK_NOT_AVAILABLE, "the key was locked when its events were forgotten".into());
    let late = |key: &Vec<u8>| {
        Ok(LateEvent {
            key: key.clone(),
            shown: shown(&values_of_key(key)?),
            dot: *order,
            again: true,
            why: why.clone(),
        })
    };
    key_locks::defer(view, &keys.map(late).collect::<Result<Vec<_>>>()?)
}

//! Deletes the events before a stream's window, with all that belongs to them.
//!
//! Invariants: an event is deleted only while no view reads it, so no view's index has it. Its hole is noted in the
//! same commit.

use std::collections::BTreeSet;

use gundb_core::forget::is_shortened;
use gundb_core::page::transaction_end;
use gundb_core::retention::{Removal, RetainedLog, changes_views};
use gundb_core::{Dot, Event, Hlc, StreamId, TransactionId};
use gundb_replication::signatures::before_dropping;
use gundb_trust::signatures::lane_of;

use crate::error::{Error, Result};
use crate::progress::Progress;
use crate::store::keys::Keys;
use crate::store::reader::Reader;
use crate::store::tables::{hash, id_bytes, keyed_bytes, transaction_bytes};
use crate::store::transaction::StoreTransaction;
use crate::store::{apply, epochs, meta_keys, signatures};
use crate::view::fold_anew;

/// Events that one commit deletes. Appends wait meanwhile.
const EVENTS_AT_ONCE: u64 = 2_000;

impl StoreTransaction<'_, '_> {
    /// Deletes some events before the window. Returns false if none may go now.
    pub(in crate::store) fn drop_old_events(&mut self, stream: &str) -> Result<bool> {
        let views = Vec::from_iter(self.state.views.of_stream(StreamId::of_name(stream)).cloned());
        let mut plan = self.retention_plan(stream)?;
        plan.since = views.iter().map(|view| view.upcasts.since).fold(plan.since.min(self.since(stream)?), Option::min);
        plan.limit_to(self.cut(stream)?.as_ref());
        views.iter().for_each(|view| plan.limit_to(view.upcasts.cut.as_ref()));
        let (removals, mut are_views_changed) = (plan.removals(self, EVENTS_AT_ONCE)?, false);
        if self.state.run.take_if(|run| removals.iter().any(|removal| removal.is_of_run(run.number()))).is_some() {
            self.run()?;
        }
        for removal in &removals {
            are_views_changed |= remove(self, removal, plan.since.filter(|_| !views.is_empty()))?;
        }
        views.iter().filter(|_| are_views_changed).try_for_each(|view| fold_anew(self, view, &Progress::default()))?;
        Ok(!removals.is_empty())
    }
}

/// Returns true if the removal changes views that show the events from `since` on.
fn remove(writing: &mut StoreTransaction<'_, '_>, removal: &Removal, since: Option<Hlc>) -> Result<bool> {
    let (lane, seqs) = (lane_of(&removal.first.dot), (removal.first.dot.seq, removal.hole.last().seq));
    let (number, _) = writing.tables.lane(&lane)?.ok_or_else(|| Error::damaged("an event has no lane"))?;
    let (mut entries, mut shortened, mut spans) = (Vec::new(), Vec::new(), BTreeSet::new());
    writing.tables.each_event((number, &lane), seqs, &mut |place, event| {
        entries.push((place, event.id, event.key.as_ref().map(|key| hash(key.as_bytes()))));
        shortened.extend(is_shortened(&event).then_some((event.dot, event.id)));
        spans.extend(writing.tables.span_of(&event.transaction())?.map(|_| event.xact));
        Ok(true)
    })?;
    let ids = Vec::from_iter(entries.iter().map(|(_, id, _)| *id));
    let is_change = since.map_or(Ok(false), |since| changes_views(writing, lane.stream, &ids, since))?;
    let (writes, group) = (before_dropping(&Keys::of(&*writing), removal)?, writing.group_of(lane.stream));
    removal.replaced.iter().try_for_each(|anchor| writing.remove_meta(&meta_keys::hole(anchor)))?;
    signatures::write(writing, writes)?;
    for (place, id, key) in entries {
        writing.tables.event.remove(place.0)?;
        writing.tables.id.remove(&id_bytes(&id, place))?;
        if let Some((group, key)) = group.zip(key) {
            writing.tables.keyed.remove(&keyed_bytes(group, key, place))?;
        }
    }
    for (dot, id) in shortened {
        writing.remove_meta(&meta_keys::original(&dot))?;
        let note = meta_keys::unexplained(dot.stream, &id);
        if writing.tables.meta(&note)?.is_some_and(|noted| noted == dot.to_bytes()) {
            writing.remove_meta(&note)?;
        }
    }
    release(writing, removal, spans).map(|()| is_change)
}

/// Deletes those of a removal's spans and epochs to which no event refers any more.
fn release(writing: &mut StoreTransaction<'_, '_>, removal: &Removal, spans: BTreeSet<Hlc>) -> Result<()> {
    let Removal { first, anchor, .. } = removal;
    for xact in unused(writing, &first.dot, spans, |event| event.xact)? {
        writing.tables.span.remove(&transaction_bytes(&TransactionId { xact, ..first.transaction() }))?;
    }
    let numbers = epochs::numbers(&writing.tables.epoch, &first.epoch_id(), anchor.epoch)?;
    let numbers = unused(writing, &first.dot, numbers, |event| event.epoch)?;
    epochs::delete(&mut writing.tables.epoch, &first.epoch_id(), numbers)
}

/// Returns the values that no held or waiting event of a dot's run has. `value_of` must not descend within a lane.
fn unused<T: Ord + Copy>(
    writing: &StoreTransaction<'_, '_>,
    of_run: &Dot,
    mut values: BTreeSet<T>,
    value_of: impl Fn(&Event) -> T,
) -> Result<BTreeSet<T>> {
    if values.is_empty() {
        return Ok(values);
    }
    let is_of_run = |dot: &Dot| (dot.site, dot.lane.run()) == (of_run.site, of_run.lane.run());
    for head in writing.state.clock.iter().filter(is_of_run) {
        let value_from = |seq| writing.event_from(&Dot { seq, ..head }).map(|event| event.as_ref().map(&value_of));
        let (mut passed, mut next) = (0, values.first().copied());
        while let Some(wanted) = next {
            passed = transaction_end(passed, |seq| value_from(seq).map(|one| one.is_some_and(|one| one < wanted)))?;
            let Some(used) = value_from(passed + 1)? else { break };
            values.remove(&used);
            next = values.range(used..).next().copied();
        }
    }
    let waiting = apply::waiting_transactions(writing.tables)?;
    for event in waiting.iter().flat_map(|transaction| &transaction.events).filter(|event| is_of_run(&event.dot)) {
        values.remove(&value_of(event));
    }
    Ok(values)
}

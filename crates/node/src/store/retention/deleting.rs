//! Deletes the events of a removal, with all that belongs to them. [`gundb_site::dropping`] says which.
//!
//! Invariant: no view's index has these events.

use std::collections::BTreeSet;

use gundb_core::forget::is_shortened;
use gundb_core::page::transaction_end;
use gundb_core::retention::{Removal, RetainedLog};
use gundb_core::{Dot, Event, TransactionId};
use gundb_replication::signatures::Writes;
use gundb_trust::signatures::lane_of;
use uuid::Uuid;

use crate::error::{Error, Result};
use crate::store::reader::Reader;
use crate::store::tables::{EventAddress, hash, id_bytes, keyed_bytes, transaction_bytes};
use crate::store::transaction::StoreTransaction;
use crate::store::{apply, epochs, meta_keys, signatures};

fn each_event(
    writing: &StoreTransaction<'_, '_>,
    removal: &Removal,
    mut found: impl FnMut(EventAddress, Event) -> Result<()>,
) -> Result<()> {
    let lane = lane_of(&removal.first.dot);
    let (number, _) = writing.tables.lane(&lane)?.ok_or_else(|| Error::damaged("an event has no lane"))?;
    let seqs = (removal.first.dot.seq, removal.hole.last().seq);
    writing.tables.each_event((number, &lane), seqs, &mut |place, event| found(place, event).map(|()| true))
}

pub fn ids_of(writing: &StoreTransaction<'_, '_>, removal: &Removal) -> Result<Vec<Uuid>> {
    let mut ids = Vec::new();
    each_event(writing, removal, |_, event| {
        ids.push(event.id);
        Ok(())
    })?;
    Ok(ids)
}

pub fn delete(writing: &mut StoreTransaction<'_, '_>, removal: &Removal, writes: Writes) -> Result<()> {
    let (mut entries, mut shortened, mut spans) = (Vec::new(), Vec::new(), BTreeSet::new());
    each_event(writing, removal, |place, event| {
        entries.push((place, event.id, event.key.as_ref().map(|key| hash(key.as_bytes()))));
        shortened.extend(is_shortened(&event).then_some((event.dot, event.id)));
        spans.extend(writing.tables.span_of(&event.transaction())?.map(|_| event.xact));
        Ok(())
    })?;
    let group = writing.group_of(removal.first.dot.stream);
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
    for xact in unused(writing, &removal.first.dot, spans, |event| event.xact)? {
        writing.tables.span.remove(&transaction_bytes(&TransactionId { xact, ..removal.first.transaction() }))?;
    }
    Ok(())
}

/// Deletes those of a removal's epochs to which no event refers any more.
pub fn release_epochs(writing: &mut StoreTransaction<'_, '_>, Removal { first, anchor, .. }: &Removal) -> Result<()> {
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

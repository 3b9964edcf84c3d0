//! Work that follows from stored events, and from the passing of time. The writer thread does the latter, also when the
//! store is opened and closed, so that a device without a daemon forgets too.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::forget::{
    self, DAY_MS, FORGET_AFTER_MS, Log, LogMut, UpkeepInput, fill_in, is_order, is_shortened, learn,
};
use gundb_core::sync::filter::system_stream;
use gundb_core::{Event, StreamId, Transaction};

use crate::error::Result;
use crate::store::forget::log;
use crate::store::reader::Reader;
use crate::store::transaction::{StoreTransaction, now_ms, uuid_v7};
use crate::store::writer_state::number_of;
use crate::store::{meta_keys, transfers};

/// Carries out the orders among events that were stored, and hides those of them that orders name.
pub fn stored(writing: &mut StoreTransaction<'_, '_>, stream: StreamId, events: &[&Event]) -> Result<()> {
    let mut ids = BTreeSet::new();
    for order in events.iter().filter(|event| is_order(event)) {
        let is_trusted = order.dot.site == writing.state.site
            || writing.orders.get(&order.dot).copied().unwrap_or(writing.tables.is_definer(&order.dot.site.0)?);
        ids.append(&mut learn(writing, order, is_trusted, now_ms())?);
    }
    if writing.state.forgetting.contains(&stream) {
        writing.state.needs_upkeep = true;
        ids.extend(events.iter().map(|event| event.id));
        writing.hide(stream, &ids)?;
    }
    for event in events.iter().filter(|event| is_shortened(event) && !is_order(event)) {
        if writing.names(stream, &[event.id].into())?.is_empty() {
            writing.put_meta(&meta_keys::unexplained(stream, &event.id), &event.dot.to_bytes())?;
        }
    }
    Ok(())
}

/// Gives the content of events that come again to those that are shortened here without an order.
pub fn come_again(writing: &mut StoreTransaction<'_, '_>, transactions: &[Transaction]) -> Result<()> {
    let mut wanted = BTreeMap::<StreamId, Vec<&Event>>::new();
    for event in transactions.iter().flat_map(|transaction| &transaction.events) {
        let stream = event.dot.stream;
        if writing.state.clock.covers(&event.dot)
            && writing.tables.meta(&meta_keys::unexplained(stream, &event.id))?.is_some()
        {
            wanted.entry(stream).or_default().push(event);
        }
    }
    for (stream, events) in wanted {
        let filled = BTreeSet::from_iter(fill_in(writing, stream, &events)?);
        for event in events.iter().filter(|event| filled.contains(&event.dot)) {
            writing.remove_meta(&meta_keys::unexplained(stream, &event.id))?;
        }
    }
    Ok(())
}

/// Does what is due. Returns the time at which more will be.
pub fn run_due(writing: &mut StoreTransaction<'_, '_>) -> Result<Option<u64>> {
    let number = |key| writing.tables.meta(key)?.map(|bytes| number_of(&bytes)).transpose();
    let forget_after_ms = number(meta_keys::FORGET_AFTER)?.unwrap_or(FORGET_AFTER_MS);
    let since_ms = number(meta_keys::FORGETS_SINCE)?.map_or_else(|| search(writing), Ok)?;
    let situation = UpkeepInput { now_ms: now_ms(), forget_after_ms, ..UpkeepInput::default() };
    end_leftover_transfers(writing)?;
    let mut next = Vec::new();
    for stream in writing.state.forgetting.clone() {
        next.extend(forget::run_due(writing, stream, &situation)?);
    }
    if next.iter().all(|next_ms| *next_ms > situation.now_ms) {
        let members = log::members(writing)?;
        let mut unanswered = members.unanswered();
        unanswered.retain(|one| writing.group_of(one.recall.order.stream).is_some());
        if !unanswered.is_empty() {
            unanswered.iter().try_for_each(|one| one.answer(writing, situation.now_ms))?;
            return Ok(Some(situation.now_ms));
        }
        let requests = log::requests(writing, &members)?;
        let statement = members.statement(&requests);
        for recall in members.recalls_due(writing, &requests)? {
            writing.append(system_stream(), vec![recall.event(uuid_v7(now_ms())?)])?;
        }
        next.extend(situation.next_look(&requests));
        for request in requests.iter().filter(|request| members.are_done_with_key(request)) {
            forget::drop_keys(writing, request)?;
        }
        let due = members.due(writing, &statement, writing.state.run, &situation)?;
        // A new store is still catching up.
        let events_ms = due.events_ms.map(|due_ms| due_ms.max(since_ms + DAY_MS));
        match due.orders_ms.into_iter().chain(events_ms).min() {
            Some(due_ms) if due_ms <= situation.now_ms => {
                writing.append(system_stream(), vec![statement.event(writing.state.site, uuid_v7(now_ms())?)])?;
            }
            due_ms => next.extend(due_ms),
        }
    }
    Ok(next.into_iter().min())
}

fn end_leftover_transfers(writing: &mut StoreTransaction<'_, '_>) -> Result<()> {
    let all = transfers::all(writing.tables)?;
    if all.is_empty() {
        return Ok(());
    }
    let members = log::members(writing)?;
    for (peer, record) in all {
        for change in record.leftovers(&writing.state.clock, |site| members.is_gone(site)) {
            writing.change();
            transfers::change(writing.tables, &peer, change, now_ms())?;
        }
    }
    Ok(())
}

/// Carries out the orders and upcasts that an earlier version has stored like other events. Returns the present time.
fn search(writing: &mut StoreTransaction<'_, '_>) -> Result<u64> {
    crate::view::rebuild_outdated(writing)?;
    for (number, head) in writing.tables.lanes(None)? {
        let mut orders = Vec::new();
        writing.tables.each_event((number, &head.lane), (1, head.last.seq), &mut |_, event| {
            orders.extend(is_order(&event).then_some(event));
            Ok(true)
        })?;
        stored(writing, head.lane.stream, &orders.iter().collect::<Vec<_>>())?;
    }
    let now_ms = now_ms();
    writing.put_meta(meta_keys::FORGETS_SINCE, &now_ms.to_be_bytes()).map(|()| now_ms)
}

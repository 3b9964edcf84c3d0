//! Hides events as they and their orders are stored.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::forget::{LogMut, fill_in, is_order, is_shortened, learn};
use gundb_core::log::Log;
use gundb_core::{Event, StreamId, Transaction};

use crate::error::Result;
use crate::store::meta_keys;
use crate::store::reader::Reader;
use crate::store::transaction::{StoreTransaction, now_ms};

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

/// Carries out the orders and upcasts that an earlier version has stored like other events.
pub fn search(writing: &mut StoreTransaction<'_, '_>) -> Result<()> {
    crate::view::rebuild_outdated(writing)?;
    for (number, head) in writing.tables.lanes(None)? {
        let mut orders = Vec::new();
        writing.tables.each_event((number, &head.lane), (1, head.last.seq), &mut |_, event| {
            orders.extend(is_order(&event).then_some(event));
            Ok(true)
        })?;
        stored(writing, head.lane.stream, &orders.iter().collect::<Vec<_>>())?;
    }
    writing.put_meta(meta_keys::FORGETS_SINCE, &now_ms().to_be_bytes())
}

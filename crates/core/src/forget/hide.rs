//! Shortens the events that orders name, and the orders that have more of them than others leave.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::{Content, LogMut, Order, Progress, Record, is_order, is_shortened, originals_of};
use crate::log::Log;
use crate::{Dot, Event, StreamId, content_hash};

/// Reason why an [`unexplained`] event is pending.
pub const UNEXPLAINED: &str = "the event is shortened, but no order to forget says so; if none arrives, import a bundle \
                               from a site that has the event";

/// Takes note of an order that was stored. Returns the ids to [`hide`].
pub fn learn<L: LogMut>(log: &mut L, event: &Event, is_trusted: bool, now_ms: u64) -> Result<BTreeSet<Uuid>, L::Error> {
    let (order, stream) = (Order::read(event), event.dot.stream);
    let known = log.records_of(stream, &BTreeSet::from([event.id]))?;
    let ids = order.ids();
    if known.iter().any(|record| record.dot == event.dot) {
        return Ok(ids);
    }
    let mut new = ids.clone();
    if !known.is_empty() {
        for (id, _) in log.names(stream, &ids)?.iter().filter(|(_, order)| *order == event.id) {
            new.remove(id);
        }
    }
    log.add_names(stream, event.id, &new)?;
    log.put_record(&Record {
        id: event.id,
        request: order.of.unwrap_or(event.id),
        dot: event.dot,
        hlc: event.hlc,
        with: order.with,
        recalled_by: order.recalled_by,
        is_empty: order.events.is_empty(),
        is_by_key: order.key.is_some() || order.had_key,
        is_key_inferred: false,
        has_other_keys: false,
        names_dropped: false,
        key: order.key,
        keep: order.keep,
        // A clock that starts in 1970 must not end the waiting time when it is set.
        since_ms: now_ms.max(event.hlc.millis()),
        is_trusted,
        decision: None,
        keeps_declared: false,
        progress: Progress::Waiting,
        reviewed_ms: None,
        doubt: None,
        authors: BTreeSet::new(),
        firsts: BTreeSet::new(),
        receipt: None,
        unheard: Vec::new(),
        is_held: false,
        is_settled: false,
        restored_ms: None,
        is_destroyed: false,
    })?;
    Ok(ids)
}

/// The orders that name some ids, and the content that they leave together.
pub(super) struct Naming {
    pub orders: Vec<(Event, Order)>,
    pub left: BTreeMap<Uuid, Content>,
}

impl Naming {
    pub fn read<L: Log>(log: &L, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<Naming, L::Error> {
        let orders = log.names(stream, ids)?.into_iter().map(|(_, order)| order).collect();
        let mut naming = Naming { orders: Vec::new(), left: BTreeMap::new() };
        for event in log.events_of_ids(stream, &orders)?.into_iter().filter(is_order) {
            let order = Order::read(&event);
            for (id, left) in order.events.iter().filter(|(id, _)| ids.contains(id)) {
                naming.left.entry(*id).and_modify(|all| *all = all.meet(left)).or_insert_with(|| left.clone());
            }
            naming.orders.push((event, order));
        }
        Ok(naming)
    }

    pub fn records<L: Log>(&self, log: &L, stream: StreamId) -> Result<Vec<Record>, L::Error> {
        log.records_of(stream, &self.orders.iter().map(|(event, _)| event.id).collect())
    }

    /// Returns the events that the orders name, except other orders.
    pub fn events<L: Log>(&self, log: &L, stream: StreamId) -> Result<Vec<Event>, L::Error> {
        let mut events = log.events_of_ids(stream, &self.left.keys().copied().collect())?;
        events.retain(|event| !is_order(event));
        Ok(events)
    }
}

/// Makes the events with these ids say what the orders leave of them. Ids that no order names are ignored.
pub fn hide<L: LogMut>(log: &mut L, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<(), L::Error> {
    let naming = Naming::read(log, stream, ids)?;
    let Some((_, cause)) = naming.orders.iter().map(|(event, _)| event.total_order_key()).max() else { return Ok(()) };
    let (mut changes, events) = (Vec::new(), naming.events(log, stream)?);
    let dots: Vec<(Uuid, Dot)> = events.iter().map(|event| (event.id, event.dot)).collect();
    for event in events {
        let after = naming.left.get(&event.id).map(|left| left.in_place_of(&event));
        changes.extend(after.filter(|after| *after != event).map(|after| (event, after)));
    }
    for (event, order) in &naming.orders {
        let less = |(id, own): (&Uuid, &Content)| Some((*id, naming.left.get(id).filter(|left| *left != own)?.clone()));
        let cut: Vec<_> = order.events.iter().filter_map(less).collect();
        if !cut.is_empty() {
            let mut order = order.clone();
            order.events.extend(cut);
            changes.push((event.clone(), order.in_place_of(event)));
        }
    }
    if changes.is_empty() {
        return review_for_new_lanes(log, stream, &naming, &dots);
    }
    let before = || changes.iter().map(|(before, _)| before);
    let aside = originals_of(log, before())?;
    log.set_aside(&before().filter(|event| !aside.contains_key(&event.dot)).collect::<Vec<_>>())?;
    for record in naming.records(log, stream)?.into_iter().filter(|record| record.reviewed_ms.is_some()) {
        log.put_record(&Record { reviewed_ms: None, is_destroyed: false, progress: Progress::Waiting, ..record })?;
    }
    log.replace(&cause, &changes)
}

/// Has upkeep review the orders again that name an event in a lane which their records lack. Such an event has come
/// shortened, so nothing changes here, but its author may still have it whole.
fn review_for_new_lanes<L: LogMut>(
    log: &mut L,
    stream: StreamId,
    naming: &Naming,
    events: &[(Uuid, Dot)],
) -> Result<(), L::Error> {
    for record in naming.records(log, stream)?.into_iter().filter(|record| record.reviewed_ms.is_some()) {
        let Some((_, order)) = naming.orders.iter().find(|(event, _)| event.dot == record.dot) else { continue };
        let lanes: BTreeSet<_> = record.firsts.iter().map(|dot| (dot.site, dot.lane)).collect();
        if events.iter().any(|(id, dot)| !lanes.contains(&(dot.site, dot.lane)) && order.events.contains_key(id)) {
            log.put_record(&Record { reviewed_ms: None, ..record })?;
        }
    }
    Ok(())
}

/// Returns those of these events that are shortened, but do not say what the orders here leave: their order has not
/// come yet, or somebody has changed them.
pub fn unexplained<L: Log>(log: &L, stream: StreamId, mut events: Vec<Event>) -> Result<Vec<Event>, L::Error> {
    events.retain(|event| is_shortened(event) && !is_order(event));
    if !events.is_empty() {
        let naming = Naming::read(log, stream, &events.iter().map(|event| event.id).collect())?;
        events.retain(|event| naming.left.get(&event.id).is_none_or(|left| left.in_place_of(event) != *event));
    }
    Ok(events)
}

/// Takes events that have come again, and gives their content to those that are shortened here although no order names
/// them. Returns the dots of these.
pub fn fill_in<L: LogMut>(log: &mut L, stream: StreamId, events: &[&Event]) -> Result<Vec<Dot>, L::Error> {
    let hash = |event: &Event| content_hash(&event.salt, event.key.as_deref(), &event.data, &event.meta);
    let mut changes = Vec::new();
    for whole in events.iter().filter(|event| !is_shortened(event)) {
        let Some(held) = log.event(&whole.dot)?.filter(|held| is_shortened(held) && !is_order(held)) else { continue };
        if hash(&held) == hash(whole) && log.names(stream, &BTreeSet::from([held.id]))?.is_empty() {
            let Event { key, data, meta, salt, .. } = Event::clone(whole);
            changes.push((held.clone(), Event { key, data, meta, salt, ..held }));
        }
    }
    let dots: Vec<Dot> = changes.iter().map(|(held, _)| held.dot).collect();
    dots.first().map_or(Ok(()), |first| log.replace(first, &changes)).map(|()| dots)
}

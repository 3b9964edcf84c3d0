//! Takes a request through its stages: review, late events, destruction.
//!
//! Invariant: an order counts as destroyed only if no original, no late event and no open transaction can have content
//! that it takes.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::content::{object, text};
use super::destroy::Concerned;
use super::request::{events_about, give, left_of};
use super::{DAY_MS, Decision, Keep, Log, LogMut, Order, Progress, Record, Request, has_seen, is_shortened, requests};
use crate::tracked::LATE;
use crate::{Event, Hlc, StreamId};

/// Orders that one call reviews or destroys, so that its transaction stays short.
const ORDERS_AT_ONCE: usize = 20;
/// Pause before another look at something that gives no notice when it ends.
const LOOK_AGAIN_MS: u64 = 1_000;

/// Facts about the site that does the upkeep.
#[derive(Debug, Clone, Default)]
pub struct Situation {
    /// The present time.
    pub now_ms: u64,
    /// Time between the arrival of an order and the destruction of the originals.
    pub forget_after_ms: u64,
    /// Start of the oldest other transaction that writes. It must be read before any event is.
    pub open_since_ms: Option<u64>,
    /// Ids of orders whose shortened events a table or view has not taken yet.
    pub pending: BTreeSet<Uuid>,
}

impl Situation {
    /// Returns a day, or the waiting time if that is shorter: the pause between acknowledgements, and the time for
    /// which a late event is left to its author.
    pub fn day_ms(&self) -> u64 {
        self.forget_after_ms.min(DAY_MS)
    }

    /// Returns true if all transactions have ended that were open at a time.
    pub(crate) fn has_none_open_since(&self, at_ms: u64) -> bool {
        self.open_since_ms.is_none_or(|since_ms| since_ms > at_ms)
    }
}

struct Upkeep<'a, L> {
    log: &'a mut L,
    stream: StreamId,
    situation: &'a Situation,
    next_ms: Option<u64>,
    orders: usize,
}

/// Does what is due for the orders of a stream. Call it after the stream has got events, and at the time that it
/// returns.
pub fn attend<L: LogMut>(log: &mut L, stream: StreamId, situation: &Situation) -> Result<Option<u64>, L::Error> {
    let mut open = requests(log.records()?);
    open.retain(|request| request.first.dot.stream == stream && request.records.iter().any(Record::is_open));
    let mut by_key = BTreeMap::<_, Vec<&Request>>::new();
    open.iter().for_each(|request| by_key.entry(&request.first.key).or_default().push(request));
    let mut upkeep = Upkeep { log, stream, situation, next_ms: None, orders: 0 };
    for request in &open {
        let of_key = by_key.get(&request.first.key).map_or(&[][..], Vec::as_slice);
        if !upkeep.advance(request, of_key)? {
            return Ok(Some(situation.now_ms));
        }
    }
    Ok(upkeep.next_ms)
}

impl<L: LogMut> Upkeep<'_, L> {
    /// Returns false if the records have to be read again before anything else is done.
    fn advance(&mut self, request: &Request, of_key: &[&Request]) -> Result<bool, L::Error> {
        let (first, site) = (&request.first, self.log.site());
        let mut late = late_events(self.log, request, of_key)?;
        let has_late = !late.is_empty();
        let day_ms = self.situation.day_ms();
        late.retain(|event| event.dot.site == site || self.has_come(first.since_ms.max(event.hlc.millis()) + day_ms));
        if !late.is_empty() {
            return self.follow_up(first, &late).map(|()| false);
        }
        let mut has_destroyed = false;
        for before in &request.records {
            let mut record = before.clone();
            if first.decision == Some(Decision::Stop) {
                record.decision = first.decision;
            }
            if record.reviewed_ms.is_none() || has_destroyed && !record.is_destroyed {
                if !self.review(request, &mut record)? {
                    return Ok(false);
                }
            } else if !record.is_settled && record.reviewed_ms.is_some_and(|at| self.situation.has_none_open_since(at))
            {
                // One of those transactions may have stored an id that the order names. An event that came shortened
                // is hidden by whoever stores it.
                let named = self.log.events_of_ids(self.stream, &record.ids(self.log)?)?;
                let whole = named.iter().filter(|event| !is_shortened(event)).map(|event| event.id).collect();
                self.log.put_record(&Record { is_settled: true, ..record })?;
                return self.log.hide(self.stream, &whole).map(|()| false);
            }
            let is_pending = self.situation.pending.contains(&record.id);
            let may_destroy = !record.is_destroyed && !is_pending && record.hindrance().is_none();
            if may_destroy && self.has_come(record.since_ms.saturating_add(self.situation.forget_after_ms)) {
                Concerned::read(self.log, &record)?.destroy(self.log, &record)?;
                (record.is_destroyed, has_destroyed) = (true, true);
                self.orders += 1;
            }
            record.progress = match record.hindrance() {
                _ if is_pending => Progress::Pending,
                Some(hindrance) if !record.is_destroyed => hindrance,
                _ if has_late => Progress::LateEvents,
                _ if !record.is_destroyed => Progress::Waiting,
                _ if !record.is_settled => Progress::OpenTransaction,
                _ => Progress::Destroyed,
            };
            if is_pending || !record.is_settled {
                let is_blocked = is_pending || self.situation.open_since_ms.is_some();
                self.wake_at(self.situation.now_ms + if is_blocked { LOOK_AGAIN_MS } else { 0 });
            }
            if record != *before {
                self.log.put_record(&record)?;
            }
        }
        Ok(self.orders < ORDERS_AT_ONCE)
    }

    /// Compares an order with the originals. Returns false if this site has repeated it for its own events instead: a
    /// peer that takes only those would not get the order of another site.
    fn review(&mut self, request: &Request, record: &mut Record) -> Result<bool, L::Error> {
        self.orders += 1;
        let (mut concerned, site) = (Concerned::read(self.log, record)?, self.log.site());
        record.reviewed_ms.get_or_insert(self.situation.now_ms);
        record.doubt = concerned.doubt(request, record);
        record.authors = concerned.events.iter().map(|event| event.dot.site).collect();
        record.is_destroyed = concerned.originals.is_empty();
        let named = concerned.named_by(&request.records, |other| other.dot.site == site);
        concerned.events.retain(|event| event.dot.site == site && !named.contains(&event.id));
        // Any site can claim that its order follows from the request. Repeating it would lend it this site's trust.
        if record.dot.site != request.first.dot.site {
            let has_key = |event: &Event| event.key.is_some() && event.key == request.first.key;
            concerned.events.retain(|event| concerned.originals.get(&event.dot).is_some_and(has_key));
        }
        if record.hindrance().is_some() || concerned.events.is_empty() {
            return Ok(true);
        }
        self.follow_up(&request.first, &concerned.events).map(|()| false)
    }

    fn follow_up(&mut self, first: &Record, events: &[Event]) -> Result<(), L::Error> {
        let events = left_of(events, &Keep::read(&first.keep));
        let order = Order { of: Some(first.request), key: first.key.clone(), keep: first.keep.clone(), events };
        give(self.log, self.stream, order, first.request, self.situation.now_ms)
    }

    /// Returns whether a time has come; if not, asks to be called then.
    fn has_come(&mut self, at_ms: u64) -> bool {
        if at_ms > self.situation.now_ms {
            self.wake_at(at_ms);
        }
        at_ms <= self.situation.now_ms
    }

    fn wake_at(&mut self, at_ms: u64) {
        self.next_ms = Some(self.next_ms.map_or(at_ms, |next_ms| next_ms.min(at_ms)));
    }
}

/// Returns the events about a request's key whose authors had not seen the request, and which it does not name yet.
fn late_events<L: Log>(log: &L, request: &Request, of_key: &[&Request]) -> Result<Vec<Event>, L::Error> {
    let Request { first, records } = request;
    let Some(key) = &first.key else { return Ok(Vec::new()) };
    let others = of_key.iter().copied().filter(|other| other.first.request != first.request);
    let (mut late, mut contexts) = (Vec::new(), BTreeMap::new());
    for event in events_about(log, first.dot.stream, key, others)? {
        // Without the first order, a site cannot tell whether others had seen it.
        if first.id != first.request && event.dot.site != log.site() {
            continue;
        }
        let context = match contexts.entry(event.epoch_id()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(log.epoch_clock(&event.epoch_id())?.unwrap_or_default()),
        };
        // The author of a change to a tracked table has seen only what the row showed.
        let row_late_since = text(object(&event.meta).get(LATE)).and_then(|hlc| hlc.parse::<Hlc>().ok());
        let is_seen = |record: &Record| {
            row_late_since.is_none_or(|since| record.hlc < since) && has_seen(&event, context, &record.dot, record.hlc)
        };
        if !records.iter().any(is_seen) {
            late.push(event);
        }
    }
    if late.is_empty() { Ok(late) } else { not_taken(log, request, late) }
}

/// Returns the events that a request does not name, or only in a third site's order that leaves too much.
fn not_taken<L: Log>(log: &L, request: &Request, mut events: Vec<Event>) -> Result<Vec<Event>, L::Error> {
    let mut is_surely_taken = BTreeMap::<Uuid, bool>::new();
    for (id, order) in log.names(request.first.dot.stream, &events.iter().map(|event| event.id).collect())? {
        for record in request.records.iter().filter(|record| record.id == order) {
            *is_surely_taken.entry(id).or_default() |= [log.site(), request.first.dot.site].contains(&record.dot.site);
        }
    }
    let keep = Keep::read(&request.first.keep);
    let has_more = |event: &Event| is_shortened(event) && keep.of_event(event).in_place_of(event) != *event;
    events.retain(|event| is_surely_taken.get(&event.id).is_none_or(|is_sure| !is_sure && has_more(event)));
    Ok(events)
}

//! Late events: those about the key of a request whose authors had not seen it.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use uuid::Uuid;

use super::content::{object, text};
use super::request::events_about;
use super::{Keep, Log, Record, Request, has_seen, is_shortened};
use crate::tracked::LATE;
use crate::{Dot, Event, Hlc};

/// Returns the dots of the late events of each request.
pub(crate) fn late_dots<L: Log>(log: &L, requests: &[Request]) -> Result<Vec<Vec<Dot>>, L::Error> {
    let mut by_key = BTreeMap::<_, Vec<&Request>>::new();
    for request in requests {
        by_key.entry((request.first.dot.stream, &request.first.key)).or_default().push(request);
    }
    let of_request = |request: &Request| {
        let of_key = by_key.get(&(request.first.dot.stream, &request.first.key)).map_or(&[][..], Vec::as_slice);
        Ok(late_events(log, request, of_key)?.iter().map(|event| event.dot).collect())
    };
    requests.iter().map(of_request).collect()
}

/// Returns the events about a request's key whose authors had not seen the request, and which it does not name yet.
pub(super) fn late_events<L: Log>(log: &L, request: &Request, of_key: &[&Request]) -> Result<Vec<Event>, L::Error> {
    let Request { first, records, .. } = request;
    let Some(key) = &first.key else { return Ok(Vec::new()) };
    let others = of_key.iter().copied().filter(|other| other.first.request != first.request);
    let (mut late, mut contexts) = (Vec::new(), BTreeMap::new());
    for event in events_about(log, first.dot.stream, key, others)? {
        // Without the first order, a site cannot tell whether others had seen it. Once the key was removed, others
        // may have begun a new life of it without ever getting the order.
        if (first.id != first.request || first.is_key_inferred) && event.dot.site != log.site() {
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

/// Returns the events that a request does not name, or only in another site's later order that leaves too much.
fn not_taken<L: Log>(log: &L, request: &Request, mut events: Vec<Event>) -> Result<Vec<Event>, L::Error> {
    let mut is_surely_taken = BTreeMap::<Uuid, bool>::new();
    for (id, order) in log.names(request.first.dot.stream, &events.iter().map(|event| event.id).collect())? {
        for record in request.records.iter().filter(|record| record.id == order) {
            *is_surely_taken.entry(id).or_default() |= record.dot.site == log.site() || record.dot == request.first.dot;
        }
    }
    let keep = Keep::read(&request.first.keep);
    let has_more = |event: &Event| is_shortened(event) && keep.of_event(event).in_place_of(event) != *event;
    events.retain(|event| is_surely_taken.get(&event.id).is_none_or(|is_sure| !is_sure && has_more(event)));
    Ok(events)
}

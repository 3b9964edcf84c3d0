//! Stragglers: events about the key of a request whose authors had not seen it.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::content::{object, text};
use super::limited::is_limited;
use super::request::{events_about, named_by};
use super::{EVENTS_MAX, Keep, Record, Request, by_dot, has_seen, is_order, is_shortened, originals_of};
use crate::fold::{REVERTED, revert_id};
use crate::log::Log;
use crate::tracked::{CARRIED, Carried, DELETED, INSERTED, LATE, PAIRED, UPDATED};
use crate::{Dot, Event, Hlc};

/// Returns the dots of the stragglers of each request.
pub(crate) fn straggler_dots<L: Log>(log: &L, requests: &[Request]) -> Result<Vec<Vec<Dot>>, L::Error> {
    let mut by_key = BTreeMap::<_, Vec<&Request>>::new();
    for request in requests {
        by_key.entry((request.first.dot.stream, &request.first.key)).or_default().push(request);
    }
    let of_request = |request: &Request| {
        let of_key = by_key.get(&(request.first.dot.stream, &request.first.key)).map_or(&[][..], Vec::as_slice);
        Ok(find_stragglers(log, request, of_key)?.iter().map(|event| event.dot).collect())
    };
    requests.iter().map(of_request).collect()
}

/// Returns the events about a request's key whose authors had not seen the request, and which it does not name yet.
pub(super) fn find_stragglers<L: Log>(log: &L, request: &Request, of_key: &[&Request]) -> Result<Vec<Event>, L::Error> {
    let Request { first, records, .. } = request;
    let Some(key) = &first.key else { return across_cuts(log, request) };
    let others = of_key.iter().copied().filter(|other| other.first.request != first.request);
    let (mut stragglers, mut contexts) = (Vec::new(), BTreeMap::new());
    let mut later_reverts = Vec::new();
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
        let row_delayed_since = text(object(&event.meta).get(LATE)).and_then(|hlc| hlc.parse::<Hlc>().ok());
        let is_seen = |record: &Record| {
            row_delayed_since.is_none_or(|since| record.hlc < since)
                && has_seen(&event, context, &record.dot, record.hlc)
        };
        if !records.iter().any(is_seen) {
            stragglers.push(event);
        } else if event.kind == REVERTED {
            later_reverts.push(event);
        }
    }
    // A revert has the key of its target, so that of a late event is no new beginning. A revocation writes these.
    if !later_reverts.is_empty() {
        let named = named_by(log, records)?;
        let reverts = BTreeSet::from_iter(named.iter().chain(&stragglers).map(|event| revert_id(&event.id)));
        stragglers.extend(later_reverts.into_iter().filter(|revert| reverts.contains(&revert.id)));
    }
    if stragglers.is_empty() {
        return Ok(stragglers);
    }
    let mut stragglers = not_taken(log, request, stragglers)?;
    if stragglers.is_empty() || !is_limited(log, first)? {
        return Ok(stragglers);
    }
    // An order for one scope is for the row's past there. A row that has come back meanwhile stays, and so does a
    // change that the living row lacks, until a person has looked at it.
    let Some(order) = log.event(&first.dot)? else { return Ok(stragglers) };
    let known = log.epoch_clock(&order.epoch_id())?.unwrap_or_default();
    let is_return = |event: &&Event| event.kind == INSERTED && object(&event.meta).get(PAIRED).is_some();
    let returns = Vec::from_iter(stragglers.iter().filter(is_return).map(|event| (event.dot, event.hlc)));
    stragglers.retain(|event| {
        let context = contexts.get(&event.epoch_id()).cloned().unwrap_or_default();
        let is_change = [UPDATED, DELETED].contains(&event.kind.as_str()) && !is_shortened(event);
        (!is_change || has_seen(&order, &known, &event.dot, event.hlc))
            && !returns.iter().any(|(dot, hlc)| *dot == event.dot || has_seen(event, &context, dot, *hlc))
    });
    Ok(stragglers)
}

/// Returns the events that a request by ids has missed because of a cut: other carried rows of the rows that it names,
/// and the events for which its carried rows stand.
fn across_cuts<L: Log>(log: &L, request: &Request) -> Result<Vec<Event>, L::Error> {
    let Request { first, records, .. } = request;
    // A row of a table is forgotten by ids only together with another.
    if first.with.is_none() || first.is_by_key || first.is_destroyed || request.suspect(first).is_some() {
        return Ok(Vec::new());
    }
    let (mut beginnings, mut missed) = (named_by(log, records)?, Vec::new());
    beginnings.retain(|event| [INSERTED, CARRIED].contains(&event.kind.as_str()));
    let inserts_of = |row: &Carried| Vec::from_iter(row.inserts.iter().map(|insert| insert.dot(first.dot.stream)));
    for named in originals_of(log, &beginnings)?.values() {
        let (Some(key), carried) = (&named.key, Carried::of(named)) else { continue };
        let inserts = carried.as_ref().map_or(vec![named.dot], inserts_of);
        let life = carried.and_then(|row| Some(row.inserts.first()?.hlc..=row.last));
        let is_of_row = |event: &Event| match Carried::of(event) {
            Some(other) => inserts_of(&other).iter().any(|insert| inserts.contains(insert)),
            None => !is_order(event) && life.as_ref().is_some_and(|life| life.contains(&event.hlc)),
        };
        missed.extend(log.events_of_key(first.dot.stream, key, EVENTS_MAX)?.into_iter().filter(is_of_row));
    }
    if missed.is_empty() { Ok(missed) } else { not_taken(log, request, by_dot(missed).into_values().collect()) }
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

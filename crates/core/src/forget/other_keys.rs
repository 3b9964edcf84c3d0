//! The other keys that a row of a tracked table has had.
//!
//! A changed key is a delete and an insert, each of which names the key of the other. A key may have served several
//! rows, one after another or at different sites.
//!
//! Invariant: of a key that another row has had too, only the events of the row in question are returned.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use super::content::{object, text};
use super::{EVENTS_MAX, Target, has_seen, is_order};
use crate::fold::is_reverted;
use crate::log::Log;
use crate::tracked::{BECAME, Carried, DELETED, INSERTED, SEEN, WAS};
use crate::{Clock, Epoch, Event, StreamId};

/// The events that a row has under another key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OtherKey {
    /// The key.
    pub key: String,
    /// The key itself if no other row has had it, or else the ids of the row's events.
    pub target: Target,
    /// Number of the row's events.
    pub events: u64,
}

/// The changes of keys to follow.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Follow {
    /// To the former keys, and from these to the keys that other sites have given the same row at the same time.
    Earlier,
    EarlierAndLater,
}

/// Returns the keys that the rows with a key had before, and those that other sites have given them meanwhile.
pub fn former_keys<L: Log>(log: &L, stream: StreamId, key: &str) -> Result<Vec<OtherKey>, L::Error> {
    other_keys(log, events_of(log, stream, key)?, Follow::Earlier)
}

/// Returns the key that the last row with a key was given instead, unless it is forgotten there.
pub fn later_key<L: Log>(log: &L, stream: StreamId, key: &str) -> Result<Option<String>, L::Error> {
    let events = events_of(log, stream, key)?;
    let Some(last) = events.last().filter(|last| last.kind == DELETED) else { return Ok(None) };
    let later = other_end(log, last)?.and_then(|(insert, _)| insert.key);
    // Another site may have given the key to a new row meanwhile.
    Ok(if later.is_some() && has_living_row(log, &events)? { None } else { later })
}

/// Returns true if the events of a key have an insert that is not reverted, and that no delete has seen.
fn has_living_row<L: Log>(log: &L, events: &[Event]) -> Result<bool, L::Error> {
    let ids = BTreeSet::from_iter(events.iter().map(|event| event.id));
    let stands = |event: &Event| is_reverted(&event.id, |id| Ok::<_, ()>(ids.contains(id))) == Ok(false);
    let inserts = Vec::from_iter(events.iter().filter(|event| event.kind == INSERTED && stands(event)));
    let mut living = BTreeSet::from_iter(inserts.iter().map(|insert| insert.id));
    for delete in events.iter().filter(|event| event.kind == DELETED && stands(event)) {
        let seen = text(object(&delete.meta).get(SEEN)).and_then(|clock| clock.parse().ok()).unwrap_or_default();
        let context = log.epoch_clock(&delete.epoch_id())?.unwrap_or_default().join(&seen);
        for insert in inserts.iter().filter(|insert| has_seen(delete, &context, &insert.dot, insert.hlc)) {
            living.remove(&insert.id);
        }
    }
    Ok(!living.is_empty())
}

/// Returns the other keys of the rows that these events belong to.
pub(super) fn other_keys<L: Log>(log: &L, mut events: Vec<Event>, follow: Follow) -> Result<Vec<OtherKey>, L::Error> {
    let mut visited: BTreeSet<_> = events.iter().map(|event| event.dot).collect();
    let mut found = Vec::new();
    events.retain(|event| event.kind != DELETED || follow == Follow::EarlierAndLater);
    while let Some(event) = events.pop() {
        let Some((end, of_key)) = other_end(log, &event)?.filter(|(end, _)| !visited.contains(&end.dot)) else {
            continue;
        };
        let (key, row) = (end.key.clone().unwrap_or_default(), events_of_row(log, &end, &of_key)?);
        let ids: BTreeSet<_> = row.iter().map(|event| event.id).collect();
        let count = ids.len() as u64;
        let target = if row.len() == of_key.len() { Target::Key(key.clone()) } else { Target::Ids(ids) };
        found.push(OtherKey { key, target, events: count });
        events.extend(row.into_iter().filter(|event| visited.insert(event.dot)));
    }
    Ok(found)
}

/// Returns the events of a key, in total order.
fn events_of<L: Log>(log: &L, stream: StreamId, key: &str) -> Result<Vec<Event>, L::Error> {
    let events = log.events_of_key(stream, key, EVENTS_MAX + 1)?.into_iter();
    let mut events = Vec::from_iter(events.filter(|event| !is_order(event)).map(Carried::as_insert));
    events.sort_by(Event::cmp_total);
    Ok(events)
}

/// Returns the key that an event names as the other one of its row.
fn named_key(event: &Event) -> Option<String> {
    let member = match event.kind.as_str() {
        INSERTED => WAS,
        DELETED => BECAME,
        _ => return None,
    };
    text(object(&event.meta).get(member)).map(str::to_owned)
}

/// Returns the other event of a change of key, with all events of its key.
fn other_end<L: Log>(log: &L, event: &Event) -> Result<Option<(Event, Vec<Event>)>, L::Error> {
    let Some(key) = named_key(event).filter(|_| event.key.is_some()) else { return Ok(None) };
    let of_key = events_of(log, event.dot.stream, &key)?;
    let fits =
        |other: &&Event| other.kind != event.kind && other.dot.site == event.dot.site && named_key(other) == event.key;
    let nearest = of_key
        .iter()
        .filter(fits)
        .min_by_key(|other| other.hlc.max(event.hlc).millis() - other.hlc.min(event.hlc).millis());
    Ok(nearest.cloned().map(|end| (end, of_key)))
}

/// Returns those events of a key that belong to the row which `end` inserts or deletes. An event belongs to the last
/// insert that its author had seen.
fn events_of_row<L: Log>(log: &L, end: &Event, of_key: &[Event]) -> Result<Vec<Event>, L::Error> {
    let mut contexts = BTreeMap::<Epoch, Clock>::new();
    for event in of_key {
        if let Entry::Vacant(entry) = contexts.entry(event.epoch_id()) {
            entry.insert(log.epoch_clock(&event.epoch_id())?.unwrap_or_default());
        }
    }
    let knows = |event: &Event, other: &Event| {
        event.dot == other.dot
            || contexts.get(&event.epoch_id()).is_some_and(|context| has_seen(event, context, &other.dot, other.hlc))
    };
    let inserts: Vec<&Event> = of_key.iter().filter(|event| event.kind == INSERTED).collect();
    let is_earlier_delete = |event: &&Event| event.kind == DELETED && event.dot != end.dot && knows(end, event);
    let deletes: Vec<&Event> = of_key.iter().filter(is_earlier_delete).collect();
    let is_of_row = |insert: &Event| match end.kind.as_str() {
        INSERTED => insert.dot == end.dot,
        _ => knows(end, insert) && !deletes.iter().any(|delete| knows(delete, insert)),
    };
    let belongs = |event: &&Event| {
        event.dot == end.dot || inserts.iter().rfind(|insert| knows(event, insert)).is_none_or(|one| is_of_row(one))
    };
    Ok(of_key.iter().filter(belongs).cloned().collect())
}

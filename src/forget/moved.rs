//! The places that a row has had in other scopes, where it may have had another key.

use crate::catalog::StreamTable;
use crate::error::Result;
use crate::forget::lives::{Life, Lives};
use crate::forget::log::Database;
use crate::tracking::forget::texts_of;
use crate::tracking::table::{Part, Tracked};
use gundb_core::forget::{self, Log, Record, Target};
use gundb_core::tracked::{DELETED, PAIRED, other_half};
use gundb_core::{Event, StreamId, happened_before};
use std::collections::BTreeSet;
use uuid::Uuid;

/// The events of a row under a former key in another scope.
pub struct FormerPlace {
    pub stream: StreamTable,
    pub key: String,
    /// The key itself, unless other rows have had it.
    pub target: Target,
    pub events: Vec<Event>,
}

/// Follows the rows with the keys at these places back through their moves between scopes.
pub fn former_places(log: &Database, tracked: &Tracked, places: &[(StreamTable, String)]) -> Result<Vec<FormerPlace>> {
    let (mut found, mut met, mut ids) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
    for (stream, key) in places.iter().filter(|_| tracked.is_divided()) {
        let mut reader = Lives::new(log, stream.stream);
        for life in reader.of_key(key)? {
            ids.extend(
                reader.with_former(life)?.iter().flat_map(Life::events).filter(|it| is_paired(it)).map(|it| it.id),
            );
        }
        // An earlier order may have taken the events here, and left those elsewhere.
        for order in orders_for(log, stream.stream, key)? {
            ids.append(&mut order.ids(log)?);
        }
    }
    while !ids.is_empty() {
        met.extend(ids.iter().copied());
        for (stream, delete) in other_halves(log, tracked, &core::mem::take(&mut ids))? {
            let Some(key) = delete.key.filter(|_| delete.kind == DELETED && !met.contains(&delete.id)) else {
                continue;
            };
            let mut reader = Lives::new(log, stream.stream);
            let mut lives = reader.of_key(&key)?;
            let Some(at) = lives.iter().position(|life| !life.is_alive && life.stands(&delete.id)) else {
                continue;
            };
            let is_alone = lives.len() == 1 && forget::later_key(log, stream.stream, &key)?.is_none();
            let events =
                Vec::from_iter(reader.with_former(lives.swap_remove(at))?.iter().flat_map(Life::events).cloned());
            let own = BTreeSet::from_iter(events.iter().map(|event| event.id));
            ids.extend(events.iter().filter(|event| met.insert(event.id) && is_paired(event)).map(|event| event.id));
            let target = if is_alone { Target::Key(key.clone()) } else { Target::Ids(own) };
            found.push(FormerPlace { stream, key, target, events });
        }
    }
    Ok(found)
}

/// Returns the events of a table's scopes that are paired with those of these ids, and are not forgotten.
fn other_halves(log: &Database, tracked: &Tracked, ids: &BTreeSet<Uuid>) -> Result<Vec<(StreamTable, Event)>> {
    let (others, mut found) = (ids.iter().map(other_half).collect(), Vec::new());
    for part in tracked.with_part(Part::Whole).parts()? {
        let Some(stream) = log.table(StreamId::of_name(part.stream_name())) else { continue };
        let events = log.events_of_ids(stream.stream, &others)?.into_iter();
        let own = events
            .filter(is_paired)
            .filter(|event| event.key.as_ref().is_some_and(|key| part.without_prefix(key).is_some()));
        found.extend(own.map(|event| (stream.clone(), event)));
    }
    Ok(found)
}

fn is_paired(event: &Event) -> bool {
    texts_of(&event.meta).contains_key(PAIRED)
}

fn orders_for(log: &Database, stream: StreamId, key: &str) -> Result<Vec<Record>> {
    let mut all = log.records()?;
    all.retain(|order| order.dot.stream == stream && order.key.as_deref() == Some(key));
    Ok(all)
}

/// The other parts of a table in which a forgotten row has events.
#[derive(Default)]
pub struct Elsewhere {
    /// Their streams, if the author of the order did not know them.
    pub unknown: BTreeSet<String>,
    /// True if the author knew one, and left it out: the order is for its own scope only.
    pub is_spared: bool,
}

/// Looks for the row of a forgotten key in the other parts of its table.
pub fn elsewhere(log: &Database, part: &Tracked, key: &str) -> Result<Elsewhere> {
    let (whole, mut found, mut events) = (part.with_part(Part::Whole), Elsewhere::default(), Vec::new());
    if !whole.is_divided() {
        return Ok(found);
    }
    let orders = orders_for(log, StreamId::of_name(part.stream_name()), key)?;
    for other in whole.all_parts()? {
        let there = other.with_prefix(part.shown(key).to_owned());
        let first = log.events_of_key(StreamId::of_name(other.stream_name()), &there, 1)?;
        // An order for the old stream cannot be meant for one scope.
        events
            .extend(first.into_iter().map(|event| (other.stream_name().to_owned(), event, other.scoping().is_some())));
    }
    let ids = orders.iter().map(|order| order.ids(log)).collect::<Result<Vec<_>>>()?.into_iter().flatten().collect();
    let halves = other_halves(log, &whole, &ids)?.into_iter().filter(|(stream, _)| stream.name != part.stream_name());
    events.extend(halves.map(|(stream, event)| (stream.name, event, true)));
    let mut contexts = Vec::new();
    for order in orders.iter().filter(|order| order.id == order.request && part.scoping().is_some()) {
        if let Some(event) = log.event(&order.dot)? {
            contexts.push((order, log.epoch_clock(&event.epoch_id())?.unwrap_or_default()));
        }
    }
    for (stream, event, is_scope) in events {
        let knew = |(order, context): &(&Record, _)| {
            happened_before(&event.dot, event.hlc, order.dot.site, order.dot.lane.run(), order.hlc, context)
        };
        if is_scope && contexts.iter().any(knew) {
            found.is_spared = true;
        } else {
            found.unknown.insert(stream);
        }
    }
    Ok(found)
}

/// Returns true if two streams are scopes with one value, in any groups.
pub fn are_of_one_scope(one: &str, other: &str) -> bool {
    one.split_once('/').zip(other.split_once('/')).is_some_and(|((_, one), (_, other))| one == other)
}

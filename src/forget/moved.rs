//! The places that a row has had in other scopes, where it may have had another key.

use crate::catalog::{self, StreamTable};
use crate::error::Result;
use crate::forget::log::DatabaseLog;
use crate::pg::spi;
use crate::tracking::past::forget::{texts_of, tracked_by};
use crate::tracking::table::part::own_stream;
use crate::tracking::table::{Part, Tracked};
use gundb_core::definitions::ORDER_LIMITED;
use gundb_core::forget::lives::{Life, Lives};
use gundb_core::forget::{self, Limit, Record, Target};
use gundb_core::log::Log;
use gundb_core::stream_name::group_of;
use gundb_core::tracked::{CARRIED, DELETED, INSERTED, PAIRED, other_half};
use gundb_core::{Event, StreamId};
use pgrx::pg_sys::Oid;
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
pub fn former_places(
    log: &DatabaseLog,
    tracked: &Tracked,
    places: &[(StreamTable, String)],
) -> Result<Vec<FormerPlace>> {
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
        let halves = other_halves(log, tracked, &ids)?;
        ids = forgotten_beside(log, tracked, &ids)?.into_iter().filter(|id| !met.contains(id)).collect();
        for (stream, delete) in halves {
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
fn other_halves(log: &DatabaseLog, tracked: &Tracked, ids: &BTreeSet<Uuid>) -> Result<Vec<(StreamTable, Event)>> {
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

/// Returns the ids of the events that were forgotten in one scope, together with the other half of one of these.
fn forgotten_beside(log: &DatabaseLog, tracked: &Tracked, ids: &BTreeSet<Uuid>) -> Result<BTreeSet<Uuid>> {
    let others = ids.iter().map(other_half).collect();
    let mut found = BTreeSet::new();
    for part in tracked.with_part(Part::Whole).parts()? {
        let stream = StreamId::of_name(part.stream_name());
        let orders = log.names(stream, &others)?.into_iter().map(|(_, order)| order).collect::<BTreeSet<_>>();
        let records = if orders.is_empty() { Vec::new() } else { log.records_of(stream, &orders)? };
        for record in &records {
            if forget::is_limited(log, record)? {
                found.append(&mut record.ids(log)?);
            }
        }
    }
    Ok(found)
}

fn is_paired(event: &Event) -> bool {
    texts_of(&event.meta).contains_key(PAIRED)
}

fn orders_for(log: &DatabaseLog, stream: StreamId, key: &str) -> Result<Vec<Record>> {
    let mut all = log.records()?;
    all.retain(|order| order.dot.stream == stream && order.key.as_deref() == Some(key));
    Ok(all)
}

/// Returns true if an order for a scope's key can be meant for that scope alone: its row has gone on to another scope,
/// or an earlier order was so meant.
pub fn is_past(log: &DatabaseLog, scope: &str, key: &str) -> Result<bool> {
    let stream = StreamId::of_name(scope);
    let Some(part) = tracked_by(own_stream(scope, key)?)?.and_then(|table| table.part_in(scope)) else {
        return Ok(false);
    };
    let lives = Lives::new(log, stream).of_key(key)?;
    if lives.is_empty() {
        return is_limited(&part, &orders_for(log, stream, key)?);
    }
    if part.scoping().is_none() || lives.iter().any(|life| life.is_alive) {
        return Ok(false);
    }
    let mut has_left = lives.last().is_some_and(|life| life.events().any(|it| it.kind == DELETED && is_paired(it)));
    // Moves from before 0.6.0 are not paired.
    for other in part.with_part(Part::Whole).parts()?.iter().filter(|other| other.stream_name() != scope) {
        let there = other.with_prefix(part.shown(key).to_owned());
        has_left |=
            Lives::new(log, StreamId::of_name(other.stream_name())).of_key(&there)?.iter().any(|it| it.is_alive);
    }
    Ok(has_left)
}

/// Tells all sites that the orders of a call are for their own scope only.
pub fn limit(first: Uuid) -> Result<()> {
    catalog::define_for_table(ORDER_LIMITED, Limit::KEY, &Limit { order: first })
}

/// Returns true if there are orders, and their authors have limited them all to the part's scope.
fn is_limited(part: &Tracked, orders: &[Record]) -> Result<bool> {
    if orders.is_empty() || part.scoping().is_none() {
        return Ok(false);
    }
    let definitions = catalog::table_definitions(Limit::KEY, &[ORDER_LIMITED])?;
    let limited = BTreeSet::from_iter(definitions.iter().filter_map(|it| Some((it.site, it.data::<Limit>()?.order))));
    let mut firsts = orders.iter().filter(|order| order.id == order.request).peekable();
    Ok(firsts.peek().is_some() && firsts.all(|it| limited.contains(&(it.dot.site, it.with.unwrap_or(it.request)))))
}

/// Returns the streams of the table's other parts in which a forgotten row has events, or None if its orders are
/// limited to their scope.
pub fn elsewhere(log: &DatabaseLog, part: &Tracked, key: &str) -> Result<Option<BTreeSet<String>>> {
    let (whole, mut found) = (part.with_part(Part::Whole), BTreeSet::new());
    if !whole.is_divided() {
        return Ok(Some(found));
    }
    let orders = orders_for(log, StreamId::of_name(part.stream_name()), key)?;
    if is_limited(part, &orders)? {
        return Ok(None);
    }
    for other in whole.all_parts()? {
        let stream = StreamId::of_name(other.stream_name());
        let there = other.with_prefix(part.shown(key).to_owned());
        if !log.events_of_key(stream, &there, 1)?.is_empty() && !is_new_row(log, &orders, stream, &there)? {
            found.insert(other.stream_name().to_owned());
        }
    }
    let halves = other_halves(log, &whole, &ids_of(log, &orders)?)?.into_iter().map(|(stream, _)| stream.name);
    found.extend(halves.filter(|stream| stream != part.stream_name()));
    // A recall does not tell whether its order is limited. If it is not, its site gives orders in the other scopes.
    let is_recalled = !orders.is_empty() && orders.iter().all(|order| order.recalled_by.is_some());
    Ok(Some(found).filter(|found| found.is_empty() || !is_recalled))
}

/// Returns true if the call of each order has also forgotten a key of another stream, which has a new row since.
fn is_new_row(log: &DatabaseLog, orders: &[Record], stream: StreamId, key: &str) -> Result<bool> {
    let call = |order: &Record| order.with.unwrap_or(order.request);
    let since = log.events_of_key(stream, key, usize::MAX)?.iter().map(|event| event.hlc).min();
    let mut others = forget::requests(log.records()?);
    others.retain(|other| other.first.dot.stream == stream && Some(other.first.hlc) < since);
    // An order loses its key when it is done everywhere.
    others.retain(|other| other.is_by_key() && other.first.key.as_ref().is_none_or(|it| it == key));
    let is_beside = |order: &Record| others.iter().any(|other| call(order) == call(&other.first));
    Ok(!orders.is_empty() && orders.iter().all(is_beside))
}

/// Returns true if each row of a key has gone on to another scope, under the same key.
pub fn has_gone_on(log: &DatabaseLog, tracked: &Tracked, stream: StreamId, key: &str) -> Result<bool> {
    for life in Lives::new(log, stream).of_key(key)? {
        if !arrivals(log, tracked, &departures(&life))?.iter().any(|(_, later)| later == key) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns the ids of the deletes by which moves have taken a row away.
pub fn departures(life: &Life) -> BTreeSet<Uuid> {
    life.events().filter(|event| event.kind == DELETED && is_paired(event)).map(|event| event.id).collect()
}

/// Returns the streams and keys to which the moves among these events have brought their rows, unless forgotten there.
pub fn arrivals(log: &DatabaseLog, tracked: &Tracked, ids: &BTreeSet<Uuid>) -> Result<Vec<(String, String)>> {
    let inserts = other_halves(log, tracked, ids)?.into_iter().filter(|(_, half)| half.kind == INSERTED);
    Ok(inserts.filter_map(|(stream, insert)| Some((stream.name, insert.key?))).collect())
}

/// Returns the other keys under which moves have taken a row from the earlier orders for its key at these places.
pub fn escaped_keys(log: &DatabaseLog, tracked: &Tracked, places: &[(StreamTable, String)]) -> Result<Vec<String>> {
    let mut found = Vec::new();
    for (stream, key) in places.iter().filter(|_| tracked.is_divided()) {
        let Some(part) = tracked.part_in(&stream.name) else { continue };
        let mut orders = orders_for(log, stream.stream, key)?;
        orders.retain(|order| order.recalled_by.is_none());
        if !orders.is_empty() && !is_limited(&part, &orders)? {
            let keys = arrivals(log, tracked, &ids_of(log, &orders)?)?.into_iter().map(|(_, later)| later);
            found.extend(keys.filter(|later| later != key).map(|later| part.shown(&later).to_owned()));
        }
    }
    Ok(found)
}

/// Returns the table whose row lives in another scope, if the key of an order for one scope has changes that came late.
pub fn with_late_changes(log: &DatabaseLog, scope: &StreamTable, order: &Record, key: &str) -> Result<Option<Oid>> {
    if !forget::is_limited(log, order)? || Lives::new(log, scope.stream).of_key(key)?.iter().any(|it| it.is_alive) {
        return Ok(None);
    }
    Ok(spi::as_owner(|| tracked_by(own_stream(&scope.name, key)?))?.map(|tracked| tracked.table))
}

/// Returns the table whose row a move has taken from an order, and a later move has brought back to the order's scope.
pub fn with_returned_row(scope: &StreamTable, order: &Record, key: &str) -> Result<Option<Oid>> {
    if order.recalled_by.is_some() || group_of(&scope.name).is_none() {
        return Ok(None);
    }
    // The caller's log may be open for one stream only.
    let log = &DatabaseLog::for_reading()?;
    if !may_have_come(log, scope.stream, key)? || forget::is_limited(log, order)? {
        return Ok(None);
    }
    let Some(tracked) = spi::as_owner(|| tracked_by(own_stream(&scope.name, key)?))? else { return Ok(None) };
    let ids = ids_of(log, &orders_for(log, scope.stream, key)?)?;
    let has_escaped = other_halves(log, &tracked, &ids)?.iter().any(|(stream, _)| stream.stream != scope.stream);
    Ok(has_escaped.then_some(tracked.table))
}

fn ids_of(log: &DatabaseLog, orders: &[Record]) -> Result<BTreeSet<Uuid>> {
    Ok(orders.iter().map(|order| order.ids(log)).collect::<Result<Vec<_>>>()?.into_iter().flatten().collect())
}

/// Returns true if a row has come into a scope by a move, or may have done so before its events were dropped.
pub fn may_have_come(log: &DatabaseLog, stream: StreamId, key: &str) -> Result<bool> {
    let events = log.events_of_key(stream, key, usize::MAX)?;
    let mut inserts = events.iter().filter(|event| event.kind == INSERTED).peekable();
    Ok(if inserts.peek().is_some() { inserts.any(is_paired) } else { events.iter().any(|it| it.kind == CARRIED) })
}

/// Returns true if two streams are scopes with one value, in any groups.
pub fn are_of_one_scope(one: &str, other: &str) -> bool {
    one.split_once('/').zip(other.split_once('/')).is_some_and(|((_, one), (_, other))| one == other)
}

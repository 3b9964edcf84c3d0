//! The rows that the orders of one call take, as their originals tell of them.

use crate::catalog;
use crate::error::Result;
use crate::forget::log::DatabaseLog;
use crate::pg::spi;
use crate::tracking::past::forget::{texts_of, tracked_by};
use crate::tracking::table::part::own_stream;
use crate::tracking::table::{self, Tracked};
use gundb_core::forget::{Decision, Progress, Request, forgotten_changes};
use gundb_core::log::Log;
use gundb_core::tracked::{DELETED, INSERTED, WAS};
use gundb_core::{Event, SiteId, StreamId, happened_before};
use pgrx::pg_sys::Oid;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use uuid::Uuid;

/// The values of a row by their properties. None stands for null.
pub type Row = BTreeMap<String, Option<String>>;

/// The requests that one call has caused.
pub struct Call<'a> {
    pub log: &'a DatabaseLog,
    pub requests: Vec<&'a Request>,
    by_key: BTreeMap<(StreamId, &'a str), &'a Request>,
}

/// A row that was not deleted when an order took it.
pub struct Taken<'a> {
    pub request: &'a Request,
    pub table: Rc<Tracked>,
    /// The row as the site of its order knew it. Empty if those originals are destroyed.
    pub ordered: Row,
    pub last: Row,
    /// The site of the last change.
    pub author: SiteId,
    /// False if the row's insert is destroyed, so that a restore here would not bring the row back.
    pub is_whole: bool,
    /// True if somebody has approved or undone the order here, after the last change had come.
    pub is_decided: bool,
}

/// Returns the id of the call that has caused a request.
pub fn call_of(request: &Request) -> Uuid {
    request.first.with.unwrap_or(request.first.request)
}

impl<'a> Call<'a> {
    /// Groups requests by their calls, and leaves out the calls with a single request.
    pub fn all(log: &'a DatabaseLog, requests: &'a [Request]) -> impl Iterator<Item = Call<'a>> {
        let mut calls = BTreeMap::<_, Vec<_>>::new();
        requests.iter().for_each(|request| calls.entry(call_of(request)).or_default().push(request));
        calls.into_values().filter(|requests| requests.len() > 1).map(|requests| Call::of(log, requests))
    }

    pub fn of(log: &'a DatabaseLog, requests: Vec<&'a Request>) -> Call<'a> {
        let with_key =
            |request: &&'a Request| Some(((request.first.dot.stream, request.first.key.as_deref()?), *request));
        Call { log, by_key: requests.iter().filter_map(with_key).collect(), requests }
    }

    /// Returns the keys that the call forgets in a table. None if it has no order there.
    pub fn keys_in(&self, table: Oid) -> Result<Option<Vec<&'a str>>> {
        let Some(tracked) = spi::as_owner(|| table::find(table))? else { return Ok(None) };
        let mut keys = None;
        for stream in BTreeSet::from_iter(self.requests.iter().map(|request| request.first.dot.stream)) {
            let Some(name) = self.log.table(stream).map(|stream| &stream.name) else { continue };
            if *name != tracked.stream && !catalog::scoped_in(name)?.contains(&tracked.stream) {
                continue;
            }
            // An order that is done has lost its key, and may have been for any table of its scope.
            for first in self.requests.iter().map(|request| &request.first).filter(|it| it.dot.stream == stream) {
                if first.key.as_deref().is_none_or(|key| tracked.without_prefix(key).is_some()) {
                    keys.get_or_insert_with(Vec::new).extend(first.key.as_deref());
                }
            }
        }
        Ok(keys)
    }

    /// Returns the row of a request, if this site has its table and originals of it.
    pub fn row_of(&self, request: &'a Request) -> Result<Option<Taken<'a>>> {
        let log = self.log;
        let stream = request.first.dot.stream;
        let has_originals = request.records.iter().any(|record| record.progress != Progress::Destroyed);
        let Some((key, of_stream)) = request.first.key.as_deref().zip(log.table(stream)).filter(|_| has_originals)
        else {
            return Ok(None);
        };
        let Some(table) = spi::as_owner(|| tracked_by(own_stream(&of_stream.name, key)?))? else { return Ok(None) };
        let mut events = forgotten_changes(log, request)?;
        let Some((id, author)) = events.last().filter(|last| last.kind != DELETED).map(|last| (last.id, last.dot.site))
        else {
            return Ok(None);
        };
        let mut oldest = request;
        let mut keys = BTreeSet::new();
        while let Some(key) = events.first().and_then(former_key)
            && let Some(former) = self.by_key.get(&(stream, key.as_str())).copied()
            && keys.insert(key)
        {
            events.splice(..0, forgotten_changes(log, former)?);
            oldest = former;
        }
        // The order for a former key loses that key when it is done. A later order has seen all, and so tells nothing.
        let is_done =
            |other: &&Request| other.first.dot.stream == stream && other.first.key.is_none() && other.is_by_key();
        let has_lost_past = oldest.first.with.is_some()
            && events.first().and_then(former_key).is_some()
            && self.requests.iter().any(is_done);
        let seen = if has_lost_past { Vec::new() } else { seen_by(log, oldest, &events)? };
        let values = |event: &Event| texts_of(&event.data);
        let mut ordered = Row::new();
        ordered.extend(seen.into_iter().flat_map(values));
        let mut last = Row::new();
        last.extend(events.iter().flat_map(values));
        let mut is_decided = false;
        for record in request.records.iter().filter(|record| record.decision == Some(Decision::Approve)) {
            is_decided |= record.ids(log)?.contains(&id);
        }
        let is_whole = events.iter().any(|event| event.kind == INSERTED);
        Ok(Some(Taken { request, table, ordered, last, author, is_whole, is_decided }))
    }
}

/// Returns false if a request's row is surely as the site of its order knew it. This looks at no other request.
pub fn may_have_changed(log: &DatabaseLog, request: &Request) -> Result<bool> {
    let events = forgotten_changes(log, request)?;
    Ok(events.first().and_then(former_key).is_some() || seen_by(log, request, &events)?.len() < events.len())
}

fn former_key(event: &Event) -> Option<String> {
    texts_of(&event.meta).remove(WAS)?
}

/// Returns the events that the site of a request had when it gave the order.
fn seen_by<'e>(log: &DatabaseLog, request: &Request, events: &'e [Event]) -> Result<Vec<&'e Event>> {
    let Some(order) = log.event(&request.first.dot)? else { return Ok(events.iter().collect()) };
    let context = log.epoch_clock(&order.epoch_id())?.unwrap_or_default();
    let is_seen = |event: &&Event| {
        happened_before(&event.dot, event.hlc, order.dot.site, order.dot.lane.run(), order.hlc, &context)
    };
    Ok(events.iter().filter(is_seen).collect())
}

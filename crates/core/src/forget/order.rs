//! An order to forget, as the data of an event (`docs/format.md`).
//!
//! Invariant: reading cannot fail, so every site reads an order alike, whoever wrote it.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::content::{key_in, members, object, text};
use super::{Content, FORGOTTEN, Record};
use crate::json::{Json, Object};
use crate::log::{Log, NewEvent};
use crate::stream_name::is_permanent;
use crate::{Event, SiteId};

/// Maximum ids of one order.
const IDS_MAX: usize = 1_000;
/// Maximum bytes of an order's entries, unless one alone has more.
const BYTES_MAX: usize = 256 << 10;

/// An order to forget.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Order {
    /// Id of the request's first order, unless this is it.
    pub of: Option<Uuid>,
    /// The key whose stragglers are to be forgotten too.
    pub key: Option<String>,
    /// Paths to the parts that stay.
    pub keep: Vec<String>,
    /// The content that is left of each event, by its id.
    pub events: BTreeMap<Uuid, Content>,
    /// Id of the request whose call has caused this one too.
    pub with: Option<Uuid>,
    /// True if the key was removed, and was that of all the events.
    pub had_key: bool,
    /// The site whose recall the order answers.
    pub recalled_by: Option<SiteId>,
}

/// Returns true if an event is an order. Definitions cannot be forgotten.
pub fn is_order(event: &Event) -> bool {
    event.kind == FORGOTTEN && !is_permanent(event.dot.stream)
}

impl Order {
    /// Reads the data of an order.
    pub fn read(event: &Event) -> Order {
        let data = object(&event.data);
        let id = |name| text(data.get(name)).and_then(|id| id.parse().ok());
        let mut order = Order {
            of: id("of"),
            key: key_in(&data),
            with: id("with"),
            had_key: data.get("had_key") == Some(&Json::Bool(true)),
            recalled_by: id("recalled_by").map(SiteId),
            ..Order::default()
        };
        if let Some(Json::Array(paths)) = data.get("keep") {
            order.keep = paths.iter().filter_map(|path| text(Some(path))).map(str::to_owned).collect();
        }
        if let Some(Json::Object(events)) = data.get("events") {
            let entry = |(id, left): &(String, Json)| Some((id.parse().ok()?, Content::read(left)));
            order.events = events.entries().iter().filter_map(entry).collect();
        }
        order
    }

    /// Returns the ids that the order names.
    pub fn ids(&self) -> BTreeSet<Uuid> {
        self.events.keys().copied().collect()
    }

    /// Returns the order as an event with this id.
    pub fn event(&self, id: Uuid) -> NewEvent {
        let data = Json::Object(self.data()).to_string();
        NewEvent { id, kind: FORGOTTEN.to_owned(), key: None, data, meta: "{}".to_owned() }
    }

    /// Returns an event with this order in place of its own.
    pub(super) fn in_place_of(&self, event: &Event) -> Event {
        Content { key: None, data: self.data(), meta: object(&event.meta) }.in_place_of(event)
    }

    /// Splits a site's order of a request into events that are small enough. Their ids depend on the time, so that
    /// no other site can take them beforehand, and a restored site does not use them again.
    pub(super) fn split(mut self, request: Uuid, site: SiteId, now_ms: u64) -> Vec<NewEvent> {
        let (mut parts, mut bytes) = (Vec::new(), 0);
        let mut close = |part: &mut Order| {
            let first = part.events.keys().next().copied().unwrap_or_default();
            let derived = || {
                Uuid::new_v5(
                    &request,
                    &[site.0.into_bytes(), first.into_bytes(), u128::from(now_ms).to_be_bytes()].concat(),
                )
            };
            parts.push(part.event(if part.of.is_some() { derived() } else { request }));
            (part.of, part.events) = (Some(request), BTreeMap::new());
        };
        for (id, left) in std::mem::take(&mut self.events) {
            let more = left.to_json().to_string().len();
            if self.events.len() >= IDS_MAX || bytes > 0 && bytes + more > BYTES_MAX {
                close(&mut self);
                bytes = 0;
            }
            bytes += more;
            self.events.insert(id, left);
        }
        close(&mut self);
        parts
    }

    fn data(&self) -> Object {
        let events = self.events.iter().map(|(id, left)| (id.to_string(), left.to_json()));
        members([
            ("of", self.of.map(|id| Json::String(id.to_string()))),
            ("with", self.with.map(|id| Json::String(id.to_string()))),
            ("had_key", self.had_key.then_some(Json::Bool(true))),
            ("recalled_by", self.recalled_by.map(|site| Json::String(site.to_string()))),
            ("key", self.key.clone().map(Json::String)),
            ("keep", Some(Json::Array(self.keep.iter().cloned().map(Json::String).collect()))),
            ("events", Some(Json::Object(Object::of(events.collect())))),
        ])
    }
}

impl Record {
    /// Returns the order's events: one, unless its site has appended it again.
    pub(super) fn events<L: Log>(&self, log: &L) -> Result<Vec<Event>, L::Error> {
        let mut events = log.events_of_ids(self.dot.stream, &BTreeSet::from([self.id]))?;
        events.retain(|event| event.dot.site == self.dot.site && is_order(event));
        Ok(events)
    }

    /// Returns the ids that the order names.
    pub fn ids<L: Log>(&self, log: &L) -> Result<BTreeSet<Uuid>, L::Error> {
        Ok(self.events(log)?.iter().flat_map(|event| Order::read(event).ids()).collect())
    }
}

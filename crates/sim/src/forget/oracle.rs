//! The events as they were written, and what each site really had when it acknowledged.
//!
//! Content is found by searching texts for markers, without core's paths.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::definitions::ACKNOWLEDGED;
use gundb_core::forget::{Content, Order, is_order, is_shortened};
use gundb_core::{Clock, Dot, Event, Hlc, Json, SiteId, happened_before};
use uuid::Uuid;

use super::site::STREAM;
use crate::site::Site;

/// The path to each part of an event, and the marker by which it is found. The key needs none.
pub const PARTS: [(&str, &str); 6] = [
    ("@key", ""),
    ("n", "\"n\""),
    ("s", "#name"),
    ("address.city", "#city"),
    ("address.street", "#street"),
    ("@meta.till", "#till"),
];

/// A set of [`PARTS`], one bit each.
pub type Parts = u8;

#[derive(Default)]
pub struct Oracle {
    pub events: BTreeMap<Dot, Event>,
    /// Clock of each event's epoch.
    pub contexts: BTreeMap<Dot, Clock>,
    pub orders: BTreeMap<Dot, Given>,
    pub acknowledgements: BTreeMap<(SiteId, Hlc), Acknowledged>,
    pub forged: BTreeSet<Uuid>,
    /// Time of each site's last restore.
    pub restored_ms: BTreeMap<SiteId, u64>,
    /// Sites that were reported not to have the stream, and so were not waited for.
    pub absent: BTreeSet<SiteId>,
    /// True once a filter was narrowed. Stable history makes no promise across filters.
    pub has_filters: bool,
}

/// An order as it was given.
pub struct Given {
    pub order: Order,
    pub request: Uuid,
    /// The parts that may stay.
    pub kept: Parts,
}

/// State of a site when it acknowledged.
pub struct Acknowledged {
    pub dot: Dot,
    /// Orders that it held, and of which it still had content.
    pub undone: BTreeSet<Dot>,
    /// Events that it showed whole.
    pub whole: BTreeSet<Dot>,
    pub has_stream: bool,
}

impl Oracle {
    pub fn add(&mut self, site: &Site, event: Event) {
        if is_order(&event) {
            let order = Order::read(&event);
            let mut kept = parts_where(|path, _| order.keep.iter().any(|kept| kept == path));
            if self.forged.contains(&event.id) {
                order.events.values().for_each(|left| kept |= parts_of(left));
            }
            self.orders.insert(event.dot, Given { request: order.of.unwrap_or(event.id), order, kept });
        } else if event.kind == ACKNOWLEDGED {
            let shown = site.select(*STREAM, |_| true);
            let whole =
                shown.iter().filter(|event| !is_shortened(event) && !is_order(event)).map(|event| event.dot).collect();
            let (undone, has_stream) = (self.undone(site, &shown), !shown.is_empty());
            self.acknowledgements
                .insert((site.id, event.hlc), Acknowledged { dot: event.dot, undone, whole, has_stream });
        }
        self.contexts.insert(event.dot, site.store.contents().epochs[&event.epoch_id()].clone());
        self.events.insert(event.dot, event);
    }

    pub fn orders_at(&self, site: &Site) -> impl Iterator<Item = (&Dot, &Given)> {
        let holds = site.holds();
        self.orders.iter().filter(move |(dot, _)| holds.covers(dot))
    }

    /// Returns the orders of which a site has content anywhere.
    fn undone(&self, site: &Site, shown: &[Event]) -> BTreeSet<Dot> {
        let found = parts_by_id(shown.iter().chain(site.forgetting.originals.values()).chain(site.uncommitted()));
        let has_key = |dot: &Dot| {
            site.forgetting
                .records
                .values()
                .any(|record| record.dot == *dot && record.key.is_some() && !record.is_key_inferred)
        };
        // A site believes its own orders, also one by which a thief has named a straggler and taken nothing.
        let is_own_forgery = |dot: &Dot| dot.site == site.id && self.forged.contains(&self.events[dot].id);
        let is_shielded =
            |id| self.orders.iter().any(|(dot, given)| is_own_forgery(dot) && given.order.events.contains_key(&id));
        let has_stragglers = |dot| {
            shown.iter().chain(site.uncommitted()).any(|event| self.escapes(site, event, dot) && !is_shielded(event.id))
        };
        let undone = self
            .orders_at(site)
            .filter(|(dot, given)| given.leak(&found).is_some() || has_key(dot) && has_stragglers(*dot));
        undone.map(|(dot, _)| *dot).collect()
    }

    /// Returns true if an event shows content that an owner's order by key takes, and was written without seeing it.
    pub fn escapes(&self, site: &Site, event: &Event, order: &Dot) -> bool {
        let Given { order: Order { of: None, key: key @ Some(_), .. }, request, kept } = &self.orders[order] else {
            return false;
        };
        if event.key != *key || parts_in(true, &event.data, &event.meta) & !kept == 0 {
            return false;
        }
        let context = &site.store.contents().epochs[&event.epoch_id()];
        !self.orders.iter().any(|(dot, given)| given.request == *request && has_seen(event, context, &self.events[dot]))
    }
}

impl Given {
    /// Returns an id of which more was found than the order keeps.
    pub fn leak(&self, found: &BTreeMap<Uuid, Parts>) -> Option<&Uuid> {
        self.order.events.keys().find(|id| found.get(id).is_some_and(|parts| parts & !self.kept != 0))
    }
}

pub fn has_seen(event: &Event, context: &Clock, other: &Event) -> bool {
    happened_before(&other.dot, other.hlc, event.dot.site, event.dot.lane.run(), event.hlc, context)
}

/// Returns the parts of each id that stand in these events and orders.
pub fn parts_by_id<'a>(events: impl IntoIterator<Item = &'a Event>) -> BTreeMap<Uuid, Parts> {
    let mut found = BTreeMap::<Uuid, Parts>::new();
    for event in events {
        if is_order(event) {
            Order::read(event).events.iter().for_each(|(id, left)| *found.entry(*id).or_default() |= parts_of(left));
        } else {
            *found.entry(event.id).or_default() |= parts_in(event.key.is_some(), &event.data, &event.meta);
        }
    }
    found
}

fn parts_of(content: &Content) -> Parts {
    let [data, meta] = [&content.data, &content.meta].map(|part| Json::Object(part.clone()).to_string());
    parts_in(content.key.is_some(), &data, &meta)
}

fn parts_in(has_key: bool, data: &str, meta: &str) -> Parts {
    parts_where(|_, marker| if marker.is_empty() { has_key } else { data.contains(marker) || meta.contains(marker) })
}

fn parts_where(is_in: impl Fn(&str, &str) -> bool) -> Parts {
    PARTS.iter().fold(0, |parts, (path, marker)| parts << 1 | u8::from(is_in(path, marker)))
}

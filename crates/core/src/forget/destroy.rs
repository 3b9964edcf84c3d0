//! Removes the originals of an order's events, and in the end the key from the order.
//!
//! Invariant: an order destroys only what it takes itself. Content that another order takes stays aside until that
//! order's own time.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::hide::Naming;
use super::request::named_by;
use super::restored::{has_outdated_copy, restored_ms};
use super::{Content, Keep, LogMut, Order, Progress, Record, Request, is_order, is_shortened, originals_of};
use crate::fold::{REVERTED, reverts_of};
use crate::log::Log;
use crate::stream_name::system_stream;
use crate::tracked::{CARRIED, Cut};
use crate::{Clock, Dot, Event};

/// The events that an order names, the orders that name them, and the originals of both.
pub(super) struct Concerned {
    naming: Naming,
    records: Vec<Record>,
    pub events: Vec<Event>,
    pub originals: BTreeMap<Dot, Event>,
}

impl Concerned {
    pub fn read<L: Log>(log: &L, record: &Record) -> Result<Concerned, L::Error> {
        let naming = Naming::read(log, record.dot.stream, &record.ids(log)?)?;
        let events = naming.events(log, record.dot.stream)?;
        let originals = originals_of(log, events.iter().chain(naming.orders.iter().map(|(event, _)| event)))?;
        Ok(Concerned { records: naming.records(log, record.dot.stream)?, naming, events, originals })
    }

    /// Returns true if this site may have dropped events that the order names.
    pub fn may_be_dropped<L: Log>(&self, log: &L, record: &Record) -> Result<bool, L::Error> {
        if record.ids(log)?.is_subset(&self.events.iter().map(|event| event.id).collect()) {
            return Ok(false);
        }
        for head in log.clock()?.iter().filter(|head| head.stream == record.dot.stream) {
            if log.event(&Dot { seq: 1, ..head })?.is_none() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the ids that those of the orders name for which `is_wanted` holds.
    pub fn named_by(&self, records: &[Record], is_wanted: impl Fn(&Record) -> bool) -> BTreeSet<Uuid> {
        let is_of = |event: &Event, record: &Record| (record.id, record.dot.site) == (event.id, event.dot.site);
        let counts = |event: &Event| records.iter().any(|record| is_of(event, record) && is_wanted(record));
        self.naming.orders.iter().filter(|(event, _)| counts(event)).flat_map(|(_, order)| order.ids()).collect()
    }

    /// Returns the reason why the order needs the owner's approval, if it does.
    pub fn doubt(&self, request: &Request, record: &Record) -> Option<Progress> {
        let mut is_true_to = BTreeMap::<Uuid, bool>::new();
        for event in &self.events {
            let whole = self.originals.get(&event.dot).filter(|original| !is_shortened(original));
            let both = whole.zip(self.naming.left.get(&event.id));
            *is_true_to.entry(event.id).or_default() |=
                both.is_none_or(|(original, left)| left.meet(&Content::of(original)) == *left);
        }
        if is_true_to.values().any(|is_true| !is_true) {
            return Some(Progress::Altered);
        }
        if self.has_smuggled(request) {
            return Some(Progress::Untrusted);
        }
        let suspect = request.suspect(record)?;
        let trusted =
            self.named_by(&request.records, |other| request.suspect(other).is_none() && other.keep == record.keep);
        let is_of_other =
            |event: &&Event| event.dot.site != suspect && !is_order(event) && !trusted.contains(&event.id);
        // Two sites may have appended one id, as after a retry. Each can speak for its own copy.
        // For any other event its author's word is worth nothing: it may have got the order through a trusted relay.
        let of_suspect = BTreeSet::from_iter(self.events.iter().filter(|it| it.dot.site == suspect).map(|it| it.id));
        let mut by_author = BTreeMap::new();
        let is_agreed = |event: &Event| {
            let is_of_author = |other: &Record| other.dot.site == event.dot.site && other.keep == record.keep;
            let named =
                by_author.entry(event.dot.site).or_insert_with(|| self.named_by(&request.records, is_of_author));
            of_suspect.contains(&event.id) && named.contains(&event.id)
        };
        (!self.originals.values().filter(is_of_other).all(is_agreed)).then_some(Progress::Untrusted)
    }

    /// Returns true if a request for a key names an event of another key that an untrusted order has hidden. Sites that
    /// got that order from a trusted peer may have taken it at its word, and named the event again.
    fn has_smuggled(&self, request: &Request) -> bool {
        let untrusted = self.named_by(&self.records, |other| !other.has_authority());
        let is_of_other_key = |event: &Event| event.key.is_some() && event.key != request.first.key;
        request.first.key.is_some()
            && self.originals.values().any(|event| is_of_other_key(event) && untrusted.contains(&event.id))
    }

    /// Returns true if a restore of the request has missed originals: its site had dropped them, or not got them yet.
    pub fn has_unrestored<L: Log>(&self, log: &L, request: &Request) -> Result<bool, L::Error> {
        let is_held = |id: &Uuid| log.events_of_ids(request.first.dot.stream, &[*id].into()).map(|all| !all.is_empty());
        if self.originals.is_empty() || restored_ms(log, [request])?.is_none() {
            return Ok(false);
        }
        // A restore reverts each event that it appends again.
        let is_restored = |event: &Event| reverts_of(&event.id, is_held).map(|reverts| reverts.len() % 2 == 1);
        let mut carried = Clock::new();
        for row in named_by(log, &request.records)?.iter().filter(|event| event.kind == CARRIED) {
            if is_restored(row)? {
                carried = carried.join(&covered_by(log, &row.dot)?);
            }
        }
        let of_others = self.named_by(&self.records, |other| other.request != request.first.request);
        for event in self.originals.values().filter(|event| !carried.covers(&event.dot)) {
            let has_content = !is_order(event) && ![REVERTED, CARRIED].contains(&event.kind.as_str());
            let is_due = has_content && !of_others.contains(&event.id);
            if is_due && (!is_restored(event)? || has_outdated_copy(log, event.dot.stream, &event.id)?) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Cuts the originals down to what the order keeps, and deletes those that have no more than readers see.
    pub fn destroy<L: LogMut>(self, log: &mut L, record: &Record) -> Result<(), L::Error> {
        let waiting = self.named_by(&self.records, |other| !other.is_destroyed && other.dot != record.dot);
        let keep = Keep::read(&record.keep);
        let rest = |id: &Uuid, original: &Content| match self.naming.left.get(id) {
            // Peers are sent the original, so it must not have less than readers see, whatever the paths say.
            Some(left) if waiting.contains(id) => keep.of(original).join(left),
            left => left.unwrap_or(original).clone(),
        };
        let mut remaining = Vec::new();
        for shown in self.events.iter().chain(self.naming.orders.iter().map(|(event, _)| event)) {
            let Some(original) = self.originals.get(&shown.dot) else { continue };
            let after = if is_order(shown) {
                let mut order = Order::read(original);
                order.events.iter_mut().for_each(|(id, left)| *left = rest(id, left));
                if order == Order::read(original) { original.clone() } else { order.in_place_of(original) }
            } else {
                rest(&shown.id, &Content::of(original)).in_place_of(original)
            };
            remaining.extend((after != *shown).then_some(after));
        }
        log.discard(&self.originals.keys().copied().collect::<Vec<_>>())?;
        log.set_aside(&remaining.iter().collect::<Vec<_>>())
    }
}

/// Returns the events for which a carried row stands. Its meta, which names its cut, may be destroyed.
fn covered_by<L: Log>(log: &L, row: &Dot) -> Result<Clock, L::Error> {
    let definitions = log.events_of_key(system_stream(), &Cut::key(row.stream), usize::MAX)?;
    let cuts = definitions.iter().filter(|event| event.dot.site == row.site).filter_map(|it| Cut::parse(&it.data));
    Ok(cuts.filter(|cut| cut.knows(row)).min_by_key(Cut::rank).map(|cut| cut.covered).unwrap_or_default())
}

/// Removes the key from the orders of a request that all members have carried out.
pub fn drop_keys<L: LogMut>(log: &mut L, request: &Request) -> Result<(), L::Error> {
    for record in request.records.iter().filter(|record| record.key.is_some()) {
        let had_key = !record.has_other_keys;
        let keyless = |event: &Event| Order { key: None, had_key, ..Order::read(event) }.in_place_of(event);
        for event in record.events(log)? {
            if let Some(original) = originals_of(log, [&event])?.get(&event.dot) {
                log.discard(&[event.dot])?;
                log.set_aside(&[&keyless(original)])?;
            }
            let after = keyless(&event);
            log.replace(&record.dot, &[(event, after)])?;
        }
        log.put_record(&Record { key: None, is_by_key: true, ..record.clone() })?;
    }
    Ok(())
}

//! [`Admin`] for an edge store.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use gundb_core::definitions::SITE_ADMITTED;
use gundb_core::forget::{EVENTS_MAX, Request, is_order};
use gundb_core::log::Log;
use gundb_core::members::{restored_ms, state_and_reason};
use gundb_core::self_check::Checked;
use gundb_core::stream_name::system_stream;
use gundb_core::{Event, SiteId, StreamId, quantity};
use gundb_trust::{Invitation, Keyring};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::admin::{Admin, Admission, Code, Consumer, Difference, ORDER_STATES, OrderSummary, Preview, Reached};
use crate::store::Edge;
use crate::store::reader::Reader;

impl Admin for Edge {
    fn codes(&self) -> Result<Vec<Code>> {
        let admissions = self.admissions()?;
        let code = |Invitation { key, terms, expires_ms, .. }| {
            Code::new(terms.name, &key.fingerprint().to_string(), expires_ms, &admissions)
        };
        let mut codes: Vec<Code> = self.invitations()?.into_iter().map(code).collect();
        codes.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(codes)
    }

    fn admissions(&self) -> Result<Vec<Admission>> {
        let mut events = self.read_keys(|keys| keys.definitions())?;
        events.retain(|event| event.kind == SITE_ADMITTED);
        events.sort_by(Event::cmp_total);
        Ok(events.iter().filter_map(|event| Admission::read(&event.data, event.dot.site == self.site())).collect())
    }

    fn retired(&self) -> Result<BTreeSet<SiteId>> {
        self.log()?.retired()
    }

    fn consumers(&self) -> Result<Vec<Consumer>> {
        let (clock, snapshot) = (Edge::clock(self), self.snapshot()?);
        let consumers = self.positions()?.into_iter().map(|(name, stream, position)| {
            let lag = snapshot.event_count(StreamId::of_name(&stream), &position, &clock)?;
            Ok(Consumer { name, stream: Some(stream), lag: Some(lag), ..Consumer::default() })
        });
        consumers.collect()
    }

    fn order_summaries(&self) -> Result<Vec<OrderSummary>> {
        let (log, definitions, mut orders) = (self.log()?, self.shown().definitions, Vec::new());
        let members = log.members()?;
        let (requests, mut calls) = (log.requests(&members)?, BTreeMap::<Uuid, Vec<&Request>>::new());
        let ids: BTreeSet<Uuid> = requests.iter().map(|request| request.first.request).collect();
        for request @ Request { first, .. } in &requests {
            let with = first.with.filter(|with| first.is_trusted && ids.contains(with));
            calls.entry(with.unwrap_or(first.request)).or_default().push(request);
        }
        for (id, all) in calls {
            let Some(Request { first, .. }) = all.iter().find(|one| one.first.request == id).or(all.first()) else {
                continue;
            };
            let (mut furthest, mut states) = (BTreeMap::new(), BTreeMap::new());
            let is_restored = restored_ms(&log, all.iter().copied())?.is_some();
            for (site, standing, _) in all.iter().flat_map(|request| members.standings(request)) {
                let rank = |state: &&str| ORDER_STATES.iter().position(|one| one == state);
                let (own, _) = state_and_reason(&standing, is_restored);
                let state = furthest.entry(site).or_insert(own);
                *state = std::cmp::max_by_key(*state, own, rank);
            }
            furthest.into_values().for_each(|state| *states.entry(state.to_owned()).or_default() += 1);
            orders.push(OrderSummary {
                id,
                stream: definitions.name(first.dot.stream).map(str::to_owned),
                key: first.key.clone(),
                parts: all.iter().map(|request| request.first.request).filter(|part| *part != id).collect(),
                keep: all.iter().flat_map(|request| request.first.keep.clone()).collect(),
                ordered_ms: first.hlc.millis(),
                ordered_by: definitions.site_name(first.dot.site),
                states,
            });
        }
        orders.sort_by_key(|order| Reverse((order.ordered_ms, order.id)));
        Ok(orders)
    }

    fn forget_preview(&self, key: &str, streams: &[String]) -> Result<Preview> {
        let (log, definitions, mut reached) = (self.log()?, self.shown().definitions, Vec::new());
        if let Some(missing) = streams.iter().find(|name| !definitions.streams.contains_key(*name)) {
            return Err(Error::new(Kind::NotFound, format!("stream \"{missing}\" does not exist")));
        }
        for (name, stream) in definitions.streams.iter().filter(|(_, stream)| stream.id != system_stream()) {
            if !streams.is_empty() && !streams.contains(name) {
                continue;
            }
            let events = log.events_of_key(stream.id, key, EVENTS_MAX + 1)?;
            let ids: BTreeSet<_> = events.iter().filter(|event| !is_order(event)).map(|event| event.id).collect();
            if !ids.is_empty() || !streams.is_empty() {
                reached.push(Reached {
                    stream: Some(name.clone()),
                    table: None,
                    key: Some(key.to_owned()),
                    events: Some(ids.len() as u64),
                    action: "forget".to_owned(),
                    reason: "key".to_owned(),
                });
            }
        }
        Ok(Preview { lines: reached, warnings: Vec::new() })
    }

    fn differences(&self) -> Result<Vec<Difference>> {
        let differing = self.checked()?.into_iter().filter(|checked| checked.record.differing > 0);
        let difference = |Checked { name, record, .. }| Difference {
            table: name,
            problem: format!("{} differed", quantity(record.differing, "row")),
            ..Difference::default()
        };
        Ok(differing.map(difference).collect())
    }
}

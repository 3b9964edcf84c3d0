//! Requests as they stand now: records say only what upkeep last found, and know nothing of copies outside the stream.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::returned::returned;
use super::{ErasureState, Members};
use crate::bundle::{WireLimits, decode_bundle};
use crate::forget::{
    Decision, Obstacle, Progress, Request, is_order, is_shortened, requests, restored_ms, straggler_dots,
};
use crate::log::Log;
use crate::sync::transfer::Transfers;
use crate::{Clock, Dot, Event, StreamId};

/// Holders of copies that write no acknowledgements: readers that this site has given events to, and its own transfers.
#[derive(Debug, Clone, Default)]
pub struct Readers {
    /// Name and position of each consumer.
    pub consumers: Vec<(String, Clock)>,
    /// Name of each peer by courier that has never answered, with the streams that it is sent.
    pub unanswered_peers: Vec<(String, Vec<StreamId>)>,
    /// The unfinished transfers with each peer.
    pub transfers: Vec<Transfers>,
    /// Stream, key and id of each event that has arrived, and waits.
    pub waiting: Vec<(StreamId, Option<String>, Uuid)>,
    /// True if a bundle waits that cannot be decoded, so that it may have any event.
    pub has_unreadable: bool,
}

impl Members {
    /// Returns all requests, with their stragglers and with the readers that may still have the content.
    pub fn requests<L: Log>(&self, log: &L, readers: &Readers) -> Result<Vec<Request>, L::Error> {
        let mut requests = requests(log.records()?);
        let stragglers = straggler_dots(log, &requests)?;
        for (request, stragglers) in requests.iter_mut().zip(stragglers) {
            request.stragglers = stragglers;
            request.kept = self.kept.iter().map(|kept| kept.progress(request)).fold(Progress::Destroyed, Progress::max);
            request.spared = self.spared(log, request)?;
            // Whoever began to read afterwards has got nothing.
            if !self.has_reported_destroyed(request) {
                request.obstacle =
                    readers.obstacle(request).or(readers.has_waiting(log, request)?.then_some(Obstacle::Waiting));
            }
            request.returned = returned(log, request)?;
            let is_referred = self.standings(request).any(|it| it.1 == ErasureState::Heard(Progress::Referred));
            request.has_outdated_referrers = is_referred && restored_ms(log, [&*request])?.is_some();
            let first = &request.first;
            if first.id != first.request
                && first.decision != Some(Decision::Approve)
                && log
                    .anchors(first.dot.stream)?
                    .iter()
                    .any(|anchor| !self.clock.covers(&Dot { seq: anchor.seq - 1, ..*anchor }))
            {
                request.obstacle = Some(Obstacle::Gap);
            }
        }
        Ok(requests)
    }

    /// Returns true if this site's last acknowledgement has told of the present destruction.
    pub(super) fn has_reported_destroyed(&self, Request { first, records, .. }: &Request) -> bool {
        self.sites.get(&self.own).and_then(|last| last.first()).is_some_and(|last| {
            first.receipt.is_none_or(|receipt| receipt.at_ms <= last.event.hlc.millis())
                && records.iter().all(|record| last.statement.progress(record) == Some(Progress::Destroyed))
        })
    }
}

impl Readers {
    /// Takes note of events that wait.
    pub fn add_waiting<'a>(&mut self, events: impl IntoIterator<Item = &'a Event>) {
        let whole = events.into_iter().filter(|event| !is_order(event) && !is_shortened(event));
        self.waiting.extend(whole.map(|event| (event.dot.stream, event.key.clone(), event.id)));
    }

    /// Takes note of a bundle that waits.
    pub fn add_bundle(&mut self, bytes: &[u8], limits: &WireLimits) {
        match decode_bundle(bytes, limits) {
            Ok(bundle) => bundle.transactions.iter().for_each(|transaction| self.add_waiting(&transaction.events)),
            Err(_) => self.has_unreadable = true,
        }
    }

    /// Returns true if a waiting event has the key of a request, or an id that it names, or may have either.
    fn has_waiting<L: Log>(&self, log: &L, Request { first, records, .. }: &Request) -> Result<bool, L::Error> {
        let of_stream = || self.waiting.iter().filter(|(stream, ..)| *stream == first.dot.stream);
        if self.has_unreadable || of_stream().any(|(_, key, _)| key.is_some() && *key == first.key) {
            return Ok(true);
        }
        let ids = of_stream().map(|(.., id)| *id).collect::<BTreeSet<_>>();
        let names = if ids.is_empty() { Vec::new() } else { log.names(first.dot.stream, &ids)? };
        Ok(names.iter().any(|(_, order)| records.iter().any(|record| record.id == *order)))
    }

    fn obstacle(&self, Request { first, records, .. }: &Request) -> Option<Obstacle> {
        let has_copies = |position: &Clock| {
            records.iter().flat_map(|record| &record.firsts).any(|dot| position.covers(dot))
                && !records.iter().all(|record| position.covers(&record.dot))
        };
        let consumers: Vec<_> =
            self.consumers.iter().filter(|one| has_copies(&one.1)).map(|one| one.0.clone()).collect();
        let peers = self.unanswered_peers.iter().filter(|(_, streams)| streams.contains(&first.dot.stream));
        let peers: Vec<_> = peers.map(|(name, _)| name.clone()).collect();
        let consumers = (!consumers.is_empty()).then_some(Obstacle::Consumers(consumers));
        let mut arriving = self.transfers.iter().flat_map(|one| &one.partials).flat_map(|one| one.content.iter());
        let has_parts = first.key.is_some() && arriving.any(|dot| dot.stream == first.dot.stream);
        consumers.or((!peers.is_empty()).then_some(Obstacle::Peers(peers))).or(has_parts.then_some(Obstacle::Parts))
    }
}

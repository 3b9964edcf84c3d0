//! Recalls: the way of an order to sites that hold its events, but do not get its stream.
//!
//! A recall is an event of the system stream, which every link carries. It lists dots, and nothing else of the events.
//! A site that holds one of them gives an order of its own, and reads the key from its copy.
//!
//! Invariant: a recall has no key, no id and no hash of either, since these could be guessed.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::request::{give, left_of};
use super::{Keep, LogMut, Order, Record, Request, is_order, only_key, originals_of, requests};
use crate::definitions::{DefinitionType, EVENTS_RECALLED};
use crate::log::{Log, NewEvent};
use crate::stream_name::{is_permanent, system_stream};
use crate::{Dot, Event, SiteId, as_text};

/// Key of all recalls, so that an index finds them.
const KEY: &str = DefinitionType::EventsRecalled.key_prefix();
/// Maximum dots of one recall.
const DOTS_MAX: usize = 1_000;
/// Maximum bytes of the paths of a recall, so that its answer is small enough for an event.
const KEEP_BYTES_MAX: usize = 64 << 10;

/// The data of a recall.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recall {
    /// Dot of the order.
    #[serde(with = "as_text")]
    pub order: Dot,
    /// Id of the order's request.
    #[serde(with = "as_text")]
    pub request: Uuid,
    /// The events that the order names.
    #[serde(with = "as_text::each", default)]
    pub(crate) dots: BTreeSet<Dot>,
    /// Paths to the parts that stay.
    #[serde(default)]
    keep: Vec<String>,
    /// True if the events have one key, whose stragglers are to be forgotten too.
    #[serde(default)]
    pub(crate) by_key: bool,
    /// True if the recall only says that all members have carried the request out.
    #[serde(default)]
    pub(crate) done: bool,
}

impl Recall {
    /// Returns the recalls of the events that an order names.
    /// They also list `dots`, whether or not this site still has those events.
    pub(crate) fn of_order<L: Log>(
        log: &L,
        request: &Request,
        record: &Record,
        mut dots: BTreeSet<Dot>,
    ) -> Result<Vec<Recall>, L::Error> {
        let events = log.events_of_ids(record.dot.stream, &record.ids(log)?)?;
        dots.extend(events.iter().filter(|event| !is_order(event)).map(|event| event.dot));
        let dots = Vec::from_iter(dots);
        let recall = |dots: &[Dot]| Recall {
            order: record.dot,
            request: record.request,
            dots: dots.iter().copied().collect(),
            keep: record.keep.clone(),
            by_key: request.vouches_for_key(record, log.site()),
            done: false,
        };
        Ok(dots.chunks(DOTS_MAX).map(recall).collect())
    }

    /// Returns the recall which says that all members have carried a request out.
    pub(crate) fn done(Request { first, .. }: &Request) -> Recall {
        let (dots, keep) = (BTreeSet::new(), Vec::new());
        Recall { order: first.dot, request: first.request, dots, keep, by_key: false, done: true }
    }

    /// Returns all recalls that are held, each with its dot. Any site can write one that cannot be parsed.
    pub(crate) fn all<L: Log>(log: &L) -> Result<Vec<(Dot, Recall)>, L::Error> {
        let events = log.events_of_key(system_stream(), KEY, usize::MAX)?;
        let read = |event: &Event| {
            let recall: Recall = serde_json::from_str(&event.data).ok()?;
            let stream = recall.order.stream;
            let is_valid = !is_permanent(stream)
                && recall.dots.iter().all(|dot| dot.stream == stream)
                && recall.keep.iter().map(|path| path.len() + 4).sum::<usize>() <= KEEP_BYTES_MAX;
            (event.kind == EVENTS_RECALLED && is_valid).then_some((event.dot, recall))
        };
        Ok(events.iter().filter_map(read).collect())
    }

    /// Returns the recall as an event with this id.
    pub fn event(&self, id: Uuid) -> NewEvent {
        let data = serde_json::to_string(self).unwrap_or_default();
        NewEvent { id, kind: EVENTS_RECALLED.to_owned(), key: Some(KEY.to_owned()), data, meta: "{}".to_owned() }
    }

    /// Returns true if the recall belongs to a request.
    pub(crate) fn is_of(&self, request: &Request) -> bool {
        (self.order.stream, self.request) == (request.first.dot.stream, request.first.request)
    }

    /// Returns the recalled events that are held, and that no order of the request names here.
    pub(crate) fn unnamed<L: Log>(&self, log: &L, request: Option<&Request>) -> Result<Vec<Event>, L::Error> {
        let mut events = Vec::new();
        for dot in &self.dots {
            events.extend(log.event(dot)?.filter(|event| event.dot == *dot && !is_order(event)));
        }
        let orders: BTreeSet<Uuid> = request.iter().flat_map(|one| &one.records).map(|record| record.id).collect();
        let names = log.names(self.order.stream, &events.iter().map(|event| event.id).collect())?;
        let named: BTreeSet<Uuid> = names.iter().filter(|(_, order)| orders.contains(order)).map(|one| one.0).collect();
        events.retain(|event| !named.contains(&event.id));
        Ok(events)
    }
}

/// A recall that this site believes, and has not answered yet.
#[derive(Debug, Clone)]
pub struct Unanswered {
    /// The recall.
    pub recall: Recall,
    /// The site that wrote it.
    pub(crate) author: SiteId,
}

impl Unanswered {
    /// Gives an order for the recalled events, and carries it out.
    pub fn answer<L: LogMut>(&self, log: &mut L, now_ms: u64) -> Result<(), L::Error> {
        let Unanswered { recall, author } = self;
        let request = requests(log.records()?).into_iter().find(|request| recall.is_of(request));
        let events = recall.unnamed(log, request.as_ref())?;
        if events.is_empty() {
            return Ok(());
        }
        let originals = originals_of(log, &events)?;
        let order = Order {
            of: Some(recall.request),
            key: only_key(events.iter().chain(originals.values())).filter(|_| recall.by_key),
            keep: recall.keep.clone(),
            events: left_of(&events, &Keep::read(&recall.keep)),
            recalled_by: Some(*author),
            ..Order::default()
        };
        give(log, recall.order.stream, order, recall.request, now_ms)
    }
}

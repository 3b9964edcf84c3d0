//! A site's notes about the orders that it holds. Stores keep them as JSON.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::{Log, Order, is_order};
use crate::{Dot, Event, Hlc, SiteId, as_text};

/// Notes about one order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// Id of the order.
    #[serde(with = "as_text")]
    pub id: Uuid,
    /// Id of its request.
    #[serde(with = "as_text")]
    pub request: Uuid,
    /// Dot of the order.
    #[serde(with = "as_text")]
    pub dot: Dot,
    /// Stamp of the order.
    #[serde(with = "as_text")]
    pub hlc: Hlc,
    /// The key, while the order has it.
    pub key: Option<String>,
    /// Paths to the parts that stay.
    pub keep: Vec<String>,
    /// Time of arrival.
    pub since_ms: u64,
    /// False if the order came from a peer that may bring only its own events.
    pub is_trusted: bool,
    /// The owner's decision, if any.
    pub decision: Option<Decision>,
    /// State as of the last upkeep.
    pub progress: Progress,
    /// Time at which the order was compared with the originals.
    pub(super) reviewed_ms: Option<u64>,
    /// Reason found then why destroying needs approval.
    pub(super) doubt: Option<Progress>,
    /// Sites that wrote the events which the order names, as found then.
    #[serde(with = "as_text::each", default)]
    pub(crate) authors: BTreeSet<SiteId>,
    /// True once the transactions that were open then have ended, and their events are hidden too.
    pub(super) is_settled: bool,
    pub(super) is_destroyed: bool,
}

/// The owner's word on destroying content at one site.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Decision {
    /// Keep the originals.
    Stop,
    /// Destroy them when the time has come, whoever gave the order.
    Approve,
}

/// State of an order at a site, the best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Progress {
    /// No content is left.
    Destroyed,
    /// A transaction may still commit events that the order covers.
    OpenTransaction,
    /// The waiting time is not over.
    Waiting,
    /// Late events wait to be named by their authors.
    LateEvents,
    /// The owner has stopped the destruction.
    Stopped,
    /// The order takes events of others than its untrusted author.
    Untrusted,
    /// The order leaves values that its events did not have.
    Altered,
    /// A table or view has not taken a shortened event. Words of later versions are read as this.
    #[serde(other)]
    Pending,
}

impl Record {
    /// Returns true if the order is trusted or approved.
    pub(super) fn has_authority(&self) -> bool {
        self.is_trusted || self.decision == Some(Decision::Approve)
    }

    /// Returns the reason why the originals stay until the owner decides.
    pub(super) fn hindrance(&self) -> Option<Progress> {
        match self.decision {
            Some(Decision::Stop) => Some(Progress::Stopped),
            Some(Decision::Approve) => None,
            None => self.doubt,
        }
    }

    /// Returns true if upkeep may have work.
    pub fn is_open(&self) -> bool {
        self.key.is_some() || self.progress != Progress::Destroyed
    }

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

/// The orders of one request that a site holds.
#[derive(Debug, Clone)]
pub struct Request {
    /// The order that says key and paths for all: the one that a person gave, if it is held.
    pub first: Record,
    /// All orders, that one first.
    pub records: Vec<Record>,
}

impl Request {
    /// Returns the state of the order that is furthest behind.
    pub fn progress(&self) -> Progress {
        self.records.iter().map(|record| record.progress).max().unwrap_or(Progress::Waiting)
    }

    /// Returns the untrusted site that is behind an order. Orders that follow from an untrusted one are no better.
    pub(super) fn suspect(&self, record: &Record) -> Option<SiteId> {
        [record, &self.first].into_iter().find(|one| !one.has_authority()).map(|one| one.dot.site)
    }
}

/// Groups records by request, the oldest first.
pub fn requests(mut records: Vec<Record>) -> Vec<Request> {
    records.sort_by_key(|one| (one.id != one.request, one.id == one.request && !one.is_trusted, one.hlc));
    let mut requests = BTreeMap::new();
    for record in records {
        let new = || Request { first: record.clone(), records: Vec::new() };
        requests.entry((record.dot.stream, record.request)).or_insert_with(new).records.push(record);
    }
    let mut requests: Vec<Request> = requests.into_values().collect();
    requests.sort_by_key(|request| request.first.hlc);
    requests
}

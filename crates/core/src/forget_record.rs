//! A site's notes about the orders to forget that it holds. Stores keep them as JSON.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::milliseconds::DAY_MS;
use crate::{Dot, Hlc, SiteId, as_text};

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
    /// Id of the request whose call has caused this one too.
    #[serde(with = "as_text::optional", default)]
    pub with: Option<Uuid>,
    /// The site whose recall the order answers.
    #[serde(with = "as_text::optional", default)]
    pub recalled_by: Option<SiteId>,
    /// True if the order names no event.
    #[serde(default)]
    pub(crate) is_empty: bool,
    /// The key, while the order has it.
    pub key: Option<String>,
    /// True if the order has a key, or had one.
    #[serde(default)]
    pub(crate) is_by_key: bool,
    /// True if the order came without its key, and this site has read the key from its copies of the events.
    #[serde(default)]
    pub is_key_inferred: bool,
    /// True if an event that the order names had another key than the request.
    #[serde(default)]
    pub(crate) has_other_keys: bool,
    /// Paths to the parts that stay.
    pub keep: Vec<String>,
    /// Time of arrival.
    pub since_ms: u64,
    /// False if the order came from a peer that may bring only its own events.
    pub is_trusted: bool,
    /// The owner's decision, if any.
    pub decision: Option<Decision>,
    /// True if the owner has approved an order that needed no approval: rows of declared references may stay.
    #[serde(default)]
    pub keeps_declared: bool,
    /// State as of the last upkeep.
    pub progress: Progress,
    /// Time at which the order was compared with the originals.
    pub(crate) reviewed_ms: Option<u64>,
    /// Reason found then why destroying needs approval.
    pub(crate) doubt: Option<Progress>,
    /// Sites that wrote the events which the order names, as found then.
    #[serde(with = "as_text::each", default)]
    pub(crate) authors: BTreeSet<SiteId>,
    /// The first of these events in each lane. A site that holds none of them holds none of the others.
    #[serde(with = "as_text::each", default)]
    pub(crate) firsts: BTreeSet<Dot>,
    /// True if the order names more events than were found then, and this site has dropped events of the stream.
    #[serde(default)]
    pub(crate) names_dropped: bool,
    /// The result at this site. Only the first order of a request has it.
    #[serde(default)]
    pub(crate) receipt: Option<Receipt>,
    /// Time of a restore, noted before this site dropped events that tell of it. Only the first order has it.
    #[serde(default)]
    pub restored_ms: Option<u64>,
    /// Sites that were retired before they had the order, with the numbers of their events in the stream when the order
    /// lost its key. Only the first order has them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) unheard: Vec<Unheard>,
    /// True if the waiting time is over, and the originals stay since the order may take more than was meant.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_held: bool,
    /// True once the transactions that were open then have ended, and their events are hidden too.
    pub is_settled: bool,
    /// True once the originals are gone.
    pub is_destroyed: bool,
}

/// A site that may still bring events about the key of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Unheard {
    #[serde(with = "as_text")]
    pub site: SiteId,
    pub events: u64,
}

/// The result of a request at one site.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// Number of the site's events that the request names.
    pub events: u64,
    /// Time at which the site had no content left.
    pub at_ms: u64,
}

/// Something outside the stream that may still have the content, by names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Obstacle {
    /// Tables with rows that refer to the forgotten row.
    Tables(Vec<String>),
    /// Consumers that have read the events, but not the order.
    Consumers(Vec<String>),
    /// Peers by courier that are sent the stream, and have never answered.
    Peers(Vec<String>),
    /// Stored parts of a transaction of the stream, which may have events of the key.
    Parts,
    /// Events that have arrived and wait, and may have the content.
    Waiting,
    /// Lanes of the stream wait at a gap, and may have the first order, which alone names some events.
    Gap,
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
    /// A consumer has read the events, but not the order.
    Unread,
    /// A peer that was sent the events has never answered.
    Unanswered,
    /// Stragglers wait to be named by their authors.
    #[serde(rename = "late_events")]
    Stragglers,
    /// The kept state of a view may have the content.
    Kept,
    /// Rows of other tables refer to the forgotten row.
    Referred,
    /// The site does not believe a recall.
    Refused,
    /// The owner has stopped the destruction.
    Stopped,
    /// The order takes events of others than its untrusted author.
    Untrusted,
    /// The order leaves values that its events did not have.
    Altered,
    /// The request was restored at a site that lacked some of the events which the order takes here.
    PartlyRestored,
    /// A table or view has not taken a shortened event. Words of later versions are read as this.
    #[serde(other)]
    Pending,
}

impl Record {
    /// Returns true if the order is trusted or approved.
    pub(crate) fn has_authority(&self) -> bool {
        self.is_trusted || self.decision == Some(Decision::Approve)
    }

    /// Returns the reason why the originals stay until the owner decides.
    pub(crate) fn hindrance(&self) -> Option<Progress> {
        match self.decision {
            Some(Decision::Stop) => Some(Progress::Stopped),
            Some(Decision::Approve) => None,
            None => self.doubt,
        }
    }

    /// Returns true if the originals stay until the owner decides.
    pub(crate) fn is_hindered(&self) -> bool {
        self.hindrance().is_some()
    }

    /// Returns true if the order was compared with the events. Versions before 0.4.0 noted only their authors.
    pub(crate) fn is_reviewed(&self) -> bool {
        self.reviewed_ms.is_some() && self.authors.is_empty() == self.firsts.is_empty()
    }

    /// Returns true if upkeep may have work.
    pub fn is_open(&self) -> bool {
        self.key.is_some() || self.progress != Progress::Destroyed || !self.is_reviewed()
    }

    /// Returns true if the order is carried out here, and has not lost a key.
    pub fn may_be_done(&self) -> bool {
        self.progress == Progress::Destroyed && (self.key.is_some() || !self.is_by_key)
    }
}

/// The orders of one request that a site holds.
#[derive(Debug, Clone)]
pub struct Request {
    /// The order that says key and paths for all: the one that a person gave, if it is held.
    pub first: Record,
    /// All orders, that one first.
    pub records: Vec<Record>,
    /// Stragglers that no order names yet. Only [`crate::members::Members::requests`] looks for them.
    pub(crate) stragglers: Vec<Dot>,
    /// Members that need no recall of an order, with its dot. Only that function looks for them too.
    pub(crate) spared: BTreeSet<(SiteId, Dot)>,
    /// Something outside the stream that may still have the content.
    pub obstacle: Option<Obstacle>,
    /// State of the request in the kept states of views, which only that function looks at.
    pub(crate) kept: Progress,
    /// A retired site whose events have come after the key was removed. Only that function looks for it too.
    pub(crate) returned: Option<SiteId>,
    /// True if the request was restored, and a site still says that rows refer to its row. Likewise.
    pub(crate) has_outdated_referrers: bool,
}

impl Request {
    /// Returns the state of the order that is furthest behind.
    pub fn progress(&self) -> Progress {
        self.recorded().max(self.held_up())
    }

    fn recorded(&self) -> Progress {
        self.records.iter().map(|record| record.progress).max().unwrap_or(Progress::Waiting)
    }

    /// Returns the state that follows from what no record has. Readers matter only once the content is destroyed here.
    pub(crate) fn held_up(&self) -> Progress {
        self.kept.max(match self.obstacle {
            Some(Obstacle::Tables(_)) => Progress::Referred,
            _ if !self.stragglers.is_empty() => Progress::Stragglers,
            Some(Obstacle::Consumers(_)) if self.recorded() == Progress::Destroyed => Progress::Unread,
            Some(Obstacle::Peers(_)) if self.recorded() == Progress::Destroyed => Progress::Unanswered,
            Some(Obstacle::Gap) => Progress::Stragglers,
            Some(Obstacle::Parts | Obstacle::Waiting) => Progress::OpenTransaction,
            _ => Progress::Destroyed,
        })
    }

    /// Returns true if the request has a key, or had one.
    pub fn is_by_key(&self) -> bool {
        self.first.is_by_key || self.first.key.is_some()
    }

    /// Returns true if the first order is trusted or approved, and no order waits for the owner's decision.
    pub fn is_in_force(&self) -> bool {
        self.first.has_authority() && !self.records.iter().any(Record::is_hindered)
    }

    /// Returns true if the id is that of this request, or of the request whose call has caused it.
    pub fn belongs_to(&self, id: Uuid) -> bool {
        self.first.request == id || self.first.with == Some(id)
    }

    /// Returns true if the owner's word about an id applies to this request. Any site can claim that its order came
    /// with another one, and an order that has no content left takes no part.
    pub fn is_steered_by(&self, id: Uuid) -> bool {
        self.first.request == id || self.belongs_to(id) && self.suspect(&self.first).is_none() && self.has_content()
    }

    /// Returns true if this site has originals of the request.
    pub fn has_content(&self) -> bool {
        self.records.iter().any(|record| !record.is_destroyed && !record.is_empty)
    }

    /// Returns true if a person gave a key that no event has had, and has not confirmed it.
    pub fn is_unmatched(&self) -> bool {
        let Record { id, request, with, decision, .. } = self.first;
        id == request
            && with.is_none()
            && decision != Some(Decision::Approve)
            && self.records.iter().all(|record| record.is_empty)
    }

    /// Returns the sites whose recalls have brought the request, unless its first order is held.
    pub(crate) fn recalled_by(&self) -> impl Iterator<Item = SiteId> {
        self.records.iter().filter_map(|record| record.recalled_by).filter(|_| self.first.id != self.first.request)
    }

    /// Returns true if whoever holds an event that an order names may take its key for that of the request.
    pub(crate) fn vouches_for_key(&self, record: &Record, own: SiteId) -> bool {
        self.is_by_key()
            && !record.has_other_keys
            && self.suspect(record).is_none()
            && [self.first.dot.site, own].contains(&record.dot.site)
    }

    /// Returns true if a third site's order vouches for the key too, since it has come here with the first. A keeper's
    /// order names the events that the first site had dropped, which may be all that a returning site has. A later one
    /// could be forged, to make this site forget its events of another key.
    pub(crate) fn vouches_after_absence(&self, record: &Record) -> bool {
        self.is_by_key()
            && record.is_by_key
            && self.suspect(record).is_none()
            && record.since_ms < self.first.since_ms.saturating_add(DAY_MS)
    }

    /// Returns the untrusted site that is behind an order. Orders that follow from an untrusted one are no better.
    pub(crate) fn suspect(&self, record: &Record) -> Option<SiteId> {
        [record, &self.first].into_iter().find(|one| !one.has_authority()).map(|one| one.dot.site)
    }
}

/// Groups records by request, the oldest first.
pub fn requests(mut records: Vec<Record>) -> Vec<Request> {
    records.sort_by_key(|one| (one.id != one.request, one.id == one.request && !one.is_trusted, one.hlc));
    let mut requests = BTreeMap::new();
    for record in records {
        let new = || Request {
            first: record.clone(),
            records: Vec::new(),
            stragglers: Vec::new(),
            spared: BTreeSet::new(),
            obstacle: None,
            kept: Progress::Destroyed,
            returned: None,
            has_outdated_referrers: false,
        };
        requests.entry((record.dot.stream, record.request)).or_insert_with(new).records.push(record);
    }
    let mut requests: Vec<Request> = requests.into_values().collect();
    requests.sort_by_key(|request| request.first.hlc);
    requests
}

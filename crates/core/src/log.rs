//! The events of a site as the rules of forgetting, members and retention read them. Each kind of store implements
//! [`Log`].

use std::collections::BTreeSet;

use uuid::Uuid;

use crate::forget_record::Record;
use crate::kept_state::KeptState;
use crate::{Clock, Dot, Epoch, Event, SiteId, StreamId};

/// An event to append. Data and meta are JSON texts.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(missing_docs, reason = "each is the event's field of that name")]
pub struct NewEvent {
    pub id: Uuid,
    pub kind: String,
    pub key: Option<String>,
    pub data: String,
    pub meta: String,
}

/// A site's events as readers see them, and its notes about orders.
pub trait Log {
    /// Error of the store.
    type Error;

    /// Returns this site.
    fn site(&self) -> SiteId;
    /// Returns the clock of all events held.
    fn clock(&self) -> Result<Clock, Self::Error>;
    /// Returns the clock of an epoch.
    fn epoch_clock(&self, epoch: &Epoch) -> Result<Option<Clock>, Self::Error>;
    /// Returns the event at a dot.
    fn event(&self, dot: &Dot) -> Result<Option<Event>, Self::Error>;
    /// Returns the events with these ids.
    fn events_of_ids(&self, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<Vec<Event>, Self::Error>;
    /// Returns events of a key, in any order. If there are too many in the system stream, the latest.
    fn events_of_key(&self, stream: StreamId, key: &str, count_max: usize) -> Result<Vec<Event>, Self::Error>;
    /// Returns the records of all orders.
    fn records(&self) -> Result<Vec<Record>, Self::Error>;
    /// Returns the records of the orders with these ids.
    fn records_of(&self, stream: StreamId, orders: &BTreeSet<Uuid>) -> Result<Vec<Record>, Self::Error>;
    /// Returns each pair of one of these ids and the id of an order that names it.
    fn names(&self, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<Vec<(Uuid, Uuid)>, Self::Error>;
    /// Returns the originals that are set aside for these dots.
    fn originals(&self, dots: &[Dot]) -> Result<Vec<Event>, Self::Error>;
    /// Returns the kept state of each view that has one.
    fn kept_states(&self) -> Result<Vec<KeptState>, Self::Error> {
        Ok(Vec::new())
    }
    /// Returns the events that follow the holes of a stream, whether or not they have arrived.
    fn anchors(&self, _stream: StreamId) -> Result<Vec<Dot>, Self::Error> {
        Ok(Vec::new())
    }
}

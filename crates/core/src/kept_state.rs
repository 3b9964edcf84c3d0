//! *Kept state*: what dropped events gave to a view, which the view keeps in place of a window.
//!
//! Invariant: an order to forget is not destroyed until it was compared with each kept state of its stream, and none
//! of these may have its content.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::forget_record::{Progress, Request};
use crate::hole::Hole;
use crate::view::View;
use crate::{Clock, Hlc, StreamId, as_text};

/// The notes of one view's kept state. Its [rows](crate::fold::KeptRow) are stored beside them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptState {
    /// The id that the view records.
    pub id: Uuid,
    /// Name of the view's stream.
    pub stream: String,
    /// The last events on which the rows depend. It is empty until an event is dropped.
    #[serde(with = "as_text")]
    pub clock: Clock,
    /// The last events that stayed when their ids were settled. The rows know them only by their positions.
    #[serde(with = "as_text", default)]
    pub marked: Clock,
    /// The greatest stamp of an event whose id is settled.
    #[serde(with = "as_text::optional")]
    pub settled_until: Option<Hlc>,
    /// The result of [`KeptState::partial_before`] at the last deletion.
    #[serde(with = "as_text::optional")]
    pub lacks_before: Option<Hlc>,
    /// The upcasts and rules under which the first events were folded.
    pub basis: Vec<String>,
    /// Number of dropped events that the view could not use.
    pub left_out: u64,
    /// The orders that were compared with the rows.
    #[serde(with = "as_text")]
    pub reviewed: Clock,
    /// Orders that this site does not get, and whose content the owner has declared absent.
    #[serde(with = "as_text")]
    pub excused: Clock,
    /// The requests to forget whose content the state has or may have, by their ids.
    pub requests: BTreeMap<Uuid, KeptContent>,
}

/// The place of a request's content in a kept state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeptContent {
    /// The rows of the request's key are set aside.
    Hidden,
    /// The owner has brought those rows back while the request was not in force.
    Shown,
    /// Any row may have the content.
    Unknown,
}

impl KeptState {
    /// Returns the stored form.
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Reads the result of [`KeptState::encode`].
    pub fn decode(bytes: &[u8]) -> Result<KeptState, serde_json::Error> {
        serde_json::from_slice(bytes)
    }

    /// Returns the hexadecimal hash by which the names of rows begin that have this key of events.
    pub fn name_of_event_key(key: &str) -> String {
        hash(key.as_bytes())
    }

    /// Returns the hexadecimal name of the row with an encoded key.
    pub fn name_of_row(view: &View, key: &[u8]) -> String {
        let values = crate::view::decode_key(key).unwrap_or_default();
        match view.key.event_key().and_then(|at| values.get(at)) {
            Some(crate::Datum::Text(text)) => KeptState::name_of_event_key(text) + &hash(key),
            _ => hash(key),
        }
    }

    /// Returns the stamp before which the view lacks events: those of holes that this state has not seen made.
    pub fn partial_before<'a>(&self, holes: impl IntoIterator<Item = &'a Hole>) -> Option<Hlc> {
        let unseen = holes.into_iter().filter(|hole| !self.clock.covers(&hole.last()));
        self.lacks_before.max(unseen.map(|hole| hole.hlc).max())
    }

    /// Returns the stamp up to which events were dropped, if a past moment lacks one of them. A restamp may have taken
    /// dots of the state out of `held`.
    pub fn refuses(&self, moment: &Clock, held: &Clock) -> Option<Hlc> {
        self.settled_until.filter(|_| !self.clock.meet(held).difference(moment).is_empty())
    }

    /// Returns true if events of this stream were dropped into the state.
    pub(crate) fn has_events_of(&self, stream: StreamId) -> bool {
        !self.clock.is_empty() && StreamId::of_name(&self.stream) == stream
    }

    /// Returns true if one of the orders that this site does not get may concern the state.
    pub fn lacks_any_of(&self, missed: &Clock) -> bool {
        missed.difference(&self.excused).iter().any(|order| self.has_events_of(order.stream))
    }

    /// Returns true if all orders of a request were compared with the rows.
    pub fn has_reviewed(&self, request: &Request) -> bool {
        request.records.iter().all(|record| self.reviewed.covers(&record.dot))
    }

    /// Returns how far a request has got in this state.
    pub(crate) fn progress(&self, request: &Request) -> Progress {
        match self.requests.get(&request.first.request) {
            _ if !self.has_events_of(request.first.dot.stream) => Progress::Destroyed,
            _ if !self.has_reviewed(request) => Progress::Kept,
            None => Progress::Destroyed,
            Some(KeptContent::Hidden) if request.is_in_force() => Progress::Waiting,
            Some(_) => Progress::Kept,
        }
    }
}

fn hash(bytes: &[u8]) -> String {
    blake3::hash(bytes).to_hex().chars().take(32).collect()
}

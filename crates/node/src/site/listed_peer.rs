//! A peer as either kind of site lists it. As JSON it is a line of `gundb peer list --json`.

use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A peer, a grant, or an invited site.
#[derive(Debug, Clone, Default, Serialize)]
pub struct ListedPeer {
    pub name: Option<String>,
    /// The address at which this site dials it.
    pub url: Option<String>,
    pub push: Option<Vec<String>>,
    pub pull: Option<Vec<String>>,
    /// `any` or `own`.
    pub accept: Option<String>,
    pub paused: bool,
    /// The key that it must have.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// False for the grant of an application. None unless it connects to an edge node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peer: Option<bool>,
    /// True for a site that needs no grant, since it was invited.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub invited: bool,
    /// Reason why the last exchange was refused, while no daemon runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_refusal: Option<String>,
    /// Number of events that it takes and has not confirmed; None if it has never answered.
    pub to_send: Option<u64>,
    /// The times of contacts that are known while no daemon runs.
    #[serde(skip)]
    pub remembered: Option<ExchangeState>,
    /// None if no daemon runs that would know it.
    pub now: Option<ExchangeState>,
}

impl ListedPeer {
    /// Returns true for the grant of an application, which is no peer.
    pub fn is_application(&self) -> bool {
        self.peer == Some(false)
    }
}

/// The state of the exchange with a peer. Each kind of site knows some of it. Times are milliseconds since 1970.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ExchangeState {
    pub url: Option<String>,
    pub state: Option<String>,
    pub since_ms: Option<u64>,
    /// True if everything was exchanged. Only the dialling side knows that.
    pub synced: Option<bool>,
    pub error: Option<String>,
    /// True if a key, a password or a grant was refused since the last session.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_denied: bool,
    /// Reason why the session cannot exchange everything.
    pub waits: Option<String>,
    /// True if that reason is the lack of an earlier event, which may still arrive.
    pub is_gap: bool,
    /// Streams whose events stay here, since the peer has no table for them.
    pub unsent_streams: Vec<String>,
    /// The lock that hides figures.
    pub problem: Option<String>,
    pub site: Option<Uuid>,
    pub site_name: Option<String>,
    pub software: Option<String>,
    pub contact_ms: Option<u64>,
    /// Time at which an edge node began to wait for the peer, and the interval that was set for it there.
    pub known_ms: Option<u64>,
    pub expected_ms: Option<u64>,
    /// Difference between the system clocks, and whether the peer's is the earlier one.
    pub skew_ms: Option<u64>,
    pub is_behind: bool,
    pub to_send: Option<u64>,
    /// Maximum of `to_send`, if the exact number is not known.
    pub to_send_max: Option<u64>,
    pub to_receive: Option<u64>,
    /// Age of the oldest event that the peer lacks.
    pub oldest_to_send_ms: Option<u64>,
    pub bytes_sent: Option<u64>,
    pub bytes_received: Option<u64>,
    pub unconfirmed: Option<u64>,
    pub times: Option<u64>,
}

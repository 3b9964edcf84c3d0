//! The state of a peer, for health checks and the console.

use gundb_core::SiteId;
use gundb_transport::url::PeerUrl;
use gundb_trust::Expected;
use serde_json::Value;

/// A peer as `gundb peer list` describes it. Unknown values are None.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PeerStatus {
    pub name: String,
    /// Site of the peer, if it was ever reached.
    pub site: Option<SiteId>,
    /// True if this site connects to the peer, and false if the peer connects to this site.
    pub is_dialled: bool,
    pub is_paused: bool,
    pub is_courier: bool,
    /// The key that the peer must have.
    pub key: Option<Expected>,
    /// State, or None if no daemon runs that would know it.
    pub state: Option<String>,
    pub is_synced: Option<bool>,
    pub error: Option<String>,
    /// Reason why the session cannot exchange everything.
    pub obstacle: Option<String>,
    /// Reason why figures are missing.
    pub problem: Option<String>,
    pub since_ms: Option<u64>,
    pub contact_ms: Option<u64>,
    /// Difference between the system clocks, if an edge node has a session with the peer.
    pub skew_ms: Option<u64>,
    pub to_send: Option<u64>,
    /// Maximum of `to_send`, if the exact number is not known.
    pub to_send_max: Option<u64>,
    pub to_receive: Option<u64>,
    /// Age of the oldest event that the peer lacks.
    pub oldest_to_send_ms: Option<u64>,
}

impl PeerStatus {
    /// Reads the result of `gundb peer list`, without the grants for applications.
    pub fn all(listed: &[Value]) -> Vec<PeerStatus> {
        listed.iter().filter(|listed| listed["peer"] != false).map(PeerStatus::of).collect()
    }

    fn of(listed: &Value) -> PeerStatus {
        let now = &listed["now"];
        let text = |value: &Value| value.as_str().map(str::to_owned);
        PeerStatus {
            name: text(&listed["name"]).or_else(|| text(&now["site_name"])).unwrap_or_else(|| "unknown".to_owned()),
            site: now["site"].as_str().and_then(|site| site.parse().ok()),
            is_dialled: listed["url"].is_string(),
            is_paused: listed["paused"] == true || now["state"] == "paused",
            is_courier: listed["url"]
                .as_str()
                .is_some_and(|url| PeerUrl::parse(url).is_ok_and(|url| !url.is_session())),
            key: listed["key"].as_str().and_then(|key| key.parse().ok()),
            state: text(&now["state"]),
            is_synced: now["synced"].as_bool(),
            error: text(&now["error"]),
            obstacle: text(&now["waits"]),
            problem: text(&now["problem"]),
            since_ms: now["since_ms"].as_u64(),
            contact_ms: now["contact_ms"].as_u64(),
            skew_ms: now["skew_ms"].as_u64(),
            to_send: now["to_send"].as_u64(),
            to_send_max: now["to_send_max"].as_u64(),
            to_receive: now["to_receive"].as_u64(),
            oldest_to_send_ms: now["oldest_to_send_ms"].as_u64(),
        }
    }
}

//! The state of a peer, for health checks and the console.

use gundb_core::SiteId;
use gundb_core::report::{CURRENT_MS, Link};
use gundb_transport::url::PeerUrl;
use gundb_trust::Expected;

use crate::site::ListedPeer;

/// A peer as `gundb peer list` describes it. Unknown values are None.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PeerStatus {
    pub name: String,
    /// Site of the peer, if it was ever reached.
    pub site: Option<SiteId>,
    /// True if this site connects to the peer, and false if the peer connects to this site.
    pub is_dialled: bool,
    /// The address at which this site dials it. It has no secret.
    pub url: Option<String>,
    /// True if the events of other sites are taken from it too.
    pub accepts_any: Option<bool>,
    /// The patterns of the streams that it gets from this site, and of those that it may send.
    pub gets: Option<Vec<String>>,
    pub may_send: Option<Vec<String>>,
    pub is_paused: bool,
    pub is_courier: bool,
    /// True if its parcels lie in a directory.
    pub is_removable: bool,
    /// The key that the peer must have.
    pub key: Option<Expected>,
    /// State, or None if no daemon runs that would know it.
    pub state: Option<String>,
    pub is_synced: Option<bool>,
    pub error: Option<String>,
    /// Reason why the session cannot exchange everything.
    pub obstacle: Option<String>,
    /// True if the error or the obstacle lasts until somebody acts.
    pub needs_operator: bool,
    /// Reason why figures are missing.
    pub problem: Option<String>,
    pub since_ms: Option<u64>,
    pub contact_ms: Option<u64>,
    /// Time at which an edge node began to wait for the peer, and the interval that was set for it there.
    pub known_ms: Option<u64>,
    pub expected_ms: Option<u64>,
    /// Difference between the system clocks, if an edge node has a session with the peer.
    pub skew_ms: Option<u64>,
    /// True if the peer's clock is the earlier one.
    pub is_behind: bool,
    pub software: Option<String>,
    pub to_send: Option<u64>,
    /// Maximum of `to_send`, if the exact number is not known.
    pub to_send_max: Option<u64>,
    pub to_receive: Option<u64>,
    /// Age of the oldest event that the peer lacks.
    pub oldest_to_send_ms: Option<u64>,
}

impl PeerStatus {
    /// Returns the states of the listed peers, without the grants for applications.
    pub fn all(listed: &[ListedPeer]) -> Vec<PeerStatus> {
        listed.iter().filter(|listed| !listed.is_application()).map(PeerStatus::of).collect()
    }

    /// Returns the peers as a report describes them, without grants by which nobody has connected yet.
    pub fn links(peers: &[PeerStatus], now_ms: u64) -> Vec<Link> {
        let link = |peer: &PeerStatus| Link {
            name: peer.name.clone(),
            site: peer.site.map(|site| site.0),
            is_dialled: peer.is_dialled,
            is_courier: peer.is_courier,
            is_removable: peer.is_removable,
            state: if peer.is_paused { "paused" } else { peer.state.as_deref().unwrap_or("unknown") }.to_owned(),
            since_ms: peer.since_ms.map(|since_ms| now_ms.abs_diff(since_ms)),
            contact_ms: peer.contact_ms.map(|contact_ms| now_ms.abs_diff(contact_ms)),
            is_contact_ahead: peer.contact_ms > Some(now_ms + CURRENT_MS),
            known_ms: peer.known_ms.map(|known_ms| now_ms.abs_diff(known_ms)),
            expected_ms: peer.expected_ms,
            problem: peer.problem.clone(),
            error: match peer.state {
                None if !peer.is_paused => Some("no daemon is running".to_owned()),
                _ => peer.error.clone(),
            },
            // The error of a round that worked concerns the parcels.
            refusal: peer.obstacle.clone().or_else(|| peer.error.clone().filter(|_| peer.is_courier)),
            needs_operator: peer.needs_operator,
            to_send: peer.to_send.or((peer.is_synced == Some(true)).then_some(0)),
            oldest_to_send_ms: peer.oldest_to_send_ms,
            skew_ms: peer
                .skew_ms
                .map(|skew_ms| if peer.is_behind { -skew_ms.cast_signed() } else { skew_ms.cast_signed() }),
            software: peer.software.clone(),
            unreceived: None,
        };
        // Without a daemon it is not known who has connected.
        let is_awaited = |peer: &&PeerStatus| {
            peer.is_dialled || peer.site.is_some() || peer.expected_ms.is_some() || peer.state.is_none()
        };
        let mut links: Vec<Link> = peers.iter().filter(is_awaited).map(link).collect();
        Link::share_contacts(&mut links);
        links
    }

    fn of(listed: &ListedPeer) -> PeerStatus {
        let now = listed.now.as_ref().or(listed.remembered.as_ref()).cloned().unwrap_or_default();
        let url = listed.url.as_deref();
        // The filters are named from the side that dials.
        let (push, pull) = (listed.push.clone(), listed.pull.clone());
        let (gets, may_send) = if listed.url.is_some() { (push, pull) } else { (pull, push) };
        PeerStatus {
            gets,
            may_send,
            name: listed.name.clone().or(now.site_name).unwrap_or_else(|| "unknown".to_owned()),
            site: now.site.map(SiteId),
            is_dialled: url.is_some(),
            url: listed.url.clone(),
            accepts_any: listed.accept.as_ref().map(|accept| accept == "any"),
            is_paused: listed.paused || now.state.as_deref() == Some("paused"),
            is_courier: url.is_some_and(|url| PeerUrl::parse(url).is_ok_and(|url| !url.is_session())),
            is_removable: url.is_some_and(|url| url.starts_with("file:")),
            key: listed.key.as_ref().and_then(|key| key.parse().ok()),
            state: now.state,
            is_synced: now.synced,
            error: now.error,
            obstacle: now.waits.filter(|_| !now.is_gap).or(listed.last_refusal.clone()),
            needs_operator: now.is_denied || listed.last_refusal.is_some(),
            problem: now.problem,
            since_ms: now.since_ms,
            contact_ms: now.contact_ms,
            known_ms: now.known_ms,
            expected_ms: now.expected_ms,
            skew_ms: now.skew_ms,
            is_behind: now.is_behind,
            software: now.software,
            to_send: now.to_send.or(listed.to_send),
            to_send_max: now.to_send_max,
            to_receive: now.to_receive,
            oldest_to_send_ms: now.oldest_to_send_ms,
        }
    }
}

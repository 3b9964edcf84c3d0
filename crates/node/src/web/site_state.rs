//! The state of each other site, in one word.
//!
//! Invariants: sites are not judged here, their [verdicts](gundb_core::report::judge_peer) are only put into words. By
//! an old reading, no site is in order.

use gundb_core::SiteId;
use gundb_core::health::Status;
use gundb_core::report::SiteStatus;
use maud::{Markup, html};

use crate::site::PeerStatus;
use crate::web::action::Action;
use crate::web::form::address;
use crate::web::overview::Overview;
use crate::web::parts::{Tone, faint, pill};
use crate::web::text::{ago, name, natural_order, number};

/// State of a site, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum State {
    NoContact,
    Stuck,
    Paused,
    /// Its link works, but it reports a problem of its own.
    Troubled,
    Unknown,
    /// A grant by which nobody has connected yet.
    Unused,
    /// The site is not connected, but was heard of in time.
    Away,
    Exchanging,
    /// The site is connected, and its lag is not known.
    Connected,
    UpToDate,
}

impl State {
    pub fn word(self) -> &'static str {
        match self {
            State::NoContact => "No contact",
            State::Stuck => "Stuck",
            State::Paused => "Paused",
            State::Troubled => "Has a problem",
            State::Unknown => "Unknown",
            State::Unused => "Not connected yet",
            State::Away => "Away",
            State::Exchanging => "Exchanging",
            State::Connected => "Connected",
            State::UpToDate => "Up to date",
        }
    }

    fn of(peer: Option<&PeerStatus>, status: &SiteStatus) -> State {
        let lag = peer.map_or((status.lacks, None, None), |peer| (peer.to_send, peer.to_receive, peer.is_synced));
        // The link is well if only the site's own checks lack evidence. The tone shows that.
        let lacks_evidence = status.status == Status::Unknown && status.problems.is_some() && status.reason.is_none();
        match (status.state.as_str(), if lacks_evidence { Status::Ok } else { status.status }) {
            ("paused", _) => State::Paused,
            ("stuck", _) => State::Stuck,
            _ if status.is_cut_off() => State::NoContact,
            (_, Status::Warning | Status::Critical) => State::Troubled,
            ("away", Status::Ok) => State::Away,
            ("connected", Status::Ok) => match lag {
                (Some(0), Some(0) | None, _) | (None, _, Some(true)) => State::UpToDate,
                (None, _, None) => State::Connected,
                _ => State::Exchanging,
            },
            _ => State::Unknown,
        }
    }
}

/// A peer, or a site further away.
#[derive(Debug, Clone, Copy)]
pub struct OtherSite<'a> {
    pub name: &'a str,
    pub state: State,
    pub tone: Tone,
    pub peer: Option<&'a PeerStatus>,
    pub status: Option<&'a SiteStatus>,
}

/// Returns all other sites, worst first.
pub fn other_sites(overview: &Overview, is_old: bool) -> Vec<OtherSite<'_>> {
    let peers = overview.peers_with_states().map(|(peer, status)| (peer.name.as_str(), Some(peer), status));
    let others = overview.others().map(|status| (status.name.as_str(), None, Some(status)));
    let mut sites = Vec::new();
    for (name, peer, status) in peers.chain(others) {
        let state = status.map_or(State::Unused, |status| State::of(peer, status));
        let state = if is_old && state >= State::Away { State::Unknown } else { state };
        let tone = match state {
            State::Unknown | State::Unused => Tone::Unknown,
            State::Away => Tone::Neutral,
            _ => status.map_or(Tone::Unknown, |status| Tone::of(status.status)),
        };
        sites.push(OtherSite { name, state, tone, peer, status });
    }
    sites.sort_by_cached_key(|site| (site.tone, natural_order(site.name)));
    sites
}

impl<'a> OtherSite<'a> {
    pub fn id(&self) -> Option<SiteId> {
        self.status.and_then(|status| status.site).or(self.peer.and_then(|peer| peer.site))
    }

    /// Returns true if events reach the site as they are written. On a busy line it is rarely up to date.
    pub fn is_in_contact(&self) -> bool {
        let is_connected = self.status.is_some_and(|status| status.state == "connected");
        self.state >= State::Exchanging || self.state == State::Troubled && is_connected
    }

    /// Returns the address of its page. A site chooses its own name, which may be that of another.
    pub fn address(&self) -> String {
        let id = self.id().map(|id| id.to_string());
        address("/site", &[("name", self.name), ("id", id.as_deref().unwrap_or_default())])
    }

    pub fn link(&self) -> Markup {
        html! { a href=(self.address()) { (name(self.name)) } }
    }

    pub fn pill(&self) -> Markup {
        pill(self.tone, self.state.word())
    }

    /// Returns the name of the site through which it is known, unless it is a peer.
    pub fn hub(&self) -> Option<&'a str> {
        self.status.filter(|_| self.peer.is_none())?.through.as_deref()
    }

    /// Returns the reason for its state.
    pub fn reason(&self) -> Option<&'a str> {
        self.status.and_then(|status| status.reason.as_deref()).or(self.peer.and_then(|peer| peer.error.as_deref()))
    }

    /// Shows how this site reaches it.
    pub fn route(&self) -> Markup {
        let scheme = self.peer.map(|peer| peer.url.as_deref().and_then(|url| url.split(':').next()));
        html! {
            @match (scheme, self.hub()) {
                (Some(Some("file")), _) => "stick or folder",
                (Some(Some("exec")), _) => "command",
                (Some(Some(scheme)), _) if scheme.starts_with("grpc") => "gRPC",
                (Some(Some(_)), _) => "SQL",
                (Some(None), _) => "dials in",
                (None, Some(hub)) => { "through " (name(hub)) },
                (None, None) => (faint("unknown")),
            }
        }
    }

    /// Returns the number of events that wait for it, here or at its hub.
    pub fn unsent(&self) -> Option<u64> {
        let Some(peer) = self.peer else { return self.status?.lacks };
        peer.to_send.or((peer.is_synced == Some(true) || peer.to_send_max == Some(0)).then_some(0))
    }

    /// Shows the numbers of events to send and to receive.
    pub fn lags(&self) -> [Markup; 2] {
        let to_receive = self.peer.and_then(|peer| peer.to_receive.or((peer.is_synced == Some(true)).then_some(0)));
        // A site that is not connected may have written anything since.
        let to_receive =
            to_receive.filter(|events| *events > 0 || !matches!(self.state, State::Away | State::NoContact));
        let to_send_max = self.peer.and_then(|peer| peer.to_send_max).map(|max| format!("up to {}", number(max)));
        [self.unsent().map(number).or(to_send_max), to_receive.map(number)]
            .map(|figure| figure.map_or_else(|| faint("unknown"), |figure| html! { (figure) }))
    }

    pub fn contact_ms(&self) -> Option<u64> {
        self.status.map_or(self.peer.and_then(|peer| peer.contact_ms), |status| status.contact_ms)
    }

    pub fn last_contact(&self, now_ms: u64) -> Markup {
        self.contact_ms().map_or_else(|| faint("unknown"), |at_ms| html! { (ago(now_ms, at_ms)) })
    }

    /// Returns the action that may bring a peer back.
    pub fn remedy(&self) -> Option<Action> {
        let peer = self.peer?;
        match peer.is_paused {
            true => Some(Action::Resume { peer: peer.name.clone() }),
            false => peer.is_dialled.then(|| Action::Try { peer: peer.name.clone() }),
        }
    }
}

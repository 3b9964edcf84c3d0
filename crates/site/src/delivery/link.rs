//! The links of a site, and those among them that lead toward a hub.
//!
//! A district and the shop behind it each send the other a scope, also after the hub has withdrawn it. So only the
//! links toward the hub say whether a scope is up to date, and whether its changes are safe.

use std::collections::BTreeSet;

use gundb_core::sync::filter::Filter;
use gundb_core::{Clock, SiteId, StreamId};
use gundb_trust::{Inviters, Terms};

use crate::scopes::Remark;

/// A link with a peer: the configuration of both ends, as far as it is known here.
#[derive(Debug, Clone, Default)]
pub struct PeerLink {
    /// Name of the peer.
    pub peer: String,
    /// Its site; None until it has answered.
    pub site: Option<SiteId>,
    /// The role as which it connects to a database.
    pub role: Option<String>,
    /// True if this site takes the events of other sites from the peer.
    pub accepts_any: bool,
    /// True if the peer's last hello has said that it takes only this site's own events.
    pub takes_only_own: bool,
    /// The filters that a stream must pass to reach the peer. This site's comes first.
    pub outward: Vec<Filter>,
    /// The filters that a stream must pass to come from the peer. This site's comes first.
    pub inward: Vec<Filter>,
    /// The events that the peer has confirmed; None if that is not known.
    pub holds: Option<Clock>,
    /// True if `holds` has the events of other sites only for the streams that the peer does not take.
    pub is_partial: bool,
}

impl PeerLink {
    /// Returns true if the link takes this site's events of a stream to the peer.
    pub fn sends(&self, stream: &str) -> bool {
        self.outward.iter().all(|filter| filter.matches(stream))
    }

    /// Returns true if it takes the events of other sites too.
    pub fn relays(&self, stream: &str) -> bool {
        !self.takes_only_own && self.sends(stream)
    }

    /// Returns true if the link brings a stream from the peer.
    pub fn brings(&self, stream: &str) -> bool {
        self.inward.iter().all(|filter| filter.matches(stream))
    }

    /// Returns true if `holds` has the events of other sites in a stream.
    pub(super) fn knows_others(&self, stream: &str) -> bool {
        !self.is_partial || self.outward.last().is_some_and(|pull| !pull.matches(stream))
    }

    /// Returns the number of events that the link takes and that the peer has not confirmed.
    pub fn to_send<'a>(&self, held: &Clock, own: SiteId, name_of: impl Fn(StreamId) -> Option<&'a str>) -> Option<u64> {
        let holds = self.holds.as_ref()?;
        let is_taken = |site, name| if site == own { self.sends(name) } else { !self.is_partial && self.relays(name) };
        let lacking = held.difference(holds).restrict(|site, id| name_of(id).is_some_and(|name| is_taken(site, name)));
        Some(events_beyond(&lacking, holds))
    }
}

/// Returns the number of events that one clock covers beyond another.
pub(super) fn events_beyond(clock: &Clock, other: &Clock) -> u64 {
    clock.iter().map(|head| head.seq.saturating_sub(other.get(head.site, head.stream, head.lane))).sum()
}

/// A site among its peers.
#[derive(Debug, Clone, Default)]
pub struct Peers {
    /// This site and its former identities.
    pub own: BTreeSet<SiteId>,
    /// Its links, whether it dials them or is dialled.
    pub links: Vec<PeerLink>,
    /// True at a PostgreSQL site.
    pub is_database: bool,
}

impl Peers {
    /// Returns true if the site has links, and one end of each is known to leave a stream out.
    pub fn is_sent_to_nobody(&self, stream: &str) -> bool {
        !self.links.is_empty() && !self.links.iter().any(|link| link.sends(stream))
    }

    /// Returns the links toward a hub: those with the hub itself; else those with this site's inviter; else those that
    /// may bring the hub's events; else all. At the hub, all links count.
    pub fn toward(&self, hub: Option<SiteId>, inviters: &Inviters) -> Upstream<'_> {
        if hub.is_some_and(|hub| self.own.contains(&hub)) {
            return self.upstream(|_| true);
        }
        let inviter = self.inviter(inviters);
        let rank = |link: &PeerLink| match link.site {
            Some(_) if link.site == hub => 4,
            Some(_) if link.site == inviter => 3,
            Some(site) if self.is_behind(site, inviters) => 0,
            _ => 1 + u8::from(link.accepts_any),
        };
        let best = self.links.iter().map(rank).max();
        self.upstream(|link| Some(rank(link)) == best)
    }

    /// Returns the links that count for a table without a hub: at an invited site, those that do not lead to sites
    /// behind it.
    pub(super) fn toward_any(&self, origin: SiteId, inviters: &Inviters) -> Upstream<'_> {
        let leads_away =
            |link: &PeerLink| link.site.is_some_and(|site| site != origin && self.is_behind(site, inviters));
        let is_top =
            self.own.contains(&origin) || self.inviter(inviters).is_none() || self.links.iter().all(leads_away);
        self.upstream(|link| is_top || !leads_away(link))
    }

    /// Warns whoever invites a site here if this site's inviter would not take its events.
    pub fn warn_of_dead_end(&self, terms: &Terms, inviters: &Inviters) -> Option<Remark> {
        let inviter = self.inviter(inviters).filter(|_| !terms.push.is_empty())?;
        let upstream = self.upstream(|link| link.site == Some(inviter)).links;
        let peer = &upstream.first().filter(|_| upstream.iter().all(|link| link.takes_only_own))?.peer;
        let message =
            format!("the events of {} will not reach {peer}, which takes only those that this site writes", terms.name);
        Some(Remark::Warning(
            message,
            "At that site, give this one accept => 'any'. Its health will have the statement.",
        ))
    }

    fn upstream(&self, counts: impl Fn(&PeerLink) -> bool) -> Upstream<'_> {
        let (links, others): (Vec<_>, Vec<_>) = self.links.iter().partition(|link| counts(link));
        Upstream { links, others }
    }

    pub(super) fn inviter(&self, inviters: &Inviters) -> Option<SiteId> {
        self.own.iter().find_map(|site| inviters.above(*site).next())
    }

    /// Returns true if this site has invited another, or one of that site's inviters.
    pub(super) fn is_behind(&self, site: SiteId, inviters: &Inviters) -> bool {
        inviters.above(site).any(|inviter| self.own.contains(&inviter))
    }
}

/// The links of a site, divided by their direction.
#[derive(Debug)]
pub struct Upstream<'a> {
    /// The links toward the hub.
    pub links: Vec<&'a PeerLink>,
    /// The other links. A site that has any is a relay.
    pub others: Vec<&'a PeerLink>,
}

impl Upstream<'_> {
    /// Returns the events that any peer toward the hub has confirmed.
    pub fn confirmed(&self) -> Clock {
        self.links.iter().flat_map(|link| &link.holds).fold(Clock::new(), |all, holds| all.join(holds))
    }
}

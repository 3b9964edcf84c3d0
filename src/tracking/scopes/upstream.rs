//! The links that lead to the hub of a group.
//!
//! A district and the shop behind it each send the other a scope, also after the hub has withdrawn it. So only the
//! links toward the hub say whether a scope is up to date, and whether its changes are safe.

use crate::catalog::LinkFilters;
use crate::error::Result;
use crate::tracking::declarations::own_sites;
use crate::tracking::{links, reach};
use gundb_core::{Clock, SiteId};
use pgrx::pg_sys::Oid;
use std::collections::BTreeSet;

pub struct Upstream {
    /// The links with the hub; without one, those that may bring its events; without those, all.
    pub links: Vec<LinkFilters>,
    /// The events that the peers at those links are known to have.
    pub taken: Clock,
    /// True if there are other links.
    is_relay: bool,
    /// None at the hub itself.
    pub hub: Option<SiteId>,
    pub own: BTreeSet<SiteId>,
}

impl Upstream {
    pub fn toward(hub: Option<SiteId>) -> Result<Upstream> {
        let (own, mut links) = (own_sites()?, links::all()?);
        let is_direct = |link: &LinkFilters| hub.is_some() && link.site == hub;
        let rank = |link: &LinkFilters| if is_direct(link) { 2 } else { u8::from(link.accepts_any) };
        let best = links.iter().map(rank).max().filter(|_| hub.is_none_or(|hub| !own.contains(&hub)));
        let is_relay = links.extract_if(.., |link| Some(rank(link)) < best).count() > 0;
        let taken = reach::taken(|site| !is_relay || links.iter().any(|link| link.site == site))?;
        Ok(Upstream { links, taken, is_relay, hub: hub.filter(|hub| !own.contains(hub)), own })
    }

    /// Returns true if a site's events may have no other way to the hub than through this one.
    fn answers_for(&self, author: SiteId) -> bool {
        self.own.contains(&author) || self.is_relay && Some(author) != self.hub
    }

    /// Returns the number of such changes in a scope that are not taken, and not reverted. `held` is the scope's clock.
    pub fn count_unsent(&self, history: Oid, held: &Clock) -> Result<u64> {
        Ok(reach::unsent(history, &held.restrict(|site, _| self.answers_for(site)), &self.taken)?.in_force)
    }

    /// Returns the word for one of these peers in a message.
    pub fn noun(&self) -> &'static str {
        if self.is_relay { "peer toward the hub" } else { "peer" }
    }
}

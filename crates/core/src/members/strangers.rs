//! *Strangers*: members of a site that are none of its peer, since the peer takes only that site's own events.
//!
//! The site names those that it waits for, and counts as open at the peer meanwhile.
//!
//! Invariant: a site names a stranger only for that one's own word, so sites in a ring cannot wait for each other.

use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::acknowledgement::Since;
use super::{Acknowledgement, Members};
use crate::SiteId;
use crate::forget::Request;

impl Members {
    /// Returns the strangers that are not done, each with the stamp of the oldest request that waits for it.
    pub(super) fn awaited_strangers(&self, requests: &[Request]) -> BTreeMap<Uuid, Since> {
        if requests.is_empty() {
            return BTreeMap::new();
        }
        let is_other = |site: &SiteId| *site != self.own && !self.roll.retired.contains(site);
        let known_at = |peer: SiteId| {
            let heard_of = self.last_acknowledgement(peer).into_iter().flat_map(|last| last.context.origins());
            BTreeSet::from_iter(heard_of.map(|(site, _)| site).chain([peer]))
        };
        let peers = self.sites().filter(|site| is_other(site) && self.has_met(*site) && !self.is_gone(*site));
        let Some(known_to_all) = peers.map(known_at).reduce(|all, one| &all & &one) else { return BTreeMap::new() };
        let oldest_open = |site: SiteId| {
            let is_done = |request| self.standing_at(request, self.last_acknowledgement(site)?);
            let open = requests.iter().find(|request| !is_done(request).is_some_and(|state| state.is_destroyed()))?;
            Some((site.0, Since(open.first.hlc)))
        };
        self.sites().filter(|site| is_other(site) && !known_to_all.contains(site)).filter_map(oldest_open).collect()
    }

    /// Returns true if another site waits with a request for a member that this site does not know.
    pub(super) fn awaits_stranger(&self, request: &Request, last: &Acknowledgement) -> bool {
        last.statement.awaited.iter().any(|(site, Since(oldest))| {
            !self.sites.contains_key(&SiteId(*site))
                && !self.roll.retired.contains(&SiteId(*site))
                && request.records.iter().any(|record| record.hlc >= *oldest)
        })
    }
}

//! The record of what really happened, which no site learns.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::fold::revert_id;
use gundb_core::{Clock, Dot, Event, Hlc, SiteId};
use uuid::Uuid;

#[derive(Default)]
pub struct Ledger {
    /// All events, as their authors wrote them.
    pub events: BTreeMap<Dot, Event>,
    /// The heads of their lanes.
    pub written: Clock,
    /// The events that each site's clock has ever covered, also before a restore.
    pub covered: BTreeMap<SiteId, Clock>,
    /// The time at which each site first had each event.
    pub arrived_ms: BTreeMap<(SiteId, Dot), u64>,
    /// The events that each site held when its operator approved a deletion.
    pub approved: BTreeMap<SiteId, Clock>,
    /// The number of times that each clock was set, by the index of its site.
    pub clock_settings: BTreeMap<usize, u64>,
    /// The events that each site held at each of its acknowledgements.
    pub acknowledged: BTreeMap<(SiteId, Hlc), Clock>,
    /// The orders that people gave, by their ids.
    pub orders: BTreeMap<Uuid, Order>,
    /// The first revocation of each site, by the index of that site.
    pub revoked: BTreeMap<usize, Revocation>,
    /// Indexes of the devices that were retired without being revoked.
    pub retired: BTreeSet<usize>,
    /// Time of each site's last restore.
    pub restored_ms: BTreeMap<SiteId, u64>,
    /// Index of the site whose clock was wrong at some time.
    pub wrong_clock: Option<usize>,
    /// Indexes of the sites that a relay has lied to.
    pub lied_to: BTreeSet<usize>,
    /// Indexes of the sites whose operators have accepted a gap.
    pub with_gaps: BTreeSet<usize>,
}

/// An order to forget a person.
pub struct Order {
    pub given_ms: u64,
    /// The person's events at the site that gave it.
    pub named: Vec<Dot>,
    /// The person's events that had been written anywhere, by authors of whom that site had heard.
    pub earlier: Vec<Dot>,
}

pub struct Revocation {
    /// Index of the revoking site.
    pub by: usize,
    pub dot: Dot,
    /// The events of the revoked site that it held.
    pub named: Clock,
}

impl Ledger {
    /// Returns true if a site has ever had an event of an author.
    pub fn has_had(&self, site: SiteId, author: SiteId) -> bool {
        self.covered.get(&site).is_some_and(|clock| !clock.of_site(author).is_empty())
    }

    /// Returns true if a clock covers the revert of an event. Nobody takes a revert back.
    pub fn is_reverted(&self, event: &Event, held: &Clock) -> bool {
        let id = revert_id(&event.id);
        self.events.values().any(|revert| revert.id == id && held.covers(&revert.dot))
    }

    /// Returns true if no site has lost anything, and none is gone.
    pub fn is_untroubled(&self) -> bool {
        self.restored_ms.is_empty() && self.revoked.is_empty() && self.retired.is_empty()
    }
}

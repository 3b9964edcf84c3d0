//! Members, which are the sites whose events come here, and their acknowledgements: of the events that they hold, and
//! of the content that they have destroyed.
//!
//! Invariant: a site counts as done only by its own word, and not by one that a restore has undone.
//!
//! | file | contents |
//! |---|---|
//! | `acknowledgement` | the event, and when one is due |
//! | `recalls` | members that do not get the stream of an order |
//! | `returned` | events of retired sites that come after an order has lost its key |
//! | `obstacles` | requests as they stand now, with the readers that may have their content |
//! | `moved_values` | values that an order drops because its site lacked an upcast |
//! | `receipt` | events and time of destruction at each site |
//! | `restored` | orders whose content was appended again |
//! | `retirement` | the end of a membership |
//! | `standing` | state of a request at each site |
//! | `strangers` | members that a peer does not know |
//! | `stability` | the time up to which all members hold all events |

mod acknowledgement;
mod moved_values;
mod obstacles;
mod recalls;
mod receipt;
mod restored;
mod retirement;
mod returned;
mod stability;
mod standing;
mod strangers;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use crate::forget::has_seen;
use crate::kept_state::KeptState;
use crate::log::Log;
use crate::{Clock, Dot, SiteId};

pub use crate::forget::restored::restored_ms;
pub(crate) use acknowledgement::Consent;
pub use acknowledgement::{Acknowledgement, Due, Pledge, Promises, Statement};
pub use moved_values::with_moved_values;
pub use obstacles::Readers;
pub use receipt::ReceiptLine;
pub use restored::state_and_reason;
pub use retirement::{Retirement, retired};
pub use stability::Stability;
pub use standing::{DECLARED, ErasureState, approve_command, restore_command};

/// Facts about other sites that are not in their events.
#[derive(Debug, Clone, Default)]
pub struct KnownSites {
    /// Sites that were retired.
    pub retired: BTreeSet<SiteId>,
    /// Direct peers, which may hold events without having written any, each with its software.
    pub peers: BTreeMap<SiteId, String>,
    /// Sites whose hellos have ever come here. They are members from then on.
    pub met: BTreeSet<SiteId>,
    /// Sites whose recalls count, whoever wrote the events.
    pub authorities: BTreeSet<SiteId>,
    /// Sites that are revoked.
    pub revoked: BTreeSet<SiteId>,
    /// The site that has invited this one with accept = own.
    pub distrusted_by: Option<SiteId>,
}

/// All known sites, with their last acknowledgements.
#[derive(Debug, Clone)]
pub struct Members {
    own: SiteId,
    clock: Clock,
    roll: KnownSites,
    /// Up to two acknowledgements of each site, the last one first.
    sites: BTreeMap<SiteId, Vec<Acknowledgement>>,
    recalls: Vec<recalls::StoredRecall>,
    kept: Vec<KeptState>,
    /// True if other sites do not count this site's last acknowledgement.
    was_restored: bool,
}

impl Members {
    /// Reads the acknowledgements that count.
    pub fn read<L: Log>(log: &L, roll: KnownSites) -> Result<Members, L::Error> {
        let (own, clock) = (log.site(), log.clock()?);
        let authors = clock.origins().map(|(site, _)| site);
        let all: BTreeSet<SiteId> = roll.peers.keys().chain(&roll.met).copied().chain([own]).chain(authors).collect();
        let (mut sites, mut restored) = (BTreeMap::new(), false);
        for site in all {
            let mut last = Acknowledgement::last_of(log, site)?;
            if let Some(newest) = last.first()
                && was_restored(log, newest, &clock.of_site(site))?
            {
                restored |= site == own;
                last.truncate(usize::from(site == own));
            }
            sites.insert(site, last);
        }
        let kept = log.kept_states()?;
        let members = Members { own, clock, roll, sites, recalls: Vec::new(), kept, was_restored: restored };
        Ok(Members { recalls: recalls::StoredRecall::all(log, &members)?, ..members })
    }

    /// Returns all known sites, also the retired ones.
    pub fn sites(&self) -> impl Iterator<Item = SiteId> {
        self.sites.keys().copied()
    }

    pub(crate) fn clock(&self) -> &Clock {
        &self.clock
    }

    /// Returns true for this site, and for those whose hellos have come here.
    pub(crate) fn has_met(&self, site: SiteId) -> bool {
        site == self.own || self.roll.met.contains(&site) || self.roll.peers.contains_key(&site)
    }

    pub(crate) fn is_revoked(&self, site: SiteId) -> bool {
        self.roll.revoked.contains(&site)
    }

    /// Returns true if a site is retired or revoked.
    pub fn is_gone(&self, site: SiteId) -> bool {
        self.roll.retired.contains(&site) || self.roll.revoked.contains(&site)
    }

    /// Returns the last acknowledgement of a site, unless a restore has undone it.
    pub(crate) fn last_acknowledgement(&self, site: SiteId) -> Option<&Acknowledgement> {
        self.sites.get(&site)?.first().filter(|_| site != self.own || !self.was_restored)
    }

    /// Returns the last two acknowledgements of a site, the last one first, if both count.
    pub(crate) fn last_two(&self, site: SiteId) -> Option<(&Acknowledgement, &Acknowledgement)> {
        self.last_acknowledgement(site).zip(self.sites.get(&site)?.get(1))
    }

    /// Returns the time of a site's last acknowledgement.
    pub fn acknowledgement_ms(&self, site: SiteId) -> Option<u64> {
        self.last_acknowledgement(site).map(|last| last.event.hlc.millis())
    }

    /// Returns the events that a site held at its last acknowledgement.
    pub fn acknowledged_by(&self, site: SiteId) -> Clock {
        self.last_acknowledgement(site).map(|last| last.context.clone()).unwrap_or_default()
    }

    /// Returns the time of this site's last acknowledgement, or 0.
    pub fn acknowledged_ms(&self) -> u64 {
        self.sites.get(&self.own).and_then(|last| last.first()).map_or(0, |last| last.event.hlc.millis())
    }
}

/// Returns the events that one site held at its last acknowledgement, without reading those of other sites.
pub fn acknowledged_by<L: Log>(log: &L, site: SiteId) -> Result<Clock, L::Error> {
    let Some(last) = Acknowledgement::last_of(log, site)?.into_iter().next() else { return Ok(Clock::new()) };
    Ok(if was_restored(log, &last, &log.clock()?.of_site(site))? { Clock::new() } else { last.context })
}

/// Returns true if a site has written something later than an acknowledgement without knowing of it.
fn was_restored<L: Log>(log: &L, last: &Acknowledgement, written: &Clock) -> Result<bool, L::Error> {
    let unseen = written.difference(&last.context);
    let heads = unseen.iter().filter(|head| head.lane.run() != last.event.dot.lane.run());
    // By the end of a lane, the site may have got the acknowledgement back.
    for dot in heads.flat_map(|head| [Dot { seq: 1, ..head }, head]) {
        let Some(event) = log.event(&dot)?.filter(|event| event.hlc > last.event.hlc) else { continue };
        let context = log.epoch_clock(&event.epoch_id())?.unwrap_or_default();
        if !has_seen(&event, &context, &last.event.dot, last.event.hlc) {
            return Ok(true);
        }
    }
    Ok(false)
}

// Names up to version 0.3.4.
#[doc(hidden)]
pub use {ErasureState as Standing, KnownSites as Roll};

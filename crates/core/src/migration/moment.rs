//! The time of a step, by which a follower tells the writes that its script is meant for from later ones.

use std::collections::{BTreeMap, BTreeSet};

use crate::fold::EventPosition;
use crate::tracked::{Action, Change};
use crate::{Clock, Hlc, Run, SiteId, StreamId, happened_before};

/// A step's place among the events of all sites.
#[derive(Debug, Clone)]
pub struct Moment {
    /// Number of the step.
    pub step: u32,
    /// Its author.
    pub author: SiteId,
    /// The author's run.
    pub run: Run,
    /// The time at which the script had ended there.
    pub hlc: Hlc,
    /// The events of other runs that the author had seen.
    pub context: Clock,
    /// The streams whose changes by the author's script have not come with the step, as after its failover.
    pub lacking: BTreeSet<StreamId>,
    /// The times at which sites first reported the step. A follower's own is there only after a restore.
    pub reported: BTreeMap<SiteId, Hlc>,
    /// The run in which this follower reported it, before a restore.
    pub reported_in: Option<Run>,
    /// True if the author could not show that a second run changes nothing.
    pub is_unproven: bool,
    /// The follower and its present run, whose writes are never later.
    pub here: (SiteId, Run),
}

impl Moment {
    /// Returns true if an event was written at a site that had run the step.
    pub fn is_later(&self, site: SiteId, run: Run, hlc: Hlc) -> bool {
        let since = if site == self.author { Some(&self.hlc) } else { self.reported.get(&site) };
        (site, run) != self.here && since.is_some_and(|since| hlc > *since)
    }

    /// Returns true if the author had a row as it is, and this site holds its script's decision on the row.
    pub fn has_judged(&self, changes: &[Change], stream: StreamId) -> bool {
        !changes.is_empty() && changes.iter().all(|change| change.is_empty_update() || self.has_seen(change, stream))
    }

    fn has_seen(&self, change: &Change, stream: StreamId) -> bool {
        change.carried.is_some() || self.has_seen_at(&change.mark, stream)
    }

    pub(super) fn has_seen_at(&self, mark: &EventPosition, stream: StreamId) -> bool {
        happened_before(&mark.dot(stream), mark.hlc, self.author, self.run, self.hlc, &self.context)
            && !self.lacking.contains(&stream)
    }

    /// Returns true if the step has changed a row at another site.
    pub fn has_changed(&self, changes: &[Change]) -> bool {
        let is_of_step = |change: &Change| change.step == Some(self.step) && !change.is_empty_update();
        changes.iter().any(|change| is_of_step(change) && (change.mark.site, change.mark.lane.run()) != self.here)
    }

    /// Returns None if the script is to change a row with these changes. Otherwise it passes over the row, and the
    /// result is true if a write may have needed the script.
    pub fn passes_over(&self, changes: &[Change], stream: StreamId) -> Option<bool> {
        let is_later = |change: &&Change| match &change.carried {
            Some(carried) => carried.last > self.hlc,
            None => {
                change.step > Some(self.step)
                    || self.is_later(change.mark.site, change.mark.lane.run(), change.mark.hlc)
            }
        };
        let acts = |change: &&Change| !matches!(change.action, Action::Invalid(_)) && !change.is_empty_update();
        let (later, earlier): (Vec<_>, Vec<_>) = changes.iter().filter(acts).partition(is_later);
        let is_unseen = |change: &&Change| change.step != Some(self.step) && !self.has_seen(change, stream);
        // An earlier run of a restored follower may have begun before or after the restore, unless it has reported.
        let is_own = |change: &&Change| {
            let site = change.mark.site;
            site == self.here.0 && site != self.author && Some(change.mark.lane.run()) != self.reported_in
        };
        (!later.is_empty()).then(|| earlier.iter().any(is_unseen) || later.iter().any(is_own))
    }
}

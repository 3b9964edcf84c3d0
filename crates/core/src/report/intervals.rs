//! The time that news may take between sites that are on time. A check that waits for another site allows for it.

use std::collections::BTreeMap;

use super::verdict::{COURIER_MS, SESSION_MS};
use super::{HeldReport, Link, Report};

/// The intervals of the links that are not meant to be always open: couriers, and those whose interval was set.
#[derive(Debug, Clone, Default)]
pub struct Intervals {
    /// The intervals of this site's peers by name, with 0 for the other links.
    own: BTreeMap<String, u64>,
    longest_ms: u64,
    /// The longest interval that others report.
    reported_ms: u64,
    /// True if the site gets no reports, as is usual for a device.
    is_uninformed: bool,
    /// True if a link may have an edge node at one end, and has the default interval.
    has_device: bool,
}

impl Intervals {
    /// Takes the intervals from this site's links, and from those in the reports of others.
    pub fn of(own: &[Link], held: &[HeldReport]) -> Intervals {
        let interval_ms =
            |link: &Link| if link.is_courier || link.expected_ms.is_some() { link.interval_ms() } else { 0 };
        let reported =
            Vec::from_iter(held.iter().filter_map(|one| Report::decode(&one.bytes)).flat_map(|one| one.peers));
        Intervals {
            is_uninformed: held.is_empty(),
            has_device: own.iter().any(|link| interval_ms(link) == 0 && !link.is_database()),
            reported_ms: reported.iter().map(interval_ms).max().unwrap_or(0),
            own: own.iter().map(|link| (link.name.clone(), interval_ms(link))).collect(),
            longest_ms: own.iter().chain(&reported).map(interval_ms).max().unwrap_or(0),
        }
    }

    /// Returns the time for which a device may be away by default. A shorter period of events needs an open session.
    pub(crate) fn of_devices(&self, period_ms: u64) -> u64 {
        if self.has_device && period_ms >= SESSION_MS { SESSION_MS } else { 0 }
    }

    /// Returns the interval of a keeper, or that of the slowest link if it is no peer.
    pub(crate) fn of_keeper(&self, name: &str) -> u64 {
        self.own.get(name).copied().unwrap_or(self.longest_ms)
    }

    /// Returns the interval of the slowest link. A member that this site has not met is two links away, and may have a
    /// courier that this site knows nothing of.
    pub(crate) fn of_member(&self, is_met: bool) -> u64 {
        let first_ms = self.own.values().copied().max().unwrap_or(0);
        let second_ms = if self.is_uninformed { COURIER_MS } else { self.reported_ms };
        if is_met { self.longest_ms } else { first_ms.saturating_add(second_ms) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_behind_a_hub_gets_the_intervals_of_both_links() {
        let intervals = Intervals::of(&[Link { expected_ms: Some(7_000), ..Link::default() }], &[]);
        assert_eq!([true, false].map(|is_met| intervals.of_member(is_met)), [7_000, 7_000 + COURIER_MS]);
    }
}

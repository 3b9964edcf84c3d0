//! Retired sites whose events come after an order has lost its key. Nobody can tell any more which of them it covers.

use super::{ErasureState, Members};
use crate::forget::{LogMut, Request, Unheard, drop_keys, has_seen};
use crate::log::Log;
use crate::{Dot, SiteId};

impl Members {
    /// Removes the key from the orders of a request, and notes the sites that were retired before they had it.
    pub fn drop_key<L: LogMut>(&self, log: &mut L, request: &Request) -> Result<(), L::Error> {
        let mut request = request.clone();
        let retired = self.standings(&request).filter(|(_, standing, _)| *standing == ErasureState::Retired);
        let retired = retired
            .map(|(site, ..)| site)
            .chain(self.roll.retired.iter().copied().filter(|site| !self.sites.contains_key(site)));
        let unheard = retired.map(|site| Ok(Unheard { site, events: unaware_events(log, &request, site)? }));
        let unheard = unheard.collect::<Result<Vec<_>, _>>()?;
        if let Some(first) = request.records.first_mut() {
            first.unheard = unheard;
        }
        drop_keys(log, &request)
    }
}

/// Returns a site that has brought more events without knowledge of a request since that lost its key.
pub(super) fn returned<L: Log>(log: &L, request: &Request) -> Result<Option<SiteId>, L::Error> {
    if request.first.unheard.is_empty() {
        return Ok(None);
    }
    let clock = log.clock()?;
    for &Unheard { site, events } in &request.first.unheard {
        let held: u64 = clock
            .iter()
            .filter(|head| (head.site, head.stream) == (site, request.first.dot.stream))
            .map(|head| head.seq)
            .sum();
        if held > events && unaware_events(log, request, site)? > events {
            return Ok(Some(site));
        }
    }
    Ok(None)
}

/// Counts a site's events in the stream of a request that it wrote before it had any of its orders.
fn unaware_events<L: Log>(log: &L, request: &Request, site: SiteId) -> Result<u64, L::Error> {
    let is_aware = |dot: &Dot| {
        let Some(event) = log.event(dot)? else { return Ok(false) };
        let context = log.epoch_clock(&event.epoch_id())?.unwrap_or_default();
        Ok(request.records.iter().any(|record| has_seen(&event, &context, &record.dot, record.hlc)))
    };
    let mut count = 0;
    for head in log.clock()?.iter().filter(|head| (head.site, head.stream) == (site, request.first.dot.stream)) {
        // Knowledge only grows within a lane.
        let (mut unaware, mut aware) = (0, head.seq + 1);
        while unaware + 1 < aware {
            let seq = unaware.midpoint(aware);
            *(if is_aware(&Dot { seq, ..head })? { &mut aware } else { &mut unaware }) = seq;
        }
        count += unaware;
    }
    Ok(count)
}

//! Stable history: the time up to which every member has acknowledged all events.
//!
//! The last but one acknowledgement of a site counts, since transactions that were open at the last may still commit.

use std::collections::BTreeSet;

use super::Members;
use crate::health::{Check, Finding};
use crate::log::Log;
use crate::stream_name::system_stream;
use crate::{Dot, Hlc, SiteId, StreamId};

/// The extent of stable history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stability {
    /// All members hold all events before this stamp, and will commit no more. None if one has not said so yet.
    pub until: Option<Hlc>,
    /// The member that has not acknowledged the oldest events, if there are any.
    pub held_up_by: Option<SiteId>,
}

impl Members {
    /// Returns the extent of stable history; None if this site is the only member.
    pub fn stability<L: Log>(&self, log: &L) -> Result<Option<Stability>, L::Error> {
        let (mut ends, mut behind) = (Vec::new(), Vec::new());
        for (site, last) in self.sites.iter().filter(|(site, _)| !self.roll.retired.contains(site)) {
            let counted = last.get(1).map(|counted| counted.event.hlc);
            let first = if counted.is_some() { self.first_unacknowledged(log, *site, 0)? } else { None };
            let end = counted.map(|counted| first.map_or(counted, |first| first.min(counted)));
            ends.push(end);
            behind.extend((first.is_some() || end.is_none()).then_some((end, last.len(), *site == self.own, *site)));
        }
        let until = ends.iter().copied().min().flatten().filter(|until| *until > Hlc::MIN);
        Ok((ends.len() > 1).then(|| Stability { until, held_up_by: behind.into_iter().min().map(|(.., site)| site) }))
    }

    /// Returns a stamp before which a site has acknowledged all events; None if it has acknowledged all. Definitions do
    /// not count, or acknowledgements would cause each other. Nor do streams of which the site has nothing.
    ///
    /// Each lane costs a lookup, so the search ends at a stamp up to `old_enough_ms`, even if there are earlier ones.
    pub(super) fn first_unacknowledged<L: Log>(
        &self,
        log: &L,
        site: SiteId,
        old_enough_ms: u64,
    ) -> Result<Option<Hlc>, L::Error> {
        let counted = self.sites.get(&site).and_then(|last| last.get(1));
        let written = if site == self.own { self.clock.clone() } else { self.clock.of_site(site) };
        let seen = self.sites.get(&site).into_iter().flatten().flat_map(|one| one.context.origins());
        let streams: BTreeSet<StreamId> = seen.chain(written.origins()).map(|(_, stream)| stream).collect();
        let context = counted.map(|counted| counted.context.clone()).unwrap_or_default();
        let lanes = self.clock.difference(&context).join(&self.clock.of_site(site));
        let mut first = None;
        for head in lanes.restrict_to_streams(|stream| stream != system_stream() && streams.contains(&stream)).iter() {
            let seq = 1 + context.get(head.site, head.stream, head.lane);
            let stamp = match counted.map(|counted| &counted.event) {
                Some(own) if (head.site, head.lane.run()) == (site, own.dot.lane.run()) => {
                    log.event(&head)?.filter(|event| event.hlc > own.hlc).map(|_| own.hlc)
                }
                // An event that was dropped may have any age.
                _ if seq <= head.seq => Some(log.event(&Dot { seq, ..head })?.map_or(Hlc::MIN, |event| event.hlc)),
                _ => None,
            };
            first = first.into_iter().chain(stamp).min();
            if first.is_some_and(|first: Hlc| first.millis() <= old_enough_ms) {
                break;
            }
        }
        Ok(first)
    }
}

impl Stability {
    /// Returns the health check `history`. A member may be away for months, so it only informs.
    pub fn finding(stability: Option<Stability>, name: impl Fn(SiteId) -> String) -> Finding {
        let message = match stability {
            None => "This site is the only member.".to_owned(),
            Some(Stability { until, held_up_by }) => {
                let time = until.map(|until| format!("is stable up to {}", until.time_text()));
                let by = held_up_by.map(|site| format!(" It waits for an acknowledgement of {}.", name(site)));
                format!("History {}.{}", time.as_deref().unwrap_or("is not stable yet"), by.unwrap_or_default())
            }
        };
        Finding::of(Check::History, None, &message)
    }
}

//! The old events that other sites may still hold, by their settings. A clock also covers those that were dropped.

use std::collections::BTreeSet;

use super::setting::{find, stamp};
use super::{RetainedLog, Settings};
use crate::hole::{Hole, next_hole};
use crate::members::Members;
use crate::{Clock, Dot, Hlc, SiteId, StreamId};

impl Settings {
    /// Returns the stamp before which a site may lack events of a stream.
    fn dropped_before(&self, site: SiteId, stream: &str, now_ms: u64) -> Option<Hlc> {
        let (setting, _) = self.stated(site, stream)?;
        let old_before = setting.keep_ms.map(|keep_ms| stamp(now_ms.saturating_sub(keep_ms)));
        old_before.max(setting.gaps_before).max(find(&self.formerly_old, site, stream).copied())
    }

    /// Returns the streams in which this site holds events of a clock that another may have dropped.
    pub fn dropped_at<L: RetainedLog>(
        &self,
        log: &L,
        site: SiteId,
        clock: &Clock,
        now_ms: u64,
    ) -> Result<Vec<&str>, L::Error> {
        let mut streams = Vec::new();
        let names = self.all.keys().filter(|(of, _)| *of == site).flat_map(|(_, name)| self.with_scopes(name));
        for name in BTreeSet::from_iter(names) {
            let Some(before) = self.dropped_before(site, name, now_ms) else { continue };
            let id = StreamId::of_name(name);
            let orders = log.orders(id)?;
            for last in clock.restrict_to_streams(|stream| stream == id).iter() {
                if next_hole(|seq| log.event_from(&Dot { seq, ..last }), (1, last), before, &orders)?.is_some() {
                    streams.push(name);
                    break;
                }
            }
        }
        Ok(streams)
    }

    /// Returns the streams of which this site has dropped events that no member holds but the given one.
    pub fn held_only_by<L: RetainedLog>(
        &self,
        log: &L,
        members: &Members,
        site: SiteId,
        now_ms: u64,
    ) -> Result<Vec<&str>, L::Error> {
        let mut streams = Vec::new();
        let others = BTreeSet::from_iter(
            members.sites().filter(|one| ![site, self.own].contains(one) && !members.is_gone(*one)),
        );
        for setting in self.own() {
            let holds = |member: SiteId, hole: &Hole| {
                let has_had = setting.is_kept_by(member)
                    || hole.anchor.site == member
                    || members.last_acknowledgement(member).is_some_and(|last| last.context.covers(&hole.last()));
                has_had && self.dropped_before(member, &setting.stream, now_ms) < Some(hole.hlc)
            };
            let is_only_there = |hole: &Hole| holds(site, hole) && !others.iter().any(|other| holds(*other, hole));
            if log.holes(Some(setting.stream_id()))?.iter().any(is_only_there) {
                streams.push(setting.stream.as_str());
            }
        }
        Ok(streams)
    }
}

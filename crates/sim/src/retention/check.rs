//! The properties of retention. They are judged by the true time, and by the events that sites really had.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use gundb_core::forget::is_order;
use gundb_core::hole::{Hole, chain_before};
use gundb_core::retention::{Blocker, Setting};
use gundb_core::{Chain, Clock, Dot, Event, Hlc, SiteId, StreamId};
use gundb_trust::signatures::{Hash, LaneProof, lane_of};

use super::{STREAM, World};
use crate::Failure;
use crate::signatures::Site;

pub const CONFIRMED: &str = "an event is dropped only if the keeper or the members had it";
pub const KEEPER_SKIPS: &str = "only the keeper leaves events out";
pub const WINDOW_IS_WHOLE: &str = "no event inside a window is given up unasked";
pub const ARRIVES: &str = "no event is held up for good";

/// A site's state before an exchange.
pub struct Before {
    holes: BTreeMap<Dot, Hole>,
    /// A restored site may get a later setting back.
    setting: Setting,
}

impl Before {
    pub fn of(site: &Site) -> Before {
        Before { setting: site.setting(), holes: site.store.contents().holes.clone() }
    }
}

pub fn ensure(holds: bool, property: &'static str, site: &Site, detail: impl Debug) -> Result<(), Failure> {
    if holds { Ok(()) } else { Err(Failure::new(property, format!("site{}: {detail:?}", site.id.0.as_u128() - 1))) }
}

/// Returns the seqs that a site holds of each lane, and its holes, for a trace.
pub fn lanes(site: &Site) -> String {
    let (mut lanes, events) = (BTreeMap::<_, String>::new(), site.select(StreamId::of_name(STREAM), |_| true));
    let mut add = |dot: Dot, text: String| *lanes.entry(dot.lane.to_string()).or_default() += &text;
    events.iter().for_each(|one| add(one.dot, format!(" {}{}", one.dot.seq, if is_order(one) { "!" } else { "" })));
    for Hole { first, anchor, cause, .. } in site.store.contents().holes.values() {
        add(*anchor, format!(" {cause:?} {first}..{}", anchor.seq));
    }
    format!("{lanes:?}")
}

/// Returns the sites for which a site must certainly wait: its keeper, or else the stream's other authors.
pub fn witnesses(site: &Site) -> BTreeSet<SiteId> {
    if let Some(keeper) = site.setting().keeper {
        return keeper.site.into_iter().collect();
    }
    let (held, id) = (site.holds(), StreamId::of_name(STREAM));
    let authors = held.origins().filter(|(_, stream)| *stream == id).map(|(author, _)| author);
    authors.filter(|author| *author != site.id && !site.known.retired.contains(author)).collect()
}

/// Checks a site that has met all others, which hold `all` together.
pub fn gap_is_reported(site: &Site, all: &Clock) -> Result<(), Failure> {
    let (lacking, gap) = (all.difference(&site.holds()), site.gap());
    ensure(lacking.is_empty() || gap.is_some(), "missing events are reported", site, &lacking)?;
    let were_lost = site.store.contents().holes.values().any(|hole| !all.covers(&hole.last()));
    ensure(gap.is_none() || !lacking.is_empty() || were_lost, "no gap is reported without reason", site, gap)
}

impl World {
    fn is_old(&self, stamp: Hlc, keep_ms: Option<u64>) -> bool {
        keep_ms.is_some_and(|keep_ms| stamp.millis() + keep_ms < self.now_ms)
    }

    pub(super) fn check_dropped(&self, site: &Site, dropped: &[Event]) -> Result<(), Failure> {
        let (keep_ms, witnesses) = (site.setting().keep_ms, witnesses(site));
        for Event { dot, hlc, .. } in dropped {
            ensure(self.is_old(*hlc, keep_ms), "only old events are dropped", site, dot)?;
            let is_read = site.retention.consumer.as_ref().is_none_or(|done| done.covers(dot));
            ensure(is_read, "an event is dropped only if consumers have read it", site, dot)?;
            let had = |witness| self.covered.get(witness).is_some_and(|clock| clock.covers(dot));
            ensure(witnesses.iter().all(had), CONFIRMED, site, dot)?;
        }
        self.check_lanes(site)
    }

    pub(super) fn check_received(&mut self, at: usize, peer: usize, before: &Before) -> Result<(), Failure> {
        let (site, peer) = (&self.sites[at], &self.sites[peer]);
        self.covered.entry(site.id).or_default().extend(site.holds().iter());
        let after = Before::of(site);
        let is_new = |hole: &&Hole| hole.is_taken() && !before.holes.get(&hole.anchor).is_some_and(Hole::is_taken);
        for hole in after.holes.values().filter(is_new).filter(|_| before.setting == after.setting) {
            let is_old = self.is_old(hole.hlc, after.setting.keep_ms) && site.retention.consumer.is_none();
            ensure(is_old || Some(hole.hlc) < after.setting.gaps_before, WINDOW_IS_WHOLE, site, hole)?;
            let is_skipped = peer.store.contents().events.contains_key(&hole.last());
            let is_keeper = after.setting.keeper.as_ref().is_some_and(|keeper| keeper.site == Some(peer.id));
            ensure(!is_skipped || is_keeper, KEEPER_SKIPS, site, hole)?;
            self.counts.hit(if is_skipped { "events skipped" } else { "hole passed on" });
        }
        let state = site.state.borrow();
        ensure(state.evidence.is_empty(), "no honest peer is accused", site, state.evidence.first())?;
        ensure(state.alarms.is_empty(), "events travel with their signatures", site, state.alarms.first())?;
        self.check_lanes(site)
    }

    fn check_lanes(&self, site: &Site) -> Result<(), Failure> {
        let (held, contents) = (site.holds(), site.store.contents());
        for dot in held.iter().chain(self.orders.iter().copied().filter(|order| held.covers(order))) {
            ensure(contents.events.contains_key(&dot), "orders and the last event of a lane stay", site, dot)?;
        }
        let (holes, mut previous) = (Vec::from_iter(contents.holes.values().copied()), None::<Dot>);
        for (dot, event) in &contents.events {
            let after = previous.replace(*dot).filter(|one| lane_of(one) == lane_of(dot)).map_or(0, |one| one.seq);
            let verifies = |chain: Chain| event.chain_after(&chain) == event.chain;
            let follows = dot.seq == after + 1 || chain_before(&holes, after, dot).is_some_and(verifies);
            ensure(follows, "chains verify across holes", site, dot)?;
        }
        Ok(())
    }

    /// Checks a site once all events are old and acknowledged.
    pub(super) fn check_at_rest(&self, site: &Site, all: &Clock) -> Result<(), Failure> {
        let (held, waiting) = (site.holds(), site.store.contents().pending.len());
        ensure(*all <= held && waiting == 0, ARRIVES, site, (all.difference(&held), waiting))?;
        let plan = site.plan();
        let blocker = plan.blocker(site, self.now_ms).expect("memory");
        if site.setting().keep_ms.is_none()
            || self.retired.contains(&site.id)
            || matches!(blocker, Some(Blocker::Problem(_)))
        {
            return Ok(());
        }
        let (events, mut order) = (site.select(StreamId::of_name(STREAM), |_| true), None);
        for event in &events {
            order = is_order(event).then(|| event.transaction()).or(order);
            let stays = order == Some(event.transaction())
                || Some(event.xact) < plan.kept_before
                || !held.covers(&Dot { seq: event.dot.seq + 1, ..event.dot });
            ensure(stays && blocker.is_none(), "old events go in the end", site, (event.dot, &blocker))?;
        }
        for mut bytes in site.state.borrow().blocks.values().map(Vec::as_slice) {
            while let Some(proof) = LaneProof::decode(&mut bytes) {
                bytes = &bytes[size_of::<Hash>()..];
                let last = Dot { seq: proof.last(), ..proof.first };
                let is_needed =
                    !held.covers(&last) || site.store.contents().events.range(proof.first..=last).next().is_some();
                // Events that came while the anchor after them waited were never stored, and their proofs may stay.
                let was_dropped = site.retention.dropped.range(proof.first..=last).next().is_some();
                ensure(is_needed || !was_dropped, "proofs go with their events", site, (proof.first, last.seq))?;
            }
        }
        Ok(())
    }
}

//! The events that a site may drop now.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::group::ScopeHolders;
use super::reverts::{IDS_AT_ONCE, target_of};
use super::setting::window_at;
use super::witness::Testimony;
use super::{Blocker, Cuts, Gate, RetainedLog, Setting, Settings, is_tracked, straggler_rows, uncovered};
use crate::forget::Record;
use crate::hole::{Cause, Hole, next_hole};
use crate::log::Log;
use crate::members::{Acknowledgement, Members};
use crate::page::transaction_end;
use crate::tracked::Cut;
use crate::{Clock, Dot, Event, Hlc, Seq, StreamId};

/// The retention of one stream as of now.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The stamp from which views are to show events. Store it, and rebuild them, before anything is removed.
    pub since: Option<Hlc>,
    /// The cut at `since`, if the stream is a table's history.
    pub cut: Option<Cut>,
    /// The gate, unless the setting drops nothing. Store it before anything is removed.
    pub gate: Option<Gate>,
    is_table: bool,
    /// True if a later cut is old enough, and an order to forget before it waits for a person.
    pub(super) awaits_order: bool,
    /// The stamp before which events are old. It is earlier than `since` after `keep` was raised.
    old_before: Option<Hlc>,
    /// Events before this stamp stay, since the keeper may lack them.
    pub kept_before: Option<Hlc>,
    pub(super) setting: Setting,
    /// The heads of the stream's lanes, as far as the cut of a table covers them.
    pub(super) held: Clock,
    /// The heads as far as the newest cut covers them, whatever its age.
    pub(super) closed: Clock,
    /// Consumers, witnesses and problems, each with the events that it lets go.
    pub(super) limits: Vec<(Blocker, Clock)>,
    /// Orders to forget, and needed reverts. Holes go around them.
    pub(super) staying: BTreeSet<Dot>,
    pub(super) holes: Vec<Hole>,
}

/// Events to delete, in one transaction with the change of the holes.
#[derive(Debug, Clone)]
pub struct Removal {
    /// The first event to delete. All that follow it in its lane go too, up to the anchor.
    pub first: Event,
    /// The first event that stays.
    pub anchor: Event,
    /// The number of events to delete.
    pub events: u64,
    /// The hole to store.
    pub hole: Hole,
    /// Anchors of the holes that become a part of it.
    pub replaced: Vec<Dot>,
}

impl Removal {
    /// Returns true if the events are of this run. A site must end its run before it drops any: it could take one of
    /// their ids again, and no site stores an id twice for one run.
    pub fn is_of_run(&self, run: u64) -> bool {
        self.first.dot.lane.run().number() == run
    }
}

impl Plan {
    /// Makes the plan for a stream.
    pub fn of<L: RetainedLog>(
        log: &L,
        members: &Members,
        settings: &Settings,
        stream: &str,
        now_ms: u64,
    ) -> Result<Plan, L::Error> {
        let (setting, id) = (settings.of(stream), StreamId::of_name(stream));
        let (held, holes) = (members.clock().restrict_to_streams(|other| other == id), log.holes(Some(id))?);
        let limits = log.consumers(stream)?.into_iter().map(|(name, done)| (Blocker::Consumer(name), done)).collect();
        let mut gate = Gate::read(log, &setting, &held, now_ms)?;
        if let Some((gate, (closing, _))) = gate.as_mut().zip(settings.closing(members, stream)) {
            gate.follow_closing(log, closing)?;
        }
        let now_ms = gate.as_ref().map_or(now_ms, Gate::believed_ms);
        let mut staying = log.orders(id)?;
        staying.extend(gate.iter().flat_map(|gate| &gate.reverts).map(|one| one.revert));
        let mut plan = Plan {
            gate,
            since: None,
            cut: None,
            awaits_order: false,
            is_table: is_tracked(log, stream)?,
            old_before: None,
            kept_before: None,
            setting,
            closed: held.clone(),
            held,
            limits,
            staying,
            holes,
        };
        if let Some((keep_ms, (_, stated))) = plan.setting.keep_ms.zip(settings.stated(settings.own, stream)) {
            let mut witnessed_ms = None;
            match settings.problem(log, members, &plan.setting)? {
                Some(problem) => plan.limits.insert(0, (Blocker::Problem(problem), Clock::new())),
                None => {
                    witnessed_ms = plan.add_witnesses(plan.witnesses(log, members, settings, stated)?);
                    let peers = plan.limits.iter().filter_map(|(blocker, _)| match blocker {
                        Blocker::Peer(name) => Some(name.clone()),
                        _ => None,
                    });
                    if let Some(gate) = plan.gate.as_mut().filter(|_| plan.setting.keeper.is_none()) {
                        let met = members.sites().filter(|site| members.has_met(*site)).count();
                        gate.await_peers(log, peers.collect(), met)?;
                    }
                }
            }
            plan.since = match witnessed_ms {
                Some(witnessed_ms) => Some(window_at(now_ms.min(witnessed_ms), keep_ms)),
                None => log.since(stream)?.min(Some(window_at(now_ms, keep_ms))),
            };
        }
        plan.old_before = plan.since;
        if plan.is_table {
            return plan.with_cut(log);
        }
        let anchors = plan.holes.iter().filter(|hole| hole.cause == Cause::Retention).map(|hole| hole.hlc);
        plan.since = plan.since.max(anchors.max().and_then(|newest| Hlc::tick(newest, 0))).max(plan.setting.joined_at);
        Ok(plan)
    }

    /// Lets the window begin at the last cut that is old enough, or else at the first that covers the holes.
    fn with_cut<L: RetainedLog>(mut self, log: &L) -> Result<Plan, L::Error> {
        let usable = Vec::from_iter(Cuts::read(log, &self.setting.stream)?.usable(&self.held, &self.holes));
        self.closed = usable.last().map(|cut| cut.covered.clone()).unwrap_or_default();
        // A cut does not carry a forgotten row, whose events are needed as long as it can be restored.
        let restorable = Vec::from_iter(log.records()?.into_iter().filter(|order| !order.is_destroyed));
        let is_old = |cut: &&Cut| Some(cut.before) <= self.old_before;
        let pins =
            |order: &Record| order.is_hindered() && usable.iter().filter(is_old).any(|cut| cut.knows(&order.dot));
        self.awaits_order = restorable.iter().any(pins);
        let mut unsettled = straggler_rows(log, self.setting.stream_id())?;
        unsettled.extend(restorable.iter().map(|order| order.dot));
        let cut = match usable.iter().filter(is_old).rfind(|cut| !unsettled.iter().any(|dot| cut.knows(dot))) {
            None if uncovered(None, &self.holes).is_some() => {
                usable.first().cloned().or(log.cut(&self.setting.stream)?)
            }
            cut => cut.cloned(),
        };
        self.limit_to(cut.as_ref());
        Ok(Plan { since: cut.as_ref().map(|cut| cut.before), cut, ..self })
    }

    /// Keeps all events of a table that a reader needs which follows this cut.
    pub fn limit_to(&mut self, cut: Option<&Cut>) {
        if self.is_table {
            self.held = cut.map(|cut| self.held.meet(&cut.covered)).unwrap_or_default();
        }
    }

    /// Returns true if the stream is a table's history, and the site lacks events without having a cut for them.
    pub fn awaits_cut(&self) -> bool {
        self.is_table && uncovered(self.cut.as_ref(), &self.holes).is_some()
    }

    /// Adds the limits of the witnesses. Returns the latest time that one has told; no limit if there is none.
    fn add_witnesses(&mut self, witnesses: Vec<(Blocker, Option<Testimony>)>) -> Option<u64> {
        let mut latest_ms = witnesses.is_empty().then_some(u64::MAX);
        for (blocker, testimony) in witnesses {
            latest_ms = latest_ms.max(testimony.as_ref().map(|one| one.at_ms));
            self.kept_before = self.kept_before.max(testimony.as_ref().and_then(|one| one.from));
            self.limits.push((blocker, testimony.map(|one| one.events).unwrap_or_default()));
        }
        latest_ms
    }

    fn witnesses<L: RetainedLog>(
        &self,
        log: &L,
        members: &Members,
        settings: &Settings,
        stated: &Event,
    ) -> Result<Vec<(Blocker, Option<Testimony>)>, L::Error> {
        let (Setting { stream, keeper, has_events, .. }, id) = (&self.setting, self.setting.stream_id());
        if let Some(keeper) = keeper {
            return Ok(vec![(Blocker::Keeper(keeper.name.clone()), Testimony::of_keeper(members, settings, stream))]);
        }
        // Events that this site had at its setting have gone wherever the setting has, unless a filter stops them. A
        // peer that is to get them may only have no table for them yet.
        let holders = settings.is_scope(stream).then(|| ScopeHolders::read(log, members, stream)).transpose()?;
        let receivers = if holders.is_some() { BTreeSet::new() } else { log.receivers(stream)? };
        let lacks_stream = |last: &Acknowledgement| {
            *has_events
                && !receivers.contains(&last.event.dot.site)
                && last.has_seen(stated)
                && last.context.origins().all(|(_, other)| other != id)
                && self.held.of_site(last.event.dot.site).is_empty()
        };
        let mut witnesses = Vec::new();
        for site in members.sites().filter(|site| *site != settings.own && !members.is_gone(*site)) {
            let last = members.last_acknowledgement(site);
            let holds = match &holders {
                Some(holders) => holders.include(log, site, id)? != Some(false),
                None => !last.is_some_and(lacks_stream),
            };
            if holds {
                witnesses.push((Blocker::Member(site), last.map(|last| Testimony::of_member(last, &self.held))));
            }
        }
        witnesses.extend(log.unanswered_peers(stream)?.into_iter().map(|name| (Blocker::Peer(name), None)));
        Ok(witnesses)
    }

    /// Returns the first seq of a lane after the transactions that stay because the keeper may lack them.
    pub(super) fn start<L: RetainedLog>(&self, log: &L, lane: Dot) -> Result<Seq, L::Error> {
        let Some(before) = self.kept_before else { return Ok(1) };
        let stays = |seq| Ok(log.event_from(&Dot { seq, ..lane })?.is_some_and(|event| event.xact < before));
        Ok(transaction_end(0, stays)? + 1)
    }

    /// Returns the events that the gate lets go.
    pub(super) fn past_gate(&self) -> Clock {
        self.gate.as_ref().map(|gate| self.held.meet(&gate.passes())).unwrap_or_default()
    }

    /// Returns the next removals, of about `events_max` events in all.
    pub fn removals<L: RetainedLog>(&self, log: &L, mut events_max: Seq) -> Result<Vec<Removal>, L::Error> {
        let (Some(since), mut removals) = (self.since.min(self.old_before), Vec::new()) else {
            return Ok(Vec::new());
        };
        for last in self.limits.iter().fold(self.past_gate(), |all, (_, limit)| all.meet(limit)).iter() {
            let event_from = |seq| log.event_from(&Dot { seq, ..last });
            let mut from = self.start(log, last)?;
            while events_max > 0
                && let Some(seqs) = next_hole(event_from, (from, last), since, &self.staying)?
                && let Some(first) = event_from(seqs.start)?
                && let Some(anchor) = event_from(seqs.end.min(seqs.start + events_max))?
            {
                (from, events_max) = (seqs.end, events_max.saturating_sub(anchor.dot.seq - seqs.start));
                removals.extend(self.removal(log, first, anchor)?);
            }
        }
        Ok(removals)
    }

    /// Returns None if the event before the anchor was lost, so that its chain is not known.
    fn removal<L: RetainedLog>(&self, log: &L, first: Event, anchor: Event) -> Result<Option<Removal>, L::Error> {
        let inner = || self.holes.iter().filter(|hole| (first.dot..=anchor.dot).contains(&hole.anchor));
        let last = Dot { seq: anchor.dot.seq - 1, ..anchor.dot };
        let chain =
            log.event(&last)?.map(|last| last.chain).or(crate::hole::chain_before(&self.holes, last.seq, &anchor.dot));
        let Some(chain) = chain else { return Ok(None) };
        let noted = inner().filter(|hole| hole.is_taken()).map(|hole| hole.first).fold(first.dot.seq, Seq::min);
        // Events of a noted hole may have arrived after all. Those that stay must keep their proofs.
        let is_any_held = |seq| Ok(log.event_from(&Dot { seq, ..last })?.is_some_and(|event| event.dot < first.dot));
        let start = transaction_end(noted - 1, is_any_held)? + 1;
        let hole = Hole { first: start, anchor: anchor.dot, hlc: anchor.hlc, chain, cause: Cause::Retention };
        let replaced = inner().map(|hole| hole.anchor).collect();
        let within = inner().filter(|hole| hole.is_taken() && hole.first > first.dot.seq);
        let events =
            within.fold(anchor.dot.seq - first.dot.seq, |all, hole| all.saturating_sub(hole.anchor.seq - hole.first));
        Ok(Some(Removal { first, anchor, events, hole, replaced }))
    }
}

/// Returns true if views must be rebuilt once the old events with these ids are gone: an event from `since` on has the
/// id of one of them, or of one that they revert, and counts then.
pub fn changes_views<L: Log>(log: &L, stream: StreamId, old: &[Uuid], since: Hlc) -> Result<bool, L::Error> {
    for mut ids in old.chunks(IDS_AT_ONCE).map(|ids| BTreeSet::from_iter(ids.iter().copied())) {
        while !ids.is_empty() {
            let events = log.events_of_ids(stream, &ids)?;
            if events.iter().any(|event| event.hlc >= since) {
                return Ok(true);
            }
            ids = events.iter().filter_map(target_of).collect();
        }
    }
    Ok(false)
}

//! The events that a site may drop now.
//!
//! A site's *witnesses* are its keeper, or else all members that hold the stream. Their acknowledgements say which events
//! they have on their disks, and what time it is.
//!
//! Invariant: a keeper's acknowledgement counts only if the keeper had seen the setting. So its own setting has come
//! here before, or was checked against this one.

use std::collections::BTreeSet;

use uuid::Uuid;

use super::setting::window_at;
use super::{Blocker, Cause, Hole, RetainedLog, Setting, Settings, next_hole};
use crate::fold::REVERTED;
use crate::forget::{Content, Log, UpkeepInput};
use crate::members::{Acknowledgement, Members};
use crate::view::reverted_by;
use crate::{Clock, Dot, Event, Hlc, Json, Seq, StreamId};

/// Number of ids whose events are in memory at once.
const IDS_AT_ONCE: usize = 100;

/// The retention of one stream as of now.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The stamp from which views are to show events. Store it, and rebuild them, before anything is removed.
    pub since: Option<Hlc>,
    /// The stamp before which events are old. It is earlier than `since` after `keep` was raised.
    old_before: Option<Hlc>,
    pub(super) setting: Setting,
    /// The heads of the stream's lanes.
    pub(super) held: Clock,
    /// Consumers, witnesses and problems, each with the events that it lets go.
    pub(super) limits: Vec<(Blocker, Clock)>,
    pub(super) orders: BTreeSet<Dot>,
    holes: Vec<Hole>,
}

/// Events to delete, in one transaction with the change of the holes.
#[derive(Debug, Clone)]
pub struct Removal {
    /// The first event to delete. All that follow it in its lane go too, up to the anchor.
    pub first: Event,
    /// The first event that stays.
    pub anchor: Event,
    /// The hole to store.
    pub hole: Hole,
    /// Anchors of the holes that become a part of it.
    pub replaced: Vec<Dot>,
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
        let mut plan = Plan { since: None, old_before: None, setting, held, limits, orders: log.orders(id)?, holes };
        if let Some((keep_ms, (_, stated))) = plan.setting.keep_ms.zip(settings.all.get(&(settings.own, stream.into())))
        {
            let mut witnessed_ms = None;
            match settings.problem(log, members, &plan.setting)? {
                Some(problem) => plan.limits.insert(0, (Blocker::Problem(problem), Clock::new())),
                None => witnessed_ms = plan.add_witnesses(members, stated),
            }
            plan.since = match witnessed_ms {
                Some(witnessed_ms) => Some(window_at(now_ms.min(witnessed_ms), keep_ms)),
                None => log.since(stream)?.min(Some(window_at(now_ms, keep_ms))),
            };
        }
        plan.old_before = plan.since;
        let anchors = plan.holes.iter().filter(|hole| hole.cause == Cause::Retention).map(|hole| hole.hlc);
        plan.since = plan.since.max(anchors.max().and_then(|newest| Hlc::tick(newest, 0)));
        Ok(plan)
    }

    /// Adds the limits of the witnesses. Returns the latest time that one has told; no limit if there is none.
    fn add_witnesses(&mut self, members: &Members, stated: &Event) -> Option<u64> {
        let (own, stream) = (stated.dot.site, self.setting.stream_id());
        let informed = |site| members.last_acknowledgement(site).filter(|last| last.has_seen(stated));
        let lacks_stream = |site| {
            informed(site).is_some_and(|last| last.context.origins().all(|(_, other)| other != stream))
                && self.held.of_site(site).is_empty()
        };
        let witnesses = match &self.setting.keeper {
            Some(keeper) => vec![(Blocker::Keeper(keeper.name.clone()), keeper.site.and_then(informed))],
            None => {
                let others =
                    members.sites().filter(|site| *site != own && !members.is_gone(*site) && !lacks_stream(*site));
                others.map(|site| (Blocker::Member(site), members.last_acknowledgement(site))).collect()
            }
        };
        let mut latest_ms = witnesses.is_empty().then_some(u64::MAX);
        for (blocker, last) in witnesses {
            latest_ms = latest_ms.max(last.map(|last| last.event.hlc.millis()));
            self.limits.push((blocker, last.map(|last| confirmed(last, &self.held)).unwrap_or_default()));
        }
        latest_ms
    }

    /// Returns the next removals, of about `events_max` events in all.
    pub fn removals<L: RetainedLog>(&self, log: &L, mut events_max: Seq) -> Result<Vec<Removal>, L::Error> {
        let (Some(since), mut removals) = (self.since.min(self.old_before), Vec::new()) else {
            return Ok(Vec::new());
        };
        for last in self.limits.iter().fold(self.held.clone(), |all, (_, limit)| all.meet(limit)).iter() {
            let event_from = |seq| log.event_from(&Dot { seq, ..last });
            let mut from = 1;
            while events_max > 0
                && let Some(seqs) = next_hole(event_from, (from, last), since, &self.orders)?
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
    fn removal<L: Log>(&self, log: &L, first: Event, anchor: Event) -> Result<Option<Removal>, L::Error> {
        let inner = || self.holes.iter().filter(|hole| (first.dot..=anchor.dot).contains(&hole.anchor));
        let last = Dot { seq: anchor.dot.seq - 1, ..anchor.dot };
        let chain =
            log.event(&last)?.map(|last| last.chain).or(super::chain_before(&self.holes, last.seq, &anchor.dot));
        let Some(chain) = chain else { return Ok(None) };
        let start = inner().filter(|hole| hole.is_taken()).map(|hole| hole.first).fold(first.dot.seq, Seq::min);
        let hole = Hole { first: start, anchor: anchor.dot, hlc: anchor.hlc, chain, cause: Cause::Retention };
        let replaced = inner().map(|hole| hole.anchor).collect();
        Ok(Some(Removal { first, anchor, hole, replaced }))
    }
}

/// Returns those of these events that the author of an acknowledgement had, or has written in the same run.
fn confirmed(last: &Acknowledgement, held: &Clock) -> Clock {
    let Dot { site, lane, .. } = last.event.dot;
    held.meet(&last.context).join(&held.of_site(site).iter().filter(|head| head.lane.run() == lane.run()).collect())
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
            let reverts = events.iter().filter(|event| event.kind == REVERTED);
            ids = reverts
                .filter_map(|one| reverted_by(&one.id, REVERTED, &Json::Object(Content::of(one).meta)))
                .collect();
        }
    }
    Ok(false)
}

/// Returns when to ask again whether this site must acknowledge for the retention of others; a time that has come if it
/// must now. The acknowledgement must be on the disk before it is sent.
pub fn acknowledgement_due<L: Log>(
    log: &L,
    members: &Members,
    settings: &Settings,
    input: &UpkeepInput,
) -> Result<Option<u64>, L::Error> {
    let (last, last_ms) = (members.last_acknowledgement(settings.own), members.acknowledged_ms());
    let (mut due, mut periods) = (Vec::new(), BTreeSet::new());
    for ((site, _), (setting, stated)) in &settings.all {
        let Some((keep_ms, pause_ms)) = setting.keep_ms.zip(setting.pause_ms()) else { continue };
        if *site != settings.own
            && !members.is_gone(*site)
            && (setting.keeper.is_none() || setting.is_kept_by(settings.own))
        {
            due.extend(last.is_none_or(|last| !last.has_seen(stated)).then_some(0));
            periods.insert((setting.stream_id(), keep_ms, pause_ms));
        }
    }
    for (stream, keep_ms, pause_ms) in periods {
        let has_news = |last: &Acknowledgement| {
            let held = members.clock().restrict_to_streams(|other| other == stream);
            let (confirmed, since) = (confirmed(last, &held), window_at(last_ms, keep_ms));
            for head in held.iter() {
                if !confirmed.covers(&head) || log.event(&head)?.is_some_and(|event| event.hlc >= since) {
                    return Ok(true);
                }
            }
            Ok(false)
        };
        let is_idle = last_ms + pause_ms <= input.now_ms && !last.map_or(Ok(true), has_news)?;
        due.push(if is_idle { input.now_ms } else { last_ms } + pause_ms);
    }
    // An acknowledgement vouches that the transactions have ended that were open at the one before.
    let not_before = if input.has_none_open_since(last_ms) { 0 } else { input.now_ms + 1_000 };
    Ok(due.into_iter().min().map(|due_ms| due_ms.max(not_before)))
}

//! A site's *witnesses*: its keeper, or else all members that hold the stream. Their acknowledgements say which events
//! they have on their disks, and what time it is.
//!
//! Invariants: a keeper's acknowledgement counts only if the keeper had seen the setting. So its own setting has come
//! here before, or was checked against this one. A keeper pledges an event that it lacks only if its own keeper does,
//! or if its owner lets events of that age go for good.

use std::collections::{BTreeMap, BTreeSet};

use super::setting::{stamp, window_at};
use super::{ClosedHistory, RetainedLog, Settings};
use crate::forget::UpkeepInput;
use crate::hole::Hole;
use crate::members::{Acknowledgement, Members, Pledge, Promises};
use crate::{Clock, Dot, Hlc, StreamId};

/// The word of a witness on one stream.
pub(super) struct Testimony {
    pub events: Clock,
    /// Events before this stamp are excepted.
    pub from: Option<Hlc>,
    pub at_ms: u64,
}

impl Testimony {
    /// Returns the word of this site's keeper, if it has one that counts.
    pub fn of_keeper(members: &Members, settings: &Settings, stream: &str) -> Option<Testimony> {
        let (setting, stated) = settings.stated(settings.own, stream)?;
        let last = members.last_acknowledgement(setting.keeper.as_ref()?.site?).filter(|last| last.has_seen(stated))?;
        let Pledge { from, own } = last.statement.pledges.get(stream)?;
        Some(Testimony { events: last.context.join(own), from: *from, at_ms: last.event.hlc.millis() })
    }

    /// Returns a member's word on these events.
    pub fn of_member(last: &Acknowledgement, held: &Clock) -> Testimony {
        Testimony { events: confirmed(last, held), from: None, at_ms: last.event.hlc.millis() }
    }
}

/// Returns those of these events that the author of an acknowledgement had, or has written in the same run.
fn confirmed(last: &Acknowledgement, held: &Clock) -> Clock {
    let Dot { site, lane, .. } = last.event.dot;
    held.meet(&last.context).join(&held.of_site(site).iter().filter(|head| head.lane.run() == lane.run()).collect())
}

/// Returns the promises for the next acknowledgement of this site.
pub fn promises<L: RetainedLog>(
    log: &L,
    members: &Members,
    settings: &Settings,
    now_ms: u64,
) -> Result<Promises, L::Error> {
    let mut consents = BTreeMap::new();
    for name in settings.closed_streams() {
        if let Some(closed) = ClosedHistory::of(settings, members, name) {
            consents.insert(name.to_owned(), closed.consent(log, settings.own)?);
        }
    }
    Ok(Promises { pledges: pledges(log, members, settings, now_ms)?, consents })
}

fn pledges<L: RetainedLog>(
    log: &L,
    members: &Members,
    settings: &Settings,
    now_ms: u64,
) -> Result<BTreeMap<String, Pledge>, L::Error> {
    let (Some(last), mut pledges) = (members.last_acknowledgement(settings.own), BTreeMap::new()) else {
        return Ok(BTreeMap::new());
    };
    let known =
        settings.all.values().filter(|(setting, stated)| setting.is_kept_by(settings.own) && last.has_seen(stated));
    let names = BTreeSet::from_iter(known.map(|(setting, _)| &setting.stream));
    let dropped = if names.is_empty() { Clock::new() } else { last.context.difference(members.clock()) };
    for name in names.into_iter().flat_map(|name| settings.with_scopes(name)) {
        let (id, setting) = (StreamId::of_name(name), settings.of(name));
        // Contexts go on covering a stream that was dropped. Since the last one, dropping it has been refused.
        if dropped.origins().any(|(_, stream)| stream == id) {
            continue;
        }
        let keep_ms = if settings.problem(log, members, &setting)?.is_none() { setting.keep_ms } else { None };
        let (old_before, upstream) =
            (keep_ms.map(|ms| stamp(now_ms.saturating_sub(ms))), Testimony::of_keeper(members, settings, name));
        let lacked_before = |hole: Hole| match &upstream {
            _ if Some(hole.hlc) >= old_before => Some(hole.hlc),
            Some(keeper) if keeper.events.covers(&hole.last()) => keeper.from.min(Some(hole.hlc)),
            _ => setting.keeper.as_ref().map(|_| hole.hlc),
        };
        let from = log.holes(Some(id))?.into_iter().filter(Hole::is_taken).filter_map(lacked_before).max();
        let own = members.clock().of_site(settings.own).restrict_to_streams(|stream| stream == id);
        pledges.insert(name.to_owned(), Pledge { from, own: own.difference(&last.context) });
    }
    Ok(pledges)
}

/// Returns when to ask again whether this site must acknowledge for the retention of others; a time that has come if it
/// must now. The acknowledgement must be on the disk before it is sent.
pub fn acknowledgement_due<L: RetainedLog>(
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
            periods.insert((&setting.stream, keep_ms, pause_ms));
        }
    }
    let terms = |all: &BTreeMap<String, Pledge>| Vec::from_iter(all.iter().map(|(name, one)| (name.clone(), one.from)));
    let present = terms(&pledges(log, members, settings, input.now_ms)?);
    due.extend(last.is_some_and(|last| terms(&last.statement.pledges) != present).then_some(0));
    for (name, keep_ms, pause_ms) in periods {
        let streams = BTreeSet::from_iter(settings.with_scopes(name).map(StreamId::of_name));
        let has_news = |last: &Acknowledgement| {
            let held = members.clock().restrict_to_streams(|other| streams.contains(&other));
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
    let closed_streams = BTreeSet::from_iter(settings.closed_streams());
    let is_dropped = |name: &String| settings.is_scope(name) && !closed_streams.contains(name.as_str());
    due.extend(last.is_some_and(|last| last.statement.consents.keys().any(is_dropped)).then_some(0));
    for name in closed_streams {
        let Some(closed) = ClosedHistory::of(settings, members, name) else { continue };
        let said = last.and_then(|last| last.statement.consents.get(name));
        let is_upheld = said.map_or(Ok(false), |said| closed.upholds(log, settings.own, said))?;
        let limit = closed.limit_of(log, settings.own)?.filter(|_| is_upheld);
        due.push(match limit {
            None => 0,
            Some(limit) if closed.needs_more_than(log, limit)? => last_ms + closed.pause_ms(),
            Some(_) => input.now_ms + closed.pause_ms(),
        });
    }
    // An acknowledgement vouches that the transactions have ended that were open at the one before.
    let not_before = if input.has_none_open_since(last_ms) { 0 } else { input.now_ms + 1_000 };
    Ok(due.into_iter().min().map(|due_ms| due_ms.max(not_before)))
}

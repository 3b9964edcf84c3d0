//! The reason why old events stay, the events that no peer can send, and the health check `retention`.

use std::collections::BTreeMap;

use super::group::{group_of, is_group};
use super::setting::{overdue_before, stamp};
use super::{Announcement, ClosedHistory, Gate, Plan, RetainedLog, RetentionError, Settings, Window};
use crate::health::{Check, Code, Finding, Problem, Tool};
use crate::hole::next_hole;
use crate::members::{Acknowledgement, Members};
use crate::milliseconds::DAY_MS;
use crate::report::Intervals;
use crate::{Dot, Event, Hlc, SiteId, StreamId, quantity};

/// Number of old events from which on the ends of lanes are worth a warning.
const LANE_ENDS_MIN: u64 = 16;
/// Contacts in which an event gets to a member, and the acknowledgement comes back. A cut needs two of these.
const CONTACTS_TO_DROP: u64 = 2;
const CONTACTS_TO_CUT: u64 = 2 * CONTACTS_TO_DROP;

/// Something that keeps a site from dropping old events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Blocker {
    /// The setting has no effect.
    Problem(RetentionError),
    /// The gate keeps them for now.
    Gate(Announcement),
    /// Most old events are the last of their lanes: so many.
    LaneEnds(u64),
    /// This consumer has not read the events, or has parked one.
    Consumer(String),
    /// The keeper with this name has not acknowledged them.
    Keeper(String),
    /// This member has not acknowledged them.
    Member(SiteId),
    /// The peer with this name has never answered.
    Peer(String),
    /// The site is still deleting them, or fails to.
    Deleting,
    /// They show an overlap or a clash of unique values that is still open, and the site has no keeper.
    Clash,
    /// An order to forget a row is stopped, or needs approval.
    Order,
    /// The site lacks events of a table, and the cut that stands for them.
    AwaitedCut,
    /// This member has not acknowledged the events that a cut is to cover, or does not follow the closing.
    MemberOfCut(SiteId),
    /// The closing site cannot cut, for a reason, with the remedy.
    Cutting(String, &'static str),
}

impl Blocker {
    /// Returns the text of the column `held_up_by`.
    pub fn text(&self, name_of: impl FnOnce(SiteId) -> String) -> String {
        match self {
            Blocker::Problem(problem) => problem.to_string(),
            Blocker::Gate(announcement) => announcement.text(),
            Blocker::LaneEnds(count) => format!("{count} old events are the last that a site wrote before a restart"),
            Blocker::Consumer(name) => format!("consumer {name}"),
            Blocker::Keeper(name) => format!("keeper {name}"),
            Blocker::Member(site) | Blocker::MemberOfCut(site) => format!("site {}", name_of(*site)),
            Blocker::Peer(name) => format!("peer {name}"),
            Blocker::Deleting => "deleting is not finished".to_owned(),
            Blocker::Clash => "an overlap or a clash of unique values is open".to_owned(),
            Blocker::Order => "an order to forget waits for a decision".to_owned(),
            Blocker::AwaitedCut => "a cut has not arrived".to_owned(),
            Blocker::Cutting(reason, _) => reason.clone(),
        }
    }

    fn advice(&self) -> &'static str {
        match self {
            Blocker::Problem(problem) => problem.hint().unwrap_or("End the retention of that stream."),
            Blocker::Gate(_) => "Wait, or approve the deletion.",
            Blocker::LaneEnds(_) => {
                "Such events stay for ever. Let the device append several events at each boot, or sleep between them; \
                 or end the retention, and plan for a disk that holds all."
            }
            Blocker::Consumer(_) => "Let the consumer read and retry its parked events, or drop it.",
            Blocker::Keeper(_) => {
                "Connect the keeper. It must take all events of the stream that this site has. If it has lost some for \
                 good, import a bundle of this site there, or end the retention."
            }
            Blocker::Member(_) => {
                "Connect that site, and create the stream there if it lacks it. If it is gone, retire it."
            }
            Blocker::AwaitedCut => {
                "Let this site catch up with its peers. Events of a third site come only from a peer with accept = any."
            }
            Blocker::MemberOfCut(_) => {
                "Check the system clock here. That site must be connected and updated, exchange the table in both \
                 directions, have no long writing transaction, and show the same closed_by in gundb.retention. If it \
                 is gone, retire it."
            }
            Blocker::Clash => "Settle or accept those that the checks tables and conflicts name.",
            Blocker::Order => "Approve that order, or restore its content.",
            Blocker::Cutting(_, remedy) => remedy,
            Blocker::Peer(_) => "Connect that peer. If you drop it, old events go that it has never got.",
            Blocker::Deleting => {
                "A restored site deletes nothing until it has its key, and a standby only what its primary deletes. \
                 For other causes, see \"Retention\" in the manual."
            }
        }
    }
}

impl Plan {
    /// Returns the reason why the site has events that should be gone by now, if it has any.
    pub fn blocker<L: RetainedLog>(&self, log: &L, now_ms: u64) -> Result<Option<Blocker>, L::Error> {
        if let Some((problem @ Blocker::Problem(_), _)) = self.limits.first() {
            return Ok(Some(problem.clone()));
        }
        if let Some(announcement) = self.announcement(log, now_ms)? {
            return Ok(Some(Blocker::Gate(announcement)));
        }
        self.overdue_at(log, now_ms, |_| true)?.map_or_else(|| self.lane_ends(log), |blocker| Ok(Some(blocker)))
    }

    /// Returns the ends of lanes that are old, if they outnumber the events that were dropped.
    fn lane_ends<L: RetainedLog>(&self, log: &L) -> Result<Option<Blocker>, L::Error> {
        let dropped: u64 = self.holes.iter().map(|hole| hole.anchor.seq - hole.first).sum();
        let least = LANE_ENDS_MIN.max(dropped + 1);
        if self.setting.keep_ms < Some(DAY_MS) || (self.held.len() as u64) < least {
            return Ok(None);
        }
        let mut ends = 0;
        for head in self.held.iter().filter(|head| head.seq == 1) {
            ends += u64::from(log.event(&head)?.is_some_and(|event| Some(event.hlc) < self.since));
        }
        Ok((ends >= least).then_some(Blocker::LaneEnds(ends)))
    }

    /// Like [`Plan::overdue_at`], for a time that is days ago. Events that have come here since do not count, however
    /// old their stamps are. A site with members acknowledges its events within a day, which tells when they came.
    fn overdue_days_ago<L: RetainedLog>(&self, log: &L, at_ms: u64) -> Result<Option<Blocker>, L::Error> {
        if self.overdue_at(log, at_ms, |_| true)?.is_none() {
            return Ok(None);
        }
        let then = Acknowledgement::own_at(log, at_ms)?;
        self.overdue_at(log, at_ms, |event| then.as_ref().is_some_and(|then| then.has_seen(event)))
    }

    /// Returns the reason why old events were not gone by a time, in the lanes whose first old event `counts`.
    fn overdue_at<L: RetainedLog>(
        &self,
        log: &L,
        at_ms: u64,
        counts: impl Fn(&Event) -> bool,
    ) -> Result<Option<Blocker>, L::Error> {
        let Some((keep_ms, pause_ms)) = self.setting.keep_ms.zip(self.setting.pause_ms()) else { return Ok(None) };
        let overdue = overdue_before(self.gate.as_ref().map_or(at_ms, Gate::believed_ms).min(at_ms), keep_ms);
        let passed = self.past_gate();
        // The events of a table become free all at once, when their cut has come.
        let (deletable, mut found) = (stamp(overdue.millis().saturating_sub(2 * pause_ms)), None);
        for head in self.held.iter() {
            let event_from = |seq| log.event_from(&Dot { seq, ..head });
            let Some(seqs) = next_hole(event_from, (self.start(log, head)?, head), overdue, &self.staying)? else {
                continue;
            };
            let Some(anchor) = event_from(seqs.end)? else { continue };
            if !counts(&anchor) && !event_from(seqs.start + 1)?.as_ref().is_some_and(&counts) {
                continue;
            }
            let is_witness = |blocker: &Blocker| !matches!(blocker, Blocker::Consumer(_));
            let waits_for_time = Some(anchor.hlc) >= self.since;
            let behind = self.limits.iter().find(|(_, limit)| !limit.covers(&anchor.dot));
            match behind.or_else(|| self.limits.iter().find(|(one, _)| waits_for_time && is_witness(one))) {
                Some((blocker, _)) => return Ok(Some(blocker.clone())),
                None if self.since >= Some(deletable) && self.cut.is_some() || !passed.covers(&anchor.dot) => {}
                None => found = Some(Blocker::Deleting),
            }
        }
        Ok(found.or(self.awaits_order.then_some(Blocker::Order)))
    }
}

/// Returns the streams with a retention, and those whose cuts this site makes or awaits, each with the reason why old
/// events stay. `intervals` is called only if another site may be that reason.
pub fn blockers<L: RetainedLog>(
    log: &L,
    members: &Members,
    settings: &Settings,
    now_ms: u64,
    intervals: impl Fn() -> Result<Intervals, L::Error>,
) -> Result<BTreeMap<String, Option<Blocker>>, L::Error> {
    let mut known = None;
    // Returns the time by which to judge a site that is awaited: before the contacts that it needs.
    let mut judged_at = |blocker: &Blocker, period_ms: u64| {
        let intervals = known.take().map_or_else(&intervals, Ok)?;
        let (contacts, interval_ms) = match blocker {
            Blocker::Keeper(name) | Blocker::Peer(name) => (CONTACTS_TO_DROP, intervals.of_keeper(name)),
            Blocker::Member(site) => (CONTACTS_TO_DROP, intervals.of_member(members.has_met(*site))),
            Blocker::MemberOfCut(site) => (CONTACTS_TO_CUT, intervals.of_member(members.has_met(*site))),
            _ => (0, 0),
        };
        let interval_ms = interval_ms.max(intervals.of_devices(period_ms));
        known = Some(intervals);
        Ok(now_ms.saturating_sub(interval_ms.saturating_mul(contacts)))
    };
    let mut all = BTreeMap::new();
    for setting in settings.own() {
        let plan = Plan::of(log, members, settings, &setting.stream, now_ms)?;
        let mut judged_at = |blocker: &Blocker| judged_at(blocker, setting.keep_ms.unwrap_or(0));
        let overdue_at = |at_ms| match at_ms + DAY_MS < now_ms && members.sites().count() > 1 {
            true => plan.overdue_days_ago(log, at_ms),
            false => plan.overdue_at(log, at_ms, |_| true),
        };
        let blocker = match plan.blocker(log, now_ms)? {
            _ if plan.awaits_cut() => Some(Blocker::AwaitedCut),
            _ if setting.keep_ms.is_none() => continue,
            Some(site @ (Blocker::Keeper(_) | Blocker::Member(_) | Blocker::Peer(_))) => overdue_at(judged_at(&site)?)?,
            // A punctual stick frees many old events at once, which go a moment later.
            Some(Blocker::Deleting) => {
                let times = plan.limits.iter().map(|(witness, _)| judged_at(witness)).collect::<Result<Vec<_>, _>>()?;
                overdue_at(times.into_iter().fold(now_ms, u64::min))?
            }
            blocker => blocker,
        };
        all.insert(setting.stream.clone(), blocker);
    }
    for name in settings.closed_streams() {
        if let Some(closed) = ClosedHistory::of(settings, members, name)
            && all.get(name).map_or(closed.site() == settings.own, Option::is_none)
        {
            let laggard = |at_ms| Ok(closed.laggard(log, at_ms)?.map(Blocker::MemberOfCut));
            all.insert(
                name.to_owned(),
                laggard(now_ms)?.map_or(Ok(None), |site| laggard(judged_at(&site, closed.after_ms)?))?,
            );
        }
    }
    Ok(all)
}

/// Returns the streams whose lanes wait for events that a peer has dropped, each with the value for
/// [`Setting::gaps_before`](super::Setting::gaps_before) that gives them up.
pub fn gaps<L: RetainedLog>(log: &L, settings: &Settings, now_ms: u64) -> Result<BTreeMap<StreamId, Hlc>, L::Error> {
    let mut missing = log.holes(None)?;
    missing.retain(|hole| !hole.is_of_own_future(settings.own, now_ms));
    let accepted = BTreeMap::from_iter(settings.own().filter_map(|one| Some((one.stream_id(), one.gaps_before?))));
    // A hole may have been noted without its anchor arriving. Peers stop at it once the site takes no holes any more.
    let windows = if missing.is_empty() { Vec::new() } else { Window::all(log)? };
    let takes_holes = |stream| windows.iter().any(|Window(one)| one.keep_ms.is_some() && one.stream_id() == stream);
    missing.retain(|hole| !hole.is_taken() || !takes_holes(hole.anchor.stream));
    missing.retain(|hole| Some(&hole.hlc) >= accepted.get(&hole.anchor.stream));
    if !missing.is_empty() {
        let held = log.clock()?;
        missing.retain(|hole| !held.covers(&hole.last()));
    }
    missing.sort_by_key(|hole| hole.hlc);
    Ok(missing.iter().map(|hole| (hole.anchor.stream, Hlc::tick(hole.hlc, 0).unwrap_or(Hlc::MAX))).collect())
}

/// Returns the health check, given the [`gaps`] by the names of their streams, the [`blockers`], and the problems of
/// [partial views](super::unagreed_views).
pub fn finding(
    gaps: &[(String, Hlc)],
    settings: &Settings,
    retained: &BTreeMap<String, Option<Blocker>>,
    of_views: Vec<Problem>,
    name_of: impl Fn(SiteId) -> String,
    tool: Tool,
) -> Finding {
    let gap = |(stream, before): &(String, Hlc)| {
        let message = format!(
            "This site lacks events of stream {stream} from before {}, which a peer has dropped. Later events of their \
             writers wait too.",
            before.time_text()
        );
        Problem::critical(Code::RetentionGap, message)
            .about(stream)
            .advise("Connect a site that still has them. A device sends events of other sites only after a day.")
            .command("To do without them, run", tool.call("accept_gap", "stream accept-gap", stream))
    };
    let of_group = |stream: &str| retained.get(&group_of(stream).filter(|group| group != stream)?)?.as_ref();
    let held_up = |(stream, blocker): (&String, &Option<Blocker>)| {
        let (blocker, why) = blocker.as_ref().map(|blocker| (blocker, blocker.text(&name_of)))?;
        let what =
            if settings.is_scope(stream) || is_group(stream) { stream.clone() } else { format!("table {stream}") };
        let (code, message) = match blocker {
            // The line of the group stands for its scopes.
            Blocker::Problem(_) | Blocker::Cutting(..) if of_group(stream) == Some(blocker) => return None,
            Blocker::Gate(announcement) => return Some(announcement.problem(stream, tool)),
            Blocker::AwaitedCut => (Code::TableIncomplete, format!("The rows of {what} are not complete here")),
            Blocker::MemberOfCut(_) | Blocker::Cutting(..) => {
                (Code::CutHeldUp, format!("Cutting the history of {what} is held up"))
            }
            _ => (Code::DroppingHeldUp, format!("Dropping old events of stream {stream} is held up")),
        };
        Some(Problem::warning(code, format!("{message}: {why}.")).about(stream).advise(blocker.advice()))
    };
    let well = match settings.own().filter(|one| one.keep_ms.is_some() && !is_group(&one.stream)).count() as u64 {
        0 => "This site drops no events.".to_owned(),
        count => format!("This site drops old events of {}.", quantity(count, "stream")),
    };
    let problems = gaps.iter().map(gap).chain(retained.iter().filter_map(held_up)).chain(of_views).collect();
    Finding::abridged(Check::Retention, problems, &well, "stream")
}

/// Returns the message and the advice of that check, if it has found a gap.
pub fn gap_text(finding: &Finding) -> Option<String> {
    let has_gap = finding.problems.iter().any(|problem| problem.code == Code::RetentionGap);
    has_gap.then(|| format!("{} {}", finding.message, finding.what_to_do.as_deref().unwrap_or_default()))
}

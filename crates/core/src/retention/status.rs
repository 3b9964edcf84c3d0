//! The reason why old events stay, the events that no peer can send, and the health check `retention`.

use std::collections::BTreeMap;

use super::setting::{SLACK_MS, stamp, step_ms};
use super::{ClosedHistory, Plan, RetainedLog, RetentionError, Settings, Window, next_hole};
use crate::health::{Check, Code, Finding, Problem, Tool};
use crate::members::Members;
use crate::{Dot, Hlc, SiteId, StreamId, quantity};

/// Something that keeps a site from dropping old events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Blocker {
    /// The setting has no effect.
    Problem(RetentionError),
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
            Blocker::Consumer(name) => format!("consumer {name}"),
            Blocker::Keeper(name) => format!("keeper {name}"),
            Blocker::Member(site) | Blocker::MemberOfCut(site) => format!("site {}", name_of(*site)),
            Blocker::Peer(name) => format!("peer {name}"),
            Blocker::Deleting => "deleting is not finished".to_owned(),
            Blocker::Order => "an order to forget waits for a decision".to_owned(),
            Blocker::AwaitedCut => "a cut has not arrived".to_owned(),
            Blocker::Cutting(reason, _) => reason.clone(),
        }
    }

    fn advice(&self) -> &'static str {
        match self {
            Blocker::Problem(problem) => problem.hint().unwrap_or("End the retention of that stream."),
            Blocker::Consumer(_) => "Let the consumer read and retry its parked events, or drop it.",
            Blocker::Keeper(_) => "Connect the keeper. It must take all events of the stream that this site has.",
            Blocker::Member(_) => {
                "Connect that site, and create the stream there if it lacks it. If it is gone, retire it."
            }
            Blocker::AwaitedCut => {
                "Let this site catch up with its peers. Events of a third site come only from a peer with accept = any."
            }
            Blocker::MemberOfCut(_) => {
                "That site must be connected and updated, exchange the table in both directions, have no long writing \
                 transaction, and show the same closed_by in gundb.retention. If it is gone, retire it."
            }
            Blocker::Order => "Approve that order, or restore its content.",
            Blocker::Cutting(_, remedy) => remedy,
            Blocker::Peer(_) => "Connect that peer. If you drop it, old events go that it has never got.",
            Blocker::Deleting => "If deleting does not finish, see \"Retention\" in the manual.",
        }
    }
}

impl Plan {
    /// Returns the reason why the site has events that should be gone by now, if it has any.
    pub fn blocker<L: RetainedLog>(&self, log: &L, now_ms: u64) -> Result<Option<Blocker>, L::Error> {
        let Some((keep_ms, pause_ms)) = self.setting.keep_ms.zip(self.setting.pause_ms()) else { return Ok(None) };
        if let Some((problem @ Blocker::Problem(_), _)) = self.limits.first() {
            return Ok(Some(problem.clone()));
        }
        let overdue = stamp(now_ms.saturating_sub(keep_ms + step_ms(keep_ms) + 2 * pause_ms + SLACK_MS));
        // The events of a table become free all at once, when their cut has come.
        let (deletable, mut found) = (stamp(overdue.millis().saturating_sub(2 * pause_ms)), None);
        for head in self.held.iter() {
            let event_from = |seq| log.event_from(&Dot { seq, ..head });
            let Some(seqs) = next_hole(event_from, (self.start(log, head)?, head), overdue, &self.orders)? else {
                continue;
            };
            let Some(anchor) = event_from(seqs.end)? else { continue };
            let is_witness = |blocker: &Blocker| !matches!(blocker, Blocker::Consumer(_));
            let waits_for_time = Some(anchor.hlc) >= self.since;
            let behind = self.limits.iter().find(|(_, limit)| !limit.covers(&anchor.dot));
            match behind.or_else(|| self.limits.iter().find(|(one, _)| waits_for_time && is_witness(one))) {
                Some((blocker, _)) => return Ok(Some(blocker.clone())),
                None if self.since >= Some(deletable) && self.cut.is_some() => {}
                None => found = Some(Blocker::Deleting),
            }
        }
        Ok(found.or(self.awaits_order.then_some(Blocker::Order)))
    }
}

/// Returns the streams with a retention, and those whose cuts this site makes or awaits, each with the reason why old
/// events stay.
pub fn blockers<L: RetainedLog>(
    log: &L,
    members: &Members,
    settings: &Settings,
    now_ms: u64,
) -> Result<BTreeMap<String, Option<Blocker>>, L::Error> {
    let mut all = BTreeMap::new();
    for setting in settings.own() {
        match Plan::of(log, members, settings, &setting.stream, now_ms)? {
            plan if plan.awaits_cut() => all.insert(setting.stream.clone(), Some(Blocker::AwaitedCut)),
            plan if setting.keep_ms.is_some() => all.insert(setting.stream.clone(), plan.blocker(log, now_ms)?),
            _ => None,
        };
    }
    for name in settings.closed_streams() {
        if let Some(closed) = ClosedHistory::of(settings, members, name)
            && all.get(name).map_or(closed.site() == settings.own, Option::is_none)
        {
            all.insert(name.to_owned(), closed.laggard(log, now_ms)?.map(Blocker::MemberOfCut));
        }
    }
    Ok(all)
}

/// Returns the streams whose lanes wait for events that a peer has dropped, each with the value for
/// [`Setting::gaps_before`](super::Setting::gaps_before) that gives them up.
pub fn gaps<L: RetainedLog>(log: &L, settings: &Settings) -> Result<BTreeMap<StreamId, Hlc>, L::Error> {
    let mut missing = log.holes(None)?;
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

/// Returns the health check, given the [`gaps`] by the names of their streams, and the [`blockers`].
pub fn finding(
    gaps: &[(String, Hlc)],
    settings: &Settings,
    retained: &BTreeMap<String, Option<Blocker>>,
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
            .advise("Connect a site that still has them.")
            .command("To do without them, run", tool.call("accept_gap", "stream accept-gap", stream))
    };
    let held_up = |(stream, blocker): (&String, &Option<Blocker>)| {
        let (blocker, why) = blocker.as_ref().map(|blocker| (blocker, blocker.text(&name_of)))?;
        let (code, message) = match blocker {
            Blocker::AwaitedCut => (Code::TableIncomplete, format!("The rows of table {stream} are not complete here")),
            Blocker::MemberOfCut(_) | Blocker::Cutting(..) => {
                (Code::CutHeldUp, format!("Cutting the history of table {stream} is held up"))
            }
            _ => (Code::DroppingHeldUp, format!("Dropping old events of stream {stream} is held up")),
        };
        Some(Problem::warning(code, format!("{message}: {why}.")).about(stream).advise(blocker.advice()))
    };
    let well = match settings.own().filter(|setting| setting.keep_ms.is_some()).count() as u64 {
        0 => "This site drops no events.".to_owned(),
        count => format!("This site drops old events of {}.", quantity(count, "stream")),
    };
    let problems = gaps.iter().map(gap).chain(retained.iter().filter_map(held_up)).collect();
    Finding::abridged(Check::Retention, problems, &well, "stream")
}

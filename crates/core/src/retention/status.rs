//! The reason why old events stay, the events that no peer can send, and the health check `retention`.

use std::collections::BTreeMap;

use super::setting::{stamp, step_ms};
use super::{Plan, RetainedLog, RetentionError, Settings, Window, next_hole};
use crate::health::{Commands, Finding, Status};
use crate::{Dot, Hlc, SiteId, StreamId, quantity};

/// Time that an acknowledgement may take to arrive, and a site to act on it.
const SLACK_MS: u64 = 5_000;
/// Maximum number of streams that the check speaks of.
const STREAMS_MAX: usize = 10;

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
}

impl Blocker {
    /// Returns the text of the column `held_up_by`.
    pub fn text(&self, name_of: impl FnOnce(SiteId) -> String) -> String {
        match self {
            Blocker::Problem(problem) => problem.to_string(),
            Blocker::Consumer(name) => format!("consumer {name}"),
            Blocker::Keeper(name) => format!("keeper {name}"),
            Blocker::Member(site) => format!("site {}", name_of(*site)),
            Blocker::Peer(name) => format!("peer {name}"),
            Blocker::Deleting => "deleting is not finished".to_owned(),
        }
    }

    fn advice(&self) -> &'static str {
        match self {
            Blocker::Problem(problem) => problem.hint().unwrap_or("End the retention of that stream."),
            Blocker::Consumer(_) => "Let the consumer read and retry its parked events, or drop it.",
            Blocker::Keeper(_) => "Connect the keeper. It must take all events of the stream that this site has.",
            Blocker::Member(_) => "Connect that site, or retire it.",
            Blocker::Peer(_) => "Connect that peer, or drop it.",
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
        let mut found = None;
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
                None => found = Some(Blocker::Deleting),
            }
        }
        Ok(found)
    }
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

/// Returns the health check, given the [`gaps`] and the streams with a retention, by their names.
pub fn finding(
    gaps: &[(String, Hlc)],
    retained: &[(String, Option<Blocker>)],
    name_of: impl Fn(SiteId) -> String,
    commands: &Commands,
) -> Finding {
    let gap = |(stream, before): &(String, Hlc)| {
        let message = format!(
            "This site lacks events of stream {stream} from before {}, which a peer has dropped. Later events of their \
             writers wait too.",
            before.time_text()
        );
        let command = commands.accept_gap.replace("STREAM", stream);
        (message, format!("Connect a site that still has them. To do without them, run {command}"))
    };
    let held_up = |(stream, blocker): &(String, Option<Blocker>)| {
        let blocker = blocker.as_ref()?;
        Some((
            format!("Dropping old events of stream {stream} is held up: {}.", blocker.text(&name_of)),
            blocker.advice().to_owned(),
        ))
    };
    let (messages, mut advice): (Vec<_>, Vec<_>) =
        gaps.iter().map(gap).chain(retained.iter().filter_map(held_up)).take(STREAMS_MAX).unzip();
    advice.dedup();
    let (status, message) = match retained.len() as u64 {
        _ if !gaps.is_empty() => (Status::Critical, messages.join(" ")),
        _ if !messages.is_empty() => (Status::Warning, messages.join(" ")),
        0 => (Status::Ok, "This site drops no events.".to_owned()),
        count => (Status::Ok, format!("This site drops old events of {}.", quantity(count, "stream"))),
    };
    Finding::new("retention", status, message, &advice.join(" "))
}

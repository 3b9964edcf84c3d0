//! Deletions that wait at a [gate](super::gate), as the health check announces them.

use super::gate::HOUR_MS;
use super::setting::{overdue_before, stamp, window_at};
use super::{Delay, Plan, RetainedLog};
use crate::health::{Code, Problem, Tool};
use crate::hole::next_hole;
use crate::milliseconds::{DAY_MS, time_text};
use crate::{Clock, Dot, Hlc, quantity};

/// Old events that a gate keeps for now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Announcement {
    reason: Delay,
    events: u64,
    /// The stamp before which events are old.
    before: Hlc,
    /// Time at which the first of them may go. None if they wait for an approval.
    due_ms: Option<u64>,
}

impl Plan {
    /// Returns the number of events that are old by the system clock, and can be deleted.
    pub fn old_events<L: RetainedLog>(&self, log: &L, now_ms: u64) -> Result<u64, L::Error> {
        let count = |keep_ms| self.count(log, &Clock::new(), &self.closed, window_at(now_ms, keep_ms));
        self.setting.keep_ms.map_or(Ok(0), count)
    }

    /// Counts the events before a stamp that can be deleted from one clock up to another.
    fn count<L: RetainedLog>(&self, log: &L, from: &Clock, to: &Clock, before: Hlc) -> Result<u64, L::Error> {
        self.count_once_cut(log, from, &to.meet(&self.closed), before)
    }

    /// Like [`Plan::count`], with the events of a table that no cut covers yet.
    fn count_once_cut<L: RetainedLog>(&self, log: &L, from: &Clock, to: &Clock, before: Hlc) -> Result<u64, L::Error> {
        let mut count = 0;
        for last in to.iter() {
            let event_from = |seq| log.event_from(&Dot { seq, ..last });
            let mut seq = self.start(log, last)?.max(from.get(last.site, last.stream, last.lane));
            while let Some(seqs) = next_hole(event_from, (seq, last), before, &self.staying)? {
                count += seqs.end - seqs.start;
                seq = seqs.end;
            }
        }
        Ok(count)
    }

    /// Returns the deletion that the owner should know of. Events that grow old during their probation are no news.
    pub(super) fn announcement<L: RetainedLog>(&self, log: &L, now_ms: u64) -> Result<Option<Announcement>, L::Error> {
        let Some((gate, keep_ms)) = self.gate.as_ref().zip(self.setting.keep_ms) else { return Ok(None) };
        let all_before = |before| self.count(log, &Clock::new(), &self.closed, before);
        let closed = gate.closed_for();
        // After a restore the believed time is behind, and more events are old on the day that the gate opens.
        let ahead_ms = closed.map_or(0, |(closed_ms, _)| closed_ms + DAY_MS);
        let before = window_at(now_ms.min(gate.believed_ms() + ahead_ms), keep_ms);
        // The cut may come only after the gate has opened again.
        if let Some((wait_ms, reason @ Delay::Closing)) = closed {
            let closed_before = before.min(stamp(now_ms.saturating_sub(gate.closed_after_ms)));
            let events = self.count_once_cut(log, &Clock::new(), &gate.held, closed_before)?;
            if events > all_before(before)? {
                return Ok(Some(Announcement {
                    reason,
                    events,
                    before: closed_before,
                    due_ms: Some(now_ms + wait_ms),
                }));
            }
        }
        // The wait of the first old events, with its reason.
        let mut first = None;
        if closed.is_some() && (gate.probation_ms() == 0 || self.count(log, &Clock::new(), &gate.ripe, before)? > 0) {
            first = closed;
        }
        // Nobody could act within a shorter probation.
        let mut arrivals = gate.on_probation().filter(|_| closed.is_some() || gate.probation_ms() >= HOUR_MS);
        let mut earlier = gate.ripe.clone();
        while first.is_none()
            && let Some(arrival) = arrivals.next()
        {
            let old_before = if closed.is_some() { before } else { overdue_before(arrival.believed_ms, keep_ms) };
            if self.count(log, &earlier, &arrival.heads, old_before)? > 0 {
                let (closed_ms, reason) = closed.unwrap_or((0, Delay::Probation));
                first = Some((gate.wait_ms(&arrival).max(closed_ms), reason));
            }
            earlier = earlier.join(&arrival.heads);
        }
        if let Some((wait_ms, reason)) = first
            && let events @ 1.. = all_before(before)?
        {
            return Ok(Some(Announcement { reason, events, before, due_ms: Some(now_ms + wait_ms) }));
        }
        let overdue = overdue_before(now_ms, keep_ms);
        if overdue > before && all_before(overdue)? > all_before(before)? {
            let before = window_at(now_ms, keep_ms);
            return Ok(Some(Announcement { reason: Delay::Clock, events: all_before(before)?, before, due_ms: None }));
        }
        Ok(None)
    }
}

impl Announcement {
    /// Returns the text of the column `held_up_by`.
    pub(super) fn text(&self) -> String {
        self.due_ms.map_or_else(|| "approval of the time".to_owned(), |ms| format!("waiting until {}", time_text(ms)))
    }

    pub(super) fn problem(&self, stream: &str, tool: Tool) -> Problem {
        let events = quantity(self.events, "event");
        let events = format!("{events} of stream {stream} from before {}", time_text(self.before.millis()));
        let why = match self.reason {
            Delay::Setting => "The retention is new, or keeps less than before.",
            Delay::Closing => "The table's history is closed earlier than before.",
            Delay::Copy => "This site was restored, copied, promoted or updated.",
            Delay::Clock => "The system clock has jumped ahead, or this site was off for days.",
            Delay::Peer => "A peer that has never got them was dropped.",
            Delay::Probation => {
                "Some were that old when they arrived, as from a wrong clock, or when the retention was set."
            }
        };
        let approve = tool.call("approve_deletion", "stream approve-deletion", stream);
        let name = tool.quote(stream);
        let stop = tool
            .either(format!("SELECT gundb.set_retention({name}, NULL);"), format!("gundb stream retain {name} all"));
        let problem = match self.due_ms {
            Some(due_ms) => Problem::warning(
                Code::DeletionAnnounced,
                format!("{events} will be deleted from {} on. {why}", time_text(due_ms)),
            )
            .figure("due_ms", due_ms)
            .command("To keep them, run", stop)
            .command("To let them go now, run", approve),
            None => Problem::warning(
                Code::DeletionUnapproved,
                format!("This site still keeps {events}, and deletes a day's worth of old events each day. {why}"),
            )
            .command("Check the system clock. If it is right, let them all go by", approve)
            .command("To keep them, run", stop),
        };
        problem.about(stream).figure("events", self.events)
    }
}

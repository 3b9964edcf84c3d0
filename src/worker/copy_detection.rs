//! Asks peers whether another copy of this site is still running, before any events are exchanged, and during a
//! hold.

use crate::catalog::{Peer, PlaceDecision};
use crate::error::Result;
use crate::replication::{self, copy_detection};
use crate::settings;
use crate::worker::chore::log;
use crate::worker::transaction::transaction;
use gundb_core::copy_detection::{
    ASK_EVERY, ASK_HELD_EVERY, Absence, Answer, Change, Decision, PATIENCE, decide, decode_answer,
};
use std::time::{Duration, Instant};

/// Pause after a lock has kept the site from settling.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// The reason for an inquiry.
pub enum Cause {
    /// The database is in another place.
    Moved(Change),
    /// The same, but a failover manager has said that the original is gone, so no answer is needed.
    Fenced,
    /// The database is held because of this peer, and had been for so long when the inquiry began.
    Held(String, Duration),
}

/// The inquiry to all peers.
pub struct Asking {
    cause: Cause,
    since: Instant,
    /// Peers that the worker does not dial, and so cannot ask.
    unasked: usize,
    /// True if all peers are paused. Whoever resumes one expects that it is asked.
    is_idle: bool,
    /// Time of the next attempt to settle, if one has failed.
    retry_at: Option<Instant>,
}

impl Asking {
    pub fn new(cause: Cause, peers: &[Peer], now: Instant) -> Asking {
        let active = peers.iter().filter(|peer| !peer.is_paused);
        let unasked = active.clone().filter(|peer| !replication::is_dialled(&peer.url)).count();
        let is_idle = !peers.is_empty() && active.count() == 0;
        Asking { cause, since: now, unasked, is_idle, retry_at: None }
    }

    /// Returns this inquiry as the continuation of the previous one.
    pub fn renewed(self, before: Option<Asking>) -> Asking {
        match (&self.cause, before) {
            (Cause::Moved(_), Some(Asking { since, .. })) => Asking { since, ..self },
            _ => self,
        }
    }

    /// Decides, given the inquiry to each peer by its name.
    pub fn decide(&self, inquiries: &[(&String, &Inquiry)], now: Instant) -> Decision {
        let mut answers = inquiries.iter().map(|(_, inquiry)| inquiry.answer(now));
        let change = match &self.cause {
            Cause::Fenced => return Decision::Exchange { is_verified: true },
            Cause::Held(witness, before) => {
                let absence = inquiries.iter().find(|(name, _)| *name == witness).and_then(|(_, one)| one.absence(now));
                let is_gone = absence
                    .is_some_and(|it| it.ends_hold(*before + (now - self.since), settings::reconnect_max()))
                    && !answers.any(|answer| matches!(answer, Answer::Alive(_)));
                return if is_gone { Decision::Exchange { is_verified: true } } else { Decision::Ask };
            }
            Cause::Moved(_) if self.is_idle => return Decision::Ask,
            Cause::Moved(change) => *change,
        };
        let answers = answers.chain(std::iter::repeat_n(Answer::Unknown, self.unasked)).collect::<Vec<_>>();
        match decide(&answers, now - self.since) {
            // A new host name alone is no reason to warn.
            Decision::Exchange { is_verified } => {
                Decision::Exchange { is_verified: is_verified || change == Change::Slight }
            }
            decision => decision,
        }
    }

    /// Records the new place. Returns false if that has to wait.
    pub fn settle(&mut self, is_verified: bool, now: Instant) -> Result<bool> {
        if self.retry_at.is_some_and(|at| now < at) {
            return Ok(false);
        }
        let is_held = matches!(self.cause, Cause::Held(..));
        let decision = if is_held { PlaceDecision::TakenOver } else { PlaceDecision::Free { is_verified } };
        if transaction(|| copy_detection::try_settle(decision))? {
            if is_held {
                log("gundb: exchanging events again, because the other copy of this site is gone".into())?;
            }
            return Ok(true);
        }
        if self.retry_at.replace(Instant::now() + RETRY_AFTER).is_none() {
            log("gundb: exchanging no events yet, because a lock keeps sequences from skipping ahead".into())?;
        }
        Ok(false)
    }

    /// Returns the time until peers that do not answer are ignored, or until the next attempt to settle.
    pub fn wakes_in(&self, now: Instant) -> Option<Duration> {
        let patience = (self.since + PATIENCE).checked_duration_since(now).filter(|left| !left.is_zero());
        patience.into_iter().chain(self.retry_at.map(|_| RETRY_AFTER)).min()
    }
}

/// The inquiry to one peer.
#[derive(Default)]
pub struct Inquiry {
    answer: Option<Answer>,
    alive_since: Option<Instant>,
    /// Time since which the peer says that the original is gone, and true if it had reported its session before.
    gone_since: Option<(Instant, bool)>,
    /// Time of the next question, if the peer is connected and can tell.
    ask_at: Option<Instant>,
}

impl Inquiry {
    pub fn connected(&mut self, now: Instant) {
        self.ask_at = Some(now);
    }

    pub fn failed(&mut self) {
        *self = Inquiry { answer: Some(Answer::Unreachable), ..Inquiry::default() };
    }

    /// Returns true once when the next question is due.
    pub fn take_due(&mut self, now: Instant) -> bool {
        self.ask_at.take_if(|at| *at <= now).is_some()
    }

    pub fn answered(&mut self, bytes: Option<&[u8]>, now: Instant) {
        let is_alive = decode_answer(bytes);
        self.gone_since =
            (is_alive == Some(false)).then(|| self.gone_since.unwrap_or((now, self.alive_since.is_some())));
        self.alive_since = (is_alive == Some(true)).then(|| self.alive_since.unwrap_or(now));
        let is_fresh = self.alive_since.is_some_and(|since| now - since <= PATIENCE);
        self.ask_at = is_alive.map(|_| now + if is_fresh { ASK_EVERY } else { ASK_HELD_EVERY });
        self.answer = Some(if is_alive.is_none() { Answer::Unknown } else { Answer::Gone });
    }

    pub fn answer(&self, now: Instant) -> Answer {
        match self.alive_since {
            Some(since) => Answer::Alive(now - since),
            None => self.answer.unwrap_or(Answer::Awaited),
        }
    }

    fn absence(&self, now: Instant) -> Option<Absence> {
        self.gone_since.map(|(since, has_seen_end)| Absence { lasted: now - since, has_seen_end })
    }

    pub fn wakes_in(&self, now: Instant) -> Option<Duration> {
        self.ask_at.map(|at| at.saturating_duration_since(now))
    }
}

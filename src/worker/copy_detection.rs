//! Asks peers whether another copy of this site is still running, before any events are exchanged.

use crate::catalog::Peer;
use crate::error::Result;
use crate::replication::{self, copy_detection};
use crate::worker::transaction::transaction;
use gundb_core::copy_detection::{ASK_EVERY, Answer, Change, Decision, PATIENCE, decide, decode_answer};
use pgrx::pg_sys::Oid;
use std::time::{Duration, Instant};

/// Pause after a lock has kept the site from settling.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// The inquiry to all peers.
pub struct Asking {
    change: Change,
    since: Instant,
    /// Peers that the worker does not dial, and so cannot ask.
    unasked: usize,
    /// True if all peers are paused. Whoever resumes one expects that it is asked.
    is_idle: bool,
    /// Time of the next attempt to settle, if one has failed, and the relations whose keys have been skipped.
    retry_at: Option<Instant>,
    skipped: Vec<Oid>,
}

impl Asking {
    pub fn new(change: Change, peers: &[Peer], now: Instant) -> Asking {
        let active = peers.iter().filter(|peer| !peer.is_paused);
        let unasked = active.clone().filter(|peer| !replication::is_dialled(&peer.url)).count();
        let is_idle = !peers.is_empty() && active.count() == 0;
        Asking { change, since: now, unasked, is_idle, retry_at: None, skipped: Vec::new() }
    }

    /// Returns this inquiry as the continuation of the previous one.
    pub fn renewed(self, before: Option<Asking>) -> Asking {
        let Some(Asking { since, skipped, .. }) = before else { return self };
        Asking { since, skipped, ..self }
    }

    pub fn decide(&self, answers: impl Iterator<Item = Answer>, now: Instant) -> Decision {
        if self.is_idle {
            return Decision::Ask;
        }
        let answers = answers.chain(std::iter::repeat_n(Answer::Unknown, self.unasked)).collect::<Vec<_>>();
        match decide(&answers, now - self.since) {
            // A new host name alone is no reason to warn.
            Decision::Exchange { is_verified } => {
                Decision::Exchange { is_verified: is_verified || self.change == Change::Slight }
            }
            decision => decision,
        }
    }

    /// Records the new place. Returns false if that has to wait.
    pub fn settle(&mut self, is_verified: bool, now: Instant) -> Result<bool> {
        if self.retry_at.is_some_and(|at| now < at) {
            return Ok(false);
        }
        if transaction(|| copy_detection::try_settle(is_verified, &mut self.skipped))? {
            return Ok(true);
        }
        if self.retry_at.replace(Instant::now() + RETRY_AFTER).is_none() {
            super::log("gundb: exchanging no events yet, because a lock keeps sequences from skipping ahead".into())?;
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
    /// Time of the next question, if the peer is connected and its answer may still change.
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
        self.alive_since = (is_alive == Some(true)).then(|| self.alive_since.unwrap_or(now));
        self.ask_at = self.alive_since.map(|_| now + ASK_EVERY);
        self.answer = Some(if is_alive.is_none() { Answer::Unknown } else { Answer::Gone });
    }

    pub fn answer(&self, now: Instant) -> Answer {
        match self.alive_since {
            Some(since) => Answer::Alive(now - since),
            None => self.answer.unwrap_or(Answer::Awaited),
        }
    }

    pub fn wakes_in(&self, now: Instant) -> Option<Duration> {
        self.ask_at.map(|at| at.saturating_duration_since(now))
    }
}

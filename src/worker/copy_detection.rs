//! Asks peers whether another copy of this site is still running, before any events are exchanged.

use crate::catalog::Peer;
use crate::replication;
use gundb_core::copy_detection::{ASK_EVERY, Answer, Change, Decision, PATIENCE, decide, decode_answer};
use std::time::{Duration, Instant};

/// The inquiry to all peers.
pub struct Asking {
    change: Change,
    since: Instant,
    /// Peers that the worker does not dial, and so cannot ask.
    unasked: usize,
    /// True if all peers are paused. Whoever resumes one expects that it is asked.
    is_idle: bool,
}

impl Asking {
    pub fn new(change: Change, peers: &[Peer], now: Instant) -> Asking {
        let active = peers.iter().filter(|peer| !peer.is_paused);
        let unasked = active.clone().filter(|peer| !replication::is_dialled(&peer.url)).count();
        Asking { change, since: now, unasked, is_idle: !peers.is_empty() && active.count() == 0 }
    }

    /// Returns this inquiry with the start time of the previous one.
    pub fn renewed(self, before: Option<Asking>) -> Asking {
        Asking { since: before.map_or(self.since, |before| before.since), ..self }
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

    /// Returns the time until peers that do not answer are ignored.
    pub fn wakes_in(&self, now: Instant) -> Option<Duration> {
        (self.since + PATIENCE).checked_duration_since(now).filter(|left| !left.is_zero())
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

//! Supervision of a peer that this site dials: when to dial again, when to call once more, and when to pause the peer.

use crate::fault::Fault;
use gundb_core::retry::Backoff;
use std::hash::{BuildHasher, RandomState};
use std::time::{Duration, Instant};

/// Maximum wait for the answer to the oldest call. A large transaction takes its time to be applied.
pub const ANSWER_MAX: Duration = Duration::from_secs(600);
/// Minimum time after which a busy session counts as working, if an error has ended the one before.
const PROBATION_MIN: Duration = Duration::from_secs(30);
/// Maximum of that time.
const PROBATION_MAX: Duration = Duration::from_secs(3_600);

/// Delay between the last exchange and one more call. The called site writes the peer's status only when it is called,
/// and at most once a second.
const SETTLE: Duration = Duration::from_millis(1_100);

/// Minimum time from the start of a connection until its interrupted transfer is resumed.
const RESUME: Duration = Duration::from_millis(500);

/// Consecutive sessions with a protocol violation after which a peer is paused.
pub const VIOLATIONS_MAX: u32 = 5;

/// Schedule of dialling. Pauses grow until a connection lasts or carries events.
#[derive(Debug, Clone, Copy)]
pub struct Redial {
    backoff: Backoff,
    /// Time of the next dial. A time in the past means now.
    pub at: Instant,
}

impl Redial {
    /// Dials at once.
    pub fn now() -> Redial {
        Redial { backoff: Backoff::default(), at: Instant::now() }
    }

    /// Schedules the next dial after a failure, or after a connection that lasted `lasted` has ended.
    pub fn failed(&mut self, lasted: Duration, pause_max: Duration) {
        // No secret depends on this number. It spreads the sites that lost one peer.
        let random = (RandomState::new().hash_one(0) >> 11) as f64 / (1u64 << 53) as f64;
        self.at = Instant::now() + self.backoff.failed_with_jitter(lasted, pause_max, random);
    }

    /// Returns the schedule after a fault has interrupted a transfer that made progress; None if the line is not the
    /// cause.
    pub fn resuming(fault: &Fault, connected: Instant) -> Option<Redial> {
        matches!(fault, Fault::Lost { .. }).then(|| Redial { at: connected + RESUME, ..Redial::now() })
    }
}

/// Decides when a session counts as working, which resolves the last error. Usually its hello is enough. After an
/// error in the middle of a session, the next must become idle, or last twice as long.
#[derive(Debug, Clone, Copy, Default)]
pub struct Probation(Option<Duration>);

impl Probation {
    /// Notes that an error of a site, not of the line, has ended a connection that lasted this long.
    pub fn failed(&mut self, lasted: Duration) {
        self.0 = Some((2 * lasted).clamp(PROBATION_MIN, PROBATION_MAX));
    }

    /// Notes an answer in a session whose connection has this age. Returns true if that shows the session to work.
    pub fn answered(&mut self, is_hello: bool, age: Duration) -> bool {
        match self.0 {
            None => is_hello,
            Some(_) => self.0.take_if(|length| !is_hello && age > *length).is_some(),
        }
    }

    /// Notes that everything was exchanged. Returns true if that ends a probation.
    pub fn idle(&mut self) -> bool {
        self.0.take().is_some()
    }
}

/// One more call to a peer after everything has been exchanged.
#[derive(Debug, Clone, Copy, Default)]
pub struct Settle {
    at: Option<Instant>,
    is_done: bool,
}

impl Settle {
    /// Notes that nothing is left to exchange.
    pub fn quiet(&mut self, now: Instant) {
        self.at = (!self.is_done).then(|| now + SETTLE);
    }

    /// Notes that there is something to exchange.
    pub fn busy(&mut self) {
        *self = Settle::default();
    }

    /// Returns whether to make the call now; true once.
    pub fn take_due(&mut self, now: Instant) -> bool {
        let is_due = self.at.take_if(|at| *at <= now).is_some();
        self.is_done |= is_due;
        is_due
    }

    /// Time of the call, if it is still to be made.
    pub fn at(&self) -> Option<Instant> {
        self.at
    }
}

/// Count of consecutive sessions in which a peer violated the protocol.
///
/// A fork is no violation: the peer may have received it itself, and whatever does not depend on it goes on.
#[derive(Debug, Clone, Copy, Default)]
pub struct Violations {
    sessions: u32,
    is_in_session: bool,
}

impl Violations {
    /// Notes that the peer has answered a hello, whether the answer can be read or not.
    pub fn begin_session(&mut self) {
        if !std::mem::take(&mut self.is_in_session) {
            self.sessions = 0;
        }
    }

    /// Notes a violation; several in one session count once. Returns the reason to pause the peer if this was the last
    /// session of too many.
    pub fn add(&mut self, violation: &str) -> Option<String> {
        if !std::mem::replace(&mut self.is_in_session, true) {
            self.sessions += 1;
        }
        if self.sessions < VIOLATIONS_MAX {
            return None;
        }
        *self = Violations::default();
        Some(format!("{VIOLATIONS_MAX} sessions in a row violated the protocol; the last: {violation}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quiet_peer_is_called_once_more() {
        let (start, mut settle) = (Instant::now(), Settle::default());
        settle.quiet(start);
        assert!(!settle.take_due(start + Duration::from_secs(1)));
        assert!(settle.take_due(start + Duration::from_secs(2)));
        settle.quiet(start + Duration::from_secs(3));
        assert_eq!(settle.at(), None);
        settle.busy();
        settle.quiet(start + Duration::from_secs(4));
        assert!(settle.take_due(start + Duration::from_secs(6)));
    }

    #[test]
    fn session_that_always_fails_at_the_same_point_never_counts_as_working() {
        let (mut probation, seconds) = (Probation::default(), Duration::from_secs);
        assert!(probation.answered(true, seconds(0)) && !probation.answered(false, seconds(1)));
        for lasted in [1, 45, 600] {
            probation.failed(seconds(lasted));
            assert!(!probation.answered(true, seconds(0)) && !probation.answered(false, seconds(lasted + 1)));
        }
        assert!(probation.answered(false, seconds(1_201)) && !probation.idle());
        probation.failed(seconds(1));
        assert!(probation.idle() && probation.answered(true, seconds(0)));
    }

    #[test]
    fn only_violations_in_consecutive_sessions_pause_a_peer() {
        let mut violations = Violations::default();
        let mut session = |is_bad: bool| {
            violations.begin_session();
            let reasons = (0..9).map(|_| violations.add("a page without an end"));
            if is_bad { reasons.fold(None, Option::or) } else { None }
        };
        assert!([true, true, true, true, false, true, true, true, true].map(&mut session).iter().all(Option::is_none));
        assert!(session(true).is_some_and(|reason| reason.ends_with("a page without an end")));
        assert_eq!(session(true), None);
    }
}

//! The question whether a peer has the delivered events in its streams, and an edge node's answer to it.
//!
//! Receipts also cover events that are pending. A site answers with a digest only for events that it holds, and that
//! answer is small however large its clock is.

use gundb_core::bundle::{WireLimits, decode_question, encode_answer};
use gundb_core::compare::{Answer, HeldDigest, Question};
use gundb_core::report::REPEAT_MS;
use gundb_core::stream_name::system_stream;
use gundb_core::sync::message::{Accept, Hello, ON_POSTGRESQL};
use gundb_core::{Clock, Dot};
use gundb_replication::{ClientSession, NodeStore, ServerSession, SessionError, Store, StoreError};
use std::time::{Duration, Instant};

/// Time for which events may wait, as for a lock, before that is reported.
const PATIENCE: Duration = Duration::from_secs(2);
/// First pause within that time. Each further one is as long as all before it.
const PAUSE: Duration = Duration::from_millis(125);
/// Time after a verdict in which nothing is asked, since a line may be paid by the byte.
const REST: Duration = Duration::from_millis(REPEAT_MS);
/// The reason to report if the peer lacks the events of each of the [`Doubtful`] clocks.
const REASONS: [&str; 2] = [
    "the peer has stored the events, but some wait there; see gundb pending at the peer",
    "the peer lacks events that it wrote and has dropped; they go back after its server's next start",
];

/// The events that a session has delivered, and those of the peer's present run that it may lack. No site sends those.
pub(super) type Doubtful = [Clock; 2];

/// Returns false for an edge node before 0.5.0, the release that brought transfers.
pub(super) fn can_answer(peer: &Hello) -> bool {
    peer.software.contains(ON_POSTGRESQL) || peer.transfers.is_some()
}

/// Returns the events to ask about.
pub(super) fn doubtful<S: Store + ?Sized>(session: &ClientSession, store: &S) -> Result<Doubtful, S::Error> {
    let peer = session.peer().filter(|peer| can_answer(peer));
    let Some((peer, sender)) = peer.zip(session.client().sender()) else { return Ok(Doubtful::default()) };
    let (held, names) = (store.clock()?, store.known_streams()?);
    let is_sent = |id| id != system_stream() && names.get(&id).is_some_and(|name| sender.scope().flow.matches(name));
    let of_run = of_present_run(peer, &held.difference(&sender.receiver_has()));
    Ok([sender.delivered().meet(&held), of_run].map(|clock| clock.restrict_to_streams(is_sent)))
}

/// Returns those of these events that a peer has written in its present run, and would take back in another.
pub(super) fn of_present_run(peer: &Hello, events: &Clock) -> Clock {
    events.of_site(peer.site).iter().filter(|head| peer.accept == Accept::Any && head.lane.run() == peer.run).collect()
}

/// Answers a question for digests. Returns None for any other, which only a database answers.
pub(super) fn answer(
    session: &mut ServerSession,
    store: &dyn NodeStore,
    question: &[u8],
    limits: &WireLimits,
) -> Result<Option<Vec<u8>>, SessionError> {
    session.peer().ok_or(SessionError::NoSession)?;
    session.guard().check(store)?;
    let question = session.guard().channel.open(question)?;
    let Question::Digests(clocks) = decode_question(&question, limits)? else { return Ok(None) };
    let (names, link) = (store.known_streams()?, session.configuration());
    let is_exchanged =
        |dot: &Dot| names.get(&dot.stream).is_some_and(|name| link.push.matches(name) || link.pull.matches(name));
    let digest = |clock: &Clock| -> Result<HeldDigest, StoreError> {
        let mut heads = Vec::new();
        for dot in clock.iter() {
            let Some(chain) = store.chain(&dot)?.filter(|_| is_exchanged(&dot)) else { return Ok(None) };
            heads.push((dot, chain));
        }
        Ok(Some(gundb_core::digest(heads)))
    };
    let digests = clocks.iter().map(digest).collect::<Result<_, _>>()?;
    Ok(Some(session.guard().channel.seal(encode_answer(&Answer::Digests(digests)))))
}

/// The state of the question on one connection.
#[derive(Default)]
pub(super) struct Confirmation {
    /// The events that need no further question. The peer may drop them.
    confirmed: Doubtful,
    /// The reason why the peer lacks events, as of the last verdict.
    denial: Option<&'static str>,
    state: State,
    /// Number of answers to come that belong to an earlier session.
    stale: usize,
}

/// `since` is the time of the first question of a series.
#[derive(Default)]
enum State {
    #[default]
    Due,
    Asked {
        subject: Doubtful,
        since: Instant,
    },
    Pausing {
        until: Instant,
        since: Instant,
    },
    Resting {
        until: Instant,
    },
}

impl Confirmation {
    /// Returns the question to ask now, if any.
    pub(super) fn question<E>(
        &mut self,
        now: Instant,
        doubtful: impl FnOnce() -> Result<Doubtful, E>,
    ) -> Result<Option<Question>, E> {
        let since = match self.state {
            State::Asked { .. } => return Ok(None),
            State::Pausing { until, .. } | State::Resting { until } if now < until => return Ok(None),
            State::Pausing { since, .. } => since,
            State::Due | State::Resting { .. } => now,
        };
        let all = doubtful()?;
        let subject: Doubtful = std::array::from_fn(|at| all[at].difference(&self.confirmed[at]));
        if subject.iter().all(Clock::is_empty) {
            (self.state, self.denial) = (State::Due, None);
            return Ok(None);
        }
        let question = Question::Digests(subject.to_vec());
        self.state = State::Asked { subject, since };
        Ok(Some(question))
    }

    /// Takes the peer's answer, which `read` decodes. Returns false if it does not fit the question.
    pub(super) fn answered(&mut self, now: Instant, read: impl FnOnce() -> Option<Answer>) -> bool {
        if self.stale > 0 {
            self.stale -= 1;
            return true;
        }
        let (State::Asked { subject, since }, Some(Answer::Digests(digests))) = (&self.state, read()) else {
            return false;
        };
        for ((confirmed, asked), digest) in self.confirmed.iter_mut().zip(subject).zip(&digests) {
            confirmed.extend(asked.iter().filter(|_| digest.is_some()));
        }
        let denial = digests.iter().zip(REASONS).find_map(|(digest, reason)| digest.is_none().then_some(reason));
        let waited = now - *since;
        if denial.is_some() && self.denial.is_none() && waited < PATIENCE {
            self.state = State::Pausing { until: now + waited.max(PAUSE), since: *since };
        } else {
            (self.state, self.denial) = (State::Resting { until: now + REST }, denial);
        }
        digests.len() == REASONS.len()
    }

    /// Returns false while a verdict is awaited.
    pub(super) fn is_settled(&self) -> bool {
        matches!(self.state, State::Due | State::Resting { .. })
    }

    /// Returns the reason why the peer lacks events.
    pub(super) fn denial(&self) -> Option<&'static str> {
        self.denial
    }

    /// Ends the rest, since somebody wants to know.
    pub(super) fn hurry(&mut self) {
        if self.is_settled() {
            self.state = State::Due;
        }
    }

    /// Notes a new session on the same connection.
    pub(super) fn begin_session(&mut self) {
        let stale = self.stale + usize::from(matches!(self.state, State::Asked { .. }));
        *self = Confirmation { stale, ..Confirmation::default() };
    }

    /// Returns the time of the next question about events that the peer lacks.
    pub(super) fn wakes_at(&self, now: Instant) -> Option<Instant> {
        let until = match self.state {
            State::Pausing { until, .. } => until,
            State::Resting { until } if self.denial.is_some() => until,
            _ => return None,
        };
        // A question that is overdue waits for the answer to another call.
        Some(until.max(now + PAUSE))
    }
}

#[cfg(test)]
mod tests {
    use gundb_core::{Lane, Run, SiteId, StreamId};

    use super::*;

    /// Returns true if a question is asked after this many events were delivered.
    fn asks(confirmation: &mut Confirmation, seq: u64, now: Instant) -> bool {
        let (site, lane) = (SiteId(uuid::Uuid::max()), Lane::new(Run::new(1).unwrap(), 0));
        let delivered = Clock::from_iter([Dot { site, stream: StreamId::of_name("sales"), lane, seq }]);
        confirmation.question(now, || Ok::<_, ()>([delivered, Clock::new()])).unwrap().is_some()
    }

    fn hears(confirmation: &mut Confirmation, is_held: bool, now: Instant) -> bool {
        confirmation.answered(now, || Some(Answer::Digests(vec![is_held.then_some([0; 16]), Some([0; 16])])))
    }

    #[test]
    fn events_are_reported_as_waiting_only_after_the_patience_and_until_they_are_held() {
        let (confirmation, start) = (&mut Confirmation::default(), Instant::now());
        assert!(!hears(confirmation, true, start), "nothing was asked");
        let (mut now, mut questions) = (start, 0);
        while confirmation.denial().is_none() {
            now = confirmation.wakes_at(now).unwrap_or(now);
            assert!(asks(confirmation, 1, now) && hears(confirmation, false, now) && !asks(confirmation, 1, now));
            questions += 1;
        }
        assert_eq!((now - start, questions, confirmation.is_settled()), (PATIENCE, 6, true));

        let later = confirmation.wakes_at(now).unwrap();
        assert!(asks(confirmation, 1, later) && confirmation.denial() == Some(REASONS[0]));
        assert!(hears(confirmation, true, later) && confirmation.denial().is_none());
    }

    #[test]
    fn only_new_events_are_asked_about_and_seldom() {
        let (confirmation, start) = (&mut Confirmation::default(), Instant::now());
        assert!(asks(confirmation, 1, start) && hears(confirmation, true, start));
        assert!(!asks(confirmation, 2, start + REST / 2) && !asks(confirmation, 1, start + REST));
        assert!(asks(confirmation, 2, start + REST) && hears(confirmation, true, start + REST));
        confirmation.hurry();
        assert!(asks(confirmation, 3, start + REST));
    }

    #[test]
    fn answer_of_an_earlier_session_is_skipped() {
        let (confirmation, now) = (&mut Confirmation::default(), Instant::now());
        assert!(asks(confirmation, 1, now));
        confirmation.begin_session();
        assert!(confirmation.answered(now, || unreachable!()) && asks(confirmation, 1, now));
        assert!(hears(confirmation, true, now) && confirmation.is_settled());
    }
}

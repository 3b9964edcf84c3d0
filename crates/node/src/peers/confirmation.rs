//! The question of a single sync whether a PostgreSQL site has the events in its streams.
//!
//! Receipts also cover events that wait in `gundb.pending`. A site answers with a digest only for events that it holds,
//! and that answer is small however large its clock is.

use gundb_core::Clock;
use gundb_core::compare::{Answer, Question};
use gundb_core::sync::filter::system_stream;
use gundb_core::sync::message::{Accept, ON_POSTGRESQL};
use gundb_replication::{ClientSession, Store};
use std::time::{Duration, Instant};

/// Time for which events may wait, as for a lock, before that is reported.
const PATIENCE: Duration = Duration::from_secs(2);
/// Pause between two questions.
const PAUSE: Duration = Duration::from_millis(100);
/// The reason to report if the peer lacks the events of each of the [`Doubtful`] clocks.
const REASONS: [&str; 2] = [
    "the peer has stored the events, but some wait there; see gundb.pending at the peer",
    "the peer lacks events that it wrote and has dropped; they go back after its server's next start",
];

/// The events that a session has delivered, and those of the peer's present run that it may lack. No site sends those.
pub(super) type Doubtful = [Clock; 2];

/// Returns the events to ask about; none unless the peer is a database.
pub(super) fn doubtful<S: Store + ?Sized>(session: &ClientSession, store: &S) -> Result<Doubtful, S::Error> {
    let peer = session.peer().filter(|peer| peer.software.contains(ON_POSTGRESQL));
    let Some((peer, sender)) = peer.zip(session.client().sender()) else { return Ok(Doubtful::default()) };
    let (held, names) = (store.clock()?, store.known_streams()?);
    let is_sent = |id| id != system_stream() && names.get(&id).is_some_and(|name| sender.scope().flow.matches(name));
    let lacking = held.of_site(peer.site).difference(&sender.receiver_has());
    let of_run = lacking.iter().filter(|head| peer.accept == Accept::Any && head.lane.run() == peer.run).collect();
    Ok([sender.delivered().meet(&held), of_run].map(|clock| clock.restrict_to_streams(is_sent)))
}

/// The next step of a [`Confirmation`].
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    Ask(Question),
    Wait,
    /// The question is settled, with the reason if the peer lacks events.
    Done(Option<&'static str>),
}

/// The state of the question on one connection.
#[derive(Default)]
pub(super) struct Confirmation {
    /// The events of the last question.
    subject: Doubtful,
    /// Time of the first question about them.
    since: Option<Instant>,
    state: State,
}

#[derive(Default)]
enum State {
    #[default]
    Confirmed,
    Asked,
    Denied(&'static str),
    AskAgainAt(Instant),
}

impl Confirmation {
    pub(super) fn step(&mut self, doubtful: Doubtful, now: Instant) -> Step {
        let is_new = doubtful != self.subject;
        match self.state {
            State::Asked => return Step::Wait,
            _ if doubtful.iter().all(Clock::is_empty) => {
                *self = Confirmation::default();
                return Step::Done(None);
            }
            _ if is_new => (self.subject, self.since) = (doubtful, Some(now)),
            State::Confirmed => return Step::Done(None),
            State::Denied(reason) => return Step::Done(Some(reason)),
            State::AskAgainAt(at) if now < at => return Step::Wait,
            State::AskAgainAt(_) => {}
        }
        self.state = State::Asked;
        Step::Ask(Question::Digests(self.subject.to_vec()))
    }

    /// Takes the peer's answer. Returns false if it does not fit the question.
    pub(super) fn answered(&mut self, answer: &Answer, now: Instant) -> bool {
        let (State::Asked, Answer::Digests(digests)) = (&self.state, answer) else { return false };
        self.state = match digests.iter().zip(REASONS).find(|(digest, _)| digest.is_none()) {
            None => State::Confirmed,
            Some(_) if self.since.is_some_and(|since| now < since + PATIENCE) => State::AskAgainAt(now + PAUSE),
            Some((_, reason)) => State::Denied(reason),
        };
        digests.len() == REASONS.len()
    }

    /// Returns the time of the next question, if one will follow.
    pub(super) fn wakes_at(&self, now: Instant) -> Option<Instant> {
        // A question that is overdue waits for the answer to another call.
        if let State::AskAgainAt(at) = self.state { Some(if at > now { at } else { now + PAUSE }) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use gundb_core::{Dot, Lane, Run, SiteId, StreamId};

    use super::*;

    #[test]
    fn events_are_reported_as_waiting_only_after_the_patience() {
        let (site, lane) = (SiteId(uuid::Uuid::max()), Lane::new(Run::new(1).unwrap(), 0));
        let sent =
            |seq| [Clock::from_iter([Dot { site, stream: StreamId::of_name("sales"), lane, seq }]), Clock::new()];
        let answer = |is_held: bool| Answer::Digests(vec![is_held.then_some([0; 16]), Some([0; 16])]);
        let (mut confirmation, start) = (Confirmation::default(), Instant::now());
        assert_eq!(confirmation.step(Doubtful::default(), start), Step::Done(None));
        assert!(!confirmation.answered(&answer(true), start), "nothing was asked");

        assert!(matches!(confirmation.step(sent(1), start), Step::Ask(_)));
        assert!(confirmation.answered(&answer(false), start));
        assert_eq!(confirmation.step(sent(1), start), Step::Wait);
        assert!(matches!(confirmation.step(sent(1), confirmation.wakes_at(start).unwrap()), Step::Ask(_)));
        assert!(confirmation.answered(&answer(false), start + PATIENCE));
        assert_eq!(confirmation.step(sent(1), start + PATIENCE), Step::Done(Some(REASONS[0])));

        assert!(matches!(confirmation.step(sent(2), start + PATIENCE), Step::Ask(_)));
        assert!(confirmation.answered(&answer(true), start + PATIENCE));
        assert_eq!(confirmation.step(sent(2), start + PATIENCE), Step::Done(None));
    }
}

//! The client end of a session: both directions through one connection that it opened.
//!
//! Invariants: bundles that arrive are checked one by one, each after the one before has been applied. An answer counts
//! only for the session in which its call was made. Whatever goes wrong, a session begins anew with hellos, from what
//! both ends really hold.
//!
//! Times are wall clock times in milliseconds since 1970, because they are compared with stamps. If the wall clock
//! jumps, at worst something is asked too soon.
//!
//! To drive it: report what happened, then carry out what [`Client::poll`] returns until that is None, then wait for
//! something to happen or for [`Client::wakes_at`].

use std::collections::BTreeMap;

use crate::replication_set::{Page, Query};
use crate::session::exchange::{Exchange, FirstRefused};
use crate::session::receiver::{Delivery, LocalState, Receiver, Stage};
use crate::session::sender::{Sender, Turn};
use crate::session::{abridgement, has_come};
use crate::withheld;
use gundb_core::Clock;
use gundb_core::apply::Verdict;
use gundb_core::bundle::{Bundle, SignedBundle};
use gundb_core::definitions::STREAM_DECLARED;
use gundb_core::sync::message::{Hello, Mismatch, Receipt};
use gundb_core::sync::transfer::Change;

/// Maximum number of pulls in flight.
pub const PULLS_MAX: usize = 4;
/// Time after a refusal at which the session begins anew, so that the refused events are offered again.
pub const RETRY_MS: u64 = 60_000;
/// The same, if the session before did not end for this refusal. A receiver whose clock is far behind refuses all but
/// the first events of a site until those have been accepted, so the next ones must not wait for long.
pub const RETRY_SOON_MS: u64 = 5_000;
/// Time after a failed call at which the session begins anew.
pub const FAILED_MS: u64 = 1_000;

/// Identifies the call that a reply belongs to.
pub type CallId = u64;

/// A call to the server end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Call {
    /// Begins a session; answered by the server's hello.
    Hello(Hello),
    /// Pushes a bundle; answered by a receipt.
    Push(Bundle),
    /// Pulls a bundle, with a receipt for earlier ones; answered by a bundle, or nothing.
    Pull(Option<Receipt>),
}

/// The server end's answer to a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    /// Answers a hello.
    Hello(Hello),
    /// Answers a push.
    Receipt(Receipt),
    /// Answers a pull.
    Bundle(Option<SignedBundle>),
}

/// The next thing to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Make a hello of what is held now, and pass it to [`Client::greet`].
    Greet,
    /// Call the server end. Pass the reply to [`Client::replied`], a failure to [`Client::failed`]. Calls must be
    /// made in this order.
    Call(CallId, Call),
    /// Read this, and pass the page to [`Client::read`].
    Read(Query),
    /// Apply this, and pass its verdicts to [`Client::applied`].
    Apply(Delivery),
    /// Store this; then call [`Client::staged`].
    Stage(Stage),
    /// Close the connection: there can be no session.
    Close(Mismatch),
}

// Earlier name.
pub use self::Client as Dialler;

/// The client end of a session.
#[derive(Debug, Default)]
pub struct Client {
    state: State,
    /// Id of the last call.
    last_call: CallId,
    /// Calls of this session that have not been answered.
    calls: BTreeMap<CallId, Asked>,
    /// The refusal for which the last session ended.
    refused: Option<FirstRefused>,
    /// The text by which hellos tell the server end that events are withheld from it.
    notice: Option<&'static str>,
    /// Maximum entries of a clock that a hello has whole. None for any.
    whole_clock_max: Option<u64>,
    /// True if the server end needed the whole clock at the last hello.
    needs_whole_clock: bool,
    /// Pause after a small bundle.
    pub(super) gather_ms: u64,
}

#[derive(Debug, Default)]
enum State {
    /// There is no connection, or it is to be closed.
    #[default]
    Away,
    /// A hello is needed, from this time on.
    Wanted(u64),
    /// The caller is making a hello.
    Making,
    /// The hello is to be sent, or was. `holds` is its clock before it was abridged.
    Saying { mine: Box<Hello>, holds: Clock, said: bool },
    /// There can be no session.
    Unlike(Mismatch),
    /// There is a session.
    Live(Box<Exchange>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Asked {
    Hello,
    /// `declares` is true if the bundle declares a stream.
    Push {
        declares: bool,
    },
    Pull,
}

impl Client {
    /// Returns an end without a connection.
    pub fn new() -> Client {
        Client::default()
    }

    /// Returns an end that abridges clocks with more entries than this.
    pub fn abridging(whole_clock_max: u64) -> Client {
        Client { whole_clock_max: Some(whole_clock_max), ..Client::default() }
    }

    /// Notes that there is a connection.
    pub fn connected(&mut self) {
        self.begin_at(0);
    }

    /// Notes that the connection is gone.
    pub fn closed(&mut self) {
        self.calls.clear();
        self.state = State::Away;
    }

    /// Takes the hello that [`Action::Greet`] asked for.
    pub fn greet(&mut self, mine: Hello) {
        if matches!(self.state, State::Making) {
            let mine = withheld::with_notice(mine, self.notice);
            let is_large = self.whole_clock_max.is_some_and(|max| mine.clock.len() as u64 > max);
            let holds = mine.clock.clone();
            let mine = if is_large && !self.needs_whole_clock { abridgement::summarize(&mine) } else { mine };
            self.state = State::Saying { mine: Box::new(mine), holds, said: false };
        }
    }

    /// Notes that something was committed here.
    pub fn news_here(&mut self) {
        if let Some(session) = self.session_mut() {
            session.news_here();
        }
    }

    /// Asks the server end what it holds, if it had a gap.
    pub(super) fn ask_about_gap(&mut self) {
        if let Some(session) = self.session_mut() {
            session.sender.ask_about_gap();
        }
    }

    /// Notes that the server end has news.
    pub fn news_there(&mut self) {
        if let Some(session) = self.session_mut() {
            session.news = true;
        }
    }

    /// Gathers no changes until everything is exchanged.
    pub(super) fn hurry(&mut self) {
        if let Some(session) = self.session_mut() {
            session.pushes.hurry();
            session.pulls.hurry();
        }
    }

    /// Returns the changes of the peer's [transfers](crate::Store::transfers) that are still to be recorded.
    pub(super) fn take_changes(&mut self) -> Vec<Change> {
        let Some(session) = self.session_mut() else { return Vec::new() };
        session.receiver.take_changes().into_iter().chain(session.sender.take_change()).collect()
    }

    /// Begins the session anew, since the filters have changed, or refused events may pass now.
    pub fn renew(&mut self) {
        if matches!(self.state, State::Making | State::Saying { .. } | State::Live(_)) {
            self.begin_at(0);
        }
    }

    /// Returns whether a call belongs to the present session, and has not been answered.
    pub fn awaits(&self, call: CallId) -> bool {
        self.calls.contains_key(&call)
    }

    /// Returns an id for a call of which the session knows nothing.
    pub(super) fn call_aside(&mut self) -> CallId {
        self.last_call += 1;
        self.last_call
    }

    /// Takes the answer to a call. An answer of the wrong kind counts as a failure.
    pub fn replied(&mut self, call: CallId, reply: Reply, now_ms: u64) {
        let Some(asked) = self.calls.remove(&call) else { return };
        match (&mut self.state, asked, reply) {
            (State::Saying { mine, holds, .. }, Asked::Hello, Reply::Hello(theirs)) => {
                let (agreed, is_old) = (mine.agree(&theirs), !theirs.knows_large_clocks());
                let hellos = abridgement::complete(mine, holds, theirs);
                self.needs_whole_clock = is_old || hellos.is_none();
                self.state = match (agreed, hellos) {
                    (Err(mismatch), _) => State::Unlike(mismatch),
                    (Ok(_), Some((mine, theirs))) => {
                        State::Live(Box::new(Exchange::new(&mine, theirs, self.refused, self.gather_ms)))
                    }
                    (Ok(_), None) => State::Wanted(0),
                };
            }
            (State::Live(session), Asked::Push { declares }, Reply::Receipt(receipt)) => {
                session.receipt(&receipt, now_ms);
                // The server end may have left the stream out. It then ends the session at the next call, and its next
                // hello says so. Until that call, not everything is known to be exchanged.
                if declares {
                    session.pull_at_once();
                }
            }
            (State::Live(session), Asked::Pull, Reply::Bundle(bundle)) => session.bundle(bundle, now_ms),
            _ => self.begin_at(now_ms + FAILED_MS),
        }
    }

    /// Notes that a call, a read, an apply or a store failed while the connection stands.
    pub fn failed(&mut self, now_ms: u64) {
        if !matches!(self.state, State::Away | State::Unlike(_)) {
            self.begin_at(now_ms + FAILED_MS);
        }
    }

    /// Takes a page that was read.
    pub fn read(&mut self, page: Page, now_ms: u64) {
        if let Some(session) = self.session_mut() {
            session.page(page, now_ms);
        }
    }

    /// Takes the verdicts on the transactions of a delivery, in their order.
    pub fn applied(&mut self, verdicts: &[Verdict], now_ms: u64) {
        if let Some(session) = self.session_mut() {
            let receipt = session.receiver.applied(verdicts);
            session.answered(receipt, now_ms);
        }
    }

    /// Notes that a part was stored.
    pub fn staged(&mut self, now_ms: u64) {
        if let Some(session) = self.session_mut() {
            let receipt = session.receiver.staged();
            session.answered(receipt, now_ms);
        }
    }

    /// Returns the next thing to do.
    pub fn poll(&mut self, now_ms: u64, local: &impl LocalState) -> Option<Action> {
        match &mut self.state {
            State::Away | State::Making => None,
            State::Wanted(at_ms) if !has_come(*at_ms, FAILED_MS, now_ms) => None,
            State::Wanted(_) => {
                self.state = State::Making;
                Some(Action::Greet)
            }
            State::Saying { said: true, .. } => None,
            State::Saying { mine, said, .. } => {
                *said = true;
                let hello = Call::Hello((**mine).clone());
                Some(self.call(Asked::Hello, hello))
            }
            State::Unlike(mismatch) => {
                let close = Action::Close(mismatch.clone());
                self.closed();
                Some(close)
            }
            State::Live(session) => {
                if session.is_to_retry(now_ms) {
                    self.refused = session.first_refused();
                    self.begin_at(0);
                    return self.poll(now_ms, local);
                }
                if let Some(bundle) = session.take_ready(now_ms) {
                    return Some(self.push(bundle));
                }
                if let Some(action) = session.look(now_ms, local) {
                    return Some(action);
                }
                let pulls = self.calls.values().filter(|asked| **asked == Asked::Pull).count();
                if let Some(receipt) = session.pull(pulls, now_ms, local) {
                    return Some(self.call(Asked::Pull, Call::Pull(receipt)));
                }
                if !session.may_send(now_ms) {
                    return None;
                }
                let Some(turn) = session.sender.turn(now_ms) else {
                    if self.calls.is_empty() && session.is_idle() && !session.news {
                        session.pushes.quiet();
                        session.pulls.quiet();
                    }
                    // Only a new hello can give the notice, or take it back.
                    let notice = session.sender.notice();
                    if notice == self.notice || !self.calls.is_empty() || !session.is_idle() {
                        return None;
                    }
                    self.notice = notice;
                    self.begin_at(0);
                    return self.poll(now_ms, local);
                };
                match turn {
                    Turn::Read(query) => Some(Action::Read(query)),
                    Turn::Send(bundle) => Some(self.push(bundle)),
                }
            }
        }
    }

    /// Returns when to call [`Client::poll`] again though nothing happens. Valid once [`Client::poll`] has returned
    /// None.
    pub fn wakes_at(&self, now_ms: u64) -> Option<u64> {
        match &self.state {
            State::Wanted(at_ms) => Some(*at_ms),
            State::Live(session) => session.wakes_at(now_ms),
            _ => None,
        }
    }

    /// Returns whether events are delayed for a moment, so that not everything is exchanged though no call is open.
    pub fn delays(&self) -> bool {
        self.session().is_some_and(Exchange::delays)
    }

    pub(super) fn is_busy(&self) -> bool {
        !self.calls.is_empty()
            || self.session().is_some_and(|session| !session.is_idle() || session.sender.backlog() > 0)
    }

    /// Returns the server end's hello, while there is a session.
    pub fn peer(&self) -> Option<&Hello> {
        self.session().map(|session| &session.theirs)
    }

    /// Returns the sending end, while there is a session.
    pub fn sender(&self) -> Option<&Sender> {
        self.session().map(|session| &session.sender)
    }

    /// Returns the receiving end, while there is a session.
    pub fn receiver(&self) -> Option<&Receiver> {
        self.session().map(|session| &session.receiver)
    }

    fn session(&self) -> Option<&Exchange> {
        match &self.state {
            State::Live(session) => Some(session),
            _ => None,
        }
    }

    fn session_mut(&mut self) -> Option<&mut Exchange> {
        match &mut self.state {
            State::Live(session) => Some(session),
            _ => None,
        }
    }

    fn begin_at(&mut self, at_ms: u64) {
        self.calls.clear();
        self.state = State::Wanted(at_ms);
    }

    fn push(&mut self, bundle: Bundle) -> Action {
        let mut events = bundle.transactions.iter().flat_map(|transaction| &transaction.events);
        let declares = events.any(|event| event.kind == STREAM_DECLARED);
        self.call(Asked::Push { declares }, Call::Push(bundle))
    }

    fn call(&mut self, asked: Asked, call: Call) -> Action {
        self.last_call += 1;
        self.calls.insert(self.last_call, asked);
        Action::Call(self.last_call, call)
    }
}

//! A peer that this site dials: its connection, session, retries and status. Each has its own thread.
//!
//! Invariant: a failure ends this peer's session and is recorded with its reason. It affects nothing else.

use crate::peers::confirmation::{Confirmation, doubtful};
use crate::peers::connection::{Connection, ConnectionEvent};
use crate::peers::inbox::{Event, Inbox, Slot};
use crate::peers::now_ms;
use crate::peers::state::{Phase, States, refusal};
use gundb_core::Clock;
use gundb_core::bundle::{WireLimits, decode_answer, encode_question};
use gundb_core::sync::message::{Abridgement, Hello};
use gundb_replication::session::bridge::End;
use gundb_replication::session::client::CallId;
use gundb_replication::{
    ClientSession, LinkConfiguration, Next, Received, Request, Response, SessionError, SharedStore, StoreError,
};
use gundb_replication::{LinkKind, LinkState};
use gundb_transport::fault::Fault;
use gundb_transport::session::{Call, Function, PeerMessage};
use gundb_transport::supervisor::{ANSWER_MAX, Probation, Redial, Settle, Violations};
use gundb_transport::url::PeerUrl;
use gundb_trust::{Expected, tls};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::runtime::Handle;

/// Time for the connection to close when the thread stops.
const FAREWELL: Duration = Duration::from_millis(150);

/// Parameters of a dialled peer's thread.
pub(super) struct SessionWorker {
    pub(super) name: String,
    pub(super) url: PeerUrl,
    /// The key that the peer must have.
    pub(super) key: Option<Expected>,
    pub(super) gather_ms: u64,
    pub(super) store: SharedStore,
    pub(super) states: States,
    pub(super) network: Handle,
    pub(super) slot: Slot,
    pub(super) inbox: Inbox,
    pub(super) limits: WireLimits,
    pub(super) keep_alive: Duration,
    pub(super) reconnect_max: Duration,
}

/// State of a dialled peer's thread.
struct Peer {
    worker: SessionWorker,
    session: ClientSession,
    connection: Option<Connection>,
    /// Number of the last dial.
    number: u64,
    connected: Option<Instant>,
    /// Unanswered calls in order.
    asked: VecDeque<CallId>,
    /// Time of the peer's last answer, or of the first call after a pause.
    heard: Instant,
    redial: Redial,
    settle: Settle,
    confirmation: Confirmation,
    violations: Violations,
    is_paused: bool,
    probation: Probation,
}

/// The kind of error that has ended a connection.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Ending {
    /// The line has broken in a session.
    Break,
    /// One site has turned the other away.
    Denied,
    Failed,
}

impl SessionWorker {
    /// Runs until it is stopped.
    pub(super) fn run(self, configuration: LinkConfiguration) {
        let session =
            ClientSession::new(&self.name, configuration, self.limits).with_keys(self.key).gathering(self.gather_ms);
        Peer {
            worker: self,
            session,
            connection: None,
            number: 0,
            connected: None,
            asked: VecDeque::new(),
            heard: Instant::now(),
            redial: Redial::now(),
            settle: Settle::default(),
            confirmation: Confirmation::default(),
            violations: Violations::default(),
            is_paused: false,
            probation: Probation::default(),
        }
        .run();
    }
}

impl Peer {
    fn run(mut self) {
        loop {
            self.connect();
            let until = self.turn();
            let mut event = self.worker.inbox.take(until);
            while let Some(happened) = event {
                if matches!(happened, Event::Stop) {
                    return self.stop();
                }
                self.hear(happened);
                event = self.worker.inbox.take_now();
            }
        }
    }

    fn stop(mut self) {
        // Closing the connection ends the session.
        if self.connection.take().is_some() {
            std::thread::sleep(FAREWELL);
        }
    }

    /// Dials if an attempt is due.
    fn connect(&mut self) {
        if self.connection.is_some() || self.is_paused || Instant::now() < self.redial.at {
            return;
        }
        self.number += 1;
        let worker = &self.worker;
        let bytes_max = usize::try_from(worker.limits.bytes_max).unwrap_or(usize::MAX).saturating_add(1 << 20);
        let (url, slot) = (worker.url.clone(), worker.slot.clone());
        self.connection = Some(Connection::dial(&worker.network, url, bytes_max, worker.keep_alive, self.number, slot));
        worker.states.note(&worker.name, |state| state.phase = Phase::Connecting);
    }

    fn hear(&mut self, event: Event) {
        match event {
            Event::Connection(number, happened) if number == self.number && self.connection.is_some() => match happened
            {
                ConnectionEvent::Connected => {
                    self.connected = Some(Instant::now());
                    self.session.connected();
                }
                ConnectionEvent::Message(PeerMessage::News) => self.session.news_there(),
                ConnectionEvent::Message(PeerMessage::Reply { function, bytes, .. }) => self.replied(function, bytes),
                ConnectionEvent::Closed(fault) => self.closed(&fault),
            },
            Event::Connection(..) => {}
            Event::News => self.session.news_here(),
            Event::Configuration(configuration) => self.session.renew(configuration),
            Event::SyncNow => {
                self.session.news_here();
                self.session.news_there();
                self.session.report_now();
                self.session.ask_about_gap();
                self.session.hurry();
                self.confirmation.hurry();
                if self.connection.is_none() {
                    self.redial = Redial::now();
                }
            }
            Event::Stop => {}
        }
    }

    fn replied(&mut self, function: Function, bytes: Option<Vec<u8>>) {
        self.heard = Instant::now();
        if function == Function::Compare {
            return self.confirmed(bytes.unwrap_or_default());
        }
        let Some(call) = self.asked.pop_front() else {
            return self.failed("the peer sent an unexpected answer");
        };
        let size = bytes.as_ref().map_or(0, Vec::len) as u64;
        let response = match (function, bytes) {
            (Function::Hello, Some(bytes)) => Response::Hello(bytes),
            (Function::Push, Some(bytes)) => Response::Receipt(bytes),
            (Function::Pull, bytes) => Response::Bundle(bytes),
            (_, None) => return self.failed("the peer sent an empty answer"),
            (Function::Compare | Function::OtherRun, _) => {
                return self.failed("the peer sent an unexpected answer");
            }
        };
        if matches!(&response, Response::Hello(bytes) if !tls::begins_handshake(bytes)) {
            self.violations.begin_session();
        }
        let answered = self.session.receive(&*self.worker.store, call, response, now_ms());
        if !matches!(answered, Ok(Received::Nothing)) {
            self.settle.busy();
        }
        self.worker.states.note(&self.worker.name, |state| {
            state.bytes_received += size;
            if !matches!(answered, Ok(Received::Unproven) | Err(_)) {
                state.contact_ms = now_ms();
            }
            state.synced = false;
        });
        if let Err(error) = answered {
            return self.broken(&error);
        }
        if self.session.peer().is_some() && self.probation.answered(function == Function::Hello, self.age()) {
            self.note_working();
        }
        if function == Function::Hello
            && let Some(hello) = self.session.peer()
        {
            // Nothing was sent since the hello, so this is what the peer held.
            let held = self.session.peer_has();
            self.worker.states.note(&self.worker.name, |state| {
                state.hear(hello);
                state.held = held;
                state.times += 1;
            });
            self.note_link_state();
            if let Err(error) = self.note_filters(hello) {
                self.worker.states.note(&self.worker.name, |state| state.error = Some(error.to_string()));
            }
        }
    }

    fn note_link_state(&self) {
        self.worker.store.note_link_state(LinkState {
            peer: &self.worker.name,
            kind: LinkKind::Dialled,
            configuration: self.session.configuration(),
            hello: self.session.peer(),
            holds: self.session.peer_has(),
        });
    }

    /// Returns the time for which the connection has been established.
    fn age(&self) -> Duration {
        self.connected.map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// Records that the session works, which resolves the previous error.
    fn note_working(&self) {
        self.worker.states.note(&self.worker.name, |state| {
            (state.phase, state.error) = (Phase::Connected, None);
            state.is_denied = false;
        });
    }

    /// Takes the answer to the question of [`Peer::confirm`].
    fn confirmed(&mut self, bytes: Vec<u8>) {
        self.worker.states.note(&self.worker.name, |state| state.bytes_received += bytes.len() as u64);
        let read = || decode_answer(&self.session.guard().channel.open(bytes).ok()?, &self.worker.limits).ok();
        if !self.confirmation.answered(Instant::now(), read) {
            self.failed("the peer sent an unexpected answer");
        }
    }

    /// Asks the peer whether it has applied the events, if that is due.
    fn confirm(&mut self) -> Result<(), String> {
        let question = self.confirmation.question(Instant::now(), || doubtful(&self.session, &*self.worker.store));
        let question = question.map_err(|error| error.to_string())?;
        let Some((question, connection)) = question.zip(self.connection.as_ref()) else { return Ok(()) };
        let bytes = self.session.guard().channel.seal(encode_question(&question));
        self.worker.states.note(&self.worker.name, |state| state.bytes_sent += bytes.len() as u64);
        connection.call(Call { function: Function::Compare, argument: Some(bytes) }).map_err(|fault| sentence(&fault))
    }

    /// Stores a hello without its clock, if its filters are new. Retention waits for a peer that takes a stream.
    fn note_filters(&self, hello: &Hello) -> Result<(), StoreError> {
        // A courier of the same name would take this hello for its own.
        let (store, name) = (&self.worker.store, format!("{}/session", self.worker.name));
        let is_same = |last: Hello| (last.site, &last.push, &last.pull) == (hello.site, &hello.push, &hello.pull);
        if store.last_hello(&name)?.is_some_and(is_same) {
            return Ok(());
        }
        let filters = Hello { clock: Clock::new(), abridgement: Abridgement::None, transfers: None, ..hello.clone() };
        store.store_hello(&name, &filters)
    }

    /// Makes calls until the session needs none. Returns the time when it may need one again.
    fn turn(&mut self) -> Option<Instant> {
        loop {
            if self.connected.is_none() {
                return (self.connection.is_none() && !self.is_paused).then_some(self.redial.at);
            }
            if self.settle.take_due(Instant::now()) {
                self.session.news_there();
            }
            let store = Arc::clone(&self.worker.store);
            match self.session.next(&*store, now_ms()) {
                Ok(Next::Call(id, request)) => self.call(id, request),
                Ok(Next::Wait(until_ms)) => {
                    self.rest();
                    if self.connected.is_none() {
                        continue;
                    }
                    let due = until_ms.map(|until_ms| {
                        // If work is due but the session made no call, it waits for an answer, which will wake the
                        // thread.
                        let left_ms = until_ms.saturating_sub(now_ms());
                        Instant::now() + Duration::from_millis(if left_ms == 0 { 100 } else { left_ms })
                    });
                    let answer = (!self.asked.is_empty()).then(|| self.heard + ANSWER_MAX);
                    if answer.is_some_and(|until| until <= Instant::now()) {
                        self.failed(&format!("the peer did not answer within {} s", ANSWER_MAX.as_secs()));
                        continue;
                    }
                    let timers = [due, answer, self.settle.at(), self.confirmation.wakes_at(Instant::now())];
                    return timers.into_iter().flatten().min();
                }
                Ok(Next::Close(mismatch)) => self.failed(&format!("cannot start a session: {mismatch}")),
                Err(error) => self.broken(&error),
            }
        }
    }

    fn call(&mut self, id: CallId, request: Request) {
        let (function, argument) = match request {
            Request::Hello(bytes) => {
                // A session that restarts on the same connection ignores the answers to earlier calls.
                self.confirmation.begin_session();
                (Function::Hello, Some(bytes))
            }
            Request::Push(bytes) => (Function::Push, Some(bytes)),
            Request::Pull(bytes) => (Function::Pull, bytes),
        };
        let size = argument.as_ref().map_or(0, Vec::len) as u64;
        let Some(connection) = &self.connection else { return };
        match connection.call(Call { function, argument }) {
            Ok(()) => {
                if self.asked.is_empty() {
                    self.heard = Instant::now();
                }
                self.asked.push_back(id);
                self.worker.states.note(&self.worker.name, |state| state.bytes_sent += size);
            }
            Err(fault) => self.failed(&sentence(&fault)),
        }
    }

    /// Updates the status when the session has no calls to make. If no answers are outstanding, everything was
    /// exchanged.
    fn rest(&mut self) {
        if !self.asked.is_empty() || self.session.peer().is_none() {
            return;
        }
        self.settle.quiet(Instant::now());
        self.note_link_state();
        let holds_back = self.session.client().delays();
        if !holds_back && self.probation.idle() {
            self.note_working();
        }
        let (waits, holds) =
            (self.refusal().or_else(|| Some((self.session.withheld()?, false))), self.session.peer_has());
        let (waits, is_gap) = waits.unzip();
        let unsent_streams = match self.session.unsent_streams(&*self.worker.store) {
            Ok(streams) => streams,
            Err(error) => return self.failed(&error.to_string()),
        };
        let is_exchanged = !holds_back && waits.is_none();
        if is_exchanged && let Err(why) = self.confirm() {
            return self.failed(&why);
        }
        let (is_settled, unapplied) = (self.confirmation.is_settled(), self.confirmation.denial());
        self.worker.states.note(&self.worker.name, |state| {
            state.synced = is_exchanged && is_settled;
            // The verdict of an earlier session stands until the peer has been asked again.
            if state.synced {
                state.unapplied = unapplied;
            }
            (state.waits, state.is_gap) = (waits, is_gap == Some(true));
            state.unsent_streams = unsent_streams;
            if let Some(holds) = holds {
                state.holds = holds;
            }
        });
    }

    /// Describes an event that either side refused in this session, and says whether it only lacks an earlier one.
    fn refusal(&self) -> Option<(String, bool)> {
        let client = self.session.client();
        let there = client.sender().and_then(|sender| sender.refusal()).map(|refused| (End::There, refused));
        let (end, refused) = there.or_else(|| Some((End::Here, client.receiver()?.refusal()?)))?;
        Some((refusal(end, refused), refused.is_gap))
    }

    /// Ends the session after a malformed message or a store error.
    fn broken(&mut self, error: &SessionError) {
        if matches!(error, SessionError::Store(_)) {
            self.probation.failed(self.age());
        }
        let is_violation = matches!(error, SessionError::Malformed(_));
        if matches!(error, SessionError::Denied(_)) {
            return self.end(&error.to_string(), Ending::Denied);
        }
        let error = error.to_string();
        let pause = if is_violation { self.violations.add(&error) } else { None };
        let Some(reason) = pause else { return self.failed(&error) };
        self.failed(&format!("paused: {reason}"));
        self.is_paused = true;
        self.worker.states.note(&self.worker.name, |state| state.phase = Phase::Paused);
    }

    /// Handles the end of the connection. It is not an error if the peer only asks for a new hello, because its filters
    /// or its run have changed.
    fn closed(&mut self, fault: &Fault) {
        if !fault.begins_anew() || self.session.peer().is_none() {
            let transferring = self.connected.filter(|_| self.session.has_progressed() && self.session.is_busy());
            if matches!(fault, Fault::Peer { .. }) && self.session.peer().is_some() {
                self.probation.failed(self.age());
            }
            let ending = match fault {
                Fault::Lost { .. } if self.session.peer().is_some() => Ending::Break,
                _ if fault.needs_change() => Ending::Denied,
                _ => Ending::Failed,
            };
            self.end(&sentence(fault), ending);
            self.redial = transferring.and_then(|since| Redial::resuming(fault, since)).unwrap_or(self.redial);
            return;
        }
        self.away();
        self.worker.states.note(&self.worker.name, |state| {
            state.phase = Phase::Waiting;
            (state.synced, state.waits) = (false, None);
        });
    }

    /// Resets the session, and schedules the next dial.
    fn away(&mut self) {
        self.note_link_state();
        self.connection = None;
        self.session.closed();
        self.asked.clear();
        self.confirmation = Confirmation::default();
        self.settle.busy();
        self.redial.failed(self.age(), self.worker.reconnect_max);
        self.connected = None;
    }

    /// Ends the session and records the reason.
    fn failed(&mut self, why: &str) {
        self.end(why, Ending::Failed);
    }

    fn end(&mut self, why: &str, ending: Ending) {
        let has_progressed = (ending == Ending::Break).then(|| self.session.has_progressed());
        self.away();
        let name = self.worker.name.clone();
        let mut is_new = false;
        self.worker.states.note(&name, |state| {
            state.count_break(has_progressed);
            is_new = state.error.as_deref() != Some(why);
            state.phase = Phase::Waiting;
            (state.synced, state.waits) = (false, None);
            state.error = Some(why.to_owned());
            state.is_denied |= ending == Ending::Denied;
        });
        if is_new {
            self.worker.states.log(&name, why);
        }
    }
}

/// Formats a fault with its hint.
fn sentence(fault: &Fault) -> String {
    match fault.hint() {
        Some(hint) => format!("{fault}. {hint}"),
        None => fault.to_string(),
    }
}

//! One peer that this site connects to: its link, its session, its reconnection schedule and its status.
//!
//! Must hold: each read or import is a transaction of its own, and none is open while waiting for the network. A
//! problem with this peer ends its session and is recorded in its status; it affects nothing else.

use crate::catalog::{self, Peer, PeerFilters, PeerStatusUpdate};
use crate::error::{Result, internal};
use crate::log::run::now_ms;
use crate::replication;
use crate::replication::peer::Options;
use crate::settings;
use crate::worker::chore::log;
use crate::worker::compare::Comparisons;
use crate::worker::copy_detection::Inquiry;
use crate::worker::event_loop;
use crate::worker::store::Transactions;
use crate::worker::transaction::{TransactionError, transaction};
use crate::worker::violations;
use gundb_core::SiteId;
use gundb_core::sync::message::Hello;
use gundb_replication::session::client::CallId;
use gundb_replication::{ClientSession, LinkConfiguration, Next, Received, Request, Response, SessionError};
use gundb_transport::postgres::{Fault, Function, Link, Network, Target};
use gundb_transport::supervisor::{Probation, Redial, Settle, Violations};
use gundb_trust::tls;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::{Duration, Instant};

pub struct PeerConnection {
    peer: Peer,
    secret: Option<String>,
    /// While this site joins, the password of its code, and whether the next attempt uses it. Once the peer has
    /// admitted this site it takes only `secret`, and the answer that says so may have been lost.
    first_password: Option<(String, bool)>,
    target: core::result::Result<Arc<Target>, String>,
    link: Option<Link>,
    /// Time at which the link was established.
    connected: Option<Instant>,
    session: ClientSession,
    /// Unanswered calls, oldest first.
    asked: VecDeque<Asked>,
    comparisons: Comparisons,
    /// Set while the peer is only asked whether another copy of this site is running.
    inquiry: Option<Inquiry>,
    redial: Redial,
    /// Status changes that are not written yet; `has_note` says whether there are any.
    note: PeerStatusUpdate,
    has_note: bool,
    /// True until the note with the peer's hello is taken.
    pub has_new_hello: bool,
    /// True while somebody waits until everything is exchanged.
    is_awaited: bool,
    /// True if events were withheld at the last check.
    was_withheld: bool,
    /// True if everything was exchanged at the last check.
    is_quiet: bool,
    /// Time at which the idle session needs attention, in milliseconds since 1970.
    due_ms: Option<u64>,
    settle: Settle,
    probation: Probation,
    /// Error that was logged last.
    said: String,
    violations: Violations,
}

/// Origin of a call to the peer.
enum Asked {
    /// The session.
    Session(CallId),
    /// The comparison in progress.
    Comparison,
    /// The question whether another copy of this site is running.
    OtherRun,
}

fn blank(name: &str) -> PeerStatusUpdate {
    PeerStatusUpdate { name: name.to_owned(), ..PeerStatusUpdate::default() }
}

impl PeerConnection {
    pub fn new(peer: Peer, secret: Option<String>, configuration: LinkConfiguration) -> PeerConnection {
        let target = Target::parse(&peer.url).map(Arc::new).map_err(|error| error.told());
        let Options { key, gather_ms, .. } = Options::parse(&peer.options).unwrap_or_default();
        PeerConnection {
            note: blank(&peer.name),
            session: ClientSession::new(&peer.name, configuration, replication::limits())
                .with_keys(key)
                .gathering(gather_ms),
            first_password: None,
            peer,
            secret,
            target,
            link: None,
            connected: None,
            asked: VecDeque::new(),
            comparisons: Comparisons::default(),
            inquiry: None,
            redial: Redial::now(),
            has_note: false,
            has_new_hello: false,
            is_awaited: false,
            was_withheld: false,
            is_quiet: false,
            due_ms: None,
            settle: Settle::default(),
            probation: Probation::default(),
            said: String::new(),
            violations: Violations::default(),
        }
    }

    /// Makes the connection try the password of a code first.
    pub fn joining(self, password: Option<String>) -> PeerConnection {
        PeerConnection { first_password: password.map(|password| (password, true)), ..self }
    }

    /// Returns whether the connection has this configuration.
    pub fn is_of(&self, peer: &Peer, secret: Option<&str>) -> bool {
        self.peer == *peer && self.secret.as_deref() == secret
    }

    /// Restarts the session if this site's identity, its run or the link configuration has changed, or if the site
    /// no longer holds all that it has told the peer.
    pub fn renew_if_changed(&mut self, own: (SiteId, u64), configuration: LinkConfiguration, has_lost_events: bool) {
        let is_own = self.session.spoke_as().is_none_or(|(site, run)| (site, run.number()) == own);
        if !is_own || has_lost_events || *self.session.configuration() != configuration {
            self.session.renew(configuration);
        }
        // Its next step asks whether the peer is still let in.
        self.mark_busy();
    }

    /// Restricts the connection to the question whether another copy of this site is running, until
    /// [`PeerConnection::start_exchange`].
    pub fn ask_first(&mut self) {
        self.inquiry = Some(Inquiry::default());
    }

    /// Returns the state of that question, if it is being asked.
    pub fn inquiry(&self) -> Option<&Inquiry> {
        self.inquiry.as_ref()
    }

    /// Begins to exchange events.
    pub fn start_exchange(&mut self) {
        if self.inquiry.take().is_some() && self.connected.is_some() {
            self.session.connected();
            self.mark_busy();
        }
    }

    pub fn link(&self) -> Option<Link> {
        self.link
    }

    /// Connects, if it is time to.
    pub fn connect(&mut self, network: &mut Network, now: Instant) -> Result<()> {
        if self.link.is_some() || now < self.redial.at {
            return Ok(());
        }
        let target = match &self.target {
            Ok(target) => Arc::clone(target),
            Err(why) => {
                let why = why.clone();
                return self.failed(network, why, now);
            }
        };
        let first = self.first_password.clone().and_then(|(password, is_next)| is_next.then_some(password));
        match network.connect(target, first.or_else(|| self.secret.clone()), settings::keep_alive()) {
            Ok(link) => {
                self.link = Some(link);
                self.noted().state = Some("connecting");
                Ok(())
            }
            Err(refusal) => self.failed(network, refusal.to_string(), now),
        }
    }

    /// Requests an exchange of everything now.
    pub fn sync_now(&mut self) {
        self.is_awaited = true;
        // A refusal that is not recorded yet is older than this request, and must not end its wait.
        self.note.is_refused = false;
        self.mark_busy();
        if self.link.is_none() {
            self.redial = Redial::now();
        }
        self.session.news_here();
        self.session.news_there();
        self.session.report_now();
        self.session.ask_about_gap();
        self.session.hurry();
    }

    /// Queues a comparison; its result is stored under the token.
    pub fn compare(&mut self, token: i64) -> Result<()> {
        self.comparisons.ask(token);
        if self.connected.is_some() { Ok(()) } else { self.comparisons.fail("it is not connected") }
    }

    /// Asks the peer to flush its log, and to say what it holds.
    pub fn flush(&mut self) {
        self.session.hurry();
        self.comparisons.ask_flush(&self.peer.name);
    }

    /// Records that something was committed here.
    pub fn news_here(&mut self) {
        self.session.news_here();
        self.mark_busy();
    }

    /// Records that the peer has news.
    pub fn news_there(&mut self) {
        self.session.news_there();
        self.mark_busy();
    }

    /// Records that the link is established.
    pub fn connected(&mut self, now: Instant) {
        self.connected = Some(now);
        match &mut self.inquiry {
            Some(inquiry) => inquiry.connected(now),
            None => self.session.connected(),
        }
        self.mark_busy();
    }

    /// Records that the link was closed.
    pub fn closed(&mut self, network: &mut Network, fault: &Fault, now: Instant) -> Result<()> {
        if let (Fault::Password { .. }, Some((_, is_next))) = (fault, &mut self.first_password) {
            *is_next = !*is_next;
            if !*is_next {
                self.close(network);
                return Ok(());
            }
        }
        // The peer's link configuration or its run has changed. This is no error; the next hello carries the new state.
        if fault.begins_anew() && self.session.peer().is_some() {
            let said = self.note.error.take();
            let comparisons = self.comparisons.for_next_session();
            self.failed(network, fault.told(), now)?;
            self.note.error = said;
            self.comparisons = comparisons;
            return Ok(());
        }
        let transferring = self.connected.filter(|_| self.session.has_progressed() && self.session.is_busy());
        if matches!(fault, Fault::Peer { .. }) && self.session.peer().is_some() {
            self.probation.failed(self.age(now));
        }
        self.failed(network, fault.told(), now)?;
        self.redial = transferring.and_then(|since| Redial::resuming(fault, since)).unwrap_or(self.redial);
        self.note.is_refused = fault.needs_change();
        Ok(())
    }

    /// Ends the session and records the error. The peer is dialled again after a pause.
    pub fn failed(&mut self, network: &mut Network, why: String, now: Instant) -> Result<()> {
        self.close(network);
        if event_loop::is_stopped() {
            // The failed statement was cancelled by the shutdown request.
            return Ok(());
        }
        self.comparisons.fail(&why)?;
        self.inquiry.iter_mut().for_each(Inquiry::failed);
        self.redial.failed(self.age(now), settings::reconnect_max());
        self.connected = None;
        let note = self.noted();
        note.state = Some("waiting");
        (note.error, note.is_gap) = (Some(why.clone()), false);
        if self.said != why {
            let name = &self.peer.name;
            log(format!("gundb: no session with peer \"{name}\": {why}"))?;
            self.said = why;
        }
        Ok(())
    }

    /// Ends the session because a local transaction failed. If the transaction was cancelled, this is no error and the
    /// peer is dialled again at once.
    fn transaction_failed(&mut self, network: &mut Network, trouble: TransactionError, now: Instant) -> Result<()> {
        if !trouble.is_cancel() {
            self.probation.failed(self.age(now));
            return self.failed(network, trouble.message, now);
        }
        self.close(network);
        self.connected = None;
        self.redial = Redial::now();
        Ok(())
    }

    /// Returns the time for which the link has been established.
    fn age(&self, now: Instant) -> Duration {
        self.connected.map_or(Duration::ZERO, |since| now - since)
    }

    /// Records that the session works, which resolves the previous error.
    fn note_working(&mut self) {
        self.said.clear();
        let note = self.noted();
        (note.state, note.error) = (Some("connected"), None);
    }

    /// Ends the session without recording an error.
    pub fn close(&mut self, network: &mut Network) {
        if let Some(link) = self.link.take() {
            network.close(link);
        }
        self.session.closed();
        self.asked.clear();
    }

    /// Handles the peer's reply to the oldest unanswered call.
    pub fn replied(
        &mut self,
        network: &mut Network,
        function: Function,
        bytes: Option<Vec<u8>>,
        took: Duration,
        now: Instant,
    ) -> Result<()> {
        let call = match self.asked.pop_front() {
            Some(Asked::Session(call)) => call,
            Some(Asked::Comparison) => {
                let opened = self.session.guard().channel.open_optional(bytes);
                let opened = opened.map_err(|why| format!("invalid answer from the peer: {why}"));
                return match opened
                    .and_then(|bytes| self.comparisons.answered(self.session.configuration(), bytes.as_deref()))
                {
                    Ok(()) => Ok(()),
                    Err(why) => self.failed(network, why, now),
                };
            }
            Some(Asked::OtherRun) => {
                self.inquiry.iter_mut().for_each(|inquiry| inquiry.answered(bytes.as_deref(), now));
                return Ok(());
            }
            None => return self.failed(network, "the peer sent an unexpected answer".to_owned(), now),
        };
        let size = bytes.as_ref().map_or(0, Vec::len) as u64;
        let time_ms = now_ms();
        let response = match (function, bytes) {
            (Function::Hello, Some(bytes)) => {
                if !tls::begins_handshake(&bytes) {
                    self.violations.begin_session();
                }
                Response::Hello(bytes)
            }
            (Function::Push, Some(bytes)) => Response::Receipt(bytes),
            (Function::Pull, bytes) => Response::Bundle(bytes),
            _ => return self.failed(network, "the peer sent an empty answer".to_owned(), now),
        };
        let received = match self.session.receive(&Transactions::default(), call, response, time_ms) {
            Ok(received) => received,
            Err(why) => return self.session_failed(network, why, now),
        };
        if let Received::Hello(hello) = &received {
            self.greeted(hello, took, time_ms);
            self.first_password = None;
            if let Err(trouble) = transaction(|| begin(&self.peer, hello)) {
                return self.transaction_failed(network, trouble, now);
            }
        }
        let is_greeted = function == Function::Hello && self.session.peer().is_some();
        if self.session.peer().is_some() && self.probation.answered(is_greeted, self.age(now)) {
            self.note_working();
        }
        let exchanged = self.session.take_exchanged();
        let note = self.noted();
        note.is_contact |= received != Received::Unproven;
        note.bytes_received += size;
        note.events_received += exchanged.received;
        if let Some(refused) = exchanged.refused_there.first() {
            let more = exchanged.refused_there.len() - 1;
            let more = if more > 0 { format!(", and {more} more") } else { String::new() };
            note.error = Some(format!("refused there, {}{more}", refused.reason));
            note.is_gap = refused.is_gap;
        }
        if is_greeted {
            // Recorded also before everything is exchanged, so that a site that catches up shows its progress.
            let holds = self.session.peer_has();
            self.noted().holds = holds;
            self.has_new_hello = true;
        }
        Ok(())
    }

    fn session_failed(
        &mut self,
        network: &mut Network,
        why: SessionError<TransactionError>,
        now: Instant,
    ) -> Result<()> {
        match why {
            SessionError::Store(trouble) => self.transaction_failed(network, trouble, now),
            SessionError::Malformed(why) => {
                let why = format!("invalid answer from the peer: {why}");
                self.report_violation(&why)?;
                self.failed(network, why, now)
            }
            other => {
                self.failed(network, other.to_string(), now)?;
                self.note.is_refused = matches!(other, SessionError::Denied(_));
                Ok(())
            }
        }
    }

    /// Records the peer's hello.
    fn greeted(&mut self, hello: &Hello, took: Duration, time_ms: u64) {
        let note = self.noted();
        note.site = Some(hello.site);
        note.run = Some(hello.run);
        note.site_name = Some(hello.name.clone());
        note.software = Some(hello.software.clone());
        note.round_trip_ms = Some(took.as_secs_f64() * 1_000.0);
        let asked_ms = time_ms.saturating_sub(took.as_millis() as u64 / 2);
        note.skew_ms = Some(hello.now_ms as i64 - asked_ms as i64);
        note.filters = Some(PeerFilters::of(hello));
    }

    /// Takes the session's next step. Returns false if there is none now.
    pub fn step(&mut self, network: &mut Network, store: &Transactions, now: Instant) -> Result<bool> {
        if self.connected.is_none() {
            return Ok(false);
        }
        if let Some(inquiry) = &mut self.inquiry {
            if !inquiry.take_due(now) {
                return Ok(false);
            }
            let question = transaction(replication::copy_detection::question)?;
            return self.ask(network, Asked::OtherRun, Function::OtherRun, Some(question), now).map(|()| true);
        }
        if self.session.peer().is_some()
            && let Some(question) = self.comparisons.question()
        {
            let question = self.session.guard().channel.seal(question);
            return self.ask(network, Asked::Comparison, Function::Compare, Some(question), now).map(|()| true);
        }
        if self.is_quiet && self.settle.take_due(now) {
            self.session.news_there();
            self.is_quiet = false;
        }
        let time_ms = now_ms();
        if self.is_quiet && self.due_ms.is_none_or(|at_ms| at_ms > time_ms) {
            return Ok(false);
        }
        let next = match self.session.step(store, time_ms) {
            Ok(Some(Next::Wait(due_ms))) => {
                self.mark_idle(due_ms, now);
                return Ok(false);
            }
            Ok(next) => next,
            Err(why) => return self.session_failed(network, why, now).map(|()| true),
        };
        self.is_quiet = false;
        match next {
            Some(Next::Call(call, request)) => self.call(network, call, request, now)?,
            Some(Next::Close(mismatch)) => self.failed(network, mismatch.to_string(), now)?,
            _ => self.judge()?,
        }
        Ok(true)
    }

    /// Records which events of the last delivery were refused.
    fn judge(&mut self) -> Result<()> {
        let refused = self.session.take_exchanged().refused_here;
        for (at, refusal) in refused.iter().enumerate() {
            let why = format!("refused an event: {}", refusal.problem);
            if violations::is_one(&refusal.problem) {
                self.report_violation(&why)?;
            }
            if at == 0 {
                let more = refused.len() - 1;
                let more = if more > 0 { format!(", and {more} more: see gundb.pending") } else { String::new() };
                let note = self.noted();
                (note.error, note.is_gap) = (Some(why + &more), refusal.problem.lacks_earlier());
            }
        }
        Ok(())
    }

    /// Counts a protocol violation of the peer, and pauses the peer after too many.
    fn report_violation(&mut self, why: &str) -> Result<()> {
        let Some(reason) = self.violations.add(why) else { return Ok(()) };
        let name = &self.peer.name;
        transaction(|| replication::pause(name, &reason))?;
        log(format!("gundb: peer \"{name}\" is paused: {reason}"))
    }

    fn call(&mut self, network: &mut Network, call: CallId, request: Request, now: Instant) -> Result<()> {
        let (function, bytes) = match request {
            Request::Hello(bytes) => (Function::Hello, Some(bytes)),
            Request::Push(bytes) => (Function::Push, Some(bytes)),
            Request::Pull(bytes) => (Function::Pull, bytes),
        };
        self.noted().events_sent += self.session.take_exchanged().sent;
        self.ask(network, Asked::Session(call), function, bytes, now)
    }

    fn ask(
        &mut self,
        network: &mut Network,
        asked: Asked,
        function: Function,
        bytes: Option<Vec<u8>>,
        now: Instant,
    ) -> Result<()> {
        let link = self.link.ok_or_else(|| internal("a session without a link"))?;
        self.noted().bytes_sent += bytes.as_ref().map_or(0, Vec::len) as u64;
        match network.call(link, function, bytes) {
            Ok(()) => {
                self.asked.push_back(asked);
                Ok(())
            }
            Err(refusal) => self.failed(network, refusal.to_string(), now),
        }
    }

    /// Marks the session idle until `due_ms`; perhaps everything is exchanged as well.
    fn mark_idle(&mut self, due_ms: Option<u64>, now: Instant) {
        self.due_ms = due_ms;
        if self.is_quiet || !self.asked.is_empty() || self.session.peer().is_none() {
            return;
        }
        if !self.session.client().delays() && self.probation.idle() {
            self.note_working();
        }
        let session = self.session.client();
        let holds_back = session.delays();
        let refused_there = session.sender().and_then(|sender| sender.refusal());
        let refused_here = session.receiver().and_then(|receiver| receiver.refusal());
        let is_gap = refused_there.or(refused_here).is_some_and(|refused| refused.is_gap);
        let refusal = match (refused_there, refused_here) {
            (Some(refused), _) => Some(format!("refused there, {}", refused.reason)),
            (None, Some(refused)) => Some(format!("refused {}", refused.reason)),
            (None, None) => None,
        };
        self.is_quiet = true;
        self.settle.quiet(now);
        if !holds_back {
            let holds = self.session.peer_has();
            let (is_awaited, withheld) = (self.is_awaited, self.session.withheld());
            if core::mem::replace(&mut self.was_withheld, withheld.is_some()) && withheld.is_none() {
                self.note_working();
            }
            let note = self.noted();
            note.is_synced = refusal.is_none() && withheld.is_none();
            // Waiting does not help before the peer is updated.
            note.is_refused |= withheld.is_some();
            note.holds = holds;
            // Somebody who waits for a complete exchange is told why it is incomplete.
            if note.error.is_none() {
                note.is_gap = is_gap && is_awaited;
                note.error = refusal.filter(|_| is_awaited).or(withheld);
            }
        }
    }

    /// Marks the session busy: there may be more to exchange.
    fn mark_busy(&mut self) {
        self.is_quiet = false;
        self.settle.busy();
        self.note.is_synced = false;
        self.note.is_refused &= self.session.withheld().is_none();
    }

    fn noted(&mut self) -> &mut PeerStatusUpdate {
        self.has_note = true;
        &mut self.note
    }

    /// Returns whether there are status changes to write, and whether somebody waits for them.
    pub fn has_note(&self) -> (bool, bool) {
        (self.has_note, self.has_note && self.is_awaited && (self.note.is_synced || self.note.is_refused))
    }

    /// Takes the status changes to write.
    pub fn take_note(&mut self) -> Option<PeerStatusUpdate> {
        self.has_new_hello = false;
        if !core::mem::take(&mut self.has_note) {
            return None;
        }
        if self.note.is_synced || self.note.is_refused {
            self.is_awaited = false;
        }
        let fresh = blank(&self.peer.name);
        Some(core::mem::replace(&mut self.note, fresh))
    }

    /// Returns the time until the connection needs attention even if nothing happens.
    pub fn wakes_in(&self, now: Instant) -> Option<Duration> {
        if self.link.is_none() {
            return Some(self.redial.at.saturating_duration_since(now));
        }
        if let Some(inquiry) = &self.inquiry {
            return inquiry.wakes_in(now);
        }
        // Overdue steps wait for an answer, which wakes the worker by itself.
        let settle = self.settle.at().filter(|_| self.is_quiet).map(|at| at.saturating_duration_since(now));
        let due_ms = if self.is_quiet { self.due_ms } else { self.session.client().wakes_at(now_ms()) };
        let due = due_ms.map(|at_ms| {
            let left_ms = at_ms.saturating_sub(now_ms());
            Duration::from_millis(if left_ms == 0 { 100 } else { left_ms })
        });
        settle.into_iter().chain(due).min()
    }
}

/// Begins a session: discards parts that cannot be resumed, and trusts the peer's definitions if events of
/// any site are accepted from it.
fn begin(peer: &Peer, theirs: &Hello) -> Result<()> {
    catalog::delete_unlisted_parts(&peer.name)?;
    if peer.accepts_any { catalog::add_definers(&[theirs.site]) } else { Ok(()) }
}

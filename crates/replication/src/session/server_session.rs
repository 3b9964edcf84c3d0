//! The server end of a session, over a store. Calls and answers are bytes, whatever carries them.
//!
//! Invariant: a session lives as long as its answers stand. Any error ends it, and the client begins anew with a hello.

use std::cell::{OnceCell, RefCell};

use crate::replication_set::{Page, Query};
use crate::reports::SentReports;
use crate::session::abridgement::Hellos;
use crate::session::handshake::{Arrival, Guard};
use crate::session::negotiation::{Accepted, Acceptor};
use crate::session::receiver::{Check, LocalState};
use crate::session::sender::BUNDLE_BYTES;
use crate::session::server::{Pulled, Server};
use crate::signatures::Signer;
use crate::{LinkConfiguration, Origin, SessionError, Store, withheld};
use gundb_core::apply::{Refusal, Verdict};
use gundb_core::bundle::{
    Bundle, Frame, Kind, SignedBundle, WireLimits, decode_receipt, decode_reports, decode_signed_bundle, encode_bundle,
    encode_hello, encode_receipt, encode_reports,
};
use gundb_core::sync::message::{Hello, Mismatch, Receipt, Refused};
use gundb_core::{Clock, Epoch, StreamId};
use gundb_trust::AuthMethod;

/// The server end of one connection.
#[derive(Debug)]
pub struct ServerSession {
    configuration: LinkConfiguration,
    limits: WireLimits,
    origin: Origin,
    way: AuthMethod,
    acceptor: Acceptor,
    session: Option<OpenSession>,
    guard: Guard,
    exchanged: Exchanged,
}

/// Number of events that a session has exchanged, and the last refusals.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Exchanged {
    /// Events in bundles that were sent.
    pub sent: u64,
    /// Events in bundles that came, known ones included.
    pub received: u64,
    /// Refusals of the last delivery, except for gaps: those events are sent again.
    pub refused_here: Vec<Refusal>,
    /// Refusals in the other end's last receipt. Only [`ClientSession`](crate::ClientSession) sets this.
    pub refused_there: Vec<Refused>,
}

impl Exchanged {
    pub(super) fn judged(&mut self, verdicts: &[Verdict]) {
        let refusal = |verdict: &Verdict| match verdict {
            Verdict::Refuse(refusal) if !refusal.problem.is_gap() => Some(refusal.clone()),
            _ => None,
        };
        self.refused_here = verdicts.iter().filter_map(refusal).collect();
    }
}

#[derive(Debug)]
struct OpenSession {
    server: Server,
    origin: Origin,
    theirs: Hello,
    told: SentReports,
    signer: Signer,
    /// A bundle that was announced, for the next pull.
    announced: Option<SignedBundle>,
}

/// The store as the receiving end of a session reads it. Nothing is read unless it is asked for, and the clock is read
/// once.
pub(super) struct StoreState<'a, S: Store + ?Sized> {
    store: &'a S,
    clock: OnceCell<Clock>,
    error: RefCell<Option<S::Error>>,
}

impl<'a, S: Store + ?Sized> StoreState<'a, S> {
    pub(super) fn of(store: &'a S) -> Self {
        StoreState { store, clock: OnceCell::new(), error: RefCell::new(None) }
    }

    /// Returns the error if something could not be read. Decisions made with this state are then void.
    pub(super) fn checked(self) -> Result<(), SessionError<S::Error>> {
        self.error.into_inner().map_or(Ok(()), |error| Err(SessionError::Store(error)))
    }

    fn or_note<T: Default>(&self, read: Result<T, S::Error>) -> T {
        read.unwrap_or_else(|error| {
            self.error.replace(Some(error));
            T::default()
        })
    }
}

impl<S: Store + ?Sized> LocalState for StoreState<'_, S> {
    fn clock(&self) -> Clock {
        self.clock.get_or_init(|| self.or_note(self.store.clock())).clone()
    }

    fn stream_name(&self, stream: StreamId) -> Option<String> {
        self.or_note(self.store.stream_name(stream))
    }

    fn epoch_clock(&self, epoch: &Epoch) -> Option<Clock> {
        self.or_note(self.store.epoch_clock(epoch))
    }
}

impl ServerSession {
    /// Returns an end without a session, for a connection that `peer` has opened.
    pub fn new(peer: &str, configuration: LinkConfiguration, limits: WireLimits) -> ServerSession {
        let origin = Origin { peer: peer.to_owned(), accept: configuration.accept };
        let (way, guard) = (AuthMethod::Grant(peer.to_owned()), Guard::default());
        let (acceptor, exchanged) = Default::default();
        ServerSession { configuration, limits, origin, way, acceptor, session: None, guard, exchanged }
    }

    /// Returns an end for a connection without a grant. It lets in only invited sites, on the terms of their codes.
    pub fn for_invited(limits: WireLimits) -> ServerSession {
        ServerSession { way: AuthMethod::Key, ..ServerSession::new("", LinkConfiguration::all(), limits) }
    }

    /// Returns the name of the grant or of the invited site.
    pub fn name(&self) -> &str {
        &self.origin.peer
    }

    /// Returns the session's guard: to set it after [`ServerSession::begin`], and for messages beside the session's.
    pub fn guard(&mut self) -> &mut Guard {
        &mut self.guard
    }

    /// Begins a session, and ends the one before. Takes the client's hello and returns the server's. With TLS, a call
    /// that begins the handshake comes first.
    pub fn hello<S: Store + ?Sized>(
        &mut self,
        store: &S,
        hello: &[u8],
        now_ms: u64,
    ) -> Result<Vec<u8>, SessionError<S::Error>> {
        self.session = None;
        let caller = match self.acceptor.accept(store, hello, &self.limits)? {
            Accepted::Flight(flight) => return Ok(flight),
            Accepted::Hello(caller) => caller,
        };
        let arrival = Arrival::new(store, caller, (self.way.clone(), None), self.origin.accept)?;
        if let Some(terms) = arrival.terms() {
            self.configuration = LinkConfiguration::of_terms(terms)?;
            self.origin = Origin { peer: terms.name.clone(), accept: self.configuration.accept };
        }
        let theirs = arrival.hello().clone();
        // Two sites may connect under one name.
        let origin = Origin { peer: format!("{}/{}", self.origin.peer, theirs.site), ..self.origin.clone() };
        let mine = self.configuration.session_hello(store, &origin.peer, now_ms).map_err(SessionError::Store)?;
        let mine = arrival.greet(mine);
        let Hellos { mine, theirs, answer } =
            Hellos::new(store, mine, theirs, &self.limits).map_err(SessionError::Store)?;
        self.begin_as(origin, &mine, theirs)?;
        let answer =
            self.answer_hello(store, answer).map_err(SessionError::Store).and_then(|mine| Ok(arrival.answer(mine)?));
        let answer = answer.inspect_err(|_| self.session = None)?;
        self.guard = answer.1;
        Ok(answer.0)
    }

    /// Returns true between the two calls of a TLS handshake, while the client is unknown.
    pub fn is_handshaking(&self) -> bool {
        self.acceptor.is_handshaking()
    }

    /// Encodes this site's hello for the session that has just begun, with a notice if events are [withheld].
    pub fn answer_hello<S: Store + ?Sized>(&mut self, store: &S, mut mine: Hello) -> Result<Vec<u8>, S::Error> {
        // On a bad line, no other call may get through.
        self.session.iter_mut().try_for_each(|session| session.note_transfers(store))?;
        if let Some(session) = self.session.as_ref().filter(|session| withheld::notice(&session.theirs).is_some()) {
            let sender = session.server.sender();
            let query =
                Query::Next { after: sender.receiver_has(), scope: sender.scope().clone(), bytes_max: BUNDLE_BYTES };
            if let Page::Transactions { withheld, holes, .. } = store.read(&query)?
                && (withheld.is_some() || holes.iter().any(|hole| !hole.is_taken()))
            {
                mine = withheld::with_notice(mine, withheld::notice(&session.theirs));
            }
        }
        Ok(encode_hello(&mine))
    }

    /// Begins a session for which both hellos have already been exchanged.
    pub fn begin(&mut self, mine: &Hello, theirs: Hello) -> Result<(), Mismatch> {
        self.begin_as(self.origin.clone(), mine, theirs)
    }

    fn begin_as(&mut self, origin: Origin, mine: &Hello, theirs: Hello) -> Result<(), Mismatch> {
        self.session = None;
        let server = Server::hello(mine, &theirs)?;
        let theirs = Hello { clock: Clock::new(), ..theirs };
        let signer = Signer::for_session(&theirs.signing);
        self.session =
            Some(OpenSession { server, origin, theirs, told: SentReports::default(), signer, announced: None });
        Ok(())
    }

    /// Takes a bundle and returns the receipt.
    pub fn push<S: Store + ?Sized>(&mut self, store: &S, bundle: &[u8]) -> Result<Vec<u8>, SessionError<S::Error>> {
        let mut session = self.session.take().ok_or(SessionError::NoSession)?;
        self.guard.check(store)?;
        let bundle = decode_signed_bundle(&self.guard.channel.open(bundle)?, &self.limits)?;
        self.guard.allow(&bundle)?;
        self.exchanged.received += bundle.event_count();
        let mut receipt = session.push(store, &self.guard, bundle, &mut self.exchanged)?;
        // The client lacks that event, so refusing it stops nothing; but the client shows the reason.
        receipt.refusals.extend(session.server.sender().withheld());
        self.session = Some(session);
        Ok(self.guard.channel.seal(encode_receipt(&receipt)))
    }

    /// Returns a bundle, or nothing. Takes a receipt for earlier bundles. For reports in its place, returns reports.
    pub fn pull<S: Store + ?Sized>(
        &mut self,
        store: &S,
        receipt: Option<&[u8]>,
        now_ms: u64,
    ) -> Result<Option<Vec<u8>>, SessionError<S::Error>> {
        let mut session = self.session.take().ok_or(SessionError::NoSession)?;
        self.guard.check(store)?;
        let message = self.guard.channel.open_optional(receipt)?;
        if let Some(bytes) =
            message.as_ref().filter(|bytes| Frame::read(bytes).is_ok_and(|frame| frame.kind == Kind::Reports))
        {
            let (reports, mut news) = (decode_reports(bytes, &self.limits)?, Vec::new());
            if self.guard.is_proven() {
                let (site, accept) = (session.theirs.site, session.origin.accept);
                session.told.take(store, (site, accept), reports, None).map_err(SessionError::Store)?;
                news = session.told.news(store, accept, (&session.theirs).into()).map_err(SessionError::Store)?;
            }
            self.session = Some(session);
            return Ok(Some(self.guard.channel.seal(encode_reports(news))));
        }
        let receipt = message.map(|bytes| decode_receipt(&bytes, &self.limits)).transpose()?;
        let bundle = if self.guard.is_mute() { None } else { session.pull(store, receipt.as_ref(), now_ms)? };
        self.session = Some(session);
        self.exchanged.sent += bundle.as_ref().map_or(0, |bundle| bundle.event_count());
        let message = bundle.map(|bundle| encode_bundle(&bundle, self.configuration.compression));
        Ok(self.guard.channel.seal_optional(message))
    }

    /// Returns the link configuration of the session.
    pub fn configuration(&self) -> &LinkConfiguration {
        &self.configuration
    }

    /// Returns the client's hello, without its clock, while there is a session.
    pub fn peer(&self) -> Option<&Hello> {
        self.session.as_ref().map(|session| &session.theirs)
    }

    /// Returns the events that the client has, by all that it said. None without a session, and until the client has
    /// completed an abridged hello.
    pub fn peer_has(&self) -> Option<Clock> {
        self.session.as_ref().filter(|_| !self.awaits_holds()).map(|session| session.server.sender().receiver_has())
    }

    /// Returns true while a bundle with events awaits its receipt.
    pub fn has_in_flight(&self) -> bool {
        self.session.as_ref().is_some_and(|session| session.server.sender().has_in_flight())
    }

    /// Returns true while the client has not completed its abridged hello.
    pub fn awaits_holds(&self) -> bool {
        self.session.as_ref().is_some_and(|session| session.server.sender().awaits_holds())
    }

    /// Returns the reason why events are [withheld] from the client, held up after a restore, or stopped by row
    /// security, if any are.
    pub fn withheld(&self) -> Option<String> {
        let sender = self.session.as_ref()?.server.sender();
        let withheld = sender.withheld().map(|withheld| withheld.reason);
        withheld.or_else(|| self.guard.obstacle()).or_else(|| sender.stopped_stream())
    }

    /// Returns the events exchanged since the last call.
    pub fn take_exchanged(&mut self) -> Exchanged {
        std::mem::take(&mut self.exchanged)
    }
}

impl OpenSession {
    fn note_transfers<S: Store + ?Sized>(&mut self, store: &S) -> Result<(), S::Error> {
        self.server.take_changes().into_iter().try_for_each(|change| store.note_transfer(&self.origin.peer, change))
    }

    fn push<S: Store + ?Sized>(
        &mut self,
        store: &S,
        guard: &Guard,
        bundle: SignedBundle,
        exchanged: &mut Exchanged,
    ) -> Result<Receipt, SessionError<S::Error>> {
        self.note_transfers(store).map_err(SessionError::Store)?;
        let local = StoreState::of(store);
        let check = self.server.push(bundle, &local);
        local.checked()?;
        let receipt = match check {
            Check::Answer(receipt) => Some(receipt),
            Check::Stage(stage) => {
                guard.stage(store, &self.origin, stage).map_err(SessionError::Store)?;
                self.server.staged()
            }
            Check::Apply(delivery) => {
                let verdicts = guard.apply(store, &self.origin, delivery).map_err(SessionError::Store)?;
                exchanged.judged(&verdicts);
                self.server.applied(&verdicts)
            }
        };
        self.note_transfers(store).map_err(SessionError::Store)?;
        receipt.ok_or(SessionError::NoSession)
    }

    fn pull<S: Store + ?Sized>(
        &mut self,
        store: &S,
        receipt: Option<&Receipt>,
        now_ms: u64,
    ) -> Result<Option<SignedBundle>, SessionError<S::Error>> {
        if let Some(bundle) = self.announced.take() {
            receipt.into_iter().for_each(|receipt| self.server.receipt(receipt, now_ms));
            return Ok(Some(bundle));
        }
        let mut pulled = self.server.pull(receipt, now_ms);
        loop {
            match pulled {
                Pulled::Read(query) => {
                    let page = self.signer.read(store, &query).map_err(SessionError::Store)?;
                    pulled = self.server.read(page, now_ms);
                }
                Pulled::Answer(bundle) => return self.answer(store, bundle).map_err(SessionError::Store),
            }
        }
    }

    fn answer<S: Store + ?Sized>(
        &mut self,
        store: &S,
        bundle: Option<Bundle>,
    ) -> Result<Option<SignedBundle>, S::Error> {
        let begins_transfer = self.server.sender().begins_transfer();
        self.note_transfers(store)?;
        let Some(bundle) = bundle else { return Ok(None) };
        let bundle = SignedBundle { backlog: self.server.sender().backlog(), ..self.signer.attach(bundle) };
        if !(begins_transfer && store.is_database() && self.theirs.transfers.is_some()) {
            return Ok(Some(bundle));
        }
        // A database commits after it has sent the answer, so a break would roll the record of the transfer back.
        Ok(Some(self.announced.insert(bundle).announcement()))
    }
}

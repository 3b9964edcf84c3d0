//! The client end of a session, over a store: it asks for calls, and takes their answers, as bytes.
//!
//! To drive it: report what happened, then make the calls that [`ClientSession::next`] asks for until it returns
//! [`Next::Wait`]. Then wait for an answer, for news of the store ([`Store::listen`]) or of the server end, or for the
//! time in [`Next::Wait`]. Calls must be made, and answered, in order.

use crate::replication_set::Page;
use crate::reports::{self, Peer, SentReports};
use crate::session::client::{Action, Call, CallId, Client, Reply};
use crate::session::handshake::{Dialled, Guard};
use crate::session::has_come;
use crate::session::negotiation::Offer;
use crate::session::progress::Progress;
use crate::session::server_session::StoreState;
use crate::signatures::Signer;
use crate::{Exchanged, LinkConfiguration, Origin, SessionError, Store};
use gundb_core::apply::Verdict;
use gundb_core::bundle::{
    WireError, WireLimits, decode_hello, decode_receipt, decode_reports, decode_signed_bundle, encode_bundle,
    encode_hello, encode_receipt, encode_reports,
};
use gundb_core::sync::message::{Accept, Hello, Mismatch};
use gundb_core::{Clock, Run, SiteId};
use gundb_trust::Expected;

/// The client end for one peer.
#[derive(Debug)]
pub struct ClientSession {
    configuration: LinkConfiguration,
    limits: WireLimits,
    origin: Origin,
    client: Client,
    /// Outcome of the store's last operation, not yet passed to the session.
    outcome: Option<StoreResult>,
    exchanged: Exchanged,
    progress: Progress,
    spoke_as: Option<(SiteId, Run)>,
    /// Set if hellos prove keys.
    keys: Option<Keys>,
    guard: Guard,
    reporting: Reporting,
    /// Set by the first read of a session.
    signer: Option<Signer>,
}

/// The exchange of reports in one session.
#[derive(Debug, Default)]
struct Reporting {
    told: SentReports,
    /// Time of the next exchange; None if the session has none.
    due_ms: Option<u64>,
    /// The call that has not been answered.
    call: Option<CallId>,
    /// Time of the last call.
    called_ms: u64,
    /// True if the server end may have new reports.
    is_wanted: bool,
}

/// Time for which reports that the server end has announced let its events go first.
const EVENTS_FIRST_MS: u64 = 500;

#[derive(Debug)]
struct Keys {
    expected: Option<Expected>,
    /// The last hello, until it is answered.
    dialled: Option<Dialled>,
    /// The second call of a TLS handshake, until it is made. It has the id of the first.
    second_call: Option<(CallId, Vec<u8>)>,
}

/// Outcome of an operation of the store.
#[derive(Debug)]
enum StoreResult {
    Read(Page),
    Applied(Vec<Verdict>),
    Staged,
}

/// The next thing to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    /// Call the server end. Pass the answer to [`ClientSession::answered`], a failure to [`ClientSession::failed`].
    Call(CallId, Request),
    /// Do nothing before something happens, or this time comes, in milliseconds since 1970.
    Wait(Option<u64>),
    /// Close the connection: there can be no session.
    Close(Mismatch),
}

/// A call to the server end, encoded as one message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Request {
    /// A hello, or the start of a TLS handshake; answered in kind.
    Hello(Vec<u8>),
    /// A bundle; answered by a receipt.
    Push(Vec<u8>),
    /// A receipt, if there is one; answered by a bundle, or nothing. Or reports; answered by reports.
    Pull(Option<Vec<u8>>),
}

/// The server end's answer, encoded as one message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Response {
    /// Answers a hello.
    Hello(Vec<u8>),
    /// Answers a push.
    Receipt(Vec<u8>),
    /// Answers a pull.
    Bundle(Option<Vec<u8>>),
}

/// The content of an answer, which its bytes do not show.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Received {
    /// A step of the handshake, or an answer in an earlier session. Neither is a sign of life.
    Unproven,
    /// The hello of a peer that was let in.
    Hello(Box<Hello>),
    /// A receipt, a bundle or reports.
    Message,
    /// The word that there is no bundle.
    Nothing,
}

impl ClientSession {
    /// Returns an end without a connection, for this peer.
    pub fn new(peer: &str, configuration: LinkConfiguration, limits: WireLimits) -> ClientSession {
        let origin = Origin { peer: peer.to_owned(), accept: configuration.accept };
        ClientSession {
            configuration,
            limits,
            origin,
            client: Client::abridging(limits.whole_clock_max),
            outcome: None,
            exchanged: Exchanged::default(),
            progress: Progress::default(),
            spoke_as: None,
            keys: None,
            guard: Guard::default(),
            reporting: Reporting::default(),
            signer: None,
        }
    }

    /// Makes this end prove the store's key and check the peer's, which must be `expected` if that is given. Answers
    /// must then go to [`ClientSession::receive`].
    pub fn with_keys(self, expected: Option<Expected>) -> ClientSession {
        ClientSession { keys: Some(Keys { expected, dialled: None, second_call: None }), ..self }
    }

    /// Makes each direction pause for this long after a small bundle, so that later changes share one.
    pub fn gathering(mut self, pause_ms: u64) -> ClientSession {
        self.client.gather_ms = pause_ms;
        self
    }

    /// Ends those pauses until everything is exchanged, since somebody waits for that.
    pub fn hurry(&mut self) {
        self.client.hurry();
    }

    /// Notes that there is a connection.
    pub fn connected(&mut self) {
        self.client.connected();
    }

    /// Notes that the connection is gone.
    pub fn closed(&mut self) {
        self.outcome = None;
        self.progress.closed();
        self.client.closed();
    }

    /// Notes that something was committed here.
    pub fn news_here(&mut self) {
        self.client.news_here();
    }

    /// Notes that the server end has news.
    pub fn news_there(&mut self) {
        self.reporting.is_wanted = true;
        self.client.news_there();
    }

    /// Asks the server end at once whether it has closed its gap, if it had one.
    pub fn ask_about_gap(&mut self) {
        self.client.ask_about_gap();
    }

    /// Exchanges reports at once.
    pub fn report_now(&mut self) {
        self.reporting.is_wanted = true;
        self.reporting.due_ms = self.reporting.due_ms.and(Some(0));
    }

    /// Begins the session anew with another link configuration.
    pub fn renew(&mut self, configuration: LinkConfiguration) {
        self.origin.accept = configuration.accept;
        self.configuration = configuration;
        self.client.renew();
    }

    /// Returns the next thing to do. Until then, reads from the store and writes to it as the session needs. After an
    /// error the session begins anew in a moment.
    pub fn next<S: Store + ?Sized>(&mut self, store: &S, now_ms: u64) -> Result<Next, SessionError<S::Error>> {
        loop {
            if let Some(next) = self.step(store, now_ms)? {
                return Ok(next);
            }
        }
    }

    /// Like [`ClientSession::next`], but returns None after each operation of the store, so that other things can
    /// happen in between, as at a server. The next step passes the outcome to the session.
    pub fn step<S: Store + ?Sized>(&mut self, store: &S, now_ms: u64) -> Result<Option<Next>, SessionError<S::Error>> {
        let next = self.hear_and_act(store, now_ms);
        if next.is_err() {
            self.client.failed(now_ms);
        }
        next
    }

    fn hear_and_act<S: Store + ?Sized>(
        &mut self,
        store: &S,
        now_ms: u64,
    ) -> Result<Option<Next>, SessionError<S::Error>> {
        match self.outcome.take() {
            Some(StoreResult::Read(page)) => self.client.read(page, now_ms),
            Some(StoreResult::Applied(verdicts)) => self.client.applied(&verdicts, now_ms),
            Some(StoreResult::Staged) => self.client.staged(now_ms),
            None => {}
        }
        if let Some((call, bytes)) = self.keys.as_mut().and_then(|keys| keys.second_call.take())
            && self.client.awaits(call)
        {
            return Ok(Some(Next::Call(call, Request::Hello(bytes))));
        }
        if self.client.peer().is_some() {
            match self.guard.check(store) {
                Err(SessionError::NoSession) => self.client.renew(),
                checked => checked?,
            }
        }
        if let Some(call) = self.report(store, now_ms).map_err(SessionError::Store)? {
            return Ok(Some(call));
        }
        loop {
            let local = StoreState::of(store);
            let action = self.client.poll(now_ms, &local);
            local.checked()?;
            for change in self.client.take_changes() {
                store.note_transfer(&self.origin.peer, change).map_err(SessionError::Store)?;
            }
            let outcome = match action {
                None => {
                    let until_ms = self.client.wakes_at(now_ms).into_iter().chain(self.reports_at()).min();
                    return Ok(Some(Next::Wait(until_ms)));
                }
                Some(Action::Close(mismatch)) => return Ok(Some(Next::Close(mismatch))),
                Some(Action::Call(call, what)) => return Ok(Some(Next::Call(call, self.request(store, what)?))),
                Some(Action::Greet) => {
                    (self.reporting, self.signer) = (Reporting::default(), None);
                    self.progress.greeted();
                    let mut mine = self
                        .configuration
                        .session_hello(store, &self.origin.peer, now_ms)
                        .map_err(SessionError::Store)?;
                    if let Some(keys) = &mut self.keys {
                        let greeted = Dialled::greet(store, &self.origin.peer, mine).map_err(SessionError::Store)?;
                        (mine, keys.dialled) = (greeted.0, Some(greeted.1));
                    }
                    self.spoke_as = Some((mine.site, mine.run));
                    self.client.greet(mine);
                    continue;
                }
                Some(Action::Read(_)) if self.guard.is_mute() => Ok(StoreResult::Read(Page::nothing())),
                Some(Action::Read(query)) => self.signer().read(store, &query).map(StoreResult::Read),
                Some(Action::Apply(delivery)) => self.guard.apply(store, &self.origin, delivery).map(|verdicts| {
                    self.exchanged.judged(&verdicts);
                    if verdicts.iter().any(|verdict| matches!(verdict, Verdict::Take(_))) {
                        self.progress.took_events();
                    }
                    StoreResult::Applied(verdicts)
                }),
                Some(Action::Stage(stage)) => {
                    stage.events.last().into_iter().for_each(|last| self.progress.took_part(last.dot));
                    self.guard.stage(store, &self.origin, stage).map(|()| StoreResult::Staged)
                }
            };
            self.outcome = Some(outcome.map_err(SessionError::Store)?);
            return Ok(None);
        }
    }

    fn signer(&mut self) -> &mut Signer {
        let new = || self.client.peer().map(|theirs| Signer::for_session(&theirs.signing)).unwrap_or_default();
        self.signer.get_or_insert_with(new)
    }

    /// Returns the time of the next exchange of reports, unless one is under way.
    fn reports_at(&self) -> Option<u64> {
        self.reporting.due_ms.filter(|_| self.reporting.call.is_none() && self.client.peer().is_some())
    }

    /// Returns the call that exchanges reports, if that is due.
    fn report<S: Store + ?Sized>(&mut self, store: &S, now_ms: u64) -> Result<Option<Next>, S::Error> {
        let silence_ms = now_ms.abs_diff(self.reporting.called_ms);
        if self.reporting.is_wanted && self.reporting.told.patience_ms() > 0 && silence_ms > reports::EVERY_MS {
            self.reporting.due_ms = self.reporting.due_ms.min(Some(now_ms + EVENTS_FIRST_MS));
        }
        if !self.reports_at().is_some_and(|at_ms| has_come(at_ms, reports::EVERY_MS, now_ms)) {
            return Ok(None);
        }
        let Some(peer) = self.client.peer().map(Peer::from) else { return Ok(None) };
        // All sessions of a site keep the same beat, so that one report serves them. Those of other sites have another.
        let beat_ms = self.spoke_as.map_or(0, |(site, _)| site.0.as_u64_pair().1 % reports::EVERY_MS);
        self.reporting.due_ms = Some(now_ms + reports::EVERY_MS - (now_ms + beat_ms) % reports::EVERY_MS);
        let news = self.reporting.told.news(store, self.origin.accept, peer)?;
        // The beat that is nearest to the end of the patience counts.
        let asks = std::mem::take(&mut self.reporting.is_wanted)
            || silence_ms + reports::EVERY_MS / 2 >= self.reporting.told.patience_ms();
        if news.is_empty() && !(asks && peer.accept == Accept::Any) {
            return Ok(None);
        }
        self.reporting.called_ms = now_ms;
        let call = *self.reporting.call.insert(self.client.call_aside());
        Ok(Some(Next::Call(call, Request::Pull(Some(self.guard.channel.seal(encode_reports(news)))))))
    }

    fn take_reports<S: Store + ?Sized>(&mut self, store: &S, response: Response) -> Result<(), SessionError<S::Error>> {
        let response = self.open(response)?;
        let Some(peer) = self.client.peer().map(|hello| (hello.site, self.origin.accept)) else { return Ok(()) };
        let Response::Bundle(Some(bytes)) = response else { return Ok(()) };
        let reports = decode_reports(&bytes, &self.limits)?;
        self.reporting.told.take(store, peer, reports, None).map_err(SessionError::Store)
    }

    /// Takes the answer to a call. If it cannot be decoded, the session ends; the caller may want to close the
    /// connection.
    pub fn answered(&mut self, call: CallId, response: Response, now_ms: u64) -> Result<(), WireError> {
        match self.reply(response) {
            Ok(reply) => self.client.replied(call, reply, now_ms),
            Err(error) => {
                self.client.failed(now_ms);
                return Err(error);
            }
        }
        Ok(())
    }

    /// Like [`ClientSession::answered`], for an end [with keys](ClientSession::with_keys).
    pub fn receive<S: Store + ?Sized>(
        &mut self,
        store: &S,
        call: CallId,
        response: Response,
        now_ms: u64,
    ) -> Result<Received, SessionError<S::Error>> {
        if self.reporting.call.take_if(|asked| *asked == call).is_some() {
            self.take_reports(store, response).inspect_err(|_| self.client.failed(now_ms))?;
            return Ok(Received::Message);
        }
        if !self.client.awaits(call) {
            // The channel of the earlier session must not miss a message: the answer to a comparison may follow.
            let _ = self.open(response);
            return Ok(Received::Unproven);
        }
        let reply = self.verified(store, call, response).inspect_err(|_| self.client.failed(now_ms))?;
        let Some(reply) = reply else { return Ok(Received::Unproven) };
        let received = match &reply {
            Reply::Hello(hello) => Received::Hello(Box::new(hello.clone())),
            Reply::Bundle(None) => Received::Nothing,
            Reply::Bundle(Some(_)) | Reply::Receipt(_) => Received::Message,
        };
        self.client.replied(call, reply, now_ms);
        Ok(received)
    }

    /// Returns None if the handshake needs another call.
    fn verified<S: Store + ?Sized>(
        &mut self,
        store: &S,
        call: CallId,
        response: Response,
    ) -> Result<Option<Reply>, SessionError<S::Error>> {
        let response = match (response, &mut self.keys) {
            (Response::Hello(bytes), Some(keys)) => {
                let mut dialled = keys.dialled.take().ok_or(SessionError::NoSession)?;
                if let Some(offer) = &mut dialled.offer
                    && let Some(second) = offer.proceed(&bytes)?
                {
                    (keys.dialled, keys.second_call) = (Some(dialled), Some((call, second)));
                    return Ok(None);
                }
                let peer = (self.origin.peer.as_str(), self.origin.accept, keys.expected);
                let hello;
                (hello, self.guard) = dialled.answered(store, &bytes, peer, &self.limits)?;
                let reports = store.reporter().is_some() && reports::are_exchanged(self.origin.accept, &hello);
                self.reporting.due_ms = (reports && self.guard.is_proven()).then_some(0);
                return Ok(Some(Reply::Hello(hello)));
            }
            (response, _) => self.open(response)?,
        };
        let reply = self.reply(response)?;
        if let Reply::Bundle(Some(bundle)) = &reply {
            self.guard.allow(bundle)?;
        }
        Ok(Some(reply))
    }

    /// Decrypts the answer to a push or a pull.
    fn open(&mut self, response: Response) -> Result<Response, WireError> {
        Ok(match response {
            Response::Receipt(bytes) => Response::Receipt(self.guard.channel.open(bytes)?),
            Response::Bundle(bytes) => Response::Bundle(self.guard.channel.open_optional(bytes)?),
            hello @ Response::Hello(_) => hello,
        })
    }

    /// Returns the session's guard, for messages that travel beside the session's own.
    pub fn guard(&mut self) -> &mut Guard {
        &mut self.guard
    }

    /// Notes that a call failed while the connection stands.
    pub fn failed(&mut self, now_ms: u64) {
        self.client.failed(now_ms);
    }

    /// Returns the server end's hello, without its clock, while there is a session.
    pub fn peer(&self) -> Option<&Hello> {
        self.client.peer()
    }

    /// Returns the events that the server end has, by all that it said, while there is a session.
    pub fn peer_has(&self) -> Option<Clock> {
        self.client.sender().map(|sender| sender.receiver_has())
    }

    /// Returns the reason why events are [withheld](crate::withheld), held up after a restore, or stopped by row
    /// security, if any are.
    pub fn withheld(&self) -> Option<String> {
        let sender = self.client.sender()?;
        let withheld = sender.withheld().map(|withheld| withheld.reason);
        withheld.or_else(|| self.guard.obstacle()).or_else(|| sender.stopped_stream())
    }

    /// Returns the streams whose events stay here, since the server end has [left](crate::left_streams) them.
    pub fn unsent_streams<S: Store + ?Sized>(&self, store: &S) -> Result<Vec<String>, S::Error> {
        self.client.sender().map_or(Ok(Vec::new()), |sender| sender.unsent_streams(|| store.clock()))
    }

    /// Returns the events exchanged since the last call.
    pub fn take_exchanged(&mut self) -> Exchanged {
        std::mem::take(&mut self.exchanged)
    }

    /// Returns whether this connection has delivered new events, or has taken some and had none to deliver.
    pub fn has_progressed(&self) -> bool {
        self.progress.is_made()
    }

    /// Returns whether calls are unanswered, or events are known to be left.
    pub fn is_busy(&self) -> bool {
        self.client.is_busy()
    }

    /// Returns the site and the run in this end's last hello.
    pub fn spoke_as(&self) -> Option<(SiteId, Run)> {
        self.spoke_as
    }

    /// Returns the link configuration for the next session.
    pub fn configuration(&self) -> &LinkConfiguration {
        &self.configuration
    }

    /// Returns the session's state, for inspection.
    pub fn client(&self) -> &Client {
        &self.client
    }

    fn request<S: Store + ?Sized>(&mut self, store: &S, call: Call) -> Result<Request, SessionError<S::Error>> {
        Ok(match (call, &mut self.keys) {
            (Call::Hello(hello), None) => Request::Hello(encode_hello(&hello)),
            (Call::Hello(hello), Some(keys)) => {
                let dialled = keys.dialled.as_mut().ok_or(SessionError::NoSession)?;
                let bytes;
                (bytes, dialled.offer) = Offer::start(store, &self.origin.peer, encode_hello(&hello))?;
                Request::Hello(bytes)
            }
            (Call::Push(bundle), _) => {
                self.progress.pushed(&bundle);
                let mut bundle = self.signer().attach(bundle);
                bundle.backlog = self.client.sender().map_or(0, |sender| sender.backlog());
                self.exchanged.sent += bundle.event_count();
                Request::Push(self.guard.channel.seal(encode_bundle(&bundle, self.configuration.compression)))
            }
            (Call::Pull(receipt), _) => {
                Request::Pull(self.guard.channel.seal_optional(receipt.as_ref().map(encode_receipt)))
            }
        })
    }

    fn reply(&mut self, response: Response) -> Result<Reply, WireError> {
        Ok(match response {
            Response::Hello(bytes) => Reply::Hello(decode_hello(&bytes, &self.limits)?),
            Response::Receipt(bytes) => {
                let receipt = decode_receipt(&bytes, &self.limits)?;
                self.exchanged.refused_there.clone_from(&receipt.refusals);
                self.progress.answered(&receipt);
                Reply::Receipt(receipt)
            }
            Response::Bundle(bytes) => {
                let bundle = bytes.map(|bytes| decode_signed_bundle(&bytes, &self.limits)).transpose()?;
                self.exchanged.received += bundle.as_ref().map_or(0, |bundle| bundle.event_count());
                Reply::Bundle(bundle)
            }
        })
    }
}

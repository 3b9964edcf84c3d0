//! Inbound sessions: authenticated by a token, a certificate or an invited site's key, and answered from the store.

use crate::peers::config::{Config, ConfigError};
use crate::peers::confirmation;
use crate::peers::grants::{AuthorizedClient, Grants};
use crate::peers::now_ms;
use crate::peers::state::{PeerState, Phase, States};
use gundb_core::bundle::WireLimits;
use gundb_replication::{LinkKind, LinkState, ServerSession, SessionError, SharedStore};
use gundb_transport::grpc::{Credentials, Refusal, RefusalKind, SessionHandler, SessionService};
use gundb_transport::session::Function;
use gundb_trust::{Denial, DenialKind};
use std::sync::Arc;
use tokio::sync::watch;

/// Minimum interval between updates of a peer's clock in its status.
const NOTE_EVERY_MS: u64 = 1_000;

/// Access control for inbound sessions.
pub struct PeerServer {
    store: SharedStore,
    states: States,
    limits: WireLimits,
    /// Changes with each commit, and when a grant changes.
    news: watch::Sender<u64>,
    grants: Grants,
    /// Changes when a grant changes, which ends the sessions that began before.
    generation: watch::Sender<u64>,
}

impl PeerServer {
    pub(super) fn new(
        store: SharedStore,
        states: States,
        limits: WireLimits,
        news: watch::Sender<u64>,
        config: &Config,
    ) -> Result<PeerServer, ConfigError> {
        let grants = Grants::new(config)?;
        Ok(PeerServer { store, states, limits, news, grants, generation: watch::Sender::new(0) })
    }

    /// Applies a new configuration. If grants have changed, ends all sessions, which then begin again with the new
    /// configuration.
    pub(crate) fn renew(&self, config: &Config) -> Result<(), ConfigError> {
        if self.grants.renew(config)? {
            self.generation.send_modify(|generation| *generation += 1);
            self.wake();
        }
        Ok(())
    }

    /// Makes idle peers call, by telling them of news.
    pub(super) fn wake(&self) {
        self.news.send_modify(|count| *count += 1);
    }

    /// Returns the grant for these credentials.
    pub(super) fn authenticate(&self, shown: &Credentials) -> Result<AuthorizedClient, Refusal> {
        self.grants.authenticate(shown)
    }

    /// Returns true if any grant allows pages of this origin.
    pub(crate) fn has_origin(&self, origin: &str) -> bool {
        self.grants.has_origin(origin)
    }

    fn granted(&self, shown: &Credentials) -> Result<ServerSession, Refusal> {
        let client = self.authenticate(shown)?;
        if !client.grant.is_peer() {
            let said = format!("\"{}\" can use the service for applications, but is not a peer", client.grant.name);
            return Err(Refusal::new(RefusalKind::Denied, said));
        }
        Ok(ServerSession::new(&client.grant.name, client.configuration, self.limits))
    }
}

/// An inbound session.
pub struct InboundSession {
    session: ServerSession,
    store: SharedStore,
    states: States,
    limits: WireLimits,
    /// Name under which the session is counted; None before the peer's hello.
    name: Option<String>,
    /// True if the caller has shown no token or certificate.
    by_key: bool,
    news: watch::Receiver<u64>,
    generation: (u64, watch::Receiver<u64>),
    noted_ms: u64,
}

impl SessionService for PeerServer {
    type Session = InboundSession;

    fn admit(&self, shown: &Credentials) -> Result<InboundSession, Refusal> {
        // Read the generation before the grant. If the grant changes in between, the session ends.
        let generation = self.generation.subscribe();
        let began = *generation.borrow();
        let session = if shown.by_key { ServerSession::for_invited(self.limits) } else { self.granted(shown)? };
        Ok(InboundSession {
            session,
            store: Arc::clone(&self.store),
            states: self.states.clone(),
            limits: self.limits,
            name: None,
            by_key: shown.by_key,
            news: self.news.subscribe(),
            generation: (began, generation),
            noted_ms: 0,
        })
    }
}

impl SessionHandler for InboundSession {
    fn answer(&mut self, function: Function, argument: Option<&[u8]>) -> Result<Option<Vec<u8>>, Refusal> {
        if *self.generation.1.borrow() != self.generation.0 {
            return Err(Refusal::new(RefusalKind::NotYet, "the settings of the session have changed"));
        }
        let (store, now_ms) = (Arc::clone(&self.store), now_ms());
        let given = argument.unwrap_or_default();
        let answered = match function {
            Function::Hello => self.session.hello(&*store, given, now_ms).map(Some),
            Function::Push => self.session.push(&*store, given).map(Some),
            Function::Pull => self.session.pull(&*store, argument, now_ms),
            Function::Compare => confirmation::answer(&mut self.session, &*store, given, &self.limits),
            Function::OtherRun => Ok(None),
        };
        if matches!((function, &answered), (Function::Compare | Function::OtherRun, Ok(None))) {
            return Err(Refusal::new(RefusalKind::NotFound, "an edge node does not support comparing"));
        }
        let sizes = (given.len() as u64, answered.as_ref().ok().and_then(Option::as_ref).map_or(0, Vec::len) as u64);
        let has_no_hello = self.session.is_handshaking()
            || matches!(&answered, Err(SessionError::Denied(Denial { kind: DenialKind::Damaged, .. })));
        if !has_no_hello {
            // The refusal of a hello is shown under the name of the caller's grant.
            if self.name.is_none() && (answered.is_ok() || !self.by_key) {
                self.count();
            }
            // A site that has dialled may still refuse the answer to its hello.
            let is_contact = answered.is_ok() && function != Function::Hello;
            self.note(function == Function::Hello, is_contact, sizes, now_ms);
        }
        answered.map_err(|error| self.refusal(&error))
    }

    fn is_handshaking(&self) -> bool {
        self.session.is_handshaking()
    }

    fn news(&self) -> watch::Receiver<u64> {
        self.news.clone()
    }
}

impl InboundSession {
    fn count(&mut self) {
        self.name = Some(self.session.name().to_owned());
        self.note_state(|state| {
            if state.sessions == 0 {
                state.phase = Phase::Connecting;
            }
            state.error = None;
            state.sessions += 1;
        });
    }

    fn note_state(&self, note: impl FnOnce(&mut PeerState)) {
        if let Some(name) = &self.name {
            self.states.note(name, note);
        }
    }

    fn note(&mut self, is_new: bool, is_contact: bool, (received, sent): (u64, u64), now_ms: u64) {
        let is_due = is_new || now_ms.abs_diff(self.noted_ms) >= NOTE_EVERY_MS;
        let holds = is_due.then(|| self.session.peer_has()).flatten();
        if is_due {
            self.noted_ms = if self.session.awaits_holds() { 0 } else { now_ms };
        }
        // A receipt may be the last call for a long time.
        if is_due || received > 0 {
            self.note_link_state();
        }
        let peer = self.session.peer();
        self.note_state(|state| {
            state.bytes_received += received;
            state.bytes_sent += sent;
            if is_contact {
                state.contact_ms = now_ms;
            }
            state.waits = self.session.withheld();
            if is_new && let Some(hello) = peer {
                state.hear(hello);
                state.phase = Phase::Connected;
                state.times += 1;
            }
            if let Some(holds) = holds {
                state.holds = holds;
            }
        });
    }

    fn note_link_state(&self) {
        self.store.note_link_state(LinkState {
            peer: self.session.name(),
            kind: LinkKind::Inbound,
            configuration: self.session.configuration(),
            hello: self.session.peer(),
            holds: self.session.peer_has(),
        });
    }

    fn refusal(&self, error: &SessionError) -> Refusal {
        let said = error.to_string();
        self.note_state(|state| state.error = Some(said.clone()));
        let kind = match error {
            SessionError::Malformed(_) => RefusalKind::Invalid,
            SessionError::Mismatch(_) | SessionError::Denied(_) => RefusalKind::Denied,
            SessionError::NoSession => RefusalKind::NotYet,
            SessionError::Store(gundb_replication::StoreError::Unavailable(_)) => RefusalKind::NotReady,
            SessionError::Store(_) => RefusalKind::Failed,
        };
        Refusal::new(kind, said)
    }
}

impl Drop for InboundSession {
    fn drop(&mut self) {
        self.note_state(|state| {
            // A lost connection may end long after its successor began, and one grant may admit several peers.
            state.sessions = state.sessions.saturating_sub(1);
            if state.sessions == 0 {
                state.phase = Phase::Waiting;
            }
        });
    }
}

//! Functions that a connecting site calls: hello, push and pull. The session is kept in this backend's memory. `gundb
//! run` calls the same functions for a peer that it serves, after a greeting.
//!
//! Must hold: each call first checks the session user's role, or that there was a greeting, which only privileged roles
//! may call; a role without a grant gets in only with the key of an invited site. The session lasts only as long as all
//! its answers are valid: an error or a rollback ends it, and the other end starts again with a hello. Nothing is
//! recorded about a caller before its TLS handshake has ended.
//!
//! Unsafe: reads the session user.

use crate::catalog::{self, Grant, PeerStatusUpdate};
use crate::error::{Error, Failure, Result, internal, state};
use crate::log::{restore, run};
use crate::pg::call::Call;
use crate::pg::spi::{as_owner, with_latest_snapshot};
use crate::pg::{boundary, datum};
use crate::replication::gateway::{self, ReportedStatus};
use crate::replication::listening::Listening;
use crate::replication::peer::Options;
use crate::replication::store::DatabaseStore;
use crate::replication::{compare, copy_detection, incoming, link_configuration, settings};
use crate::state::exchanging::is_exchanging;
use crate::state::{listeners, shared, transaction};
use crate::{monitoring, sql_function};
use gundb_core::apply::Problem;
use gundb_core::bundle::{WireError, decode_question, encode_answer, encode_hello};
use gundb_core::sync::filter::Flow;
use gundb_core::sync::message::{Accept, Hello};
use gundb_core::{Run, SiteId};
use gundb_replication::session::abridgement::Hellos;
use gundb_replication::session::handshake::{Arrival, Dialled, Guard};
use gundb_replication::session::negotiation::{Accepted, Acceptor, Caller, Offer};
use gundb_replication::{LinkConfiguration, ServerSession, SessionError};
use gundb_trust::{AuthMethod, Expected, Terms};
use pgrx::pg_sys::{self, Datum, Oid};
use std::cell::RefCell;

/// Minimum interval between two records of a session's status, in milliseconds.
const NOTE_EVERY_MS: u64 = 1_000;

/// The other end of a session.
enum PeerKind {
    /// A site that connected as this role; with the terms of its invitation if these count instead of the role's grant.
    Inbound(String, Option<Grant>),
    /// A peer that `gundb run` serves.
    Gateway(String),
}

/// Hello sent to a peer that `gundb run` serves, and the state needed to begin the session when the peer answers.
struct Greeting {
    /// Time of the greeting, in microseconds since 2000.
    said_at: i64,
    role: Oid,
    generation: u32,
    removals: u32,
    peer: String,
    configuration: LinkConfiguration,
    mine: Hello,
    /// The offer in the signed hello, and the key that the peer must have. None for an unsigned hello.
    keys: Option<(Dialled, Option<Expected>)>,
}

struct PeerSession {
    role: Oid,
    kind: PeerKind,
    /// Generation of the peer configuration that the link configuration was read from.
    generation: u32,
    /// Number of streams that had been removed when the session began.
    removals: u32,
    bound: Vec<String>,
    /// This site and its run when the session began.
    mine: (SiteId, Run),
    theirs: SiteId,
    server: ServerSession,
    /// None for a peer that `gundb run` serves, whose connection hears of more than events.
    listening: Option<Listening>,
    /// Key of the parts of transactions that the peer sends.
    buffer_owner: String,
    note: PeerStatusUpdate,
    noted_ms: u64,
    /// Time at which the status was last recorded because the peer had confirmed all that was sent.
    rested_ms: u64,
    /// Time of the last pull that found no events left, in microseconds since 2000.
    emptied_at: i64,
}

thread_local! {
    static SESSION: RefCell<Option<PeerSession>> = const { RefCell::new(None) };
    static GREETING: RefCell<Option<Greeting>> = const { RefCell::new(None) };
    static ACCEPTOR: RefCell<Acceptor> = RefCell::default();
}

/// Ends the session, if there is one. Calls no PostgreSQL function.
pub fn discard() {
    SESSION.take();
    GREETING.take();
    ACCEPTOR.take();
}

/// Runs before DISCARD ALL, by which a pool says that its client has left. The backend lives on.
pub fn client_left() -> Result<()> {
    if !is_exchanging() {
        return Ok(());
    }
    discard();
    listeners::unlisten();
    settings::unpin();
    with_latest_snapshot(|| catalog::find_extension()?.map_or(Ok(()), |_| catalog::end_own_sessions()))
}

/// Returns whether the session user has a grant. Raises an error if it has none, and no invited site could need none;
/// and during a restore, which may not have brought the grants yet.
pub fn has_grant() -> Result<bool> {
    restore::refuse_peer()?;
    // SAFETY: reads who has connected.
    if catalog::grant_of(unsafe { pg_sys::GetSessionUserId() })?.is_none() && catalog::has_invited()? {
        return Ok(false);
    }
    granted().map(|_| true)
}

/// Returns the session user's role and its grant as a peer.
fn granted() -> Result<(Oid, String, Grant)> {
    // SAFETY: reads who has connected.
    let role = unsafe { pg_sys::GetSessionUserId() };
    let name = catalog::role_name(role)?;
    match catalog::grant_of(role)? {
        Some(grant) => Ok((role, name, grant)),
        None => Err(Error::new(state::PRIVILEGE, format!("role \"{name}\" is not allowed to connect as a peer"))
            .hint(format!(
                "The extension's owner at that site can allow it: SELECT gundb.grant_peer('{}');",
                name.replace('\'', "''")
            ))
            .into()),
    }
}

/// Error for bytes that cannot be decoded as a message.
pub fn malformed(what: &str, why: &WireError) -> Error {
    Error::new(state::INVALID_BINARY, format!("invalid {what}")).because(why)
}

/// Converts an error of a session call; `what` names the message that was received.
pub fn failure(what: &str, error: SessionError<Failure>) -> Failure {
    match error {
        SessionError::Store(failure) => failure,
        SessionError::Malformed(why) => malformed(what, &why).into(),
        SessionError::Denied(why) => why.into(),
        SessionError::Mismatch(why) => internal(why.to_string()),
        SessionError::NoSession => anew("no session has been started").into(),
    }
}

fn anew(why: &str) -> Error {
    Error::new(state::WRONG_STATE, why)
        .hint("The worker of the connecting site starts sessions by itself, with gundb.session_hello().")
}

/// Returns the key of the transfers with a site that has connected. Two sites may connect as the same role.
fn inbound_buffer_owner(role: &str, theirs: &Hello) -> String {
    format!("{role}/{}", theirs.site.0)
}

impl PeerSession {
    /// Begins a session with a site that connected, by the role's grant or by its key alone. Returns the answer.
    fn inbound(caller: Box<Caller>, has_grant: bool) -> Result<(PeerSession, Vec<u8>)> {
        // SAFETY: reads who has connected.
        let role = unsafe { pg_sys::GetSessionUserId() };
        let (role_name, grant) = (catalog::role_name(role)?, has_grant.then(granted).transpose()?.map(|found| found.2));
        let (generation, removals) = (shared::database()?.peers_generation(), shared::database()?.removals());
        let way = if has_grant { AuthMethod::Grant(role_name.clone()) } else { AuthMethod::Key };
        let accept = if grant.as_ref().is_some_and(|grant| grant.accepts_any) { Accept::Any } else { Accept::Own };
        let arrival = Arrival::new(&DatabaseStore::default(), caller, (way, Some(&role_name)), accept);
        let arrival = arrival.map_err(|why| failure("hello", why))?;
        let (theirs, invited) = (arrival.hello(), arrival.terms().map(Terms::rights));
        let grant = grant.or(invited.clone()).ok_or_else(|| internal("a site was let in without terms"))?;
        let (configuration, bound) =
            as_owner(|| Ok((link_configuration::of_grant(&grant, role)?, link_configuration::bound_streams(role)?)))?;
        let owner = inbound_buffer_owner(&role_name, theirs);
        let mine = arrival.greet(configuration.session_hello(&DatabaseStore::default(), &owner, run::now_ms())?);
        let Hellos { mine, theirs, answer } =
            Hellos::new(&DatabaseStore::default(), mine, theirs.clone(), &incoming::limits())?;
        let name = theirs.site.0.to_string();
        if let Some(why) = catalog::begin_session_of(&name, &role_name)? {
            return Err(Error::new(state::WRONG_STATE, format!("this site has paused peer \"{}\"", theirs.name))
                .because(why)
                .hint(format!(
                    "To resume it, run at that site: SELECT gundb.resume_peer('{}');",
                    theirs.name.replace('\'', "''")
                ))
                .into());
        }
        let said_at = asked_at();
        let greeting = Greeting { said_at, role, generation, removals, peer: name, configuration, mine, keys: None };
        let mut session = PeerSession::begin(greeting, PeerKind::Inbound(role_name, invited), bound, &theirs)?;
        let (answer, guard) = arrival.answer(session.server.answer_hello(&DatabaseStore::of_session(), answer)?)?;
        session.secure(guard).map(|()| (session, answer))
    }

    /// Begins a session with a peer that has answered a greeting.
    fn of_peer(mut greeting: Greeting, hello: &[u8]) -> Result<PeerSession> {
        let (dialled, expected) = greeting.keys.take().ok_or_else(|| internal("a greeting has no keys"))?;
        let peer = (greeting.peer.as_str(), greeting.configuration.accept, expected);
        let answered = dialled.answered(&DatabaseStore::default(), hello, peer, &incoming::limits());
        let (theirs, guard) = answered.map_err(|why| failure("hello", why))?;
        catalog::begin_session_of(&greeting.peer, "")?;
        let kind = PeerKind::Gateway(greeting.peer.clone());
        let mut session = PeerSession::begin(greeting, kind, Vec::new(), &theirs)?;
        session.secure(guard).map(|()| session)
    }

    /// Gives the session its guard, and records its start.
    fn secure(&mut self, guard: Guard) -> Result<()> {
        *self.server.guard() = guard;
        if let (PeerKind::Inbound(role, _), Some(theirs)) = (&self.kind, self.server.peer()) {
            catalog::supersede(&self.note.name, role, &theirs.name)?;
        }
        if self.server.configuration().accept == Accept::Any {
            catalog::add_definers(&[self.theirs])?;
        }
        catalog::delete_unlisted_parts(&self.buffer_owner)?;
        self.write_status()?;
        if matches!(self.kind, PeerKind::Inbound(..)) {
            // Its next call is the first sign of life, and may be the last.
            self.noted_ms = 0;
        }
        Ok(())
    }

    fn begin(greeting: Greeting, kind: PeerKind, bound: Vec<String>, theirs: &Hello) -> Result<PeerSession> {
        let Greeting { said_at, role, generation, removals, peer, configuration, mine, .. } = greeting;
        let buffer_owner = match &kind {
            PeerKind::Inbound(role, _) => inbound_buffer_owner(role, theirs),
            PeerKind::Gateway(name) => name.clone(),
        };
        let flow = Flow { push: mine.push.clone(), pull: theirs.pull.clone() };
        let listening = matches!(kind, PeerKind::Inbound(..))
            .then(|| Listening::begin(flow, bound.clone(), mine.accept == Accept::Any))
            .transpose()?;
        let mut server = ServerSession::new(&buffer_owner, configuration, incoming::limits());
        server
            .begin(&mine, theirs.clone())
            .map_err(|why| Error::new(state::WRONG_STATE, format!("cannot start a session: {why}")))?;
        let is_copy = mine.is_copy(theirs);
        let note = PeerStatusUpdate {
            name: peer,
            role: kind.role().to_owned(),
            site: Some(theirs.site),
            run: Some(theirs.run),
            site_name: Some(theirs.name.clone()),
            software: Some(theirs.software.clone()),
            state: (!gateway::IS_ON_PROBATION.take()).then_some("connected"),
            // A site that has dialled may still refuse the answer.
            is_contact: matches!(kind, PeerKind::Gateway(_)),
            error: is_copy.then(|| "the peer is another copy of this site".to_owned()),
            skew_ms: Some(theirs.now_ms as i64 - run::now_ms() as i64),
            holds: server.peer_has(),
            filters: Some(catalog::PeerFilters::of(theirs)),
            ..PeerStatusUpdate::default()
        };
        Ok(PeerSession {
            role,
            kind,
            generation,
            removals,
            bound,
            mine: (mine.site, mine.run),
            theirs: theirs.site,
            server,
            listening,
            buffer_owner,
            note,
            noted_ms: 0,
            rested_ms: 0,
            emptied_at: said_at,
        })
    }

    /// Raises an error if the session's role, link configuration or run has changed.
    fn check(&mut self) -> Result<()> {
        // SAFETY: reads who has connected.
        if self.role != unsafe { pg_sys::GetSessionUserId() } {
            return Err(anew("the session belongs to another role").into());
        }
        let database = shared::database()?;
        let generation = database.peers_generation();
        if self.generation != generation {
            let configuration = match &self.kind {
                // A grant takes the place of the invitation's terms.
                PeerKind::Inbound(_, Some(_)) if catalog::grant_of(self.role)?.is_some() => {
                    return Err(anew("the settings of the session have changed").into());
                }
                PeerKind::Inbound(_, Some(invited)) => as_owner(|| link_configuration::of_grant(invited, self.role))?,
                // The rights of an invitation's role have moved to its site.
                PeerKind::Inbound(role, None) if role.starts_with("gundb_") && !has_grant()? => {
                    return Err(anew("the settings of the session have changed").into());
                }
                PeerKind::Inbound(_, None) => {
                    let (role, _, grant) = granted()?;
                    as_owner(|| link_configuration::of_grant(&grant, role))?
                }
                PeerKind::Gateway(name) => as_owner(|| link_configuration::of_peer(&gateway::peer(name)?))?,
            };
            if *self.server.configuration() != configuration {
                return Err(anew("the settings of the session have changed").into());
            }
            self.generation = generation;
        }
        if matches!(self.kind, PeerKind::Inbound(..))
            && self.bound != as_owner(|| link_configuration::bound_streams(self.role))?
        {
            return Err(anew("the settings of the session have changed").into());
        }
        if self.removals != database.removals() {
            return Err(anew("this site has removed a stream").into());
        }
        let running = database.running();
        if (running.site.as_slice(), running.run) != (self.mine.0.0.as_bytes().as_slice(), self.mine.1.number()) {
            return Err(anew("this site has begun a new run").into());
        }
        Ok(())
    }

    /// Imports a bundle and returns a receipt.
    fn push(&mut self, bundle: &[u8]) -> Result<Vec<u8>> {
        transaction::with(|t| t.is_push = matches!(self.kind, PeerKind::Inbound(..)) && !t.has_written());
        let pushed = self.server.push(&DatabaseStore::default(), bundle);
        let exchanged = self.server.take_exchanged();
        self.note.is_contact = true;
        self.note.bytes_received += bundle.len() as u64;
        self.note.events_received += exchanged.received;
        for refusal in exchanged.refused_here.iter().filter(|refusal| matches!(refusal.problem, Problem::Malformed(_)))
        {
            self.report_violation(&format!("refused an event: {}", refusal.problem))?;
        }
        match (&pushed, &self.kind) {
            (Err(SessionError::Malformed(why)), _) => self.report_violation(&format!("invalid bundle: {why}"))?,
            // Errors of PostgreSQL may quote data.
            (Err(SessionError::Store(Failure::Own(error))), PeerKind::Inbound(..)) => {
                shared::database()?.report_failure(self.role, self.theirs, &error.message);
            }
            _ => {}
        }
        pushed.map_err(|why| failure("bundle", why))
    }

    /// Reports a protocol violation of the peer. The worker records it, since this transaction may be rolled back.
    fn report_violation(&self, why: &str) -> Result<()> {
        let role = match self.kind {
            PeerKind::Inbound(..) => self.role,
            PeerKind::Gateway(_) => Oid::INVALID,
        };
        shared::database()?.report_violation(role, self.theirs, why);
        Ok(())
    }

    /// Returns the next bundle, if there is one, and processes a receipt of earlier ones.
    fn pull(&mut self, receipt: Option<&[u8]>) -> Result<Option<Vec<u8>>> {
        let (was_withheld, lacked_clock) = (self.server.withheld().is_some(), self.server.awaits_holds());
        let was_in_flight = self.server.has_in_flight();
        self.listening.iter_mut().try_for_each(Listening::follow_streams)?;
        let pulled = self.server.pull(&DatabaseStore::of_session(), receipt, run::now_ms());
        let bundle = pulled.map_err(|why| failure("receipt", why))?;
        if bundle.is_none() {
            self.emptied_at = asked_at();
        }
        self.note.is_contact |= receipt.is_some();
        self.note.bytes_sent += bundle.as_ref().map_or(0, Vec::len) as u64;
        self.note.events_sent += self.server.take_exchanged().sent;
        // The peer may not call again soon.
        let is_confirmed = was_in_flight && !self.server.has_in_flight();
        let is_last = is_confirmed && run::now_ms().abs_diff(self.rested_ms) >= NOTE_EVERY_MS;
        if is_last {
            self.rested_ms = run::now_ms();
        }
        let is_withheld = self.server.withheld().is_some();
        if was_withheld && !is_withheld {
            // This state ends the recorded error.
            self.note.state = Some("connected");
        }
        if is_last || was_withheld != is_withheld || lacked_clock && !self.server.awaits_holds() {
            self.note(true)?;
        }
        Ok(bundle)
    }

    /// Records the session's status, at most once per interval unless `at_once` is set.
    fn note(&mut self, at_once: bool) -> Result<()> {
        if !at_once && run::now_ms().abs_diff(self.noted_ms) < NOTE_EVERY_MS {
            return Ok(());
        }
        // `gundb run` also calls for itself, which is no sign of life of its peer.
        self.note.is_contact |= matches!(self.kind, PeerKind::Inbound(..));
        self.write_status()
    }

    fn write_status(&mut self) -> Result<()> {
        // Right after the hello, `holds` is already set from it.
        self.note.holds = self.note.holds.take().or_else(|| self.server.peer_has());
        if let Some(why) = self.server.withheld() {
            (self.note.error, self.note.is_synced) = (Some(why), false);
        }
        catalog::update_peer_status(&self.note)?;
        self.noted_ms = run::now_ms();
        self.note = PeerStatusUpdate {
            name: self.note.name.clone(),
            role: self.note.role.clone(),
            ..PeerStatusUpdate::default()
        };
        Ok(())
    }
}

impl PeerKind {
    /// Returns the role in the peer's row of `gundb.peer_state`.
    fn role(&self) -> &str {
        match self {
            PeerKind::Inbound(role, _) => role,
            PeerKind::Gateway(_) => "",
        }
    }
}

/// Returns the time of the last greeting of a peer that has not answered it. Courier bundles are exported after one.
pub fn greeted_at(peer: &str) -> Option<i64> {
    GREETING.with_borrow(|greeting| {
        greeting.as_ref().filter(|greeting| greeting.peer == peer).map(|greeting| greeting.said_at)
    })
}

/// Returns the start time of this call, before anything was read.
fn asked_at() -> i64 {
    // SAFETY: reads a variable of this process.
    unsafe { pg_sys::GetCurrentStatementStartTimestamp() }
}

/// Records the status of the session with a peer that `gundb run` serves. Returns false if there is none.
pub fn update_served_peer(peer: &str, status: &ReportedStatus) -> Result<bool> {
    let is_of = |session: &PeerSession| matches!(&session.kind, PeerKind::Gateway(name) if name == peer);
    if SESSION.with_borrow(|session| !session.as_ref().is_some_and(is_of)) {
        return Ok(false);
    }
    if status.state.is_some_and(|state| state != "connected") {
        discard();
        return Ok(false);
    }
    with_session(|session| {
        (session.note.is_synced, session.note.synced_at) = (status.is_synced, Some(session.emptied_at));
        (session.note.state, session.note.error) = (status.state, status.error.clone());
        session.note.is_contact |= status.is_synced || status.error.is_some();
        session.note.round_trip_ms = status.round_trip_ms;
        session.note(true)
    })?;
    Ok(true)
}

/// Runs `f` with the session. Any error ends the session.
fn with_session<T>(f: impl FnOnce(&mut PeerSession) -> Result<T>) -> Result<T> {
    boundary::end_if_orphaned()?;
    let Some(mut session) = SESSION.take() else {
        has_grant()?;
        return Err(anew("no session has been started").into());
    };
    session.check()?;
    monitoring::ensure_exchangeable()?;
    transaction::with(|t| t.in_session = true);
    let value = f(&mut session)?;
    session.note(false)?;
    SESSION.set(Some(session));
    Ok(value)
}

fn bytea(bytes: &[u8]) -> Datum {
    datum::varlena(bytes)
}

fn given<'a>(call: Call, name: &str) -> Result<&'a [u8]> {
    call.required(call.bytes(0), name)
}

/// Makes this site's hello for a peer that `gundb run` serves. `offer` gets the peer's name and the hello, and returns
/// the result.
fn greet<T>(
    call: Call,
    offer: impl FnOnce(&str, Vec<u8>) -> core::result::Result<(T, Option<Offer>), SessionError<Failure>>,
) -> Result<T> {
    discard();
    let peer = gateway::peer(call.required(call.text(0), "peer")?)?;
    settings::pin_all_transactions();
    shared::database()?.note_caller();
    let (generation, removals) = (shared::database()?.peers_generation(), shared::database()?.removals());
    let configuration = as_owner(|| {
        catalog::ensure_system_table()?;
        link_configuration::of_peer(&peer)
    })?;
    let mine = configuration.session_hello(&DatabaseStore::default(), &peer.name, run::now_ms())?;
    let (mine, mut dialled) = Dialled::greet(&DatabaseStore::default(), &peer.name, mine)?;
    let result;
    (result, dialled.offer) = offer(&peer.name, encode_hello(&mine)).map_err(|why| failure("hello", why))?;
    // SAFETY: reads who has connected.
    let role = unsafe { pg_sys::GetSessionUserId() };
    transaction::with(|t| t.in_session = true);
    let (said_at, keys) = (asked_at(), Some((dialled, Options::parse(&peer.options)?.key)));
    GREETING.set(Some(Greeting { said_at, role, generation, removals, peer: peer.name, configuration, mine, keys }));
    Ok(result)
}

/// Begins the session that `begin` makes of the hello in the first argument, if it makes one. Returns the value that
/// `begin` returns with it.
fn start<T>(call: Call, begin: impl FnOnce(&[u8]) -> Result<(Option<PeerSession>, T)>) -> Result<T> {
    settings::pin();
    shared::database()?.note_caller();
    monitoring::ensure_exchangeable()?;
    let (session, value) = begin(given(call, "hello")?)?;
    transaction::with(|t| t.in_session = true);
    SESSION.set(session);
    Ok(value)
}

/// Answers a site that has connected. The first call of a TLS handshake begins no session.
fn accept(mut acceptor: Acceptor, bytes: &[u8], has_grant: bool) -> Result<(Option<PeerSession>, Vec<u8>)> {
    copy_detection::refuse_held()?;
    as_owner(catalog::ensure_system_table)?;
    match acceptor.accept(&DatabaseStore::default(), bytes, &incoming::limits()).map_err(|why| failure("hello", why))? {
        Accepted::Flight(flight) => {
            ACCEPTOR.set(acceptor);
            Ok((None, flight))
        }
        Accepted::Hello(caller) => {
            PeerSession::inbound(caller, has_grant).map(|(session, answer)| (Some(session), answer))
        }
    }
}

sql_function! {
    /// `session_greet(peer)`
    fn gundb_session_greet(call) {
        let hello = greet(call, |_, hello| Ok((hello, None)))?;
        super::durability::before_confirming()?;
        Ok(bytea(&hello))
    }
}

sql_function! {
    /// `session_offer(peer)`
    fn gundb_session_offer(call) {
        gateway::refuse_others()?;
        Ok(bytea(&greet(call, |peer, hello| Offer::without_tls(&DatabaseStore::default(), peer, hello))?))
    }
}

sql_function! {
    /// `session_handshake(peer, client_hello)`
    fn gundb_session_handshake(call) {
        gateway::refuse_others()?;
        let client_hello = call.required(call.bytes(1), "client_hello")?;
        let delegation = greet(call, |peer, hello| {
            let (delegation, offer) = Offer::delegate(&DatabaseStore::default(), peer, &hello, client_hello)?;
            Ok((delegation, Some(offer)))
        })?;
        call.row(&[Some(bytea(&delegation.offer)), Some(bytea(&delegation.hello)), Some(bytea(&delegation.key.0))])
    }
}

sql_function! {
    /// `session_sign(content)`
    fn gundb_session_sign(call) {
        gateway::refuse_others()?;
        let content = given(call, "content")?;
        let signature = GREETING.with_borrow_mut(|greeting| {
            let offer = greeting.as_mut().and_then(|greeting| greeting.keys.as_mut()?.0.offer.as_mut());
            offer.map_or(Ok(None), |offer| offer.sign_handshake(content))
        })?;
        Ok(bytea(&signature.ok_or_else(|| anew("no handshake waits for a signature in this connection"))?))
    }
}

sql_function! {
    /// `session_hello(hello)`
    fn gundb_session_hello(call) {
        let (greeting, acceptor) = (GREETING.take(), ACCEPTOR.take());
        discard();
        let has_grant = greeting.is_some() || has_grant()?;
        let answer = start(call, |hello| match greeting {
            Some(greeting) => {
                let mine = greeting.mine.clone();
                let mut session = PeerSession::of_peer(greeting, hello)?;
                session.server.answer_hello(&DatabaseStore::default(), mine).map(|answer| (Some(session), answer))
            }
            None => accept(acceptor, hello, has_grant).map_err(|failure| match failure {
                Failure::Own(error) if !has_grant && is_denial(&error) => {
                    error.detail("The role has no grant from gundb.grant_peer, so only invited sites can use it.").into()
                }
                other => other,
            }),
        })?;
        Ok(bytea(&answer))
    }
}

fn is_denial(error: &Error) -> bool {
    error.sqlerrcode() == pgrx::PgSqlErrorCode::ERRCODE_INSUFFICIENT_PRIVILEGE as i32
}

sql_function! {
    /// `session_accept(hello)`
    fn gundb_session_accept(call) {
        let greeting = GREETING.take();
        discard();
        let greeting = greeting.ok_or_else(|| anew("no hello was offered in this connection"))?;
        let secret = start(call, |hello| {
            let mut session = PeerSession::of_peer(greeting, hello)?;
            let secret = session.server.guard().hand_over();
            Ok((Some(session), secret))
        })?;
        Ok(secret.map_or_else(|| call.null(), |secret| bytea(&secret.reveal())))
    }
}

sql_function! {
    /// `session_admit(hello)`
    fn gundb_session_admit(call) {
        let acceptor = ACCEPTOR.take();
        discard();
        if !catalog::has_invited()? {
            return Err(Error::new(state::PRIVILEGE, "this is not the site that made the code: it has invited nobody").into());
        }
        Ok(bytea(&start(call, |hello| accept(acceptor, hello, false))?))
    }
}

sql_function! {
    /// `session_push(bundle)`
    fn gundb_session_push(call) {
        let bytes = given(call, "bundle")?;
        let receipt = with_session(|session| session.push(bytes))?;
        Ok(bytea(&receipt))
    }
}

sql_function! {
    /// `session_pull(receipt)`
    fn gundb_session_pull(call) {
        let bytes = call.bytes(0);
        let bundle = with_session(|session| session.pull(bytes))?;
        Ok(bundle.map_or_else(|| call.null(), |bundle| bytea(&bundle)))
    }
}

sql_function! {
    /// `session_compare(question)`
    fn gundb_session_compare(call) {
        let bytes = given(call, "question")?;
        let answer = with_session(|session| {
            let question = session.server.guard().channel.open(bytes);
            let question = question.and_then(|bytes| decode_question(&bytes, &incoming::limits()));
            let question = question.map_err(|why| malformed("question", &why))?;
            session.server.guard().check(&DatabaseStore::default()).map_err(|why| failure("question", why))?;
            let answer = encode_answer(&compare::answer(session.server.configuration(), &question)?);
            Ok(session.server.guard().channel.seal(answer))
        })?;
        Ok(bytea(&answer))
    }
}

//! Status of each peer.

use crate::peers::contacts::Contact;
use crate::peers::now_ms;
use gundb_core::sync::message::{Hello, Refused};
use gundb_core::{Clock, Run, SiteId};
use gundb_replication::session::bridge::End;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Breaks without progress after which a single sync gives up. The smallest bundles have been tried by then.
const BREAKS_MAX: u32 = 5;
/// Maximum characters of a peer's reason that are repeated.
const REASON_MAX: usize = 300;

/// Phase of the exchange with a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Phase {
    /// Waiting for the next attempt.
    #[default]
    Waiting,
    /// Dialling the peer.
    Connecting,
    /// In a session, or after a successful courier round.
    Connected,
    Paused,
}

impl Phase {
    /// Returns the phase's name for users.
    pub fn name(self) -> &'static str {
        match self {
            Phase::Waiting => "waiting",
            Phase::Connecting => "connecting",
            Phase::Connected => "connected",
            Phase::Paused => "paused",
        }
    }
}

/// Status of one peer.
#[derive(Debug, Clone, Default)]
pub struct PeerState {
    /// URL without secrets. Empty for an inbound peer.
    pub url: String,
    pub phase: Phase,
    /// Time since which the peer is connected, paused or neither, in milliseconds since 1970.
    pub since_ms: u64,
    /// Last error, until an exchange succeeds again.
    pub error: Option<String>,
    /// True if a key, a password or a grant was refused since the last session.
    pub is_denied: bool,
    /// Number of connections since the last progress, if the line has broken the last one in the middle of a transfer.
    pub breaks: Option<u32>,
    /// Reason if this session cannot exchange everything.
    pub waits: Option<String>,
    /// True if that reason is a refusal for lack of an earlier event, which may still arrive.
    pub is_gap: bool,
    /// Streams whose events stay here, since the peer has no table for them.
    pub unsent_streams: Vec<String>,
    /// Reason why the streams at one end lack events although all were exchanged.
    pub unapplied: Option<&'static str>,
    /// Site, run and name of the peer, known from its hello.
    pub site: Option<(SiteId, Run, String)>,
    /// Software version of the peer.
    pub software: String,
    /// Time of the peer's last sign of life in milliseconds since 1970, or 0 if there was none.
    pub contact_ms: u64,
    /// Time in the last hello that a courier has brought, by the peer's clock, or 0.
    pub hello_ms: u64,
    /// Time within which a sign of life is expected, if the configuration sets it.
    pub expected_ms: Option<u64>,
    /// Facts that outlast the daemon.
    pub lasting: Contact,
    /// True if everything was exchanged.
    pub synced: bool,
    /// Clock that the peer is known to hold.
    pub holds: Clock,
    /// Clock that the peer held when the last session began. Events that it confirmed since may still wait there.
    pub held: Option<Clock>,
    /// Milliseconds by which this site's wall clock is ahead of the peer's. Negative if it is behind.
    pub ahead_ms: i64,
    /// Bytes of messages sent.
    pub bytes_sent: u64,
    /// Bytes of messages received.
    pub bytes_received: u64,
    /// Parcels in flight that the peer has not confirmed.
    pub unconfirmed: u64,
    /// Number of current sessions that use this peer's grant.
    pub sessions: usize,
    /// Number of sessions or courier rounds so far.
    pub times: u64,
}

impl PeerState {
    /// Returns true if an exchange has finished, successfully or not.
    pub fn is_over(&self) -> bool {
        let goes_on = self.breaks.is_some_and(|breaks| breaks < BREAKS_MAX);
        self.synced || self.error.is_some() && !goes_on || self.waits.is_some()
    }

    /// Notes the end of a connection. `has_progressed` is None unless the line has broken a transfer.
    pub(super) fn count_break(&mut self, has_progressed: Option<bool>) {
        self.breaks =
            has_progressed.map(|is_made| if is_made { 0 } else { self.breaks.unwrap_or(0).saturating_add(1) });
    }

    /// Updates the status from the peer's hello.
    pub fn hear(&mut self, hello: &Hello) {
        self.site = Some((hello.site, hello.run, hello.name.clone()));
        self.software.clone_from(&hello.software);
        self.ahead_ms = now_ms().cast_signed().saturating_sub(hello.now_ms.cast_signed());
    }
}

/// Describes the refused event that prevents a complete exchange.
pub(super) fn refusal(end: End, refused: &Refused) -> String {
    let reason = refused.reason.chars().filter(|c| !c.is_control()).take(REASON_MAX).collect::<String>();
    match end {
        End::Here => format!("an event of the peer was refused: {reason}"),
        End::There => format!("the peer refused an event: {reason}"),
    }
}

/// Status of all peers by name.
#[derive(Debug, Clone, Default)]
pub struct States {
    peers: Arc<Mutex<BTreeMap<String, PeerState>>>,
    is_quiet: Arc<AtomicBool>,
}

impl States {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, PeerState>> {
        self.peers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Updates the status of a peer.
    pub fn note(&self, peer: &str, note: impl FnOnce(&mut PeerState)) {
        let mut peers = self.lock();
        let state = peers.entry(peer.to_owned()).or_default();
        let before = state.phase;
        note(state);
        // Attempts to connect do not end the time without a connection.
        let is_away = |phase| matches!(phase, Phase::Waiting | Phase::Connecting);
        if state.since_ms == 0 || before != state.phase && !(is_away(before) && is_away(state.phase)) {
            state.since_ms = now_ms();
        }
    }

    /// Turns off the log of failed sessions, for callers that report errors themselves.
    pub(crate) fn quiet(&self) {
        self.is_quiet.store(true, Ordering::Relaxed);
    }

    /// Logs why there is no session with a peer.
    pub(super) fn log(&self, peer: &str, why: &str) {
        if !self.is_quiet.load(Ordering::Relaxed) {
            eprintln!("gundb: no session with peer \"{peer}\": {why}");
        }
    }

    /// Removes a peer.
    pub fn remove(&self, peer: &str) {
        self.lock().remove(peer);
    }

    // Name up to version 0.3.4.
    #[doc(hidden)]
    pub fn forget(&self, peer: &str) {
        self.remove(peer);
    }

    /// Returns the status of all peers.
    pub fn all(&self) -> BTreeMap<String, PeerState> {
        self.lock().clone()
    }
}

//! Courier sync with one peer, in rounds: import what has arrived, then write what the peer lacks.
//!
//! Invariants: only the peer's last hello survives the process, and only if it does not stay on the medium. That hello
//! says what the peer holds, and the medium shows what is in flight. So copies, losses, deletions and restores need no
//! repair: whatever is neither confirmed nor on the medium is written again. Incoming parcels stay on the medium until
//! a hello that confirms them is there.

use crate::peers::courier_store::{CourierStore, LocalCourierStore, scope};
use crate::peers::findings::FindingsWatch;
use crate::peers::import_result::{ImportError, ImportResult};
use crate::peers::in_flight::{InFlight, content};
use gundb_core::bundle::{
    Bundle, Frame, Kind, WireError, WireLimits, decode_bundle, decode_hello, encode_hello, sealed_file,
};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::sync::filter::Filter;
use gundb_core::sync::message::{Accept, Hello, Mismatch};
use gundb_core::{Clock, Dot, LaneKey, SiteId};
use gundb_replication::courier::envelope::{Addressing, Sent};
use gundb_replication::courier::peer_hello::PeerHello;
use gundb_replication::{
    Counts, LinkConfiguration, NodeStore, Origin, SessionError, StoreError, left_streams, recovery, withheld,
};
use gundb_replication::{LinkKind, LinkState};
use gundb_transport::courier::{Courier, CourierFault, Parcel};
use gundb_trust::Expected;
use std::collections::{HashMap, HashSet};
use std::time::Duration;
use uuid::Uuid;

/// Name of the parcel with a site's hello.
const HELLO: &str = "hello";
/// Bytes reserved for the hello beside bundles.
const HELLO_BYTES: u64 = 1 << 20;
/// Maximum bytes of a bundle's events before compression. Larger transactions are split into parts.
const BUNDLE_BYTES_MAX: u64 = 4 << 20;

/// Courier sync with one peer.
pub struct CourierSync {
    courier: Box<dyn Courier + Send>,
    configuration: LinkConfiguration,
    limits: WireLimits,
    origin: Origin,
    peer_hello: PeerHello,
    /// Time of the hello that an earlier process stored, which `peer_hello` has without it.
    stored_hello_ms: u64,
    /// Parcels from the peer that cannot be used, with the reason. They are not read again unless they change.
    useless: HashMap<Parcel, String>,
    /// The last of those that was an intact, sealed hello.
    refused_hello: Option<Parcel>,
    /// Useless parcels that are truncated or garbled.
    damaged: HashSet<Parcel>,
    /// Parcels from the peer that the store buffers until their dependencies are held, with the clocks that they cover.
    kept: HashMap<Parcel, Clock>,
    /// Clock of this site when the store's buffered bundles were last tried.
    opened_at: Clock,
    in_flight: InFlight,
    /// The last hello that was written.
    said: Option<Hello>,
    findings: FindingsWatch,
    /// If written parcels are not visible: the clock of everything in flight, and the time when it was sent.
    sent: Option<(Clock, u64)>,
    /// Time after which unconfirmed parcels in flight count as lost.
    resend: Duration,
    /// True if a bundle arrived again or too early: the peer does not know what this site holds, and needs a hello.
    owes_hello: bool,
    /// The key that the peer must have.
    expected: Option<Expected>,
    /// The form in which parcels went in the last round.
    addressing: Addressing,
}

/// Result of a round.
#[derive(Debug, Clone, Default)]
pub struct Round {
    /// Counts of the imported events.
    pub counts: Counts,
    /// Bundles written in this round.
    pub put: u64,
    /// Bytes of the bundles written in this round.
    pub put_bytes: u64,
    /// Bundles of this and earlier rounds that the peer has not confirmed.
    pub unconfirmed: u64,
    /// Bytes received.
    pub taken_bytes: u64,
    /// True if more bundles wait for another round.
    pub more: bool,
    /// True if the peer is known to hold everything that it should get.
    pub synced: bool,
    /// Incoming parcels that cannot be read, with the reasons.
    pub useless: Vec<String>,
    /// True if one of them is the peer's hello, which is intact.
    pub is_hello_refused: bool,
    /// True if one of them is damaged, and this site may lack its events.
    pub has_damage: bool,
    /// Signs that the two sites know each other by wrong names.
    pub wrong_name: Option<String>,
    /// Reason why events are withheld from the peer, if any are.
    pub withheld: Option<String>,
    /// True if events that follow dropped ones wait until the invited device has joined.
    pub awaits_joining: bool,
    /// Streams whose events stay here, since the peer has no table for them.
    pub unsent_streams: Vec<String>,
    /// Fault that stopped the writing. Everything written before it is flushed.
    pub stopped: Option<CourierFault>,
}

/// Error that prevents a round.
#[derive(Debug, thiserror::Error)]
pub enum CourierSyncError {
    /// The courier failed.
    #[error(transparent)]
    Courier(#[from] CourierFault),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The sites are incompatible.
    #[error("cannot exchange events: {0}")]
    Mismatch(#[from] Mismatch),
    /// Nothing may be sent to the peer, for this reason.
    #[error("{0}")]
    Denied(String),
}

impl From<SessionError> for CourierSyncError {
    fn from(error: SessionError) -> CourierSyncError {
        match error {
            SessionError::Store(error) => error.into(),
            other => CourierSyncError::Denied(other.to_string()),
        }
    }
}

impl CourierSync {
    pub fn new(
        peer: &str,
        courier: Box<dyn Courier + Send>,
        configuration: LinkConfiguration,
        limits: WireLimits,
        resend: Duration,
    ) -> CourierSync {
        let origin = Origin { peer: peer.to_owned(), accept: configuration.accept };
        CourierSync {
            courier,
            configuration,
            limits,
            origin,
            peer_hello: PeerHello::default(),
            stored_hello_ms: 0,
            useless: HashMap::new(),
            refused_hello: None,
            damaged: HashSet::new(),
            kept: HashMap::new(),
            opened_at: Clock::new(),
            in_flight: InFlight::default(),
            said: None,
            findings: FindingsWatch::default(),
            sent: None,
            resend,
            owes_hello: false,
            expected: None,
            addressing: Addressing::default(),
        }
    }

    /// Sets the key that the peer must have. A store with its own link configuration knows it itself.
    pub fn expecting(self, expected: Option<Expected>) -> CourierSync {
        CourierSync { expected, ..self }
    }

    /// Applies a new link configuration.
    pub fn renew(&mut self, configuration: LinkConfiguration) {
        self.origin.accept = configuration.accept;
        self.configuration = configuration;
        self.useless.clear();
    }

    /// Returns the peer's last hello.
    pub fn peer(&self) -> Option<&Hello> {
        self.peer_hello.last()
    }

    /// Returns the clock that the peer is known to hold.
    pub fn peer_has(&self) -> Clock {
        self.peer_hello.last().map(|hello| hello.clock.clone()).unwrap_or_default()
    }

    /// Runs one round over a store.
    pub fn round(&mut self, store: &dyn NodeStore, now_ms: u64) -> Result<Round, CourierSyncError> {
        let store = LocalCourierStore {
            store,
            configuration: self.configuration.clone(),
            origin: self.origin.clone(),
            expected: self.expected,
            limits: self.limits,
            now_ms,
        };
        let round = self.round_at(&store, now_ms)?;
        let (peer, hello) = (&self.origin.peer, self.peer_hello.last());
        let holds = hello.map(|hello| hello.clock.clone());
        let configuration = &self.configuration;
        store.store.note_link_state(LinkState { peer, kind: LinkKind::Courier, configuration, hello, holds });
        Ok(round)
    }

    /// Runs one round over a store that has its own link configuration.
    pub fn round_at(&mut self, store: &dyn CourierStore, now_ms: u64) -> Result<Round, CourierSyncError> {
        self.courier.open()?;
        let mut round = Round::default();
        let mine = store.hello(now_ms)?;
        if !self.courier.keeps()
            && self.peer_hello.last().is_none()
            && let Some(hello) = store.last_hello()?
        {
            self.stored_hello_ms = hello.now_ms;
            // Clear the time, so that a hello of another run always replaces this one.
            self.peer_hello.receive(Hello { now_ms: 0, ..hello });
        }
        // Events that buffered bundles depend on may have arrived by another way.
        if mine.clock != self.opened_at {
            store.import_buffered()?;
            self.opened_at = mine.clock.clone();
        }
        // Refused parcels get another chance when keys have changed, before this round or by its hello.
        let _ = self.address(store);
        let mut done = self.take(store, &mine, &mut round)?;
        if !self.courier.keeps() {
            self.remove(&done)?;
        }
        self.address(store)?;
        self.put(store, now_ms, &mut round)?;
        if !self.courier.keeps() {
            // Import what the command returned in this round.
            done = self.take(store, &mine, &mut round)?;
        }
        self.remove(&done)?;
        if self.peer_hello.last().is_none() {
            round.wrong_name = self.courier.wrong_name();
        }
        round.useless.extend(self.useless.values().cloned());
        round.useless.sort();
        round.is_hello_refused = self.refused_hello.as_ref().is_some_and(|hello| self.useless.contains_key(hello));
        round.synced &= !round.is_hello_refused;
        self.damaged.retain(|parcel| self.useless.contains_key(parcel));
        round.has_damage = !self.damaged.is_empty() && self.lacks_events(store, &mine)?;
        Ok(round)
    }

    /// Returns false if the peer's hello shows that this site holds all that the peer sends.
    fn lacks_events(&self, store: &dyn CourierStore, mine: &Hello) -> Result<bool, StoreError> {
        let Some(theirs) = self.peer_hello.last() else { return Ok(true) };
        let names = store.known_streams()?;
        let scope = scope(theirs, Some(mine));
        Ok(theirs.clock.difference(&store.clock()?).iter().any(|dot| {
            let lane = LaneKey { site: dot.site, stream: dot.stream, lane: dot.lane };
            names.get(&dot.stream).is_none_or(|name| scope.ships(name, &lane))
        }))
    }

    /// Finds out how parcels go to the peer. If that has changed, forgets what was concluded from the earlier keys.
    fn address(&mut self, store: &dyn CourierStore) -> Result<(), CourierSyncError> {
        let addressing = store.addressing();
        let now = addressing.as_ref().cloned().unwrap_or_default();
        if std::mem::replace(&mut self.addressing, now) != self.addressing {
            (self.in_flight, self.sent, self.said) = (InFlight::default(), None, None);
            self.useless.retain(|parcel, _| self.damaged.contains(parcel));
        }
        Ok(addressing.map(drop)?)
    }

    // -----------------------------------------------------------------------------------------------------------------
    // Incoming
    // -----------------------------------------------------------------------------------------------------------------

    /// Imports all incoming parcels. Returns those that can be removed once this site has confirmed them.
    fn take(
        &mut self,
        store: &dyn CourierStore,
        mine: &Hello,
        round: &mut Round,
    ) -> Result<Vec<Parcel>, CourierSyncError> {
        let parcels = self.courier.incoming().parcels()?;
        let there: HashSet<&Parcel> = parcels.iter().collect();
        self.useless.retain(|parcel, _| there.contains(parcel));
        self.kept.retain(|parcel, _| there.contains(parcel));
        let mut done = Vec::new();
        // Read hellos first, since they identify the sender of the bundles.
        let mut hellos = HashSet::new();
        for parcel in &parcels {
            let is_word = match self.courier.keeps() {
                true => parcel.name == HELLO,
                false => self.courier.incoming().read(parcel)?.is_some_and(|bytes| is_hello(&bytes)),
            };
            if is_word {
                hellos.insert(parcel);
            }
        }
        let (hellos, bundles): (Vec<_>, Vec<_>) = parcels.iter().partition(|parcel| hellos.contains(parcel));
        let mut refused = Vec::new();
        for parcel in hellos.into_iter().chain(bundles) {
            if self.useless.contains_key(parcel) || self.kept.contains_key(parcel) {
                continue;
            }
            let Some(bytes) = self.courier.incoming().read(parcel)? else {
                self.useless.insert(parcel.clone(), format!("{}: not a file, or too large", parcel.name));
                continue;
            };
            round.taken_bytes += bytes.len() as u64;
            let earlier = round.counts.refused.len();
            let taken = self.take_one(store, mine, &bytes, round);
            if round.counts.refused.len() > earlier {
                refused.push((parcel, round.counts.refused.split_off(earlier)));
            }
            match taken {
                // Leave the hello, so that copies of the directory include it.
                Ok(ImportResult::Hello) if self.courier.keeps() => {}
                // Leave the parcel, so that its sender sees that it is still in flight.
                Ok(ImportResult::Buffered(content)) if self.courier.keeps() => {
                    drop(self.kept.insert(parcel.clone(), content))
                }
                Ok(_) => done.push(parcel.clone()),
                Err(ImportError::Useless(why)) => {
                    self.useless.insert(parcel.clone(), format!("{}: {why}", parcel.name));
                    if is_hello(&bytes) && sealed_file(&bytes, &self.limits).is_ok() {
                        self.refused_hello = Some(parcel.clone());
                    }
                    if is_damaged(&bytes, &self.limits) {
                        self.damaged.insert(parcel.clone());
                    }
                    // An incomplete parcel that its sender cannot see will never be completed.
                    if !self.courier.keeps() {
                        done.push(parcel.clone());
                    }
                }
                Err(ImportError::Unopened(why)) => {
                    self.useless.insert(parcel.clone(), format!("{}: {why}", parcel.name));
                }
                Err(ImportError::Unannounced) => {}
                Err(ImportError::Store(error)) => return Err(error.into()),
                Err(ImportError::Mismatch(mismatch)) => return Err(mismatch.into()),
            }
        }
        // Other events may have brought what refused ones needed, such as their author's new key.
        for (parcel, reasons) in refused {
            let (bytes, mut again) = (self.courier.incoming().read(parcel)?, Round::default());
            let is_repeated = round.counts.new > 0
                && bytes.is_some_and(|bytes| {
                    matches!(self.take_one(store, mine, &bytes, &mut again), Ok(ImportResult::All))
                });
            round.counts.new += again.counts.new;
            round.counts.refused.extend(if is_repeated { again.counts.refused } else { reasons });
        }
        if !self.kept.is_empty() {
            let holds = store.clock()?;
            done.extend(self.kept.iter().filter(|(_, content)| **content <= holds).map(|(parcel, _)| parcel.clone()));
        }
        Ok(done)
    }

    fn remove(&mut self, done: &[Parcel]) -> Result<(), CourierSyncError> {
        let incoming = self.courier.incoming();
        Ok(done.iter().try_for_each(|parcel| incoming.remove(parcel))?)
    }

    /// Imports one parcel.
    fn take_one(
        &mut self,
        store: &dyn CourierStore,
        mine: &Hello,
        bytes: &[u8],
        round: &mut Round,
    ) -> Result<ImportResult, ImportError> {
        let opened = store.open(bytes).map_err(|error| match error.into() {
            ImportError::Useless(why) if !is_hello(bytes) && sealed_file(bytes, &self.limits).is_ok() => {
                ImportError::Unopened(why)
            }
            other => other,
        });
        let bytes = &opened?.ok_or(ImportError::Unannounced)?;
        if Frame::read(bytes)?.kind == Kind::Hello {
            let hello = decode_hello(bytes, &self.limits)?;
            mine.agree(&hello).map_err(ImportError::Mismatch)?;
            let is_news = self.peer_hello.receive(hello);
            if let Some(hello) = self.peer_hello.last().filter(|_| !self.courier.keeps()) {
                store.store_hello(hello)?;
            }
            if is_news {
                // This hello confirms what has arrived.
                self.sent = None;
                // The peer may now have the right to deliver parcels that were rejected before.
                self.useless.clear();
            }
            return Ok(ImportResult::Hello);
        }
        let bundle = decode_bundle(bytes, &self.limits)?;
        // The round's hello accepts too much once the lost events that it asks for have arrived.
        let present = recovery::announced(mine).map(|_| store.hello(mine.now_ms)).transpose()?;
        self.check(store, present.as_ref().unwrap_or(mine), &bundle)?;
        let counts = store.import_bundle(bytes)?;
        round.counts.new += counts.new;
        round.counts.known += counts.known;
        // Parts wait for each other, so a pending part does not mean that it came too early.
        self.owes_hello |= counts.known > 0 || counts.pending > 0 && bundle.part.is_none();
        round.counts.pending += counts.pending;
        let is_kept = counts.pending > 0 && counts.new == 0 && counts.refused.is_empty();
        round.counts.refused.extend(counts.refused);
        Ok(if is_kept { ImportResult::Buffered(content(&bundle)) } else { ImportResult::All })
    }

    /// Checks that the peer may deliver the events of a bundle.
    fn check(&self, store: &dyn CourierStore, mine: &Hello, bundle: &Bundle) -> Result<(), ImportError> {
        let useless = |why: String| Err(ImportError::Useless(why));
        let Some(hello) = self.peer_hello.last() else {
            return Err(ImportError::Unannounced);
        };
        // A peer with accept = any may have replaced another site of the same name, whose bundles are still there.
        if mine.accept == Accept::Own && bundle.site != hello.site {
            return useless(format!("it comes from site {}, but the peer is site {}", bundle.site, hello.site));
        }
        let names = store.known_streams()?;
        for event in bundle.transactions.iter().flat_map(|transaction| &transaction.events) {
            if mine.accept == Accept::Own && event.dot.site != bundle.site {
                return useless(format!("{}: this site accepts only events that the peer wrote itself", event.dot));
            }
            if let Some(name) = names.get(&event.dot.stream).filter(|name| !mine.pull.matches(name)) {
                return useless(format!("{}: this site does not accept stream \"{name}\" from the peer", event.dot));
            }
        }
        Ok(())
    }

    // -----------------------------------------------------------------------------------------------------------------
    // Outgoing
    // -----------------------------------------------------------------------------------------------------------------

    /// Writes what the peer lacks and this site's hello, flushes both, and removes what was confirmed.
    fn put(&mut self, store: &dyn CourierStore, now_ms: u64, round: &mut Round) -> Result<(), CourierSyncError> {
        let mine = store.hello(now_ms)?;
        let mut theirs = self.peer_hello.last().cloned();
        if let Some(stored) = theirs.as_mut().filter(|theirs| theirs.now_ms == 0) {
            stored.now_ms = self.stored_hello_ms;
        }
        let theirs = if self.addressing.is_invited { Some(newcomer(&mine)) } else { theirs };
        let names = store.known_streams()?;
        let scope = scope(&mine, theirs.as_ref());
        let ships = |dot: &Dot| {
            let lane = LaneKey { site: dot.site, stream: dot.stream, lane: dot.lane };
            names.get(&dot.stream).is_some_and(|name| scope.ships(name, &lane))
        };
        let holds = theirs.as_ref().map(|theirs| theirs.clock.clone()).unwrap_or_default();
        if let Some(theirs) = &theirs {
            round.unsent_streams =
                left_streams::unsent(&mine.push, theirs, || Ok::<_, StoreError>(mine.clock.clone()))?;
        }
        let (presumed, confirmed) = self.presumed(store, &holds, &mine.clock, ships, now_ms, round)?;
        let is_silent = self.addressing.is_awaited || self.addressing.is_withholding;
        let result = match is_silent {
            true => Ok(presumed),
            false => self.put_bundles(store, theirs.as_ref(), presumed, now_ms, round),
        };
        match result {
            Err(CourierSyncError::Courier(fault)) => round.stopped = Some(fault),
            other => {
                // A complete export leaves out only what is withheld from the peer.
                let is_incomplete = mine.clock.difference(&other?).iter().any(|dot| ships(&dot)) && !round.more;
                match self.addressing.is_invited {
                    _ if !is_incomplete || is_silent => {}
                    true => round.awaits_joining = true,
                    false => round.withheld = theirs.as_ref().map(withheld::reason),
                }
            }
        }
        let mine = withheld::with_notice(mine, round.withheld.as_ref().and(theirs.as_ref()).and_then(withheld::notice));
        if self.addressing.is_awaited {
            round.withheld = Some("no events were written, since no hello with the peer's key has arrived".to_owned());
        } else if self.addressing.is_withholding {
            round.withheld = Some(recovery::WITHHOLDING.to_owned());
        }
        round.withheld = round.withheld.take().or_else(|| self.peer_hello.last().and_then(recovery::announced));
        if self.findings.has_news(store, &mine, &self.limits, now_ms) {
            self.said = None;
        }
        // The medium may differ from that of the last round, and have an older hello or none.
        let said = if self.courier.keeps() { self.written_hello(store)? } else { self.said.clone() };
        let is_news = self.said.is_none() || said.is_none_or(|said| says_more(&mine, &said));
        let is_lost = !self.courier.keeps() && (round.put > 0 || self.owes_hello);
        if is_news || is_lost {
            match self.courier.outgoing().put(HELLO, &store.seal(&encode_hello(&mine))?) {
                Ok(()) => (self.said, self.owes_hello) = (Some(mine), false),
                Err(fault) => round.stopped = round.stopped.take().or(Some(fault)),
            }
        }
        if let Err(fault) = self.courier.outgoing().flush() {
            // It is unknown which parcels were sent.
            (self.sent, self.said) = (None, None);
            return Err(fault.into());
        }
        for parcel in confirmed {
            self.courier.outgoing().remove(&parcel)?;
        }
        round.synced = self.peer_hello.last().is_some()
            && round.put == 0
            && round.unconfirmed == 0
            && !round.more
            && !round.awaits_joining
            && round.withheld.is_none();
        Ok(())
    }

    /// Returns the hello for the peer that is on the medium, if it can be read.
    fn written_hello(&mut self, store: &dyn CourierStore) -> Result<Option<Hello>, CourierSyncError> {
        let outgoing = self.courier.outgoing();
        let Some(parcel) = outgoing.parcels()?.into_iter().find(|parcel| parcel.name == HELLO) else { return Ok(None) };
        let sent = outgoing.read(&parcel).ok().flatten().map(|bytes| store.reopen(&bytes)).transpose()?;
        Ok(if let Some(Sent::Current(bytes)) = sent { decode_hello(&bytes, &self.limits).ok() } else { None })
    }

    /// Writes the bundles after `presumed`. Returns what the peer will hold once they have arrived.
    fn put_bundles(
        &mut self,
        store: &dyn CourierStore,
        theirs: Option<&Hello>,
        presumed: Clock,
        now_ms: u64,
        round: &mut Round,
    ) -> Result<Clock, CourierSyncError> {
        // A bundle ends with the event that fills it. So it may exceed the limit by that event and by its encoding
        // overhead.
        let bytes_max = (self.courier.parcel_bytes_max() / 4 * 3).min(BUNDLE_BYTES_MAX);
        let mut export = store.export(theirs, &presumed, bytes_max)?;
        let mut in_flight = presumed;
        let batch_max = self.courier.batch_bytes_max();
        let mut batch_bytes = 0;
        while let Some((bundle, bytes)) = export.next()? {
            let bytes = store.seal(&bytes)?;
            let is_too_much = batch_max.is_some_and(|max| batch_bytes + bytes.len() as u64 + HELLO_BYTES > max);
            if is_too_much && batch_bytes > 0 {
                if bundle.part.is_none_or(|part| part.index == 0) {
                    round.more = true;
                    break;
                }
                // Do not stop in the middle of a large transaction.
                self.courier.outgoing().flush()?;
                batch_bytes = 0;
            }
            batch_bytes += bytes.len() as u64;
            self.courier.outgoing().put(&name_of(&bundle), &bytes)?;
            in_flight = in_flight.join(&content(&bundle));
            round.put += 1;
            round.put_bytes += bytes.len() as u64;
            round.unconfirmed += 1;
        }
        if !self.courier.keeps() && round.put > 0 {
            self.sent = Some((in_flight.clone(), now_ms));
        }
        Ok(in_flight)
    }

    /// Returns what the peer will hold once everything in flight has arrived, and the parcels that can be removed.
    /// `ships` selects the lanes that are sent to this peer.
    fn presumed(
        &mut self,
        store: &dyn CourierStore,
        holds: &Clock,
        own: &Clock,
        ships: impl Fn(&Dot) -> bool,
        now_ms: u64,
        round: &mut Round,
    ) -> Result<(Clock, Vec<Parcel>), CourierSyncError> {
        let mut presumed = holds.clone();
        if let Some((clock, since_ms)) = &self.sent {
            let lost = now_ms.abs_diff(*since_ms) > self.resend.as_millis() as u64;
            if lost {
                self.sent = None;
            } else {
                presumed = presumed.join(clock);
                let is_confirmed = clock <= holds;
                round.unconfirmed += u64::from(!is_confirmed);
            }
            return Ok((presumed, Vec::new()));
        }
        // Bundles that the peer cannot read do not count as in flight, and are written again.
        let mut done = self.in_flight.look(store, self.courier.outgoing(), HELLO, &self.limits)?;
        let reads_shortened = self.peer().is_none_or(Hello::reads_shortened);
        let (counted, unconfirmed) = self.in_flight.count(&mut presumed, holds, own, ships, reads_shortened);
        done.extend(counted);
        round.unconfirmed += unconfirmed;
        Ok((presumed, done))
    }
}

fn is_hello(bytes: &[u8]) -> bool {
    Frame::read(bytes).is_ok_and(|frame| matches!(frame.kind, Kind::Hello | Kind::SealedHello))
}

/// Returns the hello that an invited device will send, so that the first trip already brings it all events.
fn newcomer(mine: &Hello) -> Hello {
    let (site, push, pull) = (SiteId(Uuid::max()), Filter::all(), Filter::all());
    Hello {
        site,
        push,
        pull,
        accept: Accept::Any,
        clock: Clock::new(),
        signing: Vec::new(),
        windows: Vec::new(),
        transfers: None,
        ..mine.clone()
    }
}

/// Returns true if the hello differs from the earlier one apart from the time, or is due as a daily sign of life.
fn says_more(mine: &Hello, said: &Hello) -> bool {
    let timeless = |hello: &Hello| Hello { now_ms: 0, ..hello.clone() };
    timeless(mine) != timeless(said) || mine.now_ms.abs_diff(said.now_ms) >= DAY_MS
}

/// Returns true if a parcel is no whole frame, or has a wrong checksum.
fn is_damaged(bytes: &[u8], limits: &WireLimits) -> bool {
    let errors =
        [sealed_file(bytes, limits).err(), decode_bundle(bytes, limits).err(), decode_hello(bytes, limits).err()];
    Frame::read(bytes).is_err() || errors.iter().any(|error| matches!(error, Some(WireError::Checksum)))
}

/// Returns a name that sorts by bundle number.
fn name_of(bundle: &Bundle) -> String {
    let part = bundle.part.map(|part| format!("-{:06}", part.index)).unwrap_or_default();
    format!("{:012x}-{:020}{part}", bundle.run.number(), bundle.number)
}

//! All peers that this site connects to, and the thread that drives their links.
//!
//! Must hold: the thread exists only while there are peers to connect to. Peer status is written at most once a second,
//! unless somebody waits for it.

use crate::catalog::{self, Peer};
use crate::error::Result;
use crate::log::place::{Standing, record_lossless_promotion, standing, unrecorded_promotion};
use crate::log::{restore, run};
use crate::pg::boundary;
use crate::replication;
use crate::replication::copy_detection;
use crate::replication::keyring;
use crate::replication::peer::Options;
use crate::settings;
use crate::state::shared::DatabaseSlot;
use crate::worker::chore::log;
use crate::worker::compare;
use crate::worker::connection::PeerConnection;
use crate::worker::copy_detection::{Asking, Cause};
use crate::worker::event_loop;
use crate::worker::notices::{self, Notices};
use crate::worker::store::Transactions;
use crate::worker::transaction::transaction;
use crate::worker::violations;
use gundb_core::SiteId;
use gundb_core::copy_detection::{Answer, Decision};
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_transport::postgres::{Event, Network};
use gundb_trust::Invite;
use std::collections::BTreeMap;
use std::os::fd::{AsRawFd, RawFd};
use std::time::{Duration, Instant};
use uuid::Uuid;

/// Minimum interval between two writes of the peers' status.
const NOTE_EVERY: Duration = Duration::from_secs(1);
/// Interval between checks whether a restore has ended.
const RESTORE_POLL: Duration = Duration::from_millis(500);
/// Maximum steps before the worker checks for other work.
const STEPS_MAX: usize = 64;

#[derive(Default)]
pub struct Peers {
    network: Option<Network>,
    connections: BTreeMap<String, PeerConnection>,
    store: Transactions,
    /// Set while no events are exchanged because this database may be a copy of a running site.
    asking: Option<Asking>,
    /// Generation of the peer configuration, and value of `gundb.dial_peers`, that `connections` was built from.
    generation: Option<(u32, bool)>,
    /// Number of streams that had been removed by then.
    removals: u32,
    syncs: u32,
    noted: Option<Instant>,
}

impl Peers {
    /// Returns the descriptor that becomes readable when a message from a peer arrives.
    pub fn descriptor(&self) -> Option<RawFd> {
        self.network.as_ref().map(|network| network.descriptor().as_raw_fd())
    }

    /// Rebuilds `connections` at the next opportunity, since the extension may have been created again.
    pub fn look_anew(&mut self) {
        self.generation = None;
    }

    /// Records that events were committed to these streams, or to any if there is no list.
    pub fn news_here(&mut self, streams: Option<&[String]>) -> Result<()> {
        if self.connections.is_empty() {
            return Ok(());
        }
        if streams.is_none_or(|streams| streams.iter().any(|name| name == SYSTEM_STREAM)) {
            self.store.learn_names()?;
        }
        for connection in self.connections.values_mut() {
            connection.news_here();
        }
        Ok(())
    }

    /// Makes a peer give a sign of life.
    pub fn probe(&mut self, name: &str) {
        self.connections.get_mut(name).into_iter().for_each(PeerConnection::news_there);
    }

    /// Does a limited amount of work. Returns true if more is left. `is_called` says whether other work is due.
    pub fn run_due(
        &mut self,
        mine: &DatabaseSlot,
        notices: &mut Notices,
        is_called: impl Fn() -> bool,
    ) -> Result<bool> {
        let now = Instant::now();
        self.configure(mine, notices, now)?;
        violations::note(mine)?;
        for (token, name) in mine.take_comparisons().into_iter() {
            match self.connections.get_mut(&name.text()) {
                Some(connection) => connection.compare(token)?,
                None => compare::fail(token, "the server does not connect to it")?,
            }
        }
        for name in mine.take_flushes().into_iter() {
            self.connections.get_mut(&name.text()).into_iter().for_each(PeerConnection::flush);
        }
        let syncs = mine.syncs_asked();
        if core::mem::replace(&mut self.syncs, syncs) != syncs {
            self.connections.values_mut().for_each(|connection| connection.sync_now());
            notices.add(notices::SYNC);
        }
        if self.connections.is_empty() {
            self.settle(now)?;
            return Ok(false);
        }
        self.take_events(now)?;
        self.settle(now)?;
        let more = self.step(now, is_called)?;
        self.note(mine, now)?;
        Ok(more)
    }

    /// Matches `connections` to the configured peers.
    fn configure(&mut self, mine: &DatabaseSlot, notices: &mut Notices, now: Instant) -> Result<()> {
        let generation = (mine.peers_generation(), settings::dials_peers());
        if self.generation == Some(generation) {
            return Ok(());
        }
        notices.add(notices::PEERS);
        // Changes that commit during the read cause another one.
        let (mut is_whole, mut asking, removals) = (true, None, mine.removals());
        let wanted = transaction(|| {
            if !catalog::Feature::Peers.is_installed() {
                return Ok(Vec::new());
            }
            // A restore may not have loaded the peers yet, so none could tell whether the original site still runs.
            is_whole = !catalog::is_being_restored()? && !restore::is_loading_site()?;
            if !is_whole {
                return Ok(Vec::new());
            }
            let standing = standing()?;
            if standing == Standing::Settled {
                copy_detection::settle_new()?;
                is_whole = record_lossless_promotion()?;
            }
            if !generation.1 {
                return Ok(Vec::new());
            }
            let peers = catalog::peers()?;
            match standing {
                Standing::Settled => {}
                Standing::Unsettled(change) => match copy_detection::original_on_this_server()? {
                    Some(original) => return copy_detection::hold(&original).map(|()| Vec::new()),
                    None if unrecorded_promotion()?.is_some() => asking = Some(Asking::new(Cause::Fenced, &peers, now)),
                    None => asking = Some(Asking::new(Cause::Moved(change), &peers, now)),
                },
                Standing::Held(witness) if peers.iter().any(|peer| peer.name == witness) => {
                    let since_ms = catalog::recorded_place()?.map_or(0, |recorded| recorded.since_ms);
                    let held_for = Duration::from_millis(run::now_ms().saturating_sub(since_ms));
                    asking = Some(Asking::new(Cause::Held(witness, held_for), &peers, now));
                }
                // The other copy is a database of this server.
                Standing::Held(_) => return Ok(Vec::new()),
            }
            let peers = peers.into_iter().filter(|peer| !peer.is_paused && replication::is_dialled(&peer.url));
            let with_configuration = |peer: Peer| {
                let passwords = (catalog::peer_secret(&peer.name)?, first_password(&peer)?);
                Ok((passwords, replication::link_configuration::of_peer(&peer)?, peer))
            };
            peers.map(with_configuration).collect::<Result<Vec<_>>>()
        })?;
        self.generation = is_whole.then_some(generation);
        self.asking = asking.map(|asking| asking.renewed(self.asking.take()));
        let running = mine.running();
        let own = (SiteId(Uuid::from_bytes(running.site)), running.run);
        let has_lost_events = core::mem::replace(&mut self.removals, removals) != removals;
        let mut before = core::mem::take(&mut self.connections);
        for ((secret, first_password), configuration, peer) in wanted {
            let name = peer.name.clone();
            let kept = before.remove(&name).filter(|connection| connection.is_of(&peer, secret.as_deref()));
            let connection = match kept {
                Some(mut connection) => {
                    connection.renew_if_changed(own, configuration, has_lost_events);
                    connection
                }
                None => {
                    let mut connection = PeerConnection::new(peer, secret, configuration).joining(first_password);
                    if self.asking.is_some() {
                        connection.ask_first();
                    }
                    connection
                }
            };
            self.connections.insert(name, connection);
        }
        if self.asking.is_none() {
            self.connections.values_mut().for_each(PeerConnection::start_exchange);
        }
        self.close_unused_links();
        if self.connections.is_empty() {
            self.network = None;
            return Ok(());
        }
        Ok(self.store.learn_names()?)
    }

    /// Starts the exchange of events or ends it altogether, as soon as the peers' answers allow a decision.
    fn settle(&mut self, now: Instant) -> Result<()> {
        let Some(asking) = &mut self.asking else { return Ok(()) };
        let inquiries = Vec::from_iter(self.connections.iter().filter_map(|(name, one)| Some((name, one.inquiry()?))));
        match asking.decide(&inquiries, now) {
            Decision::Ask => return Ok(()),
            Decision::Exchange { is_verified } => {
                if !asking.settle(is_verified, now)? {
                    return Ok(());
                }
                self.connections.values_mut().for_each(PeerConnection::start_exchange);
            }
            Decision::Hold => {
                let witness = inquiries.iter().find(|(_, inquiry)| matches!(inquiry.answer(now), Answer::Alive(_)));
                let witness = witness.map_or("", |(name, _)| name);
                log(format!(
                    "gundb: exchanging no events, because peer \"{witness}\" has a session with another copy of this \
                     site"
                ))?;
                // This notifies the worker that peers have changed, so it goes on to ask as a held copy.
                transaction(|| copy_detection::hold(witness))?;
            }
        }
        self.asking = None;
        Ok(())
    }

    /// Closes links that belong to no dial.
    fn close_unused_links(&mut self) {
        let used = self.connections.values().filter_map(PeerConnection::link).collect::<Vec<_>>();
        if let Some(network) = &mut self.network {
            network.keep_only(&used);
        }
    }

    fn take_events(&mut self, now: Instant) -> Result<()> {
        let network = match self.network.take() {
            Some(mut network) if !network.is_alive() => {
                for connection in self.connections.values_mut().filter(|connection| connection.link().is_some()) {
                    connection.failed(&mut network, "the network thread has ended".to_owned(), now)?;
                }
                Network::start()
            }
            Some(network) => Ok(network),
            None => Network::start(),
        };
        let mut network = network.map_err(|why| crate::error::internal(format!("cannot start a thread: {why}")))?;
        let outcome = self.take_each(&mut network, now);
        self.network = Some(network);
        outcome
    }

    fn take_each(&mut self, network: &mut Network, now: Instant) -> Result<()> {
        while let Some(event) = network.take_event() {
            let link = event.link();
            let Some(connection) = self.connections.values_mut().find(|connection| connection.link() == Some(link))
            else {
                continue;
            };
            match event {
                Event::Connected(_) => connection.connected(now),
                Event::News(_) => connection.news_there(),
                Event::Closed(_, fault) => connection.closed(network, &fault, now)?,
                Event::Reply { function, bytes, took, .. } => {
                    connection.replied(network, function, bytes, took, now)?;
                }
            }
        }
        Ok(())
    }

    /// Takes one step for each peer in turn, until all are idle or the limit is reached.
    fn step(&mut self, now: Instant, is_called: impl Fn() -> bool) -> Result<bool> {
        let Some(network) = &mut self.network else { return Ok(false) };
        for connection in self.connections.values_mut() {
            connection.connect(network, now)?;
        }
        for _ in 0..STEPS_MAX {
            boundary::end_if_orphaned()?;
            let mut is_done = true;
            for connection in self.connections.values_mut() {
                is_done &= !connection.step(network, &self.store, now)?;
            }
            if is_done {
                return Ok(false);
            }
            if is_called() || event_loop::is_stopped() {
                break;
            }
        }
        Ok(true)
    }

    /// Returns true if `gundb.peer_state` lacks what a peer has said that it holds.
    pub fn has_new_hello(&self) -> bool {
        self.connections.values().any(|connection| connection.has_new_hello)
    }

    fn note(&mut self, mine: &DatabaseSlot, now: Instant) -> Result<()> {
        // An exchange that ended before a call of `sync_now` must not count as its answer.
        let synced_at @ Some(_) = mine.time_after_syncs(self.syncs) else { return Ok(()) };
        let is_early = self.noted.is_some_and(|noted| now < noted + NOTE_EVERY);
        let is_due = |connection: &PeerConnection| {
            let (has_note, is_awaited) = connection.has_note();
            has_note && (is_awaited || !is_early)
        };
        let notes = self
            .connections
            .values_mut()
            .filter(|connection| is_due(connection))
            .filter_map(PeerConnection::take_note)
            .map(|note| catalog::PeerStatusUpdate { synced_at, ..note })
            .collect::<Vec<_>>();
        if notes.is_empty() {
            return Ok(());
        }
        if !is_early {
            self.noted = Some(now);
        }
        transaction(|| notes.iter().try_for_each(catalog::update_peer_status))?;
        notes.iter().filter(|note| note.is_refused).for_each(|note| mine.tell_refusal(&note.name));
        Ok(())
    }

    /// Returns the time until something is due even if nothing happens.
    pub fn wakes_in(&self, now: Instant) -> Option<Duration> {
        let has_note = self.connections.values().any(|connection| connection.has_note().0);
        let note = has_note.then(|| match self.noted {
            Some(noted) => (noted + NOTE_EVERY).saturating_duration_since(now),
            None => Duration::ZERO,
        });
        let asking = self.asking.as_ref().and_then(|asking| asking.wakes_in(now));
        let own = [note, asking, self.generation.is_none().then_some(RESTORE_POLL)];
        self.connections.values().map(|connection| connection.wakes_in(now)).chain(own).flatten().min()
    }
}

/// Returns the password of the code with which this site is joining a peer, if it has one.
fn first_password(peer: &Peer) -> Result<Option<String>> {
    let Some(key) = Options::parse(&peer.options)?.key else { return Ok(None) };
    if !catalog::Feature::Keys.is_installed() {
        return Ok(None);
    }
    let codes = keyring::read(gundb_trust::own_keys)?.0.codes;
    Ok(codes.iter().find(|code| code.has_password && code.inviter == key.fingerprint()).map(Invite::password))
}

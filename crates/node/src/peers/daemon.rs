//! Runs all peers of a store: listens, dials and runs couriers until it is stopped.
//!
//! Invariants: a peer's thread ends with the daemon; no peer delays another; an invalid configuration leaves the
//! previous one in force.

use crate::peers::config::{Config, ConfigError, Listen, Peer};
use crate::peers::courier_sync::CourierSync;
use crate::peers::courier_worker::CourierWorker;
use crate::peers::inbox::{Event, Slot, inbox};
use crate::peers::report;
use crate::peers::server::PeerServer;
use crate::peers::session_worker::SessionWorker;
use crate::peers::state::{PeerState, Phase, States};
use gundb_core::Dot;
use gundb_core::bundle::WireLimits;
use gundb_replication::{Links, Listener, SharedStore, StoreError};
use gundb_transport::courier::Courier;
use gundb_transport::exec::{Command, Limits};
use gundb_transport::fault::Fault;
use gundb_transport::file::Directory;
use gundb_transport::grpc::{Application, ServerSettings, ServerTls, serve};
use gundb_transport::url::PeerUrl;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::runtime::Runtime;
use tokio::sync::watch;

/// Time that the network threads get to finish.
const FAREWELL: Duration = Duration::from_secs(3);

pub struct Daemon {
    store: SharedStore,
    states: States,
    limits: WireLimits,
    network: Runtime,
    config: Config,
    peers: BTreeMap<String, Running>,
    slots: Arc<Mutex<BTreeMap<String, Slot>>>,
    server: Arc<PeerServer>,
    news: watch::Receiver<u64>,
    stop: watch::Sender<bool>,
    listening: Option<(SocketAddr, tokio::task::JoinHandle<Result<(), Fault>>)>,
    /// Further servers, which end when `stop` becomes true.
    servers: Vec<tokio::task::JoinHandle<()>>,
    /// Receives every commit. Kept alive for as long as the daemon.
    _listener: Arc<Listener>,
    /// Describes the peers for this site's reports.
    _links: Arc<Links>,
}

/// A peer with its thread.
struct Running {
    peer: Peer,
    slot: Slot,
    thread: JoinHandle<()>,
}

/// Error while starting peers.
#[derive(Debug, thiserror::Error)]
pub enum DaemonError {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The operating system failed.
    #[error("{what}: {error}")]
    System {
        /// Operation that failed.
        what: String,
        error: std::io::Error,
    },
    /// Listening failed.
    #[error("{0}")]
    Listen(Fault),
}

impl DaemonError {
    /// Returns the next step for the user.
    pub fn hint(&self) -> Option<String> {
        match self {
            DaemonError::Config(error) => error.hint(),
            DaemonError::Listen(fault) => fault.hint().map(str::to_owned),
            _ => None,
        }
    }
}

impl Daemon {
    /// Creates a daemon that does not dial or listen yet.
    pub fn new(store: SharedStore, limits: WireLimits) -> Result<Daemon, DaemonError> {
        let system = |what: &str| {
            let what = what.to_owned();
            move |error| DaemonError::System { what, error }
        };
        let network = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .max_blocking_threads(128)
            .thread_keep_alive(Duration::from_secs(5))
            .thread_name("gundb network")
            .enable_all()
            .build()
            .map_err(system("cannot start the network thread"))?;
        let slots: Arc<Mutex<BTreeMap<String, Slot>>> = Arc::default();
        let (tell, news) = watch::channel(0);
        let to_guests = tell.clone();
        let rings = Arc::clone(&slots);
        let listener: Arc<Listener> = Arc::new(move || {
            tell.send_modify(|count| *count += 1);
            rings.lock().unwrap_or_else(PoisonError::into_inner).values().for_each(Slot::ring);
        });
        store.listen(Arc::downgrade(&listener));
        let states = States::default();
        let described = states.clone();
        let links: Arc<Links> = Arc::new(move || report::links(&described.all()));
        store.report_on(Arc::downgrade(&links));
        let config = Config::default();
        let server = PeerServer::new(Arc::clone(&store), states.clone(), limits, to_guests, &config)?;
        Ok(Daemon {
            store,
            states,
            limits,
            network,
            config,
            peers: BTreeMap::new(),
            slots,
            server: Arc::new(server),
            news,
            stop: watch::Sender::new(false),
            listening: None,
            servers: Vec::new(),
            _listener: listener,
            _links: links,
        })
    }

    /// Returns the number of events that each peer lacks at most. The peer may have chosen to take only some of them.
    /// Peers that this site has not heard of since the daemon started are left out.
    pub fn to_send_max(&self, states: &BTreeMap<String, PeerState>) -> Result<BTreeMap<String, u64>, StoreError> {
        let (clock, streams) = (self.store.clock()?, self.store.known_streams()?);
        let lacks = |name: &String, state: &PeerState| {
            let link = self.config.link_configuration_of(name)?;
            let is_sent = |dot: &Dot| streams.get(&dot.stream).is_some_and(|stream| link.push.matches(stream));
            let beyond = clock.difference(&state.holds);
            let beyond = beyond.iter().filter(is_sent);
            Some(beyond.map(|dot| dot.seq - state.holds.get(dot.site, dot.stream, dot.lane)).sum())
        };
        let known = states.iter().filter(|(_, state)| state.site.is_some());
        let counted = |(name, state): (&String, &PeerState)| {
            Some((name.clone(), if state.synced { 0 } else { lacks(name, state)? }))
        };
        Ok(known.filter_map(counted).collect())
    }

    /// Lets other processes know what the peers have confirmed.
    pub(super) fn save_link_states(&self) {
        self.store.save_link_states();
    }

    /// Returns the status of each peer.
    pub fn states(&self) -> &States {
        &self.states
    }

    /// Returns the access control for inbound sessions.
    pub fn server(&self) -> &Arc<PeerServer> {
        &self.server
    }

    /// Returns a channel that changes with each commit.
    pub fn news(&self) -> watch::Receiver<u64> {
        self.news.clone()
    }

    /// Returns the address on which the daemon listens.
    pub fn address(&self) -> Option<SocketAddr> {
        self.listening.as_ref().map(|(address, _)| *address)
    }

    /// Returns the reason if listening has ended by itself.
    pub fn listening_ended(&mut self) -> Option<String> {
        let (_, task) = self.listening.as_mut().filter(|(_, task)| task.is_finished())?;
        let ended = match self.network.block_on(task) {
            Ok(Ok(())) => "it ended".to_owned(),
            Ok(Err(fault)) => fault.to_string(),
            Err(error) => error.to_string(),
        };
        self.listening = None;
        Some(ended)
    }

    /// Starts to listen if the configuration says so and the daemon does not listen yet. Also serves applications if
    /// `application` is given.
    pub fn listen<A: Application>(&mut self, application: Option<Arc<A>>) -> Result<(), DaemonError> {
        let Some(listen) = self.config.listen.clone().filter(|_| self.listening.is_none()) else { return Ok(()) };
        let (host, port) = listen.place()?;
        let settings = server_settings(&listen, &self.config, &self.limits);
        let bound = self.network.block_on(TcpListener::bind((host.as_str(), port)));
        let system = |error| DaemonError::System { what: format!("cannot listen at {}", listen.address), error };
        let listener = bound.map_err(system)?;
        let address = listener.local_addr().map_err(system)?;
        let (server, stop) = (Arc::clone(&self.server), self.stop.subscribe());
        let mut task = self.network.spawn(serve(listener, settings, server, application, stop));
        // Wait briefly, to report invalid certificates at once.
        let early = self.network.block_on(async { tokio::time::timeout(Duration::from_millis(50), &mut task).await });
        if let Ok(ended) = early {
            let lost = |error: tokio::task::JoinError| Fault::Lost { why: error.to_string() };
            ended.map_err(lost).and_then(|ended| ended).map_err(DaemonError::Listen)?;
        }
        self.listening = Some((address, task));
        Ok(())
    }

    /// Starts a further server on the network thread. It must end soon after its argument becomes true.
    pub(crate) fn spawn<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        start: impl FnOnce(watch::Receiver<bool>) -> Result<F, DaemonError>,
    ) -> Result<(), DaemonError> {
        let _inside = self.network.enter();
        self.servers.push(self.network.spawn(start(self.stop.subscribe())?));
        Ok(())
    }

    /// Applies a configuration: starts new peers, ends removed ones, and updates the terms of all others.
    pub fn apply(&mut self, config: Config) -> Result<(), DaemonError> {
        self.store.note_links(&config.links()?)?;
        self.apply_part(config)
    }

    /// Like [`Daemon::apply`], for some of the site's peers. The store goes on waiting for the others.
    pub(crate) fn apply_part(&mut self, config: Config) -> Result<(), DaemonError> {
        self.server.renew(&config)?;
        let own = self.store.identity()?.name;
        let wanted: BTreeMap<String, Peer> =
            config.peers.iter().map(|peer| (peer.name.clone(), peer.clone())).collect();
        let ended: Vec<String> = self
            .peers
            .iter()
            .filter(|(name, running)| !goes_on(running, wanted.get(*name)))
            .map(|(name, _)| name.clone())
            .collect();
        let ended: Vec<Running> = ended.iter().filter_map(|name| self.end(name)).collect();
        ended.into_iter().for_each(Running::join);
        self.config = config;
        for (name, peer) in wanted {
            let configuration = self.config.link_configuration(&peer)?;
            if let Some(running) = self.peers.get_mut(&name) {
                running.slot.put(Event::Configuration(configuration));
                running.peer = peer;
            } else if peer.paused {
                let url = peer.url.clone();
                self.states.note(&name, |state| (state.phase, state.url) = (Phase::Paused, url));
            } else {
                self.begin(peer, configuration, &own)?;
            }
        }
        Ok(())
    }

    /// Returns the configuration in force.
    pub(crate) fn config(&self) -> &Config {
        &self.config
    }

    /// Makes a peer with an open session give a sign of life: a site that hears of news pulls.
    pub(super) fn probe(&self, name: &str) {
        match self.peers.get(name) {
            Some(running) if running.peer.is_courier() => {}
            Some(running) => running.slot.put(Event::SyncNow),
            None => self.server.wake(),
        }
    }

    /// Syncs with a peer now.
    pub fn sync_now(&self, name: &str) {
        if let Some(running) = self.peers.get(name) {
            running.slot.put(Event::SyncNow);
        }
    }

    fn begin(
        &mut self,
        peer: Peer,
        configuration: gundb_replication::LinkConfiguration,
        own: &str,
    ) -> Result<(), DaemonError> {
        let (slot, inbox) = inbox();
        let (name, url) = (peer.name.clone(), peer.url()?);
        let builder = std::thread::Builder::new().name(format!("gundb {}", name.chars().take(8).collect::<String>()));
        let (store, states) = (Arc::clone(&self.store), self.states.clone());
        let began = if let Some(courier) = courier(&peer, url.clone(), own, &self.limits) {
            let courier_sync =
                CourierSync::new(&name, courier, configuration, self.limits, peer.resend()).expecting(peer.key);
            let is_prompt = peer.url.starts_with("file:");
            let worker =
                CourierWorker { name: name.clone(), store, states, inbox, interval: peer.interval(), is_prompt };
            builder.spawn(move || worker.run(courier_sync))
        } else {
            let worker = SessionWorker {
                name: name.clone(),
                url,
                key: peer.key,
                gather_ms: peer.gather_ms(),
                store,
                states,
                network: self.network.handle().clone(),
                slot: slot.clone(),
                inbox,
                limits: self.limits,
                keep_alive: self.config.keep_alive(),
                reconnect_max: self.config.reconnect_max(),
            };
            builder.spawn(move || worker.run(configuration))
        };
        let thread = began.map_err(|error| DaemonError::System { what: "cannot start a thread".to_owned(), error })?;
        self.states.note(&name, |state| state.url.clone_from(&peer.url));
        self.slots.lock().unwrap_or_else(PoisonError::into_inner).insert(name.clone(), slot.clone());
        self.peers.insert(name, Running { peer, slot, thread });
        Ok(())
    }

    fn end(&mut self, name: &str) -> Option<Running> {
        self.slots.lock().unwrap_or_else(PoisonError::into_inner).remove(name);
        let running = self.peers.remove(name)?;
        running.slot.put(Event::Stop);
        self.states.remove(name);
        Some(running)
    }

    /// Ends all sessions and waits for running operations.
    pub fn stop(mut self) {
        self.stop.send_replace(true);
        let names: Vec<String> = self.peers.keys().cloned().collect();
        let ended: Vec<Running> = names.iter().filter_map(|name| self.end(name)).collect();
        ended.into_iter().for_each(Running::join);
        if let Some((_, task)) = self.listening.take() {
            let _ = self.network.block_on(async { tokio::time::timeout(FAREWELL, task).await });
        }
        let servers = futures_util::future::join_all(self.servers);
        let _ = self.network.block_on(async { tokio::time::timeout(FAREWELL, servers).await });
        self.network.shutdown_timeout(FAREWELL);
    }
}

impl Running {
    fn join(self) {
        // Ignore panics: the thread has ended either way.
        let _ = self.thread.join();
    }
}

/// Returns true if the running thread can serve the new configuration of its peer.
fn goes_on(running: &Running, wanted: Option<&Peer>) -> bool {
    let running_now = &running.peer;
    let flows = |peer: &Peer| Peer {
        push: running_now.push.clone(),
        pull: running_now.pull.clone(),
        accept: running_now.accept,
        ..peer.clone()
    };
    // Changes of push, pull and accept do not need a new thread.
    wanted.is_some_and(|wanted| !wanted.paused && !running.thread.is_finished() && flows(wanted) == running.peer)
}

/// Returns the courier for a peer that has no live connection.
pub(super) fn courier(peer: &Peer, url: PeerUrl, own: &str, limits: &WireLimits) -> Option<Box<dyn Courier + Send>> {
    let bytes_max = limits.bytes_max.saturating_add(1 << 20);
    match url {
        PeerUrl::Exec(target) => {
            let usual = Limits::default();
            let timeout = peer.timeout.map_or(usual.timeout, |seconds| Duration::from_secs(seconds.max(1)));
            let limits = Limits {
                timeout,
                given_bytes_max: usual.given_bytes_max.max(bytes_max),
                taken_bytes_max: usual.taken_bytes_max.max(bytes_max),
            };
            Some(Box::new(Command::new(target, own, &peer.name, limits)))
        }
        PeerUrl::File(target) => Some(Box::new(Directory::new(target, own, &peer.name, bytes_max))),
        PeerUrl::Postgres(_) | PeerUrl::Grpc(_) => None,
    }
}

pub(crate) fn server_settings(listen: &Listen, config: &Config, limits: &WireLimits) -> ServerSettings {
    let usual = ServerSettings::default();
    let tls = listen.certificate.clone().zip(listen.key.clone()).map(|(certificate, key)| ServerTls {
        certificate,
        key,
        client_roots: listen.client_roots.clone(),
        client_certificate_required: listen.client_certificate_required,
    });
    ServerSettings {
        tls,
        sessions_max: listen.sessions_max.unwrap_or(usual.sessions_max),
        connections_max: listen.connections_max.unwrap_or(usual.connections_max),
        message_bytes_max: usize::try_from(limits.bytes_max).unwrap_or(usize::MAX).saturating_add(1 << 20),
        keep_alive: config.keep_alive(),
        ..usual
    }
}

//! All served peers of a database, as long as this is its only daemon.
//!
//! Invariant: peers are served only while the connection that holds the database's lock is open. When it is lost, all
//! peers are stopped before the next attempt, because another daemon may have taken the lock.

use crate::peers::config::Peer;
use crate::peers::courier_sync::CourierSync;
use crate::peers::daemon::courier;
use crate::peers::gateway::bridged_peer::BridgedPeer;
use crate::peers::gateway::courier_peer::CourierPeer;
use crate::peers::gateway::{Commands, Database, database_error, grant};
use crate::peers::state::States;
use gundb_core::bundle::decode_hello;
use gundb_replication::LinkConfiguration;
use gundb_replication::session::bridge::Bridge;
use gundb_transport::fault::Fault;
use gundb_transport::postgres::link::Session;
use gundb_transport::postgres::local_database::{PeerStatusUpdate, ServedPeer};
use gundb_transport::session::{self as transport, Caller};
use gundb_transport::supervisor::{Probation, Redial};
use gundb_transport::url::{GrpcTarget, PeerUrl};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::sync::{Notify, watch};

/// Time for the server to notice that another daemon's connection is gone, and interval of the attempts to get its
/// lock.
const LOCK_PATIENCE: Duration = Duration::from_secs(3);
const LOCK_LOOKS: Duration = Duration::from_millis(250);

/// Error that prevents serving peers.
#[derive(Debug, thiserror::Error)]
pub enum GatewayError {
    /// Another daemon serves the database.
    #[error("another gundb run serves this database")]
    Busy,
    #[error("{0}")]
    Database(String),
}

/// The served peers of a database.
pub struct Gateway {
    database: Database,
    peers: BTreeMap<String, Running>,
    /// Last problem that was logged.
    said: String,
}

/// A peer with its thread.
struct Running {
    peer: ServedPeer,
    stops: watch::Sender<bool>,
    sync_now: Arc<Notify>,
    thread: JoinHandle<()>,
}

impl Gateway {
    pub fn new(database: Database) -> Gateway {
        Gateway { database, peers: BTreeMap::new(), said: String::new() }
    }

    /// Returns the status of each peer.
    pub fn states(&self) -> &States {
        &self.database.states
    }

    /// Opens a connection that holds the lock.
    pub async fn lock(&self) -> Result<Session, GatewayError> {
        let trouble = |fault: Fault| GatewayError::Database(database_error(&fault));
        let session = self.database.dial().await.map_err(trouble)?;
        let until = tokio::time::Instant::now() + LOCK_PATIENCE;
        while !session.caller.lock().await.map_err(trouble)? {
            if tokio::time::Instant::now() >= until {
                return Err(GatewayError::Busy);
            }
            tokio::time::sleep(LOCK_LOOKS).await;
        }
        Ok(session)
    }

    /// Serves until stopped, or until another daemon has the lock. `locked` is a connection that holds the lock, if
    /// there is one already.
    pub async fn run(
        mut self,
        mut locked: Option<Session>,
        mut stops: watch::Receiver<bool>,
    ) -> Result<(), GatewayError> {
        let mut redial = Redial::now();
        loop {
            let stopped = async { drop(stops.wait_for(|stops| *stops).await) };
            let serving = async {
                match &mut locked {
                    Some(session) => Err(GatewayError::Database(self.serve(session).await)),
                    None => {
                        tokio::time::sleep_until(redial.at.into()).await;
                        self.lock().await
                    }
                }
            };
            let ended = tokio::select! {
                () = stopped => None,
                ended = serving => Some(ended),
            };
            match ended {
                Some(Ok(session)) => {
                    locked = Some(session);
                    redial = Redial::now();
                    self.said.clear();
                }
                Some(Err(GatewayError::Database(why))) => {
                    self.end_all().await;
                    locked = None;
                    redial.failed(Duration::ZERO, self.database.reconnect_max);
                    self.say(why);
                }
                Some(Err(busy)) => return Err(busy),
                None => {
                    self.end_all().await;
                    return Ok(());
                }
            }
        }
    }

    /// Serves while the connection works. Returns the reason for its end.
    async fn serve(&mut self, session: &mut Session) -> String {
        if let Err(fault) = self.configure(session).await {
            return database_error(&fault);
        }
        loop {
            let (peers, sync_now) = (Arc::clone(&session.peers), Arc::clone(&session.sync_now));
            let caller = Arc::clone(&session.caller);
            let outcome = tokio::select! {
                () = peers.notified() => self.configure(session).await,
                () = sync_now.notified() => {
                    self.sync_now();
                    Ok(())
                }
                fault = transport::Session::end(session) => Err(fault),
                () = tokio::time::sleep(self.database.keep_alive) => {
                    let ping = tokio::time::timeout(self.database.keep_alive, caller.ping()).await;
                    ping.unwrap_or_else(|_| Err(Fault::Lost { why: "the peer stopped responding".to_owned() }))
                }
            };
            if let Err(fault) = outcome {
                return database_error(&fault);
            }
        }
    }

    /// Syncs with all peers now.
    pub fn sync_now(&self) {
        self.peers.values().for_each(|running| running.sync_now.notify_one());
    }

    /// Starts and stops threads to match the peers in the database.
    async fn configure(&mut self, session: &Session) -> Result<(), Fault> {
        let wanted = match session.caller.served_peers().await {
            Ok(wanted) => wanted,
            // Without the right to serve peers, the daemon still serves inbound ones.
            Err(Fault::NotGranted { user, .. }) => {
                self.say(format!(
                    "the role {user} may not serve peers, so only incoming connections are served. {}",
                    grant(&user)
                ));
                Vec::new()
            }
            Err(fault) => return Err(fault),
        };
        let goes_on = |running: &Running| wanted.contains(&running.peer) && !running.thread.is_finished();
        let ended: Vec<String> =
            self.peers.iter().filter(|(_, running)| !goes_on(running)).map(|(name, _)| name.clone()).collect();
        self.end(&ended).await;
        for peer in wanted {
            if !self.peers.contains_key(&peer.name)
                && let Err(why) = self.begin(peer.clone(), session).await
            {
                let note = PeerStatusUpdate {
                    state: Some("waiting"),
                    error: Some(why.clone()),
                    ..PeerStatusUpdate::default()
                };
                session.caller.note(&peer.name, &note).await?;
                self.database.states.note(&peer.name, |state| state.error = Some(why.clone()));
                self.say(format!("peer \"{}\": {why}", peer.name));
            }
        }
        Ok(())
    }

    /// Starts to serve a peer. Fails if its URL is invalid here, which the server does not check completely.
    pub async fn begin(&mut self, peer: ServedPeer, session: &Session) -> Result<(), String> {
        let configured = configured(&peer)?;
        let url = PeerUrl::parse(&peer.url).map_err(|error| error.to_string())?;
        let (stops, stopped) = watch::channel(false);
        let commands = Commands { stops: stopped, sync_now: Arc::new(Notify::new()) };
        let (sync_now, database, name) = (Arc::clone(&commands.sync_now), self.database.clone(), peer.name.clone());
        let (redial, said) = (Redial::now(), String::new());
        database.states.note(&name, |state| state.url.clone_from(&peer.url));
        let builder = std::thread::Builder::new().name(format!("gundb {}", name.chars().take(8).collect::<String>()));
        let began = if let PeerUrl::Grpc(url) = url {
            let (network, url) = (database.network.clone(), GrpcTarget { by_key: configured.key.is_some(), ..url });
            let bridge = Bridge::new(database.limits).gathering(configured.gather_ms());
            let probation = Probation::default();
            let bridged = BridgedPeer { name, url, bridge, database, commands, redial, probation, said };
            builder.spawn(move || network.block_on(bridged.run()))
        } else {
            let courier_sync = self.courier_sync(&peer, &configured, url, session).await?;
            let is_prompt = peer.url.starts_with("file:");
            let interval = configured.interval();
            let courier_peer = CourierPeer { name, database, commands, redial, interval, is_prompt, noted: None, said };
            builder.spawn(move || courier_peer.run(courier_sync))
        };
        let thread = began.map_err(|error| format!("cannot start a thread: {error}"))?;
        self.peers.insert(peer.name.clone(), Running { peer, stops, sync_now, thread });
        Ok(())
    }

    /// Returns the courier sync for a peer. Directories are named after the two sites.
    pub(super) async fn courier_sync(
        &self,
        peer: &ServedPeer,
        configured: &Peer,
        url: PeerUrl,
        session: &Session,
    ) -> Result<CourierSync, String> {
        let limits = self.database.limits;
        let mine = session.caller.greet(&peer.name).await.map_err(|fault| database_error(&fault))?;
        let own = decode_hello(&mine, &limits).map_err(|error| error.to_string())?.name;
        let courier = courier(configured, url, &own, &limits).ok_or("the peer has no connection")?;
        // The database knows the terms.
        Ok(CourierSync::new(&peer.name, courier, LinkConfiguration::all(), limits, configured.resend()))
    }

    pub(super) async fn end(&mut self, names: &[String]) {
        let ended: Vec<Running> = names.iter().filter_map(|name| self.peers.remove(name)).collect();
        for (running, name) in ended.iter().zip(names) {
            running.stops.send_replace(true);
            self.database.states.remove(name);
        }
        // Ignore panics: the thread has ended either way.
        let joined = tokio::task::spawn_blocking(move || ended.into_iter().for_each(|one| drop(one.thread.join())));
        let _ = joined.await;
    }

    /// Stops all peers and waits for running operations.
    pub async fn end_all(&mut self) {
        let names: Vec<String> = self.peers.keys().cloned().collect();
        self.end(&names).await;
    }

    fn say(&mut self, what: String) {
        if self.said != what {
            eprintln!("gundb: {what}");
            self.said = what;
        }
    }
}

/// Converts a peer of the database to the form of the configuration file.
pub(super) fn configured(peer: &ServedPeer) -> Result<Peer, String> {
    let options: serde_json::Value = serde_json::from_str(&peer.options).map_err(|error| error.to_string())?;
    let seconds = |name: &str| options.get(name).and_then(serde_json::Value::as_u64);
    let document = serde_json::json!({ "name": peer.name, "url": peer.url, "key": options.get("key") });
    let configured: Peer = serde_json::from_value(document).map_err(|error| error.to_string())?;
    Ok(Peer {
        gather: seconds("gather"),
        interval: seconds("interval"),
        timeout: seconds("timeout"),
        resend: seconds("resend"),
        ..configured
    })
}

//! The exchange of an edge node inside another program: once, or in the background.
//!
//! Invariant: a store has one exchange at a time, since two would dial the same peers and share their couriers' files.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::JoinHandle;
use std::time::Duration;

use gundb_core::health::Finding;

use crate::error::{Error, Kind, Result};
use crate::peers::application::Counter;
use crate::peers::config::{self, Config};
use crate::peers::error::CommandError;
use crate::peers::join::{JoinOptions, Request};
use crate::peers::supervisor::{LOOKS_EVERY, Supervisor, Watched};
use crate::peers::sync::{self, Outcome};
use crate::peers::{peer, report};
use crate::site::{PeerStatus, SiteReader};
use crate::store::Edge;

impl Edge {
    /// Joins the site that made the code, and exchanges events with it, as `gundb join` does. Creates the store if the
    /// directory has none. After an error, call it again.
    pub fn join(directory: &Path, code: &str, options: &JoinOptions) -> Result<Arc<Edge>> {
        let request = Request::new(code, options)?;
        let edge = Arc::new(request.open(directory)?);
        request.check(on_own_thread(|| request.join(&edge, directory))?.as_ref())?;
        Ok(edge)
    }

    /// Exchanges events once with all peers that are not paused, as `gundb sync --once` does, and waits at most
    /// `timeout` for those that it dials. Fails with the reasons unless everything was exchanged.
    pub fn sync_once(self: &Arc<Edge>, timeout: Duration) -> Result<Vec<Outcome>> {
        let _claim = Claim::new(self)?;
        let config = Config::read(&directory(self)?.join(config::FILE_NAME)).map_err(CommandError::from)?;
        if config.peers.iter().all(|peer| peer.paused) {
            return Err(Error::new(Kind::NotFound, "the store has no peer, or only paused ones")
                .hint("Join a site with Edge::join, or add a peer with gundb peer add."));
        }
        // A device that runs only briefly has no other occasion, and this round's report should have the result.
        let checked = self.self_check_if_due();
        let mut outcomes = Vec::new();
        match on_own_thread(|| sync::sync_edge(self, &config, &[], timeout, |one| outcomes.push(one.clone()))) {
            Ok(()) | Err(CommandError::Unsynced { .. }) => {}
            Err(error) => return Err(error.into()),
        }
        let failed = outcomes.iter().filter(|outcome| !outcome.is_whole());
        let reasons = Vec::from_iter(failed.map(|outcome| format!("{}: {}", outcome.peer, outcome.said)));
        if !reasons.is_empty() {
            return Err(Error::new(Kind::Differs, format!("cannot sync with {}", reasons.join("; "))));
        }
        checked.map(|()| outcomes)
    }

    /// Starts to exchange events in the background, with the peers and grants of the store's configuration file, as
    /// `gundb run` does. Changes of that file take effect within seconds.
    pub fn start_exchange(self: &Arc<Edge>) -> Result<Exchange> {
        let claim = Claim::new(self)?;
        let configuration = directory(self)?.join(config::FILE_NAME);
        let report = directory(self)?.join(report::FILE_NAME);
        let mut watched = Watched::new(&configuration);
        let edge = Arc::clone(self);
        let (stop, stopped) = mpsc::channel::<()>();
        let (ready, is_ready) = mpsc::channel();
        let run = move || {
            let _claim = claim;
            let mut supervisor = Supervisor::start(edge.clone(), Edge::limits(), &configuration, &report)?;
            let mut supervise = || {
                let daemon = &mut supervisor.daemon;
                let counter =
                    Counter::new(edge.clone(), Arc::clone(daemon.server()), daemon.states().clone(), daemon.news());
                daemon.listen(Some(Arc::new(counter)))?;
                supervisor.look()?;
                let _ = ready.send(());
                while stopped.recv_timeout(LOOKS_EVERY) == Err(RecvTimeoutError::Timeout) {
                    if watched.has_changed() {
                        supervisor.reload();
                    }
                    supervisor.look()?;
                }
                Ok(())
            };
            let ended: Result<(), CommandError> = supervise();
            supervisor.stop();
            Ok(ended?)
        };
        let thread = std::thread::Builder::new().name("gundb exchange".to_owned()).spawn(run)?;
        let mut exchange = Exchange { running: Some((stop, thread)) };
        if is_ready.recv().is_err() {
            exchange.end()?;
        }
        Ok(exchange)
    }

    /// Runs the checks of `gundb health`.
    pub fn check_health(&self) -> Result<Vec<Finding>> {
        let directory = directory(self)?;
        let peers = peer::list(&directory.join(config::FILE_NAME), &directory.join(report::FILE_NAME))?;
        self.health(&PeerStatus::all(&peers))
    }
}

/// The exchange of a store in the background. It ends when this value is dropped.
#[must_use = "the exchange ends when this value is dropped"]
pub struct Exchange {
    running: Option<(Sender<()>, JoinHandle<Result<()>>)>,
}

impl Exchange {
    /// Ends all sessions. Returns the error if the exchange had ended by itself, which health shows too.
    pub fn stop(mut self) -> Result<()> {
        self.end()
    }

    fn end(&mut self) -> Result<()> {
        let Some((stop, thread)) = self.running.take() else { return Ok(()) };
        drop(stop);
        thread.join().map_err(|_| Error::new(Kind::Storage, "the thread of the exchange has panicked"))?
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        let _ = self.end();
    }
}

/// The right to exchange the events of a store.
struct Claim(Arc<Edge>);

impl Claim {
    fn new(edge: &Arc<Edge>) -> Result<Claim> {
        edge.writer.check_running()?;
        if edge.is_exchanging.swap(true, Ordering::AcqRel) {
            return Err(Error::new(Kind::Busy, "the store is exchanging events already")
                .hint("Stop the running exchange first, or let it do the work."));
        }
        Ok(Claim(Arc::clone(edge)))
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        self.0.is_exchanging.store(false, Ordering::Release);
    }
}

fn directory(edge: &Edge) -> Result<&Path> {
    edge.directory().ok_or_else(|| Error::new(Kind::Invalid, "a store without a directory has no configuration"))
}

/// Runs work that waits for the daemon's runtime. The caller's thread may not, if it belongs to another runtime.
fn on_own_thread<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    std::thread::scope(|scope| scope.spawn(work).join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

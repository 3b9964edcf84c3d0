//! Asks peers what they hold, without sending them anything but definitions.

use crate::peers::config::{Config, Peer};
use crate::peers::daemon::Daemon;
use crate::peers::error::CommandError;
use crate::peers::sync::LOOKS_EVERY;
use gundb_core::Clock;
use gundb_core::bundle::WireLimits;
use gundb_replication::SharedStore;
use gundb_transport::url::PeerUrl;
use std::sync::Arc;
use std::time::{Duration, Instant};

#[derive(Debug, Clone)]
pub struct Answer {
    /// The peer's name.
    pub peer: String,
    /// Clock that the peer held when it was asked, or the reason why it did not answer.
    pub held: Result<Clock, String>,
    /// Milliseconds by which this site's wall clock is ahead of the peer's. Negative if it is behind.
    pub ahead_ms: i64,
}

/// Asks all configured peers at the same time, and waits at most for `timeout`.
pub fn ask(
    store: &SharedStore,
    limits: WireLimits,
    config: &Config,
    timeout: Duration,
) -> Result<Vec<Answer>, CommandError> {
    let mut dialled = Vec::new();
    let mut answers = Vec::new();
    for peer in &config.peers {
        match peer.url()? {
            PeerUrl::Postgres(_) | PeerUrl::Grpc(_) => {
                dialled.push(Peer { paused: false, push: Vec::new(), ..peer.clone() });
            }
            PeerUrl::File(_) | PeerUrl::Exec(_) => answers.push(Answer {
                peer: peer.name.clone(),
                held: Err("a directory or command cannot answer at once".to_owned()),
                ahead_ms: 0,
            }),
        }
    }
    if dialled.is_empty() {
        return Ok(answers);
    }
    let names: Vec<String> = dialled.iter().map(|peer| peer.name.clone()).collect();
    let mut daemon = Daemon::new(Arc::clone(store), limits)?;
    daemon.states().quiet();
    daemon.apply_part(Config { listen: None, grants: Vec::new(), peers: dialled, ..config.clone() })?;
    let until = Instant::now() + timeout;
    loop {
        let states = daemon.states().all();
        let has_answered =
            |name: &String| states.get(name).is_some_and(|state| state.held.is_some() || state.error.is_some());
        if names.iter().all(has_answered) || Instant::now() >= until {
            daemon.stop();
            answers.extend(names.into_iter().map(|peer| {
                let state = states.get(&peer).cloned().unwrap_or_default();
                let silent = || state.error.unwrap_or_else(|| format!("no answer within {} s", timeout.as_secs()));
                Answer { peer, held: state.held.ok_or_else(silent), ahead_ms: state.ahead_ms }
            }));
            return Ok(answers);
        }
        std::thread::sleep(LOOKS_EVERY);
    }
}

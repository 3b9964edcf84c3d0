//! Peers of a PostgreSQL site that its worker does not dial, served by `gundb run`.
//!
//! Invariants: only the database decides what is exchanged, and only it stores what is known of a peer. A peer's thread
//! ends with the connection that holds the lock of the database's only daemon. No peer delays another.
//!
//! | file | contents |
//! |---|---|
//! | [`daemon`] | all served peers |
//! | `bridged_peer` | a dialled peer, whose sessions are bridged to the database |
//! | `exchange` | a session of such a peer |
//! | `handshake` | the start of that session |
//! | `courier_peer` | a courier peer |
//! | `courier_store` | courier operations of the database |
//! | [`once`] | a single sync |

mod bridged_peer;
mod courier_peer;
mod courier_store;
pub mod daemon;
mod exchange;
mod handshake;
pub mod once;

use crate::peers::state::States;
use gundb_core::bundle::WireLimits;
use gundb_transport::fault::Fault;
use gundb_transport::postgres::Target;
use gundb_transport::postgres::link::Session;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{Notify, watch};

/// A database, with the settings to serve its peers.
#[derive(Clone)]
pub struct Database {
    target: Arc<Target>,
    network: Handle,
    limits: WireLimits,
    keep_alive: Duration,
    reconnect_max: Duration,
    states: States,
}

impl Database {
    pub fn new(
        target: Target,
        network: Handle,
        limits: WireLimits,
        keep_alive: Duration,
        reconnect_max: Duration,
    ) -> Database {
        Database { target: Arc::new(target), network, limits, keep_alive, reconnect_max, states: States::default() }
    }

    async fn dial(&self) -> Result<Session, Fault> {
        Session::dial(&self.target, None).await
    }
}

/// Commands for a peer's thread.
#[derive(Clone)]
struct Commands {
    stops: watch::Receiver<bool>,
    /// Requests a sync now.
    sync_now: Arc<Notify>,
}

impl Commands {
    async fn stopped(&mut self) {
        // An error means that the sender is gone, which is also a reason to stop.
        let _ = self.stops.wait_for(|stops| *stops).await;
    }
}

/// Describes a failure of this site's own database.
fn database_error(fault: &Fault) -> String {
    match fault {
        // The database has refused the peer.
        Fault::NotGranted { said, .. } if !said.starts_with("permission denied") => said.clone(),
        Fault::NotGranted { user, .. } => format!("the role {user} may not serve peers. {}", grant(user)),
        Fault::Peer { said, .. } => format!("this site's own database: {said}"),
        _ => format!("this site's own database: {}", sentence(fault)),
    }
}

/// Returns the SQL command that lets a role serve peers.
fn grant(user: &str) -> String {
    format!("Run in the database: SELECT gundb.grant_daemon('{}');", user.replace('\'', "''"))
}

/// Formats a fault with its hint.
fn sentence(fault: &Fault) -> String {
    match fault.hint() {
        Some(hint) => format!("{fault}. {hint}"),
        None => fault.to_string(),
    }
}

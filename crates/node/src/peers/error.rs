//! Errors of the operations on peers that the commands and the console call.

use crate::peers::config::ConfigError;
use crate::peers::daemon::DaemonError;
use crate::peers::gateway::daemon::GatewayError;
use gundb_replication::StoreError;
use gundb_transport::courier::CourierFault;

/// Error of a command.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// Peers could not be started.
    #[error(transparent)]
    Daemon(#[from] DaemonError),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The peers of a PostgreSQL site cannot be served.
    #[error(transparent)]
    Gateway(#[from] GatewayError),
    /// A courier's directory cannot be used.
    #[error(transparent)]
    Courier(#[from] CourierFault),
    /// Some peers were not synced completely.
    #[error("not everything was exchanged with {}", .peers.join(", "))]
    Unsynced {
        /// Names of the peers.
        peers: Vec<String>,
    },
    /// Listening ended unexpectedly.
    #[error("the listener ended: {why}")]
    Deaf {
        /// Reason for the end.
        why: String,
    },
}

impl CommandError {
    /// Returns the next step for the user.
    pub fn hint(&self) -> Option<String> {
        match self {
            CommandError::Config(error) => error.hint(),
            CommandError::Daemon(error) => error.hint(),
            CommandError::Courier(fault) => fault.hint().map(str::to_owned),
            CommandError::Gateway(GatewayError::Busy) => {
                Some("Only one gundb run can serve a database. Stop the other one, or let it do the work.".to_owned())
            }
            _ => None,
        }
    }
}

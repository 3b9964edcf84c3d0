//! Errors of the operations on peers that the commands and the console call.

use crate::error::{Error, Kind};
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

impl From<CommandError> for Error {
    fn from(error: CommandError) -> Error {
        let (message, hint) = (error.to_string(), error.hint());
        let kind = match error {
            CommandError::Store(error) => return error.into(),
            CommandError::Config(_) => Kind::Invalid,
            CommandError::Daemon(DaemonError::Config(_)) => Kind::Invalid,
            CommandError::Unsynced { .. } => Kind::Differs,
            CommandError::Gateway(GatewayError::Busy) => Kind::Busy,
            CommandError::Daemon(_)
            | CommandError::Gateway(_)
            | CommandError::Courier(_)
            | CommandError::Deaf { .. } => Kind::Storage,
        };
        Error { hint, ..Error::new(kind, message) }
    }
}

//! Peers of a store: those that it dials, those that connect to it, and those that it reaches by courier.
//!
//! This module only drives the exchange, with one thread per peer that waits for one event at a time.
//! `gundb_replication` and `gundb_core::sync` decide what is sent and accepted, and `gundb-transport` moves the bytes.
//!
//! | file | contents |
//! |---|---|
//! | [`config`] | the configuration file |
//! | [`edit`] | changes to the configuration file |
//! | [`daemon`] | all peers at once |
//! | [`supervisor`] | the files of a running daemon |
//! | [`embedded`] | the exchange inside another program |
//! | `session_worker` | a peer that is dialled |
//! | `connection` | the connection to a dialled peer |
//! | `confirmation` | the question whether a dialled peer has applied the events, and the answer |
//! | `inbox` | events for a peer's thread |
//! | [`grants`] | grants for inbound connections |
//! | [`server`] | inbound sessions |
//! | [`session_proxy`] | inbound sessions forwarded to a PostgreSQL site |
//! | [`gateway`] | peers served on behalf of a PostgreSQL site |
//! | [`courier_sync`] | sync rounds with a courier peer |
//! | [`courier_store`] | operations that a site offers to couriers |
//! | `findings` | findings of the self-check as news for a courier |
//! | `in_flight` | courier bundles in flight |
//! | `import_result` | result of importing a parcel |
//! | [`reading`] | events for applications |
//! | [`application`] | the application service |
//! | `courier_worker` | the thread of a courier peer |
//! | [`state`] | status of each peer |
//! | [`contacts`] | last signs of life, which outlast the daemon |
//! | [`peer`] | adds, lists, pauses and drops peers |
//! | [`invite`] | invites a device |
//! | [`join`] | joins a site by a code |
//! | [`sync`] | a single sync |
//! | [`nudge`] | asks the daemon to try a peer at once |
//! | [`report`] | the status of peers as a file |
//! | [`error`] | errors of these operations |

pub mod application;
pub mod config;
mod confirmation;
mod connection;
pub mod contacts;
pub mod courier_store;
pub mod courier_sync;
mod courier_worker;
pub mod daemon;
pub mod edit;
pub mod embedded;
pub mod error;
mod findings;
pub mod gateway;
pub mod grants;
mod import_result;
mod in_flight;
mod inbox;
pub mod invite;
pub mod join;
pub mod nudge;
pub mod peer;
pub mod reading;
pub mod report;
pub(crate) mod scopes;
pub mod server;
pub mod session_proxy;
mod session_worker;
pub mod state;
pub mod supervisor;
pub mod sync;

use crate::store::transaction::now_ms;

// Paths up to version 0.3.4.
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod command {
    pub use crate::command::{ask, gateway as site, run};
    pub use crate::peers::error::CommandError;
    pub use crate::peers::{invite, nudge, peer, report, sync};
}

//! The replication engine of PostgreSQL sites, edge nodes and the simulator. `docs/protocol.md` specifies its protocol.
//!
//! A storage backend implements [`Store`] and [`Snapshot`]. A transport drives [`ClientSession`] or [`ServerSession`],
//! or carries the bundles of an [`Export`] to [`import_bundle`], without knowing what is in them. The engine does no
//! I/O of its own, and the caller passes the time.
//!
//! | module | contents |
//! |---|---|
//! | `store`, `snapshot` | the interface of a storage backend |
//! | `link_configuration` | the configuration of a link, and the hello made from it |
//! | [`replication_set`] | the lanes and transactions that a link carries |
//! | `holes` | lanes whose old events are dropped, or left out |
//! | `page_reader` | pages of events to send, read from a snapshot |
//! | [`withheld`] | reports of events that a peer of protocol 1 cannot be sent |
//! | [`row_security`] | streams that row-level security stops, as hellos announce them |
//! | [`left_streams`] | streams that a site has no table for, as hellos announce them |
//! | [`recovery`] | exchange with devices while this site lacks events of its own |
//! | [`signatures`] | signed events in bundles |
//! | `epoch_deltas` | epochs encoded as differences |
//! | `apply_plan` | the plan of what to write when transactions arrive |
//! | [`session`] | exchange over a connection |
//! | [`courier`] | exchange by bundles that are carried |
//! | [`reports`] | what sites say about themselves, over both |
//! | [`memory`] | a store in memory, for tests |
#![forbid(unsafe_code)]
#![warn(missing_docs)]
#![cfg_attr(not(test), deny(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing))]

mod apply_plan;
pub mod courier;
mod epoch_deltas;
mod holes;
pub mod left_streams;
mod link_configuration;
pub mod memory;
mod page_reader;
pub mod recovery;
pub mod replication_set;
pub mod reports;
pub mod row_security;
pub mod session;
pub mod signatures;
mod snapshot;
mod store;
pub mod withheld;

pub use apply_plan::{ApplyState, Pending, PendingId, Plan, RefusedEvent, WaitingParts, plan, repeated_id};
pub use courier::export::Export;
pub use courier::import::{Buffered, BundleBuffer, BundleId, Counts, apply_joined_parts, import_bundle, open_buffered};
pub use link_configuration::{ConfiguredLink, LinkConfiguration, SessionError};
pub use page_reader::read;
pub use session::client_session::{ClientSession, Next, Received, Request, Response};
pub use session::server_session::{Exchanged, ServerSession};
pub use snapshot::{Coordinates, Snapshot};
pub use store::{
    Cause, Identity, LinkKind, LinkState, Links, Listener, NodeStore, Origin, SharedStore, Store, StoreError,
};
// Earlier names.
pub use {ClientSession as Caller, ServerSession as Called, import_bundle as take_in, open_buffered as open_kept};

// Name up to version 0.4.0.
#[doc(hidden)]
pub use replication_set as scope;

/// The examples of `docs/api-core.md` run as tests.
#[cfg(doctest)]
#[doc = include_str!("../../../docs/api-core.md")]
struct ApiPage;

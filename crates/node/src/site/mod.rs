//! The command line's view of a site: an edge store, or a database with the extension.
//!
//! Invariants: both kinds return the same values, so that a command prints the same bytes for both. Large results are
//! passed on piece by piece, and never collected.
//!
//! | file | contents |
//! |---|---|
//! | [`admin`], `edge_admin` | reads for whoever looks after a site |
//! | `edge` | an edge store as a site |
//! | `edge_task` | the owner's writes to an edge store |
//! | `edge_health` | the facts for its health checks |
//! | [`forgetting`] | the lists of orders to forget, at either kind of site |
//! | [`inspect`], `edge_inspect` | reads for people who look around |
//! | `peer_status` | the state of a peer, of either kind of site |
//! | [`postgres`] | a database with the extension as a site, over SQL |
//! | `reader` | [`SiteReader`], the reads that both kinds offer |
//! | [`retention`] | the streams that drop old events, at either kind of site |
//! | `served` | an edge store that a daemon has, as a site |
//! | `task` | [`Task`], the writes of the owner |
//! | [`trust`] | keys and revocations, at either kind of site |

pub mod admin;
mod edge;
mod edge_admin;
mod edge_delivery;
mod edge_health;
mod edge_inspect;
mod edge_reports;
mod edge_task;
pub mod forgetting;
pub mod inspect;
mod listed_peer;
mod peer_status;
pub mod postgres;
mod reader;
pub mod retention;
#[cfg(feature = "cli")]
pub(crate) mod served;
mod task;
pub mod trust;

use gundb_core::bundle::Bundle;
use gundb_core::health::Finding;
use gundb_core::{Clock, Dot, Event, Hlc, SiteId};
use uuid::Uuid;

use crate::error::Result;
use crate::progress::Progress;
use crate::store::{Appended, New};
use crate::view::Definition;

#[cfg(feature = "cli")]
pub(crate) use edge_delivery::NO_PEER_TAKES;
pub use listed_peer::{ExchangeState, ListedPeer};
pub use peer_status::PeerStatus;
pub use reader::SiteReader;
pub use task::{Ordered, Task};

/// Returns a row of `gundb health --json` and of `/v1/health`.
pub fn health_row(Finding { check, status, message, what_to_do, problems, .. }: &Finding) -> serde_json::Value {
    serde_json::json!({ "check": check, "status": status, "message": message, "what_to_do": what_to_do, "problems": problems })
}

/// Callback for the pieces of a result. An error ends the operation.
pub type Found<'f, T> = &'f mut dyn FnMut(T) -> Result<()>;

/// A site that takes writes. Apart from [`Site::run_task`] and exports, a daemon offers them to applications too.
pub trait Site {
    /// Returns the same site for reading. Reads show what this site has written.
    fn reader(&self) -> &dyn SiteReader;
    /// Carries out a write of the owner, and returns its result as JSON. Commands call [`Task::run`] instead.
    fn run_task(&self, task: Task) -> Result<serde_json::Value>;
    /// Closes the site after finishing all pending work.
    fn close(self: Box<Self>) -> Result<()>;

    /// Declares a stream. Returns false if it exists already.
    fn create_stream(&self, name: &str, closed: bool) -> Result<bool>;
    /// Defines an event type or a new version of it. Returns the version.
    fn define_event(&self, stream: &str, kind: &str, schema: Option<&str>) -> Result<u32>;
    /// Defines the upcast to a version of an event type.
    fn define_upcast(&self, stream: &str, kind: &str, version: i32, mapping: &str) -> Result<()>;

    /// Appends events to one stream as one transaction, all or none. Every event covered by `depends_on` must be held
    /// here.
    fn append(&self, events: Vec<New>, depends_on: Option<Clock>) -> Result<Vec<Appended>>;
    /// Appends events to one stream, all or none, if there is a faster way than [`Site::append`], which does not report
    /// the result for each event. Returns false if nothing was appended, for example because an id is known or an event
    /// is invalid. Then `append` returns the reason.
    fn insert(&self, _events: &[New]) -> Result<bool> {
        Ok(false)
    }
    /// Fails if the site would take no event at all for a stream from this caller.
    fn check_append(&self, _stream: &str) -> Result<()> {
        Ok(())
    }
    /// Passes on the next events for a consumer, which is created if it does not exist. Its position stays until
    /// [`Site::consumed`]. If `types` names any, other events are left out, except orders to forget.
    fn consume(
        &self,
        consumer: &str,
        stream: &str,
        types: &[String],
        events_max: usize,
        found: Found<'_, ReadEvent>,
    ) -> Result<Next>;
    /// Moves a consumer's position after its last events were processed.
    fn consumed(&self, consumer: &str, stream: &str, next: &Next) -> Result<()>;
    fn revert(&self, stream: &str, ids: &[Uuid]) -> Result<Vec<Reverted>>;

    /// Creates a view. Returns false if it exists already.
    fn create_view(&self, name: &str, definition: Definition, progress: &Progress) -> Result<bool>;
    /// Defines a version of a view for all sites: by a query, or as a view of this site is defined. Returns false if
    /// the view has this version or a later one already.
    fn define_view(&self, name: &str, version: i32, definition: Definition) -> Result<bool>;
    /// Drops a shared view at all sites.
    fn withdraw_view(&self, name: &str) -> Result<()>;
    /// Creates a view whose rows are computed by an SQL function. Returns false if it exists already.
    fn create_reducer_view(&self, name: &str, stream: &str, reducer: &str, key: &str) -> Result<bool>;
    /// Rebuilds a view from all its events. Returns the number of rows.
    fn rebuild_view(&self, name: &str, progress: &Progress) -> Result<u64>;
    fn drop_view(&self, name: &str) -> Result<()>;

    /// Exports the events beyond a clock, of some streams or of all, as encoded bundles.
    fn export(
        &self,
        streams: Option<&[String]>,
        since: &Clock,
        progress: &Progress,
        found: Found<'_, (Bundle, Vec<u8>)>,
    ) -> Result<()>;
    /// Like [`Site::export`], with each bundle sealed for a site.
    fn export_sealed(
        &self,
        receiver: &str,
        streams: Option<&[String]>,
        since: &Clock,
        found: Found<'_, Vec<u8>>,
    ) -> Result<()>;
}

/// An event as readers see it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadEvent {
    pub dot: Dot,
    pub hlc: Hlc,
    pub id: Uuid,
    pub kind: String,
    pub key: Option<String>,
    /// Canonical text.
    pub data: String,
    /// Canonical text.
    pub meta: String,
}

/// Selection of events. Without a type or a key, all are selected.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Page {
    /// Clock of the events to skip.
    pub after: Clock,
    pub kind: Option<String>,
    pub key: Option<String>,
}

/// Position from which to continue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Next {
    pub after: Clock,
    /// True if more events may be available now.
    pub more: bool,
}

/// Statistics about a stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StreamRow {
    pub name: String,
    pub events: u64,
    pub lanes: u64,
    pub types: u64,
    pub closed: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventType {
    pub name: String,
    pub version: u32,
    /// Canonical text. None accepts any data.
    pub schema: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reverted {
    pub id: Uuid,
    pub dot: Dot,
}

/// An event, transaction or bundle that waits or was refused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pending {
    /// Kind as in `gundb.pending`.
    pub kind: String,
    /// The view that lacks the event.
    pub view: Option<String>,
    /// The key whose row lacks the event.
    pub key: Option<String>,
    /// The event, or the first of its transaction.
    pub dot: Option<Dot>,
    /// Id of that event, if it is known.
    pub id: Option<Uuid>,
    pub reason: String,
    /// When it was first tried, in milliseconds since 1970. None at an edge node, which does not record it.
    pub since_ms: Option<u64>,
}

/// A site that is known by its events or its name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownSite {
    pub id: SiteId,
    pub name: String,
    /// True for this site.
    pub is_own: bool,
}

/// Statistics about a site. Figures that are not available now are None.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Figures {
    pub site: Option<SiteId>,
    pub name: Option<String>,
    pub streams: Option<u64>,
    pub views: Option<u64>,
    pub events: Option<u64>,
    pub lanes: Option<u64>,
    pub runs: Option<u64>,
    pub sites: Option<u64>,
    /// Greatest stamp of the events held.
    pub last_hlc: Option<Hlc>,
    /// Number of waiting transactions.
    pub pending: Option<u64>,
    /// Number of bundles that arrived too early.
    pub early_bundles: Option<u64>,
    pub refused: Option<u64>,
    /// Number of this site's events that no peer has confirmed.
    pub unsent: Option<u64>,
    /// Stamp of the oldest of those.
    pub oldest_unsent: Option<Hlc>,
    /// Size of the file, or of the streams' tables with their indexes.
    pub bytes: Option<u64>,
    /// Reasons for missing figures, such as who locks a table.
    pub problems: Vec<String>,
}

impl Figures {
    /// Returns the numbers of events, lanes, runs and sites in a clock.
    fn of(clock: &Clock) -> (u64, u64, u64, u64) {
        let sites: std::collections::BTreeSet<_> = clock.iter().map(|dot| dot.site).collect();
        let runs: std::collections::BTreeSet<_> = clock.iter().map(|dot| (dot.site, dot.lane.run())).collect();
        (clock.iter().map(|dot| dot.seq).sum(), clock.len() as u64, runs.len() as u64, sites.len() as u64)
    }
}

impl From<Event> for ReadEvent {
    fn from(event: Event) -> ReadEvent {
        let Event { dot, hlc, id, kind, key, data, meta, .. } = event;
        ReadEvent { dot, hlc, id, kind, key, data, meta }
    }
}

/// The result of the self-check for a view or a tracked table.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Walked {
    pub name: String,
    /// Number of keys, and of those whose rows differ from their events.
    pub keys: u64,
    pub differing: u64,
    /// Sites that get the same values from the same events, and those that get others.
    pub agrees_with: Vec<String>,
    pub differs_from: Vec<String>,
}

//! The way to [`crate::projection`] for the folders below it that change stored events. `_PG_init` registers its
//! functions here.

use crate::error::{Failure, Result};
use crate::pg::attempt::LockTimeout;
use crate::state::preload;
use crate::state::stream::Stream;
use gundb_core::log::Log;
use gundb_core::{Clock, Dot, Event, Lane, SiteId};
use pgrx::pg_sys::{self, Oid};
use std::sync::OnceLock;

/// The functions of the same names in [`crate::projection`].
pub struct Callbacks {
    pub before_change: fn() -> Result<()>,
    pub note_orders: fn(&Stream, &[&Event], Option<bool>) -> Result<bool>,
    pub arrived: unsafe fn(&Arrival) -> Result<()>,
    pub came_again: fn(&[&Event]) -> Result<()>,
    pub reverted: fn(&Reverted) -> Result<()>,
    pub shorten: fn(&Shortening) -> Result<()>,
}

/// The stored events of a delivery.
pub struct Arrival<'a> {
    pub streams: Vec<StreamArrival<'a>>,
    /// All events, if they are still in memory.
    pub events: Option<&'a [&'a Event]>,
    /// True if orders to forget concern some of the events.
    pub has_forgotten: bool,
}

/// The events of a delivery in one stream.
pub struct StreamArrival<'a> {
    /// The stream's table, which is open.
    pub relation: pg_sys::Relation,
    pub stream: &'a Stream,
    /// The last new event of each lane.
    pub clock: Clock,
    /// Each lane with the seq after which its events are new.
    pub lanes: Vec<(SiteId, Lane, u64)>,
}

/// Reverts that this site has appended because of a revocation.
pub struct Reverted<'a> {
    pub stream: &'a str,
    pub keys: Vec<String>,
    /// Reads the first of the reverts.
    pub first: &'a dyn Fn() -> Result<Option<Event>>,
}

/// Events of one stream whose content an order to forget is about to replace.
pub struct Shortening<'a> {
    pub log: &'a dyn Log<Error = Failure>,
    pub stream: &'a str,
    pub table: Oid,
    pub order: &'a Dot,
    /// Each event before and after the change.
    pub changes: &'a [(Event, Event)],
    pub patience: LockTimeout,
    /// Replaces the content in the stream's table.
    pub write: &'a dyn Fn() -> Result<()>,
}

static CALLBACKS: OnceLock<Callbacks> = OnceLock::new();

/// Registers the callbacks, once per process. Backends inherit them from the postmaster.
pub fn register(callbacks: Callbacks) {
    CALLBACKS.get_or_init(|| callbacks);
}

fn callbacks() -> Result<&'static Callbacks> {
    CALLBACKS.get().ok_or_else(|| preload::not_preloaded().into())
}

/// Calls [`crate::projection::before_change`].
pub fn before_change() -> Result<()> {
    (callbacks()?.before_change)()
}

/// Calls [`crate::projection::note_orders`].
pub fn note_orders(stream: &Stream, events: &[&Event], is_trusted: Option<bool>) -> Result<bool> {
    (callbacks()?.note_orders)(stream, events, is_trusted)
}

/// Calls [`crate::projection::arrived`].
///
/// # Safety
/// The tables of the streams are open.
pub unsafe fn arrived(arrival: &Arrival) -> Result<()> {
    // SAFETY: the caller's promise.
    unsafe { (callbacks()?.arrived)(arrival) }
}

/// Calls [`crate::projection::came_again`].
pub fn came_again(events: &[&Event]) -> Result<()> {
    (callbacks()?.came_again)(events)
}

/// Calls [`crate::projection::reverted`].
pub fn reverted(reverts: &Reverted) -> Result<()> {
    (callbacks()?.reverted)(reverts)
}

/// Calls [`crate::projection::shorten`].
pub fn shorten(shortening: &Shortening) -> Result<()> {
    (callbacks()?.shorten)(shortening)
}

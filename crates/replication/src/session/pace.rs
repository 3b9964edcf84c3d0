//! The amount that a sender puts on the line at once, and its account of a transfer that takes several bundles.
//!
//! A break loses whatever is in flight. So a sender that finds an unfinished transfer begins with one small bundle, and
//! keeps at most a sixth of what the connection has delivered in flight. The transfer is recorded before its first
//! bundle leaves, since a process that is killed, or that only answers calls, never learns of the break.

use crate::session::sender::{BUNDLE_BYTES, BYTES_MAX};
use gundb_core::sync::message::Hello;
use gundb_core::sync::transfer::{Backlog, Change};
use gundb_core::{Clock, Dot};

/// Bytes of the first bundle after a break. They are halved after each connection that brings nothing.
const START_BYTES: u64 = 32 << 10;
/// Bytes of the smallest bundles, which take about as much as a handshake.
const START_BYTES_MIN: u64 = 4 << 10;
/// Bytes that a connection must have delivered for each byte in flight, after a break.
const DELIVERED_PER_BYTE: u64 = 6;

#[derive(Debug)]
pub(super) struct Pace {
    /// A transfer with this peer that has not begun.
    blank: Backlog,
    bundle_bytes_max: u64,
    backlog: Option<Backlog>,
    is_changed: bool,
    /// Set for the whole session if it continues a transfer.
    start_bytes: Option<u64>,
    has_sent: bool,
    delivered_bytes: u64,
}

/// The size of a bundle, and its place in the transfer.
#[derive(Debug, Clone, Copy)]
pub(super) struct Load {
    pub bytes: u64,
    pub events: u64,
    /// Events that are ready after it.
    pub left: u64,
    /// False for a part that the receiver discards at a break.
    pub lasts: bool,
}

impl Pace {
    pub fn new(mine: &Hello, theirs: &Hello) -> Pace {
        Pace {
            blank: Backlog::with(theirs.site, &theirs.name),
            bundle_bytes_max: BUNDLE_BYTES.min(mine.bundle_bytes_max).min(theirs.bundle_bytes_max),
            backlog: mine.transfers.as_ref().and_then(|transfers| transfers.sending.clone()),
            is_changed: false,
            start_bytes: None,
            has_sent: false,
            delivered_bytes: 0,
        }
    }

    /// Judges the last connection, before the session's first page is read.
    pub fn start(&mut self, has_arrived: impl FnOnce(&Dot) -> bool) {
        let Some(backlog) = self.backlog.as_mut().filter(|_| !self.has_sent && self.start_bytes.is_none()) else {
            return;
        };
        let has_stalled = backlog.unconfirmed.is_some_and(|dot| !has_arrived(&dot));
        backlog.stalls = if has_stalled { backlog.stalls.saturating_add(1) } else { 0 };
        let bytes = backlog.start_bytes.map_or(START_BYTES, |bytes| if has_stalled { bytes / 2 } else { bytes });
        backlog.start_bytes = Some(bytes.max(START_BYTES_MIN));
        self.start_bytes = backlog.start_bytes;
    }

    /// Returns the maximum bytes of the next bundle. Two fit in flight, so that the line works while one is applied.
    pub fn bundle_bytes(&self) -> u64 {
        self.bundle_bytes_max.min(self.start_bytes.unwrap_or(0).max(self.window_bytes() / 2))
    }

    /// Returns whether another bundle may follow these bytes in flight.
    pub fn has_room(&self, bytes: u64) -> bool {
        bytes == 0 || bytes + self.bundle_bytes() <= self.window_bytes()
    }

    fn window_bytes(&self) -> u64 {
        self.start_bytes.map_or(BYTES_MAX, |start| start.max(self.delivered_bytes / DELIVERED_PER_BYTE).min(BYTES_MAX))
    }

    /// Notes a bundle that begins with the event `first`.
    pub fn sent(&mut self, first: Dot, load: Load) {
        let is_first = !std::mem::replace(&mut self.has_sent, true);
        let is_to_record = match self.backlog {
            Some(_) => is_first,
            None => load.left > 0 || self.delivered_bytes <= START_BYTES_MIN && load.bytes > START_BYTES_MIN,
        };
        if is_to_record {
            let backlog = self.backlog.get_or_insert_with(|| self.blank.clone());
            backlog.left = load.left.saturating_add(load.events);
            backlog.total = backlog.total.max(backlog.left);
            backlog.unconfirmed = Some(first);
            self.is_changed = true;
        }
    }

    /// Notes the receipt for a bundle.
    pub fn delivered(&mut self, load: Load) {
        self.delivered_bytes += load.bytes;
        let Some(backlog) = self.backlog.as_mut().filter(|_| load.left > 0) else { return };
        backlog.advance(load.events, load.left);
        if load.lasts {
            backlog.unconfirmed = None;
            backlog.stalls = 0;
        }
        self.is_changed = true;
    }

    /// Returns whether the recorded bundle is not among these events yet.
    pub fn awaits(&self, received: &Clock) -> bool {
        self.backlog.as_ref().and_then(|backlog| backlog.unconfirmed).is_some_and(|dot| !received.covers(&dot))
    }

    /// Notes that the receiver has caught up.
    pub fn finished(&mut self) {
        self.is_changed |= self.backlog.take().is_some();
    }

    pub fn begins(&self) -> bool {
        self.is_changed && self.backlog.as_ref().is_some_and(|backlog| backlog.unconfirmed.is_some())
    }

    pub fn take_change(&mut self) -> Option<Change> {
        std::mem::take(&mut self.is_changed).then(|| Change::Sending(self.backlog.clone()))
    }
}

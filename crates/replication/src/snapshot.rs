//! Reading a store as of one moment.

use std::collections::BTreeSet;

use crate::StoreError;
use gundb_core::hole::Hole;
use gundb_core::retention::Cuts;
use gundb_core::{Clock, Dot, Epoch, EpochRecord, Event, Hlc, LaneKey, Run, Seq, SiteId, StreamId};

/// Position of an event in its lane, in time and among transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Coordinates {
    /// Seq of the event.
    pub seq: Seq,
    /// Stamp of the event.
    pub hlc: Hlc,
    /// First stamp of the event's transaction.
    pub xact: Hlc,
    /// Number of the epoch that the event refers to.
    pub epoch: u64,
}

impl Coordinates {
    /// Bytes of events that are read at once if only their coordinates are needed.
    pub const READ_BYTES: u64 = 1 << 20;

    /// The coordinates of an event.
    pub fn of(event: &Event) -> Coordinates {
        Coordinates { seq: event.dot.seq, hlc: event.hlc, xact: event.xact, epoch: event.epoch }
    }
}

/// A store as of one moment: all calls answer as of then.
pub trait Snapshot {
    /// Reason why something could not be read.
    type Error: From<StoreError>;

    /// Returns the lanes that have events, each with the seq of its last one.
    fn heads(&self) -> Result<Vec<(LaneKey, Seq)>, Self::Error>;

    /// Returns the same as a clock. A store that keeps one makes reading independent of its size.
    fn clock(&self) -> Result<Clock, Self::Error> {
        let head = |(LaneKey { site, stream, lane }, seq)| Dot { site, stream, lane, seq };
        Ok(self.heads()?.into_iter().map(head).collect())
    }

    /// Returns the name of a stream, if it is known.
    fn stream_name(&self, stream: StreamId) -> Result<Option<String>, Self::Error>;

    /// Reads events of a lane from one seq to another, in their order. May return fewer, but at least one; it stops
    /// once `bytes_max` is reached.
    fn events(&self, lane: &LaneKey, from: Seq, to: Seq, bytes_max: u64) -> Result<Vec<Event>, Self::Error>;

    /// Like [`Snapshot::events`], without the events' contents. One entry may stand for the events before it that share
    /// its transaction and its epoch.
    fn coordinates(&self, lane: &LaneKey, from: Seq, to: Seq) -> Result<Vec<Coordinates>, Self::Error> {
        Ok(self.events(lane, from, to, Coordinates::READ_BYTES)?.iter().map(Coordinates::of).collect())
    }

    /// Returns the greatest stamps of those of a run's transactions that wrote to several streams, with the first stamp
    /// of each.
    fn spans(&self, site: SiteId, run: Run, transactions: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>, Self::Error>;

    /// Returns the holes of a lane. [`Snapshot::events`] goes on after each.
    fn holes(&self, _: &LaneKey) -> Result<Vec<Hole>, Self::Error> {
        Ok(Vec::new())
    }

    /// Returns the orders to forget of a stream, if its other events may be left out.
    fn orders(&self, _stream: &str) -> Result<Option<BTreeSet<Dot>>, Self::Error> {
        Ok(None)
    }

    /// Returns the cuts of a stream, if it is the history of a table.
    fn cuts(&self, _stream: &str) -> Result<Option<Cuts>, Self::Error> {
        Ok(None)
    }

    /// Returns the clocks of those epochs that are known.
    fn epochs(&self, epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>, Self::Error>;
}

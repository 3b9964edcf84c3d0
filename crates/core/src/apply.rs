//! Judging transactions that were written elsewhere, or by an earlier run of this site: each is taken, held already,
//! waits, or is refused.
//!
//! Invariants: a lane grows only by its next event, or by the anchor of a [hole](Hole). A transaction is taken whole or
//! not at all. If one is not taken, neither is anything that follows it in one of its lanes, nor anything whose author
//! may have seen it. This module only decides: the receiver says what it holds and does the writing. A transaction that
//! is too large to be held in memory is judged part by part, in constant memory.
//!
//! `apply/judge.rs` does the judging; `apply/blocked.rs` keeps the transactions that were not taken.

mod blocked;
mod judge;

use std::collections::BTreeMap;

use crate::chain::Chain;
use crate::clock::Clock;
use crate::context::Epoch;
use crate::event::{Event, Transaction, TransactionId};
use crate::hlc::Hlc;
use crate::hole::Hole;
use crate::id::{Dot, Lane, Run, Seq, SiteId, StreamId};
use crate::json::Limits;

pub use blocked::BlockedTransactions;
pub use judge::{Judge, Judging, SoFar, Waiter};

/// The last event of a lane.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LaneHead {
    /// Seq of the event; 0 if the lane has no events.
    pub seq: Seq,
    /// Stamp of the event.
    pub hlc: Hlc,
    /// Chain of the event; of a lane without events, the value that the first event chains to.
    pub chain: Chain,
}

/// Local state needed to judge incoming transactions.
pub trait Receiver {
    /// Returns the last event held of a lane.
    fn head(&self, site: SiteId, stream: StreamId, lane: Lane) -> Option<LaneHead>;
    /// Returns the chain of an event, if the event is held.
    fn chain(&self, dot: &Dot) -> Option<Chain>;
    /// Returns the holes in the lane of an event. Called only if the event is neither held nor the next one.
    fn holes(&self, _dot: &Dot) -> Vec<Hole> {
        Vec::new()
    }
    /// Returns whether the events of a stream can be stored here.
    fn has_stream(&self, stream: StreamId) -> bool;
    /// Returns whether the clock of an epoch is known, or was delivered with the transactions.
    fn knows(&self, epoch: &Epoch) -> bool;
    /// Returns the clock of an epoch, if it is known. Called only if there are transactions that were not taken.
    fn epoch_clock(&self, epoch: &Epoch) -> Option<Clock>;
    /// Waiting transactions, without those that are being judged.
    fn waiting(&self) -> &BlockedTransactions;
    /// Refused transactions that others may depend on.
    fn refused(&self) -> &BlockedTransactions;
    /// This site and its run, in which no other site writes.
    fn own(&self) -> (SiteId, Run);
    /// Returns whether an administrator dismissed the transaction, which waited for its time: it is never to be taken.
    fn is_dismissed(&self, _transaction: &TransactionId) -> bool {
        false
    }
    /// Returns whether this site itself may be writing in the lane of an event. An event of such a lane that is not
    /// held here cannot come from elsewhere.
    fn writes(&self, dot: &Dot) -> bool {
        (dot.site, dot.lane.run()) == self.own()
    }
}

/// Returns the first event of each lane. The events must be in the order of their lanes.
pub fn firsts<'a>(events: impl IntoIterator<Item = &'a Event>) -> Vec<Dot> {
    let mut firsts: BTreeMap<LaneId, Dot> = BTreeMap::new();
    for event in events {
        firsts.entry(place(&event.dot)).or_insert(event.dot);
    }
    firsts.into_values().collect()
}

/// Maximum number of a run's transactions that may wait for their time, where refused ones are sent again. Every
/// delivery checks each of them: one clock that is wrong by years must not slow down the others.
pub const EARLY_MAX: usize = 1_000;

/// Limits that events are checked against.
#[derive(Debug, Clone, Copy)]
pub struct Bounds {
    /// Greatest stamp that is not too far ahead of the receiver's wall clock.
    pub stamp_max: Hlc,
    /// Maximum number of a run's transactions that may wait for their time. Further ones are refused, and have to be
    /// sent again.
    pub early_max: usize,
    /// Limits on the size and depth of an event's documents.
    pub json: Limits,
    /// Maximum bytes of an event's type.
    pub kind_bytes_max: usize,
    /// Maximum bytes of an event's key.
    pub key_bytes_max: usize,
}

/// A transaction to be judged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Incoming {
    /// The transaction.
    pub transaction: Transaction,
    /// Take the transaction however far ahead its stamps are.
    pub accepted: bool,
}

/// Decision about a transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// Store these of its events.
    Take(Fresh),
    /// All of its events are held, or wait, already.
    Held,
    /// The transaction is valid, but cannot be applied yet.
    Wait(Wait),
    /// The transaction is not taken.
    Refuse(Refusal),
}

/// Events of a transaction that are not held yet.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Fresh {
    /// Number of these events.
    pub count: u64,
    /// Events of the transaction that are held already.
    pub held: Clock,
}

impl Fresh {
    /// Returns whether an event of the transaction is not held yet.
    pub fn has(&self, event: &Event) -> bool {
        self.held.is_empty() || !self.held.covers(&event.dot)
    }
}

/// Reason why a transaction waits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wait {
    /// The wall clock has to come near this stamp.
    Time(Hlc),
    /// This stream does not exist here yet.
    Stream(StreamId),
    /// Another transaction waits in the lane of this event.
    Behind(Dot),
    /// The author of this event may have seen another transaction that waits.
    Cause(Dot),
    /// A rule of the receiver, such as a table's constraint, rejects the transaction for now.
    Rules,
}

/// Reason why a transaction is not taken, with the first of its events that is rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refusal {
    /// The event.
    pub dot: Dot,
    /// Reason why the event is rejected.
    pub problem: Problem,
}

/// Reason why an event is rejected.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// An earlier event of the lane has not come, or was refused.
    #[error("a gap: an earlier event of its site has not arrived")]
    Gap {
        /// Seq of the next event of the lane.
        next: Seq,
    },
    /// The epoch that the event refers to has not come.
    #[error("a gap: the record of what its site had seen has not arrived")]
    Epoch(Epoch),
    /// The author of the event may have seen an event that was refused.
    #[error("it may depend on an event that was refused")]
    Cause,
    /// The stamps are too far ahead, and the maximum number of the run's transactions waits for its time already.
    #[error("too early: {waiting} transactions of its site already wait because their times are in the future")]
    Early {
        /// Number of the run's transactions that wait.
        waiting: usize,
    },
    /// The transaction was written with a wrong clock, and an administrator dismissed it here.
    #[error(
        "dismissed: it was written while its site's clock was ahead. Run gundb restamp, or SELECT gundb.restamp(), at \
         that site to append it again"
    )]
    Dismissed,
    /// The event's chain does not follow from the events held of its lane: there are two histories.
    #[error("a fork: the event contradicts the history of its site that is stored here")]
    Fork,
    /// The event is of this site's current run, but is not held here: another copy of the site writes in the run.
    #[error("a fork: another copy of this site is writing under its name")]
    OwnRun,
    /// The event needs the signature of its site, and has come without.
    #[error("not proven: {0}")]
    Unproven(&'static str),
    /// The event contradicts what its site has signed.
    #[error("forged: {0}")]
    Forged(&'static str),
    /// The event is invalid.
    #[error("malformed: {0}")]
    Malformed(&'static str),
}

impl Problem {
    /// Returns whether the event only lacks something earlier, so that the refusal may end by itself.
    pub fn lacks_earlier(&self) -> bool {
        matches!(self, Problem::Gap { .. } | Problem::Epoch(_))
    }

    /// Returns whether the event itself may be valid: its signature or something before it is missing, its time has not
    /// come, or it was dismissed. Any other rejected event is kept as evidence.
    pub fn is_gap(&self) -> bool {
        use Problem::{Cause, Dismissed, Early, Epoch, Gap, Unproven};
        matches!(self, Gap { .. } | Epoch(_) | Cause | Early { .. } | Dismissed | Unproven(_))
    }
}

type LaneId = (SiteId, StreamId, Lane);

fn place(dot: &Dot) -> LaneId {
    (dot.site, dot.stream, dot.lane)
}

/// Judges transactions in their order, each given the verdicts on those before it. They must be in causal order, and in
/// the order of each lane.
pub fn judge(incoming: &[Incoming], receiver: &impl Receiver, bounds: &Bounds) -> Vec<Verdict> {
    let mut judge = Judge::new(receiver, bounds);
    incoming.iter().map(|one| judge.verdict(one)).collect()
}

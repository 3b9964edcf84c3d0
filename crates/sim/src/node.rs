//! A node: its disk, its memory, its wall clock, and what its users write.
//!
//! Invariant: a node does what a database does, and no more. Stamps are drawn as events are appended; an event names
//! the last epoch that its run had published; only the disk survives a crash.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use gundb_core::stream_name::{SYSTEM_STREAM, system_stream};
use gundb_core::sync::filter::Filter;
use gundb_core::{Clock, Dot, Epoch, Event, Hlc, LaneKey, Run, StreamId, TransactionId};

use crate::check::Failure;
use crate::mutation::Mutation;
use crate::oracle::Oracle;
use crate::random::Random;
use crate::store::Store;
use crate::stored::Stored;
use crate::transaction::Open;

/// Milliseconds since 1970 at which every run begins.
pub const BEGINNING_MS: u64 = 1_700_000_000_000;

/// A node.
pub struct Node {
    pub name: String,
    pub is_up: bool,
    pub store: Store,
    pub memory: Memory,
    /// Time of the last restart.
    pub started_us: Option<u64>,
    /// Time until which the disk is full.
    pub full_until_us: u64,
    /// Time until which a constraint of the tables rejects some events.
    pub constrained_until_us: u64,
    /// Time until which the node is slow.
    pub slow_until_us: u64,
    /// Difference of the wall clock from the true time.
    pub ahead_ms: i64,
    /// Streams that the node takes from its peers.
    pub takes: Filter,
    pub random: Random,
    pub mutation: Mutation,
    /// Events that were stored here before one of their causes, each with that cause.
    pub unseen: Vec<(Dot, Dot)>,
    /// Transactions that were visible here without one of their events, each with that event.
    pub split: Vec<(TransactionId, Dot)>,
}

/// State that a crash loses.
#[derive(Clone, Default)]
pub struct Memory {
    pub run: Option<Run>,
    pub hlc: Option<Hlc>,
    /// Last epoch that the run has published.
    pub epoch: u64,
    /// Number of the last bundle that was given to a courier.
    pub bundles: u64,
    pub open: BTreeMap<u64, Open>,
    /// Time of the last commit of a peer's events, and the clock before it. For [`Mutation::ClockApart`].
    pub applied: Option<(u64, Clock)>,
    /// Lanes that open transactions hold.
    pub busy: BTreeSet<LaneKey>,
}

impl Memory {
    /// Rolls back all open transactions.
    pub fn roll_back_open(&mut self) {
        self.open.clear();
        self.busy.clear();
    }
}

impl Node {
    pub fn new(name: String, store: Store, takes: Filter, random: Random, mutation: Mutation) -> Node {
        let (unseen, split) = (Vec::new(), Vec::new());
        Node {
            started_us: None,
            full_until_us: 0,
            constrained_until_us: 0,
            slow_until_us: 0,
            name,
            is_up: true,
            store,
            memory: Memory::default(),
            ahead_ms: 0,
            takes,
            random,
            mutation,
            unseen,
            split,
        }
    }

    /// Returns the time that the node's wall clock shows.
    pub fn wall_ms(&self, now_ms: u64) -> u64 {
        (BEGINNING_MS + now_ms).saturating_add_signed(self.ahead_ms)
    }

    /// Returns the node's run, and draws it at the first use.
    pub fn run(&mut self, oracle: &mut Oracle) -> Run {
        if let Some(run) = self.memory.run {
            return run;
        }
        let run = loop {
            if let Some(run) = Run::new(self.random.below(1 << 48)) {
                break run;
            }
        };
        self.memory.run = Some(run);
        self.memory.epoch = 0;
        self.record_epoch(run, 0, self.store.holds.clone(), oracle);
        run
    }

    fn record_epoch(&mut self, run: Run, number: u64, clock: Clock, oracle: &mut Oracle) {
        let (epoch, clock) = (Epoch { site: self.store.site, run, number }, Rc::new(clock));
        oracle.epochs.insert(epoch, clock.clone());
        self.store.epochs.insert(epoch, clock);
    }

    /// Draws the next epoch, whose clock covers what was just applied.
    pub fn publish_epoch(&mut self, applied: &Clock, oracle: &mut Oracle) {
        let run = self.run(oracle);
        let is_early = self.mutation == Mutation::EpochsOutOfOrder && self.random.percent(10);
        let number = self.memory.epoch.saturating_sub(u64::from(is_early));
        let last = Epoch { site: self.store.site, run, number };
        let before = self.store.epochs.get(&last).cloned().unwrap_or_default();
        self.memory.epoch += 1;
        self.record_epoch(run, self.memory.epoch, before.join(applied), oracle);
    }

    /// Moves the hybrid logical clock past a received stamp.
    pub fn observe(&mut self, stamp: Hlc) {
        if self.mutation == Mutation::ClockNotMoved {
            return;
        }
        self.store.mark = self.store.mark.max(stamp);
        self.memory.hlc = Some(self.memory.hlc.unwrap_or(self.store.mark).max(stamp));
    }

    pub fn stamp(&mut self, now_ms: u64) -> Hlc {
        let last = self.memory.hlc.unwrap_or(Hlc::MIN).max(self.store.mark);
        let stamp = Hlc::tick(last, self.wall_ms(now_ms)).unwrap_or(Hlc::MAX);
        self.memory.hlc = Some(stamp);
        stamp
    }

    /// Folds stored events into the views.
    pub fn fold(&mut self, events: &[Rc<Stored>], is_own: bool) -> Result<(), Failure> {
        let folded = self.store.views.maintain(events, &self.store.epochs, self.mutation, is_own);
        folded.map_err(|failure| Failure::new(failure.property, format!("{}: {}", self.name, failure.detail)))
    }

    /// Creates the table of a stream.
    pub fn make_table(&mut self, name: &Rc<str>) {
        self.store.tables.insert(StreamId::of_name(name), name.clone());
        self.store.known.insert(StreamId::of_name(name), name.clone());
    }

    /// Notes the stream that an event of the system stream declares.
    pub fn hear_of(&mut self, event: &Event) {
        if let Some(name) = event.key.as_deref().filter(|_| event.dot.stream == system_stream()) {
            self.store.known.entry(StreamId::of_name(name)).or_insert_with(|| name.into());
        }
    }

    /// Creates the tables of the known streams that the node takes. Returns whether any was missing.
    pub fn adopt(&mut self) -> bool {
        let is_missing = |(stream, name): &(&StreamId, &Rc<str>)| {
            self.takes.matches(name) && !self.store.tables.contains_key(*stream)
        };
        let missing: Vec<Rc<str>> = self.store.known.iter().filter(is_missing).map(|(_, name)| name.clone()).collect();
        missing.iter().for_each(|name| self.make_table(name));
        !missing.is_empty()
    }

    /// Returns true if the node takes a stream from its peers.
    pub fn takes(&self, stream: StreamId) -> bool {
        self.store.known.get(&stream).is_some_and(|name| self.takes.matches(name)) || stream == system_stream()
    }

    /// Returns the streams in which users may write.
    pub fn writable(&self) -> Vec<StreamId> {
        self.store.tables.iter().filter(|(_, name)| &***name != SYSTEM_STREAM).map(|(stream, _)| *stream).collect()
    }
}

//! A store in memory, for tests of sessions, couriers and transports. It is also the shortest example of a [`Store`].

mod parts;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError, Weak};

use gundb_core::apply::{BlockedTransactions, Bounds, Incoming, LaneHead, Receiver, Verdict};
use gundb_core::bundle::Part;
use gundb_core::forget::is_order;
use gundb_core::hole::Hole;
use gundb_core::limits::{KEY_BYTES_MAX, TYPE_BYTES_MAX};
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::sync::message::Hello;
use gundb_core::sync::transfer::{Change, Transfers};
use gundb_core::{
    Chain, Clock, Dot, Epoch, EpochRecord, Event, Hlc, Lane, LaneKey, Limits, Run, Seq, SiteId, StreamId, TransactionId,
};
use gundb_trust::signatures::lane_of;
use uuid::Uuid;

pub use self::parts::StoredParts;
use crate::replication_set::{Page, Query};
use crate::session::receiver::{Delivery, Stage};
use crate::session::sender::bytes_of;
use crate::{
    ApplyState, Buffered, BundleBuffer, BundleId, Identity, Listener, NodeStore, Origin, Snapshot, Store, StoreError,
    plan, read,
};

/// A store in memory. A clone of it serves as a backup.
pub struct MemoryStore(Mutex<Contents>);

/// Contents of a [`MemoryStore`]. Tests may inspect and damage the public fields.
#[derive(Clone)]
pub struct Contents {
    /// The site and its run.
    pub identity: Identity,
    /// Limits for incoming events.
    pub bounds: Bounds,
    /// All events.
    pub events: BTreeMap<Dot, Event>,
    /// Holes in lanes, by their anchors.
    pub holes: BTreeMap<Dot, Hole>,
    /// Clocks of all known epochs.
    pub epochs: BTreeMap<Epoch, Clock>,
    /// Transactions that wait.
    pub pending: Vec<Incoming>,
    /// Number of reads of buffered bundles.
    pub buffered_reads: usize,
    clock: Clock,
    last_stamp: Hlc,
    /// Number of the last epoch of this run.
    epoch: u64,
    streams: BTreeMap<StreamId, String>,
    ids: BTreeSet<(StreamId, SiteId, Run, Uuid)>,
    spans: BTreeMap<TransactionId, Hlc>,
    /// Events of an incomplete transaction, by the peer that sends it.
    parts: BTreeMap<String, StoredParts>,
    buffered: BTreeMap<(BundleId, Option<u64>), BufferedBundle>,
    hellos: BTreeMap<String, Hello>,
    bundle_number: u64,
    listeners: Vec<Weak<Listener>>,
}

type BufferedBundle = (Option<Part>, Vec<u8>);

/// An event to append.
#[derive(Debug, Clone)]
pub struct NewEvent<'a> {
    /// Name of the stream.
    pub stream: &'a str,
    /// Number of the lane.
    pub lane: u16,
    /// Type of the event.
    pub kind: &'a str,
    /// Canonical JSON text.
    pub data: String,
}

impl MemoryStore {
    /// Returns an empty store with the system stream and these streams.
    pub fn new(identity: Identity, streams: &[&str]) -> MemoryStore {
        let streams = streams.iter().chain([&SYSTEM_STREAM]);
        MemoryStore(Mutex::new(Contents {
            identity,
            bounds: Bounds {
                stamp_max: Hlc::MAX,
                early_max: usize::MAX,
                json: Limits { depth: 100, bytes: 1 << 26 },
                kind_bytes_max: TYPE_BYTES_MAX,
                key_bytes_max: KEY_BYTES_MAX,
            },
            events: BTreeMap::new(),
            holes: BTreeMap::new(),
            epochs: BTreeMap::new(),
            pending: Vec::new(),
            buffered_reads: 0,
            clock: Clock::new(),
            last_stamp: Hlc::MIN,
            epoch: 0,
            streams: streams.map(|name| (StreamId::of_name(name), (*name).to_owned())).collect(),
            ids: BTreeSet::new(),
            spans: BTreeMap::new(),
            parts: BTreeMap::new(),
            buffered: BTreeMap::new(),
            hellos: BTreeMap::new(),
            bundle_number: 0,
            listeners: Vec::new(),
        }))
    }

    /// Locks the contents.
    pub fn contents(&self) -> MutexGuard<'_, Contents> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Appends events as one transaction, and returns their dots.
    pub fn append_at<'a>(&self, now_ms: u64, events: impl IntoIterator<Item = NewEvent<'a>>) -> Vec<Dot> {
        self.commit(|contents| {
            let Epoch { site, run, number: epoch } = contents.current_epoch();
            let (mut dots, mut first_stamp) = (Vec::new(), None);
            for NewEvent { stream, lane, kind, data } in events {
                let hlc = contents.tick(now_ms);
                let xact = *first_stamp.get_or_insert(hlc);
                let (stream, lane) = (StreamId::of_name(stream), Lane::new(run, lane));
                let head = contents.head(site, stream, lane);
                let (seq, chain) = head.map_or((0, Chain::genesis(site, stream, lane)), |head| (head.seq, head.chain));
                let dot = Dot { site, stream, lane, seq: seq + 1 };
                let id = Uuid::from_u64_pair(run.number(), hlc.to_bits());
                let (kind, meta, salt) = (kind.to_owned(), "{}".to_owned(), id.into_bytes());
                let event = Event { dot, hlc, xact, epoch, id, kind, key: None, data, meta, salt, chain };
                contents.spans.insert(event.transaction(), hlc);
                contents.insert(Event { chain: event.chain_after(&chain), ..event });
                dots.push(dot);
            }
            dots
        })
    }

    fn commit<T>(&self, change: impl FnOnce(&mut Contents) -> T) -> T {
        let value = change(&mut self.contents());
        let listeners = self.contents().listeners.clone();
        listeners.iter().filter_map(Weak::upgrade).for_each(|listener| listener());
        value
    }

    /// Takes out the stored parts that a delivery completes.
    pub fn complete(&self, origin: &Origin, delivery: &Delivery) -> Result<Vec<Stage>, StoreError> {
        Ok(self.contents().parts.entry(origin.peer.clone()).or_default().complete(delivery)?)
    }
}

impl Clone for MemoryStore {
    fn clone(&self) -> MemoryStore {
        MemoryStore(Mutex::new(self.contents().clone()))
    }
}

impl Contents {
    /// Returns the epoch for new events. Draws a new one if events have arrived since the last.
    pub fn current_epoch(&mut self) -> Epoch {
        let Identity { site, run, .. } = self.identity;
        let seen: Clock = self.clock.iter().filter(|dot| (dot.site, dot.lane.run()) != (site, run)).collect();
        if self.epochs.get(&Epoch { site, run, number: self.epoch }).is_some_and(|last| *last != seen) {
            self.epoch += 1;
        }
        let epoch = Epoch { site, run, number: self.epoch };
        self.epochs.insert(epoch, seen);
        epoch
    }

    /// Draws a stamp.
    pub fn tick(&mut self, now_ms: u64) -> Hlc {
        self.last_stamp = Hlc::tick(self.last_stamp, now_ms).unwrap_or(Hlc::MAX);
        self.last_stamp
    }

    /// Returns the end of a lane, if it has events.
    pub fn head(&self, site: SiteId, stream: StreamId, lane: Lane) -> Option<LaneHead> {
        let last = self.events.get(&Dot { site, stream, lane, seq: self.clock.get(site, stream, lane) })?;
        Some(LaneHead { seq: last.dot.seq, hlc: last.hlc, chain: last.chain })
    }

    /// Stores the next event of its lane.
    pub fn insert(&mut self, event: Event) {
        self.clock.advance(&event.dot);
        self.last_stamp = self.last_stamp.max(event.hlc);
        self.ids.insert((event.dot.stream, event.dot.site, event.dot.lane.run(), event.id));
        assert!(self.events.insert(event.dot, event).is_none(), "an event is stored twice");
    }

    fn insert_epochs(&mut self, epochs: Vec<EpochRecord>) {
        for record in epochs {
            self.epochs.entry(record.epoch).or_insert(record.clock);
        }
    }
}

impl Snapshot for Contents {
    type Error = StoreError;

    fn heads(&self) -> Result<Vec<(LaneKey, Seq)>, StoreError> {
        Ok(self.clock.iter().map(|Dot { site, stream, lane, seq }| (LaneKey { site, stream, lane }, seq)).collect())
    }

    fn stream_name(&self, stream: StreamId) -> Result<Option<String>, StoreError> {
        Ok(self.streams.get(&stream).cloned())
    }

    fn events(&self, lane: &LaneKey, from: Seq, to: Seq, bytes_max: u64) -> Result<Vec<Event>, StoreError> {
        let dot = |seq| Dot { site: lane.site, stream: lane.stream, lane: lane.lane, seq };
        let mut bytes = 0;
        let has_room = |event: &&Event| {
            let has_room = bytes < bytes_max.max(1);
            bytes += bytes_of(event);
            has_room
        };
        Ok(self.events.range(dot(from)..=dot(to)).map(|(_, event)| event).take_while(has_room).cloned().collect())
    }

    fn spans(&self, site: SiteId, run: Run, transactions: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>, StoreError> {
        let span = |&xact: &Hlc| Some((xact, *self.spans.get(&TransactionId { site, run, xact })?));
        Ok(transactions.iter().filter_map(span).collect())
    }

    fn holes(&self, lane: &LaneKey) -> Result<Vec<Hole>, StoreError> {
        Ok(self.holes.values().filter(|hole| lane_of(&hole.anchor) == *lane).copied().collect())
    }

    fn orders(&self, stream: &str) -> Result<Option<BTreeSet<Dot>>, StoreError> {
        let (stream, orders) = (StreamId::of_name(stream), self.events.values().filter(|event| is_order(event)));
        Ok(Some(orders.map(|order| order.dot).filter(|dot| dot.stream == stream).collect()))
    }

    fn epochs(&self, epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>, StoreError> {
        let record = |&epoch: &Epoch| Some(EpochRecord { epoch, clock: self.epochs.get(&epoch)?.clone() });
        Ok(epochs.iter().filter_map(record).collect())
    }
}

/// State against which a delivery is judged.
struct Applying<'a> {
    contents: &'a Contents,
    refused: BlockedTransactions,
    /// Always empty: all waiting transactions are judged again with each delivery.
    waiting: BlockedTransactions,
}

impl Receiver for Applying<'_> {
    fn head(&self, site: SiteId, stream: StreamId, lane: Lane) -> Option<LaneHead> {
        self.contents.head(site, stream, lane)
    }

    fn chain(&self, dot: &Dot) -> Option<Chain> {
        self.contents.events.get(dot).map(|event| event.chain)
    }

    fn holes(&self, dot: &Dot) -> Vec<Hole> {
        self.contents.holes(&lane_of(dot)).unwrap_or_default()
    }

    fn has_stream(&self, stream: StreamId) -> bool {
        self.contents.streams.contains_key(&stream)
    }

    fn knows(&self, epoch: &Epoch) -> bool {
        self.contents.epochs.contains_key(epoch)
    }

    fn epoch_clock(&self, epoch: &Epoch) -> Option<Clock> {
        self.contents.epochs.get(epoch).cloned()
    }

    fn waiting(&self) -> &BlockedTransactions {
        &self.waiting
    }

    fn refused(&self) -> &BlockedTransactions {
        &self.refused
    }

    fn own(&self) -> (SiteId, Run) {
        (self.contents.identity.site, self.contents.identity.run)
    }
}

impl ApplyState for Applying<'_> {
    fn has_id(&self, stream: StreamId, site: SiteId, run: Run, id: &Uuid) -> bool {
        self.contents.ids.contains(&(stream, site, run, *id))
    }
}

impl Store for MemoryStore {
    type Error = StoreError;

    fn identity(&self) -> Result<Identity, StoreError> {
        Ok(self.contents().identity.clone())
    }

    fn clock(&self) -> Result<Clock, StoreError> {
        Ok(self.contents().clock.clone())
    }

    fn epoch_clock(&self, epoch: &Epoch) -> Result<Option<Clock>, StoreError> {
        Ok(self.contents().epochs.get(epoch).cloned())
    }

    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>, StoreError> {
        Ok(self.contents().streams.clone())
    }

    fn read(&self, query: &Query) -> Result<Page, StoreError> {
        read(&*self.contents(), query)
    }

    fn apply(&self, origin: &Origin, delivery: Delivery) -> Result<Vec<Verdict>, StoreError> {
        let parts = self.complete(origin, &delivery)?;
        let Delivery { mut transactions, mut epochs, refused, completes, .. } = delivery;
        epochs.extend(parts.iter().flat_map(|part| part.epochs.clone()));
        self.commit(|contents| {
            contents.insert_epochs(epochs);
            if let Some(last_part) = transactions.first_mut().filter(|_| completes.is_some()) {
                last_part.events.extend(parts.into_iter().flat_map(|part| part.events));
                last_part.events.sort_by(Event::cmp_total);
            }
            let delivered = transactions.into_iter().map(|transaction| Incoming { transaction, accepted: false });
            let waited = std::mem::take(&mut contents.pending);
            let state = Applying { contents, refused, waiting: BlockedTransactions::default() };
            let plan = plan(waited, delivered.collect(), &state, &contents.bounds);
            plan.events.into_iter().for_each(|event| contents.insert(event));
            contents.spans.extend(plan.spans);
            contents.pending = plan.pending.into_iter().map(|pending| pending.incoming).collect();
            Ok(plan.verdicts)
        })
    }

    fn stage(&self, origin: &Origin, stage: Stage) -> Result<(), StoreError> {
        Ok(self.contents().parts.entry(origin.peer.clone()).or_default().stage(stage)?)
    }

    fn transfers(&self, peer: &str) -> Result<Option<Transfers>, StoreError> {
        Ok(Some(self.contents().parts.get(peer).map(|parts| parts.transfers.clone()).unwrap_or_default()))
    }

    fn note_transfer(&self, peer: &str, change: Change) -> Result<(), StoreError> {
        Ok(self.contents().parts.entry(peer.to_owned()).or_default().change(change)?)
    }

    fn next_bundle_number(&self) -> Result<u64, StoreError> {
        let mut contents = self.contents();
        contents.bundle_number += 1;
        Ok(contents.bundle_number)
    }
}

impl BundleBuffer for MemoryStore {
    fn waiting(&self) -> Result<Clock, StoreError> {
        let pending = &self.contents().pending;
        Ok(pending.iter().flat_map(|incoming| &incoming.transaction.events).map(|event| event.dot).collect())
    }

    fn buffer(&self, id: &BundleId, part: Option<Part>, bundle: &[u8]) -> Result<(), StoreError> {
        self.contents().buffered.insert((*id, part.map(|part| part.index)), (part, bundle.to_vec()));
        Ok(())
    }

    fn buffered(&self) -> Result<Vec<Buffered>, StoreError> {
        Ok(Buffered::group(self.contents().buffered.iter().map(|((id, _), (part, _))| (*id, *part))))
    }

    fn buffered_bundle(&self, id: &BundleId, part: Option<u64>) -> Result<Option<Vec<u8>>, StoreError> {
        let mut contents = self.contents();
        contents.buffered_reads += 1;
        Ok(contents.buffered.get(&(*id, part)).map(|(_, bytes)| bytes.clone()))
    }

    fn forget_buffered(&self, id: &BundleId) -> Result<(), StoreError> {
        self.contents().buffered.retain(|(other, _), _| other != id);
        Ok(())
    }
}

impl NodeStore for MemoryStore {
    fn chain(&self, dot: &Dot) -> Result<Option<Chain>, StoreError> {
        Ok(self.contents().events.get(dot).map(|event| event.chain))
    }

    fn last_hello(&self, peer: &str) -> Result<Option<Hello>, StoreError> {
        Ok(self.contents().hellos.get(peer).cloned())
    }

    fn store_hello(&self, peer: &str, hello: &Hello) -> Result<(), StoreError> {
        self.contents().hellos.insert(peer.to_owned(), hello.clone());
        Ok(())
    }

    fn listen(&self, listener: Weak<Listener>) {
        self.contents().listeners.push(listener);
    }
}

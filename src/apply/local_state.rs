//! Local state needed to validate incoming transactions, read as of now rather than through the transaction's snapshot.
//!
//! Unsafe: relations, each closed when the value drops; locks are held until the transaction ends.

use crate::catalog::{self, CurrentStreams};
use crate::error::{Failure, Result, internal};
use crate::pg::scan::{self, EventScan, Scan, Visibility};
use crate::pg::spi;
use crate::state::shared::{self, Running};
use crate::state::stream::{self, Stream};
use crate::view::duplicate_ids::Probe;
use gundb_core::apply::{BlockedTransactions, LaneHead, Receiver, Refusal};
use gundb_core::hole::Hole;
use gundb_core::{Chain, Clock, Dot, Epoch, EpochRecord, Event, Hlc, Lane, Run, SiteId, StreamId, TransactionId};
use gundb_trust::signatures::lane_of;
use pgrx::pg_sys;
use std::cell::{Cell, OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::rc::Rc;
use uuid::Uuid;

/// A stream whose table is open for writing.
pub struct OpenStream {
    // Dropped in this order, because the scan's index must be closed before the table.
    scan: RefCell<Scan>,
    pub stream: Rc<Stream>,
    table: Table,
}

struct Table(pg_sys::Relation);

impl Drop for Table {
    fn drop(&mut self) {
        // During unwinding, the transaction's abort closes everything; touching it here could raise another error.
        if !std::thread::panicking() {
            // SAFETY: opened in `LocalState::open`, closed once.
            unsafe { pg_sys::relation_close(self.0, pg_sys::NoLock as i32) };
        }
    }
}

impl OpenStream {
    pub fn relation(&self) -> pg_sys::Relation {
        self.table.0
    }

    /// Returns whether a stored event has the same id, site and run as this one.
    fn has_id_in_run(&self, Event { dot, id, .. }: &Event) -> Result<bool> {
        let (which, mut found) = (EventScan::Id { index: self.stream.by_id, id: *id }, false);
        // SAFETY: the table is open.
        unsafe {
            scan::walk(self.relation(), which, Visibility::Latest, |stored| {
                found |= (stored.mark.site, stored.mark.lane.run()) == (dot.site, dot.lane.run());
                Ok(ControlFlow::Continue(()))
            })?;
        }
        Ok(found)
    }
}

pub struct LocalState {
    own: (SiteId, Run),
    lane_floor: u32,
    tables: Rc<CurrentStreams>,
    /// Streams looked up so far; None for those without a table here.
    streams: RefCell<BTreeMap<StreamId, Option<Rc<OpenStream>>>>,
    /// Epochs looked up so far, and whether they are known here.
    epochs: RefCell<BTreeMap<Epoch, bool>>,
    waiting: BlockedTransactions,
    refused: BlockedTransactions,
    /// Dismissed runs, each with the stamp from which it was dismissed; loaded on first use.
    dismissed: OnceCell<BTreeMap<(SiteId, Run), Hlc>>,
    /// True if the events that are being stored come from a peer that may bring any site's; None if that is unknown.
    pub is_trusted: Cell<Option<bool>>,
    /// True once events were stored that orders to forget concern.
    pub has_forgotten: Cell<bool>,
    /// Error of a lookup in a method that cannot return one.
    failure: RefCell<Option<Failure>>,
}

/// Transactions that are not stored here: waiting ones other than those being judged, and those refused earlier.
pub struct NotApplied {
    pub waiting: BlockedTransactions,
    pub refused: BlockedTransactions,
}

impl LocalState {
    pub fn begin(running: &Running, lacking: NotApplied) -> Result<LocalState> {
        let own = Run::new(running.run).ok_or_else(|| internal("a run was opened without a number"))?;
        let NotApplied { waiting, refused } = lacking;
        Ok(LocalState {
            own: (SiteId(Uuid::from_bytes(running.site)), own),
            lane_floor: shared::database()?.lane_floor(),
            tables: catalog::current_streams()?,
            streams: RefCell::default(),
            epochs: RefCell::default(),
            waiting,
            refused,
            dismissed: OnceCell::new(),
            is_trusted: Cell::new(None),
            has_forgotten: Cell::new(false),
            failure: RefCell::new(None),
        })
    }

    /// Looks up the epochs of events, before the events are judged.
    pub fn look_for<'a>(&self, events: impl Iterator<Item = &'a Event>) -> Result<()> {
        let epoch = |event: &Event| Epoch { site: event.dot.site, run: event.dot.lane.run(), number: event.epoch };
        let mut wanted = events.map(epoch).collect::<BTreeSet<_>>();
        let mut epochs = self.epochs.borrow_mut();
        wanted.retain(|epoch| !epochs.get(epoch).is_some_and(|is_here| *is_here));
        if !wanted.is_empty() {
            let known = catalog::known_epochs(&wanted)?;
            epochs.extend(wanted.into_iter().map(|epoch| (epoch, known.contains(&epoch))));
        }
        Ok(())
    }

    /// Opens the tables of streams, where they exist here.
    pub fn open(&self, mut wanted: BTreeSet<StreamId>) -> Result<()> {
        let mut streams = self.streams.borrow_mut();
        wanted.retain(|stream| !streams.contains_key(stream));
        if wanted.is_empty() {
            return Ok(());
        }
        for table in self.tables.iter().filter(|table| wanted.contains(&table.stream)) {
            // SAFETY: the relation is closed when the value drops.
            unsafe {
                let relation = pg_sys::try_relation_open(table.table, pg_sys::RowExclusiveLock as i32);
                if relation.is_null() {
                    continue;
                }
                let opened = Table(relation);
                let stream = stream::of_relation(relation)?;
                let scan = RefCell::new(Scan::begin(relation, stream.primary_key, Visibility::Latest)?);
                streams.insert(table.stream, Some(Rc::new(OpenStream { scan, stream, table: opened })));
            }
        }
        for stream in wanted {
            streams.entry(stream).or_insert(None);
        }
        Ok(())
    }

    /// Opens the streams of received events. Returns those that this site excludes.
    pub fn receive(&self, streams: BTreeSet<StreamId>) -> Result<BTreeSet<StreamId>> {
        self.open(streams.clone())?;
        let lacking = streams.into_iter().filter(|stream| self.stream(*stream).is_none()).collect::<BTreeSet<_>>();
        if lacking.is_empty() {
            return Ok(lacking);
        }
        let left = spi::with_latest_snapshot(catalog::left_streams)?;
        Ok(left.iter().map(|name| StreamId::of_name(name)).filter(|stream| lacking.contains(stream)).collect())
    }

    /// Returns a stream that was opened before and has a table here.
    pub fn stream(&self, stream: StreamId) -> Option<Rc<OpenStream>> {
        self.streams.borrow().get(&stream)?.clone()
    }

    /// Stores unknown epochs of other runs. Only this run itself writes its epochs.
    pub fn learn(&self, epochs: &[EpochRecord]) -> Result<()> {
        let others = epochs.iter().filter(|record| (record.epoch.site, record.epoch.run) != self.own);
        catalog::store_epochs(&others.collect::<Vec<_>>())
    }

    /// Saves the lookup of epochs that [`LocalState::learn`] has stored outside any subtransaction.
    pub fn remember(&self, epochs: &[EpochRecord]) {
        let others = epochs.iter().map(|record| record.epoch).filter(|epoch| (epoch.site, epoch.run) != self.own);
        self.epochs.borrow_mut().extend(others.map(|epoch| (epoch, true)));
    }

    /// Returns the refusal of the first of these new events whose id its run has used already.
    pub fn repeated_id<'a>(&self, events: impl Iterator<Item = &'a Event>) -> Result<Option<Refusal>> {
        let streams = self.streams.borrow();
        let mut probes = BTreeMap::new();
        let refusal = gundb_replication::repeated_id(events, |event| {
            let Some(Some(open)) = streams.get(&event.dot.stream) else { return false };
            // SAFETY: the table is open.
            let begin = || unsafe { Probe::begin(open.relation(), &open.stream) };
            probes.entry(event.dot.stream).or_insert_with(begin).is_there(&event.id)
                && self.or_note(open.has_id_in_run(event))
        });
        self.check().map(|()| refusal)
    }

    /// Keeps the error of a lookup for [`LocalState::check`].
    fn or_note<T: Default>(&self, found: Result<T>) -> T {
        found.unwrap_or_else(|failure| {
            self.failure.replace(Some(failure));
            T::default()
        })
    }

    /// Fails if a lookup has failed, which makes the verdicts invalid.
    pub fn check(&self) -> Result<()> {
        self.failure.take().map_or(Ok(()), Err)
    }
}

#[deny(clippy::missing_trait_methods)]
impl Receiver for LocalState {
    fn head(&self, site: SiteId, stream: StreamId, lane: Lane) -> Option<LaneHead> {
        // SAFETY: the table is open as long as the scan.
        let head = unsafe { self.stream(stream)?.scan.borrow_mut().head(&site, lane) }?;
        Some(LaneHead { seq: head.seq, hlc: head.hlc, chain: head.chain })
    }

    fn chain(&self, dot: &Dot) -> Option<Chain> {
        let open = self.stream(dot.stream)?;
        // SAFETY: as above.
        let event = unsafe { open.scan.borrow_mut().event(&dot.site, dot.lane, dot.seq) };
        event.map(|event| event.chain)
    }

    fn holes(&self, dot: &Dot) -> Vec<Hole> {
        if self.failure.borrow().is_some() {
            return Vec::new();
        }
        self.or_note(spi::with_latest_snapshot(|| catalog::holes_of_lane(&lane_of(dot))))
    }

    fn has_stream(&self, stream: StreamId) -> bool {
        self.streams.borrow().get(&stream).is_some_and(Option::is_some)
    }

    fn knows(&self, epoch: &Epoch) -> bool {
        self.epochs.borrow().get(epoch).is_some_and(|is_here| *is_here)
    }

    fn epoch_clock(&self, epoch: &Epoch) -> Option<Clock> {
        if self.failure.borrow().is_some() {
            return None;
        }
        self.or_note(spi::with_latest_snapshot(|| catalog::epoch_clock(&epoch.site, epoch.run, epoch.number)))
    }

    fn waiting(&self) -> &BlockedTransactions {
        &self.waiting
    }

    fn refused(&self) -> &BlockedTransactions {
        &self.refused
    }

    fn own(&self) -> (SiteId, Run) {
        self.own
    }

    fn is_dismissed(&self, transaction: &TransactionId) -> bool {
        let dismissed = self.dismissed.get_or_init(|| self.or_note(catalog::dismissed_runs()));
        dismissed.get(&(transaction.site, transaction.run)).is_some_and(|since| transaction.xact >= *since)
    }

    /// Lanes below the floor belong to dropped streams, and are not written any more.
    fn writes(&self, dot: &Dot) -> bool {
        (dot.site, dot.lane.run()) == self.own && u32::from(dot.lane.number()) >= self.lane_floor
    }
}

//! Events from other sites and from earlier runs of this site. `gundb_core` decides what happens to each transaction;
//! this module does the lookups and the writes.
//!
//! Invariant: events, epochs, clock, views and pending transactions are written in one commit.

use std::cell::RefCell;
use std::collections::{BTreeSet, HashSet};
use std::time::Duration;

use gundb_core::apply::{BlockedTransactions, Bounds, EARLY_MAX, Fresh, Incoming, LaneHead, Receiver, Verdict, Wait};
use gundb_core::epochs::StoredEpoch;
use gundb_core::forget::is_order;
use gundb_core::hole::Hole;
use gundb_core::limits::{CLOCK_LEAD_MAX_MS, KEY_BYTES_MAX, TYPE_BYTES_MAX};
use gundb_core::sync::message::Accept;
use gundb_core::{
    Chain, Clock, Dot, Epoch, EpochRecord, Hlc, Lane, LaneKey, Run, SiteId, StreamId, StreamName, Transaction,
    TransactionId,
};
use gundb_replication::session::receiver::Delivery;
use gundb_replication::signatures::Verifier;
use gundb_replication::{ApplyState, Origin, Pending, PendingId, Plan, plan};
use gundb_trust::Change;
use gundb_trust::signatures::lane_of;
use uuid::Uuid;

use crate::error::{Error, Result};
use crate::store::append::json_limits;
use crate::store::forget::arrival::come_again;
use crate::store::frames::{DATA_BYTES_MAX, framed, unframed};
use crate::store::keys::Keys;
use crate::store::reader::{Reader, WriteTables};
use crate::store::refusal::Refusal;
use crate::store::tables::{EventAddress, refused_bytes, transaction_bytes, waiter_bytes};
use crate::store::transaction::{EventSource, StoreTransaction, now_ms};
use crate::store::writer_state::WriterState;
use crate::store::{consume, epochs, signatures};

/// Local state needed to validate incoming transactions.
struct LocalState<'a> {
    tables: &'a WriteTables<'a>,
    state: &'a WriterState,
    own: (SiteId, Run),
    /// Epochs that arrived together with the transactions.
    told: HashSet<Epoch>,
    waiting: BlockedTransactions,
    refused: BlockedTransactions,
    /// Error of a failed lookup. It invalidates all verdicts.
    failure: RefCell<Option<Error>>,
}

impl LocalState<'_> {
    fn note<T>(&self, found: Result<Option<T>>) -> Option<T> {
        found.unwrap_or_else(|error| {
            self.failure.replace(Some(error));
            None
        })
    }

    fn place(&self, dot: &Dot) -> Option<EventAddress> {
        let lane = LaneKey { site: dot.site, stream: dot.stream, lane: dot.lane };
        EventAddress::new(self.state.lanes.get(&lane)?.0, dot.seq)
    }
}

#[deny(clippy::missing_trait_methods)]
impl Receiver for LocalState<'_> {
    fn head(&self, site: SiteId, stream: StreamId, lane: Lane) -> Option<LaneHead> {
        self.state.lanes.get(&LaneKey { site, stream, lane }).map(|(_, head)| *head)
    }

    fn chain(&self, dot: &Dot) -> Option<Chain> {
        let event = self.tables.event(self.place(dot)?);
        self.note(event).map(|event| event.chain)
    }

    fn holes(&self, dot: &Dot) -> Vec<Hole> {
        self.note(self.tables.lane_holes(&lane_of(dot)).map(Some)).unwrap_or_default()
    }

    fn has_stream(&self, stream: StreamId) -> bool {
        let definitions = &self.state.definitions;
        definitions.known.get(&stream).is_some_and(|name| definitions.streams.contains_key(name))
    }

    fn knows(&self, epoch: &Epoch) -> bool {
        self.told.contains(epoch) || self.epoch_clock(epoch).is_some()
    }

    fn epoch_clock(&self, epoch: &Epoch) -> Option<Clock> {
        self.note(self.tables.epoch_clock(epoch))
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
        self.state.dismissed.covers(transaction)
    }

    fn writes(&self, dot: &Dot) -> bool {
        (dot.site, dot.lane.run()) == self.own
    }
}

#[deny(clippy::missing_trait_methods)]
impl ApplyState for LocalState<'_> {
    fn has_id(&self, stream: StreamId, site: SiteId, run: Run, id: &Uuid) -> bool {
        let places = self.note(self.tables.places_of_id(id).map(Some)).unwrap_or_default();
        places.into_iter().any(|place| {
            let lane = self.note(self.tables.lane_key(place.lane()).map(Some));
            lane.is_some_and(|lane| (lane.stream, lane.site, lane.lane.run()) == (stream, site, run))
        })
    }

    /// An edge node has no tables whose rules could reject events.
    fn objection(&self, _: &Incoming, _: &Fresh) -> Option<Verdict> {
        None
    }
}

/// The result of a delivery.
pub struct Applied {
    /// The verdict on each of its transactions.
    pub verdicts: Vec<Verdict>,
    /// True if open sessions must ask again how their peers are to be treated.
    pub reviews_sessions: bool,
}

/// Applies a delivery and the pending transactions that it unblocks.
pub fn apply(writing: &mut StoreTransaction<'_, '_>, origin: &Origin, delivery: Delivery) -> Result<Applied> {
    if delivery.completes.is_some() {
        writing.change();
    }
    let mut delivery = super::transfers::completed(writing.tables, origin, delivery)?;
    let mut verifier = Verifier::new(&Keys::of(&*writing), origin)?;
    let holes = verifier.check(&Keys::of(&*writing), &mut delivery)?;
    signatures::write(writing, holes)?;
    let Delivery { transactions, epochs, refused, comes_again, signatures, .. } = delivery;
    let is_trusted = origin.accept == Accept::Any;
    if is_trusted {
        writing.add_definers(&signatures.definers(&transactions))?;
    }
    let events = transactions.iter().flat_map(|transaction| &transaction.events);
    writing.orders.extend(events.filter(|event| is_order(event)).map(|event| (event.dot, is_trusted)));
    come_again(writing, &transactions)?;
    let delivered = transactions.into_iter().map(|transaction| Incoming { transaction, accepted: false });
    let verdicts = judge_and_write(writing, delivered.collect(), &epochs, refused, comes_again)?;
    let (verdicts, writes) = verifier.finish(&Keys::of(&*writing), verdicts)?;
    let reviews_sessions = writes.changes.contains(&Change::ReviewSessions);
    signatures::write(writing, writes).map(|()| Applied { verdicts, reviews_sessions })
}

/// Tries waiting transactions again. Those with stamps up to `accept` are applied even if their time has not come.
/// Returns how many no longer wait.
pub fn retry(writing: &mut StoreTransaction<'_, '_>, accept: Option<Hlc>) -> Result<u64> {
    let before = writing.tables.pending()?.len();
    if let Some(until) = accept {
        for mut incoming in waiting(writing.tables)? {
            if incoming.transaction.greatest_stamp() <= until {
                incoming.accepted = true;
                keep(writing, &incoming)?;
            }
        }
    }
    judge_and_write(writing, Vec::new(), &[], BlockedTransactions::default(), false)?;
    Ok(before.saturating_sub(writing.tables.pending()?.len()) as u64)
}

/// Judges waiting and delivered transactions, and writes the outcome. Returns the verdicts on the delivered ones.
pub(super) fn judge_and_write(
    writing: &mut StoreTransaction<'_, '_>,
    delivered: Vec<Incoming>,
    epochs: &[EpochRecord],
    refused: BlockedTransactions,
    comes_again: bool,
) -> Result<Vec<Verdict>> {
    let own = (writing.state.site, writing.run()?);
    store_epochs(writing, own, epochs)?;
    let waited = if writing.state.has_pending { waiting(writing.tables)? } else { Vec::new() };
    add_declared(writing, waited.iter().chain(&delivered))?;
    let held = LocalState {
        tables: writing.tables,
        state: writing.state,
        own,
        told: epochs.iter().map(|record| record.epoch).collect(),
        waiting: BlockedTransactions::default(),
        refused,
        failure: RefCell::default(),
    };
    let mut plan = plan(waited, delivered, &held, &bounds(comes_again));
    if let Some(error) = held.failure.into_inner() {
        return Err(error);
    }
    let verdicts = std::mem::take(&mut plan.verdicts);
    write(writing, plan)?;
    Ok(verdicts)
}

/// Adds the streams that transactions declare, before these are judged. Otherwise a transaction that declares a stream
/// and appends to it would wait for its own declaration.
fn add_declared<'a>(writing: &mut StoreTransaction<'_, '_>, all: impl Iterator<Item = &'a Incoming>) -> Result<()> {
    let events = all.flat_map(|incoming| &incoming.transaction.events);
    let mut names: BTreeSet<StreamName> = events.filter_map(StreamName::declared_by).collect();
    names.retain(|name| !writing.state.definitions.streams.contains_key(name.as_str()));
    for name in &names {
        writing.add_stream(name.as_str())?;
    }
    if names.is_empty() { Ok(()) } else { writing.learn() }
}

/// Returns the time until a stamp is no longer too far ahead.
pub fn until(stamp: Hlc) -> Duration {
    Duration::from_millis(stamp.millis().saturating_sub(now_ms() + CLOCK_LEAD_MAX_MS))
}

pub(super) fn bounds(comes_again: bool) -> Bounds {
    Bounds {
        early_max: if comes_again { EARLY_MAX } else { usize::MAX },
        stamp_max: Hlc::new(now_ms() + CLOCK_LEAD_MAX_MS, u16::MAX).unwrap_or(Hlc::MAX),
        json: gundb_core::Limits { bytes: 4 * DATA_BYTES_MAX, ..json_limits() },
        kind_bytes_max: TYPE_BYTES_MAX,
        key_bytes_max: KEY_BYTES_MAX,
    }
}

/// Stores epochs of other runs. Those of the current run are written only by [`Writing::publish_epoch`].
fn store_epochs(writing: &mut StoreTransaction<'_, '_>, own: (SiteId, Run), records: &[EpochRecord]) -> Result<()> {
    let mut new = Vec::new();
    for EpochRecord { epoch, clock } in records {
        if (epoch.site, epoch.run) != own && writing.tables.epoch_clock(epoch)?.is_none() {
            new.push((*epoch, StoredEpoch { number: epoch.number, since: None, clock: clock.clone() }));
        }
    }
    new.sort_by_key(|(epoch, _)| *epoch);
    for of_run in new.chunk_by(|(a, _), (b, _)| (a.site, a.run) == (b.site, b.run)) {
        writing.change();
        let stored = of_run.iter().map(|(_, stored)| stored.clone()).collect();
        if let Some((run, _)) = of_run.first() {
            epochs::store(&mut writing.tables.epoch, run, stored)?;
        }
    }
    Ok(())
}

fn write(writing: &mut StoreTransaction<'_, '_>, plan: Plan) -> Result<()> {
    for (id, greatest) in &plan.spans {
        writing.change();
        let known = writing.tables.span_of(id)?;
        writing.tables.span.insert(&transaction_bytes(id), known.max(Some(*greatest)).map_or(0, Hlc::to_bits))?;
        writing.pass(*greatest)?;
    }
    for evidence in &plan.refused {
        writing.change();
        let key = refused_bytes(&evidence.event.dot, &evidence.event.chain);
        writing.tables.refused.insert(&key, Refusal::of(&evidence.problem).encode().as_str())?;
    }
    for waiter in &plan.done {
        writing.change();
        writing.tables.pending.remove(&waiter_bytes(waiter))?;
    }
    for Pending { incoming, is_new, .. } in &plan.pending {
        if *is_new {
            keep(writing, incoming)?;
        }
    }
    writing.state.has_pending = !plan.pending.is_empty();
    let times = plan.pending.iter().filter_map(|pending| match pending.wait {
        Some(Wait::Time(stamp)) => Some(stamp),
        _ => None,
    });
    writing.state.due = times.min();
    if plan.events.is_empty() {
        return Ok(());
    }
    // Write the epoch first: views ask what the events had seen, and later events of this site have seen these.
    writing.publish_epoch(&plan.applied)?;
    writing.store_events(&plan.events, EventSource::Others)?;
    consume::note_returned_work(writing, plan.events.iter())
}

/// Stores a transaction that waits.
fn keep(writing: &mut StoreTransaction<'_, '_>, incoming: &Incoming) -> Result<()> {
    let Some(waiter) = PendingId::of(&incoming.transaction) else { return Ok(()) };
    writing.change();
    let mut bytes = vec![u8::from(incoming.accepted)];
    bytes.extend(framed(incoming.transaction.clone(), Vec::new(), Vec::new()));
    writing.tables.pending.insert(&waiter_bytes(&waiter), bytes.as_slice())?;
    Ok(())
}

pub(super) fn delete_pending(writing: &mut StoreTransaction<'_, '_>, transaction: &Transaction) -> Result<()> {
    if let Some(waiter) = PendingId::of(transaction) {
        writing.change();
        writing.tables.pending.remove(&waiter_bytes(&waiter))?;
    }
    Ok(())
}

/// Returns the waiting transactions, ordered by greatest stamp.
pub(super) fn waiting(reader: &(impl Reader + ?Sized)) -> Result<Vec<Incoming>> {
    reader.pending()?.iter().map(|bytes| waiting_of(bytes)).collect()
}

fn waiting_of(bytes: &[u8]) -> Result<Incoming> {
    let (accepted, bundle) = bytes.split_first().ok_or_else(|| Error::damaged("a transaction that waits is empty"))?;
    let transaction = unframed(bundle)?.0;
    Ok(Incoming { transaction, accepted: *accepted != 0 })
}

/// Returns the clock of all waiting events.
pub fn waiting_clock(reader: &(impl Reader + ?Sized)) -> Result<Clock> {
    let mut clock = Clock::new();
    for incoming in waiting(reader)? {
        clock.extend(incoming.transaction.events.iter().map(|event| event.dot));
    }
    Ok(clock)
}

pub fn waiting_transactions(reader: &impl Reader) -> Result<Vec<Transaction>> {
    Ok(waiting(reader)?.into_iter().map(|incoming| incoming.transaction).collect())
}

//! A site as core's [`Log`] and as the engine's [`Store`]. Most faults are planted here.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::apply::{Verdict, Wait};
use gundb_core::bundle::Part;
use gundb_core::forget::{Content, ForgetError, Log, LogMut, NewEvent, Order, Record, for_sending, is_order};
use gundb_core::sync::message::Accept;
use gundb_core::{Clock, Dot, Epoch, EpochRecord, Event, Hlc, LaneKey, Run, Seq, SiteId, StreamId};
use gundb_replication::replication_set::{Page, Query};
use gundb_replication::session::receiver::{Delivery, Stage};
use gundb_replication::{Buffered, BundleBuffer, BundleId, Identity, Origin, Snapshot, Store, StoreError};
use uuid::Uuid;

use super::Mutation;
use super::site::{Arrival, STREAM, Site};
use crate::Failure;

/// Property of the failure that says that an order's content is no longer at a site, or is to stay hidden.
pub const GONE: &str = "the content is still there";

impl From<ForgetError> for Failure {
    fn from(error: ForgetError) -> Failure {
        let is_gone = matches!(error, ForgetError::Gone(_) | ForgetError::InForce(_));
        Failure::new(if is_gone { GONE } else { "a valid order is taken" }, error.to_string())
    }
}

impl Log for Site {
    type Error = Failure;

    fn site(&self) -> SiteId {
        self.id
    }

    fn clock(&self) -> Result<Clock, Failure> {
        Ok(self.holds())
    }

    fn epoch_clock(&self, epoch: &Epoch) -> Result<Option<Clock>, Failure> {
        Ok(self.store.contents().epochs.get(epoch).cloned())
    }

    fn event(&self, dot: &Dot) -> Result<Option<Event>, Failure> {
        let is_blind = self.is_in_upkeep && self.has(Mutation::RestoreUnnoticed);
        Ok(self.store.contents().events.get(dot).filter(|_| !is_blind).cloned())
    }

    fn events_of_ids(&self, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<Vec<Event>, Failure> {
        Ok(self.select(stream, |event| ids.contains(&event.id)))
    }

    fn events_of_key(&self, stream: StreamId, key: &str, count_max: usize) -> Result<Vec<Event>, Failure> {
        let is_blind = self.is_in_upkeep && stream == *STREAM && self.has(Mutation::LateEventsNotNamed);
        let contents = self.store.contents();
        let has_key = |event: &&Event| event.dot.stream == stream && event.key.as_deref() == Some(key) && !is_blind;
        let mut events: Vec<&Event> = contents.events.values().filter(has_key).collect();
        events.sort_by_key(|event| event.hlc);
        Ok(events.into_iter().rev().take(count_max).cloned().collect())
    }

    fn records(&self) -> Result<Vec<Record>, Failure> {
        Ok(self.records.values().cloned().collect())
    }

    fn records_of(&self, _: StreamId, orders: &BTreeSet<Uuid>) -> Result<Vec<Record>, Failure> {
        Ok(self.records.values().filter(|record| orders.contains(&record.id)).cloned().collect())
    }

    fn names(&self, _: StreamId, ids: &BTreeSet<Uuid>) -> Result<Vec<(Uuid, Uuid)>, Failure> {
        let count = if self.has(Mutation::LastOrderCounts) && !self.is_in_upkeep { 1 } else { usize::MAX };
        let named = ids.iter().filter_map(|id| self.names.get_key_value(id));
        Ok(named.flat_map(|(id, orders)| orders.iter().rev().take(count).map(|order| (*id, *order))).collect())
    }

    fn originals(&self, dots: &[Dot]) -> Result<Vec<Event>, Failure> {
        Ok(dots.iter().filter_map(|dot| self.originals.get(dot)).cloned().collect())
    }
}

impl LogMut for Site {
    fn append(&mut self, stream: StreamId, events: Vec<NewEvent>) -> Result<(), Failure> {
        if let Some(held) = self.select(stream, |held| events.iter().any(|new| new.id == held.id)).first() {
            return Err(Failure::new("no id is appended that is held", format!("{held:?}")));
        }
        self.commit(self.stamp(stream, 0, events));
        Ok(())
    }

    fn replace(&mut self, _: &Dot, changes: &[(Event, Event)]) -> Result<(), Failure> {
        self.has_changed = true;
        for (before, after) in changes {
            let is_skipped = match self.mutation.filter(|_| is_order(before)) {
                Some(Mutation::OrdersNotCut) => Order::read(before).events != Order::read(after).events,
                Some(Mutation::KeyStays) => Order::read(before).key != Order::read(after).key,
                _ => false,
            };
            if !is_skipped && self.store.contents().events.insert(after.dot, after.clone()).as_ref() != Some(before) {
                return Err(Failure::new("the event that is replaced is the stored one", format!("{before:?}")));
            }
        }
        Ok(())
    }

    fn put_record(&mut self, record: &Record) -> Result<(), Failure> {
        self.records.insert((record.id, record.dot.site), record.clone());
        Ok(())
    }

    fn add_names(&mut self, _: StreamId, order: Uuid, ids: &BTreeSet<Uuid>) -> Result<(), Failure> {
        for id in ids {
            self.names.entry(*id).or_default().push(order);
            self.history.named_ms.entry(*id).or_insert(self.now_ms);
        }
        Ok(())
    }

    fn set_aside(&mut self, originals: &[&Event]) -> Result<(), Failure> {
        for &original in originals {
            if !self.has(Mutation::DestroyedAtOnce) && self.originals.insert(original.dot, original.clone()).is_some() {
                return Err(Failure::new("a dot has one original", format!("{original:?}")));
            }
        }
        Ok(())
    }

    fn discard(&mut self, dots: &[Dot]) -> Result<(), Failure> {
        self.has_changed = true;
        self.originals.retain(|dot, _| !dots.contains(dot));
        Ok(())
    }
}

impl Snapshot for Site {
    type Error = StoreError;

    fn heads(&self) -> Result<Vec<(LaneKey, Seq)>, StoreError> {
        self.store.contents().heads()
    }

    fn stream_name(&self, stream: StreamId) -> Result<Option<String>, StoreError> {
        self.store.contents().stream_name(stream)
    }

    fn events(&self, lane: &LaneKey, from: Seq, to: Seq, bytes_max: u64) -> Result<Vec<Event>, StoreError> {
        let mut events = self.store.contents().events(lane, from, to, bytes_max)?;
        for_sending(&mut events, |dots| Ok::<_, StoreError>(self.originals(dots).unwrap_or_default()))?;
        if self.shortens_without_order && lane.stream == *STREAM {
            for event in events.iter_mut().filter(|event| !is_order(event) && event.id.as_u128().is_multiple_of(4)) {
                *event = Content::default().in_place_of(event);
            }
        }
        Ok(events)
    }

    fn spans(&self, site: SiteId, run: Run, transactions: &BTreeSet<Hlc>) -> Result<Vec<(Hlc, Hlc)>, StoreError> {
        self.store.contents().spans(site, run, transactions)
    }

    fn epochs(&self, epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>, StoreError> {
        self.store.contents().epochs(epochs)
    }
}

impl Site {
    /// Takes the first order that names an unknown event out of a delivery, with the rest. Returns their number.
    fn take_blocked(&self, delivery: &mut Delivery) -> usize {
        let all = &mut delivery.transactions;
        let held = self.select(*STREAM, |_| true);
        let known = held.iter().chain(all.iter().flat_map(|one| &one.events)).map(|event| event.id).collect();
        let waits = |event: &Event| is_order(event) && !Order::read(event).ids().is_subset(&known);
        let first = all.iter().position(|transaction| transaction.events.iter().any(waits));
        all.split_off(first.unwrap_or(all.len())).len()
    }
}

impl Store for Site {
    type Error = StoreError;

    fn identity(&self) -> Result<Identity, StoreError> {
        self.store.identity()
    }

    fn clock(&self) -> Result<Clock, StoreError> {
        self.store.clock()
    }

    fn known_streams(&self) -> Result<BTreeMap<StreamId, String>, StoreError> {
        self.store.known_streams()
    }

    fn read(&self, query: &Query) -> Result<Page, StoreError> {
        gundb_replication::read(self, query)
    }

    fn apply(&self, origin: &Origin, mut delivery: Delivery) -> Result<Vec<Verdict>, StoreError> {
        let waiting = if self.has(Mutation::OrderBlocksItsRun) { self.take_blocked(&mut delivery) } else { 0 };
        let (before, mut arrivals) = (self.holds(), self.arrivals.borrow_mut());
        let is_new = |event: &&Event| !before.covers(&event.dot);
        let is_trusted = origin.accept == Accept::Any;
        let arrival = |event: &Event| Arrival { event: event.clone(), is_new: is_new(&event), is_trusted };
        let delivered = delivery.transactions.iter().flat_map(|transaction| &transaction.events);
        arrivals.extend(delivered.filter(|event| !is_new(event)).map(arrival));
        let verdicts = self.store.apply(origin, delivery)?;
        arrivals.extend(self.store.contents().events.values().filter(is_new).map(arrival));
        match verdicts.iter().find(|verdict| !matches!(verdict, Verdict::Take(_) | Verdict::Held)) {
            Some(verdict) => Err(StoreError::Broken(format!("{verdict:?}").into())),
            None => Ok([verdicts, vec![Verdict::Wait(Wait::Rules); waiting]].concat()),
        }
    }

    fn stage(&self, origin: &Origin, stage: Stage) -> Result<(), StoreError> {
        self.store.stage(origin, stage)
    }

    fn next_bundle_number(&self) -> Result<u64, StoreError> {
        self.store.next_bundle_number()
    }
}

impl BundleBuffer for Site {
    fn waiting(&self) -> Result<Clock, StoreError> {
        self.store.waiting()
    }

    fn buffer(&self, id: &BundleId, part: Option<Part>, bundle: &[u8]) -> Result<(), StoreError> {
        self.store.buffer(id, part, bundle)
    }

    fn buffered(&self) -> Result<Vec<Buffered>, StoreError> {
        self.store.buffered()
    }

    fn buffered_bundle(&self, id: &BundleId, part: Option<u64>) -> Result<Option<Vec<u8>>, StoreError> {
        self.store.buffered_bundle(id, part)
    }

    fn forget_buffered(&self, id: &BundleId) -> Result<(), StoreError> {
        self.store.forget_buffered(id)
    }
}

//! A site as core's [`Log`]. Most faults of forgetting are planted here.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::forget::{ForgetError, LogMut, Order, Record, is_order};
use gundb_core::hole::Hole;
use gundb_core::log::{Log, NewEvent};
use gundb_core::retention::{Final, RetainedLog, RetentionError};
use gundb_core::tracked::Cut;
use gundb_core::{Clock, Dot, Epoch, Event, Hlc, Seq, SiteId, StreamId};
use gundb_site::Backend;
use gundb_trust::revocation;
use uuid::Uuid;

use super::Site;
use crate::forget::{Mutation, STREAM};
use crate::{Failure, fleet, retention};

/// Property of the failure that says that an order's content is no longer at a site, or is to stay hidden.
pub const GONE: &str = "the content is still there";

impl From<ForgetError> for Failure {
    fn from(error: ForgetError) -> Failure {
        let is_gone = matches!(error, ForgetError::Gone(_) | ForgetError::InForce(_));
        Failure::new(if is_gone { GONE } else { "a valid order is taken" }, error.to_string())
    }
}

impl From<RetentionError> for Failure {
    fn from(error: RetentionError) -> Failure {
        Failure::new("a valid retention is taken", error.to_string())
    }
}

impl From<Final> for Failure {
    fn from(error: Final) -> Failure {
        Failure::new("a revert of open history is taken", error.to_string())
    }
}

impl Site {
    fn distrusting(&self, mut records: Vec<Record>) -> Result<Vec<Record>, Failure> {
        self.peering.iter().try_for_each(|_| revocation::distrust(self, &mut records)).map(|()| records)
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
        if self.retention.mutation == Some(retention::Mutation::NoConfirmationAwaited) && epoch.site != self.id {
            return Ok(Some(self.holds()));
        }
        Ok(self.store.contents().epochs.get(epoch).cloned())
    }

    fn event(&self, dot: &Dot) -> Result<Option<Event>, Failure> {
        let is_blind = self.forgetting.is_in_upkeep.get() && self.has(Mutation::RestoreUnnoticed);
        Ok(self.store.contents().events.get(dot).filter(|_| !is_blind).cloned())
    }

    fn events_of_ids(&self, stream: StreamId, ids: &BTreeSet<Uuid>) -> Result<Vec<Event>, Failure> {
        Ok(self.select(stream, |event| ids.contains(&event.id)))
    }

    fn events_of_key(&self, stream: StreamId, key: &str, count_max: usize) -> Result<Vec<Event>, Failure> {
        let is_blind =
            self.forgetting.is_in_upkeep.get() && stream == *STREAM && self.has(Mutation::LateEventsNotNamed);
        let contents = self.store.contents();
        let has_key = |event: &&Event| event.dot.stream == stream && event.key.as_deref() == Some(key) && !is_blind;
        let mut events: Vec<&Event> = contents.events.values().filter(has_key).collect();
        events.sort_by(|a, b| Event::cmp_total(a, b));
        Ok(events.into_iter().rev().take(count_max).cloned().collect())
    }

    fn records(&self) -> Result<Vec<Record>, Failure> {
        self.distrusting(self.forgetting.records.values().cloned().collect())
    }

    fn records_of(&self, _: StreamId, orders: &BTreeSet<Uuid>) -> Result<Vec<Record>, Failure> {
        self.distrusting(self.forgetting.records.values().filter(|one| orders.contains(&one.id)).cloned().collect())
    }

    fn names(&self, _: StreamId, ids: &BTreeSet<Uuid>) -> Result<Vec<(Uuid, Uuid)>, Failure> {
        let count =
            if self.has(Mutation::LastOrderCounts) && !self.forgetting.is_in_upkeep.get() { 1 } else { usize::MAX };
        let named = ids.iter().filter_map(|id| self.forgetting.names.get_key_value(id));
        Ok(named.flat_map(|(id, orders)| orders.iter().rev().take(count).map(|order| (*id, *order))).collect())
    }

    fn anchors(&self, stream: StreamId) -> Result<Vec<Dot>, Failure> {
        Ok(self.holes(Some(stream))?.iter().map(|hole| hole.anchor).collect())
    }

    fn originals(&self, dots: &[Dot]) -> Result<Vec<Event>, Failure> {
        Ok(dots.iter().filter_map(|dot| self.forgetting.originals.get(dot)).cloned().collect())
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
        self.forgetting.has_changed = true;
        for (before, after) in changes {
            let is_skipped = match self.forgetting.mutation.filter(|_| is_order(before)) {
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
        self.forgetting.records.insert((record.id, record.dot.site), record.clone());
        Ok(())
    }

    fn add_names(&mut self, _: StreamId, order: Uuid, ids: &BTreeSet<Uuid>) -> Result<(), Failure> {
        for id in ids {
            self.forgetting.names.entry(*id).or_default().push(order);
            self.forgetting.history.named_ms.entry(*id).or_insert(self.now_ms);
        }
        Ok(())
    }

    fn set_aside(&mut self, originals: &[&Event]) -> Result<(), Failure> {
        for &original in originals {
            if !self.has(Mutation::DestroyedAtOnce)
                && self.forgetting.originals.insert(original.dot, original.clone()).is_some()
            {
                return Err(Failure::new("a dot has one original", format!("{original:?}")));
            }
        }
        Ok(())
    }

    fn discard(&mut self, dots: &[Dot]) -> Result<(), Failure> {
        self.forgetting.has_changed = true;
        self.forgetting.originals.retain(|dot, _| !dots.contains(dot));
        Ok(())
    }
}

/// Only [`retention::STREAM`] can be the history of a table. A consumer reads all streams.
#[deny(clippy::missing_trait_methods)]
impl RetainedLog for Site {
    fn event_from(&self, dot: &Dot) -> Result<Option<Event>, Failure> {
        Ok(self.store.contents().events.range(*dot..=Dot { seq: Seq::MAX, ..*dot }).next().map(|(_, one)| one.clone()))
    }

    fn holes(&self, stream: Option<StreamId>) -> Result<Vec<Hole>, Failure> {
        let is_wanted = |hole: &&Hole| stream.is_none_or(|stream| hole.anchor.stream == stream);
        Ok(self.store.contents().holes.values().filter(is_wanted).copied().collect())
    }

    fn since(&self, stream: &str) -> Result<Option<Hlc>, Failure> {
        Ok(self.retention.since.get(stream).copied().flatten())
    }

    fn cut(&self, stream: &str) -> Result<Option<Cut>, Failure> {
        Ok(self.retention.window_cut.clone().filter(|_| stream == retention::STREAM))
    }

    fn gate_note(&self, name: &str) -> Result<Option<String>, Failure> {
        Ok(self.state.borrow().notes.get(name).cloned())
    }

    fn is_definer(&self, site: &SiteId) -> Result<bool, Failure> {
        Ok(self.peering.is_none() || self.state.borrow().definers.contains(site))
    }

    fn standing(&self, events: Vec<Event>) -> Result<Vec<Event>, Failure> {
        // Reading the register would take a twentieth of a run.
        let has_revocation = || self.store.contents().events.values().any(|event| event.kind == "SiteRevoked");
        if !events.is_empty() && has_revocation() { revocation::standing(self, events) } else { Ok(events) }
    }

    fn consumers(&self, _: &str) -> Result<Vec<(String, Clock)>, Failure> {
        Ok(self.retention.consumer.iter().map(|done| ("reader".to_owned(), done.clone())).collect())
    }

    fn unanswered_peers(&self, stream: &str) -> Result<Vec<String>, Failure> {
        if self.has_fault(fleet::Mutation::SilentPeerNotAwaited) {
            return Ok(Vec::new());
        }
        gundb_site::retention::unanswered_peers(self, self.links()?, stream)
    }

    fn receivers(&self, stream: &str) -> Result<BTreeSet<SiteId>, Failure> {
        gundb_site::retention::receivers(self, self.links()?, stream, |_| Ok(Vec::new()))
    }

    fn sends(&self, _: &str) -> Result<BTreeMap<SiteId, bool>, Failure> {
        Ok(BTreeMap::new())
    }

    fn held_streams(&self) -> Result<Vec<String>, Failure> {
        let held = BTreeSet::from_iter(self.holds().origins().map(|(_, stream)| stream));
        held.into_iter().filter_map(|stream| self.stored_stream(stream).transpose()).collect()
    }

    fn declared_streams(&self) -> Result<Vec<String>, Failure> {
        self.held_streams()
    }

    fn orders(&self, stream: StreamId) -> Result<BTreeSet<Dot>, Failure> {
        Ok(self.select(stream, is_order).iter().map(|order| order.dot).collect())
    }
}

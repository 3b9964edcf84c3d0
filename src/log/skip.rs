//! Consumers that skip reverted events (`gundb.set_consumer`).
//!
//! Whether an event is reverted is decided when the consumer reaches it. `gundb.consumer_skipped` remembers the skipped
//! events: the consumer skips their reverts too, and if a revert brings such an event back, gets the event in the place
//! of that revert. A parked event is treated like a skipped one, since the consumer has yet to handle it.

use crate::catalog::{self, ParkedKey, StreamTable};
use crate::error::Result;
use crate::log::query::Query;
use crate::log::reverts::{Reverts, event_of};
use crate::pg::jsonb::Binary;
use crate::pg::scan::{self, EventScan, Visibility};
use crate::state::stream::{self, Stream};
use gundb_core::view::reverted_by;
use pgrx::pg_sys;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use uuid::Uuid;

/// The result of reaching an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The reader gets the event.
    Given,
    /// The reader gets nothing: a filter leaves the event out, or it is the revert of one that was skipped.
    LeftOut,
    /// The reader gets nothing, since the event with this id is reverted.
    Skipped(Uuid),
    /// The reader gets the event with this id, which was skipped, and which the current event brings back.
    BringsBack(Uuid),
}

/// An event that a consumer reaches.
pub struct Reached<'a> {
    pub id: Uuid,
    pub kind: &'a str,
    /// The contents of a jsonb.
    pub meta: &'a [u8],
    /// True if the consumer's filter lets it through.
    pub is_wanted: bool,
}

/// A consumer that skips reverted events, and its current query.
pub struct Skipping<'a> {
    pub consumer: &'a str,
    pub query: &'a Query,
}

impl Skipping<'_> {
    /// Returns the result for each event of a stream, as the active snapshot shows their reverts.
    pub fn fates(&self, table: &StreamTable, events: &[Reached]) -> Result<Vec<Fate>> {
        with_reverts(table, |relation, stream, reverts| {
            // SAFETY: the relation is open.
            events.iter().map(|event| unsafe { self.fate(relation, stream, reverts, event) }).collect()
        })
    }

    /// Returns whether a due event that the consumer has passed is returned now. A reverted one is skipped instead. One
    /// that an unread revert brings back comes in the place of that revert.
    pub fn may_return_parked(&self, table: &StreamTable, id: Uuid) -> Result<bool> {
        with_reverts(table, |relation, stream, reverts| {
            // SAFETY: the relation is open.
            let (original, chain) = unsafe { (event_of(relation, stream, id)?, reverts.of(&id)?) };
            let Some(last) = chain.last().filter(|_| original == id) else { return Ok(true) };
            if chain.len() % 2 == 1 {
                return self.skip_parked(stream, id).map(|()| false);
            }
            Ok(self.query.after.covers(&last.mark.dot(stream.id)))
        })
    }

    /// Turns a parked event that the consumer has passed into a skipped one.
    fn skip_parked(&self, stream: &Stream, id: Uuid) -> Result<()> {
        ParkedKey { consumer: self.consumer, stream: &stream.name, id }.remove()?;
        catalog::remember_skipped(self.consumer, &[(stream.name.to_string(), id)].into())
    }

    /// # Safety
    /// `relation` is the stream's open table.
    unsafe fn fate(
        &self,
        relation: pg_sys::Relation,
        stream: &Stream,
        reverts: &Reverts,
        event: &Reached,
    ) -> Result<Fate> {
        let given = if event.is_wanted { Fate::Given } else { Fate::LeftOut };
        // SAFETY: the caller's promise, here and below.
        unsafe {
            let Some(of) = reverted_by(&event.id, event.kind, &Binary(event.meta)) else {
                let is_skipped = event.is_wanted && reverts.take_out(&event.id)?;
                return Ok(if is_skipped { Fate::Skipped(event.id) } else { given });
            };
            let original = event_of(relation, stream, of)?;
            if !self.has_skipped(relation, stream, reverts, original)? {
                return Ok(given);
            }
            let chain = reverts.of(&original)?;
            let is_last = chain.last().is_some_and(|last| last.id == event.id);
            Ok(if is_last && chain.len() % 2 == 0 { Fate::BringsBack(original) } else { Fate::LeftOut })
        }
    }

    /// Returns whether the consumer has skipped or parked an event, or leaves it out on the current page.
    unsafe fn has_skipped(
        &self,
        relation: pg_sys::Relation,
        stream: &Stream,
        reverts: &Reverts,
        id: Uuid,
    ) -> Result<bool> {
        let (mut was_reached, mut is_wanted) = (false, false);
        // SAFETY: the caller's promise, as for `fate`.
        unsafe {
            scan::walk(relation, EventScan::Id { index: stream.by_id, id }, Visibility::Snapshot, |event| {
                was_reached |= self.query.after.covers(&event.mark.dot(stream.id));
                is_wanted |= self.query.types.as_ref().is_none_or(|types| types.iter().any(|kind| kind == event.kind));
                Ok(ControlFlow::Continue(()))
            })?;
            let key = ParkedKey { consumer: self.consumer, stream: &stream.name, id };
            let parked = if self.query.parking.is_some() { key.find()? } else { None };
            if let Some(parked) = parked.filter(|parked| was_reached || !parked.is_due) {
                if was_reached && reverts.take_out(&id)? {
                    self.skip_parked(stream, parked.id)?;
                }
                Ok(true)
            } else if was_reached {
                catalog::has_skipped(self.consumer, &stream.name, &id)
            } else {
                Ok(is_wanted && reverts.take_out(&id)?)
            }
        }
    }
}

/// Calls `f` with a stream's open table, and its reverts as the active snapshot shows them.
fn with_reverts<T: Default>(
    table: &StreamTable,
    f: impl FnOnce(pg_sys::Relation, &Stream, &Reverts) -> Result<T>,
) -> Result<T> {
    let Some(stream) = stream::of_table(table.table)? else { return Ok(T::default()) };
    // SAFETY: the relation is open while it is looked at.
    unsafe {
        let relation = pg_sys::relation_open(stream.table, pg_sys::AccessShareLock as i32);
        let reverts =
            Reverts::LookedUp { relation, stream: &stream, at: Visibility::Snapshot, shown: Box::new(|_| true) };
        let result = f(relation, &stream, &reverts);
        pg_sys::relation_close(relation, pg_sys::NoLock as i32);
        result
    }
}

/// Events that a page skipped or brought back, each with its stream.
#[derive(Default)]
pub struct SkippedEvents {
    skipped: BTreeSet<(String, Uuid)>,
    brought_back: BTreeSet<(String, Uuid)>,
}

impl SkippedEvents {
    pub fn skip(&mut self, stream: &str, id: Uuid) {
        self.skipped.insert((stream.to_owned(), id));
    }

    /// Notes that a skipped event is returned after all. Returns false if the page has returned it already, for another
    /// copy of the revert.
    pub fn bring_back(&mut self, stream: &str, id: Uuid) -> bool {
        self.brought_back.insert((stream.to_owned(), id))
    }

    /// Stores the outcome, for the consumer's next pages.
    pub fn remember(&self, consumer: &str) -> Result<()> {
        catalog::remember_skipped(consumer, &self.skipped)?;
        catalog::delete_skipped(consumer, &self.brought_back)
    }
}

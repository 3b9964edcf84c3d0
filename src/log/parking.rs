//! Parked events: a consumer leaves them out, and returns them when they are due.
//!
//! Must hold: a parked event stays parked until it is returned, discarded, or skipped as reverted. A revert is returned
//! in a later call than the parked event that it reverts, so that the handler can park that event again first. Orders
//! to forget are never parked, since a consumer's position says whether it has carried them out.
//!
//! Whether the consumer has reached a parked event is not stored: it has if its position covers a copy. So moving the
//! position needs no change here.

use crate::catalog::{self, Parked, ParkedKey, StreamTable};
use crate::error::{Error, Result, state};
use crate::log::query::Query;
use crate::log::skip::{Reached, Skipping};
use crate::log::{copies, hidden_orders};
use crate::pg::boundary;
use crate::pg::jsonb::Binary;
use crate::pg::spi::Spi;
use gundb_core::Dot;
use gundb_core::view::reverted_by;
use pgrx::PgLogLevel;
use std::collections::{BTreeSet, VecDeque};
use uuid::Uuid;

/// Number of due events that are looked up together.
const DUE_AT_ONCE: usize = 32;

/// Reason of a due event that cannot be returned.
const UNREADABLE: &str = "the consumer cannot read the event: its stream is gone, or the role may not see it";

/// A parked event to return ahead of the unread ones.
pub struct Due {
    /// Index of its stream in the query.
    pub stream: usize,
    pub dot: Dot,
    pub tries: i32,
}

/// The parked events of a consumer, during one page.
pub struct Parking<'a> {
    consumer: &'a str,
    query: &'a Query,
    /// Due events that were looked up, and not examined yet.
    candidates: VecDeque<Parked>,
    /// Number of due events that were examined, and whose rows are still due.
    examined: usize,
    /// The parked events on this page, each with the index of its stream. Their rows change when the page ends.
    returned: BTreeSet<(usize, Uuid)>,
}

impl<'a> Parking<'a> {
    /// Returns None unless the reader is a consumer with parked events.
    pub fn of(query: &'a Query) -> Option<Parking<'a>> {
        let consumer = query.parking.as_deref()?;
        Some(Parking { consumer, query, candidates: VecDeque::new(), examined: 0, returned: BTreeSet::new() })
    }

    fn key(&self, stream: usize, id: Uuid) -> ParkedKey<'a> {
        ParkedKey { consumer: self.consumer, stream: &self.query.streams[stream].name, id }
    }

    /// Returns the next due event that the consumer has passed. Those that it has not reached come in their place.
    pub fn next_due(&mut self, spi: &Spi) -> Result<Option<Due>> {
        loop {
            if self.candidates.is_empty() {
                self.candidates = catalog::due_parked(self.consumer, self.examined, DUE_AT_ONCE)?.into();
            }
            let Some(parked) = self.candidates.pop_front() else { return Ok(None) };
            let found = match self.query.streams.iter().position(|table| table.name == parked.stream) {
                Some(stream) => Some((stream, copies::of_id(spi, self.query, &self.query.streams[stream], parked.id)?)),
                None => None,
            };
            let Some((stream, copies)) = found.filter(|(_, copies)| !copies.is_empty()) else {
                self.suspend(&parked)?;
                continue;
            };
            let is_passed = copies.iter().any(|copy| self.query.after.covers(copy));
            if is_passed && self.may_return(&self.query.streams[stream], parked.id)? {
                self.examined += 1;
                self.returned.insert((stream, parked.id));
                return Ok(Some(Due { stream, dot: copies[0], tries: parked.tries }));
            }
            self.examined += usize::from(self.key(stream, parked.id).find()?.is_some());
        }
    }

    fn may_return(&self, table: &StreamTable, id: Uuid) -> Result<bool> {
        match &self.query.skipping {
            Some(consumer) => Skipping { consumer, query: self.query }.may_return_parked(table, id),
            None => Ok(true),
        }
    }

    fn suspend(&self, Parked { stream, id, .. }: &Parked) -> Result<()> {
        ParkedKey { consumer: self.consumer, stream, id: *id }.suspend(UNREADABLE)?;
        let message = format!("consumer \"{}\" cannot read parked event {id} of stream \"{stream}\"", self.consumer);
        let warning = Error::new(state::WARNING, message)
            .detail("The stream is gone, or the role may not see the event. It stays parked, without a retry.")
            .hint("Retry it with gundb.unpark(name, id), or give it up with gundb.unpark(name, id, discard => true).");
        boundary::report(PgLogLevel::WARNING, warning)
    }

    /// Erases the reasons of the events that an order to forget names. `order` is the contents of its data.
    pub fn erase_reasons(&self, stream: usize, order: &[u8]) -> Result<()> {
        let ids = hidden_orders::named_ids(order).into_iter().collect();
        catalog::erase_reasons(Some(self.consumer), self.query.streams[stream].stream, &ids)
    }

    /// Decides on an event that the consumer reaches. Returns its tries, or None if it is left out.
    pub fn reach(&mut self, stream: usize, event: &Reached) -> Result<Option<i32>> {
        if let Some(reverted) = reverted_by(&event.id, event.kind, &Binary(event.meta))
            && self.key(stream, reverted).find()?.is_some()
        {
            self.key(stream, event.id).park_behind(reverted)?;
            return Ok(None);
        }
        self.admit(stream, event.id)
    }

    /// Returns the tries of an event that would be returned now, or None if it is parked and not due.
    pub fn admit(&mut self, stream: usize, id: Uuid) -> Result<Option<i32>> {
        Ok(match self.key(stream, id).find()? {
            Some(parked) => (parked.is_due && self.returned.insert((stream, id))).then_some(parked.tries),
            None => Some(0),
        })
    }

    /// Ends the parking of an event that the consumer skips as reverted.
    pub fn skip(&self, stream: usize, id: Uuid) -> Result<()> {
        self.key(stream, id).remove().map(drop)
    }

    /// Records which parked events the page has returned.
    pub fn finish(self) -> Result<()> {
        self.returned.iter().try_for_each(|&(stream, id)| self.key(stream, id).mark_returned())?;
        if self.returned.is_empty() { Ok(()) } else { catalog::touch_consumer(self.consumer) }
    }
}

//! Finds the events of an old stream again in the scopes, for the rules of [`gundb_core::tracked::old_stream`].

use crate::catalog;
use crate::error::{Failure, Result};
use crate::pg::jsonb;
use crate::pg::scan::{EventScan, Visibility};
use crate::tracking::past::histories::{Histories, History, with_histories};
use crate::tracking::table::event_text::text_for;
use crate::tracking::table::{Part, Tracked};
use crate::view::contexts::{self, Contexts};
use gundb_core::fold::EventPosition;
use gundb_core::forget::{Record, restored_id};
use gundb_core::tracked::Change;
use gundb_core::tracked::old_stream::{Forgotten, OldStream, first_row_id};
use gundb_core::{Clock, Hlc, Json, StreamId};
use std::cell::RefCell;
use std::collections::BTreeMap;
use uuid::Uuid;

/// Member of the meta of a first row whose key has had earlier rows: the stamp of the insert that began this one.
pub const SINCE: &str = "gundb.since";

pub type Members = Vec<(String, Json)>;

/// Returns the id of the first row with a key of the old stream.
pub fn first_id(tracked: &Tracked, key: &str) -> Uuid {
    first_row_id(StreamId::of_name(&tracked.stream), key)
}

pub struct Search {
    /// The last used comes first, since holdovers come shop by shop.
    scopes: RefCell<Vec<Part>>,
    /// The ids of events that late orders have forgotten, by those under which they are restored.
    restored: BTreeMap<Uuid, Uuid>,
}

impl Search {
    pub fn among(scopes: Vec<Part>) -> Search {
        Search { scopes: RefCell::new(scopes), restored: BTreeMap::new() }
    }

    pub fn add_scope(&self, part: &Part) {
        let mut scopes = self.scopes.borrow_mut();
        scopes.retain(|other| other != part);
        scopes.insert(0, part.clone());
    }

    /// Takes note of the holdovers among a table's orders to forget.
    pub fn add_orders(&mut self, tracked: &Tracked, orders: &[Record]) -> Result<()> {
        let (stream, Some(gained)) = (StreamId::of_name(&tracked.stream), tracked.declarations.gained()) else {
            return Ok(());
        };
        let holdovers = orders.iter().filter(|order| order.dot.stream == stream && !gained.covered.covers(&order.dot));
        let named = catalog::ids_named_by(stream, &holdovers.map(|order| order.id).collect())?;
        self.restored.extend(named.into_iter().map(|id| (restored_id(&id), id)));
        Ok(())
    }

    pub fn original_id(&self, id: Uuid) -> Uuid {
        self.restored.get(&id).map_or(id, |earlier| self.original_id(*earlier))
    }

    /// Returns the part of a table in the scope that has an event.
    pub fn part_with(&self, tracked: &Tracked, id: Uuid) -> Result<Option<Tracked>> {
        let mut scopes = self.scopes.borrow_mut();
        for at in 0..scopes.len() {
            let part = tracked.with_part(scopes[at].clone());
            if with_histories(&part, Visibility::Latest, |scope| scope.has_id(id))? {
                scopes[..=at].rotate_right(1);
                return Ok(Some(part));
            }
        }
        Ok(None)
    }
}

/// The open old stream of a table, with the means to search its scopes.
pub struct OpenOldStream<'a> {
    pub histories: &'a Histories<'a>,
    pub search: &'a Search,
    /// All orders to forget.
    pub orders: &'a [Record],
}

impl OldStream for OpenOldStream<'_> {
    type Scope = Part;
    type Causality = Contexts;
    type Error = Failure;

    fn id(&self) -> StreamId {
        self.histories.stream.id
    }

    fn covered(&self) -> Option<&Clock> {
        self.histories.tracked.declarations.gained().map(|gained| &gained.covered)
    }

    fn decides_scope(&self, column: &str) -> bool {
        let scoping = self.histories.tracked.declarations.scoping.as_ref();
        scoping.is_some_and(|scoping| column == scoping.column || scoping.by.iter().any(|(by, _)| by == column))
    }

    fn original_id(&self, id: Uuid) -> Uuid {
        self.search.original_id(id)
    }

    fn history(&self, key: &str) -> Result<History<'_>> {
        self.histories.of(key)
    }

    fn positions(&self, id: Uuid) -> Result<Vec<EventPosition>> {
        let events = self.histories.read(EventScan::Id { index: self.histories.stream.by_id, id })?;
        Ok(events.iter().map(|event| event.mark).collect())
    }

    fn forgotten(&self, key: &str) -> Result<Vec<Forgotten>> {
        let stream = self.id();
        let of_row = self.orders.iter().filter(|order| order.dot.stream == stream && order.key.as_deref() == Some(key));
        let named = catalog::ids_named_by(stream, &of_row.map(|order| order.id).collect())?;
        Ok(named.into_iter().map(|id| Forgotten { id, restored_id: restored_id(&id) }).collect())
    }

    fn is_known_to(&self, change: &Change, id: Uuid) -> Result<bool> {
        knows(change, self.histories, id)
    }

    fn scope_with(&self, id: Uuid) -> Result<Option<Part>> {
        Ok(self.search.part_with(self.histories.tracked, id)?.map(|found| found.part))
    }

    fn since(&self, scope: &Part, id: Uuid) -> Result<Option<Hlc>> {
        let part = self.histories.tracked.with_part(scope.clone());
        let (_, meta) = with_histories(&part, Visibility::Latest, |scope| content(scope, id))?;
        Ok(meta.iter().find(|(name, _)| name == SINCE).and_then(|(_, since)| text_for(since)?.parse().ok()))
    }
}

/// Returns true if the author of a change had an event of another stream, or wrote both in one transaction.
pub fn knows(change: &Change, of: &Histories, id: Uuid) -> Result<bool> {
    let (seen, mut is_known) = (contexts::seen(&change.mark.epoch_id(), of.stream.id)?.unwrap_or_default(), false);
    of.walk(EventScan::Id { index: of.stream.by_id, id }, |event| {
        is_known |= seen.covers(&event.mark.dot(of.stream.id))
            || event.mark.site == change.mark.site && event.xact <= change.mark.hlc;
        Ok(())
    })?;
    Ok(is_known)
}

/// Returns the data and the meta of an event.
pub fn content(of: &Histories, id: Uuid) -> Result<(Members, Members)> {
    let mut found = Default::default();
    of.walk(EventScan::Id { index: of.stream.by_id, id }, |event| {
        found = [event.data, event.meta].map(|bytes| jsonb::members(bytes).unwrap_or_default()).into();
        Ok(())
    })?;
    Ok(found)
}

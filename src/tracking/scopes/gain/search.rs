//! Finds the events of an old stream again in the scopes.

use crate::catalog;
use crate::error::Result;
use crate::pg::jsonb;
use crate::pg::scan::{EventScan, Visibility};
use crate::tracking::past::histories::{Histories, History, with_histories};
use crate::tracking::table::event_text::text_for;
use crate::tracking::table::{Part, Tracked};
use crate::view::contexts;
use gundb_core::forget::{Record, restored_id};
use gundb_core::tracked::{Action, Change, row_id};
use gundb_core::{Hlc, Json, StreamId};
use std::collections::BTreeMap;
use uuid::Uuid;

/// Member of the meta of a first row whose key has had earlier rows: the stamp of the insert that began this one.
pub const SINCE: &str = "gundb.since";

pub type Members = Vec<(String, Json)>;

/// Returns the id of the first row with a key of the old stream.
pub fn first_id(tracked: &Tracked, key: &str) -> Uuid {
    row_id(StreamId::of_name(&tracked.stream), &format!("/{key}"))
}

/// The write that an event of an old stream stands for. Several sites may have written it, or one has restored it.
pub struct Original {
    pub id: Uuid,
    hlc: Hlc,
    /// True if the first rows stand for it.
    pub is_covered: bool,
}

/// The row that the author of a late child knew under its parent's key.
pub enum Parent {
    /// The row has begun in this part.
    In(Part),
    /// The row was deleted or forgotten, and is in no scope here; or it cannot be told from a stranger.
    Gone,
    /// No scope here has its beginning, and this site knows of no delete.
    Elsewhere,
    Unknown,
}

pub struct Search {
    /// The last used comes first, since late events come shop by shop.
    scopes: Vec<Part>,
    /// The ids of events that late orders have forgotten, by those under which they are restored.
    restored: BTreeMap<Uuid, Uuid>,
}

impl Search {
    pub fn among(scopes: Vec<Part>) -> Search {
        Search { scopes, restored: BTreeMap::new() }
    }

    pub fn add_scope(&mut self, part: &Part) {
        self.scopes.retain(|other| other != part);
        self.scopes.insert(0, part.clone());
    }

    /// Takes note of the late ones among a table's orders to forget.
    pub fn add_orders(&mut self, tracked: &Tracked, orders: &[Record]) -> Result<()> {
        let (stream, Some(gained)) = (StreamId::of_name(&tracked.stream), tracked.declarations.gained()) else {
            return Ok(());
        };
        let late = orders.iter().filter(|order| order.dot.stream == stream && !gained.covered.covers(&order.dot));
        let named = catalog::ids_named_by(stream, &late.map(|order| order.id).collect())?;
        self.restored.extend(named.into_iter().map(|id| (restored_id(&id), id)));
        Ok(())
    }

    pub fn original_id(&self, id: Uuid) -> Uuid {
        self.restored.get(&id).map_or(id, |earlier| self.original_id(*earlier))
    }

    pub fn original(&self, old: &Histories, change: &Change) -> Result<Original> {
        let (id, mut marks) = (self.original_id(change.id), vec![change.mark]);
        if change.carried.is_none() {
            marks.extend(old.read(EventScan::Id { index: old.stream.by_id, id })?.iter().map(|other| other.mark));
        }
        let gained = old.tracked.declarations.gained();
        let covered = marks.iter().filter(|mark| gained.is_some_and(|it| it.covered.covers(&mark.dot(old.stream.id))));
        let first = covered.map(|mark| mark.hlc).min();
        Ok(Original { id, hlc: first.unwrap_or(change.mark.hlc), is_covered: first.is_some() })
    }

    /// Returns the part of a table in the scope that has an event.
    pub fn part_with(&mut self, tracked: &Tracked, id: Uuid) -> Result<Option<Tracked>> {
        for at in 0..self.scopes.len() {
            let part = tracked.with_part(self.scopes[at].clone());
            if with_histories(&part, Visibility::Latest, |scope| scope.has_id(id))? {
                self.scopes[..=at].rotate_right(1);
                return Ok(Some(part));
            }
        }
        Ok(None)
    }

    /// Finds a late child's parent by its key in its old stream. Rows of other scopes may have had that key too.
    pub fn parent_of(&mut self, child: &Change, old: &Histories, key: &str, orders: &[Record]) -> Result<Parent> {
        if self.has_moved_unseen(child, old, key)? {
            return Ok(Parent::Gone);
        }
        let (history, stream) = (old.of(key)?, old.stream.id);
        let of_row = orders.iter().filter(|order| order.dot.stream == stream && order.key.as_deref() == Some(key));
        let forgotten = catalog::ids_named_by(stream, &of_row.map(|order| order.id).collect())?;
        let (mut known, mut is_first_row_known) = (None, true);
        for insert in inserts(&history) {
            let original = forgotten.iter().find(|id| restored_id(id) == insert.id);
            if knows(child, old, *original.unwrap_or(&insert.id))? {
                known = Some(insert);
            }
            is_first_row_known &= !self.original(old, insert)?.is_covered;
        }
        // A child may come before its parent.
        let later = inserts(&history).min_by_key(|insert| insert.mark.site != child.mark.site);
        if let Some(insert) = known.or(later.filter(|_| forgotten.is_empty())) {
            let standing = history.standing();
            let last = standing.iter().rfind(|other| other.id == insert.id || other.action == Action::Delete);
            let missing = if last.is_some_and(|last| last.id == insert.id) { Parent::Elsewhere } else { Parent::Gone };
            return Ok(self.part_of_insert(old, key, insert)?.map_or(missing, |part| Parent::In(part.part)));
        }
        // The old stream no longer shows the inserts of a forgotten row.
        for id in is_first_row_known.then(|| first_id(old.tracked, key)).iter().chain(&forgotten) {
            if let Some(copy) = self.part_with(old.tracked, *id)? {
                return Ok(Parent::In(copy.part));
            }
        }
        Ok(if forgotten.is_empty() { Parent::Unknown } else { Parent::Gone })
    }

    /// Returns true if the first rows have a parent in another scope than the author of a late child knew it in. A
    /// delete and an insert in one transaction are such a change too, so the row may be a stranger.
    fn has_moved_unseen(&self, child: &Change, old: &Histories, key: &str) -> Result<bool> {
        let Some(scoping) = &old.tracked.declarations.scoping else { return Ok(false) };
        let decides = |column: &str| column == scoping.column || scoping.by.iter().any(|(by, _)| by == column);
        let history = old.of(key)?;
        for change in history.standing() {
            if matches!(&change.action, Action::Update(write) if write.columns().any(decides))
                && self.original(old, change)?.is_covered
                && !knows(child, old, change.id)?
                && Search::changes_scope(&history, change, decides)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns false if an update repeats the earlier values of the deciding columns, as it does for tied ones.
    fn changes_scope(history: &History, update: &Change, decides: impl Fn(&str) -> bool) -> bool {
        let earlier =
            history.changes().iter().rev().filter(|change| change.mark < update.mark).filter_map(Change::write);
        let mut values =
            update.write().into_iter().flat_map(|write| &write.values).filter(|(column, _)| decides(column));
        values.any(|new| earlier.clone().flat_map(|write| &write.values).find(|old| old.0 == new.0) != Some(new))
    }

    /// Returns the part in which the row of an insert in the old stream has begun.
    pub fn part_of_insert(&mut self, old: &Histories, key: &str, insert: &Change) -> Result<Option<Tracked>> {
        let original = self.original(old, insert)?;
        let id = if original.is_covered { first_id(old.tracked, key) } else { original.id };
        let Some(part) = self.part_with(old.tracked, id)? else { return Ok(None) };
        let (_, meta) = with_histories(&part, Visibility::Latest, |scope| content(scope, id))?;
        let since = meta.iter().find(|(name, _)| name == SINCE).and_then(|(_, it)| text_for(it)?.parse::<Hlc>().ok());
        Ok((since <= Some(original.hlc)).then_some(part))
    }
}

pub fn inserts<'a>(history: &'a History) -> impl DoubleEndedIterator<Item = &'a Change> {
    history.changes().iter().filter(|change| matches!(change.action, Action::Insert(_)))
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

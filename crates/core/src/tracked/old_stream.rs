//! A table has gained scopes: finds the rows of its *old stream* again in the scopes.
//!
//! Invariant: a row is found by the id of the event with which it began in a scope, never by its key. Rows of other
//! scopes may have had that key too.

use uuid::Uuid;

use super::{Action, Change, History, row_id};
use crate::fold::{Causality, EventPosition};
use crate::{Clock, Hlc, StreamId};

/// The old stream of a table, and the scopes that this site holds.
pub trait OldStream {
    /// The name of a scope.
    type Scope: PartialEq;
    /// The contexts of events.
    type Causality: Causality;
    /// A failure to read.
    type Error;

    /// Returns the id of the old stream.
    fn id(&self) -> StreamId;
    /// Returns the events for which the first rows in the scopes stand.
    fn covered(&self) -> Option<&Clock>;
    /// Returns true for the scope column, and for the columns that refer to the table's parent.
    fn decides_scope(&self, column: &str) -> bool;
    /// Returns the id that an event had before an order to forget, which the first rows do not cover, was taken back.
    fn original_id(&self, id: Uuid) -> Uuid;
    /// Returns the history of a key in the old stream.
    fn history(&self, key: &str) -> Result<History<'_, Self::Causality>, Self::Error>;
    /// Returns the positions of all events with an id in the old stream.
    fn positions(&self, id: Uuid) -> Result<Vec<EventPosition>, Self::Error>;
    /// Returns the events that orders to forget a key have named.
    fn forgotten(&self, key: &str) -> Result<Vec<Forgotten>, Self::Error>;
    /// Returns true if the author of a change of another table had an event of the old stream.
    fn is_known_to(&self, change: &Change, id: Uuid) -> Result<bool, Self::Error>;
    /// Returns the scope that has an event.
    fn scope_with(&self, id: Uuid) -> Result<Option<Self::Scope>, Self::Error>;
    /// Returns the stamp of the insert that began a first row, if its key has had earlier rows.
    fn since(&self, scope: &Self::Scope, id: Uuid) -> Result<Option<Hlc>, Self::Error>;
}

/// An event that an order to forget has named.
#[derive(Debug, Clone, Copy)]
pub struct Forgotten {
    /// Its id.
    pub id: Uuid,
    /// The id that it gets if it is restored.
    pub restored_id: Uuid,
}

/// The row that the author of a child knew under its parent's key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Parent<Scope> {
    /// The row has begun in this scope.
    In(Scope),
    /// The row was deleted or forgotten, and is in no scope here; or it cannot be told from a stranger.
    Gone,
    /// No scope here has its beginning, and this site knows of no delete.
    Elsewhere,
    /// Neither the old stream nor a first row has the key.
    Unknown,
}

/// The write that an event of an old stream stands for. Several sites may have written it, or one has restored it.
pub(super) struct Original {
    id: Uuid,
    hlc: Hlc,
    /// True if the first rows stand for it.
    pub is_covered: bool,
}

impl Original {
    pub(super) fn of<O: OldStream>(old: &O, change: &Change) -> Result<Original, O::Error> {
        let id = old.original_id(change.id);
        let mut marks = vec![change.mark];
        if change.carried.is_none() {
            marks.extend(old.positions(id)?);
        }
        let first = marks.iter().filter(|mark| is_covered(old, mark)).map(|mark| mark.hlc).min();
        Ok(Original { id, hlc: first.unwrap_or(change.mark.hlc), is_covered: first.is_some() })
    }
}

pub(super) fn is_covered(old: &impl OldStream, mark: &EventPosition) -> bool {
    old.covered().is_some_and(|covered| covered.covers(&mark.dot(old.id())))
}

pub(super) fn inserts<'a, C>(history: &'a History<C>) -> impl DoubleEndedIterator<Item = &'a Change> {
    history.changes.iter().filter(|change| matches!(change.action, Action::Insert(_)))
}

/// Returns the id of the first row with a key of an old stream.
pub fn first_row_id(stream: StreamId, key: &str) -> Uuid {
    row_id(stream, &format!("/{key}"))
}

/// Returns the scope in which the row of an insert in the old stream has begun.
pub(super) fn scope_of_insert<O: OldStream>(old: &O, key: &str, insert: &Change) -> Result<Option<O::Scope>, O::Error> {
    let original = Original::of(old, insert)?;
    let id = if original.is_covered { first_row_id(old.id(), key) } else { original.id };
    let Some(scope) = old.scope_with(id)? else { return Ok(None) };
    Ok((old.since(&scope, id)? <= Some(original.hlc)).then_some(scope))
}

/// Finds the parent of a child that was written in its old stream, by the key in the old stream of the parents.
pub fn parent_of<O: OldStream>(parents: &O, child: &Change, key: &str) -> Result<Parent<O::Scope>, O::Error> {
    if has_moved_unseen(parents, child, key)? {
        return Ok(Parent::Gone);
    }
    let history = parents.history(key)?;
    let forgotten = parents.forgotten(key)?;
    let mut known = None;
    let mut is_first_row_known = true;
    for insert in inserts(&history) {
        let original = forgotten.iter().find(|event| event.restored_id == insert.id);
        if parents.is_known_to(child, original.map_or(insert.id, |event| event.id))? {
            known = Some(insert);
        }
        is_first_row_known &= !Original::of(parents, insert)?.is_covered;
    }
    // A child may come before its parent.
    let later = inserts(&history).min_by_key(|insert| insert.mark.site != child.mark.site);
    if let Some(insert) = known.or(later.filter(|_| forgotten.is_empty())) {
        let standing = history.standing();
        let last = standing.iter().rfind(|other| other.id == insert.id || other.action == Action::Delete);
        let missing = if last.is_some_and(|last| last.id == insert.id) { Parent::Elsewhere } else { Parent::Gone };
        return Ok(scope_of_insert(parents, key, insert)?.map_or(missing, Parent::In));
    }
    // The old stream no longer shows the inserts of a forgotten row.
    let first_row = is_first_row_known.then(|| first_row_id(parents.id(), key));
    for id in first_row.into_iter().chain(forgotten.iter().map(|event| event.id)) {
        if let Some(scope) = parents.scope_with(id)? {
            return Ok(Parent::In(scope));
        }
    }
    Ok(if forgotten.is_empty() { Parent::Unknown } else { Parent::Gone })
}

/// Returns true if the first rows have a parent in another scope than the author of a child knew it in. A delete and
/// an insert in one transaction are such a change too, so the row may be a stranger.
fn has_moved_unseen<O: OldStream>(parents: &O, child: &Change, key: &str) -> Result<bool, O::Error> {
    let decides = |column: &str| parents.decides_scope(column);
    let history = parents.history(key)?;
    for change in history.standing() {
        if matches!(&change.action, Action::Update(write) if write.columns().any(decides))
            && Original::of(parents, change)?.is_covered
            && !parents.is_known_to(child, change.id)?
            && changes_scope(history.changes(), change, decides)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns false if an update repeats the earlier values of the deciding columns, as it does for tied ones.
fn changes_scope(changes: &[Change], update: &Change, decides: impl Fn(&str) -> bool) -> bool {
    let earlier = changes.iter().rev().filter(|change| change.mark < update.mark).filter_map(Change::write);
    let mut values = update.write().into_iter().flat_map(|write| &write.values).filter(|(column, _)| decides(column));
    values.any(|new| earlier.clone().flat_map(|write| &write.values).find(|old| old.0 == new.0) != Some(new))
}

//! Finds out which events are reverted. [`gundb_core::fold::is_reverted`] defines what that means.
//!
//! A scan of the whole stream meets all of its reverts. If events are found by an index, their reverts are looked up by
//! the ids that they must have, and only in streams that `gundb.reverting` lists.

use crate::catalog;
use crate::error::Result;
use crate::pg::jsonb::Binary;
use crate::pg::scan::{self, EventScan, Visibility};
use crate::state::stream::Stream;
use gundb_core::fold::{EventPosition, is_reverted, reverts_of};
use gundb_core::view::{Batch, Revert, original, reverted_by};
use pgrx::pg_sys;
use std::collections::HashMap;
use std::ops::ControlFlow;
use uuid::Uuid;

/// The known reverts of a stream.
pub enum Reverts<'a> {
    /// There are none.
    None,
    /// All reverts, by id. One that was accepted several times is one event, at its first position.
    Met(HashMap<Uuid, Revert>),
    /// Reverts are looked up one by one, by id.
    LookedUp {
        relation: pg_sys::Relation,
        stream: &'a Stream,
        at: Visibility,
        shown: Box<dyn Fn(&EventPosition) -> bool + 'a>,
    },
}

impl<'a> Reverts<'a> {
    /// Returns the reverts that a scan of the whole stream has met.
    pub fn met(batch: &Batch) -> Reverts<'static> {
        if batch.reverts.is_empty() {
            return Reverts::None;
        }
        let mut met = HashMap::new();
        for revert in &batch.reverts {
            met.entry(revert.id).and_modify(|first| *first = earlier(*first, *revert)).or_insert(*revert);
        }
        Reverts::Met(met)
    }

    /// Returns the reverts of a stream that was not scanned as a whole. Only those that are `shown` count.
    pub fn of_stream(
        relation: pg_sys::Relation,
        stream: &'a Stream,
        at: Visibility,
        shown: impl Fn(&EventPosition) -> bool + 'a,
    ) -> Result<Reverts<'a>> {
        Ok(match catalog::holds_reverts(&stream.name)? {
            false => Reverts::None,
            true => Reverts::LookedUp { relation, stream, at, shown: Box::new(shown) },
        })
    }

    /// Removes the reverted events of a batch.
    ///
    /// # Safety
    /// The stream's table is open.
    pub unsafe fn remove_from(&self, batch: &mut Batch) -> Result<()> {
        match self {
            Reverts::None => Ok(()),
            // SAFETY: the caller's promise.
            _ => batch.remove_reverted(|id| unsafe { self.take_out(id) }),
        }
    }

    /// Returns whether an event is reverted.
    ///
    /// # Safety
    /// The stream's table is open.
    pub unsafe fn take_out(&self, id: &Uuid) -> Result<bool> {
        // SAFETY: the caller's promise.
        is_reverted(id, |revert| Ok(unsafe { self.find(revert)? }.is_some()))
    }

    /// Returns the stored reverts of an event: that of the event itself, then the revert of each revert.
    ///
    /// # Safety
    /// The stream's table is open.
    pub unsafe fn of(&self, id: &Uuid) -> Result<Vec<Revert>> {
        let mut found = Vec::new();
        reverts_of(id, |revert| -> Result<bool> {
            // SAFETY: the caller's promise.
            let revert = unsafe { self.find(revert)? };
            found.extend(revert);
            Ok(revert.is_some())
        })?;
        Ok(found)
    }

    unsafe fn find(&self, id: &Uuid) -> Result<Option<Revert>> {
        match self {
            Reverts::None => Ok(None),
            Reverts::Met(met) => Ok(met.get(id).copied()),
            Reverts::LookedUp { relation, stream, at, shown } => {
                let mut first = None;
                // SAFETY: the caller holds the relation open.
                unsafe {
                    scan::walk(*relation, EventScan::Id { index: stream.by_id, id: *id }, *at, |event| {
                        if shown(&event.mark)
                            && let Some(of) = reverted_by(id, event.kind, &Binary(event.meta))
                        {
                            let revert = Revert { id: *id, mark: event.mark, of };
                            first = Some(first.map_or(revert, |first| earlier(first, revert)));
                        }
                        Ok(ControlFlow::Continue(()))
                    })?;
                }
                Ok(first)
            }
        }
    }
}

fn earlier(a: Revert, b: Revert) -> Revert {
    if b.mark < a.mark { b } else { a }
}

/// Follows the id of a revert to the event that is reverted in the end. Returns any other id as it is.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn event_of(relation: pg_sys::Relation, stream: &Stream, id: Uuid) -> Result<Uuid> {
    let all = Reverts::LookedUp { relation, stream, at: Visibility::Latest, shown: Box::new(|_| true) };
    // SAFETY: the caller's promise.
    original(id, |id| Ok(unsafe { all.find(id)? }.map(|revert| revert.of)))
}

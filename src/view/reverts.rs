//! The effect of [reverts](crate::log::reverts) on the keys of a view.

use crate::error::{Failure, Result};
use crate::log::reverts::Reverts;
use crate::pg::scan::Visibility;
use crate::state::stream::Stream;
use crate::view::duplicate_ids::events_of_id;
use crate::view::table::ViewTable;
use gundb_core::Dot;
use gundb_core::view::{self, ReadEvent, RevertedKey};
use pgrx::pg_sys;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// The stored events of a view's stream, as core looks them up.
pub struct Lookup<'a> {
    /// The stream's table, which is open.
    pub relation: pg_sys::Relation,
    pub stream: &'a Stream,
    pub view: &'a ViewTable,
    pub reverts: Reverts<'a>,
}

impl view::Lookup for Lookup<'_> {
    type Error = Failure;

    fn events(&mut self, id: &Uuid) -> Result<Vec<ReadEvent>> {
        // SAFETY: the relation is open.
        unsafe { events_of_id(self.relation, self.stream, self.view, *id, Visibility::Latest) }
    }

    fn is_reverted(&mut self, id: &Uuid) -> Result<bool> {
        // SAFETY: as above.
        unsafe { self.reverts.take_out(id) }
    }
}

/// The effect of reverts on a key.
pub struct AffectedKey {
    pub reverts: BTreeSet<Dot>,
    /// The events that are taken out, or brought back, with their ids.
    pub events: BTreeMap<Dot, Uuid>,
    /// The events that the view left out.
    pub left_out: BTreeSet<Dot>,
}

impl AffectedKey {
    /// `waiting` are the events that the view leaves out.
    pub fn new(stream: &Stream, RevertedKey { reverts, events }: RevertedKey, waiting: &BTreeSet<Dot>) -> AffectedKey {
        let reverts = reverts.iter().map(|mark| mark.dot(stream.id)).collect();
        let events = events.into_iter().map(|(mark, id)| (mark.dot(stream.id), id)).collect::<BTreeMap<_, _>>();
        let left_out = events.keys().filter(|dot| waiting.contains(dot)).copied().collect();
        AffectedKey { reverts, events, left_out }
    }

    /// Returns the events that require the key to be folded again: the reverts, and the reverted events, whose ids may
    /// have other dots.
    pub fn dots(&self) -> impl Iterator<Item = Dot> {
        self.reverts.iter().chain(self.events.keys()).copied()
    }
}

//! An event that has just arrived, whether it is still in memory or is read from its stream.

use crate::pg::jsonb;
use crate::pg::scan::Stored;
use gundb_core::fold::EventPosition;
use gundb_core::forget::NO_SALT;
use gundb_core::tracked::{ACT, Change, DELETED, INSERTED, UPDATED};
use gundb_core::{Event, Json, Limits};

#[derive(Clone, Copy)]
pub enum NewEvent<'a> {
    InMemory(&'a Event),
    Stored(&'a Stored<'a>),
}

impl NewEvent<'_> {
    pub fn mark(self) -> EventPosition {
        match self {
            NewEvent::InMemory(&Event { dot, hlc, epoch, .. }) => {
                EventPosition { hlc, site: dot.site, lane: dot.lane, seq: dot.seq, epoch }
            }
            NewEvent::Stored(event) => event.mark,
        }
    }

    /// Returns the change of an event that inserts, updates or deletes its row, and says nothing else.
    pub fn bare_change(self) -> Option<Change> {
        let (id, kind, salt, data) = match self {
            NewEvent::InMemory(event) => {
                let mark = event.meta.strip_prefix("{\"").and_then(|rest| rest.strip_prefix(ACT));
                (event.meta == "{}" || mark == Some("\": true}")).then_some(())?;
                let Json::Object(data) = Json::parse(&event.data, Limits::default()).ok()? else { return None };
                (event.id, event.kind.as_str(), event.salt, data.into_entries())
            }
            NewEvent::Stored(event) => {
                let is_bare = jsonb::is_empty_object(event.meta)
                    || jsonb::members_where(event.meta, |name| name != ACT)?.is_empty();
                (event.id, event.kind, event.salt, is_bare.then(|| jsonb::members(event.data))??)
            }
        };
        let is_of_row = salt != NO_SALT && [UPDATED, INSERTED, DELETED].contains(&kind);
        is_of_row.then(|| Change::read(id, self.mark(), kind, Some(data), None))
    }
}

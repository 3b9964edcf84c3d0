//! Changes to the data beside the state of a key, which are written together with the state.

use crate::catalog::ViewKey;
use crate::error::Result;
use crate::view::table::ViewTable;
use gundb_core::fold::{FoldEvent, RowState};
use gundb_core::view::decode_key;
use std::collections::BTreeSet;
use uuid::Uuid;

#[derive(Default)]
pub struct Notes {
    /// True if the stored members no longer count.
    clears_members: bool,
    /// Before folding, those members of the events that are stored. Afterwards, those that are not.
    members: BTreeSet<Uuid>,
    /// The reason why the row could not be computed before, and why it cannot now.
    failures: [Option<String>; 2],
}

impl Notes {
    /// Prepares a stored state for some events or, without them, for being folded again.
    pub fn before(view: &ViewTable, key: &[u8], state: &mut RowState, events: Option<&[FoldEvent]>) -> Result<Notes> {
        let mut notes = Notes { failures: [view.view.failure(state), None], ..Notes::default() };
        match events {
            _ if !view.shape.has_members() || !state.exists() => {}
            Some(events) => {
                notes.members = ViewKey(view.number, key).members_among(&view.shape.members_of(events))?;
                state.assume(&notes.members);
            }
            None => notes.clears_members = true,
        }
        Ok(notes)
    }

    /// Returns the changes that a new state makes.
    pub fn after(mut self, view: &ViewTable, state: &RowState) -> Notes {
        self.members = &state.members() - &self.members;
        self.failures[1] = view.view.failure(state);
        self
    }

    /// Returns true if there is something to write although the encoded state is the same.
    pub fn clears_members(&self) -> bool {
        self.clears_members
    }

    /// Writes the changes. `is_new`: nothing is stored for the key yet.
    pub fn store(&self, view: i32, bytes: &[u8], is_new: bool) -> Result<()> {
        let (key, [before, now]) = (ViewKey(view, bytes), &self.failures);
        if self.clears_members {
            key.clear_members()?;
        }
        if !self.members.is_empty() {
            key.add_members(&self.members)?;
        }
        if before.as_ref().filter(|_| !is_new) == now.as_ref() {
            return Ok(());
        }
        key.clear_failure()?;
        let shown = Vec::from_iter(decode_key(bytes).iter().flatten().map(ToString::to_string)).join(", ");
        now.as_ref().map_or(Ok(()), |reason| key.add_failure(&shown, reason))
    }
}

//! The interface of a site that has the rows of tracked tables. Each method names a table by its stream. A scope
//! counts as one table, with the keys of all tables of its group.
//!
//! Invariant: no method has a default, as in [`Backend`].

use std::collections::BTreeSet;
use std::ops::Deref;

use gundb_core::fold::Causality;
use gundb_core::log::NewEvent;
use gundb_core::retention::Blocker;
use gundb_core::tracked::{Change, Cut, FirstValues, History};
use gundb_core::{Clock, Hlc, SiteId};

use crate::Backend;

/// The use that a site has for a stored cut.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CutFor {
    /// The table follows it.
    Rows,
    /// This site is writing its carried rows.
    Draft,
    /// This site has given it up, since one of its rows is too large for an event.
    Oversized,
}

/// The error that undoes a step of a cut because something is in the way for now. It is no fault.
#[derive(Debug, Clone, Copy)]
pub struct Postponed;

/// The rows that change with a table's cut.
#[derive(Debug, Clone)]
pub enum Rewrite {
    /// Any row may change, since the rows were not known before.
    All,
    /// Only the rows of these keys change.
    Keys(BTreeSet<String>),
}

/// The changes of one key, with the rules by which its table folds them.
pub struct KeyChanges<'a, C> {
    /// The key.
    pub key: String,
    /// The changes as they were read, without those of sites that began the table apart.
    pub changes: Vec<Change>,
    /// The columns whose values merge.
    pub crdts: &'a [String],
    /// The values that columns have while no change speaks of them.
    pub first_values: &'a FirstValues,
    /// The contexts of the changes.
    pub causality: &'a C,
}

impl<'a, C: Causality> KeyChanges<'a, C> {
    /// Returns the history of the changes that count under a cut.
    pub fn under(&self, cut: Option<&Cut>) -> History<'a, C> {
        let changes = self.changes.clone();
        let changes = if let Some(cut) = cut { cut.apply(changes) } else { changes };
        History::new(changes, self.crdts, self.causality).with_first_values(self.first_values)
    }
}

/// A site with tracked tables, within one transaction. An edge node is none: it has only their events.
pub trait Tables: Backend<Error: From<Postponed>> {
    /// The contexts of a table's events.
    type Causality: Causality;

    // Reading.

    /// Like [`Backend::log`], but it may lack the events of all streams except the definitions.
    fn definitions_log(&self) -> Result<impl Deref<Target = Self::Log>, Self::Error>;
    /// Returns the events of a table, as of now.
    fn held(&self, stream: &str) -> Result<Clock, Self::Error>;
    /// Returns a stored cut, as of now.
    fn stored_cut(&self, stream: &str, purpose: CutFor) -> Result<Option<Cut>, Self::Error>;
    /// Returns true if this site tracks the table.
    fn tracks(&self, stream: &str) -> Result<bool, Self::Error>;
    /// Returns true while events that an order names wait to be hidden. Call it within [`Backend::in_snapshot`].
    fn has_events_to_hide(&self, stream: &str) -> Result<bool, Self::Error>;
    /// Returns the reason why the rows that this site would carry may not be those of the other sites.
    fn layout_obstacle(
        &self,
        stream: &str,
        is_gone: impl Fn(SiteId) -> Result<bool, Self::Error>,
    ) -> Result<Option<Blocker>, Self::Error>;
    /// Passes some of the keys after `after` to `found`, in the store's order and as of one moment. Leaves out the
    /// changes that `skipped` covers, and may leave out keys that have no others. Returns true if no key is left.
    fn next_keys(
        &self,
        stream: &str,
        after: Option<String>,
        skipped: &Clock,
        found: impl FnMut(KeyChanges<'_, Self::Causality>),
    ) -> Result<bool, Self::Error>;
    /// Passes these keys to `found`, and those with an event that `since` does not cover, other than a carried row.
    /// Reads as of now, under [`Tables::lock_rows`].
    fn keys_since(
        &self,
        stream: &str,
        keys: BTreeSet<String>,
        since: &Clock,
        found: impl FnMut(KeyChanges<'_, Self::Causality>),
    ) -> Result<(), Self::Error>;

    // Appending.

    /// Returns the maximum bytes of an event's key, data and meta.
    fn event_bytes_max(&self) -> usize;
    /// Returns the site whose events this transaction appends.
    fn author(&mut self) -> Result<SiteId, Self::Error>;
    /// Returns a stamp of this site's clock, greater than every one before it.
    fn next_stamp(&mut self) -> Result<Hlc, Self::Error>;
    /// Keeps away whoever changes a table's events or its closing, until the transaction ends.
    fn lock_for_carrying(&mut self, stream: &str) -> Result<(), Self::Error>;
    /// Appends carried rows. They change no row.
    fn append_carried(&mut self, stream: &str, rows: Vec<NewEvent>) -> Result<(), Self::Error>;

    // Changing.

    /// Stores or deletes a cut.
    fn store_cut(&mut self, stream: &str, purpose: CutFor, cut: Option<&Cut>) -> Result<(), Self::Error>;
    /// Keeps away whoever writes rows by their events, or begins to track the table, until the transaction ends.
    /// Returns false if this site has no rows that follow the events.
    fn lock_rows(&mut self, stream: &str) -> Result<bool, Self::Error>;
    /// Stores a cut as [`CutFor::Rows`], and writes rows anew from the events that count under it.
    fn change_cut(&mut self, stream: &str, cut: &Cut, rows: Rewrite) -> Result<(), Self::Error>;
}

//! The events of a tracked table's stream, read by key.
//!
//! Must hold: events of sites that began the table apart are kept out of its rows.
//!
//! Unsafe: the stream's table.

use crate::error::{Error, Result, state};
use crate::pg::jsonb::{self, Binary};
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use crate::state::stream::Stream;
use crate::tracking::declarations::own_sites;
use crate::tracking::table::Tracked;
use crate::view::contexts::{Contexts, contexts};
use crate::view::duplicate_ids::{Occurrence, Probe};
use crate::view::online_build::with_stream;
use gundb_core::tracked::{self, Change};
use gundb_core::view::Document;
use gundb_core::{Hlc, SiteId};
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// The changes of one key. Whatever is computed from them is valid only after [`Histories::check`].
pub type History<'a> = tracked::History<'a, Contexts>;

/// The open stream of a tracked table.
pub struct Histories<'a> {
    pub tracked: &'a Tracked,
    pub stream: &'a Stream,
    relation: pg_sys::Relation,
    by_key: Oid,
    at: Visibility,
    contexts: Contexts,
    /// The only sites whose events count, if the table has no origin.
    only_of: Option<BTreeSet<SiteId>>,
}

/// Runs `f` with the stream of a table.
pub fn with_histories<T>(tracked: &Tracked, at: Visibility, f: impl FnOnce(&Histories) -> Result<T>) -> Result<T> {
    with_stream(tracked.stream_table()?, |relation, stream| {
        let Some(by_key) = stream.by_key else {
            let label = &stream.label;
            return Err(Error::new(state::WRONG_STATE, format!("stream table {label} has no index on (key, hlc)"))
                .hint(format!("CREATE INDEX ON {label} (key, hlc);"))
                .into());
        };
        let only_of = tracked.declarations.origin.is_none().then(own_sites).transpose()?;
        let histories = Histories { tracked, stream, relation, by_key, at, contexts: contexts(stream.id), only_of };
        let value = f(&histories)?;
        histories.check().map(|()| value)
    })
}

impl Histories<'_> {
    /// Returns true if a site's events do not count here.
    pub fn is_apart(&self, site: &SiteId) -> bool {
        self.only_of.as_ref().map_or_else(|| self.tracked.declarations.is_apart(site), |own| !own.contains(site))
    }

    /// Returns the history of those of these changes that count here.
    pub fn history(&self, mut changes: Vec<Change>) -> History<'_> {
        changes.retain(|change| !self.is_apart(&change.mark.site));
        self.history_of_all(changes)
    }

    pub fn history_of_all(&self, changes: Vec<Change>) -> History<'_> {
        History::new(changes, &self.tracked.crdts, &self.contexts)
    }

    /// Fails if the context of an event could not be read.
    pub fn check(&self) -> Result<()> {
        self.contexts.check()
    }

    /// Returns the history of a key.
    pub fn of(&self, key: &str) -> Result<History<'_>> {
        Ok(self.history(self.changes(key, usize::MAX)?))
    }

    /// Returns the first changes of a key, of all sites.
    pub fn changes(&self, key: &str, count_max: usize) -> Result<Vec<Change>> {
        self.read(EventScan::Key { index: self.by_key, key }, count_max)
    }

    /// Returns the changes of a key without the updates before a stamp. None if they cannot be found quickly, or if one
    /// of them may share its id with such an update.
    pub fn recent_changes(&self, key: &str, from: Hlc) -> Result<Option<Vec<Change>>> {
        let Some(index) = self.stream.by_key_but_updates else { return Ok(None) };
        let mut changes = self.read(EventScan::KeyFrom { index: self.by_key, key, from }, usize::MAX)?;
        // SAFETY: the relation is open.
        let mut probe = unsafe { Probe::begin(self.relation, self.stream) };
        if changes.iter().any(|change| probe.occurrence(&change.id) != Occurrence::Once) {
            return Ok(None);
        }
        let earlier = self.read(EventScan::Key { index, key }, usize::MAX)?;
        changes.extend(earlier.into_iter().filter(|change| change.mark.hlc < from));
        Ok(Some(changes))
    }

    /// Passes one key, or each, to `found` with its changes of all sites.
    pub fn each(&self, key: Option<&str>, mut found: impl FnMut(&str, Vec<Change>) -> Result<()>) -> Result<()> {
        if let Some(key) = key {
            return found(key, self.changes(key, usize::MAX)?);
        }
        let (mut last, mut changes) = (String::new(), Vec::new());
        self.walk(EventScan::Keys { index: self.by_key }, |event| {
            let Some(key) = event.key else { return Ok(()) };
            if key != last && !changes.is_empty() {
                found(&last, core::mem::take(&mut changes))?;
            }
            key.clone_into(&mut last);
            changes.push(change(event));
            Ok(())
        })?;
        if changes.is_empty() { Ok(()) } else { found(&last, changes) }
    }

    /// Returns the events without a key, which belong to no row.
    pub fn keyless(&self) -> Result<History<'_>> {
        let mut changes = Vec::new();
        self.walk(EventScan::All, |event| {
            changes.extend(event.key.is_none().then(|| change(event)));
            Ok(())
        })?;
        Ok(self.history(changes))
    }

    fn walk(&self, which: EventScan, mut found: impl FnMut(&Stored) -> Result<()>) -> Result<()> {
        // SAFETY: the relation is open.
        unsafe { scan::walk(self.relation, which, self.at, |event| found(event).map(ControlFlow::Continue)) }
    }

    fn read(&self, which: EventScan, count_max: usize) -> Result<Vec<Change>> {
        let mut changes = Vec::new();
        // SAFETY: the relation is open.
        unsafe {
            scan::walk(self.relation, which, self.at, |event| {
                changes.push(change(event));
                Ok(if changes.len() < count_max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
            })?;
        }
        Ok(changes)
    }
}

fn change(event: &Stored) -> Change {
    let meta = Binary(event.meta);
    let meta = (!jsonb::is_empty_object(event.meta)).then_some(&meta as &dyn Document);
    Change::read(event.id, event.mark, event.kind, jsonb::members(event.data), meta)
}

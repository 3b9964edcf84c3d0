//! The events of a tracked table's stream, read by key.
//!
//! Must hold: events of sites that began the table apart are kept out of its rows, and so are those that its cut
//! covers. Whoever reads as of now holds a lock that keeps another cut away: on the rows, or against all writers.
//!
//! Unsafe: the stream's table.

use crate::catalog::{self, CutFor};
use crate::error::{Error, Result, state};
use crate::pg::jsonb::{self, Binary};
use crate::pg::scan::{self, EventScan, IndexWalk, Stored, Visibility};
use crate::pg::{index, spi};
use crate::state::stream::Stream;
use crate::tracking::table::declarations::own_sites;
use crate::tracking::table::{DroppedColumn, Tracked};
use crate::view::contexts::{Contexts, contexts};
use crate::view::online_build::with_stream;
use gundb_core::fold::EventPosition;
use gundb_core::forget::{FORGOTTEN, NO_SALT};
use gundb_core::path::Document;
use gundb_core::tracked::{self, ADD, CARRIED, Change, Cut, Departure, INSERTED, UPDATED};
use gundb_core::{Epoch, Hlc, Json, SiteId};
use pgrx::pg_sys::{self, Oid};
use std::cell::Cell;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use uuid::Uuid;

/// The changes of one key. Whatever is computed from them is valid only after [`Histories::check`].
pub type History<'a> = tracked::History<'a, Contexts>;

/// The open stream of a tracked table.
pub struct Histories<'a> {
    pub tracked: &'a Tracked,
    pub stream: &'a Stream,
    /// The cut that the rows follow.
    pub cut: Option<Cut>,
    pub(super) relation: pg_sys::Relation,
    pub by_key: Oid,
    pub at: Visibility,
    pub contexts: Contexts,
    pub dropped: &'a [DroppedColumn],
    /// The only sites whose events count, if the table has no origin.
    only_of: Option<BTreeSet<SiteId>>,
    /// The scan of `by_key` during [`Histories::with_open_scan`].
    open_scan: Cell<Option<IndexWalk>>,
    /// The last epoch that was compared with the cut, with true if it lacks covered events.
    compared: Cell<Option<(Epoch, bool)>>,
}

/// Runs `f` with the stream of a part.
pub fn with_histories<T>(tracked: &Tracked, at: Visibility, f: impl FnOnce(&Histories) -> Result<T>) -> Result<T> {
    with_stream(tracked.history()?, |relation, stream| {
        let Some(by_key) = stream.by_key else {
            let label = &stream.label;
            return Err(Error::new(state::WRONG_STATE, format!("stream table {label} has no index on (key, hlc)"))
                .hint(format!("CREATE INDEX ON {label} (key, hlc);"))
                .into());
        };
        let only_of = tracked.declarations.origin.is_none().then(own_sites).transpose()?;
        let contexts = contexts(stream.id);
        let (open_scan, compared) = Default::default();
        let cut = reading(at, || catalog::cut(stream.id, CutFor::Rows))?;
        let dropped = tracked.dropped_columns()?;
        let histories =
            Histories { tracked, stream, cut, relation, by_key, at, contexts, dropped, only_of, open_scan, compared };
        let value = f(&histories)?;
        histories.check().map(|()| value)
    })
}

/// Runs `f` with the stream of each of some parts.
pub fn each_history(parts: &[Tracked], at: Visibility, mut f: impl FnMut(&Histories) -> Result<()>) -> Result<()> {
    parts.iter().try_for_each(|part| with_histories(part, at, &mut f))
}

/// Returns the parts of a table in which a key has events, by their last ones. A single part is returned in any case.
pub fn parts_with(tracked: &Tracked, key: &str, at: Visibility) -> Result<Vec<Tracked>> {
    let mut found = Vec::new();
    for part in tracked.parts()? {
        if !tracked.is_divided() {
            return Ok(vec![part]);
        }
        // A key may have only its carried row.
        let last = |all: &Histories| all.first_marks(key, 1)?.pop().map(|_| all.last_before(key, Hlc::MAX)).transpose();
        found.extend(with_histories(&part, at, last)?.map(|last| (last, part)));
    }
    found.sort_by_key(|(last, _)| *last);
    Ok(found.into_iter().map(|(_, part)| part).collect())
}

/// Returns the parts of a table that may have conflicts.
pub fn contested_parts(tracked: &Tracked) -> Result<Vec<Tracked>> {
    tracked.parts_among(|| catalog::contested_streams(tracked.table))
}

/// Returns a scope of a table that waits for a cut.
pub fn incomplete_scope(tracked: &Tracked, at: Visibility) -> Result<Option<String>> {
    let awaiting = if tracked.is_divided() { reading(at, catalog::awaiting_cuts)? } else { Vec::new() };
    Ok(awaiting.into_iter().map(|(stream, _)| stream.name).find(|name| tracked.part_in(name).is_some()))
}

fn reading<T>(at: Visibility, f: impl FnOnce() -> Result<T>) -> Result<T> {
    if matches!(at, Visibility::Latest) { spi::with_latest_snapshot(f) } else { f() }
}

/// Returns the error for a history that waits for a cut.
pub fn incomplete(stream: &str) -> Error {
    Error::new(state::WRONG_STATE, format!("the history of \"{stream}\" has not fully arrived yet"))
        .detail("Old events were left out, and the cut that stands for them is missing.")
        .hint("Wait until SELECT * FROM gundb.pending; no longer lists it, and try again.")
}

impl Histories<'_> {
    /// Returns the stream's open table.
    pub fn relation(&self) -> pg_sys::Relation {
        self.relation
    }

    /// Returns true if events are missing for which no cut stands yet. The others then say nothing about the rows.
    pub fn is_incomplete(&self) -> Result<bool> {
        Ok(reading(self.at, || catalog::awaited_cut(self.stream.id))?.is_some())
    }

    pub fn refuse_incomplete(&self) -> Result<()> {
        if self.is_incomplete()? { Err(incomplete(&self.stream.name).into()) } else { Ok(()) }
    }

    /// Returns true if a change, as it was read, counts here.
    pub fn counts(&self, change: &Change) -> bool {
        !self.is_apart(&change.mark.site)
            && self.cut.as_ref().map_or(change.carried.is_none(), |cut| cut.counts(change))
    }

    /// Runs `f`, whose lookups of keys share one scan.
    ///
    /// # Safety
    /// `f` looks up no key in a subtransaction of its own.
    pub unsafe fn with_open_scan<T>(&self, f: impl FnOnce() -> Result<T>) -> Result<T> {
        struct Reset<'a>(&'a Cell<Option<IndexWalk>>);
        impl Drop for Reset<'_> {
            fn drop(&mut self) {
                self.0.set(None);
            }
        }
        let _reset = Reset(&self.open_scan);
        // SAFETY: the relation is open, and the scan does not outlive this call.
        self.open_scan.set(Some(unsafe { IndexWalk::begin(self.relation, self.by_key, self.at, 1)? }));
        f().inspect(|_| self.open_scan.take().into_iter().for_each(IndexWalk::end))
    }

    /// Returns true if a site's events do not count here.
    pub fn is_apart(&self, site: &SiteId) -> bool {
        self.only_of.as_ref().map_or_else(|| self.tracked.declarations.is_apart(site), |own| !own.contains(site))
    }

    /// Returns the history of those of these changes that count here.
    pub fn history(&self, changes: Vec<Change>) -> History<'_> {
        self.history_under(self.cut.as_ref(), changes)
    }

    /// Like [`Histories::history`], under another cut.
    pub fn history_under(&self, cut: Option<&Cut>, mut changes: Vec<Change>) -> History<'_> {
        changes.retain(|change| !self.is_apart(&change.mark.site));
        self.ordered(cut, changes)
    }

    pub fn history_of_all(&self, changes: Vec<Change>) -> History<'_> {
        self.ordered(self.cut.as_ref(), changes)
    }

    /// Returns the history of changes of any sites, under a cut.
    pub fn ordered(&self, cut: Option<&Cut>, changes: Vec<Change>) -> History<'_> {
        let changes = if let Some(cut) = cut { cut.apply(changes) } else { changes };
        History::new(changes, &self.tracked.crdts, &self.contexts).with_first_values(&self.tracked.first_values)
    }

    /// Fails if the context of an event could not be read.
    pub fn check(&self) -> Result<()> {
        self.contexts.check()
    }

    /// Returns the history of a key.
    pub fn of(&self, key: &str) -> Result<History<'_>> {
        Ok(self.history(self.changes(key)?))
    }

    /// Returns the changes of a key, of all sites.
    pub fn changes(&self, key: &str) -> Result<Vec<Change>> {
        self.first_of_key(key, usize::MAX, Hlc::MIN, change)
    }

    /// Returns the first events of a key, of all sites, without decoding them. Those before a stamp lack large data.
    pub fn first_events(&self, key: &str, count_max: usize, data_from: Hlc) -> Result<Vec<RawChange>> {
        self.first_of_key(key, count_max, data_from, RawChange::of)
    }

    /// Returns the positions of the first events of a key, of all sites.
    pub fn first_marks(&self, key: &str, count_max: usize) -> Result<Vec<EventPosition>> {
        self.first_of_key(key, count_max, Hlc::MAX, |event| event.mark)
    }

    fn first_of_key<T>(&self, key: &str, count_max: usize, data_from: Hlc, read: fn(&Stored) -> T) -> Result<Vec<T>> {
        let mut events = Vec::new();
        let mut found = |event: &Stored| {
            events.push(read(event));
            Ok(if events.len() < count_max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
        };
        // SAFETY: the relation is open, and the index is the one over keys.
        unsafe {
            match self.open_scan.take() {
                Some(mut scan) => scan.walk_key(key, data_from, &mut found).map(|()| self.open_scan.set(Some(scan)))?,
                None => {
                    scan::skim(self.relation, EventScan::Key { index: self.by_key, key }, self.at, data_from, found)?
                }
            }
        }
        Ok(events)
    }

    /// Returns true if the stream has an event with this id, also a forgotten one.
    pub fn has_id(&self, id: Uuid) -> Result<bool> {
        Ok(!self.read(EventScan::Id { index: self.stream.by_id, id })?.is_empty())
    }

    /// Returns the position of a key's last event before a stamp, other than a carried row.
    pub fn last_before(&self, key: &str, before: Hlc) -> Result<Option<EventPosition>> {
        let mut last = None;
        let found = |event: &Stored| {
            last = (event.kind != CARRIED).then_some(event.mark);
            Ok(if last.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        };
        // SAFETY: the relation is open.
        unsafe {
            scan::skim(
                self.relation,
                EventScan::KeyBefore { index: self.by_key, key, before },
                self.at,
                Hlc::MAX,
                found,
            )?
        };
        Ok(last)
    }

    /// Returns false if these changes can have no conflict with each other or with the events up to `earlier`, since
    /// each author had seen all before.
    pub fn are_contested<'c>(&self, earlier: Option<EventPosition>, changes: impl Iterator<Item = &'c Change>) -> bool {
        let mut marks = Vec::from_iter(earlier);
        for change in changes.filter(|change| change.carried.is_none()) {
            if self.is_contested_alone(change) {
                return true;
            }
            marks.push(change.mark);
        }
        marks.sort();
        !marks.is_sorted_by(|a, b| self.contexts.follows(a, b))
    }

    /// Returns true if a change may have a conflict whatever its author had seen.
    pub fn is_contested_alone(&self, change: &Change) -> bool {
        !change.is_plain() || self.tracked.is_counter_of_stranger(change) || self.may_be_loss(change)
    }

    /// Returns true if a change may be a [loss](crate::tracking::conflicts::losses) although no other is
    /// concurrent with it. A follower's step may also end one.
    fn may_be_loss(&self, change: &Change) -> bool {
        let loses_value = |column: &DroppedColumn| {
            column.has_missed(self.stream.id, change) && change.notable_value(&column.property, None).is_some()
        };
        change.departure == Some(Departure::Scope)
            || change.step.is_some() && Some(change.mark.site) != self.tracked.declarations.origin
            || self.cut.as_ref().is_some_and(|cut| change.mark.hlc < cut.before && !cut.covers(&change.mark))
            || self.is_unaware_of_cut(change)
            || self.dropped.iter().any(loses_value)
    }

    /// Returns true if a change has come after the cut, from a site with the table that lacked some covered events.
    pub fn is_unaware_of_cut(&self, Change { mark, .. }: &Change) -> bool {
        let Some(cut) = self.cut.as_ref().filter(|cut| !cut.knows(&mark.dot(self.stream.id))) else { return false };
        let epoch = mark.epoch_id();
        let compare = || {
            self.tracked.declarations.lineage.origin_of(&mark.site).is_some()
                && cut.was_incomplete_at(mark, &self.contexts)
        };
        let is_unaware = self.compared.get().filter(|(last, _)| *last == epoch).map_or_else(compare, |(_, it)| it);
        self.compared.set(Some((epoch, is_unaware)));
        is_unaware
    }

    /// Passes one key, or each, to `found` with its changes of all sites.
    pub fn each(&self, key: Option<&str>, mut found: impl FnMut(&str, Vec<Change>) -> Result<()>) -> Result<()> {
        if let Some(key) = key {
            return found(key, self.changes(key)?);
        }
        let (mut last, mut changes) = (String::new(), Vec::new());
        self.walk_keys(None, |key, event| {
            if key != last && !changes.is_empty() {
                found(&last, core::mem::take(&mut changes))?;
            }
            key.clone_into(&mut last);
            changes.push(change(event));
            Ok(ControlFlow::Continue(()))
        })?;
        if changes.is_empty() { Ok(()) } else { found(&last, changes) }
    }

    /// Returns the next keys.
    pub fn keys_after(&self, after: Option<&str>, keys_max: usize) -> Result<Vec<String>> {
        let mut keys = Vec::<String>::new();
        while keys.len() < keys_max {
            let mut next = None;
            self.walk_keys(keys.last().map(String::as_str).or(after), |key, _| {
                next = Some(key.to_owned());
                Ok(ControlFlow::Break(()))
            })?;
            let Some(key) = next else { break };
            keys.push(key);
        }
        Ok(keys)
    }

    /// Passes the events of this part's keys after one, or of all, to `found`, key by key.
    pub fn walk_keys(
        &self,
        after: Option<&str>,
        mut found: impl FnMut(&str, &Stored) -> Result<ControlFlow<()>>,
    ) -> Result<()> {
        let own = self.tracked.stream.as_str();
        let is_range = self.tracked.scoping().is_some() && index::is_bytewise(self.by_key);
        let (start, prefix) = (is_range.then_some(own), [own, "/"].concat());
        let of_part = |event: &Stored| match event.key {
            Some(key) if self.tracked.without_prefix(key).is_some() => found(key, event),
            Some(key) if is_range && key > prefix.as_str() => Ok(ControlFlow::Break(())),
            _ => Ok(ControlFlow::Continue(())),
        };
        let which = EventScan::KeysAfter { index: self.by_key, key: after.or(start), from: Hlc::MIN };
        // SAFETY: the relation is open.
        unsafe { scan::walk(self.relation, which, self.at, of_part) }
    }

    /// Returns the events without a key, which belong to no row, except forgotten ones.
    pub fn keyless(&self) -> Result<History<'_>> {
        let mut changes = Vec::new();
        self.walk(EventScan::All, |event| {
            let is_forgotten = event.salt == NO_SALT || event.kind == FORGOTTEN;
            changes.extend((event.key.is_none() && !is_forgotten).then(|| change(event)));
            Ok(())
        })?;
        Ok(self.history(changes))
    }

    /// Passes the events of a scan to `found`.
    pub fn walk(&self, which: EventScan, mut found: impl FnMut(&Stored) -> Result<()>) -> Result<()> {
        // SAFETY: the relation is open.
        unsafe { scan::walk(self.relation, which, self.at, |event| found(event).map(ControlFlow::Continue)) }
    }

    pub fn read(&self, which: EventScan) -> Result<Vec<Change>> {
        let mut changes = Vec::new();
        self.walk(which, |event| {
            changes.push(change(event));
            Ok(())
        })?;
        Ok(changes)
    }
}

/// An event whose data and meta are still jsonb.
pub struct RawChange {
    id: Uuid,
    pub mark: EventPosition,
    pub kind: String,
    data: Vec<u8>,
    meta: Vec<u8>,
}

impl RawChange {
    pub(super) fn of(&Stored { id, mark, kind, data, meta, .. }: &Stored) -> RawChange {
        RawChange { id, mark, kind: kind.to_owned(), data: data.to_vec(), meta: meta.to_vec() }
    }

    /// Returns true if the scan has [left the data out](scan::skim).
    pub fn lacks_data(&self) -> bool {
        self.data.is_empty()
    }

    /// Decodes the event. If it lacks its data, it writes no values.
    pub fn decode(&self) -> Change {
        let data = if self.lacks_data() { Some(Vec::new()) } else { jsonb::members(&self.data) };
        decode(self.id, self.mark, &self.kind, data, &self.meta)
    }

    /// Like [`Histories::recent_changes`], from all events of a key. Inserts before the stamp lose their values too.
    pub fn decode_recent(all: &[RawChange], from: Hlc) -> Option<Vec<Change>> {
        let is_left_out = |event: &&RawChange| event.mark.hlc < from && event.kind == UPDATED;
        let decode = |event: &RawChange| {
            if all.iter().filter(is_left_out).any(|update| update.id == event.id) {
                return None;
            }
            if event.mark.hlc >= from || event.kind != INSERTED {
                return Some(event.decode());
            }
            // The amounts decide whether the insert is valid.
            let amounts = jsonb::members_where(&event.data, |name| name == ADD);
            Some(decode(event.id, event.mark, INSERTED, amounts, &event.meta))
        };
        all.iter().filter(|event| !is_left_out(event)).map(decode).collect()
    }
}

pub fn change(event: &Stored) -> Change {
    decode(event.id, event.mark, event.kind, jsonb::members(event.data), event.meta)
}

fn decode(id: Uuid, mark: EventPosition, kind: &str, data: Option<Vec<(String, Json)>>, meta: &[u8]) -> Change {
    let document = Binary(meta);
    Change::read(id, mark, kind, data, (!jsonb::is_empty_object(meta)).then_some(&document as &dyn Document))
}

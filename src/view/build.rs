//! Builds a whole view from its events; checks, retries and empties views.
//!
//! If no fold needs causal contexts and no id can have several dots, events are folded into running states in the order
//! of the scan. Otherwise all events of a key are needed together: keys are then split into parts, each with its own
//! scan of the stream, so that memory stays bounded.

use crate::catalog::{self, LeftOut};
use crate::error::{Result, internal};
use crate::log::heads;
use crate::log::reverts::Reverts;
use crate::pg::progress::Progress;
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use crate::pg::spi::Mode;
use crate::state::stream::Stream;
use crate::view::batch::{add_where, key_text, left_out_records, read, values_of_key};
use crate::view::contexts::contexts;
use crate::view::fold::{Counted, Origin, Source, encoded};
use crate::view::maintain::in_turn;
use crate::view::merge::{self, FoldedKey, KeyEvents};
use crate::view::notes::Notes;
use crate::view::table::ViewTable;
use crate::view::write::{NewRow, write};
use crate::view::{duplicate_ids, guard, reduction};
use gundb_core::fold::{EventPosition, Outcome, RowState};
use gundb_core::view::{Batch, Group, KeyPart, ReadEvent, as_one, fold_events};
use gundb_core::{Clock, Datum, Dot, Json};
use gundb_site::kept::Page;
use pgrx::pg_sys::{self, Oid};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hasher};
use std::ops::ControlFlow;

/// Maximum events in memory.
const EVENTS_MAX: u64 = 200_000;
/// Number of rows that an event is taken to affect in a view with an array.
const ROWS_OF_EVENT: u64 = 4;
/// Events folded into the running states at a time.
const CHUNK: usize = 20_000;
/// Rows written or read at a time.
pub const ROWS_AT_ONCE: usize = 10_000;

/// The events of a stream from which a view is built.
#[derive(Clone, Copy)]
pub struct Events<'a> {
    /// The stream's open table.
    pub relation: pg_sys::Relation,
    pub stream: &'a Stream,
    pub at: Visibility,
    /// The end of each lane; all events that this clock covers are present.
    pub clock: &'a Clock,
    /// Events to leave out.
    pub left_out: &'a BTreeSet<Dot>,
}

impl Events<'_> {
    /// Returns whether the event at `mark` is included.
    pub fn take(&self, mark: &EventPosition) -> bool {
        let dot = mark.dot(self.stream.id);
        self.clock.covers(&dot) && !self.left_out.contains(&dot)
    }

    /// Calls `found` for each included event, in the order of the scan, until it breaks off.
    unsafe fn each(&self, mut found: impl FnMut(&Stored) -> Result<ControlFlow<()>>) -> Result<()> {
        unsafe {
            scan::walk(self.relation, EventScan::All, self.at, |event| {
                if self.take(&event.mark) { found(event) } else { Ok(ControlFlow::Continue(())) }
            })
        }
    }
}

/// Results of a scan through the stream other than rows.
#[derive(Default)]
pub struct Besides {
    pub skipped: u64,
    pub left_out: Vec<LeftOut>,
    pub holds_reverts: bool,
}

/// Leaves a view with the rows that it has without events. Readers see the others until the transaction commits.
pub fn empty(relation: Oid) -> Result<()> {
    crate::pg::spi::as_table_owner(relation, || guard::writing(relation, || catalog::delete_rows(relation)))?;
    let view = ViewTable::of_table(relation)?;
    let Some(total) = view.view.key.total() else { return Ok(()) };
    Notes::default().after(&view, &RowState::empty(&view.shape)).store(view.number, &total, true)?;
    write(&view, [&NewRow { key: Vec::new(), values: view.values_of(&[])? }])
}

/// Retries the events that a view leaves out. Returns how many were folded.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn retry(relation: pg_sys::Relation, stream: &Stream, view: &ViewTable) -> Result<usize> {
    let tried = catalog::take_left_out(view.number)?;
    let mut batch = Batch::default();
    for dot in tried.keys() {
        unsafe { add_event(&mut batch, view, relation, stream, dot)? };
    }
    let left = unsafe { in_turn(relation, || merge::merge(relation, stream, view, batch, Origin::Retried, &tried))? };
    Ok(tried.len() - left)
}

/// Adds one stored event to a batch.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn add_event(
    batch: &mut Batch,
    view: &ViewTable,
    relation: pg_sys::Relation,
    stream: &Stream,
    dot: &Dot,
) -> Result<()> {
    let which = EventScan::Lane { index: stream.primary_key, site: dot.site, lane: dot.lane, after: dot.seq - 1 };
    unsafe {
        scan::walk(relation, which, Visibility::Latest, |event| {
            batch.insert(read(view, event));
            Ok(ControlFlow::Break(()))
        })
    }
}

/// Reports the keys whose row or state differs from what their events give, as the active snapshot shows them.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn check(
    relation: pg_sys::Relation,
    stream: &Stream,
    view: &ViewTable,
    mut found: impl FnMut(&str, &str),
) -> Result<()> {
    let clock = clock_of(stream, Visibility::Snapshot)?;
    let left_out = catalog::left_out_dots(view.number, Mode::Read)?.into_iter().collect();
    let events = Events { relation, stream, at: Visibility::Snapshot, clock: &clock, left_out: &left_out };
    // Skip keys with deferred updates, which gundb.pending lists.
    let late = catalog::late_keys(view.number)?.into_iter().collect::<BTreeSet<_>>();
    let mut states = catalog::all_states(view.number)?;
    states.retain(|key, _| !late.contains(key));
    let keys = view.view.key.0.len();
    let statements = view.statements()?;
    let columns = keys + view.view.columns.0.len();
    let rows = crate::pg::spi::as_table_owner(view.relation, || catalog::read_rows(&statements.read, &[], columns))?;
    let mut rows = rows.into_iter().map(|row| (key_texts(view, &row[..keys]), row)).collect::<HashMap<_, _>>();
    for key in late.iter().filter_map(|key| gundb_core::view::decode_key(key).ok()) {
        rows.remove(&key.iter().map(Datum::sql_text).collect::<Vec<_>>());
    }
    unsafe {
        fold_all(events, view, |part| {
            for FoldedKey { bytes, key, state, values, .. } in part.iter().filter(|one| !late.contains(&one.bytes)) {
                let texts = key.iter().map(Datum::sql_text).collect::<Vec<_>>();
                let expected = values.as_ref().map(|values| {
                    texts.iter().cloned().chain(values.iter().map(|value| value.sql_text())).collect::<Vec<_>>()
                });
                let label = key_text(key);
                match (expected, rows.remove(&texts)) {
                    (Some(_), None) => found(&label, "the row is missing"),
                    (None, Some(_)) => found(&label, "the row should not exist"),
                    (Some(expected), Some(row)) if !same(view, &expected, &row) => found(&label, "the row differs"),
                    _ => {}
                }
                if !is_same_state(view, &states.remove(bytes).unwrap_or_default(), state) {
                    found(&label, "the state differs");
                }
            }
            Ok(())
        })?;
    }
    for key in rows.into_keys() {
        let label = key.iter().map(|text| text.as_deref().unwrap_or("NULL")).collect::<Vec<_>>().join(", ");
        found(&label, "the row should not exist");
    }
    for (bytes, state) in states {
        // A key whose events are all left out has a state without events.
        if !state.is_empty() && view.values_of(&state).is_ok_and(|values| values.is_some()) {
            let key = gundb_core::view::decode_key(&bytes).unwrap_or_default();
            found(&key.iter().map(Datum::to_string).collect::<Vec<_>>().join(", "), "the state should not exist");
        }
    }
    Ok(())
}

/// Returns whether two stored states are the same. For a reducer, only the latest result counts: which others are kept
/// depends on the order in which events arrived.
pub fn is_same_state(view: &ViewTable, a: &[u8], b: &[u8]) -> bool {
    a == b
        || view.record.reducer.is_some()
            && matches!((reduction::decoded(a), reduction::decoded(b)), (Ok(a), Ok(b)) if a.latest() == b.latest())
}

/// Returns a row's key in gundb's own text form. A value that cannot be read is returned as it is; no event has such a
/// key.
pub fn key_texts(view: &ViewTable, key: &[Option<String>]) -> Vec<Option<String>> {
    let canonical = |(part, text): (&KeyPart, &Option<String>)| {
        let json = text.clone().map(Json::String)?;
        part.datum_type.cast(&json).ok().flatten().map(|datum| datum.to_string()).or_else(|| text.clone())
    };
    view.view.key.0.iter().zip(key).map(canonical).collect()
}

/// Returns whether a row, as PostgreSQL prints it, is the expected one. PostgreSQL prints some values differently from
/// how they are written, so both are compared as their types print them.
pub fn same(view: &ViewTable, expected: &[Option<String>], row: &[Option<String>]) -> bool {
    let keys = view.view.key.0.len();
    if expected[keys..] == row[keys..] {
        return true;
    }
    let canonical = |values: &[Option<String>]| catalog::as_printed(&view.view, &values[keys..]);
    matches!((canonical(expected), canonical(row)), (Ok(a), Ok(b)) if a == b)
}

/// Returns the end of each lane of a stream.
pub fn clock_of(stream: &Stream, at: Visibility) -> Result<Clock> {
    heads::clock(Some(&stream.table()), at)
}

/// Folds events, and passes the keys with their states to `part_done`, in parts. Each key is passed once.
///
/// # Safety
/// The relation of `events` is open, and all events that their clock covers are visible.
pub unsafe fn fold_all(
    events: Events,
    view: &ViewTable,
    mut part_done: impl FnMut(&[FoldedKey]) -> Result<()>,
) -> Result<Besides> {
    let Events { relation, stream, clock, left_out, at } = events;
    let count = clock.iter().map(|head| head.seq).sum::<u64>();
    let authors = clock.iter().map(|head| (head.site, head.lane.run())).collect::<BTreeSet<_>>();
    // If no id can have several dots and contexts do not matter, the events of a key need not be folded together.
    if view.record.reducer.is_none() && view.kept().is_none() && !view.shape.is_causal() && authors.len() <= 1 {
        let folded = unsafe { fold_running(events, view, progress_of(view, count))? };
        if let Some((built, besides)) = folded {
            part_done(&built)?;
            return Ok(besides);
        }
    }
    let source = Source { relation, stream, view, counted: Counted::Covered { clock, left_out, at } };
    let mut not_folded = Vec::new();
    let mut besides = unsafe {
        each_part(events, view, |keys| {
            let mut taken = merge::fold_keys(source, keys)?;
            not_folded.append(&mut taken.left_out);
            part_done(&taken.keys)
        })?
    };
    besides.left_out.append(&mut not_folded);
    Ok(besides)
}

/// Passes all events of each key but the reverted ones to `found`. Keys are split into parts, each with its own scan.
/// Keys that have only a kept row come last.
///
/// # Safety
/// As for `fold_all`.
pub unsafe fn each_part(
    events: Events,
    view: &ViewTable,
    mut found: impl FnMut(Vec<KeyEvents>) -> Result<()>,
) -> Result<Besides> {
    let count = events.clock.iter().map(|head| head.seq).sum::<u64>();
    let rows = if view.view.has_several_rows() { count * ROWS_OF_EVENT } else { count };
    let parts = rows / EVENTS_MAX + 1;
    let mut progress = progress_of(view, count * parts);
    // An id that several authors accepted counts as the event of its first dot.
    let authors = events.clock.iter().map(|head| (head.site, head.lane.run())).collect::<BTreeSet<_>>();
    let repeated = match authors.len() {
        0 | 1 => BTreeSet::new(),
        _ => catalog::repeated_ids(events.stream.table, &events.stream.label, events.at)?,
    };
    let mut once = Vec::new();
    for id in &repeated {
        let mut dots = unsafe { duplicate_ids::events_of_id(events.relation, events.stream, view, *id, events.at)? };
        dots.retain(|event| events.clock.covers(&event.mark.dot(events.stream.id)));
        for (bytes, key) in dots.first().into_iter().flat_map(ReadEvent::keys) {
            let event = as_one(&dots, bytes).filter(|event| events.take(&event.mark));
            once.extend(event.map(|event| (bytes.to_vec(), key.to_vec(), id, event)));
        }
    }
    let mut besides = Besides::default();
    let mut passed = BTreeSet::new();
    for part in 0..parts {
        let mut batch = Batch::of_all(&view.view.key);
        batch.groups.retain(|key, _| part_of(key, parts) == part);
        unsafe {
            events.each(|event| {
                // Read events with repeated ids too: they may be without a key, or unreadable.
                let is_repeated = repeated.contains(&event.id);
                add_where(&mut batch, view, event, |key| !is_repeated && part_of(key, parts) == part);
                progress.advance(1).map(ControlFlow::Continue)
            })?;
        }
        let reverts = Reverts::met(&batch);
        unsafe { reverts.remove_from(&mut batch)? };
        if part == 0 {
            besides.skipped = batch.skipped;
            besides.left_out = left_out_records(events.stream.id, batch.left_out);
            besides.holds_reverts = !batch.reverts.is_empty();
        }
        let of_key = |(bytes, Group { key, events, .. }): (Vec<u8>, _)| {
            (bytes.clone(), KeyEvents::all(bytes, key, fold_events(events)))
        };
        let mut keys = batch.groups.into_iter().map(of_key).collect::<BTreeMap<_, _>>();
        for (bytes, key, id, event) in once.iter().filter(|(bytes, ..)| part_of(bytes, parts) == part) {
            let of_key =
                keys.entry(bytes.clone()).or_insert_with(|| KeyEvents::all(bytes.clone(), key.clone(), Vec::new()));
            if !unsafe { reverts.take_out(id)? } {
                of_key.events.push(event.clone());
            }
        }
        passed.extend(keys.keys().filter(|_| view.kept().is_some()).cloned());
        found(keys.into_values().collect())?;
    }
    let mut page = Page::default();
    while let keys @ [_, ..] = &view.kept_keys(&mut page, events.at)?[..] {
        let without_events = |bytes: &Vec<u8>| Ok(KeyEvents::all(bytes.clone(), values_of_key(bytes)?, Vec::new()));
        found(keys.iter().filter(|key| !passed.contains(*key)).map(without_events).collect::<Result<_>>()?)?;
    }
    Ok(besides)
}

fn part_of(key: &[u8], parts: u64) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(key);
    hasher.finish() % parts
}

/// Folds events in the order of the scan. Returns None if an event is reverted or cannot be folded; finding that event
/// takes the slower way.
unsafe fn fold_running(
    events: Events,
    view: &ViewTable,
    mut progress: Progress,
) -> Result<Option<(Vec<FoldedKey>, Besides)>> {
    let stream = events.stream;
    let contexts = contexts(stream.id);
    let mut states: BTreeMap<Vec<u8>, (Vec<Datum>, RowState)> = BTreeMap::new();
    let mut batch = Batch::of_all(&view.view.key);
    let mut waiting = 0;
    let mut fold_appended = |batch: &mut Batch| -> bool {
        for (bytes, group) in core::mem::take(&mut batch.groups) {
            let events = fold_events(group.events);
            let (_, state) = states.entry(bytes).or_insert_with(|| (group.key, RowState::empty(&view.shape)));
            match state.merge(&events, &contexts) {
                Ok(Outcome::Merged(merged)) => *state = merged,
                _ => return false,
            }
        }
        true
    };
    let mut whole = true;
    unsafe {
        events.each(|event| {
            batch.insert(read(view, event));
            waiting += 1;
            if waiting.max(batch.effects) >= CHUNK {
                (waiting, batch.effects) = (0, 0);
                whole = batch.reverts.is_empty() && fold_appended(&mut batch);
            }
            if whole { progress.advance(1).map(ControlFlow::Continue) } else { Ok(ControlFlow::Break(())) }
        })?;
    }
    whole = whole && batch.reverts.is_empty() && fold_appended(&mut batch);
    let mut built = Vec::with_capacity(states.len());
    for (bytes, (key, state)) in states {
        let Ok(values) = view.view.values(&state) else { return Ok(None) };
        let (notes, state) = (Notes::default().after(view, &state), encoded(view, &state));
        built.push(FoldedKey { bytes, key, stored: Vec::new(), state, values, existed: false, notes });
    }
    let besides =
        Besides { skipped: batch.skipped, left_out: left_out_records(stream.id, batch.left_out), holds_reverts: false };
    if !whole {
        return Ok(None);
    }
    contexts.check().map_err(|_| internal("a fold without contexts asked for one"))?;
    Ok(Some((built, besides)))
}

/// Returns the part of a clock that concerns a stream or, without one, the clock of all events that the snapshot shows.
/// Fails if the clock covers other events.
pub fn clock_up_to(stream: &Stream, clock: Option<Clock>) -> Result<Clock> {
    let held = clock_of(stream, Visibility::Snapshot)?;
    let Some(clock) = clock.map(|clock| clock.restrict_to_streams(|id| id == stream.id)) else { return Ok(held) };
    if let Some(dot) = clock.difference(&held).iter().next() {
        return Err(crate::log::causality::not_held(&dot)?.into());
    }
    Ok(clock)
}

fn progress_of(view: &ViewTable, total: u64) -> Progress<'_> {
    Progress::new(move |done| {
        Ok(format!("view {}: {done} of {total} events read", catalog::table_label(view.relation)?))
    })
}

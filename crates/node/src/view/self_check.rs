//! The [self-check](gundb_core::self_check) of views. Each step reads from a snapshot of its own, so that a long walk
//! keeps no pages of the file from being used again.
//!
//! Invariant: no key is stored. `gundb view check` lists them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use gundb_core::fold::RowState;
use gundb_core::forget::NO_SALT;
use gundb_core::report::Report;
use gundb_core::self_check::{
    Checked, Contribution, EventMark, FIRST_LOOK_MS, LOOK_EVERY_MS, Record, Subject, Tally, view_definition,
};
use gundb_core::view::{Folded, Folder, decode_key};
use gundb_core::{Clock, LaneKey, Seq};
use gundb_site::kept::Page;

use crate::error::{Error, Result};
use crate::store::corruption::catch_corruption;
use crate::store::reader::{ReadSnapshot, Reader};
use crate::store::tables::{EventAddress, hash};
use crate::store::transaction::{StoreTransaction, now_ms};
use crate::store::writer_state::Views;
use crate::store::{Edge, meta_keys, reports};
use crate::view::folding::{Counted, contexts, events_of_key, is_out, refold};
use crate::view::reading::read;
use crate::view::{Definition, View};

/// Events or rows in one step.
const AT_ONCE: usize = 1_000;
/// Maximum keys that are compared again at the end of a walk. Others that differed are only counted.
const SUSPECTS_MAX: usize = 1_000;

/// A walk through one view.
pub struct Walk {
    view: Arc<View>,
    begun_ms: u64,
    tally: Tally,
    stage: Stage,
    suspects: Suspects,
}

enum Stage {
    /// Compares the keys in the view's index, from this hash on.
    Keys(u64),
    /// Looks for missing rows among the keys of kept rows, from this page on.
    Kept(Page),
    /// Looks for rows without events, after this key.
    Rows(Option<Vec<u8>>),
    /// Looks for events that the index lacks, among these seqs of lanes.
    Events(Vec<(u32, LaneKey, Seq, Seq)>),
}

/// Keys that differed, each with an event that the index lacks if there is one.
#[derive(Default)]
struct Suspects {
    keys: BTreeMap<Vec<u8>, Option<EventAddress>>,
    unlisted: u64,
}

impl Suspects {
    fn add(&mut self, key: &[u8], unindexed: Option<EventAddress>) {
        if self.keys.len() < SUSPECTS_MAX || self.keys.contains_key(key) {
            self.keys.insert(key.to_vec(), unindexed);
        } else {
            self.unlisted += 1;
        }
    }
}

impl Walk {
    fn begin(snapshot: &ReadSnapshot, view: Arc<View>, directory: Option<&Path>) -> Result<Walk> {
        let Definition { columns, key, filter, types, delete, begin, .. } = &view.definition;
        let definition = view_definition(
            [Some(columns), Some(key), filter.as_deref()],
            [types.as_deref(), Some(delete), Some(begin), Some(&view.input.texts())],
        );
        let subject = Subject::of_view(view.stream, definition, &view.parsed);
        let clock = Reader::clock(snapshot)?.restrict_to_streams(|stream| stream == view.stream);
        let held = directory.map(|directory| reports::read(directory, None)).unwrap_or_default();
        let reports: Vec<_> = held.iter().filter_map(|one| Report::decode(&one.bytes)).collect();
        let tally = Tally::new(subject, clock, &reports, record(snapshot, &view)?.comparisons);
        Ok(Walk { view, begun_ms: now_ms(), tally, stage: Stage::Keys(0), suspects: Suspects::default() })
    }

    /// Takes a step. Returns true if there are more.
    fn step(&mut self, snapshot: &ReadSnapshot) -> Result<bool> {
        self.stage = match std::mem::replace(&mut self.stage, Stage::Events(Vec::new())) {
            Stage::Keys(from) => self.compare_keys(snapshot, from)?,
            Stage::Kept(page) => self.compare_kept(snapshot, page)?,
            Stage::Rows(after) => self.compare_rows(snapshot, after.as_deref())?,
            Stage::Events(mut lanes) => {
                let Some(lane) = lanes.pop() else { return Ok(false) };
                lanes.extend(self.compare_events(snapshot, lane)?);
                Stage::Events(lanes)
            }
        };
        Ok(true)
    }

    fn compare_keys(&mut self, snapshot: &ReadSnapshot, from: u64) -> Result<Stage> {
        let (view, mut places, mut last, mut next) = (&*self.view, Vec::new(), None, None);
        snapshot.each_keyed_in(
            view.group,
            (from, EventAddress(0))..=(u64::MAX, EventAddress(u64::MAX)),
            &mut |hash, place| {
                next = (places.len() >= AT_ONCE && last != Some(hash)).then_some(hash);
                places.extend(next.is_none().then_some((hash, place)));
                last = Some(hash);
                Ok(next.is_none())
            },
        )?;
        let mut keys = std::collections::BTreeSet::new();
        for (wanted, place) in places {
            let event =
                snapshot.event(place)?.ok_or_else(|| Error::damaged("a view's key refers to a missing event"))?;
            // The other keys of an event have their own turn.
            keys.extend(read(view, &event)?.keys().filter(|(key, _)| hash(key) == wanted).map(|(key, _)| key.to_vec()));
        }
        let now = Reader::clock(snapshot)?.restrict_to_streams(|stream| stream == view.stream);
        for key in keys {
            let (state, whole) = fold(snapshot, view, &key, None)?;
            if !has_state(snapshot, view, &key, &state)? {
                self.suspects.add(&key, None);
            }
            self.tally.add(1, |clock| match *clock == now {
                true => Ok([whole.clone()]),
                false => fold(snapshot, view, &key, Some(clock)).map(|(_, contribution)| [contribution]),
            })?;
        }
        next.map_or_else(|| self.compare_kept(snapshot, Page::default()), |next| Ok(Stage::Keys(next)))
    }

    fn compare_kept(&mut self, snapshot: &ReadSnapshot, mut page: Page) -> Result<Stage> {
        let keys = self.view.kept_keys(snapshot, &mut page)?;
        for key in &keys {
            if Reader::row(snapshot, self.view.group, key)?.is_none() && differs(snapshot, &self.view, key, None)? {
                self.suspects.add(key, None);
            }
        }
        Ok(if keys.is_empty() { Stage::Rows(None) } else { Stage::Kept(page) })
    }

    fn compare_rows(&mut self, snapshot: &ReadSnapshot, after: Option<&[u8]>) -> Result<Stage> {
        let (view, mut keys) = (&*self.view, Vec::new());
        snapshot.each_row_after(view.group, after, &mut |key, _| {
            keys.push(key.to_vec());
            Ok(keys.len() < AT_ONCE)
        })?;
        for key in &keys {
            if !is_indexed(snapshot, view, key, None)? && differs(snapshot, view, key, None)? {
                self.suspects.add(key, None);
            }
        }
        if keys.len() == AT_ONCE {
            return Ok(Stage::Rows(keys.pop()));
        }
        let lanes = snapshot.lanes(Some(view.stream))?.into_iter();
        Ok(Stage::Events(lanes.map(|(number, head)| (number, head.lane, 1, head.last.seq)).collect()))
    }

    /// Returns the rest of the lane, if there is any.
    fn compare_events(
        &mut self,
        snapshot: &ReadSnapshot,
        (number, lane, first, last): (u32, LaneKey, Seq, Seq),
    ) -> Result<Option<(u32, LaneKey, Seq, Seq)>> {
        let (view, mut count, mut end) = (&*self.view, 0, last);
        snapshot.each_event((number, &lane), (first, last), &mut |place, event| {
            for (key, _) in read(view, &event)?.keys() {
                if !is_indexed(snapshot, view, key, Some(place))? {
                    self.suspects.add(key, Some(place));
                }
            }
            count += 1;
            if count == AT_ONCE {
                end = place.seq();
            }
            Ok(count < AT_ONCE)
        })?;
        Ok((end < last).then_some((number, lane, end + 1, last)))
    }

    /// Returns the call that compares the suspects again, and stores the result.
    fn finish(self) -> impl FnMut(&mut StoreTransaction<'_, '_>) -> Result<()> + Send + 'static {
        let Walk { view, begun_ms, tally, suspects, .. } = self;
        let (keys, (check, comparisons)) = (tally.keys, tally.finish(now_ms()));
        let record = Record { walked_ms: Some(begun_ms), keys, check, comparisons, ..Record::default() };
        move |writing| {
            if !is_current(&*writing.tables, &view)? {
                return Ok(());
            }
            let mut differing = suspects.unlisted;
            for (key, unindexed) in &suspects.keys {
                differing += u64::from(differs(&*writing.tables, &view, key, *unindexed)?);
            }
            put(writing, &view, &Record { differing, ..record.clone() })
        }
    }
}

/// Folds a key from all of its events, or from those that a clock covers.
fn fold(reader: &impl Reader, view: &View, key: &[u8], clock: Option<&Clock>) -> Result<(RowState, Contribution)> {
    let (mut events, mut marks) = (Vec::new(), Vec::new());
    for Counted { fold, event } in events_of_key(reader, view, key, clock)? {
        if !is_out(reader, view.stream, &event.id, clock)? {
            events.push(fold);
            marks.push(EventMark { chain: event.chain, is_shortened: event.salt == NO_SALT });
        }
    }
    let contexts = contexts(reader, view.stream);
    let Folded { state, values, .. } = Folder { view: &view.parsed, shape: &view.shape, causality: &contexts }
        .fold_onto(view.kept_row(reader, key)?, events);
    contexts.check()?;
    Ok((state, Contribution::of_view_row(marks, &decode_key(key)?, values.as_deref())))
}

fn has_state(reader: &impl Reader, view: &View, key: &[u8], state: &RowState) -> Result<bool> {
    Ok(match reader.row(view.group, key)? {
        Some(stored) => RowState::decode(&stored).is_ok_and(|stored| stored == *state),
        None => *state == RowState::empty(&view.shape),
    })
}

/// Returns true if the view's index leads from a key to this event, or else to any.
fn is_indexed(reader: &impl Reader, view: &View, key: &[u8], event: Option<EventAddress>) -> Result<bool> {
    let (hash, mut is_indexed) = (hash(key), false);
    let range = (hash, event.unwrap_or(EventAddress(0)))..=(hash, event.unwrap_or(EventAddress(u64::MAX)));
    reader.each_keyed_in(view.group, range, &mut |_, _| {
        is_indexed = true;
        Ok(false)
    })?;
    Ok(is_indexed)
}

fn differs(reader: &impl Reader, view: &View, key: &[u8], unindexed: Option<EventAddress>) -> Result<bool> {
    if let Some(event) = unindexed.map(|place| reader.event(place)).transpose()?.flatten()
        && read(view, &event)?.reading.effect_on(key).is_some()
        && !is_indexed(reader, view, key, unindexed)?
    {
        return Ok(true);
    }
    Ok(!has_state(reader, view, key, &refold(reader, view, key, None)?.state)?)
}

/// Returns false if a view was dropped, or got other upcasts.
fn is_current(reader: &impl Reader, view: &View) -> Result<bool> {
    let is_same = |other: View| other.group == view.group && other.input.texts() == view.input.texts();
    let kept = reader.views()?.into_iter().find(|(name, _)| *name == view.name);
    kept.map_or(Ok(false), |(name, kept)| View::read(name, &kept).map(is_same))
}

fn record(reader: &impl Reader, view: &View) -> Result<Record> {
    Ok(Record::decode(&reader.meta(&meta_keys::walked(view.group))?.unwrap_or_default()))
}

fn put(writing: &mut StoreTransaction<'_, '_>, view: &View, record: &Record) -> Result<()> {
    writing.put_meta(&meta_keys::walked(view.group), record.encode().as_bytes())
}

/// Notes that the first walk through a view is due from now on.
pub fn mark_due(writing: &mut StoreTransaction<'_, '_>, view: &View) -> Result<()> {
    put(writing, view, &Record { due_since_ms: Some(now_ms()), ..Record::default() })
}

/// Does that for the views that an earlier version has built.
pub fn mark_new(writing: &mut StoreTransaction<'_, '_>) -> Result<()> {
    for view in writing.state.views.clone().0.values() {
        if record(&*writing.tables, view)? == Record::default() {
            mark_due(writing, view)?;
        }
    }
    Ok(())
}

/// Returns the views whose walk is due, the most urgent last.
fn due(snapshot: &ReadSnapshot, views: &Views, interval: Duration) -> Result<Vec<Arc<View>>> {
    let all = views.0.values().map(|view| Ok((record(snapshot, view)?, Arc::clone(view))));
    let mut all = all.collect::<Result<Vec<_>>>()?;
    all.retain(|(record, _)| record.is_due(now_ms(), interval.as_millis() as u64));
    all.sort_by_key(|(record, _)| std::cmp::Reverse(record.walked_ms));
    Ok(all.into_iter().map(|(_, view)| view).collect())
}

/// The walks of the writer thread, which rests between their steps.
pub struct Schedule {
    interval: Duration,
    directory: Option<PathBuf>,
    next_look: Instant,
    due: Vec<Arc<View>>,
    walk: Option<Walk>,
}

impl Schedule {
    pub fn new(interval: Duration, directory: Option<PathBuf>) -> Schedule {
        let next_look = Instant::now() + interval.min(Duration::from_millis(FIRST_LOOK_MS));
        Schedule { interval, directory, next_look, due: Vec::new(), walk: None }
    }

    /// Returns the time until the next step.
    pub fn pause(&self) -> Duration {
        match self.walk.is_some() || !self.due.is_empty() {
            true => Duration::ZERO,
            false => self.next_look.saturating_duration_since(Instant::now()),
        }
    }

    /// Takes a step. Returns the call that stores the result if that has completed a walk. A walk that fails stays due,
    /// and begins again after the next look.
    pub fn step(
        &mut self,
        snapshot: Result<ReadSnapshot>,
        views: &Views,
    ) -> Option<impl FnMut(&mut StoreTransaction<'_, '_>) -> Result<()> + Send + use<>> {
        self.next_look = Instant::now() + self.interval.min(Duration::from_millis(LOOK_EVERY_MS));
        let (walk, view) = match self.walk.take() {
            Some(walk) => (Some(walk), None),
            None => (None, self.due.pop()),
        };
        let step = || {
            let snapshot = snapshot?;
            let begun = view.map(|view| Walk::begin(&snapshot, view, self.directory.as_deref())).transpose()?;
            let Some(mut walk) = walk.or(begun) else {
                self.due = due(&snapshot, views, self.interval)?;
                return Ok(None);
            };
            if !is_current(&snapshot, &walk.view)? {
                return Ok(None);
            }
            if !walk.step(&snapshot)? {
                return Ok(Some(walk.finish()));
            }
            self.walk = Some(walk);
            Ok(None)
        };
        catch_corruption(step).ok().flatten()
    }
}

impl Edge {
    /// Walks through all views at once, and returns the results. An open store does that by itself every day, slowly.
    pub fn self_check(&self) -> Result<Vec<Checked>> {
        self.walk(self.shown().views.0.values().cloned().collect())?;
        self.checked()
    }

    /// Walks at once through the views whose walk is due. For programs that keep the store open only briefly.
    pub fn self_check_if_due(&self) -> Result<()> {
        self.walk(due(&self.snapshot()?, &self.shown().views, self.self_check_interval)?)
    }

    fn walk(&self, views: Vec<Arc<View>>) -> Result<()> {
        for view in views {
            let mut walk = Walk::begin(&self.snapshot()?, view, self.directory())?;
            while walk.step(&self.snapshot()?)? {}
            self.writer.call(false, walk.finish())?;
        }
        Ok(())
    }

    /// Returns the views with the results of their last walks.
    pub fn checked(&self) -> Result<Vec<Checked>> {
        let (snapshot, views) = (self.snapshot()?, self.shown().views);
        let checked = |view: &Arc<View>| {
            Ok(Checked { name: view.name.clone(), is_view: true, record: record(&snapshot, view)?, keys: Vec::new() })
        };
        views.0.values().map(checked).collect()
    }
}

#[cfg(test)]
mod tests;

//! The steps of the [self-check](crate::self_check) in a view. Keys with deferred updates are skipped, since
//! `gundb.pending` lists them.
//!
//! Unsafe: scans of the stream.

use crate::catalog;
use crate::error::Result;
use crate::log::reverts::Reverts;
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use crate::state::stream::Stream;
use crate::view::as_of::AsOf;
use crate::view::batch::{read, values_of_key};
use crate::view::build::{clock_of, is_same_state, key_texts};
use crate::view::check_cursor::{BlockCursor, EVENTS_AT_ONCE, KeyCursor, event_mark};
use crate::view::difference::{Difference, DifferingValue, Key, Problem, Scope};
use crate::view::fold::has_event_key;
use crate::view::key_index::{KeyIndex, hash};
use crate::view::merge::{self, FoldedKey, KeyEvents};
use crate::view::online_build::with_stream;
use crate::view::reducer;
use crate::view::table::ViewTable;
use gundb_core::self_check::{Contribution, EventMark, Subject, Tally, view_definition};
use gundb_core::view::{Batch, Group, ReadEvent, encode_key};
use gundb_core::{Clock, Datum, StreamId};
use gundb_site::kept::Page;
use pgrx::pg_sys::{self, Oid};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::ControlFlow;

#[derive(Default)]
pub struct Cursor {
    keys: KeyCursor,
    blocks: BlockCursor,
    /// Takes the place of `keys` if the stream has no index over the view's keys.
    index: KeyIndex,
    /// The least hash in `index` whose keys were not compared yet.
    next_hash: u64,
    kept: Page,
}

/// Returns a view as sites compare it. Nothing tells whether two sites have the same reducer, so its results are not
/// compared.
pub fn subject(view: &ViewTable) -> Subject {
    let (record, stream) = (&view.record, StreamId::of_name(&view.record.stream));
    let definition = view_definition(
        [Some(&record.columns), Some(&record.key), record.filter.as_deref()],
        [record.types.as_deref(), Some(&record.deletes), Some(&record.begins), Some(&record.upcasts)],
    );
    match record.reducer {
        Some(_) => Subject::new(stream, Some(definition)),
        None => Subject::of_view(stream, definition, &view.view),
    }
}

/// Compares the next rows with their events, through the active snapshot. Returns true if there are more.
pub fn step(view: &ViewTable, cursor: &mut Cursor, scope: Scope, found: &mut Vec<Difference>) -> Result<bool> {
    reducer::refuse_uncallable(view)?;
    with_stream(catalog::table_of(&view.record.stream)?, |relation, stream| {
        let by_key = stream.by_key.filter(|_| has_event_key(view) && !view.view.key.is_nullable());
        let step = OpenView { relation, stream, view, by_key };
        let only = match scope {
            Scope::Keys(keys) => Some(keys.iter().filter_map(|key| step.hash_of(key)).collect()),
            Scope::All(_) => None,
        };
        // SAFETY: the relation is open.
        if step.by_key.is_none() && !unsafe { cursor.index.catch_up(relation, stream, view, only.as_ref())? } {
            return Ok(true);
        }
        match scope {
            Scope::Keys(keys) => step.compare_keys(&cursor.index, keys.clone(), found).map(|()| false),
            Scope::All(tally) if !cursor.keys.is_done => step.compare_next(cursor, tally, found).map(|()| true),
            Scope::All(_) if view.kept().is_some() && !cursor.kept.is_end() => {
                let keys = view.kept_keys(&mut cursor.kept, Visibility::Snapshot)?;
                let keys = keys.iter().map(|key| values_of_key(key)).collect::<Result<_>>()?;
                step.compare_without_events(cursor, keys, found).map(|()| true)
            }
            Scope::All(_) => {
                let keys = step.keys_of_next_blocks(cursor)?;
                step.compare_without_events(cursor, keys, found)?;
                if cursor.blocks.has_more() {
                    return Ok(true);
                }
                *cursor = Cursor { index: core::mem::take(&mut cursor.index), ..Cursor::default() };
                Ok(step.by_key.is_none() && cursor.index.next_part())
            }
        }
    })
}

/// A view with its stream's table, which is open.
struct OpenView<'a> {
    relation: pg_sys::Relation,
    stream: &'a Stream,
    view: &'a ViewTable,
    /// The stream's index over the view's keys.
    by_key: Option<Oid>,
}

type Event = (ReadEvent, EventMark);

/// The events of a key that count, and their result.
type Folded = (Vec<EventMark>, FoldedKey);

impl OpenView<'_> {
    /// Compares the next keys that have events, and adds them to the digests.
    fn compare_next(&self, cursor: &mut Cursor, tally: &mut Tally, found: &mut Vec<Difference>) -> Result<()> {
        let (mut keys, mut events) = (BTreeSet::new(), Vec::new());
        if let Some(index) = self.by_key {
            // SAFETY: the relation is open.
            for (key, of_key) in unsafe { cursor.keys.next(self.relation, index, |event| self.read(event))? } {
                keys.insert(vec![key]);
                events.extend(of_key);
            }
        }
        while self.by_key.is_none() && !cursor.keys.is_done && events.len() < EVENTS_AT_ONCE {
            let hash = cursor.index.hash_from(cursor.next_hash);
            hash.map_or(Ok(()), |hash| self.add_events_of_hash(&cursor.index, hash, &mut events))?;
            match hash.and_then(|hash| hash.checked_add(1)) {
                Some(next) => cursor.next_hash = next,
                None => cursor.keys.is_done = true,
            }
        }
        keys.extend(events.iter().flat_map(|(event, _)| event.keys()).map(|(_, key)| self.texts(key)));
        let (now, folded) = (clock_of(self.stream, Visibility::Snapshot)?, self.fold(&keys, &events, None)?);
        let contributions = |folded: &[Folded]| folded.iter().map(contribution).collect::<Vec<_>>();
        tally.add(keys.len(), |clock| match *clock == now {
            true => Ok(contributions(&folded)),
            false => self.fold(&keys, &events, Some(clock.clone())).map(|folded| contributions(&folded)),
        })?;
        self.compare(keys, &folded, found)
    }

    fn keys_of_next_blocks(&self, cursor: &mut Cursor) -> Result<Vec<Vec<Datum>>> {
        let table = self.view.relation;
        // SAFETY: the relation is open while it is used, and the caller has locked it.
        let blocks = unsafe { cursor.blocks.next(pgrx::PgRelation::open(table).as_ptr()) };
        let value = |text: Option<String>| text.map_or(Datum::Null, Datum::Text);
        let rows = catalog::view_keys_in(&self.view.view, table, blocks)?;
        Ok(rows.iter().map(|row| key_texts(self.view, row).into_iter().map(value).collect()).collect())
    }

    /// Compares those of some keys that have no event at all.
    fn compare_without_events(&self, cursor: &Cursor, all: Vec<Vec<Datum>>, found: &mut Vec<Difference>) -> Result<()> {
        let mut keys = BTreeSet::new();
        for key in all.iter().map(|key| self.texts(key)) {
            let mut is_settled = false;
            if let Some(index) = self.by_key {
                self.each_of_key(index, &key, |_| {
                    is_settled = true;
                    ControlFlow::Break(())
                })?;
            } else {
                // A key that no event can have belongs to the first part.
                let hash = self.hash_of(&key).unwrap_or(0);
                is_settled = !cursor.index.is_in_part(hash) || cursor.index.hash_from(hash) == Some(hash);
            }
            keys.extend((!is_settled).then_some(key));
        }
        let may_have_rows = self.view.view.key.0.is_empty() || self.view.kept().is_some();
        let folded = if may_have_rows { self.fold(&keys, &[], None)? } else { Vec::new() };
        self.compare(keys, &folded, found)
    }

    fn compare_keys(&self, index: &KeyIndex, keys: BTreeSet<Key>, found: &mut Vec<Difference>) -> Result<()> {
        let mut events = Vec::new();
        match self.by_key {
            Some(index) => keys.iter().try_for_each(|key| {
                self.each_of_key(index, key, |event| {
                    events.push(self.read(event));
                    ControlFlow::Continue(())
                })
            })?,
            None => {
                let hashes = keys.iter().filter_map(|key| self.hash_of(key)).collect::<BTreeSet<_>>();
                hashes.into_iter().try_for_each(|hash| self.add_events_of_hash(index, hash, &mut events))?;
            }
        }
        let folded = self.fold(&keys, &events, None)?;
        self.compare(keys, &folded, found)
    }

    fn read(&self, event: &Stored) -> Event {
        (read(self.view, event), event_mark(event))
    }

    fn each_of_key(&self, index: Oid, key: &Key, mut found: impl FnMut(&Stored) -> ControlFlow<()>) -> Result<()> {
        let which = EventScan::Key { index, key: &key[0] };
        // SAFETY: the relation is open.
        unsafe { scan::walk(self.relation, which, Visibility::Snapshot, |event| Ok(found(event))) }
    }

    fn add_events_of_hash(&self, index: &KeyIndex, wanted: u64, events: &mut Vec<Event>) -> Result<()> {
        let found = |event: &Stored| {
            let (event, mark) = self.read(event);
            events.extend(event.restricted(|key| hash(key) == wanted).map(|event| (event, mark)));
        };
        // SAFETY: the relation is open.
        unsafe { index.each_event(self.relation, self.stream, wanted, found) }
    }

    /// Returns None for a key that no event can have.
    fn encoded(&self, key: &Key) -> Option<Vec<u8>> {
        let parts = self.view.view.key.0.iter().zip(key);
        let key = parts.map(|(part, text)| part.read(text).ok());
        Some(encode_key(&key.collect::<Option<Vec<_>>>()?))
    }

    fn hash_of(&self, key: &Key) -> Option<u64> {
        self.encoded(key).map(|key| hash(&key))
    }

    /// Folds keys from all of their events, or from those that a clock covers.
    fn fold(&self, keys: &BTreeSet<Key>, events: &[Event], clock: Option<Clock>) -> Result<Vec<Folded>> {
        let OpenView { relation, stream, view, .. } = *self;
        let past = AsOf::new(view, stream, clock)?;
        let (taken, mut batch) = (past.events(relation), Batch::of_all(&view.view.key));
        events.iter().filter(|(event, _)| taken.take(&event.mark)).for_each(|(event, _)| batch.insert(event.clone()));
        for bytes in keys.iter().filter(|_| view.kept().is_some()).filter_map(|key| self.encoded(key)) {
            batch.group(bytes.clone(), values_of_key(&bytes)?);
        }
        let reverts = Reverts::of_stream(relation, stream, Visibility::Snapshot, move |mark| taken.take(mark))?;
        let marks = events.iter().map(|(event, mark)| (event.mark, *mark)).collect::<HashMap<_, _>>();
        let (mut keys, mut counting) = (Vec::new(), BTreeMap::new());
        // SAFETY: the relation is open.
        let folded = unsafe {
            reverts.remove_from(&mut batch)?;
            for (bytes, Group { key, events, .. }) in batch.groups {
                let events = past.settled(relation, &bytes, events)?;
                counting.insert(bytes.clone(), events.iter().filter_map(|one| marks.get(&one.mark).copied()).collect());
                keys.push(KeyEvents::all(bytes, key, events));
            }
            merge::fold_keys(past.source(relation), keys)?.keys
        };
        Ok(folded.into_iter().map(|key| (counting.remove(&key.bytes).unwrap_or_default(), key)).collect())
    }

    /// Compares the rows and states of keys with the folded ones. The other keys should have no row.
    fn compare(&self, mut keys: BTreeSet<Key>, folded: &[Folded], found: &mut Vec<Difference>) -> Result<()> {
        let (view, late) = (self.view, catalog::late_keys(self.view.number)?);
        keys.retain(|key| late.is_empty() || self.encoded(key).is_none_or(|key| !late.contains(&key)));
        if keys.is_empty() {
            return Ok(());
        }
        let folded = folded.iter().map(|(_, one)| (self.texts(&one.key), one)).collect::<HashMap<_, _>>();
        let values_of = |key: &Key| folded.get(key).and_then(|one| one.values.as_ref());
        let key_columns = view.view.key.0.iter().enumerate().map(|(at, part)| {
            keys.iter()
                .map(|key| part.read(&key[at]).map_or_else(|_| Some(key[at].clone()), |it| it.sql_text()))
                .collect()
        });
        let columns = (0..view.view.columns.0.len())
            .map(|at| keys.iter().map(|key| values_of(key).and_then(|values| values[at].sql_text())).collect());
        let rows =
            catalog::view_rows_beside(&view.view, view.relation, &key_columns.chain(columns).collect::<Vec<_>>())?;
        let states =
            catalog::states_in_snapshot(view.number, &Vec::from_iter(folded.values().map(|one| &one.bytes[..])))?;
        for (key, row) in keys.into_iter().zip(rows) {
            let problem = match (row, values_of(&key)) {
                (None, None) => None,
                (None, Some(_)) => Some(Problem::Missing),
                (Some(_), None) => Some(Problem::Surplus),
                (Some(row), Some(_)) => self.differing_values(row),
            };
            let stored = |one: &FoldedKey| states.get(&one.bytes).map_or(&[][..], Vec::as_slice);
            let is_state_wrong = folded.get(&key).is_some_and(|one| !is_same_state(view, stored(one), &one.state));
            let problem = problem.or(is_state_wrong.then_some(Problem::State));
            found.extend(problem.map(|problem| Difference { key, problem }));
        }
        Ok(())
    }

    fn differing_values(&self, row: Vec<catalog::ValuePair>) -> Option<Problem> {
        let columns = self.view.view.columns.0.iter().zip(row).filter(|(_, [here, by_events])| here != by_events);
        let values =
            columns.map(|(column, [here, by_events])| DifferingValue { column: column.name.clone(), here, by_events });
        Some(values.collect::<Vec<_>>()).filter(|values| !values.is_empty()).map(Problem::Values)
    }

    fn texts(&self, key: &[Datum]) -> Key {
        self.view.view.key.0.iter().zip(key).map(|(part, value)| part.text(value)).collect()
    }
}

fn contribution((events, folded): &Folded) -> Contribution {
    Contribution::of_view_row(events.clone(), &folded.key, folded.values.as_deref())
}

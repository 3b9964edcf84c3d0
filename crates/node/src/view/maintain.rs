//! Maintenance of views when events are stored. [`gundb_core::view::Batch`] decides which rows merge the new events,
//! and which are folded again from all events of their key.

use gundb_core::fold::{EventPosition, FoldEvent, RowState};
use gundb_core::view::{Batch, Folded, Folder, Lookup, ReadEvent, Update};
use gundb_core::view_warnings::Misspellings;
use gundb_core::view_warnings::ignored::{self, Notes};
use gundb_core::{Event, LaneKey, StreamId};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::store::meta_keys;
use crate::store::reader::{Reader, kept_entries};
use crate::store::tables::{EventAddress, hash, keyed_bytes};
use crate::store::transaction::{EventSource, StoreTransaction};
use crate::view::folding::{contexts, is_out, living, refold_judging};
use crate::view::reading::{read, read_checking, reverts, take_ignored};
use crate::view::{View, contested, notes};

/// Stored events, as core looks them up.
struct Stored<'a, L> {
    reader: &'a L,
    view: &'a View,
    /// True if the stream has reverts.
    is_reverting: bool,
    /// True if the new events have new ids.
    are_fresh: bool,
}

impl<L: Reader> Lookup for Stored<'_, L> {
    type Error = Error;

    fn events(&mut self, id: &Uuid) -> Result<Vec<ReadEvent>> {
        self.reader.events_of_id(self.view.stream, id)?.iter().map(|(_, event)| read(self.view, event)).collect()
    }

    fn is_reverted(&mut self, id: &Uuid) -> Result<bool> {
        Ok(self.is_reverting && is_out(self.reader, self.view.stream, id, None)?)
    }

    fn is_repeated(&mut self, id: &Uuid) -> Result<bool> {
        Ok(!self.are_fresh && self.reader.places_of_id(id)?.len() > 1)
    }
}

/// Updates the views of a stream with newly stored events.
pub fn maintain(
    writing: &mut StoreTransaction<'_, '_>,
    stream: StreamId,
    events: &[(EventAddress, &Event)],
    whose: EventSource,
) -> Result<()> {
    if events.iter().any(|(_, event)| reverts(event).is_some()) && writing.state.reverting.insert(stream) {
        writing.tables.meta.insert(meta_keys::has_reverts(stream).as_str(), [].as_slice())?;
    }
    let is_reverting = writing.state.reverting.contains(&stream);
    let views = writing.state.views.clone();
    for view in views.of_stream(stream) {
        let mut batch = Batch::default();
        let mut found = Misspellings::default();
        for (place, event) in events {
            let event = read_checking(view, event, Some(&mut found))?;
            for (key, _) in event.keys() {
                writing.tables.keyed.insert(&keyed_bytes(view.group, hash(key), *place), ())?;
            }
            batch.insert(event);
        }
        note_ignored(writing, view, found)?;
        for event in &batch.left_out {
            leave_out(writing, view, &event.mark, &event.reason, whose)?;
        }
        let mut stored = Stored { reader: &*writing.tables, view, is_reverting, are_fresh: whose.are_fresh() };
        let late = view.kept().map(|kept| kept.late_reverts(kept_entries(stored.reader), &mut stored, &batch.reverts));
        for (key, update) in batch.decide(&mut stored)? {
            match update {
                Update::Merge(events) => merge(writing, view, &key, events, whose)?,
                Update::Refold(_) => fold_again(writing, view, &key, whose)?,
            }
        }
        for (name, id) in late.transpose()?.unwrap_or_default() {
            writing.put_meta(&meta_keys::kept(&name), id.as_bytes())?;
        }
    }
    Ok(())
}

/// Updates the views of a stream after events were replaced, each by the one beside it.
pub fn replace(
    writing: &mut StoreTransaction<'_, '_>,
    stream: StreamId,
    changes: &[(EventAddress, &Event, &Event)],
) -> Result<()> {
    let views = writing.state.views.clone();
    for view in views.of_stream(stream) {
        let mut batch = Batch::default();
        for (place, before, after) in changes {
            let (before, after) = (read(view, before)?, read(view, after)?);
            if before == after {
                continue;
            }
            writing.tables.left_out.remove((view.group, place.0))?;
            for (key, values) in before.keys() {
                writing.tables.keyed.remove(&keyed_bytes(view.group, hash(key), *place))?;
                batch.group(key.to_vec(), values.to_vec());
            }
            for (key, _) in after.keys() {
                writing.tables.keyed.insert(&keyed_bytes(view.group, hash(key), *place), ())?;
            }
            batch.insert(after);
        }
        for event in &batch.left_out {
            leave_out(writing, view, &event.mark, &event.reason, EventSource::Others)?;
        }
        for key in batch.groups.keys() {
            fold_again(writing, view, key, EventSource::Others)?;
        }
    }
    Ok(())
}

/// Merges events into the stored state of a key.
fn merge(
    writing: &mut StoreTransaction<'_, '_>,
    view: &View,
    key: &[u8],
    events: Vec<FoldEvent>,
    whose: EventSource,
) -> Result<()> {
    let reader = &*writing.tables;
    let mut state = match reader.row(view.group, key)? {
        Some(bytes) => RowState::decode(&bytes)?,
        None => RowState::empty(&view.shape),
    };
    if view.shape.has_members() {
        notes::assume(reader, view, key, &mut state, &events)?;
    }
    let contexts = contexts(reader, view.stream);
    let folder = Folder { view: &view.parsed, shape: &view.shape, causality: &contexts };
    let mut is_contested = view.shape.has_conflicts() && state.is_contested_by(&events, &contexts);
    let folded = folder.merge(state, events, |_, others| {
        is_contested = true;
        let mut events = living(reader, view, key, None)?;
        events.retain(|event| !others.contains(&event.mark));
        Ok::<_, Error>(events)
    })?;
    contexts.check()?;
    drop(contexts);
    if view.shape.has_conflicts() && folded.state.exists() && (is_contested || !folded.left_out.is_empty()) {
        contested::note(writing, view, key, true)?;
    }
    put(writing, view, key, folded, whose)
}

/// Folds a key from all of its events, and stores its state.
pub fn fold_again(writing: &mut StoreTransaction<'_, '_>, view: &View, key: &[u8], whose: EventSource) -> Result<()> {
    if view.shape.has_members() {
        notes::clear(writing, view, key)?;
    }
    let (folded, is_contested) = refold_judging(writing.tables, view, key)?;
    if view.shape.has_conflicts() {
        contested::note(writing, view, key, is_contested)?;
    }
    put(writing, view, key, folded, whose)
}

/// Records that a view cannot fold an event. For a strict view, fails if the event is being appended here.
fn leave_out(
    writing: &mut StoreTransaction<'_, '_>,
    view: &View,
    mark: &EventPosition,
    reason: &str,
    whose: EventSource,
) -> Result<()> {
    if view.definition.strict && matches!(whose, EventSource::Own { .. }) {
        return Err(Error::new(Kind::Invalid, format!("view \"{}\" cannot fold the event: {reason}", view.name))
            .hint("Correct the event, or create the view without --strict, which leaves such events out."));
    }
    let place = address_of(writing, view, mark)?;
    writing.tables.left_out.insert((view.group, place.0), reason)?;
    Ok(())
}

/// Removes events from the index of a view, and from those that it leaves out.
pub fn unindex(writing: &mut StoreTransaction<'_, '_>, view: &View, events: &[ReadEvent]) -> Result<()> {
    for event in events {
        let place = address_of(writing, view, &event.mark)?;
        writing.tables.left_out.remove((view.group, place.0))?;
        for (key, _) in event.keys() {
            writing.tables.keyed.remove(&keyed_bytes(view.group, hash(key), place))?;
        }
    }
    Ok(())
}

fn address_of(writing: &StoreTransaction<'_, '_>, view: &View, mark: &EventPosition) -> Result<EventAddress> {
    let lane = LaneKey { site: mark.site, stream: view.stream, lane: mark.lane };
    let number = writing.state.lanes.get(&lane).map(|(number, _)| *number);
    let place = number.and_then(|number| EventAddress::new(number, mark.seq));
    place.ok_or_else(|| Error::damaged("an event of a view has no lane"))
}

/// Stores the state of a key, and the events that it lacks.
fn put(
    writing: &mut StoreTransaction<'_, '_>,
    view: &View,
    key: &[u8],
    folded: Folded,
    whose: EventSource,
) -> Result<()> {
    for (mark, reason) in folded.left_out {
        leave_out(writing, view, &mark, &reason, whose)?;
    }
    notes::put(writing, view, key, &folded.state)?;
    // A view without a key has its row even without events.
    if folded.state == RowState::empty(&view.shape) && !view.parsed.key.0.is_empty() {
        writing.tables.row.remove((view.group, key))?;
    } else {
        writing.tables.row.insert((view.group, key), folded.state.encode().as_slice())?;
    }
    Ok(())
}

/// Notes the events that a view was found to ignore.
pub fn note_ignored(writing: &mut StoreTransaction<'_, '_>, view: &View, mut found: Misspellings) -> Result<()> {
    if found.is_empty() {
        return Ok(());
    }
    let found = take_ignored(&writing.state.definitions, view, &mut found)?;
    let noted = ignored_notes(&*writing.tables, view)?;
    let new = ignored::new_notes(&noted, &found, |id| is_out(&*writing.tables, view.stream, id, None))?;
    if new.is_empty() {
        return Ok(());
    }
    writing.put_meta(&meta_keys::ignored(view.group), &serde_json::to_vec(&(&noted | &new)).map_err(Error::damaged)?)
}

/// Returns the notes of the events that a view has ignored.
pub fn ignored_notes(reader: &impl Reader, view: &View) -> Result<Notes> {
    let stored = reader.meta(&meta_keys::ignored(view.group))?;
    stored.map_or(Ok(Notes::new()), |bytes| serde_json::from_slice(&bytes).map_err(Error::damaged))
}

//! Decides which keys of a view merge new events into their state, which are folded again from all of their events, and
//! why.
//!
//! Invariants: a reverted event does not count. An id is one event: that of its first dot in total order, with the keys
//! and effects found there. So the keys to fold again are those of the events that a revert removes or restores, and
//! those of ids that have several dots; [`Folder`](super::Folder) finds the others when it merges.
//!
//! A site reads events and states, locks, and writes. [`Lookup`] is all that the decision needs from it.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use uuid::Uuid;

use super::key::Key;
use super::reading::{Reading, RowEffect};
use crate::datum::Datum;
use crate::fold::{Appended, EventPosition, FoldEvent, RefoldReason};

/// A stored event as a view reads it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadEvent {
    /// Id of the event.
    pub id: Uuid,
    /// Position of the event.
    pub mark: EventPosition,
    /// Effect of the event on the view.
    pub reading: Reading,
}

/// Lookup of stored events by id. The events of the batch are stored already.
pub trait Lookup {
    /// Error of a lookup.
    type Error;

    /// Returns the stored events with this id.
    fn events(&mut self, id: &Uuid) -> Result<Vec<ReadEvent>, Self::Error>;

    /// Returns true if the event with this id is reverted.
    fn is_reverted(&mut self, id: &Uuid) -> Result<bool, Self::Error>;

    /// Returns true if several stored events have this id.
    fn is_repeated(&mut self, id: &Uuid) -> Result<bool, Self::Error> {
        Ok(self.events(id)?.len() > 1)
    }
}

/// New events as a view reads them, grouped by key.
#[derive(Debug, Clone, Default)]
pub struct Batch {
    /// Events by encoded key. Keys ascend, so that all sites lock them in the same order.
    pub groups: BTreeMap<Vec<u8>, Group>,
    /// Number of effects on rows that were added, which the batch's memory grows with.
    pub effects: usize,
    /// Number of events, or elements of arrays, without a key.
    pub skipped: u64,
    /// Events that the view cannot read.
    pub left_out: Vec<LeftOut>,
    /// Reverts, which say which events of the view do not count.
    pub reverts: Vec<Revert>,
    /// Events that belong to no key. If such an id has other dots, their keys must be folded again.
    pub keyless: Vec<(Uuid, EventPosition)>,
}

/// New events of a key.
#[derive(Debug, Clone)]
pub struct Group {
    /// Values of the key.
    pub key: Vec<Datum>,
    /// Events that count.
    pub events: Vec<Appended>,
    /// Positions of the events that were removed because they are reverted.
    pub reverted: Vec<EventPosition>,
}

/// An event that a view leaves out, because it cannot read it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeftOut {
    /// Id of the event.
    pub id: Uuid,
    /// Position of the event.
    pub mark: EventPosition,
    /// Key of the event, if it can be read.
    pub key: Option<Vec<Datum>>,
    /// Reason for leaving out the event.
    pub reason: String,
}

/// An event that reverts another one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Revert {
    /// Id of the revert.
    pub id: Uuid,
    /// Position of the revert.
    pub mark: EventPosition,
    /// Id of the event that it reverts, which may be a revert too.
    pub of: Uuid,
}

/// Effect of reverts on a view.
#[derive(Debug, Clone, Default)]
pub struct Reverted {
    /// Keys that must be folded again.
    pub keys: BTreeMap<Vec<u8>, RevertedKey>,
    /// Events without a key that the reverts remove or restore.
    pub keyless: Vec<EventPosition>,
}

/// Reasons for folding a key again because of reverts.
#[derive(Debug, Clone, Default)]
pub struct RevertedKey {
    /// The reverts.
    pub reverts: BTreeSet<EventPosition>,
    /// Events of the key that the reverts remove or restore, with their ids.
    pub events: BTreeMap<EventPosition, Uuid>,
}

/// Way to bring a key up to date.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Update {
    /// Merge these events into the key's state.
    Merge(Vec<FoldEvent>),
    /// Fold the key again from all of its events.
    Refold(RefoldReason),
}

impl Batch {
    /// Returns a batch for all events of a view. It has the key whose row exists without events, if there is one.
    pub fn of_all(key: &Key) -> Batch {
        let mut batch = Batch::default();
        key.total().map(|total| batch.group(total, Vec::new()));
        batch
    }

    /// Adds an event.
    pub fn insert(&mut self, event: ReadEvent) {
        self.insert_where(event, |_| true);
    }

    /// Adds an event, without its effects on the rows whose encoded keys `fits` does not accept.
    pub fn insert_where(&mut self, event: ReadEvent, mut fits: impl FnMut(&[u8]) -> bool) {
        let ReadEvent { id, mark, reading } = event;
        match reading {
            Reading::Reverts(of) => return self.reverts.push(Revert { id, mark, of }),
            Reading::Event { rows, skipped } => {
                self.skipped += skipped;
                if !rows.is_empty() {
                    for RowEffect { key, bytes, effect } in rows.into_iter().filter(|row| fits(&row.bytes)) {
                        self.effects += 1;
                        self.group(bytes, key).events.push(Appended { id, mark, effect });
                    }
                    return;
                }
            }
            Reading::LeftOut { key, error } => {
                self.left_out.push(LeftOut { id, mark, key, reason: error.to_string() });
            }
            Reading::NoKey => self.skipped += 1,
            Reading::NotTaken => {}
        }
        self.keyless.push((id, mark));
    }

    /// Returns the group of a key. If it is missing, it is added without events.
    pub fn group(&mut self, bytes: Vec<u8>, key: Vec<Datum>) -> &mut Group {
        self.groups.entry(bytes).or_insert_with(|| Group { key, events: Vec::new(), reverted: Vec::new() })
    }

    /// Removes reverted events. Their keys stay, even without events.
    pub fn remove_reverted<E>(&mut self, mut is_reverted: impl FnMut(&Uuid) -> Result<bool, E>) -> Result<(), E> {
        for group in self.groups.values_mut() {
            for event in std::mem::take(&mut group.events) {
                match is_reverted(&event.id)? {
                    true => group.reverted.push(event.mark),
                    false => group.events.push(event),
                }
            }
        }
        for event in std::mem::take(&mut self.left_out) {
            if !is_reverted(&event.id)? {
                self.left_out.push(event);
            }
        }
        Ok(())
    }

    /// Returns the keys to fold again because of the batch's reverts, and adds their groups. Events that the view
    /// leaves out again are added too.
    pub fn apply_reverts<L: Lookup>(&mut self, lookup: &mut L) -> Result<Reverted, L::Error> {
        let mut reverted = Reverted::default();
        let mut restored = Batch::default();
        let mut keys_of: BTreeMap<Uuid, BTreeSet<Vec<u8>>> = BTreeMap::new();
        for revert in &self.reverts {
            let id = original(revert.of, |id| Ok(lookup.events(id)?.iter().find_map(ReadEvent::reverts)))?;
            let keys = match keys_of.entry(id) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => {
                    let mut keys = BTreeSet::new();
                    for event in lookup.events(&id)? {
                        if event.reverts().is_some() {
                            continue;
                        }
                        for (key, _) in event.keys() {
                            reverted.keys.entry(key.to_vec()).or_default().events.insert(event.mark, id);
                            keys.insert(key.to_vec());
                        }
                        reverted.keyless.extend(event.reading.rows().is_empty().then_some(event.mark));
                        restored.insert(event);
                    }
                    entry.insert(keys)
                }
            };
            for key in keys.iter() {
                reverted.keys.entry(key.clone()).or_default().reverts.insert(revert.mark);
            }
        }
        restored.remove_reverted(|id| lookup.is_reverted(id))?;
        self.left_out.append(&mut restored.left_out);
        for (bytes, group) in restored.groups {
            self.group(bytes, group.key);
        }
        Ok(reverted)
    }

    /// Decides how to bring each key up to date, and removes all events with a key from the batch.
    pub fn decide<L: Lookup>(&mut self, lookup: &mut L) -> Result<BTreeMap<Vec<u8>, Update>, L::Error> {
        self.remove_reverted(|id| lookup.is_reverted(id))?;
        let reverted = self.apply_reverts(lookup)?.keys.into_keys();
        let mut updates: BTreeMap<_, _> = reverted.map(|key| (key, Update::Refold(RefoldReason::Reverted))).collect();
        let events = self.groups.values().flat_map(|group| &group.events).map(|event| event.id);
        let others = self.reverts.iter().map(|revert| revert.id).chain(self.keyless.iter().map(|(id, _)| *id));
        for id in events.chain(others).collect::<BTreeSet<_>>() {
            if lookup.is_repeated(&id)? {
                for (key, _) in lookup.events(&id)?.iter().flat_map(ReadEvent::keys) {
                    updates.entry(key.to_vec()).or_insert(Update::Refold(RefoldReason::SameId));
                }
            }
        }
        for (key, Group { events, .. }) in std::mem::take(&mut self.groups) {
            if !events.is_empty() {
                updates.entry(key).or_insert_with(|| Update::Merge(fold_events(events)));
            }
        }
        Ok(updates)
    }
}

impl ReadEvent {
    /// Returns the key of each row that the event affects: encoded, and its values.
    pub fn keys(&self) -> impl Iterator<Item = (&[u8], &[Datum])> {
        self.reading.rows().iter().map(|row| (row.bytes.as_slice(), row.key.as_slice()))
    }

    /// Returns the event with only the rows whose encoded keys `fits` accepts. None if there are none.
    pub fn restricted(mut self, fits: impl Fn(&[u8]) -> bool) -> Option<ReadEvent> {
        let Reading::Event { rows, .. } = &mut self.reading else { return None };
        rows.retain(|row| fits(&row.bytes));
        (!rows.is_empty()).then_some(self)
    }

    /// Returns the id of the event that this one reverts.
    pub fn reverts(&self) -> Option<Uuid> {
        match self.reading {
            Reading::Reverts(of) => Some(of),
            _ => None,
        }
    }
}

/// Follows the id of a revert to the event that is reverted in the end, and returns any other id as it is. `reverts`
/// returns the id that the revert with a given id reverts.
pub fn original<E>(mut id: Uuid, mut reverts: impl FnMut(&Uuid) -> Result<Option<Uuid>, E>) -> Result<Uuid, E> {
    // The id of a revert is derived from the id that it reverts, so there is no cycle.
    while let Some(of) = reverts(&id)? {
        id = of;
    }
    Ok(id)
}

/// Returns the event that all stored events with one id, in total order, count as. None if it does not affect
/// this key.
pub fn as_one<'a>(events: impl IntoIterator<Item = &'a ReadEvent>, key: &[u8]) -> Option<FoldEvent> {
    let mut events = events.into_iter();
    let ReadEvent { mark, reading, .. } = events.next()?;
    let effect = reading.effect_on(key)?.clone();
    Some(FoldEvent { mark: *mark, others: events.map(|event| event.mark).collect(), effect })
}

/// Converts events to the form that folds take. Each id must have only one dot.
pub fn fold_events(events: Vec<Appended>) -> Vec<FoldEvent> {
    events.into_iter().map(|event| FoldEvent::new(event.mark, event.effect)).collect()
}

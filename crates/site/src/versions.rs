//! The versions of keys at a site that drops events. It counts the dropped events of each key, under the key's hash.
//!
//! Invariants: dropping changes no version that is known. A version is known only if the site has counted all events in
//! the stream's holes. An order to forget a key deletes its count.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::hole::{Hole, dropped_by};
use gundb_core::log::Log;
use gundb_core::retention::Removal;
use gundb_core::{Event, StreamId};
use uuid::Uuid;

use crate::Backend;

/// Maximum keys of a stream that get a count, so that a stream with ever new keys does not fill the disk.
pub const KEYS_MAX: u64 = 100_000;
/// The entry with the number of all events that were counted, with a key or without.
const EVENTS: i64 = 0;
/// The entry with the number of keys that have got a count. It exceeds [`KEYS_MAX`] once one was left out.
const KEYS: i64 = 1;
/// Number of ids whose events are in memory at once.
const IDS_AT_ONCE: usize = 100;

/// Numbers of dropped events by their entries.
pub type Counts = BTreeMap<i64, u64>;

/// The reason why the version of a key is not known.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum UnknownVersion {
    /// The events of a hole never came here, belong to a table, or were dropped by a release before 0.5.0.
    #[error("this site does not keep all events of the stream, and has not counted the others")]
    Uncounted,
    /// The key has no count, and some keys were left out.
    #[error("this site does not keep all events of the stream, and has counted those of only {KEYS_MAX} keys")]
    TooManyKeys,
}

/// Returns the entry of a key, which is negative.
pub fn entry_of(stream: StreamId, key: &str) -> i64 {
    let (high, low) = Uuid::new_v5(&stream.0, key.as_bytes()).as_u64_pair();
    (high ^ low).cast_signed() | i64::MIN
}

/// Returns the number of a key's events that lie in the stream's holes. `counts` reads some entries.
pub fn dropped<E>(
    holes: &[Hole],
    key: &str,
    counts: impl FnOnce(&[i64]) -> Result<Counts, E>,
) -> Result<Result<u64, UnknownVersion>, E> {
    let Some(hole) = holes.first() else { return Ok(Ok(0)) };
    if !holes.iter().all(Hole::is_taken) {
        return Ok(Err(UnknownVersion::Uncounted));
    }
    let entry = entry_of(hole.anchor.stream, key);
    let counts = counts(&[EVENTS, KEYS, entry])?;
    let in_holes = dropped_by(holes, &holes.iter().map(Hole::last).collect());
    Ok(match counts.get(&entry) {
        _ if counts.get(&EVENTS) != Some(&in_holes) => Err(UnknownVersion::Uncounted),
        None if counts.get(&KEYS) > Some(&KEYS_MAX) => Err(UnknownVersion::TooManyKeys),
        count => Ok(count.copied().unwrap_or(0)),
    })
}

/// Returns the counts to store when the events of a removal are deleted, which have these ids.
pub(crate) fn after<B: Backend>(site: &B, removal: &Removal, ids: &[Uuid]) -> Result<Counts, B::Error> {
    let stream = removal.first.dot.stream;
    let log = &*site.log()?;
    let goes = |event: &Event| (removal.first.dot..removal.anchor.dot).contains(&event.dot);
    let mut going = Counts::new();
    for ids in ids.chunks(IDS_AT_ONCE) {
        let (gone, copies): (Vec<_>, Vec<_>) =
            log.events_of_ids(stream, &ids.iter().copied().collect())?.into_iter().partition(goes);
        // An id counts once, with the last of its copies.
        let staying = BTreeSet::from_iter(copies.iter().map(|copy| (copy.id, &copy.key)));
        for key in gone.iter().filter(|one| !staying.contains(&(one.id, &one.key))).flat_map(|one| &one.key) {
            *going.entry(entry_of(stream, key)).or_default() += 1;
        }
    }
    let mut counts = site.dropped_counts(stream, &Vec::from_iter(going.keys().copied().chain([EVENTS, KEYS])))?;
    let mut keys = counts.get(&KEYS).copied().unwrap_or(0);
    for (entry, events) in going {
        keys += u64::from(!counts.contains_key(&entry));
        if keys <= KEYS_MAX || counts.contains_key(&entry) {
            *counts.entry(entry).or_default() += events;
        }
    }
    counts.insert(KEYS, keys);
    *counts.entry(EVENTS).or_default() += ids.len() as u64;
    Ok(counts)
}

/// Deletes the counts of keys that are forgotten, by whose hashes a guess of them could be confirmed.
pub(crate) fn forget<B: Backend>(site: &mut B, stream: StreamId, keys: &[String]) -> Result<(), B::Error> {
    let entries = Vec::from_iter(keys.iter().map(|key| entry_of(stream, key)));
    let stored = site.in_snapshot(|| site.dropped_counts(stream, &entries))?;
    if stored.is_empty() {
        Ok(())
    } else {
        site.set_dropped_counts(stream, &stored.into_keys().map(|entry| (entry, 0)).collect())
    }
}

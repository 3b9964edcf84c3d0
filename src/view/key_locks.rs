//! Locks the keys that a batch changes, adds the updates that were deferred for them, and finds the keys that must be
//! folded again because one of their ids has several dots.
//!
//! Must hold: repeated ids and deferred updates of a key are looked up under its lock; if a busy key is skipped, its
//! events are filed as deferred.

use crate::catalog::{self, LateEvent};
use crate::error::Result;
use crate::pg::attempt::AttemptError;
use crate::pg::scan::{self, EventScan, Visibility};
use crate::state::deferred::DeferredWork;
use crate::state::stream::Stream;
use crate::state::{shared, transaction};
use crate::view::batch::{add_where, shown};
use crate::view::deferred;
use crate::view::duplicate_ids::{self, Occurrence, Probe};
use crate::view::fold::{Origin, Source};
use crate::view::reverts::AffectedKey;
use crate::view::states::{Busy, States};
use crate::view::subtraction::Judge;
use crate::view::table::ViewTable;
use gundb_core::fold::{Appended, EventPosition, RowState};
use gundb_core::view::{Batch, Group};
use gundb_core::{Datum, Dot, StreamId};
use pgrx::pg_sys;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use uuid::Uuid;

/// A locked key, and the events for it.
pub struct LockedKey {
    pub key: Vec<Datum>,
    pub events: Vec<Appended>,
    /// Its state as stored.
    pub state: Vec<u8>,
    /// True if the key must be folded again from all of its events.
    pub again: bool,
    /// Its state without the events that the batch reverts, if they could be subtracted.
    pub reduced: Option<RowState>,
}

impl LockedKey {
    pub fn new(key: Vec<Datum>, events: Vec<Appended>, state: Vec<u8>, again: bool) -> LockedKey {
        LockedKey { key, events, state, again, reduced: None }
    }
}

/// The keys to be changed.
#[derive(Default)]
pub struct LockedKeys {
    pub keys: BTreeMap<Vec<u8>, LockedKey>,
    /// Events that had been deferred for these keys.
    pub waited: BTreeSet<Dot>,
    /// Events whose ids are in doubt. File them after their keys are folded: folding takes entries off the list.
    pub in_doubt: Vec<LateEvent>,
}

/// Returns whether the stream may already hold ids of events from `origin`. Own events can only repeat an id that the
/// user gave, and only if events of other sites are applied in this run: ids that were there earlier were found at the
/// append.
pub fn may_repeat(origin: Origin) -> Result<bool> {
    Ok(origin != Origin::Own || transaction::with(|t| t.gave_ids) && shared::database()?.running().applies())
}

/// Context of a batch, besides the events of its keys.
pub struct BatchContext<'a> {
    pub origin: Origin,
    /// Events without a key, by id.
    pub keyless: &'a [(Uuid, EventPosition)],
    /// Keys to fold again because of reverts, even if no events come to them.
    pub reverted: &'a BTreeMap<Vec<u8>, AffectedKey>,
    /// True if these are all keys of the batch, so that none has been folded with its events yet.
    pub is_whole: bool,
}

/// Locks the keys of a batch, and returns them with all events to fold in.
///
/// # Safety
/// The relation of `source` is open.
pub unsafe fn lock(
    source: Source,
    states: &mut States,
    groups: BTreeMap<Vec<u8>, Group>,
    context: &BatchContext,
) -> Result<LockedKeys> {
    let Source { relation, stream, view, .. } = source;
    let busy = if context.origin == Origin::Applied { Busy::Left } else { Busy::Awaited };
    if busy == Busy::Awaited {
        view.await_rows(groups.values().map(|group| group.key.as_slice()))?;
    }
    let mut found = states.lock(&groups.keys().map(Vec::as_slice).collect::<Vec<_>>(), busy)?;
    let mut taken = LockedKeys::default();
    let mut left: BTreeMap<Vec<u8>, Group> = BTreeMap::new();
    let mut removed = Vec::new();
    for (bytes, mut group) in groups {
        match found.remove(&bytes) {
            Some(state) => {
                removed.append(&mut group.reverted);
                taken.keys.insert(bytes, LockedKey::new(group.key, group.events, state, false));
            }
            None => drop(left.insert(bytes, group)),
        }
    }
    let database = shared::database()?;
    let asks = may_repeat(context.origin)?;
    let mut keyless = if asks { context.keyless.to_vec() } else { Vec::new() };
    let mut late_ids = BTreeSet::new();
    if database.deferred(DeferredWork::ViewUpdates).may_exist() {
        late_ids = unsafe { take_late(relation, stream, view, &mut taken, &mut keyless)? };
    }
    let had_late = !taken.waited.is_empty() || taken.keys.values().any(|locked| locked.again);
    let (mut ids, mut late) = (BTreeSet::new(), Vec::new());
    if asks || !late_ids.is_empty() || !keyless.is_empty() {
        let mut probe = unsafe { Probe::begin(relation, stream) };
        ids = look_at_locked(&mut probe, stream, &mut taken, context, |id| asks || late_ids.contains(id));
        let others = left.values().flat_map(|group| &group.events).map(|event| event.id);
        ids.extend(others.filter(|id| asks && probe.occurrence(id) == Occurrence::Repeated));
        ids.extend(look_at_keyless(&mut probe, stream, keyless, &mut late));
    }
    if !(ids.is_empty() && context.reverted.is_empty()) {
        if context.is_whole && context.origin != Origin::Retried && !had_late && view.shape.is_additive() {
            unsafe { avoid_refolds(source, &mut taken, context, removed, &mut ids)? };
        }
        let reverted = taken.keys.iter_mut().filter(|(bytes, _)| context.reverted.contains_key(*bytes));
        reverted.for_each(|(_, locked)| locked.again |= locked.reduced.is_none());
    }
    for (bytes, (key, dot)) in unsafe { keys_of_repeated(relation, stream, view, ids)? } {
        if let Some(locked) = taken.keys.get_mut(&bytes) {
            locked.again = true;
        } else if let Some(state) = states.lock(&[&bytes], Busy::Left)?.remove(&bytes) {
            taken.keys.insert(bytes, LockedKey::new(key, Vec::new(), state, true));
        } else {
            late.push(once_more(bytes, &key, dot));
        }
    }
    late.extend(left.iter().flat_map(|(bytes, group)| updates(stream.id, bytes, group, context.reverted, &busy_key())));
    if !late.is_empty() {
        defer(view, &late)?;
    }
    taken.keys.retain(|_, locked| locked.again || locked.reduced.is_some() || !locked.events.is_empty());
    Ok(taken)
}

/// Subtracts reverted events from the states of an additive view, and takes equal copies out of the batch and out of
/// `repeated`. `removed` are events of the batch that are reverted already.
unsafe fn avoid_refolds(
    source: Source,
    taken: &mut LockedKeys,
    context: &BatchContext,
    removed: Vec<EventPosition>,
    repeated: &mut BTreeSet<Uuid>,
) -> Result<()> {
    let new = taken.keys.values().flat_map(|locked| &locked.events).map(|event| event.mark).chain(removed).collect();
    // SAFETY: the caller's promise.
    let (judge, mut probe) = unsafe { (Judge::new(source, &new)?, Probe::begin(source.relation, source.stream)) };
    let mut ignored = BTreeSet::new();
    for id in repeated.clone() {
        let copy = judge.equal_copy(&mut probe, id)?;
        if let Some(copy) = copy.filter(|copy| copy.keys().all(|(key, _)| taken.keys.contains_key(key))) {
            repeated.remove(&id);
            ignored.insert(copy.mark);
        }
    }
    for (bytes, locked) in &mut taken.keys {
        let affected = context.reverted.get(bytes);
        if let Some(affected) = affected {
            locked.reduced = judge.without_reverted(&mut probe, (bytes, &locked.state), affected)?;
        }
        let is_reverted = |dot| affected.is_some_and(|affected| affected.events.contains_key(&dot));
        locked.events.retain(|event| !ignored.contains(&event.mark) && !is_reverted(event.mark.dot(source.stream.id)));
    }
    Ok(())
}

/// Returns the repeated ids among the events of locked keys and the events reverted there. A key with an id in doubt is
/// folded again now, and checked once more in any case: another key may have the id by then.
fn look_at_locked(
    probe: &mut Probe,
    stream: &Stream,
    taken: &mut LockedKeys,
    context: &BatchContext,
    asked: impl Fn(&Uuid) -> bool,
) -> BTreeSet<Uuid> {
    let mut ids = BTreeSet::new();
    for (bytes, locked) in &mut taken.keys {
        let events = locked.events.iter().map(|event| (event.mark.dot(stream.id), event.id));
        let reverted = context.reverted.get(bytes).into_iter().flat_map(|affected| affected.events.clone());
        for (dot, id) in events.chain(reverted).filter(|(_, id)| asked(id)) {
            match probe.occurrence(&id) {
                Occurrence::Once => {}
                Occurrence::Repeated => drop(ids.insert(id)),
                Occurrence::InDoubt => {
                    locked.again = true;
                    taken.in_doubt.push(once_more(bytes.clone(), &locked.key, dot));
                }
            }
        }
    }
    ids
}

/// Returns the repeated ids among events without a key. Ids in doubt are filed under no key, to be checked once more.
pub fn look_at_keyless(
    probe: &mut Probe,
    stream: &Stream,
    keyless: Vec<(Uuid, EventPosition)>,
    late: &mut Vec<LateEvent>,
) -> BTreeSet<Uuid> {
    let mut ids = BTreeSet::new();
    for (id, mark) in keyless {
        match probe.occurrence(&id) {
            Occurrence::Once => {}
            Occurrence::Repeated => drop(ids.insert(id)),
            Occurrence::InDoubt => {
                let dot = mark.dot(stream.id);
                late.push(LateEvent { key: NO_KEY, shown: String::new(), dot, again: true, why: for_its_id() });
            }
        }
    }
    ids
}

/// The key under which events without a key are filed. Real keys have at least one byte.
pub const NO_KEY: Vec<u8> = Vec::new();

/// Defers events whose keys cannot take them now.
pub fn defer(view: &ViewTable, late: &[LateEvent]) -> Result<()> {
    transaction::defer_work(shared::database()?, DeferredWork::ViewUpdates);
    catalog::insert_late(view.number, late)
}

/// Returns the entries that defer the update of a key: for its events, and for the reverts that concern it.
pub fn updates(
    stream: StreamId,
    key: &[u8],
    group: &Group,
    reverted: &BTreeMap<Vec<u8>, AffectedKey>,
    why: &AttemptError,
) -> Vec<LateEvent> {
    let shown = shown(&group.key);
    let entry = |(dot, again)| LateEvent { key: key.to_vec(), shown: shown.clone(), dot, again, why: why.clone() };
    let dots = group.events.iter().map(|event| (event.mark.dot(stream), false));
    let again = reverted.get(key).into_iter().flat_map(AffectedKey::dots);
    dots.chain(again.map(|dot| (dot, true))).map(entry).collect()
}

fn busy_key() -> AttemptError {
    AttemptError { reason: "the key was locked when the event arrived".to_owned(), sqlstate: "55P03".to_owned() }
}

/// Returns an entry that has a key checked once more because of an event.
pub fn once_more(key: Vec<u8>, shown_key: &[Datum], dot: Dot) -> LateEvent {
    LateEvent { key, shown: shown(shown_key), dot, again: true, why: for_its_id() }
}

/// The reason shown for a key that is checked once more because of a repeated id.
fn for_its_id() -> AttemptError {
    AttemptError { reason: "the event's id may exist more than once".to_owned(), sqlstate: "55P03".to_owned() }
}

/// Keys of events with repeated ids, each with the dot of such an event.
pub type Repeated = BTreeMap<Vec<u8>, (Vec<Datum>, Dot)>;

/// Returns the keys of all events that have these ids.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn keys_of_repeated(
    relation: pg_sys::Relation,
    stream: &Stream,
    view: &ViewTable,
    ids: BTreeSet<Uuid>,
) -> Result<Repeated> {
    let mut repeated = Repeated::new();
    for id in ids {
        let events = unsafe { duplicate_ids::events_of_id(relation, stream, view, id, Visibility::Latest)? };
        let keys = events.iter().flat_map(|event| event.keys().map(|key| (key, event.mark.dot(stream.id))));
        repeated.extend(keys.map(|((bytes, key), dot)| (bytes.to_vec(), (key.to_vec(), dot))));
    }
    Ok(repeated)
}

/// Takes the deferred updates of the locked keys off the list and adds their events. Events filed under no key are
/// added to `keyless`. Returns the ids of the events added to keys.
unsafe fn take_late(
    relation: pg_sys::Relation,
    stream: &Stream,
    view: &ViewTable,
    taken: &mut LockedKeys,
    keyless: &mut Vec<(Uuid, EventPosition)>,
) -> Result<BTreeSet<Uuid>> {
    let mut ids = BTreeSet::new();
    for (bytes, locked) in &mut taken.keys {
        let late = deferred::take(view.number, bytes, |_| true)?;
        locked.again |= !late.again.is_empty() && *bytes != NO_KEY;
        let mut batch = Batch::default();
        for dot in late.missing.union(&late.again) {
            let which =
                EventScan::Lane { index: stream.primary_key, site: dot.site, lane: dot.lane, after: dot.seq - 1 };
            unsafe {
                scan::walk(relation, which, Visibility::Latest, |event| {
                    add_where(&mut batch, view, event, |key| key == bytes.as_slice());
                    Ok(ControlFlow::Break(()))
                })?;
            }
        }
        if *bytes == NO_KEY {
            keyless.append(&mut batch.keyless);
        }
        for event in batch.groups.remove(bytes).into_iter().flat_map(|group| group.events) {
            ids.insert(event.id);
            locked.events.push(event);
        }
        taken.waited.extend(late.missing);
    }
    Ok(ids)
}

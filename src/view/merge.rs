//! Merges a batch of events into the rows of a view: locks the keys' states in order, folds, and has states and rows
//! written.
//!
//! Must hold: keys are locked before anything of them is read, and in ascending order; an event that cannot be folded
//! is left out and harms no other; state and row are written together.

use crate::catalog::{self, LateEvent, LeftOut, Tried};
use crate::error::{Error, Failure, Result, internal, state};
use crate::log::reverts::Reverts;
use crate::pg::scan::Visibility;
use crate::pg::spi::Mode;
use crate::state::stream::Stream;
use crate::state::transaction;
use crate::view::batch::{key_text, left_out_records, shown};
use crate::view::constraint_errors::{Groups, Refusable};
use crate::view::contexts::contexts;
use crate::view::fast_path;
use crate::view::fold::{Counted, Origin, Source, encoded, held_events, held_events_of, is_noted};
use crate::view::key_locks::{self, BatchContext, LockedKey};
use crate::view::left_out;
use crate::view::notes::Notes;
use crate::view::reducer_merge;
use crate::view::reverts::{AffectedKey, Lookup};
use crate::view::states::{Busy, States};
use crate::view::table::ViewTable;
use crate::view::write::{self, Changed, NewRow};
use gundb_core::fold::{EventPosition, FoldEvent, FoldValue, RowState};
use gundb_core::view::{self, Batch, Folded, Group, fold_events};
use gundb_core::{Datum, Dot};
use pgrx::pg_sys;
use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

/// The events to fold into a key.
pub struct KeyEvents {
    pub bytes: Vec<u8>,
    pub key: Vec<Datum>,
    /// The state as it is stored.
    pub stored: Vec<u8>,
    /// The state to go on from, if reverted events were subtracted from the stored one.
    pub reduced: Option<RowState>,
    pub events: Vec<FoldEvent>,
    /// True if these are all events of the key that count, so that the state begins anew.
    pub are_all: bool,
}

impl KeyEvents {
    /// All events of a key that count.
    pub fn all(bytes: Vec<u8>, key: Vec<Datum>, events: Vec<FoldEvent>) -> KeyEvents {
        KeyEvents { bytes, key, stored: Vec::new(), reduced: None, events, are_all: true }
    }
}

/// The result of folding a key.
pub struct FoldedKey {
    pub bytes: Vec<u8>,
    pub key: Vec<Datum>,
    /// The state as it was stored.
    pub stored: Vec<u8>,
    /// The new state, encoded.
    pub state: Vec<u8>,
    /// The new row, if there is one.
    pub values: Option<Vec<FoldValue>>,
    /// True if there was a row before.
    pub existed: bool,
    pub notes: Notes,
}

/// The results of folding several keys.
#[derive(Default)]
pub struct FoldedKeys {
    pub keys: Vec<FoldedKey>,
    /// Events that could not be folded.
    pub left_out: Vec<LeftOut>,
    /// Events whose ids another transaction may be storing too. Their keys must be checked once more.
    pub in_doubt: Vec<LateEvent>,
    /// Keys that may have conflicts now.
    pub contested: Vec<String>,
}

/// Merges a batch into a view. Returns how many of the `tried` events could not be folded this time either.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn merge(
    relation: pg_sys::Relation,
    stream: &Stream,
    view: &ViewTable,
    mut batch: Batch,
    origin: Origin,
    tried: &BTreeMap<Dot, Tried>,
) -> Result<usize> {
    left_out::report_ignored(view, origin == Origin::Own)?;
    let nothing = BTreeSet::new();
    let source = Source { relation, stream, view, counted: Counted::Brought { but: &nothing } };
    let may_be_late = origin != Origin::Own || transaction::with(|t| t.gave_ids);
    let reverted = unsafe { settle_reverts(source, &mut batch, may_be_late)? };
    let Batch { mut groups, left_out, keyless, .. } = batch;
    let left_out = left_out_records(stream.id, left_out);
    let fails = view.strict && origin == Origin::Own;
    if fails && let Some(first) = left_out.first() {
        return Err(refusal(view, first)?);
    }
    if !groups.is_empty() {
        view.hold()?;
    }
    if reverted.is_empty() {
        fast_path::merge(source, &mut groups, origin)?;
    }
    let key_count = groups.len();
    // Only appenders are warned: nobody waits for retries or for events of other sites.
    let told = (origin == Origin::Own && tried.is_empty() && !fails).then(|| RefCell::new(BTreeMap::new()));
    let tell = |left_out: &[LeftOut]| {
        if let Some(told) = &told {
            told.borrow_mut().extend(left_out.iter().map(|left_out| (left_out.dot, left_out.reason.clone())));
        }
    };
    tell(&left_out);
    let count = |left_out: &[LeftOut]| left_out.iter().filter(|left_out| tried.contains_key(&left_out.dot)).count();
    // File these events at once: folding one key may require folding others again, which must leave them out.
    catalog::insert_left_out(view.number, &left_out, false, tried)?;
    let merge = |groups: Groups, to_come: &BTreeSet<Dot>| {
        let source = Source { counted: Counted::Brought { but: to_come }, ..source };
        // If a row is refused, this is rolled back, and the revert is left out instead.
        for affected in groups.keys().filter_map(|key| reverted.get(key)) {
            catalog::delete_left_out(view.number, &affected.left_out)?;
        }
        let context =
            BatchContext { origin, keyless: &keyless, reverted: &reverted, is_whole: groups.len() == key_count };
        let mut states = None;
        let mut taken = key_locks::LockedKeys::default();
        if !groups.is_empty() || !keyless.is_empty() && key_locks::may_repeat(origin)? {
            let open = states.insert(States::open(view.number)?);
            taken = unsafe { key_locks::lock(source, open, groups, &context)? };
        }
        let anew = taken.keys.iter().filter(|(_, locked)| locked.again && stream.has_orders);
        let anew = anew.map(|(bytes, _)| bytes.clone()).collect::<Vec<_>>();
        let mut folded = unsafe { fold_locked(source, taken.keys)? };
        folded
            .in_doubt
            .retain(|late| taken.in_doubt.iter().all(|other| (&other.key, other.dot) != (&late.key, late.dot)));
        folded.in_doubt.append(&mut taken.in_doubt);
        if fails && let Some(first) = folded.left_out.iter().find(|left_out| !taken.waited.contains(&left_out.dot)) {
            return Err(refusal(view, first)?);
        }
        if let Some(states) = &mut states {
            write::store(view, states, &folded.changed)?;
        }
        catalog::note_contested(view.relation, stream.id, &folded.contested)?;
        if !anew.is_empty() {
            // A key that was forgotten must not stay in its state's row.
            catalog::delete_empty_states(view.number, &anew)?;
        }
        if !folded.in_doubt.is_empty() {
            key_locks::defer(view, &folded.in_doubt)?;
        }
        catalog::insert_left_out(view.number, &folded.left_out, false, tried)?;
        tell(&folded.left_out);
        Ok(count(&folded.left_out))
    };
    let refuse = |refused: &[LeftOut]| {
        catalog::insert_left_out(view.number, refused, true, tried)?;
        tell(refused);
        Ok(count(refused))
    };
    // For events of other sites and deferred updates, the caller defers the whole batch if a row is refused.
    let brings = origin == Origin::Own || !tried.is_empty();
    let waits_itself = brings && !fails && !groups.is_empty() && view.can_refuse()?;
    let refusable = Refusable { view, stream: stream.id, reverts: &reverted, merge, refuse };
    let left = match waits_itself {
        true if view.view.has_several_rows() => refusable.take_by_row(groups, &tell)?,
        true => refusable.take(groups, &nothing)?,
        false => merge(groups, &nothing)?,
    };
    if let Some(told) = told {
        left_out::warn_of_appended(view, &told.into_inner())?;
    }
    // Earlier events that were folded again are no news.
    view.misspellings.borrow_mut().clear();
    Ok(count(&left_out) + left)
}

/// The changes that a batch makes to a view, not yet written.
pub struct Merged {
    pub changed: Vec<Changed>,
    /// Events that could not be folded.
    pub left_out: Vec<LeftOut>,
    /// See [`FoldedKeys::in_doubt`].
    pub in_doubt: Vec<LateEvent>,
    /// See [`FoldedKeys::contested`].
    pub contested: Vec<String>,
    /// Number of rows added, minus rows removed.
    pub growth: i64,
}

/// Locks the states of a batch's keys, which no other session uses, and folds the events into them. Keys in `again` are
/// folded from all of their events that count. Writes nothing yet.
///
/// # Safety
/// The relation of `source` is open.
pub unsafe fn fold_in(
    source: Source,
    states: &mut States,
    groups: BTreeMap<Vec<u8>, Group>,
    again: &BTreeSet<Vec<u8>>,
) -> Result<Merged> {
    let mut found = states.lock(&groups.keys().map(Vec::as_slice).collect::<Vec<_>>(), Busy::Awaited)?;
    let keys = groups.into_iter().map(|(bytes, Group { key, events, .. })| {
        let state = found.remove(&bytes).unwrap_or_default();
        let again = again.contains(&bytes);
        (bytes, LockedKey::new(key, events, state, again))
    });
    unsafe { fold_locked(source, keys.collect()) }
}

/// Folds events into locked keys.
unsafe fn fold_locked(source: Source, keys: BTreeMap<Vec<u8>, LockedKey>) -> Result<Merged> {
    let mut doubtful = Vec::new();
    let anew = keys.iter().filter(|(_, locked)| locked.again);
    let anew = anew.map(|(bytes, locked)| (bytes.clone(), locked.key.clone())).collect();
    let mut anew = unsafe { held_events(source, anew, None, &BTreeSet::new(), &mut doubtful)? };
    let keys = keys.into_iter().map(|(bytes, LockedKey { key, events, state: stored, again: are_all, reduced })| {
        let events = anew.remove(&bytes).unwrap_or_else(|| fold_events(events));
        KeyEvents { bytes, key, stored, reduced, events, are_all }
    });
    let FoldedKeys { keys, left_out, mut in_doubt, contested } = unsafe { fold_keys(source, keys.collect())? };
    in_doubt.append(&mut doubtful);
    let mut merged = Merged { changed: Vec::new(), left_out, in_doubt, contested, growth: 0 };
    for FoldedKey { bytes, key, stored, state, values, existed, notes } in keys {
        if state == stored && !notes.clears_members() {
            continue;
        }
        merged.growth += i64::from(values.is_some()) - i64::from(existed);
        let row = (existed || values.is_some()).then_some(NewRow { key, values });
        merged.changed.push(Changed { key: bytes, state, row, notes });
    }
    Ok(merged)
}

/// Folds events into keys.
///
/// # Safety
/// The relation of `source` is open.
pub unsafe fn fold_keys(source: Source, keys: Vec<KeyEvents>) -> Result<FoldedKeys> {
    let Source { stream, view, .. } = source;
    if let Some(reducer) = &view.record.reducer {
        return unsafe { reducer_merge::fold_keys(source, reducer, keys) };
    }
    let mut all = FoldedKeys::default();
    let contexts = contexts(stream.id);
    let folder = view.folder(&contexts);
    for KeyEvents { bytes, key, stored, reduced, events, are_all } in keys {
        let mut before = if stored.is_empty() {
            RowState::empty(&view.shape)
        } else {
            RowState::decode(&stored).map_err(|error| internal(format!("a view's state is damaged: {error}")))?
        };
        let notes = Notes::before(view, &bytes, &mut before, (!are_all).then_some(&events))?;
        let (existed, is_noted) = (view.view.has_row(&before), is_noted(view));
        let mut is_contested = is_noted && (are_all || before.is_contested_by(&events, &contexts));
        let Folded { state, values, left_out } = match are_all {
            true => folder.fold_onto(view.kept_row(&bytes, source.counted.visibility())?, events),
            false => folder.merge(reduced.unwrap_or(before), events, |_, others| {
                is_contested = is_noted;
                let others = others.iter().map(|mark| mark.dot(stream.id)).collect();
                unsafe { held_events_of(source, (&bytes, &key), None, &others, &mut all.in_doubt) }
            })?,
        };
        contexts.check()?;
        // The order of writes was judged with those that are left out.
        if state.exists() && (is_contested || is_noted && !left_out.is_empty()) {
            all.contested.push(key_text(&key));
        }
        let left_out = left_out.into_iter().map(|(mark, reason)| (mark, reason, "22003".into()));
        all.leave_out(stream, &key, left_out);
        let (notes, state) = (notes.after(view, &state), encoded(view, &state));
        all.keys.push(FoldedKey { bytes, key, stored, state, values, existed, notes });
    }
    Ok(all)
}

impl FoldedKeys {
    /// Adds events of a key that could not be folded, each with the reason and its SQLSTATE.
    pub fn leave_out(
        &mut self,
        stream: &Stream,
        key: &[Datum],
        left_out: impl Iterator<Item = (EventPosition, String, Cow<'static, str>)>,
    ) {
        self.left_out.extend(left_out.map(|(mark, reason, sqlstate)| LeftOut {
            key: Some(shown(key)),
            dot: mark.dot(stream.id),
            reason,
            sqlstate,
        }));
    }
}

/// Removes reverted events from a batch, and adds the keys of events that reverts in the batch take out or bring back.
/// These keys must be folded again. They are returned with the reverts that concern them, and with those of the events
/// that were left out, which the fold takes off the list. `may_be_late`: a revert may have come before the event that
/// it reverts. Reverts that are left out do not count.
///
/// # Safety
/// The relation of `source` is open.
pub unsafe fn settle_reverts(
    source: Source,
    batch: &mut Batch,
    may_be_late: bool,
) -> Result<BTreeMap<Vec<u8>, AffectedKey>> {
    let Source { relation, stream, view, counted } = source;
    if batch.reverts.is_empty() && !(may_be_late && catalog::holds_reverts(&stream.name)?) {
        return Ok(BTreeMap::new());
    }
    let waiting = catalog::left_out_dots(view.number, Mode::Latest)?.into_iter().collect::<BTreeSet<_>>();
    let counts = counted.rule(stream)?;
    let shown = |mark: &EventPosition| counts(&mark.dot(stream.id)) && !waiting.contains(&mark.dot(stream.id));
    let reverts = Reverts::LookedUp { relation, stream, at: Visibility::Latest, shown: Box::new(shown) };
    if may_be_late {
        unsafe { reverts.remove_from(batch)? };
    }
    if batch.reverts.is_empty() {
        return Ok(BTreeMap::new());
    }
    catalog::note_reverts(&stream.name)?;
    let mut lookup = Lookup { relation, stream, view, reverts };
    // A build meets reverts whose own transactions note them.
    if let (Some(kept), Counted::Brought { .. }) = (view.kept(), counted) {
        for (name, id) in kept.late_reverts(catalog::kept_now, &mut lookup, &batch.reverts)? {
            catalog::put_kept(&name, id.as_bytes())?;
        }
    }
    let view::Reverted { keys, keyless } = batch.apply_reverts(&mut lookup)?;
    let ended = keyless.iter().map(|mark| mark.dot(stream.id)).filter(|dot| waiting.contains(dot)).collect::<Vec<_>>();
    catalog::delete_left_out(view.number, &ended)?;
    batch.left_out.retain(|event| counts(&event.mark.dot(stream.id)));
    Ok(keys.into_iter().map(|(bytes, key)| (bytes, AffectedKey::new(stream, key, &waiting))).collect())
}

/// The error of a strict view for an event that it cannot fold.
fn refusal(view: &ViewTable, left_out: &LeftOut) -> Result<Failure> {
    let label = catalog::table_label(view.relation)?;
    Ok(Error::new(state::CANNOT_FOLD, format!("view {label} cannot fold the event"))
        .because(&left_out.reason)
        .hint("Correct the event, or create the view without strict, which leaves such events pending.")
        .into())
}

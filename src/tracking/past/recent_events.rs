//! The parts of a key's history that are enough for its row or its conflicts, so that neither costs more with age.
//!
//! A *clean delete* is one whose author had seen every earlier event of the key. No event before it counts again,
//! unless a later event reverts one or repeats its id. Whatever is in doubt is read from the whole history, and debug
//! builds compare the results for histories of moderate length.
//!
//! Unsafe: the stream's table.

use crate::error::Result;
use crate::pg::index;
use crate::pg::scan::{self, EventScan, Scan, Stored};
use crate::tracking::past::histories::{Histories, RawChange};
use crate::view::contexts;
use crate::view::duplicate_ids::{Occurrence, Probe};
use core::ops::ControlFlow;
use gundb_core::Hlc;
use gundb_core::fold::{Causality, EventPosition};
use gundb_core::tracked::{Action, Change, DELETED, UPDATED};
use pgrx::pg_sys::Oid;
use std::collections::{BTreeMap, BTreeSet};

/// Number of events from which a search for the recent ones pays, which looks at each lane. Tests search with fewer.
const MANY: usize = if cfg!(debug_assertions) { 4 } else { 32 };
/// Number of events up to which debug builds compare a result with that of the whole history.
const COMPARED_MAX: usize = 40;
/// Maximum number of deletes that are examined for a clean one.
const DELETES_MAX: usize = 4;

impl Histories<'_> {
    /// Returns true if a result for this key is to be compared with that of its whole history.
    pub fn is_compared(&self, key: &str) -> Result<bool> {
        Ok(cfg!(debug_assertions) && self.first_marks(key, COMPARED_MAX)?.len() < COMPARED_MAX)
    }

    /// Returns the changes of a key that has a row, without the updates before a stamp and without lives that have
    /// ended. Inserts before the stamp may lack their values. None if the whole history is needed.
    pub fn recent_changes(&self, key: &str, from: Hlc) -> Result<Option<Vec<Change>>> {
        let Some(index) = self.stream.by_key_but_updates else { return Ok(None) };
        let mut changes = self.read(EventScan::KeyFrom { index: self.by_key, key, from })?;
        // A revert at this site writes the row from all its events, also from those that the row was lacking.
        if !self.stand_alone(&changes) {
            return Ok(None);
        }
        let mut earlier = self.others_than_updates(EventScan::Key { index, key }, from, MANY, Hlc::MAX)?;
        // The only insert of a row that exists must be valid. Of several, only the data can tell.
        let is_enough = |events: &[RawChange]| {
            let counting = events.iter().filter(|event| event.kind != DELETED && self.counts(&event.decode()));
            !events.iter().any(RawChange::lacks_data)
                || counting.count() == 1 && changes.iter().all(|change| matches!(change.action, Action::Update(_)))
        };
        if earlier.len() == MANY || !is_enough(&earlier) {
            let since = |delete| EventScan::KeyFrom { index: self.by_key_and_stamp(), key, from: delete };
            let last_life = self.clean_delete(key, from, from)?.map(|delete| {
                let skimmed = self.others_than_updates(since(delete), from, usize::MAX, Hlc::MAX)?;
                if is_enough(&skimmed) {
                    Ok(skimmed)
                } else {
                    self.others_than_updates(since(delete), from, usize::MAX, Hlc::MIN)
                }
            });
            earlier = match last_life.transpose()? {
                Some(life) if self.stand_alone(&Vec::from_iter(life.iter().map(RawChange::decode))) => life,
                _ => self.others_than_updates(EventScan::Key { index, key }, from, usize::MAX, Hlc::MIN)?,
            };
        }
        changes.extend(earlier.iter().map(RawChange::decode));
        Ok(Some(changes))
    }

    /// Returns the stamp of a long history's last clean delete, and the changes from there on. The events from
    /// `new_since` on have just arrived; those that are left out have no conflict.
    pub fn last_lives(&self, key: &str, new_since: Hlc) -> Result<Option<(Hlc, Vec<Change>)>> {
        if self.first_marks(key, MANY)?.len() < MANY {
            return Ok(None);
        }
        let Some(from) = self.clean_delete(key, Hlc::MAX, new_since)? else { return Ok(None) };
        let changes = self.read(EventScan::KeyFrom { index: self.by_key, key, from })?;
        Ok(self.stand_alone(&changes).then_some((from, changes)))
    }

    /// Returns true if the events of a key from a stamp on may be in conflict with any.
    pub fn is_contested_since(&self, key: &str, from: Hlc) -> Result<bool> {
        let mut changes = Vec::new();
        self.skim(EventScan::KeyFrom { index: self.by_key, key, from }, |event| {
            changes.push(RawChange::of(event).decode());
            true
        })?;
        Ok(self.are_contested(self.last_before(key, from)?, changes.iter()))
    }

    /// Returns changes that have all conflicts of a key. `since` is the stamp in its notes: of two events that are in
    /// conflict, the later one is not before it.
    pub fn contested_changes(&self, key: &str, since: Option<Hlc>) -> Result<Vec<Change>> {
        let Some(recent) = since.map(|since| self.concurrent_updates(key, since)).transpose()?.flatten() else {
            return self.changes(key);
        };
        if self.is_compared(key)? {
            let conflicts = |changes| {
                let history = self.history(changes);
                let all = history.conflicts(|_| false).into_iter();
                Vec::from_iter(all.map(|one| (one.kind, one.winner.id, one.other.id, one.other_value)))
            };
            assert_eq!(conflicts(recent.clone()), conflicts(self.changes(key)?), "recent conflicts of row {key}");
        }
        Ok(recent)
    }

    /// Returns the updates from a stamp on, those that their authors may not have known, and the insert of their row.
    /// None if anything else may matter to conflicts.
    fn concurrent_updates(&self, key: &str, since: Hlc) -> Result<Option<Vec<Change>>> {
        if !self.is_undivided() || self.first_marks(key, MANY)?.len() < MANY {
            return Ok(None);
        }
        let mut firsts = BTreeMap::new();
        let mut from = since;
        for change in self.read(EventScan::KeyFrom { index: self.by_key, key, from: since })? {
            from = from.min(change.delayed_since().unwrap_or(from));
            let first = firsts.entry((change.mark.site, change.mark.lane.run())).or_insert(change.mark);
            first.epoch = first.epoch.min(change.mark.epoch);
        }
        for first in firsts.values() {
            from = from.min(self.first_unseen(first)?);
        }
        let Some(changes) = self.recent_changes(key, from)? else { return Ok(None) };
        let (recent, earlier) = changes.split_at(changes.partition_point(|change| change.mark.hlc >= from));
        let Some(insert) = earlier.iter().max_by_key(|change| change.mark) else { return Ok(None) };
        let is_in_turn = !self.are_contested(None, earlier.iter()) && matches!(insert.action, Action::Insert(_));
        let is_its_update = |change: &Change| {
            matches!(change.action, Action::Update(_))
                && change.clash.is_none()
                && !self.tracked.is_counter_of_stranger(change)
                && self.contexts.happened_before(&insert.mark, &change.mark)
        };
        let is_enough = is_in_turn && recent.iter().all(is_its_update) && !self.have_same_number(recent);
        Ok(is_enough.then_some(changes))
    }

    /// Returns whether updates of two runs give a column one number. Only the value before them tells whether that is a
    /// conflict. Of a quiet column, only the last update of each run counts.
    fn have_same_number(&self, updates: &[Change]) -> bool {
        let (mut runs, mut quiet) = (BTreeMap::new(), BTreeSet::new());
        updates.iter().rev().any(|change| {
            let run = (change.mark.site, change.mark.lane.run());
            change.write().iter().flat_map(|write| &write.values).any(|(column, value)| {
                let gundb_core::Json::Number(number) = value else { return false };
                (!self.tracked.is_quiet(column) || quiet.insert((column, run)))
                    && *runs.entry((column, number.as_str())).or_insert(run) != run
            })
        })
    }

    /// Returns the stamp of a key's last clean delete before a stamp, if the events between `plain_from` and the delete
    /// are plain.
    fn clean_delete(&self, key: &str, before: Hlc, plain_from: Hlc) -> Result<Option<Hlc>> {
        if self.cut.is_some() || !self.is_undivided() {
            return Ok(None);
        }
        let mut end = before;
        for _ in 0..DELETES_MAX {
            let mut last = None;
            self.skim(EventScan::KeyBefore { index: self.by_key_and_stamp(), key, before: end }, |event| {
                last = (event.kind == DELETED).then(|| RawChange::of(event).decode());
                last.is_none()
            })?;
            let Some(delete) = last else { break };
            end = delete.mark.hlc;
            let from = self.first_unseen(&delete.mark)?.min(plain_from);
            let mut doubtful = Vec::new();
            self.skim(EventScan::KeyFrom { index: self.by_key, key, from }, |event| {
                doubtful.extend((event.mark < delete.mark).then(|| RawChange::of(event).decode()));
                event.mark.hlc <= end
            })?;
            let is_seen = |one: &Change| one.is_plain() && self.contexts.happened_before(&one.mark, &delete.mark);
            if delete.is_plain() && doubtful.iter().all(is_seen) {
                return Ok(Some(end));
            }
        }
        Ok(None)
    }

    /// Returns a stamp before which an event's author had seen all events that the stream has here.
    fn first_unseen(&self, mark: &EventPosition) -> Result<Hlc> {
        let seen = contexts::seen(&mark.epoch_id(), self.stream.id)?.unwrap_or_default();
        // SAFETY: the relation is open.
        unsafe {
            let mut scan = Scan::begin(self.relation, self.stream.primary_key, self.at)?;
            let unseen = scan.heads().into_iter().filter_map(|(site, lane, head)| {
                let next = seen.get(site, self.stream.id, lane) + 1;
                let is_unseen = next <= head.seq && (site, lane.run()) != (mark.site, mark.lane.run());
                is_unseen.then(|| scan.event_from(&site, lane, next).map_or(Hlc::MIN, |first| first.hlc))
            });
            Ok(unseen.fold(mark.hlc, Hlc::min))
        }
    }

    /// Returns the least stamp of the events at a clock's dots. None if one is missing.
    pub fn least_stamp(&self, dots: &gundb_core::Clock) -> Result<Option<Hlc>> {
        // SAFETY: the relation is open.
        unsafe {
            let mut scan = Scan::begin(self.relation, self.stream.primary_key, self.at)?;
            Ok(dots.iter().map(|dot| Some(scan.event(&dot.site, dot.lane, dot.seq)?.hlc)).min().flatten())
        }
    }

    /// Returns true if none of these changes reverts another, or may share its id with another.
    fn stand_alone(&self, changes: &[Change]) -> bool {
        // SAFETY: the relation is open.
        let mut probe = unsafe { Probe::begin(self.relation, self.stream) };
        changes.iter().all(|change| change.action != Action::Revert && probe.occurrence(&change.id) == Occurrence::Once)
    }

    /// Returns true if no site has begun the table apart.
    fn is_undivided(&self) -> bool {
        let declarations = &self.tracked.declarations;
        declarations.origin.is_some_and(|origin| declarations.origins().all(|other| other == origin))
    }

    /// Returns the smallest index over (key, hlc) that has all events other than updates.
    fn by_key_and_stamp(&self) -> Oid {
        self.stream.by_key_but_updates.filter(|index| index::width(*index) == 2).unwrap_or(self.by_key)
    }

    /// Returns the first events of a scan that are before a stamp and no updates.
    fn others_than_updates(
        &self,
        which: EventScan,
        before: Hlc,
        count_max: usize,
        data_from: Hlc,
    ) -> Result<Vec<RawChange>> {
        let mut events = Vec::new();
        let found = |event: &Stored| {
            events.extend((event.mark.hlc < before && event.kind != UPDATED).then(|| RawChange::of(event)));
            Ok(goes_on(events.len() < count_max))
        };
        // SAFETY: the relation is open.
        unsafe { scan::skim(self.relation, which, self.at, data_from, found) }.map(|()| events)
    }

    /// Passes events without large data to `found`, until it returns false.
    fn skim(&self, which: EventScan, mut found: impl FnMut(&Stored) -> bool) -> Result<()> {
        // SAFETY: the relation is open.
        unsafe { scan::skim(self.relation, which, self.at, Hlc::MAX, |event| Ok(goes_on(found(event)))) }
    }
}

fn goes_on(is_wanted: bool) -> ControlFlow<()> {
    if is_wanted { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
}

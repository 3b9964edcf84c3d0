//! Turns changed rows into events: compares each row as it was with what stands now.
//!
//! A row is the same as long as its key and scope are. So a change of either is a row deleted and another inserted, and
//! a row that is deleted and inserted again is updated.
//!
//! Unsafe: tuples.

use crate::catalog::{self, RowEvent};
use crate::error::{Result, internal};
use crate::pg::boundary::{check_interrupts, warning_with_hint};
use crate::settings;
use crate::state::changes::{First, Origin, TableChanges};
use crate::state::partitions::Tid;
use crate::state::step::ChangedRow;
use crate::state::transaction;
use crate::tracking::capture::moves::mover::Move;
use crate::tracking::capture::moves::trail::Place;
use crate::tracking::keys::series;
use crate::tracking::scopes::appenders::Appenders;
use crate::tracking::table::event_text::ExpectedRow;
use crate::tracking::table::row_text::{Before, Content, Row};
use crate::tracking::table::row_versions::{Version, Versions};
use crate::tracking::table::{Part, Tracked};
use gundb_core::Json;
use gundb_core::tracked::{BECAME, DELETED, INSERTED, MOVED, PAIRED, UPDATED, WAS};
use pgrx::PgMemoryContexts;
use pgrx::pg_sys;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};

/// Rows that were written because the events say so. Only what differs from them is a change.
pub struct Expected {
    pub part: Tracked,
    /// Rows by key; None for a row that was deleted.
    pub rows: HashMap<String, Option<ExpectedRow>>,
}

/// Writes the events of rows that are gone, and of rows that came, by the places of their versions. A row that did both
/// is updated.
///
/// # Safety
/// The versions are those of the table that `tracked` describes.
pub unsafe fn write_moves(versions: Versions, tracked: &Tracked, gone: &[Tid], came: &[Tid]) -> Result<()> {
    let (content, appenders) = (Content::of(tracked), Appenders::new());
    let mut writer = Writer {
        tracked,
        versions,
        content,
        appenders,
        expected: None,
        moves: Vec::new(),
        moving: None,
        unmerged: BTreeMap::new(),
    };
    let mut memory = PgMemoryContexts::new("gundb changed rows");
    // SAFETY: nothing that is allocated for a row is used after it.
    let mut in_memory = |f: &mut dyn FnMut() -> Result<()>| unsafe {
        memory.switch_to(|_| f())?;
        memory.reset();
        check_interrupts()
    };
    let changes =
        TableChanges { rows: Vec::new(), contexts: vec![(0, settings::with_context(|c| c.map(str::to_owned)))] };
    let key_changes =
        gone.iter().map(|tid| (tid, KeyChange::Removed)).chain(came.iter().map(|tid| (tid, KeyChange::Added)));
    for (number, (tid, key_change)) in key_changes.enumerate() {
        in_memory(&mut || match writer.versions.at(*tid) {
            Some(version) => writer.moved(&version, number, key_change),
            None => Ok(()),
        })?;
    }
    writer.match_keys(&mut in_memory)?;
    for i in 0..writer.moves.len() {
        in_memory(&mut || writer.write_move(&changes, i))?;
    }
    writer.appenders.flush()
}

/// Writes the changes of a table as events. Returns the keys of rows whose CRDT values are yet to be merged with those
/// that they have replaced.
///
/// # Safety
/// `relation` is the tracked table, open.
pub unsafe fn write(
    relation: pg_sys::Relation,
    tracked: &Tracked,
    changes: &TableChanges,
    expected: Option<&Expected>,
) -> Result<BTreeMap<Part, Vec<String>>> {
    // SAFETY: the caller's promise.
    let versions = unsafe { Versions::of_notes(relation, &changes.rows)? };
    let (content, appenders) = (Content::of(tracked), Appenders::new());
    let mut writer = Writer {
        tracked,
        versions,
        content,
        appenders,
        expected,
        moves: Vec::new(),
        moving: None,
        unmerged: BTreeMap::new(),
    };
    let mut memory = PgMemoryContexts::new("gundb changed rows");
    // SAFETY: nothing that is allocated for a row is used after it.
    let mut in_memory = |f: &mut dyn FnMut() -> Result<()>| unsafe {
        memory.switch_to(|_| f())?;
        memory.reset();
        check_interrupts()
    };
    // If rows were only inserted, none can have returned under its key.
    let can_return = changes.rows.iter().any(|first| first.origin == Origin::Existed);
    let mut attached = BTreeSet::new();
    for (number, first) in changes.rows.iter().enumerate() {
        let is_first = match first.origin {
            // An attached version is noted again when it is changed.
            Origin::Existed => !attached.contains(&first.tid),
            Origin::Attached => attached.insert(first.tid),
            Origin::Inserted => true,
            Origin::MovedFrom | Origin::MovedTo => false,
        };
        if is_first {
            in_memory(&mut || writer.take(changes, number, *first, can_return))?;
        }
    }
    writer.match_keys(&mut in_memory)?;
    for i in 0..writer.moves.len() {
        in_memory(&mut || writer.write_move(changes, i))?;
    }
    writer.appenders.flush()?;
    Ok(writer.unmerged)
}

/// A row that left its key, or came to it.
struct KeyEvent {
    /// Hash of the key.
    hash: u64,
    tid: Tid,
    /// Number of the change.
    number: u32,
    key_change: KeyChange,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum KeyChange {
    Removed,
    /// Removed, but another version of the row has come to the key.
    Returned,
    Added,
    /// The version that replaces one that is gone, by the number of its move.
    Replaces(u32),
}

struct Writer<'a> {
    tracked: &'a Tracked,
    versions: Versions,
    content: Content<'a>,
    appenders: Appenders,
    expected: Option<&'a Expected>,
    moves: Vec<KeyEvent>,
    /// The move whose delete is written, and whose insert comes next.
    moving: Option<Move>,
    unmerged: BTreeMap<Part, Vec<String>>,
}

impl<'a> Writer<'a> {
    /// Writes the event of a changed row, unless it left its key or came to it.
    fn take(&mut self, changes: &TableChanges, number: usize, first: First, can_return: bool) -> Result<()> {
        let before = self.versions.at(first.tid).ok_or_else(|| internal("a changed row is gone"))?;
        let tid = before.tid();
        if first.origin != Origin::Existed {
            let Some(after) = self.versions.last_of(before) else { return Ok(()) };
            if can_return {
                return self.moved(&after, number, KeyChange::Added);
            }
            let row = self.versions.row(&after);
            return self.inserted(changes, number, &row, None);
        }
        let old = self.versions.row(&before);
        let Some(after) = self.versions.next_of(&before) else {
            // SAFETY: a row of the table.
            let key = unsafe { self.content.key(&old)? };
            self.moves.push(KeyEvent { hash: hash(&key), tid, number: number as u32, key_change: KeyChange::Removed });
            return Ok(());
        };
        let new = self.versions.row(&after);
        // SAFETY: rows of the table.
        unsafe {
            if self.content.has_same_key(&old, &new) {
                return self.updated(changes, number, &old, &new);
            }
        }
        self.moved(&before, number, KeyChange::Removed)?;
        self.moved(&after, number, KeyChange::Added)
    }

    fn moved(&mut self, version: &Version, number: usize, key_change: KeyChange) -> Result<()> {
        let row = self.versions.row(version);
        // SAFETY: a row of the table.
        let key = unsafe { self.content.key(&row)? };
        self.moves.push(KeyEvent { hash: hash(&key), tid: version.tid(), number: number as u32, key_change });
        Ok(())
    }

    /// Finds the rows that came to the key of one that is gone.
    fn match_keys(&mut self, in_memory: &mut impl FnMut(&mut dyn FnMut() -> Result<()>) -> Result<()>) -> Result<()> {
        let of = |key_change: KeyChange| move |(_, one): &(usize, &KeyEvent)| one.key_change == key_change;
        if !self.moves.iter().any(|one| one.key_change == KeyChange::Added) {
            return Ok(());
        }
        let gone = self.moves.iter().enumerate().filter(of(KeyChange::Removed)).map(|(i, one)| (one.hash, i as u32));
        let mut gone = gone.collect::<Vec<_>>();
        gone.sort_unstable();
        for i in 0..self.moves.len() {
            let KeyEvent { hash, tid, key_change, .. } = self.moves[i];
            if key_change != KeyChange::Added {
                continue;
            }
            let start = gone.partition_point(|(other, _)| *other < hash);
            for &(_, candidate) in gone[start..].iter().take_while(|(other, _)| *other == hash) {
                let other = self.moves[candidate as usize].tid;
                let mut is_same = false;
                in_memory(&mut || {
                    is_same = self.have_same_key(tid, other);
                    Ok(())
                })?;
                if is_same && self.moves[candidate as usize].key_change == KeyChange::Removed {
                    self.moves[candidate as usize].key_change = KeyChange::Returned;
                    self.moves[i].key_change = KeyChange::Replaces(candidate);
                    break;
                }
            }
        }
        Ok(())
    }

    fn have_same_key(&mut self, a: Tid, b: Tid) -> bool {
        let (Some(a), Some(b)) = (self.versions.at(a), self.versions.at(b)) else { return false };
        let (a, b) = (self.versions.row(&a), self.versions.row(&b));
        // SAFETY: rows of the table.
        unsafe { self.content.has_same_key(&a, &b) }
    }

    /// Writes the event of a row that left its key, or came to it.
    fn write_move(&mut self, changes: &TableChanges, i: usize) -> Result<()> {
        let KeyEvent { tid, number, key_change, .. } = self.moves[i];
        let number = number as usize;
        let Some(version) = self.versions.at(tid) else { return Err(internal("a changed row is gone")) };
        let row = self.versions.row(&version);
        match key_change {
            KeyChange::Returned => Ok(()),
            KeyChange::Added => {
                let former = self.other_key(&row, i, i.wrapping_sub(1), KeyChange::Removed)?.flatten();
                self.inserted(changes, number, &row, former)
            }
            KeyChange::Removed => {
                // SAFETY: a row of the table.
                let key = unsafe { self.content.key(&row)? };
                if self.expected_at(&key, &row).is_some_and(Option::is_none) {
                    return Ok(());
                }
                if self.tracked.is_partitioned {
                    let hash = self.hash_in_scope(&key, &row)?;
                    transaction::with(|t| t.changes.partitions.deleted.insert((self.tracked.table.to_u32(), hash)));
                }
                let later = self.other_key(&row, i, i + 1, KeyChange::Added)?;
                self.moving = if later.is_some() { self.begin_move(&row, &key, i + 1)? } else { None };
                let id = self.moving.as_ref().map(|moving| moving.delete_id);
                self.push(
                    changes,
                    number,
                    &row,
                    RowEvent { id, ..RowEvent::new(DELETED, key, "{}".to_owned()) },
                    later.map(|key| key.map_or((MOVED, Json::Bool(true)), |key| (BECAME, Json::String(key)))),
                )
            }
            KeyChange::Replaces(other) => {
                let tid = self.moves[other as usize].tid;
                let Some(before) = self.versions.at(tid) else { return Err(internal("a deleted row is gone")) };
                let before = self.versions.row(&before);
                self.updated(changes, number, &before, &row)
            }
        }
    }

    /// Begins the move of a row to the place of the version `to`, unless the events have a row there already.
    fn begin_move(&mut self, row: &Row, key: &str, to: usize) -> Result<Option<Move>> {
        let version = self.versions.at(self.moves[to].tid).ok_or_else(|| internal("a moved row is gone"))?;
        let new = self.versions.row(&version);
        // SAFETY: rows of the table.
        let (from, to) = unsafe {
            let to = Place { part: self.tracked.part_of(&new)?, key: self.content.key(&new)? };
            (Place { part: self.tracked.part_of(row)?, key: key.to_owned() }, to)
        };
        let is_new = self.expected_at(&to.key, &new).is_none_or(Option::is_none);
        is_new.then(|| Move::begin(&from, to)).transpose()
    }

    /// Returns the key of the move `other`, if it and the move `i` are a delete and an insert that change a row's key.
    /// The inner None stands for a move to another scope, whose keys this one must not learn.
    fn other_key(
        &mut self,
        own: &Row,
        i: usize,
        other: usize,
        key_change: KeyChange,
    ) -> Result<Option<Option<String>>> {
        let other = self
            .moves
            .get(other)
            .filter(|other| (other.number, other.key_change) == (self.moves[i].number, key_change));
        let Some(version) = other.and_then(|other| self.versions.at(other.tid)) else { return Ok(None) };
        let row = self.versions.row(&version);
        // SAFETY: a row of the table.
        unsafe { self.tracked.part_of(own)?.has_row(&row)?.then(|| self.content.key(&row)).transpose().map(Some) }
    }

    fn inserted(&mut self, changes: &TableChanges, number: usize, row: &Row, former: Option<String>) -> Result<()> {
        series::refuse_outdated(self.tracked, None, row)?;
        // SAFETY: a row of the table.
        let key = unsafe { self.content.key(row)? };
        if self.tracked.is_partitioned && self.expected.is_none() {
            self.warn_of_broken_move(self.hash_in_scope(&key, row)?)?;
        }
        let (kind, before) = match self.expected_at(&key, row) {
            Some(Some(told)) => (UPDATED, Before::Expected(told)),
            _ => (INSERTED, Before::Nothing),
        };
        // SAFETY: as above.
        let data = unsafe { self.content.data(before, row)? };
        let (Some(data), moving) = (data, self.moving.take()) else { return Ok(()) };
        let mut event =
            RowEvent { id: moving.as_ref().map(|moving| moving.insert_id), ..RowEvent::new(kind, key, data) };
        let yields = moving.map_or(Ok(Vec::new()), |moving| moving.complete(&mut event))?;
        self.push(changes, number, row, event, former.map(|key| (WAS, Json::String(key))))?;
        // SAFETY: as above.
        yields.into_iter().try_for_each(|event| unsafe { self.appenders.of_row(self.tracked, row)? }.push(event))
    }

    fn hash_in_scope(&self, key: &str, row: &Row) -> Result<u64> {
        // SAFETY: a row of the table.
        Ok(hash(key) ^ hash(unsafe { self.tracked.part_of(row)? }.stream_name()))
    }

    /// Warns once if a row comes back whose delete this transaction had to write early.
    fn warn_of_broken_move(&self, hash: u64) -> Result<()> {
        let table = self.tracked.table;
        if !transaction::with(|t| t.changes.partitions.deleted.contains(&(table.to_u32(), hash))) {
            return Ok(());
        }
        transaction::with(|t| t.changes.partitions.deleted.retain(|(other, _)| *other != table.to_u32()));
        let label = catalog::quoted_table(table)?;
        warning_with_hint(
            format!("rows of table {label} are deleted and inserted anew at all sites, instead of being moved"),
            "Changes that other sites have made meanwhile can be lost, and sums can count twice; see gundb.conflict. \
             Between the DELETE and the INSERT of a move, change only partitions.",
        )
    }

    fn updated(&mut self, changes: &TableChanges, number: usize, before: &Row, row: &Row) -> Result<()> {
        series::refuse_outdated(self.tracked, Some(before), row)?;
        // SAFETY: rows of the table.
        unsafe {
            let key = self.expected.map(|_| self.content.key(row)).transpose()?;
            let told = key.and_then(|key| self.expected_at(&key, row)).and_then(Option::as_ref);
            if told.is_none() && self.content.needs_merge(before, row)? {
                self.unmerged.entry(self.tracked.part_of(row)?.part).or_default().push(self.content.key(row)?);
            }
            let before = told.map_or(Before::Row(before), Before::Expected);
            let Some(data) = self.content.data(before, row)? else { return Ok(()) };
            let key = self.content.key(row)?;
            self.push(changes, number, row, RowEvent::new(UPDATED, key, data), None)
        }
    }

    fn expected_at(&self, key: &str, row: &Row) -> Option<&'a Option<ExpectedRow>> {
        // SAFETY: a row of the table.
        self.expected.filter(|it| matches!(unsafe { it.part.has_row(row) }, Ok(true)))?.rows.get(key)
    }

    /// Appends an event. `other_key` is a member for its meta, by which forgetting follows a change of the key.
    fn push(
        &mut self,
        changes: &TableChanges,
        number: usize,
        row: &Row,
        mut event: RowEvent,
        other_key: Option<(&str, Json)>,
    ) -> Result<()> {
        // SAFETY: a row of the table.
        let appender = unsafe { self.appenders.of_row(self.tracked, row)? };
        appender.set_context(changes.context(number))?;
        let (is_act, step) = transaction::with(|t| (t.changes.is_act(), t.step.as_ref().and_then(|step| step.number)));
        if event.kind != INSERTED && is_act {
            appender.mark(&mut event);
        }
        if let Some(step) = step {
            appender.note_step(&mut event, step);
            let (table, is_insert) = (self.tracked.table.to_u32(), event.kind == INSERTED);
            let row = || ChangedRow { table, stream: appender.stream.name.clone(), key: event.key.clone(), is_insert };
            transaction::with(|t| t.step.iter_mut().for_each(|step| step.note_changed(is_insert, row)));
        }
        if event.id.is_some() {
            appender.note(&mut event, PAIRED, Json::Bool(true));
        }
        match other_key {
            Some((name, key)) => appender.push_noting(event, name, key),
            None => appender.push(event),
        }
    }
}

fn hash(key: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.hash(&mut hasher);
    hasher.finish()
}

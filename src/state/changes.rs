//! Changes of this transaction to tracked tables that are not events yet.
//!
//! For each changed row, only the position of its first version is kept, which takes eight bytes. The row's content is
//! read from the table when the events are written.
//!
//! Must hold: a rollback to a savepoint drops the notes that were made since. The versions that it undoes are dead at
//! once, and VACUUM may give their positions to other rows while the transaction goes on.

use crate::state::partitions::{self, Partitions, Tid};
use pgrx::pg_sys::{self, CommandId};
use std::collections::BTreeMap;
use std::ops::Range;

/// The first version of a changed row.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct First {
    pub tid: Tid,
    pub origin: Origin,
}

/// The reason for which a version is noted.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Origin {
    /// The version existed before the change.
    Existed,
    Inserted,
    /// The version came with its partition, under the key of a row that the transaction had changed.
    Attached,
    /// The row went to another partition. The next note says where. Neither version is the row's first.
    MovedFrom,
    MovedTo,
}

/// Changes to one table.
#[derive(Default)]
pub struct TableChanges {
    /// The changed rows, in the order of their first changes.
    pub rows: Vec<First>,
    /// Values of `gundb.context`, each with the number of the row from which on it applies.
    pub contexts: Vec<(usize, Option<String>)>,
}

impl TableChanges {
    /// Returns the value of `gundb.context` at the change with this number.
    pub fn context(&self, number: usize) -> Option<&str> {
        let after = self.contexts.partition_point(|(from, _)| *from <= number);
        self.contexts.get(after.checked_sub(1)?)?.1.as_deref()
    }

    /// Returns a copy of the changes from this number on.
    fn since(&self, number: usize) -> TableChanges {
        let first = self.contexts.partition_point(|(from, _)| *from <= number).saturating_sub(1);
        let contexts = self.contexts[first..].iter().map(|(from, text)| (from.saturating_sub(number), text.clone()));
        TableChanges { rows: self.rows[number..].to_vec(), contexts: contexts.collect() }
    }

    fn truncate(&mut self, count: usize) {
        self.rows.truncate(count);
        self.contexts.truncate(self.contexts.partition_point(|(from, _)| *from < count));
    }
}

/// Changes to all tracked tables.
#[derive(Default)]
pub struct Changes {
    /// Notes by table. Within a subtransaction they outlast their events, which a rollback would undo.
    tables: BTreeMap<u32, TableChanges>,
    pub partitions: Partitions,
    progress: Progress,
}

/// State that a rollback to a savepoint restores.
#[derive(Default, Clone)]
struct Progress {
    /// Numbers of the notes that are not events yet, for each table that has any.
    unwritten: BTreeMap<u32, Range<usize>>,
    /// The histories of the scopes that these notes may go to, each with one of its tables.
    scopes: BTreeMap<u32, pg_sys::Oid>,
    /// The command before which this transaction's rows are in events already.
    written_before: Option<CommandId>,
    /// Earlier commands for tables that a statement was still changing.
    exceptions: Vec<(pg_sys::Oid, Option<CommandId>)>,
    /// True if a deferred trigger will write the events.
    is_trigger_queued: bool,
    /// True once a row was inserted, or a sum changed.
    is_act: bool,
}

/// The changes at the start of a subtransaction.
pub struct Savepoint {
    counts: BTreeMap<u32, usize>,
    partitions: partitions::Savepoint,
    progress: Progress,
}

impl Changes {
    pub const NONE: Changes = Changes {
        tables: BTreeMap::new(),
        partitions: Partitions::NONE,
        progress: Progress {
            unwritten: BTreeMap::new(),
            scopes: BTreeMap::new(),
            written_before: None,
            exceptions: Vec::new(),
            is_trigger_queued: false,
            is_act: false,
        },
    };

    pub fn is_empty(&self) -> bool {
        self.progress.unwritten.is_empty()
    }

    /// Returns the tables with changes that are not events yet.
    pub fn tables(&self) -> impl Iterator<Item = pg_sys::Oid> {
        self.progress.unwritten.keys().copied().map(pg_sys::Oid::from)
    }

    /// Returns the histories of the scopes with changes that are not events yet, each after one of its tables.
    pub fn scopes(&self) -> Vec<(pg_sys::Oid, pg_sys::Oid)> {
        self.progress.scopes.iter().map(|(history, table)| (*table, (*history).into())).collect()
    }

    pub fn add_scope(&mut self, table: pg_sys::Oid, history: pg_sys::Oid) {
        self.progress.scopes.insert(history.to_u32(), table);
    }

    /// Returns the notes of a table that are not events yet.
    pub fn unwritten(&self, table: pg_sys::Oid) -> &[First] {
        let notes = self.tables.get(&table.to_u32()).zip(self.progress.unwritten.get(&table.to_u32()));
        notes.map_or(&[], |(all, numbers)| &all.rows[numbers.clone()])
    }

    /// Returns true if no other tables than these have changes.
    pub fn are_only_of(&self, tables: &[pg_sys::Oid]) -> bool {
        self.tables().all(|table| tables.contains(&table))
    }

    /// Returns the command before which this transaction's rows of a table are in events already.
    pub fn written_before(&self, table: pg_sys::Oid) -> Option<CommandId> {
        let Progress { written_before, exceptions, .. } = &self.progress;
        exceptions.iter().find(|(other, _)| *other == table).map_or(*written_before, |(_, command)| *command)
    }

    /// Adds a changed row. Returns true if it is the only change of its table that is not an event yet.
    pub fn add(&mut self, table: pg_sys::Oid, first: First, context: Option<&str>) -> bool {
        let changes = self.tables.entry(table.to_u32()).or_default();
        let number = changes.rows.len();
        if changes.contexts.last().is_none_or(|(_, last)| last.as_deref() != context) {
            changes.contexts.push((number, context.map(str::to_owned)));
        }
        changes.rows.push(first);
        self.progress.is_act |= first.origin == Origin::Inserted;
        let unwritten = self.progress.unwritten.entry(table.to_u32()).or_insert(number..number);
        unwritten.end += 1;
        unwritten.len() == 1
    }

    /// Takes the changes out, to write them as events.
    pub fn take(&mut self, is_in_subtransaction: bool, except: &[pg_sys::Oid]) -> Vec<(pg_sys::Oid, TableChanges)> {
        if except.is_empty() {
            self.progress.scopes.clear();
        }
        let taken = self.progress.unwritten.extract_if(.., |table, _| !except.contains(&pg_sys::Oid::from(*table)));
        let changes = |(table, Range { start, .. }): (u32, Range<usize>)| {
            let changes = match is_in_subtransaction {
                true => self.tables.get(&table)?.since(start),
                false => self.tables.remove(&table).map(|all| if start == 0 { all } else { all.since(start) })?,
            };
            Some((pg_sys::Oid::from(table), changes))
        };
        taken.filter_map(changes).collect()
    }

    /// Records that whatever this transaction has written before a command is in events.
    pub fn are_written_before(&mut self, command: CommandId, except: &[pg_sys::Oid]) {
        self.progress.exceptions = except.iter().map(|table| (*table, self.written_before(*table))).collect();
        self.progress.written_before = Some(command);
    }

    /// Returns true if the transaction's updates and deletes are to be [marked](gundb_core::tracked::ACT).
    pub fn is_act(&self) -> bool {
        self.progress.is_act
    }

    pub fn note_amount(&mut self) {
        self.progress.is_act = true;
    }

    pub fn is_trigger_queued(&self) -> bool {
        self.progress.is_trigger_queued
    }

    pub fn set_trigger_queued(&mut self, is_queued: bool) {
        self.progress.is_trigger_queued = is_queued;
    }

    pub fn savepoint(&self) -> Savepoint {
        let counts = self.tables.iter().map(|(table, changes)| (*table, changes.rows.len())).collect();
        Savepoint { counts, partitions: self.partitions.savepoint(), progress: self.progress.clone() }
    }

    /// Drops the notes since a savepoint, and brings back the earlier ones whose events the rollback undoes.
    pub fn roll_back_to(&mut self, Savepoint { counts, partitions, progress }: Savepoint) {
        self.tables.retain(|table, changes| counts.get(table).map(|count| changes.truncate(*count)).is_some());
        self.partitions.roll_back_to(partitions);
        self.progress = progress;
    }
}

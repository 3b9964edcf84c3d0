//! Changes of this transaction to tracked tables that are not events yet.
//!
//! For each changed row, only the position of its first version is kept, which takes eight bytes. The row's content is
//! read from the table when the events are written. A rollback to a savepoint therefore needs no bookkeeping: the table
//! tells which changes were undone.

use pgrx::pg_sys::{self, CommandId};
use std::collections::BTreeMap;
use std::rc::Rc;

/// Position of a version of a row in its table.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Place {
    pub block: u32,
    pub offset: u16,
}

/// The first version of a changed row.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct First {
    pub place: Place,
    /// True if the version existed before the change, false if the change inserted it.
    pub existed: bool,
}

/// Changes to one table.
#[derive(Default, Clone)]
pub struct TableChanges {
    /// The changed rows, in the order of their first changes. After a rollback to a savepoint, one may be listed twice.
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

    fn append(&mut self, later: &TableChanges) {
        let count = self.rows.len();
        self.contexts.extend(later.contexts.iter().map(|(from, context)| (from + count, context.clone())));
        self.rows.extend_from_slice(&later.rows);
    }
}

type Tables = BTreeMap<u32, Rc<TableChanges>>;

/// Changes to all tracked tables.
#[derive(Default)]
pub struct Changes {
    tables: Tables,
    written_before: WrittenBefore,
    /// Changes that became events within a subtransaction, whose rollback would undo these events.
    written: Vec<Written>,
    /// True if the transaction was rolled back to a savepoint.
    pub is_partly_undone: bool,
}

/// The command before which this transaction's rows are in events already.
#[derive(Default, Clone)]
struct WrittenBefore {
    command: Option<CommandId>,
    /// Earlier commands for tables that a statement was still changing.
    exceptions: Vec<(pg_sys::Oid, Option<CommandId>)>,
}

/// State before changes became events within a subtransaction.
struct Written {
    nest_level: i32,
    tables: Tables,
    written_before: WrittenBefore,
}

impl Changes {
    pub const NONE: Changes = Changes {
        tables: BTreeMap::new(),
        written_before: WrittenBefore { command: None, exceptions: Vec::new() },
        written: Vec::new(),
        is_partly_undone: false,
    };

    pub fn is_empty(&self) -> bool {
        self.tables.is_empty()
    }

    /// Returns true if no other tables than these have changes.
    pub fn are_only_of(&self, tables: &[pg_sys::Oid]) -> bool {
        self.tables.keys().all(|table| tables.contains(&pg_sys::Oid::from(*table)))
    }

    /// Returns the command before which this transaction's rows of a table are in events already.
    pub fn written_before(&self, table: pg_sys::Oid) -> Option<CommandId> {
        let WrittenBefore { command, exceptions } = &self.written_before;
        exceptions.iter().find(|(other, _)| *other == table).map_or(*command, |(_, command)| *command)
    }

    /// Adds a changed row.
    pub fn add(&mut self, table: pg_sys::Oid, first: First, context: Option<&str>) {
        let changes = Rc::make_mut(self.tables.entry(table.to_u32()).or_default());
        if changes.contexts.last().is_none_or(|(_, last)| last.as_deref() != context) {
            changes.contexts.push((changes.rows.len(), context.map(str::to_owned)));
        }
        changes.rows.push(first);
    }

    /// Takes the changes out, to write them as events.
    pub fn take(&mut self, nest_level: i32, except: &[pg_sys::Oid]) -> Vec<(pg_sys::Oid, Rc<TableChanges>)> {
        let mut tables = core::mem::take(&mut self.tables);
        self.tables.extend(except.iter().filter_map(|table| tables.remove_entry(&table.to_u32())));
        let taken = tables.iter().map(|(table, changes)| (pg_sys::Oid::from(*table), Rc::clone(changes))).collect();
        if nest_level > 1 {
            self.written.push(Written { nest_level, tables, written_before: self.written_before.clone() });
        }
        taken
    }

    /// Records that whatever this transaction has written before a command is in events.
    pub fn are_written_before(&mut self, command: CommandId, except: &[pg_sys::Oid]) {
        let exceptions = except.iter().map(|table| (*table, self.written_before(*table))).collect();
        self.written_before = WrittenBefore { command: Some(command), exceptions };
    }

    /// Hands what a subtransaction has written to its parent, when it commits.
    pub fn end_subtransaction(&mut self, nest_level: i32) {
        self.written.iter_mut().filter(|written| written.nest_level >= nest_level).for_each(|w| w.nest_level -= 1);
        self.written.retain(|written| written.nest_level > 1);
    }

    /// Brings back the changes whose events the rollback of a subtransaction undoes.
    pub fn undo_subtransaction(&mut self, nest_level: i32) {
        self.is_partly_undone = true;
        while let Some(written) = self.written.pop_if(|written| written.nest_level >= nest_level) {
            self.written_before = written.written_before;
            for (table, changes) in core::mem::replace(&mut self.tables, written.tables) {
                let before = self.tables.entry(table).or_default();
                if before.rows.is_empty() {
                    *before = changes;
                } else {
                    Rc::make_mut(before).append(&changes);
                }
            }
        }
    }
}

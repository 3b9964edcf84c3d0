//! One changed row, as the trigger sees it: what may refuse the change, and its note.
//!
//! PostgreSQL moves a row to another partition by a delete and an insert, whose triggers fire in that order. The notes
//! link the two versions, so the move counts as an update of the key.
//!
//! Unsafe: trigger data, tuples.

use crate::catalog;
use crate::error::{Result, internal};
use crate::pg::partition::Partition;
use crate::settings;
use crate::state::changes::{First, Origin};
use crate::state::partitions::Tid;
use crate::state::transaction;
use crate::tracking::capture::all_rows::with_relation;
use crate::tracking::capture::{commit_trigger, home};
use crate::tracking::declare::{blank_copies, refusal};
use crate::tracking::keys::{after_restore, interleaved, series};
use crate::tracking::partitions::hidden;
use crate::tracking::scopes::{cascade, children, streams};
use crate::tracking::table::row_text::{Row, is_same};
use crate::tracking::table::row_versions::{self, Versions, is_mark_of_move, tid_of};
use crate::tracking::table::{self, Tracked};
use pgrx::pg_sys::{self, TRIGGER_EVENT_DELETE, TRIGGER_EVENT_INSERT, TRIGGER_EVENT_UPDATE};

pub struct RowChange<'a> {
    pub tracked: &'a Tracked,
    pub partition: Option<&'a Partition>,
    pub trigger: &'a pg_sys::TriggerData,
    pub event: u32,
}

impl RowChange<'_> {
    /// Checks the change, and notes the row's first version unless it is noted already.
    ///
    /// # Safety
    /// The data is that of a row trigger of the table, or of the partition.
    pub unsafe fn note(&self) -> Result<()> {
        let &RowChange { tracked, partition, trigger, event } = self;
        // SAFETY: the caller's promise.
        unsafe {
            refusal::refuse_unfit_row(tracked, partition, trigger, event)?;
            let tuple = &*trigger.tg_trigtuple;
            let mut tid = tid_of(&tuple.t_self);
            let mut written_before = transaction::with(|t| t.changes.written_before(tracked.table));
            if let Some(partition) = partition {
                self.refuse_hidden(partition)?;
                tid.partition = transaction::with(|t| t.changes.partitions.number((*trigger.tg_relation).rd_id))?;
                written_before =
                    written_before.max(transaction::with(|t| t.changes.partitions.joined_before(tid.partition)));
                if let Some(from) = self.follow_move(tid) {
                    return self.note_move(from, tid);
                }
            }
            if event == TRIGGER_EVENT_INSERT {
                after_restore::refuse_used_key(tracked)?;
            }
            if tracked.is_watched {
                let old = (event != TRIGGER_EVENT_INSERT).then(|| Row::of_slot(trigger.tg_trigslot).in_root(partition));
                self.watch(old)?;
            }
            match event {
                TRIGGER_EVENT_INSERT => self.add(tid, Origin::Inserted),
                _ if row_versions::existed(trigger.tg_relation, tuple.t_data, written_before) => {
                    self.add(tid, Origin::Existed)
                }
                _ => Ok(()),
            }
        }
    }

    /// Makes sure that the scopes of both versions can be written. The commit is too late for an error or for DDL.
    ///
    /// # Safety
    /// As for [`RowChange::note`].
    pub unsafe fn open_scopes(&self) -> Result<()> {
        // SAFETY: the caller's promise.
        unsafe {
            let first = Row::of_slot(self.trigger.tg_trigslot).in_root(self.partition);
            let has_moved = |new: &Row| self.tracked.scope_column().is_some_and(|column| !is_same(column, &first, new));
            let new = (self.event == TRIGGER_EVENT_UPDATE).then(|| self.new_row()).flatten();
            if self.event != TRIGGER_EVENT_INSERT {
                cascade::refuse(self.tracked, self.trigger.tg_relation, &first, new.as_ref())?;
            }
            let moved = new.filter(has_moved);
            for row in [&first].into_iter().chain(&moved) {
                let part = self.tracked.part_of(row)?;
                // Its parent may still come.
                if matches!(part.scope(), Some((column, None)) if column.name == catalog::SCOPE_COLUMN) {
                    commit_trigger::queue()?;
                } else {
                    streams::before_write(&part).and_then(|()| commit_trigger::queue_for(&part))?;
                }
            }
        }
        Ok(())
    }

    unsafe fn new_row(&self) -> Option<Row> {
        let slot = match self.event {
            TRIGGER_EVENT_INSERT => self.trigger.tg_trigslot,
            TRIGGER_EVENT_UPDATE => self.trigger.tg_newslot,
            _ => return None,
        };
        // SAFETY: the slot holds a row of the trigger's relation.
        Some(unsafe { Row::of_slot(slot) }.in_root(self.partition))
    }

    unsafe fn refuse_hidden(&self, partition: &Partition) -> Result<()> {
        // SAFETY: a row trigger's data.
        unsafe {
            refusal::refuse_detaching((*self.trigger.tg_relation).rd_id, partition)?;
            let Some(level) = partition.default_level else { return Ok(()) };
            self.new_row().map_or(Ok(()), |row| hidden::refuse_row(self.tracked, &row, level))
        }
    }

    /// Remembers the delete that begins a move. For the insert that ends one, returns the deleted version.
    unsafe fn follow_move(&self, tid: Tid) -> Option<Tid> {
        let table = self.tracked.table;
        // SAFETY: this transaction has inserted or deleted the version, so the header has that command.
        unsafe {
            let header = (*self.trigger.tg_trigtuple).t_data;
            if self.event == TRIGGER_EVENT_DELETE && is_mark_of_move(&(*header).t_ctid) {
                let command = pg_sys::HeapTupleHeaderGetCmax(header);
                transaction::with(|t| t.changes.partitions.begin_move(table, command, tid));
            }
            let command = (self.event == TRIGGER_EVENT_INSERT).then(|| pg_sys::HeapTupleHeaderGetCmin(header))?;
            transaction::with(|t| t.changes.partitions.end_move(table, command))
        }
    }

    unsafe fn note_move(&self, from: Tid, to: Tid) -> Result<()> {
        // SAFETY: a row trigger's data; the root is open while its versions are read.
        unsafe {
            if self.tracked.is_watched {
                with_relation(self.tracked.table, |root| {
                    let mut versions = Versions::of(root);
                    versions.open(from.partition)?;
                    let old = versions.at(from).ok_or_else(|| internal("a moved row is gone"))?;
                    self.watch(Some(versions.row(&old)))
                })?;
            }
            self.add(from, Origin::MovedFrom)?;
            self.add(to, Origin::MovedTo)
        }
    }

    /// Raises an error if the table's options forbid the change. Notes whether it adds to a sum, and moves children.
    unsafe fn watch(&self, old: Option<Row>) -> Result<()> {
        let tracked = self.tracked;
        // SAFETY: both are rows of the table.
        unsafe {
            let new = self.new_row();
            home::refuse_stranger(tracked, old.as_ref(), new.as_ref())?;
            let Some(new) = new else { return Ok(()) };
            series::refuse_unfit(tracked, old.as_ref(), &new)?;
            let Some(old) = old else { return interleaved::refuse_stray_key(tracked, &new) };
            if tracked.columns.iter().any(|column| column.is_sum && !is_same(column, &old, &new)) {
                transaction::with(|t| t.changes.note_amount());
            }
            children::follow(tracked, &old, &new)
        }
    }

    unsafe fn add(&self, tid: Tid, origin: Origin) -> Result<()> {
        let add = |context: Option<&str>| {
            transaction::with(|t| t.changes.add(self.tracked.table, First { tid, origin }, context))
        };
        if !settings::with_context(add) {
            return Ok(());
        }
        if self.partition.is_some() {
            // The commit needs the root. Until then a DETACH could take it, and wait for this partition.
            catalog::lock(self.tracked.table, pg_sys::AccessShareLock)?;
        }
        // SAFETY: a row trigger's data. The checks may have brought newer declarations.
        let (tracked, _) = unsafe { table::of_trigger(self.trigger)? };
        blank_copies::before_write(&tracked)?;
        commit_trigger::queue_for(&tracked)
    }
}

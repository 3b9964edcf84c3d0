//! A tracked table, open for writing rows as PostgreSQL's logical replication does: CHECK and NOT NULL apply, generated
//! columns are computed, and only triggers that are enabled as ALWAYS or REPLICA fire.
//!
//! Must hold: an error is followed by a rollback, which closes what is open. A row is written once in [`with_writer`].
//!
//! Unsafe: PostgreSQL's executor.

use crate::error::{Error, Result, internal, state};
use crate::pg::boundary::{check_interrupts, try_pg};
use crate::pg::relation::{attribute, find_key};
use crate::pg::{partition, routing, spi, yielding};
use crate::state::replica_mode::in_replica_mode;
use crate::tracking::merge::holders::{self, Busy, Holder};
use crate::tracking::merge::input::Input;
use crate::tracking::merge::queue;
use crate::tracking::merge::target::{Slot, Target, Triggers};
use crate::tracking::partitions::placement::{self, Placement};
use crate::tracking::table::Tracked;
use crate::tracking::table::event_text::key_texts;
use crate::tracking::table::row_text::{Content, Row, is_same};
use core::ptr::null_mut;
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::{self, Datum, EPQState, EState, ItemPointerData, Oid, ResultRelInfo};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::rc::Rc;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn ExecConstraints(info: *mut ResultRelInfo, slot: Slot, estate: *mut EState);
    fn ExecComputeStoredGenerated(
        info: *mut ResultRelInfo,
        estate: *mut EState,
        slot: Slot,
        command: pg_sys::CmdType::Type,
    );
    fn ExecSimpleRelationInsert(info: *mut ResultRelInfo, estate: *mut EState, new: Slot);
    fn ExecSimpleRelationUpdate(
        info: *mut ResultRelInfo,
        estate: *mut EState,
        epq: *mut EPQState,
        old: Slot,
        new: Slot,
    );
    fn ExecSimpleRelationDelete(info: *mut ResultRelInfo, estate: *mut EState, epq: *mut EPQState, old: Slot);
    fn ExecPrepareExpr(expression: *mut pg_sys::Expr, estate: *mut EState) -> *mut pg_sys::ExprState;
    fn AfterTriggerEndQuery(estate: *mut EState);
    fn CommandCounterIncrement();
}

thread_local! {
    static WRITING: Cell<Option<Oid>> = const { Cell::new(None) };
}

/// Returns the table whose rows are being written because of their events, if any.
pub fn table_being_written() -> Option<Oid> {
    WRITING.get()
}

/// Result of looking for a row.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Found {
    Nothing,
    /// The row, which is locked now.
    Row,
    /// A row of another scope, which stays as it is.
    Foreign,
    /// Another transaction has locked the row, or is inserting it.
    Busy,
}

pub struct Writer<'a> {
    pub tracked: &'a Tracked,
    pub input: Input<'a>,
    pub content: Content<'a>,
    /// The row that was found, if any.
    pub old: Option<Row>,
    /// The last row that was in the way, since the last [`Writer::find`].
    pub busy: Option<Busy>,
    /// The place of the last [key](Writer::key_row).
    pub placement: Placement,
    /// The open leaf of that key. None if there is none, or if another transaction has locked it.
    target: Option<Rc<Target>>,
    targets: BTreeMap<u32, Rc<Target>>,
    root: pg_sys::Relation,
    key_index: Oid,
    triggers: Triggers,
    estate: *mut EState,
    epq: *mut EPQState,
    defaults: Vec<Option<*mut pg_sys::ExprState>>,
    row_memory: pg_sys::MemoryContext,
}

/// Runs `f` with the table open, as its owner. The caller has locked the table.
pub fn with_writer<T>(tracked: &Tracked, triggers: Triggers, f: impl FnOnce(&mut Writer) -> Result<T>) -> Result<T> {
    struct Reset(Option<Oid>);
    impl Drop for Reset {
        fn drop(&mut self) {
            WRITING.set(self.0);
        }
    }
    let _reset = Reset(WRITING.replace(Some(tracked.table)));
    // SAFETY: the writer ends before its memory; the result needs none of it.
    let write = || unsafe {
        PgMemoryContexts::new("gundb table writer").switch_to(|_| {
            let row_memory = PgMemoryContexts::new("gundb row");
            let mut writer = Writer::open(tracked, triggers, row_memory.value())?;
            let may_fire = writer.target.as_ref().is_none_or(|target| !(*target.info).ri_TrigDesc.is_null());
            let _yielding = may_fire.then(yielding::look_first);
            let value = f(&mut writer)?;
            writer.close().map(|()| value)
        })
    };
    spi::as_table_owner(tracked.table, || in_replica_mode(tracked.table, || spi::with_latest_snapshot(write)))
}

impl<'a> Writer<'a> {
    unsafe fn open(tracked: &'a Tracked, triggers: Triggers, row_memory: pg_sys::MemoryContext) -> Result<Writer<'a>> {
        // SAFETY: the steps of create_edata_for_relation in PostgreSQL's apply worker.
        unsafe {
            try_pg(|| CommandCounterIncrement())?;
            let relation = pg_sys::table_open(tracked.table, pg_sys::RowExclusiveLock as i32);
            let estate = executor_for(relation);
            let epq = pg_sys::palloc0(size_of::<EPQState>()).cast::<EPQState>();
            #[cfg(feature = "pg15")]
            pg_sys::EvalPlanQualInit(epq, estate, null_mut(), null_mut(), -1);
            #[cfg(not(feature = "pg15"))]
            pg_sys::EvalPlanQualInit(epq, estate, null_mut(), null_mut(), -1, null_mut());
            pg_sys::AfterTriggerBeginQuery();
            let mut writer = Writer {
                tracked,
                input: Input::of(tracked, (*estate).es_query_cxt),
                content: Content::of(tracked),
                old: None,
                busy: None,
                placement: Placement::In(tracked.table),
                target: None,
                targets: BTreeMap::new(),
                root: relation,
                key_index: find_key(relation).ok_or_else(|| internal("a tracked table has no key"))?,
                triggers,
                defaults: vec![None; tracked.width],
                estate,
                epq,
                row_memory,
            };
            if tracked.is_partitioned {
                routing::refresh();
            } else {
                writer.target = Some(writer.open_target(tracked.table)?);
            }
            Ok(writer)
        }
    }

    /// Opens a leaf that is locked.
    fn open_target(&mut self, leaf: Oid) -> Result<Rc<Target>> {
        // SAFETY: in the executor's own memory.
        let target = Rc::new(unsafe {
            PgMemoryContexts::For((*self.estate).es_query_cxt)
                .switch_to(|_| Target::open(self.estate, self.tracked.table, leaf, self.key_index, self.triggers))?
        });
        self.targets.insert(leaf.to_u32(), Rc::clone(&target));
        Ok(target)
    }

    /// Turns to the partition of a key.
    fn route(&mut self, key_row: &Row) -> Result<()> {
        // SAFETY: the row has the key's columns.
        self.placement = unsafe { placement::of_row(self.tracked, key_row)? };
        self.target = None;
        let Placement::In(leaf) = self.placement else { return Ok(()) };
        self.target = self.targets.get(&leaf.to_u32()).cloned();
        if self.target.is_none() && partition::try_lock(leaf, pg_sys::RowExclusiveLock) {
            queue::table_was_free(leaf);
            self.target = Some(self.open_target(leaf)?);
        }
        Ok(())
    }

    /// Returns the partition of the last key if another transaction has locked it.
    pub fn locked_partition(&self) -> Option<Oid> {
        if let (Placement::In(leaf), None) = (self.placement, &self.target) { Some(leaf) } else { None }
    }

    fn target(&self) -> Result<Rc<Target>> {
        self.target
            .clone()
            .ok_or_else(|| Error::new(state::SERIALIZATION, "the row's partition is being detached").into())
    }

    unsafe fn close(self) -> Result<()> {
        // SAFETY: each was opened by the writer, and is closed once.
        unsafe {
            self.targets.values().for_each(|target| target.by_key.end());
            try_pg(|| AfterTriggerEndQuery(self.estate))?;
            pg_sys::EvalPlanQualEnd(self.epq);
            pg_sys::ExecResetTupleTable((*self.estate).es_tupleTable, false);
            pg_sys::ExecCloseResultRelations(self.estate);
            pg_sys::FreeExecutorState(self.estate);
            self.targets.values().for_each(|target| pg_sys::table_close(target.relation, pg_sys::NoLock as i32));
            pg_sys::table_close(self.root, pg_sys::NoLock as i32);
            try_pg(|| CommandCounterIncrement())
        }
    }

    /// Runs `f`, which works on one row, and frees what it has allocated through PostgreSQL.
    pub fn for_row<T>(&mut self, f: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        // SAFETY: the slots are filled anew for the next row.
        unsafe {
            let value = PgMemoryContexts::For(self.row_memory).switch_to(|_| f(self))?;
            self.old = None;
            pg_sys::MemoryContextReset(self.row_memory);
            pg_sys::MemoryContextReset((*(*self.estate).es_per_tuple_exprcontext).ecxt_per_tuple_memory);
            check_interrupts().map(|()| value)
        }
    }

    /// Returns a row with only the columns of a key. The calls that follow work in its partition.
    pub fn key_row(&mut self, key: &str) -> Result<Row> {
        let mut row = Row::of_nulls(self.tracked.width);
        for (&number, text) in self.tracked.key.iter().zip(key_texts(self.tracked, key)?) {
            row.set(self.tracked.columns[number].place, self.input.text(number, Some(&text))?);
        }
        // SAFETY: the row has the key's columns.
        let spelt = unsafe { self.content.key(&row)? };
        if spelt != key {
            return Err(Error::new(state::REFUSED_ROW, format!("the table spells key \"{key}\" as \"{spelt}\"")).into());
        }
        // SAFETY: as above.
        unsafe { self.tracked.set_scope(&mut row)? };
        if self.tracked.is_partitioned {
            self.route(&row)?;
        }
        Ok(row)
    }

    /// Finds the row with the key of this one, and locks it.
    pub fn find(&mut self, row: &Row) -> Result<Found> {
        let key = self.tracked.key.iter().map(|number| row.value(&self.tracked.columns[*number])).collect::<Vec<_>>();
        self.old = None;
        self.busy = None;
        let Some(target) = &self.target else {
            return Ok(if self.locked_partition().is_some() { Found::Busy } else { Found::Nothing });
        };
        // SAFETY: the table's own index and slot.
        let Some((place, busy)) = (unsafe { target.by_key.find(&key, target.old_slot)? }) else {
            return Ok(Found::Nothing);
        };
        self.busy = busy;
        let is_locked = busy.is_none() && self.lock(place, pg_sys::LockTupleMode::LockTupleNoKeyExclusive)?;
        // SAFETY: a row of the table.
        if is_locked && !self.old.as_ref().map_or(Ok(true), |old| unsafe { self.tracked.has_row(old) })? {
            self.old = None;
            return Ok(Found::Foreign);
        }
        Ok(if is_locked { Found::Row } else { Found::Busy })
    }

    /// Locks the row that was found against foreign keys too, as a delete or a new unique value needs. Returns false if
    /// that would have to wait.
    pub fn lock_fully(&mut self) -> Result<bool> {
        self.old_place().map_or(Ok(true), |place| self.lock(place, pg_sys::LockTupleMode::LockTupleExclusive))
    }

    fn lock(&mut self, place: ItemPointerData, mode: pg_sys::LockTupleMode::Type) -> Result<bool> {
        let target = self.target()?;
        let is_locked = self.lock_version(place, mode, pg_sys::LockWaitPolicy::LockWaitSkip, 0)?;
        // SAFETY: the slot holds the version, also if it could not be locked.
        unsafe {
            self.old = is_locked.then(|| target.row(target.old_slot));
            self.busy = (!is_locked).then(|| Busy::of(target.old_slot, Some(mode)));
        }
        Ok(is_locked)
    }

    /// Queues for the lock of a busy row, and follows its updates, as a statement does.
    pub fn wait_for(&mut self, (place, mode): (ItemPointerData, pg_sys::LockTupleMode::Type)) -> Result<()> {
        // PostgreSQL raises an error if it follows a row that has moved to another partition.
        let flags = if self.tracked.is_partitioned { 0 } else { pg_sys::TUPLE_LOCK_FLAG_FIND_LAST_VERSION as u8 };
        self.lock_version(place, mode, pg_sys::LockWaitPolicy::LockWaitBlock, flags).map(drop)
    }

    fn lock_version(
        &mut self,
        mut place: ItemPointerData,
        mode: pg_sys::LockTupleMode::Type,
        policy: pg_sys::LockWaitPolicy::Type,
        flags: u8,
    ) -> Result<bool> {
        let target = self.target()?;
        // SAFETY: a committed version of a row of the open table, which the writer's snapshot keeps from being pruned.
        unsafe {
            let lock = (*(*target.relation).rd_tableam).tuple_lock.ok_or_else(|| internal("cannot lock rows"))?;
            let (snapshot, command) = ((*self.estate).es_snapshot, pg_sys::GetCurrentCommandId(true));
            let mut failure = pg_sys::TM_FailureData::default();
            let result = try_pg(|| {
                lock(target.relation, &mut place, snapshot, target.old_slot, command, mode, policy, flags, &mut failure)
            })?;
            Ok(result == pg_sys::TM_Result::TM_Ok)
        }
    }

    /// Returns the position of the row that was found.
    pub fn old_place(&self) -> Option<ItemPointerData> {
        // SAFETY: the writer's own slot.
        self.old.as_ref().and(self.target.as_ref()).map(|target| unsafe { (*target.old_slot).tts_tid })
    }

    /// Returns the transaction that wrote the row that was found.
    pub fn old_writer(&self) -> Option<pg_sys::TransactionId> {
        // SAFETY: the writer's own slot, which holds a row of a heap.
        self.old.as_ref().and(self.target.as_ref()).map(|target| unsafe {
            let row = pg_sys::ExecFetchSlotHeapTuple(target.old_slot, false, core::ptr::null_mut());
            (*(*row).t_data).t_choice.t_heap.t_xmin
        })
    }

    /// Takes a version that this transaction has written or deleted as the row that was found.
    pub fn recall(&mut self, mut place: ItemPointerData) -> Result<()> {
        let target = self.target()?;
        // SAFETY: such a version stays until the transaction ends.
        unsafe {
            let fetch = (*(*target.relation).rd_tableam).tuple_fetch_row_version;
            let fetch = fetch.ok_or_else(|| internal("cannot fetch rows"))?;
            if !try_pg(|| fetch(target.relation, &mut place, &raw mut pg_sys::SnapshotAnyData, target.old_slot))? {
                return Err(internal("a row of this transaction is gone"));
            }
            self.old = Some(target.row(target.old_slot));
        }
        Ok(())
    }

    /// Returns the default of the column at a position.
    pub fn default_at(&mut self, place: usize) -> Result<Option<Datum>> {
        // SAFETY: a column of the open table; the expression lives in the executor's memory.
        unsafe {
            if self.defaults[place].is_none() {
                let column = &*attribute((*self.root).rd_att, place);
                let expression = match column.attisdropped || column.attgenerated != 0 {
                    true => null_mut(),
                    false => PgMemoryContexts::For((*self.estate).es_query_cxt)
                        .switch_to(|_| pg_sys::build_column_default(self.root, place as i32 + 1)),
                };
                self.defaults[place] = Some(try_pg(|| ExecPrepareExpr(expression.cast(), self.estate))?);
            }
            let Some(default) = self.defaults[place].and_then(|default| default.as_mut()) else { return Ok(None) };
            let (evaluate, mut is_null) = (default.evalfunc.ok_or_else(|| internal("cannot evaluate"))?, false);
            let value = try_pg(|| evaluate(default, (*self.estate).es_per_tuple_exprcontext, &mut is_null))?;
            Ok((!is_null).then_some(value))
        }
    }

    /// Takes a row as the one to write, and computes its generated columns.
    pub fn stage(&mut self, row: &Row) -> Result<()> {
        let target = self.target()?;
        // SAFETY: the slot has the table's columns.
        unsafe {
            target.store(row);
            if (*(*target.relation).rd_att).constr.as_ref().is_none_or(|all| !all.has_generated_stored) {
                return Ok(());
            }
            (*target.new_slot).tts_tableOid = (*target.relation).rd_id;
            self.execute(|| {
                ExecComputeStoredGenerated(target.info, self.estate, target.new_slot, pg_sys::CmdType::CMD_INSERT)
            })
        }
    }

    /// Raises the error of a CHECK or NOT NULL that refuses the staged row.
    pub fn check(&self) -> Result<()> {
        let target = self.target()?;
        // SAFETY: the writer's own state. A table with a key has constraints.
        self.execute(|| unsafe { ExecConstraints(target.info, target.new_slot, self.estate) })
    }

    /// Returns the other rows with which the staged one would break these constraints, given by their numbers.
    pub fn holders(&mut self, constraints: impl Iterator<Item = usize>) -> Result<Vec<Holder>> {
        let target = self.target()?;
        let mut found = Vec::new();
        for constraint in constraints {
            // SAFETY: the writer's own state.
            unsafe {
                let (new, index) =
                    (target.row(target.new_slot), target.index(self.tracked.unique_index(constraint)?.oid));
                holders::of_row(target.info, self.estate, index, target.new_slot, target.other_slot, |is_busy| {
                    let (other, place) = (target.row(target.other_slot), (*target.other_slot).tts_tid);
                    if !self.content.has_same_key(&new, &other) {
                        self.busy = self.busy.or_else(|| is_busy.then(|| Busy::of(target.other_slot, None)));
                        let foreign =
                            if self.tracked.has_row(&other)? { None } else { Some(self.tracked.part_of(&other)?.id()) };
                        found.push(Holder { constraint, key: self.content.key(&other)?, foreign, place, is_busy });
                    }
                    Ok(())
                })?;
            }
        }
        Ok(found)
    }

    /// Returns the row with the greatest value at this position of a constraint's index, of those that agree with the
    /// staged row in the index's other columns.
    pub fn last_in_series(&mut self, constraint: usize, at: usize) -> Result<Option<Row>> {
        let target = self.target()?;
        let column = (target.index(self.tracked.unique_index(constraint)?.oid), at);
        // SAFETY: the writer's own state.
        unsafe {
            let is_found =
                holders::last_in_series(target.info, self.estate, column, target.new_slot, target.other_slot)?;
            Ok(is_found.then(|| target.row(target.other_slot)))
        }
    }

    /// Writes the staged row, which is `row`, over the one that was found, if any.
    pub fn write(&mut self, row: &Row) -> Result<()> {
        let target = self.target()?;
        // SAFETY: the writer's own state; the old row is locked.
        unsafe {
            self.execute(|| match self.old {
                Some(_) => {
                    ExecSimpleRelationUpdate(target.info, self.estate, self.epq, target.old_slot, target.new_slot)
                }
                None => ExecSimpleRelationInsert(target.info, self.estate, target.new_slot),
            })?;
            if (*target.info).ri_TrigDesc.is_null() {
                return Ok(());
            }
            let (written, is_stored) = (target.row(target.new_slot), (*target.new_slot).tts_tid.ip_posid != 0);
            let is_intact = is_stored && self.tracked.columns.iter().all(|column| is_same(column, row, &written));
            if is_intact { Ok(()) } else { Err(altered_by_trigger().into()) }
        }
    }

    /// Like [`Writer::write`] for a row with a new unique value, but leaves its index entries to [`Writer::index`].
    /// Rows that swap values are thus updated, not deleted and inserted, and whoever waits for them finds them.
    pub fn write_unindexed(&mut self, row: &Row) -> Result<ItemPointerData> {
        let target = self.target()?;
        // SAFETY: the executor skips the indexes if it counts none.
        unsafe {
            let indexes = core::mem::take(&mut (*target.info).ri_NumIndices);
            self.write(row)?;
            (*target.info).ri_NumIndices = indexes;
            Ok((*target.new_slot).tts_tid)
        }
    }

    /// Adds the index entries of a row that [`Writer::recall`] has fetched.
    pub fn index(&mut self) -> Result<()> {
        let target = self.target()?;
        // SAFETY: the slot holds a heap tuple. One that is reached through its older version has no entries.
        unsafe {
            let tuple = pg_sys::ExecFetchSlotHeapTuple(target.old_slot, false, null_mut());
            if u32::from((*(*tuple).t_data).t_infomask2) & pg_sys::HEAP_ONLY_TUPLE != 0 {
                return Err(Error::new(state::REFUSED_ROW, "the row has no new unique value").into());
            }
            self.execute(|| crate::log::rows::index(target.info, target.old_slot, self.estate))
        }
    }

    /// Deletes the row that was found and fully locked.
    pub fn delete(&mut self) -> Result<()> {
        let target = self.target()?;
        // SAFETY: the writer's own state.
        unsafe {
            self.execute(|| ExecSimpleRelationDelete(target.info, self.estate, self.epq, target.old_slot))?;
            let shows = (*(*target.relation).rd_tableam).tuple_satisfies_snapshot;
            let shows = shows.ok_or_else(|| internal("the table cannot tell what is visible"))?;
            let has_triggers = !(*target.info).ri_TrigDesc.is_null();
            if has_triggers && try_pg(|| shows(target.relation, target.old_slot, &raw mut pg_sys::SnapshotSelfData))? {
                return Err(altered_by_trigger().into());
            }
        }
        Ok(())
    }

    /// Calls the executor in its own memory, in which it keeps things from row to row.
    fn execute(&self, f: impl FnOnce()) -> Result<()> {
        // SAFETY: the memory lives as long as the writer.
        unsafe { PgMemoryContexts::For((*self.estate).es_query_cxt).switch_to(|_| try_pg(f)) }
    }
}

fn altered_by_trigger() -> Error {
    Error::new(state::REFUSED_ROW, "a BEFORE trigger that is enabled as ALWAYS or REPLICA changed or skipped the row")
}

/// Returns an executor state for a statement that may change every column of a table.
unsafe fn executor_for(relation: pg_sys::Relation) -> *mut EState {
    // SAFETY: the relation is open; the nodes are zeroed, as by makeNode.
    unsafe {
        let estate = pg_sys::CreateExecutorState();
        let entry = pg_sys::palloc0(size_of::<pg_sys::RangeTblEntry>()).cast::<pg_sys::RangeTblEntry>();
        (*entry).type_ = pg_sys::NodeTag::T_RangeTblEntry;
        (*entry).rtekind = pg_sys::RTEKind::RTE_RELATION;
        (*entry).relid = (*relation).rd_id;
        (*entry).relkind = (*(*relation).rd_rel).relkind;
        (*entry).rellockmode = pg_sys::RowExclusiveLock as i32;
        let offset = -pg_sys::FirstLowInvalidHeapAttributeNumber;
        // Partitions share the entry, and may have more dropped columns.
        let is_partitioned = (*entry).relkind as u8 == pg_sys::RELKIND_PARTITIONED_TABLE;
        let width = if is_partitioned { pg_sys::MaxHeapAttributeNumber as i32 } else { (*(*relation).rd_att).natts };
        let columns = pg_sys::bms_add_range(null_mut(), 1 + offset, width + offset);
        let entries = pg_sys::lappend(null_mut(), entry.cast());
        #[cfg(feature = "pg15")]
        {
            (*entry).updatedCols = columns;
            pg_sys::ExecInitRangeTable(estate, entries);
        }
        #[cfg(not(feature = "pg15"))]
        {
            let mut permissions = null_mut();
            (*pg_sys::addRTEPermissionInfo(&mut permissions, entry)).updatedCols = columns;
            #[cfg(not(feature = "pg18"))]
            pg_sys::ExecInitRangeTable(estate, entries, permissions);
            #[cfg(feature = "pg18")]
            pg_sys::ExecInitRangeTable(estate, entries, permissions, pg_sys::bms_make_singleton(1));
        }
        (*estate).es_output_cid = pg_sys::GetCurrentCommandId(true);
        (*estate).es_snapshot = pg_sys::GetActiveSnapshot();
        pg_sys::MakePerTupleExprContext(estate);
        estate
    }
}

//! A table with one row per key, opened for what every append waits for: finding a row by its key, replacing and
//! inserting it.
//!
//! Rows are read as of now rather than through the transaction's snapshot, and without predicate locks. A replaced row
//! that stays on its page needs no index entry, so index data is prepared only when an entry is written.
//!
//! Must hold: rows are written here only if [`PrimaryKeyTable::is_plain`]; the caller increments the command
//! counter after writing.
//!
//! Unsafe: PostgreSQL's access methods.

use crate::error::{Result, internal};
use crate::pg::boundary::try_pg;
use crate::pg::relation;
use pgrx::PgMemoryContexts;
use pgrx::itemptr::item_pointer_get_both;
use pgrx::pg_sys::{self, Datum, ItemPointerData, Oid, ScanKeyData};

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    #[cfg(not(feature = "pg18"))]
    fn index_beginscan(
        relation: pg_sys::Relation,
        index: pg_sys::Relation,
        snapshot: pg_sys::Snapshot,
        keys: i32,
        order_bys: i32,
    ) -> pg_sys::IndexScanDesc;
    #[cfg(feature = "pg18")]
    fn index_beginscan(
        relation: pg_sys::Relation,
        index: pg_sys::Relation,
        snapshot: pg_sys::Snapshot,
        instrument: *mut pg_sys::IndexScanInstrumentation,
        keys: i32,
        order_bys: i32,
    ) -> pg_sys::IndexScanDesc;
    fn index_rescan(
        scan: pg_sys::IndexScanDesc,
        keys: *mut ScanKeyData,
        count: i32,
        order_bys: *mut ScanKeyData,
        order_by_count: i32,
    );
    fn index_getnext_tid(scan: pg_sys::IndexScanDesc, direction: i32) -> pg_sys::ItemPointer;
    fn index_fetch_heap(scan: pg_sys::IndexScanDesc, slot: *mut pg_sys::TupleTableSlot) -> bool;
    fn ReadBuffer(relation: pg_sys::Relation, block: pg_sys::BlockNumber) -> pg_sys::Buffer;
    fn ReleaseBuffer(buffer: pg_sys::Buffer);
    fn LockBuffer(buffer: pg_sys::Buffer, mode: u32);
    fn heap_page_prune_opt(relation: pg_sys::Relation, buffer: pg_sys::Buffer);
    fn heap_hot_search_buffer(
        tid: pg_sys::ItemPointer,
        relation: pg_sys::Relation,
        buffer: pg_sys::Buffer,
        snapshot: pg_sys::Snapshot,
        tuple: pg_sys::HeapTuple,
        are_all_dead: *mut bool,
        is_first_call: bool,
    ) -> bool;
    fn ExecStorePinnedBufferHeapTuple(
        tuple: pg_sys::HeapTuple,
        slot: *mut pg_sys::TupleTableSlot,
        buffer: pg_sys::Buffer,
    ) -> *mut pg_sys::TupleTableSlot;
    fn index_endscan(scan: pg_sys::IndexScanDesc);
    fn index_insert(
        index: pg_sys::Relation,
        values: *const Datum,
        nulls: *const bool,
        tid: pg_sys::ItemPointer,
        relation: pg_sys::Relation,
        check: u32,
        unchanged: bool,
        info: *mut pg_sys::IndexInfo,
    ) -> bool;
    fn heap_update(
        relation: pg_sys::Relation,
        tid: pg_sys::ItemPointer,
        tuple: pg_sys::HeapTuple,
        command: pg_sys::CommandId,
        crosscheck: pg_sys::Snapshot,
        wait: bool,
        failure: *mut pg_sys::TM_FailureData,
        lock: *mut pg_sys::LockTupleMode::Type,
        #[cfg(not(feature = "pg15"))] indexes: *mut pg_sys::TU_UpdateIndexes::Type,
    ) -> pg_sys::TM_Result::Type;
    fn simple_heap_insert(relation: pg_sys::Relation, tuple: pg_sys::HeapTuple);
    fn simple_heap_delete(relation: pg_sys::Relation, tid: pg_sys::ItemPointer);
    fn GetCurrentCommandId(used: bool) -> pg_sys::CommandId;
    fn GetHeapamTableAmRoutine() -> *const pg_sys::TableAmRoutine;
    fn XactLockTableWait(
        transaction: pg_sys::TransactionId,
        relation: pg_sys::Relation,
        tid: pg_sys::ItemPointer,
        why: pg_sys::XLTW_Oper::Type,
    );
}

pub struct PrimaryKeyTable {
    pub relation: pg_sys::Relation,
    pub index: pg_sys::Relation,
    /// True if rows can be written without the executor: the table is a heap whose only index is the primary key, and
    /// has no row triggers. REINDEX CONCURRENTLY adds a second index for a while, pg_repack a row trigger too, and
    /// every writer must serve them. The answer holds for the whole transaction, because both wait for those who have
    /// locked the table.
    pub is_plain: bool,
    /// The row that was found.
    pub slot: *mut pg_sys::TupleTableSlot,
    /// Memory context for allocations that live as long as this value.
    memory: pg_sys::MemoryContext,
    info: *mut pg_sys::IndexInfo,
}

/// Bit in `pg_trigger.tgtype`.
const FOR_EACH_ROW: i16 = 1;

fn of_now() -> pg_sys::SnapshotData {
    pg_sys::SnapshotData { snapshot_type: pg_sys::SnapshotType::SNAPSHOT_SELF, ..Default::default() }
}

impl PrimaryKeyTable {
    /// Opens a table with its primary key, or with a unique index that stands for one.
    pub fn open(table: Oid, index: Option<Oid>) -> Result<PrimaryKeyTable> {
        // SAFETY: what is opened is closed when the value drops.
        unsafe {
            let relation = pg_sys::table_open(table, pg_sys::RowExclusiveLock as i32);
            if !(*relation).rd_indexvalid {
                pg_sys::list_free(pg_sys::RelationGetIndexList(relation));
            }
            let key = index.map_or_else(|| relation::primary_key(relation), Ok)?;
            // Taking another lock may discard the list of indexes.
            let is_plain = (*(*relation).rd_indexlist).length == 1
                && (*relation).rd_tableam == GetHeapamTableAmRoutine()
                && relation::triggers(relation).iter().all(|trigger| trigger.tgtype & FOR_EACH_ROW == 0);
            let index = pg_sys::index_open(key, pg_sys::RowExclusiveLock as i32);
            let slot = pg_sys::table_slot_create(relation, core::ptr::null_mut());
            let (memory, info) = (pg_sys::CurrentMemoryContext, core::ptr::null_mut());
            Ok(PrimaryKeyTable { relation, index, is_plain, slot, memory, info })
        }
    }

    /// Loads the row that meets the conditions on the index's columns into the slot. Returns whether there is one.
    ///
    /// # Safety
    /// The conditions fit the index.
    pub unsafe fn find(&mut self, conditions: &mut [ScanKeyData]) -> Result<bool> {
        let PrimaryKeyTable { relation, index, slot, .. } = *self;
        let (keys, count, none) = (conditions.as_mut_ptr(), conditions.len() as i32, core::ptr::null_mut());
        let mut own = of_now();
        let now = &raw mut own;
        // SAFETY: the relation and its index are open; the snapshot outlives the scan.
        try_pg(|| unsafe {
            // A pin that is left would keep the page from being pruned.
            clear(slot);
            #[cfg(not(feature = "pg18"))]
            let scan = index_beginscan(relation, index, now, count, 0);
            #[cfg(feature = "pg18")]
            let scan = index_beginscan(relation, index, now, core::ptr::null_mut(), count, 0);
            index_rescan(scan, keys, count, none, 0);
            let mut found = false;
            while !found && !index_getnext_tid(scan, pg_sys::ScanDirection::ForwardScanDirection).is_null() {
                found = if (*relation).rd_tableam == GetHeapamTableAmRoutine() {
                    fetch(scan, slot)
                } else {
                    index_fetch_heap(scan, slot)
                };
            }
            index_endscan(scan);
            found
        })
    }

    /// Returns whether the slot has a row that is still the latest version. The slot's pin keeps it in its place.
    pub fn is_row_current(&self) -> Result<bool> {
        let (relation, slot, mut own) = (self.relation, self.slot, of_now());
        // SAFETY: the relation is open, and the slot is one of its.
        unsafe {
            let satisfies = (*(*relation).rd_tableam).tuple_satisfies_snapshot;
            let has_row = u32::from((*slot).tts_flags) & pg_sys::TTS_FLAG_EMPTY == 0;
            try_pg(|| has_row && satisfies.is_some_and(|satisfies| satisfies(relation, slot, &mut own)))
        }
    }

    /// Waits for the end of the transaction that holds the row in the slot, if it is another's. If several transactions
    /// share the lock, none is waited for.
    pub fn await_free(&mut self) -> Result<()> {
        let (relation, slot) = (self.relation, self.slot);
        // SAFETY: the slot holds a row of the table. Its header may be outdated; then the wait is skipped, or in vain.
        unsafe {
            let mut should_free = false;
            let header = (*pg_sys::ExecFetchSlotHeapTuple(slot, false, &mut should_free)).t_data;
            let (holder, mut place) = ((*header).t_choice.t_heap.t_xmax, (*slot).tts_tid);
            let is_free =
                u32::from((*header).t_infomask) & (pg_sys::HEAP_XMAX_INVALID | pg_sys::HEAP_XMAX_IS_MULTI) != 0;
            if is_free
                || pg_sys::TransactionIdIsCurrentTransactionId(holder)
                || !pg_sys::TransactionIdIsInProgress(holder)
            {
                return Ok(());
            }
            // A pin that is kept would keep the page from being pruned.
            clear(slot);
            let tid = &raw mut place;
            try_pg(|| XactLockTableWait(holder, relation, tid, pg_sys::XLTW_Oper::XLTW_Lock))
        }
    }

    /// Locks the row in the slot until the end of the transaction, and loads its latest version. Returns the outcome.
    pub fn lock(&mut self, policy: pg_sys::LockWaitPolicy::Type) -> Result<pg_sys::TM_Result::Type> {
        let (relation, slot) = (self.relation, self.slot);
        // SAFETY: the relation is open; the slot holds a row of it.
        unsafe {
            let lock = (*(*relation).rd_tableam).tuple_lock.ok_or_else(|| internal("the table cannot lock rows"))?;
            let (mut place, mut failure) = ((*slot).tts_tid, pg_sys::TM_FailureData::default());
            let (tid, why) = (&raw mut place, &raw mut failure);
            try_pg(|| {
                lock(
                    relation,
                    tid,
                    pg_sys::GetActiveSnapshot(),
                    slot,
                    pg_sys::GetCurrentCommandId(true),
                    pg_sys::LockTupleMode::LockTupleNoKeyExclusive,
                    policy,
                    pg_sys::TUPLE_LOCK_FLAG_FIND_LAST_VERSION as u8,
                    why,
                )
            })
        }
    }

    /// Replaces the row version at `place` by another with the same key; waits for whoever holds the row. Returns
    /// false, having done nothing, if there is a newer version.
    ///
    /// # Safety
    /// `tuple` belongs to the table, and `key` has the columns of its index.
    pub unsafe fn replace(
        &mut self,
        mut place: ItemPointerData,
        tuple: pg_sys::HeapTuple,
        key: &[Option<Datum>],
    ) -> Result<bool> {
        let (relation, tid) = (self.relation, &raw mut place);
        let (mut failure, mut lock) = (pg_sys::TM_FailureData::default(), 0);
        let (failure, lock) = (&raw mut failure, &raw mut lock);
        #[cfg(not(feature = "pg15"))]
        let mut indexes = 0;
        #[cfg(not(feature = "pg15"))]
        let indexes = &raw mut indexes;
        // SAFETY: as promised; what is pointed to outlives the call.
        let outcome = try_pg(|| unsafe {
            let (command, none) = (GetCurrentCommandId(true), core::ptr::null_mut());
            #[cfg(feature = "pg15")]
            return heap_update(relation, tid, tuple, command, none, true, failure, lock);
            #[cfg(not(feature = "pg15"))]
            return heap_update(relation, tid, tuple, command, none, true, failure, lock, indexes);
        })?;
        if outcome != pg_sys::TM_Result::TM_Ok {
            return Ok(false);
        }
        // SAFETY: as promised.
        unsafe {
            if u32::from((*(*tuple).t_data).t_infomask2) & pg_sys::HEAP_ONLY_TUPLE == 0 {
                self.enter(tuple, key, true)?;
            }
        }
        Ok(true)
    }

    /// Inserts a row.
    ///
    /// # Safety
    /// As for [`PrimaryKeyTable::replace`].
    pub unsafe fn insert(&mut self, tuple: pg_sys::HeapTuple, key: &[Option<Datum>]) -> Result<()> {
        let relation = self.relation;
        // SAFETY: as promised.
        unsafe {
            try_pg(|| simple_heap_insert(relation, tuple))?;
            self.enter(tuple, key, false)
        }
    }

    /// Deletes the row that is in the slot.
    pub fn delete(&mut self) -> Result<()> {
        let relation = self.relation;
        // SAFETY: a slot of the table, with a row in it.
        let mut place = unsafe { (*self.slot).tts_tid };
        let tid = &raw mut place;
        // SAFETY: the relation is open.
        try_pg(|| unsafe { simple_heap_delete(relation, tid) })
    }

    unsafe fn enter(&mut self, tuple: pg_sys::HeapTuple, key: &[Option<Datum>], unchanged: bool) -> Result<()> {
        let (key, nulls): (Vec<_>, Vec<_>) =
            key.iter().map(|one| (one.unwrap_or(Datum::null()), one.is_none())).unzip();
        let PrimaryKeyTable { relation, index, .. } = *self;
        // SAFETY: the relation and its index are open.
        unsafe {
            if self.info.is_null() {
                self.info = PgMemoryContexts::For(self.memory).switch_to(|_| pg_sys::BuildIndexInfo(index));
            }
            let (values, info, tid) = (key.as_ptr(), self.info, &raw mut (*tuple).t_self);
            let check = pg_sys::IndexUniqueCheck::UNIQUE_CHECK_YES;
            try_pg(|| index_insert(index, values, nulls.as_ptr(), tid, relation, check, unchanged, info)).map(drop)
        }
    }
}

/// Like `index_fetch_heap`, but prunes the page only when it is nearly full. PostgreSQL prunes it as soon as it is
/// fuller than the table's fillfactor. For a page that was filled up to that, this is after almost every update.
///
/// # Safety
/// Only within `try_pg`. The scan is of a heap, and has just returned an entry.
unsafe fn fetch(scan: pg_sys::IndexScanDesc, slot: *mut pg_sys::TupleTableSlot) -> bool {
    unsafe {
        let (relation, mut tid, mut are_all_dead) = ((*scan).heapRelation, (*scan).xs_heaptid, false);
        let buffer = ReadBuffer(relation, item_pointer_get_both(tid).0);
        // Read without a lock, as PostgreSQL does for this purpose.
        let page = pg_sys::BufferGetPage!(buffer).get().cast::<pg_sys::PageHeaderData>().read_volatile();
        let free = page.pd_upper.saturating_sub(page.pd_lower);
        if u32::from(page.pd_flags) & pg_sys::PD_PAGE_FULL != 0 || u32::from(free) < pg_sys::BLCKSZ / 10 {
            heap_page_prune_opt(relation, buffer);
        }
        let tuple = &raw mut (*slot.cast::<pg_sys::HeapTupleTableSlot>()).tupdata;
        LockBuffer(buffer, pg_sys::BUFFER_LOCK_SHARE);
        let found =
            heap_hot_search_buffer(&mut tid, relation, buffer, (*scan).xs_snapshot, tuple, &mut are_all_dead, true);
        LockBuffer(buffer, pg_sys::BUFFER_LOCK_UNLOCK);
        (*scan).kill_prior_tuple = !found && are_all_dead;
        if found {
            (*tuple).t_self = tid;
            ExecStorePinnedBufferHeapTuple(tuple, slot, buffer);
        } else {
            ReleaseBuffer(buffer);
        }
        found
    }
}

/// Releases the row in a slot.
unsafe fn clear(slot: *mut pg_sys::TupleTableSlot) {
    unsafe {
        if let Some(clear) = (*(*slot).tts_ops).clear {
            clear(slot);
        }
    }
}

impl Drop for PrimaryKeyTable {
    fn drop(&mut self) {
        // While a panic unwinds, the transaction's abort closes everything; touching it here could raise another error.
        if std::thread::panicking() {
            return;
        }
        // SAFETY: each was opened in `open` and is closed once; locks are held to the end of the transaction.
        unsafe {
            pg_sys::ExecDropSingleTupleTableSlot(self.slot);
            pg_sys::index_close(self.index, pg_sys::NoLock as i32);
            pg_sys::table_close(self.relation, pg_sys::NoLock as i32);
        }
    }
}

//! Finds the rows that hold a key or a unique value, by the table's own indexes and operators. Unlike PostgreSQL's
//! checks, this waits for nobody, names the rows, and covers deferrable constraints in replica mode too.
//!
//! Unsafe: index scans.

use crate::error::{Result, internal};
use crate::pg::boundary::try_pg;
use core::ptr::null_mut;
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::{self, Datum, EState, IndexInfo, ItemPointerData, Oid, ResultRelInfo, ScanKeyData};

type Slot = *mut pg_sys::TupleTableSlot;

// Unguarded bindings, so that `try_pg` receives the complete error of a user's expression or operator.
unsafe extern "C-unwind" {
    fn FormIndexDatum(index: *mut IndexInfo, slot: Slot, estate: *mut EState, values: *mut Datum, nulls: *mut bool);
    fn ExecPrepareQual(conditions: *mut pg_sys::List, estate: *mut EState) -> *mut pg_sys::ExprState;
    fn FunctionCall2Coll(function: *mut pg_sys::FmgrInfo, collation: Oid, a: Datum, b: Datum) -> Datum;
    fn index_getnext_slot(scan: pg_sys::IndexScanDesc, direction: pg_sys::ScanDirection::Type, slot: Slot) -> bool;
}

/// A row that has a unique value which another wants.
pub struct Holder {
    /// Number of the constraint.
    pub constraint: usize,
    pub key: String,
    /// The part of the row, if that is another scope.
    pub foreign: Option<crate::catalog::PartId>,
    pub place: ItemPointerData,
    /// True if another open transaction has inserted, changed or deleted the row.
    pub is_busy: bool,
}

/// A row that another transaction has locked or is writing.
#[derive(Clone, Copy)]
pub struct Busy {
    pub by: pg_sys::TransactionId,
    /// Its committed version, and the lock that is wanted. None if there is nothing to queue for.
    pub lock: Option<(ItemPointerData, pg_sys::LockTupleMode::Type)>,
}

impl Busy {
    /// Describes the version in a slot.
    ///
    /// # Safety
    /// The slot holds a row of a heap.
    pub unsafe fn of(slot: Slot, mode: Option<pg_sys::LockTupleMode::Type>) -> Busy {
        // SAFETY: the caller's promise.
        unsafe {
            let header = (*(*pg_sys::ExecFetchSlotHeapTuple(slot, false, null_mut())).t_data).t_choice.t_heap;
            let by = if header.t_xmax == pg_sys::InvalidTransactionId { header.t_xmin } else { header.t_xmax };
            Busy { by, lock: mode.map(|mode| ((*slot).tts_tid, mode)) }
        }
    }
}

/// An open scan of a table's key, for one row after the other.
pub struct KeyScan {
    index: Index,
    scan: DirtyScan,
}

impl KeyScan {
    /// # Safety
    /// The indexes of `table` are open, and the current memory context lasts, until [`KeyScan::end`] or an error.
    pub unsafe fn begin(table: *mut ResultRelInfo, key: Oid) -> Result<KeyScan> {
        // SAFETY: the caller's promise.
        unsafe { Index::of(table, key).map(|index| KeyScan { scan: DirtyScan::begin(&index), index }) }
    }

    /// Returns the position of the row with this key, and whether it is busy.
    ///
    /// # Safety
    /// The key has a value for each of its columns, and the slot is one of the table's.
    pub unsafe fn find(&self, key: &[Option<Datum>], slot: Slot) -> Result<Option<(ItemPointerData, Option<Busy>)>> {
        let mut row: Option<(_, Option<Busy>)> = None;
        // SAFETY: the caller's promise.
        unsafe {
            self.scan.run(&mut self.index.conditions(key), slot, |is_busy, _| {
                // A second version exists only while somebody changes the row.
                let busy = (is_busy || row.is_some()).then(|| {
                    let is_committed = (*(*self.scan.scan).xs_snapshot).xmin == pg_sys::InvalidTransactionId;
                    let earlier = row.and_then(|(_, busy)| busy).filter(|_| !is_committed);
                    let mode = is_committed.then_some(pg_sys::LockTupleMode::LockTupleNoKeyExclusive);
                    earlier.unwrap_or_else(|| Busy::of(slot, mode))
                });
                row = Some(((*slot).tts_tid, busy));
                Ok(())
            })?;
        }
        Ok(row)
    }

    /// # Safety
    /// The scan is not used afterwards.
    pub unsafe fn end(&self) {
        // SAFETY: the caller's promise.
        unsafe { pg_sys::index_endscan(self.scan.scan) };
    }
}

/// Loads each row that clashes in an index with the one in `new` into `other`, and tells `found` whether it is busy.
///
/// # Safety
/// The indexes of `table` are open, and the slots are the table's.
pub unsafe fn of_row(
    table: *mut ResultRelInfo,
    estate: *mut EState,
    index: Oid,
    new: Slot,
    other: Slot,
    mut found: impl FnMut(bool) -> Result<()>,
) -> Result<()> {
    // SAFETY: the caller's promise.
    unsafe {
        let index = Index::of(table, index)?;
        if !index.covers(estate, new)? {
            return Ok(());
        }
        let values = index.values(estate, new)?;
        if values.contains(&None) && !(*index.info).ii_NullsNotDistinct {
            return Ok(());
        }
        let (mut conditions, scan) = (index.conditions(&values), DirtyScan::begin(&index));
        scan.run(&mut conditions.clone(), other, |is_busy, is_lossy| {
            let values = if is_lossy { index.values(estate, other)? } else { Vec::new() };
            for (value, ScanKeyData { sk_func, sk_collation, sk_argument, .. }) in
                values.into_iter().zip(&mut conditions)
            {
                let Some(value) = value else { return Ok(()) };
                if try_pg(|| FunctionCall2Coll(sk_func, *sk_collation, value, *sk_argument))?.value() == 0 {
                    return Ok(());
                }
            }
            found(is_busy)
        })?;
        scan.end();
        Ok(())
    }
}

/// Loads into `other` the row with the greatest value in one column of a btree, of those that agree with the row in
/// `new` in its other columns. Returns false if there is none.
///
/// # Safety
/// The conditions of [`of_row`] hold, and the key of the index has a column at this position.
pub unsafe fn last_in_series(
    table: *mut ResultRelInfo,
    estate: *mut EState,
    (index, at): (Oid, usize),
    new: Slot,
    other: Slot,
) -> Result<bool> {
    // SAFETY: the caller's promise.
    unsafe {
        let index = Index::of(table, index)?;
        if !index.covers(estate, new)? {
            return Ok(false);
        }
        let mut conditions = index.conditions(&index.values(estate, new)?);
        (conditions[at].sk_flags, conditions[at].sk_strategy) =
            ((pg_sys::SK_ISNULL | pg_sys::SK_SEARCHNOTNULL) as i32, 0);
        let direction = match *(*index.relation).rd_indoption.add(at) as u32 & pg_sys::INDOPTION_DESC {
            0 => pg_sys::ScanDirection::BackwardScanDirection,
            _ => pg_sys::ScanDirection::ForwardScanDirection,
        };
        let DirtyScan { scan, .. } = DirtyScan::begin(&index);
        pg_sys::index_rescan(scan, conditions.as_mut_ptr(), conditions.len() as i32, null_mut(), 0);
        let is_found = try_pg(|| index_getnext_slot(scan, direction, other))?;
        pg_sys::index_endscan(scan);
        Ok(is_found)
    }
}

/// An open index of an open table.
struct Index {
    table: pg_sys::Relation,
    relation: pg_sys::Relation,
    info: *mut IndexInfo,
}

impl Index {
    unsafe fn of(table: *mut ResultRelInfo, oid: Oid) -> Result<Index> {
        // SAFETY: both arrays have an element for each index.
        unsafe {
            let ResultRelInfo { ri_NumIndices, ri_IndexRelationDescs, ri_IndexRelationInfo, .. } = *table;
            let at = (0..ri_NumIndices as usize).find(|at| (**ri_IndexRelationDescs.add(*at)).rd_id == oid);
            let at = at.ok_or_else(|| internal("an index of a tracked table is gone"))?;
            let (relation, info) = (*ri_IndexRelationDescs.add(at), *ri_IndexRelationInfo.add(at));
            if (*info).ii_ExclusionOps.is_null() && (*info).ii_UniqueOps.is_null() {
                let mut memory = PgMemoryContexts::For((*info).ii_Context);
                memory.switch_to(|_| pg_sys::BuildSpeculativeIndexInfo(relation, info));
            }
            Ok(Index { table: (*table).ri_RelationDesc, relation, info })
        }
    }

    /// Returns whether a row satisfies the index's predicate.
    unsafe fn covers(&self, estate: *mut EState, slot: Slot) -> Result<bool> {
        // SAFETY: as in ExecInsertIndexTuples, which uses the same state.
        unsafe {
            let (info, context) = (self.info, (*estate).es_per_tuple_exprcontext);
            if (*info).ii_PredicateState.is_null() && !(*info).ii_Predicate.is_null() {
                (*info).ii_PredicateState = try_pg(|| ExecPrepareQual((*info).ii_Predicate, estate))?;
            }
            let predicate = (*info).ii_PredicateState;
            let Some(evaluate) = predicate.as_ref().and_then(|predicate| predicate.evalfunc) else { return Ok(true) };
            (*context).ecxt_scantuple = slot;
            Ok(try_pg(|| evaluate(predicate, context, &mut false))?.value() != 0)
        }
    }

    /// Returns the key that a row has in the index.
    unsafe fn values(&self, estate: *mut EState, slot: Slot) -> Result<Vec<Option<Datum>>> {
        const COLUMNS_MAX: usize = pg_sys::INDEX_MAX_KEYS as usize;
        let (mut values, mut nulls) = ([Datum::null(); COLUMNS_MAX], [true; COLUMNS_MAX]);
        // SAFETY: there is room for every column.
        unsafe {
            (*(*estate).es_per_tuple_exprcontext).ecxt_scantuple = slot;
            try_pg(|| FormIndexDatum(self.info, slot, estate, values.as_mut_ptr(), nulls.as_mut_ptr()))?;
            let key = values.into_iter().zip(nulls).take((*self.info).ii_NumIndexKeyAttrs as usize);
            Ok(key.map(|(value, is_null)| (!is_null).then_some(value)).collect())
        }
    }

    /// Returns the conditions under which another key clashes with this one.
    unsafe fn conditions(&self, key: &[Option<Datum>]) -> Vec<ScanKeyData> {
        // SAFETY: the arrays have an element for each column of the key.
        unsafe {
            let info = &*self.info;
            let (strategies, functions) = match info.ii_ExclusionOps.is_null() {
                true => (info.ii_UniqueStrats, info.ii_UniqueProcs),
                false => (info.ii_ExclusionStrats, info.ii_ExclusionProcs),
            };
            let condition = |(at, value): (usize, &Option<Datum>)| {
                let (strategy, function) = (*strategies.add(at), (*functions.add(at)).to_u32());
                let mut condition = crate::pg::scan::key(at, strategy, function, value.unwrap_or(Datum::null()));
                condition.sk_collation = *(*self.relation).rd_indcollation.add(at);
                if value.is_none() {
                    condition.sk_flags = (pg_sys::SK_ISNULL | pg_sys::SK_SEARCHNULL) as i32;
                }
                condition
            };
            key.iter().enumerate().map(condition).collect()
        }
    }
}

/// An index scan that also finds rows of open transactions.
struct DirtyScan {
    scan: pg_sys::IndexScanDesc,
    /// Memory in which the scan began. The scan allocates more while it runs.
    memory: pg_sys::MemoryContext,
}

impl DirtyScan {
    /// Starts a scan with a condition for each column of the index's key.
    unsafe fn begin(index: &Index) -> DirtyScan {
        // SAFETY: the snapshot lives in the same memory as the scan.
        unsafe {
            let dirty = pg_sys::palloc0(size_of::<pg_sys::SnapshotData>()).cast::<pg_sys::SnapshotData>();
            (*dirty).snapshot_type = pg_sys::SnapshotType::SNAPSHOT_DIRTY;
            let count = (*index.info).ii_NumIndexKeyAttrs;
            #[cfg(not(feature = "pg18"))]
            let scan = pg_sys::index_beginscan(index.table, index.relation, dirty, count, 0);
            #[cfg(feature = "pg18")]
            let scan = pg_sys::index_beginscan(index.table, index.relation, dirty, null_mut(), count, 0);
            DirtyScan { scan, memory: pg_sys::CurrentMemoryContext }
        }
    }

    /// Loads each matching row into the slot. Tells `found` whether the row is busy, and whether the index may be wrong
    /// about it.
    unsafe fn run(
        &self,
        conditions: &mut [ScanKeyData],
        slot: Slot,
        mut found: impl FnMut(bool, bool) -> Result<()>,
    ) -> Result<()> {
        let scan = self.scan;
        // SAFETY: the scan is open. It writes the transactions that are at work on a row into its snapshot.
        unsafe {
            PgMemoryContexts::For(self.memory).switch_to(|_| {
                pg_sys::index_rescan(scan, conditions.as_mut_ptr(), conditions.len() as i32, null_mut(), 0);
                while try_pg(|| index_getnext_slot(scan, pg_sys::ScanDirection::ForwardScanDirection, slot))? {
                    let (dirty, nobody) = ((*scan).xs_snapshot, pg_sys::InvalidTransactionId);
                    found((*dirty).xmin != nobody || (*dirty).xmax != nobody, (*scan).xs_recheck)?;
                }
                Ok(())
            })
        }
    }

    fn end(self) {
        // SAFETY: the scan is open, and is closed once.
        unsafe { pg_sys::index_endscan(self.scan) };
    }
}

//! The table or partition into which a [writer](super::writer) puts a row.
//!
//! Unsafe: PostgreSQL's executor.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::boundary::try_pg;
use crate::pg::partition::Partition;
use crate::pg::relation::with_table;
use crate::tracking::merge::holders::KeyScan;
use crate::tracking::table::row_text::Row;
use core::ptr::null_mut;
use pgrx::pg_sys::{self, EState, Oid, ResultRelInfo};
use std::rc::Rc;

pub type Slot = *mut pg_sys::TupleTableSlot;

// Unguarded binding, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn ExecOpenIndices(info: *mut ResultRelInfo, speculative: bool);
}

/// The user's triggers that fire.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Triggers {
    Replica,
    /// No trigger fires, since the writes will be rolled back.
    None,
}

pub struct Target {
    pub relation: pg_sys::Relation,
    pub partition: Option<Rc<Partition>>,
    pub by_key: KeyScan,
    pub info: *mut ResultRelInfo,
    pub old_slot: Slot,
    pub new_slot: Slot,
    pub other_slot: Slot,
}

impl Target {
    /// Opens a leaf of a tracked table, whose key has the index `key`.
    ///
    /// # Safety
    /// The leaf is locked, and the current memory context lasts as long as the executor.
    pub unsafe fn open(estate: *mut EState, table: Oid, leaf: Oid, key: Oid, triggers: Triggers) -> Result<Target> {
        let partition = Partition::within(table, leaf)?;
        if partition.is_some() {
            refuse_lesser_owner(table, leaf)?;
        }
        // SAFETY: the caller's promise. The executor closes the indexes and frees the slots.
        unsafe {
            let relation = pg_sys::table_open(leaf, pg_sys::NoLock as i32);
            let info = pg_sys::palloc0(size_of::<ResultRelInfo>()).cast::<ResultRelInfo>();
            pg_sys::InitResultRelInfo(info, relation, 1, null_mut(), 0);
            (*estate).es_opened_result_relations = pg_sys::lappend((*estate).es_opened_result_relations, info.cast());
            choose_triggers(info, triggers)?;
            try_pg(|| ExecOpenIndices(info, false))?;
            Ok(Target {
                by_key: KeyScan::begin(info, partition.as_ref().map_or(key, |partition| partition.index(key)))?,
                old_slot: pg_sys::table_slot_create(relation, &raw mut (*estate).es_tupleTable),
                other_slot: pg_sys::table_slot_create(relation, &raw mut (*estate).es_tupleTable),
                new_slot: pg_sys::ExecInitExtraTupleSlot(estate, (*relation).rd_att, &raw const pg_sys::TTSOpsVirtual),
                relation,
                partition,
                info,
            })
        }
    }

    /// Returns the leaf's part of an index of the tracked table.
    pub fn index(&self, index: Oid) -> Oid {
        self.partition.as_ref().map_or(index, |partition| partition.index(index))
    }

    /// # Safety
    /// The slot is one of the target's, and holds a row.
    pub unsafe fn row(&self, slot: Slot) -> Row {
        // SAFETY: the caller's promise.
        unsafe { Row::of_slot(slot) }.in_root(self.partition.as_deref())
    }

    /// Puts a row into `new_slot`.
    ///
    /// # Safety
    /// The row is one of the tracked table's.
    pub unsafe fn store(&self, row: &Row) {
        // SAFETY: the slot has the leaf's columns.
        unsafe {
            pg_sys::ExecClearTuple(self.new_slot);
            let pg_sys::TupleTableSlot { tts_values, tts_isnull, .. } = *self.new_slot;
            if let Some(Partition { places: Some(places), .. }) = self.partition.as_deref() {
                tts_isnull.write_bytes(1, (*(*self.relation).rd_att).natts as usize);
                for (in_root, place) in places.iter().enumerate().filter_map(|(at, place)| Some((at, (*place)?))) {
                    *tts_values.add(place) = row.values[in_root];
                    *tts_isnull.add(place) = row.nulls[in_root];
                }
            } else {
                tts_values.copy_from(row.values.as_ptr(), row.values.len());
                tts_isnull.copy_from(row.nulls.as_ptr(), row.nulls.len());
            }
            pg_sys::ExecStoreVirtualTuple(self.new_slot);
        }
    }
}

/// Disables gundb's own trigger in the executor's copy of the table's triggers, and drops the copy if none would fire.
unsafe fn choose_triggers(info: *mut ResultRelInfo, triggers: Triggers) -> Result<()> {
    let function = catalog::extension()?.track_function;
    // SAFETY: InitResultRelInfo has made the copy.
    unsafe {
        let Some(all) = (*info).ri_TrigDesc.as_ref() else { return Ok(()) };
        let all = core::slice::from_raw_parts_mut(all.triggers, all.numtriggers as usize);
        all.iter_mut().filter(|trigger| trigger.tgfoid == function).for_each(|own| own.tgenabled = b'D' as _);
        // At the commit, a trigger would run with the worker's rights, and its error would refuse the delivery.
        for trigger in all.iter_mut().filter(|trigger| !trigger.tgisinternal) {
            (trigger.tgdeferrable, trigger.tginitdeferred) = (false, false);
        }
        if triggers == Triggers::None || !all.iter().any(|trigger| matches!(trigger.tgenabled as u8, b'A' | b'R')) {
            (*info).ri_TrigDesc = null_mut();
        }
    }
    Ok(())
}

/// Raises an error if the checks and triggers of a partition would run with rights that its owner lacks.
fn refuse_lesser_owner(table: Oid, leaf: Oid) -> Result<()> {
    // SAFETY: catalog lookups; the relation is open.
    let has_rights =
        |it: pg_sys::Relation| unsafe { pg_sys::has_privs_of_role((*(*it).rd_rel).relowner, pg_sys::GetUserId()) };
    if with_table(leaf, |relation| Ok(has_rights(relation)))? {
        return Ok(());
    }
    let (leaf, table) = (catalog::quoted_table(leaf)?, catalog::quoted_table(table)?);
    Err(Error::new(state::REFUSED_ROW, format!("partition {leaf} must have the owner of table {table}")).into())
}

//! Inserts the event of `append` without a statement, where an INSERT would do no more than stamp and store it.
//!
//! Must hold: whatever could refuse, change or observe the INSERT makes this path decline: a missing privilege, row
//! security, a read-only transaction, a trigger, rule, constraint or index of a user's, an auditing extension. The
//! statement then gives PostgreSQL's own behaviour and errors.
//!
//! Unsafe: PostgreSQL's access methods.

use crate::catalog;
use crate::error::Result;
use crate::log::stamp::{self, Inserter};
use crate::log::{indexes, rows};
use crate::pg::boundary::try_pg;
use crate::pg::relation::{attribute, may_bypass_executor, triggers};
use crate::pg::scan::column;
use crate::state::stream::{self, Stream};
use crate::state::transaction::{self, Stamped};
use crate::view;
use pgrx::pg_sys::{self, Datum, Oid};

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn try_relation_open(table: Oid, lock: pg_sys::LOCKMODE) -> pg_sys::Relation;
    fn CommandCounterIncrement();
    fn GetCurrentCommandId(used: bool) -> pg_sys::CommandId;
    fn GetCurrentTransactionId() -> pg_sys::TransactionId;
    fn SpeculativeInsertionLockAcquire(transaction: pg_sys::TransactionId) -> u32;
    fn SpeculativeInsertionLockRelease(transaction: pg_sys::TransactionId);
    fn heap_finish_speculative(relation: pg_sys::Relation, tid: pg_sys::ItemPointer);
    fn heap_abort_speculative(relation: pg_sys::Relation, tid: pg_sys::ItemPointer);
    fn heap_insert(
        relation: pg_sys::Relation,
        tuple: pg_sys::HeapTuple,
        command: pg_sys::CommandId,
        options: u32,
        bulk: pg_sys::BulkInsertState,
    );
}

/// `HEAP_INSERT_SPECULATIVE`
const SPECULATIVE: u32 = 0x0010;
/// Flag INSERT of `pg_trigger.tgtype`.
const ON_INSERT: i16 = 1 << 2;

/// The columns of a row that the caller gives, by their positions.
pub type Given = [Option<Datum>; column::COUNT];

/// Inserts an event, and updates the stream's views. Returns None, having stored nothing, if a statement must do that.
/// This includes an id that exists, or that another transaction may be inserting.
pub fn insert(table: Oid, given: &Given, expected_version: Option<i64>) -> Result<Option<Stamped>> {
    // SAFETY: the relation is open while it is used. Its lock is held until the transaction ends.
    unsafe {
        // The statement checks privileges before it waits for a lock.
        if !may_bypass_executor(table, pg_sys::ACL_INSERT) || pg_sys::XactReadOnly || pg_sys::IsInParallelMode() {
            return Ok(None);
        }
        let relation = try_pg(|| try_relation_open(table, pg_sys::RowExclusiveLock as i32))?;
        if relation.is_null() {
            return Ok(None);
        }
        let stream = stream::of_relation(relation)?;
        let stamped = match is_plain(relation, &stream, given)? {
            true => stamp_and_store(relation, &stream, given, expected_version)?,
            false => None,
        };
        pg_sys::relation_close(relation, pg_sys::NoLock as i32);
        Ok(stamped)
    }
}

/// Returns whether nothing but gundb's own triggers and indexes would see the row.
unsafe fn is_plain(relation: pg_sys::Relation, stream: &Stream, given: &Given) -> Result<bool> {
    let extension = catalog::extension()?;
    let is_own = |trigger: &pg_sys::Trigger| {
        [extension.stamp_function, extension.maintain_function].contains(&trigger.tgfoid)
            && trigger.tgenabled as u8 == b'A'
            && trigger.tgqual.is_null()
    };
    // SAFETY: the relation is open, and has the columns of a stream.
    unsafe {
        let (descriptor, constraints) = ((*relation).rd_att, (*(*relation).rd_att).constr);
        // The stamp refuses the defaults of the columns that it sets.
        let has_default =
            || (0..column::ID).chain([column::CHAIN, column::SALT]).any(|i| (*attribute(descriptor, i)).atthasdef);
        Ok(rows::has_plain_shape(relation)
            && !(*(*relation).rd_rel).relrowsecurity
            && (constraints.is_null() || !has_default())
            && (given[column::KEY].is_some() || !(*attribute(descriptor, column::KEY)).attnotnull)
            && triggers(relation).iter().all(|trigger| trigger.tgtype & ON_INSERT == 0 || is_own(trigger))
            && stream.views.iter().all(|view| view.record.reducer.is_none())
            && indexes::are_own(relation, stream))
    }
}

unsafe fn stamp_and_store(
    relation: pg_sys::Relation,
    stream: &Stream,
    given: &Given,
    expected_version: Option<i64>,
) -> Result<Option<Stamped>> {
    let (mut values, mut nulls) = (given.map(|value| value.unwrap_or(Datum::null())), given.map(|it| it.is_none()));
    // SAFETY: the caller's promise.
    unsafe {
        try_pg(|| CommandCounterIncrement())?;
        let inserter = Inserter::Append { expected_version };
        let stored = match stamp::stamp_row(relation, stream, &mut values, &mut nulls, inserter)? {
            Some((tuple, stamped)) => store(relation, stream, tuple, given[column::ID].is_some())?.then_some(stamped),
            None => None,
        };
        if stored.is_none() {
            transaction::with(|t| t.let_go(stream.table));
            return Ok(None);
        }
        try_pg(|| CommandCounterIncrement())?;
        if !stream.views.is_empty() {
            // A statement would have a snapshot of its own.
            pg_sys::PushCopiedSnapshot(pg_sys::GetTransactionSnapshot());
            pg_sys::UpdateActiveSnapshotCommandId();
            view::after_insert(relation)?;
            pg_sys::PopActiveSnapshot();
            try_pg(|| CommandCounterIncrement())?;
        }
        Ok(stored)
    }
}

/// Stores a row with its index entries. A row with a given id is inserted speculatively, as by ON CONFLICT, and taken
/// back if the index may have the id already. Returns whether the row stays.
unsafe fn store(relation: pg_sys::Relation, stream: &Stream, tuple: pg_sys::HeapTuple, has_id: bool) -> Result<bool> {
    let (mut values, mut nulls) = ([Datum::null(); column::COUNT], [false; column::COUNT]);
    // SAFETY: the tuple has the table's columns. Storing it changes only its header.
    unsafe {
        pg_sys::heap_deform_tuple(tuple, (*relation).rd_att, values.as_mut_ptr(), nulls.as_mut_ptr());
        try_pg(|| {
            if has_id {
                // `HeapTupleHeaderSetSpeculativeToken`
                let token = SpeculativeInsertionLockAcquire(GetCurrentTransactionId());
                pg_sys::ItemPointerSet!(&raw mut (*(*tuple).t_data).t_ctid, token, SPECULATIVE_OFFSET).get();
            }
            let options = if has_id { SPECULATIVE } else { 0 };
            heap_insert(relation, tuple, GetCurrentCommandId(true), options, core::ptr::null_mut());
        })?;
        let mut row = [indexes::Row { values, has_key: !nulls[column::KEY], tid: (*tuple).t_self }];
        if !has_id {
            return indexes::insert(relation, stream, &mut row).map(|()| true);
        }
        let stays = indexes::insert_unless_id_conflicts(relation, stream, &mut row)?;
        let tid = &raw mut (*tuple).t_self;
        try_pg(|| {
            if stays {
                heap_finish_speculative(relation, tid)
            } else {
                heap_abort_speculative(relation, tid)
            }
            SpeculativeInsertionLockRelease(GetCurrentTransactionId());
        })?;
        Ok(stays)
    }
}

/// `SpecTokenOffsetNumber`
const SPECULATIVE_OFFSET: u16 = 0xfffe;

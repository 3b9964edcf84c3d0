//! Inserts rows directly into a stream's heap, a page at a time like COPY, without planning a statement. This applies
//! where only gundb's own triggers would fire and the table cannot change or refuse a row.
//!
//! Must hold: the caller runs as the table's owner, since an index may call user functions. Rows have their final
//! content. The command counter is incremented after writing.
//!
//! Unsafe: PostgreSQL's access methods and executor.

use crate::catalog;
use crate::error::{Result, internal};
use crate::log::indexes;
use crate::pg::boundary::try_pg;
use crate::pg::datum::{bytes_of, fixed, to_stored, varlena};
use crate::pg::jsonb_builder;
use crate::pg::scan::column;
use crate::state::stream::Stream;
use gundb_core::Event;
use pgrx::PgMemoryContexts;
use pgrx::pg_sys::{self, Datum, Oid};
use std::ffi::CString;

/// Maximum rows per batch, and maximum bytes of their texts. COPY has similar limits; greater ones gain nothing.
const ROWS_MAX: usize = 1_000;
const BYTES_MAX: usize = 256 << 10;
/// Minimum rows that are written through a ring of buffers.
const BULK_MIN: usize = 100;

// Unguarded bindings, so that `try_pg` receives the complete error, for example of a unique index.
unsafe extern "C-unwind" {
    fn jsonb_in(fcinfo: pg_sys::FunctionCallInfo) -> Datum;
    fn DirectFunctionCall1Coll(function: pg_sys::PGFunction, collation: Oid, argument: Datum) -> Datum;
    fn ExecStoreVirtualTuple(slot: *mut pg_sys::TupleTableSlot) -> *mut pg_sys::TupleTableSlot;
    fn CommandCounterIncrement();
    fn GetHeapamTableAmRoutine() -> *const pg_sys::TableAmRoutine;
    fn heap_multi_insert(
        relation: pg_sys::Relation,
        slots: *mut *mut pg_sys::TupleTableSlot,
        ntuples: core::ffi::c_int,
        cid: pg_sys::CommandId,
        options: core::ffi::c_int,
        bistate: pg_sys::BulkInsertState,
    );
    fn ExecInsertIndexTuples(
        relation: *mut pg_sys::ResultRelInfo,
        slot: *mut pg_sys::TupleTableSlot,
        estate: *mut pg_sys::EState,
        update: bool,
        no_dup_err: bool,
        spec_conflict: *mut bool,
        arbiters: *mut pg_sys::List,
        #[cfg(any(feature = "pg16", feature = "pg17", feature = "pg18"))] only_summarizing: bool,
    ) -> *mut pg_sys::List;
}

/// The triggers that would fire for a row.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Fires {
    /// Triggers for events of other sites: as in PostgreSQL's logical replication, those enabled as ALWAYS or REPLICA.
    Replica,
    /// Triggers for events that are appended here.
    Here,
}

/// Returns whether a table is a heap with only the columns of an event, and without rules and checks.
///
/// # Safety
/// `relation` is open.
pub unsafe fn has_plain_shape(relation: pg_sys::Relation) -> bool {
    unsafe {
        let descriptor = (*relation).rd_att;
        let constraints = (*descriptor).constr;
        let is_constrained =
            !constraints.is_null() && ((*constraints).num_check > 0 || (*constraints).has_generated_stored);
        (*descriptor).natts as usize == column::COUNT
            && !is_constrained
            && (*relation).rd_tableam == GetHeapamTableAmRoutine()
            && (*relation).rd_rules.is_null()
    }
}

/// Returns whether rows can be inserted directly into this table.
///
/// # Safety
/// `relation` is open.
pub unsafe fn are_plain(relation: pg_sys::Relation, fires: Fires) -> Result<bool> {
    unsafe {
        let class = (*relation).rd_rel;
        if !has_plain_shape(relation) || ((*class).relrowsecurity && (*class).relforcerowsecurity) {
            return Ok(false);
        }
        let triggers = (*relation).trigdesc;
        if triggers.is_null() {
            return Ok(true);
        }
        let triggers = core::slice::from_raw_parts((*triggers).triggers, (*triggers).numtriggers as usize);
        let schema = pg_sys::get_func_namespace(catalog::extension()?.stamp_function);
        let fires = |trigger: &pg_sys::Trigger| match fires {
            Fires::Replica => matches!(trigger.tgenabled as u8, b'A' | b'R'),
            Fires::Here => trigger.tgenabled as u8 != b'D',
        };
        Ok(!triggers.iter().any(|trigger| fires(trigger) && pg_sys::get_func_namespace(trigger.tgfoid) != schema))
    }
}

/// The time at which rows get their entries in gundb's own indexes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Indexing {
    AtOnce,
    /// The caller builds the indexes again before anything reads the table.
    Later,
}

/// Inserts events as they are.
///
/// # Safety
/// `relation` is open and [`are_plain`].
pub unsafe fn insert(relation: pg_sys::Relation, stream: &Stream, events: &[&Event], indexing: Indexing) -> Result<()> {
    let mut rows = unsafe { Rows::open(relation, stream, events.len()) };
    let mut memory = PgMemoryContexts::new("gundb rows");
    let mut rest = events;
    while !rest.is_empty() {
        let (now, later) = rest.split_at(batch(rest));
        // SAFETY: the table is open; no pointers into a batch's memory are kept after it is written.
        unsafe {
            memory.switch_to(|_| rows.write(stream, now, indexing))?;
            memory.reset();
        }
        rest = later;
    }
    drop(rows);
    // SAFETY: outside of any scan.
    try_pg(|| unsafe { CommandCounterIncrement() })
}

/// Returns the number of events for the next batch, at least one.
fn batch(events: &[&Event]) -> usize {
    let mut bytes = 0;
    let fits = |event: &&&Event| {
        bytes += event.data.len() + event.meta.len() + event.key.as_ref().map_or(0, String::len);
        bytes <= BYTES_MAX
    };
    events.iter().take(ROWS_MAX).take_while(fits).count().max(1)
}

/// A stream's table, open for writing.
struct Rows {
    relation: pg_sys::Relation,
    /// The descriptor of the slots. For many it is a copy, since registering each with the table's takes long.
    descriptor: pg_sys::TupleDesc,
    /// Present if the table has an index of the user's.
    executor: Option<(pg_sys::CatalogIndexState, *mut pg_sys::EState)>,
    /// Null for few rows, which a ring of buffers would only slow down.
    bulk: pg_sys::BulkInsertState,
    slots: Vec<*mut pg_sys::TupleTableSlot>,
    /// Buffer for building jsonb values.
    formed: Vec<u8>,
}

impl Rows {
    unsafe fn open(relation: pg_sys::Relation, stream: &Stream, count: usize) -> Rows {
        unsafe {
            Rows {
                relation,
                descriptor: match count < BULK_MIN {
                    true => (*relation).rd_att,
                    false => pg_sys::CreateTupleDescCopyConstr((*relation).rd_att),
                },
                executor: (!indexes::are_own(relation, stream))
                    .then(|| (pg_sys::CatalogOpenIndexes(relation), pg_sys::CreateExecutorState())),
                bulk: if count < BULK_MIN { core::ptr::null_mut() } else { pg_sys::GetBulkInsertState() },
                slots: Vec::new(),
                formed: Vec::new(),
            }
        }
    }

    /// Writes rows and their index entries, in the current memory.
    unsafe fn write(&mut self, stream: &Stream, events: &[&Event], indexing: Indexing) -> Result<()> {
        unsafe {
            while self.slots.len() < events.len() {
                let slot = PgMemoryContexts::CurTransactionContext.switch_to(|_| {
                    pg_sys::MakeSingleTupleTableSlot(self.descriptor, &raw const pg_sys::TTSOpsBufferHeapTuple)
                });
                self.slots.push(slot);
            }
            let mut rows = Vec::with_capacity(events.len());
            for (slot, event) in self.slots.iter().zip(events) {
                let values = fill(*slot, event, &mut self.formed)?;
                rows.push(indexes::Row { values, has_key: event.key.is_some(), tid: Default::default() });
            }
            let (relation, bulk, slots) = (self.relation, self.bulk, &mut self.slots[..events.len()]);
            let command = pg_sys::GetCurrentCommandId(true);
            try_pg(|| heap_multi_insert(relation, slots.as_mut_ptr(), slots.len() as i32, command, 0, bulk))?;
            match self.executor {
                Some((indexes, estate)) => try_pg(|| slots.iter().for_each(|slot| index(indexes, *slot, estate)))?,
                None if indexing == Indexing::Later => {}
                None => {
                    rows.iter_mut().zip(&*slots).for_each(|(row, slot)| row.tid = (**slot).tts_tid);
                    indexes::insert(relation, stream, &mut rows)?;
                }
            }
            for slot in slots {
                pg_sys::ExecClearTuple(*slot);
            }
            Ok(())
        }
    }
}

/// Adds the index entries of a row.
///
/// # Safety
/// Only within `try_pg`. The slot holds a stored row of the table whose indexes are open.
pub unsafe fn index(
    indexes: *mut pg_sys::ResultRelInfo,
    slot: *mut pg_sys::TupleTableSlot,
    estate: *mut pg_sys::EState,
) {
    // SAFETY: the caller's promise.
    unsafe {
        ExecInsertIndexTuples(
            indexes,
            slot,
            estate,
            false,
            false,
            core::ptr::null_mut(),
            core::ptr::null_mut(),
            #[cfg(any(feature = "pg16", feature = "pg17", feature = "pg18"))]
            false,
        );
    }
}

/// Returns the jsonb of a canonical text.
fn json(text: &str, formed: &mut Vec<u8>) -> Result<Datum> {
    let read = || {
        let text = CString::new(text).map_err(|_| internal("a document contains a zero byte"))?;
        let source = Datum::from(text.as_ptr());
        // SAFETY: the input function of jsonb, with a text that outlives the call.
        try_pg(|| unsafe { DirectFunctionCall1Coll(Some(jsonb_in), Oid::INVALID, source) })
    };
    formed.clear();
    if jsonb_builder::build(text, formed).is_none() {
        return read();
    }
    if cfg!(debug_assertions) {
        let expected = read()?;
        // SAFETY: a jsonb that was just made.
        assert_eq!(unsafe { bytes_of(expected) }, formed, "the jsonb of {text}");
    }
    Ok(varlena(formed))
}

/// Puts an event into a slot. Returns its columns.
unsafe fn fill(
    slot: *mut pg_sys::TupleTableSlot,
    event: &Event,
    formed: &mut Vec<u8>,
) -> Result<[Datum; column::COUNT]> {
    let text = |text: &str| varlena(text.as_bytes());
    let number = |bits: u64| Datum::from(to_stored(bits));
    let values = [
        fixed(event.dot.site.0.as_bytes()),
        number(event.dot.lane.to_bits()),
        Datum::from(event.dot.seq),
        number(event.hlc.to_bits()),
        number(event.xact.to_bits()),
        Datum::from(event.epoch),
        fixed(event.id.as_bytes()),
        fixed(&event.chain.0),
        fixed(&event.salt),
        text(&event.kind),
        event.key.as_deref().map_or(Datum::null(), text),
        json(&event.data, formed)?,
        json(&event.meta, formed)?,
    ];
    // SAFETY: a slot of the table has room for its columns.
    unsafe {
        pg_sys::ExecClearTuple(slot);
        for (at, value) in values.into_iter().enumerate() {
            *(*slot).tts_values.add(at) = value;
            *(*slot).tts_isnull.add(at) = at == column::KEY && event.key.is_none();
        }
        ExecStoreVirtualTuple(slot);
    }
    Ok(values)
}

impl Drop for Rows {
    fn drop(&mut self) {
        // During unwinding, the transaction's abort closes everything; touching it here could raise another error.
        if std::thread::panicking() {
            return;
        }
        // SAFETY: each was opened in `open` or `write` and is closed once; locks are held until the transaction ends.
        unsafe {
            for slot in &self.slots {
                pg_sys::ExecDropSingleTupleTableSlot(*slot);
            }
            if !self.bulk.is_null() {
                pg_sys::FreeBulkInsertState(self.bulk);
                pg_sys::FreeTupleDesc(self.descriptor);
            }
            if let Some((indexes, estate)) = self.executor {
                pg_sys::CatalogCloseIndexes(indexes);
                pg_sys::FreeExecutorState(estate);
            }
        }
    }
}

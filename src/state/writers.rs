//! Shared memory: the key that each backend has stamped last.
//!
//! Between its stamp and its entry in the index, an event is visible only here. An append that expects a version looks
//! here first and in the index afterwards, and so meets every event of its key that has an earlier stamp.
//!
//! Must hold: a slot is written only by its backend, under the lock under which the stamp is drawn. It is overwritten
//! or cleared only once the event is in the index, or will never be.
//!
//! Unsafe: shared memory.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use crate::pg::shared_array::SharedArray;
use gundb_core::Hlc;
use pgrx::pg_sys::{self, Oid, TransactionId};
use std::cell::Cell;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::sync::atomic::{AtomicU32, AtomicU64, fence};

// Unguarded bindings: pgrx's guards set a jump point each, and these are called once per event.
unsafe extern "C-unwind" {
    fn hash_bytes_extended(bytes: *const u8, length: i32, seed: u64) -> u64;
    fn GetCurrentTransactionIdIfAny() -> TransactionId;
    fn GetCurrentTransactionId() -> TransactionId;
}

/// The stamp of a slot that is empty or being written.
const NO_STAMP: u64 = 0;
/// The hash that stands for every key.
const ALL_KEYS: u64 = 0;

/// The slot of a backend. Each has a cache line, so that writers do not slow each other down.
#[derive(Default)]
#[repr(align(64))]
struct Slot {
    stamp: AtomicU64,
    stream: AtomicU64,
    key: AtomicU64,
    transaction: AtomicU32,
}

/// The slots of all backends.
static SLOTS: SharedArray<Slot> = SharedArray::new(c"gundb writers");

thread_local! {
    /// This backend's slot, while it has a note.
    static NOTED: Cell<Option<&'static Slot>> = const { Cell::new(None) };
}

/// The key of a stream to which a subtransaction is about to append.
#[derive(Clone, Copy)]
pub struct Target {
    stream: u64,
    key: u64,
    transaction: TransactionId,
}

impl Target {
    pub fn key(table: Oid, key: &str) -> Result<Target> {
        Ok(Target { key: hash(key), ..Target::all_keys(table)? })
    }

    /// Returns the target that stands for every key of a stream.
    pub fn all_keys(table: Oid) -> Result<Target> {
        // SAFETY: in a transaction. It gets the id now that the insert would give it.
        let transaction = match unsafe { GetCurrentTransactionIdIfAny() } {
            pg_sys::InvalidTransactionId => try_pg(|| unsafe { GetCurrentTransactionId() })?,
            assigned => assigned,
        };
        Ok(Target { stream: stream_number(table), key: ALL_KEYS, transaction })
    }
}

fn hash(key: &str) -> u64 {
    // SAFETY: hashes the given bytes.
    unsafe { hash_bytes_extended(key.as_ptr(), key.len() as i32, 0) }
}

/// Returns a number for a stream's table that is unique in the server.
pub(super) fn stream_number(table: Oid) -> u64 {
    // SAFETY: set since the backend connected.
    u64::from(unsafe { pg_sys::MyDatabaseId }.to_u32()) << 32 | u64::from(table.to_u32())
}

fn count() -> usize {
    // SAFETY: set before shared memory is requested.
    unsafe { pg_sys::MaxBackends as usize }
}

/// Returns the size of the shared memory that is needed.
pub fn bytes() -> usize {
    count() * size_of::<Slot>()
}

/// Finds the slots in shared memory, or creates them.
///
/// # Safety
/// Only in the hook that initializes shared memory.
pub unsafe fn attach() {
    // SAFETY: the caller's promise.
    unsafe { SLOTS.attach(count(), Slot::default) }
}

/// Notes that this backend has drawn a stamp for a target. Neither allocates, raises errors nor waits.
pub fn note(target: Target, stamp: Hlc) {
    // SAFETY: a backend's PGPROC is one of the first MaxBackends of the array.
    let number = unsafe { pg_sys::MyProc.offset_from((*pg_sys::ProcGlobal).allProcs) };
    let Some(slot) = SLOTS.all().get(number as usize) else { return };
    slot.stamp.store(NO_STAMP, Release);
    fence(Release);
    slot.stream.store(target.stream, Relaxed);
    slot.key.store(target.key, Relaxed);
    slot.transaction.store(target.transaction.into_inner(), Relaxed);
    slot.stamp.store(stamp.to_bits(), Release);
    NOTED.set(Some(slot));
}

/// Empties this backend's slot, at the end of a transaction. Never raises an error.
pub fn clear() {
    if let Some(slot) = NOTED.take() {
        slot.stamp.store(NO_STAMP, Release);
    }
}

/// Returns the subtransactions whose last stamp is for a key and is earlier than `before`, which the caller has drawn.
pub fn earlier(table: Oid, key: &str, before: Hlc) -> Vec<TransactionId> {
    let (stream, key) = (stream_number(table), hash(key));
    let writer = |slot: &Slot| {
        let stamp = slot.stamp.load(Acquire);
        if stamp == NO_STAMP || stamp >= before.to_bits() {
            return None;
        }
        let is_for_key = slot.stream.load(Relaxed) == stream && [key, ALL_KEYS].contains(&slot.key.load(Relaxed));
        let transaction = TransactionId::from_inner(slot.transaction.load(Relaxed));
        // If the slot has changed meanwhile, its old event is in the index, and its new one has a later stamp.
        fence(Acquire);
        (slot.stamp.load(Acquire) == stamp && is_for_key).then_some(transaction)
    };
    SLOTS.all().iter().filter_map(writer).collect()
}

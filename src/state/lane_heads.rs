//! Shared memory: the heads of lanes that no transaction holds, so that the next holder need not ask the index.
//!
//! Must hold: an entry is the last committed event of its lane. So whoever locks a lane takes its entry out, and only
//! a commit puts one back, before it releases the lock. After a rollback, or a row that was stamped and then dropped,
//! there is no entry. An entry names its lane with the run, so none outlives a run. Debug builds compare each entry
//! with the index ([`crate::log::lane`]).
//!
//! Rows can be deleted by hand while a table's triggers are disabled. So nothing is cached then, and every change of a
//! trigger begins a new [`Generation`], in which earlier entries do not count.
//!
//! Lanes share slots. A lane whose entry was overwritten is looked up in the index.

use crate::pg::shared_array::SharedArray;
use crate::pg::spinlock::SpinLock;
use crate::state::transaction::HeldLane;
use crate::state::writers::stream_number;
use gundb_core::Lane;
use pgrx::pg_sys::Oid;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::SeqCst;

/// Number of slots, of 64 bytes each.
const SLOTS: usize = 16_384;

#[derive(Clone, Copy)]
struct Entry {
    stream: u64,
    head: HeldLane,
}

/// Each slot has a cache line, so that writers do not slow each other down.
#[repr(align(64))]
struct Slot(SpinLock<Option<Entry>>);

const _: () = assert!(size_of::<Slot>() == 64);

static HEADS: SharedArray<Slot> = SharedArray::new(c"gundb lane heads");

/// Number of changes of triggers in the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Generation(u32);

static GENERATION: SharedArray<AtomicU32> = SharedArray::new(c"gundb generation of lane heads");

pub fn generation() -> Generation {
    Generation(GENERATION.all().first().map_or(0, |number| number.load(SeqCst)))
}

/// Begins a new generation. The caller has changed a trigger, and so has locked other writers out of its table.
pub fn trigger_changed() {
    if let Some(number) = GENERATION.all().first() {
        number.fetch_add(1, SeqCst);
    }
}

/// Returns the size of the shared memory that is needed.
pub fn bytes() -> usize {
    SLOTS * size_of::<Slot>() + size_of::<AtomicU32>()
}

/// Finds the slots in shared memory, or creates them.
///
/// # Safety
/// Only in the hook that initializes shared memory.
pub unsafe fn attach() {
    // SAFETY: the caller's promise.
    unsafe {
        HEADS.attach(SLOTS, || Slot(SpinLock::new(None)));
        GENERATION.attach(1, AtomicU32::default);
    }
}

/// The lanes of a stream have consecutive slots.
fn slot(stream: u64, lane: Lane) -> Option<&'static Slot> {
    HEADS.by_hash(stream, lane.number().into())
}

/// Takes out the head of a lane that this transaction has locked.
pub fn take(table: Oid, lane: Lane) -> Option<HeldLane> {
    let stream = stream_number(table);
    let entry = slot(stream, lane)?.0.lock().take_if(|entry| (entry.stream, entry.head.lane) == (stream, lane));
    entry.map(|entry| entry.head)
}

/// Stores the head of a lane after a commit, while the lane is still locked. Neither allocates, raises errors nor
/// waits.
pub fn put(table: Oid, head: HeldLane) {
    let stream = stream_number(table);
    if let Some(slot) = slot(stream, head.lane).filter(|_| head.generation.is_some()) {
        *slot.0.lock() = Some(Entry { stream, head });
    }
}

//! Shared memory: the backends of peers that dial in, each with the streams whose commits concern it.
//!
//! PostgreSQL's NOTIFY wakes every listening backend of a database, whatever its channel. So these backends do not
//! LISTEN. The worker marks the slots of those that a commit concerns, and sends them the signal by which PostgreSQL
//! makes a backend read its invalidation messages. An idle backend does that in an empty transaction. At each commit,
//! a marked backend sends its client the message that NOTIFY would have.
//!
//! Must hold: a mark is set before its signal, so a commit follows each mark.
//!
//! Unsafe: signals, and the connection to the client.

use crate::pg::shared_array::SharedArray;
use core::ffi::{CStr, c_char, c_int};
use gundb_core::StreamId;
use pgrx::pg_sys;
use std::cell::Cell;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicU32, AtomicU64};

/// Channel that tells connected peers of new events.
pub const CHANNEL: &CStr = c"gundb";
/// Words of a [`StreamSet`].
const WORDS: usize = 64;

/// The beginning of PostgreSQL's `PQcommMethods`.
#[repr(C)]
struct ConnectionMethods {
    reset: unsafe extern "C-unwind" fn(),
    flush: unsafe extern "C-unwind" fn() -> c_int,
}

// Unguarded bindings: none of them raises an error.
unsafe extern "C-unwind" {
    static PqCommMethods: *const ConnectionMethods;
    fn NotifyMyFrontEnd(channel: *const c_char, payload: *const c_char, pid: i32);
    fn SendProcSignal(pid: i32, reason: pg_sys::ProcSignalReason::Type, backend: c_int) -> c_int;
}

/// Streams as bits. Some share a bit, which only wakes a backend in vain.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct StreamSet([u64; WORDS]);

impl StreamSet {
    pub fn of<'a>(names: impl IntoIterator<Item = &'a String>) -> StreamSet {
        let mut words = [0; WORDS];
        for name in names {
            let bit = StreamId::of_name(name).0.as_u128() as usize % (WORDS * 64);
            words[bit / 64] |= 1 << (bit % 64);
        }
        StreamSet(words)
    }
}

struct Slot {
    /// The backend; 0 if there is none. One that has exited is found out by the next signal.
    pid: AtomicI32,
    database: AtomicU32,
    has_news: AtomicBool,
    gets_reports: AtomicBool,
    streams: [AtomicU64; WORDS],
}

static SLOTS: SharedArray<Slot> = SharedArray::new(c"gundb listeners");

thread_local! {
    static OWN: Cell<Option<&'static Slot>> = const { Cell::new(None) };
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
    // SAFETY: the caller's promise. Zeros are valid atomics.
    unsafe { SLOTS.attach(count(), || core::mem::zeroed()) }
}

/// Makes this backend hear of all commits.
pub fn listen(gets_reports: bool) {
    // SAFETY: a backend's PGPROC is one of the first MaxBackends of the array.
    let (number, pid, database) = unsafe {
        (pg_sys::MyProc.offset_from((*pg_sys::ProcGlobal).allProcs), pg_sys::MyProcPid, pg_sys::MyDatabaseId.to_u32())
    };
    let Some(slot) = SLOTS.all().get(number as usize) else { return };
    if OWN.replace(Some(slot)).is_none() {
        slot.has_news.store(false, SeqCst);
    }
    slot.streams.iter().for_each(|word| word.store(u64::MAX, SeqCst));
    slot.gets_reports.store(gets_reports, SeqCst);
    slot.database.store(database, SeqCst);
    slot.pid.store(pid, SeqCst);
}

pub fn is_listening() -> bool {
    OWN.get().is_some()
}

/// Makes this backend hear only of commits to these streams.
pub fn choose(streams: StreamSet) {
    let Some(slot) = OWN.get() else { return };
    for (word, new) in slot.streams.iter().zip(streams.0) {
        // The commit to a stream that is added may have come after this transaction's snapshot.
        if new & !word.swap(new, SeqCst) != 0 {
            slot.has_news.store(true, SeqCst);
        }
    }
}

pub fn unlisten() {
    OWN.take().into_iter().for_each(|slot| slot.pid.store(0, SeqCst));
}

/// The backends of this database that have news.
pub enum Audience<'a> {
    /// Backends that hear of one of these streams, except for the one that has received all the events itself.
    Streams(&'a StreamSet, Option<i32>),
    /// Backends that get reports.
    Reports,
    /// The one with this process id.
    Backend(i32),
    All,
}

/// Wakes backends. Returns false if there is none.
pub fn wake(audience: &Audience) -> bool {
    // SAFETY: set since this process connected.
    let database = unsafe { pg_sys::MyDatabaseId.to_u32() };
    let mut is_any = false;
    for slot in SLOTS.all() {
        let pid = slot.pid.load(SeqCst);
        let is_concerned = || match audience {
            Audience::Streams(StreamSet(new), except) => {
                *except != Some(pid)
                    && new.iter().zip(&slot.streams).any(|(new, own)| *new != 0 && new & own.load(SeqCst) != 0)
            }
            Audience::Reports => slot.gets_reports.load(SeqCst),
            Audience::Backend(wanted) => pid == *wanted,
            Audience::All => true,
        };
        if pid == 0 || slot.database.load(SeqCst) != database || !is_concerned() {
            continue;
        }
        is_any = true;
        slot.has_news.store(true, SeqCst);
        // SAFETY: PostgreSQL signals only a process of its own. Without the backend's number it searches for it.
        if unsafe { SendProcSignal(pid, pg_sys::ProcSignalReason::PROCSIG_CATCHUP_INTERRUPT, -1) } != 0 {
            _ = slot.pid.compare_exchange(pid, 0, SeqCst, SeqCst);
        }
    }
    is_any
}

/// Runs at each commit. The end of a call flushes the connection by itself, when it has released its locks.
pub fn notify_client(is_within_call: bool) {
    if OWN.get().is_none_or(|slot| !slot.has_news.swap(false, SeqCst)) {
        return;
    }
    // SAFETY: the protocol allows a notification between any two messages, and none is being written at a commit.
    unsafe {
        if pg_sys::whereToSendOutput == pg_sys::CommandDest::DestRemote {
            NotifyMyFrontEnd(CHANNEL.as_ptr(), c"".as_ptr(), pg_sys::MyProcPid);
            if !is_within_call {
                ((*PqCommMethods).flush)();
            }
        }
    }
}

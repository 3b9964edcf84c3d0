//! Shared memory: a ring of the latest changes to streams, other than appends of the present run. It tells a backend
//! which lanes it must read again to bring a clock up to date ([`crate::log::site_clock`]).
//!
//! Must hold: a transaction notes a change before it makes it. An entry is only a hint where to look: the change may be
//! rolled back, and the index has the truth.
//!
//! Unsafe: shared memory, its lock, and transaction ids.

use crate::error::Result;
use crate::pg::shared_array::SharedArray;
use crate::pg::{memcheck, snapshot};
use gundb_core::{Lane, SiteId};
use pgrx::pg_sys::{self, LWLockMode, Oid};
use std::cell::{Cell, UnsafeCell};
use std::ffi::CStr;

/// Number of entries. A backend that has missed more reads all lanes again.
const ENTRIES: usize = 16_384;
const NAME: &CStr = c"gundb change log";

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Change {
    /// Events were stored in a lane of a stream's table.
    Lane(Oid, SiteId, Lane),
    /// Any lane may have changed: by a delete, a restore, or a change of triggers.
    Anything,
    /// The run ends, even if the transaction is rolled back. Its last appends are in no entry.
    EndOfRun,
}

#[derive(Clone, Copy)]
pub struct Entry {
    /// Id of the transaction, of 64 bits.
    pub transaction: u64,
    pub change: Change,
    database: Oid,
}

#[derive(Clone, Copy)]
struct Header {
    lock: *mut pg_sys::LWLock,
    /// Number of entries ever written.
    end: u64,
    /// The newest transaction of any entry that was overwritten.
    newest_lost: u64,
}

static HEADER: SharedArray<UnsafeCell<Header>> = SharedArray::new(c"gundb change log header");
static RING: SharedArray<UnsafeCell<Entry>> = SharedArray::new(NAME);

thread_local! {
    /// The last transaction that has noted [`Change::Anything`], which covers all its other changes.
    static HAS_NOTED_ANYTHING: Cell<u64> = const { Cell::new(0) };
}

/// Requests the shared memory and its lock.
///
/// # Safety
/// Only in the hook that requests shared memory.
pub unsafe fn request() {
    // SAFETY: the caller's promise.
    unsafe {
        pg_sys::RequestAddinShmemSpace(size_of::<Header>() + ENTRIES * size_of::<Entry>());
        pg_sys::RequestNamedLWLockTranche(NAME.as_ptr(), 1);
    }
}

/// Finds the ring in shared memory, or creates it.
///
/// # Safety
/// Only in the hook that initializes shared memory.
pub unsafe fn attach() {
    // SAFETY: the caller's promise. The lock is in shared memory too.
    unsafe {
        let lock = &raw mut (*pg_sys::GetNamedLWLockTranche(NAME.as_ptr())).lock;
        HEADER.attach(1, || UnsafeCell::new(Header { lock, end: 0, newest_lost: 0 }));
        RING.attach(ENTRIES, || {
            UnsafeCell::new(Entry { transaction: 0, change: Change::Anything, database: Oid::INVALID })
        });
    }
}

/// Runs `f`, which must not call PostgreSQL, under the lock. Does nothing if gundb was not preloaded.
fn locked<T>(mode: LWLockMode::Type, f: impl FnOnce(*mut Header) -> T) -> Option<T> {
    let header = HEADER.all().first()?.get();
    // SAFETY: the field `lock` never changes.
    unsafe {
        pg_sys::LWLockAcquire((*header).lock, mode);
        let value = f(header);
        pg_sys::LWLockRelease((*header).lock);
        Some(value)
    }
}

fn slot(position: u64) -> *mut Entry {
    memcheck::mark_defined(RING.all()[(position % ENTRIES as u64) as usize].get())
}

/// Notes changes that this transaction is about to make.
pub fn note(changes: &[Change]) -> Result<()> {
    let transaction = snapshot::own_transaction()?;
    if HAS_NOTED_ANYTHING.get() == transaction && !changes.contains(&Change::EndOfRun) {
        return Ok(());
    }
    if changes.contains(&Change::Anything) {
        HAS_NOTED_ANYTHING.set(transaction);
    }
    // SAFETY: the lock is held exclusively.
    locked(LWLockMode::LW_EXCLUSIVE, |header| unsafe {
        for &change in changes {
            let old = slot((*header).end).replace(Entry { transaction, change, database: pg_sys::MyDatabaseId });
            (*header).newest_lost = (*header).newest_lost.max(old.transaction);
            (*header).end += 1;
        }
    });
    Ok(())
}

/// The entries of this database from some position on.
#[derive(Default)]
pub struct Since {
    pub entries: Vec<Entry>,
    /// The position after them.
    pub end: u64,
    /// Set if entries were overwritten: the newest transaction that they may be of.
    pub newest_lost: Option<u64>,
}

/// Returns the entries from a position on; 0 is the server's start.
pub fn since(position: u64) -> Since {
    // SAFETY: the lock is held.
    let since = locked(LWLockMode::LW_SHARED, |header| unsafe {
        let Header { end, newest_lost, .. } = *header;
        let first = end.saturating_sub(ENTRIES as u64);
        let entries = (position.max(first)..end).map(|position| *slot(position));
        let entries = entries.filter(|entry| entry.database == pg_sys::MyDatabaseId).collect();
        Since { entries, end, newest_lost: (position < first).then_some(newest_lost) }
    });
    since.unwrap_or_default()
}

//! Finds out without taking a lock that no table of the server is locked against reading.
//!
//! PostgreSQL counts the locks on relations that are held or awaited in ShareLock mode or above, so that weaker ones
//! can bypass the lock table (`FastPathStrongRelationLocks` in lock.c). The counters are private, but have a name in
//! shared memory. Where they are missing or of another size, the answer is always that a lock may exist.
//!
//! Unsafe: shared memory.

use crate::pg::boundary::try_pg;
use core::ffi::{c_char, c_void};
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicU32, fence};

/// `FastPathStrongRelationLockData`
#[repr(C)]
struct Counters {
    _spinlock: AtomicU32,
    counts: [AtomicU32; 1024],
}

thread_local! {
    static COUNTERS: Option<&'static Counters> = find();
}

fn find() -> Option<&'static Counters> {
    // Unguarded binding, so that `try_pg` receives the error about another size.
    unsafe extern "C-unwind" {
        fn ShmemInitStruct(name: *const c_char, size: usize, found: *mut bool) -> *mut c_void;
    }
    let mut found = false;
    let (name, is_found) = (c"Fast Path Strong Relation Lock Data".as_ptr(), &raw mut found);
    // SAFETY: the function holds nothing when it raises an error. The memory has the size of `Counters`.
    unsafe {
        let counters = try_pg(|| ShmemInitStruct(name, size_of::<Counters>(), is_found)).map_err(|why| why.free());
        let counters = counters.ok()?.cast::<Counters>().as_ref()?;
        if !found {
            // The call has made them, and other backends will find them.
            counters.counts[0].store(1, Relaxed);
        }
        Some(counters)
    }
}

/// Returns false if no relation in any database is locked against reading or writing, and nobody waits to lock one so.
pub fn may_exist() -> bool {
    let Some(counters) = COUNTERS.with(|counters| *counters) else { return true };
    let any = counters.counts.iter().fold(0, |any, count| any | count.load(Relaxed));
    // A transaction sends its cache invalidations before it releases its locks.
    fence(SeqCst);
    any != 0
}

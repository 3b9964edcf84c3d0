//! News of peers that is not worth a commit: signs of life, and reports in which only figures have moved. A commit
//! every few seconds would keep the server from ever being idle, and make it archive its log without end.
//!
//! Must hold: a value here only refreshes a row of a table, or spares a computation. If it is lost or finds no room,
//! readers get that row, which is older and says so, or compute the value again.
//!
//! Unsafe: shared memory.

use crate::pg::shared_array::SharedArray;
use crate::pg::spinlock::SpinLock;
use core::ffi::CStr;
use core::hash::{Hash, Hasher};
use pgrx::pg_sys::{self, TimestampTz};
use std::hash::DefaultHasher;

/// Slots in which a key may be.
const WAYS: usize = 8;
/// Age at which a value gives its slot to another, in microseconds.
const KEPT_US: u64 = 1_800_000_000;
/// Maximum bytes of a report with its signature.
pub const REPORT_BYTES_MAX: usize = 8_192;
/// Maximum bytes of the alerts of one database.
pub const ALERT_BYTES_MAX: usize = 4_096;

/// The last signs of life, by the peer's name and role and the session's process.
pub static CONTACTS: Table<TimestampTz, 2_048> = Table::new(c"gundb contacts");
/// The last reports, by their author and the time of the stored report that they refresh.
pub static REPORTS: Table<Report, 64> = Table::new(c"gundb reports");
/// The last results of each database's costly health checks.
pub static ALERTS: Table<Alerts, 32> = Table::new(c"gundb alerts");

#[derive(Clone, Copy)]
pub struct Alerts {
    /// JSON up to `end`.
    pub bytes: [u8; ALERT_BYTES_MAX],
    pub end: usize,
}

#[derive(Clone, Copy)]
pub struct Report {
    pub made_ms: u64,
    /// The encoded report up to `report_end`, then its signature up to `end`.
    pub bytes: [u8; REPORT_BYTES_MAX],
    pub report_end: usize,
    pub end: usize,
}

struct Entry<T> {
    key: u64,
    put_at: TimestampTz,
    value: T,
}

/// A hash table with a fixed number of slots, for all databases. Each key is one of this backend's database.
pub struct Table<T, const SLOTS: usize>(SharedArray<SpinLock<Option<Entry<T>>>>);

impl<T: Copy, const SLOTS: usize> Table<T, SLOTS> {
    const fn new(name: &'static CStr) -> Self {
        Table(SharedArray::new(name))
    }

    fn bytes(&self) -> usize {
        SLOTS * size_of::<SpinLock<Option<Entry<T>>>>()
    }

    /// # Safety
    /// Only in the hook that initializes shared memory.
    unsafe fn attach(&self) {
        // SAFETY: the caller's promise; the values have no pointers.
        unsafe { self.0.attach(SLOTS, || SpinLock::new(None)) }
    }

    fn slots(&self, key: u64) -> impl Iterator<Item = &SpinLock<Option<Entry<T>>>> {
        (0..WAYS).filter_map(move |way| self.0.by_hash(key, way))
    }

    pub fn get(&self, key: impl Hash) -> Option<T> {
        let key = hash(key);
        self.slots(key).find_map(|slot| slot.lock().as_ref().filter(|entry| entry.key == key).map(|entry| entry.value))
    }

    /// Stores a value. Returns false if there is no room.
    pub fn put(&self, key: impl Hash, value: T) -> bool {
        let key = hash(key);
        let put_at = now();
        let replace = |may_replace: &dyn Fn(Option<&Entry<T>>) -> bool| {
            let mut slots = self.slots(key).map(SpinLock::lock);
            slots.find(|slot| may_replace(slot.as_ref())).map(|mut slot| *slot = Some(Entry { key, put_at, value }))
        };
        replace(&|entry| entry.is_some_and(|entry| entry.key == key))
            .or_else(|| replace(&|entry| entry.is_none_or(|entry| entry.put_at.abs_diff(put_at) > KEPT_US)))
            .is_some()
    }
}

/// Returns the time, in microseconds since 2000.
pub fn now() -> TimestampTz {
    // SAFETY: reads the clock.
    unsafe { pg_sys::GetCurrentTimestamp() }
}

fn hash(key: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    // SAFETY: set since the backend connected.
    (unsafe { pg_sys::MyDatabaseId }, key).hash(&mut hasher);
    hasher.finish()
}

/// Returns the size of the shared memory.
pub fn bytes() -> usize {
    CONTACTS.bytes() + REPORTS.bytes() + ALERTS.bytes()
}

/// # Safety
/// Only in the hook that initializes shared memory.
pub unsafe fn attach() {
    // SAFETY: the caller's promise.
    unsafe {
        CONTACTS.attach();
        REPORTS.attach();
        ALERTS.attach();
    }
}

//! The table of the costs of views, in shared memory.
//!
//! The table has a fixed size, and all backends access it without a lock. If it is full, the cost of further views is
//! unknown; nothing else depends on it.

use pgrx::pg_sys::{self, Oid};
use std::sync::atomic::{AtomicU64, Ordering};

/// Maximum number of views with known costs, in all databases.
const VIEWS_MAX: usize = 1024;

/// Zeroed memory is an empty table.
#[repr(C)]
pub struct Costs([Cost; VIEWS_MAX]);

#[repr(C)]
pub struct Cost {
    /// The oids of the database and of the view's table; 0 if the slot is free.
    pub view: AtomicU64,
    pub events: AtomicU64,
    pub nanoseconds: AtomicU64,
}

impl Costs {
    /// Returns the slot of a view. If it has none, a free one is taken if `takes` is set.
    pub fn slot(&self, view: Oid, takes: bool) -> Option<&Cost> {
        // SAFETY: set before any SQL runs.
        let database = unsafe { pg_sys::MyDatabaseId }.to_u32();
        let name = u64::from(database) << 32 | u64::from(view.to_u32());
        // Oids are handed out in sequence, so views created together get different slots.
        let first = (view.to_u32() ^ database.rotate_left(16)) as usize;
        for step in 0..VIEWS_MAX {
            let cost = &self.0[(first + step) % VIEWS_MAX];
            let found = match cost.view.load(Ordering::Relaxed) {
                0 if !takes => return None,
                0 => cost.view.compare_exchange(0, name, Ordering::Relaxed, Ordering::Relaxed).unwrap_or_else(|is| is),
                found => found,
            };
            if found == 0 || found == name {
                return Some(cost);
            }
        }
        None
    }
}

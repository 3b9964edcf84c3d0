//! Cost of maintaining each view since the server started: events and nanoseconds. Work that was rolled back counts
//! too.

use crate::pg::call::ret;
use crate::sql_function;
use crate::state::shared;
use pgrx::pg_sys::Oid;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Adds the events and the time of one update of a view.
pub fn add(view: Oid, events: usize, took: Duration) {
    if let Some(cost) = shared::costs().and_then(|costs| costs.slot(view, true)) {
        cost.events.fetch_add(events as u64, Ordering::Relaxed);
        cost.nanoseconds.fetch_add(took.as_nanos() as u64, Ordering::Relaxed);
    }
}

/// Frees the slot of a view. Views that were stored beyond it, because it was taken, start again from zero.
pub fn release(view: Oid) {
    if let Some(cost) = shared::costs().and_then(|costs| costs.slot(view, false)) {
        cost.events.store(0, Ordering::Relaxed);
        cost.nanoseconds.store(0, Ordering::Relaxed);
        cost.view.store(0, Ordering::Relaxed);
    }
}

sql_function! {
    /// `view_microseconds(view)`
    fn gundb_view_microseconds(call) {
        let Some(view) = call.arg(0) else { return Ok(call.null()) };
        let cost = shared::costs().and_then(|costs| costs.slot(Oid::from(view.value() as u32), false));
        let read = |count: &AtomicU64| count.load(Ordering::Relaxed) as f64;
        match cost.map(|cost| (read(&cost.events), read(&cost.nanoseconds))) {
            Some((events, nanoseconds)) if events > 0.0 => Ok(ret::float8(nanoseconds / events / 1000.0)),
            _ => Ok(call.null()),
        }
    }
}

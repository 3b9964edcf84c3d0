//! The flag of processes that exchange events: the worker, and the backends of connected peers.

use core::sync::atomic::{AtomicBool, Ordering::Relaxed};

static IS_EXCHANGING: AtomicBool = AtomicBool::new(false);

/// Returns whether this process exchanges events.
pub fn is_exchanging() -> bool {
    IS_EXCHANGING.load(Relaxed)
}

pub fn set(is_exchanging: bool) {
    IS_EXCHANGING.store(is_exchanging, Relaxed);
}

//! Shared memory: the announcement of this standby's promotion. No backup has it, so no copy inherits it.

use crate::pg::shared_array::SharedArray;
use crate::pg::spinlock::SpinLock;
use crate::pg::standby;
use crate::pg::wal::Lsn;
use gundb_core::copy_detection::{PROMOTION_WITHIN, Promotion};
use std::time::Instant;

#[derive(Clone, Copy)]
struct Announced {
    promotion: Promotion,
    /// The end of the log at that time. If more is streamed, the primary was not gone.
    end: Lsn,
    /// None once the promotion has come in time. All processes of a server have the same monotonic clock.
    expires: Option<Instant>,
}

static ANNOUNCED: SharedArray<SpinLock<Option<Announced>>> = SharedArray::new(c"gundb promotion");

/// Returns the size of the shared memory that is needed.
pub fn bytes() -> usize {
    size_of::<SpinLock<Option<Announced>>>()
}

/// Finds the announcement in shared memory, or makes room for one.
///
/// # Safety
/// Only in the hook that initializes shared memory.
pub unsafe fn attach() {
    // SAFETY: the caller's promise.
    unsafe { ANNOUNCED.attach(1, || SpinLock::new(None)) }
}

pub fn announce(promotion: Promotion) {
    let announced = Announced {
        promotion,
        end: standby::streamed().max(standby::replayed().0),
        expires: Some(Instant::now() + PROMOTION_WITHIN),
    };
    ANNOUNCED.all().iter().for_each(|slot| *slot.lock() = Some(announced));
}

/// Returns the announcement, at a primary. The first call, by a worker that has just started, decides whether it holds.
pub fn announced() -> Option<Promotion> {
    let slot = ANNOUNCED.all().first()?;
    let announced = (*slot.lock())?;
    let Some(expires) = announced.expires else { return Some(announced.promotion) };
    let holds = Instant::now() < expires && standby::streamed() <= announced.end;
    let mut slot = slot.lock();
    // Another process may have decided meanwhile.
    *slot = slot.filter(|one| holds || one.expires.is_none()).map(|one| Announced { expires: None, ..one });
    slot.map(|one| one.promotion)
}

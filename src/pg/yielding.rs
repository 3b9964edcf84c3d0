//! Waits for locks that make no other session the victim of a deadlock.
//!
//! PostgreSQL cancels the process that finds a circle. Each looks once, `deadlock_timeout` after it began to wait. So a
//! wait here lasts at most half of that time, and begins only if no other process will look until a quarter after
//! its end. A session that a superuser has given a much shorter `deadlock_timeout` is not protected.
//!
//! Unsafe: timers, and the array of processes.

use crate::error::{Result, state};
use crate::pg::boundary::{check_interrupts, try_pg};
use crate::pg::guc::GucGuard;
use crate::pg::subtransaction;
use core::ffi::c_int;
use pgrx::pg_sys;
use std::time::Duration;

/// The timer behind `lock_timeout`, from `TimeoutId`.
const LOCK_TIMEOUT: c_int = 2;
const SLICE_MAX: Duration = Duration::from_millis(250);
/// Number of deadlocks after which [`again_after_deadlock`] still begins anew.
const DEADLOCKS_MAX: usize = 3;

unsafe extern "C-unwind" {
    fn enable_timeout_after(timer: c_int, ms: c_int);
    fn disable_timeout(timer: c_int, keeps_indicator: bool);
}

/// Returns the `deadlock_timeout` of other sessions. The worker shortens its own during chores.
fn deadlock_timeout() -> Duration {
    // SAFETY: a parameter that everybody may read; the text is its value in milliseconds.
    let text = unsafe { core::ffi::CStr::from_ptr(pg_sys::GetConfigOptionResetString(c"deadlock_timeout".as_ptr())) };
    Duration::from_millis(text.to_str().ok().and_then(|text| text.parse().ok()).unwrap_or(1_000))
}

/// Returns the usual time of one wait, and half of the longest.
pub fn slice() -> Duration {
    (deadlock_timeout() / 4).min(SLICE_MAX)
}

/// Returns whether no process will look for a deadlock during a wait of this length that begins now.
pub fn is_harmless(time: Duration) -> bool {
    let timeout_us = deadlock_timeout().as_micros() as i64;
    // A look may come late.
    let risky = -timeout_us / 2..=time.as_micros() as i64 + timeout_us / 4;
    // SAFETY: the array lasts as long as the server. The start of a wait is an atomic, and 0 outside of waits.
    unsafe {
        let (all, now) = (pg_sys::ProcGlobal, pg_sys::GetCurrentTimestamp());
        (0..(*all).allProcCount as usize).map(|at| (*all).allProcs.add(at)).all(|process| {
            let since = (&raw const (*process).waitStart.value).read_volatile() as i64;
            (*process).databaseId != pg_sys::MyDatabaseId || !risky.contains(&(since + timeout_us - now))
        })
    }
}

/// Runs `lock`, which may wait for several locks, for at most this time in all. Fails with 55P03 after that, and with
/// 40P01 as soon as it closes a circle. The caller must then roll back to a savepoint.
pub fn wait(time: Duration, lock: impl FnOnce() -> Result<()>) -> Result<()> {
    // With a lock_timeout, each lock would start the timer anew.
    let _unlimited = GucGuard::new(c"lock_timeout", c"0");
    let _yielding = GucGuard::privileged(c"deadlock_timeout", c"5ms");
    let _quiet = GucGuard::privileged(c"log_lock_waits", c"off");
    // SAFETY: as in ProcSleep. The indicator stays, so that a signal that has come meanwhile is not taken for a cancel.
    try_pg(|| unsafe { enable_timeout_after(LOCK_TIMEOUT, time.as_millis().max(1) as c_int) })?;
    let locked = lock();
    // SAFETY: as above.
    try_pg(|| unsafe { disable_timeout(LOCK_TIMEOUT, true) })?;
    check_interrupts().and(locked)
}

/// Makes this process look for a deadlock as soon as it waits, in code that takes locks of its own, such as a trigger.
pub fn look_first() -> GucGuard {
    GucGuard::privileged(c"deadlock_timeout", c"1ms")
}

/// Runs work that locks many tables, one by one. The worker may have looked for a deadlock before a later lock closes
/// the circle. Then this work gives up its locks, and begins anew.
pub fn again_after_deadlock<T>(mut work: impl FnMut() -> Result<T>) -> Result<T> {
    for _ in 0..DEADLOCKS_MAX {
        match subtransaction::attempt(&mut work)? {
            Err(failure) if failure.sqlstate().as_bytes() == state::DEADLOCK => failure.free(),
            outcome => return outcome,
        }
    }
    work()
}

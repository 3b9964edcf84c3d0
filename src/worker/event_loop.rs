//! The event loop of the worker and the launcher: waits for the latch, a descriptor, a timeout or a shutdown request.
//!
//! Must hold: a shutdown request takes effect at once, because it cancels the statement in progress.
//!
//! Unsafe: signal handlers and latches.

use crate::error::Result;
use crate::pg::{activity, boundary, guc};
use core::ffi::{c_int, c_long};
use pgrx::pg_sys;
#[cfg(not(feature = "pg18"))]
use pgrx::pg_sys::pqsignal as on_signal;
#[cfg(feature = "pg18")]
use pgrx::pg_sys::pqsignal_be as on_signal;
use std::os::fd::RawFd;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn WaitLatchOrSocket(
        latch: *mut pg_sys::Latch,
        events: c_int,
        descriptor: c_int,
        timeout_ms: c_long,
        wait_event: u32,
    ) -> c_int;
    fn ResetLatch(latch: *mut pg_sys::Latch);
    fn SignalHandlerForConfigReload(signal: c_int);
    fn pgstat_report_stat(force: bool) -> c_long;
}

static STARTED: LazyLock<Instant> = LazyLock::new(Instant::now);

/// Milliseconds since the first call in this process, by a monotonic clock.
pub fn uptime_ms() -> u64 {
    STARTED.elapsed().as_millis() as u64
}

/// Installs the signal handlers and unblocks signals.
pub fn listen_to_signals() {
    // SAFETY: in a background worker, before anything else.
    unsafe {
        on_signal(pg_sys::SIGHUP as i32, Some(SignalHandlerForConfigReload));
        on_signal(pg_sys::SIGTERM as i32, Some(stop));
        pg_sys::BackgroundWorkerUnblockSignals();
    }
}

/// Unblocks signals in a process that runs the SQL of others. That could catch a cancel, so the process exits instead.
pub fn exit_on_signal() {
    unsafe extern "C-unwind" {
        fn die(signal: c_int);
    }
    // SAFETY: in a background worker, before anything else.
    unsafe {
        on_signal(pg_sys::SIGTERM as i32, Some(die));
        pg_sys::BackgroundWorkerUnblockSignals();
    }
}

unsafe extern "C-unwind" fn stop(_signal: i32) {
    // SAFETY: flags that signal handlers may set, and a latch that may be set in one.
    unsafe {
        (&raw mut pg_sys::ShutdownRequestPending).write_volatile(1);
        (&raw mut pg_sys::QueryCancelPending).write_volatile(1);
        (&raw mut pg_sys::InterruptPending).write_volatile(1);
        pg_sys::SetLatch(pg_sys::MyLatch);
    }
}

/// Discards a cancel request that arrived between transactions, when there was nothing to cancel, as an idle session
/// does.
pub fn discard_cancel() {
    // SAFETY: a flag that signal handlers set. A shutdown request sets it too, and must still cancel what comes next.
    unsafe {
        (&raw mut pg_sys::QueryCancelPending).write_volatile(0);
        if is_stopped() {
            (&raw mut pg_sys::QueryCancelPending).write_volatile(1);
        }
    }
}

/// Returns whether the process was told to stop.
pub fn is_stopped() -> bool {
    // SAFETY: a flag that a signal handler sets.
    unsafe { (&raw const pg_sys::ShutdownRequestPending).read_volatile() != 0 }
}

/// Reports table statistics, so that autovacuum learns of changes. Returns the time until the next report. Call it
/// outside transactions.
pub fn report_figures() -> Result<Option<Duration>> {
    // SAFETY: PostgreSQL's own function, which its backends call when idle.
    let left_ms = boundary::try_pg(|| unsafe { pgstat_report_stat(false) })?;
    Ok(u64::try_from(left_ms).ok().filter(|left_ms| *left_ms > 0).map(Duration::from_millis))
}

/// Waits until the latch is set, the descriptor is readable or the time is over, then rereads the configuration if
/// requested. Returns false if the process is to stop. Exits at once if the postmaster has died.
pub fn wait(time: Option<Duration>, descriptor: Option<RawFd>) -> Result<bool> {
    let mut events = pg_sys::WL_LATCH_SET | pg_sys::WL_EXIT_ON_PM_DEATH;
    // Rounded up, or the loop would spin during the last fraction of a millisecond.
    let time_ms = time.map_or(-1, |time| time.as_micros().div_ceil(1_000).min(i32::MAX as u128) as i64);
    if time.is_some() {
        events |= pg_sys::WL_TIMEOUT;
    }
    if descriptor.is_some() {
        events |= pg_sys::WL_SOCKET_READABLE;
    }
    let descriptor = descriptor.unwrap_or(-1);
    if is_stopped() {
        return Ok(false);
    }
    activity::report_idle();
    // SAFETY: this process's own latch, between transactions.
    boundary::try_pg(|| unsafe {
        WaitLatchOrSocket(pg_sys::MyLatch, events as i32, descriptor, time_ms, pg_sys::PG_WAIT_EXTENSION);
        ResetLatch(pg_sys::MyLatch);
    })?;
    discard_cancel();
    if is_stopped() {
        return Ok(false);
    }
    // Other processes may wait until this one has processed a procsignal barrier.
    match boundary::check_interrupts() {
        Err(_) if is_stopped() => return Ok(false),
        checked => checked?,
    }
    // SAFETY: reads a flag. Health depends on settings as it does on rows.
    if unsafe { (&raw const pg_sys::ConfigReloadPending).read_volatile() } != 0 {
        crate::state::shared::note_write();
    }
    guc::reload_if_asked().map(|()| true)
}

//! The write-ahead log, and the one meaning of *durable*: on this server's disk, and on the disks of as many standbys
//! as `synchronous_standby_names` asks for. A standby cannot flush.
//!
//! Unsafe: PostgreSQL's functions for the log, and the shared memory of its senders.

use crate::error::Result;
use crate::pg::boundary::{check_interrupts, end_if_orphaned, try_pg};
use crate::pg::guc;
use pgrx::pg_sys;
use std::time::{Duration, Instant};

/// A position in the log.
pub type Lsn = u64;

/// Shortest and longest pause between two looks at the standbys' position.
const PAUSE_MIN: Duration = Duration::from_micros(200);
const PAUSE_MAX: Duration = Duration::from_millis(50);

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn XLogFlush(record: Lsn);
    fn GetXLogInsertRecPtr() -> Lsn;
}

/// Returns true if `fsync` or `full_page_writes` is off, so that a power failure can damage the database.
pub fn has_fsync_off() -> bool {
    // SAFETY: reads two settings, which only this process changes.
    unsafe { !pg_sys::enableFsync || !pg_sys::fullPageWrites }
}

/// Puts everything that was committed so far on this server's disk. Returns the position after it.
pub fn flush() -> Result<Lsn> {
    // SAFETY: flushes what has been written so far.
    unsafe {
        let end = end_of_log(GetXLogInsertRecPtr(), pg_sys::wal_segment_size as u64);
        try_pg(|| XLogFlush(end)).map(|()| end)
    }
}

/// Makes this transaction's commit wait for this server's disk, whatever `synchronous_commit` says.
pub fn flush_at_commit() {
    // SAFETY: sets a flag.
    unsafe { pg_sys::ForceSyncCommit() };
}

/// Returns true if this transaction will write a commit record, which PostgreSQL makes durable with all earlier ones.
pub fn has_written() -> bool {
    // SAFETY: reads the state of this transaction.
    unsafe { pg_sys::XactLastRecEnd != 0 && pg_sys::GetTopTransactionIdIfAny() != pg_sys::InvalidTransactionId }
}

/// Returns true on a standby.
pub fn is_in_recovery() -> bool {
    // SAFETY: reads a flag.
    unsafe { pg_sys::RecoveryInProgress() }
}

/// Returns true if the server is to wait for synchronous standbys, connected or not.
pub fn has_standbys() -> bool {
    // SAFETY: reads settings; the text is null or NUL-terminated.
    let are_named = unsafe {
        let names = pg_sys::SyncRepStandbyNames;
        !names.is_null() && *names != 0 && pg_sys::max_wal_senders > 0
    };
    are_named && !is_in_recovery()
}

/// Returns true if a position that [`flush`] has returned is durable.
pub fn is_durable(position: Lsn) -> bool {
    // SAFETY: shared memory that stays mapped. The senders keep there, as an aligned word that only grows, the position
    // up to which they release waiting commits. So priorities and quorums count as in PostgreSQL.
    let confirmed =
        || unsafe { (&raw const (*pg_sys::WalSndCtl).lsn[pg_sys::SYNC_REP_WAIT_FLUSH as usize]).read_volatile() };
    !has_standbys() || position <= confirmed()
}

/// Waits until a position that [`flush`] has returned is durable. Returns false if the time is over first.
///
/// PostgreSQL's own wait has no limit, and takes a cancel for success.
pub fn wait_until_durable(position: Lsn, limit: Duration) -> Result<bool> {
    wait_until(|| is_durable(position), limit)
}

/// Waits until standbys have made a condition true. Returns false if the time is over first.
pub fn wait_until(condition: impl Fn() -> bool, limit: Duration) -> Result<bool> {
    let begun = Instant::now();
    while !condition() {
        if begun.elapsed() >= limit {
            return Ok(false);
        }
        std::thread::sleep((begun.elapsed() / 4).clamp(PAUSE_MIN, PAUSE_MAX));
        check_interrupts()?;
        end_if_orphaned()?;
        // An administrator ends such waits by taking a lost standby out of the setting.
        guc::reload_if_asked()?;
    }
    Ok(true)
}

/// Makes everything that was committed so far as durable as a commit of this session would be.
pub fn wait_like_commit() -> Result<()> {
    // SAFETY: reads a setting.
    match unsafe { pg_sys::synchronous_commit } as pg_sys::SyncCommitLevel::Type {
        pg_sys::SyncCommitLevel::SYNCHRONOUS_COMMIT_OFF => Ok(()),
        pg_sys::SyncCommitLevel::SYNCHRONOUS_COMMIT_LOCAL_FLUSH => flush().map(drop),
        _ => wait_until_durable(flush()?, Duration::MAX).map(drop),
    }
}

/// Returns the end of the last WAL record, given the start of the next one. On a new page, the next one starts after
/// the page header, which is not written yet, and flushing up to there is an error.
fn end_of_log(next: u64, segment: u64) -> u64 {
    const SHORT_HEADER: u64 = 24;
    const LONG_HEADER: u64 = 40;
    let page = next % u64::from(pg_sys::XLOG_BLCKSZ);
    let header = if next % segment == page { LONG_HEADER } else { SHORT_HEADER };
    if page == header { next - page } else { next }
}

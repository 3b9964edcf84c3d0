//! Flushing the write-ahead log, for commits of other sessions that did not wait for the disk.
//!
//! Unsafe: PostgreSQL's functions for the log.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use pgrx::pg_sys;

/// Waits until everything that was committed so far is on disk. Not during recovery.
pub fn flush() -> Result<()> {
    unsafe extern "C-unwind" {
        fn XLogFlush(record: pg_sys::XLogRecPtr);
        fn GetXLogInsertRecPtr() -> pg_sys::XLogRecPtr;
    }
    // SAFETY: flushes what has been written so far.
    unsafe {
        let end = end_of_log(GetXLogInsertRecPtr(), pg_sys::wal_segment_size as u64);
        try_pg(|| XLogFlush(end))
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

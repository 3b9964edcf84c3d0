//! Facts about physical replication: what a standby has received, and what the slots of a primary have confirmed.
//!
//! Unsafe: the reader of the write-ahead log, and replication slots in shared memory.

use crate::error::Result;
use crate::pg::boundary::{check_interrupts, try_pg};
use crate::pg::wal::{self, Lsn};
use core::ffi::c_char;
use pgrx::pg_sys::{self, XLogReaderState};
use std::ffi::CStr;
use std::time::{Duration, Instant};

/// Time for which a standby may still replay what it has received.
const REPLAY_WITHIN: Duration = Duration::from_secs(10);
/// Bytes that hold a checkpoint's record, with the header of a page within it.
const CHECKPOINT_BYTES: u64 = 256;

// Unguarded bindings, so that `try_pg` receives the complete error, and PostgreSQL can call them.
unsafe extern "C-unwind" {
    fn XLogFindNextRecord(reader: *mut XLogReaderState, from: Lsn) -> Lsn;
    fn XLogReadRecord(reader: *mut XLogReaderState, error: *mut *mut c_char) -> *mut pg_sys::XLogRecord;
    fn read_local_xlog_page_no_wait(
        reader: *mut XLogReaderState,
        page: Lsn,
        length: i32,
        record: Lsn,
        buffer: *mut c_char,
    ) -> i32;
    fn wal_segment_open(reader: *mut XLogReaderState, segment: pg_sys::XLogSegNo, timeline: *mut pg_sys::TimeLineID);
    fn XLogBeginInsert();
    fn XLogRegisterData(data: *mut c_char, length: u32);
    fn XLogInsert(manager: u8, kind: u8) -> Lsn;
    fn wal_segment_close(reader: *mut XLogReaderState);
}

/// Returns the position that a standby has replayed, and its timeline.
pub fn replayed() -> (Lsn, u32) {
    let mut timeline = 0;
    // SAFETY: reads shared memory under its own lock.
    (unsafe { pg_sys::GetXLogReplayRecPtr(&raw mut timeline) }, timeline)
}

/// Returns the end of what this server has received by streaming, also after its promotion; 0 if nothing.
pub fn streamed() -> Lsn {
    // SAFETY: reads shared memory under its own lock.
    unsafe { pg_sys::GetWalRcvFlushRecPtr(core::ptr::null_mut(), core::ptr::null_mut()) }
}

/// Writes an empty record, when a primary has started. The checkpoint that ends a crash recovery looks like that of a
/// shutdown, and must not stay the last record.
pub fn mark_start() -> Result<()> {
    let mut nothing = 0;
    // SAFETY: not in recovery. The data outlives the insert.
    try_pg(|| unsafe {
        XLogBeginInsert();
        XLogRegisterData(&raw mut nothing, 1);
        XLogInsert(pg_sys::RmgrIds::RM_XLOG_ID as u8, pg_sys::XLOG_NOOP as u8);
    })?;
    wal::flush().map(drop)
}

/// Returns the time in seconds since 1970 at which the primary has shut down, if that is the last that this standby has
/// got from it by streaming.
pub fn shutdown_of_primary() -> Result<Option<i64>> {
    let received = streamed();
    let begun = Instant::now();
    while replayed().0 < received && begun.elapsed() < REPLAY_WITHIN {
        std::thread::sleep(Duration::from_millis(10));
        check_interrupts()?;
    }
    if replayed().0 != received {
        return Ok(None);
    }
    let mut routine = pg_sys::XLogReaderRoutine {
        page_read: Some(read_local_xlog_page_no_wait),
        segment_open: Some(wal_segment_open),
        segment_close: Some(wal_segment_close),
    };
    let mut private = pg_sys::ReadLocalXLogPageNoWaitPrivate::default();
    // SAFETY: the reader is freed before its routine's state. A checkpoint's main data is a `CheckPoint`.
    unsafe {
        // The end of the segment before may be empty, as after the switch that precedes a shutdown with an archive.
        let segment_start = received - received % pg_sys::wal_segment_size as u64;
        let from = received.saturating_sub(CHECKPOINT_BYTES).max(segment_start);
        let reader = pg_sys::XLogReaderAllocate(
            pg_sys::wal_segment_size,
            core::ptr::null(),
            &raw mut routine,
            (&raw mut private).cast(),
        );
        if reader.is_null() {
            return Ok(None);
        }
        let found = try_pg(|| {
            let (mut time, mut error) = (None, core::ptr::null_mut());
            let has_record = XLogFindNextRecord(reader, from) != 0;
            while has_record && let Some(record) = XLogReadRecord(reader, &raw mut error).as_ref() {
                let kind = u32::from(record.xl_info) & !pg_sys::XLR_INFO_MASK;
                let is_shutdown = u32::from(record.xl_rmid) == pg_sys::RmgrIds::RM_XLOG_ID
                    && kind == pg_sys::XLOG_CHECKPOINT_SHUTDOWN;
                time = (is_shutdown && (*reader).EndRecPtr == received)
                    .then(|| (*(*reader).record).main_data.cast::<pg_sys::CheckPoint>().read_unaligned().time);
            }
            time
        });
        pg_sys::XLogReaderFree(reader);
        found
    }
}

/// The state of a physical replication slot.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Slot {
    /// No standby uses it now. A base backup or an archive may.
    Unused,
    /// Its standby has the log up to this position on its disk.
    Confirmed(Lsn),
}

/// Returns the physical slot of this name. The slot's own position proves nothing: a new slot has one at once.
pub fn slot(name: &CStr) -> Option<Slot> {
    // SAFETY: slots and senders stay mapped, and exist unless their number is 0. The fields are aligned words.
    unsafe {
        if pg_sys::max_replication_slots == 0 {
            return None;
        }
        let slot = pg_sys::SearchNamedReplicationSlot(name.as_ptr(), true);
        if slot.is_null() || (*slot).data.database != pg_sys::Oid::INVALID {
            return None;
        }
        let pid = (&raw const (*slot).active_pid).read_volatile();
        let senders = (&raw const (*pg_sys::WalSndCtl).walsnds).cast::<pg_sys::WalSnd>();
        for sender in (0..pg_sys::max_wal_senders as usize).map(|number| senders.add(number)) {
            let has_slot = || pid != 0 && (&raw const (*sender).pid).read_volatile() == pid;
            // Only a standby replays. The last look shows that both positions are of the same process.
            if has_slot() && (&raw const (*sender).apply).read_volatile() != 0 {
                let flushed = (&raw const (*sender).flush).read_volatile();
                return Some(if has_slot() { Slot::Confirmed(flushed) } else { Slot::Unused });
            }
        }
        Some(Slot::Unused)
    }
}

//! `expected_version`: an append succeeds only if exactly so many events of its key come before it, however they were
//! written.
//!
//! The check runs in the stamp trigger, once the event has its stamp. Writers with later stamps come after the event,
//! and do not matter. Open transactions of this site with earlier stamps are waited for: first those in
//! [`crate::state::writers`], then those in the index. Events of other sites count once they are committed here.
//!
//! Must hold: a transaction that another writer may be waiting for waits only briefly, so that no append without an
//! expected version becomes the victim of a deadlock.
//!
//! Unsafe: a scan that sees uncommitted rows; waits for transactions.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::boundary::{self, try_pg};
use crate::pg::datum::{self, stored_lane, to_stored, uuid_bytes};
use crate::pg::scan::{self, column};
use crate::pg::spi;
use crate::state::stream::Stream;
use crate::state::writers;
use gundb_core::{Hlc, Run, SiteId};
use pgrx::pg_sys::{self, Datum, TransactionId};
use std::collections::HashSet;
use std::time::{Duration, Instant};

/// Maximum wait of a transaction that other writers may be waiting for.
const BRIEF_WAIT: Duration = Duration::from_millis(100);
/// Interval between checks during a brief wait.
const LOOK_EVERY: Duration = Duration::from_millis(1);

/// Returns the key whose events an expected version counts, or an error if the arguments are invalid.
pub fn key(key: Option<&str>, expected: i64) -> Result<&str> {
    let Some(key) = key else {
        return Err(Error::new(state::INVALID_PARAMETER, "expected_version requires a key")
            .hint("The version is the number of events of a key. Pass the key, or omit expected_version.")
            .into());
    };
    if expected < 0 {
        return Err(Error::new(state::INVALID_PARAMETER, "expected_version must not be negative")
            .hint("Use 0 if the key has no event yet.")
            .into());
    }
    Ok(key)
}

/// An event that has its stamp, and expects a version of its key.
pub struct Expectation<'a> {
    pub key: &'a str,
    pub version: i64,
    pub site: SiteId,
    pub run: Run,
    pub hlc: Hlc,
    /// True if the transaction has appended before this event.
    pub has_appended: bool,
}

impl Expectation<'_> {
    /// Returns the error GD005 if the key has another version, or may get one.
    ///
    /// # Safety
    /// `relation` is the stream's open table.
    pub unsafe fn check(&self, relation: pg_sys::Relation, stream: &Stream) -> Result<Option<Error>> {
        // Most streams have no holes. Otherwise the events are counted again, until none was dropped meanwhile.
        let mut dropped = 0;
        loop {
            let conflict = unsafe { self.conflict(relation, stream, dropped)? };
            let now = spi::with_latest_snapshot(|| catalog::dropped_of_key(stream.id, self.key))?.map_err(|why| {
                Error::new(state::WRONG_STATE, format!("cannot check expected_version in stream \"{}\"", stream.name))
                    .because(why)
                    .hint("Append at a site that keeps all events, or omit expected_version.")
            })?;
            if core::mem::replace(&mut dropped, now) == now {
                return Ok(conflict);
            }
        }
    }

    unsafe fn conflict(&self, relation: pg_sys::Relation, stream: &Stream, dropped: u64) -> Result<Option<Error>> {
        let Expectation { key, version: expected, .. } = *self;
        let conflict = |what: String, detail: String| {
            Error::new(state::VERSION_CONFLICT, format!("key \"{key}\" of stream \"{}\" {what}", stream.name))
                .detail(detail)
                .hint("Read the key's events again, repeat the decision, and append with the new version.")
        };
        let mut deadline = None;
        let mut open = writers::earlier(stream.table, key, self.hlc);
        let actual = loop {
            for writer in open {
                if !self.has_appended && !holds_view_rows(stream) {
                    wait(writer)?;
                } else if !ends_by(writer, *deadline.get_or_insert_with(|| Instant::now() + BRIEF_WAIT))? {
                    let detail = "This transaction has appended or has locked rows of a view, so waiting longer could \
                                  cause a deadlock.";
                    return Ok(Some(conflict("is being changed by another transaction".to_owned(), detail.to_owned())));
                }
            }
            let count;
            // SAFETY: the caller's promise.
            (count, open) = unsafe { self.count(relation, stream) };
            if open.is_empty() {
                break count + dropped.cast_signed();
            }
        };
        Ok((actual != expected).then(|| {
            let detail = format!("The expected version is {expected}, but the actual version is {actual}.");
            conflict(format!("has version {actual}, not {expected}"), detail)
        }))
    }

    /// Returns the number of ids among the earlier events of the key, as of now, and the open transactions of this run
    /// that have written further ones.
    unsafe fn count(&self, relation: pg_sys::Relation, stream: &Stream) -> (i64, Vec<TransactionId>) {
        let (mut ids, mut open) = (HashSet::new(), Vec::new());
        let text = datum::varlena(self.key.as_bytes());
        // This kind of snapshot also shows uncommitted rows, and tells which transaction wrote them.
        let mut dirty =
            pg_sys::SnapshotData { snapshot_type: pg_sys::SnapshotType::SNAPSHOT_DIRTY, ..Default::default() };
        let snapshot = &raw mut dirty;
        // SAFETY: the conditions name columns of the table, which the index has too. Without it the table is scanned.
        unsafe {
            let of_key = scan::key(column::KEY, pg_sys::BTEqualStrategyNumber as u16, pg_sys::F_TEXTEQ, text);
            let stamp = Datum::from(to_stored(self.hlc.to_bits()));
            let mut keys = [
                pg_sys::ScanKeyData { sk_collation: pg_sys::DEFAULT_COLLATION_OID, ..of_key },
                scan::key(column::HLC, pg_sys::BTLessStrategyNumber as u16, pg_sys::F_INT8LT, stamp),
            ];
            let (index, has_index) = (stream.by_key.unwrap_or_default(), stream.by_key.is_some());
            let scan = pg_sys::systable_beginscan(relation, index, has_index, snapshot, 2, keys.as_mut_ptr());
            while !pg_sys::systable_getnext(scan).is_null() {
                pg_sys::slot_getsomeattrs((*scan).slot, column::ID as i32 + 1);
                let values = core::slice::from_raw_parts((*(*scan).slot).tts_values, column::ID + 1);
                let is_of_run = uuid_bytes(values[column::SITE]) == *self.site.0.as_bytes()
                    && stored_lane(values[column::LANE].value() as i64).run() == self.run;
                match (*snapshot).xmin {
                    pg_sys::InvalidTransactionId => drop(ids.insert(uuid_bytes(values[column::ID]))),
                    writer if is_of_run => open.push(writer),
                    _ => {}
                }
                pgrx::check_for_interrupts();
            }
            pg_sys::systable_endscan(scan);
        }
        datum::free(text);
        open.dedup();
        (ids.len() as i64, open)
    }
}

/// Returns whether this transaction may have locked rows of the stream's views, as by SELECT FOR UPDATE.
fn holds_view_rows(stream: &Stream) -> bool {
    // SAFETY: each entry of the relation cache is released once it has been read.
    stream.views.iter().any(|view| unsafe {
        let relation = pg_sys::RelationIdGetRelation(view.relation);
        !relation.is_null() && {
            let is_locked = pg_sys::CheckRelationLockedByMe(relation, pg_sys::RowShareLock as i32, true);
            pg_sys::RelationClose(relation);
            is_locked
        }
    })
}

/// Waits until a subtransaction is rolled back, or its transaction ends.
fn wait(writer: TransactionId) -> Result<()> {
    // Unguarded binding, so that `try_pg` receives the complete error.
    unsafe extern "C-unwind" {
        fn XactLockTableWait(
            xid: TransactionId,
            relation: pg_sys::Relation,
            row: pg_sys::ItemPointer,
            operation: pg_sys::XLTW_Oper::Type,
        );
    }
    let (relation, row) = (core::ptr::null_mut(), core::ptr::null_mut());
    // SAFETY: the transaction is another backend's. Waiting may end in a deadlock or a cancel, which `try_pg` returns.
    try_pg(|| unsafe { XactLockTableWait(writer, relation, row, pg_sys::XLTW_Oper::XLTW_None) })
}

/// Like [`wait`], but returns false at a deadline. The deadlock detector does not see this wait.
fn ends_by(writer: TransactionId, deadline: Instant) -> Result<bool> {
    // SAFETY: looks at the list of running transactions.
    while unsafe { pg_sys::TransactionIdIsInProgress(writer) } {
        if Instant::now() >= deadline {
            return Ok(false);
        }
        std::thread::sleep(LOOK_EVERY);
        boundary::check_interrupts()?;
    }
    Ok(true)
}

//! Ids with several dots in a stream, because several sites or runs accepted them. Each id is one event: that of its
//! first dot in total order, with the key and content found there. It is in a causal context if any of its dots is.
//!
//! Unsafe: an index scan that is started once and used for one id after the other.

use crate::error::Result;
use crate::pg::scan::{self, EventScan, Visibility};
use crate::state::stream::Stream;
use crate::view::batch::read;
use crate::view::table::ViewTable;
use gundb_core::Dot;
use gundb_core::fold::{Appended, FoldEvent};
use gundb_core::view::{ReadEvent, as_one, fold_events};
use pgrx::pg_sys;
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use uuid::Uuid;

/// Returns the stored events with an id, in total order.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn events_of_id(
    relation: pg_sys::Relation,
    stream: &Stream,
    view: &ViewTable,
    id: Uuid,
    at: Visibility,
) -> Result<Vec<ReadEvent>> {
    unsafe { in_total_order(relation, view, EventScan::Id { index: stream.by_id, id }, at) }
}

/// Like [`events_of_id`] for many ids.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn events_of_ids(
    relation: pg_sys::Relation,
    stream: &Stream,
    view: &ViewTable,
    ids: &BTreeSet<Uuid>,
    at: Visibility,
) -> Result<Vec<ReadEvent>> {
    unsafe { in_total_order(relation, view, EventScan::Ids { index: stream.by_id, ids }, at) }
}

unsafe fn in_total_order(
    relation: pg_sys::Relation,
    view: &ViewTable,
    which: EventScan,
    at: Visibility,
) -> Result<Vec<ReadEvent>> {
    let mut found = Vec::new();
    unsafe {
        scan::walk(relation, which, at, |event| {
            found.push(read(view, event));
            Ok(ControlFlow::Continue(()))
        })?;
    }
    found.sort_by_key(|event| event.mark);
    Ok(found)
}

/// Number of times that an id occurs in a stream.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Occurrence {
    Once,
    /// More than once, as of now.
    Repeated,
    /// Once, and another open transaction has appended or applied it too. Whoever stores it second sees the other's
    /// event, so one of the two always notices.
    InDoubt,
}

/// Finds out which ids occur in a stream more than once.
pub struct Probe<'a> {
    relation: pg_sys::Relation,
    stream: &'a Stream,
    index: pg_sys::Relation,
    slot: *mut pg_sys::TupleTableSlot,
    scan: pg_sys::IndexScanDesc,
    // The scan points here. This kind of snapshot also shows uncommitted rows, and tells which transaction wrote them.
    snapshot: Box<pg_sys::SnapshotData>,
}

impl<'a> Probe<'a> {
    /// # Safety
    /// `relation` is the stream's table, open for as long as the value lives.
    pub unsafe fn begin(relation: pg_sys::Relation, stream: &'a Stream) -> Probe<'a> {
        unsafe {
            let mut snapshot = Box::new(pg_sys::SnapshotData {
                snapshot_type: pg_sys::SnapshotType::SNAPSHOT_DIRTY,
                ..Default::default()
            });
            let index = pg_sys::index_open(stream.by_id, pg_sys::AccessShareLock as i32);
            let slot = pg_sys::table_slot_create(relation, core::ptr::null_mut());
            #[cfg(not(feature = "pg18"))]
            let scan = pg_sys::index_beginscan(relation, index, &raw mut *snapshot, 1, 0);
            #[cfg(feature = "pg18")]
            let scan = pg_sys::index_beginscan(relation, index, &raw mut *snapshot, core::ptr::null_mut(), 1, 0);
            Probe { relation, stream, index, slot, scan, snapshot }
        }
    }

    /// Returns the events of a key as folds take them: an id with several dots is the event of the first, if that is
    /// for this key and not left out. Also returns the events for which the key must be checked once more: their ids
    /// are in doubt, or are repeated and were deferred, so that perhaps nobody has told the other keys of the id.
    /// `counts` tells which dots count.
    ///
    /// # Safety
    /// The stream's table is open.
    pub unsafe fn settle(
        &mut self,
        view: &ViewTable,
        key: &[u8],
        events: Vec<Appended>,
        was_late: &BTreeSet<Dot>,
        counts: &impl Fn(&Dot) -> bool,
        is_left_out: &impl Fn(&Dot) -> bool,
    ) -> Result<(Vec<FoldEvent>, Vec<Dot>)> {
        let id = self.stream.id;
        let (mut single, mut in_doubt, mut repeated) = (Vec::with_capacity(events.len()), Vec::new(), BTreeSet::new());
        for event in events {
            match self.occurrence(&event.id) {
                Occurrence::Once => single.push(event),
                Occurrence::Repeated => {
                    in_doubt.extend(was_late.get(&event.mark.dot(id)));
                    repeated.insert(event.id);
                }
                Occurrence::InDoubt => {
                    in_doubt.push(event.mark.dot(id));
                    single.push(event);
                }
            }
        }
        let mut settled = fold_events(single);
        for repeated in repeated {
            let mut dots = unsafe { events_of_id(self.relation, self.stream, view, repeated, Visibility::Latest)? };
            dots.retain(|event| counts(&event.mark.dot(id)));
            settled.extend(as_one(&dots, key).filter(|event| !is_left_out(&event.mark.dot(id))));
        }
        Ok((settled, in_doubt))
    }

    /// Returns how often an id occurs in the stream. It must occur at least once.
    pub fn occurrence(&mut self, id: &Uuid) -> Occurrence {
        match self.count(id) {
            (2, _) => Occurrence::Repeated,
            (_, true) => Occurrence::InDoubt,
            _ => Occurrence::Once,
        }
    }

    /// Returns whether the stream has an id.
    pub fn is_there(&mut self, id: &Uuid) -> bool {
        self.count(id).0 > 0
    }

    /// Returns whether the stream lacks an id, and no other transaction is about to store it.
    pub fn is_absent(&mut self, id: &Uuid) -> bool {
        self.count(id) == (0, false)
    }

    /// Counts the occurrences of an id, up to two, and tells whether another transaction is about to store it.
    fn count(&mut self, id: &Uuid) -> (usize, bool) {
        let equal = pg_sys::BTEqualStrategyNumber as u16;
        let forward = pg_sys::ScanDirection::ForwardScanDirection;
        let (mut held, mut in_doubt) = (0, false);
        // SAFETY: the scan is open; the id outlives its use.
        unsafe {
            let mut key = scan::key(0, equal, pg_sys::F_UUID_EQ, id.as_bytes().as_ptr().into());
            pg_sys::index_rescan(self.scan, &raw mut key, 1, core::ptr::null_mut(), 0);
            while held < 2 && pg_sys::index_getnext_slot(self.scan, forward, self.slot) {
                match self.snapshot.xmin == pg_sys::InvalidTransactionId {
                    true => held += 1,
                    false => in_doubt = true,
                }
            }
            pg_sys::ExecClearTuple(self.slot);
        }
        (held, in_doubt)
    }
}

impl Drop for Probe<'_> {
    fn drop(&mut self) {
        // While a panic unwinds, the transaction's abort frees what the scan holds; touching it here could raise
        // another error.
        if std::thread::panicking() {
            return;
        }
        // SAFETY: each was opened in `begin` and is closed once.
        unsafe {
            pg_sys::index_endscan(self.scan);
            pg_sys::ExecDropSingleTupleTableSlot(self.slot);
            pg_sys::index_close(self.index, pg_sys::AccessShareLock as i32);
        }
    }
}

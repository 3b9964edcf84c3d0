//! Versions of the rows of a tracked table, found by their positions.
//!
//! PostgreSQL keeps the old versions of the rows that a transaction changes at least until it ends. So the row from
//! before the transaction and the present one can both be read at any time.
//!
//! Must hold: a version is used only while its buffer is pinned, which [`Version`] ensures.
//!
//! Unsafe: the heap.

use crate::state::changes::Tid;
use crate::tracking::content::Row;
use pgrx::itemptr::{item_pointer_get_both, item_pointer_set_all};
use pgrx::pg_sys::{self, CommandId, Datum, HeapTupleHeader};

const SHARE: i32 = pg_sys::BUFFER_LOCK_SHARE as i32;
const UNLOCK: i32 = pg_sys::BUFFER_LOCK_UNLOCK as i32;

/// A tracked table, open for reading versions of its rows.
pub struct Versions {
    pub relation: pg_sys::Relation,
    any: Box<pg_sys::SnapshotData>,
    now: Box<pg_sys::SnapshotData>,
}

/// One version of a row.
pub struct Version {
    pub tuple: pg_sys::HeapTupleData,
    buffer: pg_sys::Buffer,
}

/// State of a version within this transaction.
enum Fate {
    Stands,
    Deleted,
    Replaced(Tid),
}

impl Versions {
    /// # Safety
    /// `relation` is open for as long as the value lives, and uses PostgreSQL's own storage.
    pub unsafe fn of(relation: pg_sys::Relation) -> Versions {
        let any = pg_sys::SnapshotData { snapshot_type: pg_sys::SnapshotType::SNAPSHOT_ANY, ..Default::default() };
        let now = pg_sys::SnapshotData { snapshot_type: pg_sys::SnapshotType::SNAPSHOT_SELF, ..Default::default() };
        Versions { relation, any: Box::new(any), now: Box::new(now) }
    }

    /// Returns the version at `tid`, or None if there is none any more.
    pub fn at(&mut self, tid: Tid) -> Option<Version> {
        let mut tuple = pg_sys::HeapTupleData::default();
        item_pointer_set_all(&mut tuple.t_self, tid.block, tid.offset);
        let mut buffer = 0;
        // SAFETY: the relation is open; the buffer stays pinned until the value drops.
        unsafe {
            let found = pg_sys::heap_fetch(self.relation, &raw mut *self.any, &mut tuple, &mut buffer, false);
            // A version that is not there has no buffer to release.
            if found { Some(Version { tuple, buffer }) } else { None }
        }
    }

    /// Returns the present version of a row: the given one, or what this transaction has made of it. None if the
    /// row was deleted.
    pub fn last_of(&mut self, mut version: Version) -> Option<Version> {
        loop {
            match version.fate() {
                Fate::Stands => return Some(version),
                Fate::Deleted => return None,
                Fate::Replaced(tid) => version = self.at(tid)?,
            }
        }
    }

    /// Like [`Versions::last_of`], for a version that this transaction has changed, and which is still needed.
    pub fn next_of(&mut self, version: &Version) -> Option<Version> {
        match version.fate() {
            Fate::Replaced(tid) => {
                let next = self.at(tid)?;
                self.last_of(next)
            }
            Fate::Stands | Fate::Deleted => None,
        }
    }

    /// Returns whether a snapshot shows a version.
    pub fn shows(&self, snapshot: pg_sys::Snapshot, version: &Version) -> bool {
        // SAFETY: the buffer is pinned, and locked while the row's header is read.
        unsafe {
            pg_sys::LockBuffer(version.buffer, SHARE);
            let tuple = (&raw const version.tuple).cast_mut();
            let is_shown = pg_sys::HeapTupleSatisfiesVisibility(tuple, snapshot, version.buffer);
            pg_sys::LockBuffer(version.buffer, UNLOCK);
            is_shown
        }
    }

    /// Returns whether a version is the present one of its row.
    pub fn is_live(&mut self, version: &Version) -> bool {
        let now = &raw mut *self.now;
        self.shows(now, version)
    }

    /// Returns the versions on a page that others may have written or removed since a snapshot.
    pub fn changed_since(&self, snapshot: pg_sys::Snapshot, block: u32) -> Vec<Tid> {
        // SAFETY: the block exists; its buffer is locked while it is read, and released here.
        unsafe {
            // The snapshot's xmin is this transaction's own id, which is much older than those of the writers.
            let next = (*snapshot).xmax.into_inner();
            let running = (0..(*snapshot).xcnt as usize).map(|at| (*(*snapshot).xip.add(at)).into_inner());
            let oldest = running.max_by_key(|id| next.wrapping_sub(*id)).unwrap_or(next);
            let is_recent = |id: pg_sys::TransactionId| id.into_inner().wrapping_sub(oldest) as i32 >= 0;
            let buffer = pg_sys::ReadBuffer(self.relation, block);
            pg_sys::LockBuffer(buffer, SHARE);
            let page = pg_sys::BufferGetPage(buffer);
            let count = pg_sys::PageGetMaxOffsetNumber(page);
            let items = (*page.cast::<pg_sys::PageHeaderData>()).pd_linp.as_slice(count.into());
            let is_changed = |item: &pg_sys::ItemIdData| {
                let header = &*page.add(item.lp_off() as usize).cast::<pg_sys::HeapTupleHeaderData>();
                let is_multi = u32::from(header.t_infomask) & pg_sys::HEAP_XMAX_IS_MULTI != 0;
                is_multi || is_recent(header.t_choice.t_heap.t_xmin) || is_recent(header.t_choice.t_heap.t_xmax)
            };
            let changed = (1..).zip(items).filter(|(_, item)| item.lp_flags() == pg_sys::LP_NORMAL && is_changed(item));
            let tids = changed.map(|(offset, _)| Tid { block, offset }).collect();
            pg_sys::UnlockReleaseBuffer(buffer);
            tids
        }
    }

    /// Returns the columns of a version. They point into its buffer.
    pub fn row(&self, version: &Version) -> Row {
        // SAFETY: the relation is open; there is room for every column.
        unsafe {
            let descriptor = (*self.relation).rd_att;
            let columns = (*descriptor).natts as usize;
            let mut row = Row { values: vec![Datum::null(); columns], nulls: vec![true; columns] };
            let tuple = (&raw const version.tuple).cast_mut();
            pg_sys::heap_deform_tuple(tuple, descriptor, row.values.as_mut_ptr(), row.nulls.as_mut_ptr());
            row
        }
    }
}

impl Version {
    pub fn tid(&self) -> Tid {
        tid_of(&self.tuple.t_self)
    }

    fn fate(&self) -> Fate {
        // SAFETY: the buffer is pinned. It is locked because others may add their row locks to the header.
        unsafe {
            let header = self.tuple.t_data;
            pg_sys::LockBuffer(self.buffer, SHARE);
            let flags = u32::from((*header).t_infomask);
            let (next, changer) = ((*header).t_ctid, (*header).t_choice.t_heap.t_xmax);
            pg_sys::LockBuffer(self.buffer, UNLOCK);
            let is_multi = flags & pg_sys::HEAP_XMAX_IS_MULTI != 0;
            let is_only_locked = flags & pg_sys::HEAP_XMAX_LOCK_ONLY != 0
                || !is_multi && flags & pg_sys::HEAP_LOCK_MASK == pg_sys::HEAP_XMAX_EXCL_LOCK;
            if flags & pg_sys::HEAP_XMAX_INVALID != 0 || is_only_locked {
                return Fate::Stands;
            }
            let changer = if is_multi { pg_sys::HeapTupleGetUpdateXid(header) } else { changer };
            if !pg_sys::TransactionIdIsCurrentTransactionId(changer) {
                return Fate::Stands;
            }
            let next = tid_of(&next);
            if next == self.tid() { Fate::Deleted } else { Fate::Replaced(next) }
        }
    }
}

impl Drop for Version {
    fn drop(&mut self) {
        // While an error unwinds, the transaction's abort releases the buffer.
        if !std::thread::panicking() {
            // SAFETY: pinned in `at`, and released once.
            unsafe { pg_sys::ReleaseBuffer(self.buffer) };
        }
    }
}

pub fn tid_of(pointer: &pg_sys::ItemPointerData) -> Tid {
    let (block, offset) = item_pointer_get_both(*pointer);
    Tid { block, offset }
}

/// Returns whether a row existed before this transaction, or before the command up to which its rows are in events.
///
/// # Safety
/// `header` is that of a row of the open table.
pub unsafe fn existed(relation: pg_sys::Relation, header: HeapTupleHeader, written_before: Option<CommandId>) -> bool {
    unsafe {
        !is_own(relation, header)
            || written_before.is_some_and(|command| pg_sys::HeapTupleHeaderGetCmin(header) < command)
    }
}

unsafe fn is_own(relation: pg_sys::Relation, header: HeapTupleHeader) -> bool {
    unsafe {
        let is_frozen = u32::from((*header).t_infomask) & pg_sys::HEAP_XMIN_FROZEN == pg_sys::HEAP_XMIN_FROZEN;
        // COPY FREEZE writes frozen rows, but only into a file that this transaction has created. Elsewhere the number
        // in a frozen row may belong to a transaction of long ago.
        let is_new = (*relation).rd_createSubid != 0 || new_file(relation) != 0;
        (!is_frozen || is_new) && pg_sys::TransactionIdIsCurrentTransactionId((*header).t_choice.t_heap.t_xmin)
    }
}

/// Returns the subtransaction that gave the table a new file, or 0.
unsafe fn new_file(relation: pg_sys::Relation) -> pg_sys::SubTransactionId {
    #[cfg(feature = "pg15")]
    unsafe {
        (*relation).rd_firstRelfilenodeSubid
    }
    #[cfg(not(feature = "pg15"))]
    unsafe {
        (*relation).rd_firstRelfilelocatorSubid
    }
}

//! Versions of the rows of a tracked table, found by their positions.
//!
//! PostgreSQL keeps the old versions of the rows that a transaction changes at least until it ends. So the row from
//! before the transaction and the present one can both be read at any time.
//!
//! Must hold: a version is used only while its buffer is pinned, which [`Version`] ensures.
//!
//! Unsafe: the heap.

use crate::error::Result;
use crate::pg::boundary::{check_interrupts, try_pg};
use crate::pg::partition::Partition;
use crate::state::changes::{First, Origin};
use crate::state::partitions::{Saved, SavedVersions, Tid};
use crate::state::transaction;
use crate::tracking::table::row_text::Row;
use pgrx::PgMemoryContexts;
use pgrx::itemptr::item_pointer_get_both;
use pgrx::pg_sys::{self, CommandId, HeapTupleHeader};
use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

const SHARE: i32 = pg_sys::BUFFER_LOCK_SHARE as i32;
const UNLOCK: i32 = pg_sys::BUFFER_LOCK_UNLOCK as i32;
const NO_BUFFER: pg_sys::Buffer = pg_sys::InvalidBuffer as pg_sys::Buffer;

/// A tracked table, open for reading versions of its rows.
pub struct Versions {
    relation: pg_sys::Relation,
    /// The partitions that were opened, by their numbers.
    partitions: Vec<Option<Source>>,
    /// The places to which rows have moved from other partitions.
    moves: BTreeMap<Tid, Tid>,
    any: Box<pg_sys::SnapshotData>,
    now: Box<pg_sys::SnapshotData>,
}

/// The place from which the versions of a partition are read.
enum Source {
    Open(pg_sys::Relation, Rc<Partition>),
    Saved(SavedVersions),
}

/// One version of a row.
pub struct Version {
    pub tuple: pg_sys::HeapTupleData,
    tid: Tid,
    /// Invalid for a saved version.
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
        Versions { relation, partitions: Vec::new(), moves: BTreeMap::new(), any: Box::new(any), now: Box::new(now) }
    }

    /// Like [`Versions::of`], with the partitions and the moves that these notes name.
    ///
    /// # Safety
    /// The conditions of [`Versions::of`] apply.
    pub unsafe fn of_notes(relation: pg_sys::Relation, notes: &[First]) -> Result<Versions> {
        // SAFETY: the caller's promise.
        let mut versions = unsafe { Versions::of(relation) };
        for (at, note) in notes.iter().enumerate().take_while(|(_, note)| note.tid.partition != 0) {
            versions.open(note.tid.partition)?;
            if note.origin == Origin::MovedTo {
                versions.moves.insert(notes[at - 1].tid, note.tid);
            }
        }
        Ok(versions)
    }

    /// Makes the versions of a partition readable. The transaction has locked it, or has saved them.
    pub fn open(&mut self, number: u16) -> Result<()> {
        if number == 0 || self.source(number).is_some() {
            return Ok(());
        }
        let source =
            match transaction::with(|t| (t.changes.partitions.saved(number), t.changes.partitions.table(number))) {
                (Some(saved), _) => Source::Saved(saved),
                // SAFETY: closed when the value drops.
                (None, table) => {
                    Source::Open(unsafe { pg_sys::relation_open(table, pg_sys::NoLock as i32) }, Partition::of(table)?)
                }
            };
        self.partitions.resize_with(self.partitions.len().max(usize::from(number) + 1), || None);
        self.partitions[usize::from(number)] = Some(source);
        Ok(())
    }

    fn source(&self, partition: u16) -> Option<&Source> {
        if partition == 0 { None } else { self.partitions.get(usize::from(partition))?.as_ref() }
    }

    /// Returns the relation whose columns the versions of a partition have.
    pub fn relation(&self, partition: u16) -> pg_sys::Relation {
        if let Some(Source::Open(relation, _)) = self.source(partition) { *relation } else { self.relation }
    }

    /// Returns the version at `tid`, or None if there is none any more.
    pub fn at(&mut self, tid: Tid) -> Option<Version> {
        let relation = match self.source(tid.partition) {
            Some(Source::Saved(all)) => return Some(Version { tuple: all.get(&tid)?.tuple, tid, buffer: NO_BUFFER }),
            Some(Source::Open(relation, _)) => *relation,
            None => self.relation,
        };
        let mut tuple = pg_sys::HeapTupleData::default();
        let mut buffer = 0;
        // SAFETY: the relation is open; the buffer stays pinned until the value drops.
        unsafe {
            pg_sys::ItemPointerSet!(&raw mut tuple.t_self, tid.block, (tid.offset)).get();
            let found = pg_sys::heap_fetch(relation, &raw mut *self.any, &mut tuple, &mut buffer, false);
            // A version that is not there has no buffer to release.
            if found { Some(Version { tuple, tid, buffer }) } else { None }
        }
    }

    /// Returns the fate of a version, across partitions.
    fn fate(&self, version: &Version) -> Fate {
        let next = match self.source(version.tid.partition) {
            Some(Source::Saved(all)) => all.get(&version.tid).and_then(|saved| saved.moved_to),
            _ => match version.fate() {
                Some(fate) => return fate,
                None => self.moves.get(&version.tid).copied(),
            },
        };
        next.map_or(Fate::Deleted, Fate::Replaced)
    }

    /// Copies versions of one partition, which has no rows any more, into the transaction's memory.
    pub fn save(&mut self, tids: impl Iterator<Item = Tid>) -> Result<SavedVersions> {
        unsafe extern "C-unwind" {
            fn toast_build_flattened_tuple(
                columns: pg_sys::TupleDesc,
                values: *const pg_sys::Datum,
                nulls: *const bool,
            ) -> pg_sys::HeapTuple;
        }
        let mut all = HashMap::new();
        for tid in tids {
            let Some(version) = self.at(tid) else { continue };
            let Row { values, nulls } = self.row(&version);
            // SAFETY: the row has the root's columns. Values that are stored out of line are copied too.
            let tuple = unsafe {
                let copy = || *toast_build_flattened_tuple((*self.relation).rd_att, values.as_ptr(), nulls.as_ptr());
                PgMemoryContexts::TopTransactionContext.switch_to(|_| try_pg(copy))?
            };
            all.insert(tid, Saved { tuple, moved_to: self.next_partition(version) });
            check_interrupts()?;
        }
        Ok(Rc::new(all))
    }

    /// Returns the place at which the row of a version has entered another partition.
    fn next_partition(&mut self, mut version: Version) -> Option<Tid> {
        loop {
            match self.fate(&version) {
                Fate::Replaced(next) if next.partition == version.tid.partition => version = self.at(next)?,
                Fate::Replaced(next) => return Some(next),
                Fate::Stands | Fate::Deleted => return None,
            }
        }
    }

    /// Returns the present version of a row: the given one, or what this transaction has made of it. None if the
    /// row was deleted.
    pub fn last_of(&mut self, mut version: Version) -> Option<Version> {
        loop {
            match self.fate(&version) {
                Fate::Stands => return Some(version),
                Fate::Deleted => return None,
                Fate::Replaced(tid) => version = self.at(tid)?,
            }
        }
    }

    /// Like [`Versions::last_of`], for a version that this transaction has changed, and which is still needed.
    pub fn next_of(&mut self, version: &Version) -> Option<Version> {
        match self.fate(version) {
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
    pub fn changed_since(&self, snapshot: pg_sys::Snapshot, partition: u16, block: u32) -> Vec<Tid> {
        // SAFETY: the block exists; its buffer is locked while it is read, and released here.
        unsafe {
            // The snapshot's xmin is this transaction's own id, which is much older than those of the writers.
            let next = (*snapshot).xmax.into_inner();
            let running = (0..(*snapshot).xcnt as usize).map(|at| (*(*snapshot).xip.add(at)).into_inner());
            let oldest = running.max_by_key(|id| next.wrapping_sub(*id)).unwrap_or(next);
            let is_recent = |id: pg_sys::TransactionId| id.into_inner().wrapping_sub(oldest) as i32 >= 0;
            let buffer = pg_sys::ReadBuffer(self.relation(partition), block);
            pg_sys::LockBuffer(buffer, SHARE);
            let page = pg_sys::BufferGetPage!(buffer);
            let count = pg_sys::PageGetMaxOffsetNumber!(page).get_as::<u16>();
            let page = page.get();
            let items = (*page.cast::<pg_sys::PageHeaderData>()).pd_linp.as_slice(count.into());
            let is_changed = |item: &pg_sys::ItemIdData| {
                let header = &*page.add(item.lp_off() as usize).cast::<pg_sys::HeapTupleHeaderData>();
                let is_multi = u32::from(header.t_infomask) & pg_sys::HEAP_XMAX_IS_MULTI != 0;
                is_multi || is_recent(header.t_choice.t_heap.t_xmin) || is_recent(header.t_choice.t_heap.t_xmax)
            };
            let changed = (1..).zip(items).filter(|(_, item)| item.lp_flags() == pg_sys::LP_NORMAL && is_changed(item));
            let tids = changed.map(|(offset, _)| Tid { partition, block, offset }).collect();
            pg_sys::UnlockReleaseBuffer(buffer);
            tids
        }
    }

    /// Returns the columns of a version. They point into its buffer.
    pub fn row(&self, version: &Version) -> Row {
        let (relation, partition) = match self.source(version.tid.partition) {
            Some(Source::Open(relation, partition)) => (*relation, Some(&**partition)),
            _ => (self.relation, None),
        };
        // SAFETY: the relation is open; there is room for every column.
        unsafe {
            let descriptor = (*relation).rd_att;
            let mut row = Row::of_nulls((*descriptor).natts as usize);
            let tuple = (&raw const version.tuple).cast_mut();
            pg_sys::heap_deform_tuple(tuple, descriptor, row.values.as_mut_ptr(), row.nulls.as_mut_ptr());
            row.in_root(partition)
        }
    }
}

impl Drop for Versions {
    fn drop(&mut self) {
        while let Some(source) = self.partitions.pop() {
            // While an error unwinds, the transaction's abort closes the relation.
            if let Some(Source::Open(relation, _)) = source.filter(|_| !std::thread::panicking()) {
                // SAFETY: opened in `open`, and closed once. The lock stays.
                unsafe { pg_sys::relation_close(relation, pg_sys::NoLock as i32) };
            }
        }
    }
}

impl Version {
    pub fn tid(&self) -> Tid {
        self.tid
    }

    /// Returns None if the row went to another partition.
    fn fate(&self) -> Option<Fate> {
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
                return Some(Fate::Stands);
            }
            let changer = if is_multi { pg_sys::HeapTupleGetUpdateXid(header) } else { changer };
            if !pg_sys::TransactionIdIsCurrentTransactionId(changer) {
                return Some(Fate::Stands);
            }
            if is_mark_of_move(&next) {
                return None;
            }
            let next = Tid { partition: self.tid.partition, ..tid_of(&next) };
            Some(if next == self.tid { Fate::Deleted } else { Fate::Replaced(next) })
        }
    }
}

impl Drop for Version {
    fn drop(&mut self) {
        // While an error unwinds, the transaction's abort releases the buffer.
        if self.buffer != NO_BUFFER && !std::thread::panicking() {
            // SAFETY: pinned in `at`, and released once.
            unsafe { pg_sys::ReleaseBuffer(self.buffer) };
        }
    }
}

/// Returns true if a version's pointer to its successor says that the row went to another partition.
pub fn is_mark_of_move(next: &pg_sys::ItemPointerData) -> bool {
    u32::from(next.ip_posid) == pg_sys::MovedPartitionsOffsetNumber
}

pub fn tid_of(pointer: &pg_sys::ItemPointerData) -> Tid {
    let (block, offset) = item_pointer_get_both(*pointer);
    Tid { partition: 0, block, offset }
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

//! Rows of a tracked table as the active snapshot shows them, by key or by block, whatever its policies hide.
//!
//! Unsafe: index and table scans.

use crate::catalog;
use crate::error::{Result, internal};
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::boundary::{check_interrupts, try_pg};
use crate::pg::partition::Partition;
use crate::pg::relation::find_key;
use crate::pg::scan::Visibility;
use crate::pg::{rewrite, scan};
use crate::tracking::capture::all_rows::with_relation;
use crate::tracking::merge::Input;
use crate::tracking::partitions::placement::{self, Placement};
use crate::tracking::past::histories::parts_with;
use crate::tracking::table::event_text::key_texts;
use crate::tracking::table::row_text::{Content, Row};
use crate::tracking::table::{Part, Tracked};
use crate::view::check_cursor::BlockCursor;
use core::ptr::null_mut;
use pgrx::pg_sys::{self, Datum, Oid, ScanDirection::ForwardScanDirection};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

type Slot = *mut pg_sys::TupleTableSlot;

unsafe extern "C-unwind" {
    // Unguarded binding, so that `try_pg` receives the complete error of a user's operator.
    fn index_getnext_slot(scan: pg_sys::IndexScanDesc, direction: pg_sys::ScanDirection::Type, slot: Slot) -> bool;
}

/// An open tracked table. What it allocates through PostgreSQL stays in the current memory context.
pub struct Lookup<'a> {
    pub content: Content<'a>,
    tracked: &'a Tracked,
    input: Input<'a>,
    key_index: Oid,
    /// The table itself, or those of its partitions that were read.
    leaves: BTreeMap<u32, Leaf>,
}

struct Leaf {
    relation: pg_sys::Relation,
    partition: Option<Rc<Partition>>,
    index: pg_sys::Relation,
    scan: pg_sys::IndexScanDesc,
    /// A condition for each column of the key.
    conditions: Vec<pg_sys::ScanKeyData>,
    slot: Slot,
}

/// Runs `f` with a table open.
pub fn with_lookup<T>(tracked: &Tracked, f: impl FnOnce(&mut Lookup) -> Result<T>) -> Result<T> {
    // SAFETY: what is opened is closed; after an error, the rollback does that.
    with_relation(tracked.table, |relation| unsafe {
        let key_index = find_key(relation).ok_or_else(|| internal("a tracked table has no key"))?;
        let input = Input::of(tracked, pg_sys::CurrentMemoryContext);
        let mut lookup = Lookup { content: Content::of(tracked), tracked, input, key_index, leaves: BTreeMap::new() };
        let value = f(&mut lookup)?;
        lookup.leaves.into_values().for_each(Leaf::close);
        Ok(value)
    })
}

/// Runs `f` with the latest row of a key, which is first locked FOR KEY SHARE if it `locks`. Returns None if the row is
/// missing, or if another transaction is in the way. A query must then decide.
///
/// # Safety
/// The table has no partitions, and the values have the types of its key.
pub unsafe fn with_latest_row<T>(
    tracked: &Tracked,
    key: &[Datum],
    locks: bool,
    f: impl FnOnce(&Row) -> Result<T>,
) -> Result<Option<T>> {
    use pg_sys::{LockTupleMode::LockTupleKeyShare, LockWaitPolicy::LockWaitSkip, TM_Result::TM_Ok};
    // A parent that is moving has locked only its new version.
    const FLAGS: u8 = pg_sys::TUPLE_LOCK_FLAG_LOCK_UPDATE_IN_PROGRESS as u8;
    catalog::lock(tracked.table, pg_sys::RowShareLock)?;
    // SAFETY: the caller's promise. The slot pins the row's page until the leaf is closed.
    with_relation(tracked.table, |relation| unsafe {
        let (now, methods) = (&raw mut pg_sys::SnapshotSelfData, &*(*relation).rd_tableam);
        let Some((index, (lock, shows))) =
            find_key(relation).zip(methods.tuple_lock.zip(methods.tuple_satisfies_snapshot))
        else {
            return Ok(None);
        };
        let mut leaf = Leaf::open(tracked, tracked.table, index, now)?;
        let mut is_found = leaf.seek(key.iter().copied())?;
        if is_found && locks {
            let (mut place, mut failure) = ((*leaf.slot).tts_tid, pg_sys::TM_FailureData::default());
            let (slot, command) = (leaf.slot, pg_sys::GetCurrentCommandId(true));
            // Such a lock is granted on a version that another transaction has replaced meanwhile.
            is_found = try_pg(|| {
                lock(relation, &mut place, now, slot, command, LockTupleKeyShare, LockWaitSkip, FLAGS, &mut failure)
                    == TM_Ok
                    && shows(relation, slot, now)
            })?;
        }
        let value = is_found.then(|| f(&Row::of_slot(leaf.slot))).transpose()?;
        leaf.close();
        Ok(value)
    })
}

impl Leaf {
    /// Puts the row with these values of the key into the slot. Returns false if there is none.
    ///
    /// # Safety
    /// The values have the types of the key.
    unsafe fn seek(&mut self, key: impl Iterator<Item = Datum>) -> Result<bool> {
        self.conditions.iter_mut().zip(key).for_each(|(condition, value)| condition.sk_argument = value);
        // SAFETY: the caller's promise.
        unsafe {
            pg_sys::index_rescan(self.scan, self.conditions.as_mut_ptr(), self.conditions.len() as i32, null_mut(), 0);
            try_pg(|| index_getnext_slot(self.scan, ForwardScanDirection, self.slot))
        }
    }

    fn close(self) {
        // SAFETY: opened in `open`.
        unsafe {
            pg_sys::ExecDropSingleTupleTableSlot(self.slot);
            pg_sys::index_endscan(self.scan);
            pg_sys::index_close(self.index, pg_sys::NoLock as i32);
            pg_sys::relation_close(self.relation, pg_sys::NoLock as i32);
        }
    }

    fn open(tracked: &Tracked, leaf: Oid, key_index: Oid, snapshot: pg_sys::Snapshot) -> Result<Leaf> {
        // SAFETY: the caller closes all.
        unsafe {
            let relation = pg_sys::relation_open(leaf, pg_sys::AccessShareLock as i32);
            let partition = Partition::within(tracked.table, leaf)?;
            let index = partition.as_ref().map_or(key_index, |partition| partition.index(key_index));
            let index = pg_sys::index_open(index, pg_sys::AccessShareLock as i32);
            let condition = |at: usize| {
                let (kind, equal) = (*(*index).rd_opcintype.add(at), pg_sys::BTEqualStrategyNumber as u16);
                let operator = pg_sys::get_opfamily_member(*(*index).rd_opfamily.add(at), kind, kind, equal as i16);
                let condition = scan::key(at, equal, pg_sys::get_opcode(operator).to_u32(), Datum::null());
                pg_sys::ScanKeyData { sk_collation: *(*index).rd_indcollation.add(at), ..condition }
            };
            let conditions = (0..tracked.key.len()).map(condition).collect();
            #[cfg(not(feature = "pg18"))]
            let scan = pg_sys::index_beginscan(relation, index, snapshot, tracked.key.len() as i32, 0);
            #[cfg(feature = "pg18")]
            let scan = pg_sys::index_beginscan(relation, index, snapshot, null_mut(), tracked.key.len() as i32, 0);
            let slot = pg_sys::table_slot_create(relation, null_mut());
            Ok(Leaf { relation, partition, index, scan, conditions, slot })
        }
    }
}

impl Lookup<'_> {
    fn leaf(&mut self, leaf: Oid) -> Result<&mut Leaf> {
        Ok(match self.leaves.entry(leaf.to_u32()) {
            Entry::Occupied(entry) => entry.into_mut(),
            // SAFETY: a snapshot is active.
            Entry::Vacant(entry) => unsafe {
                let snapshot = pg_sys::GetActiveSnapshot();
                let opened = entry.insert(Leaf::open(self.tracked, leaf, self.key_index, snapshot)?);
                rewrite::check(leaf, snapshot).map(|()| opened)?
            },
        })
    }

    /// Returns the row of a key. Its values live until the next call.
    pub fn find(&mut self, key: &str) -> Result<Option<Row>> {
        let tracked = self.tracked;
        let mut key_row = Row::of_nulls(tracked.width);
        let read = || {
            for (number, text) in tracked.key.iter().zip(key_texts(tracked, key)?) {
                key_row.set(tracked.columns[*number].place, self.input.text(*number, Some(&text))?);
            }
            Ok(())
        };
        // An event that was written by hand may have a key that no row can have.
        if attempt(LockTimeout::Session, read)?.is_err() {
            return Ok(None);
        }
        // SAFETY: the conditions have values of the key's types, and the slot is the table's.
        unsafe {
            let Placement::In(leaf) = placement::of_row(tracked, &key_row)? else { return Ok(None) };
            let leaf = self.leaf(leaf)?;
            if !leaf.seek(tracked.key.iter().map(|number| key_row.values[tracked.columns[*number].place]))? {
                return Ok(None);
            }
            // An equal key may be spelt differently, and then has events of its own.
            let row = Row::of_slot(leaf.slot).in_root(leaf.partition.as_deref());
            Ok((self.content.key(&row)? == key && tracked.has_row(&row)?).then_some(row))
        }
    }

    /// Returns the keys of the rows in the next blocks of one of the table's leaves.
    pub fn next_keys(&mut self, leaf: Oid, cursor: &mut BlockCursor) -> Result<BTreeMap<Part, Vec<String>>> {
        let &mut Leaf { relation, slot, ref partition, .. } = self.leaf(leaf)?;
        let partition = partition.clone();
        // SAFETY: the relation is open.
        let blocks = unsafe { cursor.next(relation) };
        let Some(last) = blocks.clone().last() else { return Ok(BTreeMap::new()) };
        let (mut keys, mut bounds) = (BTreeMap::<_, Vec<_>>::new(), [pg_sys::ItemPointerData::default(); 2]);
        let [from, to] = &mut bounds;
        // SAFETY: the steps of table_beginscan_tidrange; the slot is the table's.
        unsafe {
            pg_sys::ItemPointerSet!(&raw mut *from, blocks.start, 1).get();
            pg_sys::ItemPointerSet!(&raw mut *to, last, (u16::MAX)).get();
            let methods = &*(*relation).rd_tableam;
            let (Some(begin), Some(limit), Some(next), Some(end)) =
                (methods.scan_begin, methods.scan_set_tidrange, methods.scan_getnextslot_tidrange, methods.scan_end)
            else {
                return Err(internal("the table's access method cannot scan blocks"));
            };
            let options = pg_sys::ScanOptions::SO_TYPE_TIDRANGESCAN | pg_sys::ScanOptions::SO_ALLOW_PAGEMODE;
            let snapshot = pg_sys::GetActiveSnapshot();
            let scan = try_pg(|| begin(relation, snapshot, 0, null_mut(), null_mut(), options))?;
            limit(scan, from, to);
            while try_pg(|| next(scan, ForwardScanDirection, slot))? {
                let row = Row::of_slot(slot).in_root(partition.as_deref());
                keys.entry(self.tracked.part_of(&row)?.part).or_default().push(self.content.key(&row)?);
                check_interrupts()?;
            }
            end(scan);
        }
        Ok(keys)
    }
}

/// Returns the parts that have events of some keys or their rows, each with those keys.
pub fn parts_of_keys(tracked: &Tracked, keys: BTreeSet<String>) -> Result<Vec<(Tracked, BTreeSet<String>)>> {
    if !tracked.is_divided() {
        return Ok(vec![(tracked.clone(), keys)]);
    }
    let mut found = BTreeMap::<Part, BTreeSet<String>>::new();
    with_lookup(tracked, |lookup| {
        for key in keys {
            // SAFETY: a row of the table.
            let of_row = lookup.find(&key)?.map(|row| unsafe { tracked.part_of(&row) }).transpose()?;
            for part in parts_with(tracked, &key, Visibility::Snapshot)?.into_iter().chain(of_row) {
                found.entry(part.part).or_default().insert(key.clone());
            }
        }
        Ok(())
    })?;
    Ok(found.into_iter().map(|(part, keys)| (tracked.with_part(part), keys)).collect())
}

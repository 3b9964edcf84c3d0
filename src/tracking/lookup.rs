//! Rows of a tracked table as the active snapshot shows them, by key or by block, whatever its policies hide.
//!
//! Unsafe: index and table scans.

use crate::error::{Result, internal};
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::boundary::{check_interrupts, try_pg};
use crate::pg::relation::find_key;
use crate::pg::rewrite;
use crate::pg::scan;
use crate::tracking::content::{Content, Row};
use crate::tracking::merge::Input;
use crate::tracking::rows::with_relation;
use crate::tracking::table::Tracked;
use crate::tracking::told::key_texts;
use core::ptr::null_mut;
use pgrx::pg_sys::{self, Datum, ScanDirection::ForwardScanDirection};
use std::ops::Range;

type Slot = *mut pg_sys::TupleTableSlot;

unsafe extern "C-unwind" {
    // Unguarded binding, so that `try_pg` receives the complete error of a user's operator.
    fn index_getnext_slot(scan: pg_sys::IndexScanDesc, direction: pg_sys::ScanDirection::Type, slot: Slot) -> bool;
}

/// An open tracked table. What it allocates through PostgreSQL stays in the current memory context.
pub struct Lookup<'a> {
    pub content: Content<'a>,
    pub relation: pg_sys::Relation,
    tracked: &'a Tracked,
    input: Input<'a>,
    scan: pg_sys::IndexScanDesc,
    /// A condition for each column of the key.
    conditions: Vec<pg_sys::ScanKeyData>,
    slot: Slot,
}

/// Runs `f` with a table open.
pub fn with_lookup<T>(tracked: &Tracked, f: impl FnOnce(&mut Lookup) -> Result<T>) -> Result<T> {
    // SAFETY: what is opened is closed; after an error, the rollback does that.
    with_relation(tracked.table, |relation| unsafe {
        let index = find_key(relation).ok_or_else(|| internal("a tracked table has no key"))?;
        let index = pg_sys::index_open(index, pg_sys::AccessShareLock as i32);
        let condition = |at: usize| {
            let (kind, equal) = (*(*index).rd_opcintype.add(at), pg_sys::BTEqualStrategyNumber as u16);
            let operator = pg_sys::get_opfamily_member(*(*index).rd_opfamily.add(at), kind, kind, equal as i16);
            let condition = scan::key(at, equal, pg_sys::get_opcode(operator).to_u32(), Datum::null());
            pg_sys::ScanKeyData { sk_collation: *(*index).rd_indcollation.add(at), ..condition }
        };
        let (conditions, snapshot) = ((0..tracked.key.len()).map(condition).collect(), pg_sys::GetActiveSnapshot());
        rewrite::check(tracked.table, snapshot)?;
        #[cfg(not(feature = "pg18"))]
        let scan = pg_sys::index_beginscan(relation, index, snapshot, tracked.key.len() as i32, 0);
        #[cfg(feature = "pg18")]
        let scan = pg_sys::index_beginscan(relation, index, snapshot, null_mut(), tracked.key.len() as i32, 0);
        let (content, input) = (Content::of(tracked), Input::of(tracked, pg_sys::CurrentMemoryContext));
        let slot = pg_sys::table_slot_create(relation, null_mut());
        let value = f(&mut Lookup { content, relation, tracked, input, scan, conditions, slot })?;
        pg_sys::ExecDropSingleTupleTableSlot(slot);
        pg_sys::index_endscan(scan);
        pg_sys::index_close(index, pg_sys::NoLock as i32);
        Ok(value)
    })
}

impl Lookup<'_> {
    /// Returns the row of a key. Its values live until the next call.
    pub fn find(&mut self, key: &str) -> Result<Option<Row>> {
        let Lookup { tracked, input, conditions, .. } = self;
        let read = || {
            for ((number, text), condition) in tracked.key.iter().zip(key_texts(tracked, key)?).zip(&mut *conditions) {
                condition.sk_argument = input.text(*number, Some(&text))?.unwrap_or(Datum::null());
            }
            Ok(())
        };
        // An event that was written by hand may have a key that no row can have.
        if attempt(LockTimeout::Session, read)?.is_err() {
            return Ok(None);
        }
        let (scan, slot) = (self.scan, self.slot);
        // SAFETY: the conditions have values of the key's types, and the slot is the table's.
        unsafe {
            pg_sys::index_rescan(scan, conditions.as_mut_ptr(), conditions.len() as i32, null_mut(), 0);
            if !try_pg(|| index_getnext_slot(scan, ForwardScanDirection, slot))? {
                return Ok(None);
            }
            // An equal key may be spelt differently, and then has events of its own.
            let row = Row::of_slot(slot);
            Ok((self.content.key(&row)? == key).then_some(row))
        }
    }

    /// Returns the keys of the rows in some blocks.
    pub fn keys_in(&mut self, blocks: Range<u32>) -> Result<Vec<String>> {
        let Some(last) = blocks.clone().last() else { return Ok(Vec::new()) };
        let (mut keys, mut bounds) = (Vec::new(), [pg_sys::ItemPointerData::default(); 2]);
        let [from, to] = &mut bounds;
        pgrx::itemptr::item_pointer_set_all(from, blocks.start, 1);
        pgrx::itemptr::item_pointer_set_all(to, last, u16::MAX);
        // SAFETY: the steps of table_beginscan_tidrange; the slot is the table's.
        unsafe {
            let methods = &*(*self.relation).rd_tableam;
            let (Some(begin), Some(limit), Some(next), Some(end)) =
                (methods.scan_begin, methods.scan_set_tidrange, methods.scan_getnextslot_tidrange, methods.scan_end)
            else {
                return Err(internal("the table's access method cannot scan blocks"));
            };
            let options = pg_sys::ScanOptions::SO_TYPE_TIDRANGESCAN | pg_sys::ScanOptions::SO_ALLOW_PAGEMODE;
            let (relation, slot, snapshot) = (self.relation, self.slot, pg_sys::GetActiveSnapshot());
            let scan = try_pg(|| begin(relation, snapshot, 0, null_mut(), null_mut(), options))?;
            limit(scan, from, to);
            while try_pg(|| next(scan, ForwardScanDirection, slot))? {
                keys.push(self.content.key(&Row::of_slot(slot))?);
                check_interrupts()?;
            }
            end(scan);
        }
        Ok(keys)
    }
}

//! The states of a view's keys: locked, read and written without plans, because every append waits for it.
//!
//! States are read as of now rather than through the transaction's snapshot: a state is the result of all stored events
//! of its key, not of those that one transaction can see. (A transaction at REPEATABLE READ that has met a change it
//! cannot see fails when it writes the row.) No predicate locks are taken, so SERIALIZABLE transactions do not conflict
//! over states.
//!
//! While the table has a second index or a trigger, which REINDEX CONCURRENTLY and pg_repack add, states are written by
//! statements, which serve those.
//!
//! Must hold: keys are locked in ascending order; a state is written only under its lock, or if it is still the one
//! that was read; the command counter is incremented after writing, so that a nested statement can write the same
//! states again.
//!
//! Unsafe: PostgreSQL's access methods.

use crate::catalog;
use crate::error::{Result, internal};
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::boundary::try_pg;
use crate::pg::datum::{bytes_of, varlena};
use crate::pg::scan::key as scan_key;
use crate::view::primary_key_table::PrimaryKeyTable;
use crate::view::write::Changed;
use pgrx::pg_sys::{self, Datum};
use std::collections::HashMap;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn CommandCounterIncrement();
}

/// Columns of gundb.view_state, counted from 0.
const VIEW: usize = 0;
const KEY: usize = 1;
const STATE: usize = 2;

/// Treatment of a key that another transaction holds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Busy {
    /// Wait for the key.
    Awaited,
    /// Skip the key.
    Left,
}

/// The outcome of locking a key.
enum Lock {
    Held(Vec<u8>),
    Missing,
    Busy,
}

/// The states of one view, with their table open.
pub struct States {
    number: i32,
    table: PrimaryKeyTable,
    /// The positions of the locked states.
    places: HashMap<Vec<u8>, pg_sys::ItemPointerData>,
}

impl States {
    pub fn open(number: i32) -> Result<States> {
        let table = PrimaryKeyTable::open(catalog::extension()?.view_state, None)?;
        Ok(States { number, table, places: HashMap::new() })
    }

    /// Reads the state of a key without locking it, so [`States::replace`] may fail.
    pub fn read(&mut self, key: &[u8]) -> Result<Option<Vec<u8>>> {
        if !self.find(key)? {
            return Ok(None);
        }
        // SAFETY: the slot holds a state.
        unsafe { self.state().map(|state| Some(state.to_vec())) }
    }

    /// Returns whether states can be written without statements, and so by [`States::replace`].
    pub fn are_plain(&self) -> bool {
        self.table.is_plain
    }

    /// Replaces the state that was read last; waits for whoever holds it. Returns false if it has changed meanwhile.
    pub fn replace(&mut self, key: &[u8], state: &[u8]) -> Result<bool> {
        // SAFETY: the slot holds the state that was read.
        unsafe { self.put((*self.table.slot).tts_tid, key, state) }
    }

    /// Returns the state in the slot.
    unsafe fn state(&self) -> Result<&[u8]> {
        let mut null = false;
        // SAFETY: the slot holds a row of the table.
        let state = unsafe { pg_sys::slot_getattr(self.table.slot, (STATE + 1) as i32, &mut null) };
        match null {
            true => Err(internal("a view's state is NULL")),
            // SAFETY: a bytea.
            false => Ok(unsafe { bytes_of(state) }),
        }
    }

    /// Locks the states of keys, which must ascend, until the end of the transaction, and returns them. Missing ones
    /// are created empty. Busy keys that are skipped are not returned.
    pub fn lock(&mut self, keys: &[&[u8]], busy: Busy) -> Result<HashMap<Vec<u8>, Vec<u8>>> {
        let mut found = HashMap::with_capacity(keys.len());
        let mut missing = keys.to_vec();
        // Other sessions may create some meanwhile, and delete those that are empty.
        for _ in 0..100 {
            let mut still_missing = Vec::new();
            for key in missing {
                match self.lock_one(key, busy)? {
                    Lock::Held(state) => drop(found.insert(key.to_vec(), state)),
                    Lock::Missing => still_missing.push(key),
                    Lock::Busy => {}
                }
            }
            if still_missing.is_empty() {
                return Ok(found);
            }
            match busy {
                Busy::Awaited => catalog::make_states(self.number, &still_missing)?,
                Busy::Left => {
                    let mut made = Vec::with_capacity(still_missing.len());
                    for key in still_missing {
                        if self.make_unless_busy(key)? {
                            made.push(key);
                        }
                    }
                    still_missing = made;
                }
            }
            missing = still_missing;
        }
        for key in missing {
            match self.lock_one(key, busy)? {
                Lock::Held(state) => drop(found.insert(key.to_vec(), state)),
                Lock::Busy => {}
                Lock::Missing => return Err(internal("a view's state is gone: was the view dropped?")),
            }
        }
        Ok(found)
    }

    /// Creates an empty state, unless another transaction is creating it or has just done so. The index is checked
    /// without waiting: a conflicting entry only means that there may be another state, and the new row is deleted
    /// again.
    fn make_unless_busy(&mut self, key: &[u8]) -> Result<bool> {
        if !self.table.is_plain {
            // A statement waits for whoever is creating the same state, so limit the wait.
            return Ok(attempt(LockTimeout::Short, || catalog::make_states(self.number, &[key]))?.is_ok());
        }
        // SAFETY: the relation and its one index are open; the row has the table's columns.
        unsafe {
            let mut values = [Datum::from(self.number), varlena(key), varlena(&[])];
            let mut nulls = [false; 3];
            let PrimaryKeyTable { relation, index, .. } = self.table;
            let tuple = pg_sys::heap_form_tuple((*relation).rd_att, values.as_mut_ptr(), nulls.as_mut_ptr());
            pg_sys::simple_heap_insert(relation, tuple);
            let info = pg_sys::BuildIndexInfo(index);
            let made = pg_sys::index_insert(
                index,
                values.as_mut_ptr(),
                nulls.as_mut_ptr(),
                &raw mut (*tuple).t_self,
                relation,
                pg_sys::IndexUniqueCheck::UNIQUE_CHECK_PARTIAL,
                false,
                info,
            );
            if !made {
                pg_sys::CommandCounterIncrement();
                pg_sys::simple_heap_delete(relation, &raw mut (*tuple).t_self);
            }
            pg_sys::CommandCounterIncrement();
            Ok(made)
        }
    }

    fn lock_one(&mut self, key: &[u8], busy: Busy) -> Result<Lock> {
        if !self.find(key)? {
            return Ok(Lock::Missing);
        }
        let policy = match busy {
            Busy::Awaited => pg_sys::LockWaitPolicy::LockWaitBlock,
            Busy::Left => pg_sys::LockWaitPolicy::LockWaitSkip,
        };
        match self.table.lock(policy)? {
            pg_sys::TM_Result::TM_Ok => {}
            pg_sys::TM_Result::TM_Deleted => return Ok(Lock::Missing),
            pg_sys::TM_Result::TM_WouldBlock => return Ok(Lock::Busy),
            other => return Err(internal(format!("a view's state could not be locked ({other})"))),
        }
        // SAFETY: the slot holds the state that was locked.
        unsafe {
            let state = self.state()?.to_vec();
            self.places.insert(key.to_vec(), (*self.table.slot).tts_tid);
            Ok(Lock::Held(state))
        }
    }

    /// Loads the current state of a key into the slot. Returns whether there is one.
    fn find(&mut self, key: &[u8]) -> Result<bool> {
        let equal = pg_sys::BTEqualStrategyNumber as u16;
        // SAFETY: the index is over (view, key).
        unsafe {
            let mut conditions = [
                scan_key(VIEW, equal, pg_sys::F_INT4EQ, Datum::from(self.number)),
                scan_key(KEY, equal, pg_sys::F_BYTEAEQ, varlena(key)),
            ];
            self.table.find(&mut conditions)
        }
    }

    /// Stores the states of locked keys.
    pub fn store(&mut self, states: &[Changed]) -> Result<()> {
        if states.is_empty() {
            return Ok(());
        }
        states.iter().try_for_each(|changed| changed.notes.store(self.number, &changed.key, false))?;
        if !self.table.is_plain {
            let states = states.iter().map(|changed| (changed.key.as_slice(), changed.state.as_slice()));
            return catalog::replace_states(self.number, &states.collect::<Vec<_>>());
        }
        for Changed { key, state, .. } in states {
            let place = *self.places.get(key).ok_or_else(|| internal("a view's state was not locked"))?;
            // SAFETY: the version that was locked.
            if !unsafe { self.put(place, key, state)? } {
                return Err(internal("a view's state changed while it was locked"));
            }
        }
        // SAFETY: outside of any scan.
        try_pg(|| unsafe { CommandCounterIncrement() })
    }

    unsafe fn put(&mut self, place: pg_sys::ItemPointerData, key: &[u8], state: &[u8]) -> Result<bool> {
        let mut values = [Datum::from(self.number), varlena(key), varlena(state)];
        let mut nulls = [false; 3];
        // SAFETY: the relation is open, and the tuple has its columns.
        unsafe {
            let descriptor = (*self.table.relation).rd_att;
            let tuple = pg_sys::heap_form_tuple(descriptor, values.as_mut_ptr(), nulls.as_mut_ptr());
            self.table.replace(place, tuple, &values.map(Some)[..STATE])
        }
    }
}

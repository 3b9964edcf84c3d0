//! The seqs at which this backend has last found the heads of lanes.
//!
//! A hint only says where to look first, so a stale one costs a second scan and nothing has to invalidate it.

use gundb_core::{Lane, Seq};
use pgrx::pg_sys::Oid;
use std::cell::RefCell;
use std::collections::BTreeMap;

/// Number of hints from which on they are all dropped.
const HINTS_MAX: usize = 4_096;

thread_local! {
    static HINTS: RefCell<BTreeMap<(u32, Lane), Seq>> = const { RefCell::new(BTreeMap::new()) };
}

pub fn get(table: Oid, lane: Lane) -> Option<Seq> {
    HINTS.with_borrow(|hints| hints.get(&(table.to_u32(), lane)).copied())
}

pub fn put(table: Oid, lane: Lane, seq: Seq) {
    HINTS.with_borrow_mut(|hints| {
        if hints.len() >= HINTS_MAX {
            hints.clear();
        }
        hints.insert((table.to_u32(), lane), seq);
    });
}

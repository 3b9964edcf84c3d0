//! Fetches rows of a lane for a reader by an index scan, where a SELECT would return the same.
//!
//! Unsafe: PostgreSQL's access methods.

use crate::error::Result;
use crate::log::query::{Query, Selected, at};
use crate::pg::datum::bytes_of;
use crate::pg::relation::{self, may_bypass_executor, with_table};
use crate::pg::scan::{Scan, Visibility, column};
use gundb_core::LaneKey;
use pgrx::pg_sys::{self, Datum, Oid};
use std::ops::RangeInclusive;

// Unguarded binding: it is called once per event, and raises an error only for a damaged row.
unsafe extern "C-unwind" {
    fn heap_deform_tuple(tuple: pg_sys::HeapTuple, descriptor: pg_sys::TupleDesc, values: *mut Datum, nulls: *mut bool);
}

/// Returns whether the rows of a query can be scanned. Transactions over several streams need a join.
pub fn can_scan(query: &Query) -> Result<bool> {
    let [stream] = query.streams.as_slice() else { return Ok(false) };
    if !may_bypass_executor(stream.table, pg_sys::ACL_SELECT) {
        return Ok(false);
    }
    // SAFETY: the relation is open. Its lock keeps the answer true.
    with_table(stream.table, |relation| Ok(unsafe { !(*(*relation).rd_rel).relrowsecurity }))
}

/// Returns rows of a lane in the active snapshot. Each has a tuple of its own in the current memory context.
pub fn scan(query: &Query, table: Oid, lane: &LaneKey, seqs: RangeInclusive<u64>) -> Result<Vec<Selected>> {
    pgrx::check_for_interrupts();
    let mut rows = Vec::with_capacity(seqs.size_hint().0);
    // SAFETY: the relation is open for as long as the scan, and begins with the columns of an event.
    with_table(table, |relation| unsafe {
        let descriptor = (*relation).rd_att;
        let count = (*descriptor).natts as usize;
        let (mut values, mut nulls) = (vec![Datum::null(); count], vec![true; count]);
        let mut scan = Scan::begin(relation, relation::primary_key(relation)?, Visibility::Snapshot)?;
        scan.copy_rows(&lane.site, lane.lane, seqs, |tuple| {
            heap_deform_tuple(tuple, descriptor, values.as_mut_ptr(), nulls.as_mut_ptr());
            let mut row = Selected::of_tuple(tuple);
            for (to, from) in COLUMNS {
                (row.values[to], row.nulls[to]) = (values[from], nulls[from]);
            }
            row.values[at::IS_WANTED] = is_wanted(query, &row).into();
            rows.push(row);
        })
    })?;
    Ok(rows)
}

/// Positions of the columns in a selected row, and in the table.
const COLUMNS: [(usize, usize); 8] = [
    (at::SEQ, column::SEQ),
    (at::HLC, column::HLC),
    (at::XACT, column::XACT),
    (at::ID, column::ID),
    (at::TYPE, column::TYPE),
    (at::KEY, column::KEY),
    (at::DATA, column::DATA),
    (at::META, column::META),
];

/// Evaluates [`crate::log::query::FILTER`].
fn is_wanted(query: &Query, row: &Selected) -> bool {
    // SAFETY: columns of type text.
    let is = |at: usize, text: &str| !row.nulls[at] && unsafe { bytes_of(row.values[at]) } == text.as_bytes();
    query.types.as_ref().is_none_or(|types| types.iter().any(|kind| is(at::TYPE, kind)))
        && query.key.as_ref().is_none_or(|key| is(at::KEY, key))
}

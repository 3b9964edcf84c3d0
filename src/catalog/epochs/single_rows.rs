//! Writes single rows of `gundb.epoch` [directly](crate::catalog::direct). Each delivery inserts one and deletes one.
//!
//! Unsafe: the types of columns.

use crate::catalog::direct::DirectTable;
use crate::catalog::lookup;
use crate::error::Result;
use crate::pg::datum;
use gundb_core::{Clock, Epoch, Hlc};
use pgrx::pg_sys::{self, Datum};

/// Runs `write` with the table, whose columns are site, run, number, clock, since and base.
fn with_table(write: impl FnOnce(&DirectTable<6, 2>) -> Result<()>) -> Result<bool> {
    DirectTable::with("epoch", ["epoch_number", "epoch_since"], write)
}

/// Inserts the row of an epoch. Returns false if a statement must do that.
pub fn insert(epoch: &Epoch, clock: &Clock, since: Option<Hlc>, base: Option<u64>) -> Result<bool> {
    with_table(|table| {
        let (site, run, number) =
            (datum::fixed(epoch.site.0.as_bytes()), epoch.run.number().into(), epoch.number.into());
        let since = since.map(|since| Datum::from(datum::to_stored(since.to_bits())));
        let clock = datum::varlena(&clock.encode());
        let [by_number, by_since] = table.indexes;
        // SAFETY: the columns of the table, and the keys of its indexes.
        unsafe {
            let row = table.insert([Some(site), Some(run), Some(number), Some(clock), since, base.map(Datum::from)])?;
            table.enter(by_number, [([site, run, number], row)]);
            if let Some(since) = since {
                table.enter(by_since, [([since, number], row)]);
            }
        }
        Ok(())
    })
}

/// Deletes an epoch in the active snapshot, unless it began before `since`. It must be one of the last of this run,
/// which only the holder of the lock on epochs deletes. Returns false if a statement must do that.
pub fn delete(epoch: &Epoch, since: Hlc) -> Result<bool> {
    // SAFETY: the columns of the table and its index.
    with_table(|table| unsafe {
        lookup::each_with_tid(("epoch", "epoch_number"), numbers(epoch, epoch.number), |row, [_, _, _, _, began]| {
            let is_late = began.is_some_and(|began| datum::stored_hlc(began.value() as i64) >= since);
            if is_late { table.delete(row) } else { Ok(()) }
        })
    })
}

/// Returns the conditions for the epochs of a run, from one up to a number.
pub fn numbers(first: &Epoch, last: u64) -> Vec<pg_sys::ScanKeyData> {
    let run = first.run.number() as i64;
    let mut conditions = vec![lookup::is_site(0, &first.site)];
    conditions.extend(lookup::is_between(1, run, run));
    conditions.extend(lookup::is_between(2, first.number as i64, last as i64));
    conditions
}

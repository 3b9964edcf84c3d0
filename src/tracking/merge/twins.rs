//! The facts by which [`gundb_core::tracked::twins`] tells that deleting one row of a clash loses nothing.
//!
//! A child that arrives later for the deleted row is told as an orphan, and a change of that row as a clash.

use crate::catalog;
use crate::error::{Failure, Result};
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::scan::EventScan;
use crate::pg::spi;
use crate::tracking::past::forget::values_of_key;
use crate::tracking::past::histories::{Histories, History};
use crate::tracking::table::Tracked;
use crate::view::contexts::Contexts;
use gundb_core::tracked::twins::{self, TwinColumns, TwinFacts};
use pgrx::pg_sys;

/// Returns true if the row with the first key says nothing that the other does not, and no row refers to it.
pub fn are_twins(histories: &Histories, loser: &str, winner: &str) -> Result<bool> {
    let tracked = histories.tracked;
    let columns = TwinColumns {
        key: tracked.key.iter().map(|number| tracked.columns[*number].property.as_str()).collect(),
        names: tracked.value_columns().map(|column| column.name.as_str()).collect(),
        has_merging: tracked.value_columns().any(|column| column.is_sum || column.is_crdt),
        has_excluded: !tracked.declarations.choices().exclude.is_empty(),
    };
    twins::are_twins(&Rows(histories), &columns, loser, winner)
}

struct Rows<'a>(&'a Histories<'a>);

impl TwinFacts for Rows<'_> {
    type Causality = Contexts;
    type Error = Failure;

    fn history(&self, key: &str) -> Result<History<'_>> {
        self.0.of(key)
    }

    fn has_made_up_key(&self) -> Result<bool> {
        let tracked = self.0.tracked;
        let [only] = tracked.key[..] else { return Ok(false) };
        let column = &tracked.columns[only];
        Ok(!tracked.references().contains(&column.place)
            && (column.base.0 == pg_sys::UUIDOID
                || catalog::sequences_of(tracked.table)?.iter().any(|sequence| sequence.column == column.name)))
    }

    fn has_come_with_more(&self, key: &str) -> Result<bool> {
        let mut has_more = self.0.tracked.scoping().is_some();
        self.0.walk(EventScan::Key { index: self.0.by_key, key }, |event| {
            has_more = has_more || catalog::span(&event.mark.site, event.xact)?.is_some();
            Ok(())
        })?;
        Ok(has_more)
    }

    fn has_children(&self, key: &str) -> Result<Option<bool>> {
        Ok(attempt(LockTimeout::Short, || has_children(self.0.tracked, key))?.ok())
    }
}

fn has_children(tracked: &Tracked, key: &str) -> Result<bool> {
    let row = [values_of_key(tracked, key)?];
    spi::with_latest_snapshot(|| {
        for foreign_key in catalog::foreign_keys_to(tracked.table)? {
            if !spi::as_table_owner(foreign_key.child, || foreign_key.referred(&row))?.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    })
}

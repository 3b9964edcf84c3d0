//! Histories of other sites that have been received, and that the worker is about to store.
//!
//! A transaction that begins tables waits here until the worker has created their streams, sixteen at a time. A call
//! right after `sync_now` or an import would otherwise find no history, and leave all tables to the worker.

use crate::catalog::{self, OutstandingStep, SchemaNote, SchemaTable};
use crate::error::Result;
use crate::log::run;
use crate::pg::spi;
use crate::replication::status::wait_until;
use crate::tracking::table::declarations::{Declarations, stream_for};

/// Maximum time without a new stream. The worker may be busy, or need a lock that this transaction holds.
const PATIENCE_MS: i64 = 3_000;

/// Waits until the histories of these tables are stored, for as long as the worker makes progress.
pub fn await_histories<'a>(tables: impl Iterator<Item = &'a SchemaTable>) -> Result<()> {
    // What waits for a step of the schema cannot come while this one runs.
    if OutstandingStep::read()?.is_some_and(|step| step.blocks(run::now_ms())) {
        return Ok(());
    }
    for table in tables {
        if !catalog::staged_left()?.is_any {
            break;
        }
        let stream = stream_for(catalog::stream_name_of_table(table.oid)?)?;
        let is_stored = || Ok(Declarations::read(&stream)?.origins().next().is_some());
        while !is_stored()? && catalog::tracked_at(&stream)?.is_some() {
            let before = stream_count()?;
            if !wait_until(PATIENCE_MS, is_stored)? && stream_count()? == before {
                return Ok(());
            }
        }
    }
    Ok(())
}

fn stream_count() -> Result<usize> {
    Ok(spi::with_latest_snapshot(catalog::streams)?.len())
}

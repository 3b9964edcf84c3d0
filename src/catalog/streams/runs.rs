//! Runs of this site, the stored clock mark, and multi-stream transactions.

use crate::catalog::query::Query;
use crate::catalog::{Feature, clock_arg, hlc_arg, own_table, while_locked};
use crate::error::{Result, internal};
use crate::pg::datum::{stored_hlc, to_stored};
use crate::pg::spi::{self, Mode, Row, arg};
use crate::state::shared::{self, Running};
use gundb_core::{Clock, Hlc, Run, SiteId};
use pgrx::pg_sys;
use std::collections::BTreeSet;

/// Returns this site and its last recorded run.
pub fn last_run() -> Result<Option<(SiteId, Run)>> {
    let statement = "SELECT site, run FROM gundb.own_run ORDER BY started DESC LIMIT 1";
    Query::owner(Mode::Read).as_of_now().first(statement, &[], |row| row.site(1).zip(row.run(2)))
}

/// Writes the run's record and its epoch 0. Duplicates are harmless, because all are equal and readers use one.
///
/// Without a clock, the epoch is left to a later transaction.
pub fn record_run(running: &Running, clock: Option<&Clock>) -> Result<()> {
    let started = hlc_arg(running.started)?;
    let signs = if Feature::Signatures.is_installed() { ", true" } else { "" };
    let site = arg::uuid(&running.site);
    let run = arg::int8(running.run as i64);
    let statement = format!("INSERT INTO gundb.own_run VALUES ($1, $2, nullif($3, 0), $4{signs})");
    Query::owner(Mode::Write).run(&statement, &[site, run, arg::int8(running.previous as i64), started])?;
    let Some(clock) = clock else { return Ok(()) };
    let statement = "INSERT INTO gundb.epoch (site, run, number, clock, since) VALUES ($1, $2, 0, $3, $4)";
    Query::owner(Mode::Write).run(statement, &[site, run, clock_arg(clock)?, started])
}

/// Returns the runs of this site in this transaction's snapshot.
pub fn own_runs() -> Result<BTreeSet<(SiteId, Run)>> {
    Query::owner(Mode::Read)
        .collect("SELECT DISTINCT site, run FROM gundb.own_run", &[], |row| row.site(1).zip(row.run(2)))
}

/// Returns the stored high-water mark of the hybrid logical clock.
pub fn stored_mark() -> Result<Hlc> {
    let mark = Query::owner(Mode::Read)
        .value("SELECT last_value FROM gundb.hlc_mark", &[], Row::int8)?
        .ok_or_else(|| internal("gundb.hlc_mark is empty"))?;
    Ok(stored_hlc(mark))
}

/// Stores a high-water mark unless a greater one is stored. The change is WAL-logged and survives a rollback.
pub fn store_mark(mark: Hlc) -> Result<()> {
    let sequence = own_table("hlc_mark")?.ok_or_else(|| internal("gundb.hlc_mark is gone"))?;
    // The lock prevents writes between reading and writing the mark. It conflicts only with itself and is held briefly.
    while_locked(sequence, pg_sys::ShareUpdateExclusiveLock, || {
        let statement = "SELECT pg_catalog.setval('gundb.hlc_mark', $1) FROM gundb.hlc_mark WHERE last_value < $1";
        Query::owner(Mode::Write).run(statement, &[arg::int8(to_stored(mark.to_bits()))])
    })
}

/// Returns this site, if it ever had a run.
pub fn site_if_any() -> Result<Option<SiteId>> {
    match shared::database()?.site() {
        Some(site) => Ok(Some(site)),
        None => Ok(last_run()?.map(|(site, _)| site)),
    }
}

/// Returns this site and its former identities, as of now.
pub fn own_sites() -> Result<std::collections::BTreeSet<SiteId>> {
    spi::with_latest_snapshot(|| Ok(own_runs()?.into_iter().map(|(site, _)| site).chain(site_if_any()?).collect()))
}

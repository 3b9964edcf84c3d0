//! Runs of this site, the stored clock mark, and multi-stream transactions.

use crate::catalog::{Feature, clock_arg, hlc_arg, own_table, while_locked};
use crate::error::{Result, internal};
use crate::pg::datum::{stored_hlc, to_stored};
use crate::pg::spi::{self, Mode, Row, arg, as_owner};
use crate::state::shared::{self, Running};
use gundb_core::{Clock, Hlc, Run, SiteId};
use pgrx::pg_sys;
use std::collections::BTreeSet;
use uuid::Uuid;

/// Returns this site and its last recorded run.
pub fn last_run() -> Result<Option<(SiteId, Run)>> {
    as_owner(|| {
        spi::with_latest_snapshot(|| {
            spi::connect(|spi| {
                let rows =
                    spi.run("SELECT site, run FROM gundb.own_run ORDER BY started DESC LIMIT 1", &[], Mode::Read, 1)?;
                let Some(row) = rows.first() else { return Ok(None) };
                let (Some(site), Some(run)) = (row.uuid(1), row.int8(2).and_then(|run| Run::new(run as u64))) else {
                    return Err(internal("gundb.own_run holds a damaged row"));
                };
                Ok(Some((SiteId(Uuid::from_bytes(site)), run)))
            })
        })
    })
}

/// Writes the run's record and its epoch 0. Duplicates are harmless, because all are equal and readers use one.
///
/// Without a clock, the epoch is left to a later transaction.
pub fn record_run(running: &Running, clock: Option<&Clock>) -> Result<()> {
    as_owner(|| {
        let started = hlc_arg(running.started)?;
        let signs = if Feature::Signatures.is_installed() { ", true" } else { "" };
        spi::connect(|spi| {
            spi.run(
                &format!("INSERT INTO gundb.own_run VALUES ($1, $2, nullif($3, 0), $4{signs})"),
                &[arg::uuid(&running.site), arg::int8(running.run as i64), arg::int8(running.previous as i64), started],
                Mode::Write,
                0,
            )?;
            let Some(clock) = clock else { return Ok(()) };
            let clock = clock_arg(clock)?;
            spi.run(
                "INSERT INTO gundb.epoch (site, run, number, clock, since) VALUES ($1, $2, 0, $3, $4)",
                &[arg::uuid(&running.site), arg::int8(running.run as i64), clock, started],
                Mode::Write,
                0,
            )?;
            Ok(())
        })
    })
}

/// Returns the runs of this site in this transaction's snapshot.
pub fn own_runs() -> Result<BTreeSet<(SiteId, Run)>> {
    as_owner(|| {
        spi::connect(|spi| {
            let rows = spi.run("SELECT DISTINCT site, run FROM gundb.own_run", &[], Mode::Read, 0)?;
            let run = |row: Row| {
                let run = row.int8(2).and_then(|run| Run::new(run as u64));
                row.uuid(1).zip(run).map(|(site, run)| (SiteId(Uuid::from_bytes(site)), run))
            };
            Ok(rows.iter().filter_map(run).collect())
        })
    })
}

/// Returns the stored high-water mark of the hybrid logical clock.
pub fn stored_mark() -> Result<Hlc> {
    as_owner(|| {
        spi::connect(|spi| {
            let rows = spi.run("SELECT last_value FROM gundb.hlc_mark", &[], Mode::Read, 1)?;
            let mark = rows.first().and_then(|row| row.int8(1)).ok_or_else(|| internal("gundb.hlc_mark is empty"))?;
            Ok(stored_hlc(mark))
        })
    })
}

/// Stores a high-water mark unless a greater one is stored. The change is WAL-logged and survives a rollback.
pub fn store_mark(mark: Hlc) -> Result<()> {
    let sequence = own_table("hlc_mark")?.ok_or_else(|| internal("gundb.hlc_mark is gone"))?;
    // The lock prevents writes between reading and writing the mark. It conflicts only with itself and is held briefly.
    while_locked(sequence, pg_sys::ShareUpdateExclusiveLock, || {
        as_owner(|| {
            spi::connect(|spi| {
                spi.run(
                    "SELECT pg_catalog.setval('gundb.hlc_mark', $1) FROM gundb.hlc_mark WHERE last_value < $1",
                    &[arg::int8(to_stored(mark.to_bits()))],
                    Mode::Write,
                    0,
                )
                .map(drop)
            })
        })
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

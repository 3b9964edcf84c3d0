//! Older epochs, packed into blocks in `gundb.epoch_block`.
//!
//! Must hold: an epoch to which a row of `gundb.epoch` adds is kept.

use crate::catalog::argument::{hlcs, int8s, uuids};
use crate::catalog::epochs::baselines::BaselineTable;
use crate::catalog::epochs::recent::{base_clock, epoch, incomplete, run_of};
use crate::catalog::query::{ALL_ROWS, Query};
use crate::catalog::{Feature, extension, hlc_arg};
use crate::error::{Result, internal};
use crate::pg::datum;
use crate::pg::spi::{self, Arg, Mode, Row, Rows, Spi, arg};
use gundb_core::epochs::{EpochBlock, StoredEpoch, pack, repack};
use gundb_core::{Clock, DecodeError, Epoch, EpochRecord, Hlc, Run, SiteId};
use pgrx::pg_sys;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum epochs packed in one transaction, and maximum bytes of their clocks. With ten thousand devices a clock takes
/// half a megabyte.
const PACKED_MAX: i64 = 1_000;
const PACKED_BYTES_MAX: i64 = 2_000_000;
/// Number of epochs of a run that are not packed, since transactions that apply events read and delete them.
const RECENT: i64 = 8;
/// Bytes of a row's clock from which on its run is packed once it has ended, and maximum such runs in one transaction.
const LARGE_BYTES_MIN: i64 = 1_024;
const ENDED_MAX: i64 = 16;

/// Maximum blocks thinned in one transaction.
const THINNED_MAX: i64 = 20;

/// Returns those of the epochs that are packed.
pub(in crate::catalog) fn packed_epochs(wanted: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>> {
    if wanted.is_empty() || !Feature::EpochBlocks.is_installed() {
        return Ok(Vec::new());
    }
    let statement = "SELECT b.number, b.clock, b.since, b.later, b.site, b.run
           FROM (SELECT DISTINCT w.site, w.run, (SELECT n.number FROM gundb.epoch_block n
                                                  WHERE n.site = w.site AND n.run = w.run AND n.number <= w.number
                                                  ORDER BY n.number DESC LIMIT 1) AS number
                   FROM unnest($1, $2, $3) AS w (site, run, number)) AS wanted
           JOIN gundb.epoch_block b ON b.site = wanted.site AND b.run = wanted.run AND b.number = wanted.number";
    Query::owner(Mode::Read).with_rows(statement, || epoch_args(wanted), ALL_ROWS, |rows| find_in_blocks(rows, wanted))
}

fn find_in_blocks(rows: &Rows, wanted: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>> {
    let mut of_run: BTreeMap<(SiteId, Run), BTreeSet<u64>> = BTreeMap::new();
    for Epoch { site, run, number } in wanted {
        of_run.entry((*site, *run)).or_default().insert(*number);
    }
    let mut found = Vec::new();
    for row in rows.iter() {
        let (site, run) = run_of(row, 5)?;
        let numbers = of_run.get(&(site, run)).ok_or_else(incomplete)?;
        let epochs = block(row, Mode::Read)?.find(numbers).map_err(damaged)?;
        let record = |StoredEpoch { number, clock, .. }| EpochRecord { epoch: Epoch { site, run, number }, clock };
        found.extend(epochs.into_iter().map(record));
    }
    Ok(found)
}

/// Returns this site's blocks before and after a stamp.
pub(in crate::catalog) fn blocks_around(stamp: Hlc) -> Result<Vec<EpochBlock>> {
    let statement =
        "(SELECT number, clock, since, later FROM gundb.epoch_block WHERE since < $1 ORDER BY since DESC LIMIT 1)
         UNION ALL
         (SELECT number, clock, since, later FROM gundb.epoch_block WHERE since >= $1 ORDER BY since LIMIT 1)";
    Query::owner(Mode::Read)
        .needs(Feature::EpochBlocks)
        .try_rows(statement, &[hlc_arg(stamp)?], |row| block(row, Mode::Read))
}

/// Packs some epochs of a run that has at least `rows_min` rows, or else of runs that have ended. Returns false if
/// there is no such run. Only one transaction may pack at a time.
pub fn pack_epochs(rows_min: i64) -> Result<bool> {
    if !Feature::EpochBlocks.is_installed() {
        return Ok(false);
    }
    spi::connect(|spi| {
        // Reads one row for each run, and `rows_min` rows of the first run with enough.
        let rows = spi.run(
            "WITH RECURSIVE runs AS (
                 (SELECT site, run FROM gundb.epoch ORDER BY site, run LIMIT 1)
                 UNION ALL
                 SELECT next.site, next.run
                   FROM runs r, LATERAL (SELECT e.site, e.run FROM gundb.epoch e WHERE (e.site, e.run) > (r.site, r.run)
                                          ORDER BY e.site, e.run LIMIT 1) AS next)
             SELECT first.number, NULL, r.site, r.run, recent.number
               FROM runs r,
                    LATERAL (SELECT e.number FROM gundb.epoch e WHERE e.site = r.site AND e.run = r.run
                              ORDER BY e.number LIMIT 1) AS first,
                    LATERAL (SELECT FROM gundb.epoch e WHERE e.site = r.site AND e.run = r.run
                              ORDER BY e.number OFFSET $1 LIMIT 1) AS enough,
                    LATERAL (SELECT e.number FROM gundb.epoch e WHERE e.site = r.site AND e.run = r.run
                              ORDER BY e.number DESC OFFSET $2 LIMIT 1) AS recent
              WHERE first.number < recent.number LIMIT 1",
            &[arg::int8(rows_min + RECENT - 1), arg::int8(RECENT - 1)],
            Mode::Latest,
            1,
        )?;
        let Some(row) = rows.first() else { return pack_ended_runs(spi) };
        let recent = row.int8(5).ok_or_else(incomplete)?;
        pack_run(spi, epoch(row)?, recent - 1)?;
        Ok(true)
    })
}

/// Packs some runs of other sites that have large clocks, with their last epochs. Returns false if there are none.
///
/// Run numbers are random, so the run that last got a row counts as its site's present one. If that is wrong, as it may
/// be after a restore, the next epoch of the present run is stored whole.
fn pack_ended_runs(spi: &Spi) -> Result<bool> {
    if !Feature::EpochBaselines.is_installed() {
        return Ok(false);
    }
    let runs = spi.run(
        "SELECT first, NULL, site, run, last
           FROM (SELECT site, run, min(number) AS first, max(number) AS last, max(pg_column_size(clock)) AS bytes,
                        row_number() OVER (PARTITION BY site ORDER BY min(age(xmin)), max(pg_column_size(clock)) DESC) AS place
                   FROM gundb.epoch GROUP BY site, run HAVING count(since) = 0) AS runs
          WHERE place > 1 AND bytes >= $1 ORDER BY bytes LIMIT $2",
        &[arg::int8(LARGE_BYTES_MIN), arg::int8(ENDED_MAX)],
        Mode::Latest,
        0,
    )?;
    for row in runs.iter() {
        let (first, last) = (epoch(row)?, row.int8(5).ok_or_else(incomplete)?);
        spi::connect(|spi| pack_run(spi, first, last))?;
    }
    Ok(!runs.is_empty())
}

/// Packs epochs of a run from its first row through `last`, together with the preceding block, and stops at the next
/// block.
fn pack_run(spi: &Spi, of_run: Epoch, last: i64) -> Result<()> {
    let (site, run, first) = (arg::site(of_run.site), arg::int8(of_run.run.number() as i64), of_run.number as i64);
    let base = if Feature::EpochBases.is_installed() { "base" } else { "NULL::pg_catalog.int8" };
    let rows = spi.run(
        "SELECT number, clock, since, later FROM gundb.epoch_block WHERE site = $1 AND run = $2 AND number <= $3
          ORDER BY number DESC LIMIT 1",
        &[site, run, arg::int8(first)],
        Mode::Latest,
        1,
    )?;
    let before = rows.first().map(|row| block(row, Mode::Latest)).transpose()?;
    let taken = spi.run(
        &format!("DELETE FROM gundb.epoch WHERE ctid = ANY (ARRAY(
             SELECT batch.ctid
               FROM (SELECT e.ctid, row_number() OVER running AS place, sum(pg_column_size(e.clock)) OVER running AS bytes
                       FROM gundb.epoch e
                      WHERE e.site = $1 AND e.run = $2
                        AND e.number <= least($4, (SELECT min(b.number) - 1 FROM gundb.epoch_block b
                                                    WHERE b.site = $1 AND b.run = $2 AND b.number > $3))
                     WINDOW running AS (ORDER BY e.number ROWS UNBOUNDED PRECEDING)
                      ORDER BY e.number LIMIT $5) AS batch
              WHERE batch.place = 1 OR batch.bytes <= $6))
         RETURNING number, clock, since, ''::pg_catalog.bytea, {base}"),
        &[site, run, arg::int8(first), arg::int8(last), arg::int8(PACKED_MAX), arg::int8(PACKED_BYTES_MAX)],
        Mode::Latest,
        0,
    )?;
    let taken = taken.iter().map(|row| Ok((block(row, Mode::Latest)?.first, row.int8(5))));
    let epochs = made_whole(of_run, taken.collect::<Result<_>>()?)?;
    let mut blocks = match before.clone() {
        Some(before) => before.with_epochs(epochs).map_err(damaged)?,
        None => pack(epochs),
    };
    if let Some(before) = before {
        // A full block remains unchanged.
        if blocks.first() == Some(&before) {
            blocks.remove(0);
        } else {
            spi.run(
                "DELETE FROM gundb.epoch_block WHERE site = $1 AND run = $2 AND number = $3",
                &[site, run, arg::int8(before.first.number as i64)],
                Mode::Latest,
                0,
            )?;
        }
    }
    spi.run(
        "INSERT INTO gundb.epoch_block (site, run, number, clock, since, later)
         SELECT $1, $2, number, clock, since, later FROM unnest($3, $4, $5, $6) AS new (number, clock, since, later)",
        &block_args([site, run], &blocks)?,
        Mode::Latest,
        0,
    )
    .map(drop)
}

/// Completes the clocks of a run's first rows, each with the number of its base. A base is among them, or packed.
fn made_whole(of_run: Epoch, mut rows: Vec<(StoredEpoch, Option<i64>)>) -> Result<Vec<StoredEpoch>> {
    rows.sort_by_key(|(epoch, _)| epoch.number);
    let mut clocks = BTreeMap::<u64, Clock>::new();
    for (epoch, base) in &mut rows {
        if let Some(number) = base.map(|base| base as u64) {
            let packed = || spi::with_latest_snapshot(|| base_clock(Epoch { number, ..of_run }));
            let base = clocks.get(&number).cloned().map_or_else(packed, Ok)?;
            epoch.clock = base.join(&epoch.clock);
            clocks.insert(number, base);
        }
        clocks.insert(epoch.number, epoch.clock.clone());
    }
    Ok(rows.into_iter().map(|(epoch, _)| epoch).collect())
}

/// Packed epochs of a run that are old enough to be thinned.
pub struct OldEpochs {
    pub site: SiteId,
    pub run: Run,
    pub blocks: Vec<EpochBlock>,
    /// Numbers of the epochs, with the stamps at which they began.
    pub beginnings: Vec<(u64, Option<Hlc>)>,
}

/// Returns some epochs of one run that began before a stamp and have not been thinned. There are none while a
/// transaction is open that began before the stamp, because its events may refer to any of them.
pub fn old_epochs(before: Hlc) -> Result<Option<OldEpochs>> {
    let statement = "SELECT b.number, b.clock, b.since, b.later, b.site, b.run
               FROM (SELECT o.site, o.run, o.number FROM gundb.epoch_block o
                      WHERE o.since < $1 AND o.since IS NOT NULL AND NOT o.thinned ORDER BY o.since LIMIT 1) AS oldest
               JOIN gundb.epoch_block b ON b.site = oldest.site AND b.run = oldest.run AND b.number >= oldest.number
              WHERE b.since < $1 AND NOT b.thinned
                AND NOT EXISTS (SELECT FROM pg_catalog.pg_prepared_xacts WHERE prepared < $1::timestamptz)
                AND NOT EXISTS (SELECT FROM pg_catalog.pg_stat_activity WHERE xact_start < $1::timestamptz)
              ORDER BY b.number LIMIT $2";
    let args = [hlc_arg(before)?, arg::int8(THINNED_MAX)];
    Query::caller(Mode::Latest).needs(Feature::EpochThinning).with_rows(statement, &args, ALL_ROWS, |rows| {
        let Some(first) = rows.first() else { return Ok(None) };
        let (site, run) = run_of(first, 5)?;
        let mut old = OldEpochs { site, run, blocks: Vec::new(), beginnings: Vec::new() };
        for row in rows.iter() {
            let block = block(row, Mode::Latest)?;
            let beginnings = block.beginnings().map_err(damaged)?;
            if beginnings.iter().any(|(_, since)| *since >= Some(before)) {
                break;
            }
            old.blocks.push(block);
            old.beginnings.extend(beginnings);
        }
        Ok((!old.blocks.is_empty()).then_some(old))
    })
}

/// Returns the blocks of another site's run that have epochs in a range. This site's own are left to [`old_epochs`],
/// which then finds them again.
pub fn epochs_to_thin(first: Epoch, last: u64) -> Result<OldEpochs> {
    let Epoch { site, run, number } = first;
    let [of_run, first, last] = [run.number(), number, last].map(|number| arg::int8(number as i64));
    let args = [arg::site(site), of_run, first, last];
    let in_range = "site = $1 AND run = $2 AND number < $4 AND number >= (
        SELECT coalesce(max(b.number), 0) FROM gundb.epoch_block b WHERE b.site = $1 AND b.run = $2 AND b.number <= $3)";
    let again =
        format!("UPDATE gundb.epoch_block SET thinned = false WHERE {in_range} AND since IS NOT NULL AND thinned");
    Query::caller(Mode::Latest).run(&again, &args)?;
    let all = format!("SELECT number, clock, since, later FROM gundb.epoch_block WHERE {in_range} ORDER BY number");
    let mut old = OldEpochs { site, run, blocks: Vec::new(), beginnings: Vec::new() };
    Query::caller(Mode::Latest).with_rows(&all, &args, ALL_ROWS, |rows| {
        for row in rows.iter().take_while(|row| row.hlc(3).is_none()) {
            let block = block(row, Mode::Latest)?;
            old.beginnings.extend(block.beginnings().map_err(damaged)?);
            old.blocks.push(block);
        }
        Ok(())
    })?;
    Ok(old)
}

/// Replaces old epochs by those to keep, and those to which rows add.
pub fn thin_epochs(old: &OldEpochs, mut kept: BTreeSet<u64>) -> Result<()> {
    let run = [arg::site(old.site), arg::int8(old.run.number() as i64)];
    spi::connect(|spi| {
        if Feature::EpochBases.is_installed() {
            let bases = spi.run("SELECT base FROM gundb.epoch WHERE site = $1 AND run = $2", &run, Mode::Latest, 0)?;
            kept.extend(bases.iter().filter_map(|row| row.int8(1)).map(|base| base as u64));
        }
        let blocks = repack(&old.blocks, &kept).map_err(damaged)?;
        spi.run(
            "DELETE FROM gundb.epoch_block WHERE site = $1 AND run = $2 AND number = ANY ($3)",
            &[run[0], run[1], int8s(old.blocks.iter().map(|block| block.first.number))],
            Mode::Latest,
            0,
        )?;
        spi.run(
            "INSERT INTO gundb.epoch_block (site, run, number, clock, since, later, thinned)
             SELECT $1, $2, number, clock, since, later, true FROM unnest($3, $4, $5, $6) AS new (number, clock, since, later)",
            &block_args(run, &blocks)?,
            Mode::Latest,
            0,
        )
        .map(drop)
    })
}

/// Returns blocks of a run as arguments: site and run, then an array for each column. Adds the baselines they need.
fn block_args([site, run]: [Arg; 2], blocks: &[EpochBlock]) -> Result<[Arg; 6]> {
    let (mut clocks, mut later) = (Vec::new(), Vec::new());
    for block in blocks {
        let relative =
            if Feature::EpochBaselines.is_installed() { block.encode_relative(&mut BaselineTable)? } else { None };
        let clock = if relative.is_some() { &Clock::new() } else { &block.first.clock };
        clocks.push(Some(datum::varlena(&clock.encode())));
        later.push(Some(datum::varlena(relative.as_ref().unwrap_or(&block.later))));
    }
    Ok([
        site,
        run,
        int8s(blocks.iter().map(|block| block.first.number)),
        arg::array(extension()?.clock_type, clocks.into_iter()),
        hlcs(blocks.iter().map(|block| block.first.since))?,
        arg::array(pg_sys::BYTEAOID, later.into_iter()),
    ])
}

fn epoch_args(epochs: &BTreeSet<Epoch>) -> [Arg; 3] {
    [
        uuids(epochs.iter().map(|epoch| epoch.site.0.as_bytes())),
        int8s(epochs.iter().map(|epoch| epoch.run.number())),
        int8s(epochs.iter().map(|epoch| epoch.number)),
    ]
}

pub(in crate::catalog) fn damaged(why: DecodeError) -> crate::error::Failure {
    internal(format!("gundb.epoch_block holds a damaged row: {why}"))
}

/// Reads a block from a row with the columns number, clock, since and later, which was read in `mode`.
fn block(row: Row, mode: Mode) -> Result<EpochBlock> {
    let number = row.int8(1).ok_or_else(incomplete)? as u64;
    let later = row.bytes(4).unwrap_or_default();
    if let Some(id) = EpochBlock::baseline_of(&later) {
        let mut block = EpochBlock::decode_relative(number, &later, &BaselineTable::get(id, mode)?).map_err(damaged)?;
        block.first.since = row.hlc(3);
        return Ok(block);
    }
    let clock = row.clock(2)?.ok_or_else(incomplete)?;
    let first = StoredEpoch { number, since: row.hlc(3), clock };
    Ok(EpochBlock { first, later })
}

//! Epochs: recent ones have a row each in `gundb.epoch`, older ones are packed into blocks in `gundb.epoch_block`.
//!
//! Must hold: in every snapshot an epoch is in one of the two tables, so both are read through the same snapshot.

use crate::catalog::argument::{hlcs, int8s, uuids};
use crate::catalog::{clock_arg, extension, hlc_arg, lookup};
use crate::error::{Result, internal};
use crate::pg::datum;
use crate::pg::spi::{self, Arg, Mode, Row, Spi, arg, as_owner};
use crate::state::shared::Running;
use gundb_core::epochs::{EpochBlock, StoredEpoch, pack, repack};
use gundb_core::{Clock, DecodeError, Epoch, EpochRecord, Hlc, Run, SiteId};
use pgrx::pg_sys::{self, Datum};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// Maximum epochs packed in one transaction, and maximum bytes of their clocks. With ten thousand devices a clock takes
/// half a megabyte.
const PACKED_MAX: i64 = 1_000;
const PACKED_BYTES_MAX: i64 = 2_000_000;
/// Number of epochs of a run that are not packed, since transactions that apply events read and delete them.
const RECENT: i64 = 8;

/// Maximum blocks thinned in one transaction.
const THINNED_MAX: i64 = 20;

/// Returns whether the table of blocks exists. It does once the extension is updated to the library's version.
fn has_blocks() -> bool {
    blocks_table() != pg_sys::Oid::INVALID
}

/// Returns whether the table of blocks has the column `thinned`. It does once the extension is updated to the library's
/// version.
fn can_thin() -> bool {
    // SAFETY: a catalog cache lookup.
    unsafe { pg_sys::get_attnum(blocks_table(), c"thinned".as_ptr()) != pg_sys::InvalidAttrNumber as i16 }
}

fn blocks_table() -> pg_sys::Oid {
    // SAFETY: catalog cache lookups.
    unsafe {
        let schema = pg_sys::get_namespace_oid(c"gundb".as_ptr(), true);
        pg_sys::get_relname_relid(c"epoch_block".as_ptr(), schema)
    }
}

/// Passes the clock and the beginning of each row of these epochs in `gundb.epoch` to `found`, in order. An epoch that
/// has several rows is passed once.
fn each_recent(epochs: &BTreeSet<Epoch>, mut found: impl FnMut(Epoch, Datum, Option<Hlc>) -> Result<()>) -> Result<()> {
    // The numbers that events refer to are mostly close to each other, so one scan serves many.
    const SKIPPED_MAX: u64 = 16;
    let is_near = |a: &Epoch, b: &Epoch| (a.site, a.run) == (b.site, b.run) && b.number - a.number <= SKIPPED_MAX;
    let mut passed = BTreeSet::new();
    for near in Vec::from_iter(epochs.iter().copied()).chunk_by(is_near) {
        let (Some(first), Some(last)) = (near.first(), near.last()) else { continue };
        let run = first.run.number() as i64;
        let mut conditions = vec![lookup::is_site(0, &first.site)];
        conditions.extend(lookup::is_between(1, run, run));
        conditions.extend(lookup::is_between(2, first.number as i64, last.number as i64));
        // SAFETY: the columns of the table and its index.
        unsafe {
            lookup::each(("epoch", "epoch_number"), conditions, |[_, _, number, clock, since]| {
                let (number, clock) = number.zip(clock).ok_or_else(incomplete)?;
                let epoch = Epoch { number: number.value() as u64, ..*first };
                let since = since.map(|since| datum::stored_hlc(since.value() as i64));
                if epochs.contains(&epoch) && passed.insert(epoch) { found(epoch, clock, since) } else { Ok(()) }
            })?;
        }
    }
    Ok(())
}

/// Decodes the column `clock`.
fn stored_clock(clock: Datum) -> Result<Clock> {
    // SAFETY: a varlena. A copy that is made to read it is freed, since it may be large.
    unsafe {
        let whole = Datum::from(pg_sys::pg_detoast_datum_packed(clock.cast_mut_ptr()));
        let decoded = Clock::decode(datum::bytes_of(whole));
        if whole != clock {
            datum::free(whole);
        }
        decoded.map_err(|error| internal(format!("a stored clock is damaged: {error}")))
    }
}

/// Returns the clock of an epoch in this transaction's snapshot.
pub fn epoch_clock(site: &SiteId, run: Run, number: u64) -> Result<Option<Clock>> {
    Ok(epoch_records(&BTreeSet::from([Epoch { site: *site, run, number }]))?.pop().map(|record| record.clock))
}

/// Returns those of the epochs that exist in this transaction's snapshot.
pub fn epoch_records(epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>> {
    let mut found = Vec::new();
    each_recent(epochs, |epoch, clock, _| stored_clock(clock).map(|clock| found.push(EpochRecord { epoch, clock })))?;
    let recent = found.iter().map(|record| record.epoch).collect();
    found.extend(packed_epochs(&(epochs - &recent))?);
    Ok(found)
}

/// Returns those of the epochs that are known here.
pub fn known_epochs(wanted: &BTreeSet<Epoch>) -> Result<BTreeSet<Epoch>> {
    spi::with_latest_snapshot(|| {
        let mut known = BTreeSet::new();
        each_recent(wanted, |epoch, _, _| {
            known.insert(epoch);
            Ok(())
        })?;
        known.extend(packed_epochs(&(wanted - &known))?.into_iter().map(|record| record.epoch));
        Ok(known)
    })
}

/// Returns those of the epochs that are packed.
fn packed_epochs(wanted: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>> {
    if wanted.is_empty() || !has_blocks() {
        return Ok(Vec::new());
    }
    as_owner(|| spi::connect(|spi| find_in_blocks(spi, wanted)))
}

fn find_in_blocks(spi: &Spi, wanted: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>> {
    let rows = spi.run(
        "SELECT b.number, b.clock, b.since, b.later, b.site, b.run
           FROM (SELECT DISTINCT w.site, w.run, (SELECT n.number FROM gundb.epoch_block n
                                                  WHERE n.site = w.site AND n.run = w.run AND n.number <= w.number
                                                  ORDER BY n.number DESC LIMIT 1) AS number
                   FROM unnest($1, $2, $3) AS w (site, run, number)) AS wanted
           JOIN gundb.epoch_block b ON b.site = wanted.site AND b.run = wanted.run AND b.number = wanted.number",
        &epoch_args(wanted),
        Mode::Read,
        0,
    )?;
    let mut of_run: BTreeMap<(SiteId, Run), BTreeSet<u64>> = BTreeMap::new();
    for Epoch { site, run, number } in wanted {
        of_run.entry((*site, *run)).or_default().insert(*number);
    }
    let mut found = Vec::new();
    for row in rows.iter() {
        let (site, run) = run_of(row, 5)?;
        let numbers = of_run.get(&(site, run)).ok_or_else(incomplete)?;
        let epochs = block(row)?.find(numbers).map_err(damaged)?;
        let record = |StoredEpoch { number, clock, .. }| EpochRecord { epoch: Epoch { site, run, number }, clock };
        found.extend(epochs.into_iter().map(record));
    }
    Ok(found)
}

/// Stores epochs of other runs, unless they have a row already.
pub fn store_epochs(records: &[&EpochRecord]) -> Result<()> {
    if records.is_empty() {
        return Ok(());
    }
    let clocks = records.iter().map(|record| Some(datum::varlena(&record.clock.encode())));
    let args = [
        uuids(records.iter().map(|record| record.epoch.site.0.as_bytes())),
        int8s(records.iter().map(|record| record.epoch.run.number())),
        int8s(records.iter().map(|record| record.epoch.number)),
        arg::array(extension()?.clock_type, clocks),
    ];
    // An epoch that is packed already gets a row again, and is packed once more.
    as_owner(|| {
        spi::connect(|spi| {
            spi.run(
                "INSERT INTO gundb.epoch (site, run, number, clock)
                 SELECT DISTINCT ON (site, run, number) site, run, number, clock
                   FROM unnest($1, $2, $3, $4) AS new (site, run, number, clock)
                  WHERE NOT EXISTS (SELECT FROM gundb.epoch e
                                     WHERE e.site = new.site AND e.run = new.run AND e.number = new.number)",
                &args,
                Mode::Write,
                0,
            )
            .map(drop)
        })
    })
}

/// Returns the clock and the beginning of one of the run's last epochs, which are not packed, in this transaction's
/// snapshot.
pub fn own_epoch(running: &Running, number: u64) -> Result<Option<(Clock, Hlc)>> {
    let (site, run) = (SiteId(Uuid::from_bytes(running.site)), Run::new(running.run).ok_or_else(incomplete)?);
    let mut found = None;
    each_recent(&BTreeSet::from([Epoch { site, run, number }]), |_, clock, since| {
        stored_clock(clock).map(|clock| found = Some(clock).zip(since))
    })?;
    Ok(found)
}

/// Stores an epoch of the run.
pub fn record_epoch(running: &Running, number: u64, clock: &Clock, since: Hlc) -> Result<()> {
    let (clock, since) = (clock_arg(clock)?, hlc_arg(since)?);
    as_owner(|| {
        spi::connect(|spi| {
            let run = arg::int8(running.run as i64);
            spi.run(
                "INSERT INTO gundb.epoch (site, run, number, clock, since) VALUES ($1, $2, $3, $4, $5)",
                &[arg::uuid(&running.site), run, arg::int8(number as i64), clock, since],
                Mode::Write,
                0,
            )
            .map(drop)
        })
    })
}

/// Deletes an epoch of the run, if it did not begin before `since`.
pub fn delete_epoch(running: &Running, number: u64, since: Hlc) -> Result<()> {
    let since = hlc_arg(since)?;
    as_owner(|| {
        spi::connect(|spi| {
            spi.run(
                "DELETE FROM gundb.epoch WHERE site = $1 AND run = $2 AND number = $3 AND since >= $4",
                &[arg::uuid(&running.site), arg::int8(running.run as i64), arg::int8(number as i64), since],
                Mode::Latest,
                0,
            )
            .map(drop)
        })
    })
}

/// The last of this site's epochs that began before a stamp, and its successor, as far as they are kept.
#[derive(Default)]
pub struct Around {
    pub last: Option<StoredEpoch>,
    pub next: Option<StoredEpoch>,
}

/// Returns this site's epochs before and after a stamp in this transaction's snapshot. The stamp's counter must be
/// zero.
pub fn epochs_around(stamp: Hlc) -> Result<Around> {
    as_owner(|| {
        let stamp_arg = [hlc_arg(stamp)?];
        spi::connect(|spi| {
            let recent = spi.run(
                "(SELECT number, clock, since, ''::pg_catalog.bytea FROM gundb.epoch
                   WHERE since < $1 ORDER BY since DESC, number DESC LIMIT 1)
                 UNION ALL
                 (SELECT number, clock, since, ''::pg_catalog.bytea FROM gundb.epoch
                   WHERE since >= $1 ORDER BY since, number LIMIT 1)",
                &stamp_arg,
                Mode::Read,
                0,
            )?;
            let mut around = Around::default();
            recent.iter().try_for_each(|row| around.add(block(row)?, stamp))?;
            if has_blocks() {
                let packed = spi.run(
                    "(SELECT number, clock, since, later FROM gundb.epoch_block WHERE since < $1 ORDER BY since DESC LIMIT 1)
                     UNION ALL
                     (SELECT number, clock, since, later FROM gundb.epoch_block WHERE since >= $1 ORDER BY since LIMIT 1)",
                    &stamp_arg,
                    Mode::Read,
                    0,
                )?;
                packed.iter().try_for_each(|row| around.add(block(row)?, stamp))?;
            }
            Ok(around)
        })
    })
}

impl Around {
    fn add(&mut self, block: EpochBlock, stamp: Hlc) -> Result<()> {
        let place = |epoch: &StoredEpoch| (epoch.since, epoch.number);
        for epoch in block.around(stamp).and_then(|numbers| block.find(&numbers)).map_err(damaged)? {
            if epoch.since < Some(stamp) {
                if self.last.as_ref().is_none_or(|last| place(last) < place(&epoch)) {
                    self.last = Some(epoch);
                }
            } else if self.next.as_ref().is_none_or(|next| place(next) > place(&epoch)) {
                self.next = Some(epoch);
            }
        }
        Ok(())
    }
}

/// Packs some epochs of a run that has at least `rows_min` rows. Returns false if there is no such run. Only one
/// transaction may pack at a time.
pub fn pack_epochs(rows_min: i64) -> Result<bool> {
    if !has_blocks() {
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
        let Some(row) = rows.first() else { return Ok(false) };
        let Epoch { site, run, number: first } = epoch(row)?;
        let recent = row.int8(5).ok_or_else(incomplete)?;
        pack_run(spi, [arg::uuid(site.0.as_bytes()), arg::int8(run.number() as i64)], first as i64, recent)?;
        Ok(true)
    })
}

/// Packs epochs of a run from its first row up to `end`, together with the preceding block, and stops at the next
/// block.
fn pack_run(spi: &Spi, [site, run]: [Arg; 2], first: i64, end: i64) -> Result<()> {
    let rows = spi.run(
        "SELECT number, clock, since, later FROM gundb.epoch_block WHERE site = $1 AND run = $2 AND number <= $3
          ORDER BY number DESC LIMIT 1",
        &[site, run, arg::int8(first)],
        Mode::Latest,
        1,
    )?;
    let before = rows.first().map(block).transpose()?;
    let taken = spi.run(
        "DELETE FROM gundb.epoch WHERE ctid = ANY (ARRAY(
             SELECT batch.ctid
               FROM (SELECT e.ctid, row_number() OVER running AS place, sum(pg_column_size(e.clock)) OVER running AS bytes
                       FROM gundb.epoch e
                      WHERE e.site = $1 AND e.run = $2
                        AND e.number < least($4, (SELECT min(b.number) FROM gundb.epoch_block b
                                                   WHERE b.site = $1 AND b.run = $2 AND b.number > $3))
                     WINDOW running AS (ORDER BY e.number ROWS UNBOUNDED PRECEDING)
                      ORDER BY e.number LIMIT $5) AS batch
              WHERE batch.place = 1 OR batch.bytes <= $6))
         RETURNING number, clock, since, ''::pg_catalog.bytea",
        &[site, run, arg::int8(first), arg::int8(end), arg::int8(PACKED_MAX), arg::int8(PACKED_BYTES_MAX)],
        Mode::Latest,
        0,
    )?;
    let epochs = taken.iter().map(|row| Ok(block(row)?.first)).collect::<Result<Vec<_>>>()?;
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
    if !can_thin() {
        return Ok(None);
    }
    spi::connect(|spi| {
        let rows = spi.run(
            "SELECT b.number, b.clock, b.since, b.later, b.site, b.run
               FROM (SELECT o.site, o.run, o.number FROM gundb.epoch_block o
                      WHERE o.since < $1 AND o.since IS NOT NULL AND NOT o.thinned ORDER BY o.since LIMIT 1) AS oldest
               JOIN gundb.epoch_block b ON b.site = oldest.site AND b.run = oldest.run AND b.number >= oldest.number
              WHERE b.since < $1 AND NOT b.thinned
                AND NOT EXISTS (SELECT FROM pg_catalog.pg_prepared_xacts WHERE prepared < $1::timestamptz)
                AND NOT EXISTS (SELECT FROM pg_catalog.pg_stat_activity WHERE xact_start < $1::timestamptz)
              ORDER BY b.number LIMIT $2",
            &[hlc_arg(before)?, arg::int8(THINNED_MAX)],
            Mode::Latest,
            0,
        )?;
        let Some(first) = rows.first() else { return Ok(None) };
        let (site, run) = run_of(first, 5)?;
        let mut old = OldEpochs { site, run, blocks: Vec::new(), beginnings: Vec::new() };
        for row in rows.iter() {
            let block = block(row)?;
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

/// Replaces old epochs by those to keep.
pub fn thin_epochs(old: &OldEpochs, kept: &BTreeSet<u64>) -> Result<()> {
    let blocks = repack(&old.blocks, kept).map_err(damaged)?;
    let run = [arg::uuid(old.site.0.as_bytes()), arg::int8(old.run.number() as i64)];
    spi::connect(|spi| {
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

/// Returns blocks of a run as arguments: site and run, then an array for each column.
fn block_args([site, run]: [Arg; 2], blocks: &[EpochBlock]) -> Result<[Arg; 6]> {
    let clocks = blocks.iter().map(|block| Some(datum::varlena(&block.first.clock.encode())));
    Ok([
        site,
        run,
        int8s(blocks.iter().map(|block| block.first.number)),
        arg::array(extension()?.clock_type, clocks),
        hlcs(blocks.iter().map(|block| block.first.since))?,
        arg::array(pg_sys::BYTEAOID, blocks.iter().map(|block| Some(datum::varlena(&block.later)))),
    ])
}

fn epoch_args(epochs: &BTreeSet<Epoch>) -> [Arg; 3] {
    [
        uuids(epochs.iter().map(|epoch| epoch.site.0.as_bytes())),
        int8s(epochs.iter().map(|epoch| epoch.run.number())),
        int8s(epochs.iter().map(|epoch| epoch.number)),
    ]
}

fn incomplete() -> crate::error::Failure {
    internal("gundb.epoch holds a damaged row")
}

fn damaged(why: DecodeError) -> crate::error::Failure {
    internal(format!("gundb.epoch_block holds a damaged row: {why}"))
}

/// Reads an epoch from a row with the columns number, (any), site and run.
fn epoch(row: Row) -> Result<Epoch> {
    let (site, run) = run_of(row, 3)?;
    Ok(Epoch { site, run, number: row.int8(1).ok_or_else(incomplete)? as u64 })
}

/// Reads a site and run from two columns.
fn run_of(row: Row, column: usize) -> Result<(SiteId, Run)> {
    let run = row.int8(column + 1).and_then(|run| Run::new(run as u64));
    let run = row.uuid(column).map(|site| SiteId(Uuid::from_bytes(site))).zip(run);
    run.ok_or_else(incomplete)
}

/// Reads a block from a row with the columns number, clock, since and later.
fn block(row: Row) -> Result<EpochBlock> {
    let number = row.int8(1).ok_or_else(incomplete)? as u64;
    let clock = row.clock(2)?.ok_or_else(incomplete)?;
    let first = StoredEpoch { number, since: row.hlc(3), clock };
    Ok(EpochBlock { first, later: row.bytes(4).unwrap_or_default() })
}

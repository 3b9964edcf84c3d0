//! Epochs: recent ones have a row each in `gundb.epoch`, older ones are [packed](crate::catalog::epochs::blocks).
//!
//! The row of a large clock has only the entries that it adds to an earlier epoch of the run, its *base*. Successive
//! rows share a base until they are too large; then the last of them becomes the next base.
//!
//! Must hold: in every snapshot an epoch is in one of the two tables, and so is its base. Both are read through the
//! same snapshot.

use crate::catalog::argument::{hlcs, int8s, uuids};
use crate::catalog::epochs::blocks::{blocks_around, damaged, packed_epochs};
use crate::catalog::epochs::single_rows;
use crate::catalog::query::Query;
use crate::catalog::{Feature, extension, hlc_arg, lookup};
use crate::error::{Result, internal};
use crate::pg::datum;
use crate::pg::spi::{self, Mode, Row, arg};
use crate::state::epoch_cache;
use gundb_core::epochs::{EpochBlock, StoredEpoch};
use gundb_core::{Clock, Epoch, EpochRecord, Hlc, Run, SiteId};
use pgrx::pg_sys::{self, Datum};
use std::collections::BTreeSet;

/// Bytes of a row's clock beyond which the next row adds to it instead of repeating it.
const REPEATED_BYTES_MAX: usize = 700;
/// Entries up to which an epoch of another run is stored whole, which saves looking for a base.
const WHOLE_MAX: usize = 64;

/// A row of `gundb.epoch`.
#[derive(Clone)]
pub struct EpochRow {
    pub epoch: Epoch,
    /// Number of the epoch to whose clock this one adds.
    pub base: Option<u64>,
    /// The stamp at which the epoch began, if this site has drawn it.
    pub since: Option<Hlc>,
    clock: Clock,
}

impl EpochRow {
    /// Returns the row of a later epoch of the run, whose clock adds these entries.
    pub fn followed_by(&self, number: u64, added: &Clock, since: Option<Hlc>) -> Result<EpochRow> {
        let epoch = Epoch { number, ..self.epoch };
        Ok(match self.is_large() && Feature::EpochBases.is_installed() {
            true => EpochRow { epoch, base: Some(self.epoch.number), since, clock: added.clone() },
            false => EpochRow { epoch, base: self.base, since, clock: self.clock.join(added) },
        })
    }

    fn is_large(&self) -> bool {
        self.clock.len() > REPEATED_BYTES_MAX || self.clock.encode().len() > REPEATED_BYTES_MAX
    }

    fn whole_clock(&self) -> Result<Clock> {
        match self.base {
            Some(number) => Ok(base_clock(Epoch { number, ..self.epoch })?.join(&self.clock)),
            None => Ok(self.clock.clone()),
        }
    }
}

/// Returns the clock of an epoch to which rows add.
pub(in crate::catalog) fn base_clock(base: Epoch) -> Result<Clock> {
    let clock = follow_bases(base, epoch_cache::base)?;
    debug_assert!(follow_bases(base, |_| None)? == clock, "stale base of an epoch");
    epoch_cache::put_base(base, clock.clone());
    Ok(clock)
}

/// Joins the rows from an epoch back to one whose whole clock is `known` or stored.
fn follow_bases(mut epoch: Epoch, known: impl Fn(&Epoch) -> Option<Clock>) -> Result<Clock> {
    let mut added = Clock::new();
    loop {
        if let Some(clock) = known(&epoch) {
            return Ok(clock.join(&added));
        }
        let Some(row) = epoch_row(epoch)? else {
            let packed = packed_epochs(&[epoch].into())?.pop();
            let lost = || internal(format!("gundb.epoch lacks epoch {} of site {}, a base", epoch.number, epoch.site));
            return Ok(packed.ok_or_else(lost)?.clock.join(&added));
        };
        added = row.clock.join(&added);
        match row.base {
            None => return Ok(added),
            Some(base) if base < epoch.number => epoch.number = base,
            Some(_) => return Err(incomplete()),
        }
    }
}

/// Passes each of these epochs that has a row to `found`, in order, with a function that reads the row. An epoch that
/// has several rows is passed once.
fn each_recent(
    epochs: &BTreeSet<Epoch>,
    mut found: impl FnMut(Epoch, &dyn Fn() -> Result<EpochRow>) -> Result<()>,
) -> Result<()> {
    // The numbers that events refer to are mostly close to each other, so one scan serves many.
    const SKIPPED_MAX: u64 = 16;
    let is_near = |a: &Epoch, b: &Epoch| (a.site, a.run) == (b.site, b.run) && b.number - a.number <= SKIPPED_MAX;
    let mut passed = BTreeSet::new();
    for near in Vec::from_iter(epochs.iter().copied()).chunk_by(is_near) {
        let (Some(first), Some(last)) = (near.first(), near.last()) else { continue };
        let conditions = single_rows::numbers(first, last.number);
        // SAFETY: the columns of the table and its index.
        unsafe {
            lookup::each(("epoch", "epoch_number"), conditions, |[_, _, number, clock, since, base]| {
                let (number, clock) = number.zip(clock).ok_or_else(incomplete)?;
                let epoch = Epoch { number: number.value() as u64, ..*first };
                let since = since.map(|since| datum::stored_hlc(since.value() as i64));
                let base = base.map(|base| base.value() as u64);
                let row = || Ok(EpochRow { epoch, base, since, clock: stored_clock(clock)? });
                if epochs.contains(&epoch) && passed.insert(epoch) { found(epoch, &row) } else { Ok(()) }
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

/// Returns the row of an epoch in this transaction's snapshot. The last epochs of this run have one.
pub fn epoch_row(epoch: Epoch) -> Result<Option<EpochRow>> {
    let mut found = None;
    each_recent(&[epoch].into(), |_, row| row().map(|row| found = Some(row)))?;
    Ok(found)
}

/// Returns the clock of an epoch in this transaction's snapshot.
pub fn epoch_clock(site: &SiteId, run: Run, number: u64) -> Result<Option<Clock>> {
    Ok(epoch_records(&BTreeSet::from([Epoch { site: *site, run, number }]))?.pop().map(|record| record.clock))
}

/// Returns those of the epochs that exist in this transaction's snapshot.
pub fn epoch_records(epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>> {
    let mut found = Vec::new();
    each_recent(epochs, |epoch, row| {
        let clock = match epoch_cache::base(&epoch) {
            Some(clock) => clock,
            None => {
                let row = row()?;
                let clock = row.whole_clock()?;
                // Each bundle asks for the epoch again, and decoding a large row takes longer than all its other work.
                if row.clock.len() > WHOLE_MAX {
                    epoch_cache::put_base(epoch, clock.clone());
                }
                clock
            }
        };
        found.push(EpochRecord { epoch, clock });
        Ok(())
    })?;
    let recent = found.iter().map(|record| record.epoch).collect();
    found.extend(packed_epochs(&(epochs - &recent))?);
    Ok(found)
}

/// Like [`epoch_records`], for the epochs of events that are sent. Successive bundles mostly name the same one.
pub fn epochs_to_send(epochs: &BTreeSet<Epoch>) -> Result<Vec<EpochRecord>> {
    if let Some(sent) = epochs.first().filter(|_| epochs.len() == 1).and_then(epoch_cache::sent) {
        debug_assert!(epoch_records(epochs)?.iter().all(|stored| stored.clock == sent.clock), "stale epoch");
        return Ok(vec![sent]);
    }
    epoch_records(epochs).inspect(|found| found.last().cloned().into_iter().for_each(epoch_cache::put_sent))
}

/// Returns those of the epochs that are known here.
pub fn known_epochs(wanted: &BTreeSet<Epoch>) -> Result<BTreeSet<Epoch>> {
    spi::with_latest_snapshot(|| {
        let mut known = with_rows(wanted)?;
        known.extend(packed_epochs(&(wanted - &known))?.into_iter().map(|record| record.epoch));
        Ok(known)
    })
}

/// Returns those of the epochs that have a row.
fn with_rows(epochs: &BTreeSet<Epoch>) -> Result<BTreeSet<Epoch>> {
    let mut found = BTreeSet::new();
    each_recent(epochs, |epoch, _| {
        found.insert(epoch);
        Ok(())
    })?;
    Ok(found)
}

/// Stores epochs of other runs, unless they have a row already. One that is packed gets a row again, and is packed once
/// more.
pub fn store_epochs(records: &[&EpochRecord]) -> Result<()> {
    if records.is_empty() {
        return Ok(());
    }
    spi::with_latest_snapshot(|| {
        let stored = with_rows(&records.iter().map(|record| record.epoch).collect())?;
        let mut new: Vec<_> = records.iter().copied().filter(|record| !stored.contains(&record.epoch)).collect();
        new.sort_by_key(|record| record.epoch);
        new.dedup_by_key(|record| record.epoch);
        let runs = new.chunk_by(|a, b| (a.epoch.site, a.epoch.run) == (b.epoch.site, b.epoch.run));
        insert_epochs(&runs.map(rows_of_run).collect::<Result<Vec<_>>>()?.concat())
    })
}

/// Returns the rows for new epochs of one run, which ascend.
fn rows_of_run(records: &[&EpochRecord]) -> Result<Vec<EpochRow>> {
    let large = records.first().filter(|first| first.clock.len() > WHOLE_MAX);
    let stored = large.map(|first| row_before(first.epoch)).transpose()?.flatten();
    let mut last = stored.map(|row| row.whole_clock().map(|clock| (row, clock))).transpose()?;
    let mut rows = Vec::new();
    for &&EpochRecord { epoch, ref clock } in records {
        let row = match last.filter(|(_, before)| clock.len() > WHOLE_MAX && before <= clock) {
            Some((row, before)) => row.followed_by(epoch.number, &clock.difference(&before), None)?,
            None => EpochRow { epoch, base: None, since: None, clock: clock.clone() },
        };
        // The session's next clock shares its entries with this one, and not with a decoded row.
        if clock.len() > WHOLE_MAX && row.is_large() {
            epoch_cache::put_base(epoch, clock.clone());
        }
        last = Some((row.clone(), clock.clone()));
        rows.push(row);
    }
    Ok(rows)
}

/// Returns the last row of a run before an epoch, unless this site has drawn it: such epochs are thinned out.
fn row_before(epoch: Epoch) -> Result<Option<EpochRow>> {
    let args = [arg::site(epoch.site), arg::int8(epoch.run.number() as i64), arg::int8(epoch.number as i64)];
    let statement =
        "SELECT number FROM gundb.epoch WHERE site = $1 AND run = $2 AND number < $3 ORDER BY number DESC LIMIT 1";
    let number = Query::owner(Mode::Read).value(statement, &args, Row::int8)?;
    let row = number.map(|number| epoch_row(Epoch { number: number as u64, ..epoch })).transpose()?.flatten();
    Ok(row.filter(|row| row.since.is_none()))
}

/// Stores the rows of epochs.
pub fn insert_epochs(rows: &[EpochRow]) -> Result<()> {
    match rows {
        [] => return Ok(()),
        [row] if single_rows::insert(&row.epoch, &row.clock, row.since, row.base)? => return Ok(()),
        _ => {}
    }
    let args = [
        uuids(rows.iter().map(|row| row.epoch.site.0.as_bytes())),
        int8s(rows.iter().map(|row| row.epoch.run.number())),
        int8s(rows.iter().map(|row| row.epoch.number)),
        arg::array(extension()?.clock_type, rows.iter().map(|row| Some(datum::varlena(&row.clock.encode())))),
        hlcs(rows.iter().map(|row| row.since))?,
        arg::array(pg_sys::INT8OID, rows.iter().map(|row| row.base.map(|base| Datum::from(base as i64)))),
    ];
    let (column, value) = if Feature::EpochBases.is_installed() { (", base", ", unnest($6)") } else { ("", "") };
    let statement = format!(
        "INSERT INTO gundb.epoch (site, run, number, clock, since{column})
         SELECT unnest($1), unnest($2), unnest($3), unnest($4), unnest($5){value}"
    );
    Query::owner(Mode::Write).run(&statement, &args)
}

/// Deletes one of the run's last epochs, if it did not begin before `since`. The caller has the lock on epochs, and a
/// snapshot taken after it.
pub fn delete_epoch(epoch: Epoch, since: Hlc) -> Result<()> {
    if single_rows::delete(&epoch, since)? {
        return Ok(());
    }
    let (Epoch { site, run, number }, since) = (epoch, hlc_arg(since)?);
    let statement = "DELETE FROM gundb.epoch WHERE site = $1 AND run = $2 AND number = $3 AND since >= $4";
    let args = [arg::site(site), arg::int8(run.number() as i64), arg::int8(number as i64), since];
    Query::owner(Mode::Latest).run(statement, &args)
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
    let statement =
        "(SELECT number, since, site, run FROM gundb.epoch WHERE since < $1 ORDER BY since DESC, number DESC LIMIT 1)
                 UNION ALL
                 (SELECT number, since, site, run FROM gundb.epoch WHERE since >= $1 ORDER BY since, number LIMIT 1)";
    let mut around = Around::default();
    for (Epoch { site, run, number }, since) in
        Query::owner(Mode::Read).try_rows(statement, &[hlc_arg(stamp)?], |row| Ok((epoch(row)?, row.hlc(2))))?
    {
        let clock = epoch_clock(&site, run, number)?.ok_or_else(incomplete)?;
        around.add(EpochBlock::from(StoredEpoch { number, since, clock }), stamp)?;
    }
    blocks_around(stamp)?.into_iter().try_for_each(|block| around.add(block, stamp))?;
    Ok(around)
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

pub(in crate::catalog) fn incomplete() -> crate::error::Failure {
    internal("gundb.epoch holds a damaged row")
}

/// Reads an epoch from a row with the columns number, (any), site and run.
pub(in crate::catalog) fn epoch(row: Row) -> Result<Epoch> {
    let (site, run) = run_of(row, 3)?;
    Ok(Epoch { site, run, number: row.int8(1).ok_or_else(incomplete)? as u64 })
}

/// Reads a site and run from two columns.
pub(in crate::catalog) fn run_of(row: Row, column: usize) -> Result<(SiteId, Run)> {
    row.site(column).zip(row.run(column + 1)).ok_or_else(incomplete)
}

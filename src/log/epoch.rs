//! Epochs: numbered states, within a run, of what this site had applied from others and from its own earlier runs.
//!
//! A transaction that applies events draws its epoch last, in pre-commit, under a lock that PostgreSQL holds until the
//! commit is visible. So epochs commit in the order of their numbers. After the commit is visible, and before shared
//! memory says so, a stamp could refer to too small an epoch. So while an epoch is drawn, whoever stamps checks whether
//! the epoch is visible by now.
//!
//! Must hold: an event whose author has seen an applied one names an epoch that covers it; of two stamps of a run, the
//! later never names the smaller epoch. (Events that a user's trigger appends while others are applied have seen them
//! too, but name the epoch before: the new one is not drawn yet.)
//!
//! An epoch to which nothing refers, nor ever will, is deleted by the transaction that draws the next but one
//! ([`gundb_core::epochs`]), unless it is the base of later ones. The worker packs the others ([`pack`]), and after a
//! month it thins them out ([`thin`]).

use crate::catalog;
use crate::catalog::OldEpochs;
use crate::catalog::lock_wait::{Deadline, Parts, for_reading};
use crate::error::{Error, Result, internal};
use crate::log::causality::with_scan;
use crate::log::{heads, run};
use crate::pg::advisory;
use crate::pg::scan::Visibility;
use crate::pg::spi::{self, as_owner};
use crate::state::transaction;
use gundb_core::epochs::kept_hourly;
use gundb_core::{Clock, Epoch, Hlc, Run, SiteId};
use std::collections::BTreeSet;
use uuid::Uuid;

/// Writes the epoch of what this transaction has applied, if it has applied anything.
pub fn before_commit() -> Result<()> {
    let applied = transaction::with(|t| t.applied.values().fold(Clock::new(), |all, clock| all.join(clock)));
    if applied.is_empty() {
        return Ok(());
    }
    let (database, running) = spi::with_latest_snapshot(run::open)?;
    advisory::lock_epochs()?;
    // After the wait for the lock, a new snapshot is needed.
    spi::with_latest_snapshot(|| {
        let (site, run) = (SiteId(Uuid::from_bytes(running.site)), Run::new(running.run));
        let run = run.ok_or_else(|| internal("a run was opened without a number"))?;
        let last = catalog::epoch_row(Epoch { site, run, number: database.last_epoch() })?;
        let (began, last) = last.and_then(|last| Some((last.since?, last))).ok_or_else(|| {
            Error::new(b"55P03", "cannot apply events because a stream is locked").hint("Run the transaction again.")
        })?;
        let number =
            database.draw_epoch(running.run).ok_or_else(|| internal("the run ended while it applied events"))?;
        transaction::with(|t| t.drawn = Some((running.run, number)));
        if let Some((unused, since)) = database.unused_epoch(running.run, began)
            && last.base != Some(unused)
        {
            catalog::delete_epoch(Epoch { site, run, number: unused }, since)?;
        }
        // The last stamp of an idle site may be long past.
        if let Some(now) = Hlc::new(run::now_ms(), 0) {
            database.observe(now);
        }
        catalog::insert_epochs(&[last.followed_by(number, &applied, Some(database.hlc()))?])
    })
}

/// Packs some epochs of a run that has at least `rows_min` rows, or has ended. Returns false if there is none, or if
/// the database is being restored.
pub fn pack(rows_min: i64) -> Result<bool> {
    if catalog::is_being_restored()? {
        return Ok(false);
    }
    advisory::lock_epoch_blocks()?;
    as_owner(|| catalog::pack_epochs(rows_min))
}

/// Thins out some of the epochs that began before a stamp: keeps one per hour, and those that events refer to. Returns
/// false if there is nothing to thin out, or if it is unknown what events refer to, because a stream is locked or the
/// database is being restored.
pub fn thin(before: Hlc) -> Result<bool> {
    if catalog::is_being_restored()? {
        return Ok(false);
    }
    advisory::lock_epoch_blocks()?;
    as_owner(|| {
        let Some(old) = catalog::old_epochs(before)? else { return Ok(false) };
        let Some(used) = used(&old)? else { return Ok(false) };
        catalog::thin_epochs(&old, kept_hourly(&old.beginnings, &used))?;
        Ok(true)
    })
}

/// Deletes the epochs from `first` up to the number `end` to which no event refers any more. Nobody may apply events of
/// their site meanwhile.
pub fn release(first: Epoch, end: u64) -> Result<()> {
    if first.number >= end || catalog::has_staged_transactions()? {
        return Ok(());
    }
    advisory::lock_epoch_blocks()?;
    as_owner(|| {
        let old = catalog::epochs_to_thin(first, end)?;
        let Some(mut kept) = used(&old)? else { return Ok(()) };
        kept.extend(old.beginnings.iter().map(|(number, _)| *number).filter(|number| *number >= end));
        catalog::thin_epochs(&old, kept)
    })
}

/// Returns the epochs that events refer to, or None if a stream's lock would have to be waited for.
fn used(old: &OldEpochs) -> Result<Option<BTreeSet<u64>>> {
    let mut used = BTreeSet::new();
    let (Some((first, _)), Some((last, _))) = (old.beginnings.first(), old.beginnings.last()) else { return Ok(None) };
    for table in catalog::streams()? {
        let Ok(_readable) = for_reading(table.table, Parts::Heads, Deadline::after_ms(0))? else { return Ok(None) };
        let mut lanes = Vec::new();
        heads::each(Some(&table), Visibility::Snapshot, |_, site, lane, _| {
            if (site, lane.run()) == (old.site, old.run) {
                lanes.push(lane);
            }
        })?;
        with_scan(&table, |scan| {
            for lane in lanes {
                // SAFETY: within `with_scan`.
                unsafe { scan.used_epochs(&old.site, lane, *first..=*last, &mut used) };
            }
        })?;
    }
    Ok(Some(used))
}

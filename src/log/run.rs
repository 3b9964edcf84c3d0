//! Opens runs, issues stamps, and writes the run's record.
//!
//! No transaction waits for another one here: each that finds the record not yet committed writes a copy of it, and the
//! copies are equal, since all come from the same shared memory and the same past.

use crate::catalog::{self, site_if_any};
use crate::error::{Error, Result, internal, state};
use crate::log::place;
use crate::log::{heads, restore};
use crate::pg::datum::MICROSECONDS_1970_TO_2000;
use crate::pg::scan::Visibility;
use crate::pg::{advisory, random};
use crate::state::change_log::{self, Change};
use crate::state::shared::{self, DatabaseSlot, NoStamp, Running, Stamp, database};
use crate::state::transaction;
use crate::state::writers::Target;
use gundb_core::{Clock, Dot, Epoch, Hlc, Run, SiteId};
use pgrx::pg_sys;
use uuid::Uuid;

/// Milliseconds by which the stored high-water mark is ahead of use. After a crash, the clock continues from the mark,
/// so it may be ahead of the wall clock by this much.
const MARK_AHEAD_MS: u64 = 5_000;

/// Milliseconds since 1970.
pub fn now_ms() -> u64 {
    // Unguarded binding: pgrx's guard sets a jump point, and this is called once per event.
    unsafe extern "C-unwind" {
        fn GetCurrentTimestamp() -> pg_sys::TimestampTz;
    }
    // SAFETY: reads the clock; raises nothing.
    let now = unsafe { GetCurrentTimestamp() };
    ((now + MICROSECONDS_1970_TO_2000).max(0) / 1000) as u64
}

/// Opens the run if it is not open, and makes sure that this transaction or an earlier one has recorded it.
pub fn open() -> Result<(&'static DatabaseSlot, Running)> {
    let database = database()?;
    let mut running = database.running();
    if running.run == 0 || running.extension != catalog::extension()?.oid.to_u32() {
        draw(database)?;
        running = database.running();
    }
    if !running.is_recorded() && transaction::with(|t| t.recorded) != Some(running.run) {
        record(database, &running)?;
        // The worker does that too, but the server may be shut down again before it has.
        place::record_lossless_promotion()?;
    }
    Ok((database, running))
}

/// Writes the run's record and its epoch 0. Others may be writing a copy.
fn record(database: &DatabaseSlot, running: &Running) -> Result<()> {
    loop {
        // Only earlier runs and other sites count: the site's own run is ordered by stamps. The heads are read as of
        // now, which takes no predicate locks; what earlier runs left does not change.
        let (mut clock, mut latest) = (Clock::new(), Hlc::MIN);
        // Asked first: a restore may end at any moment, and until then some of its tables are no streams.
        let is_loading = restore::is_loading_site()?;
        let is_read = heads::each_now(Visibility::Latest, |table, site, lane, head| {
            if site.0.as_bytes() != &running.site || lane.run().number() != running.run {
                clock.advance(&Dot { site, stream: table.stream, lane, seq: head.seq });
                latest = latest.max(head.hlc);
            }
        })?;
        // If an epoch is being drawn, more may have been found than the run began with. Whoever draws it has written
        // epoch 0.
        if database.draws_first_epoch() {
            advisory::wait_for_epochs()?;
            if database.running().is_recorded() {
                return Ok(());
            }
            continue;
        }
        // A table that was loaded by itself may hold stamps beyond the stored mark.
        database.observe(latest);
        // During a restore, or if a stream is locked against reading, a later transaction writes the epoch.
        let whole = is_read && !is_loading;
        catalog::record_run(running, whole.then_some(&clock))?;
        if whole {
            transaction::with(|t| t.recorded = Some(running.run));
        }
        return Ok(());
    }
}

fn draw(database: &DatabaseSlot) -> Result<()> {
    // SAFETY: reads a flag.
    if unsafe { pg_sys::RecoveryInProgress() } {
        return Err(Error::new(state::READ_ONLY, "cannot append or exchange events during recovery").into());
    }
    let extension = catalog::extension()?.oid.to_u32();
    let last = catalog::last_run()?;
    let mark = catalog::stored_mark()?;
    let site = match last {
        Some((site, _)) => *site.0.as_bytes(),
        None => restore::refuse_new_identity().and_then(|()| random_site())?,
    };
    let run = random_run()?;
    let started = Hlc::tick(mark, now_ms()).ok_or_else(end_of_time)?;
    let mut candidate = Running::default();
    candidate.extension = extension;
    candidate.site = site;
    candidate.run = run;
    candidate.previous = last.map_or(0, |(_, run)| run.number());
    candidate.started = started;
    database.open_run(candidate, started.max(mark));
    database.set_restoring(false);
    // A database made from a template has the extension, but the launcher does not know about it.
    // SAFETY: set since the backend connected.
    shared::want(unsafe { pg_sys::MyDatabaseId });
    Ok(())
}

/// Ends the run at once; the next append draws another. The caller has locked out all appenders.
pub fn end() -> Result<()> {
    change_log::note(&[Change::EndOfRun])?;
    database()?.end_run();
    transaction::with(transaction::Transaction::clear_run);
    Ok(())
}

/// Returns a run's number: random, and not zero.
pub fn random_run() -> Result<u64> {
    let mut run = 0;
    while run == 0 {
        run = u64::from_be_bytes(random::bytes::<8>()?) >> 16;
    }
    Ok(run)
}

/// Returns a site's id: a random uuid (version 4).
pub fn random_site() -> Result<[u8; 16]> {
    let mut bytes = random::bytes::<16>()?;
    bytes[6] = (bytes[6] & 0x0F) | 0x40;
    bytes[8] = (bytes[8] & 0x3F) | 0x80;
    Ok(bytes)
}

/// Returns the next stamp. If the clock has reached the stored mark, the mark is moved ahead first.
pub fn stamp(database: &DatabaseSlot, now_ms: u64, target: Option<Target>) -> Result<Stamp> {
    let mut unseen = None;
    loop {
        match database.stamp(now_ms, unseen, target) {
            Ok(stamp) => return Ok(stamp),
            Err(NoStamp::EndOfTime) => return Err(end_of_time().into()),
            Err(NoStamp::MarkReached(next)) => move_mark(database, next)?,
            Err(NoStamp::EpochDrawn(number)) => {
                if !publish_if_seen(database, number)? {
                    unseen = Some(number);
                }
            }
        }
    }
}

/// Publishes an epoch if its transaction has committed. Returns whether it has. The active snapshot would not do: it
/// may be older than what the statement has read as of now, such as the events that `depends_on` names.
fn publish_if_seen(database: &DatabaseSlot, number: u64) -> Result<bool> {
    let running = database.running();
    let (site, run) = (SiteId(Uuid::from_bytes(running.site)), Run::new(running.run));
    let run = run.ok_or_else(|| internal("a run was opened without a number"))?;
    let seen = !catalog::known_epochs(&[Epoch { site, run, number }].into())?.is_empty();
    if seen {
        database.publish_epoch(running.run, number);
    }
    Ok(seen)
}

/// Stores a mark some seconds past `reached`. `greatest` in the statement makes concurrent moves harmless.
pub fn move_mark(database: &DatabaseSlot, reached: Hlc) -> Result<()> {
    let ahead = Hlc::new((reached.millis() + MARK_AHEAD_MS).min(Hlc::MAX.millis()), 0).ok_or_else(end_of_time)?;
    catalog::store_mark(ahead.max(reached))?;
    database.set_mark(ahead.max(reached));
    Ok(())
}

fn end_of_time() -> Error {
    Error::new(state::OUT_OF_RANGE, "the hybrid logical clock has reached the end of year 9999")
        .hint("Check the server's clock.")
}

/// Returns a stamp of this site's clock, greater than every one before it.
pub fn next_stamp() -> Result<Hlc> {
    let (database, _) = open()?;
    Ok(stamp(database, now_ms(), None)?.hlc)
}

/// Returns this site, for operations on many rows: the first call opens the run if it may, so that the others find it
/// open.
pub fn site_of_writer() -> Result<SiteId> {
    if let Some(site) = database()?.site() {
        return Ok(site);
    }
    // SAFETY: reads a flag.
    if unsafe { pg_sys::XactReadOnly } {
        return site();
    }
    open()?;
    site()
}

/// Returns this site. It is known from its last run, so also on a standby. If there never was a run, one is opened,
/// which writes.
pub fn site() -> Result<SiteId> {
    if let Some(site) = site_if_any()? {
        return Ok(site);
    }
    open()?.0.site().ok_or_else(|| internal("a run was opened without a site"))
}

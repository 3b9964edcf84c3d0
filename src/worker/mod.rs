//! The worker: one background worker for each database that has the extension. It connects to the configured peers and
//! exchanges events with them.
//!
//! It also sends NOTIFY for commits, wakes waiting consumers, keeps the stored clock mark ahead of the clock, does
//! deferred work, and re-enables triggers that a restore left disabled. It holds no lock and no snapshot while it
//! sleeps. An error of one peer ends only that peer's session. Any other error ends the worker with one line in the
//! log, and the launcher restarts it after a pause.
//!
//! | file | contents |
//! |---|---|
//! | `event_loop` | event loop: waits for the latch, the network, a timeout or a shutdown request |
//! | `pass`, `schedule` | the trait of chores; the list of all of them |
//! | `notices` | NOTIFY |
//! | `deferred` | deferred work and its retries |
//! | `tables` | delayed rows and blocks of keys of tracked tables |
//! | `waiting_tables` | tables that wait to be tracked |
//! | `views` | shared views, and rebuilds for upcasts of other sites |
//! | `upkeep` | the duties that all sites share: revocations, orders to forget, acknowledgements, retention |
//! | `transaction`, `chore` | transactions whose failure the worker survives |
//! | `peers` | all peers that this site connects to |
//! | `connection` | one such peer |
//! | `callers` | duties for the sites that dial this one |
//! | `probes` | signs of life of idle sessions |
//! | `compare` | comparisons with a peer |
//! | `copy_detection` | asking peers whether another copy of this site is running |
//! | `launcher` | the process that starts a worker for each database |
//! | `violations` | protocol violations of peers |
//! | `epochs` | schedule for packing epochs |
//! | `reviews` | schedule for reviewing the keys with conflicts |
//! | `orphans` | schedule for the search for orphans in large tables |
//! | `rules` | the process that checks declared rules, and its schedule |
//! | `migrations`, `migrator` | schedule for the steps of the schema; the process that runs them |
//! | `health` | the process that checks a large site's health for its reports, and its schedule |
//! | `child` | starting these three processes |
//! | `self_check` | schedule for comparing rows with their events |
//! | `store` | this database as the sessions' store |
//!
//! Unsafe: background workers.

// A chore that the list in `schedule` lacks is never constructed.
#![deny(dead_code)]

mod callers;
mod child;
mod chore;
mod compare;
mod connection;
mod copy_detection;
mod deferred;
mod epochs;
pub mod event_loop;
mod health;
pub mod launcher;
mod migrations;
mod migrator;
mod notices;
mod orphans;
mod pass;
mod peers;
mod probes;
mod reviews;
mod rules;
mod schedule;
mod self_check;
mod store;
mod tables;
mod transaction;
mod upkeep;
mod views;
mod violations;
mod waiting_tables;

use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::{activity, boundary};
use crate::state::shared::{self, DatabaseSlot};
use crate::state::stream;
use crate::{catalog, replication};
use core::ffi::CStr;
use gundb_core::Hlc;
use notices::Notices;
use pass::{Commits, Pass, Touched};
use peers::Peers;
use pgrx::pg_sys::{self, Datum, Oid};
use schedule::Schedule;
use std::sync::atomic::{Ordering, fence};
use std::time::{Duration, Instant};
use transaction::transaction;

/// Average interval between two NOTIFY transactions under load; commits in between share one. Slow notifications
/// lengthen it, so that they take at most a fifth of the time.
const TELL_EVERY: Duration = Duration::from_millis(2);
/// Interval to which [`TELL_EVERY`] grows, by [`TELL_STEP`], while commits do not let up.
const TELL_EVERY_BUSY: Duration = Duration::from_millis(10);
const TELL_STEP: Duration = Duration::from_micros(250);
const TELL_EVERY_MAX: Duration = Duration::from_millis(20);
/// Interval at which the worker looks whether a restore has ended.
const RESTORE_POLL: Duration = Duration::from_millis(100);
/// Distance between the clock and the stored mark, in milliseconds, at which the mark is moved.
const MARK_NEAR_MS: u64 = 2_500;

/// The worker's main function.
///
/// # Safety
/// Called by PostgreSQL in a background worker, with the database's oid.
#[pgrx::pg_guard]
#[unsafe(no_mangle)]
pub unsafe extern "C-unwind" fn gundb_worker_main(arg: Datum) {
    // SAFETY: the whole body.
    unsafe { boundary::entry(|| run(Oid::from(arg.value() as u32))) }
}

/// Settings that apply to the worker only.
const OWN_SETTINGS: [(&CStr, &CStr); 2] =
    [(c"search_path", c"pg_catalog, pg_temp"), (c"client_min_messages", c"warning")];

fn run(database: Oid) -> Result<()> {
    event_loop::listen_to_signals();
    // SAFETY: in a background worker, before anything else. Leftovers of errors lie in a context that belongs to the
    // worker.
    unsafe {
        pg_sys::BackgroundWorkerInitializeConnectionByOid(database, Oid::INVALID, 0);
        replication::settings::pin_all_transactions();
        for (name, value) in OWN_SETTINGS {
            pg_sys::SetConfigOption(
                name.as_ptr(),
                value.as_ptr(),
                pg_sys::GucContext::PGC_SUSET,
                pg_sys::GucSource::PGC_S_OVERRIDE,
            );
        }
        pg_sys::CurrentMemoryContext = pg_sys::TopMemoryContext;
    }
    if !is_wanted(database)? {
        return Ok(());
    }
    let mine = shared::database()?;
    // SAFETY: this process's own latch and id.
    let is_only_one = unsafe {
        pg_sys::on_shmem_exit(Some(leave), database.into());
        mine.claim_worker(pg_sys::MyLatch, pg_sys::MyProcPid as u32)
    };
    if !is_only_one {
        return Ok(());
    }
    // A process that holds the worker off either sees this claim or is seen by the check below.
    fence(Ordering::SeqCst);
    if shared::is_held_off(database) {
        return Ok(());
    }
    transaction(|| catalog::repair_triggers(None))?;
    loop {
        match work(mine) {
            // If the extension has been created again already, the launcher starts another worker.
            Ok(true) => return is_wanted(database).map(drop),
            Ok(false) => return Ok(()),
            // The worker was told to stop, which cancelled its current statement.
            Err(_) if event_loop::is_stopped() => return Ok(()),
            // pg_cancel_backend ends one transaction, as in a session. The loop starts again with fresh state.
            Err(failure) if failure.sqlstate().as_bytes() == state::CANCELED => failure.free(),
            // DROP EXTENSION has taken a table away. Its slot must not wait for the launcher's next attempt.
            Err(failure) if matches!(is_wanted(database), Ok(false)) => {
                failure.free();
                return Ok(());
            }
            Err(failure) => return Err(failure),
        }
    }
}

/// Returns whether the database needs a worker, and tells the launcher. It needs one if it has the extension in a
/// version that this library supports.
fn is_wanted(database: Oid) -> Result<bool> {
    let mut is_here = transaction(is_at_home)?;
    if !is_here {
        shared::leave(database);
        // A CREATE EXTENSION that committed in between saw that a worker was wanted already, and did not request one.
        is_here = transaction(is_at_home)?;
    }
    if is_here {
        shared::database()?;
        shared::want(database);
    }
    Ok(is_here)
}

/// Works until told to stop. Returns true if the extension was dropped.
fn work(mine: &DatabaseSlot) -> Result<bool> {
    let mut peers = Peers::default();
    let mut notices = Notices::default();
    let mut tell_at = Instant::now();
    let mut chores = Schedule::new(tell_at);
    let mut peers_generation = None;
    // Commits wake nobody while there is no worker, and the previous worker may have ended with unsent news.
    let mut is_first = true;
    let (mut pace, mut has_waited) = (TELL_EVERY, false);
    loop {
        // An append of the worker's would end the restore, with half of the data loaded.
        while mine.is_restoring() {
            if !event_loop::wait(Some(RESTORE_POLL), None)? {
                return Ok(false);
            }
        }
        activity::report_active(chore::EXCHANGING);
        let now = Instant::now();
        let mut commits = None;
        if is_first || mine.is_called() && now >= tell_at {
            commits = transaction(|| collect_news(mine, is_first))?;
            let Some(Commits { streams, is_anew, pushed_to }) = &commits else {
                return Ok(true);
            };
            is_first = false;
            notices.add_streams(streams, *pushed_to);
            notices.send()?;
            pace = if has_waited { (pace + TELL_STEP).min(TELL_EVERY_BUSY) } else { TELL_EVERY };
            let interval = now.elapsed() + (now.elapsed() * 4).clamp(pace, TELL_EVERY_MAX);
            // After a quiet time, a few commits in close succession do not wait.
            tell_at = if now > tell_at + TELL_EVERY_MAX { now - TELL_EVERY_MAX } else { tell_at } + interval;
            // SAFETY: a condition variable in shared memory.
            unsafe { pg_sys::ConditionVariableBroadcast(mine.waiters()) };
            if *is_anew {
                peers.look_anew();
                peers.news_here(None)?;
            } else if !streams.is_empty() {
                peers.news_here(Some(streams))?;
            }
        }
        let generation = mine.peers_generation();
        chores.run_due(&mut Pass {
            mine,
            now,
            commits: commits.as_ref(),
            are_peers_changed: peers_generation.replace(generation) != Some(generation),
            touched: Touched::default(),
            peers: &mut peers,
            notices: &mut notices,
        })?;
        let more = peers.run_due(mine, &mut notices, || mine.is_called() && Instant::now() >= tell_at)?;
        notices.send()?;
        let now = Instant::now();
        let tell = mine.is_called().then(|| tell_at.saturating_duration_since(now));
        has_waited = tell.is_some();
        let figures = event_loop::report_figures()?;
        let chore = chores.next_at(mine).map(|at| at.saturating_duration_since(now));
        let wakes = [more.then_some(Duration::ZERO), tell, chore, notices.wakes_in(), peers.wakes_in(now), figures];
        if !event_loop::wait(wakes.into_iter().flatten().min(), peers.descriptor())? {
            return Ok(false);
        }
    }
}

unsafe extern "C-unwind" fn leave(_code: i32, database: Datum) {
    if let Some(mine) = shared::database_by_oid(Oid::from(database.value() as u32)) {
        // SAFETY: this process's id.
        mine.release_worker(unsafe { pg_sys::MyProcPid } as u32);
    }
}

/// Returns whether this database has the extension. Fails if its version is newer than this library.
fn is_at_home() -> Result<bool> {
    if catalog::find_extension()?.is_none() {
        return Ok(false);
    }
    let version = catalog::version()?;
    if catalog::is_newer_than_library(&version) {
        return Err(Error::new(
            state::WRONG_STATE,
            format!(
                "extension gundb has version {version}, but the loaded library has only version {}",
                env!("CARGO_PKG_VERSION")
            ),
        )
        .hint("Install the library of the extension's version, or a later one, and restart the server.")
        .into());
    }
    Ok(true)
}

/// Returns the commits since the last call, or none if the extension was dropped.
fn collect_news(mine: &DatabaseSlot, is_first: bool) -> Result<Option<Commits>> {
    let mut is_anew = is_first;
    if mine.take_extension_changed() {
        is_anew = true;
        catalog::clear_extension_cache();
        if catalog::find_extension()?.is_none() {
            return Ok(None);
        }
    }
    let mut tables = Vec::new();
    let (is_any, pushed_to) = mine.take_news(&mut tables);
    let is_all = is_any || is_anew;
    let mut streams = Vec::new();
    if is_all {
        streams.extend(catalog::current_streams()?.iter().map(|stream| stream.name.clone()));
    } else {
        for table in tables {
            streams.extend(stream::name_of_table(table)?);
        }
    }
    let running = mine.running();
    if running.run != 0 {
        let hlc = mine.hlc();
        if hlc.millis() + MARK_NEAR_MS > mine.mark().millis() && hlc > Hlc::MIN {
            run::move_mark(mine, hlc)?;
        }
    }
    Ok(Some(Commits { streams, is_anew, pushed_to: pushed_to.filter(|_| !is_all) }))
}

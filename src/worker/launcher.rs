//! The launcher: a static background worker that starts one worker for each database that has the extension.
//!
//! | event | reaction |
//! |---|---|
//! | the server starts, or is promoted | starts workers for two databases at a time; those without gundb exit at once |
//! | CREATE EXTENSION commits | starts that database's worker |
//! | DROP EXTENSION commits | none: the worker exits by itself |
//! | DROP DATABASE or similar runs | starts no worker there until the statement has ended (see `utility`) |
//! | a worker ends | restarts it after a pause that doubles up to a minute |
//! | no worker slot is free | logs this once, and retries after such a pause |
//! | the launcher itself ends | PostgreSQL restarts it; it finds the running workers in shared memory |
//!
//! The launcher connects to no database, so it never blocks statements such as DROP DATABASE.
//!
//! Must hold: a database has one worker. Each worker claims its database in shared memory, and exits if another one
//! has.
//!
//! Unsafe: background workers and a scan of pg_database.

use crate::error::{Error, Result, state};
use crate::pg::boundary::{self, report};
use crate::state::shared;
use crate::worker::event_loop;
use core::ffi::c_char;
use gundb_core::retry::Backoff;
use pgrx::PgLogLevel;
use pgrx::pg_sys::{self, Datum, Oid};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Longest pause before a worker is started again.
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// Maximum workers that look for the extension at the same time. The other slots stay free for others.
const LOOKING_MAX: usize = 2;
/// Longest wait for the slot of such a worker before the next attempt.
const SLOT_WAIT: Duration = Duration::from_millis(100);

fn fixed<const N: usize>(text: &str) -> [c_char; N] {
    let mut out = [0; N];
    for (to, from) in out.iter_mut().zip(text.bytes().take(N - 1)) {
        *to = from as c_char;
    }
    out
}

fn description(name: &str, function: &str) -> pg_sys::BackgroundWorker {
    pg_sys::BackgroundWorker {
        bgw_name: fixed(name),
        bgw_type: fixed(name.split(':').next().unwrap_or(name)),
        bgw_flags: (pg_sys::BGWORKER_SHMEM_ACCESS | pg_sys::BGWORKER_BACKEND_DATABASE_CONNECTION) as i32,
        // Not on a standby; the worker starts there after promotion.
        bgw_start_time: pg_sys::BgWorkerStartTime::BgWorkerStart_RecoveryFinished,
        bgw_library_name: fixed("gundb"),
        bgw_function_name: fixed(function),
        ..Default::default()
    }
}

/// Describes a process for one database, whose start and end wake this one.
pub(super) fn for_database(kind: &str, function: &str, database: Oid) -> pg_sys::BackgroundWorker {
    pg_sys::BackgroundWorker {
        bgw_restart_time: pg_sys::BGW_NEVER_RESTART,
        bgw_main_arg: Datum::from(database),
        // SAFETY: this process's id.
        bgw_notify_pid: unsafe { pg_sys::MyProcPid },
        ..description(&format!("{kind}: database {}", database.to_u32()), function)
    }
}

/// Registers the launcher; called while the library is preloaded.
pub fn register() {
    // pg_upgrade requires that nobody else is connected.
    // SAFETY: reads a flag of the postmaster.
    if unsafe { pg_sys::IsBinaryUpgrade } {
        return;
    }
    let mut worker = description("gundb launcher", "gundb_launcher_main");
    worker.bgw_restart_time = 5;
    // SAFETY: PostgreSQL copies the description.
    unsafe { pg_sys::RegisterBackgroundWorker(&mut worker) };
}

/// The worker of a database, either running or due to start at `next`.
struct ManagedWorker {
    /// Registration by this launcher; null if an earlier launcher registered the worker, or if none runs.
    handle: *mut pg_sys::BackgroundWorkerHandle,
    /// True if a worker was running at the launcher's last check.
    runs: bool,
    /// True if a worker has ever checked for the extension. Until then shared memory does not say whether one is
    /// wanted.
    has_looked: bool,
    started: Instant,
    next: Instant,
    backoff: Backoff,
}

impl ManagedWorker {
    fn to_start(now: Instant) -> ManagedWorker {
        ManagedWorker {
            handle: core::ptr::null_mut(),
            runs: false,
            has_looked: false,
            started: now,
            next: now,
            backoff: Backoff::default(),
        }
    }

    /// Returns whether a worker is running or about to start.
    fn is_alive(&self, database: Oid) -> bool {
        let mut pid = 0;
        // SAFETY: a handle of this process.
        let is_registered = !self.handle.is_null()
            && unsafe { pg_sys::GetBackgroundWorkerPid(self.handle, &mut pid) }
                != pg_sys::BgwHandleStatus::BGWH_STOPPED;
        is_registered || shared::has_worker(database)
    }
}

/// All workers, by database.
#[derive(Default)]
struct Workers {
    by_database: BTreeMap<u32, ManagedWorker>,
    /// True if the log says that no slot is free; logged again only after a worker could start.
    told_full: bool,
    /// Databases in which no worker has looked for the extension yet.
    unseen: Vec<Oid>,
}

impl Workers {
    fn add(&mut self, database: Oid) {
        self.by_database.entry(database.to_u32()).or_insert_with(|| ManagedWorker::to_start(Instant::now()));
    }

    /// Returns the workers of databases that are not known to have the extension.
    fn looking(&self) -> impl Iterator<Item = &ManagedWorker> {
        self.by_database
            .iter()
            .filter(|(database, _)| !shared::is_wanted((**database).into()))
            .map(|(_, worker)| worker)
    }
}

/// The launcher's main function.
///
/// # Safety
/// Called by PostgreSQL in a background worker.
#[pgrx::pg_guard]
#[unsafe(no_mangle)]
pub unsafe extern "C-unwind" fn gundb_launcher_main(_arg: Datum) {
    // SAFETY: covers the whole body; nothing is left to drop when the process exits.
    unsafe {
        boundary::entry(run);
        // PostgreSQL never restarts a worker that exits with 0. Its own logical replication launcher exits with 1, too.
        pg_sys::proc_exit(1)
    }
}

fn run() -> Result<()> {
    event_loop::listen_to_signals();
    // SAFETY: in a background worker, before anything else; connects to no database.
    unsafe { pg_sys::BackgroundWorkerInitializeConnection(core::ptr::null(), core::ptr::null(), 0) };
    let Some(shared) = shared::launcher() else {
        return Ok(());
    };
    // SAFETY: this process's own latch.
    unsafe {
        shared.set_latch(pg_sys::MyLatch);
        pg_sys::on_shmem_exit(Some(leave), Datum::null());
    }
    crate::pg::standby::mark_start()?;
    let mut workers = Workers { unseen: databases()?, ..Workers::default() };
    loop {
        shared::wanted().into_iter().for_each(|database| workers.add(database));
        let pause = start_due(&mut workers)?;
        if workers.looking().count() < LOOKING_MAX
            && let Some(database) = workers.unseen.pop()
        {
            workers.add(database);
            continue;
        }
        if !event_loop::wait(pause, None)? {
            return Ok(());
        }
    }
}

unsafe extern "C-unwind" fn leave(_code: i32, _arg: Datum) {
    if let Some(shared) = shared::launcher() {
        shared.set_latch(core::ptr::null_mut());
    }
}

/// Starts the workers that are due. Returns the maximum time to sleep, or none if all are running.
fn start_due(workers: &mut Workers) -> Result<Option<Duration>> {
    let now = Instant::now();
    let mut wake: Option<Instant> = None;
    for database in workers.by_database.keys().copied().collect::<Vec<_>>() {
        let oid = Oid::from(database);
        let Some(worker) = workers.by_database.get_mut(&database) else { continue };
        let is_held_off = shared::is_held_off(oid);
        if worker.is_alive(oid) {
            (worker.runs, worker.has_looked) = (true, true);
            continue;
        }
        if core::mem::take(&mut worker.runs) {
            worker.handle = core::ptr::null_mut();
            if is_held_off {
                // The worker was stopped on request; it did not fail.
                worker.backoff = Backoff::default();
            }
            worker.next = now + worker.backoff.failed(now - worker.started, PAUSE_MAX);
        }
        if worker.has_looked && !shared::is_wanted(oid) {
            workers.by_database.remove(&database);
        } else if is_held_off {
            // The launcher is woken when the statement ends.
        } else if worker.next <= now {
            let next = start(workers, oid)?;
            wake = Some(wake.map_or(next, |wake| wake.min(next)));
        } else {
            wake = Some(wake.map_or(worker.next, |wake| wake.min(worker.next)));
        }
    }
    Ok(wake.map(|wake| wake.saturating_duration_since(now)))
}

/// Starts a worker, or postpones that if no slot is free. Returns the time to look at it again.
fn start(workers: &mut Workers, database: Oid) -> Result<Instant> {
    let mut description = for_database("gundb worker", "gundb_worker_main", database);
    let mut handle = core::ptr::null_mut();
    // SAFETY: PostgreSQL copies the description; the handle lives in this process until it ends.
    let is_registered = unsafe { pg_sys::RegisterDynamicBackgroundWorker(&mut description, &mut handle) };
    let now = Instant::now();
    if !is_registered && workers.looking().any(|worker| worker.runs) {
        // That worker's slot is free in a moment, and its end wakes the launcher.
        return Ok(now + SLOT_WAIT);
    }
    if !is_registered && !workers.told_full {
        report(
            PgLogLevel::LOG,
            Error::new(
                state::CONFIGURATION_LIMIT,
                "gundb: cannot start a worker, because no background worker slot is free",
            )
            .hint(
                "Increase max_worker_processes and restart the server. Until then appends continue, but a database \
                 without a worker exchanges no events with peers, and its consumers poll every second. Its \
                 gundb.health reports that.",
            ),
        )?;
    }
    workers.told_full = !is_registered;
    if let Some(worker) = workers.by_database.get_mut(&database.to_u32()) {
        worker.started = now;
        if is_registered {
            (worker.handle, worker.runs, worker.has_looked) = (handle, true, true);
        } else {
            worker.next = now + worker.backoff.failed(Duration::ZERO, PAUSE_MAX);
        }
    }
    Ok(now)
}

/// Returns the databases that accept connections.
fn databases() -> Result<Vec<Oid>> {
    let mut found = Vec::new();
    // SAFETY: a plain scan of a shared catalog in a transaction of its own.
    unsafe {
        pg_sys::StartTransactionCommand();
        let relation = pg_sys::table_open(pg_sys::DatabaseRelationId, pg_sys::AccessShareLock as i32);
        let scan = pg_sys::table_beginscan_catalog(relation, 0, core::ptr::null_mut());
        loop {
            let tuple = pg_sys::heap_getnext(scan, pg_sys::ScanDirection::ForwardScanDirection);
            if tuple.is_null() {
                break;
            }
            let header = (*tuple).t_data;
            let form = header.cast::<u8>().add((*header).t_hoff as usize).cast::<pg_sys::FormData_pg_database>();
            if (*form).datallowconn {
                found.push((*form).oid);
            }
        }
        pg_sys::heap_endscan(scan);
        pg_sys::table_close(relation, pg_sys::AccessShareLock as i32);
        pg_sys::CommitTransactionCommand();
    }
    Ok(found)
}

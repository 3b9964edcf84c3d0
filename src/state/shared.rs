//! Shared memory: state of each database with the extension, from start to stop of the server.
//!
//! The lifetime of this memory defines the run. A run is drawn here and ends with a stop or crash, so no later server
//! process continues one of its lanes, whatever happened to the data directory in between.
//!
//! Must hold: stamps ascend. Of two stamps of a run, the greater never has the smaller epoch. A lane number below the
//! floor is never assigned. Code under a spinlock neither allocates, raises errors nor waits.

use crate::error::{Error, Result, state};
use crate::pg::spinlock::SpinLock;
use crate::settings;
use crate::state::callers::Callers;
use crate::state::deferred::{DeferredFlag, DeferredWork};
use crate::state::mailbox::{Mailbox, ShortText};
use crate::state::promises::Promises;
use crate::state::view_costs::Costs;
use crate::state::writers::{self, Target};
use crate::state::writes::Writes;
use crate::state::{change_log, lane_heads, last_writers, listeners, preload, promotion, unwritten};
use gundb_core::epochs::EpochNumbers;
use gundb_core::{Hlc, SiteId};
use gundb_trust::Key;
use pgrx::pg_sys;
use pgrx::prelude::*;
use std::ffi::CStr;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicPtr, AtomicU32, Ordering, fence};
use uuid::Uuid;

/// Maximum streams in the list for the worker; beyond that it checks all streams. A busy worker looks every 20 ms, so
/// this suffices for 25,000 commits a second.
pub const NEWS_MAX: usize = 512;

/// Maximum comparisons queued for the worker; further ones displace the oldest.
const COMPARISONS_MAX: usize = 8;
/// Maximum peers remembered as refusing this site; further ones displace the oldest.
const REFUSALS_MAX: usize = 16;
/// Maximum protocol violations queued for the worker; further ones displace the oldest.
const VIOLATIONS_MAX: usize = 4;

/// The slot of a database.
pub struct DatabaseSlot {
    oid: AtomicU32,
    running: SpinLock<Running>,
    news: SpinLock<News>,
    /// The worker's latch, null while there is no worker.
    worker_latch: AtomicPtr<pg_sys::Latch>,
    worker_pid: AtomicU32,
    /// Set by the first commit that the worker has not seen yet; later commits need not wake it again.
    worker_called: AtomicBool,
    /// Set when the extension is created or dropped, so that the worker checks whether it is still wanted.
    extension_changed: AtomicBool,
    /// True if the database needs a worker.
    wanted: AtomicBool,
    /// True if the database has lost the extension, so that another database may take the slot.
    is_abandoned: AtomicBool,
    /// Number of statements that need the worker to stay away.
    held_off: AtomicU32,
    /// True while rows may be inserted with their coordinates; ends with the first append.
    restoring: AtomicBool,
    /// A run, and the time since which its shared sequences give only unused keys; 0 if they always did.
    keys_fresh: SpinLock<(u64, pg_sys::TimestampTz)>,
    /// Incremented when peers or their permissions change.
    peers_generation: AtomicU32,
    /// Incremented when a stream's table is about to be removed.
    removals: AtomicU32,
    pub writes: Writes,
    /// Incremented when somebody requests an immediate exchange with all peers.
    syncs_asked: AtomicU32,
    /// The same, counted before a request reads the clock.
    syncs_begun: AtomicU32,
    /// Time of the last such request.
    last_sync_asked: AtomicI64,
    comparisons: SpinLock<Mailbox<ComparisonAsked, COMPARISONS_MAX>>,
    flushes: SpinLock<Mailbox<ShortText<63>, COMPARISONS_MAX>>,
    offences: SpinLock<Mailbox<ReportedViolation, VIOLATIONS_MAX>>,
    failures: SpinLock<Mailbox<(ReportedViolation, i32), VIOLATIONS_MAX>>,
    refused_keys: SpinLock<Mailbox<(SiteId, Key), VIOLATIONS_MAX>>,
    refusals: SpinLock<Mailbox<Refusal, REFUSALS_MAX>>,
    pub callers: SpinLock<Callers>,
    pub promises: SpinLock<Promises>,
    /// The oldest position in the log for which own events have waited in vain, and since when, in milliseconds.
    pub standby_awaited: SpinLock<Option<(u64, u64)>>,
    /// Flag for deferred view updates.
    late: DeferredFlag,
    /// Flag for delayed rows of tracked tables.
    delayed_rows: DeferredFlag,
    /// Flag for waiting transactions of other sites.
    staged: DeferredFlag,
    /// Flag for streams that may lack a table here.
    declared: DeferredFlag,
    /// Flag for orders to forget.
    orders: DeferredFlag,
    /// Consumers that wait for events.
    waiters: core::cell::UnsafeCell<pg_sys::ConditionVariable>,
}

/// State of the run. All zero means that no run has begun.
#[derive(Clone, Copy)]
pub struct Running {
    /// Oid of the extension. After DROP and CREATE EXTENSION the database is another site.
    pub extension: u32,
    pub site: [u8; 16],
    pub run: u64,
    /// The previous run, 0 if none, and the stamp at which this one was drawn. Both are part of the run's record.
    pub previous: u64,
    pub started: Hlc,
    hlc: Hlc,
    mark: Hlc,
    epochs: EpochNumbers,
    /// True once the run has applied events of other sites, or has begun to.
    applies: bool,
    lane_floor: u32,
    lane_top: u32,
    /// True if a committed transaction has written the run's record and its epoch 0.
    recorded: bool,
}

impl Default for Running {
    fn default() -> Running {
        Running {
            extension: 0,
            site: [0; 16],
            run: 0,
            previous: 0,
            started: Hlc::MIN,
            hlc: Hlc::MIN,
            mark: Hlc::MIN,
            epochs: EpochNumbers::default(),
            applies: false,
            lane_floor: 0,
            lane_top: 0,
            recorded: false,
        }
    }
}

impl Running {
    pub fn is_recorded(&self) -> bool {
        self.recorded
    }

    pub fn applies(&self) -> bool {
        self.applies
    }
}

struct News {
    streams: [u32; NEWS_MAX],
    len: usize,
    all: bool,
    /// The backend to which a peer has pushed all these events, if it is only one.
    pushed_to: Option<i32>,
}

impl News {
    const NONE: News = News { streams: [0; NEWS_MAX], len: 0, all: false, pushed_to: None };
}

/// A requested comparison: its token and the peer's name.
pub type ComparisonAsked = (i64, ShortText<63>);

/// A peer that persistently refuses this site's connection, and the time in microseconds since 2000.
pub type Refusal = (ShortText<63>, i64);

/// A protocol violation of a connecting site: its role and uuid, and the reason.
pub type ReportedViolation = (u32, [u8; 16], ShortText<400>);

// SAFETY: every field is an atomic, a spinlock, or PostgreSQL's own shared structure.
unsafe impl Sync for DatabaseSlot {}

/// A stamp, with the greatest epoch that was visible when it was taken.
#[derive(Clone, Copy)]
pub struct Stamp {
    pub hlc: Hlc,
    pub epoch: u64,
}

/// Reason why no stamp could be assigned.
pub enum NoStamp {
    /// The stored mark must be moved ahead first.
    MarkReached(Hlc),
    /// The clock has reached the end of year 9999.
    EndOfTime,
    /// The epoch's transaction is committing; the caller must first find out whether it is visible.
    EpochDrawn(u64),
}

struct Memory {
    databases: *const DatabaseSlot,
    count: usize,
    lock: *mut pg_sys::LWLock,
    launcher: *const Launcher,
    costs: *const Costs,
}

/// The launcher's latch, null while no launcher runs.
pub struct Launcher {
    latch: AtomicPtr<pg_sys::Latch>,
}

impl Launcher {
    pub fn set_latch(&self, latch: *mut pg_sys::Latch) {
        self.latch.store(latch, Ordering::Release);
    }

    fn wake(&self) {
        let latch = self.latch.load(Ordering::Acquire);
        if !latch.is_null() {
            // SAFETY: a latch of the PGPROC array, which stays mapped.
            unsafe { pg_sys::SetLatch(latch) };
        }
    }
}

struct Once(core::cell::UnsafeCell<Option<Memory>>);
// SAFETY: written once in the postmaster before it forks; a backend has one thread.
unsafe impl Sync for Once {}
static MEMORY: Once = Once(core::cell::UnsafeCell::new(None));

struct Mine(core::cell::Cell<Option<&'static DatabaseSlot>>);
// SAFETY: a backend has one thread.
unsafe impl Sync for Mine {}
static MINE: Mine = Mine(core::cell::Cell::new(None));

const NAME: &CStr = c"gundb";

fn memory() -> Option<&'static Memory> {
    // SAFETY: written once, before any backend reads it.
    unsafe { (*MEMORY.0.get()).as_ref() }
}

/// Returns whether the library was preloaded.
pub fn is_available() -> bool {
    memory().is_some()
}

fn bytes(count: usize) -> usize {
    size_of::<Launcher>() + count * size_of::<DatabaseSlot>() + size_of::<Costs>()
}

static mut PREVIOUS_REQUEST: pg_sys::shmem_request_hook_type = None;
static mut PREVIOUS_STARTUP: pg_sys::shmem_startup_hook_type = None;

/// Installs the hooks for requesting and initializing shared memory.
pub fn register() {
    // SAFETY: called from _PG_init in the postmaster.
    unsafe {
        PREVIOUS_REQUEST = pg_sys::shmem_request_hook;
        pg_sys::shmem_request_hook = Some(request);
        PREVIOUS_STARTUP = pg_sys::shmem_startup_hook;
        pg_sys::shmem_startup_hook = Some(startup);
    }
}

#[pg_guard]
unsafe extern "C-unwind" fn request() {
    // SAFETY: this hook is where these calls are allowed.
    unsafe {
        if let Some(previous) = PREVIOUS_REQUEST {
            previous();
        }
        let arrays = writers::bytes()
            + lane_heads::bytes()
            + last_writers::bytes()
            + unwritten::bytes()
            + listeners::bytes()
            + promotion::bytes();
        pg_sys::RequestAddinShmemSpace(bytes(settings::max_databases()) + arrays);
        pg_sys::RequestNamedLWLockTranche(NAME.as_ptr(), 1);
        change_log::request();
    }
}

/// Initializes the shared memory.
#[pg_guard]
unsafe extern "C-unwind" fn startup() {
    let count = settings::max_databases();
    // SAFETY: ShmemInitStruct returns memory of the requested size, aligned for any type. It is initialized once before
    // the first backend is forked, and again after a crash, when no backend is left.
    unsafe {
        if let Some(previous) = PREVIOUS_STARTUP {
            previous();
        }
        let mut found = false;
        let start = pg_sys::ShmemInitStruct(NAME.as_ptr(), bytes(count), &mut found);
        let launcher = start.cast::<Launcher>();
        let databases = start.add(size_of::<Launcher>()).cast::<DatabaseSlot>();
        let costs = databases.add(count).cast::<Costs>();
        if !found {
            costs.write_bytes(0, 1);
            launcher.write(Launcher { latch: AtomicPtr::default() });
            for i in 0..count {
                let slot = databases.add(i);
                slot.write(DatabaseSlot {
                    oid: AtomicU32::new(0),
                    running: SpinLock::new(Running::default()),
                    news: SpinLock::new(News::NONE),
                    worker_latch: AtomicPtr::default(),
                    worker_pid: AtomicU32::new(0),
                    worker_called: AtomicBool::new(false),
                    extension_changed: AtomicBool::new(false),
                    wanted: AtomicBool::new(false),
                    is_abandoned: AtomicBool::new(false),
                    held_off: AtomicU32::new(0),
                    restoring: AtomicBool::new(false),
                    keys_fresh: SpinLock::new((0, 0)),
                    peers_generation: AtomicU32::new(0),
                    removals: AtomicU32::new(0),
                    writes: Writes::default(),
                    syncs_asked: AtomicU32::new(0),
                    syncs_begun: AtomicU32::new(0),
                    last_sync_asked: AtomicI64::new(0),
                    comparisons: SpinLock::new(Mailbox::EMPTY),
                    flushes: SpinLock::new(Mailbox::EMPTY),
                    offences: SpinLock::new(Mailbox::EMPTY),
                    failures: SpinLock::new(Mailbox::EMPTY),
                    refused_keys: SpinLock::new(Mailbox::EMPTY),
                    refusals: SpinLock::new(Mailbox::EMPTY),
                    callers: SpinLock::new(Callers::default()),
                    promises: SpinLock::new(Promises::default()),
                    standby_awaited: SpinLock::new(None),
                    late: DeferredFlag::unknown(),
                    delayed_rows: DeferredFlag::unknown(),
                    staged: DeferredFlag::unknown(),
                    declared: DeferredFlag::unknown(),
                    orders: DeferredFlag::unknown(),
                    waiters: core::mem::zeroed(),
                });
                pg_sys::ConditionVariableInit((*slot).waiters.get());
            }
        }
        writers::attach();
        lane_heads::attach();
        last_writers::attach();
        unwritten::attach();
        listeners::attach();
        promotion::attach();
        change_log::attach();
        let lock = &raw mut (*pg_sys::GetNamedLWLockTranche(NAME.as_ptr())).lock;
        *MEMORY.0.get() = Some(Memory { databases, count, lock, launcher, costs });
    }
}

/// Returns the launcher's state.
pub fn launcher() -> Option<&'static Launcher> {
    // SAFETY: shared memory stays mapped for the life of the process.
    memory().map(|memory| unsafe { &*memory.launcher })
}

/// Returns statistics on the cost of maintaining views.
pub fn costs() -> Option<&'static Costs> {
    // SAFETY: as above.
    memory().map(|memory| unsafe { &*memory.costs })
}

fn slots(memory: &'static Memory) -> &'static [DatabaseSlot] {
    // SAFETY: `count` slots were written in `startup`.
    unsafe { core::slice::from_raw_parts(memory.databases, memory.count) }
}

/// Returns the slot of this backend's database, after claiming one if necessary.
pub fn database_if_any() -> Option<&'static DatabaseSlot> {
    // SAFETY: set before any SQL can run in this backend.
    let oid = unsafe { pg_sys::MyDatabaseId }.to_u32();
    let is_abandoned = |slot: &DatabaseSlot| slot.is_abandoned.load(Ordering::Acquire);
    if let Some(mine) = MINE.0.get().filter(|mine| !is_abandoned(mine) && mine.oid.load(Ordering::Relaxed) == oid) {
        return Some(mine);
    }
    let memory = memory()?;
    if oid == 0 {
        return None;
    }
    // SAFETY: an ordinary LWLock section; nothing in it raises.
    let found = unsafe {
        pg_sys::LWLockAcquire(memory.lock, pg_sys::LWLockMode::LW_EXCLUSIVE);
        let all = slots(memory);
        let found = all
            .iter()
            .find(|slot| slot.oid.load(Ordering::Relaxed) == oid)
            .or_else(|| all.iter().find(|slot| slot.oid.load(Ordering::Relaxed) == 0))
            .or_else(|| {
                let slot = all.iter().find(|slot| is_abandoned(slot) && slot.worker_pid() == 0)?;
                release_database(slot.oid.load(Ordering::Relaxed).into());
                Some(slot)
            });
        if let Some(slot) = found {
            slot.oid.store(oid, Ordering::Relaxed);
            slot.is_abandoned.store(false, Ordering::Release);
        }
        pg_sys::LWLockRelease(memory.lock);
        found
    };
    MINE.0.set(found);
    found
}

/// Returns the slot of this backend's database, or an error that says what to configure.
pub fn database() -> Result<&'static DatabaseSlot> {
    if !is_available() {
        return Err(preload::not_preloaded().into());
    }
    database_if_any().ok_or_else(|| {
        Error::new(state::CONFIGURATION_LIMIT, "the number of databases that use gundb exceeds gundb.max_databases")
            .hint("Increase gundb.max_databases in postgresql.conf and restart the server.")
            .into()
    })
}

/// Returns the databases that need a worker.
pub fn wanted() -> Vec<pg_sys::Oid> {
    let Some(memory) = memory() else { return Vec::new() };
    let wanted = slots(memory).iter().filter(|slot| slot.wanted.load(Ordering::Acquire));
    wanted.map(|slot| pg_sys::Oid::from(slot.oid.load(Ordering::Relaxed))).filter(|oid| oid.to_u32() != 0).collect()
}

pub fn is_wanted(oid: pg_sys::Oid) -> bool {
    database_by_oid(oid).is_some_and(|slot| slot.wanted.load(Ordering::Acquire))
}

/// Requests a worker from the launcher.
pub fn want(oid: pg_sys::Oid) {
    if let Some(slot) = database_by_oid(oid)
        && !slot.wanted.swap(true, Ordering::AcqRel)
        && let Some(launcher) = launcher()
    {
        launcher.wake();
    }
}

/// Records that the database needs no worker, and no slot until it uses gundb again.
pub fn leave(oid: pg_sys::Oid) {
    if let Some(slot) = database_by_oid(oid) {
        slot.is_abandoned.store(true, Ordering::Release);
        slot.wanted.store(false, Ordering::Release);
    }
}

/// Returns whether the database has a running worker, whoever started it.
pub fn has_worker(oid: pg_sys::Oid) -> bool {
    database_by_oid(oid).is_some_and(|slot| slot.worker_pid() != 0)
}

/// Returns whether a statement needs the worker to stay away.
pub fn is_held_off(oid: pg_sys::Oid) -> bool {
    database_by_oid(oid).is_some_and(|slot| slot.held_off.load(Ordering::Acquire) > 0)
}

/// Stops the worker of a database and keeps it from restarting until [`let_go`].
pub fn hold_off(oid: pg_sys::Oid) -> bool {
    let Some(slot) = database_by_oid(oid) else { return false };
    slot.held_off.fetch_add(1, Ordering::AcqRel);
    // A worker that is starting either has not registered yet and will see the counter, or is found here.
    fence(Ordering::SeqCst);
    let pid = slot.worker_pid();
    if pid != 0 {
        // SAFETY: SIGTERM to our own worker, which cancels its statement and exits.
        unsafe { libc::kill(pid as i32, libc::SIGTERM) };
    }
    true
}

/// Reverts [`hold_off`].
pub fn let_go(oid: pg_sys::Oid) {
    if let Some(slot) = database_by_oid(oid) {
        slot.held_off.fetch_sub(1, Ordering::AcqRel);
    }
    if let Some(launcher) = launcher() {
        launcher.wake();
    }
}

/// Returns the slot of a database, if it has one.
pub fn database_by_oid(oid: pg_sys::Oid) -> Option<&'static DatabaseSlot> {
    slots(memory()?).iter().find(|slot| slot.oid.load(Ordering::Relaxed) == oid.to_u32())
}

/// Notes a write in this backend's database, if that has a slot. Claims none, and raises no error.
pub fn note_write() {
    // SAFETY: set before any transaction can write.
    let oid = unsafe { pg_sys::MyDatabaseId };
    let mine = MINE.0.get().filter(|mine| mine.oid.load(Ordering::Relaxed) == oid.to_u32());
    if let Some(mine) = mine.or_else(|| database_by_oid(oid)) {
        mine.writes.note();
    }
}

/// Releases the slot of a dropped database, whose oid may be reused.
pub fn release_database(oid: pg_sys::Oid) {
    if let Some(slot) = database_by_oid(oid) {
        *slot.running.lock() = Running::default();
        *slot.news.lock() = News::NONE;
        slot.comparisons.lock().take();
        slot.flushes.lock().take();
        slot.offences.lock().take();
        slot.failures.lock().take();
        slot.refused_keys.lock().take();
        slot.refusals.lock().take();
        slot.restoring.store(false, Ordering::Relaxed);
        *slot.callers.lock() = Callers::default();
        *slot.promises.lock() = Promises::default();
        slot.late.reset();
        slot.delayed_rows.reset();
        slot.staged.reset();
        slot.declared.reset();
        slot.orders.reset();
        slot.wanted.store(false, Ordering::Release);
        slot.held_off.store(0, Ordering::Release);
        slot.oid.store(0, Ordering::Relaxed);
    }
}

impl DatabaseSlot {
    /// Returns the current state of the run.
    pub fn running(&self) -> Running {
        *self.running.lock()
    }

    /// Begins a run, unless another backend already has. `mark` is the stored high-water mark.
    pub fn open_run(&self, candidate: Running, mark: Hlc) {
        let mut running = self.running.lock();
        if running.run == 0 || running.extension != candidate.extension {
            *running = Running { hlc: mark, mark, ..candidate };
        }
    }

    /// Ends the run; the next append draws another. The caller has locked out all appenders.
    pub fn end_run(&self) {
        *self.running.lock() = Running::default();
    }

    pub fn site(&self) -> Option<SiteId> {
        let running = self.running();
        (running.run != 0).then(|| SiteId(Uuid::from_bytes(running.site)))
    }

    /// Returns the next stamp, greater than all earlier ones. `unseen` is an epoch that the caller has found not to be
    /// visible. A `target` is noted before any greater stamp is drawn.
    pub fn stamp(
        &self,
        now_ms: u64,
        unseen: Option<u64>,
        target: Option<Target>,
    ) -> core::result::Result<Stamp, NoStamp> {
        let mut running = self.running.lock();
        let drawn = running.epochs.drawn();
        if drawn != running.epochs.published() && Some(drawn) != unseen {
            return Err(NoStamp::EpochDrawn(drawn));
        }
        let next = Hlc::tick(running.hlc, now_ms).ok_or(NoStamp::EndOfTime)?;
        if next > running.mark {
            return Err(NoStamp::MarkReached(next));
        }
        running.hlc = next;
        if let Some(target) = target {
            writers::note(target, next);
        }
        Ok(Stamp { hlc: next, epoch: running.epochs.refer() })
    }

    /// Makes all later stamps greater than this one.
    pub fn observe(&self, hlc: Hlc) {
        let mut running = self.running.lock();
        running.hlc = running.hlc.max(hlc);
    }

    /// Records that events of other sites are about to be stored.
    pub fn begin_applying(&self) {
        self.running.lock().applies = true;
    }

    /// Returns the number of the run's last committed epoch, for a transaction that holds the lock of epochs.
    pub fn last_epoch(&self) -> u64 {
        self.running.lock().epochs.published()
    }

    /// Draws the next epoch of a run, for a transaction that holds the lock of epochs and is about to commit.
    pub fn draw_epoch(&self, run: u64) -> Option<u64> {
        let mut running = self.running.lock();
        (running.run == run).then(|| running.epochs.draw())
    }

    /// Returns the run's epoch before the last, if nothing refers to it, and a stamp. The epoch may be deleted unless
    /// it began before that stamp. `since` is the beginning of the last epoch. The caller holds the lock of epochs.
    pub fn unused_epoch(&self, run: u64, since: Hlc) -> Option<(u64, Hlc)> {
        let running = self.running.lock();
        if running.run == run { running.epochs.unused(since) } else { None }
    }

    /// Returns whether the run has drawn an epoch after epoch 0.
    pub fn draws_first_epoch(&self) -> bool {
        self.running.lock().epochs.drawn() > 0
    }

    /// Makes later stamps refer to an epoch, which is now visible. Never raises an error.
    pub fn publish_epoch(&self, run: u64, epoch: u64) {
        let mut running = self.running.lock();
        if running.run == run {
            running.epochs.publish(epoch);
        }
    }

    /// Frees the number of an epoch whose transaction was rolled back. Never raises an error.
    pub fn give_epoch_back(&self, run: u64, epoch: u64) {
        let mut running = self.running.lock();
        if running.run == run {
            running.epochs.give_back(epoch);
        }
    }

    /// Returns the flag for this kind of deferred work.
    pub fn deferred(&self, work: DeferredWork) -> &DeferredFlag {
        match work {
            DeferredWork::ViewUpdates => &self.late,
            DeferredWork::TableRows => &self.delayed_rows,
            DeferredWork::StagedTransactions => &self.staged,
            DeferredWork::MissingTables => &self.declared,
            DeferredWork::Orders => &self.orders,
        }
    }

    /// Returns the clock's current value, without advancing it.
    pub fn hlc(&self) -> Hlc {
        self.running.lock().hlc
    }

    /// Allows stamps up to `mark`, which has been stored.
    pub fn set_mark(&self, mark: Hlc) {
        let mut running = self.running.lock();
        running.mark = running.mark.max(mark);
    }

    pub fn mark(&self) -> Hlc {
        self.running.lock().mark
    }

    /// Records that a transaction that wrote the record of `run` has committed.
    pub fn set_recorded(&self, run: u64) {
        let is_new_site = {
            let mut running = self.running.lock();
            running.run == run && !core::mem::replace(&mut running.recorded, true) && running.previous == 0
        };
        if is_new_site {
            // The worker then records the place. Without it, the first restart would look like a restore.
            self.peers_changed();
        }
    }

    /// Returns the lowest lane number that may be assigned.
    pub fn lane_floor(&self) -> u32 {
        self.running.lock().lane_floor
    }

    /// Records that a lane number is in use.
    pub fn took_lane(&self, number: u32) {
        let mut running = self.running.lock();
        running.lane_top = running.lane_top.max(number);
    }

    /// Prevents all lane numbers assigned so far from being assigned again in this run.
    pub fn raise_lane_floor(&self) {
        let mut running = self.running.lock();
        if running.run != 0 {
            running.lane_floor = running.lane_top + 1;
            running.lane_top = running.lane_floor;
        }
    }

    /// Returns whether rows may be inserted with their coordinates.
    pub fn is_restoring(&self) -> bool {
        self.restoring.load(Ordering::Relaxed)
    }

    pub fn set_restoring(&self, restoring: bool) {
        self.restoring.store(restoring, Ordering::Relaxed);
    }

    /// Notifies the worker of a commit that wrote to these streams. `pushed_to` is the backend if it has stored only
    /// what its peer has pushed. Never raises an error.
    pub fn announce(&self, streams: impl Iterator<Item = pg_sys::Oid>, pushed_to: Option<i32>) {
        {
            let mut news = self.news.lock();
            news.pushed_to = pushed_to.filter(|_| news.len == 0 || news.pushed_to == pushed_to);
            for stream in streams {
                let stream = stream.to_u32();
                let len = news.len;
                if news.all || news.streams[..len].contains(&stream) {
                    continue;
                }
                if len == NEWS_MAX {
                    news.all = true;
                } else {
                    news.streams[len] = stream;
                    news.len = len + 1;
                }
            }
        }
        self.call_worker();
    }

    /// Wakes the worker, unless there is none or it was woken already.
    pub fn call_worker(&self) {
        let latch = self.worker_latch.load(Ordering::Acquire);
        if !latch.is_null() && !self.worker_called.swap(true, Ordering::AcqRel) {
            // SAFETY: a latch of the PGPROC array, which stays mapped; setting another process's is allowed.
            unsafe { pg_sys::SetLatch(latch) };
        }
    }

    /// Announces a committed change of peers or their permissions. Never raises an error.
    pub fn peers_changed(&self) {
        self.peers_generation.fetch_add(1, Ordering::AcqRel);
        // Streams that were excluded may be accepted now.
        self.declared.begin();
        self.declared.end();
        // A database copied from a template has peers before the launcher knows of it.
        want(pg_sys::Oid::from(self.oid.load(Ordering::Acquire)));
        self.call_worker();
    }

    /// Makes all sessions begin again, since their peers believe that this site holds the events of a stream that is
    /// about to go. The caller has locked its table, so no new session reads the clock before the transaction ends.
    pub fn note_removal(&self) {
        self.removals.fetch_add(1, Ordering::AcqRel);
    }

    /// Returns the number of calls of [`DatabaseSlot::note_removal`].
    pub fn removals(&self) -> u32 {
        self.removals.load(Ordering::Acquire)
    }

    /// Returns a number that increases when peers or their permissions change.
    pub fn peers_generation(&self) -> u32 {
        self.peers_generation.load(Ordering::Acquire)
    }

    /// Returns the time since which a run's shared sequences give only unused keys, if that is known.
    pub fn keys_fresh_since(&self, run: u64) -> Option<pg_sys::TimestampTz> {
        let (of_run, since) = *self.keys_fresh.lock();
        (of_run == run && run != 0).then_some(since)
    }

    /// Records that time, unless the run has one.
    pub fn set_keys_fresh(&self, run: u64, since: pg_sys::TimestampTz) {
        let mut fresh = self.keys_fresh.lock();
        if fresh.0 != run {
            *fresh = (run, since);
        }
    }

    /// Requests an immediate exchange with all peers. Returns a time after which [`DatabaseSlot::time_after_syncs`]
    /// gives one only to a worker that has taken this request.
    pub fn ask_sync(&self) -> i64 {
        self.syncs_begun.fetch_add(1, Ordering::SeqCst);
        // SAFETY: reads the clock.
        let asked = unsafe { pg_sys::GetCurrentTimestamp() };
        self.last_sync_asked.fetch_max(asked, Ordering::SeqCst);
        self.syncs_asked.fetch_add(1, Ordering::AcqRel);
        self.call_worker();
        asked
    }

    /// Tells the worker that another process serves a session.
    pub fn note_caller(&self) {
        let is_first = !core::mem::replace(&mut self.callers.lock().exist, true);
        if is_first {
            self.call_worker();
        }
    }

    pub fn last_sync_asked(&self) -> i64 {
        self.last_sync_asked.load(Ordering::SeqCst)
    }

    /// Returns the time, unless there are later requests than `taken`, which is from [`DatabaseSlot::syncs_asked`].
    pub fn time_after_syncs(&self, taken: u32) -> Option<i64> {
        // SAFETY: reads the clock.
        let now = unsafe { pg_sys::GetCurrentTimestamp() };
        (self.syncs_begun.load(Ordering::SeqCst) == taken).then_some(now)
    }

    /// Returns a number that increases with each request for an immediate exchange.
    pub fn syncs_asked(&self) -> u32 {
        self.syncs_asked.load(Ordering::Acquire)
    }

    /// Requests a comparison with a peer; the result is stored under the token.
    pub fn ask_comparison(&self, token: i64, peer: &str) {
        self.comparisons.lock().put((token, ShortText::of(peer)));
        self.call_worker();
    }

    /// Takes the comparisons requested since the last call.
    pub fn take_comparisons(&self) -> Mailbox<ComparisonAsked, COMPARISONS_MAX> {
        self.comparisons.lock().take()
    }

    /// Requests that a peer flushes its log and says what it holds. Whoever waits for the answer repeats the request.
    pub fn ask_flush(&self, peer: &str) {
        self.flushes.lock().put(ShortText::of(peer));
        self.call_worker();
    }

    /// Takes the names of the peers whose flushes were requested since the last call.
    pub fn take_flushes(&self) -> Mailbox<ShortText<63>, COMPARISONS_MAX> {
        self.flushes.lock().take()
    }

    /// Ends waits for a peer that refuses this site's connection. The error is in `gundb.peer_state`.
    pub fn tell_refusal(&self, peer: &str) {
        // SAFETY: reads the clock.
        let now = unsafe { pg_sys::GetCurrentTimestamp() };
        self.refusals.lock().put((ShortText::of(peer), now));
    }

    /// Returns whether a peer has refused this site's connection since `moment`, in microseconds since 2000.
    pub fn was_refused_after(&self, peer: &str, moment: i64) -> bool {
        let refusals = *self.refusals.lock();
        // SAFETY: reads the clock.
        let now = unsafe { pg_sys::GetCurrentTimestamp() };
        refusals.into_iter().any(|(name, at)| at > moment && at <= now && name.text() == peer)
    }

    /// Reports a protocol violation to the worker, since the session's transaction will be rolled back.
    pub fn report_violation(&self, role: pg_sys::Oid, site: SiteId, why: &str) {
        self.offences.lock().put((role.to_u32(), *site.0.as_bytes(), ShortText::of(why)));
        self.call_worker();
    }

    /// Like [`DatabaseSlot::report_violation`], for an error of this site.
    pub fn report_failure(&self, role: pg_sys::Oid, site: SiteId, why: &str) {
        let failure = (role.to_u32(), *site.0.as_bytes(), ShortText::of(why));
        self.failures.lock().put((failure, std::process::id().cast_signed()));
        self.call_worker();
    }

    /// Takes the errors reported since the last call, each with its process.
    pub fn take_failures(&self) -> Mailbox<(ReportedViolation, i32), VIOLATIONS_MAX> {
        self.failures.lock().take()
    }

    /// Takes the protocol violations reported since the last call.
    pub fn take_violations(&self) -> Mailbox<ReportedViolation, VIOLATIONS_MAX> {
        self.offences.lock().take()
    }

    /// Reports to the worker that a site has shown another key than its own, since the transaction will be rolled back.
    pub fn report_refused_key(&self, site: SiteId, key: Key) {
        self.refused_keys.lock().put((site, key));
        self.call_worker();
    }

    /// Takes the keys reported since the last call.
    pub fn take_refused_keys(&self) -> Mailbox<(SiteId, Key), VIOLATIONS_MAX> {
        self.refused_keys.lock().take()
    }

    /// Returns whether the worker was woken and has not looked yet.
    pub fn is_called(&self) -> bool {
        self.worker_called.load(Ordering::Acquire)
    }

    /// Announces that the extension was created or dropped, after commit.
    pub fn set_extension_changed(&self) {
        self.extension_changed.store(true, Ordering::Release);
        self.call_worker();
    }

    pub fn take_extension_changed(&self) -> bool {
        self.extension_changed.swap(false, Ordering::AcqRel)
    }

    /// Appends the streams with commits since the last call to `out`. Returns true if all streams must be checked,
    /// and the backend to which all events were pushed.
    pub fn take_news(&self, out: &mut Vec<pg_sys::Oid>) -> (bool, Option<i32>) {
        self.worker_called.store(false, Ordering::Release);
        // Nothing may be allocated under the lock.
        out.reserve(NEWS_MAX);
        let mut news = self.news.lock();
        out.extend(news.streams[..news.len].iter().map(|&oid| pg_sys::Oid::from(oid)));
        news.len = 0;
        (core::mem::take(&mut news.all), news.pushed_to)
    }

    /// Registers a process as the database's worker. Returns false if another one is running.
    pub fn claim_worker(&self, latch: *mut pg_sys::Latch, pid: u32) -> bool {
        if self.worker_pid.compare_exchange(0, pid, Ordering::AcqRel, Ordering::Acquire).is_err() {
            return false;
        }
        self.worker_called.store(false, Ordering::Release);
        self.worker_latch.store(latch, Ordering::Release);
        true
    }

    /// Unregisters a process, and wakes the launcher if it was the database's worker. Never raises an error.
    pub fn release_worker(&self, pid: u32) {
        if self.worker_pid() != pid {
            return;
        }
        self.worker_latch.store(core::ptr::null_mut(), Ordering::Release);
        self.worker_pid.store(0, Ordering::Release);
        if let Some(launcher) = launcher() {
            launcher.wake();
        }
    }

    /// Returns the worker's process id, 0 if there is none.
    pub fn worker_pid(&self) -> u32 {
        self.worker_pid.load(Ordering::Acquire)
    }

    /// Returns the condition variable of waiting consumers.
    pub fn waiters(&self) -> *mut pg_sys::ConditionVariable {
        self.waiters.get()
    }
}

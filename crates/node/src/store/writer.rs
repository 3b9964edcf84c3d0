//! The writer thread: runs pending calls in one transaction of the file, and answers them all when it is committed.
//!
//! This is group commit: calls that arrive during a sync share the next one.
//!
//! Invariants: no call is answered before the commit. A rejected call has written nothing. A call that fails after it
//! has written rolls back the whole transaction, and the others are run again without it.

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError, RwLock, Weak};
use std::time::{Duration, Instant};

use gundb_core::retry::RetrySchedule;
use gundb_core::{Clock, Hlc, Run, SiteId};
use gundb_replication::Listener;
use gundb_site::{Timer, Upkeep};
use redb::{CompactionError, CompactionMode, Database, ReadOnlyDatabase, ReadableDatabase, WriteTransaction};

use crate::error::{Error, Kind, Result};
use crate::store::apply;
use crate::store::corruption::catch_corruption;
use crate::store::definitions::Definitions;
use crate::store::failures::Failures;
use crate::store::lazy_file::Anchor;
use crate::store::reader::{ReadSnapshot, WriteTables};
use crate::store::shutdown_token::TokenPaths;
use crate::store::transaction::StoreTransaction;
use crate::store::writer_state::{Views, WriterState};
use crate::view::self_check::Schedule;

/// Maximum calls in one transaction of the file.
const GROUP_MAX: usize = 1_024;
/// Maximum age of lazy commits that are not yet on disk.
const LAZY_FOR: Duration = Duration::from_millis(500);
/// Minimum time from a storage failure until the file is reopened without a call.
const REOPEN_AFTER: Duration = Duration::from_secs(3);

/// Time at which an append is acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Durability {
    /// Once the commit is on disk.
    #[default]
    Full,
    /// Before the commit is on disk: a power cut may lose the last half second. Events from peers are always synced.
    Lazy,
}

/// State of the last commit that readers get without reading the file.
#[derive(Clone)]
pub struct Shown {
    pub site: SiteId,
    pub run: Option<Run>,
    /// Greatest stamp issued or seen here.
    pub hlc: Hlc,
    pub clock: Arc<Clock>,
    pub definitions: Arc<Definitions>,
    pub views: Arc<Views>,
}

pub enum File {
    Write(Database),
    /// Read-only. Another process may be writing.
    Read(ReadOnlyDatabase),
}

/// State shared by the writer thread and readers.
pub struct Shared {
    /// None while the file is reopened after a storage failure, or if that fails.
    file: RwLock<Option<File>>,
    shown: Mutex<Shown>,
    listeners: Mutex<Vec<Weak<Listener>>>,
}

impl Shared {
    pub fn new(file: File, state: &WriterState) -> Shared {
        Shared { file: RwLock::new(Some(file)), shown: Mutex::new(shown(state)), listeners: Mutex::default() }
    }

    /// Returns the state as of the last commit. If another process writes, it is as of the last [`Shared::renew`].
    pub fn shown(&self) -> Shown {
        self.shown.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Loads what another process has committed.
    pub fn renew(&self) -> Result<()> {
        let reads = matches!(&*self.file.read().unwrap_or_else(PoisonError::into_inner), Some(File::Read(_)));
        if reads {
            let state = WriterState::load(&self.snapshot()?, |_| true)?;
            *self.shown.lock().unwrap_or_else(PoisonError::into_inner) = shown(&state);
        }
        Ok(())
    }

    pub fn listen(&self, listener: Weak<Listener>) {
        self.listeners.lock().unwrap_or_else(PoisonError::into_inner).push(listener);
    }

    pub fn snapshot(&self) -> Result<ReadSnapshot> {
        match &*self.file.read().unwrap_or_else(PoisonError::into_inner) {
            Some(File::Write(database)) => ReadSnapshot::open(&database.begin_read()?),
            Some(File::Read(database)) => ReadSnapshot::open(&database.begin_read()?),
            None => Err(gone()),
        }
    }

    fn begin_write(&self) -> Result<WriteTransaction> {
        match &*self.file.read().unwrap_or_else(PoisonError::into_inner) {
            Some(File::Write(database)) => Ok(database.begin_write()?),
            _ => Err(gone()),
        }
    }

    fn reopen(&self, open: impl FnOnce() -> Result<Database>) -> Result<()> {
        let mut file = self.file.write().unwrap_or_else(PoisonError::into_inner);
        // Dropping the database releases the file lock. It may panic if the file is damaged.
        let closed = file.take();
        let _ = catch_corruption(|| {
            drop(closed);
            Ok(())
        });
        *file = Some(File::Write(catch_corruption(open)?));
        Ok(())
    }

    /// Returns free pages to the file system. Returns false if a reader prevents that now.
    pub fn compact(&self) -> Result<bool> {
        let mut file = self.file.write().unwrap_or_else(PoisonError::into_inner);
        let Some(File::Write(database)) = &mut *file else { return Ok(false) };
        catch_corruption(|| match database.compact(CompactionMode::Balanced) {
            Err(CompactionError::TransactionInProgress) => Ok(false),
            other => Ok(other.map(|_| true)?),
        })
    }

    fn publish(&self, state: &WriterState) {
        *self.shown.lock().unwrap_or_else(PoisonError::into_inner) = shown(state);
        let mut listeners = self.listeners.lock().unwrap_or_else(PoisonError::into_inner);
        listeners.retain(|listener| match listener.upgrade() {
            Some(listener) => {
                listener();
                true
            }
            None => false,
        });
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        let file = self.file.get_mut().unwrap_or_else(PoisonError::into_inner).take();
        // Closing a damaged file may panic.
        let _ = catch_corruption(|| {
            drop(file);
            Ok(())
        });
    }
}

fn shown(state: &WriterState) -> Shown {
    Shown {
        site: state.site,
        run: state.run,
        hlc: state.hlc,
        clock: state.clock.clone(),
        definitions: state.definitions.clone(),
        views: state.views.clone(),
    }
}

/// Work for the writer thread.
pub trait Job: Send {
    /// Does the writes. An error rolls back the whole transaction.
    fn run(&mut self, writing: &mut StoreTransaction<'_, '_>) -> Result<()>;
    /// Returns true if the commit must be on disk whatever the durability.
    fn must_last(&self) -> bool;
    /// Sends the answer, after the commit or its failure.
    fn answer(&mut self, committed: Result<()>);
}

/// A call whose caller waits for the answer.
struct Call<T, F> {
    call: F,
    value: Option<Result<T>>,
    must_last: bool,
    answer: SyncSender<Result<T>>,
}

impl<T: Send, F: FnMut(&mut StoreTransaction<'_, '_>) -> Result<T> + Send> Job for Call<T, F> {
    fn run(&mut self, writing: &mut StoreTransaction<'_, '_>) -> Result<()> {
        let before = writing.changes();
        let value = (self.call)(writing);
        let fatal = value.as_ref().err().filter(|_| writing.changes() != before).cloned();
        self.value = Some(value);
        fatal.map_or(Ok(()), Err)
    }

    fn must_last(&self) -> bool {
        self.must_last
    }

    fn answer(&mut self, committed: Result<()>) {
        let value = self.value.take();
        let answer = match committed {
            Err(error) => Err(error),
            Ok(()) => value.unwrap_or_else(|| Err(gone())),
        };
        // Ignore errors: the caller may be gone.
        let _ = self.answer.send(answer);
    }
}

/// Retry of transactions that waited for their time.
struct Retry;

impl Job for Retry {
    fn run(&mut self, writing: &mut StoreTransaction<'_, '_>) -> Result<()> {
        apply::retry(writing, None).map(drop)
    }

    fn must_last(&self) -> bool {
        true
    }

    fn answer(&mut self, _: Result<()>) {}
}

/// Handle for sending jobs to the writer thread.
pub struct Writer(Mutex<Option<Sender<Box<dyn Job>>>>);

impl Writer {
    pub fn new(sender: Sender<Box<dyn Job>>) -> Writer {
        Writer(Mutex::new(Some(sender)))
    }

    /// Rejects all further calls.
    pub fn stop(&self) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
    }

    /// Fails if the store takes no calls.
    pub fn check_running(&self) -> Result<()> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).as_ref().map(drop).ok_or_else(gone)
    }

    /// Runs a call on the writer thread and waits for the commit. The call may run more than once, if another one made
    /// the transaction fail.
    pub fn call<T: Send + 'static>(
        &self,
        must_last: bool,
        call: impl FnMut(&mut StoreTransaction<'_, '_>) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let (answer, answered) = sync_channel(1);
        let job = Box::new(Call { call, value: None, must_last, answer });
        let sender = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        sender.ok_or_else(gone)?.send(job).map_err(|_| gone())?;
        answered.recv().map_err(|_| gone())?
    }
}

fn gone() -> Error {
    Error::new(Kind::Storage, "the store is closed or read-only").hint("Open it for writing.")
}

pub type Open = Box<dyn Fn(&Anchor) -> Result<Database> + Send>;

pub struct Thread {
    pub shared: Arc<Shared>,
    pub open: Open,
    pub anchor: Anchor,
    pub reserve: super::reserve::Reserve,
    /// True after a storage failure. Only reopening the file shows what is left of the last transaction.
    pub has_failed: bool,
    pub free_pages: FreePages,
    /// True while acknowledged appends are not yet on disk.
    pub has_lazy_appends: bool,
    /// The failure by which such appends were lost.
    pub loss: Option<Error>,
    pub state: WriterState,
    pub durability: Durability,
    pub token_paths: TokenPaths,
    pub walks: Schedule,
    pub directory: Option<PathBuf>,
    pub failures: Arc<Failures>,
}

/// The pages that dropped events have left in the file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum FreePages {
    None,
    /// More events are being dropped.
    Growing,
    /// They go back to the file system if the disk is short.
    Final,
}

/// Times of the thread's upkeep.
pub struct Timers {
    pub started: Instant,
    /// The duties that all sites share.
    pub duties: Upkeep,
    /// The chores of views. The duties hear of news only when these are due, since the store cannot tell its kind.
    pub chores: Timer,
}

impl Thread {
    /// Runs a call of this thread in a transaction of its own, which waits for the disk.
    pub fn call<T: Send + 'static>(
        &mut self,
        call: impl FnMut(&mut StoreTransaction<'_, '_>) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let (answer, answered) = sync_channel(1);
        let _ = self.write(&mut vec![Box::new(Call { call, value: None, must_last: true, answer })], true);
        answered.try_recv().map_err(|_| gone())?
    }

    /// Runs jobs until all senders are gone, then leaves the clean-shutdown token. Fails if lazy commits were lost.
    pub fn run(mut self, jobs: &Receiver<Box<dyn Job>>, mut timers: Timers) -> Result<()> {
        let mut unsynced: Option<Instant> = None;
        let (started, mut retries) = (Instant::now(), RetrySchedule::default());
        let uptime_ms = || started.elapsed().as_millis() as u64;
        let mut reopening = None;
        loop {
            let idle = self.upkeep(&mut timers).min(self.reopen_when_due(&mut reopening));
            let lazy = unsynced.map(|since| LAZY_FOR.saturating_sub(since.elapsed()));
            let pause = Duration::from_millis(retries.next_ms().unwrap_or(0).saturating_sub(uptime_ms()));
            let due = self.state.due.map(|stamp| apply::until(stamp).max(pause));
            let patience = lazy.into_iter().chain(due).min().filter(|patience| *patience <= idle);
            let first = jobs.recv_timeout(patience.unwrap_or(idle));
            let mut retried_ms = None;
            let mut group: Vec<Box<dyn Job>> = match first {
                Ok(job) => {
                    timers.duties.note_busy();
                    vec![job]
                }
                Err(RecvTimeoutError::Timeout) if patience.is_none() => continue,
                Err(RecvTimeoutError::Timeout) if due.is_some_and(|due| lazy.is_none_or(|lazy| due <= lazy)) => {
                    retried_ms = Some(uptime_ms());
                    vec![Box::new(Retry)]
                }
                Err(RecvTimeoutError::Timeout) => Vec::new(),
                Err(RecvTimeoutError::Disconnected) => break,
            };
            while group.len() < GROUP_MAX
                && let Ok(job) = jobs.try_recv()
            {
                group.push(job);
            }
            // Sync overdue commits together with the next jobs.
            let is_due = unsynced.is_some_and(|since| since.elapsed() >= LAZY_FOR);
            let lasts = self.durability == Durability::Full || is_due || group.iter().any(|job| job.must_last());
            match self.write(&mut group, lasts) {
                Ok(true) if !lasts => drop(unsynced.get_or_insert_with(Instant::now)),
                Ok(true) => unsynced = None,
                // A storage failure reopens the file, so nothing is left to sync. A rejected job leaves earlier commits
                // as they are.
                Err(_) if self.has_failed => unsynced = None,
                Ok(false) | Err(_) => {}
            }
            if let Some(retried_ms) = retried_ms {
                let is_due = self.state.due.is_some_and(|stamp| apply::until(stamp).is_zero());
                retries.tried(retried_ms, uptime_ms(), is_due);
            }
        }
        self.last_upkeep(timers);
        let is_synced = unsynced.is_none() || self.write(&mut Vec::new(), true).is_ok();
        if is_synced
            && !self.has_failed
            && let Some(token) = self.state.shutdown_token()
        {
            self.token_paths.leave(&token);
        }
        self.loss.map_or(Ok(()), Err)
    }

    /// Runs the jobs in one transaction. If it fails, runs each job in a transaction of its own. Returns true if
    /// something may have been written.
    fn write(&mut self, group: &mut Vec<Box<dyn Job>>, lasts: bool) -> Result<bool> {
        let outcome = catch_corruption(|| self.commit(group, lasts));
        if let Err(error) = &outcome {
            self.has_failed |= matches!(error.kind, Kind::Storage | Kind::Damaged);
            if self.has_failed {
                // Further lazy appends would be acknowledged, and lost like these.
                self.durability = Durability::Full;
            }
            if self.has_failed && std::mem::take(&mut self.has_lazy_appends) {
                let message = format!("the last appends are lost, since their durability was lazy: {}", error.message);
                self.loss = Some(Error { message, ..error.clone() });
            }
            self.reload_state();
            if group.len() > 1 {
                for job in std::mem::take(group) {
                    // Ignore the result: the job has sent its answer.
                    let _ = self.write(&mut vec![job], lasts);
                }
                return Ok(true);
            }
        } else {
            self.shared.publish(&self.state);
        }
        for job in group {
            job.answer(outcome.clone().map(drop));
        }
        outcome
    }

    fn commit(&mut self, group: &mut [Box<dyn Job>], lasts: bool) -> Result<bool> {
        self.recover()?;
        // A lazy commit takes its room only later, when its appends can no longer fail.
        let lasts = lasts || !self.has_lazy_appends && self.reserve.is_disk_short();
        let mut transaction = self.shared.begin_write()?;
        transaction.set_two_phase_commit(true);
        if !lasts {
            transaction.set_durability(redb::Durability::None)?;
        }
        let (has_written, has_appended) = {
            let mut tables = WriteTables::open(&transaction)?;
            let mut writing = StoreTransaction::new(&mut tables, &mut self.state);
            writing.directory = self.directory.as_deref();
            for job in group.iter_mut() {
                job.run(&mut writing)?;
            }
            (writing.changes() > 0, writing.has_appended)
        };
        // An empty transaction syncs earlier lazy commits to disk.
        let commits = has_written || group.is_empty();
        if commits {
            if has_appended {
                self.reserve.keep();
            } else {
                self.reserve.release_if_needed();
            }
            self.anchor.keep(&transaction)?;
            transaction.commit()?;
            self.has_lazy_appends = !lasts && (self.has_lazy_appends || has_appended);
        } else {
            transaction.abort()?;
        }
        Ok(commits)
    }

    /// Reopens the file after a storage failure, such as a full disk. Begins a new run, since the failed transaction
    /// may or may not be in the file.
    fn recover(&mut self) -> Result<()> {
        if self.has_failed {
            self.shared.reopen(|| (self.open)(&self.anchor))?;
            self.state = WriterState::load(&self.shared.snapshot()?, |_| false)?;
            self.has_failed = false;
        }
        Ok(())
    }

    /// Reopens the file some time after a storage failure, and returns the time until the next attempt. Reads fail
    /// until then, so a device that only receives would never come to its next write.
    fn reopen_when_due(&mut self, due: &mut Option<Instant>) -> Duration {
        if !self.has_failed {
            *due = None;
            return Duration::MAX;
        }
        let begun = Instant::now();
        let due = due.get_or_insert(begun + REOPEN_AFTER);
        if *due <= begun {
            // Reopening is no news for the upkeep, which may be what has failed.
            let needs_upkeep = self.state.needs_upkeep;
            if catch_corruption(|| self.recover()).is_ok() {
                self.state.needs_upkeep = needs_upkeep;
                self.shared.publish(&self.state);
            }
            *due = Instant::now() + REOPEN_AFTER.max(gundb_site::Timer::rest(begun.elapsed(), 20));
        }
        due.saturating_duration_since(Instant::now())
    }

    /// Reloads the state from the file after a failed transaction. The run continues if the file has it; one that began
    /// in the failed transaction is discarded.
    fn reload_state(&mut self) {
        let load = || catch_corruption(|| WriterState::load(&self.shared.snapshot()?, |_| true));
        // If the file can no longer be read, the next call reports it.
        let Ok(mut state) = load() else { return };
        if state.run != self.state.run {
            (state.run, state.epoch) = (None, 0);
        }
        state.hlc = state.hlc.max(self.state.hlc);
        self.state = state;
    }
}

//! Waits for locked rows and tables, so that a transaction of another site shows as a whole.
//!
//! A delivery locks in another order than the application. When a wait closes a circle or takes long, all its rows are
//! rolled back, and the next attempt begins with the table, and then with the row, that was in the way. The process
//! keeps the order of tables, which soon is the application's.
//!
//! Rows are written directly in the attempt's subtransaction. Whoever waits for a row of a subtransaction that has been
//! released waits for the whole transaction, and no rollback wakes it. So only an attempt that follows the refusal of a
//! row uses inner ones, and gives up on a circle that a rollback has not broken.
//!
//! Many short locks can follow each other without a gap, and shared ones pass the queue of a row. A small delivery that
//! has met those for a while queues for their tables instead, which keeps new writers out until it commits.
//!
//! Must hold: failed attempts take about twice `gundb.row_wait` at most. A lock that has outlasted `gundb.row_wait` is
//! not waited for again, and its rows are delayed.

use crate::catalog;
use crate::error::{Error, ErrorClass, Result, state};
use crate::pg::attempt::{AttemptError, LockTimeout, attempt, short_lock_timeout};
use crate::pg::boundary::check_interrupts;
use crate::pg::{subtransaction, yielding};
use crate::settings;
use pgrx::pg_sys::{self, Oid, TransactionId};
use std::cell::{Cell, RefCell};
use std::time::{Duration, Instant};

/// Maximum tables, rows and blockers that are remembered.
const REMEMBERED_MAX: usize = 64;
/// Circles in a row with one blocker after which that must be waiting for something that no rollback releases.
const CIRCLES_MAX: u32 = 8;
/// Pause between two looks at a lock that cannot be queued for.
const POLL: Duration = Duration::from_millis(1);
/// Blockers, and the time, after which a delivery of at most so many events queues for whole tables.
const CROWD: usize = 3;
const CROWD_TIME: Duration = Duration::from_secs(1);
const CROWD_EVENTS_MAX: u64 = 10_000;
/// Failed waits for whole tables, which hold up the application, after which there are none for a while.
const CROWD_WAITS_MAX: u32 = 3;
const CROWD_PAUSE: Duration = Duration::from_secs(60);

thread_local! {
    /// The last time at which a delivery has given up waiting for whole tables.
    static CROWD_STAYED: Cell<Option<Instant>> = const { Cell::new(None) };
    /// Tables at which a delivery has given way, the latest first.
    static FIRST_TABLES: RefCell<Vec<Oid>> = const { RefCell::new(Vec::new()) };
    /// Blockers that have outlasted the budget.
    static LASTING: RefCell<Vec<Blocker>> = const { RefCell::new(Vec::new()) };
}

/// The holder of a lock.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Blocker {
    /// The transaction, or the group of transactions, in the header of a row.
    Transaction(TransactionId),
    /// The holder of a lock on this table.
    OfTable(Oid),
    /// All transactions that write or lock rows of a table.
    Crowd,
}

/// A lock in the way.
#[derive(Clone)]
pub struct Obstacle {
    pub table: Oid,
    pub key: Option<String>,
    pub blocker: Blocker,
}

/// The waits of one delivery.
#[derive(Default)]
pub struct Queue {
    /// True once the budget is spent.
    is_spent: bool,
    /// True if an attempt has failed because a table has refused a row.
    is_careful: bool,
    /// Rows to lock before the others of their tables.
    first_rows: Vec<(Oid, String)>,
    /// The obstacle that has ended this attempt, and whether it was part of a circle.
    gave_way: RefCell<Option<(Obstacle, bool)>>,
}

/// Calls `write` for each table in a subtransaction, and for all again whenever one of them has given way.
pub fn write_tables<T>(
    tables: &mut [(Oid, T)],
    events: u64,
    write: impl Fn(&Queue, Oid, &T) -> Result<()>,
) -> Result<()> {
    let budget = settings::row_wait();
    let mut queue = Queue { is_spent: budget.is_zero(), ..Queue::default() };
    // The blockers so far, each with its table and the start of its first wait.
    let mut met: Vec<(Blocker, Oid, Instant)> = Vec::new();
    let (mut is_crowded, mut crowd_waits) = (false, 0);
    let (mut last_blocker, mut circles) = (None, 0);
    while !tables.is_empty() {
        tables.sort_by_cached_key(|(table, _)| rank(*table).unwrap_or(usize::MAX));
        let all = || {
            let mut crowded = tables.iter().filter(|(table, _)| is_crowded && met.iter().any(|(_, at, _)| at == table));
            crowded.try_for_each(|(table, _)| queue.keep_writers_out(*table))?;
            tables.iter().try_for_each(|(table, rest)| write(&queue, *table, rest))
        };
        let Err(failure) = subtransaction::attempt(all)? else { break };
        let gave_way = queue.gave_way.take();
        if gave_way.is_none() && (queue.is_careful || failure.class() == ErrorClass::Fatal) {
            return Err(failure);
        }
        failure.free();
        let Some((Obstacle { table, key, blocker }, is_circle)) = gave_way else {
            queue.is_careful = true;
            continue;
        };
        circles = if is_circle && last_blocker.replace(blocker) == Some(blocker) { circles + 1 } else { 0 };
        if let Some(key) = key.filter(|_| !is_circle || rank(table) == Some(0)) {
            move_to_front(&mut queue.first_rows, (table, key));
        }
        FIRST_TABLES.with_borrow_mut(|first| move_to_front(first, table));
        met.push((blocker, table, Instant::now() - if is_circle { Duration::ZERO } else { slice() }));
        if blocker == Blocker::Crowd {
            crowd_waits += 1;
            CROWD_STAYED.set((crowd_waits >= CROWD_WAITS_MAX).then(Instant::now));
        } else if circles >= CIRCLES_MAX
            || met.iter().any(|(one, _, since)| *one == blocker && since.elapsed() >= budget)
        {
            LASTING.with_borrow_mut(|lasting| move_to_front(lasting, blocker));
        }
        met.dedup_by_key(|(blocker, table, _)| (*blocker, *table));
        // After one lasting lock, the other rows get a budget of their own, since their locks may be short.
        let spent = met[0].2.elapsed();
        queue.is_spent = spent >= budget * 2;
        is_crowded = met.len() >= CROWD
            && spent >= CROWD_TIME.min(budget / 2)
            && events <= CROWD_EVENTS_MAX
            && CROWD_STAYED.get().is_none_or(|at| at.elapsed() >= CROWD_PAUSE);
    }
    Ok(())
}

/// Returns the longest wait for one lock in one attempt.
fn slice() -> Duration {
    yielding::slice().min(settings::row_wait())
}

fn rank(table: Oid) -> Option<usize> {
    FIRST_TABLES.with_borrow(|first| first.iter().position(|other| *other == table))
}

fn move_to_front<T: PartialEq>(all: &mut Vec<T>, one: T) {
    all.retain(|other| *other != one);
    all.truncate(REMEMBERED_MAX - 1);
    all.insert(0, one);
}

/// Returns whether a delivery has ever given way at a table.
pub fn is_contended(table: Oid) -> bool {
    rank(table).is_some()
}

/// Notes that a table was free, so that its next lock is another one.
pub fn table_was_free(table: Oid) {
    LASTING.with_borrow_mut(|lasting| lasting.retain(|blocker| *blocker != Blocker::OfTable(table)));
}

impl Queue {
    /// Returns the keys of a table's rows that are to be locked before the others.
    pub fn first_rows(&self, table: Oid) -> impl Iterator<Item = &str> {
        self.first_rows.iter().filter(move |(of, _)| *of == table).map(|(_, key)| key.as_str())
    }

    /// Writes rows. Only a careful attempt gets a refusal as a value.
    pub fn attempt<T>(&self, write: impl FnOnce() -> Result<T>) -> Result<core::result::Result<T, AttemptError>> {
        if self.is_careful {
            let outcome = attempt(LockTimeout::Short, write)?;
            return self.check().map(|()| outcome);
        }
        let _limited = short_lock_timeout();
        write().map(Ok)
    }

    /// Waits until no other transaction writes a table or locks its rows.
    fn keep_writers_out(&self, table: Oid) -> Result<()> {
        let (since, is_locked) = (Instant::now(), Cell::new(false));
        let lock = || catalog::lock(table, pg_sys::ExclusiveLock).map(|()| is_locked.set(true));
        while !is_locked.get()
            && self.wait(Obstacle { table, key: None, blocker: Blocker::Crowd }, since, Some(lock))?
        {}
        Ok(())
    }

    /// Fails if a wait has failed.
    fn check(&self) -> Result<()> {
        match *self.gave_way.borrow() {
            Some(_) => {
                Err(Error::new(state::LOCK_NOT_AVAILABLE, "the delivery gives way to another transaction").into())
            }
            None => Ok(()),
        }
    }

    /// Waits by `lock`, or for a moment, for an obstacle that was first met at `since`. Returns true if the caller is
    /// to try again, and false if the rows are delayed. Fails if the delivery must give way.
    pub fn wait(&self, obstacle: Obstacle, since: Instant, lock: Option<impl FnOnce() -> Result<()>>) -> Result<bool> {
        if self.is_spent || LASTING.with_borrow(|lasting| lasting.contains(&obstacle.blocker)) {
            return Ok(false);
        }
        let mut is_circle = false;
        let time = if obstacle.blocker == Blocker::Crowd { slice() * 2 } else { slice() };
        if let Some(left) = time.checked_sub(since.elapsed()) {
            let Some(lock) = lock.filter(|_| yielding::is_harmless(left)) else {
                std::thread::sleep(POLL);
                return check_interrupts().map(|()| true);
            };
            let Err(failure) = yielding::wait(left, lock) else { return Ok(true) };
            is_circle = failure.sqlstate().as_bytes() == state::DEADLOCK;
            if !is_circle && failure.sqlstate().as_bytes() != state::LOCK_NOT_AVAILABLE {
                return Err(failure);
            }
            failure.free();
        }
        self.gave_way.replace(Some((obstacle, is_circle)));
        self.check().map(|()| false)
    }
}

//! Per-transaction state of this backend, and the callbacks that reset it.
//!
//! Must hold: after the abort of a transaction or subtransaction, no cached head, lane or record of it is used. A
//! commit notifies the worker only once its rows are visible. Commit and abort callbacks cannot fail, since an error
//! there would take the server down; whatever can fail happens before commit.

use crate::error::{Error, Failure, Result, state};
use crate::pg::executor::{self, trigger_depth};
use crate::pg::scan::Stored;
use crate::pg::{advisory, boundary};
use crate::state::changes::{Changes, Savepoint};
use crate::state::deferred::DeferredWork;
use crate::state::event_cache::EventCache;
use crate::state::shared::{self, DatabaseSlot};
use crate::state::step::{ChangedRow, Draft};
use crate::state::{epoch_cache, lane_heads, writers};
use gundb_core::{Chain, Clock, Hlc, Lane, SiteId};
use pgrx::pg_sys;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

/// A lane that this transaction holds in a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeldLane {
    pub lane: Lane,
    /// Seq (0 if none), stamp and chain of the last event in the lane.
    pub seq: u64,
    pub hlc: Hlc,
    pub chain: Chain,
    /// Generation of the cache of heads when the lane was taken. None if the head must not be cached.
    pub generation: Option<lane_heads::Generation>,
}

#[derive(Default)]
pub struct Transaction {
    /// The transaction's first stamp, which identifies it; kept through rollbacks to savepoints.
    pub xact: Option<Hlc>,
    /// Held lanes by stream table.
    held: BTreeMap<u32, HeldLane>,
    /// Cache of recently stamped events, for the views.
    recent: EventCache,
    /// Written lanes by stream table, each with the last seq before this transaction.
    written: BTreeMap<(u32, Lane), u64>,
    /// Last seq that the stream's views have processed, by stream table and lane.
    viewed: BTreeMap<(u32, Lane), u64>,
    /// Run whose record this transaction wrote.
    pub recorded: Option<u64>,
    /// Clocks of the applied events of other sites, by stream table.
    pub applied: BTreeMap<u32, Clock>,
    /// Lanes of other sites that the views are processing, with the last seq that they have processed.
    arriving: BTreeMap<(u32, SiteId, Lane), u64>,
    /// Run and number of the epoch that was drawn for the applied events.
    pub drawn: Option<(u64, u64)>,
    /// Kinds of work that this transaction has deferred.
    waiting: BTreeSet<DeferredWork>,
    /// True if a row was inserted with an id.
    pub gave_ids: bool,
    /// True if the caller may take events for stored that another transaction has committed.
    pub confirms_held: bool,
    /// True if the commit counts among the [`crate::state::promises`].
    pub is_promise: bool,
    /// Database that this transaction drops.
    pub dropped_database: Option<pg_sys::Oid>,
    /// Database whose extension this transaction has created or dropped.
    pub extension_changed: Option<pg_sys::Oid>,
    /// True if the transaction serves a session with another site.
    pub in_session: bool,
    /// True if all events that it has applied were pushed by the site that has dialled this backend.
    pub is_push: bool,
    /// True if it changes peers or their permissions.
    pub peers_changed: bool,
    /// True if it commits a prepared transaction.
    commits_prepared: bool,
    /// True if the site must have a key when it commits, so that all later backups have the key.
    pub needs_key: bool,
    /// True if the run ends with this transaction; later appends belong to another site.
    pub ends_run: bool,
    /// Databases whose workers are held off until the transaction ends.
    pub held_off: Vec<pg_sys::Oid>,
    /// Changes to tracked tables that are not events yet.
    pub changes: Changes,
    /// The step of the schema that the commit appends.
    pub step: Option<Box<Draft>>,
    /// Calls of `append` that need the stamps of their rows, innermost last.
    captures: Vec<Capture>,
    /// State before each open subtransaction, innermost last.
    subtransactions: Vec<Before>,
}

/// State that a rollback to a savepoint restores.
struct Before {
    /// Position in the stack of plans.
    plans: executor::Mark,
    /// [`Transaction::written`]. A lane taken later is released, and another transaction may take it.
    written: BTreeMap<(u32, Lane), u64>,
    /// [`Transaction::viewed`]. The rollback also undoes later changes to the views.
    viewed: BTreeMap<(u32, Lane), u64>,
    /// [`Transaction::applied`].
    applied: BTreeMap<u32, Clock>,
    /// [`Transaction::arriving`].
    arriving: BTreeMap<(u32, SiteId, Lane), u64>,
    /// [`Transaction::recorded`].
    recorded: Option<u64>,
    /// Length of [`Transaction::held_off`].
    held_off: usize,
    /// [`Transaction::changes`].
    changes: Savepoint,
    /// Number of the parts of [`Transaction::step`].
    step_parts: usize,
}

/// Values that the stamp trigger assigned to a row.
#[derive(Clone, Copy)]
pub struct Stamped {
    pub lane: Lane,
    pub seq: u64,
    pub hlc: Hlc,
    pub id: [u8; 16],
}

/// A call of `append` that waits for its row's stamps. A user's trigger may append to the same stream meanwhile, but
/// its rows are recognized by their greater trigger depth.
struct Capture {
    table: pg_sys::Oid,
    trigger_depth: i32,
    nest_level: i32,
    expected_version: Option<i64>,
    stamped: Option<Stamped>,
    /// The error that the stamp trigger has raised because of the expected version.
    conflict: Option<Error>,
}

thread_local! {
    static CURRENT: RefCell<Transaction> = const {
        RefCell::new(Transaction {
            xact: None,
            held: BTreeMap::new(),
            recent: EventCache::NONE,
            written: BTreeMap::new(),
            viewed: BTreeMap::new(),
            recorded: None,
            applied: BTreeMap::new(),
            arriving: BTreeMap::new(),
            drawn: None,
            waiting: BTreeSet::new(),
            gave_ids: false,
            confirms_held: false,
            is_promise: false,
            dropped_database: None,
            extension_changed: None,
            in_session: false,
            is_push: false,
            peers_changed: false,
            commits_prepared: false,
            needs_key: false,
            ends_run: false,
            held_off: Vec::new(),
            changes: Changes::NONE,
            step: None,
            captures: Vec::new(),
            subtransactions: Vec::new(),
        })
    };
}

/// Reads or changes the transaction's state. `f` must not call PostgreSQL.
pub fn with<T>(f: impl FnOnce(&mut Transaction) -> T) -> T {
    CURRENT.with_borrow_mut(f)
}

impl Transaction {
    pub fn held(&self, stream: pg_sys::Oid) -> Option<HeldLane> {
        self.held.get(&stream.to_u32()).copied()
    }

    pub fn hold(&mut self, stream: pg_sys::Oid, held: HeldLane) {
        self.held.insert(stream.to_u32(), held);
    }

    pub fn let_go(&mut self, stream: pg_sys::Oid) {
        self.held.remove(&stream.to_u32());
        self.recent.clear();
    }

    /// Caches a stamped event for the views. It will exist in its lane unless its statement fails.
    pub fn keep(&mut self, stream: pg_sys::Oid, event: &Stored) {
        self.recent.keep(stream.to_u32(), event);
    }

    /// Takes the cached events of a lane after `after`, if all are there.
    pub fn recent(&mut self, stream: pg_sys::Oid, lane: Lane, after: u64) -> Option<EventCache> {
        let head = self.held(stream).filter(|held| held.lane == lane).map(|held| held.seq);
        self.recent.take(stream.to_u32(), lane, after, head)
    }

    /// Records the first write to a lane, whose last seq was `after`.
    pub fn wrote(&mut self, stream: pg_sys::Oid, lane: Lane, after: u64) {
        self.written.entry((stream.to_u32(), lane)).or_insert(after);
    }

    /// Returns the written lanes: stream table, lane, and the last seq before this transaction.
    pub fn written(&self) -> impl Iterator<Item = (pg_sys::Oid, Lane, u64)> + '_ {
        self.written.iter().map(|(&(stream, lane), &after)| (pg_sys::Oid::from(stream), lane, after))
    }

    /// Returns the lanes with events that the stream's views have not processed, each with the last processed seq.
    pub fn unviewed(&self, stream: pg_sys::Oid) -> Vec<(Lane, u64)> {
        let lanes = self.written.iter().filter(|((table, _), _)| *table == stream.to_u32());
        lanes.map(|(place, &after)| (place.1, self.viewed.get(place).map_or(after, |&seq| seq.max(after)))).collect()
    }

    /// Records that the stream's views have processed a lane up to `seq`.
    pub fn view(&mut self, stream: pg_sys::Oid, lane: Lane, seq: u64) {
        self.viewed.insert((stream.to_u32(), lane), seq);
    }

    /// Passes a row's stamps to the call of `append` that waits for them, if there is one. Returns the version that the
    /// call expects.
    pub fn was_stamped(&mut self, table: pg_sys::Oid, stamped: Stamped) -> Option<i64> {
        let is_for_row =
            |capture: &&mut Capture| capture.table == table && capture.trigger_depth + 1 == trigger_depth();
        let capture = self.captures.last_mut().filter(is_for_row)?;
        capture.stamped = Some(stamped);
        capture.expected_version
    }

    /// Passes the error about its expected version to the call of `append` whose row was stamped last.
    pub fn was_refused(&mut self, conflict: Error) {
        if let Some(capture) = self.captures.last_mut() {
            capture.conflict = Some(conflict);
        }
    }

    /// Clears all lanes and stamps of the run, because this transaction has ended it.
    pub fn clear_run(&mut self) {
        self.xact = None;
        self.held.clear();
        self.recent.clear();
        self.written.clear();
        self.viewed.clear();
        self.recorded = None;
    }

    /// Returns whether the transaction has stored any events.
    pub fn has_written(&self) -> bool {
        !self.written.is_empty() || !self.applied.is_empty()
    }

    /// Returns the tables of the streams in which the transaction has stored events.
    fn tables(&self) -> impl Iterator<Item = pg_sys::Oid> + '_ {
        let own = self.written.keys().map(|(table, _)| *table);
        own.chain(self.applied.keys().copied()).map(pg_sys::Oid::from)
    }

    /// Records that the stream's views start to process these lanes of other sites after these seqs.
    pub fn arrive(&mut self, stream: pg_sys::Oid, lanes: &[(SiteId, Lane, u64)]) {
        self.arriving.extend(lanes.iter().map(|&(site, lane, seq)| ((stream.to_u32(), site, lane), seq)));
    }

    /// Records that the stream's views have processed all applied events.
    pub fn arrived(&mut self, stream: pg_sys::Oid) {
        self.arriving.retain(|(table, ..), _| *table != stream.to_u32());
    }

    /// Returns the lanes of other sites that the stream's views have yet to process, each with the last processed seq.
    pub fn yet_to_arrive(&self, stream: pg_sys::Oid) -> BTreeMap<(SiteId, Lane), u64> {
        let lanes = self.arriving.iter().filter(|((table, ..), _)| *table == stream.to_u32());
        lanes.map(|(&(_, site, lane), &after)| ((site, lane), after)).collect()
    }

    /// Records that events of other sites were stored in a stream.
    pub fn apply(&mut self, table: pg_sys::Oid, clock: &Clock) {
        let applied = self.applied.entry(table.to_u32()).or_default();
        *applied = applied.join(clock);
    }
}

/// Announces that this transaction defers work; must be called before that work is written.
pub fn defer_work(database: &DatabaseSlot, what: DeferredWork) {
    if with(|t| t.waiting.insert(what)) {
        database.deferred(what).begin();
    }
}

/// Runs an INSERT of one row into a stream's table. Returns whether the row was inserted, and its stamps if it got that
/// far. The stamp trigger checks `expected_version`.
pub fn capture(
    table: pg_sys::Oid,
    expected_version: Option<i64>,
    insert: impl FnOnce() -> Result<usize>,
) -> Result<(bool, Option<Stamped>)> {
    // SAFETY: reads a counter.
    let nest_level = unsafe { pg_sys::GetCurrentTransactionNestLevel() };
    let capture =
        Capture { table, trigger_depth: trigger_depth(), nest_level, expected_version, stamped: None, conflict: None };
    with(|t| t.captures.push(capture));
    let inserted = insert();
    let (stamped, conflict) = with(|t| t.captures.pop()).map_or((None, None), |it| (it.stamped, it.conflict));
    if let Some(conflict) = conflict {
        // The trigger's error names the INSERT as its context, which the user has not written.
        inserted.err().into_iter().for_each(Failure::free);
        return Err(conflict.into());
    }
    Ok((inserted? > 0, stamped))
}

/// Functions of other modules that run at the end of a transaction.
pub struct Callbacks {
    /// Functions before commit, in this order. An error aborts the transaction.
    pub before_commit: &'static [fn() -> Result<()>],
    /// Function before PREPARE TRANSACTION.
    pub before_prepare: fn() -> Result<()>,
    /// Function after the rollback of a transaction or subtransaction that served a session with another site. It must
    /// not call PostgreSQL.
    pub session_rolled_back: fn(),
}

static CALLBACKS: OnceLock<Callbacks> = OnceLock::new();

/// Registers the callbacks, once per process. Backends inherit them from the postmaster.
pub fn register(callbacks: Callbacks) {
    CALLBACKS.get_or_init(|| callbacks);
    // SAFETY: called from _PG_init.
    unsafe {
        pg_sys::RegisterXactCallback(Some(at_transaction_event), core::ptr::null_mut());
        pg_sys::RegisterSubXactCallback(Some(at_subtransaction_event), core::ptr::null_mut());
    }
}

unsafe extern "C-unwind" fn at_transaction_event(event: pg_sys::XactEvent::Type, _arg: *mut core::ffi::c_void) {
    use pg_sys::XactEvent::*;
    match event {
        XACT_EVENT_PRE_COMMIT => {
            // SAFETY: covers all of this arm's work; an error before commit is an ordinary one.
            unsafe { boundary::entry(before_commit) }
        }
        XACT_EVENT_PRE_PREPARE => {
            // SAFETY: as above.
            unsafe { boundary::entry(prepare) }
        }
        XACT_EVENT_COMMIT => {
            // Only atomics, spinlocks and a latch from here on, none of which can raise an error.
            let ended = with(core::mem::take);
            writers::clear();
            ended.held.iter().for_each(|(&table, &head)| lane_heads::put(table.into(), head));
            executor::clear_stack();
            if let Some(database) = ended.dropped_database {
                shared::release_database(database);
            }
            // This wakes the launcher, which restarts the worker if the database still exists.
            ended.held_off.iter().for_each(|&database| shared::let_go(database));
            if let Some(database) = ended.has_written().then(shared::database_if_any).flatten() {
                if let Some(run) = ended.recorded {
                    database.set_recorded(run);
                }
                if let Some((run, number)) = ended.drawn {
                    // An epoch is drawn only for a run that has a record.
                    database.set_recorded(run);
                    database.publish_epoch(run, number);
                }
                // SAFETY: this process's id.
                let pushed_to = (ended.is_push && ended.written.is_empty()).then_some(unsafe { pg_sys::MyProcPid });
                database.announce(ended.tables(), pushed_to);
            }
            if let Some(database) = (ended.peers_changed || ended.ends_run).then(shared::database_if_any).flatten() {
                if ended.ends_run {
                    database.end_run();
                }
                database.peers_changed();
            }
            no_longer_open(&ended);
            super::listeners::notify_client(ended.in_session);
            // Last: after a DROP EXTENSION the worker gives the slot up, and the steps above would claim it again.
            if let Some(database) = ended.extension_changed {
                shared::want(database);
                if let Some(mine) = shared::database_if_any() {
                    mine.set_extension_changed();
                }
            }
        }
        XACT_EVENT_ABORT | XACT_EVENT_PREPARE => {
            let ended = with(core::mem::take);
            writers::clear();
            epoch_cache::clear();
            ended.held_off.iter().for_each(|&database| shared::let_go(database));
            if let Some((run, number)) = ended.drawn
                && let Some(database) = shared::database_if_any()
            {
                database.give_epoch_back(run, number);
            }
            no_longer_open(&ended);
            executor::clear_stack();
            if ended.in_session {
                session_rolled_back();
            }
        }
        _ => {}
    }
}

fn before_commit() -> Result<()> {
    CALLBACKS.get().map_or(&[][..], |callbacks| callbacks.before_commit).iter().try_for_each(|callback| callback())
}

fn session_rolled_back() {
    if let Some(callbacks) = CALLBACKS.get() {
        (callbacks.session_rolled_back)();
    }
}

/// Records that the transaction's writes, promise and deferred work are now visible, or were rolled back.
fn no_longer_open(ended: &Transaction) {
    // A rollback counts too, since it may have drawn the last key of a sequence.
    if ended.commits_prepared || has_transaction_id() {
        shared::note_write();
    }
    if let Some(database) = ended.is_promise.then(shared::database_if_any).flatten() {
        database.promises.lock().end();
    }
    // Transactions that did not use gundb must not claim a slot for the database.
    if ended.waiting.is_empty() {
        return;
    }
    if let Some(database) = shared::database_if_any() {
        ended.waiting.iter().for_each(|&what| database.deferred(what).end());
        database.call_worker();
    }
}

fn has_transaction_id() -> bool {
    // Unguarded binding: it raises no error, and each transaction of the server comes here.
    unsafe extern "C-unwind" {
        fn GetTopTransactionIdIfAny() -> pg_sys::TransactionId;
    }
    // SAFETY: reads a variable of this process.
    unsafe { GetTopTransactionIdIfAny() != pg_sys::InvalidTransactionId }
}

/// Runs before COMMIT PREPARED. If a prepared transaction carries the mark, announces everything that it may have
/// changed when the statement's own transaction commits, which happens right afterwards.
pub fn commit_prepared() -> Result<()> {
    with(|t| t.commits_prepared = true);
    if !advisory::is_any_prepared()? {
        return Ok(());
    }
    let Some(database) = shared::database_if_any() else { return Ok(()) };
    for what in DeferredWork::ALL {
        defer_work(database, what);
    }
    with(|t| {
        t.peers_changed = true;
        // SAFETY: set since the backend connected.
        t.extension_changed = Some(unsafe { pg_sys::MyDatabaseId });
    });
    Ok(())
}

unsafe extern "C-unwind" fn at_subtransaction_event(
    event: pg_sys::SubXactEvent::Type,
    _subid: pg_sys::SubTransactionId,
    _parent: pg_sys::SubTransactionId,
    _arg: *mut core::ffi::c_void,
) {
    use pg_sys::SubXactEvent::*;
    match event {
        SUBXACT_EVENT_START_SUB => {
            let plans = executor::mark();
            with(|transaction| {
                let before = Before {
                    plans,
                    written: transaction.written.clone(),
                    viewed: transaction.viewed.clone(),
                    applied: transaction.applied.clone(),
                    arriving: transaction.arriving.clone(),
                    recorded: transaction.recorded,
                    held_off: transaction.held_off.len(),
                    changes: transaction.changes.savepoint(),
                    step_parts: transaction.step.as_ref().map_or(0, |step| step.parts.len()),
                };
                transaction.subtransactions.push(before);
            });
        }
        SUBXACT_EVENT_COMMIT_SUB => drop(with(|transaction| transaction.subtransactions.pop())),
        SUBXACT_EVENT_ABORT_SUB => {
            // SAFETY: reads a counter, which still has the value of the ending subtransaction.
            let nest_level = unsafe { pg_sys::GetCurrentTransactionNestLevel() };
            epoch_cache::clear();
            let undone = with(|transaction| {
                transaction.held.clear();
                transaction.recent.clear();
                transaction.captures.retain(|capture| capture.nest_level < nest_level);
                let before = transaction.subtransactions.pop()?;
                transaction.written = before.written;
                transaction.viewed = before.viewed;
                transaction.applied = before.applied;
                transaction.arriving = before.arriving;
                transaction.recorded = before.recorded;
                transaction.changes.roll_back_to(before.changes);
                transaction.step.iter_mut().for_each(|step| step.parts.truncate(before.step_parts));
                Some((before.plans, transaction.held_off.split_off(before.held_off)))
            });
            if let Some((plans, held_off)) = undone {
                executor::reset(plans);
                held_off.into_iter().for_each(shared::let_go);
            }
            if with(|transaction| transaction.in_session) {
                session_rolled_back();
            }
        }
        _ => {}
    }
}

/// Runs before PREPARE TRANSACTION. Refuses transactions that cannot be prepared, and marks those whose commit must be
/// announced, since no callback runs at COMMIT PREPARED.
fn prepare() -> Result<()> {
    CALLBACKS.get().map_or(Ok(()), |callbacks| (callbacks.before_prepare)())?;
    let (has_written, tells) = with(|transaction| {
        let tells = transaction.peers_changed || transaction.extension_changed.is_some();
        (transaction.has_written(), tells || !transaction.waiting.is_empty())
    });
    if !has_written {
        return if tells { advisory::mark_prepared() } else { Ok(()) };
    }
    Err(Failure::Own(
        Error::new(state::FEATURE_NOT_SUPPORTED, "cannot PREPARE a transaction that has appended events")
            .detail("Events belong to the current run of the server, which a prepared transaction could outlast.")
            .hint(
                "Use COMMIT. If you write to several databases, append with an id, so that a retry does not append the \
                 event twice.",
            ),
    ))
}

/// Begins to collect the rows for which the step makes events, unless that is going on.
pub fn watch_changes() {
    with(|t| _ = t.step.get_or_insert_default().changed.get_or_insert_default());
}

/// Ends that, and returns the rows.
pub fn take_changes() -> Vec<ChangedRow> {
    with(|t| t.step.as_mut()?.changed.take()).unwrap_or_default()
}

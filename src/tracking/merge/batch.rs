//! Writes many rows of a tracked table, and lists those that cannot be written as delayed.
//!
//! A batch counts as a whole, so that rows can swap unique values.

use crate::catalog::{self, RowDelay};
use crate::error::{Result, internal, state};
use crate::pg::advisory;
use crate::pg::attempt::{AttemptError, LockTimeout, attempt};
use crate::pg::progress::Progress;
use crate::pg::scan::Visibility;
use crate::state::deferred::DeferredWork;
use crate::state::{shared, transaction};
use crate::tracking::capture::all_rows;
use crate::tracking::capture::running_statements::{are_written, is_unfinished};
use crate::tracking::conflicts::checked_sums;
use crate::tracking::declare::begin::Snapshot;
use crate::tracking::merge::holders::Holder;
use crate::tracking::merge::job::Job;
use crate::tracking::merge::made_up;
use crate::tracking::merge::queue::{self, Blocker, Obstacle, Queue};
use crate::tracking::merge::row::{self, Lack, RowResult};
use crate::tracking::merge::swap::{self, Unindexed};
use crate::tracking::merge::target::Triggers;
use crate::tracking::merge::writer::{Found, Writer, with_writer};
use crate::tracking::past::histories::{Histories, each_history, with_histories};
use crate::tracking::table::row_text::{Content, Row};
use crate::tracking::table::{Tracked, part};
use gundb_core::Hlc;
use gundb_core::tracked::Change;
use gundb_core::{Event, SiteId};
use pgrx::pg_sys::{self, Oid};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::time::Instant;

/// Rows that are written in one subtransaction.
pub const ROWS_AT_ONCE: usize = 1_000;

/// Takes the locks that writing a table's rows needs. Returns false if that would take more than a moment.
pub fn try_lock(table: Oid) -> Result<bool> {
    // SAFETY: conditional, so it never waits.
    let is_free = unsafe { pg_sys::ConditionalLockRelationOid(table, pg_sys::RowExclusiveLock as i32) };
    let waited = || attempt(LockTimeout::Short, || advisory::lock_rows(table, pg_sys::ExclusiveLock));
    Ok(is_free && !is_unfinished(table)? && (advisory::try_lock_rows(table) || waited()?.is_ok()))
}

/// Like [`try_lock`], but waits in the queue.
pub fn lock(queue: &Queue, table: Oid) -> Result<bool> {
    if is_unfinished(table)? {
        return Ok(false);
    }
    let mut since = None;
    // SAFETY: conditional, so it never waits.
    let is_free = || unsafe { pg_sys::ConditionalLockRelationOid(table, pg_sys::RowExclusiveLock as i32) };
    let lock = || {
        catalog::lock(table, pg_sys::RowExclusiveLock)?;
        advisory::lock_rows(table, pg_sys::ExclusiveLock)
    };
    while !(is_free() && advisory::try_lock_rows(table)) {
        let obstacle = Obstacle { table, key: None, blocker: Blocker::OfTable(table) };
        if !queue.wait(obstacle, *since.get_or_insert_with(Instant::now), Some(lock))? {
            return Ok(false);
        }
    }
    queue::table_was_free(table);
    Ok(true)
}

/// Returns the reason for which a row or table that somebody has locked is delayed.
pub fn locked(what: &str) -> AttemptError {
    AttemptError::new(state::LOCK_NOT_AVAILABLE, format!("another transaction has locked the {what}"))
}

/// Lists rows as delayed.
pub fn file(table: Oid, rows: &[(String, RowDelay, AttemptError)]) -> Result<()> {
    if rows.is_empty() {
        return Ok(());
    }
    transaction::defer_work(shared::database()?, DeferredWork::TableRows);
    catalog::insert_delayed_rows(table, rows)
}

/// Writes some columns of these rows again. The transaction has no changes of the table that are not events yet.
pub fn rewrite(tracked: &Tracked, keys: Vec<String>, properties: &[String]) -> Result<()> {
    with_histories(tracked, Visibility::Latest, |histories| {
        let mut batch = Batch::new(histories);
        let is_locked = try_lock(tracked.table)?;
        for job in keys.into_iter().map(|key| Job::new(key, Lack::Columns(properties))) {
            if is_locked { batch.add(job)? } else { batch.put_off(job, locked("table"))? }
        }
        batch.finish().map(drop)
    })
}

/// Writes these rows as their events give them now. `cause` is the event that they lack if they cannot be written.
pub fn refresh(stream: &str, keys: impl IntoIterator<Item = String>, cause: Option<&Event>) -> Result<()> {
    part::by_table(stream, keys)?.into_iter().try_for_each(|(table, keys)| refresh_table(table, stream, keys, cause))
}

fn refresh_table(table: Oid, stream: &str, keys: BTreeSet<String>, cause: Option<&Event>) -> Result<()> {
    let delayed = cause.map(|event| RowDelay::new(event.hlc, event.dot));
    let is_locked = !keys.is_empty() && try_lock(table)?;
    if let Some(delayed) = delayed.as_ref().filter(|_| !is_locked) {
        return file(table, &keys.into_iter().map(|key| (key, delayed.clone(), locked("table"))).collect::<Vec<_>>());
    }
    let Some(tracked) = part::find(table, stream)? else { return Ok(()) };
    with_histories(&tracked, Visibility::Latest, |histories| {
        let mut batch = Batch::new(histories);
        for job in keys.into_iter().map(|key| Job { delayed: delayed.clone(), ..Job::new(key, Lack::Anything) }) {
            if is_locked { batch.add(job)? } else { batch.put_off(job, locked("table"))? }
        }
        batch.finish().map(drop)
    })
}

/// Writes the rows of the keys that `each` passes on. Other rows may have changes that are not events yet, so the
/// caller must record that these need none.
pub fn fill(histories: &Histories, each: impl FnOnce(&mut dyn FnMut(&str) -> Result<()>) -> Result<()>) -> Result<()> {
    let mut batch = Batch::new(histories);
    each(&mut |key| batch.add(Job::new(key.to_owned(), Lack::Anything)))?;
    batch.write_remaining().map(drop)
}

/// Writes all rows again, or some of their columns. The caller has locked all writers out of the table.
pub fn rewrite_all(tracked: &Tracked, properties: Option<&[String]>) -> Result<()> {
    rewrite_where(tracked, properties.map_or(Lack::Anything, Lack::Columns), |_| true)
}

/// Like [`rewrite_all`], only for the rows whose events speak of these columns.
pub fn rewrite_spoken(tracked: &Tracked, properties: &[String]) -> Result<()> {
    rewrite_where(tracked, Lack::Columns(properties), |changes| {
        let mut written = changes.iter().filter_map(Change::write).flat_map(|write| write.columns());
        written.any(|name| properties.iter().any(|other| other == name))
    })
}

fn rewrite_where(tracked: &Tracked, lack: Lack, is_wanted: impl Fn(&[Change]) -> bool) -> Result<()> {
    each_history(&tracked.parts()?, Visibility::Latest, |histories| {
        let mut batch = Batch::new(histories);
        histories.each(
            None,
            |key, changes| {
                if is_wanted(&changes) { batch.add(Job::new(key.to_owned(), lack)) } else { Ok(()) }
            },
        )?;
        batch.finish().map(drop)
    })
}

/// Deletes the rows of a part without events. The caller has locked all writers out of the table.
pub fn remove_all(part: &Tracked) -> Result<()> {
    // SAFETY: a row of the table.
    remove_where(part, |row| unsafe { part.has_row(row) })
}

/// Like [`remove_all`], for some of the rows.
pub fn remove_where(part: &Tracked, mut is_surplus: impl FnMut(&Row) -> Result<bool>) -> Result<()> {
    let (mut keys, mut content, snapshot) = (Vec::new(), Content::of(part), Snapshot::latest()?);
    // SAFETY: the relation is open, and these are its rows.
    all_rows::with_relation(part.table, |relation| unsafe {
        all_rows::each(relation, snapshot.get(), |row| {
            is_surplus(row)?.then(|| content.key(row)).transpose().map(|it| keys.extend(it))
        })
    })?;
    with_writer(part, Triggers::Replica, |writer| {
        keys.iter().try_for_each(|key| {
            writer.for_row(|writer| {
                let key_row = writer.key_row(key)?;
                if writer.find(&key_row)? == Found::Row { writer.delete() } else { Ok(()) }
            })
        })
    })?;
    are_written()
}

/// Rows on their way into a table that [`try_lock`] has locked.
pub struct Batch<'a> {
    histories: &'a Histories<'a>,
    /// None if busy rows are delayed at once.
    queue: Option<&'a Queue>,
    jobs: Vec<Job<'a>>,
    /// Keys of `jobs`.
    waiting: HashSet<String>,
    /// Keys with long histories that are up to date, however often they are added again.
    done: HashSet<String>,
    /// Rows that wait for unique values.
    blocked: BTreeMap<String, (Job<'a>, Vec<Holder>)>,
    delayed: Vec<(String, RowDelay, AttemptError)>,
    /// Keys of written rows that may have conflicts, by the least stamp of their new events.
    contested: BTreeMap<Option<Hlc>, Vec<String>>,
    /// Reasons for delayed rows, by the site that began the table apart.
    apart: BTreeMap<SiteId, AttemptError>,
    /// Keys of rows with values that this site has made up; None if they are listed as delayed instead.
    made_up: Option<Vec<String>>,
    progress: Progress<'a>,
}

impl<'a> Batch<'a> {
    pub fn new(histories: &'a Histories<'a>) -> Batch<'a> {
        let (jobs, waiting, done, blocked, delayed, contested, apart) = Default::default();
        let label = || catalog::quoted_table(histories.tracked.table);
        let progress = Progress::new(move |done| Ok(format!("table {}: {done} rows written", label()?)));
        Batch {
            histories,
            queue: None,
            jobs,
            waiting,
            done,
            blocked,
            delayed,
            contested,
            apart,
            made_up: None,
            progress,
        }
    }

    /// Returns a batch that may append events, since none are being stored meanwhile.
    pub fn appending(histories: &'a Histories<'a>) -> Batch<'a> {
        Batch { made_up: Some(Vec::new()), ..Batch::new(histories) }
    }

    /// Makes the batch wait for busy rows, first for those that were in the way before.
    pub fn queueing(mut self, queue: &'a Queue) -> Result<Batch<'a>> {
        self.queue = Some(queue);
        for key in queue.first_rows(self.histories.tracked.table) {
            let find = |writer: &mut Writer| writer.key_row(key).and_then(|key| writer.find(&key));
            // A row that is refused will be refused again in its turn.
            self.writing(|writer| self.while_busy(writer, key, find, |found| *found == Found::Busy))?.ok();
        }
        Ok(self)
    }

    /// Works on a row, and again after each wait for it.
    fn while_busy<T>(
        &self,
        writer: &mut Writer,
        key: &str,
        work: impl Fn(&mut Writer) -> Result<T>,
        is_busy: impl Fn(&T) -> bool,
    ) -> Result<T> {
        let mut since = None;
        loop {
            let outcome = writer.for_row(&work)?;
            let Some(queue) = self.queue.filter(|_| is_busy(&outcome)) else { return Ok(outcome) };
            let partition = writer.locked_partition();
            let holder = Blocker::Transaction(writer.busy.map_or(pg_sys::InvalidTransactionId, |busy| busy.by));
            let blocker = partition.map_or(holder, Blocker::OfTable);
            let obstacle = Obstacle { table: writer.tracked.table, key: Some(key.to_owned()), blocker };
            let waiter = &mut *writer;
            let lock = waiter.busy.and_then(|busy| busy.lock).map(|lock| move || waiter.wait_for(lock));
            if !queue.wait(obstacle, *since.get_or_insert_with(Instant::now), lock)? {
                return Ok(outcome);
            }
        }
    }

    pub fn add(&mut self, job: Job<'a>) -> Result<()> {
        if !self.done.contains(&job.key) && !self.blocked.contains_key(&job.key) && self.waiting.insert(job.key.clone())
        {
            self.jobs.push(job);
        }
        if self.jobs.len() >= ROWS_AT_ONCE { self.flush() } else { Ok(()) }
    }

    /// Writes the remaining rows. Returns those that are delayed because of unique values, with the rows that have
    /// these.
    pub fn finish(self) -> Result<BTreeMap<String, Vec<Holder>>> {
        let keys = self.write_remaining()?;
        are_written().map(|()| keys)
    }

    fn write_remaining(mut self) -> Result<BTreeMap<String, Vec<Holder>>> {
        self.flush()?;
        // The holders may have let go meanwhile.
        let moving = self.blocked.keys().cloned().collect();
        core::mem::take(&mut self.blocked).into_values().try_for_each(|(job, _)| self.add(job))?;
        self.flush()?;
        self.swap(&moving)?;
        let mut keys = BTreeMap::new();
        for (blocked, (job, holders)) in core::mem::take(&mut self.blocked) {
            let Some(Holder { constraint, key, .. }) = holders.first() else { continue };
            let name = &self.histories.tracked.constraints[*constraint].name;
            let reason = format!("it clashes with row \"{key}\" in constraint \"{name}\"");
            self.put_off(job, AttemptError::new(state::UNIQUE, reason))?;
            keys.insert(blocked, holders);
        }
        self.file()?;
        made_up::append(self.histories, &self.made_up.unwrap_or_default())?;
        Ok(keys)
    }

    fn flush(&mut self) -> Result<()> {
        let (table, mut jobs) = (self.histories.tracked.table, core::mem::take(&mut self.jobs));
        self.waiting.clear();
        if jobs.is_empty() {
            return Ok(());
        }
        if shared::database()?.deferred(DeferredWork::TableRows).may_exist() {
            let mut entries =
                catalog::take_delayed_rows(self.histories.tracked.id(), jobs.iter().map(|job| job.key.as_str()))?;
            for job in &mut jobs {
                if let Some(delayed) = entries.remove(&job.key) {
                    job.add_entry(self.histories, delayed)?;
                }
            }
        }
        if self.queue.is_some() && queue::is_contended(table) {
            // Applications that lock several rows mostly do so in the order of their keys.
            jobs.sort_by_cached_key(|job| {
                (self.histories.tracked.shown(&job.key).parse::<i64>().ok(), job.key.clone())
            });
        }
        self.progress.advance(jobs.len() as u64)?;
        // After a refusal each half is tried by itself, so that one refused row costs the others few attempts.
        let mut groups = vec![jobs];
        while let Some(mut jobs) = groups.pop() {
            match self.attempt(&jobs)? {
                Ok(outcomes) => {
                    jobs.into_iter().zip(outcomes).try_for_each(|(job, outcome)| self.note(job, outcome))?
                }
                Err(why) if why.is_of_lock() => {
                    jobs.into_iter().try_for_each(|job| self.put_off(job, why.clone()))?;
                }
                Err(_) if jobs.len() > 1 => groups.extend([jobs.split_off(jobs.len() / 2), jobs]),
                Err(why) => jobs.into_iter().try_for_each(|job| self.refused(job, why.clone()))?,
            }
        }
        self.file()
    }

    /// Lists the delayed rows and the contested keys so far.
    fn file(&mut self) -> Result<()> {
        let Histories { tracked, stream, .. } = self.histories;
        for (since, keys) in core::mem::take(&mut self.contested) {
            catalog::note_contested_since(tracked.table, stream.id, &keys, since)?;
        }
        file(tracked.table, &core::mem::take(&mut self.delayed))
    }

    fn attempt(&self, jobs: &[Job]) -> Result<core::result::Result<Vec<RowResult>, AttemptError>> {
        self.writing(|writer| {
            let write = |job: &Job| {
                let write = |writer: &mut Writer| {
                    row::write(writer, self.histories, &job.key, job.lack(), job.informed.as_deref())
                };
                self.while_busy(writer, &job.key, write, |outcome| matches!(outcome, RowResult::Busy))
            };
            // SAFETY: only triggers begin subtransactions here, and they do not use these histories.
            unsafe { self.histories.with_open_scan(|| jobs.iter().map(write).collect()) }
        })
    }

    fn writing<T>(&self, f: impl FnOnce(&mut Writer) -> Result<T>) -> Result<core::result::Result<T, AttemptError>> {
        let write = || with_writer(self.histories.tracked, Triggers::Replica, f);
        match self.queue {
            Some(queue) => queue.attempt(write),
            None => attempt(LockTimeout::Short, write),
        }
    }

    fn note(&mut self, job: Job<'a>, outcome: RowResult) -> Result<()> {
        if matches!(outcome, RowResult::Written { is_contested: true, .. }) {
            self.contested.entry(job.arrived().map(|arrived| arrived.since)).or_default().push(job.key.clone());
        }
        match outcome {
            RowResult::Written { apart: Some(site), .. } => {
                if let Entry::Vacant(entry) = self.apart.entry(site) {
                    let name = catalog::name_of_site(&site)?;
                    let reason = format!("the table was begun separately here and at {name}; see gundb.health");
                    entry.insert(AttemptError::new(state::BEGUN_APART, reason));
                }
                return self.put_off(job, self.apart[&site].clone());
            }
            RowResult::Written { is_made_up: true, .. } => match &mut self.made_up {
                Some(keys) => keys.push(job.key),
                None => return self.put_off(job, made_up::reason()),
            },
            RowResult::Written { is_long, .. } => {
                // With other events as the new ones, a large value could make the history count as long.
                let is_done = is_long || job.listed.is_some() || job.arrived().is_none() && job.delayed.is_some();
                self.done.extend(is_done.then_some(job.key));
            }
            RowResult::Busy => {
                let lacks = job.arrived().map(|arrived| arrived.firsts(self.histories.stream.id));
                return self.put_off(
                    Job { delayed: job.delayed.map(|delayed| RowDelay { lacks, ..delayed }), ..job },
                    locked("row"),
                );
            }
            RowResult::Unplaced => {
                let reason = "no partition takes the row; create or attach one".to_owned();
                return self.put_off(job, AttemptError::new(state::CHECK, reason));
            }
            RowResult::Taken => {
                let reason = "a row of another scope has its key; delete or change one at a site of its own".to_owned();
                return self.put_off(job, AttemptError::new(state::UNIQUE, reason));
            }
            RowResult::Blocked(holders) => {
                self.blocked.insert(job.key.clone(), (Job { lack: Lack::Anything, listed: None, ..job }, holders));
            }
        }
        Ok(())
    }

    /// Writes the columns that the table takes of a row that it has refused, and lists the row as delayed.
    fn refused(&mut self, job: Job, mut why: AttemptError) -> Result<()> {
        let tracked = self.histories.tracked;
        match self.writing(|writer| writer.key_row(&job.key).and_then(|key| writer.find(&key)))? {
            Ok(Found::Row) => {
                for properties in tracked.groups() {
                    self.attempt(&[Job::new(job.key.clone(), Lack::Columns(&properties))])?.ok();
                }
            }
            // No row can have this key, and none should.
            Err(_) if self.histories.of(&job.key)?.row().is_none() => return Ok(()),
            _ => {}
        }
        why.reason += &checked_sums::totals(self.histories, &job.key, &why.sqlstate)?;
        if ["42883", "42P01"].contains(&why.sqlstate.as_str()) {
            why.reason += "; give the functions of the table's checks and triggers a search path: ALTER FUNCTION ... SET search_path";
        } else if !why.reason.ends_with(';') {
            why.reason += "; alter the table so that it takes the row, or change the row, or revert the event";
        }
        self.put_off(job, why)
    }

    fn put_off(&mut self, Job { key, delayed, .. }: Job, why: AttemptError) -> Result<()> {
        let delayed = match delayed {
            Some(delayed) => delayed,
            None => {
                let last = self.histories.changes(&key)?.pop();
                let mark = last.ok_or_else(|| internal("a late row has no events"))?.mark;
                RowDelay::new(mark.hlc, mark.dot(self.histories.stream.id))
            }
        };
        self.delayed.push((key, delayed, why));
        Ok(())
    }

    /// Writes the rows that wait only for rows that are `moving` themselves.
    fn swap(&mut self, moving: &BTreeSet<String>) -> Result<()> {
        let keys = swap::candidates(self.blocked.iter().map(|(key, (_, holders))| (key, holders)), moving);
        if keys.is_empty() {
            return Ok(());
        }
        let swapped = self.writing(|writer| {
            let rows = swap::write(writer, self.histories, &keys)?;
            swap::index(writer, &rows).map(|()| rows)
        })?;
        for Unindexed { key, apart, .. } in swapped.unwrap_or_default() {
            if let Some((job, _)) = self.blocked.remove(&key) {
                self.note(job, RowResult::Written { is_long: false, apart, is_contested: true, is_made_up: false })?;
            }
        }
        Ok(())
    }
}

//! Online build: makes new states of a view while appends go on.
//!
//! A lane has no gaps and is in commit order, so everything up to the head of a lane can be read. One scan of the
//! stream folds the events up to a clock. Later events are then caught up with, lane by lane and without a lock, and at
//! last appenders are locked out for a moment, for the rest. The states have a number of their own, so nobody else sees
//! them until the view gets this number, in the same transaction.
//!
//! Must hold: the states contain exactly the events that the clock covers, except those that are left out.

use crate::catalog::{self, ViewRecord};
use crate::error::{Result, internal};
use crate::log::run;
use crate::pg::scan::{self, EventScan, Visibility};
use crate::state::deferred::DeferredWork;
use crate::state::stream::{self, Stream};
use crate::state::{shared, transaction};
use crate::view::batch::{left_out_records, read};
use crate::view::build::{self, Events, ROWS_AT_ONCE};
use crate::view::duplicate_ids::{Occurrence, Probe, events_of_id};
use crate::view::fold::{Counted, Source};
use crate::view::merge::{self, FoldedKey};
use crate::view::states::States;
use crate::view::table::ViewTable;
use crate::view::write::{NewRow, write};
use crate::view::{lock, maintain, query};
use gundb_core::view::Batch;
use gundb_core::{Clock, Dot};
use pgrx::pg_sys::{self, Oid};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::rc::Rc;
use uuid::Uuid;

/// Events folded in at a time when catching up, which bounds memory.
const CHUNK: usize = 100_000;
/// Number of remaining events that can wait until appenders are locked out.
const LITTLE: u64 = 1_000;
/// Maximum rounds of catching up, in case events come faster than they are folded.
const ROUNDS_MAX: usize = 20;

pub struct OnlineBuild {
    stream: Oid,
    /// The new view. It has a number of its own, and is not strict about events that are already there.
    pub view: ViewTable,
    /// True if rows are written too, because nobody else sees the view's table yet.
    writes_rows: bool,
    /// The events that the states contain.
    pub clock: Clock,
    /// Events that the states do not contain, although the clock covers them.
    pub left_out: BTreeSet<Dot>,
    /// Number of rows that the states give.
    pub rows: i64,
    /// Keys whose states have changed since the first scan.
    pub changed: BTreeSet<Vec<u8>>,
}

impl OnlineBuild {
    pub fn new(stream: Oid, mut view: ViewTable, writes_rows: bool, left_out: BTreeSet<Dot>) -> OnlineBuild {
        view.strict = false;
        let (clock, changed) = (Clock::new(), BTreeSet::new());
        OnlineBuild { stream, view, writes_rows, clock, left_out, rows: 0, changed }
    }

    /// Folds everything that the stream holds now.
    pub fn fill(&mut self) -> Result<()> {
        query::refuse_before_update(&self.view.view)?;
        catalog::refuse_if_divided(&self.view.record.stream)?;
        crate::pg::advisory::lock_contents(self.stream, pg_sys::ShareLock)?;
        let OnlineBuild { view, writes_rows, left_out, .. } = &*self;
        let mut count = 0;
        let clock = with_stream(self.stream, |relation, stream| {
            let clock = build::clock_of(stream, Visibility::Latest)?;
            let events = Events { relation, stream, at: Visibility::Latest, clock: &clock, left_out };
            // SAFETY: the relation is open, and what the heads of lanes cover is there.
            let besides = unsafe {
                build::fold_all(events, view, |part| {
                    for chunk in part.chunks(ROWS_AT_ONCE) {
                        let keys = chunk.iter().map(|built| built.bytes.as_slice()).collect::<Vec<_>>();
                        let states = chunk.iter().map(|built| built.state.clone()).collect::<Vec<_>>();
                        catalog::insert_states(view.number, &keys, &states)?;
                        chunk.iter().try_for_each(|built| built.notes.store(view.number, &built.bytes, true))?;
                        count += chunk.iter().filter(|built| built.values.is_some()).count() as i64;
                        if *writes_rows {
                            let row = |built: &FoldedKey| {
                                Some(NewRow { key: built.key.clone(), values: Some(built.values.clone()?) })
                            };
                            write(view, &chunk.iter().filter_map(row).collect::<Vec<_>>())?;
                        }
                    }
                    Ok(())
                })?
            };
            catalog::insert_left_out(view.number, &besides.left_out, false, &BTreeMap::new())?;
            if besides.holds_reverts {
                catalog::note_reverts(&stream.name)?;
            }
            if besides.skipped > 0 {
                catalog::add_skipped(view.number, 0, besides.skipped)?;
            }
            Ok(clock)
        })?;
        (self.clock, self.rows) = (clock, count);
        Ok(())
    }

    /// Folds in later events until only few are left.
    pub fn catch_up_mostly(&mut self) -> Result<()> {
        for _ in 0..ROUNDS_MAX {
            if self.catch_up()? <= LITTLE {
                break;
            }
        }
        Ok(())
    }

    /// Folds in later events, and returns their number.
    fn catch_up(&mut self) -> Result<u64> {
        with_stream(self.stream, |relation, stream| {
            let clock = build::clock_of(stream, Visibility::Latest)?;
            // SAFETY: the relation is open, and what the heads of lanes cover is there.
            unsafe { self.catch_up_to(relation, stream, &clock) }
        })
    }

    /// Folds in the events up to `to`.
    ///
    /// # Safety
    /// `relation` is the stream's open table, and what the clock covers is there.
    pub unsafe fn catch_up_to(&mut self, relation: pg_sys::Relation, stream: &Stream, to: &Clock) -> Result<u64> {
        let authors = to.iter().map(|head| (head.site, head.lane.run())).collect::<BTreeSet<_>>();
        let (mut batch, mut ids, mut waiting, mut events) = (Batch::default(), Vec::new(), 0, 0);
        let mut reached = self.clock.clone();
        for head in to.iter() {
            let Dot { site, lane, .. } = head;
            let mut after = self.clock.get(site, stream.id, lane);
            while after < head.seq {
                let which = EventScan::Lane { index: stream.primary_key, site, lane, after };
                let before = after;
                unsafe {
                    scan::walk(relation, which, Visibility::Latest, |event| {
                        // Stop at the head: the scan may have passed an event beyond it while that was still invisible.
                        if event.mark.seq > head.seq {
                            return Ok(ControlFlow::Break(()));
                        }
                        after = event.mark.seq;
                        if !self.left_out.contains(&event.mark.dot(stream.id)) {
                            batch.insert(read(&self.view, event));
                            // Only events of different authors can have the same id.
                            if authors.len() > 1 {
                                ids.push(event.id);
                            }
                        }
                        waiting += 1;
                        Ok(if waiting.max(batch.effects) < CHUNK {
                            ControlFlow::Continue(())
                        } else {
                            ControlFlow::Break(())
                        })
                    })?;
                }
                if after == before {
                    return Err(internal(format!("lane {lane} of stream \"{}\" has a gap", stream.name)));
                }
                events += after - before;
                reached.advance(&Dot { seq: after, ..head });
                if waiting.max(batch.effects) >= CHUNK {
                    let (batch, ids) = (core::mem::take(&mut batch), core::mem::take(&mut ids));
                    unsafe { self.fold_appended(relation, stream, batch, &ids, &reached)? };
                    waiting = 0;
                }
            }
        }
        unsafe { self.fold_appended(relation, stream, batch, &ids, &reached)? };
        self.clock = reached;
        Ok(events)
    }

    /// Folds events into the states, which then cover `reached`. The keys of events whose ids have several dots are
    /// folded again.
    unsafe fn fold_appended(
        &mut self,
        relation: pg_sys::Relation,
        stream: &Stream,
        mut batch: Batch,
        ids: &[Uuid],
        reached: &Clock,
    ) -> Result<()> {
        let mut repeated = BTreeSet::new();
        if !ids.is_empty() {
            // Ignore ids in doubt: the event of the other transaction is not covered, and is folded in later.
            let mut probe = unsafe { Probe::begin(relation, stream) };
            repeated.extend(ids.iter().copied().filter(|id| probe.occurrence(id) == Occurrence::Repeated));
        }
        let mut again = BTreeSet::new();
        for id in repeated {
            let mut dots = unsafe { events_of_id(relation, stream, &self.view, id, Visibility::Latest)? };
            dots.retain(|event| reached.covers(&event.mark.dot(stream.id)));
            for (bytes, key) in dots.iter().filter(|_| dots.len() > 1).flat_map(|event| event.keys()) {
                batch.group(bytes.to_vec(), key.to_vec());
                again.insert(bytes.to_vec());
            }
        }
        unsafe { self.fold_in(relation, stream, batch, again, reached) }
    }

    unsafe fn fold_in(
        &mut self,
        relation: pg_sys::Relation,
        stream: &Stream,
        mut batch: Batch,
        mut again: BTreeSet<Vec<u8>>,
        clock: &Clock,
    ) -> Result<()> {
        let counted = Counted::Covered { clock, left_out: &self.left_out, at: Visibility::Latest };
        let source = Source { relation, stream, view: &self.view, counted };
        for (key, affected) in unsafe { merge::settle_reverts(source, &mut batch, true)? } {
            catalog::delete_left_out(self.view.number, &affected.left_out)?;
            again.insert(key);
        }
        let Batch { groups, left_out, skipped, .. } = batch;
        let mut states = States::open(self.view.number)?;
        // Ignore `in_doubt`: the events of other transactions are not covered, and are folded in later.
        let mut merged = unsafe { merge::fold_in(source, &mut states, groups, &again)? };
        states.store(&merged.changed)?;
        if self.writes_rows {
            write(&self.view, merged.changed.iter().filter_map(|changed| changed.row.as_ref()))?;
        }
        merged.left_out.append(&mut left_out_records(stream.id, left_out));
        catalog::insert_left_out(self.view.number, &merged.left_out, false, &BTreeMap::new())?;
        if skipped > 0 {
            catalog::add_skipped(self.view.number, 0, skipped)?;
        }
        self.rows += merged.growth;
        self.changed.extend(merged.changed.into_iter().map(|changed| changed.key));
        Ok(())
    }

    /// Changes the set of events that are left out, and folds the affected keys again.
    pub fn leave_out(&mut self, dots: BTreeSet<Dot>) -> Result<()> {
        let concerned = self.left_out.symmetric_difference(&dots).copied().collect::<Vec<_>>();
        self.left_out = dots;
        with_stream(self.stream, |relation, stream| {
            let mut affected = Batch::default();
            for dot in concerned {
                // SAFETY: the relation is open.
                unsafe { build::add_event(&mut affected, &self.view, relation, stream, &dot)? };
            }
            // Only the keys and reverts are needed.
            let mut batch = Batch { reverts: affected.reverts, ..Batch::default() };
            for (bytes, group) in affected.groups {
                batch.group(bytes, group.key);
            }
            let (again, clock) = (batch.groups.keys().cloned().collect(), self.clock.clone());
            // SAFETY: as above.
            unsafe { self.fold_in(relation, stream, batch, again, &clock) }
        })
    }

    /// Locks appenders out until the end of the transaction, takes the other locks as well, and folds in the remaining
    /// events. The existing views are brought up to date with this transaction's own events too.
    pub fn lock_out(&mut self, others: &[(Oid, u32)]) -> Result<()> {
        let mut locks = vec![lock::appenders(self.stream)];
        locks.extend_from_slice(others);
        lock::briefly(&locks, || self.catch_up_mostly())?;
        // SAFETY: the relation is open.
        with_stream(self.stream, |relation, _| unsafe { maintain::fold_appended(relation) })?;
        self.catch_up().map(drop)
    }
}

/// Returns a view that is about to be built, with the upcasts that its stream has now.
pub fn with_current_upcasts(mut record: ViewRecord) -> Result<ViewTable> {
    if catalog::Feature::ViewUpcasts.is_installed() {
        // Another upcast may arrive before the view is visible, so the worker checks after the commit.
        transaction::defer_work(shared::database()?, DeferredWork::MissingTables);
        record.upcasts = record.current_upcasts()?;
    }
    ViewTable::read(record)
}

/// Runs `f` with a stream's table open, and with the stream's current definition.
pub fn with_stream<T>(table: Oid, f: impl FnOnce(pg_sys::Relation, &Rc<Stream>) -> Result<T>) -> Result<T> {
    // SAFETY: the relation stays open, and locked, while it is used.
    unsafe {
        let relation = pg_sys::relation_open(table, pg_sys::AccessShareLock as i32);
        let stream = stream::of_relation(relation)?;
        let value = f(relation, &stream)?;
        pg_sys::relation_close(relation, pg_sys::NoLock as i32);
        Ok(value)
    }
}

/// Announces that the views of a stream have changed, and notes that they contain what this transaction has appended.
pub fn views_changed(table: Oid) -> Result<()> {
    // SAFETY: the table exists; it was looked up in this transaction.
    unsafe { pg_sys::CacheInvalidateRelcacheByRelid(table) };
    let Ok(site) = run::site() else { return Ok(()) };
    with_stream(table, |relation, stream| {
        for (lane, _) in transaction::with(|t| t.unviewed(table)) {
            // SAFETY: the relation is open.
            let head =
                unsafe { scan::Scan::begin(relation, stream.primary_key, Visibility::Latest)?.head(&site, lane) };
            if let Some(head) = head {
                transaction::with(|t| t.view(table, lane, head.seq));
            }
        }
        Ok(())
    })
}

//! Folds events of other sites into the views of their stream, like a transaction's own, but defers those whose key is
//! busy.

use crate::catalog::{self, LateEvent};
use crate::error::Result;
use crate::pg::attempt::{AttemptError, LockTimeout, attempt};
use crate::pg::scan::{self, EventScan, Visibility};
use crate::pg::{advisory, spi};
use crate::state::stream::{self, Stream};
use crate::state::transaction;
use crate::view::batch::{are_full, left_out_records, read, shown};
use crate::view::duplicate_ids::Probe;
use crate::view::fold::{Counted, Origin, Source};
use crate::view::key_locks;
use crate::view::left_out;
use crate::view::maintain::in_turn;
use crate::view::merge;
use crate::view::states::{Busy, States};
use crate::view::table::ViewTable;
use gundb_core::view::{Batch, decode_key};
use gundb_core::{Lane, SiteId};
use pgrx::pg_sys;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

/// Folds into the views what was stored in each lane after the given seq.
pub unsafe fn bring_in(relation: pg_sys::Relation, stream: &Stream, lanes: &[(SiteId, Lane, u64)]) -> Result<()> {
    if stream.views.is_empty() {
        return Ok(());
    }
    unsafe { in_turn(relation, || bring_in_all(relation, stream, lanes)) }
}

unsafe fn bring_in_all(relation: pg_sys::Relation, stream: &Stream, lanes: &[(SiteId, Lane, u64)]) -> Result<()> {
    transaction::with(|t| t.arrive(stream.table, lanes));
    let mut chunk = Chunk::of(stream);
    for &(site, lane, after) in lanes {
        let which = EventScan::Lane { index: stream.primary_key, site, lane, after };
        unsafe {
            scan::walk(relation, which, Visibility::Latest, |event| {
                chunk.add(stream, event);
                if are_full(&chunk.batches, chunk.events) {
                    core::mem::replace(&mut chunk, Chunk::of(stream)).merge(relation, stream)?;
                }
                Ok(ControlFlow::Continue(()))
            })?;
        }
    }
    unsafe { chunk.merge(relation, stream)? };
    transaction::with(|t| t.arrived(stream.table));
    Ok(())
}

/// A chunk of events, as each view of the stream reads them.
struct Chunk {
    events: usize,
    /// The lanes of the events, with the first and last seq of each.
    lanes: Vec<(SiteId, Lane, u64, u64)>,
    batches: Vec<Batch>,
    /// Counter for events without a key: a negative number derived from the site, in place of a lane's number.
    origin: i32,
}

impl Chunk {
    fn of(stream: &Stream) -> Chunk {
        let batches = stream.views.iter().map(|_| Batch::default()).collect();
        Chunk { events: 0, lanes: Vec::new(), batches, origin: 0 }
    }

    fn add(&mut self, stream: &Stream, event: &scan::Stored) {
        for (view, batch) in stream.views.iter().zip(&mut self.batches) {
            batch.insert(read(view, event));
        }
        let mark = &event.mark;
        match self.lanes.last_mut().filter(|(site, lane, ..)| (*site, *lane) == (mark.site, mark.lane)) {
            Some((.., last)) => *last = mark.seq,
            None => self.lanes.push((mark.site, mark.lane, mark.seq, mark.seq)),
        }
        self.events += 1;
        self.origin = -1 - (advisory::hash(event.mark.site.0.as_bytes()) >> 2) as i32;
    }

    unsafe fn merge(self, relation: pg_sys::Relation, stream: &Stream) -> Result<()> {
        // Advance the position first: triggers on a view's table may append events, which come after it.
        let reached = self.lanes.iter().map(|&(site, lane, _, last)| (site, lane, last)).collect::<Vec<_>>();
        transaction::with(|t| t.arrive(stream.table, &reached));
        for (view, batch) in stream.views.iter().zip(self.batches) {
            if batch.skipped > 0 {
                catalog::add_skipped(view.number, self.origin, batch.skipped)?;
            }
            let merged = attempt(LockTimeout::Short, || unsafe {
                merge::merge(relation, stream, view, batch, Origin::Applied, &BTreeMap::new())
            })?;
            if let Err(why) = merged {
                unsafe { put_off(relation, stream, view, &self.lanes, &why)? };
            }
        }
        Ok(())
    }
}

/// Defers events whose rows could not be written because a trigger or constraint of the view's table refused them, or
/// because a user has locked a row. The retry finds out which key cannot be written.
unsafe fn put_off(
    relation: pg_sys::Relation,
    stream: &Stream,
    view: &ViewTable,
    lanes: &[(SiteId, Lane, u64, u64)],
    why: &AttemptError,
) -> Result<()> {
    let mut batch = Batch::default();
    for &(site, lane, first, last) in lanes {
        let which = EventScan::Lane { index: stream.primary_key, site, lane, after: first - 1 };
        unsafe {
            scan::walk(relation, which, Visibility::Latest, |event| {
                if event.mark.seq > last {
                    return Ok(ControlFlow::Break(()));
                }
                batch.insert(read(view, event));
                Ok(ControlFlow::Continue(()))
            })?;
        }
    }
    left_out::report_ignored(view, false)?;
    let counted = Counted::Brought { but: &BTreeSet::new() };
    let source = Source { relation, stream, view, counted };
    let reverted = unsafe { merge::settle_reverts(source, &mut batch, true)? };
    let mut late = Vec::new();
    for (bytes, group) in batch.groups {
        late.append(&mut key_locks::updates(stream.id, &bytes, &group, &reverted, why));
        if let Some(affected) = reverted.get(&bytes) {
            catalog::delete_left_out(view.number, &affected.left_out)?;
        }
    }
    let mut probe = unsafe { Probe::begin(relation, stream) };
    let repeated = key_locks::look_at_keyless(&mut probe, stream, batch.keyless, &mut late);
    for (bytes, (key, dot)) in unsafe { key_locks::keys_of_repeated(relation, stream, view, repeated)? } {
        late.push(LateEvent { shown: shown(&key), key: bytes, dot, again: true, why: why.clone() });
    }
    if !late.is_empty() {
        key_locks::defer(view, &late)?;
    }
    catalog::insert_left_out(view.number, &left_out_records(stream.id, batch.left_out), false, &BTreeMap::new())
}

/// Time that the worker spends on refused keys before it does something else.
const WORKER_TRIES_FOR: Duration = Duration::from_millis(500);

/// Applies the deferred updates of a view: the worker (`Origin::Applied`) takes the keys that are free and due, others
/// wait for every key. Returns the number of keys that are up to date again.
pub fn apply_deferred(view: &ViewTable, origin: Origin) -> Result<usize> {
    // Excludes those who build or drop the view. The worker skips the view instead of waiting for them.
    const LOCK: pg_sys::LOCKMODE = pg_sys::RowExclusiveLock as pg_sys::LOCKMODE;
    let table = catalog::table_of(&view.record.stream)?;
    // SAFETY: the relation is open while it is used; its lock is kept.
    unsafe {
        if origin == Origin::Applied && !pg_sys::ConditionalLockRelationOid(table, LOCK) {
            return Ok(0);
        }
        let relation = pg_sys::relation_open(table, LOCK);
        let stream = stream::of_relation(relation)?;
        let applied = in_turn(relation, || apply_deferred_to(relation, &stream, view, origin))?;
        pg_sys::relation_close(relation, pg_sys::NoLock as i32);
        Ok(applied)
    }
}

unsafe fn apply_deferred_to(
    relation: pg_sys::Relation,
    stream: &Stream,
    view: &ViewTable,
    origin: Origin,
) -> Result<usize> {
    let late = || spi::with_latest_snapshot(|| catalog::late_keys(view.number));
    // Callers that wait for keys must lock them in ascending order. The worker skips busy keys, so any order is safe.
    let (due, patience) = match origin {
        Origin::Applied => (spi::with_latest_snapshot(|| catalog::late_keys_due(view.number))?, LockTimeout::Short),
        Origin::Own | Origin::Retried => (Vec::from_iter(late()?), LockTimeout::Session),
    };
    if due.is_empty() {
        return Ok(0);
    }
    let before = late()?.len();
    let come = |keys: &[&Vec<u8>]| {
        let mut batch = Batch::default();
        for &bytes in keys {
            if *bytes == key_locks::NO_KEY {
                batch.group(key_locks::NO_KEY, Vec::new());
            } else if let Ok(key) = decode_key(bytes) {
                batch.group(bytes.clone(), key);
            }
        }
        attempt(patience, || unsafe { merge::merge(relation, stream, view, batch, origin, &BTreeMap::new()).map(drop) })
    };
    // Try all keys at once. If that fails, try each half by itself, so that one refused key costs the others few
    // attempts.
    let (started, mut groups) = (Instant::now(), vec![due.iter().collect::<Vec<_>>()]);
    while let Some(keys) = groups.pop() {
        let Err(why) = come(&keys)? else { continue };
        if let [key] = keys[..] {
            // Entries change only under the key's lock, which whoever removes them holds too. The failure has freed
            // it, so the worker may have it now. A caller waits, unless it was a lock that failed.
            let busy = if origin == Origin::Applied || why.is_of_lock() { Busy::Left } else { Busy::Awaited };
            if !States::open(view.number)?.lock(&[key], busy)?.is_empty() {
                catalog::note_late(view.number, key, &why)?;
            }
            // The other keys are still due, and come first next time.
            if origin == Origin::Applied && started.elapsed() > WORKER_TRIES_FOR {
                break;
            }
        } else {
            let (first, second) = keys.split_at(keys.len() / 2);
            groups.extend([second.to_vec(), first.to_vec()]);
        }
    }
    Ok(before.saturating_sub(late()?.len()))
}

/// Applies the deferred updates of all views to the keys that are free. Returns whether any are left.
pub fn apply_all_deferred() -> Result<bool> {
    for table in catalog::late_views()? {
        if let Some(record) = catalog::view_of_table(table)? {
            apply_deferred(&ViewTable::read(record)?, Origin::Applied)?;
        }
    }
    Ok(!catalog::late_views()?.is_empty())
}

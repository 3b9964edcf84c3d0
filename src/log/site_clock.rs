//! The clock of all streams in a snapshot. A backend keeps the last one, and reads only the lanes that may have moved
//! since: those in the [`change_log`], and those of the present run in streams that were written.
//!
//! Must hold: the kept clock is what the indexes showed to its snapshot, and is only brought forward to a snapshot that
//! shows all that this one did. Each change of a transaction that had not ended then is in `open`, or in the log from
//! `position` on. Debug builds compare each result with the indexes.

use crate::catalog::StreamTable;
use crate::catalog::lock_wait::Blocked;
use crate::error::Result;
use crate::log::heads::Reader;
use crate::pg::scan::Scan;
use crate::pg::snapshot::Ended;
use crate::state::change_log::{self, Change};
use crate::state::last_writers::{Horizon, Version};
use crate::state::shared;
use gundb_core::{Clock, Dot, Lane, Run, SiteId, StreamId};
use pgrx::pg_sys::Oid;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// A clock, or the stream that could not be locked in time.
pub type Read<'a> = core::result::Result<Clock, (&'a StreamTable, Blocked)>;

#[derive(Default)]
struct Kept {
    clock: Clock,
    ended: Ended,
    position: u64,
    /// Changes of transactions that had not ended.
    open: Vec<(u64, Change)>,
    /// The tables of the last call in their order, each with its state if the clock covers it.
    tables: Vec<(Oid, StreamId, Option<Table>)>,
}

struct Table {
    version: Option<Version>,
    /// False if the table can change unnoticed, since a trigger is disabled.
    is_guarded: bool,
}

thread_local! {
    static KEPT: RefCell<Option<Kept>> = const { RefCell::new(None) };
}

/// Returns the clock of these streams in the active snapshot. None if the snapshot is too old for the kept clock.
pub fn read<'a>(reader: &Reader, horizon: Horizon, tables: &'a [StreamTable]) -> Result<Option<Read<'a>>> {
    let now = Ended::in_active_snapshot();
    if KEPT.with_borrow(|kept| kept.as_ref().is_some_and(|kept| !now.includes(&kept.ended))) {
        return Ok(None);
    }
    // The run comes before the log, in which its end is noted first.
    let running = shared::database()?.running();
    let run = Run::new(running.run).map(|run| (SiteId(Uuid::from_bytes(running.site)), run));
    // After an error nothing is kept.
    let mut kept = KEPT.take().unwrap_or_default();
    let Some(moved) = kept.advance_to(now) else { return Ok(None) };
    kept.retain(tables);
    for (at, table) in tables.iter().enumerate() {
        let (lanes, version) = (moved.get(&table.table.to_u32()), horizon.version(table.table));
        let known = kept.tables[at].2.as_ref().filter(|known| known.is_guarded);
        let is_known = known.is_some();
        let is_same = lanes.is_none() && version.is_some() && known.is_some_and(|known| known.version == version);
        if is_same && reader.is_unlocked() {
            continue;
        }
        let read = |scan: &mut Scan| match (is_same, is_known) {
            (true, _) => {}
            // SAFETY: the table is open during the call.
            (false, true) => unsafe { read_moved(&mut kept.clock, table.stream, scan, lanes, run) },
            (false, false) => unsafe { read_all(&mut kept.clock, table.stream, scan) },
        };
        match reader.with_scan(table.table, read)? {
            Ok(Some(((), is_guarded))) => kept.tables[at].2 = Some(Table { version, is_guarded }),
            Ok(None) => {
                kept.tables[at].2 = None;
                kept.remove(table.stream);
            }
            Err(blocked) => return Ok(Some(Err((table, blocked)))),
        }
    }
    let clock = kept.clock.clone();
    KEPT.set(Some(kept));
    Ok(Some(Ok(clock)))
}

type Lanes = BTreeSet<(SiteId, Lane)>;

impl Kept {
    /// Moves on to a later snapshot. Returns the lanes to read again, by table. None if that cannot be known.
    fn advance_to(&mut self, now: Ended) -> Option<BTreeMap<u32, Lanes>> {
        let since = change_log::since(self.position);
        if let Some(newest_lost) = since.newest_lost {
            if newest_lost >= now.before {
                return None;
            }
            // Any transaction that is still running may be one whose entries are lost.
            let running = now.except.iter().chain(&now.own).filter(|running| **running <= newest_lost);
            *self = Kept { open: running.map(|running| (*running, Change::Anything)).collect(), ..Kept::default() };
        }
        self.open.extend(since.entries.iter().map(|entry| (entry.transaction, entry.change)));
        let mut moved = BTreeMap::<u32, Lanes>::new();
        let counts =
            |(id, change): &&(u64, Change)| now.has(*id) || now.own == Some(*id) || *change == Change::EndOfRun;
        for (_, change) in self.open.iter().filter(counts) {
            match *change {
                Change::Lane(table, site, lane) => drop(moved.entry(table.to_u32()).or_default().insert((site, lane))),
                Change::Anything | Change::EndOfRun => (self.clock, self.tables) = Default::default(),
            }
        }
        self.open.retain(|(id, _)| !now.has(*id));
        (self.position, self.ended) = (since.end, now);
        Some(moved)
    }

    /// Makes these the tables, and removes the lanes of others.
    fn retain(&mut self, tables: &[StreamTable]) {
        let is_same = |(new, old): (&StreamTable, &(Oid, StreamId, _))| (new.table, new.stream) == (old.0, old.1);
        if tables.len() == self.tables.len() && tables.iter().zip(&self.tables).all(is_same) {
            return;
        }
        let covered = self.tables.drain(..).filter_map(|(oid, stream, state)| Some(((oid.to_u32(), stream), state?)));
        let mut before = BTreeMap::from_iter(covered);
        self.tables
            .extend(tables.iter().map(|it| (it.table, it.stream, before.remove(&(it.table.to_u32(), it.stream)))));
        before.into_keys().for_each(|(_, stream)| self.remove(stream));
    }

    fn remove(&mut self, stream: StreamId) {
        self.clock = self.clock.restrict_to_streams(|other| other != stream);
    }
}

/// Replaces all lanes of a stream.
///
/// # Safety
/// The scan's table is open.
unsafe fn read_all(clock: &mut Clock, stream: StreamId, scan: &mut Scan) {
    // SAFETY: the caller's promise.
    let heads = unsafe { scan.heads() }.into_iter().map(|(site, lane, head)| Dot { site, stream, lane, seq: head.seq });
    *clock = clock.restrict_to_streams(|other| other != stream).join(&heads.collect());
}

/// Replaces these lanes of a stream, and those of the present run.
///
/// # Safety
/// The scan's table is open.
unsafe fn read_moved(
    clock: &mut Clock,
    stream: StreamId,
    scan: &mut Scan,
    lanes: Option<&Lanes>,
    run: Option<(SiteId, Run)>,
) {
    for &(site, lane) in lanes.into_iter().flatten() {
        // SAFETY: the caller's promise.
        let seq = unsafe { scan.head(&site, lane) }.map_or(0, |head| head.seq);
        clock.set(&Dot { site, stream, lane, seq });
    }
    let Some((site, run)) = run else { return };
    let known = clock.lanes(site, stream).iter().map(|(lane, _)| *lane).filter(|lane| lane.run() == run);
    // Known lanes are looked up one by one, which is quicker, and new ones are searched between them.
    let (mut heads, mut next) = (Vec::new(), Some(0));
    // SAFETY: the caller's promise.
    unsafe {
        for lane in known {
            if let Some(first) = next.filter(|first| *first < lane.number()) {
                heads.extend(scan.heads_of_run(&site, run, first..=lane.number() - 1));
            }
            // A lane that only this transaction had written is gone after a rollback.
            heads.push((lane, scan.head(&site, lane).map_or(0, |head| head.seq)));
            next = lane.number().checked_add(1);
        }
        heads.extend(next.into_iter().flat_map(|first| scan.heads_of_run(&site, run, first..=u16::MAX)));
    }
    heads.into_iter().for_each(|(lane, seq)| clock.set(&Dot { site, stream, lane, seq }));
}

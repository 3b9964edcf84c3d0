//! The events that a site holds, read from the streams themselves: the heads of all lanes, and the clock that they
//! make.
//!
//! A lane has no gaps, so its head says all. The clock is derived from the rows, and so cannot disagree with them. If a
//! stream cannot be read, the result is an error, not a clock.
//!
//! Cost: an index lookup for each lane of more than a hundred events; shorter ones are scanned together. In a
//! snapshot, a stream that has not changed since this backend last read it costs neither a lock nor a lookup
//! ([`head_cache`]). For the clock of all streams, only lanes that have moved are read ([`site_clock`]).

use crate::catalog::lock_wait::{Blocked, Deadline, Parts, SESSION_WAIT_MS, for_reading, stream_label};
use crate::catalog::{self, StreamTable};
use crate::error::Result;
use crate::log::site_clock;
use crate::pg::scan::{Head, Scan, Visibility};
use crate::pg::{relation, spi, strong_locks};
use crate::state::exchanging::is_exchanging;
use crate::state::head_cache::{self, Heads};
use crate::state::last_writers::Horizon;
use crate::state::stream;
use gundb_core::{Clock, Dot, Lane, SiteId};
use pgrx::pg_sys::{self, Oid};

/// Calls `found` for every lane of one or all streams.
pub fn each(
    only: Option<&StreamTable>,
    at: Visibility,
    found: impl FnMut(&StreamTable, SiteId, Lane, Head),
) -> Result<()> {
    let visit = |tables: &[StreamTable]| {
        Reader::new(at, session_deadline()).visit(tables, found)?.map_or(Ok(()), error_for_peer)
    };
    match only {
        Some(table) => visit(core::slice::from_ref(table)),
        None => with_all(visit),
    }
}

/// Like [`each`] for all streams, but returns an error if one of them cannot be locked by the deadline.
pub fn each_by(deadline: Deadline, at: Visibility, found: impl FnMut(&StreamTable, SiteId, Lane, Head)) -> Result<()> {
    with_all(|tables| Reader::new(at, Some(deadline)).visit(tables, found)?.map_or(Ok(()), error))
}

/// Like [`each`] for all streams that exist now, but waits for no lock. Returns false if it would have to.
pub fn each_now(at: Visibility, found: impl FnMut(&StreamTable, SiteId, Lane, Head)) -> Result<bool> {
    let streams = spi::with_latest_snapshot(catalog::streams)?;
    Ok(Reader::new(at, Some(Deadline::after_ms(0))).visit(&streams, found)?.is_none())
}

/// Reads the heads of streams, from the cache where it can.
pub(super) struct Reader {
    at: Visibility,
    /// None to wait for locks without a limit.
    deadline: Option<Deadline>,
    /// None if the cache cannot be used.
    horizon: Option<Horizon>,
    /// True if the cache can be used without locking the table.
    is_unlocked: bool,
}

impl Reader {
    fn new(at: Visibility, deadline: Option<Deadline>) -> Reader {
        // SERIALIZABLE needs the predicate locks of the scan.
        // SAFETY: reads a setting of the transaction.
        let is_serializable = unsafe { pg_sys::XactIsoLevel } == pg_sys::XACT_SERIALIZABLE as i32;
        let horizon = (matches!(at, Visibility::Snapshot) && !is_serializable).then(Horizon::of_snapshot).flatten();
        let is_unlocked = horizon.is_some() && !strong_locks::may_exist();
        if is_unlocked {
            // Taking a lock would do this.
            // SAFETY: in a transaction.
            unsafe { pg_sys::AcceptInvalidationMessages() };
        }
        Reader { at, deadline, horizon, is_unlocked }
    }

    /// Calls `found` for every lane of these streams. Stops at a stream that cannot be locked in time, and returns it.
    fn visit<'a>(
        &self,
        tables: &'a [StreamTable],
        mut found: impl FnMut(&StreamTable, SiteId, Lane, Head),
    ) -> Result<Option<(&'a StreamTable, Blocked)>> {
        for table in tables {
            match self.heads(table.table)? {
                Ok(heads) => heads.iter().for_each(|&(site, lane, head)| found(table, site, lane, head)),
                Err(blocked) => return Ok(Some((table, blocked))),
            }
        }
        Ok(None)
    }

    fn heads(&self, table: Oid) -> Result<core::result::Result<Heads, Blocked>> {
        let Some(cached) = self.cached(table).filter(|_| self.is_unlocked) else { return self.wait_and_read(table) };
        if cfg!(debug_assertions) {
            // Compares the entry with the index.
            self.wait_and_read(table)?.ok();
        }
        Ok(Ok(cached))
    }

    fn cached(&self, table: Oid) -> Option<Heads> {
        head_cache::get(table, self.horizon?)
    }

    fn wait_and_read(&self, table: Oid) -> Result<core::result::Result<Heads, Blocked>> {
        let read = self.with_scan(table, |scan| {
            // SAFETY: within `with_scan`.
            let mut read = || Heads::from(unsafe { scan.heads() });
            self.cached(table).inspect(|cached| debug_assert_eq!(*cached, read(), "stale heads")).unwrap_or_else(read)
        })?;
        Ok(read.map(|read| {
            let (heads, is_guarded) = read.unwrap_or_default();
            if let Some(horizon) = self.horizon.filter(|_| is_guarded) {
                head_cache::put(table, horizon, heads.clone());
            }
            heads
        }))
    }

    /// Returns true if nobody has a lock that would keep readers out, so that a cache may answer without taking one.
    pub(super) fn is_unlocked(&self) -> bool {
        self.is_unlocked
    }

    /// Calls `read` with a scan of a table's lanes. Returns its result, and whether a cache may keep that, since
    /// gundb's triggers guard the table. None if the table was dropped.
    pub(super) fn with_scan<T>(
        &self,
        table: Oid,
        read: impl FnOnce(&mut Scan) -> T,
    ) -> Result<core::result::Result<Option<(T, bool)>, Blocked>> {
        const LOCK: pg_sys::LOCKMODE = pg_sys::AccessShareLock as pg_sys::LOCKMODE;
        let readable = self.deadline.map(|deadline| for_reading(table, Parts::Heads, deadline)).transpose()?;
        let _readable = match readable.transpose() {
            Ok(readable) => readable,
            Err(blocked) => return Ok(Err(blocked)),
        };
        // SAFETY: the relation is open for as long as the scan. Its lock is released at once, since there may be more
        // streams than the lock table holds, and nothing read here needs it any longer.
        unsafe {
            let relation = pg_sys::try_relation_open(table, LOCK);
            if relation.is_null() {
                return Ok(Ok(None));
            }
            // Do not load the streams' definitions: if there are many, that would take the most time.
            let value = read(&mut Scan::begin(relation, relation::primary_key(relation)?, self.at)?);
            let is_guarded = self.horizon.is_some() && stream::is_guarded(relation)?;
            pg_sys::relation_close(relation, LOCK);
            Ok(Ok(Some((value, is_guarded))))
        }
    }

    /// Returns the clock of all streams, which are these.
    fn clock<'a>(&self, tables: &'a [StreamTable]) -> Result<site_clock::Read<'a>> {
        let Some(kept) = self.horizon.map(|horizon| site_clock::read(self, horizon, tables)).transpose()?.flatten()
        else {
            return self.read_clock(tables);
        };
        if let Some(kept) = kept.as_ref().ok().filter(|_| cfg!(debug_assertions)) {
            self.compare_with_indexes(kept, tables)?;
        }
        Ok(kept)
    }

    /// Panics if a clock differs from the index of a stream that can be read at once.
    fn compare_with_indexes(&self, kept: &Clock, tables: &[StreamTable]) -> Result<()> {
        let reader = Reader { deadline: Some(Deadline::after_ms(0)), ..*self };
        for &StreamTable { table, stream, .. } in tables {
            // SAFETY: within `with_scan`.
            if let Ok(Some((heads, _))) = reader.with_scan(table, |scan| unsafe { scan.heads() })? {
                let read = heads.into_iter().map(|(site, lane, head)| Dot { site, stream, lane, seq: head.seq });
                assert_eq!(kept.restrict_to_streams(|other| other == stream), read.collect(), "stale clock");
            }
        }
        Ok(())
    }

    fn read_clock<'a>(&self, tables: &'a [StreamTable]) -> Result<site_clock::Read<'a>> {
        let mut heads = Vec::new();
        let blocked = self.visit(tables, |table, site, lane, head| {
            heads.push(Dot { site, stream: table.stream, lane, seq: head.seq });
        })?;
        Ok(blocked.map_or_else(|| Ok(heads.into_iter().collect()), Err))
    }
}

/// Returns the clock of the events held.
pub fn clock(only: Option<&StreamTable>, at: Visibility) -> Result<Clock> {
    match only {
        Some(table) => {
            Reader::new(at, session_deadline()).read_clock(core::slice::from_ref(table))?.or_else(error_for_peer)
        }
        None => with_all(|tables| Reader::new(at, session_deadline()).clock(tables)?.or_else(error_for_peer)),
    }
}

/// Returns the clock of all streams in the active snapshot from their indexes alone, without any cache.
pub fn clock_from_indexes() -> Result<Clock> {
    let reader = Reader { at: Visibility::Snapshot, deadline: session_deadline(), horizon: None, is_unlocked: false };
    reader.read_clock(&catalog::streams()?)?.or_else(error_for_peer)
}

/// Returns the clock of all streams, which are these, in the active snapshot.
pub fn clock_of(tables: &[StreamTable]) -> Result<Clock> {
    Reader::new(Visibility::Snapshot, session_deadline()).clock(tables)?.or_else(error_for_peer)
}

/// Returns the clock of all events held, or an error if a stream cannot be locked by the deadline.
pub fn clock_by(deadline: Deadline, at: Visibility) -> Result<Clock> {
    with_all(|tables| Reader::new(at, Some(deadline)).clock(tables)?.or_else(error))
}

/// Returns the clock of all events held, or None if a lock would have to be waited for.
pub fn clock_now(at: Visibility) -> Result<Option<Clock>> {
    with_all(|tables| clock_now_of(tables, at))
}

/// Like [`clock_now`] for all streams, which are these.
pub fn clock_now_of(tables: &[StreamTable], at: Visibility) -> Result<Option<Clock>> {
    Ok(Reader::new(at, Some(Deadline::after_ms(0))).clock(tables)?.ok())
}

/// Calls `f` with all streams. A process that exchanges events has them in a cache.
pub fn with_all<T>(f: impl FnOnce(&[StreamTable]) -> Result<T>) -> Result<T> {
    if is_exchanging() { f(&catalog::current_streams()?) } else { f(&catalog::streams()?) }
}

fn session_deadline() -> Option<Deadline> {
    is_exchanging().then(|| Deadline::after_ms(SESSION_WAIT_MS))
}

fn error<T>((table, blocked): (&StreamTable, Blocked)) -> Result<T> {
    Err(blocked.error(&stream_label(table))?.into())
}

fn error_for_peer<T>((table, blocked): (&StreamTable, Blocked)) -> Result<T> {
    Err(blocked.error_for_peer(&stream_label(table))?.into())
}

//! The events that a site holds, read from the streams themselves: the heads of all lanes, and the clock that they
//! make.
//!
//! A lane has no gaps, so its head says all. The clock is derived from the rows, and so cannot disagree with them. If a
//! stream cannot be read, the result is an error, not a clock.
//!
//! Cost: an index lookup for each lane of more than a hundred events; shorter ones are scanned together. In a
//! snapshot, a stream that has not changed since this backend last read it costs neither a lock nor a lookup
//! ([`head_cache`]).

use crate::catalog::lock_wait::{Blocked, Deadline, Parts, SESSION_WAIT_MS, for_reading, stream_label};
use crate::catalog::{self, StreamTable};
use crate::error::Result;
use crate::pg::scan::{Head, Scan, Visibility};
use crate::pg::{relation, strong_locks};
use crate::replication::settings;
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
    match only {
        Some(table) => each_of(core::slice::from_ref(table), at, found),
        None if settings::is_exchanging() => each_of(&catalog::current_streams()?, at, found),
        None => each_of(&catalog::streams()?, at, found),
    }
}

/// Calls `found` for every lane of these streams.
pub fn each_of(
    tables: &[StreamTable],
    at: Visibility,
    found: impl FnMut(&StreamTable, SiteId, Lane, Head),
) -> Result<()> {
    let deadline = settings::is_exchanging().then(|| Deadline::after_ms(SESSION_WAIT_MS));
    match Reader::new(at, deadline).visit(tables, found)? {
        Some((table, blocked)) => Err(blocked.error_for_peer(&stream_label(table))?.into()),
        None => Ok(()),
    }
}

/// Like [`each`] for all streams, but returns an error if one of them cannot be locked by the deadline.
pub fn each_by(deadline: Deadline, at: Visibility, found: impl FnMut(&StreamTable, SiteId, Lane, Head)) -> Result<()> {
    let tables = if settings::is_exchanging() { catalog::current_streams()?.to_vec() } else { catalog::streams()? };
    match Reader::new(at, Some(deadline)).visit(&tables, found)? {
        Some((table, blocked)) => Err(blocked.error(&stream_label(table))?.into()),
        None => Ok(()),
    }
}

/// Like [`each`] for all streams, but waits for no lock. Returns false if it would have to.
pub fn each_now(at: Visibility, found: impl FnMut(&StreamTable, SiteId, Lane, Head)) -> Result<bool> {
    Ok(Reader::new(at, Some(Deadline::after_ms(0))).visit(&catalog::streams()?, found)?.is_none())
}

/// Reads the heads of streams, from the cache where it can.
struct Reader {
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
        match self.deadline.map(|deadline| for_reading(table, Parts::Heads, deadline)).transpose()?.transpose() {
            Ok(_readable) => self.read(table).map(Ok),
            Err(blocked) => Ok(Err(blocked)),
        }
    }

    fn read(&self, table: Oid) -> Result<Heads> {
        const LOCK: pg_sys::LOCKMODE = pg_sys::AccessShareLock as pg_sys::LOCKMODE;
        // SAFETY: the relation is open for as long as the scan. Its lock is released at once, since there may be more
        // streams than the lock table holds, and nothing read here needs it any longer.
        unsafe {
            let relation = pg_sys::try_relation_open(table, LOCK);
            if relation.is_null() {
                return Ok(Heads::default());
            }
            // Do not load the streams' definitions: if there are many, that would take the most time.
            let index = relation::primary_key(relation)?;
            let read = || Heads::from(Scan::begin(relation, index, self.at).heads());
            let cached = self.cached(table);
            let heads = cached.inspect(|cached| debug_assert_eq!(*cached, read(), "stale heads")).unwrap_or_else(read);
            if let Some(horizon) = self.horizon
                && stream::is_guarded(relation)?
            {
                head_cache::put(table, horizon, heads.clone());
            }
            pg_sys::relation_close(relation, LOCK);
            Ok(heads)
        }
    }
}

/// Returns the clock of the events held.
pub fn clock(only: Option<&StreamTable>, at: Visibility) -> Result<Clock> {
    let mut clock = Clock::new();
    each(only, at, |table, site, lane, head| advance(&mut clock, table, site, lane, head))?;
    Ok(clock)
}

/// Returns the clock of all events held, or an error if a stream cannot be locked by the deadline.
pub fn clock_by(deadline: Deadline, at: Visibility) -> Result<Clock> {
    let mut clock = Clock::new();
    each_by(deadline, at, |table, site, lane, head| advance(&mut clock, table, site, lane, head))?;
    Ok(clock)
}

/// Returns the clock of all events held, or None if a lock would have to be waited for.
pub fn clock_now(at: Visibility) -> Result<Option<Clock>> {
    let mut clock = Clock::new();
    let is_whole = each_now(at, |table, site, lane, head| advance(&mut clock, table, site, lane, head))?;
    Ok(is_whole.then_some(clock))
}

fn advance(clock: &mut Clock, table: &StreamTable, site: SiteId, lane: Lane, head: Head) {
    clock.advance(&Dot { site, stream: table.stream, lane, seq: head.seq });
}

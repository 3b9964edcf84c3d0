//! The events that a site holds, read from the streams themselves: the heads of all lanes, and the clock that they
//! make.
//!
//! A lane has no gaps, so its head says all. The clock is derived from the rows, and so cannot disagree with them. If a
//! stream cannot be read, the result is an error, not a clock.
//!
//! Cost: an index lookup for each lane of more than a hundred events; shorter ones are scanned together.

use crate::catalog::lock_wait::{Deadline, Parts, SESSION_WAIT_MS, for_reading, stream_label};
use crate::catalog::{self, StreamTable};
use crate::error::Result;
use crate::pg::relation;
use crate::pg::scan::{Head, Scan, Visibility};
use crate::replication::settings;
use gundb_core::{Clock, Dot, Lane, SiteId};
use pgrx::pg_sys;

/// Calls `found` for every lane of one or all streams.
pub fn each(
    only: Option<&StreamTable>,
    at: Visibility,
    mut found: impl FnMut(&StreamTable, SiteId, Lane, Head),
) -> Result<()> {
    if !settings::is_exchanging() {
        return streams(only, |table| heads_of(table, at, &mut found));
    }
    let deadline = Deadline::after_ms(SESSION_WAIT_MS);
    streams(only, |table| match for_reading(table.table, Parts::Heads, deadline)? {
        Ok(_readable) => heads_of(table, at, &mut found),
        Err(blocked) => Err(blocked.error_for_peer(&stream_label(table))?.into()),
    })
}

/// Like [`each`] for all streams, but returns an error if one of them cannot be locked by the deadline.
pub fn each_by(
    deadline: Deadline,
    at: Visibility,
    mut found: impl FnMut(&StreamTable, SiteId, Lane, Head),
) -> Result<()> {
    streams(None, |table| match for_reading(table.table, Parts::Heads, deadline)? {
        Ok(_readable) => heads_of(table, at, &mut found),
        Err(blocked) => Err(blocked.error(&stream_label(table))?.into()),
    })
}

/// Like [`each`] for all streams, but waits for no lock. Returns false if it would have to.
pub fn each_now(at: Visibility, mut found: impl FnMut(&StreamTable, SiteId, Lane, Head)) -> Result<bool> {
    for table in catalog::streams()? {
        let Ok(_readable) = for_reading(table.table, Parts::Heads, Deadline::after_ms(0))? else { return Ok(false) };
        heads_of(&table, at, &mut found)?;
    }
    Ok(true)
}

fn streams(only: Option<&StreamTable>, visit: impl FnMut(&StreamTable) -> Result<()>) -> Result<()> {
    match only {
        Some(table) => core::slice::from_ref(table).iter().try_for_each(visit),
        None if settings::is_exchanging() => catalog::current_streams()?.iter().try_for_each(visit),
        None => catalog::streams()?.iter().try_for_each(visit),
    }
}

fn heads_of(
    table: &StreamTable,
    at: Visibility,
    found: &mut impl FnMut(&StreamTable, SiteId, Lane, Head),
) -> Result<()> {
    const LOCK: pg_sys::LOCKMODE = pg_sys::AccessShareLock as pg_sys::LOCKMODE;
    // SAFETY: the relation is open for as long as the scan. Its lock is released at once, since there may be more
    // streams than the lock table holds, and nothing read here needs it any longer.
    unsafe {
        let relation = pg_sys::try_relation_open(table.table, LOCK);
        if relation.is_null() {
            return Ok(());
        }
        // Do not load the streams' definitions: if there are many, that would take the most time.
        let mut scan = Scan::begin(relation, relation::primary_key(relation)?, at);
        scan.heads(|site, lane, head| found(table, site, lane, head));
        drop(scan);
        pg_sys::relation_close(relation, LOCK);
    }
    Ok(())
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

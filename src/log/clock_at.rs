//! `clock_at`: the clock that this site had at a time. `moment_at`: the moment to which that time is rounded.
//!
//! Epochs tell when the events of other sites came. The last epoch of each minute is kept, and after a month that of
//! each hour. So arrivals are known to the minute or hour, and at each moment when this site appended something. The
//! site's own events are known by their stamps.

use crate::catalog::{self, Around};
use crate::error::Result;
use crate::log::causality::with_scan;
use crate::log::heads;
use crate::pg::call::ret;
use crate::pg::datum::MICROSECONDS_1970_TO_2000;
use crate::pg::scan::Visibility;
use crate::sql_function;
use gundb_core::epochs::period_ms;
use gundb_core::{Clock, Dot, Hlc};
use pgrx::pg_sys;

/// Returns the clock that this site had at a time (in PostgreSQL's microseconds), as far as it still holds the events.
///
/// Events of the site's own runs count if their stamp is not after the time. Events of other sites, and of runs before
/// the site was restored or copied, are those of the last epoch that had begun by then. From now on, all events held
/// count.
pub fn clock_at(at: i64) -> Result<Clock> {
    let held = heads::clock(None, Visibility::Snapshot)?;
    if !is_past(at) {
        return Ok(held);
    }
    let Some(before) = stamp_after(at) else { return Ok(Clock::new()) };
    let mut clock = catalog::epochs_around(before)?.last.map(|epoch| epoch.clock).unwrap_or_default();
    let own = catalog::own_runs()?;
    let streams = catalog::streams()?;
    for table in &streams {
        let mut halved = Vec::new();
        heads::each(Some(table), Visibility::Snapshot, |_, site, lane, head| {
            if own.contains(&(site, lane.run())) {
                halved.push((site, lane, head));
            }
        })?;
        for (site, lane, head) in halved {
            let last = match head.hlc < before {
                true => Some(head),
                // SAFETY: within `with_scan`.
                false => with_scan(table, |scan| unsafe { scan.last_before(&site, lane, before) })?,
            };
            if let Some(last) = last {
                clock.advance(&Dot { site, stream: table.stream, lane, seq: last.seq });
            }
        }
    }
    Ok(clock.meet(&held))
}

/// Returns the moment whose state `clock_at` gives for events of other sites: the time itself, unless epochs that began
/// in the same minute, or more than a month ago in the same hour, may have been deleted.
fn moment_at(at: i64) -> Result<i64> {
    let Some(before) = stamp_after(at).filter(|_| is_past(at)) else { return Ok(at) };
    let Around { last, next } = catalog::epochs_around(before)?;
    let (Some(last), Some(next)) = (last, next) else { return Ok(at) };
    let millis = |time: i64| u64::try_from(time + MICROSECONDS_1970_TO_2000).unwrap_or(0) / 1_000;
    // SAFETY: reads the time at which the statement began.
    let now = unsafe { pg_sys::GetCurrentStatementStartTimestamp() };
    let period = period_ms(millis(at), millis(now)) as i64 * 1_000;
    let begin = at - at.rem_euclid(period);
    let began = |since: Option<Hlc>| since.map_or(i64::MIN, time_of);
    // Epochs are deleted only between two of a run that are kept, and they began in the same period as the later one.
    if next.number == 0 || next.number == last.number + 1 || began(next.since) >= begin + period {
        return Ok(at);
    }
    Ok(began(last.since).max(begin))
}

fn is_past(at: i64) -> bool {
    // SAFETY: reads the time at which the statement began.
    at < unsafe { pg_sys::GetCurrentStatementStartTimestamp() }
}

/// Returns the smallest stamp after a time, or None before 1970.
fn stamp_after(at: i64) -> Option<Hlc> {
    let micros = at.checked_add(MICROSECONDS_1970_TO_2000).and_then(|micros| u64::try_from(micros).ok())?;
    Some(Hlc::new(micros / 1_000 + 1, 0).unwrap_or(Hlc::MAX))
}

/// The time of a stamp, in PostgreSQL's microseconds.
pub fn time_of(stamp: Hlc) -> i64 {
    stamp.millis() as i64 * 1_000 - MICROSECONDS_1970_TO_2000
}

sql_function! {
    /// `clock_at(at)`
    fn gundb_clock_at(call) {
        match call.int8(0) {
            Some(at) => Ok(ret::clock(&clock_at(at)?)),
            None => Ok(call.null()),
        }
    }
}

sql_function! {
    /// `moment_at(at)`
    fn gundb_moment_at(call) {
        match call.int8(0) {
            Some(at) => Ok(ret::int8(moment_at(at)?)),
            None => Ok(call.null()),
        }
    }
}

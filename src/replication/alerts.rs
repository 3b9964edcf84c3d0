//! The results of all health checks, for this site's report.
//!
//! Must hold: the sessions of a database share the results of the costly checks, so that a hub does not run them for
//! each peer. A check leaves no lock behind in the transaction of a session. Those that read every table run again only
//! after a change, so that a site at rest is at rest. `gundb.health` itself always runs all.

use crate::catalog;
use crate::error::Result;
use crate::log::run;
use crate::pg::attempt::if_possible;
use crate::pg::subtransaction::Subtransaction;
use crate::pg::{spi, strong_locks};
use crate::replication::{delivery, reports};
use crate::state::shared;
use crate::state::unwritten::{ALERT_BYTES_MAX, ALERTS, Alerts};
use gundb_core::health::{Check, Finding};
use gundb_core::report::{Alert, Basis, Circumstances, KeptAlerts};
use gundb_replication::reports::AT_REST_MS;
use std::time::Duration;

/// Number of streams from which on the costly checks are worth a process. Each takes about a millisecond.
const MANY_STREAMS: usize = 50;

/// Returns the alerts of the quick checks as of now, and the last ones of the others.
pub fn own() -> Result<Vec<Alert>> {
    let begun_ms = run::now_ms();
    shared::database_if_any().inspect(|mine| mine.callers.lock().reported_ms = begun_ms);
    let costly = kept().filter(|kept| !is_due(kept, begun_ms)).map_or_else(renew, Ok)?;
    let quick = findings(Check::is_quick)?;
    let now_ms = run::now_ms();
    Ok(Alert::of(quick, now_ms).into_iter().chain(costly.at(now_ms)).collect())
}

/// Runs the costly checks, and keeps their alerts.
pub fn renew() -> Result<KeptAlerts> {
    let begun_ms = run::now_ms();
    let before = kept();
    before.iter().for_each(|due| keep(&due.clone().prolonged(begun_ms)));
    let unannounced = catalog::unannounced_state()?;
    let lasts = |kept: &KeptAlerts| circumstances().is_some_and(|now| kept.still_last(begun_ms, now));
    let lasting = before.filter(|kept| kept.rests_on(unannounced) && lasts(kept));
    // Only time can have stranded these changes since.
    let is_all_delivered =
        || if_possible(|| Ok(spi::as_owner(|| spi::with_latest_snapshot(delivery::problems))?.is_empty()));
    if let Some(lasting) = lasting
        && is_all_delivered()?
    {
        let others = findings(|check| !check.is_quick() && !check.lasts_until_a_write())?;
        let made = lasting.with_others(others, begun_ms, run::now_ms());
        keep(&made);
        return Ok(made);
    }
    let writes = shared::database()?.writes.look();
    let all = findings(|check| !check.is_quick())?;
    let made = KeptAlerts::until_a_write(all, Basis { writes, unannounced }, begun_ms, run::now_ms());
    keep(&made);
    let streams = if_possible(|| spi::as_owner(catalog::streams))?.len();
    shared::database_if_any().inspect(|mine| mine.callers.lock().are_checks_slow = streams >= MANY_STREAMS);
    Ok(made)
}

/// Returns true if the checks are slow, and somebody has had a report lately.
pub fn are_slow_checks_wanted(mine: &shared::DatabaseSlot) -> bool {
    let callers = *mine.callers.lock();
    callers.are_checks_slow && run::now_ms().abs_diff(callers.reported_ms) < AT_REST_MS
}

/// Returns true if a report would run all costly checks within this time. Those that a site at rest repeats cost less
/// than the empty caches of a new process.
pub fn are_all_checks_due(within: Duration) -> bool {
    let then_ms = run::now_ms() + within.as_millis() as u64;
    kept().is_some_and(|kept| kept.is_due(then_ms) && !circumstances().is_some_and(|now| kept.still_last(then_ms, now)))
}

fn is_due(kept: &KeptAlerts, now_ms: u64) -> bool {
    circumstances().map_or_else(|| kept.is_due(now_ms), |now| kept.is_due_in(now_ms, now))
}

/// Returns None while a table may be locked, which its check would tell.
fn circumstances() -> Option<Circumstances> {
    let writes = shared::database_if_any().filter(|_| !strong_locks::may_exist())?.writes.peek();
    Some(Circumstances { writes, free: reports::disk_of_database()?.free })
}

fn findings(is_chosen: fn(Check) -> bool) -> Result<Vec<Finding>> {
    let checks = Check::ALL.iter().copied().filter(|check| is_chosen(*check));
    let for_locks = Subtransaction::begin()?;
    let findings = checks.filter_map(|check| catalog::finding_for_report(check).transpose()).collect();
    for_locks.undo().and(findings)
}

fn kept() -> Option<KeptAlerts> {
    ALERTS.get(()).and_then(|kept| serde_json::from_slice(&kept.bytes[..kept.end]).ok())
}

/// Shares alerts with the other processes. If they find no room, each report runs all checks.
fn keep(alerts: &KeptAlerts) {
    let json = serde_json::to_vec(alerts).ok().filter(|json| json.len() <= ALERT_BYTES_MAX).unwrap_or_default();
    let mut kept = Alerts { bytes: [0; _], end: json.len() };
    kept.bytes[..json.len()].copy_from_slice(&json);
    ALERTS.put((), kept);
}

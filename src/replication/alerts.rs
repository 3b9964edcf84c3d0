//! The results of all health checks, for this site's report.
//!
//! Must hold: the sessions of a database share the results of the costly checks, so that a hub does not run them for
//! each peer. A check leaves no lock behind in the transaction of a session.

use crate::catalog;
use crate::error::Result;
use crate::log::run;
use crate::pg::attempt::if_possible;
use crate::pg::spi;
use crate::pg::subtransaction::Subtransaction;
use crate::state::shared;
use crate::state::unwritten::{ALERT_BYTES_MAX, ALERTS, Alerts};
use gundb_core::health::{Check, Finding};
use gundb_core::report::{Alert, KeptAlerts};
use gundb_replication::reports::AT_REST_MS;
use std::time::Duration;

/// Number of streams from which on the costly checks are worth a process. Each takes about a millisecond.
const MANY_STREAMS: usize = 50;

/// Returns the alerts of the quick checks as of now, and the last ones of the others.
pub fn own() -> Result<Vec<Alert>> {
    let begun_ms = run::now_ms();
    shared::database_if_any().inspect(|mine| mine.callers.lock().reported_ms = begun_ms);
    let costly = kept().filter(|kept| !kept.is_due(begun_ms)).map_or_else(renew, Ok)?;
    let quick = findings(Check::is_quick)?;
    let now_ms = run::now_ms();
    Ok(Alert::of(quick, now_ms).into_iter().chain(costly.at(now_ms)).collect())
}

/// Runs the costly checks, and keeps their alerts.
pub fn renew() -> Result<KeptAlerts> {
    let begun_ms = run::now_ms();
    kept().into_iter().for_each(|due| keep(&due.prolonged(begun_ms)));
    let made = KeptAlerts::new(findings(|check| !check.is_quick())?, begun_ms, run::now_ms());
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

/// Returns true if a report would renew the kept alerts within this time.
pub fn are_checks_due(within: Duration) -> bool {
    kept().is_some_and(|kept| kept.is_due(run::now_ms() + within.as_millis() as u64))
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

//! The results of all health checks, for this site's report.
//!
//! Must hold: the sessions of a database share the results of the costly checks, so that a hub does not run them for
//! each peer. A check leaves no lock behind in the transaction of a session.

use crate::catalog;
use crate::error::Result;
use crate::log::run;
use crate::pg::subtransaction::Subtransaction;
use crate::state::unwritten::{ALERT_BYTES_MAX, ALERTS, Alerts};
use gundb_core::health::{Check, Finding};
use gundb_core::report::{Alert, KeptAlerts};

/// Returns the alerts of the quick checks as of now, and the last ones of the others.
pub fn own() -> Result<Vec<Alert>> {
    let begun_ms = run::now_ms();
    let costly = match kept() {
        Some(kept) if !kept.is_due(begun_ms) => kept,
        due => {
            due.into_iter().for_each(|due| keep(&due.prolonged(begun_ms)));
            let made = KeptAlerts::new(findings(|check| !check.is_quick())?, begun_ms, run::now_ms());
            keep(&made);
            made
        }
    };
    let quick = findings(Check::is_quick)?;
    let now_ms = run::now_ms();
    Ok(Alert::of(quick, now_ms).into_iter().chain(costly.at(now_ms)).collect())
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

//! The part of a report that says which health checks are not OK.
//!
//! Invariant: an alert has no key, value or error text. It quotes only the messages of codes that never have any, and
//! otherwise has the code's title and the names of the subjects.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::health::{Code, Finding, Problem, Status};

/// Maximum problems of one code that an alert describes.
const DESCRIBED_MAX: usize = 5;
/// Results of checks are used again for this many times as long as they took, and at most for this time. Other sites
/// warn of a critical result, so its end is looked for sooner.
const REST: u64 = 100;
const REST_IF_CRITICAL: u64 = 20;
const REST_MAX_MS: u64 = 60_000;

/// The problems of one code that a health check has found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alert {
    /// Name of the check.
    pub check: String,
    /// The worst status of the problems.
    pub status: Status,
    /// The facts, in sentences.
    pub message: String,
    /// The code of the problems. None from a site before 0.5.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<Code>,
    /// Age of their newest evidence. None if they have none, or from a site before 0.5.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub age_ms: Option<u64>,
}

impl Alert {
    /// Returns the alerts of checks that have just run.
    pub fn of(findings: impl IntoIterator<Item = Finding>, now_ms: u64) -> Vec<Alert> {
        let mut alerts = Vec::new();
        for finding in findings.into_iter().map(|finding| finding.dated(now_ms)) {
            let mut by_code = BTreeMap::<Code, Vec<&Problem>>::new();
            for problem in &finding.problems {
                by_code.entry(problem.code).or_default().push(problem);
            }
            alerts.extend(by_code.into_iter().map(|(code, problems)| Alert {
                check: finding.check.clone(),
                status: problems.iter().map(|problem| problem.status).max().unwrap_or(Status::Unknown),
                message: message(&finding.check, code, &problems),
                code: Some(code),
                age_ms: problems.iter().filter_map(|one| Some(now_ms.saturating_sub(one.evidence_ms?))).min(),
            }));
        }
        alerts
    }
}

fn message(check: &str, code: Code, problems: &[&Problem]) -> String {
    let described = problems.iter().take(DESCRIBED_MAX);
    if code.is_quotable() {
        return Vec::from_iter(described.map(|problem| problem.message.as_str())).join(" ");
    }
    let mut subjects = Vec::from_iter(described.filter_map(|problem| problem.subject.as_deref()));
    subjects.dedup();
    let more = if problems.len() > DESCRIBED_MAX { " and more" } else { "" };
    match code {
        Code::Unclassified | Code::CheckFailed => format!("{}: {check}.", code.title()),
        _ if subjects.is_empty() => format!("{}.", code.title()),
        _ => format!("{}: {}{more}.", code.title(), subjects.join(", ")),
    }
}

/// The alerts of costly checks, which a site puts into several reports.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptAlerts {
    alerts: Vec<Alert>,
    /// Time at which the checks ended, in milliseconds since 1970.
    made_ms: u64,
    /// Time after which they are to run again.
    rest_ms: u64,
}

impl KeptAlerts {
    /// Keeps the results of checks that have run from `begun_ms` until now.
    pub fn new(findings: Vec<Finding>, begun_ms: u64, now_ms: u64) -> KeptAlerts {
        let is_critical = findings.iter().any(|finding| finding.status == Status::Critical);
        let rest_ms =
            now_ms.abs_diff(begun_ms).max(1).saturating_mul(if is_critical { REST_IF_CRITICAL } else { REST });
        KeptAlerts { alerts: Alert::of(findings, now_ms), made_ms: now_ms, rest_ms: rest_ms.min(REST_MAX_MS) }
    }

    /// Returns true if the checks are to run again.
    pub fn is_due(&self, now_ms: u64) -> bool {
        now_ms.abs_diff(self.made_ms) >= self.rest_ms
    }

    /// Returns the same alerts, for other processes to use while this one runs the checks.
    #[must_use]
    pub fn prolonged(self, now_ms: u64) -> KeptAlerts {
        KeptAlerts { rest_ms: now_ms.abs_diff(self.made_ms).saturating_add(self.rest_ms.min(REST_MAX_MS)), ..self }
    }

    /// Returns the alerts with their present ages.
    pub fn at(&self, now_ms: u64) -> impl Iterator<Item = Alert> {
        let passed_ms = now_ms.abs_diff(self.made_ms);
        let aged =
            move |alert: &Alert| Alert { age_ms: alert.age_ms.map(|ms| ms.saturating_add(passed_ms)), ..alert.clone() };
        self.alerts.iter().map(aged)
    }
}

//! The part of a report that says which health checks are not OK.
//!
//! Invariant: an alert has no key, value or error text. It quotes only the messages of codes that never have any, and
//! otherwise has the code's title and the names of the subjects.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::health::{Check, Code, DAILY_BYTES, Finding, HISTORIES_WARNING_DAYS, Problem, Status};

/// Maximum problems of one code that an alert describes.
const DESCRIBED_MAX: usize = 5;
/// Results of checks are used again for this many times as long as they took, and at most for this time. Other sites
/// warn of a critical result, so its end is looked for sooner.
const REST: u64 = 100;
const REST_IF_CRITICAL: u64 = 20;
const REST_MAX_MS: u64 = 60_000;
/// Takes the place of both factors while nobody writes.
const REST_IF_IDLE: u64 = 1_000;
/// Time after which all checks run again although nobody has written.
const LASTING_MAX_MS: u64 = 3_600_000;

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
    /// None unless some results [last until a write](Check::lasts_until_a_write).
    lasting: Option<Lasting>,
}

/// The state of a database on which those results depend.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Circumstances {
    /// A number that changes with each write.
    pub writes: u64,
    /// Free bytes on the disk.
    pub free: u64,
}

/// The state of a database before the checks began.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Basis {
    /// A number that changes with each write.
    pub writes: u64,
    /// A hash of all that can change without a write. It costs more, so only whoever runs checks looks at it.
    pub unannounced: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Lasting {
    basis: Basis,
    /// The free bytes below which the disk may have a problem.
    free_min: u64,
    until_ms: u64,
    /// Time after which the other checks are to run again.
    rest_ms: u64,
}

impl KeptAlerts {
    /// Keeps the results of checks that have run from `begun_ms` until now.
    pub fn new(findings: Vec<Finding>, begun_ms: u64, now_ms: u64) -> KeptAlerts {
        let is_critical = findings.iter().any(|finding| finding.status == Status::Critical);
        let rest_ms =
            now_ms.abs_diff(begun_ms).max(1).saturating_mul(if is_critical { REST_IF_CRITICAL } else { REST });
        KeptAlerts {
            alerts: Alert::of(findings, now_ms),
            made_ms: now_ms,
            rest_ms: rest_ms.min(REST_MAX_MS),
            lasting: None,
        }
    }

    /// Like [`KeptAlerts::new`] for a database.
    pub fn until_a_write(findings: Vec<Finding>, basis: Basis, begun_ms: u64, now_ms: u64) -> KeptAlerts {
        let lasting = || findings.iter().filter(|finding| lasts(&finding.check));
        let is_passing = |problem: &Problem| [Code::Locked, Code::CheckFailed].contains(&problem.code);
        let is_sound = !lasting().flat_map(|finding| &finding.problems).any(is_passing);
        let daily_bytes = lasting().filter_map(|finding| finding.figures.get(DAILY_BYTES)).max().copied();
        let lasting = is_sound.then_some(Lasting {
            basis,
            free_min: daily_bytes.unwrap_or(0).saturating_mul(HISTORIES_WARNING_DAYS),
            until_ms: now_ms + LASTING_MAX_MS,
            rest_ms: idle_rest_ms(begun_ms, now_ms),
        });
        KeptAlerts { lasting, ..KeptAlerts::new(findings, begun_ms, now_ms) }
    }

    /// Returns true if the results that last until a write still hold.
    pub fn still_last(&self, now_ms: u64, now: Circumstances) -> bool {
        self.lasting.is_some_and(|then| {
            then.basis.writes == now.writes
                && then.free_min <= now.free
                && (self.made_ms..then.until_ms).contains(&now_ms)
        })
    }

    /// Returns true if those results were found with this [`Basis::unannounced`].
    pub fn rests_on(&self, unannounced: u64) -> bool {
        self.lasting.is_some_and(|then| then.basis.unannounced == unannounced)
    }

    /// Like [`KeptAlerts::is_due`], with a longer rest while nobody writes.
    pub fn is_due_in(&self, now_ms: u64, now: Circumstances) -> bool {
        match self.lasting.filter(|_| self.still_last(now_ms, now)) {
            Some(lasting) => now_ms - self.made_ms >= lasting.rest_ms,
            None => self.is_due(now_ms),
        }
    }

    /// Replaces the results of the other checks by those that have run from `begun_ms` until now.
    #[must_use]
    pub fn with_others(self, findings: Vec<Finding>, begun_ms: u64, now_ms: u64) -> KeptAlerts {
        let mut alerts = Vec::from_iter(self.at(now_ms).filter(|alert| lasts(&alert.check)));
        alerts.extend(Alert::of(findings, now_ms));
        alerts.sort_by_key(|alert| Check::named(&alert.check));
        let lasting = self.lasting.map(|lasting| Lasting { rest_ms: idle_rest_ms(begun_ms, now_ms), ..lasting });
        KeptAlerts { alerts, made_ms: now_ms, lasting, ..self }
    }

    /// Returns true if the checks are to run again.
    pub fn is_due(&self, now_ms: u64) -> bool {
        now_ms.abs_diff(self.made_ms) >= self.rest_ms
    }

    /// Returns the same alerts, for other processes to use while this one runs the checks.
    #[must_use]
    pub fn prolonged(self, now_ms: u64) -> KeptAlerts {
        let rest_ms = now_ms.abs_diff(self.made_ms).saturating_add(self.rest_ms.min(REST_MAX_MS));
        KeptAlerts { rest_ms, lasting: None, ..self }
    }

    /// Returns the alerts with their present ages.
    pub fn at(&self, now_ms: u64) -> impl Iterator<Item = Alert> {
        let passed_ms = now_ms.abs_diff(self.made_ms);
        let aged =
            move |alert: &Alert| Alert { age_ms: alert.age_ms.map(|ms| ms.saturating_add(passed_ms)), ..alert.clone() };
        self.alerts.iter().map(aged)
    }
}

fn lasts(check: &str) -> bool {
    Check::named(check).is_some_and(Check::lasts_until_a_write)
}

fn idle_rest_ms(begun_ms: u64, now_ms: u64) -> u64 {
    now_ms.abs_diff(begun_ms).max(1).saturating_mul(REST_IF_IDLE).min(REST_MAX_MS)
}

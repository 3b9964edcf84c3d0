//! The result of a check.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Check, Code, Problem, Status};
use crate::quantity::quantity;

/// Maximum problems that [`Finding::abridged`] describes.
const DESCRIBED_MAX: usize = 10;

/// One row of `gundb.health` and of `gundb health`, with the problems from which it is rendered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// Name of the check. A database may have checks that this program does not know.
    pub check: String,
    /// The worst status of the problems, except those that [await evidence](Code::awaits_evidence).
    pub status: Status,
    /// The facts, in sentences.
    pub message: String,
    /// The next steps for a person, unless the status is OK.
    pub what_to_do: Option<String>,
    /// All that is wrong or unknown, the worst first.
    pub problems: Vec<Problem>,
    /// Numbers that describe the check's subject also while nothing is wrong.
    pub figures: BTreeMap<String, u64>,
    /// Time of the oldest evidence that nothing is wrong, if that is older than the check.
    pub evidence_ms: Option<u64>,
}

impl Finding {
    /// Renders problems and notes. `well` is the message if there are none.
    pub fn of(check: Check, problems: impl IntoIterator<Item = Problem>, well: &str) -> Finding {
        Finding::rendered(check.name(), Vec::from_iter(problems), well, None)
    }

    /// Renders one problem or note.
    pub fn of_one(check: Check, problem: Problem) -> Finding {
        Finding::of(check, [problem], "")
    }

    /// Like [`Finding::of`], but describes only the worst problems, and counts the others by a noun.
    pub fn abridged(check: Check, problems: Vec<Problem>, well: &str, noun: &str) -> Finding {
        Finding::rendered(check.name(), problems, well, Some(noun))
    }

    /// Returns the finding of a database before 0.5.0, which has only texts.
    pub fn unclassified(check: &str, status: Status, message: &str, what_to_do: Option<&str>) -> Finding {
        let problem = what_to_do.into_iter().fold(Problem::new(Code::Unclassified, status, message), Problem::advise);
        Finding::rendered(check, vec![problem], "", None)
    }

    fn rendered(check: &str, mut problems: Vec<Problem>, well: &str, noun: Option<&str>) -> Finding {
        problems.sort_by_key(|problem| Reverse(problem.status));
        problems.dedup();
        let counting = problems.iter().filter(|problem| !problem.code.awaits_evidence());
        let status = counting.map(|problem| problem.status).max().unwrap_or(Status::Ok);
        let (described, rest) = problems.split_at(problems.len().min(noun.map_or(usize::MAX, |_| DESCRIBED_MAX)));
        let mut sentences = Vec::from_iter(described.iter().map(|problem| problem.message.clone()));
        if let Some(noun) = noun.filter(|_| !rest.is_empty()) {
            sentences.push(format!("And {}.", quantity(rest.len() as u64, &format!("more {noun}"))));
        }
        let message = if sentences.is_empty() { well.to_owned() } else { sentences.join(" ") };
        let what_to_do = (status != Status::Ok).then(|| advice(described));
        problems.retain(|problem| problem.status != Status::Ok);
        let check = check.to_owned();
        Finding { check, status, message, what_to_do, problems, figures: BTreeMap::new(), evidence_ms: None }
    }

    /// Adds problems to the finding of a check.
    pub fn with_problems(self, check: Check, more: Vec<Problem>) -> Finding {
        if more.is_empty() { self } else { Finding::of(check, [self.problems, more].concat(), "") }
    }

    /// Returns true if this is the result of that check.
    pub fn is(&self, check: Check) -> bool {
        self.check == check.name()
    }

    /// Returns true if the check has passed on evidence. Only then may it be shown as green.
    pub fn has_passed(&self) -> bool {
        self.problems.is_empty()
    }

    /// Adds a figure.
    #[must_use]
    pub fn figure(mut self, name: &str, value: u64) -> Finding {
        self.figures.insert(name.to_owned(), value);
        self
    }

    /// Gives the time of the check to the problems that it has observed itself.
    #[must_use]
    pub fn dated(mut self, now_ms: u64) -> Finding {
        for problem in self.problems.iter_mut().filter(|problem| problem.status != Status::Unknown) {
            problem.evidence_ms.get_or_insert(now_ms);
        }
        self
    }

    /// Names the server process whose lock has hidden facts.
    #[must_use]
    pub fn with_lock_holder(mut self, pid: u32) -> Finding {
        if let Some(problem) = self.problems.iter_mut().find(|problem| problem.code == Code::Locked) {
            let end = format!("SELECT pg_terminate_backend({pid});");
            *problem = Problem { steps: Vec::new(), ..problem.clone() }
                .figure("pid", pid.into())
                .command("Wait until that transaction ends, or end it:", end);
            self.what_to_do = Some(advice(&self.problems));
        }
        self
    }
}

/// Joins the advice for problems, each text once.
fn advice(problems: &[Problem]) -> String {
    let mut given = BTreeSet::new();
    let texts = problems.iter().filter(|problem| problem.status != Status::Ok).map(Problem::advice);
    Vec::from_iter(texts.filter(|text| !text.is_empty() && given.insert(text.clone()))).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::health::Tool;

    #[test]
    fn row_is_rendered_from_its_problems_the_worst_first() {
        let lag = |name: &str| Problem::warning(Code::ConsumerOverdue, format!("{name} lags.")).advise("Start it.");
        let parked = Problem::critical(Code::EventsParked, "c is stuck.");
        let parked = parked.command("Run", Tool::Sql.call("unpark", "unpark", "it's"));
        let parked = parked.command("Or run", Tool::Shell.call("unpark", "unpark", "it's"));
        let finding = Finding::of(Check::Consumers, [Problem::note("d rests."), lag("a"), lag("b"), parked], "");
        assert_eq!((finding.status, finding.problems.len()), (Status::Critical, 3));
        assert_eq!(finding.message, "c is stuck. a lags. b lags. d rests.");
        let advice = r#"Run SELECT gundb.unpark('it''s'); Or run "gundb unpark 'it'\''s'". Start it."#;
        assert_eq!(finding.what_to_do.as_deref(), Some(advice));
    }

    #[test]
    fn check_that_awaits_evidence_needs_nobody_but_has_not_passed() {
        let finding = Finding::of_one(Check::SelfCheck, Problem::unknown(Code::SelfCheckPending, "Not yet.")).dated(7);
        assert_eq!((finding.status, finding.has_passed(), &finding.what_to_do), (Status::Ok, false, &None));
        assert_eq!(finding.problems[0].evidence_ms, None);
    }

    #[test]
    fn code_and_status_of_a_later_release_are_still_a_problem() {
        let later = r#"{"code": "moon_too_close", "status": "DIRE", "message": "Tides.", "orbit": 1}"#;
        let problem: Problem = serde_json::from_str(later).unwrap();
        assert_eq!(problem, Problem::unknown(Code::Unclassified, "Tides."));
    }
}

//! The health check that says what the last walks have found, and when they were.

use std::collections::BTreeSet;

use super::{INTERVAL_MS, Record};
use crate::health::{Check, Code, Finding, Problem, Tool};
use crate::milliseconds::time_text;
use crate::quantity::quantity;

/// Advice for a site whose events are damaged.
pub const REPAIR: &str = "SELECT * FROM gundb.verify(); lists them. Let this site send what its peers lack. Then restore \
                          it from a backup that has them intact, or replace it by a new site.";

/// A tracked table or a view, with the result of its last walk.
#[derive(Debug, Clone, Default)]
pub struct Checked {
    /// Its name, as commands take it.
    pub name: String,
    /// True for a view.
    pub is_view: bool,
    /// The result.
    pub record: Record,
    /// Some of the keys that differ.
    pub keys: Vec<String>,
}

/// Judges the last walks. `interval_ms` is the time between two walks.
///
/// The figures are `relations` and `walked`, the number of those that have had a walk. Only the finding's own message
/// has keys, so that reports can quote its problems.
pub fn finding(all: &[Checked], now_ms: u64, interval_ms: u64, tool: Tool) -> Finding {
    let (mut problems, mut sentences) = (Vec::new(), Vec::new());
    for one in all {
        for problem in [one.damage(tool), one.differences(tool)].into_iter().flatten().chain(one.disagreements(tool)) {
            sentences.push(if problem.code == Code::RowsDiffer {
                one.with_keys(&problem)
            } else {
                problem.message.clone()
            });
            problems.push(problem.about(&one.name));
        }
    }
    if let Some(problem) = overdue(all, now_ms, interval_ms, tool) {
        sentences.push(problem.message.clone());
        problems.push(problem);
    }
    let walks = Vec::from_iter(all.iter().filter_map(|one| one.record.walked_ms));
    if problems.is_empty() {
        sentences = evidence(all);
        let unwalked = all.iter().filter(|one| one.record.walked_ms.is_none());
        problems.extend(first_walk(&Vec::from_iter(unwalked.map(|one| one.name.clone())), tool));
    }
    let finding = Finding::of(Check::SelfCheck, problems, "");
    Finding { message: sentences.join(" "), evidence_ms: walks.iter().min().copied(), ..finding }
        .figure("relations", all.len() as u64)
        .figure("walked", walks.len() as u64)
}

impl Checked {
    fn label(&self) -> String {
        format!("{} {}", if self.is_view { "View" } else { "Table" }, self.name)
    }

    fn walked(&self) -> String {
        time_text(self.record.walked_ms.unwrap_or_default())
    }

    fn damage(&self, tool: Tool) -> Option<Problem> {
        self.record.is_damaged.then(|| {
            let message = format!("{} had events that were missing or changed at {}.", self.label(), self.walked());
            Problem::critical(Code::EventsDamaged, message)
                .observed(self.record.walked_ms)
                .command("To list them, run", tool.list("verify()", "verify"))
                .advise("Let this site send what its peers lack.")
                .advise("Then restore it from a backup that has them intact, or replace it by a new site.")
        })
    }

    fn differences(&self, tool: Tool) -> Option<Problem> {
        let differing = Some(self.record.differing).filter(|differing| *differing > 0)?;
        let rows = quantity(differing, "row");
        let message = format!("{} differed from its events in {rows} at {}.", self.label(), self.walked());
        let problem =
            Problem::critical(Code::RowsDiffer, message).observed(self.record.walked_ms).figure("rows", differing);
        let name = tool.quote(&self.name);
        let show = tool.either("SELECT * FROM gundb.difference;".to_owned(), format!("gundb view check {name}"));
        let problem = problem.command("To see the differences, run", show);
        let mend = tool.call("mend", "view rebuild", &self.name);
        Some(match self.is_view {
            true => problem.command("Check the disk. To compute the rows again, run", mend),
            false => problem.command("To keep the rows and give them to all sites, run", mend).command(
                "To write the rows from the events, run",
                format!("SELECT gundb.mend({name}, theirs => true);"),
            ),
        })
    }

    /// Returns the message about differing rows with some of their keys.
    fn with_keys(&self, differences: &Problem) -> String {
        if self.keys.is_empty() {
            return differences.message.clone();
        }
        let more = if (self.keys.len() as u64) < self.record.differing { " and more" } else { "" };
        let keys: Vec<_> = self.keys.iter().map(|key| format!("\"{key:.60}\"")).collect();
        format!("{}: {}{more}.", differences.message.trim_end_matches('.'), keys.join(", "))
    }

    fn disagreements(&self, tool: Tool) -> impl Iterator<Item = Problem> {
        self.record.comparisons.iter().filter(|one| !one.differing.is_empty()).map(move |comparison| {
            let (site, columns, when) =
                (&comparison.name, comparison.differing.join(", "), time_text(comparison.at_ms));
            let message =
                format!("{} got other values than {site} from the same events at {when}: {columns}.", self.label());
            let (name, clock) = (&self.name, comparison.clock.as_deref().unwrap_or_default());
            let rows = tool.either(
                format!("SELECT * FROM gundb.view_at(NULL::{name}, clock => '{clock}');"),
                format!("gundb view at {} --clock '{clock}'", tool.quote(name)),
            );
            Problem::critical(Code::SitesDisagree, message)
                .observed(Some(comparison.at_ms))
                .advise("Give both sites the same version of gundb, and verify their events.")
                .command("To find the rows, compare at both sites", rows)
        })
    }
}

fn overdue(all: &[Checked], now_ms: u64, interval_ms: u64, tool: Tool) -> Option<Problem> {
    let since = |one: &Checked| one.record.walked_ms.or(one.record.due_since_ms);
    let is_overdue = |since_ms: &u64| now_ms.abs_diff(*since_ms) > 2 * interval_ms.max(INTERVAL_MS);
    let overdue: Vec<_> = all.iter().filter_map(|one| Some((since(one).filter(is_overdue)?, one))).collect();
    let (since_ms, Checked { name, record, .. }) =
        overdue.iter().min_by_key(|(since_ms, one)| (since_ms, &one.name))?;
    let others = if overdue.len() > 1 { format!(" and {} more", overdue.len() - 1) } else { String::new() };
    let message = format!("No walk through {name}{others} has been completed since {}.", time_text(*since_ms));
    let problem = Problem::unknown(Code::SelfCheckOverdue, message)
        .about(name)
        .observed(record.walked_ms)
        .figure("count", overdue.len() as u64)
        .command("To check now, or to see the error that prevents it, run", tool.list("self_check()", "self-check"));
    Some(problem)
}

/// Returns the problem of the tables and views that have not had a walk yet.
fn first_walk(names: &[String], tool: Tool) -> Option<Problem> {
    let message = format!("Tables and views whose rows have not been compared with their events yet: {}.", names.len());
    let problem = Problem::unknown(Code::SelfCheckPending, message)
        .about_all(names)
        .command("A running site does that within an hour. To check now, run", tool.list("self_check()", "self-check"));
    (!names.is_empty()).then_some(problem)
}

/// Says what is known of tables and views in which no difference was found.
fn evidence(all: &[Checked]) -> Vec<String> {
    if all.is_empty() {
        return vec!["There are no tracked tables or views.".to_owned()];
    }
    let walks: Vec<_> = all.iter().filter_map(|one| one.record.walked_ms).collect();
    let Some(oldest_ms) = walks.iter().min() else {
        return vec!["Rows have not been compared with their events yet: the first walk is still to come.".to_owned()];
    };
    let (walked, when) = (format!("{} of {}", walks.len(), all.len()), time_text(*oldest_ms));
    let mut sentences = vec![format!("Tables and views whose rows matched their events at {when} or later: {walked}.")];
    sentences.extend((walks.len() < all.len()).then(|| "The others have not had their first walk yet.".to_owned()));
    let sites: BTreeSet<_> = all.iter().flat_map(|one| &one.record.comparisons).map(|one| one.site).collect();
    sentences.push(match all.iter().filter(|one| !one.record.comparisons.is_empty()).count() {
        0 => "None has been compared with another site.".to_owned(),
        compared => format!("Compared with {}, and equal: {compared}.", quantity(sites.len() as u64, "other site")),
    });
    let large = all.iter().filter(|one| one.record.check.as_ref().is_some_and(crate::report::Check::is_too_large));
    let large = Vec::from_iter(large.map(|one| one.name.as_str())).join(", ");
    sentences
        .extend((!large.is_empty()).then(|| format!("Other sites get no digests of {large}, which are too large.")));
    sentences
}

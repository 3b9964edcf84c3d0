//! The health check that says what the last walks have found, and when they were.

use std::collections::BTreeSet;

use super::{INTERVAL_MS, Record};
use crate::health::{Commands, Finding, Status};
use crate::quantity::quantity;
use crate::report::Alert;
use crate::timestamp::Micros;

/// Name of the check.
pub const CHECK: &str = "self_check";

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
pub fn finding(all: &[Checked], now_ms: u64, interval_ms: u64, commands: &Commands) -> Finding {
    let (mut sentences, mut advice) = (Vec::new(), Vec::new());
    for Checked { name, is_view, record, keys } in all {
        let kind = if *is_view { "View" } else { "Table" };
        if record.is_damaged {
            let when = time(record.walked_ms.unwrap_or_default());
            sentences.push(format!("{kind} {name} had events that were missing or changed at {when}."));
            advice.push(REPAIR.to_owned());
        }
        if record.differing > 0 {
            let (rows, when) = (quantity(record.differing, "row"), time(record.walked_ms.unwrap_or_default()));
            let more = if (keys.len() as u64) < record.differing { " and more" } else { "" };
            let keys: Vec<_> = keys.iter().map(|key| format!("\"{key:.60}\"")).collect();
            let keys = if keys.is_empty() { String::new() } else { format!(": {}{more}", keys.join(", ")) };
            sentences.push(format!("{kind} {name} differed from its events in {rows} at {when}{keys}."));
            advice.push(commands.for_differences(name, *is_view));
        }
        for comparison in record.comparisons.iter().filter(|one| !one.differing.is_empty()) {
            let (site, columns, when) = (&comparison.name, comparison.differing.join(", "), time(comparison.at_ms));
            sentences
                .push(format!("{kind} {name} got other values than {site} from the same events at {when}: {columns}."));
            advice.push(commands.for_disagreement(name, comparison.clock.as_deref().unwrap_or_default()));
        }
    }
    let mut status = if sentences.is_empty() { Status::Ok } else { Status::Critical };
    let since = |one: &Checked| one.record.walked_ms.or(one.record.due_since_ms);
    let is_overdue = |since_ms: &u64| now_ms.abs_diff(*since_ms) > 2 * interval_ms.max(INTERVAL_MS);
    let overdue: Vec<_> = all.iter().filter_map(|one| Some((since(one).filter(is_overdue)?, &one.name))).collect();
    if let Some((since_ms, name)) = overdue.iter().min() {
        let others = if overdue.len() > 1 { format!(" and {} more", overdue.len() - 1) } else { String::new() };
        sentences.push(format!("No walk through {name}{others} has been completed since {}.", time(*since_ms)));
        advice.push(format!("To check now, or to see the error that prevents it, run {}", commands.self_check));
        status = status.max(Status::Unknown);
    }
    if status == Status::Ok {
        sentences = evidence(all);
    }
    advice.dedup();
    Finding::new(CHECK, status, sentences.join(" "), &advice.join(" "))
}

/// Returns the finding for a report, which has no keys, unless nothing is wrong.
pub fn alert(mut all: Vec<Checked>, now_ms: u64, interval_ms: u64) -> Option<Alert> {
    all.iter_mut().for_each(|one| one.keys.clear());
    Alert::of([finding(&all, now_ms, interval_ms, &Commands::SQL)]).pop()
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
    let (walked, when) = (format!("{} of {}", walks.len(), all.len()), time(*oldest_ms));
    let mut sentences = vec![format!("Tables and views whose rows matched their events at {when} or later: {walked}.")];
    sentences.extend((walks.len() < all.len()).then(|| "The others have not had their first walk yet.".to_owned()));
    let sites: BTreeSet<_> = all.iter().flat_map(|one| &one.record.comparisons).map(|one| one.site).collect();
    sentences.push(match all.iter().filter(|one| !one.record.comparisons.is_empty()).count() {
        0 => "None has been compared with another site.".to_owned(),
        compared => format!("Compared with {}, and equal: {compared}.", quantity(sites.len() as u64, "other site")),
    });
    sentences
}

fn time(ms: u64) -> String {
    let micros = (ms / 1_000).cast_signed().checked_mul(1_000_000).and_then(Micros::new);
    micros.map_or_else(|| "an unknown time".to_owned(), |time| time.to_string())
}

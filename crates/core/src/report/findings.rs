//! Health checks about other sites.
//!
//! Invariant: a site's last word counts until it sends another, however old it is.

use std::collections::{BTreeMap, BTreeSet};

use super::{HeldReport, Report};
use crate::health::{Commands, Finding, Status};
use crate::id::SiteId;
use crate::quantity::quantity;
use crate::timestamp::Micros;

/// Maximum sites that a message describes.
const DESCRIBED_MAX: usize = 10;

/// Runs the check `reports`, which warns of sites that call their own state critical. Sites that are `gone` are left
/// out, and so is a site whose name a later one has taken.
pub fn reports_finding(held: &[HeldReport], gone: &BTreeSet<SiteId>, commands: &Commands) -> Finding {
    let mut present: Vec<&HeldReport> = held.iter().filter(|one| !gone.contains(&one.site)).collect();
    present.sort_by_key(|one| one.made_ms);
    let decoded = present.into_iter().filter_map(|one| Some((Report::decode(&one.bytes)?, one.made_ms)));
    let newest: BTreeMap<_, _> = decoded.map(|(report, made_ms)| (report.name.clone(), (report, made_ms))).collect();
    let described = |(report, made_ms): &(Report, u64)| {
        let critical = report.problems().filter(|(status, _)| *status == Status::Critical);
        let causes: Vec<String> = critical.map(|(_, text)| text).collect();
        let (name, time) = (&report.name, time_text(*made_ms));
        (!causes.is_empty()).then(|| format!("Site \"{name}\" was CRITICAL at {time}: {}", causes.join(" ")))
    };
    let troubles: Vec<String> = newest.values().filter_map(described).collect();
    let advice = format!(
        "Check the health of that site, which says what to do. The warning ends with its next report. To list all \
         sites, run {}",
        commands.list_sites
    );
    match troubles.is_empty() {
        true => Finding::new("reports", Status::Ok, "No other site has reported a critical problem.".to_owned(), ""),
        false => Finding::new("reports", Status::Warning, first_of(troubles), &advice),
    }
}

/// Joins the first sentences about sites, and counts the others.
fn first_of(mut troubles: Vec<String>) -> String {
    let more = troubles.len().saturating_sub(DESCRIBED_MAX) as u64;
    troubles.truncate(DESCRIBED_MAX);
    troubles.extend((more > 0).then(|| format!("And {}.", quantity(more, "more site"))));
    troubles.join(" ")
}

/// Formats milliseconds since 1970 as a time in whole seconds.
pub(super) fn time_text(ms: u64) -> String {
    let micros = (ms / 1_000).cast_signed().checked_mul(1_000_000).and_then(Micros::new);
    micros.map_or_else(|| "an unknown time".to_owned(), |micros| micros.to_string())
}

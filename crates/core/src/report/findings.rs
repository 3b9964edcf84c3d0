//! Health checks about other sites.
//!
//! Invariant: a site's last word counts until it sends another, however old it is.

use std::collections::{BTreeMap, BTreeSet};

use super::{Cause, HeldReport, Link, Report, SiteStatus, judge_peer, survey};
use crate::health::{Commands, Finding, Status, incomplete};
use crate::id::SiteId;
use crate::quantity::quantity;
use crate::timestamp::Micros;

/// Maximum sites that a message describes.
const DESCRIBED_MAX: usize = 10;

/// Runs the check `peers`: the verdicts on this site's peers, and the warnings of other sites about theirs. The
/// arguments are those of [`survey`].
pub fn peers_finding(
    own: &Report,
    held: &[HeldReport],
    known: &BTreeMap<SiteId, String>,
    gone: &BTreeSet<SiteId>,
    commands: &Commands,
) -> Finding {
    let links: Vec<Link> = own.peers.iter().filter(|link| link.is_awaited(known, gone)).cloned().collect();
    let mut distant = survey(own, held, known, gone);
    distant.retain(|site| site.is_cut_off() && site.through.as_ref() != Some(&own.name));
    links_finding(&links, own.now_ms, &distant, commands)
}

/// Describes the verdicts on peers, and the sites behind them that are cut off.
pub(crate) fn links_finding(links: &[Link], now_ms: u64, distant: &[SiteStatus], commands: &Commands) -> Finding {
    let sentence = |text: String| format!("{}.", text.trim_end_matches(['.', ';', ' ']));
    let detail = |reason: Option<&String>| reason.map(|reason| format!(": {reason}")).unwrap_or_default();
    let (mut problem, mut troubles) = (None, Vec::new());
    for link in links {
        let verdict = judge_peer(link);
        let reason = verdict.reason(link, now_ms);
        let paused = match verdict.cause {
            None => continue,
            Some(Cause::Unreadable) => {
                problem = problem.or(reason).or_else(|| Some("the state of a peer is unknown".to_owned()));
                continue;
            }
            Some(Cause::Paused) => ": paused",
            Some(_) => "",
        };
        troubles.push((verdict.status, sentence(format!("{}{paused}{}", link.name, detail(reason.as_ref())))));
    }
    troubles.extend(distant.iter().map(|SiteStatus { name, through, state, reason, .. }| {
        let hub = through.as_deref().unwrap_or_default();
        (Status::Warning, sentence(format!("{name}, a peer of {hub}, is {state}{}", detail(reason.as_ref()))))
    }));
    troubles.sort_by_key(|(status, _)| std::cmp::Reverse(*status));
    let statuses =
        troubles.first().map(|(status, _)| *status).into_iter().chain(problem.iter().map(|_| Status::Unknown));
    let status = statuses.max().unwrap_or(Status::Ok);
    let summary = match (links.len() as u64, links.iter().filter(|link| link.is_in_contact()).count()) {
        (0, _) => "There are no peers.".to_owned(),
        (count, connected) => format!("{}, {connected} connected.", quantity(count, "peer")),
    };
    let troubles = (!troubles.is_empty()).then(|| first_of(troubles.into_iter().map(|(_, text)| text).collect()));
    let sentences: Vec<String> =
        problem.as_deref().map(incomplete).into_iter().chain([summary]).chain(troubles).collect();
    Finding::new("peers", status, sentences.join(" "), commands.for_peers)
}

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

//! Health checks about other sites.
//!
//! Invariant: a site's last word counts until it sends another, however old it is.

use std::collections::{BTreeMap, BTreeSet};

use super::{Cause, HeldReport, Link, Report, SiteStatus, judge_peer, survey};
use crate::health::{Check, Code, Finding, Problem, Status, Tool};
use crate::id::SiteId;
use crate::milliseconds::{DAY_MS, time_text};
use crate::quantity::quantity;

/// Runs the check `peers`: the verdicts on this site's peers, the warnings of other sites about theirs, and the
/// `obstacles` that only the caller knows. The other arguments are those of [`survey`].
pub fn peers_finding(
    own: &Report,
    held: &[HeldReport],
    known: &BTreeMap<SiteId, String>,
    gone: &BTreeSet<SiteId>,
    obstacles: Vec<Problem>,
    tool: Tool,
) -> Finding {
    let links: Vec<Link> = own.peers.iter().filter(|link| link.is_awaited(known, gone)).cloned().collect();
    let mut distant = survey(own, held, known, gone);
    distant.retain(|site| site.is_cut_off() && site.through.as_ref() != Some(&own.name));
    links_finding(&links, own.now_ms, &distant, obstacles, tool)
}

/// Adds the verdicts on peers to `problems`, and the sites behind them that are cut off.
pub(crate) fn links_finding(
    links: &[Link],
    now_ms: u64,
    distant: &[SiteStatus],
    mut problems: Vec<Problem>,
    tool: Tool,
) -> Finding {
    let (unreadable, readable): (Vec<&Link>, _) =
        links.iter().partition(|link| judge_peer(link).cause == Some(Cause::Unreadable));
    problems.extend(readable.into_iter().filter_map(|link| of_link(link, now_ms, tool)));
    problems.extend(distant.iter().map(|site| of_distant(site, tool)));
    // One lock or one missing daemon hides all peers.
    problems.extend(unreadable.first().map(|link| of_unreadable(link, tool)));
    let summary = match (links.len() as u64, links.iter().filter(|link| link.is_in_contact()).count()) {
        (0, _) => "There are no peers.".to_owned(),
        (count, connected) => format!("{}, {connected} connected.", quantity(count, "peer")),
    };
    let finding = Finding::abridged(Check::Peers, problems, "", "site");
    Finding { message: format!("{summary} {}", finding.message).trim_end().to_owned(), ..finding }
}

/// Returns a sentence that ends with a reason, if there is one.
fn sentence(opening: &str, reason: Option<&str>) -> String {
    let text = reason.map_or_else(|| opening.to_owned(), |reason| format!("{opening}: {reason}"));
    format!("{}.", text.trim_end_matches(['.', ';', ' ']))
}

fn with_details(problem: Problem, tool: Tool) -> Problem {
    problem.command("For details, run", tool.list("peer_status", "peer list"))
}

fn of_unreadable(link: &Link, tool: Tool) -> Problem {
    let reason = link.problem.as_deref().or(link.error.as_deref()).unwrap_or("the state of a peer is unknown");
    let message = sentence("Cannot be checked completely now", Some(reason));
    match link.problem {
        Some(_) => Problem::locked(message),
        None => with_details(Problem::unknown(Code::PeerUnknown, message), tool),
    }
}

fn of_link(link: &Link, now_ms: u64, tool: Tool) -> Option<Problem> {
    let verdict = judge_peer(link);
    let code = match verdict.cause? {
        Cause::Paused => Code::PeerPaused,
        Cause::Unreachable => Code::PeerUnreachable,
        Cause::Silent => Code::PeerSilent,
        Cause::Refused => Code::PeerRefusal,
        Cause::Unreceived => Code::EventsUnreceived,
        Cause::Behind => Code::PeerBehind,
        Cause::Unreadable | Cause::Mute | Cause::NeverHeard => Code::PeerUnknown,
    };
    let opening = if code == Code::PeerPaused { format!("{}: paused", link.name) } else { link.name.clone() };
    let message = sentence(&opening, verdict.reason(link, now_ms).as_deref());
    let figures =
        [("silent_ms", link.contact_ms), ("expected_ms", Some(link.interval_ms())), ("unsent_events", link.to_send)];
    let figures = figures.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect();
    let problem = Problem { figures, ..Problem::new(code, verdict.status, message).about(&link.name) };
    let name = tool.quote(&link.name);
    let days = (2 * (link.interval_ms() / DAY_MS)).max(7);
    let expect = tool.either(
        format!("SELECT gundb.expect_contact({name}, '{days} days');"),
        format!("gundb peer expect {name} {days}d"),
    );
    Some(match code {
        Code::PeerPaused => problem.command("To resume it, run", tool.call("resume_peer", "peer resume", &link.name)),
        Code::PeerUnreachable if link.needs_operator => with_details(problem, tool)
            .advise("Correct the key, password or grant. If this site was revoked by mistake, undo that at the peer."),
        Code::PeerUnreachable | Code::PeerSilent => with_details(problem, tool)
            .command("If it may be silent for longer, set that time:", expect)
            .command("If it is gone for good, drop the peer, and run", tool.call("retire_site", "retire", &link.name)),
        Code::EventsUnreceived => {
            let problem = with_details(problem, tool)
                .advise("Look at the last exchange at the peer too, or import a bundle that it exports.");
            // A courier brings only its own events, whatever has become of their author.
            link.unreceived.iter().filter(|_| !link.is_courier).filter_map(|one| one.author.as_ref()).fold(
                problem,
                |problem, author| {
                    let lead =
                        format!("Let {author} connect. If it is gone, its signed events are taken from others after");
                    problem.command(lead, tool.call("retire_site", "retire", author))
                },
            )
        }
        _ => with_details(problem, tool),
    })
}

fn of_distant(SiteStatus { name, through, state, reason, .. }: &SiteStatus, tool: Tool) -> Problem {
    let hub = through.as_deref().unwrap_or_default();
    Problem::warning(Code::SiteCutOff, sentence(&format!("{name}, a peer of {hub}, is {state}"), reason.as_deref()))
        .about(name)
        .command("Check the health of its hub. To list all sites, run", tool.list("site_status", "sites --status"))
}

/// Runs the check `reports`, which warns of sites that call their own state critical. Sites that are `gone` are left
/// out, and so is a site whose name a later one has taken. While this site has `fsync` off itself, others that have it
/// off too are only named: servers of tests share that setting, and this site is CRITICAL for it already.
pub fn reports_finding(held: &[HeldReport], gone: &BTreeSet<SiteId>, has_fsync_off: bool, tool: Tool) -> Finding {
    let mut present: Vec<&HeldReport> = held.iter().filter(|one| !gone.contains(&one.site)).collect();
    present.sort_by_key(|one| one.made_ms);
    let decoded = present.into_iter().filter_map(|one| Some((Report::decode(&one.bytes)?, one.made_ms)));
    let mut newest = BTreeMap::from_iter(decoded.map(|(report, made_ms)| (report.name.clone(), (report, made_ms))));
    let mut alike = Vec::new();
    for (name, (report, _)) in newest.iter_mut().filter(|_| has_fsync_off) {
        let shared = report.alerts.extract_if(.., |alert| alert.code == Some(Code::FsyncOff)).count();
        alike.extend((shared > 0).then_some(name.clone()));
    }
    let problem = |(report, made_ms): &(Report, u64)| {
        let critical = report.problems().filter(|(status, _)| *status == Status::Critical);
        let causes: Vec<String> = critical.map(|(_, text)| text).collect();
        let message = format!("Site \"{}\" was CRITICAL at {}: {}", report.name, time_text(*made_ms), causes.join(" "));
        let problem = Problem::warning(Code::SiteCritical, message)
            .about(&report.name)
            .observed(Some(*made_ms))
            .advise("Check the health of that site, which says what to do. The warning ends with its next report.")
            .command("To list all sites, run", tool.list("site_status", "sites --status"));
        (!causes.is_empty()).then_some(problem)
    };
    let note = (!alike.is_empty())
        .then(|| Problem::note(format!("As here, fsync or full_page_writes is off at {}.", alike.join(", "))));
    let problems = newest.values().filter_map(problem).chain(note).collect();
    Finding::abridged(Check::Reports, problems, "No other site has reported a critical problem.", "site")
}

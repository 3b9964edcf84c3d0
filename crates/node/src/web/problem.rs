//! Problems that need a person, worst first.
//!
//! Invariants: sites are not judged here, their [verdicts](gundb_core::report::judge_peer) are only put into words.
//! Whatever is not known is called unknown. Advice is text to read; the console never runs it.

use std::collections::BTreeMap;

use gundb_core::health::Status;
use gundb_core::report::SiteStatus;

use crate::site::PeerStatus;
use crate::web::action::Action;
use crate::web::overview::{Access, Overview, Part, Waiting};
use crate::web::text::{age, count};

/// Urgency of a problem, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    Critical,
    Warning,
    Unknown,
    Ok,
}

impl Severity {
    pub fn of(status: Status) -> Severity {
        match status {
            Status::Critical => Severity::Critical,
            Status::Warning => Severity::Warning,
            Status::Unknown => Severity::Unknown,
            Status::Ok => Severity::Ok,
        }
    }

    /// Returns the shape and the word for the state, which never differs by colour alone.
    pub fn shown(self) -> (&'static str, &'static str) {
        match self {
            Severity::Critical => ("■", "act now"),
            Severity::Warning => ("▲", "needs a look"),
            Severity::Unknown => ("?", "unknown"),
            Severity::Ok => ("✓", "well"),
        }
    }

    /// Returns the name of the style.
    pub fn class(self) -> &'static str {
        match self {
            Severity::Critical => "critical",
            Severity::Warning => "warning",
            Severity::Unknown => "unknown",
            Severity::Ok => "well",
        }
    }
}

/// Something that needs a person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    pub mark: Severity,
    /// Name of the site, if it concerns one.
    pub site: Option<String>,
    pub what: String,
    pub since_ms: Option<u64>,
    /// Reason as reported by the site.
    pub why: Option<String>,
    /// The next step, as text.
    pub what_to_do: Option<String>,
    pub remedy: Option<Action>,
}

/// State of a peer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    pub mark: Severity,
    pub what: String,
    pub why: Option<String>,
    pub what_to_do: Option<&'static str>,
}

/// Returns everything that needs a person, the worst and oldest first.
pub fn problems(overview: &Overview) -> Vec<Problem> {
    let mut problems = Vec::new();
    for unreadable in &overview.unreadable {
        let what = match unreadable.part {
            Part::Peers => "The state of the peers cannot be read",
            Part::Sites => "The names of the sites cannot be read",
            Part::Reports => "The reports of other sites cannot be read",
            Part::Health => "The health of this site cannot be read",
            Part::Pending => "What waits cannot be read",
        };
        problems.push(Problem {
            mark: Severity::Unknown,
            site: None,
            what: what.to_owned(),
            since_ms: None,
            why: Some(unreadable.error.message.clone()),
            what_to_do: match unreadable.error.sqlstate.as_deref() {
                Some("42501") => Some("Ask the database's owner for the role pg_monitor.".to_owned()),
                _ => unreadable.error.hint.clone(),
            },
            remedy: None,
        });
    }
    for alert in &overview.alerts {
        // The peers and the pending events themselves say more.
        let is_shown_below = match alert.check.as_str() {
            "peers" => overview.has(Part::Peers),
            "reports" => overview.has(Part::Peers) && overview.has(Part::Reports),
            "pending" => overview.has(Part::Pending),
            "skew" => {
                let peers = overview.peers_with_states().filter_map(|(_, status)| status);
                let near = peers.chain(overview.states.iter().filter(|status| status.state == "here"));
                near.flat_map(|status| &status.problems).any(|text| text.starts_with("Its system clock"))
            }
            _ => false,
        };
        if !is_shown_below {
            problems.push(Problem {
                mark: Severity::of(alert.status),
                site: None,
                what: alert.message.clone(),
                since_ms: None,
                why: None,
                what_to_do: alert.what_to_do.clone(),
                remedy: None,
            });
        }
    }
    problems.extend(of_sites(overview));
    problems.extend(of_waiting(&overview.waiting));
    problems.sort_by_key(|problem| (problem.mark, problem.since_ms.unwrap_or(u64::MAX)));
    problems
}

/// Describes a peer. Without a status it is a grant by which nobody has connected yet.
pub fn condition(peer: &PeerStatus, status: Option<&SiteStatus>) -> Condition {
    let Some(status) = status else {
        let what = "not connected; it connects to this site".to_owned();
        return Condition { mark: Severity::Unknown, what, why: peer.error.clone(), what_to_do: None };
    };
    let (what, what_to_do) = match status.state.as_str() {
        "paused" => ("paused", Some("Resume it.")),
        "stuck" => ("not everything is exchanged", Some("See at that site what waits there: gundb pending")),
        "away" if status.is_cut_off() => (
            "no contact",
            Some(
                "Check that site, and its network or its courier. If it may be silent for longer: gundb peer expect NAME \
                 TIME",
            ),
        ),
        "away" => ("not connected, but heard of in time", None),
        "connected" => match (peer.to_send, peer.to_receive, peer.is_synced) {
            (Some(0), Some(0) | None, _) | (None, _, Some(true)) if status.status == Status::Ok => {
                ("all exchanged", None)
            }
            (None, _, None) => ("connected", None),
            _ if status.status != Status::Ok => ("connected", None),
            _ => ("exchanging", None),
        },
        _ => ("unknown", None),
    };
    let why = status.reason.clone().or_else(|| peer.error.clone());
    Condition { mark: Severity::of(status.status), what: what.to_owned(), why, what_to_do }
}

/// Describes a site that is no peer.
pub fn distant_condition(status: &SiteStatus) -> Condition {
    let what = match (status.state.as_str(), &status.through) {
        (_, None) => "unknown".to_owned(),
        ("connected", Some(hub)) => format!("connected to {hub}"),
        ("stuck", Some(hub)) => format!("connected to {hub}, but not everything is exchanged"),
        ("paused", Some(hub)) => format!("paused at {hub}"),
        ("away", Some(hub)) => format!("no connection with {hub}"),
        (_, Some(hub)) => format!("unknown, behind {hub}"),
    };
    let what_to_do = status.is_cut_off().then_some(match status.state.as_str() {
        "stuck" => "See at that site what waits there: gundb pending",
        "paused" => "Resume it there: gundb peer resume NAME",
        _ => "Check that site, its network, and its URL at the hub.",
    });
    Condition { mark: Severity::of(status.status), what, why: status.reason.clone(), what_to_do }
}

/// Returns the sites that are cut off, the peers whose state is unknown, and each site's problems with itself.
fn of_sites(overview: &Overview) -> Vec<Problem> {
    let problem = |status: &SiteStatus, what: String| Problem {
        mark: Severity::of(status.status),
        site: Some(status.name.clone()),
        what,
        since_ms: None,
        why: None,
        what_to_do: None,
        remedy: None,
    };
    let of_link = |mark, status: &SiteStatus, Condition { what, why, what_to_do, .. }| {
        let since_ms = if status.state == "away" { status.contact_ms.or(status.since_ms) } else { status.since_ms };
        Problem { mark, since_ms, why, what_to_do: what_to_do.map(str::to_owned), ..problem(status, what) }
    };
    let near = overview.peers_with_states().filter_map(|(peer, status)| {
        let status = status?;
        // A missing daemon is said once.
        let is_unknown = status.status == Status::Unknown && overview.access != Access::WithoutDaemon;
        let mark = if status.is_cut_off() { Severity::Warning } else { is_unknown.then_some(Severity::Unknown)? };
        let remedy = match peer.is_paused {
            true => Some(Action::Resume { peer: peer.name.clone() }),
            false => peer.is_dialled.then(|| Action::Try { peer: peer.name.clone() }),
        };
        Some(Problem { site: Some(peer.name.clone()), remedy, ..of_link(mark, status, condition(peer, Some(status))) })
    });
    let distant = overview.others().filter(|status| status.is_cut_off());
    let links = near.chain(distant.map(|status| of_link(Severity::Warning, status, distant_condition(status))));
    let own = overview.states.iter().filter_map(|status| {
        let reported = status.reported_ms.filter(|_| status.state != "here");
        let as_of = reported.map(|at_ms| format!(" Its last report is {} old.", age(overview.now_ms, at_ms)));
        let what_to_do = format!("Correct it at that site, where gundb health says more.{}", as_of.unwrap_or_default());
        Some(Problem { what_to_do: Some(what_to_do), ..problem(status, status.problems.clone()?) })
    });
    links.chain(own).collect()
}

/// Returns a problem for each site and kind of what waits. What only waits for something else is not counted.
fn of_waiting(waiting: &[Waiting]) -> Vec<Problem> {
    let mut groups: BTreeMap<(&str, Option<&str>), Vec<&Waiting>> = BTreeMap::new();
    for one in waiting.iter().filter(|one| one.pending.kind != "behind") {
        groups.entry((&one.pending.kind, one.site.as_deref())).or_default().push(one);
    }
    let problem = |((kind, site), all): ((&str, Option<&str>), Vec<&Waiting>)| {
        let (mark, noun, state, what_to_do) = kind_of(kind);
        Problem {
            mark,
            site: site.map(str::to_owned),
            what: format!("{} {state}", count(all.len() as u64, noun)),
            since_ms: all.iter().filter_map(|one| one.pending.since_ms).min(),
            why: all.first().map(|one| one.pending.reason.clone()),
            what_to_do: Some(what_to_do.to_owned()),
            remedy: all.first().and_then(|first| remedy(first)),
        }
    };
    groups.into_iter().map(problem).collect()
}

/// Returns the action that may end the wait.
pub fn remedy(waiting: &Waiting) -> Option<Action> {
    match waiting.pending.kind.as_str() {
        "key" | "row" | "event" | "table" => Some(Action::Retry),
        "time" => Some(Action::Accept),
        "stream" => waiting.missing.clone().map(|stream| Action::Declare { stream }),
        _ => None,
    }
}

/// Returns the urgency of a kind of `gundb pending`, with what waits, how, and the next step.
pub fn kind_of(kind: &str) -> (Severity, &'static str, &'static str, &'static str) {
    match kind {
        "key" => (
            Severity::Warning,
            "row of a view",
            "not up to date",
            "It is tried again within a minute. If it stays, correct the constraint or trigger of the view's table.",
        ),
        "row" => (
            Severity::Warning,
            "row of a table",
            "not up to date",
            "It is tried again within a minute. If it stays, alter the table so that it takes the row.",
        ),
        "event" => (
            Severity::Warning,
            "event",
            "missing from a view",
            "Correct the view or the constraint of its table, then run gundb pending --retry. Or append an event that \
             corrects the data.",
        ),
        "forget" => (
            Severity::Warning,
            "event",
            "not forgotten as ordered",
            "If a constraint of yours rejects what is left of it, correct that. Otherwise its order is yet to arrive.",
        ),
        "table" => (
            Severity::Warning,
            "transaction",
            "rejected by a table",
            "Correct the constraint, index or trigger of yours that rejects it.",
        ),
        "stream" => (
            Severity::Warning,
            "transaction",
            "waiting for a stream",
            "Nothing, if the stream is about to arrive. Otherwise create it: gundb stream create NAME",
        ),
        "time" => (
            Severity::Warning,
            "transaction",
            "from the future",
            "Correct the clock of the site that wrote it, then run gundb restamp there. To take events up to a day ahead \
             as they are: gundb pending --accept",
        ),
        "bundle" => (
            Severity::Warning,
            "bundle",
            "waiting for earlier events",
            "Nothing, if the earlier bundle is on its way. Otherwise bring it.",
        ),
        "behind" => {
            (Severity::Unknown, "transaction", "waiting for another one", "Nothing: it follows the one it waits for.")
        }
        "fork" => (
            Severity::Critical,
            "transaction",
            "refused: two histories under one name",
            "A copy of that site is in use. Make it a site of its own: gundb init --new-identity --name NAME",
        ),
        "malformed" => (
            Severity::Critical,
            "transaction",
            "refused: invalid",
            "Find out which program wrote it. Update gundb at the site that sent it.",
        ),
        _ => (Severity::Unknown, "entry", "unreadable now", "Try again once the lock is gone."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::site::Pending;
    use gundb_core::health::Finding;

    const NOW: u64 = 1_000_000_000;

    fn status(name: &str, state: &str, status: Status) -> SiteStatus {
        SiteStatus {
            name: name.to_owned(),
            site: None,
            through: Some("hub".to_owned()),
            status,
            state: state.to_owned(),
            reason: None,
            problems: None,
            since_ms: None,
            contact_ms: None,
            reported_ms: None,
            lacks: None,
            software: None,
            disk_free: None,
        }
    }

    #[test]
    fn an_absent_device_is_in_trouble_only_for_its_problems() {
        let own = Some("Its disk is full.".to_owned());
        let device = SiteStatus { problems: own, ..status("tablet", "away", Status::Warning) };
        let found = problems(&Overview { states: vec![device], ..Overview::default() });
        assert_eq!(found.iter().map(|problem| &problem.what).collect::<Vec<_>>(), ["Its disk is full."]);
    }

    #[test]
    fn the_worst_comes_first_and_then_the_oldest() {
        let waits = |kind: &str, site: &str, since_ms| Waiting {
            pending: Pending {
                kind: kind.to_owned(),
                view: None,
                key: None,
                dot: None,
                id: None,
                reason: String::new(),
                since_ms,
            },
            site: Some(site.to_owned()),
            stream: None,
            missing: None,
        };
        let alert = |check: &str| Finding::new(check, Status::Warning, check.to_owned(), "");
        let overview = Overview {
            now_ms: NOW,
            states: vec![
                SiteStatus { since_ms: Some(5), ..status("away", "away", Status::Warning) },
                status("clinic", "connected", Status::Ok),
            ],
            alerts: vec![alert("worker"), alert("pending")],
            waiting: vec![
                waits("time", "tablet", Some(9)),
                waits("time", "tablet", Some(3)),
                waits("behind", "tablet", Some(1)),
                waits("fork", "copy", Some(20)),
            ],
            ..Overview::default()
        };
        let found: Vec<_> =
            problems(&overview).into_iter().map(|problem| problem.site.unwrap_or(problem.what)).collect();
        assert_eq!(found, ["copy", "tablet", "away", "worker"]);
    }
}

//! Problems that need a person, worst first.
//!
//! Invariants: silence never counts as health, and whatever is not known is called unknown. Advice is text to read; the
//! console never runs it.

use std::collections::BTreeMap;

use gundb_core::health::{SILENCE_MAX_MS, Status, UNSENT_MAX_MS};
use gundb_core::report::SiteStatus;

use crate::site::PeerStatus;
use crate::web::action::Action;
use crate::web::overview::{Overview, Part, Waiting};
use crate::web::text::{age, count};

/// Urgency of a problem, worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    Critical,
    Warning,
    Unknown,
    Well,
}

impl Mark {
    pub fn of(status: Status) -> Mark {
        match status {
            Status::Critical => Mark::Critical,
            Status::Warning => Mark::Warning,
            Status::Unknown => Mark::Unknown,
            Status::Ok => Mark::Well,
        }
    }

    /// Returns the shape and the word for the state, which never differs by colour alone.
    pub fn shown(self) -> (&'static str, &'static str) {
        match self {
            Mark::Critical => ("■", "act now"),
            Mark::Warning => ("▲", "needs a look"),
            Mark::Unknown => ("?", "unknown"),
            Mark::Well => ("✓", "well"),
        }
    }

    /// Returns the name of the style.
    pub fn class(self) -> &'static str {
        match self {
            Mark::Critical => "critical",
            Mark::Warning => "warning",
            Mark::Unknown => "unknown",
            Mark::Well => "well",
        }
    }
}

/// Something that needs a person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Trouble {
    pub mark: Mark,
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
    pub mark: Mark,
    pub what: String,
    pub why: Option<String>,
    pub what_to_do: Option<&'static str>,
}

/// Returns everything that needs a person, the worst and oldest first.
pub fn troubles(overview: &Overview) -> Vec<Trouble> {
    let mut troubles = Vec::new();
    for unreadable in &overview.unreadable {
        let what = match unreadable.part {
            Part::Peers => "The state of the peers cannot be read",
            Part::Sites => "The names of the sites cannot be read",
            Part::Reports => "The reports of other sites cannot be read",
            Part::Health => "The health of this site cannot be read",
            Part::Pending => "What waits cannot be read",
        };
        troubles.push(Trouble {
            mark: Mark::Unknown,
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
            troubles.push(Trouble {
                mark: Mark::of(alert.status),
                site: None,
                what: alert.message.clone(),
                since_ms: None,
                why: None,
                what_to_do: alert.what_to_do.clone(),
                remedy: None,
            });
        }
    }
    for peer in &overview.peers {
        let Condition { mark, what, why, what_to_do } = condition(peer, overview.now_ms);
        if mark <= Mark::Warning {
            troubles.push(Trouble {
                mark,
                site: Some(peer.name.clone()),
                what,
                since_ms: peer.since_ms,
                why,
                what_to_do: what_to_do.map(str::to_owned),
                remedy: match peer.is_paused {
                    true => Some(Action::Resume { peer: peer.name.clone() }),
                    false => peer.is_dialled.then(|| Action::Try { peer: peer.name.clone() }),
                },
            });
        }
    }
    troubles.extend(of_reports(overview));
    troubles.extend(of_waiting(&overview.waiting));
    troubles.sort_by_key(|trouble| (trouble.mark, trouble.since_ms.unwrap_or(u64::MAX)));
    troubles
}

/// Judges the state of a peer.
pub fn condition(peer: &PeerStatus, now_ms: u64) -> Condition {
    let well = |what: String| Condition { mark: Mark::Well, what, why: None, what_to_do: None };
    let unknown = |what: &str, why: Option<&String>| Condition {
        mark: Mark::Unknown,
        what: what.to_owned(),
        why: why.cloned(),
        what_to_do: None,
    };
    let warning = |what: String, why: Option<&String>, what_to_do| Condition {
        mark: Mark::Warning,
        what,
        why: why.cloned(),
        what_to_do: Some(what_to_do),
    };
    let silence_ms = peer.since_ms.or(peer.contact_ms).map(|since| now_ms.saturating_sub(since));
    match peer.state.as_deref() {
        _ if peer.is_paused => warning("paused".to_owned(), peer.error.as_ref(), "Resume it."),
        None => unknown("unknown: no daemon is running", None),
        Some("unknown") => unknown("unknown", peer.problem.as_ref()),
        Some("connected") if peer.obstacle.is_some() => warning(
            "connected, but not everything is exchanged".to_owned(),
            peer.obstacle.as_ref(),
            "See at that site what waits there: gundb pending",
        ),
        Some("connected") if peer.oldest_to_send_ms.is_some_and(|age| age > UNSENT_MAX_MS) => warning(
            format!("connected, but lacks events that are up to {} old", age(peer.oldest_to_send_ms.unwrap_or(0), 0)),
            peer.error.as_ref(),
            "See at that site what waits there: gundb pending",
        ),
        Some("connected") => well(match (peer.to_send, peer.to_receive, peer.is_synced) {
            (Some(0), Some(0) | None, _) | (None, _, Some(true)) => "all exchanged".to_owned(),
            (None, _, Some(false)) => "exchanging".to_owned(),
            (None, ..) => "connected".to_owned(),
            _ => "exchanging".to_owned(),
        }),
        Some(_) if !peer.is_dialled => unknown("not connected; it connects to this site", peer.error.as_ref()),
        Some(_) if peer.error.is_some() || silence_ms.is_none_or(|silence| silence > SILENCE_MAX_MS) => warning(
            "no connection".to_owned(),
            peer.error.as_ref(),
            "It is tried again at least once a minute. Check that site, its network, and the peer's URL.",
        ),
        Some(_) => unknown("connecting", None),
    }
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
    let what_to_do = match status.state.as_str() {
        "stuck" => Some("See at that site what waits there: gundb pending"),
        "paused" => Some("Resume it there: gundb peer resume NAME"),
        // A device may be absent, and have its warning only from its problems.
        "away" if status.status >= Status::Warning && (status.problems.is_none() || status.reason.is_some()) => {
            Some("Check that site, its network, and its URL at the hub.")
        }
        _ => None,
    };
    Condition { mark: Mark::of(status.status), what, why: status.reason.clone(), what_to_do }
}

/// Returns the troubles of sites that are no peers, and those that any site has with itself.
fn of_reports(overview: &Overview) -> Vec<Trouble> {
    let trouble = |status: &SiteStatus, what: String| Trouble {
        mark: Mark::of(status.status),
        site: Some(status.name.clone()),
        what,
        since_ms: None,
        why: None,
        what_to_do: None,
        remedy: None,
    };
    let links = overview.others().filter_map(|status| {
        let Condition { what, why, what_to_do, .. } = distant_condition(status);
        let what_to_do = Some(what_to_do?.to_owned());
        Some(Trouble { mark: Mark::Warning, since_ms: status.since_ms, why, what_to_do, ..trouble(status, what) })
    });
    let problems = overview.states.iter().filter_map(|status| {
        let reported = status.reported_ms.filter(|_| status.state != "here");
        let as_of = reported.map(|at_ms| format!(" Its last report is {} old.", age(overview.now_ms, at_ms)));
        let what_to_do = format!("Correct it at that site, where gundb health says more.{}", as_of.unwrap_or_default());
        Some(Trouble { what_to_do: Some(what_to_do), ..trouble(status, status.problems.clone()?) })
    });
    links.chain(problems).collect()
}

/// Returns a trouble for each site and kind of what waits. What only waits for something else is not counted.
fn of_waiting(waiting: &[Waiting]) -> Vec<Trouble> {
    let mut groups: BTreeMap<(&str, Option<&str>), Vec<&Waiting>> = BTreeMap::new();
    for one in waiting.iter().filter(|one| one.pending.kind != "behind") {
        groups.entry((&one.pending.kind, one.site.as_deref())).or_default().push(one);
    }
    let trouble = |((kind, site), all): ((&str, Option<&str>), Vec<&Waiting>)| {
        let (mark, noun, state, what_to_do) = kind_of(kind);
        Trouble {
            mark,
            site: site.map(str::to_owned),
            what: format!("{} {state}", count(all.len() as u64, noun)),
            since_ms: all.iter().filter_map(|one| one.pending.since_ms).min(),
            why: all.first().map(|one| one.pending.reason.clone()),
            what_to_do: Some(what_to_do.to_owned()),
            remedy: all.first().and_then(|first| remedy(first)),
        }
    };
    groups.into_iter().map(trouble).collect()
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
pub fn kind_of(kind: &str) -> (Mark, &'static str, &'static str, &'static str) {
    match kind {
        "key" => (
            Mark::Warning,
            "row of a view",
            "not up to date",
            "It is tried again within a minute. If it stays, correct the constraint or trigger of the view's table.",
        ),
        "row" => (
            Mark::Warning,
            "row of a table",
            "not up to date",
            "It is tried again within a minute. If it stays, alter the table so that it takes the row.",
        ),
        "event" => (
            Mark::Warning,
            "event",
            "missing from a view",
            "Correct the view or the constraint of its table, then run gundb pending --retry. Or append an event that \
             corrects the data.",
        ),
        "forget" => (
            Mark::Warning,
            "event",
            "not forgotten as ordered",
            "If a constraint of yours rejects what is left of it, correct that. Otherwise its order is yet to arrive.",
        ),
        "table" => (
            Mark::Warning,
            "transaction",
            "rejected by a table",
            "Correct the constraint, index or trigger of yours that rejects it.",
        ),
        "stream" => (
            Mark::Warning,
            "transaction",
            "waiting for a stream",
            "Nothing, if the stream is about to arrive. Otherwise create it: gundb stream create NAME",
        ),
        "time" => (
            Mark::Warning,
            "transaction",
            "from the future",
            "Correct the clock of the site that wrote it, then run gundb restamp there. To take events up to a day ahead \
             as they are: gundb pending --accept",
        ),
        "bundle" => (
            Mark::Warning,
            "bundle",
            "waiting for earlier events",
            "Nothing, if the earlier bundle is on its way. Otherwise bring it.",
        ),
        "behind" => {
            (Mark::Unknown, "transaction", "waiting for another one", "Nothing: it follows the one it waits for.")
        }
        "fork" => (
            Mark::Critical,
            "transaction",
            "refused: two histories under one name",
            "A copy of that site is in use. Make it a site of its own: gundb init --new-identity --name NAME",
        ),
        "malformed" => (
            Mark::Critical,
            "transaction",
            "refused: invalid",
            "Find out which program wrote it. Update gundb at the site that sent it.",
        ),
        _ => (Mark::Unknown, "entry", "unreadable now", "Try again once the lock is gone."),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::site::Pending;
    use gundb_core::health::Finding;

    const NOW: u64 = 1_000_000_000;

    fn peer(state: &str) -> PeerStatus {
        let since_ms = Some(NOW - 3_600_000);
        PeerStatus {
            name: "clinic".to_owned(),
            is_dialled: true,
            state: Some(state.to_owned()),
            since_ms,
            ..PeerStatus::default()
        }
    }

    #[test]
    fn silence_is_not_health() {
        let mark = |peer: &PeerStatus| condition(peer, NOW).mark;
        assert_eq!(mark(&PeerStatus { to_send: Some(0), to_receive: Some(0), ..peer("connected") }), Mark::Well);
        assert_eq!(mark(&PeerStatus { oldest_to_send_ms: Some(400_000), ..peer("connected") }), Mark::Warning);
        assert_eq!(mark(&PeerStatus { obstacle: Some("refused".to_owned()), ..peer("connected") }), Mark::Warning);
        assert_eq!(mark(&PeerStatus { is_paused: true, ..peer("connected") }), Mark::Warning);
        assert_eq!(mark(&peer("waiting")), Mark::Warning);
        assert_eq!(mark(&PeerStatus { since_ms: None, ..peer("gone") }), Mark::Warning);
        assert_eq!(mark(&PeerStatus { since_ms: Some(NOW - 1_000), ..peer("connecting") }), Mark::Unknown);
        assert_eq!(mark(&PeerStatus { is_dialled: false, ..peer("gone") }), Mark::Unknown);
        assert_eq!(mark(&PeerStatus { state: None, ..peer("") }), Mark::Unknown);
    }

    #[test]
    fn an_absent_device_is_in_trouble_only_for_its_problems() {
        let device = SiteStatus {
            name: "tablet".to_owned(),
            site: None,
            through: Some("hub".to_owned()),
            status: Status::Warning,
            state: "away".to_owned(),
            reason: None,
            problems: Some("Its disk is full.".to_owned()),
            since_ms: None,
            contact_ms: None,
            reported_ms: None,
            lacks: None,
            software: None,
            disk_free: None,
        };
        let found = troubles(&Overview { states: vec![device], ..Overview::default() });
        assert_eq!(found.iter().map(|trouble| &trouble.what).collect::<Vec<_>>(), ["Its disk is full."]);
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
            peers: vec![
                PeerStatus { name: "away".to_owned(), since_ms: Some(5), ..peer("waiting") },
                peer("connected"),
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
            troubles(&overview).into_iter().map(|trouble| trouble.site.unwrap_or(trouble.what)).collect();
        assert_eq!(found, ["copy", "tablet", "away", "worker"]);
    }
}

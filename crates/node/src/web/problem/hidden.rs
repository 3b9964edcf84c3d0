//! Locks and missing rights. One of them can hide many parts of the site, and is still one problem.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::health::Code;
use maud::html;

use crate::web::overview::{Overview, Part};
use crate::web::parts::Tone;
use crate::web::problem::{MESSAGE_MAX, Problem};
use crate::web::site_state::{OtherSite, State};
use crate::web::text::{advice, message};

const LOCK_TITLE: &str = "A lock hides a part of this site's state";

/// The reason why something cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Cause<'a> {
    Lock,
    Rights,
    Other(&'a str),
}

/// A part that cannot be read.
struct Hidden<'a> {
    cause: Cause<'a>,
    part: String,
    message: &'a str,
}

/// Returns true if a lock at this site hides the state of a peer.
pub fn hides(site: &OtherSite) -> bool {
    site.state == State::Unknown && site.peer.is_some_and(|peer| peer.problem.is_some())
}

pub fn problems(overview: &Overview, sites: &[OtherSite]) -> Vec<Problem> {
    let mut all = Vec::new();
    for unreadable in &overview.unreadable {
        let (part, message) = (name_of(unreadable.part).to_owned(), unreadable.error.message.as_str());
        let cause = match unreadable.error.sqlstate.as_deref() {
            Some("42501") => Cause::Rights,
            Some("55P03") => Cause::Lock,
            _ => Cause::Other(message),
        };
        all.push(Hidden { cause, part, message });
    }
    let locked = || overview.found().filter(|(_, problem)| problem.code == Code::Locked);
    let checks = locked().map(|(finding, problem)| (format!("the check {}", finding.check), problem.message.as_str()));
    let peers = sites.iter().filter(|site| hides(site)).filter_map(OtherSite::reason);
    let pending = overview.waiting.iter().filter(|one| one.pending.kind == "unknown");
    let others = checks
        .chain(peers.map(|reason| (name_of(Part::Peers).to_owned(), reason)))
        .chain(pending.map(|one| (name_of(Part::Pending).to_owned(), one.pending.reason.as_str())));
    all.extend(others.map(|(part, message)| Hidden { cause: Cause::Lock, part, message }));
    let holders = BTreeSet::from_iter(locked().filter_map(|(_, problem)| problem.figures.get("pid").copied()));
    let mut by_cause: BTreeMap<&Cause, Vec<&Hidden>> = BTreeMap::new();
    for hidden in &all {
        by_cause.entry(&hidden.cause).or_default().push(hidden);
    }
    by_cause.into_iter().map(|(cause, hidden)| problem(cause, &hidden, &holders)).collect()
}

/// Returns the problem of one cause. `holders` are the processes that are known to hold the locks.
fn problem(cause: &Cause, hidden: &[&Hidden], holders: &BTreeSet<u64>) -> Problem {
    let mut parts: Vec<&str> = Vec::new();
    for one in hidden {
        parts.extend((!parts.contains(&one.part.as_str())).then_some(one.part.as_str()));
    }
    let fullest = hidden.iter().map(|one| one.message).max_by_key(|message| message.len()).unwrap_or_default();
    let (title, what_to_do) = match cause {
        Cause::Lock if holders.is_empty() => (LOCK_TITLE, "Wait until it is released.".to_owned()),
        Cause::Lock => {
            let calls = Vec::from_iter(holders.iter().map(|pid| format!("pg_terminate_backend({pid})")));
            (LOCK_TITLE, format!("Wait until that transaction ends, or end it: SELECT {};", calls.join(", ")))
        }
        Cause::Rights => {
            ("Your role cannot read this site's state", "Ask the database's owner for the role pg_monitor.".to_owned())
        }
        Cause::Other(_) => ("A part of this site's state cannot be read", "Try again.".to_owned()),
    };
    let body = html! {
        p { (message(fullest, 2 * MESSAGE_MAX)) }
        p { "Unknown meanwhile: " (parts.join(", ")) ". " (advice(&what_to_do)) }
    };
    Problem::new(Tone::Unknown, html! { (title) }, body)
}

fn name_of(part: Part) -> &'static str {
    match part {
        Part::Peers => "the peers",
        Part::Sites => "the names of sites",
        Part::Reports => "the reports of other sites",
        Part::Health => "the health checks",
        Part::Pending => "pending events",
    }
}

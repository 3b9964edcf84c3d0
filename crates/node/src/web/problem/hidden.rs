//! Locks and missing rights. One of them can hide many parts of the site, and is still one problem.

use std::collections::BTreeMap;

use gundb_core::health::{Finding, Status};
use maud::html;

use crate::web::overview::{Overview, Part};
use crate::web::parts::Tone;
use crate::web::problem::{MESSAGE_MAX, Problem};
use crate::web::site_state::{OtherSite, State};
use crate::web::text::{advice, message};

/// The reason why something cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Cause<'a> {
    /// A lock, with the pid of its holder if that is known.
    Lock(Option<u32>),
    Rights,
    Other(&'a str),
}

/// A part that cannot be read.
struct Hidden<'a> {
    cause: Cause<'a>,
    part: String,
    message: &'a str,
}

/// Returns the lock of which a message speaks.
fn lock_in(message: &str) -> Option<Cause<'static>> {
    let pid = message
        .split_once(" locked by pid ")
        .and_then(|(_, rest)| rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok());
    let is_lock = [" is locked", " was locked", "lock timeout"].iter().any(|words| message.contains(words));
    (pid.is_some() || is_lock).then_some(Cause::Lock(pid))
}

/// Returns true if a lock is all that a health check has to report.
pub fn is_by_lock(finding: &Finding) -> bool {
    finding.status == Status::Unknown && lock_in(&finding.message).is_some()
}

/// Returns true if a lock at this site hides the state of a peer.
pub fn hides(site: &OtherSite) -> bool {
    site.state == State::Unknown && site.peer.is_some() && site.reason().and_then(lock_in).is_some()
}

pub fn problems(overview: &Overview, sites: &[OtherSite]) -> Vec<Problem> {
    let mut all = Vec::new();
    for unreadable in &overview.unreadable {
        let (part, message) = (name_of(unreadable.part).to_owned(), unreadable.error.message.as_str());
        let cause = match unreadable.error.sqlstate.as_deref() {
            Some("42501") => Cause::Rights,
            _ => lock_in(message).unwrap_or(Cause::Other(message)),
        };
        all.push(Hidden { cause, part, message });
    }
    let checks = overview.checks.iter().filter(|finding| is_by_lock(finding));
    let checks = checks.map(|finding| (format!("the check {}", finding.check), finding.message.as_str()));
    let peers = sites.iter().filter(|site| hides(site)).filter_map(OtherSite::reason);
    let pending = overview.waiting.iter().filter(|one| one.pending.kind == "unknown");
    let others = checks
        .chain(peers.map(|reason| (name_of(Part::Peers).to_owned(), reason)))
        .chain(pending.map(|one| (name_of(Part::Pending).to_owned(), one.pending.reason.as_str())));
    for (part, message) in others {
        all.push(Hidden { cause: lock_in(message).unwrap_or(Cause::Other(message)), part, message });
    }
    // Not every message names the holder.
    let holder = all.iter().map(|hidden| &hidden.cause).find(|cause| matches!(cause, Cause::Lock(Some(_)))).cloned();
    let mut by_cause: BTreeMap<Cause, Vec<&Hidden>> = BTreeMap::new();
    for hidden in &all {
        let cause = holder.clone().filter(|_| hidden.cause == Cause::Lock(None));
        by_cause.entry(cause.unwrap_or_else(|| hidden.cause.clone())).or_default().push(hidden);
    }
    by_cause.into_iter().map(|(cause, hidden)| problem(&cause, &hidden)).collect()
}

fn problem(cause: &Cause, hidden: &[&Hidden]) -> Problem {
    let mut parts: Vec<&str> = Vec::new();
    for one in hidden {
        parts.extend((!parts.contains(&one.part.as_str())).then_some(one.part.as_str()));
    }
    let fullest = hidden.iter().map(|one| one.message).max_by_key(|message| message.len()).unwrap_or_default();
    let fullest = fullest.split_once(" now: ").map_or(fullest, |(_, reason)| reason);
    let (title, what_to_do) = match cause {
        Cause::Lock(Some(pid)) => (
            "A lock hides a part of this site's state",
            format!("Wait until that transaction ends, or end it: SELECT pg_terminate_backend({pid});"),
        ),
        Cause::Lock(None) => ("A lock hides a part of this site's state", "Wait until it is released.".to_owned()),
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

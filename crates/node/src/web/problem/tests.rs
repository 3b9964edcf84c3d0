//! The number and the order of problems.

use gundb_core::report::SiteStatus;

use super::*;
use crate::error::{Error, Kind};
use crate::site::Pending;
use crate::web::overview::{Unreadable, Waiting};
use crate::web::site_state::other_sites;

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

fn waits(kind: &str, site: &str, since_ms: u64, reason: &str) -> Waiting {
    let (kind, reason, since_ms) = (kind.to_owned(), reason.to_owned(), Some(since_ms));
    let pending = Pending { kind, view: None, key: None, dot: None, id: None, reason, since_ms };
    Waiting { pending, site: Some(site.to_owned()), stream: None, missing: None }
}

fn finding(check: &str, status: Status, message: &str) -> Finding {
    Finding::new(check, status, message.to_owned(), "")
}

fn titles(overview: &Overview) -> Vec<String> {
    let all = problems(overview, &other_sites(overview, false));
    all.into_iter().map(|problem| problem.title.0.replace("<bdi>", "").replace("</bdi>", "")).collect()
}

#[test]
fn an_absent_device_is_in_trouble_only_for_its_problems() {
    let device =
        SiteStatus { problems: Some("Its disk is full.".to_owned()), ..status("tablet", "away", Status::Warning) };
    assert_eq!(titles(&Overview { states: vec![device], ..Overview::default() }), ["tablet has a problem"]);
}

#[test]
fn the_worst_comes_first_and_then_the_oldest() {
    let overview = Overview {
        now_ms: 600_005,
        states: vec![
            SiteStatus { since_ms: Some(5), ..status("van", "away", Status::Warning) },
            status("clinic", "connected", Status::Ok),
        ],
        checks: ["worker", "pending"].map(|check| finding(check, Status::Warning, check)).to_vec(),
        waiting: vec![
            waits("time", "tablet", 9, ""),
            waits("time", "tablet", 3, ""),
            waits("behind", "tablet", 1, ""),
            waits("fork", "copy", 20, ""),
        ],
        ..Overview::default()
    };
    let expected = [
        "1 transaction from copy is refused: two histories have one name",
        "2 transactions from tablet are dated in the future",
        "No contact with van at hub for 10 minutes",
        "worker",
    ];
    assert_eq!(titles(&overview), expected);
}

#[test]
fn one_lock_is_one_problem() {
    let locked = "cannot read stream \"moves\": it is locked by pid 42";
    let overview = Overview {
        checks: vec![
            finding("disk", Status::Unknown, &format!("Cannot be checked now: {locked}.")),
            finding("copies", Status::Unknown, &format!("Cannot be checked now: {locked}.")),
            finding("tables", Status::Unknown, "Table moves is locked and cannot be checked now."),
        ],
        unreadable: vec![Unreadable { part: Part::Peers, error: Error::new(Kind::Busy, locked) }],
        waiting: vec![waits("unknown", "hub", 1, locked)],
        ..Overview::default()
    };
    let found = problems(&overview, &[]);
    assert!(matches!(found.as_slice(), [one] if one.body.0.contains("pg_terminate_backend(42)")), "{found:?}");
}

#[test]
fn many_sites_in_one_state_are_one_problem() {
    let states = (0..20).map(|at| status(&format!("till-{at}"), "paused", Status::Warning)).collect();
    assert_eq!(titles(&Overview { states, ..Overview::default() }), ["20 sites are paused"]);
}

#[test]
fn a_warning_is_shown_unless_another_problem_says_it() {
    for check in ["peers", "reports", "pending", "skew", "worker"] {
        let overview =
            Overview { checks: vec![finding(check, Status::Warning, "It is locked.")], ..Overview::default() };
        assert_eq!(titles(&overview), ["It is locked"], "{check}");
    }
}

//! The number and the order of problems, and that they do not depend on the words of messages.

use std::sync::Arc;
use std::time::Duration;

use gundb_core::report::SiteStatus;

use super::*;
use crate::error::{Error, Kind};
use crate::peers::config::ConsoleRights;
use crate::site::{PeerStatus, Pending};
use crate::store::{Edge, Options};
use crate::web::age::Age;
use crate::web::login::Person;
use crate::web::overview::{Unreadable, Waiting};
use crate::web::pages;
use crate::web::reader::Readers;
use crate::web::site_state::other_sites;
use crate::web::source::Source;
use crate::web::summary::Summariser;
use crate::web::viewer::Viewer;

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

fn finding(check: Check, code: Code) -> Finding {
    Finding::of_one(check, health::Problem::warning(code, "It is locked."))
}

fn lock_error(message: &str) -> Error {
    Error { sqlstate: Some("55P03".to_owned()), ..Error::new(Kind::Busy, message) }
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
        checks: vec![finding(Check::Worker, Code::WorkerStopped), finding(Check::Pending, Code::EventsPending)],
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
        "The worker is not running",
    ];
    assert_eq!(titles(&overview), expected);
}

#[test]
fn one_lock_is_one_problem() {
    let locked = "cannot read stream \"moves\": it is locked by pid 42";
    let overview = Overview {
        checks: vec![
            Finding::of_one(Check::Disk, health::Problem::locked(locked)).with_lock_holder(42),
            Finding::of_one(Check::Copies, health::Problem::locked(locked)).with_lock_holder(42),
            Finding::of_one(Check::Tables, health::Problem::locked("Table moves is locked and cannot be checked now.")),
        ],
        unreadable: vec![Unreadable { part: Part::Peers, error: lock_error(locked) }],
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
    for (check, code) in [
        (Check::Peers, Code::PeerSilent),
        (Check::Reports, Code::SiteCritical),
        (Check::Pending, Code::EventsPending),
        (Check::Skew, Code::PeerClockSkewed),
        (Check::Worker, Code::WorkerStopped),
    ] {
        let overview = Overview { checks: vec![finding(check, code)], ..Overview::default() };
        assert_eq!(titles(&overview), [code.title()], "{check:?}");
    }
}

#[test]
fn many_problems_of_one_code_are_one_card() {
    let cards = |count| {
        let of_table = |at| health::Problem::warning(Code::ColumnMissing, "It lacks one.").about(format!("t{at}"));
        titles(&Overview {
            checks: vec![Finding::of(Check::Tables, (0..count).map(of_table), "")],
            ..Overview::default()
        })
    };
    assert_eq!([3, 40].map(|count| cards(count).len()), [3, 1]);
}

#[test]
fn message_of_an_older_server_is_shown_whole() {
    let message = "A long story. ".repeat(100) + "The end.";
    let checks = vec![Finding::unclassified("keys", Status::Critical, &message, Some("Do this."))];
    let found = problems(&Overview { checks, ..Overview::default() }, &[]);
    assert!(
        matches!(&found[..], [one] if one.body.0.contains(&message) && one.body.0.contains("Do this.")),
        "{found:?}"
    );
}

#[test]
fn site_that_lacks_evidence_is_not_green_and_needs_nobody() {
    let problems = Some("Rows have not been compared with their events yet.".to_owned());
    let clinic = SiteStatus { problems, lacks: Some(0), ..status("clinic", "connected", Status::Unknown) };
    let unwalked = Finding::of_one(Check::SelfCheck, health::Problem::unknown(Code::SelfCheckPending, "Not yet."));
    let overview = Overview { states: vec![clinic], checks: vec![unwalked], ..Overview::default() };
    assert_eq!(titles(&overview), [""; 0]);
    let shown = markup_of_pages(overview).concat();
    assert!(shown.contains("pill unknown") && !shown.contains("pill ok"), "{shown}");
}

/// Returns the tags of the pages that show health, and the number of problems in each section.
fn markup_of_pages(overview: Overview) -> Vec<String> {
    let directory = tempfile::tempdir().unwrap();
    let edge = Edge::create(directory.path(), "hub", Options::default()).unwrap();
    let site = Readers::new(Source::Store { directory: directory.path().to_owned(), options: Options::default() });
    let viewer = Viewer {
        person: Person { name: None, token: None, rights: ConsoleRights::Administer, site },
        summary: Arc::new(Summariser::new().summarise(overview)),
        age: Age { elapsed: Duration::ZERO, is_superseded: false },
    };
    let mut all = vec![pages::pending::page(&viewer, ""), pages::tables::page(&viewer, &edge, None, "").unwrap()];
    all.extend(["", "problems=1", "problems=1&page=2"].map(|query| pages::sites::page(&viewer, query)));
    all.extend(["", "name=clinic"].map(|query| pages::site::page(&viewer, &edge, query).unwrap()));
    all.extend([pages::devices::page, pages::consumers::page].map(|page| page(&viewer, &edge, "").unwrap()));
    all.extend(viewer.summary.problems.iter().map(|problem| viewer.problem(problem, None)));
    let tags = all.iter().flat_map(|page| page.0.split('<')).filter_map(|part| Some(part.split_once('>')?.0));
    // These only mark up text.
    let tags = tags.filter(|tag| !["bdi", "code"].iter().any(|name| tag.trim_start_matches('/').starts_with(name)));
    let counts =
        Section::ALL.map(|section| viewer.summary.problems.iter().filter(|one| one.section == section).count());
    tags.map(|tag| tag.replace(&edge.site().to_string(), "SITE")).chain([format!("{counts:?}")]).collect()
}

/// Returns a site with a problem of every code. `say` gives each message its words.
fn in_every_trouble(say: impl Fn(&str) -> String) -> Overview {
    let locked = say("cannot read stream \"moves\": it is locked by pid 42");
    let check_of = |code| match code {
        Code::PeerClockSkewed => Check::Skew,
        Code::EventsPending | Code::EventsIgnored => Check::Pending,
        Code::ConsumerOverdue | Code::EventsParked => Check::Consumers,
        Code::OrderStuck => Check::Forgotten,
        Code::RetentionGap | Code::TableIncomplete => Check::Retention,
        Code::KeyMissing => Check::Keys,
        code if code.is_about_others() => Check::Peers,
        _ => Check::Tables,
    };
    let problem = |code: &Code| {
        let message = match code {
            Code::Locked => locked.clone(),
            Code::TableUntracked => say("Neither tracked nor skipped: public.log."),
            code => say(&format!("{}. More: a, b.", code.title())),
        };
        health::Problem::warning(*code, message).about("clinic").command(say("To mend it, run"), "SELECT 1;")
    };
    let finding = |check: &Check| {
        let problems = Code::ALL.iter().filter(|code| check_of(**code) == *check).map(problem);
        let well = say("Tables and views whose rows matched their events at 1970-01-01T00:00:01Z or later: 2 of 2.");
        let finding = Finding { evidence_ms: Some(1_000), ..Finding::of(*check, problems, &well) };
        finding.figure("walked", 2).figure("relations", 2).figure("transfers", 1).with_lock_holder(42)
    };
    let silent = say("no sign of life since 1970-01-01T00:00:01Z, but one is expected within 1 day");
    let skewed = say("Its system clock is 3 days ahead of that of hub.");
    Overview {
        checks: Check::ALL.iter().map(finding).collect(),
        peers: vec![PeerStatus { name: "shore".to_owned(), problem: Some(locked.clone()), ..PeerStatus::default() }],
        places: vec![Some(0)],
        states: vec![
            SiteStatus { reason: Some(locked.clone()), ..status("shore", "unknown", Status::Unknown) },
            SiteStatus { reason: Some(silent), ..status("van", "away", Status::Warning) },
            SiteStatus { problems: Some(skewed), ..status("clinic", "connected", Status::Warning) },
        ],
        waiting: vec![waits("unknown", "hub", 1, &locked), waits("stream", "van", 2, &say("stream x does not exist"))],
        unreadable: vec![Unreadable { part: Part::Sites, error: lock_error(&locked) }],
        ..Overview::default()
    }
}

#[test]
fn colours_counts_links_and_buttons_stay_if_all_messages_are_nonsense() {
    let nonsense = |text: &str| format!("Blorp {}", text.bytes().map(u32::from).sum::<u32>());
    let (plain, garbled) =
        (markup_of_pages(in_every_trouble(str::to_owned)), markup_of_pages(in_every_trouble(nonsense)));
    assert!(["class=\"ok\"", "/order?id=clinic", "data-copy"].iter().all(|part| plain.concat().contains(part)));
    assert_eq!(plain.iter().zip(&garbled).find(|(plain, garbled)| plain != garbled), None);
    assert_eq!(plain.len(), garbled.len());
}

//! Sites that are cut off, whose state is unknown, or that have problems of their own.

use std::collections::BTreeMap;

use gundb_core::health::{Code, Status};
use gundb_core::report::SiteStatus;
use maud::{Markup, html};

use crate::web::form::address;
use crate::web::overview::{Access, Overview};
use crate::web::parts::Tone;
use crate::web::problem::repeats::{self, Repeats};
use crate::web::problem::{MESSAGE_MAX, Problem, SINGLE_MAX, hidden};
use crate::web::site_state::{OtherSite, State};
use crate::web::text::{advice, age, ago, count, message, short_list, short_name};

/// Maximum names in a problem of several sites.
const NAMES_MAX: usize = 4;

pub fn problems(overview: &Overview, sites: &[OtherSite], repeats: &mut Repeats) -> Vec<Problem> {
    let mut by_state: BTreeMap<State, Vec<&OtherSite>> = BTreeMap::new();
    for site in sites {
        // A missing daemon is said once.
        let is_unknown =
            site.state == State::Unknown && site.peer.is_some() && overview.access != Access::WithoutDaemon;
        if site.state <= State::Paused || is_unknown && !hidden::hides(site) {
            by_state.entry(site.state).or_default().push(site);
        }
    }
    let mut problems = Vec::new();
    for (state, sites) in by_state {
        match sites.len() {
            0..=SINGLE_MAX => problems.extend(sites.iter().map(|site| of_link(site, overview.now_ms))),
            _ => problems.push(of_links(state, &sites)),
        }
    }
    let mut by_text: BTreeMap<String, Vec<&SiteStatus>> = BTreeMap::new();
    // A site that only lacks evidence needs nobody. It is not shown as well either.
    // The checks of this site have cards of their own. Only its row tells of its free space, and of its own clock.
    let is_told_here = |status: &&SiteStatus| {
        status.state != "here"
            || status.disk_free.is_some_and(|free| free < 1 << 30)
            || overview.found().any(|(_, problem)| problem.code == Code::PeerClockSkewed)
    };
    for status in overview.states.iter().filter(|status| status.status >= Status::Warning).filter(is_told_here) {
        repeats::news(overview, status, repeats)
            .into_iter()
            .for_each(|text| by_text.entry(text).or_default().push(status));
    }
    let own = |(text, alike): (String, Vec<&SiteStatus>)| reported(&text, &alike, sites, overview.now_ms);
    problems.into_iter().chain(by_text.into_iter().map(own)).collect()
}

fn since_ms(site: &OtherSite) -> Option<u64> {
    let status = site.status?;
    if site.state == State::NoContact { status.contact_ms.or(status.since_ms) } else { status.since_ms }
}

/// Returns the tone of a site's link, whatever problems the site has with itself.
fn tone_of(state: State) -> Tone {
    if state == State::Unknown { Tone::Unknown } else { Tone::Warning }
}

fn of_link(site: &OtherSite, now_ms: u64) -> Problem {
    let (shown, hub, since_ms) = (short_name(site.name), site.hub().map(short_name), since_ms(site));
    let title = html! {
        @match site.state {
            State::NoContact => { "No contact with " (shown) },
            State::Stuck => { (shown) " is stuck" },
            State::Paused => { (shown) " is paused" },
            _ => { "The state of " (shown) " is unknown" },
        }
        @if let Some(hub) = &hub { @if site.state == State::NoContact { " at " } @else { " behind " } (hub) }
        @if let Some(since_ms) = since_ms.filter(|_| site.state == State::NoContact) { " for " (age(now_ms, since_ms)) }
    };
    let is_dialled = site.peer.is_some_and(|peer| peer.is_dialled);
    let what_to_do = match (site.state, &hub) {
        (State::NoContact, Some(_)) => "Check that site, its network, and its URL at the hub.",
        (State::NoContact, None) if is_dialled => "Check that site, and its network or its courier.",
        (State::NoContact, None) => "It dials in, so check that site and its network.",
        (State::Stuck, _) => "Not everything is exchanged. To see what waits, run at that site: gundb pending",
        (State::Paused, Some(_)) => "Resume it at the hub: gundb peer resume NAME",
        (State::Paused, None) => "Nothing is exchanged with it until you resume it.",
        _ => "",
    };
    let body = html! {
        p {
            @if let Some(reason) = site.reason() {
                (message(reason, 2 * MESSAGE_MAX)) " "
            }
            @if let Some(lacks) = site.unsent().filter(|lacks| *lacks > 0) { "It lacks " (count(lacks, "event")) "." }
        }
        p.remedy { (advice(what_to_do)) }
    };
    Problem {
        since_ms,
        sites: vec![site.name.to_owned()],
        link: Some(("Show site".to_owned(), site.address())),
        remedy: site.remedy(),
        ..Problem::new(tone_of(site.state), title, body)
    }
}

fn of_links(state: State, sites: &[&OtherSite]) -> Problem {
    let (all, names) = (count(sites.len() as u64, "site"), Vec::from_iter(sites.iter().map(|site| site.name)));
    let (title, what_to_do) = match state {
        State::NoContact => (format!("No contact with {all}"), "If they share a line or a hub, check that first."),
        State::Stuck => (format!("{all} are stuck"), "The page of each site has the reason."),
        State::Paused => (format!("{all} are paused"), "Nothing is exchanged with them until they are resumed."),
        _ => (format!("The state of {all} is unknown"), "The page of each site has the reason."),
    };
    let common = sites.first().and_then(|first| first.reason());
    let common = common.filter(|reason| sites.iter().all(|site| site.reason() == Some(reason)));
    let body = html! {
        p { (short_list(&names, NAMES_MAX)) ". " @if let Some(reason) = common { (message(reason, MESSAGE_MAX)) } }
        @if common.is_none() || state == State::NoContact { p.remedy { (what_to_do) } }
    };
    Problem {
        since_ms: sites.iter().filter_map(|site| since_ms(site)).min(),
        sites: names.into_iter().map(str::to_owned).collect(),
        link: Some(("Show sites".to_owned(), address("/", &[("state", state.word())]))),
        ..Problem::new(tone_of(state), html! { (title) }, body)
    }
}

/// Returns the problem of the sites that say the same about themselves.
fn reported(text: &str, alike: &[&SiteStatus], sites: &[OtherSite], now_ms: u64) -> Problem {
    let names = Vec::from_iter(alike.iter().map(|status| status.name.as_str()));
    let (title, link, last_report): (Markup, _, _) = match alike {
        [status] if status.state == "here" => (html! { "This site has a problem" }, None, None),
        [status] => {
            let site = sites.iter().find(|site| site.status.is_some_and(|other| std::ptr::eq(other, *status)));
            let link = site.map(|site| ("Show site".to_owned(), site.address()));
            (html! { (short_name(&status.name)) " has a problem" }, link, status.reported_ms)
        }
        _ => (html! { (count(alike.len() as u64, "site")) " have the same problem" }, None, None),
    };
    let body = html! {
        p { (message(text, MESSAGE_MAX)) }
        p {
            @if alike.len() > 1 { (short_list(&names, NAMES_MAX)) ". " }
            @if let Some(at_ms) = last_report { "Reported " (ago(now_ms, at_ms)) ". " }
            "For more, run there: " code { "gundb health" }
        }
    };
    let tone = alike.iter().map(|status| Tone::of(status.status)).min().unwrap_or(Tone::Unknown);
    Problem { sites: names.into_iter().map(str::to_owned).collect(), link, ..Problem::new(tone, title, body) }
}

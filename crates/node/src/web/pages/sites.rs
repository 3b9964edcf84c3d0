//! The page Sites: what needs a person, and the state of each site.

use std::collections::BTreeMap;

use gundb_core::report::SiteStatus;
use maud::{Markup, html};

use crate::site::PeerStatus;
use crate::web::action::Action;
use crate::web::layout::Viewer;
use crate::web::overview::{Overview, Part};
use crate::web::pages::picture::{Node, picture};
use crate::web::paging::Paging;
use crate::web::problem::{Condition, Problem, Severity, condition, distant_condition, problems};
use crate::web::text::{age, bytes, count, name, number, sentence};

/// Maximum problems and sites on one page.
const PROBLEMS_MAX: usize = 25;
const SITES_MAX: usize = 30;

/// A peer, or a site further away.
struct Listed<'a> {
    name: &'a str,
    condition: Condition,
    peer: Option<&'a PeerStatus>,
    status: Option<&'a SiteStatus>,
}

pub fn page(viewer: &Viewer, query: &str) -> Markup {
    html! { div #live { (content(viewer, query)) } }
}

/// Returns all other sites, worst first. By an old reading, no site is well.
fn listed(overview: &Overview, is_old: bool) -> Vec<Listed<'_>> {
    let peers = overview.peers_with_states().map(|(peer, status)| Listed {
        name: &peer.name,
        condition: condition(peer, status),
        peer: Some(peer),
        status,
    });
    let others = overview.others().map(|status| Listed {
        name: &status.name,
        condition: distant_condition(status),
        peer: None,
        status: Some(status),
    });
    let mut sites: Vec<Listed> = peers.chain(others).collect();
    for Listed { condition, .. } in sites.iter_mut().filter(|site| is_old && site.condition.mark == Severity::Ok) {
        (condition.mark, condition.what) = (Severity::Unknown, format!("unknown; then: {}", condition.what));
    }
    sites.sort_by_key(|site| (site.condition.mark, site.name));
    sites
}

fn content(viewer: &Viewer, query: &str) -> Markup {
    let (overview, sites) = (&viewer.overview, listed(&viewer.overview, viewer.age.is_old()));
    let paging = Paging::of(query, sites.len(), SITES_MAX);
    html! {
        @if paging.is_first() { (summary(viewer, &sites)) }
        @else { (viewer.age.heading("Sites", false)) }
        h2 { "All sites" }
        @if !overview.has(Part::Peers) {
            p { "The peers are unknown, because they cannot be read." }
        } @else if overview.peers.is_empty() {
            p { "This site has no peers. To add one: " code { "gundb peer add NAME URL" } }
        }
        @if !sites.is_empty() {
            table.sites {
                thead {
                    tr {
                        th { "Site" } th { "State" } th { "To send" } th { "To receive" } th { "Last contact" }
                        th { "Reason" } th { "Last report" } th { "Pause" }
                    }
                }
                tbody { @for site in paging.entries(&sites) { (row(viewer, site)) } }
            }
            (paging.links("/", ""))
        }
    }
}

/// Shows what needs a person, and counts the rest.
fn summary(viewer: &Viewer, sites: &[Listed]) -> Markup {
    let overview = &viewer.overview;
    let problems = problems(overview);
    let counted = |mark| sites.iter().filter(|site| site.condition.mark == mark).count() as u64;
    let (well, unknown) = (counted(Severity::Ok), counted(Severity::Unknown));
    let is = |count: u64| if count == 1 { " is " } else { " are " };
    let has_unknown = sites.iter().any(|site| site.condition.mark == Severity::Unknown && site.status.is_some());
    let heading = match problems.len() {
        0 if has_unknown => "No problem is known".to_owned(),
        0 => "Nothing needs a look".to_owned(),
        1 => "1 thing needs a look".to_owned(),
        found => format!("{} things need a look", number(found as u64)),
    };
    html! {
        (viewer.age.heading(&heading, problems.is_empty()))
        @for problem in problems.iter().take(PROBLEMS_MAX) { (shown(viewer, problem)) }
        @if problems.len() > PROBLEMS_MAX {
            p { "These are the first " (PROBLEMS_MAX) " of " (number(problems.len() as u64)) "." }
        }
        @if well > 0 { p { (mark(Severity::Ok)) (count(well, "site")) (is(well)) "well." } }
        @if unknown > 0 {
            p { (mark(Severity::Unknown)) "The state of " (count(unknown, "site")) (is(unknown)) "unknown." }
        }
        @if !overview.peers.is_empty() { (picture(&overview.name, tree(sites))) }
    }
}

/// Returns the peers, each with the sites behind it.
fn tree(sites: &[Listed]) -> Vec<Node> {
    let node = |site: &Listed| Node { mark: site.condition.mark, name: site.name.to_owned(), behind: Vec::new() };
    let own_name = |site: &Listed<'_>| site.status.map_or(site.name, |status| &status.name).to_owned();
    let (peers, others): (Vec<_>, Vec<_>) = sites.iter().partition(|site| site.peer.is_some());
    let numbers: BTreeMap<String, usize> = peers.iter().map(|peer| own_name(peer)).zip(0..).collect();
    let hubs: BTreeMap<&str, &str> =
        others.iter().filter_map(|site| Some((site.name, site.status?.through.as_deref()?))).collect();
    let mut peers: Vec<Node> = peers.into_iter().map(node).collect();
    for site in others {
        // Old reports may form a circle.
        let mut way = std::iter::successors(hubs.get(site.name), |hub| hubs.get(**hub)).take(hubs.len());
        if let Some(peer) = way.find_map(|hub| numbers.get(*hub)).and_then(|number| peers.get_mut(*number)) {
            peer.behind.push(node(site));
        }
    }
    peers
}

fn mark(mark: Severity) -> Markup {
    html! { span class={ "mark " (mark.class()) } aria-hidden="true" { (mark.shown().0) } " " }
}

fn shown(viewer: &Viewer, problem: &Problem) -> Markup {
    html! {
        section class={ "trouble " (problem.mark.class()) } {
            h2 {
                (mark(problem.mark))
                @if let Some(site) = &problem.site { (name(site)) ": " }
                (sentence(&problem.what))
            }
            p.facts {
                (problem.mark.shown().1)
                @if let Some(since_ms) = problem.since_ms { ", for " (age(viewer.overview.now_ms, since_ms)) }
            }
            @if let Some(why) = &problem.why { p { "Reason: " (sentence(why)) } }
            @if let Some(what_to_do) = &problem.what_to_do { p { "What to do: " (sentence(what_to_do)) } }
            @if let Some(remedy) = &problem.remedy { p { (viewer.button(remedy)) } }
        }
    }
}

fn row(viewer: &Viewer, &Listed { name: site, ref condition, peer, status }: &Listed) -> Markup {
    let now_ms = viewer.overview.now_ms;
    let switch = peer.filter(|peer| peer.is_paused || peer.is_dialled).map(|peer| match peer.is_paused {
        true => Action::Resume { peer: peer.name.clone() },
        false => Action::Pause { peer: peer.name.clone() },
    });
    let lag = |known: Option<u64>, max: Option<u64>| match (known, max) {
        (Some(events), _) => number(events),
        (None, _) if peer.is_some_and(|peer| peer.is_synced == Some(true)) => "0".to_owned(),
        (None, Some(0)) => "0".to_owned(),
        (None, Some(max)) => format!("up to {}", number(max)),
        (None, None) => "unknown".to_owned(),
    };
    let (to_send, to_send_max, contact_ms) = match peer {
        Some(peer) => (peer.to_send, peer.to_send_max, status.map_or(peer.contact_ms, |status| status.contact_ms)),
        None => (status.and_then(|status| status.lacks), None, status.and_then(|status| status.contact_ms)),
    };
    html! {
        tr {
            th scope="row" { (name(site)) }
            td { (mark(condition.mark)) (sentence(&condition.what)) }
            td { (lag(to_send, to_send_max)) }
            td { (lag(peer.and_then(|peer| peer.to_receive), None)) }
            td { @match contact_ms { Some(at) => { (age(now_ms, at)) " ago" }, None => "unknown" } }
            td {
                @for why in condition.why.iter().chain(status.and_then(|status| status.problems.as_ref())) {
                    div { (sentence(why)) }
                }
            }
            td {
                @match status.and_then(|status| status.reported_ms) { Some(at) => { (age(now_ms, at)) " ago" }, None => "none" }
                @if let Some(software) = status.and_then(|status| status.software.as_ref()) { ", " (name(software)) }
                @if let Some(free) = status.and_then(|status| status.disk_free) { ", " (bytes(free)) " free" }
            }
            td { @if let Some(switch) = &switch { (viewer.button(switch)) } }
        }
    }
}

//! The page Sites: a few figures, what needs a person, the map, and the state of each site.

use std::collections::BTreeMap;

use gundb_core::health::{Check, Status};
use maud::{Markup, html};

use crate::web::form::{address, field, filled};
use crate::web::overview::Part;
use crate::web::pages::figures::figures;
use crate::web::paging::Paging;
use crate::web::parts::map::{Node, map};
use crate::web::parts::table::{Column, table};
use crate::web::parts::{EXCLAMATION, MAGNIFIER, empty, link_button, search};
use crate::web::section::Section;
use crate::web::site_state::{OtherSite, State};
use crate::web::text::{bytes, count, message, name, number};
use crate::web::viewer::Viewer;

/// Maximum problems on the first page, and on a page of problems alone.
const PROBLEMS_FIRST: usize = 4;
const PROBLEMS_MAX: usize = 25;
/// Maximum sites on one page, and the number from which they can be searched.
const SITES_MAX: usize = 25;
const SEARCHED_FROM: usize = 12;

pub fn page(viewer: &Viewer, query: &str) -> Markup {
    let sites = viewer.other_sites();
    let is_list = ["state", "name", "page"].iter().any(|name| field(query, name).is_some());
    html! {
        div #live {
            @if field(query, "problems").is_some() { (all_problems(viewer, query)) }
            @else if is_list { (viewer.age.heading("All sites", false)) (list(viewer, &sites, query)) }
            @else {
                (summary(viewer, &sites))
                @if sites.len() >= SEARCHED_FROM { h2 { "All sites" } }
                (list(viewer, &sites, query))
            }
        }
    }
}

fn heading(viewer: &Viewer, sites: &[OtherSite]) -> Markup {
    let problems = viewer.summary.problems.len() as u64;
    let text = match problems {
        0 if sites.iter().any(|site| site.state == State::Unknown) => "No problem is known".to_owned(),
        0 => "No problems".to_owned(),
        1 => "1 problem needs attention".to_owned(),
        _ => format!("{} need attention", count(problems, "problem")),
    };
    viewer.age.heading(&text, problems == 0)
}

fn summary(viewer: &Viewer, sites: &[OtherSite]) -> Markup {
    let problems = &viewer.summary.problems;
    // A transfer that is stuck is among the problems.
    let transfers = viewer.overview().check(Check::Transfers);
    let transfers =
        transfers.filter(|finding| finding.status == Status::Ok && finding.figures.get("transfers") > Some(&0));
    html! {
        (heading(viewer, sites))
        (figures(viewer, sites))
        @if let Some(transfers) = transfers { p.lead { (message(&transfers.message, usize::MAX)) } }
        div.stack { @for problem in problems.iter().take(PROBLEMS_FIRST) { (viewer.problem(problem, None)) } }
        @if problems.len() > PROBLEMS_FIRST {
            p.paging {
                span { (PROBLEMS_FIRST) " of " (count(problems.len() as u64, "problem")) }
                (link_button("Show all", "/?problems=1"))
            }
        }
        @if !sites.is_empty() { (map(&viewer.overview().name, tree(sites))) }
    }
}

fn all_problems(viewer: &Viewer, query: &str) -> Markup {
    let problems = &viewer.summary.problems;
    let paging = Paging::named("problems", query, problems.len(), PROBLEMS_MAX);
    html! {
        (heading(viewer, &viewer.other_sites()))
        div.stack { @for problem in paging.entries(problems) { (viewer.problem(problem, None)) } }
        (paging.links())
    }
}

/// Returns the peers, each with the sites behind it. A site to which no peer leads stands beside the peers.
fn tree<'a>(sites: &[OtherSite<'a>]) -> Vec<Node<'a>> {
    let node =
        |site: &OtherSite<'a>| Node { tone: site.tone, name: site.name, address: site.address(), behind: Vec::new() };
    let (peers, others): (Vec<&OtherSite>, Vec<_>) = sites.iter().partition(|site| site.peer.is_some());
    let own_names = peers.iter().map(|peer| peer.status.map_or(peer.name, |status| &status.name));
    let numbers: BTreeMap<&str, usize> = own_names.zip(0..).collect();
    let hubs: BTreeMap<&str, &str> = others.iter().filter_map(|site| Some((site.name, site.hub()?))).collect();
    let mut nodes: Vec<Node> = peers.into_iter().map(node).collect();
    for site in others {
        // Old reports may form a circle.
        let mut way = std::iter::successors(site.hub(), |hub| hubs.get(hub).copied()).take(hubs.len());
        match way.find_map(|hub| numbers.get(hub)).and_then(|number| nodes.get_mut(*number)) {
            Some(peer) => peer.behind.push(node(site)),
            None => nodes.push(node(site)),
        }
    }
    nodes
}

fn list(viewer: &Viewer, sites: &[OtherSite], query: &str) -> Markup {
    let (state, part) = (filled(query, "state"), filled(query, "name").unwrap_or_default());
    let is_chosen = |site: &&OtherSite| {
        state.as_ref().is_none_or(|state| site.state.word() == state)
            && site.name.to_lowercase().contains(&part.to_lowercase())
    };
    let chosen: Vec<OtherSite> = sites.iter().filter(is_chosen).copied().collect();
    let paging = Paging::of(query, chosen.len(), SITES_MAX);
    html! {
        @if !viewer.overview().has(Part::Peers) {
            (empty(EXCLAMATION, "The peers are unknown", html! { "They cannot be read now." }))
        } @else if sites.is_empty() {
            (empty(Section::Sites.icon(), "This site has no peers yet", html! {
                a href="/invite" { "Invite a device" } ", or add a peer: " code { "gundb peer add NAME URL" }
            }))
        } @else {
            @if sites.len() >= SEARCHED_FROM || chosen.len() < sites.len() {
                div.tools { (states(sites, state.as_deref())) (search("name", "Name", &part)) }
            }
            @if chosen.is_empty() { (empty(MAGNIFIER, "No site matches", html! {})) } @else { (rows(viewer, paging.entries(&chosen))) }
            (paging.links())
        }
    }
}

/// Shows a link for each state, with the number of its sites.
fn states(sites: &[OtherSite], chosen: Option<&str>) -> Markup {
    let mut counts: BTreeMap<State, u64> = BTreeMap::new();
    sites.iter().for_each(|site| *counts.entry(site.state).or_default() += 1);
    let link = |state: Option<&str>, sites: u64| {
        html! {
            a href=(address("/", &[("state", state.unwrap_or_default())])) aria-current=[(state == chosen).then_some("true")] {
                (state.unwrap_or("All")) " " b { (number(sites)) }
            }
        }
    };
    html! { p.tabs { (link(None, sites.len() as u64)) @for (state, sites) in counts { (link(Some(state.word()), sites)) } } }
}

/// Shows sites as a table.
pub fn rows(viewer: &Viewer, sites: &[OtherSite]) -> Markup {
    let columns = [
        Column::Text("Site"),
        Column::State("State"),
        Column::MinorText("Link"),
        Column::Figure("To send"),
        Column::MinorFigure("To receive"),
        Column::Text("Last contact"),
        Column::MinorText("Version"),
        Column::MinorFigure("Free disk"),
    ];
    let row = |site: &OtherSite| {
        let [to_send, to_receive] = site.lags();
        let software = site.status.and_then(|status| status.software.as_deref());
        let version =
            software.map(|software| software.trim_start_matches("gundb ").split(' ').next().unwrap_or_default());
        let disk_free = site.status.and_then(|status| status.disk_free).map(bytes);
        vec![
            site.link(),
            site.pill(),
            site.route(),
            to_send,
            to_receive,
            site.last_contact(viewer.overview().now_ms),
            version.map(name).unwrap_or_default(),
            html! { (disk_free.unwrap_or_default()) },
        ]
    };
    table(&columns, sites.iter().map(row))
}

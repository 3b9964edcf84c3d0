//! The page Sites: what needs a person, and the state of each site.

use maud::{Markup, html};

use crate::site::PeerStatus;
use crate::web::action::Action;
use crate::web::layout::Viewer;
use crate::web::overview::Part;
use crate::web::pages::picture::picture;
use crate::web::paging::Paging;
use crate::web::text::{age, count, name, number, sentence};
use crate::web::trouble::{Condition, Mark, Trouble, condition, troubles};

/// Maximum troubles and sites on one page.
const TROUBLES_MAX: usize = 25;
const SITES_MAX: usize = 40;

pub fn page(viewer: &Viewer, query: &str) -> Markup {
    html! { div #live { (content(viewer, query)) } }
}

fn content(viewer: &Viewer, query: &str) -> Markup {
    let overview = &viewer.overview;
    let mut sites: Vec<(Condition, &PeerStatus)> =
        overview.peers.iter().map(|peer| (condition(peer, overview.now_ms), peer)).collect();
    sites.sort_by_key(|(condition, peer)| (condition.mark, &peer.name));
    let paging = Paging::of(query, sites.len(), SITES_MAX);
    html! {
        @if paging.is_first() { (summary(viewer, &sites)) }
        @else { h1 { "Sites" } }
        h2 { "Peers" }
        @if !overview.has(Part::Peers) {
            p { "Unknown, because they cannot be read." }
        } @else if sites.is_empty() {
            p { "This site has no peers. To add one: " code { "gundb peer add NAME URL" } }
        } @else {
            table.sites {
                thead {
                    tr { th { "Site" } th { "State" } th { "To send" } th { "To receive" } th { "Last contact" } th { "Reason" } th { "Pause" } }
                }
                tbody { @for (condition, peer) in paging.entries(&sites) { (row(viewer, condition, peer)) } }
            }
            (paging.links("/", ""))
        }
        @if paging.is_first() { (others(&overview.others)) }
    }
}

/// Shows what needs a person, and counts the rest.
fn summary(viewer: &Viewer, sites: &[(Condition, &PeerStatus)]) -> Markup {
    let overview = &viewer.overview;
    let ring: Vec<_> = sites.iter().map(|(condition, peer)| (condition.mark, peer.name.as_str())).collect();
    let troubles = troubles(overview);
    let counted = |mark| sites.iter().filter(|(condition, _)| condition.mark == mark).count() as u64;
    let (well, unknown) = (counted(Mark::Well), counted(Mark::Unknown) + overview.others.len() as u64);
    let is = |count: u64| if count == 1 { " is " } else { " are " };
    html! {
        h1 {
            @match troubles.len() {
                0 => "Nothing needs a look",
                1 => "1 thing needs a look",
                found => { (number(found as u64)) " things need a look" },
            }
        }
        @for trouble in troubles.iter().take(TROUBLES_MAX) { (shown(viewer, trouble)) }
        @if troubles.len() > TROUBLES_MAX {
            p { "These are the first " (TROUBLES_MAX) " of " (number(troubles.len() as u64)) "." }
        }
        @if well > 0 { p { (mark(Mark::Well)) (count(well, "site")) (is(well)) "well." } }
        @if unknown > 0 { p { (mark(Mark::Unknown)) "The state of " (count(unknown, "site")) (is(unknown)) "unknown." } }
        @if !ring.is_empty() { (picture(&overview.name, &ring)) }
    }
}

fn mark(mark: Mark) -> Markup {
    html! { span class={ "mark " (mark.class()) } aria-hidden="true" { (mark.shown().0) } " " }
}

fn shown(viewer: &Viewer, trouble: &Trouble) -> Markup {
    html! {
        section class={ "trouble " (trouble.mark.class()) } {
            h2 {
                (mark(trouble.mark))
                @if let Some(site) = &trouble.site { (name(site)) ": " }
                (sentence(&trouble.what))
            }
            p.facts {
                (trouble.mark.shown().1)
                @if let Some(since_ms) = trouble.since_ms { ", for " (age(viewer.overview.now_ms, since_ms)) }
            }
            @if let Some(why) = &trouble.why { p { "Reason: " (sentence(why)) } }
            @if let Some(what_to_do) = &trouble.what_to_do { p { "What to do: " (sentence(what_to_do)) } }
            @if let Some(remedy) = &trouble.remedy { p { (viewer.button(remedy)) } }
        }
    }
}

fn row(viewer: &Viewer, condition: &Condition, peer: &PeerStatus) -> Markup {
    let (now_ms, named) = (viewer.overview.now_ms, peer.name.clone());
    let switch = if peer.is_paused { Action::Resume { peer: named } } else { Action::Pause { peer: named } };
    let lag = |known: Option<u64>, max: Option<u64>| match (known, max) {
        (Some(events), _) => number(events),
        (None, _) if peer.is_synced == Some(true) => "0".to_owned(),
        (None, Some(0)) => "0".to_owned(),
        (None, Some(max)) => format!("up to {}", number(max)),
        (None, None) => "unknown".to_owned(),
    };
    html! {
        tr {
            th scope="row" { (name(&peer.name)) }
            td { (mark(condition.mark)) (condition.what) }
            td { (lag(peer.to_send, peer.to_send_max)) }
            td { (lag(peer.to_receive, None)) }
            td { @match peer.contact_ms { Some(at) => { (age(now_ms, at)) " ago" }, None => "unknown" } }
            td { @if let Some(why) = &condition.why { (sentence(why)) } }
            td { @if peer.is_paused || peer.is_dialled { (viewer.button(&switch)) } }
        }
    }
}

/// Shows the sites that are no peers.
fn others(others: &[String]) -> Markup {
    html! {
        @if !others.is_empty() {
            h2 { "Other sites" }
            p { "These are known by their events. They are no peers of this site, so their state is unknown." }
            ul.names { @for other in others.iter().take(SITES_MAX) { li { (name(other)) } } }
            @if others.len() > SITES_MAX { p { "These are the first " (SITES_MAX) " of " (number(others.len() as u64)) "." } }
        }
    }
}

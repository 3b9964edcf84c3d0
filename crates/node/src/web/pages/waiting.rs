//! The page Waiting: what waits or was refused, why, and what stands behind it.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::{Lane, SiteId, StreamId};
use maud::{Markup, html};

use crate::web::form::{encoded, filled};
use crate::web::layout::Viewer;
use crate::web::overview::{Part, Waiting};
use crate::web::paging::Paging;
use crate::web::problem::{Severity, kind_of, remedy};
use crate::web::text::{age, name, number, plain, sentence};

/// Maximum entries on one page.
const ENTRIES_MAX: usize = 50;

/// The transactions that wait for an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Behind {
    /// Exactly these transactions.
    Exactly(u64),
    /// These transactions, and perhaps others that depend on it.
    AtLeast(u64),
}

pub fn page(viewer: &Viewer, query: &str) -> Markup {
    html! { div #live { (content(viewer, query)) } }
}

fn content(viewer: &Viewer, query: &str) -> Markup {
    let overview = &viewer.overview;
    let [kind, site] = ["kind", "site"].map(|name| filled(query, name));
    let all = ordered(&overview.waiting);
    let is_chosen = |one: &Waiting| {
        kind.as_ref().is_none_or(|kind| one.pending.kind == *kind)
            && site.as_ref().is_none_or(|site| one.site.as_ref() == Some(site))
    };
    let chosen: Vec<&(&Waiting, Behind)> = all.iter().filter(|(one, _)| is_chosen(one)).collect();
    let paging = Paging::of(query, chosen.len(), ENTRIES_MAX);
    let rest = [("kind", &kind), ("site", &site)];
    let rest = rest
        .map(|(name, value)| value.as_ref().map_or_else(String::new, |value| format!("{name}={}&", encoded(value))));
    let heading = match all.len() as u64 {
        _ if !overview.has(Part::Pending) => "It is unknown what waits".to_owned(),
        0 => "Nothing waits".to_owned(),
        entries => format!("Waiting: {}", number(entries)),
    };
    html! {
        (viewer.age.heading(&heading, all.is_empty()))
        // Without the right to read the site's health, a role sees only what concerns its own streams.
        @if !overview.has(Part::Health) { p { "Only what you may read is shown." } }
        @if !overview.has(Part::Pending) {
            p { "It cannot be read now. The page " a href="/" { "Sites" } " says why." }
        } @else if all.is_empty() {
            @if !viewer.age.is_old() { p { "Every event that has arrived was applied." } }
        } @else {
            (filter(&overview.waiting, kind.as_deref(), site.as_deref()))
            @if chosen.is_empty() { p { "No entry matches this selection." } }
            @for (one, behind) in paging.entries(&chosen) { (entry(viewer, one, *behind)) }
            (paging.links("/waiting", &rest.concat()))
        }
    }
}

/// Returns all entries, the worst and oldest first, each with what waits for it.
fn ordered(waiting: &[Waiting]) -> Vec<(&Waiting, Behind)> {
    // A transaction certainly waits for an earlier one of its lane. What else it depends on is not known here.
    let mut lanes: BTreeMap<(SiteId, StreamId, Lane), Vec<(u64, bool)>> = BTreeMap::new();
    for one in waiting {
        if let Some(dot) = one.pending.dot {
            lanes.entry((dot.site, dot.stream, dot.lane)).or_default().push((dot.seq, one.pending.kind == "behind"));
        }
    }
    lanes.values_mut().for_each(|lane| lane.sort_unstable());
    let followers = |one: &Waiting| -> u64 {
        let dot = one.pending.dot.filter(|_| one.pending.kind != "behind");
        let lane = dot.and_then(|dot| Some((dot.seq, lanes.get(&(dot.site, dot.stream, dot.lane))?)));
        lane.map_or(0, |(seq, lane)| {
            let later = lane.iter().skip_while(|(other, _)| *other <= seq);
            later.take_while(|(_, is_behind)| *is_behind).count() as u64
        })
    };
    let counted: Vec<(&Waiting, u64)> = waiting.iter().map(|one| (one, followers(one))).collect();
    let behind = waiting.iter().filter(|one| one.pending.kind == "behind").count() as u64;
    let is_complete = counted.iter().map(|(_, followers)| followers).sum::<u64>() == behind;
    let exactness = |count| if is_complete { Behind::Exactly(count) } else { Behind::AtLeast(count) };
    let mut all: Vec<(&Waiting, Behind)> = counted.into_iter().map(|(one, count)| (one, exactness(count))).collect();
    all.sort_by_key(|(one, _)| (kind_of(&one.pending.kind).0, one.pending.since_ms.unwrap_or(u64::MAX)));
    all
}

fn filter(waiting: &[Waiting], kind: Option<&str>, site: Option<&str>) -> Markup {
    let kinds: BTreeSet<&str> = waiting.iter().map(|one| one.pending.kind.as_str()).collect();
    let sites: BTreeSet<&str> = waiting.iter().filter_map(|one| one.site.as_deref()).collect();
    let options = |all: BTreeSet<&str>, chosen: Option<&str>| {
        html! {
            option value="" { "all" }
            @for one in all { option value=(one) selected[chosen == Some(one)] { (plain(one)) } }
        }
    };
    html! {
        form.filter action="/waiting" {
            label { "Kind " select name="kind" { (options(kinds, kind)) } }
            " " label { "Site " select name="site" { (options(sites, site)) } }
            " " button { "Show" }
        }
    }
}

fn entry(viewer: &Viewer, waiting: &Waiting, behind: Behind) -> Markup {
    let pending = &waiting.pending;
    let (mark, noun, state, what_to_do) = kind_of(&pending.kind);
    html! {
        section class={ "trouble " (mark.class()) } {
            h2 {
                span class={ "mark " (mark.class()) } aria-hidden="true" { (mark.shown().0) } " "
                @if let Some(site) = &waiting.site { (name(site)) ": " }
                (noun) " " (state)
            }
            p.facts {
                "kind " (name(&pending.kind))
                @if let Some(stream) = &waiting.stream { ", stream " (name(stream)) }
                @if let Some(view) = &pending.view { ", view " (name(view)) }
                @if let Some(key) = &pending.key { ", key " (name(key)) }
                @if let Some(since_ms) = pending.since_ms { ", for " (age(viewer.overview.now_ms, since_ms)) }
            }
            p { "Reason: " (sentence(&pending.reason)) }
            @if mark != Severity::Unknown {
                p {
                    @match behind {
                        Behind::Exactly(0) => "Nothing else waits for it.",
                        Behind::Exactly(count) => { (transactions(count)) " for it." },
                        Behind::AtLeast(0) => "It is not known what else waits for it.",
                        Behind::AtLeast(count) => { "At least " (transactions(count)) " for it." },
                    }
                }
            }
            p { "What to do: " (what_to_do) }
            @if let Some(remedy) = remedy(waiting) { p { (viewer.button(&remedy)) } }
        }
    }
}

fn transactions(count: u64) -> String {
    format!("{} {}", number(count), if count == 1 { "transaction waits" } else { "transactions wait" })
}

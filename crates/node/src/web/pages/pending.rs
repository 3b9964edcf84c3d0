//! The page Pending: what waits or was refused, why, and what stands behind it.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::{Lane, SiteId, StreamId};
use maud::{Markup, html};

use crate::web::form::filled;
use crate::web::overview::{Part, Waiting};
use crate::web::pages::{event_address, short};
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{EXCLAMATION, MAGNIFIER, empty, faint, pill};
use crate::web::problem::pending::Kind;
use crate::web::section::Section;
use crate::web::text::{age, brief, capitalized, count, name, number, plain};
use crate::web::viewer::Viewer;

/// Maximum entries on one page.
const ENTRIES_MAX: usize = 20;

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
    let overview = viewer.overview();
    let [kind, site, view] = ["kind", "site", "view"].map(|name| filled(query, name));
    let entries: Vec<&Waiting> = overview.entries().collect();
    let is_chosen = |one: &Waiting| {
        kind.as_ref().is_none_or(|kind| one.pending.kind == *kind)
            && (site.is_none() || one.site == site)
            && (view.is_none() || one.pending.view == view)
    };
    let mut chosen = ordered(&entries);
    chosen.retain(|(one, _)| is_chosen(one));
    let paging = Paging::of(query, chosen.len(), ENTRIES_MAX);
    let is_hidden = !overview.has(Part::Pending) || entries.len() < overview.waiting.len();
    // Without the right to read the site's health, a role sees only what concerns its own streams.
    let is_partial = is_hidden || !overview.has(Part::Health);
    let lacks_rights = overview.unreadable.iter().any(|part| part.error.sqlstate.as_deref() == Some("42501"));
    let heading = match entries.len() as u64 {
        0 if is_partial => "Pending events are unknown".to_owned(),
        0 => "Nothing is pending".to_owned(),
        entries if is_partial => format!("At least {}", count(entries, "pending event")),
        entries => count(entries, "pending event"),
    };
    let columns = [
        Column::Text("Stream or view"),
        Column::State("State"),
        Column::Text("Site"),
        Column::Text("Key"),
        Column::Prose("Reason"),
        Column::Text("Event"),
        Column::Text("Age"),
        Column::Figure("Holds up"),
    ];
    html! {
        (viewer.age.heading(&heading, entries.is_empty()))
        p.lead { "An event is pending if this site cannot apply it yet. Nothing is lost meanwhile." }
        (viewer.problems_of(Section::Pending))
        @if is_hidden || is_partial && !lacks_rights { (empty(EXCLAMATION, "A part cannot be read now", html! { "The page " a href="/" { "Sites" } " says why." })) }
        @else if is_partial { (empty(EXCLAMATION, "You see only what concerns your role", html! { "Members of pg_monitor see everything." })) }
        @else if entries.is_empty() && !viewer.age.is_old() { (empty(Section::Pending.icon(), "No event waits", html! { "Every event that has arrived was applied." })) }
        @if !entries.is_empty() {
            (filter(&entries, kind.as_deref(), site.as_deref()))
            @if chosen.is_empty() { (empty(MAGNIFIER, "No event matches", html! {})) }
            @else { (table(&columns, paging.entries(&chosen).iter().map(|(one, behind)| row(one, *behind, overview.now_ms)))) }
            (paging.links())
        }
    }
}

/// Returns all entries, the worst and oldest first, each with what waits for it.
fn ordered<'a>(waiting: &[&'a Waiting]) -> Vec<(&'a Waiting, Behind)> {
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
            let later = lane.iter().skip(lane.partition_point(|(other, _)| *other <= seq));
            later.take_while(|(_, is_behind)| *is_behind).count() as u64
        })
    };
    let counted: Vec<(&Waiting, u64)> = waiting.iter().map(|one| (*one, followers(one))).collect();
    let behind = waiting.iter().filter(|one| one.pending.kind == "behind").count() as u64;
    let is_complete = counted.iter().map(|(_, followers)| followers).sum::<u64>() == behind;
    let exactness = |count| if is_complete { Behind::Exactly(count) } else { Behind::AtLeast(count) };
    let mut all: Vec<(&Waiting, Behind)> = counted.into_iter().map(|(one, count)| (one, exactness(count))).collect();
    all.sort_by_key(|(one, _)| (Kind::of(&one.pending.kind).tone, one.pending.since_ms.unwrap_or(u64::MAX)));
    all
}

fn filter(waiting: &[&Waiting], kind: Option<&str>, site: Option<&str>) -> Markup {
    let kinds: BTreeSet<&str> = waiting.iter().map(|one| one.pending.kind.as_str()).collect();
    let sites: BTreeSet<&str> = waiting.iter().filter_map(|one| one.site.as_deref()).collect();
    html! {
        form.search.tools {
            select name="kind" aria-label="State" {
                option value="" { "All states" }
                @for one in kinds { option value=(one) selected[kind == Some(one)] { (Kind::of(one).word) } }
            }
            select name="site" aria-label="Site" {
                option value="" { "All sites" }
                @for one in sites { option value=(one) selected[site == Some(one)] { (plain(one)) } }
            }
            button { "Search" }
        }
    }
}

fn row(waiting: &Waiting, behind: Behind, now_ms: u64) -> Vec<Markup> {
    let (pending, kind) = (&waiting.pending, Kind::of(&waiting.pending.kind));
    // Only the events that a view lacks are in their stream already.
    let stored = pending.id.zip(waiting.stream.as_deref()).filter(|_| pending.view.is_some());
    vec![
        pending.view.as_deref().or(waiting.stream.as_deref()).map_or_else(|| faint("unknown"), name),
        pill(kind.tone, kind.word),
        waiting.site.as_deref().map(name).unwrap_or_default(),
        pending.key.as_deref().map(name).unwrap_or_default(),
        brief(&capitalized(&pending.reason)),
        html! { @if let Some((id, stream)) = stored { a href=(event_address(stream, id)) { code { (short(id)) } } } },
        html! { (pending.since_ms.map(|since_ms| age(now_ms, since_ms)).unwrap_or_default()) },
        match behind {
            _ if pending.kind == "behind" => html! {},
            Behind::Exactly(0) => html! {},
            Behind::Exactly(count) => html! { (number(count)) },
            Behind::AtLeast(0) => faint("unknown"),
            Behind::AtLeast(count) => html! { "at least " (number(count)) },
        },
    ]
}

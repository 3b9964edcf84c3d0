//! The page Forgetting: the way to a dry run, and all orders with their progress.

use std::collections::BTreeMap;

use maud::{Markup, html};

use crate::error::Result;
use crate::site::admin::{Admission, OrderSummary};
use crate::site::inspect::Inspect;
use crate::web::overview::Overview;
use crate::web::pages::{short, stream_link};
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{Tone, accent_pill, bar, empty, faint, pill, readable};
use crate::web::section::Section;
use crate::web::text::{ago, count, name, number};
use crate::web::viewer::Viewer;

/// Maximum orders on one page.
const ORDERS_MAX: usize = 20;

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    Ok(html! {
        h1 { "Forgetting" }
        p.lead { "One order removes a person's data at all sites and devices." }
        (viewer.problems_of(Section::Forgetting))
        div.card.settings {
            section {
                div { h3 { "Forget a person" } p { "Enter the key of their events or rows. The dry run changes nothing." } }
                form.search action="/forget" {
                    input name="key" aria-label="Key" placeholder="Key" required autocomplete="off";
                    button.primary { "Dry run" }
                }
            }
        }
        h2 { "Orders" }
        (readable(site.order_summaries(), |all| orders(viewer, site, &all, query))?)
    })
}

/// Returns the state of an order as a whole, from the number of sites in each state.
pub fn overall(states: &BTreeMap<String, u64>) -> (Tone, &'static str) {
    let has = |state: &str| states.contains_key(state);
    match () {
        () if has("unmatched") => (Tone::Warning, "No event had the key"),
        () if has("stopped") => (Tone::Warning, "Stopped"),
        () if has("restored") => (Tone::Neutral, "Restored"),
        () if has("open") => (Tone::Neutral, "Under way"),
        () if has("hidden") => (Tone::Neutral, "Hidden"),
        () if has("retired") => (Tone::Warning, "Not at retired sites"),
        () if has("destroyed") && states.len() == 1 => (Tone::Ok, "Destroyed"),
        () => (Tone::Unknown, "Unknown"),
    }
}

/// Returns true if an order waits for other sites, and this device cannot send it.
pub fn stays_here(order: &OrderSummary, overview: &Overview, admissions: &[Admission]) -> bool {
    order.ordered_by == overview.name
        && order.states.contains_key("open")
        && !order.states.contains_key("restored")
        && order.stream.as_ref().is_some_and(|stream| overview.may_not_send(admissions, stream))
}

pub fn state_pill(states: &BTreeMap<String, u64>, stays_here: bool) -> Markup {
    match overall(states) {
        (Tone::Neutral, _) if stays_here => pill(Tone::Warning, "Only at this device"),
        (Tone::Neutral, word) if !states.contains_key("restored") => accent_pill("◐", word),
        (tone, word) => pill(tone, word),
    }
}

/// Shows how many sites have destroyed the content, and how many hide it.
pub fn progress(states: &BTreeMap<String, u64>) -> Markup {
    if states.contains_key("restored") {
        return faint("The content was appended again");
    }
    let [done, hidden] = ["destroyed", "hidden"].map(|state| states.get(state).copied().unwrap_or(0));
    let all = states.values().sum();
    html! {
        (bar(if done == all { Tone::Ok } else { Tone::Neutral }, [done, done + hidden], all))
        @if done > 0 || hidden == 0 { "Destroyed at " (number(done)) @if hidden > 0 { ", hidden at " (number(hidden)) } }
        @else { "Hidden at " (number(hidden)) }
        " of " (count(all, "site"))
    }
}

/// Shows the stream of an order, and counts the other orders of its call.
pub fn reach(order: &OrderSummary) -> Markup {
    html! {
        (order.stream.as_deref().map(stream_link).unwrap_or_default())
        @if !order.parts.is_empty() { " " (faint(&format!("+ {}", count(order.parts.len() as u64, "other key")))) }
    }
}

fn orders(viewer: &Viewer, site: &dyn Inspect, all: &[OrderSummary], query: &str) -> Markup {
    let paging = Paging::of(query, all.len(), ORDERS_MAX);
    let columns = [
        Column::Text("Order for"),
        Column::State("State"),
        Column::Prose("Progress"),
        Column::Text("Stream"),
        Column::Text("Given"),
        Column::MinorText("At site"),
    ];
    let admissions = site.admissions().unwrap_or_default();
    let row = |order: &OrderSummary| {
        vec![
            html! { a href={ "/order?id=" (order.id) } { @if let Some(key) = &order.key { (name(key)) } @else { code { (short(order.id)) } } } },
            state_pill(&order.states, stays_here(order, viewer.overview(), &admissions)),
            progress(&order.states),
            reach(order),
            html! { (ago(viewer.overview().now_ms, order.ordered_ms)) },
            name(&order.ordered_by),
        ]
    };
    let whose = html! { "Each order appears here with the state of every site, if your role may see it." };
    html! {
        @if all.is_empty() { (empty(Section::Forgetting.icon(), "No orders", whose)) }
        @else { (table(&columns, paging.entries(all).iter().map(row))) (paging.links()) }
    }
}

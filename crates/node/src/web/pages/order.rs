//! The page of an order to forget, with the state of each site, and its receipt.
//!
//! Invariant: the receipt has no key, so that it can be filed.

use std::collections::BTreeMap;

use maud::{Markup, html};
use uuid::Uuid;

use crate::error::Result;
use crate::site::admin::OrderSummary;
use crate::site::inspect::Inspect;
use crate::web::action::Action;
use crate::web::pages::event::is_named;
use crate::web::pages::forgetting::{overall, progress, reach, state_pill};
use crate::web::pages::{id_in, texts, time};
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{Tone, accent_pill, copyable, crumbs, facts, faint, link_button, notice, pill, setting};
use crate::web::section::Section;
use crate::web::text::{capitalized, count, list, name, number, parse_moment, sentence, short_name};
use crate::web::viewer::Viewer;

/// Maximum sites on one page of an order. The receipt has all.
const SITES_MAX: usize = 10;

/// An order with all that its call has caused.
struct Order {
    id: Uuid,
    summary: Option<OrderSummary>,
    /// The rows of `gundb.forget_receipt`, the sites that are furthest behind first.
    lines: Vec<[String; 5]>,
    /// Number of sites by state.
    states: BTreeMap<String, u64>,
}

impl Order {
    fn read(site: &dyn Inspect, query: &str) -> Result<Order> {
        let asked = id_in(query)?;
        // Only the id of a call's first order stands for all of them.
        let summary =
            site.order_summaries()?.into_iter().find(|order| order.id == asked || order.parts.contains(&asked));
        let id = summary.as_ref().map_or(asked, |order| order.id);
        let (mut lines, mut states) = (texts::<5>(site.forgetting().receipt(id)?), BTreeMap::new());
        lines.sort_by_key(|[_, state, ..]| tone_of(state));
        lines.iter().for_each(|[_, state, ..]| *states.entry(state.clone()).or_default() += 1);
        Ok(Order { id, summary, lines, states })
    }

    fn fact(&self, show: impl FnOnce(&OrderSummary) -> Markup) -> Markup {
        self.summary.as_ref().map(show).unwrap_or_default()
    }

    /// Returns the facts that say nothing about the person.
    fn facts(&self) -> [(&'static str, Markup); 4] {
        let kept = |order: &OrderSummary| match order.keep.is_empty() {
            true => faint("nothing"),
            false => list(&Vec::from_iter(order.keep.iter().map(String::as_str).filter(|path| is_named(path))), 50),
        };
        [
            ("Given", self.fact(|order| time(order.ordered_ms))),
            ("At site", self.fact(|order| short_name(&order.ordered_by))),
            ("Kept", self.fact(kept)),
            ("Sites done", progress(&self.states)),
        ]
    }
}

fn tone_of(state: &str) -> Tone {
    match state {
        "destroyed" => Tone::Ok,
        "hidden" => Tone::Neutral,
        "open" | "stopped" | "unmatched" | "retired" => Tone::Warning,
        _ => Tone::Unknown,
    }
}

fn sites(lines: &[[String; 5]]) -> Markup {
    let columns = [
        Column::Text("Site"),
        Column::State("State"),
        Column::Figure("Events"),
        Column::Text("Destroyed"),
        Column::Prose("Reason"),
    ];
    let row = |[site, state, events, destroyed, reason]: &[String; 5]| {
        vec![
            name(site),
            if state == "hidden" { accent_pill("◐", "Hidden") } else { pill(tone_of(state), &capitalized(state)) },
            html! { (events.parse().map(number).unwrap_or_default()) },
            parse_moment(destroyed).map(time).unwrap_or_default(),
            html! { @if !reason.is_empty() { (sentence(&capitalized(reason))) } },
        ]
    };
    table(&columns, lines.iter().map(row))
}

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let order = Order::read(site, query)?;
    let (id, overview) = (order.id, viewer.overview());
    let paging = Paging::of(query, order.lines.len(), SITES_MAX);
    // Another site may have this one's name.
    let is_here = |states: &[&str]| {
        order.lines.iter().any(|[site, state, ..]| *site == overview.name && states.contains(&state.as_str()))
    };
    let advice = overview.check("forgotten").and_then(|finding| finding.what_to_do.as_deref());
    let mut ids = order.summary.iter().flat_map(|order| &order.parts).chain([&id]);
    let is_named_by_health = advice.is_some_and(|advice| ids.any(|id| advice.contains(&id.to_string())));
    let subject = [
        ("Key", order.fact(|order| order.key.as_deref().map(name).unwrap_or_default())),
        ("Stream", order.fact(reach)),
    ];
    Ok(html! {
        (crumbs(&[("/forgetting", html! { "Forgetting" })]))
        h1 { "Order to forget " (order.fact(|order| order.key.as_deref().map(short_name).unwrap_or_default())) " " (state_pill(&order.states)) }
        @if is_named_by_health { (viewer.problems_of(Section::Forgetting)) }
        (facts(subject.into_iter().chain(order.facts())))
        div.long { (facts([("Id, for your records", copyable(&id.to_string()))])) }
        h2 { "Sites " small { "As of each site's last acknowledgement" } }
        (sites(paging.entries(&order.lines)))
        (paging.links())
        h2 { "Manage" }
        div.card.settings {
            (setting("Receipt", "A page to print, without the key.", link_button("Show receipt", &format!("/receipt?id={id}"))))
            @if is_here(&["stopped", "unmatched"]) || is_named_by_health {
                (setting("The order is right", "This site then destroys the content.", viewer.button(&Action::ApproveForgetting { id })))
            }
            @if is_here(&["open", "hidden", "stopped"]) {
                (setting("The order may be wrong", "Until this site destroys the content, it can bring it back for all sites.", html! {
                    @if !is_here(&["stopped"]) { (viewer.button(&Action::StopForgetting { id })) }
                    (viewer.button(&Action::RestoreForgotten { id }))
                }))
            }
        }
    })
}

pub fn receipt(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let order = Order::read(site, query)?;
    let all = order.lines.len() as u64;
    let left = all - order.states.get("destroyed").copied().unwrap_or(0);
    let result = match overall(&order.states).0 {
        Tone::Ok => {
            let title = html! { "Every site that is listed has destroyed the content" };
            let limits =
                "Backups, sticks and free space on disks may still have it, until they are deleted or written anew.";
            notice(Tone::Ok, &title, &html! { p { (limits) } }, &html! {})
        }
        _ => {
            let body = html! { p { (number(left)) " of " (count(all, "site")) " cannot confirm that the content is destroyed." } };
            notice(Tone::Warning, &html! { "The order is not complete" }, &body, &html! {})
        }
    };
    let printed = [
        ("Order", html! { code { (order.id) } }),
        ("Receipt made", html! { "at " (short_name(&viewer.overview().name)) ", " (time(site.now_ms()?)) }),
    ];
    let back = format!("/order?id={}", order.id);
    Ok(html! {
        (crumbs(&[("/forgetting", html! { "Forgetting" }), (&back, html! { "Order" })]))
        h1 { "Receipt for an order to forget" }
        p.tools { button #print type="button" { "Print" } noscript { "To print this page, use your browser's menu." } }
        (result)
        div.long { (facts(printed)) }
        (facts(order.facts()))
        (sites(&order.lines))
    })
}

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
use crate::web::pages::forgetting::{overall, progress, reach, restored_ms, state_pill};
use crate::web::pages::{id_in, texts, time};
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{
    Tone, accent_pill, copyable, crumbs, error_text, facts, faint, link_button, notice, pill, setting,
};
use crate::web::section::Section;
use crate::web::text::{capitalized, count, list, message, name, number, parse_moment, short_name};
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
    /// The time at which its content was restored, or the error that hides that.
    restored_ms: Result<Option<u64>>,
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
        let restored_ms = summary.as_ref().map_or(Ok(None), |order| restored_ms(site, order));
        Ok(Order { id, summary, lines, states, restored_ms })
    }

    fn is_restored(&self) -> bool {
        matches!(self.restored_ms, Ok(Some(_)))
    }

    /// Warns that the content is back, or that it may be.
    fn restoration(&self) -> Markup {
        match &self.restored_ms {
            Ok(None) => html! {},
            Ok(Some(at_ms)) => {
                let body = html! {
                    p { "It was appended again on " (time(*at_ms)) ", so this order is no proof that it is gone. The sites below destroy only the earlier copy." }
                };
                notice(Tone::Warning, &html! { "The content was restored" }, &body, &html! {})
            }
            Err(error) => notice(
                Tone::Unknown,
                &html! { "It is not known whether the content was restored" },
                &error_text(error),
                &html! {},
            ),
        }
    }

    fn fact(&self, show: impl FnOnce(&OrderSummary) -> Markup) -> Markup {
        self.summary.as_ref().map(show).unwrap_or_default()
    }

    /// Says how far the order has come.
    fn progress(&self) -> Markup {
        let having = |state: &str| self.states.get(state).copied().unwrap_or(0);
        let (destroyed, hidden, all) = (having("destroyed"), having("hidden"), count(self.lines.len() as u64, "site"));
        let open = self.lines.iter().filter(|[_, state, ..]| state == "open").map(|[site, ..]| site.as_str());
        html! {
            @if destroyed > 0 || hidden == 0 { "The content is destroyed at " (number(destroyed)) " of " (all) ". " }
            @if hidden > 0 { (number(hidden)) " of " (all) " hide the content, and will destroy it after their waiting time. " }
            @if having("open") > 0 { "The order waits for " (list(&Vec::from_iter(open), 3)) "." }
        }
    }

    /// Returns the facts that say nothing about the person.
    fn facts(&self) -> [(&'static str, Markup); 3] {
        let kept = |order: &OrderSummary| match order.keep.is_empty() {
            true => faint("none"),
            false => list(&Vec::from_iter(order.keep.iter().map(String::as_str).filter(|path| is_named(path))), 50),
        };
        [
            ("Given", self.fact(|order| time(order.ordered_ms))),
            ("Given at site", self.fact(|order| short_name(&order.ordered_by))),
            ("Fields kept", self.fact(kept)),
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

/// Shows the states of sites. `more` adds to the reason of a site that has not confirmed.
fn sites(lines: &[[String; 5]], more: impl Fn(&str) -> Markup) -> Markup {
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
            match state.as_str() {
                "hidden" => accent_pill("◐", "Hidden"),
                "open" => pill(Tone::Warning, "Not confirmed"),
                _ => pill(tone_of(state), &capitalized(state)),
            },
            html! { (events.parse().map(number).unwrap_or_default()) },
            parse_moment(destroyed).map(time).unwrap_or_default(),
            html! { @if !reason.is_empty() { (message(reason, 400)) } @if state == "open" { " " (more(site)) } },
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
        let is_own = |[site, state, ..]: &[String; 5]| *site == overview.name && states.contains(&state.as_str());
        order.lines.iter().any(is_own)
    };
    let advice = overview.check("forgotten").and_then(|finding| finding.what_to_do.as_deref());
    let mut ids = order.summary.iter().flat_map(|order| &order.parts).chain([&id]);
    let is_named_by_health = advice.is_some_and(|advice| ids.any(|id| advice.contains(&id.to_string())));
    let others = viewer.other_sites();
    let contact = |site: &str| match Vec::from_iter(others.iter().filter(|other| other.name == site))[..] {
        [other] => html! { span.soft { "Last contact: " (other.last_contact(overview.now_ms)) "." } },
        _ => html! {},
    };
    let subject = [
        ("Key", order.fact(|order| order.key.as_deref().map(name).unwrap_or_default())),
        ("Stream", order.fact(reach)),
    ];
    Ok(html! {
        (crumbs(&[("/forgetting", html! { "Forgetting" })]))
        h1 { "Order to forget " (order.fact(|order| order.key.as_deref().map(short_name).unwrap_or_default())) " " (state_pill(&order.states, &order.restored_ms)) }
        @if !order.is_restored() { p.lead { (order.progress()) } }
        (order.restoration())
        @if is_named_by_health { (viewer.problems_of(Section::Forgetting)) }
        (facts(subject.into_iter().chain(order.facts())))
        div.long { (facts([("Progress", progress(&order.states)), ("Id, for your records", copyable(&id.to_string()))])) }
        h2 { "Sites " small { "As of each site's last acknowledgement" } }
        (sites(paging.entries(&order.lines), contact))
        (paging.links())
        h2 { "Manage" }
        div.card.settings {
            (setting("Receipt", "A page to print, without the key.", link_button("Show receipt", &format!("/receipt?id={id}"))))
            @if is_here(&["stopped", "unmatched"]) || is_named_by_health {
                (setting("If the order is right", "This site then destroys the content.", viewer.button(&Action::ApproveForgetting { id })))
            }
            @if order.states.contains_key("open") {
                (setting("If a site is gone for good", "The order waits even for a revoked site, until you retire it.", link_button("Open Devices", "/devices")))
            }
            @if is_here(&["open", "hidden"]) && !is_here(&["stopped"]) && !order.is_restored() {
                (setting("If you are in doubt", "Keep this site from destroying the content until you decide.", viewer.button(&Action::StopForgetting { id })))
            }
            @if is_here(&["open", "hidden", "stopped"]) && !order.is_restored() {
                (setting("If the order is wrong", "This site still has the content, and brings it back for all sites.", viewer.button(&Action::RestoreForgotten { id })))
            }
        }
    })
}

pub fn receipt(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let order = Order::read(site, query)?;
    let result = match overall(&order.states).0 {
        Tone::Ok => {
            let title = html! { "Every site that is listed has destroyed the content" };
            let limits =
                "Backups, sticks and free space on disks may still have it, until they are deleted or written anew.";
            notice(Tone::Ok, &title, &html! { p { (limits) } }, &html! {})
        }
        _ => notice(
            Tone::Warning,
            &html! { "The order is not complete" },
            &html! { p { (order.progress()) } },
            &html! {},
        ),
    };
    let [given, given_at, kept] = order.facts();
    let printed = [
        ("Order", html! { code { (order.id) } }),
        kept,
        given,
        given_at,
        ("Receipt made", time(site.now_ms()?)),
        ("Made at site", short_name(&viewer.overview().name)),
    ];
    let back = format!("/order?id={}", order.id);
    Ok(html! {
        (crumbs(&[("/forgetting", html! { "Forgetting" }), (&back, html! { "Order" })]))
        h1 { "Receipt for an order to forget" }
        div.document {
            (order.restoration())
            @if !order.is_restored() { (result) }
            (facts(printed))
            (sites(&order.lines, |_| html! {}))
            p.soft {
                span { b { "Destroyed" } ": the site has removed the content from its database." }
                span { b { "Hidden" } ": readers no longer get it there, but it can still be restored." }
                span { b { "Not confirmed" } ": the site may still show it." }
            }
            p.buttons { button #print type="button" { "Print" } noscript { "To print this page, use your browser's menu." } }
        }
    })
}

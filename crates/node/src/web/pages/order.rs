//! The page of an order to forget, with the state of each site, and its receipt.
//!
//! Invariant: the receipt has no key, so that it can be filed.

use std::collections::BTreeMap;

use maud::{Markup, html};
use uuid::Uuid;

use crate::error::Result;
use crate::site::admin::{Admission, OrderSummary};
use crate::site::inspect::Inspect;
use crate::web::action::Action;
use crate::web::pages::event::is_named;
use crate::web::pages::forgetting::{overall, progress, reach, state_pill, stays_here};
use crate::web::pages::{id_in, short, texts, time};
use crate::web::paging::Paging;
use crate::web::parts::{Tone, accent_pill, copyable, crumbs, facts, faint, link_button, notice, pill, setting};
use crate::web::section::Section;
use crate::web::site_state::OtherSite;
use crate::web::text::{
    capitalized, count, list, message, name, natural_order, number, parse_moment, short_list, short_name,
};
use crate::web::viewer::Viewer;

/// Maximum sites on one page of an order. The receipt has all.
const SITES_MAX: usize = 12;

/// A row of `gundb.forget_receipt`: site, state, events, destroyed, reason, restored, UUID.
type Line = [String; 7];

/// An order with all that its call has caused.
struct Order {
    id: Uuid,
    summary: Option<OrderSummary>,
    /// The sites, those that are furthest behind first.
    lines: Vec<Line>,
    /// Number of sites by state.
    states: BTreeMap<String, u64>,
    /// The time at which its content was restored.
    restored_ms: Option<u64>,
    /// Empty if the role may not read them.
    admissions: Vec<Admission>,
    /// True if this device cannot send the order.
    stays_here: bool,
}

impl Order {
    fn read(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Order> {
        let asked = id_in(query)?;
        // Only the id of a call's first order stands for all of them.
        let summary =
            site.order_summaries()?.into_iter().find(|order| order.id == asked || order.parts.contains(&asked));
        let id = summary.as_ref().map_or(asked, |order| order.id);
        let (mut lines, mut states) = (texts::<7>(site.forgetting().receipt(id)?), BTreeMap::new());
        // A peer whose events have not come yet has a name only on its link.
        let others = viewer.other_sites();
        for [name, .., id] in lines.iter_mut().filter(|[name, .., id]| id.get(..8) == Some(name.as_str())) {
            if let Some(other) = find_site(&others, id) {
                other.name.clone_into(name);
            }
        }
        lines.sort_by(|a, b| (group_of(a), natural_order(&a[0])).cmp(&(group_of(b), natural_order(&b[0]))));
        lines.iter().for_each(|[_, state, ..]| *states.entry(state.clone()).or_default() += 1);
        let restored_ms = lines.iter().find_map(|[.., restored, _]| parse_moment(restored));
        let admissions = site.admissions().unwrap_or_default();
        let stays_here = summary.as_ref().is_some_and(|order| stays_here(order, viewer.overview(), &admissions));
        Ok(Order { id, summary, lines, states, restored_ms, admissions, stays_here })
    }

    fn is_restored(&self) -> bool {
        self.restored_ms.is_some()
    }

    /// Warns that the content is back, or that the order cannot leave this device.
    fn warning(&self) -> Markup {
        if self.stays_here && !self.is_restored() {
            let body = html! { p { "This device may not send the stream, so its hub keeps the content. Give the order at the hub too." } };
            return notice(Tone::Warning, &html! { "The order stays at this device" }, &body, &html! {});
        }
        let Some(at_ms) = self.restored_ms else { return html! {} };
        let body = html! {
            p { "It was appended again on " (time(at_ms)) ", so this order is no proof that it is gone. The sites below destroy only the earlier copy." }
        };
        notice(Tone::Warning, &html! { "The content was restored" }, &body, &html! {})
    }

    /// Shows the name of a site, and tells it from others of that name, such as the device that it has replaced.
    fn site(&self, [site, .., id]: &Line) -> Markup {
        let namesakes = Vec::from_iter(self.lines.iter().filter(|[other, ..]| other == site).map(|[.., id]| id));
        if namesakes.len() == 1 {
            return name(site);
        }
        let joined = |id: &String| self.admissions.iter().position(|one| id.parse() == Ok(one.site));
        let last = namesakes.into_iter().map(joined).collect::<Option<Vec<_>>>().and_then(|all| all.into_iter().max());
        html! {
            (name(site))
            small title=(id) {
                @if last.is_some() { @if joined(id) == last { "Newest device, " } @else { "Earlier device, " } }
                (id.parse().map(short).unwrap_or_default())
            }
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
            @if hidden > 0 { "The content is hidden at " (number(hidden)) " of " (all) ", and will be destroyed there after the waiting time. " }
            @if having("open") > 0 && !self.stays_here { "The order waits for " (short_list(&Vec::from_iter(open), 3)) "." }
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
            ("Given at site", self.fact(|order| name(&order.ordered_by))),
            ("Fields kept", self.fact(kept)),
        ]
    }
}

fn find_site<'a>(all: &'a [OtherSite<'a>], id: &str) -> Option<&'a OtherSite<'a>> {
    let id = id.parse().ok()?;
    all.iter().find(|other| other.id() == Some(id))
}

fn tone_of(state: &str) -> Tone {
    match state {
        "destroyed" => Tone::Ok,
        "hidden" | "restored" => Tone::Neutral,
        "open" | "stopped" | "unmatched" | "retired" => Tone::Warning,
        _ => Tone::Unknown,
    }
}

/// Returns the tone, state and reason by which sites are sorted and grouped.
fn group_of([_, state, _, _, reason, ..]: &Line) -> (Tone, &str, &str) {
    (tone_of(state), state, reason)
}

fn site_pill(state: &str) -> Markup {
    match state {
        "hidden" => accent_pill("◐", "Hidden"),
        "open" => pill(Tone::Warning, "Not confirmed"),
        _ => pill(tone_of(state), &capitalized(state)),
    }
}

/// Rewords a site's reason for several sites.
fn plural(reason: &str) -> String {
    capitalized(reason).replacen("It has ", "They have ", 1)
}

/// Shows sites under their state and reason. `more` adds to a site that has not confirmed, given its UUID.
fn sites(order: &Order, lines: &[Line], more: impl Fn(&str) -> Markup) -> Markup {
    let entry = |line @ [_, state, events, destroyed, .., id]: &Line| {
        html! {
            li {
                (order.site(line))
                @if let Ok(events) = events.parse() { small { (count(events, "event")) } }
                @if let Some(at_ms) = parse_moment(destroyed) { small { "Destroyed " (time(at_ms)) } }
                @if state == "open" { (more(id)) }
            }
        }
    };
    html! {
        @for alike in lines.chunk_by(|a, b| group_of(a) == group_of(b)) {
            @if let Some(group @ (_, state, reason)) = alike.first().map(group_of) {
                @let total = order.lines.iter().filter(|line| group_of(line) == group).count();
                section.alike {
                    h3 {
                        (site_pill(state)) " " span { (count(total as u64, "site")) } " "
                        @if !reason.is_empty() { small { (message(&if total > 1 { plural(reason) } else { reason.to_owned() }, 400)) } }
                    }
                    ul { @for line in alike { (entry(line)) } }
                    // The style sheet folds the list, so that it is printed whole.
                    @if alike.len() > SITES_MAX { details.folded { summary { "Show all " (count(total as u64, "site")) } } }
                }
            }
        }
    }
}

/// Shows the number of sites in each state, and what the usual states mean.
fn totals(states: &BTreeMap<String, u64>) -> Markup {
    let usual = [
        ("open", "The site may still show the content."),
        ("hidden", "Readers no longer get it there, but it can still be restored."),
        ("destroyed", "The site has removed it from its database."),
    ];
    let others = states.keys().map(String::as_str).filter(|state| usual.iter().all(|(one, _)| one != state));
    html! {
        div.totals {
            @for (state, meaning) in usual.into_iter().chain(others.map(|state| (state, ""))) {
                @let total = states.get(state).copied().unwrap_or(0);
                p.none[total == 0] { b { (number(total)) } " " (site_pill(state)) " " small { (meaning) } }
            }
        }
    }
}

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let order = Order::read(viewer, site, query)?;
    let (id, overview) = (order.id, viewer.overview());
    let paging = Paging::of(query, order.lines.len(), SITES_MAX);
    let own = overview.own_site().map(|site| site.to_string());
    let is_here = |states: &[&str]| {
        order.lines.iter().any(|[_, state, .., id]| Some(id) == own.as_ref() && states.contains(&state.as_str()))
    };
    let ids = Vec::from_iter(order.summary.iter().flat_map(|order| &order.parts).chain([&id]).map(ToString::to_string));
    let is_named_by_health = overview.found().any(|(_, problem)| problem.subject.iter().any(|id| ids.contains(id)));
    let others = viewer.other_sites();
    let contact = |id: &str| match find_site(&others, id) {
        Some(other) => html! { small { "Last contact: " (other.last_contact(overview.now_ms)) } },
        None if own.as_deref() == Some(id) => html! { small { "This site" } },
        None => html! { small { "Last contact: unknown" } },
    };
    let subject = [
        ("Key", order.fact(|order| order.key.as_deref().map(name).unwrap_or_default())),
        ("Stream", order.fact(reach)),
    ];
    Ok(html! {
        (crumbs(&[("/forgetting", html! { "Forgetting" })]))
        h1 { "Order to forget " (order.fact(|order| order.key.as_deref().map(short_name).unwrap_or_default())) " " (state_pill(&order.states, order.stays_here)) }
        @if !order.is_restored() { p.lead { (order.progress()) } }
        (order.warning())
        @if is_named_by_health { (viewer.problems_of(Section::Forgetting)) }
        (facts(subject.into_iter().chain(order.facts())))
        div.long { (facts([("Progress", progress(&order.states)), ("Id, for your records", copyable(&id.to_string()))])) }
        h2 { "Sites " small { "As of each site's last acknowledgement" } }
        div.card { (sites(&order, paging.entries(&order.lines), contact)) }
        (paging.links())
        h2 { "Manage" }
        div.card.settings {
            (setting("Receipt", "A page to print, without the key.", link_button("Show receipt", &format!("/receipt?id={id}"))))
            @if is_here(&["stopped", "unmatched"]) || is_named_by_health {
                (setting("If the order is right", "This site then destroys the content.", viewer.button(&Action::ApproveForgetting { id })))
            }
            @if order.states.contains_key("open") && !order.stays_here {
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
    let order = Order::read(viewer, site, query)?;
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
        ("Made at site", name(&viewer.overview().name)),
    ];
    let back = format!("/order?id={}", order.id);
    Ok(html! {
        (crumbs(&[("/forgetting", html! { "Forgetting" }), (&back, html! { "Order" })]))
        h1 { "Receipt for an order to forget" }
        div.card.document {
            (order.warning())
            @if !order.is_restored() { (result) }
            (totals(&order.states))
            (facts(printed))
            (sites(&order, &order.lines, |_| html! {}))
            p.buttons { button.primary #print type="button" { "Print" } noscript { "To print this page, use your browser's menu." } }
        }
    })
}

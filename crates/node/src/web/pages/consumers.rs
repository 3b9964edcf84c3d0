//! The page Consumers: how far each is behind, and the events that it has parked.

use maud::{Markup, html};

use crate::error::Result;
use crate::site::admin::Consumer;
use crate::site::inspect::Inspect;
use crate::site::postgres::consumers::ParkedEvent;
use crate::web::action::Action;
use crate::web::pages::{event_address, short, stream_link};
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{Tone, empty, faint, pill, readable};
use crate::web::section::Section;
use crate::web::text::{age, ago, brief, count, name, natural_order, number, parse_moment};
use crate::web::viewer::Viewer;

/// Maximum entries of each list on one page.
const ENTRIES_MAX: usize = 10;

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let mut consumers = site.consumers()?;
    consumers.sort_by(|a, b| natural_order(&a.name).cmp(&natural_order(&b.name)));
    consumers.sort_by_key(|consumer| state(viewer, consumer).0);
    let paging = Paging::of(query, consumers.len(), ENTRIES_MAX);
    let columns = [
        Column::Text("Consumer"),
        Column::State("State"),
        Column::Text("Stream"),
        Column::Figure("Unread"),
        Column::MinorFigure("Overdue"),
        Column::Figure("Parked"),
        Column::MinorText("Last read"),
        Column::Buttons,
    ];
    let parked: u64 = consumers.iter().filter_map(|consumer| consumer.parked).sum();
    let parked = readable(site.parked_events(), |events| parked_events(viewer, &events, parked, query))?;
    Ok(html! {
        h1 { @if consumers.is_empty() { "Consumers" } @else { (count(consumers.len() as u64, "consumer")) } }
        p.lead { "A consumer is a program that reads a stream at this site. gundb keeps its position." }
        (viewer.problems_of(Section::Consumers))
        @if consumers.is_empty() {
            (empty(Section::Consumers.icon(), "No consumers yet", html! { "Start one with " code { "gundb consume STREAM NAME" } }))
        } @else {
            (table(&columns, paging.entries(&consumers).iter().map(|consumer| row(viewer, consumer))))
            (paging.links())
        }
        (parked)
    })
}

fn state(viewer: &Viewer, consumer: &Consumer) -> (Tone, &'static str) {
    // An edge node parks nothing.
    let parked = consumer.parked.or((!viewer.is_at_database()).then_some(0));
    match (consumer.lag, consumer.overdue, parked) {
        (_, Some(1..), _) => (Tone::Warning, "Overdue"),
        (_, _, Some(1..)) => (Tone::Warning, "Has parked events"),
        (Some(0), _, Some(0)) => (Tone::Ok, "Up to date"),
        (Some(1..), ..) => (Tone::Neutral, "Behind"),
        _ => (Tone::Unknown, "Unknown"),
    }
}

fn row(viewer: &Viewer, consumer: &Consumer) -> Vec<Markup> {
    let (figure, (tone, word)) =
        (|figure: Option<u64>| html! { (figure.map(number).unwrap_or_default()) }, state(viewer, consumer));
    let retry = Action::Unpark { consumer: consumer.name.clone(), id: String::new() };
    vec![
        name(&consumer.name),
        pill(tone, word),
        consumer.stream.as_deref().map_or_else(|| faint("all"), stream_link),
        consumer.lag.map_or_else(|| faint("unknown"), |lag| figure(Some(lag))),
        figure(consumer.overdue),
        figure(consumer.parked),
        match consumer.moved_ms {
            Some(at_ms) => html! { (ago(viewer.overview().now_ms, at_ms)) },
            None => html! { @if viewer.is_at_database() { (faint("never")) } },
        },
        html! { @if consumer.parked > Some(0) { (viewer.button(&retry)) } },
    ]
}

/// Shows the parked events that the role may see, of `total`.
fn parked_events(viewer: &Viewer, events: &[ParkedEvent], total: u64, query: &str) -> Markup {
    let (paging, now_ms) = (Paging::named("parked", query, events.len(), ENTRIES_MAX), viewer.overview().now_ms);
    let columns = [
        Column::Text("Consumer"),
        Column::Text("Event"),
        Column::Prose("Reason"),
        Column::Figure("Tries"),
        Column::MinorText("Parked"),
        Column::Text("Next try"),
        Column::Buttons,
    ];
    let row = |event: &ParkedEvent| {
        let (consumer, id) = (event.consumer.clone(), event.id);
        let next = match event.retry_at.as_deref().and_then(parse_moment) {
            _ if event.behind.is_some() => "after its event".to_owned(),
            Some(at_ms) if at_ms > now_ms + 5_000 => format!("in {}", age(at_ms, now_ms)),
            Some(_) => "due now".to_owned(),
            None => "by hand".to_owned(),
        };
        vec![
            name(&consumer),
            html! { a href=(event_address(&event.stream, id)) { code { (short(id)) } } },
            event.reason.as_deref().map(brief).unwrap_or_default(),
            html! { (number(event.tries)) },
            html! { (parse_moment(&event.since).map(|at_ms| ago(now_ms, at_ms)).unwrap_or_default()) },
            html! { (next) },
            html! {
                (viewer.button(&Action::Unpark { consumer: consumer.clone(), id: id.to_string() }))
                (viewer.button(&Action::Discard { consumer, id }))
            },
        ]
    };
    html! {
        @if total > 0 || !events.is_empty() { h2 #parked { "Parked events" } }
        @if total > events.len() as u64 { p.lead { "You see those of your role's consumers. Members of pg_monitor see all." } }
        @if !events.is_empty() { (table(&columns, paging.entries(events).iter().map(row))) (paging.links()) }
    }
}

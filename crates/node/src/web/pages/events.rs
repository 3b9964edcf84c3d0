//! The page of one stream: its events from the newest back, by type, key and site.

use gundb_core::{Dot, Hlc, SiteId};
use maud::{Markup, html};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::ReadEvent;
use crate::site::inspect::{Inspect, Selection};
use crate::web::form::{filled, required, with_field};
use crate::web::pages::event::{Context, is_plain, undo};
use crate::web::pages::{author, event_address};
use crate::web::parts::json::{line, tree};
use crate::web::parts::table::{Column, Row, table};
use crate::web::parts::{MAGNIFIER, copyable, crumbs, empty, link_button};
use crate::web::section::Section;
use crate::web::text::{count, moment, name, plain};
use crate::web::viewer::Viewer;

/// Maximum events on the page.
const EVENTS_MAX: usize = 20;

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let (stream, selection) = (required(query, "stream")?, selection(query)?);
    let mut events = site.newest(&stream, &selection, EVENTS_MAX + 1)?;
    let has_older = events.len() > EVENTS_MAX;
    events.truncate(EVENTS_MAX);
    let context = Context::read(site, &stream, &events)?;
    // A lock hides the total, and nothing else.
    let total = site.event_count(&stream);
    let columns = [
        Column::Text("Key"),
        Column::State("Type"),
        Column::Prose("Data"),
        Column::Note("Written by"),
        Column::Note("Time (UTC)"),
        Column::Buttons,
    ];
    let today = moment(viewer.overview().now_ms);
    let row = |event: &ReadEvent| {
        let (address, time) = (event_address(&stream, event.id), moment(event.hlc.millis()));
        let is_of_today = time.split(' ').next() == today.split(' ').next();
        let cells = vec![
            html! { a href=(address) { (context.key(event)) } },
            html! { span.type[is_plain(event)] { (context.title(event)) } " " (context.marks(event)) },
            data(event, context.words(event), &address),
            author(event, viewer.overview()),
            html! { (time.trim_end_matches(" UTC").split(' ').skip(usize::from(is_of_today)).collect::<Vec<_>>().join(" ")) },
            undo(viewer, &stream, event, context.is_reverted(event.id)),
        ];
        Row { cells, is_past: context.is_reverted(event.id) }
    };
    let older = events.last().filter(|_| has_older).map(|last| format!("{}_{}", last.hlc.to_bits(), last.dot));
    Ok(html! {
        (crumbs(&[("/streams", html! { "Streams" })]))
        h1 { (name(&stream)) }
        (filter(viewer, &stream, &selection))
        div #live.events data-every=(if selection.before.is_some() { "10000" } else { "1000" }) {
            @if !events.is_empty() { (table(&columns, events.iter().map(row))) }
            @else if selection == Selection::default() { (empty(Section::Streams.icon(), "No events yet", html! { "They appear here as they are appended." })) }
            @else { (empty(MAGNIFIER, "No event matches", html! {})) }
            p.paging {
                span { @if let Ok(total) = total { "The stream has " (count(total, "event")) "." } }
                @if selection.before.is_some() { (link_button("Newest", &with_field(query, "before", None))) }
                @if let Some(older) = &older { (link_button("Older", &with_field(query, "before", Some(older)))) }
            }
        }
    })
}

fn selection(query: &str) -> Result<Selection> {
    let invalid = |what: &str| Error::new(Kind::Usage, what.to_owned());
    let site = filled(query, "site").map(|site| site.parse::<SiteId>()).transpose();
    let place = |text: String| -> Option<(Hlc, Dot)> {
        let (bits, dot) = text.split_once('_')?;
        Some((Hlc::from_bits(bits.parse().ok()?)?, dot.parse().ok()?))
    };
    let before =
        filled(query, "before").map(|text| place(text).ok_or_else(|| invalid("the field \"before\" names no event")));
    Ok(Selection {
        kind: filled(query, "type"),
        key: filled(query, "key"),
        site: site.map_err(|_| invalid("the field \"site\" is not the UUID of a site"))?,
        before: before.transpose()?,
    })
}

/// Shows some words and an event's data on one line, which unfolds.
fn data(event: &ReadEvent, words: Markup, address: &str) -> Markup {
    let is_cut = serde_json::from_str::<serde::de::IgnoredAny>(&event.data).is_err();
    html! {
        @if event.data == "{}" || !is_plain(event) { @if !words.0.is_empty() { div.words { (words) } } } @else {
            details.data id=(Uuid::simple(event.id)) {
                summary { (line(&event.data)) " " (words) }
                (tree(&event.data))
                p.soft { "Id " (copyable(&event.id.to_string())) }
                @if is_cut { p { a href=(address) { "Show the whole event" } } }
            }
        }
    }
}

fn filter(viewer: &Viewer, stream: &str, selection: &Selection) -> Markup {
    let mut known: Vec<_> = viewer.overview().known.iter().collect();
    known.sort_by_key(|known| &known.name);
    html! {
        form.search.tools action="/events" {
            input type="hidden" name="stream" value=(stream);
            input name="type" value=[&selection.kind] aria-label="Type" placeholder="Type";
            input name="key" value=[&selection.key] aria-label="Key" placeholder="Key";
            select name="site" aria-label="Site" {
                option value="" { "All sites" }
                @for known in known {
                    option value=(known.id) selected[selection.site == Some(known.id)] { (plain(&known.name)) }
                }
            }
            button { "Search" }
        }
    }
}

//! The page Streams: their sizes, and the views and tables that show them.

use gundb_core::milliseconds::duration_text;
use maud::{Markup, html};

use crate::error::Result;
use crate::site::inspect::{Inspect, StreamSize, Table};
use crate::site::retention::RetainedStream;
use crate::web::age::Age;
use crate::web::form::filled;
use crate::web::pages::{stream_link, table_link};
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{MAGNIFIER, Tone, bar, empty, faint, search};
use crate::web::section::Section;
use crate::web::text::{bytes, count, interval, moment, name, natural_order, number, sentence};

/// Maximum streams on one page, and the number from which they can be searched.
const STREAMS_MAX: usize = 25;
const SEARCHED_FROM: usize = 12;

/// One reading of all streams.
pub struct Listed {
    streams: Vec<StreamSize>,
    /// None while a lock hides them.
    tables: Option<Vec<Table>>,
    /// Empty while a lock hides them.
    retained: Vec<RetainedStream>,
}

impl Listed {
    pub fn read(site: &dyn Inspect) -> Result<Listed> {
        let mut streams = site.stream_sizes()?;
        streams.retain(|stream| stream.name != gundb_core::stream_name::SYSTEM_STREAM);
        streams.sort_by(|a, b| natural_order(&a.name).cmp(&natural_order(&b.name)));
        let tables = match site.tables() {
            Err(error) if error.concerns_a_part() => None,
            tables => Some(tables?),
        };
        let retained = match site.retained_streams() {
            Err(error) if error.concerns_a_part() => Vec::new(),
            retained => retained?,
        };
        Ok(Listed { streams, tables, retained })
    }
}

pub fn page(listed: &Listed, age: Age, query: &str) -> Markup {
    let (part, all) = (filled(query, "name").unwrap_or_default(), &listed.streams);
    let chosen = Vec::from_iter(all.iter().filter(|stream| stream.name.to_lowercase().contains(&part.to_lowercase())));
    let paging = Paging::of(query, chosen.len(), STREAMS_MAX);
    let columns = [
        Column::Text("Stream"),
        Column::Figure("Events"),
        Column::Figure("Not sent"),
        Column::Figure("Size"),
        Column::MinorText("Share of all"),
        Column::MinorFigure("Growth a day"),
        Column::Text("Shown in"),
        Column::Prose("Problem"),
    ];
    let total_bytes: u64 = all.iter().filter_map(|stream| stream.bytes).sum();
    let is_on_page = |one: &&RetainedStream| paging.entries(&chosen).iter().any(|stream| stream.name == one.stream);
    let retained = Vec::from_iter(listed.retained.iter().filter(is_on_page));
    let heading = if all.is_empty() { "Streams".to_owned() } else { count(all.len() as u64, "stream") };
    html! {
        div #live {
            (age.heading(&heading, false))
            p.lead { "A stream is a list of events that only grows. Open one to see its events as they arrive." }
            @if all.len() >= SEARCHED_FROM || !part.is_empty() { div.tools { (search("name", "Name", &part)) } }
            @if all.is_empty() { (empty(Section::Streams.icon(), "No streams yet", html! { "To create one: " code { "gundb stream create NAME" } })) }
            @else if chosen.is_empty() { (empty(MAGNIFIER, "No stream matches", html! {})) }
            @else { (table(&columns, paging.entries(&chosen).iter().map(|stream| row(stream, listed, total_bytes)))) }
            (paging.links())
            @if !retained.is_empty() { (retention(&retained, listed.tables.as_deref().unwrap_or_default())) }
        }
    }
}

fn retention(streams: &[&RetainedStream], tables: &[Table]) -> Markup {
    let columns = ["Stream", "Keeps", "Keeper", "Views since", "Held up by"].map(Column::Text);
    let row = |one: &&RetainedStream| {
        let views = tables.iter().filter(|view| view.stream == one.stream && view.tracked_key.is_none());
        let (kept, others): (Vec<_>, Vec<_>) = views.partition(|view| view.is_kept);
        vec![
            stream_link(&one.stream),
            one.keep_ms.map_or_else(
                || faint(if one.since_ms.is_some() { "drops no more" } else { "all" }),
                |keep_ms| html! { (interval(keep_ms)) },
            ),
            one.kept_by.as_deref().map_or_else(|| faint("none"), name),
            html! {
                @if kept.is_empty() || !others.is_empty() { (one.since_ms.map(moment).unwrap_or_default()) " " }
                @if !kept.is_empty() { (faint(if others.is_empty() { "the beginning: all are kept" } else { "except the kept ones" })) }
            },
            one.held_up_by.as_deref().map(name).unwrap_or_default(),
        ]
    };
    html! {
        h2 { "Retention" }
        (table(&columns, streams.iter().map(row)))
    }
}

fn row(stream: &StreamSize, listed: &Listed, total_bytes: u64) -> Vec<Markup> {
    let size = |size: Option<u64>| html! { (size.map(bytes).unwrap_or_default()) };
    let tables = listed.tables.iter().flatten().filter(|table| table.shows(&stream.name));
    vec![
        stream_link(&stream.name),
        stream.events.map_or_else(|| faint("unknown"), |events| html! { (number(events)) }),
        match stream.unsent {
            None => faint("unknown"),
            Some(0) => html! {},
            Some(events) => html! {
                (number(events)) " " (faint(&format!("for {}", duration_text(stream.oldest_unsent_ms.unwrap_or(0)))))
            },
        },
        size(stream.bytes),
        html! {
            @if let Some(part) = stream.bytes.filter(|_| total_bytes > 0) {
                (bar(Tone::Neutral, [part; 2], total_bytes))
                @match part.saturating_mul(100) / total_bytes { 0 => (faint("< 1%")), percent => (faint(&format!("{percent}%"))) }
            }
        },
        // The first day says nothing about growth.
        if stream.bytes_a_day.is_some() && stream.bytes_a_day >= stream.bytes {
            faint("new")
        } else {
            size(stream.bytes_a_day)
        },
        html! {
            @if listed.tables.is_none() { (faint("unknown")) }
            @for (at, table) in tables.enumerate() { @if at > 0 { ", " } (table_link(&table.name)) }
        },
        stream.problem.as_deref().map(sentence).unwrap_or_default(),
    ]
}

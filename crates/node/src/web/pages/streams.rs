//! The page Streams: their sizes, their consumers, and the views and tables that show them.

use maud::{Markup, html};

use crate::error::Result;
use crate::site::inspect::{Consumer, Inspect, StreamSize, Table};
use crate::web::age::Age;
use crate::web::form::{address, encoded, filled};
use crate::web::pages::table;
use crate::web::paging::Paging;
use crate::web::text::{bytes, count, name, number, sentence};

/// Maximum streams on one page.
const STREAMS_MAX: usize = 50;

/// One reading of all streams.
pub struct Listed {
    streams: Vec<StreamSize>,
    consumers: Vec<Consumer>,
    tables: Vec<Table>,
}

impl Listed {
    pub fn read(site: &dyn Inspect) -> Result<Listed> {
        let mut streams = site.stream_sizes()?;
        streams.retain(|stream| stream.name != gundb_core::sync::filter::SYSTEM_STREAM);
        Ok(Listed { streams, consumers: site.consumers()?, tables: site.tables()? })
    }
}

pub fn page(listed: &Listed, age: Age, query: &str) -> Markup {
    let part = filled(query, "name").unwrap_or_default();
    let chosen: Vec<&StreamSize> = listed.streams.iter().filter(|stream| stream.name.contains(&part)).collect();
    let paging = Paging::of(query, chosen.len(), STREAMS_MAX);
    let rows = paging.entries(&chosen).iter().map(|stream| row(stream, listed));
    html! {
        div #live {
            (age.heading(&count(listed.streams.len() as u64, "stream"), false))
            @if listed.streams.is_empty() { p { "To create one: " code { "gundb stream create NAME" } } }
            @else if chosen.is_empty() { p { "No stream has this in its name." } }
            @else { (table(&["Stream", "Events", "Size", "Growth a day", "Rows", "Consumers"], rows)) }
            (paging.links("/streams", &format!("name={}&", encoded(&part))))
            @if listed.streams.iter().any(|stream| stream.bytes.is_none() && stream.problem.is_none()) {
                p { "An edge node keeps all streams in one file, and knows only its size: " code { "gundb status" } }
            }
        }
        @if listed.streams.len() > STREAMS_MAX {
            form action="/streams" { label { "Part of the name " input name="name" value=(part); } " " button { "Show" } }
        }
    }
}

fn row(stream: &StreamSize, listed: &Listed) -> Vec<Markup> {
    let figure = |figure: Option<String>| html! { (figure.as_deref().unwrap_or("unknown")) };
    let tables = listed.tables.iter().filter(|table| table.stream == stream.name);
    let consumers = listed.consumers.iter().filter(|one| one.stream.as_ref().is_none_or(|of| *of == stream.name));
    vec![
        html! { a href=(address("/events", &[("stream", &stream.name)])) { (name(&stream.name)) } },
        html! { (figure(stream.events.map(number))) @if let Some(why) = &stream.problem { ": " (sentence(why)) } },
        figure(stream.bytes.map(bytes)),
        figure(stream.bytes_a_day.map(|growth| format!("about {}", bytes(growth)))),
        html! { @for table in tables { p { a href=(address("/rows", &[("table", &table.name)])) { (name(&table.name)) } } } },
        html! {
            @for consumer in consumers {
                p {
                    (name(&consumer.name)) ": " (figure(consumer.lag.map(|lag| format!("{} behind", number(lag)))))
                    @if consumer.stream.is_none() { " in all streams" }
                }
            }
        },
    ]
}

//! The pages, a file each, and what several of them show.

pub mod confirm;
pub mod conflicts;
pub mod consumers;
pub mod devices;
pub mod dry_run;
pub mod event;
pub mod events;
mod figures;
pub mod forgetting;
pub mod invite;
pub mod order;
pub mod overlap;
pub mod pending;
pub mod row;
pub mod rows;
mod sharing;
pub mod site;
pub mod sites;
pub mod streams;
pub mod tables;

use maud::{Markup, html};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::ReadEvent;
use crate::site::inspect::Table;
use crate::site::trust::Rows;
use crate::web::form::{address, required};
use crate::web::overview::Overview;
use crate::web::text::{moment, name, short_name};

/// Shows the site that wrote an event, and the person if its metadata names one.
fn author(event: &ReadEvent, overview: &Overview) -> Markup {
    let meta: serde_json::Value = serde_json::from_str(&event.meta).unwrap_or_default();
    html! {
        @if let Some(person) = meta["actor"].as_str().or(meta["user"].as_str()) { (short_name(person)) " at " }
        (short_name(&overview.site_name(event.dot.site)))
    }
}

/// Shows who wrote an event, where and when.
fn origin(event: &ReadEvent, overview: &Overview) -> Markup {
    html! { "by " (author(event, overview)) ", " (time(event.hlc.millis())) }
}

/// Shows a moment, given in milliseconds since 1970, on one line.
fn time(ms: u64) -> Markup {
    html! { span.time { (moment(ms)) } }
}

/// Returns the end of an id. Its beginning is the time, which many ids share.
fn short(id: Uuid) -> String {
    format!("…{:08x}", id.as_u128() as u32)
}

/// Returns the field `id` of a query.
fn id_in(query: &str) -> Result<Uuid> {
    required(query, "id")?.trim().parse().map_err(|_| Error::new(Kind::Usage, "the field \"id\" is not a UUID"))
}

/// Returns rows whose NULLs are empty.
fn texts<const N: usize>(rows: Rows) -> Vec<[String; N]> {
    rows.into_iter().map(|row| std::array::from_fn(|at| row.get(at).cloned().flatten().unwrap_or_default())).collect()
}

fn stream_link(stream: &str) -> Markup {
    html! { a href=(address("/events", &[("stream", stream)])) { (name(stream)) } }
}

/// Shows a link to the events of a view or a table. Those of a table with scopes are in several streams.
fn events_link(table: &Table) -> Markup {
    match &table.group {
        Some(group) => {
            html! { a href=(address("/streams", &[("name", &format!("{group}/"))])) { (name(&format!("{group}/…"))) } }
        }
        None => stream_link(&table.stream),
    }
}

fn table_link(table: &str) -> Markup {
    html! { a href=(address("/rows", &[("table", table)])) { (name(table)) } }
}

fn event_address(stream: &str, id: Uuid) -> String {
    address("/event", &[("stream", stream), ("id", &id.to_string())])
}

fn row_address(table: &str, key: &str) -> String {
    address("/row", &[("table", table), ("key", key)])
}

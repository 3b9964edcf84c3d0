//! The pages, a file each, and what several of them show.

pub mod confirm;
pub mod conflicts;
pub mod devices;
pub mod events;
mod picture;
pub mod row;
pub mod rows;
pub mod sites;
pub mod streams;
pub mod waiting;

use maud::{Markup, html};

use crate::site::ReadEvent;
use crate::web::form::address;
use crate::web::overview::Overview;
use crate::web::text::{moment, name};

/// Shows a table, which a narrow screen shows as a list. Each row has a cell for each heading.
fn table(headings: &[&str], rows: impl IntoIterator<Item = Vec<Markup>>) -> Markup {
    html! {
        table {
            thead { tr { @for heading in headings { th { (name(heading)) } } } }
            tbody {
                @for row in rows {
                    tr {
                        @for (at, (cell, heading)) in row.iter().zip(headings).enumerate() {
                            @if at == 0 { th scope="row" { (cell) } } @else { td data-of=(heading) { (cell) } }
                        }
                    }
                }
            }
        }
    }
}

/// Shows who wrote an event, where and when.
fn origin(event: &ReadEvent, overview: &Overview) -> Markup {
    let meta: serde_json::Value = serde_json::from_str(&event.meta).unwrap_or_default();
    html! {
        @if let Some(person) = meta["actor"].as_str().or(meta["user"].as_str()) { "by " (name(person)) " " }
        "at " (name(&overview.site_name(event.dot.site))) ", " (moment(event.hlc))
    }
}

fn row_address(table: &str, key: &str) -> String {
    address("/row", &[("table", table), ("key", key)])
}

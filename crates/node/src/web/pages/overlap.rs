//! The two transactions of an overlap, side by side.

use maud::{Markup, html};

use crate::error::Result;
use crate::site::ReadEvent;
use crate::site::inspect::{Inspect, Table, Transaction};
use crate::web::action::Action;
use crate::web::pages::{event_address, origin};
use crate::web::parts::json::line;
use crate::web::text::{count, short_name};
use crate::web::viewer::Viewer;

/// Maximum changes of a transaction that are listed.
const CHANGES_MAX: usize = 12;

/// One of the two.
pub struct Overlapping {
    /// The stream and the event by which it overlaps.
    stream: String,
    event: ReadEvent,
    transaction: Transaction,
    /// For each of its events, the table and the key of the row.
    places: Vec<String>,
}

impl Overlapping {
    pub fn read(site: &dyn Inspect, tables: &[Table], stream: &str, event: &ReadEvent) -> Result<Overlapping> {
        let transaction = site.transaction(stream, &event.dot)?;
        let places = transaction.events.iter().map(|(stream, event)| place(tables, stream, event)).collect();
        Ok(Overlapping { stream: stream.to_owned(), event: event.clone(), transaction, places })
    }

    pub fn shown(&self, viewer: &Viewer) -> Markup {
        let Transaction { events, is_whole } = &self.transaction;
        let revert = Action::RevertTransaction { stream: self.stream.clone(), id: self.event.id };
        html! {
            div.transaction {
                div {
                    h3 { "Transaction " (origin(&self.event, viewer.overview())) }
                    ol {
                        @for ((stream, event), place) in events.iter().zip(&self.places).take(CHANGES_MAX) {
                            li {
                                a href=(event_address(stream, event.id)) { (short_name(&event.kind)) " " (short_name(place)) }
                                (line(&event.data))
                            }
                        }
                    }
                    @if events.len() > CHANGES_MAX { p { "And " (count((events.len() - CHANGES_MAX) as u64, "more change")) "." } }
                    @if !is_whole { p { "It has further changes, which are too many, or which this site does not get." } }
                }
                @if *is_whole { (viewer.button(&revert)) }
            }
        }
    }
}

/// Returns the table and the key of an event's row, or else its stream and key.
pub fn place(tables: &[Table], stream: &str, event: &ReadEvent) -> String {
    let key = event.key.as_deref().unwrap_or_default();
    let mut tracked = tables.iter().filter(|table| table.tracked_key.is_some());
    let (name, key) =
        tracked.find_map(|table| Some((table.name.as_str(), table.row_key(stream, key)?))).unwrap_or((stream, key));
    format!("{name} {key}").trim_end().to_owned()
}

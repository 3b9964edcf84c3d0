//! The page of one stream: its newest events, by type, key and site.

use gundb_core::fold::REVERTED;
use gundb_core::forget::FORGOTTEN;
use gundb_core::{SiteId, StreamId};
use maud::{Markup, html};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::ReadEvent;
use crate::site::inspect::{Inspect, Selection};
use crate::web::action::Action;
use crate::web::form::{filled, required};
use crate::web::layout::Viewer;
use crate::web::pages::{origin, row_address, table};
use crate::web::text::{count, name, plain, sentence};

/// Maximum events on the page.
const EVENTS_MAX: usize = 20;

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let stream = required(query, "stream")?;
    let author = filled(query, "site").map(|site| site.parse::<SiteId>()).transpose();
    let author = author.map_err(|_| Error::new(Kind::Usage, "the field \"site\" is not the UUID of a site"))?;
    let selection = Selection { kind: filled(query, "type"), key: filled(query, "key"), site: author };
    let events = site.newest(&stream, &selection, EVENTS_MAX)?;
    let reverted = site.reverted(&stream, &events.iter().map(|event| event.id).collect::<Vec<Uuid>>())?;
    let id = StreamId::of_name(&stream);
    // A lock on another stream hides the total, and nothing else.
    let total = site.clock().map(|clock| clock.iter().filter(|dot| dot.stream == id).map(|dot| dot.seq).sum());
    let mut tables = site.tables()?;
    tables.retain(|table| {
        let has_key_of_events = || site.view(&table.name).is_ok_and(|view| view.definition.key.trim() == "@key");
        table.stream == stream && (table.tracked_key.is_some() || has_key_of_events())
    });
    let row = |event: &ReadEvent| {
        vec![
            html! { (name(&event.kind)) @if reverted.contains(&event.id) { " (reverted)" } },
            html! {
                @if let Some(key) = &event.key {
                    (name(key))
                    @for table in &tables { " " a href=(row_address(&table.name, key)) { "in " (name(&table.name)) } }
                }
            },
            html! { code { (sentence(&event.data)) } },
            origin(event, &viewer.overview),
            undo(viewer, &stream, event, reverted.contains(&event.id)),
        ]
    };
    Ok(html! {
        h1 { "Events of " (name(&stream)) }
        (filter(viewer, &stream, &selection))
        div #live data-every="1000" {
            p {
                @match &total { Ok(total) => { "The stream has " (count(*total, "event")) "." }, Err(_) => "Their number is unknown." }
                @match events.len() {
                    0 => " None is selected.",
                    EVENTS_MAX => { " These are the newest " (EVENTS_MAX) " that are selected." },
                    _ => " These are all that are selected, newest first.",
                }
            }
            @if !events.is_empty() { (table(&["Type", "Key", "Data", "Written", "Undo"], events.iter().map(row))) }
        }
    })
}

/// Shows the button that reverts an event or brings it back, if that is possible.
pub fn undo(viewer: &Viewer, stream: &str, event: &ReadEvent, is_reverted: bool) -> Markup {
    let (stream, id) = (stream.to_owned(), event.id);
    match is_reverted {
        _ if [REVERTED, FORGOTTEN].contains(&event.kind.as_str()) => html! {},
        true => viewer.button(&Action::BringBack { stream, id }),
        false => viewer.button(&Action::Revert { stream, id }),
    }
}

fn filter(viewer: &Viewer, stream: &str, selection: &Selection) -> Markup {
    html! {
        form action="/events" {
            input type="hidden" name="stream" value=(stream);
            label { "Type " input name="type" value=[&selection.kind]; } " "
            label { "Key " input name="key" value=[&selection.key]; } " "
            label {
                "Site "
                select name="site" {
                    option value="" { "all" }
                    @for known in &viewer.overview.known {
                        option value=(known.id) selected[selection.site == Some(known.id)] { (plain(&known.name)) }
                    }
                }
            }
            " " button { "Show" }
        }
    }
}

//! The page of one event, and the words for reverts, orders and forgotten events.

use std::collections::BTreeSet;

use gundb_core::fold::REVERTED;
use gundb_core::forget::{FORGOTTEN, HASH};
use maud::{Markup, html};
use serde_json::Value;
use uuid::Uuid;

use crate::error::Result;
use crate::site::ReadEvent;
use crate::site::inspect::{Inspect, Table};
use crate::web::action::Action;
use crate::web::form::{address, required};
use crate::web::pages::{author, event_address, id_in, row_address, time};
use crate::web::parts::json::tree;
use crate::web::parts::{Tone, copyable, crumbs, facts, pill};
use crate::web::plan;
use crate::web::text::{bytes, count, list, name, short_name};
use crate::web::viewer::Viewer;

/// Maximum characters of data that are read. The tree shows only a part of so many.
const DATA_CHARS_MAX: usize = 2_000_000;

/// The facts about some events of a stream that other events tell.
pub struct Context<'a> {
    stream: &'a str,
    reverted: BTreeSet<Uuid>,
    /// The events that the reverts among them name.
    targets: Vec<ReadEvent>,
}

/// Returns false for a revert and for an order, which gundb has written.
pub fn is_plain(event: &ReadEvent) -> bool {
    ![REVERTED, FORGOTTEN].contains(&event.kind.as_str())
}

fn document(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_default()
}

fn is_forgotten(event: &ReadEvent) -> bool {
    is_plain(event) && document(&event.meta).get(HASH).is_some()
}

/// Returns the id of the event that a revert names.
fn target_of(event: &ReadEvent) -> Option<Uuid> {
    document(&event.meta)["reverts"][0].as_str().filter(|_| event.kind == REVERTED)?.parse().ok()
}

impl<'a> Context<'a> {
    pub fn read(site: &dyn Inspect, stream: &'a str, events: &[ReadEvent]) -> Result<Context<'a>> {
        let reverted = site.reverted(stream, &Vec::from_iter(events.iter().map(|event| event.id)))?;
        let targets: Vec<Uuid> = events.iter().filter_map(target_of).collect();
        let targets = if targets.is_empty() { Vec::new() } else { site.events(stream, &targets, 0)? };
        Ok(Context { stream, reverted, targets })
    }

    pub fn is_reverted(&self, id: Uuid) -> bool {
        self.reverted.contains(&id)
    }

    /// Shows the type of an event.
    pub fn title(&self, event: &ReadEvent) -> Markup {
        match event.kind.as_str() {
            REVERTED => html! { span.system { "Revert" } },
            FORGOTTEN => html! { span.system { "Order to forget" } },
            "gundb.Carried" => html! { span.system { "Carried over a cut" } },
            "gundb.Yielded" => html! { span.system { "Cleared after a clash" } },
            kind => short_name(kind),
        }
    }

    /// Shows that an event was reverted or forgotten.
    pub fn marks(&self, event: &ReadEvent) -> Markup {
        html! {
            @if self.is_reverted(event.id) { (pill(Tone::Neutral, "Reverted")) " " }
            @if is_forgotten(event) { (pill(Tone::Neutral, "Forgotten")) " " }
        }
    }

    /// Says what a revert or an order does, or what has become of a forgotten event.
    pub fn words(&self, event: &ReadEvent) -> Markup {
        match event.kind.as_str() {
            REVERTED => self.of_revert(event),
            FORGOTTEN => of_order(event),
            _ if !is_forgotten(event) => html! {},
            _ if event.data == "{}" => html! { span.soft { "An order has removed its data." } },
            _ => html! { span.soft { "All other fields were removed." } },
        }
    }

    /// Shows the key that an event is about. A revert has that of its target, and an order the one that it forgets.
    pub fn key(&self, event: &ReadEvent) -> Markup {
        let subject = self.target(event).unwrap_or(event);
        let ordered = || document(&event.data)["key"].as_str().filter(|_| event.kind == FORGOTTEN).map(str::to_owned);
        match subject.key.clone().or_else(ordered).filter(|key| !key.is_empty()) {
            Some(key) => name(&key),
            None => html! { span.keyless { @if is_forgotten(subject) { "Removed" } @else { "No key" } } },
        }
    }

    fn target(&self, revert: &ReadEvent) -> Option<&ReadEvent> {
        target_of(revert).and_then(|id| self.targets.iter().find(|target| target.id == id))
    }

    fn of_revert(&self, revert: &ReadEvent) -> Markup {
        let Some(target) = self.target(revert) else { return html! { "Reverts an event that is not here." } };
        let address = event_address(self.stream, target.id);
        html! {
            @if target.kind == REVERTED { "Takes back " a href=(address) { "an earlier revert" } "." }
            @else {
                "Reverts " a href=(address) { (short_name(&target.kind)) @if let Some(key) = &target.key { " " (name(key)) } }
                " at all sites."
            }
        }
    }
}

/// Returns false for the path to the amounts of a kept column, which gundb has added.
pub fn is_named(path: &str) -> bool {
    !path.starts_with("\"gundb.add\".")
}

fn of_order(order: &ReadEvent) -> Markup {
    let data = document(&order.data);
    // The list has only the beginning of a large order. A later part of a request names the first one there.
    let first = order.data.strip_prefix("{\"of\": \"").and_then(|rest| rest.split('"').next()?.parse().ok());
    let kept: Vec<&str> =
        data["keep"].as_array().into_iter().flatten().filter_map(Value::as_str).filter(|path| is_named(path)).collect();
    html! {
        "Forgets "
        a href={ "/order?id=" (first.unwrap_or(order.id)) } title="Show the order" {
            @match data["events"].as_object() { Some(events) => (count(events.len() as u64, "event")), None => "events" }
        }
        @if !kept.is_empty() { ", and keeps " (list(&kept, 5)) } "."
    }
}

/// Shows the button that reverts an event or brings it back, if that is possible.
pub fn undo(viewer: &Viewer, stream: &str, event: &ReadEvent, is_reverted: bool) -> Markup {
    let (stream, id) = (stream.to_owned(), event.id);
    match is_reverted {
        _ if !is_plain(event) => html! {},
        true => viewer.button(&Action::BringBack { stream, id }),
        false => viewer.button(&Action::Revert { stream, id }),
    }
}

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let stream = required(query, "stream")?;
    let event = plan::event(site, &stream, id_in(query)?, DATA_CHARS_MAX)?;
    let context = Context::read(site, &stream, std::slice::from_ref(&event))?;
    let has_its_key = |table: &Table| {
        let is_by_key = || site.view(&table.name).is_ok_and(|view| view.definition.key.trim() == "@key");
        event.key.as_deref().is_some_and(|key| table.row_key(&stream, key).is_some())
            && (table.tracked_key.is_some() || is_by_key())
    };
    let tables: Vec<Table> = site.tables()?.into_iter().filter(has_its_key).collect();
    let (events, words) = (address("/events", &[("stream", &stream)]), context.words(&event));
    let of_key = |show: &dyn Fn(&str) -> Markup| event.key.as_deref().map(show).unwrap_or_default();
    let details = [
        // The heading has only the beginning of a long type.
        ("Type", name(&event.kind)),
        (
            "Key",
            of_key(&|key| html! { a href=(address("/events", &[("stream", &stream), ("key", key)])) { (name(key)) } }),
        ),
        ("Written by", author(&event, viewer.overview())),
        ("Time", time(event.hlc.millis())),
        (
            "Its row in",
            of_key(&|key| {
                html! {
                    @for (at, table) in tables.iter().enumerate() {
                        @if at > 0 { ", " } a href=(row_address(&table.name, table.row_key(&stream, key).unwrap_or(key))) { (name(&table.name)) }
                    }
                }
            }),
        ),
    ];
    let undo = undo(viewer, &stream, &event, context.is_reverted(event.id));
    Ok(html! {
        (crumbs(&[("/streams", html! { "Streams" }), (&events, name(&stream))]))
        h1 { (context.title(&event)) @if let Some(key) = &event.key { " " (short_name(key)) } " " (context.marks(&event)) }
        @if !words.0.is_empty() { p.lead { (words) } }
        (facts(details))
        div.long { (facts([("Id", copyable(&event.id.to_string()))])) }
        @if event.data != "{}" {
            h2 {
                "Data " small { @if event.data.chars().nth(DATA_CHARS_MAX - 1).is_some() { "more than " } (bytes(event.data.len() as u64)) }
            }
            div.card.sheet { (tree(&event.data)) }
        }
        @if event.meta != "{}" { h2 { "Metadata" } div.card.sheet { (tree(&event.meta)) } }
        @if !undo.0.is_empty() { p.buttons { (undo) } }
    })
}

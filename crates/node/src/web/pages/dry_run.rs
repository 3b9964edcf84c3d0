//! The dry run of an order to forget: all that a key reaches, and the form that gives the order.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};

use crate::error::Result;
use crate::site::admin::{Preview, Reached};
use crate::site::inspect::Inspect;
use crate::web::action::{Action, IN_STREAM, KEEP};
use crate::web::form::{fields, required};
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{Tone, crumbs, empty, notice, pill};
use crate::web::plan::chosen_streams;
use crate::web::text::{capitalized, count, name, number, sentence, short_name};
use crate::web::viewer::Viewer;

/// Maximum lines on one page.
const LINES_MAX: usize = 25;

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let key = required(query, "key")?;
    let streams = chosen_streams(&Vec::from_iter(fields(query).map(|(name, _)| name)));
    let Preview { lines: reached, warnings } = site.forget_preview(&key, &streams)?;
    let paging = Paging::of(query, reached.len(), LINES_MAX);
    let columns = [
        Column::Text("Stream or table"),
        Column::State("Effect"),
        Column::Text("Key"),
        Column::Figure("Events"),
        Column::Prose("Why"),
    ];
    let with_key: BTreeSet<&str> =
        reached.iter().filter(|line| line.reason == "key").filter_map(|line| line.stream.as_deref()).collect();
    let ordered: BTreeSet<&str> =
        reached.iter().filter(|line| line.action == "forget").filter_map(|line| line.stream.as_deref()).collect();
    let events = reached.iter().filter_map(|line| line.events).sum();
    Ok(html! {
        (crumbs(&[("/forgetting", html! { "Forgetting" })]))
        h1 { "Dry run for " (name(&key)) }
        @if !warnings.is_empty() {
            (notice(Tone::Warning, &html! { "This list may be incomplete" }, &html! {
                @for warning in &warnings { p { (sentence(&capitalized(warning))) } }
            }, &html! {}))
        }
        @if reached.is_empty() {
            (empty("No stream has this key", html! { "Check its spelling, with capitals and spaces. " a href="/forgetting" { "Try another key" } }))
        } @else {
            p.lead {
                "The key reaches " (count(events, "event")) " here. Nothing has been changed. Check that every line is about this person."
            }
            (table(&columns, paging.entries(&reached).iter().map(row)))
            (paging.links())
            @if viewer.is_at_database() {
                @if with_key.len() > 1 { (narrow(&key, &with_key)) }
                h2 { "Give the order" }
                (order(viewer, &key, &streams, &ordered))
            } @else {
                h2 { "Give an order for each stream " small { "An edge node does not find rows that refer to the key" } }
                @for stream in ordered.iter().take(LINES_MAX) { (order(viewer, &key, &[(*stream).to_owned()], &[*stream].into())) }
            }
        }
    })
}

fn row(line: &Reached) -> Vec<Markup> {
    let effect = match line.action.as_str() {
        "forget" => pill(Tone::Neutral, "To forget"),
        "delete" => pill(Tone::Warning, "To delete here"),
        _ => pill(Tone::Warning, "To unlink"),
    };
    vec![
        line.table.as_deref().or(line.stream.as_deref()).map(name).unwrap_or_default(),
        effect,
        line.key.as_deref().map(name).unwrap_or_default(),
        html! { (line.events.map(number).unwrap_or_default()) },
        if line.reason == "key" {
            html! { "It has the key" }
        } else {
            sentence(&capitalized(&line.reason))
        },
    ]
}

/// Shows the form that repeats the dry run for some of the streams that have the key.
fn narrow(key: &str, streams: &BTreeSet<&str>) -> Markup {
    html! {
        h2 { "Streams in which it is this person's key" }
        form.card.sheet.fields.wide action="/forget" {
            input type="hidden" name="key" value=(key);
            div.choices {
                @for stream in streams { label { input type="checkbox" name={ (IN_STREAM) (stream) } checked; (name(stream)) } }
            }
            p { button { "Repeat the dry run" } }
        }
    }
}

/// Shows the form for an order. The key is looked for in `streams`, or in all, and leads to the streams `ordered`.
fn order(viewer: &Viewer, key: &str, streams: &[String], ordered: &BTreeSet<&str>) -> Markup {
    html! {
        form.card.sheet.fields.wide action="/action" {
            input type="hidden" name="key" value=(key);
            @for stream in streams { input type="hidden" name={ (IN_STREAM) (stream) } value="on"; }
            p.soft { "Everything is removed, except the properties or columns that you name, such as " code { "sku, qty" } "." }
            @for stream in ordered {
                label {
                    span { "Keep in " (short_name(stream)) }
                    input name={ (KEEP) (stream) } autocomplete="off";
                }
            }
            p.buttons { (viewer.submit(&Action::Forget { key: String::new(), choices: BTreeMap::new() })) }
        }
    }
}

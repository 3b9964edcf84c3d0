//! The dry run of an order to forget: all that a key reaches, and the form that gives the order.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};

use crate::error::Result;
use crate::site::admin::{Admission, Preview, Reached};
use crate::site::inspect::{Cells, Inspect, Selection, Table};
use crate::web::action::{Action, IN_STREAM, KEEP};
use crate::web::form::{address, fields, required};
use crate::web::pages::row_address;
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{MAGNIFIER, PAIR_CHARS_MAX, Tone, crumbs, empty, json, notice, optional, pairs, pill};
use crate::web::plan::chosen_streams;
use crate::web::text::{capitalized, count, cut, list, name, number, sentence, short_name};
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
        Column::Prose("Content"),
        Column::Figure("Events"),
        Column::Text("Found by"),
    ];
    let tables = site.tables().unwrap_or_default();
    let admissions = site.admissions().unwrap_or_default();
    let with_key: BTreeSet<&str> = reached
        .iter()
        .filter(|line| ["key", "former key"].contains(&line.reason.as_str()))
        .filter_map(|line| line.stream.as_deref())
        .collect();
    let ordered: BTreeSet<&str> =
        reached.iter().filter(|line| line.action == "forget").filter_map(|line| line.stream.as_deref()).collect();
    let events = reached.iter().filter_map(|line| line.events).sum();
    // A choice and an order are never on one page, where a changed choice would not count.
    let is_ambiguous = viewer.is_at_database() && streams.is_empty() && with_key.len() > 1;
    let row = |line| row(site, &tables, line, is_ambiguous);
    Ok(html! {
        (crumbs(&[("/forgetting", html! { "Forgetting" })]))
        h1 { "Dry run for " (name(&key)) }
        @if !warnings.is_empty() {
            (notice(Tone::Warning, &html! { "This list may be incomplete" }, &html! {
                @for warning in &warnings { p { (sentence(&capitalized(warning))) } }
            }, &html! {}))
        }
        @if reached.is_empty() {
            (empty(MAGNIFIER, "No stream has this key", html! { "Check its spelling, with capitals and spaces. " a href="/forgetting" { "Try another key" } }))
        } @else {
            p.lead {
                "The key reaches " (count(events, "event")) " here. Nothing has been changed. Check that every line is about this person."
            }
            (table(&columns, paging.entries(&reached).iter().map(row)))
            (paging.links())
            @if is_ambiguous {
                h2 { "Choose the streams" }
                (narrow(&key, &with_key))
            } @else if viewer.is_at_database() {
                h2 { "Give the order" }
                (order(viewer, &admissions, &key, &streams, &ordered))
            } @else {
                h2 { "Give an order for each stream" }
                p.lead { "An edge node does not find rows that refer to the key. Forget rows of shared tables at a PostgreSQL site." }
                @for stream in ordered.iter().take(LINES_MAX) { (order(viewer, &admissions, &key, &[(*stream).to_owned()], &[*stream].into())) }
            }
        }
    })
}

fn row(site: &dyn Inspect, tables: &[Table], line: &Reached, is_ambiguous: bool) -> Vec<Markup> {
    let effect = match line.action.as_str() {
        _ if is_ambiguous => html! {},
        "forget" => pill(Tone::Critical, "To forget"),
        "delete" => pill(Tone::Critical, "To delete here"),
        _ => pill(Tone::Warning, "To unlink"),
    };
    let tracked = tables.iter().find(|table| Some(&table.name) == line.table.as_ref());
    let (key, content) = match (&line.key, &line.stream, tracked) {
        (Some(key), _, Some(table)) => {
            let last = site.history(table, key).into_iter().flatten().filter_map(|step| step.row).next_back();
            (html! { a href=(row_address(&table.name, key)) { (name(key)) } }, last.as_ref().map(cells))
        }
        (Some(key), Some(stream), None) => {
            let newest = site.newest(stream, &Selection { key: Some(key.clone()), ..Selection::default() }, 1);
            let events = address("/events", &[("stream", stream), ("key", key)]);
            (
                html! { a href=(events) { (name(key)) } },
                newest.iter().flatten().next().map(|event| json::line(&event.data)),
            )
        }
        (key, ..) => (key.as_deref().map(name).unwrap_or_default(), None),
    };
    vec![
        line.table.as_deref().or(line.stream.as_deref()).map(name).unwrap_or_default(),
        effect,
        key,
        content.unwrap_or_default(),
        html! { (line.events.map(number).unwrap_or_default()) },
        if line.reason == "key" {
            html! { "its own key" }
        } else {
            name(&line.reason)
        },
    ]
}

fn cells(row: &Cells) -> Markup {
    pairs(
        row.iter().filter_map(|(column, value)| Some((column.as_str(), cut(value.as_deref()?, PAIR_CHARS_MAX)))),
        false,
    )
}

/// Shows the form that repeats the dry run for some of the streams that have the key.
fn narrow(key: &str, streams: &BTreeSet<&str>) -> Markup {
    html! {
        form.card.sheet.wide action="/forget" {
            input type="hidden" name="key" value=(key);
            p { "Several streams have this key. Choose those in which it means this person. Rows that refer to the chosen ones come with them." }
            div.choices {
                @for stream in streams { label { input type="checkbox" name={ (IN_STREAM) (stream) }; (name(stream)) } }
            }
            p.buttons { button { "Continue" } a href="/forgetting" { "Cancel" } }
        }
    }
}

/// Shows the form for an order. The key is looked for in `streams`, or in all, and leads to the streams `ordered`.
fn order(viewer: &Viewer, admissions: &[Admission], key: &str, streams: &[String], ordered: &BTreeSet<&str>) -> Markup {
    let unsent = ordered.iter().find(|stream| viewer.overview().may_not_send(admissions, stream));
    html! {
        form.card.sheet.fields.wide action="/action" {
            input type="hidden" name="key" value=(key);
            @for stream in streams { input type="hidden" name={ (IN_STREAM) (stream) } value="on"; }
            p {
                "The order removes this content from " (list(&Vec::from_iter(ordered.iter().copied()), 5))
                @if let Some(stream) = unsent { " " b { "only at this device" } ", which may not send " (short_name(stream)) "." }
                @else { " at all sites." }
            }
            (optional("Keep some fields", html! {
                p.soft { "Name the properties or columns that may stay, such as " code { "sku, qty" } "." }
                @for stream in ordered {
                    label { span { "Keep in " (short_name(stream)) } input name={ (KEEP) (stream) } autocomplete="off"; }
                }
            }))
            p.buttons { (viewer.labelled_submit(&Action::Forget { key: String::new(), choices: BTreeMap::new() }, "Review the order")) a href="/forgetting" { "Cancel" } }
        }
    }
}

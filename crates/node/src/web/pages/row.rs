//! The page of one row: each of its states, with the event that led to it.

use maud::{Markup, html};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::inspect::{Cells, Inspect, Step};
use crate::web::form::{address, field, required};
use crate::web::pages::conflicts::Listed;
use crate::web::pages::event::{Context, undo};
use crate::web::pages::{author, event_address, origin, row_address, time};
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{crumbs, empty};
use crate::web::text::{name, number, short_name, value};
use crate::web::viewer::Viewer;

/// Maximum changes in the list of one page.
const CHANGES_MAX: usize = 25;

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let (shown, key) = (site.table(&required(query, "table")?)?, required(query, "key")?);
    let steps = site.history(&shown, &key)?;
    // Counted from 1.
    let at = field(query, "at").and_then(|at| at.parse().ok()).unwrap_or(usize::MAX).max(1).min(steps.len());
    let Some((step, before)) = steps.get(..at).and_then(<[Step]>::split_last) else {
        return Err(Error::new(Kind::NotFound, format!("{} has never had a row with the key \"{key}\"", shown.name)));
    };
    let newest_first: Vec<(usize, &Step)> = (1..=steps.len()).rev().zip(steps.iter().rev()).collect();
    let paging = Paging::of(query, steps.len(), CHANGES_MAX);
    let listed = paging.entries(&newest_first);
    let ids: Vec<Uuid> = listed.iter().map(|(_, step)| step.id).chain([step.id]).collect();
    let events = site.events(&shown.stream, &ids, 0)?;
    let context = Context::read(site, &shown.stream, &events)?;
    let event_of = |step: &Step| events.iter().find(|event| event.id == step.id);
    let conflicts = Listed::of(site, &shown, site.conflicts(&shown, Some(&key))?)?;
    let here = row_address(&shown.name, &key);
    let line = |(at, step): &(usize, &Step)| {
        let event = event_of(step);
        vec![
            html! { a href={ (here) "&at=" (at) } { "Change " (number(*at as u64)) } },
            html! {
                @if let Some(event) = event { a href=(event_address(&shown.stream, event.id)) { (context.title(event)) } " " (context.marks(event)) }
            },
            event.map(|event| author(event, viewer.overview())).unwrap_or_default(),
            time(step.hlc.millis()),
        ]
    };
    let columns = [Column::Text("Change"), Column::State("Event"), Column::Text("Written by"), Column::Text("Time")];
    let rows = address("/rows", &[("table", &shown.name)]);
    Ok(html! {
        (crumbs(&[("/tables", html! { "Tables" }), (&rows, name(&shown.name))]))
        h1 { (short_name(&shown.name)) " " (short_name(&key)) @if key.is_empty() { small { "with an empty key" } } }
        @for conflict in &conflicts { (conflict.shown(viewer)) }
        section #step {
            h2 {
                @if at == steps.len() { "Now, after" } @else { "After" }
                " change " (number(at as u64)) " of " (number(steps.len() as u64))
            }
            (state(step.row.as_ref(), before.last().and_then(|before| before.row.as_ref())))
            @if let Some(event) = event_of(step) {
                p.paging {
                    span { (context.title(event)) " " (origin(event, viewer.overview())) }
                    (undo(viewer, &shown.stream, event, context.is_reverted(event.id)))
                }
            }
        }
        h2 { "All changes" }
        @if steps.len() > 1 {
            form.search.tools action="/row" {
                input type="hidden" name="table" value=(shown.name);
                input type="hidden" name="key" value=(key);
                label.slider { "Through time" input #at type="range" name="at" min="1" max=(steps.len()) value=(at); }
                button { "Show" }
            }
        }
        (table(&columns, listed.iter().map(line)))
        (paging.links())
    })
}

/// Shows a row, and the earlier values of the columns that have changed.
fn state(row: Option<&Cells>, before: Option<&Cells>) -> Markup {
    let Some(row) = row else { return empty("There is no row", html! {}) };
    let rows = row.iter().map(|(column, now)| {
        let earlier = before.and_then(|before| before.iter().find(|(other, was)| other == column && was != now));
        let shown = html! {
            @if let Some((_, was)) = earlier { mark { (value(now.as_deref())) } p.soft { "Before: " (value(was.as_deref())) } }
            @else { (value(now.as_deref())) }
        };
        vec![name(column), shown]
    });
    table(&[Column::Text("Column"), Column::Prose("Value")], rows)
}

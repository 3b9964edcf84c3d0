//! The page of one row: each of its states, with the event that led to it.

use maud::{Markup, html};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::inspect::{Cells, Inspect, Step, VALUE_CHARS_MAX};
use crate::web::form::{address, encoded, field, required};
use crate::web::layout::Viewer;
use crate::web::pages::conflicts::Listed;
use crate::web::pages::events::undo;
use crate::web::pages::{origin, row_address, table};
use crate::web::paging::Paging;
use crate::web::text::{moment, name, number, sentence, value};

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
    let (events, reverted) = (site.events(&shown.stream, &ids, VALUE_CHARS_MAX)?, site.reverted(&shown.stream, &ids)?);
    let event_of = |step: &Step| events.iter().find(|event| event.id == step.id);
    let conflicts = Listed::of(site, &shown, site.conflicts(&shown, Some(&key))?)?;
    let here = row_address(&shown.name, &key);
    let line = |(at, step): &(usize, &Step)| {
        let (event, is_reverted) = (event_of(step), reverted.contains(&step.id));
        vec![
            html! { a href={ (here) "&at=" (at) } { "Change " (number(*at as u64)) } },
            html! { @if let Some(event) = event { (name(&event.kind)) } @if is_reverted { " (reverted)" } },
            event.map_or_else(|| html! { (moment(step.hlc)) }, |event| origin(event, &viewer.overview)),
        ]
    };
    Ok(html! {
        h1 { a href=(address("/rows", &[("table", &shown.name)])) { (name(&shown.name)) } " / " (name(&key)) }
        @for conflict in &conflicts { (conflict.shown(viewer)) }
        @if steps.len() > 1 {
            form action="/row" {
                input type="hidden" name="table" value=(shown.name);
                input type="hidden" name="key" value=(key);
                label { "Through time " input #at type="range" name="at" min="1" max=(steps.len()) value=(at); }
                " " button { "Show" }
            }
        }
        section #step {
            h2 {
                @if at == steps.len() { "Now, after" } @else { "After" }
                " change " (number(at as u64)) " of " (number(steps.len() as u64))
            }
            (state(step.row.as_ref(), before.last().and_then(|before| before.row.as_ref())))
            @if let Some(event) = event_of(step) {
                p { (name(&event.kind)) " " (origin(event, &viewer.overview)) ": " code { (sentence(&event.data)) } }
                p { (undo(viewer, &shown.stream, event, reverted.contains(&event.id))) }
            }
        }
        h2 { "All changes" }
        (table(&["Change", "Event", "Written"], listed.iter().map(line)))
        (paging.links("/row", &format!("table={}&key={}&", encoded(&shown.name), encoded(&key))))
    })
}

/// Shows a row, and the earlier values of the columns that have changed.
fn state(row: Option<&Cells>, before: Option<&Cells>) -> Markup {
    let Some(row) = row else { return html! { p { "There is no row." } } };
    let rows = row.iter().map(|(column, now)| {
        let earlier = before.and_then(|before| before.iter().find(|(other, was)| other == column && was != now));
        vec![name(column), value(now.as_deref()), earlier.map_or_else(|| html! {}, |(_, was)| value(was.as_deref()))]
    });
    table(&["Column", "Value", "Was"], rows)
}

//! The page of one row: each of its states, with the event that led to it.

use std::collections::BTreeMap;

use maud::{Markup, html};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};
use crate::site::admin::Difference;
use crate::site::inspect::{Cells, Inspect, RowVersion, Table};
use crate::web::form::{address, field, required};
use crate::web::overview::Waiting;
use crate::web::pages::conflicts::Listed;
use crate::web::pages::event::{Context, undo};
use crate::web::pages::{author, event_address, origin, row_address, time};
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{PAIR_CHARS_MAX, Tone, crumbs, empty, error_text, faint, link_button, notice, pairs};
use crate::web::section::Section;
use crate::web::text::{cut, message, name, number, value};
use crate::web::viewer::Viewer;

/// Maximum changes in the list of one page.
const CHANGES_MAX: usize = 25;
/// Bytes from which a value is folded, and its row is shown as a list.
const LONG_FROM: usize = 60;

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let (shown, key) = (site.table(&required(query, "table")?)?, required(query, "key")?);
    let steps = site.history(&shown, &key)?;
    // Counted from 1.
    let at = field(query, "at").and_then(|at| at.parse().ok()).unwrap_or(usize::MAX).max(1).min(steps.len());
    let rows = address("/rows", &[("table", &shown.name)]);
    let heading = html! {
        (crumbs(&[("/tables", html! { "Tables" }), (&rows, name(&shown.name))]))
        h1 { "Row " (name(&key)) @if key.is_empty() { small { "with an empty key" } } }
    };
    let deviation = deviation(viewer, site, &shown, &key);
    let Some((step, before)) = steps.get(..at).and_then(<[RowVersion]>::split_last) else {
        if !deviation.0.is_empty() {
            return Ok(html! { (heading) (deviation) });
        }
        return Err(Error::new(Kind::NotFound, format!("{} has never had a row with the key \"{key}\"", shown.name)));
    };
    let newest_first: Vec<(usize, &RowVersion)> = (1..=steps.len()).rev().zip(steps.iter().rev()).collect();
    let paging = Paging::of(query, steps.len(), CHANGES_MAX);
    let listed = paging.entries(&newest_first);
    // A row that has changed its scope has events in several streams.
    let mut ids = BTreeMap::<&str, Vec<Uuid>>::new();
    for step in listed.iter().map(|(_, step)| *step).chain([step]) {
        ids.entry(&step.stream).or_default().push(step.id);
    }
    let mut streams = BTreeMap::new();
    for (stream, ids) in ids {
        let events = site.events(stream, &ids, 0)?;
        streams.insert(stream, (Context::read(site, stream, &events)?, events));
    }
    let event_of = |step: &RowVersion| {
        let (context, events) = streams.get(step.stream.as_str())?;
        Some((events.iter().find(|event| event.id == step.id)?, context))
    };
    let mut conflicts = Listed::of(site, &shown, site.conflicts(&shown, Some(&key))?)?;
    if !conflicts.is_empty() {
        Listed::read_transactions(site, &site.tables()?, &mut conflicts)?;
    }
    let here = row_address(&shown.name, &key);
    let line = |(number_of_step, step): &(usize, &RowVersion)| {
        let (event, before) = (event_of(step), number_of_step.checked_sub(2).and_then(|place| steps.get(place)));
        vec![
            html! { a href={ (here) "&at=" (number_of_step) } { "Change " (number(*number_of_step as u64)) } },
            html! {
                @if let Some((event, context)) = event { a href=(event_address(&step.stream, event.id)) { (context.title(event)) } " " (context.marks(event)) }
            },
            changes(step.row.as_ref(), before.and_then(|before| before.row.as_ref())),
            event.map(|(event, _)| author(event, viewer.overview())).unwrap_or_default(),
            time(step.hlc.millis()),
        ]
    };
    let columns = [
        Column::Text("Change"),
        Column::State("Event"),
        Column::Prose("What changed"),
        Column::Note("Written by"),
        Column::Note("Time"),
    ];
    Ok(html! {
        (heading)
        (deviation)
        @for conflict in &conflicts { (conflict.shown(viewer)) }
        div.card.steps {
            @if steps.len() > 1 {
                form.search.tools action="/row" {
                    input type="hidden" name="table" value=(shown.name);
                    input type="hidden" name="key" value=(key);
                    label.slider {
                        "Through time" span { "1" } input #at type="range" name="at" min="1" max=(steps.len()) value=(at);
                        span { (number(steps.len() as u64)) }
                    }
                    button { "Show" }
                }
            }
            section #step {
                h2 {
                    "After change " (number(at as u64)) " of " (number(steps.len() as u64))
                    " " small { "As its events give it" }
                }
                (state(step.row.as_ref(), before.last().and_then(|before| before.row.as_ref())))
                @if let Some((event, context)) = event_of(step) {
                    p.card.paging {
                        span { (context.title(event)) " " (origin(event, viewer.overview())) }
                        (undo(viewer, &step.stream, event, context.is_reverted(event.id)))
                    }
                }
            }
        }
        h2 { "All changes" }
        (table(&columns, listed.iter().map(line)))
        (paging.links())
    })
}

/// Warns if the table has another row than its events give, or if that cannot be found out.
fn deviation(viewer: &Viewer, site: &dyn Inspect, shown: &Table, key: &str) -> Markup {
    let (mut differences, error) = site.differences().map_or_else(|error| (Vec::new(), Some(error)), |all| (all, None));
    // An edge node knows only the view that differs.
    let may_differ = differences.iter().any(|one| one.table == shown.name && one.key.is_none());
    differences.retain(|one| one.table == shown.name && one.key.as_deref() == Some(key));
    let is_its = |one: &&Waiting| {
        let place = one.stream.as_deref().zip(one.pending.key.as_deref());
        place.is_some_and(|(stream, of_event)| shown.row_key(stream, of_event) == Some(key))
    };
    let is_of_table = |one: &&Waiting| shown.tracked_key.is_some() || one.pending.view.as_ref() == Some(&shown.name);
    html! {
        @if let Some(error) = &error {
            (notice(Tone::Unknown, &html! { "It is not known whether the row in the table differs" }, &error_text(error), &html! {}))
        }
        @if may_differ {
            @let body = html! { p { "The last self-check has found differences in this view." } };
            (notice(Tone::Warning, &html! { "The row in the view may differ from its events" }, &body, &link_button("Open Tables", "/tables")))
        }
        @if !differences.is_empty() {
            @let column = |one: &Difference| name(one.column.as_deref().unwrap_or("All"));
            div.joined {
                (notice(Tone::Critical, &html! { "The row in the table differs from its events" }, &html! {}, &link_button("Open Tables", "/tables")))
                (compared("Column", differences.iter().take(CHANGES_MAX).map(|one| (column(one), one))))
            }
        }
        @if let Some(waiting) = viewer.overview().entries().filter(is_its).find(is_of_table) {
            @let body = html! { p { (message(&waiting.pending.reason, 400)) } };
            (notice(Tone::Warning, &html! { "The table has not taken all changes of this row" }, &body, &link_button("Open Pending", "/pending")))
        }
    }
}

/// Shows the two values of each difference side by side, after a cell that says where the difference is.
pub fn compared<'a>(heading: &str, all: impl Iterator<Item = (Markup, &'a Difference)>) -> Markup {
    let columns =
        [Column::Text(heading), Column::Text("Here"), Column::Text("By its events"), Column::Prose("Problem")];
    let rows = all.map(|(place, one)| match one.column {
        Some(_) => vec![place, folded(one.value_here.as_deref()), folded(one.value_by_events.as_deref())],
        None => vec![place, html! {}, html! {}, message(&one.problem, 400)],
    });
    html! { div.compared.aligned { (table(&columns, rows)) } }
}

fn is_long(text: Option<&str>) -> bool {
    text.is_some_and(|text| text.len() > LONG_FROM)
}

/// Shows a value. A long one takes at most two lines until it is unfolded.
fn folded(text: Option<&str>) -> Markup {
    html! { @if is_long(text) { details.value { summary { (value(text)) } } } @else { (value(text)) } }
}

/// Returns the earlier value of a column, if it has changed.
fn earlier<'a>(before: Option<&'a Cells>, (column, now): &(String, Option<String>)) -> Option<Option<&'a str>> {
    before?.iter().find(|(other, was)| other == column && was != now).map(|(_, was)| was.as_deref())
}

/// Shows a row, and the earlier values of the columns that have changed.
fn state(row: Option<&Cells>, before: Option<&Cells>) -> Markup {
    let Some(row) = row else { return empty(Section::Tables.icon(), "There is no row", html! {}) };
    let is_list = row.iter().chain(before.into_iter().flatten()).any(|(_, text)| is_long(text.as_deref()));
    html! {
        dl class=(if is_list { "card ruled" } else { "card facts" }) {
            @for cell @ (column, now) in row {
                @let now = folded(now.as_deref());
                div {
                    dt { (name(column)) }
                    @match earlier(before, cell) {
                        Some(was) if is_list => { dd.changed { div { small { "Before" } (folded(was)) } div { small { "After" } (now) } } },
                        Some(was) => { dd { mark { (now) } " " small.soft { "was " (value(was)) } } },
                        None => { dd { (now) } },
                    }
                }
            }
        }
    }
}

/// Shows what a step has changed, on one line.
fn changes(row: Option<&Cells>, before: Option<&Cells>) -> Markup {
    let short = |text: Option<&str>| text.map_or_else(|| value(None), |text| cut(text, PAIR_CHARS_MAX));
    match (row, before) {
        (None, None) => html! {},
        (None, Some(_)) => faint("The row is gone"),
        (Some(_), None) => faint("The row is new"),
        (Some(row), Some(_)) => {
            let changed = row.iter().filter_map(|cell @ (column, now)| {
                Some((column.as_str(), html! { (short(earlier(before, cell)?)) " → " (short(now.as_deref())) }))
            });
            pairs(changed, false)
        }
    }
}

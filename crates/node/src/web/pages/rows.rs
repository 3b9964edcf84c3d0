//! The page of a view or a tracked table: its rows, each of which leads to its history.

use maud::{Markup, html};

use crate::error::Result;
use crate::site::inspect::{Cells, Inspect};
use crate::web::form::required;
use crate::web::pages::{row_address, stream_link};
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{Tone, crumbs, empty, error_text, notice};
use crate::web::section::Section;
use crate::web::text::{count, moment, name, value};
use crate::web::viewer::Viewer;

/// Maximum rows on one page.
const ROWS_MAX: usize = 25;
/// Maximum columns in the list. The page of a row has all.
const COLUMNS_MAX: usize = 6;
/// Maximum columns in a list that has at least as many long ones, and the characters from which a column is long.
const LONG_COLUMNS_MAX: usize = 3;
const LONG_FROM: usize = 24;

pub fn page(_: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let shown = site.table(&required(query, "table")?)?;
    let read = |total| site.rows(&shown, Paging::of(query, total, ROWS_MAX).skipped(), ROWS_MAX);
    let found = match read(u32::MAX as usize) {
        // The page lies beyond the end.
        Ok((total, rows)) if total > 0 && rows.is_empty() => read(total),
        found => found,
    };
    let list = match found {
        Err(error) if error.concerns_a_part() => {
            let body =
                html! { (error_text(&error)) p { "Enter a key, or use " code { "gundb view show" } " or SQL." } };
            notice(Tone::Unknown, &html! { "The rows cannot be listed" }, &body, &html! {})
        }
        Ok((0, _)) => empty(
            Section::Tables.icon(),
            "No rows yet",
            html! { "They appear as events are appended to " (stream_link(&shown.stream)) "." },
        ),
        found => {
            let (total, rows) = found?;
            html! {
                (listed(&shown.name, &rows))
                @if total > ROWS_MAX { (Paging::of(query, total, ROWS_MAX).links()) } @else { p.paging { span { (count(total as u64, "row")) } } }
            }
        }
    };
    let partial_before_ms = if shown.tracked_key.is_some() { None } else { site.partial_before_ms(&shown.stream)? };
    Ok(html! {
        (crumbs(&[("/tables", html! { "Tables" })]))
        h1 { (name(&shown.name)) }
        p.lead {
            @if shown.tracked_key.is_some() { "A shared table, whose changes are the events of " } @else { "A view of the stream " }
            (stream_link(&shown.stream)) ". Open a row to see its history."
        }
        @if let Some(before_ms) = partial_before_ms {
            @let body = html! { p { "This site does not keep its events from before " (moment(before_ms)) "." } };
            (notice(Tone::Unknown, &html! { "This view is partial" }, &body, &html! {}))
        }
        form.search.tools action="/row" {
            input type="hidden" name="table" value=(shown.name);
            input name="key" aria-label="Key" placeholder="Key";
            button { "Open" }
        }
        (list)
    })
}

/// Shows the first columns of rows, and counts the others.
fn listed(table_name: &str, rows: &[(String, Cells)]) -> Markup {
    let names = rows.first().map(|(_, cells)| cells.as_slice()).unwrap_or_default();
    let values = |at: usize| rows.iter().filter_map(move |(_, cells)| cells.get(at)?.1.as_deref());
    let is_number = |at: usize| values(at).all(|text| serde_json::from_str::<serde_json::Number>(text).is_ok());
    let is_long = |at: &usize| values(*at).any(|text| text.chars().nth(LONG_FROM).is_some());
    let is_crowded = (0..COLUMNS_MAX).filter(is_long).count() >= LONG_COLUMNS_MAX;
    let shown = names.len().min(if is_crowded { LONG_COLUMNS_MAX } else { COLUMNS_MAX });
    let columns = names.iter().take(shown).enumerate();
    let columns = columns.map(|(at, (name, _))| if is_number(at) { Column::Figure(name) } else { Column::Text(name) });
    let columns = Vec::from_iter([Column::Text("Key")].into_iter().chain(columns).chain([Column::Note("More")]));
    let cells = rows.iter().map(|(key, cells)| {
        let key = html! { a href=(row_address(table_name, key)) { (name(key)) @if key.is_empty() { i { "empty" } } } };
        let more = html! { @if names.len() > shown { "+" (count((names.len() - shown) as u64, "field")) } };
        let values = cells.iter().take(shown).map(|(_, text)| value(text.as_deref()));
        Vec::from_iter([key].into_iter().chain(values).chain([more]))
    });
    html! { div.rows.aligned[is_crowded] { (table(&columns, cells)) } }
}

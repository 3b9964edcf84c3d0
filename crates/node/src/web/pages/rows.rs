//! The page of a view or a tracked table: its rows, each of which leads to its history.

use maud::{Markup, html};

use crate::error::Result;
use crate::site::inspect::Inspect;
use crate::web::form::{encoded, required};
use crate::web::layout::{Viewer, error_text};
use crate::web::overview::concerns_a_part;
use crate::web::pages::{row_address, table};
use crate::web::paging::Paging;
use crate::web::text::{count, name, value};

/// Maximum rows on one page.
const ROWS_MAX: usize = 50;
/// Maximum columns in the list. The page of a row has all.
const COLUMNS_MAX: usize = 8;

pub fn page(_: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let shown = site.table(&required(query, "table")?)?;
    let read = |total| site.rows(&shown, Paging::of(query, total, ROWS_MAX).skipped(), ROWS_MAX);
    let found = match read(u32::MAX as usize) {
        // The page lies beyond the end.
        Ok((total, rows)) if total > 0 && rows.is_empty() => read(total),
        found => found,
    };
    let list = match found {
        Err(error) if concerns_a_part(&error) => html! {
            p { "The rows cannot be listed. Enter a key, or use " code { "gundb view show" } " or SQL." }
            (error_text(&error))
        },
        found => {
            let (total, rows) = found?;
            let columns = rows.first().map(|(_, cells)| cells.as_slice()).unwrap_or_default();
            let headings = columns.iter().take(COLUMNS_MAX).map(|(name, _)| name.as_str());
            let headings: Vec<&str> = ["Key"].into_iter().chain(headings).collect();
            let rows = rows.iter().map(|(key, cells)| {
                let key = html! { a href=(row_address(&shown.name, key)) { (name(key)) @if key.is_empty() { i { "empty" } } } };
                [key].into_iter().chain(cells.iter().map(|(_, text)| value(text.as_deref()))).collect()
            });
            html! {
                p {
                    (count(total as u64, "row")) "."
                    @if columns.len() > COLUMNS_MAX { " The first " (COLUMNS_MAX) " of " (columns.len()) " columns are shown." }
                }
                @if total > 0 { (table(&headings, rows)) }
                (Paging::of(query, total, ROWS_MAX).links("/rows", &format!("table={}&", encoded(&shown.name))))
            }
        }
    };
    Ok(html! {
        h1 { "Rows of " (name(&shown.name)) }
        form action="/row" {
            input type="hidden" name="table" value=(shown.name);
            label { "Key " input name="key"; } " " button { "Show" }
        }
        (list)
    })
}

//! The page of a view or a tracked table: its rows, each of which leads to its history.

use gundb_core::fold::Fold;
use gundb_core::health::Code;
use gundb_core::tracked::options::{self, TableOptions};
use gundb_core::view::ColumnType;
use maud::{Markup, html};

use crate::error::{Error, Kind, Result};
use crate::site::inspect::{Cells, Inspect, ViewState};
use crate::view::View;
use crate::view::range::RowOrder;
use crate::web::form::{address, filled, required};
use crate::web::pages::sharing::options_in_words;
use crate::web::pages::{events_link, row_address};
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, SortLink, sortable_table};
use crate::web::parts::{Tone, crumbs, empty, error_text, link_button, notice, readable, snippet};
use crate::web::section::Section;
use crate::web::text::{count, moment, name, sentence, value};
use crate::web::viewer::Viewer;

/// Maximum rows on one page.
const ROWS_MAX: usize = 25;
/// Maximum columns in the list besides the key. The page of a row has all.
const COLUMNS_MAX: usize = 6;
/// Maximum columns in a list that has at least as many long ones, and the characters from which a column is long.
const LONG_COLUMNS_MAX: usize = 3;
const LONG_FROM: usize = 24;

pub fn page(viewer: &Viewer, site: &dyn Inspect, query: &str) -> Result<Markup> {
    let shown = site.table(&required(query, "table")?)?;
    let view = shown.tracked_key.is_none().then(|| site.view(&shown.name)).transpose()?;
    let view = view.as_deref();
    let order = view.map(|view| order_of(view, query)).transpose()?.unwrap_or_default();
    let read = |total| site.rows(&shown, order, Paging::of(query, total, ROWS_MAX).skipped(), ROWS_MAX);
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
            html! { "They appear as events are appended to " (events_link(&shown)) "." },
        ),
        found => {
            let (total, rows) = found?;
            html! {
                (listed(&shown.name, view, order, rows))
                @if total > ROWS_MAX { (Paging::of(query, total, ROWS_MAX).links()) } @else { p.paging { span { (count(total as u64, "row")) } } }
            }
        }
    };
    let partial_before_ms = if shown.tracked_key.is_some() { None } else { site.partial_before_ms(&shown.name)? };
    // Health has one such problem for the whole site. Its message names the views.
    let ignored = viewer.summary.problems.iter().find(|problem| problem.code == Some(Code::EventsIgnored));
    Ok(html! {
        (crumbs(&[("/tables", html! { "Tables" })]))
        h1 { (name(&shown.name)) }
        p.lead {
            @if shown.tracked_key.is_some() { "A shared table, whose changes are the events of " } @else if shown.is_kept { "A kept view of the stream " } @else { "A view of the stream " }
            (events_link(&shown)) ". "
            @if shown.is_kept { "It keeps what dropped events gave. " }
            "Open a row to see its history."
        }
        @if shown.tracked_key.is_some() { (readable(site.table_options(), |all| all.get(&shown.name).map(options).unwrap_or_default())?) }
        @if let Some(before_ms) = partial_before_ms {
            @let body = html! { p { "This site does not keep its events from before " (moment(before_ms)) "." } };
            (notice(Tone::Unknown, &html! { "This view is partial" }, &body, &html! {}))
        }
        @if let Some(view) = view {
            @if let Some(problem) = ignored { (viewer.problem(problem, Some(problem.section))) }
            (readable(site.view_state(&shown.name), |state| about(view, &state))?)
        }
        form.search.tools action="/row" {
            input type="hidden" name="table" value=(shown.name);
            input name="key" aria-label="Key" placeholder="Key";
            button { "Open" }
        }
        (list)
    })
}

/// Shows the options of a tracked table.
fn options(given: &TableOptions) -> Markup {
    let columns = |lead: &str, all| {
        Some(options::listed(all).join(", ")).filter(|all| !all.is_empty()).map(|all| format!("{lead} {all}."))
    };
    let keys = given.is_interleaved().then(|| format!("Keys are interleaved, for up to {} sites.", given.site_count()));
    let others = [columns("Changes are added up in", &given.sum), columns("Local columns:", &given.exclude), keys];
    let sentences = Vec::from_iter(options_in_words(given).into_iter().chain(others.into_iter().flatten()));
    html! {
        @if !sentences.is_empty() {
            details.more.definition open { summary { "Options" } @for text in &sentences { p { (sentence(text)) } } }
        }
    }
}

/// Shows the events that a view lacks, its version and its definition.
fn about(view: &View, state: &ViewState) -> Markup {
    let [pending, skipped] = [state.pending, state.skipped].map(Option::unwrap_or_default);
    let query = view.definition.query();
    html! {
        @if pending + skipped > 0 {
            @let body = html! {
                @if pending > 0 { p { "It cannot use " (count(pending, "event")) "." } }
                @if skipped > 0 { p { "It has skipped " (count(skipped, "event")) " without a key." } }
            };
            @let reasons = html! { @if pending > 0 { (link_button("See why", &address("/pending", &[("view", &view.name)]))) } };
            (notice(Tone::Warning, &html! { "This view leaves out " (count(pending + skipped, "event")) }, &body, &reasons))
        }
        details.more.definition open[query.is_some()] {
            summary {
                @match state.shared {
                    Some((version, true)) => { "Version " (version) ", shared with other sites" }
                    Some((version, false)) => { "Differs from the shared version " (version) }
                    None => "Defined at this site only",
                }
            }
            @if view.is_reduced() { p { "A function computes its rows." } }
            @else { (snippet(&query.as_ref().unwrap_or(&view.definition.columns).replace("\r\n", "\n").replace('\t', "    "))) }
        }
    }
}

/// Returns the position of a column by which rows can be sorted: one with single values.
fn sortable(view: &View, name: &str) -> Option<usize> {
    let column = view.parsed.columns.0.iter().find(|column| column.name == name);
    let is_single = column.is_none_or(|column| {
        matches!(column.column_type, ColumnType::Datum(_))
            && !matches!(column.fold, Fold::Mv | Fold::Set | Fold::RwSet | Fold::Map)
    });
    view.column_names().position(|other| other == name).filter(|_| is_single)
}

fn order_of(view: &View, query: &str) -> Result<RowOrder> {
    let position = |name: String| {
        sortable(view, &name).ok_or_else(|| Error::new(Kind::Usage, format!("the rows cannot be sorted by \"{name}\"")))
    };
    let is_descending = filled(query, "order").is_some_and(|order| order == "desc");
    Ok(RowOrder { column: filled(query, "sort").map(position).transpose()?, is_descending })
}

/// Returns the link that sorts by a column, or that reverses the order if the rows are sorted by it.
fn sort_link(view: &View, order: RowOrder, column: &str) -> Option<SortLink> {
    let is_sorted = sortable(view, column)? == order.column.unwrap_or(0);
    let next = if is_sorted && !order.is_descending { "desc" } else { "asc" };
    Some(SortLink {
        address: address("/rows", &[("table", &view.name), ("sort", column), ("order", next)]),
        direction: is_sorted.then_some(if order.is_descending { "descending" } else { "ascending" }),
    })
}

/// Shows the key and the first other columns of rows, and counts the rest. The first cell leads to the row.
fn listed(table_name: &str, view: Option<&View>, order: RowOrder, mut rows: Vec<(String, Cells)>) -> Markup {
    if view.is_none() {
        rows.iter_mut().for_each(|(key, cells)| cells.insert(0, ("Key".to_owned(), Some(key.clone()))));
    }
    let keys = view.map_or(1, |view| view.parsed.key.0.len());
    let names = rows.first().map(|(_, cells)| cells.as_slice()).unwrap_or_default();
    let values = |at: usize| rows.iter().filter_map(move |(_, cells)| cells.get(at)?.1.as_deref());
    let is_number =
        |at: usize| at > 0 && values(at).all(|text| serde_json::from_str::<serde_json::Number>(text).is_ok());
    let is_long = |at: &usize| values(*at).any(|text| text.chars().nth(LONG_FROM).is_some());
    let is_crowded = (keys..keys + COLUMNS_MAX).filter(is_long).count() >= LONG_COLUMNS_MAX;
    let shown = names.len().min(keys + if is_crowded { LONG_COLUMNS_MAX } else { COLUMNS_MAX });
    let links = Vec::from_iter(names.iter().take(shown).map(|(name, _)| sort_link(view?, order, name)));
    let columns = names.iter().take(shown).enumerate();
    let columns = columns.map(|(at, (name, _))| if is_number(at) { Column::Figure(name) } else { Column::Text(name) });
    let columns = Vec::from_iter(columns.chain([Column::Note("More")]));
    let cells = rows.iter().map(|(key, cells)| {
        let mut texts = cells.iter().take(shown).map(|(_, text)| text.as_deref());
        let first = match texts.next().flatten() {
            None => html! { i { "null" } },
            Some("") => html! { i { "empty" } },
            Some(text) => name(text),
        };
        let first = html! { a href=(row_address(table_name, key)) { (first) } };
        let more = html! { @if names.len() > shown { "+" (count((names.len() - shown) as u64, "field")) } };
        Vec::from_iter([first].into_iter().chain(texts.map(value)).chain([more]))
    });
    html! { div.rows.aligned[is_crowded] { (sortable_table(&columns, &links, cells)) } }
}

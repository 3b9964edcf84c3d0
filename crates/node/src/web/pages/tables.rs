//! The page Tables: which tables are shared and which not, what differs or has clashed, views, and blocks of keys.

use std::collections::BTreeMap;

use gundb_core::health::{self, Check, Code};
use gundb_core::tracked::options::TableOptions;
use maud::{Markup, html};

use crate::error::Result;
use crate::site::admin::{Difference, KeyBlock, Sharing, TableState};
use crate::site::inspect::{Inspect, Table};
use crate::web::action::Action;
use crate::web::form::filled;
use crate::web::pages::conflicts::{Found, Listed};
use crate::web::pages::figures::{Comparison, comparison};
use crate::web::pages::row::compared;
use crate::web::pages::{events_link, row_address, sharing, stream_link, table_link};
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{
    Tone, accent_pill, bar, empty, faint, instructions, link_button, notice, pill, readable, search, setting, snippet,
};
use crate::web::problem::Problem;
use crate::web::section::Section;
use crate::web::text::{count, message, name, natural_order, number, sentence, short_name, value};
use crate::web::viewer::Viewer;

/// Maximum entries of each list on one page, and the number from which tables can be searched.
const ENTRIES_MAX: usize = 10;
/// Maximum tables and views on one page.
const TABLES_MAX: usize = 20;
/// Maximum tables whose differences are shown, and differences of each.
const DIFFERENCES_MAX: usize = 5;

/// Shows the page. `conflicts` is None if there is no fresh search for them.
pub fn page(viewer: &Viewer, site: &dyn Inspect, conflicts: Option<&Found>, query: &str) -> Result<Markup> {
    Ok(html! {
        h1 { "Tables" }
        p.lead { "Views and shared tables follow from events. Other tables stay at this site." }
        @match site.tables() {
            Ok(with_rows) => (sections(viewer, site, &with_rows, conflicts, query)?),
            // The lock would hide most sections, so it is told once.
            Err(error) => (readable(Err(error), |()| html! {})?),
        }
    })
}

fn sections(
    viewer: &Viewer,
    site: &dyn Inspect,
    with_rows: &[Table],
    conflicts: Option<&Found>,
    query: &str,
) -> Result<Markup> {
    let part = filled(query, "name").unwrap_or_default();
    let is_chosen = |name: &str| name.to_lowercase().contains(&part.to_lowercase());
    let states = site.table_states();
    let total = states.as_ref().map_or(0, Vec::len) + with_rows.iter().filter(|one| one.tracked_key.is_none()).count();
    let (differences, options) = (site.differences(), site.table_options().unwrap_or_default());
    let has_differences = differences.as_ref().is_ok_and(|all| !all.is_empty());
    let refused = states.as_deref().ok().and_then(refused);
    let has_clashes = conflicts.is_some_and(|found| found.clashes().next().is_some());
    Ok(html! {
        (readable(differences, |all| self::differences(viewer, &all, with_rows))?)
        (problems(viewer, has_differences, has_clashes, refused.as_ref(), query))
        @if with_rows.iter().any(|one| one.tracked_key.is_some()) { (overlaps(conflicts, query)) (clashes(viewer, conflicts, query)) }
        @if total > 0 { h2 #tables { "Tables and views" } }
        @if total > ENTRIES_MAX || !part.is_empty() { div.tools { (search("name", "Name", &part)) } }
        (readable(states, |mut all| {
            all.sort_by(|a, b| (a.sharing, natural_order(&a.name)).cmp(&(b.sharing, natural_order(&b.name))));
            let (local, others) = all.iter().filter(|table| is_chosen(&table.name)).partition::<Vec<_>, _>(|table| table.sharing == Sharing::Local);
            let views = with_rows.iter().filter(|one| one.tracked_key.is_none() && is_chosen(&one.name)).map(view_row);
            let row = |state| table_row(state, with_rows, &options, &viewer.overview().name);
            list(others.into_iter().map(row).chain(views).chain(local.into_iter().map(row)).collect(), query)
        })?)
        @if viewer.is_at_database() && with_rows.iter().any(|one| one.tracked_key.is_some()) {
            p.lead { "The advice in this list comes from the catalog. For evidence from the histories: " code { "gundb table advise SCHEMA" } }
        }
        (readable(site.scopes(), |all| sharing::scopes(&all, query))?)
        (readable(site.schema_states(), |all| sharing::steps(&all, query))?)
        @if !with_rows.is_empty() { h2 { "Upkeep" } }
        (readable(site.key_blocks(), |mut all| {
            all.retain(|block| is_chosen(&block.sequence));
            key_blocks(&all, query)
        })?)
        @if total == 0 {
            (empty(Section::Tables.icon(), "No tables or views yet", html! {
                @if viewer.is_at_database() { "To share all tables of a schema: " code { "SELECT * FROM gundb.track_schema('public');" } }
                @else { "To make a view: " code { "gundb view define NAME QUERY" } }
            }))
        }
        @if !with_rows.is_empty() { (self_check(viewer)) }
    })
}

/// Shows each problem of tracked tables, such as a schema that has drifted, and those of views.
fn problems(
    viewer: &Viewer,
    has_differences: bool,
    has_clashes: bool,
    refused: Option<&TableState>,
    query: &str,
) -> Markup {
    let is_shown = |problem: &&Problem| match problem.code {
        Some(Code::RowsDiffer) => !has_differences,
        Some(Code::ClashChangedRows) => !has_clashes,
        _ => problem.section == Section::Tables,
    };
    let all = Vec::from_iter(viewer.summary.problems.iter().filter(is_shown));
    let untracked = viewer.overview().found().map(|(_, one)| one).find(|one| one.code == Code::TableUntracked);
    let paging = Paging::named("problems", query, all.len(), DIFFERENCES_MAX);
    html! {
        div.stack {
            @for problem in paging.entries(&all) {
                @match refused.zip(untracked).filter(|_| problem.code == Some(Code::TableUntracked)) {
                    Some((table, untracked)) => (refusal(table, untracked)),
                    None => (viewer.problem(problem, Some(Section::Tables))),
                }
            }
        }
        (paging.links())
    }
}

/// Returns the refused table, if it is the only one that waits to be shared.
fn refused(all: &[TableState]) -> Option<TableState> {
    match Vec::from_iter(all.iter().filter(|table| ![Sharing::Shared, Sharing::Local].contains(&table.sharing)))[..] {
        [table] if table.sharing == Sharing::Refused => Some(table.clone()),
        _ => None,
    }
}

/// Shows why a table is not shared, and the two steps that share it.
fn refusal(table: &TableState, untracked: &health::Problem) -> Markup {
    let (why, fix) = reason_and_fix(table);
    let fix = html! { (fix) (instructions(&untracked.steps)) };
    let body = with_fix(&html! { span.soft { (why) } }, &fix);
    notice(Tone::Warning, &html! { (name(&table.name)) " is not shared" }, &body, &html! {})
}

/// Returns the reason for a table's state, and the SQL that removes the reason.
fn reason_and_fix(table: &TableState) -> (Markup, Markup) {
    let why = table.why.as_deref().map(|why| message(why, 400));
    (why.unwrap_or_default(), table.fix.as_deref().map(snippet).unwrap_or_default())
}

/// Shows a text that unfolds to a fix, if there is one.
fn with_fix(text: &Markup, fix: &Markup) -> Markup {
    html! {
        @if fix.0.is_empty() { (text) }
        @else { details.fix { summary { span { (text) } " " b { "Show fix" } } (fix) } }
    }
}

fn differences(viewer: &Viewer, all: &[Difference], with_rows: &[Table]) -> Markup {
    let by_table: Vec<&[Difference]> = all.chunk_by(|a, b| a.table == b.table).collect();
    let place = |one: &Difference| {
        let key = one.key.as_deref().unwrap_or_default();
        html! {
            a href=(row_address(&one.table, key)) { "Row " (short_name(key)) }
            @if let Some(column) = &one.column { " · " (short_name(column)) }
        }
    };
    let card = |first: &Difference, all: &[Difference]| {
        let name_of_table = first.table.clone();
        let is_tracked = with_rows.iter().any(|one| one.name == first.table && one.tracked_key.is_some());
        let buttons = html! {
            @if is_tracked { (viewer.button(&Action::KeepRows { table: name_of_table.clone() })) }
            (viewer.button(&Action::RewriteRows { table: name_of_table }))
        };
        let body = html! {
            p {
                @if first.key.is_none() { (first.problem) " in the last comparison." }
                @else { "The last self-check has found " (count(all.len() as u64, "difference")) "." }
            }
        };
        html! {
            div.joined {
                (notice(Tone::Critical, &html! { (name(&first.table)) " differs from its events" }, &body, &buttons))
                @if first.key.is_some() {
                    details.card.folded open[all.len() == 1] {
                        summary { "Differences " @if all.len() > DIFFERENCES_MAX { span.soft { "The first " (DIFFERENCES_MAX) } } }
                        (compared("Row and column", all.iter().take(DIFFERENCES_MAX).map(|one| (place(one), one))))
                    }
                }
            }
        }
    };
    html! {
        @for all in by_table.iter().take(DIFFERENCES_MAX) { @if let Some(first) = all.first() { (card(first, all)) } }
        @if by_table.len() > DIFFERENCES_MAX {
            p.lead { "In all, " (number(by_table.len() as u64)) " tables and views differ. The others appear as you mend these." }
        }
    }
}

fn overlaps(found: Option<&Found>, query: &str) -> Markup {
    let all: Vec<&Listed> = found.iter().flat_map(|found| found.overlaps()).collect();
    let paging = Paging::named("overlaps", query, all.len(), ENTRIES_MAX);
    let columns = [Column::Text("Table"), Column::Text("Row"), Column::Text("Column"), Column::Buttons];
    let row = |Listed { table, conflict, .. }: &&Listed| {
        let (key, address) = (&conflict.key, row_address(table, &conflict.key));
        let column = conflict.column.as_deref().map_or_else(|| faint("the whole row"), name);
        vec![
            name(table),
            html! { a href=(address) { (name(key)) } },
            column,
            link_button("Show transactions", &address),
        ]
    };
    html! {
        @if !all.is_empty() {
            h2 #overlaps { "Overlaps" }
            (table(&columns, paging.entries(&all).iter().map(row)))
            (paging.links())
        }
    }
}

fn clashes(viewer: &Viewer, found: Option<&Found>, query: &str) -> Markup {
    let all: Vec<&Listed> = found.iter().flat_map(|found| found.clashes()).collect();
    let paging = Paging::named("clashes", query, all.len(), ENTRIES_MAX);
    let columns = [Column::Text("Table"), Column::Text("Row"), Column::Prose("What happened"), Column::Buttons];
    let row = |Listed { table, conflict, .. }: &&Listed| {
        let happened = html! {
            @match &conflict.column {
                Some(column) => { "Its " (short_name(column)) " " b { (value(conflict.other.value.as_deref())) } " was taken away" },
                None => "It was deleted",
            }
            ", because another row had that value first."
        };
        let (key, close) = (&conflict.key, Action::Close { table: table.clone(), key: conflict.key.clone() });
        vec![name(table), html! { a href=(row_address(table, key)) { (name(key)) } }, happened, viewer.button(&close)]
    };
    let is_complete = found.is_some_and(Found::is_complete);
    html! {
        @if !all.is_empty() {
            @let title = html! { (count(all.len() as u64, "row")) " gave way to another with the same unique value" };
            @let body = html! { p { "Give each row another value in your application, or accept it as it is." } };
            div.joined #clashes { (notice(Tone::Warning, &title, &body, &html! {})) (table(&columns, paging.entries(&all).iter().map(row))) }
            (paging.links())
        }
        @if !is_complete {
            p.lead { "Not all tables were searched for clashes. The page " a href="/conflicts" { "Conflicts" } " says why." }
        }
    }
}

fn table_row(
    state: &TableState,
    with_rows: &[Table],
    options: &BTreeMap<String, TableOptions>,
    own_name: &str,
) -> Vec<Markup> {
    // Being tracked is no evidence that the rows are the same everywhere, so it is not green.
    let pill = match state.sharing {
        Sharing::Refused => pill(Tone::Warning, "Refused"),
        Sharing::Waits => pill(Tone::Warning, "Waiting"),
        Sharing::Untracked => pill(Tone::Neutral, "Not shared"),
        Sharing::Shared => accent_pill("⇄", "Shared"),
        Sharing::Local => pill(Tone::Neutral, "Local"),
    };
    let tracked = with_rows.iter().find(|one| one.name == state.name);
    let (why, fix) = reason_and_fix(state);
    let details = html! {
        @for text in options.get(&state.name).map(sharing::options_in_words).unwrap_or_default() { (sentence(&text)) " " }
        @if let Some(sums) = &state.sums { "Changes are added up in " (sentence(sums)) ". " }
        @if let Some(excluded) = &state.excluded { "Local columns: " (sentence(excluded)) ". " }
        @if let Some(site) = state.begun_at.as_ref().filter(|site| *site != own_name) { span.soft { "Shared first by " (short_name(site)) ". " } }
        @if state.why.is_some() { (why) }
        @else if state.sharing == Sharing::Untracked { (faint("It is not tracked here.")) }
    };
    let details = with_fix(&details, &fix);
    let stream = tracked.map(events_link).unwrap_or_default();
    vec![if tracked.is_some() { table_link(&state.name) } else { name(&state.name) }, pill, stream, details]
}

fn view_row(view: &Table) -> Vec<Markup> {
    vec![
        table_link(&view.name),
        accent_pill("≡", if view.is_kept { "Kept view" } else { "View" }),
        stream_link(&view.stream),
        html! {},
    ]
}

fn list(rows: Vec<Vec<Markup>>, query: &str) -> Markup {
    let paging = Paging::named("tables", query, rows.len(), TABLES_MAX);
    let columns =
        [Column::Text("Name"), Column::State("State"), Column::MinorText("Its events"), Column::Prose("Details")];
    html! { @if !rows.is_empty() { div.tables { (table(&columns, paging.entries(&rows).iter().cloned())) } (paging.links()) } }
}

fn key_blocks(all: &[KeyBlock], query: &str) -> Markup {
    let paging = Paging::named("keys", query, all.len(), ENTRIES_MAX);
    let columns = [
        Column::Text("Sequence"),
        Column::Figure("First key"),
        Column::Figure("Last key"),
        Column::Figure("Keys left"),
        Column::State("Supply"),
    ];
    let row = |block: &KeyBlock| {
        let figure = |key: u64| html! { @if block.first > 0 { (number(key)) } };
        let supply = match block.left {
            _ if block.first == 0 => pill(Tone::Critical, "Waits for keys"),
            Some(0) => pill(Tone::Critical, "Used up"),
            Some(left) => bar(Tone::Neutral, [left; 2], block.last.saturating_sub(block.first) + 1),
            None => html! {},
        };
        let left = block.left.map_or_else(|| faint("unknown"), |left| html! { (number(left)) });
        vec![name(&block.sequence), figure(block.first), figure(block.last), left, supply]
    };
    let is_ample = |block: &KeyBlock| {
        block.first > 0 && block.left.is_some_and(|left| left > block.last.saturating_sub(block.first) / 10)
    };
    let is_folded = all.iter().all(is_ample) && filled(query, "keys").is_none();
    html! {
        @if !all.is_empty() {
            details #keys.card.folded open[!is_folded] {
                summary {
                    "Blocks of keys "
                    span.soft { (count(all.len() as u64, "sequence")) @if all.iter().all(is_ample) { ", with enough keys" } }
                }
                (table(&columns, paging.entries(all).iter().map(row)))
                (paging.links())
            }
        }
    }
}

fn self_check(viewer: &Viewer) -> Markup {
    let finding = viewer.overview().check(Check::SelfCheck).filter(|_| !viewer.age.is_old());
    let Comparison { result, detail, .. } = comparison(finding, viewer.overview().now_ms);
    let text = format!(
        "gundb compares all rows with their events every day. {detail}{}",
        if detail.is_empty() { "" } else { "." }
    );
    html! { div.card.settings { (setting(&format!("Last self-check: {}", result.to_lowercase()), &text, viewer.button(&Action::SelfCheck))) } }
}

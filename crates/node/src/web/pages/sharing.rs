//! The way in which tables are shared: their options, who gets which scope, and the step of the schema at each site.

use gundb_core::tracked::FirstStep;
use gundb_core::tracked::options::{Home, Quiet, Scope, TableOptions, listed};
use maud::{Markup, html};

use crate::site::admin::{SchemaState, ScopeState};
use crate::web::pages::stream_link;
use crate::web::paging::Paging;
use crate::web::parts::table::{Column, table};
use crate::web::parts::{Tone, faint, notice, pill, snippet};
use crate::web::text::{message, name, number, short_list};

/// Maximum entries of each list on one page, and names in one cell.
const ENTRIES_MAX: usize = 20;
const NAMES_MAX: usize = 6;

/// Returns a sentence for each option of a table, other than `sum` and `exclude`. Those that a person meets come first.
pub fn options_in_words(options: &TableOptions) -> Vec<String> {
    let list = |columns: &[String]| (!columns.is_empty()).then(|| columns.join(", "));
    let groups = |all: &[Vec<String>]| list(&Vec::from_iter(all.iter().map(|group| group.join(" with "))));
    let what = list(listed(&options.home_columns))
        .map_or_else(|| "change a row".to_owned(), |columns| format!("add and delete rows, or change {columns}"));
    let references = options.references.iter().flatten().map(|(column, table)| format!("{column} to {table}"));
    let sentences = [
        match &options.home {
            Some(Home::Site(site)) => Some(format!("Home: only {site} may {what}.")),
            Some(Home::Key { by }) => Some(format!("Home: only the site that gave out its {by} may {what}.")),
            _ => None,
        },
        match (&options.scope, &options.parent) {
            (_, Some(parent)) => Some(format!("Each row has the scope of its {parent}.")),
            (Some(Scope::Column(column)), _) => Some(format!("Scopes by {column}.")),
            _ => None,
        },
        list(listed(&options.series)).map(|all| format!("Series, with a range for each site: {all}.")),
        options.clash.and_then(|step| match step {
            FirstStep::Delete => Some("A clash deletes the later row.".to_owned()),
            FirstStep::Renumber => Some("A clash renumbers the later row.".to_owned()),
            FirstStep::Mildest => None,
        }),
        groups(listed(&options.tied)).map(|all| format!("Tied: {all}.")),
        match &options.quiet {
            Some(Quiet::Table(true)) => Some("All of it is quiet.".to_owned()),
            _ => list(options.quiet_columns()).map(|all| format!("Quiet: {all}.")),
        },
        list(&Vec::from_iter(references)).map(|all| format!("References: {all}.")),
        groups(listed(&options.unique)).map(|all| format!("Should be unique: {all}.")),
        options
            .check
            .as_ref()
            .and_then(|all| list(&Vec::from_iter(all.keys().cloned())))
            .map(|all| format!("Rules: {all}.")),
    ];
    sentences.into_iter().flatten().collect()
}

pub fn scopes(all: &[ScopeState], query: &str) -> Markup {
    let paging = Paging::named("scopes", query, all.len(), ENTRIES_MAX);
    let columns =
        [Column::Text("Scope"), Column::Figure("Events"), Column::Prose("Goes to"), Column::Prose("Written by")];
    let peers = |names: &Option<Vec<String>>| match listed(names) {
        [] => faint("no peer"),
        names => short_list(&Vec::from_iter(names.iter().map(String::as_str)), NAMES_MAX),
    };
    let row = |scope: &ScopeState| {
        let events = html! { (scope.events.map(number).unwrap_or_default()) };
        vec![stream_link(&scope.stream), events, peers(&scope.sent_to), peers(&scope.taken_from)]
    };
    html! {
        @if !all.is_empty() { h2 #scopes { "Scopes" } (table(&columns, paging.entries(all).iter().map(row))) (paging.links()) }
    }
}

/// Shows each site's step, and each script that fails once.
pub fn steps(all: &[SchemaState], query: &str) -> Markup {
    let paging = Paging::named("steps", query, all.len(), ENTRIES_MAX);
    let columns = [Column::Text("Site"), Column::Figure("Step"), Column::State("State"), Column::Prose("Details")];
    let row = |site: &SchemaState| {
        let state = match site.state.as_str() {
            "done" => pill(Tone::Neutral, "Done"),
            "failed" => pill(Tone::Critical, "Failed"),
            "differs" => pill(Tone::Warning, "Differs"),
            "waiting" => pill(Tone::Neutral, "Waiting"),
            "held" => pill(Tone::Neutral, "Held"),
            _ => pill(Tone::Unknown, "Unknown"),
        };
        let follows = site.follows.as_ref().map(|author| faint(&format!("Follows {author}.")));
        let details = site.problem.as_deref().map(|why| message(why, 400)).or(follows).unwrap_or_default();
        vec![name(&site.site), html! { (site.step.map(number).unwrap_or_default()) }, state, details]
    };
    let mut failed = Vec::from_iter(all.iter().filter_map(|site| Some((site.failed_step?, site))));
    failed.sort_by_key(|(step, _)| *step);
    html! {
        @if all.iter().any(|site| site.step.is_some()) {
            h2 #steps { "Steps of the schema" }
            @for alike in failed.chunk_by(|one, other| one.0 == other.0).take(ENTRIES_MAX) {
                @let ((step, first), names) = (alike[0], Vec::from_iter(alike.iter().map(|(_, it)| it.site.as_str())));
                @let body = first.script.as_deref().map_or_else(|| html! { p { "Only the owner of the tables sees its script." } }, snippet);
                (notice(Tone::Critical, &html! { "Step " (number(step)) " fails at " (short_list(&names, NAMES_MAX)) }, &body, &html! {}))
            }
            (table(&columns, paging.entries(all).iter().map(row)))
            (paging.links())
        }
    }
}

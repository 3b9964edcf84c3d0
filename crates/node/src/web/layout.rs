//! The frame of all pages behind the login: navigation with counts, and the time of the reading.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use maud::{Markup, html};

use crate::error::{Error, Kind, Result};
use crate::web::form::{REFRESH, field, with_field};
use crate::web::login::Person;
use crate::web::overview::{Overview, Part};
use crate::web::parts::{EXCLAMATION, MAGNIFIER, Tone, error_text, icon, notice};
use crate::web::problem::Problem;
use crate::web::public::{SCRIPT, document};
use crate::web::reader::is_only_slow;
use crate::web::section::Section;
use crate::web::text::{name, number, plain, time_of_day};
use crate::web::viewer::Viewer;

/// Returns a page for a person who is logged in. If the site has never answered, the page says why.
pub async fn page<F: Future<Output = Result<Markup>>>(
    person: Person,
    section: Section,
    query: &str,
    content: impl FnOnce(Viewer) -> F,
) -> Response {
    if field(query, REFRESH).is_some() {
        person.site.outdate();
    }
    let reading = person.site.summary.look().await;
    let viewer = reading.last().map(|(summary, age)| Viewer { person: person.clone(), summary, age });
    let (status, content) = match viewer.clone() {
        Some(viewer) => {
            content(viewer).await.map_or_else(|error| failure(&error, section), |page| (StatusCode::OK, page))
        }
        None => (StatusCode::OK, html! { div #live data-placeholder { h1 { (section.title()) } } }),
    };
    let overview = viewer.as_ref().map(Viewer::overview);
    let site = overview.map_or("gundb", |overview| &overview.name);
    let limits: Vec<&str> = viewer.iter().flat_map(Viewer::limits).collect();
    let count_of = |section| viewer.as_ref().and_then(|viewer| count(viewer, section));
    let body = html! {
        header {
            a.brand href="/site" { b { (name(site)) } small { "gundb " (env!("CARGO_PKG_VERSION")) } }
            span #total aria-hidden="true" { (badge(count_of(Section::Sites))) }
            button popovertarget="menu" { "Menu" }
            div #menu popover {
                nav #pages aria-label="Pages" {
                    @for entry in Section::ALL {
                        a href=(entry.path()) aria-current=[(entry == section).then_some("page")] {
                            (icon(entry.icon()))
                            span { (entry.title()) } " " (badge(count_of(entry)))
                            @if overview.is_some_and(|overview| is_count_unknown(overview, entry)) {
                                span.pill.unknown title="The health checks cannot be read now" { "?" }
                            }
                        }
                    }
                }
                form action="/logout" method="post" {
                    @if let Some(person) = &person.name { (name(person)) }
                    button.link { "Log out" }
                }
            }
        }
        main {
            div #answer { @if let Some(error) = &reading.error { (no_answer(error, overview)) } }
            div.page {
                (content)
                p.stamp {
                    span #state {
                        @if let Some(overview) = overview { span { "As of " (time_of_day(overview.now_ms)) } }
                        a href=(with_field(query, REFRESH, Some("1"))) { "Refresh" }
                    }
                }
            }
            p #limits.soft { @if !limits.is_empty() { "Some buttons are off. " (limits.join(" ")) } }
        }
    };
    let problems = count_of(Section::Sites).map(|(_, problems)| format!("({problems}) "));
    let problems = if reading.error.is_some() { "(?) ".to_owned() } else { problems.unwrap_or_default() };
    let title = format!("{problems}{} · {} · gundb", section.title(), plain(site));
    (status, document(&title, &html! { script src=(SCRIPT.address()) defer {} }, &body)).into_response()
}

/// Returns the count beside an entry of the navigation, unless that is 0 or not known.
fn count(viewer: &Viewer, section: Section) -> Option<(Tone, usize)> {
    let is_counted = |problem: &&Problem| section == Section::Sites || problem.section == section;
    let problems = viewer.summary.problems.iter().filter(is_counted);
    let tone = problems.clone().map(|problem| problem.tone).min().unwrap_or(Tone::Neutral);
    let count = match section {
        Section::Conflicts => viewer.person.site.conflicts.glance()?.count(),
        Section::Pending => viewer.overview().entries().count().max(problems.count()),
        _ => problems.count(),
    };
    (count > 0).then_some((tone, count))
}

/// Returns true if the count of a section comes from health checks that this role may read, but that have failed.
fn is_count_unknown(overview: &Overview, section: Section) -> bool {
    matches!(section, Section::Tables | Section::Consumers | Section::Forgetting | Section::Devices)
        && overview
            .unreadable
            .iter()
            .any(|one| one.part == Part::Health && one.error.sqlstate.as_deref() != Some("42501"))
}

fn badge(count: Option<(Tone, usize)>) -> Markup {
    html! { @if let Some((tone, count)) = count { span class={ "pill " (tone.class()) } { (number(count as u64)) } } }
}

/// Shows an error in place of a page.
fn failure(error: &Error, section: Section) -> (StatusCode, Markup) {
    let (status, title) = match (error.kind, error.sqlstate.as_deref()) {
        (_, Some("42501")) => (StatusCode::FORBIDDEN, "Your role may not do this"),
        (_, Some("57014")) => (StatusCode::SERVICE_UNAVAILABLE, "This takes too long for a page"),
        (Kind::NotFound, _) => (StatusCode::NOT_FOUND, "Not found"),
        (Kind::Usage | Kind::Invalid, _) => (StatusCode::BAD_REQUEST, "This cannot be done"),
        (Kind::Conflict | Kind::Differs, _) => (StatusCode::CONFLICT, "This cannot be done"),
        _ => (StatusCode::SERVICE_UNAVAILABLE, "This cannot be done now"),
    };
    let card = html! {
        div.card.empty.failure {
            (icon(if status == StatusCode::NOT_FOUND { MAGNIFIER } else { EXCLAMATION }))
            h1 { (title) }
            (error_text(error))
            a.button.primary href=(section.path()) { "Back to " (section.title()) }
        }
    };
    (status, card)
}

fn no_answer(error: &Error, overview: Option<&Overview>) -> Markup {
    let body = html! {
        @if !is_only_slow(error) { (error_text(error)) }
        @if let Some(overview) = overview { p { "This page shows its state as of " (time_of_day(overview.now_ms)) ". Buttons are off meanwhile." } }
    };
    match is_only_slow(error) {
        true => notice(Tone::Warning, &html! { "The site is slow to answer" }, &body, &html! {}),
        false => notice(Tone::Critical, &html! { "The site does not answer" }, &body, &html! {}),
    }
}

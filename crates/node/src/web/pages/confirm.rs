//! The page of an action: first its statement, then its result.

use axum::body::Bytes;
use axum::extract::{Extension, RawQuery};
use axum::response::Response;
use maud::{Markup, html};
use qrcodegen::{QrCode, QrCodeEcc};

use crate::error::{Error, Kind, Result};
use crate::web::action::Action;
use crate::web::form::field;
use crate::web::login::Person;
use crate::web::parts::json::{line, tree};
use crate::web::parts::{Tone, accent_pill, copy_button, crumbs, link_button, notice, pill};
use crate::web::plan::Plan;
use crate::web::run::{self, StatementResult};
use crate::web::section::Section;
use crate::web::source::Source;
use crate::web::text::{capitalized, cut, plain, statement};
use crate::web::viewer::Viewer;
use crate::web::{layout, public};

/// Bytes from which a title gets smaller letters.
const LONG_TITLE_FROM: usize = 60;
/// Maximum characters of a note, which may quote an event.
const NOTE_CHARS_MAX: usize = 1_200;
/// Modules of white around a QR code, which readers need.
const QUIET_ZONE: i32 = 4;

/// Shows what an action would run.
pub async fn ask(Extension(person): Extension<Person>, RawQuery(query): RawQuery) -> Response {
    respond(person, &query.unwrap_or_default(), None).await
}

/// Runs an action, or shows it anew if it is no longer what the person has seen.
pub async fn run(Extension(person): Extension<Person>, RawQuery(query): RawQuery, form: Bytes) -> Response {
    let seen = field(&String::from_utf8_lossy(&form), "seen").unwrap_or_default();
    respond(person, &query.unwrap_or_default(), Some(seen)).await
}

async fn respond(person: Person, query: &str, seen: Option<String>) -> Response {
    let action = Action::of(query);
    if let Some(action) = action.as_ref().ok().filter(|action| person.rights < action.rights()) {
        eprintln!("gundb: console: {} may not run {}", plain(&person.actor()), action.name());
        return public::refused("Your rights do not include this action.");
    }
    let section = action.as_ref().map_or(Section::Sites, Action::section);
    let content = async |viewer: Viewer| {
        let action = action?;
        if let Some(why) = viewer.hindrance(&action) {
            return Err(Error::new(Kind::Conflict, why));
        }
        let site = viewer.person.site.clone();
        site.ask(move |source| step(&viewer, source, &action, seen.as_deref())).await
    };
    layout::page(person, section, query, content).await
}

fn step(viewer: &Viewer, source: &Source, action: &Action, seen: Option<&str>) -> Result<Markup> {
    let person = &viewer.person;
    let plan = Plan::of(action, source, viewer.overview(), &person.actor())?;
    let text = plan.statement.text(source);
    let crumbs = crumbs(&[(action.section().path(), html! { (action.section().title()) })]);
    let paragraphs =
        |notes: &[String]| html! { @for note in notes { p { (cut(&capitalized(note), NOTE_CHARS_MAX)) } } };
    let kind = if source.is_database() { "statement" } else { "command" };
    if seen != Some(&plan.fingerprint()) {
        let changed = html! { p { "The site has changed since you looked. This is what would be done now." } };
        return Ok(html! {
            (crumbs)
            h1.lengthy[plan.title.len() > LONG_TITLE_FROM] { bdi { (plan.title) } }
            @if seen.is_some() { (notice(Tone::Warning, &html! { "Nothing was written" }, &changed, &html! {})) }
            form.card.sheet method="post" action=(action.address()) {
                div.notes.critical[action.is_dangerous()].accent[!action.is_dangerous()] { (paragraphs(&plan.notes)) }
                @if let Some(data) = &plan.data { h2 { "Its data" } details.data { summary { (line(data)) } (tree(data)) } }
                h2 { "This " (kind) " will run" (copy_button(&text)) }
                (statement(&text))
                input type="hidden" name="seen" value=(plan.fingerprint());
                p.buttons { button.danger[action.is_dangerous()] { (action.label()) } a href=(action.page()) { "Cancel" } }
            }
        });
    }
    // The log names no data, which may have to be forgotten.
    eprintln!("gundb: console: {} runs {}", plain(&person.actor()), action.name());
    let outcome = run::run(&plan.statement, source);
    person.site.outdate();
    let StatementResult { notes, code, order } = outcome?;
    let onward = order.map_or_else(|| action.page(), |id| format!("/order?id={id}"));
    Ok(html! {
        (crumbs)
        h1 { bdi { (plan.title) } " " @if code.is_some() { (accent_pill("○", "Waiting for the device")) } @else { (pill(Tone::Ok, "Done")) } }
        div.card.sheet {
            (paragraphs(&notes))
            @if let Some(code) = &code {
                div.notes.warning { p { "Copy the code now. It is a secret, and is not shown again." } }
                div.code {
                    div {
                        h2 { "The code" (copy_button(code)) }
                        pre #code.whole { (code) }
                        p { "At the device, run " code { "gundb join CODE" } ". The QR code has the same text." }
                    }
                    (qr_code(code))
                }
            }
            h2 { "This " (kind) " has run" }
            (statement(&text))
            p.buttons { (link_button("Continue", &onward)) }
        }
    })
}

fn qr_code(text: &str) -> Markup {
    // No code is too long for it.
    let Ok(code) = QrCode::encode_text(text, QrCodeEcc::Medium) else { return html! {} };
    let modules = (0..code.size()).flat_map(|y| (0..code.size()).map(move |x| (x, y)));
    let dark = modules.filter(|(x, y)| code.get_module(*x, *y));
    let path: String = dark.map(|(x, y)| format!("M{} {}h1v1h-1z", x + QUIET_ZONE, y + QUIET_ZONE)).collect();
    let side = code.size() + 2 * QUIET_ZONE;
    html! {
        svg.qr viewBox={ "0 0 " (side) " " (side) } role="img" aria-label="The code as a QR code" shape-rendering="crispEdges" {
            rect width=(side) height=(side) fill="#fff" {}
            path d=(path) fill="#000" {}
        }
    }
}

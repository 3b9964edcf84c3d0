//! The page of an action: first its statement, then its result.

use axum::body::Bytes;
use axum::extract::{Extension, RawQuery};
use axum::response::Response;
use maud::{Markup, html};
use qrcodegen::{QrCode, QrCodeEcc};

use crate::error::{Error, Kind, Result};
use crate::web::action::Action;
use crate::web::form::field;
use crate::web::layout::{self, Viewer};
use crate::web::login::Person;
use crate::web::plan::Plan;
use crate::web::source::Source;
use crate::web::statement::Outcome;
use crate::web::text::{plain, sentence, statement};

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
        return layout::refused("Your rights do not include this action.");
    }
    let content = async |viewer: Viewer| {
        let action = action?;
        if let Some(why) = viewer.hindrance(&action) {
            return Err(Error::new(Kind::Conflict, why));
        }
        let site = viewer.person.site.clone();
        site.ask(move |source| step(&viewer.person, source, &action, seen.as_deref())).await
    };
    layout::page(person, "Action", query, content).await
}

fn step(person: &Person, source: &Source, action: &Action, seen: Option<&str>) -> Result<Markup> {
    let plan = Plan::of(action, source, &person.actor())?;
    let text = plan.statement.text(source);
    if seen != Some(&plan.fingerprint()) {
        return Ok(html! {
            h1 { bdi { (plan.title) } }
            @if seen.is_some() { p.trouble.warning { "Nothing was written, since the site has changed. This is what would be done now." } }
            @for note in &plan.notes { p { (sentence(note)) } }
            (statement(&text))
            form method="post" action=(action.address()) {
                input type="hidden" name="seen" value=(plan.fingerprint());
                button { "Run this" } " " a href=(action.page()) { "Cancel" }
            }
        });
    }
    // The log names no data, which may have to be forgotten.
    eprintln!("gundb: console: {} runs {}", plain(&person.actor()), action.name());
    let outcome = plan.statement.run(source);
    person.site.outdate();
    let Outcome { notes, code } = outcome?;
    Ok(html! {
        h1 { "Done: " bdi { (plan.title) } }
        (statement(&text))
        @for note in &notes { p { (sentence(note)) } }
        @if let Some(code) = &code {
            p { "The code is a secret, and is not shown again. At the device, run " code { "gundb join CODE" } ":" }
            pre #code { (code) }
            (qr_code(code))
        }
        p { a href=(action.page()) { "Continue" } }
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

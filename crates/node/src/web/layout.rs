//! The frame of all pages, and the pages that need no login.
//!
//! Invariant: pages without a login contain no name or number of the site.

use std::sync::Arc;

use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use maud::{DOCTYPE, Markup, PreEscaped, html};

use crate::error::{Error, Kind, Result};
use crate::peers::config::ConsoleRights;
use crate::web::action::Action;
use crate::web::age::Age;
use crate::web::login::Person;
use crate::web::overview::{Access, Overview};
use crate::web::text::{name, number, plain, sentence, time_of_day};

pub const STYLE_PATH: &str = "/style.css";
pub const STYLE: &str = include_str!("style.css");
pub const SCRIPT_PATH: &str = "/live.js";
pub const SCRIPT: &str = include_str!("live.js");

/// Returns a number that changes with a file, so that browsers load it only once.
const fn version(file: &str) -> u32 {
    let (bytes, mut hash, mut at) = (file.as_bytes(), 0x811c_9dc5_u32, 0);
    while at < bytes.len() {
        hash = (hash ^ bytes[at] as u32).wrapping_mul(0x0100_0193);
        at += 1;
    }
    hash
}

/// A person, and the state of the site in which the person sees a page.
#[derive(Clone)]
pub struct Viewer {
    pub person: Person,
    pub overview: Arc<Overview>,
    /// Age of the overview.
    pub age: Age,
}

impl Viewer {
    /// Returns the reason why an action cannot be run now.
    pub fn hindrance(&self, action: &Action) -> Option<&'static str> {
        match self.overview.access {
            _ if self.person.rights < action.rights() => Some(TOO_FEW_RIGHTS),
            _ if self.age.is_superseded => Some(NO_ANSWER),
            Access::BesideDaemon if !action.writes_to_store() => None,
            Access::WithoutDaemon if !matches!(action, Action::Try { .. }) => None,
            access => limit(access),
        }
    }

    /// Shows a button, which leads to the statement that it would run.
    pub fn button(&self, action: &Action) -> Markup {
        self.labelled_button(action, action.label())
    }

    pub fn labelled_button(&self, action: &Action, label: &str) -> Markup {
        html! {
            @if self.hindrance(action).is_some() { button disabled { (label) } }
            @else { a.button href=(action.address()) { (label) } }
        }
    }

    /// Returns the reasons why some buttons are off.
    fn limits(&self) -> impl Iterator<Item = &'static str> {
        let rights = (self.person.rights < ConsoleRights::Administer).then_some(TOO_FEW_RIGHTS);
        [rights, self.age.is_superseded.then_some(NO_ANSWER), limit(self.overview.access)].into_iter().flatten()
    }
}

/// The part of a query that makes a page read the site again.
const REFRESH: &str = "refresh=1";

const TOO_FEW_RIGHTS: &str = "Your rights do not include every action.";
const NO_ANSWER: &str = "The site does not answer.";

fn limit(access: Access) -> Option<&'static str> {
    match access {
        Access::Full => None,
        Access::Standby => Some("This server is a standby, which takes no changes."),
        Access::BesideDaemon => Some("Only the daemon can write events while it runs: use gundb run --web."),
        Access::WithoutDaemon => Some("No daemon is running that could try a peer."),
    }
}

/// Returns a page for a person who is logged in. If the site has never answered, the page says why.
pub async fn page<F: Future<Output = Result<Markup>>>(
    person: Person,
    title: &str,
    query: &str,
    content: impl FnOnce(Viewer) -> F,
) -> Response {
    let (refresh, mut fields): (Vec<_>, Vec<_>) = query.split_terminator('&').partition(|field| *field == REFRESH);
    if !refresh.is_empty() {
        person.site.outdate();
    }
    fields.push(REFRESH);
    let reading = person.site.overview.look().await;
    let viewer = reading.last().map(|(overview, age)| Viewer { person: person.clone(), overview, age });
    let (overview, error) = (viewer.as_ref().map(|viewer| Arc::clone(&viewer.overview)), reading.error);
    let limits: Vec<&str> = viewer.iter().flat_map(Viewer::limits).collect();
    let (status, content) = match viewer {
        Some(viewer) => content(viewer).await.map_or_else(|error| problem(&error), |page| (StatusCode::OK, page)),
        None => (StatusCode::OK, html! { h1 { (title) } div #live {} }),
    };
    let site = overview.as_ref().map(|overview| overview.name.as_str()).unwrap_or_default();
    let waiting = overview.as_ref().map_or(0, |overview| overview.waiting.len() as u64);
    let body = html! {
        header {
            p.site { b { (name(site)) } " · gundb " (env!("CARGO_PKG_VERSION")) }
            nav #pages aria-label="Pages" {
                (link("/", "Sites", None, title))
                (link("/waiting", "Waiting", Some(waiting).filter(|count| *count > 0), title))
                (link("/streams", "Streams", None, title))
                (link("/conflicts", "Conflicts", None, title))
                (link("/devices", "Devices", None, title))
            }
            form action="/logout" method="post" {
                @if let Some(person) = &person.name { (name(person)) " " }
                button { "Log out" }
            }
        }
        main {
            div #answer { @if let Some(error) = &error { (no_answer(error, overview.as_deref())) } }
            (content)
        }
        footer {
            div #state {
                @if !limits.is_empty() { p { "Some buttons are off. " (limits.join(" ")) } }
                p { @if let Some(overview) = &overview { "As of " (time_of_day(overview.now_ms)) ". " } a href={ "?" (fields.join("&")) } { "Refresh" } }
            }
        }
    };
    let script = html! { script src={ (SCRIPT_PATH) "?" (const { version(SCRIPT) }) } defer {} };
    (status, document(&format!("{title} · {}", plain(site)), &script, &body)).into_response()
}

/// Shows an error in place of a page.
fn problem(error: &Error) -> (StatusCode, Markup) {
    let (status, title) = match (error.kind, error.sqlstate.as_deref()) {
        (_, Some("42501")) => (StatusCode::FORBIDDEN, "Your role may not do this"),
        (_, Some("57014")) => (StatusCode::SERVICE_UNAVAILABLE, "This takes too long for a page"),
        (Kind::NotFound, _) => (StatusCode::NOT_FOUND, "Not found"),
        (Kind::Usage | Kind::Invalid, _) => (StatusCode::BAD_REQUEST, "This cannot be done"),
        (Kind::Conflict | Kind::Differs, _) => (StatusCode::CONFLICT, "This cannot be done"),
        _ => (StatusCode::SERVICE_UNAVAILABLE, "This cannot be done now"),
    };
    (status, html! { h1 { (title) } (error_text(error)) })
}

/// Shows an error with its hint.
pub fn error_text(error: &Error) -> Markup {
    html! {
        p { (sentence(&error.message)) }
        @if let Some(hint) = &error.hint { p { (sentence(hint)) } }
    }
}

fn link(to: &str, title: &str, count: Option<u64>, current: &str) -> Markup {
    html! {
        a href=(to) aria-current=[(title == current).then_some("page")] {
            (title) @if let Some(count) = count { " " (number(count)) }
        }
    }
}

fn no_answer(error: &Error, overview: Option<&Overview>) -> Markup {
    html! {
        div.trouble.critical {
            h2 { span.mark { "■" } " The site does not answer" }
            (error_text(error))
            @if let Some(overview) = overview { p { "This page shows its state as of " (time_of_day(overview.now_ms)) "." } }
        }
    }
}

/// Returns the page for people who are not logged in, with a form if there are tokens.
pub fn login(has_tokens: bool) -> Response {
    let body = html! {
        @if has_tokens {
            form action="/login" method="post" {
                label { "Token " input type="password" name="token" autocomplete="current-password" required autofocus; }
                " " button { "Log in" }
            }
        } @else {
            p { "To get a link that logs in, run: " code { "gundb web" } }
        }
    };
    message(StatusCode::OK, "Log in", &body)
}

/// Returns the page after a login. It leads on by itself, because the browser would not send the new cookie with a
/// redirect if another website had the link.
pub fn welcome() -> Response {
    let onward = html! { meta http-equiv="refresh" content="0; url=/"; };
    let body = html! { main { h1 { "You are logged in" } p { a href="/" { "Continue" } } } };
    document("gundb", &onward, &body).into_response()
}

/// Returns the page for a request that is not allowed.
pub fn refused(why: &str) -> Response {
    message(StatusCode::FORBIDDEN, "Refused", &html! { p { (why) } p { a href="/" { "Continue" } } })
}

/// Returns the page for a host name that is not configured.
pub fn unknown_host() -> Response {
    let body = html! {
        p { "These pages are not served under this host name. If you came through a tunnel or a proxy, start gundb with "
            code { "--web-host NAME" } ", or use the name " code { "localhost" } "." }
    };
    message(StatusCode::MISDIRECTED_REQUEST, "Unknown host", &body)
}

pub fn not_found() -> Response {
    message(StatusCode::NOT_FOUND, "Not found", &html! { p { a href="/" { "Sites" } } })
}

/// Returns the page for an error of this program.
pub fn failed(error: &Error) -> Response {
    message(StatusCode::INTERNAL_SERVER_ERROR, "Failed", &html! { p { (sentence(&error.message)) } })
}

fn message(status: StatusCode, title: &str, body: &Markup) -> Response {
    (status, document("gundb", &html! {}, &html! { main { h1 { (title) } (body) } })).into_response()
}

fn document(title: &str, head: &Markup, body: &Markup) -> Html<String> {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width";
                title { (title) }
                link rel="stylesheet" href={ (STYLE_PATH) "?" (const { version(STYLE) }) };
                (head)
            }
            body { (body) }
        }
    };
    let PreEscaped(page) = page;
    Html(page)
}

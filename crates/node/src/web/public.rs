//! The pages that need no login, the files of all pages, and the document around them.
//!
//! Invariant: pages without a login contain no name or number of the site.

use axum::http::StatusCode;
use axum::response::{Html, IntoResponse, Response};
use maud::{DOCTYPE, Markup, html};

use crate::error::Error;
use crate::web::parts::{error_text, link_button};
use crate::web::text::advice;

/// A file whose address changes with its content, so that browsers load it only once.
#[derive(Clone, Copy)]
pub struct File {
    pub path: &'static str,
    pub kind: &'static str,
    pub content: &'static str,
    version: u32,
}

pub const STYLE: File = File::new("/style.css", "text/css; charset=utf-8", include_str!("style.css"));
pub const SCRIPT: File = File::new("/live.js", "text/javascript; charset=utf-8", include_str!("live.js"));
pub const ICON: File = File::new("/icon.svg", "image/svg+xml", include_str!("icon.svg"));

impl File {
    const fn new(path: &'static str, kind: &'static str, content: &'static str) -> File {
        let (bytes, mut version, mut at) = (content.as_bytes(), 0x811c_9dc5_u32, 0);
        while at < bytes.len() {
            version = (version ^ bytes[at] as u32).wrapping_mul(0x0100_0193);
            at += 1;
        }
        File { path, kind, content, version }
    }

    pub fn address(self) -> String {
        format!("{}?{}", self.path, self.version)
    }
}

pub fn document(title: &str, head: &Markup, body: &Markup) -> Html<String> {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width";
                title { (title) }
                link rel="stylesheet" href=(STYLE.address());
                link rel="icon" href=(ICON.address());
                (head)
            }
            body { (body) }
        }
    };
    Html(page.into_string())
}

/// Returns the page for people who are not logged in, with a form if there are tokens.
pub fn login(has_tokens: bool) -> Response {
    let body = html! {
        @if has_tokens {
            form.fields action="/login" method="post" {
                label { "Token" input type="password" name="token" autocomplete="current-password" required autofocus; }
                button { "Log in" }
            }
        } @else {
            p.soft { "For a link that logs you in, run this on the site's machine:" }
            pre.whole { "gundb web" }
        }
    };
    message(StatusCode::OK, "Log in", &html! {}, &body)
}

/// Returns the page after a login. It leads on by itself, because the browser would not send the new cookie with a
/// redirect if another website had the link.
pub fn welcome() -> Response {
    let onward = html! { meta http-equiv="refresh" content="0; url=/"; };
    message(StatusCode::OK, "You are logged in", &onward, &link_button("Continue", "/"))
}

/// Returns the page for a request that is not allowed.
pub fn refused(why: &str) -> Response {
    message(
        StatusCode::FORBIDDEN,
        "Not allowed",
        &html! {},
        &html! { p { (advice(why)) } (link_button("Continue", "/")) },
    )
}

/// Returns the page for a host name that is not configured.
pub fn unknown_host() -> Response {
    let body = html! {
        p { "These pages are not served under this host name. If you came through a tunnel or a proxy, start gundb with "
            code { "--web-host NAME" } ", or use the name " code { "localhost" } "." }
    };
    message(StatusCode::MISDIRECTED_REQUEST, "Unknown host", &html! {}, &body)
}

pub fn not_found() -> Response {
    let body = html! { p { "The console has no page at this address." } (link_button("Continue", "/")) };
    message(StatusCode::NOT_FOUND, "Not found", &html! {}, &body)
}

/// Returns the page for an error of this program.
pub fn failed(error: &Error) -> Response {
    message(StatusCode::INTERNAL_SERVER_ERROR, "Failed", &html! {}, &error_text(error))
}

fn message(status: StatusCode, title: &str, head: &Markup, body: &Markup) -> Response {
    let body = html! { main.alone { p.brand { b { "gundb" } } div.card { h1 { (title) } (body) } } };
    (status, document(&format!("{title} · gundb"), head, &body)).into_response()
}

//! Checks of each request, and headers of each response.
//!
//! Invariants: the request's host is a configured one, so that no website can reach the pages by a name that it points
//! to this machine. A change comes from the pages themselves. A refusal contains no name or number of the site.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::{CACHE_CONTROL, COOKIE, HOST, LOCATION, ORIGIN};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

use crate::web::public;
use crate::web::server::App;

/// Headers of all responses.
const HEADERS: [(&str, &str); 6] = [
    (
        "content-security-policy",
        "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; \
         base-uri 'none'; frame-ancestors 'none'",
    ),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    // Not no-referrer, with which browsers leave out the origin of forms.
    ("referrer-policy", "same-origin"),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
];

/// Passes on a request if it is allowed, and adds the headers to its response.
pub async fn guard(State(app): State<Arc<App>>, mut request: Request, next: Next) -> Response {
    let mut response = match refusal(&app, &mut request) {
        Some(refusal) => refusal,
        None => next.run(request).await,
    };
    let headers = response.headers_mut();
    for (name, value) in HEADERS {
        headers.insert(HeaderName::from_static(name), HeaderValue::from_static(value));
    }
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

/// Returns the response to a request that is not allowed. Otherwise adds the person who is logged in to the request.
fn refusal(app: &App, request: &mut Request) -> Option<Response> {
    if !has_known_host(request, &app.hosts) {
        return Some(public::unknown_host());
    }
    let is_change = !matches!(*request.method(), Method::GET | Method::HEAD);
    if is_change && !is_same_origin(request.headers()) {
        return Some(public::refused("This request did not come from these pages."));
    }
    let person = cookie(request.headers(), &app.cookie).and_then(|secret| app.person(secret));
    let path = request.uri().path();
    let is_open =
        path == "/login" || path.starts_with("/login/") || [public::STYLE.path, public::ICON.path].contains(&path);
    match person {
        Some(person) => {
            request.extensions_mut().insert(person);
            None
        }
        None if is_open => None,
        None if is_change => Some(public::refused("You are not logged in.")),
        None => Some((StatusCode::SEE_OTHER, [(LOCATION, "/login")]).into_response()),
    }
}

/// Returns true if the request is for one of these hosts, at any port.
fn has_known_host(request: &Request, hosts: &[String]) -> bool {
    let named = request.headers().get(HOST).and_then(|host| host.to_str().ok());
    // An absolute URL in the request counts more than its header.
    let is_known = |authority: &str| {
        let host = host_of(authority);
        hosts.iter().any(|known| known.eq_ignore_ascii_case(host))
    };
    named.is_some_and(is_known) && request.uri().authority().is_none_or(|authority| is_known(authority.as_str()))
}

/// Returns the host of `host:port` or `[address]:port`, without brackets.
pub fn host_of(authority: &str) -> &str {
    match authority.strip_prefix('[') {
        Some(bracketed) => bracketed.split(']').next().unwrap_or_default(),
        None => authority.split(':').next().unwrap_or_default(),
    }
}

/// Returns true if a form was sent from these pages. Browsers without either header are too old to be tricked by other
/// websites into sending the cookie.
fn is_same_origin(headers: &HeaderMap) -> bool {
    let text = |name| headers.get(name).map(|value: &HeaderValue| value.to_str().unwrap_or_default());
    if let Some(site) = text(HeaderName::from_static("sec-fetch-site")) {
        return matches!(site, "same-origin" | "none");
    }
    let Some(origin) = text(ORIGIN) else { return true };
    let host = text(HOST).unwrap_or_default();
    origin.split_once("://").is_some_and(|(_, origin)| origin.eq_ignore_ascii_case(host))
}

/// Returns the attributes of the login cookie. It is `Secure` behind a proxy, unless the proxy says that it has no TLS.
pub fn cookie_attributes(headers: &HeaderMap) -> &'static str {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let (host, scheme) = (host_of(text("host")), text("x-forwarded-proto"));
    let is_local =
        host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(|address: IpAddr| address.is_loopback());
    match scheme.eq_ignore_ascii_case("http") || scheme.is_empty() && is_local {
        true => "Path=/; HttpOnly; SameSite=Strict",
        false => "Path=/; HttpOnly; SameSite=Strict; Secure",
    }
}

/// Returns the value of a cookie.
pub fn cookie<'h>(headers: &'h HeaderMap, name: &str) -> Option<&'h str> {
    let cookies = headers.get_all(COOKIE).iter().filter_map(|cookies| cookies.to_str().ok());
    let mut pairs = cookies.flat_map(|cookies| cookies.split(';')).filter_map(|cookie| cookie.trim().split_once('='));
    pairs.find(|(key, _)| *key == name).map(|(_, value)| value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(all: &[(&'static str, &'static str)]) -> HeaderMap {
        all.iter().map(|(name, value)| (HeaderName::from_static(name), HeaderValue::from_static(value))).collect()
    }

    #[test]
    fn only_configured_hosts_are_known() {
        let hosts = ["localhost", "127.0.0.1", "::1"].map(str::to_owned);
        let has = |host: &'static str, uri: &str| {
            let mut request = Request::new(axum::body::Body::empty());
            request.headers_mut().insert(HOST, HeaderValue::from_static(host));
            *request.uri_mut() = uri.parse().unwrap();
            has_known_host(&request, &hosts)
        };
        assert!(["localhost:9000", "LocalHost", "127.0.0.1:7480", "[::1]:7480"].into_iter().all(|host| has(host, "/")));
        assert!(["evil.example:7480", "localhost.evil.example", "", "[::2]"].into_iter().all(|host| !has(host, "/")));
        assert!(!has("localhost", "http://evil.example/"));
    }

    #[test]
    fn only_forms_of_the_pages_are_accepted() {
        let host = ("host", "localhost:7480");
        assert!(is_same_origin(&headers(&[host, ("sec-fetch-site", "same-origin")])));
        assert!(is_same_origin(&headers(&[host, ("origin", "http://localhost:7480")])));
        assert!(is_same_origin(&headers(&[host])));
        for other in [
            ("sec-fetch-site", "cross-site"),
            ("sec-fetch-site", "same-site"),
            ("origin", "http://evil.example"),
            ("origin", "http://localhost:9999"),
            ("origin", "null"),
        ] {
            assert!(!is_same_origin(&headers(&[host, other])), "{other:?}");
        }
    }

    #[test]
    fn the_cookie_is_found_among_others() {
        let headers = headers(&[("cookie", "a=b; gundb-7480=secret; gundb-7481=other")]);
        assert_eq!(cookie(&headers, "gundb-7480"), Some("secret"));
        assert_eq!(cookie(&headers, "gundb-748"), None);
    }
}

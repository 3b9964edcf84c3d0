//! Requests of web pages (CORS).
//!
//! Invariant: a request from a page is refused before it has any effect, unless a grant names the page's origin. That
//! matters for client certificates, which a browser shows for any page. `Call::admit` checks the caller's own grant.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_EXPOSE_HEADERS, ACCESS_CONTROL_MAX_AGE, CACHE_CONTROL, ORIGIN, VARY, X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use gundb_transport::grpc::{Refusal, RefusalKind};

use crate::http::call::Service;
use crate::http::response::refused;

/// Passes on a request if its origin is allowed, and adds the headers for browsers to its response.
pub async fn guard(State(service): State<Arc<Service>>, request: Request, next: Next) -> Response {
    let mut response = match request.headers().get(ORIGIN).cloned() {
        None => next.run(request).await,
        Some(origin) if origin.to_str().is_ok_and(|origin| service.server.has_origin(origin)) => {
            let mut response = if request.method() == Method::OPTIONS { preflight() } else { next.run(request).await };
            response.headers_mut().insert(ACCESS_CONTROL_ALLOW_ORIGIN, origin);
            response
                .headers_mut()
                .insert(ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("gundb-partial-before"));
            response
        }
        Some(origin) => {
            let said = format!("no grant allows pages of {}", String::from_utf8_lossy(origin.as_bytes()));
            refused(Refusal::new(RefusalKind::Denied, said).hint("Name the origin in gundb grant add --origin."))
        }
    };
    // A browser's cache would keep content that was forgotten.
    for (name, value) in [(CACHE_CONTROL, "no-store"), (VARY, "origin"), (X_CONTENT_TYPE_OPTIONS, "nosniff")] {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    response
}

fn preflight() -> Response {
    let headers = [
        (ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, PUT, DELETE"),
        (ACCESS_CONTROL_ALLOW_HEADERS, "authorization, content-type, last-event-id"),
        (ACCESS_CONTROL_MAX_AGE, "600"),
    ];
    (StatusCode::NO_CONTENT, headers).into_response()
}

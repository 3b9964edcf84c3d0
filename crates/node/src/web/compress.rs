//! Compression of responses, for slow lines.
//!
//! Invariant: only answers to GET are compressed. A secret code is shown only in the answer to a POST, whose length so
//! says nothing about it.

use std::io::Write;

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_LENGTH, VARY};
use axum::http::{HeaderValue, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use flate2::Compression;
use flate2::write::GzEncoder;

/// Passes a request on, and compresses the response if the browser can read that.
pub async fn compress(request: Request, next: Next) -> Response {
    let accepted = request.headers().get(ACCEPT_ENCODING).and_then(|value| value.to_str().ok());
    if request.method() != Method::GET || !accepted.is_some_and(has_gzip) {
        return next.run(request).await;
    }
    let (mut parts, body) = next.run(request).await.into_parts();
    let compressed = to_bytes(body, usize::MAX).await.ok().and_then(|plain| {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(&plain).and_then(|()| encoder.finish()).ok()
    });
    let Some(compressed) = compressed else { return StatusCode::INTERNAL_SERVER_ERROR.into_response() };
    parts.headers.remove(CONTENT_LENGTH);
    parts.headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    parts.headers.insert(VARY, HeaderValue::from_static("accept-encoding"));
    Response::from_parts(parts, Body::from(compressed))
}

fn has_gzip(accepted: &str) -> bool {
    accepted.split(',').any(|entry| {
        let (coding, weight) = entry.split_once(';').unwrap_or((entry, ""));
        let is_refused = weight.trim().strip_prefix("q=").is_some_and(|weight| weight.parse() == Ok(0.0_f32));
        coding.trim().eq_ignore_ascii_case("gzip") && !is_refused
    })
}

#[cfg(test)]
mod tests {
    use super::has_gzip;

    #[test]
    fn gzip_is_used_only_if_it_is_offered() {
        assert_eq!(
            ["gzip, br", "br, GZIP;q=0.5", "gzip; q=0", "identity", ""].map(has_gzip),
            [true, true, false, false, false]
        );
    }
}

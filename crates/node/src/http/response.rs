//! Responses: JSON, server-sent events, and errors.

use std::time::Duration;

use axum::http::header::{CONTENT_TYPE, WWW_AUTHENTICATE};
use axum::http::{HeaderValue, StatusCode};
use axum::response::sse::{Event, Sse};
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, stream};
use gundb_transport::grpc::calls::Messages;
use gundb_transport::grpc::{Refusal, RefusalKind};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::error::{Error, Kind, Reason};

pub type Answer = Result<Response, Refusal>;

/// The body of an error.
#[derive(Debug, Serialize, Deserialize)]
pub struct Problem {
    /// Name of gRPC's status.
    code: String,
    error: String,
    hint: Option<String>,
    /// Index of the event at fault.
    event: Option<usize>,
}

impl Problem {
    fn of(refusal: Refusal) -> (StatusCode, Problem) {
        let (status, code) = match refusal.kind {
            RefusalKind::Unknown => (StatusCode::UNAUTHORIZED, "UNAUTHENTICATED"),
            RefusalKind::Denied => (StatusCode::FORBIDDEN, "PERMISSION_DENIED"),
            RefusalKind::NotFound => (StatusCode::NOT_FOUND, "NOT_FOUND"),
            RefusalKind::Invalid => (StatusCode::BAD_REQUEST, "INVALID_ARGUMENT"),
            RefusalKind::Exists => (StatusCode::CONFLICT, "ALREADY_EXISTS"),
            RefusalKind::Conflict => (StatusCode::CONFLICT, "ABORTED"),
            RefusalKind::NotYet => (StatusCode::CONFLICT, "FAILED_PRECONDITION"),
            RefusalKind::TooMuch => (StatusCode::PAYLOAD_TOO_LARGE, "RESOURCE_EXHAUSTED"),
            RefusalKind::NotReady => (StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE"),
            RefusalKind::Failed => (StatusCode::INTERNAL_SERVER_ERROR, "INTERNAL"),
        };
        (status, Problem { code: code.to_owned(), error: refusal.said, hint: refusal.hint, event: refusal.event })
    }
}

impl From<Problem> for Error {
    fn from(problem: Problem) -> Error {
        let (kind, reason) = match problem.code.as_str() {
            "NOT_FOUND" => (Kind::NotFound, None),
            "INVALID_ARGUMENT" => (Kind::Invalid, None),
            "RESOURCE_EXHAUSTED" => (Kind::Invalid, Some(Reason::TooLarge)),
            "ALREADY_EXISTS" => (Kind::Conflict, Some(Reason::IdTaken)),
            "ABORTED" => (Kind::Conflict, None),
            "FAILED_PRECONDITION" => (Kind::Conflict, Some(Reason::NotHeld)),
            "INTERNAL" => (Kind::Damaged, None),
            _ => (Kind::Storage, None),
        };
        Error { hint: problem.hint, event: problem.event, reason, ..Error::new(kind, problem.error) }
    }
}

pub fn invalid(said: impl Into<String>) -> Refusal {
    Refusal::new(RefusalKind::Invalid, said)
}

/// Returns a JSON document, with a line feed for terminals.
pub fn json(document: String) -> Response {
    ([(CONTENT_TYPE, "application/json")], document + "\n").into_response()
}

pub fn refused(refusal: Refusal) -> Response {
    let (status, problem) = Problem::of(refusal);
    let mut response = (status, json(json!(problem).to_string())).into_response();
    if status == StatusCode::UNAUTHORIZED {
        response.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    response
}

/// Answers with server-sent events. An error before the first message gets its status, and a later one is an event
/// named `error`. A comment after each `keep_alive` of silence lets both ends notice a dead connection.
pub async fn server_sent(messages: Result<Messages<Event>, Refusal>, keep_alive: Duration) -> Answer {
    // There are too many streams, whereas status 413 would blame the request.
    let mut messages = messages.map_err(|refusal| Refusal { kind: RefusalKind::NotReady, ..refusal })?;
    let first = messages.next().await.transpose()?;
    let rest = stream::unfold(messages, move |mut messages| async move {
        let event = match tokio::time::timeout(keep_alive, messages.next()).await {
            Ok(message) => message?
                .unwrap_or_else(|why| Event::default().event("error").data(json!(Problem::of(why).1).to_string())),
            Err(_) => Event::default().comment(""),
        };
        Some((event, messages))
    });
    let events = Sse::new(stream::iter(first).chain(rest).map(Ok::<_, !>));
    // nginx would collect the messages until its buffer is full.
    Ok(([("x-accel-buffering", "no")], events).into_response())
}

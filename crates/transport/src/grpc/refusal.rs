//! Reasons for refusing a call, and their gRPC statuses.

use crate::fault::{BEGIN_ANEW, Fault, line};
use futures_util::TryFutureExt;
use futures_util::future::MapOk;
use std::task::{Context, Poll};
use tonic::codegen::{Service, http};
use tonic::server::NamedService;
use tonic::{Code, Status};

/// A refused call.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{said}")]
pub struct Refusal {
    pub kind: RefusalKind,
    /// Message for the caller, without secrets.
    pub said: String,
    /// The next step for the caller.
    pub hint: Option<String>,
    /// Index of the event at fault, if several were given.
    pub event: Option<usize>,
}

/// Kinds of refusals. Each has its own gRPC status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RefusalKind {
    /// The caller's credentials are missing or unknown.
    Unknown,
    /// The caller is known, but not allowed to do this.
    Denied,
    /// The requested object does not exist.
    NotFound,
    /// The request is invalid.
    Invalid,
    /// A different object of that name exists.
    Exists,
    /// A concurrent change won.
    Conflict,
    /// Something else must come first: a hello, or events that a clock names.
    NotYet,
    /// The request is too large, or there are too many.
    TooMuch,
    /// The site is not ready; the caller can retry later.
    NotReady,
    /// This site failed.
    Failed,
}

impl Refusal {
    pub fn new(kind: RefusalKind, said: impl Into<String>) -> Refusal {
        Refusal { kind, said: said.into(), hint: None, event: None }
    }

    /// Adds a hint.
    pub fn hint(self, hint: impl Into<String>) -> Refusal {
        Refusal { hint: Some(hint.into()), ..self }
    }
}

impl From<Refusal> for Status {
    fn from(refusal: Refusal) -> Status {
        let code = match refusal.kind {
            RefusalKind::Unknown => Code::Unauthenticated,
            RefusalKind::Denied => Code::PermissionDenied,
            RefusalKind::NotFound => Code::NotFound,
            RefusalKind::Invalid => Code::InvalidArgument,
            RefusalKind::Exists => Code::AlreadyExists,
            RefusalKind::Conflict => Code::Aborted,
            RefusalKind::NotYet => Code::FailedPrecondition,
            RefusalKind::TooMuch => Code::ResourceExhausted,
            RefusalKind::NotReady => Code::Unavailable,
            RefusalKind::Failed => Code::Internal,
        };
        let hint = refusal.hint.map(|hint| format!(". {hint}")).unwrap_or_default();
        Status::new(code, line(&format!("{}{hint}", refusal.said)))
    }
}

/// A service that refuses requests over the size limit with RESOURCE_EXHAUSTED, as gRPC documents it. tonic uses
/// OUT_OF_RANGE, which no service of gundb returns otherwise.
#[derive(Debug, Clone)]
pub(super) struct SizeLimited<S>(pub(super) S);

impl<S: NamedService> NamedService for SizeLimited<S> {
    const NAME: &'static str = S::NAME;
}

impl<S: Service<R, Response = http::Response<B>>, R, B> Service<R> for SizeLimited<S> {
    type Response = S::Response;
    type Error = S::Error;
    type Future = MapOk<S::Future, fn(S::Response) -> S::Response>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, request: R) -> Self::Future {
        self.0.call(request).map_ok(|mut response| {
            if let Some(status) = response.headers_mut().get_mut("grpc-status")
                && Code::from_bytes(status.as_bytes()) == Code::OutOfRange
            {
                *status = (Code::ResourceExhausted as i32).into();
            }
            response
        })
    }
}

/// Translates a status for the client.
pub(super) fn fault(status: &Status, place: &str) -> Fault {
    let said = line(status.message());
    let why = crate::fault::source_text(status);
    if why.contains("fatal alert") || why.contains("invalid peer certificate") {
        return Fault::Tls { host: place.to_owned(), why };
    }
    // Only errors of the connection have a source; the peer's own statuses have none.
    if std::error::Error::source(status).is_some() {
        return Fault::Lost { why: if why.is_empty() { said } else { why } };
    }
    match status.code() {
        Code::Unauthenticated => Fault::Unknown { said },
        Code::PermissionDenied => Fault::Unwelcome { said },
        Code::Unimplemented => Fault::NoSessions { place: place.to_owned(), said },
        Code::Unavailable => Fault::NotReady { said },
        Code::Cancelled | Code::Unknown => Fault::Lost { why: said },
        Code::FailedPrecondition => Fault::Peer { sqlstate: BEGIN_ANEW.to_owned(), said },
        code => Fault::Peer { sqlstate: format!("{code:?}"), said },
    }
}

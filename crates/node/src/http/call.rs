//! An authenticated request with its parameters and its body.
//!
//! Invariant: the body is read only after the caller was authenticated, and only up to a limit.

use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::extract::rejection::RawPathParamsRejection;
use axum::extract::{RawPathParams, Request};
use axum::http::header::{ACCEPT, ORIGIN};
use axum::http::{HeaderMap, Method};
use futures_util::StreamExt;
use gundb_transport::grpc::calls::Calls;
use gundb_transport::grpc::{Credentials, Refusal, RefusalKind, ServerSettings};
use gundb_transport::http::Connection;
use percent_encoding::percent_decode_str;
use serde::Deserialize;

use crate::http::response::{Answer, invalid, json};
use crate::peers::application::{Caller, Counter};
use crate::peers::server::PeerServer;
use crate::store::DATA_BYTES_MAX;

/// Maximum bytes of a body: the largest event after a full batch of `gundb append`.
const BODY_BYTES_MAX: usize = DATA_BYTES_MAX + (9 << 20);

/// State that all requests of a listener share.
pub struct Service {
    pub calls: Calls<Counter>,
    pub settings: ServerSettings,
    /// Source of the grants.
    pub server: Arc<PeerServer>,
    /// Path of the daemon's configuration file.
    pub configuration: PathBuf,
}

pub struct Call {
    pub service: Arc<Service>,
    pub shown: Credentials,
    pub caller: Caller,
    pub headers: HeaderMap,
    /// Parameters of the path by name.
    path: Vec<(String, String)>,
    /// Parameters of the query that the handler has not taken yet.
    pub query: Vec<(String, String)>,
    pub body: Vec<u8>,
}

impl Call {
    /// Authenticates a request, and reads it.
    pub async fn admit(
        service: Arc<Service>,
        path: Result<RawPathParams, RawPathParamsRejection>,
        request: Request,
    ) -> Result<Call, Refusal> {
        let (head, body) = request.into_parts();
        let unknown = || Refusal::new(RefusalKind::Failed, "internal error: the request has no connection");
        let connection = head.extensions.get::<Connection>().ok_or_else(unknown)?;
        let shown = connection.shown(&head.headers);
        let caller = service.calls.run_as(&shown, |_, caller| Ok(caller.clone())).await?;
        if let Some(origin) = head.headers.get(ORIGIN) {
            caller.check_origin(origin.to_str().unwrap_or_default())?;
        }
        connection.mark_authenticated();
        let path = path.map_err(|why| invalid(format!("invalid path: {why}")))?;
        let path = path.iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let query = parameters(head.uri.query().unwrap_or_default())?;
        let body = read(body, service.settings.stall).await?;
        if head.method == Method::GET && !body.is_empty() {
            return Err(invalid("a GET request cannot have a body").hint("Send it by POST to the route's /query."));
        }
        Ok(Call { service, shown, caller, headers: head.headers, path, query, body })
    }

    /// Returns a parameter of the route's path.
    pub fn path(&self, name: &str) -> String {
        self.path.iter().find(|(known, _)| known == name).map(|(_, value)| value.clone()).unwrap_or_default()
    }

    /// Takes all values of a parameter out of the query.
    pub fn take_all(&mut self, name: &str) -> Vec<String> {
        self.query.extract_if(.., |(known, _)| known == name).map(|(_, value)| value).collect()
    }

    /// Takes a parameter out of the query, and parses it.
    pub fn take<T: FromStr<Err: std::fmt::Display>>(&mut self, name: &str) -> Result<Option<T>, Refusal> {
        match self.take_all(name).as_slice() {
            [] => Ok(None),
            [text] => text.parse().map(Some).map_err(|why| invalid(format!("invalid parameter \"{name}\": {why}"))),
            _ => Err(invalid(format!("the parameter \"{name}\" is given twice"))),
        }
    }

    /// Fails if the query has a parameter that was not taken.
    pub fn check_query(&self) -> Result<(), Refusal> {
        let Some((name, _)) = self.query.first() else { return Ok(()) };
        let advice = if name == "_limit" { "; only views take that, and other lists \"limit\"" } else { "" };
        Err(invalid(format!("unknown parameter \"{name}\"{advice}")))
    }

    /// Returns true if the caller asks for server-sent events.
    pub fn watches(&self) -> bool {
        let mut accepted = self.headers.get_all(ACCEPT).iter().filter_map(|value| value.to_str().ok());
        accepted.any(|value| value.contains("text/event-stream"))
    }

    /// Answers with the JSON that `work` makes of the body, on a thread that may block.
    pub async fn run(
        self,
        work: impl FnOnce(&Counter, &Caller, &[u8]) -> Result<String, Refusal> + Send + 'static,
    ) -> Answer {
        self.check_query()?;
        let Call { service, shown, body, .. } = self;
        service.calls.run_as(&shown, move |counter, caller| work(counter, caller, &body)).await.map(json)
    }
}

/// Parses a JSON object. No text at all counts as an empty object.
pub fn object<'a, T: Deserialize<'a>>(text: &'a [u8]) -> Result<T, Refusal> {
    let text = match text.trim_ascii_start().first() {
        None => b"{}",
        Some(b'{') => text,
        // serde would also take an array for the fields of a struct.
        Some(_) => return Err(invalid("invalid body: expected a JSON object")),
    };
    serde_json::from_slice(text).map_err(|why| invalid(format!("invalid body: {why}")))
}

fn parameters(query: &str) -> Result<Vec<(String, String)>, Refusal> {
    let decoded = |text: &str| match percent_decode_str(&text.replace('+', " ")).decode_utf8() {
        Ok(decoded) => Ok(decoded.into_owned()),
        Err(_) => Err(invalid("the query is not UTF-8")),
    };
    let pairs = query.split('&').filter(|pair| !pair.is_empty()).map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.map(|(name, value)| Ok((decoded(name)?, decoded(value)?))).collect()
}

async fn read(body: Body, stall: Duration) -> Result<Vec<u8>, Refusal> {
    let too_large = || Refusal::new(RefusalKind::TooMuch, format!("the body has more than {BODY_BYTES_MAX} bytes"));
    if body.size_hint().lower() > BODY_BYTES_MAX as u64 {
        return Err(too_large());
    }
    let (mut chunks, mut bytes) = (body.into_data_stream(), Vec::new());
    let stalled = |_| invalid("the rest of the body has not arrived in time");
    while let Some(chunk) = tokio::time::timeout(stall, chunks.next()).await.map_err(stalled)? {
        let chunk = chunk.map_err(|why| invalid(format!("cannot read the body: {why}")))?;
        if bytes.len() + chunk.len() > BODY_BYTES_MAX {
            return Err(too_large());
        }
        bytes.extend_from_slice(&chunk);
    }
    Ok(bytes)
}

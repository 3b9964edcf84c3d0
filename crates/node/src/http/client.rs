//! Calls of the command line to the daemon, by the socket in the store's directory.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use axum::body::{Body, Bytes, to_bytes};
use axum::http::header::HOST;
use axum::http::{Method, Request, StatusCode};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::net::UnixStream;
use tokio::runtime::Runtime;

use crate::error::{Error, Kind, Result};
use crate::http::response::Problem;
use crate::http::socket;

/// Characters to escape in a path. Routes are matched before decoding, and some have a hyphen.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-');

/// A client of the daemon that has a store.
pub struct Client {
    store: PathBuf,
    runtime: Runtime,
}

impl Client {
    /// Returns None if no daemon listens in this store.
    pub fn of(store: &Path) -> Result<Option<Client>> {
        match socket::connect(store) {
            Ok(_) => {
                let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
                Ok(Some(Client { store: store.to_owned(), runtime }))
            }
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                Err(Error::new(Kind::Storage, format!("cannot use the socket in {}: {error}", store.display()))
                    .hint("Run the command as the user of gundb run."))
            }
            Err(_) => Ok(None),
        }
    }

    /// Calls the route whose path has these segments after `/v1`.
    pub fn call<T: DeserializeOwned>(&self, method: Method, segments: &[&str], body: &impl Serialize) -> Result<T> {
        if segments.contains(&"") {
            return Err(Error::new(Kind::Invalid, "a name cannot be empty"));
        }
        let segments = segments.iter().map(|segment| utf8_percent_encode(segment, ESCAPED).to_string());
        let path = format!("/v1/{}", segments.collect::<Vec<_>>().join("/"));
        let invalid = |why: String| Error::new(Kind::Invalid, format!("cannot make a request for the daemon: {why}"));
        let body = serde_json::to_vec(body).map_err(|why| invalid(why.to_string()))?;
        let request = Request::builder().method(method).uri(path).header(HOST, "localhost").body(Body::from(body));
        let request = request.map_err(|why| invalid(why.to_string()))?;
        // A connection for each call, since the daemon closes idle ones while a command waits for its input.
        let stream = socket::connect(&self.store).map_err(|why| {
            Error::new(Kind::Busy, format!("the daemon has stopped: {why}")).hint("Run the command again.")
        })?;
        let (status, body) = self.runtime.block_on(exchange(stream, request)).map_err(lost)?;
        if status.is_success() {
            return serde_json::from_slice(&body).map_err(lost);
        }
        Err(serde_json::from_slice::<Problem>(&body).map_or_else(|_| lost(status), Error::from))
    }
}

async fn exchange(
    stream: std::os::unix::net::UnixStream,
    request: Request<Body>,
) -> Result<(StatusCode, Bytes), axum::BoxError> {
    stream.set_nonblocking(true)?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(UnixStream::from_std(stream)?)).await?;
    tokio::spawn(connection);
    let (head, body) = sender.send_request(request).await?.into_parts();
    Ok((head.status, to_bytes(Body::new(body), usize::MAX).await?))
}

fn lost(why: impl std::fmt::Display) -> Error {
    Error::new(Kind::Storage, format!("the daemon has not answered: {why}"))
        .hint("It may have done the work all the same. Check that before you repeat an append without an id.")
}

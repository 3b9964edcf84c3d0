//! The HTTP server.

use crate::fault::Fault;
use crate::grpc::connection_limits::{ConnectionInfo, LimitedConnection, PAUSE, accept_limited};
use crate::grpc::credentials::names_of;
use crate::grpc::server::FAREWELL;
use crate::grpc::{Credentials, ServerSettings, Token};
use crate::http::tls::acceptor;
use crate::http::write_timeout::WriteTimeout;
use axum::Router;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use hyper::body::Incoming;
use hyper::header::AUTHORIZATION;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper::{HeaderMap, Request};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use std::pin::pin;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, UnixListener, UnixStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tonic::transport::server::Connected;

/// Size of a connection's buffers, which must hold the head of a request.
const BUFFER_BYTES: usize = 64 << 10;

/// The connection of a request. Each request has one among its extensions.
#[derive(Debug, Clone)]
pub struct Connection {
    /// None for a Unix socket.
    tcp: Option<ConnectionInfo>,
    /// Names in the caller's certificate.
    names: Vec<String>,
}

impl Connection {
    /// Returns the credentials of a request.
    pub fn shown(&self, headers: &HeaderMap) -> Credentials {
        Credentials {
            token: headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok()).and_then(Token::of_header),
            names: self.names.clone(),
            by_key: false,
            address: self.tcp.as_ref().and_then(|tcp| tcp.address),
            is_owner: self.tcp.is_none(),
        }
    }

    /// Records that a caller was authenticated, so that the connection stays open.
    pub fn mark_authenticated(&self) {
        self.tcp.iter().for_each(ConnectionInfo::mark_authenticated);
    }
}

trait Io: AsyncRead + AsyncWrite + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send> Io for T {}

/// An accepted connection before its handshake, which may fail.
type Handshake = BoxFuture<'static, Option<(Box<dyn Io>, Connection)>>;

/// A source of connections.
pub struct Listener {
    accepted: BoxStream<'static, Handshake>,
    stall: Duration,
}

impl Listener {
    /// Accepts callers by TCP. Fails if the certificate or its key cannot be used.
    pub fn tcp(listener: TcpListener, settings: &ServerSettings) -> Result<Listener, Fault> {
        let tls = settings.tls.as_ref().map(acceptor).transpose()?;
        let login = settings.login;
        let accepted = accept_limited(listener, settings.connections_max, login).map(move |accepted| -> Handshake {
            let tls = tls.clone();
            Box::pin(async move { handshake(accepted.ok()?, tls).await })
        });
        Ok(Listener { accepted: accepted.boxed(), stall: settings.stall })
    }

    /// Accepts callers by a Unix socket. Each of them counts as the owner of the store.
    pub fn unix(listener: UnixListener, settings: &ServerSettings) -> Listener {
        let accepted = stream::unfold(listener, |listener| async move {
            loop {
                match listener.accept().await {
                    Ok((stream, _)) => return Some((of_owner(stream), listener)),
                    Err(_) => sleep(PAUSE).await,
                }
            }
        });
        Listener { accepted: accepted.boxed(), stall: settings.stall }
    }
}

fn of_owner(stream: UnixStream) -> Handshake {
    let stream: Box<dyn Io> = Box::new(stream);
    Box::pin(std::future::ready(Some((stream, Connection { tcp: None, names: Vec::new() }))))
}

/// Completes TLS if it is configured. The stream's time limit for a login covers that.
async fn handshake(stream: LimitedConnection, tls: Option<TlsAcceptor>) -> Option<(Box<dyn Io>, Connection)> {
    let mut connection = Connection { tcp: Some(stream.connect_info()), names: Vec::new() };
    let Some(tls) = tls else { return Some((Box::new(stream), connection)) };
    let stream = tls.accept(stream).await.ok()?;
    if let Some(certificate) = stream.get_ref().1.peer_certificates().and_then(<[_]>::first) {
        connection.names = names_of(certificate);
    }
    Some((Box::new(stream), connection))
}

/// Serves the routes until `stop` becomes true. Requests that have begun get a moment to end.
pub async fn serve(listener: Listener, routes: Router, stop: watch::Receiver<bool>) {
    let Listener { mut accepted, stall } = listener;
    let mut connections = JoinSet::new();
    let mut stopped = pin!(stopped(stop.clone()));
    loop {
        tokio::select! {
            Some(handshake) = accepted.next() => {
                connections.spawn(converse(handshake, routes.clone(), stall, stop.clone()));
            }
            Some(_) = connections.join_next() => {}
            () = &mut stopped => break,
        }
    }
    drop(accepted);
    let _ = timeout(FAREWELL, async { while connections.join_next().await.is_some() {} }).await;
}

async fn stopped(mut stop: watch::Receiver<bool>) {
    let _ = stop.wait_for(|stops| *stops).await;
}

/// Serves one connection. Nobody is told of broken connections, which are common.
async fn converse(handshake: Handshake, routes: Router, stall: Duration, stop: watch::Receiver<bool>) {
    let Some((stream, connection)) = handshake.await else { return };
    let routes = TowerToHyperService::new(routes);
    let service = service_fn(move |mut request: Request<Incoming>| {
        request.extensions_mut().insert(connection.clone());
        routes.call(request)
    });
    let mut protocol = http1::Builder::new();
    protocol.timer(TokioTimer::new()).header_read_timeout(stall).max_buf_size(BUFFER_BYTES);
    let mut serving = pin!(protocol.serve_connection(TokioIo::new(WriteTimeout::new(stream, stall)), service));
    tokio::select! {
        _ = &mut serving => return,
        () = stopped(stop) => serving.as_mut().graceful_shutdown(),
    }
    let _ = serving.await;
}

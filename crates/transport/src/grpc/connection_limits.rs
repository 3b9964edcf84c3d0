//! Limits on incoming connections.
//!
//! Invariants: the number of connections is limited, and one over which no caller was authenticated is closed after a
//! few seconds, whatever it sends.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Sleep, sleep};
use tokio_stream::Stream;
use tonic::transport::server::Connected;

/// Delay before accepting again after an error, such as a lack of file descriptors.
pub(crate) const PAUSE: Duration = Duration::from_millis(100);

/// State of a connection that its requests can access.
#[derive(Debug, Clone)]
pub(crate) struct ConnectionInfo {
    pub(crate) address: Option<SocketAddr>,
    is_authenticated: Arc<AtomicBool>,
}

impl ConnectionInfo {
    /// Records that a caller was authenticated over this connection.
    pub(crate) fn mark_authenticated(&self) {
        self.is_authenticated.store(true, Ordering::Relaxed);
    }
}

/// A connection that fails unless a caller is authenticated in time.
pub(crate) struct LimitedConnection {
    stream: TcpStream,
    connection_info: ConnectionInfo,
    /// Timer for the authentication; `None` once a caller was authenticated.
    timeout: Option<Pin<Box<Sleep>>>,
    _place: OwnedSemaphorePermit,
}

impl LimitedConnection {
    fn has_timed_out(&mut self, context: &mut Context<'_>) -> bool {
        if self.connection_info.is_authenticated.load(Ordering::Relaxed) {
            self.timeout = None;
        }
        self.timeout.as_mut().is_some_and(|timeout| timeout.as_mut().poll(context).is_ready())
    }
}

fn login_timeout() -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, "no login within the time limit")
}

impl Connected for LimitedConnection {
    type ConnectInfo = ConnectionInfo;

    fn connect_info(&self) -> ConnectionInfo {
        self.connection_info.clone()
    }
}

impl AsyncRead for LimitedConnection {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, to: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.has_timed_out(context) {
            return Poll::Ready(Err(login_timeout()));
        }
        Pin::new(&mut self.stream).poll_read(context, to)
    }
}

impl AsyncWrite for LimitedConnection {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        if self.has_timed_out(context) {
            return Poll::Ready(Err(login_timeout()));
        }
        Pin::new(&mut self.stream).poll_write(context, from)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        from: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if self.has_timed_out(context) {
            return Poll::Ready(Err(login_timeout()));
        }
        Pin::new(&mut self.stream).poll_write_vectored(context, from)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}

/// Accepts connections, and closes those beyond the limit at once.
pub(crate) fn accept_limited(
    listener: TcpListener,
    connections_max: usize,
    timeout: Duration,
) -> impl Stream<Item = io::Result<LimitedConnection>> {
    let places = Arc::new(Semaphore::new(connections_max));
    futures_util::stream::unfold((listener, places), move |(listener, places)| async move {
        loop {
            let (stream, address) = match listener.accept().await {
                Ok(accepted) => accepted,
                // The connection was already gone, or there are no file descriptors left. Neither ends the server.
                Err(_) => {
                    sleep(PAUSE).await;
                    continue;
                }
            };
            let Ok(place) = Arc::clone(&places).try_acquire_owned() else { continue };
            let _ = stream.set_nodelay(true);
            let connection_info = ConnectionInfo { address: Some(address), is_authenticated: Arc::default() };
            let connection =
                LimitedConnection { stream, connection_info, timeout: Some(Box::pin(sleep(timeout))), _place: place };
            return Some((Ok(connection), (listener, places)));
        }
    })
}

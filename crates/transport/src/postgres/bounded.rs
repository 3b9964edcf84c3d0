//! A connection that limits the length of incoming messages.
//!
//! tokio-postgres buffers each message whole, however long its header says it is, so this reader checks the headers
//! first. Invariants: bytes pass through unchanged. A first answer that no PostgreSQL server gives, or a message above
//! the limit, ends the connection before the message is buffered.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_postgres::tls::{ChannelBinding, TlsConnect, TlsStream};

/// Maximum bytes of a server's message: a bundle with the largest possible event, and some overhead.
pub const MESSAGE_BYTES_MAX: u32 = 272 << 20;

/// Bytes of a message's header: its type, and a length that does not include the type.
const HEADER: usize = 5;

/// A connection that limits the length of incoming messages.
pub struct Bounded<S> {
    stream: S,
    state: State,
    announced_pid: Arc<AtomicI32>,
    received: Arc<AtomicU64>,
}

enum State {
    /// TLS was requested, and the answer is a single byte.
    AskedForTls,
    /// The TLS handshake follows. Messages inside TLS are limited by another `Bounded`.
    Passed,
    /// A partially received header, and whether it is the first of the connection.
    Header { bytes: [u8; HEADER], have: usize, is_first: bool },
    /// Bytes of the current message that are still to come.
    Body { left: usize },
    /// Within the process id, with which the body of BackendKeyData begins.
    Pid { pid_left: usize, left: usize },
}

impl State {
    const FIRST: State = State::Header { bytes: [0; HEADER], have: 0, is_first: true };
}

impl<S> Bounded<S> {
    /// Wraps a stream. `asks_for_tls` says whether the server's first byte answers a request for TLS.
    pub fn new(stream: S, asks_for_tls: bool) -> Bounded<S> {
        Bounded {
            stream,
            state: if asks_for_tls { State::AskedForTls } else { State::FIRST },
            announced_pid: Arc::default(),
            received: Arc::default(),
        }
    }

    /// Returns the place of the process id that the server announces at the login. tokio-postgres keeps it private.
    pub(super) fn announced_pid(&self) -> Arc<AtomicI32> {
        Arc::clone(&self.announced_pid)
    }

    /// Returns the place of the number of received bytes.
    pub(super) fn received(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.received)
    }

    /// Checks received bytes.
    fn see(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        self.received.fetch_add(bytes.len() as u64, Relaxed);
        while let Some((first, rest)) = bytes.split_first() {
            match &mut self.state {
                State::Passed => return Ok(()),
                State::AskedForTls => match first {
                    b'S' => self.state = State::Passed,
                    b'N' => {
                        self.state = State::FIRST;
                        bytes = rest;
                    }
                    // Very old servers answer with an error message.
                    b'E' => self.state = State::FIRST,
                    _ => return Err(no_server()),
                },
                State::Header { bytes: header, have, is_first } => {
                    // Authentication, an error, a notice, or a protocol negotiation.
                    if *is_first && *have == 0 && !b"RENv".contains(first) {
                        return Err(no_server());
                    }
                    if let Some(place) = header.get_mut(*have) {
                        *place = *first;
                    }
                    *have += 1;
                    bytes = rest;
                    if *have == HEADER {
                        let [kind, length @ ..] = *header;
                        let length = u32::from_be_bytes(length);
                        if !(4..=MESSAGE_BYTES_MAX).contains(&length) {
                            let why = format!(
                                "it announces a message of {length} bytes, but the limit is {MESSAGE_BYTES_MAX}"
                            );
                            return Err(io::Error::new(io::ErrorKind::InvalidData, why));
                        }
                        self.state = match length as usize - 4 {
                            left @ 4.. if kind == b'K' => State::Pid { pid_left: 4, left: left - 4 },
                            left => State::Body { left },
                        };
                    }
                }
                State::Pid { pid_left, left } => {
                    self.announced_pid.store(self.announced_pid.load(Relaxed) << 8 | i32::from(*first), Relaxed);
                    bytes = rest;
                    *pid_left -= 1;
                    if *pid_left == 0 {
                        self.state = State::Body { left: *left };
                    }
                }
                State::Body { left } => {
                    let taken = (*left).min(bytes.len());
                    bytes = bytes.get(taken..).unwrap_or_default();
                    *left -= taken;
                    if *left == 0 {
                        self.state = State::Header { bytes: [0; HEADER], have: 0, is_first: false };
                    }
                }
            }
        }
        // The message may have no body.
        if let State::Body { left: 0 } = self.state {
            self.state = State::Header { bytes: [0; HEADER], have: 0, is_first: false };
        }
        Ok(())
    }
}

fn no_server() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "its first answer is not that of a PostgreSQL server; check the port")
}

impl<S: AsyncRead + Unpin> AsyncRead for Bounded<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(context, buffer);
        if let Poll::Ready(Ok(())) = read {
            let come = buffer.filled().get(before..).unwrap_or_default();
            if let Err(error) = self.see(come) {
                return Poll::Ready(Err(error));
            }
        }
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Bounded<S> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl<S: TlsStream + Unpin> TlsStream for Bounded<S> {
    fn channel_binding(&self) -> ChannelBinding {
        self.stream.channel_binding()
    }
}

/// A TLS connector whose streams limit the length of messages.
pub struct BoundedTls<T>(pub T);

impl<T: TlsConnect<Bounded<S>>, S> TlsConnect<Bounded<S>> for BoundedTls<T> {
    type Stream = Bounded<T::Stream>;
    type Error = T::Error;
    type Future = futures_util::future::MapOk<T::Future, Box<dyn FnOnce(T::Stream) -> Bounded<T::Stream> + Send>>;

    fn connect(self, stream: Bounded<S>) -> Self::Future {
        use futures_util::TryFutureExt;
        let announced_pid = stream.announced_pid();
        // The stream below counts the received bytes, also those of a record that is not whole yet.
        let received = Arc::default();
        self.0.connect(stream).map_ok(Box::new(|stream| Bounded {
            stream,
            state: State::FIRST,
            announced_pid,
            received,
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seen(asks_for_tls: bool, pieces: &[&[u8]]) -> io::Result<()> {
        let mut bounded = Bounded::new((), asks_for_tls);
        pieces.iter().try_for_each(|piece| bounded.see(piece))
    }

    #[test]
    fn messages_pass_through_with_any_chunking() {
        let stream = b"NR\x00\x00\x00\x08\x00\x00\x00\x00Z\x00\x00\x00\x05I1\x00\x00\x00\x04D\x00\x00\x00\x06ab";
        assert!(seen(true, &[stream]).is_ok());
        for cut in 0..stream.len() {
            let (head, tail) = stream.split_at(cut);
            assert!(seen(true, &[head, tail]).is_ok());
        }
        assert!(seen(false, &stream[1..].chunks(1).collect::<Vec<_>>()).is_ok());
        assert!(seen(true, &[b"S\x16\x03\x01\xff\xff\xff\xff"]).is_ok(), "TLS is not looked into");
    }

    #[test]
    fn oversized_message_fails_before_it_is_buffered() {
        assert!(seen(false, &[b"R\x00\x00\x00\x08\x00\x00\x00\x00", b"D\x7f\xff\xff\xff"]).is_err());
        assert!(seen(false, &[b"R\x00\x00\x00\x08\x00\x00\x00\x00D\x00", b"\x00\x00\x03"]).is_err());
    }

    #[test]
    fn non_postgresql_server_is_detected_at_the_first_byte() {
        for answer in [&b"HTTP/1.1 400 Bad Request\r\n"[..], b"SSH-2.0", b"220 mail"] {
            assert!(seen(false, &[answer]).is_err());
        }
        assert!(seen(true, &[b"HTTP/1.1"]).is_err());
        assert!(seen(true, &[b"NHTTP/1.1"]).is_err());
        assert!(seen(true, &[b"E\x00\x00\x00\x05\x00"]).is_ok());
    }
}

//! The timeouts with which the kernel detects a vanished peer.
//!
//! Probes every ten seconds would be most of what an idle session costs a metered line. So unless the URL says
//! otherwise, they are that frequent only while an answer is awaited. At rest, the session's pings do their work.

use crate::postgres::url::Keepalive;
use socket2::{SockRef, Socket, TcpKeepalive};
use std::io;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tokio::net::TcpStream;

/// Silence before the first probe at rest: longer than the usual pause between two pings.
const IDLE_AT_REST: Duration = Duration::from_secs(75);

/// A connection whose probes follow its calls.
pub(super) struct Probing {
    socket: Socket,
    /// Number of calls that are not answered.
    calls: Mutex<usize>,
}

/// An unanswered call.
pub(super) struct Awaited<'a>(&'a Probing);

impl Probing {
    /// Sets a connection's timeouts. Returns None if they are the URL's, which always hold.
    pub fn begin(stream: &TcpStream, keepalive: &Keepalive) -> io::Result<Option<Probing>> {
        let socket = SockRef::from(stream);
        socket.set_tcp_nodelay(true)?;
        socket.set_tcp_user_timeout(Some(keepalive.user_timeout))?;
        if keepalive.on {
            let probes = TcpKeepalive::new().with_time(keepalive.idle).with_interval(keepalive.interval);
            socket.set_tcp_keepalive(&probes.with_retries(keepalive.count))?;
        }
        let is_default = *keepalive == Keepalive::default();
        is_default.then(|| Ok(Probing { socket: socket.try_clone()?, calls: Mutex::new(0) })).transpose()
    }

    /// Probes often until the result drops.
    pub fn await_answer(&self) -> Awaited<'_> {
        self.count(1);
        Awaited(self)
    }

    fn count(&self, change: isize) {
        let mut calls = self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        let before = *calls;
        *calls = before.saturating_add_signed(change);
        if before == 0 || *calls == 0 {
            let idle = if before == 0 { Keepalive::default().idle } else { IDLE_AT_REST };
            // It fails only for a broken connection, which the next call reports.
            let _ = self.socket.set_tcp_keepalive(&TcpKeepalive::new().with_time(idle));
        }
    }
}

impl Drop for Awaited<'_> {
    fn drop(&mut self) {
        self.0.count(-1);
    }
}

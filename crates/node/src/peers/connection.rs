//! The connection to a dialled peer, as its thread sees it.
//!
//! Invariant: each event carries the number of its dial, so that late events of an earlier dial are ignored.

use crate::peers::inbox::{Event, Slot};
use futures_util::FutureExt;
use gundb_transport::fault::Fault;
use gundb_transport::grpc;
use gundb_transport::postgres;
use gundb_transport::session::{Call, PeerMessage, Session, converse};
use gundb_transport::url::PeerUrl;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::sync::mpsc::error::TrySendError;

/// Maximum calls to a peer that wait to be sent. The protocol's own window is smaller.
const CALLS_MAX: usize = 64;

/// Event of a connection.
#[derive(Debug)]
pub(super) enum ConnectionEvent {
    /// The peer is ready for calls.
    Connected,
    /// The peer has sent a message.
    Message(PeerMessage),
    /// The connection has ended, or could not be established.
    Closed(Fault),
}

/// A connection. Dropping it ends the session.
pub(super) struct Connection {
    calls: mpsc::Sender<Call>,
}

impl Connection {
    /// Starts to dial. Its events carry this number.
    pub(super) fn dial(
        network: &Handle,
        url: PeerUrl,
        message_bytes_max: usize,
        keep_alive: Duration,
        number: u64,
        slot: Slot,
    ) -> Connection {
        let (calls, mut called) = mpsc::channel(CALLS_MAX);
        network.spawn(async move {
            let dialled = dialled(url, message_bytes_max, keep_alive, &mut called, number, &slot);
            // Report every end to the peer's thread, even a panic.
            let ended = AssertUnwindSafe(dialled)
                .catch_unwind()
                .await
                .unwrap_or_else(|_| Err(Fault::Lost { why: "internal error: the task panicked".to_owned() }));
            if let Err(fault) = ended {
                slot.put(Event::Connection(number, ConnectionEvent::Closed(fault)));
            }
        });
        Connection { calls }
    }

    /// Makes a call. If the connection has ended there is no answer, but the inbox already has the event with the
    /// reason.
    pub(super) fn call(&self, call: Call) -> Result<(), Fault> {
        match self.calls.try_send(call) {
            Ok(()) | Err(TrySendError::Closed(_)) => Ok(()),
            Err(TrySendError::Full(_)) => Err(Fault::Lost { why: "too many calls are queued".to_owned() }),
        }
    }
}

async fn dialled(
    url: PeerUrl,
    message_bytes_max: usize,
    keep_alive: Duration,
    called: &mut mpsc::Receiver<Call>,
    number: u64,
    slot: &Slot,
) -> Result<(), Fault> {
    match url {
        PeerUrl::Postgres(target) => {
            let session = unless_gone(called, postgres::link::Session::dial(&Arc::new(*target), None)).await?;
            talk(session, called, keep_alive, number, slot).await
        }
        PeerUrl::Grpc(target) => {
            let session = unless_gone(called, grpc::dial(&target, message_bytes_max, keep_alive)).await?;
            talk(session, called, keep_alive, number, slot).await
        }
        PeerUrl::File(_) | PeerUrl::Exec(_) => Err(Fault::Lost { why: "the peer has no session".to_owned() }),
    }
}

/// Dials, unless the connection is dropped first.
async fn unless_gone<S>(
    called: &mut mpsc::Receiver<Call>,
    dialling: impl Future<Output = Result<S, Fault>>,
) -> Result<S, Fault> {
    tokio::select! {
        dialled = dialling => dialled,
        // No calls are made before the connection is ready, so this means that it was dropped.
        _ = called.recv() => Err(Fault::Lost { why: "the connection was closed".to_owned() }),
    }
}

async fn talk<S: Session>(
    mut session: S,
    called: &mut mpsc::Receiver<Call>,
    keep_alive: Duration,
    number: u64,
    slot: &Slot,
) -> Result<(), Fault> {
    slot.put(Event::Connection(number, ConnectionEvent::Connected));
    let tell = |told| {
        slot.put(Event::Connection(number, ConnectionEvent::Message(told)));
        std::future::ready(())
    };
    converse(&mut session, called, Some(keep_alive), tell).await?;
    session.close().await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peers::inbox::inbox;
    use gundb_transport::session::Function;

    #[test]
    fn late_call_reports_why_the_session_ended() {
        let network = tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("threads");
        let (slot, inbox) = inbox();
        // Use a port that was just closed, so that nothing listens on it.
        let port =
            std::net::TcpListener::bind("127.0.0.1:0").expect("a port").local_addr().expect("its address").port();
        let url = PeerUrl::parse(&format!("grpc://127.0.0.1:{port}")).expect("a URL");
        let line = Connection::dial(network.handle(), url, 1 << 20, Duration::from_secs(10), 1, slot);
        while !line.calls.is_closed() {
            std::thread::yield_now();
        }
        line.call(Call { function: Function::Hello, argument: None }).expect("no other word");
        let ended = inbox.take(None);
        assert!(matches!(ended, Some(Event::Connection(1, ConnectionEvent::Closed(Fault::Refused { .. })))));
    }

    #[test]
    fn connection_reports_its_end_when_its_task_panics() {
        // Dialling panics because the runtime has no I/O driver.
        let network = tokio::runtime::Builder::new_multi_thread().build().expect("threads");
        let (slot, inbox) = inbox();
        let url = PeerUrl::parse("grpc://127.0.0.1:1").expect("a URL");
        let _line = Connection::dial(network.handle(), url, 1 << 20, Duration::from_secs(10), 1, slot.clone());
        let ended = inbox.take(Some(std::time::Instant::now() + Duration::from_secs(30)));
        assert!(matches!(ended, Some(Event::Connection(1, ConnectionEvent::Closed(Fault::Lost { .. })))));
    }
}

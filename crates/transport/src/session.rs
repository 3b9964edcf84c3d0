//! Live exchanges over any transport: both directions in one connection.
//!
//! Invariants: calls are answered in the order in which they were made, and several may be in flight. A failed answer
//! ends the connection, and the client starts again with hellos. `gundb_replication` defines what the calls mean; here
//! they are bytes.

use crate::fault::Fault;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

/// Functions that a site offers to its peers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Function {
    /// Takes a hello and returns one.
    Hello,
    /// Takes a bundle and returns a receipt.
    Push,
    /// Takes a receipt or nothing, and returns a bundle or nothing.
    Pull,
    /// Takes a question about the events that the site holds, and returns an answer ([`gundb_core::compare`]).
    Compare,
    /// Takes the question whether another run of a site has an open session, and returns the answer
    /// ([`gundb_core::copy_detection`]), or nothing if the peer cannot tell.
    OtherRun,
}

#[derive(Debug)]
pub struct Call {
    pub function: Function,
    pub argument: Option<Vec<u8>>,
}

/// Messages from the peer.
#[derive(Debug)]
pub enum PeerMessage {
    /// The answer to the oldest unanswered call.
    Reply {
        /// Function that was called.
        function: Function,
        /// The answer, if it is not empty.
        bytes: Option<Vec<u8>>,
        /// Time between call and answer.
        took: Duration,
    },
    /// The peer has new events. One notification may stand for several.
    News,
}

/// The calling side of a connection to a peer.
pub trait Caller: Send + Sync + 'static {
    /// Calls a function. Calls are sent in the order in which their futures are first polled.
    fn call(
        &self,
        function: Function,
        argument: Option<Vec<u8>>,
    ) -> impl Future<Output = Result<Option<Vec<u8>>, Fault>> + Send;

    /// Checks that the peer responds, if the transport does not do that itself.
    fn ping(&self) -> impl Future<Output = Result<(), Fault>> + Send;
}

/// An established connection that is ready for calls.
#[cfg(any(feature = "postgres", feature = "grpc"))]
pub trait Session: Send {
    /// The calling side. Dropping it ends the session.
    type Caller: Caller;

    /// Returns the calling side.
    fn caller(&self) -> &Arc<Self::Caller>;

    /// Returns the handle that is notified when the peer has new events.
    fn news(&self) -> &Arc<tokio::sync::Notify>;

    /// Waits for the end of the connection and returns its cause.
    fn end(&mut self) -> impl Future<Output = Fault> + Send;

    /// Closes the connection, waiting only briefly for the peer.
    fn close(self) -> impl Future<Output = ()> + Send;
}

#[cfg(any(feature = "postgres", feature = "grpc"))]
pub use conversation::converse;

#[cfg(any(feature = "postgres", feature = "grpc"))]
mod conversation {
    use super::{Call, Caller, Function, PeerMessage, Session};
    use crate::fault::Fault;
    use futures_util::FutureExt;
    use futures_util::future::BoxFuture;
    use futures_util::stream::{FuturesOrdered, StreamExt};
    use std::future::Future;
    use std::sync::Arc;
    use std::time::{Duration, Instant};
    use tokio::sync::mpsc;

    /// A call in flight. Resolves to the message to report, if any.
    type Answer = BoxFuture<'static, Result<Option<PeerMessage>, Fault>>;

    /// Makes calls until the channel of calls is closed, and reports the peer's messages. If the connection is silent
    /// for `keep_alive`, the peer is pinged. The connection is still open when this returns `Ok`.
    pub async fn converse<S, T, F>(
        session: &mut S,
        calls: &mut mpsc::Receiver<Call>,
        keep_alive: Option<Duration>,
        tell: T,
    ) -> Result<(), Fault>
    where
        S: Session,
        T: Fn(PeerMessage) -> F,
        F: Future<Output = ()>,
    {
        let mut under_way: FuturesOrdered<Answer> = FuturesOrdered::new();
        let news = Arc::clone(session.news());
        let mut pinged = false;
        loop {
            // The futures in flight are polled before the next call is taken, which sends them: so calls keep their
            // order.
            tokio::select! {
                biased;
                Some(answered) = under_way.next() => {
                    pinged = false;
                    match answered {
                        Ok(Some(told)) => tell(told).await,
                        Ok(None) => {}
                        Err(fault) => return Err(cause(fault, session).await),
                    }
                }
                call = calls.recv() => match call {
                    Some(call) => under_way.push_back(answer(Arc::clone(session.caller()), call).boxed()),
                    None => break,
                },
                () = news.notified() => tell(PeerMessage::News).await,
                fault = session.end() => return Err(fault),
                () = quiet(keep_alive), if under_way.is_empty() || pinged => {
                    if pinged {
                        return Err(Fault::Lost { why: "the peer stopped responding".to_owned() });
                    }
                    pinged = true;
                    let caller = Arc::clone(session.caller());
                    under_way.push_back(async move { caller.ping().await.map(|()| None) }.boxed());
                }
            }
        }
        Ok(())
    }

    async fn answer<C: Caller>(caller: Arc<C>, call: Call) -> Result<Option<PeerMessage>, Fault> {
        let (function, begun): (Function, _) = (call.function, Instant::now());
        let bytes = caller.call(function, call.argument).await?;
        Ok(Some(PeerMessage::Reply { function, bytes, took: begun.elapsed() }))
    }

    /// Replaces the fault of an interrupted call by the connection's own, which says why it ended.
    async fn cause<S: Session>(fault: Fault, session: &mut S) -> Fault {
        if !matches!(fault, Fault::Lost { .. }) {
            return fault;
        }
        tokio::time::timeout(Duration::from_millis(100), session.end()).await.unwrap_or(fault)
    }

    /// Ends after `keep_alive`, or never.
    async fn quiet(keep_alive: Option<Duration>) {
        match keep_alive {
            Some(time) => tokio::time::sleep(time).await,
            None => std::future::pending().await,
        }
    }
}

// Name up to version 0.3.4.
#[doc(hidden)]
pub use PeerMessage as Told;

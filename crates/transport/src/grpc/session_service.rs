//! One session on the server. Calls are answered in order, one at a time.
//!
//! Invariants: no call is read before there is room for its answer, so the server stops reading from a caller that
//! never reads, and ends the session after a while. An error or a panic ends only its own session.

use crate::grpc::credentials::Credentials;
use crate::grpc::refusal::{Refusal, RefusalKind};
use crate::grpc::wire::{
    News, Pulled, SessionAnswer, SessionCall, session_answer::Answer, session_call::Call as Asked,
};
use crate::session::Function;
use std::time::Duration;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;
use tonic::{Status, Streaming};

/// Maximum number of handshakes that a caller may begin before it ends one.
const HANDSHAKES_MAX: u32 = 4;

/// The service that opens sessions.
pub trait SessionService: Send + Sync + 'static {
    /// State of one session.
    type Session: SessionHandler;

    /// Authenticates a caller and opens a session for it. Called on a thread that may block.
    fn admit(&self, shown: &Credentials) -> Result<Self::Session, Refusal>;
}

/// One session on the server. The first failed call ends it.
pub trait SessionHandler: Send + 'static {
    /// Answers a call: a hello with a hello, a bundle with a receipt, a pull with a bundle or nothing. Called on a
    /// thread that may block.
    fn answer(&mut self, function: Function, argument: Option<&[u8]>) -> Result<Option<Vec<u8>>, Refusal>;

    /// Returns true if the last call has only begun a handshake, so that the caller has proven nothing yet.
    fn is_handshaking(&self) -> bool {
        false
    }

    /// Returns a counter that changes when something was committed here.
    fn news(&self) -> watch::Receiver<u64>;
}

/// Time limits of a session.
#[derive(Debug, Clone, Copy)]
pub(super) struct SessionTimeouts {
    /// Maximum time until each call before the caller's hello is accepted.
    pub(super) hello: Duration,
    /// Maximum time that an answer may wait to be read.
    pub(super) stall: Duration,
}

/// Answers calls until the caller or this site ends the session. `on_hello` runs after each hello that was accepted,
/// and is dropped when the session ends.
pub(super) async fn converse<S: SessionHandler>(
    mut session: S,
    mut calls: Streaming<SessionCall>,
    answers: mpsc::Sender<Result<SessionAnswer, Status>>,
    timeouts: SessionTimeouts,
    mut stop: watch::Receiver<bool>,
    mut on_hello: impl FnMut() -> Result<(), Refusal>,
) {
    let mut news = session.news();
    let (mut greeted, mut handshakes) = (false, 0);
    loop {
        // Reserve room for the answer before reading the call.
        let room = match timeout(timeouts.stall, answers.reserve()).await {
            Ok(Ok(room)) => room,
            // The caller is gone, or does not read.
            Ok(Err(_)) | Err(_) => return,
        };
        let call = tokio::select! {
            biased;
            _ = stop.wait_for(|stops| *stops) => {
                room.send(Err(Refusal::new(RefusalKind::NotReady, "this site is shutting down").into()));
                return;
            }
            call = next(&mut calls, (!greeted).then_some(timeouts.hello)) => call,
            changed = news.changed(), if greeted => {
                if changed.is_err() {
                    return;
                }
                room.send(Ok(SessionAnswer { answer: Some(Answer::News(News {})) }));
                continue;
            }
        };
        let (function, argument) = match call {
            Ok(Some(call)) => call,
            Ok(None) => return,
            Err(status) => {
                room.send(Err(status));
                return;
            }
        };
        if !greeted && function != Function::Hello {
            room.send(Err(Refusal::new(RefusalKind::NotYet, "a session must begin with a hello").into()));
            return;
        }
        let answered = tokio::task::spawn_blocking(move || {
            let answered = session.answer(function, argument.as_deref());
            (session, answered)
        });
        let Ok((back, answered)) = answered.await else {
            room.send(Err(Refusal::new(RefusalKind::Failed, "internal error: the session panicked").into()));
            return;
        };
        session = back;
        let answered = answered.and_then(|bytes| {
            if session.is_handshaking() {
                handshakes += u32::from(!greeted);
                if handshakes > HANDSHAKES_MAX {
                    return Err(Refusal::new(RefusalKind::NotYet, "too many handshakes were begun and not ended"));
                }
            } else if function == Function::Hello {
                greeted = true;
                on_hello()?;
            }
            answer(function, bytes)
        });
        let is_over = answered.is_err();
        room.send(answered.map_err(Status::from));
        if is_over {
            return;
        }
    }
}

type Next = Result<Option<(Function, Option<prost::bytes::Bytes>)>, Status>;

/// Returns the next call, or `None` after the last one.
async fn next(calls: &mut Streaming<SessionCall>, within: Option<Duration>) -> Next {
    let call = match within {
        None => calls.message().await?,
        Some(within) => timeout(within, calls.message())
            .await
            .map_err(|_| Status::deadline_exceeded("no hello arrived in time"))??,
    };
    let Some(call) = call else { return Ok(None) };
    match call.call {
        Some(Asked::Hello(hello)) => Ok(Some((Function::Hello, Some(hello)))),
        Some(Asked::Push(bundle)) => Ok(Some((Function::Push, Some(bundle)))),
        Some(Asked::Pull(pull)) => Ok(Some((Function::Pull, pull.receipt))),
        Some(Asked::Compare(question)) => Ok(Some((Function::Compare, Some(question)))),
        None => Err(Status::unimplemented("unknown call")),
    }
}

fn answer(function: Function, bytes: Option<Vec<u8>>) -> Result<SessionAnswer, Refusal> {
    let answer = match (function, bytes.map(Into::into)) {
        (Function::Hello, Some(hello)) => Answer::Hello(hello),
        (Function::Push, Some(receipt)) => Answer::Receipt(receipt),
        (Function::Pull, bundle) => Answer::Pulled(Pulled { bundle }),
        (Function::Compare, Some(answer)) => Answer::Compared(answer),
        (Function::OtherRun, _) | (_, None) => {
            return Err(Refusal::new(RefusalKind::Failed, "internal error: the call has no answer"));
        }
    };
    Ok(SessionAnswer { answer: Some(answer) })
}

//! Notices a server that hangs while its kernel still answers, which no timeout of TCP does.
//!
//! A call may rightly take an hour, as when it waits for a lock. To give it up would leave its backend waiting, and the
//! next call would add another. So silence only makes the watchdog ask, by a second connection, what the backend does.

use crate::fault::Fault;
use crate::postgres::link::{Connected, place};
use crate::postgres::url::{Host, Target};
use std::future::Future;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio_postgres::SimpleQueryMessage;

/// Silence after which the server is asked, unless the URL's `connect_timeout` is longer.
const SILENCE: Duration = Duration::from_secs(10);
/// Number of questions in a row that must find the backend waiting for the same read, write or internal lock.
const STUCK_QUESTIONS: u32 = 5;
/// Time for which a host that has hung is dialled after the others.
const AVOIDED_FOR: Duration = Duration::from_secs(600);

static HUNG: Mutex<Vec<(Host, Instant)>> = Mutex::new(Vec::new());

/// Returns true if a session of this process has lately given up on a host.
pub(super) fn has_hung(host: &Host) -> bool {
    let mut hung = HUNG.lock().unwrap_or_else(PoisonError::into_inner);
    hung.retain(|(_, since)| since.elapsed() < AVOIDED_FOR);
    hung.iter().any(|(other, _)| other == host)
}

/// The watchdog of one session.
pub(super) struct Watchdog {
    /// The session's URL, with only the host that has answered.
    target: Target,
    secret: Option<String>,
    backend_pid: Option<i32>,
    /// Number of bytes that the session's connection has received.
    received: Arc<AtomicU64>,
    /// Held by the oldest unanswered call.
    turn: tokio::sync::Mutex<()>,
}

/// The result of one question.
#[derive(PartialEq, Eq)]
enum Backend {
    Works,
    /// A wait for the disk, or for a lock that is only ever held for a moment, with its name.
    Waits(String),
    /// The server does not answer, or is no longer the one that has the backend.
    Lost(&'static str),
}

impl Watchdog {
    pub fn new(target: Target, secret: Option<&str>, connected: &Connected) -> Watchdog {
        Watchdog {
            target,
            secret: secret.map(str::to_owned),
            backend_pid: connected.backend_pid,
            received: Arc::clone(&connected.received),
            turn: tokio::sync::Mutex::default(),
        }
    }

    /// Awaits the answer to a call, unless the server hangs.
    pub async fn guard<T>(&self, call: impl Future<Output = Result<T, Fault>>) -> Result<T, Fault> {
        tokio::select! {
            biased;
            answer = call => answer,
            why = self.hang() => {
                let hosts = self.target.hosts.iter();
                HUNG.lock().unwrap_or_else(PoisonError::into_inner).extend(hosts.clone().map(|host| (host.clone(), Instant::now())));
                Err(Fault::Lost { why: format!("the server at {} {why}", hosts.map(place).collect::<String>()) })
            }
        }
    }

    /// Ends when the server hangs, and says how.
    async fn hang(&self) -> &'static str {
        let _turn = self.turn.lock().await;
        let mut last = Backend::Works;
        let mut times = 0;
        loop {
            let before = self.received.load(Relaxed);
            let is_silent = || self.received.load(Relaxed) == before;
            tokio::time::sleep(SILENCE.max(self.target.connect_timeout)).await;
            // Boxed, since it is rare and each call would carry its size.
            let found = if is_silent() { Box::pin(self.ask()).await } else { Backend::Works };
            times = if found == last { times + 1 } else { 1 };
            match found {
                Backend::Lost(why) if is_silent() => return why,
                Backend::Waits(_) if times >= STUCK_QUESTIONS => return "hangs, and waits for its disk",
                _ => last = found,
            }
        }
    }

    async fn ask(&self) -> Backend {
        let question = async {
            // A server that refuses the connection, as for lack of slots, has answered.
            let patient =
                Target { connect_timeout: 3 * SILENCE.max(self.target.connect_timeout), ..self.target.clone() };
            let Ok(second) = Connected::dial_as(&patient, self.secret.as_deref()).await else { return Backend::Works };
            let Some(pid) = self.backend_pid else { return Backend::Works };
            let query = format!(
                "SELECT CASE WHEN wait_event_type IN ('IO', 'LWLock') THEN wait_event END FROM pg_catalog.pg_stat_get_activity({pid})"
            );
            let Ok(answers) = second.client.simple_query(&query).await else { return Backend::Works };
            let row = answers
                .iter()
                .find_map(|answer| if let SimpleQueryMessage::Row(row) = answer { Some(row) } else { None });
            match row.map(|row| row.try_get(0).ok().flatten()) {
                Some(Some(wait)) => Backend::Waits(wait.to_owned()),
                Some(None) => Backend::Works,
                None => Backend::Lost("no longer has the session: a proxy may lead to another one now"),
            }
        };
        let patience = 2 * SILENCE.max(self.target.connect_timeout);
        tokio::time::timeout(patience, question)
            .await
            .unwrap_or(Backend::Lost("hangs: it answers neither a call nor a new connection"))
    }
}

//! A dialled peer of a PostgreSQL site: schedules its sessions and reports their results. Each has its own thread.
//!
//! Invariants: a failure ends this peer's session and is recorded with its reason; it affects nothing else. The
//! connection to the database stays open between sessions, because the database would take its end for that of the
//! daemon.

use crate::peers::gateway::exchange::{Ended, Exchange, begin};
use crate::peers::gateway::{Commands, Database, database_error, sentence};
use crate::peers::state::Phase;
use gundb_replication::session::bridge::{Bridge, End};
use gundb_transport::fault::Fault;
use gundb_transport::grpc;
use gundb_transport::postgres::link::Session;
use gundb_transport::postgres::local_database::PeerStatusUpdate;
use gundb_transport::supervisor::{Probation, Redial};
use gundb_transport::url::GrpcTarget;
use std::time::{Duration, Instant};

/// Pause before a session restarts that did not fail.
const ANEW: Duration = Duration::from_millis(200);

pub(super) struct BridgedPeer {
    pub(super) name: String,
    pub(super) url: GrpcTarget,
    pub(super) bridge: Bridge,
    pub(super) database: Database,
    pub(super) commands: Commands,
    pub(super) redial: Redial,
    pub(super) probation: Probation,
    /// Last problem that was logged.
    pub(super) said: String,
}

impl BridgedPeer {
    /// Runs until stopped.
    pub(super) async fn run(mut self) {
        let mut commands = self.commands.clone();
        tokio::select! {
            () = commands.stopped() => {}
            () = self.serve() => {}
        }
    }

    async fn serve(&mut self) {
        let mut database: Option<Session> = None;
        loop {
            tokio::select! {
                () = tokio::time::sleep_until(self.redial.at.into()) => {}
                () = self.commands.sync_now.notified() => self.redial = Redial::now(),
            }
            let begun = Instant::now();
            self.bridge.begin_anew(false);
            let ended = self.session(&mut database).await;
            let resuming =
                if let Ended::Failed(End::There, fault) = &ended { Redial::resuming(fault, begun) } else { None };
            let has_progressed = self.bridge.has_progressed();
            let is_denied = matches!(&ended, Ended::Failed(_, fault) if fault.needs_change());
            let (error, is_database_lost) = match ended {
                Ended::Anew => (None, false),
                Ended::Failed(End::Here, fault) => (Some(database_error(&fault)), !is_answer(&fault)),
                Ended::Failed(End::There, fault) => (Some(sentence(&fault)), false),
            };
            match &error {
                // An error that cannot be recorded appears in the database as the end of the connection.
                Some(_) => self.redial.failed(begun.elapsed(), self.database.reconnect_max),
                None => self.redial.at = Instant::now() + ANEW,
            }
            self.redial = resuming.filter(|_| has_progressed).unwrap_or(self.redial);
            if let Some(session) = database.take_if(|session| !is_database_lost && !session.connection.is_finished()) {
                let note =
                    PeerStatusUpdate { state: Some("waiting"), error: error.clone(), ..PeerStatusUpdate::default() };
                database = session.caller.note(&self.name, &note).await.is_ok().then_some(session);
            } else {
                database = None;
            }
            if let Some(session) = database.as_ref().filter(|_| is_denied) {
                // An extension before 0.5.0 rejects this note.
                let note = PeerStatusUpdate { state: Some("refused"), ..PeerStatusUpdate::default() };
                let _ = session.caller.note(&self.name, &note).await;
            }
            // A single sync ends when it sees this, so the database has been told first.
            self.database.states.note(&self.name, |state| {
                state.count_break(resuming.filter(|_| state.phase == Phase::Connected).map(|_| has_progressed));
                (state.phase, state.synced) = (Phase::Waiting, false);
                state.error.clone_from(&error);
                state.is_denied = is_denied;
            });
            match error {
                Some(error) if error != self.said => {
                    self.database.states.log(&self.name, &error);
                    self.said = error;
                }
                _ => {}
            }
        }
    }

    /// Runs one session, from dialling to its end.
    async fn session(&mut self, database: &mut Option<Session>) -> Ended {
        let here = |fault| Ended::Failed(End::Here, fault);
        let session = match database {
            Some(session) => session,
            None => match self.database.dial().await {
                Ok(session) => database.insert(session),
                Err(fault) => return here(fault),
            },
        };
        self.database.states.note(&self.name, |state| state.phase = Phase::Connecting);
        let is_hello_enough = self.probation.answered(true, Duration::ZERO);
        let error = (!is_hello_enough).then(|| self.said.clone());
        let note = PeerStatusUpdate { state: Some("connecting"), error, ..PeerStatusUpdate::default() };
        if let Err(fault) = session.caller.note(&self.name, &note).await {
            return here(fault);
        }
        let limits = self.database.limits;
        let bytes_max = usize::try_from(limits.bytes_max).unwrap_or(usize::MAX).saturating_add(1 << 20);
        let mut there = match grpc::dial(&self.url, bytes_max, self.database.keep_alive).await {
            Ok(there) => there,
            Err(fault) => return Ended::Failed(End::There, fault),
        };
        let begun = match begin(&self.name, session, &there, &limits).await {
            Ok(begun) => begun,
            Err(ended) => return ended,
        };
        if is_hello_enough {
            self.said.clear();
        }
        let (name, states) = (self.name.as_str(), &self.database.states);
        states.note(name, |state| {
            (state.phase, state.error) = (Phase::Connected, None);
            state.times += 1;
        });
        let exchange = Exchange {
            peer: name,
            database: session,
            there: &mut there,
            begun,
            bridge: &mut self.bridge,
            probation: &mut self.probation,
            limits,
            keep_alive: self.database.keep_alive,
            sync_now: &self.commands.sync_now,
        };
        let tell = |is_synced, waits| states.note(name, |state| (state.synced, state.waits) = (is_synced, waits));
        let started = Instant::now();
        let ended = exchange.run(tell).await;
        if matches!(ended, Ended::Failed(_, Fault::Peer { .. })) {
            self.probation.failed(started.elapsed());
        }
        ended
    }
}

/// Returns true if the error came from the database, so that the connection still works.
fn is_answer(fault: &Fault) -> bool {
    matches!(fault, Fault::Peer { .. } | Fault::NotGranted { .. })
}

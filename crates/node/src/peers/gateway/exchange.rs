//! A session between the database and a peer. This module calls both, and passes the answers of each to the other.
//!
//! Invariants: answers are processed in the order of the calls to each end. Status updates use the session's own
//! connection, so that the database can add what it knows about the session.

use crate::peers::confirmation::{Confirmation, can_answer, of_present_run};
use crate::peers::gateway::handshake::{Hellos, exchange_hellos};
use crate::peers::now_ms;
use crate::peers::state::refusal;
use gundb_core::bundle::{WireLimits, decode_answer, decode_hello, encode_question};
use gundb_core::stream_name::system_stream;
use gundb_core::sync::filter::Flow;
use gundb_core::sync::message::Hello;
use gundb_core::{Clock, StreamId};
use gundb_replication::reports::are_exchanged;
use gundb_replication::session::bridge::{Ask, Bridge, End};
use gundb_replication::{recovery, row_security};
use gundb_transport::fault::Fault;
use gundb_transport::grpc;
use gundb_transport::postgres::link;
use gundb_transport::postgres::local_database::PeerStatusUpdate;
use gundb_transport::session::{Call, Function, PeerMessage, Session, converse};
use gundb_transport::supervisor::{ANSWER_MAX, Probation, Settle};
use gundb_trust::Channel;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{Notify, mpsc};

/// Maximum calls to one end that wait to be sent. The window of `Bridge` is smaller.
const CALLS_MAX: usize = 64;
/// Minimum interval between reports that everything was exchanged, unless a sync was requested.
const NOTE_EVERY: Duration = Duration::from_secs(1);
const PROBE_EVERY: Duration = Duration::from_millis(gundb_core::report::PROBE_EVERY_MS);

/// Reason for the end of a session.
pub(super) enum Ended {
    /// Refused events are to be offered again, or the filters have changed.
    Anew,
    /// A failure at this end.
    Failed(End, Fault),
}

/// A session after both hellos.
pub(super) struct Exchange<'a> {
    pub(super) peer: &'a str,
    pub(super) database: &'a mut link::Session,
    pub(super) there: &'a mut grpc::client::Session,
    pub(super) begun: Begun,
    pub(super) bridge: &'a mut Bridge,
    pub(super) probation: &'a mut Probation,
    pub(super) limits: WireLimits,
    pub(super) keep_alive: Duration,
    pub(super) sync_now: &'a Notify,
}

/// The result of the hellos.
pub(super) struct Begun {
    /// The channel to the peer.
    channel: Channel,
    /// Time that the peer took to answer the hello.
    round_trip_ms: f64,
    has_reports: bool,
    /// The events of the peer's present run that its hello lacked. None if it cannot be asked what it holds.
    lost: Option<Clock>,
    /// Reason why one of the ends does not send everything.
    withheld: Option<String>,
}

/// Progress of a session.
struct Progress {
    /// Number of unanswered calls.
    asked: usize,
    heard: Instant,
    is_quiet: bool,
    settle: Settle,
    /// `is_due` is true if the complete exchange must still be reported, `is_awaited` if a sync was requested.
    is_due: bool,
    is_awaited: bool,
    noted: Option<Instant>,
}

type Noting<'a> = Pin<Box<dyn Future<Output = Result<(), Fault>> + Send + 'a>>;

impl Exchange<'_> {
    /// Runs until something ends the session. `tell` gets the sync status: true once a complete exchange was recorded,
    /// and false when new work arrives or an event was refused, with the reason.
    pub(super) async fn run(self, tell: impl Fn(bool, Option<String>)) -> Ended {
        let Exchange { peer, database, there, begun, bridge, probation, limits, keep_alive, sync_now } = self;
        let Begun { mut channel, round_trip_ms, has_reports, lost, withheld } = begun;
        let caller = Arc::clone(&database.caller);
        let (say, mut told) = mpsc::unbounded_channel();
        let hear = |end: End| {
            let say = say.clone();
            move |what: PeerMessage| {
                // Ignore errors: the receiver lives as long as both conversations.
                let _ = say.send((end, what));
                std::future::ready(())
            }
        };
        let (to_here, mut here_calls) = mpsc::channel(CALLS_MAX);
        let (to_there, mut there_calls) = mpsc::channel(CALLS_MAX);
        let here = converse(database, &mut here_calls, Some(keep_alive), hear(End::Here));
        let there = converse(there, &mut there_calls, Some(keep_alive), hear(End::There));
        tokio::pin!(here, there);
        bridge.begin_anew(has_reports);
        let mut progress = Progress::new();
        let mut confirmation = Confirmation::default();
        let started = Instant::now();
        // True while the database has yet to hear that an error is over.
        let mut is_resolved = false;
        let mut noting: Option<Noting> = None;
        // Without reports, nothing else would make an idle peer give a sign of life.
        let mut probe_at = (!has_reports).then(|| Instant::now() + PROBE_EVERY);
        loop {
            let now = Instant::now();
            if bridge.is_to_retry(now_ms()) {
                return Ended::Anew;
            }
            if let Some(at) = probe_at.as_mut().filter(|at| now >= **at) {
                *at = now + PROBE_EVERY;
                bridge.news(End::There);
            }
            if progress.settle.take_due(now) {
                bridge.news(End::There);
            }
            while let Some((end, mut call)) = next_call(bridge, &mut confirmation, lost.as_ref()) {
                let calls = if end == End::Here { &to_here } else { &to_there };
                if end == End::There {
                    call.argument = channel.seal_optional(call.argument);
                }
                if calls.try_send(call).is_err() {
                    return Ended::Failed(end, Fault::Lost { why: "too many calls are queued".to_owned() });
                }
                progress.asked += 1;
                if progress.asked == 1 {
                    progress.heard = now;
                }
            }
            if progress.look(bridge.is_quiet() && (confirmation.is_settled() || bridge.refusal().is_some()), now)
                && !progress.is_quiet
            {
                tell(false, None);
            }
            if progress.is_quiet
                && progress.is_due
                && let Some((end, refused)) = bridge.refusal()
            {
                tell(false, Some(refusal(*end, refused)));
                progress.is_due = false;
            }
            is_resolved |= progress.is_quiet && probation.idle() || probation.answered(false, now - started);
            if noting.is_none() && (is_resolved || progress.is_to_note(now)) {
                let note = PeerStatusUpdate {
                    state: std::mem::take(&mut is_resolved).then_some("connected"),
                    error: confirmation.denial().map(str::to_owned),
                    is_synced: progress.is_quiet && bridge.refusal().is_none() && confirmation.denial().is_none(),
                    round_trip_ms: progress.noted.is_none().then_some(round_trip_ms),
                    ..PeerStatusUpdate::default()
                };
                let caller = Arc::clone(&caller);
                noting = Some(Box::pin(async move { caller.note(peer, &note).await }));
                progress.is_awaited &= !progress.is_quiet;
                (progress.is_due, progress.noted) = (false, Some(now));
            }
            let due = bridge.wakes_at(now_ms()).map(|at_ms| {
                // If work is due but no call was made, it waits for an answer, which will wake the loop.
                let left_ms = at_ms.saturating_sub(now_ms());
                now + Duration::from_millis(if left_ms == 0 { 100 } else { left_ms })
            });
            let question = confirmation.wakes_at(now).filter(|_| bridge.refusal().is_none());
            let until = due.into_iter().chain(progress.moments()).chain(probe_at).chain(question).min();
            tokio::select! {
                Some((end, what)) = told.recv() => match what {
                    PeerMessage::News => {
                        bridge.news(end);
                        progress.settle.busy();
                    }
                    PeerMessage::Reply { function, bytes, .. } => {
                        progress.asked = progress.asked.saturating_sub(1);
                        progress.heard = Instant::now();
                        let opened = if end == End::There { channel.open_optional(bytes) } else { Ok(bytes) };
                        let bytes = match opened {
                            Ok(bytes) => bytes,
                            Err(why) => return Ended::Failed(end, rubbish(&why.to_string())),
                        };
                        match (function, bytes) {
                            (Function::Pull, bundle) => bridge.pulled(end, bundle, now_ms()),
                            (Function::Push, Some(receipt)) => {
                                progress.settle.busy();
                                if let Err(why) = bridge.pushed(end, &receipt, now_ms()) {
                                    return Ended::Failed(end, rubbish(&why.to_string()));
                                }
                            }
                            (Function::Compare, Some(answer)) => {
                                let was_denied = confirmation.denial().is_some();
                                if !confirmation.answered(Instant::now(), || decode_answer(&answer, &limits).ok()) {
                                    return Ended::Failed(end, rubbish("an answer that does not fit the question"));
                                }
                                is_resolved |= was_denied && confirmation.denial().is_none();
                            }
                            _ => return Ended::Failed(end, rubbish("an answer without a call")),
                        }
                    }
                },
                ended = &mut here => return ended_at(End::Here, ended),
                ended = &mut there => return ended_at(End::There, ended),
                noted = until_noted(&mut noting), if noting.is_some() => {
                    noting = None;
                    if let Err(fault) = noted {
                        return ended_at(End::Here, Err(fault));
                    }
                    let refused = bridge.refusal().map(|(end, refused)| refusal(*end, refused));
                    let waits = withheld.clone().or(confirmation.denial().map(str::to_owned));
                    let waits = waits.or(refused.filter(|_| progress.is_quiet));
                    tell(progress.is_quiet && waits.is_none(), waits);
                }
                () = sync_now.notified() => {
                    bridge.news(End::Here);
                    bridge.news(End::There);
                    bridge.report_now();
                    bridge.hurry();
                    confirmation.hurry();
                    (progress.is_awaited, progress.is_due) = (true, true);
                }
                () = sleep_until(until) => {
                    if progress.asked > 0 && progress.heard.elapsed() >= ANSWER_MAX {
                        let why = format!("no answer came within {} s", ANSWER_MAX.as_secs());
                        return Ended::Failed(End::There, Fault::Lost { why });
                    }
                }
            }
        }
    }
}

impl Progress {
    fn new() -> Progress {
        Progress {
            asked: 0,
            heard: Instant::now(),
            is_quiet: false,
            settle: Settle::default(),
            is_due: true,
            is_awaited: false,
            noted: None,
        }
    }

    /// Updates the progress. Returns true if the exchange has become complete or incomplete.
    fn look(&mut self, is_quiet: bool, now: Instant) -> bool {
        if self.is_quiet == is_quiet {
            return false;
        }
        self.is_quiet = is_quiet;
        if is_quiet {
            self.settle.quiet(now);
        }
        self.is_due |= is_quiet;
        true
    }

    fn is_to_note(&self, now: Instant) -> bool {
        self.is_quiet && self.is_due && (self.is_awaited || self.noted.is_none_or(|noted| now >= noted + NOTE_EVERY))
    }

    fn moments(&self) -> impl Iterator<Item = Instant> {
        let answer = (self.asked > 0).then(|| self.heard + ANSWER_MAX);
        let note = self.noted.filter(|_| self.is_quiet && self.is_due).map(|noted| noted + NOTE_EVERY);
        answer.into_iter().chain(self.settle.at()).chain(note)
    }
}

/// Returns the bridge's next call. Once it has none, the peer is asked whether it has applied the events.
fn next_call(bridge: &mut Bridge, confirmation: &mut Confirmation, lost: Option<&Clock>) -> Option<(End, Call)> {
    let (end, function, argument) = match bridge.poll(now_ms()) {
        Some((end, Ask::Pull(receipt))) => (end, Function::Pull, receipt),
        Some((end, Ask::Push(bundle))) => (end, Function::Push, Some(bundle)),
        None if !bridge.is_quiet() || bridge.refusal().is_some() => return None,
        None => {
            let lost = lost?;
            let delivered = || bridge.delivered().restrict_to_streams(|stream| stream != system_stream());
            let Ok(question) = confirmation.question(Instant::now(), || Ok::<_, !>([delivered(), lost.clone()]));
            (End::There, Function::Compare, Some(encode_question(&question?)))
        }
    };
    Some((end, Call { function, argument }))
}

/// Interprets the end of a conversation. It is not an error if the filters or the run have changed at that end.
fn ended_at(end: End, ended: Result<(), Fault>) -> Ended {
    match ended {
        Ok(()) => Ended::Failed(end, Fault::Lost { why: "it ended".to_owned() }),
        Err(Fault::Peer { sqlstate, .. }) if ["55000", "FailedPrecondition"].contains(&sqlstate.as_str()) => {
            Ended::Anew
        }
        Err(fault) => Ended::Failed(end, fault),
    }
}

fn rubbish(why: &str) -> Fault {
    Fault::InvalidResponse { server: "gundb peer", why: why.to_owned() }
}

async fn until_noted(noting: &mut Option<Noting<'_>>) -> Result<(), Fault> {
    match noting {
        Some(noting) => noting.await,
        None => std::future::pending().await,
    }
}

async fn sleep_until(until: Option<Instant>) {
    match until {
        Some(until) => tokio::time::sleep_until(until.into()).await,
        None => std::future::pending().await,
    }
}

/// Begins a session by passing each end the other's hello.
pub(super) async fn begin(
    peer: &str,
    database: &link::Session,
    there: &grpc::client::Session,
    limits: &WireLimits,
) -> Result<Begun, Ended> {
    let hellos = exchange_hellos(peer, &database.caller, there.caller().as_ref(), limits).await;
    let Hellos { mine, theirs, channel, round_trip } = hellos.map_err(|(end, fault)| Ended::Failed(end, fault))?;
    let round_trip_ms = round_trip.as_secs_f64() * 1_000.0;
    let hellos = decode_hello(&mine, limits).ok().zip(decode_hello(&theirs, limits).ok());
    let withheld = hellos.as_ref().and_then(|(own, theirs)| {
        let here = recovery::announced(own).map(|_| recovery::WITHHOLDING.to_owned());
        here.or_else(|| recovery::announced(theirs)).or_else(|| row_security::obstacle(own, theirs))
    });
    let mut lost = None;
    if let Some((own, theirs)) = hellos.as_ref().filter(|(_, theirs)| can_answer(theirs)) {
        lost = Some(lost_by_peer(database, own, theirs).await.map_err(|fault| Ended::Failed(End::Here, fault))?);
    }
    let has_reports = hellos.is_some_and(|(own, theirs)| own.reads_reports() && are_exchanged(own.accept, &theirs));
    Ok(Begun { channel, round_trip_ms, has_reports, lost, withheld })
}

/// Returns the events of the peer's present run that only this site has shown, in the streams that go there.
async fn lost_by_peer(database: &link::Session, own: &Hello, theirs: &Hello) -> Result<Clock, Fault> {
    let lost = of_present_run(theirs, &own.clock.difference(&theirs.clock));
    let names = if lost.is_empty() { Vec::new() } else { database.caller.known_streams().await? };
    let flow = Flow { push: own.push.clone(), pull: theirs.pull.clone() };
    let sent = Vec::from_iter(names.iter().filter(|name| flow.matches(name)).map(|name| StreamId::of_name(name)));
    Ok(lost.restrict_to_streams(|stream| stream != system_stream() && sent.contains(&stream)))
}

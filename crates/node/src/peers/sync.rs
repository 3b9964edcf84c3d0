//! A single sync: sessions with dialled peers until everything is exchanged, and courier rounds until everything is
//! written.
//!
//! Invariant: when it reports that a medium is safe to remove, everything written to it has been flushed.

use crate::peers::config::{Config, ConfigError, Peer};
use crate::peers::courier_sync::{CourierSync, CourierSyncError, Round};
use crate::peers::courier_worker::sentence;
use crate::peers::daemon::{Daemon, courier};
use crate::peers::error::CommandError;
use crate::peers::state::PeerState;
use crate::peers::{contacts, now_ms};
use crate::site::retention;
use crate::store::Edge;
use gundb_core::bundle::WireLimits;
use gundb_core::quantity;
use gundb_core::retention::gap_text;
use gundb_core::sync::transfer;
use gundb_replication::{SharedStore, left_streams};
use gundb_site::delivery::kept_here;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Interval at which the progress of sessions is checked.
pub(crate) const LOOKS_EVERY: Duration = Duration::from_millis(20);
/// Maximum rounds of one courier.
const ROUNDS_MAX: usize = 10_000;
const HELLO_REFUSED: &str = ". If one of the two sites was restored from before a change of its key, join there with \
                             its newest recovery code";
const AWAITS_JOINING: &str = "old events were dropped here, so later ones go once the device has joined";
/// Time without an answer from which a timeout names that.
const UNANSWERED_MS: u64 = 3_000;
const EXCHANGED: &str = "everything was exchanged";
const WAITS_HERE: &str = "some events of the peer wait here; see gundb pending";

/// Result for one peer.
#[derive(Debug, Clone)]
pub struct Outcome {
    /// Name of the peer.
    pub peer: String,
    /// True if everything was exchanged, or written and flushed.
    pub is_done: bool,
    /// Description for the user.
    pub said: String,
    /// The result as JSON.
    pub details: Value,
}

impl Outcome {
    pub(super) fn failed(peer: &str, said: String) -> Outcome {
        let details = json!({ "peer": peer, "done": false, "error": said });
        Outcome { peer: peer.to_owned(), is_done: false, said, details }
    }

    fn undone(&self) -> Outcome {
        let mut outcome = Outcome { is_done: false, ..self.clone() };
        (outcome.details["done"], outcome.details["synced"]) = (false.into(), false.into());
        outcome
    }

    /// Returns the outcome of an exchange that had no more to bring, and is not complete for this reason.
    fn held_up(&self, reason: &str) -> Outcome {
        let mut outcome = self.undone();
        let begun = if self.details["safe_to_remove"] == true { &self.said } else { "not everything was exchanged" };
        outcome.said = format!("{}. {reason}", begun.replace("Everything is written", "The rest is written"));
        outcome.details["waits"] = reason.into();
        outcome
    }

    /// Adds the events that no link takes, given their streams and numbers. Filters choose so: it is no failure.
    pub(super) fn leaving(&self, kept: &[(String, u64)]) -> Outcome {
        let mut outcome = self.clone();
        let Some(sentence) = kept_here(kept).filter(|_| self.is_done) else { return outcome };
        outcome.said = match self.said.as_str() {
            EXCHANGED => format!("{sentence}. The rest was exchanged"),
            said => format!("{sentence}; {}", said.replace("Everything is written", "The rest is written")),
        };
        outcome.details["kept_here"] = kept.iter().map(|(stream, events)| (stream.clone(), json!(events))).collect();
        outcome
    }

    /// Returns true if the same will happen again until somebody acts.
    pub(super) fn is_refused(&self) -> bool {
        self.details["needs_operator"] == true
    }

    fn has_refused_events(&self) -> bool {
        !self.is_done && self.is_refused() && self.details["waits"].is_string()
    }

    /// Adds a second session. If that has not come to its end, the first refusal stands.
    fn follow_with(&mut self, mut other: Outcome) {
        if other.is_done || other.has_refused_events() {
            std::mem::swap(self, &mut other);
        }
        for bytes in ["bytes_sent", "bytes_received"] {
            let both = [&self.details[bytes], &other.details[bytes]].into_iter().filter_map(Value::as_u64);
            self.details[bytes] = both.sum::<u64>().into();
        }
    }

    /// Returns true if it is done, no stream was left out, and no event that has come waits for earlier ones.
    pub(crate) fn is_whole(&self) -> bool {
        let has_unsent = self.details["unsent_streams"].as_array().is_some_and(|streams| !streams.is_empty());
        self.is_done && !has_unsent && self.details["pending"].as_u64().unwrap_or(0) == 0
    }
}

/// Syncs once with these peers, or with all that are not paused, and waits at most `timeout` for the dialled ones.
/// Reports each peer when it is done.
pub fn sync_once(
    store: &SharedStore,
    limits: WireLimits,
    config: &Config,
    names: &[String],
    timeout: Duration,
    mut tell: impl FnMut(&Outcome),
) -> Result<(), CommandError> {
    let peers = chosen(config, names)?;
    store.note_links(&config.links()?)?;
    let own = store.identity()?.name;
    let mut unsynced = Vec::new();
    let mut dialled = Vec::new();
    for peer in peers {
        let Some(courier) = courier(peer, peer.url()?, &own, &limits) else {
            dialled.push(peer);
            continue;
        };
        let courier_sync =
            CourierSync::new(&peer.name, courier, config.link_configuration(peer)?, limits, peer.resend())
                .expecting(peer.key);
        let (is_medium, mut courier_sync) = (peer.url.starts_with("file:"), courier_sync);
        let mut outcome = carried(&peer.name, is_medium, || courier_sync.round(&**store, now_ms()));
        outcome.details["hello_ms"] = courier_sync.peer().map(|hello| hello.now_ms).into();
        tell(&outcome);
        if !outcome.is_done {
            unsynced.push(outcome.peer);
        }
    }
    for outcome in with_second_try(&dialled, timeout, |peers, time| sessions(store, limits, config, peers, time))? {
        tell(&outcome);
        if !outcome.is_done {
            unsynced.push(outcome.peer);
        }
    }
    if unsynced.is_empty() { Ok(()) } else { Err(CommandError::Unsynced { peers: unsynced }) }
}

/// Like [`sync_once`], for an edge store. An exchange is not done while events wait at either end, while lanes wait
/// for events that a peer has dropped, or while changes of shared tables are stranded.
pub fn sync_edge(
    edge: &Arc<Edge>,
    config: &Config,
    names: &[String],
    timeout: Duration,
    mut tell: impl FnMut(&Outcome),
) -> Result<(), CommandError> {
    let store: SharedStore = edge.clone();
    let mut waiting = Vec::new();
    let obstacle = || match gap_text(&retention::finding(edge)?) {
        None => edge.account().map(|account| account.obstacle()),
        gap => Ok(gap),
    };
    let kept = || {
        let unsent = edge.unsent().unwrap_or_default().into_iter().filter(|unsent| unsent.stays_here);
        Vec::from_iter(unsent.map(|unsent| (unsent.stream, unsent.events)))
    };
    sync_once(&store, Edge::limits(), config, names, timeout, |outcome| {
        store.save_link_states();
        edge.directory().into_iter().for_each(|directory| contacts::note_sync(directory, outcome));
        let corrected = corrected(outcome, obstacle);
        tell(&corrected.clone().unwrap_or_else(|| outcome.leaving(&kept())));
        waiting.extend(corrected.map(|outcome| outcome.peer));
    })?;
    if waiting.is_empty() { Ok(()) } else { Err(CommandError::Unsynced { peers: waiting }) }
}

/// Returns another outcome if an exchange had no more to bring, but the streams at one end still lack events.
/// `obstacle` returns the reason why this site does.
pub(super) fn corrected<E: std::fmt::Display>(
    outcome: &Outcome,
    obstacle: impl FnOnce() -> Result<Option<String>, E>,
) -> Option<Outcome> {
    match outcome.is_done.then(obstacle)? {
        Ok(Some(reason)) => Some(outcome.held_up(&reason)),
        Ok(None) => (outcome.details["unapplied"].is_string() || outcome.details["refused"][0].is_string())
            .then(|| outcome.undone()),
        Err(error) => Some(outcome.held_up(&format!("It is unknown whether this site lacks events: {error}"))),
    }
}

fn chosen<'a>(config: &'a Config, names: &[String]) -> Result<Vec<&'a Peer>, ConfigError> {
    if names.is_empty() {
        return Ok(config.peers.iter().filter(|peer| !peer.paused).collect());
    }
    let find = |name: &String| {
        config.peers.iter().find(|peer| peer.name == *name).ok_or_else(|| {
            let meant = gundb_core::similar(name, config.peers.iter().map(|peer| peer.name.as_str()));
            let meant = meant.map(|meant| format!(": did you mean \"{meant}\"?")).unwrap_or_default();
            ConfigError::Wrong { why: format!("peer \"{name}\" does not exist{meant}") }
        })
    };
    names.iter().map(find).collect()
}

/// Runs courier rounds until there is nothing more to write.
pub(super) fn carried(
    peer: &str,
    is_medium: bool,
    mut one_more: impl FnMut() -> Result<Round, CourierSyncError>,
) -> Outcome {
    let mut all = Round::default();
    for _ in 0..ROUNDS_MAX {
        let round = match one_more() {
            Ok(round) => round,
            Err(error) => return Outcome::failed(peer, sentence(&error)),
        };
        let goes_on = round.more && round.stopped.is_none();
        // The command may have returned a hello that shows what the peer lacks.
        let learns = !is_medium && all.put == 0 && round.taken_bytes > 0 && all.taken_bytes == 0;
        all.counts.new += round.counts.new;
        all.counts.known += round.counts.known;
        all.counts.pending += round.counts.pending;
        all.counts.refused.extend(round.counts.refused.iter().cloned());
        all.put += round.put;
        all.put_bytes += round.put_bytes;
        all.taken_bytes += round.taken_bytes;
        all = Round {
            unconfirmed: round.unconfirmed,
            useless: round.useless,
            is_hello_refused: round.is_hello_refused,
            has_damage: round.has_damage,
            wrong_name: round.wrong_name,
            withheld: round.withheld,
            awaits_joining: round.awaits_joining,
            unsent_streams: round.unsent_streams,
            stopped: round.stopped,
            synced: round.synced,
            ..all
        };
        if !goes_on && !learns {
            break;
        }
    }
    let is_done = all.stopped.is_none() && all.withheld.is_none() && !all.is_hello_refused && !all.has_damage;
    let mut said = format!(
        "received {}; wrote {} ({} kB); {} not confirmed yet",
        quantity(all.counts.new, "new event"),
        quantity(all.put, "bundle"),
        all.put_bytes.div_ceil(1_024),
        quantity(all.unconfirmed, "bundle"),
    );
    if all.counts.pending > 0 {
        said.push_str(&format!("; {} pending", quantity(all.counts.pending, "event")));
    }
    if let Some(first) = all.counts.refused.first() {
        said.push_str(&format!(
            "; {} refused, the first: {first}",
            quantity(all.counts.refused.len() as u64, "transaction")
        ));
    }
    if let Some(first) = all.useless.first() {
        said.push_str(&format!(
            "; {} could not be read, the first: {}",
            quantity(all.useless.len() as u64, "file"),
            first.trim_end_matches('.')
        ));
    }
    if all.is_hello_refused {
        said.push_str(HELLO_REFUSED);
    }
    if all.has_damage {
        said.push_str(&format!(". Events are missing. The next gundb sync at {peer} replaces a damaged file"));
    }
    let waits = all.wrong_name.as_deref().or(all.withheld.as_deref()).or(all.awaits_joining.then_some(AWAITS_JOINING));
    if let Some(waits) = waits {
        said.push_str(&format!("; {waits}"));
    }
    let unsent = left_streams::warning(&all.unsent_streams);
    said.extend(unsent.iter().map(|warning| format!("; {warning}")));
    match &all.stopped {
        Some(fault) => said.push_str(&format!("; not everything was written: {fault}")),
        None if is_medium && (!is_done || all.awaits_joining || unsent.is_some() || !all.counts.refused.is_empty()) => {
            said.push_str(". The rest is written: safe to remove");
        }
        None if is_medium && all.synced => said.push_str(". Everything is written and confirmed: safe to remove"),
        None if is_medium => said.push_str(". Everything is written: safe to remove"),
        None => {}
    }
    let details = json!({
        "peer": peer,
        "done": is_done,
        "new": all.counts.new,
        "known": all.counts.known,
        "pending": all.counts.pending,
        "refused": all.counts.refused,
        "put": all.put,
        "put_bytes": all.put_bytes,
        "on_the_way": all.unconfirmed,
        "synced": all.synced,
        "unreadable": all.useless,
        "waits": waits,
        "needs_operator": all.is_hello_refused,
        "unsent_streams": all.unsent_streams,
        "error": all.stopped.as_ref().map(ToString::to_string),
        "safe_to_remove": is_medium && all.stopped.is_none(),
    });
    Outcome { peer: peer.to_owned(), is_done, said, details }
}

/// Runs sessions, and repeats those in which events were refused, as a daemon would: the rest of the exchange may have
/// brought what they needed, such as their author's new key. `run` returns an outcome for each peer, in their order.
pub(super) fn with_second_try<P: Clone>(
    peers: &[P],
    timeout: Duration,
    mut run: impl FnMut(&[P], Duration) -> Result<Vec<Outcome>, CommandError>,
) -> Result<Vec<Outcome>, CommandError> {
    if peers.is_empty() {
        return Ok(Vec::new());
    }
    let begun = Instant::now();
    let mut outcomes = run(peers, timeout)?;
    let refused = peers.iter().cloned().zip(&mut outcomes).filter(|(_, outcome)| outcome.has_refused_events());
    let (peers, firsts): (Vec<P>, Vec<_>) = refused.unzip();
    if let Some(left) = timeout.checked_sub(begun.elapsed()).filter(|_| !peers.is_empty()) {
        firsts.into_iter().zip(run(&peers, left)?).for_each(|(first, second)| first.follow_with(second));
    }
    Ok(outcomes)
}

/// Runs sessions with dialled peers until everything is exchanged.
fn sessions(
    store: &SharedStore,
    limits: WireLimits,
    config: &Config,
    peers: &[&Peer],
    timeout: Duration,
) -> Result<Vec<Outcome>, CommandError> {
    let awake = |peer: &&Peer| Peer { paused: false, ..(*peer).clone() };
    let config =
        Config { listen: None, grants: Vec::new(), peers: peers.iter().map(awake).collect(), ..config.clone() };
    let mut daemon = Daemon::new(Arc::clone(store), limits)?;
    daemon.states().quiet();
    daemon.apply_part(config)?;
    let until = Instant::now() + timeout;
    loop {
        let states = daemon.states().all();
        let is_over = states.values().all(PeerState::is_over);
        if is_over || Instant::now() >= until {
            daemon.stop();
            let (waiting, held) = (store.waiting()?, store.clock()?);
            let outcome = |peer: &&Peer| {
                let mut state = states.get(&peer.name).cloned().unwrap_or_default();
                let waits_here = !waiting.meet(&state.holds).difference(&held).is_empty();
                state.unapplied = state.unapplied.or(waits_here.then_some(WAITS_HERE));
                let mut outcome = exchanged(&peer.name, &state, timeout);
                let how_far = transfer::finding(store.transfers(&peer.name)?.as_slice(), now_ms()).message;
                if !outcome.is_done && how_far != transfer::NO_TRANSFER {
                    outcome.said = format!("{}. {how_far}", outcome.said.trim_end_matches('.'));
                }
                Ok(outcome)
            };
            return peers.iter().map(outcome).collect();
        }
        std::thread::sleep(LOOKS_EVERY);
    }
}

/// Returns the result of a session.
pub(super) fn exchanged(peer: &str, state: &PeerState, timeout: Duration) -> Outcome {
    let said = match (&state.error, state.synced) {
        (_, true) => match left_streams::warning(&state.unsent_streams).or(state.unapplied.map(str::to_owned)) {
            Some(warning) => format!("{warning}. The rest was exchanged"),
            None => EXCHANGED.to_owned(),
        },
        (Some(error), _) => error.clone(),
        (None, _) => match &state.waits {
            Some(waits) => format!("not everything was exchanged: {waits}"),
            None => {
                let is_mute = state.contact_ms > 0 && now_ms().abs_diff(state.contact_ms) > UNANSWERED_MS;
                let why = if is_mute { "; no answer comes: a dead line, or a lock at the peer" } else { "" };
                format!("not everything was exchanged within {} s{why}", timeout.as_secs())
            }
        },
    };
    // The checks pending and retention tell of events that wait here.
    let needs_operator = match state.synced {
        true => state.unapplied.is_some_and(|reason| reason != WAITS_HERE),
        false => state.is_denied || state.waits.is_some() && !state.is_gap,
    };
    let details = json!({
        "peer": peer,
        "done": state.synced,
        "synced": state.synced,
        "bytes_sent": state.bytes_sent,
        "bytes_received": state.bytes_received,
        "error": state.error,
        "waits": state.waits,
        "needs_operator": needs_operator,
        "unsent_streams": state.unsent_streams,
        "unapplied": state.unapplied.filter(|_| state.synced),
        "clock_ahead_ms": state.ahead_ms,
        "contact_ms": (state.contact_ms > 0).then_some(state.contact_ms),
    });
    Outcome { peer: peer.to_owned(), is_done: state.synced, said, details }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stick_with_a_refused_transaction_is_not_done() {
        let counts = gundb_replication::Counts { refused: vec!["forged".to_owned()], ..Default::default() };
        let outcome = carried("hub", true, || Ok(Round { counts: counts.clone(), synced: true, ..Round::default() }));
        let outcome = corrected(&outcome, || Ok::<_, String>(None)).expect("another outcome");
        assert!(!outcome.is_done && outcome.said.ends_with("forged. The rest is written: safe to remove"));
    }

    #[test]
    fn exchange_is_not_whole_while_a_stream_is_unsent_or_events_wait() {
        let session = |unsent_streams| {
            exchanged("hub", &PeerState { synced: true, unsent_streams, ..PeerState::default() }, Duration::ZERO)
        };
        assert!(session(Vec::new()).is_whole() && !session(vec!["notes".to_owned()]).is_whole());
        let courier = |pending| {
            let counts = gundb_replication::Counts { pending, ..Default::default() };
            carried("hub", true, || Ok(Round { counts: counts.clone(), ..Round::default() }))
        };
        assert!(courier(0).is_whole() && !courier(1).is_whole());
    }
}

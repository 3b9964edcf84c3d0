//! A single sync with served peers, like `gundb sync --once` for an edge store.

use crate::peers::config::ConfigError;
use crate::peers::error::CommandError;
use crate::peers::gateway::courier_store::DatabaseCourierStore;
use crate::peers::gateway::daemon::{Gateway, GatewayError, configured};
use crate::peers::gateway::{Database, database_error};
use crate::peers::now_ms;
use crate::peers::state::PeerState;
use crate::peers::sync::{LOOKS_EVERY, Outcome, carried, corrected, exchanged, with_second_try};
use gundb_core::bundle::encode_hello;
use gundb_transport::postgres::link::Session;
use gundb_transport::postgres::local_database::{PeerStatusUpdate, ServedPeer};
use gundb_transport::url::PeerUrl;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Syncs once with these peers, or with all that are served, and waits at most `timeout` for the dialled ones. Reports
/// each peer when it is done.
pub fn sync_once(
    database: &Database,
    names: &[String],
    timeout: Duration,
    mut tell: impl FnMut(&Outcome),
) -> Result<(), CommandError> {
    let network = &database.network;
    let mut gateway = Gateway::new(database.clone());
    gateway.states().quiet();
    let session = network.block_on(gateway.lock())?;
    let all = network
        .block_on(session.caller.served_peers())
        .map_err(|fault| GatewayError::Database(database_error(&fault)))?;
    let mut unsynced = Vec::new();
    let mut note = |outcome: &Outcome| {
        let obstacle =
            || network.block_on(session.caller.obstacle(&outcome.peer)).map_err(|fault| database_error(&fault));
        let corrected = corrected(outcome, obstacle);
        let outcome = corrected
            .unwrap_or_else(|| outcome.leaving(&network.block_on(session.caller.kept_here()).unwrap_or_default()));
        tell(&outcome);
        if !outcome.is_done {
            unsynced.push(outcome.peer.clone());
        }
    };
    let (called, couriers): (Vec<_>, _) =
        chosen(all, names)?.into_iter().partition(|peer| peer.url.starts_with("grpc"));
    for peer in couriers {
        note(&courier(database, &gateway, &session, &peer).unwrap_or_else(|said| Outcome::failed(&peer.name, said)));
    }
    let run = |peers: &[ServedPeer], time| Ok(sessions(database, &mut gateway, &session, peers, time));
    with_second_try(&called, timeout, run)?.iter().for_each(note);
    network.block_on(gateway.end_all());
    if unsynced.is_empty() { Ok(()) } else { Err(CommandError::Unsynced { peers: unsynced }) }
}

/// Begins new sessions with dialled peers, and waits until everything is exchanged. They stay open.
fn sessions(
    database: &Database,
    gateway: &mut Gateway,
    session: &Session,
    peers: &[ServedPeer],
    timeout: Duration,
) -> Vec<Outcome> {
    let names = Vec::from_iter(peers.iter().map(|peer| peer.name.clone()));
    database.network.block_on(gateway.end(&names));
    for peer in peers {
        gateway.states().remove(&peer.name);
        if let Err(said) = database.network.block_on(gateway.begin(peer.clone(), session)) {
            gateway.states().note(&peer.name, |state| state.error = Some(said));
        }
    }
    let until = Instant::now() + timeout;
    loop {
        let mut states = gateway.states().all();
        if names.iter().all(|name| states.get(name).is_some_and(PeerState::is_over)) || Instant::now() >= until {
            return names
                .iter()
                .map(|name| exchanged(name, &states.remove(name).unwrap_or_default(), timeout))
                .collect();
        }
        std::thread::sleep(LOOKS_EVERY);
    }
}

fn chosen(all: Vec<ServedPeer>, names: &[String]) -> Result<Vec<ServedPeer>, ConfigError> {
    if names.is_empty() {
        return Ok(all);
    }
    let find = |name: &String| {
        all.iter().find(|peer| peer.name == *name).cloned().ok_or_else(|| {
            let meant = gundb_core::similar(name, all.iter().map(|peer| peer.name.as_str()));
            let meant = meant.map(|meant| format!(": did you mean \"{meant}\"?")).unwrap_or_default();
            ConfigError::Wrong {
                why: format!("peer \"{name}\" does not exist, is paused, or is served by the database itself{meant}"),
            }
        })
    };
    names.iter().map(find).collect()
}

/// Runs the rounds of a courier, and records the result in the database.
fn courier(database: &Database, gateway: &Gateway, session: &Session, peer: &ServedPeer) -> Result<Outcome, String> {
    let (network, limits) = (database.network.clone(), database.limits);
    let url = PeerUrl::parse(&peer.url).map_err(|error| error.to_string())?;
    let mut courier_sync = network.block_on(gateway.courier_sync(peer, &configured(peer)?, url, session))?;
    let (name, caller) = (peer.name.clone(), Arc::clone(&session.caller));
    let store = DatabaseCourierStore { peer: name, caller, network, limits };
    let (mut bytes_sent, mut bytes_received, mut is_synced) = (0, 0, false);
    let mut has_unreadable = false;
    let outcome = carried(&peer.name, peer.url.starts_with("file:"), || {
        let made = courier_sync.round_at(&store, now_ms());
        if let Ok(round) = &made {
            bytes_sent += round.put_bytes;
            bytes_received += round.taken_bytes;
            is_synced = round.synced;
            has_unreadable = round.is_hello_refused || round.has_damage;
        }
        made
    });
    let note = PeerStatusUpdate {
        // Health takes a waiting stick for one that is on its way.
        state: Some(if outcome.is_done || has_unreadable { "connected" } else { "waiting" }),
        error: (!outcome.is_done).then(|| outcome.said.clone()),
        is_synced,
        bytes_sent,
        bytes_received,
        round_trip_ms: None,
        hello: courier_sync.peer().map(encode_hello),
    };
    // Ignore errors: the sync itself has succeeded.
    let _ = database.network.block_on(session.caller.note(&peer.name, &note));
    Ok(outcome)
}

//! A single sync with served peers, like `gundb sync --once` for an edge store.

use crate::peers::config::ConfigError;
use crate::peers::error::CommandError;
use crate::peers::gateway::courier_store::DatabaseCourierStore;
use crate::peers::gateway::daemon::{Gateway, GatewayError, configured};
use crate::peers::gateway::{Database, database_error};
use crate::peers::now_ms;
use crate::peers::state::PeerState;
use crate::peers::sync::{LOOKS_EVERY, Outcome, carried, corrected, exchanged};
use gundb_core::bundle::encode_hello;
use gundb_transport::postgres::link::Session;
use gundb_transport::postgres::local_database::{PeerStatusUpdate, ServedPeer};
use gundb_transport::url::PeerUrl;
use serde_json::json;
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
        let outcome = corrected.as_ref().unwrap_or(outcome);
        tell(outcome);
        if !outcome.is_done {
            unsynced.push(outcome.peer.clone());
        }
    };
    let mut called = Vec::new();
    for peer in chosen(all, names)? {
        let is_called = peer.url.starts_with("grpc");
        let begun = match is_called {
            true => network.block_on(gateway.begin(peer.clone(), &session)).map(|()| None),
            false => courier(database, &gateway, &session, &peer).map(Some),
        };
        match begun {
            Ok(None) => called.push(peer.name),
            Ok(Some(outcome)) => note(&outcome),
            Err(said) => {
                let details = json!({ "peer": peer.name, "done": false, "error": said });
                note(&Outcome { peer: peer.name, is_done: false, said, details });
            }
        }
    }
    let until = Instant::now() + timeout;
    while !called.is_empty() {
        let states = gateway.states().all();
        let is_over = |name: &String| states.get(name).is_some_and(PeerState::is_over);
        if called.iter().all(is_over) || Instant::now() >= until {
            let state = |name: &String| states.get(name).cloned().unwrap_or_default();
            called.drain(..).for_each(|name| note(&exchanged(&name, &state(&name), timeout)));
            break;
        }
        std::thread::sleep(LOOKS_EVERY);
    }
    network.block_on(gateway.end_all());
    if unsynced.is_empty() { Ok(()) } else { Err(CommandError::Unsynced { peers: unsynced }) }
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
    let mut is_hello_refused = false;
    let outcome = carried(&peer.name, peer.url.starts_with("file:"), || {
        let made = courier_sync.round_at(&store, now_ms());
        if let Ok(round) = &made {
            bytes_sent += round.put_bytes;
            bytes_received += round.taken_bytes;
            is_synced = round.synced;
            is_hello_refused = round.is_hello_refused;
        }
        made
    });
    let note = PeerStatusUpdate {
        // Health takes a waiting stick for one that is on its way.
        state: Some(if outcome.is_done || is_hello_refused { "connected" } else { "waiting" }),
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

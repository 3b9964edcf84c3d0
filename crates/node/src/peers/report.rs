//! Status of the peers as JSON, in a file that the daemon writes beside the store.
//!
//! Invariant: the file counts only while the daemon that wrote it is running. The daemon holds a lock on the file,
//! which the system releases however the process ends.

use crate::peers::now_ms;
use crate::peers::state::PeerState;
use crate::site::{ExchangeState, ListedPeer, PeerStatus};
use gundb_core::report::Link;
use gundb_transport::url::PeerUrl;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, Read, Write};
use std::path::Path;

/// Name of the status file in a store's directory.
pub const FILE_NAME: &str = "peers.json";

/// Returns the status of all peers as JSON. `to_send_max` has the number of events that each of them lacks at most.
pub fn to_json(states: &BTreeMap<String, PeerState>, to_send_max: &BTreeMap<String, u64>) -> Value {
    let of_peer = |(name, state): (&String, &PeerState)| (name.clone(), peer(state, to_send_max.get(name).copied()));
    let peers: BTreeMap<String, ExchangeState> = states.iter().map(of_peer).collect();
    json!({ "peers": peers })
}

/// Returns the peers as this site reports them to others.
pub fn links(states: &BTreeMap<String, PeerState>) -> Vec<Link> {
    let listed = |(name, state): (&String, &PeerState)| ListedPeer {
        name: Some(name.clone()),
        url: Some(state.url.clone()).filter(|url| !url.is_empty()),
        now: Some(peer(state, None)),
        ..ListedPeer::default()
    };
    PeerStatus::links(&PeerStatus::all(&states.iter().map(listed).collect::<Vec<_>>()), now_ms())
}

fn peer(state: &PeerState, to_send_max: Option<u64>) -> ExchangeState {
    let site = state.site.as_ref();
    // Only the dialling side knows whether everything was exchanged.
    let dials_in = state.url.is_empty();
    let is_courier = matches!(PeerUrl::parse(&state.url), Ok(PeerUrl::File(_) | PeerUrl::Exec(_)));
    let software = [&state.software, &state.lasting.software].into_iter().find(|software| !software.is_empty());
    ExchangeState {
        url: Some(state.url.clone()),
        state: Some(state.phase.name().to_owned()),
        synced: (!dials_in).then_some(state.synced && state.unapplied.is_none()),
        error: state.error.clone(),
        is_denied: (state.is_denied || state.lasting.refusal.is_some()) && state.error.is_some(),
        waits: state.waits.clone().or(state.unapplied.map(str::to_owned)),
        unsent_streams: state.unsent_streams.clone(),
        is_gap: state.is_gap,
        since_ms: Some(state.since_ms),
        known_ms: Some(state.lasting.known_ms).filter(|at| *at > 0),
        expected_ms: state.expected_ms,
        // A courier's hello is as old as its way was long.
        skew_ms: (site.is_some() && !is_courier).then_some(state.ahead_ms.unsigned_abs()),
        is_behind: state.ahead_ms > 0,
        to_send_max,
        site: site.map(|(site, ..)| site.0).or(state.lasting.site),
        site_name: site.map(|(.., name)| name.clone()),
        software: software.cloned(),
        contact_ms: Some(state.contact_ms).filter(|at| *at > 0),
        bytes_sent: Some(state.bytes_sent),
        bytes_received: Some(state.bytes_received),
        unconfirmed: Some(state.unconfirmed),
        times: Some(state.times),
        ..ExchangeState::default()
    }
}

/// Writes the status file atomically. It is not synced, because it is invalid after a crash anyway. It is valid as long
/// as the returned file, which holds the lock, stays open.
pub fn leave(path: &Path, report: &str) -> io::Result<File> {
    let unfinished = path.with_extension("json.unfinished");
    let mut file = File::create(&unfinished)?;
    file.try_lock()?;
    file.write_all(report.as_bytes())?;
    fs::rename(&unfinished, path)?;
    Ok(file)
}

/// Returns the state of each peer as a running daemon has written it.
pub fn read(path: &Path) -> Option<BTreeMap<String, ExchangeState>> {
    // An unlocked file may just have been replaced by a new one, so try twice.
    serde_json::from_value(held(path).or_else(|| held(path))?.get_mut("peers")?.take()).ok()
}

fn held(path: &Path) -> Option<Value> {
    let mut file = File::open(path).ok()?;
    if !matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock)) {
        return None;
    }
    let mut text = String::new();
    file.read_to_string(&mut text).ok()?;
    serde_json::from_str(&text).ok()
}

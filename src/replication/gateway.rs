//! Functions that `gundb run` calls to serve peers whose URLs the worker does not connect to.
//!
//! Must hold: only the streams that the peer's row in `gundb.peer` allows are exchanged, and none while the peer is
//! paused or `gundb.dial_peers` is off. Callers act as this site, so they need a grant from the extension's owner.

use crate::catalog::{self, Peer, PeerFilters, PeerStatusUpdate};
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::call::ret;
use crate::pg::spi;
use crate::replication::courier;
use crate::replication::link_configuration;
use crate::replication::session::{self, malformed};
use crate::replication::store::DatabaseStore;
use crate::replication::{copy_detection, incoming, peer as peers, url};
use crate::settings;
use crate::sql_function;
use crate::state::shared;
use gundb_core::SiteId;
use gundb_core::bundle::decode_hello;
use gundb_core::sync::message::Accept;
use gundb_replication::Export;
use gundb_replication::Store;
use gundb_replication::replication_set::ReplicationSet;
use gundb_replication::session::sender::BUNDLE_BYTES;
use gundb_trust::Recipient;
use std::cell::Cell;
use uuid::Uuid;

/// Limits of a courier bundle's size, in bytes before compression.
const BUNDLE_BYTES_LEAST: i64 = 16 << 10;
const BUNDLE_BYTES_MAX: i64 = 4 << 20;

/// Status of a peer as reported by `gundb run`.
pub struct ReportedStatus {
    pub state: Option<&'static str>,
    pub error: Option<String>,
    pub is_synced: bool,
    pub round_trip_ms: Option<f64>,
}

/// Raises an error unless the caller may serve peers. Functions that check this need no grant of their own, so roles
/// that an earlier release has granted that can call them.
pub fn refuse_others() -> Result<()> {
    if catalog::may_serve_peers()? {
        return Ok(());
    }
    let hint = "The extension's owner can allow it: SELECT gundb.grant_daemon('role');";
    Err(Error::new(state::PRIVILEGE, "permission denied to serve peers").hint(hint).into())
}

thread_local! {
    /// True once the caller has shown that it seals and opens parcels.
    pub static KNOWS_KEYS: Cell<bool> = const { Cell::new(false) };
    /// True if the caller has dialled after an error in a session, so that a hello does not show the next to work.
    pub static IS_ON_PROBATION: Cell<bool> = const { Cell::new(false) };
}

/// Like [`peer`], but refuses a `gundb run` of an earlier release that would exchange parcels in clear with a peer
/// that has a key.
fn courier_peer(name: &str) -> Result<Peer> {
    let peer = peer(name)?;
    if KNOWS_KEYS.get() || !catalog::Feature::Keys.is_installed() {
        return Ok(peer);
    }
    if DatabaseStore::default().recipient(name, peers::Options::parse(&peer.options)?.key)?? != Recipient::Unknown {
        let error = Error::new(state::WRONG_STATE, format!("parcels of peer \"{name}\" must be sealed"));
        return Err(error.hint("Update the program gundb.").into());
    }
    Ok(peer)
}

/// Returns a peer that may be served now.
pub fn peer(name: &str) -> Result<Peer> {
    let peer = peers::named(name)?;
    let wrong = |what: String| Error::new(state::WRONG_STATE, what);
    if url::is_dialled(&peer.url) {
        return Err(wrong(format!("the server connects to peer \"{name}\" itself")).into());
    }
    if peer.is_paused {
        return Err(peers::is_paused(name).into());
    }
    if !settings::dials_peers() {
        return Err(wrong("cannot serve peers because gundb.dial_peers is off".to_owned())
            .hint("ALTER SYSTEM SET gundb.dial_peers = on; SELECT pg_reload_conf();")
            .into());
    }
    copy_detection::refuse_unsettled()?;
    Ok(peer)
}

sql_function! {
    /// `note_peer(peer, state, error, synced, bytes_sent, bytes_received, round_trip, hello)`
    fn gundb_note_peer(call) {
        let peer = peers::named(call.required(call.text(0), "peer")?)?;
        let name = &peer.name;
        let state = match call.text(1) {
            None => None,
            Some("connecting") => Some("connecting"),
            Some("connected") => Some("connected"),
            Some("waiting") => Some("waiting"),
            // The error of the last note lasts until somebody acts.
            Some("refused") => {
                shared::database()?.tell_refusal(name);
                return Ok(call.void());
            }
            Some(other) => {
                let shown: String = other.chars().take(60).collect();
                return Err(Error::new(state::INVALID_PARAMETER, format!("invalid state of a peer: \"{shown}\""))
                    .hint("Use connecting, connected, waiting or refused.")
                    .into());
            }
        };
        let bytes = |i: usize| call.int8(i).and_then(|bytes| u64::try_from(bytes).ok()).unwrap_or(0);
        let error = call.text(2).map(str::to_owned);
        IS_ON_PROBATION.set(state == Some("connecting") && error.is_some());
        let is_synced = call.bool(3).unwrap_or(false);
        let status = ReportedStatus { state, error, is_synced, round_trip_ms: call.float8(6) };
        if session::update_served_peer(&peer.name, &status)? {
            return Ok(call.void());
        }
        let theirs = call.bytes(7).map(|bytes| decode_hello(bytes, &incoming::limits()));
        let theirs = theirs.transpose().map_err(|why| malformed("hello", &why))?;
        let carried = theirs.as_ref().map(|theirs| catalog::note_carried_hello(name, theirs, run::now_ms()));
        catalog::update_peer_status(&PeerStatusUpdate {
            name: name.clone(),
            state,
            error: status.error,
            is_synced: status.is_synced,
            synced_at: session::greeted_at(name),
            round_trip_ms: status.round_trip_ms,
            bytes_sent: bytes(4),
            bytes_received: bytes(5),
            carried_contact_ms: carried.transpose()?.flatten(),
            site: theirs.as_ref().map(|theirs| theirs.site),
            run: theirs.as_ref().map(|theirs| theirs.run),
            site_name: theirs.as_ref().map(|theirs| theirs.name.clone()),
            software: theirs.as_ref().map(|theirs| theirs.software.clone()),
            filters: theirs.as_ref().map(PeerFilters::of),
            holds: theirs.map(|theirs| theirs.clock),
            ..PeerStatusUpdate::default()
        })?;
        if state == Some("connected") && !peer.url.starts_with("grpc") {
            super::delivery::count_courier_sync(name)?;
        }
        Ok(call.void())
    }
}

sql_function! {
    /// `known_streams()`
    fn gundb_known_streams(call) {
        let rows = call.values();
        for name in catalog::known_streams()? {
            rows.push(&[Some(ret::text(&name))]);
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `courier_export(peer, hello, since, bundle_bytes)`
    fn gundb_courier_export(call) {
        let peer = courier_peer(call.required(call.text(0), "peer")?)?;
        let theirs = call.bytes(1).map(|bytes| decode_hello(bytes, &incoming::limits()));
        let theirs = theirs.transpose().map_err(|why| malformed("hello", &why))?;
        let since = call.clock(2)?.unwrap_or_default();
        let bytes_max = call.int8(3).unwrap_or(BUNDLE_BYTES as i64).clamp(BUNDLE_BYTES_LEAST, BUNDLE_BYTES_MAX) as u64;
        let (mine, scope) = spi::as_owner(|| {
            let mine = link_configuration::of_peer(&peer)?.hello(&DatabaseStore::default(), run::now_ms())?;
            let scope = theirs.as_ref().map_or_else(|| ReplicationSet::before_hello(&mine), |theirs| ReplicationSet::new(&mine, theirs));
            Ok((mine, scope))
        })?;
        // The run that sent the hello may have ended and lost its events, so the receiver is not assumed to hold them.
        let scope = ReplicationSet { receiver: (SiteId(Uuid::nil()), mine.run), ..scope };
        let rows = call.values();
        let export = Export::within(&DatabaseStore::default(), scope, &since)?.answering(theirs.as_ref());
        courier::put(&mut export.with_bytes_max(bytes_max), &rows, courier::BATCH_BYTES, Ok)?;
        Ok(rows.done())
    }
}

sql_function! {
    /// `courier_import(peer, bundle)`
    fn gundb_courier_import(call) {
        let peer = courier_peer(call.required(call.text(0), "peer")?)?;
        let accept = if peer.accepts_any { Accept::Any } else { Accept::Own };
        let counts = courier::import(call.required(call.bytes(1), "bundle")?, &gundb_replication::Origin { peer: peer.name, accept })?;
        let numbers = [counts.new, counts.known, counts.pending, counts.refused.len() as u64];
        let mut row = numbers.map(|number| Some(ret::int8(number as i64))).to_vec();
        row.push(counts.refused.first().map(|reason| ret::text(reason)));
        call.row(&row)
    }
}

//! Sealed bundles, and the parcels of `gundb run`, which never has the key.

use crate::error::{Failure, Result, internal};
use crate::pg::call::{Call, ret};
use crate::pg::datum;
use crate::replication::keyring::{self, decide};
use crate::replication::peer::Options;
use crate::replication::store::DatabaseStore;
use crate::replication::{courier, gateway, limits};
use crate::sql_function;
use gundb_core::sync::message::Accept;
use gundb_replication::SessionError;
use gundb_replication::courier::envelope::{Envelope, Sent};
use gundb_trust::{Expected, Key, parcel};
use pgrx::pg_sys::Datum;

/// Returns the key of the site that the first argument names.
fn key_of(call: Call, argument: &str) -> Result<Key> {
    let name = call.required(call.text(0), argument)?;
    keyring::read(|keys| gundb_trust::receiver(keys, name))
}

sql_function! {
    /// `export_sealed_bundle(receiver, streams, since)`
    fn gundb_export_sealed_bundle(call) {
        let (receiver, rows) = (key_of(call, "receiver")?, call.values());
        let seal = |bundle: Vec<u8>| Ok(parcel::seal(decide(gundb_trust::own_keys)?, &receiver, &bundle)?);
        courier::put(&mut courier::export(call, 1)?, &rows, u64::MAX, seal)?;
        Ok(rows.done())
    }
}

sql_function! {
    /// `import_sealed_bundle(sender, bundle)`
    fn gundb_import_sealed_bundle(call) {
        let sender = Expected::Key(key_of(call, "sender")?);
        courier::import_by_hand(call, call.required(call.bytes(1), "bundle")?, Some(sender))
    }
}

/// The columns `result` and `state`.
type ParcelResult = core::result::Result<(Option<Vec<u8>>, Option<&'static str>), SessionError<Failure>>;

/// Runs a step on the parcels of the peer that the first argument names. A denial is a result, so that it stays noted.
fn with_envelope(call: Call, step: impl FnOnce(&Envelope<DatabaseStore>) -> ParcelResult) -> Result<Datum> {
    gateway::refuse_others()?;
    gateway::KNOWS_KEYS.set(true);
    let peer = gateway::peer(call.required(call.text(0), "peer")?)?;
    let (accept, expected) =
        (if peer.accepts_any { Accept::Any } else { Accept::Own }, Options::parse(&peer.options)?.key);
    match step(&Envelope { store: &DatabaseStore::default(), peer: &peer.name, accept, expected, limits: limits() }) {
        Ok((result, state)) => call.row(&[result.map(|bytes| datum::varlena(&bytes)), state.map(ret::text), None]),
        Err(SessionError::Store(failure)) => Err(failure),
        Err(SessionError::Malformed(why)) => call.row(&[None, None, Some(ret::text(&why.to_string()))]),
        Err(SessionError::Denied(why)) => call.row(&[None, None, Some(ret::text(&why.told()))]),
        Err(SessionError::Mismatch(_) | SessionError::NoSession) => Err(internal("a parcel is not a session")),
    }
}

sql_function! {
    /// `courier_addressing(peer)`
    fn gundb_courier_addressing(call) {
        with_envelope(call, |envelope| {
            let addressing = envelope.addressing()?;
            let states = [
                (addressing.is_withholding, "withholding"),
                (addressing.is_awaited, "awaited"),
                (addressing.is_invited, "invited"),
            ];
            let state = states.into_iter().find_map(|(is_so, state)| is_so.then_some(state));
            Ok((Some(addressing.keys.into_bytes()), state))
        })
    }
}

sql_function! {
    /// `courier_seal(peer, message)`
    fn gundb_courier_seal(call) {
        let message = call.required(call.bytes(1), "message")?;
        with_envelope(call, |envelope| Ok((Some(envelope.seal(message)?), None)))
    }
}

sql_function! {
    /// `courier_open(peer, parcel)`
    fn gundb_courier_open(call) {
        let parcel = call.required(call.bytes(1), "parcel")?;
        with_envelope(call, |envelope| Ok((envelope.open(parcel)?, None)))
    }
}

sql_function! {
    /// `courier_reopen(peer, parcel)`
    fn gundb_courier_reopen(call) {
        let parcel = call.required(call.bytes(1), "parcel")?;
        with_envelope(call, |envelope| {
            Ok(match envelope.reopen(parcel)? {
                Sent::Current(message) => (Some(message), Some("current")),
                Sent::Outdated(message) => (Some(message), Some("outdated")),
                Sent::Foreign => (None, Some("foreign")),
                Sent::Damaged => (None, Some("damaged")),
            })
        })
    }
}

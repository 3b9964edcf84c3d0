//! Decides whether this database may exchange events, or is a copy of a site that still runs elsewhere.
//!
//! Must hold: after a restart in place no peer is asked. A database in a new place neither sends nor accepts events
//! before the worker has asked its peers ([`gundb_core::copy_detection`]), unless its promotion was announced. A hold
//! ends when the original is gone, or by an administrator. The new place is recorded only when the sequences have
//! skipped ahead, and the identity does not change while they do.
//!
//! Unsafe: reads the database's oid.

use crate::catalog::{self, PeerStatusUpdate, PlaceDecision};
use crate::error::{Error, Result, state};
use crate::log::place::{Standing, has_past, here, record, standing};
use crate::log::run;
use crate::pg::attempt::LockTimeout;
use crate::pg::call::ret;
use crate::pg::{advisory, datum};
use crate::replication::session;
use crate::sql_function;
use crate::state::listeners::{self, Audience};
use crate::state::{shared, transaction};
use crate::tracking::keys::after_restore::{end_skipping, skip_keys};
use gundb_core::copy_detection::{Location, decode_question, encode_answer, encode_question};
use pgrx::pg_sys;

/// Returns false if the database continued without any peer confirming that no other copy was running.
fn is_verified() -> Result<bool> {
    Ok(!catalog::Feature::Place.is_installed()
        || catalog::recorded_place()?.is_none_or(|recorded| recorded.is_verified))
}

/// Records the current place as the site's own on an administrator's word, which permits the exchange of events.
pub fn take_over() -> Result<()> {
    if settle(PlaceDecision::TakenOver, LockTimeout::Session)? {
        return Ok(());
    }
    Err(Error::new(state::LOCK_NOT_AVAILABLE, "another transaction has locked a tracked table or its sequence")
        .detail("The sequences must first skip the keys that the site may have given out after this copy was made.")
        .hint("Try again when that transaction has ended.")
        .into())
}

/// Like [`take_over`], when no peer knows of another copy. Returns false if a table is locked.
pub fn try_settle(decision: PlaceDecision<'_>) -> Result<bool> {
    settle(decision, LockTimeout::Short)
}

fn settle(decision: PlaceDecision<'_>, patience: LockTimeout) -> Result<bool> {
    advisory::lock_place()?;
    let has_fresh_keys = standing()? == Standing::Settled || skip_keys(patience)?;
    if has_fresh_keys && catalog::Feature::Place.is_installed() {
        record(decision)?;
        end_skipping()?;
    }
    Ok(has_fresh_keys)
}

/// Records the place of a new site, so that a restart does not make it look restored.
pub fn settle_new() -> Result<()> {
    let is_new = shared::database()?.running().run != 0
        && catalog::Feature::Place.is_installed()
        && catalog::recorded_place()?.is_none();
    if is_new && !has_past()? {
        record(PlaceDecision::Free { is_verified: true })?;
    }
    Ok(())
}

/// Returns the name of the database that this one was copied from as a template, if it is on this server. Peers may
/// have no session with that one at the moment, because CREATE DATABASE ends its worker.
pub fn original_on_this_server() -> Result<Option<String>> {
    let (now, recorded) = (here(), catalog::recorded_place()?);
    let Some(before) = recorded.map(|recorded| recorded.place) else { return Ok(None) };
    let original = before.database;
    let is_copy = original != now.database && Location { database: now.database, ..before } == now;
    if is_copy { catalog::database_name(original) } else { Ok(None) }
}

/// Stops the exchange of events because another copy of this site is running. `peer` is
/// the peer that knows of it, or the copy on this server.
pub fn hold(peer: &str) -> Result<()> {
    record(PlaceDecision::HeldBy(peer))?;
    for peer in catalog::peers()?.into_iter().filter(|peer| !peer.is_paused) {
        let error =
            Some("no events are exchanged, because another copy of this site is running (see gundb.health)".to_owned());
        catalog::update_peer_status(&PeerStatusUpdate {
            name: peer.name,
            state: Some("waiting"),
            error,
            ..PeerStatusUpdate::default()
        })?;
    }
    transaction::with(|t| t.peers_changed = true);
    Ok(())
}

/// Returns the question for peers.
pub fn question() -> Result<Vec<u8>> {
    let site = run::site()?;
    Ok(encode_question(site, shared::database()?.running().run))
}

fn held(peer: &str) -> Error {
    Error::new(state::WRONG_STATE, "this database exchanges no events, because another copy of its site is running")
        .detail(format!("The other copy is \"{peer}\", or has a session with that peer."))
        .hint(
            "To replace the other copy: SELECT gundb.take_over(); To keep both as separate sites: SELECT \
             gundb.new_identity('name');",
        )
}

/// Raises an error if the exchange of events is on hold, including with sites that connect to this one.
pub fn refuse_held() -> Result<()> {
    match standing()? {
        Standing::Held(peer) => Err(held(&peer).into()),
        Standing::Settled | Standing::Unsettled(_) => Ok(()),
    }
}

/// Raises an error unless this site may start to exchange events.
pub fn refuse_unsettled() -> Result<()> {
    match standing()? {
        Standing::Settled => Ok(()),
        Standing::Held(peer) => Err(held(&peer).into()),
        Standing::Unsettled(_) => {
            // A database created from a template may have no worker yet, and nothing else requests one.
            // SAFETY: set since the backend connected.
            shared::want(unsafe { pg_sys::MyDatabaseId });
            let what = "this database was restored, copied or promoted, and does not exchange events yet";
            Err(Error::new(state::WRONG_STATE, what)
                .detail("gundb is asking the peers whether the original site is still running.")
                .hint("Try again in half a minute, or end the wait with SELECT gundb.take_over();")
                .into())
        }
    }
}

sql_function! {
    /// `take_over()`
    fn gundb_take_over(call) {
        take_over()?;
        transaction::with(|t| t.peers_changed = true);
        Ok(call.void())
    }
}

sql_function! {
    /// `session_other_run(question)`
    fn gundb_session_other_run(call) {
        // An invited site has no grant, and proves itself only in its hello. It gets an answer all the same, which
        // tells less than pg_stat_activity does, and only to one who knows the site's id.
        session::has_grant()?;
        let Some((site, run)) = decode_question(call.required(call.bytes(0), "question")?) else {
            return Err(Error::new(state::INVALID_BINARY, "invalid question about a site's sessions").into());
        };
        let sessions = catalog::other_sessions(site, run)?;
        for pid in &sessions {
            // An idle connection to a dead machine ends in time only if something is sent on it.
            if !listeners::wake(&Audience::Backend(*pid)) {
                shared::database()?.ask_sync();
            }
        }
        Ok(datum::varlena(&encode_answer(!sessions.is_empty())))
    }
}

sql_function! {
    /// `standing()`, for gundb.health.
    fn gundb_standing(call) {
        let (state, peer) = match standing()? {
            Standing::Settled if !is_verified()? => ("unverified", None),
            Standing::Settled => ("settled", None),
            // Without peers there is nobody to ask; the worker records the place in a moment.
            Standing::Unsettled(_) if catalog::peers()?.is_empty() => ("settled", None),
            Standing::Unsettled(_) => ("asking", None),
            Standing::Held(peer) => ("held", Some(peer)),
        };
        call.row(&[Some(ret::text(state)), peer.map(|peer| ret::text(&peer))])
    }
}

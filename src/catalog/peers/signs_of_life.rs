//! Updates of a peer's status that say no more than that it lives. They go to [shared memory](unwritten), and to
//! `gundb.peer_state` only now and then.

use crate::catalog::{PeerStatusUpdate, reads_signs_of_life, write_peer_status};
use crate::error::Result;
use crate::sql_function;
use crate::state::shared;
use crate::state::unwritten::{self, CONTACTS};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Longest time for which the row of a peer that lives is not written.
const WRITE_EVERY: Duration = Duration::from_secs(900);

/// The row of a peer as this process has written it.
struct Written {
    at: Instant,
    /// The last update, with the values of earlier ones that it left unchanged.
    note: PeerStatusUpdate,
    /// Bytes that were sent and received since.
    bytes_sent: u64,
    bytes_received: u64,
}

thread_local! {
    /// The rows by name and role. A rollback ends the session, and the next one begins with a change of state.
    static WRITTEN: RefCell<BTreeMap<(String, String), Written>> = const { RefCell::new(BTreeMap::new()) };
}

impl Written {
    /// Returns true if an update would change only times and numbers of bytes, and no call of `sync_now` waits for it.
    fn is_like(&self, note: &PeerStatusUpdate, sync_asked: i64) -> bool {
        let of_hello = note.site.is_some() || note.filters.is_some() || note.carried_contact_ms.is_some();
        !of_hello
            && note.state.is_none()
            && (self.note.is_contact || self.note.state.is_none())
            && (note.events_sent, note.events_received) == (0, 0)
            && note.error.is_none()
            && (!note.is_synced
                || self.note.is_synced && (Some(sync_asked + 1)..=note.synced_at).contains(&self.note.synced_at))
            && (note.round_trip_ms.is_none() || note.round_trip_ms == self.note.round_trip_ms)
            && (note.holds.is_none() || note.holds == self.note.holds)
    }
}

/// Updates the status of a peer.
pub fn update_peer_status(note: &PeerStatusUpdate) -> Result<()> {
    let peer = (note.name.clone(), note.role.clone());
    let is_noted = note_contact(note);
    let mut earlier = WRITTEN.with_borrow_mut(|all| all.remove(&peer));
    let bytes_sent = note.bytes_sent + earlier.as_ref().map_or(0, |earlier| earlier.bytes_sent);
    let bytes_received = note.bytes_received + earlier.as_ref().map_or(0, |earlier| earlier.bytes_received);
    let sync_asked = shared::database()?.last_sync_asked();
    let is_current = |earlier: &mut Written| {
        is_noted && earlier.at.elapsed() < WRITE_EVERY && earlier.is_like(note, sync_asked) && reads_signs_of_life()
    };
    let written = match earlier.take_if(is_current) {
        Some(earlier) => Written { bytes_sent, bytes_received, ..earlier },
        None => {
            let mut note = PeerStatusUpdate { bytes_sent, bytes_received, ..note.clone() };
            write_peer_status(&note)?;
            if let Some(Written { note: earlier, .. }) = earlier.filter(|_| note.state.is_none()) {
                note.holds = note.holds.or(earlier.holds);
                note.round_trip_ms = note.round_trip_ms.or(earlier.round_trip_ms);
                if !note.is_synced && note.error.is_none() {
                    (note.is_synced, note.synced_at) = (earlier.is_synced, earlier.synced_at);
                }
            }
            Written { at: Instant::now(), note, bytes_sent: 0, bytes_received: 0 }
        }
    };
    WRITTEN.with_borrow_mut(|all| all.insert(peer, written));
    Ok(())
}

/// Puts a sign of life into shared memory, if the update has one. Returns false if there is no room.
fn note_contact(note: &PeerStatusUpdate) -> bool {
    let key = (note.name.as_str(), note.role.as_str(), std::process::id().cast_signed());
    !note.is_contact || CONTACTS.put(key, unwritten::now())
}

sql_function! {
    /// `sign_of_life(name, role, pid)`
    fn gundb_sign_of_life(call) {
        let name = call.required(call.text(0), "name")?;
        let found = CONTACTS.get((name, call.required(call.text(1), "role")?, call.required(call.int4(2), "pid")?));
        Ok(found.map_or_else(|| call.null(), Into::into))
    }
}

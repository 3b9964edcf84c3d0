//! Own events that several syncs by courier have left unconfirmed.
//!
//! A courier brings no refusal: a hub that has revoked a ship simply stops answering. So the ship counts its syncs.

use gundb_core::health::{Code, Problem};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::report::Link;
use gundb_core::retention::RetainedLog;
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_core::{Clock, StreamId, as_text, quantity};
use serde::{Deserialize, Serialize};

use super::link::events_beyond;
use super::{PeerLink, Peers};

/// Time that must lie between two syncs for both to count.
const APART_MS: u64 = 7 * DAY_MS;
/// Syncs after which health warns.
const SYNCS_MAX: u64 = 3;

/// The note about a peer.
#[derive(Serialize, Deserialize)]
struct Syncs {
    /// The own events that the first of these syncs has left unconfirmed.
    #[serde(with = "as_text")]
    events: Clock,
    count: u64,
    first_ms: u64,
    last_ms: u64,
}

fn note_name(peer: &str) -> String {
    format!("syncs/{peer}")
}

/// Returns the note about a link, unless its peer has confirmed those events since.
fn open_syncs<L: RetainedLog>(log: &L, link: &PeerLink, holds: &Clock) -> Result<Option<Syncs>, L::Error> {
    let note = log.gate_note(&note_name(&link.peer))?.and_then(|note| serde_json::from_str::<Syncs>(&note).ok());
    let Some(syncs) = note.filter(|syncs| !syncs.events.difference(holds).is_empty()) else { return Ok(None) };
    // The filters may have changed.
    Ok(Some(syncs.events.meet(&sent(log, link)?))
        .filter(|events| !events.difference(holds).is_empty())
        .map(|events| Syncs { events, ..syncs }))
}

/// Returns the own events that a link takes, without definitions.
fn sent<L: RetainedLog>(log: &L, link: &PeerLink) -> Result<Clock, L::Error> {
    let names = log.held_streams()?.into_iter().filter(|name| name != SYSTEM_STREAM && link.sends(name));
    let streams = std::collections::BTreeSet::from_iter(names.map(|name| StreamId::of_name(&name)));
    Ok(log.clock()?.of_site(log.site()).restrict_to_streams(|stream| streams.contains(&stream)))
}

/// Counts a sync that has just ended. Returns the name and the text of a note to store, if there is news.
pub fn count_sync<L: RetainedLog>(log: &L, link: &PeerLink, now_ms: u64) -> Result<Option<(String, String)>, L::Error> {
    let holds = link.holds.clone().unwrap_or_default();
    let syncs = match open_syncs(log, link, &holds)? {
        Some(syncs) if now_ms.abs_diff(syncs.last_ms) < APART_MS => return Ok(None),
        // A clock that was set back counts for nothing.
        Some(syncs) => Syncs { count: syncs.count + u64::from(now_ms > syncs.last_ms), last_ms: now_ms, ..syncs },
        None => Syncs { events: sent(log, link)?.difference(&holds), count: 1, first_ms: now_ms, last_ms: now_ms },
    };
    let note = serde_json::to_string(&syncs).ok().filter(|_| !syncs.events.is_empty());
    Ok(note.map(|note| (note_name(&link.peer), note)))
}

/// Returns the problems of the couriers among `reported`, which has their expected intervals.
pub fn problems<L: RetainedLog>(log: &L, peers: &Peers, reported: &[Link]) -> Result<Vec<Problem>, L::Error> {
    let mut found = Vec::new();
    for courier in reported.iter().filter(|link| link.is_courier && link.state != "paused") {
        let is_known = |link: &&PeerLink| link.peer == courier.name && (link.holds.is_some() || link.site.is_none());
        let Some(link) = peers.links.iter().find(is_known) else { continue };
        let holds = link.holds.clone().unwrap_or_default();
        let Some(syncs) = open_syncs(log, link, &holds)? else { continue };
        let round_trip_ms = courier.expected_ms.unwrap_or(0).saturating_mul(2);
        if syncs.count < SYNCS_MAX || syncs.last_ms.saturating_sub(syncs.first_ms) < round_trip_ms {
            continue;
        }
        let events = events_beyond(&sent(log, link)?, &holds);
        let message = format!(
            "Peer \"{}\" has not confirmed {} of this site, after {} syncs in {}.",
            link.peer,
            quantity(events, "event"),
            syncs.count,
            quantity(syncs.last_ms.saturating_sub(syncs.first_ms) / DAY_MS, "day"),
        );
        let problem = Problem::warning(Code::PeerBehind, message).about(&link.peer).figure("events", events);
        found.push(problem.advise(
            "Check that the parcels are read there, and that this site is not revoked there. If the way takes longer, \
             set the peer's expected interval.",
        ));
    }
    Ok(found)
}

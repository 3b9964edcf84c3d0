//! `wait_for_flush` and `sync_now`, which need more than a peer's receipts.
//!
//! A receipt says that a bundle was committed, but the commit does not wait for the disk, and the bundle's events may
//! wait in `gundb.staged`. So the worker asks the peer to flush its log and to say which events its streams hold.
//!
//! Must hold: only an answer that arrives after the wait has begun counts.
//!
//! Unsafe: reads the clock.

use crate::catalog::{self, Flushed, Peer};
use crate::error::{Error, Result, state};
use crate::log::consumer::interval_ms;
use crate::log::{heads, run};
use crate::pg::call::ret;
use crate::pg::scan::Visibility;
use crate::pg::spi::{as_owner, with_latest_snapshot};
use crate::pg::{boundary, wal};
use crate::replication::keyring;
use crate::replication::status::{is_here, peer_holds, refuse_after_append, wait_until};
use crate::replication::{compare, copy_detection, link_configuration, peer, url};
use crate::sql_function;
use crate::state::shared;
use gundb_core::hole::Hole;
use gundb_core::retention::Settings;
use gundb_core::{Clock, SiteId};
use gundb_trust::Keyring;
use pgrx::pg_sys;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use uuid::Uuid;

/// Questions to a peer that this site dials.
struct Inquiry<'a> {
    peer: &'a str,
    /// The start of the wait, in microseconds since 2000.
    since: i64,
}

impl Inquiry<'_> {
    fn begin(peer: &str) -> Inquiry<'_> {
        // SAFETY: reads the clock.
        Inquiry { peer, since: unsafe { pg_sys::GetCurrentTimestamp() } }
    }

    /// Returns the peer's last answer, if it has answered yet. Asks again unless the answer covers the events of
    /// `wanted` that are sent to the peer, which the second result tells.
    fn answer(&self, wanted: &Clock) -> Result<Option<(Flushed, bool)>> {
        let answer = catalog::flushed_since(self.peer, self.since)?;
        let is_enough = match &answer {
            Some(answer) => peer_holds(&(self.peer.to_owned(), String::new()), wanted, Some(&answer.clock))?,
            None => false,
        };
        if !is_enough {
            shared::database()?.ask_flush(self.peer);
        }
        Ok(answer.map(|answer| (answer, is_enough)))
    }
}

sql_function! {
    /// `wait_for_flush(clock, peer, timeout)`
    fn gundb_wait_for_flush(call) {
        let clock = call.required(call.clock(0)?, "clock")?;
        let timeout_ms = interval_ms(Some(call.required(call.arg(2), "timeout")?), "timeout")?;
        refuse_after_append("wait_for_flush")?;
        Ok(ret::bool(match call.text(1) {
            Some(name) => wait_at_peer(name, &clock, timeout_ms)?,
            None => wait_here(&clock, timeout_ms)?,
        }))
    }
}

fn wait_here(clock: &Clock, timeout_ms: i64) -> Result<bool> {
    let begun = Instant::now();
    if !wait_until(timeout_ms, || is_here(clock))? {
        return Ok(false);
    }
    let left = Duration::from_millis(timeout_ms.unsigned_abs()).saturating_sub(begun.elapsed());
    // A standby replays only what is on its disk.
    Ok(wal::is_in_recovery() || wal::wait_until_durable(wal::flush()?, left)?)
}

fn wait_at_peer(name: &str, clock: &Clock, timeout_ms: i64) -> Result<bool> {
    let is_dialled = match catalog::find_peer(name)? {
        Some(peer) => url::is_dialled(&peer.url),
        None => catalog::inbound_peers(name)?.is_empty(),
    };
    if !is_dialled {
        return Err(Error::new(state::WRONG_STATE, format!("the server does not connect to peer \"{name}\" itself"))
            .hint(
                "An edge node confirms only events that are on its disk, so gundb.wait_for(clock, peer) is enough. At \
                 a PostgreSQL site, run gundb.wait_for_flush(clock) there.",
            )
            .into());
    }
    compare::check_dialled(&peer::named(name)?)?;
    let inquiry = Inquiry::begin(name);
    let is_flushed = wait_until(timeout_ms, || match inquiry.answer(clock)? {
        Some((Flushed { is_on_disk: false, .. }, _)) => {
            Err(Error::new(state::FEATURE_NOT_SUPPORTED, format!("peer \"{name}\" cannot be asked to flush events"))
                .hint("Update gundb there to 0.4.0 or later.")
                .into())
        }
        answer => Ok(answer.is_some_and(|(_, is_enough)| is_enough)),
    })?;
    if is_flushed {
        let flushed = catalog::flushed_since(name, inquiry.since)?.map(|answer| answer.clock);
        let lacking = flushed.map(|flushed| clock.difference(&flushed)).unwrap_or_default();
        warn_of_unsent(name, &lacking)?;
        if catalog::Feature::Retention.is_installed() {
            warn_of_dropped(name, clock, &lacking)?;
        }
    }
    Ok(is_flushed)
}

/// Warns if this site has written some of the events that a filter keeps from a peer, and no other peer has them.
fn warn_of_unsent(peer: &str, lacking: &Clock) -> Result<()> {
    let own = catalog::site_if_any()?.map(|site| lacking.of_site(site)).unwrap_or_default();
    if own.is_empty() {
        return Ok(());
    }
    let unsent = catalog::held_by_peers()?.iter().fold(own, |unsent, other| unsent.difference(&other.holds));
    let streams = with_latest_snapshot(catalog::streams)?;
    let streams = streams.iter().filter(|table| unsent.origins().any(|(_, stream)| stream == table.stream));
    let names = Vec::from_iter(streams.map(|table| table.name.as_str())).join(", ");
    if names.is_empty() {
        return Ok(());
    }
    let message = format!("a filter keeps events from peer \"{peer}\" that no other peer has confirmed, of: {names}");
    boundary::warning_with_hint(message, "Before you wipe this site, see what only it holds with gundb.compare.")
}

/// Warns if the retention of a peer lets it drop events of a clock that this site holds, or if events of its own are
/// among those that it is `lacking`, since it has dropped their stream.
fn warn_of_dropped(peer: &str, clock: &Clock, lacking: &Clock) -> Result<()> {
    let streams = keyring::read(|keys| {
        let Some(site) = gundb_trust::site_of_peer(keys, peer)? else { return Ok(String::new()) };
        let log = keys.log()?;
        let settings = Settings::read(log)?;
        let mut names = BTreeSet::from_iter(settings.dropped_at(log, site, clock, run::now_ms())?);
        names.extend(lacking.of_site(site).origins().filter_map(|(_, id)| Some(log.table(id)?.name.as_str())));
        Ok(Vec::from_iter(names).join(", "))
    })?;
    if streams.is_empty() {
        return Ok(());
    }
    let message = format!("peer \"{peer}\" has had the events, but may have dropped old ones of: {streams}");
    boundary::warning_with_hint(message, "Before you wipe this site, see what only it holds with gundb.compare.")
}

sql_function! {
    /// `sync_now(name, timeout)`
    fn gundb_sync_now(call) {
        let peer = peer::named(call.required(call.text(0), "name")?)?;
        let timeout = call.required(call.arg(1), "timeout")?;
        let timeout_ms = interval_ms(Some(timeout), "timeout")?;
        refuse_after_append("sync_now")?;
        if peer.is_paused {
            return Err(peer::is_paused(&peer.name).into());
        }
        copy_detection::refuse_held()?;
        let database = shared::database()?;
        // After the clock was set back, the last exchange seems to lie ahead.
        let stale = catalog::synced_after(&peer.name, Inquiry::begin(&peer.name).since)?;
        let (asked, begun) = (database.ask_sync(), Instant::now());
        let mut is_done = false;
        wait_until(timeout_ms, || {
            is_done = catalog::synced_after(&peer.name, asked)?.is_some_and(|at| Some(&at) != stale.as_ref());
            Ok(is_done || database.was_refused_after(&peer.name, asked))
        })?;
        let why = match is_done {
            true => wait_until_applied(&peer, timeout_ms - begun.elapsed().as_millis() as i64)?,
            false => catalog::peer_error_after(&peer.name, asked)?.map(|why| format!("last error: {why}")),
        };
        if let Some(why) = &why {
            let warning = Error::new(b"01000", format!("not in sync with peer \"{}\"; {why}", peer.name));
            boundary::warn_client(warning)?;
        } else if is_done && let Some(stranded) = super::delivery::obstacle()? {
            boundary::warn_client(Error::new(b"01000", "not everything was exchanged").detail(format!("{stranded}.")))?;
        }
        Ok(ret::bool(is_done && why.is_none()))
    }
}

/// Waits until the events that were exchanged with a peer are in the streams at both ends. Returns what they wait for
/// if the time is over first. Only a peer that this site dials can be asked.
pub fn wait_until_applied(peer: &Peer, timeout_ms: i64) -> Result<Option<String>> {
    let known = catalog::held_by_peers()?.into_iter().find(|known| known.name == peer.name && known.role.is_empty());
    let Some((confirmed, site)) = known.map(|known| (known.holds, known.site)) else { return Ok(None) };
    // Read before the peer is asked, since it may write more meanwhile.
    let (begun, mut held) = (Instant::now(), None);
    wait_until(timeout_ms, || {
        held = as_owner(|| with_latest_snapshot(|| heads::clock_now(Visibility::Snapshot)))?;
        Ok(held.is_some())
    })?;
    let Some(held) = held else {
        return Ok(Some(
            "a stream is locked, so it is unknown whether both sites have all their own events".to_owned(),
        ));
    };
    if let why @ Some(_) = why_own_events_lack(peer, &confirmed, &held)? {
        return Ok(why);
    }
    let is_missing = |hole: &Hole| !hole.is_taken() && confirmed.covers(&hole.anchor);
    let missing = Vec::from_iter(with_latest_snapshot(|| catalog::holes(None))?.into_iter().filter(is_missing));
    if !missing.is_empty()
        && !keyring::read(Keyring::clock).map(|held| missing.iter().all(|hole| held.covers(&hole.last())))?
    {
        return Ok(Some(
            "events that a peer has dropped are missing here; see the check retention of gundb.health".into(),
        ));
    }
    let of_peer = site.map(|site| held.of_site(site)).unwrap_or_default();
    let mut inquiry = url::is_dialled(&peer.url).then(|| Inquiry::begin(&peer.name));
    let mut obstacle = None;
    wait_until(timeout_ms - begun.elapsed().as_millis() as i64, || {
        obstacle = catalog::why_staged(&confirmed)?.map(|why| format!("its events wait here in gundb.pending: {why}"));
        let there = match inquiry.as_ref().map(|inquiry| inquiry.answer(&confirmed)).transpose()? {
            Some(None) => "it has not said whether it has applied the events",
            Some(Some((_, false))) => "events wait there in gundb.pending, or for a synchronous standby",
            Some(Some((answer, true)))
                if !peer_holds(&(peer.name.clone(), String::new()), &of_peer, Some(&answer.clock))? =>
            {
                let why = "it lacks events that it wrote and has dropped; they go back once it has begun a new run";
                obstacle = Some(why.to_owned());
                return Ok(true);
            }
            None | Some(Some((_, true))) => {
                inquiry = None;
                return Ok(obstacle.is_none());
            }
        };
        obstacle.get_or_insert_with(|| there.to_owned());
        Ok(false)
    })?;
    Ok(obstacle)
}

/// Returns a reason if only the peer may hold events of this site's present run, in a stream that this site takes from
/// it. No peer sends those.
fn why_own_events_lack(peer: &Peer, theirs: &Clock, held: &Clock) -> Result<Option<String>> {
    let (running, floor) = (shared::database()?.running(), shared::database()?.lane_floor());
    // Only dropping or detaching a stream raises the floor.
    if !peer.accepts_any || floor == 0 {
        return Ok(None);
    }
    let lacking = theirs.of_site(SiteId(Uuid::from_bytes(running.site))).difference(held);
    let (streams, pull) = (as_owner(catalog::current_streams)?, as_owner(|| link_configuration::of_peer(peer))?.pull);
    let of_run = lacking.iter().filter(|last| last.lane.run().number() == running.run);
    let table = of_run.filter_map(|last| streams.by_id(last.stream)).find(|table| pull.matches(&table.name));
    let why = "which this site wrote and has dropped; they come back once its open transactions have ended";
    Ok(table.map(|table| format!("it has events of stream \"{}\", {why}", table.name)))
}

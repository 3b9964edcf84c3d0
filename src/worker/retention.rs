//! The worker's duties for retention: dropping old events, and acknowledging for the sites that drop theirs.
//!
//! Must hold: each stream has its own transactions, and its failure stops nothing else. Deleting takes at most a fifth
//! of the worker's time, and looking a twentieth.

use crate::catalog::{self, StreamTable};
use crate::error::Result;
use crate::forget::log::Database;
use crate::forget::members;
use crate::replication::keyring;
use crate::retention::dropping::{self, Deleted};
use crate::state::place::{Standing, standing};
use crate::worker::chore::chore;
use gundb_core::forget::Log;
use gundb_core::members::Members;
use gundb_core::retention::{self, Setting, Settings};
use gundb_core::sync::filter::SYSTEM_STREAM;
use gundb_trust::signatures::has_lost_secret;
use std::time::{Duration, Instant};
use uuid::Uuid;

const PAUSE_MIN: Duration = Duration::from_millis(500);
/// Pause after a failure, and while the database is not ready.
const NOT_YET: Duration = Duration::from_secs(10);
/// Maximum pause, after which consumers that have moved are noticed.
const PAUSE_MAX: Duration = Duration::from_secs(600);

pub struct Retention {
    due: Instant,
    /// Earliest time of a look because of news.
    rested: Instant,
}

impl Retention {
    pub fn new(now: Instant) -> Retention {
        Retention { due: now + PAUSE_MIN, rested: now + PAUSE_MIN }
    }

    pub fn news(&mut self, streams: &[String]) {
        if streams.iter().any(|name| name == SYSTEM_STREAM) {
            self.due = self.due.min(self.rested);
        }
    }

    /// Does the work that is due. Returns the time until the next look.
    pub fn run_due(&mut self) -> Result<Duration> {
        let begun = Instant::now();
        if self.due <= begun {
            let pause = look()?;
            let (took, now) = (begun.elapsed(), Instant::now());
            self.rested = now + (took * 20).clamp(PAUSE_MIN, PAUSE_MAX);
            self.due = if pause.is_zero() { now + took * 4 } else { self.rested.max(now + pause) };
        }
        Ok(self.due.saturating_duration_since(Instant::now()))
    }
}

/// Returns the pause until the next look; zero while events are being deleted.
fn look() -> Result<Duration> {
    let Some((streams, mut pause)) = chore("look for old events", find_work)?.flatten() else { return Ok(NOT_YET) };
    for stream in &streams {
        let what = format!("drop old events of stream \"{}\"", stream.name);
        let has_moved = chore(&what, || dropping::move_window(stream))?.is_some();
        pause = pause.min(match chore(&what, || dropping::delete_some(stream))? {
            Some(Deleted::Some) => Duration::ZERO,
            Some(Deleted::NotOfThisRun) if chore(&what, dropping::end_run)?.is_some() => Duration::ZERO,
            Some(Deleted::Nothing) if has_moved => PAUSE_MAX,
            _ => NOT_YET,
        });
    }
    Ok(pause)
}

/// Returns the streams with a setting, and the pause until the next look; None if the database is not ready.
fn find_work() -> Result<Option<(Vec<StreamTable>, Duration)>> {
    if catalog::find_extension()?.is_none() || !catalog::retains()? || catalog::is_being_restored()? {
        return Ok(None);
    }
    let (log, holes) = (Database::for_reading()?, catalog::holes(None)?);
    if holes.iter().any(|hole| !hole.is_taken()) {
        catalog::delete_holes(&retention::obsolete(&holes, &log.clock()?), true)?;
    }
    let settings = Settings::read(&log)?;
    if settings.is_empty() {
        return Ok(Some((Vec::new(), PAUSE_MAX)));
    }
    // A copy or a restored dump must not speak for the site, and may have been made to look at old events.
    if standing()? != Standing::Settled || keyring::read(has_lost_secret)? {
        return Ok(None);
    }
    let members = members::read(&log)?;
    for setting in settings.own() {
        let found = setting.completed(&members, |name| keyring::read(|keys| gundb_trust::site_of_peer(keys, name)))?;
        found.iter().try_for_each(|found| catalog::append_definition(&found.event(Uuid::nil())))?;
    }
    let pauses = settings.own().filter_map(Setting::pause_ms).chain(acknowledge(&log, &members, &settings)?);
    let streams = settings.own().filter_map(|setting| log.table(setting.stream_id())).cloned().collect();
    Ok(Some((streams, pauses.map(Duration::from_millis).fold(PAUSE_MAX, Duration::min).max(PAUSE_MIN))))
}

/// Acknowledges if another site waits for that. Returns the milliseconds until one may.
fn acknowledge(log: &Database, members: &Members, settings: &Settings) -> Result<Option<u64>> {
    let situation = members::situation()?;
    let due_ms = retention::acknowledgement_due(log, members, settings, &situation)?;
    if due_ms.is_some_and(|due_ms| due_ms <= situation.now_ms) {
        let pledges = retention::pledges(log, members, settings, situation.now_ms)?;
        members::acknowledge(&members.statement(&members::requests(log, members)?).with_pledges(pledges))?;
    }
    Ok(due_ms.map(|due_ms| due_ms.saturating_sub(situation.now_ms)))
}

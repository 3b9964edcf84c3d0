//! The worker's duties for retention: cuts of tables, dropping old events, and acknowledging for other sites.
//!
//! Must hold: each stream has its own transactions, and its failure stops nothing else. Cutting and deleting take at
//! most a fifth of the worker's time, and looking a twentieth.

use crate::catalog::{self, StreamTable};
use crate::error::Result;
use crate::forget::log::Database;
use crate::forget::members;
use crate::replication::{durability, keyring};
use crate::retention::cutting::Cutting;
use crate::retention::dropping::{self, Deleted};
use crate::state::place::{Standing, standing};
use crate::worker::chore::chore;
use gundb_core::StreamId;
use gundb_core::forget::Log;
use gundb_core::members::Members;
use gundb_core::retention::{self, ClosedHistory, Setting, Settings};
use gundb_core::sync::filter::SYSTEM_STREAM;
use gundb_trust::signatures::has_lost_secret;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use uuid::Uuid;

const PAUSE_MIN: Duration = Duration::from_millis(500);
/// Pause after a failure, and while the database is not ready.
const NOT_YET: Duration = Duration::from_secs(10);
const AFTER_FAILED_STEP: Duration = Duration::from_secs(2);
/// Maximum pause, after which consumers that have moved are noticed.
const PAUSE_MAX: Duration = Duration::from_secs(600);
/// Time after which no further step of a cut begins. The worker serves no peer meanwhile.
const CUT_AT_ONCE: Duration = Duration::from_millis(50);

pub struct Retention {
    due: Instant,
    /// Earliest time of a look because of news.
    rested: Instant,
    cuttings: BTreeMap<StreamId, Cutting>,
}

/// The streams to look at.
#[derive(Default)]
struct Work {
    /// Histories that are closed, or were.
    closed: Vec<StreamTable>,
    /// Streams with a setting.
    retained: Vec<StreamTable>,
}

impl Retention {
    pub fn new(now: Instant) -> Retention {
        Retention { due: now + PAUSE_MIN, rested: now + PAUSE_MIN, cuttings: BTreeMap::new() }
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
            let pause = look(&mut self.cuttings)?;
            let (took, now) = (begun.elapsed(), Instant::now());
            self.rested = now + (took * 20).clamp(PAUSE_MIN, PAUSE_MAX);
            self.due = if pause.is_zero() { now + took * 4 } else { self.rested.max(now + pause) };
        }
        Ok(self.due.saturating_duration_since(Instant::now()))
    }
}

/// Takes some steps of a table's cut. Returns the pause until the next.
fn cut_some(history: &StreamTable, cutting: &mut Cutting) -> Result<Duration> {
    let (what, begun) = (format!("cut the history of \"{}\"", history.name), Instant::now());
    while begun.elapsed() < CUT_AT_ONCE {
        // After a lock timeout, a long walk must not begin anew.
        let Some(next) = chore(&what, || cutting.clone().step(history))? else { return Ok(AFTER_FAILED_STEP) };
        if let (Cutting::Idle(_), Cutting::Idle(_)) = (core::mem::replace(cutting, next), &cutting) {
            // The last events that a cut needs may come without a definition.
            let is_waiting = chore(&what, || catalog::awaited_cut(history.stream))?.flatten().is_some();
            return Ok(if is_waiting { PAUSE_MIN } else { PAUSE_MAX });
        }
    }
    Ok(Duration::ZERO)
}

/// Returns the pause until the next look; zero while a cut is under way, or events are being deleted.
fn look(cuttings: &mut BTreeMap<StreamId, Cutting>) -> Result<Duration> {
    let Some((work, mut pause)) = chore("look for old events", find_work)?.flatten() else { return Ok(NOT_YET) };
    cuttings.retain(|stream, _| work.closed.iter().any(|history| history.stream == *stream));
    for history in &work.closed {
        pause = pause.min(cut_some(history, cuttings.entry(history.stream).or_default())?);
    }
    for stream in &work.retained {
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

/// Returns the work, and the pause until the next look; None if the database is not ready.
fn find_work() -> Result<Option<(Work, Duration)>> {
    if catalog::find_extension()?.is_none() || !catalog::retains()? || catalog::is_being_restored()? {
        return Ok(None);
    }
    let (log, holes) = (Database::for_reading()?, catalog::holes(None)?);
    if holes.iter().any(|hole| !hole.is_taken()) {
        catalog::delete_holes(&retention::obsolete(&holes, &log.clock()?), true)?;
    }
    let settings = Settings::read(&log)?;
    // A table must also leave the cut of a closing that has stopped counting.
    let mut closed = catalog::streams_with_cuts()?;
    closed.extend(settings.closed_streams().map(StreamId::of_name));
    if settings.is_empty() && closed.is_empty() {
        return Ok(Some((Work::default(), PAUSE_MAX)));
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
    for closing in settings.closed_here().filter_map(|name| ClosedHistory::of(&settings, &members, name)?.completed()) {
        catalog::append_definition(&closing.event(Uuid::nil()))?;
    }
    let pauses = settings.own().filter_map(Setting::pause_ms).chain(acknowledge(&log, &members, &settings)?);
    let closed = closed.into_iter().filter_map(|stream| log.table(stream)).cloned().collect();
    let retained = settings.own().filter_map(|setting| log.table(setting.stream_id())).cloned().collect();
    Ok(Some((
        Work { closed, retained },
        pauses.map(Duration::from_millis).fold(PAUSE_MAX, Duration::min).max(PAUSE_MIN),
    )))
}

/// Acknowledges if another site waits for that. Returns the milliseconds until one may.
fn acknowledge(log: &Database, members: &Members, settings: &Settings) -> Result<Option<u64>> {
    let situation = members::situation()?;
    let due_ms = retention::acknowledgement_due(log, members, settings, &situation)?;
    if due_ms.is_some_and(|due_ms| due_ms <= situation.now_ms) {
        if !durability::standbys_answer()? {
            return Ok(Some(AFTER_FAILED_STEP.as_millis() as u64));
        }
        let promises = retention::promises(log, members, settings, situation.now_ms)?;
        members::acknowledge(&members.statement(&members::requests(log, members)?).with_promises(promises))?;
    }
    Ok(due_ms.map(|due_ms| due_ms.saturating_sub(situation.now_ms)))
}

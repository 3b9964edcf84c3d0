//! The work on the cuts of all tables, and its pauses.
//!
//! Invariant: each table has its own transactions, and its failure stops nothing else.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gundb_core::retention::{ClosedHistory, Cuts, Settings, group_of};

use super::{CutFor, Cutting, Tables, awaits_cut};
use crate::Timer;

const AFTER_FAILED_STEP: Duration = Duration::from_secs(2);
/// Time after which a round through many streams is interrupted, so that the host serves its peers.
const ROUND_AT_ONCE: Duration = Duration::from_secs(2);

/// The work on each table, by the name of its stream. A host keeps it beside its [`Upkeep`](crate::Upkeep).
#[derive(Debug, Clone, Default)]
pub struct Cutter {
    work: BTreeMap<String, Cutting>,
    /// The streams that the present round has passed, or can leave out.
    passed: BTreeSet<String>,
    /// The least pause that these have asked for.
    pause: Option<Duration>,
}

impl Cutter {
    /// Time after which no further step of a table begins. The host serves no peer meanwhile.
    pub const AT_ONCE: Duration = Duration::from_millis(50);

    /// Lets the next round leave out the scopes that need no step. Reads the members once, whereas each step would.
    pub fn skip_idle_scopes<T: Tables>(&mut self, site: &T, streams: &[String]) -> Result<(), T::Error> {
        // One scope of each group takes its step in any case, since that notes the time.
        let mut groups = BTreeSet::new();
        let scopes = Vec::from_iter(streams.iter().filter(|name| group_of(name).is_some_and(|it| !groups.insert(it))));
        if scopes.is_empty() || !self.passed.is_empty() {
            return Ok(());
        }
        site.in_snapshot(|| {
            let log = &*site.log()?;
            let members = T::members(log)?;
            let settings = Settings::read(log)?;
            let closed_here = BTreeSet::from_iter(settings.closed_here());
            for stream in scopes {
                let Cutting::Idle { tried, .. } = self.of(stream) else { continue };
                let Some(closed) = ClosedHistory::of(&settings, &members, stream) else { continue };
                let present = site.stored_cut(stream, CutFor::Rows)?;
                let held = site.held(stream)?;
                let done = present.as_ref().map_or(tried, |cut| cut.before.max(tried));
                let is_idle = settings.closing(&members, stream).is_some_and(|(closing, _)| closing.stream != *stream)
                    && present.as_ref().is_none_or(|cut| cut.is_within(&held))
                    && Cuts::read(log, stream)?.0.pop() == present
                    && site.stored_cut(stream, CutFor::Draft)?.is_none()
                    && !awaits_cut(site, stream)?
                    && (!closed_here.contains(stream.as_str()) || closed.due(log, done)?.is_none());
                self.passed.extend(is_idle.then(|| stream.clone()));
            }
            Ok(())
        })
    }

    /// Takes some steps for each of these streams. Returns the pause until the next; zero while a cut is under way.
    ///
    /// `step` runs [`Cutting::step`] in a transaction of its own, and returns None if that has failed.
    pub fn run<E>(
        &mut self,
        streams: &[String],
        uptime: impl Fn() -> Duration,
        mut step: impl FnMut(&str, Cutting) -> Result<Option<Cutting>, E>,
    ) -> Result<Duration, E> {
        self.work.retain(|name, _| streams.contains(name));
        let mut pause = self.pause.take().unwrap_or(Timer::PAUSE_MAX);
        let mut begun = None;
        for stream in streams {
            if self.passed.contains(stream) {
                continue;
            }
            let now = uptime();
            if now > *begun.get_or_insert(now) + ROUND_AT_ONCE {
                self.pause = Some(pause);
                return Ok(Duration::ZERO);
            }
            self.passed.insert(stream.clone());
            let cutting = self.work.entry(stream.clone()).or_default();
            let end = now + Cutter::AT_ONCE;
            pause = pause.min(loop {
                // After a lock timeout, a long walk must not begin anew.
                let Some(next) = step(stream, cutting.clone())? else { break AFTER_FAILED_STEP };
                match (std::mem::replace(cutting, next), &*cutting) {
                    // The last events that a cut needs may come without a definition.
                    (_, Cutting::Idle { is_waiting: true, .. }) => break Timer::PAUSE_MIN,
                    (Cutting::Idle { .. }, Cutting::Idle { .. }) => break Timer::PAUSE_MAX,
                    _ if uptime() >= end => break Duration::ZERO,
                    _ => {}
                }
            });
        }
        self.passed.clear();
        Ok(pause)
    }

    /// Returns the work on a table.
    pub fn of(&self, stream: &str) -> Cutting {
        self.work.get(stream).cloned().unwrap_or_default()
    }
}

//! The work on the cuts of all tables, and its pauses.
//!
//! Invariant: each table has its own transactions, and its failure stops nothing else.

use std::collections::BTreeMap;
use std::time::Duration;

use super::Cutting;
use crate::Timer;

const AFTER_FAILED_STEP: Duration = Duration::from_secs(2);

/// The work on each table, by the name of its stream. A host keeps it beside its [`Upkeep`](crate::Upkeep).
#[derive(Debug, Clone, Default)]
pub struct Cutter(BTreeMap<String, Cutting>);

impl Cutter {
    /// Time after which no further step of a table begins. The host serves no peer meanwhile.
    pub const AT_ONCE: Duration = Duration::from_millis(50);

    /// Takes some steps for each of these streams. Returns the pause until the next; zero while a cut is under way.
    ///
    /// `step` runs [`Cutting::step`] in a transaction of its own, and returns None if that has failed.
    pub fn run<E>(
        &mut self,
        streams: &[String],
        uptime: impl Fn() -> Duration,
        mut step: impl FnMut(&str, Cutting) -> Result<Option<Cutting>, E>,
    ) -> Result<Duration, E> {
        self.0.retain(|name, _| streams.contains(name));
        let mut pause = Timer::PAUSE_MAX;
        for stream in streams {
            let cutting = self.0.entry(stream.clone()).or_default();
            let end = uptime() + Cutter::AT_ONCE;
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
        Ok(pause)
    }

    /// Returns the work on a table.
    pub fn of(&self, stream: &str) -> Cutting {
        self.0.get(stream).cloned().unwrap_or_default()
    }
}

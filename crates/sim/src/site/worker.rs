//! The host of a site's duties. [`Upkeep`] says what is due; steps take no time, and a failure ends the run.

use std::time::Duration;

use gundb_core::Clock;
use gundb_site::cutting::Cutter;
use gundb_site::{Backend, Host, Outcome, Pace, Step, Upkeep};

use super::Site;
use crate::Failure;
use crate::fleet::Mutation;

pub const PACE: Pace = Pace {
    // Few, so that most deletions take several transactions.
    events_at_once: 3,
    rest_after_deleting: 0,
    pause_after_failure: Duration::ZERO,
    catching_up: Duration::ZERO,
};
/// Steps of a cut after which the other duties have their turn.
const CUT_STEPS_AT_ONCE: usize = 4;
/// Passes within which all work that needs no rest must be done.
const PASSES_MAX: usize = 1_000;

/// The memory of a site's process, which a restart loses.
pub struct Worker {
    upkeep: Upkeep,
    cutter: Cutter,
    uptime: Duration,
    /// The events of which the upkeep has been told.
    seen: Clock,
}

impl Default for Worker {
    fn default() -> Worker {
        Worker { upkeep: Upkeep::new(PACE), cutter: Cutter::default(), uptime: Duration::ZERO, seen: Clock::new() }
    }
}

impl Worker {
    pub fn pass(&mut self, ms: u64) {
        self.uptime += Duration::from_millis(ms);
    }

    /// Notes a change that is no event, such as an approval.
    pub fn wake(&mut self) {
        self.upkeep.wake_all();
    }

    /// Does all that is due. Returns the time until more is.
    pub fn work(&mut self, site: &mut Site) -> Result<Duration, Failure> {
        for _ in 0..PASSES_MAX {
            let held = site.holds();
            let news = held.difference(&self.seen);
            let names = news.origins().filter_map(|(_, stream)| site.stored_stream(stream).transpose());
            self.upkeep.news(&names.collect::<Result<Vec<_>, _>>()?);
            self.seen = held;
            if self.upkeep.next() > self.uptime {
                return Ok(self.upkeep.next() - self.uptime);
            }
            self.upkeep.run_due(&mut Pass { site, cutter: &mut self.cutter, uptime: self.uptime })?;
        }
        Err(Failure::new("a duty rests", format!("{} is not done after {PASSES_MAX} passes", site.id)))
    }
}

struct Pass<'a> {
    site: &'a mut Site,
    cutter: &'a mut Cutter,
    uptime: Duration,
}

impl Host for Pass<'_> {
    type Error = Failure;

    fn uptime(&self) -> Duration {
        self.uptime
    }

    fn run(&mut self, step: &Step) -> Result<Option<Outcome>, Failure> {
        if let Step::MoveWindow { stream } = step
            && self.site.has_fault(Mutation::GateOpen)
        {
            self.site.open_gate(stream)?;
        }
        step.run(self.site).map(Some)
    }

    fn log(&mut self, _: &str) -> Result<(), Failure> {
        Ok(())
    }

    fn cut(&mut self, histories: &[String]) -> Result<Duration, Failure> {
        self.site.cut(self.cutter, histories, CUT_STEPS_AT_ONCE)
    }
}

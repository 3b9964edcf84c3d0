//! Schedule for the [watches](crate::tracking::conflicts::orphans::watch) of large tables.

use crate::error::Result;
use crate::tracking::conflicts::orphans::watch::{self, Watch};
use crate::worker::chore::chore;
use gundb_site::Timer;
use std::time::{Duration, Instant};

const WHAT: &str = "look for orphans";
/// Time between new events and their check, so that a busy site checks many at once.
const SOON: Duration = Duration::from_secs(1);
/// Pause between two looks for large tables after events, and without any.
const RENEW_AFTER: Duration = Duration::from_secs(5);
const RENEW_EVERY: Duration = Duration::from_secs(600);
/// The pause after a step is this many times as long as the step.
const REST: u32 = 9;

pub struct Orphans {
    watches: Vec<Watch>,
    renew_at: Instant,
    renewed: Instant,
    rested: Instant,
}

impl Orphans {
    pub fn new(now: Instant) -> Orphans {
        Orphans { watches: Vec::new(), renew_at: now + SOON, renewed: now, rested: now }
    }

    /// Takes note of streams with new events.
    pub fn news(&mut self, now: Instant, streams: &[String]) {
        self.watches.iter_mut().for_each(|watch| watch.news(now + SOON, streams));
    }

    /// Takes note that tracked tables may have grown.
    pub fn tables_touched(&mut self) {
        self.renew_at = self.renew_at.min(self.renewed + RENEW_AFTER);
    }

    /// Takes a step if it is time to. Returns the time until the next.
    pub fn run_due(&mut self) -> Result<Duration> {
        let begun = Instant::now();
        if self.next_at() <= begun {
            if self.renew_at <= begun {
                let is_done = chore(WHAT, || watch::renew(&mut self.watches))?.is_some();
                self.renewed = begun + begun.elapsed() * 100;
                self.renew_at = begun + if is_done { RENEW_EVERY } else { RENEW_AFTER };
            } else if let Some(watch) = self.watches.iter_mut().min_by_key(|watch| watch.due_at())
                && chore(WHAT, || watch.step())?.is_none()
            {
                watch.failed();
            }
            self.rested = Instant::now() + Timer::rest(begun.elapsed(), REST);
        }
        Ok(self.next_at().saturating_duration_since(Instant::now()))
    }

    fn next_at(&self) -> Instant {
        self.watches.iter().map(Watch::due_at).fold(self.renew_at, Instant::min).max(self.rested)
    }
}

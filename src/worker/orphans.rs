//! Schedule for the [watches](crate::tracking::conflicts::orphans::watch) of large tables.

use crate::error::Result;
use crate::state::shared::DatabaseSlot;
use crate::tracking::conflicts::orphans::watch::{self, Watch};
use crate::worker::chore::chore;
use crate::worker::pass::{Chore, Pass};
use std::time::{Duration, Instant};

const WHAT: &str = "look for orphans";
/// Time between new events and their check, so that a busy site checks many at once.
const SOON: Duration = Duration::from_secs(1);
/// Pause between two looks for large tables after events, and without any.
const RENEW_AFTER: Duration = Duration::from_secs(5);
const RENEW_EVERY: Duration = Duration::from_secs(600);

pub struct Orphans {
    watches: Vec<Watch>,
    renew_at: Instant,
    renewed: Instant,
}

impl Orphans {
    pub fn new(now: Instant) -> Orphans {
        Orphans { watches: Vec::new(), renew_at: now + SOON, renewed: now }
    }
}

impl Chore for Orphans {
    fn news(&mut self, pass: &Pass) -> Result<()> {
        self.watches.iter_mut().for_each(|watch| watch.news(pass.now + SOON, pass.streams()));
        // Tables may have grown.
        if !pass.touched.streams.is_empty() {
            self.renew_at = self.renew_at.min(self.renewed + RENEW_AFTER);
        }
        Ok(())
    }

    fn next_at(&self, _: &DatabaseSlot) -> Option<Instant> {
        Some(self.watches.iter().map(Watch::due_at).fold(self.renew_at, Instant::min))
    }

    fn run(&mut self, pass: &mut Pass) -> Result<()> {
        let begun = pass.now;
        if self.renew_at <= begun {
            let is_done = chore(WHAT, || watch::renew(&mut self.watches))?.is_some();
            self.renewed = begun + begun.elapsed() * 100;
            self.renew_at = begun + if is_done { RENEW_EVERY } else { RENEW_AFTER };
        } else if let Some(watch) = self.watches.iter_mut().min_by_key(|watch| watch.due_at())
            && chore(WHAT, || watch.step())?.is_none()
        {
            watch.failed();
        }
        Ok(())
    }

    fn rest(&self) -> u32 {
        9
    }
}

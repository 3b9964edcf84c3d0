//! Asks idle sessions for a sign of life, so that a quiet peer can be told from one that has frozen.
//!
//! No message of its own is needed: a site that hears of news pulls, and a site that is pulled from answers.

use crate::catalog;
use crate::error::Result;
use crate::state::shared::DatabaseSlot;
use crate::worker::chore::chore;
use crate::worker::pass::{Chore, Pass};
use gundb_core::report::{PROBE_EVERY_MS, probe_after_ms};
use std::time::{Duration, Instant};

/// Longest pause between two looks at the sessions.
const PAUSE_MAX_MS: u64 = 120_000;

pub struct Probes {
    look_at: Instant,
}

impl Probes {
    pub fn new(now: Instant) -> Probes {
        Probes { look_at: now }
    }
}

impl Chore for Probes {
    fn news(&mut self, pass: &Pass) -> Result<()> {
        if pass.are_peers_changed {
            self.look_at = pass.now;
        }
        Ok(())
    }

    fn next_at(&self, _: &DatabaseSlot) -> Option<Instant> {
        Some(self.look_at)
    }

    /// Asks the peers that have been quiet for too long.
    fn run(&mut self, pass: &mut Pass) -> Result<()> {
        let found = chore("look for quiet sessions", || match catalog::Feature::Contacts.is_installed() {
            true => Ok((catalog::open_sessions()?, catalog::shortest_expected_ms()?)),
            false => Ok((Vec::new(), None)),
        })?;
        // After a failure, look again soon.
        let (sessions, shortest_ms) = found.unwrap_or((Vec::new(), Some(0)));
        for session in sessions.iter().filter(|session| session.silence_ms > probe_after_ms(session.expected_ms)) {
            match &session.dialled {
                Some(name) => pass.peers.probe(name),
                None => pass.notices.add(c""),
            }
        }
        let pause = Duration::from_millis(probe_after_ms(shortest_ms).clamp(PROBE_EVERY_MS, PAUSE_MAX_MS));
        self.look_at = pass.now + pause;
        Ok(())
    }
}

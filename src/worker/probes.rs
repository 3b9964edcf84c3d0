//! Asks idle sessions for a sign of life, so that a quiet peer can be told from one that has frozen.
//!
//! No message of its own is needed: a site that hears of news pulls, and a site that is pulled from answers.

use crate::catalog;
use crate::error::Result;
use crate::worker::chore::chore;
use crate::worker::notices::Notices;
use crate::worker::peers::Peers;
use gundb_core::report::{PROBE_EVERY_MS, probe_after_ms};
use std::time::{Duration, Instant};

/// Longest pause between two looks at the sessions.
const PAUSE_MAX_MS: u64 = 120_000;

#[derive(Default)]
pub struct Probes {
    /// Time of the next look, and the generation of the peer configuration for which it was chosen.
    next: Option<(Instant, u32)>,
}

impl Probes {
    /// Asks the peers that have been quiet for too long, if it is time to look. Returns the time until the next look.
    pub fn run_due(&mut self, generation: u32, peers: &mut Peers, notices: &mut Notices) -> Result<Duration> {
        let now = Instant::now();
        if let Some((at, _)) = self.next.filter(|(at, seen)| now < *at && *seen == generation) {
            return Ok(at - now);
        }
        let found = chore("look for quiet sessions", || match catalog::Feature::Contacts.is_installed() {
            true => Ok((catalog::open_sessions()?, catalog::shortest_expected_ms()?)),
            false => Ok((Vec::new(), None)),
        })?;
        // After a failure, look again soon.
        let (sessions, shortest_ms) = found.unwrap_or((Vec::new(), Some(0)));
        for session in sessions.iter().filter(|session| session.silence_ms > probe_after_ms(session.expected_ms)) {
            match &session.dialled {
                Some(name) => peers.probe(name),
                None => notices.add(c""),
            }
        }
        let pause = Duration::from_millis(probe_after_ms(shortest_ms).clamp(PROBE_EVERY_MS, PAUSE_MAX_MS));
        self.next = Some((now + pause, generation));
        Ok(pause)
    }
}

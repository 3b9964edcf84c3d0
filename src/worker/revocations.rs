//! The worker's duties for keys and revocations: tells sessions and other sites of them, and reverts the late events of
//! the sites that this one has revoked.
//!
//! Must hold: sessions learn of a revocation at once. Reviewing late events takes at most a twentieth of the worker's
//! time while there are none.

use crate::catalog;
use crate::error::Result;
use crate::replication::keyring;
use crate::state::place::{Standing, standing};
use crate::state::shared;
use crate::worker::chore::chore;
use gundb_core::sync::filter::SYSTEM_STREAM;
use gundb_trust::{Keyring, late, revocation};
use std::time::{Duration, Instant};

/// Minimum pause between two reviews because of new events.
const PAUSE_MIN: Duration = Duration::from_millis(200);
/// Pause after a failure, and while the site cannot append.
const RETRY: Duration = Duration::from_secs(3);

pub struct Revocations {
    /// Time at which the definitions must be read.
    look: Option<Instant>,
    /// Number of admissions and revocations at the last look.
    definitions: usize,
    /// True if this site has revoked another.
    has_revoked: bool,
    review: Option<Instant>,
    /// Earliest time of a review because of news.
    rested: Instant,
}

impl Revocations {
    pub fn new(now: Instant) -> Revocations {
        Revocations { look: Some(now), definitions: 0, has_revoked: false, review: None, rested: now }
    }

    pub fn news(&mut self, now: Instant, streams: &[String]) {
        if streams.iter().any(|name| name == SYSTEM_STREAM) {
            self.look = Some(now);
        }
        if self.has_revoked && !streams.is_empty() {
            self.review.get_or_insert(self.rested);
        }
    }

    /// Does the work that is due. Returns the time until there is more.
    pub fn run_due(&mut self, mine: &shared::Database) -> Result<Option<Duration>> {
        for (site, key) in mine.take_refused_keys().into_iter() {
            chore("note a refused key", || keyring::decide(|keys| gundb_trust::refused_key(keys, site, key)))?;
        }
        let now = Instant::now();
        if self.look.is_some_and(|due| due <= now) {
            let is_done = chore("read revocations", || self.look(mine))? == Some(true);
            (self.look, self.review) =
                ((!is_done).then_some(now + RETRY), (is_done && self.has_revoked).then_some(now));
        }
        if self.review.is_some_and(|due| due <= now) {
            self.review = review()?.map(|pause| Instant::now() + pause);
            self.rested = Instant::now() + (now.elapsed() * 20).clamp(PAUSE_MIN, RETRY);
        }
        Ok(self.look.into_iter().chain(self.review).min().map(|due| due.saturating_duration_since(Instant::now())))
    }

    /// Returns false if something must wait until the site can append.
    fn look(&mut self, mine: &shared::Database) -> Result<bool> {
        if catalog::find_extension()?.is_none() || !catalog::keeps_keys()? {
            return Ok(true);
        }
        let definitions = keyring::read(|keys| keys.definitions())?.len();
        if core::mem::replace(&mut self.definitions, definitions) != definitions {
            mine.peers_changed();
        }
        self.has_revoked = false;
        if definitions == 0 {
            return Ok(true);
        }
        if catalog::is_being_restored()? || standing()? != Standing::Settled {
            return Ok(false);
        }
        self.has_revoked = keyring::read(late::needs_review)?;
        keyring::decide(revocation::acknowledge).map(|()| true)
    }
}

/// Reviews late events. Returns the pause before the next review, if work is left.
fn review() -> Result<Option<Duration>> {
    let Some(groups) = chore("review the events of revoked sites", || keyring::read(late::review))? else {
        return Ok(Some(RETRY));
    };
    let mut pause = (!groups.is_empty()).then_some(RETRY);
    for changes in groups {
        if chore("revert the events of a revoked site", || keyring::apply(changes))?.is_some() {
            pause = Some(Duration::ZERO);
        }
    }
    Ok(pause)
}

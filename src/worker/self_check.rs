//! Schedule for the [self-check](crate::self_check).

use crate::error::Result;
use crate::self_check::results;
use crate::self_check::walk::{LISTED_MAX, Progress, Walk};
use crate::settings;
use crate::state::shared::DatabaseSlot;
use crate::worker::chore::chore;
use crate::worker::pass::{Chore, Pass};
use gundb_core::self_check::{FIRST_LOOK_MS, LOOK_EVERY_MS, REST};
use pgrx::pg_sys::Oid;
use std::time::{Duration, Instant};

/// Time after which rows that differed are compared again.
const CONFIRM_AFTER_MS: u64 = 60_000;

pub struct SelfCheck {
    /// Beginning and length of the present pause, which a shorter `gundb.self_check_interval` cuts short.
    since: Instant,
    pause_ms: u64,
    due: Vec<Oid>,
    walk: Option<(Oid, Walk)>,
}

impl SelfCheck {
    pub fn new(now: Instant) -> SelfCheck {
        SelfCheck { since: now, pause_ms: FIRST_LOOK_MS, due: Vec::new(), walk: None }
    }

    /// Returns the pause that follows. A walk that fails stays due, and begins again after the next look.
    fn step(&mut self) -> Result<u64> {
        let next = || self.due.pop().map(|relation| (relation, Walk::new(relation, LISTED_MAX)));
        if let Some((relation, mut walk)) = self.walk.take().or_else(next) {
            let step = || if results::is_restoring()? { Ok(Progress::Gone) } else { walk.step() };
            let progress = chore(&format!("check the table or view with OID {}", relation.to_u32()), step)?;
            if let Some(progress @ (Progress::Going | Progress::Suspects(_))) = progress {
                self.walk = Some((relation, walk));
                return Ok(if matches!(progress, Progress::Going) { 0 } else { CONFIRM_AFTER_MS });
            }
        } else {
            self.due = chore("look for tables and views to check", results::due)?.unwrap_or_default();
        }
        Ok(if self.due.is_empty() { LOOK_EVERY_MS } else { 0 })
    }
}

impl Chore for SelfCheck {
    fn next_at(&self, _: &DatabaseSlot) -> Option<Instant> {
        Some(self.since + Duration::from_millis(self.pause_ms.min(settings::self_check_interval_ms())))
    }

    fn run(&mut self, _: &mut Pass) -> Result<()> {
        self.pause_ms = self.step()?;
        self.since = Instant::now();
        Ok(())
    }

    fn rest(&self) -> u32 {
        REST
    }
}

//! The worker's duties for the sites that dial this one. Their backends run only when they are called.

use crate::catalog;
use crate::error::Result;
use crate::log::run;
use crate::pg::activity;
use crate::replication::store::DatabaseStore;
use crate::state::listeners::{self, Audience};
use crate::state::shared::DatabaseSlot;
use crate::worker::chore::chore;
use crate::worker::pass::{Chore, Pass};
use gundb_replication::reports::{AT_REST_MS, EVERY_MS, Reporter};
use std::time::{Duration, Instant};

/// Pause between two looks at shared memory.
const PAUSE: Duration = Duration::from_millis(EVERY_MS / 2);

pub struct Callers {
    due: Instant,
    /// Time at which this site's report is made next, to see whether it has changed.
    report_due: Instant,
}

impl Callers {
    pub fn new(now: Instant) -> Callers {
        Callers { due: now, report_due: now }
    }

    /// Tells the callers if a report has changed, so that they need not keep asking.
    fn announce_reports(&mut self, mine: &DatabaseSlot, now: Instant) -> Result<()> {
        if self.report_due <= now {
            chore("make a report", || DatabaseStore::default().own_report())?;
            // A hub of hundreds spends at most a hundredth of its time on this.
            self.report_due = now + (now.elapsed() * 100).clamp(2 * PAUSE, Duration::from_millis(AT_REST_MS));
        }
        let have_news = core::mem::take(&mut mine.callers.lock().have_news);
        if have_news {
            listeners::wake(&Audience::Reports);
        }
        Ok(())
    }
}

impl Chore for Callers {
    fn next_at(&self, mine: &DatabaseSlot) -> Option<Instant> {
        mine.callers.lock().exist.then_some(self.due)
    }

    fn run(&mut self, pass: &mut Pass) -> Result<()> {
        let asked_ms = pass.mine.callers.lock().asked_ms;
        if asked_ms.is_some_and(|asked_ms| run::now_ms().abs_diff(asked_ms) < 4 * AT_REST_MS) {
            self.announce_reports(pass.mine, pass.now)?;
        }
        if activity::is_server_stopping() {
            chore("end the sessions of peers", catalog::terminate_last_callers)?;
        }
        self.due = pass.now + PAUSE;
        Ok(())
    }
}

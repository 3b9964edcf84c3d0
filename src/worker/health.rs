//! The process that runs the costly health checks of a large site, shortly before a report would. Events would wait
//! for them in the worker or in a session.
//!
//! Unsafe: background workers.

use crate::error::Result;
use crate::replication::alerts;
use crate::state::shared::DatabaseSlot;
use crate::worker::child::{self, Child};
use crate::worker::chore::chore;
use crate::worker::pass::{Chore, Pass};
use pgrx::pg_sys::{Datum, Oid};
use std::time::{Duration, Instant};

/// Time by which the process is ahead of the reports.
const LEAD: Duration = Duration::from_secs(1);

pub struct HealthChecks {
    look_at: Instant,
    checker: Option<Child>,
}

impl HealthChecks {
    pub fn new(now: Instant) -> HealthChecks {
        HealthChecks { look_at: now, checker: None }
    }
}

impl Chore for HealthChecks {
    fn next_at(&self, mine: &DatabaseSlot) -> Option<Instant> {
        alerts::are_slow_checks_wanted(mine).then_some(self.look_at)
    }

    fn run(&mut self, pass: &mut Pass) -> Result<()> {
        self.checker.take_if(|checker| !checker.is_running() && checker.begun.elapsed() > LEAD);
        if self.checker.is_none() && alerts::are_all_checks_due(LEAD) {
            self.checker = Child::start("gundb health", "gundb_health_main", Oid::INVALID);
        }
        self.look_at = pass.now + LEAD / 2;
        Ok(())
    }
}

/// The main function of that process.
///
/// # Safety
/// Called by PostgreSQL in a background worker, with the database's oid.
#[pgrx::pg_guard]
#[unsafe(no_mangle)]
pub unsafe extern "C-unwind" fn gundb_health_main(arg: Datum) {
    // SAFETY: in a background worker, before anything else.
    unsafe { child::run(arg, || chore("check health for reports", alerts::renew).map(drop)) }
}

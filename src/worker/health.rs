//! The process that runs the costly health checks of a large site, shortly before a report would. Events would wait
//! for them in the worker or in a session.
//!
//! Unsafe: background workers.

use crate::error::Result;
use crate::replication::alerts;
use crate::worker::child::{self, Child};
use crate::worker::chore::chore;
use pgrx::pg_sys::{Datum, Oid};
use std::time::Duration;

/// Time by which the process is ahead of the reports.
const LEAD: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct HealthChecks(Option<Child>);

impl HealthChecks {
    /// Starts the process if it is time to. Returns the time until the next look.
    pub fn run_due(&mut self) -> Result<Option<Duration>> {
        self.0.take_if(|checker| !checker.is_running() && checker.begun.elapsed() > LEAD);
        let Some(are_due) = alerts::are_slow_checks_due(LEAD)? else { return Ok(None) };
        if are_due && self.0.is_none() {
            self.0 = Child::start("gundb health", "gundb_health_main", Oid::INVALID);
        }
        Ok(Some(LEAD / 2))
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

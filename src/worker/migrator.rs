//! The process that runs one [job](crate::migration::job). Each job gets a new one, so no step leaves anything behind
//! in the session of the next.
//!
//! Unsafe: background workers.

use crate::catalog::{self, SchemaNote};
use crate::error::Result;
use crate::migration::job::Attempt;
use crate::migration::plan::{Duty, Job, Plan};
use crate::pg::{activity, boundary, guc};
use crate::replication;
use crate::tracking::declare::upkeep;
use crate::tracking::table;
use crate::worker::chore::log_failure;
use crate::worker::transaction::{TransactionError, transaction};
use crate::worker::{child, event_loop};
use pgrx::pg_sys::{Datum, Oid};
use std::ffi::CString;

/// The main function of that process.
///
/// # Safety
/// Called by PostgreSQL in a background worker that was started as a [`child::Child`].
#[pgrx::pg_guard]
#[unsafe(no_mangle)]
pub unsafe extern "C-unwind" fn gundb_migration_main(arg: Datum) {
    // SAFETY: in a background worker, before anything else.
    unsafe {
        boundary::entry(|| {
            event_loop::exit_on_signal();
            run(child::connect(arg))
        })
    }
}

fn run(role: Oid) -> Result<()> {
    replication::settings::pin_settings();
    guc::set_for_session(c"lock_timeout", c"2s");
    guc::set_for_session(c"gundb.share_ddl", c"off");
    let job = match transaction(|| Plan::read()?.duty())? {
        Duty::Run(job) if job.owner == role => job,
        _ => return Ok(()),
    };
    let mut attempt = Attempt::default();
    let outcome = match &job.entry {
        Some(entry) => transaction(|| attempt.run(&job, entry)),
        None => track(&mut attempt, &job),
    };
    let Err(TransactionError { sqlstate, message }) = outcome else { return Ok(()) };
    log_failure("follow the schema", &sqlstate, &message)?;
    Ok(transaction(|| attempt.failure(&job, &sqlstate).write())?)
}

fn track(attempt: &mut Attempt, job: &Job) -> core::result::Result<(), TransactionError> {
    let tables = transaction(catalog::tracked_tables)?;
    for (number, (table, name)) in (1..).zip(&tables) {
        let shown = format!("gundb: rows of table {number} of {}: {name}", tables.len());
        activity::report_active(&CString::new(shown).unwrap_or_default());
        // The worker tries a table again that cannot join now, and health tells of it.
        let _ =
            transaction(|| table::find(*table)?.filter(|it| it.is_blank()).map_or(Ok(()), |_| upkeep::finish(*table)));
    }
    transaction(|| attempt.track(job))
}

//! Keeps a restored site from giving out the keys again that it gave out after its backup.
//!
//! Must hold: no row is inserted with a key that was drawn before the sequences skipped ahead. The worker makes them
//! skip when it starts; an INSERT that comes earlier does so itself, and fails once.
//!
//! Unsafe: reads PostgreSQL's clock.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::log::run;
use crate::pg::attempt::{AttemptError, LockTimeout, attempt};
use crate::pg::{advisory, spi};
use crate::state::place::{Standing, standing};
use crate::state::shared;
use crate::tracking::keys;
use crate::tracking::options::ranges;
use crate::tracking::table::{self, Tracked};
use pgrx::pg_sys::{self, Oid};
use std::cell::RefCell;
use std::collections::HashSet;

thread_local! {
    /// Tables without shared sequences, each with the run in which that was found.
    static UNSHARED: RefCell<HashSet<(Oid, u64)>> = RefCell::default();
}

/// Makes the shared sequences skip ahead. Leaves out the tables that are `done`, and adds to them. Returns false if
/// one has stayed locked for longer than `patience`.
pub fn skip_keys(done: &mut Vec<Oid>, patience: LockTimeout) -> Result<bool> {
    let (mut tables, mut failures) = (catalog::tracked_tables()?, Vec::new());
    tables.retain(|(table, _)| !done.contains(table));
    for (table, _) in tables {
        let skip = || {
            catalog::lock(table, pg_sys::AccessShareLock)?;
            table::find(table)?.map_or(Ok(()), |tracked| keys::skip_ahead(&tracked))
        };
        match attempt(patience, skip)? {
            Ok(()) => done.push(table),
            Err(why) => failures.push(why),
        }
    }
    failures.extend(attempt(patience, || ranges::skip_ahead(done))?.err());
    if failures.is_empty() {
        let database = shared::database()?;
        // SAFETY: reads the clock.
        database.set_keys_fresh(database.running().run, unsafe { pg_sys::GetCurrentTimestamp() });
    }
    Ok(!failures.iter().any(AttemptError::is_of_lock))
}

/// Raises an error if the key of a row that is being inserted may have been given out before.
pub fn refuse_used_key(tracked: &Tracked) -> Result<()> {
    let database = shared::database()?;
    // SAFETY: reads a variable of this process.
    let began = unsafe { pg_sys::GetCurrentTransactionStartTimestamp() };
    // A time in the future means that the clock was set back, which must not keep the site from writing.
    // SAFETY: reads the clock.
    let is_earlier = |since| since < began || since > unsafe { pg_sys::GetCurrentTimestamp() };
    let is_fresh = |run| database.keys_fresh_since(run).is_some_and(is_earlier);
    let current = database.running().run;
    if is_fresh(current) || UNSHARED.with_borrow(|all| all.contains(&(tracked.table, current))) {
        return Ok(());
    }
    spi::with_latest_snapshot(|| {
        let run = run::open()?.1.run;
        if standing()? == Standing::Settled {
            database.set_keys_fresh(run, 0);
        }
        if is_fresh(run) {
            return Ok(());
        }
        if tracked.options().sequences.is_none() && !spi::as_table_owner(tracked.table, || keys::are_shared(tracked))? {
            UNSHARED.with_borrow_mut(|all| all.insert((tracked.table, run)));
            return Ok(());
        }
        advisory::lock_name("gundb keys", "")?;
        if database.keys_fresh_since(run).is_none() {
            // Sequences keep their positions when the transaction is rolled back.
            skip_keys(&mut Vec::new(), LockTimeout::Session)?;
        }
        Err(Error::new(state::SERIALIZATION, "the new row's key may have been used before this database was restored")
            .detail("The sequences of shared tables have skipped ahead since the transaction began.")
            .hint("Run the transaction again.")
            .into())
    })
}

//! Keeps a restored site from giving out the keys again that it gave out after its backup.
//!
//! Must hold: no row is inserted with a key that was drawn before the sequences skipped ahead. The worker makes them
//! skip when it starts; an INSERT that comes earlier does so itself, and fails once. They skip once in each
//! place, whoever asks.
//!
//! Unsafe: reads PostgreSQL's clock.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::log::place::{Standing, here, standing};
use crate::log::run;
use crate::pg::attempt::{AttemptError, LockTimeout, attempt};
use crate::pg::{advisory, spi};
use crate::state::shared;
use crate::tracking::keys::{own_keys, ranges};
use crate::tracking::table::{self, Tracked};
use gundb_core::copy_detection::Location;
use pgrx::pg_sys::{self, Oid};
use std::cell::RefCell;
use std::collections::HashSet;

/// Name of the note of the place in which the sequences have last skipped ahead.
const SKIPPED_AT: &str = "keys skipped";

thread_local! {
    /// A run, with the tables and sequences that this process has made skip in it. A lock may have stopped the rest.
    static SKIPPED: RefCell<Option<(u64, Vec<Oid>)>> = const { RefCell::new(None) };
    /// Tables without shared sequences, each with the run in which that was found.
    static UNSHARED: RefCell<HashSet<(Oid, u64)>> = RefCell::default();
}

/// Makes the shared sequences skip ahead, unless they have in this place. Returns false if a lock has lasted longer
/// than `patience`.
pub fn skip_keys(patience: LockTimeout) -> Result<bool> {
    if catalog::tracked_tables()?.is_empty() {
        return Ok(true);
    }
    let (database, running) = run::open()?;
    if matches!(patience, LockTimeout::Session) {
        advisory::lock_name("gundb keys", "")?;
    } else if !advisory::try_lock_name("gundb keys", "") {
        return Ok(false);
    }
    let has_skipped = has_skipped_here()?;
    let failures = if has_skipped || database.keys_fresh_since(running.run).is_some() {
        Vec::new()
    } else {
        skip_all(running.run, patience)?
    };
    if failures.is_empty() {
        // SAFETY: reads the clock.
        database.set_keys_fresh(running.run, if has_skipped { 0 } else { unsafe { pg_sys::GetCurrentTimestamp() } });
        if !has_skipped && catalog::Feature::Keys.is_installed() {
            catalog::set_trust_note(SKIPPED_AT, Some(&place_as_note()))?;
        }
    }
    Ok(!failures.iter().any(AttemptError::is_of_lock))
}

/// Runs when the database is settled. A dump would carry the note, and may be restored in the same place.
pub fn end_skipping() -> Result<()> {
    if catalog::Feature::Keys.is_installed() { catalog::set_trust_note(SKIPPED_AT, None) } else { Ok(()) }
}

fn place_as_note() -> String {
    let Location { system, timeline, database, directory, host } = here();
    let [directory, host] = [directory, host].map(Option::unwrap_or_default);
    serde_json::Value::from(format!("{system}/{timeline}/{database}/{directory}/{host}")).to_string()
}

/// Returns true if the sequences have skipped here before, as before a restart.
fn has_skipped_here() -> Result<bool> {
    Ok(catalog::Feature::Keys.is_installed() && catalog::trust_note(SKIPPED_AT)? == Some(place_as_note()))
}

/// Makes each sequence skip that has not done so in this process. Returns the failures.
fn skip_all(run: u64, patience: LockTimeout) -> Result<Vec<AttemptError>> {
    let mut done = SKIPPED.take().filter(|(of_run, _)| *of_run == run).map(|(_, done)| done).unwrap_or_default();
    let mut failures = Vec::new();
    for (table, _) in catalog::tracked_tables()? {
        if done.contains(&table) {
            continue;
        }
        let skip = || {
            catalog::lock(table, pg_sys::AccessShareLock)?;
            table::find(table)?.map_or(Ok(()), |tracked| own_keys::skip_ahead(&tracked, &mut done))
        };
        match attempt(patience, skip)? {
            Ok(()) => done.push(table),
            Err(why) => failures.push(why),
        }
    }
    failures.extend(attempt(patience, || ranges::skip_ahead(&mut done))?.err());
    SKIPPED.set(Some((run, done)));
    Ok(failures)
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
        if standing()? == Standing::Settled || has_skipped_here()? {
            database.set_keys_fresh(run, 0);
        }
        if is_fresh(run) {
            return Ok(());
        }
        if tracked.options().sequences.is_none()
            && !spi::as_table_owner(tracked.table, || own_keys::are_shared(tracked))?
        {
            UNSHARED.with_borrow_mut(|all| all.insert((tracked.table, run)));
            return Ok(());
        }
        // Sequences keep their positions when the transaction is rolled back.
        skip_keys(LockTimeout::Session)?;
        Err(Error::new(state::SERIALIZATION, "the new row's key may have been used before this database was restored")
            .detail("The sequences of shared tables have skipped ahead since the transaction began.")
            .hint("Run the transaction again.")
            .into())
    })
}

//! The worker's duties for tracked tables: late rows, blocks of keys, and their [upkeep](crate::tracking::upkeep).
//!
//! Must hold: each table has its own transaction, and its failure is reported and stops nothing else.

use crate::catalog;
use crate::error::{Result, state};
use crate::pg::attempt::LockTimeout;
use crate::pg::subtransaction;
use crate::state::place::{Standing, standing};
use crate::tracking::upkeep::{self, Left, Rewrite};
use crate::tracking::{keys, merge, restored, table};
use crate::worker::chore::{chore, log_failure};
use crate::worker::transaction::transaction;
use gundb_core::sync::filter::SYSTEM_STREAM;
use pgrx::pg_sys::{self, Oid};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// Interval at which the sequences of tables with new events are checked.
const CHECK_EVERY: Duration = Duration::from_secs(1);

/// Tries the late rows that are due. Returns whether any are left.
pub fn retry_late_rows() -> Result<bool> {
    for table in transaction(catalog::late_tables)? {
        for_table(table, || merge::retry_due(table))?;
    }
    Ok(!transaction(catalog::late_tables)?.is_empty())
}

/// Schedule for the upkeep of tables and their sequences.
#[derive(Default)]
pub struct KeyBlocks {
    /// Streams with events since their last check. The system stream stands for all.
    streams: BTreeSet<String>,
    due: Option<Instant>,
    peers_generation: u32,
    /// The tables of a restored database whose sequences have skipped ahead.
    skipped: Vec<Oid>,
    /// Rewrites that are under way, by stream.
    rewrites: BTreeMap<String, Rewrite>,
}

impl KeyBlocks {
    pub fn news(&mut self, now: Instant, streams: &[String]) {
        self.streams.extend(streams.iter().cloned());
        if streams.iter().any(|name| name == SYSTEM_STREAM) {
            // A commit wakes the worker before it tells other sessions what it has invalidated.
            table::clear_cache();
            self.due = Some(now);
        } else if !streams.is_empty() {
            self.due.get_or_insert(now + CHECK_EVERY);
        }
    }

    /// Checks the sequences that are due. Returns the time until the next check.
    pub fn run_due(&mut self, peers_generation: u32) -> Result<Option<Duration>> {
        if core::mem::replace(&mut self.peers_generation, peers_generation) != peers_generation {
            self.news(Instant::now(), &[SYSTEM_STREAM.to_owned()]);
        }
        if self.due.is_some_and(|due| due <= Instant::now()) {
            let begun = Instant::now();
            // A rewrite takes half of the worker's time.
            let pause = if self.check()? { begun.elapsed() } else { CHECK_EVERY };
            self.due = (!self.streams.is_empty()).then(|| Instant::now() + pause);
        }
        Ok(self.due.map(|due| due.saturating_duration_since(Instant::now())))
    }

    /// Returns true if a rewrite can go on at once.
    fn check(&mut self) -> Result<bool> {
        let concerned = for_table(Oid::INVALID, || {
            let mut tables = catalog::tracked_tables()?;
            tables.retain(|(_, stream)| self.streams.contains(stream) || self.streams.contains(SYSTEM_STREAM));
            if tables.is_empty() {
                return Ok(Some((tables, None)));
            }
            if catalog::is_being_restored()? {
                return Ok(None);
            }
            if !catalog::has_peered()? && catalog::tracking_sites()?.len() < 2 {
                return Ok(Some((tables, None)));
            }
            let is_settled = standing()? == Standing::Settled;
            if !is_settled {
                restored::skip_keys(&mut self.skipped, LockTimeout::Short)?;
            }
            Ok(Some((tables, Some(is_settled))))
        })?;
        let Some((tables, may_give)) = concerned.flatten() else { return Ok(false) };
        self.streams.clear();
        let mut is_rewriting = false;
        for (table, stream) in tables {
            let rewrite = self.rewrites.get(&stream).cloned().unwrap_or_default();
            match for_table(table, || reporting(table, || maintain(table, rewrite, may_give)))?.flatten() {
                Some(Left::Nothing) => drop(self.rewrites.remove(&stream)),
                Some(Left::Rewrite(rest)) => {
                    is_rewriting = true;
                    self.rewrites.insert(stream.clone(), rest);
                    self.streams.insert(stream);
                }
                Some(Left::Waiting) | None => drop(self.streams.insert(stream)),
            }
        }
        Ok(is_rewriting)
    }
}

/// Takes a step in the upkeep of a table, and looks after its keys unless `may_give` is None.
fn maintain(table: Oid, rewrite: Rewrite, may_give: Option<bool>) -> Result<Left> {
    // SAFETY: conditional, so it never waits.
    if !unsafe { pg_sys::ConditionalLockRelationOid(table, pg_sys::AccessShareLock as i32) } {
        return Ok(Left::Waiting);
    }
    let Some(tracked) = table::find(table)? else { return Ok(Left::Nothing) };
    let are_keys_waiting = match may_give {
        Some(may_give) => !keys::try_lock(&tracked)? || keys::maintain(&tracked, keys::Turn::Worker { may_give })?,
        None => false,
    };
    Ok(match upkeep::step(&tracked, rewrite)? {
        Left::Nothing if are_keys_waiting => Left::Waiting,
        left => left,
    })
}

/// Runs `f`, and keeps its error for `gundb.health`, unless a lock has caused it. Returns None if `f` has failed.
fn reporting<T>(table: Oid, f: impl FnOnce() -> Result<T>) -> Result<Option<T>> {
    let failure = match subtransaction::attempt(f)? {
        Ok(value) => return catalog::set_table_failure(table, None).map(|()| Some(value)),
        Err(failure) => failure,
    };
    let is_passing = [state::LOCK_NOT_AVAILABLE, state::DEADLOCK, state::CANCELED];
    if is_passing.iter().any(|one| failure.sqlstate().as_bytes() == *one) || !catalog::notes_columns()? {
        return Err(failure);
    }
    let (sqlstate, message) = (failure.sqlstate(), failure.message());
    failure.free();
    if catalog::table_failure(table)?.as_ref() != Some(&message) {
        log_failure(&format!("maintain tracked table {}", catalog::quoted_table(table)?), &sqlstate, &message)?;
    }
    catalog::set_table_failure(table, Some(&message)).map(|()| None)
}

fn for_table<T>(table: Oid, f: impl FnOnce() -> Result<T>) -> Result<Option<T>> {
    chore(&format!("maintain the tracked table with OID {}", table.to_u32()), f)
}

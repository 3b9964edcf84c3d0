//! The worker's duties for tracked tables: late rows, and blocks of keys.
//!
//! Must hold: each table has its own transaction, and its failure is logged and stops nothing else.

use crate::catalog;
use crate::error::Result;
use crate::pg::attempt::LockTimeout;
use crate::state::place::{Standing, standing};
use crate::tracking::{keys, merge, restored, table};
use crate::worker::chore::chore;
use crate::worker::transaction::transaction;
use gundb_core::sync::filter::SYSTEM_STREAM;
use pgrx::pg_sys::{self, Oid};
use std::collections::BTreeSet;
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

/// Schedule for the upkeep of sequences.
#[derive(Default)]
pub struct KeyBlocks {
    /// Streams with events since their last check. The system stream stands for all.
    streams: BTreeSet<String>,
    due: Option<Instant>,
    peers_generation: u32,
    /// The tables of a restored database whose sequences have skipped ahead.
    skipped: Vec<Oid>,
}

impl KeyBlocks {
    pub fn news(&mut self, now: Instant, streams: &[String]) {
        self.streams.extend(streams.iter().cloned());
        if streams.iter().any(|name| name == SYSTEM_STREAM) {
            self.due = Some(now);
        } else if !streams.is_empty() {
            self.due.get_or_insert(now + CHECK_EVERY);
        }
    }

    /// Checks the sequences that are due. Returns the time until the next check.
    pub fn attend(&mut self, peers_generation: u32) -> Result<Option<Duration>> {
        if core::mem::replace(&mut self.peers_generation, peers_generation) != peers_generation {
            self.news(Instant::now(), &[SYSTEM_STREAM.to_owned()]);
        }
        if self.due.is_some_and(|due| due <= Instant::now()) {
            self.check()?;
            self.due = (!self.streams.is_empty()).then(|| Instant::now() + CHECK_EVERY);
        }
        Ok(self.due.map(|due| due.saturating_duration_since(Instant::now())))
    }

    fn check(&mut self) -> Result<()> {
        let concerned = for_table(Oid::INVALID, || {
            let mut tables = catalog::tracked_tables()?;
            tables.retain(|(_, stream)| self.streams.contains(stream) || self.streams.contains(SYSTEM_STREAM));
            if tables.is_empty() || !catalog::has_peered()? && catalog::tracking_sites()?.len() < 2 {
                return Ok(Some((Vec::new(), true)));
            }
            if catalog::is_being_restored()? {
                return Ok(None);
            }
            let is_settled = standing()? == Standing::Settled;
            if !is_settled {
                restored::skip_keys(&mut self.skipped, LockTimeout::Short)?;
            }
            Ok(Some((tables, is_settled)))
        })?;
        let Some((tables, may_give)) = concerned.flatten() else { return Ok(()) };
        self.streams.clear();
        for (table, stream) in tables {
            let is_waiting = for_table(table, || {
                // SAFETY: conditional, so it never waits.
                if !unsafe { pg_sys::ConditionalLockRelationOid(table, pg_sys::AccessShareLock as i32) } {
                    return Ok(true);
                }
                table::find(table)?
                    .map_or(Ok(false), |tracked| Ok(!keys::try_lock(&tracked)? || keys::maintain(&tracked, may_give)?))
            })?;
            self.streams.extend((is_waiting != Some(false)).then_some(stream));
        }
        Ok(())
    }
}

fn for_table<T>(table: Oid, f: impl FnOnce() -> Result<T>) -> Result<Option<T>> {
    chore(&format!("maintain the tracked table with OID {}", table.to_u32()), f)
}

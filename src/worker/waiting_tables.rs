//! Schedule for the tables that wait to be tracked.
//!
//! Must hold: each table has its own transaction, and the worker turns to its other duties between rounds.

use crate::catalog;
use crate::error::Result;
use crate::state::shared::DatabaseSlot;
use crate::tracking::declare::schema::waiting::{Refusals, in_order, try_to_track};
use crate::worker::chore::chore;
use crate::worker::pass::{Chore, Pass};
use pgrx::pg_sys::Oid;
use std::time::{Duration, Instant};

/// Time after which a round begins no further table.
const ROUND: Duration = Duration::from_secs(2);
/// Pause before tables that were locked are tried again.
const RETRY_AFTER: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct WaitingTables {
    /// Time at which all waiting tables are looked at again.
    due: Option<Instant>,
    /// Tables whose turn has not come since then; the next one is last.
    queue: Vec<Oid>,
    /// Beginning of the last round.
    begun: Option<Instant>,
    refusals: Refusals,
}

impl WaitingTables {
    fn retry_later(&mut self) {
        self.due.get_or_insert(Instant::now() + RETRY_AFTER);
    }
}

impl Chore for WaitingTables {
    /// Schedules a look after definitions, since they announce the tables of other sites.
    fn news(&mut self, pass: &Pass) -> Result<()> {
        if pass.has_definitions() || pass.are_peers_changed {
            self.due = Some(pass.now);
        }
        Ok(())
    }

    fn next_at(&self, _: &DatabaseSlot) -> Option<Instant> {
        if self.queue.is_empty() { self.due } else { self.begun }
    }

    fn run(&mut self, pass: &mut Pass) -> Result<()> {
        let started = *self.begun.insert(pass.now);
        if self.queue.is_empty() && self.due.take_if(|due| *due <= started).is_some() {
            match chore("list the tables that wait to be tracked", list)?.flatten() {
                Some(tables) => self.queue = tables.into_iter().rev().collect(),
                None => self.retry_later(),
            }
        }
        while started.elapsed() < ROUND
            && let Some(table) = self.queue.pop()
        {
            let what = format!("track the table with OID {}", table.to_u32());
            if chore(&what, || try_to_track(table, &mut self.refusals))? != Some(false) {
                self.retry_later();
            }
        }
        Ok(())
    }
}

/// Returns the waiting tables, or None while a restore has yet to give them their rows and keys.
fn list() -> Result<Option<Vec<Oid>>> {
    let tables = in_order()?;
    let is_restoring = !tables.is_empty() && (crate::log::restore::is_open() || catalog::is_being_restored()?);
    Ok((!is_restoring).then_some(tables))
}

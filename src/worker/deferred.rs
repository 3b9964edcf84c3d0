//! Deferred work: view updates for locked keys, waiting transactions of other sites, and streams without a table.
//!
//! Must hold: deferred work is done within a minute after the obstacle has gone, and checking for it takes at most half
//! of the worker's time.

use crate::error::{Failure, Result};
use crate::state::deferred::DeferredWork;
use crate::state::shared::DatabaseSlot;
use crate::tracking::declare::concerned_tables::Concerned;
use crate::worker::chore::chore;
use crate::worker::event_loop::uptime_ms;
use crate::worker::pass::{Chore, Pass};
use crate::worker::transaction::transaction;
use crate::worker::views::OutdatedViews;
use crate::{apply, catalog, replication, view};
use gundb_core::Clock;
use gundb_core::retry::RetrySchedule;
use std::time::{Duration, Instant};

/// Interval between checks while nothing happens; a locked key may have been released.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Delay between a commit and the next check for work that may have waited for it.
const AFTER_NEWS: Duration = Duration::from_millis(50);

pub struct Deferred {
    /// Time of the next check; none while nothing is deferred.
    next: Option<Instant>,
    /// Duration of the last check.
    took: Duration,
    /// Retries of transactions that tables have refused. A changed constraint, index or trigger sends no notification.
    refused: RetrySchedule,
    views: OutdatedViews,
    /// The definitions that have been looked at, and whether others have come since.
    definitions: Clock,
    has_definitions: bool,
}

impl Deferred {
    pub fn new(now: Instant) -> Deferred {
        Deferred {
            next: Some(now),
            took: Duration::ZERO,
            refused: RetrySchedule::default(),
            views: OutdatedViews::default(),
            definitions: Clock::new(),
            has_definitions: false,
        }
    }

    /// Tries each kind of work in a transaction of its own, to hold locks only briefly. Returns whether a table was
    /// created.
    fn look(&mut self, pass: &mut Pass) -> Result<bool> {
        let mine = pass.mine;
        if core::mem::take(&mut self.has_definitions) && self.read_definitions()? {
            let flag = mine.deferred(DeferredWork::MissingTables);
            flag.begin();
            flag.end();
        }
        // During a restore, streams may seem to lack tables that are yet to be restored.
        if may_be(mine) && transaction(catalog::is_being_restored)? {
            return Ok(false);
        }
        let mut is_table_made = false;
        let here = || Ok::<_, Failure>(transaction(|| Ok(catalog::Feature::Deliveries.is_installed()))?);
        mine.deferred(DeferredWork::MissingTables).check(|| {
            let created = transaction(replication::create_missing_tables)?;
            is_table_made = created.made;
            Ok(self.views.rebuild()? || created.lacking)
        })?;
        mine.deferred(DeferredWork::ViewUpdates).check(|| Ok(here()? && transaction(view::apply_all_deferred)?))?;
        mine.deferred(DeferredWork::StagedTransactions).check(|| Ok(here()? && self.retry_staged()?))?;
        mine.deferred(DeferredWork::TableRows).check(|| super::tables::retry_delayed_rows(&mut pass.touched))?;
        transaction(replication::open_kept)?;
        Ok(is_table_made)
    }

    /// Returns true if new definitions may give a stream its table, or outdate a view. The search goes through all
    /// streams, and a site that joins makes several definitions for each table.
    fn read_definitions(&mut self) -> Result<bool> {
        let may_matter = || {
            if self.definitions.is_empty() && catalog::is_being_restored()? {
                return Ok((true, Clock::new()));
            }
            let (new, held) = Concerned::since(&self.definitions)?;
            // The layout of a table can make the scopes of its origin count.
            let has_scopes = || Result::Ok(!new.streams.is_empty() && !catalog::scoped_tables(None)?.is_empty());
            Ok((new.is_everything || new.has_declarations || has_scopes()?, held))
        };
        let Some((does_matter, held)) = chore("read new definitions", may_matter)? else { return Ok(true) };
        self.definitions = held;
        Ok(does_matter)
    }

    /// Retries transactions that wait for other events, and, if due, those that tables have refused. Returns whether
    /// some still wait.
    fn retry_staged(&mut self) -> Result<bool> {
        let started_ms = uptime_ms();
        let is_refused_due = self.refused.is_due(started_ms);
        let left = transaction(|| apply::retry_due(is_refused_due))?;
        if is_refused_due {
            self.refused.tried(started_ms, uptime_ms(), left.is_refused);
        }
        Ok(left.is_any)
    }
}

impl Chore for Deferred {
    /// Schedules a check soon after a commit; at once after definitions, since events may be about to need a table.
    fn news(&mut self, pass: &Pass) -> Result<()> {
        // A peer may take other streams now. Views can also become outdated by an update of the extension.
        if pass.are_peers_changed || pass.commits.is_some_and(|commits| commits.is_anew) {
            self.definitions = Clock::new();
        }
        if pass.commits.is_none() {
            return Ok(());
        }
        let has_definitions = pass.has_definitions();
        self.has_definitions |= has_definitions;
        let pause = if has_definitions && self.took < AFTER_NEWS { Duration::ZERO } else { self.took.max(AFTER_NEWS) };
        let soon = pass.now + pause;
        self.next = Some(self.next.map_or(soon, |next| next.min(soon)));
        Ok(())
    }

    fn next_at(&self, _: &DatabaseSlot) -> Option<Instant> {
        self.next
    }

    fn run(&mut self, pass: &mut Pass) -> Result<()> {
        let is_table_made = self.look(pass)?;
        let ended = Instant::now();
        // A rebuild is no measure for the cost of the next check.
        self.took = (ended - pass.now).saturating_sub(core::mem::take(&mut self.views.took));
        // The next transaction that waited for a table may declare another stream, for which further transactions wait.
        let pause = if is_table_made { Duration::ZERO } else { self.took.max(LOOK_EVERY) };
        self.next = may_be(pass.mine).then_some(ended + pause);
        Ok(())
    }
}

/// Returns whether deferred work may exist.
fn may_be(mine: &DatabaseSlot) -> bool {
    DeferredWork::ALL.into_iter().any(|kind| mine.deferred(kind).may_exist())
}

//! The list of the worker's chores, and their turns.
//!
//! Must hold: a chore's `run` is short, since peers wait meanwhile. It hears the news of every pass, also while it rests.

use crate::error::Result;
use crate::state::shared::DatabaseSlot;
use crate::worker::notices::Notices;
use crate::worker::peers::Peers;
use crate::worker::{
    callers, deferred, epochs, health, migrations, orphans, probes, reviews, rules, self_check, tables, upkeep,
    waiting_tables,
};
use gundb_core::stream_name::SYSTEM_STREAM;
use gundb_site::Timer;
use std::time::Instant;

/// Work that the worker does beside exchanging events.
pub trait Chore {
    /// Takes note of the news of a pass, right before its turn.
    fn news(&mut self, _pass: &Pass) -> Result<()> {
        Ok(())
    }

    /// Returns the time of the next run, or None if only news can give it work.
    fn next_at(&self, mine: &DatabaseSlot) -> Option<Instant>;

    /// Takes a step. [`Pass::now`] is not before [`Chore::next_at`].
    fn run(&mut self, pass: &mut Pass) -> Result<()>;

    /// Returns how many times as long as a step the rest after it is.
    fn rest(&self) -> u32 {
        0
    }
}

/// One pass of the worker's loop.
pub struct Pass<'a> {
    pub mine: &'a DatabaseSlot,
    /// The beginning of the present chore's turn.
    pub now: Instant,
    /// The commits since the last pass, if this one has collected them.
    pub commits: Option<&'a Commits>,
    /// True in the first pass, and if the configuration of peers has changed.
    pub are_peers_changed: bool,
    /// Filled by the chores that write tracked tables, for those after them.
    pub touched: tables::Touched,
    pub peers: &'a mut Peers,
    pub notices: &'a mut Notices,
}

/// Commits since the worker last looked.
pub struct Commits {
    /// Streams that have new events.
    pub streams: Vec<String>,
    /// True if the worker has just started or the extension was created again. Then `streams` lists all streams.
    pub is_anew: bool,
    /// The backend to which a peer has pushed all these events, if it is only one.
    pub pushed_to: Option<i32>,
}

impl Pass<'_> {
    /// Returns the streams that have new events.
    pub fn streams(&self) -> &[String] {
        self.commits.map_or(&[], |commits| &commits.streams)
    }

    pub fn has_definitions(&self) -> bool {
        self.streams().iter().any(|name| name == SYSTEM_STREAM)
    }
}

/// All chores, each with the end of its rest.
pub struct Schedule(Vec<(Box<dyn Chore>, Instant)>);

impl Schedule {
    pub fn new(now: Instant) -> Schedule {
        // Steps of the schema make tables, and tables must be there before their rows and their checks.
        let chores: [Box<dyn Chore>; _] = [
            Box::new(migrations::Migrations::default()),
            Box::new(deferred::Deferred::new(now)),
            Box::new(waiting_tables::WaitingTables::default()),
            Box::new(tables::KeyBlocks::default()),
            Box::new(upkeep::Upkeep::new(now)),
            Box::new(epochs::Packing::new(now)),
            Box::new(reviews::Reviews::new(now)),
            Box::new(self_check::SelfCheck::new(now)),
            Box::new(rules::RuleChecks::new(now)),
            Box::new(orphans::Orphans::new(now)),
            Box::new(probes::Probes::new(now)),
            Box::new(callers::Callers::new(now)),
            Box::new(health::HealthChecks::new(now)),
        ];
        Schedule(chores.into_iter().map(|chore| (chore, now)).collect())
    }

    /// Gives each chore the news, and runs those that are due.
    pub fn run_due(&mut self, pass: &mut Pass) -> Result<()> {
        for (chore, rested) in &mut self.0 {
            chore.news(pass)?;
            if *rested <= pass.now && chore.next_at(pass.mine).is_some_and(|at| at <= pass.now) {
                chore.run(pass)?;
                let begun = core::mem::replace(&mut pass.now, Instant::now());
                *rested = pass.now + Timer::rest(pass.now - begun, chore.rest());
            }
        }
        Ok(())
    }

    /// Returns the time at which the next chore is due.
    pub fn next_at(&self, mine: &DatabaseSlot) -> Option<Instant> {
        self.0.iter().filter_map(|(chore, rested)| Some(chore.next_at(mine)?.max(*rested))).min()
    }
}

//! The list of the worker's chores, and their turns.

use crate::error::Result;
use crate::state::shared::DatabaseSlot;
use crate::worker::pass::{Chore, Pass};
use crate::worker::{
    callers, deferred, epochs, health, migrations, orphans, probes, reviews, rules, self_check, tables, upkeep,
    waiting_tables,
};
use gundb_site::Timer;
use std::time::Instant;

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
            pass.now = Instant::now();
            if *rested <= pass.now && chore.next_at(pass.mine).is_some_and(|at| at <= pass.now) {
                chore.run(pass)?;
                let took = pass.now.elapsed();
                pass.now += took;
                *rested = pass.now + Timer::rest(took, chore.rest());
            }
        }
        Ok(())
    }

    /// Returns the time at which the next chore is due.
    pub fn next_at(&self, mine: &DatabaseSlot) -> Option<Instant> {
        self.0.iter().filter_map(|(chore, rested)| Some(chore.next_at(mine)?.max(*rested))).min()
    }
}

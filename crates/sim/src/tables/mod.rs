//! A tracked table that users write at 3 to 7 sites, with so few keys and values that they often clash.
//!
//! Events travel as bundles between the engine's stores. Core computes patches and settlements; the table, its
//! constraints and its locks are a model of PostgreSQL's.
//!
//! Checks after each step: the table keeps its constraints, and each row that is not delayed is the fold of its events.
//! Checks at the end: no site writes any more, no row is delayed, and all sites have the same rows and conflicts.
//!
//! | file | contents |
//! |---|---|
//! | `schema.rs` | columns and constraints |
//! | `log.rs` | a site's events, and their exchange |
//! | `site.rs` | maintaining the table, settling clashes |
//! | `users.rs` | transactions, reverts, closing conflicts |

mod log;
pub(crate) mod schema;
mod site;
mod users;

use crate::random::Random;
use crate::{Counts, Failure};
use site::Site;

const STEPS_PER_SITE: usize = 50;
/// Rounds of exchanges within which the sites must come to rest.
const ROUNDS_MAX: usize = 50;
/// Maximum by which a wall clock is ahead. A step takes a millisecond.
const SKEW_MS_MAX: u64 = 40;
/// Share of the sites that run version 0.3.4.
const OLD_SITES_PERCENT: u64 = 10;
const RESTS: &str = "the sites come to rest";

/// A fault that is planted to see whether the checks catch it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Mutation {
    /// An update lacks the columns that a CHECK ties to the changed ones
    WrittenApart,
    /// A clash undoes the unique column without those tied to it
    UndoneApart,
}

/// Runs a seed. With `trace` it prints each event, and the site's table after each step.
pub fn run(seed: u64, mutation: Option<Mutation>, trace: bool) -> Result<Counts, Failure> {
    let mut random = Random::new(seed);
    let mut sites: Vec<_> = (0..random.between(3, 7)).map(|number| Site::new(number, mutation, trace)).collect();
    sites.iter_mut().for_each(|site| site.log.now_ms = random.between(1, SKEW_MS_MAX));
    sites.iter_mut().for_each(|site| site.renumbers = !random.percent(OLD_SITES_PERCENT));
    let mut counts = Counts { nodes: sites.len() as u64, ..Counts::default() };
    let exchange_percent = random.between(10, 50);
    let mut in_flight = Vec::new();
    for _ in 0..STEPS_PER_SITE * sites.len() {
        sites.iter_mut().for_each(|site| site.log.now_ms += 1);
        counts.simulated_ms += 1;
        let at = random.index(sites.len());
        if random.percent(exchange_percent) {
            let bundles = random.pick(&sites).log.export_for(&sites[at].log)?;
            in_flight.extend(bundles.into_iter().map(|bundle| (at, bundle)));
            // The other bundles come later, out of order, or never.
            for (_, bundle) in in_flight.extract_if(.., |(to, _)| *to == at && random.percent(70)) {
                sites[at].receive(&bundle)?;
            }
        } else {
            match random.below(20) {
                0 | 1 => sites[at].revert(&mut random)?,
                2 | 3 => sites[at].lock_or_unlock(&mut random)?,
                4..=8 => sites[at].settle()?,
                9 => sites[at].close_conflicts(&mut random)?,
                _ => sites[at].transact(&mut random)?,
            }
        }
        sites[at].check()?;
    }
    come_to_rest(&mut sites)?;
    for site in &sites {
        site.check_at_rest(&sites[0])?;
        counts.add(&site.log.counts);
    }
    Ok(counts)
}

/// Releases all locks, and passes events around a ring until no site has new ones.
fn come_to_rest(sites: &mut [Site]) -> Result<(), Failure> {
    sites.iter_mut().for_each(|site| site.locked.clear());
    for _ in 0..ROUNDS_MAX {
        let before = sites[0].log.clock.clone();
        for at in 0..sites.len() {
            for bundle in sites[(at + sites.len() - 1) % sites.len()].log.export_for(&sites[at].log)? {
                sites[at].receive(&bundle)?;
            }
        }
        for site in sites.iter_mut() {
            site.settle()?;
            site.check()?;
        }
        if sites.iter().all(|site| site.log.clock == before) {
            return Ok(());
        }
    }
    Err(Failure::new(RESTS, format!("they still write after {ROUNDS_MAX} rounds")))
}

//! Schedule for packing epochs. Runs with enough rows to fill whole blocks are packed often, those with few rows
//! rarely. Old epochs are thinned along with the latter.

use crate::catalog;
use crate::error::Result;
use crate::log::{epoch, run};
use crate::state::shared::DatabaseSlot;
use crate::worker::chore::chore;
use crate::worker::pass::{Chore, Pass};
use gundb_core::Hlc;
use gundb_core::epochs::hourly_before;
use std::time::{Duration, Instant};

/// Intervals between searches for runs with many rows, and for runs with at least some.
const EVERY: Duration = Duration::from_secs(60);
const SELDOM: Duration = Duration::from_secs(3_600);
/// Minimum rows of a run for the frequent search and for the rare one.
const MANY: i64 = 256;
const SOME: i64 = 16;

/// Times of the next searches.
pub struct Packing {
    at: Instant,
    some_at: Instant,
}

impl Packing {
    pub fn new(now: Instant) -> Packing {
        Packing { at: now, some_at: now }
    }
}

impl Chore for Packing {
    fn next_at(&self, _: &DatabaseSlot) -> Option<Instant> {
        Some(self.at)
    }

    /// A large backlog takes at most a fifth of the time, as after an update from a release that packed nothing.
    fn rest(&self) -> u32 {
        4
    }

    fn run(&mut self, pass: &mut Pass) -> Result<()> {
        let begun = pass.now;
        let is_seldom = self.some_at <= begun;
        let rows_min = if is_seldom { SOME } else { MANY };
        let hourly_before = Hlc::new(hourly_before(run::now_ms()), 0).unwrap_or(Hlc::MIN);
        let packed = chore("compact stored clocks", || match catalog::find_extension()? {
            Some(_) => Ok(epoch::pack(rows_min)? || is_seldom && epoch::thin(hourly_before)?),
            None => Ok(false),
        })?;
        match packed {
            Some(true) => {}
            Some(false) => {
                self.at = begun + EVERY;
                if is_seldom {
                    self.some_at = begun + SELDOM;
                }
            }
            None => self.at = begun + EVERY,
        }
        Ok(())
    }
}

//! The table `gundb.epoch_baseline`: whole clocks that blocks of epochs share.
//!
//! Must hold: a baseline is added with the first block that needs it, under the lock on blocks, and never changes.

use crate::catalog::extension;
use crate::catalog::query::Query;
use crate::error::{Failure, Result, internal};
use crate::pg::datum;
use crate::pg::spi::{Mode, Row, arg};
use gundb_core::Clock;
use gundb_core::epochs::Baselines;

/// The table, for the extension's owner.
pub(in crate::catalog) struct BaselineTable;

impl BaselineTable {
    /// Returns the baseline of a block that was read in this mode.
    pub fn get(id: u64, mode: Mode) -> Result<Clock> {
        let found = select("SELECT id, clock FROM gundb.epoch_baseline WHERE id = $1 LIMIT 1", id, mode)?.pop();
        found.map(|(_, clock)| clock).ok_or_else(|| internal(format!("gundb.epoch_baseline lacks baseline {id}")))
    }
}

impl Baselines for BaselineTable {
    type Error = Failure;

    fn around(&self, id: u64) -> Result<Vec<(u64, Clock)>> {
        let statement = "(SELECT id, clock FROM gundb.epoch_baseline WHERE id <= $1 ORDER BY id DESC LIMIT 1)
                         UNION ALL
                         (SELECT id, clock FROM gundb.epoch_baseline WHERE id > $1 ORDER BY id LIMIT 1)";
        select(statement, id, Mode::Latest)
    }

    fn add(&mut self, id: u64, clock: &Clock) -> Result<()> {
        let args = [arg::int8(id as i64), arg::of(extension()?.clock_type, Some(datum::varlena(&clock.encode())))];
        Query::caller(Mode::Latest).run("INSERT INTO gundb.epoch_baseline VALUES ($1, $2)", &args)
    }
}

/// Runs a query for baselines. Its own connection frees the copies of large clocks at once.
fn select(statement: &str, id: u64, mode: Mode) -> Result<Vec<(u64, Clock)>> {
    let baseline = |row: Row| {
        let found = row.int8(1).map(|id| id as u64).zip(row.clock(2)?);
        found.ok_or_else(|| internal("gundb.epoch_baseline holds a damaged row"))
    };
    Query::caller(mode).try_rows(statement, &[arg::int8(id as i64)], baseline)
}

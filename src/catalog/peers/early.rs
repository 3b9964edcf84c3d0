//! Transactions of other sites with stamps in the future: accepts or permanently dismisses them.

use crate::catalog::argument::{hlcs, int8s, uuids};
use crate::catalog::query::Query;
use crate::catalog::{Feature, extension, hlc_arg};
use crate::error::Result;
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::{Dot, Hlc, Run, SiteId, StreamId};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// Selects waiting transactions to accept.
pub struct Selection<'a> {
    pub sites: &'a BTreeSet<SiteId>,
    /// Selects only the transaction that begins with this event.
    pub dot: Option<&'a Dot>,
    /// Selects only transactions with stamps up to this one.
    pub until: Hlc,
}

const SELECTED: &str = "site = ANY ($1) AND (kind = 'time' AND dot = $2 OR kind IN ('time', 'behind') AND $2 IS NULL)
                        AND greatest <= $3 AND NOT accepted";

impl Selection<'_> {
    fn args(&self) -> Result<[spi::Arg; 3]> {
        let dot = arg::of(extension()?.dot_type, self.dot.map(crate::pg::call::ret::dot));
        Ok([uuids(self.sites.iter().map(|site| site.0.as_bytes())), dot, hlc_arg(self.until)?])
    }

    /// Returns the greatest stamps of the selected transactions.
    pub fn stamps(&self) -> Result<Vec<Hlc>> {
        let (args, statement) = (self.args()?, format!("SELECT greatest FROM gundb.staged WHERE {SELECTED}"));
        Query::owner(Mode::Read).as_of_now().rows(&statement, &args, |row| row.hlc(1))
    }

    /// Accepts the selected transactions, however far ahead their stamps are.
    pub fn accept(&self) -> Result<()> {
        let (args, statement) = (self.args()?, format!("UPDATE gundb.staged SET accepted = true WHERE {SELECTED}"));
        Query::owner(Mode::Write).as_of_now().run(&statement, &args)
    }
}

/// Returns those of the ids that exist in streams here.
pub fn held_ids(ids: &BTreeSet<Uuid>) -> Result<BTreeSet<(StreamId, Uuid)>> {
    let ids = uuids(ids.iter().map(Uuid::as_bytes));
    let statement = "SELECT DISTINCT t.name, e.id FROM gundb.event e JOIN gundb.stream_table t ON t.relid = e.tableoid
                                  WHERE e.id = ANY ($1)";
    let held = |row: Row| Some((StreamId::of_name(&row.text(1)?), row.id(2)?));
    Query::owner(Mode::Read).as_of_now().collect(statement, &[ids], held)
}

/// Refuses all further transactions of these runs, each from a given stamp on.
pub fn dismiss_runs(runs: &BTreeMap<(SiteId, Run), Hlc>) -> Result<()> {
    let args = [
        uuids(runs.keys().map(|(site, _)| site.0.as_bytes())),
        int8s(runs.keys().map(|(_, run)| run.number())),
        hlcs(runs.values().map(|since| Some(*since)))?,
    ];
    let statement = "INSERT INTO gundb.dismissed AS d (site, run, since) SELECT site, run, since FROM unnest($1, $2, $3) AS new (site, run, since)
                 ON CONFLICT (site, run) DO UPDATE SET since = least(d.since, excluded.since)";
    Query::owner(Mode::Write).run(statement, &args)
}

/// Returns the dismissed runs, each with the stamp from which its transactions are refused.
pub fn dismissed_runs() -> Result<BTreeMap<(SiteId, Run), Hlc>> {
    let dismissed = |row: Row| Some(((row.site(1)?, row.run(2)?), row.hlc(3)?));
    Query::owner(Mode::Read).as_of_now().needs(Feature::Table(c"dismissed")).collect(
        "SELECT site, run, since FROM gundb.dismissed",
        &[],
        dismissed,
    )
}

//! Definers: the other sites whose definitions count here. Statements that must filter by them take their condition
//! from here; [`gundb_core::definitions`] says for which types that matters.

use crate::catalog;
use crate::catalog::Feature;
use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::spi::{Mode, arg};
use crate::state::deferred::DeferredWork;
use crate::state::{shared, transaction};
use gundb_core::SiteId;
use pgrx::pg_sys;
use std::collections::BTreeSet;

const READ: Query = Query::owner(Mode::Read).needs(Feature::Forgetting);

/// Returns the condition that an expression is a definer.
pub(in crate::catalog) fn names_definer(site: &str) -> String {
    format!("EXISTS (SELECT FROM gundb.definer definer WHERE definer.site = {site})")
}

/// Returns the condition that an expression is a definer, or an identity of this database.
pub(in crate::catalog) fn names_trusted(site: &str) -> String {
    format!("({site} IN (SELECT own.site FROM gundb.own_run own) OR {})", names_definer(site))
}

/// Returns the other sites whose definitions count here.
pub fn definers() -> Result<BTreeSet<SiteId>> {
    Query::owner(Mode::Read).as_of_now().collect("SELECT site FROM gundb.definer", &[], |row| row.site(1))
}

/// Returns true if the definitions of another site count here.
pub fn is_definer(site: &SiteId) -> Result<bool> {
    READ.exists("SELECT FROM gundb.definer WHERE site = $1", &[arg::site(*site)])
}

/// Returns true if this site has, or had, peers, or has imported definitions.
pub fn knows_other_sites() -> Result<bool> {
    READ.exists("SELECT FROM gundb.peering UNION ALL SELECT FROM gundb.definer LIMIT 1", &[])
}

/// Makes sites trusted definers, whose definitions count here.
pub fn add_definers(sites: &[SiteId]) -> Result<()> {
    let sites = catalog::argument::uuids(sites.iter().map(|site| site.0.as_bytes()));
    let added = Query::owner(Mode::Write).count(
        "INSERT INTO gundb.definer (site) SELECT DISTINCT site FROM unnest($1) AS new (site)
          WHERE NOT EXISTS (SELECT FROM gundb.definer d WHERE d.site = new.site)
         ON CONFLICT DO NOTHING",
        &[sites],
    )?;
    // Definitions that are stored already may count from now on.
    if added > 0 {
        for stream in catalog::streams()? {
            // SAFETY: the table was looked up in this transaction.
            unsafe { pg_sys::CacheInvalidateRelcacheByRelid(stream.table) };
        }
        catalog::tracked_tables()?.into_iter().for_each(|(table, _)| crate::pg::relation::invalidate(table));
        transaction::defer_work(shared::database()?, DeferredWork::MissingTables);
    }
    Ok(())
}

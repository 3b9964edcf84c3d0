//! The work that follows at each site from the options of a table: its trigger, rules and confirmation. The site that
//! begins tables also gives out the numbers.
//!
//! Must hold: a restored site gives no number until it has its own definitions back.

use crate::catalog;
use crate::error::Result;
use crate::log::place::{Standing, standing};
use crate::log::run;
use crate::tracking::conflicts::rules;
use crate::tracking::declare::options::definitions::{self, Confirmation};
use crate::tracking::declare::schema::rules::{self as schema_rules, Rules};
use crate::tracking::keys::series;
use crate::tracking::table::outdated_sites::gone_sites;
use crate::tracking::table::{self, Tracked};
use gundb_core::SiteId;
use gundb_core::definitions::TABLE_OPTIONS_CONFIRMED;
use gundb_core::tracked::options::TableOptions;
use std::collections::BTreeSet;

/// Does whatever is missing. Returns true if something must be tried again although nothing happens.
pub fn follow(tracked: &Tracked) -> Result<bool> {
    let Some(schema) = &tracked.declarations.schema else { return Ok(false) };
    let site = run::site()?;
    series::ensure_trigger(tracked)?;
    rules::derive(tracked)?;
    // A copy with a new identity counts on as it is until it gets a peer.
    if tracked.declarations.lineage.origin_of(&site).is_none() && !catalog::has_peered()? {
        return Ok(false);
    }
    confirm(tracked)?;
    if tracked.options().needs_numbers() { give_numbers(tracked, schema, site) } else { Ok(false) }
}

/// Tells the other sites which options hold here, unless they were told. The first bundle after joining has it.
pub fn confirm(tracked: &Tracked) -> Result<()> {
    let site = run::site()?;
    let (confirmation, last) = (Confirmation::of(tracked.options()), tracked.declarations.confirmations.get(&site));
    if tracked.declarations.schema.is_some()
        && last != Some(&confirmation)
        && catalog::Feature::TableOptions.is_installed()
    {
        let had_quiet = |last: &&Confirmation| last.quiet != TableOptions::default().digest();
        if last.filter(had_quiet).is_some_and(|last| last.quiet != confirmation.quiet) {
            catalog::search_again(tracked.table)?;
        }
        catalog::define_for_table(TABLE_OPTIONS_CONFIRMED, &tracked.stream, &confirmation)?;
        table::invalidate(tracked.table);
    }
    Ok(())
}

/// Returns the sites that share a table, in the order in which they have joined.
pub fn members(tracked: &Tracked) -> Vec<SiteId> {
    let declarations = &tracked.declarations;
    let joined = declarations.layouts(declarations.origin).map(|(site, _)| *site);
    let copies = declarations.confirmations.keys().copied().filter(|site| !declarations.is_apart(site));
    let mut seen = BTreeSet::new();
    joined.chain(copies).filter(|site| seen.insert(*site)).collect()
}

/// Returns true if numbers are due, and cannot be given now.
fn give_numbers(tracked: &Tracked, schema: &str, site: SiteId) -> Result<bool> {
    let numbers = definitions::numbers(schema)?;
    let mut lacking = Vec::from_iter([site].into_iter().chain(members(tracked)).filter(|it| numbers.of(*it).is_none()));
    if lacking.is_empty() || !Rules::read(schema)?.may_begin() {
        return Ok(false);
    }
    let gone = gone_sites()?;
    lacking.retain(|other| !gone.contains(other));
    if lacking.is_empty()
        || tracked.declarations.is_shared()? && standing()? != Standing::Settled
        || !schema_rules::try_lock(schema)
    {
        return Ok(!lacking.is_empty());
    }
    let mut numbers = definitions::numbers(schema)?;
    for other in lacking {
        if numbers.of(other).is_none() {
            definitions::declare_number(schema, other, numbers.unused())?;
            numbers.record(other, numbers.unused(), run::now_ms());
        }
    }
    if tracked.declarations.number != numbers.of(site) {
        catalog::tracked_tables()?.into_iter().for_each(|(table, _)| table::invalidate(table));
    }
    Ok(false)
}

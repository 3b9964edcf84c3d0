//! The definitions that carry options, their confirmations, and the numbers of sites.

use crate::catalog::{self, TableDefinition};
use crate::error::Result;
use crate::log::place::{self, Standing};
use crate::pg::spi;
use gundb_core::SiteId;
use gundb_core::definitions::{OPTIONS_TAKEN_BACK, SCHEMA_OPTIONS_SET, SITE_NUMBERED, SITE_RETIRED};
use gundb_core::members::Retirement;
use gundb_core::tracked::numbering::SiteNumbers;
use gundb_core::tracked::options::TableOptions;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The data of `TableOptionsSet`.
#[derive(Serialize, Deserialize)]
pub struct Declared {
    pub origin: Uuid,
    pub schema: String,
    pub options: TableOptions,
}

/// The data of `TableOptionsConfirmed`: digests of the options that a site follows.
#[derive(Serialize, Deserialize, PartialEq, Eq)]
pub struct Confirmation {
    pub options: String,
    /// Only of those that divide numbers into ranges.
    pub ranges: String,
    /// Only of `quiet`.
    pub quiet: String,
}

impl Confirmation {
    pub fn of(options: &TableOptions) -> Confirmation {
        let TableOptions { sequences, series, range, quiet, .. } = options.clone();
        Confirmation {
            options: options.digest(),
            ranges: TableOptions { sequences, series, range, ..Default::default() }.digest(),
            quiet: TableOptions { quiet, ..Default::default() }.digest(),
        }
    }
}

#[derive(Serialize, Deserialize)]
struct Numbered {
    site: Uuid,
    number: u32,
}

/// The data of [`OPTIONS_TAKEN_BACK`]: the earlier definitions with its key and these types no longer count.
#[derive(Serialize, Deserialize)]
struct TakenBack {
    types: Vec<String>,
}

/// Returns the definitions of a key that have one of these types, and were not taken back.
pub fn standing(key: &str, kinds: &[&str]) -> Result<Vec<TableDefinition>> {
    let mut standing = Vec::<TableDefinition>::new();
    for definition in catalog::table_definitions(key, &[kinds, &[OPTIONS_TAKEN_BACK]].concat())? {
        if definition.kind != OPTIONS_TAKEN_BACK {
            standing.push(definition);
        } else if let Some(TakenBack { types }) = definition.data() {
            let is_of_any_site = definition.is_by_trusted_site()?;
            standing.retain(|one| !(types.contains(&one.kind) && (is_of_any_site || one.site == definition.site)));
        }
    }
    Ok(standing)
}

/// Returns true if no other site has joined a table, so that options may be [taken back](take_back). A site of which
/// this one has not heard has neither a number nor keys, so it has drawn nothing under the former options.
pub fn is_alone() -> Result<bool> {
    let sites = catalog::tracking_sites()?;
    if !catalog::has_peered()? {
        let own = identities()?;
        return Ok(sites.iter().all(|site| own.contains(site)));
    }
    // A restored site may have forgotten the numbers that it gave.
    let own = spi::with_latest_snapshot(catalog::site_if_any)?;
    Ok(sites.iter().all(|site| Some(*site) == own) && place::standing()? == Standing::Settled)
}

pub fn take_back(key: &str, kinds: &[&str]) -> Result<()> {
    let types = kinds.iter().map(|kind| (*kind).to_owned()).collect();
    catalog::define_for_table(OPTIONS_TAKEN_BACK, key, &TakenBack { types })
}

fn identities() -> Result<Vec<SiteId>> {
    Ok(spi::with_latest_snapshot(catalog::own_runs)?.into_iter().map(|(site, _)| site).collect())
}

fn counting(key: &str, kind: &str) -> Result<Vec<TableDefinition>> {
    let all = standing(key, &[kind])?.into_iter();
    all.filter_map(|one| one.counts().map(|counts| counts.then_some(one)).transpose()).collect()
}

/// Returns the options that were given for each table of a schema.
pub fn for_each_table(schema: &str) -> Result<TableOptions> {
    let all = counting(schema, SCHEMA_OPTIONS_SET)?.into_iter().filter_map(|one| one.data::<TableOptions>());
    let held = all.fold(TableOptions::default(), |earlier, later| later.after(&earlier));
    // A query never travels, whatever another site has written.
    Ok(TableOptions { check: None, history: None, stream: None, sequence: None, ..held })
}

/// Returns the numbers of the sites in a schema.
pub fn numbers(schema: &str) -> Result<SiteNumbers> {
    let mut numbers = SiteNumbers::default();
    for definition in counting(schema, SITE_NUMBERED)? {
        if let Some(Numbered { site, number }) = definition.data() {
            numbers.record(SiteId(site), number, definition.hlc.millis());
        }
    }
    Ok(numbers)
}

/// Returns this site's number. A copy with a new identity keeps the former one until it gets a peer.
pub fn own_number(schema: &str) -> Result<Option<u32>> {
    let numbers = numbers(schema)?;
    match spi::with_latest_snapshot(catalog::site_if_any)?.and_then(|site| numbers.of(site)) {
        None if !catalog::has_peered()? => Ok(identities()?.into_iter().filter_map(|site| numbers.of(site)).max()),
        number => Ok(number),
    }
}

/// Returns the retired sites. Unlike the keyring, this can be read by a table's trigger.
pub fn retired_sites() -> Result<Vec<SiteId>> {
    let all = counting(Retirement::KEY, SITE_RETIRED)?;
    Ok(all.iter().filter_map(TableDefinition::data).map(|Retirement { site }| site).collect())
}

pub fn declare_number(schema: &str, site: SiteId, number: u32) -> Result<()> {
    catalog::define_for_table(SITE_NUMBERED, schema, &Numbered { site: site.0, number })
}

//! Checks of `gundb.health` that see the tables and columns of sites drift apart.
//!
//! Must hold: no check waits for a lock on a user's table, and a table is named by one check only.
//!
//! Unsafe: locks.

use crate::catalog::{self, quote_literal};
use crate::error::Result;
use crate::replication::link_configuration;
use crate::state::stream;
use crate::tracking::declare::schema::rules::Rules;
use crate::tracking::migrations::follower_hints::advice_or;
use crate::tracking::table::declarations::{Declarations, own_sites, stream_for};
use crate::tracking::table::{self, Tracked};
use gundb_core::health::{Code, Problem};
use gundb_core::tracked::schema::table_of_stream;
use pgrx::pg_sys::{self, Oid};
use std::collections::{BTreeMap, BTreeSet, HashSet};

/// Maximum names in one message.
const NAMES_MAX: usize = 5;

/// Adds all differences between the tables here and those that should be here.
pub fn problems(found: &mut Vec<Problem>) -> Result<()> {
    if !catalog::Feature::SharedTables.is_installed() {
        return Ok(());
    }
    let tracked = catalog::tracked_tables()?;
    let mut known = Known {
        tables: tracked.iter().map(|(table, _)| *table).collect(),
        streams: tracked.iter().map(|(_, stream)| stream.clone()).collect(),
    };
    waiting_tables(&mut known, found)?;
    namesakes(&mut known, found)?;
    for schema in catalog::tracked_schemas()? {
        let rules = Rules::read(&schema)?;
        untracked_tables(&schema, &rules, &known, found)?;
        missing_tables(&schema, &rules, &known, found)?;
    }
    for (table, _) in tracked {
        // SAFETY: conditional, so it never waits. The caller reports a table that is locked.
        if unsafe { pg_sys::ConditionalLockRelationOid(table, pg_sys::AccessShareLock as i32) }
            && let Some(tracked) = table::find(table)?
        {
            missing_columns(&tracked, found)?;
        }
    }
    Ok(())
}

/// Tables and streams that are tracked, or that a check has named.
struct Known {
    tables: HashSet<Oid>,
    streams: BTreeSet<String>,
}

/// Adds the tables that the worker has yet to track.
fn waiting_tables(known: &mut Known, found: &mut Vec<Problem>) -> Result<()> {
    let (mut labels, mut to_begin) = (Vec::new(), Vec::new());
    for waiting in catalog::waiting_tables()? {
        let Some(table) = catalog::schema_table(waiting.table)?.filter(|table| known.tables.insert(table.oid)) else {
            continue;
        };
        known.streams.insert(stream_for(catalog::stream_name_of_table(table.oid)?)?);
        let label = catalog::quoted_table(table.oid)?;
        if waiting.is_refused {
            let message = format!("Table {label} could not join the other sites, so it is not shared.");
            let problem = Problem::critical(Code::TableJoinRefused, message).about(label);
            found.push(problem.command("This shows why:", track_schema(&table.schema)));
        } else if Rules::read(&table.schema)?.may_begin() {
            to_begin.push(label);
        } else {
            labels.push(label);
        }
    }
    if !to_begin.is_empty() {
        let remedy = "The worker tracks a table once it can lock it. If this stays, end long transactions that use it.";
        found.push(listing(Code::TableWaiting, "Not shared yet, but waiting for the worker", &to_begin).advise(remedy));
    }
    if !labels.is_empty() {
        let remedy = "Run the same migration and gundb.track_schema at the site that begins tables, and exchange events \
                      with it. gundb.track_schema here names that site.";
        found.push(listing(Code::TableWaiting, "Not shared yet, but waiting to join", &labels).advise(remedy));
    }
    Ok(())
}

/// Adds untracked tables that have the name of a history that other sites share, as after a rebuild and swap.
fn namesakes(known: &mut Known, found: &mut Vec<Problem>) -> Result<()> {
    let own = own_sites()?;
    let mut by_schema = BTreeMap::<String, Vec<String>>::new();
    for table in catalog::namesakes_of_histories()? {
        let stream = stream_for(catalog::stream_name_of_table(table.oid)?)?;
        let declarations = Declarations::read(&stream)?;
        let is_of_others = |origin| declarations.layouts(Some(origin)).any(|(site, _)| !own.contains(site));
        let is_shared = declarations.origins().any(is_of_others) || declarations.is_shared()?;
        if is_shared && is_wanted(&stream)? && known.tables.insert(table.oid) {
            known.streams.insert(stream);
            if !Rules::read(&table.schema)?.skips(&table.name) {
                by_schema.entry(table.schema).or_default().push(catalog::quoted_table(table.oid)?);
            }
        }
    }
    for (schema, labels) in by_schema {
        let problem = listing(Code::TableSharedElsewhere, "Shared by other sites, but not tracked here", &labels)
            .command("Join by gundb.track_table, or by", track_schema(&schema))
            .advise("Its argument skip keeps a table local.");
        found.push(problem);
    }
    Ok(())
}

/// Adds the tables of a schema that are neither tracked nor left out.
fn untracked_tables(schema: &str, rules: &Rules, known: &Known, found: &mut Vec<Problem>) -> Result<()> {
    let mut tables = if rules.is_whole() { catalog::tables_of_schema(schema)? } else { Vec::new() };
    tables.retain(|table| !known.tables.contains(&table.oid) && table.why_local.is_none() && !rules.skips(&table.name));
    if !tables.is_empty() {
        let labels = tables.iter().map(|table| catalog::quoted_table(table.oid)).collect::<Result<Vec<_>>>()?;
        let problem = listing(Code::TableUntracked, "Neither tracked nor skipped", &labels);
        found.push(problem.command("After each migration, run", track_schema(schema)));
    }
    Ok(())
}

/// Adds the tables that other sites track and this site has never had.
fn missing_tables(schema: &str, rules: &Rules, known: &Known, found: &mut Vec<Problem>) -> Result<()> {
    let mut labels = Vec::new();
    for history in catalog::declared_histories()? {
        if let Some(name) = table_of_stream(schema, &history.stream)
            && !(history.was_own || known.streams.contains(&history.stream))
            && !(rules.skips(name) || rules.is_dropped(&history.stream))
            && is_wanted(&history.stream)?
        {
            labels.push(catalog::quote_table(schema, name)?);
        }
    }
    if !labels.is_empty() {
        let remedy =
            "Run the missing migration here, and then gundb.track_schema. Its argument skip leaves a table out.";
        found.push(
            listing(Code::TableMissing, "Tracked at other sites, but missing here", &labels).advise(advice_or(remedy)?),
        );
    }
    Ok(())
}

/// Adds the columns that other sites have and this site has never had.
fn missing_columns(tracked: &Tracked, found: &mut Vec<Problem>) -> Result<()> {
    let (declarations, properties) = (&tracked.declarations, &tracked.properties);
    let mut excluded = declarations.choices().exclude;
    excluded.extend(declarations.gaining.as_ref().map(|_| catalog::SCOPE_COLUMN.to_owned()));
    // A column of the same name was replaced at the other site, which has a warning of its own.
    let is_known = |name: &String, property: &String| {
        properties.values().any(|own| own.0 == *name || own.1 == *property)
            || tracked.dropped_properties().chain(&excluded).any(|own| own == property)
    };
    for (site, layout) in declarations.layouts_of_others(declarations.origin)? {
        let missing = layout.columns.iter().filter(|(name, property)| !is_known(name, property));
        let names = missing.map(|(name, _)| catalog::quote_identifier(name)).collect::<Vec<_>>();
        if !names.is_empty() {
            let (label, site) = (catalog::quoted_table(tracked.table)?, catalog::name_of_site(&site)?);
            let message = format!("Table {label} lacks {}, which {site} has.", list(&names));
            let problem =
                Problem::warning(Code::ColumnMissing, message).about(label).figure("columns", names.len() as u64);
            found.push(problem.advise(advice_or("Run the missing migration here; the values then appear.")?));
            break;
        }
    }
    Ok(())
}

/// Returns false if this site has dropped a stream, or takes it from none of its peers.
fn is_wanted(stream: &str) -> Result<bool> {
    Ok(stream::table_by_name(stream)?.is_some()
        || !catalog::left_streams()?.iter().any(|left| left == stream)
            && (!catalog::has_peered()? || link_configuration::is_taken(stream)?))
}

/// Returns a warning that lists tables.
fn listing(code: Code, opening: &str, labels: &[String]) -> Problem {
    Problem::warning(code, format!("{opening}: {}.", list(labels))).about_all(labels)
}

fn track_schema(schema: &str) -> String {
    format!("SELECT * FROM gundb.track_schema({});", quote_literal(schema))
}

/// Returns the first names, and the number of the others.
pub fn list(names: &[String]) -> String {
    match names.split_at_checked(NAMES_MAX) {
        Some((shown, more)) if !more.is_empty() => format!("{} and {} more", shown.join(", "), more.len()),
        _ => names.join(", "),
    }
}

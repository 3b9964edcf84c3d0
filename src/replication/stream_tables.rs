//! Automatic creation of tables for streams of peers: in `gundb.stream_schema`, owned by `gundb.stream_owner`.
//! Histories of tracked tables go to their own schema, since the table itself needs the name, and stay with the
//! extension's owner until the table is tracked.
//!
//! Must hold: a table is created only for a stream that a trusted definer has declared, and that is either accepted
//! from some peer or has imported events. A stream that was dropped here does not come back. A new table needs a lock
//! that an open transaction may hold, so each attempt has a short timeout.

use crate::catalog::{self, QualifiedName, StreamKind};
use crate::error::Result;
use crate::pg::attempt::{AttemptError, LockTimeout, attempt};
use crate::pg::spi;
use crate::replication::link_configuration;
use crate::settings;
use crate::state::transaction;
use gundb_core::stream_name::SCHEMA_STREAM;
use gundb_core::{StreamId, StreamName};

/// Maximum streams per transaction, since each takes some locks.
const AT_ONCE: usize = 16;

/// Maximum table names tried per stream.
const NAMES_MAX: usize = 10;

/// Outcome of creating tables.
#[derive(Default)]
pub struct CreatedTables {
    /// True if some streams still lack a table.
    pub lacking: bool,
    /// True if a table was created.
    pub made: bool,
}

/// Creates tables for streams that were declared by other sites.
pub fn create_missing_tables() -> Result<CreatedTables> {
    let (mut adopted, mut tried) = (CreatedTables::default(), 0);
    if !catalog::Feature::Peers.is_installed() {
        return Ok(adopted);
    }
    if catalog::take_declared_streams()? {
        transaction::with(|t| t.peers_changed = true);
    }
    let lacking = catalog::declared_without_table()?;
    let waited_for = if lacking.is_empty() { Default::default() } else { catalog::staged_streams(true)? };
    for declared in lacking {
        // gundb never declares an invalid name. A stream with imported events gets its table in any case.
        let has_come = waited_for.contains(&StreamId::of_name(&declared.name));
        // The declaration of a table's scopes may itself wait for the first of them.
        let is_scope = declared.is_scope || catalog::looks_like_scope(&declared.name)?;
        if declared.name.parse::<StreamName>().is_err()
            || !has_come && (is_scope || !link_configuration::is_taken(&declared.name)?)
        {
            continue;
        }
        if !declared.is_due || tried == AT_ONCE {
            adopted.lacking = true;
            continue;
        }
        tried += 1;
        let made = spi::as_owner(|| create_table(&declared.name, declared.is_scope))?;
        adopted.made |= made;
        adopted.lacking |= !made;
    }
    Ok(adopted)
}

/// Creates the table of a stream, under another name if its own is taken. Returns whether the stream has a table.
fn create_table(name: &str, is_scope: bool) -> Result<bool> {
    let is_history = is_scope || name == SCHEMA_STREAM || catalog::tracked_at(name)?.is_some();
    let kind = if is_history { StreamKind::History } else { StreamKind::Events };
    let schema = if is_history { catalog::SCHEMA.to_owned() } else { settings::stream_schema() };
    if schema == "gundb" || schema.starts_with("pg_") {
        catalog::record_table_problem(name, Some(&format!("gundb.stream_schema cannot be \"{schema}\"")), None)?;
        return Ok(false);
    }
    for number in 1..=NAMES_MAX {
        let table = if number == 1 { name.to_owned() } else { format!("{name}_{number}") };
        let place = QualifiedName { schema: schema.clone(), table: table.clone() };
        let as_made = (number > 1).then_some(table.as_str());
        let made = attempt(LockTimeout::Short, || {
            catalog::lock_streams()?;
            if is_history {
                catalog::ensure_tracked_schema()?;
            }
            // Another transaction may have created the table meanwhile.
            if catalog::stream_table(name)?.is_some() {
                return Ok(());
            }
            let history = catalog::create_stream_table(name, &place, kind)?;
            if is_history {
                crate::tracking::scopes::streams::adopt_arrived(history, name)
            } else {
                catalog::give_to_stream_owner(&place)
            }
        })?;
        match made {
            Ok(()) => {
                let problem = (number > 1)
                    .then(|| format!("the name is in use in schema {schema}, so the table is named \"{table}\""));
                catalog::record_table_problem(name, problem.as_deref(), as_made)?;
                return Ok(true);
            }
            Err(why) if is_taken(&why) => continue,
            Err(why) => {
                catalog::record_table_problem(name, Some(&why.reason), None)?;
                return Ok(false);
            }
        }
    }
    catalog::record_table_problem(
        name,
        Some(&format!("the name and similar ones are in use in schema {schema}")),
        None,
    )?;
    Ok(false)
}

/// Returns whether creation failed because a table or type of that name exists.
fn is_taken(why: &AttemptError) -> bool {
    ["42P07", "42710"].contains(&why.sqlstate.as_str())
}

//! Tables that this site has stopped tracking. Their rows stay, also those that are forgotten afterwards.
//!
//! Such a table is known by its name. A definition leads from each new name to the stream.
//!
//! Unsafe: relations.

use crate::catalog;
use crate::error::{Error, Result, state};
use crate::pg::relation::with_table;
use crate::pg::scan::Visibility;
use crate::pg::spi;
use crate::state::stream;
use crate::tracking::past::forget::readable_key;
use crate::tracking::past::histories::each_history;
use crate::tracking::table::declarations::{Declarations, own_sites, stream_for};
use crate::tracking::table::text_settings::Settings;
use crate::tracking::table::{self, Tracked};
use gundb_core::definitions::TABLE_UNTRACKED;
use pgrx::pg_sys::Oid;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::rc::Rc;

#[derive(Serialize, Deserialize)]
struct Untracked {
    stream: String,
}

/// Notes the stream of a table that has just lost its triggers, unless its name tells.
pub fn note(table: Oid, stream: &str) -> Result<()> {
    if !catalog::Feature::SharedTables.is_installed() || stream_of(table)? == stream {
        return Ok(());
    }
    let name = catalog::stream_name_of_table(table)?;
    catalog::define_for_table(TABLE_UNTRACKED, &name, &Untracked { stream: stream.to_owned() })
}

/// Returns the tables that were tracked here and no longer are, with their streams: all, or `only` one.
pub fn with_streams(only: Option<Oid>) -> Result<Vec<(Oid, String)>> {
    let tables = match only {
        Some(table) if catalog::is_tracked(table)? || catalog::schema_table(table)?.is_none() => Vec::new(),
        Some(table) => vec![table],
        None => catalog::namesakes_of_histories()?.iter().map(|table| table.oid).collect(),
    };
    let mut found = Vec::new();
    for table in tables {
        let stream = stream_of(table)?;
        if Declarations::read(&stream)?.own_layout()?.is_some() && catalog::table_tracked_by(&stream)?.is_none() {
            found.push((table, stream));
        }
    }
    Ok(found)
}

/// Returns the table that a stream has tracked here, if none is tracked by it now. Takes no lock on it.
pub fn table_of_stream(stream: &str) -> Result<Option<Oid>> {
    if table::of_stream(stream)?.is_some() || Declarations::read(stream)?.own_layout()?.is_none() {
        return Ok(None);
    }
    for table in catalog::namesakes_of_histories()? {
        if stream_of(table.oid)? == stream {
            return Ok(Some(table.oid));
        }
    }
    Ok(None)
}

/// Returns true if this site has tracked a table, and no longer does.
pub fn was_tracked(table: Oid) -> Result<bool> {
    let stream = stream_of(table)?;
    Ok(table::of_stream(&stream)?.is_none() && Declarations::read(&stream)?.own_layout()?.is_some())
}

/// Describes an untracked table as it would be tracked, if it was, and its history is still here.
pub fn describe(table: Oid) -> Result<Option<Rc<Tracked>>> {
    let stream = stream_of(table)?;
    if stream::table_by_name(&stream)?.is_none() || table::of_stream(&stream)?.is_some() {
        return Ok(None);
    }
    let declarations = Declarations::read(&stream)?;
    let Some(layout) = declarations.own_layout()? else { return Ok(None) };
    let columns = layout.columns.iter().flat_map(|(name, property)| [name.clone(), property.clone()]);
    let arguments = core::iter::once(stream).chain(columns).collect();
    // SAFETY: the relation is open.
    with_table(table, |relation| unsafe { table::describe(relation, arguments, None) }).map(|one| Some(Rc::new(one)))
}

/// Describes a table that is tracked, or was.
pub fn with_history(table: Oid) -> Result<Option<Rc<Tracked>>> {
    table::find(table)?.map_or_else(|| describe(table), |tracked| Ok(Some(tracked)))
}

/// Returns the keys that orders have forgotten, and that have no events since.
pub fn forgotten_keys(tracked: &Tracked) -> Result<BTreeSet<String>> {
    let records = spi::with_latest_snapshot(|| catalog::order_records(None))?;
    let mut gone = BTreeSet::new();
    let parts = tracked.parts_among(|| Ok(Some(records.iter().map(|one| one.dot.stream).collect())))?;
    each_history(&parts, Visibility::Latest, |histories| {
        for key in records.iter().filter(|one| one.dot.stream == histories.stream.id).filter_map(|one| one.key.clone())
        {
            gone.extend(histories.first_marks(&key, 1)?.is_empty().then_some(key));
        }
        Ok(())
    })?;
    Ok(gone)
}

/// Refuses to track a table again while it has a row that an order has forgotten meanwhile. The row would come back at
/// all sites.
pub fn refuse_forgotten_rows(tracked: &Tracked) -> Result<()> {
    let _settings = Settings::pin();
    let (mut gone, mut values) = (Vec::new(), Vec::new());
    for key in forgotten_keys(tracked)? {
        if let Some(of_key) = spi::as_table_owner(tracked.table, || readable_key(tracked, &key))? {
            gone.push(key);
            values.push(of_key);
        }
    }
    if gone.is_empty() {
        return Ok(());
    }
    let search = || spi::with_latest_snapshot(|| catalog::key_as_foreign_key(tracked.table)?.referred(&values));
    let Some(key) = spi::as_table_owner(tracked.table, search)?.first().map(|index| &gone[*index]) else {
        return Ok(());
    };
    let label = catalog::quoted_table(tracked.table)?;
    Err(Error::new(state::WRONG_STATE, format!("table {label} has a row that was forgotten while it was not tracked"))
        .detail(format!("Its key is \"{key}\"."))
        .hint("Delete the row, or give it a new key if it is another one. Then track the table again.")
        .into())
}

/// Returns the stream that a table of this name has had here.
fn stream_of(table: Oid) -> Result<String> {
    let (name, own) = (catalog::stream_name_of_table(table)?, own_sites()?);
    let definitions = catalog::table_definitions(&name, &[TABLE_UNTRACKED])?;
    match definitions.iter().rfind(|one| own.contains(&one.site)).and_then(|last| last.data()) {
        Some(Untracked { stream }) => Ok(stream),
        None => stream_for(name),
    }
}

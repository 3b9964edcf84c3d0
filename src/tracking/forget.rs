//! Prepares an order to forget a row of a tracked table, and finds the rows that refer to forgotten ones.

use crate::catalog::{self, ForeignKey, Values};
use crate::error::{Error, Result, state};
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::{advisory, spi};
use crate::tracking::content::Content;
use crate::tracking::conversion::{read, unless_refused};
use crate::tracking::pinned::Settings;
use crate::tracking::table::{self, Tracked};
use crate::tracking::told::{key_texts, own_text};
use crate::tracking::unfinished::refuse_unfinished;
use gundb_core::forget::{ForgetError, Keep, Target};
use pgrx::pg_sys::{self, Datum};
use std::collections::BTreeSet;
use std::rc::Rc;

/// Returns the table that a stream tracks here.
pub fn tracked_by(stream: &str) -> Result<Option<Rc<Tracked>>> {
    Ok(table::of_stream(stream)?.map(table::find).transpose()?.flatten())
}

/// Waits for those who are changing the row, whose events the order must name. Returns the paths that keep these
/// columns; None if the stream is not that of a tracked table. `has_events` says whether any event has the key.
pub fn lock_row(stream: &str, target: &Target, columns: &[String], has_events: bool) -> Result<Option<Keep>> {
    let tracked = tracked_by(stream)?;
    if tracked.is_none() && catalog::tracked_at(stream)?.is_none() {
        return Ok(None);
    }
    let Target::Key(key) = target else { return Err(ForgetError::WholeRows.into()) };
    let Some(tracked) = tracked else { return Ok(Some(Keep::of_columns(columns)?)) };
    refuse_unfinished(tracked.table)?;
    let label = catalog::quoted_table(tracked.table)?;
    let property = |name: &String| match tracked.value_columns().find(|column| column.name == *name) {
        Some(column) => Ok(column.property.clone()),
        None if name == "@key" || tracked.columns.iter().any(|column| column.name == *name) => {
            Err(ForgetError::WholeRows.into())
        }
        None => Err(Error::new(b"42703", format!("tracked table {label} has no column \"{name}\"")).into()),
    };
    let keep = Keep::of_columns(&columns.iter().map(property).collect::<Result<Vec<_>>>()?)?;
    let (access, texts) = (catalog::row_access(tracked.table)?, key_texts(&tracked, key)?);
    let of_row = spi::connect_as_caller(|spi| {
        let Some(row) = access.lock(spi, &texts)? else { return Ok(None) };
        let values = tracked.key.iter().map(|number| row.get(&tracked.columns[*number].place).copied().flatten());
        // SAFETY: values of the key's columns.
        unsafe { spell(&tracked, values) }.map(Some)
    })?;
    let spelt = match of_row {
        None if !has_events => Some(key_of(&tracked, &values_of_key(&tracked, key)?)?),
        of_row => of_row,
    };
    if let Some(spelt) = spelt.filter(|spelt| spelt != key) {
        let message = format!("table {label} spells \"{key}\" as \"{spelt}\"");
        return Err(Error::new(state::INVALID_PARAMETER, message).hint("Give the key in that form.").into());
    }
    advisory::lock_rows(tracked.table, pg_sys::ExclusiveLock)?;
    Ok(Some(keep))
}

/// Returns the values of the key's columns.
pub fn values_of_key(tracked: &Tracked, key: &str) -> Result<Values> {
    Ok(tracked.key.iter().map(|number| tracked.columns[*number].place).zip(key_texts(tracked, key)?).collect())
}

/// Returns the key of a row, as its events have it.
pub fn key_of(tracked: &Tracked, row: &Values) -> Result<String> {
    let columns = tracked.key.iter().map(|number| &tracked.columns[*number]);
    let values = columns.map(|column| row.get(&column.place).map(|text| read(column, text)).transpose());
    // SAFETY: values that the types of the key's columns have read.
    unsafe { spell(tracked, values.collect::<Result<Vec<_>>>()?.into_iter()) }
}

/// Returns the key that these values make.
///
/// # Safety
/// They are values of the key's columns.
unsafe fn spell(tracked: &Tracked, values: impl Iterator<Item = Option<Datum>>) -> Result<String> {
    let mut content = Content::of(tracked);
    // SAFETY: the caller's promise.
    let parts = tracked.key.iter().zip(values).map(|(number, value)| unsafe { content.json(*number, value) });
    Ok(match parts.collect::<Result<Vec<_>>>()?.as_slice() {
        [only] => own_text(only).unwrap_or_default(),
        parts => format!("[{}]", parts.join(", ")),
    })
}

/// Returns the keys of the rows that last referred to some parents, and that only the history still has, since they
/// were deleted or reverted. Each comes with the index of its parent.
pub fn former_children(child: &Tracked, foreign_key: &ForeignKey, parents: &[Values]) -> Result<Vec<(String, usize)>> {
    let property = |place| child.columns.iter().find(|column| column.place == place).map(|one| one.property.as_str());
    let properties = foreign_key.pairs.iter().map(|pair| property(pair.child_place)).collect::<Option<Vec<_>>>();
    let Some(properties) = properties else { return Ok(Vec::new()) };
    let (label, columns) = (catalog::table_label(child.table)?, catalog::naming_columns(child.table)?);
    let mut gone = Vec::new();
    for (key, parent) in foreign_key.keys_in(&catalog::table_label(child.stream_table()?)?, &properties, parents)? {
        if catalog::values_of_row(&label, &columns, &values_of_key(child, &key)?)?.is_none() {
            gone.push((key, parent));
        }
    }
    Ok(gone)
}

/// Returns the indexes of the missing parents to which rows refer, or did when they were deleted.
fn referred(foreign_key: &ForeignKey, parents: &[Values]) -> Result<Vec<usize>> {
    let mut found = foreign_key.referred(parents)?;
    if let Some(child) = table::find(foreign_key.child)?.filter(|_| !foreign_key.unlinks()) {
        found.extend(former_children(&child, foreign_key, parents)?.into_iter().map(|(_, parent)| parent));
    }
    Ok(found)
}

/// Returns, for each key of a row that is gone, the tables with rows that refer to it, also in their histories. A table
/// that cannot be read now may have some.
pub fn tables_referring(tracked: &Tracked, keys: &[&str]) -> Result<Vec<BTreeSet<String>>> {
    let (mut tables, foreign_keys) = (vec![BTreeSet::new(); keys.len()], catalog::foreign_keys_to(tracked.table)?);
    let (_settings, mut indexes, mut parents) = (Settings::pin(), Vec::new(), Vec::new());
    for (index, key) in keys.iter().enumerate().filter(|_| !foreign_keys.is_empty()) {
        let readable = || values_of_key(tracked, key).and_then(|values| key_of(tracked, &values).map(|_| values));
        if let Some(values) = spi::as_table_owner(tracked.table, || unless_refused(readable))? {
            indexes.push(index);
            parents.push(values);
        }
    }
    for foreign_key in foreign_keys.iter().filter(|_| !parents.is_empty()) {
        let search = || spi::as_table_owner(foreign_key.child, || referred(foreign_key, &parents));
        let (found, label) = match attempt(LockTimeout::Short, search)? {
            Ok(found) => (found, catalog::quoted_table(foreign_key.child)?),
            Err(why) => {
                let label = catalog::quoted_table(foreign_key.child)?;
                ((0..parents.len()).collect(), format!("{label} (perhaps; reading it fails with {})", why.sqlstate))
            }
        };
        for index in found {
            tables[indexes[index]].insert(label.clone());
        }
    }
    Ok(tables)
}

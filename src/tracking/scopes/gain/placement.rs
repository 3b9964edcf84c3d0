//! The scope to which the values of an old stream's row lead.
//!
//! Unsafe: rows.

use crate::error::{Failure, Result, internal, state};
use crate::state::stream;
use crate::tracking::past::forget::{first_text, values_of_key};
use crate::tracking::scopes::children::Family;
use crate::tracking::table::column::Column;
use crate::tracking::table::conversion::read;
use crate::tracking::table::event_text::text_for;
use crate::tracking::table::row_text::Row;
use crate::tracking::table::{Part, Tracked};
use gundb_core::Json;

/// Turns the error for an invalid scope into None.
pub fn if_valid<T>(result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(failure @ Failure::Own(_)) if failure.sqlstate().as_bytes() == state::CHECK => Ok(None),
        other => other.map(Some),
    }
}

pub fn is_held(part: &Tracked) -> Result<bool> {
    Ok(stream::table_by_name(part.stream_name())?.is_some())
}

/// Returns the text that a column has in a row of the old stream.
fn text_of(tracked: &Tracked, column: &Column, key: &str, values: &[(String, Json)]) -> Result<Option<String>> {
    let mut of_key = values_of_key(&tracked.with_part(Part::Own), key)?;
    Ok(of_key.remove(&column.place).or_else(|| match values.iter().find(|(name, _)| *name == column.property) {
        Some((_, json)) => text_for(json).map(String::from),
        None => first_text(tracked, &column.property),
    }))
}

/// Like [`text_of`], for several columns. Returns None if one is NULL.
pub fn texts_of<'a>(
    tracked: &Tracked,
    columns: impl Iterator<Item = &'a Column>,
    key: &str,
    values: &[(String, Json)],
) -> Result<Option<Vec<String>>> {
    columns.map(|column| text_of(tracked, column, key, values)).collect()
}

/// Returns the part for a row of the old stream. That of a child is where the table shows its parent.
pub fn part_of(tracked: &Tracked, family: Option<&Family>, key: &str, values: &[(String, Json)]) -> Result<Tracked> {
    let Some(family) = family else {
        return part_named(tracked, text_of(tracked, scope_column(tracked)?, key, values)?);
    };
    let referring = texts_of(tracked, family.referring(), key, values)?;
    referring.map_or_else(|| part_of_orphans(tracked), |texts| part_of_parent(tracked, family, &texts))
}

/// Returns the part for a child whose referring columns have these texts.
pub fn part_of_parent(child: &Tracked, family: &Family, texts: &[String]) -> Result<Tracked> {
    let row = family.referring_row(texts)?;
    // SAFETY: the row has values of the referring columns.
    part_named(child, unsafe { family.scope_of_parent(&row, false)? }.flatten())
}

/// Returns the part for children without a parent.
pub fn part_of_orphans(tracked: &Tracked) -> Result<Tracked> {
    part_named(tracked, None)
}

/// Returns false for the part of NULL, which also has the orphans.
pub fn has_scope(part: &Tracked) -> bool {
    part.scope().is_some_and(|(_, text)| text.is_some())
}

fn part_named(tracked: &Tracked, text: Option<String>) -> Result<Tracked> {
    let (scope, mut row) = (scope_column(tracked)?, Row::of_nulls(tracked.width));
    row.set(scope.place, text.map(|text| read(scope, &text)).transpose()?);
    // SAFETY: the row has the scope column.
    unsafe { tracked.part_of(&row) }
}

fn scope_column(tracked: &Tracked) -> Result<&Column> {
    tracked.scope_column().ok_or_else(|| internal("a table lacks its scope column"))
}

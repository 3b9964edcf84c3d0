//! A row as its events give it, and the texts that the types of its columns read.

use crate::error::{Error, Result, state};
use crate::tracking::table::Tracked;
use crate::tracking::table::column::Column;
use gundb_core::tracked::Row;
use gundb_core::{Json, Limits};
use std::borrow::Cow;

/// Limits for values that are stored already.
pub const UNLIMITED: Limits = Limits { depth: Limits::DEPTH_MAX, bytes: usize::MAX };

/// The values of a row's columns as JSON. A column with neither an event nor a first value has None.
pub type ExpectedRow = Vec<Option<String>>;

/// Stands in an [`ExpectedRow`] for a value that no row has, so that the column is written.
pub const ANYTHING_ELSE: &str = "";

/// Returns the values that a row has for the columns of this site's table.
pub fn told(tracked: &Tracked, row: &Row) -> ExpectedRow {
    let scope = tracked.scope();
    let value = |column: &Column| {
        if let Some((_, text)) = scope.filter(|(scope, _)| scope.place == column.place) {
            let quoted =
                |text: &str| if column.scale.is_some() { text.into() } else { Json::String(text.into()).to_string() };
            return Some(text.map_or("null".to_owned(), quoted));
        }
        let Some(cell) = row.cells.get(column.property.as_str()) else {
            return column.first.as_ref().map(Json::to_string);
        };
        let json = cell.value().to_string();
        let Some(scale) = column.scale.filter(|scale| *scale > 0 && cell.is_sum()) else { return Some(json) };
        let (whole, fraction) = json.split_once('.').unwrap_or((&json, ""));
        Some(format!("{whole}.{fraction:0<scale$}"))
    };
    tracked.columns.iter().map(value).collect()
}

/// Returns the values of a row without its counters, which differ between sites.
pub fn alike_everywhere<'a>(tracked: &Tracked, row: &'a [Option<String>]) -> Cow<'a, [Option<String>]> {
    if tracked.options().series.is_none() {
        return row.into();
    }
    row.iter().zip(&tracked.columns).filter(|(_, column)| !column.is_series).map(|(json, _)| json.clone()).collect()
}

/// Returns the text that a column's type reads, from the value in an event. None for null.
pub fn text_for(json: &Json) -> Option<Cow<'_, str>> {
    match json {
        Json::Null => None,
        Json::String(text) => Some(text.into()),
        Json::Number(number) => Some(number.as_str().into()),
        other => Some(other.to_string().into()),
    }
}

/// Like [`text_for`], from the text of the value.
pub fn own_text(json: &str) -> Option<String> {
    text_for(&Json::parse(json, UNLIMITED).ok()?).map(Cow::into_owned)
}

/// Returns the texts of a key's columns.
pub fn key_texts(tracked: &Tracked, key: &str) -> Result<Vec<String>> {
    let of_other =
        || Error::new(state::REFUSED_ROW, format!("key \"{key}\" does not begin with \"{}/\"", tracked.stream));
    let key = tracked.without_prefix(key).ok_or_else(of_other)?;
    if tracked.key.len() == 1 {
        return Ok(vec![key.to_owned()]);
    }
    match Json::parse(key, Limits::default()) {
        Ok(Json::Array(parts)) if parts.len() == tracked.key.len() => {
            Ok(parts.iter().map(|part| text_for(part).unwrap_or_default().into_owned()).collect())
        }
        _ => {
            let why = format!("key \"{key}\" is not a JSON array of {} values", tracked.key.len());
            Err(Error::new(state::REFUSED_ROW, why).into())
        }
    }
}

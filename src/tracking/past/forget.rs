//! Prepares an order to forget a row of a tracked table, and converts between keys, values and events.

use crate::catalog::{self, Values};
use crate::error::{Error, Result, state};
use crate::pg::{advisory, spi};
use crate::tracking::capture::running_statements::refuse_unfinished;
use crate::tracking::table::conversion::{read, unless_refused};
use crate::tracking::table::declarations::Declarations;
use crate::tracking::table::event_text::{UNLIMITED, key_texts, own_text, text_for};
use crate::tracking::table::row_text::Content;
use crate::tracking::table::{self, Tracked, part};
use gundb_core::forget::{ForgetError, Keep, NO_SALT};
use gundb_core::json::Object;
use gundb_core::{Event, Json};
use pgrx::pg_sys::{self, Datum, Oid};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::rc::Rc;

/// Returns the table that a stream tracks here.
pub fn tracked_by(stream: &str) -> Result<Option<Rc<Tracked>>> {
    Ok(table::of_stream(stream)?.map(table::find).transpose()?.flatten())
}

/// Returns the paths that keep these columns; None if the stream is not that of a tracked table.
pub fn keep_columns(stream: &str, columns: &[String]) -> Result<Option<Keep>> {
    let Some(tracked) = tracked_by(stream)? else {
        return Ok(catalog::tracked_at(stream)?.map(|_| Keep::of_columns(columns)).transpose()?);
    };
    refuse_unfinished(tracked.table)?;
    let label = catalog::quoted_table(tracked.table)?;
    let property = |name: &String| match tracked.value_columns().find(|column| column.name == *name) {
        Some(column) => Ok(column.property.clone()),
        None if name == "@key" || tracked.columns.iter().any(|column| column.name == *name) => {
            Err(ForgetError::WholeRows.into())
        }
        None => Err(Error::new(b"42703", format!("tracked table {label} has no column \"{name}\"")).into()),
    };
    Ok(Some(Keep::of_columns(&columns.iter().map(property).collect::<Result<Vec<_>>>()?)?))
}

/// Waits for those who are changing a row, whose events the order must name, if the stream tracks a table here.
/// `has_events` says whether any event has the key.
pub fn lock_row(stream: &str, key: &str, has_events: bool) -> Result<()> {
    let Some(tracked) = tracked_by(part::own_stream(stream, key)?)?.and_then(|it| it.part_in(stream)) else {
        return Ok(());
    };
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
        let label = catalog::quoted_table(tracked.table)?;
        let message = format!("table {label} spells \"{key}\" as \"{spelt}\"");
        return Err(Error::new(state::INVALID_PARAMETER, message).hint("Give the key in that form.").into());
    }
    advisory::lock_rows(tracked.table, pg_sys::ExclusiveLock)?;
    Ok(())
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
    Ok(tracked.with_prefix(match parts.collect::<Result<Vec<_>>>()?.as_slice() {
        [only] => own_text(only).unwrap_or_default(),
        parts => format!("[{}]", parts.join(", ")),
    }))
}

/// Returns the values of the key's columns, unless the table could not have that key.
pub fn readable_key(tracked: &Tracked, key: &str) -> Result<Option<Values>> {
    unless_refused(|| values_of_key(tracked, key).and_then(|values| key_of(tracked, &values).map(|_| values)))
}

/// Returns false if the present types of the columns cannot read these values of events.
pub fn are_readable(tracked: &Tracked, values: &Values) -> Result<bool> {
    let mut texts = tracked.columns.iter().filter_map(|column| Some((column, values.get(&column.place)?)));
    Ok(unless_refused(|| texts.try_for_each(|(column, text)| read(column, text).map(drop)))?.is_some())
}

/// Returns the property that events have for the column at a position, if they have the column.
pub fn property_at(tracked: &Tracked, place: usize) -> Option<&str> {
    tracked.columns.iter().find(|column| column.place == place).map(|column| column.property.as_str())
}

/// Returns the value of a property in rows that are older than its column, unless that is NULL.
pub fn first_text(tracked: &Tracked, property: &str) -> Option<String> {
    tracked.first_values.get(property).and_then(text_for).map(Cow::into_owned)
}

/// Returns the members of an event's data or meta, each as the text that a column reads. None stands for null.
pub fn texts_of(document: &str) -> BTreeMap<String, Option<String>> {
    members(document).into_iter().map(|(name, json)| (name, text_for(&json).map(Cow::into_owned))).collect()
}

fn members(document: &str) -> Vec<(String, Json)> {
    match Json::parse(document, UNLIMITED) {
        Ok(Json::Object(object)) => object.entries().to_vec(),
        _ => Vec::new(),
    }
}

/// Notes the values by which other rows may refer to the rows of these events, apart from their keys, as the events
/// are forgotten. Takes no lock on the table.
pub fn note_references(table: Oid, stream: &str, events: &[&Event]) -> Result<()> {
    let mut columns = if events.is_empty() { Vec::new() } else { catalog::naming_columns(table)? };
    columns.retain(|column| !column.is_key);
    if columns.is_empty() {
        return Ok(());
    }
    let declarations = Declarations::read(stream)?;
    let is_referred = |name: &str| columns.iter().any(|column| column.name == name);
    let named = declarations.own_layout()?.into_iter().flat_map(|layout| &layout.columns);
    let properties: Vec<&String> = named.filter(|(name, _)| is_referred(name)).map(|(_, property)| property).collect();
    let cut = |event: &&Event| {
        let mut data = members(&event.data);
        data.retain(|(property, _)| properties.contains(&property));
        let data = (!data.is_empty()).then(|| Json::Object(Object::of(data)).to_string())?;
        Some(Event { data, meta: "{}".to_owned(), salt: NO_SALT, ..Event::clone(event) })
    };
    catalog::note_references(&events.iter().filter_map(cut).collect::<Vec<_>>())
}

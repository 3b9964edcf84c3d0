//! The rows with which the scopes of a table begin. They are made of its events, which also have hidden rows, the
//! counters of other sites, and columns that the hub lacks.
//!
//! Unsafe: rows.

use crate::catalog::RowEvent;
use crate::error::{Failure, Result, internal, state};
use crate::pg::scan::Visibility;
use crate::state::stream;
use crate::tracking::column::Column;
use crate::tracking::content::Row;
use crate::tracking::conversion::read;
use crate::tracking::declarations::Gained;
use crate::tracking::forget::{first_text, values_of_key};
use crate::tracking::histories::with_histories;
use crate::tracking::scopes::appenders::Appenders;
use crate::tracking::scopes::children::Family;
use crate::tracking::scopes::gain::search::{SINCE, Search, first_id};
use crate::tracking::table::{Part, Tracked};
use crate::tracking::told::text_for;
use gundb_core::json::Object;
use gundb_core::tracked::{Carried, Carry, Cut, INSERTED, WAS};
use gundb_core::{Clock, Json, SiteId};
use uuid::Uuid;

/// Appends the rows that the covered events give. A restored hub names the scopes that it has got back, which have
/// their first rows already.
pub fn append(tracked: &Tracked, Gained { covered, at }: &Gained, returned: &[Part]) -> Result<()> {
    let mut search = Search::among(returned.to_vec());
    let (family, mut appenders) = (Family::of(tracked)?, Appenders::new());
    with_histories(&tracked.with_part(Part::Own), Visibility::Latest, |old| {
        let (id, site, further) = (Uuid::nil(), SiteId(Uuid::nil()), Clock::new());
        let cut = Cut { id, stream: old.stream.id, site, before: *at, covered: covered.clone(), further };
        old.each(None, |key, mut changes| {
            changes.retain(|change| cut.covers(&change.mark));
            let history = old.history(changes);
            let (data, carried) = match history.carry(&cut) {
                Carry::Nothing => return Ok(()),
                Carry::Row { data, meta, .. } => (data, Carried::read(&meta)),
                Carry::Straddled(_) => return Err(internal("the events of a row give no first row")),
            };
            let (part, id) = (part_of(tracked, family.as_ref(), key, data.entries())?, first_id(tracked, key));
            if returned.contains(&part.part) || search.part_with(tracked, id)?.is_some() {
                return Ok(());
            }
            let since = carried.as_ref().and_then(|it| it.inserts.first()).map(|first| first.hlc);
            let since = since.filter(|since| history.changes()[0].mark.hlc < *since).map(|since| since.to_string());
            let members = [(SINCE, since), (WAS, carried.and_then(|it| it.was).map(|key| part.with_prefix(key)))];
            let meta = members.into_iter().filter_map(|(name, text)| Some((name.to_owned(), Json::String(text?))));
            let [data, meta] = [data, Object::of(meta.collect())].map(|object| Json::Object(object).to_string());
            let key = part.with_prefix(key.to_owned());
            appenders.of(&part)?.push(RowEvent { kind: INSERTED, key, data, id: Some(id), meta: Some(meta) })
        })
    })?;
    appenders.flush()
}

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
pub fn text_of(tracked: &Tracked, column: &Column, key: &str, values: &[(String, Json)]) -> Result<Option<String>> {
    let mut of_key = values_of_key(&tracked.with_part(Part::Own), key)?;
    Ok(of_key.remove(&column.place).or_else(|| match values.iter().find(|(name, _)| *name == column.property) {
        Some((_, json)) => text_for(json).map(String::from),
        None => first_text(tracked, &column.property),
    }))
}

/// Returns the part for a row of the old stream. That of a child is where the table shows its parent.
pub fn part_of(tracked: &Tracked, family: Option<&Family>, key: &str, values: &[(String, Json)]) -> Result<Tracked> {
    let scope = tracked.scope_column().ok_or_else(|| internal("a table lacks its scope column"))?;
    let mut row = Row::of_nulls(tracked.width);
    for column in family.iter().flat_map(|family| family.referring()) {
        row.set(column.place, text_of(tracked, column, key, values)?.map(|text| read(column, &text)).transpose()?);
    }
    let text = match family {
        // SAFETY: the row has values of the referring columns.
        Some(family) => unsafe { family.scope_of_parent(&row, false)? }.flatten(),
        None => text_of(tracked, scope, key, values)?,
    };
    row.set(scope.place, text.map(|text| read(scope, &text)).transpose()?);
    // SAFETY: the row has the scope column.
    unsafe { tracked.part_of(&row) }
}

/// Returns the part for children without a parent.
pub fn part_of_orphans(tracked: &Tracked) -> Result<Tracked> {
    // SAFETY: the row has no values.
    unsafe { tracked.part_of(&Row::of_nulls(tracked.width)) }
}

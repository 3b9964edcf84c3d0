//! The *parts* of a tracked table. A part is a stream and a prefix of keys. A table without scopes is its only part,
//! with no prefix. In a scope, the prefix is the name of the table's own stream and a slash.
//!
//! Must hold: keys have their prefix everywhere in gundb, and lose it only where users see them. Events are read and
//! written through one part, never through a whole table that has scopes.
//!
//! Unsafe: rows.

use crate::catalog::{self, PartId};
use crate::error::{Error, Result, state};
use crate::pg::datum;
use crate::tracking::table::column::Column;
use crate::tracking::table::conversion::read;
use crate::tracking::table::declarations::Scoping;
use crate::tracking::table::row_text::Row;
use crate::tracking::table::{self, Part, Tracked};
use gundb_core::stream_name::group_of;
use gundb_core::{StreamId, StreamName};
use pgrx::pg_sys::{self, Datum, Oid};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

impl Tracked {
    /// Returns None for a table without scopes, and for the own stream of one with.
    pub fn scoping(&self) -> Option<&Scoping> {
        self.declarations.scoping.as_ref().filter(|_| !matches!(self.part, Part::Own))
    }

    /// Returns true for a whole table that has scopes.
    pub fn is_divided(&self) -> bool {
        self.declarations.scoping.is_some() && matches!(self.part, Part::Whole)
    }

    pub fn scope_column(&self) -> Option<&Column> {
        self.column(&self.scoping()?.column)
    }

    /// Returns the scope column, with the text that it has in this part.
    pub fn scope(&self) -> Option<(&Column, Option<&str>)> {
        let Part::Scope(name) = &self.part else { return None };
        Some((self.scope_column()?, name.split_once('/').map(|(_, text)| text).filter(|text| !text.is_empty())))
    }

    pub fn id(&self) -> PartId {
        let scope = if let Part::Scope(name) = &self.part { Some(StreamId::of_name(name)) } else { None };
        PartId { table: self.table, scope }
    }

    /// Returns the table with this part's events.
    pub fn history(&self) -> Result<Oid> {
        if !self.is_divided() {
            return self.stream_table();
        }
        let message = format!("cannot do this for table {}, which has scopes", catalog::quoted_table(self.table)?);
        Err(Error::new(state::FEATURE_NOT_SUPPORTED, message).into())
    }

    /// Returns the key of a row's events.
    pub fn with_prefix(&self, key: String) -> String {
        if self.scoping().is_some() { [&self.stream, "/", &key].concat() } else { key }
    }

    /// Returns the key as users know it; None if it is that of another table.
    pub fn without_prefix<'k>(&self, key: &'k str) -> Option<&'k str> {
        if self.scoping().is_some() { key.strip_prefix(self.stream.as_str())?.strip_prefix('/') } else { Some(key) }
    }

    pub fn shown<'k>(&self, key: &'k str) -> &'k str {
        self.without_prefix(key).unwrap_or(key)
    }

    /// Returns the parts that this site holds, by name.
    pub fn parts(&self) -> Result<Vec<Tracked>> {
        self.parts_among(|| Ok(None))
    }

    /// Like [`Tracked::parts`], with the own stream of a table that has scopes.
    pub fn all_parts(&self) -> Result<Vec<Tracked>> {
        Ok(self.parts()?.into_iter().chain(self.is_divided().then(|| self.with_part(Part::Own))).collect())
    }

    /// Like [`Tracked::parts`], but only the scopes with these streams, if `wanted` knows them.
    pub fn parts_among(&self, wanted: impl FnOnce() -> Result<Option<Vec<StreamId>>>) -> Result<Vec<Tracked>> {
        if !self.is_divided() {
            return Ok(vec![self.clone()]);
        }
        let (all, wanted) = (catalog::current_streams()?, wanted()?.map(BTreeSet::from_iter));
        let held = all.iter().filter(|one| wanted.as_ref().is_none_or(|wanted| wanted.contains(&one.stream)));
        Ok(held.filter_map(|one| self.part_in(&one.name)).collect())
    }

    /// Returns the part whose rows follow a stream, if there is one.
    pub fn part_in(&self, stream: &str) -> Option<Tracked> {
        match &self.declarations.scoping {
            None => (stream == self.stream).then(|| self.clone()),
            Some(Scoping { group, .. }) => {
                (group_of(stream) == Some(group)).then(|| self.with_part(Part::Scope(stream.to_owned())))
            }
        }
    }

    /// Returns the part of a row. Raises an error if its scope gives no name.
    ///
    /// # Safety
    /// The row has the scope column.
    pub unsafe fn part_of(&self, row: &Row) -> Result<Tracked> {
        let Some(Scoping { group, .. }) = self.scoping() else { return Ok(self.clone()) };
        // SAFETY: the caller's promise.
        let text = unsafe { self.scope_of(row)? };
        let name = [group, "/", text.as_deref().unwrap_or_default()].concat();
        let why = match text.as_deref() {
            Some("") => "it is empty".to_owned(),
            Some(text) if text.contains('/') => "it has a slash".to_owned(),
            _ => match name.parse::<StreamName>() {
                Ok(_) => return Ok(self.with_part(Part::Scope(name))),
                Err(why) => why.to_string(),
            },
        };
        let (label, text) = (catalog::quoted_table(self.table)?, text.unwrap_or_default());
        Err(Error::new(state::CHECK, format!("invalid scope \"{text:.70}\" for a row of table {label}"))
            .because(why)
            .into())
    }

    /// Returns false if a row is in another scope than this part.
    ///
    /// # Safety
    /// As for [`Tracked::part_of`].
    pub unsafe fn has_row(&self, row: &Row) -> Result<bool> {
        // SAFETY: the caller's promise.
        self.scope().map_or(Ok(true), |(_, text)| Ok(unsafe { self.scope_of(row)? }.as_deref() == text))
    }

    /// Returns the text of a row's scope column.
    ///
    /// # Safety
    /// As for [`Tracked::part_of`].
    pub unsafe fn scope_of(&self, row: &Row) -> Result<Option<String>> {
        let Some(column) = self.scope_column() else {
            let message = format!("table {} lacks its scope column", catalog::quoted_table(self.table)?);
            return Err(Error::new(state::WRONG_STATE, message).into());
        };
        // SAFETY: a value of the column's type.
        let text = |value: Datum| unsafe {
            match column.base.0 {
                pg_sys::UUIDOID => Ok(Uuid::from_bytes(datum::uuid_bytes(value)).to_string()),
                _ => {
                    row.integer(column).map_or_else(|| super::conversion::print(column, value), |it| Ok(it.to_string()))
                }
            }
        };
        row.value(column).map(text).transpose()
    }

    /// Gives the row of a key this part's scope. Raises an error if the key, or the column's type, says otherwise.
    ///
    /// # Safety
    /// The row has the key's columns.
    pub unsafe fn set_scope(&self, row: &mut Row) -> Result<()> {
        let Some((column, text)) = self.scope() else { return Ok(()) };
        if row.value(column).is_none() {
            row.set(column.place, text.map(|text| read(column, text)).transpose()?);
        }
        // SAFETY: the row has the scope column now.
        if unsafe { self.has_row(row)? } {
            return Ok(());
        }
        Err(Error::new(state::REFUSED_ROW, format!("the row would not be in \"{}\"", self.stream_name())).into())
    }
}

/// Returns the own stream of the table that a key of a stream may belong to.
pub fn own_stream<'a>(stream: &'a str, key: &'a str) -> Result<&'a str> {
    let Some((prefix, _)) = group_of(stream).and(key.split_once('/')) else { return Ok(stream) };
    Ok(if catalog::scoped_in(stream)?.iter().any(|name| name == prefix) { prefix } else { stream })
}

/// Divides keys of a stream by [`own_stream`].
pub fn by_own_stream(
    stream: &str,
    keys: impl IntoIterator<Item = String>,
) -> Result<BTreeMap<String, BTreeSet<String>>> {
    let (scoped, mut all) = (catalog::scoped_in(stream)?, BTreeMap::<_, BTreeSet<_>>::new());
    for key in keys {
        let prefix = key.split_once('/').and_then(|(prefix, _)| scoped.iter().find(|name| *name == prefix));
        all.entry(prefix.map_or(stream, String::as_str).to_owned()).or_default().insert(key);
    }
    Ok(all)
}

/// Divides keys of a stream among the tracked tables. Takes no lock on them.
pub fn by_table(stream: &str, keys: impl IntoIterator<Item = String>) -> Result<Vec<(Oid, BTreeSet<String>)>> {
    let with_table = |(own, keys): (String, _)| Ok(table::of_stream(&own)?.map(|table| (table, keys)));
    by_own_stream(stream, keys)?.into_iter().map(with_table).filter_map(Result::transpose).collect()
}

/// Returns the tracked tables that have events in a stream. Takes no lock on them.
pub fn tables_in(stream: &str) -> Result<Vec<Oid>> {
    let scoped = catalog::scoped_in(stream)?;
    scoped.iter().map(String::as_str).chain([stream]).filter_map(|own| table::of_stream(own).transpose()).collect()
}

/// Returns the part of a table in a stream, if it has one.
pub fn find(table: Oid, stream: &str) -> Result<Option<Tracked>> {
    Ok(table::find(table)?.and_then(|tracked| tracked.part_in(stream)))
}

/// Returns the parts of all tables in a stream.
pub fn all_in(stream: &str) -> Result<Vec<Tracked>> {
    tables_in(stream)?.into_iter().filter_map(|table| find(table, stream).transpose()).collect()
}

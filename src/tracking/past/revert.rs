//! Reverts of a tracked table's events: brings the rows to what the remaining events give.
//!
//! The rows are written as the caller, so privileges, row security, constraints and triggers are those of any other
//! write. If a trigger makes something else of a row, that is a change like any other, and becomes an event.

use crate::catalog::{self, Cell, RowAccess};
use crate::error::{Error, ErrorClass, Failure, Result, state};
use crate::log::run;
use crate::pg::scan::Visibility;
use crate::pg::{advisory, spi, subtransaction};
use crate::replication::keyring;
use crate::state::appending::appending;
use crate::state::stream::Stream;
use crate::tracking::capture::changes::Expected;
use crate::tracking::capture::moves::revert::{self, Halves};
use crate::tracking::capture::moves::trail::Place;
use crate::tracking::capture::running_statements::refuse_unfinished;
use crate::tracking::capture::trigger::{write_all, write_expecting};
use crate::tracking::past::forget::values_of_key;
use crate::tracking::past::histories::{Histories, with_histories};
use crate::tracking::scopes::gain::old_stream;
use crate::tracking::scopes::streams;
use crate::tracking::table::column::Column;
use crate::tracking::table::conversion::session_text;
use crate::tracking::table::event_text::{ANYTHING_ELSE, ExpectedRow, key_texts, own_text, told};
use crate::tracking::table::row_text::{Content, Row};
use crate::tracking::table::{Tracked, part};
use gundb_core::retention::{self, Final};
use gundb_core::tracked::Patch;
use pgrx::pg_sys;
use pgrx::pg_sys::Datum;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use uuid::Uuid;

impl From<Final> for Failure {
    fn from(error: Final) -> Failure {
        Error::new(state::WRONG_STATE, error.to_string()).hint(Final::HINT).into()
    }
}

/// Fails if one of these events is in the closed history of a table.
pub fn refuse_final(stream: &str, ids: &[Uuid]) -> Result<()> {
    if !catalog::Feature::Retention.is_installed() || !catalog::has_rows(stream)? {
        return Ok(());
    }
    old_stream::refuse_revert(stream, ids)?;
    let cut = spi::with_latest_snapshot(|| catalog::cut(gundb_core::StreamId::of_name(stream), catalog::CutFor::Rows))?;
    keyring::read(|keys| {
        let log = keys.log()?;
        retention::refuse_final(log, stream, ids, run::now_ms())?;
        cut.iter().try_for_each(|cut| retention::refuse_cut(log, stream, ids, cut, run::now_ms()))
    })
}

/// Runs `f`, which appends reverts. If the stream is that of a tracked table, what the transaction has changed there
/// becomes events first.
pub fn reverting<T>(stream: &Stream, f: impl FnOnce() -> Result<T>) -> Result<T> {
    write_all()?;
    appending(stream.table, f)
}

/// Returns what moves add to a revert of the events of a stream with these ids and keys.
pub fn other_halves(stream: &str, targets: BTreeMap<Uuid, String>) -> Result<Halves> {
    write_all()?;
    refuse_merged(stream, &targets)?;
    revert::complete(stream, &targets)
}

/// Raises an error if a revert would leave its event's change of a CRDT value, since a later event has it too.
fn refuse_merged(stream: &str, targets: &BTreeMap<Uuid, String>) -> Result<()> {
    for (table, keys) in part::by_table(stream, targets.values().cloned())? {
        let Some(part) = part::find(table, stream)?.filter(|part| !part.crdts.is_empty()) else { continue };
        with_histories(&part, Visibility::Latest, |histories| {
            for key in &keys {
                if let Some(property) = histories.of(key)?.merged_into_later(|id| targets.contains_key(id)) {
                    let name = part.column(property).map_or(property, |column| &column.name);
                    let message = format!("cannot revert a change of column \"{name}\" in row \"{}\"", part.shown(key));
                    return Err(Error::new(state::WRONG_STATE, message)
                        .detail("The column has a CRDT type, and a later value includes the change.")
                        .hint("Make the opposite change by an UPDATE.")
                        .into());
                }
            }
            Ok(())
        })?;
    }
    Ok(())
}

/// Writes the rows of some keys of each stream as their events give them, if it is that of a tracked table. The keys
/// that moved rows are `leaving` come first.
pub fn apply(keys: Vec<(&Stream, BTreeSet<String>)>, leaving: &BTreeMap<String, BTreeSet<String>>) -> Result<()> {
    for are_leaving in [true, false] {
        for (stream, keys) in &keys {
            let is_leaving = |key: &String| leaving.get(&stream.name).is_some_and(|all| all.contains(key));
            let keys = keys.iter().filter(|key| is_leaving(key) == are_leaving).cloned();
            let mut parts = Vec::new();
            for (table, keys) in part::by_table(&stream.name, keys)? {
                parts.extend(part::find(table, &stream.name)?.map(|part| (part, keys)));
            }
            for (part, keys) in if parts.len() > 1 { in_order(parts)? } else { parts } {
                keys.iter().filter(|_| are_leaving).try_for_each(|key| refuse_children(&part, key))?;
                apply_to(part, stream, keys)?;
            }
        }
    }
    Ok(())
}

/// Raises an error if rows refer to one that is about to leave its place. A cascade would delete them for good.
fn refuse_children(part: &Tracked, key: &str) -> Result<()> {
    let foreign_keys = catalog::foreign_keys_to(part.table)?;
    if foreign_keys.is_empty() || with_histories(part, Visibility::Latest, |all| Ok(all.of(key)?.row().is_some()))? {
        return Ok(());
    }
    spi::with_latest_snapshot(|| {
        let (label, columns) = (catalog::rows_label(part.table)?, catalog::naming_columns(part.table)?);
        let row = Vec::from_iter(catalog::values_of_row(&label, &columns, &values_of_key(part, key)?)?);
        for foreign_key in &foreign_keys {
            if !spi::as_table_owner(foreign_key.child, || foreign_key.referred(&row))?.is_empty() {
                let detail = format!("Rows of {} refer to it.", catalog::quoted_table(foreign_key.child)?);
                return Err(revert::refusal(&Place { part: part.clone(), key: key.to_owned() }, &detail)?);
            }
        }
        Ok(())
    })
}

/// Puts the rows of a scope's tables in an order that foreign keys allow: parents come first, and go last.
fn in_order(parts: Vec<(Tracked, BTreeSet<String>)>) -> Result<Vec<(Tracked, BTreeSet<String>)>> {
    let parents =
        BTreeMap::from_iter(parts.iter().filter_map(|(it, _)| Some((&it.stream, it.scoping()?.parent.as_ref()?))));
    let mut steps = Vec::new();
    for (part, keys) in &parts {
        let depth = std::iter::successors(Some(&part.stream), |it| parents.get(it).copied()).take(parts.len()).count();
        let gone = with_histories(part, Visibility::Latest, |histories| {
            let if_gone = |key: &String| Ok(histories.of(key)?.row().is_none().then(|| key.clone()));
            keys.iter().map(if_gone).filter_map(Result::transpose).collect::<Result<BTreeSet<_>>>()
        })?;
        steps.extend([(depth, part, keys - &gone), (usize::MAX - depth, part, gone)]);
    }
    steps.sort_by_key(|(turn, ..)| *turn);
    Ok(steps.into_iter().map(|(_, part, keys)| (part.clone(), keys)).collect())
}

fn apply_to(tracked: Tracked, stream: &Stream, keys: BTreeSet<String>) -> Result<()> {
    let table = tracked.table;
    let _waiver = streams::Waiver::begin();
    refuse_unfinished(table)?;
    catalog::note_reverts(&stream.name)?;
    let access = catalog::row_access(table)?;
    // Otherwise events could arrive unseen for a row that is about to come back.
    advisory::lock_rows(table, pg_sys::ShareLock)?;
    // A revert may take back what had settled a conflict.
    catalog::note_contested(table, stream.id, &Vec::from_iter(keys.iter().cloned()))?;
    let rows = with_histories(&tracked, Visibility::Latest, |histories| {
        histories.refuse_incomplete()?;
        keys.into_iter().map(|key| write(histories, &access, &key).map(|row| (key, row))).collect()
    })?;
    write_expecting(Some(&Expected { part: tracked.clone(), rows }))
}

/// Writes a row as its events give it, and returns that. Columns that have the value already are left alone.
fn write(histories: &Histories, access: &RowAccess, key: &str) -> Result<Option<ExpectedRow>> {
    let tracked = histories.tracked;
    let texts = match subtransaction::attempt(|| key_texts(tracked, key).and_then(|texts| access.readable(texts)))? {
        // An event that was written by hand may have a key that no row can have.
        Err(failure) if failure.class() == ErrorClass::Refusal => return Ok(None),
        texts => texts?,
    };
    spi::connect_as_caller(|spi| {
        let (row, mut content) = (access.lock(spi, &texts)?, Content::of(tracked));
        let mut present = |number: usize| {
            let value = row.as_ref().map(|row| row.get(&tracked.columns[number].place).copied().flatten());
            // SAFETY: a value of the column.
            value.map(|value| unsafe { content.json(number, value) }).transpose()
        };
        for (number, text) in tracked.key.iter().zip(&texts) {
            // Or it may spell the key of another row differently.
            if present(*number)?.is_some_and(|json| own_text(&json).as_ref() != Some(text)) {
                return Ok(None);
            }
        }
        let history = histories.of(key)?;
        if is_in_other_scope(tracked, row.as_ref())? {
            return if history.row().is_none() { Ok(None) } else { Err(in_other_scope(tracked, key)) };
        }
        let Some((told, patches)) = history.row().map(|row| told(tracked, &row)).zip(history.patches(|_| true)) else {
            return row.map_or(Ok(()), |_| access.delete(spi, &texts)).map(|()| None);
        };
        let (mut cells, mut defaults) = (Vec::new(), Vec::new());
        for (number, (column, json)) in tracked.columns.iter().zip(&told).enumerate() {
            let is_reset = patches.get(column.property.as_str()) == Some(&Patch::Reset);
            if let Some(at) = tracked.key.iter().position(|other| *other == number) {
                cells.extend(row.is_none().then(|| Cell { place: column.place, text: Some(texts[at].clone()) }));
            } else if let Some(json) = json
                && present(number)?.as_ref() != Some(json)
            {
                cells.push(Cell { place: column.place, text: session_text(column, json)? });
            } else if is_reset && (column.has_default || !column.is_not_null) {
                defaults.push(column.place);
            }
        }
        let of_parent = tracked.scope().filter(|(column, _)| row.is_none() && column.name == catalog::SCOPE_COLUMN);
        cells.extend(of_parent.map(|(column, text)| Cell { place: column.place, text: text.map(str::to_owned) }));
        match row {
            None => access.insert(spi, &cells)?,
            Some(_) if cells.is_empty() && defaults.is_empty() => {}
            Some(_) => access.update(spi, &texts, &cells, &defaults)?,
        }
        if tracked.scoping().is_some() && is_in_other_scope(tracked, access.lock(spi, &texts)?.as_ref())? {
            return Err(in_other_scope(tracked, key));
        }
        // A value that only this site's default has given must become an event.
        let expected =
            |(json, column): (Option<_>, &Column)| json.or(column.needs_event.then(|| ANYTHING_ELSE.to_owned()));
        Ok(Some(told.into_iter().zip(&tracked.columns).map(expected).collect()))
    })
}

fn is_in_other_scope(tracked: &Tracked, values: Option<&BTreeMap<usize, Option<Datum>>>) -> Result<bool> {
    let mut row = Row::of_nulls(tracked.width);
    values.into_iter().flatten().for_each(|(place, value)| row.set(*place, *value));
    // SAFETY: a row of the table.
    Ok(values.is_some() && !unsafe { tracked.has_row(&row)? })
}

fn in_other_scope(tracked: &Tracked, key: &str) -> Failure {
    let message = format!("cannot bring row \"{key}\" back in \"{}\"", tracked.stream_name());
    Error::new(state::WRONG_STATE, message)
        .hint("It or its parent is in another scope. Move that back by an UPDATE.")
        .into()
}

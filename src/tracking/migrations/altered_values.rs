//! The values that ALTER TABLE gives to rows without firing triggers: those of new columns, and those of a new type.
//!
//! Must hold: after the statement, each row is what its events and the first values give, or the statement fails.

use crate::catalog::{self, RowEvent};
use crate::error::{Error, Failure, Result, state};
use crate::pg::boundary;
use crate::pg::guc::GucGuard;
use crate::state::step::{self, Runner};
use crate::state::transaction;
use crate::tracking::declare::differences;
use crate::tracking::merge;
use crate::tracking::migrations::first_values::{self, Proposals};
use crate::tracking::migrations::parse_tree::Statement;
use crate::tracking::migrations::{defaults, later_rows};
use crate::tracking::partitions::hidden;
use crate::tracking::table::column::Column;
use crate::tracking::table::conversion::{loses, shown};
use crate::tracking::table::event_text::{ANYTHING_ELSE, ExpectedRow, own_text, told};
use crate::tracking::table::row_text::{Before, Content, Row};
use crate::tracking::table::{Part, Tracked};
use gundb_core::SiteId;
use gundb_core::tracked::Doubt;
use gundb_core::tracked::UPDATED;
use pgrx::pg_sys;
use std::collections::BTreeMap;

/// Tells other sites of a table's changed columns, and fills new ones with what other sites have given them.
pub fn share_columns(before: &Tracked, now: &Tracked, origin: SiteId) -> Result<()> {
    let is_new = |column: &&Column| !before.properties.contains_key(&column.place);
    let (mut own, mut varying) = (Proposals::new(), Vec::new());
    for column in now.all_columns().filter(is_new) {
        let added = defaults::added_value(now.table, column)?;
        // A column that was generated until now has values too.
        if added.is_none() && (column.place < before.width || defaults::has_default(now.table, column)?) {
            varying.push(column.property.clone());
        }
        own.insert(
            column.declared.clone(),
            added.map_or_else(|| defaults::default_value(now.table, column), |it| Ok(Some(it)))?,
        );
    }
    let known =
        first_values::properties(now.columns.iter().filter(is_new).filter(|it| now.declarations.knows(&it.declared)));
    first_values::publish(now, origin, own.clone())?;
    let now = first_values::reread(now)?;
    let gives_way = |column: &&Column| now.basis(column).first != own[&column.declared];
    let replaced = now.columns.iter().filter(is_new).filter(gives_way).collect::<Vec<_>>();
    for Column { name, first, .. } in &replaced {
        let value = first.as_ref().map(ToString::to_string).unwrap_or_default();
        boundary::notice(format!(
            "existing rows get {value:.60} in column \"{name}\", as at the site that added it first"
        ))?;
    }
    if !replaced.is_empty() {
        let replaced = first_values::properties(replaced.into_iter());
        varying.retain(|property| !replaced.contains(property));
        merge::rewrite_all(&now, Some(&replaced))?;
    }
    // This comes first, since a row that is written again gets the first value in place of its own.
    let was_generated = now.all_columns().filter(is_new).any(|column| column.place < before.width);
    let is_author = step::running() != Some(Runner::Follower);
    let step = transaction::with(|t| t.step.as_ref()?.number).filter(|_| was_generated && is_author);
    let written = differences::write_unspoken(&now, &varying, ANYTHING_ELSE, step)?;
    doubt_numbers(&now, &varying, written)?;
    if !known.is_empty() {
        merge::rewrite_spoken(&now, &known)?;
    }
    first_values::mark_fresh(&now, now.all_columns().filter(is_new))
}

/// Marks the rows that a follower has numbered by a new sequence. It has counted from 1, as the author has.
fn doubt_numbers(tracked: &Tracked, properties: &[String], written: BTreeMap<Part, Vec<String>>) -> Result<()> {
    let step = transaction::with(|t| t.step.as_ref()?.number).filter(|_| step::running() == Some(Runner::Follower));
    let Some(step) = step.filter(|_| !written.is_empty()) else { return Ok(()) };
    let is_new = |name: &str| tracked.columns.iter().any(|it| it.name == name && properties.contains(&it.property));
    if !catalog::sequences_of(tracked.table)?.iter().any(|sequence| is_new(&sequence.column)) {
        return Ok(());
    }
    written
        .into_iter()
        .try_for_each(|(part, keys)| later_rows::mark(&tracked.with_part(part), &keys, step, Doubt::Numbered))
}

/// The relation of a value after ALTER TYPE to the value of its event.
enum Cast {
    Faithful,
    /// The old type could not hold or spell the event's value, which the row must take now.
    Outdated,
    /// The statement has made another value of it.
    Computed,
}

/// Compares the columns whose type has changed with their events.
/// Returns false if keys of a shared table have changed.
pub fn follow_types(before: &Tracked, now: &Tracked, statement: &Statement) -> Result<bool> {
    let pair = |(number, new): (usize, &'_ Column)| {
        let old = before.columns.iter().position(|old| old.place == new.place)?;
        let was = &before.columns[old];
        // Sites that have a text already may have written what the old type has read in its own way, as 01067 for 1067.
        let may_be_respelt =
            was.characters_max.is_none() && new.characters_max.is_some() && !was.other_types.is_empty();
        (statement.converted.contains(&new.name) || !was.fits_into(new) || may_be_respelt).then_some((number, old))
    };
    let changed = now.columns.iter().enumerate().filter_map(pair).collect::<Vec<_>>();
    if changed.is_empty() {
        return Ok(true);
    }
    let (is_shared, mut outdated) = (now.declarations.is_shared()?, BTreeMap::<_, Vec<_>>::new());
    let mut has_same_keys = !now.key_names().iter().any(|name| statement.computed.contains(name));
    differences::appending_for_each_key(now, |content, key, row, history| {
        let Some((row, events)) = row.zip(history.row().map(|row| told(content.tracked, &row))) else {
            has_same_keys &= row.is_none() || changed.iter().all(|(new, _)| !now.key.contains(new));
            return Ok(None);
        };
        let mut written: ExpectedRow = vec![None; events.len()];
        for &(number, old) in changed.iter().filter(|(number, _)| !now.key.contains(number)) {
            let (Some(json), column) = (&events[number], &now.columns[number]) else { continue };
            match judge(content, number, column, &before.columns[old], json, row)? {
                Cast::Faithful => {}
                Cast::Outdated => outdated.entry(content.tracked.part.clone()).or_default().push(key.to_owned()),
                Cast::Computed if is_shared => {
                    // SAFETY: a value of the column.
                    let cast = unsafe { content.json(number, row.value(column))? };
                    return Err(cast_computes(now, column, key, json, &cast)?);
                }
                Cast::Computed => written[number] = Some(ANYTHING_ELSE.to_owned()),
            }
        }
        // SAFETY: a row of the table.
        let data = unsafe { content.data(Before::Expected(&written), row)? };
        Ok(data.map(|data| RowEvent::new(UPDATED, key.to_owned(), data)))
    })?;
    for (part, keys) in outdated {
        merge::rewrite(
            &now.with_part(part),
            keys,
            &first_values::properties(changed.iter().map(|(number, _)| &now.columns[*number])),
        )?;
    }
    if !has_same_keys && !is_shared {
        hidden::refuse_computing(now)?;
        differences::write(now, &[])?;
    }
    Ok(has_same_keys || !is_shared)
}

fn judge(content: &mut Content, number: usize, new: &Column, old: &Column, json: &str, row: &Row) -> Result<Cast> {
    // SAFETY: a row of the table.
    let is_as_told = unsafe { content.is_as_told(number, json, row)? };
    let text = own_text(json);
    let holds = |column: &Column, peer: &Column| -> Result<bool> {
        let Some(text) = &text else { return Ok(true) };
        shown(column, text)?.map_or(Ok(false), |shown| Ok(!loses(column, text, &shown, Some(peer))?))
    };
    let is_spelt_by =
        |column| text.as_ref().map_or(Ok(true), |text| shown(column, text).map(|it| it.as_ref() == Some(text)));
    Ok(if is_ambiguous(new, json)? {
        Cast::Computed
    } else if is_as_told && holds(new, old)? {
        Cast::Faithful
    } else if new.is_stale || !holds(old, new)? || is_spelt_by(new)? && !is_spelt_by(old)? {
        Cast::Outdated
    } else {
        Cast::Computed
    })
}

/// Returns true if sites would read a text as different dates, each by its DateStyle.
fn is_ambiguous(column: &Column, json: &str) -> Result<bool> {
    let has_date = [pg_sys::DATEOID, pg_sys::TIMESTAMPOID, pg_sys::TIMESTAMPTZOID].contains(&column.base.0);
    let begins_with_year = |text: &str| text.bytes().take_while(u8::is_ascii_digit).count() == 4;
    let Some(text) = own_text(json).filter(|text| has_date && !begins_with_year(text)) else { return Ok(false) };
    let read = |style| {
        let _style = GucGuard::new(c"DateStyle", style);
        shown(column, &text)
    };
    Ok(read(c"ISO, DMY")? != read(c"ISO, MDY")?)
}

fn cast_computes(tracked: &Tracked, column: &Column, key: &str, event: &str, cast: &str) -> Result<Failure> {
    let (label, name) = (catalog::quoted_table(tracked.table)?, &column.name);
    let first_choice = match column.base.0 {
        _ if is_ambiguous(column, event)? => "First give the dates the form 2026-04-03, by an UPDATE.".to_owned(),
        _ if column.is_time => "If the times are meant as UTC, run SET LOCAL TimeZone = 'UTC'; first.".to_owned(),
        pg_sys::FLOAT8OID => {
            format!("To keep the digits, write USING {}::text::float8.", catalog::quote_identifier(name))
        }
        _ => "If the values are too long or too exact, shorten or round them by an UPDATE first.".to_owned(),
    };
    let hint = format!(
        "{first_choice} Otherwise add a column, fill it by gundb.once('name', 'UPDATE ...'), then drop the old one."
    );
    Ok(Error::new(
        state::IMMUTABLE,
        format!("the new type changes values of column \"{name}\" of shared table {label}"),
    )
    .detail(format!("Key {key}: {event:.60} would become {cast:.60}. That makes no event, so sites would differ."))
    .hint(hint)
    .into())
}

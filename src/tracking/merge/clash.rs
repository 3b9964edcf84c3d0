//! Finds rows whose events give them one unique value, and appends the events by which one of them gives way.
//!
//! Must hold: a clash is judged between rows as their events give them, never by a row that is late.

use crate::catalog::{self, RowEvent};
use crate::error::Result;
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::spi;
use crate::pg::subtransaction::Subtransaction;
use crate::tracking::column::Column;
use crate::tracking::constraints::Kind;
use crate::tracking::events::Appender;
use crate::tracking::histories::{Histories, History};
use crate::tracking::merge::holders::Holder;
use crate::tracking::merge::row::{self, Lack};
use crate::tracking::merge::writer::{Found, Triggers, with_writer};
use crate::tracking::table::Tracked;
use crate::tracking::versions::place_of;
use gundb_core::Json;
use gundb_core::tracked::{CLASH, Concession, Patch, Settlement, UniqueColumn};
use std::borrow::Cow;
use std::collections::BTreeSet;

/// Settles clashes of rows that wait for unique values, and which this transaction has locked. Returns the keys that
/// gave way; their rows are yet to be written.
pub fn settle(histories: &Histories, blocked: &BTreeSet<String>) -> Result<BTreeSet<String>> {
    let tracked = histories.tracked;
    let clashes = attempt(LockTimeout::Short, || confirmed(tracked, blocked, find(histories, blocked)?))?;
    let (mut yielded, mut events) = (BTreeSet::new(), Vec::new());
    for (key, holder) in clashes.unwrap_or_default() {
        if yielded.contains(&key) || yielded.contains(&holder.key) {
            continue;
        }
        let (constraint, columns) = (&tracked.constraints[holder.constraint], columns(tracked, holder.constraint)?);
        let claim = |key: String| -> Result<_> {
            let history = histories.of(&key)?;
            Ok(((history.row().and_then(|row| row.claimed_at(&columns)), key), history))
        };
        let mut claims = [claim(key)?, claim(holder.key)?];
        claims.sort_by(|a, b| a.0.cmp(&b.0));
        let [((_, winner), _), ((Some(_), loser), history)] = claims else { continue };
        let is_tied = |group: &Vec<String>| columns.iter().any(|column| group.contains(&column.name));
        let settlements = history.settlements(&columns, &tracked.groups().find(is_tied).unwrap_or_default());
        histories.check()?;
        for settlement in settlements {
            if is_allowed(tracked, &loser, &history, &settlement)? {
                let id = Some(settlement.id);
                let (kind, data, clash) = settlement.event(&constraint.name, &winner);
                let event = RowEvent { id, ..RowEvent::new(kind, loser.clone(), Json::Object(data).to_string()) };
                events.push((event, clash.to_json()));
                yielded.insert(loser);
                break;
            }
        }
    }
    spi::as_table_owner(tracked.table, || {
        let mut appender = Appender::open(tracked)?;
        events.into_iter().try_for_each(|(event, clash)| appender.push_noting(event, CLASH, clash))?;
        appender.flush()
    })?;
    Ok(yielded)
}

/// Returns pairs of rows that clash. Only the table's indexes can tell, so the blocked rows are deleted and inserted as
/// their events give them, which is then rolled back.
fn find(histories: &Histories, blocked: &BTreeSet<String>) -> Result<Vec<(String, Holder)>> {
    let (trial, mut clashes) = (Subtransaction::begin()?, Vec::new());
    with_writer(histories.tracked, Triggers::None, |writer| {
        let mut places = Vec::new();
        for key in blocked {
            writer.for_row(|writer| {
                let key_row = writer.key_row(key)?;
                let found = writer.find(&key_row)?;
                places.extend((found != Found::Busy).then(|| (key, writer.old_place())));
                if found == Found::Row { writer.delete() } else { Ok(()) }
            })?;
        }
        places.into_iter().try_for_each(|(key, place)| {
            writer.for_row(|writer| {
                let key_row = writer.key_row(key)?;
                place.map_or(Ok(()), |place| writer.recall(place))?;
                let Some(row) = row::wanted(writer, histories, key, &key_row, Lack::Anything)?.row else {
                    return Ok(());
                };
                writer.old = None;
                writer.stage(&row)?;
                let holders = writer.holders(writer.tracked.unique_constraints())?;
                if holders.is_empty() {
                    return writer.write(&row);
                }
                clashes
                    .extend(holders.into_iter().filter(|holder| !holder.is_busy).map(|holder| (key.clone(), holder)));
                Ok(())
            })
        })
    })?;
    trial.undo().map(|()| clashes)
}

/// Returns the clashes whose holders show their events, and locks these.
fn confirmed(
    tracked: &Tracked,
    blocked: &BTreeSet<String>,
    clashes: Vec<(String, Holder)>,
) -> Result<Vec<(String, Holder)>> {
    let late = catalog::late_stamps(tracked.table, clashes.iter().map(|(_, holder)| holder.key.as_str()))?;
    with_writer(tracked, Triggers::None, |writer| {
        let mut confirmed = Vec::new();
        for (key, holder) in clashes {
            let mut is_unchanged = || {
                writer.for_row(|writer| {
                    let key_row = writer.key_row(&holder.key)?;
                    writer.find(&key_row)?;
                    Ok(writer.old_place().is_some_and(|place| place_of(&place) == place_of(&holder.place)))
                })
            };
            if blocked.contains(&holder.key) || !late.contains_key(&holder.key) && is_unchanged()? {
                confirmed.push((key, holder));
            }
        }
        Ok(confirmed)
    })
}

/// Returns the columns of a constraint in which a row can give way. References to other rows come last.
fn columns(tracked: &Tracked, constraint: usize) -> Result<Vec<UniqueColumn>> {
    let (places, index) = (&tracked.constraints[constraint].places, tracked.unique_index(constraint)?);
    let references = tracked.constraints.iter().filter(|other| matches!(other.kind, Kind::ForeignKey));
    let references = references.flat_map(|other| &other.places).collect::<BTreeSet<_>>();
    let mut columns = tracked.value_columns().filter(|column| places.contains(&column.place)).collect::<Vec<_>>();
    columns.sort_by_key(|column| references.contains(&column.place));
    let described = |column: &Column| {
        let is_in_key = index.key.contains(&column.place);
        let may_be_marked = is_in_key && !index.is_exclusion && !references.contains(&column.place);
        UniqueColumn {
            name: column.property.clone(),
            may_be_null: is_in_key && !column.is_not_null && !index.nulls_clash,
            marked_length_max: column.characters_max.filter(|_| may_be_marked),
        }
    };
    Ok(columns.into_iter().map(described).collect())
}

/// Returns whether the table's types and checks take a row after it has given way.
fn is_allowed(tracked: &Tracked, key: &str, history: &History, settlement: &Settlement) -> Result<bool> {
    let Concession::Replace(property, value) = &settlement.concession else { return Ok(true) };
    let mut patches = history.patches(|_| true).unwrap_or_default();
    patches.insert(property, Patch::Set(Cow::Borrowed(value)));
    let checked = attempt(LockTimeout::Short, || {
        with_writer(tracked, Triggers::None, |writer| {
            let key_row = writer.key_row(key)?;
            writer.find(&key_row)?;
            let row = row::patched(writer, &key_row, &patches)?;
            writer.stage(&row)?;
            writer.check()
        })
    })?;
    Ok(checked.is_ok())
}

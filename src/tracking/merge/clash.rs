//! Finds rows whose events give them one unique value, and appends the events by which one of them gives way.
//!
//! Must hold: a clash is judged between rows as their events give them, never by a row that is delayed. It is not
//! settled if the author of either row was free of the constraint: the row waits for this site's migration instead.
//! [`gundb_core::tracked::clash_round`] decides.

use crate::catalog::{self, OutstandingStep, RowEvent, SchemaNote};
use crate::error::{Failure, Result, state};
use crate::pg::attempt::{LockTimeout, attempt};
use crate::pg::spi;
use crate::pg::subtransaction::Subtransaction;
use crate::tracking::capture::appender::Appender;
use crate::tracking::merge::holders::Holder;
use crate::tracking::merge::numbers::Numbers;
use crate::tracking::merge::row::{self, Lack};
use crate::tracking::merge::target::Triggers;
use crate::tracking::merge::twins::are_twins;
use crate::tracking::merge::writer::{Found, Writer, with_writer};
use crate::tracking::migrations::first_values;
use crate::tracking::past::histories::{Histories, History};
use crate::tracking::scopes::streams;
use crate::tracking::table::Tracked;
use crate::tracking::table::column::Column;
use crate::tracking::table::declarations::{Declarations, own_sites};
use crate::tracking::table::row_text::Row;
use crate::tracking::table::row_versions::tid_of;
use gundb_core::Json;
use gundb_core::tracked::clash_round::{
    self, Claimant, ClashingTable, ConstrainedColumn, FreeNumber, IndexKind, Offer, Pair, Settled, Trial,
};
use gundb_core::tracked::{CLASH, CLOSES, Patch, Settlement, UPDATED, UniqueColumn};
use pgrx::pg_sys::ItemPointerData;
use std::borrow::Cow;
use std::collections::BTreeSet;

/// Settles clashes of rows that wait for unique values, and which this transaction has locked. Returns the keys that
/// gave way; their rows are yet to be written.
pub fn settle(histories: &Histories, blocked: &BTreeSet<String>) -> Result<BTreeSet<String>> {
    // The step may drop the constraint, or convert the rows.
    if OutstandingStep::read()?.is_some() {
        return Ok(BTreeSet::new());
    }
    let tracked = histories.tracked;
    let mut numbers = Numbers::of(tracked)?;
    let clashes = attempt(LockTimeout::Short, || confirmed(tracked, blocked, find(histories, blocked, &mut numbers)?))?;
    let pairs = pairs(histories, clashes.unwrap_or_default())?;
    let settled = clash_round::settle(&mut Round { histories, numbers }, pairs, tracked.declarations.choices().clash)?;
    let mut yielded = BTreeSet::new();
    let mut events = Vec::new();
    let mut harmless = Vec::new();
    for Settled { pair, settlement, is_harmless } in settled {
        harmless.extend(is_harmless.then(|| pair.loser.clone()));
        let id = Some(settlement.id);
        let (kind, data, clash) = settlement.event(&tracked.constraints[pair.constraint].name, &pair.winner);
        let event = RowEvent { id, ..RowEvent::new(kind, pair.loser.clone(), Json::Object(data).to_string()) };
        events.push((event, clash.to_json()));
        yielded.insert(pair.loser);
    }
    spi::as_table_owner(tracked.table, || {
        let mut appender = Appender::open(tracked)?;
        events.into_iter().try_for_each(|(event, clash)| appender.push_noting(event, CLASH, clash))?;
        let close = |key: String| RowEvent::new(UPDATED, key, "{}".to_owned());
        harmless.into_iter().try_for_each(|key| appender.push_noting(close(key), CLOSES, Json::Bool(true)))?;
        appender.flush()
    })?;
    Ok(yielded)
}

/// Reads the claims of the rows in each clash. Returns the pairs of which one row gives way.
fn pairs(histories: &Histories, clashes: Vec<(String, Holder)>) -> Result<Vec<Pair>> {
    // A constraint that this site has added counts as new only once it is declared.
    first_values::amend(&*first_values::reread(histories.tracked)?)?;
    let declarations = Declarations::read(&histories.tracked.stream)?;
    let layouts = declarations.shared_layouts();
    let own = own_sites()?;
    let mut pairs = Vec::new();
    for (waiting, Holder { constraint, key: holder, foreign, .. }) in clashes {
        let columns = columns(histories.tracked, constraint, None)?;
        let claimant = |key: String| -> Result<_> {
            Ok(Claimant { claim: histories.of(&key)?.row().and_then(|row| row.claim(&columns)), key })
        };
        let waiting = claimant(waiting)?;
        let holder = foreign.is_none().then(|| claimant(holder)).transpose()?;
        let declared = histories.tracked.declared_constraint(constraint)?;
        let is_free = |author| !own.contains(&author) && layouts.is_free_of(author, &declared);
        pairs.extend(Pair::of(constraint, waiting, holder, is_free));
    }
    Ok(pairs)
}

/// A table during one round of settlements.
struct Round<'a> {
    histories: &'a Histories<'a>,
    numbers: Numbers,
}

impl<'a> ClashingTable for Round<'a> {
    type History = History<'a>;
    type Error = Failure;

    fn offer(&mut self, pair: &Pair) -> Result<Offer> {
        self.numbers.offer(self.histories.tracked, pair.constraint, &pair.waiting)
    }

    fn take_offer(&mut self, pair: &Pair) {
        self.numbers.in_series.take(pair.constraint, &pair.waiting);
    }

    fn settlements(&self, pair: &Pair, free: Option<FreeNumber>) -> Result<(History<'a>, Vec<Settlement>)> {
        let tracked = self.histories.tracked;
        let columns = columns(tracked, pair.constraint, free)?;
        let history = self.histories.of(&pair.loser)?;
        let is_tied = |group: &Vec<String>| columns.iter().any(|column| group.contains(&column.name));
        let tied = tracked.groups().find(is_tied).unwrap_or_default();
        let settlements = history.settlements_from(tracked.declarations.choices().clash, &columns, &tied);
        self.histories.check().map(|()| (history, settlements))
    }

    fn try_out(&self, key: &str, history: &History, column: &str, value: &Json) -> Result<Trial> {
        let mut patches = history.patches(|_| true).unwrap_or_default();
        patches.insert(column, Patch::Set(Cow::Borrowed(value)));
        let checked = attempt(LockTimeout::Short, || {
            with_writer(self.histories.tracked, Triggers::None, |writer| {
                let key_row = writer.key_row(key)?;
                writer.find(&key_row)?;
                let row = row::patched(writer, &key_row, &patches)?;
                writer.stage(&row)?;
                writer.check()
            })
        })?;
        Ok(match checked {
            Ok(()) => Trial::Accepted,
            Err(why) if why.sqlstate.as_bytes() == state::LOCK_NOT_AVAILABLE => Trial::Locked,
            Err(_) => Trial::Refused,
        })
    }

    fn are_twins(&self, pair: &Pair) -> Result<bool> {
        are_twins(self.histories, &pair.loser, &pair.winner)
    }
}

/// Returns pairs of rows that clash, and counts the numbers that are in use. Only the table's indexes can tell, so the
/// blocked rows are deleted and inserted as their events give them, which is then rolled back.
fn find(histories: &Histories, blocked: &BTreeSet<String>, numbers: &mut Numbers) -> Result<Vec<(String, Holder)>> {
    let (trial, mut clashes) = (Subtransaction::begin()?, Vec::new());
    with_writer(histories.tracked, Triggers::None, |writer| {
        let (mut places, mut waiting) = (Vec::new(), Vec::new());
        for key in blocked {
            writer.for_row(|writer| {
                let key_row = writer.key_row(key)?;
                let found = writer.find(&key_row)?;
                places.extend(matches!(found, Found::Nothing | Found::Row).then(|| (key, writer.old_place())));
                if found == Found::Row { writer.delete() } else { Ok(()) }
            })?;
        }
        for (key, place) in places {
            writer.for_row(|writer| {
                let Some(row) = stage_anew(writer, histories, key, place)? else { return Ok(()) };
                let holders = writer.holders(writer.tracked.unique_constraints())?;
                if holders.is_empty() {
                    return writer.write(&row);
                }
                waiting.push((key, place));
                clashes
                    .extend(holders.into_iter().filter(|holder| !holder.is_busy).map(|holder| (key.clone(), holder)));
                Ok(())
            })?;
        }
        waiting.into_iter().try_for_each(|(key, place)| {
            writer.for_row(|writer| {
                stage_anew(writer, histories, key, place)?.map_or(Ok(()), |row| numbers.count(writer, key, &row))
            })
        })
    })?;
    trial.undo().map(|()| clashes)
}

/// Stages the row of a key as one to insert. `place` is that of its version that the trial has deleted.
fn stage_anew(
    writer: &mut Writer,
    histories: &Histories,
    key: &str,
    place: Option<ItemPointerData>,
) -> Result<Option<Row>> {
    let key_row = writer.key_row(key)?;
    place.map_or(Ok(()), |place| writer.recall(place))?;
    let Some(row) = row::wanted(writer, histories, key, &key_row, Lack::Anything)?.row else { return Ok(None) };
    writer.old = None;
    writer.stage(&row).map(|()| Some(row))
}

/// Returns the clashes whose holders show their events, and locks these.
fn confirmed(
    tracked: &Tracked,
    blocked: &BTreeSet<String>,
    clashes: Vec<(String, Holder)>,
) -> Result<Vec<(String, Holder)>> {
    let is_hub = tracked.scoping().is_some() && streams::is_hub(tracked)?;
    let delayed = catalog::delayed_row_stamps(tracked.id(), clashes.iter().map(|(_, holder)| holder.key.as_str()))?;
    with_writer(tracked, Triggers::None, |writer| {
        let mut confirmed = Vec::new();
        for (key, holder) in clashes {
            if let Some(part) = holder.foreign {
                let stays = is_hub && catalog::delayed_row_stamps(part, [holder.key.as_str()].into_iter())?.is_empty();
                confirmed.extend(stays.then_some((key, holder)));
                continue;
            }
            let mut is_unchanged = || {
                writer.for_row(|writer| {
                    let key_row = writer.key_row(&holder.key)?;
                    writer.find(&key_row)?;
                    Ok(writer.old_place().is_some_and(|place| tid_of(&place) == tid_of(&holder.place)))
                })
            };
            if blocked.contains(&holder.key) || !delayed.contains_key(&holder.key) && is_unchanged()? {
                confirmed.push((key, holder));
            }
        }
        Ok(confirmed)
    })
}

/// Returns the columns of a constraint in which a row can give way.
pub fn columns(tracked: &Tracked, constraint: usize, free: Option<FreeNumber>) -> Result<Vec<UniqueColumn>> {
    let places = &tracked.constraints[constraint].places;
    let index = tracked.unique_index(constraint)?;
    let references = tracked.references();
    let described = |column: &Column| ConstrainedColumn {
        property: column.property.clone(),
        is_in_index_key: index.key.contains(&column.place),
        is_scope: tracked.scope_column().is_some_and(|scope| scope.place == column.place),
        is_reference: references.contains(&column.place),
        is_not_null: column.is_not_null,
        characters_max: column.characters_max,
        free_number: free.filter(|free| free.place == column.place).map(|free| free.value),
    };
    let columns = tracked.value_columns().filter(|column| places.contains(&column.place)).map(described).collect();
    Ok(clash_round::unique_columns(
        columns,
        IndexKind { is_exclusion: index.is_exclusion, nulls_clash: index.nulls_clash },
    ))
}

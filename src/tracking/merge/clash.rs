//! Finds rows whose events give them one unique value, and appends the events by which one of them gives way.
//!
//! Must hold: a clash is judged between rows as their events give them, never by a row that is late. It is not
//! settled if the author of either row was free of the constraint: the row waits for this site's migration instead.

use crate::catalog::{self, OutstandingStep, RowEvent, SchemaNote};
use crate::error::{Result, state};
use crate::pg::attempt::{AttemptError, LockTimeout, attempt};
use crate::pg::spi;
use crate::pg::subtransaction::Subtransaction;
use crate::tracking::capture::appender::Appender;
use crate::tracking::merge::holders::Holder;
use crate::tracking::merge::numbers::{Numbers, Offer};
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
use gundb_core::tracked::{CLASH, CLOSES, Claim, Concession, FirstStep, Patch, Settlement, UPDATED, UniqueColumn};
use pgrx::pg_sys::ItemPointerData;
use std::borrow::Cow;
use std::collections::BTreeSet;

/// Two rows with one unique value.
struct Pair {
    /// The claim of the row that gives way.
    claim: Claim,
    loser: String,
    winner: String,
    constraint: usize,
    /// Key of the one that is not in the table with that value.
    waiting: String,
}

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
    let (mut yielded, mut events, mut harmless) = (BTreeSet::new(), Vec::new(), Vec::new());
    for pair in pairs(histories, clashes.unwrap_or_default())? {
        if yielded.contains(&pair.loser) || yielded.contains(&pair.winner) {
            continue;
        }
        let Some(settlement) = mildest(histories, &pair, &mut numbers)? else { continue };
        if tracked.declarations.choices().clash == Some(FirstStep::Delete)
            || settlement.concession == Concession::Remove && are_twins(histories, &pair.loser, &pair.winner)?
        {
            harmless.push(pair.loser.clone());
        }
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

/// Decides which row of each clash gives way. The earliest comes first, so that renumbered rows keep their order, and
/// sites with the same events choose the same numbers.
fn pairs(histories: &Histories, clashes: Vec<(String, Holder)>) -> Result<Vec<Pair>> {
    // A constraint that this site has added counts as new only once it is declared.
    first_values::amend(&*first_values::reread(histories.tracked)?)?;
    let declarations = Declarations::read(&histories.tracked.stream)?;
    let layouts = declarations.shared_layouts();
    let own = own_sites()?;
    let mut pairs = Vec::new();
    for (waiting, Holder { constraint, key: holder, foreign, .. }) in clashes {
        let columns = columns(histories.tracked, constraint, None)?;
        let claim =
            |key: String| -> Result<_> { Ok((histories.of(&key)?.row().and_then(|row| row.claim(&columns)), key)) };
        // Between scopes the row that is there stays, since a time can be forged, and its key is not told.
        let mut claims =
            [claim(waiting.clone())?, if foreign.is_some() { (None, String::new()) } else { claim(holder)? }];
        claims.sort();
        let declared = histories.tracked.declared_constraint(constraint)?;
        let mut authors = claims.iter().filter_map(|(claim, _)| Some(claim.as_ref()?.since.site));
        if authors.any(|author| !own.contains(&author) && layouts.is_free_of(author, &declared)) {
            continue;
        }
        let [(_, winner), (Some(claim), loser)] = claims else { continue };
        pairs.push(Pair { claim, loser, winner, constraint, waiting });
    }
    pairs.sort_by_key(|pair| pair.claim);
    Ok(pairs)
}

/// Returns the mildest settlement that the table allows. None if that cannot be told now: a row is never deleted
/// because of a lock, or because its sequence waits for keys.
fn mildest(histories: &Histories, pair: &Pair, numbers: &mut Numbers) -> Result<Option<Settlement>> {
    let tracked = histories.tracked;
    let next = match numbers.offer(tracked, pair.constraint, &pair.waiting)? {
        Offer::Number { column, value } => Some((tracked.columns[column].place, value)),
        Offer::Nothing => None,
        Offer::Later => return Ok(None),
    };
    let (columns, history) = (columns(tracked, pair.constraint, next)?, histories.of(&pair.loser)?);
    let is_tied = |group: &Vec<String>| columns.iter().any(|column| group.contains(&column.name));
    let settlements = history.settlements_from(
        tracked.declarations.choices().clash,
        &columns,
        &tracked.groups().find(is_tied).unwrap_or_default(),
    );
    histories.check()?;
    for settlement in settlements {
        match try_out(tracked, &pair.loser, &history, &settlement)? {
            Err(why) if why.sqlstate.as_bytes() == state::LOCK_NOT_AVAILABLE => break,
            Err(_) => continue,
            Ok(()) => {}
        }
        if matches!(settlement.concession, Concession::Replace(_, Json::Number(_))) {
            numbers.take(pair.constraint, &pair.waiting);
        }
        return Ok(Some(settlement));
    }
    Ok(None)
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
    let late = catalog::late_stamps(tracked.id(), clashes.iter().map(|(_, holder)| holder.key.as_str()))?;
    with_writer(tracked, Triggers::None, |writer| {
        let mut confirmed = Vec::new();
        for (key, holder) in clashes {
            if let Some(part) = holder.foreign {
                let stays = is_hub && catalog::late_stamps(part, [holder.key.as_str()].into_iter())?.is_empty();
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
            if blocked.contains(&holder.key) || !late.contains_key(&holder.key) && is_unchanged()? {
                confirmed.push((key, holder));
            }
        }
        Ok(confirmed)
    })
}

/// Returns the columns of a constraint in which a row can give way. References to other rows come last. `next` is the
/// position of the column that may be renumbered, and a free number.
pub fn columns(tracked: &Tracked, constraint: usize, next: Option<(usize, i64)>) -> Result<Vec<UniqueColumn>> {
    let (places, index) = (&tracked.constraints[constraint].places, tracked.unique_index(constraint)?);
    let references = tracked.references();
    let mut columns = tracked.value_columns().filter(|column| places.contains(&column.place)).collect::<Vec<_>>();
    columns.sort_by_key(|column| references.contains(&column.place));
    let described = |column: &Column| {
        let is_scope = tracked.scope_column().is_some_and(|scope| scope.place == column.place);
        let is_in_key = index.key.contains(&column.place) && !is_scope;
        let may_be_marked = is_in_key && !index.is_exclusion && !references.contains(&column.place);
        UniqueColumn {
            name: column.property.clone(),
            may_be_null: is_in_key && !column.is_not_null && !index.nulls_clash,
            marked_length_max: column.characters_max.filter(|_| may_be_marked),
            next_number: next.filter(|(place, _)| *place == column.place && !is_scope).map(|(_, number)| number),
        }
    };
    Ok(columns.into_iter().map(described).collect())
}

/// Returns the error with which the table's types and checks refuse a row after it has given way, if they do.
fn try_out(
    tracked: &Tracked,
    key: &str,
    history: &History,
    settlement: &Settlement,
) -> Result<core::result::Result<(), AttemptError>> {
    let Concession::Replace(property, value) = &settlement.concession else { return Ok(Ok(())) };
    let mut patches = history.patches(|_| true).unwrap_or_default();
    patches.insert(property, Patch::Set(Cow::Borrowed(value)));
    attempt(LockTimeout::Short, || {
        with_writer(tracked, Triggers::None, |writer| {
            let key_row = writer.key_row(key)?;
            writer.find(&key_row)?;
            let row = row::patched(writer, &key_row, &patches)?;
            writer.stage(&row)?;
            writer.check()
        })
    })
}

//! Brings one row to what its events give.

use crate::error::Result;
use crate::tracking::keys::interleaved;
use crate::tracking::merge::holders::Holder;
use crate::tracking::merge::informed::Informed;
use crate::tracking::merge::own_values;
use crate::tracking::merge::writer::{Found, Writer};
use crate::tracking::partitions::placement::Placement;
use crate::tracking::past::histories::{Histories, History, RawChange};
use crate::tracking::table::row_text::{Row, is_same};
use gundb_core::fold::EventPosition;
use gundb_core::tracked::{Action, CARRIED, Change, Patch, informed_patches, merge_crdts, number, patches_of_insert};
use gundb_core::{Clock, Dot, StreamId};
use gundb_core::{Hlc, Json, Lane, SiteId};
use std::collections::BTreeMap;

/// Number of events from which on a key's old updates are not read again when new ones arrive.
const LONG_HISTORY: usize = 8;

/// Changes of columns by their properties.
pub type Patches<'a> = BTreeMap<&'a str, Patch<'a>>;

/// Events that have just arrived, or that a delayed row lacks.
pub struct Arrived {
    /// The last seq of each lane before them.
    pub after: BTreeMap<(SiteId, Lane), u64>,
    /// Their least stamp.
    pub since: Hlc,
    pub informed: Option<Informed>,
}

impl Arrived {
    /// Returns the events from these on. None if one of these is gone.
    pub fn from_firsts(histories: &Histories, firsts: &Clock) -> Result<Option<Arrived>> {
        let after = firsts.iter().map(|first| ((first.site, first.lane), first.seq - 1)).collect();
        Ok(histories.least_stamp(firsts)?.map(|since| Arrived { after, since, informed: None }))
    }

    /// Returns the first event in each lane.
    pub fn firsts(&self, stream: StreamId) -> Clock {
        self.after.iter().map(|(&(site, lane), after)| Dot { site, stream, lane, seq: after + 1 }).collect()
    }

    /// Adds events that have arrived later.
    pub fn and(mut self, later: &Arrived) -> Arrived {
        for (lane, after) in &later.after {
            self.after.entry(*lane).or_insert(*after);
        }
        Arrived { since: self.since.min(later.since), ..self }
    }

    fn has(&self, mark: &EventPosition) -> bool {
        self.after.get(&(mark.site, mark.lane)).is_some_and(|after| mark.seq > *after)
    }
}

/// The part of its events that a row may lack.
#[derive(Clone, Copy)]
pub enum Lack<'a> {
    Anything,
    /// The events that its entry among the delayed rows names.
    Listed,
    Events(&'a Arrived),
    /// The values of these properties. The row is neither inserted nor deleted.
    Columns(&'a [String]),
}

/// The row that a key should have.
pub struct Wanted {
    pub row: Option<Row>,
    /// True if the key has a long history. Amounts that have arrived may be added to its row, which must happen once.
    pub is_long: bool,
    /// A site whose events of this key do not count, since it began the table apart.
    pub apart: Option<SiteId>,
    /// True if the key may have conflicts.
    pub is_contested: bool,
    /// True if the row has a value that this site has made up, and of which no event speaks.
    pub is_made_up: bool,
}

pub enum RowResult {
    Written {
        is_long: bool,
        apart: Option<SiteId>,
        is_contested: bool,
        is_made_up: bool,
    },
    Busy,
    /// No partition takes the row.
    Unplaced,
    /// Another scope has a row with the key.
    Taken,
    /// Other rows have unique values that this one wants.
    Blocked(Vec<Holder>),
}

/// Writes the row of a key. `informed` are all its new changes, if they are [informed](super::informed).
pub fn write(
    writer: &mut Writer,
    histories: &Histories,
    key: &str,
    lack: Lack,
    informed: Option<&[Change]>,
) -> Result<RowResult> {
    let key_row = writer.key_row(key)?;
    if !matches!(writer.placement, Placement::In(_)) {
        return without_row(histories, key, (writer.placement == Placement::Nowhere).then_some(RowResult::Unplaced));
    }
    let found = writer.find(&key_row)?;
    match found {
        Found::Busy => return Ok(RowResult::Busy),
        Found::Foreign => return without_row(histories, key, Some(RowResult::Taken)),
        Found::Nothing | Found::Row => {}
    }
    let from_memory = informed.map(|changes| of_informed(writer, histories, &key_row, lack, changes)).transpose()?;
    let Wanted { row, is_long, apart, is_contested, is_made_up } = match from_memory.flatten() {
        Some(informed) if cfg!(debug_assertions) => {
            let folded = wanted(writer, histories, key, &key_row, lack)?;
            assert!(is_alike(writer, &informed, &folded), "informed changes differ from the history of row {key}");
            informed
        }
        Some(informed) => informed,
        None => wanted(writer, histories, key, &key_row, lack)?,
    };
    let written = RowResult::Written { is_long, apart, is_contested, is_made_up };
    if matches!(lack, Lack::Columns(_)) && (row.is_none() || found == Found::Nothing) {
        return Ok(written);
    }
    let Some(row) = row else {
        return match found {
            Found::Row if writer.lock_fully()? => {
                writer.old.iter().try_for_each(|old| own_values::keep(histories, key, old))?;
                writer.delete().map(|()| written)
            }
            Found::Nothing if writer.find(&key_row)? == Found::Nothing => Ok(written),
            // A scan can miss a row whose update commits meanwhile, hence the second look.
            _ => Ok(RowResult::Busy),
        };
    };
    let tracked = writer.tracked;
    // SAFETY: rows of the table.
    let differs = |column: &&_| writer.old.as_ref().is_none_or(|old| !unsafe { is_same(column, old, &row) });
    let changed = tracked.columns.iter().filter(differs).map(|column| column.place).collect::<Vec<_>>();
    if changed.is_empty() {
        return Ok(written);
    }
    let is_concerned = |constraint: &usize| {
        found == Found::Nothing || changed.iter().any(|place| tracked.constraints[*constraint].places.contains(place))
    };
    interleaved::pass_keys(tracked, &row, &changed)?;
    writer.stage(&row)?;
    if tracked.unique_constraints().any(|constraint| is_concerned(&constraint)) {
        let holders = writer.holders(tracked.unique_constraints().filter(is_concerned))?;
        if holders.iter().any(|holder| holder.is_busy) || !writer.lock_fully()? {
            return Ok(RowResult::Busy);
        }
        if !holders.is_empty() {
            return writer.check().map(|()| RowResult::Blocked(holders));
        }
    }
    writer.write(&row).map(|()| written)
}

/// Returns the outcome for a key whose row the table cannot show. Its conflicts are listed all the same.
fn without_row(histories: &Histories, key: &str, delayed: Option<RowResult>) -> Result<RowResult> {
    let changes = histories.changes(key)?;
    let is_long = changes.len() >= LONG_HISTORY;
    let is_contested = histories.are_contested(None, changes.iter());
    let apart = apart_in(histories, &changes);
    let delayed = delayed.filter(|_| histories.history(changes).row().is_some());
    histories.check()?;
    Ok(delayed.unwrap_or(RowResult::Written { is_long, apart, is_contested, is_made_up: false }))
}

/// Returns the row that a key should have, made of the one that the writer has found.
pub fn wanted(writer: &mut Writer, histories: &Histories, key: &str, key_row: &Row, lack: Lack) -> Result<Wanted> {
    let Lack::Events(arrived) = lack else {
        return of_history(writer, histories, key_row, lack, histories.changes(key)?);
    };
    let first = histories.first_events(key, LONG_HISTORY, arrived.since)?;
    let is_long = first.len() >= LONG_HISTORY || first.iter().any(RawChange::lacks_data);
    let recent = match is_long {
        _ if writer.old.is_none() => None,
        true => histories.recent_changes(key, arrived.since)?,
        // A row with a short history may be written again for the same events, so it cannot take amounts.
        false if writer.tracked.ever_summed.is_empty() => RawChange::decode_recent(&first, arrived.since),
        false => None,
    };
    if let Some(recent) = recent {
        let earlier = match is_long {
            true => histories.last_before(key, arrived.since)?,
            false => {
                let marks = first.iter().filter(|event| event.kind != CARRIED).map(|event| event.mark);
                marks.filter(|mark| mark.hlc < arrived.since).max()
            }
        };
        let since = recent.iter().filter(|change| change.mark.hlc >= arrived.since);
        let is_contested = histories.are_contested(earlier, since);
        let (apart, history) = (apart_in(histories, &recent), histories.history(recent));
        let patches = history.recent_patches(|mark| arrived.has(mark), &writer.tracked.ever_summed);
        histories.check()?;
        if let Some(patches) = patches {
            let row = Some(patched(writer, key_row, &patches)?);
            return Ok(Wanted { row, is_long, apart, is_contested, is_made_up: false });
        }
    }
    let changes = match is_long {
        true => counting_changes(writer, histories, key, arrived)?,
        false => first.iter().map(RawChange::decode).collect(),
    };
    // New events of lives that have ended may overlap.
    let may_lack_new =
        is_long && changes.first().is_some_and(|it| it.action == Action::Delete && it.mark.hlc >= arrived.since);
    let wanted = of_history(writer, histories, key_row, lack, changes)?;
    let is_contested = wanted.is_contested || may_lack_new && histories.is_contested_since(key, arrived.since)?;
    Ok(Wanted { is_long, is_contested, ..wanted })
}

/// Returns the changes of a key, if possible without those of lives that have ended.
fn counting_changes(writer: &Writer, histories: &Histories, key: &str, arrived: &Arrived) -> Result<Vec<Change>> {
    let Some((ended, changes)) = histories.last_lives(key, arrived.since)? else { return histories.changes(key) };
    let history = histories.history(changes.clone());
    if histories.is_compared(key)? {
        let values = |history: &History| {
            let cells = history.row()?.cells.into_iter();
            Some(Vec::from_iter(cells.map(|(column, cell)| (column.to_owned(), cell.value().into_owned()))))
        };
        assert_eq!(values(&history), values(&histories.of(key)?), "the last lives of row {key}");
    }
    // A row that is still that of an earlier life may have values of which the later events say nothing.
    let is_replaced = || {
        let mut columns = writer.tracked.value_columns();
        history.row().is_none_or(|row| columns.all(|column| row.cells.contains_key(column.property.as_str())))
    };
    if writer.old.is_none() || ended < arrived.since || is_replaced() { Ok(changes) } else { histories.changes(key) }
}

fn apart_in(histories: &Histories, changes: &[Change]) -> Option<SiteId> {
    changes.iter().map(|one| one.mark.site).find(|site| histories.is_apart(site))
}

/// Like [`wanted`], from all changes of the key that can count.
fn of_history(
    writer: &mut Writer,
    histories: &Histories,
    key_row: &Row,
    lack: Lack,
    changes: Vec<Change>,
) -> Result<Wanted> {
    let arrived = match lack {
        Lack::Events(arrived) if writer.old.is_some() => Some(arrived),
        _ => None,
    };
    let (is_long, is_contested) = (changes.len() >= LONG_HISTORY, histories.are_contested(None, changes.iter()));
    let (apart, history) = (apart_in(histories, &changes), histories.history(changes));
    let mut patches = history.patches(|mark| arrived.is_none_or(|arrived| arrived.has(mark)));
    histories.check()?;
    // Patches for a row that is there, and only gets updates, name no other columns than these updates.
    let lacks_event = |patch: Option<&Patch>| patch.map_or(arrived.is_none(), |patch| *patch == Patch::Reset);
    let mut varying = writer.tracked.columns.iter().filter(|column| column.needs_event);
    let is_made_up =
        patches.as_ref().is_some_and(|all| varying.any(|column| lacks_event(all.get(column.property.as_str()))));
    if let (Some(patches), Lack::Columns(properties)) = (&mut patches, lack) {
        patches.retain(|property, _| properties.iter().any(|other| other == property));
    }
    Ok(Wanted {
        row: patches.map(|patches| patched(writer, key_row, &patches)).transpose()?,
        is_long,
        apart,
        is_contested,
        is_made_up,
    })
}

/// Like [`wanted`], from the informed changes alone. None if they are not enough.
fn of_informed(
    writer: &mut Writer,
    histories: &Histories,
    key_row: &Row,
    lack: Lack,
    changes: &[Change],
) -> Result<Option<Wanted>> {
    let Lack::Events(Arrived { informed: Some(informed), .. }) = lack else { return Ok(None) };
    let tracked = writer.tracked;
    let Some(version) = writer.old_writer() else {
        // No earlier life of the row lasts, so the new ones are all that counts.
        let Some(Action::Insert(insert)) = changes.first().map(|first| &first.action) else { return Ok(None) };
        let Some(patches) = patches_of_insert(insert, &tracked.first_values).filter(|_| changes.len() == 1) else {
            return of_history(writer, histories, key_row, lack, changes.to_vec()).map(Some);
        };
        let mut varying = tracked.columns.iter().filter(|column| column.needs_event);
        let is_made_up = varying.any(|column| !patches.contains_key(column.property.as_str()));
        let row = Some(patched(writer, key_row, &patches)?);
        return Ok(Some(Wanted { row, is_long: false, apart: None, is_contested: false, is_made_up }));
    };
    let is_folded = |column: &String| {
        tracked.crdts.contains(column) || histories.dropped.iter().any(|dropped| dropped.property == *column)
    };
    let patches = informed_patches(changes, &tracked.ever_summed, is_folded);
    let Some(patches) = patches.filter(|_| informed.knows_version(version)) else { return Ok(None) };
    let row = Some(patched(writer, key_row, &patches)?);
    Ok(Some(Wanted { row, is_long: false, apart: None, is_contested: false, is_made_up: false }))
}

/// Returns true if two results write the same row. Defaults may differ from one call to the next.
fn is_alike(writer: &Writer, one: &Wanted, other: &Wanted) -> bool {
    let mut columns = writer.tracked.columns.iter().filter(|column| !(one.is_made_up && column.needs_event));
    one.is_made_up == other.is_made_up
        && match (&one.row, &other.row) {
            // SAFETY: rows of the table.
            (Some(one), Some(other)) => columns.all(|column| unsafe { is_same(column, one, other) }),
            (one, other) => one.is_none() && other.is_none(),
        }
}

/// Returns the row that the writer has found, or a new one with its defaults, with these changes.
pub fn patched(writer: &mut Writer, key_row: &Row, patches: &Patches) -> Result<Row> {
    let tracked = writer.tracked;
    let mut row = writer.old.as_ref().unwrap_or(key_row).clone();
    // Only a new row lacks values.
    let mut lacks = if writer.old.is_some() { Vec::new() } else { row.nulls.clone() };
    let mut give = |place: usize| lacks.get_mut(place).into_iter().for_each(|lacks| *lacks = false);
    // The row has the scope of its stream, whatever the events say.
    let scope = tracked.scope_column().map(|column| column.place).inspect(|place| give(*place));
    for (at, column) in tracked.columns.iter().enumerate().filter(|(at, _)| !tracked.key.contains(at)) {
        let Some(patch) = patches.get(column.property.as_str()).filter(|_| Some(column.place) != scope) else {
            continue;
        };
        // SAFETY: a value of the column.
        let mut present = || unsafe { writer.content.parsed(at, row.value(column)) };
        let value = match patch {
            Patch::Set(json) => writer.input.value(at, json)?,
            Patch::Merge(json) => writer.input.value(at, &merge_crdts(&present()?, json))?,
            Patch::Add(amount) => {
                let sum = number(&present()?).map_or_else(|| amount.clone(), |base| base.plus(amount)).to_string();
                writer.input.value(at, &Json::parse(&sum, Default::default()).unwrap_or(Json::String(sum)))?
            }
            Patch::Reset => writer.default_at(column.place)?.or(row.value(column).filter(|_| column.is_not_null)),
        };
        row.set(column.place, value);
        give(column.place);
    }
    for place in (0..lacks.len()).filter(|place| lacks[*place]) {
        row.set(place, writer.default_at(place)?);
    }
    Ok(row)
}

//! The writes to a tracked table that lost, and the event by which a person accepts that.

use crate::catalog::{self, KeyNote, RowEvent, may_read};
use crate::error::Result;
use crate::pg::attempt::if_possible;
use crate::pg::call::{Call, ret};
use crate::pg::scan::Visibility;
use crate::pg::{advisory, spi};
use crate::settings;
use crate::sql_function;
use crate::tracking::capture::appender::Appender;
use crate::tracking::capture::moves::trail;
use crate::tracking::capture::running_statements::refuse_unfinished;
use crate::tracking::capture::trigger::write_all;
use crate::tracking::conflicts::closed_history::HeldHistory;
use crate::tracking::conflicts::losses::{self, Listed};
use crate::tracking::conflicts::overlaps;
use crate::tracking::past::histories::{Histories, History, each_history, with_histories};
use crate::tracking::table::event_text::text_for;
use crate::tracking::table::{self, Tracked};
use gundb_core::stream_name::group_of;
use gundb_core::tracked::{CLOSES, Change, ConflictKind, Loss, RowConflict, UPDATED};
use gundb_core::{Hlc, Json, StreamId};
use pgrx::pg_sys::{self, Datum, Oid};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

sql_function! {
    /// `table_conflicts(table, key)`
    fn gundb_table_conflicts(call) {
        let (tracked, rows) = (readable_table(call)?, call.rows());
        let key = call.text(1).map(|key| tracked.with_prefix(key.to_owned()));
        each_history(&parts_to_list(&tracked)?, Visibility::Snapshot, |histories| {
            each_conflict(histories, key.as_deref(), |key, conflict| rows.push(&row(histories, key, conflict)))
        })?;
        Ok(rows.done())
    }
}

sql_function! {
    /// `close_conflicts(table, key)`
    fn gundb_close_conflicts(call) {
        let tracked = readable_table(call)?;
        if !catalog::has_privilege(tracked.table, "UPDATE")? {
            let label = catalog::quoted_table(tracked.table)?;
            return Err(catalog::denied(&format!("table {label}"), &format!("UPDATE ON {label}"))?);
        }
        refuse_unfinished(tracked.table)?;
        catalog::lock(tracked.table, pg_sys::RowExclusiveLock)?;
        write_all()?;
        // Meanwhile no further conflict arrives, and no key is forgotten.
        advisory::lock_rows(tracked.table, pg_sys::ShareLock)?;
        let key = call.text(1).map(|key| tracked.with_prefix(key.to_owned()));
        let close_all = || parts_to_list(&tracked)?.iter().map(|part| close(part, key.as_deref())).sum();
        spi::with_latest_snapshot(close_all).map(ret::int8)
    }
}

/// Returns the parts of a table that have contested keys, or may have an event that has come again after a cut.
fn parts_to_list(tracked: &Tracked) -> Result<Vec<Tracked>> {
    thread_local! {
        /// The scopes with repeated ids, and the start of the statement that found them. All tables share one search.
        static REPEATING: RefCell<(pg_sys::TimestampTz, Vec<StreamId>)> = RefCell::default();
    }
    tracked.parts_among(|| {
        // SAFETY: a variable of this process.
        let statement = unsafe { pg_sys::GetCurrentStatementStartTimestamp() };
        if REPEATING.with_borrow(|(of, _)| *of != statement) {
            let streams = catalog::current_streams()?;
            let mut found = Vec::new();
            for one in catalog::streams_with_cuts()?.into_iter().filter_map(|id| streams.by_id(id)) {
                if group_of(&one.name).is_some() && !catalog::keys_with_repeated_ids(one.table)?.is_empty() {
                    found.push(one.stream);
                }
            }
            REPEATING.set((statement, found));
        }
        let repeating = REPEATING.with_borrow(|(_, found)| found.clone());
        Ok(catalog::contested_streams(tracked.table)?.map(|contested| [contested, repeating].concat()))
    })
}

/// Returns the table of a call's first argument, if the caller may read it and its history.
fn readable_table(call: Call) -> Result<Rc<Tracked>> {
    let table = Oid::from(call.required(call.arg(0), "table")?.value() as u32);
    let Some(tracked) = table::find(table)? else { return Err(table::not_tracked(table)?.into()) };
    may_read(table)?;
    may_read(tracked.stream_table()?).map(|()| tracked)
}

/// Appends an event that closes the conflicts of a key, or of each key that has some. Returns the number of conflicts.
fn close(tracked: &Tracked, key: Option<&str>) -> Result<i64> {
    let mut keys = Vec::new();
    with_histories(tracked, Visibility::Snapshot, |histories| {
        each_conflict(histories, key, |key, _| keys.push(key.to_owned()))
    })?;
    let count = keys.len() as i64;
    keys.sort();
    keys.dedup();
    catalog::uncount(tracked.table, StreamId::of_name(tracked.stream_name()), &keys)?;
    spi::as_table_owner(tracked.table, || {
        let mut appender = Appender::open(tracked)?;
        settings::with_context(|context| appender.set_context(context))?;
        for key in keys {
            appender.push_noting(RowEvent::new(UPDATED, key, "{}".to_owned()), CLOSES, Json::Bool(true))?;
        }
        appender.flush().map(|()| count)
    })
}

/// Returns true if a table without scopes has open conflicts.
pub fn exist(tracked: &Tracked) -> Result<bool> {
    let mut has_any = false;
    with_histories(tracked, Visibility::Snapshot, |histories| each_conflict(histories, None, |_, _| has_any = true))?;
    Ok(has_any)
}

/// Passes each conflict of a key, or of all keys, to `found`.
fn each_conflict(histories: &Histories, key: Option<&str>, mut found: impl FnMut(&str, &RowConflict)) -> Result<()> {
    let tracked = histories.tracked;
    let held = HeldHistory::of(histories)?;
    let with_repeated_ids = match key {
        _ if held.base == histories.cut => Vec::new(),
        Some(key) => vec![key.to_owned()],
        None => catalog::keys_with_repeated_ids(histories.stream.table)?,
    };
    for key in with_repeated_ids.into_iter().filter(|key| tracked.without_prefix(key).is_some()) {
        held.whole(&key)?.repeated_across(&held.cuts).iter().for_each(|conflict| found(&key, conflict));
    }
    let mut list = |key: &str, changes| {
        for (one, loss) in &shown(histories, &held, key, &histories.history(changes))? {
            if *loss != Some(Loss::HalfMove) || trail::is_overdue(one.winner)? {
                found(key, one);
            }
        }
        held.each_hidden(key, |(one, _)| found(key, one)).map(drop)
    };
    let keys = if let Some(key) = key { Some(vec![key.to_owned()]) } else { catalog::contested_keys(tracked.id(), 0)? };
    let Some(keys) = keys else { return histories.each(None, list) };
    keys.iter().try_for_each(|key| match catalog::contested_since(tracked.table, key)? {
        Some(Hlc::MAX) if !histories.is_compared(key)? => Ok(()),
        since => list(key, histories.contested_changes(key, since)?),
    })
}

/// Returns the conflicts of a row under the present cut.
fn shown<'h>(histories: &'h Histories, held: &HeldHistory, key: &str, history: &'h History) -> Result<Vec<Listed<'h>>> {
    let tracked = histories.tracked;
    let ordinary = history.conflicts(|property| tracked.column(property).is_some_and(|column| column.is_time));
    let mut all = Vec::from_iter(ordinary.into_iter().chain(overlaps::of(tracked, history)).map(|one| (one, None)));
    let mut equal = overlaps::of_equal_inserts(histories, key, history)?;
    equal.retain(|new| !all.iter().any(|(one, _)| one.kind == new.kind && one.other.mark == new.other.mark));
    all.extend(equal.into_iter().map(|one| (one, None)));
    losses::add(histories, key, history, &mut all)?;
    all.retain(|(one, _)| one.kind != ConflictKind::Overlap || !held.hides(one));
    Ok(all)
}

/// Passes each conflict of a key that is a certain loss to `found`.
pub fn each_loss(histories: &Histories, key: &str, loss: &Loss, mut found: impl FnMut(&RowConflict)) -> Result<()> {
    let held = HeldHistory::of(histories)?;
    let mut pass = |(one, kind): &Listed| kind.iter().filter(|kind| *kind == loss).for_each(|_| found(one));
    shown(histories, &held, key, &histories.of(key)?)?.iter().for_each(&mut pass);
    held.each_hidden(key, pass).map(drop)
}

/// Returns the note that a review leaves for a key; None if the key is settled.
pub fn review(histories: &Histories, held: &HeldHistory, key: &str) -> Result<Option<KeyNote>> {
    let tracked = histories.tracked;
    let changes = histories.contested_changes(key, catalog::contested_since(tracked.table, key)?)?;
    let (history, mut since) =
        (histories.history(changes.clone()), histories.history_of_all(changes).contested_since());
    let (mut lost, mut overlapping, mut is_given_twice) = (0, BTreeSet::new(), false);
    let mut losses = BTreeSet::new();
    let mut count = |(one, loss): &Listed| {
        match loss {
            Some(loss) => _ = losses.insert(loss.clone()),
            None if one.kind == ConflictKind::Overlap => {
                overlapping.insert(one.column.map_or("", |property| name_of(tracked, property)).to_owned());
                is_given_twice |= overlaps::is_given_twice(tracked, one);
            }
            None => return lost += 1,
        }
        since = since.into_iter().chain([one.stamp()]).min();
    };
    shown(histories, held, key, &history)?.iter().for_each(&mut count);
    let mut has_hidden = held.each_hidden(key, count)?;
    if held.base != histories.cut && !held.whole(key)?.repeated_across(&held.cuts).is_empty() {
        losses.insert(Loss::AfterCut);
        has_hidden = true;
    }
    histories.check()?;
    if !overlapping.is_empty() && tracked.options().series.is_some() {
        if_possible(|| overlaps::raise_counters(tracked, key, &history))?;
    }
    let note = KeyNote {
        since: since.filter(|_| !has_hidden),
        lost: Some(lost),
        overlapping: Vec::from_iter(overlapping),
        is_given_twice,
        losses,
    };
    Ok((has_hidden || since.is_some()).then_some(note))
}

fn name_of<'a>(tracked: &'a Tracked, property: &'a str) -> &'a str {
    overlaps::column_of(tracked, property).map_or(property, |column| &column.name)
}

/// Returns a row of `table_conflicts`.
fn row(histories: &Histories, key: &str, one: &RowConflict) -> [Option<Datum>; 7] {
    let dot = |change: &Change| Some(ret::dot(&change.mark.dot(histories.stream.id)));
    let text = |json: &Json| text_for(json).map(|text| ret::text(&text));
    let name = one.column.map(|property| ret::text(name_of(histories.tracked, property)));
    let (kind, key) = (Some(ret::text(one.kind.name())), Some(ret::text(histories.tracked.shown(key))));
    [kind, key, name, dot(one.winner), text(&one.winner_value), dot(one.other), text(&one.other_value)]
}

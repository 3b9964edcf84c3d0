//! Makes a script mean the rows of its time at a follower: it passes over rows that were written after its step, and
//! over scopes that this site may not write, except for its stranded rows. Where it reads scopes that this site lacks,
//! it leaves the author's results alone.
//!
//! Must hold: the triggers for that exist only within the step's transaction, and no events arrive meanwhile. Rows that
//! may have missed the script get an event that says so.
//!
//! Unsafe: trigger data, tuples.

use crate::catalog::{self, RowEvent, StreamTable};
use crate::error::{Error, Result, state};
use crate::log::heads;
use crate::pg::scan::Visibility;
use crate::pg::{advisory, spi};
use crate::sql_function;
use crate::state::step::{self, ChangedRow};
use crate::state::{stream, transaction};
use crate::tracking::capture::appender::Appender;
use crate::tracking::capture::moves::trail;
use crate::tracking::capture::trigger::write_all;
use crate::tracking::past::histories::with_histories;
use crate::tracking::scopes::streams::{Waiver, may_write};
use crate::tracking::table::row_text::{Content, Row, is_same};
use crate::tracking::table::text_settings::Settings;
use crate::tracking::table::{self, Part, Tracked, linked_streams};
use gundb_core::migration::Moment;
use gundb_core::tracked::{Doubt, UPDATED};
use gundb_core::{Json, StreamId};
use pgrx::pg_sys::{self, Datum, Oid};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// A row by its table, stream and key.
type Place = (u32, String, String);

#[derive(Default)]
struct Guard {
    moment: Option<Rc<Moment>>,
    /// The tables that were looked at, each with true if it has later writes.
    examined: BTreeMap<u32, bool>,
    /// The tables that have the triggers.
    raised: BTreeSet<u32>,
    /// The rows that were passed over, each with true if it also has a write that the step had not seen.
    passed: BTreeMap<Place, bool>,
    /// The tables that the script writes from rows of scopes, of which this site lacks some.
    underinformed: BTreeSet<u32>,
    writable: BTreeMap<Part, bool>,
    has_skipped_insert: bool,
    /// Present once the script has met a stranded row.
    waiver: Option<Waiver>,
}

thread_local! {
    static GUARD: RefCell<Guard> = RefCell::default();
}

/// Sets the time of the statements that follow.
pub fn set_moment(moment: Moment) -> Result<()> {
    lower()?;
    GUARD.with_borrow_mut(|guard| {
        guard.moment = Some(Rc::new(moment));
        guard.underinformed.clear();
        guard.examined.retain(|_, has_later| *has_later);
    });
    Ok(())
}

/// Creates the triggers, before a statement of a script that may write rows.
pub fn raise(script: &step::Part) -> Result<()> {
    let Some(moment) = GUARD.with_borrow(|guard| guard.moment.clone()) else { return Ok(()) };
    let mut tables = if catalog::Feature::Losses.is_installed() { catalog::tracked_tables()? } else { Vec::new() };
    tables.sort_by_key(|(table, _)| table.to_u32());
    let lacks_scopes = !script.from_scopes.is_empty() && spi::as_owner(linked_streams::lacks_scopes)?;
    let mut found = Vec::new();
    for (table, stream) in tables {
        let known = GUARD.with_borrow(|guard| guard.examined.get(&table.to_u32()).copied());
        if known.is_none() {
            advisory::lock_rows(table, pg_sys::ShareLock)?;
        }
        let Some(tracked) = table::find(table)? else { continue };
        let has_later = known.map_or_else(|| has_later_events(&tracked, &moment), Ok)?;
        GUARD.with_borrow_mut(|guard| guard.examined.insert(table.to_u32(), has_later));
        let is_underinformed = lacks_scopes && script.from_scopes.contains(&stream);
        GUARD.with_borrow_mut(|guard| guard.underinformed.extend(is_underinformed.then_some(table.to_u32())));
        let is_written = script.written.as_ref().is_none_or(|written| written.contains(&stream));
        found.push((tracked, has_later || is_underinformed, is_written));
    }
    let is_doubtful = is_late() || moment.is_unproven;
    for (tracked, is_guarded, is_written) in found {
        let is_needed = is_guarded || is_written && (is_doubtful || tracked.is_divided());
        if is_needed && GUARD.with_borrow_mut(|guard| guard.raised.insert(tracked.table.to_u32())) {
            spi::as_table_owner(tracked.table, || catalog::set_pass_over(tracked.table, true))?;
        }
    }
    transaction::watch_changes();
    transaction::with(|t| t.step.get_or_insert_default().doubts_inserts |= is_doubtful || lacks_scopes);
    Ok(())
}

/// Returns true if any table has later writes, which the script may read.
fn is_late() -> bool {
    GUARD.with_borrow(|guard| guard.examined.values().any(|has_later| *has_later))
}

/// Drops the triggers, so that DDL does not meet them.
pub fn lower() -> Result<()> {
    for table in GUARD.with_borrow_mut(|guard| core::mem::take(&mut guard.raised)).into_iter().map(Oid::from) {
        if table::find(table)?.is_some() {
            spi::as_table_owner(table, || catalog::set_pass_over(table, false))?;
        }
    }
    Ok(())
}

/// Ends the step. Marks the rows that a person must look at.
pub fn finish() -> Result<()> {
    lower()?;
    let watched =
        transaction::with(|t| t.step.as_ref().filter(|step| step.changed.is_some()).map(|step| step.doubts_inserts));
    let (Guard { moment: Some(moment), passed, waiver, .. }, Some(doubts_inserts)) = (GUARD.take(), watched) else {
        return Ok(());
    };
    write_all()?;
    let mut doubts = BTreeMap::<_, Vec<_>>::new();
    let mut converted = BTreeMap::<_, Vec<_>>::new();
    for ChangedRow { table, stream, key, is_insert } in transaction::take_changes() {
        if !is_insert {
            converted.entry((table, stream)).or_default().push(key);
        } else if doubts_inserts {
            doubts.entry((table, stream, Doubt::Inserted)).or_default().push(key);
        }
    }
    // The worker may have counted a write that the step had missed, and that it has now converted.
    for ((table, stream), keys) in converted {
        if table::find(table.into())?.is_some() {
            catalog::note_contested(table.into(), StreamId::of_name(&stream), &keys)?;
        }
    }
    let has_inserted = !doubts.is_empty();
    for ((table, stream, key), _) in passed.into_iter().filter(|(_, has_unseen)| *has_unseen || has_inserted) {
        doubts.entry((table, stream, Doubt::PassedOver)).or_default().push(key);
    }
    for ((table, stream, doubt), keys) in doubts {
        if let Some(part) = table::find(table.into())?.and_then(|tracked| tracked.part_in(&stream))
            && (waiver.is_some() || is_writable(&part)?)
        {
            mark(&part, &keys, moment.step, doubt)?;
        }
    }
    Ok(())
}

/// Appends events that change nothing, and that health reports until they are closed.
pub fn mark(part: &Tracked, keys: &[String], step: u32, doubt: Doubt) -> Result<()> {
    catalog::note_contested(part.table, StreamId::of_name(part.stream_name()), keys)?;
    spi::as_table_owner(part.table, || {
        let mut appender = Appender::open(part)?;
        for key in keys {
            let mut event = RowEvent::new(UPDATED, key.clone(), "{}".to_owned());
            appender.note_step(&mut event, step);
            appender.push_noting(event, gundb_core::tracked::DOUBT, Json::String(doubt.name().to_owned()))?;
        }
        appender.flush()
    })
}

/// Raises an error if a script truncates a table that has later writes.
pub fn refuse_truncate(table: Oid) -> Result<()> {
    if GUARD.with_borrow(|guard| guard.examined.get(&table.to_u32()) != Some(&true)) {
        return Ok(());
    }
    let label = catalog::quoted_table(table)?;
    let message =
        format!("cannot truncate {label}, which was written after the step. DELETE would pass over such rows");
    Err(Error::new(state::WRONG_STATE, message).into())
}

fn has_later_events(tracked: &Tracked, moment: &Moment) -> Result<bool> {
    let mut has_later = false;
    for part in tracked.parts()? {
        let name = part.stream_name().to_owned();
        let stream = StreamTable { stream: StreamId::of_name(&name), name, table: part.stream_table()? };
        heads::each(Some(&stream), Visibility::Latest, |_, site, lane, head| {
            has_later |= moment.is_later(site, lane.run(), head.hlc);
        })?;
    }
    Ok(has_later)
}

sql_function! {
    /// `gundb.pass_over()`: the trigger, BEFORE INSERT, UPDATE or DELETE FOR EACH ROW.
    fn gundb_pass_over(call) {
        // SAFETY: `call` holds PostgreSQL's own fcinfo.
        unsafe {
            let context = (*call.fcinfo()).context;
            if context.is_null() || (*context).type_ != pg_sys::NodeTag::T_TriggerData {
                return Err(Error::new(state::WRONG_OBJECT, "this function can only be called as a trigger").into());
            }
            let trigger = &*context.cast::<pg_sys::TriggerData>();
            let is_update = trigger.tg_event & pg_sys::TRIGGER_EVENT_OPMASK == pg_sys::TRIGGER_EVENT_UPDATE;
            // Foreign keys act in that mode. To pass over a child would break them.
            let moment = GUARD.with_borrow(|guard| guard.moment.clone()).filter(|_| !pg_sys::InNoForceRLSOperation());
            let is_passed = moment.map_or(Ok(false), |moment| passes_over(trigger, &moment))?;
            Ok(if is_passed { Datum::null() } else { Datum::from(if is_update { trigger.tg_newtuple } else { trigger.tg_trigtuple }) })
        }
    }
}

/// # Safety
/// The data is that of a row trigger of a tracked table.
unsafe fn passes_over(trigger: &pg_sys::TriggerData, moment: &Moment) -> Result<bool> {
    let _settings = Settings::pin();
    let event = trigger.tg_event & pg_sys::TRIGGER_EVENT_OPMASK;
    let mut is_change = true;
    // SAFETY: the caller's promise.
    let (tracked, part, key) = unsafe {
        let (tracked, partition) = table::of_trigger(trigger)?;
        let row = Row::of_slot(trigger.tg_trigslot).in_root(partition.as_deref());
        let part = tracked.part_of(&row)?;
        if event == pg_sys::TRIGGER_EVENT_INSERT {
            return skips_insert(&part);
        }
        if event == pg_sys::TRIGGER_EVENT_UPDATE {
            let new = Row::of_slot(trigger.tg_newslot).in_root(partition.as_deref());
            let destination = tracked.part_of(&new)?;
            if destination.part != part.part && !is_writable(&destination)? {
                return Ok(true);
            }
            is_change = !tracked.columns.iter().all(|column| is_same(column, &row, &new));
        }
        let key = Content::of(&part).key(&row)?;
        (tracked, part, key)
    };
    if !is_writable(&part)? {
        if !is_stranded(&part, &key, moment)? {
            return Ok(true);
        }
        GUARD.with_borrow_mut(|guard| _ = guard.waiver.get_or_insert_with(Waiver::begin));
    }
    let is_underinformed =
        is_change && GUARD.with_borrow(|guard| guard.underinformed.contains(&tracked.table.to_u32()));
    if !(is_late() || moment.is_unproven || is_underinformed) || stream::table_by_name(part.stream_name())?.is_none() {
        return Ok(false);
    }
    let changes = with_histories(&part, Visibility::Latest, |histories| histories.changes(&key))?;
    let stream = StreamId::of_name(part.stream_name());
    // If the script would change a row that it has left at the author, other rows are the cause, and may be later ones.
    let is_judged = is_late() && moment.has_judged(&changes, stream);
    let has_unseen = match moment.passes_over(&changes, stream) {
        Some(has_unseen) => has_unseen,
        // The author has decided on this row, with all scopes before it.
        None if is_underinformed && moment.has_judged(&changes, stream) => return Ok(true),
        // A row of this site's scopes is mostly computed from that scope alone, but nothing is deleted on that guess.
        None if is_underinformed && (!tracked.is_divided() || event == pg_sys::TRIGGER_EVENT_DELETE) => true,
        None if moment.has_changed(&changes) => return Ok(moment.is_unproven || is_judged),
        None if is_judged => true,
        // A site that had not run the step has moved a later row.
        None if is_late() && trail::had_before(&part, &changes, |it, at| moment.passes_over(it, at).is_some())? => true,
        None => return Ok(false),
    };
    if is_change {
        let place = (tracked.table.to_u32(), part.stream_name().to_owned(), key);
        GUARD.with_borrow_mut(|guard| guard.passed.insert(place, has_unseen));
    }
    Ok(true)
}

/// Returns true if a row has a write of this site that the author had not seen. No other site may ever convert that.
fn is_stranded(part: &Tracked, key: &str, moment: &Moment) -> Result<bool> {
    if stream::table_by_name(part.stream_name())?.is_none() {
        return Ok(false);
    }
    let mut changes = with_histories(part, Visibility::Latest, |histories| histories.changes(key))?;
    changes.retain(|change| change.mark.site == moment.here.0);
    // A withdrawn scope always lacks the author's results, but other sites have them.
    let moment = Moment { lacking: BTreeSet::new(), ..moment.clone() };
    Ok(!changes.is_empty() && !moment.has_judged(&changes, StreamId::of_name(part.stream_name())))
}

/// A child without a scope may get its parent later, unless that was skipped.
fn skips_insert(part: &Tracked) -> Result<bool> {
    let lacks_parent = matches!(part.scope(), Some((column, None)) if column.name == catalog::SCOPE_COLUMN);
    let skips = !is_writable(part)? && (!lacks_parent || GUARD.with_borrow(|guard| guard.has_skipped_insert));
    GUARD.with_borrow_mut(|guard| guard.has_skipped_insert |= skips);
    Ok(skips)
}

fn is_writable(part: &Tracked) -> Result<bool> {
    if !matches!(part.part, Part::Scope(_)) {
        return Ok(true);
    }
    let known = GUARD.with_borrow(|guard| guard.writable.get(&part.part).copied());
    let is_writable = known.map_or_else(|| spi::with_latest_snapshot(|| may_write(part)), Ok)?;
    GUARD.with_borrow_mut(|guard| guard.writable.insert(part.part.clone(), is_writable));
    Ok(is_writable)
}

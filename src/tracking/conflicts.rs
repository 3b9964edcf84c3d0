//! The writes to a tracked table that lost, and the event by which a person accepts that.

use crate::catalog::{self, RowEvent, may_read};
use crate::error::{Error, Result, state};
use crate::pg::call::{Call, ret};
use crate::pg::scan::Visibility;
use crate::pg::{advisory, spi};
use crate::settings;
use crate::sql_function;
use crate::tracking::capture::write_all;
use crate::tracking::closed::HeldHistory;
use crate::tracking::events::Appender;
use crate::tracking::histories::{Histories, with_histories};
use crate::tracking::table::{self, Tracked};
use crate::tracking::told::text_for;
use crate::tracking::unfinished::refuse_unfinished;
use gundb_core::Hlc;
use gundb_core::Json;
use gundb_core::tracked::{CLOSES, Change, RowConflict, UPDATED};
use pgrx::pg_sys::{self, Datum, Oid};
use std::rc::Rc;

sql_function! {
    /// `table_conflicts(table, key)`
    fn gundb_table_conflicts(call) {
        let (tracked, rows) = (readable_table(call)?, call.rows());
        with_histories(&tracked, Visibility::Snapshot, |histories| {
            each_conflict(histories, call.text(1), |key, conflict| rows.push(&row(histories, key, conflict)))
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
            return Err(Error::new(state::PRIVILEGE, format!("permission denied for table {label}")).into());
        }
        refuse_unfinished(tracked.table)?;
        catalog::lock(tracked.table, pg_sys::RowExclusiveLock)?;
        write_all()?;
        // Meanwhile no further conflict arrives, and no key is forgotten.
        advisory::lock_rows(tracked.table, pg_sys::ShareLock)?;
        spi::with_latest_snapshot(|| close(&tracked, call.text(1))).map(ret::int8)
    }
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
    spi::as_table_owner(tracked.table, || {
        let mut appender = Appender::open(tracked)?;
        settings::with_context(|context| appender.set_context(context))?;
        for key in keys {
            appender.push_noting(RowEvent::new(UPDATED, key, "{}".to_owned()), CLOSES, Json::Bool(true))?;
        }
        appender.flush().map(|()| count)
    })
}

/// Passes each conflict of a key, or of all keys, to `found`.
fn each_conflict(histories: &Histories, key: Option<&str>, mut found: impl FnMut(&str, &RowConflict)) -> Result<()> {
    let tracked = histories.tracked;
    let is_time = |property: &str| tracked.columns.iter().any(|column| column.property == property && column.is_time);
    let held = HeldHistory::of(histories)?;
    let with_repeated_ids = match key {
        _ if held.base == histories.cut => Vec::new(),
        Some(key) => vec![key.to_owned()],
        None => catalog::keys_with_repeated_ids(histories.stream.table)?,
    };
    for key in with_repeated_ids {
        held.whole(&key)?.repeated_across(&held.cuts).iter().for_each(|conflict| found(&key, conflict));
    }
    let mut list = |key: &str, changes| {
        let history = histories.history(changes);
        history.conflicts(is_time).iter().for_each(|conflict| found(key, conflict));
        held.each_clash(key, |clash| found(key, clash)).map(drop)
    };
    let keys =
        if let Some(key) = key { Some(vec![key.to_owned()]) } else { catalog::contested_keys(tracked.table, 0)? };
    let Some(keys) = keys else { return histories.each(None, list) };
    keys.iter().try_for_each(|key| match catalog::contested_since(tracked.table, key)? {
        Some(Hlc::MAX) if !histories.is_compared(key)? => Ok(()),
        since => list(key, histories.contested_changes(key, since)?),
    })
}

/// Returns a row of `table_conflicts`.
fn row(histories: &Histories, key: &str, one: &RowConflict) -> [Option<Datum>; 7] {
    let column = |property: &str| histories.tracked.columns.iter().find(|column| column.property == property);
    let dot = |change: &Change| Some(ret::dot(&change.mark.dot(histories.stream.id)));
    let text = |json: &Json| text_for(json).map(|text| ret::text(&text));
    let name = one.column.map(|property| ret::text(column(property).map_or(property, |column| &column.name)));
    let (kind, key) = (Some(ret::text(one.kind.name())), Some(ret::text(key)));
    [kind, key, name, dot(one.winner), text(&one.winner_value), dot(one.other), text(&one.other_value)]
}

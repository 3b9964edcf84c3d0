//! SQL functions by which the owner of a stream's table gives orders to forget, and decides about them.

use crate::catalog::{self, StreamTable};
use crate::error::{Error, Result, state};
use crate::forget::log::DatabaseLog;
use crate::forget::moved::{self, former_places};
use crate::forget::reach::{
    Reparented, in_no_scope, places_of, stream_table, table_of_stream, warn_of_dropped_past, warn_of_namesakes,
};
use crate::forget::referring;
use crate::forget::undone::old_streams;
use crate::log::run;
use crate::monitoring::reads_all_of;
use crate::pg::attempt::LockTimeout;
use crate::pg::boundary::{notice, warn_client, warning_with_hint};
use crate::pg::call::{Call, ret};
use crate::pg::{datum, random, spi};
use crate::replication::keyring;
use crate::view::table::ViewTable;
use crate::{sql_function, tracking, view};
use gundb_core::definitions::TABLE_SCOPED;
use gundb_core::forget::{self, Decision, ForgetError, Forgotten, Keep, Omission, Orders, Request, Target};
use gundb_core::log::Log;
use gundb_core::quantity;
use gundb_core::retention::cut_to_restore;
use pgrx::pg_sys::{self, Datum, Oid};
use std::collections::BTreeSet;
use uuid::Uuid;

/// Maximum keys in a warning.
const KEYS_NAMED: usize = 20;

/// A stream that is locked for the orders of one call.
pub struct Giver {
    table: StreamTable,
    log: DatabaseLog,
    orders: Orders,
}

impl Giver {
    /// Locks a stream. `first` is the id of the call's first order.
    pub fn open(table: StreamTable, first: Uuid) -> Result<Giver> {
        let log = open(&table)?;
        Ok(Giver { orders: Orders::begin(&log, table.stream, first, run::now_ms())?, table, log })
    }

    /// Gives an order. `paths` are those that stay, or the columns of a tracked table. There, ids must be those of
    /// whole rows.
    pub fn give(&mut self, target: &Target, paths: &[String], id: Uuid) -> Result<Forgotten> {
        let StreamTable { name, stream, .. } = &self.table;
        let own = if let Target::Key(key) = target { tracking::table::part::own_stream(name, key)? } else { name };
        let keep = match tracking::past::forget::keep_columns(own, paths)? {
            Some(keep) => keep,
            None => Keep::parse(paths)?.with_old_forms(&catalog::upcasts(name)?)?,
        };
        if let Target::Key(key) = target {
            tracking::past::forget::lock_row(name, key, !self.log.events_of_key(*stream, key, 1)?.is_empty())?;
        }
        if let Target::Ids(ids) = target {
            self.warn_of_deletes(ids, &keep)?;
        }
        self.orders.give(&mut self.log, target, &keep, id)
    }

    /// Warns of each view in which a row comes back, because its delete is forgotten without its other events.
    fn warn_of_deletes(&self, ids: &BTreeSet<Uuid>, keep: &Keep) -> Result<()> {
        let mut views = ViewTable::of_stream(&self.table.name)?;
        views.retain(|one| !one.view.deletes.is_empty() && !keep.spares(&one.view));
        let events = if views.is_empty() { Vec::new() } else { self.log.events_of_ids(self.table.stream, ids)? };
        for ViewTable { relation, view, .. } in &views {
            for delete in events.iter().filter(|event| view.deletes.contains(&event.kind)) {
                let of_key = |key| self.log.events_of_key(self.table.stream, key, ids.len() + 1);
                let others =
                    delete.key.as_deref().filter(|_| view.key.event_key().is_some()).map(of_key).transpose()?;
                if others.is_none_or(|others| others.iter().any(|other| !ids.contains(&other.id))) {
                    warning_with_hint(
                        format!("a deleted row may come back in view {}", catalog::quoted_table(*relation)?),
                        "The order covers its delete event. Forget the row's other events too, or delete it again.",
                    )?;
                    break;
                }
            }
        }
        Ok(())
    }

    pub fn warn_of_added_columns(&self) -> Result<()> {
        let columns = catalog::added_columns(self.table.table)?;
        if columns.is_empty() {
            return Ok(());
        }
        warning_with_hint(
            format!(
                "added columns of {} keep their values: {}",
                catalog::quoted_table(self.table.table)?,
                columns.join(", ")
            ),
            "If they hold personal data, replace them by generated columns at each site. Those follow the events.",
        )
    }

    pub fn warn_of_refusal(&self) -> Result<()> {
        let Some(why) = &self.log.refusal else { return Ok(()) };
        let hint = "gundb.pending lists them. They are hidden as soon as the table takes what is left.";
        warn_client(
            Error::new(b"01000", format!("some events are still visible at this site: {}", why.reason)).hint(hint),
        )
    }

    fn warn_of_references(&self, target: &Target) -> Result<()> {
        let Target::Key(key) = target else { return Ok(()) };
        let keys = BTreeSet::from([key.clone()]);
        let (tables, reparented) = spi::with_latest_snapshot(|| referring::search(&self.table.name, &keys, &keys))?;
        warn_of_reparented(&reparented)?;
        let tables: Vec<String> = tables.into_values().flatten().collect();
        if tables.is_empty() {
            return Ok(());
        }
        let hint = "The order stays open while they are there. gundb.forget_preview() lists them, and \
                    gundb.forget_all() removes them.";
        let [key, scope] = [key, &format!("{{\"{}\"}}", self.table.name)].map(|text| catalog::quote_literal(text));
        let in_scope =
            format!("The order stays open while this scope has their past: SELECT gundb.forget_all({key}, {scope});");
        let hint = if tables.iter().any(|label| label.ends_with(" only)")) { &in_scope } else { hint };
        warning_with_hint(format!("rows of {} refer to the forgotten row", tables.join(", ")), hint)
    }
}

/// Warns of rows whose histories go on telling of a forgotten row. Their keys are shown to whoever may read them.
pub fn warn_of_reparented(reparented: &Reparented) -> Result<()> {
    for (table, keys) in reparented.iter().filter(|(_, keys)| !keys.is_empty()) {
        let (table, rows) = (Oid::from(*table), quantity(keys.len() as u64, "row"));
        let label = catalog::quoted_table(table)?;
        let named = Vec::from_iter(keys.iter().take(KEYS_NAMED).map(|key| format!("\"{key}\"")));
        let named = if reads_all_of(table)? { format!(": {}", named.join(", ")) } else { String::new() };
        let message = format!("the history of {label} keeps what {rows} said before getting another parent{named}");
        let hint = "A DELETE and an INSERT of one key in one transaction count as such a change. To destroy that \
                    history, forget the row by its key, and insert it again.";
        warn_client(Error::new(b"01000", message).hint(hint))?;
    }
    Ok(())
}

/// Returns the id for an order.
pub fn new_id() -> Result<Uuid> {
    Ok(Uuid::from_bytes(random::uuid_v7(run::next_stamp()?)?))
}

sql_function! {
    /// `forget(stream, key, keep, ids)`
    fn gundb_forget(call) {
        let table = stream_table(call.required(call.text(0), "stream")?)?;
        let (target, paths) = (Target::of(call.text(1), ids(call)?)?, call.text_array(2)?.unwrap_or_default());
        if matches!(target, Target::Ids(_)) && is_history(&table.name)? {
            tracking::declare::refusal::refuse_stranger(table.table)?;
            return Err(ForgetError::WholeRows.into());
        }
        let (first, mut events, mut givers) = (new_id()?, 0, Vec::new());
        if let Target::Key(key) = &target
            && !catalog::scoped_in(&table.name)?.is_empty()
        {
            tracking::declare::refusal::refuse_stranger(table.table)?;
            tracking::capture::trigger::write_all()?;
            if spi::with_latest_snapshot(|| moved::is_past(&DatabaseLog::for_reading()?, &table.name, key))? {
                moved::limit(first)?;
            }
        }
        for (table, target) in in_scopes(table, target)? {
            let mut giver = Giver::open(table, first)?;
            let forgotten = giver.give(&target, &paths, if givers.is_empty() { first } else { new_id()? })?;
            for (message, hint) in forgotten.warnings() {
                warning_with_hint(message, hint)?;
            }
            forgotten.notices().try_for_each(notice)?;
            giver.warn_of_refusal()?;
            giver.warn_of_added_columns()?;
            events += forgotten.events;
            givers.push((giver, target));
        }
        givers.last().map_or(Ok(()), |(giver, target)| giver.warn_of_references(target))?;
        call.row(&[Some(ret::uuid(first.as_bytes())), Some(ret::int8(events as i64))])
    }
}

sql_function! {
    /// `stop_forgetting(id)`
    fn gundb_stop_forgetting(call) { decide(call, Decision::Stop) }
}

sql_function! {
    /// `approve_forgetting(id)`
    fn gundb_approve_forgetting(call) { decide(call, Decision::Approve) }
}

sql_function! {
    /// `restore_forgotten(id)`
    fn gundb_restore_forgotten(call) {
        let (id, all) = (Uuid::from_bytes(call.required(call.uuid(0), "id")?), DatabaseLog::for_reading()?);
        let old_streams = old_streams(&all, &spi::with_latest_snapshot(|| forget::requests_of(&all, id))?)?;
        let mut count = 0;
        each_request(call, |log, table, request| {
            let has_order_in_scope = old_streams.contains(&table.name);
            let is_table = is_history(&table.name)?;
            if is_table && let Some(omission) = Omission::of(log, request, has_order_in_scope)? {
                match omission.words(&table.name) {
                    (message, Some(hint)) => warning_with_hint(message, hint)?,
                    (message, None) => notice(message)?,
                }
                return omission.settle(log, request);
            }
            let cut = keyring::read(|keys| cut_to_restore(keys.log()?, &table.name, request))?;
            let replaced = if is_table { forget::replaced_row(log, request)? } else { None };
            let doubts = replaced.into_iter().chain(forget::lost_concurrency(log, request)?);
            let events = forget::restore_under(log, request, cut.as_ref())?;
            for doubt in doubts.filter(|_| !events.is_empty()) {
                warning_with_hint(doubt, "Append an event that gives them the right values.")?;
            }
            let added = if events.is_empty() { Vec::new() } else { catalog::added_columns(table.table)? };
            if !added.is_empty() {
                warning_with_hint(
                    format!("the restored events have defaults in the added columns: {}", added.join(", ")),
                    "The forgotten events still have their values.",
                )?;
            }
            count += events.len();
            tracking::merge::refresh(&table.name, events.iter().filter_map(|event| event.key.clone()), None)
        })?;
        Ok(ret::int8(count as i64))
    }
}

/// Returns the orders for a key of a table: one in each scope that has it. Any other stream takes the order itself.
fn in_scopes(table: StreamTable, target: Target) -> Result<Vec<(StreamTable, Target)>> {
    let is_scoped = !catalog::table_definitions(&table.name, &[TABLE_SCOPED])?.is_empty();
    let tracked = if is_scoped { table_of_stream(&table.name)?.filter(|it| it.is_divided()) } else { None };
    let (Target::Key(key), Some(tracked)) = (&target, tracked) else {
        return Ok(vec![(table, target)]);
    };
    tracking::declare::refusal::refuse_stranger(table.table)?;
    tracking::capture::trigger::write_all()?;
    let places = spi::with_latest_snapshot(|| {
        places_of(&DatabaseLog::for_reading()?, &tracked, &tracked.with_prefix(key.clone()))
    })?;
    warn_of_dropped_past(&tracked, &places)?;
    if places.is_empty() {
        return Err(in_no_scope(&tracked, key));
    }
    warn_of_namesakes(&tracked, key, places.len())?;
    let former = spi::with_latest_snapshot(|| former_places(&DatabaseLog::for_reading()?, &tracked, &places))?;
    let former = former.into_iter().map(|place| Ok((place.stream, place.target)));
    former.chain(places.into_iter().map(|(stream, key)| Ok((stream, Target::of(Some(&key), Vec::new())?)))).collect()
}

fn is_history(stream: &str) -> Result<bool> {
    Ok(tracking::table::of_stream(stream)?.is_some() || catalog::tracked_at(stream)?.is_some())
}

fn ids(call: Call) -> Result<Vec<Uuid>> {
    // SAFETY: declared as uuid[].
    let ids = call.arg(3).into_iter().flat_map(|ids| unsafe { datum::array_elements(ids, pg_sys::UUIDOID) });
    // SAFETY: an element of that array.
    let ids = ids.map(|id| Some(Uuid::from_bytes(unsafe { datum::uuid_bytes(id?) }))).collect::<Option<_>>();
    ids.ok_or_else(|| Error::new(state::INVALID_PARAMETER, "the array must not contain NULL").into())
}

fn decide(call: Call, decision: Decision) -> Result<Datum> {
    each_request(call, |log, _, request| forget::decide(log, request, decision)).map(|()| call.void())
}

/// Acts on the requests that the id in the first argument stands for, with their streams locked.
fn each_request(call: Call, mut act: impl FnMut(&mut DatabaseLog, &StreamTable, &Request) -> Result<()>) -> Result<()> {
    let (id, all) = (Uuid::from_bytes(call.required(call.uuid(0), "id")?), DatabaseLog::for_reading()?);
    let found = spi::with_latest_snapshot(|| forget::requests_of(&all, id))?;
    let streams: BTreeSet<_> = found.iter().map(|request| request.first.dot.stream).collect();
    for table in streams.into_iter().filter_map(|stream| all.table(stream)) {
        let mut log = open(table)?;
        for request in forget::requests_of(&log, id)?.iter().filter(|request| request.is_steered_by(id)) {
            act(&mut log, table, request)?;
        }
    }
    Ok(())
}

fn open(stream: &StreamTable) -> Result<DatabaseLog> {
    tracking::declare::refusal::refuse_stranger(stream.table)?;
    if view::is_behind(stream.table)? {
        let message = format!("cannot change stream \"{}\" while a statement is appending to it", stream.name);
        return Err(Error::new(state::OBJECT_IN_USE, message)
            .hint("Call this function by a SELECT of its own.")
            .into());
    }
    tracking::capture::trigger::write_all()?;
    let log = DatabaseLog::for_changing(stream.clone(), LockTimeout::Session)?;
    catalog::lock(stream.table, pg_sys::RowExclusiveLock).map(|()| log)
}

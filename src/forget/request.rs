//! SQL functions by which the owner of a stream's table gives orders to forget, and decides about them.

use crate::catalog::{self, StreamTable};
use crate::error::{Error, Result, state};
use crate::forget::log::Database;
use crate::log::run;
use crate::pg::attempt::LockTimeout;
use crate::pg::boundary::warning_with_hint;
use crate::pg::call::{Call, ret};
use crate::pg::{datum, random};
use crate::{admin, sql_function, tracking, view};
use gundb_core::StreamId;
use gundb_core::forget::{self, Decision, ForgetError, Keep, Log, Request, Target, requests};
use pgrx::pg_sys::{self, Datum};
use uuid::Uuid;

sql_function! {
    /// `forget(stream, key, keep, ids)`
    fn gundb_forget(call) {
        let name = call.required(call.text(0), "stream")?;
        let table = StreamTable { name: name.to_owned(), stream: StreamId::of_name(name), table: admin::table_of(name)? };
        let (target, paths) = (Target::of(call.text(1), ids(call)?)?, call.text_array(2)?.unwrap_or_default());
        let mut log = open(&table)?;
        let keep = match tracking::forget::lock_row(name, &target, &paths)? {
            Some(keep) => keep,
            None => Keep::parse(&paths)?.with_old_forms(&catalog::upcasts(name)?)?,
        };
        let id = Uuid::from_bytes(random::uuid_v7(run::next_stamp()?)?);
        let forgotten = forget::forget(&mut log, table.stream, &target, &keep, id, run::now_ms())?;
        for (message, hint) in forgotten.warnings() {
            warning_with_hint(message, hint)?;
        }
        if let Some(why) = log.refusal {
            let hint = "gundb.pending lists them. They are hidden as soon as the table takes what is left.";
            warning_with_hint(format!("some events are still visible at this site: {}", why.reason), hint)?;
        }
        call.row(&[Some(ret::uuid(id.as_bytes())), Some(ret::int8(forgotten.events as i64))])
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
        let (mut log, table, request) = request(call)?;
        let events = forget::restore(&mut log, &request)?;
        if let Some(tracked) = tracking::table::of_stream(&table.name)? {
            tracking::merge::refresh(tracked, events.iter().filter_map(|event| event.key.clone()).collect(), None)?;
        }
        Ok(ret::int8(events.len() as i64))
    }
}

fn ids(call: Call) -> Result<Vec<Uuid>> {
    // SAFETY: declared as uuid[].
    let ids = call.arg(3).into_iter().flat_map(|ids| unsafe { datum::array_elements(ids, pg_sys::UUIDOID) });
    // SAFETY: an element of that array.
    let ids = ids.map(|id| Some(Uuid::from_bytes(unsafe { datum::uuid_bytes(id?) }))).collect::<Option<_>>();
    ids.ok_or_else(|| Error::new(state::INVALID_PARAMETER, "the array must not contain NULL").into())
}

fn decide(call: Call, decision: Decision) -> Result<Datum> {
    let (mut log, _, request) = request(call)?;
    forget::decide(&mut log, &request, decision).map(|()| call.void())
}

/// Locks the stream of the request whose id is the first argument.
fn request(call: Call) -> Result<(Database, StreamTable, Request)> {
    let id = Uuid::from_bytes(call.required(call.uuid(0), "id")?);
    let find = |log: &Database| -> Result<Request> {
        let found = requests(log.records()?).into_iter().find(|request| request.first.request == id);
        Ok(found.ok_or(ForgetError::NoRequest(id))?)
    };
    let all = Database::for_reading()?;
    let stream = crate::pg::spi::with_latest_snapshot(|| find(&all))?.first.dot.stream;
    let table = all.table(stream).ok_or(ForgetError::NoRequest(id))?;
    let log = open(table)?;
    let request = find(&log)?;
    Ok((log, table.clone(), request))
}

fn open(stream: &StreamTable) -> Result<Database> {
    tracking::refusal::refuse_stranger(stream.table)?;
    if view::is_behind(stream.table)? {
        let message = format!("cannot change stream \"{}\" while a statement is appending to it", stream.name);
        return Err(Error::new(state::OBJECT_IN_USE, message)
            .hint("Call this function by a SELECT of its own.")
            .into());
    }
    tracking::capture::write_all()?;
    let log = Database::for_changing(stream.clone(), LockTimeout::Session)?;
    catalog::lock(stream.table, pg_sys::RowExclusiveLock).map(|()| log)
}

//! Calls that were undone for some of their streams only.

use crate::catalog;
use crate::error::Result;
use crate::forget::log::DatabaseLog;
use crate::forget::taken::{Call, call_of};
use gundb_core::forget::{Record, Request, partly_undone_by, restored_ms};
use gundb_core::health::{Code, Problem, Tool};
use gundb_core::log::Log;
use gundb_core::members::{approve_command, restore_command};
use gundb_core::stream_name::group_of;
use std::collections::BTreeSet;

/// Returns the own streams of the tables in whose scopes there are requests. A restore leaves their events out, since
/// they would bring a row back twice.
pub fn old_streams<'r>(log: &DatabaseLog, requests: impl IntoIterator<Item = &'r Request>) -> Result<Vec<String>> {
    let streams =
        BTreeSet::from_iter(requests.into_iter().filter_map(|it| Some(&log.table(it.first.dot.stream)?.name)));
    Ok(streams.into_iter().map(|name| catalog::scoped_in(name)).collect::<Result<Vec<_>>>()?.concat())
}

/// Returns true if an order is for a scope or for the past before scopes, and its call was undone in another scope. The
/// rows there are then meant to be there.
pub fn is_undone_elsewhere(order: &Record, all: &[Request]) -> Result<bool> {
    let call = order.with.unwrap_or(order.request);
    let others = Vec::from_iter(all.iter().filter(|it| it.belongs_to(call) && it.first.dot.stream != order.dot.stream));
    if others.is_empty() {
        return Ok(false);
    }
    let log = DatabaseLog::for_reading()?;
    let Some(name) = log.table(order.dot.stream).map(|stream| &stream.name) else { return Ok(false) };
    let has_scopes = group_of(name).is_some() || old_streams(&log, others.iter().copied())?.contains(name);
    Ok(has_scopes && log.reading(|| restored_ms(&log, others))?.is_some())
}

/// Returns a warning for each call of this site that another has undone, as far as it gets the streams.
pub fn problems(log: &DatabaseLog, requests: &[Request]) -> Result<Vec<Problem>> {
    let mut problems = Vec::new();
    for Call { requests: mut call, .. } in Call::all(log, requests) {
        let Some(first) = call.iter().find(|request| request.first.with.is_none()) else { continue };
        let id = call_of(first);
        if first.first.dot.site != log.site() || !call.iter().any(|request| request.has_content()) {
            continue;
        }
        let old_streams = old_streams(log, call.iter().copied())?;
        call.retain(|it| log.table(it.first.dot.stream).is_some_and(|stream| !old_streams.contains(&stream.name)));
        let Some(site) = partly_undone_by(log, &call)? else { continue };
        let site = catalog::name_of_site(&site)?;
        let message =
            format!("Order {id} was undone at {site}, which lacked some of its parts. Those are still in force.");
        problems.push(
            Problem::warning(Code::OrderDropsValues, message)
                .about(id.to_string())
                .command("To bring their content back too, run", restore_command(id, Tool::Sql))
                .command("To let it go, run", approve_command(id, Tool::Sql)),
        );
    }
    Ok(problems)
}

//! Rows that an order takes for their parent's sake, although another site has meanwhile given them to another parent.
//!
//! No site may keep more than an order says. So a person is told while the originals are still there.

use crate::catalog::{self, ForeignKey, Values};
use crate::error::{Failure, Result};
use crate::forget::log::DatabaseLog;
use crate::forget::reach::references_to;
use crate::pg::{spi, subtransaction};
use crate::tracking::past::forget::{property_at, texts_of, tracked_by};
use crate::tracking::table::Tracked;
use crate::tracking::table::part::own_stream;
use crate::tracking::table::text_settings::Settings;
use gundb_core::fold::is_reverted;
use gundb_core::forget::{Decision, Progress, Request, restored_ms};
use gundb_core::health::{Code, Problem, Tool};
use gundb_core::log::Log;
use gundb_core::members::{approve_command, restore_command};
use gundb_core::tracked::{Carried, DELETED, INSERTED, UPDATED, WAS};
use gundb_core::{Event, happened_before};
use std::collections::{BTreeMap, BTreeSet};

/// Problems that health lists. The next ones show when these have ended.
const PROBLEMS_MAX: usize = 20;

/// The values of a row by their properties. None stands for null.
type Row = BTreeMap<String, Option<String>>;

/// Returns a warning for each order that takes such a row, unless somebody has approved or undone it.
/// The caller limits the wait for locks.
pub fn problems(log: &DatabaseLog, requests: &[Request]) -> Result<Vec<Problem>> {
    let mut of_calls = BTreeMap::new();
    for request @ Request { first, .. } in requests {
        if let Some((call, key)) = first.with.zip(first.key.clone()) {
            of_calls.insert((call, first.dot.stream, key), request);
        }
    }
    let mut found = Vec::new();
    // Tables whose parents could not be read. Each further row would wait for the same lock.
    let mut unchecked = BTreeSet::new();
    for ((call, stream, key), request) in &of_calls {
        let may_return = request.first.decision != Some(Decision::Approve)
            && request.records.iter().any(|record| record.progress != Progress::Destroyed);
        let Some(table) = log.table(*stream).filter(|_| may_return) else { continue };
        let of_key = |key: &str| of_calls.get(&(*call, *stream, key.to_owned())).copied();
        let Some((ordered, last)) = versions(log, request, of_key)? else { continue };
        let Some(child) = spi::as_owner(|| tracked_by(own_stream(&table.name, key)?))? else { continue };
        if unchecked.contains(&child.table.to_u32()) || restored_ms(log, [*request])?.is_some() {
            continue;
        }
        let label = catalog::quoted_table(child.table)?;
        let has_other_parent = || Ok(lacks_parent(&child, &ordered)? && !lacks_parent(&child, &last)?);
        match subtransaction::attempt(has_other_parent)? {
            Ok(false) => {}
            Ok(true) => found.push(warning(request, &label)),
            Err(failure) => {
                unchecked.insert(child.table.to_u32());
                found.push(unknown(failure, &label)?);
            }
        }
        if found.len() == PROBLEMS_MAX {
            break;
        }
    }
    Ok(found)
}

fn warning(request: &Request, table: &str) -> Problem {
    let id = request.first.request;
    let message = format!("Order {id} forgets a row of {table} that a site has meanwhile given another parent.");
    Problem::warning(Code::OrderDropsValues, message)
        .about(id.to_string())
        .command("To bring the row back, with its history, run", restore_command(id, Tool::Sql))
        .command("To let it go, run", approve_command(id, Tool::Sql))
}

/// Returns the problem of a failed look at parents, without the error's text, which may quote a forgotten value.
fn unknown(failure: Failure, table: &str) -> Result<Problem> {
    let question = format!("whether a forgotten row of {table} has got another parent");
    let problem = failure.into_problem()?;
    Ok(Problem { message: format!("A locked or unreadable table hides {question}."), ..problem })
}

/// Returns a row as the site of its order knew it, and as it was last. None if these are equal, or it was deleted.
/// `of_key` returns the order of the same call for a former key.
fn versions<'a>(
    log: &DatabaseLog,
    mut request: &'a Request,
    of_key: impl Fn(&str) -> Option<&'a Request>,
) -> Result<Option<(Row, Row)>> {
    let mut events = changes(log, request)?;
    if events.last().is_none_or(|last| last.kind == DELETED) {
        return Ok(None);
    }
    let mut keys = BTreeSet::new();
    while let Some(key) = events.first().and_then(|first| texts_of(&first.meta).remove(WAS)?)
        && let Some(former) = of_key(&key).filter(|_| keys.insert(key.clone()))
    {
        events.splice(..0, changes(log, former)?);
        request = former;
    }
    let Some(order) = log.event(&request.first.dot)? else { return Ok(None) };
    let context = log.epoch_clock(&order.epoch_id())?.unwrap_or_default();
    let is_seen = |event: &&Event| {
        happened_before(&event.dot, event.hlc, order.dot.site, order.dot.lane.run(), order.hlc, &context)
    };
    let values = |event: &Event| texts_of(&event.data);
    let mut ordered = Row::new();
    ordered.extend(events.iter().filter(is_seen).flat_map(values));
    let mut last = Row::new();
    last.extend(events.iter().flat_map(values));
    Ok((ordered != last).then_some((ordered, last)))
}

/// Returns the originals of the changes that a request names and that are not reverted, in total order.
fn changes(log: &DatabaseLog, request: &Request) -> Result<Vec<Event>> {
    let ids = request.records.iter().map(|record| record.ids(log)).collect::<Result<Vec<_>>>()?;
    let ids = BTreeSet::from_iter(ids.into_iter().flatten());
    let dots = Vec::from_iter(log.events_of_ids(request.first.dot.stream, &ids)?.iter().map(|event| event.dot));
    let mut events = Vec::from_iter(log.originals(&dots)?.into_iter().map(Carried::as_insert));
    let stands = |event: &Event| is_reverted(&event.id, |id| Ok::<_, ()>(ids.contains(id))) == Ok(false);
    events.retain(|event| [INSERTED, UPDATED, DELETED].contains(&event.kind.as_str()) && stands(event));
    events.sort_by(Event::cmp_total);
    Ok(events)
}

/// Returns true if a row refers to one that its table does not have.
fn lacks_parent(child: &Tracked, row: &Row) -> Result<bool> {
    let _settings = Settings::pin();
    let mut parents = BTreeSet::from_iter(catalog::referred_tables(child.table)?.into_iter().map(u32::from));
    if let Some(name) = child.scoping().and_then(|scoping| scoping.parent.as_ref()) {
        parents.extend(spi::as_owner(|| tracked_by(name))?.map(|parent| parent.table.to_u32()));
    }
    for parent in parents.into_iter().map(Into::into) {
        for foreign_key in references_to(parent)?.iter().filter(|it| it.child == child.table) {
            if let Some(values) = values_of(child, foreign_key, row)
                && !spi::as_table_owner(parent, || foreign_key.vacant(&[values]))?.is_empty()
            {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns the values of the parent to which a row refers, unless one of them is null.
fn values_of(child: &Tracked, foreign_key: &ForeignKey, row: &Row) -> Option<Values> {
    let text = |place| row.get(property_at(child, place)?)?.clone();
    foreign_key.pairs.iter().map(|pair| Some((pair.parent_place, text(pair.child_place)?))).collect()
}

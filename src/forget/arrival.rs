//! Orders that have arrived, events that an order names, and events that came shortened.
//!
//! They are listed in `gundb.forget_due` as they are stored, and taken off in the same transaction. If the stream is
//! busy or its table refuses, the worker tries again.
//!
//! Unsafe: a scan of the stream.

use crate::catalog::{self, DueEvent, StreamTable};
use crate::error::{Error, Result, state};
use crate::forget::log::{DatabaseLog, IDS_AT_ONCE};
use crate::log::run;
use crate::pg::attempt::{AttemptError, LockTimeout, attempt};
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use crate::pg::spi;
use crate::state::deferred::DeferredWork;
use crate::state::stream::Stream;
use crate::state::{shared, transaction};
use crate::view::online_build::with_stream;
use gundb_core::Event;
use gundb_core::forget::{
    FORGOTTEN, LogMut, NO_SALT, UNEXPLAINED, fill_in, is_order, is_shortened, learn, unexplained,
};
use gundb_core::log::Log;
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// Lists those of the events that are being stored which orders concern. Returns true if there are any. Refuses events
/// that cannot be shortened now, so that they wait.
pub fn note(stream: &Stream, events: &[&Event], is_trusted: Option<bool>) -> Result<bool> {
    let mut named = BTreeSet::new();
    if stream.has_orders {
        let ids = events.iter().map(|event| event.id).collect();
        named
            .extend(spi::with_latest_snapshot(|| catalog::forgotten_names(stream.id, &ids))?.iter().map(|name| name.0));
    }
    // Without the lock the events would commit whole, and show until the worker comes to them.
    if !named.is_empty() && lock(&stream.table())?.is_none() {
        let why = "an order to forget names its events, and another transaction is forgetting or building a view";
        return Err(Error::new(state::REFUSED_ROW, why).into());
    }
    let concerned = events.iter().filter(|event| is_order(event) || is_shortened(event) || named.contains(&event.id));
    let due = |event: &&Event| DueEvent { dot: event.dot, id: event.id, is_order: is_order(event), is_trusted };
    let due = concerned.map(due).collect::<Vec<_>>();
    if due.is_empty() {
        return Ok(false);
    }
    transaction::defer_work(shared::database()?, DeferredWork::Orders);
    catalog::insert_due(stream.id, &due, None).map(|()| true)
}

/// Lists the orders and shortened events that a stream has, for the case that an earlier version has stored them.
pub fn search(stream: &StreamTable) -> Result<()> {
    let mut due = Vec::new();
    let found = |&Stored { mark, id, kind, salt, .. }: &Stored| {
        if kind == FORGOTTEN || salt == NO_SALT {
            due.push(DueEvent { dot: mark.dot(stream.stream), id, is_order: kind == FORGOTTEN, is_trusted: None });
        }
        Ok(ControlFlow::Continue(()))
    };
    // SAFETY: the relation is open.
    with_stream(stream.table, |relation, _| unsafe {
        scan::walk(relation, EventScan::All, Visibility::Snapshot, found)
    })?;
    let known = catalog::order_records(None)?.iter().map(|record| record.dot).collect::<BTreeSet<_>>();
    let named = catalog::forgotten_names(stream.stream, &due.iter().map(|due| due.id).collect())?;
    let named = named.into_iter().map(|(id, _)| id).collect::<BTreeSet<_>>();
    due.retain(|due| if due.is_order { !known.contains(&due.dot) } else { !named.contains(&due.id) });
    catalog::insert_due(stream.stream, &due, None)?;
    catalog::mark_searched(stream.stream)
}

/// Carries out what is due in a stream, unless another transaction is changing it or building a view of it.
pub fn carry_out(table: &StreamTable, tries_again: bool) -> Result<()> {
    let stream = table.stream;
    let due = || spi::with_latest_snapshot(|| catalog::due_events(stream, tries_again));
    if due()?.is_empty() {
        return Ok(());
    }
    let Some(mut log) = lock(table)? else { return Ok(()) };
    let (orders, events): (Vec<_>, Vec<_>) = due()?.into_iter().partition(|due| due.is_order);
    let mut ids = events.iter().map(|due| due.id).collect::<BTreeSet<_>>();
    for DueEvent { dot, is_trusted, .. } in orders {
        if let Some(order) = log.event(&dot)?.filter(is_order) {
            let is_trusted = is_trusted == Some(true) || dot.site == log.site();
            ids.extend(learn(&mut log, &order, is_trusted, run::now_ms())?);
        }
        catalog::delete_due(&[dot])?;
    }
    log.hide(stream, &ids)?;
    let why = AttemptError::new(state::MISSING_DEPENDENCY, UNEXPLAINED.to_owned());
    for some in events.chunks(IDS_AT_ONCE) {
        let mut ids = some.iter().map(|due| due.id).collect();
        for (named, _) in log.names(stream, &ids)? {
            ids.remove(&named);
        }
        DatabaseLog::put_off(stream, &unexplained(&log, stream, log.events_of_ids(stream, &ids)?)?, &why)?;
    }
    Ok(())
}

/// Takes events that have come again, and gives their content to those that are shortened here without an order.
pub fn come_again(events: &[&Event]) -> Result<()> {
    if events.is_empty() {
        return Ok(());
    }
    let dots = spi::with_latest_snapshot(|| catalog::unexplained_among(events.iter().map(|event| &event.dot)))?;
    let dots = BTreeSet::from_iter(dots);
    for table in if dots.is_empty() { Vec::new() } else { catalog::streams()? } {
        let is_wanted = |event: &&Event| event.dot.stream == table.stream && dots.contains(&event.dot);
        let events = events.iter().copied().filter(is_wanted).collect::<Vec<_>>();
        if !events.is_empty()
            && let Some(mut log) = lock(&table)?
        {
            attempt(LockTimeout::Short, || catalog::delete_due(&fill_in(&mut log, table.stream, &events)?))?.ok();
        }
    }
    Ok(())
}

fn lock(table: &StreamTable) -> Result<Option<DatabaseLog>> {
    Ok(attempt(LockTimeout::Short, || DatabaseLog::for_changing(table.clone(), LockTimeout::Short))?.ok())
}

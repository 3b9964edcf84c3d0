//! Writes the rows of events that have just arrived, in the transaction that stores them.
//!
//! Unsafe: the stream's table.

use crate::catalog::{self, Lateness};
use crate::error::Result;
use crate::pg::attempt::AttemptError;
use crate::pg::scan::{self, EventScan, Scan, Stored, Visibility};
use crate::pg::spi;
use crate::state::stream::Stream;
use crate::tracking::histories::with_histories;
use crate::tracking::merge::batch::{self, Batch, ROWS_AT_ONCE};
use crate::tracking::merge::informed::Informed;
use crate::tracking::merge::job::Job;
use crate::tracking::merge::queue::Queue;
use crate::tracking::merge::row::{Arrived, Lack};
use crate::tracking::merge::slips;
use crate::tracking::{blank, table};
use gundb_core::tracked::CARRIED;
use gundb_core::{Event, Hlc, Lane, SiteId};
use pgrx::pg_sys;
use std::ops::ControlFlow;

/// Brings a stream's tracked table up to date with what was stored in each lane after the given seq.
/// `events` include all of those, if they are still in memory.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn bring_in(
    queue: &Queue,
    table: pg_sys::Oid,
    relation: pg_sys::Relation,
    stream: &Stream,
    lanes: &[(SiteId, Lane, u64)],
    events: Option<&[&Event]>,
) -> Result<()> {
    if !catalog::shares_tables()? {
        return Ok(());
    }
    let each_key = |found: &mut dyn FnMut(String, Lateness, &Stored) -> Result<()>| {
        lanes.iter().try_for_each(|&(site, lane, after)| {
            let which = EventScan::Lane { index: stream.primary_key, site, lane, after };
            // SAFETY: the caller's promise.
            unsafe {
                scan::walk(relation, which, Visibility::Latest, |event| {
                    let late = Lateness::new(event.mark.hlc, event.mark.dot(stream.id));
                    event
                        .key
                        .filter(|_| event.kind != CARRIED)
                        .map_or(Ok(()), |key| found(key.to_owned(), late, event))
                        .map(ControlFlow::Continue)
                })
            }
        })
    };
    let obstacle = match stream.by_key {
        None => Some(AttemptError::new(b"55000", format!("run CREATE INDEX ON {} (key, hlc);", stream.label))),
        Some(_) if !batch::lock(queue, table)? => Some(batch::locked("table")),
        Some(_) => spi::with_latest_snapshot(|| catalog::awaited_cut(stream.id))?
            .map(|_| AttemptError::new(b"GD007", "a cut of the table's history has not arrived".to_owned())),
    };
    if let Some(why) = obstacle {
        let mut rows = Vec::new();
        each_key(&mut |key, late, _| {
            rows.push((key, late, why.clone()));
            if rows.len() < ROWS_AT_ONCE { Ok(()) } else { batch::file(table, &core::mem::take(&mut rows)) }
        })?;
        return batch::file(table, &rows);
    }
    let Some(tracked) = table::find(table)? else { return Ok(()) };
    // A blank copy gets all rows when it joins.
    if blank::awaited_site(&tracked)?.is_some() {
        return Ok(());
    }
    // SAFETY: the caller's promise.
    let since = unsafe {
        let mut scan = Scan::begin(relation, stream.primary_key, Visibility::Latest)?;
        lanes.iter().filter_map(|(site, lane, after)| Some(scan.event(site, *lane, after + 1)?.hlc)).min()
    };
    let after = lanes.iter().map(|&(site, lane, after)| ((site, lane), after)).collect();
    with_histories(&tracked, Visibility::Latest, |histories| {
        let arrived =
            Arrived { after, since: since.unwrap_or(Hlc::MIN), informed: Informed::collect(histories, lanes, events)? };
        let mut batch = Batch::new(histories).queueing(queue)?;
        each_key(&mut |key, late, event| {
            let values = arrived.informed.as_ref().and_then(|informed| informed.values(histories, event));
            batch.add(Job { late: Some(late), values, ..Job::new(key, Lack::Events(&arrived)) })
        })?;
        batch.finish()?;
        slips::note(histories, lanes)
    })
}

/// Lists the rows of events that were taken out of a stream as late, so that they are written again.
pub fn mark_late(stream: &str, events: &[Event]) -> Result<()> {
    let Some(table) = table::of_stream(stream)? else { return Ok(()) };
    let why = AttemptError::new(b"55000", "its events were restamped".to_owned());
    let late = |event: &Event| Some((event.key.clone()?, Lateness::new(event.hlc, event.dot), why.clone()));
    batch::file(table, &events.iter().filter_map(late).collect::<Vec<_>>())
}

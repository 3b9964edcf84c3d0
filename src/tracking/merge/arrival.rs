//! Writes the rows of events that have just arrived, in the transaction that stores them.
//!
//! Unsafe: the stream's table.

use crate::catalog::{self, RowDelay};
use crate::error::Result;
use crate::pg::attempt::AttemptError;
use crate::pg::scan::{self, EventScan, Scan, Stored, Visibility};
use crate::pg::spi;
use crate::state::stream::Stream;
use crate::tracking::declare::blank_copies;
use crate::tracking::merge::batch::{self, Batch, ROWS_AT_ONCE};
use crate::tracking::merge::informed::Informed;
use crate::tracking::merge::job::{Gathering, Job};
use crate::tracking::merge::new_event::NewEvent;
use crate::tracking::merge::queue::Queue;
use crate::tracking::merge::row::{Arrived, Lack};
use crate::tracking::merge::{delayed, own_values, slips};
use crate::tracking::past::histories::with_histories;
use crate::tracking::table;
use crate::tracking::table::part;
use gundb_core::tracked::CARRIED;
use gundb_core::{Event, Hlc, Lane, SiteId};
use pgrx::pg_sys;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// The new events of a stream that are one table's.
pub struct Share {
    prefix: String,
    /// In each lane, the seq before the first of them, and one that none is after.
    spans: Vec<(SiteId, Lane, u64, u64)>,
}

/// Divides what was stored in each lane after the given seq among the tracked tables.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn shares(
    relation: pg_sys::Relation,
    stream: &Stream,
    lanes: &[(SiteId, Lane, u64)],
) -> Result<Vec<(pg_sys::Oid, Share)>> {
    if let Some(table) = table::of_stream(&stream.name)? {
        let spans = lanes.iter().map(|&(site, lane, after)| (site, lane, after, u64::MAX)).collect();
        return Ok(vec![(table, Share { prefix: String::new(), spans })]);
    }
    let mut spans = BTreeMap::from_iter(catalog::scoped_in(&stream.name)?.into_iter().map(|own| (own, Vec::new())));
    let mut strays = BTreeSet::new();
    for &(site, lane, after) in if spans.is_empty() { &[] } else { lanes } {
        let note = |event: &Stored| {
            let seq = event.mark.seq;
            match event.key.and_then(|key| spans.get_mut(key.split_once('/')?.0)) {
                Some(all) => match all.last_mut() {
                    Some((of, within, _, last)) if (*of, *within) == (site, lane) => *last = seq,
                    _ => all.push((site, lane, seq - 1, seq)),
                },
                None => strays.extend(slips::is_of_row(event).then_some(event.id)),
            }
            Ok(ControlFlow::Continue(()))
        };
        let which = EventScan::Lane { index: stream.primary_key, site, lane, after };
        // SAFETY: the caller's promise.
        unsafe { scan::skim(relation, which, Visibility::Latest, Hlc::MAX, note)? };
    }
    slips::note_strays(stream, strays)?;
    let share = |(own, spans): (String, _)| {
        Ok(table::of_stream(&own)?.map(|table| (table, Share { prefix: own + "/", spans })))
    };
    spans.into_iter().filter(|(_, spans)| !spans.is_empty()).map(share).filter_map(Result::transpose).collect()
}

/// Brings a stream's tracked table up to date with what was stored in each lane after the given seq.
/// `events` include all of those, if they are still in memory.
///
/// # Safety
/// `relation` is the stream's open table.
pub unsafe fn bring_in(
    queue: &Queue,
    (table, share): (pg_sys::Oid, &Share),
    relation: pg_sys::Relation,
    stream: &Stream,
    lanes: &[(SiteId, Lane, u64)],
    events: Option<&[&Event]>,
) -> Result<()> {
    if !catalog::Feature::SharedTables.is_installed() {
        return Ok(());
    }
    let events = events.map(|all| Vec::from_iter(all.iter().copied().filter(|one| one.dot.stream == stream.id)));
    let each_key = |found: &mut dyn FnMut(String, RowDelay, NewEvent) -> Result<()>| {
        let mut pass = |key: Option<&str>, kind: &str, event: NewEvent| {
            let Some(key) = key.filter(|key| kind != CARRIED && key.starts_with(&share.prefix)) else { return Ok(()) };
            let mark = event.mark();
            found(key.to_owned(), RowDelay::new(mark.hlc, mark.dot(stream.id)), event)
        };
        if let Some(events) = &events {
            return events.iter().try_for_each(|one| pass(one.key.as_deref(), &one.kind, NewEvent::InMemory(one)));
        }
        share.spans.iter().try_for_each(|&(site, lane, after, last)| {
            let which = EventScan::Lane { index: stream.primary_key, site, lane, after };
            // SAFETY: the caller's promise.
            unsafe {
                scan::walk(relation, which, Visibility::Latest, |event| {
                    pass(event.key, event.kind, NewEvent::Stored(event)).map(if event.mark.seq < last {
                        ControlFlow::Continue
                    } else {
                        ControlFlow::Break
                    })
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
        each_key(&mut |key, delayed, _| {
            rows.push((key, delayed, why.clone()));
            if rows.len() < ROWS_AT_ONCE { Ok(()) } else { batch::file(table, &core::mem::take(&mut rows)) }
        })?;
        return batch::file(table, &rows);
    }
    let Some(tracked) = part::find(table, &stream.name)? else { return Ok(()) };
    // A blank copy gets all rows when it joins.
    if blank_copies::awaited_site(&tracked)?.is_some() {
        return Ok(());
    }
    let since = match &events {
        Some(events) => events.iter().map(|event| event.hlc).min(),
        // SAFETY: the caller's promise.
        None => unsafe {
            let mut scan = Scan::begin(relation, stream.primary_key, Visibility::Latest)?;
            lanes.iter().filter_map(|(site, lane, after)| Some(scan.event(site, *lane, after + 1)?.hlc)).min()
        },
    };
    let after = lanes.iter().map(|&(site, lane, after)| ((site, lane), after)).collect();
    with_histories(&tracked, Visibility::Latest, |histories| {
        let arrived = Arrived {
            after,
            since: since.unwrap_or(Hlc::MIN),
            informed: Informed::collect(histories, lanes, events.as_deref())?,
        };
        let mut batch = Batch::new(histories).queueing(queue)?;
        let mut gathering = Gathering::default();
        each_key(&mut |key, delayed, event| {
            let job = Job { delayed: Some(delayed), ..Job::new(key, Lack::Events(&arrived)) };
            match arrived.informed.as_ref().and_then(|informed| informed.of(histories, &job.key, event)) {
                Some((count, change)) => gathering.add(job, change, count).map_or(Ok(()), |job| batch.add(job)),
                None => batch.add(job),
            }
        })?;
        gathering.rest().try_for_each(|job| batch.add(job))?;
        batch.finish()?;
        slips::note(histories, lanes)
    })
}

/// Lists the rows of events that were taken out of a stream as delayed, so that they are written again.
pub fn mark_delayed(stream: &str, events: &[Event]) -> Result<()> {
    let why = AttemptError::new(b"55000", "its events were restamped".to_owned());
    for (table, keys) in part::by_table(stream, events.iter().filter_map(|event| event.key.clone()))? {
        let delayed = |event: &Event| {
            Some((keys.get(event.key.as_ref()?)?.clone(), RowDelay::new(event.hlc, event.dot), why.clone()))
        };
        batch::file(table, &events.iter().filter_map(delayed).collect::<Vec<_>>())?;
    }
    Ok(())
}

/// Runs at the end of a delivery, with a table for each part that it has written. A move between them is one commit.
pub fn finish_moves(mut tables: Vec<pg_sys::Oid>) -> Result<()> {
    tables.sort_by_key(|table| table.to_u32());
    tables
        .chunk_by(PartialEq::eq)
        .filter(|parts| parts.len() > 1)
        .try_for_each(|parts| delayed::retry_displaced(parts[0]))?;
    tables.dedup();
    own_values::restore(&tables)
}

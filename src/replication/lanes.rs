//! Index scans of a lane's events over (site, lane, seq), without planning or running a statement.
//!
//! Must hold: the caller may read every event, whatever role it runs as. Events are read through the active snapshot.
//!
//! Unsafe: relations, each closed before a function returns.

use crate::catalog::StreamTable;
use crate::error::Result;
use crate::log::stamp;
use crate::pg::relation;
use crate::pg::scan::{self, EventScan, Stored, Visibility};
use gundb_core::Hlc;
use gundb_core::forget::{for_sending, has_outline};
use gundb_core::page::LaneKey;
use gundb_core::{Dot, Event, Seq, StreamId};
use gundb_replication::Coordinates;
use gundb_replication::session::sender::bytes_of;
use gundb_replication::signatures::Mark;
use pgrx::pg_sys;
use std::ops::{ControlFlow, RangeInclusive};
use uuid::Uuid;

/// Reads events of a lane as they are sent, until there are `rows_max` or about `bytes_max`.
pub fn events(
    table: &StreamTable,
    lane: &LaneKey,
    seqs: RangeInclusive<Seq>,
    rows_max: usize,
    bytes_max: u64,
) -> Result<Vec<Event>> {
    let expected = (seqs.end() + 1).saturating_sub(*seqs.start());
    let (mut events, mut bytes) = (Vec::with_capacity(rows_max.min(expected as usize)), 0);
    each(table, lane, seqs, Hlc::MIN, |stored| {
        let mut event = event(lane.stream, stored)?;
        for_sending(std::slice::from_mut(&mut event), crate::catalog::originals)?;
        bytes += bytes_of(&event);
        events.push(event);
        Ok(events.len() < rows_max && bytes < bytes_max)
    })?;
    Ok(events)
}

/// Reads the coordinates of the last of the next events that share a transaction and an epoch. It is found by halving,
/// since each connection of a large transfer asks for it.
pub fn coordinates(table: &StreamTable, lane: &LaneKey, seqs: RangeInclusive<Seq>) -> Result<Vec<Coordinates>> {
    let from = |seq| {
        let mut found = None;
        each(table, lane, seq..=*seqs.end(), Hlc::MAX, |&Stored { mark, xact, .. }| {
            found = Some(Coordinates { seq: mark.seq, hlc: mark.hlc, xact, epoch: mark.epoch });
            Ok(false)
        })
        .map(|()| found)
    };
    let Some(mut last) = from(*seqs.start())? else { return Ok(Vec::new()) };
    gundb_core::page::transaction_end(last.seq, |seq| {
        let next = from(seq)?.filter(|next| (next.xact, next.epoch) == (last.xact, last.epoch));
        last = next.unwrap_or(last);
        Result::Ok(next.is_some())
    })?;
    Ok(vec![last])
}

/// Reads the fields of events that their proofs depend on.
pub fn marks(table: &StreamTable, lane: &LaneKey, seqs: RangeInclusive<Seq>) -> Result<Vec<Mark>> {
    let mut marks = Vec::new();
    each(table, lane, seqs, Hlc::MAX, |stored @ &Stored { mark, xact, chain, .. }| {
        marks.push(match has_outline(stored.kind) {
            true => Mark::of(&event(lane.stream, stored)?),
            false => Mark { seq: mark.seq, hlc: mark.hlc, xact, epoch: mark.epoch, chain, outline: None },
        });
        Ok(true)
    })?;
    Ok(marks)
}

/// Reads the dots and the ids of events.
pub fn ids(table: &StreamTable, lane: &LaneKey, seqs: RangeInclusive<Seq>) -> Result<Vec<(Dot, Uuid)>> {
    let mut ids = Vec::new();
    each(table, lane, seqs, Hlc::MAX, |stored| {
        ids.push((stored.mark.dot(lane.stream), stored.id));
        Ok(true)
    })?;
    Ok(ids)
}

/// Passes events of a lane in their order to `found` until it returns false, as [`scan::skim`] does. A dropped table
/// has none.
fn each(
    table: &StreamTable,
    lane: &LaneKey,
    seqs: RangeInclusive<Seq>,
    data_from: Hlc,
    mut found: impl FnMut(&Stored) -> Result<bool>,
) -> Result<()> {
    const LOCK: pg_sys::LOCKMODE = pg_sys::AccessShareLock as pg_sys::LOCKMODE;
    // SAFETY: the relation is open for as long as it is walked through, and the index is its primary key.
    unsafe {
        let relation = pg_sys::try_relation_open(table.table, LOCK);
        if relation.is_null() {
            return Ok(());
        }
        let after = seqs.start().saturating_sub(1);
        let which =
            EventScan::Lane { index: relation::primary_key(relation)?, site: lane.site, lane: lane.lane, after };
        scan::skim(relation, which, Visibility::Snapshot, data_from, |stored| {
            if stored.mark.seq > *seqs.end() {
                return Ok(ControlFlow::Break(()));
            }
            let goes_on = found(stored)? && stored.mark.seq < *seqs.end();
            Ok(if goes_on { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
        })?;
        pg_sys::relation_close(relation, LOCK);
    }
    Ok(())
}

/// Returns a stored event as readers see it.
pub fn event(stream: StreamId, stored: &Stored) -> Result<Event> {
    Ok(Event {
        dot: stored.mark.dot(stream),
        hlc: stored.mark.hlc,
        xact: stored.xact,
        epoch: stored.mark.epoch,
        id: stored.id,
        kind: stored.kind.to_owned(),
        key: stored.key.map(str::to_owned),
        data: text(stored.data)?,
        meta: text(stored.meta)?,
        salt: stored.salt,
        chain: stored.chain,
    })
}

/// Returns the text that jsonb prints for a document.
fn text(bytes: &[u8]) -> Result<String> {
    if crate::pg::jsonb::is_empty_object(bytes) {
        return Ok("{}".to_owned());
    }
    // The document was within the limits when it was stored, whatever they are now.
    stamp::canonical(bytes, usize::MAX)
}

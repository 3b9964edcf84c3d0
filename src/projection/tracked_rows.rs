//! The rows of tracked tables as a projection.
//!
//! Unsafe: the tables of streams.

use crate::catalog;
use crate::error::Result;
use crate::log::projections::{Reverted, Shortening, StreamArrival};
use crate::tracking::merge;
use crate::tracking::past::forget::note_references;
use crate::tracking::table::{self, part};
use gundb_core::{Event, StreamId};

/// Writes the rows of the events of a delivery. `begin` runs before each part of a table.
///
/// # Safety
/// The tables of the streams are open.
pub unsafe fn bring_in(
    streams: &[&StreamArrival],
    events: Option<&[&Event]>,
    begin: impl Fn(&StreamArrival) -> Result<()>,
) -> Result<()> {
    let mut tables = Vec::new();
    for &new in streams {
        // SAFETY: the caller's promise.
        let shares = unsafe { merge::shares(new.relation, new.stream, &new.lanes)? };
        tables.extend(shares.into_iter().map(|(table, share)| (table, (new, share))));
    }
    let new_in_lanes = streams.iter().flat_map(|StreamArrival { stream, clock, lanes, .. }| {
        lanes.iter().map(|(site, lane, after)| clock.get(*site, stream.id, *lane).saturating_sub(*after))
    });
    merge::write_tables(&mut tables, new_in_lanes.sum(), |queue, table, (new, share)| {
        begin(new)?;
        // SAFETY: as above.
        unsafe { merge::bring_in(queue, (table, share), new.relation, new.stream, &new.lanes, events) }
    })?;
    merge::finish_moves(tables.iter().map(|(table, _)| *table).collect())
}

/// Writes the rows whose events are reverted. A row that its table refuses waits.
pub fn revert(Reverted { stream, keys, first }: &Reverted) -> Result<()> {
    if part::tables_in(stream)?.is_empty() {
        return Ok(());
    }
    catalog::note_reverts(stream)?;
    merge::refresh(stream, keys.iter().cloned(), first()?.as_ref())
}

/// Writes the rows whose events have been shortened.
pub fn shorten(&Shortening { log, stream, order, changes, .. }: &Shortening) -> Result<()> {
    let keys = changes.iter().flat_map(|(before, after)| [&before.key, &after.key]).flatten().cloned();
    for (own, keys) in part::by_own_stream(stream, keys)? {
        let Some(tracked) = table::of_stream(&own)? else { continue };
        let is_own = |event: &Event| event.key.as_ref().is_some_and(|key| keys.contains(key));
        let keyless = changes.iter().filter(|(before, after)| is_own(before) && after.key.is_none());
        let whole = Vec::from_iter(keyless.map(|(before, _)| before));
        note_references(tracked, &own, &whole)?;
        if own != stream {
            catalog::delete_differing_keys(StreamId::of_name(&own), whole.iter().filter_map(|it| it.key.as_deref()))?;
        }
        merge::refresh(stream, keys, log.event(order)?.as_ref())?;
    }
    Ok(())
}

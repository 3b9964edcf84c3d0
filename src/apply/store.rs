//! Stores events in their streams, and passes them on to the projections.

use crate::apply::constraints;
use crate::apply::local_state::{LocalState, OpenStream};
use crate::catalog;
use crate::error::{Error, ErrorClass, Result};
use crate::log::projections::{self, Arrival, StreamArrival};
use crate::log::rows::{self, Fires, Indexing};
use crate::log::{returned_work, run};
use crate::pg::attempt::AttemptError;
use crate::pg::{spi, subtransaction};
use crate::state::change_log::{self, Change};
use crate::state::shared::DatabaseSlot;
use crate::state::{last_writers, replica_mode};
use crate::tracking::keys::returned_numbers;
use gundb_core::apply::Receiver;
use gundb_core::{Clock, Dot, Event, Hlc, Lane, SiteId, StreamId};
use pgrx::PgMemoryContexts;
use std::collections::{BTreeMap, BTreeSet};

/// Moves this site's clock and its stored mark past `greatest`, before events with stamps up to that are stored.
pub fn announce(database: &DatabaseSlot, greatest: Hlc) -> Result<()> {
    database.observe(greatest);
    database.begin_applying();
    if database.mark() < greatest {
        run::move_mark(database, greatest)?;
    }
    Ok(())
}

/// Stores events with stamps up to `greatest`. If a constraint, an index or a trigger of a table refuses one, stores
/// none and returns the error.
pub fn attempt<'a>(
    database: &DatabaseSlot,
    local: &LocalState,
    greatest: Hlc,
    events: impl Iterator<Item = &'a Event>,
) -> Result<core::result::Result<(), AttemptError>> {
    announce(database, greatest)?;
    refusal(subtransaction::attempt(|| {
        let mut stored = StoredLanes::default();
        store(local, events.inspect(|event| stored.add(&event.dot)))?;
        constraints::check(local, &stored)
    })?)
}

/// Separates refusals of events, which are returned as a value, from other failures.
pub fn refusal<T>(outcome: Result<T>) -> Result<core::result::Result<T, AttemptError>> {
    match outcome {
        Ok(value) => Ok(Ok(value)),
        Err(failure) if failure.class() == ErrorClass::Refusal => {
            let why = AttemptError { reason: failure.message(), sqlstate: failure.sqlstate() };
            failure.free();
            Ok(Err(why))
        }
        Err(failure) => Err(failure),
    }
}

/// Stores events, grouped by stream. Call [`constraints::check`] after the whole delivery is stored.
pub fn store<'a>(local: &LocalState, events: impl Iterator<Item = &'a Event>) -> Result<()> {
    let mut by_stream: BTreeMap<StreamId, Vec<&Event>> = BTreeMap::new();
    let own = local.own().0;
    let mut returned = Vec::new();
    for event in events {
        returned.extend((event.dot.site == own).then_some(event));
        by_stream.entry(event.dot.stream).or_default().push(event);
    }
    for (stream, events) in by_stream {
        if let Some(open) = local.stream(stream) {
            store_in(&open, &events)?;
            if projections::note_orders(&open.stream, &events, local.is_trusted.get())? {
                local.has_forgotten.set(true);
            }
        }
    }
    returned_numbers::pass(&returned)?;
    returned_work::note(&returned)
}

/// Stores events of one stream.
fn store_in(open: &OpenStream, events: &[&Event]) -> Result<()> {
    let stream = &open.stream;
    last_writers::note(stream.table)?;
    let lanes: BTreeSet<_> = events.iter().map(|event| (event.dot.site, event.dot.lane)).collect();
    change_log::note(&Vec::from_iter(lanes.into_iter().map(|(site, lane)| Change::Lane(stream.table, site, lane))))?;
    // SAFETY: the table is open.
    if unsafe { rows::are_plain(open.relation(), Fires::Replica)? } {
        // SAFETY: as above.
        return spi::as_table_owner(stream.table, || unsafe {
            rows::insert(open.relation(), stream, events, Indexing::AtOnce)
        });
    }
    // Frees the statement's arguments at once, since a large transaction may have many.
    let mut memory = PgMemoryContexts::new("gundb statement");
    let insert = || {
        spi::as_table_owner(stream.table, || {
            replica_mode::in_replica_mode(stream.table, || catalog::insert_events(&stream.label, events))
        })
    };
    // SAFETY: the result is a number, which needs no memory of the context.
    let stored = unsafe { memory.switch_to(|_| insert()) }?;
    if stored == events.len() {
        return Ok(());
    }
    Err(Error::new(b"09000", format!("a trigger of {} dropped events of other sites", stream.label))
        .detail("All events of other sites must be stored, because later events build on them.")
        .hint(
            "Triggers that are enabled as ALWAYS or REPLICA also fire for events of other sites, and must not return \
             NULL for them.",
        )
        .into())
}

/// The first and the last stored event of each lane.
#[derive(Default)]
pub struct StoredLanes(BTreeMap<(StreamId, SiteId, Lane), (u64, u64)>);

impl StoredLanes {
    /// Adds an event.
    pub fn add(&mut self, dot: &Dot) {
        let (first, last) = self.0.entry((dot.stream, dot.site, dot.lane)).or_insert((dot.seq, dot.seq));
        (*first, *last) = (dot.seq.min(*first), dot.seq.max(*last));
    }

    /// Returns each lane with the seqs of its first and last event.
    pub fn lanes(&self) -> impl Iterator<Item = ((StreamId, SiteId, Lane), (u64, u64))> {
        self.0.iter().map(|(lane, ends)| (*lane, *ends))
    }

    /// Updates views, tracked tables and the other projections with the stored events. `events` are all of them, if
    /// they are still in memory.
    pub fn update_projections(&self, local: &LocalState, events: Option<&[&Event]>) -> Result<()> {
        let mut by_stream = BTreeMap::<StreamId, (Clock, Vec<_>)>::new();
        for (&(stream, site, lane), &(first, last)) in &self.0 {
            let (clock, lanes) = by_stream.entry(stream).or_default();
            clock.advance(&Dot { site, stream, lane, seq: last });
            lanes.push((site, lane, first - 1));
        }
        let open = Vec::from_iter(by_stream.keys().map(|id| local.stream(*id)));
        let streams = open.iter().zip(by_stream.into_values()).filter_map(|(open, (clock, lanes))| {
            let open = open.as_ref()?;
            Some(StreamArrival { relation: open.relation(), stream: &open.stream, clock, lanes })
        });
        let arrival = Arrival { streams: streams.collect(), events, has_forgotten: local.has_forgotten.get() };
        // SAFETY: `open` keeps the tables open.
        unsafe { projections::arrived(&arrival) }
    }
}

//! The kinds of projection, and their reaction to each change of stored events.
//!
//! Must hold: each function matches all kinds, without a wildcard. The kinds that it lists run first, in that order,
//! which is the order of their locks.
//!
//! Unsafe: the tables of streams.

use crate::catalog::{self, StreamTable};
use crate::error::{Failure, Result};
use crate::forget::arrival::carry_out;
use crate::log::projections::{Arrival, Reverted, Shortening, StreamArrival};
use crate::projection::{definitions, key_notes, tracked_rows, views};
use crate::replication::signatures;
use crate::state::transaction;
use crate::tracking::capture::trigger::write_all;
use crate::tracking::merge;
use crate::tracking::table::Tracked;
use crate::view;
use Projection::{Consumers, KeyNotes, Orders, Retention, Signatures, Spans, TrackedRows, Views, Waiting};
use gundb_core::restamp::Restamped;
use gundb_core::retention::Removal;
use gundb_core::stream_name::system_stream;
use gundb_core::{Dot, Event, Hlc, StreamId};
use gundb_replication::signatures::Writes;
use gundb_site::Backend;
use std::collections::BTreeSet;

/// A kind of state that is derived from events.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Projection {
    /// The rows of tracked tables, and the list of those that are delayed.
    TrackedRows,
    /// The rows and states of views, with the rows that they have kept from dropped events.
    Views,
    /// The positions of consumers, and their skipped and parked events.
    Consumers,
    /// Notes about keys that are contested, or whose rows differ from their events.
    KeyNotes,
    /// The records of orders to forget, and the content that they have set aside.
    Orders,
    /// Holes, cuts, counts of dropped keys, and the window.
    Retention,
    /// The proofs of other sites' events.
    Signatures,
    /// The records of transactions over several streams.
    Spans,
    /// Transactions of other sites that wait, or were refused.
    Waiting,
}

impl Projection {
    const ALL: &[Projection] =
        &[TrackedRows, Views, Consumers, KeyNotes, Orders, Retention, Signatures, Spans, Waiting];
}

/// Calls `follow` for each kind: those of `first` in that order, and then the others.
fn each(first: &[Projection], follow: impl FnMut(Projection) -> Result<()>) -> Result<()> {
    debug_assert!(first.iter().all(|kind| Projection::ALL.contains(kind)), "Projection::ALL lacks one of {first:?}");
    let others = Projection::ALL.iter().filter(|kind| !first.contains(kind));
    first.iter().chain(others).copied().try_for_each(follow)
}

/// Turns this transaction's changes of tracked tables into events. They must be events before rows are compared with
/// their events.
pub fn before_change() -> Result<()> {
    write_all()
}

/// Follows the events of a delivery, and records them in the transaction's state.
///
/// # Safety
/// The tables of the streams are open.
pub unsafe fn arrived(arrival: &Arrival) -> Result<()> {
    let begin = |new: &StreamArrival| {
        before_change()?;
        transaction::with(|t| t.apply(new.stream.table, &new.clock));
        Ok(())
    };
    let follow = |new: &StreamArrival| {
        each(&[Views, Orders], |kind| match kind {
            // SAFETY: the caller's promise.
            Views => unsafe { view::bring_in(new.relation, new.stream, &new.lanes) },
            Orders if arrival.has_forgotten => carry_out(&new.stream.table(), false),
            // They are written below, for all streams at once.
            TrackedRows => Ok(()),
            // Views and tables note their contested keys themselves.
            KeyNotes => Ok(()),
            // These are stored with the events.
            Retention | Signatures | Spans | Waiting => Ok(()),
            Consumers | Orders => Ok(()),
        })
    };
    let is_system = |new: &&StreamArrival| new.stream.id == system_stream();
    // Definitions come first, since they say how tables take the other events.
    if let Some(new) = arrival.streams.iter().find(is_system) {
        begin(new)?;
        definitions::invalidate(new)?;
        follow(new)?;
    }
    let others = Vec::from_iter(arrival.streams.iter().filter(|new| !is_system(new)));
    // Tables come before views, whose rows would stay locked while the delivery waits.
    // SAFETY: the caller's promise.
    unsafe { tracked_rows::bring_in(&others, arrival.events, begin)? };
    others.into_iter().try_for_each(|new| begin(new).and_then(|()| follow(new)))
}

/// Follows the reverts of a revoked site's events.
pub fn reverted(reverts: &Reverted) -> Result<()> {
    each(&[TrackedRows], |kind| match kind {
        TrackedRows => tracked_rows::revert(reverts),
        // The stream's trigger has folded the reverts, like any appended event.
        Views => Ok(()),
        Consumers | KeyNotes | Orders | Retention | Signatures | Spans | Waiting => Ok(()),
    })
}

/// Replaces the content of events for an order to forget, and follows that.
pub fn shorten(shortening: &Shortening) -> Result<()> {
    let &Shortening { table, order, changes, patience, write, .. } = shortening;
    each(&[Views, KeyNotes, TrackedRows], |kind| match kind {
        // Views read the events before and after the change, so they come first and make it.
        Views => {
            let ids = changes.iter().map(|(_, after)| after.id).collect();
            view::replace_events(table, order, &ids, patience, write)
        }
        KeyNotes => key_notes::delete_forgotten(shortening),
        TrackedRows => tracked_rows::shorten(shortening),
        // The reasons of parked events are erased before, even if the table then refuses the change.
        Consumers => Ok(()),
        Orders | Retention | Signatures | Spans | Waiting => Ok(()),
    })
}

/// Follows the removal of the events after `bound` by a restamp. `lanes` has the events of each lane, with the name of
/// its stream.
pub fn taken_out(lanes: &[(&str, Vec<Event>)], bound: Hlc) -> Result<()> {
    each(&[Orders, TrackedRows, Spans, KeyNotes], |kind| match kind {
        Orders => lanes.iter().try_for_each(|(_, events)| {
            let dots = Vec::from_iter(events.iter().map(|event| event.dot));
            catalog::discard_originals(&dots)?;
            catalog::delete_due(&dots)
        }),
        TrackedRows => lanes.iter().try_for_each(|(stream, events)| merge::mark_delayed(stream, events)),
        Spans => catalog::delete_records_after(bound),
        KeyNotes => catalog::clear_contested(None),
        // The restamp changes these itself: proofs need the events, and a cut can make it fail.
        Signatures | Retention => Ok(()),
        // They follow in `restamped`.
        Views | Consumers => Ok(()),
        Waiting => Ok(()),
    })
}

/// Follows the new stamps of the events that were taken out of these streams, before those events arrive again.
pub fn restamped(streams: &BTreeSet<&str>, restamped: &Restamped) -> Result<()> {
    each(&[Views, Consumers], |kind| match kind {
        Views => views::rebuild(streams),
        Consumers => catalog::move_consumers(|position| restamped.position(position)),
        TrackedRows | KeyNotes | Orders | Retention | Signatures | Spans | Waiting => Ok(()),
    })
}

/// Prepares the deletion of old events. `proofs` are the proofs that do without them.
pub fn dropping(removal: &Removal, dots: &[Dot], mut proofs: Writes) -> Result<()> {
    each(&[Retention, Signatures, Orders], |kind| match kind {
        Retention => catalog::delete_holes(&removal.replaced, false),
        Signatures => signatures::write(core::mem::take(&mut proofs)),
        Orders => catalog::discard_originals(dots),
        // `gundb_site::dropping` has moved their window, or their cut, past these events.
        Views | TrackedRows => Ok(()),
        Consumers | KeyNotes | Spans | Waiting => Ok(()),
    })
}

/// Prepares to drop or detach the stream of a scope. Writers are locked out of the tables of `parts`.
pub fn scope_leaving(stream: &str, parts: &[Tracked]) -> Result<()> {
    each(&[TrackedRows, KeyNotes], |kind| match kind {
        TrackedRows => {
            parts.iter().try_for_each(merge::remove_all)?;
            catalog::delete_delayed_rows_in(StreamId::of_name(stream))
        }
        KeyNotes => catalog::delete_contested_in(StreamId::of_name(stream)),
        Views | Consumers | Orders | Retention | Signatures | Spans | Waiting => Ok(()),
    })
}

/// Follows the dropping or detaching of a stream. Unlike after a [`reset`], peers may bring its events back.
/// `tests/sql/stream-state.sql` lists the effect of both on each table.
pub fn stream_left(stream: &str) -> Result<()> {
    each(&[Spans, Orders, Retention], |kind| match kind {
        Spans => catalog::delete_orphaned_spans(),
        Orders => catalog::delete_orders(Some(StreamId::of_name(stream))),
        Retention => {
            catalog::clear_holes(stream)?;
            catalog::set_window(stream, None)
        }
        // A stream with views or a tracked table cannot leave, except for a scope: see `scope_leaving`.
        Views | TrackedRows | KeyNotes => Ok(()),
        // A consumer has passed its parked events, and would never get them if they came back.
        Consumers => Ok(()),
        // Waiting transactions go on if the stream is declared again. Their proofs are stored already.
        Waiting | Signatures => Ok(()),
    })
}

/// Follows the deletion of all events of these streams, which are all but the system stream.
pub fn reset(site: &mut impl Backend<Error = Failure>, streams: &[StreamTable]) -> Result<()> {
    each(&[Retention, Views, KeyNotes, Consumers, Waiting, Orders], |kind| match kind {
        // The window stays, since its setting stays, and views are built for it.
        Retention => streams.iter().try_for_each(|stream| catalog::clear_holes(&stream.name)),
        Views => views::empty_all(site),
        KeyNotes => catalog::clear_contested(None),
        Consumers => catalog::reset_positions(),
        // `reset_positions` empties these too.
        Signatures | Spans => Ok(()),
        Waiting => catalog::delete_waiting_and_refused(),
        Orders => catalog::delete_orders(None),
        // The rows are the user's. The caller warns of them.
        TrackedRows => Ok(()),
    })
}

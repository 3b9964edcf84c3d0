//! The events of a key that count, when it is folded again.
//!
//! Must hold: only [`Counted`] decides which events count.

use crate::catalog::{self, LateEvent};
use crate::error::Result;
use crate::log::reverts::Reverts;
use crate::log::run;
use crate::pg::scan::{self, EventScan, Visibility};
use crate::pg::spi::Mode;
use crate::state::deferred::DeferredWork;
use crate::state::stream::Stream;
use crate::state::{shared, transaction};
use crate::view::batch::add_where;
use crate::view::duplicate_ids::Probe;
use crate::view::table::ViewTable;
use crate::view::{deferred, key_locks};
use gundb_core::fold::{EventPosition, FoldEvent, RowState};
use gundb_core::view::Batch;
use gundb_core::{Clock, Datum, Dot};
use pgrx::pg_sys;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// The source of the events that come to a view.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// Own events of this transaction. A strict view refuses those that it cannot fold.
    Own,
    /// Events of other sites, or deferred ones. Busy keys are skipped, and their events deferred.
    Applied,
    /// Events that were left out, and are tried again.
    Retried,
}

/// A view with the stream that its events are read from, and the rule for which of them count.
#[derive(Clone, Copy)]
pub struct Source<'a> {
    /// The stream's open table.
    pub relation: pg_sys::Relation,
    pub stream: &'a Stream,
    pub view: &'a ViewTable,
    pub counted: Counted<'a>,
}

/// The rule for which events of a key count when it is folded again. Those that the view leaves out never do.
#[derive(Clone, Copy)]
pub enum Counted<'a> {
    /// All stored events except `but`, and except those that this transaction has appended or applied and not yet
    /// folded into the view: they come later.
    Brought { but: &'a BTreeSet<Dot> },
    /// The events that a clock covers, except `left_out`. Kept rows are read `at` the same moment as the events.
    Covered { clock: &'a Clock, left_out: &'a BTreeSet<Dot>, at: Visibility },
}

impl Counted<'_> {
    pub fn visibility(self) -> Visibility {
        if let Counted::Covered { at, .. } = self { at } else { Visibility::Latest }
    }

    /// Returns a predicate that tells whether an event counts.
    pub fn rule<'a>(self, stream: &'a Stream) -> Result<impl Fn(&Dot) -> bool + 'a>
    where
        Self: 'a,
    {
        let own = run::site()?;
        let (to_come, arriving) = transaction::with(|t| (t.unviewed(stream.table), t.yet_to_arrive(stream.table)));
        let is_to_come = move |dot: &Dot| {
            dot.site == own && to_come.iter().any(|(lane, after)| *lane == dot.lane && dot.seq > *after)
                || arriving.get(&(dot.site, dot.lane)).is_some_and(|after| dot.seq > *after)
        };
        Ok(move |dot: &Dot| match self {
            Counted::Brought { but } => !is_to_come(dot) && !but.contains(dot),
            Counted::Covered { clock, left_out, .. } => clock.covers(dot) && !left_out.contains(dot),
        })
    }
}

/// Returns the events of keys that count and are not reverted, as folds take them; only those after a position, if one
/// is given. An id with several dots is the event of its first dot, and is returned if that dot's key is asked for.
///
/// # Safety
/// The relation of `source` is open.
pub unsafe fn held_events(
    source: Source,
    keys: BTreeMap<Vec<u8>, Vec<Datum>>,
    after: Option<EventPosition>,
    left_out: &BTreeSet<Dot>,
    in_doubt: &mut Vec<LateEvent>,
) -> Result<BTreeMap<Vec<u8>, Vec<FoldEvent>>> {
    if keys.is_empty() {
        return Ok(BTreeMap::new());
    }
    let Source { relation, stream, view, counted } = source;
    // Events of these keys are recorded as left out under the keys' locks, which we hold, so all of them are visible by
    // now.
    let recorded = catalog::left_out_dots(view.number, Mode::Latest)?.into_iter().collect::<BTreeSet<_>>();
    let is_left_out = |dot: &Dot| recorded.contains(dot) || left_out.contains(dot);
    let rule = counted.rule(stream)?;
    let counts = |mark: &EventPosition| {
        let dot = mark.dot(stream.id);
        rule(&dot) && !is_left_out(&dot)
    };
    let mut all = Batch::default();
    let mut through_all = false;
    // Keys of several columns may have the same event key, and one scan finds the events of all of them. One without an
    // event key comes first, since its scan finds all events.
    for key in BTreeMap::from_iter(keys.values().map(|key| (text_key(view, key), key))).into_values() {
        let which = which(view, stream, key, after);
        through_all = matches!(which, EventScan::All);
        unsafe {
            scan::walk(relation, which, Visibility::Latest, |event| {
                if Some(event.mark) > after && counts(&event.mark) {
                    add_where(&mut all, view, event, |bytes| keys.contains_key(bytes));
                }
                Ok(ControlFlow::Continue(()))
            })?;
        }
        // A scan of the whole stream finds the events of all keys.
        if through_all {
            break;
        }
    }
    // By key, because an event may have several. If it were filed again for all of them, retries would never end.
    let mut were_late = BTreeMap::new();
    if matches!(counted, Counted::Brought { .. }) && shared::database()?.deferred(DeferredWork::ViewUpdates).may_exist()
    {
        // Take entries off the list after the scan, and only those that it met: events committed meanwhile stay
        // deferred.
        for bytes in keys.keys() {
            let events = all.groups.get(bytes).into_iter().flat_map(|group| &group.events);
            let met = events.map(|event| event.mark.dot(stream.id)).collect::<BTreeSet<_>>();
            were_late.insert(bytes.clone(), deferred::take(view.number, bytes, |dot| met.contains(dot))?);
        }
    }
    let reverts = match through_all && after.is_none() {
        true => Reverts::met(&all),
        false => Reverts::of_stream(relation, stream, Visibility::Latest, counts)?,
    };
    unsafe { reverts.remove_from(&mut all)? };
    let mut probe = unsafe { Probe::begin(relation, stream) };
    let mut held = BTreeMap::new();
    for (bytes, key) in keys {
        let events = all.groups.remove(&bytes).map(|group| group.events).unwrap_or_default();
        let late = were_late.remove(&bytes).unwrap_or_default().into_all().collect();
        let (mut events, doubtful) = unsafe { probe.settle(view, &bytes, events, &late, &rule, &is_left_out)? };
        // An id whose first dot is before the position was counted there.
        events.retain(|event| Some(event.mark) > after);
        in_doubt.extend(doubtful.into_iter().map(|dot| key_locks::once_more(bytes.clone(), &key, dot)));
        held.insert(bytes, events);
    }
    Ok(held)
}

/// Calls [`held_events`] for one key.
///
/// # Safety
/// The relation of `source` is open.
pub unsafe fn held_events_of(
    source: Source,
    (bytes, key): (&[u8], &[Datum]),
    after: Option<EventPosition>,
    left_out: &BTreeSet<Dot>,
    in_doubt: &mut Vec<LateEvent>,
) -> Result<Vec<FoldEvent>> {
    let keys = BTreeMap::from([(bytes.to_vec(), key.to_vec())]);
    let held = unsafe { held_events(source, keys, after, left_out, in_doubt)? };
    Ok(held.into_values().next().unwrap_or_default())
}

/// Returns the scan that finds a key's events: by the stream's index over (key, hlc) if the view's key includes the
/// event's own, else by the one over hlc if only those after a position are needed.
pub fn which<'a>(view: &ViewTable, stream: &Stream, key: &'a [Datum], after: Option<EventPosition>) -> EventScan<'a> {
    match (text_key(view, key).zip(stream.by_key), after, stream.by_hlc) {
        (Some((key, index)), Some(after), _) => EventScan::KeyFrom { index, key, from: after.hlc },
        (Some((key, index)), None, _) => EventScan::Key { index, key },
        (None, Some(after), Some(index)) => EventScan::From { index, from: after.hlc },
        (None, ..) => EventScan::All,
    }
}

/// Returns the part of a key that is the event's own key.
fn text_key<'a>(view: &ViewTable, key: &'a [Datum]) -> Option<&'a str> {
    match key.get(view.view.key.event_key()?) {
        Some(Datum::Text(text)) => Some(text),
        _ => None,
    }
}

/// Returns true if merging notes the keys of a view that may have conflicts.
pub fn is_noted(view: &ViewTable) -> bool {
    view.record.reducer.is_none() && view.shape.has_conflicts() && has_event_key(view)
}

/// Returns true if the view's key is the event's own.
pub fn has_event_key(view: &ViewTable) -> bool {
    view.view.key.0.len() == 1 && view.view.key.event_key().is_some()
}

/// Encodes a state. A key without events that count (all are reverted, or belong to other keys by their ids) is stored
/// like one that never had any.
pub fn encoded(view: &ViewTable, state: &RowState) -> Vec<u8> {
    if *state == RowState::empty(&view.shape) { Vec::new() } else { state.encode() }
}

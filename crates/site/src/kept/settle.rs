//! Folds events into kept rows before they are dropped, and finds the reverts that come too late for that.
//!
//! Invariant: nobody appends to the stream between the reading of its events and their deletion.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use gundb_core::fold::{EventPosition, FoldEvent, KeptRow, revert_id};
use gundb_core::kept_state::KeptState;
use gundb_core::log::Log;
use gundb_core::path::EventView;
use gundb_core::retention::{Removal, RetainedLog, stragglers};
use gundb_core::view::{Lookup, ReadEvent, Revert, RowEffect, original};
use gundb_core::{Dot, Event, Json, Limits, StreamId};
use uuid::Uuid;

use super::entries::of_site;
use super::{Entries, Kept, KeptError, LocalView, Unfolded, damaged};
use crate::Backend;

/// Number of ids that are looked up together.
const IDS_AT_ONCE: usize = 100;

/// Moves what the events of some removals give to a view into its kept state.
pub(crate) fn settle<B: Backend>(site: &mut B, view: &LocalView, removals: &[Removal]) -> Result<(), B::Error> {
    let kept = view.kept()?;
    let Settling { state, rows, dropped, .. } = site.in_snapshot(|| {
        let log = &*site.log()?;
        let mut settling = Settling::begin(site, log, view, removals)?;
        for removal in removals {
            for ids in site.ids_of(removal)?.chunks(IDS_AT_ONCE) {
                let related = settling.related(log, ids)?;
                related.keys().try_for_each(|id| settling.settle_id(site, id, &related))?;
            }
            settling.state.clock.advance(&removal.hole.last());
        }
        Ok(settling)
    })?;
    for (mut row, events) in rows.into_values() {
        row.add(StreamId::of_name(&view.stream), &events).map_err(damaged)?;
        kept.put_row(site, &kept.shown(), &row)?;
    }
    site.unindex(view, &dropped)?;
    if state.basis != view.basis() {
        site.put_kept(&kept.mixed(), &[])?;
    }
    kept.put_state(site, &state)
}

/// The held events of some ids, each in total order.
type Related = BTreeMap<Uuid, Vec<ReadEvent>>;

/// The changes of one deletion to a kept state.
struct Settling<'a> {
    view: &'a LocalView,
    stream: StreamId,
    removals: &'a [Removal],
    unfolded: Unfolded,
    state: KeptState,
    /// The rows that change, each with the events to fold in.
    rows: BTreeMap<Vec<u8>, (KeptRow, Vec<FoldEvent>)>,
    done: BTreeSet<Uuid>,
    dropped: Vec<ReadEvent>,
}

impl<'a> Settling<'a> {
    fn begin<B: Backend>(
        site: &B,
        log: &B::Log,
        view: &'a LocalView,
        removals: &'a [Removal],
    ) -> Result<Settling<'a>, B::Error> {
        let stream = StreamId::of_name(&view.stream);
        let mut state = view.kept()?.state(of_site(site))?;
        if !log.orders(stream)?.iter().all(|order| state.reviewed.covers(order))
            || !B::pending_orders(log, stream)?.is_empty()
        {
            return Err(KeptError::Behind(view.name.clone()).into());
        }
        if state.clock.is_empty() {
            state.basis = view.basis();
        }
        state.lacks_before = state.partial_before(log.holes(Some(stream))?.iter().filter(|hole| hole.is_taken()));
        let mut unfolded = site.unfolded(view)?;
        // Once such an event is dropped, no order could name it.
        unfolded.refused.extend(stragglers(log, stream)?);
        let (rows, done, dropped) = Default::default();
        Ok(Settling { view, stream, removals, unfolded, state, rows, done, dropped })
    }

    /// Returns the events of some ids, with their reverts and with the events that they revert.
    fn related<L: Log<Error: From<KeptError>>>(&self, log: &L, ids: &[Uuid]) -> Result<Related, L::Error> {
        let mut related = Related::new();
        let mut wanted = BTreeSet::from_iter(ids.iter().copied());
        while !wanted.is_empty() {
            for event in log.events_of_ids(self.stream, &std::mem::take(&mut wanted))? {
                let event = read(self.view, &event)?;
                wanted.extend(event.reverts().into_iter().chain([revert_id(&event.id)]));
                related.entry(event.id).or_default().push(event);
            }
            wanted.retain(|id| !related.contains_key(id));
        }
        related.values_mut().for_each(|events| events.sort_by_key(|event| event.mark));
        Ok(related)
    }

    fn settle_id<B: Backend>(&mut self, site: &B, id: &Uuid, related: &Related) -> Result<(), B::Error> {
        let Some(events @ [first, ..]) = related.get(id).map(Vec::as_slice).filter(|_| self.done.insert(*id)) else {
            return Ok(());
        };
        let mut was_settled = false;
        for event in events {
            let dot = event.mark.dot(self.stream);
            let Unfolded { refused, deferred_keys, .. } = &self.unfolded;
            if refused.contains(&dot) || event.keys().any(|(key, _)| deferred_keys.contains(key)) {
                return Err(KeptError::Behind(self.view.name.clone()).into());
            }
            let is_dropped = self.is_dropped(&dot);
            for (key, _) in event.keys() {
                let (KeptRow { settled, .. }, _) = self.row(site, key)?;
                was_settled |= if is_dropped { settled.remove(&event.mark) } else { !settled.insert(event.mark) };
                self.state.settled_until = self.state.settled_until.max(Some(event.mark.hlc));
                if !is_dropped {
                    self.state.marked.advance(&dot);
                }
            }
            self.state.clock.advance(&dot);
            self.dropped.extend(is_dropped.then(|| event.clone()));
        }
        let is_revert = |id: &Uuid| related.get(id).into_iter().flatten().any(|event| event.reverts().is_some());
        if was_settled || gundb_core::fold::is_reverted(id, |id| Ok::<_, B::Error>(is_revert(id)))? {
            return Ok(());
        }
        if self.unfolded.left_out.contains(&first.mark.dot(self.stream)) {
            self.state.left_out += 1;
            return Ok(());
        }
        for RowEffect { bytes, effect, .. } in first.reading.rows() {
            self.row(site, bytes)?.1.push(FoldEvent::new(first.mark, effect.clone()));
        }
        Ok(())
    }

    fn is_dropped(&self, dot: &Dot) -> bool {
        self.removals.iter().any(|removal| (removal.first.dot..removal.anchor.dot).contains(dot))
    }

    fn row<B: Backend>(&mut self, site: &B, key: &[u8]) -> Result<&mut (KeptRow, Vec<FoldEvent>), B::Error> {
        Ok(match self.rows.entry(key.to_vec()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let stored = self.view.kept()?.row(of_site(site), key)?;
                new.insert((stored.unwrap_or_else(|| KeptRow::empty(&self.view.view.shape(), key)), Vec::new()))
            }
        })
    }
}

fn read(view: &LocalView, event: &Event) -> Result<ReadEvent, KeptError> {
    let parse = |text| Json::parse(text, Limits { bytes: usize::MAX, ..Limits::default() }).map_err(damaged);
    let Event { id, hlc, epoch, dot: Dot { site, lane, seq, .. }, .. } = *event;
    let [data, meta] = &[parse(&event.data)?, parse(&event.meta)?];
    let seen = EventView { key: event.key.as_deref(), kind: &event.kind, id, site, hlc, data, meta };
    let mark = EventPosition { hlc, site, lane, seq, epoch };
    Ok(ReadEvent { id, mark, reading: view.input.read(&view.view, &seen) })
}

impl Kept<'_> {
    /// Returns true if the id of these held events is settled.
    pub fn has_settled<E: From<KeptError>>(self, entries: impl Entries<E>, events: &[ReadEvent]) -> Result<bool, E> {
        for event in events {
            for (key, _) in event.keys() {
                if self.row(&entries, key)?.is_some_and(|row| row.settled.contains(&event.mark)) {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Returns the entries to store for those new reverts that the view cannot follow.
    pub fn late_reverts<L: Lookup<Error: From<KeptError>>>(
        self,
        entries: impl Entries<L::Error>,
        lookup: &mut L,
        reverts: &[Revert],
    ) -> Result<Vec<(String, String)>, L::Error> {
        let mut late = Vec::new();
        if reverts.is_empty() || self.state(&entries)?.clock.is_empty() {
            return Ok(late);
        }
        for Revert { id, of, .. } in reverts {
            let reverted = original(*of, |id| lookup.events(id).map(|all| all.iter().find_map(ReadEvent::reverts)))?;
            let events = lookup.events(&reverted)?;
            if events.is_empty() || self.has_settled(&entries, &events)? {
                late.push((format!("{}{id}", self.reverts()), reverted.to_string()));
            }
        }
        Ok(late)
    }
}

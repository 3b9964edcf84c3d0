//! Orders to forget, in kept state.
//!
//! If an order has a key and a view groups by the key of events, its rows are hidden and later destroyed, as events
//! are. Otherwise nothing says which rows have the content, and the order stays open until the owner has looked.

use std::collections::BTreeSet;

use gundb_core::StreamId;
use gundb_core::forget::{Keep, Record, Request, requests, restored_id};
use gundb_core::kept_state::{KeptContent, KeptState};
use gundb_core::log::Log;
use gundb_core::members::restored_ms;
use gundb_core::retention::RetainedLog;
use uuid::Uuid;

use super::entries::of_site;
use super::{Kept, KeptError, LocalView, damaged};
use crate::Backend;
use crate::orders::NOT_YET_MS;

/// Does what is due for the orders of a stream in its kept states. Returns the milliseconds until more is.
pub fn follow_orders<B: Backend>(site: &mut B, stream: &str) -> Result<Option<u64>, B::Error> {
    let (requests, states) = site.in_snapshot(|| {
        let log = &*site.log()?;
        Ok((requests_of(log, stream)?, log.kept_states()?))
    })?;
    let has_work =
        |state: &KeptState| !state.requests.is_empty() || !requests.iter().all(|request| state.has_reviewed(request));
    if !states.iter().any(|state| state.stream == stream && has_work(state)) {
        return Ok(None);
    }
    site.lock_for_deleting(stream)?;
    let mut pauses_ms = Vec::new();
    for view in site.local_views(stream, true)? {
        change(site, &view, |forgetting| {
            let all = forgetting.requests;
            all.iter().try_for_each(|request| forgetting.review(request))?;
            for request in all {
                request.records.iter().for_each(|record| forgetting.state.reviewed.advance(&record.dot));
                pauses_ms.extend(forgetting.advance(request)?);
            }
            Ok(())
        })?;
    }
    Ok(pauses_ms.into_iter().min())
}

/// Takes the owner's word that a request is not to change a state, and shows the rows that it has hidden.
pub(super) fn accept<B: Backend>(site: &mut B, view: &LocalView, id: Uuid) -> Result<(), B::Error> {
    change(site, view, |forgetting| {
        let request = forgetting.requests.iter().find(|request| request.first.request == id);
        let found = request.zip(forgetting.state.requests.remove(&id));
        let (request, content) = found.ok_or_else(|| KeptError::NoProblem(view.name.clone(), id.to_string()))?;
        if content == KeptContent::Unknown {
            return Ok(());
        }
        if !forgetting.is_restored(request)? {
            if request.is_in_force() {
                return Err(KeptError::InForce(view.name.clone()).into());
            }
            // An order without events cannot be restored, so nothing else could end it.
            forgetting.state.requests.extend((!request.is_unmatched()).then_some((id, KeptContent::Shown)));
        }
        forgetting.show(request)
    })
}

/// Destroys the rows that restored requests hide, since the restored events stand for them.
pub(super) fn accept_restored<B: Backend>(site: &mut B, view: &LocalView) -> Result<(), B::Error> {
    change(site, view, |forgetting| {
        for request in forgetting.requests {
            if forgetting.content(request) == Some(KeptContent::Hidden) && forgetting.is_restored(request)? {
                forgetting.destroy(request)?;
                forgetting.site.delete_kept(&forgetting.loss(request))?;
            }
        }
        Ok(())
    })
}

/// Returns none while an order has no record yet, since a state notes the reviewed ones by a clock.
pub(super) fn requests_of<L: RetainedLog>(log: &L, stream: &str) -> Result<Vec<Request>, L::Error> {
    let stream = StreamId::of_name(stream);
    let mut records = log.records()?;
    records.retain(|record| record.dot.stream == stream);
    let is_complete = log.orders(stream)?.is_subset(&records.iter().map(|record| record.dot).collect());
    Ok(if is_complete { requests(records) } else { Vec::new() })
}

/// A kept state, with the requests of its locked stream.
struct Forgetting<'a, B> {
    site: &'a mut B,
    view: &'a LocalView,
    kept: Kept<'a>,
    requests: &'a [Request],
    state: KeptState,
}

/// Runs `work`, and stores its changes.
fn change<B: Backend>(
    site: &mut B,
    view: &LocalView,
    work: impl FnOnce(&mut Forgetting<'_, B>) -> Result<(), B::Error>,
) -> Result<(), B::Error> {
    let kept = view.kept()?;
    let requests = &site.in_snapshot(|| requests_of(&*site.log()?, &view.stream))?;
    let before = kept.state(of_site(site))?;
    let mut forgetting = Forgetting { site, view, kept, requests, state: before.clone() };
    work(&mut forgetting)?;
    let state = forgetting.state;
    if state == before { Ok(()) } else { kept.put_state(site, &state) }
}

impl<B: Backend> Forgetting<'_, B> {
    /// Compares the new orders of a request with the rows.
    fn review(&mut self, request: &Request) -> Result<(), B::Error> {
        if self.state.has_reviewed(request) || self.state.clock.is_empty() {
            return Ok(());
        }
        let (old, new): (Vec<_>, _) = request.records.iter().partition(|one| self.state.reviewed.covers(&one.dot));
        if self.is_spared_by(request) {
            // Under an earlier upcast, a path that stays may have led to a value that does not.
            let is_mixed =
                self.state.basis != self.view.basis() || !self.site.kept_entries(&self.kept.mixed())?.is_empty();
            if !is_mixed {
                return Ok(());
            }
        } else if request.first.key.is_some() && self.kept.view.key.event_key().is_some() {
            // No straggler is dropped unnamed, so rows that come after the first look are of the key's new life.
            return if old.is_empty() { self.hide(request) } else { Ok(()) };
        }
        let is_first_look = old.is_empty();
        let ids = &self.ids(new)? - &self.ids(old)?;
        // An order by key also means the events that its own site had dropped.
        if is_first_look && (request.is_by_key() || self.narrows_one_by_key(&ids)?) || self.may_have(&ids)? {
            self.state.requests.insert(request.first.request, KeptContent::Unknown);
        }
        Ok(())
    }

    /// Takes the rows of a request's key a step further. Returns the rest of their waiting time.
    fn advance(&mut self, request: &Request) -> Result<Option<u64>, B::Error> {
        let Some(content) = self.content(request) else { return Ok(None) };
        if self.is_restored(request)? {
            // If events have come back that hidden rows have too, or dropping has made that unknown, the owner decides.
            if content != KeptContent::Hidden {
                self.state.requests.remove(&request.first.request);
            } else if request.first.restored_ms.is_none() && !self.may_have(&self.restored_ids(request)?)? {
                self.state.requests.remove(&request.first.request);
                self.show(request)?;
            }
            return Ok(None);
        }
        if content == KeptContent::Unknown || !request.is_in_force() {
            return Ok(None);
        }
        if content == KeptContent::Shown {
            self.hide(request)?;
        }
        let pending = self.site.in_snapshot(|| B::pending_orders(&*self.site.log()?, request.first.dot.stream))?;
        if pending.contains(&request.first.id) {
            return Ok(Some(NOT_YET_MS));
        }
        let due_ms = request.first.since_ms.saturating_add(self.site.upkeep_input()?.forget_after_ms);
        match due_ms.saturating_sub(self.site.now_ms()) {
            0 => self.destroy(request).map(|()| None),
            rest_ms => Ok(Some(rest_ms)),
        }
    }

    fn hide(&mut self, request: &Request) -> Result<(), B::Error> {
        let kept = self.kept;
        if kept.has_event_key(of_site(self.site), key_of(request)?)? {
            self.state.requests.insert(request.first.request, KeptContent::Hidden);
            self.move_rows(request, &kept.shown(), &kept.hidden())?;
            if Keep::read(&request.first.keep).feeds(kept.view) {
                self.site.put_kept(&self.loss(request), request.first.request.to_string().as_bytes())?;
            }
        }
        Ok(())
    }

    /// Shows the rows of a request's key, unless another request hides them.
    fn show(&mut self, request: &Request) -> Result<(), B::Error> {
        let kept = self.kept;
        let mut of_key = self.requests.iter().filter(|other| other.first.key == request.first.key);
        if of_key.all(|other| self.content(other) != Some(KeptContent::Hidden)) {
            self.move_rows(request, &kept.hidden(), &kept.shown())?;
        }
        self.site.delete_kept(&self.loss(request))
    }

    /// Returns the name of the note that the view lacks values which a request keeps.
    fn loss(&self, request: &Request) -> String {
        format!("{}{}", self.kept.forgotten(), request.first.request)
    }

    fn move_rows(&mut self, request: &Request, from: &str, to: &str) -> Result<(), B::Error> {
        let keys = self.kept.move_rows(self.site, key_of(request)?, from, to)?;
        if keys.is_empty() { Ok(()) } else { self.site.refold(self.view, &keys, &request.first.dot) }
    }

    fn destroy(&mut self, request: &Request) -> Result<(), B::Error> {
        self.state.requests.remove(&request.first.request);
        self.site.delete_kept(&(self.kept.hidden() + &KeptState::name_of_event_key(key_of(request)?)))
    }

    fn content(&self, request: &Request) -> Option<KeptContent> {
        self.state.requests.get(&request.first.request).copied()
    }

    fn is_spared_by(&self, request: &Request) -> bool {
        Keep::read(&request.first.keep).spares(self.kept.view)
    }

    fn is_restored(&self, request: &Request) -> Result<bool, B::Error> {
        Ok(self.site.in_snapshot(|| restored_ms(&*self.site.log()?, [request]))?.is_some())
    }

    /// Returns true if an order with these ids may be meant to keep less than one by key that has spared the view.
    fn narrows_one_by_key(&self, ids: &BTreeSet<Uuid>) -> Result<bool, B::Error> {
        for earlier in self.requests.iter().filter(|one| one.is_by_key() && self.is_spared_by(one)) {
            if ids.is_empty() || !self.ids(&earlier.records)?.is_disjoint(ids) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns true if one of these ids is dropped or settled.
    fn may_have(&self, ids: &BTreeSet<Uuid>) -> Result<bool, B::Error> {
        let stream = StreamId::of_name(&self.state.stream);
        let held = self.site.in_snapshot(|| self.site.log()?.events_of_ids(stream, ids))?;
        Ok(held.iter().any(|event| self.state.clock.covers(&event.dot) && Some(event.hlc) <= self.state.settled_until)
            || *ids != held.iter().map(|event| event.id).collect())
    }

    /// Returns the ids of a request whose content was appended again.
    fn restored_ids(&self, request: &Request) -> Result<BTreeSet<Uuid>, B::Error> {
        let ids = self.ids(&request.records)?;
        let wanted = ids.iter().map(restored_id).collect();
        let copies = self.site.in_snapshot(|| self.site.log()?.events_of_ids(request.first.dot.stream, &wanted))?;
        let copies = BTreeSet::from_iter(copies.iter().map(|copy| copy.id));
        Ok(ids.into_iter().filter(|id| copies.contains(&restored_id(id))).collect())
    }

    fn ids<'r>(&self, orders: impl IntoIterator<Item = &'r Record>) -> Result<BTreeSet<Uuid>, B::Error> {
        self.site.in_snapshot(|| {
            let log = &*self.site.log()?;
            let parts = orders.into_iter().map(|order| order.ids(log)).collect::<Result<Vec<_>, _>>()?;
            Ok(parts.into_iter().flatten().collect())
        })
    }
}

/// A request keeps its key as long as it is open.
fn key_of(request: &Request) -> Result<&str, KeptError> {
    request.first.key.as_deref().ok_or_else(|| damaged("an order has lost its key"))
}

//! The owner's calls: beginning kept state, discarding it, and accepting its problems.

use std::collections::BTreeMap;

use gundb_core::definitions::{DefinitionType, KEPT_STATE_CHANGED};
use gundb_core::fold::KeptRow;
use gundb_core::kept_state::KeptState;
use gundb_core::log::{Log, NewEvent};
use gundb_core::retention::is_tracked;
use gundb_core::stream_name::system_stream;
use gundb_core::{Event, Json, Limits, SiteId, StreamId};
use gundb_trust::signatures::new_hellos;
use uuid::Uuid;

use super::entries::of_site;
use super::health::{DEFINITION, FORGOTTEN, LEFT_OUT, MISSED_ORDERS, REPEATED, RESTAMPED, RESTORED, REVERTS};
use super::{Kept, KeptError, LocalView, forgetting};
use crate::Backend;

// Actions in the events that record the calls.
pub(super) const KEPT: &str = "kept";
pub(super) const DISCARDED: &str = "discarded";

/// A call about the kept state of a view.
#[derive(Debug, Clone)]
pub enum Action {
    /// Begins a state with this new id, unless the view has one.
    Keep(Uuid),
    /// Deletes the state, so that the view shows the window.
    Discard,
    /// Deletes the kept row of an encoded key.
    DiscardRow(Vec<u8>),
    /// Ends a problem, by the word that the health check gives for it.
    Accept(String),
}

/// Carries out a call, and records it.
pub fn perform<B: Backend>(site: &mut B, view: &LocalView, action: &Action) -> Result<(), B::Error> {
    site.lock_for_deleting(&view.stream)?;
    let deed = match action {
        Action::Keep(_) if view.input.kept.is_some() => return Ok(()),
        Action::Keep(id) => keep(site, view, *id).map(|()| KEPT.to_owned())?,
        Action::Discard => {
            view.kept()?.delete(site)?;
            switch(site, view, None).map(|()| DISCARDED.to_owned())?
        }
        Action::DiscardRow(key) => discard_row(site, view, key).map(|()| "discarded a row".to_owned())?,
        Action::Accept(problem) => accept(site, view, problem).map(|()| format!("accepted {problem}"))?,
    };
    // The event also wakes the upkeep, which tells other sites of orders that are done now.
    let id = if let Action::Keep(id) = action { *id } else { view.kept()?.id };
    let [name, deed] = [view.name.clone(), deed].map(Json::String);
    site.define(NewEvent {
        id: Uuid::nil(),
        kind: KEPT_STATE_CHANGED.to_owned(),
        key: Some(key_of(&view.stream)),
        data: format!(r#"{{"view": {name}, "state": "{id}", "action": {deed}}}"#),
        meta: "{}".to_owned(),
    })
}

/// Keeps the views again that were kept after the backup from which this site was restored. Peers bring its retention
/// back, so they bring these calls too.
pub(crate) fn resume<B: Backend>(site: &mut B, stream: &str) -> Result<(), B::Error> {
    if site.in_snapshot(|| lost_states(&*site.log()?, stream))?.is_empty() {
        return Ok(());
    }
    site.lock_for_deleting(stream)?;
    let lost = site.in_snapshot(|| lost_states(&*site.log()?, stream))?;
    for view in site.local_views(stream, false)?.iter().filter(|view| !view.view.shape().is_causal()) {
        lost.get(&view.name).map_or(Ok(()), |id| keep(site, view, *id))?;
    }
    Ok(())
}

/// A call as its event records it.
pub(super) struct Call {
    pub view: String,
    pub state: Uuid,
    pub action: String,
    pub at_ms: u64,
}

/// Returns the calls of a site about the views of a stream, in total order.
pub(super) fn calls<L: Log>(log: &L, stream: &str, site: SiteId) -> Result<Vec<Call>, L::Error> {
    let read = |event: &Event| {
        let Json::Object(data) = Json::parse(&event.data, Limits::default()).ok()? else { return None };
        let text = |name| if let Json::String(text) = data.get(name)? { Some(text.clone()) } else { None };
        let state = text("state")?.parse().ok()?;
        Some(Call { view: text("view")?, state, action: text("action")?, at_ms: event.hlc.millis() })
    };
    let mut events = log.events_of_key(system_stream(), &key_of(stream), usize::MAX)?;
    events.sort_by(Event::cmp_total);
    Ok(events.iter().filter(|event| event.dot.site == site).filter_map(read).collect())
}

/// Returns the ids of the states that this site has begun and not discarded, and lacks, by the names of their views.
fn lost_states<L: Log>(log: &L, stream: &str) -> Result<BTreeMap<String, Uuid>, L::Error> {
    let mut lost = BTreeMap::new();
    for Call { view, state: id, action, .. } in calls(log, stream, log.site())? {
        match action.as_str() {
            KEPT => drop(lost.insert(view, id)),
            DISCARDED => lost.retain(|_, other| *other != id),
            _ => {}
        }
    }
    let states = log.kept_states()?;
    lost.retain(|_, id| states.iter().all(|state| state.id != *id));
    Ok(lost)
}

fn key_of(stream: &str) -> String {
    format!("{}{}", DefinitionType::KeptStateChanged.key_prefix(), StreamId::of_name(stream))
}

/// Empties the kept states of a stream whose events are all deleted.
pub fn reset<B: Backend>(site: &mut B, stream: &str) -> Result<(), B::Error> {
    site.local_views(stream, true)?.iter().try_for_each(|view| begin(site, view.kept()?, stream))
}

fn begin<B: Backend>(site: &mut B, kept: Kept<'_>, stream: &str) -> Result<(), B::Error> {
    kept.delete(site)?;
    kept.put_state(site, &KeptState { id: kept.id, stream: stream.to_owned(), ..KeptState::default() })
}

fn keep<B: Backend>(site: &mut B, view: &LocalView, id: Uuid) -> Result<(), B::Error> {
    let unfit = |why| Err(KeptError::Unfit(view.name.clone(), why).into());
    if view.view.shape().is_causal() {
        return unfit("its rows depend on which events their authors had seen");
    }
    if site.in_snapshot(|| is_tracked(&*site.log()?, &view.stream))? {
        return unfit("its stream is the history of a table");
    }
    begin(site, Kept { id, view: &view.view }, &view.stream)?;
    switch(site, view, Some(id))
}

/// Sessions begin anew, since a site with a kept view lets no peer skip old events.
fn switch<B: Backend>(site: &mut B, view: &LocalView, kept: Option<Uuid>) -> Result<(), B::Error> {
    site.rebuild_view(view, kept)?;
    site.change_keys(new_hellos(site.now_ms()))
}

fn discard_row<B: Backend>(site: &mut B, view: &LocalView, key: &[u8]) -> Result<(), B::Error> {
    let kept = view.kept()?;
    let row = kept.row(of_site(site), key)?.filter(|row| row.state.exists());
    let settled = row.ok_or_else(|| KeptError::NoRow(view.name.clone()))?.settled;
    kept.put_row(site, &kept.shown(), &KeptRow { settled, ..KeptRow::empty(&view.view.shape(), key) })?;
    site.rebuild_view(view, Some(kept.id))
}

fn accept<B: Backend>(site: &mut B, view: &LocalView, problem: &str) -> Result<(), B::Error> {
    forgetting::follow_orders(site, &view.stream)?;
    let kept = view.kept()?;
    let mut state = kept.state(of_site(site))?;
    match (problem, problem.parse()) {
        (REVERTS, _) => site.delete_kept(&kept.reverts())?,
        (FORGOTTEN, _) => site.delete_kept(&kept.forgotten())?,
        // The keeper has warned, and reads the event that records this call.
        (REPEATED, _) => {}
        (LEFT_OUT, _) => state.left_out = 0,
        (DEFINITION, _) => {
            if std::mem::replace(&mut state.basis, view.basis()) != state.basis && !state.clock.is_empty() {
                site.put_kept(&kept.mixed(), &[])?;
            }
        }
        (MISSED_ORDERS, _) => {
            let missed = site.in_snapshot(|| Ok(B::members(&*site.log()?)?.missed_orders()))?;
            state.excused = state.excused.join(&missed.restrict_to_streams(|id| id == StreamId::of_name(&view.stream)));
        }
        (RESTAMPED, _) => state.marked = state.marked.meet(&site.in_snapshot(|| site.log()?.clock())?),
        (RESTORED, _) => return forgetting::accept_restored(site, view),
        (_, Ok(id)) => return forgetting::accept(site, view, id),
        _ => return Err(KeptError::NoProblem(view.name.clone(), problem.to_owned()).into()),
    }
    kept.put_state(site, &state)
}

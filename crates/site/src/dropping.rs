//! Moves the window of a stream's views, and deletes the events before it.
//!
//! Invariants: an event is deleted only while no table and no view but [kept] ones read it, no view is being built,
//! and nobody applies events of its site. Its hole is noted in the same transaction. No event of the present run is
//! deleted, and none that has not passed the stream's [`Gate`].

use gundb_core::Hlc;
use gundb_core::log::Log;
use gundb_core::members::Members;
use gundb_core::retention::{Gate, NeededRevert, Plan, Removal, RetainedLog, Setting, Settings, changes_views};
use gundb_replication::signatures::before_dropping;

use crate::retention::{may_drop, with_scopes};
use crate::{Backend, ViewWindow, kept, orders, versions};

/// Maximum events of one deletion in a stream with kept views, since appends wait for it.
const KEPT_EVENTS_MAX: u64 = 1_000;

/// The result of [`delete_some`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deleted {
    /// No event may go now.
    Nothing,
    /// This number of events was deleted, from before this stamp. More may follow.
    Some(u64, Hlc),
    /// The next events go after [`Backend::end_run`].
    NotOfThisRun,
}

/// Moves the window if that is due, and rebuilds the views for it. Returns true if they wait for a cut.
pub fn move_window<B: Backend>(site: &mut B, stream: &str) -> Result<bool, B::Error> {
    kept::resume(site, stream)?;
    let (plan, stored) = site.in_snapshot(|| {
        let log = &*site.log()?;
        plan_and_window(site, log, &B::members(log)?, &Settings::read(log)?, stream)
    })?;
    let awaits_cut = plan.awaits_cut();
    let window = ViewWindow { since: plan.since, cut: plan.cut };
    if window != stored {
        site.set_window(stream, &window)?;
    }
    site.rebuild_outdated_views(stream).map(|()| awaits_cut)
}

/// Deletes about `events_max` events before the window.
pub fn delete_some<B: Backend>(site: &mut B, stream: &str, events_max: u64) -> Result<Deleted, B::Error> {
    site.lock_for_deleting(stream)?;
    let Some((plan, stored)) = update_gates(site, &[stream.to_owned()], |_| ())?.pop() else {
        return Ok(Deleted::Nothing);
    };
    let is_table = plan.cut.is_some();
    let has_kept_views = !site.local_views(stream, true)?.is_empty();
    let events_max = if has_kept_views { events_max.min(KEPT_EVENTS_MAX) } else { events_max };
    let (mut removals, views_since) = site.in_snapshot(|| removals(site, stream, plan, stored, events_max))?;
    if removals.is_empty() || !may_drop(site)? {
        return Ok(Deleted::Nothing);
    }
    if views_since.is_some() && !is_table && keep_needed_reverts(site, stream, &removals)? {
        return delete_some(site, stream, events_max);
    }
    let run = site.current_run()?;
    removals.retain(|removal| run.is_none_or(|run| !removal.is_of_run(run.number())));
    if removals.is_empty() {
        return Ok(Deleted::NotOfThisRun);
    }
    site.lock_authors(&removals.iter().map(|removal| removal.first.dot.site).collect())?;
    if has_kept_views {
        kept::follow_orders(site, stream)?;
        site.lock_appenders(stream)?;
        site.local_views(stream, true)?.iter().try_for_each(|view| kept::settle(site, view, &removals))?;
    }
    orders::note_restores(site, stream, &removals)?;
    let mut are_views_changed = false;
    for removal in &removals {
        let (writes, counts) = site.in_snapshot(|| {
            let ids = if is_table && views_since.is_none() { Vec::new() } else { site.ids_of(removal)? };
            if let Some(since) = views_since.filter(|_| !are_views_changed) {
                are_views_changed = changes_views(&*site.log()?, removal.first.dot.stream, &ids, since)?;
            }
            let counts = (!is_table).then(|| versions::after(site, removal, &ids)).transpose()?;
            Ok((before_dropping(&*site.keys()?, removal)?, counts))
        })?;
        counts.iter().try_for_each(|counts| site.set_dropped_counts(removal.first.dot.stream, counts))?;
        site.delete(removal, writes)?;
    }
    removals.iter().try_for_each(|removal| site.release_epochs(removal))?;
    if are_views_changed {
        site.rebuild_views(stream)?;
    }
    let events = removals.iter().map(|removal| removal.events).sum();
    Ok(Deleted::Some(events, removals.iter().map(|removal| removal.anchor.hlc).max().unwrap_or(Hlc::MIN)))
}

/// Makes the gate keep the reverts in these removals that newer events need. Returns true if there are any.
fn keep_needed_reverts<B: Backend>(site: &mut B, stream: &str, removals: &[Removal]) -> Result<bool, B::Error> {
    let mut needed = Vec::new();
    for removal in removals {
        let find = || NeededRevert::among(&*site.log()?, removal.first.dot.stream, site.ids_of(removal)?);
        needed.extend(site.in_snapshot(find)?);
    }
    if !needed.is_empty() {
        update_gates(site, &[stream.to_owned()], |gate| gate.keep(&needed))?;
    }
    Ok(!needed.is_empty())
}

/// Lets the old events of a stream go without the delays of its gate. Returns their number; None if the stream has no
/// retention. The caller has the lock that deleting takes.
pub fn approve<B: Backend>(site: &mut B, stream: &str) -> Result<Option<u64>, B::Error> {
    let streams = with_scopes(site, stream)?;
    let plans = update_gates(site, &streams, Gate::approve)?;
    let mut events = None;
    for (plan, _) in plans.iter().filter(|(plan, _)| plan.gate.is_some()) {
        *events.get_or_insert(0) += site.in_snapshot(|| plan.old_events(&*site.log()?, site.now_ms()))?;
    }
    // The event records the call, and wakes the upkeep.
    events.map(|events| site.define(Gate::approval(stream, events)).map(|()| events)).transpose()
}

/// Stores the gates of the streams that had these settings until now. A new retention begins with a new gate.
pub(crate) fn follow_settings<B: Backend>(site: &mut B, former: &[Setting]) -> Result<(), B::Error> {
    let own = site.in_snapshot(|| Ok(site.log()?.site()))?;
    let new = Gate::new(site.now_ms()).note();
    for setting in former.iter().filter(|setting| setting.keep_ms.is_none()) {
        site.set_gate_note(&Gate::note_name(own, &setting.stream), &new)?;
    }
    update_gates(site, &Vec::from_iter(former.iter().map(|setting| setting.stream.clone())), |_| ()).map(drop)
}

/// Brings stored gates up to date, after a change. Returns each plan with its gate, and the stored window.
fn update_gates<B: Backend>(
    site: &mut B,
    streams: &[String],
    change: impl Fn(&mut Gate),
) -> Result<Vec<(Plan, ViewWindow)>, B::Error> {
    let mut notes = Vec::new();
    let plans = site.in_snapshot(|| {
        let log = &*site.log()?;
        let members = B::members(log)?;
        let settings = Settings::read(log)?;
        let mut plans = Vec::new();
        for stream in streams {
            let (mut plan, stored) = plan_and_window(site, log, &members, &settings, stream)?;
            if let Some(gate) = &mut plan.gate {
                gate.locate(log, site.place()?)?;
                change(gate);
                notes.extend(gate.is_changed.then(|| (Gate::note_name(log.site(), stream), gate.note())));
            }
            plans.push((plan, stored));
        }
        Ok(plans)
    })?;
    notes.iter().try_for_each(|(name, note)| site.set_gate_note(name, note)).map(|()| plans)
}

/// Returns the plan of a stream, and its stored window.
fn plan_and_window<B: Backend>(
    site: &B,
    log: &B::Log,
    members: &Members,
    settings: &Settings,
    stream: &str,
) -> Result<(Plan, ViewWindow), B::Error> {
    let plan = Plan::of(log, members, settings, stream, site.now_ms())?;
    Ok((plan, ViewWindow { since: log.since(stream)?, cut: log.cut(stream)? }))
}

/// Returns whether [`move_window`] may have work in a stream, and whether [`delete_some`] may.
pub(crate) fn has_work<B: Backend>(
    site: &B,
    log: &B::Log,
    members: &Members,
    settings: &Settings,
    stream: &str,
) -> Result<(bool, bool), B::Error> {
    let (plan, stored) = plan_and_window(site, log, members, settings, stream)?;
    let moves = plan.awaits_cut()
        || (plan.since, &plan.cut) != (stored.since, &stored.cut)
        || site.view_windows(stream)?.iter().any(|shown| *shown != stored)
        || log.kept_states()?.iter().any(|kept| kept.stream == stream);
    Ok((moves, plan.gate.as_ref().is_some_and(|gate| gate.is_changed) || !plan.removals(log, 1)?.is_empty()))
}

/// Returns the next removals of events that nobody reads. If the stream has views, also the stamp from which they read.
fn removals<B: Backend>(
    site: &B,
    stream: &str,
    mut plan: Plan,
    stored: ViewWindow,
    events_max: u64,
) -> Result<(Vec<Removal>, Option<Hlc>), B::Error> {
    let log = &*site.log()?;
    let views = site.view_windows(stream)?;
    for shown in views.iter().chain([&stored]) {
        plan.since = plan.since.min(shown.since);
        plan.limit_to(shown.cut.as_ref());
    }
    plan.limit_to(site.cut_of_rows(stream)?.as_ref());
    Ok((plan.removals(log, events_max)?, plan.since.filter(|_| !views.is_empty())))
}

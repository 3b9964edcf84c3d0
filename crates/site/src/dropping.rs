//! Moves the window of a stream's views, and deletes the events before it.
//!
//! Invariants: an event is deleted only while no view or table reads it, no view is being built, and nobody applies
//! events of its site. Its hole is noted in the same transaction. No event of the present run is deleted.

use gundb_core::Hlc;
use gundb_core::retention::{Plan, Removal, RetainedLog, Settings, changes_views};
use gundb_replication::signatures::before_dropping;

use crate::retention::may_drop;
use crate::{Backend, ViewWindow};

/// The result of [`delete_some`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deleted {
    /// No event may go now.
    Nothing,
    /// Events were deleted, and more may follow.
    Some,
    /// The next events go after [`Backend::end_run`].
    NotOfThisRun,
}

/// Moves the window if that is due, and rebuilds the views for it. Returns true if they wait for a cut.
pub fn move_window<B: Backend>(site: &mut B, stream: &str) -> Result<bool, B::Error> {
    let (plan, stored) = site.in_snapshot(|| plan_and_window(site, &*site.log()?, stream))?;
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
    let (mut removals, views_since) = site.in_snapshot(|| removals(site, stream, events_max))?;
    if removals.is_empty() || !may_drop(site)? {
        return Ok(Deleted::Nothing);
    }
    let run = site.current_run()?;
    removals.retain(|removal| run.is_none_or(|run| !removal.is_of_run(run.number())));
    if removals.is_empty() {
        return Ok(Deleted::NotOfThisRun);
    }
    site.lock_authors(&removals.iter().map(|removal| removal.first.dot.site).collect())?;
    let mut are_views_changed = false;
    for removal in &removals {
        let writes = site.in_snapshot(|| {
            if let Some(since) = views_since.filter(|_| !are_views_changed) {
                let ids = site.ids_of(removal)?;
                are_views_changed = changes_views(&*site.log()?, removal.first.dot.stream, &ids, since)?;
            }
            before_dropping(&*site.keys()?, removal)
        })?;
        site.delete(removal, writes)?;
    }
    removals.iter().try_for_each(|removal| site.release_epochs(removal))?;
    if are_views_changed {
        site.rebuild_views(stream)?;
    }
    Ok(Deleted::Some)
}

/// Returns the plan of a stream, and its stored window.
fn plan_and_window<B: Backend>(site: &B, log: &B::Log, stream: &str) -> Result<(Plan, ViewWindow), B::Error> {
    let plan = Plan::of(log, &B::members(log)?, &Settings::read(log)?, stream, site.now_ms())?;
    Ok((plan, ViewWindow { since: log.since(stream)?, cut: log.cut(stream)? }))
}

/// Returns the next removals of events that nobody reads. If the stream has views, also the stamp from which they read.
fn removals<B: Backend>(site: &B, stream: &str, events_max: u64) -> Result<(Vec<Removal>, Option<Hlc>), B::Error> {
    let log = &*site.log()?;
    let (mut plan, stored) = plan_and_window(site, log, stream)?;
    let views = site.view_windows(stream)?;
    for shown in views.iter().chain([&stored]) {
        plan.since = plan.since.min(shown.since);
        plan.limit_to(shown.cut.as_ref());
    }
    plan.limit_to(site.cut_of_rows(stream)?.as_ref());
    Ok((plan.removals(log, events_max)?, plan.since.filter(|_| !views.is_empty())))
}

//! Moves the window of a stream's views, and deletes the events before it.
//!
//! Must hold: an event is deleted only while no view or table reads it, no view is being built, and nobody applies
//! events of its site. Its hole is noted in the same transaction.

use crate::catalog::{self, CutFor, StreamTable};
use crate::error::Result;
use crate::forget::members;
use crate::log::{epoch, run};
use crate::pg::{advisory, spi};
use crate::replication::keyring::{self, Keys};
use crate::replication::{lanes, signatures};
use crate::state::{drop_permission, shared};
use crate::view::upcast::rebuild_outdated;
use gundb_core::Hlc;
use gundb_core::retention::{Plan, Removal, Settings, changes_views};
use gundb_core::sync::filter::SYSTEM_STREAM;
use gundb_core::upcast::Upcasts;
use gundb_replication::signatures::before_dropping;
use gundb_trust::signatures::{lane_of, new_hellos};
use pgrx::pg_sys;

/// Events that one transaction deletes.
const EVENTS_AT_ONCE: u64 = 10_000;

/// Moves the window if that is due, and rebuilds the views for it.
pub fn move_window(table: &StreamTable) -> Result<()> {
    let (Plan { since, cut, .. }, shown) = (keyring::read(|keys| plan(keys, table))?, catalog::upcasts(&table.name)?);
    if since != shown.since || cut != shown.cut {
        catalog::set_window(&table.name, since)?;
        catalog::set_cut(table.stream, CutFor::Window, cut.as_ref())?;
    }
    rebuild_outdated(&Vec::from_iter(catalog::views_of(&table.name)?.iter().map(|view| view.relation)))
}

/// The result of [`delete_some`].
pub enum Deleted {
    /// No event may go now.
    Nothing,
    Some,
    /// The next events go after [`end_run`].
    NotOfThisRun,
}

/// Ends the site's run, once all transactions that append have ended. Readers go on.
pub fn end_run() -> Result<()> {
    spi::as_owner(|| {
        catalog::lock_streams()?;
        let mut streams = spi::with_latest_snapshot(catalog::streams)?;
        streams.sort_by_key(|stream| stream.name == SYSTEM_STREAM);
        streams.iter().try_for_each(|stream| catalog::lock(stream.table, pg_sys::ShareLock))?;
        keyring::apply(new_hellos(run::now_ms()))?;
        // Otherwise the stamps of the next run would begin some seconds ahead.
        catalog::set_mark_back(shared::database()?.hlc())?;
        run::end()
    })
}

/// Deletes some events before the window.
pub fn delete_some(table: &StreamTable) -> Result<Deleted> {
    advisory::lock_contents(table.table, pg_sys::ExclusiveLock)?;
    catalog::lock(table.table, pg_sys::RowExclusiveLock)?;
    let (views, since, mut removals) = keyring::read(|keys| {
        let (views, mut plan) = (catalog::views_of(&table.name)?, plan(keys, table)?);
        for shown in views.iter().map(|view| Upcasts::from_texts(&view.upcasts)).chain([catalog::upcasts(&table.name)?])
        {
            plan.since = plan.since.min(shown.since);
            plan.limit_to(shown.cut.as_ref());
        }
        plan.limit_to(catalog::cut(table.stream, CutFor::Rows)?.as_ref());
        Ok((views, plan.since, plan.removals(keys.log()?, EVENTS_AT_ONCE)?))
    })?;
    let (count, running) = (removals.len(), shared::database()?.running());
    removals.retain(|removal| !removal.is_of_run(running.run));
    advisory::lock_origins(removals.iter().map(|removal| removal.first.dot.site))?;
    let mut are_views_changed = false;
    for removal in &removals {
        are_views_changed |= keyring::read(|keys| remove(keys, table, removal, since.filter(|_| !views.is_empty())))?;
    }
    for Removal { first, anchor, .. } in &removals {
        spi::with_latest_snapshot(|| epoch::release(first.epoch_id(), anchor.epoch))?;
    }
    views.iter().filter(|_| are_views_changed).try_for_each(|view| catalog::rebuild_view(view.relation))?;
    Ok(match removals.len() {
        0 if count == 0 => Deleted::Nothing,
        0 => Deleted::NotOfThisRun,
        _ => Deleted::Some,
    })
}

fn plan(keys: &Keys, table: &StreamTable) -> Result<Plan> {
    let log = keys.log()?;
    Plan::of(log, &members::read(log)?, &Settings::read(log)?, &table.name, run::now_ms())
}

/// Returns true if the removal changes views that show the events from `since` on.
fn remove(keys: &Keys, table: &StreamTable, removal: &Removal, since: Option<Hlc>) -> Result<bool> {
    let (lane, last) = (lane_of(&removal.first.dot), removal.hole.last().seq);
    let (dots, ids): (Vec<_>, Vec<_>) = lanes::ids(table, &lane, removal.first.dot.seq..=last)?.into_iter().unzip();
    let is_change = since.map_or(Ok(false), |since| changes_views(keys.log()?, table.stream, &ids, since))?;
    let writes = before_dropping(keys, removal)?;
    catalog::delete_holes(&removal.replaced, false)?;
    signatures::write(writes)?;
    catalog::discard_originals(&dots)?;
    drop_permission::allowed(|| catalog::delete_old_events(table, removal, &dots)).map(|()| is_change)
}

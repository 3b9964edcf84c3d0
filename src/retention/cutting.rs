//! The steps by which the closing site makes a cut of a table's history, and every site comes to follow it.
//!
//! Must hold: the draft of a cut is stored before its first carried row, so a site goes on with it after a crash.
//! Carried rows count only once the cut's definition follows them.

use crate::catalog::{self, CutFor, RowEvent, StreamTable};
use crate::error::{Error, Result, state};
use crate::forget::log::Database;
use crate::forget::members;
use crate::log::run;
use crate::pg::{advisory, spi};
use crate::replication::keyring;
use crate::settings;
use crate::tracking::cuts::{self, Walk};
use crate::tracking::forget::tracked_by;
use gundb_core::Hlc;
use gundb_core::forget::Log;
use gundb_core::retention::{Blocker, ClosedHistory, Cuts, Settings, late_events};
use gundb_core::tracked::Cut;
use gundb_trust::Keyring;
use pgrx::pg_sys;
use uuid::Uuid;

/// The work on the cuts of one table.
#[derive(Clone)]
pub enum Cutting {
    /// No cut before this stamp is worth another look.
    Idle(Hlc),
    /// Finds out whether a cut is possible, and carries few enough rows. Has the stamp for which it was due.
    Surveying(Walk, Hlc),
    Writing(Walk),
    Following(Walk),
}

impl Default for Cutting {
    fn default() -> Cutting {
        Cutting::Idle(Hlc::MIN)
    }
}

impl Cutting {
    /// Does the work of one transaction.
    pub fn step(self, history: &StreamTable) -> Result<Cutting> {
        match self {
            Cutting::Idle(tried) => begin(history, tried),
            Cutting::Surveying(walk, due) => survey(history, walk, due),
            Cutting::Writing(walk) => write(history, walk),
            Cutting::Following(mut walk) => {
                Ok(if walk.follow(history)? { Cutting::default() } else { Cutting::Following(walk) })
            }
        }
    }
}

fn stored_draft(history: &StreamTable) -> Result<Option<Cut>> {
    spi::with_latest_snapshot(|| catalog::cut(history.stream, CutFor::Draft))
}

fn begin(history: &StreamTable, tried: Hlc) -> Result<Cutting> {
    state_anew(history)?;
    if let Some(cut) = cuts::next(history)? {
        return Walk::new(history.table, cut).map(Cutting::Following);
    }
    let done = cuts::present(history.stream)?.map_or(tried, |cut| cut.before.max(tried));
    let Some((site, due)) = if_closing(history, |log, closed| Ok((log.site(), closed.due(log, done)?)))? else {
        return Ok(Cutting::Idle(tried));
    };
    match (stored_draft(history)?.filter(|draft| draft.site == site), due) {
        (Some(draft), _) => Walk::new(history.table, draft).map(Cutting::Writing),
        (None, Some(before)) => draft(history, before, before),
        (None, None) => Ok(Cutting::Idle(tried)),
    }
}

/// States this site's cut once more, after `restamp` has moved its carried rows.
fn state_anew(history: &StreamTable) -> Result<()> {
    let held = cuts::held(history.table)?;
    let Some(cut) = cuts::present(history.stream)?.filter(|cut| !cut.is_within(&held) && cut.covered <= held) else {
        return Ok(());
    };
    if cut.site == run::site()? {
        let event = Cuts::event(&Cut { before: cut.before.min(run::next_stamp()?), ..cut }, &held, Uuid::nil());
        catalog::append_definition(&event)?;
        catalog::set_cut(history.stream, CutFor::Rows, Cut::parse(&event.data).as_ref())?;
    }
    Ok(())
}

/// Begins the survey of a cut before a stamp, unless it would cover nothing new.
fn draft(history: &StreamTable, before: Hlc, tried: Hlc) -> Result<Cutting> {
    let (present, id) =
        (cuts::present(history.stream)?, Uuid::new_v5(&history.stream.0, &keyring::read(Keyring::random)?));
    let cut = if_closing(history, |log, closed| closed.draft(log, present.as_ref(), before, id))?.flatten();
    cut.map_or(Ok(Cutting::Idle(tried)), |cut| {
        Walk::new(history.table, cut).map(|walk| Cutting::Surveying(walk, tried))
    })
}

/// Returns true if this site makes the cuts of a table, and nothing here is in the way.
fn may_cut(history: &StreamTable) -> Result<bool> {
    let settings = keyring::read(|keys| Settings::read(keys.log()?))?;
    Ok(settings.closed_here().any(|name| name == history.name) && obstacle(history)?.is_none())
}

/// Runs `f` if this site [may cut](may_cut).
fn if_closing<T>(history: &StreamTable, f: impl FnOnce(&Database, &ClosedHistory) -> Result<T>) -> Result<Option<T>> {
    if !may_cut(history)? {
        return Ok(None);
    }
    keyring::read(|keys| {
        let (log, settings) = (keys.log()?, Settings::read(keys.log()?)?);
        ClosedHistory::of(&settings, &members::read(log)?, &history.name).map(|closed| f(log, &closed)).transpose()
    })
}

fn survey(history: &StreamTable, mut walk: Walk, due: Hlc) -> Result<Cutting> {
    let Some(tracked) = tracked_by(&history.name)? else { return Ok(Cutting::default()) };
    let bytes = |row: &RowEvent| row.key.len() + row.data.len() + row.meta.as_ref().map_or(0, String::len);
    if walk.carry_next(&tracked)?.iter().any(|row| bytes(row) > settings::max_event_bytes()) {
        return catalog::set_cut(history.stream, CutFor::Oversized, Some(&walk.cut)).map(|()| Cutting::Idle(due));
    }
    if !walk.cut.is_worth(walk.rows, cuts::present(history.stream)?.as_ref()) {
        return Ok(Cutting::Idle(due));
    }
    match walk.straddled {
        _ if !walk.is_done() => Ok(Cutting::Surveying(walk, due)),
        Some(before) => draft(history, before, due),
        None => {
            catalog::set_cut(history.stream, CutFor::Draft, Some(&walk.cut))?;
            Walk::new(history.table, walk.cut).map(Cutting::Writing)
        }
    }
}

fn write(history: &StreamTable, mut walk: Walk) -> Result<Cutting> {
    advisory::lock_contents(history.table, pg_sys::ShareLock)?;
    let is_current = stored_draft(history)?.as_ref() == Some(&walk.cut) && walk.cut.site == run::site()?;
    let is_current = is_current && may_cut(history)?;
    let Some(tracked) = tracked_by(&history.name)?.filter(|_| is_current) else { return Ok(Cutting::default()) };
    let next = if walk.is_done() {
        let event = Cuts::event(&walk.cut, &cuts::held(history.table)?, Uuid::nil());
        catalog::append_definition(&event)?;
        catalog::set_cut(history.stream, CutFor::Draft, None)?;
        // This walk has compared the rows that it wrote.
        walk.cut = Cut::parse(&event.data).unwrap_or(walk.cut);
        if walk.is_resumed { Cutting::default() } else { Cutting::Following(walk) }
    } else {
        let carried = walk.carry_next(&tracked)?;
        if walk.straddled.is_some() {
            return catalog::set_cut(history.stream, CutFor::Draft, None).map(|()| Cutting::default());
        }
        cuts::append(&tracked, carried)?;
        Cutting::Writing(walk)
    };
    // Once more, since the new events have seen whatever has arrived in between.
    obstacle(history)?.map_or(Ok(next), |_| Err(Error::new(state::LOCK_NOT_AVAILABLE, "the cut has to wait").into()))
}

/// Returns the reason why this site cannot cut a history now.
pub fn obstacle(history: &StreamTable) -> Result<Option<Blocker>> {
    let blocked = |reason: &str, remedy| Ok(Some(Blocker::Cutting(reason.to_owned(), remedy)));
    let Some(tracked) = tracked_by(&history.name)? else {
        return blocked("this site does not track it", "Call gundb.close_history at a site that does.");
    };
    keyring::read(|keys| {
        if catalog::awaited_cut(history.stream)?.is_some() {
            return Ok(Some(Blocker::AwaitedCut));
        }
        if catalog::has_due_events(history.stream)? || !late_events(keys.log()?, history.stream)?.is_empty() {
            return blocked("an order to forget is not carried out yet", "See gundb.forgotten and gundb.pending.");
        }
        if !gundb_trust::late::review(keys)?.is_empty() {
            return blocked("events of a revoked site are not reverted yet", "See the server's log.");
        }
        cuts::obstacle(&tracked, |site| Ok(members::read(keys.log()?)?.is_gone(site)))
    })
}

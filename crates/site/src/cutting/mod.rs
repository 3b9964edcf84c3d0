//! The steps by which the closing site makes a cut of a table's history, and every site comes to follow it.
//!
//! Invariants: the draft of a cut is stored before its first carried row, so a site goes on with it after a crash.
//! Carried rows count only once the cut's definition follows them.
//!
//! | file | contents |
//! |---|---|
//! | `tables` | the interface of a site that has the rows of tracked tables |
//! | `walk` | the walk through a table's keys: carrying its rows, and following a cut |
//! | `cutter` | the work on all tables, and its pauses |

mod cutter;
mod tables;
mod walk;

use gundb_core::log::{Log, NewEvent};
use gundb_core::milliseconds::DAY_MS;
use gundb_core::retention::{Blocker, ClosedHistory, CutTime, Cuts, Settings, stragglers, uncovered};
use gundb_core::tracked::Cut;
use gundb_core::{Hlc, StreamId};
use gundb_trust::Keyring;
use uuid::Uuid;

pub use cutter::Cutter;
pub use tables::{CutFor, KeyChanges, Postponed, Rewrite, Tables};
pub use walk::Walk;

/// The work on the cuts of one table. A crash may lose it.
#[derive(Debug, Clone)]
pub enum Cutting {
    /// No cut is under way.
    Idle {
        /// No cut before this stamp is worth another look.
        tried: Hlc,
        /// True if the table was found to [wait for a cut](awaits_cut).
        is_waiting: bool,
    },
    /// Finds out whether a cut is possible, and carries few enough rows. Has the stamp for which it was due.
    Surveying(Walk, Hlc),
    /// Appends the carried rows, and then the definition.
    Writing(Walk),
    /// Finds the rows that the cut changes, and then changes to it.
    Following(Walk),
}

impl Default for Cutting {
    fn default() -> Cutting {
        Cutting::idle(Hlc::MIN)
    }
}

impl Cutting {
    fn idle(tried: Hlc) -> Cutting {
        Cutting::Idle { tried, is_waiting: false }
    }

    /// Does the work of one transaction, and returns the next.
    pub fn step<T: Tables>(self, site: &mut T, stream: &str) -> Result<Cutting, T::Error> {
        match self {
            Cutting::Idle { tried, .. } => begin(site, stream, tried),
            Cutting::Surveying(walk, due) => survey(site, stream, walk, due),
            Cutting::Writing(walk) => write(site, stream, walk),
            Cutting::Following(mut walk) => {
                Ok(if walk.follow(site, stream)? { Cutting::default() } else { Cutting::Following(walk) })
            }
        }
    }
}

/// Lets a table follow its last cut at once, within the caller's transaction.
pub fn follow_now<T: Tables>(site: &mut T, stream: &str) -> Result<(), T::Error> {
    if let Some(mut walk) = Walk::to_next_cut(site, stream)? {
        while !walk.follow(site, stream)? {}
    }
    Ok(())
}

/// Returns true if events of a table are missing for which no cut stands yet.
pub fn awaits_cut<T: Tables>(site: &T, stream: &str) -> Result<bool, T::Error> {
    let holes = walk::holes(site, stream)?;
    Ok(!holes.is_empty() && uncovered(site.stored_cut(stream, CutFor::Rows)?.as_ref(), &holes).is_some())
}

/// Returns the reason why this site cannot cut a history now.
pub fn obstacle<T: Tables>(site: &T, stream: &str) -> Result<Option<Blocker>, T::Error> {
    let blocked = |reason: &str, remedy| Ok(Some(Blocker::Cutting(reason.to_owned(), remedy)));
    if !site.tracks(stream)? {
        return blocked("this site does not track it", "Call gundb.close_history at a site that does.");
    }
    if awaits_cut(site, stream)? {
        return Ok(Some(Blocker::AwaitedCut));
    }
    site.in_snapshot(|| {
        let log = &*site.log()?;
        if let Some(jump) = CutTime::read(log, stream)?.obstacle(site.now_ms()) {
            return Ok(Some(jump));
        }
        if site.has_events_to_hide(stream)? || !stragglers(log, StreamId::of_name(stream))?.is_empty() {
            return blocked("an order to forget is not carried out yet", "See gundb.forgotten and gundb.pending.");
        }
        if !gundb_trust::revoked_events::review(&*site.keys()?)?.is_empty() {
            return blocked("events of a revoked site are not reverted yet", "See the server's log.");
        }
        site.layout_obstacle(stream, |other| Ok(T::members(log)?.is_gone(other)))
    })
}

/// Returns true if this site makes the cuts of a table, and nothing here is in the way.
fn may_cut<T: Tables>(site: &T, stream: &str) -> Result<bool, T::Error> {
    let settings = site.in_snapshot(|| Settings::read(&*site.log()?))?;
    Ok(settings.closed_here().any(|name| name == stream) && obstacle(site, stream)?.is_none())
}

/// Runs `read` if this site makes the cuts of a table.
fn if_closing<T: Tables, R>(
    site: &T,
    stream: &str,
    read: impl FnOnce(&T::Log, &ClosedHistory<'_>) -> Result<R, T::Error>,
) -> Result<Option<R>, T::Error> {
    site.in_snapshot(|| {
        let log = &*site.log()?;
        let settings = Settings::read(log)?;
        if !settings.closed_here().any(|name| name == stream) {
            return Ok(None);
        }
        ClosedHistory::of(&settings, &T::members(log)?, stream).map(|closed| read(log, &closed)).transpose()
    })
}

fn begin<T: Tables>(site: &mut T, stream: &str, tried: Hlc) -> Result<Cutting, T::Error> {
    state_anew(site, stream)?;
    if let Some(walk) = Walk::to_next_cut(site, stream)? {
        return Ok(Cutting::Following(walk));
    }
    let done = site.stored_cut(stream, CutFor::Rows)?.map_or(tried, |cut| cut.before.max(tried));
    let Some((own, due)) = if_closing(site, stream, |log, closed| Ok((log.site(), closed.due(log, done)?)))? else {
        return Ok(Cutting::Idle { tried, is_waiting: awaits_cut(site, stream)? });
    };
    let now_ms = site.now_ms();
    if let Some((name, note)) = site.in_snapshot(|| CutTime::read(&*site.log()?, stream))?.next_note(now_ms) {
        site.set_gate_note(&name, &note)?;
    }
    // Acknowledgements keep the stamps of a clock that has been corrected since.
    let due = due.filter(|before| before.millis() <= now_ms + DAY_MS);
    match (site.stored_cut(stream, CutFor::Draft)?.filter(|draft| draft.site == own), due) {
        (Some(draft), _) if may_cut(site, stream)? => Walk::new(site, stream, draft).map(Cutting::Writing),
        (None, Some(before)) if may_cut(site, stream)? => draft(site, stream, before, before),
        _ => Ok(Cutting::Idle { tried, is_waiting: awaits_cut(site, stream)? }),
    }
}

/// States this site's cut once more, after `restamp` has moved its carried rows.
fn state_anew<T: Tables>(site: &mut T, stream: &str) -> Result<(), T::Error> {
    let held = site.held(stream)?;
    let is_moved = |cut: &Cut| !cut.is_within(&held) && cut.covered <= held;
    let Some(cut) = site.stored_cut(stream, CutFor::Rows)?.filter(is_moved) else { return Ok(()) };
    if cut.site == site.author()? {
        let cut = Cut { before: cut.before.min(site.next_stamp()?), ..cut };
        let stated = define(site, stream, cut)?;
        site.store_cut(stream, CutFor::Rows, Some(&stated))?;
    }
    Ok(())
}

/// Appends the definition of a cut whose rows are written. Returns the cut as others will read it.
fn define<T: Tables>(site: &mut T, stream: &str, cut: Cut) -> Result<Cut, T::Error> {
    let event = Cuts::event(&cut, &site.held(stream)?, Uuid::nil());
    let stated = Cut::parse(&event.data).unwrap_or(cut);
    site.define(event).map(|()| stated)
}

/// Begins the survey of a cut before a stamp, unless it would cover nothing new.
fn draft<T: Tables>(site: &T, stream: &str, before: Hlc, tried: Hlc) -> Result<Cutting, T::Error> {
    let present = site.stored_cut(stream, CutFor::Rows)?;
    let id = Uuid::new_v5(&StreamId::of_name(stream).0, &site.in_snapshot(|| site.keys()?.random())?);
    match if_closing(site, stream, |log, closed| closed.draft(log, present.as_ref(), before, id))?.flatten() {
        Some(cut) => Ok(Cutting::Surveying(Walk::new(site, stream, cut)?, tried)),
        None => Ok(Cutting::idle(tried)),
    }
}

fn survey<T: Tables>(site: &mut T, stream: &str, mut walk: Walk, due: Hlc) -> Result<Cutting, T::Error> {
    if !site.tracks(stream)? || walk.is_outdated(site, stream)? {
        return Ok(Cutting::default());
    }
    let bytes = |row: &NewEvent| row.key.as_ref().map_or(0, String::len) + row.data.len() + row.meta.len();
    if walk.carry_next(site, stream)?.iter().any(|row| bytes(row) > site.event_bytes_max()) {
        return site.store_cut(stream, CutFor::Oversized, Some(&walk.cut)).map(|()| Cutting::idle(due));
    }
    if !walk.cut.is_worth(walk.rows, walk.present.as_ref()) {
        return Ok(Cutting::idle(due));
    }
    match walk.straddled {
        _ if !walk.is_done => Ok(Cutting::Surveying(walk, due)),
        Some(before) => draft(site, stream, before, due),
        None => {
            site.store_cut(stream, CutFor::Draft, Some(&walk.cut))?;
            Walk::new(site, stream, walk.cut).map(Cutting::Writing)
        }
    }
}

fn write<T: Tables>(site: &mut T, stream: &str, mut walk: Walk) -> Result<Cutting, T::Error> {
    site.lock_for_carrying(stream)?;
    let is_current = site.stored_cut(stream, CutFor::Draft)?.as_ref() == Some(&walk.cut)
        && walk.cut.site == site.author()?
        && !walk.is_outdated(site, stream)?;
    if !is_current || !may_cut(site, stream)? {
        return Ok(Cutting::default());
    }
    let next = if walk.is_done {
        walk.cut = define(site, stream, walk.cut)?;
        site.store_cut(stream, CutFor::Draft, None)?;
        // This walk has compared the rows that it wrote.
        if walk.is_resumed { Cutting::default() } else { Cutting::Following(walk) }
    } else {
        let carried = walk.carry_next(site, stream)?;
        if walk.straddled.is_some() {
            return site.store_cut(stream, CutFor::Draft, None).map(|()| Cutting::default());
        }
        site.append_carried(stream, carried)?;
        Cutting::Writing(walk)
    };
    // Once more, since the new events have seen whatever has arrived in between.
    obstacle(site, stream)?.map_or(Ok(next), |_| Err(Postponed.into()))
}

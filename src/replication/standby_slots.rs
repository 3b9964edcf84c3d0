//! Keeps peers from getting ahead of the standby: with `gundb.standby_slots`, this site's own events leave only when
//! one of these standbys has them on its disk. Events of other sites come again after a failover, and pass at once.
//!
//! Must hold: a clock counts as released only if the log was flushed after the clock's snapshot was taken, and a slot
//! has confirmed that position. A standby that does not answer delays a process once, by [`PATIENCE`].

use crate::catalog;
use crate::error::{Error, Failure, Result, state};
use crate::log::run;
use crate::pg::standby::{self, Slot};
use crate::pg::wal::{self, Lsn};
use crate::settings;
use crate::state::shared;
use gundb_core::Clock;
use gundb_core::health::{Code, Problem};
use std::cell::RefCell;
use std::time::Duration;

/// Time for which a session waits for the standbys before it goes on with the events of other sites.
const PATIENCE: Duration = Duration::from_millis(500);
/// Time for which events may wait for a connected standby before health warns.
const LAG_MAX_MS: u64 = 30_000;

#[derive(Default)]
struct Progress {
    /// Own events that a standby has.
    released: Clock,
    /// Own events for which this process has waited in vain, and the position after them. On a busy server, a slow
    /// standby never has the newest position, so a later call gets this one's answer.
    overdue: Option<(Clock, Lsn)>,
}

thread_local! {
    static PROGRESS: RefCell<Progress> = RefCell::default();
}

/// Returns true if own events wait for standbys.
pub fn are_named() -> bool {
    settings::standby_slots().is_some_and(|slots| !slots.is_empty()) && !wal::is_in_recovery()
}

fn slots() -> Vec<Slot> {
    settings::standby_slots().iter().flatten().filter_map(|name| standby::slot(name)).collect()
}

fn is_confirmed(position: Lsn) -> bool {
    !are_named() || slots().iter().any(|slot| matches!(slot, Slot::Confirmed(end) if *end >= position))
}

/// Returns the own events that may leave. Those that are `wanted` are in the active snapshot, which shows `own`.
pub fn released(own: &Clock, wanted: &Clock) -> Result<Clock> {
    let Progress { mut released, mut overdue } = PROGRESS.take();
    if let Some((clock, _)) = overdue.take_if(|(_, position)| is_confirmed(*position)) {
        released = clock;
    }
    if overdue.is_none() && !wanted.difference(&released).is_empty() {
        let position = wal::flush()?;
        if wal::wait_until(|| is_confirmed(position), PATIENCE)? {
            released = own.clone();
        } else {
            overdue = Some((own.clone(), position));
            note_wait(position)?;
        }
    }
    PROGRESS.set(Progress { released: released.clone(), overdue });
    Ok(released)
}

/// Tells health of a wait, unless it knows of an older one.
fn note_wait(position: Lsn) -> Result<()> {
    let awaited = &shared::database()?.standby_awaited;
    let older = *awaited.lock();
    if older.is_none_or(|(position, _)| is_confirmed(position)) {
        let since_ms = run::now_ms();
        *awaited.lock() = Some((position, since_ms));
    }
    Ok(())
}

/// Waits for a standby that is overdue, at most for a time.
pub fn wait(limit: Duration) -> Result<()> {
    let Some(position) = PROGRESS.with_borrow(|progress| progress.overdue.as_ref().map(|(_, at)| *at)) else {
        return Ok(());
    };
    wal::wait_until(|| is_confirmed(position), limit).map(drop)
}

/// Raises an error if no standby would learn that a site has been admitted. That site drops the password of its code at
/// once, and a promoted standby would know no other.
pub fn refuse_admission() -> Result<()> {
    if !are_named() || slots().iter().any(|slot| *slot != Slot::Unused) {
        return Ok(());
    }
    Err(Error::new(
        state::OBJECT_IN_USE,
        "cannot admit a new site while no standby of gundb.standby_slots is connected",
    )
    .hint("The site tries again by itself.")
    .into())
}

/// Returns the error for a bundle that would lack own events.
pub fn refusal() -> Failure {
    Error::new(state::OBJECT_IN_USE, "cannot send events before a standby has them")
        .hint("Start a standby of gundb.standby_slots, or change that setting.")
        .into()
}

/// Returns the problems of the check `durability` that concern a failover.
pub fn problems() -> Result<Vec<Problem>> {
    if wal::is_in_recovery() || !catalog::Feature::Losses.is_installed() {
        return Ok(Vec::new());
    }
    let problem = if settings::standby_slots().is_none() { unprotected()? } else { waiting()? };
    Ok(if problem.is_some() && catalog::has_peered()? { Vec::from_iter(problem) } else { Vec::new() })
}

fn waiting() -> Result<Option<Problem>> {
    let awaited = *shared::database()?.standby_awaited.lock();
    let waited_ms = awaited
        .filter(|(position, _)| !is_confirmed(*position))
        .map(|(_, since_ms)| run::now_ms().saturating_sub(since_ms));
    let slots = slots();
    let why = match waited_ms {
        _ if !are_named() => return Ok(None),
        _ if slots.is_empty() => "gundb.standby_slots names no physical replication slot of this server".to_owned(),
        _ if slots.iter().all(|slot| *slot == Slot::Unused) => {
            "no standby of gundb.standby_slots is connected".to_owned()
        }
        Some(ms) if ms > LAG_MAX_MS => format!("the standbys of gundb.standby_slots are {} s behind", ms / 1_000),
        _ => return Ok(None),
    };
    let problem = Problem::warning(Code::StandbyAwaited, format!("This site's new events do not leave it: {why}."));
    Ok(Some(problem.advise("Start a standby, or correct the setting. pg_replication_slots lists the slots. To send without a standby, set it to none.")))
}

fn unprotected() -> Result<Option<Problem>> {
    if wal::has_standbys() {
        return Ok(None);
    }
    let risks = catalog::site_if_any()?.map(catalog::failover_risks).transpose()?.flatten();
    let Some(risks) = risks.filter(|risks| !risks.is_empty()) else { return Ok(None) };
    let message = format!("This site has only asynchronous standbys, so after a failover {}.", risks.join(", and "));
    let advice = "Name their replication slots in gundb.standby_slots, or make one synchronous. If none of them will ever be promoted, set gundb.standby_slots to none.";
    Ok(Some(Problem::warning(Code::StandbyAsynchronous, message).advise(advice)))
}

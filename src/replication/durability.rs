//! Keeps this site from promising more than a failover would leave.
//!
//! Processes that exchange events do not wait for synchronous standbys when they commit, or a lost standby would stop
//! them with their locks held. They hold their answers back instead.
//!
//! Must hold: no event leaves the site while the snapshot may show a [promise](crate::state::promises) that is not
//! [durable](wal). A standby that does not answer delays such a process once, by [`PATIENCE`].

use crate::error::{Error, Result, state};
use crate::pg::wal::{self, Lsn};
use crate::state::exchanging::is_exchanging;
use crate::state::{shared, transaction};
use gundb_core::Clock;
use std::cell::{Cell, RefCell};
use std::time::Duration;

/// Time for which a process that exchanges events waits for the standbys.
const PATIENCE: Duration = Duration::from_millis(500);
/// The same for a courier, which may not come again for weeks.
const COURIER_PATIENCE: Duration = Duration::from_secs(5);

thread_local! {
    /// The last position for which this process has waited in vain.
    static OVERDUE: Cell<Option<Lsn>> = const { Cell::new(None) };
    /// The clock at a request to flush that could not be met in time, and its position.
    static UNCONFIRMED: RefCell<Option<(Clock, Lsn)>> = const { RefCell::new(None) };
}

/// Makes this transaction a promise.
pub fn promise() -> Result<()> {
    let database = shared::database()?;
    wal::flush_at_commit();
    if !transaction::with(|t| core::mem::replace(&mut t.is_promise, true)) {
        database.promises.lock().begin();
    }
    Ok(())
}

/// Runs before each commit.
pub fn before_commit() -> Result<()> {
    let (has_appended, confirms_held) = transaction::with(|t| (t.xact.is_some(), t.confirms_held || t.gave_ids));
    if is_exchanging() {
        // Were these events lost after a device got them, the site would count as restored and stop sending to devices.
        return if has_appended { promise() } else { Ok(()) };
    }
    if confirms_held && !wal::has_written() { wal::wait_like_commit() } else { Ok(()) }
}

/// Returns true if a position is durable, or becomes so in a moment.
fn confirm(position: Lsn) -> Result<bool> {
    if !OVERDUE.get().is_none_or(wal::is_durable) {
        return Ok(wal::is_durable(position));
    }
    let is_durable = wal::wait_until_durable(position, PATIENCE)?;
    OVERDUE.set((!is_durable).then_some(position));
    Ok(is_durable)
}

/// Returns true if the standbys answer, however slowly. Otherwise a promise that can wait should, since it would keep
/// the site from passing events on.
pub fn standbys_answer() -> Result<bool> {
    if !wal::has_standbys() {
        return Ok(true);
    }
    if OVERDUE.get().is_some_and(wal::is_durable) {
        OVERDUE.set(None);
        return Ok(true);
    }
    confirm(wal::flush()?)
}

/// Fails unless events that were read before this call may leave the site. A user's session waits, as its commit would.
pub fn before_sending() -> Result<()> {
    if !wal::has_standbys() {
        return Ok(());
    }
    let promises = &shared::database()?.promises;
    let before = *promises.lock();
    let position = before.position().map_or_else(wal::flush, Ok)?;
    promises.lock().note_flush(before, position);
    let is_durable =
        if is_exchanging() { confirm(position)? } else { wal::wait_until_durable(position, Duration::MAX)? };
    require(is_durable, "send")
}

/// Fails unless a clock that was read before this call may go to a courier. The peer deletes the bundles it covers.
pub fn before_confirming() -> Result<()> {
    require(wal::wait_until_durable(wal::flush()?, COURIER_PATIENCE)?, "confirm")
}

fn require(is_durable: bool, verb: &str) -> Result<()> {
    if is_durable {
        return Ok(());
    }
    Err(Error::new(
        state::OBJECT_IN_USE,
        format!("cannot {verb} events before the synchronous standbys have caught up"),
    )
    .hint("Start the standbys, or take them out of synchronous_standby_names.")
    .into())
}

/// Flushes the log. Returns the part of a clock that is known to be durable; the clock was read before this call.
pub fn durable_part(held: Clock) -> Result<Clock> {
    let position = wal::flush()?;
    if confirm(position)? {
        return Ok(held);
    }
    // On a busy server, a slow standby never has the newest position. So a later request gets this one's answer.
    let (earlier, at) = UNCONFIRMED.take().unwrap_or_else(|| (held.clone(), position));
    if !wal::is_durable(at) {
        UNCONFIRMED.set(Some((earlier, at)));
        return Ok(Clock::new());
    }
    let durable = earlier.meet(&held);
    UNCONFIRMED.set(Some((held, position)));
    Ok(durable)
}

//! Queues the deferred trigger that writes a transaction's events where that may run a user's code.
//!
//! PostgreSQL calls an extension's callback before commit only after it has closed all cursors, and after other
//! extensions, such as postgres_fdw, have had their turn. No code of a user may run there. Deferred triggers fire
//! earlier, but cost an insert, so histories that have nothing of a user's do without.
//!
//! Unsafe: relations.

use crate::catalog;
use crate::error::Result;
use crate::log::rows::{Fires, are_plain};
use crate::pg::relation::cells;
use crate::state::{stream, transaction};
use crate::tracking::table::{Part, Tracked};
use pgrx::pg_sys;

/// Queues the trigger if the events of this table need it.
pub fn queue_for(tracked: &Tracked) -> Result<()> {
    if transaction::with(|t| t.changes.is_trigger_queued()) {
        return Ok(());
    }
    let history = tracked.stream_table()?;
    if matches!(tracked.part, Part::Scope(_)) {
        transaction::with(|t| t.changes.add_scope(tracked.table, history));
    }
    if may_run_user_code(tracked, history)? { queue() } else { Ok(()) }
}

/// Queues the trigger if the transaction has changes that are not events yet.
pub fn queue() -> Result<()> {
    if transaction::with(|t| t.changes.is_empty() || t.changes.is_trigger_queued())
        || !catalog::Feature::CommitTrigger.is_installed()
    {
        return Ok(());
    }
    catalog::queue_commit_trigger()?;
    transaction::with(|t| t.changes.set_trigger_queued(true));
    Ok(())
}

/// Returns true if a table's events in a history may reach a trigger, constraint, index or reducer of a user's.
pub fn may_run_user_code(tracked: &Tracked, history: pg_sys::Oid) -> Result<bool> {
    const LOCK: i32 = pg_sys::AccessShareLock as i32;
    // A row whose CRDT value was replaced is written again.
    if !tracked.crdts.is_empty() {
        return Ok(true);
    }
    if let Some(known) = stream::known(history).and_then(|stream| stream.has_user_code.get().copied()) {
        return Ok(known);
    }
    // SAFETY: the relation is open while it is read.
    unsafe {
        let relation = pg_sys::relation_open(history, LOCK);
        let stream = stream::of_relation(relation)?;
        let is_plain = stream.views.is_empty()
            && are_plain(relation, Fires::Here)?
            && cells(pg_sys::RelationGetIndexList(relation)).len() == stream.own_indexes.len();
        pg_sys::relation_close(relation, LOCK);
        Ok(*stream.has_user_code.get_or_init(|| !is_plain))
    }
}

//! Writes the remaining changes as events when a transaction commits: in a deferred trigger if that was queued
//! ([`commit_trigger`]), else in the callback before commit.
//!
//! Unsafe: trigger data.

use crate::error::{Error, Result, state};
use crate::pg::boundary::try_pg;
use crate::pg::spi;
use crate::state::{stream, transaction};
use crate::tracking::capture::commit_trigger;
use crate::tracking::capture::running_statements::unfinished_tables;
use crate::tracking::capture::trigger::write_all;
use crate::tracking::table;
use crate::{catalog, sql_function};
use pgrx::pg_sys::{self, Datum};

/// Maximum rounds of triggers that change tracked tables because of the events of such changes.
const ROUNDS_MAX: usize = 1_000;

sql_function! {
    /// `gundb.write_events()`: the deferred trigger, AFTER INSERT FOR EACH ROW ON `gundb.commit_request`.
    fn gundb_write_events(call) {
        // SAFETY: `call` holds PostgreSQL's own fcinfo. The row is one that this transaction has inserted.
        unsafe {
            let context = (*call.fcinfo()).context;
            let is_trigger = !context.is_null() && (*context).type_ == pg_sys::NodeTag::T_TriggerData;
            let trigger = is_trigger.then(|| &*context.cast::<pg_sys::TriggerData>());
            let requests = catalog::own_table("commit_request")?;
            let Some(trigger) = trigger.filter(|trigger| Some((*trigger.tg_relation).rd_id) == requests) else {
                return Err(Error::new(state::WRONG_OBJECT, "this function can only be called as a trigger").into());
            };
            pg_sys::simple_heap_delete(trigger.tg_relation, &raw mut (*trigger.tg_trigtuple).t_self);
        }
        write_finished()?;
        // A table whose own deferred triggers have not all fired yet takes its turn after them.
        transaction::with(|t| t.changes.set_trigger_queued(false));
        commit_trigger::queue().map(|()| Datum::null())
    }
}

/// Runs just before commit.
pub fn before_commit() -> Result<()> {
    unsafe extern "C-unwind" {
        fn AfterTriggerFireDeferred();
        fn PreCommit_Portals(is_prepare: bool) -> bool;
    }
    if transaction::with(|t| t.changes.is_empty()) {
        return Ok(());
    }
    let is_unforeseen = spi::with_latest_snapshot(refuse_new_triggers)?;
    write_finished()?;
    // PostgreSQL has done this already, before the events were written.
    // SAFETY: as in CommitTransaction.
    while is_unforeseen && try_pg(|| unsafe { (AfterTriggerFireDeferred(), PreCommit_Portals(false)).1 })? {}
    Ok(())
}

/// Writes events until only tables are left that a statement or a deferred trigger is still changing.
fn write_finished() -> Result<()> {
    for _ in 0..ROUNDS_MAX {
        write_all()?;
        if transaction::with(|t| t.changes.is_empty()) {
            return Ok(());
        }
        let unfinished = unfinished_tables()?;
        if transaction::with(|t| t.changes.are_only_of(&unfinished)) {
            return Ok(());
        }
    }
    Err(Error::new(state::TOO_DEEP, "triggers change tracked tables without end")
        .detail("A trigger on a stream or view changes a tracked table, which appends to the stream again.")
        .into())
}

/// Raises an error if another session has given a history or its views a trigger since this transaction changed the
/// table. Returns true if one has anything else of a user's by now, such as a new view.
fn refuse_new_triggers() -> Result<bool> {
    let mut has_user_code = false;
    let (mut tables, scopes) = transaction::with(|t| (Vec::from_iter(t.changes.tables()), t.changes.scopes()));
    tables.retain(|table| scopes.iter().all(|(other, _)| other != table));
    let scopes = scopes.into_iter().map(|(table, history)| (table, Some(history)));
    for (changed, scope) in tables.into_iter().map(|table| (table, None)).chain(scopes) {
        let Some(tracked) = table::find(changed)? else { continue };
        let history = scope.map_or_else(|| tracked.stream_table(), Ok)?;
        // The lock keeps the answer true.
        catalog::lock(history, pg_sys::RowExclusiveLock)?;
        if !commit_trigger::may_run_user_code(&tracked, history)? {
            continue;
        }
        has_user_code = true;
        let views =
            stream::of_table(history)?.into_iter().flat_map(|it| Vec::from_iter(it.views.iter().map(|v| v.relation)));
        if catalog::Feature::CommitTrigger.is_installed() && catalog::have_user_triggers(views.chain([history]))? {
            let label = catalog::quoted_table(changed)?;
            let message = format!("the history of table {label} got a trigger during this transaction");
            return Err(Error::new(state::SERIALIZATION, message).hint("Run the transaction again.").into());
        }
    }
    Ok(has_user_code)
}

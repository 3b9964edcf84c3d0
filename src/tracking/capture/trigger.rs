//! Notes the rows that statements change, and writes what became of them as events, as a rule just before commit.
//!
//! The trigger only notes the position of a row's first version. So a row that is changed several times, by whatever
//! statement or trigger, gives one event, and a change that was undone gives none. Streams are written to in the order
//! of their names, and their lanes are held only for the moment of the commit.
//!
//! Must hold: whatever replaces or hides old versions (TRUNCATE, ALTER TABLE) runs only after [`write_all`].
//!
//! Unsafe: trigger data, tuples.

use crate::catalog;
use crate::error::{Error, Result, internal, state};
use crate::log::restore;
use crate::pg::partition::{self, Partition};
use crate::pg::{boundary, spi};
use crate::sql_function;
use crate::state::changes::TableChanges;
use crate::state::transaction;
use crate::tracking::capture::changes::{Expected, write};
use crate::tracking::capture::row_change::RowChange;
use crate::tracking::capture::running_statements::{are_written, unfinished_tables};
use crate::tracking::capture::{all_rows, commit_trigger, unsent_changes};
use crate::tracking::declare::{blank_copies, refusal};
use crate::tracking::keys::series;
use crate::tracking::merge;
use crate::tracking::migrations::{first_values, later_rows};
use crate::tracking::scopes::children;
use crate::tracking::table::{self, Tracked};
use pgrx::pg_sys::{self, Datum, Oid};
use std::ffi::CStr;
use std::rc::Rc;

const BEFORE_ROW: u32 = pg_sys::TRIGGER_EVENT_BEFORE | pg_sys::TRIGGER_EVENT_ROW;

sql_function! {
    /// `gundb.track()`: the trigger, AFTER INSERT OR UPDATE OR DELETE FOR EACH ROW, and BEFORE TRUNCATE. A table
    /// with a series also has it BEFORE INSERT OR UPDATE. So has a child of scopes, and deferred too.
    fn gundb_track(call) {
        // SAFETY: `call` holds PostgreSQL's own fcinfo.
        unsafe {
            let context = (*call.fcinfo()).context;
            if context.is_null() || (*context).type_ != pg_sys::NodeTag::T_TriggerData {
                return Err(Error::new(state::WRONG_OBJECT, "this function can only be called as a trigger").into());
            }
            let trigger = &*context.cast::<pg_sys::TriggerData>();
            if trigger.tg_event & BEFORE_ROW == BEFORE_ROW {
                let is_of_scope = CStr::from_ptr((*trigger.tg_trigger).tgname).to_bytes() == catalog::SCOPE_TRIGGER.as_bytes();
                return if is_of_scope { children::with_scope(trigger) } else { series::into_range(trigger) }.map(Datum::from);
            }
            if restore::is_open() {
                return Ok(Datum::null());
            }
            if (*trigger.tg_trigger).tgdeferrable {
                return children::before_commit(trigger).map(|()| Datum::null());
            }
            if let Some(arriving) = merge::table_being_written() {
                return Err(refusal::repeated_everywhere((*trigger.tg_relation).rd_id, arriving)?.into());
            }
            match trigger.tg_event & pg_sys::TRIGGER_EVENT_OPMASK {
                pg_sys::TRIGGER_EVENT_TRUNCATE => truncate((*trigger.tg_relation).rd_id)?,
                event => {
                    let (tracked, partition) = table::of_trigger(trigger)?;
                    let change = RowChange { tracked: &tracked, partition: partition.as_deref(), trigger, event };
                    change.note()?;
                    if tracked.is_divided() {
                        change.open_scopes()?;
                    }
                }
            }
        }
        Ok(Datum::null())
    }
}

/// Writes an event for each row that TRUNCATE is about to delete. Each partition has a trigger for its own rows.
fn truncate(table: Oid) -> Result<()> {
    write_all()?;
    let root = if catalog::is_tracked(table)? { table } else { partition::root(table)? };
    // A partition that was dumped by itself has only this trigger.
    let Some(tracked) = table::find(root)? else { return Ok(()) };
    blank_copies::before_write(&tracked).and_then(|()| later_rows::refuse_truncate(root))?;
    Partition::within(root, table)?.map_or(Ok(()), |partition| refusal::refuse_detaching(table, &partition))?;
    if !partition::is_partitioned(table) {
        all_rows::delete_all(table, &*first_values::reread(&tracked)?)?;
    } else if table == root && !catalog::hidden_ranges(&tracked.stream)?.is_empty() {
        boundary::warning_with_hint(
            format!("TRUNCATE does not delete the hidden rows of table {}", catalog::quoted_table(table)?),
            "gundb.tracked_table lists the hidden ranges. Delete their rows at a site that shows them.",
        )?;
    }
    are_written()
}

/// Writes all noted changes as events, except those of tables that a running statement is still changing.
pub fn write_all() -> Result<()> {
    write_expecting(None)
}

/// Like [`write_all`], where some rows of a table were written because its events say so.
pub fn write_expecting(expected: Option<&Expected>) -> Result<()> {
    // SAFETY: reads the transaction's state.
    let is_in_subtransaction = unsafe { pg_sys::IsSubTransaction() };
    let unfinished = if transaction::with(|t| t.changes.is_empty()) { Vec::new() } else { unfinished_tables()? };
    let changes = transaction::with(|t| t.changes.take(is_in_subtransaction, &unfinished));
    if changes.is_empty() {
        return Ok(());
    }
    // At commit there is no active snapshot any more, which statements and values that are stored out of line need.
    spi::with_latest_snapshot(|| {
        let tables = changes.into_iter().filter_map(|(table, changes)| open(table, changes).transpose());
        let mut tables = tables.collect::<Result<Vec<_>>>()?;
        tables.sort_by(|a, b| a.tracked.stream.cmp(&b.tracked.stream));
        for Changed { relation, tracked, changes } in tables {
            unsent_changes::before_write(&tracked)?;
            let expected = expected.filter(|expected| expected.part.table == tracked.table);
            // SAFETY: the relation is open.
            let write = || unsafe { write(relation, &tracked, &changes, expected) };
            let keys = match may_look_up_names(&tracked)? {
                true => spi::as_table_owner(tracked.table, write)?,
                false => spi::as_table_owner_unpinned(tracked.table, write)?,
            };
            for (part, keys) in keys {
                merge::rewrite(&tracked.with_part(part), keys, &tracked.crdts)?;
            }
            // SAFETY: opened below.
            unsafe { pg_sys::relation_close(relation, pg_sys::NoLock as i32) };
        }
        Ok(())
    })?;
    are_written()
}

/// Returns false if writing a table's events cannot depend on the search path: no code of a user's runs, and its
/// columns have only types whose text is the same everywhere, unlike that of regclass.
fn may_look_up_names(tracked: &Tracked) -> Result<bool> {
    use pg_sys::{
        BOOLOID, BPCHAROID, BYTEAOID, DATEOID, FLOAT4OID, FLOAT8OID, INT2OID, INT4OID, INT8OID, INTERVALOID, JSONBOID,
        JSONOID, NUMERICOID, TEXTOID, TIMEOID, TIMESTAMPOID, TIMESTAMPTZOID, UUIDOID, VARCHAROID,
    };
    const PLAIN: [Oid; 19] = [
        INT8OID,
        INT4OID,
        TEXTOID,
        VARCHAROID,
        BOOLOID,
        NUMERICOID,
        TIMESTAMPTZOID,
        UUIDOID,
        JSONBOID,
        DATEOID,
        TIMESTAMPOID,
        INT2OID,
        FLOAT8OID,
        FLOAT4OID,
        BPCHAROID,
        BYTEAOID,
        JSONOID,
        TIMEOID,
        INTERVALOID,
    ];
    if tracked.is_divided() || tracked.columns.iter().any(|column| !PLAIN.contains(&column.kind)) {
        return Ok(true);
    }
    let history = tracked.stream_table()?;
    // The lock keeps the answer true.
    catalog::lock(history, pg_sys::RowExclusiveLock)?;
    commit_trigger::may_run_user_code(tracked, history)
}

/// A table with its changes.
struct Changed {
    relation: pg_sys::Relation,
    tracked: Rc<Tracked>,
    changes: TableChanges,
}

/// Opens a changed table. Returns None if it was dropped.
fn open(table: Oid, changes: TableChanges) -> Result<Option<Changed>> {
    // SAFETY: the transaction holds a lock on the table since it changed it.
    unsafe {
        let relation = pg_sys::try_relation_open(table, pg_sys::AccessShareLock as i32);
        if relation.is_null() {
            return Ok(None);
        }
        let tracked = table::of_relation(relation)?;
        if (*relation).rd_tableam.is_null() && !tracked.is_partitioned {
            return Err(internal("a tracked table has no storage"));
        }
        Ok(Some(Changed { relation, tracked, changes }))
    }
}

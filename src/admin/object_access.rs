//! Object access hook that refuses to drop streams as a side effect of DROP TABLE, DROP EXTENSION … CASCADE, DROP
//! SCHEMA … CASCADE or DROP OWNED.
//!
//! Events must not be dropped by accident, and gundb could issue a dot twice if a stream were dropped without its
//! knowledge. PostgreSQL calls the hook for every object before dropping it, whatever the statement is.

use crate::catalog;
use crate::catalog::Needed;
use crate::error::{Error, Result, state};
use crate::pg::{boundary, spi, untrusted_functions};
use crate::state::change_log::{self, Change};
use crate::state::{drop_permission, lane_heads, transaction};
use pgrx::pg_sys::{self, Oid};
use std::cell::Cell;
use std::ffi::CStr;

/// Oid of pg_inherits, for which pgrx has no constant.
const INHERITS: Oid = unsafe { core::mem::transmute::<u32, Oid>(2611) };

/// Oid of pg_attrdef, for which pgrx has no constant.
const DEFAULTS: Oid = unsafe { core::mem::transmute::<u32, Oid>(2604) };

thread_local! {
    /// True if the last statement was a DROP TRIGGER; affects only the text of messages.
    static IS_OF_TRIGGER: Cell<bool> = const { Cell::new(false) };
}

/// Records whether the next statement is a DROP TRIGGER.
pub fn note_statement(drops_trigger: bool) {
    IS_OF_TRIGGER.set(drops_trigger);
}

static mut PREVIOUS: pg_sys::object_access_hook_type = None;

/// Installs the hook.
pub fn register() {
    // SAFETY: called from _PG_init.
    unsafe {
        PREVIOUS = pg_sys::object_access_hook;
        pg_sys::object_access_hook = Some(object_access);
    }
}

unsafe extern "C-unwind" fn object_access(
    access: pg_sys::ObjectAccessType::Type,
    class: Oid,
    object: Oid,
    sub: i32,
    arg: *mut core::ffi::c_void,
) {
    // SAFETY: the previous hook gets the same arguments; an error in it unwinds this frame, which has nothing to drop.
    unsafe {
        if let Some(previous) = PREVIOUS {
            previous(access, class, object, sub, arg);
        }
        if access == pg_sys::ObjectAccessType::OAT_FUNCTION_EXECUTE {
            return untrusted_functions::before_call(object);
        }
        if access == pg_sys::ObjectAccessType::OAT_POST_ALTER && class == INHERITS && !drop_permission::is_allowed() {
            boundary::entry(|| refuse_no_inherit(object));
        }
        let extension = || boundary::entry(|| Ok(catalog::extension_oid()));
        if class == pg_sys::TriggerRelationId && extension().is_some() {
            lane_heads::trigger_changed();
            boundary::entry(|| change_log::note(&[Change::Anything]));
            // A trigger makes a restored table a stream, which peers must send again.
            if access == pg_sys::ObjectAccessType::OAT_POST_CREATE && !spi::is_own_ddl() {
                transaction::with(|t| t.peers_changed = true);
            }
        }
        if access != pg_sys::ObjectAccessType::OAT_DROP || sub != 0 {
            return;
        }
        match class {
            // PostgreSQL drops a table's triggers before the table, so gundb's triggers also protect their tables.
            pg_sys::TriggerRelationId if !drop_permission::is_allowed() => boundary::entry(|| refuse_trigger(object)),
            DEFAULTS if !drop_permission::is_allowed() && is_default_of_state(object) => {
                boundary::entry(|| refuse_default(object))
            }
            // A primary key can be dropped through its index or through its constraint, which includes the index.
            // Internal drops, such as those of REINDEX CONCURRENTLY, come after the index was replaced.
            pg_sys::RelationRelationId
                if !drop_permission::is_allowed() && !is_internal(arg) && is_lasting_index(object) =>
            {
                boundary::entry(|| refuse_index(object));
            }
            // After commit, the worker checks whether it is still wanted.
            pg_sys::ExtensionRelationId if extension() == Some(object) => {
                transaction::with(|t| t.extension_changed = Some(pg_sys::MyDatabaseId));
            }
            // The slot is released at commit, since the statement can still fail, and other sessions may be connected
            // until then.
            pg_sys::DatabaseRelationId => transaction::with(|t| t.dropped_database = Some(object)),
            _ => {}
        }
    }
}

/// Raises an error if a stream's table would lose its parent.
fn refuse_no_inherit(table: Oid) -> Result<()> {
    if catalog::find_extension()?.is_none() || !catalog::is_stream_table(table)? {
        return Ok(());
    }
    Err(Error::new(state::IMMUTABLE, "cannot change the inheritance of a stream's table")
        .hint("To make it a plain table: SELECT gundb.detach_stream('name').")
        .into())
}

/// Returns whether PostgreSQL drops an object for internal reasons.
unsafe fn is_internal(arg: *const core::ffi::c_void) -> bool {
    // SAFETY: with OAT_DROP the argument has this type or is null.
    !arg.is_null()
        && unsafe { (*arg.cast::<pg_sys::ObjectAccessDrop>()).dropflags } & pg_sys::PERFORM_DELETION_INTERNAL as i32
            != 0
}

/// Returns whether a relation is an index on a table that is not temporary. It only reads caches, because it runs for
/// each dropped relation.
unsafe fn is_lasting_index(relation: Oid) -> bool {
    unsafe {
        pg_sys::get_rel_relkind(relation) as u8 == pg_sys::RELKIND_INDEX
            && pg_sys::get_rel_persistence(relation) as u8 != pg_sys::RELPERSISTENCE_TEMP
    }
}

/// Returns whether a default may belong to a reducer view's column. It only reads caches, because it runs for each
/// dropped default.
unsafe fn is_default_of_state(default: Oid) -> bool {
    unsafe extern "C-unwind" {
        fn GetAttrDefaultColumnAddress(default: Oid) -> pg_sys::ObjectAddress;
    }
    unsafe {
        let column = GetAttrDefaultColumnAddress(default);
        let (table, number) = (column.objectId, column.objectSubId as i16);
        if table == Oid::INVALID || pg_sys::get_atttype(table, number) != pg_sys::JSONBOID {
            return false;
        }
        let name = pg_sys::get_attname(table, number, true);
        !name.is_null() && CStr::from_ptr(name) == c"state"
    }
}

/// Raises an error if gundb finds a stream's events, or a view's only row, by this index.
fn refuse_index(index: Oid) -> Result<()> {
    if catalog::find_extension()?.is_none() {
        return Ok(());
    }
    // No constraint holds the index of a view without a key.
    // SAFETY: a cache lookup.
    let relation = unsafe { pg_sys::IndexGetRelation(index, true) };
    if catalog::key_index(&gundb_core::view::Key(Vec::new()), relation)? == Some(index)
        && catalog::view_of_table(relation)?.is_some()
    {
        let message = format!("cannot drop the index of view {}", catalog::table_label(relation)?);
        return Err(Error::new(state::IMMUTABLE, message)
            .hint("To drop the view: SELECT gundb.drop_view('name');")
            .into());
    }
    let Some(table) = catalog::table_found_by(index)? else { return Ok(()) };
    Err(Error::new(state::IMMUTABLE, format!("cannot drop an index of {table} that gundb needs")).hint(WAYS_OUT).into())
}

const WAYS_OUT: &str = "To drop the stream and its events: SELECT gundb.drop_stream('name'). To keep them in a plain \
                        table: SELECT gundb.detach_stream('name'). To remove gundb: SELECT gundb.uninstall().";

/// Raises an error if the default links a view to its reducer.
fn refuse_default(default: Oid) -> Result<()> {
    if catalog::find_extension()?.is_none() {
        return Ok(());
    }
    let Some(label) = catalog::tied_by(default)? else { return Ok(()) };
    Err(Error::new(state::IMMUTABLE, format!("cannot drop or change the reducer of view {label}"))
        .detail("The default of the view's column \"state\" refers to the reducer.")
        .hint("To drop the view: SELECT gundb.drop_view('name'). To remove gundb: SELECT gundb.uninstall().")
        .into())
}

/// Raises an error if gundb needs the trigger. Either the trigger itself or its table is being dropped.
fn refuse_trigger(trigger: Oid) -> Result<()> {
    if catalog::find_extension()?.is_none() {
        return Ok(());
    }
    let alone = IS_OF_TRIGGER.get();
    let refused = |what: String| Error::new(state::IMMUTABLE, what);
    if alone && let Some(table) = catalog::tracked_by(trigger)? {
        return Err(refused(format!("cannot drop the trigger that tracks table {table}"))
            .hint(format!("To stop tracking it: SELECT gundb.untrack_table({});", catalog::quote_literal(&table)))
            .into());
    }
    if let Some(label) = catalog::view_of_trigger(trigger)? {
        let what = match alone {
            true => format!("cannot drop the trigger that protects view {label}"),
            false => format!("cannot drop table {label} because it is a gundb view"),
        };
        return Err(refused(what)
            .hint("To drop the view: SELECT gundb.drop_view('name'). To remove gundb: SELECT gundb.uninstall().")
            .into());
    }
    if let Some((label, name)) = catalog::maintained_by(trigger)? {
        return Err(match alone {
            true => refused(format!("cannot drop the trigger that maintains the views of {label}"))
                .hint("It is dropped with the last view: SELECT gundb.drop_view('name')."),
            false => refused(match name {
                Some(name) => format!("cannot drop table {label} because it holds stream \"{name}\", which has views"),
                None => format!("cannot drop table {label} because it holds a stream, which has views"),
            })
            .hint(
                "Drop the views first, with SELECT gundb.drop_view('name'), then the stream and its events, with \
                     SELECT gundb.drop_stream('name'). To remove gundb: SELECT gundb.uninstall().",
            ),
        }
        .into());
    }
    let Some(Needed { label, name, stamps }) = catalog::stream_of_trigger(trigger)? else { return Ok(()) };
    let what = match alone {
        true if stamps => format!("cannot drop the trigger that stamps the events of {label}"),
        true => format!("cannot drop the trigger that protects the events of {label}"),
        false => format!("cannot drop table {label} because it holds stream \"{name}\""),
    };
    Err(refused(what).hint(WAYS_OUT).into())
}

//! ProcessUtility hook for statements that affect gundb.
//!
//! **Statements that require a database without sessions.** DROP DATABASE, CREATE DATABASE … TEMPLATE, a rename and SET
//! TABLESPACE fail while anybody is connected, which includes the worker. The hook stops the worker, and keeps the
//! launcher from restarting it until the statement has ended, successfully or not.
//!
//! **ALTER EXTENSION gundb UPDATE** locks gundb's tables one by one, and could deadlock with the worker. So the worker
//! is stopped in the same way, until the transaction has ended.
//!
//! **Statements that alter a table.** ENABLE TRIGGER turns a trigger into a plain one, which `session_replication_role`
//! can disable. gundb's triggers must always fire, so the hook sets them back to ENABLE ALWAYS. The tables of streams
//! and views must stay logged. A view's table must also keep the columns and the key that maintenance requires, and
//! must not hide rows from its owner, or appends would fail. If a user adds a column to a stream's table, a notice says
//! that its values stay at this site.
//!
//! **SET SCHEMA.** No table may move into gundb's schema.
//!
//! **COMMIT PREPARED.** No callback runs there, so the hook tells the worker what the prepared transaction has changed.
//!
//! **COPY into gundb's own tables**, as during a restore. The hook invalidates the state derived from them.
//!
//! **DDL of clients** is [recorded](record) at the author of a schema, and refused at its followers.
//!
//! The hook calls the next one without a Rust guard in between, so that errors keep all their fields.
//!
//! Unsafe: the hook and parse nodes.

use crate::admin::object_access;
use crate::catalog;
use crate::error::{Error, Result, state};
use crate::migration::record;
use crate::pg::boundary::{self, try_pg};
use crate::pg::executor::elements;
use crate::pg::parser::{self, Statement};
use crate::replication::session;
use crate::state::deferred::DeferredWork;
use crate::state::{shared, stream, transaction};
use crate::tracking::migrations::ddl;
use pgrx::pg_sys::{self, Oid};
use std::ffi::CStr;

unsafe extern "C-unwind" {
    fn standard_ProcessUtility(
        statement: *mut pg_sys::PlannedStmt,
        text: *const core::ffi::c_char,
        read_only_tree: bool,
        context: pg_sys::ProcessUtilityContext::Type,
        params: pg_sys::ParamListInfo,
        environment: *mut pg_sys::QueryEnvironment,
        destination: *mut pg_sys::DestReceiver,
        completion: *mut pg_sys::QueryCompletion,
    );
}

static mut PREVIOUS: pg_sys::ProcessUtility_hook_type = None;

/// Installs the hook.
pub fn register() {
    // SAFETY: called from _PG_init.
    unsafe {
        PREVIOUS = pg_sys::ProcessUtility_hook;
        pg_sys::ProcessUtility_hook = Some(process_utility);
    }
}

unsafe extern "C-unwind" fn process_utility(
    statement: *mut pg_sys::PlannedStmt,
    text: *const core::ffi::c_char,
    read_only_tree: bool,
    context: pg_sys::ProcessUtilityContext::Type,
    params: pg_sys::ParamListInfo,
    environment: *mut pg_sys::QueryEnvironment,
    destination: *mut pg_sys::DestReceiver,
    completion: *mut pg_sys::QueryCompletion,
) {
    // SAFETY: nodes made by the parser; an error unwinds a frame that has nothing to drop. Each of these statements
    // ends a transaction, successfully or not, and that end allows workers that were held off to restart.
    unsafe {
        let node = (*statement).utilityStmt;
        object_access::note_statement(drops(node, pg_sys::ObjectType::OBJECT_TRIGGER));
        if !node.is_null() && needs_sessions_gone((*node).type_) {
            boundary::entry(|| stop_worker(node));
        }
        if updates_gundb(node) {
            boundary::entry(stop_own_worker);
        }
        if commits_prepared(node) {
            boundary::entry(transaction::commit_prepared);
        }
        if discards_all(node) {
            boundary::entry(session::client_left);
        }
        if drops(node, pg_sys::ObjectType::OBJECT_VIEW) {
            boundary::entry(|| refuse_drop_view(node));
        }
        let parsed = Statement::new(node);
        let source = || {
            let text = if text.is_null() { "" } else { CStr::from_ptr(text).to_str().unwrap_or_default() };
            parser::cut(text, (*statement).stmt_location, (*statement).stmt_len)
        };
        let recording = boundary::entry(|| record::before(parsed, source, context));
        let tracked =
            boundary::entry(|| ddl::before(node, context == pg_sys::ProcessUtilityContext::PROCESS_UTILITY_SUBCOMMAND));
        let recording = recording.map(|recording| boundary::entry(|| Ok(recording.starting_now())));
        match PREVIOUS {
            Some(previous) => {
                previous(statement, text, read_only_tree, context, params, environment, destination, completion)
            }
            None => standard_ProcessUtility(
                statement,
                text,
                read_only_tree,
                context,
                params,
                environment,
                destination,
                completion,
            ),
        }
        if let Some(recording) = recording {
            boundary::entry(|| record::after(recording, parsed, source()));
        }
        if let Some(tracked) = tracked {
            boundary::entry(|| ddl::after(tracked));
        }
        if !node.is_null() {
            match (*node).type_ {
                pg_sys::NodeTag::T_AlterTableStmt | pg_sys::NodeTag::T_RenameStmt => boundary::entry(|| altered(node)),
                pg_sys::NodeTag::T_AlterObjectSchemaStmt => boundary::entry(|| moved(node)),
                pg_sys::NodeTag::T_RuleStmt => boundary::entry(|| ruled(node)),
                pg_sys::NodeTag::T_CopyStmt => boundary::entry(|| loaded(node)),
                _ => {}
            }
        }
    }
}

/// Checks a table after ALTER TABLE: it must still have everything that gundb needs, and its triggers must always fire.
unsafe fn altered(node: *const pg_sys::Node) -> Result<()> {
    // SAFETY: a statement that has just run.
    let (relation, enables, disables_one, reshapes, forces) = unsafe {
        if (*node).type_ == pg_sys::NodeTag::T_RenameStmt {
            let rename = &*node.cast::<pg_sys::RenameStmt>();
            if rename.renameType != pg_sys::ObjectType::OBJECT_COLUMN {
                return Ok(());
            }
            (rename.relation, false, false, true, false)
        } else {
            let alter = &*node.cast::<pg_sys::AlterTableStmt>();
            let forces = any(alter, &[pg_sys::AlterTableType::AT_ForceRowSecurity]);
            let disables_one = any(alter, &[pg_sys::AlterTableType::AT_DisableTrig]);
            (alter.relation, any(alter, &ENABLES_TRIGGERS), disables_one, any(alter, &RESHAPES), forces)
        }
    };
    // SAFETY: as above.
    let Some(table) = (unsafe { parser::relation(relation)? }) else { return Ok(()) };
    if catalog::find_extension()?.is_none() {
        return Ok(());
    }
    if disables_one {
        catalog::refuse_if_not_tracking(table)?;
    }
    if enables {
        catalog::repair_triggers(Some(table))?;
    }
    // SAFETY: a catalog cache lookup.
    let is_unlogged = unsafe { pg_sys::get_rel_persistence(table) } as u8 == pg_sys::RELPERSISTENCE_UNLOGGED;
    if is_unlogged && catalog::is_stream_table(table)? {
        return Err(Error::new(state::IMMUTABLE, "cannot make a stream's table unlogged")
            .detail("The events would be lost in a crash.")
            .into());
    }
    if is_unlogged && is_view(table)? {
        return Err(Error::new(state::IMMUTABLE, "cannot make a view's table unlogged")
            .detail("The rows would be lost in a crash, and would not be written again.")
            .into());
    }
    if forces && is_view(table)? {
        return Err(Error::new(state::IMMUTABLE, "cannot apply row-level security to the owner of a view")
            .detail("gundb writes the view as its owner, and must see every row.")
            .hint("Omit FORCE: policies then apply to everybody but the owner. Let nobody read the view as its owner.")
            .into());
    }
    // SAFETY: as above.
    unsafe { tell_of_columns(node, table)? };
    if reshapes { crate::view::refuse_unfit(table) } else { Ok(()) }
}

/// Issues a notice for each column added to a stream's table, since its values stay at this site.
unsafe fn tell_of_columns(node: *const pg_sys::Node, table: Oid) -> Result<()> {
    // SAFETY: a statement that has just run; names are NUL-terminated.
    let added: Vec<String> = unsafe {
        if (*node).type_ != pg_sys::NodeTag::T_AlterTableStmt {
            return Ok(());
        }
        elements((*node.cast::<pg_sys::AlterTableStmt>()).cmds)
            .map(|command| &*command.cast::<pg_sys::AlterTableCmd>())
            .filter(|command| command.subtype == pg_sys::AlterTableType::AT_AddColumn)
            .filter_map(|command| command.def.cast::<pg_sys::ColumnDef>().as_ref())
            .map(|column| CStr::from_ptr(column.colname).to_string_lossy().into_owned())
            .collect()
    };
    if added.is_empty() || !catalog::is_stream_table(table)? {
        return Ok(());
    }
    let stream = stream::name_of_table(table)?.unwrap_or_default();
    for column in added {
        boundary::notice_with_hint(
            format!("column \"{column}\" of stream \"{stream}\" is local: its values are not sent to peers"),
            "To send its values to peers, write them into the column \"data\" instead.",
        )?;
    }
    Ok(())
}

/// Refuses to move a table into gundb's schema.
unsafe fn moved(node: *const pg_sys::Node) -> Result<()> {
    use pg_sys::ObjectType::*;
    // SAFETY: a statement that has just run; names are NUL-terminated.
    let (name, is_ours) = unsafe {
        let moved = &*node.cast::<pg_sys::AlterObjectSchemaStmt>();
        let is_relation = [OBJECT_TABLE, OBJECT_VIEW, OBJECT_MATVIEW, OBJECT_FOREIGN_TABLE, OBJECT_SEQUENCE]
            .contains(&moved.objectType);
        let Some(relation) = moved.relation.as_ref().filter(|_| is_relation) else { return Ok(()) };
        let name = CStr::from_ptr(relation.relname).to_string_lossy().into_owned();
        (name, CStr::from_ptr(moved.newschema) == c"gundb")
    };
    if !is_ours || catalog::find_extension()?.is_none() {
        return Ok(());
    }
    Err(Error::new(b"42939", format!("cannot move \"{name}\" into schema \"gundb\""))
        .detail("The schema is reserved for the extension's own tables.")
        .hint("Choose another schema.")
        .into())
}

fn is_view(table: Oid) -> Result<bool> {
    Ok(catalog::Feature::Views.is_installed() && catalog::view_of_table(table)?.is_some())
}

/// Makes the worker check peers and deferred work again after a restore has loaded gundb's tables, which were empty at
/// its last check.
unsafe fn loaded(node: *const pg_sys::Node) -> Result<()> {
    // SAFETY: a statement that has just run; a schema's name is NUL-terminated.
    let is_ours = unsafe {
        let copy = &*node.cast::<pg_sys::CopyStmt>();
        let schema = copy.relation.as_ref().map_or(core::ptr::null_mut(), |table| table.schemaname);
        copy.is_from && !schema.is_null() && CStr::from_ptr(schema) == c"gundb"
    };
    if !is_ours || catalog::find_extension()?.is_none() {
        return Ok(());
    }
    catalog::delete_place()?;
    let database = shared::database()?;
    for what in DeferredWork::ALL {
        transaction::defer_work(database, what);
    }
    transaction::with(|t| t.peers_changed = true);
    Ok(())
}

/// Returns whether a statement is DISCARD ALL.
unsafe fn discards_all(node: *const pg_sys::Node) -> bool {
    // SAFETY: a node of the parser's making, or null.
    unsafe {
        !node.is_null()
            && (*node).type_ == pg_sys::NodeTag::T_DiscardStmt
            && (*node.cast::<pg_sys::DiscardStmt>()).target == pg_sys::DiscardMode::DISCARD_ALL
    }
}

/// Returns whether a statement drops objects of this kind.
unsafe fn drops(node: *const pg_sys::Node, kind: pg_sys::ObjectType::Type) -> bool {
    // SAFETY: a node of the parser's making, or null.
    unsafe {
        !node.is_null()
            && (*node).type_ == pg_sys::NodeTag::T_DropStmt
            && (*node.cast::<pg_sys::DropStmt>()).removeType == kind
    }
}

/// Returns whether a statement is a COMMIT PREPARED.
unsafe fn commits_prepared(node: *const pg_sys::Node) -> bool {
    // SAFETY: a node of the parser's making, or null.
    unsafe {
        !node.is_null()
            && (*node).type_ == pg_sys::NodeTag::T_TransactionStmt
            && (*node.cast::<pg_sys::TransactionStmt>()).kind == pg_sys::TransactionStmtKind::TRANS_STMT_COMMIT_PREPARED
    }
}

/// Refuses DROP VIEW for a view of gundb. PostgreSQL would advise DROP TABLE, which is refused in turn.
unsafe fn refuse_drop_view(node: *const pg_sys::Node) -> Result<()> {
    // SAFETY: a DROP VIEW, whose objects are lists of names.
    for names in unsafe { elements((*node.cast::<pg_sys::DropStmt>()).objects) } {
        // SAFETY: as above.
        let found = unsafe { parser::relation(try_pg(|| pg_sys::makeRangeVarFromNameList(names.cast()))?)? };
        if let Some(table) = found
            && catalog::find_extension()?.is_some()
            && is_view(table)?
        {
            let label = catalog::quoted_table(table)?;
            return Err(Error::new(
                state::WRONG_OBJECT,
                format!("cannot drop {label} by DROP VIEW, since it is a gundb view"),
            )
            .hint(format!("SELECT gundb.drop_view({});", catalog::quote_literal(&label)))
            .into());
        }
    }
    Ok(())
}

/// Refuses a rule on a view's table, because it would silently replace the writes of maintenance.
unsafe fn ruled(node: *const pg_sys::Node) -> Result<()> {
    // SAFETY: a statement that has just run.
    let Some(table) = (unsafe { parser::relation((*node.cast::<pg_sys::RuleStmt>()).relation)? }) else {
        return Ok(());
    };
    if catalog::find_extension()?.is_none() || !is_view(table)? {
        return Ok(());
    }
    let label = catalog::table_label(table)?;
    Err(Error::new(state::IMMUTABLE, format!("cannot create a rule on view {label}"))
        .detail("A rule would replace what gundb writes to the view.")
        .hint("Use an AFTER trigger, or an ordinary VIEW over the table.")
        .into())
}

/// Commands that turn triggers into plain ones, or disable them all.
const ENABLES_TRIGGERS: [pg_sys::AlterTableType::Type; 6] = [
    pg_sys::AlterTableType::AT_DisableTrigAll,
    pg_sys::AlterTableType::AT_DisableTrigUser,
    pg_sys::AlterTableType::AT_EnableTrig,
    pg_sys::AlterTableType::AT_EnableTrigAll,
    pg_sys::AlterTableType::AT_EnableTrigUser,
    pg_sys::AlterTableType::AT_EnableReplicaTrig,
];

/// Commands that can remove a column or the key. Adding the key is not among them, so restoring a view works.
const RESHAPES: [pg_sys::AlterTableType::Type; 3] = [
    pg_sys::AlterTableType::AT_DropColumn,
    pg_sys::AlterTableType::AT_DropConstraint,
    pg_sys::AlterTableType::AT_AlterColumnType,
];

/// Returns whether a statement has one of these commands.
unsafe fn any(alter: &pg_sys::AlterTableStmt, kinds: &[pg_sys::AlterTableType::Type]) -> bool {
    // SAFETY: the statement's list of commands.
    unsafe { elements(alter.cmds).any(|command| kinds.contains(&(*command.cast::<pg_sys::AlterTableCmd>()).subtype)) }
}

fn needs_sessions_gone(tag: pg_sys::NodeTag) -> bool {
    use pg_sys::NodeTag::*;
    matches!(tag, T_DropdbStmt | T_CreatedbStmt | T_AlterDatabaseStmt | T_RenameStmt)
}

/// Stops the worker of the database that the statement affects.
unsafe fn stop_worker(node: *const pg_sys::Node) -> Result<()> {
    use pg_sys::NodeTag::*;
    let name = unsafe {
        match (*node).type_ {
            T_DropdbStmt => (*node.cast::<pg_sys::DropdbStmt>()).dbname,
            T_CreatedbStmt => {
                let template = option((*node.cast::<pg_sys::CreatedbStmt>()).options, c"template");
                if template.is_null() { c"template1".as_ptr().cast_mut() } else { template }
            }
            T_AlterDatabaseStmt => {
                let alter = &*node.cast::<pg_sys::AlterDatabaseStmt>();
                if option(alter.options, c"tablespace").is_null() { core::ptr::null_mut() } else { alter.dbname }
            }
            T_RenameStmt => {
                let rename = &*node.cast::<pg_sys::RenameStmt>();
                if rename.renameType == pg_sys::ObjectType::OBJECT_DATABASE {
                    rename.subname
                } else {
                    core::ptr::null_mut()
                }
            }
            _ => core::ptr::null_mut(),
        }
    };
    if name.is_null() {
        return Ok(());
    }
    // SAFETY: a NUL-terminated name.
    let database = unsafe { pg_sys::get_database_oid(name, true) };
    if database != Oid::INVALID && catalog::may_need_alone(database)? {
        hold_off(database);
    }
    Ok(())
}

/// Returns whether a statement is ALTER EXTENSION gundb UPDATE.
unsafe fn updates_gundb(node: *const pg_sys::Node) -> bool {
    // SAFETY: null or a node of the parser, with a NUL-terminated name.
    unsafe {
        !node.is_null()
            && (*node).type_ == pg_sys::NodeTag::T_AlterExtensionStmt
            && CStr::from_ptr((*node.cast::<pg_sys::AlterExtensionStmt>()).extname) == c"gundb"
    }
}

/// Stops the worker of this database, unless the caller may not update the extension.
fn stop_own_worker() -> Result<()> {
    // SAFETY: a catalog cache lookup, and a variable that is set since the backend connected.
    if let Some(database) = unsafe { pg_sys::superuser().then_some(pg_sys::MyDatabaseId) } {
        hold_off(database);
    }
    Ok(())
}

/// Stops the worker of a database until this transaction ends.
fn hold_off(database: Oid) {
    if shared::hold_off(database) {
        transaction::with(|t| t.held_off.push(database));
    }
}

/// Returns the text of a statement's option, or null.
unsafe fn option(options: *const pg_sys::List, name: &CStr) -> *mut core::ffi::c_char {
    unsafe {
        for element in elements(options) {
            let element = element.cast::<pg_sys::DefElem>();
            if CStr::from_ptr((*element).defname) == name && !(*element).arg.is_null() {
                return pg_sys::defGetString(element);
            }
        }
        core::ptr::null_mut()
    }
}

//! Streams: their tables, locks, privileges and triggers.

use crate::catalog::extension;
use crate::catalog::query::Query;
use crate::error::{Error, Result, state};
use crate::pg::boundary::try_pg;
use crate::pg::relation;
use crate::pg::scan::Visibility;
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::StreamId;
use gundb_core::stream_name::SYSTEM_STREAM;
use pgrx::pg_sys::{self, Oid};
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use uuid::Uuid;

#[derive(Clone)]
pub struct StreamTable {
    pub name: String,
    pub stream: StreamId,
    pub table: Oid,
}

/// Returns all streams that have a table here, by name.
pub fn streams() -> Result<Vec<StreamTable>> {
    Query::caller(Mode::Read).rows("SELECT name, relid FROM gundb.stream_table ORDER BY name", &[], |row| {
        let name = row.text(1)?;
        Some(StreamTable { stream: StreamId::of_name(&name), name, table: row.oid(2)? })
    })
}

/// All streams that have a table here, by name.
pub struct CurrentStreams {
    all: Vec<StreamTable>,
    /// Positions in `all`.
    by_id: BTreeMap<StreamId, usize>,
    with_row_security: Vec<StreamTable>,
}

impl CurrentStreams {
    fn of(all: Vec<StreamTable>) -> CurrentStreams {
        let by_id = all.iter().enumerate().map(|(at, table)| (table.stream, at)).collect();
        let with_row_security = all.iter().filter(|it| relation::has_row_security(it.table)).cloned().collect();
        CurrentStreams { all, by_id, with_row_security }
    }

    pub fn by_id(&self, stream: StreamId) -> Option<&StreamTable> {
        self.all.get(*self.by_id.get(&stream)?)
    }

    /// Returns the streams whose tables have row security enabled.
    pub fn with_row_security(&self) -> &[StreamTable] {
        &self.with_row_security
    }
}

impl core::ops::Deref for CurrentStreams {
    type Target = [StreamTable];

    fn deref(&self) -> &[StreamTable] {
        &self.all
    }
}

thread_local! {
    /// Result of [`current_streams`], with the value of `CHANGES` before it was read.
    static CURRENT: RefCell<Option<(u64, Rc<CurrentStreams>)>> = const { RefCell::new(None) };
    /// The value of `CHANGES` before [`is_being_restored`] last found no restore.
    static WHOLE_AT: Cell<Option<u64>> = const { Cell::new(None) };
    /// Number of changes of any table.
    static CHANGES: Cell<u64> = const { Cell::new(0) };
}

/// Like [`streams`], but as of now, and cached: the query reads all triggers of the database.
pub fn current_streams() -> Result<Rc<CurrentStreams>> {
    if has_all_invalidations()?
        && let Some((changes, cached)) = CURRENT.with_borrow(Clone::clone)
        && changes == CHANGES.get()
    {
        return Ok(cached);
    }
    let changes = CHANGES.get();
    let all = Rc::new(CurrentStreams::of(spi::with_latest_snapshot(streams)?));
    CURRENT.set(Some((changes, all.clone())));
    Ok(all)
}

/// Returns whether a stream's table lacks its stamp trigger, which means that a restore is in progress. A restore
/// creates the tables first, then loads the data and creates the triggers last, this one after all others.
pub fn is_being_restored() -> Result<bool> {
    if has_all_invalidations()? && WHOLE_AT.get() == Some(CHANGES.get()) {
        return Ok(false);
    }
    let changes = CHANGES.get();
    let statement = "SELECT inhrelid FROM pg_catalog.pg_inherits WHERE inhparent = 'gundb.event'::pg_catalog.regclass
                     EXCEPT SELECT relid FROM gundb.stream_table";
    let is_whole = !Query::caller(Mode::Latest).exists(statement, &[])?;
    WHOLE_AT.set(is_whole.then_some(changes));
    Ok(!is_whole)
}

/// Returns whether pg_restore is connected, and this process is not among its own. With several jobs, it may complete
/// all streams before it loads the extension's tables.
pub fn is_beside_pg_restore() -> Result<bool> {
    let statement = "SELECT FROM pg_catalog.pg_stat_activity
                      WHERE datname = current_database() AND application_name = 'pg_restore'
                        AND current_setting('application_name') <> 'pg_restore'";
    Query::caller(Mode::Read).exists(statement, &[])
}

/// Invalidates the caches of [`current_streams`] and [`is_being_restored`].
pub fn clear_stream_cache() {
    CHANGES.set(CHANGES.get() + 1);
}

/// Processes cache invalidations. Returns false if that of a new stream may be outstanding: a commit becomes visible
/// before it sends them, but keeps its lock on the parent table until then.
fn has_all_invalidations() -> Result<bool> {
    let (parent, mode) = (extension()?.event, pg_sys::ShareUpdateExclusiveLock as pg_sys::LOCKMODE);
    // SAFETY: the lock is never waited for, and released at once. A standby cannot take it.
    unsafe {
        let is_free = !pg_sys::RecoveryInProgress() && pg_sys::ConditionalLockRelationOid(parent, mode);
        if is_free {
            pg_sys::UnlockRelationOid(parent, mode);
            pg_sys::AcceptInvalidationMessages();
        }
        Ok(is_free)
    }
}

/// Prevents other sessions from changing the set of streams, until the end of the transaction.
pub fn lock_streams() -> Result<()> {
    lock(extension()?.event, pg_sys::ShareUpdateExclusiveLock)
}

/// Locks a table exclusively, until the end of the transaction.
pub fn lock_table(table: Oid) -> Result<()> {
    lock(table, pg_sys::AccessExclusiveLock)
}

/// Locks a table until the end of the transaction.
pub fn lock(relation: Oid, mode: u32) -> Result<()> {
    unsafe extern "C-unwind" {
        fn LockRelationOid(relation: Oid, mode: pg_sys::LOCKMODE);
    }
    // SAFETY: reads a flag.
    if unsafe { pg_sys::RecoveryInProgress() } {
        return Err(Error::new(state::READ_ONLY, "cannot change streams during recovery").into());
    }
    // SAFETY: an ordinary table lock.
    try_pg(|| unsafe { LockRelationOid(relation, mode as pg_sys::LOCKMODE) })
}

/// Runs `f` while a relation is locked. After an error, the end of the transaction releases the lock.
pub fn while_locked<T>(relation: Oid, mode: u32, f: impl FnOnce() -> Result<T>) -> Result<T> {
    unsafe extern "C-unwind" {
        fn UnlockRelationOid(relation: Oid, mode: pg_sys::LOCKMODE);
    }
    lock(relation, mode)?;
    let value = f()?;
    // SAFETY: releases the lock taken above.
    try_pg(|| unsafe { UnlockRelationOid(relation, mode as pg_sys::LOCKMODE) })?;
    Ok(value)
}

/// Returns the table of a stream, if there is one here. Most tables have their stream's name, so those are looked up
/// first.
pub fn stream_table(name: &str) -> Result<Option<Oid>> {
    const NAMED_LIKE_IT: &str = "SELECT t.relid FROM pg_catalog.pg_class c JOIN gundb.stream_table t ON t.relid = c.oid
          WHERE c.relname = $1::pg_catalog.name AND t.name = $1";
    const AMONG_ALL: &str = "SELECT relid FROM gundb.stream_table WHERE name = $1";
    let find = |statement| Query::caller(Mode::Read).value(statement, &[arg::text(name)], Row::oid);
    spi::with_latest_snapshot(|| match find(NAMED_LIKE_IT)? {
        None if !tables_naming(name)?.is_empty() => find(AMONG_ALL),
        found => Ok(found),
    })
}

/// Returns the tables whose stamp trigger names a stream, as of now. Among thousands of streams this is several times
/// cheaper than the view.
pub fn tables_naming(name: &str) -> Result<Vec<Oid>> {
    let statement = "SELECT tgrelid FROM pg_catalog.pg_trigger
          WHERE tgfoid = $2 AND tgargs = (SELECT pg_catalog.convert_to($1, 'UTF8') || pg_catalog.decode('00', 'hex'))";
    let args = [arg::text(name), arg::oid(extension()?.stamp_function)];
    Query::caller(Mode::Read).as_of_now().rows(statement, &args, |row| row.oid(1))
}

/// Returns the ids that a stream's table has more than once.
pub fn repeated_ids(table: Oid, label: &str, at: Visibility) -> Result<BTreeSet<Uuid>> {
    let statement = format!("SELECT id FROM ONLY {label} GROUP BY id HAVING count(*) > 1");
    let query = match at {
        Visibility::Latest => Query::table_owner(table, Mode::Read).as_of_now(),
        Visibility::Snapshot => Query::table_owner(table, Mode::Read),
    };
    query.collect(&statement, &[], |row| row.id(1))
}

/// Returns whether a table belongs to a stream.
pub fn is_stream_table(table: Oid) -> Result<bool> {
    Query::caller(Mode::Read).exists("SELECT 1 FROM gundb.stream_table WHERE relid = $1", &[arg::oid(table)])
}

/// A trigger that a stream requires.
pub struct Needed {
    /// Qualified name of the stream's table.
    pub label: String,
    /// Name of the stream.
    pub name: String,
    /// True if the trigger stamps events, false if it protects them from changes.
    pub stamps: bool,
}

/// Returns the stream that requires this trigger, because it is the table's only stamp or guard of its kind.
pub fn stream_of_trigger(trigger: Oid) -> Result<Option<Needed>> {
    let statement = "WITH needed AS (
                     SELECT t.*, t.tgfoid = pg_catalog.to_regproc('gundb.stamp') AS stamps
                       FROM pg_catalog.pg_trigger t
                      WHERE t.tgrelid = (SELECT o.tgrelid FROM pg_catalog.pg_trigger o WHERE o.oid = $1)
                        AND (t.tgfoid = pg_catalog.to_regproc('gundb.stamp') AND t.tgnargs = 1 AND t.tgtype = 7
                             OR t.tgfoid = pg_catalog.to_regproc('gundb.guard') AND t.tgtype IN (27, 34))
                 )
                 SELECT t.tgrelid::pg_catalog.regclass::text,
                        pg_catalog.convert_from(
                            pg_catalog.substr(s.tgargs, 1, pg_catalog.octet_length(s.tgargs) - 1), 'UTF8'),
                        t.stamps
                   FROM needed t JOIN needed s ON s.stamps
                  WHERE t.oid = $1
                    AND EXISTS (SELECT FROM pg_catalog.pg_inherits i WHERE i.inhrelid = t.tgrelid
                                   AND i.inhparent = 'gundb.event'::pg_catalog.regclass)
                    AND NOT EXISTS (
                            SELECT FROM needed other
                             WHERE other.stamps = t.stamps AND other.tgtype = t.tgtype AND other.oid <> t.oid)";
    let needed = |row: Row| Some(Needed { label: row.text(1)?, name: row.text(2)?, stamps: row.bool(3)? });
    Query::caller(Mode::Read).as_of_now().first(statement, &[arg::oid(trigger)], needed)
}

/// Sets gundb's triggers on one table or all tables to ENABLE ALWAYS again. `pg_restore --disable-triggers`, for
/// example, leaves them as plain triggers. Disabled triggers are left alone, because a restore may be in progress.
/// Those that track a table are enabled too: a program that disables all triggers must not leave a gap in a history.
pub fn repair_triggers(table: Option<Oid>) -> Result<()> {
    let statement = "SELECT t.tgrelid::pg_catalog.regclass::text, pg_catalog.quote_ident(t.tgname)
               FROM pg_catalog.pg_trigger t
               JOIN pg_catalog.pg_proc p ON p.oid = t.tgfoid AND p.pronamespace = pg_catalog.to_regnamespace('gundb')
              WHERE t.tgrelid = coalesce($1, t.tgrelid) AND NOT t.tgisinternal
                AND (t.tgenabled IN ('O', 'R') OR t.tgenabled = 'D' AND p.proname = 'track')
                AND p.proname IN ('stamp', 'guard', 'maintain', 'guard_view', 'track', 'guard_tracked')";
    let found = Query::caller(Mode::Write)
        .rows(statement, &[arg::oid_or_null(table)], |row| Some((row.text(1)?, row.text(2)?)))?;
    for (table, trigger) in found {
        Query::caller(Mode::Write).run_once(&format!("ALTER TABLE {table} ENABLE ALWAYS TRIGGER {trigger}"))?;
    }
    Ok(())
}

/// Returns the stream's table if gundb finds events by this index: the primary key, or the one on id.
///
/// It reads only PostgreSQL's catalogs, since DROP EXTENSION may already have dropped gundb's views.
pub fn table_found_by(index: Oid) -> Result<Option<String>> {
    let parent = extension()?.event;
    let statement = "SELECT i.indrelid::pg_catalog.regclass::text
                   FROM pg_catalog.pg_index i
                   JOIN pg_catalog.pg_inherits h ON h.inhrelid = i.indrelid AND h.inhparent = $2
                   JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attname = 'id'
                  WHERE i.indexrelid = $1
                    AND (i.indisprimary OR i.indisunique AND i.indkey[0] = a.attnum AND i.indexprs IS NOT NULL)";
    Query::caller(Mode::Read).as_of_now().value(statement, &[arg::oid(index), arg::oid(parent)], Row::text)
}

/// Returns whether the caller owns a table, directly or as a member of the owning role.
pub fn may_own(table: Oid) -> Result<bool> {
    let statement = "SELECT pg_catalog.pg_has_role(relowner, 'USAGE') FROM pg_catalog.pg_class WHERE oid = $1";
    let args = [arg::oid(table)];
    // The statement's snapshot lacks a table that the worker, or the statement itself, has just created.
    match Query::caller(Mode::Read).value(statement, &args, Row::bool)? {
        Some(answer) => Ok(answer),
        None => Query::caller(Mode::Read).as_of_now().is_true(statement, &args),
    }
}

/// Returns whether the caller may run statements that require a database without sessions. The owner may, and for a
/// template also everybody who may create databases.
pub fn may_need_alone(database: Oid) -> Result<bool> {
    let statement = "SELECT pg_catalog.pg_has_role(d.datdba, 'USAGE') OR d.datistemplate AND r.rolcreatedb
                   FROM pg_catalog.pg_database d, pg_catalog.pg_roles r WHERE d.oid = $1 AND r.rolname = current_user";
    Query::caller(Mode::Read).as_of_now().is_true(statement, &[arg::oid(database)])
}

/// Returns whether the caller has a privilege on a table.
pub fn has_privilege(table: Oid, privilege: &str) -> Result<bool> {
    Query::caller(Mode::Read)
        .is_true("SELECT pg_catalog.has_table_privilege($1, $2)", &[arg::oid(table), arg::text(privilege)])
}

/// Returns whether row security applies to the caller's reads of a table.
pub fn has_row_security(table: Oid) -> Result<bool> {
    let statement = "SELECT pg_catalog.row_security_active($1)";
    Ok(Query::caller(Mode::Read).value(statement, &[arg::oid(table)], Row::bool)?.unwrap_or(true))
}

/// Locks all appenders out of all streams until the end of the transaction. Returns the streams. The system stream is
/// locked last, because an appender that holds another stream may still have to read definitions.
pub fn lock_all_streams() -> Result<Vec<StreamTable>> {
    lock_streams()?;
    let mut streams = spi::with_latest_snapshot(streams)?;
    streams.sort_by_key(|stream| stream.name == SYSTEM_STREAM);
    for stream in &streams {
        lock_table(stream.table)?;
    }
    Ok(streams)
}

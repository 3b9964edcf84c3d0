//! Lock waits with a deadline. If a table cannot be locked for reading in time, the result names the holder of the
//! lock.
//!
//! Must hold: the holder is looked up as the caller, so that PostgreSQL decides what the caller may see of other
//! sessions.
//!
//! Unsafe: locks.

use crate::catalog;
use crate::catalog::query::Query;
use crate::error::{Error, Failure, Result, internal, state};
use crate::pg::boundary::try_pg;
use crate::pg::guc::GucGuard;
use crate::pg::relation;
use crate::pg::spi::{Mode, Row, arg};
use crate::pg::subtransaction::attempt;
use pgrx::pg_sys::{self, Datum, Oid};
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::ffi::CString;

const FOR_READING: pg_sys::LOCKMODE = pg_sys::AccessShareLock as pg_sys::LOCKMODE;

/// Total time that the monitoring functions of a statement may wait for locks, from the beginning of the statement.
const STATEMENT_WAIT_MS: i64 = 100;

/// Maximum wait of a peer's session for a table, in milliseconds. After that, the peer is told who holds the lock.
pub const SESSION_WAIT_MS: i64 = 5_000;

/// Time until which to wait for locks, in microseconds since 2000.
#[derive(Clone, Copy)]
pub struct Deadline(i64);

impl Deadline {
    /// Returns the deadline for monitoring functions. All those of a statement share it, so the statement answers soon.
    pub fn of_statement() -> Deadline {
        // SAFETY: reads a variable of this process.
        Deadline(unsafe { pg_sys::GetCurrentStatementStartTimestamp() } + STATEMENT_WAIT_MS * 1_000)
    }

    /// Returns a deadline this many milliseconds from now.
    pub fn after_ms(ms: i64) -> Deadline {
        // SAFETY: reads the clock.
        Deadline(unsafe { pg_sys::GetCurrentTimestamp() } + ms * 1_000)
    }

    fn left_ms(self) -> i64 {
        // SAFETY: reads the clock.
        (self.0 - unsafe { pg_sys::GetCurrentTimestamp() }) / 1_000
    }
}

/// Parts of a table to be read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Parts {
    /// The table and its primary key, which suffice for the heads of lanes.
    Heads,
    /// Everything that a query or a size calculation opens: all indexes and the TOAST table.
    All,
}

/// The relation that could not be locked for reading in time.
#[derive(Clone, Copy, Debug)]
pub struct Blocked(Oid);

/// Read locks, released on drop. Those that had to be waited for are held until the end of the transaction.
pub struct Readable(Vec<Oid>);

impl Drop for Readable {
    fn drop(&mut self) {
        for relation in self.0.drain(..) {
            // SAFETY: the lock was taken under the same resource owner.
            unsafe { pg_sys::UnlockRelationOid(relation, FOR_READING) };
        }
    }
}

/// Locks a table for reading, so that later reads do not wait. Returns the blocked relation if the deadline expires.
pub fn for_reading(table: Oid, parts: Parts, deadline: Deadline) -> Result<core::result::Result<Readable, Blocked>> {
    let mut locked = Readable(Vec::new());
    let mut tables = vec![table];
    while let Some(table) = tables.pop() {
        if !lock(table, deadline, &mut locked)? {
            return Ok(Err(Blocked(table)));
        }
        for index in opened_with(table, parts, &mut tables)? {
            if !lock(index, deadline, &mut locked)? {
                return Ok(Err(Blocked(index)));
            }
        }
    }
    Ok(Ok(locked))
}

/// Returns the indexes that are opened with a locked table, and adds its TOAST table to `tables`.
fn opened_with(table: Oid, parts: Parts, tables: &mut Vec<Oid>) -> Result<Vec<Oid>> {
    // SAFETY: the relation is locked, and open while it is read. The list is PostgreSQL's copy.
    unsafe {
        let relation = pg_sys::try_relation_open(table, pg_sys::NoLock as pg_sys::LOCKMODE);
        if relation.is_null() {
            return Ok(Vec::new());
        }
        let indexes = match parts {
            Parts::Heads => relation::primary_key(relation).map(|index| vec![index]),
            Parts::All => {
                let out_of_line = (*(*relation).rd_rel).reltoastrelid;
                tables.extend((out_of_line != Oid::INVALID).then_some(out_of_line));
                let list = pg_sys::RelationGetIndexList(relation);
                let count = if list.is_null() { 0 } else { (*list).length as usize };
                let indexes = (0..count).map(|i| (*(*list).elements.add(i)).oid_value).collect();
                pg_sys::list_free(list);
                Ok(indexes)
            }
        };
        pg_sys::relation_close(relation, pg_sys::NoLock as pg_sys::LOCKMODE);
        indexes
    }
}

fn lock(relation: Oid, deadline: Deadline, locked: &mut Readable) -> Result<bool> {
    unsafe extern "C-unwind" {
        // Unguarded binding, so that `try_pg` receives the complete error.
        fn LockRelationOid(relation: Oid, mode: pg_sys::LOCKMODE);
    }
    // SAFETY: an ordinary lock.
    if unsafe { pg_sys::ConditionalLockRelationOid(relation, FOR_READING) } {
        locked.0.push(relation);
        return Ok(true);
    }
    let left_ms = deadline.left_ms();
    if left_ms <= 0 {
        return Ok(false);
    }
    let limit = CString::new(format!("{left_ms}ms")).map_err(|_| internal("a number contained a NUL byte"))?;
    let waited = attempt(|| {
        let _limited = GucGuard::new(c"lock_timeout", &limit);
        // SAFETY: an ordinary lock.
        try_pg(|| unsafe { LockRelationOid(relation, FOR_READING) })
    })?;
    match waited {
        Ok(()) => Ok(true),
        Err(failure) if is_of_a_lock(&failure) => {
            failure.free();
            Ok(false)
        }
        Err(failure) => Err(failure),
    }
}

/// Returns whether an error is a lock timeout or a deadlock.
fn is_of_a_lock(failure: &Failure) -> bool {
    let sqlstate = failure.sqlstate();
    sqlstate.as_bytes() == state::LOCK_NOT_AVAILABLE || sqlstate == "40P01"
}

/// The holder of a lock that prevents reading a relation.
#[derive(Clone, Default)]
struct Holder {
    /// Predicate of a message, as in "is locked by pid 42".
    by: String,
    /// Beginning and statement of the holder's transaction, as far as the caller may see them.
    doing: Option<String>,
    pid: Option<i32>,
}

/// Lock holders by relation, as one role saw them in one statement. The cache helps if a transaction locks many tables.
#[derive(Default)]
struct Seen {
    statement: i64,
    role: Oid,
    holders: HashMap<u32, Holder>,
}

thread_local! {
    static SEEN: RefCell<Seen> = RefCell::new(Seen::default());
    static NAMED_HOLDER: Cell<Option<i32>> = const { Cell::new(None) };
}

/// Returns the pid that a message about a lock has last named, and forgets it. Such messages reach a health check
/// through SQL, as text.
pub fn take_named_holder() -> Option<i32> {
    NAMED_HOLDER.take()
}

impl Blocked {
    /// Returns a line that names the lock's holder. `what` is the object to be read, as in `stream "orders"`.
    pub fn told(self, what: &str) -> Result<String> {
        let holder = self.holder()?;
        let doing = holder.doing.map_or_else(String::new, |doing| format!("; {doing}"));
        Ok(format!("{what} {}{doing}", holder.by))
    }

    /// Returns an error that names the lock's holder.
    pub fn error(self, what: &str) -> Result<Error> {
        let holder = self.holder()?;
        let error = Error::new(state::LOCK_NOT_AVAILABLE, format!("cannot read {what}: it {}", holder.by));
        let error = match holder.doing {
            Some(doing) => error.detail(format!("{}.", capitalized(&doing))),
            None => error,
        };
        Ok(match holder.pid {
            Some(pid) => {
                error.hint(format!("Wait until that transaction ends, or end it: SELECT pg_terminate_backend({pid});"))
            }
            None => error.hint("Wait until that transaction ends."),
        })
    }

    /// Returns an error for another site, without the statement that runs here.
    pub fn error_for_peer(self, what: &str) -> Result<Error> {
        Ok(Error::new(state::LOCK_NOT_AVAILABLE, format!("cannot read {what}: it {}", self.holder()?.by)))
    }

    fn holder(self) -> Result<Holder> {
        self.find_holder().inspect(|holder| NAMED_HOLDER.set(holder.pid.or(NAMED_HOLDER.get())))
    }

    fn find_holder(self) -> Result<Holder> {
        // SAFETY: read variables of this process.
        let (statement, role) = unsafe { (pg_sys::GetCurrentStatementStartTimestamp(), pg_sys::GetUserId()) };
        let relation = self.0.to_u32();
        let known = SEEN.with_borrow(|seen| {
            let is_fresh = (seen.statement, seen.role) == (statement, role);
            is_fresh.then(|| seen.holders.get(&relation).cloned()).flatten()
        });
        if let Some(known) = known {
            return Ok(known);
        }
        let mut holders = holders()?;
        let found = holders.get(&relation).cloned();
        // The holder's transaction may have just ended.
        let found = found.unwrap_or_else(|| Holder { by: "was locked a moment ago".to_owned(), ..Holder::default() });
        holders.insert(relation, found.clone());
        SEEN.set(Seen { statement, role, holders });
        Ok(found)
    }
}

fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

/// Returns all lock holders that prevent reads in this database, by relation. The query reads no tables, which could be
/// locked.
fn holders() -> Result<HashMap<u32, Holder>> {
    const STATEMENT: &str = "
        SELECT DISTINCT ON (l.relation)
               l.relation, l.pid, l.granted, x.gid,
               CASE WHEN NOT l.granted THEN pg_catalog.array_to_string(pg_catalog.pg_blocking_pids(l.pid), ', ') END,
               pg_catalog.date_trunc('second', a.xact_start)::text, a.state = 'active',
               pg_catalog.left(pg_catalog.regexp_replace(a.query, '[[:space:]]+', ' ', 'g'), 200)
          FROM pg_catalog.pg_lock_status() l
          LEFT JOIN pg_catalog.pg_stat_get_activity(NULL) a ON a.pid = l.pid
          LEFT JOIN pg_catalog.pg_prepared_xact() x
                 ON l.pid IS NULL AND x.transaction::text = pg_catalog.split_part(l.virtualtransaction, '/', 2)
         WHERE l.locktype = 'relation' AND l.database = $1 AND l.mode = 'AccessExclusiveLock'
           AND l.pid IS DISTINCT FROM pg_catalog.pg_backend_pid()
         ORDER BY l.relation, l.granted DESC, l.waitstart";
    // SAFETY: set before any SQL runs.
    let database = arg::of(pg_sys::OIDOID, Some(Datum::from(unsafe { pg_sys::MyDatabaseId })));
    Query::caller(Mode::Read).collect(STATEMENT, &[database], |row| Some((row.oid(1)?.to_u32(), holder(row))))
}

fn holder(row: Row) -> Holder {
    let pid = row.int4(2);
    let by = match (pid, row.text(4)) {
        (Some(pid), _) if row.bool(3) == Some(false) => {
            let behind = row.text(5).unwrap_or_default();
            format!("will be locked by pid {pid}, which waits for pid {behind}")
        }
        (Some(pid), _) => format!("is locked by pid {pid}"),
        (None, Some(gid)) => format!("is locked by the prepared transaction \"{gid}\""),
        (None, None) => "is locked by a prepared transaction".to_owned(),
    };
    let doing = row.text(6).map(|since| {
        let does = if row.bool(7) == Some(true) { "it runs" } else { "it is idle after" };
        // A background worker has no statement.
        let statement = row.text(8).filter(|text| !text.is_empty()).map(|text| format!(", and {does}: {text}"));
        format!("the transaction began at {since}{}", statement.unwrap_or_default())
    });
    Holder { by, doing, pid }
}

/// Returns a stream's name for messages.
pub fn stream_label(table: &catalog::StreamTable) -> String {
    format!("stream \"{}\"", table.name)
}

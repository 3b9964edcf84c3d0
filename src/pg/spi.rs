//! Runs SQL from Rust, keeps PostgreSQL's errors intact, and acts as the extension's owner where that is needed.
//!
//! pgrx has an SPI of its own; this one exists because errors that pass through that one lose fields (see `boundary`),
//! and because plans are kept for the life of the backend here.

use crate::error::{Failure, Result, internal};
use crate::pg::boundary::try_pg;
use crate::pg::datum::{array, bytes_of, fixed, text_of, varlena};
use crate::pg::executor::own_statement;
use crate::pg::guc::{GucGuard, ReplicaRole};
use core::ffi::{c_char, c_int, c_long};
use gundb_core::{Chain, Clock, Hlc, Lane, Run, SiteId, StreamId};
use pgrx::pg_sys::{self, Datum, Oid};
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::ffi::CStr;
use uuid::Uuid;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn SPI_connect() -> c_int;
    fn SPI_finish() -> c_int;
    fn SPI_prepare_cursor(src: *const c_char, nargs: c_int, argtypes: *mut Oid, options: c_int) -> pg_sys::SPIPlanPtr;
    fn SPI_keepplan(plan: pg_sys::SPIPlanPtr) -> c_int;
    fn SPI_execute_plan(
        plan: pg_sys::SPIPlanPtr,
        values: *mut Datum,
        nulls: *const c_char,
        read_only: bool,
        tcount: c_long,
    ) -> c_int;
    fn SPI_execute_snapshot(
        plan: pg_sys::SPIPlanPtr,
        values: *mut Datum,
        nulls: *const c_char,
        snapshot: pg_sys::Snapshot,
        crosscheck_snapshot: pg_sys::Snapshot,
        read_only: bool,
        fire_triggers: bool,
        tcount: c_long,
    ) -> c_int;
    fn GetLatestSnapshot() -> pg_sys::Snapshot;
    fn SPI_execute(src: *const c_char, read_only: bool, tcount: c_long) -> c_int;
    fn SPI_cursor_open(
        name: *const c_char,
        plan: pg_sys::SPIPlanPtr,
        values: *mut Datum,
        nulls: *const c_char,
        read_only: bool,
    ) -> pg_sys::Portal;
    fn SPI_cursor_fetch(portal: pg_sys::Portal, forward: bool, count: c_long);
    fn SPI_cursor_close(portal: pg_sys::Portal);
}

/// An argument: its type and value.
#[derive(Clone, Copy)]
pub struct Arg {
    pub oid: Oid,
    pub value: Option<Datum>,
}

/// Constructors of arguments.
pub mod arg {
    use super::*;

    pub fn text(value: &str) -> Arg {
        Arg { oid: pg_sys::TEXTOID, value: Some(varlena(value.as_bytes())) }
    }
    pub fn text_or_null(value: Option<&str>) -> Arg {
        Arg { oid: pg_sys::TEXTOID, value: value.map(|value| varlena(value.as_bytes())) }
    }
    pub fn bytea(value: &[u8]) -> Arg {
        Arg { oid: pg_sys::BYTEAOID, value: Some(varlena(value)) }
    }
    pub fn int4(value: i32) -> Arg {
        Arg { oid: pg_sys::INT4OID, value: Some(Datum::from(value)) }
    }
    pub fn int8(value: i64) -> Arg {
        Arg { oid: pg_sys::INT8OID, value: Some(Datum::from(value)) }
    }
    pub fn oid(value: Oid) -> Arg {
        Arg { oid: pg_sys::OIDOID, value: Some(Datum::from(value)) }
    }
    pub fn oid_or_null(value: Option<Oid>) -> Arg {
        Arg { oid: pg_sys::OIDOID, value: value.map(Datum::from) }
    }
    pub fn bool(value: bool) -> Arg {
        Arg { oid: pg_sys::BOOLOID, value: Some(Datum::from(value)) }
    }
    pub fn uuid(value: &[u8; 16]) -> Arg {
        Arg { oid: pg_sys::UUIDOID, value: Some(fixed(value)) }
    }
    pub fn site(site: SiteId) -> Arg {
        uuid(site.0.as_bytes())
    }
    pub fn stream(stream: StreamId) -> Arg {
        uuid(stream.0.as_bytes())
    }
    pub fn of(oid: Oid, value: Option<Datum>) -> Arg {
        Arg { oid, value }
    }
    /// An array of elements of a type.
    pub fn array(element_type: Oid, elements: impl Iterator<Item = Option<Datum>>) -> Arg {
        array_of(element_type, &elements.collect::<Vec<_>>())
    }
    #[inline(never)]
    fn array_of(element_type: Oid, elements: &[Option<Datum>]) -> Arg {
        // SAFETY: asks a cache.
        let oid = unsafe { pg_sys::get_array_type(element_type) };
        Arg { oid, value: Some(super::array(elements, element_type)) }
    }
}

/// The snapshot that a statement uses, and whether it may write.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// Like a statement of the user's: with a fresh snapshot under READ COMMITTED.
    Write,
    /// Like `Write`, but sees everything committed by now even under REPEATABLE READ, for statements that must miss
    /// nothing.
    Latest,
    /// Through the active snapshot, without writing.
    Read,
}

/// Proof that SPI is connected, so that rows may be read.
pub struct Spi {
    /// True if the search path is gundb's own.
    is_pinned: bool,
}

/// Runs `f` with SPI connected, and with a search path that nobody can write to, so that no operator or function of a
/// user's can take the place of PostgreSQL's.
pub fn connect<T>(f: impl FnOnce(&Spi) -> Result<T>) -> Result<T> {
    let _pinned = pinned_path();
    connected(Spi { is_pinned: true }, f)
}

/// Runs `f` with SPI connected and the caller's search path, for statements that run the caller's code: triggers, row
/// security. Such statements must qualify every name and operator with its schema.
pub fn connect_as_caller<T>(f: impl FnOnce(&Spi) -> Result<T>) -> Result<T> {
    connected(Spi { is_pinned: false }, f)
}

fn connected<T>(spi: Spi, f: impl FnOnce(&Spi) -> Result<T>) -> Result<T> {
    // SAFETY: raw calls only.
    try_pg(|| unsafe { SPI_connect() })?;
    let value = f(&spi)?;
    try_pg(|| unsafe { SPI_finish() })?;
    Ok(value)
}

pub(super) const PINNED_PATH: &CStr = c"pg_catalog, pg_temp";

/// Pins the search path, unless it has the right value already. (It is not enough to remember that it was pinned: a
/// user's function that runs inside may have set another.)
fn pinned_path() -> Option<GucGuard> {
    // SAFETY: the setting's value is a NUL-terminated string, or null before it was first set.
    let is_pinned = unsafe {
        let path = pg_sys::namespace_search_path;
        !path.is_null() && CStr::from_ptr(path) == PINNED_PATH
    };
    (!is_pinned).then(|| GucGuard::new(c"search_path", PINNED_PATH))
}

thread_local! {
    static PLANS: RefCell<HashMap<String, pg_sys::SPIPlanPtr>> = RefCell::new(HashMap::new());
}

thread_local! {
    static IS_OWN_DDL: Cell<bool> = const { Cell::new(false) };
}

/// Returns true while a DDL statement of gundb's own is running.
pub fn is_own_ddl() -> bool {
    IS_OWN_DDL.get()
}

/// Restores the answer of [`is_own_ddl`] when it drops.
struct OwnDdl(bool);

impl Drop for OwnDdl {
    fn drop(&mut self) {
        IS_OWN_DDL.set(self.0);
    }
}

/// Maximum plans kept per backend. Further ones last only as long as the connection to SPI.
const PLANS_MAX: usize = 4096;

/// Clears the cache, so that all plans are made anew. They are not freed: one of them may be running.
pub fn clear_plan_cache() {
    PLANS.with_borrow_mut(HashMap::clear);
}

impl Spi {
    /// Runs a statement whose plan is kept for the life of the backend.
    pub fn run(&self, sql: &str, args: &[Arg], mode: Mode, limit: i64) -> Result<Rows> {
        let plan = match PLANS.with_borrow(|plans| plans.get(sql).copied()) {
            Some(plan) => plan,
            None => self.prepare(sql, args)?,
        };
        let mut values = args.iter().map(|a| a.value.unwrap_or(Datum::null())).collect::<Vec<_>>();
        let nulls = args.iter().map(|a| if a.value.is_none() { b'n' } else { b' ' }).collect::<Vec<_>>();
        let (values, nulls) = (values.as_mut_ptr(), nulls.as_ptr().cast());
        // SAFETY: a kept plan, with as many values as it was prepared for; they outlive the call.
        let code = own_statement(|| unsafe {
            match mode {
                Mode::Latest => {
                    let none = core::ptr::null_mut();
                    let latest = GetLatestSnapshot();
                    SPI_execute_snapshot(plan, values, nulls, latest, none, false, true, limit as c_long)
                }
                _ => SPI_execute_plan(plan, values, nulls, mode == Mode::Read, limit as c_long),
            }
        })?;
        Self::rows(code, sql)
    }

    /// Runs a query with any number of rows, and holds only a few of them at a time.
    pub fn each(&self, sql: &str, mode: Mode, found: impl FnMut(Row) -> Result<()>) -> Result<()> {
        self.each_of(sql, &[], mode, found)
    }

    /// Like [`Spi::each`], with arguments.
    pub fn each_of(&self, sql: &str, args: &[Arg], mode: Mode, mut found: impl FnMut(Row) -> Result<()>) -> Result<()> {
        const ROWS_AT_ONCE: c_long = 1_000;
        let plan = match PLANS.with_borrow(|plans| plans.get(sql).copied()) {
            Some(plan) => plan,
            None => self.prepare(sql, args)?,
        };
        let mut values = args.iter().map(|a| a.value.unwrap_or(Datum::null())).collect::<Vec<_>>();
        let nulls = args.iter().map(|a| if a.value.is_none() { b'n' } else { b' ' }).collect::<Vec<_>>();
        let (values, nulls) = (values.as_mut_ptr(), nulls.as_ptr().cast());
        // SAFETY: a kept plan, with as many values as it was prepared for, which PostgreSQL copies; after an error in
        // between, transaction abort cleans up.
        let portal = try_pg(|| unsafe { SPI_cursor_open(core::ptr::null(), plan, values, nulls, mode == Mode::Read) })?;
        loop {
            own_statement(|| unsafe { SPI_cursor_fetch(portal, true, ROWS_AT_ONCE) })?;
            let rows = Self::rows(0, sql)?;
            rows.iter().try_for_each(&mut found)?;
            let end = rows.is_empty();
            // SAFETY: nobody uses the rows of this fetch any more.
            unsafe { pg_sys::SPI_freetuptable(rows.table) };
            if end {
                break;
            }
        }
        try_pg(|| unsafe { SPI_cursor_close(portal) })
    }

    /// Runs a statement once: DDL, or a statement that names a table chosen at run time.
    ///
    /// gundb's own DDL fires only event triggers that are enabled as ALWAYS or REPLICA. Others would run with gundb's
    /// search path and role, and one that failed would keep the worker from its work.
    pub fn run_once(&self, sql: &str, mode: Mode) -> Result<Rows> {
        let is_ddl =
            ["CREATE ", "ALTER ", "DROP ", "COMMENT ", "GRANT ", "REVOKE "].iter().any(|it| sql.starts_with(it));
        let _replica = (self.is_pinned && is_ddl).then(|| (ReplicaRole::assume(), OwnDdl(IS_OWN_DDL.replace(true))));
        let text = c_string(sql)?;
        let source = text.as_ptr();
        // SAFETY: a NUL-terminated string that outlives the call.
        let code = own_statement(|| unsafe { SPI_execute(source, mode == Mode::Read, 0) })?;
        Self::rows(code, sql)
    }

    fn prepare(&self, sql: &str, args: &[Arg]) -> Result<pg_sys::SPIPlanPtr> {
        let text = c_string(sql)?;
        let mut oids = args.iter().map(|a| a.oid).collect::<Vec<_>>();
        let keep = PLANS.with_borrow(HashMap::len) < PLANS_MAX;
        let (source, types, count) = (text.as_ptr(), oids.as_mut_ptr(), oids.len() as c_int);
        // SAFETY: `count` types; both pointers outlive the call.
        let plan = try_pg(|| unsafe {
            // Our statements are lookups and small scans, for which custom plans never pay.
            let options = pg_sys::CURSOR_OPT_GENERIC_PLAN as c_int | super::kept_plans::OPTION;
            let plan = SPI_prepare_cursor(source, count, types, options);
            if keep && !plan.is_null() {
                SPI_keepplan(plan);
            }
            plan
        })?;
        if plan.is_null() {
            return Err(internal(format!("could not prepare: {sql}")));
        }
        if keep {
            PLANS.with_borrow_mut(|plans| plans.insert(sql.to_owned(), plan));
        }
        Ok(plan)
    }

    fn rows(code: c_int, sql: &str) -> Result<Rows> {
        if code < 0 {
            return Err(internal(format!("SPI error {code} in: {sql}")));
        }
        // SAFETY: set by the call that has just returned.
        unsafe { Ok(Rows { table: pg_sys::SPI_tuptable, count: pg_sys::SPI_processed as usize }) }
    }
}

fn c_string(sql: &str) -> Result<std::ffi::CString> {
    std::ffi::CString::new(sql).map_err(|_| internal("a statement contained a NUL byte"))
}

/// The rows of a statement; valid until SPI is finished.
pub struct Rows {
    table: *mut pg_sys::SPITupleTable,
    count: usize,
}

impl Rows {
    pub fn len(&self) -> usize {
        self.count
    }

    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    pub fn iter(&self) -> impl Iterator<Item = Row> + '_ {
        (0..self.count).map(|index| Row { table: self.table, index })
    }

    pub fn first(&self) -> Option<Row> {
        self.iter().next()
    }
}

/// Frees the rows of the statement that `row` came from. None of them may be used afterwards.
pub fn free_rows_of(row: Row) {
    // SAFETY: the table was made within the present connection, and the caller is done with it.
    unsafe { pg_sys::SPI_freetuptable(row.table) };
}

/// One row. Columns are counted from 1, as in SQL; the caller knows their types, having written the statement.
#[derive(Clone, Copy)]
pub struct Row {
    table: *mut pg_sys::SPITupleTable,
    index: usize,
}

impl Row {
    /// All columns at once, which is cheaper than one by one if there are many.
    pub fn all<const N: usize>(&self) -> ([Datum; N], [bool; N]) {
        let (mut values, mut nulls) = ([Datum::null(); N], [true; N]);
        // SAFETY: `index` is below the number of rows; the caller's statement has N columns, which is checked.
        unsafe {
            let descriptor = (*self.table).tupdesc;
            if (*descriptor).natts as usize == N {
                let tuple = *(*self.table).vals.add(self.index);
                pg_sys::heap_deform_tuple(tuple, descriptor, values.as_mut_ptr(), nulls.as_mut_ptr());
            }
        }
        (values, nulls)
    }

    /// All columns, however many there are, with their null flags.
    pub fn values(&self) -> (Vec<Datum>, Vec<bool>) {
        // SAFETY: `index` is below the number of rows; there is room for every column.
        unsafe {
            let descriptor = (*self.table).tupdesc;
            let columns = (*descriptor).natts as usize;
            let (mut values, mut nulls) = (vec![Datum::null(); columns], vec![true; columns]);
            let tuple = *(*self.table).vals.add(self.index);
            pg_sys::heap_deform_tuple(tuple, descriptor, values.as_mut_ptr(), nulls.as_mut_ptr());
            (values, nulls)
        }
    }

    pub fn datum(&self, column: usize) -> Option<Datum> {
        let mut null = false;
        // SAFETY: `index` is below the number of rows that SPI returned.
        let value = unsafe {
            let tuple = *(*self.table).vals.add(self.index);
            pg_sys::SPI_getbinval(tuple, (*self.table).tupdesc, column as i32, &mut null)
        };
        (!null).then_some(value)
    }

    pub fn text(&self, column: usize) -> Option<String> {
        // SAFETY: the statement's author knows that the column is text.
        self.datum(column).map(|datum| unsafe { text_of(datum) }.to_owned())
    }

    pub fn bytes(&self, column: usize) -> Option<Vec<u8>> {
        // SAFETY: the statement's author knows that the column is bytea.
        self.datum(column).map(|datum| unsafe { bytes_of(datum) }.to_vec())
    }

    pub fn int8(&self, column: usize) -> Option<i64> {
        self.datum(column).map(|datum| datum.value() as i64)
    }

    pub fn int4(&self, column: usize) -> Option<i32> {
        self.datum(column).map(|datum| datum.value() as i32)
    }

    pub fn oid(&self, column: usize) -> Option<Oid> {
        self.datum(column).map(|datum| Oid::from(datum.value() as u32))
    }

    pub fn bool(&self, column: usize) -> Option<bool> {
        self.datum(column).map(|datum| datum.value() != 0)
    }

    pub fn uuid(&self, column: usize) -> Option<[u8; 16]> {
        // SAFETY: as for `text`.
        self.datum(column).map(|datum| unsafe { crate::pg::datum::uuid_bytes(datum) })
    }

    pub fn id(&self, column: usize) -> Option<Uuid> {
        self.uuid(column).map(Uuid::from_bytes)
    }

    pub fn site(&self, column: usize) -> Option<SiteId> {
        self.id(column).map(SiteId)
    }

    pub fn stream(&self, column: usize) -> Option<StreamId> {
        self.id(column).map(StreamId)
    }

    pub fn run(&self, column: usize) -> Option<Run> {
        Run::new(self.int8(column)? as u64)
    }

    pub fn hlc(&self, column: usize) -> Option<Hlc> {
        self.int8(column).map(crate::pg::datum::stored_hlc)
    }

    pub fn lane(&self, column: usize) -> Option<Lane> {
        self.int8(column).map(crate::pg::datum::stored_lane)
    }

    pub fn chain(&self, column: usize) -> Option<Chain> {
        self.uuid(column).map(Chain)
    }

    pub fn dot(&self, column: usize) -> Option<gundb_core::Dot> {
        // SAFETY: the statement's author knows that the column is gundb.dot, 48 bytes.
        let bytes = self.datum(column).map(|datum| unsafe { *datum.cast_mut_ptr::<[u8; 48]>() })?;
        gundb_core::Dot::from_bytes(&bytes).ok()
    }

    /// The texts of an array without NULLs.
    pub fn text_array(&self, column: usize) -> Option<Vec<String>> {
        // SAFETY: the statement's author knows that the column is text[].
        let elements =
            self.datum(column).map(|datum| unsafe { crate::pg::datum::array_elements(datum, pg_sys::TEXTOID) })?;
        // SAFETY: elements of a text array.
        elements.into_iter().map(|element| element.map(|datum| unsafe { text_of(datum) }.to_owned())).collect()
    }

    /// The texts of an array, of which NULLs are left out.
    pub fn texts_without_nulls(&self, column: usize) -> Option<Vec<String>> {
        // SAFETY: the statement's author knows that the column is text[].
        let elements = unsafe { crate::pg::datum::array_elements(self.datum(column)?, pg_sys::TEXTOID) };
        // SAFETY: elements of a text array.
        Some(elements.into_iter().flatten().map(|datum| unsafe { text_of(datum) }.to_owned()).collect())
    }

    pub fn clock(&self, column: usize) -> Result<Option<Clock>> {
        // SAFETY: as for `text`.
        let Some(bytes) = self.datum(column).map(|datum| unsafe { bytes_of(datum) }) else {
            return Ok(None);
        };
        Clock::decode(bytes).map(Some).map_err(|error| internal(format!("a stored clock is damaged: {error}")))
    }
}

/// Runs `f` as the owner of the extension, with the search path pinned.
///
/// For what every appender must be able to write but no user may: the run's record, epochs, the stored mark. No code of
/// a user runs here: where an index, constraint or trigger of a user's could run, [`as_table_owner`] is used.
pub fn as_owner<T>(f: impl FnOnce() -> Result<T>) -> Result<T> {
    as_role(crate::catalog::owner()?, || {
        IS_BORROWED.set(true);
        f()
    })
}

/// Like [`as_owner`], for a statement that queues a deferred trigger of gundb's. A restricted operation cannot do that.
pub fn as_owner_unrestricted<T>(f: impl FnOnce() -> Result<T>) -> Result<T> {
    let owner = crate::catalog::owner()?;
    let _role = RoleGuard::new(owner);
    // SAFETY: the guard restores the role and the context.
    unsafe { pg_sys::SetUserIdAndSecContext(owner, pg_sys::SECURITY_LOCAL_USERID_CHANGE as i32) };
    f()
}

/// Runs `f` as the owner of a stream's table, whose indexes and constraints may call functions of the owner's.
pub fn as_table_owner<T>(table: Oid, f: impl FnOnce() -> Result<T>) -> Result<T> {
    as_role(owner_of(table)?, f)
}

/// Like [`as_table_owner`], but leaves the search path alone, which is faster. Outside of [`connect`], `f` must not
/// run anything that looks up a name.
pub fn as_table_owner_unpinned<T>(table: Oid, f: impl FnOnce() -> Result<T>) -> Result<T> {
    let _role = RoleGuard::new(owner_of(table)?);
    f()
}

/// Runs `f` so that FORCE ROW LEVEL SECURITY does not restrict a table's owner, as in PostgreSQL's checks of foreign
/// keys. Plans do not depend on this, so the statements of `f` must run in no other way.
pub fn without_forced_row_security<T>(f: impl FnOnce() -> Result<T>) -> Result<T> {
    let (mut user, mut context) = (Oid::INVALID, 0);
    // SAFETY: the saved values are restored when the guard drops.
    unsafe {
        pg_sys::GetUserIdAndSecContext(&mut user, &mut context);
        pg_sys::SetUserIdAndSecContext(user, context | pg_sys::SECURITY_NOFORCE_RLS as i32);
    }
    let _restores = RoleGuard(user, context, IS_BORROWED.get());
    f()
}

/// Returns the owner of a table.
pub fn owner_of(table: Oid) -> Result<Oid> {
    // SAFETY: a tuple of pg_class, released once it has been read.
    unsafe {
        let tuple = pg_sys::SearchSysCache1(pg_sys::SysCacheIdentifier::RELOID as i32, Datum::from(table));
        if tuple.is_null() {
            return Err(internal(format!("table {} is gone", table.to_u32())));
        }
        let owner = (*pg_sys::GETSTRUCT!(tuple).get().cast::<pg_sys::FormData_pg_class>()).relowner;
        pg_sys::ReleaseSysCache(tuple);
        Ok(owner)
    }
}

/// Runs code of a role's under the caller's search path, on which its functions may rely. What it sets is taken back.
pub fn as_role_unpinned<T>(role: Oid, f: impl FnOnce() -> T) -> T {
    // SAFETY: a NUL-terminated setting.
    let path = unsafe { CStr::from_ptr(pg_sys::namespace_search_path) }.to_owned();
    let _settings = GucGuard::new(c"search_path", &path);
    let _role = RoleGuard::new(role);
    f()
}

fn as_role<T>(role: Oid, f: impl FnOnce() -> Result<T>) -> Result<T> {
    let _pinned = pinned_path();
    let _role = RoleGuard::new(role);
    f()
}

/// Restores the previous role and security context when it drops, also while an error unwinds.
struct RoleGuard(Oid, i32, bool);

thread_local! {
    static IS_BORROWED: Cell<bool> = const { Cell::new(false) };
}

/// Returns true within [`as_owner`], unless another role was taken since.
pub fn has_borrowed_rights() -> bool {
    IS_BORROWED.get()
}

impl RoleGuard {
    #[inline(never)]
    fn new(role: Oid) -> RoleGuard {
        let (mut user, mut context) = (Oid::INVALID, 0);
        // SAFETY: the saved values are restored when the guard drops.
        unsafe {
            pg_sys::GetUserIdAndSecContext(&mut user, &mut context);
            let changed = pg_sys::SECURITY_LOCAL_USERID_CHANGE | pg_sys::SECURITY_RESTRICTED_OPERATION;
            pg_sys::SetUserIdAndSecContext(role, context | changed as i32);
        }
        RoleGuard(user, context, IS_BORROWED.replace(false))
    }
}

impl Drop for RoleGuard {
    #[inline(never)]
    fn drop(&mut self) {
        // SAFETY: gives back what was saved; does not raise.
        unsafe { pg_sys::SetUserIdAndSecContext(self.0, self.1) };
        IS_BORROWED.set(self.2);
    }
}

/// Sleeps on a condition variable for at most `ms` milliseconds. A cancel is returned as an error.
pub fn sleep(on: *mut pg_sys::ConditionVariable, ms: i64) -> Result<()> {
    unsafe extern "C-unwind" {
        fn ConditionVariableTimedSleep(on: *mut pg_sys::ConditionVariable, ms: c_long, event: u32) -> bool;
    }
    // SAFETY: the caller has prepared to sleep on this variable.
    try_pg(|| unsafe { ConditionVariableTimedSleep(on, ms as c_long, pg_sys::PG_WAIT_EXTENSION) }).map(drop)
}

/// Runs `f` with a snapshot that shows everything committed by now, even under REPEATABLE READ.
pub fn with_latest_snapshot<T>(f: impl FnOnce() -> Result<T>) -> Result<T> {
    #[inline(never)]
    fn push() {
        // SAFETY: pushed and popped in pairs; after an error, abort pops it.
        unsafe { pg_sys::PushActiveSnapshot(pg_sys::GetLatestSnapshot()) }
    }
    #[inline(never)]
    fn pop() {
        // SAFETY: as above.
        unsafe { pg_sys::PopActiveSnapshot() }
    }
    push();
    f().inspect(|_| pop())
}

impl From<!> for Failure {
    fn from(never: !) -> Failure {
        match never {}
    }
}

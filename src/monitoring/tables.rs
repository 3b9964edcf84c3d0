//! Monitoring functions that read gundb's own tables, to which their callers have no access.

use crate::catalog::lock_wait::{Blocked, Deadline, Parts, Readable, SESSION_WAIT_MS, for_reading};
use crate::catalog::{self, Monitored};
use crate::error::{Result, internal};
use crate::pg::call::{self, Call, ret};
use crate::pg::spi::{self, Arg, Mode, arg, as_owner};
use crate::pg::strong_locks;
use crate::sql_function;
use pgrx::pg_sys::{self, CheckEnableRlsResult, Datum, Oid};

/// One of gundb's tables that cannot be read because of a lock.
struct Locked {
    table: &'static str,
    blocked: Blocked,
}

impl Locked {
    fn label(&self) -> String {
        format!("table gundb.{}", self.table)
    }

    fn told(&self) -> Result<String> {
        self.blocked.told(&self.label())
    }
}

/// Locks some of gundb's tables for reading.
fn lock(tables: &[&'static str]) -> Result<core::result::Result<Vec<Readable>, Locked>> {
    let deadline = Deadline::of_statement();
    let mut readable = Vec::new();
    for &name in tables {
        let Some(table) = catalog::own_table(name)? else { continue };
        match for_reading(table, Parts::All, deadline)? {
            Ok(locked) => readable.push(locked),
            Err(blocked) => return Ok(Err(Locked { table: name, blocked })),
        }
    }
    Ok(Ok(readable))
}

/// Raises an error that names the lock's holder if one of gundb's tables cannot be read now.
pub fn ensure_readable(tables: &[&'static str]) -> Result<()> {
    match lock(tables)? {
        Ok(_) => Ok(()),
        Err(locked) => Err(locked.blocked.error(&locked.label())?.into()),
    }
}

/// Tables that a session with a peer uses, besides those with the permissions.
const SESSION_TABLES: [&str; 20] = [
    "definition",
    "definer",
    "own_run",
    "epoch",
    "span",
    "packed_span",
    "transfer",
    "view_definition",
    "view_begin",
    "view_upcast",
    "view_state",
    "view_late",
    "staged",
    "inbox",
    "peer_state",
    "contact",
    "trust_note",
    "signature",
    "storage_key",
    "invitation",
];

/// Raises an error if a session with a peer would wait long for one of gundb's tables. The error tells the peer who
/// holds the lock.
pub fn ensure_exchangeable() -> Result<()> {
    if !strong_locks::may_exist() {
        return Ok(());
    }
    let deadline = Deadline::after_ms(SESSION_WAIT_MS);
    for name in SESSION_TABLES {
        let Some(table) = catalog::own_table(name)? else { continue };
        if let Err(blocked) = for_reading(table, Parts::All, deadline)? {
            return Err(blocked.error_for_peer(&format!("table gundb.{name}"))?.into());
        }
    }
    Ok(())
}

/// Returns the reason why some of gundb's tables cannot be read now, if there is one.
pub fn why_unreadable(tables: &[&'static str]) -> Result<Option<String>> {
    lock(tables)?.err().map(|locked| locked.told()).transpose()
}

/// Adds the rows of a query to a function's result.
fn push(rows: &call::RowSet, statement: &str, args: &[Arg]) -> Result<()> {
    as_owner(|| {
        spi::connect(|spi| {
            spi.each_of(statement, args, Mode::Read, |row| {
                let (values, nulls) = row.values();
                rows.push_all(&values, &nulls);
                Ok(())
            })
        })
    })
}

/// Returns the numbers from a query with one row. The caller has locked its tables.
pub fn numbers<const N: usize>(query: &Monitored, args: &[Arg]) -> Result<[i64; N]> {
    as_owner(|| {
        spi::connect(|spi| {
            let rows = spi.run(query.statement, args, Mode::Read, 1)?;
            let row = rows.first().ok_or_else(|| internal("a query returned no row"))?;
            Ok(core::array::from_fn(|i| row.int8(i + 1).unwrap_or(0)))
        })
    })
}

/// Returns the rows of a query, or an error that names the holder of a lock on one of its tables.
fn all(call: Call, query: &Monitored, args: &[Arg]) -> Result<Datum> {
    let rows = call.rows();
    match lock(query.tables)? {
        Ok(_readable) => push(&rows, query.statement, args)?,
        Err(locked) => return Err(locked.blocked.error(&locked.label())?.into()),
    }
    Ok(rows.done())
}

sql_function! {
    /// `definitions()`
    fn gundb_definitions(call) {
        // The table is created with the first definition.
        if catalog::system_table()?.is_none() { Ok(call.rows().done()) } else { all(call, &catalog::DEFINITIONS, &[]) }
    }
}

sql_function! {
    /// `declared_streams()`
    fn gundb_declared_streams(call) {
        let rows = call.rows();
        if catalog::system_table()?.is_none() {
            return Ok(rows.done());
        }
        match lock(catalog::DECLARED_STREAMS.tables)? {
            Ok(_readable) => push(&rows, catalog::DECLARED_STREAMS.statement, &[])?,
            Err(locked) => {
                let why = locked.told()?;
                for stream in catalog::streams()? {
                    rows.push(&[Some(ret::text(&stream.name)), None, Some(ret::text(&why))]);
                }
            }
        }
        Ok(rows.done())
    }
}

sql_function! {
    /// `runs()`
    fn gundb_runs(call) { all(call, &catalog::RUNS, &[]) }
}

sql_function! {
    /// `consumers()`
    fn gundb_consumers(call) { all(call, &catalog::CONSUMERS, &[]) }
}

sql_function! {
    /// `parked_events()`
    fn gundb_parked_events(call) { all(call, &catalog::PARKED, &caller_args(sees_all()?)?) }
}

sql_function! {
    /// `known_peers()`
    fn gundb_known_peers(call) {
        let rows = call.rows();
        let (with_states, alone) = (&catalog::PEERS, &catalog::PEERS_ALONE);
        // SAFETY: reads a flag. An unlogged table cannot be read on a standby.
        let why = if unsafe { pg_sys::RecoveryInProgress() } {
            None
        } else {
            match lock(with_states.tables)? {
                Ok(_readable) => {
                    push(&rows, &with_states.with_contacts()?, &[])?;
                    if catalog::Feature::Keys.is_installed() {
                        push(&rows, &catalog::INVITED_PEERS.with_contacts()?, &[])?;
                    }
                    return Ok(rows.done());
                }
                Err(locked) => Some(locked.told()?),
            }
        };
        match lock(alone.tables)? {
            Ok(_readable) => push(&rows, alone.statement, &[arg::text_or_null(why.as_deref())])?,
            Err(locked) => {
                let mut row = [None; PEERS_COLUMNS];
                row[PEERS_COLUMNS - 1] = Some(ret::text(&locked.told()?));
                rows.push(&row);
            }
        }
        Ok(rows.done())
    }
}

/// Number of columns of `known_peers()`. The last one is the reason why others are unknown.
const PEERS_COLUMNS: usize = 28;

/// Returns whether the caller may see everything that is pending, not only that of its own views.
pub fn sees_all() -> Result<bool> {
    let roles = [Oid::from(pg_sys::ROLE_PG_MONITOR), catalog::owner()?];
    // SAFETY: reads the current user and the rights of roles.
    Ok(roles.into_iter().any(|role| unsafe { pg_sys::has_privs_of_role(pg_sys::GetUserId(), role) }))
}

sql_function! {
    /// `pending_rows()`
    fn gundb_pending_rows(call) { pending(call, false) }
}

sql_function! {
    /// `pending_events()`
    fn gundb_pending_events(call) { pending(call, true) }
}

/// Returns whether the caller may read all rows of a table.
pub fn reads_all_of(table: Oid) -> Result<bool> {
    // SAFETY: a cache lookup.
    let row_security = unsafe { pg_sys::check_enable_rls(table, Oid::INVALID, true) };
    Ok(row_security != CheckEnableRlsResult::RLS_ENABLED as i32 && catalog::has_privilege(table, "SELECT")?)
}

/// Returns whether health may show the caller keys and values of a table.
pub fn may_quote(table: Oid) -> Result<bool> {
    // SAFETY: reads the current user and the rights of roles.
    Ok(unsafe { pg_sys::has_privs_of_role(pg_sys::GetUserId(), catalog::owner()?) } || reads_all_of(table)?)
}

/// Returns the UUIDs of the streams of which the caller may read all events.
fn readable_streams() -> Result<Vec<String>> {
    let mut readable = Vec::new();
    for stream in catalog::streams()? {
        readable.extend(reads_all_of(stream.table)?.then(|| stream.stream.0.to_string()));
    }
    Ok(readable)
}

/// Returns the arguments that tell the queries of [`catalog::pending`] what the caller may see.
fn caller_args(sees_all: bool) -> Result<[Arg; 3]> {
    // SAFETY: reads the current user.
    let role = unsafe { pg_sys::GetUserId() };
    // SAFETY: reads the rights of roles.
    let is_only_monitor = sees_all && !unsafe { pg_sys::has_privs_of_role(role, catalog::owner()?) };
    let readable = is_only_monitor.then(readable_streams).transpose()?;
    Ok([arg::oid(role), arg::bool(sees_all), catalog::text_array_arg(readable.as_deref())])
}

/// Returns the pending entries. Their ids are optional, since they have to be read from large documents.
fn pending(call: Call, with_ids: bool) -> Result<Datum> {
    let (rows, sees_all) = (call.rows(), sees_all()?);
    let columns = &catalog::PENDING_COLUMNS[..catalog::PENDING_COLUMNS.len() - usize::from(!with_ids)];
    let args = caller_args(sees_all)?;
    for query in catalog::pending()?
        .filter(|query| sees_all || matches!(query.tables, ["view_definition" | "table_late" | "forget_due", ..]))
    {
        match lock(query.tables)? {
            Ok(_readable) => push(&rows, &query.first_columns(columns), &args)?,
            Err(locked) => {
                let [kind, why, state] = ["unknown", &locked.told()?, "55P03"].map(|text| Some(ret::text(text)));
                rows.push(&[kind, None, None, None, why, state, None, None, None][..columns.len()]);
            }
        }
    }
    let is_readable = catalog::Feature::Retention.is_installed()
        && super::ensure_readable(&["hole", "stream_cut", "definition", "staged"]).is_ok();
    for (table, hole) in if is_readable { catalog::awaiting_cuts()? } else { Vec::new() } {
        let relation = catalog::table_tracked_by(&table.name)?.unwrap_or(table.table);
        if sees_all || catalog::may_own(relation)? {
            let why = "old events were left out, and the cut that stands for them has not arrived";
            let [kind, why, state] = ["history", why, "GD007"].map(|text| Some(ret::text(text)));
            let dot = Some(ret::dot(&hole.anchor));
            rows.push(
                &[kind, Some(relation.into()), None, dot, why, state, None, Some(0.into()), None][..columns.len()],
            );
        }
    }
    Ok(rows.done())
}

sql_function! {
    /// `view_definitions()`, `adoptions()`, `peer_states()`: returns the rows of the table in the function's return
    /// type.
    fn gundb_own_rows(call) {
        let table = call.table_of_result()?;
        let rows = call.rows();
        // SAFETY: reads caches and a flag. An unlogged table cannot be read on a standby.
        let is_out_of_reach = unsafe {
            pg_sys::RecoveryInProgress() && pg_sys::get_rel_persistence(table) as u8 == pg_sys::RELPERSISTENCE_UNLOGGED
        };
        if is_out_of_reach {
            return Ok(rows.done());
        }
        let label = catalog::table_label(table)?;
        let readable = match for_reading(table, Parts::All, Deadline::of_statement())? {
            Ok(readable) => readable,
            Err(blocked) => return Err(blocked.error(&format!("table {}", label.replace('"', "")))?.into()),
        };
        as_owner(|| {
            spi::connect(|spi| {
                spi.each(&format!("SELECT * FROM ONLY {label}"), Mode::Read, |row| {
                    let (values, nulls) = row.values();
                    rows.push_present(&values, &nulls);
                    Ok(())
                })
            })
        })?;
        drop(readable);
        Ok(rows.done())
    }
}

//! Runs the catalog's statements. A [`Query`] names the role, the snapshot, and the feature that a statement needs.
//!
//! Must hold: a row that cannot be decoded is an error, except in [`Query::filter_map`] and [`Query::value`]. Use those
//! where a NULL is an answer, as of an aggregate, and for rows that peers have supplied: a bad row of another site must
//! not stop this one.
//!
//! Each statement has a connection to SPI of its own, so a datum of a row is valid only while that row is decoded.

use crate::catalog::Feature;
use crate::error::{Result, internal};
use crate::pg::spi::{self, Arg, Mode, Row, Rows, Spi};
use crate::pg::wal;
use pgrx::pg_sys::Oid;
use std::borrow::Cow;

/// The row limit that lets a statement run to its end.
pub const ALL_ROWS: i64 = 0;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    Caller,
    CallerWithOwnPath,
    Owner,
    TableOwner(Oid),
}

/// The conditions under which statements run.
#[derive(Clone, Copy)]
pub struct Query {
    role: Role,
    mode: Mode,
    is_as_of_now: bool,
    is_unlogged: bool,
    feature: Option<Feature>,
}

/// The arguments of a statement: a reference to them, or a function that makes them.
///
/// The function runs once SPI is connected, so the memory of its datums is freed with the statement's. Use one for
/// large arguments, and in loops.
pub trait Args {
    fn make(&self) -> Cow<'_, [Arg]>;
}

impl Args for &[Arg] {
    fn make(&self) -> Cow<'_, [Arg]> {
        Cow::Borrowed(self)
    }
}

impl<const N: usize> Args for &[Arg; N] {
    fn make(&self) -> Cow<'_, [Arg]> {
        Cow::Borrowed(*self)
    }
}

impl Args for &Vec<Arg> {
    fn make(&self) -> Cow<'_, [Arg]> {
        Cow::Borrowed(self)
    }
}

impl<F: Fn() -> A, A: Into<Vec<Arg>>> Args for F {
    fn make(&self) -> Cow<'_, [Arg]> {
        Cow::Owned(self().into())
    }
}

impl Query {
    const fn new(role: Role, mode: Mode) -> Query {
        Query { role, mode, is_as_of_now: false, is_unlogged: false, feature: None }
    }

    /// Runs statements as the current role.
    pub const fn caller(mode: Mode) -> Query {
        Query::new(Role::Caller, mode)
    }

    /// Like [`Query::caller`], with that role's search path. See [`spi::connect_as_caller`].
    pub const fn caller_with_own_path(mode: Mode) -> Query {
        Query::new(Role::CallerWithOwnPath, mode)
    }

    /// Runs statements as the extension's owner. See [`spi::as_owner`].
    pub const fn owner(mode: Mode) -> Query {
        Query::new(Role::Owner, mode)
    }

    /// Runs statements as the owner of a table. See [`spi::as_table_owner`].
    pub const fn table_owner(table: Oid, mode: Mode) -> Query {
        Query::new(Role::TableOwner(table), mode)
    }

    /// Gives each statement a new active snapshot, which shows everything committed by now.
    pub const fn as_of_now(self) -> Query {
        Query { is_as_of_now: true, ..self }
    }

    /// Marks statements that read unlogged tables. A standby cannot read those, so there the statements find no rows.
    pub const fn unlogged(self) -> Query {
        Query { is_unlogged: true, ..self }
    }

    /// Names the newest feature that the statements need. Without it they do not run, and find no rows.
    pub const fn needs(self, feature: Feature) -> Query {
        Query { feature: Some(feature), ..self }
    }

    /// Runs a statement for its effect.
    pub fn run(self, sql: &str, args: impl Args) -> Result<()> {
        self.count(sql, args).map(drop)
    }

    /// Returns the number of rows that a statement has selected or changed.
    pub fn count(self, sql: &str, args: impl Args) -> Result<usize> {
        self.with_rows(sql, args, ALL_ROWS, |rows| Ok(rows.len()))
    }

    /// Returns all rows. It is an error if `decode` returns None.
    pub fn rows<T>(self, sql: &str, args: impl Args, decode: impl Fn(Row) -> Option<T>) -> Result<Vec<T>> {
        self.collect(sql, args, decode)
    }

    /// Like [`Query::rows`], into any collection.
    pub fn collect<T, C>(self, sql: &str, args: impl Args, decode: impl Fn(Row) -> Option<T>) -> Result<C>
    where
        C: FromIterator<T> + Default,
    {
        self.with_rows(sql, args, ALL_ROWS, |rows| rows.iter().map(|row| required(decode(row), sql)).collect())
    }

    /// Like [`Query::rows`], for a decoder with errors of its own.
    pub fn try_rows<T>(self, sql: &str, args: impl Args, decode: impl Fn(Row) -> Result<T>) -> Result<Vec<T>> {
        self.with_rows(sql, args, ALL_ROWS, |rows| rows.iter().map(&decode).collect())
    }

    /// Like [`Query::rows`], but leaves out the rows for which `decode` returns None.
    pub fn filter_map<T>(self, sql: &str, args: impl Args, decode: impl Fn(Row) -> Option<T>) -> Result<Vec<T>> {
        self.with_rows(sql, args, ALL_ROWS, |rows| Ok(rows.iter().filter_map(&decode).collect()))
    }

    /// Returns whether a query has a row. Stops at the first.
    pub fn exists(self, sql: &str, args: impl Args) -> Result<bool> {
        self.with_rows(sql, args, 1, |rows| Ok(!rows.is_empty()))
    }

    /// Returns the first row, and stops there. It is an error if `decode` returns None.
    pub fn first<T>(self, sql: &str, args: impl Args, decode: impl Fn(Row) -> Option<T>) -> Result<Option<T>> {
        self.try_first(sql, args, |row| required(decode(row), sql))
    }

    /// Like [`Query::first`], for a decoder with errors of its own.
    pub fn try_first<T>(self, sql: &str, args: impl Args, decode: impl Fn(Row) -> Result<T>) -> Result<Option<T>> {
        self.with_rows(sql, args, 1, |rows| rows.first().map(&decode).transpose())
    }

    /// Returns the first column of the first row, read by a method of [`Row`]; None for NULL, and without a row.
    pub fn value<T>(self, sql: &str, args: impl Args, column: fn(&Row, usize) -> Option<T>) -> Result<Option<T>> {
        self.with_rows(sql, args, 1, |rows| Ok(rows.first().and_then(|row| column(&row, 1))))
    }

    /// Returns whether the [`Query::value`] of a query is true.
    pub fn is_true(self, sql: &str, args: impl Args) -> Result<bool> {
        Ok(self.value(sql, args, Row::bool)? == Some(true))
    }

    /// Passes at most `rows_max` rows to `read`, which runs with the statement's role and active snapshot.
    pub fn with_rows<T: Default>(
        self,
        sql: &str,
        args: impl Args,
        rows_max: i64,
        mut read: impl FnMut(&Rows) -> Result<T>,
    ) -> Result<T> {
        let mut found = T::default();
        self.connect(&mut |spi| {
            found = read(&spi.run(sql, &args.make(), self.mode, rows_max)?)?;
            Ok(())
        })?;
        Ok(found)
    }

    /// Passes any number of rows to `found`, and holds only a few of them at a time.
    pub fn each(self, sql: &str, mut found: impl FnMut(Row) -> Result<()>) -> Result<()> {
        self.connect(&mut |spi| spi.each(sql, self.mode, &mut found))
    }

    /// Runs a statement without keeping its plan. See [`Spi::run_once`].
    pub fn run_once(self, sql: &str) -> Result<()> {
        self.run_all_once([sql])
    }

    /// Like [`Query::run_once`], for several statements in order.
    pub fn run_all_once(self, statements: impl IntoIterator<Item: AsRef<str>>) -> Result<()> {
        let mut statements = statements.into_iter();
        self.connect(&mut |spi| statements.try_for_each(|sql| spi.run_once(sql.as_ref(), self.mode).map(drop)))
    }

    /// Like [`Query::rows`], without keeping the plan.
    pub fn rows_once<T>(self, sql: &str, decode: impl Fn(Row) -> Option<T>) -> Result<Vec<T>> {
        let mut found = Vec::new();
        self.connect(&mut |spi| {
            let rows = spi.run_once(sql, self.mode)?;
            found = rows.iter().map(|row| required(decode(row), sql)).collect::<Result<_>>()?;
            Ok(())
        })?;
        Ok(found)
    }

    /// Runs `f` with the role and the snapshot, unless its tables cannot be used. It is not generic, so that its code
    /// exists once and not for each statement.
    fn connect(self, f: &mut dyn FnMut(&Spi) -> Result<()>) -> Result<()> {
        if self.feature.is_some_and(|feature| !feature.is_installed()) || self.is_unlogged && wal::is_in_recovery() {
            return Ok(());
        }
        let connected =
            || if self.role == Role::CallerWithOwnPath { spi::connect_as_caller(f) } else { spi::connect(f) };
        let in_snapshot = || if self.is_as_of_now { spi::with_latest_snapshot(connected) } else { connected() };
        match self.role {
            Role::Caller | Role::CallerWithOwnPath => in_snapshot(),
            Role::Owner => spi::as_owner(in_snapshot),
            Role::TableOwner(table) => spi::as_table_owner(table, in_snapshot),
        }
    }
}

/// Turns a row that could not be decoded into an error that names its statement.
pub fn required<T>(decoded: Option<T>, sql: &str) -> Result<T> {
    decoded.ok_or_else(|| internal(format!("damaged row in: {sql}")))
}

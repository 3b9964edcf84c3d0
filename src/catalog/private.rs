//! Statements on tables that only the extension's owner can access.

use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::spi::{self, Mode, Spi, as_owner};

/// Reads such tables, as of now.
pub(super) fn ask<T>(f: impl FnOnce(&Spi) -> Result<T>) -> Result<T> {
    as_owner(|| spi::with_latest_snapshot(|| spi::connect(f)))
}

/// Changes such tables. Returns the number of rows.
pub(super) fn change(statement: &str, args: &[spi::Arg]) -> Result<usize> {
    Query::owner(Mode::Write).count(statement, args)
}

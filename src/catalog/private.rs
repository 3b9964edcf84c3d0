//! Statements on tables that only the extension's owner can access.

use crate::error::Result;
use crate::pg::spi::{self, Mode, Spi, as_owner};

/// Reads such tables, as of now.
pub(super) fn ask<T>(f: impl FnOnce(&Spi) -> Result<T>) -> Result<T> {
    as_owner(|| spi::with_latest_snapshot(|| spi::connect(f)))
}

/// Changes such tables. Returns the number of rows.
pub(super) fn change(statement: &str, args: &[spi::Arg]) -> Result<usize> {
    as_owner(|| spi::connect(|spi| Ok(spi.run(statement, args, Mode::Write, 0)?.len())))
}

//! The [entries](gundb_site::kept) of kept state.

use crate::catalog::Feature;
use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::spi::{self, Mode, arg};

/// Returns the values of the entries whose names begin with a text, as the active snapshot shows them.
pub fn kept_in_snapshot(prefix: &str) -> Result<Vec<Vec<u8>>> {
    let statement = "SELECT value FROM gundb.view_kept WHERE name >= $1 AND name < $1 || '~' ORDER BY name";
    Query::owner(Mode::Read).needs(Feature::KeptState).rows(statement, &[arg::text(prefix)], |row| row.bytes(1))
}

/// Like [`kept_in_snapshot`], as of now.
pub fn kept_now(prefix: &str) -> Result<Vec<Vec<u8>>> {
    spi::with_latest_snapshot(|| kept_in_snapshot(prefix))
}

pub fn put_kept(name: &str, value: &[u8]) -> Result<()> {
    let statement =
        "INSERT INTO gundb.view_kept VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value";
    Query::owner(Mode::Latest).run(statement, || [arg::text(name), arg::bytea(value)])
}

/// Deletes the entries whose names begin with a text.
pub fn delete_kept(prefix: &str) -> Result<()> {
    let statement = "DELETE FROM gundb.view_kept WHERE name >= $1 AND name < $1 || '~'";
    Query::owner(Mode::Latest).run(statement, &[arg::text(prefix)])
}

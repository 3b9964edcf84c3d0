//! The [entries](gundb_site::kept) of kept state.

use crate::catalog::Feature;
use crate::error::Result;
use crate::pg::datum::varlena;
use crate::pg::spi::{self, Mode, arg, as_owner};
use pgrx::pg_sys;

/// Returns the values of the entries whose names begin with a text, as the active snapshot shows them.
pub fn kept_in_snapshot(prefix: &str) -> Result<Vec<Vec<u8>>> {
    if !Feature::KeptState.is_installed() {
        return Ok(Vec::new());
    }
    let statement = "SELECT value FROM gundb.view_kept WHERE name >= $1 AND name < $1 || '~' ORDER BY name";
    as_owner(|| {
        spi::connect(|spi| {
            Ok(spi.run(statement, &[arg::text(prefix)], Mode::Read, 0)?.iter().filter_map(|row| row.bytes(1)).collect())
        })
    })
}

/// Like [`kept_in_snapshot`], as of now.
pub fn kept_now(prefix: &str) -> Result<Vec<Vec<u8>>> {
    spi::with_latest_snapshot(|| kept_in_snapshot(prefix))
}

pub fn put_kept(name: &str, value: &[u8]) -> Result<()> {
    let statement =
        "INSERT INTO gundb.view_kept VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value";
    let args = || [arg::text(name), arg::of(pg_sys::BYTEAOID, Some(varlena(value)))];
    as_owner(|| spi::connect(|spi| spi.run(statement, &args(), Mode::Latest, 0).map(drop)))
}

/// Deletes the entries whose names begin with a text.
pub fn delete_kept(prefix: &str) -> Result<()> {
    let statement = "DELETE FROM gundb.view_kept WHERE name >= $1 AND name < $1 || '~'";
    as_owner(|| spi::connect(|spi| spi.run(statement, &[arg::text(prefix)], Mode::Latest, 0).map(drop)))
}

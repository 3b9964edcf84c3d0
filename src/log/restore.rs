//! Restores from dumps: loading rows that already have coordinates, and keeping others from a half-loaded site.
//!
//! A full dump needs none of this, because pg_dump creates triggers after loading the data. A data-only dump fires the
//! stamp trigger, so after `begin_restore()` its rows keep their coordinates, until the database's first own append.

use crate::catalog;
use crate::error::{Error, Failure, Result, state};
use crate::pg::scan::column;
use crate::state::shared;

/// Returns whether inserted rows may have coordinates.
pub fn is_open() -> bool {
    shared::database_if_any().is_some_and(|database| database.is_restoring())
}

/// Returns whether the dump of a whole site is being loaded.
pub fn is_loading_site() -> Result<bool> {
    // No dump has the place, so a site with one has only got further tables.
    let is_new = catalog::Feature::Place.is_installed() && catalog::recorded_place()?.is_none();
    Ok(is_open() || is_new && (catalog::is_being_restored()? || catalog::is_beside_pg_restore()?))
}

/// Raises an error while a dump is being loaded. A peer's session would begin a run before the site's identity is
/// there, and store events that the dump has too.
pub fn refuse_peer() -> Result<()> {
    if is_loading_site()? { Err(in_progress()) } else { Ok(()) }
}

/// Raises an error if pg_restore has made streams, and may still bring the identity that they belong to.
pub fn refuse_new_identity() -> Result<()> {
    let has_streams = || Result::Ok(catalog::is_being_restored()? || catalog::current_streams()?.iter().count() > 1);
    if catalog::is_beside_pg_restore()? && has_streams()? { Err(in_progress()) } else { Ok(()) }
}

fn in_progress() -> Failure {
    let hint = "Try again later. If no restore is running, gundb.health at that site says what is left of one.";
    Error::new(state::WRONG_STATE, "the database is being restored").hint(hint).into()
}

/// Raises an error if a restored row lacks a coordinate.
pub fn check(nulls: &[bool]) -> Result<()> {
    match (0..=column::TYPE).find(|&column| nulls[column]) {
        None => Ok(()),
        Some(column) => Err(Error::new(
            state::NOT_NULL,
            format!("cannot restore an event without a value for \"{}\"", column::NAMES[column]),
        )
        .hint("Restore the rows unchanged, as they were dumped.")
        .into()),
    }
}

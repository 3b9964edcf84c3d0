//! Deferred view updates: events that are missing in a key of a view, because it was locked or its row could not be
//! written. `view/applied.rs` applies them.

use crate::catalog::argument::{dots, texts};
use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::attempt::AttemptError;
use crate::pg::datum;
use crate::pg::spi::{Mode, arg};
use gundb_core::retry::RETRY_PAUSE_MAX;
use gundb_core::{Clock, Dot};
use pgrx::pg_sys::{self, Datum};
use std::collections::BTreeSet;

/// An event that is missing in a key of a view.
pub struct LateEvent {
    pub key: Vec<u8>,
    /// The key as readable text.
    pub shown: String,
    pub dot: Dot,
    /// True if the key may already include the event, and must be folded again.
    pub again: bool,
    pub why: AttemptError,
}

/// Stores deferred events.
pub fn insert_late(view: i32, late: &[LateEvent]) -> Result<()> {
    let args = [
        arg::int4(view),
        arg::array(pg_sys::BYTEAOID, late.iter().map(|one| Some(datum::varlena(&one.key)))),
        texts(late.iter().map(|one| Some(one.shown.as_str()))),
        dots(late.iter().map(|one| &one.dot))?,
        arg::array(pg_sys::BOOLOID, late.iter().map(|one| Some(Datum::from(one.again)))),
        texts(late.iter().map(|one| Some(one.why.reason.as_str()))),
        texts(late.iter().map(|one| Some(one.why.sqlstate.as_str()))),
    ];
    let statement = "INSERT INTO gundb.view_late (view, key, shown, dot, again, reason, sqlstate)
                 SELECT $1, key, shown, dot, again, reason, sqlstate
                   FROM unnest($2, $3, $4, $5, $6, $7) AS new (key, shown, dot, again, reason, sqlstate)";
    Query::owner(Mode::Write).run(statement, &args)
}

/// Returns the keys of a view with deferred events, through the active snapshot.
pub fn late_keys(view: i32) -> Result<BTreeSet<Vec<u8>>> {
    let args = [arg::int4(view)];
    Query::owner(Mode::Read)
        .collect("SELECT DISTINCT key FROM gundb.view_late WHERE view = $1", &args, |row| row.bytes(1))
}

/// Returns those [`late_keys`] that are due for a retry. The pauses between failed tries grow to 45 s.
///
/// Keys that were never tried come first, then the others by the time of their last try. The worker may have time for
/// only one refused key, and that key may be due again when the worker returns.
pub fn late_keys_due(view: i32) -> Result<Vec<Vec<u8>>> {
    let statement = "SELECT key FROM gundb.view_late WHERE view = $1 GROUP BY key
                 HAVING min(tries) = 0 OR max(tried) < pg_catalog.now() - least(max(tries), $2) * interval '1 s'
                  ORDER BY max(tried) FILTER (WHERE tries > 0) NULLS FIRST, key";
    let args = [arg::int4(view), arg::int8(RETRY_PAUSE_MAX.as_secs() as i64)];
    Query::owner(Mode::Read).rows(statement, &args, |row| row.bytes(1))
}

/// Records a failed attempt to update a key.
pub fn note_late(view: i32, key: &[u8], why: &AttemptError) -> Result<()> {
    let statement = "UPDATE gundb.view_late
                    SET reason = $3, sqlstate = $4, tries = tries + 1, tried = pg_catalog.clock_timestamp()
                  WHERE view = $1 AND key = $2";
    let args = [arg::int4(view), arg::bytea(key), arg::text(&why.reason), arg::text(&why.sqlstate)];
    Query::owner(Mode::Write).run(statement, &args)
}

/// Returns the tables of views with deferred events, as of now.
pub fn late_views() -> Result<Vec<pg_sys::Oid>> {
    let statement = "SELECT d.relation::oid FROM gundb.view_definition d
                      WHERE EXISTS (SELECT FROM gundb.view_late l WHERE l.view = d.number) ORDER BY d.number";
    Query::owner(Mode::Read).as_of_now().rows(statement, &[], |row| row.oid(1))
}

/// Returns whether any view has a deferred event that the clock covers, as of now.
pub fn lacks_any_of(clock: &Clock) -> Result<bool> {
    let mut found = false;
    Query::owner(Mode::Read).as_of_now().each("SELECT DISTINCT dot FROM gundb.view_late", |row| {
        found = found || row.dot(1).is_some_and(|dot| clock.covers(&dot));
        Ok(())
    })?;
    Ok(found)
}

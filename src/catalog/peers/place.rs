//! The place from which this database last exchanged events, and open sessions of copies of a site.

use crate::catalog::Feature;
use crate::catalog::query::Query;
use crate::error::{Result, internal};
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::copy_detection::Location;
use gundb_core::{Hlc, SiteId};
use pgrx::pg_sys::{self, Datum};

/// A row of `gundb.place`.
pub struct Recorded {
    pub place: Location,
    /// The place from which lossless promotions have led there; else the same.
    pub first: Location,
    /// Time of the record, in milliseconds since 1970.
    pub since_ms: u64,
    /// True if a peer has confirmed that no other copy of this site was running, or if no confirmation was needed.
    pub is_verified: bool,
    /// Peer with an open session with another copy of this site, if the exchange of events is on hold for that reason.
    pub held_by: Option<String>,
}

/// Returns the recorded place, as of now. There is none after restoring a dump, for example.
pub fn recorded_place() -> Result<Option<Recorded>> {
    let first =
        if Feature::Losses.is_installed() { "first_timeline, first_directory" } else { "NULL::bigint, NULL::text" };
    let statement = format!(
        "SELECT system, timeline, database, directory, host, held_by, is_verified,
                pg_catalog.floor(extract(epoch FROM since) * 1000)::bigint, {first} FROM gundb.place"
    );
    Query::owner(Mode::Read).as_of_now().try_first(&statement, &[], recorded)
}

fn recorded(row: Row) -> Result<Recorded> {
    let damaged = || internal("gundb.place holds a damaged row");
    let place = Location {
        system: row.int8(1).ok_or_else(damaged)? as u64,
        timeline: row.int8(2).ok_or_else(damaged)? as u32,
        database: row.oid(3).ok_or_else(damaged)?.to_u32(),
        directory: row.text(4),
        host: row.text(5),
    };
    let first = Location {
        timeline: row.int8(9).map_or(place.timeline, |timeline| timeline as u32),
        directory: row.text(10).or(place.directory.clone()),
        ..place.clone()
    };
    let since_ms = row.int8(8).ok_or_else(damaged)?.unsigned_abs();
    Ok(Recorded { place, first, since_ms, is_verified: row.bool(7).ok_or_else(damaged)?, held_by: row.text(6) })
}

/// A decision about the place where the database runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum PlaceDecision<'a> {
    /// An administrator has said that this database is the site, or its hold has ended. Only this replaces
    /// another decision about the place.
    TakenOver,
    /// No peer knows of another copy. `is_verified` is false if none could tell.
    Free { is_verified: bool },
    /// Another copy is running, as the peer or database with this name shows.
    HeldBy(&'a str),
}

/// Records the place of this database, and the one that it had before lossless promotions.
pub fn record_place(place: &Location, first: &Location, decision: PlaceDecision<'_>) -> Result<()> {
    let is_verified = decision != PlaceDecision::Free { is_verified: false };
    let held_by = if let PlaceDecision::HeldBy(name) = decision { Some(name) } else { None };
    Query::owner(Mode::Write).run(
        "INSERT INTO gundb.place AS p (system, timeline, database, directory, host, is_verified, held_by)
         VALUES ($1, $2, $3, $4, $5, $6, $7)
         ON CONFLICT (is_one) DO UPDATE
            SET system = excluded.system, timeline = excluded.timeline, database = excluded.database,
                directory = excluded.directory, host = excluded.host, since = excluded.since,
                is_verified = excluded.is_verified, held_by = excluded.held_by
          WHERE $8 OR (p.system, p.timeline, p.database, p.directory, p.host) IS DISTINCT FROM ($1, $2, $3, $4, $5)",
        &[
            arg::int8(place.system as i64),
            arg::int8(i64::from(place.timeline)),
            arg::oid(place.database.into()),
            arg::text_or_null(place.directory.as_deref()),
            arg::text_or_null(place.host.as_deref()),
            arg::bool(is_verified),
            arg::text_or_null(held_by),
            arg::bool(decision == PlaceDecision::TakenOver),
        ],
    )?;
    if Feature::Losses.is_installed() {
        let args = [arg::int8(first.timeline.into()), arg::text_or_null(first.directory.as_deref())];
        Query::owner(Mode::Write).run("UPDATE gundb.place SET (first_timeline, first_directory) = ($1, $2)", &args)?;
    }
    Ok(())
}

/// Returns the stamp up to which copies of a site are known to have gone: the last time that a copy got an identity of
/// its own, or that an administrator confirmed this database as the site.
pub fn last_parting(site: &SiteId) -> Result<Option<Hlc>> {
    // When a copy gets a new identity, its last event under the old one names the new site.
    let named =
        "SELECT pg_catalog.max(hlc) FROM gundb.definition WHERE type = 'SiteNamed' AND site = $1 AND key <> $1::text";
    let taken_over = "SELECT pg_catalog.floor(extract(epoch FROM since) * 1000)::bigint FROM gundb.place";
    let (named, taken_over) = spi::with_latest_snapshot(|| {
        let named = Query::owner(Mode::Read).value(named, &[arg::site(*site)], Row::hlc)?;
        Ok((named, Query::owner(Mode::Read).needs(Feature::Place).value(taken_over, &[], Row::int8)?))
    })?;
    Ok(named.max(taken_over.and_then(|ms| Hlc::new(ms as u64, u16::MAX))))
}

/// Returns the name of a database on this server.
pub fn database_name(oid: u32) -> Result<Option<String>> {
    let statement = "SELECT datname::text FROM pg_catalog.pg_database WHERE oid = $1";
    Query::caller(Mode::Read).value(statement, &[arg::oid(oid.into())], Row::text)
}

/// Deletes the recorded place, because this database is being restored from a dump.
pub fn delete_place() -> Result<()> {
    Query::owner(Mode::Write).needs(Feature::Place).run("DELETE FROM gundb.place", &[])
}

/// Returns the processes in which other runs of a site have open sessions here, whichever side connected.
///
/// A session is open while its process lives. Two cases are excluded: a reused process id, and a connection pool that
/// keeps the process after the site has gone and resets it with DISCARD ALL.
pub fn other_sessions(site: SiteId, run: u64) -> Result<Vec<i32>> {
    let statement = "SELECT a.pid::bigint FROM gundb.peer_state s
                   JOIN pg_catalog.pg_stat_activity a ON a.pid = s.pid AND a.backend_start <= s.last_contact
                  WHERE s.site = $1 AND s.run <> $2 AND s.state = 'connected'
                    AND a.pid <> pg_catalog.pg_backend_pid() AND a.query <> 'DISCARD ALL'";
    let args = [arg::site(site), arg::of(pg_sys::INT8OID, Some(Datum::from(run as i64)))];
    Query::owner(Mode::Latest).rows(statement, &args, |row| i32::try_from(row.int8(1)?).ok())
}
